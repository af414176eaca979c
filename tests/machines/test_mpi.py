# SPDX-License-Identifier: Apache-2.0
"""MPI across machines that share no files, in a cluster of `mesos cluster init`, as an ordinary user."""

import os
import re
import resource

import disks

KINDS = "mpich", "openmpi"


def check_ranks(machine, command):
    lines = machine.check("timeout -k 10 120 " + command, "ann").splitlines()
    assert {"m1", "m2", "sum 1 ring 1"} <= set(lines), lines


def check_limits(machine, login_node):
    """The machines cannot exceed the hard limits of this process, so the unit has to show the limit of locked memory."""
    assert machine.check("systemctl show --value -p LimitMEMLOCK mesos-slave") == "infinity\n"
    limits = login_node.check(f"srun -Q -w {machine.address} --propagate=NONE sh -c 'ulimit -Sn; ulimit -Hn'", "ann")
    soft, hard = map(int, limits.split())
    assert soft == 8192 and hard >= min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], 524288)


def test_both_mpis_span_machines(lab, tmp_path):
    m1, m2 = machines = lab.boot("m1"), lab.boot("m2")
    for machine in machines:
        machine.install("/srv/meseta/meseta-slurm_*.deb", "mpich", "openmpi-bin")
    m1.check("mesos cluster init; mesos user add ann")
    m2.check("mesos cluster join " + re.search(r"meseta1-\S+", m1.check("mesos cluster token agent")).group())
    m1.wait("squeue", "ann")
    for kind in KINDS:
        disks.run("mpicc." + kind, "-o", str(tmp_path / kind), os.path.join(disks.ROOT, "tests/system/mpi_program.c"))
        m1.put(str(tmp_path / kind), "/home/ann/")
        # Without the pause, MPICH 4.0 can hang in MPI_Finalize over TCP, also under its own mpiexec with ssh.
        program = f"sh -c 'hostname; exec ./{kind} pause'"
        check_ranks(m1, f"mesos-mpirun --mpi={kind} -n 2 -ppn 1 --copy={kind} {program}")
        m2.put(str(tmp_path / kind), "/home/ann/")
        check_ranks(m1, f"srun -N2 {'--mpi=pmix' if kind == 'openmpi' else ''} {program}")
    for machine in machines:
        check_limits(machine, m1)
