# SPDX-License-Identifier: Apache-2.0
"""A secure cluster in which one machine has yet to hear of a change, and groups whose members change."""

import contextlib
import http.client
import re
import signal
import subprocess

import pytest

import harness
from group import CALM
from harness import PATIENCE, wait_for
from lib.secure_admin import list_seats, refusal
from secure import Laptop, Machine, exchange

pytestmark = pytest.mark.rest


def test_a_standby_service_with_an_old_roster(secure):
    secure.start(masters=2, agents=0, people=("ann",), services=True)
    wait_for(lambda: list_seats(secure, secure.service) == ["leader", "voter"], 30, "both services' votes")
    leader = secure.request("admin", "GET", "/members", to=secure.service).json()["leader"]
    standby, leading = sorted(secure.machines, key=lambda machine: machine.service.address == leader)
    desk = secure.join("agent", secure.token("agent", "--vouch"))
    desk.start_door()
    vouched = secure.context("ann", desk)

    def submit(name, user):
        connection = http.client.HTTPSConnection(standby.service.address, timeout=15 * PATIENCE, context=vouched)
        return exchange(connection, "POST", "/v2/apps", {"id": name, "cmd": "true", "instances": 0, "user": user})
    assert submit("before", "ann").status == 201
    standby.door.stop()
    done = secure.run("admin", "mesos", "user", "add", "ann", "--role=admin")
    wait_for(lambda: secure.request("ann", "GET", "/members/backup", to=leading.service, machine=leading).status == 200, 20, "her rank")
    answer = submit("as-root", "root")
    assert answer.status == 403, answer.text
    assert submit("after", "ann").status == 201
    assert done.returncode == 0 and standby.service.address + " has not heard" in done.stderr

    def add_login():
        added = secure.run("admin", "mesos", "logins", "add", "ci", "--role=viewer", "-q")
        return added.stderr == "" and added.stdout.strip()
    standby.start_door()
    secret = wait_for(add_login, 30, "a change without a warning")
    for service in standby.service, leading.service:
        assert secure.request("stranger", "GET", "/members", to=service, login="ci:" + secret).status == 200


def test_a_master_gets_no_seat_before_the_standbys_know_it(secure):
    """Otherwise the leader's death would leave two voters that refuse each other."""
    secure.start(masters=2, agents=0, people=())
    m1, m2 = secure.machines
    m2.door.stop()
    m3 = secure.join("master")
    m3.start_door()
    m3.start_master(election_timeout=CALM)
    wait_for(lambda: len(list_seats(secure, m1.master)) == 3 or "mesos-door runs on m2" in m1.master.read_log(), 30, "the decision")
    assert list_seats(secure, m1.master) == ["leader", "voter"]
    m2.start_door()
    secure.masters.wait_whole()


def test_services_that_have_lost_their_majority_by_a_removal(secure):
    secure.start(masters=2, agents=0, people=(), services=True)
    m1, m2 = secure.machines
    m3 = secure.join("master")  # its service never starts
    m3.start_door()
    m3.start_master(election_timeout=CALM)
    secure.masters.wait_whole()
    wait_for(lambda: list_seats(secure, m2.service) == ["joining", "leader", "voter"], 30, "the services' seats")
    for daemon in m2.service, m1.service, m1.master:  # a service that led would drop the other by itself
        daemon.kill()
    secure.masters.members.remove(m1.master)
    harness.tls_context = secure.context("admin", m2)
    secure.masters.wait_leader()
    secure.mesos("admin", "machine", "remove", "m1", "--yes", machine=m2)
    wait_for(lambda: len(m2.roster()["masters"]) == 2, 20, "the roster")
    m2.service.launch()
    advice = wait_for(lambda: re.search("`mesos (group recover [^`]*)`", m2.service.read_log()), 20, m2.service.read_log)
    assert not m2.service.serves()
    wait_for(lambda: secure.run("admin", "mesos", *advice[1].split(), "--yes", machine=m2).returncode == 0, 30, "the recovery")
    wait_for(m2.service.serves, 30, m2.service.read_log)
    assert m2.service.read_log().count("The services have no leader") == 1


def test_newcomers_wait_for_a_master_that_has_yet_to_renew(secure):
    secure.start(agents=0, people=("ann",))
    door, laptop = secure["m1"].door, Laptop(secure, "ann")
    door.send_signal(signal.SIGSTOP)
    try:
        secure.mesos("admin", "cluster", "authority", "replace", "--now")
        for_machine, for_laptop = secure.token("agent"), laptop.make_token()
        commands = [secure.popen("admin", "mesos", "cluster", "join", for_machine, *Machine(secure, "a1").flags(False)),
                    laptop.popen("mesos", "login", for_laptop)]
        with contextlib.suppress(subprocess.TimeoutExpired):
            commands[0].wait(1)
    finally:
        door.send_signal(signal.SIGCONT)
    assert [command.wait(30 * PATIENCE) for command in commands] == [0, 0]


def test_an_old_token_names_a_removed_master_that_still_runs(secure):
    secure.start(masters=2, agents=0, people=())
    token = secure.token("agent")
    secure["m2"].door.stop()
    assert "`mesos task exec`" in refusal(secure, "machine", "remove", "m2")
    said = secure.mesos("admin", "machine", "remove", "m2", "--yes")
    refused = refusal(secure, "cluster", "join", token, *Machine(secure, "late").flags(False))
    assert "the CA was replaced" in refused and "`mesos node remove`" in refused
    assert "m2 could still answer them" in said
