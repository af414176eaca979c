# SPDX-License-Identifier: Apache-2.0
"""libmesos.so under Mesos' own Java library: every call and callback of both drivers."""

import base64
import http.server
import os
import shutil
import signal
import subprocess
import threading
import time

import pytest

import java
import zookeeper
from group import CALM, Masters
from harness import BUILD, PATIENCE, find_port, wait_for

pytestmark = [
    pytest.mark.skipif("asan" in os.path.basename(BUILD), reason="a JVM does not load a library with sanitizers"),
]


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    assert shutil.which("javac"), "a JDK is missing; ./dev test-all installs default-jdk-headless"
    return java.Programs(str(tmp_path_factory.mktemp("java")))


@pytest.fixture(scope="module")
def old_programs(tmp_path_factory):
    assert os.path.exists(java.DEBIANS + "/bin/javac"), "Debian's JDK is missing; ./dev test-all installs default-jdk-headless"
    return java.Programs(str(tmp_path_factory.mktemp("old-java")), is_old=True)


def executor_command(programs, version):
    words = programs.command(version, "TaskExecutor")
    return "exec env MESOS_NATIVE_JAVA_LIBRARY=%s %s" % (java.LIBRARY, " ".join(words))


def run_task(framework, how, task_id):
    assert framework.call(how, task_id, "true") == "DRIVER_RUNNING"
    for state in ("STARTING", "RUNNING", "FINISHED"):
        framework.wait("statusUpdate %s TASK_%s" % (task_id, state))
        framework.call("acknowledge", task_id)


def drive_executor(framework, programs, version):
    """A custom executor of the same jar: a task, messages both ways, a kill, an end."""
    assert framework.call("launchCustom", "custom", executor_command(programs, version)) == "DRIVER_RUNNING"
    framework.wait("statusUpdate custom TASK_RUNNING data of custom", 60)
    framework.call("acknowledge", "custom")
    assert framework.call("message", "java", "ä message") == "DRIVER_RUNNING"
    assert framework.wait("frameworkMessage") == "frameworkMessage java true echo: ä message"
    assert framework.call("killTask", "custom") == "DRIVER_RUNNING"
    framework.wait("statusUpdate custom TASK_KILLED")
    framework.call("acknowledge", "custom")
    framework.call("message", "java", "exit")
    assert framework.wait("executorLost") == "executorLost java true %d" % (7 << 8)


def decline_all(framework, master):
    while True:
        framework.call("reconcile", "nobody")
        framework.wait("statusUpdate nobody TASK_LOST")  # so the master has seen all calls before
        if not master.state()["frameworks"][0]["offers"]:
            return
        framework.call("declineOffer")


@pytest.mark.parametrize("version", sorted(java.PROTOBUF))
def test_every_call(cluster, master, programs, version):
    agent = cluster.start_agent()
    framework = java.Framework(cluster, programs, master.address, version, implicit=False)
    assert framework.call("killTask", "early") == "DRIVER_NOT_STARTED"
    assert framework.call("start") == "DRIVER_RUNNING"
    _, framework_id, port, _ = framework.wait("registered").split()
    assert port == str(master.flags["port"])
    for number, how in enumerate(("launchByOffer", "launchByOffers", "acceptOffers")):
        run_task(framework, how, "task-%d" % number)
    drive_executor(framework, programs, version)
    with open(os.path.join(cluster.sandbox(agent, framework_id, "java"), "stdout"), encoding="utf-8") as file:
        said = file.read()
    with open(os.path.join(cluster.sandbox(agent, framework_id, "java"), "stderr"), encoding="utf-8") as file:
        assert not java.find_complaints(file.read())
    assert said.startswith("registered java for the executor, java ✓ 127.0.0.1\n") and not java.find_complaints(said)
    assert said.endswith("stop DRIVER_STOPPED\nrun DRIVER_STOPPED\n")

    assert framework.call("reconcile", "nobody") == "DRIVER_RUNNING"
    framework.wait("statusUpdate nobody TASK_LOST")
    assert framework.call("requestResources") == "DRIVER_RUNNING"
    assert framework.call("declineOffer") == "DRIVER_RUNNING"

    for roles in ("", "*"):
        has_roles = not roles or version == "1.11.0"
        assert framework.call("suppressOffers", roles) == ("DRIVER_RUNNING" if has_roles else "ABSENT")
        if has_roles:
            decline_all(framework, master)  # only what it does not hold is offered again
        assert framework.call("reviveOffers", roles) == ("DRIVER_RUNNING" if has_roles else "ABSENT")
        if has_roles:
            framework.wait("resourceOffers")
            framework.call("declineOffer")
    if version == "1.11.0":
        for call, name in (("updateFramework", "second"), ("updateWithConstraints", "third")):
            assert framework.call(call, name) == "DRIVER_RUNNING"
            wait_for(lambda expected=name: master.state()["frameworks"][0]["name"] == expected)
    assert framework.call("stop") == "DRIVER_STOPPED"
    assert framework.call("join") == "DRIVER_STOPPED"
    assert [f["id"] for f in master.state()["completed_frameworks"]] == [framework_id]
    framework.end()


def test_every_call_in_an_older_jvm(cluster, master, old_programs):
    test_every_call(cluster, master, old_programs, java.NEWEST)


@pytest.mark.parametrize("version", sorted(java.PROTOBUF))
def test_an_executor_outlives_its_agent(cluster, master, programs, version):
    """disconnected, reregistered, abort; and shutdown, when the framework ends."""
    agent = cluster.start_agent()
    framework = java.Framework(cluster, programs, master.address, version, more=["checkpoint"])
    framework.call("start")
    framework_id = framework.wait("registered").split()[1]

    def said(executor="java"):
        with open(os.path.join(cluster.sandbox(agent, framework_id, executor), "stdout"), encoding="utf-8") as file:
            return file.read().splitlines()[2:]  # behind registered, sendStatusUpdate

    framework.call("launchCustom", "custom", executor_command(programs, version))
    framework.wait("statusUpdate custom TASK_RUNNING", 60)
    agent.kill()
    agent.restart()
    wait_for(lambda: said() == ["disconnected", "reregistered 127.0.0.1"], 60)
    wait_for(lambda: "Reregistered with master" in agent.read_log())  # until then, the master drops a message
    framework.call("message", "java", "abort")
    assert framework.wait("executorLost") == "executorLost java true %d" % (7 << 8)
    assert said()[2:] == ["abort DRIVER_ABORTED", "run DRIVER_ABORTED"]

    framework.call("launchCustom", "another", executor_command(programs, version))
    framework.wait("statusUpdate another TASK_RUNNING", 60)
    framework.call("stop")
    wait_for(lambda: said("of-another") == ["shutdown", "run DRIVER_STOPPED"])
    framework.end()


@pytest.mark.soak
def test_an_executor_that_ends_while_its_agent_is_away(cluster, master, programs):
    """Its last update is not given up."""
    agent = cluster.start_agent()
    framework = java.Framework(cluster, programs, master.address, more=["checkpoint"])
    framework.call("start")
    framework.call("launchCustom", "custom", executor_command(programs, java.NEWEST))
    framework.wait("statusUpdate custom TASK_RUNNING", 60)
    framework.call("message", "java", "finish custom " + cluster.path("end"))
    framework.call("message", "java", "hello")
    framework.wait("frameworkMessage java true echo: hello")
    agent.kill()
    with open(cluster.path("end"), "wb"):
        pass
    began_at = time.monotonic()
    wait_for(lambda: time.monotonic() - began_at > 13, 15, "longer than it waits for an agent that is there")
    agent.restart()
    assert "TASK_FINISHED" in framework.wait("statusUpdate custom", 60)
    framework.call("stop")
    framework.end()


def test_an_executor_without_an_agent(cluster, programs):
    """error, and no environment of an executor."""
    for version in sorted(java.PROTOBUF):
        result = subprocess.run(programs.command(version, "TaskExecutor"), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                encoding="utf-8", timeout=60 * PATIENCE, check=False, cwd=cluster.directory,
                                env={**os.environ, "MESOS_NATIVE_JAVA_LIBRARY": java.LIBRARY})
        assert result.stdout.splitlines() == ["error Expecting 'MESOS_FRAMEWORK_ID' to be set in the environment",
                                              "run DRIVER_ABORTED"]
        assert result.returncode == 7


@pytest.mark.parametrize("version", sorted(java.PROTOBUF))
def test_masters_and_agents_that_go(cluster, master, programs, version):
    agent = cluster.start_agent()
    framework = java.Framework(cluster, programs, master.address, version)
    framework.call("start")
    _, framework_id, _, _ = framework.wait("registered").split()
    framework.wait("resourceOffers")
    agent.stop(signal.SIGUSR1)
    framework.wait("offerRescinded")
    assert framework.wait("slaveLost") == "slaveLost true"
    master.kill()
    framework.wait("disconnected")
    assert framework.call("launchWithoutMaster", "lost", "true") == "DRIVER_RUNNING"
    assert framework.wait("statusUpdate lost") == "statusUpdate lost TASK_LOST  Master disconnected"
    framework.call("suppressOffers")
    master.restart()
    assert framework.wait("reregistered", 60) == "reregistered %s" % master.flags["port"]
    state, = master.state()["frameworks"]
    assert state["id"] == framework_id
    cluster.start_agent()
    framework.call("reviveOffers")  # what it suppressed without a master held for the new one
    framework.wait("resourceOffers")
    framework.call("stop")
    framework.end()


def test_failover(cluster, master, agent, programs):
    """stop(true) leaves tasks running for the next driver under the same id."""
    first = java.Framework(cluster, programs, master.address)
    first.call("start")
    framework_id = first.wait("registered").split()[1]
    first.call("launchByOffer", "long", "sleep 1000")
    first.wait("statusUpdate long TASK_RUNNING")
    assert first.call("stop", "true") == "DRIVER_STOPPED"
    first.end()
    second = java.Framework(cluster, programs, master.address, more=[framework_id])
    second.call("start")
    assert second.wait("registered").split()[1] == framework_id
    second.call("reconcile")
    second.wait("statusUpdate long TASK_RUNNING")
    third = java.Framework(cluster, programs, master.address, more=[framework_id])
    third.call("start")
    third.wait("registered")
    assert second.wait("error") == "error Framework failed over"
    assert second.call("join") == "DRIVER_ABORTED"
    assert second.call("stop") == "DRIVER_ABORTED"
    assert second.call("join") == "DRIVER_STOPPED"
    second.end()
    third.call("killTask", "long")
    third.wait("statusUpdate long TASK_KILLED")
    third.call("stop")
    third.end()


@pytest.mark.parametrize("version", sorted(java.PROTOBUF))
def test_abort(cluster, master, agent, programs, version):
    """Its tasks go on until it is stopped, and others get its offers."""
    framework = java.Framework(cluster, programs, master.address, version)
    assert framework.call("abort") == "DRIVER_NOT_STARTED"
    framework.call("start")
    framework.call("launchByOffer", "long", "sleep 1000")
    framework.wait("statusUpdate long TASK_RUNNING")
    framework.wait("resourceOffers")
    for _ in range(2):
        assert framework.call("abort") == "DRIVER_ABORTED"
    assert framework.call("join") == "DRIVER_ABORTED"
    assert framework.call("reviveOffers") == "DRIVER_ABORTED"
    cluster.scheduler(master).wait_offer(timeout=20)
    state = next(f for f in master.state()["frameworks"] if f["name"] == "java ✓")
    assert [task["state"] for task in state["tasks"]] == ["TASK_RUNNING"]
    assert framework.call("stop") == "DRIVER_ABORTED"
    wait_for(lambda: not [f for f in master.state()["frameworks"] if f["name"] == "java ✓"])
    framework.end()


def test_calls_from_many_threads(cluster, master, programs):
    framework = java.Framework(cluster, programs, master.address)
    framework.call("start")
    framework.wait("registered")
    assert framework.call("fromManyThreads", "8", "250") == "2000"
    assert framework.call("reconcile", "the-last") == "DRIVER_RUNNING"
    framework.wait("statusUpdate the-last TASK_LOST")
    framework.call("stop")
    answers = [line.split()[1] for line in framework.end() if line.startswith("statusUpdate thread-")]
    assert sorted(answers) == sorted("thread-%d-%d" % (i, j) for i in range(8) for j in range(250))
    # Those of one thread come in its order.
    for i in range(8):
        own = [answer for answer in answers if answer.startswith("thread-%d-" % i)]
        assert own == ["thread-%d-%d" % (i, j) for j in range(250)]


def test_the_leader_of_an_election(cluster, programs):
    """zk:// as the master; a killed leader is survived, and its successor found."""
    ensemble = zookeeper.ZooKeeper()
    try:
        masters = [cluster.start_master(registry="replicated_log", quorum=1, zk=ensemble.url(), zk_session_timeout="2secs")
                   for _ in range(2)]
        framework = java.Framework(cluster, programs, ensemble.url())
        framework.call("start")
        port = framework.wait("registered", 60).split()[2]
        leader, other = sorted(masters, key=lambda master: str(master.flags["port"]) != port)
        leader.kill()
        framework.wait("disconnected")
        assert framework.wait("reregistered", 60) == "reregistered %s" % other.flags["port"]
        framework.call("stop")
        framework.end()
    finally:
        ensemble.close()


def test_the_leader_of_a_group(cluster, programs):
    group = Masters(cluster, election_timeout=CALM)
    leader = group.wait_whole()
    framework = java.Framework(cluster, programs, group.list)
    framework.call("start")
    assert framework.wait("registered", 60).split()[2] == str(leader.flags["port"])
    leader.kill()
    framework.wait("disconnected")
    assert int(framework.wait("reregistered", 60).split()[1]) in [other.flags["port"] for other in group.others(leader)]
    framework.call("stop")
    framework.end()


class Refusing(http.server.BaseHTTPRequestHandler):
    """A master that knows nobody."""

    def do_POST(self):
        self.server.seen.append(self.headers["Authorization"])
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(401)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.mark.parametrize("version", ["0.28.2", "1.11.0"])  # a secret was bytes before 1.0
def test_a_credential(cluster, programs, version):
    with http.server.HTTPServer(("127.0.0.1", 0), Refusing) as server:
        server.seen = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        framework = java.Framework(cluster, programs, "127.0.0.1:%d" % server.server_port, version,
                                   more=["new", "marathon", "sésame"])
        framework.ask("start")  # which may return after that
        assert framework.wait("error").startswith("error Unauthorized")
        assert framework.call("join") == "DRIVER_ABORTED"
        framework.end()
        server.shutdown()
    assert server.seen == ["Basic " + base64.b64encode("marathon:sésame".encode()).decode()]


def test_drivers_that_are_dropped(cluster, master, programs):
    """A thousand drivers, stopped or collected, leave no thread, descriptor or memory behind."""
    hundreds = 10
    command = programs.command(java.NEWEST, "Drivers", master.address, str(hundreds), options=["-Xint"])
    result = subprocess.run(command, env={**os.environ, "MESOS_NATIVE_JAVA_LIBRARY": java.LIBRARY}, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, encoding="utf-8", timeout=120 * PATIENCE, check=False)
    lines = result.stdout.splitlines()
    assert len(lines) == hundreds and all(line.startswith("left ") for line in lines), result.stdout
    left = [[int(word) for word in line.split()[1:]] for line in lines]
    assert left[-1][:2] == left[1][:2]
    assert left[-1][2] - left[hundreds // 2 - 1][2] < 400 * hundreds, "memory grows by 8 KiB for each driver: %s" % left
    wait_for(lambda: not master.state()["frameworks"])


def test_an_exception_aborts(cluster, master, agent, programs):
    framework = java.Framework(cluster, programs, master.address)
    framework.call("start")
    framework.wait("resourceOffers")
    framework.call("launchByOffer", "long", "sleep 1000")
    framework.wait("statusUpdate long TASK_RUNNING")
    framework.call("breakAt", "resourceOffers")
    framework.call("reviveOffers")
    framework.wait("resourceOffers")
    assert framework.call("join") == "DRIVER_ABORTED"
    assert "java.lang.IllegalStateException: as asked" in "\n".join(framework.lines)
    assert framework.call("killTask", "long") == "DRIVER_ABORTED"
    # The task goes on, and others get what was offered.
    other = cluster.scheduler(master)
    other.wait_offer(timeout=20)
    state = next(f for f in master.state()["frameworks"] if f["name"] == "java ✓")
    assert [task["state"] for task in state["tasks"]] == ["TASK_RUNNING"]
    assert framework.call("stop") == "DRIVER_ABORTED"
    wait_for(lambda: not [f for f in master.state()["frameworks"] if f["name"] == "java ✓"])
    framework.end()


def test_roles_that_are_suppressed_from_the_start(cluster, master, agent, programs):
    framework = java.Framework(cluster, programs, master.address, more=["quiet"])
    framework.call("start")
    framework.wait("registered")
    # Another one's offers: the master has made its rounds since.
    cluster.scheduler(master).wait_offer()
    assert not any(line.startswith("resourceOffers") for line in framework.lines)
    cluster.schedulers[0].teardown()
    framework.call("reviveOffers")
    framework.wait("resourceOffers")
    framework.call("stop")
    framework.end()


def test_an_update_before_there_is_a_framework(cluster, programs):
    framework = java.Framework(cluster, programs, "127.0.0.1:%d" % find_port())
    assert framework.call("start") == "DRIVER_RUNNING"
    framework.ask("updateFramework", "name")  # which may return after that
    assert framework.wait("error") == "error MesosSchedulerDriver::updateFramework() must not be called prior to registration " \
        "with the master"
    assert framework.call("join") == "DRIVER_ABORTED"
    framework.end()


def test_what_cannot_be(cluster, programs):
    for address, text in (("zk://127.0.0.1", "error Cannot look for the master"), ("ftp://127.0.0.1:1", "error "),
                          ("local", "error There is no master 'local' here: start mesos-local")):
        framework = java.Framework(cluster, programs, address)
        assert framework.call("join") == "DRIVER_NOT_STARTED"
        assert framework.call("start") == "DRIVER_ABORTED"
        assert any(line.startswith(text) for line in framework.lines), framework.lines
        assert framework.call("join") == "DRIVER_ABORTED"
        assert framework.call("nothing").startswith("java.lang.NullPointerException: Not expecting a null offers")
        assert framework.call("acknowledge").startswith("java.lang.NullPointerException")
        framework.end()


@pytest.mark.parametrize("version, is_old", [("1.4.3", True), ("1.8.0", False), ("1.11.0", True), ("1.11.0", False)])
def test_the_v1_api(cluster, master, agent, programs, version, is_old):
    """V0Mesos (is_old) and V1Mesos: every method and callback."""
    framework = java.Framework(cluster, programs, master.address, version, implicit=is_old, program="V1Framework")
    framework.wait("connected")
    framework_id = framework.wait("SUBSCRIBED").split()[1]
    framework.wait("HEARTBEAT")
    framework.call("launch", "one", "true")
    framework.wait("UPDATE one TASK_FINISHED")
    if not is_old:  # V0Mesos does nothing there
        framework.call("reconnect")
        framework.wait("disconnected")
        framework.wait("connected")
        assert framework.wait("SUBSCRIBED").split()[1] == framework_id
    told = framework.lines.count("connected")
    master.kill()
    framework.wait("disconnected")
    framework.wait("libmesos: No master at")
    assert framework.lines.count("connected") == told
    master.restart()
    assert framework.wait("SUBSCRIBED", 60).split()[1] == framework_id
    framework.call("TEARDOWN")
    assert [f["id"] for f in master.state()["completed_frameworks"]] == [framework_id]
    framework.end()


@pytest.mark.provokes_crash("SIGABRT ended")
def test_an_exception_of_the_v1_api_ends_the_process(cluster, master, programs):
    framework = java.Framework(cluster, programs, master.address, implicit=False, program="V1Framework")
    framework.wait("SUBSCRIBED")
    framework.call("breakAt", "disconnected")
    framework.call("reconnect")
    assert framework.process.wait(30) == -signal.SIGABRT
    framework.wait("libmesos: An exception came out of the method 'disconnected'")
