# SPDX-License-Identifier: Apache-2.0
"""The life of a group, as docs/admin/high-availability.md tells it: clients that follow the leader, `mesos group`, backups, and moves into a group
and out of it. A task runs through each story, and must be the same process at its end."""

import glob
import json
import os
import shutil
import signal

import pytest

import cli as command_line
import zookeeper
from group import CALM, Masters, Services
from harness import is_running, wait_for, wait_for_text
from lib.files import read_pid
from lib.group_members import Task, insist, refuses, start_again, wipe
from marathon_service import Marathon

needs_zookeeper = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")


@pytest.fixture(scope="module")
def ensemble():
    servers = zookeeper.ZooKeeper(settings=["maxSessionTimeout=600000"])
    yield servers
    servers.close()


def remove(cli, address, *flags):
    """If an answer is lost in a handover, the next attempt is told that there is no such member."""
    statuses = []

    def attempt():
        statuses.append(cli.run(["group", "remove", *flags, address]).returncode)
        assert statuses[0] in (command_line.DONE, command_line.UNREACHABLE)
        return statuses[-1] != command_line.UNREACHABLE
    wait_for(attempt, 30, "the removal")


def read_weights(master):
    def ask():
        answer = master.get("/weights")
        return answer if answer.status == 200 else None
    return {row["role"]: row["weight"] for row in wait_for(ask, 30, "the weights").json()}


def files_of(member):
    return sorted(os.path.basename(path) for path in glob.glob(member.flags["work_dir"] + "/*.db*")
                  if not path.endswith(("-wal", "-shm")) and "usage" not in os.path.basename(path))


# ---- finding the leader ----

def test_clients_follow_a_leader_that_is_killed_or_paused(cluster):
    group = Masters(cluster)
    first = group.wait_whole()
    task = Task(cluster, first.address)  # they know only the one that dies
    task.check(group.wait_leader)
    first.kill()
    task.check(group.wait_leader)
    first.restart()
    paused = group.wait_whole()
    paused.send_signal(signal.SIGSTOP)
    try:
        task.check(lambda: group.wait_leader(group.others(paused)))
        cli = command_line.Cli(cluster, paused.address + "," + group.list)
        wait_for(lambda: cli.run("task list -q").stdout == b"long\n", 30, "mesos to find the leader")
    finally:
        paused.send_signal(signal.SIGCONT)
    group.wait_whole()
    task.check(group.wait_leader)


def test_a_package_is_told_all_masters(cluster):
    group = Masters(cluster, election_timeout=CALM)
    standby = group.others(group.wait_whole())[0]
    cluster.start_agent(wait=False, master_flag=group.list)
    service = Marathon(cluster, standby).start()
    service.change("POST", "/v2/apps", {"id": "/p/a", "cpus": 0.1, "mem": 32, "labels": {"MESOS_PACKAGE_GROUP": "/p"},
                                        "cmd": "echo $MARATHON_MESOS_MASTER >%s; exec sleep 600" % cluster.path("told")}, 201)
    wait_for_text(cluster.path("told"), "\n")
    with open(cluster.path("told"), encoding="ascii") as file:
        assert set(file.read().strip().split(",")) == set(group.list.split(","))


@needs_zookeeper
def test_the_leader_is_announced_and_needs_no_zookeeper(cluster, ensemble):
    def announced():
        with ensemble.client() as client:
            return {name: json.loads(client.get("/announced/" + name)[0])["port"] for name in client.children("/announced")}

    proxy = zookeeper.Proxy(ensemble.nodes[0].port)
    try:
        # A session outlasts this test, so only the successor can remove the killed leader's znode.
        group = Masters(cluster, zk="zk://127.0.0.1:%d/announced" % proxy.port, zk_session_timeout="10mins", election_timeout=CALM)
        first = group.wait_whole()
        task = Task(cluster, ensemble.url("/announced"))
        first.kill()
        task.check(group.wait_leader)
        second = group.wait_leader()
        assert list(announced().values()) == [second.flags["port"]]
    finally:
        proxy.close()
    first.restart()
    group.wait_whole().kill()
    group.set_weight("later", 2)


# ---- members ----

def test_members_are_replaced_added_and_removed(cluster):
    group = Masters(cluster, election_timeout=CALM)
    group.wait_whole()
    cli = command_line.Cli(cluster, group.list)
    group.set_weight("kept", 3)
    task = Task(cluster, group.list)
    rows = [line.split() for line in insist(cli, "group status").splitlines()[1:4]]
    assert sorted(row[1] for row in rows) == ["leader", "voter", "voter"] and {row[0] for row in rows} == set(group.list.split(","))
    wait_for(lambda: "survives the loss of 1" in insist(cli, "group status"), what="all to answer")

    lost = group.others(group.wait_leader())[0]
    wipe(lost)
    new = group.start_newcomer()
    assert new.address in insist(cli, ["group", "replace", lost.address, new.address])
    group.members = group.others(lost) + [new]
    group.wait_whole()

    fourth = group.start_newcomer()
    assert len(json.loads(insist(cli, ["group", "add", fourth.address, "-o", "json"]))["members"]) == 4
    group.members.append(fourth)
    for _ in range(2):  # the first members go, so the agent's list has only dead ones
        group.wait_whole()
        old = group.members[0]
        remove(command_line.Cli(cluster, group.list), old.address)
        group.members.remove(old)
        task.check(group.wait_leader)
        old.stop()
    group.wait_whole()
    task.check(group.wait_leader)
    assert group.weights() == {"kept": 3}
    cli = command_line.Cli(cluster, group.list)
    assert "stops if one of them fails" in insist(cli, "group status")
    cli.fails("group remove 127.0.0.1:1", command_line.FAILED, "127.0.0.1:1")
    cli.fails(["group", "add", "a b&with=c"], command_line.FAILED, "Parameter 'member'")


def test_an_empty_disk_two_lost_members_and_a_restore(cluster):
    group = Masters(cluster, election_timeout="3secs")
    group.wait_whole()
    cli = command_line.Cli(cluster, group.list)
    task = Task(cluster, group.list)
    group.set_weight("saved", 2)
    backup = cluster.path("backup")
    insist(cli, ["group", "backup", backup])
    assert os.stat(backup).st_mode & 0o777 == 0o600
    cli.fails(["group", "backup", os.path.join(group.members[0].flags["work_dir"], "group.db")], command_line.USAGE, "in use")
    group.set_weight("later", 3)

    last = group.members[0]
    wipe(last)
    last.restart()
    group.wait_whole()
    cli.fails(["group", "recover", last.address], command_line.USAGE, "--yes")
    cli.fails(["group", "recover", last.address, "--yes"], command_line.FAILED, "status 409")
    for member in group.others(last):
        wipe(member)
    wait_for(lambda: "1 of 3 voters" in group.status(last).get("obstacle", ""), 30, "the loss to be noticed")
    done = cli.run("group status")
    assert done.returncode == command_line.UNREACHABLE and b"recover" in done.stderr and b"unreachable" in done.stdout
    cli(["group", "recover", last.address, "--yes"])
    task.check(group.wait_leader)
    for member in group.others(last):
        member.restart()
    group.wait_whole()
    assert group.weights() == {"saved": 2, "later": 3}

    for member in group.members:
        wipe(member)
    os.mkdir(group.members[2].flags["work_dir"])
    shutil.copy(backup, os.path.join(group.members[2].flags["work_dir"], "registry.db"))
    for member in group.members:
        member.restart()
    task.check(group.wait_leader)
    assert group.weights() == {"saved": 2}


# ---- moves ----

def make_group(cluster, olds, **flags):
    """Restarts these masters as members, together with new ones."""
    places = [{"port": old.flags["port"], "work_dir": old.flags["work_dir"]} for old in olds]
    for old in olds:
        old.stop()
    return Masters(cluster, places + [{}] * (3 - len(olds)), election_timeout=CALM, **flags)


def stop_all(group):
    """Returns the leader, which stops last."""
    leader = group.wait_whole()
    for member in group.others(leader) + [leader]:
        member.process.terminate()
        member.process.wait()
    return leader


def test_one_master_becomes_a_group_and_back(cluster):
    alone = cluster.start_master(registry="replicated_log")
    task = Task(cluster, alone.address)
    cli = command_line.Cli(cluster, alone)
    cli("weight set before 2")
    cli.fails("group status", command_line.NOT_FOUND, "--masters")
    group = make_group(cluster, [alone])
    task.check(group.wait_leader)
    group.set_weight("within", 3)
    wait_for_text(group.members[0].log_path, "Moved the registry from registry.db into the group")
    wait_for(lambda: files_of(alone) == ["group.db", "registry.db.old"], what="the file to be set aside")

    group.wait_whole()
    group.members[0].kill()  # so that another master than the first one is left
    group.wait_leader()
    group.members[0].restart()
    last = stop_all(group)
    refuses(last, "start with --leave_group", masters=None)
    refuses(last, "exclude each other", leave_group=True)
    start_again(last, masters=None, leave_group=True)
    task.check(lambda: last)
    assert read_weights(last) == {"before": 2, "within": 3} and files_of(last) == ["group.db.old", "registry.db"]
    command_line.Cli(cluster, last)("weight set after 4")
    last.stop()
    last.restart()  # the flag stays, and does nothing
    assert read_weights(last) == {"before": 2, "within": 3, "after": 4}


def test_a_file_that_the_group_does_not_take_is_named(cluster):
    group = Masters(cluster, election_timeout=CALM)
    group.set_weight("old", 2)
    late = group.others(group.wait_whole())[0]
    insist(command_line.Cli(cluster, group.list), ["group", "backup", cluster.path("backup")])
    group.set_weight("new", 3)
    wipe(late)
    os.mkdir(late.flags["work_dir"])
    shutil.copy(cluster.path("backup"), os.path.join(late.flags["work_dir"], "registry.db"))
    late.restart()
    wait_for_text(late.log_path, "registry.db is not used")
    assert group.weights() == {"old": 2, "new": 3}


@needs_zookeeper
def test_one_start_without_zookeeper_does_not_hide_its_registry(cluster, ensemble):
    url = ensemble.url("/forgotten")
    master = cluster.start_master(registry="replicated_log", zk=url, quorum=1)
    read_weights(master)
    master.stop()
    master.flags = {**master.flags, "zk": None}
    master.restart()
    assert "was last kept in ZooKeeper, and without --zk" in master.read_log()
    master.stop()
    refuses(master, "Delete the one that does not count", zk=url, masters=master.address)


@needs_zookeeper
def test_one_master_takes_its_agents_to_zookeeper(cluster, ensemble):
    """The registry begins empty there, but it is the same cluster."""
    master = cluster.start_master(registry="replicated_log")
    task = Task(cluster, master.address)
    master.stop()
    start_again(master, zk=ensemble.url("/entered"), quorum=1)
    task.check(lambda: master)


@needs_zookeeper
def test_masters_leave_zookeeper_and_return(cluster, ensemble):
    url = ensemble.url("/moved")
    flags = {"registry": "replicated_log", "zk": url, "quorum": 1, "zk_session_timeout": "10secs"}
    old = cluster.start_master(**flags)
    read_weights(old)
    standby = cluster.start_master(**flags)
    task = Task(cluster, url)
    standby.stop()
    refuses(standby, "Keep --zk beside --masters", zk=None, masters="%s,%s" % (old.address, standby.address))

    # The group waits for a master that still serves, and gets its last write.
    group = make_group(cluster, [standby], zk=url)
    wait_for(lambda: any("no member of this group" in member.read_log() for member in group.members), 30, "the group to wait")
    command_line.Cli(cluster, old)("weight set before 2")
    old.stop()
    task.check(group.wait_leader)
    group.set_weight("within", 3)

    last = stop_all(group)
    refuses(old, "it was moved into a group")
    refuses(last, "start with --leave_group", masters=None, quorum=1)
    other = cluster.start_master(**{**flags, "zk": ensemble.url("/other")})
    read_weights(other)
    command_line.Cli(cluster, other)("weight set other 5")
    other.stop()
    refuses(last, "does not overwrite", masters=None, quorum=1, leave_group=True, zk=ensemble.url("/other"))

    start_again(last, masters=None, quorum=1, leave_group=True)
    task.check(lambda: last)
    command_line.Cli(cluster, last)("weight set after 4")
    second = group.others(last)[0]
    start_again(second, masters=None, quorum=1, leave_group=True)
    wait_for(lambda: "group.db" not in files_of(second), what="the stale copy to be set aside")
    last.stop()
    task.check(lambda: second)
    assert read_weights(second) == {"before": 2, "within": 3, "after": 4}


@needs_zookeeper
def test_a_second_group_leaves_the_stale_registry_alone(cluster, ensemble):
    url = ensemble.url("/stale")
    old = cluster.start_master(registry="replicated_log", zk=url, quorum=1)
    read_weights(old)
    command_line.Cli(cluster, old)("weight set before 2")
    old.stop()
    first = Masters(cluster, zk=url, election_timeout=CALM)
    assert first.weights() == {"before": 2}
    stop_all(first)
    second = Masters(cluster, zk=url, election_timeout=CALM)
    assert second.weights() == {}
    assert any("The one in ZooKeeper is stale" in member.read_log() for member in second.members)


# ---- mesos-marathon ----

def launch(service, **flags):
    service.flags = {name: value for name, value in {**service.flags, **flags}.items() if value is not None}
    return service.launch()


def test_a_service_becomes_a_group_and_back(cluster, master, agent):
    move_service(cluster, master, None)


@needs_zookeeper
def test_a_service_leaves_zookeeper_and_returns(cluster, master, agent, ensemble):
    move_service(cluster, master, ensemble.url("/service"))


def move_service(cluster, master, zk):
    first = Marathon(cluster, master, "service-0", zk=zk, **({"work_dir": None} if zk else {})).start()
    first.change("POST", "/v2/apps", {"id": "/long", "cpus": 0.1, "mem": 32,
                                      "cmd": "echo $$ >%s; exec sleep 600" % cluster.path("pid")}, 201)
    pid, tasks = read_pid(cluster.path("pid")), first.get("/v2/tasks")["tasks"]
    first.process.terminate()
    first.process.wait()

    def check(get):
        wait_for(lambda: [f["connected"] for f in master.state()["frameworks"]] == [True], what="the same framework")
        assert [task["id"] for task in get("/v2/tasks")["tasks"]] == [tasks[0]["id"]] and is_running(pid)

    group = Services(cluster, master, zk=zk, election_timeout=CALM)
    group.wait_whole()
    check(lambda path: group.ask("GET", path).json())
    large = {"id": "/large", "cmd": "true", "instances": 0, "labels": {"text": "x" * 1200000}}  # more than ZooKeeper takes at once
    assert group.ask("PUT", "/v2/apps/large", large).status in (200, 201)
    cli = command_line.Cli(cluster, master)
    assert len(json.loads(insist(cli, "group status --marathon -o json"))["members"]) == 3
    follower = group.others(group.wait_leader())[0]
    insist(cli, ["group", "backup", "--service=" + follower.address, cluster.path("backup")])
    remove(cli, follower.address, "--service=" + follower.address)
    follower.kill()
    group.members.remove(follower)

    last = stop_all(group)
    launch(last, peers=None, leave_group="true")
    wait_for(last.serves, 30, "the service")
    check(last.get)
    assert last.get("/v2/apps/large")["app"]["labels"] == large["labels"]
    if zk is None:  # the backup is the state of a service that runs alone
        last.kill()
        os.mkdir(cluster.path("restored"))
        shutil.copy(cluster.path("backup"), cluster.path("restored", "marathon.db"))
        check(Marathon(cluster, master, "restored").start().get)
