// SPDX-License-Identifier: Apache-2.0
//
// Checks frameworks, agents, tasks and operations against --acls. Other operator calls are
// authorized before they reach the core (src/daemons/api/gate.h).

#include <string.h>

#include "master/internal.h"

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

// ---- frameworks ----

int master_authorize_framework(const struct master *m, const Mesos__V1__FrameworkInfo *info,
                               struct error *err)
{
    if (is_open(m))
        return 0;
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
    return error_set(
        err, -EACCES, "Not authorized to register framework %s with roles { %s }%s%s%s",
        info->id != NULL ? info->id->value : "", master_join_texts(m->scratch, roles, count),
        is_partly ? ", of which it may not have { " : "",
        is_partly ? master_join_texts(m->scratch, refused, refused_count) : "",
        is_partly ? " }" : "");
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
    if (allows(m, f->info->principal, ACTION_RUN_TASK, user, task->task_id->value))
        return NULL;
    return arena_printf(m->scratch,
                        "Not authorized to launch task %s of framework %s under user '%s'",
                        task->task_id->value, f->id, user);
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
    a->refused =
        arena_printf(a->m->scratch, "Not authorized to perform action %s on %s%s%s",
                     action_name(action), quote, object != NULL ? object : "ANY object", quote);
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

int master_authorize_agent(const struct master *m, const char *principal,
                           const Mesos__V1__AgentInfo *info, struct error *err)
{
    for (size_t i = 0; !is_open(m) && i < info->n_resources; i++) {
        const Mesos__V1__Resource *r = info->resources[i];
        const char *role = r->n_reservations > 0 ? innermost_role(r)
                           : r->role != NULL     ? r->role
                                                 : "*";
        if (strcmp(role, "*") != 0 &&
            !allows(m, principal, ACTION_RESERVE_RESOURCES, role, info->hostname))
            return error_set(err, -EACCES,
                             "Not authorized to register agent providing resources reserved for "
                             "role '%s' %s%s",
                             role, principal != NULL ? "with principal " : "without a principal",
                             principal != NULL ? principal : "");
    }
    return 0;
}
