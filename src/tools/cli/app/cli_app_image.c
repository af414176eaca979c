// SPDX-License-Identifier: Apache-2.0
//
// Finds out what an app's tag stands for now, before a restart stops anything.
// A node asks the registry, with the app's login.

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/app/cli_app.h"
#include "remote/cli_progress.h"

enum { PATIENCE_S = 30, SHORT_DIGEST_SIZE = sizeof("sha256:") - 1 + 12 };

struct lookup {
    const char *path, *image;
    double deadline;
    char digest[80];
};

static const char *image_of(const struct json_tree *app)
{
    return json_tree_text(json_tree_get(json_tree_get(app, "container"), "docker"), "image");
}

const char *cli_app_digest(const struct json_tree *app)
{
    const char *digest = json_tree_get(json_tree_get(app, "versionInfo"), "imageDigest")->text;
    return strchr(image_of(app), '@') == NULL ? digest : NULL;
}

static int look(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct lookup *lookup = ctx;
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", lookup->path, NULL, &json, err);
    if (r == CLI_ERROR_NOT_FOUND) // a new leader does not know of the lookup
        r = cli_app_ask(cli, "POST", lookup->path, NULL, &json, err);
    if (r != 0)
        return r;
    *ret_is_over = true;
    text_format(lookup->digest, sizeof(lookup->digest), "%s", json_tree_text(json, "digest"));
    if (lookup->digest[0] != '\0')
        return 0;
    if (json_tree_has(json, "failure"))
        return error_set(err, CLI_ERROR_FAILED, "%s",
                         cli_app_gist(cli->arena, json_tree_text(json, "failure")));
    if (cli_now() > lookup->deadline)
        return error_set(err, CLI_ERROR_FAILED, "Its registry has not answered in %d s",
                         PATIENCE_S);
    *ret_is_over = false;
    cli_progress(cli, "Asking the registry for %s", lookup->image);
    return 0;
}

// Returns the digest, or NULL. mesos-marathon then resolves the tag before it stops a task.
static const char *look_up(struct cli *cli, const struct json_tree *app, const char *present)
{
    struct error err;
    struct lookup lookup = {
        .path = cli_app_path(cli, "/v2/images", json_tree_text(app, "id"), ""),
        .image = cli_clean(cli->arena, image_of(app)),
        .deadline = cli_now() + PATIENCE_S,
    };
    if (cli_app_ask(cli, "POST", lookup.path, NULL, NULL, &err) != 0)
        return NULL;
    int r = cli_app_look_on(cli, look, &lookup, &err);
    cli_progress_hide();
    if (r != 0) {
        fprintf(stderr, "Warning: %s cannot be pulled now, and may keep its digest: %s\n",
                lookup.image, cli_clean(cli->arena, err.text));
        return NULL;
    }
    if (strcmp(lookup.digest, present) != 0 && cli->output != CLI_JSON && !cli->ids_only)
        cli_say(cli, "%s has a new digest: %.*s in place of %.*s", lookup.image,
                (int)SHORT_DIGEST_SIZE, lookup.digest, (int)SHORT_DIGEST_SIZE, present);
    return arena_strdup(cli->arena, lookup.digest);
}

static bool has_data(const struct json_tree *app)
{
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(app, "container"), "volumes"), one)
        if (json_tree_has(one, "volume"))
            return true;
    return cli_app_has_volumes(app);
}

int cli_app_choose_restart_image(struct cli *cli, const char *id, const char **target,
                                 struct error *err)
{
    const char separator = strchr(*target, '?') != NULL ? '&' : '?';
    struct app_view view;
    struct error ignored; // the restart itself is then refused
    if (cli_has_flag(cli, "keep-image")) {
        *target = arena_printf(cli->arena, "%s%ckeepImage=true", *target, separator);
        return 0;
    }
    if (cli_app_view(cli, id, &view, &ignored) != 0)
        return 0;
    const char *present = cli_app_digest(view.shown);
    const char *digest = present != NULL ? look_up(cli, view.shown, present) : NULL;
    if (digest == NULL)
        return 0;
    *target = arena_printf(cli->arena, "%s%cimageDigest=%s", *target, separator, digest);
    if (strcmp(digest, present) == 0 || !has_data(view.shown) || !isatty(STDIN_FILENO) ||
        !isatty(STDERR_FILENO))
        return 0;
    return cli_confirm(cli, err,
                       "The new image may change the data in its volumes; --keep-image avoids "
                       "that. Restart %s with the new image?",
                       view.id);
}
