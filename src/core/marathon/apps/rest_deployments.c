// SPDX-License-Identifier: Apache-2.0
//
// /v2/queue and /v2/deployments.

#include <string.h>

#include "base/text.h"
#include "marathon/apps/change.h"
#include "marathon/apps/rest_rights.h"
#include "marathon/apps/show.h"
#include "marathon/apps/steps.h"
#include "marathon/definition/id.h"
#include "marathon/instances/queue.h"
#include "marathon/state/asker.h"
#include "marathon/state/rest.h"

static void list_queue(struct rest_call *c)
{
    bool with_offers = false;
    size_t at = 0;
    struct json_writer w;
    for (const char *one; (one = rest_query_next(c, "embed", &at)) != NULL;)
        with_offers = with_offers || strcmp(one, "lastUnusedOffers") == 0;
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "queue");
    LIST_FOREACH (queue_apps(c->marathon), struct app, waiting, app)
        if (app->owner == &apps_owner && !queue_has_only_spare(app))
            ASKER_SHOW(c, app_user(app), show_queue_item(app, with_offers, &w));
    json_array_close(&w);
    json_object_close(&w);
}

void rest_queue(struct rest_call *c)
{
    if (c->verb == NULL && strcmp(c->id, "/") == 0) {
        if (rest_is_get(c))
            list_queue(c);
        else
            rest_refuse_method(c, "GET");
        return;
    }
    if (c->verb == NULL || !rest_is(c, "DELETE")) {
        rest_refuse_method(c, "DELETE");
        return;
    }
    struct app *app = app_find(c->marathon, c->id);
    if (app == NULL || app->scheduled_count == 0) {
        marathon_answer_error(c->answer, 404, "Nothing of '%s' is in the queue", c->id);
        return;
    }
    if (!rights_check_app(c, app))
        return;
    app_reset_delay(app);
    c->answer->status = 204;
}

// POST /v2/deployments/<id>/continue resumes paused changes in steps; with ?app=, only that app's.
static void go_on(struct rest_call *c, struct deployment *d)
{
    const char *app = rest_query(c, "app");
    struct error err;
    if (c->item != NULL) {
        rest_refuse_path(c);
    } else if (!rest_is(c, "POST")) {
        rest_refuse_method(c, "POST");
    } else if (app != NULL && id_resolve(c->arena, "/", app, &app, &err) < 0) {
        marathon_answer_error(c->answer, 422, "'app': each part %s", err.text);
    } else if (d == NULL) {
        marathon_answer_error(c->answer, 404, "DeploymentPlan '%s' does not exist", c->id + 1);
    } else if (steps_continue(c->marathon, d, app) == 0) {
        marathon_answer_error(c->answer, 409, "Deployment '%s' does not wait: it goes on by itself",
                              d->id);
    } else {
        deployment_answer(d, c->answer);
    }
}

void rest_deployments(struct rest_call *c)
{
    struct marathon *m = c->marathon;
    struct json_writer w;
    if (strcmp(c->id, "/") == 0) {
        if (!rest_is_get(c)) {
            rest_refuse_method(c, "GET");
            return;
        }
        // Only on request, since clients of Marathon fail at a member that they do not know.
        bool with_created = text_is_equal(rest_query(c, "embed"), "created");
        rest_open(c, &w);
        json_array_open(&w);
        MAP_FOREACH (&m->apps->deployments, entry)
            ASKER_SHOW(c, deployment_user(c, entry->value),
                       show_deployment(m, entry->value, with_created, &w));
        json_array_close(&w);
        return;
    }
    struct deployment *d = map_get(&m->apps->deployments, c->id + 1);
    if (d != NULL && !asker_may_change(c, deployment_user(c, d), d->id))
        return;
    if (c->verb != NULL) {
        go_on(c, d);
    } else if (!rest_is(c, "DELETE")) {
        rest_refuse_method(c, "DELETE");
    } else if (d == NULL) {
        marathon_answer_error(c->answer, 404, "DeploymentPlan '%s' does not exist", c->id + 1);
    } else if (rest_is_set(c, "force", false)) {
        deployment_cancel(m, d);
        c->answer->status = 202;
    } else if (rights_check_rollback(c, d)) {
        deployment_revert(m, d, !asker_is_member(c), c->answer);
    }
}
