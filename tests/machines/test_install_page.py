# SPDX-License-Identifier: Apache-2.0
"""The archive, the RPM and `make install` of docs/start/install.md, run as printed. test_pages.py has the Debian package."""

import glob
import os
import pathlib
import re
import shutil

import pytest

import disks
import pages

PAGE = "docs/start/install.md"
on_each_debian = pytest.mark.parametrize("release", disks.RELEASES)

# Debian's rpm knows of no installed package. This one tells it of the shells, as the package `bash` does on Fedora.
DECLARE_SHELLS = r"""
printf '%s\n' 'Name: shells' 'Version: 1' 'Release: 1' 'Summary: -' 'License: -' 'BuildArch: noarch' 'Provides: /bin/sh /bin/bash' \
    %description %files >shells.spec
rpmbuild -bb shells.spec
rpm --install rpmbuild/RPMS/noarch/shells-1-1.noarch.rpm
"""

# carol exists only in LDAP. So does the group lab, to which she and the local user bob belong.
SERVE_LDAP = r"""
echo 'slapd slapd/domain string lab.test' | debconf-set-selections
apt-get -q install -y --no-install-recommends slapd
systemctl stop slapd
runuser -u openldap slapadd <<END
dn: uid=carol,dc=lab,dc=test
objectClass: account
objectClass: posixAccount
cn: Carol
uidNumber: 20001
gidNumber: 20001
homeDirectory: /home/carol
loginShell: /bin/bash

dn: cn=lab,dc=lab,dc=test
objectClass: posixGroup
gidNumber: 20002
memberUid: carol
memberUid: bob
END
systemctl start slapd
"""
USE_LDAP = r"""
apt-get -q install -y --no-install-recommends sssd-ldap libnss-sss
(umask 077; printf '%s\n' '[sssd]' domains=lab '[domain/lab]' id_provider=ldap auth_provider=none ldap_uri=ldap://m1 \
    ldap_search_base=dc=lab,dc=test ldap_id_use_start_tls=false ldap_rfc2307_fallback_to_local_users=true >/etc/sssd/sssd.conf)
systemctl restart sssd
install -d -o 20001 /home/carol
"""


@pytest.fixture(scope="module")
def static():
    if not disks.try_static():
        pytest.skip("the mirror lacks the source of curl, which the static programs need")
    return disks.STATIC


def hand_to_ann(machine, folder, pattern):
    with disks.locked(folder):  # another test may be building the packages again
        (name,) = glob.glob(pattern, root_dir=folder)
        machine.put(os.path.join(folder, name), "/home/ann/")


def follow_the_variant(lab, variant, first=""):
    """Ann types `first`, and then all steps that have this mark."""
    reader = pages.Reader(lab, PAGE, user="ann", variants=[variant])
    assert reader.find_shell(lab.machines[0], "ann").paste(first) == ""
    reader.follow(*{step.section for step in reader.steps if variant in step.marks})
    return reader


def follow_the_first_steps(reader, machine, prefix):
    """The first task and service without an installation must run, on the programs below `prefix`."""
    reader.turn_to("docs/start/rootless.md")
    output = reader.follow("Try Meseta without installing it")
    assert "\nHello, World\n" in output and re.search(r"^/clock +running +2 +2 ", output, re.M), output
    for daemon in "mesos-master", "mesos-agent", "mesos-marathon":
        assert machine.check("readlink /proc/$(pidof -s %s)/exe" % daemon).startswith(prefix + "/")
    shell = reader.find_shell(machine, "ann")
    assert "zookeeper" in shell.paste("mesos package list -q").split()
    shell.paste("kill $!; wait $!")
    machine.wait("! pgrep -u ann mesos")


@on_each_debian
def test_the_archive(static, lab, release):
    machine = lab.boot("m1", release, is_bare=True)
    machine.check("apt-get -q update; apt-get -q install -y xz-utils")  # Debian's installer brings it
    hand_to_ann(machine, static, "meseta-*-linux-*.tar.xz")
    follow_the_first_steps(follow_the_variant(lab, "archive"), machine, "/home/ann/meseta")


def test_a_secure_cluster_from_the_archive(static, lab):
    machine, second = lab.boot("m1", is_bare=True), lab.boot("m2", disks.RELEASES[-1], is_bare=True)
    for each in machine, second:
        each.check("apt-get -q update; apt-get -q install -y xz-utils")
        hand_to_ann(each, static, "meseta-*-linux-*.tar.xz")
    status, output = machine.run("tar -xJf meseta-*.tar.xz; sudo meseta/bin/mesos cluster init", "ann")
    assert status == 1 and "into /opt" in output, output
    machine.check("test ! -e /etc/mesos; test ! -e /var/lib/mesos-member")

    machine.check("echo MESOS_WORK_DIR=/data >/etc/default/mesos-slave")
    said = pages.Reader(lab, PAGE, user="ann", variants=["services"]).follow("Services from the archive")
    join, add_user = re.findall(r"^  (sudo .*)", said, re.M)
    _, agent_token = re.findall(r"meseta\d+-\S+", said)
    machine.check("rm /etc/logrotate.d/mesos; /opt/meseta/bin/mesos cluster start")  # as at an upgrade
    machine.check("test -e /data/meta; test ! -e /etc/mesos-slave/work_dir; test ! -e /etc/logrotate.d/mesos")
    machine.check(add_user.replace("NAME", "ann") + "; pgrep -u mesos -x mesos-master", "ann")
    machine.reboot()
    machine.wait("/opt/meseta/libexec/mesos/slurm/sinfo | grep idle", "ann")
    machine.check("/opt/meseta/libexec/mesos/slurm/sbatch --wrap='sleep 3600'", "ann")
    machine.wait("pgrep -u ann -xf 'sleep 3600'")
    assert "has joined as an agent" in second.check(f"sudo tar -C /opt -xJf meseta-*.tar.xz; echo {agent_token} | {join}", "ann")
    machine.wait("/opt/meseta/libexec/mesos/slurm/sinfo -N | grep -w m2", "ann")
    machine.check("/opt/meseta/libexec/mesos/slurm/sbatch --wait --nodelist=%s --wrap='touch there'" % second.address, "ann")
    second.check("test -O there", "ann")
    machine.check("/opt/meseta/bin/mesos cluster leave --yes")
    machine.wait("! pgrep mesos && ! pgrep -xf 'sleep 3600'")
    assert machine.check("find /etc/systemd -name '*mesos*'") == ""


def test_users_from_ldap_with_static_and_with_native_packages(static, lab):
    """The static programs are made of the first Debian's libraries, and run on the last."""
    m1, m2 = lab.boot("m1", disks.RELEASES[-1], is_bare=True), lab.boot("m2")
    (repository,) = glob.glob(static + "/deb-*")
    m1.put(repository, "/srv/static")
    m1.check("apt-get -q update; apt-get -q install -y --no-install-recommends /srv/static/meseta*.deb; dpkg --verify meseta")
    assert "libcurl" not in m1.check("dpkg-query --show --showformat='${Depends}' meseta")
    m2.install()
    m1.check(SERVE_LDAP)
    for machine in m1, m2:
        machine.check(USE_LDAP)
        machine.wait("id carol | grep lab")
    _, agents_token = re.findall(r"meseta1-\S+", m1.check("mesos cluster init"))
    m2.check(f"echo {agents_token} | mesos cluster join")
    for user in "carol", "bob":
        assert "no Unix account" not in m1.check(f"mesos user add {user}")
        for machine in m1, m2:
            m1.check(f"runuser -l {user} -c 'sbatch --wait --nodelist={machine.address} --output=id --wrap=id'")
            assert re.search(rf"^uid=\d+\({user}\) .*20002\(lab\)", machine.check(f"cat /home/{user}/id"))
    m1.check("apt-get -q purge -y meseta")
    m1.wait("! pgrep mesos")


@on_each_debian
def test_the_rpm(static, lab, release):
    machine = lab.boot("m1", release, is_bare=True)
    machine.check("apt-get -q update; apt-get -q install -y --no-install-recommends rpm" + DECLARE_SHELLS)
    hand_to_ann(machine, static, "meseta-*.rpm")
    follow_the_variant(lab, "rpm")
    assert machine.check("systemctl is-active mesos-master mesos-slave").split() == ["active", "active"]
    machine.check("mesos-execute --master=m1:5050 --name=hello --command='echo Hello'", "ann")
    assert machine.check("mesos task logs hello", "ann").splitlines()[-1] == "Hello"
    assert "zookeeper" in machine.check("mesos package list -q", "ann").split()
    machine.check("rpm --verify meseta; ls /usr/lib/libmesos.so /usr/share/man/man8/mesos-init-wrapper.8.gz;"
                  "grep -qx cpus,mem,pids /etc/mesos-slave/container_limits; pgrep -u mesos -x mesos-master")

    # The services start at boot.
    machine.reboot()
    machine.check("mesos-execute --master=m1:5050 --name=long --checkpoint --command='sleep 3600' >long.log 2>&1 &", "ann")
    machine.wait("pgrep -xf 'sleep 3600'")

    # An upgrade keeps the settings, the daemons and their tasks.
    processes = "pidof mesos-master mesos-slave; pgrep -xf 'sleep 3600'"
    before = machine.check(processes)
    machine.check("echo 3 >/etc/mesos-master/quorum; rpm --upgrade --force /home/ann/meseta-*.rpm; grep -qx 3 /etc/mesos-master/quorum")
    assert machine.check(processes) == before

    # A removal ends them all, and leaves no program.
    machine.check("rpm --erase meseta")
    machine.wait("! pidof mesos-master mesos-slave && ! pgrep -xf 'sleep 3600'")
    assert machine.run("ls -d /usr/*bin/mesos* /usr/libexec/mesos /usr/share/mesos /usr/lib/libmesos*"
                       " /etc/systemd/system/*/mesos* 2>/dev/null")[1] == ""


def test_a_missing_source_is_told_and_leaves_no_file_of_sources(static):
    """The mirror lacked one when the libraries of the other architecture were fetched."""
    other = pathlib.Path(static, "aarch64" if os.uname().machine == "x86_64" else "x86_64")
    (other / "sources").mkdir(parents=True, exist_ok=True)
    (other / "sources/MISSING").write_text("glibc=0.1\n")
    try:
        output = disks.build_static()
    finally:
        shutil.rmtree(other)
    assert re.search(r"sources.tar was NOT written, .*glibc=0.1.*\n.* not pass them on", output), output
    assert glob.glob("meseta-*-sources.tar", root_dir=static) == []


@on_each_debian
def test_make_install(lab, release):
    """`./dev installed` has installed its packages and compiled most files on the builder's disk, which had a mirror."""
    machine = lab.boot("m1", release, has_clone=True)
    reader = follow_the_variant(lab, "clone", "cd %s; rm -r build/bin/mesos-local build/bin/mesos-local.p" % disks.CLONE)
    assert machine.check("find /home/ann ! -user ann") == ""
    machine.check("mv %s /root/" % disks.CLONE)  # the installed programs need nothing of the clone
    shell = reader.find_shell(machine, "ann")
    shell.paste("cd")
    follow_the_first_steps(reader, machine, "/usr/local")
    shell.paste("sudo rm -r /usr/local/*; PATH=~/opt/meseta/bin:$PATH")
    follow_the_first_steps(reader, machine, "/home/ann/opt/meseta")
