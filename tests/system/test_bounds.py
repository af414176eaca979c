# SPDX-License-Identifier: Apache-2.0
"""Each input has a bound above what people bring, and a quick refusal with words beyond it.

BOUNDS is the one table of them: it drives the test here, and the table in docs/reference/limits.md, which
`python tests/system/test_bounds.py` writes. An attempt gets a number of the bound's unit and returns the text with which
that much is refused, or None when it is taken.
"""

import collections
import contextlib
import gzip
import json
import os
import re
import resource
import signal
import socket
import subprocess
import sys

import pytest

import harness
import test_fetcher
import test_slow_readers
from harness import BIN, ROOT, Scheduler, Stream, make_task, send_raw, wait_for

PAGE = os.path.join(ROOT, "docs/reference/limits.md")
MB = 1024 * 1024
JSON = {"Content-Type": "application/json"}

# what: the input; limit: so much is taken; beyond: what a reader should know; words: in the refusal; flag: sets the limit
# (then the test sets it to `small`); slack: how exact the attempt is, where it can't count each byte.
Bound = collections.namedtuple("Bound", "what limit unit beyond words attempt flag small slack", defaults=(None, None, 0))


def refusal(answer):
    return None if answer.status < 300 else "%d %s" % (answer.status, answer.text)


def patience(world, count):
    """How long to wait for a refusal: where none should come, not for long."""
    return 1 if count <= (world.bound.small or world.bound.limit) else 60


# ---- requests ----

def post_body(world, size):
    body = b'{"type":"GET_HEALTH"}'
    return refusal(world.master.post("/api/v1", body + b" " * (size - len(body)), headers=JSON))


def post_packed_body(world, size):
    body = b'{"type":"GET_HEALTH"}'
    packed = gzip.compress(body + b" " * (size - len(body)), 1)
    return refusal(world.master.post("/api/v1", packed, headers={**JSON, "Content-Encoding": "gzip"}))


def send_head(world, size):
    head = b"GET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\nX: %s\r\n\r\n"
    answer = send_raw(world.master.address, head % (b"x" * (size - len(head) + 2))).decode()
    return None if " 200 " in answer.splitlines()[0] else answer


def send_headers(world, count):
    head = b"GET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n" + b"X: y\r\n" * (count - 2)
    answer = send_raw(world.master.address, head + b"\r\n").decode()
    return None if " 200 " in answer.splitlines()[0] else answer


def open_connections(world, count):
    """Each in the midst of a second request, so that none is idle: with the first one's answer that is sure."""
    host, port = world.master.address.split(":")
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            one = stack.enter_context(socket.create_connection((host, int(port)), timeout=30))
            answer = b""
            with contextlib.suppress(ConnectionError):
                one.sendall(b"GET /health HTTP/1.1\r\nHost: x\r\n\r\nGET /health HTTP/1.1\r\n")
                answer = one.recv(4096)
        if b" 200 " in answer:
            return None
        return wait_for(lambda: next((line for line in world.master.read_log().splitlines() if "Refused" in line), None))


def nest_json(world, depth):
    inner = "[" * (depth - 1) + "]" * (depth - 1)
    return refusal(world.master.post("/api/v1", '{"type":"GET_HEALTH","x":%s}' % inner, headers=JSON))


# ---- frameworks and their calls ----

def subscribe(world, constraints=None, **framework):
    """The text of the ERROR with which a framework is refused."""
    scheduler = Scheduler(world.master.address, **framework)
    try:
        scheduler.subscribe(offer_constraints=constraints)
        scheduler.teardown()
        return None
    except AssertionError as error:
        return str(error)
    finally:
        scheduler.close()


def subscribe_with_id(world, size):
    return subscribe(world, id={"value": "i" * size})


def subscribe_with_role(world, size):
    return subscribe(world, roles=["r" * size], capabilities=[{"type": "MULTI_ROLE"}])


def subscribe_with_roles(world, count):
    return subscribe(world, roles=["r%d" % i for i in range(count)], capabilities=[{"type": "MULTI_ROLE"}])


def subscribe_with_constraints(world, count, predicate=None):
    constraint = {"selector": {"attribute_name": "a"}, "predicate": predicate or {"exists": {}}}
    return subscribe(world, constraints={"role_constraints": {"*": {"groups": [{"attribute_constraints": [constraint] * count}]}}})


def subscribe_with_patterns(world, count):
    return subscribe_with_constraints(world, count, {"text_matches": {"regex": "x"}})


def subscribe_with_label(world, size):
    return subscribe(world, labels={"labels": [{"key": "k", "value": "v" * size}]})


def subscribe_many(world, count):
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            scheduler = Scheduler(world.master.address)
            stack.callback(scheduler.close)
            try:
                scheduler.subscribe()
            except AssertionError as error:
                return str(error)
            stack.callback(scheduler.teardown)
    return None


def accept(world, tasks):
    """Of an offer that is none: what is looked at before that is what is tried."""
    scheduler = world.cluster.scheduler(world.master)
    body = {"type": "ACCEPT", "framework_id": {"value": scheduler.framework_id}, "accept": {
        "offer_ids": [{"value": "none"}], "operations": [{"type": "LAUNCH", "launch": {"task_infos": tasks}}]}}
    answer = scheduler.post(body)
    scheduler.teardown()
    return refusal(answer)


def launch_tasks(world, count):
    return accept(world, [{"name": "t", "task_id": {"value": str(i)}, "agent_id": {"value": "a"}} for i in range(count)])


def launch_one(world, task):
    """The task has no agent, which is said after its limits."""
    if not world.cluster.agents:
        world.cluster.start_agent(world.master)
    scheduler = world.cluster.scheduler(world.master)
    scheduler.launch(scheduler.wait_offer(), [task])
    text = scheduler.wait_end(task["task_id"]["value"])["message"]
    scheduler.teardown()
    return None if "invalid agent" in text else text


def launch_with_resources(world, count):
    resources = [{"name": "r%d" % i, "type": "SCALAR", "scalar": {"value": 1}} for i in range(count)]
    return launch_one(world, {"name": "t", "task_id": {"value": "t"}, "agent_id": {"value": "a"}, "resources": resources})


def launch_large_task(world, size):
    return launch_one(world, make_task("true", agent_id={"value": "a"}, data="eHh4" * 1000,
                                       labels={"labels": [{"key": "k", "value": "v" * size}]}))


# ---- operators ----

def set_weights(world, count):
    weights = [{"role": "r%d" % i, "weight": 2} for i in range(count)]
    return refusal(world.master.request("PUT", "/weights", weights))


def set_quotas(world, count):
    configs = [{"role": "q%d" % i, "limits": {"cpus": {"value": 1}}} for i in range(count)]
    return refusal(world.master.post("/api/v1", {"type": "UPDATE_QUOTA", "update_quota": {
        "force": True, "quota_configs": configs}}))


def set_large_quota(world, count):
    limits = {"r%d" % i: {"value": 1} for i in range(count)}
    return refusal(world.master.post("/api/v1", {"type": "UPDATE_QUOTA", "update_quota": {
        "force": True, "quota_configs": [{"role": "large", "limits": limits}]}}))


def reserve_resources(world, count, **more):
    """More than an agent has: which is said last."""
    agent = world.cluster.agents[0] if world.cluster.agents else world.cluster.start_agent(world.master)
    resources = [{"name": "r%d" % i, "type": "SCALAR", "scalar": {"value": 1},
                  "reservations": [{"type": "DYNAMIC", "role": "r", **more}]} for i in range(count)]
    answer = world.master.post("/api/v1", {"type": "RESERVE_RESOURCES", "reserve_resources": {
        "agent_id": {"value": agent.state()["id"]}, "resources": resources}})
    return None if answer.status == 409 else answer.text


def reserve_with_label(world, size):
    return reserve_resources(world, 1, labels={"labels": [{"key": "k", "value": "v" * size}]})


def schedule_machines(world, size):
    window = {"machine_ids": [{"hostname": ("node-%d." % i).ljust(996, "x")} for i in range(size // 1002 + 1)],
              "unavailability": {"start": {"nanoseconds": 2 * 10**18}}}
    return refusal(world.master.post("/maintenance/schedule", {"windows": [window]}))


def watch_events(world, count):
    """One more than may watch ends the oldest."""
    call = json.dumps({"type": "SUBSCRIBE"})
    streams = [Stream(world.master.address, "/api/v1", call, {**JSON, "Accept": "application/json"}) for _ in range(count)]
    try:
        for stream in streams[1:]:
            assert stream.next(10) is not None
        while (record := streams[0].next(patience(world, count))) is not None:
            assert record
        return "the oldest is closed"
    except harness.queue.Empty:
        return None
    finally:
        for stream in streams:
            stream.close()


def open_dashboards(world, count):
    """Likewise."""
    host, port = world.master.address.split(":")
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_connection((host, int(port)), timeout=30)) for _ in range(count)]
        for one in sockets:
            one.sendall(b"GET /dashboard/stream HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n\r\n")
            assert b" 200 " in one.recv(4096)
        oldest = sockets[0]
        oldest.settimeout(patience(world, count))
        try:
            while not oldest.recv(65536).endswith(b"0\r\n\r\n"):
                pass
            return "the oldest is closed"
        except TimeoutError:
            return None


# ---- agents and files ----

def attach_input(world, size):
    """A record of what somebody types; its container is none, which is seen when the record is there."""
    agent = world.cluster.agents[0] if world.cluster.agents else world.cluster.start_agent(world.master)
    call = json.dumps({"type": "ATTACH_CONTAINER_INPUT", "attach_container_input": {
        "type": "CONTAINER_ID", "container_id": {"value": "none"}}}).ljust(size)
    answer = agent.post("/api/v1", "%d\n%s" % (size, call), headers={
        "Content-Type": "application/recordio", "Message-Content-Type": "application/json"})
    return None if answer.status == 404 else answer.text


def register_attributes(world, size):
    path = world.cluster.path("attributes-%d" % size)
    with open(path, "w", encoding="ascii") as file:
        file.write("a:" + "x" * size)
    agent = world.cluster.start_agent(world.master, wait=False, attributes="file://" + path)
    wait_for(lambda: "its attributes and resources take" in world.master.read_log()
             or world.cluster.find_registration(agent, world.master), 20, "the agent")
    agent.stop(signal.SIGUSR1)
    return next((line for line in world.master.read_log().splitlines() if "its attributes and resources take" in line), None)


def register_resources(world, count):
    agent = world.cluster.start_agent(world.master, wait=False, resources=";".join("r%d:1" % i for i in range(count - 4)))
    wait_for(lambda: "resources, more than" in world.master.read_log()
             or world.cluster.find_registration(agent, world.master), 60, "the agent")
    agent.stop(signal.SIGUSR1)
    return next((line for line in world.master.read_log().splitlines() if "resources, more than" in line), None)


def ask_agents(world, count, agents=5):
    """Agents that stand still, and so many who ask them for something through the master, by turns."""
    while len(world.cluster.agents) < agents:
        world.cluster.start_agent(world.master)
    paths = ["/agent/%s/state" % agent.state()["id"] for agent in world.cluster.agents]
    host, port = world.master.address.split(":")
    for agent in world.cluster.agents:
        agent.send_signal(signal.SIGSTOP)
    try:
        with contextlib.ExitStack() as stack:
            for i in range(count):
                last = stack.enter_context(socket.create_connection((host, int(port)), timeout=30))
                last.sendall(b"GET %s HTTP/1.1\r\nHost: x\r\n\r\n" % paths[i % agents].encode())
            last.settimeout(patience(world, count))
            return last.recv(4096).decode()
    except TimeoutError:
        return None
    finally:
        for agent in world.cluster.agents:
            agent.send_signal(signal.SIGCONT)


def ask_one_agent(world, count):
    return ask_agents(world, count, 1)


def browse_files(world, count):
    directory = world.cluster.path("many")
    os.makedirs(directory, exist_ok=True)
    for i in range(len(os.listdir(directory)), count):
        os.close(os.open("%s/%06d" % (directory, i), os.O_CREAT | os.O_WRONLY))
    agent = world.cluster.agents[0] if world.cluster.agents else world.cluster.start_agent(world.master)
    root = "%s/slaves/%s/many" % (agent.flags["work_dir"], agent.state()["id"])
    if not os.path.exists(root):
        os.rename(directory, root)
        os.symlink(root, directory)
    found = agent.get("/files/browse?path=" + root, timeout=60).json()
    return None if len(found) == count else "only the first %d are shown" % len(found)


def read_flag_file(world, size):
    path = world.cluster.path("rules")
    with open(path, "w", encoding="ascii") as file:
        file.write('{"disabled_endpoints":{"paths":["/x"]}}'.ljust(size))
    ended = subprocess.run([os.path.join(BIN, "mesos-master"), "--firewall_rules=file://" + path, "--port=0",
                            "--ip=127.0.0.1", "--registry=in_memory", "--roles=/"], capture_output=True, text=True,
                           timeout=60, check=False)
    assert ended.returncode == 1
    return None if "--roles" in ended.stderr else ended.stderr


BOUNDS = [
    Bound("Body of a request", 64 * MB, "bytes", "413", "413 The body is too large", post_body),
    Bound("Body of a gzip request, after decompression", 64 * MB, "bytes", "413", "413 The body is too large", post_packed_body),
    Bound("Request line and headers together", 64 * 1024, "bytes", "431", "The head is too large", send_head, slack=100),
    Bound("Headers of a request", 100, "", "431", "Too many headers", send_headers),
    Bound("Connections, if `ulimit -n` is 1,024", 992, "", "the connection that has been idle longest is closed; if none is idle, the new one is refused",
          "this process may have 1024 files open", open_connections),
    Bound("Nesting depth of JSON", 64, "", "400", "400 ", nest_json),
    Bound("Id of a framework, executor or task", 255, "bytes", "`ERROR`, `TASK_ERROR`",
          "ID must not be greater than 255 characters", subscribe_with_id),
    Bound("Name of a role", 1024, "bytes", "`ERROR`, 400", "has 1025 bytes, more than 1024", subscribe_with_role),
    Bound("Roles of a framework", 10000, "", "`ERROR`", "has 10001 items, more than 10000", subscribe_with_roles),
    Bound("Offer constraints of a framework", 100000, "", "`ERROR`", "There are 100001 attribute constraints",
          subscribe_with_constraints),
    Bound("Offer constraints with a regular expression", 10000, "", "`ERROR`", "of which 10001 have a regular expression",
          subscribe_with_patterns),
    Bound("`FrameworkInfo`, with its labels", 4 * MB, "bytes", "`ERROR`", "its name, labels or roles are too large",
          subscribe_with_label, slack=1000),
    Bound("Frameworks", 100000, "", "`ERROR`", "as many as --max_frameworks allows", subscribe_many, "max_frameworks", 3),
    Bound("Tasks in one `ACCEPT`", 10000, "", "400; the offers are declined", "An ACCEPT may launch 10000 tasks, not 10001", launch_tasks),
    Bound("Resources of a task, or of an executor", 1000, "", "`TASK_ERROR`", "has 1001 resources, more than 1000",
          launch_with_resources),
    Bound("`TaskInfo`, with its labels and environment, without `data`", 4 * MB, "bytes", "`TASK_ERROR`",
          "bytes beside its data, more than 4194304", launch_large_task, slack=1000),
    Bound("Weights in one call", 1500, "", "400", "too much for one call", set_weights),
    Bound("Quotas in one call", 1500, "", "400", "too much for one call", set_quotas),
    Bound("Resources in one quota", 100, "", "400", "names more than 100 resources", set_large_quota),
    Bound("Resources in one operation", 1000, "", "`OPERATION_ERROR`, 400", "An operation may name 1000 resources, not 1001",
          reserve_resources),
    Bound("`RESERVE` or `CREATE`, with its labels", 4 * MB, "bytes", "`OPERATION_ERROR`, 400", "bytes with its labels, more than 4194304",
          reserve_with_label, slack=1000),
    Bound("The maintenance schedule (about 30,000 machines)", 1536 * 1024, "bytes", "400", "bytes, more than 1572864",
          schedule_machines, slack=5000),
    Bound("Event streams of operators", 1000, "", "the oldest is closed", "the oldest is closed", watch_events,
          "max_operator_event_stream_subscribers", 3),
    Bound("Open dashboards", 1000, "", "the oldest is closed", "the oldest is closed", open_dashboards),
    Bound("Concurrent requests to agents through the master", 200, "", "503", "Too many requests to agents", ask_agents),
    Bound("Such requests that one agent has not started to answer", 50, "", "503", "it has 50 requests to answer already", ask_one_agent),
    Bound("One record of input for a container", MB, "bytes", "400", "record", attach_input),
    Bound("An agent's attributes and resources", 512 * 1024, "bytes", "the agent is not admitted; the master logs why",
          "more than the registry has room for", register_attributes, slack=4000),
    Bound("Resources in an agent's flags", 5000, "", "the agent is not admitted; the master logs why",
          "it has 5001 resources, more than 5000", register_resources),
    Bound("Files listed for one directory", 100000, "", "the rest are left out", "only the first 100000 are shown", browse_files),
    Bound("File named in a flag", 16 * MB, "bytes", "the daemon does not start", "firewall_rules", read_flag_file),
]


# The same of what tests of its own try.
ELSEWHERE = [
    ("Events queued for a client that does not read", "64 MiB", "the client is disconnected", "max_event_stream_size",
     test_slow_readers.test_a_framework_that_does_not_read_is_disconnected),
    ("Total of large responses queued for clients", "1 GiB", "the slowest clients are disconnected", "max_answers_size",
     test_slow_readers.test_who_does_not_read_a_large_answer_is_cut_off),
    ("An agent's download cache", "2 GiB", "a file that does not fit is downloaded each time", "fetcher_cache_size",
     test_fetcher.test_what_does_not_fit_goes_past_the_cache),
]


# ---- the page ----

def show(bound):
    for size, unit in ((MB, "MiB"), (1024, "KiB")):
        if bound.unit and bound.limit % size == 0:
            return "%d %s" % (bound.limit // size, unit)
    return " ".join(("{:,}".format(bound.limit), bound.unit)).strip()


def make_table():
    rows = [(b.what, show(b), b.beyond, b.flag) for b in BOUNDS] + [row[:4] for row in ELSEWHERE]
    return "| input | limit | beyond the limit | flag |\n|---|--:|---|---|\n" + "".join(
        "| %s | %s | %s | %s |\n" % (what, limit, beyond, "`--%s`" % flag if flag else "")
        for what, limit, beyond, flag in rows)


def make_owner_table():
    """From the service's own table. tests/unit/marathon/test_owner_limits.c tries its rows."""
    with open(os.path.join(ROOT, "src/core/marathon/state/owner_limits.c"), encoding="utf-8") as file:
        rows = re.findall(r'\[LIMIT_\w+\] = \{"(\w+)",\s+(\d+)( \* MB)?,\s+"(.*?)"(.*?)\},', file.read(), re.S)
    return "| name | `standard` | counts | `none` |\n|---|--:|---|---|\n" + "".join(
        "| `%s` | %s | %s | %s |\n" % (name, "{:,}{}".format(int(amount), " MiB" if unit else ""), what,
                                     "the same" if "old_status" in rest else "no limit") for name, amount, unit, what, rest in rows)


TABLE = re.compile(r"(?<=<!-- bounds -->\n).*?(?=<!-- end of bounds -->)", re.S)
OWNER_TABLE = re.compile(r"(?<=<!-- owners -->\n).*?(?=<!-- end of owners -->)", re.S)


def fill_page(text):
    return OWNER_TABLE.sub(lambda _: make_owner_table(), TABLE.sub(lambda _: make_table(), text))


def test_the_page_has_this_table():
    with open(PAGE, encoding="utf-8") as file:
        text = file.read()
    assert TABLE.search(text) and OWNER_TABLE.search(text)
    assert text == fill_page(text), "run: .venv/bin/python tests/system/test_bounds.py"


# ---- the test ----

World = collections.namedtuple("World", "cluster master bound")


@pytest.fixture(autouse=True)
def open_files():
    """A shell's usual 1,024 are too few for some attempts."""
    before = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(before[1], 4096), before[1]))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, before)


@pytest.mark.parametrize("bound", BOUNDS, ids=lambda bound: re.sub(r"\W+", "-", bound.what.lower()).strip("-"))
def test_bound(open_files, cluster, bound):
    flags = {bound.flag: bound.small} if bound.flag else {}
    if bound.flag:
        probe = cluster.start_master()
        assert probe.get("/flags").json()["flags"][bound.flag] == str(bound.limit)
    master = cluster.start_master(prefix=["prlimit", "--nofile=1024"] if bound.attempt is open_connections else (), **flags)
    world = World(cluster, master, bound)
    limit = bound.small or bound.limit
    assert bound.attempt(world, limit - bound.slack) is None
    text = bound.attempt(world, limit + 1 + bound.slack)
    assert text is not None and bound.words in text, text
    assert len(text) < 2000
    # Nobody else notices.
    assert master.get("/health").status == 200
    assert master.is_running()


def test_many_tasks_of_a_large_framework(cluster):
    """Its FrameworkInfo goes with each of them, and the agent's link holds only so much."""
    master = cluster.start_master()
    cluster.start_agent(master)
    scheduler = cluster.scheduler(master, labels={"labels": [{"key": "k", "value": "v" * 3 * MB}]})
    scheduler.subscribe()
    offer = scheduler.wait_offer()
    tasks = [make_task("true", resources=[harness.scalar("cpus", 0.01 if i < 2 else 99)]) for i in range(100)]
    scheduler.launch(offer, tasks)
    assert "more than available" in scheduler.wait_end(tasks[-1]["task_id"]["value"])["message"]  # refused tasks don't count
    for task in tasks[:2]:
        assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"


@pytest.mark.skipif("asan" in BIN, reason="the sanitizer does not start under a limit of the address space")
def test_long_lists_that_are_refused(cluster):
    """As long as a request may be: neither time nor memory goes with their square."""
    master = cluster.start_master(prefix=["prlimit", "--as=%d" % (2000 * MB)])
    world = World(cluster, master, None)
    with pytest.raises(AssertionError, match="Suppressed roles { r0, r1, r10, "):
        cluster.scheduler(master).subscribe(suppressed_roles=["r%d" % i for i in range(100000)])
    assert "too much for one call" in set_quotas(world, 100000)
    assert master.get("/health").status == 200


if __name__ == "__main__":
    with open(PAGE, encoding="utf-8") as page:
        text = page.read()
    with open(PAGE, "w", encoding="utf-8") as page:
        page.write(fill_page(text))
    sys.exit(0)
