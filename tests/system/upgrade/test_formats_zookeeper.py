# SPDX-License-Identifier: Apache-2.0
"""The formats of states in ZooKeeper: their copies, the way back, and moves between ZooKeeper and a group."""

import pathlib

import pytest

import cli as command_line
import released
import zookeeper
from group import CALM, Masters
from harness import BIN, PATIENCE, wait_for, wait_for_text
from marathon_service import Marathon

programs = released.programs


@pytest.fixture(scope="module")
def ensemble():
    if not zookeeper.is_installed():
        pytest.skip("needs zookeeper and java")
    servers = zookeeper.ZooKeeper()
    yield servers
    servers.close()


def start_with(master, **flags):
    master.flags.update(flags)
    return master.start()


def read_weights(master):
    master.wait_serving()
    wait_for(lambda: master.get("/weights").status == 200, 30, master.read_log)
    return {row["role"]: row["weight"] for row in master.get("/weights").json()}


def test_a_new_group_takes_and_migrates_a_former_registry(cluster, ensemble, programs):
    url = ensemble.url("/taken")
    cluster.programs = programs
    old = cluster.start_master(registry="replicated_log", zk=url, quorum=1)
    read_weights(old)
    command_line.Cli(cluster, old)("weight set before 2")
    old.stop()
    cluster.programs = BIN
    group = Masters(cluster, election_timeout=CALM)
    assert group.weights() == {}
    for member in group.members:
        member.kill()
    for member in group.members:
        start_with(member, zk=url)
    assert group.weights() == {"before": 2}
    assert any("Migrating the registry" in member.read_log() for member in group.members)


def test_a_master_leaves_a_group_for_a_blank_zookeeper(cluster, ensemble):
    flags = {"registry": "replicated_log", "zk": ensemble.url("/blank"), "quorum": 1}
    blank = cluster.start_master(**flags)
    read_weights(blank)
    blank.stop()
    master = cluster.start_master(registry="replicated_log")
    command_line.Cli(cluster, master)("weight set before 2")
    master.stop()
    read_weights(start_with(master, masters=master.address))
    master.stop()
    assert read_weights(start_with(master, masters=None, leave_group=True, **flags)) == {"before": 2}


def test_a_registry_in_zookeeper_gets_a_copy_and_goes_back(cluster, ensemble, programs):
    """It takes the steps of docs/mesos/backup.md."""
    flags = {"registry": "replicated_log", "zk": ensemble.url("/registry"), "quorum": 1}
    cluster.programs = programs
    master = cluster.start_master(**flags)
    cluster.programs = BIN
    cli, folder = command_line.Cli(cluster, master), pathlib.Path(master.flags["work_dir"])
    read_weights(master)
    cli("weight set before 2")
    master.stop()
    master.programs = BIN
    pathlib.Path(cluster.path("file")).touch()
    assert start_with(master, work_dir=cluster.path("file", "work")).process.wait(20 * PATIENCE) == 1
    assert "Nothing was migrated" in master.read_log()
    read_weights(start_with(master, work_dir=str(folder)))
    cli("weight set after 3")
    master.stop()

    copy, = folder.glob("*.before-upgrade-to-2-*.db")
    (folder / "registry.db.in-zookeeper").unlink()
    cli(["group", "restore", "--yes", "--work-dir=%s" % folder, str(copy)])
    master.programs = programs
    start_with(master, masters=master.address, zk=None, quorum=None)
    wait_for_text(master.log_path, "into the group")
    master.stop()
    with ensemble.client() as client:
        client.delete_all("/registry/log_replicas/meseta")
    assert read_weights(start_with(master, masters=None, leave_group=True, **flags)) == {"before": 2}


def test_a_service_in_zookeeper_gets_a_copy_and_goes_back(cluster, master, ensemble, programs):
    """It takes the steps of docs/mesos/backup.md."""
    service = Marathon(cluster, master, zk=ensemble.url("/service"), work_dir=None)
    flags, folder = service.flags, pathlib.Path(cluster.path("state", "mesos-marathon"))

    def stop():
        service.process.terminate()
        service.process.wait()
    service.programs = programs
    service.start().change("POST", "/v2/apps", {"id": "/before", "cmd": "true", "instances": 0}, 201)
    stop()
    service.programs = BIN
    pathlib.Path(cluster.path("file")).touch()
    assert service.launch({"XDG_STATE_HOME": cluster.path("file")}).process.wait(20 * PATIENCE) == 1
    assert "Nothing was migrated" in service.read_log()
    service.start({"XDG_STATE_HOME": str(folder.parent)}).change("POST", "/v2/apps", {"id": "/after", "cmd": "true", "instances": 0}, 201)
    stop()

    copy, = folder.glob("*.before-upgrade-to-3-*.db")
    command_line.Cli(cluster, master)(["group", "restore", "--yes", "--marathon", "--work-dir=%s" % folder, str(copy)])
    service.programs = programs
    service.flags = {**flags, "work_dir": folder, "peers": service.address}
    del service.flags["zk"]
    service.launch()
    wait_for(lambda: "into the group" in service.read_log(), 30, service.read_log)
    stop()
    with ensemble.client() as client:
        client.delete_all("/service/log_replicas/meseta")
    service.flags = {**flags, "work_dir": folder, "leave_group": "true"}
    assert [app["id"] for app in service.start().get("/v2/apps")["apps"]] == ["/before"]
