// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/loss.h"

#include "base/log.h"
#include "marathon/instances/age.h"
#include "marathon/instances/inherit_parts.h"
#include "marathon/instances/instances.h"
#include "marathon/state/asker.h"
#include "marathon/state/findings.h"
#include "model/trouble_machine.h"

#define PATH "/v2/loss"

bool loss_is_open(const struct marathon *m)
{
    return m->inheritance != NULL && m->inheritance->lost_at > 0;
}

void loss_note(struct marathon *m)
{
    if (m->age->restored_at != 0)
        return; // a backup has met the framework that the service had meanwhile
    m->inheritance->lost_at = marathon_now_ms(m);
    marathon_keep(m, &stored_inheritance, "");
}

bool loss_find_trouble(struct findings *f)
{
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
    MAP_FOREACH (&m->unlisted->down, app)
        mem_free(app->value);
    map_clear(&m->unlisted->down);
    if (!loss_is_open(m))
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
