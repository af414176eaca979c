// SPDX-License-Identifier: Apache-2.0

#include "slurm/slurm.h"

int main(int argc, char **argv)
{
    return slurm_main(argc, argv);
}
