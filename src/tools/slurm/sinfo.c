// SPDX-License-Identifier: Apache-2.0
//
// sinfo: the master's agents as nodes. An agent is in the partition "batch", and in those that its
// attribute `partition` lists.

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/map.h"
#include "model/attributes.h"
#include "slurm/slurm.h"
#include "wire/shape.h"

#define FORMAT "%9P %.5a %.10l %.6D %.6t %N"
#define FORMAT_NODES "%10N %.5D %.9P %6t"
#define FORMAT_SUMMARY "%9P %.5a %.10l %.16F %N"
#define FORMAT_LONG "%10N %.5D %.9P %.11T %4c %.7m %.8d %f"

// ---- the table ----

static const struct slurm_field fields[] = {
#define FIELD(name_, letter_, title_) {name_, letter_, title_, .what = (letter_)}
    FIELD("Partition", 'P', "PARTITION"),     FIELD("PartitionName", 'R', "PARTITION"),
    FIELD("Available", 'a', "AVAIL"),         FIELD("Time", 'l', "TIMELIMIT"),
    FIELD("PriorityTier", 'p', "PRIO_TIER"),  FIELD("Nodes", 'D', "NODES"),
    FIELD("NodeAIOT", 'F', "NODES(A/I/O/T)"), FIELD("NodeAI", 'A', "NODES(A/I)"),
    FIELD("StateCompact", 't', "STATE"),      FIELD("StateLong", 'T', "STATE"),
    FIELD("NodeList", 'N', "NODELIST"),       FIELD("NodeHost", 'n', "HOSTNAMES"),
    FIELD("NodeAddr", 'o', "NODE_ADDR"),      FIELD("CPUs", 'c', "CPUS"),
    FIELD("CPUsState", 'C', "CPUS(A/I/O/T)"), FIELD("Memory", 'm', "MEMORY"),
    FIELD("Disk", 'd', "TMP_DISK"),           FIELD("Gres", 'G', "GRES"),
    FIELD("Features", 'f', "AVAIL_FEATURES"), {0},
};

// Nodes that the columns show alike make one line.
struct line {
    struct arena *arena;
    const char *partition;
    const struct slurm_node *node; // the first
    struct words names;
    int64_t nodes[3], cpus[3]; // allocated, idle and other
};

static const char *counts_text(struct arena *arena, const int64_t n[3])
{
    return arena_printf(arena, "%" PRId64 "/%" PRId64 "/%" PRId64 "/%" PRId64, n[0], n[1], n[2],
                        n[0] + n[1] + n[2]);
}

static const char *short_state(const char *state)
{
    return state[1] == 'i'                  ? "mix"
           : state[0] == 'a'                ? "alloc"
           : strcmp(state, "draining") == 0 ? "drng"
           : state[1] == 'r'                ? "drain"
                                            : state;
}

static const char *value_of(const void *ctx, int what)
{
    const struct line *l = ctx;
    const struct slurm_node *node = l->node;
    switch (what) {
    case 'P':
        return strcmp(l->partition, SLURM_PARTITION) == 0 ? SLURM_PARTITION "*" : l->partition;
    case 'R':
        return l->partition;
    case 'a':
        return "up";
    case 'l':
        return "infinite";
    case 'p':
        return "1";
    case 'D':
        return arena_printf(l->arena, "%zu", l->names.count);
    case 'F':
    case 'C':
        return counts_text(l->arena, what == 'F' ? l->nodes : l->cpus);
    case 'A':
        return arena_printf(l->arena, "%" PRId64 "/%" PRId64, l->nodes[0], l->nodes[1]);
    case 't':
        return short_state(node->state);
    case 'T':
        return node->state;
    case 'N':
        return slurm_hosts_fold(&l->names);
    case 'n':
        return node->name;
    case 'o':
        return node->address;
    case 'G':
        return node->gpus > 0 ? arena_printf(l->arena, "gpu:%" PRId64, node->gpus) : "(null)";
    case 'f':
        return node->features.count > 0 ? words_join(&node->features, ",") : "(null)";
    default:
        return arena_printf(l->arena, "%" PRId64,
                            what == 'c'   ? node->cpus
                            : what == 'm' ? node->memory
                                          : node->disk);
    }
}

static void add_node(struct slurm *s, const struct slurm_columns *columns, const char *partition,
                     const struct slurm_node *node, struct map *lines)
{
    // The counts of an empty line are the same for all nodes.
    struct line empty = {s->arena, partition, node, .names = {.arena = s->arena}};
    AUTO_BUF struct buf key = BUF_INIT;
    buf_printf(&key, "%s", slurm_has(&s->options, "Node") ? node->name : "-");
    for (size_t i = 0; i < columns->count; i++)
        if (columns->items[i].field != NULL)
            buf_printf(&key, "|%s", value_of(&empty, columns->items[i].field->what));
    struct line *l = map_get(lines, key.data);
    if (l == NULL) {
        l = arena_dup(s->arena, &empty, sizeof(empty));
        map_put(lines, key.data, l);
    }
    // A node may be in several partitions of one line.
    if (l->names.count > 0 && strcmp(l->partition, partition) != 0 &&
        words_has(&l->names, node->name))
        return;
    bool is_out = node->state[0] == 'd';
    words_add(&l->names, node->name);
    l->nodes[is_out ? 2 : node->used_cpus == 0]++;
    l->cpus[0] += node->used_cpus;
    l->cpus[is_out ? 2 : 1] += node->cpus - node->used_cpus;
}

static bool has_state(const struct words *wanted, const char *state)
{
    WORDS_FOREACH (wanted, one)
        if (strcasecmp(one, state) == 0 || strcasecmp(one, short_state(state)) == 0)
            return true;
    return wanted->count == 0;
}

static const char *choose_format(const struct slurm_options *o)
{
    return slurm_has(o, "Format")      ? slurm_option(o, "Format")
           : slurm_has(o, "format")    ? slurm_option(o, "format")
           : slurm_has(o, "summarize") ? FORMAT_SUMMARY
           : slurm_has(o, "long")      ? FORMAT_LONG
           : slurm_has(o, "Node")      ? FORMAT_NODES
                                       : FORMAT;
}

static int run(struct slurm *s, struct error *err)
{
    const struct slurm_options *o = &s->options;
    struct slurm_columns columns;
    struct slurm_node *nodes;
    struct words names, states = slurm_option_list(o, "states");
    size_t count;
    if (o->words.count > 0)
        return error_set(err, -EINVAL, "Unrecognized option: %s", o->words.items[0]);
    int r = slurm_columns_parse(s->arena, choose_format(o),
                                slurm_has(o, "Format") ? SLURM_NAMES : SLURM_LETTERS, fields,
                                &columns, err);
    if (r == 0)
        r = slurm_hosts_parse(s->arena, slurm_option(o, "nodes"), &names, err);
    if (r == 0)
        r = slurm_get_nodes(s, &nodes, &count, err);
    if (r != 0)
        return r;
    struct words partitions = slurm_option_list(o, "partition");
    if (partitions.count == 0) {
        words_add(&partitions, SLURM_PARTITION);
        for (size_t i = 0; i < count; i++)
            WORDS_FOREACH (&nodes[i].partitions, one)
                if (!words_has(&partitions, one))
                    words_add(&partitions, one);
    }
    struct map lines = MAP_INIT;
    WORDS_FOREACH (&partitions, partition)
        for (size_t i = 0; i < count; i++)
            if (words_has(&nodes[i].partitions, partition) && has_state(&states, nodes[i].state) &&
                (names.count == 0 || words_has(&names, nodes[i].name)))
                add_node(s, &columns, partition, &nodes[i], &lines);
    if (!slurm_has(o, "noheader"))
        slurm_print_line(&columns, NULL, NULL);
    MAP_FOREACH (&lines, line)
        slurm_print_line(&columns, value_of, line->value);
    map_free(&lines);
    return 0;
}

static const struct slurm_option options[] = {
    {"all", 'a', SLURM_SWITCH, .help = "all partitions, as always"},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"exact", 'e', SLURM_SWITCH, .help = "join only nodes that are alike, as always"},
    {"format", 'o', SLURM_VALUE, .help = "the columns, as in \"%P %c %m\""},
    {"Format", 'O', SLURM_LIST, .help = "the columns, as in Partition,CPUs"},
    {"long", 'l', SLURM_SWITCH, .help = "more columns"},
    {"Node", 'N', SLURM_SWITCH, .help = "a line for each node"},
    {"nodes", 'n', SLURM_LIST, .help = "only these nodes"},
    {"noheader", 'h', SLURM_SWITCH, .help = "no header"},
    {"partition", 'p', SLURM_LIST, .help = "only these partitions", .variable = "SINFO_PARTITION"},
    {"states", 't', SLURM_LIST, .help = "only nodes in these states"},
    {"summarize", 's', SLURM_SWITCH, .help = "a line for each partition"},
    {0},
};
const struct slurm_command slurm_sinfo = {"sinfo", "", options, .if_away = "slurm_load_partitions",
                                          .run = run};
