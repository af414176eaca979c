// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/image_volumes.h"

#include <errno.h>
#include <string.h>

#include "base/ascii.h"
#include "base/log.h"
#include "marathon/apps/deployed.h"
#include "marathon/definition/id.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/rollout.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/volume.h"
#include "marathon/instances/digests.h"
#include "marathon/volumes/volume.h"
#include "model/project.h"
#include "model/volume_path.h"

enum { NAME_STEM_SIZE_MAX = 90 }; // with the hash, that is within the limit of a volume's name
enum { NAME_HASH_SIZE = 8 };

static bool is_mounted(struct arena *arena, const Marathon__App *app, const char *path)
{
    WIRE_FOREACH (app->container, volumes, one)
        if (volume_path_is_within(arena, path, one->container_path))
            return true;
    return false;
}

struct json_tree *image_volumes_find_unmounted(struct arena *arena, const Marathon__App *app,
                                               const char *lines)
{
    struct json_tree *paths = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    for (char *rest = arena_strdup(arena, lines); rest != NULL;) {
        const char *path = volume_path_of_image(arena, strsep(&rest, "\n"));
        if (path != NULL && !is_mounted(arena, app, path))
            json_tree_add(paths, json_tree_new(arena, JSON_TREE_TEXT, path));
    }
    return paths;
}

// A stack's services name `autoVolume` wherever it applies.
static bool is_by_default(const Marathon__App *app)
{
    return !app->has_auto_volume && !definition_is_of_stack(app);
}

static bool wants_volumes(const Marathon__App *app)
{
    return (app->auto_volume || is_by_default(app)) && runtime_is_oci(app->container);
}

static bool may_have_replicas(const Marathon__App *app)
{
    return app->instances > 1 || rollout_is_daemon(app) || app->autoscale != NULL ||
           rollout_count(app) > 0;
}

// Not for replicas, which would share the volumes, nor without a role, which volumes need.
static bool are_needed(const struct app *app)
{
    const Marathon__App *definition = app->current.definition;
    return wants_volumes(definition) && definition->instances == 1 &&
           !may_have_replicas(definition) && strcmp(app->marathon->options.role, "*") != 0;
}

bool image_volumes_are_unknown(const struct app *app)
{
    return are_needed(app) && app_find_current_volumes(app) == NULL;
}

bool image_volumes_are_missing(const struct app *app)
{
    const Marathon__App *definition = app->current.definition;
    if (!are_needed(app) || definition->container->n_volumes >= VOLUMES_MAX)
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return image_volumes_find_unmounted(arena, definition, app_find_current_volumes(app))->count >
           0;
}

// Returns "ann.shop_db-1f3a9c07" for the app /ann/shop/db. An app finds its data by this name, so
// the rule must never change. The hash is FNV-1a.
static char *make_name(struct arena *arena, const char *id, const char *user, const char *path)
{
    const char *prefix = "";
    uint32_t hash = 2166136261U;
    for (const char *at = arena_printf(arena, "%s:%s", id, path); *at != '\0'; at++)
        hash = (hash ^ (unsigned char)*at) * 16777619U;
    if (user != NULL) {
        const char *space = owner_namespace(arena, user);
        prefix = arena_printf(arena, "%s.", space);
        if (text_starts_with(id, arena_printf(arena, "/%s/", space)))
            id += 1 + strlen(space);
    }
    char *words = id_join(arena, id, '_');
    for (char *dot = words; (dot = strchr(dot, '.')) != NULL;)
        *dot = '-'; // the part before a dot would name an owner
    return arena_printf(arena, "%.*s-%08x", NAME_STEM_SIZE_MAX,
                        arena_printf(arena, "%s%s", prefix, words), hash);
}

// The app gets the strategies of an app with a volume, so that no two tasks have it at once.
static void add_volume(struct arena *arena, Marathon__App *app, const char *path, const char *name)
{
    if (is_mounted(arena, app, path) || app->container->n_volumes >= VOLUMES_MAX)
        return;
    Marathon__Volume *volume = WIRE_NEW(arena, Marathon__Volume, marathon__volume);
    volume->container_path = arena_strdup(arena, path);
    volume->volume = arena_strdup(arena, name);
    WIRE_SET(volume, of_image, true);
    WIRE_RESERVE(arena, app->container, volumes, 1);
    WIRE_PUSH(app->container, volumes, volume);
    app->upgrade_strategy->has_minimum_health_capacity = false;
    app->upgrade_strategy->has_maximum_over_capacity = false;
    app->unreachable_strategy = NULL;
    volumes_fit(arena, app);
    shape_complete(arena, &shape_app, app);
}

void image_volumes_add(struct app *app)
{
    if (!image_volumes_are_missing(app))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Marathon__App *next = definition_copy(arena, app->current.definition);
    const char *lines = app_find_current_volumes(app);
    JSON_TREE_FOREACH (image_volumes_find_unmounted(arena, next, lines), path)
        add_volume(arena, next, path->text,
                   make_name(arena, next->id, definition_user(next), path->text));
    log_info("App %s gets a named volume for each VOLUME of its image", app->id);
    deployed_define(app, next);
    marathon_keep(app->marathon, &stored_app, app->id);
}

void image_volumes_inherit(struct arena *arena, const struct app *app, Marathon__App *next)
{
    if (!wants_volumes(next) || !text_is_equal(definition_user(next), app_user(app)))
        return;
    WIRE_FOREACH (app->current.definition->container, volumes, one)
        if (one->of_image && one->volume != NULL)
            add_volume(arena, next, one->container_path, one->volume);
}

// The image's paths are not known yet, so a name with any hash counts. `stems` is a cache by user.
static bool is_name_of(struct arena *arena, struct map *stems, const char *name, const char *id,
                       const char *user)
{
    char *stem = map_get(stems, user);
    if (stem == NULL) {
        stem = make_name(arena, id, doc_filled(user), "");
        stem[strlen(stem) - NAME_HASH_SIZE] = '\0';
        map_put(stems, user, stem);
    }
    return text_starts_with(name, stem) && ascii_is_hex(name + strlen(stem), NAME_HASH_SIZE);
}

void image_volumes_find_left(const struct marathon *m, const char *id, const Marathon__App *next,
                             struct map *left)
{
    if (!wants_volumes(next))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map stems = MAP_INIT;
    MAP_FOREACH (volumes_all(m), entry) {
        const char *user = volumes_find_user(m, entry->key);
        if (text_is_equal(user, m->options.user) && is_name_of(arena, &stems, entry->key, id, ""))
            map_put(left, "", TEXT(entry->key));
        // ann's apps /db and /ann/db have the same stem.
        else if (is_name_of(arena, &stems, entry->key, id, user) &&
                 app_find(m, arena_printf(arena, "/%s%s", owner_namespace(arena, user), id)) ==
                     NULL)
            map_put(left, user, TEXT(entry->key));
    }
    map_free(&stems);
}

int image_volumes_check(const Marathon__App *next, struct error *err)
{
    WIRE_FOREACH (next->container, volumes, one)
        if (one->of_image && is_by_default(next) && may_have_replicas(next))
            return error_set(err, -EINVAL,
                             "'%s' has its image's VOLUME %s in the volume %s, which several "
                             "instances would share. To run without it, deploy the app with "
                             "'autoVolume: false'. To share it, mount it by its name",
                             next->id, one->container_path, one->volume);
    return 0;
}
