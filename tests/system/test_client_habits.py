# SPDX-License-Identifier: Apache-2.0
"""What clients of Mesos got used to: requests as they send them, and fields that they look for."""

import base64
import http.client
import http.server
import json
import os
import threading

import pytest

import harness
from harness import make_task, send_raw, wait_for

cluster = pytest.fixture(scope="module")(harness.run_cluster)
TASK_COUNT = 101  # one more than /tasks shows when nobody says how many
LISTS = {
    "master": {"GET_TASKS": ["tasks", "unreachable_tasks", "completed_tasks"], "GET_EXECUTORS": ["executors"],
               "GET_FRAMEWORKS": ["frameworks", "completed_frameworks"], "GET_AGENTS": ["agents", "recovered_agents"]},
    "agent": {"GET_TASKS": ["pending_tasks", "queued_tasks", "launched_tasks", "terminated_tasks", "completed_tasks"],
              "GET_EXECUTORS": ["executors", "completed_executors"],
              "GET_FRAMEWORKS": ["frameworks", "completed_frameworks"]},
}


@pytest.fixture(scope="module")
def master(cluster):
    return cluster.start_master(allocation_interval="20ms")


@pytest.fixture(scope="module")
def idle(cluster, master):
    """An agent without tasks."""
    return cluster.start_agent(master, resources="cpus:0;mem:0;disk:0;ports:[]")


@pytest.fixture(scope="module")
def agent(cluster, master, idle):
    return cluster.start_agent(master, launcher="linux" if harness.leftovers.has_cgroups() else "posix")


@pytest.fixture(scope="module")
def running(cluster, master, agent):
    """The scheduler and the id of a task that runs."""
    scheduler = cluster.scheduler(master)
    task = make_task("sleep 1000")
    scheduler.launch(scheduler.take_offer(), [task], 10000)  # the rest is for others
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    return scheduler, task["task_id"]["value"]


def call(daemon, kind, **headers):
    answer = daemon.post("/api/v1", {"type": kind}, headers=headers)
    assert answer.status == 200, answer.text
    return answer.json()[kind.lower()]


def test_empty_lists_are_lists(cluster, idle):
    master = cluster.start_master()
    for daemon, name in (master, "master"), (idle, "agent"):
        parts = {kind: {key: [] for key in keys} for kind, keys in LISTS[name].items()}
        for kind, lists in parts.items():
            assert call(daemon, kind) == lists
        assert call(daemon, "GET_STATE") == {kind.lower(): lists for kind, lists in parts.items()}
    watcher = harness.Stream(master.address, "/api/v1", '{"type": "SUBSCRIBE"}', {"Content-Type": "application/json"})
    subscribed = json.loads(watcher.next(10))["subscribed"]
    watcher.close()
    assert subscribed["get_state"]["get_agents"] == {"agents": [], "recovered_agents": []}


def test_a_limit_below_zero_means_all(cluster, master, agent):
    scheduler = cluster.scheduler(master)
    silent = {"executor_id": {"value": "silent"}, "command": {"value": "sleep 1000"}}
    scheduler.launch(scheduler.take_offer(), [make_task(cpus=0.01, mem=1, executor=silent) for _ in range(TASK_COUNT)], 0)
    path = "/tasks?framework_id=" + scheduler.framework_id
    wait_for(lambda: len(master.get(path + "&limit=1000").json()["tasks"]) == TASK_COUNT, what="all tasks")
    assert len(master.get(path).json()["tasks"]) == 100
    for limit in "-1", "-100":
        assert len(master.get(path + "&limit=" + limit).json()["tasks"]) == TASK_COUNT
    assert master.get(path + "&limit=-1&offset=-1").json()["tasks"] == []
    scheduler.teardown()


@pytest.mark.parametrize("content_type", [None, "text/plain", "application/json", "application/x-www-form-urlencoded"])
def test_forms_whatever_their_type(cluster, master, content_type):
    kind = {"Content-Type": content_type} if content_type else {}
    scheduler = cluster.scheduler(master)
    answer = master.post("/teardown", "frameworkId=" + scheduler.framework_id, headers=kind)
    assert (answer.status, answer.text) == (200, "")
    reserved = json.dumps([{"name": "cpus", "type": "SCALAR", "scalar": {"value": 1}, "role": "a",
                            "reservation": {"principal": "p"}}])
    answer = master.post("/reserve", "slaveId=none&resources=" + reserved, headers=kind)
    assert (answer.status, answer.text) == (400, "No agent found with specified ID")
    for method, path, body in (("PUT", "/weights", '[{"role":"a","weight":2.0}]'),
                               ("POST", "/maintenance/schedule", '{"windows":[]}')):
        answer = master.request(method, path, body, headers=kind)
        assert answer.status == 200, (path, answer.text)


def test_data_as_tools_write_it(cluster, master, agent):
    """Base64 in lines of 76 characters."""
    scheduler = cluster.scheduler(master)
    assert scheduler.run("true", data=base64.encodebytes(b"x" * 200).decode())[1]["state"] == "TASK_FINISHED"
    scheduler.teardown()  # others want its offers


def test_of_a_repeated_header_the_last_counts(master):
    """mesos-go adds an Accept to the one that is there."""
    body = b'{"type":"GET_HEALTH"}'
    head = (b"POST /api/v1 HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: %d\r\n"
            b"Content-Type: application/json\r\nAccept: %s\r\nAccept: %s\r\n\r\n")
    kinds = b"application/json", b"application/x-protobuf"
    for accepts in kinds, kinds[::-1]:
        answer = send_raw(master.address, head % (len(body), *accepts) + body)
        assert b"\r\nContent-Type: %s\r\n" % accepts[1] in answer


def test_headers_of_messages_are_for_streams(agent):
    for headers, status in (({"Message-Accept": "application/json"}, 406),
                            ({"Message-Accept": "application/json", "Accept": "application/json"}, 406),
                            ({"Message-Content-Type": "application/json"}, 415)):
        assert agent.post("/api/v1", {"type": "GET_HEALTH"}, headers=headers).status == status


def test_exec_as_mesos_command_line_does_it(agent, running):
    """Two streams of records in JSON: what the program says, and what is typed, which comes in chunks."""
    parent = next(e["container"] for f in agent.state()["frameworks"] for e in f["executors"] if e["id"] == running[1])
    session = {"value": "session", "parent": {"value": parent}}
    output = harness.Stream(agent.address, "/api/v1", json.dumps({
        "type": "LAUNCH_NESTED_CONTAINER_SESSION", "launch_nested_container_session": {
            "container_id": session, "command": {"value": "cat", "arguments": ["cat"], "shell": False}}}), {
        "Content-Type": "application/json", "Accept": "application/recordio", "Message-Accept": "application/json"})
    assert output.headers["Message-Content-Type"] == "application/json"

    def say(**content):
        text = json.dumps({"type": "ATTACH_CONTAINER_INPUT", "attach_container_input": content})
        return ("%d\n%s" % (len(text), text)).encode()

    def type_in(data):
        return say(type="PROCESS_IO", process_io={"type": "DATA", "data": {
            "type": "STDIN", "data": base64.b64encode(data).decode()}})

    connection = http.client.HTTPConnection(agent.address, timeout=20 * harness.PATIENCE)
    parts = say(type="CONTAINER_ID", container_id=session), type_in(b"typed"), type_in(b"")
    connection.request("POST", "/api/v1", iter(parts), {
        "Content-Type": "application/recordio", "Message-Content-Type": "application/json",
        "Accept": "application/json", "Transfer-Encoding": "chunked"}, encode_chunked=True)
    assert connection.getresponse().status == 200
    connection.close()
    said = b""
    while (record := output.next(20)) is not None:
        said += base64.b64decode(json.loads(record).get("data", {}).get("data", ""))
    assert said == b"typed"


def test_containers_are_measured(agent, running):
    entry = next(e for e in agent.get("/monitor/statistics").json() if e["executor_id"] == running[1])
    statistics = entry["statistics"]
    assert 10000 < statistics["mem_rss_bytes"] < 100 << 20
    assert statistics["cpus_user_time_secs"] >= 0 and statistics["cpus_system_time_secs"] >= 0


def test_files_debug_lists_sandboxes(agent, running):
    scheduler, task_id = running
    executor = next(e for f in agent.state()["frameworks"] for e in f["executors"] if e["id"] == task_id)
    directory = executor["directory"]
    shown = agent.get("/files/debug").json()
    assert {path for path, real in shown.items() if real == directory} == {
        directory, directory.rpartition("/")[0] + "/latest",
        "/frameworks/%s/executors/%s/runs/latest" % (scheduler.framework_id, task_id)}
    for path in shown:
        assert agent.get("/files/browse?path=" + path).status == 200, path


def test_a_page_of_mesos_is_served(cluster, tmp_path):
    """It lies in app/ and assets/, evaluates text, and loads scripts from agents."""
    page = {"/": "<script>eval('1')</script>", "/app/app.js": "1", "/app/agents/agent.html": "a", "/assets/x.css": "c"}
    for path, text in page.items():
        file = tmp_path / (path[1:] or "index.html")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    master = cluster.start_master(webui_dir=tmp_path)
    for path, text in page.items():
        for prefix in "", "/master":
            answer = master.get(prefix + path)
            assert (answer.status, answer.text) == (200, text)
            assert "Content-Security-Policy" not in answer.headers
    assert master.get("/app/../index.html").status == 404
    assert master.get("/app/app.js").headers["Content-Type"].startswith("text/javascript")


def test_an_agent_says_that_a_master_is_of_another_kind(cluster):
    class Other(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_error(404)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Other) as other:
        threading.Thread(target=other.serve_forever, daemon=True).start()
        try:
            agent = cluster.start_agent(wait=False, master_flag="127.0.0.1:%d" % other.server_port)
            wait_for(lambda: "It is no master of Meseta" in agent.read_log(), what="the agent's advice")
        finally:
            other.shutdown()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root runs tasks of other users")
@pytest.mark.parametrize("capabilities", [[], [{"type": "PARTITION_AWARE"}]])
def test_a_task_of_an_unknown_user_never_was(cluster, master, agent, capabilities):
    state = "TASK_DROPPED" if capabilities else "TASK_LOST"
    scheduler = cluster.scheduler(master, user="nobody-knows-me", capabilities=capabilities)
    status = scheduler.run("true")[1]
    assert (status["state"], status["source"], status["reason"]) == (state, "SOURCE_AGENT", "REASON_EXECUTOR_TERMINATED")
    assert "nobody-knows-me" in status["message"]
    scheduler.teardown()


def test_failure_comes_before_the_updates_of_its_tasks(cluster, master, agent):
    scheduler = cluster.scheduler(master)
    task = make_task(executor={"executor_id": {"value": "short"}, "command": {"value": "exit 3"}})
    scheduler.launch(scheduler.take_offer(), [task], 0)
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FAILED"
    kinds = [e["type"] for e in scheduler.events if e["type"] in ("FAILURE", "UPDATE")]
    assert kinds == ["FAILURE", "UPDATE"]
    scheduler.teardown()


def test_roles_show_sums(cluster, master, agent):
    """Of what they and those below them hold and are offered, one number for each kind."""
    owner = cluster.scheduler(master, roles=["eng/web"], capabilities=[{"type": "MULTI_ROLE"}])
    offer = owner.take_offer(where=lambda o: any(r["name"] == "ports" for r in o["resources"]))
    offered = {r["name"]: r["scalar"]["value"] for r in offer["resources"] if "scalar" in r}
    roles = {r["name"]: r for r in call(master, "GET_ROLES")["roles"]}
    for role in "eng", "eng/web":
        resources = roles[role]["resources"]
        assert {r["name"]: r["scalar"]["value"] for r in resources} == pytest.approx(offered)
        assert len(resources) == len(offered) and all("allocation_info" not in r for r in resources)
    owner.teardown()


def test_fields_that_are_looked_for(master, running):
    task = next(t for t in call(master, "GET_TASKS")["tasks"] if t["task_id"]["value"] == running[1])
    assert [s["executor_id"] for s in task["statuses"]] == [{"value": running[1]}] * len(task["statuses"]) != []
    assert "executor_id" not in task
    assert {a["agent_info"]["checkpoint"] for a in call(master, "GET_AGENTS")["agents"]} == {True}
