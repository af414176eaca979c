# SPDX-License-Identifier: Apache-2.0
"""Debian 13's Slurm with two nodes, on a disk and in namespaces of its own. It needs root, and the mirror on first use."""

import os
import subprocess
import sys

from lib import cache

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "machines"))
import disks

RELEASE = "trixie"
INSTALL = """
    apt-get -q update
    apt-get -q install -y --no-install-recommends slurmctld slurmd slurm-client munge
    rm -rf /var/cache/apt/archives/*.deb /var/cache/apt/*.bin /var/lib/apt/lists/*"""

HOSTS = "127.0.0.1 localhost login\n127.0.0.2 n1\n127.0.0.3 n2\n"
GPUS = "Name=gpu File=/run/gpu[0-1] Flags=nvidia_gpu_env\n"
SETTINGS = """
ClusterName=mesos
SlurmctldHost=login
SlurmUser=root
StateSaveLocation=/run/state
SlurmdSpoolDir=/run/%n
SlurmdPidFile=/run/%n.pid
SlurmctldLogFile=/run/login.log
SlurmdLogFile=/run/%n.log
ProctrackType=proctrack/linuxproc
SlurmdParameters=config_overrides
SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,sched_interval=1
AuthInfo=cred_expire=15  # a requeued job waits so long
SelectTypeParameters=CR_CPU_Memory
DefMemPerCPU=1024
GresTypes=gpu
NodeName=n[1-2] Port=[7001-7002] CPUs=4 RealMemory=8192 Gres=gpu:2
PartitionName=batch Nodes=ALL Default=YES
"""

# The cached disk stays as it is.
ENTER = r"""
disk=$1 folder=$2; shift 2
mount -t tmpfs top /mnt
mkdir /mnt/disk /mnt/changes /mnt/work /mnt/root
mount -o loop,ro,noload "$disk" /mnt/disk
mount -t overlay -o lowerdir=/mnt/disk,upperdir=/mnt/changes,workdir=/mnt/work root /mnt/root
mount -t tmpfs run /mnt/root/run
mount -t proc proc /mnt/root/proc
mount --rbind /dev /mnt/root/dev
mount --bind --mkdir "$folder" "/mnt/root$folder"
chroot /mnt/root env -i -C "$folder" PATH=/usr/sbin:/usr/bin sh -e start "$@"
"""
START = r"""
ip link set lo up
ip address add 127.0.0.2/8 dev lo  # getaddrinfo wants an address besides 127.0.0.1
hostname login
cp hosts /etc
cp slurm.conf gres.conf /etc/slurm
echo CgroupPlugin=disabled >/etc/slurm/cgroup.conf
mkdir /run/munge /run/state /run/n1 /run/n2
for gpu in 0 1; do mknod /run/gpu$gpu c 1 3; done
munged --force 2>/dev/null
slurmctld
for node in n1 n2; do unshare --uts sh -ec "hostname $node; slurmd -N $node"; done
timeout 60 sh -c 'until [ "$(sinfo -h -t idle -o %D)" = 2 ]; do sleep 0.2; done' || { tail -n 30 /run/*.log; exit 1; }
env -i "$@" bash script
"""


def make_disk():
    base = disks.make_disk(RELEASE)

    def make(entry):
        disks.copy_disk(base, entry + "/disk")
        disks.run_apart(disks.WITH_MIRROR, DISK=entry + "/disk", RELEASE=RELEASE, OUT="", CLONE="", INSIDE=INSTALL)
    return cache.keep("slurm-" + RELEASE, [base, disks.WITH_MIRROR, INSTALL], make) + "/disk"


def run(script, folder, variables, timeout):
    """Runs a bash script in `folder`, which has the same path there, on the machine `login`. The cluster ends with the script."""
    for name, text in ("slurm.conf", SETTINGS), ("gres.conf", GPUS), ("hosts", HOSTS), ("start", START), ("script", script):
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.write(text)
    command = ["unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", ENTER,
               "enter", make_disk(), folder, *("%s=%s" % pair for pair in variables.items())]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                            timeout=timeout, check=False)
    assert result.returncode == 0, result.stdout
    return result.stdout
