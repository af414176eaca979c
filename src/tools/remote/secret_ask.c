// SPDX-License-Identifier: Apache-2.0
//
// The requests to the master's route /meseta/secrets.

#include <stdlib.h>
#include <string.h>

#include "remote/cli_access.h"
#include "remote/secret_ask.h"

static const char *make_target(struct cli *cli, const char *owner, const char *name)
{
    const char *target = "/meseta/secrets";
    if (owner != NULL)
        target = cli_access_query(cli, target, "owner", owner);
    return name != NULL ? cli_access_query(cli, target, "name", name) : target;
}

static int post_value(struct cli *cli, const char *target, const void *data, size_t size,
                      struct json_tree **ret_answer, struct error *err)
{
    struct cli_request request = {.target = target,
                                  .content_type = "application/octet-stream",
                                  .body = size > 0 ? data : "",
                                  .body_size = size};
    return cli_access_send(cli, &request, ret_answer, err);
}

int cli_secret_name_upload(struct cli *cli, const char *owner, const char *stem, const void *data,
                           size_t size, const char **ret_name, struct error *err)
{
    struct json_tree *answer;
    const char *target = cli_access_query(cli, make_target(cli, owner, NULL), "stem", stem);
    int r = post_value(cli, target, data, size, &answer, err);
    if (r == 0)
        *ret_name = json_tree_text(answer, "name");
    return r;
}

int cli_secret_set(struct cli *cli, const char *owner, const char *name, const void *data,
                   size_t size, bool *ret_is_changed, struct error *err)
{
    struct json_tree *answer;
    int r = post_value(cli, make_target(cli, owner, name), data, size, &answer, err);
    if (r == 0 && ret_is_changed != NULL)
        *ret_is_changed = json_tree_is_true(answer, "is_changed");
    return r;
}

int cli_secret_remove(struct cli *cli, const char *owner, const char *name, struct error *err)
{
    struct json_tree *answer;
    return cli_access_ask(cli, "DELETE", make_target(cli, owner, name), NULL, &answer, err);
}

static int compare_secrets(const void *left, const void *right)
{
    const struct json_tree *a = *(struct json_tree *const *)left;
    const struct json_tree *b = *(struct json_tree *const *)right;
    int order = strcmp(json_tree_text(a, "owner"), json_tree_text(b, "owner"));
    return order != 0 ? order : strcmp(json_tree_text(a, "name"), json_tree_text(b, "name"));
}

int cli_secret_list(struct cli *cli, const char *owner, struct json_tree **ret_list,
                    struct error *err)
{
    struct json_tree *answer;
    int r = cli_access_ask(cli, "GET", make_target(cli, owner, NULL), NULL, &answer, err);
    if (r != 0)
        return r;
    const struct json_tree *secrets = json_tree_get(answer, "secrets");
    struct json_tree **sorted = arena_calloc(cli->arena, secrets->count + 1, sizeof(*sorted));
    size_t count = 0;
    JSON_TREE_FOREACH (secrets, one)
        sorted[count++] = one;
    qsort(sorted, count, sizeof(*sorted), compare_secrets);
    *ret_list = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    for (size_t i = 0; i < count; i++)
        json_tree_add(*ret_list, json_tree_copy(cli->arena, sorted[i]));
    return 0;
}
