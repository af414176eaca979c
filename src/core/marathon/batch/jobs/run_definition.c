// SPDX-License-Identifier: Apache-2.0
//
// Checks a submission, and makes a run and its app from the stored record. A waiting run keeps
// its definition only as text.

#include "base/base64.h"
#include "marathon/agents/node_list.h"
#include "marathon/batch/jobs/run.h"
#include "marathon/batch/jobs/run_partition.h"
#include "marathon/batch/jobs/run_preempt.h"
#include "marathon/batch/jobs/run_upload.h"
#include "marathon/definition/job_app.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"
#include "marathon/scheduler/member.h"
#include "marathon/scheduler/status.h"
#include "model/broken_parts.h"
#include "model/gpu_share.h"
#include "model/gpu_variables.h"
#include "model/node_access.h"
#include "model/preemption.h"
#include "model/project.h"
#include "model/validate.h"
#include "model/value.h"

enum {
    CONDITIONS_MAX = 1000,
    EACH_MAX = 16, // each costs a pass over the elements
    FILES_MAX = 100,
    RETRIES_MAX = 10000,
    NAME_SIZE_MAX = 1024,
    KEY_SIZE_MAX = 255,         // of an account, a reservation or a type of GPU
    WORD_SIZE_MAX = 127 * 1024, // Linux refuses an argument or a variable of 128 kB
};

static void require_gpu_type(struct arena *arena, Marathon__App *app, char *type)
{
    Marathon__Constraint **all = arena_calloc(arena, app->n_constraints + 1, sizeof(*all));
    Marathon__Constraint *made = WIRE_NEW(arena, Marathon__Constraint, marathon__constraint);
    char *words[] = {TEXT(NODE_GPU_TYPE), TEXT("CLUSTER"), type}; // IS allows few characters
    made->words = arena_dup(arena, words, sizeof(words));
    made->n_words = ARRAY_COUNT(words);
    for (size_t i = 0; i < app->n_constraints; i++)
        all[i] = app->constraints[i];
    all[app->n_constraints++] = made;
    app->constraints = all;
}

// Whether the run needs the host's network, since its tasks are reached at their nodes' addresses.
static bool needs_host_network(const Marathon__Submission *given)
{
    return given->run->n_networks == 0 && (given->ports > 0 || given->nodes > 1);
}

// Returns NULL if there are problems, unless `is_stored`.
static Marathon__App *make_app(const struct marathon *m, struct problems *p,
                               const Marathon__Submission *given, const char *id, bool is_stored)
{
    Marathon__App *app = job_app_make(p, given->run, id);
    struct definition_rules rules = m->rules;
    rules.enforcing = NULL;
    rules.role = given->role;
    rules.has_gpus = true;
    if (given->gpu_type != NULL)
        require_gpu_type(p->arena, app, given->gpu_type);
    if (!needs_host_network(given))
        member_confine_job(m, app, p->arena);
    WIRE_SHARE(app, labels, given, labels);
    if (given->script != NULL && app->n_args == 0)
        app->cmd = TEXT("script"); // run_task.c makes the real command
    if (given->ports > 0) {
        app->n_ports = (size_t)given->ports;
        app->ports = arena_calloc(p->arena, app->n_ports, sizeof(*app->ports));
    }
    if (is_stored)
        p->details = NULL; // what was once accepted has to run, even with other flags
    return definition_normalize(p, &rules, app, PLACE(NULL, "run")) || is_stored ? app : NULL;
}

// ---- checking ----

// Whether the agent or the service sets this variable for each task.
static bool describes_task(const char *name, bool has_ports)
{
    static const char *const prefixes[] = {
        "MESOS_JOB_",          "MESOS_TASK_",        "MESOS_SANDBOX",       "MESOS_DIRECTORY",
        "MESOS_EXECUTOR_",     "MESOS_FRAMEWORK_ID", "MESOS_SLAVE_",        "MESOS_AGENT_",
        "MESOS_CHECKPOINT",    "MESOS_CONTAINER_",   "MESOS_RECOVERY_",     "MESOS_SUBSCRIPTION_",
        "MESOS_HTTP_COMMAND_", "MESOS_ALLOCATION_",  "MESOS_START_ON",      "MESOS_START_MARK",
        "MESOS_START_STRICT",  "MESOS_START_CHECK",  "MESOS_DOMAIN_SOCKET", "MARATHON_APP_",
        "MESETA_IMAGE_",       "LIBPROCESS_IP",      "LIBPROCESS_PORT",
    };
    for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++)
        if (text_starts_with(name, prefixes[i]))
            return true;
    return has_ports && text_starts_with(name, "PORT") &&
           name[4 + strspn(name + 4, "S_0123456789")] == '\0';
}

// Whether the variable names the GPUs of the submitting task. In the new run, those would be other
// tasks' GPUs. A task with GPUs has MESOS_GPUS, and a task without GPUs has an empty list.
static bool names_inherited_gpus(const char *name, const char *value, const Marathon__Run *work,
                                 bool submitter_has_gpus)
{
    if (!variable_names_gpus(name))
        return false;
    return submitter_has_gpus || (work->gpus > 0 && text_is_equal(value, ""));
}

static void drop_inherited(Marathon__Submission *given)
{
    Marathon__Run *work = given->run;
    size_t kept = 0;
    bool submitter_has_gpus = false;
    WIRE_FOREACH (work, env, one)
        submitter_has_gpus = submitter_has_gpus || strcmp(one->key, GPUS_VARIABLE) == 0;
    WIRE_FOREACH (work, env, one) {
        if (describes_task(one->key, given->ports > 0))
            continue;
        if (!names_inherited_gpus(one->key, one->value->text, work, submitter_has_gpus))
            work->env[kept++] = one;
    }
    work->n_env = kept;
}

static void check_size(struct problems *p, const char *member, const char *text)
{
    if (text != NULL && strlen(text) > WORD_SIZE_MAX)
        problem_add_member(p, NULL, member, "has a text of more than %d bytes", WORD_SIZE_MAX);
}

static void check_gpu_share(struct problems *p, Marathon__Submission *given)
{
    if (!given->has_gpu_share)
        return;
    if (gpu_share_from_double(given->gpu_share) == 0)
        problem_add_member(p, NULL, "gpuShare", "is %g, but " GPU_SHARE_LIMITS, given->gpu_share);
    if (given->run->gpus > 1)
        problem_add_member(p, NULL, "gpuShare", "is a part of one GPU, so 'run.gpus' must be 1");
    given->run->has_gpus = true;
    given->run->gpus = 1;
}

static void check_command(struct problems *p, Marathon__Submission *given)
{
    Marathon__Run *work = given->run;
    WIRE_FOREACH (work, env, one)
        check_size(p, "run/env", one->value->text);
    drop_inherited(given);
    check_size(p, "run/cmd", work->cmd);
    WIRE_FOREACH (work, args, one)
        check_size(p, "run/args", one);
    if (given->script != NULL && doc_filled(work->cmd) != NULL)
        problem_add_member(p, NULL, "script", "cannot be given together with 'run.cmd'");
    bool needs_shell = given->n_files > 0 || given->work_dir != NULL ||
                       given->stdout_path != NULL || given->stderr_path != NULL;
    if (needs_shell && given->script == NULL && doc_filled(work->cmd) == NULL && work->n_args == 0)
        problem_add_member(p, NULL, "run", "needs 'cmd' or 'args', or else a 'script'");
    if (given->work_dir != NULL && given->work_dir[0] != '/')
        problem_add_member(p, NULL, "workDir", "must be an absolute path");
    const char *const paths[] = {given->stdout_path, given->stderr_path};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
        if (paths[i] != NULL && !run_is_pattern(paths[i]))
            problem_add_member(
                p, NULL, i == 0 ? "stdout" : "stderr",
                "must be a path, in which only A, j, a, t, x, u, N or %% follows a %%");
}

static void check_files(struct problems *p, const Marathon__Submission *given)
{
    if (given->n_files > FILES_MAX) {
        problem_add_member(p, NULL, "files", "must not have more than %d files", FILES_MAX);
        return;
    }
    WIRE_FOREACH (given, files, file) {
        const struct place *at = PLACE_ITEM(NULL, "files", file_index);
        if (validate_id(file->name, NULL) < 0 || strcmp(file->name, "stdout") == 0 ||
            strcmp(file->name, "stderr") == 0 || DOC_FIND_NAMED(given, files, file->name) != file)
            problem_add_member(p, at, "name",
                               "must be a file name without a slash, other than stdout, stderr and "
                               "those of the other files");
        if ((file->text == NULL) == (file->base64 == NULL))
            problem_add(p, at, "must have either 'text' or 'base64'");
        if (file->base64 == NULL)
            continue;
        // The task's base64 program takes only the standard form.
        AUTO_BUF struct buf standard = BUF_INIT;
        size_t size = strlen(file->base64);
        AUTO_FREE char *bytes = mem_alloc(size / 4 * 3 + 3);
        ssize_t count = base64_decode(file->base64, size, bytes);
        if (count < 0)
            problem_add_member(p, at, "base64", "is not in base64");
        base64_encode(bytes, count > 0 ? (size_t)count : 0, &standard);
        file->base64 = arena_strdup(p->arena, count > 0 ? standard.data : "");
    }
}

// Checks a dependency. An element's number is turned into its run's number and its index.
static void check_condition(struct marathon *m, struct problems *p, Marathon__Condition *c,
                            const struct indices *own, const struct place *at)
{
    const struct run *parent = run_find(m, (uint64_t)c->run);
    uint32_t position;
    if (parent == NULL) {
        problem_add_member(p, at, "run", "there is no job %lld", (long long)c->run);
        return;
    }
    if ((uint64_t)c->run != parent->number && !c->has_index)
        WIRE_SET(c, index,
                 indices_at(&parent->indices, (uint32_t)((uint64_t)c->run - parent->number)));
    c->run = (int64_t)parent->number;
    if (c->has_index && c->each)
        problem_add(p, at, "cannot be about one array task and about 'each'");
    for (uint32_t i = 0; i < (c->each ? own->count : (uint32_t)c->has_index); i++) {
        uint32_t index = c->each ? indices_at(own, i) : (uint32_t)c->index;
        if (indices_find(&parent->indices, index, &position))
            continue;
        problem_add(p, at, "job %lld has no array task with the index %u", (long long)c->run,
                    index);
        return;
    }
}

void run_check_elements(struct marathon *m, struct problems *p, Marathon__Submission *given)
{
    struct indices indices;
    struct error err;
    size_t each_count = 0;
    if (indices_read(given->array != NULL ? given->array : "0", &indices, &err) < 0)
        problem_add_member(p, NULL, "array", "%s", err.text);
    if (indices.is_merged) {
        AUTO_BUF struct buf text = BUF_INIT;
        indices_put(&indices, &text);
        given->array = arena_strdup(p->arena, text.data);
    }
    WIRE_FOREACH (given, after, one)
        each_count += one->each;
    if (given->n_after > CONDITIONS_MAX || each_count > EACH_MAX)
        problem_add_member(p, NULL, "after",
                           "must not have more than %d conditions, %d with 'each'", CONDITIONS_MAX,
                           EACH_MAX);
    else
        WIRE_FOREACH (given, after, one)
            check_condition(m, p, one, &indices, PLACE_ITEM(NULL, "after", one_index));
    if (given->after_any && each_count > 0)
        problem_add_member(p, NULL, "afterAny", "cannot be combined with 'each'");
    indices_free(&indices);
}

static void check_name(struct problems *p, const char *member, const char *text, size_t size_max)
{
    if (text != NULL && (text[0] == '\0' || strlen(text) > size_max))
        problem_add_member(p, NULL, member, "must have 1 to %zu bytes", size_max);
}

void run_check_names(struct problems *p, const Marathon__Submission *given)
{
    check_name(p, "name", given->name, NAME_SIZE_MAX);
    check_name(p, "account", given->account, KEY_SIZE_MAX);
    check_name(p, "reservation", given->reservation, KEY_SIZE_MAX);
    check_name(p, "gpuType", given->gpu_type, KEY_SIZE_MAX);
}

bool run_check(struct marathon *m, struct problems *p, Marathon__Submission *given)
{
    struct error err;
    if (WIRE_GET(given->run, has_max_launch_delay) ||
        WIRE_GET(WIRE_GET(given->run, restart), has_active_deadline_seconds))
        problem_add_member(p, NULL, "run",
                           "cannot have 'maxLaunchDelay' or 'activeDeadlineSeconds': a batch job "
                           "waits as long as it takes");
    run_choose_partition(m, p, given);
    runtime_fit_run(p, given->run);
    run_check_qos(p, given);
    shape_complete(p->arena, &shape_submission, given);
    given->run->has_max_launch_delay = false;
    if (given->run->restart->retries > RETRIES_MAX)
        problem_add_member(p, NULL, "run/restart/retries", "must be at most %d", RETRIES_MAX);
    if (given->role == NULL)
        given->role = TEXT(m->options.role);
    if (validate_role(given->role, &err) < 0)
        problem_add_member(p, NULL, "role", "%s", err.text);
    run_check_names(p, given);
    check_gpu_share(p, given);
    if (given->gpu_type != NULL && given->run->gpus == 0)
        problem_add_member(p, NULL, "gpuType", "needs 'run.gpus' of 1 or more");
    if (given->ports > 0 && given->run->n_networks > 0 &&
        !text_is_equal(given->run->networks[0]->mode, "host"))
        problem_add_member(p, NULL, "ports", "need the host's network");
    check_command(p, given);
    check_files(p, given);
    run_check_elements(m, p, given);
    job_check_container(p, given->run);
    return p->details == NULL && make_app(m, p, given, "/run", false) != NULL;
}

Marathon__App *run_sample_app(const struct marathon *m, const Marathon__Submission *given,
                              struct arena *arena)
{
    struct problems ignored = {.arena = arena};
    return make_app(m, &ignored, given, "/run", true);
}

bool run_forbids_requeue(const Marathon__Submission *given)
{
    const char *text = definition_find_text(given->labels, given->n_labels, NO_REQUEUE_LABEL);
    return doc_filled(text) != NULL;
}

// ---- the run ----

static Marathon__Submission *load(struct arena *arena, const struct json_tree *record)
{
    Marathon__Submission *given =
        shape_load(arena, &shape_submission, json_tree_get(record, "definition"));
    if (given == NULL)
        return NULL;
    shape_complete(arena, &shape_submission, given);
    return given;
}

// Returns the grace period that a task gets after its time limit, if it has MESOS_GRACE_AT_LIMIT.
static int64_t find_overtime_s(const Marathon__Run *work)
{
    enum { GRACE_DEFAULT_S = 3 };
    WIRE_FOREACH (work, env, one)
        if (strcmp(one->key, "MESOS_GRACE_AT_LIMIT") == 0)
            return work->has_task_kill_grace_period_seconds ? work->task_kill_grace_period_seconds
                                                            : GRACE_DEFAULT_S;
    return 0;
}

bool run_asks_for_exclusive(const Marathon__Submission *given)
{
    return doc_filled(definition_find_text(given->labels, given->n_labels, EXCLUSIVE_LABEL)) !=
           NULL;
}

// Sets the run's kind. A run whose constraint counts its own tasks shares its kind with no other.
static void set_kind(struct run *run, const Marathon__Submission *given)
{
    enum { BORROWER_GRACE_MAX_S = 30 }; // the default
    const Marathon__Run *work = given->run;
    AUTO_BUF struct buf kind = BUF_INIT;
    buf_printf(&kind, "%s %lld %lld %lld %lld %lld %u %d", run->role, (long long)run->cpus,
               (long long)run->mem, (long long)run->gpus, (long long)scalar_from_double(work->disk),
               (long long)given->ports, run->nodes, run->yields);
    if (run->is_exclusive) // its user's limits decide which nodes it may have
        buf_printf(&kind, " x%zu:%s", strlen(run->user), run->user);
    run->may_borrow_headroom = run->is_scavenger && given->yield_seconds <= BORROWER_GRACE_MAX_S;
    if (run->may_borrow_headroom)
        buf_puts(&kind, " borrows");
    if (run->reservation != NULL)
        buf_printf(&kind, " r%zu:%s", strlen(run->reservation), run->reservation);
    if (run->partition != NULL)
        buf_printf(&kind, " p%zu:%s", strlen(run->partition), run->partition);
    if (run->gpu_type != NULL)
        buf_printf(&kind, " g%zu:%s", strlen(run->gpu_type), run->gpu_type);
    run->disk = scalar_from_double(work->disk);
    run->overtime_s = find_overtime_s(work);
    run->has_constraints = work->placement->n_constraints > 0 || run->gpu_type != NULL;
    WIRE_FOREACH (work, volumes, one) {
        if (one->volume != NULL)
            buf_printf(&kind, " v%s", one->volume);
        run->has_constraints |= one->volume != NULL;
    }
    if (runtime_is_oci(work->container)) { // only some nodes have it
        const char *usual_mode = needs_host_network(given) ? "host" : "usual";
        buf_printf(&kind, " oci %s", work->n_networks > 0 ? work->networks[0]->mode : usual_mode);
        if (owner_is_project(work->user)) // its owner decides whether it needs the bridge
            buf_printf(&kind, " %s", work->user);
        run->has_constraints = true;
    }
    run->counts_tasks = false;
    WIRE_FOREACH (work->placement, constraints, one) {
        bool is_plain = strcmp(one->op, "EQ") == 0 || strcmp(one->op, "IS") == 0 ||
                        text_ends_with(one->op, "LIKE");
        run->counts_tasks = run->counts_tasks || !is_plain;
        buf_printf(&kind, " %llu %zu:%s %s %s\n", is_plain ? 0 : (unsigned long long)run->number,
                   strlen(one->attribute), one->attribute, one->op,
                   one->value != NULL ? one->value : "");
    }
    // No offer shows that a share has become free.
    run->is_picky = run->nodes > 1 || run->counts_tasks || gpu_is_share(run->gpus);
    run->has_constraints |= gpu_is_share(run->gpus); // Apache's agents cannot share
    run->kind = mem_strdup(kind.data);
}

static void add_conditions(struct run *run, const Marathon__Submission *given, bool is_each)
{
    WIRE_FOREACH (given, after, one) {
        if (one->each != is_each)
            continue;
        run->each_count += is_each;
        run->conditions[run->condition_count++] = (struct condition){
            .child = run,
            .number = (uint64_t)one->run,
            .index = one->has_index ? one->index : -1,
            .on = strcmp(one->on, "success") == 0   ? ON_SUCCESS
                  : strcmp(one->on, "failure") == 0 ? ON_FAILURE
                  : strcmp(one->on, "end") == 0     ? ON_END
                                                    : ON_START,
            .is_each = is_each,
        };
    }
}

// Returns the members that queries show of the definition, for `shown`.
static char *show_fixed(const struct run *run, const Marathon__Submission *given)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const Marathon__Run *work = given->run;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "name", run->name);
    JSON_KEY_STRING(&w, "user", run->user);
    DOC_KEY_OPTIONAL(&w, "owner", run->owner);
    JSON_KEY_STRING(&w, "role", run->role);
    DOC_KEY_OPTIONAL(&w, "account", run->account);
    DOC_KEY_OPTIONAL(&w, "reservation", run->reservation);
    DOC_KEY_OPTIONAL(&w, "partition", run->partition);
    JSON_KEY_I64(&w, "priority", run->priority);
    if (run->begin_at != 0)
        JSON_KEY_I64(&w, "begin", run->begin_at);
    if (run->requeues)
        JSON_KEY_BOOL(&w, "requeue", true);
    if (run->is_scavenger)
        JSON_KEY_STRING(&w, "qos", QOS_SCAVENGER);
    DOC_OPEN_OBJECT(&w, "labels");
    WIRE_FOREACH (given, labels, one)
        json_key_string(&w, one->key, one->value);
    json_object_close(&w);
    JSON_KEY_DOUBLE(&w, "cpus", work->cpus);
    JSON_KEY_DOUBLE(&w, "mem", work->mem);
    JSON_KEY_DOUBLE(&w, "disk", work->disk);
    JSON_KEY_I64(&w, "gpus", work->gpus);
    if (gpu_is_share(run->gpus))
        JSON_KEY_DOUBLE(&w, "gpuShare", given->gpu_share);
    DOC_KEY_OPTIONAL(&w, "gpuType", run->gpu_type);
    JSON_KEY_I64(&w, "nodes", given->nodes);
    if (work->has_max_completion_time)
        JSON_KEY_I64(&w, "timeLimit", work->max_completion_time);
    DOC_KEY_OPTIONAL(&w, "workDir", given->work_dir);
    DOC_KEY_OPTIONAL(&w, "stdout", given->stdout_path);
    DOC_KEY_OPTIONAL(&w, "stderr", given->stderr_path);
    DOC_KEY_OPTIONAL(&w, "array", given->array);
    if (given->has_max_running)
        JSON_KEY_I64(&w, "maxRunning", given->max_running);
    if (given->n_after > 0) {
        DOC_OPEN_ARRAY(&w, "after");
        WIRE_FOREACH (given, after, one)
            shape_put(&w, &shape_condition, one, SHAPE_SHOWN);
        json_array_close(&w);
    }
    if (given->after_any)
        JSON_KEY_BOOL(&w, "afterAny", true);
    if (given->singleton)
        JSON_KEY_BOOL(&w, "singleton", true);
    JSON_KEY_U64(&w, "count", run->indices.count);
    JSON_KEY_I64(&w, "submitted", run->submitted_at);
    json_object_close(&w);
    return mem_strndup(text.data + 1, text.size - 2); // without the braces
}

// Sets what an update can change, and what follows from that.
static void take_settings(struct run *run, const Marathon__Submission *given,
                          const struct json_tree *record)
{
    run->name = mem_strdup(given->name);
    run->account = mem_strdup(given->account);
    run->reservation = mem_strdup(given->reservation);
    run->partition = mem_strdup(run_read_partition(given));
    run->priority = (int32_t)given->priority;
    run->priority_max = (int32_t)json_tree_integer(record, "priorityMax");
    run->begin_at = given->begin;
    run->time_limit_s = given->run->max_completion_time;
    run->limit_changed_at = json_tree_integer(record, "limitChanged");
    run->doubts_limit = json_tree_is_true(record, "doubtsLimit");
    run->max_running = given->has_max_running ? (uint32_t)given->max_running : UINT32_MAX;
    // A scavenger has agreed to start again.
    run->requeues =
        given->has_requeue ? given->requeue : run->is_scavenger && !run_forbids_requeue(given);
    run->needs_any = given->after_any;
    run->is_singleton = given->singleton;
    run->conditions =
        given->n_after > 0 ? mem_calloc(given->n_after, sizeof(*run->conditions)) : NULL;
    run->condition_count = run->each_count = 0;
    add_conditions(run, given, true);
    add_conditions(run, given, false);
    run->node_access = needs_host_network(given) ? NODE_ACCESS_NETWORK
                                                 : member_find_node_access_of_run(given->run);
    set_kind(run, given);
    run->shown = show_fixed(run, given);
}

struct run *run_new(struct marathon *m, uint64_t number, const char *stored, size_t size,
                    const struct json_tree *json)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__Submission *given = load(arena, json);
    struct indices indices;
    if (given == NULL || given->role == NULL || given->nodes < 1 ||
        indices_read(given->array != NULL ? given->array : "0", &indices, NULL) < 0)
        return NULL;
    const Marathon__Restart *restart = given->run->restart;
    struct run *run = mem_alloc(sizeof(*run));
    *run = (struct run){
        .marathon = m,
        .number = number,
        .stored = mem_strndup(stored, size),
        .user = mem_strdup(json_tree_text(json, "user")),
        .role = mem_strdup(given->role),
        .owner = mem_strdup(doc_filled(json_tree_text(json, "owner"))),
        .cpus = scalar_from_double(given->run->cpus),
        .mem = scalar_from_double(given->run->mem),
        .gpus =
            scalar_from_double(given->has_gpu_share ? given->gpu_share : (double)given->run->gpus),
        .gpu_type = mem_strdup(given->gpu_type),
        .digest = mem_strdup(doc_filled(json_tree_text(json, "digest"))),
        .indices = indices,
        .nodes = (uint32_t)given->nodes,
        .delay_ms = (restart->has_delay_seconds ? restart->delay_seconds : 1) * 1000,
        .linger_ms = outcome_linger_ms(given->run->has_task_kill_grace_period_seconds,
                                       given->run->task_kill_grace_period_seconds),
        .waits_for_ever = strcmp(given->if_impossible, "wait") == 0,
        .yields = given->yields || text_is_equal(given->qos, QOS_SCAVENGER),
        .is_scavenger = text_is_equal(given->qos, QOS_SCAVENGER),
        .ends_with_first = strcmp(given->ends_with, "first") == 0,
        .fresh = {.flags = given->hold ? ELEMENT_IS_HELD : 0},
        .submitted_at = json_tree_integer(json, "submitted"),
    };
    run->is_exclusive = run_asks_for_exclusive(given);
    list_init(&run->in_commands);
    list_init(&run->in_exclusive);
    list_init(&run->touched);
    list_init(&run->followers);
    list_init(&run->element_followers);
    upload_begin(run, given->upload);
    take_settings(run, given, json);
    return run;
}

Marathon__Submission *run_load_given(const struct run *run, struct arena *arena)
{
    return load(arena, doc_parse(arena, run->stored));
}

static void define_app(struct run *run)
{
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    struct problems ignored = {.arena = scratch};
    arena_free(run->arena);
    run->arena = arena_new(0, 0);
    run->given = run_load_given(run, run->arena);
    app_define(run->app, make_app(run->marathon, &ignored, run->given, run->app->id, true));
    run->app->current.spec.partition = run_partition(run);
    if (gpu_is_share(run->gpus)) { // an app's definition has only whole GPUs
        run->app->current.spec.gpus = scalar_to_double(run->gpus);
        run->app->current.spec.parts |= AGENT_PART_GPU_SHARES;
    }
}

char *run_app_id(const struct run *run)
{
    return mem_printf("/Run/%llu", (unsigned long long)run->number);
}

struct app *run_app(struct run *run)
{
    if (run->app != NULL)
        return run->app;
    AUTO_FREE char *id = run_app_id(run);
    run->app = app_new(run->marathon, id, &runs_owner, run);
    run->app->is_exclusive = run->is_exclusive;
    run->app->current.time = run->app->current.configured_at = run->submitted_at;
    app_load_digest(run->app, run->submitted_at, run->digest);
    define_app(run);
    return run->app;
}

void run_redefine(struct run *run, const char *record)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *json = doc_parse(arena, record);
    char *texts[] = {run->stored,  run->shown,       run->name,     run->kind,
                     run->account, run->reservation, run->partition};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        mem_free(texts[i]);
    mem_free(run->conditions);
    run->stored = mem_strdup(record);
    take_settings(run, load(arena, json), json);
    if (run->app != NULL)
        define_app(run);
}

void run_review_node_access(struct run *run)
{
    if (run->app == NULL || run_running(run) > 0 || !owner_is_project(run->given->run->user))
        return;
    define_app(run);
    run_touch(run);
}

void run_drop_app(struct run *run)
{
    if (run->app == NULL)
        return;
    LIST_FOREACH (&run->app->instances, struct instance, in_app, i)
        instance_remove(run->marathon, i); // only when the core is freed
    run_drop_reports(run);
    app_free(TAKE_PTR(run->app));
    arena_free(TAKE_PTR(run->arena));
    run->given = NULL;
}
