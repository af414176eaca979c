# SPDX-License-Identifier: Apache-2.0
"""Later releases of a stack: one digest for each image, and instances that count only once they are ready."""

import base64
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess

import pytest

import harness
import imaged
import netns
from cli import USAGE
from lib import new_cluster
from registry import Registry, make_layer
from secure import run_secure

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES]

SHOP = """
name: shop
services:
  migrate:
    image: my
    command: [sh, -c, "cat /release >>/state/schema"]
    volumes: [state:/state]
  web:
    image: my
    init: true
    environment: [COLOUR]
    command: [sh, -c, "cat /state/schema >/tmp/schema-at-start; exec sleep 1000"]
    volumes: ["state:/state:ro"]
    depends_on: {migrate: {condition: service_completed_successfully}}
  worker:
    image: my
    init: true
    command: [sleep, "1000"]
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes: {state: {}}
"""
SITE = """
name: site
services:
  web:
    image: base
    init: true
    command: [sh, -c, "${COMMAND}"]
    scale: 2
    x-ingress: site.example.com:8000
"""
SERVE = "exec busybox httpd -f -p 8000"


class Team:
    def __init__(self, lab, registry, node):
        self.lab, self.registry, self.node = lab, registry, node

    def push(self, release):
        return self.registry.push("my", "latest", [imaged.make_base(), make_layer([("release", release + "\n")])])["digest"]

    def run(self, *words, status=0, who="ann"):
        done = self.lab.run(who, "mesos", "app", *words, timeout=180)
        assert done.returncode == status, done.stderr + done.stdout
        print(done.stderr + done.stdout)
        return done.stderr + done.stdout

    def deploy(self, text, *flags, status=0, **variables):
        home = pathlib.Path(self.lab.home("ann"))
        (home / "compose.yaml").write_text(text)
        (home / ".env").write_text("".join(f"{name}='{value}'\n" for name, value in variables.items()))
        return self.run("deploy", "compose.yaml", *flags, status=status)

    def read(self, service, path):
        return self.lab.mesos("ann", "app", "exec", "shop/" + service, "cat", path).split()

    def list_apps(self, stack):
        return json.loads(self.lab.mesos("ann", "app", "info", stack, "-o", "json"))

    def list_outcomes(self):
        return [(one["action"], one["state"]) for one in json.loads(self.lab.mesos("ann", "app", "versions", "shop", "-o", "json"))]

    def list_digests(self):
        return {app["versionInfo"]["imageDigest"] for app in self.list_apps("shop")}

    def list_tasks(self, stack="shop"):
        return {task["id"]: task for app in self.list_apps(stack) for task in app["tasks"] if task["state"] == "TASK_RUNNING"}


@pytest.fixture(scope="module", name="shared")
def make_cluster():
    with netns.Network():
        yield from harness.run_cluster()


@pytest.fixture(scope="module", name="team")
def make_team(shared):
    registry = Registry(shared.path("registry"))
    try:
        registry.push("base", "latest", [imaged.make_base()])
        for lab in run_secure(shared):
            new_cluster.found(lab)
            for who in "ann", "bob":
                lab.mesos("admin", "user", "add", who)
            node = lab.join("agent", address=netns.SUBNET + "1")
            node.start_door()
            node.start_agent(ip=node.address, hostname=node.address, resources="cpus:8;mem:8000;disk:4000", launcher=None, isolation=None,
                             container_limits="mem,pids", docker_registry="http://" + registry.address,
                             launcher_dir=imaged.find_programs(shared))
            lab.wait_for_roster()
            yield Team(lab, registry, node)
    finally:
        registry.close()


def test_all_services_get_a_newer_push_together_and_after_their_step(team):
    first = team.push("1")
    team.deploy(SHOP, "--wait", COLOUR="red")
    tasks, second = team.list_tasks(), team.push("2")
    assert "deploy with --pull" in team.deploy(SHOP, "--wait", COLOUR="red")
    preview = team.deploy(SHOP, "--dry-run", COLOUR="blue")
    assert "/ann/shop/migrate would run once" in preview
    assert "+ /env/COLOUR" in preview
    assert '"blue"' in team.deploy(SHOP, "--dry-run", "-o", "json", COLOUR="blue")
    assert (preview.count(first), preview.count(second)) == (3, 3), preview
    assert (team.list_tasks().keys(), team.list_digests()) == (tasks.keys(), {first})

    team.deploy(SHOP, "--wait", COLOUR="blue")
    assert team.list_digests() == {second}
    assert (team.read("worker", "/release"), team.read("web", "/tmp/schema-at-start")) == (["2"], ["1", "2"])

    tasks = team.list_tasks()
    team.deploy(SHOP, "--wait", "--pull", COLOUR="blue")
    assert team.list_tasks().keys() == tasks.keys()
    third = team.push("3")
    assert "my has a new digest: " + third[:19] in team.deploy(SHOP, "--wait", "--pull", COLOUR="blue")
    assert team.read("web", "/tmp/schema-at-start") == ["1", "2", "3"]
    assert len(team.run("versions", "shop", "-q").split()) == 3
    team.run("rollback", "shop", "--wait")
    assert (team.list_digests(), team.read("worker", "/release")) == ({second}, ["2"])
    assert "was rolled back" in team.deploy(SHOP, "--wait", COLOUR="green")
    assert team.list_digests() == {second}

    always = SHOP.replace("  worker:\n", "  worker:\n    pull_policy: always\n")
    team.deploy(always, "--wait", COLOUR="blue")
    fourth = team.push("4")
    team.deploy(always, "--wait", COLOUR="blue")
    assert team.list_digests() == {fourth}
    team.run("delete", "shop", "--yes", "--wait")


def test_a_restart_names_a_newer_push_and_stops_nothing_for_a_silent_registry(team):
    first = team.push("5")
    team.deploy(SHOP, "--wait")
    second = team.push("6")
    team.run("restart", "shop/web", "--keep-image", "--wait")
    assert team.list_digests() == {first}
    assert "my has a new digest: " + second[:19] in team.run("restart", "shop/web", "--wait")
    assert team.read("web", "/release") == ["6"]
    assert re.findall(r"imageDigest|\(a restart\)", team.run("versions", "shop/web")) == ["imageDigest", "(a restart)"]
    team.run("rollback", "shop", "--wait")
    assert team.list_digests() == {first}

    def ask(who, method, path):
        return team.lab.request(who, method, path, to=team.lab.service)
    assert [ask("bob", method, "/v2/images/ann/shop/web").status for method in ("GET", "POST")] == [403, 403]
    tasks = team.list_tasks()
    os.kill(team.registry.process.pid, signal.SIGSTOP)
    try:
        assert ask("ann", "POST", "/v2/apps/ann/shop/web/restart").status == 200
        harness.wait_for(lambda: ask("ann", "GET", "/v2/apps/ann/shop/web").json()["app"]["tasksStaged"] == 1, 30, "the pull")
        assert team.list_tasks().keys() == tasks.keys()
    finally:
        os.kill(team.registry.process.pid, signal.SIGCONT)
    harness.wait_for(lambda: not ask("ann", "GET", "/v2/deployments").json(), 60, "the restart")
    assert team.read("web", "/release") == ["6"]

    tasks = team.list_tasks()
    os.rename(team.lab.cluster.path("registry/blobs"), team.lab.cluster.path("registry/away"))
    try:
        assert "Nothing was changed, since my cannot be pulled" in team.deploy(SHOP, "--pull", status=1)
        assert team.list_tasks().keys() == tasks.keys()
    finally:
        os.rename(team.lab.cluster.path("registry/away"), team.lab.cluster.path("registry/blobs"))
    team.run("delete", "shop", "--yes", "--wait")


def test_old_replicas_serve_until_the_new_replicas_listen(team):
    team.deploy(SITE, "--wait", COMMAND=SERVE)
    old = team.list_tasks("site")
    assert "keeps failing" in team.deploy(SITE, "--wait", "--watch=6", status=1, COMMAND="sleep 4; exit 1")
    assert team.list_tasks("site").keys() >= old.keys()
    said = team.deploy(SITE, "--wait", "--watch=5", status=1, COMMAND="exec busybox httpd -f -p 127.0.0.1:8000")
    assert "does not listen at the port of its ingress" in said
    assert team.list_tasks("site").keys() >= old.keys()

    team.deploy(SITE, COMMAND="until [ -e /tmp/go ]; do sleep 0.1; done; " + SERVE)
    team.lab.service.kill()
    harness.wait_for(team.lab.service.launch().serves, 30, "mesos-marathon")

    def list_waiting():
        apps = team.list_apps("site")
        current = apps[0]["versionInfo"]["lastConfigChangeAt"]
        return [task["id"] for task in apps[0]["tasks"] if task.get("awaitsPort") and task["version"] >= current]
    harness.wait_for(lambda: len(list_waiting()) == 2, 60, "the new replicas")
    assert team.list_tasks("site").keys() >= old.keys()
    new = list_waiting()
    for task in new:
        team.lab.mesos("ann", "task", "exec", task, "busybox", "touch", "/tmp/go")
    harness.wait_for(lambda: sorted(team.list_tasks("site")) == sorted(new), 60, "the end of the old replicas")
    team.run("delete", "site", "--yes", "--wait")


def test_a_release_that_answers_with_errors_is_not_ready(team):
    """The page fails only under the site's name, and until /tmp/go exists."""
    page = r"""#!/bin/sh
[ "$HTTP_HOST $HTTP_X_FORWARDED_PROTO" = "site.example.com https" ] && [ ! -e /tmp/go ] && printf 'Status: 500 Broken\r\n'
printf 'Content-Type: text/plain\r\n\r\n'"""
    broken = (f"cd /tmp; mkdir cgi-bin; echo {base64.b64encode(page.encode()).decode()} | busybox base64 -d >cgi-bin/index.cgi; "
              "busybox chmod +x cgi-bin/index.cgi; " + SERVE)
    team.deploy(SITE, "--wait", COMMAND=SERVE)
    old = team.list_tasks("site")
    assert "answers with server errors" in team.deploy(SITE, "--wait", "--watch=6", status=1, COMMAND=broken)
    assert team.list_tasks("site").keys() >= old.keys()
    assert "ends with the status 500" in team.run("logs", "site/web")
    new = [task for task in team.list_tasks("site") if task not in old]
    for task in new:
        team.lab.mesos("ann", "task", "exec", task, "busybox", "touch", "/tmp/go")
    harness.wait_for(lambda: sorted(team.list_tasks("site")) == sorted(new), 60, "the end of the old replicas")

    # A health check takes the request's place.
    team.deploy(SITE + "    healthcheck: {test: [CMD, busybox, 'true'], interval: 1s}", "--wait", COMMAND=broken)
    team.run("delete", "site", "--yes", "--wait")


def test_a_pipeline_undoes_only_its_own_release_and_a_stopped_stack_rolls_back(team):
    text = """name: shop
services:
  db: {image: base, init: true, command: [sleep, "1000"], volumes: [data:/data]}
  migrate: {image: my, x-once: true, command: [sh, -c, "test $$(cat /release) != bad"], depends_on: [db]}
volumes: {data: {}}"""
    flags = "--pull", "--wait", "--rollback-on-failure"
    for release in "7", "8":
        good = team.push(release)
        team.deploy(text, *flags)
    assert "rolled back" not in team.deploy(text.replace("image: base", "image: base, mem_limit: 900g"), *flags, status=1)
    team.push("bad")
    assert "The deploy has failed, and was rolled back" in team.deploy(text, *flags, status=1)
    assert good in team.list_digests()

    team.run("stop", "shop", "--wait")
    team.lab.mesos("ann", "volume", "export", "ann.shop_data", "data.tar")
    team.run("start", "shop", "--wait")
    team.run("stop", "shop", "--wait")
    team.lab.mesos("ann", "volume", "import", "--replace", "ann.shop_data", "data.tar")
    team.run("rollback", "shop", "--wait")
    team.run("delete", "shop", "--yes", "--wait")


# Like a real migration, this step fails on a newer schema. A release of `web` fails while /state has its name.
MIGRATED = """name: shop
services:
  migrate:
    image: base
    command: [sh, -c, "test ! -e /state/schema$$((${SCHEMA} + 1)) && busybox touch /state/schema${SCHEMA}"]
    volumes: [state:/state]
  web:
    image: base
    init: true
    scale: ${SCALE:-1}
    command: [sh, -c, 'test ${RELEASE} != bad -a ! -e /state/${RELEASE} && exec sleep 1000', "${RELEASE}"]
    volumes: [state:/state]
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes: {state: {}}"""


def find_release(team):
    web, = [app for app in team.list_apps("shop") if app["id"].endswith("/web")]
    return web["args"][-1], web["instances"], web["tasksRunning"]


def delete_migrated(team):
    team.run("delete", "shop", "--yes", "--wait")
    team.lab.mesos("ann", "volume", "remove", "ann.shop_state", "--yes")


def test_a_rollback_runs_no_old_migration(team):
    team.deploy(MIGRATED, "--wait", SCHEMA=1, RELEASE="good")
    said = team.deploy(MIGRATED, "--wait", "--watch=1", "--rollback-on-failure", status=1, SCHEMA=2, RELEASE="bad", SCALE=2)
    assert "The deploy has failed, and was rolled back" in said
    assert find_release(team) == ("good", 1, 1)
    bad = team.run("versions", "shop", "-q").split()[1]

    team.deploy(MIGRATED[:MIGRATED.index("  migrate")] + "  web: {image: base, init: true, command: sleep 1000}", "--wait", "--yes")
    assert "migrate would be restored, and not run again" in team.run("rollback", "shop", "--dry-run")
    team.run("rollback", "shop", "--wait")
    assert find_release(team) == ("good", 1, 1)
    team.run("logs", "shop")
    team.run("info", "shop/migrate")
    assert "migrate would run once" not in team.run("rollback", "shop", bad, "--dry-run")
    delete_migrated(team)


def test_a_repeated_rollback_keeps_its_target(team):
    for release in "one", "two", "three":
        team.deploy(MIGRATED, "--wait", SCHEMA=1, RELEASE=release)
    team.run("exec", "shop/web", "busybox", "touch", "/state/two")
    team.run("rollback", "shop")
    harness.wait_for(lambda: "Last failure" in team.run("info", "shop/web"), 60, "a crash")
    team.lab.service.kill()
    harness.wait_for(team.lab.service.launch().serves, 30, "mesos-marathon")
    for _ in range(2):
        assert "back to release 2 " in team.run("rollback", "shop")
        assert find_release(team)[0] == "two"

    team.deploy(MIGRATED, "--wait", SCHEMA=1, RELEASE="four")
    assert "back to release 3 " in team.run("rollback", "shop", "--wait")
    assert find_release(team) == ("three", 1, 1)
    delete_migrated(team)


def test_the_cluster_finishes_a_release_whose_command_is_gone_or_replaced(team):
    def start(release, *flags):
        return team.lab.popen("ann", "mesos", "app", "deploy", "compose.yaml", "--wait", "--rollback-on-failure", *flags,
                              environment={"SCHEMA": "1", "RELEASE": release}, stderr=subprocess.PIPE)

    def await_outcomes(*outcomes):
        harness.wait_for(lambda: team.list_outcomes()[:len(outcomes)] == list(outcomes), 60, lambda: str(team.list_outcomes()))

    team.deploy(MIGRATED, "--wait", SCHEMA=1, RELEASE="one")
    with start("bad") as command:
        await_outcomes(("deploy", "deploying"))
        command.kill()
    await_outcomes(("rollback", "succeeded"), ("deploy", "failed"))
    assert find_release(team) == ("one", 1, 1)
    harness.wait_for(lambda: "Release 2 of the stack /ann/shop has failed" in team.lab.run("ann", "mesos", "status").stdout,
                     60, "the problem")

    with start("bad", "--watch=600") as older:
        await_outcomes(("deploy", "deploying"))
        team.deploy(MIGRATED, "--wait", "--message=the fix", SCHEMA=1, RELEASE="two")
        assert "Release 5 has taken its place (deploy by ann: the fix)" in older.communicate()[1]
    assert (older.returncode, find_release(team)) == (1, ("two", 1, 1))
    assert "ann.shop_state" in team.run("delete", "shop", "--volumes", status=USAGE)
    team.run("delete", "shop", "--volumes", "--yes", "--wait")
    harness.wait_for(lambda: "ann.shop_state" not in team.lab.mesos("ann", "volume", "list"), 30, "the volume's end")


def test_a_pull_and_an_edit_leave_a_databases_image_alone(team):
    text = """name: shop
services:
  db: {image: my, init: true, command: sleep 1000, volumes: [rows:/rows]}
  dump: {image: my, command: "true", x-cron: "0 3 * * *"}
  web: {image: base, init: true, command: sleep 1000, depends_on: [db]}
volumes: {rows: {}}"""
    team.push("old")
    team.deploy(text, "--wait")
    team.push("new")
    assert "db has data" in team.deploy(text, "--wait", "--pull")
    assert team.lab.request("ann", "PATCH", "/v2/apps/ann/shop/db", {"env": {"A": "b"}}, to=team.lab.service).status == 200
    harness.wait_for(lambda: team.list_outcomes()[0] == ("edit", "succeeded"), 60, "the edit")
    assert team.read("db", "/release") == ["old"]
    team.deploy(text, "db", "--wait", "--pull")
    assert team.read("db", "/release") == ["new"]
    team.run("delete", "shop", "--volumes", "--yes", "--wait")


def test_a_delete_keeps_the_volume_of_a_bind_mount(team):
    team.deploy("""name: shop
services: {db: {image: base, init: true, command: sleep 1000, volumes: [./files:/files, cache:/cache]}}
volumes: {cache: {}}""", "--wait")
    assert "kept: ann.shop_files" in team.run("delete", "shop", "--volumes", "--yes", "--wait")
    names = team.lab.mesos("ann", "volume", "list")
    assert "ann.shop_files" in names and "ann.shop_cache" not in names


def test_an_unchanged_worker_may_exit_with_0(team):
    text = """name: shop
services:
  web: {image: base, init: true, command: [sleep, "1000"], environment: [COLOUR]}
  worker: {image: base, init: true, restart: always, volumes: [work:/work],
           command: [sh, -c, "until test -e /work/done; do sleep 0.1; done"]}
volumes: {work: {}}"""
    team.deploy(text, "--wait", COLOUR="red")
    team.lab.run("ann", "mesos", "app", "exec", "shop/worker", "busybox", "touch", "/work/done")
    team.deploy(text, "--wait", "--watch=1", "--rollback-on-failure", COLOUR="blue")
    assert "keeps failing" in team.deploy(text.replace("0.1", "0.2"), "--wait", "--watch=1", status=1, COLOUR="blue")
    team.run("delete", "shop", "--yes", "--wait")


def test_a_dead_route_does_not_take_the_other_routes_down(team):
    team.deploy(SITE.replace("site.example.com:8000", "[site.example.com:8000, site.example.com:9000/debug]"), "--wait", COMMAND=SERVE)
    team.run("delete", "site", "--yes", "--wait")


def test_a_push_reaches_a_service_in_its_back_off_but_no_inactive_step(team):
    text = """name: shop
services:
  web: {image: my, init: true, command: [sh, -c, "busybox grep fixed /release && exec sleep 1000"], deploy: {restart_policy: {delay: 5m}}}
  reset: {image: my, x-once: true, profiles: [seed], command: [cat, /release]}"""
    broken = team.push("broken")
    team.deploy(text, "--profile=seed")
    harness.wait_for(lambda: "succeeded" in team.run("info", "shop") and "Last failure" in team.run("info", "shop/web"), 60, "a crash")
    fixed = team.push("fixed")
    team.deploy(text, "--pull", "--wait")
    assert (team.read("web", "/release"), team.list_digests()) == (["fixed"], {broken, fixed})
    team.run("delete", "shop", "--yes", "--wait")


def test_a_service_with_a_volume_starts_first_if_it_says_so(team):
    site = SITE.replace("scale: 2", "volumes: [media:/media]\n    deploy: {update_config: {order: start-first}}") + "volumes: {media: {}}"
    team.deploy(site, "--wait", COMMAND=SERVE)
    old = team.list_tasks("site")
    assert "keeps failing" in team.deploy(site, "--wait", "--watch=1", status=1, COMMAND="exit 1")
    assert team.list_tasks("site").keys() >= old.keys()
    team.run("delete", "site", "--yes", "--wait")


@pytest.mark.cgroups
def test_the_kernel_takes_a_job_before_a_database_without_a_limit(team):
    text = "name: big\nservices: {db: {image: base, init: true, command: [sh, -c, '${COMMAND}']}}"
    team.deploy(text, "--wait", COMMAND=f"busybox dd count={os.getpid()} if=/dev/zero bs=300M | sleep 1000")
    database, job = f"busybox dd count {os.getpid()} ", f"sleep 1000 {os.getpid()} "  # dd splits its arguments in place
    number = team.lab.mesos("ann", "job", "submit", "-q", "--mem=32", "--", *job.split()).strip()

    def find_process(words):
        """Returns its MB, and its rank among the kernel's victims."""
        for path in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (path / "cmdline").read_text("latin-1").replace("\0", " ").startswith(words):
                    pages = int((path / "statm").read_text().split()[1])
                    return pages * os.sysconf("SC_PAGE_SIZE") >> 20, int((path / "oom_score").read_text())
        return 0, 0

    try:
        harness.wait_for(lambda: find_process(database)[0] >= 300 and find_process(job)[1], 30,
                         lambda: team.run("info", "big") + team.lab.mesos("ann", "job", "info", number))
        assert find_process(job)[1] > find_process(database)[1]
    finally:
        team.lab.mesos("ann", "job", "cancel", number)
        team.run("delete", "big", "--yes", "--wait")


def test_a_service_that_stops_first_serves_again_in_a_broken_release(team):
    text = "name: solo\nservices: {worker: {image: base, init: true, command: [sh, -c, '${COMMAND}']}}"
    team.deploy(text, "--wait", COMMAND="echo good >/tmp/release; exec sleep 1000")
    assert "keeps failing" in team.deploy(text, "--wait", "--watch=5", status=1, COMMAND="exit 1")
    harness.wait_for(lambda: team.lab.run("ann", "mesos", "app", "exec", "solo/worker", "cat", "/tmp/release").stdout == "good\n", 30,
                     "the good release")
    assert "deployment_stuck" in team.lab.run("ann", "mesos", "status", "-o", "json").stdout
    team.run("delete", "solo", "--yes", "--wait")


def test_a_wait_never_succeeds_on_a_crash_loop(team):
    loop = "name: loop\nservices: {db: {image: base, command: [sh, -c, '${COMMAND}'], volumes: [data:/data]}}\nvolumes: {data: {}}"
    team.deploy(loop, "--wait", COMMAND="trap exit TERM; sleep 1000 & wait")
    crashes = "sleep 4; exit 1"  # after the watch
    team.deploy(loop, COMMAND=crashes)
    harness.wait_for(lambda: '"failed"' in team.run("versions", "loop", "-o", "json"), 90, "the release's failure")
    assert "keeps failing" in team.deploy(loop, "--wait", "--watch=1", status=1, COMMAND=crashes)
    team.run("delete", "loop", "--yes", "--wait")


def test_a_rollback_passes_over_releases_that_crashed_after_their_deployment(team):
    text = """name: shop
services:
  web: {image: base, init: true, command: [sh, -c, "${COMMAND}"]}"""
    good, late = "exec sleep 1000", "sleep 6; exit 1"

    def await_crash(service):
        harness.wait_for(lambda: "Last failure" in team.run("info", "shop/" + service), 60, "a crash")

    team.deploy(text, "--wait", COMMAND=good)
    team.deploy(text, COMMAND=late)
    await_crash("web")
    team.deploy(text + f"\n  added: {{image: base, init: true, command: [sh, -c, '{late}']}}", COMMAND=good + "1")
    await_crash("added")
    team.deploy(text, "--wait", "--yes", COMMAND=good + "2")
    assert [state for _, state in team.list_outcomes()] == ["succeeded", "failed", "failed", "succeeded"]
    team.run("rollback", "shop", "--wait")
    assert team.list_apps("shop")[0]["args"][-1] == good
    team.run("delete", "shop", "--yes", "--wait")


def test_a_mistyped_tag_is_refused_or_named(team):
    team.push("9")
    text = """name: shop
services:
  db: {image: base, init: true, command: [sleep, "1000"], environment: [COLOUR]}
  web: {image: "${IMAGE}", init: true, command: [sleep, "1000"]}"""
    team.deploy(text, "--wait", IMAGE="base")
    tasks = team.list_tasks()
    added = text + "\n  added: {image: 'my:lates'}"
    for file, image in (text, "my:lates"), (added, "base"):
        assert "does not have my:lates" in team.deploy(file, "--wait", "--watch=1", status=1, IMAGE=image, COLOUR="red")
    assert (team.list_tasks().keys(), len(team.run("versions", "shop", "-q").split())) == (tasks.keys(), 1)
    assert team.lab.request("bob", "POST", "/v2/images/ann/shop/web?image=my", to=team.lab.service).status == 403
    assert team.lab.request("ann", "POST", "/v2/images/ann/shop/web?image=a%0Ab", to=team.lab.service).status == 422
    team.deploy(text, "--wait", IMAGE="my")

    os.kill(team.registry.process.pid, signal.SIGSTOP)
    try:
        assert "does not have" not in team.deploy(text, "--dry-run", "--wait", IMAGE="my:next")
    finally:
        os.kill(team.registry.process.pid, signal.SIGCONT)

    assert "Warning: The registry does not have my:lates" in team.deploy(added, IMAGE="my")  # a script keeps its exit status
    harness.wait_for(lambda: "its image is not in the registry" in team.lab.run("ann", "mesos", "status").stdout, 90, "the cause")
    task = team.lab.request("ann", "GET", "/v2/apps/ann/shop/added", to=team.lab.service).json()["app"]["lastTaskFailure"]["taskId"]
    for words in ("app", "logs", "shop/added"), ("app", "logs", "shop"), ("task", "logs", task):
        said = team.lab.run("ann", "mesos", *words).stderr
        assert "never started" in said and "does not have it" in said and "gc_delay" not in said, said
    team.run("delete", "shop", "--yes", "--wait")


def test_a_failed_step_of_an_inactive_profile_does_not_run_again(team):
    text = """name: shop
services:
  web: {image: base, init: true, command: [sleep, "1000"], environment: [COLOUR]}
  seed: {image: base, x-once: true, profiles: [seed], command: [sh, -c, exit 1], depends_on: [web]}"""
    team.deploy(text, "--wait", COLOUR="red")
    assert "has failed" in team.deploy(text, "--wait", "--profile=seed", status=1, COLOUR="red")
    assert "/ann/shop/seed" in team.deploy(text, "--wait", COLOUR="blue")
    assert team.lab.request("ann", "GET", "/v2/deployments", to=team.lab.service).json() == []
    assert [state for _, state in team.list_outcomes()] == ["succeeded", "failed", "succeeded"]
    team.run("delete", "shop", "--yes", "--wait")


def test_a_stopped_stack_on_a_full_node_gets_a_way_out(team):
    text = """name: shop
services: {db: {image: base, init: true, command: sleep 1000, mem_limit: 5g, volumes: [data:/data]}}
volumes: {data: {}}"""
    team.deploy(text, "--wait")
    team.run("stop", "shop", "--wait")
    team.deploy("name: hog\nservices: {web: {image: base, init: true, command: sleep 1000, mem_limit: 5g}}", "--wait")
    team.run("start", "shop")
    said = team.deploy(text, "--wait", "--watch=1", status=1)
    assert "mesos volume move" in said.splitlines()[-1] and "mesos volume move" in team.run("info", "shop/db")
    team.deploy(text.replace("5g", "1g"), "--wait")
    for name in "shop", "hog":
        team.run("delete", name, "--yes", "--wait")


def test_habits_from_docker_work_or_get_a_hint(team):
    team.deploy("name: shop\nservices: {web: {image: base, init: true, command: [sh, -c, 'echo up; exec sleep 1000'], volumes: [data:/d]}}"
                "\nvolumes: {data: {}}", "--wait")
    assert "| up" in team.run("logs", "--tail", "all", "shop")
    for words in ("compose.yaml", "--pull", "always"), ("--pull", "always"), ("--pull=always",):
        team.run("deploy", "--dry-run", *words)
    for line, hint in (("logs shop web", "shop/web"), ("restart shop web", "shop/web"), ("scale web=2", "mesos app scale STACK/web 2"),
                       ("scale shop web=2", "mesos app scale shop/web 2"), ("deploy --pull missing", "leave it out")):
        assert hint in team.run(*line.split(), status=USAGE)
    assert "is 'ann.shop_data' meant?" in team.lab.run("ann", "mesos", "volume", "export", "shop_data", "x.tar").stderr
    assert "ann." not in team.lab.run("bob", "mesos", "volume", "export", "shop_data", "x.tar").stderr
    team.run("delete", "shop", "--yes", "--wait")


def test_giving_a_host_name_away_warns_of_the_data_that_stays(team):
    team.deploy(SITE + "  db: {image: base, init: true, command: sleep 1000, volumes: [data:/data]}\nvolumes: {data: {}}", COMMAND=SERVE)
    for owner, warns in ("ann", False), ("bob", True), ("ann", False):
        done = team.lab.run("admin", "mesos", "ingress", "give", "site.example.com", "--user=" + owner)
        assert (done.returncode, "ann.site_data" in done.stderr and "mesos volume export" in done.stderr) == (0, warns), done.stderr
    team.run("delete", "site", "--yes", "--wait")


def test_a_service_names_the_absent_node_of_its_volume_and_ways_out_that_work(team):
    text = """name: lost
services:
  db: {image: base, init: true, command: sleep 1000, volumes: [data:/data], environment: [COLOUR]}
  web: {image: base, init: true, command: sleep 1000, depends_on: [db], environment: [COLOUR]}
volumes: {data: {}}"""

    def expect_remedy(said):
        assert all(words in said for words in ("ann.lost_data", "is on a1", "Start that node", "mesos volume remove")), said
        assert not any(words in said for words in ("volume move", "Make room", "Add or reactivate", "new, empty")), said

    def read_problem():
        problems = json.loads(team.lab.run("ann", "mesos", "status", "-o", "json").stdout)["troubles"]
        print(problems)
        return [str(one) for one in problems if one["subject"] == "/ann/lost/db" and one["severity"] == "critical"]

    team.deploy(text, "--wait", COLOUR="red")
    team.lab.mesos("ann", "volume", "export", "--live", "ann.lost_data", "lost.tar")
    team.node.agent.kill_machine()
    expect_remedy(harness.wait_for(read_problem, 120, "the problem")[0])
    expect_remedy(team.run("info", "lost/db"))
    expect_remedy(team.deploy(text, "--wait", "--watch=1", status=1, COLOUR="red"))
    team.run("stop", "lost", "--wait")
    team.lab.mesos("ann", "volume", "remove", "ann.lost_data", "--yes")
    team.node.agent.restart()
    again = "ann", "mesos", "volume", "import", "ann.lost_data", "lost.tar", "--size=16M"  # earlier cases have left volumes
    harness.wait_for(lambda: team.lab.run(*again).returncode == 0, 60, lambda: team.lab.run(*again).stderr)
    team.run("start", "lost", "--wait")
    team.run("delete", "lost", "--yes", "--wait")
