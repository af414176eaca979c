// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/volume_warnings.h"

#include <string.h>

#include "base/codes.h"
#include "base/text.h"
#include "marathon/apps/image_volumes.h"
#include "model/volume_path.h"

// ---- a path in the sandbox, without a volume behind it ----

// Returns whether another volume or a fetched file is at this path in the sandbox.
static bool is_provided(struct arena *arena, const Marathon__App *app, const char *path)
{
    WIRE_FOREACH (app->container, volumes, one)
        if (one->container_path[0] != '/' &&
            volume_path_is_within(arena, path, one->container_path))
            return true;
    WIRE_FOREACH (app, fetch, one) {
        const char *slash = strrchr(one->uri, '/');
        const char *name = slash != NULL ? slash + 1 : one->uri;
        if (volume_path_is_within(arena, path, one->dest_path != NULL ? one->dest_path : name))
            return true;
    }
    return false;
}

static void warn_of_relative(struct rest_call *c, const Marathon__App *app,
                             const Marathon__Volume *volume)
{
    const char *host = volume->host_path, *inner = volume->container_path;
    if (inner[0] != '/')
        rest_warn(c,
                  "%s: no task starts with the volume at '%.200s': a relative hostPath, '%.200s', "
                  "needs an absolute containerPath",
                  app->id, inner, host);
    else if (text_is_equal(volume->mode, "RW") && !volume_path_is_temporary(c->arena, inner) &&
             !is_provided(c->arena, app, host))
        rest_warn_of(
            c, CODE_LOSES_DATA,
            "%s: the volume at '%.200s' loses its data at each restart, because the relative "
            "hostPath '%.200s' is in the task's sandbox. To keep data, write the entry "
            "{volume: NAME, containerPath: %.200s}",
            app->id, inner, host, inner);
}

// ---- an image's VOLUME without a mount ----

void warn_of_image_volumes(struct rest_call *c, const Marathon__App *app, const char *lines)
{
    if (app->run_once != NULL || app->schedule != NULL)
        return; // a step often has the image of a database, for its client
    JSON_TREE_FOREACH (image_volumes_find_unmounted(c->arena, app, lines), path)
        rest_warn(c,
                  "%s: the data in its image's VOLUME %.200s is lost at each restart or update. To "
                  "keep future data, add that path to its 'volumes'",
                  app->id, path->text);
}

// ---- a persistent volume that an image's program does not find ----

// Returns whether the text, which may be NULL, has a path into the sandbox or the volume's name as
// a relative path.
static bool leads_to(const char *text, const char *name)
{
    if (text == NULL)
        return false;
    if (strstr(text, "MESOS_SANDBOX") != NULL || strstr(text, "/mesos/sandbox") != NULL)
        return true;
    for (const char *at = text; *at != '\0' && (at = strstr(at, name)) != NULL; at++) {
        const char *start = at - text >= 2 && text_starts_with(at - 2, "./") ? at - 2 : at;
        if ((start == text || strchr(" \n=<>'\"", start[-1]) != NULL) &&
            strchr(" \n/;'\"", at[strlen(name)]) != NULL)
            return true;
    }
    return false;
}

static bool is_used(struct arena *arena, const Marathon__App *app, const char *name)
{
    WIRE_FOREACH (app->container, volumes, one)
        if (one->host_path != NULL && volume_path_is_within(arena, one->host_path, name))
            return true;
    WIRE_FOREACH (app, args, one)
        if (leads_to(one, name))
            return true;
    // A variable that is only the name more often names a user or a database.
    WIRE_FOREACH (app, env, one)
        if (!text_is_equal(one->value->text, name) && leads_to(one->value->text, name))
            return true;
    return leads_to(app->cmd, name);
}

void warn_of_volume_paths(struct rest_call *c, const Marathon__App *app)
{
    WIRE_FOREACH (app->container, volumes, one) {
        const char *name = one->container_path;
        if (doc_filled(one->host_path) != NULL && one->host_path[0] != '/')
            warn_of_relative(c, app, one);
        if (one->persistent != NULL && app->container->docker != NULL &&
            !is_used(c->arena, app, name))
            rest_warn_of(c, CODE_LOSES_DATA,
                         "%s: the persistent volume is only at $MESOS_SANDBOX/%.200s, and what the "
                         "image's program writes elsewhere is lost at each restart. Add the volume "
                         "{\"hostPath\": \"%.200s\", \"containerPath\": \"/WHERE/IT/WRITES\"}",
                         app->id, name, name);
    }
}
