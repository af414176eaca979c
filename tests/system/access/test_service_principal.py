# SPDX-License-Identifier: Apache-2.0
"""The service's framework in a secure cluster whose masters or services differ in their logins."""

import json

import pytest

from harness import PATIENCE, wait_for

LOGIN = {"mesos_authentication_principal": "marathon", "mesos_authentication_secret": "m"}


def write(cluster, name, text):
    with open(cluster.path(name), "w", encoding="utf-8") as file:
        file.write(text)
    return cluster.path(name)


def allow(cluster, principals):
    rules = [{"principals": one, "roles": {"type": "ANY"}} for one in (principals, {"type": "NONE"})]
    return write(cluster, "acls", json.dumps({"register_frameworks": rules}))


def restart(secure, master):
    master.stop()
    master.restart()
    secure.masters.wait_leader()


def subscribe(secure, **flags):
    """Replaces the service. Returns its framework's id and principal."""
    if secure.service:
        secure.service.kill()
    before = secure.service.read_log().count("Subscribed as") if secure.service else 0
    service = secure["m1"].launch_service(**flags)
    wait_for(lambda: service.serves() and service.read_log().count("Subscribed as") > before, 30, service.read_log)
    wait_for(lambda: service.get("/v2/info")["frameworkId"], 30, "its framework's id")
    # The answer to a change shows that all before it is stored.
    assert service.ask("POST", "/v2/groups", {"id": "/g%d" % before}).status == 201
    [one] = secure.leader.get("/frameworks").json()["frameworks"]
    return one["id"], one.get("principal")


def test_the_framework_keeps_its_principal(cluster, secure):
    secure.start(agents=0, people=(), master_flags={"credentials": write(cluster, "logins", "marathon m\n"),
                                                    "acls": allow(cluster, {"values": ["marathon"]})})
    first, master = subscribe(secure, **LOGIN), secure.leader
    assert first[1] == "marathon"
    secure.service.kill()
    logins = master.flags.pop("credentials")
    restart(secure, master)
    assert subscribe(secure) == first, "a service without the login, at a master that has not heard of the framework"
    assert subscribe(secure, **LOGIN) == first, "a master without the login"
    said = secure.service.read_log()
    assert "--credentials" in said
    master.flags["credentials"] = logins
    restart(secure, master)
    wait_for(lambda: "Subscribed as" in secure.service.read_log()[len(said):], 30, "the service's return")

    secure.service.kill()
    service = secure["m1"].launch_service(mesos_authentication_principal="other")
    assert service.process.wait(30 * PATIENCE) != 0
    said = service.read_log().split("The master refuses this framework")[1]
    assert "'other'" in said and "--mesos_authentication_principal" in said and "--acls" in said
    assert subscribe(secure) == first, "a refused principal is not kept"


@pytest.mark.parametrize("has_rules", [False, True])
def test_a_framework_without_a_principal_gets_the_services(cluster, secure, has_rules):
    rules = {"acls": allow(cluster, {"type": "ANY"})} if has_rules else {}
    secure.start(agents=int(has_rules), people=(), master_flags={"credentials": write(cluster, "logins", "marathon m\n"), **rules},
                 agent_flags={"registration_backoff_factor": "50ms"})
    name, principal = subscribe(secure)
    assert not principal
    if has_rules:  # a new master, which has the framework from an agent
        secure.service.change("POST", "/v2/apps", {"id": "web", "cmd": "sleep 600", "cpus": 0.1, "mem": 32}, 201)
        secure.service.kill()
        allow(cluster, {"values": ["marathon"]})
        restart(secure, secure.leader)
        wait_for(lambda: secure.leader.get("/frameworks").json()["frameworks"], 30, "the agent's report")

    # The login alone cannot take the framework.
    info = {"id": {"value": name}, "name": "marathon", "user": "root", "principal": "marathon"}
    call = {"type": "SUBSCRIBE", "framework_id": info["id"], "subscribe": {"framework_info": info}}
    answer = secure.request("stranger", "POST", "/api/v1/scheduler", call, login="marathon:m")
    assert answer.status == 400 and "does not match principal" in answer.text
    assert subscribe(secure, **LOGIN) == (name, "marathon")
