# SPDX-License-Identifier: Apache-2.0
"""A sweep of Hydra, by its launcher for submitit. The folder of each job's output is named after a number that sbatch has yet to give."""

import os

import hydra


@hydra.main(version_base=None)
def train(settings):
    with open("result-%d" % settings.x, "w", encoding="utf-8") as file:
        print(settings.x ** 2, os.environ["SLURM_ARRAY_TASK_ID"], file=file)


if __name__ == "__main__":
    train()
