# SPDX-License-Identifier: Apache-2.0
"""Two workers come, compute and go."""

import socket

from dask.distributed import Client
from dask_jobqueue import SLURMCluster

if __name__ == "__main__":
    with SLURMCluster(cores=1, memory="1GB", job_extra_directives=["--gpus=1"]) as cluster, Client(cluster) as client:
        cluster.scale(2)
        client.wait_for_workers(2)
        print(client.submit(sum, client.map(abs, range(-4, 0))).result(), "on", *client.run(socket.gethostname).values())
