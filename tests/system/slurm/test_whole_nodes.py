# SPDX-License-Identifier: Apache-2.0
"""Jobs for whole nodes, while an app runs on each node as the ingress does. Nodes have 4 CPUs, and keep no headroom."""

import json

from harness import BIN
from slurm_cluster import MEMORY, SlurmCluster

PROXY = {"id": "proxy", "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 100, "constraints": [["hostname", "UNIQUE"]]}
SHOW = "--wrap='echo $SLURM_CPUS_ON_NODE $SLURM_MEM_PER_NODE'"


def run(cluster, instances, script):
    slurm = SlurmCluster(cluster, 2, headroom=0)
    deploy = f"echo '{json.dumps({**PROXY, 'instances': instances})}' | mesos app deploy - --wait --watch=0 >log 2>&1 || cat log\n"
    return slurm.shell(deploy + script, 60, PATH=slurm.environment["PATH"] + ":" + BIN).splitlines()


def test_they_take_what_apps_leave(cluster):
    said = run(cluster, 2, f"""
        sbatch -Q -W -o out -N2 --exclusive --mem=0 {SHOW} 2>log; cat out
        sbatch -Q -W -o out --mem=0 {SHOW} 2>log; cat out
        sbatch -Q -W -o out -n4 --wrap='echo $SLURM_JOB_NUM_NODES'; cat out
        submit -c4 --wrap=true >log""")
    assert said[:3] == [f"3 {MEMORY - 100}", f"1 {MEMORY - 100}", "2"]
    assert "apps leave it too few" in said[3]


def test_apps_leave_each_node_another_size(cluster):
    assert run(cluster, 2, f"""
        echo '{{"id": "db", "cmd": "exec sleep 1000", "cpus": 1}}' | mesos app deploy - --wait --watch=0 >log 2>&1
        for nodes in 1 2; do sbatch -Q -W -o out -N$nodes --exclusive {SHOW} 2>log; cut -d' ' -f1 out; done""") == ["3", "2"]


def test_a_node_without_apps_is_taken_whole(cluster):
    assert run(cluster, 1, f"sbatch -Q -W -o out --exclusive --mem=0 {SHOW}; cat out") == [f"4 {MEMORY}"]
