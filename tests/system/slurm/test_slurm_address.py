# SPDX-License-Identifier: Apache-2.0
"""srun beside the service, whose name leads to loopback there, as Debian's /etc/hosts has it."""

import os

import pytest

import netns
from harness import BIN
from marathon_service import Marathon
from slurm_cluster import run_shell


@pytest.mark.root
@pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")
def test_a_job_on_another_machine_reaches_srun(cluster):
    with netns.Network() as network:
        node = network.add()
        master = cluster.start_master(ip=netns.SUBNET + "1", allocation_interval="50ms")
        cluster.start_agent(master, prefix=node.prefix, ip=node.ip, hostname=node.ip,
                            resources="cpus:2;mem:2048;disk:100;ports:[31000-31010]")
        service = Marathon(cluster, master, http_address="0.0.0.0").start()
        environment = {"PATH": os.path.join(BIN, "slurm") + ":/usr/bin:/bin", "HOME": cluster.directory, "MESOS_MASTER": master.address,
                       "MESOS_SLURM_SERVICE": service.address}
        assert run_shell("srun -Q echo here", environment, cluster.directory, 20) == "here\n"
