# SPDX-License-Identifier: Apache-2.0
"""Tasks are no part of the agent's unit: nothing that happens to the unit, or to another one, ends them or takes their limits."""

import json

import pytest

# systemd's defaults: a stop kills every process of the unit.
SITE_UNIT = "[Service]\nExecStart=/usr/bin/mesos-init-wrapper slave\n"
LOGGER = "org_apache_mesos_LogrotateContainerLogger"
STIR_CONTROLLERS = "systemd-run -q --wait -p CPUQuota=50% true; systemctl daemon-reload; systemd-run -q --wait -p CPUQuota=20% true"


def configure(m1, **flags):
    for role in "master", "slave":
        m1.write("/etc/mesos-%s/ip" % role, "127.0.0.1")
        m1.write("/etc/mesos-%s/hostname" % role, "localhost")
    for name, value in {"container_logger": LOGGER, **flags}.items():
        m1.write("/etc/mesos-slave/" + name, value)


def wait_for_agent(m1):
    m1.wait("curl -sf 127.0.0.1:5051/metrics/snapshot | grep -Eq 'registered\": ?1'")


def start_task(m1, name):
    """Returns the pid of a task that prints a line every 0.2 s, and dies if nobody reads it."""
    command = "echo $$ >/tmp/%s; while echo tick; do sleep 0.2; done" % name
    m1.check("systemd-run -q mesos-execute --master=127.0.0.1:5050 --checkpoint --name=%s --resources='cpus:0.1;mem:40' --command='%s'"
             % (name, command.replace("$", "$$")))
    return int(m1.wait("grep . /tmp/" + name))


def assert_well(m1, name, pid):
    """The agent has the task, and its output still arrives."""
    wait_for_agent(m1)
    state = json.loads(m1.check("curl -sf 127.0.0.1:5051/state"))
    (executor,) = [e for f in state["frameworks"] for e in f["executors"] if e["id"] == name]
    assert [task["state"] for task in executor["tasks"]] == ["TASK_RUNNING"]
    size = m1.check("kill -0 %d; stat -c %%s %s/stdout" % (pid, executor["directory"])).strip()
    m1.wait("[ $(stat -c %%s %s/stdout) -gt %s ]" % (executor["directory"], size), timeout=20)


def read_quota(m1, pid):
    return m1.check("cat /sys/fs/cgroup/cpu$(grep :cpu: /proc/%d/cgroup | cut -d: -f3)/cpu.cfs_quota_us" % pid).strip()


@pytest.mark.parametrize("cgroups", [1, 2])
def test_an_upgrade_and_then_a_unit_of_the_site(lab, cgroups):
    m1 = lab.boot("m1", cgroups=cgroups)
    m1.install_released()
    m1.check("rm /etc/mesos-slave/container_limits; apt-get -q install -y --no-install-recommends logrotate")
    limits = {"isolation": "cgroups/cpu,cgroups/mem", "cgroups_enable_cfs": "true"}
    configure(m1, **(limits if cgroups == 1 else {"launcher": "posix"}))
    m1.check("systemctl start mesos-master mesos-slave")
    tasks = {"old": start_task(m1, "old")}
    m1.install()
    m1.check("test ! -e /etc/mesos-slave/container_limits; systemctl restart mesos-slave")
    wait_for_agent(m1)
    tasks["new"] = start_task(m1, "new")
    m1.write("/etc/systemd/system/mesos-slave.service", SITE_UNIT)
    if cgroups == 2:
        m1.write("/etc/mesos-slave/launcher", "linux")
    m1.check("systemctl daemon-reload; systemctl restart mesos-slave")
    wait_for_agent(m1)
    tasks["newer"] = start_task(m1, "newer")
    m1.check("systemctl kill -s HUP mesos-slave; systemctl stop mesos-slave; " + STIR_CONTROLLERS)
    if cgroups == 1:
        assert [read_quota(m1, pid) for pid in tasks.values()] == ["20000"] * 3
    m1.check("systemctl start mesos-slave")
    for name, pid in tasks.items():
        assert_well(m1, name, pid)
    assert m1.check("systemctl show -p Before 'mesos-tasks-*'").count("mesos-slave.service") == 4  # one for each start


def test_a_new_installation(lab):
    m1 = lab.boot("m1", cgroups=1)
    m1.install("logrotate")
    configure(m1)
    m1.check("systemctl start mesos-master mesos-slave")
    wait_for_agent(m1)
    # Somebody stops the scope, and systemd removes the empty cgroups. The agent makes all of them again.
    m1.check("systemctl stop 'mesos-tasks-*'; " + STIR_CONTROLLERS)
    m1.wait("systemctl list-units --no-legend --state=running 'mesos-tasks-*' | grep -q .")
    pid = start_task(m1, "first")
    assert "mesos-tasks-" in m1.wait("grep name=systemd:.*mesos-tasks- /proc/%d/cgroup" % pid)
    assert read_quota(m1, pid) == "20000"
    assert m1.check("cat /sys/fs/cgroup/pids/mesos/*/pids.max").strip().isdigit()
    output = m1.run("mesos-execute --master=127.0.0.1:5050 --name=hog --resources='cpus:0.5;mem:32' "
                    "--command='ulimit -v 1000000; tail /dev/zero'")[1]
    assert "REASON_CONTAINER_LIMITATION_MEMORY" in output


def test_shared_memory_outlasts_a_logout(lab):
    m1 = lab.boot("m1")
    m1.install()
    # logind removes a user's shared memory before it forgets her.
    m1.check("echo kept >/dev/shm/of-a-job", user="ann")
    m1.log_out("ann")
    m1.wait("test ! -e /run/systemd/users/1000")
    assert m1.check("loginctl list-users >/dev/null; cat /dev/shm/of-a-job") == "kept\n"
