# SPDX-License-Identifier: Apache-2.0
"""`-o json` on every command: each one that `mesos help` lists is run, and its standard output must be JSON."""

import json
import pathlib
import shlex
import subprocess

from cli import DONE, FAILED, Cli
from harness import wait_for
from lib.mock_catalogue import write
from marathon_service import Marathon
from secure import Laptop, Machine

PACKAGE = {"name": "tiny", "title": "Tiny", "description": "One app.", "options": {"count": {"default": 0, "help": "How many."}},
           "scale": {"app": "one", "option": "count"}, "notes": "Hello"}
GROUP = {"apps": [{"id": "one", "cmd": "echo [7] >file; exec sleep 1000", "instances": "${count}", "cpus": 0.1, "mem": 32}]}
JOB = {"id": "night", "run": {"cmd": "echo dark", "cpus": 0.1, "mem": 32}}

# These run first, without words. No command runs unless it is listed, since its defaults may reach beyond the test.
PLAIN = [
    "agent list", "agent rests", "cluster authority", "cluster-id", "events", "flags", "framework list", "group status", "help",
    "job list", "job runs", "logins list", "machine list", "maintenance status", "move", "offer list", "package list", "queue list",
    "ingress list", "project list", "queue nodes", "queue partitions",
    "queue reservations", "queue shares", "quota list", "role list", "state", "status", "task list", "usage",
    "node list", "user list", "volume list", "weight list", "whoami",
]
# These run in this order, as root of a secure cluster. Then comes a part of the last value that the command prints. A text in its place
# is a part of its error. The tests of `mesos app` have its rows.
ROWS = [
    ("job submit", "--wait --sandbox --cpus=0.1 -- printf 'one\\ntwo'", {"number": 1, "state": "COMPLETED"}),
    ("job logs", "1", {"file": "stdout", "line": "two"}),
    ("job requeue", "1 --wait", [{"run": "1", "changed": 1, "end": {"state": "COMPLETED"}}]),
    ("job wait", "1", [{"number": 1, "summary": {"causes": []}}]),
    ("job info", "1", {"number": 1}),
    ("job submit", "--sandbox --cpus=0.1 -n 2 --max-running=1 -- sh -c 'echo up; exec sleep 1000'", {"number": 2}),
    ("job hold", "2_1", [{"run": "2_1", "changed": 1}]),
    ("job release", "2", [{"changed": 1}]),
    ("job update", "2 --name=other", [{"run": "2", "changed": 2}]),
    ("task info", "{task}", {}),
    ("task logs", "{task}", {"file": "stdout", "line": "up"}),
    ("task files", "{task}", None),
    ("task exec", "{task} sh -c 'printf wrong >&2'", {"file": "stderr", "line": "wrong"}),
    ("task attach", "{task} --no-stdin", "terminal"),
    ("job signal", "CONT 2", [{"changed": 1}]),
    ("task kill", "{task} --yes", {}),
    ("job cancel", "2", [{"run": "2"}]),
    ("job submit", "--wait --copy={folder} --cpus=0.1 -- touch result", {"number": 4, "state": "COMPLETED"}),
    ("job fetch", "4", {"run": "4", "done": "fetched"}),
    ("job add", "{folder}/job.json", {"job": "night", "done": "added"}),
    ("job run", "night --wait", {"jobId": "night", "status": "SUCCESS"}),
    ("job stop", "night", []),
    ("job remove", "night --yes", {"done": "removed"}),
    ("volume create", "data --size=10", {"volume": "data", "done": "created"}), ("volume info", "data", {"size": 10}),
    ("volume resize", "data 20", {"done": "resized"}), ("volume export", "data {folder}/data.tar", {"done": "exported"}),
    ("volume import", "data {folder}/data.tar", {"done": "imported"}), ("volume move", "data a1", {"done": "unchanged"}),
    ("volume use", "data", {"done": "chosen"}), ("volume remove", "data --yes", {"done": "removed"}),
    ("volume backup", "", "not installed"), ("volume backups", "", "not installed"), ("volume restore", "data", "not installed"),
    ("secret set", "key --file={folder}/job.json", {"secret": "key", "done": "created"}),
    ("secret list", "", [{"owner": "root", "name": "key"}]), ("secret remove", "key", {"done": "removed"}),
    ("queue user", "root --weight=2", {}),
    ("queue account", "lab --users=root", {}),
    ("queue reserve", "course --hosts={host} --start=48hrs --duration=1hrs --users=root", {}),
    ("queue unreserve", "course", {}),
    ("queue partition", "spare --nodes=ALL", {}),
    ("package describe", "tiny --catalogue={folder}", {}),
    ("package install", "tiny --catalogue={folder}", {"id": "/tiny"}),
    ("package update", "tiny --catalogue={folder}", {}),
    ("package scale", "tiny 1 --catalogue={folder}", {"id": "/tiny/one", "done": "scaled"}),
    ("package get", "tiny one file", [7]),
    ("package uninstall", "tiny --yes", {"id": "/tiny", "done": "removed"}),
    ("image list", "--agent={agent}", {}),
    ("image pull", "--agent={agent} none", "image_providers"),
    ("image prune", "--agent={agent}", {"done": "pruned"}),
    ("image prune", "--store={folder}/store", {"done": "pruned"}),
    ("quota set", "web --limit=cpus:1", {}), ("quota remove", "web", {}), ("weight set", "web 2", {}),
    ("maintenance schedule", "spare/127.0.0.9", None),
    ("maintenance start", "spare/127.0.0.9 --yes", None),
    ("maintenance stop", "spare/127.0.0.9", None),
    ("log-level", "0", None),
    ("cluster set", "gc_delay=3days", {"rejected": []}), ("cluster unset", "gc_delay", {"rejected": []}),
    ("cluster settings", "", {"rejected": []}),
    ("config", "", {}),
    ("completion", "bash", {"shell": "bash"}),
    ("auth can-i", "ann run_tasks ann --acls={folder}/acls.json", {}),
    ("group backup", "{folder}/backup.db", {"done": "saved"}),
    ("group restore", "{folder}/backup.db --check", {}),
    ("cluster backup", "{folder}/cluster.tar", {"done": "saved"}), ("cluster restore", "{folder}/cluster.tar --check", {"masters": "m1"}),
    ("cluster recover", "--yes", "have a quorum"),
    ("group reset", "--work-dir={folder} --yes", "has no state"),
    ("group add", "{master}", {}),
    ("group remove", "127.0.0.9:1", "is not a member"),
    ("group replace", "127.0.0.9:1 {master}", {}),
    ("group recover", "{master} --yes", "has a leader"),
    ("user add", "ann", {}), ("user token", "ann", {}), ("user confirm", "", {"done": "unchanged"}),
    ("user invite", "carla --url=https://cluster.example.com", {"name": "carla", "is_guest": True}),
    ("logins add", "ci --role=viewer", {}), ("logins add", "ci --role=member", {}),
    ("project create", "shop", {"done": "created"}), ("project add", "shop ci", {"project": "shop"}), ("project remove", "shop ci", {}),
    ("project allow", "shop", {"done": "changed"}), ("project deny", "shop", {"done": "changed"}),
    ("project delete", "shop", {"done": "deleted"}), ("logins remove", "ci", {}),
    ("cluster token", "agent", {}),
    ("cluster init", "{other}", {"name": "other", "kind": "master", "done": "founded"}),
    ("cluster join", "{token} {newcomer}", {"name": "newcomer", "kind": "agent", "done": "joined"}),
    ("cluster readdress", "127.0.0.1 --membership={newcomer_folder}", {"name": "newcomer", "done": "readdressed"}),
    ("cluster leave", "--yes --membership={newcomer_folder}", {"done": "left"}),
    ("cluster lock", "--check", "has not joined in place"),
    ("cluster start", "", "membership"),
    ("cluster adopt-defaults", "--dry-run", {"done": "checked"}), ("cluster test-alert", "", "sends no alerts"),
    ("machine vouch", "newcomer --off", {}), ("machine remove", "newcomer --yes", {"done": "removed"}),
    ("agent info", "{agent}", {}), ("agent deactivate", "{agent}", {}), ("agent reactivate", "{agent}", {}),
    ("node info", "{agent}", {"name": "a1"}), ("node label", "a1 rack=r7", {"labels": {"rack": "r7"}}),
    ("node drain", "a1 --keep-tasks", {"done": "drain"}), ("node resume", "a1", {"done": "resume"}),
    ("ingress renew", "a.test", "Nobody has"), ("ingress free", "a.test", "Nobody has"),
    ("ingress give", "b.test --user=ann", {"done": "give"}),
    ("agent wake", "{agent}", "rest"), ("group accept-loss", "", "no loss to accept"),
    ("framework info", "marathon", {}), ("framework why", "marathon", None),
    ("agent drain", "{agent} --now", {}), ("agent gone", "{agent} --yes", {}), ("node remove", "a1 --yes", {"done": "removed"}),
    ("framework teardown", "marathon --yes", {}),
]
ON_LAPTOP = {"login", "logout", "dashboard", "user remove"}  # at the end of the test
WITH_SSH = {"job ssh", "job notebook"}  # in ssh/test_job_ssh.py


def contains(whole, part):
    if isinstance(part, dict):
        return isinstance(whole, dict) and all(key in whole and contains(whole[key], value) for key, value in part.items())
    if isinstance(part, list):
        return isinstance(whole, list) and len(whole) == len(part) and all(map(contains, whole, part))
    return part is None or whole == part


def read_values(text):
    """One value, or one on each line."""
    try:
        return [json.loads(text)]
    except json.JSONDecodeError:
        return [json.loads(line) for line in text.splitlines()]


def find_fault(done, wanted):
    try:
        values = read_values(done.stdout)
    except json.JSONDecodeError:
        return "no JSON: " + done.stdout[:300]
    if isinstance(wanted, str):
        return None if done.returncode != DONE and wanted in done.stderr and not values else "another end: " + done.stderr
    if done.returncode != DONE:
        return "status %d: %s" % (done.returncode, done.stderr)
    return None if values and contains(values[-1], wanted) else "another answer: " + done.stdout[:300]


def test_every_command_prints_json(secure):
    secure.start(services=True, people=(), service_flags={"mesos_role": "services"})
    folder = pathlib.Path(secure.cluster.path("files"))
    write(str(folder), "tiny", PACKAGE, GROUP)
    (folder / "job.json").write_text(json.dumps(JOB))
    (folder / "acls.json").write_text("{}")
    wait_for(lambda: secure.service.get("/v2/info")["frameworkId"], what="the subscription")
    agent, = secure.leader.state()["slaves"]
    newcomer = Machine(secure, "newcomer")
    values = {"folder": folder, "agent": agent["id"], "host": agent["hostname"], "master": secure.leader.address,
              "other": shlex.join(Machine(secure, "other").flags()), "token": secure.token("agent"),
              "newcomer": shlex.join(newcomer.flags(False)), "newcomer_folder": newcomer.folder}

    def find_task():
        element = secure.service.get("/v1/runs/2_0?embed=elements")["elements"][0]
        return "taskId" in element and secure.run("admin", "mesos", "task", "logs", element["taskId"]).stdout and element["taskId"]

    def run(name, words, wanted):
        if "{task}" in words and "task" not in values:
            values["task"] = wait_for(find_task, what="the task's output")
        fault = find_fault(secure.run("admin", "mesos", "-o", "json", *name.split(), *shlex.split(words.format(**values))), wanted)
        return fault and "%s %s: %s" % (name, words, fault)

    names = [one["name"] for one in json.loads(secure.mesos("admin", "help", "-o", "json")) if not one["name"].startswith("app ")]
    listed = {row[0] for row in ROWS} | set(PLAIN) | ON_LAPTOP | WITH_SSH
    assert listed == set(names)
    faults = [run(*row) for row in [(name, "", None) for name in PLAIN] + ROWS]
    assert "\n".join(filter(None, faults)) == ""

    laptop = Laptop(secure, "ann")
    assert contains(json.loads(laptop.mesos("login", laptop.make_token(), "-o", "json")), {"user": "ann", "done": "logged in"})
    with laptop.popen("mesos", "dashboard", "-o", "json", stdout=subprocess.PIPE) as process:
        line = process.stdout.readline()
        process.terminate()
    assert json.loads(line)["url"].startswith("http://")
    assert json.loads(laptop.mesos("logout", "-o", "json")) == {"key": "revoked", "done": "logged out"}
    assert not run("user remove", "ann", {"done": "removed"})


def test_the_configuration_changes_nothing_that_scripts_read(cluster, master, agent):
    mesos = Cli(cluster, master)
    mesos("config core.output json")
    assert len(json.loads(mesos("agent list"))) == 1
    assert mesos("config agent.timeout 7 -o json") == "" and mesos("config agent.timeout -o json") == "7\n"
    assert mesos("config core.output") == mesos("config core.output -o json") == "json\n"
    assert mesos("dashboard").startswith("http://") and mesos("help").startswith("Usage") and mesos("completion bash").startswith("#")
    service = Marathon(cluster, master).start()
    wait_for(lambda: service.get("/v2/info")["frameworkId"], what="the subscription")
    assert mesos("job submit --sandbox --cpus=0.1 -- sh -c".split() + ["echo result; exit 3"]) == "1\n"
    waited = mesos.run("job wait 1")
    assert (waited.returncode, waited.stdout) == (FAILED, b"") and b"1: failed, exit code 3" in waited.stderr
    assert mesos("job logs 1") == "result\n" and mesos("job cancel 1") == "Done for 0 tasks\n"
    assert json.loads(mesos("job info 1"))["number"] == 1 and mesos.json("job cancel 1") == [{"run": "1", "changed": 0}]
    mesos("app deploy -", input=b'{"id": "web", "cmd": "true", "instances": 0}')
    assert "(deployment " in mesos("app scale web 0 --force")
