# SPDX-License-Identifier: Apache-2.0
"""Who may come in: passwords of operators, frameworks and agents."""

import json
import os
import subprocess

import pytest

from bridged import PymesosScheduler
from harness import BIN, Scheduler, find_port, find_token, make_task, wait_for
from lib.executors import run_pod

USERS = {"ops": "s3cret", "agent": "a:b", "framework": "f w"}


def write(cluster, name, content):
    path = cluster.path(name)
    with open(path, "w", encoding="utf-8") as file:
        file.write(content if isinstance(content, str) else json.dumps(content))
    os.chmod(path, 0o600)
    return path


def write_credentials(cluster, **users):
    return write(cluster, "credentials", {"credentials": [
        {"principal": name, "secret": secret} for name, secret in {**USERS, **users}.items()]})


@pytest.fixture(name="locked")
def make_locked(cluster):
    """A master that asks everybody, and an agent that logs in at it."""
    master = cluster.start_master(
        credentials=write_credentials(cluster), authenticate_http_readonly=True, authenticate_http_readwrite=True,
        authenticate_http_frameworks=True, authenticate_agents=True, login="ops:s3cret")
    cluster.start_agent(credential=write(cluster, "agent", {"principal": "agent", "secret": "a:b"}))
    return master


READONLY = ["/state", "/master/state.json", "/slaves", "/frameworks", "/tasks", "/roles", "/state-summary", "/flags",
            "/metrics/snapshot", "/metrics", "/maintenance/status", "/files/browse?path=/", "/files/debug",
            "/registrar(1)/registry", "/dashboard/overview", "/allocator", "/agent/X/state"]
READWRITE = ["/api/v1", "/weights", "/quota", "/maintenance/schedule", "/machine/down", "/reserve", "/teardown",
             "/create-volumes", "/logging/toggle"]
OPEN = ["/health", "/version", "/help", "/", "/redirect"]


def test_every_realm_asks(locked):
    for realm, paths in ("readonly", READONLY), ("readwrite", READWRITE), ("scheduler", ["/api/v1/scheduler"]), \
            ("agent", ["/meseta/link"]):
        for path in paths:
            refused = locked.get(path, login=None)
            assert (refused.status, refused.text) == (401, "401 Unauthorized."), path
            assert refused.headers["WWW-Authenticate"] == 'Basic realm="mesos-master-%s"' % realm, path
            assert locked.get(path).status != 401, path
    for path in OPEN:
        assert locked.get(path, login=None).status in (200, 307), path


@pytest.mark.parametrize("login", ["ops:S3cret", "ops:", "ops", "ops:s3cret ", "nobody:s3cret", ":", "agent:s3cret"])
def test_wrong_secrets(locked, login):
    answer = locked.get("/state", login=login)
    assert answer.status == 401 and "WWW-Authenticate" in answer.headers
    if ":" in login.strip(":"):
        line = next(line for line in locked.read_log().splitlines() if "Refused 127.0.0.1" in line)
        assert "'%s'" % login.split(":")[0] in line
    assert "s3cret" not in locked.read_log() and "S3cret" not in locked.read_log()


def test_realms_are_closed_one_by_one(cluster):
    credentials = write_credentials(cluster)
    reads = cluster.start_master(credentials="file://" + credentials, authenticate_http_readonly=True)
    writes = cluster.start_master(credentials=credentials, authenticate_http=True)
    for master, state, api in (reads, 401, 200), (writes, 200, 401):
        assert master.get("/state").status == state
        assert master.post("/api/v1", {"type": "GET_VERSION"}).status == api
        # Where nobody is asked, what he says does not matter.
        assert master.get("/state", login="ops:wrong").status == state
        cluster.scheduler(master).teardown()


def test_the_agents_own_passwords(cluster, master):
    agent = cluster.start_agent(http_credentials=write_credentials(cluster), authenticate_http_readonly=True)
    refused = agent.get("/state")
    assert refused.status == 401 and refused.headers["WWW-Authenticate"] == 'Basic realm="mesos-agent-readonly"'
    assert agent.get("/state", login="ops:s3cret").status == 200
    assert agent.post("/api/v1", {"type": "GET_VERSION"}).status == 200
    # The master hands on who asks.
    agent_id = master.state()["slaves"][0]["id"]
    assert master.get("/agent/%s/state" % agent_id).status == 401
    assert master.get("/agent/%s/state" % agent_id, login="ops:s3cret").status == 200


def test_an_agent_without_its_secret_stays_out(cluster, locked):
    wrong = write(cluster, "wrong", "agent other\n")
    for flags in {}, {"credential": wrong}:
        agent = cluster.start_agent(wait=False, **flags).wait_serving()
        wait_for(lambda agent=agent: "401 Unauthorized" in agent.read_log(), what="the refusal")
        assert "--credential" in agent.read_log()
    assert len(locked.state()["slaves"]) == 1


def test_a_framework_is_who_it_logs_in_as(cluster, locked):
    scheduler = cluster.scheduler(locked, login="framework:f w")
    task_id, status = scheduler.run("true")
    assert status["state"] == "TASK_FINISHED"
    assert locked.state()["frameworks"][0]["principal"] == "framework"
    body = {"type": "TEARDOWN", "framework_id": {"value": scheduler.framework_id}}
    stranger = Scheduler(locked.address, login="ops:s3cret")
    stranger.stream_id = scheduler.stream_id
    refused = stranger.post(body)
    text = "Authenticated principal 'ops' does not match principal 'framework' set in `FrameworkInfo`"
    assert (refused.status, refused.text) == (400, text)
    with pytest.raises(AssertionError, match="400.*'framework' does not match principal 'ops'"):
        cluster.scheduler(locked, login="framework:f w", principal="ops")
    with pytest.raises(AssertionError, match="401"):
        cluster.scheduler(locked, login="framework:other")


def test_hashed_secrets(cluster):
    def hash_of(secret, method):
        return subprocess.run(["openssl", "passwd", method, secret], check=True, capture_output=True,
                              encoding="utf-8").stdout.strip()
    lines = "ops %s\nold %s\n\nplain x$6$\ncut %s\n" % (
        hash_of("s3cret", "-6"), hash_of("s3cret", "-5"), hash_of("s3cret", "-6")[:-1])
    master = cluster.start_master(credentials=write(cluster, "lines", lines), authenticate_http_readonly=True)
    for user in "ops", "old":
        assert master.get("/state", login=user + ":other").status == 401
        for _ in range(2):
            assert master.get("/state", login=user + ":s3cret").status == 200
        assert master.get("/state", login=user + ":other").status == 401
    assert master.get("/state", login="plain:x$6$").status == 200
    assert master.get("/state", login="cut:s3cret").status == 401
    assert "Nobody can log in as 'cut'" in master.read_log()
    assert "$5$" not in master.read_log()


BAD_FILES = [
    ("", "no credential"), ("{", "line 1"), ("{\"credentials\":[]}", "no credential"),
    ({"credentials": [{"principal": "p"}]}, "'p' has no secret"),
    ({"credentials": [{"principal": "p", "secret": "hunter2"}, {"principal": "p", "secret": "hunter3"}]}, "two secrets"),
    ({"credentials": [{"principal": "a:b", "secret": "hunter2"}]}, "colon"), ("p hunter2 x", "line 1"),
]


@pytest.mark.parametrize("content,text", BAD_FILES)
def test_files_that_do_not_serve(cluster, content, text):
    path = write(cluster, "bad", content)
    for program, flag in ("mesos-master", "credentials"), ("mesos-agent", "http_credentials"):
        ended = subprocess.run(
            [os.path.join(BIN, program), "--port=%d" % find_port(), "--ip=127.0.0.1", "--work_dir=" + cluster.path("w"),
             "--%s=%s" % (flag, path)] + (["--master=127.0.0.1:1", "--runtime_dir=" + cluster.path("r"),
                                           "--launcher=posix"] if program == "mesos-agent" else []),
            capture_output=True, encoding="utf-8", timeout=60, check=False)
        assert ended.returncode == 1 and flag in ended.stderr and text in ended.stderr, ended.stderr
        assert "hunter" not in ended.stderr


def test_a_demand_without_credentials(cluster):
    ended = subprocess.run([os.path.join(BIN, "mesos-master"), "--port=%d" % find_port(), "--ip=127.0.0.1",
                            "--registry=in_memory", "--authenticate_agents"],
                           capture_output=True, encoding="utf-8", timeout=60, check=False)
    assert ended.returncode == 1 and "--credentials is missing" in ended.stderr


def test_our_own_programs(cluster, locked):
    def run(*words, **options):
        return subprocess.run([os.path.join(BIN, words[0]), *words[1:]], capture_output=True, encoding="utf-8",
                              timeout=60, check=False, **options)
    execute = ["mesos-execute", "--master=" + locked.address, "--name=x", "--command=true", "--principal=framework"]
    assert run(*execute, "--secret=f w").returncode == 0
    refused = run(*execute, "--secret=other")
    assert refused.returncode != 0 and "401" in refused.stderr + refused.stdout
    config = write(cluster, "config.toml", '[master]\naddress = "%s"\nprincipal = "ops"\nsecret = "s3cret"\n' % locked.address)
    assert "127.0.0.1" in run("mesos", "agent", "list", env={**os.environ, "MESOS_CLI_CONFIG": config}).stdout


def test_no_strange_page_reads_by_an_operators_login(locked):
    """A browser sends it with each <script src="...?jsonp=">."""
    path = "/state?jsonp=take"
    for headers in {}, {"Referer": "http://evil.example/page"}, {"Referer": "http://evil.example/http://%s/" % locked.address}:
        assert locked.get(path, headers=headers).status == 403, headers
    own = locked.get(path, headers={"Referer": "http://%s/" % locked.address})
    assert own.status == 200 and own.text.startswith("take(")


def test_pymesos(cluster, locked):
    """With the principal and the secret that it takes."""
    scheduler = cluster.scheduler(locked, client=PymesosScheduler, login="framework:f w")
    _, status = scheduler.run("true")
    assert status["state"] == "TASK_FINISHED"
    assert locked.state()["frameworks"][0]["principal"] == "framework"


@pytest.mark.parametrize("flags", [{}, {"authenticate_http_executors": True}])
def test_executors_show_their_tokens(cluster, master, flags):
    """Also to an agent that was started anew."""
    agent = cluster.start_agent(http_credentials=write_credentials(cluster), authenticate_http_readwrite=True, **flags)
    agent.login = "ops:s3cret"
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=100)
    run_pod(cluster, scheduler)
    task = make_task("while [ ! -e go ]; do sleep 0.05; done")
    task_id = task["task_id"]["value"]
    scheduler.launch(scheduler.take_offer(), [task])
    status = scheduler.wait_update(task_id, "TASK_RUNNING")
    container = status["container_status"]["container_id"]
    token = find_token(task_id)
    headers = {"Authorization": "Bearer " + token}
    wait = {"type": "WAIT_NESTED_CONTAINER", "wait_nested_container": {"container_id": {"value": "x", "parent": container}}}
    assert agent.post("/api/v1", wait, headers=headers).status == 404
    wait["wait_nested_container"]["container_id"]["parent"] = {"value": "other"}
    assert agent.post("/api/v1", wait, headers=headers).status == 403
    assert agent.post("/api/v1", {"type": "GET_CONTAINERS"}, headers=headers).status == 403
    forged = {"Authorization": "Bearer " + token[:-2] + ("AA" if token[-2:] != "AA" else "BB")}
    assert agent.post("/api/v1", wait, headers=forged).status == 401
    update = {"type": "MESSAGE", "executor_id": {"value": "other"}, "framework_id": {"value": scheduler.framework_id},
              "message": {"data": "eA=="}}
    refused = agent.post("/api/v1/executor", update, headers=headers)
    assert refused.status in (400, 403) and (not flags or agent.post("/api/v1/executor", update, login=None).status == 401)
    agent.stop()
    agent.restart()
    cluster.wait_registered(agent, master)
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, task_id), "go"), "w", encoding="utf-8"):
        pass
    assert scheduler.wait_end(task_id)["state"] == "TASK_FINISHED"
