// SPDX-License-Identifier: Apache-2.0
//
// An admin's request that takes apps from their users. A member's own file usually has no `user`,
// and an admin may take her id, or her group, for unused.

#include "base/codes.h"
#include "marathon/apps/image_volumes.h"
#include "marathon/apps/rest_rights.h"
#include "marathon/definition/id.h"
#include "marathon/definition/maker.h"
#include "marathon/scheduler/member.h"
#include "marathon/volumes/volume.h"

enum { NAMED_MAX = 50 };

// Only admins install packages, whichever account those run as.
static bool is_of_package(const Marathon__App *d)
{
    if (definition_maker(d) != NULL)
        return false;
    return definition_find_text(d->labels, d->n_labels, "MESOS_PACKAGE") != NULL ||
           definition_find_text(d->labels, d->n_labels, "MESOS_PACKAGE_PROBE") != NULL;
}

static bool would_lose(const struct rest_call *c, const struct app *app, const char *next)
{
    const Marathon__App *present = app->current.definition;
    return !is_of_package(present) &&
           member_would_lose(c, definition_maker(present), app_user(app), next);
}

static bool takes_from_member(const struct rest_call *c, const struct change *change,
                              const struct app *app)
{
    if (change->definition != NULL)
        return would_lose(c, app, definition_user(change->definition));
    return !rest_is(c, "DELETE") && would_lose(c, app, NULL);
}

// ---- definitions without a user ----

static bool has_no_user(const struct change *change)
{
    const Marathon__App *next = change->definition;
    return next != NULL && !definition_is_pod(next) && definition_user(next) == NULL;
}

static bool names_no_user(const struct change *change)
{
    return has_no_user(change) && change->is_written;
}

// Adds the top-level groups that have an app without a user, or of a member other than `user`.
static void add_others_groups(struct rest_call *c, const char *user, struct map *tops)
{
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (!app->is_removed && (app_user(app) == NULL || would_lose(c, app, user)))
            map_put(tops, id_top(c->arena, app->id), tops);
    }
}

static bool has_left_volume(const struct rest_call *c, const struct change *change,
                            const char *user)
{
    struct map left = MAP_INIT;
    image_volumes_find_left(c->marathon, change->id, change->definition, &left);
    bool has = map_has(&left, user);
    map_free(&left);
    return has;
}

// Returns the account for the request's new apps: that of the admin whose earlier app has left a
// volume for one of them, or else the asker's own. May return NULL.
static const char *find_heir(struct rest_call *c, const struct change *changes, size_t count)
{
    const char *own = member_find_admins_user(c), *heir = NULL;
    for (size_t i = 0; heir == NULL && i < count; i++) {
        struct map left = MAP_INIT;
        if (names_no_user(&changes[i]) && app_find(c->marathon, changes[i].id) == NULL)
            image_volumes_find_left(c->marathon, changes[i].id, changes[i].definition, &left);
        MAP_FOREACH (&left, entry)
            if (heir == NULL || text_is_equal(entry->key, own))
                heir = member_keep_user(c, doc_filled(entry->key), NULL);
        map_free(&left);
    }
    return heir != NULL ? heir : own;
}

// Only one owner's apps share private networks and volumes. So a new app stays without a user if
// another app of its top-level group does.
void rights_choose_users(struct rest_call *c, const struct change *changes, size_t count)
{
    struct map unnamed = MAP_INIT; // top-level groups, as keys
    const char *heir = find_heir(c, changes, count), *own = NULL;
    for (size_t i = 0; i < count; i++) {
        if (!names_no_user(&changes[i]))
            continue;
        Marathon__App *next = changes[i].definition;
        const struct app *app = app_find(c->marathon, changes[i].id);
        const char *user = NULL;
        if (app != NULL && !is_of_package(next))
            next->user =
                TEXT(member_keep_user(c, app_user(app), definition_maker(app->current.definition)));
        else if (heir != NULL && !is_of_package(next) && !has_left_volume(c, &changes[i], "") &&
                 !member_needs_default_user(c, next))
            user = arena_strdup(c->arena, heir);
        if (user != NULL)
            own = user;
        else if (definition_user(next) == NULL)
            map_put(&unnamed, id_top(c->arena, changes[i].id), &unnamed);
    }
    if (own != NULL)
        add_others_groups(c, own, &unnamed);
    for (size_t i = 0; own != NULL && i < count; i++)
        if (names_no_user(&changes[i]) && !map_has(&unnamed, id_top(c->arena, changes[i].id)))
            changes[i].definition->user = TEXT(own);
    map_free(&unnamed);
}

// Filled at the first need, so that many new apps cost one pass over the others.
struct groups {
    struct map users; // a top-level group -> a member who has an app in it
    bool is_filled;
};

static const char *find_member_of_group(struct rest_call *c, struct groups *groups, const char *id)
{
    if (!groups->is_filled) {
        MAP_FOREACH (&c->marathon->apps->by_id, entry) {
            const struct app *app = entry->value;
            if (!app->is_removed && would_lose(c, app, NULL))
                map_put(&groups->users, id_top(c->arena, app->id), TEXT(app_user(app)));
        }
    }
    groups->is_filled = true;
    return map_get(&groups->users, id_top(c->arena, id));
}

static bool check_unnamed(struct rest_call *c, struct groups *groups, const struct change *change)
{
    const struct app *app = app_find(c->marathon, change->id);
    const char *id = change->id, *maker = definition_maker(change->definition);
    if (app != NULL && !member_check_unnamed(c, id, "runs as", app_user(app)))
        return false;
    bool is_new_label = app == NULL || definition_maker(app->current.definition) == NULL;
    if (is_new_label && !member_check_unnamed(c, id, "has the label of", maker))
        return false;
    if (app != NULL || is_of_package(change->definition))
        return true;
    return member_check_unnamed(c, id, "is in a group of", find_member_of_group(c, groups, id));
}

// Whether it begins to run as the service's user, and no other warning says so.
static bool turns_unnamed(const struct rest_call *c, const struct change *change)
{
    const struct app *app = app_find(c->marathon, change->id);
    if (!has_no_user(change) || is_of_package(change->definition))
        return false;
    return app == NULL || (app_user(app) != NULL && !takes_from_member(c, change, app));
}

static void warn_of_unnamed(struct rest_call *c, const struct change *changes, size_t count)
{
    AUTO_BUF struct buf ids = BUF_INIT;
    size_t found = 0;
    for (size_t i = 0; i < count; i++)
        if (turns_unnamed(c, &changes[i]) && ++found <= NAMED_MAX)
            buf_printf(&ids, "%s%s", found > 1 ? ", " : "", changes[i].id);
    if (found > NAMED_MAX)
        buf_printf(&ids, " and %zu more", found - NAMED_MAX);
    if (found > 0)
        member_warn_unnamed(c, ids.data);
}

// ---- members' apps ----

static void put_taking(const struct rest_call *c, const struct change *change,
                       const struct app *app, struct buf *out)
{
    buf_printf(out, "%s%s of '%s' ", out->size > 0 ? "; " : "", change->id, app_user(app));
    if (change->definition == NULL) {
        buf_puts(out, "is deleted");
        return;
    }
    const char *next = definition_user(change->definition);
    buf_printf(out, "is replaced, and runs as '%s'",
               next != NULL ? next : c->marathon->options.user);
}

// Removes the former maker's label, which could bar the new user's instances.
static void drop_maker(struct rest_call *c, Marathon__App *next, const struct app *app)
{
    const char *maker = definition_maker(app->current.definition);
    if (next != NULL && maker != NULL && text_is_equal(definition_maker(next), maker))
        maker_set(c->arena, &next->labels, &next->n_labels, NULL);
}

static bool refuse(struct rest_call *c, const char *takings, bool deletes, bool replaces)
{
    marathon_answer_error(
        c->answer, 409,
        "This change would take apps from members: %s. %s%sTo take them all the same, give each of "
        "your own definitions a `user`, and force the change (--force, ?force=true)",
        takings, deletes ? "A group has to list the apps that stay. " : "",
        replaces ? "If you mean another app, choose another id. To change the member's own, put "
                   "that account into its definition as `user`. "
                 : "");
    return false;
}

static bool check_takings(struct rest_call *c, const struct change *changes, size_t count)
{
    AUTO_BUF struct buf takings = BUF_INIT;
    size_t taken = 0, deleted = 0;
    bool may_go_on = rest_is_set(c, "force", false);
    for (size_t i = 0; i < count; i++) {
        const struct change *change = &changes[i];
        const struct app *app = app_find(c->marathon, change->id);
        if (app == NULL || !takes_from_member(c, change, app))
            continue;
        if (++taken <= NAMED_MAX)
            put_taking(c, change, app, &takings);
        deleted += change->definition == NULL;
        may_go_on = may_go_on && !names_no_user(change);
        drop_maker(c, change->definition, app);
    }
    if (taken > NAMED_MAX)
        buf_printf(&takings, "; and %zu more", taken - NAMED_MAX);
    if (taken > 0 && !may_go_on)
        return refuse(c, takings.data, deleted > 0, deleted < taken);
    if (taken > 0)
        rest_warn_of(c, CODE_TAKES_APPS, "This change takes apps from members: %s", takings.data);
    return true;
}

static void warn_of_takeover(struct rest_call *c, const struct change *change)
{
    const struct app *app = app_find(c->marathon, change->id);
    const Marathon__App *next = change->definition;
    if (app != NULL && next != NULL && text_is_equal(app_user(app), definition_user(next)))
        member_warn_of_takeover(c, app->id, definition_maker(app->current.definition),
                                definition_maker(next));
}

static void warn_of_left_volume(struct rest_call *c, const struct change *change)
{
    const struct app *app = app_find(c->marathon, change->id);
    const Marathon__App *next = change->definition;
    if (next == NULL || (app != NULL && text_is_equal(app_user(app), definition_user(next))))
        return;
    struct map left = MAP_INIT;
    image_volumes_find_left(c->marathon, change->id, next, &left);
    if (!map_has(&left, definition_user(next) != NULL ? definition_user(next) : ""))
        MAP_FOREACH (&left, entry)
            rest_warn(c,
                      "%s: it does not get the volume '%s', which an app of this id had as '%s'. "
                      "To use that data, give it that `user`, and mount the volume by its name",
                      change->id, (const char *)entry->value,
                      volumes_find_user(c->marathon, entry->value));
    map_free(&left);
}

bool rights_check_handovers(struct rest_call *c, const struct change *changes, size_t count)
{
    struct groups groups = {0};
    if (asker_is_member(c))
        return true;
    bool is_good = check_takings(c, changes, count);
    for (size_t i = 0; i < count && is_good; i++)
        is_good = !names_no_user(&changes[i]) || check_unnamed(c, &groups, &changes[i]);
    map_free(&groups.users);
    if (!is_good)
        return false;
    warn_of_unnamed(c, changes, count);
    for (size_t i = 0; i < count; i++) {
        warn_of_takeover(c, &changes[i]);
        warn_of_left_volume(c, &changes[i]);
    }
    return true;
}
