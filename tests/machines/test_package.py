# SPDX-License-Identifier: Apache-2.0
"""The Debian packages beside Apache Mesos' package, and their removal. The commands are those of docs/mesos/migration.md."""

import pytest

import apache_package
import pages
from apache_package import LAUNCHES

PAGE = "docs/mesos/migration.md"
UPGRADE = "apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-confold mesos meseta"
LEFTOVERS = "find /etc /usr '(' -name '*meseta*' -o -name '*mesos*' ')' ! -name meseta.list; dpkg-divert --list '*mesos*'"
ZK = "zk://z1:2181/mesos"
# As Mesos' agent does it: the process has a slice of its own in systemd's tree, and Mesos' cgroups in the others.
# A login's manager would keep the cpu controller switched on, which hides what the agent's unit does.
LIMITED_TASK = """
systemctl mask --now user@0.service 2>/dev/null
printf '[Unit]\\nDescription=Mesos Executors Slice\\n' >/run/systemd/system/mesos_executors.slice
systemctl daemon-reload
systemctl start mesos_executors.slice
cd /sys/fs/cgroup
mkdir -p cpu/mesos/task memory/mesos/task
echo 10000 >cpu/mesos/task/cpu.cfs_quota_us
sleep 1d >/dev/null 2>&1 &
for group in {systemd,unified}/mesos_executors.slice {cpu,memory}/mesos/task; do echo $! >$group/cgroup.procs; done
echo $!"""
BREAKS_ONCE = """#!/bin/sh
case "$*" in *--remove*/mesos-executor) rm "$0"; exit 1 ;; esac
exec /usr/bin/dpkg-divert "$@"
"""
WEB_TASK = """{"name": "web", "task_id": {"value": "web"}, "agent_id": {"value": ""},
 "resources": [{"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.5}}, {"name": "mem", "type": "SCALAR", "scalar": {"value": 128}}],
 "command": {"value": "exec python3 -m http.server 31999 2>>/var/tmp/checks"},
 "health_check": {"type": "HTTP", "http": {"port": 31999}, "delay_seconds": 0, "interval_seconds": 0.5, "grace_period_seconds": 120}}"""


@pytest.fixture(scope="module")
def apache(tmp_path_factory):
    return apache_package.build(str(tmp_path_factory.mktemp("apache")))


def follow(lab, machine, *sections):
    return pages.Reader(lab, PAGE, variants=["by-hand"]).follow(*sections, on=[machine])


def read_boot(machine):
    return machine.run("systemctl is-enabled mesos-master mesos-slave 2>/dev/null")[1].split()


def read_pid(machine, service):
    return int(machine.check("systemctl show --property=MainPID --value " + service))


def is_apaches(machine, path):
    return machine.run("grep -qx \"# Apache's\" " + path)[0] == 0


def check_launches(machine):
    """Apache's agent launches now, and has never failed to."""
    count = int(machine.check("cat %s 2>/dev/null | wc -l" % LAUNCHES))
    machine.wait("[ $(wc -l <%s) -gt %d ]" % (LAUNCHES, count + 1))
    assert set(machine.check("cat " + LAUNCHES).split()) == {"ok"}


def start_web_task(machine):
    """Returns its pid, once it is healthy."""
    machine.write("/root/web.json", WEB_TASK)
    machine.check("systemd-run --unit=framework mesos-execute --master=127.0.0.1:5050 --checkpoint --task=file:///root/web.json")
    machine.wait("grep -q 'GET / ' /var/tmp/checks")
    return int(machine.check("pgrep -f '^python3 -m http[.]server'"))


def check_health_checks(machine):
    count = int(machine.check("wc -l </var/tmp/checks"))
    machine.wait("[ $(wc -l </var/tmp/checks) -gt %d ]" % (count + 2), timeout=60)


def test_a_master_with_an_agent_moves_and_moves_back(lab, apache):
    m1 = lab.boot("m1", cgroups=1)
    apache_package.install(m1, apache)
    m1.check(""": >/etc/mesos/zk; echo 127.0.0.1:5050 >/etc/mesos-slave/master; echo 127.0.0.1 | tee /etc/mesos-{master,slave}/ip
        echo CLUSTER=ours >>/etc/default/mesos-slave; systemctl start mesos-master mesos-slave""")
    limited = "grep -c ':/mesos/task$' /proc/%d/cgroup" % int(m1.check(LIMITED_TASK))
    agent = read_pid(m1, "mesos-slave")

    follow(lab, m1, "1. The packages")
    m1.check("systemctl stop mesos-master")
    assert "still Apache Mesos'" in m1.check(UPGRADE + "; systemctl start mesos-master; apt-get -y autoremove")
    assert not is_apaches(m1, "/usr/sbin/mesos-master")
    assert read_pid(m1, "mesos-slave") == agent and m1.check(limited) == "2\n"
    m1.check("command -v xz; grep -q ours /etc/default/mesos-slave; [ ! -s /etc/mesos/zk ]; [ ! -e /etc/mesos-slave/container_limits ]")
    m1.check("[ ! -e /etc/mesos/user ]; ! id mesos")
    check_launches(m1)
    # Neither an upgrade of Meseta nor a restart changes the agent.
    m1.check("dpkg -i /srv/meseta/meseta_*.deb; systemctl restart mesos-slave")
    check_launches(m1)

    # A setting that Meseta refuses stops the switch before it has changed anything.
    agent = read_pid(m1, "mesos-slave")
    status, output = m1.run("echo 1 >/etc/mesos-slave/nonsense; mesos-switch-agent meseta")
    assert status == 1 and "nonsense" in output and "Nothing was changed" in output
    m1.check("rm /etc/mesos-slave/nonsense; mesos-switch-agent --dry-run meseta")
    assert m1.run("mesos-switch-agent forget")[0] == 1
    assert read_pid(m1, "mesos-slave") == agent
    check_launches(m1)

    # It breaks off in the middle, and is repeated.
    m1.write("/usr/sbin/dpkg-divert", BREAKS_ONCE)
    assert m1.run("chmod +x /usr/sbin/dpkg-divert; mesos-switch-agent meseta")[0] == 1 and read_pid(m1, "mesos-slave") == 0
    m1.check("mesos-switch-agent meseta; mesos-switch-agent meseta; systemctl daemon-reload")
    assert m1.check(limited) == "2\n" and m1.check("dpkg --verify meseta | grep -v ' c /etc/' || true") == ""
    assert "libmesos.so.1" in m1.check("realpath -e /usr/local/lib/libmesos{,-1.11.0}.so /usr/share/java/mesos-1.11.0.jar")
    task = start_web_task(m1)

    status, output = m1.run("echo mem >/etc/mesos-slave/container_limits; mesos-switch-agent apache")
    assert status == 1 and "/etc/mesos-slave/container_limits" in output
    m1.check("rm /etc/mesos-slave/container_limits; cp -a /var/lib/mesos/meta /root; mesos-switch-agent apache")
    m1.check("[ ! -e /var/lib/mesos/meta/agent.db ]; cp /root/meta/agent.db /var/lib/mesos/meta")
    assert "already" not in m1.run("mesos-switch-agent --dry-run apache")[1]
    m1.check("rm /var/lib/mesos/meta/agent.db*; mesos-switch-agent apache | grep already")
    check_launches(m1)
    agent = read_pid(m1, "mesos-slave")
    follow(lab, m1, "Put Apache's package back", "Start a master of Mesos")
    m1.check("apt-get -y purge meseta")
    assert is_apaches(m1, "/usr/sbin/mesos-master") and read_pid(m1, "mesos-master") != 0 and read_pid(m1, "mesos-slave") == agent
    assert read_boot(m1) == ["enabled", "enabled"] and m1.check(limited) == "2\n"
    assert m1.check("dpkg --verify mesos | grep -v '^??5.* c /etc/' || true; dpkg-divert --list '*mesos*'") == ""
    m1.check("grep -q 5050 /etc/mesos-slave/master; grep -q ours /etc/default/mesos-slave; ls -d /var/log/mesos /proc/%d" % task)
    check_launches(m1)
    check_health_checks(m1)


@pytest.mark.parametrize("way", ["upgraded", "beside", "removed before"])
def test_an_agents_machine_keeps_its_master_off_and_its_settings(lab, apache, way):
    a1 = lab.boot("a1")
    apache_package.install(a1, apache)
    a1.check("echo %s >/etc/mesos/zk; systemctl disable mesos-master" % ZK)
    a1.check("apt-get -y remove mesos" if way == "removed before" else "systemctl start mesos-slave")
    if way == "upgraded":
        follow(lab, a1, "1. The packages")
        a1.check(UPGRADE)
    else:
        a1.install()
    assert read_boot(a1) == ["disabled", "enabled"]
    a1.check("dpkg --purge mesos")
    assert a1.check("dpkg --verify meseta") == ""
    a1.check("dpkg -i /srv/meseta/meseta_*.deb")
    assert a1.check("cat /etc/mesos/zk").strip() == ZK
    a1.check("ls -L /usr/local/lib/libmesos.so /usr/lib/systemd/system/mesos-master.service; [ ! -e /etc/mesos-slave/container_limits ]")
    assert read_boot(a1) == ["disabled", "enabled"]
    if way != "removed before":
        check_launches(a1)
    if way == "upgraded":
        a1.reboot()
        assert read_pid(a1, "mesos-master") == 0
        check_launches(a1)
        follow(lab, a1, "Put Apache's package back")
        a1.check("apt-get -y purge meseta")
        assert read_boot(a1) == ["disabled", "enabled"] and a1.check("cat /etc/mesos/zk").strip() == ZK
        check_launches(a1)


def test_a_purge_before_apaches_package_is_back(lab, apache):
    m1 = lab.boot("m1")
    apache_package.install(m1, apache)
    m1.check("echo 2 >/etc/mesos-master/quorum; echo /srv >/etc/mesos-master/work_dir; systemctl disable mesos-slave")
    m1.install()
    assert "--reinstall" in m1.check("apt-get -y purge meseta")
    assert m1.check("cat /etc/mesos-master/{quorum,work_dir} /etc/mesos/zk").split() == ["2", "/srv", "zk://localhost:2181/mesos"]


def test_a_masters_machine_gets_all_programs_at_once(lab, apache):
    m1 = lab.boot("m1")
    apache_package.install(m1, apache)
    m1.check("systemctl disable mesos-slave")
    follow(lab, m1, "1. The packages")
    assert "still Apache Mesos'" not in m1.check(UPGRADE)
    assert read_boot(m1) == ["enabled", "disabled"] and not is_apaches(m1, "/usr/sbin/mesos-slave")
    assert m1.check("cat /etc/mesos/zk") == "zk://localhost:2181/mesos\n"
    m1.check("mesos-switch-agent forget; ls -L /usr/local/lib/libmesos.so; [ ! -e /usr/lib/libmesos-1.11.0.so ]")
    assert m1.check("dpkg --verify meseta mesos") == ""
    m1.check("apt-get -y purge meseta mesos")
    assert m1.check(LEFTOVERS) == ""


def test_a_new_installation_and_its_purge(lab):
    m1 = lab.boot("m1")
    follow(lab, m1, "1. The packages")
    assert "Inst zookeeperd" in m1.check("apt-get --simulate install mesos")
    m1.check("apt-get install -y --no-install-recommends mesos")
    assert m1.check("cat /etc/mesos/zk") == "zk://localhost:2181/mesos\n"
    assert read_boot(m1) == ["enabled", "enabled"]
    m1.check("ls /etc/mesos-slave/container_limits; : >/etc/mesos/zk; systemctl start mesos-master mesos-slave")
    m1.check("systemd-run --unit=framework mesos-execute --master=127.0.0.1:5050 --checkpoint --name=t --command='exec sleep 1d'")
    task = int(m1.wait("pgrep -xf 'sleep 1d'"))
    m1.check("apt-get -y purge meseta mesos; [ ! -e /proc/%d ]; systemctl stop framework || true" % task)
    m1.wait("! pgrep -f '[/]mesos-'", timeout=30)
    assert m1.check(LEFTOVERS) == ""
    m1.install()
    m1.check("ls /etc/mesos-slave/container_limits")


def test_a_new_installation_with_zookeeper_opens_no_port(lab):
    m1 = lab.boot("m1")
    follow(lab, m1, "1. The packages")
    m1.check("apt-get install -y mesos")
    is_off = "! systemctl is-active zookeeper && ! pgrep java"
    m1.check(is_off)
    m1.reboot()
    m1.wait("systemctl is-active multi-user.target")
    m1.check(is_off)

    # As with Apache's package, the master needs no other step.
    m1.check("service mesos-master start")
    m1.wait("curl -sf localhost:5050/metrics/snapshot | grep 'master/elected\":1'")
    m1.reboot()
    m1.wait("systemctl is-active zookeeper")


def test_a_machine_that_never_had_mesos_goes_to_it(lab, apache):
    m1 = lab.boot("m1")
    m1.install()
    m1.check("echo 127.0.0.1:5050 >/etc/mesos-slave/master; systemctl disable mesos-master; systemctl start mesos-master mesos-slave")
    start_web_task(m1)
    m1.put(apache, apache_package.FILE)
    assert m1.run("mesos-switch-agent apache")[0] == 1
    assert "still Meseta's" in follow(lab, m1, "Put Apache's package back")
    check_health_checks(m1)
    follow(lab, m1, "An agent without Apache's programs", "Put Apache's package back")
    m1.check("systemctl start mesos-slave; apt-get -y purge meseta")
    assert read_boot(m1) == ["disabled", "enabled"]
    check_launches(m1)
    check_health_checks(m1)
