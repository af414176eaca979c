# SPDX-License-Identifier: Apache-2.0
"""A standby of mesos-marathon answers as the leader does."""

import pytest

import marathon_table
from harness import wait_for
from marathon_service import Marathon

ORIGIN = {"Origin": "http://a"}


@pytest.fixture
def services(cluster, master):
    """The leader, and a standby."""
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[31000-31099]")
    members = [Marathon(cluster, master, "service-%d" % i, access_control_allow_origin="http://a, http://b") for i in range(2)]
    for one in members:
        one.flags["peers"] = ",".join(member.address for member in members)
        one.launch()
    for one in members:
        wait_for(one.serves, 30, "a leader")
    wait_for(lambda: members[0].get("/v2/info")["frameworkId"], what="the framework")
    leader = members[0].get("/v2/leader")["leader"]
    return sorted(members, key=lambda one: one.address != leader)


def test_the_calls_of_the_table(master, services):
    answer = services[1].ask("GET", "/v2/events?event_type=x", headers={"Accept": "text/event-stream"})
    assert (answer.status, answer.headers["Location"]) == (307, "http://%s/v2/events?event_type=x" % services[0].address)
    walk = marathon_table.Walk(services[1], master, None)
    walk.saved["address"] = services[0].address
    walk.walk("calls", walk.call)
    assert marathon_table.complain(walk.found) == []


def test_headers(services):
    leader, standby = services
    standby.change("POST", "/v2/apps", {"id": "/a", "cmd": "echo '<script>' >page.html; sleep 1000", "cpus": 0.1, "mem": 32,
                                        "upgradeStrategy": {"minReadySeconds": 0}}, 201)
    task = leader.tasks("a")[0]
    file = "/agent/%s/files/download?path=/frameworks/%s/executors/%s/runs/latest/page.html" % (
        task["slaveId"], leader.get("/v2/info")["frameworkId"], task["id"])
    wait_for(lambda: leader.ask("GET", file).text == "<script>\n", what="the file")

    def head(service, method, path, headers):
        answer = service.ask(method, path, headers=headers)
        return answer.status, sorted(pair for pair in answer.headers.items() if pair[0] not in ("Date", "Content-Length"))

    for method, path, headers, needed in (
            ("GET", "/v2/apps", ORIGIN, "Access-Control-Allow-Origin"),
            ("GET", "/v2/apps", {"Origin": "http://stranger"}, "Cache-Control"),
            ("GET", "/v2/info", ORIGIN, "X-Marathon-Leader"),
            ("POST", "/v2/apps/a", {}, "Allow"),
            ("GET", file, ORIGIN, "Content-Security-Policy")):
        wanted = head(leader, method, path, headers)
        assert needed in dict(wanted[1]) and head(standby, method, path, headers) == wanted
