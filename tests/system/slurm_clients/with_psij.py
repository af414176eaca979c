# SPDX-License-Identifier: Apache-2.0
"""A job on three nodes, one that fails, and one that is cancelled."""

import datetime
import pathlib

import psij
from psij.executors.batch.slurm import SlurmExecutorConfig

executor = psij.JobExecutor.get_instance("slurm", config=SlurmExecutorConfig(initial_queue_polling_delay=0, queue_polling_interval=1))


def submit(*words, nodes=1, **more):
    job = psij.Job(psij.JobSpec(executable=words[0], arguments=list(words[1:]), resources=psij.ResourceSpecV1(node_count=nodes),
                                attributes=psij.JobAttributes(queue_name="debug", duration=datetime.timedelta(minutes=20)), **more))
    executor.submit(job)
    return job


output = pathlib.Path("nodes").resolve()
jobs = [submit("/usr/bin/printenv", "SLURMD_NODENAME", nodes=3, launcher="srun", stdout_path=output), submit("/bin/false"),
        submit("/bin/sleep", "1000")]
jobs[2].cancel()
print([str(job.wait().state) for job in jobs], sorted(output.read_text(encoding="utf-8").split()))
