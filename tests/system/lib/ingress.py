# SPDX-License-Identifier: Apache-2.0
"""The ingress on a secure cluster, certificates for it, and Debian's pebble as its CA."""

import contextlib
import json
import os
import pathlib
import ssl
import subprocess
import urllib.request

from harness import ROOT, find_port, wait_for

PACKAGE = pathlib.Path(ROOT, "catalogue/haproxy")


def make_certificate(path, *names, ca=None, key=("ec", "-pkeyopt", "ec_paramgen_curve:P-256")):
    """Writes a certificate with its key, and returns the path. It is self-signed, unless `ca` is another such path."""
    others = ",".join(("IP:" if name[0].isdigit() else "DNS:") + name for name in names)
    subprocess.run(["openssl", "req", "-x509", "-newkey", *key, "-nodes", "-subj", "/CN=" + names[0],
                    "-addext", "subjectAltName=" + others, "-keyout", path, "-out", path, *(["-CA", ca] if ca else [])],
                   check=True, capture_output=True)
    return path


class Ingress:
    """One balancer, on a loopback address of this process, since other tests' agents offer the same ports."""

    def __init__(self, secure, **options):
        self.ip = f"127.77.{os.getpid() >> 8 & 255}.{os.getpid() & 255}"
        self.http_port, self.https_port = find_port(), find_port()
        options = {"ingress": "true", "address": self.ip, "http_port": self.http_port, "https_port": self.https_port, "cpus": 0.1,
                   "mem": 256, **options}
        secure.mesos("admin", "package", "install", "haproxy", *(f"--set={key}={value}" for key, value in options.items()), timeout=120)


class Pebble:
    """A CA at `ip`, in a network namespace of the test's own. To the CA, every name leads to `balancer_ip`."""

    def __init__(self, secure, ip, balancer_ip):
        path = secure.cluster.path
        self.ip, self.url, self.ca = ip, f"https://{ip}:14000/dir", make_certificate(path("pebble.pem"), ip)
        self.log, self.root = pathlib.Path(path("pebble.out")), path("pebble-root.pem")
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                  urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.ca)))
        pathlib.Path(path("pebble.json")).write_text(json.dumps({"pebble": {
            "listenAddress": ip + ":14000", "managementListenAddress": ip + ":15000", "certificate": self.ca, "privateKey": self.ca,
            "httpPort": 80, "tlsPort": 443}}))
        with self.log.open("w") as log:
            secure.popen("admin", "pebble-challtestsrv", "-defaultIPv4=" + balancer_ip, "-defaultIPv6=", "-http01=", "-https01=",
                         "-tlsalpn01=", f"-dns01={ip}:15053", f"-management={ip}:15055", stdout=log, stderr=log)
            secure.popen("admin", "pebble", "-config=" + path("pebble.json"), f"-dnsserver={ip}:15053", stdout=log, stderr=log,
                         environment={"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0", "PEBBLE_WFE_NONCEREJECT": "0"})
        pathlib.Path(self.root).write_bytes(wait_for(self.fetch_root, 60, self.log.read_text))

    def fetch_root(self):
        with contextlib.suppress(OSError), self.opener.open(f"https://{self.ip}:15000/roots/0") as response:
            return response.read()

    def point(self, name, ip):
        for verb in "clear-a", "add-a":
            self.opener.open(f"http://{self.ip}:15055/{verb}", json.dumps({"host": name, "addresses": [ip]}).encode()).close()

    def count_certificates(self):
        return self.log.read_text().count("Issued certificate")
