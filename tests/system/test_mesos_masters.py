# SPDX-License-Identifier: Apache-2.0
"""Our master on the ZooKeeper path of Apache Mesos' masters: it stays out of their election, and says why.

A master of Apache Mesos is here only what it writes into ZooKeeper.
"""

import contextlib
import time

import pytest

import old_agent
import zookeeper
from harness import PATIENCE, wait_for
from lib.election import ensemble, place, start_master  # noqa: F401
from test_election import is_leader, start_agent, wait_leader

pytestmark = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")

SEEN = "A master of Apache Mesos (other.example:5050) contends below"
GONE = "If they are gone for good, restart this master"
AWAITED = "They may be restarting"


def port_of(master):
    return int(master.flags["port"])


def wait_log(master, text):
    wait_for(lambda: text in master.read_log(), 10, "'%s' in the log" % text)


def test_it_stays_out_until_it_is_restarted_without_them(cluster, place):
    mesos = place.join()
    master = start_master(cluster, place, zk_session_timeout="1secs")
    wait_log(master, SEEN)
    assert "another path in --zk" in master.read_log()
    assert place.ports() == [5050]
    assert master.get("/state").headers["location"] == "//other.example:5050/state"
    mesos.leave()
    wait_log(master, GONE)
    time.sleep(4)  # longer than a master waits that has only found their traces
    assert place.ports() == [] and not is_leader(master)
    master.stop()
    master.restart()
    wait_leader([master])
    assert AWAITED in master.read_log()
    # The path is ours from here on: the next master does not wait.
    master.stop()
    assert AWAITED not in wait_leader([start_master(cluster, place)]).read_log()


def test_they_all_restart_while_it_starts(cluster, place):
    place.join().leave()
    master = start_master(cluster, place, zk_session_timeout="%dsecs" % (10 * PATIENCE))
    wait_log(master, AWAITED)
    assert place.ports() == []
    place.join()
    wait_log(master, SEEN)
    assert place.ports() == [5050] and "Contending" not in master.read_log()


def test_they_come_after_masters_without_agents(cluster, place):
    leader = wait_leader([start_master(cluster, place)])
    standby = start_master(cluster, place)
    wait_for(lambda: len(place.ports()) == 2, 10, "the standby to contend")
    place.join()
    wait_for(lambda: not leader.is_running(), 10, "the leader to end")
    assert SEEN in leader.read_log() and "Leaving the lead" in leader.read_log()
    wait_for(lambda: place.ports() == [5050], 10, "the standby to withdraw")
    assert not is_leader(standby)


def test_one_of_them_strays_into_our_cluster(cluster, place):
    leader = wait_leader([start_master(cluster, place)])
    start_agent(cluster, place, leader)
    standby = start_master(cluster, place)
    both = [port_of(leader), port_of(standby)]
    wait_for(lambda: place.ports() == both, 10, "the standby to contend")
    mesos = place.join()
    wait_log(leader, "goes on leading")
    wait_for(lambda: place.ports() == [port_of(leader), 5050], 10, "the standby to withdraw")
    mesos.leave()
    wait_for(lambda: place.ports() == both, 10, "the standby to contend again")
    assert is_leader(leader)


def test_a_leader_with_only_their_agents_yields(cluster, place):
    leader = wait_leader([start_master(cluster, place)])
    with contextlib.closing(old_agent.Agent(leader)) as agent:
        agent.register()
        place.join()
        wait_for(lambda: not leader.is_running(), 10, "the leader to end")
    assert "Leaving the lead" in leader.read_log()


def test_masters_of_our_earlier_releases_are_not_taken_for_them(cluster, place):
    earlier = place.join(is_mesos=False)
    master = start_master(cluster, place)
    wait_for(lambda: place.ports() == [5050, port_of(master)], 10, "the master to contend")
    earlier.leave()
    wait_leader([master])
    assert "Apache Mesos" not in master.read_log()
    # Later releases must go on writing what these take for their own.
    with place.ensemble.client() as client:
        assert client.get(place.path + "/" + client.children(place.path)[0])[0].startswith(b'{"id":')
