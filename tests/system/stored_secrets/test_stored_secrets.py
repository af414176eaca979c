# SPDX-License-Identifier: Apache-2.0
"""`mesos secret` on one secure cluster. Work runs on the node a1, which also has an admin's resolver. The node a2 stays idle."""

import base64
import contextlib
import hashlib
import json
import os
import pathlib
import re
import select
import termios

import pytest

import harness
import imaged
from harness import ROOT, wait_for
from lib.private_registry import LOGIN, PrivateRegistry
from secure import run_secure

pytestmark = pytest.mark.root

SMALL = {"cpus": 0.1, "mem": 32, "upgradeStrategy": {"minReadySeconds": 0}, "taskKillGracePeriodSeconds": 0,
         "networks": [{"mode": "host"}], "cmd": "exec sleep 1000"}
JOB = ("job", "submit", "--sandbox", "--cpus=0.1", "--mem=32")

cluster = pytest.fixture(scope="module")(harness.run_cluster)
bare = pytest.fixture(scope="module")(run_secure)


@pytest.fixture(scope="module")
def registry():
    with PrivateRegistry() as made:
        yield made


@pytest.fixture(scope="module")
def secure(bare, registry):
    path = bare.cluster.path
    os.mkdir(path("resolved"))
    pathlib.Path(path("resolved/db")).write_text("of the resolver", "utf-8")
    bare.start(masters=3, agents=0, services=True, master_flags={"allocation_interval": "50ms", "audit_log": path("audit.log")})
    bare.join("agent").start_agent(
        launcher="linux", isolation="filesystem/linux,docker/runtime,volume/secret", image_providers="docker",
        docker_registry="http://" + registry.address, docker_store_dir=path("images"),
        secret_resolver=ROOT + "/packaging/secrets/secrets-from-files",
        environment={"MESOS_SECRETS": path("resolved")}, launcher_dir=imaged.find_programs(bare.cluster))
    bare["a1"].start_door()
    bare.join("agent").start_agent(resources="cpus:0.01;mem:1")
    return bare


def refusal(secure, who, *words, stdin="x"):
    done = secure.run(who, "mesos", *words, stdin=stdin)
    assert done.returncode != 0, done.stdout
    return done.stderr


def deploy(secure, who, **app):
    secure.mesos(who, "app", "deploy", "-", "--wait", stdin=json.dumps({**SMALL, **app}))


def run_job(secure, who, *words):
    number = json.loads(secure.mesos(who, *JOB, "--wait", "-o", "json", *words))["number"]
    return secure.mesos(who, "job", "logs", str(number))


def read_value(secure, name):
    answer = secure.request("admin", "GET", "/meseta/secrets/value?owner=ann&name=" + name)
    return answer.body if answer.status == 200 else None


def type_value(secure, name, keys):
    """Returns all that the terminal has shown."""
    ours, theirs = os.openpty()
    with open(ours, "r+b", buffering=0) as keyboard, open(theirs, "rb") as terminal:
        process = secure.popen("ann", "sh", "-c", f"exec mesos secret set {name} <&1", stdout=terminal, stderr=terminal)
        shown = keyboard.read(1)
        keyboard.write(keys)
        process.wait(60)
        assert termios.tcgetattr(terminal)[3] & termios.ECHO and not select.select([terminal], [], [], 0)[0]
        os.write(theirs, b"END")
        while not shown.endswith(b"END"):
            shown += keyboard.read(4096)
        return shown.decode()


def test_a_value_is_typed_piped_or_read_from_a_file(secure):
    assert "zzz" not in type_value(secure, "typed", b"z" * 5000 + "é\x7f!\r".encode())
    assert "Cancelled" in type_value(secure, "typed", b"other\x03")
    assert "--file" in type_value(secure, "typed", b"BEGIN KEY\rabc\r")
    assert "empty" in refusal(secure, "ann", "secret", "set", "typed", stdin="\n")
    assert "512 KiB" in refusal(secure, "ann", "secret", "set", "typed", "--file=/dev/zero")
    assert "Cannot read" in refusal(secure, "ann", "secret", "set", "typed", "--file=.")
    assert "is empty" in refusal(secure, "ann", "secret", "set", "registry:a.test", "--username=ann", "--file=/dev/null")
    for words in ["typed=hunter2"], ["typed", "hunter2"], ["../hunter2"], ["registry:https://hunter2.io", "--username=ann"]:
        refusal(secure, "ann", "secret", "set", *words)
    assert read_value(secure, "typed") == b"z" * 5000 + b"!"
    for given, stored in ("word \r\n", b"word "), ("a\nb\n", b"a\nb\n"):
        secure.mesos("ann", "secret", "set", "piped", stdin=given)
        assert read_value(secure, "piped") == stored

    largest = b"\0" + os.urandom(512 * 1024 - 2) + b"\n"
    pathlib.Path(secure.home("ann"), "blob").write_bytes(largest)
    secure.mesos("ann", "secret", "set", "blob", "--file=blob")
    secure.mesos("ann", "secret", "set", "EMPTY", "--file=/dev/null")
    shown = run_job(secure, "ann", "--secret=blob:in/blob", "--secret=EMPTY:none", "--secret=EMPTY", "--",
                    "sh", "-ec", "printenv EMPTY; cat none in/blob | sha256sum")
    assert hashlib.sha256(largest).hexdigest() in shown
    for flags, text in (["--secret=blob"], "as a file"), ([f"--secret=blob:{n}" for n in range(9)], "4 MiB"):
        done = secure.run("ann", "mesos", *JOB, "--wait", *flags, "true")
        assert done.returncode != 0 and text in done.stdout + done.stderr


def test_owners_and_the_resolver_stay_apart(secure):
    secure.mesos("ann", "secret", "set", "db", stdin="hers")
    for who in "bob", "vic", "agent":
        for method, query in ("GET", ""), ("POST", "&name=db"), ("DELETE", "&name=db"):
            assert secure.request(who, method, "/meseta/secrets?owner=ann" + query).status == 403
    for who in "ann", "ada", "agent":
        assert secure.request(who, "GET", "/meseta/secrets/value?owner=ann&name=db").status == 403
    assert secure.mesos("bob", "secret", "list", "-q") == ""
    assert "mesos secret set db" in refusal(secure, "bob", *JOB, "--secret=db", "true")

    app = {"id": "both", "secrets": {"old": {"source": "db"}}, "env": {"OLD": {"secret": "old"}, "NEW": {"secret": "db"}}}
    assert "resolver" in refusal(secure, "ann", "app", "deploy", "-", stdin=json.dumps({**SMALL, **app}))
    secure.mesos("ann", "secret", "set", "old", stdin="hers too")
    deploy(secure, "admin", user="ann", **app)
    assert secure.mesos("admin", "app", "exec", "both", "printenv", "OLD", "NEW") == "of the resolver\nhers\n"
    secure.mesos("ann", "secret", "remove", "old")
    assert "app /both" in refusal(secure, "ann", "secret", "remove", "db")
    secure.mesos("ann", "secret", "remove", "db", "--force")
    assert "mesos secret set db --user=ann" in refusal(secure, "admin", "app", "restart", "both")
    secure.mesos("admin", "app", "scale", "both", "2")
    wait_for(lambda: "mesos secret set db" in secure.mesos("ann", "app", "info", "both"), 30, "the reason of the failed launch")
    secure.mesos("admin", "app", "scale", "both", "0", "--force")


def test_cron_jobs_and_pods(secure):
    job = json.dumps({"id": "night", "run": {"cmd": 'test "$A $(cat b)" = "one two"', "cpus": 0.1, "mem": 32,
                                             "env": {"A": {"secret": "a"}}, "volumes": [{"containerPath": "b", "secret": "b"}]}})
    assert "mesos secret set a; mesos secret set b" in refusal(secure, "ann", "job", "add", "-", stdin=job)
    for who, name, value in ("ann", "a", "one"), ("ann", "b", "two"), ("admin", "a", "root's"):
        secure.mesos(who, "secret", "set", name, stdin=value)
    secure.mesos("ann", "job", "add", "-", stdin=job)
    secure.mesos("ann", "job", "run", "night", "--wait")
    assert "job night" in refusal(secure, "ann", "secret", "remove", "b")

    containers = [{"name": user, "user": user, "resources": {"cpus": 0.1, "mem": 32},
                   "exec": {"command": {"shell": f"echo {user}=$A; exec sleep 1000"}}} for user in ("ann", "root")]
    pod = {"id": "pod", "environment": {"A": {"secret": "a"}}, "containers": containers}
    secure.mesos("admin", "app", "deploy", "-", stdin=json.dumps(pod))
    wait_for(lambda: {"ann=one", "root=root's"} <= set(secure.run("admin", "mesos", "app", "logs", "pod").stdout.split()), 30, "the pod")


def test_a_job_gets_its_secrets_again_after_its_agent_has_restarted_in_the_pull(secure, registry):
    registry.push("job")
    registry.gate.clear()
    secure.mesos("bob", "secret", "set", "registry:" + registry.address, "--username=jane", stdin="secret")
    secure.mesos("bob", "secret", "set", "KEY", stdin="his")
    number = secure.mesos("bob", *JOB, "-q", f"--image={registry.address}/app", "--runtime=oci", "--secret=KEY", "--",
                          "sh", "-c", 'test "$KEY" = his').strip()
    wait_for(lambda: registry.asked, 30, "the pull")
    secure.agent.stop()
    registry.gate.set()
    secure.agent.restart()
    secure.mesos("bob", "job", "wait", number)
    secure.mesos("bob", "secret", "remove", "registry:" + registry.address)


def is_in_memory(daemon, value):
    """Searches the writable memory, but for the huge mappings of a sanitizer."""
    process = pathlib.Path(f"/proc/{daemon.process.pid}")
    with open(process / "mem", "rb", buffering=0) as memory:
        for start, end in re.findall(r"^(\w+)-(\w+) rw-p", (process / "maps").read_text("utf-8"), re.M):
            size = int(end, 16) - int(start, 16)
            with contextlib.suppress(OSError):
                if size < 1 << 27 and value.encode() in os.pread(memory.fileno(), size, int(start, 16)):
                    return True
    return False


def assert_hidden(secure, *values):
    forms = re.compile(b"|".join(re.escape(form) for value in values for form in (value.encode(), base64.b64encode(value.encode()))))
    files = [path for path in pathlib.Path(secure.cluster.directory).rglob("*") if path.is_file()]
    assert {"agent.db", "audit.log", "events", "stdout"} <= {path.name for path in files}
    holders = set()
    for path in files:
        with contextlib.suppress(FileNotFoundError):
            if forms.search(path.read_bytes()):
                holders.add(path.name.removesuffix("-wal"))
    assert holders == {"group.db"}
    for daemon, targets in ((secure.leader, "/state /tasks /registrar(1)/registry /meseta/roster /meseta/secrets /dashboard/tasks"),
                            (secure.agent, "/state /containers"), (secure.service, "/v2/apps?embed=apps.tasks /v1/runs")):
        for target in targets.split():
            answer = secure.request("admin", "GET", target, to=daemon)
            assert answer.status == 200 and not forms.search(answer.body), target


def test_a_projects_private_image_gets_a_value_that_shows_nowhere_else(secure, registry):
    first, second = os.urandom(24).hex(), os.urandom(24).hex()
    with open(secure.cluster.path("events"), "w", encoding="utf-8") as events:
        secure.popen("admin", "mesos", "events", "-o", "json", stdout=events)
    assert "no project" in refusal(secure, "admin", "secret", "set", "key", "--project=shop")
    secure.mesos("admin", "project", "create", "shop", "ann")
    secure.mesos("admin", "project", "allow", "shop")  # the registry is on the node's localhost
    assert "projects" in refusal(secure, "bob", "secret", "set", "key", "--project=shop")
    secure.mesos("ann", "secret", "set", "key", "--project=shop", stdin=first)
    look = ("app", "exec", "/shop/web", "sh", "-c", "echo $(id -u) $KEY $(cat /run/secrets/key)")
    registry.push("one", User="1000")
    image = registry.address + "/app"
    secure.mesos("ann", "secret", "set", "registry:" + registry.address, "--username=jane", "--project=shop", stdin="secret\n")
    deploy(secure, "ann", id="/shop/web", user="project:shop", env={"KEY": {"secret": "key"}},
           container={"runtime": "oci", "docker": {"image": image}, "volumes": [{"containerPath": "/run/secrets/key", "secret": "key"}]})
    assert secure.mesos("ann", *look) == f"1000 {first} {first}\n"
    assert [machine.name for machine in secure.machines if is_in_memory(machine.agent or machine.service, first)] == ["a1"]
    assert_hidden(secure, first, LOGIN, registry.login.replace(" ", ""))

    app = {**SMALL, "id": "his", "backoffSeconds": 300, "container": {"runtime": "oci", "docker": {"image": image}}}
    secure.mesos("bob", "app", "deploy", "-", stdin=json.dumps(app))
    wait_for(lambda: "mesos secret set registry:" + registry.address in secure.mesos("bob", "app", "info", "his"), 30, "the refusal")

    assert "restart" not in secure.mesos("ann", "secret", "set", "key", "--project=shop", stdin=first)
    assert "  mesos app restart /shop/web\n" in secure.mesos("ann", "secret", "set", "key", "--project=shop", stdin=second)
    secure.leader.kill()
    secure.wait_registered(secure.agent)
    wait_for(lambda: secure.run("ann", "mesos", "app", "restart", "/shop/web", "--wait").returncode == 0, 60, "the restart")
    assert secure.mesos("ann", *look) == f"1000 {second} {second}\n"


def test_invisible_characters_are_dropped_or_named(secure):
    def store(value, *flags):
        done = secure.run("ann", "mesos", "secret", "set", "odd", *flags, stdin=value)
        assert done.returncode == 0, done.stderr
        return read_value(secure, "odd").decode(), done.stderr

    assert store("\ufeffpw\r\n") == ("pw", "")
    for value, flags, warning in (("\ufeffpw", ["--file=-"], "byte order mark"), ("\ufeffa=1\nb=2\n", [], "byte order mark"),
                                  ("pw\u00a0", [], "no-break space")):
        stored, said = store(value, *flags)
        assert stored == value and warning in said
    secure.mesos("ann", "secret", "remove", "odd")
