# SPDX-License-Identifier: Apache-2.0
"""Two attempts of a job never run at once, and an outage of the masters kills no job."""

import contextlib
import glob
import os
import time

import pytest

import hanging_disks
import netns
import zookeeper
from group import Masters
from harness import wait_for
from lib.files import lines
from marathon_service import Marathon
from runs import act, elements, submit, wait_ended

pytestmark = pytest.mark.root

LEASE = 16  # seconds: 16 pings
PINGS = {"agent_ping_timeout": "1secs", "max_agent_ping_timeouts": 10}
# The agent sees only cgroups of version 2. Their freezer needs no controller.
ONLY_VERSION_2 = {"isolation": "posix/cpu,posix/mem", "prefix": [
    "unshare", "--mount", "sh", "-c", 'umount -Rl /sys/fs/cgroup && mount -t cgroup2 none /sys/fs/cgroup && exec "$@"', "sh"]}
# It notes its attempt five times a second, also at SIGTERM, until the file "stop" is there.
TICKING = """cd {folder}; trap 'echo $MESOS_JOB_ATTEMPT >>{name}; exit 1' TERM
until [ -e stop ]; do echo $MESOS_JOB_ATTEMPT >>{name}; sleep 0.2; done"""


class Elected(Masters):
    """Two masters that ZooKeeper elects."""

    def __init__(self, cluster, zk, ip):
        self.url, self.login = zk.url(), None
        self.members = [cluster.start_master(zk=self.url, quorum=1, registry="replicated_log", zk_session_timeout="4secs", ip=ip,
                                             hostname=ip, **PINGS) for _ in range(2)]

    @property
    def list(self):
        return self.url

    def find_leader(self, among=None):
        return next((one for one in self.members if one.is_running() and self.is_ready(one)), None)


class Bed:
    """`masters` is their number, or a ZooKeeper. With a network, the first agent has a machine of its own."""

    def __init__(self, cluster, masters, network=None, **flags):
        self.cluster, self.folder = cluster, cluster.path("work")
        os.mkdir(self.folder)
        ip = netns.SUBNET + "1" if network else "127.0.0.1"
        if isinstance(masters, int):
            self.group = Masters(cluster, places=[{"ip": ip}] * masters, **PINGS)
            self.group.wait_whole()
        else:
            self.group = Elected(cluster, masters, ip)
        self.service = Marathon(cluster, None, master_flag=self.group.list).start()
        if network:
            self.machine = network.add()
            flags = {"prefix": self.machine.prefix, "ip": self.machine.ip, **flags}
        self.agent = self.add_agent("first", **flags)

    def add_agent(self, name, **flags):
        flags = {"hostname": name, "launcher": "linux", "isolation": "cgroups/cpu,cgroups/mem", **flags}
        return self.cluster.start_agent(self.group.wait_leader(), master_flag=self.group.list, **flags)

    def start_job(self, name, run=None, script=TICKING, **fields):
        number = submit(self.service, script.format(folder=self.folder, name=name), {"mem": 32, **(run or {})}, **fields)
        wait_for(lambda: len(self.ticks(name)) > 5 and "started" in elements(self.service, number)[0], 30, "the job's start")
        return number

    def ticks(self, name):
        return lines(self.folder + "/" + name)

    def is_ticking(self, name):
        count = len(self.ticks(name))
        time.sleep(2)
        return len(self.ticks(name)) > count

    def state(self, number):
        return elements(self.service, number)[0]["state"]

    def troubles(self):
        return {one["kind"] for one in self.group.ask("GET", "/troubles").json()["troubles"]}

    def finish(self, number):
        open(self.folder + "/stop", "w", encoding="ascii").close()
        element, = wait_ended(self.service, number, 60)
        return element["state"], element["attempt"]


@pytest.fixture
def network():
    if not netns.is_possible():
        pytest.skip("needs network namespaces")
    with netns.Network() as made:
        yield made


@pytest.fixture(params=["group", "zookeeper"])
def masters(request, network):
    if request.param == "group":
        yield 3
        return
    with contextlib.closing(zookeeper.ZooKeeper(machines=[network.add()])) as zk:
        yield zk


@pytest.mark.parametrize("agent_dies, version", [(False, 1), (True, 2), pytest.param(True, 1, marks=pytest.mark.soak),
                                                 pytest.param(False, 2, marks=pytest.mark.soak)])
def test_an_outage_of_the_masters_pauses_a_job_and_does_not_end_it(cluster, agent_dies, version):
    bed = Bed(cluster, 3, **(ONLY_VERSION_2 if version == 2 else {}))
    limit = 3 * LEASE
    began, number = time.monotonic(), bed.start_job("ticks", {"maxCompletionTime": limit})
    for master in bed.group.members:
        master.kill()
    if agent_dies:
        bed.agent.kill()
    assert bed.is_ticking("ticks")
    wait_for(lambda: not bed.is_ticking("ticks"), 3 * LEASE, "the pause")
    count = len(bed.ticks("ticks"))
    if agent_dies:
        bed.agent.start()
    time.sleep(max(0, began + limit + 15 - time.monotonic()))  # the outage outlasts the time limit, and the agent's margin
    assert len(bed.ticks("ticks")) == count
    for master in bed.group.members:
        master.start()
    wait_for(lambda: bed.is_ticking("ticks"), 90, "the job to go on")
    time.sleep(3)  # a restarted agent would give up an executor that does not return
    assert bed.finish(number) == ("COMPLETED", 0)
    assert glob.glob(bed.agent.flags["runtime_dir"] + "/containers/.*.lease") == []


def test_a_job_with_a_lease_runs_on_until_its_time_limit(cluster):
    bed = Bed(cluster, 3)
    number = bed.start_job("ticks", {"maxCompletionTime": LEASE + 10})
    time.sleep(LEASE + 4)
    assert "paused" not in bed.agent.read_log()
    assert wait_ended(bed.service, number, 30)[0]["state"] == "TIMEOUT"


def test_a_single_masters_jobs_never_pause_and_wait_for_their_node(cluster):
    bed = Bed(cluster, 1)
    kept, cancelled = bed.start_job("kept", requeue=True), bed.start_job("cancelled")
    bed.agent.kill()
    wait_for(lambda: "jobs_await_agent" in bed.troubles(), 90, "the trouble")
    act(bed.service, cancelled, "cancel")
    time.sleep(LEASE)
    assert bed.is_ticking("kept") and bed.is_ticking("cancelled")
    assert (bed.state(kept), bed.state(cancelled)) == ("RUNNING", "COMPLETING")
    bed.agent.start()
    assert wait_ended(bed.service, cancelled, 60)[0]["state"] == "CANCELLED" and not bed.is_ticking("cancelled")
    assert bed.finish(kept) == ("COMPLETED", 0)
    wait_for(lambda: "jobs_await_agent" not in bed.troubles(), 30, "the end of the trouble")


def test_a_network_cut_pauses_a_job_until_it_is_healed(network, masters, cluster):
    bed = Bed(cluster, masters, network)
    number = bed.start_job("ticks", requeue=True)
    bed.add_agent("second")
    network.split([bed.machine])
    wait_for(lambda: not bed.is_ticking("ticks"), 3 * LEASE, "the pause")
    assert bed.state(number) == "RUNNING"
    network.heal()
    wait_for(lambda: bed.is_ticking("ticks"), 90, "the job to go on")
    assert bed.finish(number) == ("COMPLETED", 0) and set(bed.ticks("ticks")) == {"0"}


@pytest.mark.soak
def test_attempts_do_not_overlap_in_a_long_network_cut(network, masters, cluster):
    bed = Bed(cluster, masters, network)
    number = bed.start_job("ticks", requeue=True)
    bed.add_agent("second")
    network.split([bed.machine])
    time.sleep(LEASE)
    leader = bed.group.wait_leader()
    leader.kill()
    leader.restart()
    wait_for(lambda: "1" in bed.ticks("ticks"), 400, "the second attempt")
    assert bed.is_ticking("ticks")
    network.heal()
    wait_for(lambda: "It was killed while it was paused" in bed.agent.read_log(), 90, "the end of the first attempt")
    assert bed.finish(number) == ("COMPLETED", 1) and bed.ticks("ticks") == sorted(bed.ticks("ticks"))


@pytest.mark.skipif(not hanging_disks.is_possible(), reason="needs FUSE")
def test_a_job_pauses_without_its_agent_while_its_output_hangs(cluster):
    bed = Bed(cluster, 3, isolation="cgroups/cpu,cgroups/mem,filesystem/linux,namespaces/pid")
    with contextlib.closing(hanging_disks.Disks(cluster.path("disks"), ["shared"])) as disks:
        number = bed.start_job("ticks", script="while sleep 0.2; do echo line; done &\n" + TICKING, stdout=disks.path("shared", "out"))
        with disks.hanging("shared"):
            wait_for(lambda: disks.is_awaited("shared"), what="the write to hang")
            bed.agent.kill()
            assert bed.is_ticking("ticks")
            time.sleep(LEASE + 5)
            has_paused = not bed.is_ticking("ticks")
        bed.agent.start()
        wait_for(lambda: bed.is_ticking("ticks"), 90, "the job to go on")
        assert bed.finish(number) == ("COMPLETED", 0) and has_paused


@pytest.mark.parametrize("is_cut", [False, True], ids=["connected", "cut"])
def test_attempts_do_not_overlap_after_a_teardown(network, cluster, is_cut):
    bed = Bed(cluster, 1, network)
    number = bed.start_job("ticks", {"taskKillGracePeriodSeconds": 4}, TICKING.replace("exit 1", ":"), requeue=True)
    bed.add_agent("second")
    if is_cut:
        network.split([bed.machine])
    assert bed.group.ask("POST", "/teardown", "frameworkId=" + bed.service.get("/v2/info")["frameworkId"]).status == 200
    if is_cut:
        wait_for(lambda: "1" in bed.ticks("ticks") or "jobs_await_agent" in bed.troubles(), 90, "the trouble")
        assert bed.is_ticking("ticks") and "1" not in bed.ticks("ticks")
        network.heal()
    wait_for(lambda: bed.ticks("ticks").count("1") > 10, 90, "the second attempt")
    assert bed.finish(number) == ("COMPLETED", 1) and bed.ticks("ticks") == sorted(bed.ticks("ticks"))


@pytest.mark.soak
def test_an_attempt_that_was_given_up_never_runs_again(cluster):
    bed = Bed(cluster, 3)
    requeued, cancelled = bed.start_job("requeued", requeue=True), bed.start_job("cancelled")
    bed.agent.kill()
    bed.add_agent("second")
    act(bed.service, cancelled, "cancel")
    assert wait_ended(bed.service, cancelled, 400)[0]["state"] == "CANCELLED"
    count = len(bed.ticks("cancelled"))
    assert not bed.is_ticking("cancelled")
    wait_for(lambda: "1" in bed.ticks("requeued"), 60, "the second attempt")
    assert bed.is_ticking("requeued")
    bed.agent.start()
    wait_for(lambda: bed.agent.read_log().count("It was killed while it was paused") == 2, 60, "the end of the first attempts")
    assert bed.finish(requeued) == ("COMPLETED", 1)
    assert bed.ticks("requeued") == sorted(bed.ticks("requeued")) and len(bed.ticks("cancelled")) == count
