# SPDX-License-Identifier: Apache-2.0
"""Keeps HAProxy in step with mesos-marathon: after each event it reads the apps' endpoints again.

Tasks come and go through HAProxy's command socket. So a request that is being retried finds the new
tasks. Only a change of routes starts a new HAProxy, and the old one then finishes its requests.

This program owns the listening sockets. So no connection is refused between two HAProxys, and a
port that is taken hurts only the app that asks for it. Labels are users' text: a label reaches the
configuration only if it matches its pattern in LABELS.
"""

import collections
import ipaddress
import json
import math
import os
import re
import select
import signal
import socket
import subprocess
import sys
import time

ENV = os.environ
PORT_MIN, PORT_MAX = map(int, ENV["SERVICE_PORTS"].split())
GROUPS = set(ENV["GROUP"].replace(",", " ").split())
PORTS_MAX = 500  # service ports that are open at a time
POLL_S = 10  # a passed readiness check has no event
SILENCE_S = 25  # the service sends an empty line every ten seconds
CHANGE_S = 2  # HAProxy 3 changes an address a moment after its answer
CHECK = " check inter 2s fall 3 rise 1"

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

# One port of an app. `port` is None if it has no service port here; `routes` are "host/path".
Backend = collections.namedtuple("Backend", "name mode balance is_checked redirects port routes")
# What HAProxy calls a server. `server` is (ip, port); a slot that is not open is free for another task.
Slot = collections.namedtuple("Slot", "server is_open is_checked")
IN_MAINTENANCE, CHECK_ENABLED = 0x01, 0x04  # bits of srv_admin_state and srv_check_state


def log(text):
    print(time.strftime("%Y-%m-%d %H:%M:%S"), text, file=sys.stderr, flush=True)


def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def fail(text):
    write("mesos-failure.txt", text)
    sys.exit(text)


def join(host, port):
    return "%s:%s" % ("[%s]" % host if ":" in host else host, port)


def listen(port):
    is_6 = ":" in ENV["ADDRESS"]
    return socket.create_server((ENV["ADDRESS"], port), family=socket.AF_INET6 if is_6 else socket.AF_INET, backlog=4096, dualstack_ipv6=is_6)


# ---- the service ----


def read_contact():
    try:
        with open(ENV["MESOS_FRAMEWORK_CONTACT_FILE"], encoding="utf-8") as file:
            return file.read().split()
    except (KeyError, OSError):
        return ENV.get("MESOS_FRAMEWORK_CONTACT", "").split()


def list_ways(contact):
    """(URL, curl's flags) for each way to the service, as ask_service in service.sh tries them."""
    ways = [(url, ["--insecure", "--pinnedpubkey", contact[-1]] if url.startswith("https:") else []) for url in contact if url.startswith("http")]
    return ways + ([(ENV["SERVICE"], [])] if ENV.get("SERVICE") else [])


def curl(way, path, *flags):
    """The token stays off the command line, which others can read."""
    reader, writer = os.pipe()
    os.write(writer, b'header = "Authorization: Bearer %s"\n' % ENV["MARATHON_PACKAGE_TOKEN"].encode())
    os.close(writer)
    process = subprocess.Popen(["curl", "-fsS", "-g", "-K", "-", "--connect-timeout", "3", *way[1], *flags, way[0] + "/package" + path],
                               stdin=reader, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
    os.close(reader)
    return process


class Service:
    def __init__(self):
        self.contact = self.stream = None
        self.ways = []  # the one that has worked last comes first
        self.heard_at = 0

    def close(self):
        if self.stream is not None:
            self.stream.kill()
            self.stream.communicate()
        self.stream = None

    def follow(self):
        """Returns whether the service has moved."""
        contact = read_contact()
        if contact == self.contact:
            return False
        self.close()
        self.contact, self.ways = contact, list_ways(contact)
        return True

    def fetch(self):
        """Returns the apps, or a text that says why there is no answer."""
        self.follow()
        why = "its address is not known"
        for _ in range(len(self.ways)):
            text, why = (part.decode(errors="replace") for part in curl(self.ways[0], "/v2/endpoints", "--max-time", "10").communicate())
            try:
                return json.loads(text)["apps"]
            except (ValueError, KeyError):
                self.ways.append(self.ways.pop(0))
        return why.split("\n")[0].partition(" after ")[0]  # without curl's milliseconds

    def wait(self, proxy):
        """Returns when the apps may have changed. A new stream begins with an event, so none is missed."""
        if self.stream is None and self.ways:
            self.stream = curl(self.ways[0], "/v2/events", "--no-buffer", "-H", "Accept: text/event-stream")
            self.heard_at = time.monotonic()
        until = time.monotonic() + POLL_S
        while self.stream is not None and time.monotonic() < until:
            if self.follow() or (proxy is not None and proxy.process.poll() is not None):
                return
            if select.select([self.stream.stdout], [], [], 0.25)[0]:
                data = self.stream.stdout.read(1 << 20)
                self.heard_at = time.monotonic() if data else -math.inf
                if data.strip():
                    return
            if time.monotonic() - self.heard_at > SILENCE_S:
                self.close()
        if self.stream is None:
            time.sleep(0.5)


# ---- from apps to backends ----


def is_true(text):
    return text[0] in "tTyY1"


def read_backend(app, index, problems):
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
            problems.add("%s %s, so that port is not served" % (label, "is not supported" if key in GUARDS else "cannot be %r" % value[:100]))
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
    return Backend("%s:%d" % (app["id"][1:].replace("/", "_"), index), mode, balance, app["hasHealthChecks"], redirects,
                   int(given.get("PORT", app["servicePorts"][index])) or None, tuple(sorted(routes)))


def find_ip(host):
    try:
        return str(ipaddress.ip_address(host))
    except ValueError:
        return socket.gethostbyname(host)  # for a task that an earlier release has started


class Plan:
    """What HAProxy should do. It remembers who had each port and route, and which tasks were served."""

    def __init__(self):
        self.backends = []
        self.servers = {}  # backend's name -> {(ip, port)}
        self.sockets = {}  # service port -> socket
        self.owners = {}  # port or route -> app's id
        self.tasks = None  # ids

    def open_port(self, port):
        """Returns why that is impossible, or None."""
        if not PORT_MIN <= port <= PORT_MAX:
            return "is not between %d and %d" % (PORT_MIN, PORT_MAX)
        if port not in self.sockets and len(self.sockets) >= PORTS_MAX:
            return "is one more than %d" % PORTS_MAX
        try:
            self.sockets[port] = self.sockets.get(port) or listen(port)
        except OSError as error:
            return "cannot be opened: " + os.strerror(error.errno)
        return None

    def settle_claims(self, wishes, problems):
        """A port or route stays with the app that has it. Otherwise the oldest app gets it."""
        claims = [(claim, app["id"], backend.name) for app, _, backend in wishes for claim in (backend.port, *backend.routes) if claim]
        winners = {}
        for claim, app, name in sorted(claims, key=lambda one: self.owners.get(one[0]) != one[1]):
            if winners.setdefault(claim, (app, name)) != (app, name):
                problems.add("%s: %s belongs to %s" % (app, claim, winners[claim][0]))
        self.owners = {claim: app for claim, (app, _) in winners.items()}
        for port in set(self.sockets) - set(winners):
            self.sockets.pop(port).close()
        self.backends = []
        for app, _, backend in wishes:
            port = backend.port if backend.port and winners[backend.port][1] == backend.name else None
            why = port and self.open_port(port)
            if why:
                problems.add("%s: the service port %d %s" % (app["id"], port, why))
            routes = tuple(route for route in backend.routes if winners[route][1] == backend.name)
            self.backends.append(backend._replace(port=None if why else port, routes=routes))
        self.backends.sort(key=lambda backend: backend.name)

    def update(self, apps, problems):
        wishes = [(app, index, read_backend(app, index, problems))
                  for app in sorted(apps, key=lambda app: (app["since"], app["id"])) for index in range(len(app["servicePorts"]))]
        wishes = [wish for wish in wishes if wish[2] is not None]
        self.settle_claims(wishes, problems)
        # A new leader may not know a task's health at first. The task then stays as it was.
        self.tasks = {task["id"] for app in apps for task in app["tasks"]
                      if task.get("ready", self.tasks is None or task["id"] in self.tasks)}
        self.servers = {backend.name: set() for backend in self.backends}
        for app, index, backend in wishes:
            for task in app["tasks"]:
                endpoint = task["endpoints"][index] if index < len(task["endpoints"]) else None
                try:
                    if endpoint and task["id"] in self.tasks:
                        self.servers[backend.name].add((find_ip(endpoint["host"]), endpoint["port"]))
                except (OSError, ValueError):
                    problems.add("%s: the host %r has no address" % (app["id"], endpoint["host"]))


# ---- HAProxy ----

HEAD = """global
  stats socket unix@{name}.sock mode 600 level admin
  stats timeout 1m
  maxconn {CONNECTIONS}
  no strict-limits
  nbthread {threads}
  hard-stop-after 1h
defaults
  timeout connect 2s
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
  http-request set-var(txn.path) path
  use_backend %[req.hdr(host),field(1,:),lower,concat(,txn.path),map_beg({name}.map)]
  default_backend unknown
backend unknown
  mode http
  http-request return status 404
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
  retry-on conn-failure empty-response
  http-request disable-l7-retry unless { method GET HEAD OPTIONS PUT DELETE }
  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]
  http-request set-header X-Forwarded-Port %[dst_port]
"""


def make_config(name, plan, fixed):
    https = "bind fd@%d ssl crt '%s'" % (fixed["https"].fileno(), ENV["CERTIFICATE"]) if "https" in fixed else ""
    text = HEAD.format(name=name, health=fixed["health"].fileno(), http=fixed["http"].fileno(), https=https, CONNECTIONS=ENV["CONNECTIONS"],
                       TIMEOUT=ENV["TIMEOUT"], RETRIES=ENV["RETRIES"], threads=min(64, math.ceil(float(ENV["MARATHON_APP_RESOURCE_CPUS"]))))
    for backend in plan.backends:
        text += BACKEND.format(**backend._asdict()) + (HTTP if backend.mode == "http" else "")
        if backend.redirects:
            port = "" if ENV["HTTPS_PORT"] == "443" else ":" + ENV["HTTPS_PORT"]
            text += "  http-request redirect code 301 location https://%%[req.hdr(host),field(1,:)]%s%%[pathq] unless { ssl_fc }\n" % port
        for slot, server in enumerate(sorted(plan.servers[backend.name])):
            text += "  server s%d %s%s\n" % (slot, join(*server), CHECK if backend.is_checked else "")
        if backend.port:
            text += "frontend port:%d:in\n  mode %s\n  bind fd@%d\n  default_backend %s\n" % (
                backend.port, backend.mode, plan.sockets[backend.port].fileno(), backend.name)
            text += "  option idle-close-on-response\n" if backend.mode == "http" else ""
    return text


class Proxy:
    """One process of HAProxy. Raises OSError if it does not start."""

    def __init__(self, name, plan, fixed):
        self.name = name
        self.backends = plan.backends
        self.servers = plan.servers
        routes = sorted(((route, backend.name) for backend in plan.backends for route in backend.routes), reverse=True)
        write(name + ".map", "".join("%s %s\n" % route for route in routes))
        write(name + ".cfg", make_config(name, plan, fixed))
        if os.path.exists(name + ".sock"):
            os.unlink(name + ".sock")
        self.process = subprocess.Popen(["haproxy", "-db", "-f", name + ".cfg"], env={"PATH": ENV["PATH"]},
                                        pass_fds=[one.fileno() for one in (*fixed.values(), *plan.sockets.values())])
        while self.process.poll() is None:
            try:
                self.ask("show version")
                return
            except OSError:
                time.sleep(0.02)
        raise OSError("HAProxy did not start; the task's stderr says why")

    def ask(self, command):
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(30)
            connection.connect(self.name + ".sock")
            connection.sendall(command.encode() + b"\n")
            return b"".join(iter(lambda: connection.recv(4096), b"")).decode().strip()

    def read_slots(self):
        """Returns (backend's name, slot's name) -> Slot. The table names its columns, and each version of HAProxy may add some."""
        lines = self.ask("show servers state").splitlines()
        try:
            titles = lines[1].split()[1:]
            rows = [dict(zip(titles, line.split())) for line in lines[2:] if line]
            return {(row["be_name"], row["srv_name"]): Slot((str(ipaddress.ip_address(row["srv_addr"])), int(row["srv_port"])),
                                                            not int(row["srv_admin_state"]) & IN_MAINTENANCE,
                                                            bool(int(row["srv_check_state"]) & CHECK_ENABLED)) for row in rows}
        except (IndexError, KeyError, ValueError):
            raise OSError("HAProxy's table of servers cannot be read: %r" % lines[:3]) from None

    def change(self, changes):
        """Takes slot's key -> (commands, Slot that they make). The table says whether they did: the answers differ between versions."""
        answers = {key: [self.ask(command) for command in commands] for key, (commands, _) in changes.items()}
        until = time.monotonic() + CHANGE_S
        while changes:
            is_late = time.monotonic() > until
            slots = self.read_slots()
            changes = {key: change for key, change in changes.items() if slots.get(key) != change[1]}
            if changes and is_late:
                key = min(changes)
                raise OSError("HAProxy has not done %r; it answers %r" % (changes[key][0], answers[key]))
            time.sleep(0.01 if changes else 0)

    def update(self, servers):
        """A slot has its address before it opens. Slots open before others close, so that a backend is never empty between the two."""
        if servers == self.servers:
            return
        self.servers = None  # not known, should this fail
        slots, filling, opening, closing = collections.defaultdict(dict), {}, {}, {}
        for (backend, name), slot in self.read_slots().items():
            slots[backend][name] = slot
        for backend in self.backends:
            own, wanted = slots[backend.name], servers[backend.name]
            free = [name for name, slot in own.items() if not slot.is_open]
            count = len(own)
            for server in sorted(wanted - {slot.server for slot in own.values() if slot.is_open}):
                if free:
                    key = (backend.name, free.pop())
                    commands = ["set server %s/%s addr %s port %d" % (*key, *server)]
                else:
                    key, count = (backend.name, "s%d" % count), count + 1
                    commands = ["add server %s/%s %s%s" % (*key, join(*server), CHECK if backend.is_checked else "")]
                commands += ["enable health %s/%s" % key] if backend.is_checked else []
                filling[key] = commands, Slot(server, False, backend.is_checked)
                opening[key] = ["enable server %s/%s" % key], Slot(server, True, backend.is_checked)
            for name, slot in own.items():
                if slot.is_open and slot.server not in wanted:
                    closing[backend.name, name] = ["disable server %s/%s" % (backend.name, name)], slot._replace(is_open=False)
        for changes in filling, opening, closing:
            self.change(changes)
        self.servers = servers


def open_fixed_ports():
    ports = {"health": ENV["PORT0"], "http": ENV["HTTP_PORT"], **({"https": ENV["HTTPS_PORT"]} if ENV["CERTIFICATE"] else {})}
    fixed = {}
    for name, port in ports.items():
        try:
            fixed[name] = listen(int(port))
        except OSError as error:
            fail("The agent %s cannot listen on %s: %s" % (ENV["HOST"], join(ENV["ADDRESS"], port), error.strerror))
    host = {"0.0.0.0": "127.0.0.1", "::": "127.0.0.1"}.get(ENV["ADDRESS"], ENV["ADDRESS"])
    write("health-url", "http://%s/_haproxy_health_check" % join(host, ENV["PORT0"]))
    return fixed


def apply(plan, proxy, fixed, problems):
    """Returns the HAProxy that takes new connections from here on."""
    try:
        if proxy is not None:
            proxy.update({**{backend.name: set() for backend in proxy.backends}, **plan.servers})
            if proxy.backends == plan.backends:
                return proxy
    except OSError as error:
        log(error)
    try:
        fresh = Proxy("haproxy-b" if proxy is not None and proxy.name == "haproxy-a" else "haproxy-a", plan, fixed)
    except OSError as error:
        if proxy is None:
            fail(str(error))
        problems.add("%s. The earlier routes stay" % error)
        return proxy
    log("Serving %d ports of apps with %s.cfg" % (len(plan.backends), fresh.name))
    return fresh


def run(service, processes):
    fixed = open_fixed_ports()
    plan, proxy, told = Plan(), None, set()
    while proxy is None or proxy.process.poll() is None:
        began = time.monotonic()
        apps, problems = service.fetch(), set()
        if isinstance(apps, str):
            problems = told | {"mesos-marathon does not answer, so all stays as it is: " + apps}
        else:
            plan.update(apps, problems)
            proxy = apply(plan, proxy, fixed, problems)
            if proxy.process not in processes:
                processes.append(proxy.process)
                for old in processes[-2:-1]:
                    old.send_signal(signal.SIGUSR1)  # it finishes its requests
            processes[:] = [process for process in processes if process.poll() is None]
        for problem in sorted(problems - told):
            log(problem)
        told = problems
        time.sleep(min(time.monotonic() - began, 0.2))  # a burst of events gets few rounds
        service.wait(proxy)
    fail("HAProxy has ended with the status %d" % proxy.process.returncode)


def main():
    service, processes = Service(), []
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    try:
        run(service, processes)
    finally:
        service.close()
        for process in processes:
            process.terminate()


if __name__ == "__main__":
    main()
