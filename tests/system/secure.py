# SPDX-License-Identifier: Apache-2.0
"""A secure cluster of real processes on loopback, made by `mesos cluster init` and `join`.

    def test_x(secure):
        secure.start(masters=3, services=True)
        assert secure.request("bob", "GET", "/flags").status == 403
        secure.run("ann", "mesos", "task", "list")

Who asks is one of these words:

    admin      root on the first master's machine
    ada        a person who is an admin
    ann, bob   members
    vic        a viewer
    eve        a Unix user without an account in the cluster
    agent      the key of the last machine's agent
    stranger   no certificate at all

The people are Unix users only for the processes of this cluster, which see another /etc/passwd. The harness' own requests
(Daemon.get, Scheduler, Marathon) go as the admin; `with secure.acting_as("ann"):` changes that.
"""

import contextlib
import ctypes
import http.client
import json
import os
import platform
import socket
import ssl
import subprocess
import threading
import time

import pytest

import harness
from group import CALM, Group
from harness import BIN, PATIENCE, Daemon, Response, find_port, wait_for
from marathon_service import Marathon

UIDS = {"ann": 41001, "bob": 41002, "ada": 41003, "vic": 41004, "eve": 41005}
ROLES = {"ann": "member", "bob": "member", "ada": "admin", "vic": "viewer"}

SETRESUID = {"x86_64": 117, "aarch64": 147}


def become(uid):
    """Gives this thread that effective uid. The C library's function would change all threads."""
    assert ctypes.CDLL(None).syscall(SETRESUID[platform.machine()], -1, uid, -1) == 0


def call_as(uid, function):
    """The result of function(), called by a thread with that effective uid. The sockets that it makes are that user's."""
    outcome = []

    def run():
        try:
            become(uid)
            outcome.append((function(), None))
        except BaseException as error:
            outcome.append((None, error))

    thread = threading.Thread(target=run)
    thread.start()
    thread.join()
    result, error = outcome[0]
    if error is not None:
        raise error
    return result


def exchange(connection, method, path, body=None, headers=None, login=None):
    """Like harness.request, on a connection of the caller's, which it closes."""
    headers = {**harness.login_headers(login), **(headers or {})}
    if body is not None and not isinstance(body, (bytes, str)):
        body = json.dumps(body)
        headers.setdefault("Content-Type", "application/json")
    with contextlib.closing(connection):
        connection.request(method, path, body, headers)
        answer = connection.getresponse()
        return Response(answer.status, answer.headers, answer.read())


class Machine:
    """A member's folder, and its daemons. Those that it lacks are None."""

    def __init__(self, secure, name, address="127.0.0.1"):
        self.secure, self.name, self.address = secure, name, address
        self.folder = secure.cluster.path(name + "-member")
        self.port, self.service_port = find_port(), find_port()
        self.door = self.master = self.service = self.agent = None

    def path(self, *parts):
        return os.path.join(self.folder, *parts)

    def roster(self):
        with open(self.path("roster.json"), encoding="utf-8") as file:
            return json.load(file)

    def flags(self, is_master=True):
        """For `mesos cluster init` and `join`."""
        ports = ["--port=%d" % self.port, "--service-port=%d" % self.service_port] if is_master else []
        return ["--no-start", "--membership=" + self.folder, "--name=" + self.name, "--address=" + self.address, *ports,
                *([] if self.address.startswith("127.") else ["--yes"])]

    def connect_to_door(self, uid):
        connection = socket.socket(socket.AF_UNIX)
        try:
            call_as(uid, lambda: connection.connect(self.path("door.sock")))
        except OSError:
            connection.close()
            raise
        connection.settimeout(30 * PATIENCE)
        return connection

    def ask_pass(self, uid):
        """The response of door.sock."""
        connection = http.client.HTTPConnection("localhost")
        connection.sock = self.connect_to_door(uid)
        return exchange(connection, "GET", "/pass")

    def start_door(self, environment=None, **flags):
        """`door.address` is its port for the master, and `door.service_address` that for the service."""
        cluster = self.secure.cluster
        if self.door is None:
            self.door = Daemon(cluster, self.name + "-door", "mesos-door", {"port": None}, environment, self.secure.prefix)
            self.door.flags = {"membership": self.folder, "master_port": find_port(), "service_port": find_port()}
            self.door.address = "127.0.0.1:%d" % self.door.flags["master_port"]
            self.door.service_address = "127.0.0.1:%d" % self.door.flags["service_port"]
        self.door.flags.update(flags)
        harness.plain_addresses.update((self.door.address, self.door.service_address))
        cluster.others.append(self.door.start().process)

        def serves():
            assert self.door.is_running(), self.door.read_log()
            with contextlib.suppress(OSError):
                return self.ask_pass(0).status == 403
        wait_for(serves, what="mesos-door on " + self.name)
        return self.door

    def start_master(self, **flags):
        masters = ",".join(master["address"] for master in self.roster()["masters"])
        self.master = self.secure.cluster.start_master(**{
            "wait": False, "prefix": self.secure.prefix, "membership": self.folder, "port": self.port, "masters": masters,
            "registry": "replicated_log", "hostname": None, **flags})
        self.secure.masters.members.append(self.master)
        return self.master

    def start_agent(self, wait=True, **flags):
        cluster = self.secure.cluster
        masters, cluster.masters = cluster.masters, []  # so that it gets no --master
        try:
            self.agent = cluster.start_agent(wait=False, **{"prefix": self.secure.prefix, "membership": self.folder, **flags})
        finally:
            cluster.masters = masters
        if wait:
            self.secure.wait_registered(self.agent)
        return self.agent

    def launch_service(self, environment=None, **flags):
        self.service = Marathon(self.secure.cluster, None, self.name + "-service", master_flag="none", prefix=self.secure.prefix, **{
            "membership": self.folder, "http_port": self.service_port, **flags})
        del self.service.flags["master"]
        self.service.programs = self.secure.programs
        self.service.port, self.service.address = self.service_port, "127.0.0.1:%d" % self.service_port
        return self.service.launch(environment)


class Laptop:
    """A person's commands without a door. Without `name`, the folder is the usual one in her home."""

    def __init__(self, secure, who, name=None):
        self.secure, self.who = secure, who
        self.folder = os.path.join(secure.home(who), name or ".mesos/membership")
        self.is_named = name is not None

    def path(self, *parts):
        return os.path.join(self.folder, *parts)

    def make_token(self, *flags):
        return next(word for word in self.secure.mesos("admin", "user", "token", self.who, *flags).split() if word.startswith("meseta1-"))

    def login(self):
        self.mesos("login", self.make_token())
        return self

    def _prefix(self):
        return ["env", "MESOS_MEMBERSHIP=" + self.folder] if self.is_named else ["env", "-u", "MESOS_MEMBERSHIP"]

    def run(self, *words, **options):
        return self.secure.run(self.who, *self._prefix(), *words, **options)

    def popen(self, *words, **options):
        return self.secure.popen(self.who, *self._prefix(), *words, **options)

    def mesos(self, *words, **options):
        done = self.run("mesos", *words, **options)
        assert done.returncode == 0, "mesos %s: %s" % (" ".join(words), done.stderr)
        return done.stdout


class Masters(Group):
    def is_ready(self, member):
        answer = self.try_one(member, "GET", "/maintenance/schedule")
        return answer is not None and answer.status == 200


class Secure:
    def __init__(self, cluster):
        self.cluster = cluster
        self.machines = []
        self.masters = Masters(None)  # a group.Group
        self.contexts = {}
        self.programs = BIN  # The directory of commands and of new services. Other daemons use the cluster's.
        self.prefix = self._make_users()

    def _make_users(self):
        """Returns the words with which a command begins that knows the people."""
        lines = {"passwd": "{0}:x:{1}:{1}::{2}:/bin/sh\n", "group": "{0}:x:{1}:\n"}
        for name, line in lines.items():
            with open("/etc/" + name, encoding="utf-8") as own, open(self.cluster.path(name), "w", encoding="utf-8") as file:
                file.writelines(row for row in own if row.split(":")[0] not in UIDS)
                file.writelines(line.format(who, uid, self.home(who)) for who, uid in UIDS.items())
            os.chmod(self.cluster.path(name), 0o644)
        for who, uid in {**UIDS, "admin": 0}.items():
            os.makedirs(self.home(who))
            os.chown(self.home(who), uid, uid)
        # `mesos cluster start` knows no other folder than the package's. On a member, it would start this machine's own daemons.
        script = ('mount --bind "$0/passwd" /etc/passwd && mount --bind "$0/group" /etc/group && '
                  '{ test ! -e /var/lib/mesos-member || mount -t tmpfs -o ro none /var/lib/mesos-member; } && exec "$@"')
        return ["unshare", "--mount", "sh", "-c", script, self.cluster.directory]

    def home(self, who):
        return self.cluster.path("home", who)

    # ---- making it ----

    def start(self, masters=1, agents=1, services=False, life=None, people=tuple(ROLES), calm=True, master_flags=None,
              agent_flags=None, service_flags=None):
        """Machines m1, m2, ... have a master, and with `services` a service. Machines a1, a2, ... have an agent. All have a door.
        `life`: that of the certificates, such as "1mins". `calm`: only a master's death starts an election."""
        master_flags = {**({"election_timeout": CALM} if calm else {}), **(master_flags or {})}
        service_flags = {**({"election_timeout": "10secs"} if calm and masters > 1 else {}), **(service_flags or {})}
        first = self.init(*(["--certificate-life=" + life] if life else []))
        first.start_door()
        first.start_master(**master_flags)
        self.masters.wait_leader()
        for _ in range(1, masters):
            machine = self.join("master", None, "--ignore-settings")  # all get the same flags
            machine.start_door()
            machine.start_master(**master_flags)
            self.masters.wait_whole()
        for who in people:
            answer = self.masters.ask("POST", "/meseta/accounts", {"name": who, "role": ROLES[who]})
            assert answer.status == 200, answer.text
        for _ in range(agents):
            machine = self.join("agent")
            machine.start_door()
            machine.start_agent(**(agent_flags or {}))
        self.wait_for_roster()
        if services:
            for service in [machine.launch_service(**service_flags) for machine in self.machines[:masters]]:
                wait_for(service.serves, 30, lambda service=service: "a service; its log:\n" + service.read_log())
        return self

    def init(self, *flags, address="127.0.0.1", defaults=False):
        """Makes the folder of m1, and starts nothing. Without `defaults` or --with-defaults, it stores no settings."""
        machine = Machine(self, "m1", address)
        self.machines.append(machine)
        if not defaults and "--with-defaults" not in flags:
            flags += ("--no-defaults",)
        self.mesos("admin", "cluster", "init", *machine.flags(), *flags)
        harness.tls_context = self.context("admin")
        return machine

    def token(self, kind, *flags):
        """A new token for a "master" or an "agent"."""
        return next(word for word in self.mesos("admin", "cluster", "token", kind, *flags).split() if word.startswith("meseta1-"))

    def join(self, kind, token=None, *flags, name=None, address="127.0.0.1"):
        """Makes the folder of a further machine, and starts nothing."""
        machine = Machine(self, name or "%s%d" % (kind[0], 1 + sum(other.name[0] == kind[0] for other in self.machines)), address)
        self.mesos("admin", "cluster", "join", token or self.token(kind), *machine.flags(kind == "master"), *flags)
        self.machines.append(machine)
        return machine

    def __getitem__(self, name):
        return next(machine for machine in self.machines if machine.name == name)

    @property
    def leader(self):
        return self.masters.wait_leader()

    @property
    def agent(self):
        return next(machine.agent for machine in self.machines if machine.agent)

    @property
    def service(self):
        return self.machines[0].service

    def wait_registered(self, agent):
        def find():
            assert agent.is_running(), agent.read_log()
            with contextlib.suppress(OSError, json.JSONDecodeError):
                return self.cluster.find_registration(agent, self.leader)
        return wait_for(find, 20, lambda: "%s to register; its log:\n%s" % (agent.name, agent.read_log()))

    def wait_for_roster(self):
        """Waits until each running door has written the leader's roster. The daemons need up to a second more to read it."""
        def is_everywhere():
            version = self.masters.ask("GET", "/meseta/roster").json()["version"]
            return all(m.roster()["version"] == version for m in self.machines if m.door and m.door.is_running())
        wait_for(is_everywhere, 20, "the roster on all machines")

    # ---- asking as somebody ----

    def context(self, who, machine=None):
        """An ssl.SSLContext that shows who she is. A person gets her pass from the door of `machine`, by default m1."""
        machine = machine or self.machines[-1 if who == "agent" else 0]
        context, until = self.contexts.get((who, machine), (None, 0))
        if time.time() < until:
            return context
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        if who in ("admin", "agent"):
            kind = "master" if who == "admin" else "agent"
            context.load_cert_chain(machine.path(kind, "cert.pem"), machine.path(kind, "key.pem"))
        elif who != "stranger":
            answer = machine.ask_pass(UIDS[who])
            assert answer.status == 200, answer.text
            path = self.cluster.path("pass-%d.pem" % threading.get_ident())
            with open(path, "w", encoding="ascii") as file:
                file.write(answer.json()["key"] + answer.json()["certificate"])
            context.load_cert_chain(path)
            os.remove(path)
        self.contexts[who, machine] = context, time.time() + 5
        return context

    @contextlib.contextmanager
    def acting_as(self, who, machine=None):
        former, harness.tls_context = harness.tls_context, self.context(who, machine)
        try:
            yield
        finally:
            harness.tls_context = former

    def request(self, who, method, path, body=None, to=None, machine=None, **options):
        """One request over TLS. `to` is a daemon, by default the leading master. `options`: headers, login."""
        address = (to or self.leader).address
        connection = http.client.HTTPSConnection(address, timeout=15 * PATIENCE, context=self.context(who, machine))
        return exchange(connection, method, path, body, **options)

    def request_plainly(self, uid, address, method, path, body=None, **options):
        """One request of that Unix user to a door's port."""
        connection = http.client.HTTPConnection(address, timeout=30 * PATIENCE)
        host, port = connection.host, connection.port
        connection.sock = call_as(uid, lambda: socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET))
        connection.sock.settimeout(connection.timeout)
        connection.sock.connect((host, port))
        return exchange(connection, method, path, body, **options)

    def command(self, who, *words, machine=None, environment=None):
        """The arguments of subprocess.run for a command of a person or the admin. Ours are in its PATH."""
        ids = [] if who == "admin" else ["setpriv", "--reuid=%d" % UIDS[who], "--regid=%d" % UIDS[who], "--clear-groups"]
        kept = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        user = "root" if who == "admin" else who
        return {"args": [*self.prefix, *ids, *words], "cwd": self.home(who), "text": True, "env": {
            **kept, "PATH": ":".join([self.programs, self.programs + "/slurm", os.environ["PATH"]]), "HOME": self.home(who), "USER": user,
            "LOGNAME": user, "MESOS_MEMBERSHIP": (machine or self.machines[0]).folder, **(environment or {})}}

    def run(self, who, *words, stdin="", timeout=60, **options):
        """A subprocess.CompletedProcess. `options`: machine, environment."""
        return subprocess.run(**self.command(who, *words, **options), input=stdin, capture_output=True, timeout=timeout * PATIENCE,
                              check=False)

    def popen(self, who, *words, machine=None, environment=None, **options):
        """Starts a command that the cluster ends."""
        arguments = self.command(who, *words, machine=machine, environment=environment)
        return self.cluster.popen(arguments.pop("args"), **arguments, **options)

    def mesos(self, who, *words, **options):
        """The output of a `mesos` command that must succeed."""
        done = self.run(who, "mesos", *words, **options)
        assert done.returncode == 0, "mesos %s: %s" % (" ".join(words), done.stderr)
        return done.stdout

    def close(self):
        harness.tls_context = None
        harness.plain_addresses.clear()
        for door in (machine.door for machine in self.machines if machine.door and machine.door.is_running()):
            if door.stop() != 0:
                self.cluster.complaints.append("%s ended badly:\n%s" % (door.name, door.read_log()))


def run_secure(cluster):
    """A fixture `secure`. A file may also make one for all its tests, with a `cluster` of the same scope."""
    if os.geteuid() != 0:
        pytest.skip("needs root")
    secure = Secure(cluster)
    yield secure
    secure.close()
