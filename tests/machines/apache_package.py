# SPDX-License-Identifier: Apache-2.0
"""A Debian package with the layout and the behaviour of Apache Mesos' own, which no registry has.

It has the same paths, conffiles and settings of units. It switches both services on whenever it is installed, and a purge deletes
/etc/mesos, as the package for Ubuntu does. Its programs are those in a folder, or else stand-ins. The stand-in agent starts its
helpers again and again, and writes "ok" or "failed" to LAUNCHES for each round.
"""

import glob
import os
import re
import shutil

import disks

FILE = "/root/mesos_1.11.0-2.0.1.deb"
LAUNCHES = "/var/tmp/launches"
HELPERS = ["containerizer", "executor", "default-executor", "docker-executor", "fetcher", "io-switchboard", "tcp-connect"]
NEEDED = "xz-utils"  # in the place of libsvn1: only this package depends on it

UNIT = """[Unit]
After=network.target
[Service]
ExecStart=/usr/bin/mesos-init-wrapper %s
Restart=always
RestartSec=20
LimitNOFILE=16384
%s
[Install]
WantedBy=multi-user.target
"""
WRAPPER = """#!/bin/bash
role=$1
set -a
. /etc/default/mesos
. /etc/default/mesos-$role
set -- --log_dir="$LOGS" ${MASTER:+--master="$MASTER"} ${ZK:+--zk="$ZK"} ${PORT:+--port="$PORT"}
cd /etc/mesos-$role
for name in *; do
    case $name in
    '?'*) set -- "$@" "--${name:1}" ;;
    *) set -- "$@" "--$name=$(<"$name")" ;;
    esac
done
cd /
exec /usr/sbin/mesos-$role "$@"
"""
DAEMON = """#!/bin/sh
# Apache's
flags="master zk port quorum log_dir work_dir ip hostname isolation executor_reregistration_timeout"
[ "$1" != --help ] || exec printf '  --%%s=VALUE\\n' $flags
for argument in "$@"; do
    name=${argument%%%%=*}
    echo "$flags" | grep -qw -e "${name#--}" || exit 1
done
while sleep 0.1; do
    %s
done
"""
HELPER = "#!/bin/sh\ncat /usr/lib/libmesos-1.11.0.so /usr/lib/mesos/libextra.so.1\n"
LAUNCH = "for name in %s; do /usr/libexec/mesos/mesos-$name --ask; done 2>&1 | grep -qvx \"Apache's\" && echo failed >>%s || echo ok >>%s"
SETTINGS = {
    "etc/default/mesos": 'LOGS=/var/log/mesos\nULIMIT="-n 8192"\n',
    "etc/default/mesos-master": "PORT=5050\nZK=$(cat /etc/mesos/zk)\n",
    "etc/default/mesos-slave": "MASTER=$(cat /etc/mesos/zk)\n",
    "etc/mesos/zk": "zk://localhost:2181/mesos\n",
    "etc/mesos-master/quorum": "1\n",
    "etc/mesos-master/work_dir": "/var/lib/mesos\n",
    "etc/mesos-slave/work_dir": "/var/lib/mesos\n",
}


def list_files():
    agent = DAEMON % (LAUNCH % (" ".join(HELPERS), LAUNCHES, LAUNCHES))
    return {
        **SETTINGS,
        **{"usr/libexec/mesos/mesos-" + name: HELPER for name in HELPERS},
        "usr/sbin/mesos-master": DAEMON % ":",
        "usr/sbin/mesos-agent": agent,
        "usr/sbin/mesos-slave": agent,
        "usr/bin/mesos-init-wrapper": WRAPPER,
        "usr/lib/libmesos-1.11.0.so": "Apache's\n",
        "usr/lib/mesos/libextra.so.1": "Apache's\n",
        "usr/share/java/mesos-1.11.0.jar": "Apache's\n",
        "lib/systemd/system/mesos-master.service": UNIT % ("master", ""),
        "lib/systemd/system/mesos-slave.service": UNIT % ("slave", "KillMode=process\nCPUAccounting=true\nMemoryAccounting=true"),
        "DEBIAN/conffiles": "".join("/%s\n" % path for path in SETTINGS),
        "DEBIAN/postinst": "#!/bin/sh\nldconfig 2>/dev/null\nsystemctl enable mesos-master\nsystemctl enable mesos-slave\n",
        "DEBIAN/postrm": '#!/bin/sh\nif [ "$1" = purge ]; then\n    rm -rf /var/log/mesos /etc/mesos\nfi\n',
        "DEBIAN/control": "Package: mesos\nVersion: 1.11.0-2.0.1\nArchitecture: %s\nMaintainer: nobody <nobody@localhost>\nDepends: %s\n"
                          "Recommends: zookeeperd\nDescription: stand-in\n" % (disks.run("dpkg", "--print-architecture").strip(), NEEDED),
    }


def copy_programs(programs, tree):
    """Their libraries come along: libmesos to /usr/lib, and the others to /usr/lib/apache-mesos, where the programs must look."""
    for name in HELPERS:
        shutil.copy(os.path.join(programs, "mesos-" + name), tree + "/usr/libexec/mesos/")
    for source, target in ("master", "master"), ("agent", "agent"), ("agent", "slave"):
        shutil.copy(os.path.join(programs, "mesos-" + source), tree + "/usr/sbin/mesos-" + target)
    os.makedirs(tree + "/usr/lib/apache-mesos")
    for name, path in set(re.findall(r"(\S+) => (/\S+)", disks.run("ldd", *glob.glob(os.path.join(programs, "mesos-*"))))):
        if not re.match(r"lib(c|m|dl|rt|pthread|resolv)\.so", name):
            shutil.copy(path, tree + ("/usr/lib/" if name.startswith("libmesos") else "/usr/lib/apache-mesos/") + name)


def build(folder, programs=None):
    """Returns the path of the package, which is made in `folder`."""
    tree = os.path.join(folder, "apache")
    for path, text in list_files().items():
        path = os.path.join(tree, path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(path, 0o755 if text.startswith("#!") else 0o644)
    for path in "usr/local/lib", "var/lib/mesos", "var/log/mesos":
        os.makedirs(os.path.join(tree, path))
    os.symlink("libmesos-1.11.0.so", tree + "/usr/lib/libmesos.so")
    for name in "libmesos.so", "libmesos-1.11.0.so":
        os.symlink("../../lib/" + name, tree + "/usr/local/lib/" + name)
    if programs:
        copy_programs(programs, tree)
    disks.run("chmod", "-R", "go=rX", tree)
    disks.run("dpkg-deb", "--root-owner-group", "-Znone", "--build", tree, tree + ".deb")
    shutil.rmtree(tree)
    return tree + ".deb"


def install(machine, package):
    machine.wait_until_up()
    machine.put(package, FILE)
    machine.check("apt-get -q update; apt-get -q install -y --no-install-recommends " + FILE)
