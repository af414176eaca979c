# SPDX-License-Identifier: Apache-2.0
"""Three agents, n1 to n3, with mesos-marathon, and a shell in which Slurm's commands lead to them."""

import os
import signal
import subprocess
import tempfile

from harness import BIN, PATIENCE, find_port, wait_for
from marathon_service import Marathon

CPUS, MEMORY = 4, 8192  # of each node

# What all scripts may use. Slurm's accounting calls a job "allocation" until it has its details.
PRELUDE = r"""
exec 2>&1
submit() { sbatch --parsable "$@"; }
await() { until eval "$1" >/dev/null 2>&1; do sleep 0.1; done; }
ended() { await "[ -z \"\$(squeue -h -j $1,$1)\" ] && sacct -nXP -j $1 -o JobName,End | grep -v ^allocation | grep -q '|2'"; }
states() { sacct -nXP -j $1 -o State,ExitCode; }
"""


def run_shell(script, environment, parent, timeout=60):
    """Returns all output of a bash script, which runs in a new folder."""
    folder = tempfile.mkdtemp(dir=parent)
    os.chmod(folder, 0o755)
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        process = subprocess.Popen(["bash", "-c", PRELUDE + script], cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=output,
                                   start_new_session=True)
        try:
            process.wait(timeout * PATIENCE)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            subprocess.run("echo Timed out; sacct -X; tail -n 30 *.out *.log", shell=True, cwd=folder, env=environment, stdout=output,
                           stderr=output, timeout=60, check=False)
        output.seek(0)
        return output.read()


class SlurmCluster:
    """With `are_apart`, each agent has its own hostname and knows those of the others. It also has its own /mnt, and /dev/shm, where the
    workers of a cancelled job leave their semaphores. That needs root."""

    def __init__(self, cluster, count=3, are_apart=False, login=None, headroom=None, **master_flags):
        self.cluster = cluster
        self.master = cluster.start_master(allocation_interval="50ms", **master_flags)
        self.service = Marathon(cluster, self.master, http_credentials=login, headroom=headroom).launch()
        with open(cluster.path("hosts"), "w", encoding="utf-8") as file:
            file.write("127.0.0.1 localhost\n" + "".join("127.0.0.%d n%d\n" % (i + 1, i) for i in range(1, count + 1)))
        self.agents = []
        for i in range(1, count + 1):
            apart = ["unshare", "--uts", "--mount", "sh", "-c",
                     'hostname n%d && mount --bind "$0" /etc/hosts && mount -t tmpfs shm /dev/shm && mount -t tmpfs own /mnt && exec "$@"' % i,
                     cluster.path("hosts")]
            ports = ",".join("%d-%d" % (port, port) for port in {find_port() for _ in range(3)})
            self.agents.append(cluster.start_agent(
                self.master, wait=False, prefix=apart if are_apart else (), ip="127.0.0.%d" % (i + 1), hostname="n%d" % i,
                resources="cpus:%d;mem:%d;disk:1024;ports:[%s]" % (CPUS, MEMORY, ports),
                attributes="partition:debug,short;features:fast,big" if i == 3 else "partition:debug"))
        for agent in self.agents:
            cluster.wait_registered(agent, self.master)
        wait_for(self.service.serves, what="mesos-marathon to serve")
        os.mkdir(cluster.path("home"))
        self.environment = {"PATH": os.path.join(BIN, "slurm") + ":/usr/bin:/bin", "MESOS_MASTER": self.master.address,
                            "HOME": cluster.path("home"), "USER": os.environ.get("USER", "root"), "LANG": "C.UTF-8",
                            **{name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}}
        if login:
            self.environment["MARATHON_HTTP_CREDENTIALS"] = login
        wait_for(lambda: self.shell("squeue -h") == "", what="the service to register")

    def shell(self, script, timeout=60, **variables):
        return run_shell(script, {**self.environment, **variables}, self.cluster.directory, timeout)
