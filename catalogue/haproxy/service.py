# SPDX-License-Identifier: Apache-2.0
"""Requests to the leading mesos-marathon, and its stream of events."""

from __future__ import annotations

import json
import math
import os
import select
import subprocess
import time
import urllib.parse
from collections.abc import Callable

from task import ENV, Json

POLL_S = 10  # a passed readiness check has no event
SILENCE_S = 25  # the service sends an empty line every ten seconds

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


def curl(way: Way, path: str, *flags: str) -> subprocess.Popen[bytes]:
    """The token stays off the command line, which others can read."""
    reader, writer = os.pipe()
    os.write(writer, b'header = "Authorization: Bearer %s"\n' % ENV["MARATHON_PACKAGE_TOKEN"].encode())
    os.close(writer)
    command = ["curl", "-fsS", "-g", "-K", f"/dev/fd/{reader}", "--connect-timeout", "3", *way[1], *flags, way[0] + "/package" + path]
    process = subprocess.Popen(command, pass_fds=[reader], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
    os.close(reader)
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
        request, body = ["/v2/endpoints"], b""
        if ENV["INGRESS"]:
            request = ["/v2/ingress", "-H", "Content-Type: application/json", "-H", "Expect:", "--data-binary", "@-"]
            body = json.dumps(report).encode()
        why = b"its address is not known"
        for way in self.ways:
            text, why = curl(way, *request, "--max-time", "10").communicate(body)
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
            output = process.communicate()[0]
            if output.endswith(b"404"):
                return None
            if process.returncode == 0 and output.endswith(b"200"):
                return output[:-3]
        raise OSError("the masters do not answer")

    def wait(self, has_news: Callable[[], bool]) -> None:
        """Returns when the apps may have changed, or the caller has news. A new stream begins with an event, so none is missed."""
        if self.stream is None and self.ways:
            self.stream = curl(self.ways[0], "/v2/events", "--no-buffer", "-H", "Accept: text/event-stream")
            self.heard_at = time.monotonic()
        until = time.monotonic() + POLL_S
        while self.stream is not None and self.stream.stdout is not None and time.monotonic() < until:
            if self.follow() or has_news():
                return
            if select.select([self.stream.stdout], [], [], 0.5)[0]:
                data = self.stream.stdout.read(1 << 20)
                self.heard_at = time.monotonic() if data else -math.inf
                if data.strip():
                    return
            if time.monotonic() - self.heard_at > SILENCE_S:
                self.close()
        if self.stream is None:
            time.sleep(0.5)
