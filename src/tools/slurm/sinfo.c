// SPDX-License-Identifier: Apache-2.0
//
// sinfo: the nodes of each partition, why some take no jobs, and the reservations.

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/map.h"
#include "base/mem.h"
#include "slurm/views.h"

// ---- states ----

enum count_as { AS_ALLOCATED, AS_IDLE, AS_OTHER, AS_KINDS };

static const struct state {
    const char *name, *brief, *complete;
    enum count_as counts_as;
    bool takes_jobs;
} states[] = {
    {"idle", "idle", "idle", AS_IDLE, true},
    {"mixed", "mix", "mixed", AS_ALLOCATED, true},
    {"allocated", "alloc", "allocated", AS_ALLOCATED, true},
    {"reserved", "resv", "idle+reserved", AS_IDLE, true},
    {"maint", "maint", "idle+maintenance", AS_OTHER, false},
    {"draining", "drng", "allocated+drain", AS_ALLOCATED, false},
    {"drained", "drain", "idle+drain", AS_OTHER, false},
    {"down", "down", "down", AS_OTHER, false},
    {"fail", "fail", "idle+fail", AS_OTHER, true},
    {"failing", "failg", "allocated+fail", AS_ALLOCATED, true},
};

static size_t find_state(const char *name)
{
    size_t i = 0;
    while (i < ARRAY_COUNT(states) && strcasecmp(name, states[i].name) != 0 &&
           strcasecmp(name, states[i].brief) != 0)
        i++;
    return i;
}

#define BIT(name) (1U << find_state(name))

// Gives a bit for each of `states`.
static int read_states(struct arena *arena, const struct words *names, unsigned *ret_bits,
                       struct error *err)
{
    // No node is ever in one of these.
    struct words others = words_split(
        arena,
        "unknown,unk,future,futr,perfctrs,npc,cloud,completing,comp,powering_down,powered_down,"
        "power_down,powering_up,power_up,reboot,reboot^,reboot_issued,"
        "reboot_requested,planned,plnd,error,err",
        ',');
    *ret_bits = 0;
    WORDS_FOREACH (names, name) {
        bool is_other = false;
        WORDS_FOREACH (&others, other)
            is_other = is_other || strcasecmp(name, other) == 0;
        if (strcasecmp(name, "all") == 0)
            *ret_bits = ~0U;
        else if (strcasecmp(name, "drain") == 0)
            *ret_bits |= BIT("draining") | BIT("drained");
        else if (strcasecmp(name, "fail") == 0)
            *ret_bits |= BIT("fail") | BIT("failing");
        else if (strcasecmp(name, "no_respond") == 0)
            *ret_bits |= BIT("down");
        else if (find_state(name) < ARRAY_COUNT(states))
            *ret_bits |= BIT(name);
        else if (!is_other)
            return error_set(err, -EINVAL,
                             "Bad state string: \"%s\". A node is idle, mixed, allocated, "
                             "reserved, maint, draining, drained, down, fail or failing",
                             name);
    }
    return 0;
}

// ---- the fields ----

enum { ALLOCATED_MEMORY = 256, USED_GRES, COMPLETE_STATE, NOT_KEPT }; // the others have letters

static const struct slurm_field fields[] = {
#define FIELD(name_, letter_, title_) {name_, letter_, title_, .what = (letter_)}
#define FIXED(name_, letter_, title_, text)                                                        \
    {name_, letter_, title_, .what = NOT_KEPT, .fixed = (text)}
    FIELD("Partition", 'P', "PARTITION"),
    FIELD("PartitionName", 'R', "PARTITION"),
    FIELD("Nodes", 'D', "NODES"),
    FIELD("NodeAIOT", 'F', "NODES(A/I/O/T)"),
    FIELD("NodeAI", 'A', "NODES(A/I)"),
    FIELD("StateCompact", 't', "STATE"),
    FIELD("StateLong", 'T', "STATE"),
    FIELD("Reason", 'E', "REASON"),
    FIELD("TimeStamp", 'H', "TIMESTAMP"),
    FIELD("NodeList", 'N', "NODELIST"),
    FIELD("NodeHost", 'n', "HOSTNAMES"),
    FIELD("NodeAddr", 'o', "NODE_ADDR"),
    FIELD("CPUs", 'c', "CPUS"),
    FIELD("CPUsState", 'C', "CPUS(A/I/O/T)"),
    FIELD("Sockets", 'X', "SOCKETS"),
    FIELD("SocketCoreThread", 'z', "S:C:T"),
    FIELD("Memory", 'm', "MEMORY"),
    FIELD("FreeMem", 'e', "FREE_MEM"),
    FIELD("Disk", 'd', "TMP_DISK"),
    FIELD("Gres", 'G', "GRES"),
    FIELD("Features", 'f', "AVAIL_FEATURES"),
    FIELD("features_act", 'b', "ACTIVE_FEATURES"),
    {"AllocMem", 0, "ALLOCMEM", .what = ALLOCATED_MEMORY},
    {"GresUsed", 0, "GRES_USED", .what = USED_GRES},
    {"StateComplete", 0, "STATECOMPLETE", .what = COMPLETE_STATE},
    // Most of these are the same everywhere, or not kept.
    FIXED("AllocNodes", 'S', "ALLOCNODES", "all"),
    FIXED("Available", 'a', "AVAIL", "up"),
    FIXED("Cluster", 'V', "CLUSTER", SLURM_CLUSTER),
    FIXED("Comment", 0, "COMMENT", "(null)"),
    FIXED("Cores", 'Y', "CORES", "1"),
    FIXED("CPUsLoad", 'O', "CPU_LOAD", "N/A"),
    FIELD("DefaultTime", 'L', "DEFAULTTIME"),
    FIXED("Extra", 0, "EXTRA", "(null)"),
    FIXED("Groups", 'g', "GROUPS", "all"),
    FIXED("MaxCPUsPerNode", 'B', "MAX_CPUS_PER_NODE", "UNLIMITED"),
    FIXED("OverSubscribe", 'h', "OVERSUBSCRIBE", "NO"),
    FIXED("Port", 0, "PORT", "N/A"),
    FIELD("PreemptMode", 'M', "PREEMPT_MODE"),
    FIXED("PriorityJobFactor", 'I', "PRIO_JOB_FACTOR", "1"),
    FIXED("PriorityTier", 'p', "PRIO_TIER", "1"),
    FIXED("Root", 'r', "ROOT", "no"),
    FIXED("Size", 's', "JOB_SIZE", "1-infinite"),
    FIXED("Threads", 'Z', "THREADS", "1"),
    FIELD("Time", 'l', "TIMELIMIT"),
    FIXED("User", 'u', "USER", "Unknown"),
    FIXED("UserLong", 'U', "USER", "Unknown"),
    FIXED("Version", 'v', "VERSION", SLURM_VERSION),
    FIXED("Weight", 'w', "WEIGHT", "1"),
    {0},
};

// Nodes that the columns show alike make one line.
struct line {
    struct arena *arena;
    size_t position; // the lines are made partition by partition
    size_t partition_place;
    const char *partition;
    const struct slurm_node *node; // the first
    struct words names;
    int64_t nodes[AS_KINDS], cpus[AS_KINDS];
    const struct slurm *s;
};

static const char *counts_text(struct arena *arena, const int64_t n[AS_KINDS])
{
    return arena_printf(arena, "%" PRId64 "/%" PRId64 "/%" PRId64 "/%" PRId64, n[0], n[1], n[2],
                        n[0] + n[1] + n[2]);
}

static int64_t number_of(const struct line *l, int what)
{
    switch (what) {
    case 'D':
        return (int64_t)l->names.count;
    case 'm':
        return l->node->memory;
    case 'e':
        return l->node->memory - l->node->used_memory;
    case ALLOCATED_MEMORY:
        return l->node->used_memory;
    case 'd':
        return l->node->disk;
    default: // as in a Slurm that was told only their number, each CPU is a socket
        return l->node->cpus;
    }
}

static const char *value_of(const void *ctx, int what)
{
    const struct line *l = ctx;
    const struct slurm_node *node = l->node;
    switch (what) {
    case 'P':
        return strcmp(l->partition, slurm_default_partition(l->s)) == 0
                   ? arena_printf(l->arena, "%s*", l->partition)
                   : l->partition;
    case 'l':
        return slurm_partition_time(l->s, l->partition, "maxTime", false, "infinite");
    case 'L':
        return slurm_partition_time(l->s, l->partition, "defaultTime", false, "n/a");
    case 'M':
        return json_tree_is_true(slurm_find_partition(l->s, l->partition), "preemptible")
                   ? "REQUEUE"
                   : "OFF";
    case 'R':
        return l->partition;
    case 'F':
        return counts_text(l->arena, l->nodes);
    case 'C':
        return counts_text(l->arena, l->cpus);
    case 'A':
        return arena_printf(l->arena, "%" PRId64 "/%" PRId64, l->nodes[0], l->nodes[1]);
    case 't':
        return states[find_state(node->state)].brief;
    case 'T':
        return node->state;
    case COMPLETE_STATE:
        return states[find_state(node->state)].complete;
    case 'E':
        return node->reason != NULL ? node->reason : "none";
    case 'H':
        return slurm_text_time(l->arena, node->since, "Unknown");
    case 'N':
        return slurm_hosts_fold(&l->names);
    case 'n':
        return node->names.hostname;
    case 'o':
        return node->address;
    case 'z':
        return arena_printf(l->arena, "%" PRId64 ":1:1", node->cpus);
    case 'G':
    case USED_GRES:
        if (node->gpus == 0)
            return "(null)";
        return slurm_text_gres(l->arena, node->gpu_type,
                               what == 'G' ? node->gpus : node->used_gpus);
    case 'f':
    case 'b':
        return node->features.count > 0 ? words_join(&node->features, ",") : "(null)";
    case NOT_KEPT:
        return "";
    default:
        return arena_printf(l->arena, "%" PRId64, number_of(l, what));
    }
}

// ---- --json: those members of Slurm 24.11's answer whose values Meseta keeps ----

// The nodes of an entry are alike in all that it says of one node.
#define JSON_COLUMNS                                                                               \
    "PartitionName,StateLong,Reason,TimeStamp,CPUs,Memory,AllocMem,Disk,Gres,GresUsed,Features"

static void open_object(struct json_writer *w, const char *key)
{
    json_key(w, key);
    json_object_open(w);
}

static void put_list(struct json_writer *w, const char *key, const struct words *list)
{
    json_key(w, key);
    json_array_open(w);
    WORDS_FOREACH (list, word)
        json_string(w, word);
    json_array_close(w);
}

static void put_counts(struct json_writer *w, const int64_t n[AS_KINDS])
{
    json_key_i64(w, "allocated", n[AS_ALLOCATED]);
    json_key_i64(w, "idle", n[AS_IDLE]);
    json_key_i64(w, "other", n[AS_OTHER]);
    json_key_i64(w, "total", n[AS_ALLOCATED] + n[AS_IDLE] + n[AS_OTHER]);
}

static void open_range(struct json_writer *w, const char *key, int64_t value)
{
    open_object(w, key);
    json_key_i64(w, "minimum", value);
    json_key_i64(w, "maximum", value);
}

static void put_entry(struct json_writer *w, const struct line *l)
{
    const struct slurm_node *node = l->node;
    char *state = arena_strdup(l->arena, value_of(l, COMPLETE_STATE));
    for (char *at = state; *at != '\0'; at++)
        *at = (char)toupper((unsigned char)*at);
    const struct words flags = words_split(l->arena, state, '+');
    json_object_open(w);
    open_object(w, "node");
    put_list(w, "state", &flags);
    json_object_close(w);
    open_object(w, "nodes");
    put_counts(w, l->nodes);
    put_list(w, "nodes", &l->names);
    json_object_close(w);
    open_range(w, "cpus", node->cpus);
    put_counts(w, l->cpus);
    json_object_close(w);
    open_range(w, "memory", node->memory);
    json_key_i64(w, "allocated", node->used_memory);
    json_object_close(w);
    open_range(w, "disk", node->disk);
    json_object_close(w);
    open_object(w, "features");
    json_key_string(w, "total", words_join(&node->features, ","));
    json_key_string(w, "active", words_join(&node->features, ","));
    json_object_close(w);
    open_object(w, "gres");
    json_key_string(w, "total", node->gpus > 0 ? value_of(l, 'G') : "");
    json_key_string(w, "used", node->gpus > 0 ? value_of(l, USED_GRES) : "");
    json_object_close(w);
    open_object(w, "reason");
    json_key_string(w, "description", node->reason != NULL ? node->reason : "");
    json_key_i64(w, "time", node->since);
    json_object_close(w);
    open_object(w, "partition");
    json_key_string(w, "name", l->partition);
    json_object_close(w);
    json_object_close(w);
}

static void print_json(struct line *const *lines, size_t count)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_array_open(&w);
    for (size_t i = 0; i < count; i++)
        put_entry(&w, lines[i]);
    json_array_close(&w);
    cli_print("{\"sinfo\":%s,\"meta\":{\"slurm\":{\"release\":\"" SLURM_VERSION
              "\",\"cluster\":\"" SLURM_CLUSTER "\"}},\"errors\":[],\"warnings\":[]}\n",
              text.data);
}

// ---- the lines ----

// What the options say.
struct view {
    struct slurm_columns columns;
    bool has_own_format;
    struct slurm_order order;
    bool keeps_partitions; // their order counts, not their names
    unsigned states;       // a bit for each one to show
    struct words names;    // none: all
};

struct table {
    struct slurm *s;
    const struct view *view;
    struct map lines;   // what the columns show -> struct line
    struct map counted; // a line and a node, which may be in several of its partitions
};

static void add_node(struct table *t, const char *partition, size_t partition_place,
                     const struct slurm_node *node)
{
    struct arena *arena = t->s->arena;
    const struct slurm_columns *columns = &t->view->columns;
    // The counts of an empty line are the same for all nodes.
    struct line empty = {arena,     t->lines.count, partition_place,
                         partition, node,           .names = {.arena = arena},
                         .s = t->s};
    AUTO_BUF struct buf key = BUF_INIT;
    buf_puts(&key, slurm_has(&t->s->options, "Node") ? node->name : "-");
    for (size_t i = 0; i < columns->count; i++)
        if (columns->items[i].field != NULL)
            buf_printf(&key, "|%s", value_of(&empty, columns->items[i].field->what));
    struct line *l = map_get(&t->lines, key.data);
    if (l == NULL) {
        l = arena_dup(arena, &empty, sizeof(empty));
        map_put(&t->lines, key.data, l);
    }
    buf_clear(&key);
    buf_printf(&key, "%zu %p", l->position, (const void *)node);
    if (map_put(&t->counted, key.data, l) != NULL)
        return;
    const struct state *state = &states[find_state(node->state)];
    words_add(&l->names, node->name);
    l->nodes[state->counts_as]++;
    l->cpus[AS_ALLOCATED] += node->used_cpus;
    l->cpus[state->takes_jobs ? AS_IDLE : AS_OTHER] += node->cpus - node->used_cpus;
}

static void add_nodes(struct table *t, const struct slurm_node *nodes, size_t count)
{
    const struct view *v = t->view;
    struct words partitions = slurm_option_list(&t->s->options, "partition");
    struct map names = map_of_texts(v->names.items, v->names.count);
    if (partitions.count == 0)
        partitions = slurm_list_partitions(t->s, nodes, count);
    for (size_t place = 0; place < partitions.count; place++) {
        for (const struct slurm_node *node = nodes; node < nodes + count; node++) {
            if (!words_has(&node->partitions, partitions.items[place]))
                continue;
            if ((v->states & BIT(node->state)) == 0)
                continue;
            if (names.count == 0 || map_has(&names, node->name))
                add_node(t, partitions.items[place], place, node);
        }
    }
    map_free(&names);
}

static int compare_by(const struct view *v, const struct line *a, const struct line *b, int what)
{
    if (what == 'P' && v->keeps_partitions)
        return (a->partition_place > b->partition_place) -
               (a->partition_place < b->partition_place);
    if (what == 'N')
        return strverscmp(a->node->name, b->node->name);
    return strverscmp(value_of(a, what), value_of(b, what));
}

static int compare_lines(const void *left, const void *right, void *ctx)
{
    const struct view *v = ((const struct table *)ctx)->view;
    const struct line *a = *(struct line *const *)left, *b = *(struct line *const *)right;
    for (size_t i = 0; i < v->order.count; i++) {
        int result = compare_by(v, a, b, v->order.keys[i].what);
        if (result != 0)
            return v->order.keys[i].is_falling ? -result : result;
    }
    return (a->position > b->position) - (a->position < b->position);
}

// The usual formats cut no name.
static void widen(struct slurm_columns *columns, const struct line *l)
{
    for (struct slurm_column *c = columns->items; c < columns->items + columns->count; c++) {
        if (c->width == 0 || c->field == NULL || (c->field->what != 'P' && c->field->what != 'N'))
            continue;
        int size = (int)strlen(value_of(l, c->field->what));
        if (size > abs(c->width))
            c->width = c->width < 0 ? -size : size;
    }
}

static void print_nodes(struct slurm *s, struct view *v, const struct slurm_node *nodes,
                        size_t count)
{
    struct table t = {.s = s, .view = v};
    add_nodes(&t, nodes, count);
    struct line **lines = arena_calloc(s->arena, t.lines.count + 1, sizeof(struct line *));
    MAP_FOREACH (&t.lines, entry) {
        struct line *l = entry->value;
        lines[l->position] = l;
        if (!v->has_own_format)
            widen(&v->columns, l);
    }
    qsort_r(lines, t.lines.count, sizeof(struct line *), compare_lines, &t);
    bool is_json = slurm_has(&s->options, "json");
    if (is_json)
        print_json(lines, t.lines.count);
    else if (!slurm_has(&s->options, "noheader"))
        slurm_print_line(&v->columns, NULL, NULL);
    for (size_t i = 0; i < t.lines.count && !is_json; i++)
        slurm_print_line(&v->columns, value_of, lines[i]);
    map_free(&t.lines);
    map_free(&t.counted);
}

// ---- reservations ----

#define MAINTENANCE "maintenance"

static bool is_under_way(const struct slurm *s, const struct json_tree *reservation)
{
    return json_tree_integer(reservation, "start") / 1000 <= s->now &&
           s->now < json_tree_integer(reservation, "end") / 1000;
}

static void mark_reserved(const struct slurm *s, const struct json_tree *reservations,
                          struct slurm_node *nodes, size_t count)
{
    struct map hosts = MAP_INIT;
    JSON_TREE_FOREACH (reservations, one)
        JSON_TREE_FOREACH (json_tree_get(one, "hosts"), host)
            if (is_under_way(s, one) && host->text != NULL)
                map_put(&hosts, host->text, host);
    for (size_t i = 0; i < count; i++)
        if (strcmp(nodes[i].state, "idle") == 0 &&
            (map_has(&hosts, nodes[i].names.name) || map_has(&hosts, nodes[i].names.hostname)))
            nodes[i].state = "reserved";
    map_free(&hosts);
}

// A reservation, or a maintenance window. The times are in seconds; INT64_MAX is an open end.
struct period {
    const char *name;
    int64_t start, end;
    struct words hosts;
};

static void print_period(struct slurm *s, int width, const struct period *p)
{
    bool is_open = p->end == INT64_MAX;
    cli_print("%-*s  %8s  %19s  %19s  %11s  %s\n", width, cli_clean(s->arena, p->name),
              p->start <= s->now && s->now < p->end ? "ACTIVE" : "INACTIVE",
              slurm_text_time(s->arena, p->start, "Unknown"),
              slurm_text_time(s->arena, is_open ? 0 : p->end, "Unknown"),
              is_open ? "UNLIMITED" : slurm_text_span(s->arena, p->end - p->start, true),
              cli_clean(s->arena, slurm_hosts_fold(&p->hosts)));
}

// Slurm has maintenance as reservations. Returns the windows that are not over; the caller frees
// the map.
static struct map find_windows(struct slurm *s, const struct slurm_node *nodes, size_t count)
{
    struct map windows = MAP_INIT;
    for (const struct slurm_node *node = nodes; node < nodes + count; node++) {
        if (node->window_end <= s->now)
            continue;
        const char *key =
            arena_printf(s->arena, "%" PRId64 " %" PRId64, node->window_start, node->window_end);
        struct period *window = map_get(&windows, key);
        if (window == NULL) {
            window = arena_alloc(s->arena, sizeof(*window));
            *window = (struct period){
                MAINTENANCE, node->window_start, node->window_end, {.arena = s->arena}};
            map_put(&windows, key, window);
        }
        words_add(&window->hosts, node->name);
    }
    return windows;
}

static void print_reservations(struct slurm *s, const struct json_tree *all,
                               const struct slurm_node *nodes, size_t count)
{
    struct map windows = find_windows(s, nodes, count);
    int width = (int)strlen(windows.count > 0 ? MAINTENANCE : "RESV_NAME");
    JSON_TREE_FOREACH (all, one)
        if ((int)strlen(json_tree_text(one, "name")) > width)
            width = (int)strlen(json_tree_text(one, "name"));
    if (all->count + windows.count == 0)
        cli_print("No reservations in the system\n");
    else if (!slurm_has(&s->options, "noheader"))
        cli_print("%-*s  %8s  %19s  %19s  %11s  %s\n", width, "RESV_NAME", "STATE", "START_TIME",
                  "END_TIME", "DURATION", "NODELIST");
    JSON_TREE_FOREACH (all, one) {
        struct period p = {json_tree_text(one, "name"),
                           json_tree_integer(one, "start") / 1000,
                           json_tree_integer(one, "end") / 1000,
                           {.arena = s->arena}};
        JSON_TREE_FOREACH (json_tree_get(one, "hosts"), host)
            words_add(&p.hosts, host->text != NULL ? host->text : "");
        print_period(s, width, &p);
    }
    MAP_FOREACH (&windows, entry)
        print_period(s, width, entry->value);
    map_free(&windows);
}

// ---- the command ----

static const char *choose_format(const struct slurm_options *o)
{
    bool is_long = slurm_has(o, "long");
    if (slurm_has(o, "summarize"))
        return "%9P %.5a %.10l %.16F %N";
    if (slurm_has(o, "Node"))
        return is_long ? "%9N %.6D %.9P %.11T %4c %.8z %.6m %.8d %.6w %.8f %20E"
                       : "%9N %.6D %.9P %6t";
    if (slurm_has(o, "list-reasons"))
        return is_long ? "%20E %12U %19H %6t %N" : "%20E %9u %19H %N";
    return is_long ? "%9P %.5a %.10l %.10s %.4r %.8h %.10g %.6D %.11T %N"
                   : "%9P %.5a %.10l %.6D %.6t %N";
}

static int read_columns(struct slurm *s, struct view *v, struct error *err)
{
    const char *names = slurm_option(&s->options, "Format");
    const char *letters = slurm_option(&s->options, "format");
    if (slurm_has(&s->options, "json"))
        names = JSON_COLUMNS;
    v->has_own_format = names != NULL || letters != NULL;
    if (names != NULL && strcasecmp(names, "all") != 0)
        return slurm_columns_parse(s->arena, names, SLURM_NAMES, fields, &v->columns, err);
    if (names != NULL)
        letters = "%all";
    return slurm_columns_parse(s->arena, letters != NULL ? letters : choose_format(&s->options),
                               SLURM_LETTERS, fields, &v->columns, err);
}

static int read_order(struct slurm *s, struct view *v, struct error *err)
{
    const char *given = slurm_option(&s->options, "sort");
    if (given == NULL)
        given = slurm_has(&s->options, "Node") ? "N" : "";
    char *text = arena_strdup(s->arena, given), *mark = strstr(text, "#P");
    v->keeps_partitions = mark != NULL;
    if (mark != NULL)
        memmove(mark, mark + 1, strlen(mark));
    return slurm_order_parse(text, fields, &v->order, err);
}

static int read_view(struct slurm *s, struct view *v, struct error *err)
{
    const struct slurm_options *o = &s->options;
    struct words names = slurm_option_list(o, "states");
    *v = (struct view){.states = ~0U};
    if (slurm_has(o, "list-reasons"))
        v->states = BIT("draining") | BIT("drained") | BIT("down") | BIT("fail") | BIT("failing");
    int r = names.count > 0 ? read_states(s->arena, &names, &v->states, err) : 0;
    if (slurm_has(o, "dead"))
        v->states &= BIT("down");
    if (slurm_has(o, "responding"))
        v->states &= ~BIT("down");
    if (r == 0)
        r = read_columns(s, v, err);
    if (r == 0)
        r = read_order(s, v, err);
    return r == 0 ? slurm_hosts_parse(s->arena, slurm_option(o, "nodes"), &v->names, err) : r;
}

static int show(struct slurm *s, void *view, struct error *err)
{
    const struct slurm_options *o = &s->options;
    const struct json_tree *reservations = json_tree_new(s->arena, JSON_TREE_ARRAY, NULL);
    struct slurm_node *nodes = NULL;
    size_t count = 0;
    s->now = time(NULL);
    int r = slurm_has(o, "reservation")
                ? slurm_get_reservations(s, &reservations, err)
                : slurm_look_at_nodes(s, &reservations, &nodes, &count, err);
    if (r == 0 && slurm_has(o, "reservation"))
        r = slurm_get_nodes(s, &nodes, &count, err);
    if (r != 0)
        return r;
    struct view v = *(const struct view *)view; // each call has an arena of its own
    const char *unknown = NULL;
    v.names.arena = s->arena;
    if (!slurm_has(o, "reservation") &&
        (r = slurm_resolve_nodes(nodes, count, &v.names, &unknown, err)) != 0)
        return r;
    if (unknown != NULL)
        slurm_say(s, "warning: there is no node %s", unknown);
    bool has_header = !slurm_has(o, "noheader") && !slurm_has(o, "json");
    if (has_header && (slurm_has(o, "long") || slurm_has(o, "iterate")))
        slurm_print_date();
    mark_reserved(s, reservations, nodes, count);
    if (slurm_has(o, "reservation"))
        print_reservations(s, reservations, nodes, count);
    else
        print_nodes(s, &v, nodes, count);
    return 0;
}

static int run(struct slurm *s, struct error *err)
{
    struct view v;
    WORDS_FOREACH (&s->options.words, word)
        slurm_say(s, "warning: '%s' is no option, and has no effect", word);
    if (slurm_has(&s->options, "json") && slurm_has(&s->options, "reservation"))
        return error_set(err, -EINVAL, "--json is for nodes, not for --reservation");
    int r = read_view(s, &v, err);
    return r == 0 ? slurm_iterate(s, show, &v, err) : r;
}

static const struct slurm_option options[] = {
    {"all", 'a', SLURM_SWITCH, .help = "all partitions, as always"},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"dead", 'd', SLURM_SWITCH, .help = "only nodes that do not respond"},
    {"exact", 'e', SLURM_SWITCH, .help = "join only nodes that are alike, as always"},
    {"federation", 0, SLURM_SWITCH, .help = "there is only this cluster"},
    {"format", 'o', SLURM_VALUE, .help = "the columns, as in \"%P %c %m\"",
     .variable = "SINFO_FORMAT"},
    {"Format", 'O', SLURM_LIST, .help = "the columns, as in Partition,CPUs"},
    {"hide", 0, SLURM_SWITCH, .help = "no partition is hidden"},
    {"iterate", 'i', SLURM_VALUE, .help = "show it again after so many seconds, for ever"},
    {"json", 0, SLURM_SWITCH, .help = "print JSON instead of columns"},
    {"list-reasons", 'R', SLURM_SWITCH, .help = "why nodes are down or drained"},
    {"local", 0, SLURM_SWITCH, .help = "only this cluster, as always"},
    {"long", 'l', SLURM_SWITCH, .help = "more columns"},
    {"noconvert", 0, SLURM_SWITCH, .help = "memory in megabytes, as always"},
    {"Node", 'N', SLURM_SWITCH, .help = "a line for each node"},
    {"nodes", 'n', SLURM_LIST, .help = "only these nodes"},
    {"noheader", 'h', SLURM_SWITCH, .help = "no header"},
    {"partition", 'p', SLURM_LIST, .help = "only these partitions", .variable = "SINFO_PARTITION"},
    {"reservation", 'T', SLURM_SWITCH, .help = "the reservations instead"},
    {"responding", 'r', SLURM_SWITCH, .help = "only nodes that respond"},
    {"sort", 'S', SLURM_VALUE, .help = "the order, by letters of --format, as in P,-m",
     .variable = "SINFO_SORT"},
    {"states", 't', SLURM_LIST, .help = "only nodes in these states"},
    {"summarize", 's', SLURM_SWITCH, .help = "a line for each partition"},
    {"verbose", 'v', SLURM_SWITCH, .help = NULL},
    {0},
};
const struct slurm_command slurm_sinfo = {"sinfo", "", options, .if_away = "slurm_load_partitions",
                                          .run = run};
