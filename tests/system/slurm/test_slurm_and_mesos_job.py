# SPDX-License-Identifier: Apache-2.0
"""What `mesos job` shows of the jobs of sbatch and srun."""

import json

import pytest

from harness import BIN, wait_for
from slurm_cluster import SlurmCluster


@pytest.fixture
def slurm(cluster):
    slurm = SlurmCluster(cluster, 1)
    slurm.environment["PATH"] += ":" + BIN
    return slurm


def test_info_and_logs_read_the_files_of_sbatch(slurm):
    for options in "", "-a 3,4", "-J a -o d/%x-%u-%N-%4j-%J-%A-%a-%s-%2n-%t-%%-%q-%20j-% -e $PWD/e", r"-o 'a\%j'":
        info, logs = slurm.shell(f"""id=$(submit -W {options} --wrap='echo result; echo fatal >&2; exit 3')
            mesos job info $id; echo =====; mesos job logs $id""").split("=====\n")
        assert "\n    fatal\n" in info and "wrote nothing" not in info and logs.startswith("result\n"), options
    assert "wrote nothing" in slurm.shell("mesos job info $(submit -W --wrap=false)")
    assert "(its output went to srun" in slurm.shell("id=$(srun sh -c 'echo $SLURM_JOB_ID; false'); ended $id; mesos job info $id")
    assert "Could not open stdout" in slurm.shell("mesos job logs --stderr $(submit -W --no-requeue -o /dev/null/x --wrap=true)")


def test_info_names_the_script_and_its_directory(slurm):
    def info(script):
        here, *lines = slurm.shell(f"pwd; printf '#!/bin/sh\\n' >fit.sh; mesos job info $({script})").splitlines()
        fields = dict(line.split(None, 1) for line in lines if line.startswith(("Command:", "Directory:")))
        assert fields["Directory:"] == here
        return fields["Command:"].replace(here, ".")

    assert info("submit -H fit.sh") == "./fit.sh"
    assert info("submit -H --wrap=true") == "a script of sbatch"
    assert info("srun printenv SLURM_JOB_ID").endswith("printenv")
    wide = " ".join(slurm.shell("mesos job info $(submit -H -N2 --wrap=true)").split())
    assert "Nodes: 2 Each node: 1 cpus" in wide


def test_a_limit_that_is_extended_into_a_maintenance_window_gets_a_warning(slurm):
    slurm.shell("""submit -t 60 --wrap='touch began; sleep 1000'; await '[ -e began ]'
        mesos maintenance schedule n1 --start=2hrs --duration=1hrs""")
    for extend in "scontrol update JobId=1 TimeLimit=180", "mesos job update 1 --time=4hrs":
        wait_for(lambda extend=extend: "may still run on n1 when its maintenance begins" in slurm.shell(extend), what="the warning")
    wait_for(lambda: "may still run on n1" in slurm.shell("mesos status"), what="the problem")
    assert slurm.shell("scontrol update JobId=1 TimeLimit=90; scancel 1") == ""


def test_the_list_in_json_has_what_the_tables_have(slurm):
    slurm.shell("""echo '{"id": "1", "description": "x", "run": {"cmd": "true", "cpus": 0.1, "mem": 32}}' | mesos job add -""")
    before = json.loads(slurm.shell("mesos job list -o json"))
    job, run = json.loads(slurm.shell("submit --hold -J waits --wrap=true >/dev/null; mesos job list -o json"))
    assert [job] == before and slurm.shell("mesos job list -q") == "1\n"
    assert {key: type(run[key]) for key in job} == {key: type(value) for key, value in job.items()}
    assert (run["id"], run["description"], run["submittedRun"]["state"]) == ("run:1", "waits", "PENDING")
    slurm.shell("mesos job stop run:1; mesos job remove --yes run:1")
    assert json.loads(slurm.shell("mesos job info run:1 -o json"))["state"] == "PENDING"


def test_ranges_of_an_array_may_overlap(slurm):
    for given, stored, indices in (("1-9:2,2", "1-3,5-9:2", "1 2 3 5 7 9"), ("4,1-3,2-5,4", "1-5", "1 2 3 4 5"), ("7,1", "7,1", "1 7"),
                                   ("0-12:4,0-12:6,11", "0-4:4,6-8:2,11-12", "0 4 6 8 11 12")):
        number, listed = slurm.shell(f"id=$(submit -H -a {given} --wrap=true); echo $id; squeue -hr -j $id -o %K | xargs").split("\n", 1)
        assert listed.strip() == indices
        assert slurm.service.get("/v1/runs/" + number)["array"] == stored, "earlier releases load only ranges without overlap"
    assert slurm.shell("scancel '1_[1-7:2,2,3]'; squeue -hr -j 1 -o %K") == "9\n"
