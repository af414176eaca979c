# SPDX-License-Identifier: Apache-2.0
"""A cluster on a network and with files of its own, in which the name server is silent or changes its mind, a name service
hangs, and a disk lets nothing be removed. Tasks go on, no leader changes, calls are answered."""

import contextlib
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import threading

import pytest

import harness
import netns
import test_operations as operations
import zookeeper
from harness import PATIENCE, make_task, scalar, wait_for
from marathon_service import Marathon
from proxy import Proxy
from test_registry_disk import Disk

pytestmark = [pytest.mark.root,
              pytest.mark.skipif(shutil.which("cc") is None, reason="needs a C compiler"),
              pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")]

ZK = "zk://zk.test/mesos"  # at 2181, as everywhere
NAME_SERVER = netns.SUBNET + "1"
FILES = {
    # Two questions of five seconds: more than a session with ZooKeeper lasts here.
    "resolv.conf": "nameserver %s\noptions timeout:5 attempts:2\n" % NAME_SERVER,
    "nsswitch.conf": "passwd: files stuck\ngroup: files\nhosts: files dns\n",
    "hosts": "127.0.0.1 localhost\n",
}


class NameServer:
    """Tells the IPv4 addresses in `names`, or nothing while it is `silent`."""

    def __init__(self):
        self.names, self.silent, self.unanswered = {}, False, 0
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((NAME_SERVER, 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while True:
            try:
                question, sender = self.socket.recvfrom(4096)
            except OSError:
                return
            if not question:
                self.socket.close()
                return
            if self.silent:
                self.unanswered += 1
                continue
            labels, at = [], 12
            while question[at]:
                labels.append(question[at + 1:at + 1 + question[at]].decode("ascii"))
                at += 1 + question[at]
            kind, = struct.unpack(">H", question[at + 1:at + 3])
            found = self.names.get(".".join(labels))
            addresses = found if found and kind == 1 else []
            answer = question[:2] + struct.pack(">HHHHH", 0x8180 if found else 0x8183, 1, len(addresses), 0, 0)
            answer += question[12:at + 5]
            for address in addresses:
                answer += struct.pack(">HHHIH", 0xc00c, 1, 1, 0, 4) + socket.inet_aton(address)
            self.socket.sendto(answer, sender)

    def close(self):
        self.socket.sendto(b"", (NAME_SERVER, 53))


class World:
    def __init__(self, network, cluster):
        self.cluster, self.names = cluster, NameServer()
        self.stuck, self.stuck_moves = cluster.path("stuck"), cluster.path("stuck-moves")
        source = os.path.join(os.path.dirname(__file__), "stuck.c")
        self.library = cluster.path("libnss_stuck.so.2")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.library, source], check=True)
        self.environment = {"LD_LIBRARY_PATH": cluster.directory, "STUCK_FILE": self.stuck, "STUCK_MOVES": self.stuck_moves}
        mounts = []
        for name, text in FILES.items():
            with open(cluster.path(name), "w", encoding="ascii") as file:
                file.write(text)
            mounts.append("mount --bind '%s' /etc/%s" % (cluster.path(name), name))
        script = " && ".join(mounts + ["touch '%s'" % cluster.path("mounted"), "exec sleep 600"])
        holder = cluster.popen(["unshare", "--mount", "--propagation", "private", "sh", "-c", script])
        wait_for(lambda: os.path.exists(cluster.path("mounted")), what="the mounts")
        self.mounts = "--mount=/proc/%d/ns/mnt" % holder.pid
        self.machines = [network.add() for _ in range(3)]
        self.prefixes = [m.prefix + [self.mounts] for m in self.machines]

    def hang(self, moves=False):
        with open(self.stuck_moves if moves else self.stuck, "w", encoding="ascii"):
            pass

    def go_on(self):
        for path in self.stuck, self.stuck_moves:
            if os.path.exists(path):
                os.unlink(path)

    def start_master(self, **flags):
        place = self.machines[0]
        return self.cluster.start_master(prefix=self.prefixes[0], environment=self.environment, ip=place.ip, port=5050,
                                         **flags)

    def start_agent(self, master, environment=None, disk=None, **flags):
        """`disk`: where its files are to be."""
        place = self.machines[1]
        if disk is not None:
            flags["work_dir"] = disk.path + "/work"
        return self.cluster.start_agent(master, prefix=disk.prefix if disk else self.prefixes[1],
                                        environment={**self.environment, **(environment or {})}, ip=place.ip, port=5051, **flags)


@pytest.fixture
def world():
    """The cluster is made within the network, since it looks for free ports there."""
    with netns.Network() as network:
        cluster = harness.Cluster()
        made = None
        try:
            made = World(network, cluster)
            yield made
        finally:
            if made is not None:
                made.go_on()
                made.names.close()
            complaints = cluster.close()
        assert not complaints, "\n".join(complaints)


@pytest.fixture
def cluster(world):
    return world.cluster  # whose logs are shown when a test fails


@pytest.fixture
def ensemble(world):
    """A ZooKeeper that is reached by name, through a proxy at either of two addresses."""
    if not zookeeper.is_installed():
        pytest.skip("needs zookeeper and java")
    machine = world.machines[2]
    servers = zookeeper.ZooKeeper(machines=[machine])
    addresses = [netns.SUBNET + "201", netns.SUBNET + "202"]
    for address in addresses:
        subprocess.run(["ip", "address", "add", address + "/24", "dev", "bridge0"], check=True)
    proxies = [Proxy("%s:2181" % machine.ip, address, 2181) for address in addresses]
    world.names.names["zk.test"] = addresses[:1]
    try:
        yield proxies
    finally:
        for proxy in proxies:
            proxy.close()
        servers.close()


def start_with_zookeeper(world, session_timeout, disk=None):
    """A master that leads and an agent, which know ZooKeeper by name."""
    master = world.start_master(zk=ZK, registry="replicated_log", quorum=1, zk_session_timeout=session_timeout)
    wait_for(lambda: master.get("/state").status == 200, 20, "the master to lead")
    return master, world.start_agent(master, master_flag=ZK, disk=disk)


def run_long_task(world, master):
    scheduler = world.cluster.scheduler(master, checkpoint=True, failover_timeout=600)
    task = make_task("echo started >> %s; exec sleep 600" % world.cluster.path("starts"))
    scheduler.launch(scheduler.wait_offer(), [task], refuse_seconds=0)
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    return scheduler, task["task_id"]["value"]


def check_goes_on(world, master, scheduler, task_id):
    """The same leader leads, the task was started once and runs, and others can."""
    assert master.is_running() and master.metrics()["master/elected"] == 1
    other = make_task("true")
    scheduler.launch(scheduler.take_offer(), [other], refuse_seconds=0)
    assert scheduler.wait_end(other["task_id"]["value"])["state"] == "TASK_FINISHED"
    assert scheduler.states_of(task_id)[-1] == "TASK_RUNNING"
    with open(world.cluster.path("starts"), encoding="ascii") as file:
        assert file.read() == "started\n"


def check_end(world, agent):
    """SIGTERM, twice as `timeout` sends it, ends an agent in good order while something hangs."""
    for _ in range(2):
        agent.send_signal(signal.SIGTERM)
    assert agent.process.wait(20 * PATIENCE) == 0
    world.go_on()
    agent.start().wait_serving()  # takes its executors over, for the test's end


def test_zookeeper_by_name_while_the_name_server_is_silent(world, ensemble):
    master, agent = start_with_zookeeper(world, "8secs")
    agent_id = world.cluster.wait_registered(agent, master)["id"]
    scheduler, task_id = run_long_task(world, master)
    world.names.silent = True
    ensemble[0].cut()
    wait_for(lambda: world.names.unanswered > 0, 20, "somebody to ask in vain")
    check_goes_on(world, master, scheduler, task_id)
    # An agent that starts now does not find the master; its tasks go on, and it answers.
    agent.stop()
    asked = world.names.unanswered
    agent.start().wait_serving()
    wait_for(lambda: world.names.unanswered > asked, 20, "the agent to ask in vain")
    assert agent.get("/state").json()["id"] == agent_id
    world.names.silent = False
    wait_for(lambda: world.cluster.find_registration(agent, master), 40, "the agent to come back")
    check_goes_on(world, master, scheduler, task_id)


def test_a_disk_fills_while_the_name_server_is_silent(world, ensemble):
    """The agent is started again in the midst of both. Its task goes on, and it comes back as the same when both are over."""
    disk = Disk(world.cluster, "48m", outer=world.prefixes[1])
    master, agent = start_with_zookeeper(world, "8secs", disk)
    agent_id = world.cluster.wait_registered(agent, master)["id"]
    scheduler, task_id = run_long_task(world, master)
    disk.fill()
    world.names.silent = True
    ensemble[0].cut()
    wait_for(lambda: "disk of the agent's work directory is full" in master.state()["slaves"][0].get("obstacle", ""), 80,
             "the agent to say that its disk is full")
    agent.kill()
    asked = world.names.unanswered
    agent.start().wait_serving()
    wait_for(lambda: world.names.unanswered > asked, 20, "the agent to ask in vain")
    assert agent.get("/state").json()["id"] == agent_id
    disk.free()
    world.names.silent = False
    assert wait_for(lambda: world.cluster.find_registration(agent, master), 80, "the agent to come back")["id"] == agent_id
    check_goes_on(world, master, scheduler, task_id)


def test_zookeeper_moves_to_another_address(world, ensemble):
    first, second = ensemble
    master, _ = start_with_zookeeper(world, "10secs")
    scheduler, task_id = run_long_task(world, master)
    world.names.names["zk.test"] = [netns.SUBNET + "202"]
    first.refuses = True
    first.cut()
    wait_for(lambda: second.accepted >= 3, 10, "the sessions of both to move")  # the master has two
    check_goes_on(world, master, scheduler, task_id)


def test_a_framework_ends_while_its_master_is_looked_up(world):
    """mesos_scheduler_free waits for no name server."""
    program = os.path.join(harness.BUILD, "src", "tools", "libmesos", "example-framework")
    if not os.path.exists(program):
        pytest.skip("needs libmesos' examples")
    world.names.silent = True
    process = world.cluster.popen([*world.prefixes[1], program, "master.test:5050", "true", "1"])
    wait_for(lambda: world.names.unanswered > 0, 20, "it to ask in vain")
    process.send_signal(signal.SIGTERM)
    assert process.wait(20 * PATIENCE) in (0, 1)


def test_a_name_service_that_hangs(world):
    master = world.start_master()
    agent = world.start_agent(master)
    scheduler, task_id = run_long_task(world, master)
    world.hang()
    tasks = [make_task({"value": "id -u", "user": "far"}) for _ in range(8)]
    for task in tasks:
        scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
    wait_for(lambda: "'far' is still being looked up" in agent.read_log(), 20, "the warning")
    # Others start, all is answered, and who waits can be killed.
    check_goes_on(world, master, scheduler, task_id)
    assert agent.get("/state").status == agent.get("/health").status == 200
    killed = tasks.pop()["task_id"]["value"]
    scheduler.kill(killed)
    assert scheduler.wait_end(killed)["state"] == "TASK_KILLED"
    assert not {"TASK_RUNNING", "TASK_FAILED"} & {s for t in tasks for s in scheduler.states_of(t["task_id"]["value"])}
    world.go_on()
    for task in tasks:
        assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"
    # The agent ends in good order while another one is looked up.
    world.hang()
    scheduler.launch(scheduler.take_offer(), [make_task({"value": "true", "user": "far"})])
    wait_for(lambda: agent.read_log().count("'far' is still being looked up") == 2, 20, "the warning")
    check_end(world, agent)


def test_files_are_read_while_a_name_service_hangs(world):
    """It is asked who owns the files of a directory that is shown."""
    master = world.start_master()
    agent = world.start_agent(master)
    run_long_task(world, master)
    path = agent.state()["frameworks"][0]["executors"][0]["directory"]
    os.chown(path + "/stdout", 54321, -1)
    world.hang()
    with contextlib.ExitStack() as stack:
        for _ in range(10):
            one = stack.enter_context(socket.create_connection((world.machines[1].ip, 5051), timeout=20 * PATIENCE))
            one.sendall(b"GET /files/browse?path=%s HTTP/1.1\r\nHost: x\r\n\r\n" % path.encode())
        wait_for(lambda: os.path.getsize(world.stuck) >= 4, what="the name service to be asked")
        assert agent.get("/files/read?offset=0&path=%s/stdout" % path).status == 200
        world.go_on()
        assert b" 200 " in one.recv(4096)


def test_a_disk_on_which_removing_hangs(world):
    master = world.start_master()
    agent = world.start_agent(master, environment={"LD_PRELOAD": world.library}, gc_delay="1secs",
                              disk_watch_interval="1secs")
    scheduler, task_id = run_long_task(world, master)
    world.hang()
    for _ in range(6):
        assert scheduler.run("true")[1]["state"] == "TASK_FINISHED"
    wait_for(lambda: os.path.getsize(world.stuck) > 1, 20, "removals to hang")
    # What else needs a thread: a packed answer, a file, a name.
    answer = agent.get("/state", headers={"Accept-Encoding": "gzip"})
    assert answer.status == 200
    log = agent.get("/files/download?path=" + world.cluster.sandbox(agent, scheduler.framework_id, task_id) + "/stdout")
    assert log.status == 200
    check_goes_on(world, master, scheduler, task_id)
    check_end(world, agent)


def test_an_executor_comes_back_while_moving_hangs(world):
    """What it finds there was about to be removed: the new sandbox stays."""
    master = world.start_master()
    agent = world.start_agent(master, environment={"LD_PRELOAD": world.library}, gc_delay="1secs")
    scheduler, _ = run_long_task(world, master)
    world.hang(moves=True)
    for name in "first", "second", "again":
        assert scheduler.run("true", task_id=name)[1]["state"] == "TASK_FINISHED"
    wait_for(lambda: agent.read_log().count("Deleting ") == 6, 20, "the old sandboxes to be due")
    scheduler.launch(scheduler.take_offer(), [make_task("sleep 1000", task_id="again")])
    wait_for(lambda: agent.read_log().count("Launching executor 'again'") == 2, what="the agent to start it")
    scheduler.pump()
    assert scheduler.states_of("again").count("TASK_RUNNING") == 1  # its disk hangs
    world.go_on()
    wait_for(lambda: scheduler.pump() or scheduler.states_of("again").count("TASK_RUNNING") == 2, 20, "the new one to run")
    second, again = (world.cluster.sandbox(agent, scheduler.framework_id, name) for name in ("second", "again"))
    wait_for(lambda: not os.path.exists(second), 20, "the others to go")
    assert os.path.exists(again + "/stdout")


def test_a_destroyed_volume_on_a_disk_that_hangs(world):
    """The agent serves all others meanwhile, and the next volume there waits until nothing of the old one is left."""
    cluster, root = world.cluster, world.cluster.path("mounted-disk")
    os.mkdir(root)
    disk = {**scalar("disk", 100), "disk": {"source": {"type": "MOUNT", "mount": {"root": root}}}}
    data = operations.volume("m", 100, "data", disk["disk"]["source"])
    master = world.start_master()
    agent = world.start_agent(master, environment={"LD_PRELOAD": world.library},
                              resources=json.dumps([scalar("cpus", 4), scalar("mem", 512), disk]))
    scheduler = cluster.scheduler(master, **operations.FRAMEWORK)
    ours = [scalar("cpus", 0.1), scalar("mem", 32), data]
    status = operations.run(scheduler, scheduler.wait_offer(), "touch data/old", *ours,
                            before=[operations.reserve(operations.reserved(disk)), operations.create(data)])
    assert status["state"] == "TASK_FINISHED", status
    world.hang(moves=True)
    offer = operations.offer_with(scheduler, "disk", 100, persistence="m")
    task = operations.task_on(offer, "test -z \"$(ls data)\"", *ours)
    scheduler.accept([offer], [operations.destroy(data), operations.create(data), operations.launch(task)], refuse_seconds=0)
    wait_for(lambda: os.path.getsize(world.stuck_moves) > 0, 20, "the removal to hang")
    assert agent.get("/health").status == 200
    assert scheduler.states_of(task["task_id"]["value"]) == []
    world.go_on()
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"


def test_services_are_checked_while_the_name_server_is_silent(world):
    """Tasks on an agent that cannot be found hold up no checks of others."""
    master = world.start_master()
    world.start_agent(master, hostname=world.machines[1].ip)
    world.cluster.start_agent(master, prefix=world.prefixes[2], environment=world.environment, ip=world.machines[2].ip,
                              port=5051, hostname="lost.test")
    # It asks for minutes.
    marathon = Marathon(world.cluster, master, prefix=["nsenter", world.mounts]).start({"RES_OPTIONS": "timeout:30 attempts:5"})
    world.names.silent = True
    check = {"protocol": "TCP", "port": 5051, "delaySeconds": 0, "gracePeriodSeconds": 0, "intervalSeconds": 1,
             "timeoutSeconds": 1, "maxConsecutiveFailures": 0}
    for host, member in ("lost.test", "tasksUnhealthy"), (world.machines[1].ip, "tasksHealthy"):
        app = {"id": "/" + member.lower(), "cmd": "exec sleep 600", "cpus": 0.1, "mem": 32, "healthChecks": [check],
               "constraints": [["hostname", "IS", host]]}
        assert marathon.ask("POST", "/v2/apps", app).status == 201
        wait_for(lambda a=app["id"], m=member: marathon.get("/v2/apps" + a)["app"][m] == 1, 20, member)
    assert world.names.unanswered > 0
    marathon.kill()


def test_a_third_address_of_zookeeper_is_found_late(world, ensemble):
    url = "zk://127.0.0.1:1,127.0.0.1:2,late.test/mesos"
    agent = world.start_agent(None, master_flag=url, wait=False)
    harness.wait_for_text(agent.log_path, "no connection to ZooKeeper at")
    world.names.names["late.test"] = world.names.names["zk.test"]
    harness.wait_for_text(agent.log_path, "is connected to ZooKeeper")
