# SPDX-License-Identifier: Apache-2.0
"""Tells each story of lib/compose_rules.py to Docker Compose on Debian's engine, and to a member's `mesos app`. Both must show the same.

All chosen stories run before the first is compared, so `-k` saves time. With `-s`, each case prints what it has shown.
"""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import subprocess
import tarfile

import pytest

import docker_engine
import harness
import imaged
import netns
import registry
from lib import compose_rules, new_cluster
from lib.compose_rules import CASES
from secure import run_secure

COMPOSE = os.path.join(harness.ROOT, "build-compose/bin/docker-compose")
MANUAL = "docs/reference/compose.md"
PATIENCE_S = 120

pytestmark = [pytest.mark.root, pytest.mark.cgroups, new_cluster.NEEDS_NAMESPACES,
              pytest.mark.skipif(not docker_engine.Docker.is_there(), reason="needs the Docker engine"),
              pytest.mark.skipif(not os.path.exists(COMPOSE), reason="needs `make build-compose/.ready`")]

# Each row has a case that differs, what Meseta shows, and the words with which the manual lists the difference.
DIFFERENCES = {
    "restart-unsaid": ([1], "Without `restart`, a service restarts"),
    "start-first": (["start a2", "stop a1"], "starts first"),
    "a-routed-replica": (["start a2", "stop a1"], "starts first"),
    "an-unchanged-step": ([], "An unchanged one-time step does not run again"),
    "restart-of-a-dependency": (["start db", "stop db"], "restarts no dependents"),
    "one-replica-unhealthy": (["stop a", "start a"], "An unhealthy replica is replaced"),
    "an-images-volume-of-replicas": ([], "Replicas lose the data of a `VOLUME`"),
    "the-containers-own-files": ([], "Files outside volumes"),
    "a-file-that-both-have-changed": (["rows"], "never replaces a file that the service has changed"),
    "a-writable-file": (["uploaded"], "A single file is read-only"),
    "a-writable-directory-of-replicas": (["uploaded"], "a directory that only replicated services mount"),
}


class Stack:
    """What a story can do. A subclass gives it an engine."""

    def __init__(self, name, folder):
        self.name, self.folder = name, pathlib.Path(folder, name)
        self.journal = pathlib.Path(folder, name + "-journal")  # below `self.folder`, it would be uploaded
        self.taken_count = 0
        self.write({self.journal / "events": "", self.journal / "failures": "", **self.make_files()})
        self.journal.chmod(0o777)

    def make_files(self):
        """The case's keys override those that all services have."""
        case = CASES[self.name]
        journal = {"type": "bind", "source": str(self.journal), "target": "/journal", "bind": {"create_host_path": False}}
        common = {name: {"image": "box", "environment": {"NAME": name}, "volumes": [journal]} for name in case.services}
        own = "".join(f"  {name}: {{{keys}}}\n" for name, keys in case.services.items())
        return {"compose.yaml": json.dumps({"services": common}), "compose.override.yaml": f"services:\n{own}{case.rest}"}

    def write(self, files):
        """None deletes a file."""
        for name, text in files.items():
            path = self.folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if text is None:
                path.unlink()
            else:
                path.write_text(text)
                path.chmod(0o666)

    def order(self, name, text=""):
        self.write({self.journal / "draft": text})
        (self.journal / "draft").rename(self.journal / name)

    def recall(self, name):
        (self.journal / name).unlink()

    def read(self, name):
        return (self.journal / name).read_text().splitlines()

    def wait(self, condition, what):
        harness.wait_for(condition, PATIENCE_S, lambda: f"{what} of {self.name}, after {self.read('events')}: {self.list_states()}")

    def await_rest(self):
        """Waits until no container is on its way, and the journal agrees."""
        def is_at_rest():
            events = self.read("events")
            states = [state for _, state, _ in self.list_states()]
            alive = sum(1 if event.startswith("start") else -1 for event in events)
            return set(states) <= {"running", "exited"} and states.count("running") == alive and events == self.read("events")
        self.wait(is_at_rest, "the rest")

    def await_events(self, count):
        self.wait(lambda: len(self.read("events")) >= count, f"{count} events")
        self.await_rest()

    def await_failures(self, count, or_events=None):
        def has_events():
            return or_events and len(self.read("events")) >= self.taken_count + or_events
        self.wait(lambda: len(self.read("failures")) >= count or has_events(), f"{count} failed checks")
        self.await_rest()

    def await_health(self, service, health):
        self.wait(lambda: self.find_health(service) == health, "the health")

    def take_events(self):
        """Returns the events since the last call."""
        events = self.read("events")[self.taken_count:]
        self.taken_count += len(events)
        return events

    def count_running(self):
        states = self.list_states()
        return {name: sum(one[:2] == (name, "running") for one in states) for name in CASES[self.name].services}

    def find_health(self, service):
        return " ".join(sorted({health for name, state, health in self.list_states() if (name, state) == (service, "running")}))

    def up(self, *named, waits=False, **variables):
        """`waits` asks Docker for `--wait`, which fails at any exit."""
        done = self.deploy(named, waits, {name: str(value) for name, value in variables.items()})
        print(self.name, done.stderr)
        self.await_rest()
        return "up" if done.returncode == 0 else "failed"

    def restart(self, service):
        self.command("restart", service)

    def crash(self, service, code):
        count = len(self.read("events"))
        self.order(service + ".exit", str(code))
        self.await_events(count + 1)


class InDocker(Stack):
    def __init__(self, name, engine):
        super().__init__(name, engine.folder)
        self.engine = engine

    def compose(self, *words, variables=None, check=True):
        environment = {"HOME": self.engine.folder, "DOCKER_HOST": "unix://" + self.engine.socket, **(variables or {})}
        done = subprocess.run([COMPOSE, *words], cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=PATIENCE_S * harness.PATIENCE, check=False)
        assert done.returncode == 0 or not check, done.stderr
        return done

    def deploy(self, named, waits, variables):
        return self.compose("up", "--wait" if waits else "--detach", *named, variables=variables, check=False)

    def start_up(self):
        self.compose("up", "--detach")

    def command(self, verb, *service):
        self.compose(verb, *service)
        self.await_rest()

    def exec(self, service, command, index=0):
        return self.compose("exec", "-T", f"--index={index + 1}", service, "sh", "-c", command, check=False).stdout.split()

    def list_states(self):
        """Returns the service, the state and the health of each container. Its dependency may have kept one from starting."""
        lines = self.engine("ps", "--all", "--filter=label=com.docker.compose.project=" + self.name,
                            '--format={{.Label "com.docker.compose.service"}} {{.State}} {{.Status}}').splitlines()
        return [(line.split()[0], line.split()[1].replace("created", "exited"),
                 next((word for word in ("unhealthy", "healthy") if word in line), "starting")) for line in lines]

    def close(self):
        self.compose("--profile=*", "down", "--volumes")


class InMeseta(Stack):
    def __init__(self, name, lab):
        super().__init__(name, lab.home("ann"))
        self.lab = lab

    def deploy(self, named, _waits, variables):
        return self.lab.run("ann", "mesos", "app", "deploy", self.name, *named, "--wait", "--yes", "--watch=10", environment=variables,
                            timeout=PATIENCE_S)

    def start_up(self):
        self.lab.mesos("ann", "app", "deploy", self.name)

    def command(self, verb, *service):
        self.lab.mesos("ann", "app", verb, "/".join([self.name, *service]), "--wait", timeout=PATIENCE_S)
        self.await_rest()

    def list_apps(self):
        answer = self.lab.request("ann", "GET", f"/v2/groups/ann/{self.name}/apps?embed=apps.tasks", to=self.lab.service)
        return {app["id"].rpartition("/")[2]: app for app in answer.json()} if answer.status == 200 else {}

    def exec(self, service, command, index=0):
        task = sorted(task["id"] for task in self.list_apps()[service]["tasks"])[index]
        return self.lab.run("ann", "mesos", "task", "exec", task, "sh", "-c", command).stdout.split()

    def list_states(self):
        """A service that its deployment has not come to lacks no instance."""
        states = []
        for name, app in self.list_apps().items():
            for task in app["tasks"]:
                results = [result["alive"] for result in task.get("healthCheckResults", [])]
                states.append((name, task["state"].removeprefix("TASK_").lower(),
                               "starting" if not results else "healthy" if all(results) else "unhealthy"))
            if len(app["tasks"]) < app["instances"] and not app["deployments"]:
                states.append((name, "waiting", "starting"))
        return states

    def close(self):
        self.lab.run("ann", "mesos", "app", "delete", self.name, "--yes", "--wait")


def save_images(folder):
    layers = [imaged.make_base(), registry.make_layer([
        ("bin/mkdir", (tarfile.SYMTYPE, "busybox")), ("data", None), ("data/seed", "seed\n"),
        ("serve", {"text": compose_rules.SERVE, "mode": 0o755}), ("check", {"text": compose_rules.CHECK, "mode": 0o755})])]
    for name, configuration in compose_rules.IMAGES.items():
        registry.save(folder, name, layers, [name + ":latest"], **{"Cmd": ["/serve"], "Env": ["PATH=/bin"], **configuration})
    return folder


def tell_stories(names, kind, engine):
    """Returns a future for each, so that a failure is only that of its case."""
    def tell(name):
        with contextlib.closing(kind(name, engine)) as stack:
            return CASES[name].story(stack)
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        return {name: pool.submit(tell, name) for name in names}


hub = pytest.fixture(scope="module")(new_cluster.run_hub)
secure = pytest.fixture(scope="module")(run_secure)


@pytest.fixture(scope="module")
def names(request):
    return [item.callspec.params["name"] for item in request.session.items if getattr(item, "function", None) is test_a_stack]


@pytest.fixture(scope="module")
def of_docker(names, hub, tmp_path_factory):
    """The engine has a network namespace of its own, and is gone before the cluster starts."""
    with netns.Network(), contextlib.closing(docker_engine.Docker(str(tmp_path_factory.mktemp("engine") / "place"))) as engine:
        for archive in pathlib.Path(save_images(engine.folder + "/images")).iterdir():
            engine("load", "--input", str(archive))
        return tell_stories(names, InDocker, engine)


@pytest.fixture(scope="module")
def cluster(hub, of_docker):
    yield from harness.run_cluster()


@pytest.fixture(scope="module")
def of_meseta(names, secure):
    new_cluster.found(secure)
    secure.mesos("admin", "user", "add", "ann")
    node = secure.join("agent", address=netns.SUBNET + "1")
    node.start_door()
    node.start_agent(ip=node.address, hostname=node.address, resources="cpus:16;mem:16000;disk:64000", launcher=None, isolation=None,
                     container_limits="mem,pids", docker_registry=save_images(secure.cluster.path("images")),
                     launcher_dir=imaged.find_programs(secure.cluster))
    secure.wait_for_roster()
    return tell_stories(names, InMeseta, secure)


@pytest.mark.parametrize("name", CASES)
def test_a_stack(name, of_docker, of_meseta):
    expected = of_docker[name].result()
    print("Docker:", expected)
    shown = of_meseta[name].result()
    print("Meseta:", shown)
    if name in DIFFERENCES:
        assert expected != shown == DIFFERENCES[name][0]
    else:
        assert shown == expected


def test_the_manual_lists_each_difference():
    page = pathlib.Path(harness.ROOT, MANUAL).read_text(encoding="utf-8")
    section = " ".join(page.partition("## Differences from Docker Compose")[2].partition("\n## ")[0].split())
    assert set(DIFFERENCES) <= set(CASES)
    assert [name for name, (_, words) in DIFFERENCES.items() if words not in section] == []
