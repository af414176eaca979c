# SPDX-License-Identifier: Apache-2.0
"""Spark 3.5 from PyPI, unmodified, with libmesos.so. Its jobs' results are known. One job is in the normal run; the other
modes, and what is killed in the midst of a job, take minutes: `make soak`."""

import json
import os
import signal
import socket
import subprocess

import pytest

import harness
import java
import leftovers
import zookeeper
from harness import BUILD, PATIENCE, wait_for
from lib.spark import HOME, JAVA_HOME, PYTHON, QUICK, warm_up

HERE = os.path.dirname(os.path.abspath(__file__))
JOB = os.path.join(HERE, "spark_job.py")
JOINED = {"meseta": [16000, 6], "spark": [16000, 5], "mesos": [16000, 5]}
SMALL = {"resources": "cpus:1;mem:800;disk:1024"}

pytestmark = [
    pytest.mark.skipif("asan" in os.path.basename(BUILD), reason="a JVM does not load a library with sanitizers"),
]


def environment(cluster):
    return {**os.environ, "MESOS_NATIVE_JAVA_LIBRARY": java.LIBRARY, "SPARK_LOCAL_IP": "127.0.0.1", "SPARK_HOME": HOME,
            "JAVA_HOME": JAVA_HOME, "PYSPARK_PYTHON": PYTHON, "TMPDIR": cluster.directory, "SPARK_LOCAL_DIRS": cluster.directory,
            "SPARK_DAEMON_JAVA_OPTS": QUICK, "SPARK_SUBMIT_OPTS": QUICK}


def start(cluster, command, **variables):
    assert os.path.isdir(HOME), "pyspark is missing; ./dev test-all fetches it"
    return cluster.popen([os.path.join(HOME, "bin", command[0]), *command[1:]], stdout=subprocess.PIPE,
                         stderr=subprocess.STDOUT, encoding="utf-8", env={**environment(cluster), **variables}, cwd=cluster.directory)


def listens(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


def submit(cluster, master, *arguments, job=JOB, flags=(), **settings):
    """spark-submit in client mode, on loopback. Spark is on the agents already, below the same path."""
    options = QUICK + " -Djava.io.tmpdir=" + cluster.directory  # what is killed leaves files
    settings = {"spark.mesos.executor.home": HOME, "spark.executorEnv.JAVA_HOME": JAVA_HOME, "spark.local.dir": cluster.directory,
                "spark.executor.memory": "512m", "spark.ui.enabled": "false", "spark.mesos.executor.memoryOverhead": "200", "spark.cores.max": "2",
                "spark.scheduler.minRegisteredResourcesRatio": "1.0",
                "spark.driver.extraJavaOptions": "-Xcheck:jni " + options, "spark.executor.extraJavaOptions": options, **settings}
    words = ["spark-submit", "--master", "mesos://" + master, *flags]
    for name, value in settings.items():
        words += ["--conf", "%s=%s" % (name, value)]
    return start(cluster, words + [job, *arguments])


def finish(process):
    """The job's result."""
    output = process.communicate(timeout=400 * PATIENCE)[0]
    assert process.returncode == 0, output[-8000:]
    assert not java.find_complaints(output), output[-8000:]
    result = json.loads(next(line for line in output.splitlines() if line.startswith('{"')))
    assert result["joined"] == JOINED
    return result


def test_a_job_on_two_agents(cluster, master):
    for _ in range(2):
        cluster.start_agent(**SMALL)
    result = finish(submit(cluster, master.address))
    assert len(result["sandboxes"]) == 2 and "driver" not in result["sandboxes"]
    framework, = wait_for(lambda: master.state()["completed_frameworks"])
    assert framework["name"] == "job"
    assert len(framework["completed_tasks"]) == 2


# ---- other modes ----

@pytest.mark.soak
def test_fine_grained_mode(cluster, master):
    """Each task of Spark's is one of Mesos', in an executor on MesosExecutorDriver."""
    cluster.start_agent(resources="cpus:2;mem:1500;disk:1024", environment={"MESOS_NATIVE_JAVA_LIBRARY": java.LIBRARY})
    finish(submit(cluster, master.address, **{"spark.mesos.coarse": "false"}))
    framework, = wait_for(lambda: master.state()["completed_frameworks"])
    assert len(framework["completed_tasks"]) > 2


@pytest.mark.soak
def test_dynamic_allocation(cluster, master):
    """Executors come and go with the work; what they shuffled stays with the agent's shuffle service."""
    cluster.start_agent(resources="cpus:2;mem:1600;disk:1024")
    port = harness.find_port()
    options = QUICK + " -Dspark.shuffle.service.enabled=true -Dspark.shuffle.service.port=%d" % port
    start(cluster, ["spark-class", "org.apache.spark.deploy.mesos.MesosExternalShuffleService"], SPARK_DAEMON_JAVA_OPTS=options)
    wait_for(lambda: listens(port), 60, "the shuffle service")
    finish(submit(cluster, master.address, cluster.path("mark"), **{
        "spark.dynamicAllocation.enabled": "true", "spark.shuffle.service.enabled": "true",
        "spark.shuffle.service.port": str(port), "spark.executor.cores": "1", "spark.dynamicAllocation.executorIdleTimeout": "5s",
        "spark.scheduler.minRegisteredResourcesRatio": "0"}))
    framework, = wait_for(lambda: master.state()["completed_frameworks"])
    assert len(framework["completed_tasks"]) >= 2


class Dispatcher:
    """It runs drivers as tasks. Spark 3.5 hands them an argument that it does not take: `home` mends that."""

    def __init__(self, cluster, master, *flags):
        self.cluster, self.flags = cluster, flags
        self.port, self.master = harness.find_port(), master
        self.address = "127.0.0.1:%d" % self.port
        self.home = cluster.path("home")
        self.process = None
        os.makedirs(os.path.join(self.home, "bin"))
        for folder in ("", "bin"):
            for name in os.listdir(os.path.join(HOME, folder)):
                if name not in ("bin", "spark-submit"):
                    os.symlink(os.path.join(HOME, folder, name), os.path.join(self.home, folder, name))
        with open(os.path.join(self.home, "bin", "spark-submit"), "w", encoding="ascii") as file:
            file.write('#!/bin/bash\nexport SPARK_HOME=%s SPARK_LOCAL_IP=127.0.0.1 JAVA_HOME=%s PYSPARK_PYTHON=%s\n'
                       'exec "$SPARK_HOME/bin/spark-submit" "${@/#1.0/1}"\n' % (HOME, JAVA_HOME, PYTHON))
        os.chmod(os.path.join(self.home, "bin", "spark-submit"), 0o755)

    def start(self):
        self.process = start(self.cluster, [
            "spark-class", "org.apache.spark.deploy.mesos.MesosClusterDispatcher", "--master", "mesos://" + self.master.address,
            "--host", "127.0.0.1", "--port", str(self.port), "--webui-port", str(harness.find_port()),
            "--conf", "spark.mesos.rejectOfferDuration=1s", *self.flags])  # rather than two minutes
        wait_for(lambda: [f for f in self.master.state()["frameworks"] if f["active"]], 120, "the dispatcher")
        wait_for(self._answers, 60, "the dispatcher to take submissions")
        warm_up(self.address)
        return self

    def _answers(self):
        try:
            return harness.get(self.address, "/v1/submissions/status/none").status
        except OSError:
            return None

    def submit(self, *arguments, **settings):
        process = submit(self.cluster, self.address, *arguments, **{
            "spark.submit.deployMode": "cluster", "spark.master.rest.enabled": "true", "spark.mesos.executor.home": self.home,
            "spark.driver.memory": "512m", "spark.cores.max": "1", "spark.scheduler.minRegisteredResourcesRatio": "0", **settings})
        output = process.communicate(timeout=120 * PATIENCE)[0]
        assert '"submissionId"' in output, output
        return next(line.split('"')[3] for line in output.splitlines() if '"submissionId"' in line)

    def state(self, submission):
        return harness.get(self.address, "/v1/submissions/status/" + submission).json()["driverState"]


@pytest.mark.soak
def test_cluster_mode(cluster, master):
    cluster.start_agent(resources="cpus:3;mem:3000;disk:1024", environment={"MESOS_NATIVE_JAVA_LIBRARY": java.LIBRARY})
    dispatcher = Dispatcher(cluster, master).start()
    submission = dispatcher.submit()

    def ended():
        state = dispatcher.state(submission)
        return state if state not in ("QUEUED", "RUNNING") else None

    assert wait_for(ended, 400, "the driver to end") == "FINISHED"
    with open(os.path.join(cluster.sandbox(cluster.agents[0], master.state()["frameworks"][0]["id"], submission), "stdout"),
              encoding="utf-8") as file:
        result = json.loads(next(line for line in file if line.startswith('{"')))
    assert result["joined"] == JOINED


@pytest.mark.soak
def test_a_dispatcher_keeps_its_drivers(cluster, master):
    """A driver that is killed is started again, if that is asked for. A killed dispatcher finds its drivers in ZooKeeper."""
    cluster.start_agent(resources="cpus:2;mem:2000;disk:1024", environment={"MESOS_NATIVE_JAVA_LIBRARY": java.LIBRARY})
    job, mark = cluster.path("driver.py"), cluster.path("mark")
    with open(job, "w", encoding="ascii") as file:
        file.write("import os, sys, time\nopen(sys.argv[1], 'a').write('%d\\n' % os.getppid())\ntime.sleep(1000)\n")

    def drivers():
        """The JVMs of the drivers, as they came."""
        if not os.path.exists(mark):
            return []
        with open(mark, encoding="ascii") as marks:
            return [int(line) for line in marks]

    ensemble = zookeeper.ZooKeeper()
    try:
        dispatcher = Dispatcher(cluster, master, "--zk", ensemble.servers).start()
        submission = dispatcher.submit(mark, job=job, flags=["--supervise"])
        wait_for(drivers, 120, "the driver")
        os.kill(drivers()[0], signal.SIGKILL)
        wait_for(lambda: len(drivers()) == 2, 120, "the next driver")
        framework, = master.state()["frameworks"]

        for pid, command in leftovers.find_descendants(dispatcher.process.pid).items():
            if "MesosClusterDispatcher" in command:
                os.kill(pid, signal.SIGKILL)
        dispatcher.process.kill()
        dispatcher.process.wait()
        wait_for(lambda: not master.state()["frameworks"][0]["active"])
        dispatcher.start()
        assert [f["id"] for f in master.state()["frameworks"]] == [framework["id"]]
        wait_for(lambda: dispatcher.state(submission) == "RUNNING")
        assert harness.post(dispatcher.address, "/v1/submissions/kill/" + submission, {}).json()["success"]
        wait_for(lambda: dispatcher.state(submission) == "FINISHED", 60)
        wait_for(lambda: not master.state()["frameworks"][0]["tasks"], 60, "the driver's end")
        assert len(drivers()) == 2
    finally:
        ensemble.close()


# ---- what is killed in the midst of a job ----

def start_long_job(cluster, master, **settings):
    mark = cluster.path("mark")
    process = submit(cluster, master.address, mark, **settings)
    wait_for(lambda: os.path.exists(mark) or process.poll() is not None, 240, "the first task")
    assert process.poll() is None, process.communicate()[0][-8000:]
    return process


def find_executors(cluster):
    """The pids of Spark's executors."""
    return [pid for pid, command in leftovers.find_descendants().items()
            if "CoarseGrainedExecutorBackend" in command and command.startswith(("java", "/"))
            and "bash" not in command.split()[0]]


@pytest.mark.soak
def test_a_killed_executor_is_replaced(cluster, master):
    for _ in range(2):
        cluster.start_agent(**SMALL)
    process = start_long_job(cluster, master)
    os.kill(find_executors(cluster)[0], signal.SIGKILL)
    assert finish(process)["waited"] == 190
    framework, = wait_for(lambda: master.state()["completed_frameworks"])
    assert len(framework["completed_tasks"]) == 3


@pytest.mark.soak
def test_a_killed_master_is_survived(cluster, master):
    for _ in range(2):
        cluster.start_agent(**SMALL)
    process = start_long_job(cluster, master)
    master.kill()
    master.restart()
    assert finish(process)["waited"] == 190
    wait_for(lambda: not master.state()["frameworks"])


@pytest.mark.soak
def test_a_killed_agent_is_survived(cluster, master):
    agents = [cluster.start_agent(**SMALL) for _ in range(2)]
    process = start_long_job(cluster, master)
    agents[0].kill()
    agents[0].restart()
    assert finish(process)["waited"] == 190


@pytest.mark.soak
def test_a_killed_driver_leaves_nothing(cluster, master):
    cluster.start_agent(**SMALL)
    process = start_long_job(cluster, master, **{"spark.cores.max": "1"})
    assert find_executors(cluster)
    for pid, command in leftovers.find_descendants(process.pid).items():
        if "SparkSubmit" in command:
            os.kill(pid, signal.SIGKILL)
    process.kill()
    wait_for(lambda: not master.state()["frameworks"], 60, "the framework to be gone")
    wait_for(lambda: not find_executors(cluster), 60, "its executors to be gone")
