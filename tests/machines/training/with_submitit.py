# SPDX-License-Identifier: Apache-2.0
"""with_submitit.py MINUTES [QOS]: a training that goes on until it is interrupted, and ends after it has resumed from its checkpoint."""

import pathlib
import socket
import sys
import time

import submitit


class Training:
    def __init__(self):
        self.nodes = []

    def __call__(self):
        self.nodes.append(socket.gethostname())
        if len(self.nodes) == 1:
            pathlib.Path("training").touch()
            time.sleep(8 * 3600)
        return self.nodes

    def checkpoint(self):
        return submitit.helpers.DelayedSubmission(self)


executor = submitit.AutoExecutor(folder="logs")
executor.update_parameters(timeout_min=int(sys.argv[1]), gpus_per_node=2)
if sys.argv[2:]:
    executor.update_parameters(slurm_qos=sys.argv[2])
print("trained on", *executor.submit(Training()).result())
