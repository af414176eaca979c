// SPDX-License-Identifier: Apache-2.0

#include "cli/cli_groups.h"

int main(int argc, char **argv)
{
    return cli_main(cli_all_groups, argc, argv);
}
