# SPDX-License-Identifier: Apache-2.0
"""docs/services/load-balancer.md and what it promises, with two balancers, private instances, lego and pebble.

The rules for host names and orders are in tests/unit/marathon/test_ingress.c.
"""

import collections
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import sys
import threading
import time

import pytest

import netns
from harness import NEWEST_PYTHON, PATIENCE, ROOT, wait_for
from imaged import find_programs
from lib import private_networks
from lib.ingress import Pebble, make_certificate
from lib.new_cluster import run_hub
from lib.oci_tasks import save_images

sys.path.append(os.path.join(ROOT, "tests/machines"))
import pages  # noqa: E402

pytestmark = pytest.mark.skipif(not private_networks.is_possible() or not all(map(shutil.which, ("haproxy", "lego", "pebble"))),
                                reason=private_networks.NEEDS + ", haproxy, lego and pebble")
hub = pytest.fixture(run_hub)

HUB, SHOP = netns.SUBNET + "1", "shop.example.com"
# It exits at once on SIGTERM. /cgi-bin/post takes a POST, which HAProxy never repeats.
SERVE = ("busybox ln -sf busybox /bin/wget; cd /tmp; mkdir cgi-bin; echo ${WORD:-Hello} >index.html; "
         "printf '#!/bin/sh\\necho; cat /tmp/index.html' >cgi-bin/post; chmod +x cgi-bin/post; "
         "trap exit TERM; busybox httpd -f -p 8080 & wait")


class Site:
    def __init__(self, secure, network):
        self.secure, self.path = secure, secure.cluster.path
        self.edges = [network.add(), network.add()]
        first = secure.init(address=HUB)
        self.pebble = Pebble(secure, HUB, self.edges[1].ip)
        self.trust = ssl.create_default_context(cafile=self.pebble.root)
        self.wildcard = self.make_trusted("site.pem", "*.site.test")
        first.start_door()
        first.start_master(ip="0.0.0.0", advertise_ip=HUB, hostname=HUB)
        secure.masters.wait_leader()
        secure.mesos("admin", "user", "add", "ann")
        wait_for(first.launch_service(http_address="0.0.0.0", hostname=HUB, min_ready_time="0secs").serves, 30, "the service")
        images = save_images(self.path("images"), **{"shop-web": {"Cmd": ["sh", "-c", SERVE]}})
        for number, edge in enumerate(self.edges, 1):
            secure.join("agent", name=f"edge{number}", address=edge.ip).start_agent(
                prefix=secure.prefix + edge.prefix, ip=edge.ip, hostname=f"edge{number}", node_features="images,bridge", launcher="linux",
                resources="cpus:4;mem:8192", docker_registry=images, docker_store_dir=self.path(f"store{number}"),
                launcher_dir=find_programs(secure.cluster), isolation="cgroups/cpu,cgroups/mem", **(NEWEST_PYTHON if number == 1 else {}))
        pathlib.Path(secure.home("ann"), ".curlrc").write_text(f'cacert {self.pebble.root}\nconnect-to "::{self.edges[0].ip}:"\n')

    def make_trusted(self, file, *names):
        self.trust.load_verify_locations(make_certificate(self.path(file), *names))
        return pathlib.Path(self.path(file))

    def connect(self, host, edge, trust=None):
        return (trust or self.trust).wrap_socket(socket.create_connection((self.edges[edge].ip, 443), 60 * PATIENCE), server_hostname=host)

    def find_certificates(self, host):
        """The set of those that the balancers serve."""
        anybody = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        anybody.check_hostname, anybody.verify_mode = False, ssl.CERT_NONE
        with self.connect(host, 0, anybody) as first, self.connect(host, 1, anybody) as second:
            return {ssl.DER_cert_to_PEM_cert(one.getpeercert(True)) for one in (first, second)}

    def serves(self, host, pem):
        return all(one in pem for one in self.find_certificates(host))

    def ask(self, host=SHOP, path="/cgi-bin/post", edge=0, method="POST"):
        """The body, or else what went wrong."""
        try:
            with contextlib.closing(http.client.HTTPConnection(host)) as connection:
                connection.sock = self.connect(host, edge)
                connection.request(method, path)
                response = connection.getresponse()
                return response.read().decode().strip() if response.status == 200 else response.status
        except (OSError, http.client.HTTPException) as error:
            return repr(error)

    @contextlib.contextmanager
    def load(self):
        counts, is_over = collections.Counter(), threading.Event()

        def run():
            while not is_over.wait(0.2):
                counts[self.ask(edge=counts.total() % 2)] += 1

        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield counts
        finally:
            is_over.set()
            thread.join()

    def await_words(self, words, *command, who="ann"):
        def show():
            time.sleep(0.5)  # each command costs CPU time
            return self.secure.run(who, "mesos", *command).stdout

        wait_for(lambda: words in show(), 60, show)

    def deploy_blog(self, *routes):
        """An app in the host's network."""
        app = {"id": "blog", "cmd": "echo Blog | tee index.html blog; exec busybox httpd -f -p $PORT0", "cpus": 0.1, "ingress": routes}
        return self.secure.run("ann", "mesos", "app", "deploy", "-", "--wait", "--watch=0", stdin=json.dumps(app), timeout=120)


def type_the_page(site):
    def blur(text):
        return re.sub(r"\d{4}-\d\d-\d\d", "DATE", re.sub(" +", " ", text))

    options = f"--set acme_url={site.pebble.url} --set acme_ca={site.pebble.ca} --set certificate={site.wildcard} --set retries=60"
    for step in pages.read_steps("docs/services/load-balancer.md"):
        if "example" not in step.marks:
            commands = step.commands.replace("install haproxy", f"install haproxy {options} --set dashboard=cluster.site.test")
            done = site.secure.run(step.marks.get("as", "ann"), "bash", "-ec", "exec 2>&1\n" + commands, timeout=120)
            assert done.returncode == 0 and pages.find_missing_line(blur(step.shown), blur(done.stdout)) is None, done.stdout
    assert site.pebble.count_certificates() == 2  # the first and its renewal; none for names that the wildcard covers
    assert len(site.find_certificates(SHOP)) == 1
    site.await_words("https://" + SHOP, "app", "info", "/ann/shop/web")
    site.await_words('"url":"https://cluster.site.test"', "ingress", "list", "-o", "json")


def fail_and_fix_an_order(site):
    site.pebble.point("late.example.com", HUB)
    done = site.deploy_blog({"host": "late.example.com"}, {"host": "blog.site.test"}, {"host": SHOP, "path": "/blog"},
                            {"host": "own.test", "certificate": "tls"})
    assert done.returncode == 1 and "connection refused" in done.stderr and "mesos secret set tls" in done.stderr, done.stderr
    assert re.findall(r"https://\S+", done.stdout) == ["https://blog.site.test", f"https://{SHOP}/blog"]
    assert done.stdout.count("Clients may refuse its certificate: self-signed") == 1
    assert [site.ask(SHOP, path, method="GET") for path in ("/blog", "/")] == ["Blog", "Hello"]
    site.await_words("does not serve the host name late.example.com", "status", who="admin")
    site.pebble.point("late.example.com", site.edges[0].ip)
    site.secure.mesos("ann", "ingress", "renew", "late.example.com", timeout=120)
    assert site.ask("late.example.com", "/", method="GET") == "Blog"


def replace_certificates(site):
    """The member's certificate also has a name that is not hers."""
    own, wildcard = site.make_trusted("own.pem", "own.test", "cluster.site.test").read_text(), site.wildcard.read_text()
    site.secure.mesos("ann", "secret", "set", "tls", stdin="\ufeffBag Attributes\r\n" + own.replace("\n", "\r\n"))
    site.wildcard.write_text(wildcard[:400])
    wait_for(lambda: site.serves("own.test", own), 60, "the secret")
    site.await_words("site.pem on edge", "ingress", "list")
    assert site.serves("cluster.site.test", wildcard)

    wildcard = pathlib.Path(make_certificate(site.wildcard, "*.site.test")).read_text()
    site.secure.mesos("ann", "secret", "set", "tls", stdin=own[own.index("-----BEGIN CERT"):] + wildcard)  # the wrong key
    wait_for(lambda: site.serves("blog.site.test", wildcard), 60, "the new file")
    site.await_words("The secret tls cannot be used: HAProxy refuses it", "ingress", "list")
    assert site.serves("own.test", own)


def update_and_renew(site):
    before = site.find_certificates(SHOP)
    with open(os.path.join(site.secure.home("ann"), "compose.yaml"), "a", encoding="ascii") as file:
        file.write("    environment: {WORD: Again}\n")
    site.secure.mesos("ann", "app", "deploy", "compose.yaml", "--wait", timeout=120)
    with contextlib.closing(http.client.HTTPConnection(SHOP)) as kept:  # its last request comes after the reload
        kept.sock = site.connect(SHOP, 0)
        renewal = site.secure.popen("ann", "mesos", "ingress", "renew", SHOP)

        def is_closed_in_order():
            kept.request("GET", "/")
            assert kept.getresponse().read() == b"Again\n"
            return kept.sock is None

        wait_for(is_closed_in_order, 120, "the reload")
    assert renewal.wait(120 * PATIENCE) == 0
    assert site.find_certificates(SHOP).isdisjoint(before)


def renew_too_often(site):
    """The page and the update have each renewed once."""
    before = site.pebble.count_certificates()
    third, fourth = (site.secure.run("ann", "mesos", "ingress", "renew", SHOP, timeout=120) for _ in range(2))
    assert third.returncode == 0 and "five a week" in fourth.stderr and site.pebble.count_certificates() == before + 1


@pytest.fixture
def site(hub, secure):
    yield Site(secure, hub)
    for edge in "edge1", "edge2":  # pytest shows this beside a failure
        for log in pathlib.Path(secure[edge].agent.flags["work_dir"]).glob("slaves/*-S*/*/*/executors/haproxy*/runs/latest/stderr"):
            print(edge, log.read_text())


@pytest.mark.cgroups
def test_a_site_with_https(hub, secure, site):
    done = site.deploy_blog({"host": "blog.site.test"})
    assert done.returncode == 0 and "No ingress runs" in done.stderr and "https://" not in done.stdout, done.stderr
    type_the_page(site)
    with site.load() as counts:
        fail_and_fix_an_order(site)
        replace_certificates(site)
        secure.mesos("admin", "cluster", "authority", "replace")  # The running tasks keep their permits for private networks.
        update_and_renew(site)
        renew_too_often(site)
    assert set(counts) == {"Hello", "Again"}, counts
    survivor = ["edge1", "edge2"].index(secure.service.tasks("ann/shop/web")[0]["host"])

    secure.service.kill()
    secure["m1"].master.kill()
    assert [site.ask(edge=edge) for edge in (0, 1)] == ["Again"] * 2
    hub.split([site.edges[1 - survivor]])
    assert {site.ask(edge=survivor) for _ in range(20)} == {"Again"}
    hub.heal()
