# SPDX-License-Identifier: Apache-2.0
"""Two nodes with private networks, each in a network namespace, and a way into their containers' networks."""

import os
import pathlib
import shutil
import socket
import types

import netns
from harness import wait_for
from imaged import start_agent
from lib.oci_tasks import OWNER, save_images
from marathon_service import Marathon

NEEDS = "needs root, containernetworking-plugins, iptables, nftables, conntrack and dnsmasq"
SERVE = "echo $MESOS_TASK_ID >/tmp/index.html; busybox httpd -h /tmp -p 81; exec busybox httpd -f -h /tmp -p 80"


def is_possible():
    programs = "iptables", "nft", "conntrack", "dnsmasq"
    return os.geteuid() == 0 and os.path.exists("/usr/lib/cni/bridge") and all(map(shutil.which, programs))


class Instance:
    def __init__(self, site, task):
        self.site, self.id = site, task["id"]
        self.bridge_address, self.address = (one["ipAddress"] for one in task["ipAddresses"])
        top = pathlib.Path(site.agents[int(task["host"][1:])].flags["runtime_dir"], "isolators/network/cni")
        self.directory = next(path.parent for path in top.glob("*/status") if f'"{self.address}"' in path.read_text())

    def resolve(self, name):
        lines = map(str.split, (self.directory / "hosts").read_text().splitlines())
        return next((words[0] for words in lines if name in words[1:]), None)

    def socket(self, kind=socket.SOCK_STREAM):
        return self.site.socket(self.directory, kind)

    def fetch(self, host, port=80, timeout=30):
        """Returns the id of the task that responds, or None."""
        address = host if host[0].isdigit() else self.resolve(host)
        return address and fetch(self.socket(), address, port, timeout)


def fetch(client, address, port, timeout):
    with client:
        client.settimeout(timeout)
        try:
            client.connect((address, port))
            client.sendall(b"GET / HTTP/1.0\r\n\r\n")
            with client.makefile() as response:
                return response.read().partition("\n\n")[2].strip() or None
        except OSError:
            return None


class Site:
    def __init__(self, cluster, network, **flags):
        self.cluster, self.network = cluster, network
        self.machines = [network.add(), network.add()]
        images, ip = save_images(cluster.path("images"), plain={}), netns.SUBNET + "1"
        self.master = cluster.start_master(ip=ip, hostname=ip, registry="replicated_log")
        self.service = Marathon(cluster, self.master, default_runtime="oci", min_ready_time="0secs").start()
        self.agents = [start_agent(cluster, self.master, images, prefix=machine.prefix, ip=machine.ip, hostname=f"n{number}",
                                   node_features="bridge", docker_store_dir=cluster.path(f"store-{number}"), **flags)
                       for number, machine in enumerate(self.machines)]

    def socket(self, directory, kind=socket.SOCK_STREAM):
        with (directory / "ns").open() as ns, self.network.inside(types.SimpleNamespace(file=ns.fileno())):
            return socket.socket(type=kind)

    def deploy(self, name, networks, node=None, container=None, internal=(), **fields):
        """Returns the app's instances once its deployment is over. `networks` maps names to aliases."""
        app = {"id": name, "cmd": SERVE, "user": OWNER, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 0,
               "constraints": [["hostname", "GROUP_BY", "2"] if node is None else ["hostname", "IS", f"n{node}"]], **fields,
               "container": {"docker": {"image": "plain"}, **(container or {}),
                             "privateNetworks": [{"name": key, "aliases": aliases, "internal": key in internal}
                                                 for key, aliases in networks.items()]}}
        response = self.service.ask("PUT", "/v2/apps/" + name, app)
        assert response.status in (200, 201), response.text
        wait_for(lambda: not self.service.get("/v2/deployments"), 60, lambda: str(self.service.get("/v2/apps/" + name)))
        return [Instance(self, task) for task in sorted(self.service.tasks(name), key=lambda task: task["host"])]
