// SPDX-License-Identifier: Apache-2.0
//
// sprio: the jobs that have a place in the queue, and what has given it to them. The priority
// follows from the place, and is no sum of the other columns.

#include <errno.h>
#include <inttypes.h>

#include "base/map.h"
#include "slurm/views.h"

#define FORMAT "%.15i %9r %.10Y %.10S %.10F"
#define FORMAT_USERS "%.15i %9r %.8u %.10Y %.10S %.10F"
#define FORMAT_LONG "%.15i %9r %.8u %.10Y %.10S %.10A %.10B %.10F %.10J %.10P %.10Q %.11N %.20T"
#define FORMAT_NORMAL "%.15i %9r %10y %10f"
#define FORMAT_NORMAL_LONG "%.15i %9r %.8u %10y %10a %10b %10f %10j %10p %10q %20t"

enum { FAIR_SHARE_WEIGHT = 10000 };
enum { SITE = JOB_NOT_KEPT + 1, NICE, FAIR_SHARE, FAIR_SHARE_NORMAL, PRIORITY_NORMAL };

#define UNUSED(title_, letter_, text_) {title_, letter_, .what = JOB_NOT_KEPT, .fixed = (text_)}
static const struct slurm_field fields[] = {
    {"JOBID", 'i', .what = JOB_NUMBER},
    {"PARTITION", 'r', .what = JOB_PARTITION},
    {"USER", 'u', .what = JOB_USER},
    {"CLUSTER", 'c', .what = JOB_CLUSTER},
    {"PRIORITY", 'Y', .what = JOB_PRIORITY},
    {"PRIORITY", 'y', .what = PRIORITY_NORMAL},
    {"SITE", 'S', .what = SITE},
    {"NICE", 'N', .what = NICE},
    {"FAIRSHARE", 'F', .what = FAIR_SHARE},
    {"FAIRSHARE", 'f', .what = FAIR_SHARE_NORMAL},
    // As in a Slurm that gives these factors no weight.
    UNUSED("AGE", 'A', "0"),
    UNUSED("AGE", 'a', "0.0000000"),
    UNUSED("ASSOC", 'B', "0"),
    UNUSED("ASSOC", 'b', "0.0000000"),
    UNUSED("JOBSIZE", 'J', "0"),
    UNUSED("JOBSIZE", 'j', "0.0000000"),
    UNUSED("PARTITION", 'P', "0"),
    UNUSED("PARTITION", 'p', "0.0000000"),
    UNUSED("QOS", 'Q', "0"),
    UNUSED("QOS", 'q', "0.0000000"),
    UNUSED("TRES", 'T', ""),
    UNUSED("TRES", 't', ""),
    {0},
};

struct listing {
    struct slurm_rows rows;
    struct map users;    // name -> its entry in the shares
    int64_t last_number; // of the run that has the latest line
};

struct line {
    const struct slurm_job *job;
    const struct json_tree *user; // or NULL
};

static const char *value_of(const void *ctx, int what)
{
    const struct line *l = ctx;
    struct arena *arena = l->job->arena;
    int64_t priority = json_tree_integer(l->job->run, "priority");
    switch (what) {
    case SITE:
        return arena_printf(arena, "%" PRId64, priority > 0 ? priority : 0);
    case NICE:
        return arena_printf(arena, "%" PRId64, priority < 0 ? -priority : 0);
    case FAIR_SHARE:
        return l->user != NULL
                   ? arena_printf(arena, "%.0f", slurm_fair_share(l->user) * FAIR_SHARE_WEIGHT)
                   : "";
    case FAIR_SHARE_NORMAL:
        return l->user != NULL ? arena_printf(arena, "%.7f", slurm_fair_share(l->user)) : "";
    case PRIORITY_NORMAL:
        return slurm_job_value(l->job, JOB_PRIORITY_FRACTION);
    default:
        return slurm_job_value(l->job, what);
    }
}

static const char *weight_of(const void *ctx, int what)
{
    switch (what) {
    case JOB_NUMBER:
        return "Weights";
    case SITE:
        return "1";
    case FAIR_SHARE:
    case FAIR_SHARE_NORMAL:
        return ctx;
    default:
        return "";
    }
}

// The first waiting element stands for its array.
static int on_job(void *ctx, const struct slurm_job *job, struct error *)
{
    struct listing *l = ctx;
    if (!json_tree_has(job->element, "place") || job->number == l->last_number)
        return 0;
    l->last_number = job->number;
    struct line line = {job, map_get(&l->users, json_tree_text(job->run, "user"))};
    slurm_rows_add(&l->rows, job, value_of, &line);
    return 0;
}

static const char *choose_format(const struct slurm_options *o)
{
    if (slurm_has(o, "format"))
        return slurm_option(o, "format");
    if (slurm_has(o, "norm"))
        return slurm_has(o, "long") ? FORMAT_NORMAL_LONG : FORMAT_NORMAL;
    if (slurm_has(o, "long"))
        return FORMAT_LONG;
    return slurm_has(o, "user") ? FORMAT_USERS : FORMAT;
}

static int collect(struct slurm *s, struct listing *l, struct error *err)
{
    struct slurm_query query;
    struct json_tree *shares;
    int r = slurm_query_make(s, "state", &query, err);
    if (r == 0)
        r = slurm_get_shares(s, &shares, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(shares, "users"), user)
        map_put(&l->users, json_tree_text(user, "user"), user);
    words_add(&query.states, "PENDING");
    query.wants_first_waiting = query.ids.count == 0;
    if (query.wants_first_waiting)
        r = slurm_walk_runs(s, &query, on_job, l, err);
    else
        r = slurm_walk(s, &query, on_job, l, err);
    map_free(&l->users);
    return r;
}

static int run(struct slurm *s, struct error *err)
{
    const struct slurm_options *o = &s->options;
    if (o->words.count > 0)
        return error_set(err, -EINVAL, "Unrecognized option: %s", o->words.items[0]);
    struct slurm_columns columns;
    struct slurm_order order;
    struct listing l = {.rows = {.arena = s->arena, .columns = &columns, .order = &order}};
    int r = slurm_columns_parse(s->arena, choose_format(o), SLURM_LETTERS, fields, &columns, err);
    if (r == 0)
        r = slurm_order_parse(slurm_has(o, "sort") ? slurm_option(o, "sort") : "i", fields, &order,
                              err);
    if (r == 0 && !slurm_has(o, "weights"))
        r = collect(s, &l, err);
    if (r != 0)
        return r;
    if (l.rows.count == 0 && slurm_has(o, "jobs") && !slurm_has(o, "weights")) {
        cli_print("Unable to find jobs matching user/id(s) specified\n");
        return 0;
    }
    if (!slurm_has(o, "noheader"))
        slurm_print_line(&columns, NULL, NULL);
    if (slurm_has(o, "weights"))
        slurm_print_line(&columns, weight_of, arena_printf(s->arena, "%d", FAIR_SHARE_WEIGHT));
    slurm_rows_print(&l.rows);
    return 0;
}

static const struct slurm_option options[] = {
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"format", 'o', SLURM_VALUE, .help = "the columns, as in \"%i %u %Y\"",
     .variable = "SPRIO_FORMAT"},
    {"jobs", 'j', SLURM_LIST, .help = "only these jobs"},
    {"local", 0, SLURM_SWITCH, .help = "only this cluster, as always"},
    {"long", 'l', SLURM_SWITCH, .help = "more columns"},
    {"noheader", 'h', SLURM_SWITCH, .help = "no header"},
    {"norm", 'n', SLURM_SWITCH, .help = "fractions between 0 and 1"},
    {"partition", 'p', SLURM_LIST, .help = "only jobs in these partitions"},
    {"sort", 'S', SLURM_VALUE,
     .help = "the order, by letters of --format; -Y is that of the queue"},
    {"user", 'u', SLURM_LIST, .help = "only jobs of these users"},
    {"weights", 'w', SLURM_SWITCH, .help = "the scale of each column, instead of the jobs"},
    {0},
};
const struct slurm_command slurm_sprio = {"sprio", "", options, .if_away = "sprio: error",
                                          .run = run};
