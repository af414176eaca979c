// SPDX-License-Identifier: Apache-2.0

#include "marathon/instances/holding.h"

#include <string.h>

#include "auth/roster.h"
#include "marathon/instances/fleet.h"

// What an app holds of its user's limits, from its first task on. Batch jobs have no holding.
struct holding {
    char *user;          // whom it is counted for; NULL: nobody
    struct amounts held; // by its tasks
    struct amounts grant;
    bool denies_extra; // its update may exceed the limits no longer
};

bool holding_counts_user(const struct marathon *m, const char *user)
{
    if (user == NULL || strcmp(user, "root") == 0 || strcmp(user, "*") == 0)
        return false;
    if (m->options.roster != NULL)
        return roster_is_members_owner(m->options.roster, user);
    return strcmp(user, m->options.user) != 0;
}

double holding_find_auto_limit(const struct marathon *m, const char *user)
{
    bool has_limit = holding_counts_user(m, user) &&
                     m->fleet->listener->find_allowance(m, user).of[ROOM_MEM] != INT64_MAX;
    return has_limit ? 0 : (double)(m->options.auto_mem_limit >> 20);
}

static const char *find_user(const struct app *app)
{
    const char *user = app->current.spec.user;
    return !app->owner->is_planned && holding_counts_user(app->marathon, user) ? user : NULL;
}

// What all instances of the app hold if they have that version.
static struct amounts find_whole(const struct app *app, const struct version *version)
{
    struct amounts whole = amounts_of_spec(&version->spec);
    const struct spec *spec = &app->current.spec;
    int64_t count = spec->instances;
    if (spec->is_daemon && (int64_t)app->instance_count > count)
        count = (int64_t)app->instance_count;
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        bool is_huge = count > 0 && whole.of[i] > INT64_MAX / count;
        whole.of[i] = amount_bound(is_huge ? INT64_MAX : whole.of[i] * count);
    }
    return whole;
}

// ---- counting ----

// Gives the holding these amounts, and tells the queue the difference.
static void set_amounts(struct app *app, struct amounts held, struct amounts grant)
{
    struct holding *h = app->holding;
    const struct amounts was_kept = amounts_rest(h->grant, h->held);
    struct amounts more_held = held, more_kept = amounts_rest(grant, held);
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        more_held.of[i] -= h->held.of[i];
        more_kept.of[i] -= was_kept.of[i];
    }
    bool is_same =
        memcmp(&held, &h->held, sizeof(held)) == 0 && memcmp(&grant, &h->grant, sizeof(grant)) == 0;
    h->held = held;
    h->grant = grant;
    if (h->user != NULL && !is_same)
        app->marathon->fleet->listener->on_holding(app->marathon, h->user, &more_held, &more_kept);
}

void holding_follow(struct app *app)
{
    struct holding *h = app->holding;
    if (h == NULL)
        return;
    const struct marathon *m = app->marathon;
    const char *user = find_user(app);
    struct amounts held = h->held, grant = h->grant, left = {0};
    if (!text_is_equal(h->user, user)) {
        set_amounts(app, (struct amounts){0}, (struct amounts){0});
        mem_free(h->user);
        h->user = mem_strdup(user);
    } else if (user != NULL) {
        left = m->fleet->listener->find_allowance(m, user);
    }
    // The extra instance of an update may exceed the limit, and must not raise the grant.
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (left.of[i] >= 0 && held.of[i] > grant.of[i])
            grant.of[i] = held.of[i];
    set_amounts(app, held, amounts_least(grant, find_whole(app, &app->current)));
}

static struct holding *get_holding(struct app *app)
{
    if (app->holding == NULL)
        app->holding = mem_zalloc(sizeof(*app->holding));
    holding_follow(app);
    return app->holding;
}

void holding_count_task(struct app *app, struct amounts size, int sign)
{
    if (app->owner->is_planned)
        return;
    const struct holding *h = get_holding(app);
    bool is_loaded = sign > 0 && !app->marathon->is_recovered;
    set_amounts(app, sign > 0 ? amounts_sum(h->held, size) : amounts_rest(h->held, size),
                is_loaded ? amounts_sum(h->grant, size) : h->grant);
    holding_follow(app);
}

void holding_keep_place(struct app *app)
{
    if (app->owner->is_planned)
        return;
    const struct holding *h = get_holding(app);
    set_amounts(app, h->held, amounts_sum(h->grant, amounts_of_spec(&app->current.spec)));
    holding_follow(app);
}

void holding_free(struct app *app)
{
    if (app->holding == NULL)
        return;
    set_amounts(app, (struct amounts){0}, (struct amounts){0});
    mem_free(app->holding->user);
    mem_free(TAKE_PTR(app->holding));
}

// ---- what may start ----

bool app_is_below_grant(const struct app *app)
{
    const struct holding *h = app->holding;
    return h != NULL && app->owner->has_replicas &&
           !amounts_are_zero(amounts_rest(h->grant, h->held));
}

// What an app's user's limits leave for one version.
struct allowance {
    size_t count;    // of instances; SIZE_MAX: any number
    size_t kind;     // the resource that allows the fewest
    bool fits_whole; // the app's number of instances is within the limits
    bool lacks_gpus; // for another instance
};

static struct allowance judge_limits(const struct app *app, const struct version *version,
                                     struct amounts promised)
{
    static const struct holding none = {0};
    struct allowance room = {.count = SIZE_MAX,
                             .fits_whole =
                                 !version->spec.is_daemon && version->definition->run_once == NULL};
    const char *user = find_user(app);
    if (user == NULL)
        return room;
    const struct holding *h = app->holding != NULL ? app->holding : &none;
    const struct amounts left = app->marathon->fleet->listener->find_allowance(app->marathon, user);
    const struct amounts size = amounts_of_spec(&version->spec), whole = find_whole(app, version);
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        if (size.of[i] == 0 || left.of[i] == INT64_MAX)
            continue;
        int64_t held = h->held.of[i], grant = h->grant.of[i];
        int64_t most = (held > grant ? held : grant) + left.of[i] - promised.of[i]; // for this app
        most = most > grant ? most : grant;
        room.fits_whole = room.fits_whole && whole.of[i] <= most;
        size_t count = most > held ? (size_t)((most - held) / size.of[i]) : 0;
        room.lacks_gpus |= i == ROOM_GPUS && count == 0;
        if (count < room.count) {
            room.count = count;
            room.kind = i;
        }
    }
    return room;
}

// Counts the tasks that hold resources. Silent tasks are left out, so that each gets a stand-in.
static size_t count_tasks(const struct app *app)
{
    size_t count = 0;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        count += i->entry != NULL && !i->is_silent;
    return count;
}

static bool is_drained(const struct app *app)
{
    const struct marathon *m = app->marathon;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (i->entry != NULL && m->fleet->listener->closing_since(m, i->agent_id) != 0)
            return true;
    return false;
}

// An update or a drain starts an instance before it stops another, and that extra instance may
// exceed the limits. A user can prolong her update, so only a drain gets extra GPUs.
static size_t count_allowed(const struct app *app, struct allowance room)
{
    if (room.count > 0 || !room.fits_whole)
        return room.count;
    bool is_denied = room.lacks_gpus || WIRE_GET(app->holding, denies_extra);
    size_t most = (size_t)app->current.spec.instances + (!is_denied || is_drained(app));
    size_t count = count_tasks(app);
    return most > count ? most - count : 0;
}

size_t app_count_allowed(const struct app *app, const struct version *version)
{
    return count_allowed(app, judge_limits(app, version, (struct amounts){0}));
}

size_t app_count_allowed_beside(const struct app *app, struct amounts promised)
{
    return count_allowed(app, judge_limits(app, &app->current, promised));
}

bool app_lacks_extra_gpus(const struct app *app)
{
    const struct allowance room = judge_limits(app, &app->current, (struct amounts){0});
    return room.lacks_gpus && room.fits_whole && count_tasks(app) <= app->current.spec.instances;
}

void holding_deny_extra(struct app *app, bool is_denied)
{
    if (app->holding != NULL)
        app->holding->denies_extra = is_denied;
}

bool app_exceeds_limits(const struct app *app)
{
    const struct holding *h = app->holding;
    if (h == NULL || h->user == NULL)
        return false;
    const struct amounts left =
        app->marathon->fleet->listener->find_allowance(app->marathon, h->user);
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (left.of[i] < 0 && h->held.of[i] > h->grant.of[i])
            return true;
    return false;
}

const char *app_tell_limit(const struct app *app)
{
    static const char *const texts[ROOM_KINDS] = {
        [ROOM_CPUS] =
            "another instance would exceed its user's limit on CPUs, as `mesos queue shares` shows",
        [ROOM_MEM] = "another instance would exceed its user's limit on memory, as `mesos queue "
                     "shares` shows",
        [ROOM_GPUS] =
            "another instance would exceed its user's limit on GPUs, as `mesos queue shares` shows",
    };
    if (app->scheduled_count == 0)
        return NULL;
    const struct allowance room = judge_limits(app, &app->current, (struct amounts){0});
    return count_allowed(app, room) == 0 ? texts[room.kind] : NULL;
}
