// SPDX-License-Identifier: Apache-2.0
//
// A definition is judged by the task that it would launch, and by what the service does for it in
// its own name.

#include "marathon/scheduler/member.h"

#include <math.h>
#include <strings.h>

#include "auth/guest.h"
#include "auth/privileges.h"
#include "auth/roster.h"
#include "marathon/definition/check.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/owner.h"
#include "marathon/recovery/inherit.h"
#include "marathon/recovery/loss.h"
#include "marathon/scheduler/task.h"
#include "marathon/state/asker.h"
#include "marathon/state/findings.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"
#include "model/node_access.h"
#include "model/project.h"

bool member_would_lose(const struct rest_call *c, const char *maker, const char *user,
                       const char *next)
{
    const struct roster *roster = c->marathon->options.roster;
    if (roster == NULL || asker_is_member(c)) // member_check keeps her to her own user
        return false;
    if (user == NULL || text_is_equal(user, next))
        return false;
    if (maker != NULL)
        return true;
    if (text_is_equal(roster_find_standing(roster, c->request->login).user, user))
        return false; // it is the admin's own
    return roster_is_members_owner(roster, user);
}

bool member_check_unnamed(struct rest_call *c, const char *id, const char *relation,
                          const char *user)
{
    const char *usual = c->marathon->options.user;
    if (c->marathon->options.roster == NULL || user == NULL || text_is_equal(user, usual))
        return true;
    marathon_answer_error(c->answer, 409,
                          "'%s' %s '%s'. This definition names no user, so it would run as "
                          "'%s'. Put the one that you mean into it as `user`",
                          id, relation, user, usual);
    return false;
}

void member_warn_unnamed(struct rest_call *c, const char *ids)
{
    if (c->marathon->options.roster != NULL)
        rest_warn(c, "%s: without a `user`, this runs as '%s'", ids, c->marathon->options.user);
}

void member_warn_of_takeover(struct rest_call *c, const char *id, const char *maker,
                             const char *next)
{
    if (c->marathon->options.roster == NULL || asker_is_member(c) || maker == NULL || next != NULL)
        return;
    rest_warn(c,
              "%s: without the label " MAKER_LABEL "=%s, the admins take it over. So it goes on "
              "starting when that member is removed, as the admins' own",
              id, maker);
}

void member_sign(const struct rest_call *c, char **user, Marathon__TextEntry ***labels,
                 size_t *label_count)
{
    if (!asker_is_member(c))
        return;
    if (doc_filled(*user) == NULL)
        *user = arena_strdup(c->arena, c->request->user);
    // The apps and cron jobs of a project outlast the person who has defined them.
    bool is_shared = owner_is_project(*user) && !user_is_guest(*user);
    maker_set(c->arena, labels, label_count, is_shared ? NULL : c->request->login);
}

// ---- the task ----

// Completes a sample task. What real owners add gives no privilege, so it needs no check.
static void add_nothing(const struct launch *launch, Mesos__V1__TaskInfo *task, struct arena *arena)
{
    (void)launch;
    (void)task;
    (void)arena;
}

enum { SAMPLE_PORT = 1 };

// A real task takes each of its host ports from an offer.
static void add_sample_port(Mesos__V1__TaskInfo *task, struct arena *arena)
{
    Mesos__V1__Value__Range *range =
        WIRE_NEW(arena, Mesos__V1__Value__Range, mesos__v1__value__range);
    range->begin = range->end = SAMPLE_PORT;
    Mesos__V1__Resource *ports = WIRE_NEW(arena, Mesos__V1__Resource, mesos__v1__resource);
    ports->name = TEXT("ports");
    ports->type = MESOS__V1__VALUE__TYPE__RANGES;
    ports->ranges = WIRE_NEW(arena, Mesos__V1__Value__Ranges, mesos__v1__value__ranges);
    WIRE_RESERVE(arena, ports->ranges, range, 1);
    WIRE_PUSH(ports->ranges, range, range);
    WIRE_RESERVE(arena, task, resources, 1);
    WIRE_PUSH(task, resources, ports);
}

static const Mesos__V1__TaskInfo *make_sample(struct rest_call *c, const struct version *version)
{
    static const struct owner owner = {.complete_task = add_nothing};
    struct app app = {.id = version->definition->id, .marathon = c->marathon, .owner = &owner};
    struct instance instance = {
        .id = TEXT("sample"),
        .app = &app,
        .host = TEXT("host"),
        .port_count = version->spec.port_count,
        .ports = arena_calloc(c->arena, version->spec.port_count + 1, sizeof(int32_t)),
        .marathon = c->marathon,
    };
    for (size_t at = 0; at < instance.port_count; at++)
        instance.ports[at] = version->spec.ports[at].host_port >= 0 ? SAMPLE_PORT : 0;
    Mesos__V1__TaskInfo *task =
        task_make(&(struct launch){.instance = &instance, .version = version}, NULL, c->arena);
    add_sample_port(task, c->arena);
    return task;
}

static bool starts_nocase(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

// Returns what a label would give a member: a package's token, or routes in anybody's name.
static const char *find_label(const Mesos__V1__TaskInfo *task)
{
    WIRE_FOREACH (task->labels, labels, one) {
        if (starts_nocase(one->key, "HAPROXY_") || starts_nocase(one->key, "traefik."))
            return "a load balancer's labels";
        if (starts_nocase(one->key, "MESOS_PACKAGE"))
            return "a package";
    }
    WIRE_FOREACH (task->command->environment, variables, one)
        if (text_starts_with(one->name, "MARATHON_APP_LABEL_MESOS_PACKAGE"))
            return "a package";
    return NULL;
}

// ---- an admin's work without a user ----

const char *member_find_admins_user(const struct rest_call *c)
{
    const struct marathon *m = c->marathon;
    if (c->request->rights != MARATHON_ADMIN || c->request->user == NULL)
        return NULL;
    const Meseta__Roster__Roster__Account *account =
        roster_find_account(m->options.roster, c->request->login);
    const char *user = account->secret_hash != NULL ? account->user : c->request->user;
    return owner_is_project(user) || text_is_equal(user, m->options.user) ? NULL : user;
}

const char *member_keep_user(const struct rest_call *c, const char *present, const char *maker)
{
    if (c->request->rights != MARATHON_ADMIN || present == NULL)
        return NULL;
    struct standing standing = roster_find_standing(c->marathon->options.roster, present);
    bool is_admins = standing.rank == RANK_ADMIN && text_is_equal(standing.user, present);
    return text_is_equal(present, member_find_admins_user(c)) || (is_admins && maker == NULL)
               ? arena_strdup(c->arena, present)
               : NULL;
}

// Whether data of the service's user may be waiting for this new work.
static bool may_have_data(const struct marathon *m, const struct version *version)
{
    if (loss_is_likely(m) || inherit_is_lost_id(m, version->definition->id))
        return true;
    if (version->spec.volume_count > 0 && reservations_put_strays(m, NULL, false, NULL) > 0)
        return true;
    return volumes_have_owner(m, &version->spec, m->options.user);
}

bool member_needs_default_user(struct rest_call *c, const Marathon__App *definition)
{
    if (definition_maker(definition) != NULL) // it may be a member's file
        return true;
    struct version version = {.definition = (Marathon__App *)(uintptr_t)definition,
                              .health = health_plan_new(definition, 0)};
    spec_read(c->arena, definition, &version.spec);
    // As a member she could enter a task of her own, and use its privileges.
    bool needs_admins = privileges_find_in_task(make_sample(c, &version), NULL) != NULL ||
                        may_have_data(c->marathon, &version);
    version_clear(&version);
    return needs_admins;
}

const char *member_choose_user(struct rest_call *c, const Marathon__App *definition)
{
    const char *user = member_find_admins_user(c);
    return user == NULL || member_needs_default_user(c, definition) ? NULL
                                                                    : arena_strdup(c->arena, user);
}

// ---- node access ----

static const char *find_node_files(const Marathon__Container *container,
                                   Marathon__Volume *const *volumes, size_t volume_count,
                                   Marathon__Artifact *const *artifacts, size_t artifact_count)
{
    const Marathon__LinuxInfo *info = WIRE_GET(container, linux_info);
    if (WIRE_GET(info, ipc_info) != NULL && strcmp(info->ipc_info->mode, "PRIVATE") != 0)
        return NODE_ACCESS_IPC;
    const char *found = NULL;
    for (size_t i = 0; found == NULL && i < volume_count; i++)
        found = node_access_in_path(volumes[i]->host_path, text_is_equal(volumes[i]->mode, "RO"));
    for (size_t i = 0; found == NULL && i < artifact_count; i++)
        found = node_access_in_uri(artifacts[i]->uri);
    return found;
}

const char *member_find_node_access(const Marathon__App *definition)
{
    const Marathon__Container *container = definition->container;
    if (definition_mode(definition) == NETWORK_HOST)
        return NODE_ACCESS_NETWORK;
    return find_node_files(container, WIRE_GET(container, volumes), WIRE_GET(container, n_volumes),
                           definition->fetch, definition->n_fetch);
}

const char *member_find_node_access_of_run(const Marathon__Run *run)
{
    if (run->n_networks > 0 && text_is_equal(run->networks[0]->mode, "host"))
        return NODE_ACCESS_NETWORK;
    return find_node_files(run->container, run->volumes, run->n_volumes, run->artifacts,
                           run->n_artifacts);
}

void member_confine_job(const struct marathon *m, Marathon__App *app, struct arena *arena)
{
    if (app->n_networks > 0 || !runtime_is_oci(app->container))
        return;
    if (!m->rules.prefers_oci && roster_allows_node_access(m->options.roster, app->user))
        return;
    WIRE_RESERVE(arena, app, networks, 1);
    WIRE_PUSH(app, networks, WIRE_NEW(arena, Marathon__Network, marathon__network));
    app->networks[0]->mode = TEXT("container/bridge");
}

void member_report_node_access(struct findings *f, const char *noun, const char *id,
                               const char *owner, const char *access)
{
    if (access == NULL || roster_allows_node_access(f->marathon->options.roster, owner))
        return;
    char key[TROUBLE_TEXT_SIZE_MAX]; // a cron job's id may be a number
    text_format(key, sizeof(key), "%s %s", noun, id);
    findings_raise(f, &(struct trouble){.kind = TROUBLE_NODE_ACCESS,
                                        .subject = id,
                                        .key = key,
                                        .user = owner,
                                        .values = {noun, access, project_from_owner(owner)}});
}

static const char *find_unallowed_access(struct rest_call *c, const Marathon__App *app)
{
    const char *owner = definition_user(app), *found = member_find_node_access(app);
    if (found == NULL || roster_allows_node_access(c->marathon->options.roster, owner))
        return NULL;
    const char *other_way = definition_mode(app) == NETWORK_HOST
                                ? "use `networks: [{mode: container/bridge}]` and, for a job, one "
                                  "node and no ports; or "
                                : "";
    return arena_printf(c->arena, "%s (%sask an admin for `mesos project allow %s`)", found,
                        other_way, project_from_owner(owner));
}

// ---- the definition ----

// A stored app keeps a finite limit above `mem`, as long as both figures stay as they are.
static bool has_new_memory_limit(const struct rest_call *c, const Marathon__App *app,
                                 const Marathon__App *stored)
{
    if (!WIRE_GET(app->resource_limits, has_mem) || app->resource_limits->mem <= app->mem)
        return false;
    if (app->auto_mem)
        return app->resource_limits->mem >
               holding_find_auto_limit(c->marathon, definition_user(app));
    if (stored == NULL || !WIRE_GET(stored->resource_limits, has_mem) ||
        !text_is_equal(definition_user(stored), definition_user(app)))
        return true;
    return !isfinite(app->resource_limits->mem) || app->mem != stored->mem ||
           app->resource_limits->mem != stored->resource_limits->mem;
}

// Returns what the member may not ask for, or NULL.
static const char *find_forbidden(struct rest_call *c, const struct version *version,
                                  const Marathon__App *stored, bool allows_volumes)
{
    const Marathon__App *app = version->definition;
    if (version->spec.is_pod)
        return "a pod, whose executor runs as mesos-marathon's user";
    const Mesos__V1__TaskInfo *task = make_sample(c, version);
    const char *found = find_label(task);
    if (found != NULL)
        return found;
    if (asker_is_member(c) && !asker_owns(c, definition_user(app)))
        return runtime_is_oci(app->container)
                   ? "another user's account (`user` is the owner on the node; the user inside the "
                     "image is `container.user`)"
                   : "another user's account";
    if (strcmp(version->spec.role, c->marathon->options.role) != 0)
        return "another role than mesos-marathon's (deploy its file again without `role`; that "
               "does not change an app with volumes)";
    if (version->spec.volume_count > 0 && !allows_volumes)
        return MEMBER_VOLUME;
    if (has_new_memory_limit(c, app, stored))
        return PRIVILEGE_OF_MEMORY;
    WIRE_FOREACH (app, health_checks, one)
        if (app_health_kind(one) == NULL && one->has_port)
            return "a health check by mesos-marathon at a 'port' (a 'portIndex' is fine)";
    found = privileges_find_in_task(task, definition_user(app));
    return found != NULL ? found : find_unallowed_access(c, app);
}

const char *member_find_forbidden(struct rest_call *c, const Marathon__App *definition,
                                  const Marathon__App *stored, bool allows_volumes)
{
    if (!asker_is_member(c) && !owner_is_project(definition_user(definition)))
        return NULL;
    // A sample task needs neither a copy of the definition nor its texts.
    struct version version = {.definition = (Marathon__App *)(uintptr_t)definition,
                              .health = health_plan_new(definition, 0)};
    spec_read(c->arena, definition, &version.spec);
    const char *found = find_forbidden(c, &version, stored, allows_volumes);
    version_clear(&version);
    return found;
}

static bool check_project(struct rest_call *c, const Marathon__App *definition)
{
    const char *user = definition_user(definition);
    if (!asker_check_project(c, user))
        return false;
    if (!runtime_is_oci(definition->container)) {
        marathon_answer_error(
            c->answer, 422,
            "The project '%s' has no Unix account, so its work needs an image with "
            "`runtime: oci` (for `mesos job submit`: --image)",
            project_from_owner(user));
        return false;
    }
    const char *found = member_find_forbidden(c, definition, NULL, false);
    if (found != NULL)
        marathon_answer_error(c->answer, 403, "A %s may not ask for %s",
                              user_is_guest(user) ? "guest" : "project", found);
    return found == NULL;
}

bool member_check(struct rest_call *c, const Marathon__App *definition)
{
    if (owner_is_project(definition_user(definition)))
        return check_project(c, definition);
    const char *found = member_find_forbidden(c, definition, NULL, false);
    return found == NULL || asker_refuse(c, "ask for %s", found);
}

bool member_may_pass_queue(struct rest_call *c)
{
    if (!asker_is_member(c) || !c->marathon->options.keeps_members_to_queue)
        return true;
    return asker_refuse(c, "start apps or cron jobs, since mesos-marathon has "
                           "--members_queue_only. Use `mesos job submit` or sbatch");
}
