// SPDX-License-Identifier: Apache-2.0
//
// mesos-swarm: simulated agents and frameworks against a real master.

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "api/api.h"
#include "base/flags.h"
#include "base/log.h"
#include "net/tls.h"
#include "swarm/swarm.h"

int main(int argc, char **argv)
{
    struct swarm_options options = {0};
    struct error err = {0};
    setvbuf(stderr, NULL, _IOLBF, 0);
    int r = swarm_options_parse(&options, argc, argv, &err);
    if (r == FLAGS_HELP) {
        AUTO_BUF struct buf help = BUF_INIT;
        swarm_options_put_help(&help);
        fputs(help.data, stdout);
        return EXIT_SUCCESS;
    }
    if (r == FLAGS_VERSION) {
        fputs(VERSION_LINE, stdout);
        return EXIT_SUCCESS;
    }
    if (r < 0) {
        fprintf(stderr, "%s\nSee mesos-swarm --help\n", err.text);
        return EXIT_FAILURE;
    }
    env_log_print_warnings();
    int status = EXIT_FAILURE;
    if (tls_start_client(environ, false, &err) < 0)
        fprintf(stderr, "%s\n", err.text);
    else
        status = swarm_run(&options);
    swarm_options_free(&options);
    return status;
}
