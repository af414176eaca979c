# SPDX-License-Identifier: Apache-2.0
"""The commands of Slurm that show and change jobs. They know only the service. What Debian's Slurm prints alike is in slurm_scripts.txt."""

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
