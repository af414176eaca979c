# SPDX-License-Identifier: Apache-2.0
"""Who may use which route and command of mesos-marathon in a secure cluster (docs/admin/permissions.md).

A row names those who are let in. `ada` is an admin, `bob` the member whose work it is, `ann` another member, and `vic` a viewer.
Bob's secrets contain HUSH. tests/unit/marathon/test_rights.c has a row for each verb and method below the core's routes.
"""

import contextlib
import http.client
import itertools
import json
import os
import re
import urllib.parse

import pytest

import harness
from harness import BIN, PATIENCE, find_port, wait_for
from lib.ranks_table import REFUSED
from secure import run_secure
from slurm_cluster import PRELUDE

ADMIN, OWNER, MEMBERS, PEOPLE = "ada", "ada bob", "ada bob ann", "ada bob ann vic"
ANYBODY = PEOPLE + " agent task stranger"
NOBODY = ""  # the route wants a key of its own

WORK = {"cmd": "echo HUSH; exec sleep 1000", "env": {"A": "HUSH"}, "cpus": 0.01, "mem": 16}

cluster = pytest.fixture(scope="module")(harness.run_cluster)
bare = pytest.fixture(scope="module")(run_secure)


@pytest.fixture(scope="module")
def secure(bare):
    """The agents' machines a1 and a2 share one folder of homes. Only a1 vouches."""
    bare.start(agents=0, services=True, master_flags={"allocation_interval": "50ms"})
    for name in ("a1", "a2"):
        machine = bare.join("agent")
        machine.start_door()
        ports = ",".join("%d-%d" % (port, port) for port in {find_port() for _ in range(3)})
        machine.start_agent(hostname=name, resources="cpus:4;mem:8192;disk:1024;ports:[%s]" % ports)
    bare.mesos("admin", "machine", "vouch", "a1")
    bare.wait_for_roster()
    framework = wait_for(lambda: bare.service.get("/v2/info")["frameworkId"], what="the subscription")
    yield bare
    bare.service.kill()
    bare.masters.ask("POST", "/teardown", "frameworkId=" + framework)
    wait_for(lambda: not any(bare[name].agent.get("/state").json()["frameworks"] for name in ("a1", "a2")), 30, "the end of all tasks")


def ask(secure, who, method, path, body=None, **options):
    return secure.request(who, method, path, body, to=secure.service, **options)


def add_app(secure, who, app_id, **more):
    """Returns its task."""
    answer = ask(secure, who, "POST", "/v2/apps", {"id": app_id, "portDefinitions": [], **WORK, **more})
    assert answer.status == 201, answer.text
    return wait_for(lambda: next((task for task in secure.service.get("/v2/apps" + app_id)["app"]["tasks"]
                                  if task["state"] == "TASK_RUNNING"), None), 30, "a task of " + app_id)


def stdout_target(secure, task):
    path = "/frameworks/%s/executors/%s/runs/latest/stdout" % (secure.service.get("/v2/info")["frameworkId"], task["id"])
    return "/agent/%s/files/read?%s" % (task["slaveId"], urllib.parse.urlencode({"path": path, "offset": 0}))


@contextlib.contextmanager
def open_stream(secure, who, method, path, body=None, headers=None):
    connection = http.client.HTTPSConnection(secure.service.address, timeout=15 * PATIENCE, context=secure.context(who))
    with contextlib.closing(connection):
        connection.request(method, path, body and json.dumps(body), headers or {})
        yield connection.getresponse()


# ---- routes ----

def make_routes(task, output):
    """The changes are harmless: they are previews, or wrong in a way that is found after the rank."""
    reads = ["/", "/assets/app.js", "/ui", "/help", "/ping", "/metrics", "/metrics/prometheus", "/mesos_dns/v1/hosts/x", "/members",
             "/leader", "/page/status", "/page/master", "/page/usage", "/page/cluster", "/page/troubles",
             "/page/largest?resource=cpus", "/v2/info", "/v2/leader",
             "/v2/plugins", "/v2/events", "/v2/apps/bobs/web", "/v2/pods", "/v2/pods::status", "/v2/groups", "/v2/stacks",
             "/v2/tasks", "/v2/queue", "/v1/queue/partitions",
             "/v1/queue/nodes", "/v1/queue/shares", "/v1/queue/reservations", "/v1/troubles", "/v1/stakes?agent=x",
             "/v2/ingress",
             "/v2/rests", "/v2/deployments", "/v2/drains/x", "/v2/volumes", "/v1/jobs", "/v1/runs?embed=definition", "/v0/scheduled-jobs",
             "/v1/openapi.json", "/v1/schemas/app.json",
             "/v1/scheduled-jobs", "/v1/queue", "/v1/scheduler/jobs", "/scheduler/jobs"]
    return [("GET", path, None, PEOPLE) for path in reads] + [
        ("GET", "/config", None, ADMIN),
        ("GET", "/logging", None, ADMIN),
        ("POST", "/logging", {}, ADMIN),
        ("DELETE", "/v2/leader?wrong", None, ADMIN),
        ("GET", "/members/backup", None, ADMIN),
        *[("POST", "/members/" + verb, None, ADMIN) for verb in ("add", "remove", "replace", "recover?wrong")],
        ("GET", "/v2/eventSubscriptions", None, ADMIN),
        ("POST", "/v2/eventSubscriptions", None, ADMIN),
        ("PUT", "/v2/drains/x", {"wrong": 1}, ADMIN),
        ("DELETE", "/v2/rests/x", None, ADMIN),
        ("DELETE", "/v2/loss", None, ADMIN),
        ("GET", "/v2/backups/task", None, ADMIN),
        ("POST", "/v2/backups", {"action": "save"}, MEMBERS),
        ("POST", "/v2/backups", {"action": "save", "user": "bob"}, OWNER),
        ("POST", "/v2/backups", {"action": "list", "user": "bob"}, OWNER),
        *[("PUT", "/v1/queue/%s/x" % name, {"wrong": 1}, ADMIN) for name in ("users", "accounts", "reservations")],
        ("POST", "/v2/pods?dryRun=true", {"id": "/pod", "containers": [{"name": "c", "exec": {"command": {"shell": "x"}}}]}, ADMIN),
        ("POST", "/v2/apps?dryRun=true", {"id": "/new", "cmd": "x"}, MEMBERS),
        ("POST", "/v2/apps?dryRun=true", {"id": "/new", "cmd": "x", "user": "root"}, ADMIN),
        ("PUT", "/v2/apps/bobs/web?dryRun=true", {"instances": 2}, OWNER),
        ("PUT", "/v2/groups/bobs?dryRun=true", {"scaleBy": 2}, OWNER),
        ("POST", "/v2/images/bobs/web", None, OWNER),
        ("POST", "/v2/schedules/bobs/web", None, OWNER),
        ("POST", "/v2/tasks/delete", {"ids": [task["id"], 0]}, OWNER),
        ("DELETE", "/v2/queue/none/delay", None, MEMBERS),
        ("DELETE", "/v2/deployments/none", None, MEMBERS),
        *[("PUT", path + "/bobs", {}, OWNER) for path in ("/v1/jobs", "/v0/scheduled-jobs", "/v1/scheduled-jobs")],
        *[("DELETE", path + "/task/kill/bobs", None, OWNER) for path in ("/v1/scheduler", "/scheduler")],
        ("POST", "/v1/runs", {}, MEMBERS),
        ("GET", "/v1/runs/1/elements", None, PEOPLE),
        ("POST", "/v1/runs/1/actions/hold", None, OWNER),
        ("GET", "/agent?task=" + task["id"], None, PEOPLE),
        ("GET", output, None, OWNER),
        ("POST", "/shell?task=" + task["id"], None, OWNER),
        ("GET", "/package/v2/tasks", None, "task"),
        ("GET", "/troubles/own", None, ""),  # it is for the leader's key, at a standby
        ("POST", "/dns-query", None, ANYBODY),  # with --dns_port it wants the key of a standby
        ("GET", "/page/secrets?owner=bob", None, OWNER),
        ("DELETE", "/page/secrets?owner=bob&name=none", None, OWNER),
        ("GET", "/page/sign-out", None, NOBODY),
        ("GET", "/members/link", None, NOBODY),
    ]


def test_routes(secure):
    task = add_app(secure, "bob", "/bobs/web")
    assert ask(secure, "bob", "POST", "/v1/jobs", {"id": "bobs", "run": WORK}).status == 201
    assert ask(secure, "bob", "POST", "/v1/runs", {"hold": True, "run": WORK}).json()["number"] == 1
    # The most that a task has is the token of a package.
    packaged = add_app(secure, "ada", "/package/a", cmd="echo $MARATHON_PACKAGE_TOKEN; exec sleep 1000",
                       labels={"MESOS_PACKAGE_GROUP": "/package"})
    token = wait_for(lambda: re.search(r"/package:\w+", secure.service.get(stdout_target(secure, packaged))["data"]), what="the token")[0]
    rows = make_routes(task, stdout_target(secure, task))
    wrong = []
    for who in ANYBODY.split():
        headers = {"Authorization": "Bearer " + token} if who == "task" else {}
        context = secure.context("stranger" if who == "task" else who)
        connection = http.client.HTTPSConnection(secure.service.address, timeout=15 * PATIENCE, context=context)
        for method, path, body, allowed in rows:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            answer = connection.getresponse()
            text = answer.read() if answer.getheader("Shell-Id") is None else b""
            if answer.getheader("Shell-Id") is not None or path == rows[-1][1]:
                answer.close()
                connection.close()  # the next request opens it again
            # The master does not tell others where a task's container is.
            is_refused = answer.status in (401, 403) or (answer.status == 404 and path.startswith("/shell"))
            if is_refused == (who in allowed.split()) or answer.status >= 500:
                wrong.append((who, method, path, answer.status, text[:200]))
            if b"HUSH" in text and who not in OWNER.split():
                wrong.append((who, method, path, "HUSH"))
    assert not wrong, "\n".join(map(str, wrong))
    routes = [line.split()[0] for line in secure.service.ask("GET", "/help").text.splitlines()]
    tried = {max((route for route in routes if re.match(re.escape(route) + r"($|[/?])", path)), key=len) for _, path, _, _ in rows}
    assert tried == set(routes)
    # Those without a rank are refused by the route alone, whatever its verb.
    open_routes = ("/package", "/dns-query", "/members/link", "/troubles/own")
    for who in "agent", "task", "stranger":
        context = secure.context("stranger" if who == "task" else who)
        with contextlib.closing(http.client.HTTPSConnection(secure.service.address, timeout=15 * PATIENCE, context=context)) as connection:
            for route, method in itertools.product(routes, ("GET", "POST", "PUT", "PATCH", "DELETE")):
                connection.request(method, route, None, {"Authorization": "Bearer " + token} if who == "task" else {})
                answer = connection.getresponse()
                answer.read()
                if answer.status not in (401, 403, 405) and route not in open_routes:
                    wrong.append((who, method, route, answer.status))
    assert not wrong, "\n".join(map(str, wrong))


def test_events_and_shells(secure):
    with contextlib.ExitStack() as stack:
        streams = {who: stack.enter_context(open_stream(secure, who, "GET", "/v2/events?event_type=api_post_event", None,
                                                        {"Accept": "text/event-stream"})) for who in ("ada", "ann", "vic")}
        task = add_app(secure, "bob", "/shell")
        for who, stream in streams.items():
            app = json.loads(next(line for line in stream if line.startswith(b"data: "))[6:])["appDefinition"]
            assert (app["id"], app["user"], "HUSH" in json.dumps(app)) == ("/shell", "bob", who == "ada")
    with open_stream(secure, "bob", "POST", "/shell?task=" + task["id"]) as shell:
        path = "/shell/" + shell.getheader("Shell-Id")
        assert ask(secure, "ann", "POST", path, "exit\n").status == 404
        assert ask(secure, "bob", "POST", path, "echo is-$(id -un)\n").status == 204
        assert any(b"is-bob" in line for line in shell)


# ---- commands ----

# Bob has all of this twice. The admin gets number 2, so that she has something left to change.
COMMANDS = [
    *[(words, PEOPLE) for words in ("mesos app list", "mesos app info /c{n}", "mesos job list", "mesos job info c{n}",
                                    "mesos job runs c{n}", "mesos job wait {done}", "squeue", "sacct -a", "sinfo",
                                    "sacct -B -j {script}", "sacct -j {script} -o SubmitLine%99",
                                    "scontrol show job {run}", "scontrol show partition", "scontrol show reservation", "sprio",
                                    "sacctmgr list account", "sshare", "seff {done}")],
    ("mesos package describe tiny --catalogue={folder}", ANYBODY),  # it asks nobody
    ("mesos agent rests", PEOPLE),
    ("mesos app versions /c{n}", PEOPLE),
    ("mesos app logs /steps{n}", OWNER),
    ("mesos app exec /steps{n} true", OWNER),
    ("mesos app stats /steps{n}", OWNER),
    ("mesos app run /c{n} true", OWNER),
    ("mesos app deploy {folder}/app{n}.json --dry-run", OWNER),
    ("mesos app deploy {folder}/app{n}.json --force", OWNER),
    ("mesos app rollback /c{n} --force", OWNER),
    ("mesos app scale /c{n} 1 --force", OWNER),
    ("mesos app stop /c{n}", OWNER),
    ("mesos app start /c{n}", OWNER),
    ("mesos app restart /c{n} --force", OWNER),
    ("mesos app delete /c{n} --yes", OWNER),
    ("mesos app continue /steps{n}", OWNER),
    ("mesos job add {folder}/job{n}.json", OWNER),
    ("mesos job run c{n}", OWNER),
    ("mesos job stop c{n}", OWNER),
    ("mesos job remove c{n} --yes", OWNER),
    ("mesos job logs {done}", OWNER),
    *[("mesos job %s {run}" % verb, OWNER) for verb in ("signal CONT", "hold", "release", "requeue", "cancel")],
    ("sstat -j {measured}", OWNER),
    ("scontrol update JobId={measured} Comment=x", OWNER),
    ("scontrol write batch_script {script} -", OWNER),
    ("scontrol requeuehold {done}", OWNER),
    ("scancel {done}", OWNER),
    ("mesos job submit --cpus=0.01 -- true", MEMBERS),
    ("sbatch -H --wrap=true", MEMBERS),
    ("srun true", MEMBERS),
    ("salloc srun true", MEMBERS),
    ("salloc true", MEMBERS),
    ("mesos job update {measured} --name=other", OWNER),
    *[("mesos queue " + verb, PEOPLE) for verb in ("list", "shares", "nodes", "partitions", "reservations")],
    ("mesos queue user bob --weight=2", ADMIN),
    ("mesos queue account lab --users=bob", ADMIN),
    ("mesos queue reserve course --hosts={host} --start=48hrs --duration=1hrs --users=bob", ADMIN),
    ("mesos queue unreserve course", ADMIN),
    ("mesos queue partition spare --nodes=ALL", ADMIN),
    ("mesos package install tiny --catalogue={folder} --no-wait", ADMIN),
    ("mesos package list --catalogue={folder}", ANYBODY),  # the others get only the catalogue
    ("mesos package update tiny --catalogue={folder} --set=word=b --force --no-wait", ADMIN),
    ("mesos package scale tiny 1 --catalogue={folder} --force", ADMIN),
    ("mesos package get tiny a stdout", ADMIN),
    ("mesos package uninstall tiny --yes --force", ADMIN),
]

# The Unix user and the machine. Root on an agent's machine has its key; a task is on a machine that does not vouch.
CALLERS = {"agent": ("admin", "a2"), "task": ("bob", "a2"), "stranger": ("eve", "m1"),
           **{who: (who, "m1") for who in ("vic", "ann", "bob", "ada")}}


def write_json(path, content):
    os.makedirs(os.path.dirname(path), 0o755, exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        json.dump(content, file)


def prepare_commands(secure, n):
    """Returns the values for the rows."""
    def bob(method, path, body):
        answer = ask(secure, "bob", method, path, body)
        assert answer.status < 300, answer.text
        return answer.json()

    folder = secure.cluster.path("files")
    write_json("%s/app%d.json" % (folder, n), {"id": "/c%d" % n, "user": "bob", **WORK, "instances": 0, "mem": 20, "portDefinitions": []})
    write_json("%s/job%d.json" % (folder, n), {"id": "c%d" % n, "run": {**WORK, "user": "bob"}})
    write_json(folder + "/tiny/package.json", {"name": "tiny", "title": "Tiny", "description": "Tiny", "notes": "",
                                               "scale": {"app": "a", "option": "count"},
                                               "options": {"word": {"default": "a", "help": "A word."},
                                                           "count": {"default": 0, "help": "Tasks."}}})
    write_json(folder + "/tiny/group.json",
               {"apps": [{"id": "a", **WORK, "env": {"A": "${word}"}, "instances": "${count}", "portDefinitions": []}]})
    bob("POST", "/v2/apps", {"id": "/c%d" % n, **WORK, "instances": 0, "portDefinitions": []})
    bob("POST", "/v1/jobs", {"id": "c%d" % n, "run": WORK})
    add_app(secure, "bob", "/steps%d" % n, instances=2, upgradeStrategy={"steps": [{"instances": 1}], "minReadySeconds": 0})
    bob("PUT", "/v2/apps/steps%d?force=true" % n, {"mem": 20})
    run = bob("POST", "/v1/runs", {"array": "0-1", "maxRunning": 1, "run": WORK})["number"]
    measured = bob("POST", "/v1/runs", {"run": WORK})["number"]
    done = bob("POST", "/v1/runs", {"run": {**WORK, "cmd": "echo HUSH"}})["number"]
    states = {run: "RUNNING", measured: "RUNNING", done: "COMPLETED"}
    wait_for(lambda: all(secure.service.get("/v1/runs/%d" % one)["state"] == state for one, state in states.items()), 30, "the runs")
    wait_for(lambda: any("/steps%d" % n in one["affectedApps"] and "pause" in one["currentActions"][0]
                         for one in secure.service.get("/v2/deployments")), 30, "the pause")
    script = secure.run("bob", "sbatch", "--parsable", "--hold", "--wrap=echo HUSH").stdout.strip()
    return {"n": n, "script": script, "folder": folder, "run": run, "measured": measured, "done": done,
            "host": secure.service.get("/v1/queue/nodes")["nodes"][0]["host"]}


def test_commands(secure):
    first, second = prepare_commands(secure, 1), prepare_commands(secure, 2)
    wrong = []
    for words, allowed in COMMANDS:
        for who, (user, machine) in CALLERS.items():
            done = secure.run(user, *words.format(**(second if who == "ada" else first)).split(), machine=secure[machine])
            if (done.returncode == 0) != (who in allowed.split()) or ("HUSH" in done.stdout + done.stderr and who not in OWNER.split()):
                wrong.append((who, words, done.returncode, done.stdout[-200:], done.stderr))
            elif done.returncode != 0 and not re.search(REFUSED, done.stderr):
                wrong.append((who, words, "fails for another reason", done.stderr))
    assert not wrong, "\n".join(map(str, wrong))
    # No agent rests, so all who get an answer learn only that. test_routes has the request that would follow.
    for who, (user, machine) in CALLERS.items():
        done = secure.run(user, "mesos", "agent", "wake", "a1", machine=secure[machine])
        assert done.returncode != 0 and bool(re.search(REFUSED, done.stderr)) != (who in PEOPLE.split()), done.stderr
    # This job has ended and has no upload, so those who are not refused learn only that. See ssh/ and uploads/.
    apart = {"mesos job ssh": "bob", "mesos job notebook": "bob", "mesos job fetch": OWNER}
    for words, allowed in apart.items():
        for who, (user, machine) in CALLERS.items():
            done = secure.run(user, *words.split(), str(first["done"]), machine=secure[machine])
            assert done.returncode != 0 and bool(re.search(REFUSED, done.stderr)) != (who in allowed.split()), (who, words, done.stderr)
    # Those who are not refused learn that the app has no such port. See stacks/test_daily_commands.py.
    for who, (user, machine) in CALLERS.items():
        done = secure.run(user, "mesos", "app", "port-forward", "/steps1", ":PORT9", machine=secure[machine])
        assert done.returncode != 0 and bool(re.search(REFUSED, done.stderr)) != (who in OWNER.split()), (who, done.stderr)
    known = {"mesos " + name for area in ("app", "job", "package", "queue")
             for name in re.findall(r"^  (\w+ [\w-]+)", secure.mesos("admin", "help", area), re.M)}
    tried = {" ".join(words.split()[:3 if words.startswith("mesos ") else 1]) for words, _ in COMMANDS}
    known.remove("mesos app check")  # it asks no cluster
    assert tried | set(apart) | {"mesos app port-forward"} == known | {"mesos agent rests"} | set(os.listdir(os.path.join(BIN, "slurm")))


def test_a_forced_file_asks_before_it_deletes_a_members_app(secure):
    hers, group, job = (secure.cluster.path("files/" + name) for name in ("hers.json", "group.json", "job.json"))
    write_json(hers, {"id": "/team/a", "cmd": "x", "instances": 0})
    write_json(group, {"id": "/team", "apps": [{"id": "c", "cmd": "x", "instances": 0, "user": "root"}]})
    write_json(job, {"id": "hers", "run": {"cmd": "x"}})
    secure.mesos("ann", "app", "deploy", hers)
    secure.mesos("ann", "job", "add", job)
    assert "/team/a of 'ann' is deleted" in secure.run("admin", "mesos", "app", "deploy", group).stderr
    assert "The file lacks /team/a (of ann)" in secure.run("admin", "mesos", "app", "deploy", group, "--force").stderr
    for words in ("app", "info", "team/a"), ("job", "info", "hers"):
        assert re.search(r"^User:? +ann$", secure.mesos("admin", *words), re.M)
    write_json(hers, {"id": "/team/a", "cmd": "y", "instances": 0, "user": "ann"})
    secure.mesos("admin", "app", "deploy", hers, "--force")  # this drops her label
    assert "The file lacks /team/a. Delete" in secure.run("admin", "mesos", "app", "deploy", group, "--force").stderr
    secure.mesos("admin", "app", "deploy", group, "--force", "--yes")
    assert "team/a" not in secure.mesos("admin", "app", "list")


def test_an_outline_is_not_taken_for_the_whole(secure):
    app = {"id": "/outlined", **WORK, "instances": 0, "portDefinitions": []}
    old = ask(secure, "bob", "POST", "/v2/apps", app).json()["version"]
    assert ask(secure, "bob", "PUT", "/v2/apps/outlined?force=true", {"env": {"A": "other"}}).status == 200
    shown = secure.mesos("ann", "app", "versions", "outlined", old)
    assert "The outline is the same" in shown and "Nothing has changed" not in shown
    assert json.loads(secure.mesos("ann", "app", "versions", "outlined", "-o", "json"))[0]["outline"]
    for more in ([], [old]):
        done = secure.run("ann", "mesos", "app", "rollback", "outlined", *more)
        assert done.returncode == 6 and re.search(REFUSED, done.stderr), done.stderr


def test_the_output_of_another_user_is_called_so(secure):
    add_app(secure, "bob", "/logged")
    failing = {"cmd": "exit 3", "cpus": 0.01, "mem": 32}
    assert ask(secure, "bob", "POST", "/v1/jobs", {"id": "logged", "run": failing}).status == 201
    assert secure.run("bob", "mesos", "job", "run", "logged", "--wait").returncode == 1
    number = str(ask(secure, "bob", "POST", "/v1/runs", {"run": failing}).json()["number"])
    own = secure.run("bob", "mesos", "job", "wait", number)
    assert "mesos job requeue" in own.stdout + own.stderr and "another user" not in own.stdout + own.stderr
    for status, command in [(6, "app logs logged"), (6, "job logs logged"), (6, "job logs " + number), (1, "job wait " + number),
                            (0, "job info " + number), (0, "job info logged")]:
        done = secure.run("ann", "mesos", *command.split())
        said = done.stdout + done.stderr
        assert done.returncode == status and "is another user's, so you may not read its output" in said, said
        assert not re.search("403 Forbidden|mesos job (logs|requeue)", said), said
    assert ask(secure, "bob", "DELETE", "/v2/apps/logged?force=true").status == 200
    assert ask(secure, "bob", "DELETE", "/v1/jobs/logged").status == 200


# ---- jobs ----

def shell(secure, who, script, **environment):
    done = secure.run(who, "bash", "-c", PRELUDE + script, environment=environment)
    return done.stdout


def test_a_job_holds_no_password_and_submits_jobs(secure):
    """On a real machine the door is the local one. Here a variable names it."""
    for machine in ("a1", "a2"):
        script = "export MESOS_MEMBERSHIP=%s; srun id -un; sbatch -H --parsable --wrap=true" % secure[machine].folder
        printed = shell(secure, "ann", "ended $(submit -w %s -o out --wrap='%s'); cat out" % (machine, script))
        assert re.fullmatch(r"ann\n\d+\n" if machine == "a1" else r"ann\nsbatch: error: .*job_access.*\n", printed)
    script = "export MESOS_MEMBERSHIP=%s; srun id -un" % secure["a2"].folder
    assert shell(secure, "ann", "ended $(submit -N2 -o out --wrap='%s'); cat out" % script) == "ann\nann\n"
    secret = secure.mesos("admin", "logins", "add", "ci", "--user=ann", "-q").strip()
    wait_for(lambda: ask(secure, "stranger", "GET", "/ping", login="ci:" + secret).status == 200, what="the login")
    script = "ended $(submit -o out --wrap=env); cat out; mesos job submit --cpus=0.01 --wait -- sh -c 'env >out'; cat out"
    printed = shell(secure, "ann", script + "; salloc -Q srun env", MARATHON_HTTP_CREDENTIALS="ci:" + secret)
    assert "SLURM_STEP_ID=0" in printed and printed.count("USER=ann\n") >= 2 and secret not in printed
    # So it is from a machine outside the cluster, as docs/admin/users.md sets it up.
    outside = {"MESOS_MEMBERSHIP": "", "MESOS_MASTER": "https://" + secure.leader.address, "MARATHON_HTTP_CREDENTIALS": "ci:" + secret}
    settings = {"agent.ssl_ca_file": secure["m1"].path("ca.pem"), "master.principal": "ci", "master.secret": secret}
    for key, value in settings.items():
        secure.mesos("ann", "config", key, value)
    try:
        printed = shell(secure, "ann", "rm out; " + script, **outside)
        secure.mesos("ann", "config", "agent.ssl", "true")
        named = shell(secure, "ann", "rm out; ended $(submit -o out --wrap=env); cat out",
                      MESOS_SLURM_SERVICE=secure.service.address, **outside)
    finally:
        os.remove(os.path.join(secure.home("ann"), ".mesos", "config.toml"))
    assert printed.count("USER=ann\n") >= 2 and secret not in printed
    assert "USER=ann\n" in named and secret not in named


def test_nothing_starts_for_a_removed_member(secure):
    task = add_app(secure, "ann", "/anns")
    number = ask(secure, "ann", "POST", "/v1/runs", {"hold": True, "run": WORK}).json()["number"]
    secure.mesos("admin", "user", "remove", "ann")
    wait_for(lambda: "no member any more" in secure.service.ask("GET", "/v2/apps/anns").text, what="the warning")
    assert secure.service.ask("POST", "/v1/runs/%d/actions/release" % number).status == 200
    assert secure.run("admin", "squeue", "-h", "-j", str(number), "-o", "%r").stdout == "InvalidAccount\n"
    assert [one["id"] for one in secure.service.get("/v2/apps/anns/tasks")["tasks"]] == [task["id"]]
    secure.mesos("admin", "user", "add", "ann")
    wait_for(lambda: secure.service.get("/v1/runs/%d" % number)["state"] == "RUNNING", 30, "her run")


def test_the_page_gets_the_masters_troubles_in_the_readers_name(secure):
    folder = "/srv/backups"
    secure.masters.ask("POST", "/troubles/backup", "kind=registry&host=m1&failure=full&folder=" + folder)
    wait_for(lambda: folder in ask(secure, "ada", "GET", "/page/troubles").text, 30, "the failed backup")
    for answer in secure.request("ann", "GET", "/troubles"), ask(secure, "ann", "GET", "/page/troubles"):
        assert answer.status == 200 and folder not in answer.text


def test_a_job_with_a_number_takes_nobodys_run(secure):
    def mesos(who, *words):
        return secure.run(who, "mesos", "job", *words)

    number = str(ask(secure, "ann", "POST", "/v1/runs", {"run": {"cmd": "echo anns", "cpus": 0.01, "mem": 16}}).json()["number"])
    assert ask(secure, "bob", "POST", "/v1/jobs", {"id": number, "run": {"cmd": "echo bobs", "cpus": 0.01, "mem": 16}}).status == 201
    assert mesos("bob", "run", "job:" + number, "--wait").returncode == 0
    assert mesos("ann", "wait", "run:" + number).returncode == 0
    for who, word, text in ("ann", "", "anns"), ("bob", "", "bobs"), ("ada", "run:", "anns"), ("ada", "job:", "bobs"):
        assert text in mesos(who, "logs", word + number).stdout
        assert "echo " + text in mesos(who, "info", word + number, "-o", "json").stdout
    for verb in "info", "runs", "logs":
        done = mesos("ada", verb, number)
        assert done.returncode == 0 and "run:%s or job:%s" % (number, number) in done.stderr
    assert mesos("bob", "remove", "job:" + number, "--yes").returncode == 0
    assert "anns" in mesos("ada", "logs", number).stdout
