# SPDX-License-Identifier: Apache-2.0
"""mesos-mpirun with programs that don't say which MPI they are for."""

import os
import shutil
import subprocess

import pytest

from harness import PATIENCE, find_port
from test_mpirun import KINDS, MPIRUN, refuse

pytestmark = pytest.mark.skipif(not all(shutil.which("mpiexec." + kind) for kind in KINDS), reason="needs MPICH and Open MPI")


@pytest.mark.parametrize("kind", KINDS)
def test_path_and_input(cluster, master, agent, kind):
    """The MPI is that of `mpiexec`. All ranks have the caller's PATH, and their input ends."""
    folder = cluster.path("bin")
    os.mkdir(folder)
    with open(os.open(folder + "/mpiexec", os.O_WRONLY | os.O_CREAT, 0o755), "w", encoding="ascii") as file:
        file.write('#!/bin/sh\ntouch "$0.used-$#"\nexec mpiexec.%s "$@"\n' % kind)
    path = folder + ":" + os.environ["PATH"]
    script = 'echo "${OMPI_COMM_WORLD_RANK:+openmpi}${PMI_RANK:+mpich} [$(cat)] $PATH"'
    done = subprocess.run([MPIRUN, "--master=" + master.address, "-n", "2", "sh", "-c", script], input="x\n", capture_output=True, text=True,
                          env={**os.environ, "PATH": path}, timeout=20 * PATIENCE, check=False)
    assert done.returncode == 0, done.stderr
    assert sorted(done.stdout.splitlines()) == ["%s [] %s" % (kind, path), "%s [x] %s" % (kind, path)]
    assert len(os.listdir(folder)) == 3, "it was asked for its version, and then ran the job"


def test_nothing_says_which(tmp_path):
    for kind in KINDS:
        (tmp_path / ("mpiexec." + kind)).symlink_to(shutil.which("mpiexec." + kind))
    assert "give --mpi=mpich or --mpi=openmpi" in refuse("--master=127.0.0.1:%d" % find_port(), "--wait=1secs", "-n", "2", "script", env={"PATH": str(tmp_path)})
