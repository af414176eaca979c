// SPDX-License-Identifier: Apache-2.0
//
// Runs and their elements as the API shows them.

#include <math.h>

#include "marathon/instances/silent.h"
#include "marathon/runs/run_views.h"
#include "marathon/state/former.h"

const char *const element_state_names[ELEMENT_STATES] = {
    "PENDING",   "RUNNING", "COMPLETING",    "COMPLETED", "FAILED",
    "CANCELLED", "TIMEOUT", "OUT_OF_MEMORY", "NODE_FAIL",
};

char *run_show_fixed(const struct run *run, const Marathon__Submission *given)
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
    JSON_KEY_I64(&w, "priority", run->priority);
    if (run->begin_at != 0)
        JSON_KEY_I64(&w, "begin", run->begin_at);
    if (run->requeues)
        JSON_KEY_BOOL(&w, "requeue", true);
    DOC_OPEN_OBJECT(&w, "labels");
    WIRE_FOREACH (given, labels, one)
        json_key_string(&w, one->key, one->value);
    json_object_close(&w);
    JSON_KEY_DOUBLE(&w, "cpus", work->cpus);
    JSON_KEY_DOUBLE(&w, "mem", work->mem);
    JSON_KEY_DOUBLE(&w, "disk", work->disk);
    JSON_KEY_I64(&w, "gpus", work->gpus);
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

static enum element_state state_of(const struct run *run)
{
    static const enum element_state order[] = {
        ELEMENT_RUNNING,   ELEMENT_COMPLETING, ELEMENT_PENDING,       ELEMENT_FAILED,
        ELEMENT_CANCELLED, ELEMENT_TIMEOUT,    ELEMENT_OUT_OF_MEMORY, ELEMENT_NODE_FAIL};
    for (size_t i = 0; i < ARRAY_COUNT(order); i++)
        if (run->counts[order[i]] > 0)
            return order[i];
    return ELEMENT_COMPLETED;
}

void show_run(const struct run *run, bool with_definition, struct json_writer *w)
{
    JSON_KEY_U64(w, "number", run->number);
    buf_putc(w->out, ',');
    buf_puts(w->out, run->shown);
    JSON_KEY_STRING(w, "state", element_state_names[state_of(run)]);
    DOC_OPEN_OBJECT(w, "counts");
    for (size_t state = 0; state < ELEMENT_STATES; state++)
        if (run->counts[state] > 0)
            json_key_u64(w, element_state_names[state], run->counts[state]);
    json_object_close(w);
    if (run->started_at != 0)
        JSON_KEY_I64(w, "started", run->started_at);
    if (run->in_ended.is_in)
        JSON_KEY_I64(w, "ended", run->ended_at);
    if (with_definition) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct json_tree *definition = json_tree_find(doc_parse(arena, run->stored), "definition");
        DOC_KEY_TREE(w, "definition", definition);
    }
}

double run_show_megabytes(int64_t kib)
{
    return round((double)kib / 1024 * 1000) / 1000;
}

// `at` points at the character before the first item. Returns where the list ends.
static const char *show_list(const char *key, const char *at, struct json_writer *w)
{
    json_key(w, key);
    json_array_open(w);
    for (bool has_more = *at != '\0'; has_more; has_more = *at == ',') {
        size_t size = strcspn(++at, ",\t");
        json_string_n(w, at, size);
        at += size;
    }
    json_array_close(w);
    return at;
}

static void show_place(const struct run *run, uint32_t position, struct json_writer *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct element *e = run_element(run, position);
    const char *at = e->place->text;
    size_t size = strcspn(at, " ");
    JSON_KEY(w, "agentId");
    json_string_n(w, at, size);
    JSON_KEY_STRING(
        w, "taskId",
        arena_printf(arena, "%s._app.%u", run_instance_id(run, position, 0, arena), e->launches));
    formers_show(run->marathon, e->started_at != 0 ? e->started_at : e->ended_at, w);
    if (e->state == ELEMENT_PENDING || e->started_at == 0)
        return;
    at = show_list("hosts", at + size, w);
    if (*at != '\0')
        show_list("nodeNames", at, w);
    JSON_KEY_I64(w, "started", e->started_at);
}

static void show_absence(const struct run *run, uint32_t position, struct json_writer *w)
{
    struct instance *first = run_instance(run, position);
    RANKS_FOREACH (first, i) {
        bool is_unreachable = i->state >= INSTANCE_UNREACHABLE;
        bool is_silent = i->agent_id != NULL && silent_has_agent(run->marathon, i->agent_id);
        if (!is_unreachable && !is_silent)
            continue;
        AUTO_FREE char *why = mem_printf("Its node %s %s", instance_node_name(i),
                                         is_unreachable ? "is unreachable" : "does not answer");
        JSON_KEY_STRING(w, "message", why);
        return;
    }
}

void show_element(const struct run *run, uint32_t position, struct json_writer *w)
{
    const struct element *e = run_element(run, position);
    json_object_open(w);
    JSON_KEY_U64(w, "index", indices_at(&run->indices, position));
    JSON_KEY_U64(w, "number", run->number + position);
    JSON_KEY_STRING(w, "state", element_state_names[e->state]);
    JSON_KEY_U64(w, "attempt", e->attempt);
    if (e->state == ELEMENT_PENDING)
        JSON_KEY_STRING(w, "reason", run_reason(run, position));
    if (e->state == ELEMENT_PENDING && e->has_admins_hold)
        JSON_KEY_BOOL(w, "heldByAdmin", true);
    if (element_is_held_by_restore(e) && !(e->flags & ELEMENT_WAS_HELD))
        JSON_KEY_BOOL(w, "heldByRestore", true);
    if (e->state == ELEMENT_PENDING && run->in_queue.is_in)
        forecast_show(run, position, w);
    if (e->state == ELEMENT_PENDING && (e->flags & ELEMENT_IS_DOUBTED))
        JSON_KEY_STRING(w, "message", element_tell_doubt(e));
    else if (e->state == ELEMENT_PENDING && e->message != NULL)
        JSON_KEY_STRING(w, "message", e->message->text);
    else if (e->state == ELEMENT_RUNNING || e->state == ELEMENT_COMPLETING)
        show_absence(run, position, w);
    if (e->place != NULL)
        show_place(run, position, w);
    if (element_has_ended(e)) {
        bool is_by_user = e->state == ELEMENT_CANCELLED && !(e->flags & ELEMENT_WAS_KILLED);
        JSON_KEY_I64(w, "ended", e->ended_at);
        if (e->flags & ELEMENT_IS_IMPOSSIBLE)
            JSON_KEY_STRING(w, "reason", "DependencyNeverSatisfied");
        if (e->flags & ELEMENT_HAS_EXIT) {
            JSON_KEY_U64(w, "exitCode", e->exit_code);
            JSON_KEY_U64(w, "signal", e->signal);
        }
        bool has_not_started = element_has_not_started(e);
        if (has_not_started) // others do not see the message
            JSON_KEY_BOOL(w, "notStarted", true);
        if (e->cpu_ms > 0 && !has_not_started)
            JSON_KEY_DOUBLE(w, "cpuSeconds", (double)e->cpu_ms / 1000);
        if (e->max_mem_kib > 0 && !has_not_started)
            JSON_KEY_DOUBLE(w, "maxMem", run_show_megabytes((int64_t)e->max_mem_kib));
        if (e->message != NULL)
            json_key_string(w, is_by_user ? "cancelledBy" : "message", e->message->text);
    }
    json_object_close(w);
}
