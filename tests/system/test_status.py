# SPDX-License-Identifier: Apache-2.0
"""`mesos status` on real clusters. The rules of the service's troubles are in tests/unit/marathon/test_inspection.c."""

import json
import shlex
import time

import cli as command_line
import runs
from cli import DONE, FAILED, NOT_FOUND
from group import CALM, Masters
from harness import make_task, wait_for
from marathon_service import Marathon

DOUBTFUL = 7
PATIENT = "--timeout=20secs"


class Status:
    def __init__(self, cluster, master, *flags):
        self.cli, self.flags, self.last = command_line.Cli(cluster, master), flags, None

    def ask(self, *words):
        done = self.cli.run(["status", PATIENT, "-o", "json", *self.flags, *words])
        assert done.stdout, done.stderr
        self.last = json.loads(done.stdout)
        return done.returncode, self.last

    def wait(self, status, *kinds):
        """Waits for that exit status with those kinds among the findings, and returns the findings by kind."""
        def find():
            time.sleep(0.25)
            code, answer = self.ask()
            found = {one["kind"]: one for one in answer["troubles"] + answer["unknown"]}
            return code == status and set(kinds) <= set(found) and [found]
        try:
            return wait_for(find, 45, "status %d with %s" % (status, kinds))[0]
        except AssertionError as error:
            raise AssertionError("%s: %s" % (error, self.last)) from None

    def apply(self, trouble):
        self.cli(split_command(trouble["command"]))

    def may_stop(self, *machines):
        """The exit status, and the findings as "WEIGHT KIND"."""
        code, answer = self.ask(*["--may-stop=" + one for one in machines])
        return code, sorted("%s %s" % (one["weight"], one["kind"]) for one in answer["findings"])


def split_command(command):
    words = shlex.split(command)
    assert words[0] == "mesos", command
    return words[1:]


def read_metrics(service):
    lines = service.ask("GET", "/metrics/prometheus").text.splitlines()
    return {line.rpartition(" ")[0]: float(line.rpartition(" ")[2]) for line in lines if not line.startswith("#")}


def test_may_stop_counts_the_masters_that_are_left(cluster):
    masters = Masters(cluster, [{"ip": "127.0.0.%d" % n} for n in (1, 2, 3)], election_timeout=CALM)
    leader = masters.wait_whole()
    first, second = (member.flags["ip"] for member in masters.others(leader))
    status = Status(cluster, masters.list)
    assert status.may_stop(leader.flags["ip"]) == (DONE, ["note quorum"])
    assert status.may_stop(first, second) == (FAILED, ["no quorum"])
    masters.others(leader)[0].kill()
    assert status.may_stop(second) == (FAILED, ["no quorum"])  # before the leader has noticed
    status.cli.fails("status --may-stop=127.0.0.9", NOT_FOUND, "No master, service or agent is known")


def test_may_stop_looks_at_apps_volumes_jobs_and_other_tasks(cluster, master):
    agents = {name: cluster.start_agent(master, ip="127.0.0.%d" % n, hostname=name) for n, name in ((2, "n2"), (3, "n3"))}
    service = Marathon(cluster, master, mesos_role="apps", mesos_authentication_principal="apps").start()
    status = Status(cluster, master)
    app = {"cmd": "sleep 600", "cpus": 0.1, "mem": 16, "portDefinitions": []}
    on_n2 = {"constraints": [["hostname", "IS", "n2"]]}
    assert status.may_stop("n2") == (DONE, [])
    assert status.may_stop("127.0.0.1") == (FAILED, ["no quorum", "no quorum"])

    service.change("POST", "/v2/apps", {**app, "id": "/web", "instances": 2, "constraints": [["hostname", "UNIQUE"]]}, 201)
    assert status.may_stop("127.0.0.2") == (DONE, ["note instances"])
    assert status.may_stop("n2", "S1") == (FAILED, ["no only_instance"])
    volume = {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}
    service.change("POST", "/v2/apps", {**app, **on_n2, "id": "/db", "container": volume}, 201)
    placement = {"constraints": [{"attribute": "hostname", "operator": "IS", "value": "n2"}]}
    run = runs.submit(service, "sleep 600", run={"placement": placement})
    wait_for(lambda: runs.elements(service, run)[0]["state"] == "RUNNING", what="the run")
    assert status.may_stop("n2") == (FAILED, ["no jobs", "no volume", "note instances", "note volume"])
    text = status.cli(["status", PATIENT, "--may-stop=n2"], FAILED)
    assert text.startswith("No: n2") and "1 running job" in text and "mesos agent deactivate" in text
    runs.act(service, run, "cancel")
    service.change("DELETE", "/v2/apps/db")

    scheduler = cluster.scheduler(master)
    task = make_task("sleep 600")
    scheduler.launch(scheduler.take_offer(lambda offer: offer["hostname"] == "n3"), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    assert status.may_stop("n3") == (FAILED, ["no tasks", "note instances"])
    scheduler.teardown()

    # The service still takes the instance on n2 for ready.
    agents["n2"].kill()
    wait_for(lambda: master.metrics()["master/slaves_disconnected"] == 1, what="the master to notice")
    assert "no only_instance" in status.may_stop("n3")[1]
    agents["n2"].start()
    cluster.wait_registered(agents["n2"], master)
    service.change("DELETE", "/v2/apps/web")
