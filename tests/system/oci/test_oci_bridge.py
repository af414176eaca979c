# SPDX-License-Identifier: Apache-2.0
"""An app of the runtime `oci` has a network of its own, in which only its mapped ports are open."""

import os
import shutil
import socket
import subprocess

import pytest

import netns
import pods
from cli import Cli
from harness import make_task, wait_for
from imaged import start_agent
from lib.oci_tasks import OWNER, needs_root, oci, save_images, shell
from marathon_service import Marathon

pytestmark = [needs_root, pytest.mark.skipif(not os.path.exists("/usr/lib/cni/bridge") or shutil.which("iptables") is None,
                                             reason="needs containernetworking-plugins and iptables")]

SERVE = "echo $PORT0 >/tmp/index.html; busybox httpd -h /tmp -p 81; busybox httpd -h /tmp -p $PORT0; exec busybox httpd -f -h /tmp -p 80"
APP = {"cmd": SERVE, "user": OWNER, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 0, "backoffFactor": 1,
       "healthChecks": [{"protocol": "MESOS_HTTP", "port": 81, "path": "/", "delaySeconds": 0, "intervalSeconds": 1}]}


@pytest.fixture
def hub():
    with netns.Network() as network:
        yield network


@pytest.mark.usefixtures("hub")
def test_only_mapped_ports_are_open(cluster):
    ip, images = netns.SUBNET + "1", save_images(cluster.path("images"), plain={})
    master = cluster.start_master(ip=ip)
    service = Marathon(cluster, master, default_runtime="oci", min_ready_time="0secs").start()
    cli = Cli(cluster, master)

    def mesos(*words):
        return cli.run([*words[:2], "--service=" + service.address, *words[2:]])

    start_agent(cluster, master, images, docker_store_dir=cluster.path("other-store"))
    for name, more in ("web", {"portMappings": [{"containerPort": 80}]}), ("plain", {}):
        service.ask("POST", "/v2/apps", {"id": name, **APP, "container": {"docker": {"image": "plain"}, **more}})
    wait_for(lambda: b"has a bridge" in mesos("app", "info", "web").stdout, 30, lambda: str(mesos("app", "info", "web")))

    agent = start_agent(cluster, master, images, ip=ip, hostname=ip, node_features="bridge")
    wait_for(lambda: all(service.get("/v2/apps/" + name)["app"]["tasksHealthy"] for name in ("web", "plain")), 40,
             lambda: str(service.get("/v2/apps/web")))
    agent.kill()
    cluster.wait_registered(agent.restart(), master)
    web, plain = (service.tasks(name)[0] for name in ("web", "plain"))
    assert f"80 at {ip}:{web['ports'][0]}\n" in mesos("app", "info", "web").stdout.decode()

    def from_node(url):
        return subprocess.run(["curl", "-sS", "--noproxy", "*", url], capture_output=True, check=False)

    def from_container(url):
        return mesos("app", "exec", "plain", "busybox", "wget", "-qO-", url)

    address = web["ipAddresses"][0]["ipAddress"]
    for fetch in from_node, from_container:
        for port in web["ports"][0], plain["ports"][0]:
            assert fetch(f"http://{ip}:{port}/").stdout == b"%d\n" % port
        assert b"connect" in fetch(f"http://{address}:81/").stderr
    assert mesos("app", "exec", "web", "busybox", "wget", "-qO-", f"http://{address}:81/").returncode == 0
    with pytest.raises(OSError, match="in use"):
        socket.create_server(("127.0.0.1", web["ports"][0]))
    if socket.has_dualstack_ipv6():  # clients of localhost try IPv6 first
        with pytest.raises(OSError, match="in use"):
            socket.create_server(("::", web["ports"][0]), family=socket.AF_INET6)
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("::1", web["ports"][0]))
    assert b"eth0" not in mesos("app", "exec", "web", "cat", "/proc/net/if_inet6").stdout


@pytest.mark.usefixtures("hub")
def test_a_mapping_does_not_pass_to_the_next_task(cluster):
    ip = netns.SUBNET + "1"
    master = cluster.start_master(ip=ip)
    agent = start_agent(cluster, master, save_images(cluster.path("images"), plain={}), ip=ip, node_features="bridge")
    scheduler = cluster.scheduler(master)

    def make_with_port(**fields):
        task = make_task(shell("exec sleep 1000", "root"), kill_policy={"grace_period": {"nanoseconds": 0}}, **fields)
        task["resources"].append({"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 31080, "end": 31080}]}})
        return task

    mappings = [{"host_port": 31080, "container_port": 80}]
    first = make_with_port(container={**oci(), "network_infos": [{"name": "mesos-bridge", "port_mappings": mappings}]})
    with socket.create_server(("127.0.0.1", 31080)):
        late = make_with_port(container=first["container"])
        scheduler.launch(scheduler.take_offer(), [late])
        assert "'31080/tcp': Address already in use" in scheduler.wait_end(pods.id_of(late))["message"]
        assert "has the address" not in agent.read_log(), "no mapping was made meanwhile"

    def take_offer_with_port():
        offer = scheduler.take_offer()
        while "31000, 'end': 32000" not in str(offer["resources"]):
            scheduler.accept([offer], [], refuse_seconds=0)
            offer = scheduler.take_offer()
        return offer

    scheduler.accept([take_offer_with_port()], [], refuse_seconds=0)
    keeper = make_task("exec sleep 1000")
    executor = pods.launch(scheduler, [keeper])
    parent = scheduler.wait_update(pods.id_of(keeper), "TASK_RUNNING")["container_status"]["container_id"]["parent"]
    pods.launch(scheduler, [first], executor)
    scheduler.wait_update(pods.id_of(first), "TASK_RUNNING")
    tasks = pods.call(agent, "GET_TASKS").json()["get_tasks"]["launched_tasks"]
    container = next(task["container"] for task in tasks if task["task_id"] == first["task_id"])
    launch = pods.call(agent, "LAUNCH_NESTED_CONTAINER", container_id={"value": "copy", "parent": parent},
                       container=container, command=first["command"])
    assert launch.status == 200, launch.text
    scheduler.kill(pods.id_of(first))
    scheduler.wait_end(pods.id_of(first))
    assert parent["value"] + ".copy" in pods.containers(agent)

    scheduler.launch(take_offer_with_port(), [make_with_port()])
    wait_for(lambda: parent["value"] + ".copy" not in pods.containers(agent), 20, "the end of the container without a task")
    assert parent["value"] in pods.containers(agent)


@pytest.mark.usefixtures("hub")
def test_a_job_has_its_own_localhost(cluster):
    ip = netns.SUBNET + "1"
    master = cluster.start_master(ip=ip)
    start_agent(cluster, master, save_images(cluster.path("images"), plain={}), ip=ip, hostname=ip, node_features="bridge")
    service = Marathon(cluster, master, default_runtime="oci").start()
    cli = Cli(cluster, master)

    def mesos(*words):
        return cli.run([*words[:2], "--service=" + service.address, *words[2:]])

    def serve(port):
        return (f"echo secret >/tmp/index.html; busybox httpd -h /tmp -p 127.0.0.1:{port}; "
                f"busybox wget -qO- http://127.0.0.1:{port}/; exec sleep 1000")

    def wait_serving(job):
        wait_for(lambda: b"secret" in mesos("job", "logs", job).stdout, 40, lambda: str(mesos("job", "info", job)))

    def fetch_on_node():
        return subprocess.run(["env", "-i", "sh", "-c", fetch], capture_output=True, check=True).stdout.split()

    fetch = "for port in 6390 6391 6392; do busybox wget -qO- http://127.0.0.1:$port/ || echo closed; done 2>/dev/null"
    submit = "job", "submit", "--image=plain", "--cpus=0.1", "--user=" + OWNER, "-q"
    run = {"cmd": serve(6391), "cpus": 0.1, "user": OWNER, "container": {"docker": {"image": "plain"}}}
    service.change("POST", "/v1/jobs", {"id": "nightly", "run": run}, 201)
    service.change("POST", "/v1/jobs/nightly/runs", None, 201)
    wait_serving(mesos(*submit, "--", "sh", "-c", serve(6390)).stdout.decode().strip())
    wait_serving("nightly")
    assert fetch_on_node() == [b"closed"] * 3

    wait_serving(mesos(*submit, "--network=host", "--", "sh", "-c", serve(6392)).stdout.decode().strip())
    assert fetch_on_node() == [b"closed", b"closed", b"secret"]
    other = mesos(*submit, "--wait", "--", "sh", "-c", fetch).stdout.decode().strip()
    assert mesos("job", "logs", other).stdout.split() == [b"closed"] * 3
    assert b"host or bridge" in mesos(*submit, "--network=none", "true").stderr
