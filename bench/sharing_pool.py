# SPDX-License-Identifier: Apache-2.0
"""The cluster of bench_sharing.py: the catalogue's Kubernetes and Hadoop, and the queue, on machines that are network namespaces.

A node or a piece of work takes a whole machine of the pool. The sizes alone keep the servers apart: a server needs more
processors than a machine of the pool has, and a node more memory than the servers' machine has.
"""

import contextlib
import glob
import pathlib
import re
import subprocess
import time
from collections.abc import Iterator

import hadoop_service
import harness
import leftovers
import netns
import programs
import sharing_mix
from lib import kubernetes_service
from lib.kubernetes_service import HOME
from marathon_service import Marathon
from sharing_mix import BATCH, HADOOP, PODS, Mix, Work

NODE_CPUS, NODE_MEM, SERVER_CPUS = 2, 4608, 2.5
PIECE_MEM = 3072  # one fits into a node, also beside the master of Hadoop's job
POOL_MACHINE = "cpus:2.2;mem:4864;disk:4096;ports:[31000-32000]"  # the rest is for Kubernetes' gauge, which fits anywhere
SERVERS_MACHINE = "cpus:24;mem:4600;disk:8192;ports:[31000-32000]"
SERVERS_WEIGHT = 4  # their part of the real processors, against one machine of the pool
NODE_APPS = {"/kubernetes/nodes": PODS, "/kubernetes/spare": PODS, "/hadoop/nodes": HADOOP}
START_SECONDS = 400
FAILURE_CHECK_SECONDS = 15
# All machines' Java starts on the same few processors. It computes less without the check of its classes.
JAVA = hadoop_service.QUICK_JAVA + " -Xverify:none"
JOB = {"mapreduce.map.memory.mb": PIECE_MEM, "mapreduce.map.java.opts": "-Xmx200m " + JAVA,
       "yarn.app.mapreduce.am.command-opts": "-Xmx200m " + JAVA}
JOB_SOURCE = pathlib.Path(__file__).with_name("Waits.java")


def to_flags(options: dict[str, object]) -> list[str]:
    return [f"--set={name}={value}" for name, value in options.items()]


class Pool:
    """`hosts` are the machines for work. It is shared after `install`, until `split`."""

    def __init__(self, network: netns.Network, cluster: harness.Cluster, mix: Mix) -> None:
        self.network, self.cluster, self.mix = network, cluster, mix
        # The machines ask HOME for names, where no name server runs. Its kernel would refuse only one question a second, and
        # Hadoop would wait 5 s for each of the others. The setting is that of the network's own namespace.
        pathlib.Path("/proc/sys/net/ipv4/icmp_ratelimit").write_text("0", encoding="ascii")
        self.master = cluster.start_master(ip=HOME, hostname=HOME)
        self.service = Marathon(cluster, self.master, mesos_role="services", mesos_authentication_principal="marathon",
                                http_address="0.0.0.0", hostname=HOME).start()
        self.images = kubernetes_service.start_registry(cluster)
        self.kubernetes = kubernetes_service.Kubernetes(cluster, self.master, self.images)
        self.add_machine(SERVERS_MACHINE, cluster.cgroups_root)
        cluster.weigh_as(SERVERS_WEIGHT)
        self.hosts = [self.add_machine(POOL_MACHINE, f"{cluster.cgroups_root}-{number}") for number in range(mix.machines)]

    def add_machine(self, resources: str, cgroups_root: str) -> str:
        machine = self.network.add()
        kubernetes_service.start_agent(self.cluster, self.master, machine, self.images, resources=resources, cgroups_root=cgroups_root)
        return machine.ip

    def change_kubernetes(self, verb: str, *flags: str) -> subprocess.Popen:
        """It runs while Hadoop is changed."""
        return self.kubernetes.mesos.popen(self.cluster, ["package", verb, "kubernetes", *flags], text=True)

    def install(self) -> None:
        both = {"node_cpus": NODE_CPUS, "node_mem": NODE_MEM, "server_cpus": SERVER_CPUS, "idle_seconds": sharing_mix.IDLE_SECONDS}
        # The pods need no DNS, which would keep a node.
        options = {**both, "nodes": 0, "spare_nodes": self.mix.machines, "dns_image": ""}
        flags = [flag for flag in self.kubernetes.options if flag.split("=")[1] not in options]
        command = self.change_kubernetes("install", *flags, *to_flags(options))
        self.hadoop = hadoop_service.Hadoop(self.cluster, self.master, **both, apps_mem=NODE_MEM - 512, datanodes=1, replication=1,
                                            nodes=sharing_mix.STEADY_HADOOP_NODES, max_nodes=self.mix.machines, java_options=JAVA)
        classes = self.hadoop.directory + "/classes"
        subprocess.run(["javac", "-nowarn", "-cp", hadoop_service.LIB + "/*", "-d", classes, JOB_SOURCE], check=True)
        subprocess.run(["jar", "uf", self.hadoop.directory + "/jobs.jar", "-C", classes, "."], check=True)
        rules = self.service.get("/v2/apps/hadoop/nodes")["app"]["autoscale"] | {"intervalSeconds": sharing_mix.INTERVAL_SECONDS}
        answer = self.service.ask("PUT", "/v2/apps/hadoop/nodes?restart=false", {"autoscale": rules})
        assert answer.status == 200, answer.text
        self.kubernetes.log_in(finish(command))
        self.await_nodes(0, sharing_mix.STEADY_HADOOP_NODES)

    def split(self) -> None:
        """Kubernetes and Hadoop get a fixed number of nodes. That leaves as many machines to the queue."""
        self.await_nodes(0, sharing_mix.STEADY_HADOOP_NODES)
        command = self.change_kubernetes("update", *to_flags({"nodes": self.mix.share, "spare_nodes": 0}))
        self.hadoop.update(nodes=self.mix.share, max_nodes=0)
        finish(command)
        self.await_nodes(self.mix.share, self.mix.share)

    def await_nodes(self, of_kubernetes: int, of_hadoop: int) -> None:
        """Until there are just so many, and their systems can give them work."""
        def are_there() -> bool:
            if sorted(self.find_nodes().values()) != sorted([PODS] * of_kubernetes + [HADOOP] * of_hadoop):
                return False
            if self.hadoop.metrics()["totalMB"] != of_hadoop * (NODE_MEM - 512):
                return False
            return len(self.kubernetes.nodes()) == of_kubernetes
        what = f"{of_kubernetes} nodes of Kubernetes and {of_hadoop} of Hadoop"
        programs.wait_until(are_there, START_SECONDS * harness.PATIENCE, what, 1)

    def find_nodes(self) -> dict[str, str]:
        """The system that holds each machine, also while its node starts or ends."""
        return {task["host"]: NODE_APPS[task["appId"]] for task in self.service.get("/v2/tasks")["tasks"] if task["appId"] in NODE_APPS}

    def print_logs(self) -> None:
        for path in sorted(glob.glob(self.cluster.path("agent-*/work/slaves/*/frameworks/*/executors/*/runs/latest/stderr"))):
            print("==", path, *pathlib.Path(path).read_text(encoding="utf-8", errors="replace").splitlines()[-10:], sep="\n")
        print(*self.service.read_log().splitlines()[-40:], sep="\n", flush=True)


def finish(command: subprocess.Popen) -> str:
    """What the command printed. It has to end well."""
    out, err = command.communicate(timeout=START_SECONDS * harness.PATIENCE)
    if command.returncode != 0:
        raise RuntimeError(f"{pathlib.Path(command.args[0]).name} failed: {err[-2000:]}")
    return out


@contextlib.contextmanager
def open_pool(mix: Mix) -> Iterator[Pool]:
    with netns.Network() as network:
        cluster, pool = harness.Cluster(), None
        try:
            pool = Pool(network, cluster, mix)
            yield pool
        except Exception:
            if pool is not None:
                pool.print_logs()
            raise
        finally:
            with programs.undisturbed():
                for agent in cluster.agents:
                    agent.kill_machine()
                for agent in cluster.agents:
                    remove_cgroups(agent.flags["cgroups_root"])
                for complaint in cluster.close():
                    print("after the benchmark:", complaint)


def remove_cgroups(root: str) -> None:
    """Those of killed processes stay busy for a moment."""
    def try_to() -> list[str]:
        for path in leftovers.find_cgroups(root):
            leftovers.remove_cgroup(path)
        return leftovers.find_cgroups(root)
    leftovers.wait_until_gone(try_to, 10)


# Each of the next three submits a work. A piece waits, and then asks for `url`/ITS_NUMBER. `is_done` raises if the work has failed.

class Array:
    def __init__(self, pool: Pool, work: Work, name: str, url: str) -> None:
        self.service = pool.service
        command = f"sleep {pool.mix.piece_seconds} && curl -fsS --noproxy '*' {url}/$MESOS_JOB_INDEX"
        run = {"cmd": command, "cpus": NODE_CPUS, "mem": NODE_MEM}
        answer = self.service.ask("POST", "/v1/runs", {"name": name, "array": f"0-{work.pieces - 1}", "run": run})
        assert answer.status == 201, answer.text
        self.number = answer.json()["number"]

    def is_done(self, _have_all_reported: bool) -> bool:
        run = self.service.get(f"/v1/runs/{self.number}")
        if run["state"] not in ("PENDING", "RUNNING", "COMPLETING", "COMPLETED"):
            raise RuntimeError(f"the array {run['name']} has failed: {run['counts']}")
        return run["state"] == "COMPLETED"


class Pods:
    def __init__(self, pool: Pool, work: Work, name: str, url: str) -> None:
        self.kubernetes, self.name = pool.kubernetes, name
        container = {"name": "piece", "image": pool.images.address + "/web:1", "resources": {"requests": {"memory": f"{PIECE_MEM}Mi"}},
                     "command": ["sh", "-c", f"sleep {pool.mix.piece_seconds} && busybox wget -qO- {url}/$JOB_COMPLETION_INDEX"]}
        pod = {"metadata": {"annotations": {"cluster-autoscaler.kubernetes.io/safe-to-evict": "false"}},  # a moved piece would begin anew
               "spec": {"restartPolicy": "Never", "containers": [container]}}
        spec = {"completionMode": "Indexed", "completions": work.pieces, "parallelism": work.pieces, "template": pod}
        self.kubernetes.ask("create", "-f", "-", given={"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}, "spec": spec})

    def is_done(self, have_all_reported: bool) -> bool:
        if not have_all_reported:  # kubectl is too large to start twice a second
            return False
        conditions = self.kubernetes.items("jobs")[self.name]["status"].get("conditions", [])
        ends = {one["type"]: one.get("message") for one in conditions if one["status"] == "True"}
        if "Failed" in ends:
            raise RuntimeError(f"the Job {self.name} has failed: {ends['Failed']}")
        return "Complete" in ends


class Maps:
    def __init__(self, pool: Pool, work: Work, name: str, url: str) -> None:
        self.yarn, self.application, self.asked = pool.hadoop.yarn, None, time.monotonic()
        settings = [word for setting, value in JOB.items() for word in ("-D", f"{setting}={value}")]
        self.client = pool.hadoop.start_job("Waits", *settings, "/" + name, str(work.pieces), str(pool.mix.piece_seconds), url)

    def is_done(self, have_all_reported: bool) -> bool:
        if self.application is None:
            if self.client.poll() is None:
                return False
            self.application = re.search(r"^application_\S+$", hadoop_service.end_job(self.client), re.M).group(0)
        # Each answer takes processor time from the nodes that start.
        if not have_all_reported and time.monotonic() < self.asked + FAILURE_CHECK_SECONDS:
            return False
        self.asked = time.monotonic()
        application = harness.get(self.yarn, "/ws/v1/cluster/apps/" + self.application).json()["app"]
        if application["finalStatus"] not in ("UNDEFINED", "SUCCEEDED"):
            raise RuntimeError(f"Hadoop's job has failed: {application['diagnostics']}")
        return application["finalStatus"] == "SUCCEEDED"


KINDS = {BATCH: Array, PODS: Pods, HADOOP: Maps}
