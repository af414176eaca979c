# SPDX-License-Identifier: Apache-2.0
"""The catalogue's Spark: on a new secure cluster, a job goes through the dispatcher, and its executors use the shuffle service."""

import getpass
import json
import os
import re
import shutil
import socket
import subprocess

import pytest

import cli
import harness
import java
from harness import BUILD, PATIENCE, find_task_ports, wait_for
from lib import new_cluster
from lib.spark import HOME, QUICK, warm_up
from marathon_service import Marathon
from test_spark import JOB, JOINED, listens

pytestmark = [
    pytest.mark.skipif("asan" in os.path.basename(BUILD), reason="a JVM does not load a library with sanitizers"),
    pytest.mark.skipif(not os.path.isdir(HOME), reason="pyspark is missing"),
]

hub = pytest.fixture(new_cluster.run_hub)
SHUFFLE_PORT = 31337


@new_cluster.NEEDS_NAMESPACES
@pytest.mark.usefixtures("hub")
def test_a_job_through_the_dispatcher(cluster, secure):
    """The agents' `java` is too new for Spark, and nobody names another."""
    mesos = new_cluster.found(secure)
    master, marathon = secure.leader, secure.service
    # The shuffle service is on each agent that has its port; here they are one machine.
    for n, ports in (1, "31000-31499"), (2, "31500-32000"):
        new_cluster.add_agent(secure, "127.0.0.%d" % n, "cpus:4;mem:3000;disk:1024;ports:[%s]" % ports)
    scratch = cluster.path("scratch")
    os.mkdir(scratch)
    os.chmod(scratch, 0o1777)
    defaults = "spark.mesos.dispatcher.driverDefault.spark."
    settings = ["%s%s" % (defaults, one) for one in ("mesos.driverEnv.SPARK_LOCAL_IP=127.0.0.1", "local.dir=" + scratch)]
    library = shutil.copy(java.LIBRARY, cluster.path("libmesos.so.1"))
    result = mesos.run(["package", "install", "spark", "--set=folder=" + HOME, "--set=library=" + library, "--set=mem=512", "--set=cpus=0.1",
                        "--set=shuffle_mem=256", "--set=settings=" + ",".join(settings)], timeout=180)
    assert result.returncode == 0, (result.stderr, marathon.read_log())
    dispatcher = re.search(r"--master mesos://(\S+) ", result.stdout.decode()).group(1)
    harness.plain_addresses.add(dispatcher)
    assert listens(SHUFFLE_PORT) and len(marathon.tasks("spark/shuffle")) == 1
    warm_up(dispatcher)

    options = {"spark.driver.memory": "512m", "spark.executor.memory": "512m", "spark.mesos.executor.memoryOverhead": "200", "spark.cores.max": "2",
               "spark.master.rest.enabled": "true", "spark.ui.enabled": "false", "spark.driver.extraJavaOptions": QUICK, "spark.executor.extraJavaOptions": QUICK,
               "spark.shuffle.service.enabled": "true", "spark.dynamicAllocation.enabled": "true"}
    words = [word for item in options.items() for word in ("--conf", "%s=%s" % item)]
    done = subprocess.run([os.path.join(HOME, "bin", "spark-submit"), "--master", "mesos://" + dispatcher, "--deploy-mode", "cluster", *words, JOB],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", timeout=120 * PATIENCE,
                          env={**os.environ, "SPARK_LOCAL_IP": "127.0.0.1", "SPARK_HOME": HOME}, cwd=cluster.directory, check=False)
    assert '"submissionId"' in done.stdout, done.stdout
    submission = next(line.split('"')[3] for line in done.stdout.splitlines() if '"submissionId"' in line)

    def ended():
        state = harness.get(dispatcher, "/v1/submissions/status/" + submission).json()["driverState"]
        return state if state not in ("QUEUED", "RUNNING") else None

    state = wait_for(ended, 300, "the driver to end")
    output = mesos(["task", "logs", submission])
    results = [line for line in output.splitlines() if line.startswith('{"')]
    assert state == "FINISHED" and results, output + mesos(["task", "logs", "--stderr", submission])
    assert json.loads(results[0])["joined"] == JOINED
    frameworks = master.state()["frameworks"] + master.state()["completed_frameworks"]
    assert [(one["principal"], one["user"]) for one in frameworks if one["name"] != "marathon"] == [("package-spark", "mesos-spark")] * 2
    assert "is torn down" in mesos(["package", "uninstall", "spark", "--yes"])
    assert [one["name"] for one in master.state()["frameworks"]] == ["marathon"] and mesos("logins list -q") == ""
    wait_for(lambda: not listens(SHUFFLE_PORT), 30, "the shuffle service to end")


def test_a_dispatcher_whose_ports_are_taken(cluster, master):
    """By default Spark takes the next port. Then the stranger would answer the health check, and get the jobs."""
    first = int(find_task_ports().partition("-")[0])
    cluster.start_agent(master, resources="cpus:1;mem:1000;disk:1024;ports:[%d-%d]" % (first, first + 1))
    marathon = Marathon(cluster, master).start()
    mesos = cli.Cli(cluster, master)
    with socket.create_server(("127.0.0.1", first)), socket.create_server(("127.0.0.1", first + 1)):
        mesos.run(["package", "install", "spark", "--set=folder=" + HOME, "--set=library=" + java.LIBRARY, "--set=mem=512",
                   "--set=shuffle=false", "--set=user=" + getpass.getuser()], timeout=180)

        def find_failure():
            assert not listens(first + 2)
            return marathon.get("/v2/apps/spark/dispatcher?embed=app.lastTaskFailure")["app"].get("lastTaskFailure")

        failure = wait_for(find_failure, 180, "the dispatcher to fail")
    log = mesos(["task", "logs", "--stderr", failure["taskId"]])
    assert "java.net.BindException" in log, log
