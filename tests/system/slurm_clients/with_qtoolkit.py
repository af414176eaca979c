# SPDX-License-Identifier: Apache-2.0
"""A job that fails, and one that is listed and cancelled."""

import os
import time

from qtoolkit.core.data_objects import ProcessPlacement, QResources
from qtoolkit.host.local import LocalHost
from qtoolkit.io.slurm import SlurmIO
from qtoolkit.manager import QueueManager

manager = QueueManager(SlurmIO(), LocalHost())
needs = QResources(queue_name="debug", job_name="qtoolkit", memory_per_thread=100, nodes=1, processes_per_node=1, time_limit=1200,
                   output_filepath="q.out", error_filepath="q.err", process_placement=ProcessPlacement.EVENLY_DISTRIBUTED)
failing, long = [manager.submit(command, options=needs, work_dir=os.getcwd(), script_fname="%d.sh" % len(command)).job_id
                 for command in ("exit 4", "sleep 1000")]


def wait(job, state):
    while manager.get_job(job).sub_state.name != state:
        time.sleep(0.2)


wait(failing, "FAILED")
wait(long, "RUNNING")
print([(job.name, job.info.memory_per_cpu, job.info.time_limit) for job in manager.get_jobs_list(jobs=[failing, long])])
print(manager.cancel(long).status.name)
wait(long, "CANCELLED")
