# SPDX-License-Identifier: Apache-2.0
"""A secure cluster with two nodes for jobs in images. Each node has two mock GPUs, and /dev/fuse as udev leaves it."""

import os
import shutil

import pytest

import imaged
from harness import find_port, wait_for
from lib import mock_gpus
from lib.new_cluster import AT_THE_USUAL_PLACE
from secure import UIDS
from slurm_cluster import PRELUDE

TEAM = 41500  # the gid of a group that has ann, and not bob
NEEDS_FUSE = pytest.mark.skipif(not (os.path.exists("/dev/fuse") and shutil.which("squashfuse") and shutil.which("mksquashfs")),
                                reason="needs FUSE, squashfuse and mksquashfs")


class Lab:
    def __init__(self, secure, registry=None, make_driver=None, **service_flags):
        self.secure, self.cluster = secure, secure.cluster
        with open(self.cluster.path("group"), "a", encoding="utf-8") as file:
            file.write("team:x:%d:ann\n" % TEAM)
        os.mkdir(self.cluster.path("driver"))
        mock_gpus.build_library(self.cluster.path("driver"))
        if make_driver:
            make_driver(self.cluster.path("driver"))
        self.variables = {"LD_LIBRARY_PATH": self.cluster.path("driver")}
        secure.start(agents=0, services=True, people=("ann", "bob", "ada"), service_flags={"mesos_role": "services", **service_flags},
                     master_flags={"allocation_interval": "50ms", "filter_gpu_resources": "false"})
        self.agents = [self.add_agent("127.0.0.%d" % i, registry) for i in (2, 3)]
        wait_for(lambda: self.shell("ann", "sinfo -h -o %D") == "2\n", what="both nodes")

    def add_agent(self, address, registry):
        node = self.secure.join("agent", address=address)
        node.start_door()
        devices = mock_gpus.with_devices(self.cluster.path(address), "mknod -m 666 /dev/fuse c 10 229; chmod 666 /dev/nvidia*")
        ports = ",".join("%d-%d" % (port, port) for port in {find_port() for _ in range(3)})
        return node.start_agent(ip=address, hostname=address, resources="cpus:2;mem:4096;disk:4096;ports:[%s]" % ports,
                                prefix=[*self.secure.prefix, "sh", "-c", AT_THE_USUAL_PLACE, node.folder, *devices],
                                launcher="linux", node_features="images,gpus",
                                docker_registry=registry, launcher_dir=imaged.find_programs(self.cluster), environment=self.variables)

    def write(self, who, name, text):
        path = os.path.join(self.secure.home(who), name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        os.chown(path, UIDS[who], UIDS[who])

    def run_job(self, who, script, options="-w a1"):
        """All output of a script that sbatch runs. As on a real node, the job finds that node's membership."""
        self.write(who, "job.sh", "#!/bin/sh\n" + script)
        return self.shell(who, f"sbatch -QW --mem=256M -o job.out --export=ALL,MESOS_MEMBERSHIP=/var/lib/mesos-member {options} job.sh; "
                               "cat job.out")

    def shell(self, who, script, timeout=90):
        """All output of a bash script, which runs in her home."""
        return self.secure.run(who, "bash", "-c", PRELUDE + script, timeout=timeout, environment=self.variables).stdout
