// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/state.h"

int64_t marathon_now_ms(const struct marathon *m)
{
    return m->now.wall / NS_PER_MS;
}

int64_t marathon_age_ms(const struct marathon *m, int64_t *since)
{
    int64_t now = marathon_now_ms(m);
    *since = *since < now ? *since : now;
    return now - *since;
}

int64_t marathon_next_version(struct marathon *m)
{
    int64_t now = marathon_now_ms(m);
    m->last_version = now > m->last_version ? now : m->last_version + 1;
    return m->last_version;
}

void marathon_note_version(struct marathon *m, int64_t version)
{
    m->last_version = version > m->last_version ? version : m->last_version;
}

// Notes that the roles need a recount, unless the role is the service's own, as most are.
void marathon_note_role(struct marathon *m, const char *role)
{
    m->may_have_other_roles =
        m->may_have_other_roles || (role != NULL && strcmp(role, m->options.role) != 0);
}

void marathon_call(struct marathon *m, Mesos__V1__Scheduler__Call *call,
                   Mesos__V1__Scheduler__Call__Type type)
{
    call->has_type = true;
    call->type = type;
    m->effects.call(m->ctx, call);
}
