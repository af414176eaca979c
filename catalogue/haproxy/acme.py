# SPDX-License-Identifier: Apache-2.0
"""Orders certificates with lego.

The answer to an HTTP-01 challenge is its token and the thumbprint of the account's key. All balancers share that key, so each answers
without knowing of the order, and nobody reads lego's web root.
"""

from __future__ import annotations

import contextlib
import json
import re
import subprocess
import sys
import time

import order
from task import ENV, Json, log, private_files

ORDER_S = 180


def find_error(output: str) -> str:
    """lego's last message, or only the CA's words in it. lego 5 writes lines of JSON, and lego 4 begins each message with a date."""
    try:
        message = str(json.loads(output.splitlines()[-1])["error"])
    except (IndexError, KeyError, TypeError, ValueError):
        message = re.split(r"^\d+/\d+/\d+ [\d:]+ ", output, flags=re.M)[-1]
    message = " ".join(message.split())
    return message.split("urn:ietf:params:acme:error:")[-1].replace(" :: ", ": ").encode("ascii", "replace").decode()[:600].rstrip(".")


class Order:
    """One run of lego. A renewal is a new order, so lego needs no files of an earlier run."""

    def __init__(self, host: str, key: str) -> None:
        self.host, self.deadline = host, time.monotonic() + ORDER_S
        with contextlib.ExitStack() as stack:
            self.directory = stack.enter_context(private_files({order.ACCOUNT_KEY: key.encode()}))
            with open(self.directory / "log", "wb") as output:
                self.process = subprocess.Popen([sys.executable, "-B", order.__file__, host], cwd=self.directory, stdin=subprocess.DEVNULL,
                                                stdout=output, stderr=output)
            self.cleanup = stack.pop_all()

    def poll(self) -> Json | None:
        """Returns the outcome, once there is one."""
        if self.process.poll() is None:
            return {"error": f"the CA has not finished within {ORDER_S} seconds"} if time.monotonic() > self.deadline else None
        if self.process.returncode == 0 and (self.directory / order.CHAIN).exists():
            pem = "".join((self.directory / name).read_text(encoding="ascii") for name in (order.CHAIN, order.SITE_KEY))
            return {"pem": pem, "issuer": ENV["ACME_URL"]}
        return {"error": find_error((self.directory / "log").read_text(encoding="utf-8", errors="replace")) or "lego was killed"}

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.cleanup.close()


class Account:
    """The cluster's ACME account, and this balancer's order. The service keeps the first key that a balancer proposes."""

    def __init__(self) -> None:
        self.proposal = order.make_key() if ENV["EMAIL"] else ""
        self.key = self.thumbprint = ""
        self.order: Order | None = None
        self.outcome: Json | None = None  # until the service has it

    def finish(self, host: str, outcome: Json) -> None:
        log(f"The order for {host} has " + ("failed: " + outcome["error"] if "error" in outcome else "succeeded"))
        self.outcome = {"host": host, **outcome}
        self.close()

    def report(self) -> Json:
        if self.order is not None and (outcome := self.order.poll()) is not None:
            self.finish(self.order.host, outcome)
        return {"canOrder": bool(ENV["EMAIL"]), "accountKey": self.proposal, "ordering": self.order.host if self.order else "",
                "outcome": self.outcome}

    def take(self, answer: Json) -> None:
        """`answer` is the response to the last report."""
        self.outcome = None
        self.proposal = "" if "accountKey" in answer else self.key or self.proposal
        if answer.get("accountKey", self.key) != self.key:
            self.key, self.thumbprint = answer["accountKey"], order.make_thumbprint(answer["accountKey"])
        if "order" in answer:
            try:
                self.order = Order(answer["order"], self.key)
            except OSError as error:
                self.finish(answer["order"], {"error": f"lego cannot run on {ENV['HOST']}: {error.strerror}"})

    def close(self) -> None:
        if self.order is not None:
            self.order.close()
        self.order = None
