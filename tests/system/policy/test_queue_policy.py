# SPDX-License-Identifier: Apache-2.0
"""Partitions and limits, as an admin sets them and members meet them. tests/unit/marathon has the service's rules."""

import json

import pytest

import harness
from harness import wait_for
from secure import run_secure
from slurm_cluster import PRELUDE

cluster = pytest.fixture(scope="module")(harness.run_cluster)
bare = pytest.fixture(scope="module")(run_secure)


@pytest.fixture(scope="module")
def secure(bare):
    bare.start(agents=2, services=True, master_flags={"allocation_interval": "50ms"}, agent_flags={"resources": "cpus:4;mem:8192"})
    wait_for(lambda: shell(bare, "ann", "sinfo -h -o %N") == "a[1-2]\n", 30, "the nodes")
    return bare


def shell(secure, who, script):
    return secure.run(who, "bash", "-c", PRELUDE + script).stdout


def share_of(secure, user):
    return next((one for one in json.loads(secure.mesos("ann", "queue", "shares", "-o", "json"))["users"] if one["user"] == user), {})


def execute(secure, who, cpus, command="true"):
    return shell(secure, who, "mesos-execute --name=x --command='%s' --resources='cpus:%g;mem:32'" % (command, cpus))


def test_jobs_get_the_default_time_and_keep_to_the_maximum(secure):
    secure.mesos("ada", "queue", "partition", "main", "--nodes=ALL", "--default", "--default-time=10:00", "--max-time=0-02:00:00")
    try:
        assert shell(secure, "ann", "sinfo -h -o '%P %l %L %N'") == "main* 2:00:00 10:00 a[1-2]\n"
        assert "at most 2hrs" in shell(secure, "ann", "sbatch -t 121 --wrap=true")
        assert "at most 02:00:00" in shell(secure, "ann", "sbatch --test-only -t 121 --wrap=true")
        assert "at most 2hrs" in shell(secure, "ann", "mesos job submit --partition=main --time=3hrs -- true")
        told = shell(secure, "ann", """j=$(submit -H -o out --wrap='echo in $SLURM_JOB_PARTITION'); squeue -h -j $j -o '%P %l'
                                       scontrol update JobId=$j TimeLimit=UNLIMITED; scontrol release $j; ended $j; cat out""")
        assert told.startswith("main 10:00\n") and "at most 2hrs" in told and told.endswith("in main\n"), told
    finally:
        secure.mesos("ada", "queue", "partition", "main", "--delete")


def test_a_partition_keeps_its_nodes_for_its_users(secure):
    assert shell(secure, "ada", "scontrol create partition PartitionName=lab Nodes=a2 AllowUsers=ann MaxTime=1-0") == ""
    try:
        assert {"AllowUsers=ann", "MaxTime=1-00:00:00", "Nodes=a2"} <= set(shell(secure, "bob", "scontrol show partition lab").split())
        assert secure.run("bob", "scontrol", "update", "PartitionName=lab", "AllowUsers+=bob").returncode != 0
        assert "open to all" in shell(secure, "ada", "scontrol update PartitionName=lab AllowUsers-=ann")
        assert "not for the user" in shell(secure, "bob", "sbatch -p lab --wrap=true")
        assert shell(secure, "ann", """j=$(submit -H --wrap=true); scontrol update JobId=$j Partition=lab; scontrol release $j
                                       ended $j; sacct -nXP -j $j -o Partition,NodeList""") == "lab|a2\n"
        open_agent = json.loads(secure.mesos("ann", "node", "info", "a1", "-o", "json"))["agent_ids"][0]
        for _ in range(5):
            assert open_agent in execute(secure, "bob", 1)
    finally:
        assert shell(secure, "ada", "scontrol delete PartitionName=lab") == ""


def test_apps_and_frameworks_count_for_their_user(secure):
    ann = shell(secure, "ann", "id -un").strip()
    secure.mesos("ada", "queue", "user", "*", "--max-cpus=3")
    app = {"id": "/many", "cmd": "sleep 1000", "cpus": 2, "mem": 32, "instances": 1000}
    assert secure.run("ann", "bash", "-c", "echo '%s' >app.json; mesos app deploy app.json" % json.dumps(app)).returncode == 0
    try:
        wait_for(lambda: share_of(secure, ann).get("apps", {}).get("cpus") == 2, 30, "the app to count")
        assert "limit on CPUs" in shell(secure, "ann", "mesos app info many")
        wait_for(lambda: "leaves cpus:1." in execute(secure, "ann", 2), 30, "the master to know the limit")
        told = shell(secure, "ann", """
            mesos-execute --name=x --command="until test -e $PWD/stop; do sleep 0.1; done" --resources='cpus:1;mem:32' >log 2>&1 &
            await 'grep TASK_RUNNING log'; await 'mesos queue shares -o json | grep frameworks'
            j=$(submit --wrap=true); squeue -h -j $j -o %r; touch stop; wait; ended $j; states $j""")
        assert told.endswith("AssociationResourceLimit\nCOMPLETED|0:0\n"), told
        assert "TASK_FINISHED" in execute(secure, "bob", 3)
    finally:
        secure.mesos("ann", "app", "delete", "many", "--yes")


def test_two_members_frameworks_share_their_accounts_limit(secure):
    users = ",".join(shell(secure, who, "id -un").strip() for who in ("ann", "bob"))
    secure.mesos("ada", "queue", "account", "lab", "--users=" + users, "--max-cpus=2")
    try:
        for who in "ann", "bob":
            wait_for(lambda who=who: "leaves cpus:2." in execute(secure, who, 2.5), 30, "the master to know the limit")
        shell(secure, "ann", """rm -f stop
            mesos-execute --name=x --command="until test -e $PWD/stop; do sleep 0.1; done" --resources='cpus:1.5;mem:32' >log 2>&1 &
            await 'grep TASK_RUNNING log'""")
        told = execute(secure, "bob", 1.5)
        assert "TASK_RUNNING" not in told and "the account 'lab' leaves cpus:0.5." in told, told
        assert "TASK_FINISHED" in execute(secure, "bob", 0.5)
    finally:
        shell(secure, "ann", "touch stop; await 'grep TASK_FINISHED log'")
        secure.mesos("ada", "queue", "account", "lab", "--delete")
