# SPDX-License-Identifier: Apache-2.0
"""`mesos job logs` without shared homes."""

import json

import pytest

from harness import BIN
from slurm_cluster import SlurmCluster


@pytest.mark.root
def test_logs_fetch_a_file_that_only_the_node_has(cluster):
    slurm = SlurmCluster(cluster, 2, are_apart=True)  # Each node has its own /mnt.
    slurm.environment["PATH"] += ":" + BIN
    log = "/mnt/my log"
    assert slurm.shell(f"""submit -w n2 -o '{log}' --wrap='echo so far; touch began; sleep 1000'
        await '[ -e began ]'; mesos job logs 1""") == "1\nso far\n"
    running = json.loads(slurm.shell("mesos job logs 1 -o json"))
    assert running == {"taskId": running["taskId"], "index": 0, "file": log, "line": "so far"}
    assert slurm.shell("scancel 1; ended 1; mesos job logs 1 2>note | head -n 1; cat note") == "so far\nJob 2 fetches the file from n2\n"
    assert json.loads(slurm.shell("mesos job logs 1 -o json 2>/dev/null").splitlines()[0]) == running
    assert slurm.shell("""id=$(submit -W -w n2 -o '/mnt/$MESOS_JOB_INDEX' --wrap='head -c 300000 /dev/urandom | tee bytes')
        mesos job logs $id 2>/dev/null | cmp - bytes && echo equal""") == "equal\n"
    assert slurm.shell("""id=$(mesos job submit --wait --nodes=2 --stdout=/mnt/rank{rank} -- printenv MESOS_JOB_RANK 2>/dev/null)
        mesos job logs $id 2>/dev/null""") == "0\n1\n"

    said = slurm.shell("""id=$(submit -W -w n2 -o /mnt/out -e /mnt/err --wrap='echo cause >&2; exit 3'); mesos job info $id""")
    hint = said.partition("gets it with: ")[2].partition(")")[0]
    assert hint.startswith("mesos job logs ") and slurm.shell(hint + " 2>/dev/null") == "cause\n", said

    # A whole array would take a job for each of its tasks.
    array, error = slurm.shell("""id=$(submit -W -a 1,2 -w n2 -o '/mnt/my %a' --wrap='echo result')
        echo $id; mesos job logs $id""").split("\n", 1)
    assert "in a file on n2, which this machine lacks" in error and "fetches" not in error
    assert slurm.shell(error.partition("gets it with: ")[2].splitlines()[0]).endswith("result\n")
    assert slurm.shell(f"mesos job logs {array}_2 2>/dev/null") == "result\n"
    said = slurm.shell(f"srun -Q -w n2 truncate -s 101MB '/mnt/my 1'; mesos job logs {array}_1 | wc -c")
    assert "has over 100 MB" in said and "gets it with: srun" in said and said.endswith("\n0\n")
    for change in "touch -d 2001-01-01 '/mnt/my 2'", "chown nobody '/mnt/my 2'; touch '/mnt/my 2'", "rm '/mnt/my 2'":
        said = slurm.shell(f'srun -Q -w n2 sh -c "{change}"; mesos job logs {array}_2; echo $?')
        assert "n2 no longer has the job's file /mnt/my 2" in said and said.endswith("\n1\n"), change

    said = slurm.shell("""id=$(submit -w n2 -c 4 --wrap='touch began; sleep 1000'); await '[ -e began ]'
        mesos job logs 1; squeue -h -o %j; scancel $id""")
    assert "has not started" in said and "gets it with: srun" in said and said.endswith("\nwrap\n"), "no job stays behind"
