# SPDX-License-Identifier: Apache-2.0
"""The etcd of the catalogue's Kubernetes, without the rest: its members come and go, and it is backed up and restored."""

import base64
import glob
import json
import os
import pathlib
import shutil
import subprocess
import time

import pytest

import harness
import kubernetes_service
import kubernetes_world
from kubernetes_service import find_processes, wait_slowly

pytestmark = [*kubernetes_service.MARKS, pytest.mark.soak]
ETCD = r"\S+/etcd "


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

    def refuses(self, restore, words):
        self.package("update", "--force", "--no-wait", "--set=restore=" + restore)
        self.await_failure("etcd", words)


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

    def check(port, path):
        wait_slowly(lambda: gets("https", port, path, "--cert", "server.crt", "--key", "server.key"), 30, "an answer to a member")
        assert not gets("http", port, path) and not gets("https", port, path)

    ports = world.tasks()[host]["ports"]
    check(ports[1], "members")
    if len(ports) > 3:
        check(ports[3], "state")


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


def a_full_etcd_says_why_it_writes_no_backup(world):
    alarm = {"memberID": world.call(world.a, "cluster/member/list")["header"]["member_id"], "alarm": "NOSPACE"}
    assert world.call(world.a, "maintenance/alarm", action="ACTIVATE", **alarm)
    last = world.volume(world.a) / "backups/.last"
    os.utime(last, (time.time() - 7 * 3600,) * 2)
    world.await_words(world.a, "No backup is written: etcd has no quorum, or an alarm")
    last.touch()
    assert world.call(world.a, "maintenance/alarm", action="DEACTIVATE", **alarm)


def test_one_member_is_restored_once(world):
    world.install()
    its_ports_are_closed(world, world.a, "127.0.0.1")
    world.put("first")
    backup = world.back_up()
    world.put("second")
    regular = backups_rotate(world)
    a_full_etcd_says_why_it_writes_no_backup(world)
    world.put("third")

    pathlib.Path(backup + ".short").write_bytes(pathlib.Path(backup).read_bytes()[:-4096])
    world.refuses(backup + ".short", "cannot restore that backup")
    world.refuses("/no/such.db", "has no file /no/such.db")
    world.refuses("file:///no/such.db", "cannot download the backup")
    for name, scheme in ((backup + ".hers", ""), (backup + ".his", "file://")):
        os.chown(shutil.copy(backup, name), 65534, -1)
        world.refuses(scheme + name, f"{name} on the agent {world.a} belongs neither to root")
    world.package("update", "--force", "--set=restore=")
    world.await_value("third", 1)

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
