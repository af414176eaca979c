# SPDX-License-Identifier: Apache-2.0
"""A developer's day with `mesos app`: YAML, previews, logs, shells, versions, and programs that fail."""

import json
import os
import re
import signal
import socket
import subprocess
import urllib.parse

import pytest

from cli import FAILED, NOT_FOUND, NOT_RUN, USAGE, Cli, Terminal
from harness import find_task_ports, request, wait_for
from marathon_service import FakeService, Marathon

WEB = """\
id: shop/web
cmd: |
  echo "out $VERSION $DEBUG $MODE"
  echo oops >&2
  exec sleep 1000
cpus: 0.1
mem: 16
instances: 2
env: {VERSION: 1.10, DEBUG: no, MODE: 0755}
upgradeStrategy: {minReadySeconds: 0}
"""

POD = """\
id: news
containers:
- {name: web, resources: &small {cpus: 0.1, mem: 16}, exec: {command: {shell: "echo serving; exec sleep 1000"}}}
- {name: writer, resources: *small, exec: {command: {shell: "echo writing >&2; exec sleep 1000"}}}
"""


class Day:
    def __init__(self, cluster, master, min_ready_time="1secs"):
        self.cluster = cluster
        self.marathon = Marathon(cluster, master, min_ready_time=min_ready_time).start()
        self.cli = Cli(cluster, master)
        wait_for(lambda: self.cli.run("app list").returncode == 0, what="the service's framework")

    def run(self, words, text):
        done = self.cli.run(words, text.encode())
        return done.returncode, done.stdout.decode(), done.stderr.decode()

    def deploy(self, text, flags="--wait"):
        status, out, errors = self.run("app deploy - " + flags, text)
        assert status == 0, errors
        return out

    def start(self, words, name):
        """Runs the command in the background. Returns it, and a function that reads all that it has printed."""
        path = self.cluster.path(name)
        with open(path, "wb") as file:
            process = self.cluster.popen(self.cli.command(words), env=self.cli.environment, stdout=file, stderr=file)

        def read():
            with open(path, encoding="utf-8") as file:
                return file.read()
        return process, read

    def write(self, name, text):
        with open(self.cluster.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        return self.cluster.path(name)


def show_at_a_terminal(day, words, **variables):
    environment = {name: value for name, value in day.cli.environment.items() if name != "CI"}
    terminal = Terminal(day.cli.command(words), {**environment, "NO_COLOR": "1", **variables})
    assert terminal.wait_end() == 0
    return terminal.text


@pytest.fixture
def day(cluster, master):
    return Day(cluster, master)


def test_mistakes_in_yaml_have_lines(day):
    status, _, errors = day.run("app deploy -", WEB.replace("mem: 16", "mem: 16MB").replace("instances", "instanses"))
    assert status == FAILED and "line 7, /mem: must be a number" in errors and "JSON" not in errors
    assert "Warning: line 8, /shop/web: an unknown field is ignored: /instanses" in errors
    group = "id: shop\napps:\n- {id: a, cmd: true}\n- id: b\n  cmd: true\n  cpus: 0\n"
    assert "line 6, /apps(1)/cpus: must be at least" in day.run("app deploy - --dry-run", group)[2]
    assert "line 3, /containers(0)/resources/cpus" in day.run("app deploy -", POD.replace("0.1", "x"))[2]
    assert "line 2, /cpus" in day.run("app deploy -", '{"id": "a", "cmd": "true",\n"cpus": "1"}')[2]
    status, _, errors = day.run("app deploy -", "cmd: x\nid: My_App")
    assert status == FAILED and "-, line 2: the id is not valid: each part" in errors
    assert "`mesos job add`" in day.run("app deploy -", "id: j\nrun: {cmd: x}")[2]
    assert "line 4, /run/retrys: is no field" in day.run("job add -", "id: j\nrun:\n  cmd: true\n  retrys: 1\n")[2]
    assert day.run("app deploy -", "id: a\n cmd: b")[::2] == (USAGE, "mesos: -: line 2, column 5: mapping values are not allowed in this "
                                                               "context. Check the indentation, and put a text with ': ' in quotes\n")
    day.cli(["job", "add", day.write("job.yml", "id: j\nrun: {cmd: true, mem: 16, env: {A: no}}")])
    assert day.marathon.get("/v1/jobs/j")["run"]["env"] == {"A": "no"}
    assert day.marathon.get("/v2/apps")["apps"] == []


def test_previews_and_versions(day):
    idle = WEB.replace("instances: 2", "instances: 0")
    assert '/shop/web would be created, with 0 instances\n' in day.deploy(idle, "--dry-run")
    assert day.marathon.get("/v2/apps")["apps"] == []
    done = json.loads(day.deploy(idle, "--wait -o json"))
    assert (done["id"], done["done"], done["waited"]) == ("/shop/web", "deploy", True) and done["deploymentId"]
    assert day.deploy(idle, "--dry-run") == "No app or pod would change.\n"
    changed = "app deploy --dry-run " + day.write("changed.yaml", WEB.replace("1.10", "1.20").replace("oops", "ouch"))
    assert "1.20" not in show_at_a_terminal(day, changed, CI="true")
    assert show_at_a_terminal(day, changed).splitlines() == [
        "/shop/web would change, and start 2 instances",
        "  - /cmd, line 2: echo oops >&2", "  + /cmd, line 2: echo ouch >&2",
        '  - /env/VERSION: "1.10"', '  + /env/VERSION: "1.20"',
        "  - /instances: 0", "  + /instances: 2",
        "This was a dry run: nothing was changed."]
    secrets = {"args": ["redis-server", "--requirepass", "hunter2"], "env": {"STRIPE_SK": "hunter2", "user": "hunter2"},
               "labels": {"name": "hunter2"}, "fetch": [{"uri": "https://hooks.test/hunter2"}],
               "container": {"docker": {"image": "redis:8"}},
               "healthChecks": [{"protocol": "COMMAND", "command": {"value": "redis-cli -a hunter2"}}]}
    for name in "new", "web":
        preview = day.deploy(json.dumps({"id": "/shop/" + name, **secrets}), "--dry-run")
        assert not re.search("hunter2|oops|1\\.10", preview) and '+ /env/STRIPE_SK: "***"' in preview and "redis:8" in preview
    assert "would change without a restart" in day.deploy(idle + "labels: {a: b}", "--dry-run --no-restart")
    assert day.run("app deploy - --no-restart", idle.replace("1.10", "2"))[2].endswith("restart: leave out --no-restart\n")
    assert day.deploy(WEB, "--dry-run -q") == "/shop/web\n" and day.deploy(idle, "--wait -q") == ""
    assert "/shop/web would be deleted" in day.deploy("id: shop\napps: []", "--dry-run")
    assert "/news would be created, with 1 instance\n" in day.deploy(POD, "--dry-run")
    change, = json.loads(day.deploy(WEB, "--dry-run -o json"))["changes"]
    assert change["differences"] == [{"path": "/instances", "before": 0, "after": 2}]
    assert day.cli("app versions shop/web -q") == done["version"] + "\n" and day.marathon.get("/v2/pods") == []

    day.deploy(idle.replace("mem: 16", "mem: 20").replace("1.10", "1.20"))
    assert day.cli.json("app restart shop/web --wait")["done"] == "restart"
    assert [(row["STATE"], row["CHANGED"]) for row in day.cli.rows("app versions shop/web")] == [
        ("current", "(a restart)"), ("earlier", "env/VERSION, mem 16 to 20"), ("earlier", "(the oldest that is kept)")]
    assert "  - /mem: 16\n  + /mem: 20\n" in day.cli("app versions shop/web " + done["version"])
    assert day.cli.json("app rollback shop/web --wait " + done["version"])["done"] == "rollback"
    assert day.cli.json("app rollback shop/web " + done["version"])["done"] == "nothing"
    assert day.cli.json("app versions shop/web")[0]["definition"]["mem"] == 16
    day.cli.fails("app versions shop/web 7", NOT_FOUND, "`mesos app versions /shop/web` lists them")
    for verb in ("versions", "info", "rollback", "restart", "continue"):
        day.cli.fails("app %s web.shop" % verb, NOT_FOUND, "is '/shop/web' meant?")
    day.cli.fails("app logs shop/web", NOT_FOUND, "has no instance that runs")
    assert "has accepted the file" in day.deploy(WEB, "")  # there is no agent
    assert "needs --force" in day.deploy(idle, "--dry-run")
    assert day.cli.json("app scale shop/web 0 --force")["waited"] is False
    assert day.cli.json("app delete shop/web --yes")["done"] == "delete"


def test_a_group_in_yaml_deletes_only_after_a_question(day):
    group = "id: shop\napps:\n- id: a\n  cmd: x\n  instances: 0\n  portDefinitions:\n  - port: 0\n"
    day.deploy(group + "- {id: b, cmd: y, instances: 0}")
    status, _, errors = day.run("app deploy -", group + "  - {id: b, cmd: y, instances: 0}")
    assert status == USAGE and re.search("unknown field.*The file lacks /shop/b.*--yes", errors, re.DOTALL)
    assert len(day.marathon.get("/v2/apps")["apps"]) == 2
    day.deploy(group, "--wait --yes")
    day.deploy('{"id": "shop", "apps": []}')  # as in earlier releases
    assert day.marathon.get("/v2/apps")["apps"] == []


def test_unread_previews_count_towards_the_limit(cluster, master):
    marathon = Marathon(cluster, master, max_answers_size="1MB").start()
    app = {"id": "/long", "cmd": "true", "instances": 0, "labels": {"text": "x" * 4000000}}
    assert marathon.ask("POST", "/v2/apps", app, timeout=60).status == 201
    clients = []

    def is_refused():
        assert len(clients) < 10
        clients.append(socket.create_connection(("127.0.0.1", marathon.port), 20))
        clients[-1].sendall(b"POST /v2/apps/long/restart?plan=true&force=true&embed=plan.changes HTTP/1.1\r\n"
                            b"Host: marathon\r\nContent-Length: 0\r\n\r\n")
        return b" 503 " in clients[-1].recv(20)

    try:
        wait_for(is_refused, 20, "the limit")
        assert marathon.ask("DELETE", "/v2/apps/long").status == 200
    finally:
        for client in clients:
            client.close()


def test_a_preview_is_never_sent_to_a_service_that_would_deploy_it(cluster, master):
    with FakeService({"GET /v2/info": [{"buildref": "62f0c48"}]}) as marathon:
        done = Cli(cluster, master).run(["app", "deploy", "-", "--dry-run", marathon.flag], WEB.encode())
    assert done.returncode == FAILED and b"nothing was sent" in done.stderr
    assert "PUT /v2/apps/shop/web" not in marathon.asked


def test_exec_passes_over_an_instance_whose_agent_is_awaited(cluster):
    master = cluster.start_master(registry="replicated_log")
    agents = {name: cluster.start_agent(master, hostname=name) for name in ("n1", "n2")}
    day = Day(cluster, master)
    day.deploy(WEB + "constraints: [[hostname, UNIQUE]]\n")
    tasks = {task["id"]: task["host"] for task in day.marathon.tasks("shop/web")}
    command = "app exec shop/web printenv MESOS_TASK_ID"
    chosen = day.cli(command).strip()
    lost = agents.pop(tasks.pop(chosen))
    master.kill()
    lost.kill()
    master.restart()
    cluster.wait_registered(*agents.values(), master)
    status, out, errors = day.run(command, "")
    assert (status, out.split()) == (0, list(tasks)) and "so the command runs in" in errors
    day.cli.fails("agent info " + lost.flags["hostname"], NOT_FOUND, "do not replace its tasks")
    day.cli.fails("app exec --instance=%s shop/web true" % chosen, NOT_RUN, "`mesos agent list`")
    cluster.wait_registered(lost.restart(), master)


def test_logs_and_shells(day, agent):
    cli = day.cli
    day.deploy(WEB)
    tasks = [task["id"] for task in day.marathon.tasks("shop/web")]
    names = [re.search("instance-(.{8})", task)[1] for task in tasks]
    lines = sorted("%s | %s" % (name, line) for name in names for line in ("out 1.10 no 0755", "oops"))
    wait_for(lambda: sorted(cli("app logs shop/web").splitlines()) == lines, what="all lines")
    assert cli("app logs shop/web -e -n 1 --instance=" + names[1]) == names[1] + " | oops\n"
    assert cli.json("app logs shop/web --stdout --instance=" + tasks[0]) == {
        "instance": names[0], "taskId": tasks[0], "host": "127.0.0.1", "file": "stdout", "line": "out 1.10 no 0755"}
    for part in ("x", names[0][:2], tasks[0][:-9]):  # a host such as c1 must not match the start of a name
        cli.fails("app logs shop/web --instance=" + part, NOT_FOUND, names[0] + " (running)")

    # Mesos' clients find the executor's lines where they have always been.
    assert cli("task logs -e -n 1 " + tasks[0]) == cli("task logs -e " + tasks[0]) == "oops\n"
    path = "/frameworks/%s/executors/%s/runs/latest/stderr" % (day.marathon.get("/v2/info")["frameworkId"], tasks[0])
    whole = request("GET", agent.address, "/files/download?" + urllib.parse.urlencode({"path": path})).text
    assert "Forked command at" in whole and "oops\n" in whole and cli("task logs --file=stderr " + tasks[0]) == whole

    assert cli("app exec --instance=%s shop/web -- printenv MESOS_TASK_ID" % names[1]) == tasks[1] + "\n"
    assert json.loads(cli("app exec -o json shop/web echo hi")) == {"file": "stdout", "line": "hi"}
    assert day.run("app exec shop/web", "echo $MODE; exit 7") == (7, "0755\n", "")
    assert day.run("app exec shop/web cat", "data\n") == (0, "data\n", "")
    reader, writer = os.pipe()  # input that never ends holds up no command
    with open(reader, "rb") as unread, open(writer, "wb"):
        subprocess.run(cli.command("app exec shop/web true"), env=cli.environment, stdin=unread, timeout=60, check=True)
    assert cli.terminal("app exec shop/web sh").wait("give -it").wait_end() == 0
    cli.fails("app exec -u root shop/web true", NOT_RUN, "runtime oci")
    assert "would replace its 2 instances with 2 new" in day.deploy(WEB.replace("1.10", "2"), "--dry-run")
    assert "and stop its 2 instances" in day.deploy(WEB.replace("1.10", "2").replace("instances: 2", "instances: 0"), "--dry-run")
    shell = cli.terminal("app exec shop/web").wait("one of 2").keys("tty; exit 3\n").wait("/dev/pts/")
    assert shell.wait_end() == 3
    cli.fails("app exec web true", NOT_RUN, "is '/shop/web' meant?")
    cli.fails("app exec shop/web -it sh", NOT_RUN, "before the app's name")

    follower, read = day.start("app logs -f shop/web", "followed")
    wait_for(lambda: sorted(read().splitlines()) == lines, what="the present lines")
    day.marathon.kill()
    wait_for(lambda: "still trying" in read(), what="the loss of the service")
    day.marathon.start()
    wait_for(lambda: cli.run("app list").returncode == 0, what="the service's return")
    last = WEB.replace("1.10", "2.0").replace("exec sleep 1000", "trap 'sleep 2; printf bye; exit' TERM; sleep 1000 & wait")
    day.deploy(last.replace("instances: 2", "instances: 1"))
    wait_for(lambda: "| out 2.0" in read() and all(name + ": ended" in read() for name in names), what="the new instance")
    assert re.search(r"App: +/shop/web\n", cli("task info shop/web"))
    cli("app delete shop/web --yes --wait")
    assert follower.wait(30) == 0 and "| bye\n" in read() and "/shop/web was deleted" in read()
    assert read().count("| out") == 3 and ".c:" not in read()


def test_a_paused_change_continues(day, agent):
    day.deploy(WEB)
    day.deploy(WEB.replace("1.10", "2.0").replace("minReadySeconds: 0", "minReadySeconds: 0, steps: [{instances: 1}]"), "")
    wait_for(lambda: re.search("Outdated: +1 .*mesos app continue", day.cli("app info shop/web"), re.DOTALL), what="the pause")
    assert set(re.findall(r" - +(current|earlier)\n", day.cli("app info shop/web"))) == {"current", "earlier"}
    assert day.cli("app exec shop/web printenv VERSION") == "2.0\n"
    assert day.cli.json("app continue shop/web --wait")["done"] == "continue"


def test_an_agent_that_hangs_does_not_stop_the_lines_of_the_others(day, cluster, master):
    agents = [cluster.start_agent(master, attributes="n:%d" % n) for n in range(2)]
    go = cluster.path("go")
    day.deploy(WEB.replace("echo oops >&2", "until [ -e %s ]; do sleep 0.2; done; echo later" % go) + "constraints: [[n, UNIQUE]]")
    _, read = day.start("app logs -f shop/web", "followed")
    wait_for(lambda: read().count("| out") == 2, what="the first lines")
    agents[0].process.send_signal(signal.SIGSTOP)
    try:
        wait_for(lambda: "still trying" in read(), 30, "the loss of the agent")
        day.write("go", "")
        wait_for(lambda: read().count("| later") == 1, what="the other agent's line")
    finally:
        agents[0].process.send_signal(signal.SIGCONT)
    wait_for(lambda: read().count("| later") == 2, 60, "the line that was held up")


def test_pods(day, agent):
    day.deploy(POD)
    assert sorted(re.sub(r"\w{8}/(\w+) *", r"\1", line) for line in day.cli("app logs news").splitlines()) == [
        "web| serving", "writer| writing"]
    assert day.cli("app exec -c writer news printenv MARATHON_CONTAINER_ID") == "writer\n"
    day.cli.fails("app logs -f -c nobody news", NOT_FOUND, "/writer (running)")
    day.cli("app scale news 2 --wait")
    pod = day.marathon.get("/v2/pods/news::status?embed=pod.rollout")
    assert len(pod["instances"]) == 2 and pod["rollout"]["outdated"] == []
    day.cli("app scale news 1 --wait")
    bad = POD.replace("echo writing >&2; exec sleep 1000", "echo no pen >&2; exit 4")
    bad += "scheduling: {backoff: {backoff: 100}}"  # a start during the rollback would count for the new version
    assert "/containers(1)/exec/command/shell" in day.deploy(bad, "--dry-run")
    waiting, read = day.start("app deploy --wait " + day.write("bad.yaml", bad), "waited")
    wait_for(lambda: "  | no pen\n" in read(), 20, "the last lines")
    assert "/writer failed: Command exited with status 4" in read() and "  | no pen\n" in day.cli("app info news")
    assert day.cli.json("app rollback news --force")["done"] == "rollback"
    assert waiting.wait(30) == FAILED and "another one took its place" in read()
    assert len(day.cli.rows("app versions news")) == 5
    assert "with an earlier definition\n" in day.cli("app info news")


def test_a_failing_program_has_the_last_word(day, cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;ports:[%s]" % find_task_ports())
    crash = "cpus: 0.1\nmem: 16\ncmd: echo starting; printf '\\033[2Jno config' >&2; exit 3\n"
    new, read_new = day.start("app deploy --wait --watch=1 " + day.write("new.yaml", "id: new\n" + crash), "new")
    sick = "id: sick\ncpus: 0.1\nmem: 16\ncmd: echo wrong port; exec sleep 1000\n" \
           "healthChecks: [{protocol: MESOS_TCP, delaySeconds: 0, intervalSeconds: 5}]"
    _, read_sick = day.start("app deploy --wait " + day.write("sick.yaml", sick), "sick")
    day.deploy(WEB)
    status, out, errors = day.run("app deploy - --wait -o json", "id: shop/web\nupgradeStrategy: {timeoutSeconds: 4}\n" + crash)
    words = "  Its last output:\n  | starting\n  Its last errors:\n  | ?[2Jno config\n"
    assert sorted(json.loads(out)) == ["deploymentId", "id", "version", "waited"]
    assert status == FAILED and errors.count(words) == 1 and "was rolled back" in errors
    assert "with an earlier definition\n" + words in day.cli("app info shop/web")
    assert day.cli("app logs --failed --stdout shop/web").endswith(" | starting\n")
    assert [row["STATE"] for row in day.cli.rows("app versions shop/web")] == ["current", "given up", "earlier"]
    assert new.wait(60) == FAILED and read_new().count(words) == 1 and "keeps failing" in read_new()
    wait_for(lambda: any(row["APP"] == "/new" and row["STATE"] == "failing" for row in day.cli.rows("app list")), 30, "the delay")
    again, read_again = day.start("app deploy --wait --watch=1 " + day.write("new.yaml", "id: new\n" + crash), "again")
    assert again.wait(60) == FAILED and "keeps failing" in read_again()
    wait_for(lambda: "  | wrong port\n  Its health check: " in read_sick(), 30, "the lines of the unhealthy one")
    assert {row["APP"]: row["HEALTHY"] for row in day.cli.rows("app list")} == {"/new": "-", "/shop/web": "-", "/sick": "0"}
    assert re.search("not healthy +current\n", day.cli("app info sick"))


def test_old_instances_are_not_judged_by_the_check_of_a_stopped_update(day, agent):
    old = "id: web\ncpus: 0.1\nmem: 16\nbackoffSeconds: 100\n"
    day.deploy(old + "cmd: sleep 1000")
    day.cli("app deploy " + day.write("bad.yaml", old + "cmd: exit 3\nhealthChecks: [{protocol: MESOS_TCP}]"))
    wait_for(lambda: "Last failure" in day.cli("app info web"), what="the failure")
    day.marathon.ask("DELETE", "/v2/deployments/%s?force=true" % day.marathon.get("/v2/deployments")[0]["id"])
    text = day.cli("app info web")
    assert re.search(" - +earlier\n", text) and "not healthy" not in text
    assert [row["HEALTHY"] for row in day.cli.rows("app list")] == ["-"]
    day.cli("app rollback web --wait")


@pytest.mark.parametrize("is_stopped", [False, True])
def test_an_old_instance_comes_back_during_a_failed_update(day, agent, tmp_path, is_stopped):
    def list_pids():
        return (tmp_path / "pids").read_text().split()

    old = "id: web\ncpus: 0.1\nmem: 16\n"
    day.deploy(old + f"cmd: echo $$ >>{tmp_path}/pids; exec sleep 1000")
    day.deploy(old + "cmd: exit 1", "")
    wait_for(lambda: "Last failure" in day.cli("app info web"), what="the failure")
    if is_stopped:
        day.marathon.ask("DELETE", "/v2/deployments/%s?force=true" % day.marathon.get("/v2/deployments")[0]["id"])
    day.marathon.kill()
    os.kill(int(list_pids()[0]), signal.SIGKILL)
    day.marathon.start()
    wait_for(lambda: len(list_pids()) == 2, 20, "the good program")
    wait_for(lambda: re.search("running .* earlier\n", day.cli("app info web")), what="its instance")


@pytest.mark.parametrize("mistake", [
    "instanses: 2",
    "container: {volumes: [{hostPath: data, containerPath: /data}]}",
    "container: {docker: {image: db}, volumes: [{containerPath: data, persistent: {size: 1}}]}",
])
def test_a_file_that_would_lose_something_needs_a_yes(cluster, master, mistake):
    service, cli = Marathon(cluster, master, mesos_role="services").start(), Cli(cluster, master)
    app = "id: a\ncmd: x\n" + mistake
    for text in app, "id: g\napps:\n- " + app.replace("\n", "\n  "):
        done = cli.run(f"app deploy - --service={service.address}", text.encode())
        assert done.returncode == USAGE and re.search(b"(?s)Warning: .*without a correction.*--yes", done.stderr), done.stderr
    assert service.get("/v2/apps")["apps"] == []
    assert cli.run(f"app deploy - --yes --service={service.address}", app.encode()).returncode == 0
    assert [one["id"] for one in service.get("/v2/apps")["apps"]] == ["/a"]


def test_words_for_a_lack_of_room_and_a_disabled_schedule(day, agent):
    day.cli("app deploy " + day.write("far.yaml", "id: far\ncmd: x\ncpus: 0.1\nmem: 16\nconstraints: [[hostname, IS, nowhere]]"))
    wait_for(lambda: "its constraints are not met on 1 agent (" in day.cli("app info far"), what="the reason")
    for name, enabled in (("idle", False), ("yearly", True)):
        job = {"id": name, "run": {"cmd": "true", "cpus": 0.1, "mem": 32, "disk": 0},
               "schedules": [{"id": "s", "cron": "0 0 1 6 *", "enabled": enabled}]}
        day.cli("job add " + day.write(name + ".json", json.dumps(job)))
        assert ("-06-01" in day.cli("job info " + name)) == enabled
    assert [line.split()[0] for line in day.cli("job list").splitlines() if "-06-01" in line] == ["yearly"]


@pytest.mark.root
@pytest.mark.cgroups
def test_a_pods_kill_for_memory_is_told_without_the_counters(day, cluster, master):
    cluster.start_agent(master, isolation="cgroups/cpu,cgroups/mem", resources="cpus:2;mem:1024;ports:[%s]" % find_task_ports())
    day.cli("app deploy " + day.write("pod.yaml", POD.replace("echo writing >&2", "head -c 400M /dev/zero | tail")))
    wait_for(lambda: "MEMORY STATISTICS" in str(day.cli.json("app info news").get("terminationHistory")), 30, "the kill")
    text = day.cli("app info news")
    assert "Memory limit exceeded" in text and "MEMORY STATISTICS" not in text


def test_a_new_app_that_cannot_be_started_fails_the_wait(day, agent):
    small = "cpus: 0.1\nmem: 16\n"
    files = {"args": "id: h/args\nargs: [nosuch]\n" + small, "fetch": "id: fetch\ncmd: x\nfetch: [{uri: /nope.tgz}]\n" + small}
    waits = [day.start("app deploy --wait --watch=1 -q " + day.write(name + ".yaml", text), name) for name, text in files.items()]
    for process, read in waits:
        assert process.wait(60) == FAILED and "keeps failing to start" in read() and "--force" in read()
    wait_for(lambda: [row["STATE"] for row in day.cli.rows("app list")] == ["failing"] * 2, what="the states")
    assert day.cli("app scale fetch 0 --force --wait -q") == day.cli("app delete h/args --yes -q") == ""


def test_a_new_app_that_comes_up_after_failures_is_done(day, agent):
    def start(name, failures, then, more, flags):
        path = day.cluster.path(name + ".count")
        cmd = "echo >> %s; [ $(wc -l < %s) -gt %d ] || exit 3; %s" % (path, path, failures, then)
        file = day.write(name + ".json", json.dumps({"id": name, "cmd": cmd, "cpus": 0.1, "mem": 16, **more}))
        return day.start("app deploy --wait %s %s" % (flags, file), name)

    waits = [start("slow", 1, "exec sleep 1000", {"backoffSeconds": 12}, ""),
             start("twice", 2, "exec sleep 1000", {"backoffSeconds": 2}, "--watch=1"),
             start("often", 4, "exec sleep 1000", {}, ""),
             start("short", 1, "sleep 0.5", {"backoffSeconds": 2}, "")]
    for process, read in waits:
        assert process.wait(90) == 0, read()
    assert [len(day.marathon.tasks(name)) for name in ("slow", "twice", "often")] == [1, 1, 1]
    day.cli("app delete short --yes")
    day.deploy("id: never\ncmd: exit 3\ncpus: 0.1\nmem: 16", "--wait --watch=0")
    assert day.run("app deploy - --watch=5", WEB)[0] == day.run("app deploy - --wait --watch=x", WEB)[0] == USAGE


def test_new_apps_are_not_watched_without_a_ready_time(cluster, master):
    day = Day(cluster, master, "0secs")
    cluster.start_agent(master)
    day.deploy("id: never\ncmd: sleep 0.5; exit 3\ncpus: 0.1\nmem: 16", "--wait --watch=1")


def test_a_frozen_master_holds_up_no_info(day, master, agent):
    day.deploy("id: bad\ncmd: exit 3\ncpus: 0.1\nmem: 16\nbackoffSeconds: 100", "")
    wait_for(lambda: "lastTaskFailure" in day.marathon.get("/v2/apps/bad")["app"], what="the failure")
    master.process.send_signal(signal.SIGSTOP)
    try:
        assert "Its output cannot be read" in day.cli("app info bad --service=" + day.marathon.address)
    finally:
        master.process.send_signal(signal.SIGCONT)
