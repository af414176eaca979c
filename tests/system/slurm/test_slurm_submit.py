# SPDX-License-Identifier: Apache-2.0
"""What sbatch, salloc and srun do beyond slurm_scripts.txt: GPUs, the queue's options, terminals, and the heads of public scripts."""

import os
import pty
import pwd
import re
import select
import shutil
import signal
import subprocess
import time

import pytest

import harness
from harness import PATIENCE, find_port, wait_for
from proxy import Proxy
from slurm_cluster import SlurmCluster

shared = pytest.fixture(scope="module")(harness.run_cluster)
USER = pwd.getpwuid(os.getuid()).pw_name


@pytest.fixture(scope="module", name="slurm")
def start_slurm(shared):
    """n1 has no GPUs. Those of g1 and g2 are only counted, so they need no driver."""
    slurm = SlurmCluster(shared, 1)
    for i, kind in ((1, "a100"), (2, "v100")):
        ports = ",".join("%d-%d" % (port, port) for port in {find_port() for _ in range(3)})
        slurm.agents.append(shared.start_agent(slurm.master, ip="127.0.0.%d" % (i + 10), hostname="g%d" % i, attributes="gpu_type:" + kind,
                                               resources="cpus:8;mem:16384;disk:1024;gpus:4;ports:[%s]" % ports))
    slurm.environment["GPU_NOTES"] = " ".join(os.path.join(agent.flags["runtime_dir"], "gpus") for agent in slurm.agents[1:])
    slurm.shell("""await '[ $(sinfo -h -N -p batch | wc -l) = 3 ]'""")
    return slurm


def lines(text):
    return [line.strip() for line in text.strip("\n").splitlines()]


class Terminal:
    """A command whose controlling terminal is ours."""

    def __init__(self, slurm, *command, **variables):
        self.ours, theirs = pty.openpty()
        self.process = subprocess.Popen(["setsid", "--ctty", *command], stdin=theirs, stdout=theirs, stderr=theirs,
                                        env={**slurm.environment, **variables}, cwd=slurm.cluster.directory)
        slurm.cluster.others.append(self.process)
        self.theirs, self.seen = theirs, b""

    def expect(self, *texts):
        """Waits for these in turn. Returns what came before the last."""
        def has_shown(text):
            self.seen += os.read(self.ours, 4096) if select.select([self.ours], [], [], 0)[0] else b""
            return text in self.seen

        for text in texts:
            wait_for(lambda text=text: has_shown(text), 30, lambda text=text: "%r in %r" % (text, self.seen))
            before, self.seen = self.seen.split(text, 1)
        return before

    def type(self, text):
        os.write(self.ours, text)

    def finish(self):
        status = self.process.wait(30 * PATIENCE)
        os.close(self.ours)
        os.close(self.theirs)
        return status


# ---- GPUs ----

# The GPUs of a job that has just ended are not yet free, so the next would get other numbers.
SETTLE = """settle() { await '[ -z "$(find $GPU_NOTES -type f)" ]'; }"""


def test_a_job_knows_its_gpus_and_each_task_has_its_own(slurm):
    assert lines(slurm.shell(SETTLE + r"""
        job() { settle; sbatch -Q -W -o out "$@"; cat out; }
        export SHOW='srun -l printenv CUDA_VISIBLE_DEVICES | sort | xargs'
        job --gpus-per-node=v100:2 -n2 --wrap='echo $SLURMD_NODENAME $SLURM_GPUS_PER_NODE $SLURM_GPUS_ON_NODE $SLURM_JOB_GPUS; eval "$SHOW"
            srun -l --gpu-bind=map_gpu:1,0 printenv CUDA_VISIBLE_DEVICES | sort | xargs
            CUDA_VISIBLE_DEVICES=1 srun -n1 printenv CUDA_VISIBLE_DEVICES; srun -n1 --gres=none sh -c "echo none\$CUDA_VISIBLE_DEVICES"
            srun -n1 --gpus=v100:1 true; srun -n1 --gres=gpu:a100:1 true 2>&1 | cut -d, -f1
            srun -n1 --gres=gpu:3 true 2>&1 | sed "s/.*Invalid/Invalid/"'
        job -n3 --gpus-per-task=a100:1 --wrap='echo $SLURM_GPUS_PER_TASK $CUDA_VISIBLE_DEVICES; eval "$SHOW"'
        job -w g2 --gpus=2 --ntasks-per-gpu=2 --wrap='echo $SLURM_GPUS $SLURM_NTASKS; eval "$SHOW"'
        job --gpus=2 --cpus-per-gpu=3 --mem-per-gpu=100 --wrap='squeue -h -j $SLURM_JOB_ID -o "%C %m"'
        job -w g1 --exclusive --wrap='echo $CUDA_VISIBLE_DEVICES $SLURM_TASKS_PER_NODE'
        job --exclusive --wrap='echo $SLURMD_NODENAME ${CUDA_VISIBLE_DEVICES-none}'
        sbatch --gres=gpu:h100:1 --wrap=true 2>&1 | sed 's/.*available: //'""")) == [
            "g2 v100:2 2 0,1", "0: 0,1 1: 0,1", "0: 1 1: 0", "1", "none", "srun: warning: the type 'a100' has no effect on a step",
            "Invalid generic resource (gres) specification: the job has 2 GPU(s) on each node",
            "a100:1 0,1,2", "0: 0 1: 1 2: 2", "2 4", "0: 0 1: 0 2: 1 3: 1", "6 200M", "0,1,2,3 8", "n1 none",
            "no agent has GPUs of the type 'h100'. There are: a100, v100"]


def test_jobs_and_steps_never_hold_the_same_gpu(slurm):
    assert lines(slurm.shell(SETTLE + r"""
        cat > job.sh <<'END'
#!/bin/bash
#SBATCH -w g1 -n3 --gres=gpu:2 -o out
for i in 1 2; do srun -n1 --gpus=1 sh -c "echo \$CUDA_VISIBLE_DEVICES > got$i; until [ -e go$i ]; do sleep 0.1; done" & done
until [ -s got1 -a -s got2 ]; do sleep 0.1; done; sort got1 got2 | xargs
srun -n1 --gres=gpu:1 -I true 2>&1 | grep -o 'nodes are busy'
srun -n1 --gres=gpu:1 printenv CUDA_VISIBLE_DEVICES >got3 2>waits & third=$!
until grep -qs 'temporarily disabled' waits; do sleep 0.1; done
touch go2; wait $third; cmp got2 got3 && touch go1; wait
END
        settle; first=$(submit -w g1 --gpus=1 -o first --wrap='echo up; exec sleep 1000'); await 'grep up first'
        sbatch -Q -W job.sh; cat out; scancel $first; ended $first""")) == ["1 2", "nodes are busy"]


@pytest.mark.skipif(not shutil.which("mpiexec.mpich"), reason="needs MPICH")
def test_tasks_and_the_ranks_of_mpi_get_the_gpus_of_their_own_nodes(cluster):
    slurm = SlurmCluster(cluster, 0)
    for name in ("localhost", "127.0.0.1"):  # MPICH takes equal names for one node
        cluster.start_agent(slurm.master, hostname=name, resources="cpus:4;mem:8192;disk:1024;gpus:3;ports:[{0}-{0}]".format(find_port()))
    assert lines(slurm.shell(r"""
        first=$(submit -w localhost --gpus=1 -o first --wrap='echo up; exec sleep 1000'); await 'grep up first'
        cat > job.sh <<'END'
#!/bin/sh
SHOW='printenv CUDA_VISIBLE_DEVICES'
srun --mpi=pmi2 --gpus-per-task=1 $SHOW | sort | xargs
srun -n1 -w localhost srun -n1 -w 127.0.0.1 $SHOW; srun -n1 -w 127.0.0.1 srun -n1 -w localhost $SHOW
srun -n1 -w localhost env CUDA_VISIBLE_DEVICES=2 srun -n1 -w localhost --mpi=pmi2 --wait=5 --propagate=NONE $SHOW
CUDA_VISIBLE_DEVICES=1 srun -n2 -N2 true 2>&1 | cut -d';' -f1
export OWN='a b' RANK='echo $SLURMD_NODENAME $CUDA_VISIBLE_DEVICES $SLURM_JOB_GPUS $SLURM_NTASKS $SLURM_STEP_NUM_TASKS $OWN'
mpirun.mpich sh -c "$RANK" | sort -u; srun --mpi=pmi2 -n3 sh -c "$RANK" | sort -u
END
        sbatch -Q -W -o out -N2 -n4 --gres=gpu:2 job.sh; cat out; scancel $first; ended $first""")) == [
            "0 1 1 2", "0,1", "1,2", "srun: warning: --wait has no effect on an MPI program",
            "srun: warning: --propagate has no effect on an MPI program", "2",
            "srun: warning: CUDA_VISIBLE_DEVICES has no effect on a step with other nodes than this one",
            "127.0.0.1 0,1 0,1 4 a b", "localhost 1,2 1,2 4 a b", "127.0.0.1 0,1 0,1 3 3 a b", "localhost 1,2 1,2 3 3 a b"]


# ---- the queue ----

def test_the_options_of_the_queue_reach_the_service(slurm):
    start = int(time.time())
    number = slurm.shell("submit --begin=now+1hour --nice=7 --requeue -A physics --wrap=true").strip()
    run = slurm.service.get("/v1/runs/%s?embed=elements" % number)
    assert (run["priority"], run["requeue"], run["account"], run["elements"][0]["reason"]) == (-7, True, "physics", "BeginTime")
    assert start + 3600 <= run["begin"] / 1000 <= time.time() + 3600
    assert slurm.shell("scancel %s; sbatch -Q -W -o out --begin=now+1 -A physics --wrap='echo $SLURM_JOB_ACCOUNT $SLURM_JOB_QOS'; cat out"
                       % number) == "physics normal\n"


def test_an_exclusive_job_takes_the_size_of_its_reservation(slurm):
    assert slurm.shell("""scontrol create reservation ReservationName=own StartTime=now Duration=60 Nodes=g2 Users=$(id -un) >/dev/null
        sbatch -Q -W -o out -t 5 --exclusive --reservation=own --wrap='echo $SLURMD_NODENAME $SLURM_JOB_RESERVATION $SLURM_GPUS_ON_NODE'
        scontrol delete ReservationName=own; cat out""") == "g2 own 4\n"


def test_an_exclusive_job_runs_on_nodes_of_different_sizes(cluster):
    slurm = SlurmCluster(cluster, 2)
    cluster.start_agent(slurm.master, hostname="small", resources="cpus:1;mem:4096;disk:1024")
    assert lines(slurm.shell("""await 'sinfo -h -n small | grep idle'
        sbatch -Q -N3 --exclusive --wrap='touch began; sleep 1000'; await '[ -e began ]'; squeue -h -o '%D %c'
        other=$(submit --wrap=true); await 'squeue -h -j $other -o %r | grep -v None'; squeue -h -j $other -o %T""")) == [
            "sbatch: warning: the nodes differ, so the job takes 1 CPUs on each", "3 1", "PENDING"]


@pytest.mark.parametrize("options, further", [("-n4", []), ("-N2", ["cpus:8;gpus:1;mem:4096;disk:1024"])])
def test_an_exclusive_job_finds_two_nodes_of_different_sizes(cluster, options, further):
    slurm = SlurmCluster(cluster, 0)
    for i, resources in enumerate(["cpus:2;mem:4096;disk:1024", "cpus:3;mem:4096;disk:1024", *further]):
        cluster.start_agent(slurm.master, hostname=f"m{i}", resources=resources)
    assert lines(slurm.shell(f"""await '[ $(sinfo -h -N -t idle | wc -l) = {2 + len(further)} ]'
        sbatch -Q {options} --exclusive --wrap='touch began; sleep 1000'; await '[ -e began ]'; squeue -h -o '%D %c'""")) == [
            "sbatch: warning: the nodes differ, so the job takes 2 CPUs on each", "2 2"]


def test_an_ended_job_gives_its_script_and_its_command_line_back(slurm):
    script = "#!/bin/sh\necho '100% é' $1\n"
    number = slurm.shell("""printf %s "$SCRIPT" >t.sh; sbatch --parsable -W -a 1,2 t.sh 0.01; rm t.sh""", SCRIPT=script).strip()
    assert slurm.shell(f"scontrol write batch_script {number} -") == script
    assert slurm.shell(f"scontrol write batch_script {number}_2; cat slurm-{number}.sh") == (
        f"batch script for job {number} written to slurm-{number}.sh\n{script}")
    assert slurm.shell(f"sacct -B -j {number}") == f"Batch Script for {number}\n{'-' * 80}\n{script}\n"
    assert slurm.shell(f"sacct -n -P -X -j {number} -o SubmitLine") == "sbatch --parsable -W -a 1,2 t.sh 0.01\n" * 2
    assert slurm.shell(f"sacct -B -j {number}_7") == ""
    cut = slurm.shell("sacct -n -P -X -o SubmitLine -j $(sbatch --parsable -W --wrap=$WRAP)", WRAP="#" + "é" * 3000)
    assert cut.endswith("éé...\n")
    for command, words in (("sacct -B", "needs --jobs"), ("scontrol write batch_script 999999", "Invalid job id"),
                           (f"scontrol write batch_script {number} /none/x", "No such file"), ("scontrol top 1", "Nice=-100")):
        said = slurm.shell(command + "; echo $?")
        assert words in said and said.endswith("\n1\n"), command


def test_the_command_line_does_not_count_for_the_size_limit(slurm):
    def submit(size, comment):
        return slurm.shell(f"""{{ echo '#!/bin/sh'; head -c {size} /dev/zero | tr '\\0' '#'; }} >big.sh
            sbatch --wait --comment={comment} big.sh || true""")
    size, limit = map(int, re.search(r"have (\d+) bytes; the limit is (\d+)", submit(600000, "x")).groups())
    assert submit(600000 - (size - limit), "x" * 200).startswith("Submitted batch job")


def test_a_lost_agent_decides_neither_a_size_nor_a_refusal(cluster):
    slurm = SlurmCluster(cluster, 2, agent_ping_timeout="1secs", max_agent_ping_timeouts=3)
    big = cluster.start_agent(slurm.master, hostname="big", resources="cpus:8;mem:65536;disk:1024")
    slurm.shell("await 'sinfo -h -n big | grep idle'")
    big.kill()
    wait_for(lambda: slurm.master.metrics()["master/slaves_unreachable"] == 1, 30, "the master to give the agent up")
    assert lines(slurm.shell("""await 'sinfo -h -n big | grep down'
        for size in -n8 --exclusive -c8; do squeue -h -o '%D %c' -j $(submit -H $size --wrap=true); done""")) == [
            "2 4", "1 4", "sbatch: warning: the job waits for nodes that are down or drained", "1 8"]
    slurm.service.kill()
    slurm.service.start()  # it no longer knows that agent's size
    assert lines(slurm.shell("await 'sinfo -h -n big | grep down'; sbatch --mem=9999G --wrap=true")) == [
        "sbatch: error: Memory specification can not be satisfied",
        "sbatch: error: Batch job submission failed: Requested node configuration is not available"]


def test_a_trial_tells_the_start_and_submits_nothing(slurm):
    output = lines(slurm.shell(r"""
        id=$(submit -w n1 -c4 -t 60 -o out --wrap='echo up; exec sleep 1000'); await 'grep up out && sinfo -h -n n1 | grep alloc'
        echo $((id + 1)) $(squeue -h -j $id -o %e)
        sbatch --test-only -w n1 -c2 --wrap=true; sbatch --test-only --gres=gpu:v100:1 --begin=2099-01-01 --wrap=true
        srun --test-only -c99; sbatch --test-only --reservation=none --wrap=true
        for wait in -H --dependency=afterok:$id; do sbatch --test-only $wait --wrap=true 2>&1 | grep -o 'start at [^ ]*'; done
        scancel $id; ended $id; sacct -nX -j $((id + 1))"""))
    number, end = output[0].split()
    assert output[1:] == ["sbatch: Job %s to start at %s using 2 processors on nodes n1 in partition batch" % (number, end),
                          "sbatch: Job %s to start at 2099-01-01T00:00:00 using 1 processors on nodes g2 in partition batch" % number,
                          "srun: error: Unable to allocate resources: Requested node configuration is not available",
                          "sbatch: error: Batch job submission failed: Requested reservation is invalid",
                          "start at Unknown", "start at Unknown"]


# Of 2,230 heads of public scripts that Slurm 22.05 takes, the first release took 1,966. These rows have the others, by their first
# obstacle: how many there are, an example, and whether it is taken now.
TAKEN_BEFORE, ALL_HEADS = 1966, 2230
HEADS = [
    (85, "--gres=gpu:a100:2", True),
    (83, "--reservation=course", True),
    (4, "--constraint=larger-than-any-node", False),
    (4, "--gpus=1 --cpus-per-gpu=2", True),
    (3, "--nodes=2000", False),
    (17, "--gres=nvme:100", False),
    (9, "--gpus=1 --mem-per-gpu=1G", True),
    (6, "--network=no_vni", True),
    (2, "--gpus=2 --ntasks-per-gpu=2", True),
    (2, "--mem=3T", False),
    (2, "--ntasks=2 --ntasks-per-core=1", True),
    (18, "--wait-all-nodes=1", True),
    (8, "--ntasks=2 --ntasks-per-socket=1", True),
    (5, "--licenses=matlab:1", False),
    (4, "--bb='#BB_LUA SBF storagesize=10G'", False),
    (3, "--extra-node-info=2:2:1", True),
    (2, "--array=[0-4]", True),
    (2, "--switches=1@10", True),
    (2, "--profile=task", True),
    (1, "--cpu-freq=high", True),
    (1, "--begin=16:00", True),
    (1, "--gpus=1 --gres-flags=enforce-binding", True),
]


def test_97_percent_of_public_scripts_are_taken(slurm):
    tomorrow = int(time.time() + 86400) * 1000
    reservation = {"start": tomorrow, "end": tomorrow + 86400000, "hosts": ["n1"], "users": [USER]}
    assert slurm.service.ask("PUT", "/v1/queue/reservations/course", reservation).status in (200, 201)
    attempt = "sbatch -H -J head >/dev/null 2>&1 <<'END' && echo True || echo False\n#!/bin/sh\n#SBATCH -t 10 %s\ntrue\nEND\n"
    script = "".join(attempt % options for _, options, _ in HEADS)
    results = slurm.shell(script + "scancel --me -n head").split()
    slurm.service.ask("DELETE", "/v1/queue/reservations/course")
    assert [(options, result == "True") for (_, options, _), result in zip(HEADS, results, strict=True)] == [row[1:] for row in HEADS]
    assert TAKEN_BEFORE + sum(count for count, _, _ in HEADS) == ALL_HEADS
    assert TAKEN_BEFORE + sum(count for count, _, is_taken in HEADS if is_taken) >= 0.97 * ALL_HEADS


def test_a_hint_warns_and_what_would_change_the_result_is_refused(slurm):
    assert lines(slurm.shell("""id=$(submit -H --switches=1 -n2 --sockets-per-node=2 --wrap=true); scancel $id
        sbatch -L matlab --wrap=true; srun --x11 xterm""")) == [
            "sbatch: warning: --switches has no effect in Meseta", "sbatch: warning: --sockets-per-node has no effect in Meseta",
            "sbatch: error: --licenses is not supported: nobody counts licences; --dependency=singleton runs jobs in turn",
            "srun: error: --x11 is not supported: displays are not forwarded; use `ssh -X` to the job's node"]


def test_a_warning_of_sbatch_has_the_id_where_clients_look_for_it(slurm):
    *warnings, last = lines(slurm.shell("sbatch -H -J warned --qos=long -N9 --wrap=true; scancel --me -n warned"))
    start = "sbatch: warning: job %s was submitted; " % last.removeprefix("Submitted batch job ")
    assert warnings == [start + "--qos has no effect in Meseta", start + "the job waits until the cluster has enough agents of that size"]
    assert lines(slurm.shell("sbatch --qos=long -p none --wrap=true"))[:2] == [
        "sbatch: warning: --qos has no effect in Meseta", "sbatch: error: invalid partition specified: none"]


# ---- files ----

def test_output_gets_its_folders_but_a_missing_work_directory_is_not_made(slurm):
    assert lines(slurm.shell(r"""
        id=$(submit -o 'logs/%j/out' --wrap='echo script; srun -o steps/%t/out echo task'); ended $id; cat logs/$id/out steps/0/out
        id=$(submit -D away -o logs/out --wrap=true); ended $id; states $id; ls
        echo g2 > nodes; printf 'A=a,b\0' > variables
        B=1 sbatch -Q -W -o out -F nodes --export-file=variables --wrap='echo $SLURMD_NODENAME $A ${B-unset}'; cat out
        (ulimit -S -n 555; sbatch -Q -W -o out --propagate=STACK --wrap='[ $(ulimit -n) = 555 ] || echo own'); cat out""")) == [
            "script", "task", "FAILED|0:53", "logs", "steps", "g2 a,b unset", "own"]


# ---- terminals ----

def test_one_ctrl_c_only_tells_and_two_end_the_tasks(slurm):
    srun = Terminal(slurm, "srun", "-Q", "sh", "-c",
                    "trap 'echo interrupted; exit 9' INT; echo ready; read line; echo got $line; while :; do sleep 0.1; done")
    srun.expect(b"ready")
    srun.type(b"\x03")
    srun.expect(b"srun: interrupt (one more within 1 sec to abort)")
    srun.type(b"this\n")
    srun.expect(b"got this")
    # A busy machine may take over a second for each.
    while srun.type(b"\x03") or srun.expect(b"srun: ", b"\n").startswith(b"interrupt"):
        pass
    srun.expect(b"interrupted")
    assert srun.finish() == 9


def test_salloc_gives_a_shell_whose_steps_run_in_the_job(slurm):
    salloc = Terminal(slurm, "salloc", "-w", "g1", "-n2", "--gpus=2", SHELL="/bin/sh", PS1="ready> ")
    salloc.expect(b"salloc: Granted job allocation", b"ready> ")
    salloc.type(b"\x03")
    salloc.expect(b"ready> ")
    salloc.type(b"srun --pty sh -c 'echo up-$SLURMD_NODENAME; read line && echo got-$line-$SLURM_GPUS_ON_NODE; true'\n")
    salloc.expect(b"up-g1")
    salloc.type(b"this\r")
    salloc.expect(b"got-this-2", b"ready> ")
    salloc.type(b"sbatch -Q -W -o inner --wrap='echo inner-${SLURM_NTASKS-none}'; cat inner; exit 4\n")
    salloc.expect(b"inner-none\r\n")
    salloc.expect(b"salloc: Relinquishing job allocation")
    assert salloc.finish() == 4


# ---- allocations ----

def test_an_allocation_ends_with_salloc_and_salloc_hears_of_its_end(slurm):
    assert lines(slurm.shell(r"""
        salloc -Q sh -c 'echo $SLURM_JOB_ID > id; srun sh -c "touch up; exec sleep 1000" 2>/dev/null &
            until [ -e up ]; do sleep 0.1; done'; ended $(cat id); states $(cat id); rm id
        salloc -Q sh -c 'echo $SLURM_JOB_ID $$ > id; exec sleep 1000' & await '[ -s id ]'; read id pid < id; rm id
        p=$!; disown; kill -9 $p; ended $id; kill $pid
        salloc -Q -K sh -c 'echo $SLURM_JOB_ID > id; exec sleep 1000' 2>said & await '[ -s id ]'
        scancel $(cat id); wait $!; echo $?; sed 's/[0-9]* has/N has/' said
        salloc -Q nothing; salloc -I -H true 2>&1 | grep -o 'nodes are busy'""")) == [
            "COMPLETED|0:0", str(128 + signal.SIGTERM), "salloc: Job allocation N has been revoked.",
            'salloc: error: Unable to exec command "nothing": No such file or directory', "nodes are busy"]


def test_a_hangup_fails_an_allocation_but_not_under_nohup(slurm):
    assert lines(slurm.shell(r"""
        WORK='echo $SLURM_JOB_ID > id; until [ -e go ]; do sleep 0.1; done'
        env --default-signal=HUP salloc -Q sh -c "$WORK" & await '[ -s id ]'; kill -HUP $!; wait $!; echo $?
        ended $(cat id); states $(cat id); rm id
        for command in 'salloc -Q' 'srun -Q'; do
            nohup $command sh -c "$WORK; sleep 0.3; echo done" & await '[ -s id ]'; kill -HUP $!; touch go; wait $!; echo $?; rm id go
        done
        nohup salloc -Q -H -J patient echo started & await 'squeue -h -n patient | grep PD'; kill -HUP $!
        scontrol release $(squeue -h -n patient -o %i); wait $!""")) == [
            "129", "FAILED|129:0", "done", "0", "done", "0", "started"]


def test_a_step_under_salloc_outlasts_a_restart_of_the_master(cluster):
    slurm = SlurmCluster(cluster, 1, registry="replicated_log", quorum=1)
    relay, answers = Proxy(slurm.service.address), []
    relay.alter = lambda data, _: answers.append(data) or data
    script = "echo up; until [ -e go ]; do sleep 0.1; done; srun echo step"
    salloc = cluster.popen(["salloc", "-Q", "sh", "-c", script], stdout=subprocess.PIPE,
                           env={**slurm.environment, "MESOS_SLURM_SERVICE": relay.address}, cwd=cluster.directory)
    try:
        assert salloc.stdout.readline() == b"up\n"
        slurm.master.kill()
        open(cluster.path("go"), "wb").close()
        wait_for(lambda: any(b"not connected to a master" in data for data in answers), 30, "the service to refuse the step")
        slurm.master.restart()
        assert (salloc.communicate(timeout=60 * PATIENCE)[0], salloc.returncode) == (b"step\n", 0)
    finally:
        relay.close()


def test_prolog_and_epilog_run_where_srun_is_called(slurm):
    assert lines(slurm.shell(r"""
        printf '#!/bin/sh\necho hook ${SLURMD_NODENAME-outside} ${SLURM_JOB_ID:+job} $1\n' > hook; chmod +x hook
        srun -Q --prolog=./hook --epilog=./hook echo task; SLURM_EPILOG=./hook salloc -Q srun true
        sbatch -Q -W -w n1 -o out --wrap='srun --prolog=./hook true'; cat out""")) == [
            "hook outside job echo", "task", "hook outside job echo", "hook outside job true", "hook n1 job true"]


def test_many_visitors_at_once_and_one_for_an_element(slurm):
    assert lines(slurm.shell(r"""
        id=$(salloc --no-shell -w g2 -n2 2>&1 | sed -n 's/.*Granted job allocation //p')
        for i in $(seq 12); do srun -Q --jobid=$id echo $i & done | sort -n | xargs; scancel $id; ended $id
        id=$(submit -a 3-4 -o 'out%a' --wrap='echo up; exec sleep 1000'); await 'grep up out3 && grep up out4'
        for one in $id ${id}_4 $((id + 1)); do srun --overlap --jobid=$one printenv SLURM_ARRAY_TASK_ID; done; scancel $id; ended $id
        srun --jobid=$id true 2>&1 | sed 's/.*: //'""")) == [
            "1 2 3 4 5 6 7 8 9 10 11 12", "3", "4", "4", "Job/step already completing or completed"]


def test_in_a_secure_cluster_only_the_owner_enters_a_job(secure):
    secure.start(services=True, people=("ann", "bob"))
    script = "echo $SLURM_JOB_ID $(srun id -un) $(env | grep -c KEY); until [ -e done ]; do sleep 0.1; done"
    salloc = secure.popen("ann", "salloc", "-Q", "--mem=100", "sh", "-c", script, stdout=subprocess.PIPE)
    number, user, keys = salloc.stdout.readline().split()
    assert (user, keys) == ("ann", "0")
    assert secure.run("ann", "srun", "--jobid=" + number, "id", "-un").stdout == "ann\n"
    for stranger in ("bob", "admin"):
        done = secure.run(stranger, "srun", "--jobid=" + number, "id", "-un")
        assert done.returncode == 1 and "only ann can start its steps" in done.stderr, done
    secure.run("ann", "touch", "done")
    salloc.communicate(timeout=30 * PATIENCE)
    assert salloc.returncode == 0


def test_a_submitter_needs_no_master(slurm):
    assert lines(slurm.shell("""sbatch -Q -W -o out -N2 --exclusive --wrap='srun true && echo ran'; cat out
        salloc -Q -c2 srun echo step""",
                             MESOS_MASTER="127.0.0.1:%d" % find_port(), MESOS_SLURM_SERVICE=slurm.service.address)) == ["ran", "step"]


@pytest.mark.root
@pytest.mark.cgroups
def test_a_kill_for_memory_leaves_a_line(cluster):
    slurm = SlurmCluster(cluster, 0)
    cluster.start_agent(slurm.master, hostname="n1", resources="cpus:4;mem:8192;disk:1024", launcher="linux", container_limits="mem")
    assert slurm.shell("srun -Q --mem=50 tail /dev/zero 2>&1 | grep -qi 'out of memory.* --mem' && echo told") == "told\n"
    assert lines(slurm.shell(r"""
        for next in 'exec sleep 1000' true; do
            id=$(submit --mem=50 -o out --wrap="tail /dev/zero; $next"); ended $id; states $id
            grep -c 'slurmstepd-n1: error: Detected 1 oom-kill event' out
        done""")) == ["OUT_OF_MEMORY|0:125", "1"] * 2
    assert "plus 32 MB for its executor" in slurm.shell("seff $(sacct -X -n -o jobid | tail -n 1)")


@pytest.mark.root
@pytest.mark.cgroups
def test_a_kill_for_memory_on_the_second_node_and_after_a_restart(cluster):
    slurm = SlurmCluster(cluster, 0)
    agents = [cluster.start_agent(slurm.master, ip="127.0.0.%d" % (i + 1), hostname="n%d" % i, launcher="linux", container_limits="mem",
                                  cgroups_root="%s/n%d" % (cluster.cgroups_root, i),
                                  resources="cpus:4;mem:8192;disk:1024;ports:[%d-%d]" % (port, port))
              for i, port in enumerate([find_port(), find_port()], 1)]
    assert lines(slurm.shell(r"""
        id=$(submit -N2 --mem=50 -o out --wrap='srun sh -c "test \$SLURM_NODEID = 0 || tail /dev/zero"; echo done')
        ended $id; states $id; grep -c 'error: Detected 1 oom-kill event' out""")) == ["OUT_OF_MEMORY|0:125", "1"]
    number = slurm.shell("""cd
        submit -w n1 --mem=50 -o out --wrap='echo waits; until test -e go; do sleep 0.1; done; tail /dev/zero; sleep 1000'
        await 'grep waits out'""").strip()
    agents[0].kill()
    agents[0].restart()
    cluster.wait_registered(agents[0], slurm.master)
    seen = slurm.shell("cd; touch go; ended $ID; states $ID; grep -c 'Detected 1 oom-kill' out", ID=number)
    assert lines(seen) == ["OUT_OF_MEMORY|0:125", "1"]


def test_a_job_may_exclude_a_node_that_is_not_listed(slurm):
    assert lines(slurm.shell("""id=$(sbatch --parsable -H -x away --wrap=true 2>err); cat err; squeue -h -j $id -o %x; scancel $id""")) == [
        "sbatch: warning: --exclude names away, which sinfo does not list now", "away"]


def test_only_salloc_and_guests_probe_their_peer_early(slurm):
    """Each task counts the sockets of its node's process whose next probe is due in less than ten minutes."""
    with open("/proc/sys/net/ipv4/tcp_keepalive_time", encoding="ascii") as file:
        if int(file.read()) < 1200:
            pytest.skip("this machine probes all connections early")
    assert lines(slurm.shell("""
        early='until s=$(ss -Htnop | grep "pid=$PPID,"); ! echo "$s" | grep -qv keepalive; do sleep 0.1; done
               echo "$s" | grep -v "[0-9][0-9]min" | grep -c keepalive; true'
        srun -Q sh -c "$early"; salloc -Q srun sh -c "$early"
        """)) == ["0", "2"]


def test_a_missing_runtime_directory_is_not_passed_on(slurm):
    assert lines(slurm.shell("""export SHOW='echo ${XDG_RUNTIME_DIR-none}'
        for directory in /missing /tmp; do
            export XDG_RUNTIME_DIR=$directory
            sbatch -QW -o out --wrap='sh -c "$SHOW"; XDG_RUNTIME_DIR='$directory' srun sh -c "$SHOW"'; cat out
            srun -Q sh -c "$SHOW"
        done""")) == ["none"] * 3 + ["/tmp"] * 3


def test_tasks_know_where_srun_runs(slurm):
    *in_job, outside, in_salloc = lines(slurm.shell("""export SHOW='printenv SLURM_LAUNCH_NODE_IPADDR'
        sbatch -QW -o out -w g2 --wrap='srun $SHOW'; cat out; srun -Q -w g2 $SHOW; salloc -Q -w g2 srun $SHOW"""))
    assert in_job == ["127.0.0.12"] and outside == in_salloc != in_job[0]
