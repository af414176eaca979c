// SPDX-License-Identifier: Apache-2.0
//
// Parses the hostfiles of MPICH and Open MPI.

#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "mpirun/mpirun.h"

enum { HOST_RANKS_MAX = 1000000, HOSTS_MAX = 10000 };

static int parse_ranks(const char *text, unsigned line, int64_t *ret_ranks, struct error *err)
{
    int r = text_parse_i64(text, ret_ranks, NULL);
    if (r < 0 || *ret_ranks < 1 || *ret_ranks > HOST_RANKS_MAX) {
        return error_set(err, -EINVAL, "line %u: '%.60s' is no number of ranks between 1 and %d",
                         line, text, HOST_RANKS_MAX);
    }
    return 0;
}

// Parses "host", "host:4" or "[::1]:4". An IPv6 address without brackets cannot have a count.
static int parse_host(char *word, unsigned line, int64_t *ret_ranks, struct error *err)
{
    char *colon = strrchr(word, ':');
    *ret_ranks = 0;
    if (colon == NULL || (word[0] != '[' && strchr(word, ':') != colon) ||
        (word[0] == '[' && colon[-1] != ']')) {
        return 0;
    }
    *colon = '\0';
    return parse_ranks(colon + 1, line, ret_ranks, err);
}

static int parse_line(char *text, unsigned line, struct mpirun_host *ret_host, struct error *err)
{
    char *save = NULL;
    char *word = strtok_r(text, " \t\r", &save);
    int64_t ranks = 0;
    int r = parse_host(word, line, &ranks, err);
    size_t size = strlen(word);
    if (r == 0 && word[0] == '[' && word[size - 1] == ']') {
        word[size - 1] = '\0';
        word++;
    }
    if (r == 0 && word[0] == '\0')
        r = error_set(err, -EINVAL, "line %u: there is no host", line);
    *ret_host = (struct mpirun_host){.name = word};
    for (word = strtok_r(NULL, " \t\r", &save); r == 0 && word != NULL;
         word = strtok_r(NULL, " \t\r", &save)) {
        // max_slots is checked but ignored: here `slots` is already the maximum.
        int64_t most;
        if (text_starts_with(word, "slots="))
            r = parse_ranks(word + strlen("slots="), line, &ranks, err);
        else if (text_starts_with(word, "max_slots=") || text_starts_with(word, "max-slots="))
            r = parse_ranks(word + strlen("max_slots="), line, &most, err);
        else
            r = error_set(err, -EINVAL, "line %u: '%.60s' is not 'slots=N'", line, word);
    }
    ret_host->ranks = ranks;
    return r;
}

int mpirun_hostfile_parse(const char *text, struct arena *arena, struct mpirun_host **ret_hosts,
                          size_t *ret_count, struct error *err)
{
    size_t line_count = 1;
    for (const char *at = text; *at != '\0'; at++)
        line_count += *at == '\n';
    if (line_count > HOSTS_MAX)
        return error_set(err, -E2BIG, "it has more than %d lines", HOSTS_MAX);
    struct mpirun_host *hosts = arena_calloc(arena, line_count, sizeof(*hosts));
    size_t count = 0;
    char *copy = arena_strdup(arena, text);
    unsigned line = 0;
    for (char *next; copy != NULL; copy = next) {
        next = strchr(copy, '\n');
        if (next != NULL)
            *next++ = '\0';
        line++;
        copy[strcspn(copy, "#")] = '\0';
        if (copy[strspn(copy, " \t\r")] == '\0')
            continue;
        struct mpirun_host host;
        int r = parse_line(copy, line, &host, err);
        if (r < 0)
            return r;
        size_t i = 0;
        while (i < count && strcmp(hosts[i].name, host.name) != 0)
            i++;
        if (i == count)
            hosts[count++] = host;
        else // a repeated line without a count adds one rank
            hosts[i].ranks =
                (hosts[i].ranks > 0 ? hosts[i].ranks : 1) + (host.ranks > 0 ? host.ranks : 1);
    }
    if (count == 0)
        return error_set(err, -EINVAL, "it names no host");
    *ret_hosts = hosts;
    *ret_count = count;
    return 0;
}
