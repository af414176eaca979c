# SPDX-License-Identifier: Apache-2.0
"""The catalogue's ZooKeeper: an ensemble on three agents that holds its data while its servers end."""

import getpass
import glob
import os
import re
import signal
import socket
import subprocess
import tarfile

import pytest

import cli
import zookeeper
from harness import PATIENCE, find_task_ports, wait_for
from marathon_service import Marathon

pytestmark = pytest.mark.skipif(not zookeeper.is_installed(), reason="needs Debian's packages zookeeper and default-jre-headless")

LOGIN = "admin:secret"
FOLDER = "--set=folder=/usr/share/java"
JARS = [jar for pattern in ("zookeeper.jar", "zookeeper-jute.jar", "netty-*.jar", "slf4j-api.jar", "slf4j-log4j12.jar", "log4j-1.2.jar")
        for jar in glob.glob("/usr/share/java/" + pattern)]
SMALL = ["--set=mem=256", "--set=disk=64", "--set=cpus=0.1", "--set=user=" + getpass.getuser()]


@pytest.fixture
def marathon(cluster, master):
    for n in range(1, 4):  # each a machine of its own, by its name
        cluster.start_agent(master, ip="127.0.0.%d" % n, hostname="127.0.0.%d" % n, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
    one = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon", http_credentials=LOGIN).start()
    yield one
    print(one.read_log())  # pytest shows it beside a failure


def install(mesos, *options):
    """The addresses that the notes say."""
    result = mesos.run(["package", "install", "zookeeper", *SMALL, *options], timeout=180)
    assert result.returncode == 0, result.stderr
    return re.search(r"connect to\n +(\S+)\n", result.stdout.decode()).group(1).split(",")


def client(server, *words):
    """ZooKeeper's own command line."""
    result = subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-cp", ":".join(zookeeper.JARS), "org.apache.zookeeper.ZooKeeperMain", "-server", server,
                             *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60 * PATIENCE, check=False)
    return result.stdout.decode()


def mode(server):
    host, port = server.split(":")
    return zookeeper.Node("", 0, host, int(port)).mode()


def ask(server, word):
    host, port = server.split(":")
    try:
        with socket.create_connection((host, int(port)), timeout=5) as connection:
            connection.sendall(word)
            return b"".join(iter(lambda: connection.recv(4096), b"")).decode()
    except OSError:
        return ""


def test_an_ensemble_of_three(cluster, master, marathon):
    mesos = cli.Cli(cluster, master, MARATHON_HTTP_CREDENTIALS=LOGIN)
    servers = install(mesos, FOLDER)
    assert sorted(mode(server) for server in servers) == ["follower", "follower", "leader"]
    client(servers[0], "create", "/kept", "words")
    assert "words" in client(servers[1], "get", "/kept")

    # The leader is killed: another one leads, and it comes back to its data.
    leader = next(server for server in servers if mode(server) == "leader")
    rest = [server for server in servers if server != leader]
    for pid in find_servers(leader):
        os.kill(pid, signal.SIGKILL)
    wait_for(lambda: "leader" in [mode(server) for server in rest], 60, "another leader")
    assert "words" in client(",".join(rest), "get", "/kept")
    wait_for(lambda: mode(leader) == "follower", 60, "the server to come back")
    assert "words" in client(leader, "get", "/kept")


@pytest.mark.soak
def test_a_server_that_moves(cluster, master, marathon):
    """An agent is gone for good: its server starts elsewhere, and the others learn of it."""
    mesos = cli.Cli(cluster, master, MARATHON_HTTP_CREDENTIALS=LOGIN)
    servers = install(mesos, FOLDER)
    client(servers[0], "create", "/kept", "words")
    lost = next(task for task in marathon.tasks("zookeeper/server") if task["host"] == "127.0.0.3")
    cluster.start_agent(master, ip="127.0.0.4", hostname="127.0.0.4", resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
    mesos(["agent", "gone", "127.0.0.3", "--yes"])
    marathon.ask("DELETE", "/v2/apps/zookeeper/server/tasks/%s?wipe=true" % lost["id"])

    def find_new():
        return next((task for task in marathon.tasks("zookeeper/server") if task["host"] == "127.0.0.4" and task["state"] == "TASK_RUNNING"), None)

    new = "127.0.0.4:%d" % wait_for(find_new, 60, "a server on the new agent")["ports"][0]
    rest = [server for server in servers if not server.startswith("127.0.0.3:")]
    wait_for(lambda: all("=127.0.0.4:" in ask(server, b"conf") for server in [new, *rest]), 150, "all to know it")
    wait_for(lambda: sorted(str(mode(server)) for server in [new, *rest]) == ["follower", "follower", "leader"], 60, "the ensemble")
    assert "words" in client(new, "get", "/kept")


def make_archive(mirror):
    """As the project's own: jars in lib, settings in conf."""
    name = "apache-zookeeper-3.8.4-bin"
    os.makedirs(os.path.join(mirror, "zookeeper-3.8.4"))
    with tarfile.open(os.path.join(mirror, "zookeeper-3.8.4", name + ".tar.gz"), "w:gz", compresslevel=1, dereference=True) as archive:
        for jar in JARS:
            archive.add(jar, "%s/lib/%s" % (name, os.path.basename(jar)))


def test_one_server_from_an_archive(cluster, master, marathon):
    """Its data outlive the installation, until they are to go, too."""
    mesos = cli.Cli(cluster, master, MARATHON_HTTP_CREDENTIALS=LOGIN)
    make_archive(cluster.path("mirror"))
    mirror = "--set=mirror=file://" + cluster.path("mirror")
    server, = install(mesos, mirror, "--set=servers=1")
    assert mode(server) == "standalone"
    client(server, "create", "/kept", "words")
    mesos.fails(["package", "update", "zookeeper", "--set=servers=3"], cli.USAGE, "Option 'servers' cannot be changed")
    result = mesos.run(["package", "update", "zookeeper", "--set=mem=300", "--set=settings=maxClientCnxns=77"], timeout=180)
    assert result.returncode == 0, result.stderr
    assert "maxClientCnxns=77" in ask(server, b"conf") and "words" in client(server, "get", "/kept")
    assert "/zookeeper/server stays" in mesos(["package", "uninstall", "zookeeper", "--yes"])
    assert mode(server) is None
    server, = install(mesos)
    assert "words" in client(server, "get", "/kept")
    mesos(["package", "uninstall", "zookeeper", "--with-data", "--yes"])
    assert marathon.get("/v2/apps")["apps"] == []


def find_servers(address):
    """The processes of ZooKeeper whose configuration has that port as their own."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open("/proc/%s/cmdline" % pid, "rb") as file:
                words = file.read().split(b"\0")
            with open("/proc/%s/environ" % pid, "rb") as file:
                variables = file.read().split(b"\0")
        except OSError:
            continue
        host, port = address.encode().split(b":")
        if words[0] == b"java" and b"PORT_CLIENT=" + port in variables and b"HOST=" + host in variables:
            found.append(int(pid))
    assert found
    return found
