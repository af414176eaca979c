# SPDX-License-Identifier: Apache-2.0
"""operator_story.md, on the README's cluster. The test supplies what the outside world has: a registry, a GPU's driver, a group
of users, a further machine, and new addresses."""

import contextlib
import json
import os
import re
import tarfile

import disks
import imaged
import netns
import pages
import registry
from lib import mock_gpus

SETTINGS = "find /etc/mesos* /etc/default/mesos* -type f -exec md5sum {} + | sort"
RESOLVER = "pgrep -xf '/usr/sbin/dnsmasq .*127.0.53.1.*'"
TASKS = "pgrep -axf 'sleep 3600|sleep 7200|httpd -f -h /data' || true"
EVERYWHERE = {"id": "everywhere", "cmd": "exec sleep 7200", "cpus": 0.1, "mem": 32, "instances": 3, "constraints": [["hostname", "UNIQUE"]]}


def install(machines, others):
    """apt brings what the package recommends, but not to the last machine, which so lacks the bridge."""
    for machine in machines[:-1]:
        machine.check("apt-get -q update; apt-get -q install -y /srv/meseta/meseta_*.deb " + others)
    machines[-1].install(others, "dnsmasq-base", "iptables")


def check_findings(output):
    """`output` is that of `init` and both `join`."""
    found = [line.split()[:2] for line in output.splitlines()]
    assert [found.count(one) for one in (["images", "on"], ["dns", "on"], ["gpus", "none"], ["bridge", "on"], ["bridge", "missing"])] == [
        3, 3, 3, 2, 1], output
    assert "Install containernetworking-plugins" in output


@contextlib.contextmanager
def sparing(admin, *nodes):
    """New tasks avoid these nodes. The page drains m2, which would kill a job there."""
    admin.check("".join(f"mesos node drain {node.name} --keep-tasks; " for node in nodes))
    yield
    admin.check("".join(f"mesos node resume {node.name}; " for node in nodes))


def read_manuals_ports(protocol):
    table = disks.read("docs/admin/production.md").partition("## Firewall ports")[2]
    cells = re.findall(r"^(?!\| containers).*\| (\d[^|]*)\|[^|]*\|$", table, re.M)  # the agent adds the containers' rules
    cells = [cell for cell in cells if ("UDP" in cell if protocol == "udp" else "only UDP" not in cell)]
    return set(re.findall(r"[\d:]+", " ".join(cells).replace(" to ", ":")))


class Story:
    """The README's job runs on m1. `machines` are the cluster's nodes, and `tasks` and `settings` are what each must keep."""

    def __init__(self, lab, folder, others):
        self.lab, self.machines, self.folder, self.others = lab, list(lab.machines), str(folder), others
        self.reader = pages.Reader(lab, "tests/machines/operator_story.md", user="ann")
        (self.firewall,) = pages.read_steps("docs/admin/production.md")
        self.visit = [step for step in self.reader.steps if step.section == "Find it by name"][-1]
        self.tasks, self.settings = {}, {machine: machine.check(SETTINGS) for machine in self.machines}
        images = registry.Registry(os.path.join(self.folder, "registry"), ip=netns.SUBNET + "1", port=5000)
        lab.stack.callback(images.close)
        programs = registry.make_layer([("bin/" + name, (tarfile.SYMTYPE, "busybox")) for name in ("date", "wc", "wget")])
        images.push("busybox", "latest", [imaged.make_base(), programs], Env=["PATH=/bin"])
        self.supply_names()

    def supply_names(self):
        for machine in self.machines:
            machine.check(f"echo {netns.SUBNET}1 registry.example.org >>/etc/hosts; groupadd -f students; usermod -aG students bob; sync")

    def install_driver(self, machine):
        machine.put(mock_gpus.build_library(self.folder), "/usr/lib/libnvidia-ml.so.1")
        machine.check("mkdir -p /etc/tmpfiles.d; printf 'c /dev/nvidia%s 0666 - - - 195:%s\\n' 0 0 1 1 ctl 255 >/etc/tmpfiles.d/gpus.conf")
        machine.check("mknod /dev/nvidia0 c 195 0; mknod /dev/nvidia1 c 195 1; mknod /dev/nvidiactl c 195 255; sync")

    def check_settings(self):
        assert {machine: machine.check(SETTINGS) for machine in self.settings} == self.settings

    def check_tasks(self):
        """Each known task still has its process. New tasks are known from now on."""
        for machine in self.machines:
            tasks = set(machine.check(TASKS).splitlines())
            assert tasks >= self.tasks.get(machine, set()), machine.name
            self.tasks[machine] = tasks

    def follow(self, *sections):
        for section in sections:
            self.reader.follow(section)
            self.check_tasks()

    def start_an_app_on_each_node(self):
        self.machines[0].write("/root/everywhere.json", json.dumps(EVERYWHERE))
        self.machines[0].check("mesos app deploy everywhere.json --wait")
        for machine in self.machines:
            machine.wait("pgrep -xf 'sleep 7200'")
        self.check_tasks()

    def replace_a_node(self):
        m1, m2, m3 = self.machines
        m4 = self.lab.boot("m4")
        m4.install("dnsmasq-base", "iptables", self.others)
        self.machines = [m1, m3, m4]
        self.supply_names()
        self.reader.run(self.firewall, m4)
        self.follow("Replace a node")
        assert m1.check("mesos node list -q").split() == ["m1", "m3", "m4"]
        assert m2.check(TASKS) == "" and [line.partition(" ")[2] for line in self.tasks[m4]] == ["sleep 7200"]
        assert m2.check(SETTINGS) == self.settings.pop(m2)
        self.settings[m4] = m4.check(SETTINGS)
        m2.cut_power()

    def move_to_a_new_subnet(self):
        m1 = self.machines[0]
        self.reader.log_out()
        self.lab.move("10.1.0.254", {machine: "10.1.0." + machine.name[1:] for machine in self.machines})
        self.supply_names()
        self.reader.follow("Move to a new subnet")
        m1.wait(r"test $(mesos node list | grep -cE ' active .* 10\.1\.0\.') = 3")
        m1.wait("mesos app exec web busybox nslookup -type=a web.marathon.mesos | grep -w 10.1.0.1")
        self.reader.run(self.visit, m1)  # the volume has its two lines, so the app has not restarted
        self.check_tasks()

    def follow_until_the_failover(self):
        m1, m2, m3 = self.machines
        resolver = m1.check(RESOLVER)
        self.start_an_app_on_each_node()
        opened = {protocol: set(ports.split(",")) for protocol, ports in re.findall(r"-p (\w+) .*--dports (\S+)", self.firewall.commands)}
        assert opened == {"tcp": {"22", *read_manuals_ports("tcp")}, "udp": read_manuals_ports("udp")}
        for machine in self.machines:
            self.reader.run(self.firewall, machine)
        self.follow("Set up a firewall")
        with sparing(m1, m2):
            self.reader.follow("Run an image")
        self.follow("Find it by name")
        assert [len(self.tasks[machine]) for machine in self.machines] == [3, 1, 1]
        m1.check("mesos app exec web busybox nslookup -type=a everywhere.marathon.mesos")  # from the bridge
        assert m1.check(RESOLVER) == resolver  # though its agent has restarted
        self.install_driver(m3)
        self.follow("Add GPUs", "Label a node", "Add a group of users")
        self.replace_a_node()
        self.move_to_a_new_subnet()
        self.follow("Change a rule")
        for app in "web", "everywhere":  # web was never tried on m3, which lacks the bridge
            assert "Last failure" not in m1.check("mesos app info " + app)
            m1.check(f"mesos app delete {app} --yes")

    def finish(self):
        self.reader.follow("After a failover")
        self.reader.check_all_ran()
        self.check_settings()
