// SPDX-License-Identifier: Apache-2.0
//
// Nothing of this is stored. A new leader assumes that all mail about the past has been sent.
// Without ARRAY_TASKS, an array causes each type of mail once.

#include "marathon/batch/jobs/run_mail.h"

#include "model/job_mail.h"

struct run_mail {
    unsigned types;
    unsigned sent; // the types that were sent for the whole run
    bool is_array;
    bool is_loading; // until its first review
    char *recipient, *partition, *directory;
    struct map attempts; // position -> struct attempt
};

// An attempt of an element, from its first launch on. A launch that fails does not end it.
struct attempt {
    struct run *run;
    uint32_t position, number;
    unsigned passed; // the types for parts of the time limit
    struct timer timer;
};

static bool is_summary(const struct run_mail *mail)
{
    return mail->is_array && !(mail->types & MAIL_ARRAY_TASKS);
}

static int64_t count_seconds(int64_t from_ms, int64_t to_ms)
{
    return from_ms > 0 && to_ms > from_ms ? (to_ms - from_ms) / 1000 : 0;
}

static unsigned exit_of(const struct element *e)
{
    return e->signal != 0 ? 128U + e->signal : e->exit_code;
}

static void summarize(const struct run *run, struct job_mail *mail)
{
    mail->scope = MAIL_OF_ARRAY;
    mail->number = run->number;
    mail->hosts = NULL;
    if (!(mail->type & (MAIL_END | MAIL_FAIL)))
        return;
    mail->seconds = count_seconds(run->started_at, run->ended_at);
    if (run->counts[run_element(run, 0)->state] != run->indices.count)
        mail->state = "Mixed";
    for (uint32_t position = 0; position < run->indices.count; position++) {
        unsigned code = exit_of(run_element(run, position));
        mail->exit_min = code < mail->exit_min ? code : mail->exit_min;
        mail->exit_max = code > mail->exit_max ? code : mail->exit_max;
    }
}

static void send_mail(struct run *run, uint32_t position, enum mail_type type)
{
    struct run_mail *own = run->mail;
    if (!(own->types & type) || (own->sent & type))
        return;
    bool is_once = is_summary(own) || type == MAIL_INVALID_DEPEND;
    own->sent |= is_once ? type : 0;
    const struct element *e = run_element(run, position);
    int64_t now = marathon_now_ms(run->marathon);
    const char *place = e->place != NULL ? strchr(e->place->text, ' ') : NULL;
    AUTO_FREE char *hosts = place != NULL ? mem_strndup(place + 1, strcspn(place + 1, "\t")) : NULL;
    struct job_mail mail = {
        .type = type,
        .scope = own->is_array ? MAIL_OF_ARRAY_TASK : MAIL_OF_JOB,
        .recipient = own->recipient,
        .user = run->user,
        .name = run->name,
        .state = element_state_names[e->state],
        .account = run->account,
        .partition = own->partition,
        .directory = own->directory,
        .hosts = hosts,
        .number = run->number + position,
        .array_number = run->number,
        .index = indices_at(&run->indices, position),
        .restarts = e->attempt,
        .seconds = type == MAIL_BEGIN
                       ? count_seconds(run->submitted_at, now)
                       : count_seconds(e->started_at, e->ended_at != 0 ? e->ended_at : now),
        .exit_min = exit_of(e),
        .exit_max = exit_of(e),
    };
    if (own->is_array && is_once)
        summarize(run, &mail);
    run->marathon->effects.send_mail(run->marathon->ctx, &mail);
}

// ---- attempts ----

static void check_time(struct attempt *attempt, bool is_silent)
{
    static const struct {
        enum mail_type type;
        int64_t percent;
    } parts[] = {{MAIL_TIME_LIMIT_50, 50}, {MAIL_TIME_LIMIT_80, 80}, {MAIL_TIME_LIMIT_90, 90}};
    struct run *run = attempt->run;
    struct marathon *m = run->marathon;
    const struct element *e = run_element(run, attempt->position);
    bool is_timed = e->state == ELEMENT_RUNNING && run->time_limit_s > 0;
    int64_t wait_ms = INT64_MAX, used_ms = marathon_now_ms(m) - e->started_at;
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (!(run->mail->types & ~attempt->passed & parts[i].type))
            continue;
        int64_t left_ms =
            is_timed ? run->time_limit_s * 10 * parts[i].percent - used_ms : INT64_MAX;
        if (left_ms > 0) {
            wait_ms = left_ms < wait_ms ? left_ms : wait_ms;
            continue;
        }
        attempt->passed |= parts[i].type;
        if (!is_silent)
            send_mail(run, attempt->position, parts[i].type);
    }
    if (wait_ms != INT64_MAX)
        timer_set(&m->timers, &attempt->timer, time_add(m->now.mono, wait_ms * NS_PER_MS));
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct attempt *attempt = CONTAINER_OF(timer, struct attempt, timer);
    attempt->run->marathon->now = now;
    check_time(attempt, false);
}

static const char *key_of(uint32_t position, char key[TEXT_U64_SIZE])
{
    text_format(key, TEXT_U64_SIZE, "%u", position);
    return key;
}
#define KEY(position) key_of((position), (char[TEXT_U64_SIZE]){0})

static struct attempt *provide_attempt(struct run *run, uint32_t position)
{
    struct attempt *attempt = map_get(&run->mail->attempts, KEY(position));
    if (attempt != NULL)
        return attempt;
    attempt = mem_alloc(sizeof(*attempt));
    *attempt = (struct attempt){.run = run,
                                .position = position,
                                .number = run_element(run, position)->attempt,
                                .timer.run = on_timer};
    map_put(&run->mail->attempts, KEY(position), attempt);
    return attempt;
}

static void free_attempt(struct attempt *attempt)
{
    if (attempt != NULL)
        timer_cancel(&attempt->run->marathon->timers, &attempt->timer);
    mem_free(attempt);
}

// ---- events ----

static void note_end(struct run *run, uint32_t position)
{
    enum element_state state = run_element(run, position)->state;
    bool has_failed = element_state_is_failure(state);
    if (state == ELEMENT_TIMEOUT)
        send_mail(run, position, MAIL_TIME_LIMIT);
    if (is_summary(run->mail)) {
        if (run->counts[ELEMENT_PENDING] + run_running(run) > 0)
            return;
        has_failed =
            run->counts[ELEMENT_COMPLETED] + run->counts[ELEMENT_CANCELLED] < run->indices.count;
    }
    send_mail(run, position, has_failed && (run->mail->types & MAIL_FAIL) ? MAIL_FAIL : MAIL_END);
    run->mail->sent &= MAIL_INVALID_DEPEND; // a requeue begins anew
}

void run_mail_note_state(struct run *run, uint32_t position, bool had_ended)
{
    if (run->mail == NULL)
        return;
    const struct element *e = run_element(run, position);
    const struct attempt *attempt = map_get(&run->mail->attempts, KEY(position));
    if (e->state == ELEMENT_RUNNING) {
        if (attempt == NULL)
            send_mail(run, position, MAIL_BEGIN);
        check_time(provide_attempt(run, position), false);
        return;
    }
    if (element_has_ended(e))
        note_end(run, position);
    else if (had_ended || (attempt != NULL && attempt->number != e->attempt))
        send_mail(run, position, MAIL_REQUEUE);
    else
        return;
    free_attempt(map_remove(&run->mail->attempts, KEY(position)));
}

void run_mail_note_review(struct run *run)
{
    if (run->mail == NULL)
        return;
    if (run->verdict != VERDICT_NEVER)
        run->mail->sent &= ~(unsigned)MAIL_INVALID_DEPEND;
    else if (run->mail->is_loading)
        run->mail->sent |= MAIL_INVALID_DEPEND;
    else if (run->started_at == 0)
        send_mail(run, 0, MAIL_INVALID_DEPEND);
    run->mail->is_loading = false;
}

// ---- life cycle ----

void run_mail_define(struct run *run)
{
    run_mail_free(run);
    if (run->marathon->effects.send_mail == NULL || strstr(run->shown, MAIL_TYPE_LABEL) == NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *shown = doc_parse(arena, arena_printf(arena, "{%s}", run->shown));
    const struct json_tree *labels = json_tree_get(shown, "labels");
    const char *recipient = json_tree_text(labels, MAIL_USER_LABEL);
    recipient = recipient[0] != '\0' ? recipient : run->user;
    unsigned types;
    if (!job_mail_parse_types(json_tree_text(labels, MAIL_TYPE_LABEL), &types) ||
        !job_mail_is_recipient(recipient))
        return;
    run->mail = mem_alloc(sizeof(*run->mail));
    *run->mail = (struct run_mail){
        .types = types,
        .is_array = json_tree_has(shown, "array"),
        .is_loading = run->submitted_at != marathon_now_ms(run->marathon),
        .recipient = mem_strdup(recipient),
        .partition = mem_strdup(json_tree_has(shown, "partition")
                                    ? json_tree_text(shown, "partition")
                                    : json_tree_text(labels, "slurm.partition")),
        .directory = mem_strdup(json_tree_text(labels, "slurm.chdir")),
    };
    if (is_summary(run->mail) && run->started_at != 0)
        run->mail->sent = MAIL_BEGIN;
    if (run->app == NULL)
        return;
    LIST_FOREACH (&run->app->instances, struct instance, in_app, i) {
        const struct element *e = run_element(run, i->position);
        struct attempt *attempt = provide_attempt(run, i->position);
        // A requeue counts the next attempt before the task has ended.
        if (e->state == ELEMENT_COMPLETING && e->fate == ELEMENT_PENDING && e->attempt > 0)
            attempt->number = e->attempt - 1;
        check_time(attempt, true);
    }
}

void run_mail_free(struct run *run)
{
    struct run_mail *mail = TAKE_PTR(run->mail);
    if (mail == NULL)
        return;
    MAP_FOREACH (&mail->attempts, entry)
        free_attempt(entry->value);
    map_free(&mail->attempts);
    mem_free(mail->recipient);
    mem_free(mail->partition);
    mem_free(mail->directory);
    mem_free(mail);
}
