# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon with names that mean something else, with a copy of its state, and with the file of an earlier release."""

import contextlib
import os
import shutil
import sqlite3

import pytest

import netns
import zookeeper
from harness import find_task_ports, wait_for
from marathon_service import Marathon

SLEEP = {"id": "/sleep", "cmd": "sleep 1000", "cpus": 0.1, "mem": 16}


def with_hosts(cluster, name, lines):
    """A prefix for a program that knows only these names, and asks no name server."""
    files = {"hosts": "127.0.0.1 localhost\n" + lines, "nsswitch.conf": "passwd: files\ngroup: files\nhosts: files\n"}
    mounts = ""
    for file, text in files.items():
        with open(cluster.path(name + "." + file), "w", encoding="ascii") as out:
            out.write(text)
        mounts += "mount --bind %s /etc/%s && " % (out.name, file)
    return ["unshare", "--mount", "sh", "-c", mounts + 'exec "$@"', "sh"]


@pytest.mark.root
def test_an_agent_without_a_known_name(cluster, master):
    cluster.start_agent(master, hostname="agent.invalid", resources="cpus:1;mem:256;disk:256;ports:[%s]" % find_task_ports())
    marathon = Marathon(cluster, master, prefix=with_hosts(cluster, "service", "")).start()
    check = {"protocol": "HTTP", "delaySeconds": 0, "intervalSeconds": 1}
    marathon.change("POST", "/v2/apps", {**SLEEP, "cmd": "exec python3 -m http.server --bind 127.0.0.1 $PORT0", "healthChecks": [check]}, 201)
    assert marathon.get("/v2/apps/sleep")["app"]["tasksHealthy"] == 1


@pytest.mark.root
@pytest.mark.skipif(not zookeeper.is_installed() or not netns.is_possible(), reason="needs Debian's zookeeper and network namespaces")
def test_own_name_is_loopback(cluster):
    """Debian maps a machine's own name to 127.0.1.1."""
    with netns.Network() as network:
        one, two = network.add(), network.add()
        ensemble = zookeeper.ZooKeeper(machines=[one])
        services = []
        try:
            for machine, name, lines in ((one, "one", "127.0.1.1 one\n%s two\n" % two.ip), (two, "two", "127.0.1.1 two\n%s one\n" % one.ip)):
                service = Marathon(cluster, None, name, master_flag="127.0.0.1:5050", work_dir=None, zk=ensemble.url("/marathon"), hostname=name,
                                   http_address="0.0.0.0", http_port=8080, prefix=machine.prefix + with_hosts(cluster, name, lines))
                service.address = machine.ip + ":8080"
                services.append(service)
                service.start()
            assert services[1].get("/v2/leader") == {"leader": "one:8080"}
            assert services[1].get("/v2/apps") == {"apps": []}
        finally:
            for service in services:
                service.kill()
            ensemble.close()


def test_a_copy_of_the_state(cluster, master, agent):
    """The copy has the table of earlier releases. Its service displaces the first one, which says so and stays out of the way."""
    first = Marathon(cluster, master, "first").start()
    first.change("POST", "/v2/apps", SLEEP, 201)
    tasks = first.tasks("sleep")
    first.kill()
    path = os.path.join(shutil.copytree(cluster.path("first"), cluster.path("second")), "marathon.db")
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.executescript("ALTER TABLE entries RENAME TO other; CREATE TABLE entries (key TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;"
                         "INSERT INTO entries SELECT key, value FROM other; DROP TABLE other")
    first.start()
    wait_for(lambda: first.read_log().count("Subscribed as") == 2)

    second = Marathon(cluster, master, "second").start()
    wait_for(lambda: "Another service has subscribed" in first.read_log())
    answer = first.ask("GET", "/v2/apps")
    assert answer.status == 503 and "Another service" in answer.text
    assert second.tasks("sleep") == tasks
    second.change("PUT", "/v2/apps/sleep", {"instances": 2})
    second.kill()
    with contextlib.closing(sqlite3.connect(path)) as db:
        assert db.execute("SELECT count(rowid) FROM entries WHERE key LIKE 'instance/%'").fetchone() == (2,)
