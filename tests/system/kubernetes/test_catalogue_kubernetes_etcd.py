# SPDX-License-Identifier: Apache-2.0
"""The etcd of the catalogue's Kubernetes, without the rest: its members come and go, and it is backed up and restored."""

import base64
import concurrent.futures
import contextlib
import glob
import hashlib
import itertools
import json
import os
import pathlib
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import threading
import time

import pytest

import harness
from lib import kubernetes_service, kubernetes_world
from lib.kubernetes_service import PROGRAMS, find_processes, wait_slowly

pytestmark = [*kubernetes_service.MARKS, pytest.mark.soak]
ETCD = r"\S+/etcd --name=(?!teller)"
NEWER = os.environ.get("NEWER_ETCD_BINS", "").split(":")
needs_newer = pytest.mark.skipif(len(NEWER) != 2, reason="needs etcd 3.4, and NEWER_ETCD_BINS=FOLDER:FOLDER with 3.5 and 3.6")


class World(kubernetes_world.World):
    """Its catalogue has a Kubernetes that consists of etcd."""

    def install(self, *options):
        self.catalogue = self.cluster.path("catalogue")
        shutil.copytree(os.path.join(harness.ROOT, "catalogue"), self.catalogue, dirs_exist_ok=True)
        pathlib.Path(self.catalogue, "kubernetes/group.json").write_text('{"apps": ["${json:etcd.json}"]}', encoding="utf-8")
        self.package("install", *self.kubernetes.options, *options)

    def package(self, verb, *words):
        self.kubernetes.package(verb, "kubernetes", "--catalogue=" + self.catalogue, *words)

    def tasks(self):
        return {task["host"]: task for task in self.marathon.tasks("kubernetes/etcd") if task["state"] == "TASK_RUNNING"}

    def healthy(self):
        return sorted(host for host, task in self.tasks().items() if [one["alive"] for one in task.get("healthCheckResults", [])] == [True])

    def sandbox(self, host):
        pattern = "%s/slaves/*/frameworks/*/executors/%s/runs/latest" % (self.agents[host].flags["work_dir"], self.tasks()[host]["id"])
        return pathlib.Path(glob.glob(pattern)[0])

    def volume(self, host):
        [path] = glob.glob(self.agents[host].flags["work_dir"] + "/volumes/roles/*/*")
        return pathlib.Path(path)

    def call(self, host, path, **body):
        words = ["curl", "-fsS", "--noproxy", "*", "--max-time", "10", "--cacert", "store.crt", "--cert", "store-client.crt", "--key",
                 "store-client.key", "-d", json.dumps(body), "https://%s:%d/v3/%s" % (host, self.tasks()[host]["ports"][0], path)]
        result = subprocess.run(words, cwd=self.sandbox(host) / "keys", capture_output=True, check=False)
        return json.loads(result.stdout) if result.returncode == 0 else None

    def put(self, value):
        coded = base64.b64encode(value.encode()).decode()
        wait_slowly(lambda: any(self.call(host, "kv/put", key="aw==", value=coded) for host in self.healthy()), 60, "a write")

    def await_value(self, value, count=3):
        """All members have it, and are one cluster with no other members."""
        def ask():
            hosts = self.healthy()
            answers = [self.call(host, "kv/range", key="aw==") for host in hosts]
            return len(hosts) == count and all(answers) and (hosts, answers)

        hosts, answers = wait_slowly(ask, 180, "%d healthy members" % count)
        assert [base64.b64decode(answer["kvs"][0]["value"]).decode() for answer in answers] == [value] * count
        assert len({answer["header"]["cluster_id"] for answer in answers}) == 1
        assert len(self.call(hosts[0], "cluster/member/list")["members"]) == count

    def back_up(self):
        result = self.kubernetes.mesos.run(["app", "exec", "kubernetes/etcd", "sh", "backup"], timeout=60)
        assert result.returncode == 0, result.stderr
        pathlib.Path(self.cluster.path("etcd.db")).write_bytes(result.stdout)
        return self.cluster.path("etcd.db")

    def lose_data(self, host):
        """Its task starts again, on an empty volume."""
        task, volume = self.tasks()[host]["id"], self.volume(host)
        for name in os.listdir(volume):
            shutil.move(volume / name, self.cluster.path("lost-%s-%s" % (task, name)))
        self.marathon.ask("DELETE", "/v2/apps/kubernetes/etcd/tasks/" + task)
        wait_slowly(lambda: self.tasks().get(host, {"id": task})["id"] != task, 60, "a new task")

    def await_words(self, host, words):
        harness.wait_for_text(str(self.sandbox(host) / "stderr"), words, 90)

    def refuses(self, value, words, option="restore"):
        self.package("update", "--force", "--no-wait", f"--set={option}={value}")
        self.await_failure("etcd", words)

    def await_problems(self, *kinds):
        """Those of the part `backup`, which reach the alert."""
        def find():
            return sorted({one["kind"] for one in self.master.get("/troubles").json()["troubles"] if one["part"] == "backup"})

        wait_slowly(lambda: find() == list(kinds), 90, "the problems %s" % list(kinds))

    def await_version(self, version):
        """Of the cluster. It follows that of the programs by some seconds."""
        def ask(host):
            return harness.get("%s:%d" % (host, self.tasks()[host]["ports"][2]), "/metrics").text

        wait_slowly(lambda: all('{cluster_version="%s"} 1' % version in ask(host) for host in self.tasks()), 60, "the version " + version)


@pytest.fixture
def world():
    with kubernetes_world.open_world(World) as one:
        yield one


def its_ports_are_closed(world, host, address):
    """Those for peers, and the one at which a member of three tells its state."""
    def gets(scheme, port, path, *flags):
        words = ["curl", "-fsk", "--noproxy", "*", "--http1.1", "--max-time", "30", *flags, "%s://%s:%d/%s" % (scheme, address, port, path)]
        keys = world.sandbox(host) / "keys"
        return subprocess.run([*world.machines[host].prefix, *words], cwd=keys, capture_output=True, check=False).stdout

    def check(port, path, name):
        wait_slowly(lambda: gets("https", port, path, "--cert", name + ".crt", "--key", name + ".key"), 30, "an answer to a member")
        assert not gets("http", port, path) and not gets("https", port, path)

    ports = world.tasks()[host]["ports"]
    check(ports[1], "members", "server")
    if len(ports) > 3:
        check(ports[3], "version", "teller")
        assert not gets("https", ports[3], "version", "--cert", "store-client.crt", "--key", "store-client.key")  # as of an apiserver


@contextlib.contextmanager
def idle_connections(world):
    """One to each member's port `state`. It says nothing, and returns as soon as it is closed."""
    ends, held = threading.Event(), {}

    def hold():
        for turn in itertools.count():
            if ends.wait(0.02):
                return
            if turn % 25 == 0:
                tasks = [task for task in world.marathon.get("/v2/tasks")["tasks"] if task.get("ports")]
            for address in {(task["host"], task["ports"][3]) for task in tasks}:
                if address in held and select.select([held[address]], [], [], 0)[0]:
                    held.pop(address).close()
                if address not in held:
                    with contextlib.suppress(OSError):
                        held[address] = socket.create_connection(address, timeout=1)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        holder = pool.submit(hold)
        try:
            yield held
        finally:
            ends.set()
            holder.result()
            for one in held.values():
                one.close()


def former_data_can_be_removed(world, host):
    """By the commands of the manual."""
    manual = pathlib.Path(harness.ROOT, "docs/packages/kubernetes-servers.md").read_text(encoding="utf-8")
    show, remove = re.findall(r"^mesos (app exec --instance=\S+ .*data/former-.*)$", manual, re.M)

    def run(command):
        return world.kubernetes.mesos(shlex.split(re.sub(r"--instance=\S+", "--instance=" + host, command)))

    before = set(os.listdir(world.volume(host)))
    name = re.search(r"data/(former-\S+)", run(show)).group(1)
    run(re.sub(r"former-\S+", name, remove))
    assert before - set(os.listdir(world.volume(host))) == {name}


def backups_rotate(world):
    """A file of the user stays, though it is the oldest."""
    folder = world.volume(world.a) / "backups"
    old = ["regular-2020010%d-000000.db" % day for day in range(1, 5)]
    for name in ("regular-0.db", *old):
        (folder / name).touch()
    os.utime(folder / ".last", (time.time() - 7 * 3600,) * 2)
    wait_slowly(lambda: not (folder / old[0]).exists(), 60, "the oldest backup to go")
    names = sorted(path.name for path in folder.glob("*.db"))
    assert names[:-1] == ["regular-0.db", *old[1:]]
    return names[-1]


def test_a_skipped_backup_is_a_problem_until_the_next_is_written(world):
    world.install()
    alarm = {"memberID": world.call(world.a, "cluster/member/list")["header"]["member_id"], "alarm": "NOSPACE"}
    assert world.call(world.a, "maintenance/alarm", action="ACTIVATE", **alarm)
    last = world.volume(world.a) / "backups/.last"
    wait_slowly(last.exists, 30, "the schedule")
    os.utime(last, (time.time() - 7 * 3600,) * 2)
    world.await_words(world.a, "No backup is written: etcd has no quorum, or an alarm")
    world.await_problems("package_backup_missed")
    assert world.call(world.a, "maintenance/alarm", action="DEACTIVATE", **alarm)
    world.await_problems()
    assert len(list(last.parent.glob("regular-*.db"))) == 1
    world.kubernetes.uninstall()


def test_a_member_that_loses_its_data_is_not_restored_twice(world):
    world.install()
    world.put("first")
    backup = world.back_up()
    world.put("second")
    world.package("update", "--set=restore=" + backup)
    world.await_value("first", 1)
    world.lose_data(world.a)
    wait_slowly(lambda: world.failure("etcd") or world.healthy(), 60, "the new task's result")
    assert "is from an earlier update" in world.failure("etcd")
    world.package("update", "--force", "--no-wait", "--set=backup_hours=2")  # nor does another update repeat it
    time.sleep(10)
    assert not world.healthy() and not (world.volume(world.a) / "etcd").exists()
    world.package("update", "--force", f"--set=restore={backup}#2")
    world.await_value("first", 1)

    world.put("third")
    os.rename(backup, backup + ".away")
    world.refuses(backup + "#3", "has no file")
    os.rename(backup + ".away", backup)
    world.package("update", "--force", "--set=backup_hours=3")  # it goes on with the update that has failed
    world.await_value("first", 1)
    world.kubernetes.uninstall()


def test_a_restore_that_cannot_begin_in_time_is_abandoned(world):
    """An agent hangs, so the update reaches its member only much later. The other two serve meanwhile."""
    for _ in range(2):
        world.add_machine()
    world.install("--set=servers=3")
    world.put("first")
    backup = world.back_up()
    world.put("second")
    world.agents[world.a].send_signal(signal.SIGSTOP)
    try:
        world.package("update", "--no-wait", "--set=restore=" + backup, "--set=restore_seconds=20")
        time.sleep(25)
    finally:
        world.agents[world.a].send_signal(signal.SIGCONT)
    wait_slowly(lambda: not world.marathon.get("/v2/deployments"), 180, "the update's end")
    world.await_problems("package_restore_abandoned")
    world.await_value("second")
    world.package("update", "--set=restore_seconds=1800")  # another update does not revive it
    world.await_value("second")
    world.package("update", f"--set=restore={backup}#2")
    world.await_value("first")
    world.await_problems()
    world.kubernetes.uninstall()


def test_members_take_their_data_back_if_the_third_abandons_the_restore(world):
    """Only the member on a fails to put its data aside, as if its node had failed at that moment."""
    for _ in range(2):
        world.add_machine()
    world.install("--set=servers=3")
    world.put("first")
    backup = world.back_up()
    world.put("second")
    members = pathlib.Path(world.catalogue, "kubernetes/members.sh")
    step = '    set_aside "data/aside-$wish"'
    assert step in members.read_text(encoding="utf-8")
    members.write_text(members.read_text(encoding="utf-8").replace(step, f'    [ "$HOST" != {world.a} ] || return 0\n{step}'), "utf-8")
    world.package("update", "--no-wait", "--set=restore=" + backup, "--set=restore_seconds=150")
    others = [host for host in world.agents if host != world.a]
    wait_slowly(lambda: all(list(world.volume(host).glob("former-*/etcd")) for host in others), 150, "two members' data aside")
    wait_slowly(lambda: (world.volume(world.a) / "restores-abandoned").exists(), 180, "the end of the time")
    world.await_value("second")
    world.await_problems("package_restore_abandoned")
    world.kubernetes.uninstall()


def test_one_member_is_restored_once(world):
    world.install()
    its_ports_are_closed(world, world.a, "127.0.0.1")
    world.put("first")
    backup = world.back_up()
    world.put("second")
    regular = backups_rotate(world)
    world.put("third, with clusterVersion3.1.0")

    pathlib.Path(backup + ".short").write_bytes(pathlib.Path(backup).read_bytes()[:-4096])
    world.refuses(backup + ".short", "cannot restore that backup")
    pathlib.Path(backup + ".new").write_bytes(re.sub(rb"(?<=clusterVersion3\.)\d", b"9", pathlib.Path(backup).read_bytes()))
    world.refuses(backup + ".new", "cannot take data of etcd 3.9")
    world.refuses("/no/such.db", "has no file /no/such.db")
    world.refuses("file:///no/such.db", "cannot download the backup")
    for name, scheme in ((backup + ".hers", ""), (backup + ".his", "file://")):
        os.chown(shutil.copy(backup, name), 65534, -1)
        world.refuses(scheme + name, f"{name} on the agent {world.a} belongs neither to root")
    world.package("update", "--force", "--set=restore=")
    world.await_value("third, with clusterVersion3.1.0", 1)

    world.package("update", "--set=restore=data/backups/" + regular)
    world.await_value("second", 1)
    world.package("update", "--set=restore=file://" + backup)
    world.await_value("first", 1)
    world.put("fourth")
    world.package("update", "--set=backup_hours=1")
    world.await_value("fourth", 1)
    assert len(list(world.volume(world.a).glob("former-*/etcd/member/wal"))) == 2
    [moved] = world.volume(world.a).glob("former-*/backups/" + regular)
    world.package("update", f"--set=restore=file://{backup}#2")
    world.await_value("first", 1)
    world.package("update", f"--set=restore=data/{moved.relative_to(world.volume(world.a))}")
    former_data_can_be_removed(world, world.a)
    world.await_value("second", 1)
    world.kubernetes.uninstall()


def test_one_member_becomes_three_without_volumes(world):
    """An update then replaces each by an empty one."""
    world.install()
    world.put("first")
    backup = world.back_up()
    world.kubernetes.uninstall()
    for _ in range(2):
        world.add_machine()
    world.install("--set=servers=3", "--set=disk=0", "--set=restore=" + backup)
    world.await_value("first")
    world.put("second")
    world.package("update", "--set=backup_hours=1")
    world.await_value("second")
    world.kubernetes.uninstall()


def test_idle_connections_hold_up_nothing(world):
    """Neither the founding, nor a replacement, nor a restore."""
    for _ in range(2):
        world.add_machine()
    with idle_connections(world) as held:
        world.install("--set=servers=3", "--no-wait")
        wait_slowly(lambda: len(world.healthy()) == 3, 40, "the founding")
        world.put("first")
        backup = world.back_up()
        world.put("second")
        assert len(held) == 3
        world.lose_data(world.a)
        world.await_value("second")
        world.package("update", "--set=restore=" + backup)
        world.await_value("first")
    world.kubernetes.uninstall()
    assert not glob.glob(world.disk + "/agent-*/slaves/*/frameworks/*/executors/*/runs/*/state")


@needs_newer
def test_one_member_takes_no_jump_of_versions(world):
    """A backup is the way down."""
    def read_data():
        return {path: hashlib.sha256(path.read_bytes()).digest() for path in world.volume(world.a).glob("etcd/**/*") if path.is_file()}

    world.install()
    world.put("first")
    world.await_version("3.4")
    backup = world.back_up()
    world.put("second")
    world.refuses(NEWER[1], f"etcd 3.6 on {world.a} cannot take data of etcd 3.4: only 3.4 and 3.5 can", "binaries")
    assert "mesos package update /kubernetes --force --set binaries=" in world.failure("etcd")
    data = read_data()
    world.refuses(backup, "That backup needs another etcd_version")
    assert read_data() == data
    world.package("update", "--force", "--set=restore=", "--set=binaries=" + NEWER[0])
    world.await_value("second", 1)
    world.await_version("3.5")
    world.refuses(NEWER[1], "Let 3.5 run for 100 more changes", "binaries")
    world.refuses(PROGRAMS, "cannot take data of etcd 3.5", "binaries")
    world.package("update", "--force", "--set=restore=" + backup)
    world.await_value("first", 1)
    world.kubernetes.uninstall()


@needs_newer
def test_three_members_take_no_jump_of_versions(world):
    """The first refuses, and the others serve."""
    def refuses(binaries, version, value):
        before = {task["id"] for task in world.tasks().values()}
        world.refuses(binaries, "cannot take data of etcd " + version, "binaries")
        world.put(value)
        kept = world.healthy()
        assert len(kept) == 2 and {world.tasks()[host]["id"] for host in kept} < before
        return kept

    def last_failure():
        return world.marathon.get("/v2/apps/kubernetes/etcd")["app"]["lastTaskFailure"]["taskId"]

    def await_another_failure():
        failed = last_failure()
        wait_slowly(lambda: last_failure() != failed, 120, "another failure")

    for _ in range(2):
        world.add_machine()
    world.install("--set=servers=3")
    world.await_version("3.4")
    kept = refuses(NEWER[1], "3.4", "first")

    [host] = set(world.machines) - set(kept)  # nor does it join without data
    members = world.call(kept[0], "cluster/member/list")["members"]
    shutil.move(world.volume(host) / "etcd", world.cluster.path("lost"))
    await_another_failure()  # this one may have seen the data
    await_another_failure()
    assert "cannot take data of etcd 3.4" in world.failure("etcd")
    assert world.call(kept[0], "cluster/member/list")["members"] == members

    world.package("update", "--force", "--set=binaries=" + NEWER[0])
    world.await_value("first")
    world.await_version("3.5")
    for _ in range(101):  # as Kubernetes does by itself
        world.call(host, "kv/put", key="bA==")
    refuses(PROGRAMS, "3.5", "second")
    world.package("update", "--force", "--set=binaries=" + NEWER[1])
    world.await_value("second")
    world.await_version("3.6")
    refuses(NEWER[0], "3.6", "third")
    world.package("update", "--force", "--set=binaries=" + NEWER[1])
    world.await_value("third")
    world.kubernetes.uninstall()


def two_empty_members_found_nothing(world):
    """The one with the data is silent meanwhile. It has lost its quorum for good, and its task stays."""
    *lost, kept = world.healthy()
    task = world.tasks()[kept]["id"]
    world.network.split([world.machines[kept]])
    for host in lost:
        world.lose_data(host)
    world.await_words(lost[0], "They say: %s none blank,%s none blank\n" % tuple(lost))
    world.network.heal()
    for host in lost:
        world.await_words(host, "Waiting for a quorum of the others")
        assert not find_processes(ETCD, world.agents[host])
    wait_slowly(lambda: world.tasks()[kept]["healthCheckResults"][0]["consecutiveFailures"] > 13, 180, "many checks to fail")
    assert world.tasks()[kept]["id"] == task
    return kept


def test_three_members_stay_one_cluster(world):
    for _ in range(2):
        world.add_machine()
    world.install("--set=servers=3")
    its_ports_are_closed(world, world.a, world.a)
    world.put("first")
    world.await_value("first")
    backup = world.back_up()

    world.lose_data(world.a)  # the founder
    world.await_value("first")

    gone, new = world.healthy()[1], world.add_machine()
    agent = world.agents[gone].state()["id"]
    world.agents[gone].kill_machine()
    world.put("second")
    world.kubernetes.mesos(["agent", "gone", "--yes", agent])
    wait_slowly(lambda: new in world.healthy(), 120, "a member on the new agent")
    world.await_value("second")

    world.refuses("/no/such.db", "No agent of etcd has the file /no/such.db")
    world.put("third")
    world.package("update", "--force", "--set=restore=" + backup)
    world.await_value("first")
    assert all(list(world.volume(host).glob("former-*/etcd/member/wal")) for host in world.healthy())

    world.put("fourth")
    os.remove(backup)
    world.lose_data(world.a)  # it does not know that the restore is done
    world.await_value("fourth")
    world.package("update", "--set=restore=")
    world.await_value("fourth")

    shutil.copy(world.back_up(), world.volume(world.healthy()[-1]) / "mine.db")
    two_empty_members_found_nothing(world)
    world.package("update", "--set=restore=data/mine.db")
    world.await_value("fourth")
    world.kubernetes.uninstall()
