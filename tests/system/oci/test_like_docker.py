# SPDX-License-Identifier: Apache-2.0
"""Runs each image of lib/docker_rules.py in Debian's Docker engine, and as an app with `"runtime": "oci"`. Both must show the same.

The cluster has the defaults of `mesos cluster init`. The apps are a member's, except for those on the bridge. All chosen cases start
before the first is compared, so `-k` saves time. With `-s`, each case prints what it has shown.
"""

import concurrent.futures
import contextlib
import functools
import json
import pathlib
import re

import pytest

import docker_engine
import imaged
import netns
from harness import ROOT, run_cluster, wait_for
from lib import docker_rules, new_cluster
from lib.docker_rules import CASES
from registry import Registry, digest, make_layer, unpacked_digest
from secure import run_secure

pytestmark = [pytest.mark.root, pytest.mark.cgroups, new_cluster.NEEDS_NAMESPACES,
              pytest.mark.skipif(not docker_engine.Docker.is_there(), reason="needs the Docker engine")]

CPUS, MEGABYTES, GRACE_SECONDS = 0.5, 64, 60
NO_START = "does not start"

# Each row has a case that differs, a pattern for what Meseta shows, and the words with which the manual lists the difference.
DIFFERENCES = {
    "user-above-65535": (NO_START + ".*65535.*", "only the ids 0 to 65535"),
    "owner-above-65535": ("65534:65534\nexit 0", "Files with larger ids belong to 65534"),
    "memory-limit": (f"{(MEGABYTES + 32) << 20}\nexit 0", "adds [the executor's share]"),
    "cpu-limit": (r"60000\s100000\nexit 0", "adds [the executor's share]"),
    "io-uring": ("io_uring_setup: EPERM\nexit 0", "io_uring"),
    "mknod": ("1\n0\nexit 0", "`mknod` creates no devices"),
    "raw-socket": ("raw_socket: EPERM\nexit 0", "no raw sockets"),
    "low-port-of-the-node": ("bind: EACCES\nexit 0", "ports below 1024 are closed"),
    "stdout-after-dropping-root": ("out\nstderr: err\nexit 0", "`/dev/stdout` stays open"),
    "variables-of-an-app": ("task app\nexit 0", "variables such as `MESOS_TASK_ID`"),
}
MANUAL = "docs/services/images.md"
ENDS = ("TASK_FINISHED", "TASK_FAILED", "TASK_KILLED", "TASK_ERROR")

hub = pytest.fixture(scope="module")(new_cluster.run_hub)


@pytest.fixture(scope="module")
def cluster(hub):
    yield from run_cluster()


secure = pytest.fixture(scope="module")(run_secure)


def describe(stdout, stderr, end):
    """The errors of busybox vary with the cause, so only the lines that a case marks are compared."""
    return "\n".join([*stdout, *(line for line in stderr if line.startswith("stderr: ")), end])


class InDocker:
    def __init__(self, engine, images):
        """One archive has all images, so that the base is unpacked once."""
        self.engine = engine
        files, manifest = {}, []
        for name, layers in images.items():
            config = json.dumps({"architecture": "amd64", "os": "linux", "config": CASES[name].config,
                                 "rootfs": {"type": "layers", "diff_ids": [unpacked_digest(layer) for layer in layers]}}).encode()
            parts = {digest(part)[7:]: part for part in (config, *layers)}
            files.update(parts)
            manifest.append({"Config": next(iter(parts)), "RepoTags": [name + ":1"], "Layers": list(parts)[1:]})
        archive = pathlib.Path(engine.folder, "images.tar")
        archive.write_bytes(make_layer([*files.items(), ("manifest.json", json.dumps(manifest))], bytes))
        engine("load", "--input", str(archive))

    def observe(self, name):
        case = CASES[name]
        options = {"name": name, "cpus": CPUS, "memory": f"{MEGABYTES}m", "network": "bridge" if case.is_bridged else "host",
                   "user": case.user, "workdir": case.workdir, "volume": case.volume and f"{name}:{case.volume}",
                   "entrypoint": "/bin/sh" if case.cmd else case.entrypoint}
        words = [*(f"--{key}={value}" for key, value in options.items() if value),
                 *(f"--env={key}={value}" for key, value in case.env.items()),
                 name + ":1", *(["-c", case.cmd] if case.cmd else case.args or [])]
        if not case.then:
            done = self.engine.call("run", *words)
            if "docker: Error response from daemon" in done.stderr:
                return NO_START
            return describe(done.stdout.splitlines(), done.stderr.splitlines(), f"exit {done.returncode}")
        self.engine("run", "--detach", *words)
        wait_for(lambda: "ready" in self.engine("logs", name), 60, "the start in Docker")
        if case.then == "stop":
            self.engine("stop", "-t", str(GRACE_SECONDS), name)
            return describe(self.engine("logs", name).splitlines(), [], "stopped")
        try:
            if case.then == "health":
                return wait_for(lambda: self.engine("inspect", "--format={{.State.Health.Status}}", name).strip().replace("starting", ""),
                                60, "the health check in Docker")
            done = self.engine.call("exec", name, "sh", "-c", case.command)
            return describe(done.stdout.splitlines(), [], f"exit {done.returncode}")
        finally:
            self.engine("kill", name)


class InMeseta:
    def __init__(self, secure, registry, images):
        self.secure = secure
        new_cluster.found(secure)
        secure.mesos("admin", "user", "add", "ann")
        node = secure.join("agent", address=netns.SUBNET + "1")
        node.start_door()
        node.start_agent(ip=node.address, hostname=node.address, resources="cpus:100;mem:16000;disk:16000", launcher=None, isolation=None,
                         container_limits="cpus,mem,pids", docker_registry="http://" + registry.address,
                         launcher_dir=imaged.find_programs(secure.cluster),
                         prefix=[*secure.prefix, "sh", "-c", new_cluster.AT_THE_USUAL_PLACE, node.folder])
        secure.cluster.weigh_as(8)
        self.refusals = {}
        registry.push_blob = functools.cache(registry.push_blob)  # all images have the same base
        for name, layers in images.items():
            registry.push("team/rules", name, layers, **CASES[name].config)
            answer = self.deploy(self.define(name, "team/rules:" + name))
            if answer.status != 201:
                self.refusals[name] = answer.text

    def deploy(self, app):
        """A member may have only 50 deployments at a time."""
        def post():
            answer = self.secure.request("ann", "POST", "/v2/apps", app, to=self.secure.service)
            return "deployments of your apps are running" not in answer.text and [answer]
        return wait_for(post, 120, "the end of a deployment")[0]

    @staticmethod
    def define(name, image):
        """The backoff keeps an app that has ended from starting again."""
        case = CASES[name]
        container = {"type": "MESOS", "runtime": "oci", "docker": {"image": image}, "user": case.user, "workingDir": case.workdir,
                     "entrypoint": case.entrypoint and [case.entrypoint],
                     "volumes": case.volume and [{"volume": name, "containerPath": case.volume, "size": 8}]}
        app = {"id": "/" + name, "cpus": CPUS, "resourceLimits": {"cpus": CPUS}, "mem": MEGABYTES, "cmd": case.cmd, "args": case.args,
               "env": case.env, "backoffSeconds": 3600, "maxLaunchDelaySeconds": 3600,
               "taskKillGracePeriodSeconds": GRACE_SECONDS if case.then == "stop" else 1,
               "networks": [{"mode": "container/bridge" if case.is_bridged else "host"}],
               "container": {key: value for key, value in container.items() if value}}
        return {key: value for key, value in app.items() if value}

    def wait_task(self, name, condition, what):
        """Returns the app's first task, when it has ended or meets the condition. A task that only pulls the image does not count."""
        def only_pulls(task):
            return task["container"]["oci"].get("only_pulls")

        def find():
            tasks = self.secure.leader.get("/tasks?limit=1000&order=asc").json()["tasks"]
            task = next((one for one in tasks if one["name"] == name and not only_pulls(one)), None)
            return task and (task["state"] in ENDS or condition(task)) and task
        return wait_for(find, 120, lambda: f"{what}: {self.secure.service.ask('GET', f'/v2/apps/{name}?embed=app.tasks').text}")

    def read_logs(self, task):
        """The lines of stdout and of stderr."""
        sandbox = pathlib.Path(self.secure.agent.flags["work_dir"], "slaves", task["slave_id"], "frameworks", task["framework_id"],
                               "executors", task["id"], "runs/latest")
        return [path.read_text().splitlines() if path.exists() else [] for path in (sandbox / "stdout", sandbox / "stderr")]

    def describe_end(self, name, task):
        if task["state"] == "TASK_FINISHED":
            return describe(*self.read_logs(task), "exit 0")
        message = wait_for(lambda: self.secure.service.get("/v2/apps/" + name)["app"].get("lastTaskFailure"), 30, "the failure")["message"]
        stdout, stderr = self.read_logs(task)
        print(*stderr, sep="\n")
        code = re.search(r"exited with status (\d+)", message)
        return describe(stdout, stderr, "exit " + code[1]) if code and code[1] not in ("126", "127") else f"{NO_START}: {message}"

    def observe(self, name):
        case = CASES[name]
        if name in self.refusals:
            return f"{NO_START}: {self.refusals[name]}"
        task = self.wait_task(name, lambda task: case.then and "ready" in self.read_logs(task)[0], "the task")
        if case.then == "health":
            def list_checks(task):
                return [one["healthy"] for one in task["statuses"] if "healthy" in one]
            if checks := list_checks(self.wait_task(name, list_checks, "the health check")):
                return "healthy" if checks[-1] else "unhealthy"
        if task["state"] in ENDS:
            return self.describe_end(name, task)
        if case.then == "exec":
            done = self.secure.run("ann", "mesos", "task", "exec", task["id"], "sh", "-c", case.command)
            print(done.stderr)
            return describe(done.stdout.splitlines(), [], f"exit {done.returncode}")
        self.secure.mesos("ann", "app", "scale", "/" + name, "0", "--force")
        return describe(self.read_logs(self.wait_task(name, lambda task: False, "the stop"))[0], [], "stopped")


@pytest.fixture(scope="module")
def images(request, cluster):
    """The layers of each chosen case."""
    probe = docker_rules.build_probe(cluster.path("probe"))
    base = docker_rules.make_base(probe)
    names = [item.callspec.params["name"] for item in request.session.items if getattr(item, "function", None) is test_an_image]
    return {name: [base, *docker_rules.make_layers(CASES[name], probe)] for name in names}


@pytest.fixture(scope="module")
def of_docker(images, tmp_path_factory):
    """What each case has shown. The engine is gone before the cluster starts."""
    with contextlib.closing(docker_engine.Docker(str(tmp_path_factory.mktemp("engine") / "place"))) as engine:
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return dict(zip(images, pool.map(InDocker(engine, images).observe, images), strict=True))


@pytest.fixture(scope="module")
def meseta(images, of_docker, secure):
    with contextlib.closing(Registry(secure.cluster.path("registry"))) as registry:
        yield InMeseta(secure, registry, images)


@pytest.mark.parametrize("name", CASES)
def test_an_image(name, of_docker, meseta):
    expected = of_docker[name]
    assert (expected == NO_START) == bool(CASES[name].refusal), expected
    shown = meseta.observe(name)
    print(f"Docker:\n{expected}\nMeseta:\n{shown}")
    if name in DIFFERENCES:
        assert re.fullmatch(DIFFERENCES[name][0], shown, re.S)
    elif expected == NO_START:
        assert shown.startswith(NO_START) and CASES[name].refusal in shown
    else:
        assert shown == expected


def test_the_manual_lists_each_difference():
    page = pathlib.Path(ROOT, MANUAL).read_text(encoding="utf-8")
    section = " ".join(page.partition("## Differences from Docker")[2].partition("\n## ")[0].split())
    assert set(DIFFERENCES) <= set(CASES)
    assert [name for name, (_, words) in DIFFERENCES.items() if words not in section] == []
