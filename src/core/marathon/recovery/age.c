// SPDX-License-Identifier: Apache-2.0

#include "marathon/recovery/age.h"

#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/recovery/loss.h"

#define PAUSE_NS (250 * NS_PER_MS) // between an answer and the next question

enum { SKEW_MS = 60000 }; // between the clocks of an agent and of the service

// ---- the master's list ----

static void on_timer(struct timer *timer, struct instant now)
{
    struct age *age = CONTAINER_OF(timer, struct age, timer);
    struct marathon *m = age->marathon;
    m->now = now;
    if (!m->is_subscribed || age->is_asking || !age->wants_list)
        return;
    age->is_asking = true;
    age->question_count++;
    age->asks_whole = age->wants_whole;
    age->wants_list = age->wants_whole = false;
    m->effects.list_tasks(m->ctx, age->asks_whole);
}

static void ask_soon(struct marathon *m)
{
    struct age *age = m->age;
    if (age->wants_list && !timer_is_set(&age->timer))
        timer_set(&m->timers, &age->timer,
                  age->asked_at != 0 ? age->asked_at + PAUSE_NS : m->now.mono);
}

void age_want_list(struct marathon *m, bool is_whole)
{
    if (m->effects.list_tasks == NULL)
        return;
    m->age->wants_list = true;
    m->age->wants_whole |= is_whole;
    ask_soon(m);
}

void age_note_subscribed(struct marathon *m)
{
    ask_soon(m);
}

void age_note_answer(struct marathon *m)
{
    m->age->is_asking = m->age->awaits_list = false;
    m->age->asked_at = m->now.mono;
    m->age->answered_count = m->age->question_count;
    ask_soon(m);
}

void age_repeat_question(struct marathon *m)
{
    m->age->is_asking = false;
    age_want_list(m, m->age->asks_whole);
}

// ---- life cycle ----

void age_begin(struct marathon *m)
{
    m->age = arena_zalloc(m->arena, sizeof(*m->age));
    m->age->marathon = m;
    m->age->timer.run = on_timer;
}

static void note_known(struct marathon *m)
{
    int64_t until = m->last_version;
    MAP_FOREACH (&m->fleet->instances, entry) {
        const struct instance *i = entry->value;
        until = i->staged_at > until ? i->staged_at : until;
    }
    until = until < m->age->loaded_at ? until : m->age->loaded_at;
    m->age->known_until = until > 0 ? until : 1;
    marathon_keep(m, &stored_known, "");
}

void age_resume(struct marathon *m)
{
    m->age->loaded_at = marathon_now_ms(m);
    m->age->awaits_list = m->effects.list_tasks != NULL && m->framework_id[0] != '\0';
    if (!m->age->awaits_list)
        return;
    age_want_list(m, loss_is_open(m));
    if (m->age->known_until == 0)
        note_known(m);
}

void age_note_restore(struct marathon *m)
{
    m->age->restored_at = marathon_now_ms(m);
    m->age->backup_at = 0;
    marathon_keep(m, &stored_restored, "");
    marathon_keep(m, &stored_backup, "");
    age_want_list(m, true);
}

bool age_is_doubted(const struct marathon *m, int64_t ms)
{
    return ms < m->age->restored_at;
}

bool age_has_known(const struct marathon *m, int64_t started_at)
{
    if (m->inheritance != NULL || m->age->restored_at != 0)
        return false; // the state has a gap
    return started_at + SKEW_MS < m->age->known_until;
}

// ---- storage ----

static char *write_known(const struct marathon *m, const char *id)
{
    (void)id;
    return mem_printf("{\"until\":%lld}", (long long)m->age->known_until);
}

static int read_known(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    m->age->known_until = json_tree_integer(record->json, "until");
    return 0;
}

const struct stored_kind stored_known = {
    .prefix = "known",
    .id = STORED_ALONE,
    .write = write_known,
    .read = read_known,
};

static char *write_restored(const struct marathon *m, const char *id)
{
    (void)id;
    return mem_printf("{\"at\":%lld}", (long long)m->age->restored_at);
}

static int read_restored(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    m->age->restored_at = json_tree_integer(record->json, "at");
    return 0;
}

const struct stored_kind stored_restored = {
    .prefix = "restored",
    .id = STORED_ALONE,
    .write = write_restored,
    .read = read_restored,
};

// The shell adds this key when it opens a backup. The first write removes it.
static char *write_backup(const struct marathon *m, const char *id)
{
    (void)m;
    (void)id;
    return NULL;
}

static int read_backup(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    int64_t at = json_tree_integer(record->json, "at");
    m->age->backup_at = at > 0 ? at : 1;
    return 0;
}

const struct stored_kind stored_backup = {
    .prefix = "backup",
    .id = STORED_ALONE,
    .write = write_backup,
    .read = read_backup,
};
