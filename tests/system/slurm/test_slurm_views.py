# SPDX-License-Identifier: Apache-2.0
"""The commands of Slurm that show and change jobs. They know only the service. What Debian's Slurm prints alike is in slurm_scripts.txt."""

import getpass
import json
import re
from datetime import datetime

import pytest

import harness
from proxy import Proxy
from slurm_cluster import SlurmCluster

shared = pytest.fixture(scope="module")(harness.run_cluster)


@pytest.fixture(scope="module", name="cluster_of_two")
def start_slurm(shared):
    slurm = SlurmCluster(shared, count=2)
    slurm.environment.update(MESOS_SLURM_SERVICE=slurm.service.address, MESOS_MASTER="127.0.0.1:%d" % harness.find_port())
    return slurm


@pytest.fixture(name="slurm")
def leave_no_jobs(cluster_of_two):
    yield cluster_of_two
    for run in reversed(cluster_of_two.service.get("/v1/runs?state=active")["runs"]):
        cluster_of_two.service.ask("POST", "/v1/runs/%d/actions/cancel" % run["number"], {})
    harness.wait_for(lambda: not cluster_of_two.service.get("/v1/runs?state=active")["runs"], what="the jobs to end")


def lines(text):
    return [line.rstrip() for line in text.strip("\n").splitlines()]


def submit(slurm, user, **fields):
    work = {"cmd": "true", "cpus": 1, "mem": 32, "user": user, **fields.get("run", {})}
    answer = slurm.service.ask("POST", "/v1/runs", {**fields, "run": work})
    assert answer.status == 201, answer.text
    return answer.json()["number"]


def watch(slurm, script):
    """Returns the script's output, what it has sent to the service, and the size of the answers."""
    relay, pieces = Proxy(slurm.service.address), []
    relay.alter = lambda data, is_clients: pieces.append((is_clients, data)) or data
    try:
        output = slurm.shell(script, MESOS_SLURM_SERVICE=relay.address)
    finally:
        relay.close()
    sent = b"".join(data for is_clients, data in pieces if is_clients).decode()
    return output, sent, sum(len(data) for is_clients, data in pieces if not is_clients)


def test_scancel_does_not_read_the_elements_that_its_filters_select(slurm):
    numbers = [submit(slurm, user, hold=True, array="1-200000") for user in ("ann", "bob", "ann")]
    output, _, size = watch(slurm, "scancel -u bob -t R; scancel -u bob -w n1; scancel -u ann; scancel -u bob -t PD '%d_[2-9]' %d"
                            % (numbers[1], numbers[0]))
    assert [slurm.service.get("/v1/runs/%d" % number)["counts"] for number in numbers] == [
        {"CANCELLED": 200000}, {"PENDING": 199992, "CANCELLED": 8}, {"CANCELLED": 200000}]
    assert output == "" and size < 50000


def test_scancel_selects_by_state_and_host_and_lets_no_later_job_start(slurm):
    assert lines(slurm.shell("""
        id=$(submit -a 1-3%2 -c4 -o /dev/null --wrap='exec sleep 1000'); next=$(submit -d afterany:$id --wrap='touch ran')
        await '[ $(squeue -h -t R -o %N | grep -c n) = 2 ]'
        scancel -t PD $id; squeue -h -j $id -o '%K %t'
        scancel -w n2; await '[ $(squeue -h -j $id | wc -l) = 1 ]'; squeue -h -j $id -o %N
        scancel -v --me 2>&1 | sed "s/ $id$/ array/; s/ $next$/ next/"; ended $id; sacct -nXP -j $next -o Start""")) == [
            "1 R", "2 R", "n1", "scancel: Terminating job next", "scancel: Terminating job array", "Unknown"]


def test_scancel_by_node_spares_an_array_task_between_those_of_the_node(slurm):
    assert lines(slurm.shell("""
        filler=$(submit -w n2 -c4 -o /dev/null --wrap='exec sleep 1000'); await '[ "$(squeue -h -t R -o %N)" = n2 ]'
        id=$(submit -H -a 1-3 -c2 -o /dev/null --wrap='exec sleep 1000')
        scontrol release ${id}_1 ${id}_3; await '[ $(squeue -h -t R -j $id | wc -l) = 2 ]'
        scancel $filler; scontrol release ${id}_2; await '[ $(squeue -h -t R -j $id | wc -l) = 3 ]'
        scancel -w n1; await '[ -z "$(squeue -h -w n1)" ]'; squeue -h -o '%K %t %N'""")) == ["2 R n2"]


@pytest.mark.parametrize("names_ids", [False, True])
def test_scancel_takes_all_waiting_elements_before_any_that_runs(slurm, names_ids):
    waiting, mixed, running = slurm.shell("""submit -H --wrap=true
        for size in --array=1-2%1 -n1; do submit $size -o /dev/null --wrap='exec sleep 1000'; done
        await '[ $(squeue -h -t R | wc -l) = 2 ]'""").split()
    _, sent, _ = watch(slurm, "scancel --me " + " ".join([waiting, mixed, running] * names_ids))
    calls = re.findall(r"POST /v1/runs/(\d+)/actions/cancel.*?(\{.*?\})", sent, re.DOTALL)
    assert [(number, json.loads(body)["states"]) for number, body in calls] == [
        (mixed, ["PENDING"]), (waiting, ["active"]), (running, ["active"]), (mixed, ["active"])]


def test_scancel_kills_at_once_also_with_a_filter_of_states(slurm):
    assert slurm.shell("""id=$(submit -o /dev/null --wrap='trap "sleep 10; exit" TERM; touch up; while :; do sleep 0.1; done')
        await 'ls up'; scancel -s KILL -t R --me; ended $id; sacct -nP -j $id -o ExitCode | tail -n 1""") == "0:9\n"


def test_squeue_prints_as_it_reads_in_the_order_of_ids(slurm):
    number = submit(slurm, "ann", hold=True, array="1-100000")
    output, sent, _ = watch(slurm, "squeue --sort=i -o %i | head -n 3")
    assert output.split() == ["JOBID", "%d_1" % number, "%d_2" % number] and sent.count("GET /v1/runs") < 10  # of 20 pages


def test_squeue_repeats_itself_and_names_what_is_wrong(slurm):
    assert lines(slurm.shell("""
        squeue -i 1 -o %j > seen & await 'grep NAME seen'; id=$(submit -H -J late --wrap=true); await 'grep late seen'; kill $!
        grep -c "^$(date +%a) .* 20[0-9][0-9]$" seen | sed 's/^[2-9]$\\|^[1-9][0-9]$/dates/'
        squeue -i 0; squeue -j -o %L; squeue --sort=j,1; sacct --units=X; sstat; sstat -j 1.0; seff; seff 99999999; echo $?
        scontrol suspend $id 2>&1 | cut -d. -f1""")) == [
            "dates", "squeue: error: --iterate needs a number of seconds, not '0'",
            "squeue: error: --jobs needs job ids, not '-o'. Leave it out for all jobs",
            "squeue: error: Invalid sort specification: j,1. Give up to 8 letters of --format",
            "sacct: error: Invalid --units 'X': give K, M, G, T or P", "sstat: error: You didn't give me any jobs to stat.",
            "sstat: error: 1.0: only whole jobs are measured. Leave out .0",
            "seff: error: Give one job, as in `seff 17` or `seff 17_3`", "Job not found.", "2",
            "scontrol: error: A job cannot be suspended"]


def test_a_running_job_gets_a_new_limit_and_a_refusal_says_why(slurm):
    assert lines(slurm.shell("""
        id=$(submit -t 5 -A eng -o out --wrap='touch up; exec sleep 1000'); array=$(submit -H -a 1-2 --wrap=true); await 'ls up'
        try() { scontrol update "$@" 2>&1 | sed "s/job $id:/job ID:/; s/$array/ARRAY/g" | cut -c1-${WIDTH-200}; }
        try JobId=$id TimeLimit+=10 Name=longer; squeue -h -j $id -o '%l %j %a'
        try JobId=$id TimeLimit-=20; try JobId=${array}_2 Name=x; try JobId=$id; try JobId=$id Requeue=2
        WIDTH=56 try JobId=$id Priority=1; try JobId=$id TimeLimit+=UNLIMITED; WIDTH=33 try JobId=$id Nice-=5
        try JobId=$id TimeLimit-=1; squeue -h -j $id -o %l; scontrol delete JobId=$id
        WIDTH=58 try JobId=$id Account=other; WIDTH=55 try JobId=$id NumNodes=2; WIDTH=65 try NodeName=n1 State=DRAIN
        try JobId=99999999,$array Account=new; squeue -h -j $array -A new -o %a | uniq
        try JobId=$array Account= StartTime=now+1hour Nice=-9; scontrol release $array; squeue -h -j ${array}_1 -o '%a %y %r'
        try JobId=$array Priority=0; squeue -h -j ${array}_1 -o '%Q %r'
        scancel $id; ended $id; try JobId=$id Name=x""")) == [
            "15:00 longer eng", "scontrol: error: update of job ID: Its time limit is only 00:15:00",
            "scontrol: error: update of job ARRAY_2: Only a whole array can be updated: give JobId=ARRAY",
            "scontrol: error: No changes specified", "scontrol: error: update of job ID: Invalid Requeue value: '2'",
            "scontrol: error: update of job ID: Priority takes only 0",
            "scontrol: error: update of job ID: Invalid TimeLimit value: '+UNLIMITED'",
            "scontrol: error: Nice takes no -=", "14:00", "scontrol: error: delete is not for jobs: use scancel",
            "scontrol: error: update of job ID: mesos-marathon refuses:", "scontrol: error: 'NumNodes=2' is not supported. These a",
            "scontrol: error: update needs JobId=JOB or ReservationName=NAME.",
            "scontrol: error: update of job 99999999: Invalid job id specified", "new", "(null) -9 BeginTime", "0 JobHeldUser",
            "scontrol: error: update of job ID: Job has already finished"]


def test_a_hold_comes_before_the_rest_of_its_update(slurm):
    number = slurm.shell("submit --begin=now+1hour --wrap=true").strip()
    output, sent, _ = watch(slurm, "scontrol update JobId=%s Priority=0 StartTime=now; squeue -h -o %%r" % number)
    assert (output, re.findall(r"/actions/(\w+)", sent)) == ("JobHeldUser\n", ["hold", "update"])


def test_a_renamed_job_shows_the_file_that_it_writes(slurm):
    assert slurm.shell("""id=$(submit -H -J first -o %x.out --wrap=true); scontrol update JobId=$id JobName=second; scontrol release $id
        ended $id; ls; basename $(squeue -h -t all -j $id -O StdOut:0)""").split() == ["first.out"] * 2


# The task of rank 0 holds 40 MB, and that of rank 1 twice as much. Each uses 0.3 s of a processor.
WORK = """import os, time
rank = int(os.environ["SLURM_PROCID"])
held = b"x" * ((40 + 40 * rank) << 20)
while time.process_time() < 0.3: pass
open("up%d" % rank, "w").write(os.environ["SLURMD_NODENAME"])
while not os.path.exists("go"): time.sleep(0.05)
"""
measures_the_largest_process = pytest.mark.skipif("asan" in harness.BIN,
                                                  reason="with the sanitizer, our own programs are the largest processes of a job")


@measures_the_largest_process
@pytest.mark.parametrize(("nodes", "count"), [(1, 1), (2, 2), (1, 2)])
def test_used_memory_and_processor_time(slurm, nodes, count):
    running, ended, report, early, host = slurm.shell("""
        id=$(submit -N$NODES -n$COUNT --mem=200M -o out --wrap='srun python3 -c "$WORK"'); await "[ -s up0 -a -s up$((COUNT - 1)) ]"
        sstat -nP -j $id --noconvert -o JobID,MaxRSS,AveRSS,MaxRSSNode,NTasks,TotalCPU,MaxDiskRead | sed "s/^$id//"; echo
        seff $id > early; touch go; ended $id
        sacct -nP -j $id --units=M -o TotalCPU,MaxRSS,NTasks,TRESUsageInMax; echo
        seff $id | sed "s/: $id$/: ID/"; echo; cat early; echo; cat up$((COUNT - 1))""", NODES=str(nodes),
        COUNT=str(count), WORK=WORK).split("\n\n")

    def seconds(text):
        return float(re.fullmatch(r"00:(\d\d\.\d{3})", text)[1])

    step, most, average, most_host, tasks, cpu, disk = running.split("|")
    assert (step, most_host, tasks, disk) == (".batch", host, str(count), "")
    assert 40 * count <= int(most) / 2**20 < 40 * count + 40 and 20 + 20 * count <= int(average) / 2**20 <= int(most) / 2**20
    assert seconds(cpu) >= 0.25 * count
    job, step = [line.split("|") for line in ended.splitlines()]
    assert job[1:] == ["", str(count), ""] and job[0] == step[0] and seconds(step[0]) >= 0.3 * count
    assert 40 * count <= float(step[1].removesuffix("M")) < 40 * count + 40 and step[3].endswith("mem=" + step[1])
    values = dict(line.split(": ", 1) for line in report.splitlines())
    assert list(values) == ["Job ID", "Cluster", "User/Group", "State", *(["Cores"] if count == 1 else ["Nodes", "Cores per node"]),
                            "CPU Utilized", "CPU Efficiency", "Job Wall-clock time", "Memory Utilized", "Memory Efficiency", "Note"]
    assert values["Note"].startswith("Only the largest process is measured")
    assert (values["Job ID"], values["State"]) == ("ID", "COMPLETED (exit code 0)")
    share, asked = values["Memory Efficiency"].split("% of ")
    assert float(share) == pytest.approx(float(step[1].removesuffix("M")) * count / nodes / 2, abs=0.03)
    assert asked == ("200.00 MB" if nodes == 1 else "400.00 MB (200.00 MB/node)") and float(values["CPU Efficiency"].split("%")[0]) > 0
    assert "Memory Efficiency" in early and early.endswith("may be misleading for RUNNING jobs.")


@measures_the_largest_process
def test_seff_does_not_count_one_process_for_each_task_beyond_the_jobs_memory(slurm):
    used = slurm.shell("""touch go; id=$(submit -n4 --mem=150M -o out --wrap='python3 -c "$WORK"'); ended $id
        seff $id | grep 'Memory Utilized'""", WORK=WORK)
    assert 40 <= float(re.fullmatch(r"Memory Utilized: (.*) MB \(largest process\)\n", used)[1]) < 80


def test_sstat_asks_once_for_an_array(slurm):
    number = slurm.shell("""submit -a 1-4%3 -o /dev/null --wrap='touch up$SLURM_ARRAY_TASK_ID; exec sleep 1000'
        await 'ls up1 up2 up3'""").strip()
    output, sent, _ = watch(slurm, "for id in {0} {0}_2; do sstat -nP -j $id --fields=JobID,MaxRSS; done".format(number))
    assert re.findall(r"(?m)^\d+_(\d)\.batch\|[\d.]+K$", output) == ["1", "2", "3", "2"], output
    assert re.findall(r"/v1/runs/(\w+)/actions/measure", sent) == [number, number + "_2"]


def test_a_job_that_has_not_run_has_no_use(slurm):
    assert lines(slurm.shell("""id=$(submit -H -a 3-4 --wrap=true)
        { seff ${id}_4 | grep -v '^User'; sstat -n -j $id; } 2>&1 | sed "s/$((id + 1))$/NEXT/; s/$id/ID/" """)) == [
            "Job ID: NEXT", "Array Job ID: ID_4", "Cluster: mesos", "State: PENDING", "Cores: 1",
            "Efficiency not available for jobs in the PENDING state.", "sstat: error: No steps running for job ID"]


def test_the_signal_before_the_limit_follows_an_update(slurm):
    assert lines(slurm.shell("""
        job() { submit --signal=B:USR1@599 "${@:2}" --wrap="trap 'touch warned-$1' USR1; touch up-$1; sleep 1000 & wait; wait"; }
        running=$(job running -t 60); waiting=$(job waiting -t 60 -H); longer=$(job longer -t 10 -H); endless=$(job endless -t 10 -H)
        scontrol update JobId=$longer TimeLimit=60; scontrol update JobId=$endless TimeLimit=UNLIMITED; scontrol release $longer $endless
        await 'ls up-running up-longer up-endless'
        scontrol update JobId=$running,$waiting TimeLimit=10; scontrol release $waiting; await 'ls warned-running warned-waiting'
        ls warned-*""")) == ["warned-running", "warned-waiting"]


def test_requeue_can_be_switched(slurm):
    assert lines(slurm.shell("""id=$(submit -H --no-requeue -x n1 --wrap=true); squeue -h -j $id -o '%n|%x'
        for value in 1 0; do scontrol update JobId=$id Requeue=$value; scontrol requeuehold $id 2>/dev/null; echo $?; done
        srun -Q -H -J interactive true 2>/dev/null & await 'squeue -h -n interactive | grep PD'
        scontrol update JobId=$(squeue -h -n interactive -o %i) Requeue=1 2>&1 | sed 's/.*: //'; kill $!""")) == [
            "|n1", "0", "1", "Only a job of sbatch can start again"]


def put(slurm, path, body):
    answer = slurm.service.ask("PUT", "/v1/queue/" + path, body)
    assert answer.status < 300, answer.text


def test_the_queue_is_shown_in_its_order_with_reasons_and_starts(cluster):
    slurm, me = SlurmCluster(cluster, count=1), getpass.getuser()
    slurm.shell("submit -J full -c4 -t 10 -o /dev/null --wrap='touch up; exec sleep 1000'; await 'ls up'")
    put(slurm, "users/eve", {"maxRunning": 0})
    whole = {"cpus": 4, "maxCompletionTime": 3600}
    submit(slurm, me, name="mine", array="1-3", run=whole)
    submit(slurm, "bob", name="bobs", run=whole)
    submit(slurm, "ann", name="urgent", priority=5, run=whole)
    submit(slurm, "ann", name="held", hold=True)
    submit(slurm, "ann", name="huge", priority=-7, run={"cpus": 64})
    submit(slurm, "eve", name="limited")
    slurm.shell("await '[ $(squeue -h -n mine -o %S | grep -c T) = 3 ] && squeue -h -n huge | grep Config'")
    assert lines(slurm.shell("squeue -h | awk '{print $1, $3, $5, $8}'; squeue -h -n mine,bobs,held -O Name:5,Place:4,PriorityLong")) == [
        "6 urgent PD (Resources)", "5 bobs PD (Priority)", "2_[1-3] mine PD (Priority)", "8 huge PD (PartitionConfig)",
        "9 limited PD (AssociationResourceLimit)", "7 held PD (JobHeldUser)", "1 full R n1",
        "bobs 2   999999998", "mine 3   999999997", "mine 4   999999996", "mine 5   999999995", "held N/A 0"]
    starts = [line.split() for line in lines(slurm.shell("squeue -h --start"))]
    assert [row[2] for row in starts] == ["urgent", "bobs", "mine", "huge", "limited", "held"] and starts[-1][5] == "N/A"
    end = slurm.shell("squeue -h -j 1 -o %e").strip()
    minutes = [(datetime.fromisoformat(row[5]) - datetime.fromisoformat(end)).total_seconds() // 60 for row in starts[:3]]
    assert minutes == pytest.approx([0, 60, 120], abs=2), "each waits for the limit of the one before it"
    assert lines(slurm.shell("sprio -S -Y; sprio -h -u ann -j 6,7 -o '%i %u %S %N %f'; sprio -j 7; sprio -h -j 2_2 -o '%i %Y'")) == [
        "          JOBID PARTITION   PRIORITY       SITE  FAIRSHARE",
        "              6 batch      999999999          5      10000",
        "              5 batch      999999998          0      10000",
        "              2 batch      999999997          0%11.0f" % (10000 * float(slurm.shell("sshare -nP -o FairShare"))),
        "6 ann 5 0 1.0000000", "Unable to find jobs matching user/id(s) specified", "3 999999996"]
    mine = slurm.shell("sshare -nP -o NormShares,EffectvUsage,FairShare").split("|")
    assert float(mine[1]) == 1 and float(mine[2]) == pytest.approx(2 ** (-1 / float(mine[0])), abs=1e-5)
    slurm.shell("scancel -t PD; scancel 1; ended 1")


def test_users_and_accounts(cluster):
    slurm = SlurmCluster(cluster, count=0)
    put(slurm, "users/*", {"maxRunning": 100})
    put(slurm, "users/ann", {"weight": 3, "maxCpus": 8, "maxMem": 4096, "maxGpus": 2})
    put(slurm, "users/eve", {"maxRunning": 1})
    put(slurm, "accounts/eng", {"weight": 2, "users": ["ann", "bob"]})
    put(slurm, "accounts/art", {"users": ["ann"]})
    assert lines(slurm.shell("""
        sshare -a -o Account%-6,User%4,RawShares,FairShare; sshare -nP -U -u ann -A eng -o Account,User
        sacctmgr -P show assoc format=account,user,fairshare,grptres,maxjobs
        sacctmgr -n show user WithDeleted; sacctmgr -nP list account where user=bob format=account; sacctmgr -nP show account
        sacctmgr -nP show qos normal format=name,maxjobspu; sacctmgr -nP show qos other; sacctmgr -nP show assoc user=
        sacctmgr -n show wckey
        sacctmgr -nP show qos normal format=name,MaxSubmitJobsPerUser,MaxNodesPerUser,MaxTRESPerAccount
        sacctmgr -nP show user ann partition=batch qos=normal format=user,MaxCPUsPerUser,MaxCPUs,Coordinators; sacctmgr -n show user qos=x
        for user in ann eve; do sacctmgr -n -s list user $user format=account%5; sshare -U -u $user --format Account%5 --noheader; done
        for wrong in 'add user x' 'show wheel' 'show user format=x' 'show user age=x'; do
            sacctmgr $wrong
        done 2>&1 | cut -c18-45""")) == lines("""
Accoun User  RawShares  FairShare
------ ---- ---------- ----------
art                  1
 art    ann          3   1.000000
eng                  2
 eng    ann          3   1.000000
 eng    bob          1   1.000000
        eve          1   1.000000
eng|ann
Account|User|Share|GrpTRES|MaxJobs
art||1||
art|ann|3|cpu=8,gres/gpu=2,mem=4G|100
eng||2||
eng|ann|3|cpu=8,gres/gpu=2,mem=4G|100
eng|bob|1||100
|eve|1||1
       ann
       bob
       eve
eng
art||
eng||
normal|100
normal|||
ann|8||
  art
  eng
  art
  eng
Only 'list' and 'show' work,
There is no list of 'wheel',
Invalid field requested: "x"
'age=x' is not supported. Th""")


def test_a_reservation_keeps_others_off_its_nodes(slurm):
    assert lines(slurm.shell("""
        scontrol create reservation StartTime=now Duration=60 Nodes=ALL Users=ann | sed 's/.*: //'
        id=$(submit -o /dev/null --wrap='touch ran'); await "squeue -h -j $id -o %r | grep Reservation"
        scontrol update ReservationName=ann_1 Users+=$(id -un),bob Nodes-=n2 Duration=2:00:00; ended $id
        scontrol update res ann_1 Users-=ann,$(id -un); scontrol -o show res | grep -o 'Duration.*CoreCnt=4\\|Users=[^ ]*\\|State=.*'
        scontrol update res ann_1 Users+=$(id -un) >/dev/null
        id=$(submit -H -o out --wrap='echo $SLURMD_NODENAME'); scontrol update JobId=$id ReservationName=ann_1
        squeue -h -R ann_1 -o %v; squeue -h -R other; scontrol release $id; ended $id; cat out; sacct -nXP -j $id -o Reservation
        new() { scontrol create reservation StartTime=now Users=bob "$@" 2>&1 | cut -c18-72; }
        new ReservationName=ann_1; new Nodes=n2; new Duration=5; new Duration=5 Nodes=n9; new Duration=5 Nodes=n2 Flags=maint
        for wrong in Duration-=1 Duration=-1 Duration=0:00 Accounts+=eng; do scontrol update res ann_1 $wrong 2>&1 | cut -c18-49; done
        scontrol delete ReservationName=ann_1; scontrol show res""")) == [
            "ann_1", "Reservation updated.", "Reservation updated.", "Duration=02:00:00 Nodes=n1 NodeCnt=1 CoreCnt=4", "Users=bob",
            "State=ACTIVE", "ann_1", "n1", "ann_1", "Duplicate reservation name: ann_1",
            "A reservation needs StartTime, and EndTime or Duration", "A reservation needs Nodes: a list of them, or ALL",
            "Invalid node name specified: n9", "'Flags=maint' is not supported. These are: ReservationN",
            "Duration takes no -=: give its n", "Invalid Duration value: '-1'", "Invalid Duration value: '0:00'",
            "Give Users or Accounts, not both", "No reservations in the system"]


def test_a_reservation_may_name_its_host_that_is_down(cluster):
    slurm = SlurmCluster(cluster, count=2)
    slurm.shell("scontrol create reservation ReservationName=rr StartTime=now Duration=60 Nodes=n1 Users=ann")
    machines = [{"hostname": "n1", "ip": "127.0.0.2"}]
    window = {"machine_ids": machines, "unavailability": {"start": {"nanoseconds": 0}}}
    assert slurm.master.post("/maintenance/schedule", {"windows": [window]}).status == 200
    assert slurm.master.post("/machine/down", machines).status == 200
    assert lines(slurm.shell("""await '[ "$(sinfo -h -t down -o %N)" = n1 ]'
        scontrol update res rr Nodes=n1,n2; scontrol update res rr Nodes=n1,n9 2>&1 | grep -o 'Invalid.*'""")) == [
            "Reservation updated.", "Invalid node name specified: n9"]


def test_only_the_states_of_jobs(slurm):
    job, *rest = lines(slurm.shell("""j=$(submit -H -a 1-3 --wrap=true); echo $j; squeue --only-job-state
        squeue --only-job-state -h -j ${j}_2 -o %T; squeue --only-job-state -h -j 9999; echo $?"""))
    assert rest == ["             JOBID ST", "%18s PD" % (job + "_[1-3]"), "PENDING", "0"]


def test_nodes_as_json(slurm):
    def ask(options):
        return json.loads(slurm.shell("sinfo --json " + options))["sinfo"]

    slurm.shell("await 'sinfo -h -t idle -o %D | grep 2'")
    assert [(one["partition"]["name"], one["nodes"]["nodes"]) for one in ask("-l -p debug")] == [("debug", ["n1", "n2"])]
    slurm.shell("""j=$(submit -w n2 --mem=100 --wrap='sleep 60'); await 'sinfo -h -t mix | grep n2'""")
    idle, busy = ask("-p debug")
    assert (idle["node"], busy["node"]) == ({"state": ["IDLE"]}, {"state": ["MIXED"]})
    assert busy["nodes"] == {"allocated": 1, "idle": 0, "other": 0, "total": 1, "nodes": ["n2"]}
    assert busy["cpus"] == {"allocated": 1, "idle": 3, "other": 0, "total": 4, "minimum": 4, "maximum": 4}
    assert (busy["memory"]["maximum"], busy["gres"], busy["reason"]["description"]) == (8192, {"total": "", "used": ""}, "")
    assert ask("-t down") == [] and "not for --reservation" in slurm.shell("sinfo --json -T")
