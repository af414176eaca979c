# SPDX-License-Identifier: Apache-2.0
"""Daemons that are stopped, a scheduler whose machine is silent, and messages that add up to too much."""

import os
import re
import signal
import subprocess
import threading

import pytest

import netns
from harness import BIN, find_task_ports, make_task, wait_for
from marathon_service import Marathon

MB = 1 << 20


def label(size):
    return {"labels": [{"key": "large", "value": "x" * size}]}


def test_a_stopped_master_gives_up_on_nobody(cluster):
    seconds = 4
    master = cluster.start_master(agent_reregister_timeout="%dsecs" % seconds)
    agent = cluster.start_agent()
    first = cluster.scheduler(failover_timeout=seconds)
    second = cluster.scheduler(subscribe=False, **first.framework)
    # An agent that ends before it has stored its id comes back as a new one, and the master removes the old one.
    wait_for(lambda: agent.metrics()["slave/registered"] == 1, what="the agent to have its id")
    agent.stop(signal.SIGTERM)
    first.close()
    wait_for(lambda: (seen := master.metrics())["master/slaves_disconnected"] == seen["master/frameworks_disconnected"] == 1,
             what="the master to miss both")
    master.send_signal(signal.SIGSTOP)
    resume = threading.Timer(2 * seconds, master.send_signal, [signal.SIGCONT])
    resume.start()
    try:
        agent.restart()
        second.subscribe()
    finally:
        resume.join()
    cluster.wait_registered(agent)
    seen = master.metrics()
    assert (seen["master/slave_removals"], seen["master/frameworks_active"]) == (0, 1)


@pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")
def test_offers_of_a_scheduler_without_power_go_to_others(cluster):
    with netns.Network() as network:
        here = netns.SUBNET + "1"
        cluster.start_master(ip=here, hostname=here, event_stream_timeout="1secs")
        machine = network.add()
        with network.inside(machine):
            cluster.scheduler(failover_timeout=3600)
        network.split([machine])
        cluster.start_agent(ip=here)
        cluster.scheduler().wait_offer(timeout=20)


def test_a_large_framework_info_is_not_copied_for_each_launch(cluster, master):
    def peak():
        with open("/proc/%d/status" % master.pid, encoding="ascii") as file:
            return int(re.search(r"VmHWM:\s+(\d+) kB", file.read())[1]) * 1024

    swarm = cluster.popen([os.path.join(BIN, "mesos-swarm"), "--master=" + master.address, "--agents=8", "--frameworks=0"],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_for(lambda: master.metrics()["master/slaves_active"] == 8, what="the agents")
    scheduler = cluster.scheduler(labels=label(3 * MB))
    offers = scheduler.wait("OFFERS")["offers"]["offers"]
    assert len(offers) == 8
    before = peak()
    swarm.send_signal(signal.SIGSTOP)
    try:
        for offer in offers:
            scheduler.launch(offer, [make_task("sleep infinity") for _ in range(15)])
    finally:
        swarm.send_signal(signal.SIGCONT)
    wait_for(lambda: master.metrics()["master/tasks_running"] == 8 * 15, 60, "all tasks to run")
    assert peak() - before < 100 * MB


def test_a_large_framework_info_reaches_the_agent(cluster, agent):
    def labels():
        return [f["labels"] for f in agent.post("/api/v1", {"type": "GET_FRAMEWORKS"}).json()["get_frameworks"]["frameworks"]
                for f in [f["framework_info"]]]

    scheduler = cluster.scheduler(labels=label(20000), failover_timeout=3600)
    task, member = make_task("sleep 1000"), make_task("true")
    offer = scheduler.wait_offer()
    task["agent_id"] = member["agent_id"] = offer["agent_id"]
    executor = {"type": "DEFAULT", "executor_id": {"value": "pod"}, "framework_id": {"value": scheduler.framework_id},
                "resources": make_task()["resources"] + [{"name": "disk", "type": "SCALAR", "scalar": {"value": 1}}]}
    scheduler.accept([offer], [{"type": "LAUNCH", "launch": {"task_infos": [task]}},
                               {"type": "LAUNCH_GROUP", "launch_group": {"executor": executor, "task_group": {"tasks": [member]}}}])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    scheduler.wait_update(member["task_id"]["value"], "TASK_FINISHED")
    assert labels() == [label(20000)]
    cluster.scheduler(**{**scheduler.framework, "labels": label(30000)})
    wait_for(lambda: labels() == [label(30000)], what="the new FrameworkInfo")


# At the second connection it stops the process that asks, for longer than the check's timeout. The handshake needs both.
SERVER = """
import os, signal, socket, ssl, sys, time
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[3])
listener = socket.create_server(("127.0.0.1", int(os.environ["PORT0"])))
for number in range(1000):
    plain = listener.accept()[0]
    if number == 1:
        os.kill(int(sys.argv[1]), signal.SIGSTOP)
        time.sleep(5)
        os.kill(int(sys.argv[1]), signal.SIGCONT)
    try:
        with context.wrap_socket(plain, server_side=True) as peer:
            peer.recv(65536)
            peer.sendall(b"HTTP/1.1 200 OK\\r\\nContent-Length: 0\\r\\n\\r\\n")
    except OSError:
        pass  # the probe was given up
    if number == 3:
        open(sys.argv[2], "w").close()
"""


def test_a_stopped_service_does_not_fail_a_health_check(cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
    with open(cluster.path("server.py"), "w", encoding="utf-8") as file:
        file.write(SERVER)
    marathon = Marathon(cluster, master).start()
    pem = cluster.path("server.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=task", "-keyout", pem, "-out", pem],
                   check=True, capture_output=True)
    command = "exec python3 %s %d %s %s" % (cluster.path("server.py"), marathon.process.pid, cluster.path("asked-again"), pem)
    check = {"protocol": "HTTPS", "intervalSeconds": 1, "timeoutSeconds": 4, "delaySeconds": 0}
    assert marathon.ask("POST", "/v2/apps", {"id": "/a", "cmd": command, "cpus": 0.1, "mem": 32, "healthChecks": [check]}).status == 201
    wait_for(lambda: os.path.exists(cluster.path("asked-again")), 30, "further probes")
    assert "timed out" not in (marathon.tasks("a")[0]["healthCheckResults"][0].get("lastFailureCause") or "")
