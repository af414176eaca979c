// SPDX-License-Identifier: Apache-2.0
//
// With headroom, a service's own command (model/app_command.h) starts before the queue, as another
// instance of its app would. So it may also run beside an exclusive job. Only one command of an app
// does so at a time.

#include "marathon/batch/queue/round.h"
#include "marathon/placement/headroom.h"

static bool is_own_command(const struct run *run)
{
    const struct app *app = app_find_any(run->marathon, run->name);
    if (app == NULL || app->is_removed || !app->owner->has_replicas)
        return false;
    const char *user = app_user(app) != NULL ? app_user(app) : run->marathon->options.user;
    const struct amounts most = headroom_find_command_size(app);
    return text_is_equal(user, run->user) && amounts_hold(&most, &run->line->want.size) &&
           run_find_earlier_namesake(run, run->name) == NULL;
}

bool run_may_be_command(const struct run *run)
{
    return run->marathon->options.headroom > 0 && run->name[0] == '/' && run->nodes == 1 &&
           run->indices.count == 1 && !run->is_scavenger;
}

void round_walk_commands(struct round *r)
{
    r->serves_claims = true;
    LIST_FOREACH (&r->order->commands, struct run, in_commands, run) {
        bool has_refused;
        if (!is_own_command(run) || round_bars(r, run->line))
            continue;
        run_touch(run); // so that it drops its app again, if it does not start
        run_app(run)->is_command = !run->is_exclusive;
        size_t count = run_place(r, run, 1, &has_refused);
        run->app->is_command = false;
        if (count > 0)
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
