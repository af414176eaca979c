# SPDX-License-Identifier: Apache-2.0
"""The package's orders with lego 4 and lego 5, against pebble. A stand-in for the balancers answers the challenges as they do."""

import http.server
import json
import os
import pathlib
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from typing import Any

import pytest

from harness import ROOT, find_port, wait_for
from lib.ingress import PACKAGE, make_certificate

pytestmark = pytest.mark.skipif(not all(map(shutil.which, ("lego", "pebble"))), reason="needs lego and pebble")

LEGO_5 = pathlib.Path(ROOT, "build-lego")
LONG = "a" * 63 + ".b.test"  # too long for a common name
# Prints the account's thumbprint. Then it orders for each name that it reads, and prints the outcome with the certificate's names.
ORDERING = """
import json, sys, time, acme, certificates
account = acme.Account()
account.take({"accountKey": account.proposal})
print(account.thumbprint, flush=True)
for host in sys.stdin:
    account.take({"accountKey": account.key, "order": host.strip()})
    while (outcome := account.report()["outcome"]) is None:
        time.sleep(0.05)
    if "pem" in outcome:
        certificates.try_in_haproxy({"site/ordered": outcome["pem"].encode()})
        outcome = {"names": sorted(certificates.parse(outcome["pem"].encode()).names)}
    print(json.dumps(outcome), flush=True)
"""


class Challenges(http.server.BaseHTTPRequestHandler):
    thumbprint = ""

    def do_GET(self) -> None:
        self.send_response(404 if self.headers["Host"].startswith("wrong.") else 200)
        self.end_headers()
        self.wfile.write(f"{self.path.rpartition('/')[2]}.{self.thumbprint}".encode())


@pytest.fixture
def ca(tmp_path: pathlib.Path) -> Iterator[dict[str, str]]:
    """Yields the package's options for a pebble that finds every name at the stand-in."""
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Challenges)
    threading.Thread(target=server.serve_forever).start()
    acme, dns, management = (f"127.0.0.1:{find_port()}" for _ in range(3))
    pem = str(make_certificate(tmp_path / "pebble.pem", "127.0.0.1"))
    config = {"listenAddress": acme, "certificate": pem, "privateKey": pem, "httpPort": server.server_port, "tlsPort": 1}
    (tmp_path / "pebble.json").write_text(json.dumps({"pebble": config}))
    commands = [["pebble-challtestsrv", "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01=", "-dns01=" + dns,
                 "-management=" + management], ["pebble", "-config=pebble.json", "-dnsserver=" + dns]]
    env = {**os.environ, "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"}
    with (tmp_path / "log").open("w") as log:
        processes = [subprocess.Popen(command, cwd=tmp_path, env=env, stdout=log, stderr=log) for command in commands]
    try:
        probe = ["curl", "-s", "--noproxy", "*", "--cacert", pem, "-o", os.devnull]
        for url in f"https://{acme}/dir", "http://" + management:
            wait_for(lambda url=url: subprocess.call([*probe, url]) == 0, 60, (tmp_path / "log").read_text)
        yield {"ACME_URL": f"https://{acme}/dir", "ACME_CA": pem, "EMAIL": "ops@example.com", "HOST": "n1"}
    finally:
        for process in processes:
            process.kill()
            process.wait()
        server.shutdown()
        server.server_close()


def order(options: dict[str, str], version: int, *hosts: str) -> list[dict[str, Any]]:
    if version == 5 and not (LEGO_5 / "lego").exists():
        pytest.skip("needs lego 5: make build-lego/.ready")
    path = os.environ["PATH"] + ":/usr/sbin"
    env = {**options, "PATH": f"{LEGO_5}:{path}" if version == 5 else path}
    with subprocess.Popen([sys.executable, "-Bc", ORDERING], cwd=PACKAGE, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:
        assert process.stdout is not None
        Challenges.thumbprint = process.stdout.readline().strip()
        return [json.loads(line) for line in process.communicate("\n".join(hosts))[0].splitlines()]


@pytest.mark.parametrize("version", [4, 5])
def test_one_account_orders_short_and_long_names(tmp_path: pathlib.Path, ca: dict[str, str], version: int) -> None:
    short, long, wrong = order(ca, version, "a.test", LONG, "wrong.test")
    assert (short, long) == ({"names": ["a.test"]}, {"names": [LONG]})
    assert wrong["error"].startswith("unauthorized: ") and "404" in wrong["error"], wrong
    assert (tmp_path / "log").read_text().count("accounts in memory") == 1


@pytest.mark.parametrize("version", [4, 5])
def test_an_order_says_why_it_has_no_account(ca: dict[str, str], version: int) -> None:
    assert "invalidContact: " in order({**ca, "EMAIL": "a,b@example.com"}, version, "a.test")[0]["error"]
    assert "certificate" in order({**ca, "ACME_CA": ""}, version, "a.test")[0]["error"]


@pytest.mark.parametrize(("host", "subject"), [("a.test", "CN=a.test"), (LONG, "")])
def test_only_a_short_name_is_the_common_name(tmp_path: pathlib.Path, host: str, subject: str) -> None:
    """Let's Encrypt refuses a longer one, but pebble does not."""
    subprocess.run([sys.executable, "-Bc", f"import order; order.make_request({host!r})"], cwd=tmp_path,
                   env={**os.environ, "PYTHONPATH": str(PACKAGE)}, check=True)
    show = ["openssl", "req", "-in", "site.csr", "-noout", "-subject", "-nameopt", "RFC2253"]
    assert subprocess.check_output(show, cwd=tmp_path, text=True) == f"subject={subject}\n"
