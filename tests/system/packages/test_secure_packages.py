# SPDX-License-Identifier: Apache-2.0
"""libmesos and the catalogue in a secure cluster (docs/packages/overview.md). The tasks run on an agent that vouches for nobody."""

import json
import os
import re
import shutil
import subprocess

import pytest

import harness
import java
from harness import BUILD, ROOT, find_port, find_task_ports, wait_for
from lib.mock_catalogue import write
from lib.spark import HOME, QUICK, warm_up
from secure import UIDS

needs_library = pytest.mark.skipif("asan" in os.path.basename(BUILD), reason="the library wants the sanitizer in the program too")


def copy_library(secure):
    """To where all users can read it."""
    return shutil.copy(java.LIBRARY, secure.cluster.path("libmesos.so.1"))


@needs_library
@pytest.mark.skipif(shutil.which("cc") is None, reason="needs cc")
def test_a_members_framework_on_libmesos(secure):
    source, program = os.path.join(ROOT, "src", "tools", "libmesos"), secure.cluster.path("framework")
    subprocess.run(["cc", "-I", source, "-o", program, os.path.join(source, "examples", "framework.c"), copy_library(secure),
                    "-Wl,-rpath," + secure.cluster.directory], check=True)
    secure.start(people=["ann"])
    mark = os.path.join(secure.home("ann"), "mark")
    done = secure.run("ann", program, secure.leader.address, "touch " + mark, "1")
    assert done.returncode == 0 and "is TASK_FINISHED" in done.stdout, done.stdout + done.stderr
    assert re.search(r"^Subscribed as \S+\.ann$", done.stdout, re.M) and os.stat(mark).st_uid == UIDS["ann"]


def try_a_service_account(secure):
    """It comes and goes with Spark, whose dispatcher is too large to start."""
    def spark(verb, *words):
        done = secure.run("admin", "mesos", "package", verb, *words)
        return done.returncode, done.stdout + done.stderr

    def list_logins():
        return [(one["name"], one["role"], one["user"]) for one in json.loads(secure.mesos("admin", "logins", "list", "-o", "json"))]

    install = ["spark", "--no-wait", "--set=id=/team/spark", "--set=cpus=99", "--set=shuffle=false", "--set=folder=/nowhere"]
    assert "package-team_spark:SECRET" in spark("install", *install, "--dry-run", "--output=json")[1]
    status, said = spark("install", *install, "--set=role=no role")
    assert status != 0 and "Removed the service account" in said and list_logins() == [], said
    status, said = spark("install", *install)
    assert status == 0, said
    assert list_logins() == [("package-team_spark", "member", "mesos-spark")]
    assert "runs work only as mesos-spark" in spark("update", "spark", "--set=user=eve", "--force")[1]

    # A framework keeps the account, and nobody replaces its secret.
    login = secure.service.get("/v2/apps/team/spark/dispatcher")["app"]["env"]["LOGIN"]
    master = secure.leader
    with secure.acting_as("stranger"):
        secure.cluster.scheduler(master, login=login, user="mesos-spark")
    assert "install with --set login=" + login in spark("uninstall", "spark", "--yes", "--force")[1]
    assert "exists already" in spark("install", *install)[1]
    assert spark("install", *install, "--set=login=" + login)[0] == 0
    (framework,) = [one["id"] for one in master.state()["frameworks"] if one["name"] != "marathon"]
    secure.mesos("admin", "framework", "teardown", framework, "--yes")
    assert spark("uninstall", "spark", "--yes", "--force")[0] == 0 and list_logins() == []


@pytest.mark.skipif(shutil.which("curl") is None, reason="needs curl")
def test_what_a_package_needs(secure):
    secure.start(services=True, people=[])
    for name, option, advice in (("spark", "login=", "mesos logins add spark"), ("spark", "user=", "--set user=mesos-spark"),
                                 ("hadoop", "user=", "--set user=mesos-hadoop"), ("spark", "user=root", "set the option 'login'")):
        done = secure.run("admin", "mesos", "package", "install", name, "--set=" + option, "--no-wait")
        assert done.returncode != 0 and advice in done.stderr, done.stderr
    assert secure.service.get("/v2/apps")["apps"] == []
    try_a_service_account(secure)

    # With its token, a task of an ordinary user finds its package's tasks.
    catalogue, answer = secure.cluster.path("catalogue"), os.path.join(secure.home("eve"), "answer")
    options = {"user": {"type": "text", "help": "Who.", "secure": "Name a user.", "secureDefault": "eve"}}
    script = "${common:service.sh}\nuntil ask_service /v2/tasks | grep asker_one >%s; do sleep 0.2; done; exec sleep 1000" % answer
    write(catalogue, "asker", {"name": "asker", "title": "It asks", "description": "It asks.", "notes": "", "options": options,
                               "warning": "It runs as ${user}."},
          {"apps": [{"id": "one", "cmd": script, "user": "${user}", "cpus": 0.1, "mem": 32}]})
    shutil.copy(os.path.join(ROOT, "catalogue/service.sh"), catalogue)
    assert "Warning: It runs as eve." in secure.run("admin", "mesos", "package", "install", "asker", "--catalogue=" + catalogue).stderr
    wait_for(lambda: os.path.exists(answer) and os.path.getsize(answer) > 0, 30, "the task's answer")
    assert "Name a user." in secure.run("admin", "mesos", "package", "update", "asker", "--catalogue=" + catalogue, "--set=user=").stderr

    # A stopped installation from before the lock has no user.
    def write_store(**more):
        user = {"type": "text", "help": "Who.", "fixed": True, **more}
        write(catalogue, "store", {"name": "store", "title": "It stores", "description": "Data.", "notes": "", "options": {"user": user}},
              {"apps": [{"id": "one", "cmd": "sleep 1000", "user": "${user}", "instances": 0}]})

    def change_store(verb, *words):
        return secure.run("admin", "mesos", "package", verb, "store", "--catalogue=" + catalogue, *words)

    write_store()
    assert change_store("install").returncode == 0
    shutil.rmtree(os.path.join(catalogue, "store"))
    write_store(secure="Name a user.")
    done = change_store("update")
    assert done.returncode == 0 and "only a new installation" in done.stderr, done.stderr
    done = change_store("install")
    assert done.returncode != 0 and "--with-data" in done.stderr and "--set user=root" in done.stderr, done.stderr
    assert "and is root" in change_store("install", "--set=user=eve").stderr
    done = change_store("install", "--set=user=root")
    assert done.returncode == 0, done.stderr


@pytest.mark.soak
@needs_library
@pytest.mark.skipif(not os.path.isdir(HOME), reason="pyspark is missing")
def test_spark_has_only_the_rights_of_its_login(secure):
    port = find_port()
    secure.start(agents=0, services=True, people=[])
    machine = secure.join("agent")
    machine.start_door()
    machine.start_agent(resources="cpus:6;mem:5000;disk:1024;ports:[%s,%d-%d]" % (find_task_ports(), port, port),
                        executor_environment_variables=json.dumps({"MESOS_MEMBERSHIP": machine.folder, "PATH": os.environ["PATH"]}))
    secret = secure.mesos("admin", "logins", "add", "spark", "--user=eve", "-q").strip()
    settings = ["spark.mesos.dispatcher.driverDefault.spark." + one for one in (
        "mesos.driverEnv.SPARK_LOCAL_IP=127.0.0.1", "local.dir=" + secure.home("eve"))]
    notes = secure.mesos("admin", "package", "install", "spark", "--set=user=eve", "--set=login=spark:" + secret, "--set=folder=" + HOME,
                         "--set=library=" + copy_library(secure), "--set=mem=512", "--set=cpus=0.1", "--set=shuffle_mem=256",
                         "--set=shuffle_port=%d" % port, "--set=settings=" + ",".join(settings), timeout=180)
    dispatcher = re.search(r"--master mesos://(\S+) ", notes).group(1)
    harness.plain_addresses.add(dispatcher)
    warm_up(dispatcher)

    job, mark = secure.cluster.path("job.py"), os.path.join(secure.home("eve"), "mark")
    with open(job, "w", encoding="ascii") as file:
        file.write("import pathlib, time, pyspark\npairs = pyspark.SparkContext().parallelize([(1, 2), (1, 3)], 2)\n"
                   "pathlib.Path(%r).write_text(str(pairs.reduceByKey(max).collect()))\ntime.sleep(1000)\n" % mark)
    options = {"driver.memory": "512m", "executor.memory": "512m", "mesos.executor.memoryOverhead": "200", "cores.max": "1",
               "ui.enabled": "false", "master.rest.enabled": "true", "driver.extraJavaOptions": QUICK,
               "executor.extraJavaOptions": QUICK, "shuffle.service.enabled": "true"}
    words = [word for item in options.items() for word in ("--conf", "spark.%s=%s" % item)]
    done = secure.run("admin", os.path.join(HOME, "bin", "spark-submit"), "--master", "mesos://" + dispatcher, "--deploy-mode", "cluster",
                      *words, job, environment={"SPARK_LOCAL_IP": "127.0.0.1", "SPARK_HOME": HOME, "SPARK_SUBMIT_OPTS": QUICK}, timeout=120)
    submission = re.search(r'"submissionId" : "(\S+)"', done.stdout + done.stderr).group(1)
    wait_for(lambda: os.path.exists(mark) and os.path.getsize(mark) > 0, 240,
             lambda: secure.mesos("admin", "task", "logs", "--stderr", submission))
    with open(mark, encoding="ascii") as file:
        assert file.read() == "[(1, 3)]"

    def list_frameworks():
        return [(one["principal"], one["user"]) for one in secure.leader.state()["frameworks"] if one["name"] != "marathon"]

    assert list_frameworks() == [("spark", "eve")] * 2
    assert secret not in subprocess.run(["ps", "-wwo", "args", "-u", str(UIDS["eve"])], capture_output=True, text=True, check=True).stdout
    secure.mesos("admin", "package", "uninstall", "spark", "--yes")
    assert list_frameworks() == []
