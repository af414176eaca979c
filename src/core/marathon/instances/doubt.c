// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/doubt.h"

#include "base/log.h"
#include "marathon/instances/fleet.h"

#define PAUSE_NS (300 * NS_PER_S) // between two kills while all checks fail
#define SOLE_NS (60 * NS_PER_S)   // before an app's only instance is the one to be killed

static void note_reached(struct fleet *fleet, int64_t now)
{
    fleet->doubt = (struct doubt){.passed_at = now};
    fleet->silent_apps = 0;
}

void doubt_note_failure(struct app *app, bool is_answered)
{
    struct fleet *fleet = app->marathon->fleet;
    if (is_answered) {
        note_reached(fleet, app->marathon->now.mono);
        return;
    }
    if (app->silent_at <= fleet->doubt.passed_at)
        fleet->silent_apps++;
    app->silent_at = app->marathon->now.mono;
}

void doubt_note_success(struct app *app)
{
    if (app->doubt.is_told)
        log_info("%s: a health check passes again, so failed ones count again", app->id);
    app->doubt = (struct doubt){.passed_at = app->marathon->now.mono};
    note_reached(app->marathon->fleet, app->marathon->now.mono);
}

static bool has_killed_lately(const struct doubt *doubt, int64_t now)
{
    return doubt->killed_at != 0 && now < doubt->killed_at + PAUSE_NS;
}

static bool is_in_doubt(const struct app *app, int64_t failing_since)
{
    const struct fleet *fleet = app->marathon->fleet;
    int64_t now = app->marathon->now.mono;
    bool is_sole = app->current.spec.instances < 2;
    bool is_cut_off = fleet->silent_apps >= 2 && fleet->doubt.passed_at <= failing_since;
    if (is_cut_off && has_killed_lately(&fleet->doubt, now))
        return true;
    if (is_cut_off && is_sole && now < failing_since + SOLE_NS)
        return true;
    if (is_sole || app->doubt.passed_at > failing_since)
        return false;
    return has_killed_lately(&app->doubt, now);
}

bool doubt_spares(struct app *app, int64_t failing_since)
{
    if (!is_in_doubt(app, failing_since))
        return false;
    if (!app->doubt.is_told)
        log_warning("%s: all health checks fail at once, so mesos-marathon spares its instances "
                    "for now. Check that it can reach their ports",
                    app->id);
    app->doubt.is_told = true;
    return true;
}

bool doubt_has_ended(const struct app *app, int64_t failing_since)
{
    return app->marathon->fleet->doubt.passed_at > failing_since;
}

void doubt_note_kill(struct app *app)
{
    app->doubt.killed_at = app->marathon->fleet->doubt.killed_at = app->marathon->now.mono;
}
