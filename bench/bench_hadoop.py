#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The same MapReduce jobs on Hadoop that `mesos package install hadoop` has started, and on the same servers started by hand.

Words are counted twice: in a few large files, where the time is the maps', and in many small ones, where it is the starting of containers.
The servers by hand are copies of ours: the same commands, settings and environments, with ports and folders of their own and nothing of
Meseta. The two take turns, and who comes first changes; the ratio is the median of those of the pairs.
"""

import argparse
import json
import os
import pathlib
import random
import re
import statistics
import subprocess
import time
import urllib.parse
import urllib.request

import programs

FILES = pathlib.Path(__file__).resolve().parent.parent / "tests" / "system" / "hadoop"
LIB = FILES / "lib"
PARTS = ("namenode", "datanode", "resourcemanager", "nodes")
CORES, APPS_MEM, CONTAINER_MEM = 2, 3072, 768
SETTINGS = {
    "folder": LIB, "bind": "", "datanodes": 1, "replication": 1, "data_disk": 4096, "names_disk": 256, "nodes": 1, "max_nodes": 0, "user": "root",
    "node_cpus": CORES, "node_mem": APPS_MEM + 512, "apps_mem": APPS_MEM, "drain_seconds": 5, "settings": "yarn.scheduler.minimum-allocation-mb=256",
}
# Two maps at a time, beside the job's own container; each word comes to the reduce once per map.
JOB = {
    "yarn.app.mapreduce.am.resource.mb": 1024, "yarn.app.mapreduce.am.command-opts": "-Xmx600m", "mapreduce.map.memory.mb": CONTAINER_MEM,
    "mapreduce.map.java.opts": "-Xmx500m", "mapreduce.reduce.memory.mb": CONTAINER_MEM, "mapreduce.reduce.java.opts": "-Xmx500m",
    "mapreduce.job.combine.class": "org.apache.hadoop.mapreduce.lib.reduce.IntSumReducer", "mapreduce.map.speculative": "false",
    "mapreduce.reduce.speculative": "false", "mapreduce.job.reduce.slowstart.completedmaps": 1.0,
}
LARGE_FILES = 4


def make_data(path, megabytes, small_files):
    draw = random.Random(1)
    text = "".join(" ".join(f"word{draw.randrange(1000)}" for _ in range(10)) + "\n" for _ in range(10000))
    for folder, count, copies in ("large", LARGE_FILES, max(1, megabytes * 1_000_000 // LARGE_FILES // len(text))), ("small", small_files, 1):
        (path / folder).mkdir()
        for number in range(count):
            with open(path / folder / str(number), "w", encoding="ascii") as file:
                for _ in range(copies):
                    file.write(text)


def read_words(path):
    return [word for word in path.read_text(encoding="utf-8").split("\0") if word]


class Hadoop:
    """A running one, as its users see it; `names` and `yarn` are ports of HTTP."""

    def __init__(self, world, name, names, yarn):
        nodes = "/jmx?qry=Hadoop:service=NameNode,name=FSNamesystemState"
        programs.wait_until(lambda: [bean["NumLiveDataNodes"] for bean in json.loads(programs.get(names, nodes))["beans"]] == [1], 300,
                            "HDFS", 0.5)
        programs.wait_until(lambda: json.loads(programs.get(yarn, "/ws/v1/cluster/metrics"))["clusterMetrics"]["activeNodes"] == 1, 300,
                            "YARN", 0.5)
        self.folder = world.path / name
        (self.folder / "conf").mkdir(parents=True)
        settings = programs.get(yarn, "/conf")
        for part in "core", "hdfs", "mapred", "yarn":
            (self.folder / "conf" / f"{part}-site.xml").write_bytes(settings)
        classes = ":".join(str(part) for part in (world.path / "words.jar", self.folder / "conf", LIB / "*"))
        self.java = ["java", "-Xmx256m", "--add-opens=java.base/java.lang=ALL-UNNAMED", "-cp", classes]

    def command(self, *words):
        done = subprocess.run([*self.java, *(str(word) for word in words)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{words[0]} failed: {done.stdout[-1000:]}{done.stderr[-2000:]}")
        return done.stdout

    def files(self, *words):
        return self.command("org.apache.hadoop.fs.FsShell", *words)

    def put(self, path):
        self.files("-put", path / "large", path / "small", "/")
        self.files("-touchz", "/go")  # for which the maps wait

    def count(self, folder):
        """Seconds, and what was counted."""
        options = [word for name, value in JOB.items() for word in ("-D", f"{name}={value}")]
        began = time.monotonic()
        self.command("Words", *options, "/" + folder, "/out")
        took = time.monotonic() - began
        result = self.files("-cat", "/out/part-*")
        self.files("-rm", "-r", "-skipTrash", "/out")
        return took, result


class Ours:
    """Master, agent and mesos-marathon, and Hadoop on them."""

    def __init__(self, world):
        self.world = world
        self.master = programs.Master(world, "--registry=in_memory").start()
        self.work, self.agent = world.path / "agent", programs.free_port()
        self.start("mesos-agent", f"--port={self.agent}", f"--work_dir={self.work}", f"--runtime_dir={world.path / 'agent-run'}",
                   f"--cgroups_root=bench-hadoop-{os.getpid()}", "--ip=127.0.0.1", "--resources=cpus:8;mem:12000;disk:8000;ports:[31000-31100]")
        programs.wait_until(lambda: programs.metrics(self.master.port)["master/slaves_active"] == 1, 30, "the agent")
        self.service = programs.free_port()
        self.marathon = self.start("mesos-marathon", "--mesos_role=services", f"--work_dir={world.path / 'marathon'}",
                                   "--http_address=127.0.0.1", f"--http_port={self.service}")
        programs.wait_until(lambda: programs.get(self.service, "/v2/deployments") is not None, 30, "mesos-marathon")

    def start(self, name, *flags):
        with open(self.world.path / (name + ".log"), "ab") as log:
            return self.world.start(self.world.bin / name, f"--master=127.0.0.1:{self.master.port}", "--hostname=127.0.0.1", *flags,
                                    stdout=log, stderr=log)

    def install(self):
        subprocess.run([self.world.bin / "mesos", "package", "install", "hadoop", f"--master=127.0.0.1:{self.master.port}",
                        *(f"--set={name}={value}" for name, value in SETTINGS.items())], check=True, stdout=subprocess.DEVNULL)
        return Hadoop(self.world, "client-ours", *self.find_pages())

    def find_pages(self):
        """The ports of HDFS' and YARN's HTTP."""
        tasks = self.tasks()
        return tasks["namenode"]["ports"][1], tasks["resourcemanager"]["ports"][4]

    def tasks(self):
        return {part: json.loads(programs.get(self.service, f"/v2/apps/hadoop/{part}/tasks"))["tasks"][0] for part in PARTS}

    def find_server(self, part, task):
        """The sandbox of a server, and its process."""
        for sandbox in self.work.glob(f"slaves/*/frameworks/*/executors/{task['id']}/runs/latest"):
            sandbox = sandbox.resolve()
            for process in pathlib.Path("/proc").glob("[0-9]*"):
                try:
                    if (process / "cwd").resolve() == sandbox and (process / "exe").resolve().name == "java":
                        return sandbox, process
                except OSError:
                    pass
        raise RuntimeError(f"there is no {part}")

    def cpu_seconds(self):
        """What Meseta's processes have taken so far, with all that they have started and that has ended, like health checks."""
        children, total = {}, 0
        for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
            try:
                pid, rest = path.read_text(encoding="utf-8", errors="replace").split(" (", 1)
            except OSError:
                continue
            name, rest = rest.rsplit(") ", 1)
            words = rest.split()
            children.setdefault(int(words[1]), []).append((int(pid), name, sum(int(word) for word in words[11:15])))
        waiting = [child for child in children[os.getpid()] if child[1].startswith("mesos-")]
        while waiting:
            pid, name, ticks = waiting.pop()
            total += ticks
            waiting += [child for child in children.get(pid, []) if child[1].startswith("mesos-")]
        return total / programs.TICK

    def end(self):
        """The tasks of a service outlive it, and it would start them again."""
        self.marathon.kill()
        self.marathon.wait()
        for framework in json.loads(programs.get(self.master.port, "/state"))["frameworks"]:
            body = urllib.parse.urlencode({"frameworkId": framework["id"]}).encode()
            urllib.request.urlopen(f"http://127.0.0.1:{self.master.port}/teardown", body, timeout=30).close()
        programs.wait_until(lambda: json.loads(programs.get(self.agent, "/containers")) == [], 60, "the containers to end", 0.1)


def start_by_hand(world, ours):
    """The same servers without Meseta."""
    tasks = ours.tasks()
    ports = {str(port): str(programs.free_port()) for task in tasks.values() for port in task["ports"]}
    for part, task in tasks.items():
        sandbox, process = ours.find_server(part, task)
        folder = world.path / "by-hand" / part
        (folder / "conf").mkdir(parents=True)
        (folder / "data").mkdir()
        for file in (sandbox / "conf").glob("*.*"):
            text = file.read_text(encoding="utf-8").replace(str(sandbox), str(folder))
            (folder / "conf" / file.name).write_text(re.sub(r"(?<=[:>])\d+(?=<)", lambda m: ports.get(m[0], m[0]), text), encoding="utf-8")
        (folder / "conf" / "webapps" / "hdfs").mkdir(parents=True)
        (folder / "conf" / "webapps" / "datanode").mkdir()
        command = [word.replace(str(sandbox), str(folder)) for word in read_words(process / "cmdline")]
        environment = dict(word.replace(str(sandbox), str(folder)).split("=", 1) for word in read_words(process / "environ")
                           if re.match("(JAVA|JDK|HADOOP|HOME|USER|PATH|LANG)", word))
        if part == "namenode":
            subprocess.run([*command, "-format", "-nonInteractive"], cwd=folder, env=environment, check=True, capture_output=True)
        with open(folder / "log", "ab") as log:
            world.start(*command, cwd=folder, env=environment, stdout=log, stderr=log, start_new_session=True)
    return Hadoop(world, "client-by-hand", *(int(ports[str(port)]) for port in ours.find_pages()))


def compile_job(world):
    subprocess.run(["javac", "-nowarn", "-cp", f"{LIB}/*", "-d", world.path / "classes", FILES / "Words.java"], check=True)
    subprocess.run(["jar", "cf", world.path / "words.jar", "-C", world.path / "classes", "."], check=True)


def measure(ours, by_hand, rounds):
    figures, runs = {}, []
    print(f"{'job':>12}{'here, s':>10}{'by hand, s':>12}{'ratio':>8}{'of the pairs':>16}")
    for folder in "large", "small":
        pairs = []
        for number in range(rounds):
            seen = {who: who.count(folder) for who in ((ours, by_hand) if number % 2 == 0 else (by_hand, ours))}
            if seen[ours][1] != seen[by_hand][1]:
                raise RuntimeError(f"the words of {folder} differ")
            pairs.append((seen[ours][0], seen[by_hand][0]))
        ratios = sorted(here / there for here, there in pairs)
        figures[folder + "_percent"] = round(100 * (statistics.median(ratios) - 1), 1)
        here, there = (statistics.median(column) for column in zip(*pairs))
        print(f"{folder + ' files':>12}{here:10.1f}{there:12.1f}{statistics.median(ratios):8.3f}{ratios[0]:10.3f}–{ratios[-1]:.3f}", flush=True)
        runs.append({"files": folder, "seconds": pairs})
    return figures, runs


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda path: pathlib.Path(path).resolve(), default=os.environ.get("MESETA_BUILD", "build-release"))
    parser.add_argument("--json")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--megabytes", type=int, default=60, help="of the large files")
    parser.add_argument("--small-files", type=int, default=4)
    parser.add_argument("--rounds", type=int, default=2)
    options = parser.parse_args()
    if options.quick:
        options.megabytes, options.small_files, options.rounds = 10, 2, 1
    programs.require(options.build, "bin/mesos-master", "bin/mesos-agent", "bin/mesos-marathon", "bin/mesos")
    if not (LIB / ".ready").exists():
        raise RuntimeError("Hadoop's jars are missing; make bench fetches them")
    with programs.World(options.build) as world:
        make_data(world.path, options.megabytes, options.small_files)
        compile_job(world)
        cluster = Ours(world)
        try:
            ours = cluster.install()
            by_hand = start_by_hand(world, cluster)
            for who in ours, by_hand:
                who.put(world.path)
            began, cpu = time.monotonic(), cluster.cpu_seconds()
            figures, runs = measure(ours, by_hand, options.rounds)
            figures["own_percent"] = round(100 * (cluster.cpu_seconds() - cpu) / (time.monotonic() - began), 2)
            print(f"master, agent, service and executors meanwhile: {figures['own_percent']} % of a processor")
        finally:
            with programs.undisturbed():
                cluster.end()
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures, "runs": runs}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
