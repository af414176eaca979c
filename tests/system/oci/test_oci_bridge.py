# SPDX-License-Identifier: Apache-2.0
"""An app of the runtime `oci` has a network of its own, in which only its mapped ports are open."""

import os
import shutil
import subprocess

import pytest

import netns
from cli import Cli
from harness import wait_for
from imaged import start_agent
from lib.oci_tasks import OWNER, needs_root, save_images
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
    assert b"eth0" not in mesos("app", "exec", "web", "cat", "/proc/net/if_inet6").stdout
