# SPDX-License-Identifier: Apache-2.0
"""The table "What can change under running tasks" of docs/reference/agent.md, row by row.

Each row starts an agent with a command task, a pod, an executor on the old driver and a task in an image. It makes its
change and restarts the agent. Then the same processes must still run, new tasks must start, and each old task must be killed by
its own executor. A refused change is taken back first. The page says which of the three outcomes a row must have."""

import base64
import json
import os
import re
import shutil
import signal
import subprocess
import sys

import pytest

import docker_stand_in
import harness
import imaged
import pods
import registry
import test_operations as operations
from harness import find_port, make_task, scalar, wait_for
from lib.executors import make_old_executor
from test_isolation import run_in_uml

pytestmark = pytest.mark.root

GOES_ON, NEW_TASKS, REFUSED = "goes on", "new tasks", "refused"
ISOLATION = "cgroups/cpu,cgroups/mem,filesystem/linux,docker/runtime"
HAS_NNP = "case $(cat /proc/self/status) in *NoNewPrivs:?1*) ;; *) false; esac"
DOCKER = {"type": "DOCKER", "docker": {"image": "app"}}
ROWS = {}


def read_table():
    """{change: outcome}"""
    with open(os.path.join(harness.ROOT, "docs/reference/agent.md"), encoding="utf-8") as file:
        section = file.read().partition("## What can change under running tasks")[2].partition("\n## ")[0]
    return dict(re.findall(r"^\| (.+?) \| (%s|%s|%s) \|" % (GOES_ON, NEW_TASKS, REFUSED), section, re.M))


def row(change):
    def add(function):
        ROWS[change] = function
        return function
    return add


class World:
    """An agent with running tasks of every kind."""

    def __init__(self, cluster, images, certificates):
        self.certificates = certificates
        self.cluster = cluster
        self.images = images
        self.master = self.agent = self.scheduler = self.outcome = None
        self.tasks = []
        self.image = imaged.image("app")

    def write(self, name, text):
        with open(self.cluster.path(name), "w", encoding="utf-8", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
            file.write(text)
        return self.cluster.path(name)

    def start(self, *more_tasks, has_driver=True, **flags):
        self.master = self.master or self.cluster.start_master()
        self.agent = imaged.start_agent(self.cluster, self.master, self.images, wait=False, **{
            "isolation": ISOLATION, "resources": "cpus:4;mem:4096;disk:1024", "registration_backoff_factor": "1ms", **flags})
        self.scheduler = self.cluster.scheduler(self.master, **operations.FRAMEWORK)
        old = make_task(executor=make_old_executor(), data=base64.b64encode(b"run").decode())
        self.tasks = self.launch("exec sleep 1000", [old] * has_driver + list(more_tasks))
        for task in self.tasks:
            self.scheduler.wait_update(task, "TASK_RUNNING", 30)
        self.processes = wait_for(lambda: len(self.find_sleepers()) >= 3 and self.find_sleepers(), what="the tasks' processes")

    def find_sleepers(self):
        return {pid for pid, command in harness.leftovers.find_descendants().items() if command.startswith("sleep 1000")}

    def take_offer(self, where=lambda offer: True):
        def has_room(offer):
            return any(r["name"] == "cpus" and r["scalar"]["value"] > 1 for r in offer["resources"])
        return self.scheduler.take_offer(lambda offer: has_room(offer) and where(offer), 30)

    def launch(self, command, others=(), has_images=True):
        """Launches `command` as a command task, in a pod and in an image. Returns the ids of the tasks."""
        offer = self.take_offer()
        grouped = make_task(command)
        alone = [make_task(command), *others] + [make_task(command, container=self.image)] * has_images
        for task in [grouped, *alone]:
            task["agent_id"] = offer["agent_id"]
        self.scheduler.accept([offer], [
            {"type": "LAUNCH", "launch": {"task_infos": alone}},
            {"type": "LAUNCH_GROUP", "launch_group": {"executor": pods.make_executor(self.scheduler), "task_group": {"tasks": [grouped]}}},
        ], 0)
        return [pods.id_of(task) for task in [grouped, *alone]]

    def registration(self):
        return self.cluster.find_registration(self.agent, self.master) or {}

    def start_again(self):
        wait_for(self.agent.is_port_free, what="the agent's port")
        os.truncate(self.agent.log_path, 0)
        self.agent.start()

        def is_back():
            assert self.agent.is_running(), self.agent.read_log()
            return "Reregistered with master" in self.agent.read_log()
        wait_for(is_back, 30, "the agent to return")

    def goes_on(self, **flags):
        self.outcome = GOES_ON
        self.agent.stop()
        self.agent.flags.update(flags)
        self.start_again()

    def applies_to_new_tasks(self, proof, **flags):
        """`proof`: a command that succeeds only where the change applies."""
        self.goes_on(**flags)
        self.outcome = NEW_TASKS
        self.run(proof)

    def is_refused(self, words, **flags):
        self.outcome = REFUSED
        self.agent.stop()
        former = self.agent.flags
        self.agent.flags = {**former, **flags}
        os.truncate(self.agent.log_path, 0)
        assert self.agent.start().process.wait(30 * harness.PATIENCE) == 1
        assert words in self.agent.read_log()
        self.agent.flags = former

    def run(self, command):
        for task in self.launch(command, has_images=bool(self.agent.flags["image_providers"])):
            end = self.scheduler.wait_end(task, 30)
            assert end["state"] == "TASK_FINISHED", end

    def enter_pod(self, command):
        """Runs a command beside the old pod's task, as its health checks do."""
        parent = self.scheduler.wait_update(self.tasks[0], "TASK_RUNNING")["container_status"]["container_id"]
        inner = {"value": "check", "parent": parent}
        answer = pods.call(self.agent, "LAUNCH_CONTAINER", container_id=inner, command={"value": command})
        assert answer.status == 200, answer.text
        assert pods.call(self.agent, "WAIT_CONTAINER", container_id=inner).json()["wait_container"]["exit_status"] == 0
        assert self.agent.get("/containers").status == 200

    def finish(self):
        if not self.agent.is_running():
            self.start_again()
        if self.outcome != NEW_TASKS:
            self.run("true")
        assert self.find_sleepers() >= self.processes
        for task in self.tasks:
            assert self.scheduler.states_of(task)[-1] == "TASK_RUNNING"
            self.scheduler.kill(task)
        for task in self.tasks:
            end = self.scheduler.wait_end(task, 30)
            assert (end["state"], end["source"]) == ("TASK_KILLED", "SOURCE_EXECUTOR"), end
        wait_for(lambda: not self.find_sleepers(), what="the tasks' processes to end")
        places = os.path.join(self.agent.flags["work_dir"], "provisioner")
        wait_for(lambda: not os.listdir(places), what="the files of containers to go")


# ---- the agent itself ----

@row("nothing: the agent crashes")
def crash(w):
    w.start()
    w.agent.kill()
    w.goes_on()


@row("the programs are replaced or moved (`--launcher_dir`)")
def programs(w):
    first = w.cluster.path("first")
    os.mkdir(first)
    for name in "mesos-containerizer", "mesos-executor", "mesos-default-executor", "mesos-image":
        shutil.copy(os.path.join(imaged.find_programs(w.cluster), name), first)
    w.start(launcher_dir=first)
    shutil.rmtree(first)
    w.goes_on(launcher_dir=imaged.find_programs(w.cluster))


@row("`--master`, `--log_dir`, `--fetcher_cache_dir`")
def harmless(w):
    w.start()
    w.goes_on(master=w.master.address.replace("127.0.0.1", "localhost"), log_dir=w.cluster.path("logs"),
              fetcher_cache_dir=w.cluster.path("cache"))


@row("more resources or attributes, with `--reconfiguration_policy=additive`")
def more(w):
    w.start()
    w.goes_on(resources="cpus:8;mem:4096;disk:1024", attributes="rack:a", reconfiguration_policy="additive")
    assert (w.registration()["resources"]["cpus"], w.registration()["attributes"]) == (8, {"rack": "a"})


@row("fewer resources, other attributes")
def less(w):
    w.start(attributes="rack:a", reconfiguration_policy="additive")
    w.is_refused("Resources decreased by cpus", resources="cpus:3;mem:4096;disk:1024")
    w.is_refused("attribute 'rack' changed", attributes="rack:b")


@row("`--port`, `--hostname`")
def name(w):
    w.start()
    w.is_refused("port", port=find_port())
    w.is_refused("hostname other instead of", hostname="other")


@row("`--ip`")
def address(w):
    w.start()
    w.is_refused("address was 127.0.0.1, and is 127.0.0.2", ip="127.0.0.2")


# ---- certificates, keys, passwords and sockets ----

def tls(w, name="good"):
    """Starts a master with TLS, and returns the agent's variables. They allow plain connections, because the old driver here
    has no TLS. test_executor_contact.py makes the same changes without that."""
    w.master = w.master or w.cluster.start_master(environment=w.certificates.settings(SUPPORT_DOWNGRADE="true"))
    return w.certificates.settings(name, SUPPORT_DOWNGRADE="true", REQUIRE_CLIENT_CERT="true", VERIFY_IPADD="true",
                                   HOSTNAME_VALIDATION_SCHEME="openssl")


@row("the certificate is renewed")
def certificate(w):
    w.start(environment=tls(w, w.certificates.sign("renewed")))
    w.certificates.sign("renewed")
    w.agent.send_signal(signal.SIGHUP)
    w.goes_on()


@row("another CA signs the certificate")
def authority(w):
    w.start(environment=tls(w))
    w.agent.environment = tls(w, "other-ca")
    w.goes_on()


@row("TLS is turned on with `SUPPORT_DOWNGRADE`, or off")
def encryption(w):
    environment = tls(w)
    w.start()
    w.agent.environment = environment
    w.goes_on()
    w.agent.environment = {}
    w.goes_on()


@row("TLS is turned on without `SUPPORT_DOWNGRADE`, under an executor that has no TLS")
def only_encryption(w):
    w.start()
    w.is_refused("it speaks no TLS", ssl_enabled=True, ssl_cert_file=w.certificates.path("good.crt"),
                 ssl_key_file=w.certificates.path("good.key"))


@row("passwords are turned on or changed")
def passwords(w):
    w.start()
    w.goes_on(http_credentials=w.write("logins", "ops one\n"), authenticate_http_readonly=True, authenticate_http_readwrite=True)
    w.goes_on(http_credentials=w.write("logins", "ops two\n"))
    assert [w.agent.get("/state", login=login).status for login in (None, "ops:two")] == [401, 200]


@row("`--authenticate_http_executors` is turned on")
def tokens(w):
    w.start(has_driver=False)
    w.goes_on(authenticate_http_executors=True)


@row("`--authenticate_http_executors` is turned on, under an executor that sends no token")
def tokens_under_a_driver(w):
    w.start()
    w.is_refused("it shows no token", authenticate_http_executors=True)


@row("`--jwt_secret_key`")
def key(w):
    w.start(jwt_secret_key=w.write("key", "one"), http_credentials=w.write("logins", "ops one\n"), authenticate_http_readwrite=True)
    w.goes_on(jwt_secret_key=w.write("key", "two"))


@row("the executors' Unix socket is turned on, moved or turned off")
def sockets(w):
    w.start(http_executor_domain_sockets=True)
    w.goes_on(domain_socket_location=w.cluster.path("moved"))
    w.goes_on(http_executor_domain_sockets=False)
    w.goes_on(http_executor_domain_sockets=True)


# ---- disks ----

@row("`--work_dir`, or its disk is not mounted")
def work_dir(w):
    w.start()
    w.is_refused("is not the right one", work_dir=w.cluster.path("other"))
    path = w.agent.flags["work_dir"]
    os.rename(path, path + ".away")
    try:
        w.is_refused("is not the right one")
    finally:
        shutil.rmtree(path, ignore_errors=True)
        os.rename(path + ".away", path)


@row("a disk for persistent volumes is missing or replaced")
def volume_disk(w):
    root = w.cluster.path("disk")
    os.mkdir(root)
    disk = {**scalar("disk", 10), "disk": {"source": {"type": "PATH", "path": {"root": root}}}}
    w.start(resources=json.dumps([scalar("cpus", 4), scalar("mem", 4096), scalar("disk", 1024), disk]))
    data = operations.volume("v", 10, source=disk["disk"]["source"])
    w.scheduler.accept([w.take_offer()], [operations.reserve(operations.reserved(disk)), operations.create(data)], 0)

    def use(command):
        offer = w.take_offer(lambda o: "persistence" in json.dumps(o))
        return operations.run(w.scheduler, offer, command, scalar("cpus", 0.1), scalar("mem", 32), data)
    assert use("echo kept >data/file")["state"] == "TASK_FINISHED"
    os.rename(root, root + ".away")
    os.mkdir(root)
    w.applies_to_new_tasks("true")
    wait_for(lambda: "agent_part_broken" in w.master.get("/troubles").json()["counts"], what="the report of the disk")
    assert "persistence" not in json.dumps(w.take_offer())
    assert os.listdir(root) == []


# ---- containers ----

@row("`--runtime_dir`")
def runtime_dir(w):
    w.start()
    w.is_refused("run with --runtime_dir=" + w.agent.flags["runtime_dir"], runtime_dir=w.cluster.path("elsewhere"))


def is_in_cgroup(pattern):
    return "case $(cat /proc/self/cgroup) in *%s*) ;; *) false; esac" % pattern


# On version 2, a task in an image has its own cgroup as the root of a namespace.
HIDES_CGROUP = "[ -e /of-the-image -a -e /sys/fs/cgroup/cgroup.type ] || "


@row("`--cgroups_root`")
def cgroups_root(w):
    w.start(cgroups_root=w.cluster.cgroups_root + "/first")
    w.applies_to_new_tasks(HIDES_CGROUP + is_in_cgroup("/second/"), cgroups_root=w.cluster.cgroups_root + "/second")
    w.enter_pod(is_in_cgroup("/first/"))


@row("`--launcher` from `linux` to `posix`")
def to_posix(w):
    w.start()
    w.applies_to_new_tasks("! { %s; }" % is_in_cgroup(w.cluster.cgroups_root), launcher="posix", isolation="posix/cpu,filesystem/linux")
    w.enter_pod(is_in_cgroup(w.cluster.cgroups_root))


@row("`--launcher` from `posix` to `linux`")
def to_linux(w):
    w.start(launcher="posix", isolation="posix/cpu,filesystem/linux")
    w.applies_to_new_tasks(HIDES_CGROUP + is_in_cgroup(w.cluster.cgroups_root), launcher="linux", isolation=ISOLATION)
    w.enter_pod("true")


@row("an isolator is added")
def more_isolation(w):
    w.start(isolation="filesystem/linux")
    w.applies_to_new_tasks(HAS_NNP, isolation=ISOLATION + ",linux/nnp")
    w.enter_pod("true")


@row("an isolator is removed")
def less_isolation(w):
    w.start(isolation=ISOLATION + ",linux/nnp")
    w.applies_to_new_tasks("! { %s; }" % HAS_NNP, isolation="filesystem/linux")
    w.enter_pod("true")


@row("`--sandbox_directory`")
def sandbox(w):
    w.start()
    w.applies_to_new_tasks("[ ! -e /of-the-image ] || [ -e /box/stdout ]", sandbox_directory="/box")


# ---- images and engines ----

@row("`--docker_store_dir`")
def store(w):
    w.start()
    w.applies_to_new_tasks("true", docker_store_dir=w.cluster.path("other-store"))
    assert os.listdir(w.cluster.path("other-store", "layers"))


@row("an image gets another content, or the store is pruned")
def new_image(w):
    w.images = w.cluster.path("images")
    registry.save(w.images, "app", [imaged.make_base()])
    w.start()
    registry.save(w.images, "app", [imaged.make_base(), registry.make_layer([("new", "")])])
    assert pods.call(w.agent, "PRUNE_IMAGES").status == 200
    w.image["mesos"]["image"]["cached"] = False
    w.applies_to_new_tasks("[ ! -e /of-the-image ] || [ -e /new ]")


@row("`--image_providers` is removed")
def no_images(w):
    w.start()
    w.applies_to_new_tasks("true", image_providers=None, isolation="cgroups/cpu,cgroups/mem,filesystem/linux")
    assert "--image_providers is not set" in run_in(w, w.image)["message"]


@row("`--image_provisioner_backend`")
def backend(w):
    imaged.skip_on_overlayfs(w.cluster.directory)
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        if "User Mode Linux" in file.read():  # it loads no module by itself, and the agent would copy from the start
            subprocess.run(["busybox", "insmod", "/usr/lib/uml/modules/%s/kernel/fs/overlayfs/overlay.ko" % os.uname().release], check=True)
    w.start()
    is_copied = "[ ! -e /of-the-image ] || case $(cat /proc/self/mounts) in *' / overlay '*) false;; esac"
    assert run_in(w, w.image, is_copied)["state"] == "TASK_FAILED"
    w.applies_to_new_tasks(is_copied, image_provisioner_backend="copy")


def run_in(w, container, command="true"):
    task = make_task(command, container=container)
    w.scheduler.launch(w.take_offer(), [task], 0)
    return w.scheduler.wait_end(pods.id_of(task), 30)


def start_with_docker(w, container=DOCKER):
    folder = w.cluster.path("engine")
    w.start(make_task("exec sleep 1000", container=container),
            containerizers="mesos,docker", docker=docker_stand_in.make(folder), docker_socket=folder + "/socket")


@row("`docker` is removed from `--containerizers`")
def no_docker(w):
    start_with_docker(w)
    w.applies_to_new_tasks("true", containerizers="mesos")
    assert "type DOCKER needs" in run_in(w, DOCKER)["message"]


@row("`--docker`, `--docker_socket`")
def other_engine(w):
    start_with_docker(w)
    other = w.cluster.path("other-engine")
    w.applies_to_new_tasks("true", docker=docker_stand_in.make(other), docker_socket=other + "/socket")
    assert run_in(w, DOCKER)["state"] == "TASK_FINISHED" and docker_stand_in.read_calls(other, "run")


@row("the Docker engine restarts, with `live-restore`")
def engine_restart(w):
    start_with_docker(w, {"type": "DOCKER", "docker": {"image": "live"}})
    away = w.write("engine/away", "")
    w.goes_on()
    os.unlink(away)


# ---- the tests ----

@pytest.fixture(scope="module")
def images(tmp_path_factory):
    folder = str(tmp_path_factory.mktemp("images"))
    registry.save(folder, "app", [imaged.make_base()])
    return folder


@pytest.mark.parametrize("change", ROWS, ids=[function.__name__ for function in ROWS.values()])
def test_a_change(cluster, images, certificates, change):
    world = World(cluster, images, certificates)
    ROWS[change](world)
    world.finish()
    assert world.outcome == read_table()[change]


def test_each_row_of_the_page_has_a_test():
    assert list(read_table()) == list(ROWS)


@pytest.mark.parametrize("rows, count", [("cgroups_root or to_posix or isolation", 4),
                                         pytest.param("test_a_change", len(ROWS), marks=pytest.mark.soak)], ids=["some", "all"])
def test_on_cgroups_version_2(rows, count):
    """User-mode Linux is slow, so the usual run has only the rows that move between control groups."""
    if "asan" in os.path.basename(harness.BUILD):
        pytest.skip("user-mode Linux gives a process less address space than the address sanitizer needs")
    done = run_in_uml("env", "MESETA_SOAK=", "MESETA_PATIENCE=4", sys.executable, "-B", "-m", "pytest", "-q", "-p",
                      "no:cacheprovider", os.path.abspath(__file__), "-k", "test_a_change and (%s)" % rows, timeout=3600)
    assert done.returncode == 0 and "%d passed" % count in done.stdout, done.stdout + done.stderr
