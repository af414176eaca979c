// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/prepull.h"

#include "base/log.h"
#include "marathon/apps/former.h"
#include "marathon/apps/image_volumes.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/holding.h"
#include "marathon/instances/queue.h"
#include "marathon/placement/placing.h"
#include "marathon/scheduler/launch.h"
#include "model/resources.h"

#define TASK_CPUS 0.01

enum {
    TASK_MEM_MB = 16,
    OWN_NODE_MS = 3000,  // then any node may check the image
    ANY_NODE_MS = 20000, // then the cluster is full, and only the old instance can make room
};

// Returns whether the definition of that time and configuration has the current one's image.
static bool has_next_image(const struct app *app, int64_t time, int64_t configured_at)
{
    const Marathon__Container *next = app->current.definition->container;
    const char *digest = app_digest(app, app->current.configured_at);
    if (runtime_has_tag(next))
        return digest != NULL && text_is_equal(digest, app_digest(app, configured_at));
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__App *former = app_parse(WIRE_GET(app_version_at(app, time), text), arena);
    return text_is_equal(WIRE_GET(WIRE_GET(WIRE_GET(former, container), docker), image),
                         next->docker->image);
}

// Returns a running instance that is outdated, or one that is not, or NULL.
static const struct instance *find_running(const struct app *app, bool is_outdated)
{
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (i->state == INSTANCE_RUNNING && !i->is_stopping &&
            instance_is_outdated(i) == is_outdated)
            return i;
    return NULL;
}

// Returns whether the update would stop an instance for an unknown image. A good instance that is
// just restarting counts too.
static bool needs_pull(const struct app *app)
{
    const struct version *next = &app->current;
    bool starts_first = next->spec.maximum_over > 0 && next->spec.minimum_health >= 1;
    if (deployed(app)->plan != PLAN_RESTART || !runtime_is_oci(next->definition->container) ||
        next->spec.is_daemon || next->spec.instances == 0 ||
        (starts_first && !app_lacks_extra_gpus(app) && !deployed(app)->reuses_gpus))
        return false;
    if (deployed(app)->pulled == next->configured_at || find_running(app, false) != NULL)
        return false; // the new image works
    const struct instance *old = find_running(app, true);
    const struct former *former = deployed(app)->former;
    if (old != NULL)
        return !has_next_image(app, old->version, old->configured_at);
    return former_kept(app) > 0 &&
           !has_next_image(app, former->version.time, former->version.configured_at);
}

static bool is_pulling(const struct app *app)
{
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (i->only_pulls && i->is_stopping && !i->is_killing && !instance_is_outdated(i))
            return true;
    return false;
}

// ---- lookups ----

static bool has_open_lookup(const struct app *app)
{
    const struct tag_lookup *lookup = &deployed(app)->lookup;
    return lookup->configured_at > app->current.configured_at && lookup->failure == NULL &&
           !app->is_removed && app_digest(app, lookup->configured_at) == NULL;
}

static bool needs_lookup_task(const struct app *app)
{
    return has_open_lookup(app) && !deployed(app)->lookup.is_launched;
}

static bool is_looking_up(const struct instance *i)
{
    return i->configured_at == deployed(i->app)->lookup.configured_at && has_open_lookup(i->app);
}

bool prepull_has_lookup(const struct app *app, const char *image)
{
    const struct tag_lookup *lookup = &deployed(app)->lookup;
    return lookup->configured_at > app->current.configured_at &&
           (image == NULL ? lookup->image == NULL : text_is_equal(image, lookup->image));
}

void prepull_look_up(struct app *app, const char *image)
{
    struct tag_lookup *lookup = &deployed(app)->lookup;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (is_looking_up(i) && prepull_has_lookup(app, image))
            return;
    mem_free(lookup->image);
    mem_free(lookup->failure);
    *lookup = (struct tag_lookup){.configured_at = marathon_next_version(app->marathon),
                                  .image = mem_strdup(image)};
    marathon_keep(app->marathon, &stored_newest, "");
    app_reset_delay(
        app); // a delayed app gets no offers, and the push may be the fix of its crashes
    app_touch(app);
}

// Returns whether the app must stay in the queue for the task of a lookup.
static bool settle_lookup(struct app *app)
{
    struct marathon *m = app->marathon;
    if (has_open_lookup(app)) { // its task may have gone with its node
        deployed(app)->lookup.is_launched = false;
        LIST_FOREACH (&app->instances, struct instance, in_app, i)
            deployed(app)->lookup.is_launched |= is_looking_up(i);
    }
    if (!needs_lookup_task(app))
        return false;
    if (marathon_now_ms(m) - deployed(app)->lookup.configured_at >= ANY_NODE_MS) {
        deployed(app)->lookup.failure =
            mem_strdup("No node could take the task that asks the registry");
        return false;
    }
    app_wake(app, m->now.mono + NS_PER_S);
    queue_enter(app);
    return true;
}

// ---- settling ----

static int64_t find_waited_ms(const struct app *app)
{
    return marathon_now_ms(app->marathon) - app->waiting_since;
}

// Keeps the app in the queue, although no instance waits. Returns false if that has taken too long.
static bool await_offer(struct app *app)
{
    queue_enter(app);
    if (find_waited_ms(app) < ANY_NODE_MS || app->scheduled_count > 0)
        return true;
    log_info("App %s is updated without a check of its image, since no node has room", app->id);
    deployed(app)->pulled = app->current.configured_at;
    queue_leave(app);
    return false;
}

bool prepull_settle(struct app *app)
{
    struct marathon *m = app->marathon;
    if (app->scheduled_count > 0)
        image_volumes_add(app);
    if (app->stopping_count > 0) {
        LIST_FOREACH (&app->instances, struct instance, in_app, i)
            if (i->only_pulls && i->is_stopping && !is_looking_up(i) &&
                (deployed(app)->plan != PLAN_RESTART || instance_is_outdated(i)))
                instance_kill(m, i, true);
        if (is_pulling(app))
            return true;
    }
    bool is_due = needs_pull(app), awaits_lookup = settle_lookup(app);
    if (is_due && !app_is_delayed(app)) { // the end of a delay touches the app
        app_wake(app, m->now.mono + NS_PER_S);
        if (m->is_subscribed && !app_is_barred(app))
            return await_offer(app);
    }
    if (app->scheduled_count == 0 && !awaits_lookup)
        queue_leave(app);
    return is_due;
}

// ---- the task ----

// An agent of release 0.6.0 ignores `only_pulls`, so the task has no program, checks or names.
void prepull_complete_task(const struct launch *launch, Mesos__V1__TaskInfo *task)
{
    struct instance *i = launch->instance;
    const struct app *app = i->app;
    i->only_pulls =
        i->is_stopping || (launch->version == &app->current && image_volumes_are_unknown(app));
    if (!i->only_pulls)
        return;
    WIRE_SET(task->container->oci, only_pulls, true);
    WIRE_SET(task->command, shell, false);
    task->command->value = TEXT("true");
    WIRE_CLEAR(task->command, arguments);
    WIRE_CLEAR(task->command, uris);
    task->health_check = NULL;
    task->check = NULL;
    WIRE_FOREACH (task->container, network_infos, network)
        WIRE_CLEAR(network, groups);
}

const char *prepull_find_agent(struct placing *p)
{
    const struct deployed *own = deployed(p->app);
    int64_t until = own->pulled_at + OWN_NODE_MS * NS_PER_MS;
    if (own->pulled_on == NULL || p->marathon->now.mono >= until)
        return NULL;
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o)
        if (strcmp(o->offer->agent_id->value, own->pulled_on) == 0)
            return placing_may_take(p, o) && placing_look(p, o) == WHY_NOT ? own->pulled_on : NULL;
    app_wake(p->app, until);
    return own->pulled_on;
}

// For a lookup, the agent may not fall back on its own copy of the image.
static void define_task(const struct app *of, int64_t configured_at, struct version *ret_version)
{
    const struct version *next = &of->current;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__App *app = next->definition;
    Marathon__Network network = MARATHON__NETWORK__INIT;
    network.mode = TEXT(next->spec.mode == NETWORK_BRIDGE ? "container/bridge" : "host");
    Marathon__Container container = MARATHON__CONTAINER__INIT;
    container.runtime = app->container->runtime;
    Marathon__Docker docker = *app->container->docker;
    if (configured_at != next->configured_at)
        WIRE_SET(&docker, force_pull_image, true);
    if (configured_at != next->configured_at && deployed(of)->lookup.image != NULL)
        docker.image = deployed(of)->lookup.image;
    container.docker = &docker;
    Marathon__App task = MARATHON__APP__INIT;
    task.id = app->id;
    task.user = app->user;
    task.role = app->role;
    task.upgrade_strategy = app->upgrade_strategy;
    task.unreachable_strategy = app->unreachable_strategy;
    task.container = &container;
    task.networks = (Marathon__Network *[]){&network};
    task.n_networks = 1;
    WIRE_SET(&task, cpus, TASK_CPUS);
    WIRE_SET(&task, mem, TASK_MEM_MB);
    WIRE_SHARE(&task, constraints, app, constraints);
    WIRE_SHARE(&task, secrets, app, secrets); // for `pullConfig`
    if (definition_maker(app) != NULL)
        maker_set(arena, &task.labels, &task.n_labels, definition_maker(app));
    *ret_version = (struct version){.time = next->time, .configured_at = configured_at};
    version_define(ret_version, &task);
}

static struct offer *choose_offer(struct placing *p, const char *agent_id)
{
    LIST_FOREACH (offers_of_round(p->marathon), struct offer, link, o)
        if (strcmp(o->offer->agent_id->value, agent_id) == 0 && placing_may_take(p, o) &&
            placing_look(p, o) == WHY_NOT)
            return o;
    return find_waited_ms(p->app) >= OWN_NODE_MS ? placing_choose(p) : NULL;
}

static bool launch(struct placing *p, struct offer *o)
{
    struct instance *i = instance_add(p->app);
    i->only_pulls = i->is_stopping = true;
    p->app->stopping_count++;
    AUTO_RESOURCES struct resources *found = placing_take(p, i, o);
    if (found == NULL) {
        instance_remove(p->marathon, i);
        return false;
    }
    size_t at = o->task_count;
    placing_start(p, i, o, found);
    // Copy the task, since it points into a version that is freed before the offer is accepted.
    if (at < o->task_count)
        o->tasks[at] = WIRE_COPY(o->arena, Mesos__V1__TaskInfo, o->tasks[at]);
    return true;
}

// `old` is the instance whose node is preferred, or NULL. Returns whether the task was launched.
static bool place(struct app *app, int64_t configured_at, const struct instance *old)
{
    struct version version;
    struct placing p;
    define_task(app, configured_at, &version);
    placing_begin(&p, app, &version);
    struct offer *o = old != NULL ? choose_offer(&p, old->agent_id) : placing_choose(&p);
    bool is_launched = o != NULL && launch(&p, o);
    placing_end(&p);
    version_clear(&version);
    return is_launched;
}

void prepull_place(struct app *app)
{
    struct tag_lookup *lookup = &deployed(app)->lookup;
    if (needs_pull(app) && !is_pulling(app))
        place(app, app->current.configured_at, find_running(app, true));
    // No lookup while a one-time step runs: a second instance would make it kill its task.
    if (needs_lookup_task(app) && !(app_runs_once(app) && app->instance_count > 0))
        lookup->is_launched = place(app, lookup->configured_at, NULL);
}
