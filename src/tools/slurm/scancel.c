// SPDX-License-Identifier: Apache-2.0
//
// scancel: ends jobs, or sends them a signal.

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>

#include "slurm/slurm.h"

static int send_signal(struct slurm *s, const struct slurm_id *id, int signal, struct error *err)
{
    struct json_tree *run, *body = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
    int r = slurm_get_run(s, id->number, &run, err);
    if (r != 0)
        return r;
    enum slurm_target target = slurm_has(&s->options, "batch") ? SLURM_TO_SCRIPT
                               : slurm_has(&s->options, "full") || signal == SIGKILL
                                   ? SLURM_TO_ALL
                                   : SLURM_TO_STEPS;
    // Other runs have no mesos-slurm-node that could pass the signal on.
    if (slurm_label(run, "tasks")[0] != '\0') {
        json_tree_set(body, "value",
                      json_tree_new_integer(s->arena, signal + (int)target * SLURM_TARGET_UNIT));
        signal = SLURM_CARRIER;
    } else if (target == SLURM_TO_ALL) {
        json_tree_set(body, "to", json_tree_new(s->arena, JSON_TREE_TEXT, "all"));
    }
    json_tree_set(body, "signal", json_tree_new_integer(s->arena, signal));
    return slurm_act(s, id, "signal", body, err);
}

// Returns 1 if the job may not be changed. A job that has ended or never existed is no error.
static int cancel(struct slurm *s, const char *word, const struct slurm_id *id, int signal,
                  struct error *err)
{
    bool is_verbose = slurm_has(&s->options, "verbose");
    bool ends = signal == 0 || (signal == SIGKILL && !slurm_has(&s->options, "batch"));
    if (is_verbose && ends)
        slurm_say(s, "Terminating job %s", word);
    else if (is_verbose)
        slurm_say(s, "Signal %d to job %s", signal, word);
    struct json_tree *body = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(body, "by", json_tree_new(s->arena, JSON_TREE_TEXT, s->user));
    int r = ends ? slurm_act(s, id, "cancel", body, err) : 0;
    if (r >= 0 && signal != 0) {
        int signalled = send_signal(s, id, signal, err);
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

// The jobs that filters select. The elements of an array are cancelled by one call.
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

static int on_job(void *ctx, const struct slurm_job *job, struct error *err)
{
    (void)err;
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

static int choose(struct slurm *s, struct words *ids, struct error *err)
{
    struct slurm_query q;
    int r = slurm_query_make(s, "state", &q, err);
    size_t filters = q.users.count + q.names.count + q.partitions.count + q.accounts.count +
                     q.hosts.count + q.states.count + q.qoses.count + q.wckeys.count;
    if (r == 0 && filters + ids->count == 0)
        return error_set(err, -EINVAL, "No job identification provided");
    if (r != 0 || filters == 0)
        return r;
    q.ids = *ids;
    q.since = s->now;
    if (q.states.count == 0)
        words_add(&q.states, "active");
    struct chosen c = {.ids = {.arena = s->arena}};
    r = slurm_walk(s, &q, on_job, &c, err);
    end_run(&c);
    *ids = c.ids;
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
    int signal = 0, status = 0;
    if (name != NULL && !slurm_parse_signal(name, &signal))
        return error_set(err, -EINVAL, "Unknown job signal: %s", name);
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
    int r = choose(s, &ids, err);
    for (size_t i = 0; i < ids.count && r >= 0; i++) {
        slurm_parse_id(s->arena, ids.items[i], &id);
        r = cancel(s, ids.items[i], &id, signal, err);
        status |= r > 0;
    }
    return r < 0 ? r : status;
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
    {"signal", 's', SLURM_VALUE, .help = "send this signal to the steps instead of cancelling"},
    {"state", 't', SLURM_LIST, .help = "only jobs in these states", .variable = "SCANCEL_STATE"},
    {"user", 'u', SLURM_LIST, .help = "only jobs of these users", .variable = "SCANCEL_USER"},
    {"verbose", 'v', SLURM_SWITCH, .help = "name each job", .variable = "SCANCEL_VERBOSE"},
    {"wckey", 0, SLURM_LIST, .help = "only jobs with these keys", .variable = "SCANCEL_WCKEY"},
    {0},
};
const struct slurm_command slurm_scancel = {"scancel", "[JOB ...]", options,
                                            .if_away = "scancel: error", .run = run};
