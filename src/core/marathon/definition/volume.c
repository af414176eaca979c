// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/volume.h"

#include <string.h>

#include "base/text.h"
#include "marathon/definition/constraint.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/secret.h"
#include "model/volume_path.h"
#include "wire/wire.h"

#define SOURCE(NAME) MESOS__V1__VOLUME__SOURCE__TYPE__##NAME

bool volumes_have_persistent(const Marathon__App *app)
{
    bool is_found = false;
    WIRE_FOREACH (app->container, volumes, one)
        is_found = is_found || one->persistent != NULL;
    WIRE_FOREACH (app, volumes, one)
        is_found = is_found || one->persistent != NULL;
    return is_found;
}

bool volume_name_is_valid(const char *name)
{
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");
    return size > 0 && size <= 100 && name[size] == '\0' && strchr("_.-", name[0]) == NULL;
}

bool volumes_bind_to_node(const Marathon__App *app)
{
    WIRE_FOREACH (app->container, volumes, one)
        if (one->volume != NULL)
            return true;
    return volumes_have_persistent(app);
}

bool volumes_stay(const Marathon__App *app)
{
    WIRE_FOREACH (app->container, volumes, one)
        if (one->external != NULL)
            return true;
    return volumes_bind_to_node(app);
}

// A path of the host may be on a shared file system. A relative path is in the sandbox.
static bool writes_to_volume(const Marathon__App *definition)
{
    WIRE_FOREACH (definition->container, volumes, one)
        if (one->host_path != NULL && one->host_path[0] == '/' && !text_is_equal(one->mode, "RO"))
            return true;
    WIRE_FOREACH (definition, volumes, one)
        if (one->host != NULL)
            return true;
    const Marathon__Docker *docker = WIRE_GET(definition->container, docker);
    WIRE_FOREACH (docker, parameters, one)
        if (text_starts_with(one->key, "volume") || text_is_equal(one->key, "mount"))
            return true;
    return false;
}

bool volumes_have_state(const Marathon__App *app)
{
    return volumes_stay(app) || writes_to_volume(app);
}

// Returns the name in the sandbox for a persistent volume at an absolute path, or NULL if the entry
// is something else. Stored volumes are found by this name, so the rule must never change.
static char *name_in_sandbox(struct arena *arena, const Marathon__Volume *volume)
{
    char *path = volume_path_clean(arena, volume->container_path);
    if (volume->persistent == NULL || path[0] != '/' || path[1] == '\0')
        return NULL;
    if (volume->host_path != NULL)
        return strchr(volume->host_path, '/') == NULL ? volume->host_path : NULL;
    for (char *at = path; (at = strchr(at, '/')) != NULL;)
        *at = '-';
    return arena_printf(arena, "volume%s", path);
}

// A persistent volume at an absolute path becomes Marathon's two entries: the volume in the
// sandbox, and a mount of it. The mounts come last, so that errors name the entries as they were
// given.
static void split_absolute(struct arena *arena, Marathon__Container *container)
{
    size_t count = WIRE_GET(container, n_volumes);
    for (size_t i = 0; i < count && i < VOLUMES_MAX; i++) {
        Marathon__Volume *volume = container->volumes[i];
        char *name = name_in_sandbox(arena, volume);
        if (name == NULL)
            continue;
        Marathon__Volume *mount = WIRE_NEW(arena, Marathon__Volume, marathon__volume);
        mount->container_path = volume->container_path;
        mount->host_path = name;
        mount->mode = volume->mode;
        volume->container_path = name;
        volume->host_path = NULL;
        WIRE_RESERVE(arena, container, volumes, 1);
        WIRE_PUSH(container, volumes, mount);
    }
}

// Instances return to their volumes and published ports. So the old instance must end before the
// new instance starts. An unreachable instance with volumes is not replaced.
void volumes_fit(struct arena *arena, Marathon__App *app)
{
    Marathon__Upgrade *upgrade = app->upgrade_strategy;
    bool ends_first = volumes_stay(app) || rollout_is_sticky(app) ||
                      (app->sticky == NULL && runtime_publishes(app->container));
    WIRE_FOREACH (app->container, volumes, one)
        if (one->secret != NULL)
            *one = (Marathon__Volume){.base = one->base,
                                      .container_path = one->container_path,
                                      .secret = one->secret,
                                      .file_mode = one->file_mode,
                                      .has_directory = one->directory,
                                      .directory = one->directory,
                                      .has_copied = one->copied,
                                      .copied = one->copied};
        else if (one->mode == NULL)
            one->mode = TEXT("RW");
    WIRE_FOREACH (app->container, volumes, one)
        one->has_size &= one->volume != NULL || one->tmpfs;
    split_absolute(arena, app->container);
    if (!upgrade->has_minimum_health_capacity && ends_first)
        WIRE_SET(upgrade, minimum_health_capacity, 0.5);
    if (!upgrade->has_maximum_over_capacity && ends_first)
        WIRE_SET(upgrade, maximum_over_capacity, 0);
    if (app->unreachable_strategy == NULL &&
        (volumes_bind_to_node(app) || app->run_once != NULL || app->schedule != NULL)) {
        app->unreachable_strategy = WIRE_NEW(arena, Marathon__Unreachable, marathon__unreachable);
        app->unreachable_strategy->disabled = TEXT("disabled");
    }
}

// ---- checks ----

void volume_check_persistent(struct problems *p, const Marathon__Persistent *persistent,
                             const struct place *at)
{
    const struct place *place = PLACE(at, "persistent");
    if (persistent->has_max_size && strcmp(persistent->type, "mount") != 0)
        problem_add_member(p, place, "maxSize", "is for disks of type mount, which are used whole");
    if (persistent->has_max_size && persistent->max_size < persistent->size)
        problem_add_member(p, place, "maxSize", "must not be less than 'size'");
    if (persistent->n_constraints > 0 && strcmp(persistent->type, "root") == 0)
        problem_add_member(p, place, "constraints", "are for disks of type path and mount");
    WIRE_FOREACH (persistent, constraints, one) {
        struct constraint c;
        if (constraint_read(one, &c, NULL) == 0 &&
            (strcmp(c.field, "path") != 0 ||
             (c.op != CONSTRAINT_LIKE && c.op != CONSTRAINT_UNLIKE && c.op != CONSTRAINT_IS)))
            problem_add(p, PLACE_ITEM(place, "constraints", one_index),
                        "must be [\"path\", \"LIKE\", ...], or with UNLIKE or IS");
    }
}

static void check_persistent(struct problems *p, const Marathon__Volume *volume,
                             const struct place *at)
{
    const char *path = volume->container_path;
    if (strchr(path, '/') != NULL || path[0] == '\0' || strcmp(path, ".") == 0 ||
        strcmp(path, "..") == 0)
        problem_add_member(p, at, "containerPath",
                           "of a persistent volume is the absolute path at which the program "
                           "writes, or a name without '/' for a directory in the sandbox");
    if (!text_is_equal(volume->mode, "RW"))
        problem_add_member(p, at, "mode", "must be RW for a persistent volume");
    volume_check_persistent(p, volume->persistent, at);
}

static char *driver_of(const Marathon__External *external)
{
    return doc_filled(definition_find_text(external->options, external->n_options, "dvdi/driver"));
}

static bool has_parent_step(const char *path)
{
    return strcmp(path, "..") == 0 || text_starts_with(path, "../") ||
           text_ends_with(path, "/..") || strstr(path, "/../") != NULL;
}

static void check_volume(struct problems *p, const Marathon__App *app,
                         const Marathon__Volume *volume, const struct place *at)
{
    const Marathon__External *external = volume->external;
    int count = (volume->host_path != NULL) + (volume->persistent != NULL) + (external != NULL) +
                (volume->volume != NULL) + (volume->tmpfs != 0);
    if (volume->volume != NULL && !volume_name_is_valid(volume->volume))
        problem_add_member(p, at, "volume", VOLUME_NAME_RULE);
    if (volume->volume != NULL && has_parent_step(volume->container_path))
        problem_add_member(p, at, "containerPath", "of a named volume must not have '..' in it");
    if (volume->secret != NULL && definition_is_docker(app))
        problem_add_member(p, at, "secret",
                           "as a file is for containers of type MESOS; variables of the "
                           "environment can have secrets in both");
    if (count == 0 && volume->secret == NULL)
        problem_add_member(p, at, "hostPath", "error.path.missing");
    if (count > 1)
        problem_add(p, at, "must have one of %s'hostPath', 'persistent' and 'external'",
                    volume->tmpfs            ? "'tmpfs', 'volume', "
                    : volume->volume != NULL ? "'volume', "
                                             : "");
    if (volume->persistent != NULL)
        check_persistent(p, volume, at);
    if (external != NULL && driver_of(external) == NULL)
        problem_add_member(p, at, "external/options", "must name the driver, as \"dvdi/driver\"");
    if (external != NULL && !external->shared && app->instances > 1)
        problem_add_member(p, at, "external",
                           "is for one instance, unless the volume is 'shared': %lld are asked for",
                           (long long)app->instances);
}

void volumes_check_residence(struct problems *p, const Marathon__App *app, const struct place *at)
{
    bool is_pod = definition_is_pod(app), takes_unreserved = app->n_accepted_resource_roles == 0;
    const struct place *scheduling = is_pod ? PLACE(at, "scheduling") : at;
    WIRE_FOREACH (app, accepted_resource_roles, one)
        takes_unreserved = takes_unreserved || strcmp(one, "*") == 0;
    if (strcmp(app->role, "*") == 0)
        problem_add_member(p, at, "role",
                           "must not be '*' with persistent volumes, which are reserved for it: "
                           "start mesos-marathon with --mesos_role");
    if (!takes_unreserved)
        problem_add_member(p, is_pod ? PLACE(scheduling, "placement") : at, "acceptedResourceRoles",
                           "must have '*' with persistent volumes, for which unreserved resources "
                           "are reserved");
    if (app->unreachable_strategy->disabled == NULL)
        problem_add_member(p, scheduling, "unreachableStrategy",
                           "must be \"disabled\" with persistent volumes");
    if (app->upgrade_strategy->maximum_over_capacity != 0)
        problem_add_member(p, scheduling, is_pod ? "upgrade" : "upgradeStrategy",
                           "must have a maximumOverCapacity of 0 with persistent volumes");
}

void volumes_check(struct problems *p, const Marathon__App *app, const struct place *at)
{
    if (WIRE_GET(app->container, n_volumes) > VOLUMES_MAX) {
        problem_add_member(p, at, "container/volumes", "must not have more than %d volumes",
                           VOLUMES_MAX);
        return;
    }
    WIRE_FOREACH (app->container, volumes, one) {
        const struct place *item = PLACE_ITEM(at, "container/volumes", one_index);
        check_volume(p, app, one, item);
        bool has_target = false;
        for (size_t i = 0; i < one_index; i++) {
            const Marathon__Volume *other = app->container->volumes[i];
            if (strcmp(other->container_path, one->container_path) != 0)
                continue;
            has_target = one->copied && other->sub_path != NULL;
            if (!has_target)
                problem_add_member(p, item, "containerPath", "'%s' is there twice",
                                   one->container_path);
        }
        if (one->copied && (!has_target || !one->directory))
            problem_add_member(p, item, "copied",
                               "is for a 'directory', after a 'volume' with a 'subPath' at the "
                               "same path");
    }
    if (volumes_have_persistent(app))
        volumes_check_residence(p, app, at);
}

// ---- messages ----

static void add_option(Mesos__V1__Parameters *to, char *key, char *value, struct arena *arena)
{
    Mesos__V1__Parameter *option = WIRE_NEW(arena, Mesos__V1__Parameter, mesos__v1__parameter);
    option->key = key;
    option->value = value;
    WIRE_PUSH(to, parameter, option);
}

// The option "dvdi/driver" names the driver. All other options go to the driver, without "dvdi/".
static Mesos__V1__Volume__Source *make_external(const Marathon__External *external,
                                                struct arena *arena)
{
    static const char prefix[] = "dvdi/";
    Mesos__V1__Volume__Source *source =
        WIRE_NEW(arena, Mesos__V1__Volume__Source, mesos__v1__volume__source);
    Mesos__V1__Volume__Source__DockerVolume *volume = WIRE_NEW(
        arena, Mesos__V1__Volume__Source__DockerVolume, mesos__v1__volume__source__docker_volume);
    source->has_type = true;
    source->type = SOURCE(DOCKER_VOLUME);
    source->docker_volume = volume;
    volume->name = external->name;
    volume->driver = driver_of(external);
    Mesos__V1__Parameters *options = volume->driver_options =
        WIRE_NEW(arena, Mesos__V1__Parameters, mesos__v1__parameters);
    WIRE_RESERVE(arena, options, parameter, external->n_options + 1);
    if (external->has_size)
        add_option(options, TEXT("size"), arena_printf(arena, "%lld", (long long)external->size),
                   arena);
    WIRE_FOREACH (external, options, one)
        if (strcmp(one->key, "dvdi/driver") != 0)
            add_option(options,
                       one->key + (text_starts_with(one->key, prefix) ? strlen(prefix) : 0),
                       one->value, arena);
    return source;
}

static Mesos__V1__Volume *make_volume(const Marathon__App *app, const Marathon__Volume *one,
                                      struct arena *arena)
{
    Mesos__V1__Volume *volume = WIRE_NEW(arena, Mesos__V1__Volume, mesos__v1__volume);
    volume->container_path = one->container_path;
    volume->mode =
        text_is_equal(one->mode, "RW") ? MESOS__V1__VOLUME__MODE__RW : MESOS__V1__VOLUME__MODE__RO;
    if (one->secret != NULL) {
        volume->source = WIRE_NEW(arena, Mesos__V1__Volume__Source, mesos__v1__volume__source);
        volume->source->has_type = true;
        volume->source->type = SOURCE(SECRET);
        volume->source->secret = secret_make(app, one->secret, arena);
    } else if (one->volume != NULL) {
        volume->source = WIRE_NEW(arena, Mesos__V1__Volume__Source, mesos__v1__volume__source);
        WIRE_SET(volume->source, type, SOURCE(NAMED_VOLUME));
        volume->source->named_volume = WIRE_NEW(arena, Mesos__V1__Volume__Source__NamedVolume,
                                                mesos__v1__volume__source__named_volume);
        volume->source->named_volume->persistence_id = one->volume;
        volume->source->named_volume->sub_path = one->sub_path;
        if (one->no_copy)
            WIRE_SET(volume->source->named_volume, no_copy, true);
    } else if (one->external != NULL) {
        volume->source = make_external(one->external, arena);
    } else {
        volume->host_path = one->host_path;
    }
    return volume;
}

void volumes_add(Mesos__V1__ContainerInfo *container, const Marathon__App *app, struct arena *arena)
{
    WIRE_RESERVE(arena, container, volumes, WIRE_GET(app->container, n_volumes));
    WIRE_FOREACH (app->container, volumes, one)
        if (one->persistent == NULL && !one->tmpfs)
            WIRE_PUSH(container, volumes, make_volume(app, one, arena));
}
