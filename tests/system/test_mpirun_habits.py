# SPDX-License-Identifier: Apache-2.0
"""mesos-mpirun as people use it: hostfiles with their own names, files that change, closed descriptors, copies that take long."""

import glob
import os
import resource
import shutil
import signal
import subprocess
import time

import pytest

from harness import PATIENCE, wait_for
from test_mpirun import MPIRUN, begin, check_gone, finish, interrupt_at_a_terminal, mpirun, read_ranks, wait_idle
from test_mpirun import find_any_program, make_programs, program  # noqa: F401 (fixtures)


def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return path


def wait_line(process, text):
    """Reads what it tells the user, up to that."""
    seen = ""
    while text not in seen:
        line = process.stderr.readline()
        assert line, "it ended: " + seen
        seen += line
    return seen


# ---- hostfiles ----

def test_hostfile_that_is_too_small(cluster, master, any_program):
    hosts = write(cluster.path("hosts"), "127.0.0.1 slots=2\nother:1\n")
    status, out, err = mpirun(cluster, "-n", "4", "--hostfile=" + hosts, any_program)
    assert (status, out) == (1, "")
    assert "-n asks for 4 ranks, and --hostfile=%s has 3" % hosts in err


def test_hostfile_with_names_that_nobody_has(cluster, master, agent, any_program):
    hosts = write(cluster.path("hosts"), "nobody\n127.0.0.1\n")
    process = begin(cluster, "-n", "4", "--hostfile=" + hosts, any_program)
    assert "there is for 2; of the hostfile these are not there, or have nothing free: nobody\n" in wait_line(process, "waiting")
    process.terminate()
    assert finish(process)[0] == 128 + signal.SIGTERM


def test_hostfile_with_short_names(cluster, master, any_program):
    cluster.start_agent(master, hostname="node1.example.com")
    hosts = write(cluster.path("hosts"), "Node1 slots=2\n")
    status, out, err = mpirun(cluster, "--copy=" + any_program, "--hostfile", hosts, any_program)
    assert status == 0, err
    assert "sum 1 ring 1\n" in out


# ---- files ----

def test_file_that_grows_while_the_job_waits(cluster, master, any_program):
    """The ranks get it as it is when they begin."""
    data = write(cluster.path("data"), "one\n")
    process = begin(cluster, "-n", "1", "--copy=" + data, "cat", "data")
    wait_for(lambda: master.state()["frameworks"], what="the job to wait")
    write(data, "one\ntwo\n")
    cluster.start_agent(master)
    assert finish(process)[:2] == (0, "one\ntwo\n")


def stop_fetcher(agent):
    """Stops the process that brings files to a sandbox of the agent, as soon as there is one."""
    def find():
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open("/proc/%s/comm" % pid, encoding="utf-8") as file:
                    if file.read() == "mesos-fetcher\n" and os.readlink("/proc/%s/cwd" % pid).startswith(agent.flags["work_dir"] + "/"):
                        return int(pid)
            except OSError:
                pass
        return None
    pid = wait_for(find, what="a fetcher")
    os.kill(pid, signal.SIGSTOP)
    return pid


def make_large_file(cluster):
    """Large enough for its fetcher to be met."""
    with open(cluster.path("large"), "wb") as file:
        file.truncate(256 << 20)
    return file.name


def test_files_that_take_too_long(cluster, master, any_program):
    agent = cluster.start_agent(master, executor_registration_timeout="3secs")
    process = begin(cluster, "-n", "1", "--copy=" + make_large_file(cluster), "true")
    stop_fetcher(agent)
    status, _, err = finish(process)
    assert status == 1
    assert "the files were not there in time, for which agents have --executor_registration_timeout" in err
    wait_idle(master)


@pytest.mark.soak
def test_files_that_take_longer_on_one_agent(cluster, master, any_program):
    """The other has waited for its order for longer than a fetcher bears silence."""
    agents = [cluster.start_agent(master, executor_registration_timeout="5mins") for _ in range(2)]
    process = begin(cluster, "-n", "2", "-ppn", "1", "--copy=" + make_large_file(cluster), "echo", "done")
    fetcher = stop_fetcher(agents[0])

    def has_begun():
        """An agent that has not asked for anything is given up after 45 s."""
        if any(os.path.getsize(path) for path in glob.glob("/proc/%d/cwd/*large*" % fetcher)):
            return True
        os.kill(fetcher, signal.SIGCONT)
        time.sleep(0.005)
        os.kill(fetcher, signal.SIGSTOP)
        return False

    wait_for(has_begun, what="the download to begin")
    time.sleep(75)
    assert process.poll() is None
    os.kill(fetcher, signal.SIGCONT)
    assert finish(process) == (0, "done\ndone\n", "")


def test_upgrade_while_the_job_waits(cluster, master, program):  # noqa: F811
    """The file of the program that runs is another one since."""
    path = cluster.path("mesos-mpirun")
    shutil.copy(MPIRUN, path)
    process = cluster.popen([path, "--master=" + master.address, "-n", "2", program], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    wait_for(lambda: master.state()["frameworks"], what="the job to wait")
    shutil.copy(MPIRUN, path + ".new")
    os.rename(path + ".new", path)
    cluster.start_agent(master)
    status, out, err = finish(process)
    assert status == 0, err
    assert "sum 1 ring 1\n" in out


# ---- a terminal ----

def test_interrupt_with_input_from_a_file(cluster, master, agent, programs):
    """^C reaches mpiexec by itself, and a second one would take the ranks' time to save what they have."""
    if "mpich" not in programs:
        pytest.skip("mpich is not installed")
    command = 'trap "sleep 0.5; echo saved; exit" INT; echo ready; while :; do sleep 0.1; done'
    text = interrupt_at_a_terminal(b"ready", 2, "--master=" + master.address, "--mpi=mpich", "-n", "2", "sh", "-c", command, has_input=False)
    assert text.count(b"saved") == 2, text
    wait_idle(master)


# ---- descriptors ----

def test_closed_input_and_output(cluster, master, agent, program):  # noqa: F811
    for closed in ("<&-", ">&-", "2>&-", "<&- >&- 2>&-"):
        done = subprocess.run(["sh", "-c", 'exec "$@" ' + closed, "sh", MPIRUN, "--master=" + master.address, "-n", "2", program],
                              capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
        assert done.returncode == 0, (closed, done.stderr)
        assert ("sum 1 ring 1\n" in done.stdout) == (">&-" not in closed.replace("2>&-", "")), closed


def test_limit_of_descriptors(cluster, master, agent, program):  # noqa: F811
    """Open MPI closes as many as there could be each time that it starts something: the user's limit may be a million."""
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    if limits[1] < 4096:
        pytest.skip("the limit is low already")
    process = begin(cluster, "-n", "2", program, "wait", preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1])))
    pids = read_ranks(process, 2)
    with open("/proc/%d/task/%d/children" % (process.pid, process.pid), encoding="ascii") as file:
        mpiexec = int(file.read().split()[0])
    assert resource.prlimit(mpiexec, resource.RLIMIT_NOFILE)[0] < 4096
    assert resource.prlimit(process.pid, resource.RLIMIT_NOFILE)[0] == limits[1]
    process.terminate()
    finish(process)
    check_gone(master, pids)
