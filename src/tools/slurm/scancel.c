// SPDX-License-Identifier: Apache-2.0
//
// scancel: ends jobs, or sends them a signal.

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "slurm/slurm.h"

// What is done to each job.
struct order {
    int signal;          // 0: cancel
    bool ends;           // it cancels, perhaps with SIGKILL
    struct words states; // only to elements in these; none: to all
};

// A job as the user or a filter has named it.
struct target {
    const char *word;
    int64_t number;
    bool has_waiting, has_launched; // elements
};

static struct json_tree *make_body(struct slurm *s, const struct words *wanted)
{
    struct arena *arena = s->cli.arena;
    struct json_tree *body = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    struct json_tree *states = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    WORDS_FOREACH (wanted, state)
        json_tree_add(states, json_tree_new(arena, JSON_TREE_TEXT, state));
    if (states->count > 0)
        json_tree_set(body, "states", states);
    return body;
}

static int send_signal(struct slurm *s, const struct slurm_id *id, const struct order *order,
                       struct error *err)
{
    struct json_tree *run, *body = make_body(s, &order->states);
    int signal = order->signal;
    if (order->ends && words_has(&order->states, "RUNNING")) // the cancel has changed their state
        json_tree_add(json_tree_find(body, "states"),
                      json_tree_new(s->cli.arena, JSON_TREE_TEXT, "COMPLETING"));
    int r = slurm_get_run(s, id->number, &run, err);
    if (r != 0)
        return r;
    enum slurm_target target = slurm_has(&s->options, "batch") ? SLURM_TO_SCRIPT
                               : slurm_has(&s->options, "full") || signal == SIGKILL
                                   ? SLURM_TO_ALL
                                   : SLURM_TO_STEPS;
    // Other runs have no mesos-slurm-node that could pass the signal on.
    if (slurm_label(run, "tasks")[0] != '\0') {
        json_tree_set(
            body, "value",
            json_tree_new_integer(s->cli.arena, signal + (int)target * SLURM_TARGET_UNIT));
        signal = SLURM_CARRIER;
    } else if (target == SLURM_TO_ALL) {
        json_tree_set(body, "to", json_tree_new(s->cli.arena, JSON_TREE_TEXT, "all"));
    }
    json_tree_set(body, "signal", json_tree_new_integer(s->cli.arena, signal));
    return slurm_act(s, id, "signal", body, err);
}

static int send_cancel(struct slurm *s, const struct slurm_id *id, const struct words *states,
                       struct error *err)
{
    struct json_tree *body = make_body(s, states);
    json_tree_set(body, "by", json_tree_new(s->cli.arena, JSON_TREE_TEXT, s->user));
    return slurm_act(s, id, "cancel", body, err);
}

// Returns 1 if the job may not be changed. A job that has ended or never existed is no error.
static int cancel(struct slurm *s, const char *word, const struct slurm_id *id,
                  const struct order *order, struct error *err)
{
    int signal = order->signal;
    bool is_verbose = slurm_has(&s->options, "verbose");
    if (is_verbose && order->ends)
        slurm_say(s, "Terminating job %s", word);
    else if (is_verbose)
        slurm_say(s, "Signal %d to job %s", signal, word);
    int r = order->ends ? send_cancel(s, id, &order->states, err) : 0;
    if (r >= 0 && signal != 0) {
        int signalled = send_signal(s, id, order, err);
        r = signalled != 0 ? signalled : r;
    }
    if (r == CLI_ERROR_UNREACHABLE)
        return r;
    bool is_refused = r < 0 && r != CLI_ERROR_NOT_FOUND;
    if (is_refused || (r <= 0 && is_verbose))
        slurm_say(s, "error: Kill job error on job id %s: %s", word,
                  r < 0 ? err->text : "Job/step already completing or completed");
    return is_refused;
}

// Takes the target's waiting elements if `is_early`, and otherwise the others. A target that only
// waits gets the whole order early, since it may have started meanwhile.
static int visit(struct slurm *s, const struct target *t, const struct order *order, bool is_early,
                 struct error *err)
{
    struct slurm_id id;
    slurm_parse_id(s->cli.arena, t->word, &id);
    bool goes_first = t->has_waiting && !t->has_launched;
    if (is_early == goes_first)
        return cancel(s, t->word, &id, order, err);
    if (!is_early || !t->has_waiting || !order->ends)
        return 0;
    if (!words_has(&order->states, "PENDING") && !words_has(&order->states, "active"))
        return 0;
    struct words waiting = words_split(s->cli.arena, "PENDING", ',');
    int r = send_cancel(s, &id, &waiting, err);
    return r == CLI_ERROR_UNREACHABLE ? r : 0; // the late call tells of a refusal
}

// Returns 1 if a job may not be changed.
static int visit_all(struct slurm *s, const struct buf *targets, const struct order *order,
                     bool is_early, struct error *err)
{
    const struct target *all = (const void *)targets->data;
    int r = 0, status = 0;
    for (size_t i = 0; i < targets->size / sizeof(*all) && r >= 0; i++) {
        AUTO_ARENA struct arena *page = arena_new(0, 0);
        s->cli.arena = page;
        r = visit(s, &all[i], order, is_early, err);
        s->cli.arena = s->arena;
        status |= r > 0;
    }
    return r < 0 ? r : status;
}

static void add_targets(const struct words *ids, struct buf *targets)
{
    WORDS_FOREACH (ids, word) {
        const struct target one = {word, strtoll(word, NULL, 10), .has_launched = true};
        buf_append(targets, &one, sizeof(one));
    }
}

// The jobs on some hosts. The elements of an array are cancelled by one call.
struct chosen {
    struct words ids;
    struct buf indices;
    int64_t number, start, last;
};

static void end_range(struct chosen *c)
{
    buf_printf(&c->indices, "%s%" PRId64 "-%" PRId64, c->indices.size > 0 ? "," : "", c->start,
               c->last);
}

static void end_run(struct chosen *c)
{
    if (c->number != 0 && c->start >= 0) {
        end_range(c);
        words_addf(&c->ids, "%" PRId64 "_[%s]", c->number, c->indices.data);
    } else if (c->number != 0) {
        words_addf(&c->ids, "%" PRId64, c->number);
    }
    buf_free(&c->indices);
}

static int on_job(void *ctx, const struct slurm_job *job, struct error *)
{
    struct chosen *c = ctx;
    bool is_same = job->number == c->number;
    if (!is_same)
        end_run(c);
    else if (job->index != c->last + 1)
        end_range(c);
    if (!is_same || job->index != c->last + 1)
        c->start = job->index;
    c->number = job->number;
    c->last = job->index;
    return 0;
}

// Only launched elements have hosts, so this does not read those that wait.
static int choose_by_hosts(struct slurm *s, struct slurm_query *q, const struct words *ids,
                           struct buf *targets, struct error *err)
{
    struct chosen c = {.ids = {.arena = s->arena}};
    struct words wanted = q->states;
    q->states = (struct words){.arena = s->arena};
    if (words_has(&wanted, "active") || words_has(&wanted, "RUNNING"))
        words_add(&q->states, "RUNNING");
    if (words_has(&wanted, "active") || words_has(&wanted, "COMPLETING"))
        words_add(&q->states, "COMPLETING");
    q->ids = *ids;
    int r = q->states.count > 0 ? slurm_walk(s, q, on_job, &c, err) : 0;
    end_run(&c);
    add_targets(&c.ids, targets);
    return r;
}

struct search {
    struct arena *arena;
    const char *word; // NULL: each run is named by its number
    struct buf *targets;
};

static int on_run(void *ctx, const struct slurm_job *job, struct error *)
{
    const struct search *search = ctx;
    const struct json_tree *counts = json_tree_get(job->run, "counts");
    const struct target one = {
        .word = search->word != NULL ? search->word
                                     : arena_printf(search->arena, "%" PRId64, job->number),
        .number = job->number,
        .has_waiting = json_tree_integer(counts, "PENDING") > 0,
        .has_launched =
            json_tree_integer(counts, "RUNNING") + json_tree_integer(counts, "COMPLETING") > 0};
    buf_append(search->targets, &one, sizeof(one));
    return 0;
}

// Reads no elements, of which there may be millions. The service applies the filter of states.
static int choose_runs(struct slurm *s, struct slurm_query *q, const struct words *ids,
                       struct buf *targets, struct error *err)
{
    struct search search = {.arena = s->arena, .targets = targets};
    int r = ids->count == 0 ? slurm_walk_runs(s, q, on_run, &search, err) : 0;
    for (size_t i = 0; i < ids->count && r == 0; i++) {
        search.word = ids->items[i];
        q->ids = words_split(s->arena, ids->items[i], ',');
        r = slurm_walk_runs(s, q, on_run, &search, err);
    }
    return r;
}

// The newest job comes first. Otherwise the cancel of a job could meet the dependency of a later
// one.
static int compare_targets(const void *a, const void *b)
{
    int64_t first = ((const struct target *)a)->number, second = ((const struct target *)b)->number;
    return (first < second) - (first > second);
}

static int choose(struct slurm *s, const struct words *ids, struct order *order,
                  struct buf *targets, struct error *err)
{
    struct slurm_query q;
    int r = slurm_query_make(s, "state", &q, err);
    size_t filters = q.users.count + q.names.count + q.partitions.count + q.accounts.count +
                     q.hosts.count + q.states.count + q.qoses.count + q.wckeys.count +
                     q.reservations.count;
    if (r == 0 && filters + ids->count == 0)
        return error_set(err, -EINVAL, "No job identification provided");
    if (r == 0 && filters == 0)
        add_targets(ids, targets);
    if (r != 0 || filters == 0)
        return r;
    q.since = s->now;
    if (q.states.count == 0)
        words_add(&q.states, "active");
    order->states = slurm_states_of_service(&q.states);
    r = q.hosts.count > 0 ? choose_by_hosts(s, &q, ids, targets, err)
                          : choose_runs(s, &q, ids, targets, err);
    if (targets->size > 0)
        qsort(targets->data, targets->size / sizeof(struct target), sizeof(struct target),
              compare_targets);
    return r;
}

static bool names_others_too(const struct slurm *s)
{
    struct words users = slurm_option_users(s, "user");
    WORDS_FOREACH (&users, user)
        if (slurm_has(&s->options, "me") && strcmp(user, s->user) != 0)
            return true;
    return false;
}

static int run(struct slurm *s, struct error *err)
{
    const char *name = slurm_option(&s->options, "signal");
    struct order order = {0};
    if (name != NULL && !slurm_parse_signal(name, &order.signal))
        return error_set(err, -EINVAL, "Unknown job signal: %s", name);
    order.ends = order.signal == 0 || (order.signal == SIGKILL && !slurm_has(&s->options, "batch"));
    struct slurm_id id;
    struct words ids = words_split(s->arena, words_join(&s->options.words, ","), ',');
    if (ids.count == 0 && s->options.words.count > 0) // the filters alone would select more
        return error_set(err, -EINVAL, "Invalid job id '%s'", s->options.words.items[0]);
    if (names_others_too(s))
        return error_set(err, -EINVAL, "--me and --user name different users: give one of them");
    WORDS_FOREACH (&ids, word) {
        if (!slurm_parse_id(s->arena, word, &id))
            return error_set(err, -EINVAL, "Invalid job id %s", word);
        if (id.step != NULL)
            return error_set(err, -EINVAL, "%s: a single step cannot be named; signal its srun",
                             word);
    }
    AUTO_BUF struct buf targets = BUF_INIT;
    int r = choose(s, &ids, &order, &targets, err);
    if (r != 0)
        return r;
    // Those that wait go first, or they would start in the room of the others.
    int early = visit_all(s, &targets, &order, true, err);
    if (early < 0)
        return early;
    r = visit_all(s, &targets, &order, false, err);
    return r != 0 ? r : early;
}

static const struct slurm_option options[] = {
    {"account", 'A', SLURM_LIST, .help = "only jobs of these accounts",
     .variable = "SCANCEL_ACCOUNT"},
    {"batch", 'b', SLURM_SWITCH, .help = "signal only the script's shell",
     .variable = "SCANCEL_BATCH"},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"full", 'f', SLURM_SWITCH, .help = "signal the script, its children and the steps",
     .variable = "SCANCEL_FULL"},
    {"me", 0, SLURM_SWITCH, .help = "only your own jobs"},
    {"name", 'n', SLURM_LIST, .help = "only jobs with these names", .variable = "SCANCEL_NAME"},
    {"nodelist", 'w', SLURM_LIST, .help = "only jobs on these nodes"},
    {"partition", 'p', SLURM_LIST, .help = "only jobs in these partitions",
     .variable = "SCANCEL_PARTITION"},
    {"qos", 'q', SLURM_LIST, .help = "only jobs with these qualities of service",
     .variable = "SCANCEL_QOS"},
    {"quiet", 'Q', SLURM_SWITCH,
     .help = "say nothing of jobs that have ended, as without --verbose"},
    {"reservation", 'R', SLURM_LIST, .help = "only jobs of these reservations"},
    {"signal", 's', SLURM_VALUE, .help = "send this signal to the steps instead of cancelling"},
    {"state", 't', SLURM_LIST, .help = "only jobs in these states", .variable = "SCANCEL_STATE"},
    {"user", 'u', SLURM_LIST, .help = "only jobs of these users", .variable = "SCANCEL_USER"},
    {"verbose", 'v', SLURM_SWITCH, .help = "name each job", .variable = "SCANCEL_VERBOSE"},
    {"wckey", 0, SLURM_LIST, .help = "only jobs with these keys", .variable = "SCANCEL_WCKEY"},
    {0},
};
const struct slurm_command slurm_scancel = {"scancel", "[JOB ...]", options,
                                            .if_away = "scancel: error", .run = run};
