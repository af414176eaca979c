# SPDX-License-Identifier: Apache-2.0
"""Debian's Slurm on loopback, from the files that fetch-slurm has unpacked: the reference for our commands. It needs root."""

import glob
import os
import socket
import subprocess

from harness import find_port, wait_for

ROOT = os.path.realpath(os.path.join(os.path.dirname(__file__), "..", "..", ".venv-slurm", "real-slurm"))

SHARED = """
AuthType=auth/munge
AuthInfo=socket={folder}/munge.sock
PluginDir={plugins}
SlurmUser=root
"""

ACCOUNTING = """
DbdHost=localhost
DbdAddr=127.0.0.1
DbdPort={accounting_port}
CommunicationParameters=NoInAddrAny
PidFile={folder}/slurmdbd.pid
StorageType=accounting_storage/mysql
StorageHost=127.0.0.1
StoragePort={database_port}
StorageUser=root
"""

CLUSTER = """
ClusterName=mesos
SlurmctldHost={host}(127.0.0.1)
SlurmctldPort={controller_port}
CommunicationParameters=NoInAddrAny,NoCtldInAddrAny
SlurmdUser=root
StateSaveLocation={folder}/state
SlurmdSpoolDir={folder}/spool-%n
SlurmctldPidFile={folder}/slurmctld.pid
SlurmdPidFile={folder}/slurmd-%n.pid
MailProg=/bin/true
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
MpiDefault=none
ReturnToService=2
SelectType=select/cons_tres
SelectTypeParameters=CR_Core_Memory
DefMemPerCPU=1024
AccountingStorageType=accounting_storage/slurmdbd
AccountingStorageHost=localhost
AccountingStoragePort={accounting_port}
AccountingStoragePass={folder}/munge.sock
SlurmdParameters=config_overrides
PartitionName=batch Nodes=ALL Default=YES MaxTime=INFINITE State=UP
"""


class RealSlurm:
    """A controller, its accounting, and the nodes n1, n2 and so on. `environment` is what its commands need."""

    def __init__(self, folder, nodes, cpus, memory, settings=""):
        assert os.path.exists(ROOT + "/usr/sbin/slurmd"), "Debian's Slurm is not in %s; `make soak` and `make bench` fetch it" % ROOT
        self.folder, self.processes = folder, []
        self.nodes = ["n%d" % (i + 1) for i in range(nodes)]
        os.makedirs(folder + "/state")
        (plugins,) = glob.glob(ROOT + "/usr/lib/*/slurm-wlm")
        self.environment = {"PATH": "%s/usr/bin:%s/usr/sbin:%s" % (ROOT, ROOT, os.environ["PATH"]), "SLURM_CONF": folder + "/slurm.conf",
                            "LD_LIBRARY_PATH": "%s:%s" % (plugins, os.path.dirname(plugins))}
        self.values = {"folder": folder, "plugins": plugins, "host": socket.gethostname().split(".")[0], "database_port": find_port(),
                       "accounting_port": find_port(), "controller_port": find_port()}
        for node in self.nodes:
            settings += "\nNodeName=%s NodeHostname={host} NodeAddr=127.0.0.1 Port=%d CPUs=%d RealMemory=%d\n" % (
                node, find_port(), cpus, memory)
        self.write("slurmdbd.conf", (SHARED + ACCOUNTING).format(**self.values).encode())
        self.write("slurm.conf", (SHARED + settings + CLUSTER).format(**self.values).encode())
        self.write("munge.key", os.urandom(128))

    def write(self, name, data):
        with open(os.open(os.path.join(self.folder, name), os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            file.write(data)

    def run(self, *words):
        return subprocess.run(words, env={**os.environ, **self.environment}, capture_output=True, text=True, timeout=120, check=False)

    def start(self, *words):
        with open(os.path.join(self.folder, words[0] + ".log"), "ab") as log:
            self.processes.append(subprocess.Popen(words, env={**os.environ, **self.environment}, cwd=self.folder,
                                                   stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def start_all(self):
        folder = self.folder
        self.start("munged", "--foreground", "--force", "--key-file=%s/munge.key" % folder, "--socket=%s/munge.sock" % folder,
                   "--pid-file=%s/munged.pid" % folder, "--seed-file=%s/munge.seed" % folder)
        database = ["--no-defaults", "--user=root", "--basedir=%s/usr" % ROOT, "--datadir=%s/database" % folder]
        made = self.run("mariadb-install-db", *database, "--auth-root-authentication-method=normal", "--skip-test-db", "--force")
        assert made.returncode == 0, made.stdout + made.stderr
        self.start("mariadbd", *database, "--socket=%s/database.sock" % folder, "--bind-address=127.0.0.1",
                   "--port=%d" % self.values["database_port"], "--innodb-flush-log-at-trx-commit=0")
        wait_for(lambda: self.run("mariadb", "--no-defaults", "-S", folder + "/database.sock", "-e", "select 1").returncode == 0,
                 60, "MariaDB")
        self.start("slurmdbd", "-D")
        wait_for(lambda: self.run("sacctmgr", "-n", "list", "cluster").returncode == 0, 60, "slurmdbd")
        self.run("sacctmgr", "-i", "add", "cluster", "mesos")
        self.start("slurmctld", "-D")
        for node in self.nodes:
            self.start("slurmd", "-D", "-N", node, "-d", ROOT + "/usr/sbin/slurmstepd")
        wait_for(lambda: self.run("sinfo", "-h", "-N", "-o", "%t").stdout.split() == ["idle"] * len(self.nodes), 60, "Slurm's nodes")

    def __enter__(self):
        try:
            self.start_all()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *exception):
        for process in reversed(self.processes):
            process.terminate()
            try:
                process.wait(20)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
