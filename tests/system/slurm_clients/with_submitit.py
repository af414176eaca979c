# SPDX-License-Identifier: Apache-2.0
"""A function, a failure, an array, tasks on three nodes, a checkpoint with a requeue, and a cancelled job."""

import os
import pathlib
import time

import submitit


class Resumes:
    def __call__(self):
        if "SLURM_RESTART_COUNT" not in os.environ:
            pathlib.Path("running").touch()
            time.sleep(1000)
        return "resumed"

    def checkpoint(self):
        return submitit.helpers.DelayedSubmission(self)


def fail():
    raise ValueError("bad thing")


executor = submitit.AutoExecutor(folder="log_%j", cluster="slurm")
executor.update_parameters(timeout_min=20, slurm_partition="debug", mem_gb=1, slurm_array_parallelism=2)
resumes, failing = executor.submit(Resumes()), executor.submit(fail)
array = executor.map_array(pow, [1, 2, 3], [2, 2, 2])
executor.update_parameters(nodes=3)
spread = executor.submit(lambda: (submitit.JobEnvironment().global_rank, os.environ["SLURMD_NODENAME"]))
executor.update_parameters(nodes=1, slurm_additional_parameters={"hold": True})
held = executor.submit(fail)
held.cancel()
while not os.path.exists("running"):
    time.sleep(0.1)
resumes._interrupt(timeout=False)  # as submitit's own documents show a preemption
print([job.result() for job in array], "bad thing" in str(failing.exception()), resumes.result())
print(sorted(rank for rank, _ in spread.results()), sorted(node for _, node in spread.results()))
print(held.get_info()["State"].split()[0])
