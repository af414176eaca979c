// SPDX-License-Identifier: Apache-2.0
//
// Finds what Marathon accepts in a definition, but cannot work as it is meant. A warning is a line
// of text. Only unknown fields are stored, so every other warning goes away with its cause.

#include <string.h>

#include "auth/roster.h"
#include "base/codes.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/presence.h"
#include "marathon/apps/apps.h"
#include "marathon/apps/group.h"
#include "marathon/apps/move.h"
#include "marathon/apps/rest_change.h"
#include "marathon/apps/rest_rights.h"
#include "marathon/apps/volume_warnings.h"
#include "marathon/definition/maker.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/health.h"
#include "marathon/instances/holding.h"
#include "marathon/placement/sticky.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"

// ---- unknown fields ----

void warn_of_kept_unknown(struct rest_call *c, const struct app *app)
{
    if (deployed(app)->unknown != NULL && asker_reads(c, app_user(app)))
        warn_of_unknown(c, app->id, doc_parse(c->arena, deployed(app)->unknown));
}

// Stores the unknown fields. A scaling, a restart, or a response that is sent back keeps them.
void warnings_keep_unknown(struct app *app, const struct change *change)
{
    struct deployed *own = deployed(app);
    if (change->unknown == NULL && !change->is_written && !change->sets_definition)
        return;
    AUTO_FREE char *text = change->unknown != NULL ? doc_print(change->unknown) : NULL;
    if (text_is_equal(text, own->unknown))
        return;
    mem_free(own->unknown);
    own->unknown = TAKE_PTR(text);
    marathon_keep(app->marathon, &stored_app, app->id);
}

// ---- containers ----

// The options of `docker run` in Docker 28.
static const char docker_options[] =
    " add-host annotation attach blkio-weight blkio-weight-device cap-add cap-drop cgroup-parent"
    " cgroupns cidfile cpu-count cpu-percent cpu-period cpu-quota cpu-rt-period cpu-rt-runtime"
    " cpu-shares cpus cpuset-cpus cpuset-mems detach detach-keys device device-cgroup-rule"
    " device-read-bps device-read-iops device-write-bps device-write-iops disable-content-trust dns"
    " dns-opt dns-option dns-search domainname entrypoint env env-file expose gpus group-add"
    " health-cmd health-interval health-retries health-start-interval health-start-period"
    " health-timeout hostname init interactive io-maxbandwidth io-maxiops ip ip6 ipc isolation"
    " kernel-memory label label-file link link-local-ip log-driver log-opt mac-address memory"
    " memory-reservation memory-swap memory-swappiness mount net net-alias network network-alias"
    " no-healthcheck oom-kill-disable oom-score-adj pid pids-limit platform privileged publish"
    " publish-all pull quiet read-only restart rm runtime security-opt shm-size sig-proxy"
    " stop-signal stop-timeout storage-opt sysctl tmpfs tty ulimit use-api-socket user userns uts"
    " volume volume-driver volumes-from workdir ";

static void warn_of_parameter(struct rest_call *c, const struct app *app, const char *key)
{
    const char *why = NULL;
    if (strcmp(key, "name") == 0)
        why = "Mesos names containers itself";
    else if ((strcmp(key, "net") == 0 || strcmp(key, "network") == 0) &&
             app->current.spec.mode != NETWORK_CONTAINER)
        why = "the network comes from 'networks'";
    else if (strchr(key, ' ') != NULL ||
             strstr(docker_options, arena_printf(c->arena, " %s ", key)) == NULL)
        why = "a key is a long option of `docker run`, without its dashes";
    if (why != NULL)
        rest_warn(c, "%s: Docker starts no task with the parameter '%.100s': %s", app->id, key,
                  why);
}

// ---- service ports ----

// `holders` has a definition for each port.
static void hold_ports(const Marathon__App **holders, const Marathon__App *definition)
{
    for (size_t at = 0; at < definition_port_count(definition); at++) {
        int32_t port = *definition_service_port(definition, at);
        if (port != 0 && holders[port] == NULL)
            holders[port] = definition;
    }
}

static void warn_of_held(struct rest_call *c, const Marathon__App **holders,
                         const Marathon__App *definition)
{
    for (size_t at = 0; at < definition_port_count(definition); at++) {
        int32_t port = *definition_service_port(definition, at);
        const Marathon__App *other = holders[port];
        if (other == NULL)
            continue;
        if (other->require_ports && definition->require_ports)
            continue; // both mean a host port, as the replicas of a database do
        rest_warn(c,
                  "%s: %s has the service port %d too, and a load balancer serves only one app at "
                  "a port. Choose another one, or leave it out to get a free one",
                  definition->id, other->id, port);
    }
}

static bool is_given(const struct change *change)
{
    return change->definition != NULL && (change->is_written || change->is_copy);
}

void warn_of_service_ports(struct rest_call *c, const struct change *changes, size_t count)
{
    AUTO_FREE const Marathon__App **holders = mem_calloc(UINT16_MAX + 1, sizeof(void *));
    struct map replaced = MAP_INIT;
    for (size_t i = 0; i < count; i++)
        if (changes[i].definition == NULL || is_given(&changes[i]))
            map_put(&replaced, changes[i].id, c);
    MAP_FOREACH (&c->marathon->apps->by_id, entry) {
        const struct app *app = entry->value;
        if (!app->is_removed && !map_has(&replaced, app->id))
            hold_ports(holders, app->current.definition);
    }
    map_free(&replaced);
    for (size_t i = 0; i < count; i++) {
        if (!is_given(&changes[i]))
            continue;
        warn_of_held(c, holders, changes[i].definition);
        hold_ports(holders, changes[i].definition);
    }
}

// ---- health ----

static void warn_of_doubt(struct rest_call *c, const struct app *app)
{
    size_t count = 0;
    if (!app->doubt.is_told)
        return;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        count += health_is_spared(i);
    if (count > 0)
        rest_warn_of(c, CODE_HEALTH_CHECKS_FAIL,
                     "%s: all health checks fail at once, so mesos-marathon spares %zu of its "
                     "instances for now; check that it can reach their ports",
                     app->id, count);
}

// Warns of checks that fail in the grace period. In `healthCheckResults`, such a failure would make
// clients take the task for unhealthy.
static void warn_of_early_failures(struct rest_call *c, const struct app *app)
{
    const struct instance *first = NULL;
    size_t count = 0;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (health_early_cause(i) != NULL && count++ == 0)
            first = i;
    if (first != NULL)
        rest_warn_of(
            c, CODE_HEALTH_CHECKS_FAIL,
            "%s: %zu of its instances fail a health check within the grace period; on %s: %.200s",
            app->id, count, instance_node_name(first), health_early_cause(first));
}

// ---- launches ----

// A new master says nothing about the tasks of an agent that has not returned yet.
static void warn_of_unanswered(struct rest_call *c, const struct app *app)
{
    const struct instance *first = NULL;
    size_t count = 0;
    if (!c->marathon->is_subscribed)
        return;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        bool is_launching = i->state >= INSTANCE_PROVISIONED && i->state <= INSTANCE_STARTING;
        if (is_launching && i->is_unanswered && count++ == 0)
            first = i;
    }
    if (first != NULL)
        rest_warn(c,
                  "%s: the master cannot tell yet whether %zu of its instances have started. A new "
                  "master waits --agent_reregister_timeout for an agent such as %s. If that is "
                  "gone for good, `mesos agent gone %s` ends the wait",
                  app->id, count, instance_node_name(first), first->agent_id);
}

static void warn_of_wishes(struct rest_call *c, const struct app *app)
{
    if (app->current.spec.sticky_ns == 0 || app_is_delayed(app))
        return;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (sticky_waits(i) && i->keeps_data)
            rest_warn(c, "%s: an instance waits for %s, which has its data", app->id,
                      i->wish->host);
        else if (sticky_waits(i))
            rest_warn(c,
                      "%s: an instance waits for room on %s, where its predecessor ran. In %lld s "
                      "it takes any agent (sticky.waitSeconds)",
                      app->id, i->wish->host,
                      (long long)((sticky_left_ns(i) + NS_PER_S - 1) / NS_PER_S));
}

// ---- volumes ----

// `path` is the instance's in the API.
static void warn_of_missing_volumes(struct rest_call *c, const struct instance *i, const char *path)
{
    AUTO_BUF struct buf remaining = BUF_INIT;
    reservation_put_remaining(i, &remaining);
    if (remaining.size > 0)
        rest_warn(c,
                  "%s: an instance cannot start, because the agent %s has only some of its "
                  "volumes: %s. Export those if you need them. DELETE %s?wipe=true destroys them, "
                  "and frees the instance for spare volumes, or new ones",
                  i->app->id, reservation_agent_with_data(i), remaining.data, path);
    else
        rest_warn(c,
                  "%s: an instance waits for volumes which the master does not "
                  "list on the agent %s. If they were destroyed, DELETE "
                  "%s?wipe=true frees it for spare volumes, or new ones. That destroys "
                  "whatever volumes it has by then, so check first that it still waits",
                  i->app->id, reservation_agent_with_data(i), path);
}

// Warns of instances that wait for their volumes. Only a person may give those volumes up.
static void warn_of_absent_volumes(struct rest_call *c, const struct app *app)
{
    if (app->current.spec.volume_count == 0)
        return;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i) {
        const char *agent_id = reservation_agent_with_data(i);
        if (i->state != INSTANCE_SCHEDULED || agent_id == NULL)
            continue;
        const char *path = app->current.spec.is_pod
                               ? arena_printf(c->arena, "/v2/pods%s::instances/%s", app->id, i->id)
                               : arena_printf(c->arena, "/v2/apps%s/tasks/%s", app->id, i->id);
        if (reservation_is_missing(i)) {
            warn_of_missing_volumes(c, i, path);
            continue;
        }
        if (reservation_lacks_room(i))
            rest_warn(c,
                      "%s: an instance waits for room on the agent %s, which has its volumes, but "
                      "too few free CPUs, memory, disk, GPUs or ports for this definition. End "
                      "other work there, or go back with `mesos app rollback %s`",
                      app->id, agent_id, app->id);
        (void)presence_is_fresh(i->app); // for the next request
        // The agent may never have made the volumes, or may have returned with another id.
        reservations_look_again(c->marathon);
        if (presence_is_connected(c->marathon, agent_id))
            continue;
        rest_warn(c,
                  "%s: an instance waits for its volumes on the agent %s, which is not connected, "
                  "or cannot start tasks. "
                  "If it is gone for good, DELETE %s?wipe=true destroys their "
                  "data, even if the agent returns, and makes new ones",
                  app->id, agent_id, path);
    }
}

static void warn_of_usual_user(struct rest_call *c, const struct app *app)
{
    const struct roster *roster = c->marathon->options.roster;
    const char *usual = c->marathon->options.user;
    if (roster == NULL || app->current.spec.volume_count == 0 ||
        definition_user(app->current.definition) != NULL)
        return;
    const Meseta__Roster__Roster__Account *member = roster_find_member_by_user(roster, usual);
    if (member != NULL)
        rest_warn(c,
                  "%s: --mesos_user is the account of '%s', who can therefore read and "
                  "change its volumes. Give that flag an account that no person or login uses, by "
                  "the steps under 'Whose a volume is' in docs/troubleshooting/lost-state.md",
                  app->id, member->name);
}

static void warn_of_withheld(struct rest_call *c, const struct app *app)
{
    AUTO_BUF struct buf ids = BUF_INIT;
    if (reservations_put_strays(c->marathon, app, true, &ids) == 0)
        return;
    reservations_look_again(c->marathon); // for a later request
    rest_warn(c,
              "%s: it does not get volumes with its id that are not known to be its user's. They "
              "are kept: %s. To get them back, an admin deletes the app, and defines it with their "
              "paths and their 'user', or with 'root' if that is unknown. The deletion "
              "destroys the app's own volumes, so save their data first",
              app->id, ids.data);
}

// Without an app, it warns of the volumes whose app is not defined.
static void warn_of_strays(struct rest_call *c, const struct app *app)
{
    AUTO_BUF struct buf ids = BUF_INIT;
    size_t count = reservations_put_strays(c->marathon, app, false, &ids);
    if (count == 0)
        return;
    reservations_look_again(c->marathon); // for a later request
    if (app == NULL)
        rest_warn(c,
                  "Reservations with volumes are kept, and no app claims them, %zu in all: %s. An "
                  "app that is defined with them%s gets them back, and its deletion destroys them",
                  count, ids.data,
                  c->marathon->options.roster != NULL ? " and with their user" : "");
    else if (!reservation_holds_data(app))
        rest_warn(c,
                  "%s: it does not get the data of its former volumes, and makes no new ones "
                  "beside them: %s. Define it with their paths and no others, or remove them with "
                  "`mesos volume remove`",
                  app->id, ids.data);
    else
        rest_warn(c,
                  "%s: it does not get the data of its former volumes, unless it is defined with "
                  "their paths and no others. They are kept: %s. To go back to them, delete it, "
                  "and define it with those paths. The deletion destroys all volumes that it has "
                  "by then, with what it has written there. So check first that this warning "
                  "still names the volumes that you need",
                  app->id, ids.data);
}

// ---- dependencies ----

static void warn_of_dependency(struct rest_call *c, const char *id, const char *other)
{
    if (app_find(c->marathon, other) == NULL && !group_exists(c->marathon, other))
        rest_warn(c, "%s: its dependency '%s' does not exist, so nothing waits for it", id, other);
}

void warn_of_group(struct rest_call *c, const char *id)
{
    const struct app_group *group = map_get(&c->marathon->apps->groups, id);
    const struct json_tree *list = group != NULL ? doc_parse(c->arena, group->dependencies) : NULL;
    for (const struct json_tree *one = WIRE_GET(list, first); one != NULL; one = one->next)
        warn_of_dependency(c, id, one->text);
}

void warn_of_orphans(struct rest_call *c)
{
    AUTO_BUF struct buf ids = BUF_INIT;
    if (!asker_reads(c, NULL))
        return; // only admins can act on them
    size_t count = inherit_put_orphans(c->marathon, &ids);
    if (count > 0)
        rest_warn(c,
                  "Tasks that the stored state lacks are orphaned, %zu in all: %s. POST "
                  "/v2/tasks/delete ends them",
                  count, ids.data);
    warn_of_strays(c, NULL);
}

static void warn_of_unlisted(struct rest_call *c, const struct app *app)
{
    struct unlisted_ids ids = {0};
    inherit_put_ids(deployed_find(c->marathon, app->id), &ids);
    if (ids.foreign.size > 0)
        rest_warn(c,
                  "%s: tasks of another user are orphaned under this id, and the app does not "
                  "replace them: %.500s. That user or an admin ends them with `mesos task kill`",
                  app->id, ids.foreign.data);
    if (ids.untold.size > 0)
        rest_warn(c,
                  "%s: tasks that the stored state lacks are orphaned: %.500s. The master has not "
                  "told their user, so no change of the app replaces them. If this lasts, end them "
                  "with `mesos task kill`",
                  app->id, ids.untold.data);
    if (ids.left.size > 0)
        rest_warn(c,
                  "%s: tasks that the stored state lacks are orphaned: %.500s. A change or a "
                  "restart of the app replaces them, unless their volumes are in doubt%s",
                  app->id, ids.left.data,
                  app->scheduled_count > 0 ? ". As many of its instances wait until then" : "");
    if (ids.outdated.size > 0)
        rest_warn(c,
                  "%s: tasks that the stored state lacks are orphaned until they are replaced. If "
                  "their successors cannot start, `mesos task list` shows them, and POST "
                  "/v2/tasks/delete ends them",
                  app->id);
    buf_free(&ids.foreign);
    buf_free(&ids.untold);
    buf_free(&ids.left);
    buf_free(&ids.outdated);
}

static void warn_of_past(struct rest_call *c, const struct app *app)
{
    if (deployed(app)->undone != NULL)
        rest_warn(c, "%s: %s", app->id, deployed(app)->undone);
    if (reservations_await_choice(app))
        rest_warn(c,
                  "%s: nothing tells which of its volumes have its current data. `mesos status` "
                  "lists the candidates, and `mesos volume use` chooses one",
                  app->id);
    warn_of_strays(c, app);
    warn_of_withheld(c, app);
    warn_of_usual_user(c, app);
    if (inherit_has_tasks(c->marathon, app->id))
        warn_of_unlisted(c, app);
}

void warn_of_app(struct rest_call *c, const struct app *app)
{
    const Marathon__Container *container = app->current.definition->container;
    const Marathon__Docker *docker = WIRE_GET(container, docker);
    if (app_is_barred(app))
        rest_warn(c, "%s: %s", app->id,
                  account_tell_bar(c, definition_maker(app->current.definition), app_user(app)));
    if (!asker_reads(c, app_user(app))) {
        rest_warn(c, "%s: its commands, variables and messages are hidden from you", app->id);
        return;
    }
    warn_of_past(c, app);
    warn_of_leaving(c, app);
    warn_of_absent_volumes(c, app);
    const char *obstacle = volumes_find_obstacle(c->marathon, &app->current, c->arena);
    const char *node, *away = volumes_find_away(c->marathon, &app->current, &node);
    if (away != NULL && app->instance_count > 0)
        rest_warn_of(c, CODE_VOLUME_AWAY,
                     "%s: its volume '%s' is on %s, which is not connected. Start that node. If it "
                     "is lost, stop the apps that mount it, with --wait, run `mesos volume "
                     "remove %s`, and %s",
                     app->id, away, node, away,
                     backups_are_installed(c->marathon)
                         ? arena_printf(c->arena, "then `mesos volume restore %s`", away)
                         : "restore an export with `mesos volume import`");
    else if (obstacle != NULL && app->scheduled_count > 0)
        rest_warn(c, "%s: no task starts, since %s", app->id, obstacle);
    if (app_tell_limit(app) != NULL)
        rest_warn(c, "%s: %s. Scale it down, or end other work", app->id, app_tell_limit(app));
    warn_of_wishes(c, app);
    warn_of_unanswered(c, app);
    warn_of_doubt(c, app);
    warn_of_early_failures(c, app);
    WIRE_FOREACH (docker, parameters, one)
        warn_of_parameter(c, app, one->key);
    warn_of_volume_paths(c, app->current.definition);
    warn_of_image_volumes(c, app->current.definition, app_image_volumes(app));
    WIRE_FOREACH (app->current.definition, dependencies, one)
        warn_of_dependency(c, app->id, one);
}
