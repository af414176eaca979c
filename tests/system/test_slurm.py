# SPDX-License-Identifier: Apache-2.0
"""Slurm's commands on three agents. The scripts of slurm_scripts.txt also run on Debian's Slurm, as a soak test."""

import os
import pty
import pwd
import re
import select
import signal
import subprocess
import termios
import time

import pytest

import harness
import netns
from harness import PATIENCE, is_running, wait_for
from pods import call
from proxy import Proxy
from real_slurm import RealSlurm
from slurm_cluster import CPUS, MEMORY, SlurmCluster, run_shell

HERE = os.path.dirname(os.path.abspath(__file__))
MESOS = os.path.join(harness.BIN, "mesos")
with open(os.path.join(HERE, "slurm_scripts.txt"), encoding="utf-8") as scripts_file:
    SCRIPTS = {name: (script, expected) for name, script, expected in
               re.findall(r"^=== (.*?)\n(.*?)^---\n(.*?)(?=^\n=== |\Z)", scripts_file.read(), re.M | re.S)}

shared = pytest.fixture(scope="module")(harness.run_cluster)


@pytest.fixture(scope="module", name="slurm")
def start_slurm(shared):
    return SlurmCluster(shared)


@pytest.fixture(scope="module", name="real")
def start_real(shared):
    with RealSlurm(shared.path("real"), 3, CPUS, MEMORY, "SchedulerParameters=batch_sched_delay=0") as real:
        yield real


def lines(text):
    return [line.rstrip() for line in text.strip("\n").splitlines()]


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.soak] * name.startswith("soak")) for name in SCRIPTS])
def test_script(slurm, name):
    assert lines(slurm.shell(SCRIPTS[name][0], 180 if name.startswith("soak") else 60)) == lines(SCRIPTS[name][1])


@pytest.mark.soak
@pytest.mark.root
@pytest.mark.parametrize("name", SCRIPTS)
def test_script_on_debians_slurm(shared, real, name):
    environment = {"HOME": shared.directory, **real.environment}
    assert lines(run_shell(SCRIPTS[name][0], environment, shared.directory, 600)) == lines(SCRIPTS[name][1])


def test_partitions_features_and_hosts_choose_the_agents(slurm):
    assert lines(slurm.shell("""
        where() { sbatch -Q -W -o out "$@" --wrap='echo $(scontrol show hostnames | sort) $SLURM_JOB_CPUS_PER_NODE'; cat out; }
        where -p short; where -C 'fast&big|small'; where -w n2 --exclusive; where -N2 -x n1; where -n 12
        sbatch -Q -W -o out -w n1 --mem=0 --wrap='echo $SLURM_MEM_PER_NODE'; cat out
        await '[ "$(sinfo -h -p batch -o %t)" = idle ]'
        sinfo; sinfo -h -N -n n3 -p short -o '%N %c %m %C %f'; scontrol -o show node n3 | grep -o 'Partitions.*'
        id=$(submit -N4 --wrap=true); squeue -h -j $id -o %R; scancel $id""")) == lines("""
n3 1
n3 1
n2 4
n2 n3 1(x2)
n1 n2 n3 4(x3)
8192
PARTITION AVAIL  TIMELIMIT  NODES  STATE NODELIST
batch*       up   infinite      3   idle n[1-3]
debug        up   infinite      3   idle n[1-3]
short        up   infinite      1   idle n3
n3 4 8192 0/4/0/4 fast,big
Partitions=debug,short,batch
sbatch: warning: the job waits until the cluster has enough agents of that size
(PartitionConfig)""")


def test_what_has_no_effect_is_named(slurm):
    assert lines(slurm.shell(r"""
        printf '#!/bin/sh\n#SBATCH --acctg-freq=5\nsrun --mem=1 true\n#SBATCH -n2\n' | sbatch -Q -W -o out; cat out
        printf '#!/bin/sh\n\n#SBATCH --licence=x\n' | sbatch; sacctmgr add user x 2>/dev/null; echo $?
        sacctmgr -n -s list user x format=account%256 && sshare -U --format Account%256 --noheader""")) == [
            "sbatch: warning: --acctg-freq has no effect in Meseta",
            "sbatch: warning: the #SBATCH in line 4 is only a comment, because a command comes before it",
            "srun: warning: --mem has no effect on a step, which shares all of its job",
            "sbatch: error: #SBATCH in line 3: unrecognized option '--licence=x'", "1"]


def test_an_arrays_raw_number_runs_until_all_elements_have_ended(slurm):
    assert slurm.shell("""id=$(submit -H -a 1-2 --wrap=true); raw() { sacct -nXP -j $id -o JobIDRaw,State | sed -n "s/^$id|//p"; }
        scontrol release ${id}_1; ended ${id}_1; states ${id}_1; raw
        scontrol release ${id}_2; ended $id; raw""").split() == ["COMPLETED|0:0", "RUNNING", "COMPLETED"]


def test_a_job_requeues_itself_and_submits_another(slurm):
    assert lines(slurm.shell(r"""
        cat > job.sh <<'END'
#!/bin/sh
echo attempt ${SLURM_RESTART_COUNT-0}; [ "$USER" = "$(id -un)" -a -n "$HOME" ] || echo attempt without a login
[ -n "$SLURM_RESTART_COUNT" ] || { scontrol requeue $SLURM_JOB_ID; exec sleep 1000; }
sbatch -Q -W -o inner --wrap='echo ${SLURM_ARRAY_TASK_ID-none} ${SLURM_RESTART_COUNT-none}'
END
        { head -c 300000 /dev/zero | tr '\0' '#'; echo; } >> job.sh
        sbatch -Q -W --export=NONE -a 4 -o out job.sh; grep attempt out; cat inner
        id=$(submit -H --no-requeue -J mine --wrap=true); scontrol requeue $id 2>/dev/null; echo $?
        scancel --me -n mine -t PD; states $id | cut -c1-9""")) == ["attempt 0", "attempt 1", "none none", "1", "CANCELLED"]


@pytest.mark.rest
def test_the_signal_before_the_limit_and_the_grace_after_it(slurm):
    """A limit is at least a minute. So this changes it to a few seconds, for a job that waits and for one that runs."""
    folder, *numbers = slurm.shell("""pwd; for hold in -H ""; do submit $hold -t 60 --signal=B:USR1@%d -o out.%%j --wrap='
        trap "echo warned" USR1; trap "sleep 0.3; echo saved; exit" TERM; echo ready; while :; do sleep 1000 & wait; done'; done
        await 'grep ready out.*'""" % round(3 * PATIENCE)).split()
    for number in reversed(numbers):
        assert slurm.service.ask("POST", "/v1/runs/%s/actions/update" % number, {"timeLimit": round(6 * PATIENCE)}).status == 200
    slurm.shell("scontrol release " + numbers[0])
    for number in numbers:
        output = slurm.shell("ended %s; states %s; sed 's/.* DUE/DUE/' %s/out.%s" % (number, number, folder, number))
        assert lines(output) == ["TIMEOUT|0:0", "ready", "warned", "DUE TO TIME LIMIT ***", "saved"]


def test_a_cancel_reaches_a_daemon_of_the_script(slurm):
    assert lines(slurm.shell("""echo 'trap "touch saved; exit" TERM; touch ready; while :; do sleep 0.1; done' > daemon.sh
        id=$(submit -o out --wrap='setsid -f sh daemon.sh; touch left; sleep 1000'); await 'ls ready left'
        scancel $id; ended $id; ls saved""")) == ["saved"]


def test_a_killed_srun_takes_its_tasks_along_and_a_stranger_starts_none(slurm):
    folder, number = slurm.shell(r"""pwd; id=$(submit -N2 -o out --wrap='env -0 > variables
        srun sh -c "echo \$\$ >> tasks; exec sleep 1000" & echo $! > srun; wait; srun echo again; touch done; exec sleep 1000')
        await '[ $(wc -l < tasks) = 2 -a -s srun ]'; echo $id""").split()

    def read(name):
        with open(os.path.join(folder, name), encoding="utf-8") as file:
            return file.read()

    variables = dict(pair.split("=", 1) for pair in read("variables").split("\0") if pair)
    assert slurm.shell("srun --overlap printenv SLURM_NNODES", **variables) == "2\n2\n"
    output = slurm.shell("srun --overlap touch %s/entered" % folder, **{**variables, "MESOS_SLURM_KEY": "0" * 32})
    assert "permission denied" in output and not os.path.exists(folder + "/entered")
    os.kill(int(read("srun")), signal.SIGKILL)
    wait_for(lambda: os.path.exists(folder + "/done") and not any(is_running(int(pid)) for pid in read("tasks").split()), what="its tasks")
    assert read("out").count("again") == 2
    assert slurm.shell("scancel -s KILL %s; ended %s; states %s | cut -c1-9" % (number, number, number)) == "CANCELLED\n"


def test_nobody_on_the_way_reads_or_alters_a_step(slurm):
    number, folder = slurm.shell("""submit -N2 -o out --wrap='env -0 > all; mv all variables; exec sleep 1000'
        await 'ls variables'; pwd""").split()
    with open(folder + "/variables", encoding="utf-8") as file:
        variables = dict(pair.split("=", 1) for pair in file.read().split("\0") if pair)
    slurm.shell("srun true", **variables)  # both nodes listen now
    first, second = variables["MESOS_SLURM_NODES"].split(",")
    relay, wire, early = Proxy(second.replace(" ", ":")), {True: b"", False: b""}, []
    variables.update(MESOS_SLURM_NODES=first + "," + relay.address.replace(":", " "), MARK="marked-variable", PADDING="x" * 20000)

    def record(data, is_sruns):
        wire[is_sruns] += data
        return data

    def alter(data, is_sruns):
        at = 10000 - len(wire[is_sruns])  # in the padding
        if not is_sruns and len(wire[True]) < 10000:  # the second node is slow with its handshake
            time.sleep(0.3)
            early.extend(name for name in os.listdir(folder) if name.startswith("ran"))
        record(data, is_sruns)
        return data[:at] + bytes([data[at] ^ 1]) + data[at + 1:] if is_sruns and 0 <= at < len(data) else data

    try:
        relay.alter = record
        assert slurm.shell("echo marked-input | srun sh -c 'echo $MARK; cat' | sort -u", **variables) == "marked-input\nmarked-variable\n"
        assert len(wire[True]) > 20000 and b"marked" not in wire[True] + wire[False]
        relay.alter, wire[True] = alter, b""
        output = slurm.shell("srun sh -c 'touch %s/ran$SLURM_NODEID'; echo status $?" % folder, **variables)
        assert "status 1" in output and not os.path.exists(folder + "/ran1")
        assert early == [], "output could block srun before it has finished all handshakes"
    finally:
        relay.close()
        slurm.shell("scancel -s KILL %s; ended %s" % (number, number))


def test_srun_gives_a_terminal(slurm):
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (33, 77))
    process = subprocess.Popen(["srun", "--pty", "sh", "-c", "stty size; read line; echo got $line; exit 3"], stdin=theirs, stdout=theirs,
                               stderr=theirs, env=slurm.environment, cwd=slurm.cluster.directory)
    slurm.cluster.others.append(process)
    seen = bytearray()

    def has_shown(text):
        seen.extend(os.read(ours, 4096) if select.select([ours], [], [], 0)[0] else b"")
        return text in seen

    wait_for(lambda: has_shown(b"33 77"), 30, "the size")
    os.write(ours, b"this\r")
    wait_for(lambda: has_shown(b"got this"), what="the answer")
    assert process.wait(30 * PATIENCE) == 3 and termios.tcgetattr(theirs)[3] & termios.ECHO
    os.close(ours)
    os.close(theirs)


def test_an_interrupted_srun_withdraws_its_job(slurm):
    assert slurm.shell("""srun -Q -H -J held true 2>/dev/null & await 'squeue -h -n held | grep PD'
        kill $!; wait; sacct -nXP --name held -o State | cut -c1-9""") == "CANCELLED\n"


def test_scontrol_goes_on_after_a_job_that_it_cannot_change(slurm):
    assert lines(slurm.shell("""a=$(submit -H --no-requeue --wrap=true); b=$(submit -H --wrap=true); scancel $a $b; ended $b
        scontrol requeuehold $a,x $b 2>errors; echo $?; grep -c '^scontrol: error: ' errors; squeue -h -j $b -o %T; scancel $b""")) == ["1", "2", "PENDING"]


def test_a_script_succeeds_although_it_leaves_a_step_behind(slurm):
    assert slurm.shell("""id=$(submit -N2 -o out --wrap='srun sh -c "touch began.\\$SLURM_NODEID; exec sleep 1000" &
        until [ -e began.0 -a -e began.1 ]; do sleep 0.1; done'); ended $id; states $id; cat out""") == "COMPLETED|0:0\n"


def test_a_job_that_may_not_start_again_gets_no_advice_to_requeue(slurm):
    assert slurm.shell("""id=$(submit --no-requeue --wrap=false); ended $id; $MESOS job info $id | grep '^To run'""",
                       MESOS=MESOS) == "To run what failed again, submit it anew: this job cannot be requeued\n"


def test_a_script_succeeds_although_its_user_has_terminated_a_step(slurm):
    assert slurm.shell("""echo 'trap "exit 0" TERM; touch began.$SLURM_NODEID; sleep 1000 & wait' > step
        id=$(submit -N2 -o out --wrap='srun sh step'); await 'ls began.0 began.1'
        scancel -s TERM $id; ended $id; states $id""") == "COMPLETED|0:0\n"


def test_srun_passes_on_a_signal_for_the_script_that_it_has_replaced(slurm):
    assert slurm.shell("""echo 'for s in USR1 USR2 HUP; do trap "echo $s >> heard" $s; done; touch began; until [ -e stop ]; do sleep 0.1; done' > step
        id=$(submit -o out --wrap='exec srun sh step'); await 'ls began'
        scancel -b -s USR1 $id; await 'grep USR1 heard'; scancel -f -s HUP $id; await 'grep HUP heard'
        $MESOS -q job signal USR2 $id; await 'grep USR2 heard'; touch stop; ended $id; xargs < heard""", MESOS=MESOS) == "USR1 HUP USR2\n"


@pytest.mark.parametrize("nodes, flags", [(1, ""), (2, ""), (2, "--all")])
def test_a_script_does_not_succeed_after_its_first_node_has_cancelled_a_step(slurm, nodes, flags):
    assert slurm.shell("""echo 'trap "touch stop; exit 0" TERM; touch began.$SLURM_NODEID; until [ -e stop ]; do sleep 0.1; done' > step
        id=$(submit -N$NODES -o out --wrap='trap : TERM; srun sh step; exit 0'); await "ls began.0 began.$((NODES - 1))"
        $MESOS -q job signal $FLAGS TERM $id; ended $id; states $id; grep -c 'has not succeeded' out""",
                       MESOS=MESOS, NODES=str(nodes), FLAGS=flags) == "FAILED|0:15\n1\n"


@pytest.mark.parametrize("nodes", [1, 2])
def test_a_script_does_not_succeed_after_its_first_node_has_refused_a_step(slurm, nodes):
    assert slurm.shell("""id=$(submit -N$NODES -o out --wrap='trap "" TERM; touch began; until grep -q CANCELLED out; do sleep 0.1; done
        srun touch ran; exit 0'); await 'ls began'
        $MESOS -q job signal TERM $id; ended $id; states $id; grep -c 'job is ending\\|has not succeeded' out; test ! -e ran""",
                       MESOS=MESOS, NODES=str(nodes)) == "FAILED|0:15\n2\n"


@pytest.mark.parametrize("step, end", [("-N1 -r0", "scancel $id"), ("-N1 -r1", "scancel $id"), ("-N2 --wait=1", "touch stop.0")])
def test_srun_fails_if_its_step_is_cut_short(slurm, step, end):
    """The tasks exit with 0 on SIGTERM, as a program does that saves a checkpoint."""
    assert slurm.shell("""echo 'trap "exit 0" TERM; touch began.$SLURM_PROCID; until [ -e stop.$SLURM_PROCID ]; do sleep 0.1; done' > step
        id=$(submit -N2 -o out --wrap='trap : TERM; srun $STEP sh step && touch published; echo $? > status')
        await 'ls began.0'; [ "$END" = 'scancel $id' ] || await 'ls began.1'
        eval "$END"; ended $id; cat status; test ! -e published""", STEP=step, END=end) == "143\n"


@pytest.mark.root
@pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")
def test_a_script_does_not_succeed_after_srun_has_not_reached_a_node(cluster):
    with netns.Network():
        assert SlurmCluster(cluster, 2, are_apart=True).shell("""
        id=$(submit -N2 -o out --wrap='set -- ${MESOS_SLURM_NODES#*,}; route="unreachable $1 table local"
        ip route add $route; srun hostname; ip route del $route; echo done')
        next=$(submit -d afterok:$id --kill-on-invalid-dep=yes --wrap='touch ran')
        ended $id; ended $next; states $id; grep -c done out; test ! -e ran""") == "FAILED|0:15\n1\n"


def test_a_step_that_waits_for_room_does_not_start_in_an_ending_job(slurm):
    assert slurm.shell("""id=$(submit -n1 -o out --wrap='trap "" TERM; srun sh -c "touch began; exec sleep 1000" &
        until [ -e began ]; do sleep 0.1; done; srun touch ran; wait'); await 'grep -s temporarily out'
        $MESOS -q job signal TERM $id; ended $id; states $id; grep -c 'job is ending' out; test ! -e ran""",
                       MESOS=MESOS) == "FAILED|0:15\n1\n"


CALLERS = {"sbatch": "sbatch -Q --no-requeue -o out -N2 --wrap='srun sh step; touch went-on'", "salloc": "salloc -N2 srun sh step", "srun": "srun -N2 sh step"}
WAYS = {"drain of the first": ("drain 0", "NODE_FAIL"), "drain of the other": ("drain 1", "NODE_FAIL"),
        "signal": ("$MESOS -q job signal TERM $id", "FAILED"), "cancel": ("scancel $id", "CANCELLED")}


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("caller", CALLERS)
def test_each_task_of_an_ending_job_gets_one_sigterm_and_time_to_save(slurm, caller, way):
    """No task ends before both have their signal, and the one on the other node ends last."""
    assert slurm.shell("""cat > step <<'END'
trap 'echo TERM >> heard.$SLURM_NODEID' TERM; echo $SLURM_JOB_ID $SLURMD_NODENAME > began.$SLURM_NODEID
until [ -e heard.0 -a -e heard.1 ]; do sleep 0.1; done; sleep $SLURM_NODEID; echo saved >> heard.$SLURM_NODEID
END
        drain() { read id node < began.$1; $MESOS agent drain $node; }
        %s >log 2>&1 & await 'test -s began.0 -a -s began.1'; read id node < began.0
        %s >/dev/null 2>&1; ended $id; wait; cat heard.0 heard.1; states $id | grep -o '^[A-Z_]*'; ls went-on 2>/dev/null
        [ $WAY != drain ] || await "$MESOS agent reactivate $node"
        """ % (CALLERS[caller], WAYS[way][0]), 90, MESOS=MESOS, WAY=way.split()[0]).split() == ["TERM", "saved"] * 2 + [WAYS[way][1]]


# Task 0 does its part once the other is ready. That one counts its signals until half a second after the first.
SAVER = """cat > step <<'END'
if [ $SLURM_PROCID = 0 ]; then until [ -e began ]; do sleep 0.1; done; eval "$1"; fi
trap 'echo TERM >> heard' TERM; touch began
until [ -e heard ]; do [ ! -e talk ] || { echo word; touch said; }; sleep 0.1; done
until [ ! -e stay ]; do sleep 0.1; done; sleep 0.5; echo saved >> heard
END
"""


@pytest.mark.parametrize("first, then", [("""trap "sleep 0.2; exit 1" TERM; touch ready; sleep 1000 & wait""", "ls ready"), ("exit 1", "ls heard")],
                         ids=["cancel first", "failure first"])
def test_a_cancel_and_a_failed_task_bring_one_sigterm_together(slurm, first, then):
    assert slurm.shell(SAVER + """touch stay; id=$(submit -N2 -o out --wrap='srun -K sh step "$FIRST"'); await "$THEN"
        scancel $id; await 'grep Terminating out && grep CANCELLED out'; sleep 0.5; rm stay; ended $id; cat heard""",
                       FIRST=first, THEN=then) == "TERM\nsaved\n"


def test_a_task_has_time_to_save_when_its_step_loses_another_node(slurm):
    assert slurm.shell(SAVER + """id=$(submit -N2 -o out --wrap='srun sh -c "
        SLURM_PROCID=\\$((1 - SLURM_PROCID)) exec sh step \\"kill -9 \\$MESOS_SLURM_PID; exit\\""')
        ended $id; cat heard; states $id | grep -c COMPLETED""") == "TERM\nsaved\n0\n"


def test_a_task_has_time_to_save_when_its_connection_is_reset(slurm):
    """A socket that is closed with unread data resets its connection, as a machine does after a power cut."""
    assert slurm.shell(SAVER + """id=$(submit -N2 -o out --wrap='srun sh step exit & echo $! > srun; exec sleep 1000'); await 'ls began srun'
        kill -STOP $(cat srun); touch talk; await 'rm said'; await 'rm said'; kill -9 $(cat srun)
        await 'grep saved heard'; cat heard; scancel $id; ended $id""") == "TERM\nsaved\n"


@pytest.mark.parametrize("node", [0, 1])
def test_a_new_step_ends_the_task_that_has_outlived_its_connection(slurm, node):
    assert slurm.shell("""echo 'trap "touch heard" TERM; echo $$ > task; while :; do [ ! -e talk ] || { echo word; touch said; }; sleep 0.1; done' > step
        echo 'for i in $(seq 100); do kill -0 $(cat task) 2>/dev/null || exec echo alone; sleep 0.1; done' > next
        id=$(submit -N2 -o out --wrap='srun -N1 -n1 -r$NODE sh step & echo $! > srun; until [ -e heard ]; do sleep 0.1; done
        srun -N1 -n1 -r$NODE sh next > seen'); await 'ls task srun'
        kill -STOP $(cat srun); touch talk; await 'rm said'; await 'rm said'; kill -9 $(cat srun); ended $id; cat seen""", NODE=str(node)) == "alone\n"


def test_the_end_of_a_step_and_a_later_cancel_each_wake_a_stopped_task(slurm):
    assert slurm.shell("""cat > step <<'END'
if [ $SLURM_PROCID = 0 ]; then until grep -qs stopped /proc/$(cat task)/status; do sleep 0.1; done; exit 1; fi
trap 'echo TERM >> heard' TERM; echo $$ > task; kill -STOP $$; touch woken; kill -STOP $$; echo saved >> heard
END
        id=$(submit -N2 -o out --wrap='srun -K sh step'); await 'ls woken && grep stopped /proc/$(cat task)/status'
        scancel $id; ended $id; cat heard""") == "TERM\nsaved\n"


@pytest.mark.soak  # it waits for the grace period
def test_srun_passes_sigterm_on_again_after_the_grace_period(slurm):
    assert slurm.shell("""echo 'trap "[ ! -e heard ] || exit 7; touch heard" TERM; touch began; while :; do sleep 0.1; done' > step
        id=$(submit -o out --wrap='echo $MESOS_SLURM_PID > pid; trap : TERM; srun sh step & echo $! > srun; wait; wait $!'); await 'ls began srun'
        kill $(cat pid); await 'ls heard'; sleep 31; kill $(cat srun); ended $id; states $id""", 90) == "FAILED|7:0\n"


def test_an_ending_first_node_waits_for_a_step_that_runs_only_elsewhere(slurm):
    assert slurm.shell("""echo 'trap "sleep 0.5; echo saved; exit" TERM; touch began; sleep 1000 & wait' > step
        id=$(submit -N2 -o out --wrap='echo $MESOS_SLURM_PID > pid; trap : TERM; srun -N1 -n1 -r1 sh step; exit 0'); await 'ls began'
        kill $(cat pid); ended $id; states $id; grep -x saved out""") == "FAILED|0:15\nsaved\n"


@pytest.mark.soak  # srun waits a minute for the node
def test_a_script_decides_about_a_step_whose_node_does_not_answer(slurm):
    assert slurm.shell("""echo '[ $SLURM_NODEID = 0 ] || echo $MESOS_SLURM_PID > pid' > step
        id=$(submit -N2 -o out --wrap='srun sh step; kill $(cat pid); while kill -0 $(cat pid); do sleep 0.1; done
        srun true || touch tried'); until [ -e tried ]; do sleep 1; done; ended $id; states $id""", 180) == "COMPLETED|0:0\n"


def test_a_script_without_a_step_decides_how_it_ends_after_sigterm(slurm):
    assert slurm.shell("""id=$(submit -N2 -o out --wrap='trap "exit 0" TERM; srun true; touch began; while :; do sleep 0.1; done')
        await 'ls began'; $MESOS -q job signal TERM $id; ended $id; states $id""", MESOS=MESOS) == "COMPLETED|0:0\n"


def test_a_job_says_that_its_caller_was_gone(slurm):
    assert slurm.shell("""srun -Q -H -J orphan true & await 'squeue -h -n orphan | grep PD'; id=$(squeue -h -n orphan -o %i)
        p=$!; disown; kill -9 $p; await '[ ! -e /proc/$p ]'; scontrol release $id; ended $id; states $id
        $MESOS job runs $id | grep -c 'srun or salloc is gone'""", MESOS=MESOS) == "FAILED|0:53\n1\n"


def test_mesos_goes_on_after_a_job_that_it_cannot_change(slurm):
    assert lines(slurm.shell("""a=$(submit -H --no-requeue --wrap=true); b=$(submit -H --wrap=true); scancel $a $b; ended $b
        $MESOS job requeue $a 99999999 $b 2>errors; echo $?; grep -c '^mesos: ' errors; ended $b; states $b""", MESOS=MESOS)) == [
            "Requeued 1 task", "4", "2", "COMPLETED|0:0"]


def test_a_shutdown_that_the_service_misses_lets_no_broken_job_succeed(cluster):
    slurm = SlurmCluster(cluster, 2, agent_ping_timeout="2secs", max_agent_ping_timeouts=3)
    work = cluster.path("work")
    os.mkdir(work)
    # The other node is whichever does not have the script, so each job looks for it.
    slurm.shell("""cd %s; cat > step <<'END'
trap 'exit 0' TERM; echo $SLURMD_NODENAME > began.$SLURM_JOB_ID; sleep 100 & wait
END
        submit --no-requeue -N2 -o /dev/null --wrap='trap : TERM; srun -N1 -n1 -r1 sh step; touch over.$SLURM_JOB_ID'; await 'test -s began.1'""" % work)
    other = slurm.agents[int(slurm.shell("cut -c2 %s/began.1" % work)) - 1]
    slurm.service.kill()
    other.send_signal(signal.SIGUSR2)
    other.process.wait(60 * PATIENCE)
    slurm.shell("await 'test -e %s/over.1'" % work)
    wait_for(lambda: slurm.master.metrics()["master/slaves_unreachable"] == 1, 60, "the agent's loss")
    slurm.service.start()
    slurm.shell("await 'sacct -nXP -j 1 -o State | grep -v RUNNING'")
    # A success would be final by the time that a later job has had the whole first node.
    assert lines(slurm.shell("""next=$(submit -d afterok:1 --wrap=true); sbatch -Q -W --exclusive --wrap=true
        squeue -h -j 1 -o %T; squeue -h -j $next -o %T""")) == ["COMPLETING", "PENDING"]
    other.start()
    assert slurm.shell("ended 1; sacct -nXP -j 1 -o State") == "NODE_FAIL\n"


def test_a_login_and_a_service_that_is_away(cluster):
    user = pwd.getpwuid(os.getuid()).pw_name
    slurm = SlurmCluster(cluster, 1, login=user + ":secret")
    assert slurm.shell("sbatch -Q --wrap=true 2>/dev/null; echo $?", MARATHON_HTTP_CREDENTIALS=user + ":wrong") == "1\n"
    number = slurm.shell("submit -H --export=NONE -o %s --wrap='squeue -h -o %%T'" % cluster.path("out")).strip()
    slurm.service.kill()
    assert lines(slurm.shell("squeue; echo $?"))[::2] == ["slurm_load_jobs error: Unable to contact slurm controller (connect failure)", "1"]
    slurm.service.start()
    assert slurm.shell("scontrol release %s; ended %s; cat %s" % (number, number, cluster.path("out"))) == "RUNNING\n"


def test_no_view_shows_a_jobs_login(cluster):
    login = pwd.getpwuid(os.getuid()).pw_name + ":hush"
    slurm = SlurmCluster(cluster, 1, login=login)
    slurm.shell("submit -o out --wrap='echo started; sleep 1000'; await 'grep started out'")
    executors = call(slurm.agents[0], "GET_EXECUTORS").json()["get_executors"]["executors"]
    variables = [one for executor in executors for one in executor["executor_info"]["command"]["environment"]["variables"]]
    orders = [one for one in variables if one["name"].startswith("MESOS_SLURM_ORDER_")]
    assert orders and not any(one.get("value") or one["secret"]["value"].get("data") for one in orders)
    # With a file, the job has only its path, and still submits jobs.
    with open(cluster.path("login"), "w", encoding="utf-8") as file:
        file.write(login + "\n")
    printed = slurm.shell("ended $(submit -o out2 --wrap='env | grep -c hus[h]; sbatch -H --parsable --wrap=true'); cat out2",
                          MARATHON_HTTP_CREDENTIALS="file://" + cluster.path("login"))
    assert lines(printed) == ["0", "3"]


@pytest.mark.root
@pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")
@pytest.mark.parametrize("kind", ["mpich", "openmpi"])
@pytest.mark.rest
def test_mpi_on_four_nodes(cluster, kind):
    with netns.Network():
        output = SlurmCluster(cluster, 4, are_apart=True).shell("""mpicc.%s -o program %s/mpi_program.c; cat > job.sh <<'END'
#!/bin/bash
#SBATCH -N 4 -n %d -o job.out
export OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1 OMPI_MCA_mpi_yield_when_idle=1 UCX_TLS=self,sm
export OMPI_MCA_oob_tcp_if_include=lo OMPI_MCA_btl_tcp_if_include=lo OMPI_MCA_btl=self,tcp OMPI_MCA_pml=ob1
export OMPI_MCA_hwloc_base_binding_policy=none PRTE_MCA_hwloc_default_binding_policy=none
srun ./program sum | grep sum
mpirun.%s sh -c 'hostname; exec ./program sum' | grep -v rank | sort | uniq -c
srun -N2 -n2 ./program status 1 5 >/dev/null 2>&1; echo $?
trap : TERM; timeout 1h srun -N2 -n2 ./program signals >/dev/null 2>&1
END
        id=$(submit job.sh); await 'grep ready heard.0 && grep ready heard.1'; cat job.out
        scancel -s USR2 $id; await 'grep USR2 heard.0 && grep USR2 heard.1'
        scancel $id; ended $id; xargs < heard.0; xargs < heard.1""" % (kind, HERE, 16, kind), 120)
    assert [line.strip() for line in lines(output)] == ["sum 120 ring 120", "4 n1", "4 n2", "4 n3", "4 n4", "1 sum 120 ring 120", "5",
                                                        *["ready USR2 TERM saved"] * 2]


@pytest.mark.root
@pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")
@pytest.mark.soak  # it waits for the grace period
@pytest.mark.parametrize("wrapper", ["", "timeout 1h"])
def test_an_mpirun_that_its_steps_end_cuts_off_does_not_succeed(cluster, wrapper):
    """MPICH's mpirun exits with 0 if its ranks die of a signal that it has passed on."""
    with netns.Network():
        assert SlurmCluster(cluster, 2, are_apart=True).shell("""mpicc.mpich -o program %s/mpi_program.c; export UCX_TLS=self,sm
        echo '[ $SLURM_PROCID = 1 ] || exec %s mpirun.mpich -n 2 ./program wait; until [ $(grep -c process out) = 2 ]; do sleep 0.1; done' > step
        id=$(submit -N2 -o out --wrap='srun --wait=1 sh step'); ended $id; states $id""" % (HERE, wrapper), 120) == "FAILED|137:0\n"


@pytest.mark.root
@pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")
@pytest.mark.soak  # it waits for the grace period
@pytest.mark.parametrize("before", [":", "kill $(cat pid); await 'ls heard'"], ids=["running", "told to end"])
def test_a_lost_daemon_ends_a_stubborn_script(cluster, before):
    with netns.Network():
        assert SlurmCluster(cluster, 2, are_apart=True).shell("""
        echo 'trap "touch heard" TERM; touch began.$SLURM_PROCID; while :; do sleep 0.1; done' > step
        id=$(submit -N2 -o out --wrap='echo $MESOS_SLURM_PID > pid; echo ${MESOS_SLURM_NODES#*,} > last; trap : TERM
        while :; do srun --mpi=pmi2 sh step; sleep 1; done'); await 'ls began.0 began.1'; %s
        ss -K -tn dst $(tr ' ' : < last) > /dev/null; ended $id; states $id""" % before, 60) == "FAILED|0:9\n"
