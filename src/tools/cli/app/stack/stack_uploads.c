// SPDX-License-Identifier: Apache-2.0
//
// The files beside a Compose file are its owner's secrets "compose.STACK.…". Other content gets
// another name, so a changed file updates its apps. Some uploads stay after their last use, for
// rollbacks.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cli/app/stack/cli_stack.h"
#include "model/stack_label.h"
#include "remote/secret_ask.h"

enum { SPARE_COUNT_MAX = 10 };

static void rename_in_apps(struct arena *arena, const struct json_tree *apps, const char *from,
                           const char *to)
{
    JSON_TREE_FOREACH (apps, app)
        JSON_TREE_FOREACH (json_tree_get(json_tree_get(app, "container"), "volumes"), one)
            if (strcmp(json_tree_text(one, "secret"), from) == 0)
                json_tree_set(one, "secret", json_tree_new(arena, JSON_TREE_TEXT, to));
}

int cli_stack_name_uploads(struct cli *cli, const char *owner, const struct compose_stack *file,
                           struct error *err)
{
    for (struct compose_secret *one = file->secrets; one != NULL; one = one->next) {
        if (one->data == NULL)
            continue;
        const char *provisional = one->name;
        int r =
            cli_secret_name_upload(cli, owner, one->stem, one->data, one->size, &one->name, err);
        if (r != 0)
            return cli_wrap(err, r, "Cannot store the stack's files");
        rename_in_apps(cli->arena, json_tree_get(file->group, "apps"), provisional, one->name);
    }
    return 0;
}

int cli_stack_upload(struct cli *cli, const struct cli_stack *stack,
                     const struct compose_stack *file, struct error *err)
{
    int r = 0;
    for (const struct compose_secret *one = file->secrets; r == 0 && one != NULL; one = one->next)
        if (one->data != NULL)
            r = cli_secret_set(cli, stack->owner, one->name, one->data, one->size, NULL, err);
    return r == 0 ? 0 : cli_wrap(err, r, "Cannot store the stack's files");
}

static bool is_used(const struct json_tree *apps, const char *name)
{
    JSON_TREE_FOREACH (apps, app)
        JSON_TREE_FOREACH (json_tree_get(json_tree_get(app, "container"), "volumes"), one)
            if (strcmp(json_tree_text(one, "secret"), name) == 0)
                return true;
    return false;
}

// Until a deployment has finished, instances may start with the files of any earlier deploy.
static bool is_changing(const struct cli_stack *stack)
{
    JSON_TREE_FOREACH (stack->apps, app)
        if (json_tree_get(app, "deployments")->count > 0)
            return true;
    return false;
}

static int compare_newest_first(const void *left, const void *right)
{
    double a = json_tree_number(*(const struct json_tree *const *)left, "updated");
    double b = json_tree_number(*(const struct json_tree *const *)right, "updated");
    return (a < b) - (a > b);
}

void cli_stack_prune(struct cli *cli, const struct cli_stack *stack,
                     const struct compose_stack *file)
{
    const char *prefix = arena_printf(cli->arena, STACK_UPLOAD_PREFIX "%s.", stack->name);
    const char *owner = stack->owner != NULL ? stack->owner : "root";
    struct json_tree *all;
    struct error err;
    if (!cli_knows_master(cli) || (file != NULL && is_changing(stack)))
        return;
    if (cli_secret_list(cli, owner, &all, &err) != 0)
        return; // an open cluster stores no secrets
    const struct json_tree **spare = arena_calloc(cli->arena, all->count + 1, sizeof(*spare));
    size_t count = 0;
    JSON_TREE_FOREACH (all, one) {
        const char *name = json_tree_text(one, "name");
        bool is_needed = file != NULL && (is_used(stack->apps, name) ||
                                          is_used(json_tree_get(file->group, "apps"), name));
        if (text_starts_with(name, prefix) && !is_needed)
            spare[count++] = one;
    }
    qsort(spare, count, sizeof(*spare), compare_newest_first);
    for (size_t i = file != NULL ? SPARE_COUNT_MAX : 0; i < count; i++)
        if (cli_secret_remove(cli, owner, json_tree_text(spare[i], "name"), &err) != 0)
            fprintf(stderr, "Warning: an old upload stays: %s\n", cli_clean(cli->arena, err.text));
}
