# SPDX-License-Identifier: Apache-2.0
"""The release build of the Debian package in a new Debian system without systemd. tests/machines has those with systemd."""

import os
import shutil
import tempfile

import pytest

import new_debian

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")

DEBIAN_PACKAGES = ["curl", "zookeeperd"]


@pytest.fixture(scope="module")
def package():
    return os.environ.get("MESETA_DEB") or new_debian.build_package()


@pytest.fixture(scope="module")
def base(package):
    return new_debian.make_package_base(package, DEBIAN_PACKAGES)


@pytest.fixture
def debian(base, package):
    place = tempfile.mkdtemp(prefix="meseta-debian-")
    system = new_debian.NewDebian(base, place)
    try:
        system.put(package, "/root/" + os.path.basename(package))
        yield system
    finally:
        system.close()
        shutil.rmtree(place)


def test_the_steps_of_guides_for_apache_mesos(debian):
    """They expect ZooKeeper's files and its service."""
    debian.check("""
apt-get install -y ./meseta_*.deb zookeeperd curl
echo zk://127.0.0.1:2181/mesos > /etc/mesos/zk
echo 1 > /etc/zookeeper/conf/myid
echo server.1=127.0.0.1:2888:3888 >> /etc/zookeeper/conf/zoo.cfg
echo 1 > /etc/mesos-master/quorum
echo 127.0.0.1 | tee /etc/mesos-master/ip /etc/mesos-master/hostname /etc/mesos-slave/ip /etc/mesos-slave/hostname
echo 5055 > /etc/mesos-master/port
service zookeeper start
service mesos-master start
service mesos-slave start""")
    debian.check("until curl -s http://127.0.0.1:5055/metrics/snapshot | grep -q 'slaves_active.:1'; do sleep 0.2; done", timeout=120)
    debian.check('mesos-execute --master="$(cat /etc/mesos/zk)" --name=echo-test --command="echo Hello"', timeout=60)
    # The master is not at the default port, so only /etc/mesos/zk leads to it.
    assert debian.check("mesos task logs echo-test").splitlines()[-1] == "Hello"


# ---- the services ----

def install(debian):
    debian.check("apt-get install -y --no-install-recommends ./meseta_*.deb curl")
    debian.check(": >/etc/mesos/zk; echo 127.0.0.1:5050 >/etc/mesos-slave/master;"
                 "echo 127.0.0.1 | tee /etc/mesos-master/ip >/etc/mesos-slave/ip")


def check_wrong_setting(debian):
    """A service that cannot start says so; the wrapper on a terminal says why."""
    debian.check("echo nonsense >/etc/mesos-master/agent_ping_timeout")
    status, output = debian.run("service mesos-master start")
    assert status == 1, output
    assert "mesos-master ended at once" in output
    assert debian.run("service mesos-master status")[0] == 3
    status, output = debian.run("touch '/etc/mesos-master/?no-logger'; mesos-init-wrapper master")
    assert status == 1 and "agent_ping_timeout" in output, output
    debian.check("rm /etc/mesos-master/agent_ping_timeout '/etc/mesos-master/?no-logger'")


def check_local(debian):
    """mesos-local starts sbin's programs, and they find libexec's; no flag says where."""
    debian.check("mesos-local --port=5050 >/root/local.log 2>&1 & until grep -q Ready /root/local.log; do sleep 0.1; done;"
                 "mesos-execute --master=127.0.0.1:5050 --name=x --command='exit 0'; kill $!; wait $!", timeout=60)


def check_command_line(debian):
    """`mesos` has its libraries, its catalogue and its completion; all programs have their pages."""
    assert "Usage: mesos task logs" in debian.check("mesos help task logs")
    assert debian.run("mesos agent list")[0] == 3  # no master runs yet
    assert {"spark", "zookeeper"} <= set(debian.check("mesos package list -q").split())
    debian.check("for program in $(dpkg -L meseta | grep -E '^/usr/s?bin/'); do ls /usr/share/man/man[18]/${program##*/}.[18].gz; done")
    debian.check("ls /usr/share/doc/meseta/reference/cli.md"
                 " /usr/share/bash-completion/completions/mesos /usr/share/fish/vendor_completions.d/mesos.fish"
                 " /usr/share/zsh/vendor-completions/_mesos")


def test_the_life_of_the_package(debian):
    install(debian)
    # Nothing has started by itself; all is where scripts look for it; both start at boot.
    assert debian.run("service mesos-master status")[0] == 3
    assert debian.run("service mesos-slave status")[0] == 3
    debian.check("ls /usr/sbin/mesos-master /usr/sbin/mesos-agent /usr/sbin/mesos-slave /usr/sbin/mesos-marathon /usr/bin/mesos-execute"
                 " /usr/bin/mesos-local /usr/bin/mesos-mpirun /usr/bin/mesos /usr/bin/mesos-swarm /usr/bin/mesos-resolve /usr/bin/mesos-init-wrapper /usr/libexec/mesos/mesos-executor"
                 " /usr/libexec/mesos/mesos-default-executor /usr/libexec/mesos/mesos-http-check /usr/libexec/mesos/mesos-tcp-connect"
                 " /usr/libexec/mesos/mesos-containerizer /usr/libexec/mesos/mesos-fetcher"
                 " /usr/include/mesos/scheduler.h /usr/lib/*/libmesos.so.1 /usr/lib/*/pkgconfig/mesos.pc"
                 " /usr/share/man/man3/mesos_scheduler.3.gz /usr/lib/libmesos.so /usr/include/mesos/proto/scheduler.proto"
                 " /usr/share/doc/meseta/docs/admin/logs.md /usr/share/doc/meseta/images/dashboard.png"
                 " /etc/rc2.d/S??mesos-master /etc/rc2.d/S??mesos-slave"
                 " /etc/systemd/system/multi-user.target.wants/mesos-master.service"
                 " /etc/systemd/system/multi-user.target.wants/mesos-slave.service")
    assert debian.check("dpkg-query -W -f '${Conffiles}' meseta").split()[0::2] == [
        "/etc/default/mesos", "/etc/default/mesos-marathon", "/etc/default/mesos-master", "/etc/default/mesos-slave",
        "/etc/init.d/mesos-marathon", "/etc/init.d/mesos-master", "/etc/init.d/mesos-slave", "/etc/logrotate.d/mesos", "/etc/mesos-master/quorum", "/etc/mesos-master/work_dir",
        "/etc/mesos-slave/work_dir", "/etc/mesos/masters", "/etc/needrestart/conf.d/meseta.conf"]
    assert "missing" not in debian.check("dpkg --verify meseta; ldd /usr/lib/libmesos.so /usr/sbin/mesos-master /usr/bin/mesos-execute"
                                           " /usr/lib/*/libmesos.so.1")
    assert "libmesos.so.1" in debian.check("ldconfig -p")

    check_command_line(debian)
    check_wrong_setting(debian)
    check_local(debian)

    # start, start again, restart, status
    debian.check("service mesos-master start && service mesos-slave start")
    pids = debian.check("cat /run/mesos-master.pid /run/mesos-slave.pid").split()
    for pid, name in zip(pids, ("mesos-master", "mesos-slave")):
        # The master is a child of that process, which stays root.
        commands = "for pid in {0} $(cat /proc/{0}/task/{0}/children); do tr '\\0' ' ' </proc/$pid/cmdline || true; done".format(pid)
        assert "/usr/sbin/%s --" % name in debian.check(commands)
    debian.check("service mesos-master start")
    assert debian.check("cat /run/mesos-master.pid /run/mesos-slave.pid").split() == pids
    debian.check("service mesos-master restart")
    restarted = debian.check("cat /run/mesos-master.pid").strip()
    assert restarted != pids[0]
    debian.check("service mesos-master status && service mesos-slave status")
    debian.check("service mesos-slave try-restart && service mesos-slave status")

    # Services are off until somebody wants them.
    assert debian.run("service mesos-marathon status")[0] == 3
    assert debian.run("ls /etc/rc2.d/S??mesos-marathon /etc/systemd/system/multi-user.target.wants/mesos-marathon.service")[0] != 0
    debian.check("echo 127.0.0.1:5050 >/etc/mesos-marathon/master; service mesos-marathon start")
    assert debian.check("curl -s --retry 9 --retry-connrefused http://127.0.0.1:8080/ping").strip() == "pong"
    debian.check("ls /var/lib/mesos-marathon; grep -q mesos-marathon /proc/$(cat /run/mesos-marathon.pid)/comm")

    # An upgrade leaves settings and running daemons alone.
    debian.check("dpkg -i ./meseta_*.deb")
    assert debian.check("cat /etc/mesos/zk") == ""
    assert debian.check("cat /run/mesos-master.pid").strip() == restarted
    debian.check("service mesos-master status && service mesos-slave status")

    # A removal stops them and leaves settings; a purge takes all but the work directory.
    debian.check("dpkg -r meseta")
    assert debian.run("pidof mesos-master mesos-slave mesos-marathon")[0] == 1
    debian.check("ls /etc/mesos-slave/master /etc/mesos-master/work_dir")
    debian.check("dpkg -P meseta")
    assert debian.run("ls -d /etc/init.d/mesos-* /etc/default/mesos* /etc/rc?.d/*mesos* /var/log/mesos /etc/mesos*"
                      " /etc/systemd/system/multi-user.target.wants/mesos-* 2>/dev/null")[1] == ""
    debian.check("ls /var/lib/mesos/slaves")


def test_a_service_that_was_off_stays_off(debian):
    """Apache Mesos was there, and its operator had the agent alone start at boot."""
    debian.check("mkdir -p /usr/lib/systemd/system /etc/systemd/system/multi-user.target.wants;"
                 "cd /usr/lib/systemd/system; touch mesos-master.service mesos-slave.service;"
                 "ln -s $PWD/mesos-slave.service /etc/systemd/system/multi-user.target.wants/")
    output = debian.check("apt-get install -y --no-install-recommends ./meseta_*.deb")
    assert "mesos-master was off at boot, and stays so" in output
    assert debian.check("ls /etc/systemd/system/multi-user.target.wants | grep mesos").split() == ["mesos-slave.service"]
    assert debian.run("ls /etc/rc2.d/S??mesos-master")[0] != 0
    debian.check("ls /etc/rc2.d/S??mesos-slave")
    # An upgrade leaves it as it is.
    debian.check("dpkg -i ./meseta_*.deb")
    assert debian.check("ls /etc/systemd/system/multi-user.target.wants | grep mesos").split() == ["mesos-slave.service"]


def test_slurms_commands_come_with_a_package_of_their_own(debian, package):
    install(debian)
    assert debian.run("command -v sbatch")[0] != 0
    folder, name = os.path.split(package)
    debian.put(os.path.join(folder, name.replace("meseta_", "meseta-slurm_")), "/root/slurm.deb")
    debian.check("dpkg -i slurm.deb")
    assert debian.check("scontrol show hostnames 'n[1-2]'").split() == ["n1", "n2"]
    assert "slurm-client" in debian.check("dpkg-query -W -f '${Conflicts}' meseta-slurm")


def test_the_service_also_has_marathons_name(debian):
    install(debian)
    assert "marathon" in debian.check("dpkg-query -W -f '${Provides}' meseta")
    debian.check("cmp /usr/lib/systemd/system/marathon.service /usr/lib/systemd/system/mesos-marathon.service")
    debian.check("dpkg -r meseta && test ! -L /usr/lib/systemd/system/marathon.service")


def test_marathons_own_package_stays(debian):
    """The masters of many a cluster have the package `marathon`, too."""
    debian.check("""
mkdir -p marathon/DEBIAN marathon/etc/default marathon/etc/init.d marathon/etc/marathon/conf marathon/usr/lib/systemd/system
printf 'Package: marathon\\nVersion: 1.11.0\\nArchitecture: all\\nMaintainer: x <x@localhost>\\nDescription: Marathon\\n' >marathon/DEBIAN/control
for file in etc/default/marathon etc/init.d/marathon etc/marathon/conf/http_port usr/lib/systemd/system/marathon.service; do
    echo theirs >marathon/$file
done
dpkg-deb --build marathon marathon.deb
dpkg -i marathon.deb""")
    install(debian)
    debian.check("dpkg -P meseta && dpkg --verify marathon && grep -qx theirs /etc/marathon/conf/http_port")
    assert debian.run("ls /etc/systemd/system/marathon.service")[0] != 0  # nor is it masked
