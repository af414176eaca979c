# SPDX-License-Identifier: Apache-2.0
"""The user mesos: what a new installation runs as it, what it cannot reach, and the ways between it and root."""

import re

import disks

UNITS = "mesos-master mesos-slave mesos-marathon"
SET_UP = """umask 077; mkdir /root/site; echo ops one >/root/site/logins; echo /root/site/logins >/etc/mesos-master/credentials
    touch '/etc/mesos-master/?authenticate_http_readwrite'; echo /var/log/mesos/master.audit >/etc/mesos-master/audit_log
    echo 53 >/etc/mesos-marathon/dns_port"""
APP = """curl -sf localhost:8080/v2/apps -H 'Content-Type: application/json' \
    -d '{"id": "a", "cmd": "sleep 3600", "cpus": 0.1, "mem": 32}'"""


def list_users(machine):
    return [machine.check(f"ps -o user= -p $(pidof {unit})").strip() for unit in UNITS.split()]


def find_command(row):
    """The command in this row of the manual's table."""
    with open(disks.ROOT + "/docs/admin/security.md", encoding="utf-8") as page:
        return re.search(r"^\| %s \| `(.*)` \|$" % row, page.read(), re.MULTILINE).group(1)


def test_a_new_installation(lab):
    m1 = lab.boot("m1")
    m1.install()
    m1.check(f"{SET_UP}; systemctl start {UNITS}; {APP}")
    assert list_users(m1) == ["mesos", "root", "mesos"]
    assert len(m1.check("pidof mesos-master").split()) == 1
    task = m1.wait("pgrep -u root -xf 'sleep 3600'")
    m1.check("ss -Hlun 'sport = :53' | grep .; curl -sf 'localhost:5050/files/read?path=/master/log&offset=0' | grep 'started on'")

    m1.check("echo ops two >/root/site/logins; mv /var/log/mesos/master.audit /root; systemctl reload mesos-master")
    m1.wait("curl -sfu ops:two -X PUT -d '[{\"role\": \"web\", \"weight\": 2}]' localhost:5050/weights")
    m1.wait("grep weights /var/log/mesos/master.audit")
    assert m1.check("find /var/lib/mesos* /var/log/mesos /etc/mesos* -user mesos -o -group mesos") == ""
    for command in "cat /var/lib/mesos/meta/agent.db", "cat /var/lib/mesos/registry.db", "mkdir /var/lib/mesos/x", "touch /var/log/mesos/x":
        assert "Permission denied" in m1.run("runuser -u mesos -- " + command)[1]

    m1.check("""mesos group backup /root/registry.db; systemctl stop mesos-master
        mesos group restore --yes --work-dir=/var/lib/mesos /root/registry.db; systemctl start mesos-master""")
    m1.wait("curl -sfu ops:two localhost:5050/weights | grep web")
    assert "may not use" not in m1.read_logs()

    status, output = m1.run(find_command("go back to root") + "; systemctl reload mesos-master")
    assert status == 1, output
    m1.check("systemctl restart mesos-master mesos-marathon")
    assert list_users(m1) == ["root"] * 3
    m1.wait("curl -sf localhost:8080/v2/apps/a | grep '\"tasksRunning\":1'")
    assert m1.check("pgrep -xf 'sleep 3600'") == task


def test_an_upgrade_changes_nothing_until_the_switch(lab):
    m1 = lab.boot("m1")
    m1.install_released()
    m1.check(find_command("go back to root") + "; userdel mesos")  # like an installation from before that user
    m1.check(f"systemctl start {UNITS}")
    m1.wait(APP)
    task = m1.wait("pgrep -xf 'sleep 3600'")
    m1.install()
    m1.check("systemctl restart mesos-master mesos-marathon; ! id mesos")
    assert list_users(m1) == ["root"] * 3
    m1.check(find_command("switch an older installation") + "; systemctl restart mesos-master mesos-marathon")
    assert list_users(m1) == ["mesos", "root", "mesos"]
    m1.wait("curl -sf localhost:8080/v2/apps/a | grep '\"tasksRunning\":1'")
    assert m1.check("pgrep -xf 'sleep 3600'") == task
