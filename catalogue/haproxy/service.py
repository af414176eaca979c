# SPDX-License-Identifier: Apache-2.0
"""Requests to the leading mesos-marathon, and its stream of events."""

from __future__ import annotations

import contextlib
import json
import math
import select
import subprocess
import tempfile
import time
import urllib.parse
from collections.abc import Callable, Sequence

from task import ENV, Json

POLL_S = 10  # the service forgets a balancer that does not report
SILENCE_S = 25  # the service sends an empty line every ten seconds
SETTINGS_SIZE_MAX = 100_000  # curl 7 refuses a line of more than 100 KiB

Way = tuple[str, list[str]]  # a URL, and curl's flags for it


def read_contact() -> list[str]:
    try:
        with open(ENV["MESOS_FRAMEWORK_CONTACT_FILE"], encoding="utf-8") as file:
            return file.read().split()
    except (KeyError, OSError):
        return ENV.get("MESOS_FRAMEWORK_CONTACT", "").split()


def list_ways(contact: list[str]) -> list[Way]:
    """The ways to the service, as ask_service in service.sh tries them."""
    urls = [url for url in contact if url.startswith("http")]
    ways = [(url, ["--insecure", "--pinnedpubkey", contact[-1]] if url.startswith("https:") else []) for url in urls]
    return ways + ([(ENV["SERVICE"], [])] if ENV.get("SERVICE") else [])


def start_curl(way: Way, path: str, flags: Sequence[str], settings: str = "-") -> subprocess.Popen[bytes]:
    """The token is in the file `settings`, since others can read a command line. Ubuntu's AppArmor keeps curl from /dev/fd and /dev/shm."""
    command = ["curl", "-fsS", "-g", "-K", settings, "--connect-timeout", "3", *way[1], *flags, way[0] + "/package" + path]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)


def make_token_line() -> bytes:
    return b'header = "Authorization: Bearer %s"\n' % ENV["MARATHON_PACKAGE_TOKEN"].encode()


def curl(way: Way, path: str, *flags: str, body: Json | None = None) -> subprocess.CompletedProcess[bytes]:
    """A body has keys, which must not reach a disk. If it is too long for the settings, the token takes a temporary file."""
    text = json.dumps(body)
    data = make_token_line() + (f"data-binary = {json.dumps(text)}\n".encode() if body is not None else b"")
    with contextlib.ExitStack() as stack:
        if len(data) <= SETTINGS_SIZE_MAX:
            process = start_curl(way, path, flags)
        else:
            file = stack.enter_context(tempfile.NamedTemporaryFile(prefix="mesos-haproxy-", dir="/tmp", buffering=0))
            file.write(make_token_line())
            process, data = start_curl(way, path, [*flags, "--data-binary", "@-"], file.name), text.encode()
        output, errors = process.communicate(data)
    return subprocess.CompletedProcess(process.args, process.returncode, output, errors)


def open_stream(way: Way) -> subprocess.Popen[bytes]:
    process = start_curl(way, "/v2/events", ["--no-buffer", "-H", "Accept: text/event-stream"])
    assert process.stdin is not None
    with process.stdin, contextlib.suppress(BrokenPipeError):
        process.stdin.write(make_token_line())
    process.stdin = None
    return process


class Service:
    def __init__(self) -> None:
        self.contact: list[str] | None = None
        self.stream: subprocess.Popen[bytes] | None = None
        self.ways: list[Way] = []  # the way that has worked last comes first
        self.heard_at = 0.0

    def close(self) -> None:
        if self.stream is not None:
            self.stream.kill()
            self.stream.communicate()
        self.stream = None

    def follow(self) -> bool:
        """Returns whether the service has moved."""
        contact = read_contact()
        if contact == self.contact:
            return False
        self.close()
        self.contact, self.ways = contact, list_ways(contact)
        return True

    def exchange(self, report: Json) -> Json:
        """Returns what to serve, or raises OSError. Only the ingress sends its report."""
        self.follow()
        request, body = ["/v2/endpoints"], None
        if ENV["INGRESS"]:
            request, body = ["/v2/ingress", "-H", "Content-Type: application/json", "-H", "Expect:"], report
        why = b"its address is not known"
        for way in self.ways:
            done = curl(way, *request, "--max-time", "10", body=body)
            text, why = done.stdout, done.stderr
            try:
                answer: Json = json.loads(text.decode(errors="replace"))
            except ValueError:
                answer = {}
            if "apps" in answer:
                return answer
            self.ways = [*self.ways[1:], way]
        raise OSError(why.decode(errors="replace").split("\n")[0].partition(" after ")[0])  # without curl's milliseconds

    def read_secret(self, owner: str, name: str) -> bytes | None:
        """Returns None if there is no such secret, and raises OSError if that is not known. Any thread may call it."""
        path = "/v2/ingress/secret?" + urllib.parse.urlencode({"owner": owner, "name": name})
        for way in self.ways:
            process = curl(way, path, "--max-time", "5", "--write-out", "%{http_code}")
            output = process.stdout
            if output.endswith(b"404"):
                return None
            if process.returncode == 0 and output.endswith(b"200"):
                return output[:-3]
        raise OSError("the masters do not answer")

    def wait(self, has_news: Callable[[], bool], pause_s: float) -> None:
        """Returns when the apps may have changed, or the caller has news. A new stream begins with an event, so none is missed."""
        if self.stream is None and self.ways:
            self.stream = open_stream(self.ways[0])
            self.heard_at = time.monotonic()
        until = time.monotonic() + POLL_S
        while self.stream is not None and self.stream.stdout is not None and time.monotonic() < until:
            if self.follow() or has_news():
                return
            if select.select([self.stream.stdout], [], [], pause_s)[0]:
                data = self.stream.stdout.read(1 << 20)
                self.heard_at = time.monotonic() if data else -math.inf
                if data.strip():
                    return
            if time.monotonic() - self.heard_at > SILENCE_S:
                self.close()
        if self.stream is None:
            time.sleep(0.5)
