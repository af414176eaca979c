# SPDX-License-Identifier: Apache-2.0
"""Jobs work behind a firewall that opens only the manual's ports, and a port that is blocked is named."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

import netns
from harness import BIN
from marathon_service import Marathon
from slurm_cluster import run_shell

TESTS = Path(__file__).resolve().parents[1]
PATH = "/usr/bin:/bin:/usr/sbin:/sbin"
LOGIN, TASK_PORTS, LAUNCH_PORTS = netns.SUBNET + "1", "31000:32000", "56000:60999"
pytestmark = [pytest.mark.root, pytest.mark.skipif(not netns.is_possible() or not shutil.which("iptables-restore", path=PATH),
                                                   reason="needs network namespaces and iptables")]


class Site:
    """A login node with the master and the service, and the nodes n1 and n2. Their kernels choose no port of the range by chance."""

    def __init__(self, cluster, network, **flags):
        self.cluster, self.nodes = cluster, [network.add(), network.add()]
        hosts = Path(cluster.path("hosts"))
        hosts.write_text(f"127.0.0.1 localhost\n{LOGIN} login\n{self.nodes[0].ip} n1\n{self.nodes[1].ip} n2\n", encoding="ascii")
        self.master = cluster.start_master(ip=LOGIN, allocation_interval="50ms", **flags)
        service = Marathon(cluster, self.master, http_address="0.0.0.0", **flags).start()
        self.daemon_ports = [daemon.address.rpartition(":")[2] for daemon in (self.master, service)]
        for name, node in zip(["n1", "n2"], self.nodes, strict=True):
            apart = ["unshare", "--uts", "--mount", "sh", "-c", f'hostname {name} && mount --bind "$0" /etc/hosts && exec "$@"', str(hosts)]
            agent = cluster.start_agent(self.master, prefix=node.prefix + apart, ip=node.ip, hostname=name,
                                        resources="cpus:2;mem:4096;disk:100;ports:[31000-32000]")
            self.daemon_ports.append(agent.address.rpartition(":")[2])
        for prefix in [], *(node.prefix for node in self.nodes):
            subprocess.run([*prefix, "sh", "-c", "echo 33000 50000 > /proc/sys/net/ipv4/ip_local_port_range"], check=True)
        self.environment = {"PATH": f"{BIN}/slurm:{BIN}:{PATH}", "HOME": cluster.directory, "MESOS_MASTER": self.master.address,
                            "MESOS_SLURM_SERVICE": service.address, "OMPI_MCA_btl": "self,tcp", "OMPI_MCA_pml": "ob1",
                            "OMPI_MCA_mpi_yield_when_idle": "1", "UCX_TLS": "self,tcp", "UCX_NET_DEVICES": "eth0",
                            **{name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}}

    def allow(self, *ranges, action="DROP"):
        rules = ["*filter", "-A INPUT -i lo -j ACCEPT",
                 *(f"-A INPUT -p tcp --dport {ports} -j ACCEPT" for ports in [*self.daemon_ports, *ranges]),
                 f"-A INPUT -p tcp --syn -j {action}", "COMMIT", ""]
        for prefix in [], *(node.prefix for node in self.nodes):
            subprocess.run([*prefix, shutil.which("iptables-restore", path=PATH)], input="\n".join(rules), text=True, check=True)

    def shell(self, script):
        return run_shell(script, self.environment, self.cluster.directory)


@pytest.fixture
def site(cluster):
    with netns.Network() as network:
        yield Site(cluster, network)


@pytest.fixture
def set_site(cluster):
    """Its daemons have a range of their own."""
    with netns.Network() as network:
        yield Site(cluster, network, launch_ports="20000-20999")


def test_the_manual_lists_these_ranges():
    table = (TESTS.parents[1] / "docs/admin/production.md").read_text(encoding="utf-8")
    assert all(ports.replace(":", " to ") in table for ports in (TASK_PORTS, LAUNCH_PORTS))


def test_srun_and_salloc(site):
    site.allow(TASK_PORTS, LAUNCH_PORTS)
    assert site.shell("srun -Q -N2 hostname | sort | xargs; salloc -Q -N2 srun hostname | sort | xargs") == "n1 n2\n" * 2
    site.allow(TASK_PORTS, "20000:20001")
    assert site.shell("MESOS_LAUNCH_PORTS=20000-20001 srun -Q -w n2 hostname") == "n2\n"
    assert "MESOS_LAUNCH_PORTS takes" in site.shell("MESOS_LAUNCH_PORTS=80 sbatch --wrap=true")


@pytest.mark.parametrize("kind", ["mpich", "openmpi"])
def test_mpi(set_site, kind):
    if not shutil.which("mpicc." + kind):
        pytest.skip("needs " + kind)
    set_site.allow(TASK_PORTS, "20000:20999")
    # MPICH may hang in MPI_Finalize over TCP, so the ranks are killed before it.
    output = set_site.shell(f"""mpicc.{kind} -o program {TESTS}/mpi_program.c
        export OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
        try() {{ "$@" pause > out 2>&1 & await "grep ^sum out || ! kill -0 $!"; grep ^sum out || cat out; kill $!; wait; rm out; }}
        try srun -Q -N2 ./program
        try srun -Q -N2 {"env" if kind == "mpich" else "--export=NONE"} ./program
        try mesos-mpirun --master=$MESOS_MASTER -n 2 --ranks_per_host=1 ./program
        job=$(submit -N2 -n2 -o out --wrap='mpirun.{kind} ./program pause'); await 'grep ^sum out'; scancel $job; grep ^sum out""")
    assert output == "sum 1 ring 1\n" * 4


def test_blocked_ports_are_named(site):
    site.allow(TASK_PORTS, action="REJECT")
    output = site.shell("srun -w n2 true")
    assert re.search(rf"error: n2 cannot connect to {LOGIN} port (5[6-9]|60)\d\d\d: Connection refused. A firewall", output)
    assert "use `mesos job submit --copy=DIR` and `mesos job ssh`, or run srun on a login node" in output
    if shutil.which("mpiexec.mpich"):
        output = site.shell("mesos-mpirun --master=$MESOS_MASTER --mpi=mpich -n 1 true")
        assert re.search(rf"n\d could not connect to {LOGIN} port \d+; a firewall", output)
    site.allow()
    # These wait at the same time. The last job stands for any program that connects to a port of MPI.
    output = site.shell(f"""srun -Q -c1 --mem=64 -w n1 true > srun.out 2>&1 &
        sbatch -Q -W -N2 --mem=64 -o step.out --wrap='srun true' > /dev/null; wait; cat srun.out step.out
        job=$(submit -N2 --mem=64 -o rank.out --wrap='bash -c "echo > /dev/tcp/{LOGIN}/56007"')
        await 'grep firewall rank.out'; scancel $job; cat rank.out""")
    assert re.search(rf"n1 cannot connect to {LOGIN} port \d+: Connection timed out", output)
    assert re.search(r"n\d cannot connect to n\d at 10.77.0.\d port 3\d{4}: Connection timed out. A firewall", output)
    assert re.search(rf"n\d gets no response from {LOGIN} port 56007. MPI needs the TCP ports 56000-60999", output)
