// SPDX-License-Identifier: Apache-2.0
//
// Ids are first come, first served. A member takes a new id only if nothing of another user is in
// its top-level group, or has its name in the DNS. A top-level group with an owner's namespace as
// its name is kept for that owner (model/project.h), and so are the names that ids of that group
// can have in the DNS.

#include "marathon/apps/rest_rights.h"

#include "auth/guest.h"
#include "auth/roster.h"
#include "marathon/definition/id.h"
#include "marathon/definition/maker.h"
#include "marathon/ingress/ingress.h"
#include "marathon/names/names.h"
#include "marathon/recovery/loss.h"
#include "marathon/scheduler/member.h"
#include "marathon/volumes/reservation.h"
#include "model/project.h"

bool rights_check_app(struct rest_call *c, const struct app *app)
{
    return app == NULL || asker_may_change(c, app_user(app), app->id);
}

bool rights_take_definition(struct rest_call *c, Marathon__App *definition,
                            const struct json_tree *given, const Marathon__App *former)
{
    if (asker_is_member(c)) {
        member_sign(c, &definition->user, &definition->labels, &definition->n_labels);
        return true;
    }
    if (c->marathon->options.roster == NULL || former == NULL || definition_maker(former) == NULL)
        return true;
    if (definition_user(former) == NULL) // an admin has written that label
        return true;
    const char *user = definition_user(former);
    if (text_is_equal(json_tree_text(given, "user"), user)) {
        maker_set(c->arena, &definition->labels, &definition->n_labels, definition_maker(former));
        return true;
    }
    // Refuse, since the admin may believe that the id is free. The member would then read the
    // admin's secrets, and her commands and variables would get the admin's privileges.
    marathon_answer_error(c->answer, 409,
                          "The member '%s' has made '%s'. To change her app, add \"user\": "
                          "\"%s\". To replace it, send the whole definition, with its `user`, by "
                          "PUT and ?partialUpdate=false&force=true",
                          definition_maker(former), definition->id, user);
    return false;
}

// ---- ids ----

static bool refuse_other_owner(struct rest_call *c, const char *id, const char *owner,
                               const char *next)
{
    marathon_answer_error(
        c->answer, 409,
        "'%s' belongs to '%s', but this definition is for '%s'. Check --project and "
        "`user`, or choose another top-level id",
        id, owner_display_name(owner), owner_display_name(next));
    return false;
}

bool rights_check_group(struct rest_call *c, const char *id)
{
    if (!asker_is_member(c))
        return true;
    const char *top = id_top(c->arena, id);
    if (strcmp(top, "/") == 0)
        return asker_refuse(c, "change the group '/', only groups below it");
    if (map_has(&c->marathon->apps->enforcing, top))
        return asker_refuse(c, "use the group '%s', which enforces a role", top);
    MAP_FOREACH (&c->marathon->apps->by_id, entry)
        if (id_is_in(entry->key, top) && !asker_reads(c, app_user(entry->value)))
            return asker_refuse(c, "use '%s', since '%s' belongs to '%s'", top, entry->key,
                                owner_display_name(app_user(entry->value) ?: "the admins"));
    return true;
}

// Finds the namespace among the ends of the id's name in the DNS that have more than `kept_size`
// bytes. /shop/web has the name "web-shop", so a name that ends in "-shop" is in the group /shop.
// The longest end that is a namespace decides. Returns NULL if none is.
static const char *find_dns_group(const struct roster *roster, const char *id, size_t kept_size,
                                  struct arena *arena)
{
    for (const char *end = names_key(arena, id); strlen(end) > kept_size;) {
        if (roster_find_namespace_owner(roster, end) != NULL)
            return end;
        end += strcspn(end, "-");
        end += *end == '-';
    }
    return NULL;
}

static bool check_dns_group(struct rest_call *c, const char *id, const char *owner,
                            size_t kept_size)
{
    const struct roster *roster = c->marathon->options.roster;
    const char *end = find_dns_group(roster, id, kept_size, c->arena);
    if (end == NULL || text_is_equal(roster_find_namespace_owner(roster, end), owner))
        return true;
    return asker_refuse(c,
                        "use the id '%s', since its name in the DNS ends in '%s', like those that "
                        "are kept for '%s'. Choose another id, as below /%s",
                        id, end, owner_display_name(roster_find_namespace_owner(roster, end)),
                        owner_namespace(c->arena, owner));
}

void rights_report_id(struct findings *f, const struct app *app)
{
    const struct roster *roster = f->marathon->options.roster;
    const char *owner = app_user(app);
    if (roster == NULL || app->is_removed || !definition_is_of_members(app->current.definition))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    if (strcmp(id_top(arena, app->id) + 1, owner_namespace(arena, owner)) == 0)
        return;
    const char *end = find_dns_group(roster, app->id, 0, arena);
    if (end != NULL)
        findings_check_name(f, "app", app->id, owner, roster_find_namespace_owner(roster, end));
}

// Keeps a top-level group to one owner, also if the member acts for several owners. Otherwise
// one owner's app would close the group to the other.
static bool check_top(struct rest_call *c, const char *id, const char *owner)
{
    const char *top = id_top(c->arena, id);
    bool is_in_use = false;
    if (!asker_is_member(c))
        return true;
    if (!rights_check_group(c, id))
        return false;
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        if (!id_is_in(entry->key, top))
            continue;
        if (!text_is_equal(app_user(entry->value), owner))
            return refuse_other_owner(c, entry->key, app_user(entry->value), owner);
        is_in_use = true;
    }
    return is_in_use ||
           (asker_check_namespace(c, owner, top + 1, id) && check_dns_group(c, top, owner, 0));
}

// What a request has learnt about ids, so that many new apps cost one pass over the others.
struct taken {
    struct map names;  // a name in the DNS -> the app that has it, and must not share it
    struct map tops;   // the top-level groups that the asker may use, as keys
    struct map lost;   // the top-level group, and the name, of another user's lost app -> its id
    const char *owner; // of all definitions, if a member asks
    bool has_names, has_lost;
};

// Apps with the same name share its traffic. That is fine among those of the admins.
static const struct app *find_namesake(struct rest_call *c, struct taken *taken, const char *id)
{
    if (!taken->has_names) {
        MAP_FOREACH (&c->marathon->apps->by_id, entry) {
            const struct app *app = entry->value;
            bool is_foreign = asker_is_member(c)
                                  ? !text_is_equal(app_user(app), taken->owner)
                                  : definition_is_of_members(app->current.definition);
            if (is_foreign)
                map_put(&taken->names, names_key(c->arena, app->id), entry->value);
        }
    }
    taken->has_names = true;
    return map_get(&taken->names, names_key(c->arena, id));
}

static void note_lost(struct rest_call *c, struct taken *taken)
{
    struct map ids = MAP_INIT;
    inherit_find_others_ids(c->marathon, taken->owner, &ids);
    MAP_FOREACH (&ids, entry) {
        char *id = arena_strdup(c->arena, entry->key);
        map_put(&taken->lost, id_top(c->arena, id), id);
        map_put(&taken->lost, names_key(c->arena, id), id);
    }
    map_free(&ids);
    taken->has_lost = true;
}

// A lost app keeps its top-level group and its name, or its user could not define it again.
static bool check_lost_neighbours(struct rest_call *c, struct taken *taken, const char *id)
{
    if (!asker_is_member(c) || inherit_is_lost_id(c->marathon, id)) // see check_lost_id
        return true;
    if (!taken->has_lost)
        note_lost(c, taken);
    const char *other = map_get(&taken->lost, id_top(c->arena, id));
    if (other == NULL)
        other = map_get(&taken->lost, names_key(c->arena, id));
    return other == NULL ||
           asker_refuse(c,
                        "use the id '%s', since '%s' was another user's in a lost state, and "
                        "keeps its top-level group and its name in the DNS. An admin frees it by "
                        "defining and deleting it",
                        id, other);
}

// Refuses an id whose DNS name is taken. A package's ids are fixed, so it gets its own advice.
static bool refuse_namesake(struct rest_call *c, const struct change *change,
                            const struct app *other)
{
    const Marathon__App *d = change->definition;
    const char *owner = owner_display_name(app_user(other));
    if (owner == NULL || definition_maker(other->current.definition) == NULL)
        marathon_answer_error(c->answer, 409,
                              "'%s' would have the same name in the DNS as '%s', which is another "
                              "user's. Choose another id",
                              change->id, other->id);
    else if (definition_find_text(d->labels, d->n_labels, "MESOS_PACKAGE") != NULL)
        marathon_answer_error(c->answer, 409,
                              "'%s' would have the same name in the DNS as '%s', which belongs to "
                              "'%s'. Have that app renamed or deleted. A new installation of the "
                              "package can also take another group, by --set id=/NAME",
                              change->id, other->id, owner);
    else
        marathon_answer_error(c->answer, 409,
                              "'%s' would have the same name in the DNS as '%s', which belongs to "
                              "'%s'. Choose another id",
                              change->id, other->id, owner);
    return false;
}

static bool check_new_id(struct rest_call *c, struct taken *taken, const struct change *change)
{
    const char *id = change->id;
    if (map_put(&taken->tops, id_top(c->arena, id), taken) == NULL &&
        !check_top(c, id, taken->owner))
        return false;
    // A namespace with a hyphen reaches beyond the top-level group, unless that is the owner's own.
    const char *top = id_top(c->arena, id) + 1;
    if (asker_is_member(c) && strcmp(top, owner_namespace(c->arena, taken->owner)) != 0 &&
        !check_dns_group(c, id, taken->owner, strlen(top)))
        return false;
    if (!check_lost_neighbours(c, taken, id))
        return false;
    const struct app *other = find_namesake(c, taken, id);
    if (other == NULL || text_is_equal(app_user(other), definition_user(change->definition)))
        return true;
    return refuse_namesake(c, change, other);
}

static bool refuse_former_user(struct rest_call *c, const struct change *change, const char *user,
                               const struct former_user *former)
{
    const char *id = change->id;
    const char *account = user != NULL ? user : c->marathon->options.user;
    const char *way_out = "Put its owner into the definition as `user`";
    const char *fact = "was an app of a lost state, whose user is not known";
    if (former->kind == FORMER_NOT_TOLD_YET) {
        fact = "has tasks of a lost state, whose user the master has not told yet";
        way_out = "Try again in a moment";
    } else if (former->kind == FORMER_OTHER) {
        fact = arena_printf(c->arena, "%s of the user '%s' from a lost state",
                            former->is_down ? "was an app" : "has tasks", former->name);
        way_out = change->is_copy
                      ? "So this saved definition is of another app: take it out of the file, or "
                        "give it another id"
                      : arena_printf(c->arena, "Put `user: %s` into the definition", former->name);
    }
    marathon_answer_error(c->answer, 409,
                          "'%s' %s. This definition would run as '%s'. %s. To give the id to "
                          "another user, name that `user` and force the change (--force, "
                          "?force=true)%s",
                          id, fact, account, way_out,
                          former->is_down ? "" : ". Those tasks then run on beside the app");
    return false;
}

// An id of a lost state stays with its user. A member's file has no `user`, so from an admin's
// hands it would run as the service's user, beside her tasks. `ending` is a deleted app, or NULL.
static bool check_lost_id(struct rest_call *c, const struct change *change,
                          const struct app *ending)
{
    const char *id = change->id;
    if (asker_is_member(c) && ending == NULL && inherit_has_tasks(c->marathon, id))
        return asker_refuse(c,
                            "use the id '%s', under which tasks of a lost state run, until their "
                            "user has ended them with `mesos task kill`",
                            id);
    const char *user = asker_choose_owner(c, definition_user(change->definition));
    struct former_user former = inherit_find_former_user(c->marathon, id, user);
    bool names_user = user != NULL || change->is_copy;
    bool is_pod = definition_is_pod(change->definition); // each container may have another user
    if (former.kind == FORMER_NONE && inherit_has_tasks(c->marathon, id))
        return true;
    if (former.kind == FORMER_NONE) // its tasks may have ended without a trace
        return names_user || is_pod || loss_check_unowned(c, id);
    if (former.kind == FORMER_NEVER_TOLD && names_user)
        return true; // nothing will tell more than this definition
    if (asker_is_member(c))
        return asker_refuse(c, "use the id '%s', which was another user's in a lost state", id);
    if (is_pod)
        return true;
    if (former.kind == FORMER_NOT_TOLD_YET && change->is_copy)
        return true; // it replaces no task before the user is known
    if (names_user && rest_is_set(c, "force", false))
        return true;
    return refuse_former_user(c, change, user, &former);
}

// ---- changes ----

// Whether `next` is the member's app as it stands, but for the number and the maker's label.
static bool is_as_it_stands(struct rest_call *c, const struct app *app, const Marathon__App *next)
{
    if (app == NULL || !text_is_equal(definition_user(next), app_user(app)))
        return false;
    Marathon__App a = *app->current.definition, b = *next;
    member_sign(c, &a.user, &a.labels, &a.n_labels);
    member_sign(c, &b.user, &b.labels, &b.n_labels);
    return plan_is_scaling_only(&a, &b);
}

static const char *find_foreign_measure(struct rest_call *c, const Marathon__App *definition)
{
    const char *measured = WIRE_GET(definition->autoscale, app);
    const struct app *other = measured != NULL ? deployed_find(c->marathon, measured) : NULL;
    return other != NULL && !asker_reads(c, app_user(other)) ? measured : NULL;
}

// Her app may have more than she can ask for: from an admin, or from before the cluster was locked.
// She may scale it down. A further instance would get those privileges anew, and an admin may have
// stopped the app because of them. A volume that is there already gives her nothing new.
static bool check_number(struct rest_call *c, const struct app *app, const Marathon__App *next)
{
    size_t most = app->current.spec.instances;
    if (next->instances <= (int64_t)most)
        return true;
    if (!member_may_pass_queue(c))
        return false;
    const char *found = find_foreign_measure(c, next) != NULL
                            ? "`autoscale` by another user's app"
                            : member_find_forbidden(c, next, app->current.definition, true);
    if (found == NULL) {
        if (reservation_count(app) > most)
            most = reservation_count(app);
        found = member_find_forbidden(c, next, app->current.definition,
                                      next->instances <= (int64_t)most);
    }
    return found == NULL ||
           asker_refuse(c, "scale '%s' above %zu, since it has %s", app->id, most, found);
}

static bool check_definition(struct rest_call *c, const char *id, const Marathon__App *next)
{
    const struct app *app = app_find(c->marathon, id);
    if (owner_is_project(definition_user(next)) && !is_as_it_stands(c, app, next) &&
        !member_check(c, next))
        return false;
    if (!asker_is_member(c))
        return true;
    if (is_as_it_stands(c, app, next))
        return check_number(c, app, next);
    const char *measured = find_foreign_measure(c, next);
    if (measured != NULL)
        return asker_refuse(c, "scale by '%s', which is another user's", measured);
    if (!member_may_pass_queue(c))
        return false;
    const char *found =
        member_find_forbidden(c, next, app != NULL ? app->current.definition : NULL, false);
    return found == NULL || asker_refuse(c, "ask for %s", found);
}

// An app keeps its maker while its definition stays, but for the number. A rollback to an admin's
// version is a change too. Any request takes an app over from a removed login of her user.
static void sign_if_changed(struct rest_call *c, const struct change *change)
{
    const struct app *app = app_find(c->marathon, change->id);
    Marathon__App *next = change->definition;
    member_sign(c, &next->user, &next->labels, &next->n_labels);
    if (app == NULL || app_is_barred(app))
        return;
    Marathon__App alike = *app->current.definition;
    member_sign(c, &alike.user, &alike.labels, &alike.n_labels);
    if (plan_is_scaling_only(&alike, next)) {
        Marathon__App *present = definition_copy(c->arena, app->current.definition);
        next->labels = present->labels;
        next->n_labels = present->n_labels;
    }
}

// A member's restart takes the app over from a removed login.
static bool check_restart(struct rest_call *c, const struct app *app)
{
    if (asker_is_member(c) || !app_is_barred(app))
        return true;
    marathon_answer_error(
        c->answer, 409, "'%s' cannot restart: %s", app->id,
        account_tell_bar(c, definition_maker(app->current.definition), app_user(app)));
    return false;
}

// A member's request is for one owner, and moves no app between her owners: the app's versions
// would go with it. `app` may be NULL.
static bool check_owner(struct rest_call *c, struct taken *taken, const struct app *app,
                        const Marathon__App *next)
{
    if (!asker_is_member(c))
        return true;
    if (!asker_check_project(c, definition_user(next)))
        return false;
    const char *owner = asker_choose_owner(c, definition_user(next));
    if (app != NULL && !text_is_equal(app_user(app), owner))
        return refuse_other_owner(c, app->id, app_user(app), owner);
    if (taken->owner != NULL && !text_is_equal(taken->owner, owner))
        return asker_refuse(c, "change apps of '%s' and '%s' in one request", taken->owner, owner);
    taken->owner = owner;
    return true;
}

static bool check_change(struct rest_call *c, struct taken *taken, const struct change *change)
{
    const struct app *app = deployed_find(c->marathon, change->id); // also one that is ending
    if (!rights_check_app(c, app))
        return false;
    if (change->definition == NULL)
        return true;
    if (!check_owner(c, taken, app, change->definition))
        return false;
    if (app == NULL && !check_new_id(c, taken, change))
        return false;
    if (!check_definition(c, change->id, change->definition)) // before she ends lost tasks for it
        return false;
    if (app_find(c->marathon, change->id) == NULL && !check_lost_id(c, change, app))
        return false;
    if (change->is_restart && !check_restart(c, app))
        return false;
    if (asker_is_member(c) && !change->is_scaling)
        sign_if_changed(c, change);
    return true;
}

static bool check_domains(struct rest_call *c, const struct change *changes, size_t count)
{
    struct map index = MAP_INIT;
    bool is_good = true;
    for (size_t i = 0; i < count && is_good; i++)
        is_good = changes[i].definition == NULL ||
                  ingress_check_domains(c, changes[i].definition, &index);
    map_free(&index);
    return is_good;
}

bool rights_check_changes(struct rest_call *c, const struct change *changes, size_t count)
{
    struct taken taken = {0};
    bool is_good = true;
    if (c->marathon->options.roster == NULL && !asker_is_member(c)) {
        for (size_t i = 0; i < count && is_good; i++)
            is_good = changes[i].definition == NULL ||
                      asker_check_project(c, definition_user(changes[i].definition));
        return is_good && check_domains(c, changes, count);
    }
    for (size_t i = 0; i < count && is_good; i++)
        is_good = check_change(c, &taken, &changes[i]);
    map_free(&taken.names);
    map_free(&taken.tops);
    map_free(&taken.lost);
    return is_good && rights_check_handovers(c, changes, count) && check_domains(c, changes, count);
}

// ---- deployments ----

const char *deployment_user(const struct rest_call *c, const struct deployment *d)
{
    const char *user = NULL;
    for (size_t i = 0; asker_is_member(c) && i < d->changed_count; i++) {
        const struct app *app = deployed_find(d->marathon, d->changed[i].id);
        const Marathon__App *before = app_parse(d->changed[i].before, c->arena);
        if (app == NULL && !changed_is_held(&d->changed[i]))
            continue; // another deployment has removed it
        if (app == NULL || app_user(app) == NULL)
            return NULL;
        if (user != NULL && strcmp(user, app_user(app)) != 0)
            return NULL;
        user = app_user(app);
        if (before != NULL && !text_is_equal(definition_user(before), user))
            return NULL;
    }
    return user;
}

// An admin may have taken something away from a member's app, and the rollback must not return it.
bool rights_check_rollback(struct rest_call *c, const struct deployment *d)
{
    struct map index = MAP_INIT;
    bool is_good = true;
    for (size_t i = 0; asker_is_member(c) && i < d->changed_count && is_good; i++) {
        const Marathon__App *before = app_parse(d->changed[i].before, c->arena);
        is_good = before == NULL || (check_definition(c, d->changed[i].id, before) &&
                                     ingress_check_domains(c, before, &index));
    }
    map_free(&index);
    return is_good;
}
