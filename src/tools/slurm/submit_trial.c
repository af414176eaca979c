// SPDX-License-Identifier: Apache-2.0
//
// --test-only. The service plans only for runs that exist, so this works out when the running jobs
// will have left enough room. It cannot know which of the waiting jobs go first.

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "model/gpu_share.h"
#include "remote/cli_definition.h"
#include "slurm/submit.h"

#define NEVER INT64_MAX

enum { UNLIMITED_S = 24 * 3600 }; // so long a job without a limit must stay clear of maintenance

// What a running job will give back on one node, or an edge of its maintenance window.
struct ending {
    struct slurm_node *node;
    int64_t time, cpus, memory, gpus;
    bool begins_maintenance; // from then on, the job would reach into the window
    bool ends_maintenance;
};

struct trial {
    struct slurm *s;
    const struct slurm_size *size; // here, the GPUs of sizes, nodes and endings are thousandths
    struct map nodes;   // name -> struct slurm_node, whose amounts are those that are free
    struct buf endings; // struct ending
    int64_t length;     // in seconds, with the grace period; 0: it has no limit
    int64_t earliest, waiting, next_number;
};

static bool lists(const struct json_tree *texts, const char *text)
{
    JSON_TREE_FOREACH (texts, one)
        if (one->text != NULL && strcmp(one->text, text) == 0)
            return true;
    return false;
}

// Returns the item of the list `kind` whose `key` is `name`, or NULL.
static const struct json_tree *find_item(const struct json_tree *answer, const char *kind,
                                         const char *key, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(answer, kind), one)
        if (strcmp(json_tree_text(one, key), name) == 0)
            return one;
    return NULL;
}

static bool has_user(const struct slurm *s, const struct json_tree *settings)
{
    const struct words users = slurm_list_users(s->arena, settings);
    return words_has(&users, s->user);
}

static bool admits(const struct slurm *s, const struct json_tree *reservation,
                   const struct json_tree *shares)
{
    JSON_TREE_FOREACH (json_tree_get(shares, "accounts"), one)
        if (lists(json_tree_get(reservation, "accounts"), json_tree_text(one, "account")) &&
            has_user(s, one))
            return true;
    return has_user(s, reservation);
}

static int check_limits(const struct trial *t, const struct json_tree *shares, struct error *err)
{
    const struct slurm_size *size = t->size;
    const struct json_tree *own = find_item(shares, "users", "user", t->s->user);
    const struct json_tree *limits =
        own != NULL ? json_tree_get(own, "limits") : json_tree_get(shares, "defaults");
    const struct {
        const char *key;
        int64_t needed;
    } rows[] = {{"maxCpus", size->nodes * size->cpus},
                {"maxMem", size->nodes * size->memory},
                {"maxGpus", (size->nodes * size->gpus + GPU_WHOLE - 1) / GPU_WHOLE},
                {"maxRunning", 1}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        double most = json_tree_number(limits, rows[i].key);
        if (json_tree_has(limits, rows[i].key) && (double)rows[i].needed > most)
            return error_set(err, -EINVAL,
                             "The job cannot start: it exceeds the limit %s=%.12g of %s. An admin "
                             "can raise that",
                             rows[i].key, most, t->s->user);
    }
    return 0;
}

// Checks her limits, the account and the reservation.
static int apply_rules(struct trial *t, struct error *err)
{
    struct slurm *s = t->s;
    const char *account = slurm_option(&s->options, "account");
    const char *name = slurm_option(&s->options, "reservation");
    struct json_tree *shares, *all;
    int r = slurm_ask(s, "/v1/queue/shares", NULL, &shares, err);
    if (r != 0 || (r = slurm_ask(s, "/v1/queue/reservations", NULL, &all, err)) != 0)
        return r;
    r = check_limits(t, shares, err);
    if (r != 0)
        return r;
    const struct json_tree *defined =
        find_item(shares, "accounts", "account", account != NULL ? account : "");
    if (defined != NULL && !has_user(s, defined))
        return error_set(err, -EINVAL, "Invalid account: '%s' does not list %s", account, s->user);
    if (name == NULL || name[0] == '\0')
        return 0;
    const struct json_tree *own = find_item(all, "reservations", "name", name);
    if (own == NULL || json_tree_integer(own, "end") / 1000 <= t->earliest)
        return error_set(err, -EINVAL, "Requested reservation is invalid");
    if (!admits(s, own, shares))
        return error_set(err, -EINVAL, "Access denied to requested reservation");
    int64_t start = json_tree_integer(own, "start") / 1000;
    t->earliest = start > t->earliest ? start : t->earliest;
    if (t->earliest + t->length > json_tree_integer(own, "end") / 1000)
        return error_set(
            err, -EINVAL,
            "The job cannot start: its time limit goes beyond the end of the reservation %s", name);
    return 0;
}

static int on_job(void *ctx, const struct slurm_job *job, struct error *)
{
    struct trial *t = ctx;
    int64_t limit = json_tree_integer(job->run, "timeLimit");
    double gpus =
        json_tree_number(job->run, json_tree_has(job->run, "gpuShare") ? "gpuShare" : "gpus");
    JSON_TREE_FOREACH (cli_run_node_names(job->element), host) {
        const struct ending ending = {.node = map_get(&t->nodes, host->text),
                                      .time = job->started + limit,
                                      .cpus = (int64_t)ceil(json_tree_number(job->run, "cpus")),
                                      .memory = (int64_t)ceil(json_tree_number(job->run, "mem")),
                                      .gpus = llround(gpus * GPU_WHOLE)};
        if (ending.node != NULL && limit > 0)
            buf_append(&t->endings, &ending, sizeof(ending));
    }
    return 0;
}

static int look_at_queue(struct trial *t, struct error *err)
{
    struct slurm *s = t->s;
    struct json_tree *newest, *pending;
    int r = slurm_ask(s, "/v1/runs?last=1", NULL, &newest, err);
    if (r != 0 || (r = slurm_ask(s, "/v1/runs?state=PENDING&limit=1000", NULL, &pending, err)) != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(newest, "runs"), run)
        t->next_number = json_tree_integer(run, "number") + json_tree_integer(run, "count");
    JSON_TREE_FOREACH (json_tree_get(pending, "runs"), run)
        t->waiting += json_tree_integer(json_tree_get(run, "counts"), "PENDING");
    const struct slurm_query running = {.states = words_split(s->arena, "RUNNING,COMPLETING", ',')};
    return slurm_walk(s, &running, on_job, t, err);
}

static void add_window(struct trial *t, struct slurm_node *node)
{
    const struct ending edges[] = {{node,
                                    node->window_start - (t->length > 0 ? t->length : UNLIMITED_S),
                                    .begins_maintenance = true},
                                   {node, node->window_end, .ends_maintenance = true}};
    node->is_in_maintenance = false;
    if (node->window_end > t->s->now)
        buf_append(&t->endings, edges, sizeof(edges[0]) * (node->window_end != NEVER ? 2 : 1));
}

static bool has_room(const struct trial *t, const struct slurm_node *node)
{
    return !node->is_down && !node->is_closed && !node->is_in_maintenance &&
           slurm_size_fits(t->size, node);
}

static int compare_endings(const void *a, const void *b)
{
    int64_t first = ((const struct ending *)a)->time, second = ((const struct ending *)b)->time;
    return (first > second) - (first < second);
}

// Returns when enough nodes have room, and leaves the nodes as they are then.
static int64_t find_start(struct trial *t)
{
    struct ending *endings = (struct ending *)(void *)t->endings.data;
    size_t count = t->endings.size / sizeof(*endings);
    if (count > 0)
        qsort(endings, count, sizeof(*endings), compare_endings);
    int64_t start = t->earliest, fitting = 0;
    MAP_FOREACH (&t->nodes, entry)
        fitting += has_room(t, entry->value);
    for (size_t i = 0; i < count && (fitting < t->size->nodes || endings[i].time <= start); i++) {
        struct slurm_node *node = endings[i].node;
        fitting -= has_room(t, node);
        node->cpus += endings[i].cpus;
        node->memory += endings[i].memory;
        node->gpus += endings[i].gpus;
        if (endings[i].begins_maintenance || endings[i].ends_maintenance)
            node->is_in_maintenance = endings[i].begins_maintenance;
        fitting += has_room(t, node);
        start = endings[i].time > start ? endings[i].time : start;
    }
    return fitting >= t->size->nodes ? start : NEVER;
}

// Whether the job is held or has a dependency. Nobody knows when it could start then.
static bool waits_for_others(const struct slurm_options *o)
{
    return slurm_has(o, "hold") || slurm_option_list(o, "dependency").count > 0;
}

static void tell(struct trial *t, struct slurm_node *nodes, size_t count)
{
    struct slurm *s = t->s;
    int64_t start = waits_for_others(&s->options) ? NEVER : find_start(t);
    struct words hosts = {.arena = s->arena};
    for (size_t i = 0; i < count && (int64_t)hosts.count < t->size->nodes; i++)
        if (has_room(t, &nodes[i]))
            words_add(&hosts, nodes[i].name);
    const char *partition = slurm_option(&s->options, "partition");
    slurm_say(s,
              "Job %" PRId64 " to start at %s using %" PRId64
              " processors on nodes %s in partition %s",
              t->next_number, slurm_text_time(s->arena, start != NEVER ? start : 0, "Unknown"),
              t->size->nodes * t->size->cpus, start != NEVER ? slurm_hosts_fold(&hosts) : "(null)",
              partition != NULL && partition[0] != '\0' ? partition : slurm_default_partition(s));
    if (t->waiting > 0)
        slurm_say(s, "warning: %" PRId64 " waiting job(s) may go first", t->waiting);
}

// The service would check these rules at a submission. Sets the default time, too.
static int apply_partitions(struct trial *t, int64_t limit, struct error *err)
{
    struct slurm *s = t->s;
    struct words names = words_split(s->arena, slurm_option(&s->options, "partition"), ',');
    if (names.count == 0)
        words_add(&names, slurm_default_partition(s));
    WORDS_FOREACH (&names, name) {
        const struct json_tree *one = slurm_find_partition(s, name);
        int64_t most = json_tree_integer(one, "maxTime");
        int64_t usual =
            json_tree_has(one, "defaultTime") ? json_tree_integer(one, "defaultTime") : most;
        if (json_tree_get(one, "users")->count > 0 && !has_user(s, one))
            return error_set(err, -EINVAL, "The partition %s is not for the user %s", name,
                             s->user);
        if (most > 0 && limit > most)
            return error_set(err, -EINVAL, "The partition %s allows a time limit of at most %s",
                             name, slurm_text_span(s->arena, most, true));
        if (limit == 0 && usual > 0 && (t->length == 0 || usual + SLURM_KILL_WAIT_S < t->length))
            t->length = usual + SLURM_KILL_WAIT_S;
    }
    return 0;
}

int slurm_try(struct slurm *s, const struct slurm_needs *needs, const struct slurm_size *size,
              const struct slurm_node *nodes, size_t count, struct error *err)
{
    struct slurm_size exact = *size;
    exact.gpus *= needs->gpu_share > 0 ? needs->gpu_share : GPU_WHOLE;
    struct trial t = {.s = s,
                      .size = &exact,
                      .nodes = MAP_INIT,
                      .length = needs->limit > 0 ? needs->limit + SLURM_KILL_WAIT_S : 0,
                      .earliest = needs->begin > s->now ? needs->begin : s->now,
                      .next_number = 1};
    struct slurm_node *free = arena_calloc(s->arena, count + 1, sizeof(*free));
    for (size_t i = 0; i < count; i++) {
        free[i] = nodes[i];
        free[i].cpus -= nodes[i].used_cpus;
        free[i].memory -= nodes[i].used_memory;
        free[i].gpus = (nodes[i].gpus - nodes[i].used_gpus) * GPU_WHOLE + nodes[i].gpu_rest;
        map_put(&t.nodes, free[i].name, &free[i]);
        add_window(&t, &free[i]);
    }
    int r = apply_partitions(&t, needs->limit, err);
    if (r == 0)
        r = apply_rules(&t, err);
    if (r == 0)
        r = look_at_queue(&t, err);
    if (r == 0)
        tell(&t, free, count);
    map_free(&t.nodes);
    buf_free(&t.endings);
    return r;
}
