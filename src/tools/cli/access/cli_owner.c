// SPDX-License-Identifier: Apache-2.0

#include "cli/access/cli_owner.h"

#include <stdlib.h>

#include "cli/access/cli_access.h"
#include "model/project.h"

int cli_project_owner(struct cli *cli, const char **ret_owner, struct error *err)
{
    const char *name = cli_flag_value(cli, "project");
    if (name == NULL)
        name = getenv("MESOS_PROJECT");
    bool is_named = name != NULL && name[0] != '\0';
    if (is_named && project_check_name(name, err) < 0)
        return CLI_ERROR_USAGE;
    *ret_owner = is_named ? project_to_owner(cli->arena, name) : NULL;
    return 0;
}

int cli_owner(struct cli *cli, const char **ret_owner, struct error *err)
{
    int r = cli_project_owner(cli, ret_owner, err);
    if (r < 0 || *ret_owner != NULL || !cli_knows_master(cli))
        return r;
    struct json_tree *who;
    r = cli_access_ask(cli, "GET", "/meseta/whoami", NULL, &who, err);
    if (r != 0)
        return cli->status == 404 ? 0 : r; // an open cluster lacks the route
    if (json_tree_text(who, "user")[0] != '\0')
        *ret_owner = json_tree_text(who, "user");
    return 0;
}
