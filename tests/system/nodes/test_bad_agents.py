# SPDX-License-Identifier: Apache-2.0
"""Agents that fail tasks, on a real cluster. tests/unit/marathon/test_bad_agents.c has the rules."""

import os
import pathlib

import pytest

from cli import NOT_FOUND, Cli
from harness import BIN, find_port, wait_for
from marathon_service import Marathon
from runs import submit, wait_ended
from slurm_cluster import run_shell


def test_an_array_gets_through_and_the_agent_is_named(cluster):
    master = cluster.start_master()
    cluster.start_agent(hostname="good", resources="cpus:2;mem:1000")
    cluster.start_agent(hostname="bad", resources="cpus:4;mem:1000")
    service = Marathon(cluster, master).start()
    go = cluster.path("go")  # a rest ends with its run, so the last element waits
    number = submit(service, 'test "$MESOS_JOB_HOSTS" = good || exit 127; sleep 0.3; '
                    'until [ $MESOS_JOB_INDEX != 12 -o -e %s ]; do sleep 0.1; done' % go,
                    {"cpus": 1, "restart": {"policy": "ON_FAILURE", "retries": 2}}, array="1-12")
    wait_for(lambda: service.get("/v1/runs/%d" % number)["counts"] == {"COMPLETED": 11, "RUNNING": 1}, 60, "the other elements")
    (rest,) = wait_for(lambda: service.get("/v2/rests")["rests"], what="the rest")
    assert (rest["host"], rest["work"]) == ("bad", "/Run/%d" % number)
    cli = Cli(cluster, master)
    assert "Command exited with status 127" in cli("agent rests")
    cli.fails("agent wake good", NOT_FOUND, "No agent 'good' is quarantined")
    assert cli.json("agent wake bad") == {"agent_id": rest["agentId"], "done": "wake"}
    assert service.get("/v2/rests") == {"rests": []}
    os.mkdir(go)
    assert {(one["state"], *one["hosts"]) for one in wait_ended(service, number, 60)} == {("COMPLETED", "good")}


@pytest.mark.root
def test_what_can_never_start_ends_with_its_reason(cluster):
    master = cluster.start_master()
    cluster.start_agent()
    service = Marathon(cluster, master).start()
    no_user = submit(service, "true", {"user": "ana-no-account"})
    no_file = submit(service, "true", {"artifacts": [{"uri": os.path.join(cluster.path("nowhere"), "input")}]})
    for number, words in ((no_user, "ana-no-account"), (no_file, "Failed to fetch")):
        (element,) = wait_ended(service, number)
        assert (element["state"], element["attempt"]) == ("FAILED", 0) and words in element["message"]
        assert element["taskId"].endswith("._app.3")


def start_without_folder(cluster, good_count, fault='mount -t tmpfs -o ro none "$0"'):
    """The agent `bad` sees an empty folder in place of the shared one, or has another fault."""
    shared = pathlib.Path(cluster.path("shared"))
    shared.mkdir()
    master = cluster.start_master(allocation_interval="50ms")
    hide = ["unshare", "--mount", "sh", "-c", fault + ' && exec "$@"', str(shared)]
    for name in ["bad"] + ["good%d" % i for i in range(good_count)]:
        port = find_port()
        cluster.start_agent(hostname=name, prefix=hide if name == "bad" else (), work_dir=cluster.path(name),
                            resources="cpus:%d;mem:8000;ports:[%d-%d]" % (4 if name == "bad" else 1, port, port))
    service = Marathon(cluster, master).start()
    environment = {"PATH": "%s/slurm:%s:/usr/bin:/bin" % (BIN, BIN), "MESOS_MASTER": master.address, "HOME": cluster.directory,
                   **{name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}}
    return service, shared, lambda script: run_shell(script, environment, shared).splitlines()


@pytest.mark.root
def test_a_node_without_the_shared_folder_eats_no_backlog(cluster):
    service, shared, shell = start_without_folder(cluster, 1)
    assert shell(r"""
        filler=$(submit -w good0 --wrap='touch full; sleep 100'); await 'test -e full'
        array=$(submit -a 1-6 --wrap='echo $SLURM_ARRAY_TASK_ID >>ran')
        mesos job submit -- sh -c 'echo job >>ran' >/dev/null
        await 'sinfo -R | grep bad'
        sinfo -h -n bad -o '%E' | grep -c '^Rests from /Run/.*: Not started: cannot enter'
        sinfo -h -t fail -o %N
        mesos queue nodes | grep -c 'bad  *resting .*cannot enter'
        await "squeue -h -j $array | grep NodeCannotStart"
        scancel $filler; await '[ -z "$(squeue -h)" ]'; sort ran | xargs""") == ["1", "bad", "1", "1 2 3 4 5 6 job"]


@pytest.mark.root
@pytest.mark.parametrize("command", ["submit ../job.sh", "mesos job submit --sandbox ../job.sh"])
def test_a_job_starts_elsewhere_if_its_sandbox_has_no_room(cluster, command):
    """The script takes the last room, before the agent knows of a full disk."""
    sandboxes = cluster.path("bad/slaves")
    service, shared, shell = start_without_folder(cluster, 1, f"mkdir -p {sandboxes} && mount -t tmpfs -o size=32k none {sandboxes}")
    (shared / "job.sh").write_text(f"#!/bin/sh\necho once >>{shared}/ran\n" + "# comment\n" * 5000)
    (shared / "job.sh").chmod(0o755)
    assert shell(f"""
        filler=$(submit -w good0 --wrap='touch full; sleep 100'); await 'test -e full'
        id=$({command})
        await "mesos job runs $id | grep 'Not started: cannot write to its sandbox'"
        scancel $filler; ended $id; cat ../ran""") == ["once"]


@pytest.mark.root
def test_no_rank_begins_beside_a_node_without_the_folder(cluster):
    service, shared, shell = start_without_folder(cluster, 2)
    # They have to take the bad node at first.
    hold = "filler=$(submit -w good0 --wrap='touch full; sleep 100'); await 'test -e full'\n"
    release = "\nawait \"mesos job runs $id | grep 'Not started: cannot'\"; scancel $filler; ended $id; sort ran | xargs"
    assert shell(hold + "id=$(mesos job submit --nodes=2 -- sh -c 'echo $MESOS_JOB_RANK $MESOS_START_CHECK >>ran')" + release) == ["0 1"]
    assert shell(hold + "id=$(submit -N2 --wrap='srun printenv SLURMD_NODENAME >>ran')" + release) == ["good0 good1"]


@pytest.mark.root
def test_srun_and_salloc_do_not_wait_for_a_node_with_their_folder(cluster):
    service, shared, shell = start_without_folder(cluster, 2)
    assert shell(r"""
        submit -w good0 --wrap='touch full; sleep 100' >/dev/null; await 'test -e full'
        mkdir here; cd here
        srun -Q -I20 -x good1 pwd 2>/dev/null
        salloc -Q -I20 -N2 echo allocated""") == ["/tmp", "allocated"]


def test_a_script_cannot_pose_as_never_started(cluster):
    master = cluster.start_master()
    cluster.start_agent()
    Marathon(cluster, master).start()
    environment = {"PATH": BIN + "/slurm:/usr/bin:/bin", "MESOS_MASTER": master.address, "HOME": cluster.directory}
    assert run_shell(r"""
        id=$(submit --wrap='echo once >>ran; tr "\0" "\n" </proc/$PPID/environ | sed -n s/^MESOS_START_MARK=//p |
                            tee $MESOS_SANDBOX/mesos-failure.txt | wc -l; kill -53 $$')
        ended $id; cat ran slurm-$id.out
        cd "$(mktemp -dp .)" && id=$(submit -D /not/there -o $PWD/out --wrap=pwd); ended $id; tail -n 1 out""",
                     environment, cluster.directory).split() == ["once", "1", "/tmp"]
