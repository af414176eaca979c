// SPDX-License-Identifier: Apache-2.0
//
// Asks the executors of a run's tasks for their time limit and their use, and gives them a new
// limit (model/task_message.h).
//
// Messages may get lost, and an executor may ignore these. So only an answer counts. A request
// that lacks one gets a provisional reply, and the shell repeats the request for a while. A new
// limit is sent until the executor has named it, also after a restart. Answers are not stored.
//
// A restored state may lack a change of the limit, and its own could end a job early. So it asks
// the tasks from before the restore, and takes the first answer.

#include "marathon/agents/nodes.h"
#include "marathon/batch/jobs/run.h"
#include "marathon/state/rest.h"
#include "model/task_message.h"

#define FRESH_NS NS_PER_S       // how old an answer may be; also the pause between two questions
#define TICK_NS (2 * NS_PER_S)  // the pause between two orders
#define KEPT_NS (10 * NS_PER_S) // how long answers are kept after the last question

enum { MEASURED_MAX = 1000 };         // tasks in one request
enum { LIMIT_MAX_S = 1'000'000'000 }; // that a definition can have

enum topic { TOPIC_LIMIT, TOPIC_USE, TOPICS };
enum { USE_CPU_MS, USE_MEM_KIB, USE_MAX_MEM_KIB, USE_FIGURES };

// What one executor has said.
struct report {
    int64_t asked_at[TOPICS], heard_at[TOPICS]; // monotonic; INT64_MIN: never
    int64_t limit_s;                            // -1: not known
    bool is_ending;                             // its task takes no new limit any more
    int64_t use[USE_FIGURES];
};

struct reports {
    struct run *run;
    struct map by_task; // task id -> struct report
    int64_t kept_until; // monotonic
    struct timer timer; // it is always set
};

// ---- reports ----

static struct instance *find_task(const struct marathon *m, const char *task_id)
{
    uint32_t incarnation = 0;
    struct instance *i = instance_of_task(m, task_id, &incarnation);
    if (i == NULL || i->incarnation != incarnation || i->app->owner != &runs_owner)
        return NULL;
    return i;
}

static bool has_executor(const struct instance *i)
{
    return i->state == INSTANCE_STARTING || i->state == INSTANCE_RUNNING;
}

// Whether the task's element goes on. A task that is being killed needs no limit.
static bool goes_on(const struct instance *i)
{
    return run_element(run_of(i->app), i->position)->state == ELEMENT_RUNNING;
}

static void on_tick(struct timer *timer, struct instant now);

static void begin_reports(struct run *run)
{
    struct marathon *m = run->marathon;
    if (run->reports != NULL)
        return;
    run->reports = mem_alloc(sizeof(*run->reports));
    *run->reports = (struct reports){.run = run, .timer.run = on_tick};
    timer_set(&m->timers, &run->reports->timer, m->now.mono + TICK_NS);
}

static struct report *get_report(const struct instance *i)
{
    struct run *run = run_of(i->app);
    AUTO_BUF struct buf id = BUF_INIT;
    instance_put_task_id(i, &id);
    begin_reports(run);
    struct report *report = map_get(&run->reports->by_task, id.data);
    if (report == NULL) {
        report = mem_alloc(sizeof(*report));
        *report = (struct report){
            .asked_at = {INT64_MIN, INT64_MIN}, .heard_at = {INT64_MIN, INT64_MIN}, .limit_s = -1};
        map_put(&run->reports->by_task, id.data, report);
    }
    return report;
}

void run_drop_reports(struct run *run)
{
    struct reports *all = TAKE_PTR(run->reports);
    if (all == NULL)
        return;
    MAP_FOREACH (&all->by_task, entry)
        mem_free(entry->value);
    map_free(&all->by_task);
    timer_cancel(&run->marathon->timers, &all->timer);
    mem_free(all);
}

static void resolve_doubt(struct run *run, int64_t limit_s)
{
    run_keep_doubt(run, false);
    if (limit_s == run->time_limit_s || limit_s < 0 || limit_s > LIMIT_MAX_S)
        return;
    run_keep_limit(run, limit_s);
    nodes_note_change(run->marathon);
}

void runs_take_message(struct marathon *m, const Mesos__V1__Scheduler__Event__Message *message)
{
    const ProtobufCBinaryData *data = &message->data;
    const struct instance *i = find_task(m, message->executor_id->value);
    if (i == NULL || !text_is_equal(i->agent_id, message->agent_id->value))
        return;
    if (run_of(i->app)->reports == NULL)
        return; // nobody has asked
    struct report *report = get_report(i);
    if (task_message_read(data->data, data->len, TASK_MESSAGE_LIMIT, &report->limit_s, 1)) {
        report->heard_at[TOPIC_LIMIT] = m->now.mono;
        if (i->is_doubted && run_of(i->app)->doubts_limit)
            resolve_doubt(run_of(i->app), report->limit_s);
    }
    if (task_message_read(data->data, data->len, TASK_MESSAGE_ENDING, NULL, 0)) {
        report->is_ending = true;
        report->heard_at[TOPIC_LIMIT] = m->now.mono;
    }
    if (task_message_read(data->data, data->len, TASK_MESSAGE_USE, report->use, USE_FIGURES))
        report->heard_at[TOPIC_USE] = m->now.mono;
}

// Returns an answer that is fresh enough for the request. Otherwise it asks, and returns NULL.
static const struct report *ask(struct rest_call *c, const struct instance *i, enum topic topic)
{
    const struct marathon *m = c->marathon;
    struct report *report = get_report(i);
    run_of(i->app)->reports->kept_until = m->now.mono + KEPT_NS;
    if (report->heard_at[topic] >= m->now.mono - c->request->waited_ns - FRESH_NS)
        return report;
    if (i->state >= INSTANCE_UNREACHABLE)
        return NULL;
    c->answer->is_provisional = true;
    if (has_executor(i) && report->asked_at[topic] <= m->now.mono - FRESH_NS) {
        report->asked_at[topic] = m->now.mono;
        instance_send_order(i, topic == TOPIC_LIMIT ? TASK_MESSAGE_LIMIT : TASK_MESSAGE_USE);
    }
    return NULL;
}

// ---- the time limit ----

static const char *explain_silence(const struct instance *i)
{
    if (i->state >= INSTANCE_UNREACHABLE)
        return "its agent cannot be reached. Try again when it is back";
    if (!has_executor(i))
        return "it is still being launched. Try again when it runs";
    return "its executor does not answer. One of an earlier release cannot change a limit";
}

// Pauses the launches of a busy job array, which would always have a task yet to answer. A run that
// only waits is not paused, as it would lose its plan.
static void pause_if_busy(const struct rest_call *c, struct run *run)
{
    int64_t lately_ms = (c->request->waited_ns + FRESH_NS) / NS_PER_MS;
    if (run_find_limit_time(run) >= marathon_now_ms(c->marathon) - lately_ms)
        run_pause(run);
}

static bool refuse_for_silence(struct rest_call *c, struct run *run, const struct instance *silent)
{
    if (c->answer->is_provisional)
        pause_if_busy(c, run);
    marathon_answer_error(c->answer, 409,
                          "Nothing was changed, because the task of %llu_%u on %s cannot take a "
                          "new time limit: %s",
                          (unsigned long long)run->number,
                          indices_at(&run->indices, silent->position), instance_node_name(silent),
                          explain_silence(silent));
    return false;
}

bool run_can_take_limit(struct rest_call *c, struct run *run)
{
    const struct instance *silent = NULL;
    bool has_effect = run->counts[ELEMENT_PENDING] > 0;
    if (run->counts[ELEMENT_RUNNING] == 0)
        return true;
    if (!c->marathon->is_subscribed) {
        marathon_answer_error(c->answer, 503, "This service is not connected to a master");
        return false;
    }
    LIST_FOREACH (&run->app->instances, struct instance, in_app, i) {
        if (!goes_on(i))
            continue;
        const struct report *report = ask(c, i, TOPIC_LIMIT);
        if (report == NULL && silent == NULL)
            silent = i;
        if (report != NULL && !report->is_ending)
            has_effect = true;
    }
    if (silent != NULL)
        return refuse_for_silence(c, run, silent);
    if (!has_effect)
        marathon_answer_error(c->answer, 409,
                              "Nothing was changed, because run %llu is ending: it has reached its "
                              "time limit, or its program has ended",
                              (unsigned long long)run->number);
    return has_effect;
}

// Returns whether a task has yet to confirm the run's limit.
static bool send_limit(struct run *run)
{
    AUTO_FREE char *order = mem_printf(TASK_MESSAGE_LIMIT " %lld", (long long)run->time_limit_s);
    bool is_open = false;
    LIST_FOREACH (&run->app->instances, struct instance, in_app, i) {
        bool may_differ = run->doubts_limit ? i->is_doubted : i->staged_at <= run->limit_changed_at;
        if (!may_differ || !goes_on(i))
            continue;
        const struct report *report = get_report(i);
        if (report->is_ending || report->limit_s == run->time_limit_s)
            continue;
        is_open = true;
        if (has_executor(i) && run->marathon->is_subscribed)
            instance_send_order(i, run->doubts_limit ? TASK_MESSAGE_LIMIT : order);
    }
    return is_open;
}

static void on_tick(struct timer *timer, struct instant now)
{
    struct reports *all = CONTAINER_OF(timer, struct reports, timer);
    struct marathon *m = all->run->marathon;
    m->now = now;
    MAP_FOREACH (&all->by_task, entry)
        if (find_task(m, entry->key) == NULL)
            mem_free(map_remove(&all->by_task, entry->key));
    if (send_limit(all->run) || now.mono < all->kept_until)
        timer_set(&m->timers, timer, now.mono + TICK_NS);
    else
        run_drop_reports(all->run);
}

int64_t run_find_limit_time(const struct run *run)
{
    int64_t latest = 0;
    if (run->app == NULL)
        return 0;
    LIST_FOREACH (&run->app->instances, struct instance, in_app, i)
        latest = i->staged_at > latest ? i->staged_at : latest;
    return latest;
}

void run_spread_limit(struct run *run)
{
    if (run->app == NULL || (run->limit_changed_at == 0 && !run->doubts_limit))
        return;
    begin_reports(run);
    MAP_FOREACH (&run->reports->by_task, entry)
        ((struct report *)entry->value)->limit_s = -1;
    send_limit(run);
}

// ---- use ----

static void put_use(struct json_writer *w, const int64_t use[USE_FIGURES])
{
    JSON_KEY_DOUBLE(w, "cpuSeconds", (double)use[USE_CPU_MS] / 1000);
    JSON_KEY_DOUBLE(w, "mem", run_show_megabytes(use[USE_MEM_KIB]));
    JSON_KEY_DOUBLE(w, "maxMem", run_show_megabytes(use[USE_MAX_MEM_KIB]));
}

static void add_use(int64_t sum[USE_FIGURES], const int64_t use[USE_FIGURES])
{
    sum[USE_CPU_MS] += use[USE_CPU_MS];
    sum[USE_MEM_KIB] += use[USE_MEM_KIB];
    if (use[USE_MAX_MEM_KIB] > sum[USE_MAX_MEM_KIB])
        sum[USE_MAX_MEM_KIB] = use[USE_MAX_MEM_KIB];
}

static void measure_element(struct rest_call *c, struct run *run, uint32_t position,
                            struct json_writer *w)
{
    int64_t sum[USE_FIGURES] = {0};
    bool is_measured = false;
    struct instance *first = run_instance(run, position);
    json_object_open(w);
    JSON_KEY_U64(w, "index", indices_at(&run->indices, position));
    JSON_KEY_U64(w, "number", run->number + position);
    DOC_OPEN_ARRAY(w, "ranks");
    RANKS_FOREACH (first, i) {
        const struct report *report = ask(c, i, TOPIC_USE);
        json_object_open(w);
        JSON_KEY_U64(w, "rank", i->rank);
        JSON_KEY_STRING(w, "host", i->host);
        instance_put_node_name(i, w);
        if (report != NULL) {
            put_use(w, report->use);
            add_use(sum, report->use);
            is_measured = true;
        }
        json_object_close(w);
    }
    json_array_close(w);
    if (is_measured)
        put_use(w, sum);
    json_object_close(w);
}

void run_measure(struct rest_call *c, struct run *run, const uint32_t *positions, size_t count)
{
    struct json_writer w;
    if (count * run->nodes > MEASURED_MAX) {
        marathon_answer_error(
            c->answer, 422,
            "At most %d tasks are measured at once, not %zu. Name some array tasks in 'indices'",
            MEASURED_MAX, count * run->nodes);
        return;
    }
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "elements");
    for (size_t at = 0; at < count; at++)
        measure_element(c, run, positions[at], &w);
    json_array_close(&w);
    json_object_close(&w);
}
