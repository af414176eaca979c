# SPDX-License-Identifier: Apache-2.0
"""The commands of Slurm that show and change jobs. They know only the service. What Debian's Slurm prints alike is in slurm_scripts.txt."""

import re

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
    for run in cluster_of_two.service.get("/v1/runs?state=active")["runs"]:
        cluster_of_two.service.ask("POST", "/v1/runs/%d/actions/cancel" % run["number"], {})
    harness.wait_for(lambda: not cluster_of_two.service.get("/v1/runs?state=active")["runs"], what="the jobs to end")


def lines(text):
    return [line.rstrip() for line in text.strip("\n").splitlines()]


def submit(slurm, user, **fields):
    work = {"cmd": "true", "cpus": 1, "mem": 32, "user": user, **fields.get("run", {})}
    answer = slurm.service.ask("POST", "/v1/runs", {**fields, "run": work})
    assert answer.status == 201, answer.text
    return answer.json()["number"]


def test_scancel_does_not_read_the_elements_that_its_filters_select(slurm):
    numbers = [submit(slurm, user, hold=True, array="1-200000") for user in ("ann", "bob", "ann")]
    relay, sizes = Proxy(slurm.service.address), []
    relay.alter = lambda data, _: sizes.append(len(data)) or data
    try:
        assert slurm.shell("scancel -u bob -t R; scancel -u bob -w n1; scancel -u ann; scancel -u bob -t PD '%d_[2-9]' %d"
                           % (numbers[1], numbers[0]), MESOS_SLURM_SERVICE=relay.address) == ""
    finally:
        relay.close()
    assert [slurm.service.get("/v1/runs/%d" % number)["counts"] for number in numbers] == [
        {"CANCELLED": 200000}, {"PENDING": 199992, "CANCELLED": 8}, {"CANCELLED": 200000}]
    assert sum(sizes) < 50000


def test_scancel_selects_by_state_and_host_and_lets_no_later_job_start(slurm):
    assert lines(slurm.shell("""
        id=$(submit -a 1-3%2 -c4 -o /dev/null --wrap='exec sleep 1000'); next=$(submit -d afterany:$id --wrap='touch ran')
        await '[ $(squeue -h -t R -o %N | grep -c n) = 2 ]'
        scancel -t PD $id; squeue -h -j $id -o '%K %t'
        scancel -w n2; await '[ $(squeue -h -j $id | wc -l) = 1 ]'; squeue -h -j $id -o %N
        scancel -v --me 2>&1 | sed "s/ $id$/ array/; s/ $next$/ next/"; ended $id; sacct -nXP -j $next -o Start""")) == [
            "1 R", "2 R", "n1", "scancel: Terminating job next", "scancel: Terminating job array", "Unknown"]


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
        try JobId=$id TimeLimit-=20; try JobId=${array}_2 Name=x; try JobId=$id; try JobId=$id Nice=1 Priority=2; try JobId=$id Requeue=2
        WIDTH=55 try JobId=$id Account=other; WIDTH=55 try JobId=$id NumNodes=2; WIDTH=65 try NodeName=n1 State=DRAIN
        try JobId=99999999,$array Account=new; squeue -h -j $array -A new -o %a | uniq
        try JobId=$array Account= StartTime=now+1hour Priority=9; squeue -h -j ${array}_1 -o '%a %y %r'
        try JobId=$array Priority=0; squeue -h -j ${array}_1 -o '%Q %r'
        scancel $id; ended $id; try JobId=$id Name=x""")) == [
            "15:00 longer eng", "scontrol: error: update of job ID: Its time limit is only 00:15:00",
            "scontrol: error: update of job ARRAY_2: Only a whole array can be updated: give JobId=ARRAY",
            "scontrol: error: No changes specified", "scontrol: error: update of job ID: Give Nice or Priority, not both",
            "scontrol: error: update of job ID: Invalid Requeue value: '2'",
            "scontrol: error: update of job ID: The service refuses:", "scontrol: error: 'NumNodes=2' is not supported. These a",
            "scontrol: error: update needs JobId=JOB or ReservationName=NAME.",
            "scontrol: error: update of job 99999999: Invalid job id specified", "new", "(null) -9 BeginTime", "0 JobHeldUser",
            "scontrol: error: update of job ID: Job has already finished"]


# The task of rank 0 holds 40 MB, and that of rank 1 twice as much. Each uses 0.3 s of a processor.
WORK = """import os, time
rank = int(os.environ["SLURM_PROCID"])
held = b"x" * ((40 + 40 * rank) << 20)
while time.process_time() < 0.3: pass
open("up%d" % rank, "w").write(os.environ["SLURMD_NODENAME"])
while not os.path.exists("go"): time.sleep(0.05)
"""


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
                            "CPU Utilized", "CPU Efficiency", "Job Wall-clock time", "Memory Utilized", "Memory Efficiency"]
    assert (values["Job ID"], values["State"]) == ("ID", "COMPLETED (exit code 0)")
    share, asked = values["Memory Efficiency"].split("% of ")
    assert float(share) == pytest.approx(float(step[1].removesuffix("M")) * count / nodes / 2, abs=0.03)
    assert asked == ("200.00 MB" if nodes == 1 else "400.00 MB (200.00 MB/node)") and float(values["CPU Efficiency"].split("%")[0]) > 0
    assert "Memory Efficiency" in early and early.endswith("may be misleading for RUNNING jobs.")


def test_a_job_that_has_not_run_has_no_use(slurm):
    assert lines(slurm.shell("""id=$(submit -H -a 3-4 --wrap=true)
        { seff ${id}_4 | grep -v '^User'; sstat -n -j $id; } 2>&1 | sed "s/$((id + 1))$/NEXT/; s/$id/ID/" """)) == [
            "Job ID: NEXT", "Array Job ID: ID_4", "Cluster: mesos", "State: PENDING", "Cores: 1",
            "Efficiency not available for jobs in the PENDING state.", "sstat: error: No steps running for job ID"]
