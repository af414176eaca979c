// SPDX-License-Identifier: Apache-2.0

#include "masterd/access/settings_service.h"

#include "auth/acls.h"
#include "master/records.h"
#include "master/services.h"
#include "model/framework.h"
#include "model/site_label.h"
#include "settings/own.h"

// The flags by which a master refuses a framework. NULL stands for the default.
struct admission {
    const char *root_submissions, *roles;
    const struct acls *acls;
};

// The cluster's values before and after the change.
struct proposal {
    struct arena *arena;
    const Meseta__Settings__Values *master, *former_master, *service, *former_service;
};

static bool lists_role(const char *list, const char *role)
{
    AUTO_FREE char *copy = mem_strdup(list);
    for (char *rest = copy, *one; (one = strsep(&rest, ",\n")) != NULL;)
        if (strcmp(text_trim(one), role) == 0)
            return true;
    return false;
}

// `info` is NULL if the service has not subscribed, so that its principal is unknown.
static int check_role(const struct admission *rules, const Mesos__V1__FrameworkInfo *info,
                      const char *role, struct error *err)
{
    if (rules->roles != NULL && strcmp(role, "*") != 0 && !lists_role(rules->roles, role))
        return error_set(err, -EINVAL,
                         "The masters would refuse mesos-marathon, since 'roles' lacks its role "
                         "'%.60s'. Add that role to 'roles'",
                         role);
    if (info != NULL &&
        !acls_allow(rules->acls, info->principal, ACTION_REGISTER_FRAMEWORK, role, NULL))
        return error_set(err, -EINVAL,
                         "The masters would refuse mesos-marathon. Allow its principal '%.60s' the "
                         "role '%.60s' in register_frameworks of the ACLs",
                         info->principal != NULL ? info->principal : "", role);
    return 0;
}

// Returns the cluster's value, or else the local flag that the service's label tells, or NULL.
static const char *find_flag(struct arena *arena, const Meseta__Settings__Values *values,
                             const Mesos__V1__FrameworkInfo *info, const char *name)
{
    const char *value = settings_find_value(values, name);
    const char *start = arena_printf(arena, "mesos-marathon --%s=", name);
    for (size_t i = 0; value == NULL && info != NULL && i < info->labels->n_labels; i++) {
        const Mesos__V1__Label *label = info->labels->labels[i];
        if (!text_is_equal(label->key, FRAMEWORK_SETTINGS_LABEL))
            continue;
        for (char *rest = arena_strdup(arena, label->value), *line;
             (line = strsep(&rest, "\n")) != NULL;)
            if (text_starts_with(line, start))
                value = line + strlen(start);
    }
    return value;
}

static int check_values(const struct proposal *p, const struct admission *rules,
                        const Meseta__Settings__Values *values,
                        const Mesos__V1__FrameworkInfo *info, struct error *err)
{
    const char *user = find_flag(p->arena, values, info, "mesos_user");
    const char *role = find_flag(p->arena, values, info, "mesos_role");
    if ((user == NULL || strcmp(user, "root") == 0) &&
        (text_is_equal(rules->root_submissions, "false") ||
         text_is_equal(rules->root_submissions, "0")))
        return error_set(err, -EINVAL,
                         "With root_submissions=false, the masters would refuse mesos-marathon as "
                         "root. It needs another user first: `mesos cluster set mesos_user=NAME`");
    return check_role(rules, info, role != NULL ? role : "*", err);
}

static bool has_changed(const Meseta__Settings__Values *former,
                        const Meseta__Settings__Values *values, const char *name)
{
    return !text_is_equal(settings_find_value(former, name), settings_find_value(values, name));
}

static bool changes_masters(const struct proposal *p)
{
    return has_changed(p->former_master, p->master, "root_submissions") ||
           has_changed(p->former_master, p->master, "roles") ||
           has_changed(p->former_master, p->master, "acls");
}

static bool changes_services(const struct proposal *p)
{
    return has_changed(p->former_service, p->service, "mesos_user") ||
           has_changed(p->former_service, p->service, "mesos_role");
}

// The masters restart first, so they must also admit the service with its former values.
static int check_service(const struct proposal *p, const struct admission *rules,
                         const Mesos__V1__FrameworkInfo *info, struct error *err)
{
    int r = check_values(p, rules, p->service, info, err);
    if (r < 0 || !changes_masters(p))
        return r;
    r = check_values(p, rules, p->former_service, info, err);
    // If the service lacks the expected role, a local flag has chosen one of its present roles.
    const char *role = find_flag(p->arena, p->former_service, info, "mesos_role");
    bool is_expected = info == NULL;
    for (size_t i = 0; !is_expected && i < info->n_roles; i++)
        is_expected = strcmp(info->roles[i], role != NULL ? role : "*") == 0;
    for (size_t i = 0; r == 0 && !is_expected && i < info->n_roles; i++)
        r = check_role(rules, info, info->roles[i], err);
    return r;
}

static int check_all(const struct master_access *s, const struct proposal *p,
                     const struct admission *rules, struct error *err)
{
    bool has_subscribed = false;
    int r = 0;
    MAP_FOREACH (&s->server->core->frameworks, entry) {
        const struct framework *framework = entry->value;
        if (r < 0 || !master_is_service(framework))
            continue;
        has_subscribed = true;
        r = check_service(p, rules, framework->info, err);
    }
    return has_subscribed ? r : check_service(p, rules, NULL, err);
}

int access_check_services(const struct master_access *s, const Meseta__Settings__Stored *proposed,
                          struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Meseta__Settings__Stored *stored = rollout_stored(s->rollout);
    const struct proposal p = {
        .arena = arena,
        .master = settings_values(arena, proposed, SETTINGS_MASTER, NULL, true),
        .former_master = settings_values(arena, stored, SETTINGS_MASTER, NULL, true),
        .service = settings_values(arena, proposed, SETTINGS_MARATHON, NULL, true),
        .former_service = settings_values(arena, stored, SETTINGS_MARATHON, NULL, true),
    };
    if (!changes_masters(&p) && !changes_services(&p))
        return 0;
    const char *text = settings_find_value(p.master, "acls");
    struct acls *acls = NULL;
    if (text != NULL && acls_parse(text, strlen(text), &acls, err) < 0)
        return error_wrap(err, -EINVAL, "The ACLs");
    if (acls != NULL)
        acls_set_roster(acls, membership_roster());
    const struct admission of_cluster = {settings_find_value(p.master, "root_submissions"),
                                         settings_find_value(p.master, "roles"), acls};
    // This master's local flags win here, but another master may lack them. So both must fit.
    const struct admission local = {
        settings_own_find_local("root_submissions"), settings_own_find_local("roles"),
        settings_own_find_local("acls") != NULL ? s->server->core->options.acls : NULL};
    int r = check_all(s, &p, &of_cluster, err);
    if (r == 0 && changes_services(&p))
        r = check_all(s, &p, &local, err);
    acls_free(acls);
    return r;
}
