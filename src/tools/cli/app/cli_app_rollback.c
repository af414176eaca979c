// SPDX-License-Identifier: Apache-2.0
//
// `mesos app rollback`, for apps and pods. It restores a definition, and keeps the current number
// of instances.

#include "base/mem.h"
#include "base/text.h"
#include "cli/app/cli_app.h"
#include "cli/app/stack/cli_stack.h"

struct subject {
    bool is_pod;
    const char *versions;      // the path of its versions
    struct json_tree *present; // its current definition
};

static int read_version(struct cli *cli, const struct subject *s, const char *version,
                        struct json_tree **ret_json, struct error *err)
{
    AUTO_BUF struct buf path = BUF_INIT;
    buf_printf(&path, "%s/", s->versions);
    text_percent_encode(&path, version);
    return cli_app_ask(cli, "GET", path.data, NULL, ret_json, err);
}

static const char *digest_of(const struct json_tree *version)
{
    return json_tree_text(json_tree_get(version, "versionInfo"), "imageDigest");
}

// `b` is the earlier version. If its tag was never resolved, there is no image to return to.
static bool is_equal_without(struct cli *cli, const struct json_tree *a, const struct json_tree *b,
                             size_t count)
{
    // Scaling and restarts change only the first four. The others can change without a restart.
    static const char *const ignored[] = {"instances",
                                          "scaling",
                                          "version",
                                          "versionInfo",
                                          "labels",
                                          "autoscale",
                                          "killSelection",
                                          "upgradeStrategy",
                                          "unreachableStrategy",
                                          "dependencies",
                                          "backoffSeconds",
                                          "backoffFactor",
                                          "maxLaunchDelaySeconds"};
    if (digest_of(b)[0] != '\0' && strcmp(digest_of(a), digest_of(b)) != 0)
        return false;
    struct json_tree *x = json_tree_copy(cli->arena, a), *y = json_tree_copy(cli->arena, b);
    for (size_t i = 0; i < ARRAY_COUNT(ignored) && i < count; i++) {
        json_tree_remove(x, ignored[i]);
        json_tree_remove(y, ignored[i]);
    }
    return json_tree_is_equal(x, y);
}

static bool is_same(struct cli *cli, const struct json_tree *a, const struct json_tree *b)
{
    return is_equal_without(cli, a, b, 4);
}

static bool runs_the_same(struct cli *cli, const struct json_tree *a, const struct json_tree *b)
{
    return is_equal_without(cli, a, b, SIZE_MAX);
}

// Reads the current definition. Then finds the version that the user named, or else the newest one
// that differs. A change of labels or the like that was undone already is passed over. Otherwise
// rollbacks would only switch it on and off. So is a release whose deployment was given up.
static int find_version(struct cli *cli, struct subject *s, struct json_tree **ret_json,
                        struct error *err)
{
    struct json_tree *json, *found = NULL, *undone = NULL;
    const char *list = arena_printf(cli->arena, "%s?skipUnfinished=true", s->versions);
    int r = cli_app_ask(cli, "GET", list, NULL, &json, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (s->is_pod ? json : json_tree_get(json, "versions"), one) {
        struct json_tree *version;
        if (one->type != JSON_TREE_TEXT)
            continue;
        r = read_version(cli, s, one->text, &version, err);
        if (r != 0)
            return r;
        if (s->present == NULL)
            s->present = version;
        if (cli->word_count > 1)
            return read_version(cli, s, cli->words[1], ret_json, err);
        if (is_same(cli, s->present, version)) {
            undone = undone != NULL ? undone : found;
            found = NULL;
            continue;
        }
        found = found != NULL ? found : version;
        if (!runs_the_same(cli, s->present, version))
            break;
    }
    if (found == NULL && undone == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "The %s has no former version with another definition",
                         s->is_pod ? "pod" : "app");
    *ret_json = found != NULL ? found : undone;
    return 0;
}

// Outlines are alike even if the definitions differ.
static bool is_outline(struct cli *cli, const char *id)
{
    struct app_view view;
    struct error ignored;
    return cli_app_view(cli, id, &view, &ignored) == 0 && view.is_outline;
}

int cli_app_rollback(struct cli *cli, struct error *err)
{
    struct cli_stack stack;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r
                      : cli_stack_rollback(cli, &stack, cli->word_count > 1 ? cli->words[1] : NULL,
                                           err);
    const char *id = cli->words[0];
    struct json_tree *pod, *found = NULL;
    r = cli_pod_find(cli, id, &pod, err);
    if (r != 0)
        return r;
    struct subject s = {
        .is_pod = pod != NULL,
        .versions = pod != NULL ? cli_app_path(cli, "/v2/pods", id, "::versions")
                                : cli_app_path(cli, "/v2/apps", id, "/versions"),
    };
    r = find_version(cli, &s, &found, err);
    if (r != 0 && s.present == NULL)
        return cli_app_suggest(cli, r, err);
    bool finds_none = r == CLI_ERROR_NOT_FOUND || (r == 0 && is_same(cli, s.present, found));
    if (finds_none && is_outline(cli, id))
        return error_set(err, CLI_ERROR_DENIED, "%s is another user's, so you may not roll it back",
                         id);
    if (r != 0)
        return r;
    if (is_same(cli, s.present, found)) {
        if (cli->output == CLI_JSON)
            cli_app_put_result(cli, id, "nothing", NULL);
        else
            cli_say(cli, "Nothing to roll back: that version has the current definition");
        return 0;
    }
    const char *done = runs_the_same(cli, s.present, found)
                           ? "Rolled back only labels or settings; the program stays the same"
                           : "Rolled back";
    if (s.is_pod) {
        int64_t count = json_tree_integer(json_tree_get(pod, "scaling"), "instances");
        cli_pod_set_instances(cli, found, (uint64_t)count);
        const struct cli_change change = cli_pod_change(cli, found, done);
        return (cli_has_flag(cli, "dry-run") ? cli_app_preview : cli_app_change)(cli, &change, err);
    }
    struct json_tree *body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(body, "version", json_tree_copy(cli->arena, json_tree_get(found, "version")));
    const struct cli_change change = {
        .method = "PUT",
        .target =
            cli_app_path(cli, "/v2/apps", id, cli_has_flag(cli, "force") ? "?force=true" : ""),
        .body = cli_json_text(cli, body),
        .id = id,
        .done = done,
    };
    return (cli_has_flag(cli, "dry-run") ? cli_app_preview : cli_app_change)(cli, &change, err);
}
