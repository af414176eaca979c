# SPDX-License-Identifier: Apache-2.0
"""A job that has a child."""

from toil.common import Toil
from toil.job import Job

NEEDS = {"memory": "500M", "cores": 1, "disk": "10M"}


def child(number):
    import os
    return number + 1, "SLURM_JOB_ID" in os.environ


def root(job):
    return job.addChildFn(child, 41, **{**NEEDS, "cores": 2}).rv()


if __name__ == "__main__":
    with Toil(Job.Runner.getDefaultArgumentParser().parse_args()) as toil:
        print(toil.start(Job.wrapJobFn(root, **NEEDS)))
