// SPDX-License-Identifier: Apache-2.0
//
// An admin's request that takes apps from their users. A member's own file usually has no `user`,
// and an admin may take her id, or her group, for unused.

#include "marathon/apps/rest_rights.h"
#include "marathon/definition/maker.h"
#include "marathon/instances/member.h"

enum { NAMED_MAX = 50 };

static bool takes_from_member(const struct rest_call *c, const struct change *change,
                              const struct app *app)
{
    const Marathon__App *present = app->current.definition;
    const char *maker = definition_maker(present);
    const char *package = definition_find_text(present->labels, present->n_labels, "MESOS_PACKAGE");
    if (package != NULL && maker == NULL)
        return false; // only admins install packages, whichever account those run as
    if (change->definition != NULL)
        return member_would_lose(c, maker, app_user(app), definition_user(change->definition));
    return !rest_is(c, "DELETE") && member_would_lose(c, maker, app_user(app), NULL);
}

static bool names_no_user(const struct change *change)
{
    return change->definition != NULL && change->is_written &&
           definition_user(change->definition) == NULL;
}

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

// The former maker's label would bar the new user's instances.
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
        "This change would take apps from members: %s. %s%sTo take them all the same, %sforce the "
        "change (--force, ?force=true)",
        takings, deletes ? "A group has to list the apps that stay. " : "",
        replaces ? "If you mean another app, choose another id. To change the member's own, put "
                   "that account into its definition as `user`. "
                 : "",
        replaces ? "give each of your own definitions a `user`, and " : "");
    return false;
}

bool rights_check_handovers(struct rest_call *c, const struct change *changes, size_t count)
{
    AUTO_BUF struct buf takings = BUF_INIT;
    size_t taken = 0, deleted = 0;
    bool may_go_on = rest_is_set(c, "force", false);
    for (const struct change *change = changes; change < changes + count; change++) {
        const struct app *app = app_find(c->marathon, change->id);
        if (app == NULL)
            continue;
        if (!takes_from_member(c, change, app)) {
            if (names_no_user(change) && !member_check_unnamed(c, app->id, app_user(app)))
                return false;
            continue;
        }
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
    if (taken > 0) // `mesos app deploy` knows these first words
        rest_warn(c, "This change takes apps from members: %s", takings.data);
    return true;
}
