// SPDX-License-Identifier: Apache-2.0
//
// mesos-swarm: simulated agents and frameworks against a real master.

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "api/api.h"
#include "base/flags.h"
#include "base/log.h"
#include "membership/membership_client.h"
#include "net/tls.h"
#include "replica/follow/master_list.h"
#include "swarm/swarm.h"

// The agents connect before any framework does, so the membership must be known at the start.
static int start_tls(const struct swarm_options *options, struct error *err)
{
    struct master_list masters;
    int r = 0;
    if (master_list_parse(options->master, &masters, NULL) == 0)
        r = membership_start_client(environ, masters.items, masters.count,
                                    options->principal != NULL, err);
    return r < 0 ? r : tls_start_client(environ, false, err);
}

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
    if (start_tls(&options, &err) < 0)
        fprintf(stderr, "%s\n", err.text);
    else
        status = swarm_run(&options);
    swarm_options_free(&options);
    return status;
}
