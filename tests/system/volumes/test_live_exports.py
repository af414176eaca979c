# SPDX-License-Identifier: Apache-2.0
"""A live export is of one moment, and its tasks always run on."""

import concurrent.futures
import contextlib
import http.client
import io
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path
from urllib.parse import quote
from urllib.request import urlopen

import pytest

import docker_engine
import leftovers
import netns
from cli import Cli
from harness import make_task, wait_for
from lib import stepping_writer
from lib.node_volumes import Node, describe, fill, mount
from lib.uml import run_in_uml, runs_our_programs_in_uml
from marathon_service import Marathon

pytestmark = pytest.mark.skipif(not leftovers.has_cgroups(), reason="needs root and cgroups")
MB = 1 << 20
BROKEN_OFF = (http.client.IncompleteRead, ConnectionError)


class Site:
    """An agent with the volumes `data` and `log`, on a disk of its own."""

    def __init__(self, cluster, master, disk, **flags):
        self.cluster, self.disk = cluster, disk
        self.agent = cluster.start_agent(master, **{"launcher": "linux", "work_dir": str(disk / "work"), **flags})
        self.node, self.scheduler = Node(master, self.agent), cluster.scheduler(master, checkpoint=True)
        self.data, self.log = self.node.create("data"), self.node.create("log")

    def launch(self, command, **fields):
        task = make_task(command, **{"container": {"type": "MESOS", "volumes": [mount("data"), mount("log", "log")]}, **fields})
        self.scheduler.launch(self.scheduler.take_offer(), [task], refuse_seconds=0)
        return task["task_id"]["value"]

    def start_writer(self, **fields):
        task_id = self.launch(f"exec {sys.executable} -B {stepping_writer.__file__}", **fields)
        wait_for(lambda: self.read_step() > stepping_writer.BLOCKS, 30, "the writer")
        return task_id

    def read_step(self):
        return (self.log / "appended").stat().st_size // 8 if (self.log / "appended").exists() else 0

    def is_writing(self):
        step = self.read_step()
        time.sleep(0.3)
        return self.read_step() > step

    def take_room(self, left_mb):
        with (self.disk / "other").open("ab") as file:
            os.posix_fallocate(file.fileno(), file.tell(), shutil.disk_usage(self.disk).free - left_mb * MB)

    def begin(self, query):
        connection = http.client.HTTPConnection(self.agent.address, timeout=60)
        connection.request("GET", "/volumes/archive?id=" + query)
        return connection

    def unpack(self, archive):
        top = Path(tempfile.mkdtemp(dir=self.cluster.directory))
        subprocess.run(["tar", "--xattrs", "-C", top, "-xf", "-"], input=archive, check=True)
        return top

    def export(self, query):
        with contextlib.closing(self.begin(query)) as connection:
            answer = connection.getresponse()
            assert answer.status == 200, answer.read()
            return self.unpack(answer.read())

    def export_both(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return list(pool.map(self.export, ["data&moment=m&of=2", "log&moment=m&of=2"]))

    def hold_pause(self):
        """Returns an export that is sent during the pause, and that nobody reads."""
        (self.data / "large").write_bytes(os.urandom(MB) * 40)
        self.take_room(40)
        connection = self.begin("data&live=true")
        answer = connection.getresponse()
        assert answer.status == 200 and not self.is_writing()
        return connection, answer


@pytest.fixture
def disk(request, tmp_path_factory):
    """It outlives the cluster, so a test names it first."""
    kind, top = getattr(request, "param", "tmpfs"), tmp_path_factory.mktemp("disk")
    image, place = top / "image", top / "place"
    place.mkdir()
    if kind != "tmpfs":
        image.touch()
        os.truncate(image, 320 * MB)
        subprocess.run(["mkfs." + kind, "-q", image], check=True)
    source = ["-t", "tmpfs", "-o", "size=200m", "none"] if kind == "tmpfs" else ["-o", "loop", image]
    subprocess.run(["mount", *source, place], check=True)
    yield place
    subprocess.run(["umount", "-l", place], check=True)
    shutil.rmtree(top)


@pytest.fixture
def site(disk, cluster, master):
    return Site(cluster, master, disk)


on_ext4 = pytest.mark.parametrize("disk", ["ext4"], indirect=True)


@pytest.mark.parametrize("disk", ["tmpfs", "ext4", "xfs"], indirect=True)
def test_all_files_are_of_one_moment(site):
    for number in range(20):
        (site.data / f"idle-{number}").write_bytes(os.urandom(MB + number))
    site.start_writer()
    time.sleep(3.5)  # the ctime of the mapped file is old now
    for _ in range(3):
        before = site.read_step()
        copy = site.export("data&live=true")
        assert stepping_writer.check(copy, None) >= before - 1
        assert all((copy / path.name).read_bytes() == path.read_bytes() for path in site.data.glob("idle-*"))
        assert stepping_writer.check(*site.export_both()) >= before - 1
    site.agent.kill()
    site.agent.restart()
    site.cluster.wait_registered(site.agent)
    stepping_writer.check(*site.export_both())
    assert site.is_writing()


@pytest.mark.parametrize("disk", ["ext4", "xfs"], indirect=True)
def test_all_kinds_of_files_come_through(site):
    fill(site.data)
    os.link(site.data / "sparse", site.data / "sparse-too")
    assert site.node.export("data", "&live=true").body == site.node.export("data").body
    assert describe(site.export("data&live=true")) == describe(site.data)


@on_ext4
def test_old_files_are_not_read_in_the_pause(site):
    """Nor do they need room. One that changes before it is sent fails the export."""
    for name in "old", "older":
        (site.data / name).write_bytes(os.urandom(MB) * 40)
        os.utime(site.data / name, (0, 0))
    site.start_writer()
    site.take_room(60)
    time.sleep(3.5)  # their ctimes get old
    for changes in False, True:
        with contextlib.closing(site.begin("data&live=true")) as connection:
            answer = connection.getresponse()
            assert site.is_writing()
            if not changes:
                copy = site.unpack(answer.read())
                stepping_writer.check(copy, None)
                assert (copy / "old").read_bytes() == (site.data / "old").read_bytes()
                continue
            for name in "old", "older":
                with (site.data / name).open("r+b") as file:
                    file.write(b"new")
            with pytest.raises(BROKEN_OFF):
                answer.read()
    assert "no room for a copy" in site.agent.read_log()


def test_without_room_the_tasks_wait_for_the_archive(site):
    """A health check does not count meanwhile, and no new task starts."""
    check = {"type": "COMMAND", "command": {"value": "sleep 0.3"}, "delay_seconds": 0, "interval_seconds": 0.01, "timeout_seconds": 2,
             "grace_period_seconds": 0, "consecutive_failures": 1}
    writer = site.start_writer(health_check=check)
    connection, answer = site.hold_pause()
    late = site.launch("touch data/late")
    time.sleep(3)
    assert not (site.data / "late").exists() and shutil.disk_usage(site.disk).free > 35 * MB
    stepping_writer.check(site.unpack(answer.read()), None)
    connection.close()
    assert site.scheduler.wait_end(late)["state"] == "TASK_FINISHED" and site.is_writing()
    assert "TASK_KILLED" not in site.scheduler.states_of(writer)

    # Both volumes are sent in the pause, to a client that reads one after the other.
    (site.data / "large").unlink()
    for top in site.data, site.log:
        (top / "large").write_bytes(os.urandom(MB) * 25)
    connections = [site.begin(name + "&moment=m&of=2") for name in ("data", "log")]
    stepping_writer.check(*(site.unpack(one.getresponse().read()) for one in connections))
    for one in connections:
        one.close()


def test_a_pause_fails_no_check_of_the_service(disk, cluster, master):
    """Afterwards the check counts again."""
    agent, mesos = cluster.start_agent(master, launcher="linux", work_dir=str(disk / "work")), Cli(cluster, master)
    service = Marathon(cluster, master, mesos_role="services").start()
    wait_for(lambda: mesos.run("volume list").returncode == 0, what="the service")
    mesos("volume create data --size=64M")
    check = {"protocol": "HTTP", "intervalSeconds": 2, "timeoutSeconds": 1, "maxConsecutiveFailures": 1, "delaySeconds": 0}
    app = {"id": "db", "cmd": f"echo $$ >>data/starts; exec {sys.executable} -m http.server -b $HOST $PORT0", "cpus": 0.1, "mem": 64,
           "healthChecks": [check], "container": {"type": "MESOS", "volumes": [{"volume": "data", "containerPath": "data"}]}}
    mesos("app deploy - --wait", input=json.dumps(app).encode())
    volume, large = mesos.json("volume info data"), os.urandom(MB) * 40
    Path(volume["path"], "large").write_bytes(large)
    with (disk / "other").open("wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(disk).free - 45 * MB)
    [task] = service.get("/v2/apps/db/tasks")["tasks"]
    with contextlib.closing(http.client.HTTPConnection(agent.address, timeout=60)) as connection:
        connection.request("GET", "/volumes/archive?live=true&id=" + quote(volume["id"]))
        answer = connection.getresponse()
        with pytest.raises(TimeoutError):  # for as long as three probes take
            urlopen(f"http://{task['host']}:{task['ports'][0]}/", timeout=10)
        with tarfile.open(fileobj=io.BytesIO(answer.read())) as archive:
            assert archive.extractfile("./large").read() == large
    time.sleep(3)
    [same] = service.get("/v2/apps/db/tasks")["tasks"]
    assert same["id"] == task["id"] and same["healthCheckResults"][0].get("lastFailure") is None
    starts = Path(volume["path"], "starts")
    os.kill(int(starts.read_text()), signal.SIGSTOP)
    wait_for(lambda: len(starts.read_text().split()) == 2, 60, "the successor of a task that hangs")


def find_helpers(site, word):
    return [pid for pid in leftovers.find_descendants(site.agent.pid) if word in leftovers.read_command(pid)]


@pytest.mark.parametrize("fault", ["client", "helper", "agent", "agent_and_guard", pytest.param("hang", marks=pytest.mark.soak),
                                   pytest.param("slow_client", marks=pytest.mark.soak)])
def test_the_tasks_always_thaw(site, fault):
    site.start_writer()
    connection, answer = site.hold_pause()
    if fault == "client":
        answer.close()
        connection.close()
    for pid in find_helpers(site, {"helper": "mesos-volume-archive", "agent_and_guard": "freezer.state"}.get(fault, "\n\n")):
        os.kill(pid, signal.SIGKILL)
    if fault.startswith("agent"):
        site.agent.kill()
    if fault == "agent_and_guard":
        assert not site.is_writing()
        site.agent.restart()
    if fault == "hang":
        site.agent.send_signal(signal.SIGSTOP)
    wait_for(site.is_writing, 200, "the thaw")
    if fault == "hang":
        site.agent.send_signal(signal.SIGCONT)
    if fault == "agent":
        site.agent.restart()
    if fault != "client":
        with pytest.raises(BROKEN_OFF):
            answer.read()
    connection.close()
    site.cluster.wait_registered(site.agent)
    stepping_writer.check(site.export("data&live=true"), None)


@pytest.mark.parametrize("end", ["agent", "full_disk"])
def test_the_copies_give_their_room_back(site, end):
    (site.data / "large").write_bytes(os.urandom(MB) * 60)
    with contextlib.closing(site.begin("data&live=true")) as connection:
        answer = connection.getresponse()
        free = shutil.disk_usage(site.disk).free
        if end == "agent":
            site.agent.kill()
        else:
            site.take_room(free := 5)
        wait_for(lambda: shutil.disk_usage(site.disk).free > free + 55 * MB, what="the room")
        with pytest.raises(BROKEN_OFF):
            answer.read()


def test_the_exports_of_a_moment_fail_together(site):
    for query in "&moment=m", "&of=2", "&moment=m&of=0", "&moment=m&of=x", "&moment=m&of=33":
        assert site.node.export("data", query).status == 400
    first, second = (site.begin(name + "&moment=m&of=3") for name in ("data", "log"))
    wait_for(lambda: len(find_helpers(site, "mesos-volume-archive")) == 2, what="both exports")
    first.close()
    answer = second.getresponse()
    assert answer.status == 503 and b"another volume" in answer.read()
    second.close()


@pytest.mark.parametrize("disk", ["tmpfs", "xfs"], indirect=True)
def test_without_cgroups_only_a_volume_at_rest_has_a_moment(disk, cluster, master):
    """A rest between two writes is enough."""
    site = Site(cluster, master, disk, launcher="posix")
    writer = site.start_writer()
    answers = [site.node.export("data", "&live=true") for _ in range(10)]
    assert any(answer.status >= 500 and "cgroups" in answer.text for answer in answers)
    for answer in answers:
        if answer.status == 200:
            stepping_writer.check(site.unpack(answer.body), None)
    site.scheduler.kill(writer, 0)
    site.scheduler.wait_end(writer)
    site.launch("while :; do echo $((n += 1)) >>log/count; sleep 1; done")
    wait_for((site.log / "count").exists, what="the task")
    answer = wait_for(lambda: (one := site.node.export("log", "&live=true")).status == 200 and one, 20, "an export between two writes")
    assert (site.unpack(answer.body) / "count").read_text().startswith("1\n")


@pytest.mark.parametrize("kind", [docker_engine.Docker, docker_engine.Podman], ids=["docker", "podman"])
def test_a_task_of_an_engine(disk, request, tmp_path_factory, kind):
    network = netns.Network().__enter__()
    request.addfinalizer(network.__exit__)
    engine = kind(str(tmp_path_factory.mktemp("engine") / "place"))
    request.addfinalizer(engine.close)
    site = Site(request.getfixturevalue("cluster"), request.getfixturevalue("master"), disk, **engine.flags)
    (site.data / "idle").write_bytes(os.urandom(MB) * 20)
    task_id = site.launch("while :; do echo 1234567 >>/log/appended; echo 1234567 >>/data/appended; done", container={
        "type": "DOCKER", "docker": {"image": "busybox"}, "volumes": [mount("data", "/data"), mount("log", "/log")]})
    wait_for(site.read_step, 60, "the container")
    data, log = ((top / "appended").stat().st_size for top in site.export_both())
    assert log - data in (0, 8) and site.is_writing()
    site.scheduler.kill(task_id, 0)
    site.scheduler.wait_end(task_id, 60)
    leftovers.wait_until_gone(lambda: [one for one in leftovers.find_descendants().values() if "conmon" in one or "podman" in one], 30)


@runs_our_programs_in_uml
def test_on_cgroups_version_2():
    done = run_in_uml(sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-q", os.path.abspath(__file__),
                      "-k", "(one_moment and tmpfs) or (always_thaw and agent)")
    assert done.returncode == 0 and "3 passed" in done.stdout, done.stdout + done.stderr
