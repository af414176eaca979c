# SPDX-License-Identifier: Apache-2.0
"""mesos-mpirun with real MPI programs, in MPICH and Open MPI, on three agents."""

import glob
import os
import pty
import re
import shutil
import signal
import subprocess
import tempfile
import time

import pytest

import netns
from harness import BIN, PATIENCE, Cluster, find_port, is_running, wait_for

MPIRUN = os.path.join(BIN, "mesos-mpirun")
SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "mpi_program.c")
KINDS = ("mpich", "openmpi")
AGENTS = 3
CPUS = 2  # of each agent


@pytest.fixture(scope="module", name="programs")
def make_programs():
    """Kind of MPI to the program that was compiled for it."""
    with tempfile.TemporaryDirectory(prefix="meseta-mpi-") as directory:
        os.chmod(directory, 0o755)
        programs = {}
        for kind in KINDS:
            if shutil.which("mpicc." + kind) and shutil.which("mpiexec." + kind):
                programs[kind] = os.path.join(directory, "program-" + kind)
                subprocess.run(["mpicc." + kind, "-O2", "-o", programs[kind], SOURCE], check=True, timeout=120)
        yield programs


@pytest.fixture(params=KINDS)
def program(request, programs):
    if request.param not in programs:
        pytest.skip("%s is not installed" % request.param)
    return programs[request.param]


@pytest.fixture(name="any_program")
def find_any_program(programs):
    if not programs:
        pytest.skip("no MPI is installed")
    return next(iter(programs.values()))


@pytest.fixture
def agents(cluster, master):
    """Each at an address of its own."""
    made = [cluster.start_agent(master, wait=False, ip="127.0.0.%d" % i, hostname="127.0.0.%d" % i,
                                resources="cpus:%d;mem:2048;disk:1024" % CPUS) for i in range(1, AGENTS + 1)]
    for agent in made:
        cluster.wait_registered(agent, master)
    return made


def begin(cluster, *words, **options):
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True, **options}
    return cluster.popen([MPIRUN, "--master=" + cluster.masters[-1].address, *words], **options)


def finish(process, timeout=60):
    out, err = process.communicate(timeout=timeout * PATIENCE)
    # Open MPI says this when its child reaches exec first, as on a busy machine. The child has set its group by then.
    err = err and re.sub(r"(?m)^\[\S+\] plm:rsh: Warning: setpgid\(\d+,\d+\) failed in parent .*\n", "", err)
    return process.returncode, out, err


def mpirun(cluster, *words, **options):
    return finish(begin(cluster, *words, **options))


def wait_idle(master):
    """The master has everything back."""
    def is_idle():
        state = master.state()
        return not state["frameworks"] and all(s["used_resources"]["cpus"] == 0 for s in state["slaves"])
    wait_for(is_idle, 20, "the cluster to be idle")


def read_ranks(process, count):
    """Process ids by rank, from `wait`, as soon as all ranks have told theirs."""
    pids = {}
    while len(pids) < count:
        line = process.stdout.readline()
        assert line, "it ended: " + process.stderr.read()
        match = re.match(r"rank (\d+) is process (\d+)", line)
        if match:
            pids[int(match.group(1))] = int(match.group(2))
    return pids


def check_gone(master, pids):
    wait_for(lambda: not any(is_running(pid) for pid in pids.values()), 20, "the ranks to end")
    wait_idle(master)


def places_of(agents, out):
    """How many ranks told of a sandbox of each agent."""
    return [len(re.findall(r"^rank .* in %s/" % re.escape(agent.flags["work_dir"]), out, re.M)) for agent in agents]


# ---- what works ----

def test_sum_and_ring_on_three_agents(cluster, master, agents, program):
    status, out, err = mpirun(cluster, "-n", "6", program)
    assert status == 0, err
    assert "sum 15 ring 15\n" in out
    assert sorted(re.findall(r"^rank (\d) of 6 in %s$" % re.escape(os.getcwd()), out, re.M)) == list("012345")
    # Open MPI says so when a launcher begins sooner than it expects.
    assert re.sub(r"^.* plm:[rs]sh: Warning: setpgid.*\n", "", err, flags=re.M) == ""
    wait_idle(master)


def test_a_list_of_masters(cluster, master, agent, any_program):
    masters = "--master=127.0.0.1:%d,%s" % (find_port(), master.address)
    status, _, err = finish(cluster.popen([MPIRUN, masters, "-n", "2", any_program], stdout=subprocess.PIPE, stderr=subprocess.PIPE))
    assert status == 0, err


def test_copied_program(cluster, master, agents, program):
    """Ranks begin in their sandboxes, where the program and the files are."""
    folder = cluster.path("here")
    os.makedirs(os.path.join(folder, "data"))
    shutil.copy(program, os.path.join(folder, "ring"))
    with open(os.path.join(folder, "data", "a file"), "w", encoding="utf-8") as file:
        file.write("x" * 1000000)
    status, out, err = mpirun(cluster, "--copy=data/a file", "-n", "5", "-ppn", "2", "./ring", "sum", cwd=folder)
    assert status == 0, err
    assert "sum 10 ring 10\n" in out
    assert sorted(places_of(agents, out)) == [1, 2, 2]
    for place in re.findall(r"^rank .* in (.*)$", out, re.M):
        assert os.path.getsize(os.path.join(place, "data", "a file")) == 1000000
        assert os.access(os.path.join(place, "ring"), os.X_OK)


def test_hostfile_chooses_agents(cluster, master, agents, any_program):
    hosts = cluster.path("hosts")
    with open(hosts, "w", encoding="utf-8") as file:
        file.write("127.0.0.3 slots=2\n127.0.0.1:1\n")
    status, out, err = mpirun(cluster, "--copy=" + any_program, "--hostfile", hosts, any_program)
    assert status == 0, err
    assert places_of(agents, out) == [1, 0, 2]


def test_input_and_status_go_through(cluster, master, agents, program):
    done = subprocess.run([MPIRUN, "--master=" + master.address, "-n", "3", program, "input"], input="one\ntwo\n",
                          capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
    assert (done.returncode, done.stdout) == (0, "one\ntwo\n"), done.stderr
    status, out, err = mpirun(cluster, "-n", "4", program, "status", "2", "7")
    assert status == 7, err
    wait_idle(master)


def test_options_of_mpiexec(cluster, master, agents, program):
    option = ["-genv", "COLOUR", "red"] if program.endswith("mpich") else ["-x", "COLOUR=red"]
    status, out, err = mpirun(cluster, "-n", "3", "--mpi=" + program.rsplit("-", 1)[1], "--", *option, "sh", "-c",
                              "echo $COLOUR")
    assert (status, out) == (0, "red\n" * 3), err


def test_several_programs(cluster, master, agents, program):
    environment = {**os.environ, "OMPI_ALLOW_RUN_AS_ROOT": "1", "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM": "1"}
    alone = subprocess.run(["mpiexec." + program.rsplit("-", 1)[1], "-n", "1", "true", ":", "-n", "1", "true"],
                           env=environment, capture_output=True, timeout=60 * PATIENCE, check=False)
    if alone.returncode == -signal.SIGSEGV:  # Debian's Open MPI 5.0.7
        pytest.skip("this mpiexec crashes with several programs, also by itself")
    status, out, err = mpirun(cluster, "-n", "3", "--", "-n", "1", program, ":", "-n", "2", program)
    assert status == 0, err
    assert "sum 3 ring 3\n" in out


def test_agents_that_share_an_address(cluster, master, program):
    for _ in range(2):
        cluster.start_agent(master)
    status, out, err = mpirun(cluster, "-n", "4", program)
    assert status == 0, err
    assert "sum 6 ring 6\n" in out


def on_machine(machine):
    """Before a command, which then runs there, and sees a host name of its own."""
    return [*machine.prefix, "unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', machine.port]


@pytest.mark.root
def test_many_machines(program):
    """Agents, master and user on machines of their own."""
    if not netns.is_possible():
        pytest.skip("no network namespaces here")
    with netns.Network() as network:
        machines = [network.add() for _ in range(AGENTS + 1)]
        cluster = Cluster()
        try:
            master = cluster.start_master(prefix=machines[0].prefix, ip=machines[0].ip, hostname=machines[0].ip)
            for machine in machines[1:]:
                cluster.start_agent(master, prefix=on_machine(machine), ip=machine.ip, hostname=machine.ip)
            process = cluster.popen([*on_machine(machines[1]), MPIRUN, "--master=" + master.address, "--copy=" + program,
                                     "-n", "6", program], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
            status, out, err = finish(process)
            assert status == 0, err
            assert "sum 15 ring 15\n" in out
            assert places_of(cluster.agents, out) == [2, 2, 2]
        finally:
            complaints = cluster.close()
        assert not complaints, "\n".join(complaints)


# ---- what ends a job ----

def test_killed_rank(cluster, master, agents, program):
    """The last is alone on its agent: of several there, the hydra of Debian 13 may take a killed one for one that ended."""
    process = begin(cluster, "-n", "5", program, "wait")
    pids = read_ranks(process, 5)
    os.kill(pids[4], signal.SIGKILL)
    status, _, err = finish(process)
    assert status == (9 if program.endswith("mpich") else 137), err
    check_gone(master, pids)


def test_some_ranks_end(cluster, master, agents, programs):
    """If they were killed, MPICH may not say so: the user is told that the others go on."""
    if "mpich" not in programs:
        pytest.skip("mpich is not installed")
    process = begin(cluster, "-n", "4", "--mpi=mpich", "sh", "-c", "[ $PMI_RANK -gt 1 ] || exec sleep 1000")
    line = process.stderr.readline()
    assert re.match(r"mesos-mpirun: the ranks on 127\.0\.0\.\d have ended, and others go on", line)
    process.send_signal(signal.SIGINT)
    status, _, err = finish(process)
    assert status == 128 + signal.SIGINT, err
    wait_idle(master)


def test_killed_agent(cluster, master, agents, program):
    process = begin(cluster, "-n", "6", program, "wait")
    pids = read_ranks(process, 6)
    agents[1].kill()
    status, _, err = finish(process)
    assert status not in (0, None)
    assert "mesos-mpirun: the ranks on 127.0.0.2 are lost" in err
    wait_for(lambda: not any(is_running(pid) for pid in pids.values()), 20, "the ranks to end")


def test_killed_mpiexec(cluster, master, agents, program):
    process = begin(cluster, "-n", "6", program, "wait")
    pids = read_ranks(process, 6)
    with open("/proc/%d/task/%d/children" % (process.pid, process.pid), encoding="ascii") as file:
        os.kill(int(file.read().split()[0]), signal.SIGKILL)
    status, _, err = finish(process)
    assert status == 128 + signal.SIGKILL
    assert "mesos-mpirun: mpiexec was ended by signal 9 (Killed)" in err
    check_gone(master, pids)


def test_killed_itself(cluster, master, agents, program):
    process = begin(cluster, "-n", "6", program, "wait")
    pids = read_ranks(process, 6)
    process.kill()
    process.wait()
    wait_for(lambda: not any(is_running(pid) for pid in pids.values()), 20, "the ranks to end")
    for directory in glob.glob("/tmp/mesos-mpirun-%d-*" % process.pid):  # nobody was left to do it
        shutil.rmtree(directory)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_signals(cluster, master, agents, program, number):
    process = begin(cluster, "-n", "6", program, "wait")
    pids = read_ranks(process, 6)
    process.send_signal(number)
    status, _, err = finish(process)
    assert status == 128 + number, err
    check_gone(master, pids)


def interrupt_at_a_terminal(begun, count, *words, has_input=True):
    """Types ^C when `begun` has come so many times; what there was to read."""
    pid, terminal = pty.fork()
    if pid == 0:
        if not has_input:
            os.dup2(os.open("/dev/null", os.O_RDONLY), 0)
        os.execv(MPIRUN, [MPIRUN, *words])
    text = b""
    while text.count(begun) < count:
        text += os.read(terminal, 4096)
    os.write(terminal, b"\x03")
    try:
        while True:
            text += os.read(terminal, 4096)
    except OSError:  # its other end was closed
        pass
    assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 128 + signal.SIGINT, text
    os.close(terminal)
    return text


def test_interrupt_at_a_terminal(cluster, master, agents, program):
    """^C reaches mpiexec by itself."""
    text = interrupt_at_a_terminal(b"is process", 3, "--master=" + master.address, "-n", "3", program, "wait")
    check_gone(master, {i: int(p) for i, p in enumerate(re.findall(rb"is process (\d+)", text))})


# ---- room ----

def test_no_room(cluster, master, agents, any_program):
    status, out, err = mpirun(cluster, "-n", str(AGENTS * CPUS + 1), "--wait=3secs", any_program)
    assert (status, out) == (1, "")
    assert "waiting until there is room for 7 ranks; there is for 6" in err
    assert "there was no room for 7 ranks within 3secs" in err
    wait_idle(master)


def test_waits_for_room(cluster, master, agents, any_program):
    first = begin(cluster, "-n", "4", any_program, "wait")
    read_ranks(first, 4)
    second = begin(cluster, "-n", "4", any_program)
    assert "there is for 2" in second.stderr.readline()
    first.terminate()
    finish(first)
    status, out, err = finish(second)
    assert status == 0, err
    assert "sum 6 ring 6\n" in out


def test_two_that_each_need_more_than_half(cluster, master, agents, any_program):
    """Somebody else holds all while they come, and gives it back piece by piece: each may get what the other needs."""
    holder = cluster.scheduler(master)
    offers = [holder.take_offer(lambda o, name=agent.flags["hostname"]: o["hostname"] == name) for agent in agents]
    jobs = [begin(cluster, "-n", "4", any_program, "work", "100") for _ in range(2)]
    wait_for(lambda: len(master.state()["frameworks"]) == 3, what="both to come")
    for offer in offers:
        holder.decline([offer], refuse_seconds=3600)
        time.sleep(0.2)
    for job in jobs:
        status, out, err = finish(job, 120)
        assert status == 0, err
        assert out.startswith("rounds ")


# ---- bad input ----

def refuse(*words, **options):
    done = subprocess.run([MPIRUN, *words], capture_output=True, text=True, timeout=20 * PATIENCE, check=False,
                          stdin=subprocess.DEVNULL, **options)
    assert done.returncode == 1
    assert done.stdout == ""
    return done.stderr


def test_bad_input(cluster, any_program):
    master = "--master=127.0.0.1:1"
    assert "there was no master within 1secs" in refuse(master, "-n", "2", "--wait=1secs", any_program)
    assert "No program to run" in refuse(master, "-n", "4")
    assert "'-genv' is not an option of mesos-mpirun" in refuse(master, "-n", "4", "-genv", "A", "b", any_program)
    assert "--hostfile=/nowhere" in refuse(master, "--hostfile=/nowhere", any_program)
    assert "Cannot copy '/nowhere'" in refuse(master, "-n", "4", "--copy=/nowhere", any_program)
    assert "it is no file" in refuse(master, "-n", "4", "--copy=/tmp", any_program)
    assert "--mpiexec=/nowhere" in refuse(master, "-n", "4", "--mpiexec=/nowhere", any_program)
    assert "is neither MPICH's hydra nor Open MPI" in refuse(master, "-n", "4", "--mpiexec=/bin/true", any_program)
    assert "There is no mpiexec of Open MPI here" in refuse(master, "-n", "4", "--mpi=openmpi", any_program,
                                                           env={"PATH": "/nowhere"})
    hosts = cluster.path("hosts")
    with open(hosts, "w", encoding="utf-8") as file:
        file.write("a\nb:none\n")
    assert "line 2: 'none' is no number of ranks" in refuse(master, "--hostfile=" + hosts, any_program)


def test_program_that_is_not_there(cluster, master, agents, program):
    kind = program.rsplit("-", 1)[1]
    status, out, err = mpirun(cluster, "-n", "2", "--mpi=" + kind, "/nowhere/program")
    assert status not in (0, None)
    assert "/nowhere/program" in err
    wait_idle(master)


def test_proxy_that_is_not_there(cluster, master, agent, programs):
    """As on an agent without that MPI."""
    if "openmpi" not in programs:
        pytest.skip("openmpi is not installed")
    environment = {**os.environ, "OMPI_MCA_orte_launch_agent": "/nowhere/orted",
                   "PRTE_MCA_prte_launch_agent": "/nowhere/prted"}
    status, _, err = mpirun(cluster, "-n", "2", programs["openmpi"], env=environment)
    assert status not in (0, None)
    assert "is the same MPI installed there?" in err
    wait_idle(master)


def test_login_and_tls(cluster, certificates, any_program):
    """As mesos-execute has them."""
    credentials = cluster.path("credentials")
    with open(credentials, "w", encoding="utf-8") as file:
        file.write('{"credentials": [{"principal": "mpi", "secret": "s3cret"}]}')
    os.chmod(credentials, 0o600)
    master = cluster.start_master(environment=certificates.settings(), credentials=credentials,
                                  authenticate_http_frameworks=True, wait=False)
    cluster.start_agent(master, environment=certificates.settings(), wait=False)
    words = ["-n", "2", "--principal=mpi", "--copy=" + any_program, any_program]
    environment = {**os.environ, **certificates.client()}
    status, out, err = mpirun(cluster, "--secret=s3cret", *words, env=environment)
    assert status == 0, err
    assert "sum 1 ring 1\n" in out
    status, out, err = mpirun(cluster, "--secret=wrong", *words, env=environment)
    assert (status, out) == (1, "")
    assert "the master refused this framework" in err
