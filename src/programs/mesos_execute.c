// SPDX-License-Identifier: Apache-2.0

#include "cli/cli_config.h"
#include "execute/execute.h"

int main(int argc, char **argv)
{
    return cli_config_lend_tls() ? execute_main(argc, argv) : 1;
}
