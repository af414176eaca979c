# SPDX-License-Identifier: Apache-2.0
"""The cluster of rights.py, the kinds of rows in its table, and ways to ask.

There are two of everything that rules tell apart: one that belongs to "hidden", one to "shown". The principal `half` may
do to the latter what he may not do to the former. For each kind of rules K there is `no-K`, who may everything but that.
"""

import json
import os
import re

from harness import ROOT, Response, Stream, login_headers, make_task, request, scalar, wait_for

OPS, HALF, WRONG, NOBODY = "ops:s3cret", "half:h", "ops:guess", None
FRAMEWORK = "framework:f w"
SECRET = "n"  # of those who may everything but one thing


def read_kinds():
    """{kind: (key of its objects, whether rules tell them apart)}, as the product has them."""
    with open(os.path.join(ROOT, "src", "core", "auth", "acls.c"), encoding="utf-8") as file:
        found = re.findall(r'KIND\(\w+,\s*"(\w+)",\s*"(\w+)",\s*OBJECT_(\w+)\)', file.read())
    return {name: (key, form != "ANY") for name, key, form in found}


KINDS = read_kinds()
# What belongs to `half`, by the key of the rule.
OWN = {"users": ["nobody"], "roles": ["shown-role", "shown-quota"], "framework_principals": ["half"],
       "reserver_principals": ["half"], "creator_principals": ["half"],
       "paths": ["/metrics/snapshot", "/containers", "/monitor/statistics"]}


def make_acls():
    acls = {}
    for kind, (key, has_objects) in KINDS.items():
        none = {"type": "NONE"}
        acls[kind] = [{"principals": {"values": ["no-" + kind]}, key: none}]
        if has_objects:
            acls[kind].append({"principals": {"values": ["half"]}, key: {"values": OWN[key]}})
        acls[kind].append({"principals": {"values": ["half"]}, key: none})
    return acls


def make_credentials():
    secrets = {"ops": "s3cret", "half": "h", "agent": "a:b", "framework": "f w", **{"no-" + kind: SECRET for kind in KINDS}}
    return {"credentials": [{"principal": name, "secret": secret} for name, secret in secrets.items()]}


def principal_of(login):
    return login.split(":")[0] if login else None


# ---- the cluster that is asked ----

class World:
    """A master and an agent that ask everybody, a framework of each kind with its tasks."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.log = self.write("some.log", "a line\n")
        credentials = self.write("credentials", make_credentials())
        acls = self.write("acls", make_acls())
        closed = {"authenticate_http_readonly": True, "authenticate_http_readwrite": True, "acls": acls,
                  "external_log_file": self.log}
        self.master = cluster.start_master(credentials=credentials, authenticate_http_frameworks=True,
                                           authenticate_agents=True, registry="replicated_log", login=OPS, **closed)
        self.agent = self.start_agent(http_credentials=credentials, authenticate_http_executors=True,
                                      executor_registration_timeout="1hrs", **closed)
        self.agent.login = OPS
        self.agent_id = self.master.state()["slaves"][0]["id"]
        self.frameworks, self.containers = {}, {}
        for whose, user in ("hidden", "root"), ("shown", "nobody"):
            self.start_framework(whose, user)
        self.other_agent = self.start_agent(resources="cpus:1;mem:64;disk:64")  # to be taken out of service
        self.prepare_master()

    def write(self, name, content):
        path = self.cluster.path(name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(content if isinstance(content, str) else json.dumps(content))
        os.chmod(path, 0o600)
        return path

    def start_agent(self, **flags):
        reserved = ";".join("%s(%s-role):%s" % (name, whose, amount) for whose in ("hidden", "shown")
                            for name, amount in (("cpus", 1), ("mem", 128)))
        return self.cluster.start_agent(self.master, **{
            "credential": self.write("agent", {"principal": "agent", "secret": "a:b"}),
            "resources": "cpus:8;mem:4096;disk:8192;" + reserved, **flags})

    def start_framework(self, whose, user):
        """With a command task, and a task of an executor of its own."""
        scheduler = self.cluster.scheduler(self.master, login=FRAMEWORK, name=whose + "-fw", user=user,
                                           roles=[whose + "-role"], capabilities=[{"type": "MULTI_ROLE"}])
        task = make_task("sleep 1000", task_id=whose + "-task")
        executor = {"type": "CUSTOM", "executor_id": {"value": whose + "-exec"}, "command": {"value": "sleep 1000"},
                    "resources": [scalar("cpus", 0.1), scalar("mem", 32)]}
        other = make_task(task_id=whose + "-other", executor=executor)
        offer = scheduler.take_offer()
        scheduler.call("SUPPRESS")
        scheduler.launch(offer, [task, other, make_task("true", task_id="ended")], refuse_seconds=0)
        scheduler.wait_end("ended")
        scheduler.wait_update(whose + "-task", "TASK_RUNNING")
        self.frameworks[whose] = scheduler
        self.containers[whose] = wait_for(lambda: {
            c["executor_id"]["value"]: c["container_id"] for c in self.call("agent", "GET_CONTAINERS")["containers"]
        }.get(whose + "-task"), what="the container of " + whose)

    def prepare_master(self):
        wait_for(lambda: self.master.metrics()["master/usage_tasks_written"] == 2, what="the ended tasks")
        for whose in "hidden", "shown":
            role = whose + "-role"
            assert self.master.request("PUT", "/weights", [{"role": role, "weight": 2}]).status == 200
            quota = {"role": role, "force": True, "guarantee": [scalar("cpus", 0.1)]}
            assert self.master.post("/quota", quota).status == 200
        start = {"start": {"nanoseconds": 2 * 10 ** 18}}
        assert self.master.post("/maintenance/schedule", {"windows": [
            {"machine_ids": [{"hostname": "some-machine"}], "unavailability": start}]}).status == 200

    def call(self, process, kind, **content):
        """What an operator is answered."""
        body = {"type": kind, **({kind.lower(): content} if content else {})}
        answer = self.daemon(process).post("/api/v1", body)
        assert answer.status == 200, (kind, answer.text)
        return answer.json()[kind.lower()]

    def daemon(self, process):
        return self.master if process == "master" else self.agent

    def sandbox(self, whose):
        return "/frameworks/%s/executors/%s-task/runs/latest" % (self.frameworks[whose].framework_id, whose)


# ---- rows ----

class Row:
    """`name`: an endpoint's path, or "/api/v1 CALL". `ask(world, login, whose)` asks for it."""

    def __init__(self, process, name, ask, rules=()):
        self.process, self.name, self.ask, self.rules = process, name, ask, tuple(rules)

    def check_strangers(self, world):
        """Nobody, and a wrong password."""
        for login in NOBODY, WRONG:
            answer = self.ask(world, login, "hidden")
            assert (answer.status, answer.text) == (401, "401 Unauthorized."), (self.name, login, answer.status, answer.text)
            assert answer.headers["WWW-Authenticate"].startswith('Basic realm="mesos-'), self.name

    def check(self, world):
        raise NotImplementedError

    def say(self):
        """For the table; None: other rows say it."""
        return ", ".join("`%s`" % rule for rule in self.rules) or "any client that logs in"


class Open(Row):
    """For everybody."""

    def check_strangers(self, world):
        for login in NOBODY, WRONG:
            assert self.ask(world, login, "hidden").status not in (401, 403), self.name

    def check(self, world):
        assert self.ask(world, OPS, "hidden").status not in (401, 403), self.name

    def say(self):
        return "everybody"


class Free(Row):
    """For whoever logs in; `refuses`: it says no by itself, when all is in order."""

    def __init__(self, process, name, ask, refuses=False):
        super().__init__(process, name, ask)
        self.refuses = refuses

    def check(self, world):
        for login in OPS, HALF:
            status = self.ask(world, login, "hidden").status
            assert status not in (401, 403) and (self.refuses or status in (200, 202)), (self.name, login, status)


class Driver(Free):
    """What a program with Apache Mesos' own libmesos sends, by messages that test_old_wire.py has. Here they are empty."""

    def __init__(self, process, message, whose):
        super().__init__(process, "/mesos." + message, lambda world, login, _: world.daemon(process).post(
            "/mesos." + message, b"", headers={"Libprocess-From": "driver(1)@127.0.0.1:1"}, login=login), refuses=True)
        self.whose = whose

    def say(self):
        return self.whose + " itself"


class Look(Row):
    """Each sees what he may. `marks`: {kind of rules: what its objects leave in the answer}: "%s-task" by whose they are, a
    word for what is all or nothing, or a function of the answer and whose."""

    def __init__(self, process, name, ask, marks):
        super().__init__(process, name, ask, marks)
        self.marks = marks

    @staticmethod
    def has(answer, mark, whose):
        return mark(answer, whose) if callable(mark) else (mark % whose if "%s" in mark else mark) in answer.text

    def check(self, world):
        everything, half = self.ask(world, OPS, None), self.ask(world, HALF, None)
        assert (everything.status, half.status) == (200, 200), (self.name, everything.text, half.text)
        for kind, mark in self.marks.items():
            less = self.ask(world, "no-%s:%s" % (kind, SECRET), None)
            assert less.status == 200, (self.name, kind, less.text)
            for whose in "hidden", "shown":
                assert self.has(everything, mark, whose), (self.name, kind, whose, everything.text[:3000])
                assert not self.has(less, mark, whose), (self.name, kind, whose, less.text[:3000])
            assert not self.has(half, mark, "hidden"), (self.name, kind, half.text[:3000])
            assert self.has(half, mark, "shown") == KINDS[kind][1], (self.name, kind, half.text[:3000])

    def say(self):
        return "shows what %s %s" % (super().say(), "allows" if len(self.rules) == 1 else "allow")


class Guard(Row):
    """All or nothing, for each object. `done(world, whose)`: whether it has happened; None where nothing can be seen of it.
    `half`: what half may do it to. `refused`: the status, and the body; `ok`: statuses of one who may, None: any other."""

    def __init__(self, process, name, rules, ask, done=None, half="shown", refused=(403, "403 Forbidden."), ok=(200, 202)):
        super().__init__(process, name, ask, rules)
        self.done, self.half, self.refused, self.ok = done, half, refused, ok

    def is_refused(self, world, login, whose):
        before = self.done and self.done(world, whose)
        answer = self.ask(world, login, whose)
        said = answer.text.partition(" The ACLs must give you")[0]
        assert (answer.status, said) == self.refused, (self.name, login, whose, answer.status, answer.text[:500])
        assert not self.done or self.done(world, whose) == before, (self.name, login, whose)

    def is_done(self, world, login, whose):
        answer = self.ask(world, login, whose)
        allowed = answer.status in self.ok if self.ok else answer.status not in (401, self.refused[0])
        assert allowed, (self.name, login, whose, answer.status, answer.text[:500])
        if self.done:
            wait_for(lambda: self.done(world, whose), what="%s by %s" % (self.name, login))

    def check(self, world):
        for kind in self.rules:
            for whose in "hidden", "shown":
                self.is_refused(world, "no-%s:%s" % (kind, SECRET), whose)
        has_objects = self.half == "shown" and all(KINDS[kind][1] for kind in self.rules)
        self.is_refused(world, HALF, "hidden")
        if has_objects:
            self.is_done(world, HALF, "shown")
        else:
            self.is_refused(world, HALF, "shown")
        self.is_done(world, OPS, "hidden")


# ---- ways to ask ----

def get(process, path):
    """`path` may have %(...)s: framework, sandbox, agent."""
    def ask(world, login, whose):
        names = {"framework": world.frameworks[whose or "shown"].framework_id, "sandbox": world.sandbox(whose or "shown"),
                 "agent": world.agent_id, "whose": whose or "shown"}
        return world.daemon(process).get(path % names, login=login)
    return ask


def call(process, kind, make=None, path="/api/v1"):
    """`make(world, whose, login)`: the call's content."""
    def ask(world, login, whose):
        body = {"type": kind}
        if make:
            body[kind.lower()] = make(world, whose, login)
        return world.daemon(process).post(path, body, login=login)
    return ask


def send(method, path, make):
    def ask(world, login, whose):
        return world.master.request(method, path % {"whose": whose}, make(world, whose, login), login=login)
    return ask


def form(path, **fields):
    """A POST of a form; each field is text, or made like a call's content and then JSON."""
    def ask(world, login, whose):
        values = {name: value(world, whose, login) for name, value in fields.items()}
        body = "&".join("%s=%s" % (name, value if isinstance(value, str) else json.dumps(value))
                        for name, value in values.items())
        return world.master.post(path, body, login=login)
    return ask


def first_event(process, kind, path="/api/v1", headers=None):
    """The first record of a stream as an answer."""
    def ask(world, login, whose):
        stream = Stream(world.daemon(process).address, path, json.dumps({"type": kind}), {
            "Content-Type": "application/json", "Accept": "application/json", **login_headers(login), **(headers or {})})
        text = stream.error_text.encode() if stream.status != 200 else stream.next(10)
        stream.close()
        return Response(stream.status, stream.headers, text)
    return ask


def first_bytes(path):
    """Of an answer that does not end: the page's stream, up to the end of the overview."""
    def ask(world, login, _):
        import http.client
        connection = http.client.HTTPConnection(world.master.address, timeout=30)
        connection.request("GET", path, headers=login_headers(login))
        answer = connection.getresponse()
        text = b""
        while answer.status == 200 and not (b"overview" in text and text.endswith(b"\n\n")):
            text += answer.readline()
        text = text if answer.status == 200 else answer.read()
        connection.close()
        return Response(answer.status, answer.headers, text)
    return ask


def counts_tasks(answer, whose):
    """Whether the overview counts the tasks of "shown", which are two, and the others' as well."""
    data = answer.text[answer.text.index("{", max(0, answer.text.find("event: overview"))):].splitlines()[0]
    return json.loads(data)["tasks"]["active"] >= {"hidden": 4, "shown": 2}[whose]


# ---- what both daemons have ----

def is_not(done):
    return lambda world, whose: not done(world, whose)


# The task of a custom executor, whose name is another one.
OF_TASKS = {"view_frameworks": "%s-fw", "view_tasks": "%s-other"}
OF_ALL = {**OF_TASKS, "view_executors": '"executor_info":{"executor_id":{"value":"%s-exec"', "view_roles": "%s-role"}
FILES = [("/files/browse?path=", (403, "")), ("/files/read?offset=0&path=", (403, "")),
         ("/files/download?path=", (403, ""))]
OPEN_EVERYWHERE = ["/version", "/health", "/help", "/system/stats.json"]
FREE_CALLS = ["GET_HEALTH", "GET_VERSION", "GET_METRICS", "GET_LOGGING_LEVEL"]


class Hidden(Guard):
    """One who may not see it is told that it is not there."""

    def is_refused(self, world, login, whose):
        answer = self.ask(world, login, whose)
        assert answer.status == 404, (self.name, login, whose, answer.text)

    def say(self):
        return "shows what %s allows" % Row.say(self)


def make_common_guards(process):
    """What both daemons have."""
    name = "master" if process == "master" else "slave"
    for path, half in ("/metrics/snapshot", "shown"), ("/metrics", "shown"), ("/files/debug", None), ("/logging/toggle", None):
        yield Endpoint(process, path, ["get_endpoints"], get(process, path), half=half)
    yield Guard(process, "/api/v1 SET_LOGGING_LEVEL", ["set_log_level"], call(
        process, "SET_LOGGING_LEVEL", lambda *_: {"level": 0, "duration": {"nanoseconds": 1}}))
    for kind, more in ("LIST_FILES", {}), ("READ_FILE", {"offset": 0}):
        yield Guard(process, "/api/v1 " + kind, ["access_mesos_logs"], call(
            process, kind, lambda *_, more=more: {"path": "/%s/log" % name, **more}), refused=(403, ""), ok=None)


class Endpoint(Guard):
    """Rules name the path itself, whoever asks for what."""

    def check(self, world):
        self.is_refused(world, "no-get_endpoints:" + SECRET, "hidden")
        (self.is_done if self.half else self.is_refused)(world, HALF, "hidden")
        self.is_done(world, OPS, "hidden")
