# SPDX-License-Identifier: Apache-2.0
"""The output files of sbatch and of `mesos job submit --stdout` keep their lines when a job opens /dev/stderr again."""

import os
import pathlib

import pytest

import imaged
import leftovers
import runs
from harness import BIN, wait_for, wait_for_text
from marathon_service import Marathon
from registry import save
from slurm_cluster import SlurmCluster

REOPENS = "echo 1; echo 2 >&2; echo 3 >/dev/stdout; echo 4 >/dev/stderr; echo 5"


@pytest.fixture
def slurm(cluster):
    slurm = SlurmCluster(cluster, 2)
    slurm.environment["PATH"] += ":" + BIN
    return slurm


def test_sbatch(slurm):
    assert slurm.shell(f"""
        submit -W -o both --wrap='{REOPENS}' >/dev/null; xargs <both
        submit -W -o both --open-mode=append --wrap='echo 6 >/dev/stdout; sleep 0.3; echo 7' >/dev/null; xargs <both
        submit -W -N2 -o out -e err --wrap='{REOPENS}; ls -l /proc/$$/fd | grep -c socket' >/dev/null; xargs <out; xargs <err
        submit -W -o large --wrap='seq 300000' >/dev/null; seq 300000 | cmp - large""").splitlines() == [
            "1 2 3 4 5", "1 2 3 4 5 6 7", "1 3 5 0", "2 4"]


def test_job_submit(slurm):
    """These start without a shell, with a shell, and through the executor."""
    assert slurm.shell(f"""
        run() {{ mesos job submit --wait -c 0.1 "$@" >log 2>&1 || cat log; }}
        echo old >both; run --stdout=both -- sh -c '{REOPENS}'; xargs <both
        run --stdout=out --stderr=err --env=odd.name=1 -- sh -c '{REOPENS}; env | grep -c PREPARE; true'; xargs <out; xargs <err
        run --stdout=rank{{rank}} --nodes=2 -- sh -c '{REOPENS}'; xargs <rank0; xargs <rank1""").splitlines() == [
            "1 2 3 4 5", "1 3 5 0", "2 4", "1 2 3 4 5", "1 2 3 4 5"]


@pytest.mark.skipif(os.geteuid() != 0 or not leftovers.has_cgroups(), reason="needs root and cgroups")
def test_in_an_image_and_with_the_rights_of_the_user(cluster, master):
    os.chmod(cluster.directory, 0o755)
    save(cluster.path("images"), "plain:1", [imaged.make_base()])
    agent = imaged.start_agent(cluster, master, cluster.path("images"), isolation="filesystem/linux,namespaces/pid")
    service = Marathon(cluster, master).start()
    runs.submit(service, REOPENS, stdout="log", run={"user": "nobody", "ucr": {"image": {"id": "plain:1"}}})
    assert runs.wait_ended(service, 1)[0]["state"] == "COMPLETED"
    sandboxes = pathlib.Path(agent.flags["work_dir"])
    assert next(sandboxes.glob("slaves/*/frameworks/*/executors/*/runs/latest/log")).read_text().split() == list("12345")

    home = pathlib.Path(cluster.path("home"))
    home.mkdir()
    home.chmod(0o777)
    runs.submit(service, "echo began; sleep 1000", stdout=str(home / "log"), run={"user": "nobody"})
    wait_for_text(home / "log", "began")
    # A program may print before the agent has heard that its launch succeeded.
    pid = wait_for(lambda: next((one["status"].get("executor_pid") for one in agent.get("/containers").json()
                                 if one["executor_id"].startswith("Run.2.")), None), 20, "the second job's pid")
    status = pathlib.Path("/proc/%d/status" % pid).read_text()
    assert "Uid:\t0\t65534\t0\t65534\n" in status and "CapEff:\t0000000000000020\n" in status, "only the right to kill"


@pytest.mark.root
def test_a_job_whose_file_cannot_take_its_output_fails(cluster, master):
    full = cluster.path("full")
    os.mkdir(full)
    cluster.start_agent(master, prefix=["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=4k none "$0" && exec "$@"', full])
    service = Marathon(cluster, master).start()
    runs.submit(service, "seq 5000; true", stdout=full + "/log")
    element = runs.wait_ended(service, 1)[0]
    assert element["state"] == "FAILED" and "output was lost" in element["message"]
