// SPDX-License-Identifier: Apache-2.0

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "env/env.h"
#include "mpirun/mpirun.h"

enum { HOSTFILE_SIZE_MAX = 4 * 1024 * 1024 };

// The number of ranks is -n, or else the hostfile's total. A larger -n than the hostfile allows is
// an error, because the job would wait forever.
static int count_ranks(const struct mpirun_options *o, const struct mpirun_host *hosts,
                       size_t host_count, int64_t *ret_ranks, struct error *err)
{
    int64_t sum = 0;
    bool is_limited = host_count > 0;
    for (size_t i = 0; i < host_count; i++) {
        sum += hosts[i].ranks > 0 ? hosts[i].ranks : 1;
        is_limited = is_limited && hosts[i].ranks > 0;
    }
    if (is_limited && o->n > sum) {
        return error_set(err, -EINVAL, "-n asks for %lld ranks, and --hostfile=%s has %lld",
                         (long long)o->n, o->hostfile, (long long)sum);
    }
    *ret_ranks = o->n > 0 ? o->n : sum;
    return 0;
}

static int prepare_and_run(const struct mpirun_options *options, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct mpirun_host *hosts = NULL;
    size_t host_count = 0;
    struct mpirun_files files;
    struct mpirun_mpi mpi = {0};
    int64_t ranks = 0;
    if (options->hostfile != NULL) {
        AUTO_FREE char *text = NULL;
        int r = text_file_read_whole(options->hostfile, HOSTFILE_SIZE_MAX, &text, err);
        if (r == 0)
            r = mpirun_hostfile_parse(text, arena, &hosts, &host_count, err);
        if (r < 0)
            return error_wrap(err, r, "--hostfile=%s", options->hostfile);
    }
    int r = count_ranks(options, hosts, host_count, &ranks, err);
    if (r == 0)
        r = mpirun_files_find(options, arena, &files, err);
    if (r == 0)
        r = mpirun_mpi_find(options, &mpi, err);
    if (r < 0)
        return r;
    int status = mpirun_run(options, &mpi, hosts, host_count, ranks, &files);
    mem_free(mpi.mpiexec);
    return status;
}

int mpirun_main(int argc, char **argv)
{
    if (text_ends_with(argv[0], "/" MPIRUN_LAUNCHER_NAME))
        return mpirun_launcher_main(argv[0], argc, argv);
    struct mpirun_options options = {0};
    struct error err = {0};
    int r = mpirun_options_parse(argc, argv, &options, &err);
    if (r == FLAGS_HELP) {
        AUTO_BUF struct buf help = BUF_INIT;
        flags_put_help(&mpirun_flag_table, 1, "mesos-mpirun", &help);
        const char *rest = strchr(help.data, '\n');
        printf("Usage: mesos-mpirun [options] [-- [options of mpiexec]] PROGRAM [ARGUMENTS]\n%s",
               rest != NULL ? rest + 1 : "");
        return EXIT_SUCCESS;
    }
    if (r == FLAGS_VERSION) {
        fputs(VERSION_LINE, stdout);
        return EXIT_SUCCESS;
    }
    if (r == 0) {
        env_log_print_warnings();
        r = prepare_and_run(&options, &err);
    }
    if (r < 0)
        fprintf(stderr, "mesos-mpirun: %s\nSee mesos-mpirun --help\n", err.text);
    mpirun_options_free(&options);
    return r < 0 ? EXIT_FAILURE : r;
}
