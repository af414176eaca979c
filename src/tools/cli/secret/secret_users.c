// SPDX-License-Identifier: Apache-2.0
//
// Finds the apps, pods and cron jobs that use a stored secret, in mesos-marathon's lists.

#include <string.h>

#include "base/mem.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/secret/cli_secret.h"

// Whether an item of the list or map has `name` under `key`.
static bool has_item(const struct json_tree *items, const char *key, const char *name)
{
    JSON_TREE_FOREACH (items, one)
        if (strcmp(json_tree_text(one, key), name) == 0)
            return true;
    return false;
}

// `part` is an app, a pod, a job's run, or a container of these.
static bool gives_to_task(const struct json_tree *part, const char *name)
{
    static const char *const keys[] = {"env", "environment", "volumes", "docker", "image"};
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
        if (has_item(json_tree_get(part, keys[i]), "secret", name))
            return true;
    return false;
}

static const char *user_of(const struct json_tree *part, const char *otherwise)
{
    return json_tree_text(part, "user")[0] != '\0' ? json_tree_text(part, "user") : otherwise;
}

static bool tasks_use(const struct json_tree *definition, const char *user, const char *owner,
                      const char *name)
{
    if (json_tree_has(json_tree_get(definition, "secrets"), name))
        return false; // It is the resolver's.
    bool is_shared = gives_to_task(definition, name) ||
                     gives_to_task(json_tree_get(definition, "container"), name);
    JSON_TREE_FOREACH (json_tree_get(definition, "containers"), one)
        if (strcmp(user_of(one, user), owner) == 0 && (is_shared || gives_to_task(one, name)))
            return true;
    return is_shared && strcmp(user, owner) == 0;
}

int cli_secret_find_users(struct cli *cli, const char *owner, const char *name,
                          struct json_tree **ret_users, struct error *err)
{
    static const char *const lists[][2] = {
        {"app", "/v2/apps"}, {"pod", "/v2/pods"}, {"job", "/v1/jobs"}};
    struct arena *arena = cli->arena;
    struct json_tree *users = json_tree_new(arena, JSON_TREE_ARRAY, NULL), *json;
    int r = cli_app_ask(cli, "GET", "/v2/info", NULL, &json, err);
    if (r != 0)
        return r;
    const char *usual = json_tree_text(json_tree_get(json, "marathon_config"), "mesos_user");
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        r = cli_app_ask(cli, "GET", lists[i][1], NULL, &json, err);
        if (r != 0)
            return r;
        JSON_TREE_FOREACH (json_tree_has(json, "apps") ? json_tree_get(json, "apps") : json, one) {
            bool is_job = json_tree_has(one, "run");
            const struct json_tree *definition = is_job ? json_tree_get(one, "run") : one;
            const char *user = user_of(definition, usual);
            bool is_in_tasks = tasks_use(definition, user, owner, name);
            bool is_certificate = strcmp(user, owner) == 0 &&
                                  has_item(json_tree_get(one, "ingress"), "certificate", name);
            if (!is_in_tasks && !is_certificate)
                continue;
            struct json_tree *found = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
            json_tree_set(found, "kind", json_tree_new(arena, JSON_TREE_TEXT, lists[i][0]));
            json_tree_set(found, "id", json_tree_copy(arena, json_tree_get(one, "id")));
            json_tree_set(found, "must_restart", json_tree_new_bool(arena, is_in_tasks && !is_job));
            json_tree_add(users, found);
        }
    }
    *ret_users = users;
    return 0;
}
