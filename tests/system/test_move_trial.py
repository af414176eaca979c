# SPDX-License-Identifier: Apache-2.0
"""A cluster of Apache Mesos' own programs moves to Meseta and back, as docs/mesos/migration.md says, while its tasks run.

It runs only if MESETA_MESOS names a folder with the programs of Mesos 1.11: mesos-master, mesos-agent and their helpers.
MESETA_MOVE_TASKS is the number of tasks (default 24; 1,000 need 6 GB and ten minutes). It needs root, ZooKeeper, Docker, the CNI plugins and
Apache's libmesos (fetch-official). With `pytest -s` it prints what `mesos move` says, and the figures.
"""

import ctypes
import json
import os
import subprocess
import time

import pytest

import docker_engine
import harness
import leftovers
import netns
import zookeeper
from cli import Cli
from harness import wait_for
from move_trial import ROLE, DriverFramework, HttpFramework, Task, Ticks

MESOS = os.environ.get("MESETA_MESOS")
COUNT = int(os.environ.get("MESETA_MOVE_TASKS", "24"))
IP = netns.SUBNET + "1"
# Each kind has at least two tasks. The custom executors have all that are left.
SHARES = {"command": 0.15, "driver": 0.15, "pod": 0.12, "volume": 0.012, "image": 0.006, "network": 0.006, "docker": 0.003}
PAUSE_MAX_S = 2

pytestmark = [pytest.mark.root, pytest.mark.skipif(not MESOS, reason="MESETA_MESOS names no folder with Apache Mesos' programs")]


class Trial:
    def __init__(self, cluster, zk, docker):
        self.cluster, self.docker = cluster, docker
        self.ticks = Ticks(cluster.path("ticks"), COUNT + 100)
        self.mesos = Cli(cluster, zk.url())
        self.tasks = []
        self.ends = {}  # task -> the exit status that it was told
        cluster.programs = MESOS
        self.masters = [cluster.start_master(ip=IP, hostname=IP, zk=zk.url(), quorum=2, registry="replicated_log") for _ in range(3)]
        self.write_image_and_network()
        self.agents = [self.start_agent(zk, number) for number in range(3)]
        wait_for(lambda: self.mesos.run("agent list -q").stdout.count(b"\n") == 3, 60, "three agents")
        self.agent_ids = self.read_agent_ids()
        self.http = HttpFramework([master.address for master in self.masters], self.ticks)
        self.driver = DriverFramework(cluster, zk.url(), self.ticks, IP)

    def write_image_and_network(self):
        for name in "images", "networks":
            os.mkdir(self.cluster.path(name))
        self.docker("save", "-o", self.cluster.path("images", "busybox.tar"), "busybox:latest")
        with open(self.cluster.path("networks", "net"), "w", encoding="utf-8") as file:
            json.dump({"cniVersion": "0.2.0", "name": "net", "type": "bridge", "bridge": "cni88", "isGateway": True,
                       "ipam": {"type": "host-local", "dataDir": self.cluster.path("leases"), "subnet": "10.88.0.0/24",
                                "routes": [{"dst": "0.0.0.0/0"}]}}, file)

    def start_agent(self, zk, number):
        amounts = "cpus{0}:2000;mem{0}:200000;disk{0}:10000"
        return self.cluster.start_agent(
            wait=False, master_flag=zk.url(), ip=IP, hostname=IP, launcher="linux", systemd_enable_support=False,
            resources=amounts.format("") + ";" + amounts.format("(%s)" % ROLE), cgroups_root="%s-%d" % (self.cluster.cgroups_root, number),
            isolation="cgroups/cpu,cgroups/mem,filesystem/linux,docker/runtime,network/cni", image_providers="docker",
            docker_registry=self.cluster.path("images"), docker_store_dir=self.cluster.path("store-%d" % number),
            network_cni_config_dir=self.cluster.path("networks"), network_cni_plugins_dir="/usr/lib/cni",
            executor_registration_timeout="5mins", executor_reregistration_timeout="15secs", gc_disk_headroom=0,
            **(self.docker.flags if number == 0 else {})).wait_serving()

    def read_agent_ids(self):
        return [agent.state()["id"] for agent in self.agents]

    # ---- tasks ----

    def news(self):
        return self.http.news() + self.driver.news()

    def launch(self, kinds):
        """In batches, since each start of an executor of Mesos takes its time."""
        for at in range(0, len(kinds), 60):
            batch = []
            for kind in kinds[at:at + 60]:
                index = len(self.tasks)
                batch.append(Task("%s-%d" % (kind, index), kind, index, self.agent_ids[0 if kind == "docker" else index % 3]))
                self.tasks.append(batch[-1])
            self.http.launch([task for task in batch if task.kind != "driver"])
            self.driver.launch([task for task in batch if task.kind == "driver"])

            def all_run(batch=batch):
                self.check_news()
                running = {name for name, state, _ in self.news() if state == "TASK_RUNNING"}
                return all(task.id in running and self.ticks.row(task).starts for task in batch) or time.sleep(0.2)
            wait_for(all_run, 120, "the tasks to run")

    def end(self, tasks):
        """A pod's tasks get status 0 but for its last one, since a failure ends the whole pod."""
        for at in range(0, len(tasks), 100):
            batch = tasks[at:at + 100]
            for task in batch:
                is_alone = task.kind != "pod" or task.index >= COUNT
                self.ends[task] = (task.index % 5 or 7) if is_alone and (task.index % 2 or len(tasks) < 20) else 0
                self.ticks.end(task, self.ends[task])

            def find_waiting(batch=batch):
                time.sleep(0.2)
                return {task.id for task in batch} - {name for name, state, _ in self.news() if state in harness.TERMINAL}
            assert not leftovers.wait_until_gone(find_waiting, 60 * harness.PATIENCE)
        self.check_news()

    def check_news(self):
        """The frameworks hear that a task runs, and the end that it was told. They hear nothing else."""
        ends = {task.id: status for task, status in self.ends.items()}
        started = set()
        for name, state, message in self.news():
            if state == "TASK_RUNNING":
                started.add(name)
            elif state != "TASK_STARTING" or name in started:
                assert name in ends, (name, state, message)
                assert state == ("TASK_FAILED" if ends[name] else "TASK_FINISHED"), (name, state, message)
                assert not ends[name] or message.endswith("status %d" % ends[name]), (name, ends[name], message)

    def running(self):
        return [task for task in self.tasks if task not in self.ends]

    def check_tasks(self):
        self.check_news()
        before = {task: self.ticks.row(task).ticks for task in self.running()}
        assert not leftovers.wait_until_gone(lambda: [t.id for t, ticks in before.items() if self.ticks.row(t).ticks == ticks], 10)
        assert [task.id for task in self.tasks if self.ticks.row(task).starts != 1] == []

    def longest_pause(self):
        return max(self.ticks.row(task).longest_ns for task in self.tasks) / 1e9

    # ---- the steps ----

    def find(self, address):
        return next(daemon for daemon in self.masters + self.agents if daemon.address == address)

    def start_as(self, daemon, programs):
        daemon.programs = programs
        if daemon in self.masters:
            daemon.flags["join_mesos"] = True if programs == harness.BIN else None
        else:
            daemon.flags["launcher_dir"] = MESOS if programs == MESOS else None
        daemon.restart()

    def run_agent(self, agent, variable):
        """Meseta's agent with the same flags, and one more in the environment."""
        command = [os.path.join(harness.BIN, "mesos-agent")] + [w for w in agent.command()[1:] if "--launcher_dir" not in w]
        result = subprocess.run(command, capture_output=True, text=True, env={**os.environ, variable: "true"}, timeout=300, check=False)
        assert result.returncode == 0, result.stdout[-3000:] + result.stderr[-3000:]

    def do(self, step, daemon, back):
        new = MESOS if back else harness.BIN
        if step == "agents" and not back:
            self.run_agent(daemon, "MESOS_DRY_RUN")
        daemon.stop()
        if step == "agents" and back:
            self.run_agent(daemon, "MESOS_GIVE_BACK")
        if step != "line_up" or not back:
            self.start_as(daemon, MESOS if step == "line_up" else new)

    def move(self, back):
        """Does what `mesos move` says until it is content. Returns the steps."""
        words = ["move", "-o", "json"] + (["--back"] if back else [])
        steps = []
        result = self.mesos.run(words)
        while True:
            assert result.returncode == 0, (result.stdout[-5000:] + result.stderr[-2000:]).decode()
            report = json.loads(result.stdout)
            assert report["tasks"] == len(self.running())
            self.check_tasks()
            print(self.mesos(["move"] + words[3:]))
            steps.append(report["step"])
            if report["step"] == "done":
                return steps
            began = time.monotonic()
            if report["step"] == "restore":
                result = self.mesos.run(words + ["--restore"])
            else:
                self.do(report["step"], self.find(report["targets"][0]), back)
                result = self.mesos.run(words + ["--wait", "--timeout=%dsecs" % (90 * harness.PATIENCE)], timeout=120)
            print("== %s took %.1f s; the longest pause so far is %.2f s\n" % (steps[-1], time.monotonic() - began, self.longest_pause()))

    def close(self):
        self.http.close()
        for task in self.tasks:
            self.ticks.end(task, 0)


def remove_traces(cluster):
    """Of the containers, if the test has failed. Mesos also leaves its work_dir and its folder for networks mounted."""
    for agent in cluster.agents:
        agent.kill()
    for agent in cluster.agents:
        for root in leftovers.find_cgroups(agent.flags["cgroups_root"]):
            def kill_members(root=root):
                leftovers.remove_cgroup(root)
                for path, _, _ in os.walk(root):
                    with open(path + "/cgroup.procs", encoding="ascii") as file:
                        leftovers.kill_all([int(pid) for pid in file])
                return os.path.exists(root)
            assert not leftovers.wait_until_gone(kill_members, 60)
    for point in reversed(leftovers.find_mounts_below(cluster.directory)):
        subprocess.run(["umount", "-l", point], check=False)


@pytest.fixture
def trial(cluster, request):
    # Mesos' agent takes a zombie for a living container. So init must get the orphans, as on a real machine.
    ctypes.CDLL(None).prctl(leftovers.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)
    request.addfinalizer(leftovers.become_subreaper)
    network = netns.Network().__enter__()
    request.addfinalizer(network.__exit__)
    request.addfinalizer(lambda: remove_traces(cluster))
    zk = zookeeper.ZooKeeper()
    request.addfinalizer(zk.close)
    docker = docker_engine.Docker(cluster.path("docker"))
    request.addfinalizer(docker.close)
    made = Trial(cluster, zk, docker)
    request.addfinalizer(made.close)
    return made


def read_settings(mesos):
    """Mesos goes on listing a role whose quota was removed."""
    return {what: sorted(row.split() for row in mesos(what + " list").splitlines() if row.split()[1:] != ["-", "-"])
            for what in ("quota", "weight")}


def test_a_cluster_moves_and_moves_back(trial):
    mesos = trial.mesos
    kinds = [kind for kind, share in SHARES.items() for _ in range(max(2, round(COUNT * share)))]
    trial.launch(kinds + ["executor"] * (COUNT - len(kinds)))
    for words in "quota set a --limit=cpus:3", "quota set b --limit=mem:64", "weight set a 2":
        mesos(words)
    settings = read_settings(mesos)
    print("== Before the move, while Mesos started the tasks, the longest pause was %.2f s" % trial.longest_pause())
    for task in trial.tasks:
        trial.ticks.forget_pauses(task)

    assert trial.move(back=False) == ["join", "line_up", "switch", "masters", "agents", "agents", "agents", "done"]
    assert trial.read_agent_ids() == trial.agent_ids and read_settings(mesos) == settings
    one_of_each = list({task.kind: task for task in trial.tasks}.values())
    trial.end(one_of_each)
    trial.launch([task.kind for task in one_of_each])
    for words in "quota set a --limit=cpus:5", "quota remove b", "weight set c 3":
        mesos(words)
    settings = read_settings(mesos)

    assert trial.move(back=True) == ["agents", "agents", "agents", "join", "join", "switch", "restore", "done"]
    assert trial.read_agent_ids() == trial.agent_ids and read_settings(mesos) == settings
    longest = trial.longest_pause()
    print("== %d tasks; the longest pause between ticks of 0.25 s was %.2f s" % (len(trial.running()), longest))
    trial.end(trial.running())
    for task in trial.tasks:
        if task.kind == "volume":
            agent = trial.agents[trial.agent_ids.index(task.agent)]
            with open(os.path.join(agent.flags["work_dir"], "volumes", "roles", ROLE, task.id, "file"), encoding="ascii") as file:
                assert file.read() == "start\nend\n"
    wait_for(lambda: not trial.docker.names(), 30, "the Docker containers to end")
    wait_for(lambda: not [name for name in os.listdir(trial.cluster.path("leases", "net")) if name[0].isdigit()], 60,
             "the network's addresses to be free")
    assert longest <= PAUSE_MAX_S
