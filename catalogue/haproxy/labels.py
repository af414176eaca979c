# SPDX-License-Identifier: Apache-2.0
"""marathon-lb's labels. They are users' text: a label reaches the configuration only if it matches its pattern in LABELS."""

from __future__ import annotations

import re

from config import Backend
from task import ENV, Json

GROUPS = set(ENV["GROUP"].replace(",", " ").split())
HOST = r"[A-Za-z0-9_.-]{1,253}"
PATH = r"/[A-Za-z0-9/._~%:@=+-]{0,200}"
BOOLEAN = r"(?i:true|false|yes|no|t|f|y|n|1|0)"
LABELS = {  # HAPROXY_<index of the port>_<key>
    "GROUP": r".*",
    "ENABLED": BOOLEAN,
    "PORT": r"[0-9]{1,5}",
    "MODE": r"http|tcp",
    "VHOST": r"%s( *, *%s){0,99}" % (HOST, HOST),
    "PATH": r"%s( +%s){0,19}" % (PATH, PATH),
    "BALANCE": r"random|source|roundrobin|leastconn",
    "REDIRECT_TO_HTTPS": BOOLEAN,
}
# Published definitions leave these empty where they want the default.
MAY_BE_EMPTY = ("VHOST", "PATH", "PORT", "MODE", "BALANCE", "REDIRECT_TO_HTTPS")
# Without these, an app would be open to more clients than it has asked for.
GUARDS = ("AUTH", "BACKEND_NETWORK_ALLOWED_ACL", "BIND_ADDR", "SSL_CERT")


def is_true(text: str) -> bool:
    return text[0] in "tTyY1"


def read_backend(app: Json, index: int, problems: set[str]) -> Backend | None:
    """Returns what the labels ask for that port, or None if it is not served."""
    prefix = "HAPROXY_%d_" % index
    given = {key[len(prefix):]: value.strip() for key, value in app["labels"].items() if key.startswith(prefix)}
    given = {key: value for key, value in given.items() if value or key not in MAY_BE_EMPTY}
    groups = set(given.get("GROUP", app["labels"].get("HAPROXY_GROUP", "")).replace(",", " ").split())
    if not (groups if "*" in GROUPS else groups & GROUPS):
        return None
    for key, value in sorted(given.items()):
        label = "%s: the label %r" % (app["id"], prefix + key[:100])
        if key in GUARDS or (key in LABELS and not re.fullmatch(LABELS[key], value)):
            fault = "is not supported" if key in GUARDS else "cannot be %r" % value[:100]
            problems.add("%s %s, so that port is not served" % (label, fault))
            return None
        if key not in LABELS:
            problems.add("%s is not supported, and is ignored" % label)
    if not is_true(given.get("ENABLED", "true")):
        return None
    mode = given.get("MODE", "http" if "VHOST" in given else "tcp")
    hosts = given.get("VHOST", "").lower().replace(",", " ").split()
    if hosts and mode == "tcp":
        problems.add("%s: %sVHOST is ignored in the mode tcp" % (app["id"], prefix))
    redirects = mode == "http" and is_true(given.get("REDIRECT_TO_HTTPS", "false"))
    if redirects and not ENV["CERTIFICATE"]:
        problems.add("%s: %sREDIRECT_TO_HTTPS needs the option certificate, so that port is not served" % (app["id"], prefix))
        return None
    balance = given.get("BALANCE", "random").replace("random", "hash rand")
    routes = {host + path for host in hosts for path in given.get("PATH", "/").split() if mode == "http"}
    return Backend("%s:%d" % (app["id"][1:].replace("/", "_"), index), tuple(sorted(routes)), 301 if redirects else 0, mode, balance,
                   app["hasHealthChecks"], int(given.get("PORT", app["servicePorts"][index])))
