// SPDX-License-Identifier: Apache-2.0

#include "slurm/node.h"

int main(int argc, char **argv)
{
    (void)argc;
    (void)argv;
    return slurm_node_main();
}
