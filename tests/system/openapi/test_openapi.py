# SPDX-License-Identifier: Apache-2.0
"""The OpenAPI description and the JSON schemas of mesos-marathon, with real tools (docs/reference/openapi.md).

The unit tests compare each answer of the core with the description (tests/unit/marathon/described.c).
"""

import glob
import json
import os
import random
import re
import subprocess

import pytest

import harness
import netns
from harness import BIN, ROOT, wait_for
from lib import openapi_tools
from lib.openapi_tools import describe
from marathon_service import Marathon


@pytest.fixture(name="marathon")
def start_service(cluster, master):
    return Marathon(cluster, master).start()


def list_operations(description):
    return [(path, method, operation) for path, methods in description["paths"].items() for method, operation in methods.items()]


# ---- nothing is forgotten ----

def test_each_route_is_described(marathon):
    description = marathon.get("/v1/openapi.json")
    assert description == json.loads(describe("openapi"))
    text = description["info"]["description"]
    aliases = re.findall(r"(/\S+) is the same as", text)
    left_out = text.partition("are not described: ")[2].split()
    routes = [line.split()[0] for line in marathon.ask("GET", "/help").text.splitlines()]
    described = {max((route for route in routes if re.match(re.escape(route) + "($|/)", path)), key=len) for path in description["paths"]}
    assert sorted([*described, *aliases, *left_out]) == sorted(set(routes))
    names = [operation["operationId"] for _, _, operation in list_operations(description)]
    assert len(names) == len(set(names))


def test_each_parameter_that_a_handler_reads_is_described():
    described = {one["name"] for _, _, operation in list_operations(json.loads(describe("openapi"))) for one in operation["parameters"]}
    readers = "rest_query|rest_query_next|rest_is_set|read_number|read_choice|words_of"
    read = set()
    for path in glob.glob(os.path.join(ROOT, "src/core/marathon/**/*.c"), recursive=True):
        with open(path, encoding="utf-8") as file:
            read.update(re.findall(r'(?:%s)\([\w>-]+, "(\w+)"' % readers, file.read()))
    assert len(read) > 20
    assert read - described == set()


def test_an_empty_text_has_its_type(marathon):
    answer = marathon.ask("GET", "/v1/scheduler/graph/csv")
    assert (answer.status, answer.text) == (200, "") and answer.headers["Content-Type"].startswith("text/plain")


def test_schemas_are_served_and_printed(marathon):
    paths = marathon.get("/v1/schemas")
    assert "/v1/schemas/app.json" in paths
    with open(os.path.join(ROOT, "packaging", "install-prefix"), encoding="utf-8") as file:
        installed = re.search(r"for name in (openapi .*); do", file.read())[1].split()
    assert installed[1:] == [os.path.basename(path).removesuffix(".json") for path in paths]
    for name, path in zip(installed[1:], paths, strict=True):
        assert marathon.get(path) == json.loads(describe(name))
    answer = marathon.ask("GET", "/v1/schemas/ap.json")
    assert (answer.status, "app, pod" in answer.json()["message"]) == (404, True)
    done = subprocess.run([os.path.join(BIN, "mesos-marathon"), "--describe=ap"], capture_output=True, encoding="utf-8", check=False)
    assert (done.returncode, done.stdout, "app, pod" in done.stderr) == (1, "", True)


# ---- the schemas for editors ----

CONTAINER = {"name": "c", "exec": {"command": {"shell": "x"}}}
SCHEDULE = {"id": "a", "cron": "1 1 1 1 *"}
# That warning is about the cluster, and not about the definition.
NO_AGENTS = re.compile(r'299 - "The job.s runs cannot start: the cluster has no agents\. [^.]* s"')
BASES = {
    "app": ("/v2/apps?dryRun=true", {"id": "/a", "cmd": "x"}),
    "pod": ("/v2/pods?dryRun=true", {"id": "/p", "containers": [CONTAINER]}),
    "group": ("/v2/groups?dryRun=true", {"id": "/g"}),
    "job": ("/v1/jobs", {"run": {"cmd": "x"}}),
    "run": ("/v1/runs", {"run": {"cmd": "x"}}),
    "chronos": ("/v1/scheduler/iso8601", {"name": "c", "command": "x", "schedule": "R/2100-01-01T00:00:00Z/P1D"}),
}
TAKEN = [
    *[(name, {"$schema": "x.json"}) for name in BASES],
    ("app", {"killSelection": "oldest_First", "healthChecks": [{"protocol": "mesos_http"}]}),
    ("app", {"user": None, "env": {"A": None, "B": "b"}, "storeUrls": [], "other": ""}),
    ("app", {"env": {"A": {"secret": "s"}}, "secrets": {"s": {"source": "db"}}}),
    ("app", {"resourceLimits": {"cpus": "Unlimited", "mem": 256}, "unreachableStrategy": "disabled", "backoffSeconds": 2.0}),
    ("app", {"uris": ["/a.zip"], "ports": [0], "container": {"volumes": {}, "docker": {"image": "i", "credential": None}}}),
    ("app", {"fetch": [{"uri": "/a", "outputFile": "b"}], "tasksRunning": 3, "version": "x"}),
    ("app", {"container": {"docker": {"image": "i", "network": "bridge", "portMappings": [{"containerPort": 80}]}}}),
    ("app", {"ipAddress": {"networkName": "n", "discovery": {"ports": [{"number": 80, "name": "web", "protocol": "tcp"}]}}}),
    ("group", {"groups": [{"id": "h", "apps": [{"id": "a", "cmd": "x"}]}], "pods": [{"id": "p", "containers": [CONTAINER]}]}),
    ("job", {"run": {"cmd": "x", "env": []}, "other": None}),
    ("run", {"priority": -5, "array": "1-3"}),
    ("run", {"name": "n" * 1024, "account": "a" * 255, "workDir": "/tmp"}),
    ("run", {"run": {"cmd": "x", "maxLaunchDelay": None, "restart": {"policy": "ON_FAILURE", "retries": 10000}}}),
    ("job", {"run": {"cmd": "x", "maxLaunchDelay": 5, "restart": {"policy": "ON_FAILURE", "retries": 10001}}, "schedules": [SCHEDULE]}),
    ("app", {"constraints": [["hostname", "unique"], ["rack", "GROUP_BY", "2"]]}),
    ("pod", {"scheduling": {"placement": {"constraints": [{"fieldName": "hostname", "operator": "unique"}]}}}),
    ("chronos", {"constraints": [["rack", "EQUALS", "a"]]}),
    ("chronos", {"cpus": "0.5", "disabled": "false", "owner": 7, "container": "", "executor": ""}),
]
NOT_TAKEN = [
    ("app", {"instanses": 2}), ("app", {"id": None}), ("app", {"id": "/Shop"}), ("app", {"cpus": "1"}), ("app", {"cpus": 0}),
    ("app", {"instances": 1.5}), ("app", {"instances": 200001}), ("app", {"killSelection": "OLDEST"}), ("app", {"env": {"A": 1}}),
    ("app", {"healthChecks": [{"protocol": "UDP"}]}), ("app", {"healthChecks": [{"intervall": 5}]}), ("app", {"args": [None]}),
    ("app", {"portDefinitions": [{"name": "Web"}]}), ("app", {"unreachableStrategy": "never"}), ("app", {"volumes": [{"name": "v"}]}),
    ("app", {"container": {"docker": {}}}), ("app", {"container": {"docker": {"image": "i", "credential": {"principal": "p"}}}}),
    ("pod", {"containers": [{**CONTAINER, "name": None}]}), ("pod", {"cmd": "x"}),
    ("group", {"apps": [{"id": "a", "cmd": "x", "memory": 1}]}), ("group", {"aps": []}),
    ("group", {"groups": [{"id": "h", "x-note": 1}]}), ("group", {"apps": [{"id": "a", "cmd": "x", "$schema": "app.json"}]}),
    ("job", {"other": ""}), ("job", {"run": None}), ("run", {"nodes": 0}), ("run", {"run": {"cmd": "x", "memory": 1}}),
    ("chronos", {"executor": "mine"}), ("chronos", {"comand": "x"}),
    *[("app", {"constraints": [one]}) for one in (["hostname", "UNIQ"], ["hostname"], ["a", "IS", "b", "c"])],
    ("pod", {"scheduling": {"placement": {"constraints": [{"fieldName": "hostname", "operator": "UNIQ"}]}}}),
    ("job", {"schedules": [SCHEDULE, {**SCHEDULE, "id": "b"}]}),
    ("run", {"name": ""}), ("run", {"name": "n" * 1025}), ("run", {"account": "a" * 256}), ("run", {"workDir": "here"}),
    ("run", {"reservation": ""}), ("run", {"gpuType": "g" * 256, "run": {"cmd": "x", "gpus": 1}}),
    ("run", {"run": {"cmd": "x", "maxLaunchDelay": 5}}),
    *[("run", {"run": {"cmd": "x", "restart": {"policy": "ON_FAILURE", key: 10001}}}) for key in ("retries", "activeDeadlineSeconds")],
]


def test_schemas_and_service_agree(marathon):
    rows = [(name, {**BASES[name][1], **({"id": "j%d" % n} if name == "job" else {}), **more}, n < len(TAKEN))
            for n, (name, more) in enumerate(TAKEN + NOT_TAKEN)]
    complaints = openapi_tools.validate([row[:2] for row in rows])
    wrong = []
    for (name, value, is_good), complaint in zip(rows, complaints, strict=True):
        answer = marathon.ask("POST", BASES[name][0], value)
        is_taken = answer.status < 300 and NO_AGENTS.sub("", answer.headers.get("Warning", "")) == ""
        if not is_good == is_taken == (complaint is None):
            wrong.append((value, answer.text, complaint))
    assert not wrong, "\n".join(map(str, wrong))


KEYWORDS = {"$schema", "$ref", "title", "description", "default", "definitions", "type", "enum", "pattern", "minLength", "maxLength",
            "minimum", "maximum", "items", "minItems", "maxItems", "required", "properties", "patternProperties",
            "additionalProperties", "allOf", "anyOf", "not", "if", "then", "else"}


def walk(schema):
    """Yields a schema, and those in it."""
    if isinstance(schema, list):
        for one in schema:
            yield from walk(one)
    elif isinstance(schema, dict):
        yield schema
        for key, value in schema.items():
            if key in ("definitions", "properties", "patternProperties"):
                yield from walk(list(value.values()))
            elif key not in ("default", "enum"):
                yield from walk(value)


@pytest.mark.parametrize("name", BASES)
def test_a_schema_has_only_keywords_of_draft_7(name):
    """Ajv refuses a schema with any other."""
    assert {key for one in walk(json.loads(describe(name))) for key in one} - KEYWORDS == set()


def test_a_schema_has_the_forms_that_editors_understand():
    """The YAML language server shows the `enum` of a condition as the allowed values, and offers no value from under a condition."""
    schema = json.loads(describe("app"))
    assert not [one for one in walk(schema) if "enum" in one.get("if", {})]
    fields = schema["allOf"][0]["properties"]
    assert fields["killSelection"]["anyOf"][0] == {"enum": ["YOUNGEST_FIRST", "OLDEST_FIRST"]}
    assert fields["unreachableStrategy"]["anyOf"][0] == {"enum": ["disabled"]}
    assert openapi_tools.validate([("app", {"id": "/a", "instance": 2})])[0].startswith("$: 'instance' ")


def test_schemas_take_what_the_service_shows(marathon):
    """People save an answer, and edit it."""
    for name in ("app", "pod", "job", "chronos"):
        more = {"job": {"id": "j"}, "app": {"id": "/g/a"}, "pod": {"id": "/g/p"}}.get(name, {})
        assert marathon.ask("POST", BASES[name][0].partition("?")[0], {**BASES[name][1], **more}).status < 300
    shown = [("app", marathon.get("/v2/apps/g/a?embed=app.taskStats&embed=app.readiness")["app"]), ("pod", marathon.get("/v2/pods/g/p")),
             ("group", marathon.get("/v2/groups")), ("job", marathon.get("/v1/jobs/j?embed=history")),
             ("chronos", marathon.get("/v1/scheduler/job/c"))]
    shown.append(("app", {**shown[0][1], "x-anchors": {"a": 1}}))
    assert openapi_tools.validate(shown) == [None] * len(shown)


# ---- a generated client ----

def test_a_generated_client_deploys_and_submits(cluster, master, agent, tmp_path):
    marathon = Marathon(cluster, master, http_credentials="ada:secret").start()
    (tmp_path / "openapi.json").write_bytes(marathon.ask("GET", "/v1/openapi.json").body)
    (tmp_path / "settings.json").write_text('{"post_hooks": []}')
    openapi_tools.run("openapi-python-client", "generate", "--path=openapi.json", "--config=settings.json", "--meta=none",
                      "--output-path=meseta", "--fail-on-warning", cwd=tmp_path)
    said = openapi_tools.run("python", os.path.join(openapi_tools.SCRIPTS, "use_client.py"), "http://" + marathon.address, "secret",
                             cwd=tmp_path, timeout=120)
    assert said == "1-3 COMPLETED:0 COMPLETED:0 FAILED:1\n"


# ---- schemathesis ----

CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_headers_conformance,response_schema_conformance"
# The first ends the service, the second never ends, and the third would have the service call a random URL.
UNSAFE = ("abdicate", "followEvents", "subscribe")


@pytest.fixture(name="shut_in")
def start_shut_in():
    """A service whose random commands no agent runs, in a network with nothing but it and its master."""
    if not netns.is_possible():
        pytest.skip("needs network namespaces")
    outside = os.readlink("/proc/self/ns/net")
    with netns.Network():
        for cluster in harness.run_cluster():
            master = cluster.start_master()
            marathon = Marathon(cluster, master).start()
            wait_for(lambda: marathon.get("/v2/info")["frameworkId"], what="the subscription")  # noqa: B023
            assert os.readlink("/proc/%d/ns/net" % marathon.process.pid) != outside
            assert not subprocess.check_output(["ip", "route", "show", "default"])
            yield marathon


def write_closed(path):
    """Writes a description that lets no object have other members, so that the checks find those. Returns its operations."""
    description = json.loads(describe("openapi"))
    for schema in description["components"]["schemas"].values():
        if schema["properties"]:
            schema["additionalProperties"] = False
    path.write_text(json.dumps(description))
    return list_operations(description)


def add_examples(marathon, operations):
    """Creates what the examples in paths name."""
    for name in ("createApp", "createPod", "createScheduledJob", "submitRun", "putUser", "putAccount"):
        path, method, operation = next(row for row in operations if row[2]["operationId"] == name)
        path = path.format(**{one["name"]: one.get("example") for one in operation["parameters"]})
        answer = marathon.ask(method.upper(), path, operation["requestBody"]["content"]["application/json"]["example"])
        assert answer.status in (200, 201, 409), answer.text


def run_schemathesis(marathon, folder, *words, timeout=900):
    add_examples(marathon, write_closed(folder / "openapi.json"))
    said = openapi_tools.run("schemathesis", "run", "openapi.json", "--url=http://" + marathon.address, "--checks=" + CHECKS,
                             *["--exclude-operation-id=" + name for name in UNSAFE], "--max-redirects=0", "--no-color", "--no-shrink",
                             "--suppress-health-check=all", "--warnings=off", *words, cwd=folder, timeout=timeout)
    assert marathon.serves()
    print(said)
    return int(re.search(r"(\d+) generated", said)[1])


@pytest.mark.root
def test_schemathesis_finds_no_answer_outside(shut_in, tmp_path):
    assert run_schemathesis(shut_in, tmp_path, "--phases=examples,fuzzing", "--max-examples=3", "--generation-deterministic") > 300


@pytest.mark.root
@pytest.mark.soak
def test_schemathesis_for_long(shut_in, tmp_path):
    """MESETA_SEED repeats a run. It tries each limit of each field, and chains of requests."""
    seed = os.environ.get("MESETA_SEED", str(random.SystemRandom().randrange(1 << 32)))
    print("MESETA_SEED=" + seed)
    assert run_schemathesis(shut_in, tmp_path, "--seed=" + seed, "--generation-database=none",
                            "--max-examples=" + os.environ.get("MESETA_EXAMPLES", "100"), timeout=3600) > 5000
