// SPDX-License-Identifier: Apache-2.0
//
// The files beside a Compose file are its owner's secrets "compose.STACK.…". Other content gets
// another name, so a changed file updates its apps. The service tells which uploads its
// releases still need.

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/text.h"
#include "cli/app/stack/cli_stack.h"
#include "model/stack_label.h"
#include "remote/secret_ask.h"

enum { FRESH_S = 600 }; // so long an upload stays, since another command may be about to deploy it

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

static bool is_listed(const struct json_tree *names, const char *name)
{
    JSON_TREE_FOREACH (names, one)
        if (text_is_equal(one->text, name))
            return true;
    return false;
}

void cli_stack_prune(struct cli *cli, const struct cli_stack *stack, bool is_deleted)
{
    const char *prefix = arena_printf(cli->arena, STACK_UPLOAD_PREFIX "%s.", stack->name);
    const char *owner = stack->owner != NULL ? stack->owner : "root";
    struct json_tree *all, *record = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    struct error err;
    if (!cli_knows_master(cli) || cli_secret_list(cli, owner, &all, &err) != 0)
        return; // an open cluster stores no secrets
    if (!is_deleted && cli_stack_read(cli, stack, &record, &err) != 0)
        return;
    JSON_TREE_FOREACH (all, one) {
        const char *name = json_tree_text(one, "name");
        bool is_fresh = !is_deleted && json_tree_integer(one, "updated") > time(NULL) - FRESH_S;
        if (text_starts_with(name, prefix) && !is_fresh &&
            !is_listed(json_tree_get(record, "uploads"), name) &&
            cli_secret_remove(cli, owner, name, &err) != 0)
            fprintf(stderr, "Warning: an old upload stays: %s\n", cli_clean(cli->arena, err.text));
    }
}
