// SPDX-License-Identifier: Apache-2.0

#include "execute/execute.h"
#include "remote/cli_config.h"

int main(int argc, char **argv)
{
    return cli_config_lend_tls() ? execute_main(argc, argv) : 1;
}
