# SPDX-License-Identifier: Apache-2.0
"""srun and mesos-mpirun have connections of their own. In a secure cluster these take only TLS."""

import os
import pathlib
import re
import shutil
import socket
import struct
import subprocess

import pytest

from harness import PATIENCE, find_port, wait_for

PIPES = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
WAIT = "; until [ -e %s/done ]; do sleep 0.1; done"
needs_mpich = pytest.mark.skipif(not shutil.which("mpiexec.mpich"), reason="needs MPICH")


def let_end(secure, process):
    secure.run("ann", "touch", "done")
    errors = process.communicate(timeout=30 * PATIENCE)[1]
    assert process.returncode == 0, errors
    return errors


def test_a_node_refuses_an_srun_without_tls(secure):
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
            assert len(answer.read(100)) <= len(hello) + 16, "the end, and no handshake"
    let_end(secure, srun)


@needs_mpich
def test_mpich_gets_no_key_to_send_and_a_rank_still_starts_steps(secure):
    def make_flags(hostname):  # MPICH takes equal names for one node
        return {"hostname": hostname, "resources": "cpus:2;mem:1024;disk:1024;ports:[{0}-{0}]".format(find_port())}

    secure.start(services=True, people=("ann",), agent_flags=make_flags("localhost"))
    secure.join("agent").start_agent(**make_flags("127.0.0.1"))
    # On a real second machine, the first node's file is out of reach.
    rank = """env > variables$PMI_RANK; [ $PMI_RANK = 1 ] || exit 0
        stat -c %a $MESOS_SLURM_KEY_FILE_1; cp $MESOS_SLURM_KEY_FILE_1 key; echo $MESOS_SLURM_KEY_FILE_1 > path
        export MESOS_SLURM_KEY_FILE_0=/nowhere; srun --mpi=none -N1 -n1 echo inner < /dev/null
        MESOS_SLURM_KEY_FILE_1=/nowhere srun true 2>&1"""
    script = 'env > variables; srun --mpi=pmi2 sh -c "$RANK"; true'
    done = secure.run("ann", "sbatch", "-W", "-N2", "--mem=100M", "-o", "out", "--wrap", script,
                      environment={"RANK": rank, "MESOS_SLURM_KEY": "of the job that submits"})
    home = pathlib.Path(secure.home("ann"))
    output = (home / "out").read_text()
    assert done.returncode == 0 and output.startswith("600\ninner\n") and "Only the processes of job" in output, (done, output)
    key = (home / "key").read_text()
    assert len(key) == 32 and not [name for name in ("variables", "variables0", "variables1") if key in (home / name).read_text()]
    wait_for(lambda: not os.path.exists((home / "path").read_text().strip()), what="the key's removal")


@needs_mpich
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
    assert "unencrypted" not in let_end(secure, mpirun)
    done = secure.run("ann", "mesos-mpirun", "--master=" + secure.machines[0].door.address, "--mpi=mpich", "-n", "1", "--cpus=0.1",
                      "--mem=64MB", "true")
    assert done.returncode == 0 and "files travel unencrypted" in done.stderr, done
