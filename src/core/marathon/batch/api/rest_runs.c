// SPDX-License-Identifier: Apache-2.0
//
// /v1/runs: routes the requests, and queries and changes runs (docs/reference/runs-api.md).

#include <stdlib.h>

#include "auth/guest.h"
#include "base/codes.h"
#include "marathon/agents/nodes.h"
#include "marathon/batch/api/job_access.h"
#include "marathon/batch/api/run_views.h"
#include "marathon/batch/jobs/run_partition.h"
#include "marathon/state/asker.h"
#include "marathon/state/listing.h"
#include "marathon/state/rest.h"
#include "model/task_message.h"

enum {
    ROWS_DEFAULT = 1000,
    ROWS_MAX = 10000,
    ANSWER_SIZE_MAX = 4 << 20,
    ALL_STATES = (1 << ELEMENT_STATES) - 1,
    ACTIVE_STATES = (1 << ELEMENT_COMPLETED) - 1,
};

// Returns -1 for a text that is no id, and 0 if there is no such run or element.
static int find_span(const struct marathon *m, const char *id, struct span *ret_span)
{
    size_t digits = strspn(id, "0123456789");
    const char *index = id[digits] == '_' ? id + digits + 1 : NULL;
    if (digits == 0 ||
        (index == NULL ? id[digits] != '\0'
                       : index[0] == '\0' || index[strspn(index, "0123456789")] != '\0'))
        return -1;
    uint64_t number = strtoull(id, NULL, 10);
    struct run *run = run_find(m, number);
    if (run == NULL)
        return 0;
    uint32_t position = (uint32_t)(number - run->number);
    bool is_whole = position == 0 && index == NULL;
    if (index != NULL &&
        (position > 0 || !indices_find(&run->indices, strtoull(index, NULL, 10), &position)))
        return 0;
    *ret_span = (struct span){run, position, is_whole ? run->indices.count : position + 1};
    return 1;
}

// Adds a state, or the group "active", to a mask. Returns false after it has answered 400.
static bool add_state(struct rest_call *c, const char *word, unsigned *states)
{
    unsigned found = text_is_equal_nocase(word, "active") ? ACTIVE_STATES : 0;
    for (unsigned i = 0; i < ELEMENT_STATES; i++)
        found |= text_is_equal_nocase(word, element_state_names[i]) ? 1U << i : 0;
    if (found == 0) {
        marathon_answer_error(c->answer, 400, "There is no state '%s'", word);
        c->answer->code = CODE_NO_SUCH_STATE;
    }
    *states |= found;
    // Clients name these four for "failed", which includes a preemption.
    const unsigned failures = 1U << ELEMENT_FAILED | 1U << ELEMENT_TIMEOUT |
                              1U << ELEMENT_OUT_OF_MEMORY | 1U << ELEMENT_NODE_FAIL;
    if ((*states & failures) == failures)
        *states |= 1U << ELEMENT_PREEMPTED;
    return found != 0;
}

static bool may_change(const struct rest_call *c, const struct run *run)
{
    const char *login = c->request->login;
    if (c->request->rights != MARATHON_NO_WRITER)
        return asker_reads(c, run->user);
    return login != NULL && (strcmp(login, run->user) == 0 || text_is_equal(login, run->owner));
}

// Whether the asker may read the definition, whose variables may hold secrets.
static bool may_read_definition(const struct rest_call *c, const struct run *run)
{
    return may_change(c, run) && (c->request->job.number == 0 || job_is_in(c, run));
}

// ---- querying ----

struct query {
    struct rest_call *call;
    struct json_writer w;
    struct map users, names;
    unsigned states;
    uint64_t since, until, from;
    uint64_t last; // only so many of the newest runs; 0: all
    uint64_t room; // rows
    uint64_t next; // the number at which the answer stopped; 0: it is complete
    bool with_elements, with_definition, with_first_waiting, with_summary, with_picture;
};

bool runs_read_number(struct rest_call *c, const char *name, uint64_t *value)
{
    const char *text = rest_query(c, name);
    if (text == NULL || text_parse_u64(text, value, NULL) == 0)
        return true;
    marathon_answer_error(c->answer, 400, "'%s' must be a whole number, not '%s'", name, text);
    return false;
}

// Returns the words of all parameters with that name, which commas separate.
static const struct json_tree *words_of(struct rest_call *c, const char *name)
{
    struct json_tree *words = doc_list(c->arena);
    size_t at = 0;
    for (const char *text; (text = rest_query_next(c, name, &at)) != NULL;)
        for (char *rest = TEXT(text), *word; (word = strsep(&rest, ",")) != NULL;)
            json_tree_add(words, doc_text(c->arena, word));
    return words;
}

bool runs_read_states(struct rest_call *c, unsigned *ret_states)
{
    unsigned states = 0;
    JSON_TREE_FOREACH (words_of(c, "state"), word)
        if (!add_state(c, word->text, &states))
            return false;
    *ret_states = states != 0 ? states : ALL_STATES;
    return true;
}

// Returns false after it has answered 400.
static bool read_query(struct rest_call *c, struct query *q)
{
    size_t at = 0;
    *q = (struct query){.call = c, .until = INT64_MAX, .room = ROWS_DEFAULT};
    if (!runs_read_states(c, &q->states))
        return false;
    JSON_TREE_FOREACH (words_of(c, "embed"), word) {
        q->with_elements = q->with_elements || strcmp(word->text, "elements") == 0;
        q->with_definition = q->with_definition || strcmp(word->text, "definition") == 0;
        q->with_first_waiting = q->with_first_waiting || strcmp(word->text, "firstWaiting") == 0;
        q->with_summary = q->with_summary || strcmp(word->text, "summary") == 0;
        q->with_picture = q->with_picture || strcmp(word->text, "picture") == 0;
    }
    if ((q->with_summary || q->with_picture) && c->id == NULL) {
        marathon_answer_error(c->answer, 400,
                              "A summary or a picture is of one run: ask /v1/runs/ID for it");
        return false;
    }
    if (!runs_read_number(c, "since", &q->since) || !runs_read_number(c, "until", &q->until) ||
        !runs_read_number(c, "from", &q->from) || !runs_read_number(c, "last", &q->last) ||
        !runs_read_number(c, "limit", &q->room))
        return false;
    if (q->room < 1 || q->room > ROWS_MAX) {
        marathon_answer_error(c->answer, 400, "'limit' must be from 1 to %d", ROWS_MAX);
        return false;
    }
    for (const char *user; (user = rest_query_next(c, "user", &at)) != NULL;)
        map_put(&q->users, user, q);
    at = 0;
    for (const char *name; (name = rest_query_next(c, "name", &at)) != NULL;)
        map_put(&q->names, name, q);
    return true;
}

static bool matches(const struct query *q, const struct run *run)
{
    unsigned states = 0;
    for (unsigned i = 0; i < ELEMENT_STATES; i++)
        states |= run->counts[i] > 0 ? 1U << i : 0;
    return (states & q->states) != 0 && (uint64_t)run->submitted_at <= q->until &&
           (!run->in_ended.is_in || (uint64_t)run->ended_at >= q->since) &&
           (q->users.count == 0 || map_has(&q->users, run->user)) &&
           (q->names.count == 0 || map_has(&q->names, run->name));
}

static bool is_full(struct query *q, uint64_t number)
{
    if (q->room == 0 || q->w.out->size >= ANSWER_SIZE_MAX)
        q->next = number;
    return q->next != 0;
}

// Returns the first position in the span that the query selects, from `at` on, or else its end.
static uint32_t seek(const struct query *q, const struct span *span, uint32_t at)
{
    const struct run *run = span->run;
    at = at > span->begin ? at : span->begin;
    if (q->from > run->number + at)
        at = q->from < run->number + span->end ? (uint32_t)(q->from - run->number) : span->end;
    while (at < span->end && !(q->states & 1U << run_element(run, at)->state))
        at++;
    return at < span->end ? at : span->end;
}

// The spans are sorted and of one run. Its first element counts as one row with it, so that every
// answer makes progress.
static void put_run(struct query *q, const struct span *spans, size_t count)
{
    const struct run *run = spans->run;
    size_t start = q->w.out->size;
    json_object_open(&q->w);
    show_run(run, q->with_definition && may_read_definition(q->call, run), &q->w);
    if (q->with_first_waiting)
        show_first_waiting(run, &q->w);
    if (q->with_summary)
        show_summary(spans, asker_reads(q->call, run->user), &q->w);
    if (q->with_picture)
        show_picture(spans, &q->w);
    q->room -= !q->with_elements;
    if (q->with_elements)
        DOC_OPEN_ARRAY(&q->w, "elements");
    bool is_first = true;
    for (uint32_t at = 0; q->with_elements && count > 0 && q->next == 0; count--, spans++) {
        for (; (at = seek(q, spans, at)) < spans->end; at++, is_first = false) {
            if (!is_first && is_full(q, run->number + at))
                break;
            show_element(run, at, &q->w);
            q->room--;
        }
    }
    if (q->with_elements)
        json_array_close(&q->w);
    if (q->next != 0 && q->call->id != NULL)
        JSON_KEY_U64(&q->w, "next", q->next);
    json_object_close(&q->w);
    asker_trim(q->call, run->user, start);
}

static void put_if_selected(struct query *q, const struct span *spans, size_t count)
{
    const struct run *run = spans->run;
    bool is_selected = false;
    if (!matches(q, run) || !job_sees(q->call, run))
        return;
    for (size_t i = 0; i < count && !is_selected; i++) {
        bool is_whole =
            spans[i].end - spans[i].begin == run->indices.count && q->from <= run->number;
        is_selected = is_whole || seek(q, &spans[i], 0) < spans[i].end;
    }
    if (is_selected && !is_full(q, run->number > q->from ? run->number : q->from))
        put_run(q, spans, count);
}

static int compare_spans(const void *left, const void *right)
{
    const struct span *a = left, *b = right;
    int order = run_compare_numbers(a->run, b->run);
    if (order != 0 || a->begin != b->begin)
        return order != 0 ? order : a->begin < b->begin ? -1 : 1;
    return (a->end < b->end) - (a->end > b->end);
}

// Returns false after it has answered 400.
static bool put_named(struct query *q, const struct json_tree *ids)
{
    struct span *spans = arena_calloc(q->call->arena, ids->count, sizeof(*spans));
    size_t count = 0, kept = 0;
    JSON_TREE_FOREACH (ids, id) {
        int found = find_span(q->call->marathon, id->text, &spans[count]);
        if (found < 0) {
            marathon_answer_error(q->call->answer, 400, "'%s' is no id like 17 or 17_3", id->text);
            return false;
        }
        count += (size_t)found;
    }
    qsort(spans, count, sizeof(*spans), compare_spans);
    for (size_t i = 0; i < count; i++) // drops those that the one before contains
        if (kept == 0 || spans[i].run != spans[kept - 1].run || spans[i].end > spans[kept - 1].end)
            spans[kept++] = spans[i];
    for (size_t first = 0, end = 0; first < kept && q->next == 0; first = end) {
        while (end < kept && spans[end].run == spans[first].run)
            end++;
        put_if_selected(q, &spans[first], end - first);
    }
    return true;
}

static void put_all(struct query *q)
{
    bool is_active = (q->states & ~(unsigned)ACTIVE_STATES) == 0;
    const struct tree_node *oldest = q->last > 0 ? q->call->marathon->runs->all.last : NULL;
    for (uint64_t i = 1; i < q->last && oldest != NULL; i++)
        oldest = oldest->previous;
    if (oldest != NULL && CONTAINER_OF(oldest, struct run, in_all)->number > q->from)
        q->from = CONTAINER_OF(oldest, struct run, in_all)->number;
    for (struct tree_node *node = runs_seek(q->call->marathon->runs, is_active, q->from);
         node != NULL && q->next == 0; node = node->next) {
        struct run *run = is_active ? CONTAINER_OF(node, struct run, in_active)
                                    : CONTAINER_OF(node, struct run, in_all);
        put_if_selected(q, &(struct span){run, 0, run->indices.count}, 1);
    }
}

// `one` is what the path names, or NULL.
static void query(struct rest_call *c, const struct span *one)
{
    const struct json_tree *ids = words_of(c, "id");
    struct query q;
    if (!read_query(c, &q))
        return;
    rest_open(c, &q.w);
    if (one != NULL) {
        put_run(&q, one, 1);
    } else {
        json_object_open(&q.w);
        DOC_OPEN_ARRAY(&q.w, "runs");
        if (ids->count == 0)
            put_all(&q);
        if (ids->count == 0 || put_named(&q, ids)) {
            json_array_close(&q.w);
            if (q.next != 0)
                JSON_KEY_U64(&q.w, "next", q.next);
            json_object_close(&q.w);
        }
    }
    map_free(&q.users);
    map_free(&q.names);
}

// ---- actions ----

enum verb {
    VERB_CANCEL,
    VERB_HOLD,
    VERB_RELEASE,
    VERB_REQUEUE,
    VERB_SIGNAL,
    VERB_MEASURE,
    VERB_UPDATE,
    VERBS
};

struct action {
    enum verb verb;
    const Marathon__RunAction *given;
    const char *text; // who cancels, or the order for the executors
    unsigned states;
    enum hold hold; // that it leaves
    bool is_by_admin;
};

// Whether the run is the asker's. A login from a file has no account, and owns what it submitted.
static bool is_askers_own(const struct rest_call *c, const struct run *run)
{
    const char *login = c->request->login;
    if (c->request->user != NULL)
        return strcmp(c->request->user, run->user) == 0 || asker_owns(c, run->user);
    return login == NULL || strcmp(login, run->user) == 0 || text_is_equal(login, run->owner);
}

static enum hold choose_hold(const struct rest_call *c, const struct run *run,
                             const struct action *a)
{
    if (a->verb != VERB_HOLD && !a->given->hold)
        return HOLD_NONE;
    return a->is_by_admin && !a->given->releasable && !is_askers_own(c, run) ? HOLD_ADMIN
                                                                             : HOLD_USER;
}

// Only an admin names another canceller. Others get just a warning: scancel sends the local user.
static const char *choose_canceller(struct rest_call *c, const struct action *a)
{
    const char *by = a->given->by, *login = c->request->login;
    if (by == NULL)
        return login;
    if (a->is_by_admin || text_is_equal(by, login) || text_is_equal(by, c->request->user))
        return by;
    rest_warn(c, "The cancel is noted as that of '%s'. Only an admin may name another user", login);
    return login;
}

static void read_signal(struct problems *p, struct run *run, struct action *a)
{
    const Marathon__RunAction *given = a->given;
    struct task_signal signal = {.number =
                                     given->signal != NULL ? signal_of_name(given->signal) : 0,
                                 .is_for_all = text_is_equal(given->to, "all"),
                                 .has_value = given->has_value,
                                 .value = (int)given->value};
    char order[TASK_MESSAGE_SIZE];
    if (signal.number == 0)
        problem_add_member(p, NULL, "signal",
                           "must be a signal's name, such as USR1, or its number");
    if (signal.is_for_all && signal.has_value)
        problem_add_member(p, NULL, "value", "goes only to the first process");
    if (run->app != NULL && run->given->run->docker != NULL)
        problem_add(p, NULL, "Tasks in Docker containers take no signals");
    a->text = arena_strdup(p->arena, task_signal_write(&signal, order));
}

// Returns false after it has answered with an error.
static bool read_action(struct rest_call *c, struct run *run, struct action *a,
                        struct indices *ret_indices)
{
    struct problems p = {.arena = c->arena};
    struct error err;
    struct json_tree *body = c->request->size > 0 ? rest_body(c) : doc_object(c->arena);
    if (body == NULL)
        return false;
    struct json_tree *signal = json_tree_find(body, "signal");
    if (signal != NULL && signal->type == JSON_TREE_NUMBER)
        signal->type = JSON_TREE_TEXT;
    const Marathon__RunAction *given = a->given = shape_read(&p, &shape_run_action, body, NULL);
    if (rest_refuse(c, &p))
        return false;
    WIRE_FOREACH (given, states, word)
        if (!add_state(c, word, &a->states))
            return false;
    if (json_tree_get(body, "states")->type == JSON_TREE_ARRAY && a->states == 0)
        problem_add_member(&p, NULL, "states", "is empty: leave it out for all states");
    a->states = a->states != 0 ? a->states : ALL_STATES;
    a->is_by_admin = c->request->rights == MARATHON_ADMIN;
    a->hold = choose_hold(c, run, a);
    if (a->verb == VERB_CANCEL)
        a->text = choose_canceller(c, a);
    if (given->has_releasable && a->hold == HOLD_NONE)
        problem_add_member(&p, NULL, "releasable", "goes only with a hold");
    if ((given->has_hold && a->verb != VERB_REQUEUE) ||
        (given->by != NULL && a->verb != VERB_CANCEL) ||
        ((given->signal != NULL || given->to != NULL || given->has_value) &&
         a->verb != VERB_SIGNAL))
        problem_add(
            &p, NULL,
            "'hold' is for requeue, 'by' for cancel, and 'signal', 'to' and 'value' for signal");
    if (a->verb == VERB_SIGNAL)
        read_signal(&p, run, a);
    if (a->verb == VERB_MEASURE && run->app != NULL && run->given->run->docker != NULL)
        problem_add(&p, NULL, "Tasks in Docker containers are not measured");
    if (p.details == NULL && given->indices != NULL &&
        indices_read(given->indices, ret_indices, &err) < 0)
        problem_add_member(&p, NULL, "indices", "%s", err.text);
    return !rest_refuse(c, &p);
}

// `indices` without any stands for all.
static bool is_chosen(const struct span *span, const struct action *a,
                      const struct indices *indices, uint32_t position)
{
    const struct run *run = span->run;
    uint32_t unused;
    if (position < span->begin || position >= span->end)
        return false;
    if (indices->count > 0 && !indices_find(indices, indices_at(&run->indices, position), &unused))
        return false;
    return (a->states & 1U << run_element(run, position)->state) != 0;
}

static bool meets_admins_hold(const struct action *a, const struct element *e)
{
    return e->has_admins_hold && !a->is_by_admin;
}

static bool apply(const struct action *a, struct run *run, uint32_t position)
{
    bool stays_held = meets_admins_hold(a, run_element(run, position));
    switch (a->verb) {
    case VERB_CANCEL:
        return run_cancel(run, position, a->text);
    case VERB_REQUEUE:
        return run_requeue(run, position, stays_held ? HOLD_ADMIN : a->hold);
    case VERB_SIGNAL:
        return run_signal(run, position, a->text);
    default:
        return !stays_held && run_hold(run, position, a->hold);
    }
}

// Answers 409 if the action would start an element beside a task of its own.
static bool refuse_second_task(struct rest_call *c, const struct span *span, const struct action *a,
                               const struct indices *indices)
{
    const struct map *tasks = inherit_get_tasks(c->marathon, RUN_TASK_PREFIX);
    const struct run *run = span->run;
    if (tasks == NULL || (a->verb != VERB_RELEASE && (a->verb != VERB_REQUEUE || a->given->hold)))
        return false;
    MAP_FOREACH (tasks, entry) {
        uint32_t at;
        if (!run_has_task(run, entry->key, &at) || !is_chosen(span, a, indices, at))
            continue;
        marathon_answer_error(c->answer, 409,
                              "The task %s is newer than the restored state, and still runs. Wait "
                              "for its end, or end it with POST /v2/tasks/delete",
                              entry->key);
        return true;
    }
    return false;
}

// Whether the action ends a restore's doubt about an element, which may then start.
static bool ends_doubt(const struct span *span, const struct action *a,
                       const struct indices *indices)
{
    if (a->verb != VERB_RELEASE && a->verb != VERB_REQUEUE)
        return false;
    for (uint32_t at = span->begin; at < span->end; at++) {
        const struct element *e = run_element(span->run, at);
        bool is_doubted =
            (e->flags & ELEMENT_IS_DOUBTED) || (e->was_doubted && e->state == ELEMENT_CANCELLED);
        if (is_doubted && is_chosen(span, a, indices, at))
            return true;
    }
    return false;
}

// Answers with an error unless the master has all agents, and so knows all tasks. Otherwise nothing
// is launched until it has listed those once more.
static bool refuse_for_absent_agent(struct rest_call *c)
{
    struct marathon *m = c->marathon;
    const struct node *away = nodes_find_away(m);
    if (!nodes_are_current(m)) {
        marathon_answer_error(c->answer, 503, "The master has not listed its agents. Try again");
        return true;
    }
    if (away != NULL) {
        marathon_answer_error(c->answer, 409,
                              "The job may have started after the backup, and may still run on %s, "
                              "which is away. Start that node. If it is off for good, run `mesos "
                              "node remove %s`",
                              away->name, away->id);
        return true;
    }
    listing_want(m, true);
    m->listing->awaits_first = m->listing->wants_list;
    return false;
}

// Returns false after it has answered with an error.
static bool may_requeue(struct rest_call *c, const struct run *run)
{
    const Marathon__Submission *given = run_load_given(run, c->arena);
    if (run_forbids_requeue(given)) {
        marathon_answer_error(c->answer, 409,
                              "Job %llu may not start again: it has sbatch's --no-requeue, or is "
                              "of srun or salloc. Submit it anew",
                              (unsigned long long)run->number);
        return false;
    }
    // An admin may have given her run more than she could ask for. An admin's job counts as a
    // member's, but may requeue itself.
    bool is_admins_own = c->request->job.is_of_admin && job_is_in(c, run);
    if (asker_is_member(c) && !is_admins_own && !run_may_ask_again(c, run, given))
        return false;
    struct problems p = {.arena = c->arena};
    run_check_partition(c->marathon, &p, run->user, given);
    if (rest_refuse(c, &p))
        return false;
    if (run->priority > 0 && c->request->rights != MARATHON_ADMIN && !is_admins_own)
        return asker_refuse(c, "requeue a job with a priority above 0; lower it first");
    return run->in_active.is_in || runs_have_room(c, run->user, run->indices.count);
}

static int compare_positions(const void *left, const void *right)
{
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    return (a > b) - (a < b);
}

// Answers with the tasks' use. The request is polled, so it walks the tasks and not all elements.
static void measure(struct rest_call *c, const struct span *span, const struct action *a,
                    const struct indices *indices)
{
    struct run *run = span->run;
    AUTO_BUF struct buf found = BUF_INIT;
    size_t count = 0;
    if (run->app != NULL)
        LIST_FOREACH (&run->app->instances, struct instance, in_app, i)
            if (is_chosen(span, a, indices, i->position))
                buf_append(&found, &(uint32_t){i->position}, sizeof(uint32_t));
    uint32_t *positions = (uint32_t *)(void *)found.data;
    size_t task_count = found.size / sizeof(*positions);
    if (task_count > 0)
        qsort(positions, task_count, sizeof(*positions), compare_positions);
    for (size_t at = 0; at < task_count; at++)
        if (count == 0 || positions[at] != positions[count - 1])
            positions[count++] = positions[at];
    run_measure(c, run, positions, count);
}

static void change_elements(struct rest_call *c, const struct span *span, const struct action *a,
                            const struct indices *indices)
{
    struct json_writer w;
    size_t changed = 0, kept = 0;
    for (uint32_t at = span->begin; at < span->end; at++) {
        const struct element *e = run_element(span->run, at);
        bool is_meant = is_chosen(span, a, indices, at);
        if (is_meant && meets_admins_hold(a, e))
            kept += a->verb == (element_has_ended(e) ? VERB_REQUEUE : VERB_RELEASE);
        changed += is_meant && apply(a, span->run, at);
        run_fold_page(span->run, at);
    }
    if (kept > 0 && changed == 0) {
        asker_refuse(c, "release what an admin has held");
        return;
    }
    if (kept > 0)
        rest_warn(c, "%zu %s held, until an admin releases that hold", kept,
                  kept == 1 ? "array task stays" : "array tasks stay");
    runs_settle(c->marathon);
    rest_open_object(c, &w);
    JSON_KEY_U64(&w, "changed", changed);
    json_object_close(&w);
}

static void act_on_elements(struct rest_call *c, const struct span *span, enum verb verb)
{
    struct action action = {.verb = verb};
    struct indices indices = {0};
    if (!read_action(c, span->run, &action, &indices))
        return;
    if (verb == VERB_MEASURE)
        measure(c, span, &action, &indices);
    else if (!refuse_second_task(c, span, &action, &indices) &&
             !(ends_doubt(span, &action, &indices) && refuse_for_absent_agent(c)))
        change_elements(c, span, &action, &indices);
    indices_free(&indices);
}

static void act(struct rest_call *c, const struct span *span, enum verb verb)
{
    struct run *run = span->run;
    unsigned long long number = run->number;
    bool may_start = verb == VERB_RELEASE || verb == VERB_REQUEUE || verb == VERB_UPDATE;
    if (!may_change(c, run))
        marathon_answer_error(c->answer, 403, "Job %llu belongs to '%s'", number,
                              owner_display_name(run->user));
    else if (may_start && !job_check_start(c, run))
        return;
    else if ((verb == VERB_SIGNAL || verb == VERB_MEASURE) && !c->marathon->is_subscribed)
        marathon_answer_error(c->answer, 503, "This service is not connected to a master");
    else if (verb == VERB_UPDATE && span->end - span->begin < run->indices.count)
        marathon_answer_error(c->answer, 422,
                              "An update changes all array tasks of a job: name %llu, not %s",
                              number, c->id);
    else if (verb == VERB_UPDATE)
        run_update(c, run);
    else if (verb != VERB_REQUEUE || may_requeue(c, run))
        act_on_elements(c, span, verb);
}

// ---- routes ----

void rest_runs(struct rest_call *c)
{
    static const char *const verbs[VERBS] = {"actions/cancel",  "actions/hold",   "actions/release",
                                             "actions/requeue", "actions/signal", "actions/measure",
                                             "actions/update"};
    char *rest = arena_strdup(c->arena, c->request->path + strlen("/v1/runs"));
    struct span span = {0};
    enum verb verb = 0;
    runs_settle(c->marathon); // updates may have come since the last step
    rest += rest[0] == '/';
    c->id = doc_filled(strsep(&rest, "/"));
    while (verb < VERBS && !text_is_equal(rest, verbs[verb]))
        verb++;
    bool is_search = text_is_equal(rest, "elements");
    if (doc_filled(rest) != NULL && ((verb == VERBS && !is_search) || c->id == NULL))
        rest_refuse_path(c);
    else if (c->id != NULL && find_span(c->marathon, c->id, &span) <= 0)
        marathon_answer_error(c->answer, 404, "There is no job '%s'", c->id);
    else if (!job_confine(c, &span, verb == VERB_REQUEUE))
        return;
    else if (is_search && rest_is_get(c))
        run_search(c, &span);
    else if (verb == VERBS && rest_is_get(c))
        query(c, c->id != NULL ? &span : NULL);
    else if (verb == VERBS && c->id != NULL)
        rest_refuse_method(c, "GET, HEAD");
    else if (!rest_is(c, "POST"))
        rest_refuse_method(c, verb == VERBS ? "GET, HEAD, POST" : "POST");
    else if (span.run == NULL)
        run_submit(c);
    else
        act(c, &span, verb);
}
