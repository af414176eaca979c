// SPDX-License-Identifier: Apache-2.0

#include "cli/cli_config.h"
#include "mpirun/mpirun.h"

int main(int argc, char **argv)
{
    cli_config_lend_tls();
    return mpirun_main(argc, argv);
}
