// SPDX-License-Identifier: Apache-2.0
//
// Reads the host files that a job's options name, and reports bad options.

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "base/fd.h"
#include "base/mem.h"
#include "slurm/container.h"
#include "slurm/submit.h"

enum { HOST_FILE_SIZE_MAX = 560 * 1000 };

// Replaces the name of a file by the hosts in it.
static int read_host_file(struct slurm *s, const char *path, const char *option, struct error *err)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    int r = file_read(path, HOST_FILE_SIZE_MAX, &text, &size, err);
    if (r < 0)
        return error_wrap(err, r, "Cannot read the list of nodes");
    struct words lines = words_split(s->arena, text, '\n'), hosts = {.arena = s->arena};
    WORDS_FOREACH (&lines, line) {
        char *names = arena_strndup(s->arena, line, strcspn(line, "#"));
        for (char *at = names; (at = strpbrk(at, " \t\r")) != NULL;)
            *at = ',';
        struct words some;
        if ((r = slurm_hosts_parse(s->arena, names, &some, err)) < 0)
            return r;
        WORDS_FOREACH (&some, host)
            if (!words_has(&hosts, host))
                words_add(&hosts, host);
    }
    if (hosts.count == 0 && strcmp(option, "nodelist") == 0)
        return error_set(err, -EINVAL, "%s names no nodes", path);
    s->options.rank = INT_MAX;
    slurm_option_set(&s->options, option, words_join(&hosts, ","));
    return 0;
}

static int read_host_files(struct slurm *s, struct error *err)
{
    static const char *const lists[] = {"nodelist", "exclude"};
    const char *path = slurm_option(&s->options, "nodefile");
    int r = path != NULL ? read_host_file(s, path, "nodelist", err) : 0;
    for (size_t i = 0; i < ARRAY_COUNT(lists) && r == 0; i++) {
        path = slurm_option(&s->options, lists[i]);
        if (path != NULL && strchr(path, '/') != NULL)
            r = read_host_file(s, path, lists[i], err);
    }
    return r;
}

int slurm_take_options(struct slurm *s, bool is_silent, struct slurm_needs *ret_needs)
{
    struct error err;
    int r = read_host_files(s, &err);
    if (r == 0)
        r = slurm_read_needs(&s->options, s->now, ret_needs, &err);
    // The daemons of an mpiexec run on the nodes themselves, whatever the variables say.
    const struct words *command = &s->options.words;
    if (r == 0 && (command->count == 0 || !slurm_is_mpi_daemon(command->items[0])))
        r = slurm_container_read_options(&s->options, &s->environment, &ret_needs->container, &err);
    if (r == 0 && !is_silent)
        r = slurm_check_options(s, &err);
    if (r != 0) {
        slurm_say(s, "error: %s", err.text);
        return SLURM_BAD_OPTION;
    }
    for (size_t i = 0; i < ret_needs->hints.count && !is_silent; i++)
        slurm_say(s, "warning: --%s has no effect in Meseta", ret_needs->hints.items[i]);
    return 0;
}
