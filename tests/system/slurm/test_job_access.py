# SPDX-License-Identifier: Apache-2.0
"""Slurm's commands inside a job, on nodes that do not vouch for their users (src/core/model/job_access.h)."""

import http.client
import os

import pytest

import harness
import imaged
from harness import wait_for
from lib.container_jobs import Lab
from registry import Registry
from secure import UIDS, Laptop, exchange, run_secure

pytestmark = [pytest.mark.root, pytest.mark.cgroups]

cluster = pytest.fixture(scope="module")(harness.run_cluster)
secure = pytest.fixture(scope="module")(run_secure)

REQUEUES = """echo attempt ${SLURM_RESTART_COUNT:-0}
    [ -n "$SLURM_RESTART_COUNT" ] || { scontrol requeue $SLURM_JOB_ID && sleep 100; }"""


@pytest.fixture(scope="module", name="lab")
def start_lab(cluster, secure):
    registry = Registry(cluster.path("registry"))
    try:
        registry.push("tools", "1", [imaged.make_base()], Env=["PATH=/usr/local/bin:/bin"])
        yield Lab(secure, "http://" + registry.address, job_access="queue")
    finally:
        registry.close()


def start_job(lab, who, node="a1"):
    """Returns the number and the task of a job that keeps running."""
    number, task = lab.shell(who, f"""rm -f task; submit -w {node} --mem=64M -o task --wrap='echo $MESOS_TASK_ID; exec sleep 1000'
                                      await 'test -s task'; cat task""").split()
    return number, task


def ask(lab, who, task, method, path, body=None, node="a1"):
    connection = http.client.HTTPConnection("localhost")
    connection.sock = lab.secure[node].connect_to_door(UIDS.get(who, 0))
    return exchange(connection, method, path, body, headers={"Meseta-Job": task})


@pytest.mark.parametrize("options", ["", "--container-image=tools:1", "--container-image=tools:1 --container-remap-root"])
def test_a_job_uses_the_queue_as_its_user(lab, options):
    home = lab.secure.home("ann")
    output = lab.run_job("ann", f"""cd {home}; rm -f child.out 2>/dev/null
        squeue --me -h -j $SLURM_JOB_ID -o '%u %T %N'
        scontrol show job $SLURM_JOB_ID >shown && sinfo -h -o %D
        held=$(sbatch --parsable --hold --wrap=true) && scancel $held && sacct -nXP -j $held -o State
        sbatch -QW -w a2 --mem=64M -o child.out --wrap='echo $SLURM_JOB_USER $(id -u) $(squeue -h -j $SLURM_JOB_ID -o %N)'
        cat child.out""", "-w a1 " + options)
    assert output.splitlines()[-4:] == ["ann RUNNING a1", "2", f"CANCELLED by {UIDS['ann']}", f"ann {UIDS['ann']} a2"], output


def test_a_job_requeues_itself(lab):
    assert [line for line in lab.run_job("ann", REQUEUES).splitlines() if "CANCELLED" not in line] == ["attempt 0", "attempt 1"]


def test_an_arrays_first_task_requeues_only_itself(lab):
    first = "until [ -e second ]; do sleep 0.1; done; [ -n \"$SLURM_RESTART_COUNT\" ] || { scontrol requeue $SLURM_JOB_ID; sleep 100; }"
    script = f"if [ $SLURM_ARRAY_TASK_ID = 1 ]; then {first}; touch again; else touch second; until [ -e again ]; do sleep 0.1; done; fi"
    shown = lab.shell("ann", f"job=$(submit -W -a 1-2 --mem=64M --wrap='{script}'); scontrol show job $job | grep -o 'Restarts=[0-9]*'")
    assert shown.split() == ["Restarts=1", "Restarts=0"]


def test_a_job_reads_itself_with_the_command_mesos(lab):
    assert "running" in lab.run_job("ann", "mesos job info $SLURM_JOB_ID").lower()


def test_a_job_opens_only_the_queue_and_only_from_its_node_while_it_runs(lab):
    number, task = start_job(lab, "ann")
    of_bob, _ = start_job(lab, "bob", "a2")
    other = lab.shell("ann", "TOKEN=precious submit --hold --wrap=true").strip()
    assert ask(lab, "ann", task, "GET", "/v1/runs").status == 200
    assert "definition" not in ask(lab, "ann", task, "GET", f"/v1/runs/{other}?embed=definition").json()
    work = {"cmd": "true", "cpus": 0.1}
    refused = [
        ("GET", "/v2/apps", None), ("POST", "/v2/apps", {"id": "web", "cmd": "true"}), ("GET", "/v2/events", None),
        ("GET", "/v1/jobs", None), ("GET", "/v2/volumes", None), ("GET", "/config", None), ("GET", "/members/backup", None),
        ("POST", "/shell?task=" + task, None), ("GET", "/agent?task=" + task, None), ("GET", "/meseta/secrets", None),
        ("PUT", "/v1/queue/users/ann", {"weight": 100}), ("POST", f"/v1/runs/{of_bob}/actions/cancel", None),
        ("POST", "/v1/runs", {"run": {**work, "user": "bob"}}), ("POST", "/v1/runs", {"run": work, "priority": 5}),
        ("POST", "/v1/runs", {"run": {**work, "secrets": {"a": {"source": "a"}}, "env": {"A": {"secret": "a"}}}}),
        ("GET", "/v1/runs/../../v2/apps", None),
    ]
    for method, path, body in refused:
        assert ask(lab, "ann", task, method, path, body).status in (403, 404), (method, path)
    for who, node in ("bob", "a1"), ("admin", "a1"), ("ann", "a2"), ("ann", "m1"):
        assert ask(lab, who, task, "GET", "/v1/runs", node=node).status == 403, (who, node)
    assert ask(lab, "bob", task + " ann", "GET", "/v1/runs").status == 400
    # Root on a node has the node's key. She has no job on a2.
    forged = {"headers": {"Meseta-Job": task + " ann"}, "to": lab.secure.service}
    assert lab.secure.request("agent", "GET", "/v1/runs", machine=lab.secure["a2"], **forged).status == 403
    assert lab.secure.request("bob", "POST", f"/v1/runs/{number}/actions/cancel", **forged).status == 403
    lab.shell("bob", f"scancel {of_bob}")
    lab.shell("ann", f"scancel {number} {other}; ended {number}")
    assert ask(lab, "ann", task, "GET", "/v1/runs").status == 403
    assert lab.secure.request("agent", "GET", "/v1/runs", machine=lab.secure["a1"], **forged).status == 403
    for words in f"Refused the job '{task} ann' of agent:a2", "not GET /v2/apps", "start a job with secrets":
        wait_for(lambda words=words: words in lab.secure.service.read_log(), what=words)


def test_an_admins_job_with_a_priority_requeues_itself(lab):
    script = 'echo $SLURM_RESTART_COUNT; [ -n "$SLURM_RESTART_COUNT" ] || { scontrol requeue $SLURM_JOB_ID && sleep 100; }'
    output = lab.run_job("ada", script, "-w a1 --nice=-5")
    assert output.splitlines()[-1] == "1", output


def test_a_login_node_runs_nothing_as_an_admin(lab):
    """Inside her job there, she keeps the queue."""
    secure, desk = lab.secure, lab.secure["a1"]
    secure.mesos("admin", "machine", "vouch", "a1")
    try:
        secure.wait_for_roster()
        wait_for(lambda: secure.run("bob", "squeue", machine=desk).returncode == 0, 30, "a member's pass")
        assert "is an admin" in secure.run("ada", "sbatch", "--hold", "-J", "planted", "--wrap=true", machine=desk).stderr
        assert "planted" not in lab.shell("ada", "squeue -h -o %j")
        assert "inside" in lab.shell("ada", "srun -J inside -w a1 --mem=64M squeue -h -o %j")
    finally:
        secure.mesos("admin", "machine", "vouch", "a1", "--off")


def test_an_admins_work_is_a_member_also_on_a_master(lab):
    agent = lab.secure["m1"].start_agent(resources="cpus:2;mem:4096")
    wait_for(lambda: lab.shell("ann", "sinfo -h -o %D") == "3\n", what="the master's agent")
    of_bob, _ = start_job(lab, "bob", "a2")
    number, task = start_job(lab, "ada")
    assert ask(lab, "ada", task, "POST", f"/v1/runs/{of_bob}/actions/cancel").status == 403
    home, mesos = lab.secure.home("ada"), f"env MESOS_MEMBERSHIP={lab.secure['m1'].folder} {harness.BIN}/mesos"
    on_master = {"attribute": "hostname", "operator": "IS", "value": "m1"}

    def make_script(name):
        """Its commands run in an orphan of another session."""
        return (f"cd {home}; setsid -f sh -c 'sleep 0.1; {mesos} user add eve; {mesos} whoami >{name}.new; mv {name}.new {name}'; "
                f"until [ -e {name} ]; do sleep 0.1; done")

    child = ask(lab, "ada", task, "POST", "/v1/runs", {"run": {"cmd": "true", "placement": {"constraints": [on_master]}}}).json()["number"]
    assert lab.shell("ada", f"squeue -h -j {child} -o %r") == "PartitionConfig\n"
    lab.write("ada", "step.sh", make_script("step"))
    lab.shell("ada", "srun -w m1 --mem=64M sh step.sh")
    app = {"id": "/own", "cmd": make_script("app") + "; sleep 1000", "cpus": 0.1, "portDefinitions": [],
           "constraints": [["hostname", "IS", "m1"]]}
    assert lab.secure.request("ada", "POST", "/v2/apps", app, to=lab.secure.service).status == 201
    wait_for(lambda: os.path.exists(home + "/app"), 30, "the app")
    lab.secure.mesos("ada", "app", "exec", "/own", "--", "sh", "-c", make_script("exec"))
    for name in "step", "exec", "app":
        wait_for(lambda name=name: os.path.exists(f"{home}/{name}"), 30, name)
        assert lab.shell("ada", "cat " + name).split()[:4] == ["Principal:", "ada:member", "Role:", "member"], name
    assert "eve" not in lab.secure.mesos("ada", "user", "list")
    assert lab.secure.mesos("ada", "whoami").split()[:4] == ["Principal:", "ada", "Role:", "admin"]
    assert lab.secure.request("ada", "DELETE", "/v2/apps/own?force=true", to=lab.secure.service).status == 200
    lab.shell("ada", f"scancel {number} {child} {of_bob}; ended {number}; ended {of_bob}; mesos node drain m1")
    assert agent.is_running()


def test_a_script_starts_again_when_its_node_fails_unless_it_forbids_that(lab):
    numbers = lab.shell("ann", "submit --hold --wrap=true; submit --hold --no-requeue --wrap=true").split()
    runs = [lab.secure.request("ann", "GET", f"/v1/runs/{number}", to=lab.secure.service).json() for number in numbers]
    assert [run.get("requeue", False) for run in runs] == [True, False]
    lab.shell("ann", "scancel " + " ".join(numbers))


def test_the_commands_act_as_the_member_under_sudo_and_on_a_laptop(lab):
    closed = lab.cluster.path("closed-home")
    os.mkdir(closed, 0o700)
    assert lab.shell("bob", f"HOME={closed} squeue >/dev/null; echo $?") == "0\n"

    laptop = Laptop(lab.secure, "eve")
    token = next(word for word in lab.secure.mesos("admin", "user", "token", "bob").split() if word.startswith("meseta1-"))
    laptop.mesos("login", token)
    script = """exec 2>&1; sbatch -Q --hold --wrap=true; squeue -h --me -o %u; mesos job submit --hold -- true >/dev/null
                squeue -h --me -o %u; scancel --me; squeue -h -u bob"""
    assert laptop.run("bash", "-c", script).stdout.split() == ["bob", "bob", "bob"]


def test_without_the_setting_a_job_only_reads_and_requeues_itself(lab):
    service = lab.secure.service
    service.kill()
    service.flags.update(job_access="self")
    wait_for(service.launch().serves, 30, "the service")
    other = lab.shell("ann", "submit --hold --wrap=true").strip()
    assert lab.run_job("ann", REQUEUES).splitlines()[-1] == "attempt 1"
    output = lab.run_job("ann", f"""squeue -h -j $SLURM_JOB_ID -o %T; sacct -nXP -j $SLURM_JOB_ID -o State
        for command in 'sbatch --wrap=true' 'scontrol release {other}' 'scontrol hold '$SLURM_JOB_ID sinfo; do
            $command 2>&1 | grep -m1 -o job_access=queue
        done""")
    assert output.split() == ["RUNNING", "RUNNING"] + ["job_access=queue"] * 4
    assert lab.shell("ann", f"squeue -h -j {other} -o %r") == "JobHeldUser\n"
