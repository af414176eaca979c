# SPDX-License-Identifier: Apache-2.0
"""Programs that speak to Slurm, from PyPI or Debian and unmodified, on three agents. What each does is in slurm_clients/."""

import os

import pytest

import harness
import netns
from slurm_cluster import SlurmCluster

HERE = os.path.dirname(os.path.abspath(__file__))
PROGRAMS = os.path.join(os.path.dirname(os.path.dirname(HERE)), ".venv-slurm", "bin")
PARSL = os.path.join(os.path.dirname(PROGRAMS), "parsl", "bin")  # on Debian's Python: tests/parsl.txt says why

# The command, and what it prints.
CLIENTS = {
    "submitit": ("python $FROM/with_submitit.py", "[1, 4, 9] True resumed\n[0, 1, 2] ['n1', 'n2', 'n3']\nCANCELLED\n"),
    "submitit-preempted": ("python $FROM/with_submitit_preempted.py", "(7, '1') True False\n"),
    # Hydra makes the folders for the output after sbatch has returned. On a busy machine, the jobs start before that.
    "hydra": (r"""printf '#!/bin/sh\n%s "$@" && sleep 1\n' $(which sbatch) > sbatch && chmod +x sbatch && PATH=$PWD:$PATH """
              "python $FROM/with_hydra.py --multirun hydra/launcher=submitit_slurm +x=2,3,4 >&2 && cat result-*", "4 0\n9 1\n16 2\n"),
    "snakemake": ("cp $FROM/Snakefile . && snakemake --executor slurm --jobs 2 --slurm-array-jobs=part --scheduler greedy "
                  "--slurm-init-seconds-before-status-checks=1 --seconds-between-status-checks=1 --default-resources slurm_account=main "
                  ">&2 && cat sum.txt", "0 on n in 2\n1 on n in 2\n"),
    "dask-jobqueue": ("python $FROM/with_dask.py", "10 dask-worker\n"),
    "batchspawner": ("python $FROM/with_batchspawner.py", "0 kernels\nstopped\n"),
    "parsl": ("PATH=$PARSL:$PATH python $FROM/with_parsl.py", "(42, '2') ['RUNNING']\n"),
    "toil": ("python $FROM/with_toil.py file:jobs --batchSystem=slurm --workDir=$PWD --coordinationDir=$PWD --batchLogsDir=$PWD "
             "--retryCount=0 --statePollingWait=1", "(42, True)\n"),
    "ipyparallel": ("python $FROM/with_ipyparallel.py | tail -n 1", "['0', '1']\n"),
    "pysqa": ("python $FROM/with_pysqa.py", "['running', 'pending']\nNone\n"),
    "psij": ("python $FROM/with_psij.py", "['COMPLETED', 'FAILED', 'CANCELED'] ['n1', 'n2', 'n3']\n"),
    "qtoolkit": ("python $FROM/with_qtoolkit.py", "[('qtoolkit', 102400, 1200)]\nSUCCESSFUL\n"),
    "torchx": ("python $FROM/with_torchx.py", "SUCCEEDED SUCCEEDED hello\n"),
    "batchtools": ("Rscript $FROM/with_batchtools.R", "4 9\n3 4\nTRUE TRUE 0\n"),
    "reportseff": ("sh $FROM/with_reportseff.sh", "State|TimeEff|CPUEff|MemEff\nCOMPLETED 1 1 1\nCANCELLED|---|---|0.0\n"
                   "PENDING|---|---|---\nJobName|State\nmeasured|COMPLETED\n"),
}

pytestmark = [pytest.mark.root, pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")]


@pytest.fixture(scope="module", name="shared")
def make_cluster():
    """In a network of its own, because some clients listen on all addresses or on fixed ports."""
    assert os.path.exists(PROGRAMS), "`make .venv-slurm/.ready` fetches the clients"
    with netns.Network():
        yield from harness.run_cluster()


@pytest.fixture(scope="module", name="slurm")
def start_slurm(shared):
    return SlurmCluster(shared, are_apart=True)


@pytest.mark.parametrize("client", CLIENTS)
def test_client(slurm, client):
    """Jobs may take their whole grace period to leave: a worker of Dask hangs if SIGTERM meets it while it closes."""
    command, expected = CLIENTS[client]
    output = slurm.shell("""{ %s; } 2>client.log || tail -n 40 *.log
        await '[ -z "$(squeue -h)" ]'""" % command, 120, PATH=PROGRAMS + ":" + slurm.environment["PATH"],
                         FROM=os.path.join(HERE, "slurm_clients"), PARSL=PARSL, TOIL_HISTORY="0", OPENBLAS_NUM_THREADS="1")
    assert output == expected
