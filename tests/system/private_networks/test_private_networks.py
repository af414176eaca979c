# SPDX-License-Identifier: Apache-2.0
"""Private networks on two nodes. One story shares the cluster, since each container is costly."""

import concurrent.futures
import contextlib
import json
import shutil
import socket
import subprocess
import time

import pytest

import netns
from cli import Cli
from harness import wait_for
from imaged import start_agent
from lib.oci_tasks import OWNER
from lib.private_networks import NEEDS, SERVE, Site, fetch, is_possible
from marathon_service import Marathon

pytestmark = pytest.mark.skipif(not is_possible(), reason=NEEDS)

HEALTH = [{"protocol": "MESOS_HTTP", "port": 81, "path": "/", "delaySeconds": 0, "intervalSeconds": 1}]


@pytest.fixture
def hub():
    with netns.Network() as network:
        yield network


def wait_reached(client, name, *servers):
    seen = set()
    wait_for(lambda: seen.add(client.fetch(name)) or seen >= {one.id for one in servers}, 60, lambda: f"{name}: {seen}")


def receives(server, send):
    server.settimeout(0.3)
    with contextlib.suppress(OSError):
        send()
        return server.recv(65536)
    return None


def check_bad_definitions(site):
    for container, text in (({"privateNetworks": [{"name": "a", "aliases": ["db\n1.1.1.1 x"]}]}, "aliases(0)"),
                            ({"privateNetworks": [{"name": "a:b"}]}, "253 letters"),
                            ({"privateNetworks": [{"name": "a"}], "runtime": "mesos"}, "oci")):
        response = site.service.ask("POST", "/v2/apps", {"id": "bad", "container": {"docker": {"image": "plain"}, **container}})
        assert response.status == 422 and text in response.text, response.text


def check_job(site, db):
    run = {"cmd": "busybox nslookup db. && echo migrated | busybox nc db 85", "cpus": 0.1, "mem": 32, "disk": 0, "user": OWNER,
           "container": {"docker": {"image": "plain"}, "privateNetworks": [{"name": "back"}]}}
    with db.socket() as server:
        server.bind(("", 85))
        server.listen()
        server.settimeout(60)
        for path, body in ("/v1/jobs", {"id": "migrate", "run": run}), ("/v1/jobs/migrate/runs", None):
            response = site.service.ask("POST", path, body)
            assert response.status == 201, response.text
        with server.accept()[0] as stream:
            assert stream.recv(100) == b"migrated\n"


def check_ingress(site, backend, db):
    """The ingress reaches only the port that an app has named for it."""
    site.service.ask("POST", "/v2/apps", {"id": "ingress", "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32, "user": "root",
                                          "constraints": [["hostname", "IS", "n0"]], "container": {"isIngress": True}})
    view = wait_for(lambda: next((one for one in db.directory.parent.glob("*/overlay") if not (one.parent / "mesos-bridge").exists()
                                  and b"ingress:proxy:" in one.read_bytes()), None), 60, "the ingress' namespace")
    assert fetch(site.socket(view.parent), backend.address, 80, 30) == backend.id
    for address, port in (backend.address, 81), (db.address, 80):
        assert fetch(site.socket(view.parent), address, port, 0.2) is None


def check_internal(site, inner, outer):
    """Only a container with a network that is not internal reaches the LAN. Mapped ports still respond."""
    assert fetch(socket.socket(), site.machines[0].ip, site.service.tasks("shop/db")[0]["ports"][0], 30) == inner.id
    with socket.create_server((netns.SUBNET + "1", 0)) as lan, inner.socket() as refused, outer.socket() as allowed:
        allowed.connect(lan.getsockname())
        refused.settimeout(2)
        assert refused.connect_ex(lan.getsockname()) != 0


def check_outsiders(site, db, containers):
    """Neither containers, the node nor the LAN reach the database, even with a route to it."""
    subprocess.run(["ip", "route", "replace", "10.208.0.0/12", "via", site.machines[0].ip], check=True)
    for address in db.address, db.bridge_address:
        with site.network.inside(site.machines[0]):
            on_node = socket.socket()
        for client in on_node, socket.socket(), *(one.socket() for one in containers):
            assert fetch(client, address, 81, 0.2) is None


def check_secret_is_hidden(db):
    words = ["nsenter", f"--net={db.directory}/ns", "sh", "-c", "cat /proc/net/arp /proc/net/if_inet6; true"]
    assert "eth1" not in subprocess.check_output(words, text=True)


def check_update(site, client):
    """The new instances respond wrongly until they are healthy."""
    slow = "echo unready >/tmp/index.html; busybox httpd -h /tmp -p 80; sleep 1; " + SERVE.partition("exec")[0] + "exec sleep 1000"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        update = pool.submit(site.deploy, "shop/web", {"front": []}, instances=2, cmd=slow, healthChecks=HEALTH)
        while not update.done():
            assert client.fetch("web") not in (None, "unready")
            time.sleep(0.05)
    wait_reached(client, "web", *update.result())
    return update.result()


def check_kill(site, client):
    """A server that dies at once ends its open request first. The agent's log tells that no timeout has ended the wait."""
    servers = site.deploy("shop/echo", {"front": []}, instances=2)
    wait_reached(client, "echo", *servers)
    with client.socket() as held:
        held.connect((servers[1].address, 80))
        site.service.ask("DELETE", f"/v2/apps/shop/echo/tasks/{servers[1].id}?scale=true")
        wait_for(lambda: {client.fetch("echo") for _ in range(4)} == {servers[0].id}, 60, "the turn")
        held.sendall(b"GET / HTTP/1.0\r\n\r\n")
        with held.makefile() as response:
            assert servers[1].id in response.read()
    wait_for(lambda: "is no longer needed" in site.agents[1].read_log().partition(f"kill task '{servers[1].id}")[2], 60, "the release")
    site.service.ask("DELETE", "/v2/apps/shop/echo?force=true")


def check_move(site, client, db):
    """One UDP flow follows the move. Its datagrams are larger than the MTU between the nodes, which is unusually small."""
    subprocess.run(["ip", "link", "set", "bridge0", "mtu", "1300"], check=True)
    for machine in site.machines:
        machine.run("link set eth0 mtu 1300")
    with client.socket(socket.SOCK_DGRAM) as flow:
        flow.connect((client.resolve("db"), 53))

        def wait_received(instance):
            with instance.socket(socket.SOCK_DGRAM) as server:
                server.bind(("", 53))
                wait_for(lambda: receives(server, lambda: flow.send(bytes(4000))) == bytes(4000), 30, "a datagram")

        wait_received(db)
        [db] = site.deploy("shop/db", {"back": []}, node=1)
        wait_received(db)
    with db.socket() as server, client.socket() as sender:
        server.bind(("", 82))
        server.listen()
        sender.connect((client.resolve("db"), 82))
        sender.sendall(bytes(20000))
        with server.accept()[0] as stream, stream.makefile("rb") as data:
            stream.settimeout(30)
            assert data.read(20000) == bytes(20000)
    return db


def check_restarts(site, client, db):
    """A new master and a new agent withdraw nothing of a node whose agent is away."""
    for daemon in site.master, *site.agents:
        daemon.kill()
    assert client.fetch("db") == db.id
    lookup = ["nsenter", f"--net={client.directory}/ns", "busybox", "nslookup", "db.", "127.0.0.11"]
    assert client.resolve("db") in subprocess.check_output(lookup, text=True)
    site.master.restart()
    site.cluster.wait_registered(site.agents[0].start(), site.master, 60)
    [late] = site.deploy("shop/late", {"back": []}, node=0)
    wait_reached(client, "late", late)
    assert client.fetch("db") == db.id
    site.agents[1].start()
    wait_reached(late, "db", db)


def test_private_networks(hub, cluster):
    site = Site(cluster, hub)
    check_bad_definitions(site)
    [db] = site.deploy("shop/db", {"back": ["db", "Postgres"]}, node=0, internal=["back"], healthChecks=HEALTH,
                       container={"portMappings": [{"containerPort": 80, "hostPort": 0}]})
    webs = site.deploy("shop/web", {"front": []}, instances=2, healthChecks=HEALTH)
    first = "busybox wget -qO- http://postgres/ http://web/ || exec sleep 1000; " + SERVE  # it has one attempt
    [client] = site.deploy("shop/api", {"back": [], "front": []}, node=0, internal=["back"], cmd=first)
    wait_reached(client, "api", client)
    wait_reached(client, "web", *webs)
    wait_reached(webs[1], "api", client)
    assert webs[0].resolve("db") is None
    check_job(site, db)
    check_internal(site, db, client)

    # Staging has the same names, ports, node and owner. Another owner even has the network's name.
    [staging_db] = site.deploy("staging/db", {"staging": []}, node=0)
    [staging] = site.deploy("staging/api", {"staging": []}, node=0)
    [foreign] = site.deploy("other/db", {"back": []}, node=0, user="bin", internal=["back"],
                            ingress=[{"host": "other.example", "port": 80}])
    check_ingress(site, foreign, db)
    wait_reached(staging, "db", staging_db)
    assert {(staging.fetch("db"), client.fetch("db")) for _ in range(5)} == {(staging_db.id, db.id)}
    assert foreign.resolve("api") is None
    check_outsiders(site, db, [staging, foreign, webs[0]])
    for machine in site.machines:
        subprocess.run([*machine.prefix, "sh", "-ec", "nft flush ruleset; iptables -P FORWARD DROP"], check=True)
    wait_reached(client, "web", *webs)
    subprocess.run([*site.machines[0].prefix, "nft", "flush", "ruleset"], check=True)
    check_outsiders(site, db, [staging, foreign])
    check_secret_is_hidden(db)

    # Only one instance listens on this port, and none on the next.
    with webs[1].socket() as server:
        server.bind(("", 83))
        server.listen()
        for _ in range(4):
            with client.socket() as one:
                one.connect((client.resolve("web"), 83))
    with client.socket() as one, pytest.raises(ConnectionRefusedError):
        one.connect((client.resolve("web"), 84))

    check_kill(site, client)
    webs = check_update(site, client)
    check_restarts(site, client, check_move(site, client, db))

    wait_reached(client, "web", *webs)
    site.master.kill()
    hub.split([site.machines[1]])
    assert {client.fetch("web") for _ in range(10)} == {webs[0].id}
    hub.heal()
    site.master.restart()


def read_mtus(*prefix):
    links = json.loads(subprocess.check_output([*prefix, "ip", "-json", "link"]))
    return {link["ifname"]: link["mtu"] for link in links}


def test_containers_fit_a_narrow_uplink(hub, cluster):
    """The path to the first node drops larger packets without a word. A container runs already when its agent learns that."""
    site, outside = Site(cluster, hub), netns.SUBNET + "1"
    node = site.machines[0]

    def restart(*lines):
        site.agents[0].stop()
        node.run(*lines)
        cluster.wait_registered(site.agents[0].start(), site.master, 60)

    def check(instance, mtu):
        with socket.create_server((outside, 0)) as server, instance.socket() as client:
            client.settimeout(10)
            client.connect(server.getsockname())
            with server.accept()[0] as sender, client.makefile("rb") as data:
                for _ in range(10):  # the path lets a batch of segments pass, so each is sent alone
                    sender.sendall(bytes(1448))
                    assert data.read(1448) == bytes(1448)
        mtus = read_mtus("nsenter", f"--net={instance.directory}/ns")
        assert (mtus["eth0"], mtus["eth1"], read_mtus(*node.prefix)["mesos-bridge"]) == (mtu, mtu - 50, mtu)

    [old] = site.deploy("old", {"back": []}, node=0)
    check(old, 1500)
    restart("link set eth0 mtu 1400")
    check(old, 1400)
    # Some DHCP clients give the MTU to the route, and not to the device.
    restart("link set eth0 mtu 9000", f"route add default via {outside} mtu 1200")
    [new] = site.deploy("new", {"back": []}, node=0)
    check(new, 1200)
    check(old, 1200)
    wait_reached(new, "old", old)
    restart(f"route replace default via {outside}")
    [third] = site.deploy("third", {"back": []}, node=0)
    assert read_mtus("nsenter", f"--net={third.directory}/ns")["eth0"] == 1200, "a bridge has one MTU"


@pytest.mark.usefixtures("hub")
def test_a_node_says_what_it_lacks(cluster, tmp_path):
    ip = netns.SUBNET + "1"
    for program in "iptables", "bridge":
        (tmp_path / program).symlink_to(shutil.which(program))
    master = cluster.start_master(ip=ip)
    start_agent(cluster, master, str(tmp_path), ip=ip, node_features="bridge", environment={"PATH": str(tmp_path)})
    service = Marathon(cluster, master, default_runtime="oci").start()
    service.ask("POST", "/v2/apps", {"id": "db", "container": {"docker": {"image": "plain"}, "privateNetworks": [{"name": "a"}]}})
    cli = Cli(cluster, master)
    info = ["app", "info", "--service=" + service.address, "db"]
    for words, text in (["status"], b"Install nftables and conntrack"), (info, b"has private networks"):
        wait_for(lambda words=words, text=text: text in b" ".join(cli.run(words).stdout.split()), 30, text.decode())
    assert service.tasks("db") == []
