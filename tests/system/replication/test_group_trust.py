# SPDX-License-Identifier: Apache-2.0
"""Members that a group must not trust: of another kind, with a second state, or with a damaged file. tests/unit/group has the rules."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import time

import pytest

import cli as command_line
from group import CALM, Masters, find_ports
from harness import PATIENCE, ROOT, wait_for, wait_for_text
from lib.group_members import refuses, start_again, wipe
from marathon_service import Marathon
from proxy import Proxy


def problem_of(group, member):
    seats = group.status(group.wait_leader()).get("members", [])
    return next((seat.get("problem", "") for seat in seats if seat["name"] == member.address), "")


def test_masters_and_services_do_not_mix(cluster):
    masters = Masters(cluster, [{}])
    master = masters.wait_leader()
    cli = command_line.Cli(cluster, master)
    service = Marathon(cluster, master)
    service.flags["peers"] = service.address
    service.start()
    cli.fails(["group", "add", service.address], command_line.FAILED, "Add --marathon")
    cli.fails(["group", "add", "--service=" + service.address, master.address], command_line.FAILED, "is a master")

    # The command cannot see what does not run yet.
    late = Marathon(cluster, master, "late")
    late.flags["peers"] = "%s,%s" % (late.address, master.address)
    cli(["group", "add", late.address])
    late.launch()
    wait_for(lambda: "it is mesos-marathon" in problem_of(masters, late), 30, "the refusal")
    assert masters.status(master)["members"][1]["role"] == "joining" and "Received the group's state" not in late.read_log()


def test_two_files_found_no_group(cluster):
    places = []
    for role in "first", "second":
        alone = cluster.start_master(registry="replicated_log")
        command_line.Cli(cluster, alone)(["weight", "set", role, "2"])
        alone.stop()
        places.append({"work_dir": alone.flags["work_dir"]})
    masters = Masters(cluster, places, election_timeout=CALM)
    first, second = masters.members
    named = "different states: " + " ".join(sorted([first.address, second.address]))
    wait_for(lambda: named in masters.status(first).get("obstacle", ""), 30, "both to be named")
    first.kill()
    os.remove(os.path.join(first.flags["work_dir"], "registry.db"))
    first.restart()
    assert masters.weights() == {"second": 2}


def test_a_master_that_has_left_does_not_yield_to_its_old_group(cluster):
    """A group becomes one master, and a group again. The others have kept their disks, and have a leader."""
    masters = Masters(cluster, election_timeout=CALM)
    masters.set_weight("old", 2)
    alone = masters.others(masters.wait_whole())[0]
    others = masters.others(alone)
    alone.stop()
    start_again(alone, masters=None, leave_group=True)
    wait_for(lambda: alone.request("PUT", "/weights", [{"role": "new", "weight": 3}]).status == 200, 30, "a write")
    alone.stop()
    start_again(alone, masters=masters.list, leave_group=None)
    wait_for(lambda: "it has left the group" in masters.status(alone).get("obstacle", ""), 30, "the refusal")
    cli = command_line.Cli(cluster, masters.list)
    wait_for(lambda: b"Two states compete. %s: it has left" % alone.address.encode() in cli.run("group status").stderr, 30, "the status")
    for member in others:
        wipe(member)
    for member in others:
        member.restart()
    masters.wait_whole()
    assert masters.weights() == {"old": 2, "new": 3}


def test_two_leaders_are_no_green_status(cluster):
    groups = [Masters(cluster, [{}]) for _ in range(2)]
    first, second = (group.wait_leader() for group in groups)
    cli = command_line.Cli(cluster, first)
    wait_for(lambda: cli.run("group status").returncode == command_line.DONE, 30, "a green status")
    assert groups[0].ask("POST", "/members/add", "member=" + second.address).status == 200

    def is_refused():
        done = cli.run("group status")
        return done.returncode == command_line.FAILED and b"two leaders" in done.stderr
    wait_for(is_refused, 30, "the status to fail")
    wait_for(lambda: [one.metrics()["members/has_conflict"] for one in (first, second)] == [1, 1], 30, "the metrics to tell")


def test_slow_round_trips_show_in_the_metrics(cluster):
    near, far, front = find_ports(3)
    with contextlib.closing(Proxy("127.0.0.1:%d" % far, port=front)) as proxy:
        proxy.delay = 0.6
        masters = Masters(cluster, [{"port": near}, {"port": far, "advertise_port": front}], election_timeout=CALM,
                          masters="127.0.0.1:%d,%s" % (near, proxy.address))

        def is_told():
            answer = masters.try_one(masters.members[0], "GET", "/metrics/snapshot")
            metrics = answer.json() if answer is not None and answer.status == 200 else {}
            return metrics.get("members/round_trip_ms", 0) >= 600 and (metrics["members/voters"], metrics["members/sound_voters"]) == (2, 1)
        wait_for(is_told, 60, "the metrics to tell")


def change_a_value(data):
    return data.replace(b"sound-role", b"round-role")


def spoil_the_pages(data):
    """SQLite calls that "malformed"."""
    page = int.from_bytes(data[16:18], "big")
    return data[:page] + b"\xff" * (len(data) - page)


@pytest.mark.parametrize("damage", [change_a_value, spoil_the_pages])
def test_a_damaged_member_names_a_way_out_that_works(cluster, damage):
    masters = Masters(cluster, election_timeout=CALM)
    masters.set_weight("sound-role", 2)
    damaged = masters.others(masters.wait_whole())[0]
    assert damaged.stop() == 0
    path = pathlib.Path(damaged.flags["work_dir"], "group.db")
    assert b"sound-role" in path.read_bytes()
    path.write_bytes(damage(path.read_bytes()))
    damaged.start()
    assert damaged.process.wait(30 * PATIENCE) == 1 and "move %s* away" % path in damaged.read_log(), damaged.read_log()
    for file in path.parent.glob("group.db*"):
        shutil.move(file, cluster.directory)
    damaged.restart()
    masters.wait_whole()
    assert masters.weights() == {"sound-role": 2}


def test_the_disk_of_another_member_names_its_ways_out(cluster):
    masters = Masters(cluster, [{}])
    master = masters.wait_leader()
    master.stop()
    port = find_ports(1)[0]
    refuses(master, "belongs to the member " + master.address, port=port, masters="127.0.0.1:%d" % port)
    assert "give it its former name" in master.read_log() and "group.db* away" in master.read_log()


def test_a_paused_leader_has_the_whole_election_timeout(cluster):
    masters = Masters(cluster, election_timeout="1mins")
    leader = masters.wait_whole()
    term = masters.status(leader)["term"]
    leader.send_signal(signal.SIGSTOP)
    try:
        for member in masters.others(leader):
            wait_for_text(member.log_path, "it does not answer", 30)  # its link has given the leader up
        time.sleep(2)  # an election would be over by now
        assert [masters.status(member)["term"] for member in masters.others(leader)] == [term, term]
    finally:
        leader.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("version", ["0.17.1", "0.21.0"])
def test_the_build_names_the_versions_of_libraft(tmp_path, version):
    (tmp_path / "raft.pc").write_text("Name: raft\nDescription: raft\nVersion: %s\n" % version)
    rules = pathlib.Path(ROOT, "src/core/group/meson.build").read_text(encoding="utf-8")
    (tmp_path / "meson.build").write_text("project('group')\n" + rules)
    done = subprocess.run(["meson", "setup", "build"], cwd=tmp_path, env={**os.environ, "PKG_CONFIG_PATH": str(tmp_path)},
                          capture_output=True, text=True, check=False)
    assert done.returncode != 0 and "0.15 (Debian 12) and 0.22 (Debian 13), but this is " + version in done.stdout


def test_a_wiped_first_member_leads_no_second_group(cluster):
    masters = Masters(cluster, [{}], election_timeout=CALM)
    masters.set_weight("kept", 2)
    first = masters.members[0]
    for port in find_ports(2):
        member = masters.start_newcomer(port=port, masters="%s,127.0.0.1:%d" % (masters.list, port))
        assert masters.ask("POST", "/members/add", "member=" + member.address).status == 200
        masters.members.append(member)
    masters.wait_whole()
    first.kill()
    shutil.rmtree(first.flags["work_dir"])
    others = masters.others(first)
    for member in others:
        member.send_signal(signal.SIGSTOP)
    try:
        first.restart()
        masters.wait_leader([first])
    finally:
        for member in others:
            member.send_signal(signal.SIGCONT)
    wait_for(lambda: "a group of its own" in masters.status(first).get("obstacle", ""), 30, "the second group to end")
    assert masters.weights(others) == {"kept": 2}
