# SPDX-License-Identifier: Apache-2.0
"""What one process of HAProxy serves, and the text of its configuration.

An HTTP request passes HAProxy twice. The frontend `names` keeps the client's connection, and sends each request over a new connection
to the frontend `routes`, which chooses the app. That has two reasons:

- If an app closes without a response, HAProxy 2.6.12 answers 502 only on a new HTTP/1 connection. On others it tells the client to repeat
  the request, even a POST.
- A backend has one limit for all its retries. The app's backend retries refused connections often, and `relay` repeats a request once.

`names` has all HTTP ports, and at most half of the connections. So its waiting requests never keep `routes` from accepting.
"""

from __future__ import annotations

import hashlib
import math
import os
import pathlib
from typing import NamedTuple

from task import ENV, join

# The file of the network namespace from which private instances are reached. It takes root, and a node with a bridge.
NETWORK = ENV.get("MESOS_INGRESS_NETWORK", "") if os.geteuid() == 0 else ""
CHECK = " check inter 2s fall 3 rise 1"
DASHBOARD = "dashboard"  # its backend
RELAY = "relay.sock"  # leads from the public frontends to `routes`
PRIVATE = "p"  # begins the name of a slot for a private instance


class Server(NamedTuple):
    ip: str
    port: int
    is_private: bool = False


class Backend(NamedTuple):
    """One port of an app, with the routes that lead there."""

    name: str
    routes: tuple[str, ...]  # prefixes of "HOST/PATH?"
    redirect: int  # the status that sends plain requests to HTTPS, or 0
    mode: str = "http"
    balance: str = "hash rand"
    is_checked: bool = True
    port: int = 0  # its service port here, or 0
    timeout: int = 0  # in seconds, for its servers' silence; 0: the option's
    is_sticky: bool = False
    location: str = ""  # the origin to which it redirects all requests, or ""
    owner: str = ""  # of its routes


class Setup(NamedTuple):
    """All that takes a new process to change."""

    backends: list[Backend]
    masters: list[tuple[str, str]]  # the name and address of each, for the dashboard
    authorities: str  # of the masters' certificates
    site_files: dict[str, bytes]  # of the option `certificate`
    certificates: dict[str, bytes]  # host name -> PEM
    challenged: list[str]  # the host names whose ACME challenges it answers
    thumbprint: str  # of the ACME account
    exact: tuple[str, ...] = ()  # the host names that no wildcard may serve; none without a wildcard


Servers = dict[str, set[Server]]  # by the backend's name

# A question mark ends the key of a request, so that "/api?" matches /api but not /apiary.
HEAD = """global
  stats socket unix@{name}.sock mode 600 level admin
  stats timeout 1m
  maxconn {all_connections}
  no strict-limits
  nbthread {threads}
  hard-stop-after 1h
  crt-base {files}
  {grace}
defaults
  maxconn {CONNECTIONS}
  timeout connect 1s
  timeout check 1s
  timeout client {TIMEOUT}s
  timeout server {TIMEOUT}s
  timeout tunnel 1h
  timeout http-request 30s
  timeout http-keep-alive 5s
  retries {RETRIES}
  option redispatch 2
frontend health
  mode http
  bind fd@{health}
  monitor-uri /_haproxy_health_check
frontend names
  mode http
  option idle-close-on-response
  bind fd@{http}
  {https}
{port_binds}{http_rules}  http-request return status 400 if {{ var(txn.host) -m sub / }}
  acl challenged var(txn.host) -m str -f {files}/challenged
  acl challenge path_reg '^/[.]well-known/acme-challenge/[-_A-Za-z0-9]+$'
  http-request return status 200 content-type text/plain lf-string %[path,field(-1,/)].{thumbprint} if challenged challenge
backend relay
  mode http
  option http-server-close
  timeout server 25h
  retries 1
  retry-on conn-failure 502
  http-request disable-l7-retry unless {{ method GET HEAD OPTIONS PUT DELETE }}
  server routes unix@{relay_path} send-proxy-v2
frontend routes
  mode http
  maxconn {all_connections}
  bind fd@{relay} accept-proxy
{request}  http-request set-var(txn.site) var(txn.host)
  {wildcards}
{port_routes}  use_backend %[var(txn.site),concat(,txn.path,?),map_beg({name}.map)]
  default_backend unknown
backend unknown
  mode http
  http-request return status 404
backend patient
  stick-table type string len 16 size 100k expire 2h store conn_cur
"""
# A host gets a wildcard's routes only if it has none of its own, and no other owner.
WILDCARDS = "http-request set-var(txn.site) var(txn.host),regsub(^[^.]+,*) if !{{ var(txn.host) -m str -f {files}/exact }}"
# Both passes have these.
REQUEST = """  http-request set-var(txn.host) req.hdr(host),field(1,:),lower
  http-request set-var(txn.path) path
"""
# Only a trusted proxy may say who the client is. CGI and its heirs read "_" in a header's name as "-".
FORWARDING = """  acl is_proxy {condition}
  http-request del-header '^(forwarded|x.forwarded(..+)?|x.real.ip|(x.|x.cluster.|true.)?client.ip|cf.connecting.ip)$' -m reg if !is_proxy
  http-request set-header X-Real-IP %[src] if !is_proxy
  http-request set-header X-Forwarded-Host %[req.fhdr(host)] if !is_proxy
  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]
  http-request set-header X-Forwarded-Port %[dst_port]
"""
# Apache's vhost_combined, and then the milliseconds and HAProxy's termination state. Queries may have secrets, so they are left out.
# A client's text is cut and escaped, so that it stays in its field. The level keeps HAProxy's own messages out.
ESCAPE = r"json,regsub(\\\\/,/,g)"  # HAProxy's `json` also escapes each slash, and Apache does not
ACCESS_LOG = f"""  log stdout len 4096 format raw local0 crit
  http-request set-log-level crit
  http-request set-var(txn.referer) req.fhdr(referer),field(1,?),bytes(0,120)
  http-request set-var(txn.agent) req.fhdr(user-agent),bytes(0,160)
  log-format '%[var(txn.host),bytes(0,253),url_enc]:%fp %ci - - [%trg] "%HM %[var(txn.path),bytes(0,200),{ESCAPE}] %HV" %ST %B \
"%[var(txn.referer),{ESCAPE}]" "%[var(txn.agent),{ESCAPE}]" %Ta %ts'
"""
# HAProxy waits before a retry only if it stays with a server, and only balancing by a hash lets it
# stay. So "random" is the hash of a random number, and every other retry waits a second. In that
# time this program learns of the tasks that replace the killed ones.
BACKEND = """backend {name}
  mode {mode}
  balance {balance}
  hash-type consistent
"""
HTTP = """  option http-server-close
  option forwardfor
"""
# Requests that wait long must not take all of the balancer's connections from the other sites. All such routes of an owner count together.
PATIENT = """  http-request track-sc0 str({key}) table patient
  http-request return status 503 if {{ sc0_conn_cur gt {share} }}
"""
# The cookie's value is a hash of the server's address, so it is the same at all balancers. Apps may share a host, so each has its own name.
STICKY = """  cookie meseta_{key} insert indirect nocache httponly dynamic attr SameSite=Lax{secure}
  dynamic-cookie-key {key}
"""
# Only the leader is ready, and nothing but its portal is exposed. A master holds a body in memory before it knows who asks.
# Here, connecting includes the TLS handshake.
PORTAL = """  http-request return status 413 if {{ req.hdr_val(content-length) gt 1048576 }} || {{ req.hdr(transfer-encoding) -m found }}
  http-request set-path /portal%[path]
  timeout connect 2s
  timeout server 1h
  option httpchk
  http-check send meth GET uri /portal/ready ver HTTP/1.1 hdr Host {host}
  http-check expect status 200
  timeout check 10s
  default-server ssl verify required ca-file {files}/ca.pem init-addr libc,none check inter 1s rise 1 on-marked-down shutdown-sessions
"""


def make_origin(host: str, has_tls: bool) -> str:
    scheme, port, usual = ("https", ENV["HTTPS_PORT"], "443") if has_tls else ("http", ENV["HTTP_PORT"], "80")
    return f"{scheme}://{host}" + ("" if port == usual else ":" + port)


def make_slots(backend: Backend, servers: set[Server]) -> str:
    check = CHECK if backend.is_checked else ""
    public = [join(one.ip, one.port) for one in sorted(servers) if not one.is_private]
    private = [join(one.ip, one.port) for one in sorted(servers) if one.is_private]
    if NETWORK:  # HAProxy 2.6 cannot add a server in a namespace later, so these wait for an update's instances
        private += ["127.0.0.1:1 disabled"] * (len(private) + 4)
    namespace = f"'../../..{NETWORK}'"  # HAProxy looks in /var/run/netns
    lines = [f"  server s{at} {server}{check}\n" for at, server in enumerate(public)]
    lines += [f"  server {PRIVATE}{at} {server}{check} namespace {namespace}\n" for at, server in enumerate(private)]
    return "".join(lines)


def make_backend(backend: Backend) -> str:
    text = BACKEND.format(**backend._asdict()) + (HTTP if backend.mode == "http" else "")
    if backend.timeout:
        text += f"  timeout server {backend.timeout}s\n"
    if backend.timeout > int(ENV["TIMEOUT"]):
        text += PATIENT.format(key=hashlib.sha256(backend.owner.encode()).hexdigest()[:16], share=math.ceil(int(ENV["CONNECTIONS"]) / 4))
    if backend.is_sticky:
        text += STICKY.format(key=hashlib.sha256(backend.name.encode()).hexdigest()[:12], secure=" secure" if backend.redirect else "")
    if backend.location:
        text += f"  http-request redirect code 308 location {backend.location}%[pathq]\n"
    elif backend.redirect:
        origin = make_origin("%[req.hdr(host),field(1,:)]", True)
        text += f"  http-request redirect code {backend.redirect} location {origin}%[pathq] unless {{ req.hdr(x-forwarded-proto) https }}\n"
    return text


def make_http_rules() -> str:
    proxies = ENV["TRUSTED_PROXIES"].replace(",", " ").strip()
    text = REQUEST + FORWARDING.format(condition="src " + proxies if proxies else "always_false")
    return text + (ACCESS_LOG if ENV["ACCESS_LOG"] == "true" else "") + "  default_backend relay\n"


def make_wildcard(host: str) -> str:
    return "*." + host.partition(".")[2]


def make_crt_list(setup: Setup) -> str:
    """A certificate is served for its own host alone, whatever other names it has."""
    filters = {host: host for host in setup.certificates}
    for host in setup.exact:
        if host not in filters and make_wildcard(host) in filters:
            filters[make_wildcard(host)] += " !" + host
    return "".join(f"{at}.pem {words}\n" for at, words in enumerate(filters.values()))


def make_files(setup: Setup) -> dict[str, bytes]:
    """The files that HAProxy reads only at its start."""
    pems = {f"{at}.pem": pem for at, pem in enumerate(setup.certificates.values())}
    texts = {"crt-list": make_crt_list(setup), "exact": "".join(host + "\n" for host in setup.exact),
             "challenged": "".join(host + "\n" for host in setup.challenged), "ca.pem": setup.authorities}
    return {**setup.site_files, **pems, **{name: text.encode() for name, text in texts.items()}}


def make_map(setup: Setup) -> str:
    routes = {route: backend.name for backend in setup.backends for route in backend.routes}
    return "".join(f"{route} {name}\n" for route, name in sorted(routes.items(), reverse=True))


def make_config(name: str, setup: Setup, servers: Servers, fds: dict[str | int, int], files: pathlib.Path) -> str:
    """`fds` has the listening sockets, by name or service port. `files` has those of make_files."""
    https = ""
    if "https" in fds:
        https = f"bind fd@{fds['https']} ssl {'crt site' if setup.site_files else 'strict-sni'} crt-list {files}/crt-list"
        https += " alpn h2,http/1.1" if ENV["HTTP2"] == "true" else ""
    on_ports = [backend for backend in setup.backends if backend.port and backend.mode == "http"]
    text = HEAD.format(
        name=name, health=fds["health"], http=fds["http"], https=https, files=files, thumbprint=setup.thumbprint,
        threads=min(64, math.ceil(float(ENV["MARATHON_APP_RESOURCE_CPUS"]))), grace="grace 45s" if NETWORK else "",  # see Proxy.retire
        http_rules=make_http_rules(), wildcards=WILDCARDS.format(files=files) if setup.exact else "",
        relay=fds["relay"], relay_path=RELAY, request=REQUEST, all_connections=2 * int(ENV["CONNECTIONS"]),
        port_binds="".join(f"  bind fd@{fds[one.port]}\n" for one in on_ports),
        port_routes="".join(f"  use_backend {one.name} if {{ dst_port {one.port} }}\n" for one in on_ports),
        CONNECTIONS=ENV["CONNECTIONS"], TIMEOUT=ENV["TIMEOUT"], RETRIES=ENV["RETRIES"])
    for backend in setup.backends:
        text += make_backend(backend)
        if backend.name != DASHBOARD:
            text += make_slots(backend, servers[backend.name])
        elif setup.masters:
            text += PORTAL.format(files=files, host=backend.routes[0].rstrip("/"))
            text += "".join(f"  server m{at} {address} verifyhost '{master}'\n" for at, (master, address) in enumerate(setup.masters))
        if backend.port and backend.mode == "tcp":
            text += f"frontend port:{backend.port}:in\n  mode tcp\n  bind fd@{fds[backend.port]}\n  default_backend {backend.name}\n"
    return text
