# SPDX-License-Identifier: Apache-2.0
"""The certificate of each host name, and what the balancer reports about that name."""

from __future__ import annotations

import contextlib
import functools
import time
from typing import NamedTuple

from certificates import Certificate, Secret, Site, parse
from config import NETWORK, Setup, make_origin
from plan import list_admitted, list_routes, name_backend
from service import Service
from task import ENV, Json

RENEWAL_SHARE = 1 / 3  # of its life is left when a certificate is renewed
WARNING_SHARE = 1 / 10  # likewise, when people are told to replace it
CLOCK_SKEW_S = 300
NO_SOURCE = "It has no certificate. An admin lets the ingress order them with: mesos package update haproxy --set email=ADDRESS"
NO_WILDCARD = "The ingress orders no wildcard certificate. Store your own as a secret, and name it as the route's `certificate`"
LEFT_OUT = {  # each goes on from "The balancer on NODE"
    "memory": "has no memory for this route. Remove others, or ask an admin for: mesos package update haproxy --set mem=MB",
    "load": "leaves this route out, since HAProxy refuses it. The balancer's stderr says why",
}


class Choice(NamedTuple):
    certificate: Certificate | None = None
    problem: str = ""
    is_of_site: bool = False
    is_ordered: bool = False


def explain_outage(host: Json, route: Json) -> str:
    """Goes on from "The balancer on NODE"."""
    endpoints = [endpoint for task in route["tasks"] if task.get("ready", True) for endpoint in task["endpoints"] if endpoint]
    if host["isDashboard"]:
        return "reaches no leading master of a secure cluster"
    if not endpoints:
        return "knows no ready instance"
    if "private" in endpoints[0] and not NETWORK:
        return "has no private network. Its node needs the feature `bridge`"
    return f"cannot connect to port {endpoints[0]['port']} of any instance. The app must listen there, on 0.0.0.0"


class Host:
    def __init__(self, name: str, site: Site) -> None:
        self.name, self.site = name, site
        self.wanted: Json = {}  # as the service has sent it
        self.secret: Secret | None = None
        self.ordered: Certificate | None = None
        self.issued_at, self.issuer = 0, ""

    def take(self, wanted: Json, service: Service) -> None:
        former = self.choose().certificate if self.wanted else None
        self.wanted = wanted
        name = min((route["secret"] for route in list_admitted(wanted) if "secret" in route), default=None)
        if name != (self.secret.name if self.secret else None):
            self.ordered = self.ordered or former  # it serves until the new source has a certificate
            self.secret = Secret(self.name, name, functools.partial(service.read_secret, wanted["owner"], name)) if name else None
        if "ordered" in wanted:
            self.issued_at, self.issuer = wanted["ordered"]["issuedAt"], ""
            with contextlib.suppress(KeyError, ValueError):  # without an issuer, an order is due
                self.ordered, self.issuer = parse(wanted["ordered"]["pem"].encode()), wanted["ordered"]["issuer"]

    def choose(self) -> Choice:
        if not any(route["tls"] for route in list_admitted(self.wanted)):
            return Choice()
        if self.secret is not None:
            return Choice(self.secret.certificate or self.ordered, self.secret.problem)
        if (certificate := self.site.find(self.name)) is not None:
            return Choice(certificate, self.site.problem, is_of_site=True)
        if self.name.startswith("*"):
            return Choice(self.ordered, NO_WILDCARD)
        return Choice(self.ordered, is_ordered=True) if ENV["EMAIL"] else Choice(self.ordered, NO_SOURCE)

    def report_certificate(self, running: Setup) -> Json:
        certificate, problem, is_of_site, is_ordered = self.choose()
        is_due = certificate is None or certificate.is_in_last(RENEWAL_SHARE) or self.issuer != ENV["ACME_URL"]
        report: Json = {"issuedAt": self.issued_at, "acme": self.name in running.challenged, "due": is_due, "problem": problem}
        if certificate is None:
            return report
        is_loaded = running.site_files == self.site.files if is_of_site else running.certificates.get(self.name) == certificate.pem
        is_valid = certificate.expires > time.time()
        if not is_ordered and certificate.starts > time.time() + CLOCK_SKEW_S:
            return {**report, "problem": time.strftime("Its certificate is not valid before %F %R UTC", time.gmtime(certificate.starts))}
        if certificate.chain_error:
            report["warning"] = (f"Clients may refuse its certificate: {certificate.chain_error}. "
                                 "Append its intermediate certificates, or give clients its CA")
        if is_loaded and is_valid:
            report["expiresAt"] = certificate.expires * 1000
        if not problem and not is_ordered and certificate.is_in_last(WARNING_SHARE):
            source = f"the secret {self.secret.name}" if self.secret else f"{ENV['CERTIFICATE']} on {ENV['HOST']}"
            report["problem"] = f"Its certificate {'expires soon' if is_valid else 'has expired'}. Replace {source}"
        return report

    def report(self, running: Setup, working: set[str]) -> Json:
        """`working` has the names of the running backends that reach a server."""
        routes = {}
        for route in list_routes(self.wanted):
            routes[route["path"]] = {"url": make_origin(self.name, route["tls"]) + route["path"].rstrip("/"), "version": route["version"]}
            if "leftOut" in route:
                routes[route["path"]].update(leftOut=route["leftOut"], problem=LEFT_OUT[route["leftOut"]])
            elif name_backend(self.wanted, route) not in working:
                routes[route["path"]]["problem"] = explain_outage(self.wanted, route)
        return {**self.report_certificate(running), "routes": routes}
