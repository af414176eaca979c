// SPDX-License-Identifier: Apache-2.0
//
// Chooses one digest for each image that a stack already runs, before a deploy changes anything.
// A tag is resolved anew with --pull, with `pull_policy: always`, and if a service that names it
// starts anew anyway. All services that name it then get that digest, in the order of their
// dependencies. A name that is new to the stack is resolved by its first task, and only checked
// here.

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/app/stack/cli_stack.h"

enum { CHECK_PATIENCE_S = 10 }; // for all new images together

// Returns a service that has resolved the image, or NULL. A one-time step comes last, since it can
// make no lookup while it runs.
static const struct json_tree *find_holder(const struct cli_stack *stack, const char *image)
{
    const struct json_tree *found = NULL;
    JSON_TREE_FOREACH (stack->apps, app)
        if (strcmp(cli_app_image(app), image) == 0 && cli_app_digest(app) != NULL &&
            (found == NULL || json_tree_has(found, "runOnce")))
            found = app;
    return found;
}

// Sets the image in `wanted` to whether a failure of its lookup ends the deploy.
static void want(struct cli *cli, const struct cli_stack *stack, const struct json_tree *app,
                 bool insists, struct json_tree *wanted)
{
    const char *image = cli_app_image(app);
    if (find_holder(stack, image) != NULL && !json_tree_is_true(wanted, image))
        json_tree_set(wanted, image, json_tree_new_bool(cli->arena, insists));
}

static int find_wanted(struct cli *cli, const struct cli_stack *stack,
                       const struct json_tree *group, struct json_tree *wanted, struct error *err)
{
    struct json_tree *plan;
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app) {
        const struct json_tree *docker = json_tree_get(json_tree_get(app, "container"), "docker");
        if (cli_has_flag(cli, "pull") || json_tree_is_true(docker, "forcePullImage"))
            want(cli, stack, app, true, wanted);
    }
    int r = cli_app_ask(cli, "PUT", "/v2/groups?force=true&plan=true&embed=plan.changes",
                        cli_json_text(cli, group), &plan, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(plan, "changes"), change)
        if (!text_starts_with(json_tree_text(change, "action"), "Scale"))
            want(cli, stack, json_tree_get(change, "after"), false, wanted);
    return 0;
}

// Lets the services that name the image keep their own digests, which may differ. If the image has
// a fresh digest, only the services of inactive profiles keep theirs.
static void keep_digests(struct cli *cli, const struct cli_stack *stack,
                         const struct json_tree *group, const char *image, bool is_fresh,
                         struct json_tree *digests)
{
    JSON_TREE_FOREACH (stack->apps, app) {
        const char *id = json_tree_text(app, "id");
        const struct json_tree *next = cli_stack_find_app(json_tree_get(group, "apps"), id);
        if (strcmp(cli_app_image(app), image) == 0 && cli_app_digest(app) != NULL &&
            (next == NULL || (!is_fresh && strcmp(cli_app_image(next), image) == 0)))
            json_tree_set(digests, id,
                          json_tree_new(cli->arena, JSON_TREE_TEXT, cli_app_digest(app)));
    }
}

// Returns a service that can ask the registry in the place of `next`, or NULL.
static const struct json_tree *find_asker(const struct cli_stack *stack,
                                          const struct json_tree *next)
{
    const struct json_tree *own = cli_stack_find_app(stack->apps, json_tree_text(next, "id"));
    if (own != NULL && cli_app_digest(own) != NULL && !json_tree_has(own, "runOnce"))
        return own;
    JSON_TREE_FOREACH (stack->apps, app)
        if (cli_app_digest(app) != NULL)
            return find_holder(stack, cli_app_image(app));
    return NULL;
}

// A script that neither waits nor pulls may push after its deploy, so it gets only a warning.
int cli_stack_check_new_images(struct cli *cli, const struct cli_stack *stack,
                               const struct json_tree *group, struct error *err)
{
    struct json_tree *seen = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    double deadline = cli_now() + CHECK_PATIENCE_S;
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), next) {
        const char *image = cli_app_image(next);
        const struct json_tree *asker = find_asker(stack, next);
        if (asker == NULL || find_holder(stack, image) != NULL || json_tree_has(seen, image) ||
            (json_tree_has(next, "instances") && json_tree_integer(next, "instances") == 0))
            continue;
        json_tree_set(seen, image, json_tree_new_bool(cli->arena, true));
        if (!cli_app_is_image_missing(cli, asker, image, deadline))
            continue;
        if (cli_has_flag(cli, "wait") || cli_has_flag(cli, "pull") ||
            (isatty(STDIN_FILENO) && isatty(STDERR_FILENO)))
            return error_set(err, CLI_ERROR_FAILED,
                             "Nothing was changed, since the registry does not have %s. Correct "
                             "the name, or add --force if that image will come",
                             image);
        fprintf(stderr, "Warning: The registry does not have %s, so %s cannot start yet\n",
                cli_clean(cli->arena, image), cli_clean(cli->arena, json_tree_text(next, "id")));
    }
    return 0;
}

int cli_stack_pin_images(struct cli *cli, const struct cli_stack *stack, struct json_tree *group,
                         struct error *err)
{
    struct json_tree *wanted = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    struct json_tree *digests = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    bool looks_up = !cli_has_flag(cli, "no-restart") || cli_has_flag(cli, "pull");
    int r = stack->apps->count > 0 && looks_up ? find_wanted(cli, stack, group, wanted, err) : 0;
    JSON_TREE_FOREACH (wanted, one)
        if (r == 0)
            r = cli_app_begin_lookup(cli, find_holder(stack, one->key), err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (wanted, one) {
        const struct json_tree *holder = find_holder(stack, one->key);
        const char *fresh = NULL;
        r = cli_app_end_lookup(cli, holder,
                               json_tree_is_true(wanted, one->key) ? CLI_LOOKUP_REQUIRED
                                                                   : CLI_LOOKUP_INCIDENTAL,
                               &fresh, err);
        if (r != 0)
            return r;
        json_tree_set(digests, one->key,
                      json_tree_new(cli->arena, JSON_TREE_TEXT,
                                    fresh != NULL ? fresh : cli_app_digest(holder)));
        keep_digests(cli, stack, group, one->key, fresh != NULL, digests);
    }
    if (digests->count > 0)
        json_tree_set(group, "imageDigests", digests);
    return 0;
}
