// SPDX-License-Identifier: Apache-2.0
//
// mesos-slurm-container: starts a task of sbatch or srun in an image (src/tools/slurm/container.h).

#include "slurm/container.h"

int main(int argc, char **argv)
{
    return slurm_container_main(argc, argv);
}
