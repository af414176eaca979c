# SPDX-License-Identifier: Apache-2.0
"""Whatever users of the first release could name is still there and is taken as before: flags, routes, calls, metrics,
messages, commands, the library. The lists come from the old programs and sources, which released.py builds.
"""

import http.client
import json
import os
import re
import shutil
import subprocess

import pytest
from google.protobuf import descriptor_pb2

import harness
import released
from harness import ROOT

programs = released.programs
pytestmark = pytest.mark.usefixtures("programs")
DAEMONS = ["mesos-master", "mesos-agent"]
# Where a test's daemons must differ.
PLACES = {"ip", "port", "hostname", "work_dir", "runtime_dir", "launcher_dir", "master", "cgroups_root", "resources", "launcher",
          "isolation", "registry"}


@pytest.fixture(scope="module")
def clusters(programs):
    """A master and an agent of the first release, and the same of today."""
    pair = []
    for programs in (released.BIN, harness.BIN):
        cluster = harness.Cluster()
        pair.append(cluster)
        cluster.programs = programs
        cluster.start_agent(cluster.start_master())
        _, status = cluster.scheduler().run("true")
        assert status["state"] == "TASK_FINISHED"
    yield pair
    complaints = [text for cluster in reversed(pair) for text in cluster.close()]
    assert not complaints, "\n".join(complaints)


def say(folder, *command):
    """What a program prints."""
    done = subprocess.run([os.path.join(folder, command[0]), *command[1:]], stdin=subprocess.DEVNULL, timeout=30, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8")
    assert done.returncode == 0, done.stdout
    return done.stdout


def daemons(cluster):
    return {"mesos-master": cluster.masters[0], "mesos-agent": cluster.agents[0]}


# ---- flags and commands ----

def flag_names(text):
    """Of --help: each line of names, with all of a flag's."""
    return {name for line in re.findall(r"^  (-.*?)(?:  |$)", text, re.M) for name in line.split(", ")}


@pytest.mark.parametrize("program", DAEMONS)
def test_flags(program):
    old, new = flag_names(say(released.BIN, program, "--help")), flag_names(say(harness.BIN, program, "--help"))
    assert len(old) > 50
    assert old - new == set()


def respell(value):
    """The same value in other words, as /flags shows it."""
    for pattern, factor, unit in ((r"(\d+)secs", 1000, "ms"), (r"(\d+)mins", 60, "secs"), (r"(\d+)hrs", 60, "mins"),
                                  (r"(\d+)days", 24, "hrs"), (r"(\d+)weeks", 7, "days"), (r"(\d+)GB", 1024, "MB"),
                                  (r"(\d+)MB", 1024, "KB"), (r"(\d+)KB", 1024, "B")):
        found = re.fullmatch(pattern, value)
        if found:
            return "%d%s" % (int(found[1]) * factor, unit)
    return {"true": "1", "false": "0"}.get(value, value)


def test_values_of_flags(clusters):
    """Each flag's default of then, said in other words, is taken, and means what it meant."""
    old, _ = clusters
    for kind, daemon in daemons(old).items():
        flags = {name: value for name, value in daemon.get("/flags").json()["flags"].items() if name not in PLACES}
        assert len(flags) > 30
        other = harness.Cluster()
        given = {name: respell(value) for name, value in flags.items()}
        assert sum(given[name] != flags[name] for name in flags) > 15
        try:
            if kind == "mesos-agent":
                other.start_master()
            new = (other.start_master if kind == "mesos-master" else other.start_agent)(**given)
            shown = new.get("/flags").json()["flags"]
        finally:
            complaints = other.close()
        assert {name: shown.get(name) for name in flags} == flags
        assert not complaints


def test_commands():
    """Of `mesos`, with the flags of each."""
    old, new = (re.findall(r"^  ([a-z]+(?: [a-z]+)?)  ", say(folder, "mesos", "--help"), re.M)
                for folder in (released.BIN, harness.BIN))
    assert len(old) > 25 and set(old) - set(new) == set()
    for command in old:
        words = ["mesos", *command.split(), "--help"]
        flags = [set(re.findall(r"--[a-z-]+", "\n".join(re.findall(r"^  +(-.*?)(?:  |$)", say(folder, *words), re.M))))
                 for folder in (released.BIN, harness.BIN)]
        assert flags[0] - flags[1] == set(), command


# ---- routes, calls, metrics ----

def without_ids(names):
    """Nor folders of tests."""
    return {re.sub(r"[0-9a-f]{8}-[0-9a-f-]{27}(-S?\d+)?|meseta-test-\w+|task-[0-9a-f]{8}", "ID", name) for name in names}


def ask(daemon, method, path, body=None):
    """The status, and what a JSON object says of itself: its names. Streams are not read."""
    connection = http.client.HTTPConnection(daemon.address, timeout=15 * harness.PATIENCE)
    try:
        connection.request(method, path, body, {"Content-Type": "application/json"} if body else {})
        answer = connection.getresponse()
        if answer.status != 200 or answer.headers["Content-Type"] != "application/json" or path.endswith("/stream") or (
                body and "SUBSCRIBE" in body):
            return answer.status, set()
        content = json.loads(answer.read() or "null")
        return answer.status, without_ids(content) if isinstance(content, dict) else set()
    finally:
        connection.close()


def find_changes(clusters, questions):
    """Those that are answered otherwise than then. What did not work then may work now."""
    found = []
    for kind, old in daemons(clusters[0]).items():
        new = daemons(clusters[1])[kind]
        for question in questions(kind, old):
            (before, names), (now, names_now) = ask(old, *question), ask(new, *question)
            if before < 500 and before != 404 and (now != before or names - names_now):
                found.append("%s: %s was %d, and is %d, without %s" % (kind, question, before, now, names - names_now))
    return "\n".join(found)


def test_routes(clusters):
    def questions(_, old):
        processes = old.get("/help?format=json").json()["processes"]
        paths = [("" if process["id"] in ("master", "slave(1)") else "/" + process["id"]) + endpoint["name"]
                 for process in processes for endpoint in process["endpoints"]]
        assert len(paths) > 15
        prefix = "/" + next(p["id"] for p in processes if p["id"] in ("master", "slave(1)"))
        return [(method, where) for path in paths for method in ("GET", "POST") for where in (path, prefix + path)]

    assert find_changes(clusters, questions) == ""


def read_protocol(folder):
    """name -> descriptor of each message and enum of all .proto files; stock protoc reads them."""
    names = [name for name in os.listdir(folder) if name.endswith(".proto")]
    done = subprocess.run(["protoc", "-I", folder, "--descriptor_set_out=/dev/stdout", *names], stdin=subprocess.DEVNULL,
                          check=True, capture_output=True)
    found = {}

    def add(prefix, messages, enums):
        for enum in enums:
            found[prefix + enum.name] = {value.name: value.number for value in enum.value}
        for message in messages:
            found[prefix + message.name] = {field.name: (field.number, field.type, field.label, field.type_name,
                                                         field.default_value) for field in message.field}
            add(prefix + message.name + ".", message.nested_type, message.enum_type)

    for file in descriptor_pb2.FileDescriptorSet.FromString(done.stdout).file:
        add(file.package + ".", file.message_type, file.enum_type)
    return found


def test_messages():
    """Those of all APIs, between master and agent, and of what is stored: each field has its number and type."""
    old, new = read_protocol(os.path.join(released.SOURCE, "proto")), read_protocol(os.path.join(ROOT, "proto"))
    assert len(old) > 300
    assert [(message, name, field, new.get(message, {}).get(name)) for message, fields in old.items()
            for name, field in fields.items() if new.get(message, {}).get(name) != field] == []


def test_calls(clusters):
    protocol = read_protocol(os.path.join(released.SOURCE, "proto"))

    def questions(kind, _):
        calls = [("/api/v1", "mesos.v1.master.Call.Type" if kind == "mesos-master" else "mesos.v1.agent.Call.Type"),
                 ("/api/v1/scheduler", "mesos.v1.scheduler.Call.Type") if kind == "mesos-master" else
                 ("/api/v1/executor", "mesos.v1.executor.Call.Type")]
        return [("POST", path, '{"type": "%s"}' % name) for path, enum in calls for name in protocol[enum]]

    assert find_changes(clusters, questions) == ""


def test_metrics(clusters):
    for kind, old in daemons(clusters[0]).items():
        new = daemons(clusters[1])[kind]
        before, now = (without_ids(daemon.metrics()) for daemon in (old, new))
        assert len(before) > 50 and before - now == set()
        before, now = (set(re.findall(r"^# TYPE (.*)", daemon.get("/metrics").text, re.M)) for daemon in (old, new))
        assert len(before) > 20 and before - now == set()


# ---- the library ----

def test_functions_of_the_library():
    def functions(path):
        return set(re.findall(r" T (\w+)", subprocess.run(["nm", "-D", "--defined-only", path], check=True, capture_output=True,
                                                          encoding="ascii").stdout))
    old, new = functions(released.LIBRARY), functions(os.path.join(harness.BUILD, "src", "tools", "libmesos", "libmesos.so.1"))
    assert len(old) > 20 and old - new == set()


def test_headers_of_the_library():
    """Each declaration stands there word for word, so that old programs can be compiled again, and run without that."""
    def declarations(folder, header):
        text = subprocess.run(["cc", "-E", "-P", "-x", "c", "-I", folder, "-"], input="#include <mesos/%s>\n" % header,
                              check=True, capture_output=True, encoding="utf-8").stdout
        ends, depth, found = 0, 0, set()
        for at, letter in enumerate(text):
            depth += {"{": 1, "}": -1}.get(letter, 0)
            if letter == ";" and depth == 0:
                found.add(" ".join(text[ends:at].split()))
                ends = at + 1
        return found

    for header in os.listdir(os.path.join(released.SOURCE, "src", "libmesos", "mesos")):
        old, new = (declarations(folder, header) for folder in (os.path.join(released.SOURCE, "src", "libmesos"),
                                                                os.path.join(ROOT, "src", "tools", "libmesos")))
        assert len(old) > 10 and old - new == set(), header


def test_a_program_that_was_linked_then(cluster):
    if "asan" in os.path.basename(harness.BUILD):
        pytest.skip("the library wants the sanitizer in the program too")
    cluster.start_agent(cluster.start_master())
    program = shutil.copy(released.EXAMPLE, cluster.path("framework"))
    library = os.path.join(harness.BUILD, "src", "tools", "libmesos")
    done = subprocess.run([program, cluster.masters[0].address, "true", "2"], stdin=subprocess.DEVNULL, timeout=60, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
                          env={**os.environ, "LD_LIBRARY_PATH": library})
    assert done.returncode == 0 and done.stdout.count("is TASK_FINISHED") == 2, done.stdout
