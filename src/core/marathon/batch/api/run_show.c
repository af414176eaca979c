// SPDX-License-Identifier: Apache-2.0
//
// Runs and their elements as the API shows them.

#include "marathon/agents/nodes.h"
#include "marathon/batch/api/run_views.h"
#include "marathon/batch/jobs/run_preempt.h"
#include "marathon/batch/jobs/run_upload.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"
#include "marathon/scheduler/silent.h"
#include "marathon/state/former.h"

static enum element_state state_of(const struct run *run)
{
    static const enum element_state order[] = {
        ELEMENT_RUNNING,       ELEMENT_COMPLETING, ELEMENT_PENDING,
        ELEMENT_FAILED,        ELEMENT_CANCELLED,  ELEMENT_TIMEOUT,
        ELEMENT_OUT_OF_MEMORY, ELEMENT_NODE_FAIL,  ELEMENT_PREEMPTED};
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
    DOC_KEY_OPTIONAL(w, "imageDigest", run->digest);
    const struct instance *pulling = run->app != NULL && runtime_is_oci(run->given->run->container)
                                         ? app_find_pulling(run->app)
                                         : NULL;
    if (pulling != NULL)
        JSON_KEY_STRING(w, "pull", pulling->pull);
    if (with_definition) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        DOC_KEY_TREE(w, "definition", json_tree_get(doc_parse(arena, run->stored), "definition"));
    }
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

// Writes "nodeNames" for an element that has stored only the hosts that begin at `at`.
static void show_names_of_hosts(const struct marathon *m, const char *at, struct arena *arena,
                                struct json_writer *w)
{
    AUTO_BUF struct buf names = BUF_INIT;
    for (char *rest = arena_strdup(arena, at + 1), *host; (host = strsep(&rest, ",")) != NULL;)
        buf_printf(&names, ",%s", nodes_shown_name(m, host));
    if (strcmp(names.data + 1, at + 1) != 0)
        show_list("nodeNames", names.data, w);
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
    const char *hosts = at + size, *names = show_list("hosts", hosts, w);
    if (*hosts != '\0') {
        if (*names != '\0')
            show_list("nodeNames", names, w);
        else
            show_names_of_hosts(run->marathon, hosts, arena, w);
    }
    JSON_KEY_I64(w, "started", e->started_at);
}

static void show_delay(const struct run *run, uint32_t position, struct json_writer *w)
{
    struct instance *first = run_instance(run, position);
    RANKS_FOREACH (first, i) {
        bool is_unreachable = i->state >= INSTANCE_UNREACHABLE;
        bool is_silent = i->agent_id != NULL && silent_has_agent(run->marathon, i->agent_id);
        if (!is_unreachable && !is_silent && i->pull != NULL) {
            JSON_KEY_STRING(w, "message", i->pull);
            return;
        }
        if (!is_unreachable && !is_silent)
            continue;
        AUTO_FREE char *why = mem_printf("Its node %s %s", instance_node_name(i),
                                         is_unreachable ? "is unreachable" : "does not answer");
        JSON_KEY_STRING(w, "message", why);
        return;
    }
}

static void show_message(const char *text, unsigned code, struct json_writer *w)
{
    JSON_KEY_STRING(w, "message", text);
    JSON_KEY_STRING(w, "messageCode", code_name(code != CODE_NONE ? code : CODE_OTHER));
}

static void show_doubt(const struct element *e, struct json_writer *w)
{
    unsigned code;
    const char *text = element_tell_doubt(e, &code);
    show_message(text, code, w);
}

static void show_obstacle(const struct run *run, struct json_writer *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    unsigned code;
    const char *text = forecast_explain(run, arena, &code);
    if (text != NULL)
        show_message(text, code, w);
}

static void show_absence(const char *node, struct json_writer *w)
{
    AUTO_FREE char *text = mem_printf("The node %s, which has its files, is down", node);
    show_message(text, CODE_OTHER, w);
}

void show_element(const struct run *run, uint32_t position, struct json_writer *w)
{
    const struct element *e = run_element(run, position);
    json_object_open(w);
    JSON_KEY_U64(w, "index", indices_at(&run->indices, position));
    JSON_KEY_U64(w, "number", run->number + position);
    JSON_KEY_STRING(w, "state", element_state_names[e->state]);
    JSON_KEY_U64(w, "attempt", e->attempt);
    run_show_preemption(run, position, w);
    if (e->state == ELEMENT_PENDING)
        JSON_KEY_STRING(w, "reason", forecast_reason(run, position));
    if (e->state == ELEMENT_PENDING && e->has_admins_hold)
        JSON_KEY_BOOL(w, "heldByAdmin", true);
    if (element_is_held_by_restore(e) && !(e->flags & ELEMENT_WAS_HELD))
        JSON_KEY_BOOL(w, "heldByRestore", true);
    if (e->state == ELEMENT_PENDING && run->in_queue.is_in)
        forecast_show(run, position, w);
    if (e->state == ELEMENT_PENDING && (e->flags & ELEMENT_IS_DOUBTED))
        show_doubt(e, w);
    else if (e->state == ELEMENT_PENDING && upload_find_absent_node(run, position) != NULL)
        show_absence(upload_find_absent_node(run, position), w);
    else if (e->state == ELEMENT_PENDING && e->message != NULL)
        show_message(e->message->text, e->message->code, w);
    else if (e->state == ELEMENT_PENDING && run_reason(run, position) == NULL)
        show_obstacle(run, w);
    else if (e->state == ELEMENT_RUNNING || e->state == ELEMENT_COMPLETING)
        show_delay(run, position, w);
    if (e->place != NULL)
        show_place(run, position, w);
    upload_show_copies(run, position, w);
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
        if (e->node_mem_kib > 0 && !has_not_started)
            JSON_KEY_DOUBLE(w, "maxNodeMem", run_show_megabytes((int64_t)e->node_mem_kib));
        if (e->gpu_busy > 0)
            JSON_KEY_DOUBLE(w, "gpuBusyPercent", (e->gpu_busy - 1) * 100.0 / GPU_BUSY_SCALE);
        if (e->gpu_mem > 0)
            JSON_KEY_DOUBLE(w, "maxGpuMem", e->gpu_mem * GPU_MEM_UNIT_MB);
        if (e->message != NULL && is_by_user)
            JSON_KEY_STRING(w, "cancelledBy", e->message->text);
        else if (e->message != NULL)
            show_message(e->message->text, e->message->code, w);
    }
    json_object_close(w);
}

void show_first_waiting(const struct run *run, struct json_writer *w)
{
    uint32_t position = 0;
    if (run->counts[ELEMENT_PENDING] == 0)
        return;
    if (run->ready_count > 0 && !(run->ready[0] & 1))
        position = run_ready_after(run, 0);
    while (run_element(run, position)->state != ELEMENT_PENDING)
        position++;
    JSON_KEY(w, "firstWaiting");
    show_element(run, position, w);
}
