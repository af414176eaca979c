// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/asker.h"

#include <stdarg.h>

#include "auth/guest.h"
#include "auth/roster.h"
#include "marathon/definition/maker.h"
#include "marathon/state/outline.h"
#include "model/project.h"

bool asker_is_member(const struct rest_call *c)
{
    return c->request->rights == MARATHON_MEMBER;
}

const char *asker_member(const struct rest_call *c)
{
    return asker_is_member(c) ? c->request->user : NULL;
}

bool request_is_by_owner(const struct marathon *m, const struct marathon_request *request,
                         const char *user)
{
    if (request->rights != MARATHON_MEMBER)
        return false;
    if (request->job.number != 0) // it acts for no project
        return text_is_equal(request->user, user);
    const struct standing member = {
        .rank = RANK_MEMBER,
        .user = request->user,
        .projects = roster_find_standing(m->options.roster, request->login).projects,
    };
    return standing_acts_for(member, user);
}

bool asker_owns(const struct rest_call *c, const char *user)
{
    return request_is_by_owner(c->marathon, c->request, user);
}

const char *asker_choose_owner(const struct rest_call *c, const char *named)
{
    return asker_is_member(c) && !asker_owns(c, named) ? c->request->user : named;
}

bool asker_prefers_oci(const struct rest_call *c)
{
    return c->marathon->rules.prefers_oci || owner_is_project(asker_member(c));
}

bool asker_check_project(struct rest_call *c, const char *user)
{
    const struct roster *roster = c->marathon->options.roster;
    const char *name = project_from_owner(user);
    if (name == NULL || asker_owns(c, user))
        return true;
    if (roster == NULL)
        marathon_answer_error(c->answer, 422,
                              "Only a secure cluster has projects. See `mesos help cluster init`");
    else if (!roster_has_project(roster, user) && roster_find_member_by_user(roster, user) == NULL)
        marathon_answer_error(
            c->answer, 422, "There is no project '%.80s'. `mesos project list` shows the projects",
            name);
    else if (c->request->rights != MARATHON_ADMIN)
        marathon_answer_error(
            c->answer, 403,
            "'%s' may not act for the project '%s'. An admin adds people with `mesos project add`",
            c->request->login, name);
    else
        return true;
    return false;
}

bool asker_check_namespace(struct rest_call *c, const char *user, const char *space,
                           const char *name)
{
    const char *holder = roster_find_namespace_owner(c->marathon->options.roster, space);
    if (!asker_is_member(c) || holder == NULL || text_is_equal(holder, user))
        return true;
    marathon_answer_error(c->answer, 403,
                          "'%s' may not use '%s': names below '%s' belong to '%s'. %s",
                          owner_display_name(user), name, space, owner_display_name(holder),
                          asker_owns(c, holder) ? "Check --project" : "Choose another name");
    return false;
}

bool asker_check_dotted_name(struct rest_call *c, const char *user, const char *name)
{
    size_t size = strcspn(name, ".");
    return name[size] == '\0' || asker_check_namespace(c, asker_choose_owner(c, user),
                                                       arena_strndup(c->arena, name, size), name);
}

bool asker_reads(const struct rest_call *c, const char *user)
{
    enum marathon_rights rights = c->request->rights;
    return rights == MARATHON_ADMIN || rights == MARATHON_NO_WRITER || asker_owns(c, user);
}

bool asker_may_change(struct rest_call *c, const char *user, const char *id)
{
    if (c->request->rights == MARATHON_ADMIN || asker_owns(c, user))
        return true;
    if (user == NULL)
        return asker_refuse(c, "change '%s', which belongs to the admins", id);
    return asker_refuse(c, "change '%s', which belongs to '%s'", id, owner_display_name(user));
}

bool asker_refuse(struct rest_call *c, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    const char *rank = asker_is_member(c)                      ? "member"
                       : c->request->rights == MARATHON_VIEWER ? "viewer"
                                                               : "user";
    marathon_answer_error(c->answer, 403, "The %s '%s' may not %s. An admin may%s", rank,
                          c->request->login, text.data,
                          strcmp(rank, "user") != 0 ? ", as with sudo on a master" : "");
    return false;
}

void asker_trim(struct rest_call *c, const char *user, size_t start)
{
    struct buf *body = &c->answer->body;
    if (!asker_reads(c, user) && start < body->size)
        outline_cut(body, start + (body->data[start] == ','));
}

static bool has_lost_right(const struct marathon *m, const char *principal, const char *user)
{
    struct standing standing = roster_find_standing(m->options.roster, principal);
    if (standing.user == NULL) // a machine, or a login of a file
        return false;
    return !standing_acts_for(standing, user);
}

bool account_is_held(const struct marathon *m, const char *principal, const char *user)
{
    const struct roster *roster = m->options.roster;
    if (roster == NULL)
        return false;
    const Meseta__Roster__Roster__Project *project = roster_find_project(roster, user);
    const Meseta__Roster__Roster__Account *member = roster_find_member_by_user(roster, user);
    const Meseta__Roster__Roster__Account *maker =
        principal != NULL ? roster_find_account(roster, principal) : NULL;
    bool is_held = project != NULL ? project->is_held : WIRE_GET(member, is_held);
    return (is_held || WIRE_GET(maker, is_held)) && !has_lost_right(m, principal, user);
}

bool account_is_barred(const struct marathon *m, const char *principal, const char *user)
{
    return has_lost_right(m, principal, user) || account_is_held(m, principal, user);
}

const char *account_tell_bar(const struct rest_call *c, const char *principal, const char *user)
{
    if (account_is_held(c->marathon, principal, user))
        return "no task starts until an admin confirms the restored users: `mesos user confirm`";
    return arena_printf(c->arena,
                        "no task starts, since '%s' is no member any more, or has another user. An "
                        "admin can delete it, or deploy it without the label " MAKER_LABEL,
                        principal);
}
