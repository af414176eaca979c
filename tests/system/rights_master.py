# SPDX-License-Identifier: Apache-2.0
"""The master's rows in the table of rights.py."""

import concurrent.futures
import json
import signal

from harness import Response, Stream, login_headers, request, scalar, wait_for
from rights_world import (
    Driver, FILES, FRAMEWORK, FREE_CALLS, Free, Guard, HALF, Hidden, Look, NOBODY, OF_ALL, OF_TASKS, OPEN_EVERYWHERE, OPS, Open,
    Row, SECRET, WRONG, call, counts_tasks, first_bytes, first_event, form, get, is_not, make_common_guards, principal_of, send)


def reserved(name, value, whose, principal, **more):
    return {**scalar(name, value), "reservations": [
        {"type": "DYNAMIC", "role": whose + "-role", "principal": principal}], **more}


def owner(whose):
    """Who has reserved, and made, what is of that kind."""
    return {"hidden": "ops", "shown": "half"}[whose]


def volume(size, whose, principal):
    return reserved("disk", size, whose, principal, disk={
        "persistence": {"id": whose + "-volume", "principal": principal},
        "volume": {"mode": "RW", "container_path": "v"}})


def on_agent(**content):
    """The content of an operation on the agent's resources."""
    def make(world, whose, login):
        return {"agent_id": {"value": world.agent_id},
                **{name: value(whose, principal_of(login) or "ops") for name, value in content.items()}}
    return make


def disk(whose, principal):
    return [reserved("disk", 100, whose, principal)]


def its_disk(whose, _):
    return [reserved("disk", 100, whose, owner(whose))]


def is_on_agent(text):
    """Whether the agent's resources name that, for whose."""
    def done(world, whose):
        slave = next(s for s in world.master.state()["slaves"] if s["id"] == world.agent_id)
        return text % {"whose": whose, "owner": owner(whose)} in json.dumps(slave["reserved_resources_full"], sort_keys=True)
    return done


is_reserved = is_on_agent('"principal": "%(owner)s", "role": "%(whose)s-role"')
is_volume = is_on_agent('"id": "%(whose)s-volume"')


def volume_size(size):
    def done(world, whose):
        slave = next(s for s in world.master.state()["slaves"] if s["id"] == world.agent_id)
        return any(r.get("disk", {}).get("persistence", {}).get("id") == whose + "-volume" and r["scalar"]["value"] == size
                   for r in slave["reserved_resources_full"][whose + "-role"])
    return done


OPERATIONS = [
    ("RESERVE_RESOURCES", "/reserve", "reserve_resources", {"resources": disk}, is_reserved),
    ("CREATE_VOLUMES", "/create-volumes", "create_volumes", {"volumes": lambda w, p: [volume(50, w, p)]}, is_volume),
    ("GROW_VOLUME", None, "resize_volumes", {"volume": lambda w, _: volume(50, w, owner(w)), "addition": lambda w, _: reserved(
        "disk", 10, w, owner(w))}, volume_size(60)),
    ("SHRINK_VOLUME", None, "resize_volumes", {"volume": lambda w, _: volume(60, w, owner(w)), "subtract": lambda *_: {
        "value": 10}}, volume_size(50)),
    ("DESTROY_VOLUMES", "/destroy-volumes", "destroy_volumes", {"volumes": lambda w, _: [volume(50, w, owner(w))]}, is_not(
        is_volume)),
    ("UNRESERVE_RESOURCES", "/unreserve", "unreserve_resources", {"resources": its_disk}, is_not(is_reserved)),
]


def make_operations():
    """Each builds on the one before it; first as calls, then by the older endpoints."""
    for kind, _, rule, content, done in OPERATIONS:
        yield Guard("master", "/api/v1 " + kind, [rule], call("master", kind, on_agent(**content)), done)
    for _, path, rule, content, done in OPERATIONS:
        if path:
            fields = {name: lambda _, whose, login, value=value: value(whose, principal_of(login) or "ops")
                      for name, value in content.items()}
            yield Guard("master", path, [rule], form(path, slaveId=lambda world, *_: world.agent_id, **fields), done)


def weight(world, whose, login):
    return [{"role": whose + "-role", "weight": 3 if "half" in (login or "") else 4}]


def has_weight(world, whose):
    weights = {w["role"]: w["weight"] for w in world.master.get("/weights").json()}
    return weights[whose + "-role"] in (3, 4)


def victim(world, whose, login):
    """A framework to be ended by the one who asks: of `half`'s principal, or of another one."""
    key = (whose, "victim")
    if key not in world.frameworks or not is_alive(world, whose):
        world.frameworks[key] = world.cluster.scheduler(
            world.master, login=HALF if whose == "shown" else FRAMEWORK, name="victim", user="nobody", roles=["shown-role"],
            capabilities=[{"type": "MULTI_ROLE"}])
    return world.frameworks[key].framework_id


def is_alive(world, whose):
    scheduler = world.frameworks.get((whose, "victim"))
    return scheduler is not None and scheduler.framework_id in [f["id"] for f in world.master.state()["frameworks"]]


def machine(*_):
    return [{"hostname": "some-machine"}]


def schedule(*_):
    return {"windows": [{"machine_ids": machine(), "unavailability": {"start": {"nanoseconds": 2 * 10 ** 18}}}]}


def is_down(world, _):
    return "some-machine" in json.dumps(world.master.get("/maintenance/status").json().get("down_machines", []))


def other_agent(world, *_):
    return {"agent_id": {"value": next(s["id"] for s in world.master.state()["slaves"] if s["id"] != world.agent_id)}}


def is_inactive(world, _):
    return all(s["id"] == world.agent_id for s in world.master.state()["slaves"] if s["active"])




def frozen(ask):
    """Operations that wait for the agent, which stands still."""
    def with_operations(world, login, whose):
        if login is NOBODY or login == WRONG:
            return ask(world, login, whose)
        world.agent.send_signal(signal.SIGSTOP)
        pool, answers = concurrent.futures.ThreadPoolExecutor(), []
        try:
            for one, by in ("hidden", OPS), ("shown", HALF):  # these calls wait for the agent, too
                answers.append(pool.submit(call("master", "RESERVE_RESOURCES", on_agent(resources=disk)), world, by, one))
                wait_for(lambda: len(world.call("master", "GET_OPERATIONS").get("operations", [])) == len(answers),
                         what="the operation to be pending")
            return ask(world, login, whose)
        finally:
            world.agent.send_signal(signal.SIGCONT)
            pool.shutdown()
            assert [answer.result().status for answer in answers] == [202, 202]
            wait_for(lambda: not world.call("master", "GET_OPERATIONS").get("operations"), what="the operations")
            for one, by in ("hidden", OPS), ("shown", HALF):
                call("master", "UNRESERVE_RESOURCES", on_agent(resources=its_disk))(world, by, one)
            wait_for(lambda: not world.call("master", "GET_OPERATIONS").get("operations"), what="the operations")
    return with_operations


OF_TASKS_ALONE = {"view_frameworks": "%s-task", "view_tasks": "%s-task"}


def make_master_looks():
    m = "master"
    yield Guard(m, "/api/v1 READ_LOG", ["access_mesos_logs"], call(m, "READ_LOG", lambda *_: {}), refused=(403, ""))
    for path, marks in (
            ("/state", {**OF_TASKS, "view_roles": '"%s-role":{', "view_flags": '"flags"'}), ("/frameworks", OF_TASKS),
            ("/slaves", {"view_roles": "%s-role"}), ("/state-summary", {"view_frameworks": "%s-fw", "view_roles": '"%s-role":{'}),
            ("/usage", {"view_frameworks": "%s-role", "view_tasks": "%s-role", "view_roles": "%s-role"}),
            ("/tasks", OF_TASKS_ALONE), ("/roles", {"view_roles": "%s-role"}), ("/weights", {"view_roles": "%s-role"}),
            ("/quota", {"get_quotas": "%s-role"}), ("/maintenance/schedule", {"get_maintenance_schedules": "some-machine"}),
            ("/maintenance/status", {"get_maintenance_statuses": "some-machine"}),
            ("/dashboard/overview", {"view_frameworks": counts_tasks, "view_tasks": counts_tasks}),
            ("/dashboard/frameworks", {"view_frameworks": "%s-fw"}), ("/dashboard/tasks", OF_TASKS_ALONE),
            ("/dashboard/roles", {"view_roles": "%s-role", "get_quotas": lambda a, whose: "quota" in next(
                (r for r in a.json()["roles"] if r["name"] == whose + "-role"), {})}),
            ("/dashboard/agent?id=%(agent)s", {"view_frameworks": "%s-fw", "view_executors": "%s-exec",
                                               "view_roles": "%s-role"})):
        yield Look(m, path.split("?")[0], get(m, path), marks)
    yield Look(m, "/dashboard/stream", first_bytes("/dashboard/stream"), {"view_tasks": counts_tasks})
    # Agents come last, with what is reserved of them.
    of_state = {**OF_ALL, "view_roles": lambda a, whose: whose + "-role" in a.text.partition('"get_agents"')[2]}
    for kind, marks in (
            ("GET_STATE", of_state), ("GET_FRAMEWORKS", {"view_frameworks": "%s-fw"}), ("GET_TASKS", {"view_tasks": "%s-task"}),
            ("GET_EXECUTORS", {"view_executors": "%s-exec"}), ("GET_AGENTS", {"view_roles": "%s-role"}),
            ("GET_ROLES", {"view_roles": "%s-role"}), ("GET_WEIGHTS", {"view_roles": "%s-role"}),
            ("GET_QUOTA", {"get_quotas": "%s-role"}), ("GET_MAINTENANCE_STATUS", {"get_maintenance_statuses": "some-machine"}),
            ("GET_MAINTENANCE_SCHEDULE", {"get_maintenance_schedules": "some-machine"})):
        yield Look(m, "/api/v1 " + kind, call(m, kind), marks)
    yield Look(m, "/api/v1 SUBSCRIBE", first_event(m, "SUBSCRIBE"), of_state)
    yield Look(m, "/api/v1 GET_OPERATIONS", frozen(call(m, "GET_OPERATIONS")), {"view_roles": "%s-role"})


class MemberLink(Open):
    """This master is in no group. test_group.py tries the password."""

    def say(self):
        return "the login of `--group_credential`"


class StandbysOwn(Row):
    """This master leads. test_troubles.py asks standbys."""

    def check_strangers(self, world):
        assert self.ask(world, NOBODY, None).status == 403

    def check(self, world):
        assert self.ask(world, OPS, None).status == 403

    def say(self):
        return "the login of `--group_credential`; [without a group](status.md#json-output-and-api), everybody"


def report(world, login, whose):
    scheduler = world.frameworks[whose or "shown"]
    return world.master.post("/troubles/report?framework_id=" + scheduler.framework_id, {"troubles": []}, login=login,
                             headers={"Mesos-Stream-Id": scheduler.stream_id})


class Report(Row):
    """These frameworks are no services. test_troubles.py has one."""

    def check(self, world):
        for login, why in (OPS, "another principal"), (FRAMEWORK, "Only a mesos-marathon"):
            answer = self.ask(world, login, "shown")
            assert answer.status == 403 and why in answer.text, (login, answer.text)

    def say(self):
        return "the framework of `mesos-marathon` itself"


def make_master_guards():
    m, all_or_nothing = "master", {"half": None}
    nothing_there = {"refused": (404, None)}
    for path in "/allocator?framework=%(framework)s", "/dashboard/framework?id=%(framework)s", \
            "/dashboard/task?framework=%(framework)s&id=%(whose)s-task":
        yield Hidden(m, path.split("?")[0], ["view_frameworks"], get(m, path), **nothing_there)
    yield Hidden(m, "/api/v1 MESETA_EXPLAIN_OFFERS", ["view_frameworks"], call(
        m, "MESETA_EXPLAIN_OFFERS", lambda w, whose, _: {"framework_id": {"value": w.frameworks[whose].framework_id}}),
        **nothing_there)
    yield Guard(m, "/flags", ["view_flags"], get(m, "/flags"))
    yield Guard(m, "/api/v1 GET_FLAGS", ["view_flags"], call(m, "GET_FLAGS"))
    yield Guard(m, "/registry/backup", ["view_roles"], get(m, "/registry/backup"), **all_or_nothing)
    yield Guard(m, "/members/backup", ["view_roles"], get(m, "/members/backup"), **all_or_nothing)
    for path in "/members/add", "/members/remove", "/members/replace", "/members/recover":  # 404: this master is in no group
        yield Guard(m, path, ["start_maintenances"], lambda w, login, _, path=path: w.master.post(path, "", login=login), ok=(404,))
    yield Free(m, "/troubles", get(m, "/troubles"))  # test_troubles.py has what it hides
    yield StandbysOwn(m, "/troubles/own", get(m, "/troubles/own"))
    yield Report(m, "/troubles/report", report)
    yield Guard(m, "/troubles/backup", ["view_roles", "view_flags"],
                lambda w, login, _: w.master.post("/troubles/backup", "kind=registry", login=login), **all_or_nothing)
    yield Guard(m, "/troubles/alert", ["view_roles", "view_flags"],  # 404: no alert is set
                lambda w, login, _: w.master.post("/troubles/alert", "", login=login), ok=(404,), **all_or_nothing)
    yield Guard(m, "/troubles/loss", ["view_roles", "view_flags"],  # 404: there is no loss
                lambda w, login, _: w.master.request("DELETE", "/troubles/loss", login=login), ok=(404,), **all_or_nothing)
    yield Free(m, "/metrics/targets", get(m, "/metrics/targets"))
    yield Free(m, "/members", get(m, "/members"), refuses=True)
    yield MemberLink(m, "/members/link", get(m, "/members/link"))
    yield Guard(m, "/registrar(1)/registry", ["view_roles"], get(m, "/registrar(1)/registry"), **all_or_nothing)
    for path, refused in FILES:
        yield Guard(m, path.split("?")[0], ["access_mesos_logs"], get(m, path + "/master/log"), refused=refused, ok=None)
    yield Guard(m, "/agent", ["access_sandboxes"], get(m, "/agent/%(agent)s/files/browse?path=%(sandbox)s"), refused=(403, ""))
    yield Guard(m, "/agent", ["view_tasks"], get(
        m, "/agent/%(agent)s/task-command?framework_id=%(framework)s&executor_id=%(whose)s-task&task_id=%(whose)s-task"))
    yield from make_common_guards(m)
    for name, ask in (("/api/v1 UPDATE_WEIGHTS", call(m, "UPDATE_WEIGHTS", lambda *a: {"weight_infos": weight(*a)})),
                      ("/weights", send("PUT", "/weights", weight))):
        yield Guard(m, name, ["update_weights"], ask, has_weight)
    yield from make_operations()
    yield from make_quota_guards()
    yield Teardown(m, "/api/v1 TEARDOWN", ["teardown_frameworks"], call(
        m, "TEARDOWN", lambda *a: {"framework_id": {"value": victim(*a)}}), is_not(is_alive))
    yield Teardown(m, "/teardown", ["teardown_frameworks"], form("/teardown", frameworkId=victim), is_not(is_alive))
    yield Guard(m, "/api/v1 UPDATE_MAINTENANCE_SCHEDULE", ["update_maintenance_schedules"], call(
        m, "UPDATE_MAINTENANCE_SCHEDULE", lambda *_: {"schedule": schedule()}))
    yield Guard(m, "/maintenance/schedule", ["update_maintenance_schedules"], send("POST", "/maintenance/schedule", schedule))
    for down, up in (("/api/v1 START_MAINTENANCE", "/api/v1 STOP_MAINTENANCE"), ("/machine/down", "/machine/up")):
        for name, rule, done in (down, "start_maintenances", is_down), (up, "stop_maintenances", is_not(is_down)):
            ask = send("POST", name, machine) if name.startswith("/machine") else call(
                m, name.split()[1], lambda *_: {"machines": machine()})
            yield Guard(m, name, [rule], ask, done)
            if rule == "stop_maintenances":  # which takes the machine out of the schedule
                again = Free(m, "/maintenance/schedule", lambda w, login, _: w.master.post(
                    "/maintenance/schedule", schedule(), login=login if login in (NOBODY, WRONG) else OPS))
                again.say = lambda: None
                yield again
    yield Free(m, "/labels", get(m, "/labels"))
    yield Guard(m, "/labels", ["drain_agents"], lambda w, login, _: w.master.request("DELETE", "/labels?node=none", login=login))
    for kind, rule, done in (("DEACTIVATE_AGENT", "deactivate_agents", is_inactive),
                             ("REACTIVATE_AGENT", "reactivate_agents", is_not(is_inactive)),
                             ("DRAIN_AGENT", "drain_agents", is_inactive),
                             ("MARK_AGENT_GONE", "mark_agents_gone", is_inactive)):
        yield Guard(m, "/api/v1 " + kind, [rule], call(m, kind, other_agent), done)




class Teardown(Guard):
    def is_refused(self, world, login, whose):
        victim(world, whose, None)
        super().is_refused(world, login, whose)


def make_quota_guards():
    """Roles of their own, that nobody is in."""
    def has_quota(world, whose):
        return '"%s-quota"' % whose in world.master.get("/quota").text

    def config(_, whose, __):
        return {"force": True, "quota_configs": [{"role": whose + "-quota", "limits": {"cpus": {"value": 1}}}]}

    def old(_, whose, __):
        return {"role": whose + "-quota", "force": True, "guarantee": [scalar("cpus", 0.01)]}

    m, rule = "master", ["update_quotas"]
    rows = [
        Guard(m, "/api/v1 UPDATE_QUOTA", rule, call(m, "UPDATE_QUOTA", config), has_quota),
        Guard(m, "/api/v1 REMOVE_QUOTA", rule, call(
            m, "REMOVE_QUOTA", lambda _, whose, __: {"role": whose + "-quota"}), is_not(has_quota)),
        Guard(m, "/api/v1 SET_QUOTA", rule, call(m, "SET_QUOTA", lambda *a: {"quota_request": old(*a)}), has_quota),
        Guard(m, "/quota", rule, lambda w, login, whose: w.master.request("DELETE", "/quota/%s-quota" % whose, login=login),
              is_not(has_quota)),
        Guard(m, "/quota", rule, send("POST", "/quota", old), has_quota)]
    yield from rows




OPEN_AT_MASTER = ["/redirect", "/meseta/leader", "/", "/index.html", "/assets", "/app", "/docs", "/dashboard/leader"]
# These count only from an agent of Apache Mesos that has registered (test_old_agents.py).
OF_OLD_AGENTS = "UpdateSlave UnregisterSlave PongSlave StatusUpdate UpdateOperationStatus ExitedExecutor ExecutorToFramework".split()
# How drivers of Apache Mesos' libmesos log in, and what they say then.
LOGIN_OF_DRIVERS = ["AuthenticateMessage", "AuthenticationStartMessage", "AuthenticationStepMessage"]
OF_DRIVERS = ["scheduler.Call", *("internal.%sMessage" % name for name in (
    "RegisterFramework ReregisterFramework UnregisterFramework DeactivateFramework ResourceRequest LaunchTasks ReviveOffers "
    "KillTask StatusUpdateAcknowledgement FrameworkToExecutor ReconcileTasks").split())]


def make_master_rows():
    m = "master"
    for path in OPEN_EVERYWHERE + OPEN_AT_MASTER:
        yield Open(m, path, get(m, path))
    for name in LOGIN_OF_DRIVERS:
        yield Open(m, "/mesos.internal." + name, get(m, "/mesos.internal." + name))
    for name in OF_DRIVERS:
        yield Driver(m, name, "the framework")
    yield Open(m, "/dashboard/sign-out", lambda w, *_: w.master.get("/dashboard/sign-out?realm=readonly", login="signed-out:"))
    for kind in FREE_CALLS + ["GET_MASTER"]:
        yield Free(m, "/api/v1 " + kind, call(m, kind, (lambda *_: {}) if kind == "GET_METRICS" else None))
    for path in "/dashboard/history", "/dashboard/agents", "/dashboard/heat", "/dashboard/offers", "/dashboard/usage", "/move":
        yield Free(m, path, get(m, path))
    yield from make_master_looks()
    yield from make_master_guards()
    yield from make_scheduler_rows()
    yield LinkRow(m, "/meseta/link", get(m, "/meseta/link"), ["register_agents"])
    for path in "/mesos.internal.RegisterSlaveMessage", "/mesos.internal.ReregisterSlaveMessage":
        yield LinkRow(m, path, lambda w, login, _, path=path: w.master.post(path, b"", login=login), ["register_agents"])
    for name in OF_OLD_AGENTS:
        yield Open(m, "/mesos.internal.%sMessage" % name, get(m, "/mesos.internal.%sMessage" % name))


class LinkRow(Row):
    """An agent's connection, which no other client gets further with than to be told so."""

    def check(self, world):
        for login, status in (OPS, None), (HALF, 403), ("no-register_agents:" + SECRET, 403):
            answer = self.ask(world, login, None)
            assert (answer.status == 403) == (status == 403) and answer.status != 401, (login, answer.text)


# ---- frameworks ----

class FrameworkCall(Row):
    """A framework's calls are its own: another principal gets none through, whatever rules say."""

    CONTENT = {
        "ACCEPT": {"offer_ids": [], "operations": []}, "DECLINE": {"offer_ids": []}, "KILL": {"task_id": {"value": "none"}},
        "ACCEPT_INVERSE_OFFERS": {"inverse_offer_ids": []}, "DECLINE_INVERSE_OFFERS": {"inverse_offer_ids": []},
        "SHUTDOWN": {"executor_id": {"value": "none"}, "agent_id": {"value": "none"}}, "RECONCILE": {"tasks": []},
        "ACKNOWLEDGE": {"agent_id": {"value": "none"}, "task_id": {"value": "none"}, "uuid": "MDEyMzQ1Njc4OWFiY2RlZg=="},
        "ACKNOWLEDGE_OPERATION_STATUS": {"uuid": "MDEyMzQ1Njc4OWFiY2RlZg==", "operation_id": {"value": "none"},
                                         "agent_id": {"value": "none"}},
        "RECONCILE_OPERATIONS": {"operations": []}, "REQUEST": {"requests": []},
        "MESSAGE": {"agent_id": {"value": "none"}, "executor_id": {"value": "none"}, "data": "eA=="},
    }

    def __init__(self, kind):
        super().__init__("master", "/api/v1/scheduler " + kind, self.post)
        self.kind = kind

    def post(self, world, login, _):
        if self.kind == "TEARDOWN":
            victim(world, "hidden", None)
        scheduler = world.frameworks["hidden", "victim"] if self.kind == "TEARDOWN" else world.frameworks["shown"]
        body = {"type": self.kind, "framework_id": {"value": scheduler.framework_id}}
        if self.kind in self.CONTENT:
            body[self.kind.lower()] = self.CONTENT[self.kind]
        return world.master.post("/api/v1/scheduler", body, login=login, headers={"Mesos-Stream-Id": scheduler.stream_id})

    def check(self, world):
        other = self.post(world, OPS, None)
        assert other.status == 400 and "does not match principal" in other.text, (self.kind, other.text)
        own = self.post(world, FRAMEWORK, None)
        assert own.status in (200, 202), (self.kind, own.text)

    def say(self):
        return "the framework itself" + (", and `run_tasks` and the rules of operations" if self.kind == "ACCEPT" else "")


class Subscribe(Row):
    """By role. A refusal is an ERROR event, or, for a framework that is there, 403."""

    def ask_for(self, world, login, whose):
        info = {"user": "nobody", "name": "visitor", "roles": [whose + "-role"], "capabilities": [{"type": "MULTI_ROLE"}]}
        stream = Stream(world.master.address, "/api/v1/scheduler", json.dumps(
            {"type": "SUBSCRIBE", "subscribe": {"framework_info": info}}),
            {"Content-Type": "application/json", "Accept": "application/json", **login_headers(login)})
        text = stream.error_text.encode() if stream.status != 200 else stream.next(10)
        stream.close()
        return Response(stream.status, stream.headers, text)

    def __init__(self):
        super().__init__("master", "/api/v1/scheduler SUBSCRIBE", self.ask_for, ["register_frameworks"])

    def check(self, world):
        for login, whose, kind in ((OPS, "hidden", "SUBSCRIBED"), (HALF, "shown", "SUBSCRIBED"), (HALF, "hidden", "ERROR"),
                                   ("no-register_frameworks:" + SECRET, "shown", "ERROR")):
            answer = self.ask_for(world, login, whose)
            assert answer.status == 200 and answer.json()["type"] == kind, (login, whose, answer.text)


class UpdateFramework(Row):
    def ask_for(self, world, login, whose):
        scheduler = world.frameworks.get("updated") or world.frameworks.setdefault("updated", world.cluster.scheduler(
            world.master, login=HALF, name="updated", user="nobody", roles=["shown-role"], capabilities=[{"type": "MULTI_ROLE"}]))
        info = {**scheduler.framework, "roles": [whose + "-role"], "name": "renamed"}
        body = {"type": "UPDATE_FRAMEWORK", "framework_id": {"value": scheduler.framework_id},
                "update_framework": {"framework_info": info}}
        return world.master.post("/api/v1/scheduler", body, login=login, headers={"Mesos-Stream-Id": scheduler.stream_id})

    def __init__(self):
        super().__init__("master", "/api/v1/scheduler UPDATE_FRAMEWORK", self.ask_for, ["register_frameworks"])

    def check(self, world):
        for login, whose, status in (OPS, "shown", 400), (HALF, "hidden", 403), (HALF, "shown", 200):
            answer = self.ask_for(world, login, whose)
            assert answer.status == status, (login, whose, answer.text)
        assert "renamed" in world.master.get("/state").text


def make_scheduler_rows():
    yield Subscribe()
    yield UpdateFramework()
    for kind in ("ACCEPT DECLINE ACCEPT_INVERSE_OFFERS DECLINE_INVERSE_OFFERS REVIVE KILL SHUTDOWN ACKNOWLEDGE "
                 "ACKNOWLEDGE_OPERATION_STATUS RECONCILE RECONCILE_OPERATIONS MESSAGE REQUEST SUPPRESS TEARDOWN").split():
        yield FrameworkCall(kind)
