// SPDX-License-Identifier: Apache-2.0
//
// Finds out what an app's tag stands for now, before a restart or a deploy stops anything.
// A node asks the registry, with the app's login.

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/codes.h"
#include "base/text.h"
#include "cli/app/cli_app.h"
#include "remote/cli_progress.h"

enum { PATIENCE_S = 30, SHORT_DIGEST_SIZE = sizeof("sha256:") - 1 + 12 };

struct lookup {
    const char *path, *image;
    double deadline; // 0: none
    char digest[80];
    bool was_rolled_back, is_missing;
};

const char *cli_app_image(const struct json_tree *app)
{
    return json_tree_text(json_tree_get(json_tree_get(app, "container"), "docker"), "image");
}

const char *cli_app_digest(const struct json_tree *app)
{
    const char *digest = json_tree_get(json_tree_get(app, "versionInfo"), "imageDigest")->text;
    return strchr(cli_app_image(app), '@') == NULL ? digest : NULL;
}

int cli_app_begin_lookup(struct cli *cli, const struct json_tree *app, struct error *err)
{
    const char *path = cli_app_path(cli, "/v2/images", json_tree_text(app, "id"), "");
    return cli_app_ask(cli, "POST", path, NULL, NULL, err);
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
    lookup->was_rolled_back = json_tree_is_true(json, "wasRolledBack");
    lookup->is_missing = code_of_name(json_tree_text(json, "code")) == CODE_NO_SUCH_IMAGE;
    if (lookup->digest[0] != '\0')
        return 0;
    if (json_tree_has(json, "failure"))
        return error_set(err, CLI_ERROR_FAILED, "%s",
                         cli_app_gist(cli->arena, json_tree_text(json, "failure")));
    if (lookup->deadline != 0 && cli_now() > lookup->deadline)
        return error_set(err, CLI_ERROR_FAILED, "Its registry has not answered in %d s",
                         PATIENCE_S);
    *ret_is_over = false;
    cli_progress(cli, "Asking the registry for %s", lookup->image);
    return 0;
}

int cli_app_end_lookup(struct cli *cli, const struct json_tree *app, enum cli_lookup_need need,
                       const char **ret_digest, struct error *err)
{
    bool insists = need == CLI_LOOKUP_REQUIRED;
    struct lookup lookup = {
        .path = cli_app_path(cli, "/v2/images", json_tree_text(app, "id"), ""),
        .image = cli_clean(cli->arena, cli_app_image(app)),
        .deadline = insists ? 0 : cli_now() + PATIENCE_S,
    };
    int r = cli_app_look_on(cli, look, &lookup, err);
    cli_progress_hide();
    if (r != 0 && insists)
        return cli_wrap(err, r, "Nothing was changed, since %s cannot be pulled", lookup.image);
    if (r == 0 && lookup.was_rolled_back && need == CLI_LOOKUP_INCIDENTAL) {
        fprintf(stderr,
                "Warning: %s keeps its digest, since its newest push was rolled back. --pull "
                "releases that push again\n",
                lookup.image);
        *ret_digest = NULL;
        return 0;
    }
    *ret_digest = r == 0 ? arena_strdup(cli->arena, lookup.digest) : NULL;
    if (r != 0)
        fprintf(stderr, "Warning: %s cannot be pulled now, and may keep its digest: %s\n",
                lookup.image, cli_clean(cli->arena, err->text));
    else if (!text_is_equal(*ret_digest, cli_app_digest(app)) && cli->output != CLI_JSON &&
             !cli->ids_only)
        cli_say(cli, "%s has a new digest: %.*s in place of %.*s", lookup.image,
                (int)SHORT_DIGEST_SIZE, *ret_digest, (int)SHORT_DIGEST_SIZE, cli_app_digest(app));
    return 0;
}

bool cli_app_is_image_missing(struct cli *cli, const struct json_tree *app, const char *image,
                              double deadline)
{
    AUTO_BUF struct buf query = BUF_INIT;
    struct error ignored; // the image's first task tells of any other failure
    buf_puts(&query, "?image=");
    text_percent_encode(&query, image);
    struct lookup lookup = {
        .path = cli_app_path(cli, "/v2/images", json_tree_text(app, "id"), query.data),
        .image = cli_clean(cli->arena, image),
        .deadline = deadline,
    };
    if (cli_now() < deadline && cli_app_ask(cli, "POST", lookup.path, NULL, NULL, &ignored) == 0)
        (void)cli_app_look_on(cli, look, &lookup, &ignored);
    cli_progress_hide();
    return lookup.is_missing;
}

bool cli_app_has_data(const struct json_tree *app)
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
    const char *digest = NULL;
    struct app_view view;
    struct error ignored; // the restart itself is then refused
    if (cli_has_flag(cli, "keep-image")) {
        *target = arena_printf(cli->arena, "%s%ckeepImage=true", *target, separator);
        return 0;
    }
    if (cli_app_view(cli, id, &view, &ignored) != 0 || cli_app_digest(view.shown) == NULL ||
        cli_app_begin_lookup(cli, view.shown, &ignored) != 0)
        return 0;
    int r = cli_app_end_lookup(cli, view.shown, CLI_LOOKUP_WANTED, &digest, err);
    if (r != 0 || digest == NULL) // mesos-marathon then resolves the tag before it stops a task
        return r;
    *target = arena_printf(cli->arena, "%s%cimageDigest=%s", *target, separator, digest);
    if (text_is_equal(digest, cli_app_digest(view.shown)) || !cli_app_has_data(view.shown) ||
        !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return 0;
    return cli_confirm(cli, err,
                       "The new image may change the data in its volumes; --keep-image avoids "
                       "that. Restart %s with the new image?",
                       view.id);
}
