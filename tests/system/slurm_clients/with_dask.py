# SPDX-License-Identifier: Apache-2.0
"""A worker comes, computes and goes."""

import os

from dask.distributed import Client
from dask_jobqueue import SLURMCluster

if __name__ == "__main__":
    with SLURMCluster(cores=1, processes=1, memory="1GB", queue="debug", account="main", walltime="00:20:00", interface="lo", nanny=False,
                      local_directory=os.getcwd(), worker_extra_args=["--no-dashboard"],
                      scheduler_options={"dashboard": False, "dashboard_address": "127.0.0.1:0"}) as cluster, Client(cluster) as client:
        cluster.scale(1)
        client.wait_for_workers(1)
        print(sum(client.gather(client.map(abs, range(-4, 0)))), client.submit(os.getenv, "SLURM_JOB_NAME").result())
