// SPDX-License-Identifier: Apache-2.0
//
// With headroom, a service's own command (model/app_command.h) starts before the queue, as another
// instance of its app would. So it may also run beside an exclusive job. Only one command of an app
// does so at a time.

#include "marathon/batch/queue/round.h"
#include "marathon/placement/headroom.h"

enum { WAITING_MAX = 8 }; // commands of one app; further commands wait like any job

// Returns the app whose command the run is, or NULL.
static struct app *find_app(const struct run *run)
{
    struct app *app = app_find_any(run->marathon, run->name);
    if (app == NULL || app->is_removed || !app->owner->has_replicas)
        return NULL;
    const char *user = app_user(app) != NULL ? app_user(app) : run->marathon->options.user;
    const struct amounts most = headroom_find_command_size(amounts_of_spec(&app->current.spec));
    return text_is_equal(user, run->user) && amounts_hold(&most, &run->line->want.size) ? app
                                                                                        : NULL;
}

bool run_may_be_command(const struct run *run)
{
    size_t count = 0;
    if (run->marathon->options.headroom <= 0 || run->name[0] != '/' || run->nodes > 1 ||
        run->indices.count > 1 || run->is_scavenger || run->is_exclusive || find_app(run) == NULL)
        return false;
    LIST_FOREACH (&order_of(run->marathon)->commands, struct run, in_commands, other)
        count += strcmp(other->name, run->name) == 0;
    return count < WAITING_MAX;
}

static bool runs_command(const struct app *app)
{
    const struct run *last =
        app->command_run != 0 ? run_find(app->marathon, app->command_run) : NULL;
    return last != NULL && last->in_active.is_in && run_running(last) + last->claimed > 0;
}

void round_walk_commands(struct round *r)
{
    r->serves_claims = true;
    LIST_FOREACH (&r->order->commands, struct run, in_commands, run) {
        bool has_refused;
        struct app *app = find_app(run);
        if (app == NULL || runs_command(app) || round_bars(r, run->line))
            continue;
        run_touch(run); // so that it drops its app again, if it does not start
        run_app(run)->is_command = true;
        size_t count = run_place(r, run, 1, &has_refused);
        run->app->is_command = false;
        if (count == 0)
            continue;
        app->command_run = run->number;
        run_review(run);
    }
    r->serves_claims = false;
}

void commands_place(struct marathon *m)
{
    struct round r;
    if (list_is_empty(&order_of(m)->commands))
        return;
    round_begin(&r, m, CLASS_HELD_JOB);
    round_walk_commands(&r);
    survey_end(&r.survey);
}
