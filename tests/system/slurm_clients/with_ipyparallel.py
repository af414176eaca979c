# SPDX-License-Identifier: Apache-2.0
"""Two engines as the tasks of one job."""

import os

import ipyparallel

with ipyparallel.Cluster(engines="slurm", n=2, controller_ip="127.0.0.1", controller_location="127.0.0.1", engine_timeout=600,
                         controller_args=["--usethreads", "--nodb"], profile_dir=os.getcwd(), log_level=40) as client:
    print(sorted(client[:].apply_sync(os.getenv, "SLURM_PROCID")))
