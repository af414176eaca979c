// SPDX-License-Identifier: Apache-2.0
//
// After a restore or a loss, the state does not know which of an app's reservations hold its
// current data, so all are *doubted*. A live task on a reservation ends that doubt, and so does a
// person's choice. An instance starts on a doubted reservation only if the app needs all of them.
//
// An older state's order to destroy a reservation is ignored, since it may have been withdrawn.

#include <errno.h>

#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/state/findings.h"
#include "marathon/state/listing.h"
#include "marathon/volumes/reservation_parts.h"

#define CHOICE_NS (10 * NS_PER_S) // live tasks get this long to end a doubt before it is a trouble

// ---- orders ----

void reservations_restore(struct marathon *m)
{
    MAP_FOREACH (&m->reservations->by_id, entry) {
        struct reservation *r = entry->value;
        bool is_doomed = r->app == NULL || r->app->is_removed;
        if (is_doomed)
            log_warning("The reservation %s on the agent %s is not destroyed, because the order "
                        "stands in an older state, and may have been taken back",
                        r->id, r->agent_id);
        if (is_doomed || !r->is_used) {
            reservation_free(r); // if it exists, it returns as a stray
            continue;
        }
        r->is_doubted = true;
        r->is_spare = r->holder == NULL;
        r->is_live = r->was_live = false;
        reservation_keep(r);
    }
    freed_forget_all(m);
}

// Whether an order must wait for the next task list. After an offer, that list has the agent's
// tasks, whose stamps tell whether the state is an older copy.
bool reservation_hold_order(struct marathon *m, const struct reservation *r, const char *agent_id)
{
    struct reservations *all = m->reservations;
    if (m->effects.list_tasks == NULL || (r != NULL && !r->is_loaded))
        return m->listing->awaits_first;
    if (!map_has(&all->checks, agent_id)) {
        map_put(&all->checks, agent_id, (void *)(uintptr_t)(m->listing->question_count + 1));
        listing_want(m, true);
    }
    bool is_held = m->listing->answered_count < (uintptr_t)map_get(&all->checks, agent_id);
    all->holds_orders |= is_held;
    return is_held;
}

void reservations_note_answer(struct marathon *m)
{
    if (!m->reservations->holds_orders || listing_retry(m))
        return;
    m->reservations->holds_orders = m->listing->wants_list;
    instances_want_offers(m);
}

// ---- doubts ----

struct tally_of_doubts {
    size_t sure;       // neither doubted nor spare
    size_t taken;      // those, and the doubted ones of instances that may still run
    size_t open, live; // the other doubted ones; of those, with a live task
    size_t lost;       // of the open ones: their task has failed, or is unreachable
    size_t missing;    // of the open ones: the master does not list them, so nobody can choose them
};

static bool has_task(const struct reservation *r)
{
    return r->holder != NULL && r->holder->state != INSTANCE_SCHEDULED;
}

static struct tally_of_doubts count_doubts(const struct app *app)
{
    struct tally_of_doubts t = {0};
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        bool is_sure = !r->is_doubted && !r->is_spare, is_open = r->is_doubted && !has_task(r);
        t.sure += is_sure;
        t.taken += is_sure || has_task(r);
        t.open += is_open;
        t.live += is_open && r->is_live;
        t.lost += is_open && r->was_live && !r->is_live && !r->is_missing;
        t.missing += is_open && r->is_missing;
    }
    return t;
}

bool reservations_await_choice(const struct app *app)
{
    struct tally_of_doubts t = count_doubts(app);
    size_t wanted = app->is_removed ? 0 : app->current.spec.instances;
    return t.open > t.missing && wanted > 0 && t.taken + t.open > wanted;
}

bool reservations_are_doubted(const struct marathon *m)
{
    MAP_FOREACH (&m->reservations->by_id, entry)
        if (((const struct reservation *)entry->value)->is_doubted)
            return true;
    // A stray from `seen-user/` has only a user, until an agent shows its volumes.
    MAP_FOREACH (&m->reservations->strays, entry)
        if (((const struct reservation *)entry->value)->volume_count > 0)
            return true;
    return false;
}

static void end_doubt(struct reservation *r, bool is_spare)
{
    if (is_spare && r->holder != NULL && !has_task(r))
        reservation_leave(r->holder);
    r->is_doubted = false;
    r->is_spare = is_spare;
    reservation_keep(r);
    app_touch(r->app);
    instances_want_offers(r->marathon);
}

// Call when a doubt has ended. If the app has its volumes now, the other doubted ones are spares.
static void spare_the_rest(struct app *app)
{
    if (count_doubts(app).sure < app->current.spec.instances)
        return;
    for (bool has_changed = true; has_changed;) { // A reservation that is left moves in the list.
        has_changed = false;
        LIST_FOREACH (&app->reservations, struct reservation, in_app, r) {
            if (!r->is_doubted)
                continue;
            end_doubt(r, true);
            has_changed = true;
            if (r->is_missing && r->holder == NULL)
                reservation_free(r);
        }
    }
}

void reservations_settle(struct app *app)
{
    bool has_confirmed = false;
    reservations_claim(app->marathon, app);
    LIST_FOREACH (&app->reservations, struct reservation, in_app, r) {
        if (r->is_doubted && r->is_live && !r->is_spare) {
            end_doubt(r, false);
            has_confirmed = true;
        }
    }
    // Tasks on other volumes than the state expects count only if the app has places for them all.
    // The loss of such a task says nothing about its data.
    struct tally_of_doubts t = count_doubts(app);
    size_t used = t.taken + t.live + t.lost;
    if (t.live > 0 && (used <= app->current.spec.instances || used == 1)) {
        LIST_FOREACH (&app->reservations, struct reservation, in_app, r)
            if (r->is_doubted && r->is_live)
                end_doubt(r, false);
        has_confirmed = true;
    }
    if (has_confirmed)
        spare_the_rest(app);
}

// ---- a person's choice ----

// Returns an instance that has no reservation, or else one with a doubted reservation, or NULL.
static struct instance *find_unsure(struct app *app)
{
    struct instance *found = NULL;
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (!i->is_stopping && i->reservation == NULL && i->state == INSTANCE_SCHEDULED)
            return i;
        if (!i->is_stopping && found == NULL && i->reservation != NULL &&
            i->reservation->is_doubted)
            found = i;
    }
    return found;
}

int reservation_choose(struct reservation *r, struct error *err)
{
    if (r->is_stray)
        reservation_claim(r);
    if (r->is_stray)
        return error_set(err, -EINVAL,
                         "Define the app '%s' with exactly these volumes' paths first, and in a "
                         "secure cluster with their user",
                         r->stray_of);
    struct app *app = r->app;
    if (app == NULL || app->is_removed)
        return error_set(err, -EINVAL, "The volume is being destroyed");
    if (r->is_missing)
        return error_set(err, -ENOENT,
                         "The master does not list the volume, or another volume of the same "
                         "instance, on the agent %s",
                         r->agent_id);
    size_t wanted = app->current.spec.instances;
    struct instance *unsure = r->holder == NULL ? find_unsure(app) : NULL;
    if (wanted > 1 && r->holder == NULL && unsure == NULL &&
        app->instance_count - app->stopping_count >= wanted)
        return error_set(err, -EBUSY,
                         "All %zu instances of '%s' have their volumes. Scale it up by one first",
                         wanted, app->id);
    // An app with one instance swaps any reservation. Others swap only a doubted reservation.
    LIST_FOREACH (&app->instances, struct instance, in_app, i) {
        if (i->reservation == r || i->reservation == NULL || (wanted > 1 && i != unsure))
            continue;
        if (i->state != INSTANCE_SCHEDULED)
            unsure = i == unsure ? NULL : unsure;
        i->reservation->is_spare = true;
        if (i->state == INSTANCE_SCHEDULED)
            reservation_leave(i);
        else
            instance_kill(r->marathon, i, true);
    }
    LIST_FOREACH (&app->reservations, struct reservation, in_app, other)
        if (wanted <= 1 && other != r && other->is_used)
            other->is_doubted = true; // so it becomes a spare below
    if (unsure != NULL)
        reservation_give(r, unsure);
    end_doubt(r, false);
    spare_the_rest(app);
    return 0;
}

// Names each candidate. If the app has enough volumes in use, the first of these stands for all.
static void raise_choices(struct findings *f, const struct app *app)
{
    bool names_held = count_doubts(app).taken >= app->current.spec.instances;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        if (r->is_missing || (!r->is_doubted && (!names_held || r->holder == NULL)))
            continue;
        names_held &= r->is_doubted;
        const struct node *node = nodes_find(f->marathon, r->agent_id);
        findings_raise(f, &(struct trouble){
                              .kind = TROUBLE_VOLUME_IN_DOUBT,
                              .subject = app->id,
                              .key = r->id,
                              .user = findings_user(f, app_user(app)),
                              .values = {r->volumes[0].id, node != NULL ? node->name : r->agent_id},
                              .wait_ns = CHOICE_NS});
    }
}

bool reservations_find_troubles(struct findings *f)
{
    while (f->looks > 0) {
        const struct map_entry *entry = findings_next(f, &f->marathon->reservations->by_id);
        if (entry == NULL)
            return true;
        const struct reservation *r = entry->value;
        if (!r->is_doubted || r->app == NULL || map_has(&f->texts, r->app->id))
            continue;
        map_put(&f->texts, r->app->id, mem_strdup(""));
        if (reservations_await_choice(r->app))
            raise_choices(f, r->app);
    }
    return false;
}
