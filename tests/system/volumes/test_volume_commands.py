# SPDX-License-Identifier: Apache-2.0
"""`mesos volume` with a real service, master and agents."""

import json
import os
import pathlib
import re
import signal
import subprocess

import pytest

from cli import AMBIGUOUS, DENIED, FAILED, NOT_FOUND, USAGE, Cli
from harness import wait_for
from lib.node_volumes import describe, make_tar
from marathon_service import Marathon
from secure import run_secure

secure = pytest.fixture(run_secure, name="secure")


class Site:
    """An open cluster with the nodes n1 and n2."""

    def __init__(self, cluster):
        self.cluster = cluster
        master = cluster.start_master(allocation_interval="50ms")
        self.agents = {name: cluster.start_agent(master, hostname=name, resources="cpus:2;mem:1024;disk:4096") for name in ("n1", "n2")}
        self.service = Marathon(cluster, master, mesos_role="services").start()
        self.mesos = Cli(cluster, master)
        wait_for(lambda: self.mesos.run("volume list").returncode == 0, what="the service")

    def deploy(self, name, *volumes, **more):
        app = {"id": name, "cmd": "echo started >>data/log; exec sleep 1000", "cpus": 0.1, "mem": 32,
               "container": {"type": "MESOS", "volumes": volumes}, **more}
        self.mesos("app deploy - --wait", input=json.dumps(app).encode())

    def info(self, name):
        return self.mesos.json(["volume", "info", name])

    def path(self, name):
        return pathlib.Path(self.info(name)["path"])

    def wait_starts(self, name, count):
        log = self.path(name) / "log"
        wait_for(lambda: log.exists() and log.read_text() == "started\n" * count, 30, f"start {count}")


@pytest.fixture
def site(cluster):
    return Site(cluster)


def test_the_life_of_a_named_volume(site):
    mesos = site.mesos
    assert mesos("volume create data --size=0.5Gi --node=n1") == "Created the volume data of 512MB on n1\n"
    mesos.fails("volume create data", FAILED, "exists already")
    mesos.fails("volume create big --size=1T", FAILED, "No node has")
    for size in "0", "10X", "G", "1.2.3", "9999T", "10Gb/s":
        mesos.fails("volume create odd --size=" + size, USAGE, "is no size")
    site.deploy("db", {"volume": "data", "containerPath": "data"})
    site.wait_starts("data", 1)
    assert re.search(r"Disk: +512MB/\S+ \(512MB reserved for volumes\)", mesos("node info n1"))
    assert mesos.json("node info n1")["volume_resources"]["disk"] == 512
    assert "data at data" in mesos("app info db")
    first, original = site.path("data"), site.info("data")["id"]
    (first / "rows").write_bytes(os.urandom(3 << 20))
    assert mesos.rows("volume ls") == [
        {"NAME": "data", "USER": "root", "NODE": "n1", "SIZE": "512MB", "USED": "3MB", "STATE": "ready", "MOUNTED BY": "/db"}]

    mesos.fails("volume resize data 2", FAILED, "holds 3.0 MB")
    for size, megabytes in ("1GB", 1024), ("100", 100):
        mesos("volume resize data " + size)
        assert site.info("data")["size"] == megabytes
    assert (first / "log").read_text() == "started\n"
    archive = site.cluster.path("data.tar.gz")
    assert "--live" in mesos.fails("volume export data " + archive, FAILED, "mounted by /db")
    mesos("volume export --live data " + archive)
    mesos.fails("volume export --live data " + site.cluster.path("data.tar.zst"), USAGE, "For zstd")
    mesos.fails("volume rm --yes data", FAILED, "mounted by /db")

    assert b"it has volumes" in mesos.run("node drain n1").stderr and b"1 persistent volume" in mesos.run("status --may-stop=n1").stdout
    said = mesos("volume move data n2")
    assert "Stopped until the move ends: /db" in said and said.endswith(f"mesos volume remove {original}\n")
    site.wait_starts("data", 2)
    assert (site.path("data") / "rows").read_bytes() == (first / "rows").read_bytes() and site.info("data")["node"] == "n2"
    assert "already" in mesos("volume move data n2")
    assert "All are spare copies" in mesos.fails("node remove n1", USAGE, "give --yes")
    mesos.fails("volume use " + original, FAILED, "Scale it to 0")
    assert "The volume data is kept" in mesos("app delete db --yes --wait")
    mesos.fails("volume inspect data@", AMBIGUOUS, original)
    mesos.fails("volume rm --yes dat", NOT_FOUND, "There is no volume 'dat'")

    second = site.path("data")
    mesos("volume use " + original[:-2])
    mesos("job submit --wait --cpus=0.1 --volume=data:in:ro --volume=results:out -- cp in/log out/")
    assert (site.path("results") / "log").read_text() == "started\n"
    mesos.fails("job submit --volume=/srv:/srv true", USAGE, "no directory")
    mesos.fails("volume rm --yes " + original, FAILED, "current copy")
    question = mesos.fails("volume rm data", USAGE, "give --yes")
    assert "the volume data on n1 (3MB of data)" in question and " on n2 (3MB of data)" in question
    mesos("volume rm --yes data")
    assert mesos("volume ls -q") == "results\n" and not first.exists() and not second.exists()

    mesos.fails("volume import data /no/such/file", USAGE, "Failed to open")
    cut = mesos.run("volume import data -", input=pathlib.Path(archive).read_bytes()[:100000])
    assert cut.returncode == FAILED and b"No volume was created" in cut.stderr, cut.stderr
    assert "Created the volume data of 1GB" in mesos("volume import data " + archive)
    assert (site.path("data") / "rows").stat().st_size == 3 << 20
    mesos.fails("volume import data " + archive, FAILED, "--replace")
    mesos("volume import --replace data -", input=mesos.run("volume export results -").stdout)
    assert os.listdir(site.path("data")) == ["log"]
    subprocess.run(["tar", "-C", site.path("data").parent, "-czf", archive, site.path("data").name], check=True)
    assert b"is now a directory inside the volume" in mesos.run("volume import --replace data " + archive).stderr


def test_a_volume_grows_for_its_own_export(site):
    mesos, archive = site.mesos, pathlib.Path(site.cluster.path("data.tar.gz"))
    mesos("volume create data --size=1")
    (site.path("data") / "rows").write_bytes(bytes(5 << 20))
    mesos(f"volume export data {archive}")
    whole, before = archive.read_bytes(), describe(site.path("data"))
    piped = mesos.run("volume import --replace data -", input=whole)
    assert piped.returncode == FAILED and b"mesos volume resize" in piped.stderr
    archive.write_bytes(whole[:-500])
    mesos.fails(f"volume import --replace data {archive}", FAILED, "cut off")
    assert site.info("data")["size"] == 1
    archive.write_bytes(whole)
    (site.path("data") / "rows").unlink()
    assert "has grown to 6MB" in mesos(f"volume import --replace data {archive}")
    assert describe(site.path("data")) == before


def test_new_volumes_avoid_the_node_that_has_some(site):
    """That node has the most room."""
    site.mesos("volume create large --size=2G --node=n1")
    for name in "ab":
        site.mesos(f"volume create {name} --size=1 --node=n2")
    assert site.mesos("volume create c --size=1").endswith("on n1\n")


def test_a_move_outlives_its_command_and_the_service(site):
    mesos, source = site.mesos, site.agents["n1"].process
    mesos("volume import data - --node=n1 --size=64", input=make_tar(("rows", b"1\n2\n")))
    before = describe(site.path("data"))

    def begin():
        process = mesos.popen(site.cluster, "volume move data n2")
        assert b"data from n1 to n2" in process.stdout.readline()
        return process

    source.send_signal(signal.SIGSTOP)
    try:
        follower = begin()
        mesos("volume move --cancel data")
        assert follower.wait(30) == FAILED and b"is still on n1. The move to n2 was cancelled" in follower.stderr.read()
        follower = begin()
        follower.send_signal(signal.SIGINT)
        assert follower.wait(30) != 0
        follower = begin()
        number = mesos("job submit --sandbox --cpus=0.1 --volume=data:in -- cat in/rows").strip()
        wait_for(lambda: "waits for its volume" in mesos("job info " + number), what="the job's reason")
        site.service.kill()
        site.service.start()
    finally:
        source.send_signal(signal.SIGCONT)
    assert follower.wait(60) == 0, follower.stderr.read()
    mesos("job wait " + number)
    assert mesos("job logs " + number) == "1\n2\n" and site.info("data")["node"] == "n2" and describe(site.path("data")) == before


def test_an_apps_own_volume(site):
    mesos = site.mesos
    site.deploy("db", {"containerPath": "data", "mode": "RW", "persistent": {"size": 10}})
    site.wait_starts("/db", 1)
    assert "restarts" in mesos("volume resize db 20M")
    site.wait_starts("/db", 2)
    before = site.info("/db")
    assert before["size"] == 20
    other = "n2" if before["node"] == "n1" else "n1"
    moved = mesos.json("volume move /db " + other)
    site.wait_starts("/db", 3)
    after = site.info("/db")
    assert (after["id"], after["node"], after["size"], moved["original"]) == (moved["volume"], other, 20, before["id"])
    assert site.service.tasks("db")[0]["host"] == other
    assert b"started\n" * 2 in mesos.run(["volume", "export", before["id"], "-"]).stdout
    mesos(["volume", "remove", "--yes", before["id"]])
    assert not os.path.exists(before["path"]) and mesos("volume list -q") == after["id"] + "\n"
    mesos("app scale db 0 --wait")
    mesos.fails("volume remove --yes db", NOT_FOUND, "give '/db'")
    mesos("volume remove --yes /db")
    wait_for(lambda: not os.path.exists(after["path"]), what="the agent to delete the files")


def test_two_members(secure):
    secure.start(agents=0, services=True, people=("ann", "bob", "vic"), master_flags={"allocation_interval": "50ms"},
                 service_flags={"mesos_role": "services"})
    for name in "n1", "n2":
        secure.join("agent", name=name).start_agent(hostname=name, resources="cpus:2;mem:1024;disk:4096")

    def run(who, script):
        done = secure.run(who, "bash", "-ec", "exec 2>&1; set -o pipefail\n" + script)
        return done.returncode, done.stdout

    wait_for(lambda: run("ann", "mesos volume create hers --node=n1")[0] == 0, 30, "her volume")
    status, said = run("ann", """mesos job submit --wait --sandbox --cpus=0.1 --volume=hers:data -- sh -c 'echo secret >data/file'
        mesos volume move hers n2; mesos volume export hers - | tar -xO""")
    assert status == 0 and said.endswith("secret\n"), said
    rows = json.loads(secure.mesos("ann", "volume", "list", "-o", "json"))
    assert [(row["user"], row["node"], row["used"] > 0) for row in rows] == [("ann", "n2", True), ("ann", "n1", True)]
    assert secure.mesos("bob", "volume", "list", "-q") == ""
    for words in "export hers -", "resize hers 2G", "move hers n1", "remove --yes hers", "use " + rows[1]["id"]:
        assert run("bob", "mesos volume " + words)[0] == NOT_FOUND
        assert run("vic", "mesos volume " + words)[0] in (DENIED, NOT_FOUND)
    assert run("vic", "mesos volume create mine")[0] == DENIED
    for words in "volume create hers", "volume import hers /dev/null", "job submit --sandbox --volume=hers:data true":
        status, said = run("bob", "mesos " + words)
        assert status != 0 and "another user's" in said, said
    assert "for another user" in run("bob", "mesos volume create gift --user=ann")[1]
    app = {"id": "db", "cmd": "true", "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "persistent": {"size": 10}}]}}
    assert "{volume: NAME, containerPath: PATH}" in secure.run("bob", "mesos", "app", "deploy", "-", stdin=json.dumps(app)).stderr
    assert "named volumes any more: hers." in secure.run("admin", "mesos", "node", "remove", "n2").stderr
    secure.mesos("ann", "volume", "remove", "--yes", "hers")
    assert not any(os.path.exists(row["path"]) for row in rows)
