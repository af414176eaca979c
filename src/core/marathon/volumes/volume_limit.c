// SPDX-License-Identifier: Apache-2.0
//
// How much disk a user's volumes may reserve, with all their copies. An admin can set a sum for the
// cluster. Without that, a member gets half of each node's disk, and other users have no limit.
// An admin's own requests are not limited, so she can always move a volume off a node.

#include "auth/roster.h"
#include "marathon/agents/nodes.h"
#include "marathon/state/asker.h"
#include "marathon/volumes/volume_parts.h"
#include "model/value.h"

void volumes_take_limits(struct marathon *m, volume_limit_fn *find_limit)
{
    m->volumes->find_limit = find_limit;
}

// Sums the user's copies, in MB. `agent_id` may be NULL, for all agents.
static int64_t sum_copies(const struct marathon *m, const char *user, const char *agent_id)
{
    int64_t sum = 0;
    MAP_FOREACH (&m->volumes->copies, entry) {
        const struct volume_copy *copy = entry->value;
        if (copy->state == COPY_REMOVING || copy->is_missing || strcmp(copy->user, user) != 0)
            continue;
        if (agent_id != NULL && strcmp(copy->agent_id, agent_id) != 0)
            continue;
        const struct volume *v = copy_find_volume(m, copy);
        sum += v != NULL && v->current == copy && v->size > copy->size ? v->size : copy->size;
    }
    return sum;
}

static int64_t find_rest_of_half(const struct marathon *m, const char *user,
                                 const struct node *node)
{
    int64_t half = (int64_t)scalar_to_double(node->total.of[ROOM_DISK]) / 2;
    int64_t used = sum_copies(m, user, node->id);
    return half > used ? half - used : 0;
}

int64_t volumes_find_allowance(const struct marathon *m, const char *user, const struct node *node)
{
    int64_t limit = m->volumes->find_limit(m, user);
    if (limit >= 0) {
        int64_t used = sum_copies(m, user, NULL);
        return limit > used ? limit - used : 0;
    }
    if (m->options.roster == NULL || !roster_is_members_owner(m->options.roster, user))
        return INT64_MAX;
    if (node != NULL)
        return find_rest_of_half(m, user, node);
    int64_t most = -1;
    MAP_FOREACH (nodes_all(m), entry) {
        const struct node *one = entry->value;
        if ((int64_t)scalar_to_double(one->total.of[ROOM_DISK]) / 2 <= most)
            continue;
        int64_t rest = find_rest_of_half(m, user, one);
        most = rest > most ? rest : most;
    }
    return most >= 0 && nodes_are_known(m) ? most : INT64_MAX;
}

const char *volumes_tell_limit(const struct marathon *m, const char *user, bool is_of_app,
                               struct arena *arena)
{
    int64_t limit = m->volumes->find_limit(m, user);
    const char *rule = limit >= 0 ? arena_printf(arena, "%lld MB in all", (long long)limit)
                                  : "half of a node's disk";
    return arena_printf(
        arena,
        "volumes of '%s' may have %s, with their copies. Give a smaller size%s, "
        "remove a volume, or ask an admin for `mesos queue user %s --max-volume-disk=SIZE`",
        user, rule, is_of_app ? " (x-size in Compose)" : "", user);
}

bool volumes_check_limit(struct rest_call *c, const char *user, const struct node *node,
                         int64_t more)
{
    user = asker_choose_owner(c, user);
    int64_t left = asker_is_member(c) ? volumes_find_allowance(c->marathon, user, node) : INT64_MAX;
    if (more > left)
        marathon_answer_error(
            c->answer, 403,
            "That needs %lld MB more for volumes, but only %lld MB are left. The %s",
            (long long)more, (long long)left,
            volumes_tell_limit(c->marathon, user, node == NULL, c->arena));
    return more <= left;
}
