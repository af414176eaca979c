// SPDX-License-Identifier: Apache-2.0

#include "marathon/batch/jobs/run_preempt.h"

#include "base/log.h"
#include "base/text.h"
#include "marathon/agents/nodes.h"
#include "model/preemption.h"
#include "model/task_message.h"

enum { KEY_SIZE = 16 };

// An element's last preemption. Few elements have one, so it is no member of struct element.
struct preemption {
    int64_t at;      // ms
    uint32_t count;  // with the earlier ones
    uint32_t launch; // the element's `launches` then
    char cause[];
};

void run_check_qos(struct problems *p, Marathon__Submission *given)
{
    if (!text_is_equal(given->qos, QOS_SCAVENGER))
        return;
    bool has_grace = WIRE_GET(given->run, has_task_kill_grace_period_seconds);
    int64_t grace = has_grace ? given->run->task_kill_grace_period_seconds : 0;
    if (has_grace && !given->has_yield_seconds)
        WIRE_SET(given, yield_seconds, grace);
    // A cancelled task must not hold its node for longer either.
    if (grace > PREEMPTION_GRACE_MAX_S || given->yield_seconds > PREEMPTION_GRACE_MAX_S)
        problem_add_member(
            p, NULL,
            grace > PREEMPTION_GRACE_MAX_S ? "run/taskKillGracePeriodSeconds" : "yieldSeconds",
            "must be at most %d seconds for a scavenger, because other work waits that long",
            PREEMPTION_GRACE_MAX_S);
}

// ---- the records ----

static const struct preemption *find(const struct run *run, uint32_t position)
{
    char key[KEY_SIZE];
    if (run->preemptions.count == 0)
        return NULL;
    text_format(key, sizeof(key), "%u", position);
    return map_get(&run->preemptions, key);
}

static struct preemption *replace(struct run *run, uint32_t position, const char *cause)
{
    char key[KEY_SIZE];
    struct preemption *record = mem_zalloc(sizeof(*record) + strlen(cause) + 1);
    memcpy(record->cause, cause, strlen(cause) + 1);
    text_format(key, sizeof(key), "%u", position);
    mem_free(map_put(&run->preemptions, key, record));
    return record;
}

static void put_members(const struct preemption *record, struct json_writer *w)
{
    JSON_KEY_I64(w, "time", record->at);
    JSON_KEY_STRING(w, "cause", record->cause);
    JSON_KEY_U64(w, "count", record->count);
}

void run_show_preemption(const struct run *run, uint32_t position, struct json_writer *w)
{
    const struct preemption *record = find(run, position);
    if (record == NULL)
        return;
    DOC_OPEN_OBJECT(w, "preemption");
    put_members(record, w);
    json_object_close(w);
}

void run_store_preemptions(const struct run *run, uint32_t page, struct json_writer *w)
{
    if (run->preemptions.count == 0)
        return;
    DOC_OPEN_ARRAY(w, "preempted");
    for (uint32_t at = page * PAGE_ELEMENTS; at / PAGE_ELEMENTS == page; at++) {
        const struct preemption *record = find(run, at);
        if (record == NULL)
            continue;
        json_object_open(w);
        JSON_KEY_U64(w, "position", at);
        JSON_KEY_U64(w, "launch", record->launch);
        put_members(record, w);
        json_object_close(w);
    }
    json_array_close(w);
}

void run_load_preemptions(struct run *run, const struct json_tree *page)
{
    JSON_TREE_FOREACH (json_tree_get(page, "preempted"), one) {
        struct preemption *record = replace(run, (uint32_t)json_tree_integer(one, "position"),
                                            json_tree_text(one, "cause"));
        record->at = json_tree_integer(one, "time");
        record->count = (uint32_t)json_tree_integer(one, "count");
        record->launch = (uint32_t)json_tree_integer(one, "launch");
    }
}

// ---- preempting ----

bool run_is_preempted(const struct run *run, uint32_t position)
{
    const struct preemption *record = find(run, position);
    const struct element *e = run_element(run, position);
    return record != NULL && e->state == ELEMENT_COMPLETING && record->launch == e->launches;
}

static bool may_start_again(const Marathon__Submission *given)
{
    return !run_forbids_requeue(given) && (given->requeue || !given->has_requeue);
}

void run_preempt(struct instance *i, const char *cause)
{
    struct run *run = run_of(i->app);
    CHECK(run->is_scavenger);
    if (run_element(run, i->position)->state != ELEMENT_RUNNING)
        return; // its tasks are being killed anyway
    const struct preemption *former = find(run, i->position);
    uint32_t count = former != NULL ? former->count : 0;
    struct preemption *record = replace(run, i->position, cause);
    record->at = marathon_now_ms(run->marathon);
    record->count = count + 1;
    record->launch = run_element(run, i->position)->launches;
    log_info("Preempting job %llu of %s on %s for %s",
             (unsigned long long)run->number + i->position, run->user, instance_node_name(i),
             cause);
    char order[TASK_MESSAGE_SIZE];
    const struct task_signal notice = {.number = PREEMPTION_SIGNAL,
                                       .has_value = true,
                                       .value = PREEMPTION_VALUE + (int)run->given->yield_seconds};
    run_signal(run, i->position, task_signal_write(&notice, order));
    run_make_room(i, may_start_again(run->given) ? ELEMENT_PENDING : ELEMENT_PREEMPTED);
}
