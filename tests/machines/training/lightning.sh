#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#SBATCH --gpus=1 --mem=2G --time=3 --signal=SIGUSR1@60
srun python with_lightning.py
