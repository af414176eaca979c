# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Hadoop on a cluster, and what its users do. Jobs are the programs in hadoop/."""

import collections
import glob
import getpass
import os
import re
import subprocess

import pytest

import cli
import harness
from harness import PATIENCE, ROOT, get, wait_for

FILES = os.path.join(ROOT, "tests/system/hadoop")
LIB = os.path.join(FILES, "lib")
QUICK_JAVA = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
TEXT = "to be or not to be\n"
SETTINGS = {
    "yarn.scheduler.minimum-allocation-mb": 256,
    # What has died counts as dead after half a minute rather than ten.
    "yarn.nm.liveness-monitor.expiry-interval-ms": 30000 * PATIENCE,
    "dfs.namenode.heartbeat.recheck-interval": 10000 * PATIENCE, "dfs.heartbeat.interval": 1,
    # Each of these threads wakes up every second.
    "dfs.namenode.handler.count": 4, "dfs.datanode.handler.count": 2, "yarn.nodemanager.container-manager.thread-count": 4,
    "yarn.resourcemanager.client.thread-count": 4, "yarn.resourcemanager.scheduler.client.thread-count": 4,
    "yarn.resourcemanager.resource-tracker.client.thread-count": 4,
}
OPTIONS = {
    "folder": LIB, "bind": "", "server_cpus": 0.2, "server_mem": 400, "names_disk": 64, "datanodes": 3, "data_disk": 256, "node_cpus": 1, "node_mem": 2560,
    "apps_mem": 2048, "max_nodes": 3, "idle_seconds": 20, "java_options": QUICK_JAVA,
    "settings": "\n".join("%s=%d" % item for item in SETTINGS.items()),
}
JOB = {
    "yarn.app.mapreduce.am.resource.mb": 512, "yarn.app.mapreduce.am.command-opts": "-Xmx200m " + QUICK_JAVA, "mapreduce.map.memory.mb": 768,
    "mapreduce.map.java.opts": "-Xmx200m " + QUICK_JAVA, "mapreduce.reduce.memory.mb": 512, "mapreduce.reduce.java.opts": "-Xmx200m " + QUICK_JAVA,
    "mapreduce.task.io.sort.mb": 20, "mapreduce.map.speculative": "false", "mapreduce.reduce.speculative": "false",
    "mapreduce.job.reduce.slowstart.completedmaps": 1.0,
}
MARKS = [  # of tests that use this
    pytest.mark.soak,
    pytest.mark.skipif(not os.path.exists(LIB + "/.ready"), reason="Hadoop's jars are not there: `make soak` fetches them"),
]


class Hadoop:
    """Installs it, with a few machines' worth of small servers; `options` are more of the package's, or others.
    A secure cluster gives `mesos`, its admin's command."""

    def __init__(self, cluster, master, mesos=None, **options):
        self.cluster = cluster
        self.mesos = mesos or cli.Cli(cluster, master)
        self.directory = cluster.path("client")
        if not mesos:  # this machine may lack the package's account
            options.setdefault("user", getpass.getuser())
        notes = self._run("package", "install", "hadoop", *("--set=%s=%s" % item for item in {**OPTIONS, **options}.items()))
        self.yarn = re.search(r"http://(\S+)/conf", notes).group(1)
        if mesos:
            harness.plain_addresses.add(self.yarn)
        os.makedirs(self.directory + "/conf")
        settings = get(self.yarn, "/conf").text
        for name in ("core", "hdfs", "mapred", "yarn"):
            with open("%s/conf/%s-site.xml" % (self.directory, name), "w", encoding="utf-8") as file:
                file.write(settings)
        with open(self.directory + "/conf/log4j.properties", "w", encoding="utf-8") as file:
            file.write("log4j.rootLogger=INFO, c\nlog4j.appender.c=org.apache.log4j.ConsoleAppender\nlog4j.appender.c.target=System.err\n"
                       "log4j.appender.c.layout=org.apache.log4j.SimpleLayout\n")
        subprocess.run(["javac", "-nowarn", "-cp", LIB + "/*", "-d", self.directory + "/classes", *glob.glob(FILES + "/*.java")], check=True)
        subprocess.run(["jar", "cf", self.directory + "/jobs.jar", "-C", self.directory + "/classes", "."], check=True)

    def _run(self, *words):
        result = self.mesos.run(words, timeout=400)
        assert result.returncode == 0, result.stderr.decode()
        return result.stdout.decode()

    def update(self, **options):
        self._run("package", "update", "hadoop", *("--set=%s=%s" % item for item in options.items()))

    def uninstall(self):
        self._run("package", "uninstall", "hadoop", "--with-data", "--yes")

    def command(self, *words):
        """A Java program with Hadoop's classes and the settings of a client."""
        classes = ":".join([self.directory + "/jobs.jar", self.directory + "/conf", LIB + "/*"])
        return ["java", "-Xmx256m", *QUICK_JAVA.split(), "--add-opens=java.base/java.lang=ALL-UNNAMED", "-cp", classes, *words]

    def ask(self, *words):
        """What the program says; it has to end well."""
        result = subprocess.run(self.command(*words), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                timeout=120 * PATIENCE, check=False)
        assert result.returncode == 0, (result.stdout.decode(), result.stderr.decode())
        return result.stdout.decode()

    def files(self, *words):
        """`hadoop fs`."""
        return self.ask("org.apache.hadoop.fs.FsShell", *words)

    def count_blocks(self, kind):
        """How many are "Missing", "Under-replicated" and the like. Where one is lost, it fails."""
        return int(re.search(r"^ %s blocks:\s*(\d+)" % kind, self.ask("org.apache.hadoop.hdfs.tools.DFSck", "/"), re.M).group(1))

    def count_datanodes(self):
        """Those that live."""
        return int(re.search(r"^Live datanodes \((\d+)\)", self.ask("org.apache.hadoop.hdfs.tools.DFSAdmin", "-report", "-live"), re.M).group(1))

    def put_texts(self, count):
        """So many files below /in."""
        os.mkdir(self.cluster.path("in"))
        for n in range(count):
            with open(self.cluster.path("in", str(n)), "w", encoding="utf-8") as file:
                file.write(TEXT)
        self.files("-put", self.cluster.path("in"), "/in")

    def start_job(self, name, *words):
        options = [word for item in JOB.items() for word in ("-D", "%s=%s" % item)]
        return self.cluster.popen(self.command(name, *options, *words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def metrics(self):
        return get(self.yarn, "/ws/v1/cluster/metrics").json()["clusterMetrics"]

    def wait_containers(self, job, count):
        """Until YARN has given so many; the job must not end meanwhile."""
        def has_given():
            assert job.poll() is None, job.communicate()[0].decode()
            return self.metrics()["containersAllocated"] == count

        wait_for(has_given, 300, "%d containers" % count)

    def expect_words(self, output, count):
        """The words of so many texts, counted."""
        words = collections.Counter((TEXT * count).split())
        assert dict(line.split("\t") for line in self.files("-cat", output + "/part-*").splitlines()) == {word: str(n) for word, n in words.items()}


def end_job(job):
    """What it wrote; it has to end well."""
    output = job.communicate(timeout=400 * PATIENCE)[0].decode()
    assert job.returncode == 0, output
    return output


def read_lost(output):
    """How many tasks of `Words` did not end well."""
    return int(re.search(r"^lost (\d+)$", output, re.M).group(1))
