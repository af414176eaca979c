# SPDX-License-Identifier: Apache-2.0
"""`mesos` while what it speaks with goes away, stands still, or is larger than the memory."""

import array
import fcntl
import resource
import signal
import socket
import subprocess
import termios

import pytest

import cli as command_line
import harness
import imaged
import registry
import zookeeper
from cli import NOT_RUN, UNREACHABLE, USAGE
from harness import make_task, wait_for
from proxy import Proxy


class CountingProxy(Proxy):
    """Counts the requests for something; `loses_first`: the first of them does not arrive."""

    def __init__(self, target, wanted, loses_first=False):
        self.wanted, self.loses_first, self.count = wanted, loses_first, 0
        super().__init__(target)

    def _forward(self, one, other, is_clients):
        counts = self

        class Counted:
            def __getattr__(self, name):
                return getattr(one, name)

            def recv(self, size):
                data = one.recv(size)
                counts.count += data.count(counts.wanted)
                if counts.loses_first and counts.count == 1:
                    counts.loses_first = False
                    return b""
                return data

        super()._forward(Counted(), other, is_clients)


@pytest.fixture
def proxy():
    """Stands before the agent, for the master and for `mesos`."""
    proxy = Proxy("127.0.0.1:%d" % harness.find_port())
    yield proxy
    proxy.close()


@pytest.fixture
def cli(cluster, proxy):
    """Of a cluster with one task, "t", that runs on and may be told to say more."""
    master = cluster.start_master(allocation_interval="50ms")
    cluster.start_agent(master, port=proxy.target[1], advertise_port=proxy.address.split(":")[1], wait=False)
    wait_for(lambda: master.metrics()["master/slaves_active"] == 1, 10, "the agent")
    scheduler = cluster.scheduler(master, name="a\x1b[31mb", checkpoint=True)
    scheduler.launch(scheduler.take_offer(), [make_task(
        "yes 0123456789abcde | head -c 80000000 > big; echo up; until [ -e more ]; do sleep 0.05; done; cat more; sleep 1000",
        task_id="t")], refuse_seconds=0)
    scheduler.wait_update("t", "TASK_RUNNING")
    cli = command_line.Cli(cluster, master)
    wait_for(lambda: cli("task logs t") == "up\n", 20, "the task's file")
    cli.sandbox = cluster.sandbox(cluster.agents[0], scheduler.framework_id, "t")
    return cli


def say_more(cli):
    with open(cli.sandbox + "/more.new", "w", encoding="ascii") as file:
        file.write("more\n")
    subprocess.run(["mv", cli.sandbox + "/more.new", cli.sandbox + "/more"], check=True)


def test_a_download_that_breaks_off(cluster, proxy, cli):
    """What came is not sent a second time by way of the master."""
    process = cli.popen(cluster, "task files t big --get")
    text = process.stdout.read(100000)
    proxy.cut()
    rest, errors = process.communicate()
    assert process.returncode == UNREACHABLE and b"bytes remaining" in errors
    assert len(text + rest) < 80000000 and (text + rest).startswith(b"0123456789abcde\n" * 6250)


def test_input_that_breaks_off(cluster, proxy, cli):
    """The command would wait for the rest for ever."""
    process = subprocess.Popen(cli.command(["task", "exec", "-i", "t", "sh", "-c", "read x; echo $x; cat"]),
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=cli.environment)
    cluster.others.append(process)
    process.stdin.write(b"first\n")
    process.stdin.flush()
    assert process.stdout.readline() == b"first\n"
    # The connection for the output came before. The proxy closes the other side by itself.
    proxy.pairs[-1][0].shutdown(socket.SHUT_RDWR)
    assert process.wait(20 * harness.PATIENCE) == NOT_RUN
    assert b"The connection for the container's input broke" in process.stderr.read()


@pytest.mark.soak
def test_an_agent_that_stands_still(cluster, proxy, cli):
    """A command is not waited for that may never begin."""
    proxy.hold()
    process = cli.popen(cluster, "task exec t true")
    assert process.wait(100 * harness.PATIENCE) == NOT_RUN
    assert process.stderr.read() == b"mesos: The agent does not answer\n"
    proxy.release()


def test_a_signal_while_nobody_reads(cluster, cli):
    process = cli.popen(cluster, "task exec t cat big")
    waiting = array.array("i", [0])
    wait_for(lambda: fcntl.ioctl(process.stdout, termios.FIONREAD, waiting) == 0 and waiting[0] == 65536, 10, "a full pipe")
    process.send_signal(signal.SIGTERM)
    assert process.wait(20 * harness.PATIENCE) == 128 + signal.SIGTERM


@pytest.mark.skipif("asan" in harness.BIN, reason="the sanitizer does not start under a limit of the data segment")
def test_a_log_larger_than_the_memory(cluster, cli):
    process = cli.popen(cluster, "task logs --file=big t",
                        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (32 << 20,) * 2))
    text, errors = process.communicate()
    assert (process.returncode, len(text), errors) == (0, 80000000, b"")


def test_following_a_log_while_the_agent_starts_anew(cluster, cli):
    process = cli.popen(cluster, "task logs -f t")
    assert process.stdout.readline() == b"up\n"
    cluster.agents[0].kill()
    assert b"still trying" in process.stderr.readline()
    cluster.agents[0].start()
    say_more(cli)
    assert process.stdout.readline() == b"more\n"
    process.terminate()


def test_following_a_log_while_the_master_knows_no_tasks(cluster):
    """It was started anew, and the agent has not come back yet: the task runs on."""
    master = cluster.start_master()
    link = Proxy(master.address)
    requests = CountingProxy(master.address, b"GET /tasks?")
    try:
        agent = cluster.start_agent(master, master_flag=link.address)
        scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=1000)
        scheduler.launch(scheduler.wait_offer(), [make_task("echo up; sleep 1000", task_id="t")], refuse_seconds=0)
        scheduler.wait_update("t", "TASK_RUNNING")
        process = command_line.Cli(cluster, requests.address).popen(cluster, "task logs -f t")
        assert process.stdout.readline() == b"up\n"
        link.refuses = True
        master.kill()
        link.cut()
        master.start().wait_serving()
        before = requests.count
        wait_for(lambda: requests.count >= before + 2 or process.poll() is not None, 20, "two looks at the task")
        assert process.poll() is None
        process.terminate()
        link.refuses = False
        cluster.wait_registered(agent, master)
    finally:
        link.close()
        requests.close()


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs ZooKeeper")
def test_following_a_log_beyond_its_master(cluster):
    """The next leader tells that the task has ended."""
    zk = zookeeper.ZooKeeper()
    try:
        leader, standby = cluster.start_pair(zk)
        cluster.start_agent(leader, master_flag=zk.url())
        scheduler = cluster.scheduler(leader, checkpoint=True, failover_timeout=1000)
        scheduler.launch(scheduler.wait_offer(), [make_task("echo up; until [ -e end ]; do sleep 0.05; done", task_id="t")],
                         refuse_seconds=0)
        scheduler.wait_update("t", "TASK_RUNNING")
        # A look alone, where the election says who leads.
        assert "task added" in command_line.Cli(cluster, zk.url())("events")
        process = command_line.Cli(cluster, leader.address + "," + standby.address).popen(cluster, "task logs -f t")
        assert process.stdout.readline() == b"up\n"
        sandbox = cluster.sandbox(cluster.agents[0], scheduler.framework_id, "t")
        leader.kill()
        wait_for(lambda: standby.metrics()["master/elected"] == 1, 30, "the next leader")
        cluster.wait_registered(cluster.agents[0], standby, 30)
        subprocess.run(["touch", sandbox + "/end"], check=True)
        assert process.wait(30 * harness.PATIENCE) == 0, process.stderr.read()
    finally:
        zk.close()


@pytest.mark.root
def test_a_pull_whose_connection_breaks(cluster, master, tmp_path):
    """It is asked for once more, whether it has ended meanwhile or never began."""
    images = registry.Registry(str(tmp_path / "registry"))
    proxy = CountingProxy("127.0.0.1:%d" % harness.find_port(), b"POST /images/pull", loses_first=True)
    try:
        images.push("plain", "latest", [registry.make_layer([("file", "text")])])
        imaged.start_agent(cluster, master, "http://" + images.address, port=proxy.target[1],
                           advertise_port=proxy.address.split(":")[1], wait=False)
        wait_for(lambda: master.metrics()["master/slaves_active"] == 1, 10, "the agent")
        assert command_line.Cli(cluster, master)("image pull plain --agent=S0") == "Pulled plain\n"
        assert proxy.count == 2
    finally:
        proxy.close()
        images.close()


def test_a_name_in_a_question(cluster, cli):
    """Frameworks choose theirs, and a terminal would obey it."""
    terminal = cli.terminal("framework teardown 0000").wait("[y/N]")
    assert "a?[31mb" in terminal.text and "\x1b" not in terminal.text
    terminal.keys("n\n")
    assert terminal.wait_end() == 1


def test_standard_files_that_are_closed(cluster, cli):
    """No connection takes their numbers."""
    for words, status in (("task exec -i t cat <&-", 0), ("task exec t echo a >&-", NOT_RUN), ("agent list -q >&-", 1)):
        result = subprocess.run(["sh", "-c", "exec %s %s" % (command_line.MESOS, words)], env=cli.environment,
                                capture_output=True, timeout=20 * harness.PATIENCE, check=False)
        assert result.returncode == status and (status == 0 or b"Bad file descriptor" in result.stderr), (words, result)


def test_standard_input_that_is_a_socket(cluster):
    """As behind ssh. It cannot be opened by a name."""
    ours, theirs = socket.socketpair()
    with ours, theirs:
        ours.sendall(b'{"cmd": "true"}')
        ours.shutdown(socket.SHUT_WR)
        result = subprocess.run([command_line.MESOS, "app", "deploy", "-"], stdin=theirs, stderr=subprocess.PIPE,
                                env=command_line.environment(cluster), check=False)
    assert (result.returncode, result.stderr) == (USAGE, b"mesos: -: it has no id\n")
