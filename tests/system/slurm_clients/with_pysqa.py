# SPDX-License-Identifier: Apache-2.0
"""A job, one that waits for it, and their end."""

import os
import time

from pysqa import QueueAdapter

queue = QueueAdapter(queue_type="SLURM")
common = {"working_directory": os.getcwd(), "cores": 1, "partition": "debug", "job_name": "pysqa"}
first = queue.submit_job(memory_max=1, run_time_max=1200, command="touch up; until [ -e go ]; do sleep 0.1; done", **common)
second = queue.submit_job(dependency_list=[str(first)], command="true", **common)
while not os.path.exists("up"):
    time.sleep(0.1)
print(queue.get_status_of_jobs([first, second]))
queue.delete_job(process_id=second)
open("go", "w", encoding="utf-8").close()
while queue.get_status_of_job(process_id=first) is not None:
    time.sleep(0.2)
print(queue.get_status_of_job(process_id=second))
