// SPDX-License-Identifier: Apache-2.0
//
// Compares the records with what the master shows. The labels of a copy tell its name and owner, so
// a lost or older state gets its volumes back from the agents.

#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/definition/volume.h"
#include "marathon/instances/fleet.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume_parts.h"

#define PROBE_PREFIX "volume:" // no app's id has a colon

// Makes a volume of a copy whose name no known volume has.
static void found_volume(struct marathon *m, struct volume_copy *copy)
{
    struct volume *v = volume_new(m, copy->name, copy->user, copy->size);
    v->current = copy;
    volume_keep(m, v);
    nodes_note_change(m);
    log_info("The volume '%s' of '%s' was found on %s", v->name, v->user, copy->node);
    MAP_FOREACH (&m->volumes->copies, entry)
        v->is_undecided |= entry->value != copy && copy_find_volume(m, entry->value) == v;
}

// Judges by the role, which no member can reserve for. The framework's id changes after a loss.
static bool is_ours(const struct marathon *m, const struct node_volume *seen)
{
    return strcmp(seen->role, m->options.role) == 0;
}

static struct volume_copy *add_unknown(struct marathon *m, const struct node *node,
                                       const struct node_volume *seen)
{
    if (seen->name == NULL || seen->user == NULL || !volume_name_is_valid(seen->name) ||
        !is_ours(m, seen))
        return NULL;
    struct volume_copy *copy = copy_add(m, &(struct volume_copy){
                                               .id = TEXT(seen->id),
                                               .name = TEXT(seen->name),
                                               .user = TEXT(seen->user),
                                               .role = TEXT(seen->role),
                                               .agent_id = TEXT(node->id),
                                               .node = TEXT(node->name),
                                               .size = seen->size,
                                               .state = COPY_MADE,
                                           });
    copy_keep(m, copy);
    struct volume *v = copy_find_volume(m, copy);
    if (v != NULL && v->current->state == COPY_NEW && v->current->has_old_order) {
        copy_free(m, v->current); // a later state has removed it, or else it is found again
        volume_free(m, v);
        found_volume(m, copy);
    } else if (v != NULL) {
        log_warning("The volume '%s' has a copy on %s that the stored state lacks", v->name,
                    copy->node);
        if (v->target != NULL)
            volume_cancel_move(m, v);
        v->is_undecided = true;
        volume_keep(m, v);
    } else if (!map_has(&m->volumes->by_name, copy->name)) {
        found_volume(m, copy);
    }
    return copy;
}

// Follows a copy to its node's new agent id, as after a reset. A cloned node has another name.
static bool follow_agent(struct marathon *m, struct volume_copy *copy, const struct node *node)
{
    bool is_same_agent = strcmp(copy->agent_id, node->id) == 0;
    bool is_same_node = strcmp(copy->node, node->name) == 0;
    if (is_same_agent && is_same_node)
        return true;
    // An app's own volume that was borrowed without a list of nodes has the id for a name.
    is_same_node |= copy->reservation != NULL && strcmp(copy->node, copy->agent_id) == 0;
    if (!is_same_agent && (!is_same_node || copy_is_reachable(m, copy)))
        return false;
    mem_free(copy->agent_id);
    mem_free(copy->node);
    copy->agent_id = mem_strdup(node->id);
    copy->node = mem_strdup(node->name);
    copy_keep(m, copy);
    return true;
}

// Takes over a growth that an older state lacks. After its own resize, a leader trusts only offers.
static void take_growth(struct marathon *m, struct volume_copy *copy, int64_t size)
{
    struct volume *v = copy_find_volume(m, copy);
    if (size <= copy->size || copy->former_size != 0)
        return;
    if (v != NULL && v->current == copy && v->size == copy->size) {
        v->size = size;
        volume_keep(m, v);
    }
    copy->size = size;
    copy_keep(m, copy);
}

struct volume_copy *volumes_see(struct marathon *m, const struct node *node,
                                const struct node_volume *seen)
{
    struct volume_copy *copy = map_get(&m->volumes->copies, seen->id);
    if (copy == NULL)
        return add_unknown(m, node, seen);
    if (!follow_agent(m, copy, node))
        return NULL;
    if (copy->state == COPY_NEW || (copy->state == COPY_MADE && copy->is_missing)) {
        copy->state = COPY_MADE;
        copy->has_old_order = false;
        copy_keep(m, copy);
    }
    copy->is_missing = false;
    take_growth(m, copy, seen->size);
    return copy;
}

static void take_absence(struct marathon *m, struct volume_copy *copy)
{
    if (copy->state == COPY_NEW || copy_is_lagging(m, copy))
        return;
    if (copy->state == COPY_REMOVING) {
        copy_free(m, copy);
        return;
    }
    const struct volume *v = copy_find_volume(m, copy);
    if (copy->is_unconfirmed && v != NULL && v->target == copy) {
        copy->state = COPY_NEW; // its CREATE has not reached the agent, and is sent again
        copy_keep(m, copy);
        return;
    }
    copy->is_missing = true;
}

// Reconciles a made-up task, since only a task's status tells that an agent was marked as gone.
static void ask_about_agent(struct marathon *m, const struct volume_copy *copy)
{
    AUTO_FREE char *task_id = mem_printf(PROBE_PREFIX "%s", copy->id);
    status_ask_about_stray(m, task_id, copy->agent_id);
}

bool volumes_take_probe(struct marathon *m, const Mesos__V1__TaskStatus *status)
{
    const char *task_id = status->task_id->value;
    if (!text_starts_with(task_id, PROBE_PREFIX))
        return false;
    struct volume_copy *copy = map_get(&m->volumes->copies, task_id + strlen(PROBE_PREFIX));
    if (copy == NULL || status->state != TASK(GONE_BY_OPERATOR) ||
        !text_is_equal(WIRE_GET(status->agent_id, value), copy->agent_id))
        return true;
    m->volumes->is_touched = true;
    if (copy->state == COPY_REMOVING)
        copy_free(m, copy);
    else
        copy->is_missing = true;
    return true;
}

bool volumes_have_left(const struct marathon *m, const char *reservation)
{
    return volumes_hold_reservation(m, reservation) && !map_has(reservations_all(m), reservation);
}

static bool has_leftover(const struct marathon *m, const struct node *node)
{
    for (size_t i = 0; node->state == NODE_ACTIVE && i < node->volume_count; i++) {
        const struct node_volume *one = &node->volumes[i];
        if (one->id == NULL &&
            (one->reservation != NULL ? volumes_have_left(m, one->reservation) : is_ours(m, one)))
            return true;
    }
    return false;
}

void volumes_take_list(struct marathon *m)
{
    struct volumes *all = m->volumes;
    struct map listed = MAP_INIT;
    all->has_leftover = false;
    MAP_FOREACH (nodes_all(m), entry) {
        const struct node *node = entry->value;
        for (size_t i = 0; i < node->volume_count; i++) {
            const struct node_volume *seen = &node->volumes[i];
            if (seen->id != NULL && volumes_see(m, node, seen) != NULL)
                map_put(&listed, seen->id, m);
        }
        all->has_leftover |= has_leftover(m, node);
    }
    MAP_FOREACH (&all->copies, entry) {
        struct volume_copy *copy = entry->value;
        const struct node *node = nodes_find(m, copy->agent_id);
        if (node == NULL && m->is_subscribed && (!copy->is_missing || copy->state == COPY_REMOVING))
            ask_about_agent(m, copy);
        if (node != NULL && node->lists_volumes && !map_has(&listed, copy->id))
            take_absence(m, copy);
        else if (copy->state == COPY_MADE && copy->reservation == NULL &&
                 !map_has(&all->by_name, copy->name))
            found_volume(m, copy); // another user's volume of that name was removed
    }
    map_free(&listed);
    all->is_touched = true;
}
