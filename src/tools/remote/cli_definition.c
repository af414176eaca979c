// SPDX-License-Identifier: Apache-2.0

#include "remote/cli_definition.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

bool cli_app_has_volumes(const struct json_tree *definition)
{
    const struct json_tree *container = json_tree_get(definition, "container");
    const struct json_tree *lists[] = {json_tree_get(container, "volumes"),
                                       json_tree_get(definition, "volumes")};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        JSON_TREE_FOREACH (lists[i], volume)
            if (json_tree_get(volume, "persistent")->type == JSON_TREE_OBJECT)
                return true;
    return false;
}

const char *cli_app_once_state(const struct json_tree *app)
{
    return json_tree_text(json_tree_get(app, "runOnceState"), "state");
}

const char *cli_app_state(const struct json_tree *app)
{
    double instances = json_tree_number(app, "instances");
    if (json_tree_has(app, "runOnceState"))
        return json_tree_number(app, "tasksRunning") > 0 ? "running" : cli_app_once_state(app);
    const struct json_tree *runs = json_tree_get(app, "scheduleState");
    if (runs->type == JSON_TREE_OBJECT && instances > 0)
        return json_tree_has(runs, "activeRun") ? "running"
               : json_tree_has(runs, "whyLate") ? "waiting"
                                                : "scheduled";
    const struct json_tree *exits = json_tree_get(app, "exitState");
    if (instances == 0 && exits->count > 0)
        return json_tree_integer(exits, "failed") > 0 ? "failed" : "exited";
    return json_tree_get(app, "deployments")->count > 0        ? "changing"
           : json_tree_number(app, "tasksUnhealthy") > 0       ? "unhealthy"
           : instances == 0                                    ? "stopped"
           : json_tree_number(app, "tasksRunning") < instances ? "starting"
                                                               : "running";
}

size_t cli_pod_count_instances(const struct json_tree *status, const char *state)
{
    size_t count = 0;
    JSON_TREE_FOREACH (json_tree_get(status, "instances"), one)
        count += strcmp(json_tree_text(one, "status"), state) == 0;
    return count;
}

double cli_pod_wanted(const struct json_tree *status)
{
    const struct json_tree *spec = json_tree_get(status, "spec");
    return json_tree_number(json_tree_get(spec, "scaling"), "instances");
}

const char *cli_pod_state(const struct json_tree *status)
{
    // An update that is stuck has all its old instances, and a new one beside them.
    double count = (double)json_tree_get(status, "instances")->count;
    if (count > cli_pod_wanted(status) && cli_pod_count_instances(status, "DEGRADED") == 0)
        return "changing";
    return cli_pod_count_instances(status, "TERMINAL") > 0   ? "changing"
           : cli_pod_count_instances(status, "DEGRADED") > 0 ? "unhealthy"
           : cli_pod_wanted(status) == 0                     ? "stopped"
           : (double)cli_pod_count_instances(status, "STABLE") < cli_pod_wanted(status) ? "starting"
                                                                                        : "running";
}

void cli_pod_set_instances(struct cli *cli, struct json_tree *pod, uint64_t instances)
{
    struct json_tree *scaling = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(scaling, "kind", json_tree_new(cli->arena, JSON_TREE_TEXT, "fixed"));
    json_tree_set(scaling, "instances",
                  json_tree_new_integer(cli->arena, (int64_t)(instances & INT64_MAX)));
    json_tree_set(pod, "scaling", scaling);
}

int cli_run_add_variable(struct arena *arena, struct json_tree *env, const char *text,
                         struct error *err)
{
    char *name = arena_strndup(arena, text, strcspn(text, "="));
    const char *value = strchr(text, '=') != NULL ? strchr(text, '=') + 1 : getenv(name);
    if (name[0] == '\0' || value == NULL)
        return error_set(err, CLI_ERROR_USAGE, "--env: '%s' is no NAME=VALUE, and no variable",
                         text);
    json_tree_set(env, name, json_tree_new(arena, JSON_TREE_TEXT, value));
    return 0;
}

int cli_run_add_volume(struct arena *arena, struct json_tree *run, const char *text, bool has_image,
                       struct error *err)
{
    char *mode = arena_strdup(arena, text);
    const char *name = strsep(&mode, ":"), *path = strsep(&mode, ":");
    bool is_directory = has_image && name != NULL && name[0] == '/';
    if (name == NULL || name[0] == '\0' || (strchr(name, '/') != NULL && !is_directory) ||
        path == NULL || path[0] == '\0' ||
        (mode != NULL && strcmp(mode, "ro") != 0 && strcmp(mode, "rw") != 0))
        return error_set(err, CLI_ERROR_USAGE,
                         "--volume: '%s' is nothing like results:data or results:/data:ro. The "
                         "first part is a volume's name, and no directory. Only --image can mount "
                         "a directory, by its absolute path",
                         text);
    if (!json_tree_has(run, "volumes"))
        json_tree_set(run, "volumes", json_tree_new(arena, JSON_TREE_ARRAY, NULL));
    struct json_tree *entry = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(entry, is_directory ? "hostPath" : "volume",
                  json_tree_new(arena, JSON_TREE_TEXT, name));
    json_tree_set(entry, "containerPath", json_tree_new(arena, JSON_TREE_TEXT, path));
    json_tree_set(entry, "mode",
                  json_tree_new(arena, JSON_TREE_TEXT, text_is_equal(mode, "ro") ? "RO" : "RW"));
    json_tree_add(json_tree_find(run, "volumes"), entry);
    return 0;
}
