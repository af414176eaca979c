// SPDX-License-Identifier: Apache-2.0
//
// Converts a pod between the API's form and the stored form.

#include "marathon/definition/pod.h"
#include "marathon/definition/volume.h"
#include "model/value.h"

struct pod_amounts pod_amounts_of(const Marathon__PodContainer *container)
{
    return (struct pod_amounts){
        .cpus = scalar_from_double(container->resources->cpus),
        .mem = scalar_from_double(container->resources->mem),
        .disk = scalar_from_double(container->resources->disk),
        .gpus = scalar_from_double((double)container->resources->gpus),
    };
}

const char *pod_volume_path(struct arena *arena, const char *name)
{
    return arena_printf(arena, "volumes/%s", name);
}

// ---- the two forms ----

// The fields that both forms have, by their names in an App and in a Pod.
#define SHARED_FIELDS(VALUE, LIST)                                                                 \
    VALUE(id, id);                                                                                 \
    LIST(labels, labels);                                                                          \
    VALUE(user, user);                                                                             \
    LIST(env, environment);                                                                        \
    LIST(containers, containers);                                                                  \
    LIST(secrets, secrets);                                                                        \
    LIST(volumes, volumes);                                                                        \
    LIST(networks, networks);                                                                      \
    VALUE(executor_resources, executor_resources);                                                 \
    VALUE(role, role);                                                                             \
    VALUE(has_legacy_shared_cgroups, has_legacy_shared_cgroups);                                   \
    VALUE(legacy_shared_cgroups, legacy_shared_cgroups);                                           \
    VALUE(linux_info, linux_info);                                                                 \
    VALUE(instances, scaling->instances);                                                          \
    VALUE(backoff_seconds, scheduling->backoff->backoff);                                          \
    VALUE(backoff_factor, scheduling->backoff->backoff_factor);                                    \
    VALUE(max_launch_delay_seconds, scheduling->backoff->max_launch_delay);                        \
    VALUE(kill_selection, scheduling->kill_selection);                                             \
    VALUE(unreachable_strategy, scheduling->unreachable_strategy)

#define VALUE_TO_APP(own, other) app->own = pod->other
#define LIST_TO_APP(own, other) WIRE_SHARE(app, own, pod, other)
#define VALUE_TO_POD(own, other) pod->other = app->own
#define LIST_TO_POD(own, other) WIRE_SHARE(pod, other, app, own)

static Marathon__Constraint *keep_constraint(struct arena *arena,
                                             const Marathon__PodConstraint *from)
{
    Marathon__Constraint *constraint = WIRE_NEW(arena, Marathon__Constraint, marathon__constraint);
    char *words[] = {from->field_name, from->op, from->value};
    constraint->words = arena_dup(arena, words, sizeof(words));
    constraint->n_words = from->value != NULL ? 3 : 2;
    return constraint;
}

void pod_check_constraint(struct problems *p, void *slot, const struct place *at)
{
    Marathon__Constraint *constraint = keep_constraint(p->arena, *(Marathon__PodConstraint **)slot);
    constraint_check(p, &constraint, at);
}

// Completes the pod, and converts it. Of an App's fields, only those that a pod has are set.
static Marathon__App *keep(struct arena *arena, Marathon__Pod *pod)
{
    Marathon__App *app = WIRE_NEW(arena, Marathon__App, marathon__app);
    shape_complete(arena, &shape_pod, pod);
    SHARED_FIELDS(VALUE_TO_APP, LIST_TO_APP);
    app->has_instances = app->has_backoff_factor = true;
    app->has_backoff_seconds = app->has_max_launch_delay_seconds = true;
    const Marathon__PodUpgrade *upgrade = pod->scheduling->upgrade;
    app->upgrade_strategy = WIRE_NEW(arena, Marathon__Upgrade, marathon__upgrade);
    WIRE_SET(app->upgrade_strategy, minimum_health_capacity, upgrade->minimum_health_capacity);
    WIRE_SET(app->upgrade_strategy, maximum_over_capacity, upgrade->maximum_over_capacity);
    const Marathon__Placement *placement = pod->scheduling->placement;
    if (placement == NULL)
        return app;
    WIRE_SHARE(app, accepted_resource_roles, placement, accepted_resource_roles);
    if (placement->n_constraints > 0)
        WIRE_RESERVE(arena, app, constraints, placement->n_constraints);
    WIRE_FOREACH (placement, constraints, one)
        WIRE_PUSH(app, constraints, keep_constraint(arena, one));
    return app;
}

static Marathon__Placement *show_placement(struct arena *arena, const Marathon__App *app)
{
    Marathon__Placement *placement = WIRE_NEW(arena, Marathon__Placement, marathon__placement);
    WIRE_SHARE(placement, accepted_resource_roles, app, accepted_resource_roles);
    if (app->n_constraints > 0)
        WIRE_RESERVE(arena, placement, constraints, app->n_constraints);
    WIRE_FOREACH (app, constraints, one) {
        Marathon__PodConstraint *shown =
            WIRE_NEW(arena, Marathon__PodConstraint, marathon__pod_constraint);
        shown->field_name = one->n_words > 0 ? one->words[0] : NULL;
        shown->op = one->n_words > 1 ? one->words[1] : NULL;
        shown->value = one->n_words > 2 ? one->words[2] : NULL;
        WIRE_PUSH(placement, constraints, shown);
    }
    return placement;
}

Marathon__Pod *pod_show(struct arena *arena, const Marathon__App *definition)
{
    const Marathon__App *app = definition;
    Marathon__Pod *pod = WIRE_NEW(arena, Marathon__Pod, marathon__pod);
    shape_complete(arena, &shape_pod, pod); // creates the nested messages
    SHARED_FIELDS(VALUE_TO_POD, LIST_TO_POD);
    if (app->upgrade_strategy != NULL) {
        pod->scheduling->upgrade->minimum_health_capacity =
            app->upgrade_strategy->minimum_health_capacity;
        pod->scheduling->upgrade->maximum_over_capacity =
            app->upgrade_strategy->maximum_over_capacity;
    }
    if (app->n_constraints + app->n_accepted_resource_roles > 0)
        pod->scheduling->placement = show_placement(arena, app);
    return pod;
}

Marathon__App *pod_complete(struct arena *arena, const Marathon__App *definition)
{
    return keep(arena, pod_show(arena, definition));
}

// A pod's back-off may have fractions of a second, unlike an app's.
void pod_store(struct json_writer *w, const Marathon__App *definition)
{
    Marathon__App rest = *definition;
    rest.has_backoff_seconds = rest.has_max_launch_delay_seconds = false;
    json_object_open(w);
    shape_put_members(w, &shape_app, &rest, SHAPE_STORED);
    JSON_KEY_DOUBLE(w, "backoffSeconds", definition->backoff_seconds);
    JSON_KEY_DOUBLE(w, "maxLaunchDelaySeconds", definition->max_launch_delay_seconds);
    json_object_close(w);
}

// ---- reading a pod ----

Marathon__App *pod_read(struct problems *p, const struct definition_rules *rules,
                        const struct json_tree *given, const struct definition_order *order,
                        const struct place *at)
{
    if (!problem_expect(p, at, given, JSON_TREE_OBJECT))
        return NULL;
    const char *id = definition_id(p, given, order, at);
    if (id == NULL)
        return NULL;
    Marathon__Pod *pod = shape_read(p, &shape_pod, doc_with_text(p->arena, given, "id", id), at);
    if (p->details != NULL)
        return NULL; // further checks would repeat these problems
    const Marathon__PodUpgrade *upgrade = WIRE_GET(pod->scheduling, upgrade);
    bool has_minimum = WIRE_GET(upgrade, has_minimum_health_capacity);
    bool has_maximum = WIRE_GET(upgrade, has_maximum_over_capacity);
    bool has_unreachable = WIRE_GET(pod->scheduling, unreachable_strategy) != NULL;
    Marathon__App *app = keep(p->arena, pod);
    // Persistent volumes bring the same defaults as in an app, for what the request left out.
    app->upgrade_strategy->has_minimum_health_capacity = has_minimum;
    app->upgrade_strategy->has_maximum_over_capacity = has_maximum;
    if (!has_unreachable)
        app->unreachable_strategy = NULL;
    volumes_fit(p->arena, app);
    definition_fit_networks(p->arena, rules, app);
    app = pod_complete(p->arena, app);
    pod_check(p, rules, app, at);
    return p->details == NULL ? app : NULL;
}
