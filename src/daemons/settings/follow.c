// SPDX-License-Identifier: Apache-2.0
//
// Each report ends the daemon's turn at the leader. So the daemon is silent from the moment that it
// gets new values until it has taken or refused them.

#include "settings/follow.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "membership/membership.h"
#include "model/sentences.h"
#include "settings/ask.h"
#include "settings/own.h"
#include "wire/wire.h"

#define LOOK_EARLY_NS (50 * NS_PER_MS) // until the daemon is ready
#define LOOK_NS NS_PER_S
// A daemon that only waits for its peers counts as started after WAIT_NS, as in env/service.h.
#define WAIT_NS (5 * NS_PER_S)
#define PREPARE_NS (30 * NS_PER_S)
// The wait for a check's first result. The next start must still fit into the turn's three minutes.
#define CHECK_NS (120 * NS_PER_S)
#define END_NS (5 * NS_PER_S)
#define RETRY_NS (5 * NS_PER_S) // after a write has failed

enum step {
    STEP_ADOPT,        // the values are in effect, and become the good ones
    STEP_NOTE_FAILURE, // the daemon is ready after a failed trial
    STEP_PREPARE,      // the next start is to try the values
    STEP_CANCEL,       // an obstacle has come up meanwhile
};

// One change of the files, on a thread.
struct saving {
    struct env_work work;
    enum step step;
    enum settings_daemon daemon;
    struct arena *arena;
    char *folder;
    const Meseta__Settings__Values *values;
    struct error err;
};

static struct {
    struct env *env; // NULL: nothing is followed
    struct settings_part part;
    struct settings_asker *asker;
    struct timer timer;
    struct timer retry;
    int64_t began; // monotonic
    bool is_ready, has_left;
    char *fault;
    struct saving *saving;
    struct arena *arena; // of the values that were taken without a restart
    bool told_leads;
    // Why the daemon has not taken the values of this revision.
    uint64_t revision;
    bool is_forced;
    char *failure, *obstacle;
} follow;

// ---- reports ----

static bool leads(void)
{
    return follow.part.leads != NULL && follow.part.leads(follow.part.ctx);
}

void settings_follow_report(void)
{
    if (follow.env == NULL || !follow.is_ready || follow.saving != NULL || follow.has_left)
        return;
    const struct settings_own *own = settings_own();
    AUTO_FREE char **local = mem_calloc(own->values->n_values + 1, sizeof(*local));
    AUTO_BUF struct buf text = BUF_INIT;
    Meseta__Settings__Report report = MESETA__SETTINGS__REPORT__INIT;
    report.daemon = (char *)settings_daemon_names[own->program.daemon];
    report.digest = settings_digest(own->values);
    report.local = local;
    for (size_t i = 0; i < own->values->n_values; i++) {
        const Meseta__Settings__Values__Value *one = own->values->values[i];
        const char *given = settings_own_find_local(one->name);
        if (given != NULL && strcmp(given, one->value) != 0)
            local[report.n_local++] = one->name;
    }
    report.has_revision = follow.failure != NULL || follow.obstacle != NULL;
    report.revision = follow.revision;
    report.failure = follow.failure;
    report.obstacle = follow.obstacle;
    report.has_leads = report.leads = follow.told_leads = leads();
    wire_json_encode(&report.base, &text);
    if (follow.asker != NULL)
        settings_asker_send(follow.asker, text.data);
    else
        follow.part.send(follow.part.ctx, text.data);
}

static void set_refusal(const char *failure, const char *obstacle)
{
    mem_free(follow.failure);
    mem_free(follow.obstacle);
    follow.failure = mem_strdup(failure);
    follow.obstacle = mem_strdup(obstacle);
    if (failure != NULL)
        utf8_repair(follow.failure, strlen(failure));
    if (obstacle != NULL)
        env_timer_set(follow.env, &follow.timer, LOOK_NS);
}

// Notes the present obstacle, or its absence. Returns whether there is one.
static bool find_obstacle(void)
{
    AUTO_BUF struct buf obstacle = BUF_INIT;
    follow.part.put_obstacle(follow.part.ctx, follow.is_forced, &obstacle);
    set_refusal(NULL, obstacle.size > 0 ? obstacle.data : NULL);
    return obstacle.size > 0;
}

// ---- the files ----

static void run_saving(struct env_work *work)
{
    struct saving *s = CONTAINER_OF(work, struct saving, work);
    switch (s->step) {
    case STEP_ADOPT:
        if (settings_folder_write(s->folder, s->daemon, SETTINGS_GOOD, s->values, &s->err) < 0)
            break;
        for (enum settings_file file = SETTINGS_NEXT; file <= SETTINGS_FAILED; file++)
            settings_folder_remove(s->folder, s->daemon, file);
        break;
    case STEP_NOTE_FAILURE:
        (void)settings_folder_move(s->folder, s->daemon, SETTINGS_TRIAL, SETTINGS_FAILED, NULL);
        break;
    case STEP_PREPARE:
        (void)settings_folder_write(s->folder, s->daemon, SETTINGS_NEXT, s->values, &s->err);
        break;
    case STEP_CANCEL:
        settings_folder_remove(s->folder, s->daemon, SETTINGS_NEXT);
        break;
    }
}

static void drop_saving(struct env_work *work)
{
    struct saving *s = CONTAINER_OF(work, struct saving, work);
    arena_free(s->arena);
    mem_free(s);
}

static void on_saved(struct env_work *work);

static void save(enum step step, const Meseta__Settings__Values *values)
{
    struct arena *arena = arena_new(0, 0);
    follow.saving = mem_alloc(sizeof(*follow.saving));
    *follow.saving = (struct saving){
        .work = {.run = run_saving, .done = on_saved, .drop = drop_saving},
        .step = step,
        .daemon = settings_own()->program.daemon,
        .arena = arena,
        .folder = arena_strdup(arena, settings_own()->folder),
        .values = WIRE_COPY(arena, Meseta__Settings__Values, values),
    };
    env_work_start(follow.env, ENV_POOL_FILES, &follow.saving->work);
}

static void on_saved(struct env_work *work)
{
    struct saving *s = CONTAINER_OF(work, struct saving, work);
    follow.saving = NULL;
    if (s->err.code != 0) {
        if (!text_is_equal(follow.failure, s->err.text))
            log_error("%s", s->err.text);
        set_refusal(s->err.text, NULL);
        env_timer_set(follow.env, &follow.retry, RETRY_NS);
    } else if (s->step == STEP_ADOPT) {
        arena_free(follow.arena);
        follow.arena = TAKE_PTR(s->arena);
        settings_own()->values = s->values;
        set_refusal(NULL, NULL);
    } else if (s->step == STEP_PREPARE && find_obstacle()) {
        save(STEP_CANCEL, s->values);
    } else if (s->step == STEP_PREPARE) {
        log_info("Starting again, with new settings of the cluster");
        follow.has_left = true;
        follow.part.leave(follow.part.ctx);
    }
    drop_saving(work);
    settings_follow_report();
}

// Writes the values in effect again. Once that works, the report has no failure, and so the leader
// sends any newer values again.
static void on_retry_due(struct timer *timer, struct instant now)
{
    (void)timer;
    (void)now;
    save(STEP_ADOPT, settings_own()->values);
}

// ---- new values ----

struct settings_faults {
    struct buf parts;         // as `former_parts`
    const char *former_parts; // NULL: no fault is new
    char *first_new;          // its text
};

void settings_add_fault(struct settings_faults *faults, const char *part, const char *text)
{
    AUTO_FREE char *line = mem_printf("\n%s\n", part);
    utf8_repair(line, strlen(line));
    buf_puts(&faults->parts, line + 1);
    if (faults->former_parts == NULL || faults->first_new != NULL ||
        strstr(faults->former_parts, line) != NULL)
        return;
    faults->first_new = mem_strdup(text);
    utf8_repair(faults->first_new, strlen(text));
}

static void find_faults(const Meseta__Settings__Values *values, struct settings_faults *faults)
{
    buf_putc(&faults->parts, '\n');
    if (follow.part.put_faults != NULL)
        follow.part.put_faults(follow.part.ctx, values->is_forced || values->is_confirmed, faults);
}

static char *list_broken_parts(struct arena *arena, const Meseta__Settings__Values *values)
{
    struct settings_faults faults = {.parts = BUF_INIT};
    find_faults(values, &faults);
    char *parts = arena_strdup(arena, faults.parts.data);
    buf_free(&faults.parts);
    return parts;
}

// Returns the text of a part that the values on trial have broken, or NULL. The caller frees it.
static char *find_new_fault(const struct settings_own *own)
{
    if (own->phase != SETTINGS_ON_TRIAL)
        return NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct settings_faults faults = {.parts = BUF_INIT, .former_parts = own->values->former_parts};
    if (faults.former_parts == NULL && own->values->former_faults != NULL)
        faults.former_parts = sentence_former_parts(arena, own->values->former_faults);
    find_faults(own->values, &faults);
    buf_free(&faults.parts);
    return faults.first_new;
}

// Whether `one` has a value that counts here, and that `other` lacks.
static bool has_news(const Meseta__Settings__Values *one, const Meseta__Settings__Values *other)
{
    for (size_t i = 0; i < one->n_values; i++) {
        const char *name = one->values[i]->name;
        if (settings_own_heeds(name) &&
            !text_is_equal(one->values[i]->value, settings_find_value(other, name)))
            return true;
    }
    return false;
}

void settings_follow_take(const char *text, size_t size)
{
    if (follow.env == NULL || !follow.is_ready || follow.saving != NULL || follow.has_left)
        return;
    const struct settings_own *own = settings_own();
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    struct error err;
    if (wire_json_decode(&meseta__settings__values__descriptor, arena, text, size, &message, NULL) <
        0) {
        log_error("Dropping settings from the leader, which cannot be read");
        return;
    }
    Meseta__Settings__Values *values = (Meseta__Settings__Values *)(void *)message;
    env_timer_cancel(follow.env, &follow.retry);
    values->former_parts = list_broken_parts(arena, values);
    follow.revision = values->revision;
    follow.is_forced = values->is_forced;
    if (settings_check_values(&own->program, values, &err) < 0)
        set_refusal(err.text, NULL);
    else if (!has_news(values, own->values) && !has_news(own->values, values))
        save(STEP_ADOPT, values);
    else if (!find_obstacle())
        save(STEP_PREPARE, values);
    settings_follow_report();
}

// ---- life ----

static bool has_started(struct instant now)
{
    AUTO_BUF struct buf ignored = BUF_INIT;
    enum service_state state = follow.part.describe(follow.part.ctx, &ignored);
    return state == SERVICE_SERVES ||
           now.mono - follow.began >= (state == SERVICE_WAITS ? WAIT_NS : PREPARE_NS);
}

// Whether to wait for a check's result, which alone tells whether the values on trial are good.
static bool awaits_check(struct instant now)
{
    if (follow.part.is_checking == NULL || !follow.part.is_checking(follow.part.ctx))
        return false;
    AUTO_FREE char *fault = find_new_fault(settings_own());
    return fault != NULL && now.mono - follow.began < CHECK_NS;
}

static void become_ready(void)
{
    struct settings_own *own = settings_own();
    follow.is_ready = true;
    follow.fault = find_new_fault(own);
    if (follow.fault != NULL) {
        follow.has_left = true;
        follow.part.leave(follow.part.ctx);
        return;
    }
    follow.revision = (own->failed != NULL ? own->failed : own->values)->revision;
    set_refusal(own->failed != NULL ? own->failed->failure : NULL, NULL);
    if (own->phase != SETTINGS_SETTLED)
        save(own->phase == SETTINGS_ON_TRIAL ? STEP_ADOPT : STEP_NOTE_FAILURE, own->values);
    own->phase = SETTINGS_SETTLED;
    settings_follow_report();
}

static void on_look_due(struct timer *timer, struct instant now)
{
    bool is_idle = follow.is_ready && follow.saving == NULL && !follow.has_left;
    if (!follow.is_ready && has_started(now) && !awaits_check(now))
        become_ready();
    else if (is_idle &&
             ((follow.obstacle != NULL && !find_obstacle()) || leads() != follow.told_leads))
        settings_follow_report();
    if (!follow.is_ready || follow.obstacle != NULL || follow.part.leads != NULL)
        env_timer_set(follow.env, timer, follow.is_ready ? LOOK_NS : LOOK_EARLY_NS);
}

void settings_follow_start(struct env *env, const struct settings_part *part)
{
    if (membership_roster() == NULL || settings_own_folder() == NULL ||
        roster_message(membership_roster())->is_locking)
        return;
    follow.env = env;
    follow.part = *part;
    follow.began = env_refresh_now(env).mono;
    follow.timer.run = on_look_due;
    follow.retry.run = on_retry_due;
    if (part->send == NULL)
        follow.asker = settings_asker_new(env, settings_follow_take);
    env_timer_set(env, &follow.timer, 0);
}

// A write that has begun gets time to end, so that the next start finds its outcome.
void settings_follow_stop(void)
{
    if (follow.env == NULL)
        return;
    env_timer_cancel(follow.env, &follow.timer);
    env_timer_cancel(follow.env, &follow.retry);
    follow.asker = settings_asker_free(follow.asker);
    if (follow.saving != NULL && env_work_await(follow.env, &follow.saving->work, END_NS))
        drop_saving(&follow.saving->work);
    follow.saving = NULL;
    follow.env = NULL;
}

bool settings_follow_has_left(void)
{
    return follow.has_left;
}

const char *settings_follow_fault(void)
{
    return follow.fault;
}
