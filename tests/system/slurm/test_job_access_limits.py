# SPDX-License-Identifier: Apache-2.0
"""A job's access opens the queue and nothing else. The routes come from the daemons, so a new one is covered at once."""

import contextlib
import http.client
import json
import re

import pytest

import harness
from harness import wait_for
from secure import UIDS, run_secure

pytestmark = pytest.mark.root

cluster = pytest.fixture(scope="module")(harness.run_cluster)
secure = pytest.fixture(scope="module")(run_secure)

METHODS = "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"
ACTIONS = "cancel", "hold", "release", "requeue", "signal", "measure", "update"
SECRET = "in-no-answer"
WORK = {"cmd": "true", "cpus": 0.1, "mem": 32}
WITH_SECRET = {**WORK, "secrets": {"s": {"source": "meseta:token"}}, "env": {"TOKEN": {"secret": "s"}}}
OF_PROJECT = {"user": "project:team", "container": {"type": "MESOS", "runtime": "oci", "docker": {"image": "tools"}}}

# All that is open, as patterns for "METHOD PATH". In the sweep, {run} is another run of the job's user.
OPEN = {
    "self": ["GET /v1/runs", "HEAD /v1/runs"],
    "queue": ["GET /v1/runs", "HEAD /v1/runs", "POST /v1/runs", "GET /v1/runs/{run}", "HEAD /v1/runs/{run}",
              "GET /v1/runs/{run}/elements", "HEAD /v1/runs/{run}/elements", *("POST /v1/runs/{run}/actions/" + one for one in ACTIONS),
              "GET /v2/info", "GET /v1/queue", "GET /v1/queue/nodes", "GET /v1/queue/shares", "GET /v1/queue/users",
              "GET /v1/queue/users/{user}", *(f"GET /v1/queue/{kind}{rest}" for kind in ("accounts", "partitions", "reservations")
                                              for rest in ("", "/{name}"))],
}


class Job:
    """A job of ann that runs on a1. She has a secret and a project. Two of the three services are standbys."""

    def __init__(self, secure):
        self.secure, self.access = secure, "self"
        secure.start(masters=3, services=True, people=("ann", "bob"), master_flags={"allocation_interval": "50ms"},
                     service_flags={"mesos_role": "services"})
        self.services = [machine.service for machine in secure.machines if machine.service]
        secure.mesos("admin", "project", "create", "team", "ann")
        secure.mesos("ann", "secret", "set", "token", stdin=SECRET)
        secure.wait_for_roster()
        self.number, self.task = self.start()

    def set_access(self, access):
        if access != self.access:
            for service in self.services:
                service.kill()
                service.flags.update(job_access=access)
            for service in [service.launch() for service in self.services]:
                wait_for(service.serves, 30, "a service")
            self.access = access
        wait_for(lambda: self.ask("GET", f"/v1/runs/{self.number}").status == 200, 30, "the job's access")

    def ask_as(self, who, method, path, body=None):
        answer = self.secure.request(who, method, path, body, to=self.secure.service)
        assert answer.status < 300, answer.text
        return answer

    def submit(self, who, work=None, **settings):
        return self.ask_as(who, "POST", "/v1/runs", {"run": work or WORK, **settings}).json()["number"]

    def elements(self, number):
        return self.ask_as("admin", "GET", f"/v1/runs/{number}?embed=elements").json()["elements"]

    def start(self, **settings):
        """Returns the number of a new run of ann, and the task of its first element."""
        number = self.submit("ann", {**WORK, "cmd": "sleep 1000"}, **settings)
        wait_for(lambda: all(one["state"] == "RUNNING" for one in self.elements(number)), 30, "the job")
        return number, self.elements(number)[0]["taskId"]

    @contextlib.contextmanager
    def connect(self, task=None):
        """Yields a function that asks through the node's door.sock, on one connection."""
        connection = http.client.HTTPConnection("localhost")

        def ask(method, path, body=None):
            connection.sock = connection.sock or self.secure["a1"].connect_to_door(UIDS["ann"])
            headers = {"Meseta-Job": task or self.task, "Content-Type": "application/json"}
            connection.request(method, path, json.dumps(body) if body is not None else None, headers)
            answer = connection.getresponse()
            return harness.Response(answer.status, answer.headers, answer.read())
        with contextlib.closing(connection):
            yield ask

    def ask(self, method, path, body=None, task=None):
        with self.connect(task) as ask:
            return ask(method, path, body)

    def list_service_routes(self):
        listed = [line.split()[0] for line in self.ask_as("admin", "GET", "/help").text.splitlines()]
        return sorted({*listed, *self.ask_as("admin", "GET", "/v1/openapi.json").json()["paths"]})

    def list_master_routes(self):
        groups = self.secure.request("admin", "GET", "/help?format=json").json()["processes"]
        return sorted({f"/{group['id']}{one['name']}".removeprefix("/master") or "/" for group in groups for one in group["endpoints"]})


@pytest.fixture(scope="module", name="running")
def start_job(secure):
    return Job(secure)


@pytest.fixture(scope="module", name="job", params=["self", "queue"])
def choose_access(running, request):
    running.set_access(request.param)
    return running


def is_refused(answer):
    """A 404 counts only if there is no such route. A handler that misses an app has admitted the request."""
    return answer.status in (401, 403, 405) or (answer.status == 404 and "json" not in answer.headers.get("Content-Type", ""))


def test_of_all_routes_and_methods_only_those_of_the_queue_are_open(job):
    other = job.submit("ann", hold=True)
    routes = sorted({*job.list_service_routes(), *job.list_master_routes()})
    assert {"/v2/apps/{appId}", "/shell", "/members/backup", "/meseta/secrets", "/api/v1"} <= set(routes)
    opened = {}
    with job.connect() as ask:
        for route in routes:
            path = re.sub(r"\{\w+\}", "ann", route.replace("{run}", str(other)))
            answers = {method: ask(method, path) for method in METHODS}
            opened.update({f"{method} {route}": (one.status, one.text[:100]) for method, one in answers.items() if not is_refused(one)})
    assert {name: answer for name, answer in opened.items() if name not in OPEN[job.access]} == {}
    assert set(OPEN[job.access]) - set(opened) == set()


def test_no_spelling_of_a_path_leaves_the_queue(job):
    paths = ["/marathon/v2/apps", "/marathon/marathon/v2/apps", "//v2/apps", "/v2/%61pps", "/v2/apps?/v1/runs", "/v2/apps/v1/runs",
             "/v1/runs/%2e%2e/jobs", "/v1/runs%2f..%2fjobs", "/v1/runs/..%2f..%2fv2/apps", "/v1/runs;/../jobs", "/v1/runs%00/../jobs",
             "/v1/runs/./../jobs", "/v1/runsx", "/v1/queue/../jobs", "/v1/queue/%2e%2e/%2e%2e/config", "/v1/queue/nodes/../../troubles",
             "/v2/info/../apps", "/v2/info/", "/V1/RUNS/../jobs", "http://localhost/v2/apps", "/package/v1/runs", "/pass"]
    answers = {path: job.ask("GET", path).status for path in paths}
    assert {path: status for path, status in answers.items() if status not in (400, 403, 404)} == {}


def test_each_service_judges_alike(job):
    as_job = {"machine": job.secure["a1"], "headers": {"Meseta-Job": job.task + " ann"}}
    paths = f"/v1/runs/{job.number}", "/v1/queue/nodes", "/v2/info", "/v2/apps", "/ping", "/metrics", "/members", "/v2/leader"
    wider = 200 if job.access == "queue" else 403
    for service in job.services:
        statuses = [job.secure.request("agent", "GET", path, to=service, **as_job).status for path in paths]
        assert statuses == [200, wider, wider, 403, 403, 403, 403, 403], service.name
        for header in job.task, job.task + " bob", job.task + " root", job.task + " ann bob", job.task + "0 ann", "x ann":
            answer = job.secure.request("agent", "GET", "/v1/runs", to=service, machine=job.secure["a1"], headers={"Meseta-Job": header})
            assert answer.status == 403, (service.name, header)


def test_the_master_and_the_doors_ports_know_no_job(running):
    secure, door, leader = running.secure, running.secure["a1"].door, running.secure.leader
    headers = {"Meseta-Job": running.task + " ann"}
    for path in running.list_master_routes():
        without, given = (secure.request("agent", "GET", path, to=leader, headers=one).status for one in (None, headers))
        assert given == without, path
    for address, path in (door.address, "/state"), (door.service_address, "/v1/runs"):
        assert secure.request_plainly(UIDS["ann"], address, "GET", path, headers=headers).status in (401, 403), path


def test_it_changes_no_run_of_another_user_or_of_her_project(job):
    work = {**WORK, "env": {"TOKEN": SECRET}}
    others = [job.submit("bob", work, hold=True), job.submit("ann", {**work, **OF_PROJECT}, hold=True)]
    with job.connect() as ask:
        for number in others:
            statuses = {action: ask("POST", f"/v1/runs/{number}/actions/{action}", {}).status for action in ACTIONS}
            assert statuses == dict.fromkeys(ACTIONS, 403)
        for number in *others, job.submit("ann", work, hold=True):
            embed = "embed=definition,elements,firstWaiting"
            for path in f"/v1/runs?{embed}", f"/v1/runs?id={number}&{embed}", f"/v1/runs/{number}?{embed},summary":
                assert SECRET not in ask("GET", path).text, path
        listed = [run["number"] for run in ask("GET", "/v1/runs").json()["runs"]]
    assert set(others) <= set(listed) if job.access == "queue" else listed == [job.number]


@pytest.mark.parametrize("body", [
    {"run": WITH_SECRET},
    {"run": {**WORK, "user": "root"}},
    {"run": {**WORK, "user": "project:team"}},
    {"run": {**WORK, "volumes": [{"containerPath": "data", "hostPath": "/etc", "mode": "RO"}]}},
    {"run": {**WORK, "ucr": {"image": {"id": "tools"}}}},
    {"run": {**WORK, "container": {"type": "MESOS", "docker": {"image": "tools"}}}},
    {"run": WORK, "upload": {"id": "0" * 32, "agentId": "a"}},
], ids=["secret", "root", "project", "volume", "ucr", "container", "upload"])
def test_it_submits_only_plain_work_of_its_user(job, body):
    answer = job.ask("POST", "/v1/runs", body)
    assert answer.status == 403, answer.text


def test_it_starts_no_earlier_run_that_has_a_secret(job):
    """The node would get the secret with that task."""
    ended, held = job.submit("ann", WITH_SECRET), job.submit("ann", WITH_SECRET, hold=True)
    wait_for(lambda: job.elements(ended)[0]["state"] == "COMPLETED", 30, lambda: job.elements(ended))
    answers = [job.ask("POST", f"/v1/runs/{ended}/actions/requeue"), job.ask("POST", f"/v1/runs/{held}/actions/update", {"name": "other"}),
               job.ask("POST", f"/v1/runs/{held}/actions/release")]
    assert [answer.status for answer in answers] == [403] * 3


def test_a_confined_element_requeues_only_itself_and_its_old_task_ends_with_that(running):
    running.set_access("self")
    number, task = running.start(array="0-1")
    second = running.elements(number)[1]["taskId"]
    for action in set(ACTIONS) - {"requeue"}:
        assert running.ask("POST", f"/v1/runs/{number}_0/actions/{action}", {}, task).status == 403, action
    assert running.ask("POST", f"/v1/runs/{number}_1/actions/requeue", task=task).status == 403
    assert running.ask("POST", f"/v1/runs/{number}/actions/requeue", {"indices": "1"}, task).json()["changed"] == 0
    assert running.ask("POST", f"/v1/runs/{number}/actions/requeue", task=task).json()["changed"] == 1
    wait_for(lambda: running.elements(number)[0].get("taskId", task) != task, 30, "the next attempt")
    assert running.ask("GET", "/v1/runs", task=task).status == 403
    assert running.elements(number)[1]["taskId"] == second
    running.ask_as("ann", "POST", f"/v1/runs/{number}/actions/cancel")
