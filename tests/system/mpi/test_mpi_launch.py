# SPDX-License-Identifier: Apache-2.0
"""srun and mesos-mpirun make one MPI job of programs whose executables do not name their MPI."""

import os
import shutil

import pytest

import netns
from harness import BIN
from slurm_cluster import SlurmCluster

HERE = os.path.dirname(os.path.abspath(__file__))
BUILD = f"mpicc.mpich -o program {HERE}/../mpi_program.c\n"
pytestmark = [pytest.mark.root, pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces"),
              pytest.mark.skipif(not all(map(shutil.which, ["mpicc.mpich", "mpicc.openmpi", "gfortran"])),
                                 reason="needs both MPIs and gfortran")]


@pytest.fixture
def slurm(cluster):
    with netns.Network():
        slurm = SlurmCluster(cluster, 2, are_apart=True)
        slurm.environment.update(UCX_TLS="self,sm", OMPI_MCA_mpi_yield_when_idle="1", OMPI_MCA_oob_tcp_if_include="lo",
                                 OMPI_MCA_btl_tcp_if_include="lo", OMPI_MCA_btl="self,tcp", OMPI_MCA_pml="ob1")
        yield slurm


@pytest.mark.parametrize("kind", ["mpich", "openmpi"])
def test_a_fortran_program_is_one_job(slurm, kind):
    assert slurm.shell(f"""mpif90.{kind} -o ranks {HERE}/ranks.f90
        srun -Q -N2 -n2 ./ranks | sort | xargs
        {BIN}/mesos-mpirun --master=$MESOS_MASTER --ip=127.0.0.1 -n 2 ./ranks 2>errors | sort | xargs""") == "0/2 1/2\n" * 2


def test_mpich_works_behind_any_wrapper(slurm):
    """Python closes the descriptors of its child. A task's own srun and mpirun start separate MPI jobs."""
    assert slurm.shell(BUILD + """cat > job <<'END'
#!/bin/sh
srun python3 -c 'import subprocess; [subprocess.run(["./program", "sum"], check=True) for _ in "12"]'
srun -n2 --mpi=none env ./program sum
srun -n2 sh -c '[ $SLURM_PROCID = 1 ] || { srun -N1 -n1 env ./program sum; mpirun.mpich -launcher fork -n 2 ./program sum; }'
END
        sbatch -Q -W -N2 -n3 -o out job >/dev/null; echo $?; grep -v ^rank out""").splitlines() == [
            "0", *["sum 3 ring 3"] * 2, *["sum 0 ring 0"] * 3, "sum 1 ring 1"]


def test_open_mpi_behind_a_wrapper_fails_and_names_the_option(slurm):
    """A task's own mpirun still works."""
    wrapper = """python3 -c 'import subprocess; subprocess.run("./ranks")'"""
    error, rest = slurm.shell(f"""mpif90.openmpi -o ranks {HERE}/ranks.f90
        srun -Q -N2 -n2 {wrapper} || echo failed
        srun -Q -N2 -n2 --mpi=pmix {wrapper} | sort | xargs
        srun -Q -n2 sh -c '[ $SLURM_PROCID = 1 ] || mpirun.openmpi --allow-run-as-root --oversubscribe -n 2 ./ranks' | sort | xargs
        """).partition("failed\n")[::2]
    assert "Give --mpi=pmix" in error and "0/1" not in error, error
    assert rest == "0/2 1/2\n" * 2


def test_ranks_do_not_wait_for_a_task_that_is_gone(slurm):
    output = slurm.shell(BUILD + """srun -Q -N2 sh -c '[ $SLURM_PROCID = 1 ] || exec ./program sum' || echo failed""")
    assert "MPI ranks wait for task 1, which has exited" in output and "--mpi=none" in output and output.endswith("failed\n")
    output = slurm.shell(BUILD + """srun -Q -N2 sh -c './program wait & echo $! > pid.$SLURM_PROCID; wait; sleep 1000' > out &
        await '[ $(grep -c process out) = 2 ] && test -s pid.1'; kill -9 $(cat pid.1); wait $! || echo failed""")
    assert "rank 1 exited without MPI_Finalize" in output and output.endswith("failed\n")


@pytest.mark.parametrize("mpi", ["pmi2", "pmix"])
def test_srun_fails_if_a_step_of_mpiexec_is_cut_short(slurm, mpi):
    """The ranks exit with 0 on SIGTERM, as a program does that saves a checkpoint. So does their mpiexec."""
    assert slurm.shell(r"""echo 'trap "exit 0" TERM; touch began.$SLURM_PROCID; until [ -e stop ]; do sleep 0.1; done' > step
        echo 'trap : TERM; sh -c "echo \$\$ > pid; exec srun --mpi=$MPI $*" && touch published; echo $? > status' > job
        try() {
            rm -f began.* status published; id=$(submit -N2 -o out --wrap="exec sh job $1 sh step"); await "ls began.$2"
            eval "$3"; ended $id; echo $(cat status; ls published 2>/dev/null)
        }
        try -N2 '0 began.1' 'scancel $id'
        try '-N1 -r0' 0 'scancel $id'
        try '-N1 -r1' 0 'scancel $id'
        try '-N1 -r1' 0 '$MESOS -q job signal TERM $id'
        try -N2 '0 began.1' 'kill $(cat pid)' | sed 's/^[1-9][0-9]*$/failed/'
        try '-N2 --time=0:01' 0 : | sed 's/^[1-9][0-9]*$/failed/'
        try -N2 '0 began.1' 'touch stop'""", 120, MPI=mpi, MESOS=BIN + "/mesos").splitlines() == [
            *["143"] * 4, "failed", "failed", "0 published"]


def test_the_pmi_port_serves_only_the_tasks(slurm):
    assert slurm.shell(r"""cat > client.py <<'END'
import os, socket
address, own = ("127.0.0.1", int(os.environ["PMI_PORT"].split(":")[1])), int(os.environ["PMI_ID"])
def ask(text):
    with socket.create_connection(address) as connection:
        try:
            connection.sendall(text.encode())
            return next((line for line in connection.makefile() if "finalize" in line), "closed").strip()
        except ConnectionError:
            return "closed"
idle = [socket.create_connection(address) for _ in range(40)]
greeting = "cmd=initack pmiid=%d\ncmd=finalize\n"
print(ask("cmd=finalize\n"), ask("x" * 4096), ask(greeting % own), *{ask(greeting % (own ^ 1 << 20)) for _ in range(16)})
print(ask(greeting % own))
os.setuid(65534)
print(ask(greeting % own))
END
        srun -Q -N2 sh -c '[ $SLURM_PROCID = 0 ] || python3 client.py'""") == (
            "closed closed cmd=finalize_ack closed\ncmd=finalize_ack\nclosed\n")
