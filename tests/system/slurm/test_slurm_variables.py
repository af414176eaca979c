# SPDX-License-Identifier: Apache-2.0
"""All variables of jobs and steps, in Meseta and in Debian 13's Slurm."""

import os
import re
import time
from pathlib import Path

import pytest

from harness import PATIENCE, find_port
from lib import debian_slurm
from slurm_cluster import CPUS, MEMORY, SlurmCluster

# `show NAME` saves its variables. The jobs run one after the other, so each finds all GPUs free.
SCRIPT = r"""
cat >show <<'END'
#!/bin/sh
env -0 >"$1.$SLURM_ARRAY_TASK_ID.$SLURM_RESTART_COUNT.$SLURM_PROCID.env"
END
chmod +x show
umask 027
env -0 >login
drain() { while [ -n "$(squeue -h)" ]; do sleep 0.1; done; }
job() {
    name=$1; shift
    env -u STEP -u THEN sbatch -Q "$@" --wrap="./show $name; srun $STEP ./show $name-step; $THEN"
    drain
}
job plain
job nodes -N2 --ntasks-per-node=2
job tasks -N2 -n4 -J name
job cpus -n2 -c2 -N1
job memory --mem=300
job memory-per-cpu --mem-per-cpu=200 -c2
job time --time=10
job array --array=1-5:4%1
job gpus --gpus=2 -N1
job gres --gres=gpu:1
job gpus-per-node -N2 --gpus-per-node=2 --ntasks-per-node=2
job gpus-per-task -N2 -n4 --gpus-per-task=1 -c2
job exclusive --exclusive
job export --export=NONE
STEP='-N1 -n1 -c2 -J part' job part -N2 --ntasks-per-node=4
STEP=-n1 job one-task -N1 -n2 -c2
STEP='-n1 --exact' job exact -N1 -n4
STEP='-n1 --exclusive' job own-cpus -N1 -n2 -c2
THEN='[ -n "$SLURM_RESTART_COUNT" ] || { scontrol requeue $SLURM_JOB_ID; sleep 60; }' job requeued --requeue
srun -Q ./show srun; drain
srun -Q -N2 --ntasks-per-node=2 -c2 --mem=300 -t10 --gpus-per-node=1 ./show srun-nodes; drain
salloc -Q -N2 -n2 -c2 -t10 sh -c './show salloc; srun ./show salloc-step'; drain
"""

MISSING, EXTRA, OTHER = "only Slurm has it", "only Meseta has it", "the values differ"
# Each row has the kinds of difference, patterns for the variable and for the name given to `show`, and the reason.
DIFFERENCES = [
    ({MISSING}, "SLURM_SRUN_COMM_PORT|SLURM_STEP_LAUNCHER_PORT", ".*", "Slurm's libraries would connect there, and nothing listens."),
    ({MISSING}, "(I_MPI_)?HYDRA_.*|(OMPI|PRTE)_MCA_plm_slurm_args", ".*", "They make MPI use srun --external-launcher, which is unknown."),
    ({MISSING}, "SLURM_CONF|SLURMD_DEBUG|SRUN_DEBUG|SLURMD_TRES_BIND|SLURM_OOM_KILL_STEP", ".*", "These settings exist only in Slurm."),
    ({MISSING}, "SLURM_EXPORT_ENV|SLURM_GET_USER_ENV", "export.*", "Steps get the script's variables, whatever sbatch --export says."),
    ({MISSING, EXTRA, OTHER}, "(?!SLURM).*", "export.*", "The same, and the login shells are those of different systems."),
    ({EXTRA}, "MESOS_.*", ".*", "They are Meseta's own."),
    ({EXTRA}, "PMIX?_.*", ".*", "A step with several tasks has a PMI server without --mpi."),
    ({EXTRA}, "CUDA_DEVICE_ORDER|GPU_DEVICE_ORDINAL|ZE_AFFINITY_MASK", ".*", "The agent sets them for GPUs of any vendor."),
    ({EXTRA}, "HYDRA_ENV", ".*", "It keeps MPICH from giving the first node's GPUs to all ranks."),
    ({EXTRA}, "CUDA_VISIBLE_DEVICES", "(?!gpus|gres|srun-nodes).*", "An empty list keeps a job off the GPUs of others."),
    ({EXTRA}, "SLURM_GPUS_ON_NODE|SLURM_STEP_GPUS", "exclusive-step", "A step shares all GPUs of its job, also those from --exclusive."),
    ({EXTRA}, "SLURM_GPUS_PER_TASK", "gpus-per-task.*", "Slurm 22.05 sets it, and srun reads it."),
    ({EXTRA}, "SLURM_JOB_QOS", ".*", "Slurm sets it only with a database."),
    ({EXTRA}, "SLURM_JOB_(GPUS|.ID|USER|.*_TIME)|SLURM_MEM_PER_CPU|HOSTNAME|TMPDIR", "srun.*|salloc.*", "sbatch has them, too."),
    ({EXTRA, OTHER}, "SLURM_DISTRIBUTION", "srun|memory-per-cpu-step", "With one task, all values mean the same."),
    ({OTHER}, "SLURM_(.*_(PER|ON)_NODE|GTIDS|LOCALID|NODEID|TOPOLOGY_ADDR)|SLURMD_NODENAME", "tasks.*",
     "Meseta spreads tasks evenly, and Slurm fills the first node."),
]


def read_variables(path):
    return dict(pair.split("=", 1) for pair in path.read_text().split("\0") if pair)


def normalize(variables, folder, began):
    """Replaces what changes from run to run. A value of an unexpected form stays, and so shows as a difference."""
    job, start = variables["SLURM_JOB_ID"], int(variables.get("SLURM_JOB_START_TIME", 0))
    is_swapped = variables["SLURM_JOB_NODELIST"] in ("n2", "n[2,1]")

    def replace(name, value):
        if re.fullmatch("SLURM_JOB_?ID", name) and value == job:
            return "the job"
        if name == "SLURM_ARRAY_JOB_ID" and abs(int(value) - int(job)) <= 1:
            return "the array"
        if name.endswith(("_PID", "_PORT")) and value.isdigit():
            return "a number"
        if name == "SLURM_JOB_START_TIME" and began <= start <= time.time():
            return "the start"
        if name == "SLURM_JOB_END_TIME":
            return "%d minutes later" % round((int(value) - start) / 60)
        if is_swapped:
            value = re.sub(r"\bn([12])\b", lambda found: "n%d" % (3 - int(found[1])), value).replace("n[2,1]", "n[1-2]")
        value = re.sub(r"^127\.0\.0\.\d$", "an address", value.replace(str(folder), "the folder"))
        return "login" if value == os.uname().nodename else value

    return {name: replace(name, value) for name, value in variables.items()}


def read_added(folder, began):
    """Returns what each process has, and its submitter has not."""
    login = read_variables(folder / "login")
    return {path.stem: normalize({name: value for name, value in read_variables(path).items()
                                  if login.get(name) != value and name not in ("_", "SHLVL", "PWD", "OLDPWD")}, folder, began)
            for path in folder.glob("*.env")}


def run_in_meseta(cluster, folder):
    slurm = SlurmCluster(cluster, count=0)
    for i in 1, 2:
        ports = ",".join("%d-%d" % (port, port) for port in {find_port() for _ in range(3)})
        cluster.start_agent(slurm.master, ip="127.0.0.%d" % (i + 1), hostname="n%d" % i,
                            resources="cpus:%d;mem:%d;disk:1024;gpus:2;ports:[%s]" % (CPUS, MEMORY, ports))
    return slurm.shell("await '[ $(sinfo -h -N | wc -l) = 2 ]'; cd %s\n%s" % (folder, SCRIPT), timeout=120)


@pytest.mark.soak
@pytest.mark.root
def test_jobs_and_steps_have_the_variables_of_slurm(cluster):
    began = int(time.time())
    folders = [Path(cluster.path(name)) for name in ("in-slurm", "in-meseta")]
    for folder in folders:
        folder.mkdir()
    variables = {"PATH": "/usr/bin:/bin", "HOME": "/root", "USER": "root", "LANG": "C.UTF-8"}
    said = debian_slurm.run(SCRIPT, str(folders[0]), variables, 300 * PATIENCE) + run_in_meseta(cluster, folders[1])
    theirs, ours = (read_added(folder, began) for folder in folders)
    assert sorted(ours) == sorted(theirs) and "salloc-step...1" in ours, said
    unexplained, used = {}, set()
    for process in sorted(ours):
        for name in ours[process].keys() | theirs[process].keys():
            values = theirs[process].get(name), ours[process].get(name)
            if values[0] == values[1]:
                continue
            kind = EXTRA if values[0] is None else MISSING if values[1] is None else OTHER
            rows = {reason for kinds, names, processes, reason in DIFFERENCES
                    if kind in kinds and re.fullmatch(names, name) and re.fullmatch(processes, process.split(".")[0])}
            used |= rows
            if not rows:
                unexplained.setdefault("%s is %r in Slurm, and %r here" % (name, *values), []).append(process)
    assert not unexplained, "\n".join("%s: %s" % (what, " ".join(where)) for what, where in sorted(unexplained.items()))
    assert used == {row[-1] for row in DIFFERENCES}, "a difference is gone"
