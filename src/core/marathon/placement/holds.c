// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/holds.h"

#include <string.h>

#include "marathon/agents/nodes.h"
#include "marathon/definition/times.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/offers.h"

struct holds {
    struct list all, firm;
    size_t firm_count;
};

// ---- life cycle ----

void holds_begin(struct marathon *m)
{
    m->holds = arena_zalloc(m->arena, sizeof(*m->holds));
    list_init(&m->holds->all);
    list_init(&m->holds->firm);
}

void holds_free(struct marathon *m)
{
    LIST_FOREACH (&m->holds->all, struct room_hold, in_all, hold)
        hold_remove(m, hold);
}

struct list *holds_all(const struct marathon *m)
{
    return &m->holds->all;
}

struct list *holds_firm(const struct marathon *m)
{
    return &m->holds->firm;
}

size_t holds_count_firm(const struct marathon *m)
{
    return m->holds->firm_count;
}

struct room_hold *hold_add(struct marathon *m, const struct room_hold *model,
                           struct node_entry *const *entries)
{
    struct room_hold *hold = mem_alloc(sizeof(*hold) + model->part_count * sizeof(*hold->parts));
    *hold = *model;
    hold->app_id = mem_strdup(model->app_id);
    hold->role = mem_strdup(model->role);
    hold->pause_key = mem_strdup(model->pause_key);
    for (size_t i = 0; i < hold->part_count; i++) {
        hold->parts[i] = (struct hold_part){.hold = hold, .entry = entries[i]};
        list_append(&entries[i]->holds, &hold->parts[i].on_node);
    }
    list_init(&hold->in_firm);
    list_init(&hold->in_app);
    list_append(&m->holds->all, &hold->in_all);
    if (hold->app != NULL)
        list_append(&hold->app->holds, &hold->in_app);
    if (hold->is_firm)
        list_append(&m->holds->firm, &hold->in_firm);
    m->holds->firm_count += hold->is_firm;
    m->fleet->app_changes += hold->app != NULL;
    return hold;
}

// Removing a stale hold sends no REVIVE, or a hold that moves would revive in every round.
void hold_remove(struct marathon *m, struct room_hold *hold)
{
    for (size_t i = 0; i < hold->part_count; i++)
        list_remove(&hold->parts[i].on_node);
    list_remove(&hold->in_all);
    list_remove(&hold->in_firm);
    list_remove(&hold->in_app);
    m->holds->firm_count -= hold->is_firm;
    m->fleet->app_changes += hold->app != NULL;
    if (!hold->is_stale)
        queue_want_offers(m); // those that were declined for its sake
    mem_free(hold->app_id);
    mem_free(hold->role);
    mem_free(hold->pause_key);
    mem_free(hold);
}

void holds_drop_app(struct app *app)
{
    LIST_FOREACH (&app->holds, struct room_hold, in_app, hold)
        hold_remove(app->marathon, hold);
    mem_free(TAKE_PTR(app->wait_text));
}

// Returns the work's hold on the node, or NULL. A firm hold goes first.
static struct room_hold *find_own(const struct node_entry *entry, const char *app_id)
{
    struct room_hold *found = NULL;
    LIST_FOREACH ((struct list *)&entry->holds, struct hold_part, on_node, part)
        if (text_is_equal(part->hold->app_id, app_id) &&
            (found == NULL || (part->hold->is_firm && !found->is_firm)))
            found = part->hold;
    return found;
}

void holds_note_launch(const struct instance *i)
{
    struct app *app = i->app;
    struct room_hold *own = list_is_empty(&app->holds) ? NULL : find_own(i->entry, app->id);
    app->free_since = 0;
    if (app->scheduled_count == 0)
        holds_drop_app(app);
    else if (own != NULL)
        hold_remove(i->marathon, own);
}

const struct room_hold *holds_find_next(const struct app *app)
{
    const struct room_hold *next = NULL;
    LIST_FOREACH ((struct list *)&app->holds, struct room_hold, in_app, hold)
        if (hold->ready_at != 0 && (next == NULL || hold->ready_at < next->ready_at))
            next = hold;
    return next;
}

static void put_jobs(const struct room_hold *hold, struct buf *out)
{
    enum { NAMED_MAX = 5, MARGIN_MS = 10000 }; // The end of a scavenger moves with the time.
    struct node_entry *entry = hold->parts[0].entry;
    size_t count = 0;
    LIST_FOREACH (&entry->tasks, struct instance, on_node, i) {
        const struct owner *owner = i->app->owner;
        if (owner->find_end != NULL && owner->find_end(i) - MARGIN_MS <= hold->ready_at &&
            count++ < NAMED_MAX)
            buf_printf(out, "%sjob %llu", count > 1 ? ", " : "",
                       (unsigned long long)owner->find_number(i));
    }
    if (count > NAMED_MAX)
        buf_printf(out, " and %zu more", count - NAMED_MAX);
    buf_printf(out, " on %s", entry->node != NULL ? entry->node->name : entry->id);
}

const char *holds_tell_wait(const struct app *app)
{
    const struct room_hold *hold = holds_find_next(app);
    AUTO_BUF struct buf text = BUF_INIT;
    char time[TIME_TEXT_SIZE];
    if (hold->is_firm) {
        buf_puts(&text, "scavengers are being preempted for it");
    } else {
        buf_puts(&text, "batch jobs hold the room until they end: ");
        put_jobs(hold, &text);
    }
    if (hold->ready_at != INT64_MAX)
        buf_printf(&text, ", by %s", marathon_time(hold->ready_at, time));
    if (!hold->is_firm)
        buf_puts(&text,
                 ". It may start sooner with a smaller size. An admin can free the room with "
                 "`mesos job requeue`, and limit users with `mesos queue user --max-cpus`");
    mem_free(hold->app->wait_text);
    return hold->app->wait_text = buf_take(&text);
}

enum hold_class hold_class_of(struct app *app)
{
    if (!app->owner->is_planned)
        return app_is_below_grant(app) ? CLASS_RESTART : CLASS_APP;
    return instance_is_scavenger(&(struct instance){.app = app}) ? CLASS_SCAVENGER : CLASS_JOB;
}

// ---- what is free ----

struct amounts node_unused(const struct node *node, const char *role)
{
    return amounts_rest(node_room(node, role), node_by_runs(node));
}

struct amounts node_offered(const struct node_entry *entry, const char *role)
{
    struct amounts sum = {0};
    LIST_FOREACH ((struct list *)&entry->offers, struct offer, on_node, o)
        if (role == NULL || offer_is_for(o, role))
            sum = amounts_sum(sum, offer_left(o));
    return sum;
}

// The master may offer a task's room before it tells of the task's end. So if more is offered than
// seems unused, some task has ended. It may be an app's, whose successor needs that room.
void node_note_offers(const struct marathon *m, struct node_entry *entry)
{
    entry->untold = (struct amounts){0};
    if (entry->node == NULL || !nodes_are_known(m) || amounts_are_zero(entry->of[TENANT_APP]))
        return;
    const struct amounts unused = amounts_rest(entry->node->total, node_allocated(entry->node));
    entry->untold =
        amounts_least(entry->of[TENANT_APP], amounts_rest(node_offered(entry, NULL), unused));
}

struct amounts node_held_by_absent(const struct node_entry *entry)
{
    struct amounts sum = {0};
    LIST_FOREACH ((struct list *)&entry->absent, struct instance, on_node, i)
        sum = amounts_sum(sum, amounts_of_spec(&i->app->current.spec));
    return sum;
}

struct amounts node_held_for_apps(const struct node_entry *entry)
{
    struct amounts sum = node_held_by_absent(entry);
    LIST_FOREACH ((struct list *)&entry->holds, struct hold_part, on_node, part)
        if (part->hold->app != NULL)
            sum = amounts_sum(sum, part->hold->size);
    return sum;
}

// Restarts bind each other in the order of their holds. Other apps take what room they find.
static bool binds(const struct room_hold *hold, enum hold_class class, const struct room_hold *own,
                  bool is_before_own)
{
    if (own != NULL && own->is_firm)
        return hold->class == CLASS_RESTART && class != CLASS_RESTART && !hold->is_firm;
    if (class == CLASS_RESTART)
        return hold->class == CLASS_RESTART && is_before_own;
    return hold->class < class || hold->is_firm;
}

// Returns what work of that class must leave of the node's offers.
static struct amounts node_held(const struct marathon *m, const struct node_entry *entry,
                                enum hold_class class, const char *app_id)
{
    const struct room_hold *own = find_own(entry, app_id);
    struct amounts sum = {0};
    bool is_before_own = true;
    if (class != CLASS_RESTART && (own == NULL || !own->is_firm)) {
        sum = node_held_by_absent(entry);
        // Without waiting jobs the list of nodes may be old, and other frameworks' tasks gone.
        if (class != CLASS_APP || nodes_are_current(m))
            sum = amounts_sum(sum, entry->untold);
    }
    LIST_FOREACH ((struct list *)&entry->holds, struct hold_part, on_node, part) {
        if (text_is_equal(part->hold->app_id, app_id))
            is_before_own = false;
        else if (binds(part->hold, class, own, is_before_own))
            sum = amounts_sum(sum, part->hold->size);
    }
    return sum;
}

static bool has_rival_job(const struct app *app, const struct node_entry *entry)
{
    if (entry->exclusive_count > 0 ||
        (app->is_exclusive && !amounts_are_zero(entry->of[TENANT_RUN])))
        return true;
    LIST_FOREACH ((struct list *)&entry->holds, struct hold_part, on_node, part)
        if (part->hold->app == NULL && (app->is_exclusive || part->hold->is_exclusive) &&
            strcmp(part->hold->app_id, app->id) != 0)
            return true;
    return false;
}

bool node_available(const struct app *app, enum hold_class class, const struct node_entry *entry,
                    const struct amounts *size)
{
    const struct amounts held = node_held(app->marathon, entry, class, app->id);
    if (class >= CLASS_JOB && !app->is_command && has_rival_job(app, entry))
        return false;
    if (amounts_are_zero(held))
        return true;
    const struct amounts offered = node_offered(entry, NULL);
    for (size_t kind = 0; kind < ROOM_KINDS; kind++)
        if (held.of[kind] > 0 && size->of[kind] > 0 &&
            offered.of[kind] < held.of[kind] + size->of[kind])
            return false;
    return true;
}
