# SPDX-License-Identifier: Apache-2.0
"""What the catalogue's scripts say about an agent that lacks something, and which Java they choose, and when Hadoop counts as healthy.
None of it needs Java."""

import http.server
import json
import os
import shutil
import subprocess
import threading

import pytest

from harness import BIN, PATIENCE, ROOT, find_port


def find_app(package, name):
    """With the package's defaults, and without a cluster."""
    words = [os.path.join(BIN, "mesos"), "--master=127.0.0.1:%d" % find_port(), "package", "install", package, "--dry-run", "-o", "json", "--set=master=here", "--set=service=here",
             "--catalogue=" + os.path.join(ROOT, "catalogue")]
    group = json.loads(subprocess.run(words, stdout=subprocess.PIPE, check=True, timeout=30 * PATIENCE).stdout)["group"]
    return next(app for app in group["apps"] if app["id"] == name)


def run(script, folder, **variables):
    return subprocess.run(["/bin/sh", "-c", script], cwd=folder, env=variables, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                          timeout=30 * PATIENCE, check=False)


@pytest.mark.parametrize("package, name", [("spark", "dispatcher"), ("spark", "shuffle"), ("hadoop", "namenode"), ("zookeeper", "server")])
def test_an_agent_that_lacks_something(tmp_path, package, name):
    script = find_app(package, name)["cmd"].replace("/usr/lib/jvm", "/nowhere")
    (tmp_path / "curl").symlink_to(shutil.which("true"))
    (tmp_path / "awk").symlink_to(shutil.which("awk"))

    def find_cause(**variables):
        done = run(script, tmp_path, HOST="here", **{"PATH": str(tmp_path), "FOLDER": "", **variables})
        assert done.returncode == 1 and done.stderr == (tmp_path / "mesos-failure.txt").read_text()
        return done.stderr

    assert "the agent here has no java" in find_cause().lower()
    (tmp_path / "java").symlink_to(shutil.which("true"))
    (tmp_path / "find").symlink_to(shutil.which("find"))
    assert "/nowhere (option folder)" in find_cause(FOLDER="/nowhere")
    assert "%s (option folder)" % tmp_path in find_cause(FOLDER=str(tmp_path))
    if package != "zookeeper":
        assert "/nowhere (JAVA_HOME)" in find_cause(JAVA_HOME="/nowhere")


class Agent:
    """Its Javas only say what they are. The first one is `java`, and all are in its stand-in for /usr/lib/jvm."""

    def __init__(self, folder, *versions):
        self.folder = folder
        for version in versions:
            write_program(folder / "jvm" / version / "bin/java",
                          "echo '    java.home = %s/jvm/%s' >&2; echo '    java.specification.version = %s' >&2" % (folder, version, version))
        self.variables = {"PATH": "%s/jvm/%s/bin:/usr/bin:/bin" % (folder, versions[0]), "HOST": "here", "MESOS_SANDBOX": str(folder)}

    def run(self, script, **variables):
        """What the script said, with this agent's Javas in place of the machine's."""
        def move(text):
            return text.replace("/usr/lib/jvm", "%s/jvm" % self.folder)

        return run(move(script), self.folder, **{name: move(value) for name, value in {**self.variables, **variables}.items()}).stderr

    def start(self, package, name, **variables):
        app = find_app(package, name)
        return self.run(app["cmd"], **{**app["env"], "FOLDER": str(self.folder), "MARATHON_APP_RESOURCE_MEM": "512.0", **variables})

    def start_spark(self, name, **variables):
        for program in "spark-class", "spark-submit":
            write_program(self.folder / "bin" / program, 'echo "runs on ${JAVA_HOME##*/}${PYSPARK_PYTHON:+ and $PYSPARK_PYTHON}" >&2')
        return self.start("spark", name, MESOS_NATIVE_JAVA_LIBRARY="/dev/null", PORT_JOBS="1", PORT_PAGE="2", PORT_SHUFFLE="3", **variables)


def write_program(path, line):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("#!/bin/bash\n%s\n" % line)
    path.chmod(0o755)


NO_JAVA = "has no Java 8 to 22, which Spark needs. On Debian 12 and 13: apt install default-jre-headless\n"


@pytest.mark.parametrize("name", ["dispatcher", "shuffle"])
@pytest.mark.parametrize("versions, chosen", [("25 11 17 21", "17"), ("25 1.8 21", "21"), ("23 1.8", "1.8"), ("11 17", "11"), ("25 1.7", None)])
def test_spark_gets_a_java_that_it_supports(tmp_path, name, versions, chosen):
    said = Agent(tmp_path, *versions.split()).start_spark(name)
    assert said == ("runs on %s\n" % chosen if chosen else "The agent here " + NO_JAVA)


def test_a_java_that_the_admin_chose(tmp_path):
    agent = Agent(tmp_path, "17", "21", "25")
    assert agent.start_spark("shuffle", JAVA_HOME="/usr/lib/jvm/21") == "runs on 21\n"
    assert agent.start_spark("shuffle", JAVA_HOME="/usr/lib/jvm/25") == "runs on 17\n"
    write_program(tmp_path / "conf/spark-env.sh", "JAVA_HOME=%s/jvm/21" % tmp_path)
    assert agent.start_spark("shuffle") == "runs on 21\n"
    write_program(tmp_path / "conf/spark-env.sh", "JAVA_HOME=%s/jvm/25" % tmp_path)
    for variables in {}, {"JAVA_HOME": "/usr/lib/jvm/25"}:
        assert "has no Java 8 to 22 in %s/jvm/25 (JAVA_HOME in " % tmp_path in agent.start_spark("shuffle", **variables)


@pytest.mark.parametrize("variable", ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"])
def test_options_in_the_environment_hide_no_java(tmp_path, variable):
    agent = Agent(tmp_path, "17")
    java = tmp_path / "jvm/17/bin/java"
    java.write_text(java.read_text().replace("\n", '\n[ -z "$%s" ] || exit 1 # its heap would start above its limit\n' % variable, 1))
    assert agent.start_spark("shuffle", **{variable: "-Xms64m"}) == "runs on 17\n"


def test_drivers_and_executors_choose_on_their_own_agents(tmp_path):
    """They start as Spark starts them, after the agent's Javas have changed."""
    agent = Agent(tmp_path, "25", "17", "21")
    assert agent.start_spark("dispatcher") == "runs on 17\n"
    settings = dict(line.split("=", 1) for line in (tmp_path / "settings").read_text().splitlines() if line)
    driver = os.path.normpath(settings["spark.home"] + "/bin/spark-submit")
    executor = {"BASH_ENV": settings["spark.mesos.dispatcher.driverDefault.spark.executorEnv.BASH_ENV"]}
    shutil.rmtree(tmp_path / "jvm/17")
    assert agent.run(driver, PYSPARK_PYTHON="mine") == "runs on 21 and mine\n"
    assert agent.run("./bin/spark-class", **executor) == "runs on 21\n"
    assert agent.run(driver) == "runs on 21\n"
    write_program(tmp_path / "jvm/25/bin/python3", "exit 1")  # too new
    assert agent.run(driver) == "runs on 21 and /usr/bin/python3\n"

    shutil.rmtree(tmp_path / "jvm/21")
    assert agent.run("bash -c 'echo a job runs it >&2'", SPARK_ENV_LOADED="1", **executor) == "a job runs it\n"
    for command, variables in (driver, {}), ("./bin/spark-class", executor):
        said = agent.run(command, **variables)
        assert said.endswith(NO_JAVA) and said == (tmp_path / "mesos-failure.txt").read_text()


@pytest.mark.parametrize("jar, versions, words", [
    ("hadoop-common-3.4.1.jar", "25 17", "jvm/17"), ("share/hadoop/common/hadoop-common-3.3.6.jar", "25 11", "jvm/11"),
    ("hadoop-common-3.4.1.jar", "25", "has no Java 8 to 22, which Hadoop before 3.4.3 needs"), ("hadoop-common-3.4.3.jar", "11 17", "jvm/11"),
    ("share/hadoop/common/hadoop-common-3.5.0.jar", "25 17", "jvm/25"), ("hadoop-common-3.5.0.jar", "11", "has no Java 17 or later")])
def test_hadoop_gets_a_java_that_its_version_supports(tmp_path, jar, versions, words):
    write_program(tmp_path / jar, "")
    assert words in Agent(tmp_path, *versions.split()).start("hadoop", "namenode", PORT_RPC="1", PORT_HTTP="2")


class Hadoop(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if self.path in self.server.answers else 404)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.answers.get(self.path), indent=2, separators=(",", " : ")).encode())

    def log_message(self, *_):
        pass


def test_hadoop_is_healthy_when_jobs_can_run(tmp_path):
    scripts = {name: next(one["command"]["value"] for one in find_app("hadoop", name)["healthChecks"] if one["protocol"] == "COMMAND")
               for name in ("resourcemanager", "nodes")}
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Hadoop)
    (tmp_path / "conf").mkdir()
    (tmp_path / "conf/core-site.xml").write_text("".join("<property><name>%s</name><value>127.0.0.1:%d</value></property>\n" % (name, server.server_port)
                                                         for name in ("dfs.namenode.http-address", "yarn.resourcemanager.webapp.address")))

    def is_healthy(part, answers):
        server.answers = answers
        return run(scripts[part], tmp_path, PATH=os.environ["PATH"], PART=part, HOST="127.0.0.1", PORT_HTTP=str(server.server_port)).returncode == 0

    threading.Thread(target=server.serve_forever).start()
    try:
        for change in ({}, {"FSState": "safeMode"}, {"NumLiveDataNodes": 0}, {"CapacityRemaining": 0}):
            bean = {"FSState": "Operational", "NumLiveDataNodes": 2, "CapacityRemaining": 1000, **change}
            assert is_healthy("resourcemanager", {"/jmx?qry=Hadoop:service=NameNode,name=FSNamesystemState": {"beans": [bean]}}) == (not change)
        own = {"/ws/v1/node/info": {"nodeInfo": {"id": "here:1"}}}
        assert not is_healthy("nodes", own)
        assert not is_healthy("nodes", {"/ws/v1/cluster/nodes/": {"nodes": {"node": [{"id": "other:1", "state": "RUNNING"}]}}})
        for state in ("RUNNING", "UNHEALTHY"):
            assert is_healthy("nodes", {**own, "/ws/v1/cluster/nodes/here:1": {"node": {"state": state}}}) == (state == "RUNNING")
    finally:
        server.shutdown()
        server.server_close()
