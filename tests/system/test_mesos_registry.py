# SPDX-License-Identifier: Apache-2.0
"""Our masters take the registry over from those of Apache Mesos: from a saved file, or as standbys in their election.

A master of Apache Mesos is here its znodes and a server that shows a captured registry, or the one in PyPI's library.
"""

import http.server
import json
import os
import threading
import uuid

import pytest

import official
import old_agent
import zookeeper
from harness import PATIENCE, find_port, get, login_headers, post, wait_for, wait_for_text
from lib.election import ensemble, place, start_master  # noqa: F401
from lib.move_reports import refusal_of, wait_move
from old_agent import AGENT_ID
from test_election import is_leader, wait_leader
from test_mesos_masters import port_of
from test_old_agents import EMPTY, agents, entry_of, operate  # noqa: F401 (a fixture)

REGISTRY = "/registrar(1)/registry"
SINCE = {"nanoseconds": 2 ** 62}
DRAIN = {"state": "DRAINING", "config": {"max_grace_period": {"nanoseconds": 2 * 10 ** 9}, "mark_gone": False}}
needs_zookeeper = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")


def make_registry(weight=2.5):
    """The captured one, as a master with a new id shows it. Its agent is at a closed port of this machine."""
    registry = old_agent.read_registry()
    registry["master"]["info"]["id"] = str(uuid.uuid4())
    registry["slaves"]["slaves"][0]["info"].update(hostname="127.0.0.1", port=find_port())
    registry["weights"][0]["info"]["weight"] = weight
    return registry


def write(cluster, name, text):
    with open(os.open(cluster.path(name), os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
    return cluster.path(name)


def weights(master):
    return {w["role"]: w["weight"] for w in master.get("/weights").json()}


def set_weight(master, role, weight):
    operate(master, "UPDATE_WEIGHTS", weight_infos=[{"role": role, "weight": weight}])


# ---- one master, without ZooKeeper ----

def test_all_that_a_saved_registry_holds(cluster, agents):
    port = find_port()
    there = type("Address", (), {"address": "127.0.0.1:%d" % port})
    agent, gone, named = agents(there), agents(there), agents(there)
    registry = make_registry()
    admitted = registry["slaves"]["slaves"]
    admitted[0].update(deactivated=True, drain_info=DRAIN)
    admitted[0]["info"]["port"] = agent.port
    admitted.append({"info": {"id": {"value": "named"}, "hostname": "agent.invalid"}, "pid": named.pid})
    registry["unreachable"] = {"slaves": [{"id": {"value": "away"}, "timestamp": SINCE, "deactivated": True}]}
    registry["gone"] = {"slaves": [{"id": {"value": "gone"}, "timestamp": SINCE}]}
    registry["machines"]["machines"][0]["info"]["mode"] = "DOWN"
    registry["quotas"] = [{"info": {"role": "old", "guarantee": [{"name": "cpus", "type": "SCALAR", "scalar": {"value": 1}}]}}]
    master = cluster.start_master(port=port, registry="replicated_log", mesos_registry=write(cluster, "saved", json.dumps(registry)))
    assert wait_move(master, "leading")["imported"]["master_id"] == registry["master"]["info"]["id"]
    agent.wait_recall()
    named.wait_recall()
    master.kill()
    master.restart()

    ours = master.get(REGISTRY).json()
    for key in "unreachable", "gone", "machines", "schedules", "weights":
        assert ours[key] == registry[key]
    one = {"cpus": {"value": 1}}
    assert sorted(ours["quota_configs"], key=lambda q: q["role"]) == [
        *registry["quota_configs"], {"role": "old", "guarantees": one, "limits": one}]
    assert master.get("/move").json()["agents"] == {"mesos": 0, "meseta": 0, "awaited": 2}
    agent.reregister(slave=admitted[0]["info"])
    assert agent.wait("DrainSlaveMessage") == old_agent.captured(179)
    assert entry_of(master, AGENT_ID)["deactivated"]
    assert master.get("/move").json()["agents"] == {"mesos": 1, "meseta": 0, "awaited": 1}
    gone.id = "gone"
    gone.ask_again(**EMPTY)
    gone.wait("ShutdownMessage")
    operate(master, "STOP_MAINTENANCE", machines=[{"hostname": "agent2.example"}])
    master.kill()
    assert master.restart().get(REGISTRY).json()["machines"] == {"machines": []}


def test_a_saved_registry_counts_once_and_not_after_a_way_back(cluster):
    master = cluster.start_master(registry="replicated_log", mesos_registry=write(cluster, "saved", json.dumps(make_registry())))
    set_weight(master, "ours", 7)
    master.kill()
    assert weights(master.restart()) == {"mv": 2.5, "ours": 7}
    master.stop()
    os.mkdir(os.path.join(master.flags["work_dir"], "replicated_log"))  # Mesos' master has run there
    assert "Save its registry anew" in refusal_of(master)
    write(cluster, "saved", json.dumps(make_registry(weight=3)))
    assert weights(master.restart()) == {"mv": 3}
    wait_move(master, "leading")
    master.kill()
    assert weights(master.restart()) == {"mv": 3}


def test_what_cannot_be_imported_is_named(cluster):
    newer = {**make_registry(), "minimum_capabilities": [{"capability": "TIME_TRAVEL"}]}
    for flags, text in (({"mesos_registry": write(cluster, "empty", "{}")}, "names no master"),
                        ({"mesos_registry": write(cluster, "newer", json.dumps(newer))}, "TIME_TRAVEL"),
                        ({"mesos_registry": cluster.path("missing")}, "missing"),
                        ({"join_mesos": True}, "--join_mesos needs the --zk")):
        master = cluster.start_master(wait=False, **flags)
        assert master.process.wait(60) == 1 and text in master.read_log()


@pytest.mark.skipif(official.find_python() is None, reason="needs Mesos' own library: tests/system/fetch-official")
def test_the_registry_of_the_official_library(cluster):
    address = "127.0.0.1:%d" % find_port()
    framework = official.Framework(cluster, "local", MESOS_WORK_DIR=cluster.path("local"), MESOS_NUM_SLAVES="1",
                                   MESOS_RUNTIME_DIR=cluster.path("local-run"), MESOS_LAUNCHER="posix", MESOS_HOSTNAME="127.0.0.1",
                                   MESOS_SYSTEMD_ENABLE_SUPPORT="false", LIBPROCESS_PORT=address.split(":")[1])
    framework.wait("registered")
    agent_id = wait_for(lambda: get(address, "/master/slaves").json()["slaves"])[0]["id"]
    for call in ({"type": "UPDATE_WEIGHTS", "update_weights": {"weight_infos": [{"role": "a/b", "weight": 4}]}},
                 {"type": "UPDATE_QUOTA", "update_quota": {"quota_configs": [{"role": "q", "limits": {"mem": {"value": 64}}}]}},
                 {"type": "DEACTIVATE_AGENT", "deactivate_agent": {"agent_id": {"value": agent_id}}}):
        assert post(address, "/master/api/v1", call).status == 200
    theirs = get(address, REGISTRY).json()
    framework.process.kill()
    framework.process.wait()
    master = cluster.start_master(registry="replicated_log", mesos_registry=write(cluster, "saved", json.dumps(theirs)))
    ours = master.get(REGISTRY).json()
    assert [(a["info"]["id"]["value"], a["deactivated"]) for a in ours["slaves"]["slaves"]] == [(agent_id, True)]
    assert (ours["weights"], ours["quota_configs"]) == (theirs["weights"], theirs["quota_configs"])


# ---- standbys in their election ----

class Mesos(http.server.ThreadingHTTPServer):
    """A master of Apache Mesos that contends until leave(). It shows its registry to `login`."""

    def __init__(self, place, registry, login=None):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.registry, self.login = registry, login
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        info = registry["master"]["info"]
        info.update(port=self.server_port, hostname="127.0.0.1", pid="master@127.0.0.1:%d" % self.server_port,
                    address={"ip": "127.0.0.1", "port": self.server_port})
        self.id, self.candidate = info["id"], place.join(info=info)

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            is_let_in = self.server.login is None or self.headers["Authorization"] == login_headers(self.server.login)["Authorization"]
            body = json.dumps(self.server.registry).encode() if is_let_in and self.path == REGISTRY else b""
            self.send_response(200 if body else 401)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    def leave(self):
        self.shutdown()
        self.server_close()
        self.candidate.leave()


def join(cluster, place, **flags):
    return start_master(cluster, place, join_mesos=True, **{"zk_session_timeout": "10secs", **flags})


def wait_saved(master, text):
    wait_for_text(os.path.join(master.flags["work_dir"], "mesos_registry"), text)


def wait_standing(master, place):
    wait_move(master, "ready", stands=True)
    wait_for(lambda: port_of(master) in place.ports())


@needs_zookeeper
def test_it_stands_only_with_a_copy_and_keeps_it_across_a_restart(cluster, place):
    mesos = Mesos(place, make_registry(), login="reader:secret")
    locked_out = join(cluster, place)
    wait_for(lambda: "401 Unauthorized. Give a login" in locked_out.get("/move").json().get("obstacle", ""), what="the obstacle")
    master = join(cluster, place, mesos_credential=write(cluster, "credential", "reader secret"))
    wait_standing(master, place)
    move = wait_move(master, "ready", candidates=[{"address": "127.0.0.1:%d" % mesos.server_port, "kind": "mesos"},
                                                  {"address": master.address, "kind": "meseta"}])
    assert move["leader"] == move["candidates"][0] and (move["copy"]["master_id"], move["copy"]["agents"]) == (mesos.id, 1)
    mesos.registry["weights"][0]["info"]["weight"] = 4.25
    wait_saved(master, '"weight": 4.25')
    master.stop()
    mesos.leave()
    wait_for(lambda: "leader" not in locked_out.get("/move").json())
    assert wait_move(locked_out, "waiting")["stands"] is False and place.ports() == []

    master.restart()
    assert wait_move(master, "leading")["imported"]["master_id"] == mesos.id
    wait_standing(locked_out, place)  # our registry is all that it needs
    master.stop()
    wait_leader([locked_out])
    assert weights(locked_out) == {"mv": 4.25}


@needs_zookeeper
def test_a_second_failover_a_way_back_and_a_second_move(cluster, place, agents):
    mesos = Mesos(place, make_registry())
    first = join(cluster, place)
    wait_standing(first, place)
    second = join(cluster, place)
    wait_standing(second, place)
    second.stop()  # it keeps its copy, and misses the import
    agent = agents(first)
    mesos.registry["slaves"]["slaves"][0]["info"]["port"] = agent.port
    wait_saved(first, '"port": %d' % agent.port)
    mesos.leave()
    wait_move(first, "leading")
    agent.wait_recall()
    set_weight(first, "ours", 7)
    first.stop()
    second.restart()
    wait_move(second, "leading")
    assert weights(second) == {"mv": 2.5, "ours": 7}

    first.restart()
    wait_standing(first, place)
    back = Mesos(place, make_registry(weight=3), login="nobody:has-it")
    wait_for(lambda: len(second.get("/move").json()["candidates"]) == 3)
    assert is_leader(second)
    first.stop()
    second.stop()
    first.restart()
    wait_for(lambda: "401" in first.get("/move").json().get("obstacle", ""))
    wait_move(first, "waiting", stands=False)  # our registry is stale
    back.login = None
    wait_standing(first, place)
    back.leave()
    assert wait_move(first, "leading")["imported"]["master_id"] == back.id
    first.stop()
    second.restart()
    wait_move(second, "leading")
    assert weights(second) == {"mv": 3}


@needs_zookeeper
def test_a_leader_that_ends_in_the_midst_of_its_import(cluster, place):
    registry = make_registry()
    registry["gone"] = {"slaves": [{"id": {"value": "gone-%d" % i}, "timestamp": SINCE} for i in range(2500)]}  # several batches
    mesos = Mesos(place, registry)
    first = join(cluster, place, zk_session_timeout="%dsecs" % (4 * PATIENCE))
    wait_standing(first, place)
    second = join(cluster, place)
    wait_standing(second, place)
    mesos.leave()
    wait_for(lambda: "Calling back" in first.read_log(), 20, "the import to begin")
    first.kill()
    assert wait_move(second, "leading")["imported"]["master_id"] == mesos.id
    assert weights(second) == {"mv": 2.5} and len(second.get(REGISTRY).json()["gone"]["slaves"]) == 2500
