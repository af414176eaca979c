# SPDX-License-Identifier: Apache-2.0
"""The nodes of a secure cluster without DNS go by their names, in every spelling."""

import json
import re
import shutil
import subprocess

import pytest

import harness
from harness import wait_for
from secure import run_secure


@pytest.fixture(scope="module")
def shared_cluster():
    yield from harness.run_cluster()


@pytest.fixture(scope="module")
def named(shared_cluster):
    """The nodes a1 and a2, whose host names are the addresses 127.0.0.11 and 127.0.0.12."""
    for secure in run_secure(shared_cluster):
        secure.start(agents=0, services=True, people=("ann",))
        for number in 1, 2:
            machine = secure.join("agent", address="127.0.0.1%d" % number)
            machine.start_door()
            machine.start_agent(hostname="127.0.0.1%d" % number, advertise_ip="127.0.0.1", resources="cpus:8;mem:4096;disk:1000")
        wait_for(lambda secure=secure: run(secure, "sinfo -h -o %N") == "a[1-2]\n", 30, "the nodes")
        yield secure


def run(secure, script):
    return secure.run("ann", "bash", "-c", script).stdout


def wait_placed(secure, *options):
    """Submits a job that stays, and returns its id and its node."""
    job = secure.run("ann", "sbatch", "--parsable", "--mem=32", *options, "--wrap=sleep 1000").stdout.strip()
    return job, wait_for(lambda: run(secure, "squeue -h -t running -o %N -j " + job).strip(), 30, "the job")


def test_slurm_takes_and_shows_names(named):
    agent_id = json.loads(named.mesos("ann", "node", "info", "a2", "-o", "json"))["agent_ids"][0]
    on_a2 = [wait_placed(named, option) for option in ("-wa2", "-wA2", "-w127.0.0.12", "-w" + agent_id, "-xa1", "-wa2,A2")]
    assert {node for _, node in on_a2} == {"a2"}
    on_a1, node = wait_placed(named, "-xA2")
    assert node == "a1" and run(named, "squeue -h -w a1 -o %i").split() == [on_a1]
    assert "a1" in named.mesos("ann", "job", "info", on_a1).split()

    for command in "sbatch -w a9 --wrap=true", "scancel -w a9":
        done = named.run("ann", *command.split())
        assert done.returncode != 0 and "Invalid node name specified: a9" in done.stderr, done
    assert "a9" in named.run("ann", "squeue", "-w", "a9").stderr
    assert "'127.0.0.1' could be 2 nodes: a1, a2" in named.run("ann", "scancel", "-w", "127.0.0.1").stderr

    assert named.run("ann", "scancel", "-w", "A2").returncode == 0
    wait_for(lambda: run(named, "squeue -h -o %i").split() == [on_a1], 30, "only the job on a1")
    assert set(run(named, "sacct -n -X -N a2 -o NodeList").split()) == {"a2"}
    run(named, "scancel -w a1")


def test_a_job_gets_hosts_to_connect_to_and_srun_takes_names(named):
    script = "echo $SLURM_JOB_NODELIST; srun -N1 -n1 -w a2 printenv SLURMD_NODENAME; srun -N1 -n1 -x A2 printenv SLURMD_NODENAME"
    named.run("ann", "sbatch", "--wait", "-N2", "--mem=64", "-o", "two.out", "--wrap=" + script)
    hosts, listed, left = run(named, "cat two.out").split()
    assert sorted(run(named, "scontrol show hostnames " + hosts).split()) == ["127.0.0.11", "127.0.0.12"]
    assert (listed, left) == ("127.0.0.12", "127.0.0.11")


def test_a_reservation_takes_names_and_knows_a_host_for_its_node(named):
    create = ["scontrol", "create", "reservation", "StartTime=now", "Duration=10", "Users=ann"]
    assert named.run("admin", *create, "ReservationName=class", "Nodes=A1").returncode == 0
    assert "Nodes=a1 " in run(named, "scontrol show reservation class")
    end = named.service.get("/v1/queue/reservations/class")["end"]
    other = named.service.ask("PUT", "/v1/queue/reservations/other", {"end": end, "hosts": ["127.0.0.11"], "users": ["ann"]})
    assert other.status == 422 and "is in the reservation 'class'" in other.text
    job, node = wait_placed(named, "--reservation=class", "-t1")
    assert node == "a1"
    run(named, "scancel " + job)
    assert named.run("admin", "scontrol", "delete", "ReservationName=class").returncode == 0


@pytest.mark.parametrize("number,constraint", list(enumerate([
    ["IS", "a2"], ["IS", "A2"], ["CLUSTER", "127.0.0.12"], ["LIKE", "a[23]"], ["LIKE", r"127\.0\.0\.12"], ["UNLIKE", "a1"],
    ["UNLIKE", r"127\.0\.0\.11"]])))
def test_a_constraint_matches_the_name_and_the_host(named, number, constraint):
    app = "pinned-%d" % number
    named.service.change("POST", "/v2/apps", {"id": app, "cmd": "sleep 1000", "cpus": 0.01, "mem": 32, "instances": 2,
                                              "portDefinitions": [], "constraints": [["hostname", *constraint]]}, 201)
    tasks = wait_for(lambda: len(found := named.service.tasks(app)) == 2 and found, 30, "the instances")
    assert {(task["nodeName"], task["host"]) for task in tasks} == {("a2", "127.0.0.12")}
    assert re.search(r"127\.0\.0\.12 .* a2\n", named.mesos("admin", "app", "info", app))
    named.service.change("DELETE", "/v2/apps/%s?force=true" % app)


def test_messages_have_the_name(named):
    job, _ = wait_placed(named, "-wa2", "-o", "killed.out")
    run(named, "scancel " + job)
    wait_for(lambda: " ON a2 CANCELLED" in run(named, "cat killed.out"), 30, "the notice")


def test_lists_and_problems_have_the_name(named):
    assert named.mesos("ann", "node", "list", "-q").split() == ["a1", "a2", "m1"]
    assert sorted(line.split()[-1] for line in named.mesos("ann", "agent", "list").splitlines()) == ["NODE", "a1", "a2"]
    assert json.loads(named.mesos("ann", "agent", "info", "A1", "-o", "json"))["agent_info"]["hostname"] == "127.0.0.11"
    assert sorted(row["host"] for row in named.leader.get("/dashboard/agents").json()["rows"]) == ["a1", "a2"]
    mpirun = None
    if shutil.which("mpiexec.mpich"):
        run(named, "echo a1:1 >hosts")
        mpirun = named.popen("ann", "mesos-mpirun", "--mpi=mpich", "-f", "hosts", "sh", "-c", "echo began; exec sleep 1000",
                             stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        assert mpirun.stdout.readline() == "began\n"
    named["a1"].agent.kill()
    problems = wait_for(lambda: [one for one in named.leader.get("/troubles").json()["troubles"] if one["kind"] == "agent_disconnected"],
                        30, "the problem")
    assert problems[0]["text"].startswith("Agent a1 ")
    assert mpirun is None or "the ranks on a1 are lost" in mpirun.communicate(timeout=60)[1]


def test_a_node_keeps_its_name_and_labels_in_maintenance(named):
    named.mesos("admin", "node", "label", "a2", "partition=fast")
    said = named.mesos("admin", "maintenance", "schedule", "a2", "--start=2037-01-01T12:00:00", "--duration=1hrs")
    assert "Machine a2 (127.0.0.12/" in said
    assert named.mesos("ann", "maintenance", "status").split()[-1] == "a2"
    wait_for(lambda: run(named, "TZ=UTC sinfo -hT").split()[-1:] == ["a2"], 30, "the window")
    trial = "sbatch --test-only -wa2 --mem=32 --begin=2037-01-01T11:30:00 -t%d --wrap=true 2>&1"
    assert "start at 2037-01-01T11:30:00" in run(named, trial % 10) and "start at 2037-01-01T13:00:00" in run(named, trial % 60)

    assert "Machine a2 (" in named.mesos("admin", "maintenance", "start", "a2", "--yes", "--now")
    assert named.mesos("ann", "maintenance", "status").split()[-1] == "a2"
    assert json.loads(named.mesos("ann", "node", "info", "a2", "-o", "json"))["state"] == "maintenance"
    wait_for(lambda: run(named, "sinfo -h -p fast -o '%N %T %E'") == "a2 down Maintenance\n", 30, "the node")
    done = named.run("ann", "sbatch", "-wa2", "-pfast", "--wrap=true")
    assert done.returncode == 0 and "waits for nodes that are down" in done.stderr, done
    for words, why in (["-wa2", "--exclusive"], "--exclusive needs the size"), (["--mem=100T"], "Memory specification"):
        done = named.run("ann", "sbatch", *words, "--wrap=true")
        assert done.returncode != 0 and why in done.stderr, done
    assert "Machine a2 (" in named.mesos("admin", "maintenance", "stop", "a2")


def test_a_new_agent_gets_the_labels_of_its_host_name(named):
    """A lock in place leaves such labels. Here, maintenance makes the host name known."""
    machines = [{"hostname": "127.0.0.13"}]
    window = {"machine_ids": machines, "unavailability": {"start": {"nanoseconds": 0}}}
    for path, body in (("/maintenance/schedule", {"windows": [window]}), ("/machine/down", machines),
                       ("/labels?node=127.0.0.13", {"labels": [{"key": "rack", "value": "r7"}]}), ("/machine/up", machines)):
        assert named.leader.post(path, body).status == 200
    machine = named.join("agent", address="127.0.0.13")
    machine.start_door()
    machine.start_agent(hostname="127.0.0.13", advertise_ip="127.0.0.1")
    nodes = named.leader.get("/labels").json()["nodes"]
    assert nodes.get("a3") == {"labels": [{"key": "rack", "value": "r7"}]} and "127.0.0.13" not in nodes
