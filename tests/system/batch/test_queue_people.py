# SPDX-License-Identifier: Apache-2.0
"""What the commands of the shared queue tell an admin and a member. tests/unit/marathon/test_queue_members.c has the service's rules."""

import json
import shutil

import pytest

import harness
from harness import wait_for
from secure import run_secure
from slurm_cluster import PRELUDE

# The recipe of docs/jobs/queue.md.
ACLS = {"register_frameworks": [{"principals": {"values": ["ann", "bob"]}, "roles": {"type": "NONE"}}]}

cluster = pytest.fixture(scope="module")(harness.run_cluster)
bare = pytest.fixture(scope="module")(run_secure)


@pytest.fixture(scope="module")
def secure(bare):
    bare.start(services=True, master_flags={"allocation_interval": "50ms", "acls": json.dumps(ACLS)},
               agent_flags={"hostname": "n1", "resources": "cpus:4;mem:8192;gpus:2"}, service_flags={"members_queue_only": "true"})
    wait_for(lambda: shell(bare, "ann", "sinfo -h -o %N") == "a1\n", 30, "the node")
    yield bare
    shell(bare, "ada", """scancel -u ann; await '[ -z "$(squeue -h)" ]'""")


def shell(secure, who, script):
    return secure.run(who, "bash", "-c", PRELUDE + script).stdout


def test_the_recipe_keeps_a_member_to_the_queue(secure):
    script = """echo '{"id": "side", "run": {"cmd": "true"}}' >job.json; mesos job add job.json"""
    assert "--members_queue_only" in shell(secure, "ann", script)
    done = secure.run("ann", "mesos-execute", "--name=side", "--command=true", "--resources=cpus:1;mem:32")
    assert done.returncode != 0 and "authorized" in done.stdout + done.stderr, done
    nameless = {"type": "SUBSCRIBE", "subscribe": {"framework_info": {"user": "ann", "name": "side"}}}
    answer = secure.request("ann", "POST", "/api/v1/scheduler", nameless)
    assert "authorized" in answer.text, answer.text
    done = secure.run("ada", "mesos-execute", "--name=side", "--command=true", "--resources=cpus:1;mem:32",
                      "--framework_capabilities=GPU_RESOURCES")  # the only agent has GPUs
    assert done.returncode == 0, done


def test_a_removed_sandbox_hides_no_other_output(secure):
    run = secure.mesos("ann", "job", "submit", "--sandbox", "--count=2", "--", "echo", "out {index}").strip()
    secure.mesos("ann", "job", "wait", run)
    wait_for(lambda: not secure.agent.get("/state").json()["frameworks"], what="the executors' ends")
    secure.agent.stop()
    secure.wait_registered(secure.agent.restart())  # it has forgotten them
    first = secure.service.get("/v1/runs/%s?embed=elements" % run)["elements"][0]["taskId"]
    shutil.rmtree(secure.cluster.sandbox(secure.agent, secure.service.get("/v2/info")["frameworkId"], first).removesuffix("/runs/latest"))
    done = secure.run("ann", "mesos", "job", "logs", run)
    assert (done.returncode, done.stdout) == (1, "out 1\n") and "--gc_delay" in done.stderr, done
    done = secure.run("bob", "mesos", "job", "logs", run)
    assert done.stdout == "" and done.stderr == "mesos: Job %s is another user's, so you may not read its output\n" % run


def test_an_admins_hold(secure):
    job = shell(secure, "ann", "submit -H --wrap true").strip()
    assert shell(secure, "ada", "scontrol hold %s; squeue -h -o %%r -j %s" % (job, job)) == "JobHeldAdmin\n"
    assert "is held by an admin" in shell(secure, "ann", "mesos queue list")
    assert "an admin has held" in shell(secure, "ann", "scontrol release %s && echo released" % job)
    assert shell(secure, "ada", "scontrol uhold %s; squeue -h -o %%r -j %s" % (job, job)) == "JobHeldUser\n"
    assert shell(secure, "ann", "scontrol release %s; ended %s; states %s" % (job, job, job)) == "COMPLETED|0:0\n"


def test_the_shells_gpus_are_not_the_jobs(secure):
    script = """export CUDA_VISIBLE_DEVICES=7 HIP_VISIBLE_DEVICES=7
                mesos job submit --gpus=1 --mem=1G --wait --stdout=gpus %s -- env &>/dev/null; grep _VISIBLE_ gpus"""
    assert shell(secure, "ann", script % "") == "CUDA_VISIBLE_DEVICES=0\n"
    assert shell(secure, "ann", script % "--env=CUDA_VISIBLE_DEVICES") == "CUDA_VISIBLE_DEVICES=7\n"


def test_the_shells_gpus_reach_a_job_that_asks_for_none(secure):
    def seen(command, more=""):
        return shell(secure, "ann", "export HIP_VISIBLE_DEVICES=7 CUDA_DEVICE_ORDER=FASTEST_FIRST %s; %s" % (more, command))

    show = "echo \"[$HIP_VISIBLE_DEVICES $CUDA_DEVICE_ORDER]\""
    sbatch = "j=$(submit %%s -o seen --wrap '%s'); ended $j; cat seen" % show
    own = "mesos job submit --wait --stdout=own -- sh -c '%s' 2>&1; cat own" % show
    assert seen(sbatch % "") == "[7 FASTEST_FIRST]\n"
    assert seen(sbatch % "--gpus=1") == "[ PCI_BUS_ID]\n"
    assert seen(sbatch % "", "MESOS_GPUS=7") == "[ ]\n"
    told = seen(own)
    assert told.endswith("[7 FASTEST_FIRST]\n") and "gets your shell's HIP_VISIBLE_DEVICES" in told
    assert seen(own, "MESOS_GPUS=7").endswith("[ ]\n")


def test_jobs_that_cannot_start(secure):
    secure.mesos("ada", "queue", "user", "bob", "--max-cpus=1", "--max-mem=4G")
    assert secure.service.get("/v1/queue/users/bob")["maxMem"] == 4096
    assert "exceeds the limit maxCpus" in shell(secure, "bob", "sbatch --test-only -c2 --wrap true")
    assert "to start at" in shell(secure, "bob", "sbatch --test-only --wrap true")
    assert "is neither now" in shell(secure, "ada", "mesos queue reserve course --hosts=n1 --start=2127-02-30T08:00:00 --duration=1hrs")
    secure.mesos("ada", "queue", "reserve", "course", "--hosts=n1", "--start=2days", "--duration=1hrs", "--users=ann")
    assert "the reservation course has" in shell(secure, "ann", "sbatch --reservation=course -N2 --wrap true")
    assert "beyond the end" in shell(secure, "ann", "sbatch --test-only --reservation=course -t 120 --wrap true")
    assert "1 waiting run can no longer start" in shell(secure, "ada", "mesos queue unreserve course")


def test_a_drain_says_what_it_ends(secure):
    shell(secure, "ann", """j=$(submit --wrap 'touch runs; sleep 1000'); await 'test -e runs'""")
    assert "`mesos node drain --keep-tasks`" in shell(secure, "ada", "scontrol update NodeName=n1 State=DRAIN")
    done = secure.run("ada", "mesos", "agent", "drain", "n1", "--grace=1secs")
    assert done.returncode == 0 and "ends 1 running job" in done.stderr and "mesos agent deactivate" in done.stderr, done
