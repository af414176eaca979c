# SPDX-License-Identifier: Apache-2.0
"""One member's routes do not fit into the balancer, and another member's site stays up."""

import contextlib
import http.client
import json
import shutil

import pytest

from harness import wait_for
from lib import new_cluster
from lib.ingress import Ingress

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES, pytest.mark.skipif(not shutil.which("haproxy"), reason="needs haproxy")]

NOWHERE = [["hostname", "IS", "none"]]


def make_site(name, *hosts):
    return {"id": name, "cmd": "exec python3 -m http.server $PORT0", "cpus": 0.1,
            "ingress": [{"host": host, "tls": False} for host in hosts]}


def make_stack(count, instances, ports):
    """Each app has 100 routes, and no instance can start."""
    return {"id": "/many", "apps": [
        {"id": f"a{app}", "cmd": "true", "instances": instances, "constraints": NOWHERE, "portDefinitions": [{}] * ports,
         "ingress": [{"host": "bob.test", "path": f"/{app}/{at}", "portIndex": at % ports, "tls": False} for at in range(100)]}
        for app in range(count)]}


def test_routes_that_do_not_fit_take_no_other_site_down(secure):
    def fetch(host, path="/"):
        with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection(ingress.ip, ingress.http_port, timeout=20)) as one:
            one.request("GET", path, headers={"Host": host})
            return one.getresponse().status

    def ask(who, method, path, body=None):
        answer = secure.request(who, method, path, body, to=secure.service)
        assert answer.status < 300 or "is made when it can" in answer.text, answer.text  # a slow machine may write late
        return answer.json()

    def find_balancers():
        return [task["id"] for task in ask("admin", "GET", "/v2/apps/haproxy/balancer/tasks")["tasks"]]

    def find_left_out():
        return [line for line in secure.run("admin", "mesos", "status").stdout.splitlines() if "leaves out routes" in line]

    secure.start(services=True, service_flags={"owner_limits": "none"})
    ingress = Ingress(secure, mem=128)
    secure.mesos("ann", "app", "deploy", "-", "--wait", stdin=json.dumps(make_site("site", "ann.test")))
    first = find_balancers()

    # Routes without instances are cheap, and so are an app's routes to one port.
    for instances, path in (0, "/39/99"), (1, "/40/99"):
        ask("bob", "PUT", "/v2/groups?force=true", make_stack(40 + instances, instances, ports=1))
        wait_for(lambda path=path: fetch("bob.test", path) == 503, 60, "bob's last route")

    ask("bob", "PUT", "/v2/groups?force=true", make_stack(41, 1, ports=100))
    assert "of bob" in wait_for(find_left_out, 60, "the problem in the status")[0]
    assert "no memory for" in secure.mesos("bob", "ingress", "list")
    assert fetch("ann.test") == 200
    secure.mesos("ann", "app", "deploy", "-", "--wait", stdin=json.dumps(make_site("blog", "blog.test", "news.test")))
    assert [fetch("blog.test"), fetch("news.test")] == [200, 200] and find_balancers() == first

    # A new balancer knows nothing of the former routes.
    ask("admin", "DELETE", "/v2/apps/haproxy/balancer/tasks")
    wait_for(lambda: find_balancers() not in (first, []) and fetch("ann.test") == fetch("blog.test") == 200, 60, "the new balancer")
    ask("bob", "DELETE", "/v2/groups/many?force=true")
    wait_for(lambda: not find_left_out(), 60, "the end of the problem")
