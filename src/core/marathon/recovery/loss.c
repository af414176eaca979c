// SPDX-License-Identifier: Apache-2.0

#include "marathon/recovery/loss.h"

#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/definition/id.h"
#include "marathon/instances/instances.h"
#include "marathon/recovery/inherit_parts.h"
#include "marathon/state/asker.h"
#include "marathon/state/findings.h"
#include "marathon/state/listing.h"
#include "model/trouble_machine.h"

#define PATH "/v2/loss"

bool loss_is_open(const struct marathon *m)
{
    return m->inheritance != NULL && m->inheritance->lost_at > 0;
}

bool loss_is_likely(const struct marathon *m)
{
    return loss_is_open(m) || m->predecessor_has_tasks;
}

void loss_note(struct marathon *m)
{
    m->inheritance->lost_at = marathon_now_ms(m);
    marathon_keep(m, &stored_inheritance, "");
    listing_want(m, true); // only the list has unreachable tasks
}

void loss_note_unreachable(struct marathon *m, const char *task_id, const char *user)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *instance_id, *app_id = id_of_task(arena, task_id, &instance_id);
    if (!loss_is_open(m) || app_id == NULL)
        return;
    if (doc_filled(map_get(&m->unlisted->down, app_id)) == NULL) // the newest task comes first
        orphans_note_down(m, app_id, user != NULL ? user : m->options.user);
}

// After a loss, refuses a definition without `user`. A member's would run as the service's user.
bool loss_check_unowned(struct rest_call *c, const char *id)
{
    const char *usual = c->marathon->options.user;
    if (c->marathon->options.roster == NULL || !loss_is_likely(c->marathon))
        return true;
    marathon_answer_error(c->answer, 409,
                          "After a lost state, '%s' may have been a member's. This definition "
                          "would run as '%s'. Put its owner into it as `user`, even if that is "
                          "'%s'. A job has that in `run`, or as Chronos' `runAsUser`",
                          id, usual, usual);
    return false;
}

bool loss_find_trouble(struct findings *f)
{
    const struct node *away =
        inherit_awaits_nodes(f->marathon) ? nodes_find_away(f->marathon) : NULL;
    if (away != NULL)
        findings_raise(f, &(struct trouble){.kind = TROUBLE_RESTORE_AWAITS_AGENT,
                                            .subject = away->name,
                                            .key = away->id,
                                            .values = {away->id}});
    if (!loss_is_open(f->marathon))
        return true;
    char time[TROUBLE_TIME_SIZE];
    int64_t seconds = f->marathon->inheritance->lost_at / 1000;
    findings_raise(f, &(struct trouble){.kind = TROUBLE_STATE_LOST,
                                        .subject = "mesos-marathon",
                                        .values = {trouble_time_text(seconds, time)}});
    return true;
}

static void accept_loss(struct marathon *m)
{
    log_info("An admin has accepted the loss of the state");
    MAP_FOREACH (&m->unlisted->down, app) {
        bool has_user = doc_filled(app->value) != NULL;
        mem_free(has_user ? map_put(&m->unlisted->accepted, app->key, app->value) : app->value);
    }
    map_clear(&m->unlisted->down);
    if (m->inheritance == NULL)
        return;
    m->inheritance->lost_at = 0;
    marathon_keep(m, &stored_inheritance, "");
}

void rest_loss(struct rest_call *c)
{
    if (strcmp(c->request->path, PATH) != 0) {
        rest_refuse_path(c);
    } else if (!rest_is(c, "DELETE")) {
        rest_refuse_method(c, "DELETE");
    } else if (!loss_is_open(c->marathon) && c->marathon->unlisted->down.count == 0) {
        marathon_answer_error(c->answer, 404, "This service has no loss to accept");
    } else {
        accept_loss(c->marathon);
        c->answer->status = 204;
    }
}
