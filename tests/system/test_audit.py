# SPDX-License-Identifier: Apache-2.0
"""--audit_log: who asked what of which object, and what allowed or refused it."""

import contextlib
import http.client
import json
import os
import signal

from group import CALM, Services
from harness import PATIENCE, make_task, request, wait_for
from test_authorization import ANY, HALF, NONE, OPS, only, some
from test_security import write, write_credentials


def read(path):
    with open(path, encoding="utf-8") as file:
        return [json.loads(line) for line in file]


def wait_line(log, **wanted):
    """The first line with these values."""
    return wait_for(lambda: next((line for line in read(log) if {k: line.get(k) for k in wanted} == wanted), None),
                    what="%s in the audit log" % wanted)


def start(cluster, **flags):
    """A master and an agent with an audit log each."""
    paths = cluster.path("master.audit"), cluster.path("agent.audit")
    closed = {"credentials": write_credentials(cluster, half="h"), "authenticate_http_readonly": True,
              "authenticate_http_readwrite": True}
    master = cluster.start_master(login=OPS, audit_log=paths[0], authenticate_http_frameworks=True, **closed, **flags)
    closed["http_credentials"] = closed.pop("credentials")
    agent = cluster.start_agent(audit_log=paths[1], **closed, **flags)
    agent.login = OPS
    return master, agent, paths


def test_what_is_told(cluster):
    rules = {"view_flags": only("ops", flags=ANY), "update_weights": only("half", roles=some("mine"))}
    master, agent, (path, agent_path) = start(cluster, acls=json.dumps(rules))
    assert master.get("/flags", login=HALF).status == 403
    line = wait_line(path, path="/flags")
    assert line.pop("from").startswith("127.0.0.1:") and line.pop("time").endswith("Z")
    assert line == {"allowed": False, "principal": "half", "method": "GET", "path": "/flags", "action": "VIEW_FLAGS",
                    "rules": "view_flags", "rule": 2}
    name = 'role\n{"allowed":true}\u202e"'
    assert master.request("PUT", "/weights", [{"role": "mine", "weight": 2}], login=HALF).status == 200
    assert master.request("PUT", "/weights", [{"role": name, "weight": 2}], login=HALF).status in (400, 403)
    changed = wait_line(path, action="UPDATE_WEIGHT", allowed=True)
    assert (changed["object"], changed["rule"], changed["principal"]) == ("mine", 1, "half")
    # Who cannot log in, and how; but not with what.
    assert master.get("/state?x=hunter2", login="half:hunter2").status == 401
    assert master.get("/state", login=None).status == 401
    wait_line(path, principal="half", path="/state", allowed=False, why="no such principal, or another secret")
    # Rules that decide about a framework's task are asked by the daemon itself; the agent asks its own, too.
    scheduler = cluster.scheduler(master, login="framework:f w")
    task_id, _ = scheduler.run("true")
    for one in path, agent_path:
        line = wait_line(one, action="RUN_TASK")
        assert (line["allowed"], line["object"]) == (True, "root") and task_id in line["about"], line
    task = make_task("sleep 100")
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    scheduler.kill(task["task_id"]["value"])
    wait_line(path, call="KILL", principal="framework", object=task["task_id"]["value"])
    assert master.post("/teardown", "frameworkId=" + scheduler.framework_id).status == 200
    wait_line(path, action="TEARDOWN_FRAMEWORK", principal="ops", object="framework")
    assert agent.get("/flags").status == 200
    # Nobody asked for plain looks; nothing in there is a secret, and each line is one of ours.
    for one in path, agent_path:
        lines = read(one)
        assert all("time" in line and "allowed" in line for line in lines)
        assert not [line for line in lines if line["allowed"] and line.get("path") in ("/flags", "/state", "/health")]
        with open(one, encoding="utf-8") as file:
            text = file.read()
        assert not [secret for secret in ("hunter2", "s3cret", "f w", "Basic") if secret in text]
        assert os.stat(one).st_mode & 0o777 == 0o600


def test_a_daemon_with_logins_audits_within_a_limit(cluster):
    logs, credentials = cluster.path("logs"), write_credentials(cluster)
    cluster.start_master(log_dir=logs)
    cluster.start_master(log_dir=logs, credentials=credentials, audit=False)
    path = logs + "/master.audit"
    assert not os.path.exists(path)
    with open(path, "wb") as nearly_full:
        nearly_full.truncate(256 * 2**20 - 1)
    master = cluster.start_master(log_dir=logs, credentials=credentials,
                                  environment={"MESETA_USER": "nobody"} if os.geteuid() == 0 else None)
    for role in "last", "first":
        assert request("PUT", master.address, "/weights", [{"role": role, "weight": 2}]).status == 200
    wait_for(lambda: os.path.exists(path + ".old") and os.path.exists(path))
    wait_line(path, object="first")
    with open(path + ".old", "rb") as old:
        old.seek(256 * 2**20 - 1)
        assert json.loads(old.read())["path"] == "/weights"


def test_the_service_records_changes_and_refusals(secure):
    logs = secure.cluster.path("logs")
    secure.start(agents=0, services=True, service_flags={"log_dir": logs})
    path = logs + "/marathon.audit"

    def ask(who, method, target, body=None):
        return secure.request(who, method, target, body, to=secure.service).status

    app = {"id": "/ann/shop/web", "cmd": "echo hunter2", "instances": 0}
    assert ask("ann", "PUT", "/v2/apps/ann/shop/web?plan=true", app) == 200
    wait_line(path, principal="ann", method="PUT", call="PREVIEW", status=200)
    assert ask("ann", "POST", "/v2/apps?force=true", app) == 201
    line = wait_line(path, path="/v2/apps")
    assert line.pop("from").startswith("127.0.0.1:") and line.pop("time").endswith("Z")
    assert line == {"allowed": True, "principal": "ann", "method": "POST", "path": "/v2/apps", "status": 201,
                    "object": "/v2/apps/ann/shop/web"}
    assert ask("ann", "PUT", "/v2/apps?force=true", [{**app, "mem": 40}, {**app, "id": "/ann/shop/db"}]) == 200
    assert sorted(wait_line(path, method="PUT", path="/v2/apps")["object"].split()) == ["/ann/shop/db", "/ann/shop/web"]
    assert ask("ann", "POST", "/v2/tasks/delete", {"ids": ["gone-%d" % n for n in range(900)]}) == 200
    ids = wait_line(path, path="/v2/tasks/delete")["object"]
    assert ids.startswith("gone-0 gone-1 ") and ids.endswith(" ...") and len(ids) < 4200
    assert ask("bob", "DELETE", "/v2/groups/ann/shop") == 403
    wait_line(path, principal="bob", method="DELETE", path="/v2/groups/ann/shop", allowed=False, status=403)
    assert ask("ann", "DELETE", "/v2/groups/ann/shop?force=true") == 200
    wait_line(path, principal="ann", method="DELETE", path="/v2/groups/ann/shop", allowed=True, status=200)
    assert ask("ann", "GET", "/v2/apps") == 200 and ask("ann", "GET", "/config") == 403
    wait_line(path, principal="ann", path="/config", allowed=False, status=403)

    assert secure.run("ann", "sbatch", "--hold", "--wrap=echo hunter2").returncode == 0
    for target in "/v1/runs/1/actions/release?plan=true", "/v1/runs/1/actions/hold?dryRun=true":
        assert ask("ann", "POST", target, {}) == 400, "no change may pass for a preview"
    assert secure.run("ann", "scancel", "1").returncode == 0
    wait_line(path, principal="ann", path="/v1/runs/1/actions/cancel", status=200)
    secure.mesos("admin", "queue", "user", "bob", "--weight=2")
    assert wait_line(path, principal="master:m1", allowed=True)["path"].startswith("/v1/queue/")
    assert [line for line in read(path) if line["method"] == "GET" and line["allowed"]] == []
    assert "hunter2" not in json.dumps(read(path)) and "force" not in json.dumps(read(path))


def test_a_standby_records_what_it_forwards_and_a_leader_its_shells(cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[]")
    paths = (cluster.path("%d.audit" % n) for n in range(2))
    services = Services(cluster, master, 2, lambda: {"audit_log": next(paths)}, election_timeout=CALM)
    leader = services.wait_whole()
    [standby] = services.others(leader)
    standby.change("POST", "/v2/apps", {"id": "/idle", "cmd": "sleep 1000", "cpus": 0.1, "mem": 64, "portDefinitions": []}, 201)
    lines = [wait_line(one.flags["audit_log"], method="POST", path="/v2/apps", status=201) for one in (leader, standby)]
    assert lines[0]["from"] != lines[1]["from"]

    task = leader.tasks("/idle")[0]["id"]
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", leader.port, timeout=30 * PATIENCE)) as output:
        output.request("POST", "/shell?task=" + task)
        assert output.getresponse().status == 200
    wait_line(leader.flags["audit_log"], path="/shell", status=200, object=task)


def test_looks_if_asked_for(cluster):
    master, agent, (path, agent_path) = start(cluster, audit_looks=True)
    assert (master.get("/state").status, agent.get("/state").status) == (200, 200)
    for one in path, agent_path:
        line = wait_line(one, path="/state", principal="ops")
        assert line["allowed"] and "rule" not in line
    assert master.post("/api/v1", {"type": "GET_AGENTS"}).status == 200
    wait_line(path, path="/api/v1", call="GET_AGENTS")


def test_rotation(cluster):
    """As with logs: whoever moves the file away sends SIGHUP."""
    master, _, (path, _) = start(cluster)
    weights = [{"role": "a", "weight": 2}]
    assert master.request("PUT", "/weights", weights).status == 200
    wait_line(path, action="UPDATE_WEIGHT")
    os.rename(path, path + ".1")
    master.send_signal(signal.SIGHUP)
    wait_for(lambda: os.path.exists(path), what="the new file")
    assert master.request("PUT", "/weights", weights, login="ops:s3cret").status == 200
    wait_line(path, action="UPDATE_WEIGHT")
    assert len([line for line in read(path + ".1") if line.get("action") == "UPDATE_WEIGHT"]) == 1
    # The last lines are there when the daemon has ended.
    for weight in range(3, 53):
        assert master.request("PUT", "/weights", [{"role": "a", "weight": weight}]).status == 200
    assert master.stop() == 0
    assert len([line for line in read(path) if line.get("action") == "UPDATE_WEIGHT"]) == 51


def test_a_full_disk_stops_nobody(cluster):
    """What is missing is counted. /dev/full is such a disk."""
    master = cluster.start_master(audit_log="/dev/full")
    for weight in 2, 3:
        assert master.request("PUT", "/weights", [{"role": "a", "weight": weight}]).status == 200
    wait_for(lambda: "The audit log /dev/full cannot be written: No space left" in master.read_log(), what="a word in the log")
    assert master.get("/health").status == 200


def test_a_place_that_cannot_be(cluster):
    master = cluster.start_master(wait=False, audit_log=cluster.path("none", "audit"))
    wait_for(lambda: not master.is_running(), what="the end")
    assert "Flag 'audit_log'" in master.read_log()


# ---- what is read anew ----

def wait_log(daemon, text):
    wait_for(lambda: text in daemon.read_log(), what="'%s' in the log" % text)


def test_rules_and_passwords_change(cluster):
    """On SIGHUP, without a break for those who are there."""
    acls = write(cluster, "acls", {"view_flags": only("ops", flags=ANY)})
    credentials = write_credentials(cluster, half="h")
    master = cluster.start_master(login=OPS, credentials=credentials, acls=acls, authenticate_http_readonly=True)
    assert (master.get("/flags").status, master.get("/flags", login=HALF).status) == (200, 403)

    # Files that do not serve change nothing, and the log says why.
    write(cluster, "acls", '{"view_flags":[{}]}')
    write(cluster, "credentials", "half hunter2 x\n")
    master.send_signal(signal.SIGHUP)
    wait_log(master, "The former rules go on")
    wait_log(master, "The former ones go on")
    assert "rule 1 of 'view_flags'" in master.read_log() and "hunter2" not in master.read_log()
    assert (master.get("/flags").status, master.get("/flags", login=HALF).status) == (200, 403)

    write(cluster, "acls", {"view_flags": only("half", flags=ANY)})
    write_credentials(cluster, ops="new", half="h")
    master.send_signal(signal.SIGHUP)
    wait_log(master, "Read the rules of --acls anew")
    wait_log(master, "Read the credentials anew")
    assert master.get("/state").status == 401
    assert (master.get("/flags", login="ops:new").status, master.get("/flags", login=HALF).status) == (403, 200)

    # Who is not there any more cannot log in; others are added.
    write(cluster, "credentials", "later l\n")
    master.send_signal(signal.SIGHUP)
    wait_for(lambda: master.get("/state", login="later:l").status == 200, what="the new principal")
    assert master.get("/state", login=HALF).status == 401


def test_an_agent_logs_in_anew(cluster):
    """Its secret is changed at both ends, the agent's first."""
    credentials = write_credentials(cluster)
    master = cluster.start_master(credentials=credentials, authenticate_agents=True)
    own = write(cluster, "agent", {"principal": "agent", "secret": "a:b"})
    agent = cluster.start_agent(credential=own)
    write(cluster, "agent", "{")
    agent.send_signal(signal.SIGHUP)
    wait_log(agent, "The former one goes on")
    write(cluster, "agent", {"principal": "agent", "secret": "other"})
    agent.send_signal(signal.SIGHUP)
    wait_log(agent, "Read --credential anew")
    write_credentials(cluster, agent="other")
    master.send_signal(signal.SIGHUP)
    wait_log(master, "Read the credentials anew")
    master.stop()
    master.restart()
    cluster.wait_registered(agent, master)


def test_rules_in_the_flag_itself_stay(cluster):
    """Only what lies in a file can change."""
    master = cluster.start_master(acls=json.dumps({"view_flags": [{"principals": ANY, "flags": NONE}]}))
    master.send_signal(signal.SIGHUP)
    assert master.get("/flags").status == 403
