#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# shellcheck disable=SC2086
#SBATCH --nodes=2 --mem=2G
head=$(scontrol show hostnames $SLURM_JOB_NODELIST | head -n1)
srun torchrun --nnodes 2 --rdzv_backend c10d --rdzv_endpoint $head:29500 ddp.py
