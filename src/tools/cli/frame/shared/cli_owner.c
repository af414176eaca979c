// SPDX-License-Identifier: Apache-2.0

#include "cli/frame/shared/cli_owner.h"

#include <stdlib.h>
#include <string.h>

#include "env/machine.h"
#include "model/project.h"
#include "remote/cli_access.h"

int cli_project_owner(struct cli *cli, const char **ret_owner, struct error *err)
{
    const char *name = cli_flag_if_taken(cli, "project");
    if (name == NULL)
        name = getenv("MESOS_PROJECT");
    bool is_named = name != NULL && name[0] != '\0';
    if (is_named && project_check_name(name, err) < 0)
        return CLI_ERROR_USAGE;
    *ret_owner = is_named ? project_to_owner(cli->arena, name) : NULL;
    return 0;
}

int cli_named_owner(struct cli *cli, const char **ret_owner, struct error *err)
{
    *ret_owner = cli_flag_value(cli, "user");
    if (*ret_owner != NULL && cli_has_flag(cli, "project"))
        return error_set(err, CLI_ERROR_USAGE, "Give either --user or --project");
    return *ret_owner != NULL ? 0 : cli_project_owner(cli, ret_owner, err);
}

// Leaves *ret_owner as it is if the caller has no `user`.
static int ask_for_own_user(struct cli *cli, const char **ret_owner, struct error *err)
{
    struct json_tree *who;
    if (!cli_knows_master(cli))
        return 0;
    int r = cli_access_ask(cli, "GET", "/meseta/whoami", NULL, &who, err);
    if (r != 0)
        return cli->status == 404 ? 0 : r; // an open cluster lacks the route
    if (json_tree_text(who, "user")[0] != '\0')
        *ret_owner = json_tree_text(who, "user");
    return 0;
}

int cli_owner(struct cli *cli, const char **ret_owner, struct error *err)
{
    int r = cli_project_owner(cli, ret_owner, err);
    return r < 0 || *ret_owner != NULL ? r : ask_for_own_user(cli, ret_owner, err);
}

// A cron job has its user in `run`, and a pod's status in `spec`.
static bool is_owned_by(const struct json_tree *work, const char *owner)
{
    return strcmp(json_tree_text(work, "user"), owner) == 0 ||
           strcmp(json_tree_text(json_tree_get(work, "run"), "user"), owner) == 0 ||
           strcmp(json_tree_text(json_tree_get(work, "spec"), "user"), owner) == 0;
}

int cli_filter_by_owner(struct cli *cli, struct json_tree *list, struct error *err)
{
    int count = cli_has_flag(cli, "me") + cli_has_flag(cli, "user") + cli_has_flag(cli, "project");
    if (count != 1)
        return count == 0
                   ? 0
                   : error_set(err, CLI_ERROR_USAGE, "Give one of --me, --user and --project");
    AUTO_FREE char *unix_user = machine_user_name();
    const char *owner = unix_user;
    int r = cli_has_flag(cli, "me") ? ask_for_own_user(cli, &owner, err)
                                    : cli_named_owner(cli, &owner, err);
    if (r != 0)
        return r;
    struct json_tree *kept = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (list, work)
        if (owner != NULL && is_owned_by(work, owner))
            json_tree_add(kept, json_tree_copy(cli->arena, work));
    list->first = kept->first;
    list->last = kept->last;
    list->count = kept->count;
    return 0;
}

int cli_project_assign(struct cli *cli, struct json_tree *definition, const char *key,
                       struct error *err)
{
    const char *owner;
    int r = cli_project_owner(cli, &owner, err);
    if (r < 0 || owner == NULL || definition == NULL || definition->type != JSON_TREE_OBJECT)
        return r;
    const char *named = json_tree_text(definition, key);
    if (named[0] == '\0')
        json_tree_set(definition, key, json_tree_new(cli->arena, JSON_TREE_TEXT, owner));
    else if (cli_flag_if_taken(cli, "project") != NULL && strcmp(named, owner) != 0)
        return error_set(err, CLI_ERROR_USAGE,
                         "The user '%.80s' contradicts --project. Leave one of them out. The user "
                         "inside an image is `container.user`",
                         named);
    return 0;
}
