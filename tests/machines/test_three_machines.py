# SPDX-License-Identifier: Apache-2.0
"""Three machines without --ip, each a master, an agent and a service, go through what happens to a cluster in a year."""

import json
import re

import lab as labs

APP = {"id": "/web", "cmd": "exec python3 -m http.server $PORT0", "cpus": 0.25, "mem": 64, "instances": 3,
       "constraints": [["hostname", "UNIQUE"]]}
# The leading service checks it, so each instance must be reached from another machine.
CHECKED = {**APP, "id": "/checked", "healthChecks": [{"protocol": "HTTP", "path": "/", "intervalSeconds": 2, "gracePeriodSeconds": 300}]}
UNITS = "mesos-master mesos-slave mesos-marathon"
# Of each task: its pid, and the limits of the cgroups that it is in.
LOOK = r"""
for pid in $(pgrep -f '^python3 -m http.server'); do
    echo -n $pid
    for pair in memory:memory.limit_in_bytes cpu:cpu.shares cpu:cpu.cfs_quota_us; do
        tree=${pair%:*}
        echo -n "" $(cat /sys/fs/cgroup/$tree$(sed -n "s/^[0-9]*:$tree://p" /proc/$pid/cgroup)/${pair#*:})
    done
    echo
done"""


class Cluster:
    def __init__(self, machines):
        self.machines = machines
        self.tasks = {}  # by machine

    def find_leader(self):
        status = self.machines[0].wait("mesos group status | grep -B9 '3 of 3 voters answer'")
        name = re.search(r"^(m\d):5050 +leader", status, re.M).group(1)
        return next(machine for machine in self.machines if machine.name == name)

    def deploy(self, app):
        self.machines[0].write("/root/app.json", json.dumps(app))
        self.machines[0].wait("mesos app list")
        self.machines[0].check("mesos app deploy app.json --wait")
        self.tasks = {machine: machine.check(LOOK) for machine in self.machines}

    def wait_until_well(self, count):
        def is_well():
            status, output = self.machines[0].run("curl -sfL m1:5050/state")
            if status != 0:
                return False
            state = json.loads(output)
            running = [task for one in state["frameworks"] if one["active"] for task in one["tasks"] if task["state"] == "TASK_RUNNING"]
            return len(running) == count and sum(agent["active"] for agent in state["slaves"]) == 3 and state
        self.find_leader()
        return labs.wait_for(is_well, "three agents with %d tasks" % count, 300)

    def check_nothing_changed(self, but=None):
        if but is not None:  # the master shows its former tasks until it is back
            count = len(self.tasks[but].splitlines())
            labs.wait_for(lambda: len(but.run(LOOK)[1].splitlines()) == count, "new tasks on " + but.name, 300)
            self.tasks[but] = but.check(LOOK)
        state = self.wait_until_well(sum(len(tasks.splitlines()) for tasks in self.tasks.values()))
        for machine in self.machines:
            assert machine.check(LOOK) == self.tasks[machine], machine.name
        return state


def set_up(machine):
    machine.check("echo m1,m2,m3 | tee /etc/mesos/masters >/etc/mesos-marathon/peers; systemctl enable mesos-marathon")


def check_limits(cluster):
    for tasks in cluster.tasks.values():
        assert tasks
        for line in tasks.splitlines():
            _, memory, shares, quota = map(int, line.split())
            assert 64 << 20 <= memory <= 128 << 20 and 256 <= shares < 512 and 25000 <= quota < 50000, line


def live_through_a_year(cluster):
    ids = sorted(agent["id"] for agent in cluster.check_nothing_changed()["slaves"])

    # A failover, and then the agents' restart: each now reaches the leader by another way than before.
    leader = cluster.find_leader()
    leader.check("systemctl kill --signal=KILL mesos-master; systemctl stop mesos-master")
    leader.wait("mesos group status | grep ' leader ' | grep -v ^" + leader.name)
    for machine in cluster.machines:
        machine.check("systemctl restart mesos-slave")
    leader.check("systemctl start mesos-master")
    cluster.check_nothing_changed()

    for machine in cluster.machines:
        machine.check("systemctl reload %s; systemctl kill --signal=HUP mesos-slave; systemctl daemon-reload" % UNITS)
        machine.check("systemd-run --quiet --property=CPUQuota=10% sleep 1000")
    cluster.check_nothing_changed()

    for machine in cluster.machines:
        machine.check("systemctl restart " + UNITS)
        cluster.check_nothing_changed()

    rebooted = cluster.find_leader()
    rebooted.reboot()
    assert sorted(agent["id"] for agent in cluster.check_nothing_changed(but=rebooted)["slaves"]) == ids
    check_limits(cluster)


def test_a_new_installation(lab):
    cluster = Cluster([lab.boot(name, cgroups=1) for name in ("m1", "m2", "m3")])
    for machine in cluster.machines:
        machine.install()
        set_up(machine)
    for machine in cluster.machines:
        machine.check("systemctl start " + UNITS)
    state = cluster.wait_until_well(0)
    assert {agent["pid"].partition("@")[2] for agent in state["slaves"]} == {machine.address + ":5051" for machine in cluster.machines}
    cluster.deploy(CHECKED)
    check_limits(cluster)
    live_through_a_year(cluster)

    victim = cluster.machines[2]
    victim.cut_power()
    victim.start()
    cluster.check_nothing_changed(but=victim)
    cluster.machines[0].wait("curl -sfL m1:8080/v2/apps/checked | grep '\"tasksHealthy\":3'")
