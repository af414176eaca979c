# SPDX-License-Identifier: Apache-2.0
"""srun and mesos-mpirun have connections of their own. In a secure cluster these take only TLS."""

import os
import re
import shutil
import socket
import struct
import subprocess

import pytest

from harness import PATIENCE

PIPES = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
WAIT = "; until [ -e %s/done ]; do sleep 0.1; done"


def let_end(secure, process):
    secure.run("ann", "touch", "done")
    errors = process.communicate(timeout=30 * PATIENCE)[1]
    assert process.returncode == 0, errors


def test_a_node_refuses_the_srun_of_an_earlier_release(secure):
    secure.start(services=True, people=("ann",))
    srun = secure.popen("ann", "srun", "-Q", "sh", "-c", "echo $MESOS_SLURM_NODES" + WAIT % secure.home("ann"), **PIPES)
    name = srun.stdout.readline().strip()
    assert name.startswith("@mesos-slurm-"), srun.communicate()
    hello = struct.pack(">III", 1, 0, 16)
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(30 * PATIENCE)
        connection.connect("\0" + name[1:])
        connection.sendall(hello + bytes(16))
        with connection.makefile("rb") as answer:
            assert len(answer.read(100)) <= len(hello) + 16, "the end, and no proof"
    let_end(secure, srun)


@pytest.mark.skipif(not shutil.which("mpiexec.mpich"), reason="needs MPICH")
def test_a_member_runs_mpi_and_her_files_travel_by_tls(secure):
    secure.start(people=("ann",))
    with open(os.path.join(secure.home("ann"), "data"), "w", encoding="ascii") as file:
        file.write("marked")
    script = "echo $(id -un) $(cat data) $(grep Downloading stderr)" + WAIT % secure.home("ann")
    mpirun = secure.popen("ann", "mesos-mpirun", "--mpi=mpich", "-n", "1", "--cpus=0.1", "--mem=64MB", "--copy=data", "sh", "-c", script,
                          **PIPES)
    line = mpirun.stdout.readline()
    assert line.startswith("ann marked "), mpirun.communicate()
    links = re.findall(r"'(\w+)://([^/]+)(/[^#']+)", line)
    assert [scheme for scheme, _, _ in links] == ["https", "https"]
    answer = secure.request_plainly(0, links[0][1], "GET", links[0][2])
    assert answer.status == 426 and "marked" not in answer.text
    let_end(secure, mpirun)
