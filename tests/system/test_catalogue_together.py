# SPDX-License-Identifier: Apache-2.0
"""One cluster with everything on it at once: HDFS and YARN, Kubernetes, two kinds of MPI, Spark, and a web service. Then a
machine dies under all of them.
"""

import os
import re
import shutil
import subprocess

import pytest

import books
import harness
import leftovers
import netns
import test_mpirun as mpirun
import test_spark as spark
from hadoop_service import MARKS, TEXT, Hadoop, end_job, read_lost
from harness import PATIENCE, get, wait_for
from lib import kubernetes_service
from lib.kubernetes_service import wait_slowly
from marathon_service import Marathon

HOME = netns.SUBNET + "1"  # where the master is, and whoever submits jobs
MACHINES = 3
MAPS = 2
WEB = {
    "id": "/web", "cmd": "echo I am $MESOS_TASK_ID >index.html; exec python3 -m http.server $PORT0", "cpus": 0.1, "mem": 64, "instances": 3,
    "constraints": [["hostname", "UNIQUE"]], "healthChecks": [{"protocol": "MESOS_HTTP", "path": "/", "intervalSeconds": 5}],
}

pytestmark = [
    *MARKS, *kubernetes_service.MARKS, *spark.pytestmark,
    pytest.mark.skipif(not all(shutil.which("mpicc." + kind) for kind in mpirun.KINDS), reason="needs MPICH and Open MPI"),
]


class World:
    """Two machines get the servers; a third one comes, and the systems grow onto it."""

    def __init__(self, network):
        self.network = network
        self.cluster = harness.Cluster()
        self.agents = {}
        self.master = self.cluster.start_master(ip=HOME, hostname=HOME, agent_ping_timeout="5secs", max_agent_ping_timeouts=4)
        self.marathon = Marathon(self.cluster, self.master, mesos_role="eng", mesos_authentication_principal="marathon", http_address="0.0.0.0",
                                 hostname=HOME).start()
        self.images = kubernetes_service.start_registry(self.cluster)

    def install(self):
        for _ in range(MACHINES - 1):
            self.add_machine()
        self.hadoop = Hadoop(self.cluster, self.master, datanodes=MACHINES - 1)
        self.hadoop.put_texts(MAPS)
        self.kubernetes = kubernetes = kubernetes_service.Kubernetes(self.cluster, self.master, self.images)
        kubernetes.log_in(kubernetes.package("install", "kubernetes", "--set=nodes=%d" % (MACHINES - 1), *kubernetes.options))
        servers = self.find_tasks()
        self.last = self.add_machine()
        self.hadoop.update(datanodes=MACHINES)
        kubernetes.package("scale", "kubernetes", str(MACHINES))
        assert servers <= self.find_tasks()  # they run on
        wait_slowly(lambda: len(kubernetes.nodes()) == MACHINES, 120, "the nodes")
        kubernetes.start_web(MACHINES)
        self.marathon.change("POST", "/v2/apps", WEB, status=201)
        self.programs = {kind: self.cluster.path("program-" + kind) for kind in mpirun.KINDS}
        for kind, path in self.programs.items():
            subprocess.run(["mpicc." + kind, "-O2", "-o", path, mpirun.SOURCE], check=True, timeout=120 * PATIENCE)

    def add_machine(self):
        machine = self.network.add()
        self.agents[machine.ip] = kubernetes_service.start_agent(self.cluster, self.master, machine, self.images,
                                                                 resources="cpus:16;mem:12000;disk:4096;ports:[31000-31199]")
        self.cluster.weigh_as(2 * len(self.agents))
        return machine.ip

    def find_tasks(self):
        return {task["id"] for task in self.marathon.get("/v2/tasks")["tasks"]}

    def find_container(self, app, host):
        """Of the app's instance there."""
        [task_id] = [task["id"] for task in self.marathon.tasks(app) if task["host"] == host]
        [task] = [task for framework in self.master.state()["frameworks"] for task in framework["tasks"] if task["id"] == task_id]
        return task["statuses"][-1]["container_status"]["container_id"]["value"]

    def read_web(self):
        """Where each instance of the web service is, once all answer."""
        tasks = self.marathon.tasks("web")
        try:
            texts = [get("%s:%d" % (task["host"], task["ports"][0]), "/").text for task in tasks]
        except OSError:
            return None
        return [task["host"] for task in tasks] if len(tasks) == 3 and texts == ["I am %s\n" % task["id"] for task in tasks] else None


@pytest.fixture(scope="module", name="world")
def make_world():
    with netns.Network() as network:
        world = World(network)
        try:
            world.install()
            yield world
        finally:
            try:
                print(world.marathon.read_log())
                world.marathon.ask("DELETE", "/v2/groups?force=true")  # after a failure: nodes take their time
                wait_for(lambda: not world.marathon.get("/v2/apps")["apps"] and not world.marathon.get("/v2/deployments"), 90, "all to end")
            finally:
                complaints = world.cluster.close()
    assert not complaints, "\n".join(complaints)


class Jobs:
    """One of each kind. They hold what they have until `go`."""

    def __init__(self, world, name):
        self.world, self.name = world, name
        cluster, master = world.cluster, world.master
        self.mark, self.file = cluster.path("mark-" + name), cluster.path("go-" + name)
        self.words = world.hadoop.start_job("Words", "/in", "/words-" + name)
        self.pi = world.hadoop.start_job("Pi", str(MAPS), "2000", "/pi-" + name)
        self.mpi = {kind: mpirun.begin(cluster, "-n", str(MACHINES), "-ppn", "1", "--mem=128MB", program, "until", self.file)
                    for kind, program in world.programs.items()}
        self.spark = spark.submit(cluster, master.address, self.mark, self.file, **{
            "spark.driver.host": HOME, "spark.driver.bindAddress": HOME, "spark.cores.max": str(MACHINES), "spark.executor.cores": "1"})
        wait_for(self.run_all, 400, "all jobs to run at once")

    def run_all(self):
        for job in (self.words, self.pi, self.spark, *self.mpi.values()):
            assert job.poll() is None, job.communicate()
        places = {framework["name"]: {task["slave_id"] for task in framework["tasks"] if task["state"] == "TASK_RUNNING"}
                  for framework in self.world.master.state()["frameworks"]}
        are_everywhere = len(places) == 4 and all(len(ids) == MACHINES for ids in places.values())
        return are_everywhere and os.path.exists(self.mark) and self.world.hadoop.metrics()["containersAllocated"] == 2 * (MAPS + 1)

    def go(self):
        with open(self.file, "w", encoding="ascii"):
            pass
        self.world.hadoop.files("-touchz", "/go")

    def expect_results(self):
        """Of YARN and Spark; gives how many tasks of YARN were lost."""
        assert re.search(r"^pi 3\.141", end_job(self.pi), re.M)
        lost = read_lost(end_job(self.words))
        self.world.hadoop.expect_words("/words-" + self.name, MAPS)
        assert spark.finish(self.spark)["waited"] == 190
        self.world.hadoop.files("-rm", "/go")
        return lost


def test_all_at_once(world):
    jobs = Jobs(world, "first")
    assert sorted(world.read_web()) == sorted(world.agents)
    pods = world.kubernetes.await_pods()
    assert sorted(pods.values()) == sorted(world.agents)
    jobs.go()
    for job in jobs.mpi.values():
        status, out, err = mpirun.finish(job)
        assert status == 0 and "sum 3 ring 3\n" in out, err
    assert jobs.expect_results() == 0
    assert world.kubernetes.pods() == pods
    wait_for(lambda: len(world.master.state()["frameworks"]) == 1, 30, "the jobs to be gone")
    books.wait_agreed(world.master, world.cluster.agents)


def test_pods_answer(world):
    pods, answers = world.kubernetes.await_pods(), set()
    wait_for(lambda: answers.add(kubernetes_service.ask_web(world.last)) or answers >= set(pods), 60, "each pod to answer")


def test_a_machine_dies_under_all(world):
    jobs = Jobs(world, "second")
    agent = world.agents[world.last]
    node = world.find_container("kubernetes/nodes", world.last)
    world.network.split([world.network.machines[-1]])  # nobody hears of its end
    agent.kill_machine()
    for job in jobs.mpi.values():
        status, _, err = mpirun.finish(job)
        assert status not in (0, None) and "mesos-mpirun: the ranks on %s are lost" % world.last in err
    jobs.go()
    jobs.expect_results()
    assert world.hadoop.files("-cat", "/in/*") == TEXT * MAPS
    wait_for(lambda: world.hadoop.count_blocks("Under-replicated") == 0, 200, "two copies of each block")

    # Another machine takes its place.
    new = world.add_machine()
    wait_for(lambda: new in (world.read_web() or []), 60, "the web service to be whole again")
    world.kubernetes.ask("delete", "node", world.last)
    wait_slowly(lambda: new in world.kubernetes.nodes(), 120, "a node there")
    wait_slowly(lambda: world.last not in world.kubernetes.await_pods().values(), 180, "the pods to move")

    # The old one comes back, with the data that it had.
    world.network.heal()
    agent.start().wait_serving()
    world.cluster.wait_registered(agent)
    wait_for(lambda: world.hadoop.count_datanodes() == MACHINES, 200, "its DataNode")
    # What a node of Kubernetes leaves that had no time to end (docs/packages/kubernetes.md). A machine that was off has none of it.
    for path in leftovers.find_cgroups(world.cluster.cgroups_root + "/" + node):
        leftovers.remove_cgroup(path)


def test_all_is_given_back(world):
    world.hadoop.uninstall()
    world.kubernetes.uninstall()
    world.marathon.change("DELETE", "/v2/apps/web")
    assert world.marathon.get("/v2/apps")["apps"] == []
    books.wait_all_free(world.cluster, world.master, world.cluster.agents)
    assert not [slave for slave in world.master.state()["slaves"] if slave["reserved_resources"]]

