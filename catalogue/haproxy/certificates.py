# SPDX-License-Identifier: Apache-2.0
"""Certificates that people bring: an admin's files, and owners' secrets. A bad replacement leaves the last good certificate in use."""

from __future__ import annotations

import concurrent.futures
import pathlib
import re
import ssl
import subprocess
import time
from collections.abc import Callable
from typing import NamedTuple

from task import ENV, private_files

PEM_SIZE_MAX = 64 * 1024
SECRET_POLL_S = 10
FIXING_S = 300  # for so long after a deploy, a bad secret is read more often
SIDE_FILES = (".key", ".issuer", ".ocsp", ".sctl")  # that HAProxy reads beside a certificate
BLOCK = rb"-----BEGIN %(kind)s-----[\sA-Za-z0-9+/=]+-----END %(kind)s-----"
TRIAL = b"global\n  maxconn 1\nfrontend trial\n  timeout client 1s\n  bind unix@unused ssl crt site\n"
READERS = concurrent.futures.ThreadPoolExecutor(2)  # a slow master must not delay a change of servers


class Certificate(NamedTuple):
    pem: bytes
    names: frozenset[str]
    starts: int
    expires: int
    chain_error: str = ""  # why this node does not trust it

    def covers(self, host: str) -> bool:
        return host in self.names or "*." + host.partition(".")[2] in self.names

    def is_in_last(self, share: float) -> bool:
        """Whether less than that share of its life is left."""
        return self.expires - time.time() < share * (self.expires - self.starts)


def parse(pem: bytes) -> Certificate:
    """Reads the first certificate, or raises ValueError."""
    command = ["openssl", "x509", "-noout", "-dates", "-ext", "subjectAltName"]
    text = subprocess.run(command, input=pem, capture_output=True, check=False).stdout.decode(errors="replace")
    dates = [int(ssl.cert_time_to_seconds(date)) for date in re.findall(r"^not(?:Before|After)=(.*)", text, re.M)]
    if len(dates) != 2:
        raise ValueError("its certificate is damaged")
    return Certificate(pem, frozenset(re.findall(r"dns:([^,\s]+)", text.lower())), dates[0], dates[1])


def verify(certificate: Certificate) -> Certificate:
    """Fills `chain_error` in. That is no reason to refuse the certificate, since clients may know a CA that this node does not."""
    command = ["openssl", "verify", "-purpose", "sslserver", "-attime", str(max(int(time.time()), certificate.starts))]
    with private_files({"chain": certificate.pem}) as directory:
        done = subprocess.run([*command, "-untrusted", "chain", "chain"], cwd=directory, stdin=subprocess.DEVNULL, capture_output=True,
                              check=False)
    if done.returncode == 0:
        return certificate
    cause = re.search(r"^error \d+ at \d+ depth lookup: (.*)", done.stderr.decode(errors="replace"), re.M)
    return certificate._replace(chain_error=cause[1] if cause else "its chain is damaged")


def try_in_haproxy(files: dict[str, bytes]) -> None:
    """Raises ValueError unless HAProxy loads the files in site/. One bad file would keep it from starting for everybody."""
    with private_files({**files, "trial.cfg": TRIAL}) as directory:
        try:
            done = subprocess.run(["haproxy", "-c", "-f", "trial.cfg"], cwd=directory, stdin=subprocess.DEVNULL, capture_output=True,
                                  timeout=60, check=False)
        except subprocess.TimeoutExpired:
            raise ValueError("HAProxy takes too long to load it") from None
    if done.returncode != 0:
        alert = re.search(r"\[ALERT\].* : (.*)", done.stderr.decode(errors="replace"))
        raise ValueError("HAProxy refuses it" + (": " + alert[1].rstrip(". ") if alert else ""))


def read_secret(value: bytes, host: str) -> Certificate:
    """Keeps only the chain and the key, in any order and with any text around them. Raises ValueError."""
    if value.startswith((b"\xff\xfe", b"\xfe\xff")):
        value = value.decode("utf-16", errors="replace").encode()
    if len(value) > PEM_SIZE_MAX:
        raise ValueError("it is larger than 64 KiB")
    chain = re.findall(BLOCK % {b"kind": b"CERTIFICATE"}, value)
    keys = re.findall(BLOCK % {b"kind": b"(?:RSA |EC )?PRIVATE KEY"}, value)
    if not chain or not keys:
        raise ValueError("it needs a certificate and an unencrypted key, in PEM")
    certificate = parse(b"".join(line.strip() + b"\n" for block in chain + keys[:1] for line in block.splitlines() if line.strip()))
    if not certificate.covers(host):
        raise ValueError(f"its first certificate is not for {host}")
    if certificate.expires < time.time():
        raise ValueError("its certificate has expired")
    try_in_haproxy({"site/secret": certificate.pem})
    return verify(certificate)


class Secret:
    """The secret that a route names as its `certificate`. A thread reads it again and again."""

    def __init__(self, host: str, name: str, fetch: Callable[[], bytes | None]) -> None:
        self.host, self.name, self.fetch = host, name, fetch
        self.certificate: Certificate | None = None
        self.problem = ""
        self.value: bytes | None = None
        self.named_at = self.read_at = time.monotonic()
        self.reading = READERS.submit(self.read)

    def read(self) -> None:
        try:
            value = self.fetch()
            if value is None:
                self.value = None
                raise ValueError(f"it does not exist. Store it with: mesos secret set {self.name} < FILE")
            if value != self.value:
                self.value = value
                self.certificate, self.problem = read_secret(value, self.host), ""
        except ValueError as error:
            self.problem = f"The secret {self.name} cannot be used: {error}"
        except OSError:
            self.value = None  # the next try checks it anew

    def refresh(self) -> None:
        is_being_fixed = self.problem and time.monotonic() - self.named_at < FIXING_S
        if self.reading.done() and time.monotonic() - self.read_at > (2 if is_being_fixed else SECRET_POLL_S):
            self.read_at, self.reading = time.monotonic(), READERS.submit(self.read)


class Site:
    """The option `certificate`: a file or a directory on this node."""

    def __init__(self) -> None:
        self.files: dict[str, bytes] = {}  # below site/
        self.certificates: list[Certificate] = []
        self.problem = ""
        self.seen: object = None

    def refresh(self) -> None:
        if not ENV["CERTIFICATE"]:
            return
        try:
            self.load(pathlib.Path(ENV["CERTIFICATE"]))
        except (OSError, ValueError) as error:
            self.seen = None if isinstance(error, OSError) else self.seen
            self.problem = f"The file {ENV['CERTIFICATE']} on {ENV['HOST']} cannot be used: {error}"

    def load(self, place: pathlib.Path) -> None:
        if place.is_dir():
            paths = {path.name: path for path in place.iterdir() if path.is_file() and not path.name.startswith(".")}
        else:
            beside = {"certificate" + end: pathlib.Path(f"{place}{end}") for end in SIDE_FILES}
            paths = {"certificate": place, **{name: path for name, path in beside.items() if path.exists()}}
        seen = {name: (path.stat().st_ino, path.stat().st_size, path.stat().st_ctime_ns) for name, path in paths.items()}
        if seen == self.seen:
            return
        self.seen = seen
        files = {"site/" + name: path.read_bytes() for name, path in paths.items()}
        if not files:
            raise ValueError("it is an empty directory")
        try_in_haproxy(files)
        self.certificates = [verify(parse(pem)) for name, pem in files.items() if ENV["INGRESS"] and not name.endswith(SIDE_FILES)]
        self.files, self.problem = files, ""

    def find(self, host: str) -> Certificate | None:
        """HAProxy prefers the exact name to a wildcard."""
        return max((one for one in self.certificates if one.covers(host)), key=lambda one: host in one.names, default=None)
