// SPDX-License-Identifier: Apache-2.0
//
// Whether a job's variables name its nodes, or give their addresses. An agent's host is its address
// unless DNS has a name for that. Launch scripts compare $(hostname) with the list of nodes, and
// connect to its first entry. So the list has the names if each of them leads to its node.

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/host.h"
#include "base/text.h"
#include "env/program.h"
#include "model/node_name.h"
#include "slurm/node.h"

#define LOOKUP_NS (5 * NS_PER_S)

// This program is static, so it has no name service of its own. getent prints "ADDRESS TYPE", with
// the canonical name after a key's first line. It fails if a key is unknown.
static bool resolve(const struct node *node, const struct words *names, const struct words *ips)
{
    struct words args = words_split(node->arena, "/usr/bin/getent ahostsv4 --", ' ');
    WORDS_FOREACH (names, name)
        words_add(&args, name);
    const struct program_order order = {.arguments = args.items, .timeout_ns = LOOKUP_NS};
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    if (program_run(&order, &result, NULL) < 0 || result.end != PROGRAM_SUCCEEDED)
        return false;
    struct words lines = words_split(node->arena, result.output, '\n');
    size_t count = 0;
    WORDS_FOREACH (&lines, line) {
        struct words fields = words_split(node->arena, line, ' ');
        if (fields.count < 3)
            continue;
        // Debian gives a machine's own name the address 127.0.1.1.
        bool is_own = count == node->rank && host_is_loopback(fields.items[0]);
        if (count == ips->count || (!is_own && strcmp(fields.items[0], ips->items[count]) != 0))
            return false;
        count++;
    }
    return count == names->count;
}

struct words node_choose_hosts(const struct node *node)
{
    struct words hosts = words_split(node->arena, getenv("MESOS_JOB_HOSTS"), ',');
    struct words names = words_split(node->arena, getenv("MESOS_JOB_NODE_NAMES"), ',');
    struct words ips = words_split(node->arena, getenv("MESOS_JOB_IPS"), ',');
    char own[HOST_NAME_MAX + 1] = "";
    if (node->rank > 0 || names.count != hosts.count ||
        strcmp(words_join(&names, ","), words_join(&hosts, ",")) == 0)
        return hosts;
    // Most jobs have one node, and are spared the lookup.
    if (names.count == 1 && gethostname(own, sizeof(own) - 1) == 0 &&
        node_hosts_are_same(own, names.items[0]))
        return names;
    return resolve(node, &names, &ips) ? names : hosts;
}
