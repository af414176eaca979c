// SPDX-License-Identifier: Apache-2.0
//
// Decides who owns a framework in a secure cluster. A member may subscribe only a framework that
// she could have made: it has her name and her user, and has run nothing that needs an admin.
//
// The master checks each launch. About the time before it led, it knows only what agents report. So
// a member waits for the agents, unless the id ends in her account, like the ids made for her. If a
// later report shows that the framework is not hers, she loses it.

#include <string.h>

#include "auth/privileges.h"
#include "base/uuid.h"
#include "master/internal.h"

#define LIVING_AGENTS_NS (30 * NS_PER_S) // live agents return to a new leader within this time

static const char other_account[] = "another account";

// ---- names ----

static size_t measure_name(const char *principal)
{
    bool is_capped = text_ends_with(principal, PRINCIPAL_MEMBER_SUFFIX);
    return strlen(principal) - (is_capped ? strlen(PRINCIPAL_MEMBER_SUFFIX) : 0);
}

// Whether two principals are one person. She is "ann" or "ann:member", by who has vouched for her.
static bool is_same_name(const char *a, const char *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return measure_name(a) == measure_name(b) && strncmp(a, b, measure_name(a)) == 0;
}

static bool is_same_account(const Mesos__V1__FrameworkInfo *a, const Mesos__V1__FrameworkInfo *b)
{
    return is_same_name(a->principal, b->principal) && strcmp(a->user, b->user) == 0;
}

// Maps a backslash, which no id may have, to '+', which no account's name has.
static char spell_in_id(char c)
{
    return c == '\\' ? '+' : c;
}

void master_spell_framework_owner(char *ending)
{
    for (; *ending != '\0'; ending++)
        *ending = spell_in_id(*ending);
}

static bool ends_in(const char *id, const char *user)
{
    const char *dot = strchr(id, '.');
    if (dot == NULL || strlen(dot + 1) != strlen(user))
        return false;
    for (size_t i = 0; user[i] != '\0'; i++)
        if (dot[1 + i] != spell_in_id(user[i]))
            return false;
    return true;
}

const char *master_member_user(const struct master *m, const Mesos__V1__FrameworkInfo *info)
{
    struct standing standing = acls_find_standing(m->options.acls, info->principal);
    return standing.rank == RANK_MEMBER ? standing.user : NULL;
}

bool master_framework_has_former_id(const struct framework *f)
{
    const char *user = master_member_user(f->master, f->info);
    return user != NULL && !ends_in(f->id, user);
}

// ---- what it has run ----

// Whether the framework could still be a member's. No member has the user root.
static bool is_watched(const struct framework *f)
{
    return f->privilege == NULL && acls_has_roster(f->master->options.acls) &&
           strcmp(f->info->user, "root") != 0;
}

void master_framework_note_task(struct framework *f, const Mesos__V1__TaskInfo *task)
{
    if (is_watched(f))
        f->privilege = privileges_find_in_task(task, f->info->user);
}

static const char *find_in_reported_task(const struct framework *f,
                                         const Meseta__Link__FrameworkOnAgent *on_agent, size_t i)
{
    Mesos__V1__Task task = *on_agent->tasks[i];
    ProtobufCBinaryData details =
        i < on_agent->n_task_details ? on_agent->task_details[i] : (ProtobufCBinaryData){0};
    if (task_details_put(&task, f->master->scratch, details.data, details.len, NULL) < 0)
        return "a task whose description cannot be read";
    Mesos__V1__CommandInfo command = MESOS__V1__COMMAND_INFO__INIT;
    Mesos__V1__TaskInfo info = MESOS__V1__TASK_INFO__INIT;
    command.user = task.user;
    info.command = &command;
    info.container = task.container;
    info.resources = task.resources;
    info.n_resources = task.n_resources;
    info.health_check = task.health_check;
    return privileges_find_in_task(&info, f->info->user);
}

void master_framework_note_report(struct framework *f,
                                  const Meseta__Link__FrameworkOnAgent *on_agent)
{
    if (!f->may_be_elsewhere || !is_watched(f))
        return;
    const char *found = is_same_account(f->info, on_agent->info) ? NULL : other_account;
    for (size_t i = 0; found == NULL && i < on_agent->n_executors; i++)
        found = privileges_find_in_executor(on_agent->executors[i], f->info->user);
    for (size_t i = 0; found == NULL && i < on_agent->n_tasks; i++)
        found = find_in_reported_task(f, on_agent, i);
    f->privilege = found;
}

bool master_framework_shuts_out_member(const struct framework *f)
{
    return f->privilege != NULL && master_member_user(f->master, f->info) != NULL;
}

// ---- a member subscribes ----

static int check_agents_are_back(const struct master *m, const struct framework *f, const char *id,
                                 struct error *err)
{
    if (m->recovered.count == 0 || !f->recovered)
        return 0;
    return error_set(err, -EAGAIN,
                     "The master waits for %zu agents, which may tell whose framework %s is. Its "
                     "tasks keep running. Try again",
                     m->recovered.count, id);
}

// Whether the id has the form that a master makes: a UUID, a dash and a number.
static bool looks_made_by_master(const char *id)
{
    enum { DASH = UUID_TEXT_SIZE - 1 };
    char text[UUID_TEXT_SIZE] = "";
    struct uuid uuid;
    uint64_t number;
    if (strlen(id) <= DASH || id[DASH] != '-')
        return false;
    memcpy(text, id, DASH);
    return uuid_parse(text, &uuid) && text_parse_u64(id + DASH + 1, &number, NULL) == 0;
}

// Fails with -EAGAIN while missing agents may know the id. The wait is short, as an unknown id is
// nearly always new, unless the id may date from her time as an admin, or from an open cluster.
static int check_id_is_new(const struct master *m, const char *id, struct instant now,
                           struct error *err)
{
    if (m->recovered.count == 0)
        return 0;
    bool may_be_old =
        roster_message(acls_roster(m->options.acls))->was_open || looks_made_by_master(id);
    if (!may_be_old && now.mono - m->recovered_at >= LIVING_AGENTS_NS)
        return 0;
    return error_set(err, -EAGAIN,
                     "The master waits for %zu agents, which may know a framework %s. Try again, "
                     "or subscribe without an id for a new framework",
                     m->recovered.count, id);
}

int master_complete_framework_id(const struct master *m, const char *principal, struct arena *arena,
                                 Mesos__V1__FrameworkID *id, struct instant now, struct error *err)
{
    struct standing standing = acls_find_standing(m->options.acls, principal);
    if (standing.rank != RANK_MEMBER || id == NULL || id->value[0] == '\0')
        return 0;
    if (ends_in(id->value, standing.user))
        return 0;
    char *own = arena_printf(arena, "%s.%s", id->value, standing.user);
    for (size_t i = 0; id->value[i] != '\0'; i++)
        own[i] = own[i] == '.' ? '_' : own[i];
    master_spell_framework_owner(own + strlen(id->value));
    const struct framework *given = map_get(&m->frameworks, id->value);
    const struct framework *completed = map_get(&m->frameworks, own);
    // Both exist if an agent has returned after it was given up.
    bool is_in_her_name = given != NULL && is_same_name(given->info->principal, principal);
    if (is_in_her_name && (completed == NULL || completed->tasks.count == 0))
        return check_agents_are_back(m, given, id->value, err);
    if (completed == NULL && (given != NULL || master_framework_is_removed(m, id->value)))
        return 0; // she will be refused
    if (completed == NULL && check_id_is_new(m, id->value, now, err) < 0)
        return -EAGAIN;
    id->value = own;
    return 0;
}

int master_check_framework_is_hers(const struct master *m, const Mesos__V1__FrameworkInfo *info,
                                   struct error *err)
{
    const char *id = info->id->value;
    const struct framework *f = map_get(&m->frameworks, id);
    bool has_her_ending = ends_in(id, info->user);
    if (f != NULL ? !is_same_account(f->info, info) : !has_her_ending)
        return error_set(
            err, -EACCES,
            "Framework %s is not of the member '%s'. An admin can subscribe it, and its "
            "tasks keep running. For a new framework, subscribe without an id",
            id, info->principal);
    if (f != NULL && f->privilege != NULL)
        return error_set(err, -EACCES,
                         "Framework %s has had %s, so only an admin may end it, or subscribe it "
                         "under her own principal. Its tasks keep running. For a new framework, "
                         "subscribe without an id",
                         id, f->privilege);
    return has_her_ending ? 0 : check_agents_are_back(m, f, id, err);
}

// ---- a subscriber's principal ----

bool master_framework_is_unsettled(const struct framework *f)
{
    return f->recovered || master_framework_has_former_id(f) ||
           master_framework_shuts_out_member(f);
}

static void set_account(struct framework *f, const Mesos__V1__FrameworkInfo *next)
{
    master_before_framework(f);
    master_principal_remove(f);
    master_framework_set_info(f, next, NULL, 0);
    master_principal_add(f);
}

void master_framework_take_account(struct framework *f, const Mesos__V1__FrameworkInfo *info)
{
    Mesos__V1__FrameworkInfo next = *f->info;
    wire_unpin(&next.base);
    if (!acls_has_roster(f->master->options.acls)) {
        // In an open cluster, only a service's user changes, so that --mesos_user applies at once.
        next.user = info->user;
        if (framework_is_service(f->info) && framework_is_service(info) &&
            text_is_equal(f->info->principal, info->principal) &&
            strcmp(next.user, f->info->user) != 0)
            set_account(f, &next);
        return;
    }
    next.principal = info->principal;
    // Services may differ in their settings. Only an admin gets here with another principal.
    bool is_service = framework_is_service(f->info) && !master_framework_is_unsettled(f);
    if (is_service || (!f->recovered && is_same_name(f->info->principal, info->principal))) {
        // An admin who takes --mesos_user from a person must not have to restart the master too.
        if (is_service && framework_is_service(info) && master_member_user(f->master, info) == NULL)
            next.user = info->user;
        if (f->privilege == NULL && strcmp(next.user, f->info->user) != 0)
            f->privilege = other_account;
        if (!text_is_equal(f->info->principal, info->principal) ||
            strcmp(next.user, f->info->user) != 0)
            set_account(f, &next);
        return;
    }
    if (!master_framework_is_unsettled(f))
        return;
    if (f->privilege == NULL && !is_same_account(f->info, info))
        f->privilege = other_account;
    next.user = info->user;
    // An agent's word cannot take `checkpoint` away. Nor can a scheduler, since agents keep it.
    if (info->has_checkpoint && info->checkpoint)
        next.has_checkpoint = next.checkpoint = true;
    set_account(f, &next);
}
