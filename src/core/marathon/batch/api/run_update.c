// SPDX-License-Identifier: Apache-2.0
//
// The action `update`: changes the definition of a run. It checks everything first, so a refusal
// changes nothing. What could have no effect is refused.

#include "marathon/batch/api/run_views.h"
#include "marathon/batch/jobs/run_partition.h"
#include "marathon/definition/maker.h"
#include "marathon/state/asker.h"
#include "marathon/state/rest.h"
#include "model/preemption.h"

enum { CONDITIONS_FOLLOWED_MAX = 200000 }; // in the search for a circle

// ---- the new definition ----

// Merges an update's labels. An empty value removes a label.
static void merge_labels(struct arena *arena, Marathon__Submission *to,
                         const Marathon__RunUpdate *update)
{
    struct map labels = MAP_INIT;
    WIRE_FOREACH (to, labels, one)
        map_put(&labels, one->key, one);
    WIRE_FOREACH (update, labels, one) {
        if (one->value[0] != '\0')
            map_put(&labels, one->key, one);
        else
            map_remove(&labels, one->key);
    }
    WIRE_CLEAR(to, labels);
    WIRE_RESERVE(arena, to, labels, labels.count);
    MAP_FOREACH (&labels, entry)
        WIRE_PUSH(to, labels, entry->value);
    map_free(&labels);
}

static void merge_text(char **to, char *text)
{
    if (text != NULL)
        *to = text[0] != '\0' ? text : NULL;
}

// 0 and false remove the field.
#define MERGE(to, field, update, other)                                                            \
    do {                                                                                           \
        if ((update)->has_##other) {                                                               \
            (to)->field = (update)->other;                                                         \
            (to)->has_##field = (update)->other != 0;                                              \
        }                                                                                          \
    } while (false)

static void merge(struct arena *arena, Marathon__Submission *to, const Marathon__RunUpdate *update)
{
    if (update->name != NULL)
        to->name = update->name;
    merge_text(&to->account, update->account);
    merge_text(&to->reservation, update->reservation);
    MERGE(to, priority, update, priority);
    MERGE(to, begin, update, begin);
    MERGE(to->run, max_completion_time, update, time_limit);
    MERGE(to, max_running, update, max_running);
    MERGE(to, after_any, update, after_any);
    MERGE(to, singleton, update, singleton);
    MERGE(to, requeue, update, requeue);
    if (update->has_requeue && text_is_equal(to->qos, QOS_SCAVENGER))
        to->has_requeue = true; // false ends a preempted element, unlike no setting
    if (update->after != NULL)
        WIRE_SHARE(to, after, update, after);
    if (update->labels != NULL)
        merge_labels(arena, to, update);
    shape_complete(arena, &shape_submission, to);
    to->run->has_max_launch_delay = false; // as run_check leaves it
}

// A search through all that a run would wait for, directly or not.
struct search {
    const struct run *run;
    const Marathon__Submission *given; // its new definition
    struct buf open;                   // numbers of runs, as uint64_t
};

// Adds the namesakes from `last` back. A singleton among them waits for the rest itself.
static void add_namesakes(struct search *s, const struct tree_node *last)
{
    for (const struct tree_node *at = last; at != NULL; at = at->previous) {
        const struct run *other = CONTAINER_OF(at, struct run, in_namesakes);
        if (other == s->run)
            continue; // it may lose this name
        buf_append(&s->open, &other->number, sizeof(other->number));
        if (other->is_singleton)
            return;
    }
}

static void add_parents(struct search *s, const struct run *other)
{
    const struct run *run = s->run;
    for (size_t i = 0; i < other->condition_count; i++)
        buf_append(&s->open, &other->conditions[i].number, sizeof(uint64_t));
    if (!other->is_singleton || !other->in_namesakes.is_in)
        return;
    add_namesakes(s, other->in_namesakes.previous);
    if (strcmp(other->user, run->user) != 0 || strcmp(other->name, s->given->name) != 0)
        return;
    if (other->number > run->number)
        buf_append(&s->open, &run->number, sizeof(run->number));
}

// Reports a problem with that field if the run would wait for itself.
static void check_circle(struct problems *p, const struct run *run,
                         const Marathon__Submission *given, const char *field)
{
    struct search s = {.run = run, .given = given, .open = BUF_INIT};
    struct map seen = MAP_INIT;
    WIRE_FOREACH (given, after, one)
        buf_append(&s.open, &(uint64_t){(uint64_t)one->run}, sizeof(uint64_t));
    const struct run *namesake = run_find_earlier_namesake(run, given->name);
    if (given->singleton && namesake != NULL)
        add_namesakes(&s, &namesake->in_namesakes);
    for (size_t at = 0; at < s.open.size && p->details == NULL; at += sizeof(uint64_t)) {
        uint64_t number;
        char key[24];
        memcpy(&number, s.open.data + at, sizeof(number));
        text_format(key, sizeof(key), "%llu", (unsigned long long)number);
        const struct run *parent = run_find(run->marathon, number);
        if (parent == run)
            problem_add_member(p, NULL, field, "would let the job wait for itself");
        else if (s.open.size > CONDITIONS_FOLLOWED_MAX * sizeof(number))
            problem_add_member(p, NULL, field, "leads to more than %d further conditions",
                               CONDITIONS_FOLLOWED_MAX);
        else if (parent != NULL && map_put(&seen, key, &seen) == NULL)
            add_parents(&s, parent);
    }
    map_free(&seen);
    buf_free(&s.open);
}

// Returns a given field that can make one run wait for another, or NULL.
static const char *find_field_of_order(const Marathon__RunUpdate *update)
{
    if (update->n_after > 0)
        return "after";
    if (update->has_singleton && update->singleton)
        return "singleton";
    return update->name != NULL ? "name" : NULL;
}

// Returns NULL after it has answered 422.
static Marathon__Submission *make_definition(struct rest_call *c, const struct run *run,
                                             const Marathon__RunUpdate *update)
{
    struct problems p = {.arena = c->arena};
    Marathon__Submission *given = run_load_given(run, c->arena);
    merge(c->arena, given, update);
    run_check_names(&p, given);
    run_update_partition(c, &p, run, update, given);
    if ((update->has_requeue || update->labels != NULL) && given->requeue &&
        run_forbids_requeue(given))
        problem_add_member(&p, NULL, "requeue",
                           "contradicts the label " NO_REQUEUE_LABEL ". For a job of sbatch, "
                           "`scontrol update JobId=%llu Requeue=1` changes both",
                           (unsigned long long)run->number);
    if (run_asks_for_exclusive(given) != run->is_exclusive)
        problem_add_member(&p, NULL, "labels",
                           "must not change " EXCLUSIVE_LABEL ". Submit the job again");
    if (p.details == NULL)
        queue_check_names(c->marathon, &p, run->user, doc_filled(update->account),
                          doc_filled(update->reservation));
    if (update->after != NULL || given->after_any != run->needs_any)
        run_check_elements(c->marathon, &p, given);
    if (find_field_of_order(update) != NULL && p.details == NULL)
        check_circle(&p, run, given, find_field_of_order(update));
    return rest_refuse(c, &p) ? NULL : given;
}

// ---- who may ----

// Whether the new time limit is longer. 0 stands for no limit.
static bool is_longer(int64_t limit_s, int64_t former_s)
{
    return former_s != 0 && (limit_s == 0 || limit_s > former_s);
}

// Whether the update lets the run take more of the cluster than an admin has given a priority to.
static bool stretches_priority(const struct run *run, const Marathon__RunUpdate *update)
{
    if ((update->has_priority ? update->priority : run->priority) <= 0)
        return false;
    if (update->has_time_limit && is_longer(update->time_limit, run->time_limit_s))
        return true;
    if (!update->has_max_running || run->max_running == UINT32_MAX)
        return false;
    return update->max_running == 0 || update->max_running > run->max_running;
}

// Returns the priority that the run's user may set afterwards. What she gives up of an admin's
// priority is gone, or she could requeue the run with it again and again.
static int32_t find_priority_max(const struct rest_call *c, const struct run *run,
                                 const Marathon__RunUpdate *update)
{
    if (!update->has_priority)
        return run->priority_max;
    if (c->request->rights == MARATHON_ADMIN)
        return (int32_t)update->priority;
    int32_t kept = update->priority > 0 ? (int32_t)update->priority : 0;
    return kept < run->priority_max ? kept : run->priority_max;
}

// Returns false after it has answered 403.
static bool may_update(struct rest_call *c, const struct run *run,
                       const Marathon__RunUpdate *update)
{
    if (c->request->rights == MARATHON_ADMIN)
        return true;
    if (update->has_priority && !run_may_have_priority(c, update->priority, run->priority_max))
        return false;
    if (update->has_time_limit && run->counts[ELEMENT_RUNNING] > 0 &&
        is_longer(update->time_limit, run->time_limit_s))
        return asker_refuse(c, "extend the time limit of a job that is running");
    if (stretches_priority(run, update))
        return asker_refuse(
            c,
            "raise 'timeLimit' or 'maxRunning' of a job with a priority above 0; lower that first");
    if (asker_is_member(c) &&
        definition_find_text(update->labels, update->n_labels, MAKER_LABEL) != NULL)
        return asker_refuse(c, "give a job the label " MAKER_LABEL);
    return true;
}

// ---- what can take effect ----

// Returns a given field that matters only to elements that have yet to start, or NULL.
static const char *find_field_of_start(const struct run *run, const Marathon__RunUpdate *update)
{
    if (update->has_priority && update->priority > run->priority)
        return "priority"; // she may lower it at any time, so that she can requeue the run
    if (update->has_begin)
        return "begin";
    if (update->has_max_running)
        return "maxRunning";
    if (update->after != NULL || update->has_after_any)
        return "after";
    if (update->has_singleton)
        return "singleton";
    if (update->account != NULL)
        return "account";
    if (update->partition != NULL)
        return "partition";
    return update->reservation != NULL ? "reservation" : NULL;
}

// Returns false after it has answered 409.
static bool can_take_effect(struct rest_call *c, const struct run *run,
                            const Marathon__RunUpdate *update, size_t field_count)
{
    unsigned long long number = run->number;
    const char *field = find_field_of_start(run, update);
    bool only_lowers = update->has_priority && field == NULL && field_count == 1;
    if (run_has_ended(run) && !only_lowers) {
        marathon_answer_error(c->answer, 409, "Job %llu has ended. %s", number,
                              run_forbids_requeue(run_load_given(run, c->arena))
                                  ? "Submit it anew, since it may not be requeued"
                                  : "Run `mesos job requeue --hold`, and then change it");
        return false;
    }
    if (field != NULL && run->counts[ELEMENT_PENDING] == 0) {
        marathon_answer_error(c->answer, 409,
                              "'%s' is for pending jobs, and no task of job %llu is pending", field,
                              number);
        return false;
    }
    if (update->partition != NULL && run_running(run) > 0) {
        marathon_answer_error(c->answer, 409, "Job %llu keeps its partition while it runs", number);
        return false;
    }
    if ((update->account != NULL || update->reservation != NULL) && run_running(run) > 0) {
        marathon_answer_error(
            c->answer, 409, "Job %llu keeps its account and its reservation while it runs", number);
        return false;
    }
    return true;
}

// ---- the action ----

// Returns NULL after it has answered with an error.
static const Marathon__RunUpdate *read_update(struct rest_call *c, size_t *ret_field_count)
{
    struct problems p = {.arena = c->arena};
    size_t count = 0;
    if (!run_fits_definition(c, c->request->size))
        return NULL;
    const struct json_tree *body = c->request->size > 0 ? rest_body(c) : doc_object(c->arena);
    if (body == NULL)
        return NULL;
    const Marathon__RunUpdate *update = shape_read(&p, &shape_run_update, body, NULL);
    if (rest_refuse(c, &p))
        return NULL;
    JSON_TREE_FOREACH (body, one) {
        count++;
        if (one->type == JSON_TREE_NULL)
            problem_add_member(&p, NULL, one->key, "must not be null: 0, \"\" or [] removes it");
    }
    if (count == 0)
        problem_add(&p, NULL, "An update needs a field to change, such as 'timeLimit'");
    *ret_field_count = count;
    return rest_refuse(c, &p) ? NULL : update;
}

void run_update(struct rest_call *c, struct run *run)
{
    size_t field_count = 0;
    struct json_writer w;
    const Marathon__RunUpdate *update = read_update(c, &field_count);
    if (update == NULL || !may_update(c, run, update))
        return;
    if (!can_take_effect(c, run, update, field_count))
        return;
    bool has_new_limit = update->has_time_limit && update->time_limit != run->time_limit_s;
    // A request that is repeated has passed the costly checks once. It needs them only at its end.
    if (has_new_limit && c->request->waited_ns > 0 && !run_can_take_limit(c, run))
        return;
    const Marathon__Submission *given = make_definition(c, run, update);
    if (given == NULL || !run_may_ask_again(c, run, given))
        return;
    const struct run_origin origin = {
        .submitted_at = run->submitted_at,
        .user = run->user,
        .owner = run->owner,
        .priority_max = find_priority_max(c, run, update),
        .limit_changed_at = has_new_limit ? run_find_limit_time(run) : run->limit_changed_at,
        .doubts_limit = run->doubts_limit && !has_new_limit,
        .digest = run->digest,
    };
    AUTO_FREE char *record = run_store(&origin, given);
    bool grows = update->name != NULL || update->labels != NULL || update->after != NULL;
    if (grows && strlen(record) > strlen(run->stored)) {
        if (!run_fits_definition(c, strlen(record)) || !runs_have_room(c, run->user, 0))
            return;
    }
    if (has_new_limit && !run_can_take_limit(c, run))
        return;
    run_replace_record(run, record, update->after != NULL);
    if (has_new_limit && run_running(run) > 0) {
        run->limit_told_at = marathon_now_ms(c->marathon);
        run_spread_limit(run);
        order_note_new_ends(c->marathon);
    }
    if (update->has_time_limit)
        queue_warn_of_window(c, run);
    rest_open_object(c, &w);
    JSON_KEY_U64(&w, "changed", run->counts[ELEMENT_PENDING] + run_running(run));
    json_object_close(&w);
    runs_settle(c->marathon);
}
