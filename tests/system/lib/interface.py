# SPDX-License-Identifier: Apache-2.0
"""Lists what users can name in a set of programs: flags, commands, routes, calls, metrics and library functions.

Each fact is one line that begins with its kind. The same code asks the last release's programs and today's programs,
so today's lines must include all lines of that release.
"""

import http.client
import json
import os
import pathlib
import re
import subprocess
from collections.abc import Iterator
from typing import Any

from google.protobuf import descriptor_pb2

import harness
from marathon_service import Marathon

LISTS = pathlib.Path(harness.ROOT, "tests", "system", "upgrade", "releases")
WITH_FLAGS = ["mesos-master", "mesos-agent", "mesos-slave", "mesos-marathon", "mesos-door", "mesos-execute", "mesos-local",
              "mesos-mpirun", "mesos-resolve"]
# The harness or the host decides the values of these flags.
LOCAL_FLAGS = {"ip", "port", "hostname", "work_dir", "runtime_dir", "launcher_dir", "master", "cgroups_root", "resources", "launcher",
               "isolation", "registry", "fetcher_cache_dir", "docker_registry", "docker_store_dir", "http_address", "http_port",
               "ssl_cert_file"}

# No agent has room for this work, so no response depends on when a task starts.
WORK = {"cmd": "true", "cpus": 100, "mem": 32, "disk": 0}
POD = {"id": "/p", "containers": [{"name": "c", "resources": {"cpus": 100, "mem": 32}, "exec": {"command": {"shell": "true"}}}]}
SCHEDULE = {"id": "s", "cron": "0 0 1 1 *", "enabled": False}
SERVICE_CHANGES: list[tuple[str, str, Any]] = [
    ("POST", "/v2/apps", {"id": "/g/a", **WORK}), ("PUT", "/v2/apps/g/a?force=true", {"mem": 33}),
    ("PUT", "/v2/apps/g/a?force=true&build=123", {"mem": 34}), ("PATCH", "/v2/apps/g/a?force=true", {"mem": 35}),
    ("PUT", "/v2/apps?force=true", [{"id": "/b", **WORK}]), ("POST", "/v2/apps/g/a/restart?force=true", None),
    ("POST", "/v2/groups", {"id": "/h"}), ("PUT", "/v2/groups/g?force=true", {"scaleBy": 2}),
    ("POST", "/v2/pods", POD), ("PUT", "/v2/pods/p?force=true", POD), ("POST", "/v2/tasks/delete", {"ids": []}),
    ("POST", "/v1/jobs", {"id": "j", "run": WORK}), ("PUT", "/v1/jobs/j", {"id": "j", "run": WORK}),
    ("POST", "/v1/jobs/j/schedules", SCHEDULE), ("PUT", "/v1/jobs/j/schedules/s", SCHEDULE), ("POST", "/v1/jobs/j/runs", None),
    ("POST", "/v1/scheduler/iso8601", {"name": "c", "command": "true", "cpus": 100, "schedule": "R/2099-01-01T00:00:00Z/P1D"}),
    ("POST", "/v1/scheduler/dependency", {"name": "d", "command": "true", "parents": ["c"]}), ("PUT", "/v1/scheduler/job/c", None),
    ("POST", "/v1/runs", {"run": {**WORK, "cpus": 1}, "hold": True}), ("POST", "/v1/runs/1/actions/hold", None),
]
SERVICE_READS = """/v2/apps/g/a /v2/apps/g/a/tasks /v2/apps/g/a/versions /v2/apps/g/* /v2/groups/g /v2/groups/g/apps /v2/groups/g/versions
    /v2/pods/p /v2/pods/p::status /v2/pods/p::versions /v1/jobs/j /v1/jobs/j/runs /v1/jobs/j/schedules /v1/jobs/j/schedules/s /v1/runs/1
    /v1/scheduler/jobs /v1/scheduler/jobs/summary /v1/scheduler/jobs/search /v1/scheduler/graph/csv /v1/scheduler/graph/dot""".split()
SERVICE_DELETIONS = """/v2/queue/g/a/delay /v2/apps/g/a/tasks /v2/apps/b?force=true /v2/pods/p?force=true /v2/groups/g?force=true
    /v1/jobs/j/schedules/s /v1/jobs/j?stopCurrentJobRuns=true /v1/scheduler/task/kill/c /v1/scheduler/job/d""".split()


def read_list(name: str) -> set[str]:
    return {line for line in (LISTS / f"{name}.txt").read_text().splitlines() if line and not line.startswith("#")}


def read_output(*command: str) -> str:
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
                          timeout=30 * harness.PATIENCE, check=True).stdout


# ---- programs ----

def find_flags(help_text: str) -> Iterator[str]:
    """Yields each long name, with "=" if it needs a value, and each letter together with its long name."""
    for names, help_start in re.findall(r"^(?:  |      )((?:-\w, )?--\S+(?:, --\S+)*)(?: +(\S+)|$)", help_text, re.M):
        if help_start == "refused:":
            continue
        long_names = re.findall(r"--(?:\[no-\])?[\w-]+=?", names)
        yield from long_names
        if not names.startswith("--"):
            yield f"{names[:2]} {long_names[0]}"


def list_commands(mesos: str) -> list[str]:
    return [command["name"] for command in json.loads(read_output(mesos, "help", "-o", "json"))]


def describe_programs(directory: str) -> Iterator[str]:
    for name in WITH_FLAGS:
        names = "\n".join(re.findall(r"^  -.*", read_output(os.path.join(directory, name), "--help"), re.M))
        yield from (f"flag {name} {flag}" for flag in find_flags(names))
    mesos = os.path.join(directory, "mesos")
    for command in list_commands(mesos):
        yield f"command mesos {command}"
        yield from (f"flag mesos {command} {flag}" for flag in find_flags(read_output(mesos, *command.split(), "--help")))
    for program in pathlib.Path(directory).glob("slurm/s*"):
        yield f"command {program.name}"
        yield from (f"flag {program.name} {flag}" for flag in find_flags(read_output(str(program), "--help")))


def describe_library(path: str) -> Iterator[str]:
    return (f"function {name}" for name in re.findall(r" T (\w+)", read_output("nm", "-D", "--defined-only", path)))


def read_protocol(source: str) -> dict[str, dict[str, Any]]:
    """Maps the name of each message and enum in the .proto files to its fields or values. Stock protoc reads the files."""
    directory = os.path.join(source, "proto")
    names = [name for name in os.listdir(directory) if name.endswith(".proto")]
    done = subprocess.run(["protoc", "-I", directory, "--descriptor_set_out=/dev/stdout", *names], stdin=subprocess.DEVNULL,
                          check=True, capture_output=True)
    found = {}

    def add(prefix: str, messages: Any, enums: Any) -> None:
        for enum in enums:
            found[prefix + enum.name] = {value.name: value.number for value in enum.value}
        for message in messages:
            found[prefix + message.name] = {field.name: (field.number, field.type, field.label, field.type_name, field.default_value)
                                            for field in message.field}
            add(prefix + message.name + ".", message.nested_type, message.enum_type)

    for file in descriptor_pb2.FileDescriptorSet.FromString(done.stdout).file:
        add(file.package + ".", file.message_type, file.enum_type)
    return found


# ---- running daemons ----

def ask(address: str, method: str, path: str, body: Any = None) -> tuple[int, list[str]]:
    """Returns the status, and the keys of a JSON object. Streams are not read."""
    connection = http.client.HTTPConnection(address, timeout=15 * harness.PATIENCE)
    try:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"} if body else {})
        answer = connection.getresponse()
        is_json = answer.headers.get("Content-Type", "").startswith("application/json")
        if answer.status >= 300 or not is_json or path.endswith("/stream") or body == {"type": "SUBSCRIBE"}:
            return answer.status, []
        content = json.loads(answer.read() or "null")
        has_fixed_keys = isinstance(content, dict) and not path.endswith(("/metrics/snapshot", "/files/debug", "/config"))
        return answer.status, list(content) if has_fixed_keys else []
    finally:
        connection.close()


def describe_request(program: str, address: str, method: str, path: str, body: Any = None) -> Iterator[str]:
    """A request that a release refused may work later, so it gives no line."""
    status, keys = ask(address, method, path, body)
    if status < 400:
        yield f"status {program} {method} {path} {status}"
        yield from (f"key {program} {method} {path} {key}" for key in keys if key not in ("warnings", "message"))


def describe_metrics(program: str, names: list[str], prometheus: str) -> Iterator[str]:
    for name in names:
        if not re.search(r"/(count|min|max|p\d+)$", name):  # A timer has these only from its second sample on.
            yield f"metric {program} " + re.sub(r"[0-9a-f]{8}-[0-9a-f-]{27}(-S?\d+)?", "ID", name)
    yield from (f"metric {program} {name}" for name in re.findall(r"^# TYPE (.*)", prometheus, re.M))


def describe_defaults(program: str, flags: dict[str, Any]) -> Iterator[str]:
    return (f"default {program} {name}={value}" for name, value in flags.items() if name not in LOCAL_FLAGS)


def describe_daemon(daemon: harness.Daemon, apis: dict[str, str], protocol: dict[str, dict[str, Any]]) -> Iterator[str]:
    program = daemon.program
    yield from describe_defaults(program, daemon.get("/flags").json()["flags"])
    yield from describe_metrics(program, list(daemon.metrics()), daemon.get("/metrics").text)
    for process in daemon.get("/help?format=json").json()["processes"]:
        for endpoint in process["endpoints"]:
            path = f"/{process['id']}{endpoint['name']}"
            yield f"route {program} {path}"
            is_main = process["id"] in ("master", "slave(1)")
            short = endpoint["name"] if is_main else path
            yield from describe_request(program, daemon.address, "GET", short)
            for method, other in {("POST", short), ("GET", path), ("POST", path)}:
                yield from (line for line in describe_request(program, daemon.address, method, other) if line.startswith("status"))
    for path, package in apis.items():
        for name in protocol[f"mesos.v1.{package}.Call.Type"]:
            status, keys = ask(daemon.address, "POST", path, {"type": name})
            if status < 500 and status != 404:  # A call without its arguments gets 400, and an unimplemented call gets 501.
                yield f"call {program} {path} {name} {status}"
                yield from (f"key {program} {path} {name} {key}" for key in keys if key != "type")


def describe_service(service: Marathon) -> Iterator[str]:
    program = "mesos-marathon"
    paths = re.findall(r"^/\S*", service.ask("GET", "/help").text, re.M)
    yield from (f"route {program} {path}" for path in paths)
    for path, methods in service.get("/v1/openapi.json")["paths"].items():
        yield from (f"route {program} {method.upper()} {path}" for method in methods if method != "parameters")
    yield from describe_defaults(program, service.get("/config"))
    for method, path, body in SERVICE_CHANGES + [("GET", path, None) for path in paths + SERVICE_READS]:
        yield from describe_request(program, service.address, method, path, body)
    names = [f"{kind}/{name}" for kind, group in service.get("/metrics").items() if isinstance(group, dict) for name in group]
    yield from describe_metrics(program, names, service.ask("GET", "/metrics/prometheus").text)
    yield from describe_request(program, service.address, "POST", "/v1/runs/1/actions/cancel")
    for path in SERVICE_DELETIONS:
        yield from describe_request(program, service.address, "DELETE", path)


def describe_cluster(cluster: harness.Cluster, source: str) -> Iterator[str]:
    protocol = read_protocol(source)
    master = cluster.start_master()
    agent = cluster.start_agent(master)
    scheduler = cluster.scheduler()
    assert scheduler.run("true")[1]["state"] == "TASK_FINISHED"
    yield from describe_daemon(master, {"/api/v1": "master", "/api/v1/scheduler": "scheduler"}, protocol)
    yield from describe_daemon(agent, {"/api/v1": "agent", "/api/v1/executor": "executor"}, protocol)
    yield from describe_request(master.program, master.address, "PUT", "/weights?by=ansible", [{"role": "a", "weight": 2}])
    scheduler.teardown()
    service = Marathon(cluster, master)
    service.programs = cluster.programs
    service.start()
    harness.wait_for(lambda: service.get("/v2/info").get("frameworkId"), 30, "the service to subscribe")
    yield from describe_service(service)


def describe(programs: str, library: str, source: str) -> set[str]:
    cluster = harness.Cluster()
    cluster.programs = programs
    try:
        lines = {*describe_programs(programs), *describe_library(library), *describe_cluster(cluster, source)}
    finally:
        complaints = cluster.close()
    assert not complaints, "\n".join(complaints)
    return lines
