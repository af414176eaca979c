// SPDX-License-Identifier: Apache-2.0
//
// Queries the service's runs (docs/reference/runs-api.md), and visits their elements as Slurm's
// jobs.

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "net/tls.h"
#include "remote/cli_definition.h"
#include "remote/cli_service.h"
#include "slurm/slurm.h"

enum { PATIENCE_S = 9, PAUSE_US = 500000, IDS_MAX = 200 };

// The service has the first nine, and PREEMPTED.
static const char *const states[][2] = {
    {"PENDING", "PD"},     {"RUNNING", "R"},       {"COMPLETING", "CG"},   {"COMPLETED", "CD"},
    {"FAILED", "F"},       {"CANCELLED", "CA"},    {"TIMEOUT", "TO"},      {"OUT_OF_MEMORY", "OOM"},
    {"NODE_FAIL", "NF"},   {"SUSPENDED", "S"},     {"CONFIGURING", "CF"},  {"PREEMPTED", "PR"},
    {"DEADLINE", "DL"},    {"BOOT_FAIL", "BF"},    {"REQUEUED", "RQ"},     {"STOPPED", "ST"},
    {"RESIZING", "RS"},    {"REVOKED", "RV"},      {"SPECIAL_EXIT", "SE"}, {"RESV_DEL_HOLD", "RD"},
    {"REQUEUE_FED", "RF"}, {"REQUEUE_HOLD", "RH"}, {"SIGNALING", "SI"},    {"STAGE_OUT", "SO"}};
enum { STATES_OF_SERVICE = 9 };

// ---- calls ----

static int ask_once(struct slurm *s, const char *method, const char *target, const char *body,
                    struct json_tree **ret_json, struct error *err)
{
    const struct address *service;
    int r = cli_app_service(&s->cli, &service, err);
    if (r == 0 && s->cli.service != NULL && tls_start_client(environ, false, err) < 0)
        return CLI_ERROR_USAGE;
    if (r == CLI_ERROR_NOT_FOUND)
        return error_set(err, CLI_ERROR_UNREACHABLE,
                         "No framework called 'marathon' is active: start mesos-marathon, or set "
                         "MESOS_SLURM_SERVICE to its address");
    if (r == 0)
        r = cli_app_ask(&s->cli, method, target, body, ret_json, err);
    return r < 0 && s->cli.status == 503 ? CLI_ERROR_UNREACHABLE : r;
}

static int get_patiently(struct slurm *s, const char *target, struct json_tree **ret_json,
                         struct error *err)
{
    double deadline = cli_now() + (s->is_hasty ? 0 : PATIENCE_S);
    int r;
    while ((r = ask_once(s, "GET", target, NULL, ret_json, err)) == CLI_ERROR_UNREACHABLE &&
           cli_now() < deadline) {
        s->cli.has_leader = false;
        usleep(PAUSE_US);
    }
    return r;
}

int slurm_change(struct slurm *s, const char *method, const char *target,
                 const struct json_tree *body, struct json_tree **ret_json, struct error *err)
{
    // Before a change, a question waits for the service.
    int r = get_patiently(s, "/v1/runs?id=0", NULL, err);
    if (r != 0)
        return r;
    return ask_once(s, method, target, body != NULL ? cli_json_text(&s->cli, body) : NULL, ret_json,
                    err);
}

int slurm_ask(struct slurm *s, const char *target, const struct json_tree *body,
              struct json_tree **ret_json, struct error *err)
{
    return body != NULL ? slurm_change(s, "POST", target, body, ret_json, err)
                        : get_patiently(s, target, ret_json, err);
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
    if (r == 0 && strcmp(action, "update") == 0)
        JSON_TREE_FOREACH (json_tree_get(answer, "warnings"), warning)
            slurm_say(s, "warning: %s", cli_clean(arena, warning->text));
    return r != 0 ? r : (int)json_tree_integer(answer, "changed");
}

int slurm_resolve_conditions(struct slurm *s, struct json_tree *definition, struct error *err)
{
    JSON_TREE_FOREACH (json_tree_get(definition, "after"), one) {
        struct json_tree *run;
        int64_t number = json_tree_integer(one, "run");
        int r = slurm_get_run(s, number, &run, err);
        if (r == CLI_ERROR_NOT_FOUND)
            return error_set(err, r, "Job dependency problem: no job %" PRId64, number);
        if (r != 0)
            return r;
        const struct json_tree *element = json_tree_get(run, "elements")->first;
        if (json_tree_integer(run, "number") == number || element == NULL)
            continue;
        json_tree_set(one, "run",
                      json_tree_new_integer(s->arena, json_tree_integer(run, "number")));
        json_tree_set(one, "index",
                      json_tree_new_integer(s->arena, json_tree_integer(element, "index")));
    }
    return 0;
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

const char *slurm_short_state(const char *state)
{
    return find_state(state) < ARRAY_COUNT(states) ? states[find_state(state)][1] : state;
}

struct words slurm_states_of_service(const struct words *wanted)
{
    struct words known = {.arena = wanted->arena};
    WORDS_FOREACH (wanted, state)
        if (find_state(state) < STATES_OF_SERVICE || strcmp(state, "active") == 0 ||
            strcmp(state, "PREEMPTED") == 0)
            words_add(&known, state);
    return known;
}

static int read_unit(const struct slurm_options *o, char *ret_unit, struct error *err)
{
    const char *text = slurm_option(o, "units");
    if (text != NULL && (strlen(text) != 1 || strchr("KMGTPkmgtp", text[0]) == NULL))
        return error_set(err, -EINVAL, "Invalid --units '%s': give K, M, G, T or P", text);
    if (text != NULL)
        *ret_unit = (char)toupper((unsigned char)text[0]);
    else if (slurm_has(o, "noconvert"))
        *ret_unit = SLURM_AS_KEPT;
    return 0;
}

// Only a cancel is refused for an unknown node. Jobs may have run on a node that is no longer
// listed.
static int resolve_hosts(struct slurm *s, struct slurm_query *q, struct error *err)
{
    struct slurm_node *nodes;
    const char *unknown = NULL;
    size_t count;
    q->former_hosts.arena = s->arena;
    if (q->hosts.count == 0)
        return 0;
    int r = slurm_get_nodes(s, &nodes, &count, err);
    if (r == 0)
        r = slurm_resolve_nodes(nodes, count, &q->hosts, &unknown, err);
    if (r != 0)
        return r;
    for (size_t i = 0; i < count; i++)
        if (words_has(&q->hosts, nodes[i].name))
            words_add(&q->former_hosts, nodes[i].names.hostname);
    if (unknown == NULL || s->has_partial_nodes)
        return 0;
    if (strcmp(s->options.command, "scancel") == 0)
        return error_set(err, -EINVAL, "Invalid node name specified: %s", unknown);
    slurm_say(s, "warning: --nodelist names %s, which sinfo does not list now", unknown);
    return 0;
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
                                .reservations = slurm_option_list(o, "reservation"),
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
    if (r == 0)
        r = read_unit(o, &query.unit, err);
    if (r == 0)
        r = resolve_hosts(s, &query, err);
    *ret_query = query;
    return r;
}

struct walk {
    struct slurm *s;
    const struct slurm_query *query;
    struct slurm_id *ids;
    slurm_job_fn *visit;
    void *ctx;
    bool has_elements;
};

static bool allows(const struct words *list, const char *value)
{
    return list->count == 0 || words_has(list, value);
}

static bool is_wanted_run(const struct slurm_query *q, const struct slurm_job *job)
{
    return allows(&q->partitions, slurm_job_value(job, JOB_PARTITION)) &&
           allows(&q->qoses, slurm_job_value(job, JOB_QOS)) &&
           allows(&q->wckeys, slurm_job_value(job, JOB_WCKEY)) &&
           allows(&q->reservations, slurm_job_value(job, JOB_RESERVATION)) &&
           allows(&q->accounts, slurm_job_value(job, JOB_ACCOUNT));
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
        has_host =
            has_host || words_has(&q->hosts, host->text) ||
            (!json_tree_has(job->element, "nodeNames") && words_has(&q->former_hosts, host->text));
    JSON_TREE_FOREACH (json_tree_get(job->element, "nodeNames"), name)
        has_host = has_host || words_has(&q->hosts, name->text);
    return has_id && has_host && (job->ended == 0 || job->ended >= q->since) &&
           (allows(&q->states, job->state) ||
            (words_has(&q->states, "active") && slurm_is_active(job->state)));
}

// The service has the sum of the processor time, and the memory of the largest process.
static void read_use(struct slurm_job *job)
{
    const struct json_tree *element = job->element, *first = cli_run_node_names(element)->first;
    job->cpu = job->memory = (struct slurm_measure){.sum = -1, .most = -1, .least = -1};
    if (job->ended == 0)
        return;
    const char *host = slurm_job_nodes(job) == 1 && first != NULL ? first->text : NULL;
    bool is_alone = slurm_job_tasks(job) == 1;
    if (json_tree_has(element, "cpuSeconds")) {
        double seconds = job->cpu.sum = json_tree_number(element, "cpuSeconds");
        if (is_alone)
            job->cpu = (struct slurm_measure){seconds, seconds, seconds, host, host};
    }
    if (json_tree_has(element, "maxMem")) {
        double size = job->memory.most = json_tree_number(element, "maxMem");
        job->memory.most_host = host;
        if (is_alone)
            job->memory = (struct slurm_measure){size, size, size, host, host};
    }
}

static int visit_run(const struct walk *w, const struct json_tree *run, struct error *err)
{
    const struct slurm_job whole = {.arena = w->s->cli.arena,
                                    .run = run,
                                    .element = json_tree_get(run, "firstWaiting"),
                                    .now = (int64_t)cli_now(),
                                    .number = json_tree_integer(run, "number"),
                                    .index = -1,
                                    .state = json_tree_text(run, "state"),
                                    .unit = w->query->unit};
    if (!is_wanted_run(w->query, &whole))
        return 0;
    if (!w->has_elements)
        return w->visit(w->ctx, &whole, err);
    JSON_TREE_FOREACH (json_tree_get(run, "elements"), element) {
        struct slurm_job job = whole;
        job.element = element;
        job.index = json_tree_has(run, "array") ? json_tree_integer(element, "index") : -1;
        job.state = json_tree_text(element, "state");
        if (strcmp(job.state, "PENDING") != 0) { // else the times are those of an earlier attempt
            job.started = json_tree_integer(element, "started") / 1000;
            job.ended = json_tree_integer(element, "ended") / 1000;
        }
        read_use(&job);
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
    buf_printf(&target, "/v1/runs?limit=5000%s", w->has_elements ? "&embed=elements" : "");
    if (q->wants_first_waiting)
        buf_puts(&target, "&embed=firstWaiting");
    if (ids->count > 0)
        buf_printf(&target, "&id=%s", words_join(ids, ","));
    put_parameters(&target, "user", &q->users);
    put_parameters(&target, "name", &q->names);
    struct words known = slurm_states_of_service(&q->states);
    if (known.count == 0 && q->states.count > 0) // an absent service is still an error
        return slurm_ask(s, "/v1/runs?id=0", NULL, NULL, err);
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

static int walk_ids(struct slurm *s, const struct slurm_query *query, bool has_elements,
                    slurm_job_fn *visit, void *ctx, struct error *err)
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
        r = walk_pages(&(struct walk){s, &part, all + done, visit, ctx, has_elements}, &ids, err);
        done += part.ids.count;
    } while (r == 0 && done < query->ids.count);
    return r;
}

int slurm_walk(struct slurm *s, const struct slurm_query *query, slurm_job_fn *visit, void *ctx,
               struct error *err)
{
    return walk_ids(s, query, true, visit, ctx, err);
}

int slurm_walk_runs(struct slurm *s, const struct slurm_query *query, slurm_job_fn *visit,
                    void *ctx, struct error *err)
{
    return walk_ids(s, query, false, visit, ctx, err);
}
