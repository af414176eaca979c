# SPDX-License-Identifier: Apache-2.0
"""Results and volumes outlive a full disk: the agent stops the task that fills it, and nobody else."""

import contextlib
import http.client
import io
import os
import shutil
import signal
import subprocess
import tarfile
import time
from pathlib import Path

import pytest

import imaged
import leftovers
import registry
from cli import FAILED, NOT_FOUND, Cli
from harness import make_task, wait_for
from lib.node_faults import list_problems, wait_problem
from lib.node_volumes import Node, mount
from lib.small_disk import Disk, fill_up_to
from marathon_service import Marathon
from runs import elements, submit, wait_ended

pytestmark = pytest.mark.root
MB = 1 << 20
STOPPED = "filling the disk of its node"
DELETED = "has deleted the files of this task"
WRITE = "dd status=none if=/dev/zero bs=500K count=1 of="  # a redirected file would be closed by the shell, which goes on
NO_FANOTIFY = ["setpriv", "--bounding-set=-sys_admin"]


def slowly(step, count=70):
    return f"for i in $(seq {count}); do {step}; sleep 0.05; done; sleep 1000"


class Site:
    """One agent on a small disk."""

    def __init__(self, cluster, master, prefix=(), size="64m", **flags):
        self.cluster, self.master, self.disk = cluster, master, Disk(cluster, size + ",nr_inodes=5000")
        self.agent = cluster.start_agent(master, prefix=[*self.disk.prefix, *prefix], work_dir=self.disk.path + "/work",
                                         resources="cpus:8;mem:4096;disk:1000", **flags)
        self.service, self.mesos = Marathon(cluster, master, mesos_role="store").start(), Cli(cluster, master)
        self.scheduler = None
        os.mkdir(cluster.path("project"))
        Path(cluster.path("project/input")).touch()

    def produce(self, megabytes=0):
        """Runs a job whose result is `model`, and returns its number."""
        command = f"echo trained; {{ echo 42; head -c {megabytes}M /dev/zero; }} >model"
        copy = "--copy=" + self.cluster.path("project")
        return self.mesos(["job", "submit", "--cpus=0.1", copy, "--wait", "--", "sh", "-c", command]).strip()

    def assert_kept(self, job, megabytes=0):
        target = self.cluster.path("fetched")
        shutil.rmtree(target, ignore_errors=True)
        self.mesos(["job", "fetch", job, target])
        assert Path(target, "model").read_bytes() == b"42\n" + bytes(megabytes * MB)
        assert self.mesos(["job", "logs", job]) == "trained\n"

    def create_volume(self, name, size):
        return self.disk.inside + str(Node(self.master, self.agent).create(name, size=size)).removeprefix(self.disk.path)

    def launch(self, command, **fields):
        """Starts a task of one of Mesos' own frameworks, and returns its id."""
        self.scheduler = self.scheduler or self.cluster.scheduler(self.master, checkpoint=True)
        task = make_task(command, **fields)
        self.scheduler.call("REVIVE")
        self.scheduler.launch(self.scheduler.take_offer(), [task], refuse_seconds=1000)
        self.scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
        return task["task_id"]["value"]

    def start_with_volume(self, command, kind):
        """Starts work with the volume `data`. Returns a function that gives the message of its failure, if any."""
        if kind == "mounted":
            self.create_volume("own", 10)
            task = self.launch(command, container={"type": "MESOS", "volumes": [mount("own")]})
            return lambda: list_problems(self.master, "agent_stopped_filler") and self.scheduler.wait_end(task)["message"]
        self.service.change("PUT", "/v2/apps/own", {
            "cpus": 0.1, "mem": 32, "cmd": command, "backoffSeconds": 1000, "role": "store",
            "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}}, 201)
        wait_for(lambda: any(path.is_symlink() for path in self.find("data")), what="the link to the volume")
        return lambda: self.service.get("/v2/apps/own")["app"].get("lastTaskFailure", {}).get("message")

    def find(self, name):
        return list(Path(self.disk.inside).glob("work/slaves/*/frameworks/*/executors/*/runs/????????-*/" + name))

    def start_quiet_job(self, megabytes):
        """Starts a job that has written that much, and adds a line now and then."""
        job = submit(self.service, f"head -c {megabytes}M /dev/zero >held; touch ready; while :; do date >>held; sleep 0.1; done 2>&-")
        wait_for(lambda: self.find("ready"), what="the job's file")
        return job

    def state(self, job):
        return elements(self.service, job)[0]["state"]

    def free(self):
        return shutil.disk_usage(self.disk.inside).free

    def wait_ballast(self):
        fs = os.statvfs(self.disk.inside)
        whole = (fs.f_blocks - fs.f_bfree + fs.f_bavail) * fs.f_frsize // 21  # a little less than a twentieth

        def has_one():
            with contextlib.suppress(FileNotFoundError):
                return any(path.stat().st_nlink == 0 and path.stat().st_size > whole
                           and os.readlink(path).startswith(self.disk.path) for path in Path(f"/proc/{self.agent.pid}/fd").iterdir())
        wait_for(has_one, what="the agent's ballast")

    def settle(self):
        """Waits for three rounds of the removal of old sandboxes."""
        count = self.agent.read_log().count("Current disk usage")
        wait_for(lambda: self.agent.read_log().count("Current disk usage") >= count + 3, 30, "the agent's looks at its disk")


@pytest.fixture
def site(cluster, master):
    return Site(cluster, master)


def test_other_files_cost_no_result_and_no_task(cluster, master):
    site = Site(cluster, master, disk_watch_interval="500ms")
    small, large, quiet = site.produce(), site.produce(8), site.start_quiet_job(15)
    site.service.change("POST", "/v1/jobs", {"id": "nightly", "run": {"cpus": 0.1, "mem": 32, "cmd": "echo 7 >report"}}, 201)
    site.service.change("POST", "/v1/jobs/nightly/runs", {}, 201)
    plain = site.launch("touch plain")
    site.scheduler.wait_end(plain)
    wait_for(lambda: site.find("report") and not site.service.get("/v1/jobs/nightly/runs"), what="the cron job")
    fill_up_to(site.disk, 0.91)
    wait_for(lambda: not site.find("plain"), 20, "--gc_disk_headroom to remove the plain task's sandbox")
    site.disk.fill()
    wait_problem(master, "agent_disk_full")
    site.settle()
    site.agent.kill()
    site.agent.restart()
    site.settle()
    site.disk.free()
    assert site.state(quiet) == "RUNNING" and site.find("report")[0].read_text() == "7\n"
    site.assert_kept(small)
    site.assert_kept(large, 8)
    assert not list_problems(master, "agent_stopped_filler") + list_problems(master, "agent_deleted_results")


def test_results_of_a_former_agent_wait_for_their_delay(cluster, master):
    disk = Disk(cluster, "64m")
    executors = Path(disk.inside, "work/slaves/old/frameworks/f/executors")
    for name in "Run.1.0.0.abcdef._app.1", "Run.2.0.0.abcdef._app.1", "plain":
        (executors / name / "runs/r").mkdir(parents=True)
        (executors / name / "runs/r/model").write_text("42")
    os.utime(executors / "Run.1.0.0.abcdef._app.1/runs/r", (0, 1))
    agent = cluster.start_agent(master, prefix=disk.prefix, work_dir=disk.path + "/work", disk_watch_interval="200ms")
    fill_up_to(disk, 0.935)
    wait_for(lambda: agent.read_log().count("Current disk usage 93") > 5, what="the agent's looks at its disk")
    assert [path.parts[-4] for path in executors.glob("*/runs/r/model")] == ["Run.2.0.0.abcdef._app.1"]


@pytest.mark.parametrize("command, count", [
    ("while :; do cat /dev/zero >>scratch; sleep 0.05; done 2>&-", 1),
    (slowly("head -c 1M /dev/zero"), 1),
    ("fallocate -l 40M big; sleep 1000", 1),
    ("seq 5000 | xargs touch 2>&-; sleep 1000", 1),
    ("exec 5>gone; rm gone; " + slowly("head -c 1M /dev/zero >&5"), 1),
    ("cd {disk}/home; " + slowly("head -c 500K /dev/zero >$i"), 1),
    (slowly("mkdir {disk}/home/$i; head -c 500K /dev/zero >{disk}/home/$i/part"), 1),
    ("python3 -c \"import time\nfor i in range(70): open('{disk}/home/%d' % i, 'wb').write(bytes(500000)); "
     "time.sleep(0.05)\ntime.sleep(1000)\"", 1),
    (slowly(WRITE + "{disk}/home/$i"), 1),
    ("exec 5>{disk}/home/open; " + slowly("head -c 500K /dev/zero >&5"), 1),
    ("exec 5>{disk}/home/open; " + slowly("fallocate -l $((i * 500))K {disk}/home/open"), 1),
    ("for n in $(seq 14); do for i in $(seq 8); do head -c 320K /dev/zero; sleep 0.05; done >{disk}/home/$n; done; sleep 1000", 1),
    ("while :; do head -c 200K /dev/zero >>scratch; sleep 0.05; done 2>&-", 4),
], ids=["append", "stdout", "fallocate", "inodes", "deleted", "current-directory", "closed-elsewhere", "closed-by-one-process",
        "closed-by-ended-processes", "open-elsewhere", "allocated-elsewhere", "large-files-in-turn", "several"])
def test_the_job_that_fills_the_disk_is_stopped(site, command, count):
    os.mkdir(site.disk.inside + "/home")
    result, quiet, volume = site.produce(2), site.start_quiet_job(8), site.create_volume("db", 25)
    filler = submit(site.service, command.replace("{disk}", site.disk.path), array=f"1-{count}")
    assert [(one["state"], STOPPED in one["message"]) for one in wait_ended(site.service, filler, 60)] == [("FAILED", True)] * count
    assert f"by job {filler} (task " in wait_problem(site.master, "agent_stopped_filler")
    assert f"job {filler} " in site.mesos.run("status").stdout.decode()
    assert STOPPED in " ".join(site.mesos(["job", "info", f"{filler}_1"]).split())
    wait_for(lambda: site.free() > 20 * MB and os.statvfs(site.disk.inside).f_favail > 400, what="the room")
    Path(volume, "table").write_bytes(bytes(20 * MB))
    assert site.state(quiet) == "RUNNING"
    site.assert_kept(result, 2)
    if "home" in command:
        assert os.listdir(site.disk.inside + "/home")
    elif "head -c 1M /dev/zero;" in command:
        site.mesos.fails(["job", "logs", f"{filler}_1"], NOT_FOUND, DELETED)


@pytest.mark.parametrize("kind, prefix", [("mounted", []), ("linked", []), ("linked", NO_FANOTIFY)], ids=["mounted", "linked", "searched"])
def test_a_task_with_a_busy_volume_fills_the_disk_by_short_processes(cluster, master, kind, prefix):
    """As a database does that archives its log with cp."""
    site = Site(cluster, master, prefix=prefix)
    os.mkdir(site.disk.inside + "/home")
    volume = site.create_volume("db", 25)
    read_failure = site.start_with_volume(slowly(f"date >>data/log; {WRITE}{site.disk.path}/home/$i"), kind)
    assert STOPPED in wait_for(read_failure, 30, "the stop")
    Path(volume, "table").write_bytes(bytes(20 * MB))


@pytest.mark.parametrize("prefix, deep, wrapper", [(NO_FANOTIFY, "/d" * 300, ""), ([], "/d", "unshare --mount")],
                         ids=["beyond-the-search", "short-containers"])
def test_a_filler_that_leaves_no_trace_is_stopped_within_the_reserve(cluster, master, prefix, deep, wrapper):
    site = Site(cluster, master, prefix=prefix)
    subprocess.run(["mkdir", "-p", site.disk.inside + deep], check=True)
    quiet, volume = site.start_quiet_job(30), site.create_volume("db", 2)
    filler = submit(site.service, slowly(f"{wrapper} {WRITE.replace('500K', '200K')}{site.disk.path}{deep}/$i 2>&-", 200))
    assert STOPPED in wait_ended(site.service, filler, 60)[0]["message"]
    wait_for(lambda: site.free() > MB, what="room for the database")
    Path(volume, "table").write_bytes(bytes(MB // 2))
    assert site.state(quiet) == "RUNNING"


def test_a_busy_job_stays_while_another_of_its_user_fills_the_disk(cluster, master):
    site = Site(cluster, master)
    os.mkdir(site.disk.inside + "/home")
    site.create_volume("db", 25)
    busy = submit(site.service, "while :; do head -c 1M /dev/zero 1<>checkpoint; sleep 0.02; done")
    wait_for(lambda: site.find("checkpoint"), what="the checkpoint")
    filler = submit(site.service, slowly(f"{WRITE}{site.disk.path}/home/$i; sleep 0.05", 90))
    assert STOPPED in wait_ended(site.service, filler, 60)[0]["message"]
    assert site.state(busy) == "RUNNING" and len(list_problems(master, "agent_stopped_filler")) == 1


def test_a_job_that_takes_the_inodes_elsewhere_is_stopped(site):
    os.mkdir(site.disk.inside + "/home")
    filler = submit(site.service, slowly(f"(cd {site.disk.path}/home; seq -f $i.%g 25 | xargs touch)", 200))
    assert STOPPED in wait_ended(site.service, filler, 60)[0]["message"]
    assert " files. " in wait_problem(site.master, "agent_stopped_filler") and "/home" in site.mesos.run("status").stdout.decode()


def test_jobs_do_not_answer_for_their_users_shell(site):
    site.create_volume("db", 25)
    site.wait_ballast()
    job = submit(site.service, "sleep 0.1", {"cpus": 4}, array="1-80")
    subprocess.run(f"for i in $(seq 100); do {WRITE}{site.disk.inside}/$i; sleep 0.05; done", shell=True, check=True)
    assert {one["state"] for one in wait_ended(site.service, job, 60)} == {"COMPLETED"}
    assert not list_problems(site.master, "agent_stopped_filler")


def test_a_stopped_job_that_is_submitted_again_waits_for_room(site):
    home = Path(site.disk.inside, "home")
    home.mkdir()
    volume = site.create_volume("db", 25)
    command = slowly(WRITE + site.disk.path + "/home/$MESOS_JOB_ID.$i")
    assert STOPPED in wait_ended(site.service, submit(site.service, command), 60)[0]["message"]
    again = submit(site.service, command)
    wait_for(lambda: "Free that room first" in str(elements(site.service, again)), 60, "the refusal")
    assert len({path.stem for path in home.iterdir()}) == 1
    Path(volume, "table").write_bytes(bytes(20 * MB))


def test_an_app_that_was_stopped_waits_for_room(site):
    home = Path(site.disk.inside, "home")
    home.mkdir()
    volume = site.create_volume("db", 25)
    site.service.change("PUT", "/v2/apps/logger", {
        "cpus": 0.1, "mem": 32, "cmd": slowly(WRITE + site.disk.path + "/home/$MESOS_TASK_ID.$i")}, 201)
    wait_for(lambda: "Free that room first" in site.service.get("/v2/apps/logger")["app"].get("lastTaskFailure", {}).get("message", ""),
             60, "the refusal")
    assert len({path.stem for path in home.iterdir()}) == 1
    Path(volume, "table").write_bytes(bytes(20 * MB))
    for path in home.iterdir():
        path.unlink()
    wait_for(lambda: list(home.iterdir()), 60, "the app's return")


@pytest.mark.parametrize("step", ["head -c 500K /dev/zero >>scratch; seq 1000", "head -c 500K /dev/zero | split -b 32K - scratch$i",
                                  "head -c 500K /dev/zero"], ids=["one-file", "short-files", "log"])
def test_a_stopped_job_keeps_its_older_files(site, step):
    volume = site.create_volume("db", 25)
    command = "echo 42 >answer; head -c 20M /dev/zero >checkpoint; sleep 1; " + slowly(step)
    job = site.mesos(["job", "submit", "--cpus=0.1", "--copy=" + site.cluster.path("project"), "--", "sh", "-c", command]).strip()
    assert "newest files" in wait_ended(site.service, int(job), 60)[0]["message"]
    wait_for(lambda: site.find("mesos-trimmed.txt") and site.free() > 28 * MB, what="the room")
    target = Path(site.cluster.path("fetched"))
    site.mesos(["job", "fetch", job, str(target)])
    assert (target / "answer").read_text() == "42\n" and (target / "checkpoint").stat().st_size == 20 * MB
    second = submit(site.service, slowly("head -c 500K /dev/zero >>scratch"))
    assert STOPPED in wait_ended(site.service, second, 60)[0]["message"]
    wait_for(lambda: site.free() > 25 * MB, what="the room of the volume")
    Path(volume, "table").write_bytes(bytes(20 * MB))


@pytest.mark.parametrize("prefix", [[], NO_FANOTIFY], ids=["watched", "searched"])
def test_short_jobs_that_fill_the_disk_together(cluster, master, prefix):
    site = Site(cluster, master, prefix=prefix)
    os.mkdir(site.disk.inside + "/home")
    volume = site.create_volume("db", 25)
    job = submit(site.service, f"head -c 500K /dev/zero >{site.disk.path}/home/$MESOS_TASK_ID; sleep 0.1", {"cpus": 4}, array="1-110")
    wait_for(lambda: time.sleep(0.3) or "Free that room first" in str(elements(site.service, job)), 60, "the refusal")
    Path(volume, "table").write_bytes(bytes(20 * MB))
    assert len(os.listdir(site.disk.inside + "/home")) > 50
    assert "/home" in site.mesos.run("status").stdout.decode()


def test_a_filler_is_found_without_fanotify(cluster, master):
    site = Site(cluster, master, prefix=NO_FANOTIFY)
    os.mkdir(site.disk.inside + "/home")
    quiet, volume = site.start_quiet_job(8), site.create_volume("db", 25)
    filler = submit(site.service, slowly(f"mkdir {site.disk.path}/home/$i; head -c 500K /dev/zero >{site.disk.path}/home/$i/part"))
    assert [(one["state"], STOPPED in one["message"]) for one in wait_ended(site.service, filler, 60)] == [("FAILED", True)]
    Path(volume, "table").write_bytes(bytes(20 * MB))
    assert site.state(quiet) == "RUNNING" and "fanotify: Operation not permitted" in site.agent.read_log()


@pytest.mark.parametrize("table, kind", [("data/table", "mounted"), ("table", "mounted"), ("data/table", "linked")])
def test_a_busy_database_stays_while_its_user_fills_the_disk(site, table, kind):
    read_failure = site.start_with_volume(f"touch ready; while :; do head -c 2M /dev/zero 1<>{table}; sleep 0.05; done 2>&-", kind)
    wait_for(lambda: site.find("ready"), what="the database")
    subprocess.run(f"for i in $(seq 110); do {WRITE}{site.disk.inside}/$i; sleep 0.05; done", shell=True, check=True)
    assert not read_failure() and not list_problems(site.master, "agent_stopped_filler")


@pytest.mark.parametrize("prefix, uid, step", [
    ([], 0, "mv {0}.new {0}"), (NO_FANOTIFY, 1, "mv {0}.new {0}"),
    ([], 0, "i=$((i + 1)); mv {0}.new {0}$i; rm -f {0}$((i - 1)); touch {0}"),
], ids=["watched", "searched", "numbered"])
def test_a_job_that_rewrites_its_checkpoint_stays(cluster, master, prefix, uid, step):
    """`uid` owns the files that fill the disk. A search knows no more of their writer."""
    site = Site(cluster, master, prefix=prefix)
    site.create_volume("db", 25)
    path = site.disk.path + "/checkpoint"
    job = submit(site.service, f"while :; do head -c 400K /dev/zero >{path}.new; {step.format(path)}; sleep 0.01; done")
    wait_for(lambda: os.path.exists(site.disk.inside + "/checkpoint"), what="the checkpoint")
    for number in range(90):
        with Path(site.disk.inside, str(number)).open("wb") as file:
            os.fchown(file.fileno(), uid, -1)
            file.write(bytes(MB // 2))
        time.sleep(0.05)
    assert site.state(job) == "RUNNING" and not list_problems(site.master, "agent_stopped_filler")


def test_an_app_that_fills_its_image(cluster, master, tmp_path):
    registry.save(str(tmp_path), "base", [imaged.make_base()])
    site = Site(cluster, master, image_providers="docker", docker_registry=str(tmp_path), docker_store_dir=cluster.path("store"),
                isolation="filesystem/linux", launcher="linux", launcher_dir=imaged.find_programs(cluster))
    site.service.change("PUT", "/v2/apps/cache", {
        "cpus": 0.1, "mem": 128, "backoffSeconds": 1000, "container": {"type": "MESOS", "docker": {"image": "base"}},
        "cmd": "busybox dd if=/dev/zero of=/tmp/fill bs=1M; sleep 1000"}, 201)
    failure = wait_for(lambda: site.service.get("/v2/apps/cache")["app"].get("lastTaskFailure"), 30, "the app's failure")
    assert STOPPED in failure["message"]
    wait_for(lambda: site.free() > 40 * MB, what="the room")


def test_volumes_beyond_their_sizes(site):
    database, other, _ = (site.create_volume(name, size) for name, size in (("db", 2), ("other", 15), ("logs", 1)))
    result = site.produce(8)
    grower = site.launch("head -c 20M /dev/zero >data/table; touch data/ready; while :; do date >>data/table; sleep 0.1; done",
                         container={"type": "MESOS", "volumes": [mount("db")]})
    wait_for(lambda: os.path.exists(database + "/ready"), what="the database")
    filler = site.launch(slowly("head -c 500K /dev/zero >>data/log"), container={"type": "MESOS", "volumes": [mount("logs")]})
    end = site.scheduler.wait_end(filler)
    assert end["reason"] == "REASON_CONTAINER_LIMITATION_DISK" and "volumes are kept" in end["message"]
    assert os.path.getsize(os.path.dirname(database) + "/logs/log") > 5 * MB
    Path(other, "table").write_bytes(bytes(10 * MB))
    size = os.path.getsize(database + "/table")
    wait_for(lambda: os.path.getsize(database + "/table") > size + 500, what="the database to go on")
    assert [grower in text for text in list_problems(site.master, "agent_stopped_filler")] == [False]
    site.assert_kept(result, 8)


def test_a_volume_keeps_what_it_has_grown_to(cluster, master):
    """Its database goes on when a new volume's size takes the disk below the floor."""
    site = Site(cluster, master, disk_watch_interval="500ms")
    volume = Path(site.create_volume("db", 2))
    grow = "for i in $(seq {}); do head -c 512K /dev/zero >>data/table; sleep 0.1; done"
    database = site.launch(f"{grow.format(68)}; touch data/grown; until test -e data/go; do sleep 0.1; done; {grow.format(8)}; sleep 1000",
                           container={"type": "MESOS", "volumes": [mount("db")]})
    wait_for((volume / "grown").exists, 60, "the growth")
    site.create_volume("new", 100)
    site.settle()
    (volume / "go").touch()
    wait_for(lambda: (volume / "table").stat().st_size == 38 * MB, what="the database's further rows")
    for _ in range(4):  # a stop would first wait for the removal of old sandboxes
        site.settle()
    assert site.scheduler.states_of(database)[-1] == "TASK_RUNNING" and not list_problems(master, "agent_stopped_filler")


@pytest.mark.parametrize("place", ["data", "{disk}/home"], ids=["volume", "elsewhere"])
def test_a_writer_that_takes_all_room_at_once_and_whose_files_stay(site, place):
    """A database can go on, and so can other work. The second time shows that the agent has prepared again."""
    os.mkdir(site.disk.inside + "/home")
    table, logs = Path(site.create_volume("db", 10), "table"), site.create_volume("logs", 1)
    big = Path(logs if place == "data" else site.disk.inside + "/home", "big")
    result = site.produce(2)
    for number in range(2):
        site.wait_ballast()
        go = Path(site.cluster.path(f"go{number}"))
        command = (f"exec 5>{place}/big; until test -e {go}; do sleep 0.05; done; "
                   f"fallocate -l $(($(stat -fc '%a * %S' .) - 65536)) {place}/big; sleep 1000")
        filler = site.launch(command.replace("{disk}", site.disk.path), container={"type": "MESOS", "volumes": [mount("logs")]})
        wait_for(big.exists, what="the writer")
        os.kill(site.agent.pid, signal.SIGSTOP)  # a kill during fallocate would undo it
        try:
            go.touch()
            wait_for(lambda: big.stat().st_size > 0, what="the full disk")
        finally:
            os.kill(site.agent.pid, signal.SIGCONT)
        assert STOPPED in site.scheduler.wait_end(filler)["message"]
        wait_for(lambda: site.free() > 2 * MB, what="room for the database")
        other = {"value": "true", "environment": {"variables": [{"name": "MARATHON_APP_ID", "value": "/other"}]}}
        site.scheduler.wait_end(site.launch(other))
        with table.open("ab") as file:
            file.write(b"r" * MB)
        assert table.read_bytes() == b"r" * MB * (number + 1) and big.stat().st_size > 40 * MB
        big.unlink()
    site.assert_kept(result, 2)


def test_a_slow_writer_does_not_get_the_ballast(cluster, master):
    site = Site(cluster, master, size="256m")
    os.mkdir(site.disk.inside + "/home")
    site.create_volume("db", 10)
    site.wait_ballast()
    fill_up_to(site.disk, 0.969)
    left = site.free()
    job = submit(site.service, f"exec 5>{site.disk.path}/home/big; " + slowly("head -c 64K /dev/zero >&5", 400))
    (ended,) = wait_ended(site.service, job, 60)
    assert STOPPED in ended["message"] and "/home" in ended["message"]
    assert os.path.getsize(site.disk.inside + "/home/big") < left < site.free()


def test_a_job_fills_the_disk_while_its_agent_is_down(site):
    result, go = site.produce(), site.cluster.path("go")
    filler = submit(site.service, f"touch ready; until test -e {go}; do sleep 0.05; done; cat /dev/zero >big; sleep 1000")
    wait_for(lambda: site.find("ready"), what="the job")
    site.agent.stop()
    Path(go).touch()
    wait_for(lambda: site.free() == 0, what="the full disk")
    site.agent.restart()
    assert STOPPED in wait_ended(site.service, filler)[0]["message"]
    wait_for(lambda: site.free() > 40 * MB, what="the room")
    site.assert_kept(result)


def test_a_new_agent_spares_a_job_within_its_disk(cluster, master):
    site = Site(cluster, master, disk_watch_interval="500ms")
    job = submit(site.service, "head -c 36M /dev/zero >held; touch ready; sleep 1000", {"disk": 40})
    wait_for(lambda: site.find("ready"), what="the job's file")
    site.agent.stop()
    site.disk.fill()
    site.agent.restart()
    site.settle()
    site.disk.free()
    assert site.state(job) == "RUNNING" and site.find("held")[0].stat().st_size == 36 * MB


def test_a_failed_job_keeps_its_checkpoint_below_the_floor(cluster, master):
    site = Site(cluster, master, disk_watch_interval="500ms")
    site.create_volume("db", 50)
    wait_ended(site.service, submit(site.service, "fallocate -l 20M checkpoint; exit 1", {"disk": 30}))
    for _ in range(4):  # a stop would first wait for the removal of old sandboxes
        site.settle()
    assert site.find("checkpoint") and not list_problems(master, "agent_stopped_filler")


@pytest.mark.skipif(not leftovers.has_cgroups(), reason="needs cgroups")
def test_the_copy_of_a_live_export_costs_no_result_and_no_task(cluster, master):
    site = Site(cluster, master, disk_watch_interval="500ms", launcher="linux")
    fetched, table = site.produce(1), os.urandom(MB) * 19
    site.assert_kept(fetched, 1)
    Path(site.create_volume("db", 38), "table").write_bytes(table)
    with contextlib.closing(http.client.HTTPConnection(site.agent.address, timeout=60)) as connection:
        connection.request("GET", "/volumes/archive?id=db&live=true")
        answer = connection.getresponse()
        assert site.free() < 25 * MB  # the copy has taken the disk to its floor
        site.settle()
        job = submit(site.service, "for i in $(seq 20); do head -c 500K /dev/zero >>held; sleep 0.1; done; touch ready; sleep 1000")
        wait_for(lambda: site.find("ready") or site.state(job) == "FAILED", what="the job's checkpoint")
        site.settle()
        assert site.state(job) == "RUNNING" and site.find("held")[0].stat().st_size == 10000 << 10
        site.assert_kept(fetched, 1)
        with tarfile.open(fileobj=io.BytesIO(answer.read())) as archive:
            assert archive.extractfile("./table").read() == table
    filler = submit(site.service, slowly("head -c 200K /dev/zero >>scratch"))
    wait_for(lambda: site.state(filler) == "FAILED", 30, "the floor to hold again")


def test_a_fetch_gives_up_only_what_it_has_copied(site):
    command = "head -c 8M /dev/zero >model; seq 50000; echo 1 >$MESOS_SANDBOX/train.log"
    job = site.mesos(["job", "submit", "--copy=" + site.cluster.path("project"), "--wait", "--", "sh", "-c", command]).strip()
    site.mesos(["job", "fetch", job, site.cluster.path("fetched")])
    fill_up_to(site.disk, 0.93)
    wait_for(lambda: not site.find("project/model"), what="the fetched directory to go")
    assert site.find("train.log") and site.find("stdout")[0].read_text().split()[-1] == "50000"


def test_a_job_that_has_filled_the_disk_and_succeeded(site):
    result = site.produce(35)
    wait_ended(site.service, submit(site.service, "cat /dev/zero >big 2>&-; true"))
    wait_for(lambda: not site.find("big"), what="the room")
    site.assert_kept(result, 35)


def test_results_give_way_to_a_volume(site):
    """The fetched ones go first. Others go only when the disk is exhausted, and the largest first."""
    fetched, small, large = site.produce(15), site.produce(1), site.produce(20)
    site.assert_kept(fetched, 15)
    table = Path(site.create_volume("db", 50), "table")
    site.wait_ballast()
    table.write_bytes(bytes(18 * MB))
    wait_for(lambda: len(site.find("project/model")) == 2, what="the fetched results to go")
    assert not list_problems(site.master, "agent_deleted_results")
    for _ in "the room", "the ballast":
        wait_for(lambda: site.free() > 2 * MB, what="room")
        assert len(site.find("project/model")) == 2
        with table.open("ab") as file:
            file.write(bytes(site.free() - MB))
    assert "results of 1 of its" in wait_problem(site.master, "agent_deleted_results")
    for job in fetched, large:
        site.mesos.fails(["job", "fetch", job, site.cluster.path("late")], FAILED, DELETED)
        site.mesos.fails(["job", "logs", "--file=project/model", job], NOT_FOUND, DELETED)
    assert site.mesos(["job", "logs", large]) == "trained\n"
    site.assert_kept(small, 1)


def test_an_array_that_uses_up_the_inodes_loses_its_own_oldest(cluster, master):
    site = Site(cluster, master)
    result = site.produce()
    for at in range(os.statvfs(site.disk.inside).f_favail - 900):
        os.mknod(f"{site.disk.inside}/f{at}")
    ended = wait_ended(site.service, submit(site.service, "echo 1 >out; sleep 0.2", {"cpus": 2}, array="1-200"), 60)
    assert [one for one in ended if one["state"] != "COMPLETED"] == []
    assert wait_problem(master, "agent_deleted_results") and 50 < len(site.find("out")) < 200
    site.assert_kept(result)
