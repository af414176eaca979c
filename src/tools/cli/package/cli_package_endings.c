// SPDX-License-Identifier: Apache-2.0
//
// Waits for apps to end, and shows which tasks still run and what they say. The service hides an
// app once it is deleted, so the tasks come from the master. The wait does not depend on them.

#include <math.h>
#include <string.h>

#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/package/cli_packages.h"
#include "model/node_name.h"
#include "model/task_state.h"
#include "remote/cli_log.h"
#include "remote/cli_master.h"
#include "remote/cli_progress.h"

#define LOOK_EVERY_S 1.0
#define REST_PER_BUSY_S 10.0 // a large or slow cluster is asked less often

enum { TASKS_SHOWN = 3, TIMEOUT_MS = 3000 };

struct wait {
    const struct json_tree *endings;
    double next_look; // seconds since 1970
    struct buf text;  // as last found
};

// The tasks of one app that have not ended.
struct rest {
    const char *prefix; // of their ids
    size_t count;
    Mesos__V1__Task *shown[TASKS_SHOWN];
};

struct search {
    struct cli *cli;
    const char *framework_id;
    struct rest *rests; // one for each ending
    size_t count;
};

static void consider(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct search *s = ctx;
    if (list == CLI_TASKS_COMPLETED || task_state_is_terminal(task->state))
        return;
    if (strcmp(task->framework_id->value, s->framework_id) != 0)
        return;
    for (struct rest *rest = s->rests; rest < s->rests + s->count; rest++) {
        if (!text_starts_with(task->task_id->value, rest->prefix))
            continue;
        if (rest->count < TASKS_SHOWN)
            rest->shown[rest->count] = WIRE_COPY(s->cli->arena, Mesos__V1__Task, task);
        rest->count++;
    }
}

// Returns a rest for each ending. They are empty if the master does not tell.
static struct rest *find_rests(struct cli *cli, const struct json_tree *endings)
{
    struct search s = {.cli = cli,
                       .rests = arena_calloc(cli->arena, endings->count, sizeof(*s.rests))};
    struct json_tree *info;
    struct error ignored;
    JSON_TREE_FOREACH (endings, one) {
        char *prefix = arena_printf(cli->arena, "%s.instance-", json_tree_text(one, "id") + 1);
        for (char *slash = prefix; (slash = strchr(slash, '/')) != NULL;)
            *slash = '_';
        s.rests[s.count++].prefix = prefix;
    }
    if (!cli_knows_master(cli) || cli_app_ask(cli, "GET", "/v2/info", NULL, &info, &ignored) != 0)
        return s.rests;
    s.framework_id = json_tree_text(info, "frameworkId");
    (void)cli_master_walk_tasks(cli, consider, &s, &ignored);
    return s.rests;
}

// Appends the task's host, and what it says that it waits for.
static void put_task(struct cli *cli, const Mesos__V1__Task *task, struct buf *out)
{
    struct cli_sandbox sandbox;
    struct error ignored;
    package_agent *agent;
    if (cli_agent_of(cli, task->agent_id->value, &agent, &ignored) != 0) {
        buf_puts(out, "; one on an agent that is away");
        return;
    }
    buf_printf(out, "; on %s", node_name_of_agent(agent->agent_info));
    if (cli_sandbox_open(cli, task, &sandbox, &ignored) != 0)
        return;
    sandbox.timeout_ms = TIMEOUT_MS;
    cli_log_put_last_word(&sandbox, out);
}

static void describe(struct cli *cli, const struct json_tree *endings, struct buf *out)
{
    const struct rest *next = find_rests(cli, endings);
    JSON_TREE_FOREACH (endings, one) {
        const struct rest *rest = next++;
        if (rest->count == 0)
            continue;
        buf_printf(out, "%s%s: %zu %s ending", out->size > 0 ? ". " : "", json_tree_text(one, "id"),
                   rest->count, rest->count == 1 ? "task is" : "tasks are");
        if (json_tree_has(one, "grace"))
            buf_printf(out, ", with %.0f s to finish", json_tree_number(one, "grace"));
        for (size_t i = 0; i < rest->count && i < TASKS_SHOWN; i++)
            put_task(cli, rest->shown[i], out);
    }
    if (out->size > 0)
        return;
    JSON_TREE_FOREACH (endings, one)
        buf_printf(out, "%s%s", one == endings->first ? "Ending " : ", ",
                   json_tree_text(one, "id"));
}

static bool is_awaited(const struct json_tree *ending, const struct json_tree *deployment)
{
    if (json_tree_has(ending, "deployment"))
        return strcmp(json_tree_text(ending, "deployment"), json_tree_text(deployment, "id")) == 0;
    JSON_TREE_FOREACH (json_tree_get(deployment, "affectedPods"), pod)
        if (text_is_equal(pod->text, json_tree_text(ending, "id")))
            return true;
    return false;
}

static int look(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct wait *w = ctx;
    struct json_tree *deployments;
    bool is_ending = false;
    int r = cli_app_ask(cli, "GET", "/v2/deployments", NULL, &deployments, err);
    if (r == CLI_ERROR_UNREACHABLE)
        cli_progress(cli, "Waiting for mesos-marathon, which does not answer");
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (deployments, deployment)
        JSON_TREE_FOREACH (w->endings, one)
            is_ending = is_ending || is_awaited(one, deployment);
    *ret_is_over = !is_ending;
    if (!is_ending || cli->ids_only)
        return 0;
    double began = cli_now();
    if (began >= w->next_look) {
        buf_clear(&w->text);
        cli_master_set_timeout(TIMEOUT_MS);
        describe(cli, w->endings, &w->text);
        cli_master_set_timeout(0);
        w->next_look = cli_now() + fmax(LOOK_EVERY_S, (cli_now() - began) * REST_PER_BUSY_S);
    }
    cli_progress(cli, "%s", w->text.data);
    return 0;
}

int cli_package_wait_for_ends(struct cli *cli, const struct json_tree *endings, struct error *err)
{
    struct wait w = {.endings = endings};
    int r = endings->count > 0 ? cli_app_look_on(cli, look, &w, err) : 0;
    buf_free(&w.text);
    cli_progress_end();
    return r;
}
