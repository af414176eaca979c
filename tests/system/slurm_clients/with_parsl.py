# SPDX-License-Identifier: Apache-2.0
"""A block of two nodes, whose workers srun starts."""

import parsl
from parsl.executors import HighThroughputExecutor
from parsl.launchers import SrunLauncher
from parsl.providers import SlurmProvider


@parsl.python_app
def double(x):
    import os
    return 2 * x, os.environ["SLURM_STEP_NUM_NODES"]


if __name__ == "__main__":
    provider = SlurmProvider(partition="debug", account="main", nodes_per_block=2, init_blocks=1, max_blocks=1, mem_per_node=1,
                             cores_per_node=1, walltime="00:20:00", exclusive=False, launcher=SrunLauncher(), cmd_timeout=120)
    executor = HighThroughputExecutor(address="127.0.0.1", max_workers_per_node=1, provider=provider)
    with parsl.load(parsl.Config(executors=[executor], strategy_period=0.5)):
        print(double(21).result(), [status.state.name for status in provider.status(list(provider.resources))])
