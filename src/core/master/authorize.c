// SPDX-License-Identifier: Apache-2.0
//
// Checks frameworks, agents, tasks and operations against --acls. Other operator calls are
// authorized before they reach the core (src/daemons/api/gate.h).

#include <string.h>

#include "auth/privileges.h"
#include "base/codes.h"
#include "base/text.h"
#include "master/internal.h"
#include "model/node_access.h"
#include "model/upload.h"

enum { MEMBER_FRAMEWORKS_MAX = 100 };

// Whether checks can be skipped: there are no ACLs and no audit log.
static bool is_open(const struct master *m)
{
    return m->options.acls == NULL && !m->options.is_audited;
}

// `about` names the framework, task or agent for the audit log. It may be NULL.
static bool allows(const struct master *m, const char *principal, enum action action,
                   const char *object, const char *about)
{
    struct acls_decision decision = {
        .principal = principal, .action = action, .object = object, .about = about};
    decision.is_allowed = acls_allow(m->options.acls, principal, action, object, &decision.reason);
    if (m->options.is_audited)
        m->ops->decided(m->ctx, &decision);
    return decision.is_allowed;
}

// The reason why the principal's rank refuses, as the end of a sentence; or "".
static const char *explain_rank(const struct master *m, const char *principal, enum action action,
                                const char *object)
{
    struct acls_reason reason;
    (void)acls_allow(m->options.acls, principal, action, object, &reason);
    return reason.rank != NULL ? arena_printf(m->scratch, ": %s", reason.rank) : "";
}

// Audits a refusal that the table of ranks cannot express.
static void audit_refusal(const struct master *m, const char *principal, enum action action,
                          const char *about, const char *why)
{
    const struct acls_decision decision = {
        .principal = principal, .action = action, .about = about, .reason.rank = why};
    if (m->options.is_audited)
        m->ops->decided(m->ctx, &decision);
}

// ---- frameworks ----

static int check_member(const struct master *m, const Mesos__V1__FrameworkInfo *info,
                        const char *user, struct error *err)
{
    bool has_id = info->id != NULL && info->id->value[0] != '\0';
    // Commands send people's jobs to the address of the framework with this name.
    if (strcmp(info->name, "marathon") == 0)
        return error_set(err, -EACCES,
                         "Only an admin's framework may be called 'marathon'. Choose another name");
    if (strcmp(info->user, user) != 0)
        return error_set(err, -EACCES,
                         "A member's framework runs as her own account: set its user to '%s', not "
                         "'%s'",
                         user, info->user);
    if (has_id && master_check_framework_is_hers(m, info, err) < 0)
        return -EACCES;
    bool is_new = !has_id || !map_has(&m->frameworks, info->id->value);
    if (is_new && master_principal_count_frameworks(m, info->principal) >= MEMBER_FRAMEWORKS_MAX)
        return error_set(
            err, -EACCES,
            "A member may have %d frameworks at a time. End one, or submit jobs instead",
            MEMBER_FRAMEWORKS_MAX);
    return 0;
}

int master_authorize_framework(const struct master *m, const Mesos__V1__FrameworkInfo *info,
                               struct error *err)
{
    if (is_open(m))
        return 0;
    const char *user = master_member_user(m, info);
    if (user != NULL && check_member(m, info, user, err) < 0) {
        audit_refusal(m, info->principal, ACTION_REGISTER_FRAMEWORK, info->name, err->text);
        return -EACCES;
    }
    const char **roles;
    size_t count = framework_roles(info, m->scratch, &roles), refused_count = 0;
    const char **refused = arena_calloc(m->scratch, count + 1, sizeof(*refused));
    for (size_t i = 0; i < count; i++)
        if (!allows(m, info->principal, ACTION_REGISTER_FRAMEWORK, roles[i], info->name))
            refused[refused_count++] = roles[i];
    if (refused_count == 0)
        return 0;
    // Our text then names the refused roles; Mesos' does not.
    bool is_partly = refused_count < count;
    int r = error_set(
        err, -EACCES, "Not authorized to register framework %s with roles { %s }%s%s%s%s",
        info->id != NULL ? info->id->value : "", master_join_texts(m->scratch, roles, count),
        is_partly ? ", of which it may not have { " : "",
        is_partly ? master_join_texts(m->scratch, refused, refused_count) : "",
        is_partly ? " }" : "",
        explain_rank(m, info->principal, ACTION_REGISTER_FRAMEWORK, refused[0]));
    return error_tag(err, CODE_FRAMEWORK_UNAUTHORIZED, r);
}

size_t master_find_refused_roles(struct master *m, const Mesos__V1__FrameworkInfo *info,
                                 unsigned cause, char ***ret_roles)
{
    if (cause != CODE_ROLES_REFUSED && cause != CODE_FRAMEWORK_UNAUTHORIZED)
        return 0;
    const char **roles;
    size_t count = framework_roles(info, m->scratch, &roles), refused = 0;
    *ret_roles = arena_calloc(m->scratch, count + 1, sizeof(**ret_roles));
    for (size_t i = 0; i < count; i++)
        if (cause == CODE_ROLES_REFUSED
                ? !master_role_is_allowed(m, roles[i])
                : !allows(m, info->principal, ACTION_REGISTER_FRAMEWORK, roles[i], info->name))
            (*ret_roles)[refused++] = arena_strdup(m->scratch, roles[i]);
    return refused;
}

// The agent would connect to the hosts that such an order names.
static bool has_upload_order(const Mesos__V1__TaskInfo *task)
{
    size_t size = strlen(UPLOAD_ORDER_MARK);
    return task->data.len >= size && memcmp(task->data.data, UPLOAD_ORDER_MARK, size) == 0;
}

// What a member's task asks for beyond her rights, or NULL.
static const char *find_privilege(const struct framework *f, const Mesos__V1__TaskInfo *task,
                                  const Mesos__V1__ExecutorInfo *executor)
{
    const char *user = master_member_user(f->master, f->info);
    if (user == NULL)
        return NULL;
    // She may have subscribed as an admin. Executors that name no user run as the framework's.
    if (strcmp(f->info->user, user) != 0)
        return "another user's account";
    if (has_upload_order(task))
        return "an upload (use `mesos job submit --copy`)";
    const char *found = privileges_find_in_task(task, user);
    if (found == NULL && !roster_allows_node_access(acls_roster(f->master->options.acls), user))
        found = node_access_in_task(task, executor);
    if (found == NULL)
        found = privileges_find_in_limits(task);
    return found != NULL ? found : privileges_find_in_executor(executor, user);
}

static bool names_other(const Mesos__V1__CommandInfo *command, const char *user)
{
    return command != NULL && command->user != NULL && strcmp(command->user, user) != 0;
}

// The member whose executor would start a command of another user, or NULL. She commands that
// executor and owns its sandbox, so she would get that user's rights.
static const char *find_gaining_member(const struct framework *f, const Mesos__V1__TaskInfo *task,
                                       const Mesos__V1__ExecutorInfo *executor)
{
    if (executor == NULL)
        return NULL;
    const char *named = executor->command != NULL ? executor->command->user : NULL;
    const char *user = named != NULL ? named : f->info->user;
    if (!roster_is_members_owner(acls_roster(f->master->options.acls), user))
        return NULL;
    if (names_other(task->command, user))
        return user;
    if (task->health_check != NULL && names_other(task->health_check->command, user))
        return user;
    const Mesos__V1__CheckInfo__Command *check = task->check != NULL ? task->check->command : NULL;
    return check != NULL && names_other(check->command, user) ? user : NULL;
}

const char *master_authorize_task(const struct framework *f, const Mesos__V1__TaskInfo *task,
                                  const Mesos__V1__ExecutorInfo *executor)
{
    const struct master *m = f->master;
    if (is_open(m))
        return NULL;
    const char *user = task->command != NULL ? task->command->user : NULL;
    if (user == NULL && executor != NULL && executor->command != NULL)
        user = executor->command->user;
    if (user == NULL)
        user = f->info->user;
    const char *principal = f->info->principal, *id = task->task_id->value;
    const char *privilege = find_privilege(f, task, executor);
    const char *gainer = find_gaining_member(f, task, executor);
    const char *why = NULL;
    if (privilege != NULL)
        why = arena_printf(m->scratch, "only an admin may ask for %s", privilege);
    else if (gainer != NULL)
        why = arena_printf(m->scratch,
                           "its executor runs as '%s', who would get the rights of the task's "
                           "user. Run the executor as root, or as the task's user",
                           gainer);
    if (why != NULL) {
        audit_refusal(m, principal, ACTION_RUN_TASK, id, why);
        return arena_printf(m->scratch, "Not authorized to launch task %s of framework %s: %s", id,
                            f->id, why);
    }
    if (allows(m, principal, ACTION_RUN_TASK, user, id))
        return NULL;
    return arena_printf(m->scratch,
                        "Not authorized to launch task %s of framework %s under user '%s'%s", id,
                        f->id, user, explain_rank(m, principal, ACTION_RUN_TASK, user));
}

// ---- operations ----

struct authorizing {
    const struct master *m;
    const char *principal;
    const char *about;
    const char *refused; // the reason for the first refusal, or NULL
};

static void check(struct authorizing *a, enum action action, const char *object)
{
    if (a->refused != NULL || allows(a->m, a->principal, action, object, a->about))
        return;
    const char *quote = object != NULL ? "'" : "";
    a->refused = arena_printf(a->m->scratch, "Not authorized to perform action %s on %s%s%s%s",
                              action_name(action), quote, object != NULL ? object : "ANY object",
                              quote, explain_rank(a->m, a->principal, action, object));
}

static const char *innermost_role(const Mesos__V1__Resource *r)
{
    return r->n_reservations > 0 ? r->reservations[r->n_reservations - 1]->role : "*";
}

static void check_roles(struct authorizing *a, enum action action, Mesos__V1__Resource *const *list,
                        size_t count)
{
    for (size_t i = 0; i < count; i++)
        check(a, action, innermost_role(list[i]));
}

// Checks the removal of each resource's reservations until `depth` of them remain.
static void check_unreserve(struct authorizing *a, Mesos__V1__Resource *const *list, size_t count,
                            size_t depth)
{
    for (size_t i = 0; i < count; i++)
        for (size_t k = list[i]->n_reservations; k > depth; k--)
            check(a, ACTION_UNRESERVE_RESOURCES, list[i]->reservations[k - 1]->principal);
}

// A RESERVE with a source unreserves down to the reservations that source and target share, then
// reserves from there.
static void check_reserve(struct authorizing *a,
                          const Mesos__V1__Offer__Operation__Reserve *reserve)
{
    if (reserve->n_source == 0 || reserve->n_resources == 0) {
        check_roles(a, ACTION_RESERVE_RESOURCES, reserve->resources, reserve->n_resources);
        return;
    }
    const Mesos__V1__Resource *from = reserve->source[0], *to = reserve->resources[0];
    size_t common = 0;
    while (common < from->n_reservations && common < to->n_reservations &&
           wire_is_equal(&from->reservations[common]->base, &to->reservations[common]->base))
        common++;
    check_unreserve(a, reserve->source, reserve->n_source, common);
    for (size_t i = common; i < to->n_reservations; i++)
        check(a, ACTION_RESERVE_RESOURCES, to->reservations[i]->role);
}

static void check_destroy(struct authorizing *a,
                          const Mesos__V1__Offer__Operation__Destroy *destroy)
{
    for (size_t i = 0; i < destroy->n_volumes; i++) {
        const Mesos__V1__Resource__DiskInfo *disk = destroy->volumes[i]->disk;
        if (disk != NULL && disk->persistence != NULL)
            check(a, ACTION_DESTROY_VOLUME, disk->persistence->principal);
    }
}

const char *master_authorize_operation(const struct master *m, const char *principal,
                                       const Mesos__V1__Offer__Operation *operation)
{
    struct authorizing a = {
        .m = m,
        .principal = principal,
        .about = operation->id != NULL ? operation->id->value : NULL,
    };
    if (is_open(m))
        return NULL;
    if (operation->reserve != NULL)
        check_reserve(&a, operation->reserve);
    if (operation->unreserve != NULL) {
        const Mesos__V1__Offer__Operation__Unreserve *unreserve = operation->unreserve;
        for (size_t i = 0; i < unreserve->n_resources; i++) {
            size_t depth = unreserve->resources[i]->n_reservations;
            check_unreserve(&a, &unreserve->resources[i], 1, depth > 0 ? depth - 1 : 0);
        }
    }
    if (operation->create != NULL)
        check_roles(&a, ACTION_CREATE_VOLUME, operation->create->volumes,
                    operation->create->n_volumes);
    if (operation->destroy != NULL)
        check_destroy(&a, operation->destroy);
    if (operation->grow_volume != NULL)
        check(&a, ACTION_RESIZE_VOLUME, innermost_role(operation->grow_volume->volume));
    if (operation->shrink_volume != NULL)
        check(&a, ACTION_RESIZE_VOLUME, innermost_role(operation->shrink_volume->volume));
    return a.refused;
}

// ---- agents ----

// An agent's key may register any reservations that the rules allow.
static bool may_provide(const struct master *m, const char *principal, const char *role,
                        const char *hostname)
{
    if (acls_find_standing(m->options.acls, principal).rank == RANK_AGENT)
        return acls_rules_allow(m->options.acls, principal, ACTION_RESERVE_RESOURCES, role, NULL);
    return allows(m, principal, ACTION_RESERVE_RESOURCES, role, hostname);
}

const char *master_reserved_role(const Mesos__V1__Resource *r)
{
    const char *role = r->n_reservations > 0 ? innermost_role(r) : r->role;
    return text_is_equal(role, "*") ? NULL : role;
}

int master_authorize_agent(const struct master *m, const char *principal,
                           const Mesos__V1__AgentInfo *info, struct error *err)
{
    for (size_t i = 0; !is_open(m) && i < info->n_resources; i++) {
        const char *role = master_reserved_role(info->resources[i]);
        if (role != NULL && !may_provide(m, principal, role, info->hostname))
            return error_set(err, -EACCES,
                             "Not authorized to register agent providing resources reserved for "
                             "role '%s' %s%s",
                             role, principal != NULL ? "with principal " : "without a principal",
                             principal != NULL ? principal : "");
    }
    return 0;
}

// ---- what the agent must know to judge a launch ----

static void add_member(struct master *m, const char *user, Meseta__Link__ToAgent__Member **members,
                       size_t *count)
{
    const Meseta__Roster__Roster__Account *account =
        roster_find_member_by_user(acls_roster(m->options.acls), user);
    if (account == NULL || (*count > 0 && strcmp(members[*count - 1]->user, user) == 0))
        return;
    Meseta__Link__ToAgent__Member *member =
        WIRE_NEW(m->scratch, Meseta__Link__ToAgent__Member, meseta__link__to_agent__member);
    member->user = arena_strdup(m->scratch, user);
    member->has_is_login = member->is_login = account->secret_hash != NULL;
    members[(*count)++] = member;
}

size_t master_list_members(const struct framework *f, Mesos__V1__TaskInfo *const *tasks,
                           size_t task_count, const Mesos__V1__ExecutorInfo *executor,
                           Meseta__Link__ToAgent__Member ***ret_members)
{
    struct master *m = f->master;
    size_t count = 0;
    *ret_members = NULL;
    if (!acls_has_roster(m->options.acls))
        return 0;
    *ret_members = arena_calloc(m->scratch, task_count + 2, sizeof(**ret_members));
    add_member(m, f->info->user, *ret_members, &count);
    if (executor != NULL && executor->command != NULL)
        add_member(m, executor->command->user, *ret_members, &count);
    for (size_t i = 0; i < task_count; i++)
        if (tasks[i]->command != NULL)
            add_member(m, tasks[i]->command->user, *ret_members, &count);
    return count;
}
