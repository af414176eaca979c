// SPDX-License-Identifier: Apache-2.0
//
// /v2/schedules/APP: starts a run of a scheduled app now. That needs the rights of a restart.

#include "marathon/apps/rest_change.h"
#include "marathon/apps/rest_rights.h"

void rest_schedules(struct rest_call *c)
{
    if (!rest_is(c, "POST")) {
        rest_refuse_method(c, "POST");
        return;
    }
    struct app *app = rest_find_app(c, c->id);
    if (app == NULL)
        return;
    struct change change = {.id = app->id,
                            .definition = definition_copy(c->arena, app->current.definition),
                            .is_restart = true};
    if (!rights_check_changes(c, &change, 1))
        return;
    const char *why = schedule_run_now(app);
    if (why != NULL)
        marathon_answer_error(c->answer, 409, "'%s' cannot run now, since %s", app->id, why);
    else
        c->answer->status = 204;
}
