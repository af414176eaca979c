# SPDX-License-Identifier: Apache-2.0
"""The package's own decisions, without a cluster."""

import os
import pathlib
import shutil
import subprocess
import sys

import pytest

from harness import ROOT
from lib.ingress import make_certificate

PACKAGE = pathlib.Path(ROOT, "catalogue/haproxy")
OPTIONS = {"HOST": "n1", "INGRESS": "true", "EMAIL": "ops@example.com", "ACME_URL": "https://ca.test/dir", "ACME_CA": "", "DASHBOARD": "",
           "CERTIFICATE": "", "GROUP": "external", "SERVICE_PORTS": "1 2"}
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
    ("", {"ACME_CA": "/nonexistent"}, "has no readable /nonexistent"),
])
def test_a_balancer_says_why_it_cannot_start(tmp_path, lacking, options, words):
    for name in {"python3", "curl", "openssl", "grep", "lego"} - {lacking}:
        (tmp_path / name).symlink_to(shutil.which(name))
    script = (PACKAGE.parent / "service.sh").read_text() + (PACKAGE / "start.sh").read_text()
    done = subprocess.run(["/bin/sh", "-c", script], cwd=tmp_path, env={**OPTIONS, **options, "PATH": str(tmp_path)}, check=False)
    assert done.returncode == 1 and words in (tmp_path / "mesos-failure.txt").read_text()
