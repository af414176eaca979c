// SPDX-License-Identifier: Apache-2.0
//
// The stored form of an app's back-off: {"delay", "until"}, both in milliseconds.

#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/outcome.h"
#include "marathon/instances/owner.h"

static char *write_delay(const struct marathon *m, const char *id)
{
    const struct app *app = app_find_any(m, id);
    if (app == NULL || app->delay_ns == 0)
        return NULL;
    int64_t until = marathon_now_ms(m) + (app->delayed_until / NS_PER_MS - m->now.mono / NS_PER_MS);
    return mem_printf("{\"delay\":%lld,\"until\":%lld}", (long long)(app->delay_ns / NS_PER_MS),
                      (long long)until);
}

// Returns the longest valid delay. A job may also wait for its former task (app_extend_delay).
static int64_t find_longest_wait_ns(const struct app *app)
{
    if (!app->owner->has_progress)
        return app->delay_ns;
    const Marathon__App *definition = app->current.definition;
    int64_t ms = outcome_linger_ms(definition->has_task_kill_grace_period_seconds,
                                   definition->task_kill_grace_period_seconds);
    int64_t ns = time_from_ns((double)ms * NS_PER_MS);
    return ns > app->delay_ns ? ns : app->delay_ns;
}

static int read_delay(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    struct app *app = app_find_any(m, record->id);
    double delay_ms = json_tree_number(record->json, "delay");
    double left_ms = json_tree_number(record->json, "until") - (double)marathon_now_ms(m);
    if (app == NULL || !(delay_ms > 0))
        return 0;
    int64_t most_ns = app->current.spec.backoff_max_ns;
    if (!(-left_ms * NS_PER_MS <= (double)most_ns)) // the app has run well since
        return 0;
    app->delay_ns = time_from_ns(delay_ms * NS_PER_MS);
    if (app->delay_ns > most_ns)
        app->delay_ns = most_ns > 0 ? most_ns : NS_PER_MS;
    if (left_ms <= 0) {
        app->delayed_until = m->now.mono - time_from_ns(-left_ms * NS_PER_MS);
    } else {
        int64_t left_ns = time_from_ns(left_ms * NS_PER_MS);
        int64_t whole_ns = find_longest_wait_ns(app);
        // This machine's clock may be behind the former leader's.
        app->delayed_until = time_add(m->now.mono, left_ns < whole_ns ? left_ns : whole_ns);
        app_wake(app, app->delayed_until);
    }
    app->last_end = app->delayed_until < m->now.mono ? app->delayed_until : m->now.mono;
    return 0;
}

const struct stored_kind stored_delay = {
    .prefix = "delay",
    .id = STORED_BY_PATH,
    .write = write_delay,
    .read = read_delay,
};
