# SPDX-License-Identifier: Apache-2.0
"""The service's list of nodes from a real master, and sinfo on it. tests/unit/marathon/test_nodes.c has the rules."""

import json
import os
import re
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from harness import BIN, find_port, get, make_task, wait_for, wait_for_text
from marathon_service import FakeService, Marathon
from pods import call
from slurm_cluster import SlurmCluster, run_shell


def list_nodes(service):
    return {node["host"]: node for node in service.get("/v1/queue/nodes")["nodes"]}


def test_sinfo_needs_only_the_service_and_tells_a_drain_apart(cluster):
    slurm = SlurmCluster(cluster)
    printed = slurm.shell("""
        alone() { MESOS_MASTER=127.0.0.1:$UNUSED MESOS_SLURM_SERVICE=$SERVICE sinfo "$@"; }
        id=$(submit -w n1 -c2 --mem=100 --wrap='touch up; sleep 100'); await '[ -f up ]'
        alone -h -N -p batch -O NodeList:4,AllocMem:4,FreeMem:5,Memory:5,CPUsState:8,StateLong
        mesos agent deactivate n1 >/dev/null; mesos agent deactivate n2 >/dev/null
        await '[ "$(alone -h -t drain -o %D)" = 2 ]'
        alone -p batch; alone -s -p batch; alone -R -o '%E|%T|%N'; alone -R -h -n n1; alone -Nl -p short | tail -n 2
        alone -h -N -S -N -o '%N %R' | xargs; alone -h -d; alone -t nonsense; alone -T
        alone -h -r -p batch -o %N; alone -h -i 1 -p short -o %N | head -n 3 | xargs
        alone -n n3 -p short -o %all | cut -d'|' -f1-6; alone -h -n n3 -p short -o '%E %z' N
        scancel $id; ended $id; await '[ "$(alone -h -t drained -o %N)" = "n[1-2]" ]'
        """, UNUSED=str(find_port()), SERVICE=slurm.service.address, PATH=slurm.environment["PATH"] + ":" + BIN)
    assert [line.rstrip() for line in re.sub(r"\d{4}-\d\d-\d\dT[\d:]{8}", "TIME", printed).splitlines()] == """\
n1  100 8092 8192 2/2/0/4 mixed
n2  0   8192 8192 0/4/0/4 idle
n3  0   8192 8192 0/4/0/4 idle
PARTITION AVAIL  TIMELIMIT  NODES  STATE NODELIST
batch*       up   infinite      1   drng n1
batch*       up   infinite      1  drain n2
batch*       up   infinite      1   idle n3
PARTITION AVAIL  TIMELIMIT   NODES(A/I/O/T) NODELIST
batch*       up   infinite          1/1/1/3 n[1-3]
REASON|STATE|NODELIST
Deactivated by an operator|draining|n1
Deactivated by an operator|drained|n2
Deactivated by an op Unknown   TIME n1
NODELIST   NODES PARTITION       STATE CPUS    S:C:T MEMORY TMP_DISK WEIGHT AVAIL_FE REASON
n3             1     short        idle 4       4:1:1   8192     1024      1 fast,big none
n3 batch n3 debug n3 short n2 batch n2 debug n1 batch n1 debug
sinfo: error: Bad state string: "nonsense". A node is idle, mixed, allocated, reserved, maint, draining, drained, down, fail or failing
No reservations in the system
n[1-3]
n3 n3
AVAIL|ACTIVE_FEATURES|CPUS|TMP_DISK|FREE_MEM|AVAIL_FEATURES
up|fast,big|4|1024|8192|fast,big
sinfo: warning: 'N' is no option, and has no effect
none 4:1:1""".splitlines()


def test_sinfo_shows_maintenance_and_reservations(cluster):
    slurm = SlurmCluster(cluster)
    now_ms = int(time.time() * 1000)
    window = {"machine_ids": [{"hostname": "n1"}], "unavailability": {"start": {"nanoseconds": (now_ms - 1000) * 10**6}}}
    assert call(slurm.master, "UPDATE_MAINTENANCE_SCHEDULE", schedule={"windows": [window]}).status == 200
    course = {"start": now_ms - 1000, "end": now_ms + 3599000, "hosts": ["n2"], "users": ["ann"]}
    assert slurm.service.ask("PUT", "/v1/queue/reservations/course", course).status < 300
    assert slurm.shell("""await 'sinfo | grep maint'; sinfo -h -p batch -o '%N %t'; sinfo -h -T | awk '{print $1, $2, $6}'""") == (
        "n1 maint\nn2 resv\nn3 idle\ncourse ACTIVE n2\nmaintenance ACTIVE n1\n")


def test_the_list_has_what_others_hold_and_agents_that_are_lost(cluster):
    master = cluster.start_master(agent_ping_timeout="1secs", max_agent_ping_timeouts=3)
    agent = cluster.start_agent(master, hostname="n1", resources="cpus:2;cpus(lab):1;mem:512;gpus:0", attributes="rack:2")
    scheduler = cluster.scheduler(master)
    task = make_task("sleep 100", cpus=0.5)
    offer = scheduler.take_offer()
    scheduler.call("SUPPRESS")
    scheduler.launch(offer, [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    service = Marathon(cluster, master).launch()
    wait_for(service.serves, what="mesos-marathon to serve")
    service.ask("POST", "/v1/runs", {"run": {"cmd": "echo up; sleep 100", "cpus": 1, "mem": 32}, "stdout": cluster.path("out")})
    wait_for_text(cluster.path("out"), "up", 30)
    window = {"machine_ids": [{"hostname": "n1"}], "unavailability": {"start": {"nanoseconds": 4 * 10**18}}}
    assert call(master, "UPDATE_MAINTENANCE_SCHEDULE", schedule={"windows": [window]}).status == 200
    node = wait_for(lambda: "unavailability" in (found := list_nodes(service)["n1"]) and found, what="its window")
    assert [node[key]["cpus"] for key in ("total", "allocated", "byRuns")] == [3, 1.5, 1]
    assert (node["attributes"], node["unavailability"], node["address"]) == ({"rack": "2"}, {"start": 4 * 10**12}, "127.0.0.1")
    brief = get(master.address, "/slaves?brief=true&without_framework=" + scheduler.framework_id).json()
    assert brief["slaves"][0]["used_resources"]["cpus"] == 1
    agent.kill()
    wait_for(lambda: get(master.address, "/slaves?brief=true").json()["unreachable_slaves"], 30, "the master to give the agent up")
    node = list_nodes(service)["n1"]
    assert (node["state"], node["lost"], node["total"]["cpus"], node["since"] > 0) == ("unreachable", True, 3, True)
    agent.restart()
    wait_for(lambda: list_nodes(service)["n1"]["state"] == "active", 30, "its return")


def test_offers_show_what_the_acls_hide(cluster):
    master = cluster.start_master(acls=json.dumps({"view_roles": [{"principals": {"type": "ANY"}, "roles": {"type": "NONE"}}]}))
    cluster.start_agent(master, hostname="n1", resources="cpus:1;cpus(lab):2;mem:512")
    service = Marathon(cluster, master, mesos_role="lab").launch()
    wait_for(service.serves, what="mesos-marathon to serve")
    # The master's first list replaces what earlier offers have shown.
    wait_for(lambda: service.get("/v1/queue/nodes")["complete"], what="the master's list")
    number = service.ask("POST", "/v1/runs", {"run": {"cmd": "sleep 100", "cpus": 3, "mem": 32}}).json()["number"]
    wait_for(lambda: service.get("/v1/runs/%d" % number)["state"] == "RUNNING", 30, "the run")
    brief = get(master.address, "/slaves?brief=true&without_framework=" + service.get("/v2/info")["frameworkId"]).json()
    assert [brief["slaves"][0][key]["cpus"] for key in ("resources", "used_resources")] == [1, 0]
    node = list_nodes(service)["n1"]
    assert [node[key]["cpus"] for key in ("total", "allocated", "byRuns")] == [3, 3, 3]


def address_of(fake):
    return fake.flag.partition("=")[2]


def shell(cluster, script, master, service):
    environment = {"PATH": "%s/slurm:%s:/usr/bin:/bin" % (BIN, BIN), "HOME": cluster.directory, "USER": "root",
                   "MESOS_MASTER": master, "MESOS_SLURM_SERVICE": service}
    return run_shell(script, environment, cluster.directory)


def test_a_node_is_not_drained_while_a_hidden_task_runs(cluster):
    only_ann = [{"principals": {"values": ["ann"]}, "roles": {"type": "ANY"}}, {"principals": {"type": "ANY"}, "roles": {"type": "NONE"}}]
    master = cluster.start_master(acls=json.dumps({"view_roles": only_ann}))
    cluster.start_agent(master, hostname="n1", resources="cpus:1;mem:512")
    scheduler = cluster.scheduler(master, roles=["lab"], capabilities=[{"type": "MULTI_ROLE"}])
    task, offer = make_task("sleep 100"), scheduler.take_offer()
    scheduler.launch(offer, [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    assert call(master, "DEACTIVATE_AGENT", agent_id=offer["agent_id"]).status == 200
    service = Marathon(cluster, master).start()
    assert wait_for(lambda: list_nodes(service), what="the list")["n1"]["allocated"]["cpus"] == 0
    assert shell(cluster, "sinfo -h -o %T", master.address, service.address) == "draining\n"
    scheduler.teardown()
    wait_for(lambda: shell(cluster, "sinfo -h -o %T", master.address, service.address) == "drained\n", what="the task's end")


def test_requests_do_without_a_master_that_hangs(cluster, master):
    cluster.start_agent(master, hostname="n1")
    service = Marathon(cluster, master).start()
    wait_for(lambda: service.get("/v1/queue/nodes")["complete"], what="the list")
    master.send_signal(signal.SIGSTOP)
    try:
        with socket.create_connection(("127.0.0.1", service.port)) as leaving:
            leaving.sendall(b"GET /v1/queue/nodes HTTP/1.1\r\nHost: x\r\n\r\n")
            assert service.serves()
        with ThreadPoolExecutor(20) as pool:
            assert [list(nodes) for nodes in pool.map(list_nodes, [service] * 20)] == [["n1"]] * 20
        wait_for(lambda: not service.get("/v1/queue/nodes")["complete"], 15, "the list to be too old")
        warning = "warning: the master does not list its agents, so some may be missing or outdated\n"
        with FakeService({}) as no_master:
            printed = shell(cluster, "sinfo -h -o %N; sbatch --parsable -p new --wrap=true", address_of(no_master), service.address)
        assert printed.startswith("sinfo: " + warning + "n1\nsbatch: " + warning) and printed.endswith("\n1\n"), printed
    finally:
        master.send_signal(signal.SIGCONT)
    wait_for(lambda: service.get("/v1/queue/nodes")["complete"], 30, "a new list")


def test_sinfo_asks_the_master_without_waiting_for_the_service(cluster, master):
    cluster.start_agent(master, hostname="n1")
    with FakeService({"GET /v1/queue/reservations": [503], "GET /v1/queue/nodes": [503]}) as fake:
        printed = shell(cluster, "sinfo -h -o %N; scontrol show node n1", master.address, address_of(fake))
        assert printed.count("warning: these are the master's agents") == 2 and "\nn1\n" in printed and "NodeName=n1" in printed
        assert fake.asked == ["GET /v1/queue/reservations", "GET /v1/queue/nodes"]
    # Where no master tells, it waits for a service that is starting.
    answers = {"GET /v1/queue/reservations": [503, 503, {}], "GET /v1/queue/nodes": [{"complete": True, "nodes": []}]}
    with FakeService(answers) as fake, FakeService({}) as no_master:
        assert shell(cluster, "sinfo -o %N", address_of(no_master), address_of(fake)) == "NODELIST\n"


def test_the_master_lists_only_the_latest_lost_agents(cluster):
    master = cluster.start_master(agent_ping_timeout="1secs", max_agent_ping_timeouts=3)
    swarm = cluster.popen([os.path.join(BIN, "mesos-swarm"), "--master=" + master.address, "--agents=1010", "--connections=10",
                           "--frameworks=0"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for(lambda: master.metrics()["master/slaves_active"] == 1010, 30, "the agents")
    swarm.kill()
    swarm.wait()
    wait_for(lambda: master.metrics()["master/slaves_unreachable"] == 1010, 60, "their loss")
    assert len(get(master.address, "/slaves?brief=true").json()["unreachable_slaves"]) == 1000
