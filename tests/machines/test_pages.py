# SPDX-License-Identifier: Apache-2.0
"""The README and the pages on groups, installing and security, run as printed."""

import os
import re

import pytest

import disks
import pages

# The variants that this file does not run. .ci/run has the README's `clone`; test_install_page.py and test_deploy.py run the others.
ELSEWHERE = {"README.md": {"clone", "deploy"}, "docs/start/install.md": {"clone", "archive", "services", "rpm", "deploy", "repository"},
             "docs/admin/high-availability.md": set(), "docs/mesos/manual-setup.md": set(), "docs/mesos/passwords.md": set(),
             "docs/mesos/tls.md": set(), "docs/mesos/securing.md": set()}
on_each_debian = pytest.mark.parametrize("release", disks.RELEASES)


@pytest.mark.parametrize("page", ELSEWHERE)
def test_no_command_hides_from_the_tests(page):
    assert {mark for step in pages.read_steps(page) for mark in step.marks} - pages.PLAIN_MARKS == ELSEWHERE[page]
    assert {info.split()[0] for _, _, info, _ in pages.read_blocks(page)} <= {"sh", "text", "json"}
    with open(os.path.join(disks.ROOT, page), encoding="utf-8") as file:
        assert re.findall(r"\n\n(    \S.*)", pages.BLOCK.sub("", file.read())) == []


def test_the_readmes_commands_for_a_clone_are_those_of_ci():
    """Who changes them changes .ci/run and tests/package/test_clone.py too."""
    (step,) = [step for step in pages.read_steps("README.md") if "clone" in step.marks]
    assert [line.partition("#")[0].strip() for line in step.commands.splitlines()] == ["./dev demo", "./dev test"]


def find_leader(machine, user="root", options=""):
    return re.search(r"^(m\d):5050 +leader", machine.wait("mesos group status " + options, user), re.M).group(1)


@on_each_debian
def test_installing_the_readme_and_groups(lab, release):
    machines = {name: lab.boot(name, release) for name in ("m1", "m2", "m3", "m4")}
    installer = pages.Reader(lab, "docs/start/install.md", user="ann")
    installer.follow(on=list(machines.values()))
    follow_the_readme(lab, machines)
    follow_the_page_on_groups(lab, machines)


def follow_the_readme(lab, machines):
    m1 = machines["m1"]
    for machine in machines.values():  # all programs in one folder, as in a clone
        machine.check("mkdir -p build/bin; ln -s /usr/*bin/mesos* build/bin; echo 'PATH=~/build/bin:$PATH' >>.profile", "bob")
    reader = pages.Reader(lab, "docs/start/rootless.md", user="bob")
    output = reader.follow()
    assert "\nHello, World\n" in output and re.search(r"^/clock +running +2 +2 ", output, re.M), output
    reader.find_shell(m1, "bob").paste("kill $!; wait $!")

    # test_deploy.py runs these
    assert {step.section for step in pages.read_steps("README.md")} == {"Meseta", "Three machines"}
    reader.turn_to("docs/mesos/manual-setup.md")
    reader.follow("Without packages or root")
    running = "mesos task list -m m1,m2,m3 | grep -E '^long .* running '"
    m1.wait(running, "bob")
    before = [machine.run("pgrep -xf 'sleep 3600'")[1] for machine in machines.values()]
    leader = find_leader(m1, "bob", "-m m1,m2,m3")
    machines[leader].check("kill -9 $(pidof mesos-master)", "bob")
    m1.wait("mesos group status -m m1,m2,m3 | grep ' leader ' | grep -v ^" + leader, "bob")
    m1.wait(running, "bob")
    assert any(before) and [machine.run("pgrep -xf 'sleep 3600'")[1] for machine in machines.values()] == before
    for name in "m1", "m2", "m3":
        machines[name].check("loginctl kill-user --signal=KILL bob")
        machines[name].wait("! pgrep -u bob mesos")


def follow_the_page_on_groups(lab, machines):
    m1, m2, m3, m4 = machines.values()
    reader = pages.Reader(lab, "docs/admin/high-availability.md")
    by_hand = pages.Reader(lab, "docs/mesos/manual-setup.md")
    by_hand.follow("Set up masters by hand, with or without ZooKeeper", "Find the leader")
    reader.follow("High availability (HA)")
    m1.check("mesos quota set web --limit=cpus:1")
    has_the_quota = "mesos quota list | grep ^web"

    pages.Reader(lab, "docs/mesos/backup.md").follow()
    m1.wait(has_the_quota)

    def wait_for_both_groups():
        for flag in "", "--marathon":
            m1.wait("mesos group status %s | grep 'survives the loss of 1'" % flag)
    for machine in m1, m2, m3:
        machine.check("echo m1,m2,m3 >/etc/mesos-marathon/peers; systemctl restart mesos-marathon")
    wait_for_both_groups()
    reader.follow("Starting a member afresh")
    m3.check("systemctl stop mesos-marathon; mesos group reset --marathon --yes; systemctl start mesos-marathon")
    wait_for_both_groups()
    m3.check("cd /var/lib; ls mesos/before-reset-*/group.db mesos-marathon/before-reset-*/marathon-group.db mesos/meta/agent.db")
    for machine in m1, m2, m3:
        machine.check("systemctl stop mesos-marathon")

    m3.cut_power()
    m1.wait("mesos group status | grep '2 of 3 voters answer'")
    by_hand.follow("Add, remove or replace a master")
    assert {step.section for step in by_hand.steps} == {"Without packages or root"}  # follow_the_readme() has run these
    assert m1.check("mesos group status").count(" reachable") == 3

    m2.cut_power()
    m4.cut_power()
    m1.wait("mesos group status 2>&1 | grep '1 of 3 voters answer, and a leader needs 2'")
    # A former leader starts anew, and looks for the others for a while. A reader takes longer than that to make sure that they are off.
    m1.wait(r"""curl -s m1:5050/metrics/snapshot | tr , '\n' | grep -Ec '"master/(elected":0|uptime_secs":([5-9]|[0-9]{2,})\.)' | grep 2""")
    reader.follow("Recover from a lost quorum")
    reader.check_all_ran()
    m1.wait(has_the_quota)


@on_each_debian
def test_the_page_on_security(lab, release):
    machine = lab.boot("m1", release)
    machine.install()
    reader = pages.Reader(lab, "docs/mesos/passwords.md")
    reader.follow("Lock a cluster", "ACLs")
    pid = machine.check("pidof mesos-master")
    reader.follow("Add or revoke a login", "Log in")
    machine.wait("curl -sf -o /dev/null -u \"$(sed -n 's/^backup /backup:/p' /etc/mesos/credentials)\" localhost:5050/state")
    assert machine.check("pidof mesos-master") == pid
    machine.check("cp /etc/mesos/credentials /root/good; : >/etc/mesos/credentials")
    assert machine.run("systemctl reload mesos-master")[0] == 1
    machine.check("cat /root/good >/etc/mesos/credentials; systemctl reload mesos-master")
    for change in "echo web >/etc/mesos-master/roles", "echo LIBPROCESS_SSL_ENABLED=1 >/etc/default/mesos-master":
        machine.check("cp /etc/default/mesos-master /root/default; " + change)
        assert machine.run("systemctl reload mesos-master")[0] == 1
        machine.check("rm -f /etc/mesos-master/roles; cp /root/default /etc/default/mesos-master; systemctl reload mesos-master")
    assert machine.run("cat /etc/mesos/*credential*", user="bob")[1].count("Permission denied") == 3

    reader.check_all_ran()
    reader.turn_to("docs/mesos/tls.md")
    assert re.search(r"-S0 .* active", reader.follow("Turn TLS on"), re.I)
    reader.check_all_ran()
    assert machine.run("cat /etc/mesos/tls/key.pem", user="bob")[0] != 0
    for port in 5050, 5051:
        assert machine.check("curl -s -o /dev/null -w '%%{http_code}' localhost:%d/health" % port) == "426"
        machine.check("curl -sSf --cacert /etc/mesos/tls/ca.pem https://m1:%d/health" % port)
