# SPDX-License-Identifier: Apache-2.0
"""The package's own decisions, without a cluster."""

import os
import shutil
import subprocess
import sys

import pytest

from lib.ingress import PACKAGE, make_certificate

OPTIONS = {"HOST": "n1", "INGRESS": "true", "EMAIL": "ops@example.com", "ACME_URL": "https://ca.test/dir", "ACME_CA": "", "DASHBOARD": "",
           "CERTIFICATE": "", "GROUP": "external", "SERVICE_PORTS": "1 2",
           "TRUSTED_PROXIES": "0.0.0.0/0,::/0", "HTTP2": "false", "ACCESS_LOG": "false"}  # as an earlier installation has them
# Prints whether an order is due, and whether the certificate counts as valid, on some days of its 30.
AGING = """
import sys, time
from certificates import Site
from config import Setup
from hosts import Host
pem, now, host = sys.stdin.read(), time.time(), Host("a.test", Site())
for issuer, day in ("ca", 19), ("ca", 21), ("ca", 31), ("other", 0):
    ordered = {"issuedAt": 1, "pem": pem, "issuer": f"https://{issuer}.test/dir"}
    host.take({"isDashboard": True, "routes": [], "ordered": ordered}, None)
    time.time = lambda: now + day * 86400
    report = host.report_certificate(Setup([], [], "", {}, {"a.test": pem.encode()}, ["a.test"], ""))
    print(report["due"], "expiresAt" in report)
"""


def test_a_chain_without_its_intermediate_gets_a_warning(tmp_path):
    root = make_certificate(tmp_path / "root.pem", "root")
    middle = make_certificate(tmp_path / "middle.pem", "middle", ca=root)
    leaf = make_certificate(tmp_path / "leaf.pem", "a.test", ca=middle).read_text()
    script = "import sys, certificates; print(certificates.read_secret(sys.stdin.buffer.read(), 'a.test').chain_error)"
    errors = [subprocess.check_output([sys.executable, "-Bc", script], cwd=PACKAGE, env={**os.environ, "SSL_CERT_FILE": str(root)},
                                      input=pem, text=True).strip() for pem in (leaf, leaf + middle.read_text())]
    assert errors == ["unable to get local issuer certificate", ""]


def test_a_certificate_is_due_after_two_thirds_of_its_life(tmp_path):
    pem = make_certificate(tmp_path / "a.pem", "a.test").read_text()
    output = subprocess.check_output([sys.executable, "-Bc", AGING], cwd=PACKAGE, env={**os.environ, **OPTIONS}, input=pem, text=True)
    assert output.splitlines() == ["False True", "True True", "True False", "True True"]


def test_an_address_brings_no_text_into_the_configuration():
    command = [sys.executable, "-Bc", "import sys, plan; print(plan.find_ip(sys.argv[1]))", "fe80::1%a\nb"]
    done = subprocess.run(command, cwd=PACKAGE, env={**os.environ, **OPTIONS}, capture_output=True, text=True, check=False)
    assert done.stdout == "" and "ValueError" in done.stderr


@pytest.mark.skipif(not all(map(shutil.which, ("haproxy", "lego"))), reason="needs haproxy and lego")
@pytest.mark.parametrize(("lacking", "options", "words"), [
    ("lego", {}, "The agent n1 has no lego. Install it there: apt install lego"),
    ("", {"EMAIL": "ops"}, "The option email must be like"),
    ("", {"DASHBOARD": "https://a.test"}, "The option dashboard must be like"),
    ("", {"TRUSTED_PROXIES": "10.0.0.1\nlisten x"}, "The option trusted_proxies must be like"),
    ("", {"ACME_CA": "/nonexistent"}, "has no readable /nonexistent"),
])
def test_a_balancer_says_why_it_cannot_start(tmp_path, lacking, options, words):
    for name in {"python3", "curl", "openssl", "grep", "lego"} - {lacking}:
        (tmp_path / name).symlink_to(shutil.which(name))
    script = (PACKAGE.parent / "service.sh").read_text() + (PACKAGE / "start.sh").read_text()
    done = subprocess.run(["/bin/sh", "-c", script], cwd=tmp_path, env={**OPTIONS, **options, "PATH": str(tmp_path)}, check=False)
    assert done.returncode == 1 and words in (tmp_path / "mesos-failure.txt").read_text()


# Prints the routes that are left out after each response: by a balancer that starts, and again when it runs.
REFUSING = """
import contextlib, controller
def host(name, owner, *paths):
    return {"name": name, "owner": owner, "isDashboard": False, "apps": [],
            "routes": [{"path": path, "version": 1, "tls": False, "tasks": []} for path in paths]}
with contextlib.closing(controller.Balancer()) as balancer:
    for hosts in ([host("a.test", "ann", "/"), host("b.test", "bob", "/bad"), host("c.test", "cat", "/")],
                  [host("a.test", "ann", "/", "/bad"), host("c.test", "cat", "/", "/new")]):
        balancer.take({"apps": [], "hosts": hosts}, set())
        balancer.apply(set())
        print([name + path for name, one in balancer.make_report()["hosts"].items() for path, route in one["routes"].items()
               if route.get("leftOut") == "load"], sorted(one.routes[0] for one in balancer.proxy.setup.backends))
"""


@pytest.mark.skipif(not shutil.which("haproxy"), reason="needs haproxy")
def test_routes_that_do_not_load_are_left_out(tmp_path):
    """No known route does that, so a script before HAProxy refuses the path /bad."""
    (tmp_path / "haproxy").write_text(f'#!/bin/sh\nfor last; do :; done\ngrep -q /bad "${{last%.cfg}}.map" && exit 1\n'
                                      f'exec {shutil.which("haproxy")} "$@"\n')
    (tmp_path / "haproxy").chmod(0o755)
    env = {**OPTIONS, "EMAIL": "", "PATH": f"{tmp_path}:{os.environ['PATH']}", "PYTHONPATH": str(PACKAGE), "ADDRESS": "127.0.0.1",
           "PORT0": "0", "HTTP_PORT": "0", "HTTPS_PORT": "0", "CONNECTIONS": "10", "TIMEOUT": "1", "RETRIES": "1",
           "MARATHON_APP_RESOURCE_CPUS": "0.1", "MARATHON_APP_RESOURCE_MEM": "128.0"}
    output = subprocess.check_output([sys.executable, "-Bc", REFUSING], cwd=tmp_path, env=env, text=True, timeout=120)
    assert output.splitlines() == ["['b.test/bad'] ['a.test/', 'c.test/']", "['a.test/bad'] ['a.test/', 'c.test/', 'c.test/new/']"]
