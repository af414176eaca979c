# SPDX-License-Identifier: Apache-2.0
"""`mesos job submit --copy=DIR` and `mesos job fetch`, from a member's laptop."""

import base64
import gzip
import json
import os
import pathlib
import socket
import subprocess
import tarfile
import time

import pytest

import imaged
from cli import Cli
from harness import BIN, Scheduler, make_task, wait_for
from lib.node_volumes import make_tar
from marathon_service import Marathon
from registry import save
from secure import UIDS, Laptop, run_secure

secure = pytest.fixture(run_secure, name="secure")
HELPER = os.path.join(BIN, "mesos-job-files")
TRAIN = """#!/bin/sh
mkdir -p out; cksum < data/input > out/sum; echo $MESOS_JOB_ATTEMPT $MESOS_JOB_NODE_NAMES >> out/checkpoint
test $MESOS_JOB_ATTEMPT != 0 || exec sleep 1000
"""


class Lab:
    def __init__(self, secure, agents):
        secure.start(agents=agents, services=True, master_flags={"allocation_interval": "50ms"})
        self.secure, self.ann, self.home = secure, Laptop(secure, "ann").login(), pathlib.Path(secure.home("ann"))
        self.shell("mkdir -p work/data; head -c 3000000 /dev/urandom > work/data/input; cat > work/train; chmod +x work/train", stdin=TRAIN)

    def shell(self, script, **options):
        done = self.ann.run("sh", "-ec", script, **options)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def submit(self, *words):
        return self.ann.mesos("job", "submit", "--cpus=0.1", "--copy=work", *words).strip()

    def fails(self, *words):
        done = self.ann.run("mesos", *words)
        assert done.returncode != 0, done.stdout
        return done.stderr

    def show(self, job):
        return self.secure.request("admin", "GET", f"/v1/runs/{job}?embed=elements,definition", to=self.secure.service).json()

    def uploads(self):
        return [path for machine in self.secure.machines[1:]
                for path in pathlib.Path(machine.agent.flags["work_dir"]).glob("uploads/*/" + "?" * 32)]


def test_a_job_resumes_on_another_node(secure):
    lab = Lab(secure, 2)
    job = lab.submit("--hold", "--", "work/train")
    expected = lab.shell("cksum < work/data/input; rm -r work")
    assert "has not started" in lab.fails("job", "fetch", job)
    assert len(json.dumps(lab.show(job))) < 5000

    node = lab.show(job)["definition"]["upload"]["node"]
    secure[node].agent.stop()
    wait_for(lambda: "is down" in lab.show(job)["elements"][0].get("message", ""), 60, "the news of the node")
    lab.ann.mesos("job", "release", job)
    assert lab.show(job)["elements"][0]["reason"] == "FilesNodeDown"
    assert f"The node {node}, which has its files, is down" in lab.ann.mesos("job", "info", job)
    secure[node].agent.start()
    wait_for(lambda: lab.show(job)["elements"][0]["copies"] != [""], 60, "its start")

    results = lab.home / f"job-{job}"
    checkpoint = results / "out/checkpoint"
    wait_for(lambda: lab.ann.mesos("job", "fetch", job) and checkpoint.exists() and checkpoint.read_text(), 60, "a checkpoint")
    first = checkpoint.read_text().split()[1]
    secure.mesos("admin", "node", "drain", first, "--keep-tasks")
    secure.service.kill()
    wait_for(secure.service.launch().serves, 60, "the service")
    lab.ann.mesos("job", "requeue", job, "--wait")
    assert lab.ann.mesos("job", "fetch", job).startswith("Fetched 1 file ")
    checkpoint.write_text("mine")
    assert "out/checkpoint'. Name another directory, or give --replace" in lab.fails("job", "fetch", job)
    assert checkpoint.read_text() == "mine"
    assert lab.ann.mesos("job", "fetch", job, "--replace").startswith("Fetched 1 file ")
    assert checkpoint.read_text() == f"0 {first}\n1 {'a2' if first == 'a1' else 'a1'}\n"
    assert sorted(str(path.relative_to(results)) for path in results.rglob("*")) == [".mesos-fetched", "out", "out/checkpoint", "out/sum"]
    assert (results / "out/sum").read_text() == expected
    wait_for(lambda: not lab.uploads(), 60, "the removal of the upload")


def test_arrays_limits_and_other_members(secure):
    lab, agent = Lab(secure, 1), secure.agent
    lab.shell("echo more > extra; mkdir large; truncate -s 1025M large/file")
    job = lab.submit("-n", "6", "--copy=extra", "--wait", "--", "sh", "-c", "echo {index} $(stat -c %u train) $(cat extra) > result")
    lab.ann.mesos("job", "fetch", job, "all")
    lab.ann.mesos("job", "fetch", job + "_4", "work")
    assert (lab.home / "all/4/result").read_text() == (lab.home / "work/result").read_text() == f"4 {UIDS['ann']} more\n"
    assert "in the way" in lab.fails("job", "fetch", job + "_3", "work")  # another task's result stays
    assert "limit of 1 GB" in lab.fails("job", "submit", "--copy=large", "true")
    assert "only one directory" in lab.fails("job", "submit", "--copy=work", "--copy=all", "true")
    assert "no job 99" in lab.fails("job", "submit", "--copy=work", "--after=99", "true")
    wait_for(lambda: not lab.uploads(), 60, "the removal of the uploads")

    # More fetches than the node serves at once wait for their turn.
    large = lab.submit("--wait", "--", "sh", "-c", "head -c 20000000 /dev/zero > result")
    lab.shell(f"seq 8 | xargs -P8 -n1 mesos job fetch {large}; rm ?/result")

    # Only her own rights read her copy.
    upload = lab.show(job)["definition"]["upload"]
    store = pathlib.Path(agent.flags["work_dir"], "uploads/ann")
    (store / (upload["id"] + ".1.0/project/roots")).touch(0o600)
    assert f"cannot read, such as 'job-{job}_1/roots'" in lab.shell(f"mesos job fetch {job}_1 2>&1")
    assert sorted(os.listdir(lab.home / f"job-{job}_1")) == [".mesos-fetched", "extra", "result"]
    closed = lab.submit("--wait", "--", "sh", "-c", "ls out || { mkdir -p out/a; touch out/b out/c; chmod 0 out/[ab]; chmod 555 out; }")
    lab.ann.mesos("job", "requeue", closed, "--wait")
    assert lab.ann.mesos("job", "logs", closed) == "c\n"
    assert "'project/out/b' of the former attempt is left out" in lab.ann.mesos("job", "logs", "--stderr", closed)

    assert "another user" in secure.run("bob", "mesos", "job", "fetch", job).stderr
    assert [secure.request(who, "GET", f"/uploads?id={upload['id']}{more}", to=agent).status for who, more in (
        ("ann", ""), ("bob", ""), ("bob", "&owner=ann"), ("vic", "&owner=ann"), ("admin", "&owner=.."))] == [200, 404, 403, 403, 400]
    held = lab.submit("--hold", "true")
    upload = lab.show(held)["definition"]["upload"]
    for who in "bob", "stranger":
        assert secure.request(who, "GET", "/uploads/pull?owner=ann", to=agent, headers={"Meseta-Ticket": upload["id"]}).status in (401, 403)
        assert secure.request(who, "POST", "/uploads/keep", {**upload, "need": "none"}, to=agent).status in (401, 403)
    his = secure.request("bob", "POST", "/v1/runs", {"upload": upload, "run": {"cmd": "true"}}, to=secure.service).json()["number"]
    wait_for(lambda: "does not have the upload" in lab.show(his)["elements"][0].get("message", ""), 60, "the refusal")
    with socket.create_server(("127.0.0.1", 0)) as server, secure.acting_as("bob"):
        order = {**upload, "copy": "0.0", "home": {"name": "a1", "host": "127.0.0.1", "port": server.getsockname()[1]}}
        task = make_task("true", data=base64.b64encode(b"meseta-upload " + json.dumps(order).encode()).decode())
        scheduler = Scheduler(secure.leader.address, user="bob", principal="bob")
        scheduler.subscribe()
        try:
            scheduler.launch(scheduler.take_offer(timeout=60), [task])
            assert "only an admin may ask for an upload" in scheduler.wait_end(task["task_id"]["value"])["message"]
        finally:
            scheduler.close()

    filler = store / ("0" * 32)
    filler.touch()
    os.truncate(filler, 10 << 30)
    assert "The limits are 1000 and 10 GB" in lab.fails("job", "submit", "--copy=work", "true")
    filler.chmod(0o400)  # as after a failed job
    lab.ann.mesos("job", "cancel", held, lab.submit("--hold", "true"))
    wait_for(lambda: not lab.uploads(), 60, "the removal of the uploads")


def test_sbatch_on_a_laptop_points_to_copy(secure):
    lab, way_out = Lab(secure, 1), "`mesos job submit --copy=DIR`"
    assert way_out in lab.shell("! sbatch --copy=work --wrap=true 2>&1")
    said = lab.shell("mkdir local; cd local; sbatch -H --no-requeue --wrap=true 2>&1; rmdir ../local")
    assert way_out in said
    job = said.split()[-1]
    lab.shell(f"scontrol release {job}; ! mesos job wait {job}")
    assert way_out in lab.shell(f"mesos job logs {job} 2>&1") and way_out in lab.ann.mesos("job", "logs", "--stderr", job)
    assert way_out not in lab.shell("sbatch -H --chdir=. --wrap=true 2>&1") + secure.run("ann", "sbatch", "-H", "--wrap=true").stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="images need root")
def test_a_job_in_an_image_of_an_open_cluster(cluster, master, monkeypatch):
    save(cluster.path("images"), "base:1", [imaged.make_base()], Env=["PATH=/bin"], WorkingDir="/tmp")
    imaged.start_agent(cluster, master, cluster.path("images"))
    mesos, flag = Cli(cluster, master), "--service=" + Marathon(cluster, master).start().address
    monkeypatch.chdir(cluster.directory)
    os.mkdir("work")
    pathlib.Path("work/größe").write_text("7\n")
    pathlib.Path("work/large").write_bytes(b"x" * (65 << 20))  # more than an ordinary request may have
    for runtime, user in ("mesos", "root"), ("oci", "root"), ("oci", "nobody"):
        job = mesos(["job", "submit", flag, "--image=base:1", "--runtime=" + runtime, "--user=" + user, "--copy=work", "--wait",
                     "sh", "-c", "cat größe >> maß"]).strip()
        pathlib.Path("work/large").unlink(missing_ok=True)
        mesos(["job", "requeue", flag, job, "--wait"])
        mesos(["job", "fetch", flag, job])
        assert {path.name: path.read_text() for path in pathlib.Path("job-" + job).glob("[!.]*")} == {"maß": "7\n7\n"}


def test_results_stay_in_their_directory(tmp_path):
    inside, outside = tmp_path / "inside", tmp_path / "outside"
    inside.mkdir()
    outside.mkdir()
    (outside / "file").write_text("mine")

    def place(*entries, cut=None):
        archive = gzip.compress(make_tar(*entries))[:cut]
        return subprocess.run([HELPER, "place", inside, "replace"], input=archive, capture_output=True, check=False).returncode

    link = ("link", {"type": tarfile.SYMTYPE, "linkname": str(outside)})
    assert place(("../../../outside/file", {})) and place((str(outside / "file"), {})) and place(link, ("link/file", {}))
    assert place(link, ("hard", {"type": tarfile.LNKTYPE, "linkname": "link/file"})) and place(("file", {}), cut=-4)
    assert os.listdir(inside) == []
    assert place(link, ("tool", {"mode": 0o4755, "uid": 7})) == place(("link/file", {}), ("link/new", {})) == 0
    assert {path.name: path.read_text() for path in outside.iterdir()} == {"file": "mine"}
    assert ((inside / "tool").stat().st_mode & 0o7000, (inside / "tool").stat().st_uid) == (0, os.geteuid())


def test_only_expired_uploads_are_swept(tmp_path):
    fresh, expired, cut = (tmp_path / "ann" / (digit * 32) for digit in "123")
    for path, size in (fresh, "4"), (expired, "4"), (cut, "5"):
        subprocess.run([HELPER, "put", path, size], input=b"data", capture_output=True, check=path != cut)
    os.utime(expired, (0, time.time() - 60))
    (tmp_path / "ann/gone.0.0").symlink_to(tmp_path / "none")
    (tmp_path / "ann/there.0.0").symlink_to(tmp_path)
    subprocess.run([HELPER, "sweep", tmp_path], check=True)
    assert sorted(os.listdir(tmp_path / "ann")) == [fresh.name, "there.0.0"]


def test_spare_uploads_go_only_if_that_makes_room(tmp_path):
    def put(size):
        return subprocess.run([HELPER, "put", tmp_path / ("f" * 32), str(size)], input=b"x" * size, capture_output=True, check=False)

    needed, older, newer = (tmp_path / (digit * 32) for digit in "123")
    for path, size, mode, until in (needed, (10 << 30) - 6, 0o600, 1), (older, 3, 0o400, 2), (newer, 3, 0o400, 3):
        path.touch()
        os.truncate(path, size)
        os.utime(path, (0, time.time() + 60 * until))
        path.chmod(mode)
    refused = put(7)
    assert refused.returncode != 0 and b"The limits are" in refused.stdout + refused.stderr
    assert older.exists() and newer.exists()
    assert put(3).returncode == 0
    assert not older.exists() and newer.exists()
