// SPDX-License-Identifier: Apache-2.0
//
// Queries the service's runs (docs/runs-api.md), and shows their elements as Slurm's jobs.

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_parts.h"
#include "net/tls.h"
#include "slurm/slurm.h"

enum { PATIENCE_S = 9, PAUSE_US = 500000, IDS_MAX = 200 };

// The service has the first nine.
static const char *const states[][2] = {
    {"PENDING", "PD"},   {"RUNNING", "R"},    {"COMPLETING", "CG"},  {"COMPLETED", "CD"},
    {"FAILED", "F"},     {"CANCELLED", "CA"}, {"TIMEOUT", "TO"},     {"OUT_OF_MEMORY", "OOM"},
    {"NODE_FAIL", "NF"}, {"SUSPENDED", "S"},  {"CONFIGURING", "CF"}, {"PREEMPTED", "PR"},
    {"DEADLINE", "DL"},  {"BOOT_FAIL", "BF"}, {"REQUEUED", "RQ"},    {"STOPPED", "ST"},
    {"RESIZING", "RS"},  {"REVOKED", "RV"},   {"SPECIAL_EXIT", "SE"}};
enum { STATES_OF_SERVICE = 9 };

// ---- calls ----

static int ask_once(struct slurm *s, const char *target, const char *body,
                    struct json_tree **ret_json, struct error *err)
{
    const struct address *service;
    int r = cli_app_service(&s->cli, &service, err);
    if (r == 0 && s->cli.flags[0] != NULL && tls_start_client(environ, false, err) < 0)
        return CLI_ERROR_USAGE;
    if (r == CLI_ERROR_NOT_FOUND)
        return error_set(err, CLI_ERROR_UNREACHABLE,
                         "No framework called 'marathon' is active: start mesos-marathon, or set "
                         "MESOS_SLURM_SERVICE to its address");
    if (r == 0)
        r = cli_app_ask(&s->cli, body != NULL ? "POST" : "GET", target, body, ret_json, err);
    return r < 0 && s->cli.status == 503 ? CLI_ERROR_UNREACHABLE : r;
}

int slurm_ask(struct slurm *s, const char *target, const struct json_tree *body,
              struct json_tree **ret_json, struct error *err)
{
    // Before a change, a question waits for the service.
    const char *question = body != NULL ? "/v1/runs?id=0" : target;
    double deadline = cli_now() + PATIENCE_S;
    int r;
    while ((r = ask_once(s, question, NULL, body != NULL ? NULL : ret_json, err)) ==
               CLI_ERROR_UNREACHABLE &&
           cli_now() < deadline) {
        s->cli.has_leader = false;
        usleep(PAUSE_US);
    }
    return r == 0 && body != NULL ? ask_once(s, target, cli_json_text(&s->cli, body), ret_json, err)
                                  : r;
}

int slurm_get_run(struct slurm *s, int64_t number, struct json_tree **ret_run, struct error *err)
{
    struct json_tree *answer;
    int r = slurm_ask(
        s, arena_printf(s->cli.arena, "/v1/runs?id=%" PRId64 "&embed=elements&limit=2", number),
        NULL, &answer, err);
    if (r != 0)
        return r;
    *ret_run = json_tree_get(answer, "runs")->first;
    return *ret_run != NULL ? 0 : error_set(err, CLI_ERROR_NOT_FOUND, "Invalid job id specified");
}

int slurm_act(struct slurm *s, const struct slurm_id *id, const char *action,
              struct json_tree *body, struct error *err)
{
    struct arena *arena = s->cli.arena;
    struct json_tree *answer;
    body = body != NULL ? body : json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    if (id->indices != NULL)
        json_tree_set(body, "indices", json_tree_new(arena, JSON_TREE_TEXT, id->indices));
    int r = slurm_ask(s, arena_printf(arena, "/v1/runs/%" PRId64 "/actions/%s", id->number, action),
                      body, &answer, err);
    if (r == CLI_ERROR_NOT_FOUND)
        return error_set(err, r, "Invalid job id specified");
    return r != 0 ? r : (int)json_tree_integer(answer, "changed");
}

// ---- queries ----

bool slurm_is_active(const char *state)
{
    return strcmp(state, "PENDING") == 0 || strcmp(state, "RUNNING") == 0 ||
           strcmp(state, "COMPLETING") == 0;
}

static size_t find_state(const char *name)
{
    size_t i = 0;
    while (i < ARRAY_COUNT(states) && strcasecmp(name, states[i][0]) != 0 &&
           strcasecmp(name, states[i][1]) != 0)
        i++;
    return i;
}

int slurm_query_make(struct slurm *s, const char *states_option, struct slurm_query *ret_query,
                     struct error *err)
{
    const struct slurm_options *o = &s->options;
    struct slurm_query query = {.ids = slurm_option_list(o, "jobs"),
                                .users = slurm_option_users(s, "user"),
                                .names = slurm_option_list(o, "name"),
                                .partitions = slurm_option_list(o, "partition"),
                                .accounts = slurm_option_list(o, "account"),
                                .qoses = slurm_option_list(o, "qos"),
                                .wckeys = slurm_option_list(o, "wckey"),
                                .states = {.arena = s->arena}};
    if (slurm_has(o, "me"))
        words_add(&query.users, s->user);
    struct words given = slurm_option_list(o, states_option);
    WORDS_FOREACH (&given, name) {
        if (strcasecmp(name, "all") == 0) {
            query.states = (struct words){.arena = s->arena};
            break;
        }
        if (find_state(name) == ARRAY_COUNT(states))
            return error_set(err, -EINVAL, "Invalid job state specified: %s", name);
        words_add(&query.states, states[find_state(name)][0]);
    }
    int r = slurm_hosts_parse(s->arena, slurm_option(o, "nodelist"), &query.hosts, err);
    *ret_query = query;
    return r;
}

struct walk {
    struct slurm *s;
    const struct slurm_query *query;
    struct slurm_id *ids;
    slurm_job_fn *visit;
    void *ctx;
};

static bool allows(const struct words *list, const char *value)
{
    return list->count == 0 || words_has(list, value);
}

static bool is_wanted(const struct walk *w, const struct slurm_job *job)
{
    const struct slurm_query *q = w->query;
    bool has_id = q->ids.count == 0, has_host = q->hosts.count == 0;
    for (size_t i = 0; i < q->ids.count && !has_id; i++) {
        const struct slurm_id *id = &w->ids[i];
        struct slurm_indices indices;
        if (id->step != NULL && strcmp(id->step, "batch") != 0)
            continue; // the service knows no steps of srun
        has_id = id->indices == NULL ? id->number == job->number ||
                                           id->number == json_tree_integer(job->element, "number")
                                     : id->number == job->number &&
                                           slurm_parse_indices(id->indices, job->index, &indices) &&
                                           indices.has_wanted;
    }
    JSON_TREE_FOREACH (json_tree_get(job->element, "hosts"), host)
        has_host = has_host || words_has(&q->hosts, host->text);
    return has_id && has_host && (job->ended == 0 || job->ended >= q->since) &&
           (allows(&q->states, job->state) ||
            (words_has(&q->states, "active") && slurm_is_active(job->state))) &&
           allows(&q->partitions, slurm_job_value(job, JOB_PARTITION)) &&
           allows(&q->qoses, slurm_job_value(job, JOB_QOS)) &&
           allows(&q->wckeys, slurm_job_value(job, JOB_WCKEY)) &&
           allows(&q->accounts, slurm_job_value(job, JOB_ACCOUNT));
}

static int visit_run(const struct walk *w, const struct json_tree *run, struct error *err)
{
    JSON_TREE_FOREACH (json_tree_get(run, "elements"), element) {
        struct slurm_job job = {
            .arena = w->s->cli.arena,
            .run = run,
            .element = element,
            .now = (int64_t)cli_now(),
            .number = json_tree_integer(run, "number"),
            .index = json_tree_has(run, "array") ? json_tree_integer(element, "index") : -1,
            .state = json_tree_text(element, "state"),
            .started = json_tree_integer(element, "started") / 1000,
            .ended = json_tree_integer(element, "ended") / 1000,
        };
        if (strcmp(job.state, "PENDING") == 0) // it may have run before
            job.started = job.ended = 0;
        int r = is_wanted(w, &job) ? w->visit(w->ctx, &job, err) : 0;
        if (r != 0)
            return r;
    }
    return 0;
}

static void put_parameters(struct buf *target, const char *name, const struct words *values)
{
    WORDS_FOREACH (values, value) {
        buf_printf(target, "&%s=", name);
        text_percent_encode(target, value);
    }
}

// Each page has an arena of its own.
static int walk_pages(const struct walk *w, const struct words *ids, struct error *err)
{
    struct slurm *s = w->s;
    const struct slurm_query *q = w->query;
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/v1/runs?embed=elements&limit=5000");
    if (ids->count > 0)
        buf_printf(&target, "&id=%s", words_join(ids, ","));
    put_parameters(&target, "user", &q->users);
    put_parameters(&target, "name", &q->names);
    struct words known = {.arena = s->arena};
    WORDS_FOREACH (&q->states, state)
        if (find_state(state) < STATES_OF_SERVICE || strcmp(state, "active") == 0)
            words_add(&known, state);
    if (known.count > 0)
        buf_printf(&target, "&state=%s", words_join(&known, ","));
    if (q->since > 0)
        buf_printf(&target, "&since=%" PRId64 "000", q->since);
    if (q->until > 0)
        buf_printf(&target, "&until=%" PRId64 "999", q->until);
    int r = 0;
    for (const char *next = NULL; r == 0 && (next == NULL || next[0] != '\0');) {
        AUTO_ARENA struct arena *page = arena_new(0, 0);
        struct json_tree *answer;
        s->cli.arena = page;
        r = slurm_ask(
            s, next != NULL ? arena_printf(page, "%s&from=%s", target.data, next) : target.data,
            NULL, &answer, err);
        if (r == 0) {
            next = arena_strdup(s->arena, json_tree_text(answer, "next"));
            JSON_TREE_FOREACH (json_tree_get(answer, "runs"), run)
                r = r == 0 ? visit_run(w, run, err) : r;
        }
        s->cli.arena = s->arena;
    }
    return r;
}

int slurm_walk(struct slurm *s, const struct slurm_query *query, slurm_job_fn *visit, void *ctx,
               struct error *err)
{
    struct slurm_query part = *query;
    struct slurm_id *all = arena_calloc(s->arena, query->ids.count + 1, sizeof(*all));
    for (size_t i = 0; i < query->ids.count; i++)
        if (!slurm_parse_id(s->arena, query->ids.items[i], &all[i]))
            return error_set(err, -EINVAL, "Invalid job id: %s", query->ids.items[i]);
    // A request has room for only so many ids.
    size_t done = 0;
    int r;
    do {
        struct words ids = {.arena = s->arena};
        part.ids.count = query->ids.count - done < IDS_MAX ? query->ids.count - done : IDS_MAX;
        for (const struct slurm_id *id = all + done; id < all + done + part.ids.count; id++) {
            bool is_one = id->indices != NULL && strpbrk(id->indices, ",-") == NULL;
            words_addf(&ids, "%" PRId64 "%s%s", id->number, is_one ? "_" : "",
                       is_one ? id->indices : "");
        }
        r = walk_pages(&(struct walk){s, &part, all + done, visit, ctx}, &ids, err);
        done += part.ids.count;
    } while (r == 0 && done < query->ids.count);
    return r;
}

// ---- what is shown of a job ----

const char *slurm_label(const struct json_tree *run, const char *name)
{
    char key[64];
    text_format(key, sizeof(key), "slurm.%s", name);
    return json_tree_text(json_tree_get(run, "labels"), key);
}

static const char *either(const char *text, const char *if_empty)
{
    return text[0] != '\0' ? text : if_empty;
}

static const char *number_text(const struct slurm_job *job, int64_t number)
{
    return arena_printf(job->arena, "%" PRId64, number);
}

static const char *reason_of(const struct slurm_job *job)
{
    static const char *const rows[][2] = {
        {"Held", "JobHeldUser"},  {"MaxRunning", "JobArrayTaskLimit"}, {"RetryDelay", "BeginTime"},
        {"TIMEOUT", "TimeLimit"}, {"OUT_OF_MEMORY", "OutOfMemory"},    {"NODE_FAIL", "NodeDown"}};
    const char *reason = json_tree_text(job->element, "reason");
    if (json_tree_is_true(job->element, "heldByRestore"))
        return "JobHeldRestore";
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        if (strcmp(rows[i][0], reason) == 0 || strcmp(rows[i][0], job->state) == 0)
            return rows[i][1];
    if (strcmp(job->state, "FAILED") != 0)
        return either(reason, "None");
    int64_t signal = json_tree_integer(job->element, "signal");
    bool has_run = signal != 0 ? signal != SLURM_LAUNCH_FAILURE
                               : json_tree_integer(job->element, "exitCode") != 0;
    return has_run ? "NonZeroExitCode" : "JobLaunchFailure";
}

static const char *exit_of(const struct slurm_job *job)
{
    int64_t code = json_tree_integer(job->element, "exitCode");
    int64_t signal = json_tree_integer(job->element, "signal");
    bool is_failed = strcmp(job->state, "FAILED") == 0;
    if (strcmp(job->state, "OUT_OF_MEMORY") == 0)
        return "0:125";
    if (slurm_is_active(job->state) || (!is_failed && !job->is_step))
        return "0:0";
    return arena_printf(job->arena, "%" PRId64 ":%" PRId64, code,
                        is_failed && code == 0 && signal == 0 ? SLURM_LAUNCH_FAILURE : signal);
}

static const char *hosts_of(const struct slurm_job *job, bool only_first)
{
    struct words hosts = {.arena = job->arena};
    JSON_TREE_FOREACH (json_tree_get(job->element, "hosts"), host)
        if (job->started != 0 && (hosts.count == 0 || !only_first))
            words_add(&hosts, host->text);
    return slurm_hosts_fold(&hosts);
}

static const char *path_of(const struct slurm_job *job, const char *label)
{
    const struct json_tree *run = job->run;
    struct words values = {.arena = job->arena};
    words_addf(&values, "A=%" PRId64, job->number);
    words_addf(&values, "a=%" PRId64, job->index >= 0 ? job->index : 4294967294);
    words_addf(&values, "j=%" PRId64, json_tree_integer(job->element, "number"));
    words_addf(&values, "J=%s", words_get(&values, "j"));
    words_addf(&values, "x=%s", json_tree_text(run, "name"));
    words_addf(&values, "u=%s", json_tree_text(run, "user"));
    const char *path =
        slurm_expand(&values, either(slurm_label(run, label), json_tree_text(run, label)));
    return path[0] == '/' || path[0] == '\0'
               ? path
               : arena_printf(job->arena, "%s/%s", slurm_job_value(job, JOB_WORK_DIR), path);
}

static const char *time_value(const struct slurm_job *job, enum slurm_what what, int64_t cpus)
{
    struct arena *arena = job->arena;
    int64_t limit = json_tree_integer(job->run, "timeLimit");
    int64_t used = job->started == 0 ? 0 : (job->ended != 0 ? job->ended : job->now) - job->started;
    used = used > 0 ? used : 0; // the clocks may differ
    switch (what) {
    case JOB_LIMIT:
    case JOB_LIMIT_FULL:
    case JOB_LEFT:
        return limit == 0 ? "UNLIMITED"
                          : slurm_text_span(arena, what == JOB_LEFT ? limit - used : limit,
                                            what == JOB_LIMIT_FULL);
    case JOB_USED:
    case JOB_USED_FULL:
        return slurm_text_span(arena, used, what == JOB_USED_FULL);
    case JOB_USED_RAW:
        return number_text(job, used);
    case JOB_CPU_TIME:
        return slurm_text_span(arena, used * cpus, true);
    case JOB_CPU_TIME_RAW:
        return number_text(job, used * cpus);
    case JOB_SUBMITTED:
        return slurm_text_time(arena, json_tree_integer(job->run, "submitted") / 1000, "Unknown");
    case JOB_STARTED:
    case JOB_STARTED_OR_NA:
        return slurm_text_time(arena, job->started, what == JOB_STARTED ? "Unknown" : "N/A");
    case JOB_ENDED:
        return slurm_text_time(arena, job->ended, "Unknown");
    default:
        return job->ended == 0 && job->started != 0
                   ? slurm_text_time(arena, limit > 0 ? job->started + limit : 0, "NONE")
                   : slurm_text_time(arena, job->ended, "N/A");
    }
}

static const char *size_value(const struct slurm_job *job, enum slurm_what what)
{
    const struct json_tree *run = job->run;
    int64_t nodes =
        job->is_step || !json_tree_has(run, "nodes") ? 1 : json_tree_integer(run, "nodes");
    int64_t cpus = (int64_t)ceil(json_tree_number(run, "cpus"));
    int64_t memory = (int64_t)ceil(json_tree_number(run, "mem"));
    int64_t gpus = json_tree_integer(run, "gpus");
    switch (what) {
    case JOB_NODES:
        return number_text(job, nodes);
    case JOB_CPUS:
        return number_text(job, nodes * cpus);
    case JOB_NODE_CPUS:
        return number_text(job, cpus);
    case JOB_NODE_MEMORY:
        return slurm_text_memory(job->arena, memory);
    case JOB_MEMORY:
        return slurm_text_memory(job->arena, nodes * memory);
    case JOB_GRES:
        return gpus > 0 ? arena_printf(job->arena, "gres:gpu:%" PRId64, gpus) : "N/A";
    case JOB_TRES:
        return arena_printf(job->arena, "cpu=%" PRId64 "%s%s,mem=%s,node=%" PRId64, nodes * cpus,
                            gpus > 0 ? ",gres/gpu=" : "",
                            gpus > 0 ? number_text(job, nodes * gpus) : "",
                            slurm_text_memory(job->arena, nodes * memory), nodes);
    default:
        return time_value(job, what, nodes * cpus);
    }
}

static const char *id_value(const struct slurm_job *job, enum slurm_what what)
{
    const char *step = job->is_step ? ".batch" : "";
    const char *index = job->indices != NULL ? job->indices : number_text(job, job->index);
    if (what == JOB_INDEX)
        return job->index >= 0 ? index : "N/A";
    if (what == JOB_ARRAY)
        return number_text(job, job->number);
    if (what == JOB_NUMBER || job->index < 0)
        return arena_printf(job->arena, "%" PRId64 "%s", json_tree_integer(job->element, "number"),
                            step);
    return arena_printf(job->arena,
                        job->indices != NULL ? "%" PRId64 "_[%s]%s" : "%" PRId64 "_%s%s",
                        job->number, index, step);
}

static const char *state_value(const struct slurm_job *job, enum slurm_what what)
{
    const char *by = json_tree_text(job->element, "cancelledBy");
    if (what == JOB_STATE_SHORT && find_state(job->state) < ARRAY_COUNT(states))
        return states[find_state(job->state)][1];
    if (job->is_step && strcmp(job->state, "TIMEOUT") == 0)
        return "CANCELLED";
    if (what == JOB_STATE_BY && !job->is_step && by[0] != '\0' &&
        strcmp(job->state, "CANCELLED") == 0)
        return arena_printf(job->arena, "CANCELLED by %s",
                            either(slurm_uid_of(job->arena, by), by));
    return job->state;
}

const char *slurm_job_value(const void *ctx, int what)
{
    static const char *const labels[][2] = {[JOB_TASKS] = {"tasks", "1"},
                                            [JOB_CPUS_PER_TASK] = {"cpus-per-task", "1"},
                                            [JOB_PARTITION] = {"partition", SLURM_PARTITION},
                                            [JOB_ACCOUNT] = {"account", ""},
                                            [JOB_COMMAND] = {"command", ""},
                                            [JOB_COMMENT] = {"comment", ""},
                                            [JOB_QOS] = {"qos", "normal"},
                                            [JOB_WCKEY] = {"wckey", ""},
                                            [JOB_DEPENDENCY] = {"dependency", ""},
                                            [JOB_FEATURES] = {"constraint", ""},
                                            [JOB_NOT_KEPT] = {"", ""}};
    const struct slurm_job *job = ctx;
    const struct json_tree *run = job->run;
    if (job->is_step &&
        (what == JOB_PARTITION || what == JOB_USER || what == JOB_UID || what == JOB_REASON ||
         what == JOB_LIMIT_FULL || what == JOB_MEMORY || what == JOB_COMMENT))
        return "";
    if (labels[what][0] != NULL)
        return either(slurm_label(run, labels[what][0]), labels[what][1]);
    switch (what) {
    case JOB_ID ... JOB_INDEX:
        return id_value(job, what);
    case JOB_NAME:
        return job->is_step ? "batch" : json_tree_text(run, "name");
    case JOB_USER:
        return json_tree_text(run, "user");
    case JOB_UID:
        return slurm_uid_of(job->arena, json_tree_text(run, "user"));
    case JOB_CLUSTER:
        return SLURM_CLUSTER;
    case JOB_STATE ... JOB_STATE_BY:
        return state_value(job, what);
    case JOB_REASON:
        return reason_of(job);
    case JOB_HOSTS_OR_REASON:
        return strcmp(job->state, "PENDING") == 0 || strcmp(reason_of(job), "None") != 0
                   ? arena_printf(job->arena, "(%s)", reason_of(job))
                   : hosts_of(job, false);
    case JOB_EXIT:
        return exit_of(job);
    case JOB_HOSTS:
        return hosts_of(job, false);
    case JOB_HOSTS_ASSIGNED:
        return either(hosts_of(job, job->is_step), "None assigned");
    case JOB_FIRST_HOST:
        return either(hosts_of(job, true), "n/a");
    case JOB_RESTARTS:
        return number_text(job, json_tree_integer(job->element, "attempt"));
    case JOB_WORK_DIR:
        return either(slurm_label(run, "chdir"), json_tree_text(run, "workDir"));
    case JOB_STDOUT:
    case JOB_STDERR:
        return path_of(job, what == JOB_STDOUT ? "stdout" : "stderr");
    default:
        return size_value(job, what);
    }
}
