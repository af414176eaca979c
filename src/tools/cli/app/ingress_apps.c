// SPDX-License-Identifier: Apache-2.0
//
// Shows the `ingressState` of apps, and waits for it.

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/app/cli_app.h"
#include "remote/cli_progress.h"

static bool is_in_state(const struct json_tree *route, const char *state)
{
    return strcmp(json_tree_text(route, "state"), state) == 0;
}

static const char *describe(struct cli *cli, const struct json_tree *route)
{
    const char *message = json_tree_text(route, "message"), *text = json_tree_text(route, "url");
    if (text[0] == '\0')
        text = arena_printf(cli->arena, "%s is not served. %s", json_tree_text(route, "host"),
                            message);
    else if (message[0] != '\0')
        text = arena_printf(cli->arena, "%s (%s)", text, message);
    return cli_clean(cli->arena, text);
}

void cli_ingress_put_fields(struct cli *cli, const struct json_tree *app)
{
    JSON_TREE_FOREACH (json_tree_get(app, "ingressState"), route)
        cli_field(cli, "Address", describe(cli, route));
}

struct wait {
    double deadline;
    size_t unserved_count;
};

static const struct json_tree *find_pending(const struct json_tree *app)
{
    JSON_TREE_FOREACH (json_tree_get(app, "ingressState"), route)
        if (is_in_state(route, "pending"))
            return route;
    return NULL;
}

static void report(struct cli *cli, const struct json_tree *app, struct wait *wait)
{
    const struct json_tree *given = json_tree_get(app, "ingress")->first; // in the same order
    cli_progress_end();
    JSON_TREE_FOREACH (json_tree_get(app, "ingressState"), route) {
        const char *target = given != NULL ? json_tree_text(given, "redirect") : "";
        given = given != NULL ? given->next : NULL;
        bool has_failed = is_in_state(route, "failed") || is_in_state(route, "pending");
        wait->unserved_count += has_failed;
        if (is_in_state(route, "ready") && target[0] != '\0')
            cli_say(cli, "%s redirects to %s", describe(cli, route), target);
        else if (is_in_state(route, "ready"))
            cli_say(cli, "%s is at %s", json_tree_text(app, "id"), describe(cli, route));
        else
            fprintf(stderr, "%s%s\n", has_failed ? "" : "Warning: ", describe(cli, route));
    }
}

static int await_app(struct cli *cli, const char *id, struct wait *wait, struct error *err)
{
    for (;; usleep(CLI_INGRESS_PAUSE_US)) {
        struct json_tree *json;
        int r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/apps", id, ""), NULL, &json, err);
        if (r != 0)
            return r;
        const struct json_tree *app = json_tree_get(json, "app"), *pending = find_pending(app);
        if (pending == NULL || cli_now() > wait->deadline) {
            report(cli, app, wait);
            return 0;
        }
        cli_progress(cli, "%s: %s", json_tree_text(pending, "host"),
                     json_tree_text(pending, "message"));
    }
}

// `part` is an app, a group, or a list of those. Its ids are relative to the group `base`.
static int await_part(struct cli *cli, const char *base, const struct json_tree *part,
                      struct wait *wait, struct error *err)
{
    int r = 0;
    if (part->type != JSON_TREE_OBJECT) {
        for (const struct json_tree *one = part->first; one != NULL && r == 0; one = one->next)
            r = await_part(cli, base, one, wait, err);
        return r;
    }
    const char *id = json_tree_text(part, "id");
    id = id[0] == '/' ? id : arena_printf(cli->arena, "%s/%s", base, id);
    if (json_tree_get(part, "ingress")->count > 0)
        return await_app(cli, id, wait, err);
    r = await_part(cli, id, json_tree_get(part, "apps"), wait, err);
    return r == 0 ? await_part(cli, id, json_tree_get(part, "groups"), wait, err) : r;
}

int cli_ingress_await(struct cli *cli, const struct json_tree *file, struct error *err)
{
    struct wait wait = {.deadline = cli_now() + CLI_INGRESS_PATIENCE_S};
    int r = await_part(cli, "", file, &wait, err);
    if (r != 0 || wait.unserved_count == 0)
        return r;
    return error_set(err, CLI_ERROR_FAILED,
                     "The file is deployed, but not all its host names are served. The ingress "
                     "keeps trying, and `mesos ingress list` shows their state");
}
