// SPDX-License-Identifier: Apache-2.0
//
// The `mesos app` commands, which use the API of mesos-marathon (or Marathon).

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/app/cli_app.h"
#include "cli/app/cli_compose.h"
#include "cli/app/cli_ports.h"
#include "cli/app/log_moment.h"
#include "cli/app/stack/cli_stack.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/frame/shared/cli_parts.h"

enum { LIST_QUESTIONS_MAX = 20 }; // for single apps, in one `app list`

static const char *path_of(struct cli *cli, const char *id, const char *rest)
{
    return cli_app_path(cli, "/v2/apps", id, rest);
}

// ---- looking ----

// Whether the app lacks an instance that is not being started.
static bool lacks_instance(const struct json_tree *app)
{
    return strcmp(cli_app_state(app), "starting") == 0 && json_tree_number(app, "tasksStaged") == 0;
}

// An app that waits for a dead node is not starting.
static const char *state_in_view(const struct app_view *view)
{
    for (size_t i = 0; lacks_instance(view->shown) && i < view->task_count; i++)
        if (view->tasks[i].is_away)
            return "unreachable";
    return cli_app_state(view->shown);
}

// The list has no tasks, so this asks for the app, as long as `questions_left` allows.
static const char *state_in_list(struct cli *cli, const struct json_tree *app,
                                 unsigned *questions_left)
{
    struct app_view view;
    struct error ignored; // the state is then less exact
    if (!lacks_instance(app) || *questions_left == 0)
        return cli_app_state(app);
    (*questions_left)--;
    bool is_read = cli_app_view(cli, json_tree_text(app, "id"), &view, &ignored) == 0;
    return is_read && !view.is_pod ? state_in_view(&view) : cli_app_state(app);
}

// Returns the ids of the apps and pods whose next start is delayed. The caller frees the map.
static struct map read_delayed(struct cli *cli)
{
    struct map delayed = MAP_INIT;
    struct json_tree *json;
    struct error ignored; // the states are then less exact
    if (cli_app_ask(cli, "GET", "/v2/queue", NULL, &json, &ignored) != 0)
        return delayed;
    JSON_TREE_FOREACH (json_tree_get(json, "queue"), item) {
        const struct json_tree *app =
            json_tree_get(item, json_tree_has(item, "pod") ? "pod" : "app");
        if (json_tree_number(json_tree_get(item, "delay"), "timeLeftSeconds") > 0)
            map_put(&delayed, json_tree_text(app, "id"), item);
    }
    return delayed;
}

const char *cli_app_failing_or(const struct map *delayed, const char *id, const char *state)
{
    return map_has(delayed, id) ? "failing" : state;
}

void cli_app_put_state(struct cli *cli, const char *id, const char *state)
{
    struct map delayed = read_delayed(cli);
    cli_field(cli, "State", cli_app_failing_or(&delayed, id, state));
    map_free(&delayed);
}

struct cli_table *cli_app_task_table(struct cli *cli, const struct json_tree *tasks,
                                     bool *ret_has_nodes)
{
    static const struct cli_column columns[] = {
        {"TASK", CLI_COLUMN_TEXT},  {"STATE", CLI_COLUMN_STATE}, {"HOST", CLI_COLUMN_TEXT},
        {"PORTS", CLI_COLUMN_TEXT}, {"HEALTH", CLI_COLUMN_TEXT}, {"DEFINITION", CLI_COLUMN_TEXT},
        {"NODE", CLI_COLUMN_TEXT}};
    *ret_has_nodes = false;
    JSON_TREE_FOREACH (tasks, task)
        *ret_has_nodes |= json_tree_has(task, "nodeName");
    return cli_table_new(cli, columns, ARRAY_COUNT(columns) - !*ret_has_nodes);
}

void cli_app_add_condition(struct cli_table *table, const struct app_task *task)
{
    cli_table_add(table, task->health != NULL ? task->health : "-");
    cli_table_add(table, task->is_current ? "current" : "earlier");
}

// An outline lacks the checks, but has their results.
static bool is_checked(const struct json_tree *app)
{
    return json_tree_get(app, "healthChecks")->count > 0 ||
           json_tree_number(app, "tasksHealthy") + json_tree_number(app, "tasksUnhealthy") > 0;
}

// Whether only instances of an earlier definition run, and no check has judged them. The list does
// not tell, so this asks for the app, as long as `questions_left` allows.
static bool runs_unchecked(struct cli *cli, const struct json_tree *app, unsigned *questions_left)
{
    struct app_view view;
    struct error ignored; // the service's count is then shown
    if (json_tree_number(app, "tasksHealthy") + json_tree_number(app, "tasksUnhealthy") > 0)
        return false;
    if (json_tree_number(app, "tasksRunning") == 0 || *questions_left == 0)
        return false;
    (*questions_left)--;
    if (cli_app_view(cli, json_tree_text(app, "id"), &view, &ignored) == 0)
        return view.outdated > 0 && view.outdated == view.task_count;
    *questions_left = 0;
    return false;
}

// Returns "3h12m ago" or "in 5m3s", or "-" for an empty time. `is_past` overrules our clock.
static const char *tell_distance(struct cli *cli, const char *text, bool is_past)
{
    int64_t us;
    if (!cli_times_parse_moment(text, 0, &us))
        return "-";
    double ahead = (double)us / 1e6 - (double)time(NULL);
    return ahead > 0 && !is_past
               ? arena_printf(cli->arena, "in %s", cli_text_age(cli->arena, ahead))
               : arena_printf(cli->arena, "%s ago", cli_text_age(cli->arena, MAX(-ahead, 0.0)));
}

static const char *tell_last_run(struct cli *cli, const struct json_tree *runs)
{
    const struct json_tree *last = json_tree_get(runs, "lastRun");
    return last->count == 0
               ? "-"
               : arena_printf(cli->arena, "%s %s", json_tree_text(last, "state"),
                              tell_distance(cli, json_tree_text(last, "endedAt"), true));
}

void cli_app_print_list(struct cli *cli, const struct json_tree *apps, const struct json_tree *pods)
{
    struct cli_column columns[9] = {{"APP", CLI_COLUMN_TEXT},       {"STATE", CLI_COLUMN_STATE},
                                    {"RUNNING", CLI_COLUMN_NUMBER}, {"WANTED", CLI_COLUMN_NUMBER},
                                    {"CPUS", CLI_COLUMN_NUMBER},    {"MEM", CLI_COLUMN_NUMBER}};
    size_t column_count = 6;
    struct map delayed = read_delayed(cli);
    bool has_health = false, has_runs = false;
    unsigned questions_left = LIST_QUESTIONS_MAX;
    JSON_TREE_FOREACH (apps, app) {
        has_health = has_health || is_checked(app);
        has_runs = has_runs || json_tree_has(app, "scheduleState");
    }
    if (has_health)
        columns[column_count++] = (struct cli_column){"HEALTHY", CLI_COLUMN_NUMBER};
    if (has_runs) {
        columns[column_count++] = (struct cli_column){"LAST RUN", CLI_COLUMN_TEXT};
        columns[column_count++] = (struct cli_column){"NEXT RUN", CLI_COLUMN_TEXT};
    }
    struct cli_table *table = cli_table_new(cli, columns, column_count);
    JSON_TREE_FOREACH (apps, app) {
        const char *id = json_tree_text(app, "id");
        cli_table_add(table, cli_clean(cli->arena, id));
        const char *state = state_in_list(cli, app, &questions_left);
        cli_table_add(table, cli_app_failing_or(&delayed, id, state));
        cli_table_addf(table, "%.0f", json_tree_number(app, "tasksRunning"));
        const struct json_tree *runs = json_tree_get(app, "scheduleState");
        if (runs->type == JSON_TREE_OBJECT)
            cli_table_add(table, "-");
        else
            cli_table_addf(table, "%.0f", json_tree_number(app, "instances"));
        cli_table_add(table, cli_text_amount(cli->arena, json_tree_number(app, "cpus")));
        cli_table_add(table, cli_text_megabytes(cli->arena, json_tree_number(app, "mem")));
        if (is_checked(app) && !runs_unchecked(cli, app, &questions_left))
            cli_table_addf(table, "%.0f", json_tree_number(app, "tasksHealthy"));
        else if (has_health)
            cli_table_add(table, "-");
        if (has_runs) {
            cli_table_add(table, tell_last_run(cli, runs));
            cli_table_add(table, tell_distance(cli, json_tree_text(runs, "nextRunAt"), false));
        }
    }
    JSON_TREE_FOREACH (pods, pod) {
        cli_pod_add_row(cli, table, pod, &delayed);
        for (int i = has_health + 2 * has_runs; i > 0; i--)
            cli_table_add(table, "-");
    }
    map_free(&delayed);
    cli_table_print_or(table, "There are no apps");
}

static int read_all(struct cli *cli, struct json_tree **ret_apps, struct json_tree **ret_pods,
                    struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", "/v2/apps", NULL, &json, err);
    if (r != 0)
        return r;
    *ret_apps = json_tree_find(json, "apps");
    if (*ret_apps == NULL)
        return error_set(err, CLI_ERROR_FAILED, "mesos-marathon's answer holds no apps");
    cli_app_warn(cli, json);
    return cli_pod_list(cli, ret_pods, err);
}

// Reads the services of the stack that the first word names.
static int read_named(struct cli *cli, struct json_tree **ret_apps, struct error *err)
{
    struct cli_stack stack;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r == 0 && stack.id == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "There is no stack '%s'. `mesos app list` shows all apps", cli->words[0]);
    if (r == 0)
        *ret_apps = stack.apps;
    return r;
}

static int run_app_list(struct cli *cli, struct error *err)
{
    struct json_tree *apps = NULL, *pods = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r = cli->word_count > 0 ? read_named(cli, &apps, err) : read_all(cli, &apps, &pods, err);
    if (r == 0)
        r = cli_filter_by_owner(cli, apps, err);
    if (r == 0)
        r = cli_filter_by_owner(cli, pods, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        JSON_TREE_FOREACH (pods, pod)
            json_tree_add(apps, json_tree_copy(cli->arena, pod));
        cli_app_put_json(cli, apps);
        return 0;
    }
    if (!cli->ids_only) {
        cli_app_print_list(cli, apps, pods);
        return 0;
    }
    JSON_TREE_FOREACH (apps, app)
        cli_print("%s\n", cli_clean(cli->arena, json_tree_text(app, "id")));
    JSON_TREE_FOREACH (pods, pod)
        cli_print("%s\n", cli_clean(cli->arena, json_tree_text(pod, "id")));
    return 0;
}

int cli_app_put_waiting(struct cli *cli, const char *id, struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", "/v2/queue", NULL, &json, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(json, "queue"), item) {
        if (strcmp(json_tree_text(json_tree_get(item, "app"), "id"), id) != 0 &&
            strcmp(json_tree_text(json_tree_get(item, "pod"), "id"), id) != 0)
            continue;
        double count = json_tree_number(item, "count");
        cli_fieldf(cli, "Waiting", "%.0f instance%s", count, count == 1 ? "" : "s");
        const struct json_tree *summary = json_tree_get(item, "processedOffersSummary");
        cli_field(cli, "Why", json_tree_text(summary, "message"));
        JSON_TREE_FOREACH (json_tree_get(summary, "rejectSummaryLastOffers"), why)
            if (json_tree_number(why, "declined") > 0 && !json_tree_has(summary, "message"))
                cli_field(cli, "Why", cli_app_name_lack(cli->arena, why));
        cli_app_put_size(cli, json_tree_get(item, json_tree_has(item, "app") ? "app" : "pod"));
    }
    return 0;
}

static const struct json_tree *volumes_of(const struct json_tree *app)
{
    return json_tree_get(json_tree_get(app, "container"), "volumes");
}

static void put_image(struct cli *cli, const struct json_tree *app)
{
    const struct json_tree *container = json_tree_get(app, "container");
    if (!text_is_equal(json_tree_text(container, "runtime"), "oci"))
        return;
    cli_field(cli, "Image", json_tree_text(json_tree_get(container, "docker"), "image"));
    cli_field(cli, "Digest", json_tree_text(json_tree_get(app, "versionInfo"), "imageDigest"));
    if (json_tree_get(app, "deployments")->count == 0) // otherwise the change tells it
        cli_field(cli, "Pull", cli_app_tell_pull(cli, app));
    cli_put_port_fields(cli, app);
}

static void put_runs(struct cli *cli, const struct json_tree *app)
{
    const struct json_tree *schedule = json_tree_get(app, "schedule");
    const struct json_tree *runs = json_tree_get(app, "scheduleState");
    const char *next = json_tree_text(runs, "nextRunAt");
    cli_fieldf(cli, "Schedule", "%s (%s)", json_tree_text(schedule, "cron"),
               json_tree_text(schedule, "timezone"));
    cli_field(cli, "Last run", tell_last_run(cli, runs));
    if (next[0] != '\0')
        cli_fieldf(cli, "Next run", "%s (%s)", next, tell_distance(cli, next, false));
    if (json_tree_has(runs, "whyLate"))
        cli_field(cli, "Why late", json_tree_text(runs, "whyLate"));
}

static int run_app_info(struct cli *cli, struct error *err)
{
    struct json_tree *json, *pod;
    struct cli_stack stack;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r : cli_stack_info(cli, &stack, err);
    r = cli_pod_find(cli, cli->words[0], &pod, err);
    if (r == 0 && pod != NULL)
        return cli_pod_info(cli, cli->words[0], err);
    if (r == 0)
        r = cli_app_ask(cli, "GET", path_of(cli, cli->words[0], "?embed=app.rollout"), NULL, &json,
                        err);
    if (r != 0)
        return cli_app_suggest(cli, r, err);
    const struct json_tree *app = json_tree_get(json, "app");
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, app);
        return 0;
    }
    const char *id = json_tree_text(app, "id");
    const char *cmd = json_tree_text(app, "cmd");
    const struct json_tree *failure = json_tree_get(app, "lastTaskFailure");
    const struct app_view view = cli_app_view_of(cli, json);
    cli_field(cli, "App", id);
    cli_app_put_state(cli, id, state_in_view(&view));
    cli_ingress_put_fields(cli, app);
    if (json_tree_is_true(json_tree_get(app, "runOnceState"), "volumeReplaced"))
        cli_field(cli, "Next run", "at the next deploy or start, since a volume was replaced");
    if (json_tree_has(app, "schedule"))
        put_runs(cli, app);
    else
        cli_fieldf(cli, "Instances", "%.0f of %.0f", json_tree_number(app, "tasksRunning"),
                   json_tree_number(app, "instances"));
    if (view.outdated > 0)
        cli_fieldf(cli, "Outdated", "%zu with an earlier definition", view.outdated);
    cli_field(cli, "Command", cmd[0] != '\0' ? cli_app_first_line(cli, cmd) : NULL);
    put_image(cli, app);
    const char *user = json_tree_text(app, "user");
    cli_field(cli, "User", user[0] != '\0' ? cli_clean(cli->arena, user) : NULL);
    JSON_TREE_FOREACH (volumes_of(app), one)
        if (json_tree_has(one, "volume"))
            cli_fieldf(cli, "Volume", "%s at %s%s", json_tree_text(one, "volume"),
                       json_tree_text(one, "containerPath"),
                       text_is_equal(json_tree_text(one, "mode"), "RO") ? ", read-only" : "");
    cli_field(cli, "Version", json_tree_text(app, "version"));
    const char *message = json_tree_text(failure, "message");
    if (failure->type == JSON_TREE_OBJECT)
        cli_fieldf(cli, "Last failure", "%s%s%s", json_tree_text(failure, "state"),
                   message[0] != '\0' ? ": " : "", cli_app_first_line(cli, message));
    JSON_TREE_FOREACH (json_tree_get(json, "warnings"), one)
        if (one->text != NULL)
            cli_field(cli, "Warning", cli_clean(cli->arena, one->text));
    r = cli_app_put_change(cli, app, err);
    if (r == 0)
        r = cli_app_put_waiting(cli, id, err);
    if (r != 0)
        return r;
    bool has_nodes;
    struct cli_table *table = cli_app_task_table(cli, json_tree_get(app, "tasks"), &has_nodes);
    const struct app_task *viewed = view.tasks; // in the same order
    JSON_TREE_FOREACH (json_tree_get(app, "tasks"), task) {
        AUTO_BUF struct buf ports = BUF_INIT;
        JSON_TREE_FOREACH (json_tree_get(task, "ports"), port)
            buf_printf(&ports, "%s%s", ports.size > 0 ? "," : "", port->text);
        cli_table_add(table, json_tree_text(task, "id"));
        cli_table_add(table, cli_text_state_name(cli->arena, json_tree_text(task, "state")));
        cli_table_add(table, json_tree_text(task, "host"));
        cli_table_add(table, ports.size > 0 ? ports.data : "");
        cli_app_add_condition(table, viewed++);
        if (has_nodes)
            cli_table_add(table, cli_app_node_name(task, "host"));
    }
    cli_print("\n");
    cli_table_print(table);
    cli_app_put_last_lines(cli, &view);
    return 0;
}

// ---- changing ----

static const char *query_of(const struct cli *cli)
{
    return cli_has_flag(cli, "force") ? "?force=true" : "";
}

// The path of an id such as "db/tasks" leads to something else than an app.
static int find_app(struct cli *cli, struct json_tree **ret_app, struct error *err)
{
    struct json_tree *shown;
    int r = cli_app_ask(cli, "GET", path_of(cli, cli->words[0], ""), NULL, &shown, err);
    if (r != 0)
        return cli_app_suggest(cli, r, err);
    struct json_tree *app = json_tree_find(shown, "app");
    if (app == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND, "There is no app '%s'", cli->words[0]);
    *ret_app = app;
    return 0;
}

static int run_app_scale(struct cli *cli, struct error *err)
{
    uint64_t instances;
    if (text_parse_u64(cli->words[1], &instances, NULL) < 0)
        return error_set(err, CLI_ERROR_USAGE, "'%s' is no number of instances", cli->words[1]);
    struct json_tree *pod;
    struct cli_stack stack = {0};
    int r = cli_stack_resolve(cli, instances == 0 ? &stack : NULL, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r : cli_stack_act(cli, &stack, "/stop", "Stopped", err);
    r = cli_pod_find(cli, cli->words[0], &pod, err);
    if (r != 0)
        return r;
    if (pod != NULL) {
        cli_pod_set_instances(cli, pod, instances);
        const struct cli_change change = cli_pod_change(cli, pod, "Scaled");
        return cli_app_change(cli, &change, err);
    }
    struct json_tree *app = NULL; // the PUT would try to create one that does not exist
    r = find_app(cli, &app, err);
    if (r != 0)
        return r;
    if (instances > 0 && cli_flag_value(cli, "service") == NULL &&
        json_tree_has(app, "instances")) {
        json_tree_remove(app, "instances"); // it may be 0 so far
        cli_app_warn_of_size(cli, app);
    }
    const struct cli_change change = {
        .method = "PUT",
        .target = path_of(cli, cli->words[0], query_of(cli)),
        .body = arena_printf(cli->arena, "{\"instances\":%llu}", (unsigned long long)instances),
        .id = cli->words[0],
        .done = "Scaled",
    };
    return cli_app_change(cli, &change, err);
}

static int run_app_restart(struct cli *cli, struct error *err)
{
    struct json_tree *pod;
    struct cli_stack stack;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r : cli_stack_act(cli, &stack, "/restart", "Restarted", err);
    r = cli_pod_find(cli, cli->words[0], &pod, err);
    if (r != 0)
        return r;
    if (pod != NULL)
        return error_set(err, CLI_ERROR_FAILED,
                         "Marathon's API cannot restart a pod: a change of it replaces its "
                         "instances, of a label for example");
    const char *rest = arena_printf(cli->arena, "/restart%s", query_of(cli));
    r = cli_app_choose_restart_image(cli, cli->words[0], &rest, err);
    if (r != 0)
        return r;
    const struct cli_change change = {
        .method = "POST",
        .target = path_of(cli, cli->words[0], rest),
        .id = cli->words[0],
        .done = "Restarted",
    };
    return cli_app_suggest(cli, cli_app_change(cli, &change, err), err);
}

static int run_app_delete(struct cli *cli, struct error *err)
{
    struct json_tree *pod, *app = NULL;
    struct cli_stack stack;
    int r = cli_stack_resolve(cli, &stack, err);
    if (r != 0 || stack.id != NULL)
        return r != 0 ? r : cli_stack_delete(cli, &stack, err);
    if (cli_has_flag(cli, "volumes"))
        return error_set(err, CLI_ERROR_USAGE,
                         "--volumes is for a whole stack. `mesos volume remove` destroys a volume");
    r = cli_pod_find(cli, cli->words[0], &pod, err);
    if (r == 0 && pod == NULL)
        r = find_app(cli, &app, err);
    if (r != 0)
        return r;
    const char *kept = "";
    if (pod == NULL)
        JSON_TREE_FOREACH (volumes_of(app), one)
            if (json_tree_has(one, "volume"))
                kept = arena_printf(cli->arena, "%sThe volume %s is kept. ", kept,
                                    json_tree_text(one, "volume"));
    if (cli_app_has_volumes(pod != NULL ? pod : app))
        r = cli_confirm(cli, err, "%sDelete %s, and destroy its %svolumes with their data?", kept,
                        cli->words[0], kept[0] != '\0' ? "own persistent " : "");
    else
        r = cli_confirm(cli, err, "%sDelete %s and end all its instances?", kept, cli->words[0]);
    const char *id = pod != NULL ? json_tree_text(pod, "id") : cli->words[0];
    const struct cli_change change = {
        .method = "DELETE",
        .target =
            pod != NULL ? cli_app_path(cli, "/v2/pods", id, "?force=true") : path_of(cli, id, ""),
        .id = id,
        .is_pod = pod != NULL,
        .done = "Deleted",
    };
    if (r == 0)
        r = cli_app_change(cli, &change, err);
    if (r == 0 && kept[0] != '\0')
        cli_say(cli, "%s`mesos volume remove` destroys a volume", kept);
    return r;
}

// ---- the commands ----

#define UNTIL_DONE {'w', "wait", NULL, "Wait until the deployment has finished.", NULL, 0}
#define DRY_RUN {0, "dry-run", NULL, "Show what would change, and change nothing.", NULL, 0}
#define APP_CHANGE_FLAGS {AT_SERVICE, CLI_PROJECT_FLAG, FORCE, UNTIL_DONE}
#define OF_INSTANCE                                                                                \
    {                                                                                              \
        0,                                                                                         \
        "instance",                                                                                \
        "INSTANCE",                                                                                \
        "Only this instance: its short name such as 3f2a91c0, its task's id, or its host.",        \
        NULL,                                                                                      \
        0}
#define OF_CONTAINER {'c', "container", "NAME", "Only this container of a pod.", NULL, 0}
// clang-format off
#define COMMAND_FLAGS                                                                              \
    {'t', "tty", NULL, "Give the command a terminal.", NULL, 0},                                   \
    {'T', "no-tty", NULL, "Give the command no terminal.", NULL, 0},                               \
    {'u', "user", "USER[:GROUP]", "Run as this user of the image, by name or number.", NULL, 0},   \
    {'w', "workdir", "DIR", "Start in this directory of the image.", NULL, 0},                     \
    {'e', "env", "NAME=VALUE", "Set a variable. NAME alone passes yours on.", NULL, CLI_TEXTS}
// clang-format on

const struct cli_command cli_app_commands[] = {
    {.name = "app list",
     .summary = "List the apps and pods.",
     .help = "RUNNING is the number of running instances. WANTED is the target number. "
             "HEALTHY appears if an app has health checks. An app is `failing` while it waits to "
             "start again after its program has ended. `mesos status` judges over a longer time.",
     .words = {OPTIONAL("STACK", CLI_TEXT)},
     .flags = {AT_SERVICE, CLI_OWNER_FILTERS},
     .examples = {{"app list", "all apps"},
                  {"app list shop", "the services of one stack"},
                  {"app list -o json", "the JSON from mesos-marathon"}},
     .has_output = true,
     .has_ids = true,
     .run = run_app_list},
    {.name = "app info",
     .summary = "Show one app, its instances, and why any of them are waiting.",
     .help = "The output includes the last failure, with the last lines that the program wrote. "
             "An instance that is not healthy has its last lines there too. For a stack, it shows "
             "the services and their addresses.",
     .words = {ONE("APP", CLI_TEXT)},
     .flags = {AT_SERVICE, CLI_PROJECT_FLAG},
     .examples = {{"app info shop/web", "show its current state"}},
     .has_output = true,
     .run = run_app_info},
    {.name = "app logs",
     .summary = "Print the output of all instances of an app.",
     .help = "Each line begins with the short name of its instance. Standard output and standard "
             "error both count, and the executor's routine lines are left out. If no instance "
             "runs, the command shows the one that failed last, or those of a stopped app. With "
             "--follow, it takes up new instances, until you interrupt it or the app is deleted. "
             "With -o json, each line is an object. APP may be a whole stack. TIME is an age such "
             "as 10m or 1h30m, or a time such as 2026-12-01T08:00:00, which is local without Z.",
     .words = {ONE("APP", CLI_TEXT)},
     .flags = {AT_SERVICE,
               CLI_PROJECT_FLAG,
               {'f', "follow", NULL, "Keep printing new lines.", NULL, 0},
               {'n', "lines", "NUMBER",
                "Start with the last NUMBER lines of each file. Default: all, or 10 with --follow.",
                NULL, 0},
               {0, "tail", "NUMBER", "The same as --lines.", NULL, 0},
               {'t', "timestamps", NULL, "Show each line's time, in UTC.", NULL, 0},
               {'a', "all", NULL, "Also read ended instances, and rotated files.", NULL, 0},
               {0, "since", "TIME", "Only lines from then on. It implies --all.", NULL, 0},
               {0, "until", "TIME", "Only lines up to then. It implies --all.", NULL, 0},
               {0, "stdout", NULL, "Print only standard output.", NULL, 0},
               {'e', "stderr", NULL, "Print only standard error.", NULL, 0},
               {0, "failed", NULL, "Print the output of the instance that failed last.", NULL, 0},
               OF_INSTANCE,
               OF_CONTAINER},
     .examples = {{"app logs -f shop/web", "follow all instances, also through a deployment"},
                  {"app logs -t --since=1h shop",
                   "a stack's last hour, also from before an update"},
                  {"app logs --failed shop/web", "all that the last failed instance wrote"}},
     .has_output = true,
     .run = cli_app_logs},
    {.name = "app stats",
     .summary = "Show the CPU and memory that each instance uses now.",
     .help = "The command measures for one second. A CPU% of 100 is one busy CPU. MEM leaves out "
             "the page cache. LIMIT includes the executor's share. APP may be a whole stack.",
     .words = {ONE("APP", CLI_TEXT)},
     .flags = {AT_SERVICE, CLI_PROJECT_FLAG},
     .examples = {{"app stats shop", "all services of a stack"}},
     .has_output = true,
     .run = cli_app_stats},
    {.name = "app port-forward",
     .summary = "Forward local ports to an instance of an app.",
     .help = "PORT is REMOTE, LOCAL:REMOTE, or :REMOTE for any free local port. REMOTE is a TCP "
             "port in the container. In the host's network it may also be PORT0, PORT1 and so on. "
             "The local ports are on 127.0.0.1, and accept only your own connections and root's. "
             "Each connection chooses an instance as `mesos app exec` does, and needs the same "
             "rights. The command runs until you interrupt it.",
     .words = {ONE("APP", CLI_TEXT), MANY("PORT", CLI_TEXT, false)},
     .flags = {AT_SERVICE, CLI_PROJECT_FLAG, OF_INSTANCE, OF_CONTAINER},
     .examples = {{"app port-forward shop/db 15432:5432", "for psql -h 127.0.0.1 -p 15432"}},
     .has_output = true,
     .run = cli_app_forward},
    {.name = "app exec",
     .summary = "Run a command or a shell in an instance of an app.",
     .help =
         "For a stack's service, -it is the default at a terminal. "
         "Without COMMAND, you get the shell sh. The command takes an instance with the newest "
         "definition, and a healthy one if it can. If the master does not show that instance, "
         "the command takes another and says so. That one may be older. Put flags before APP. The "
         "rest is as in `mesos task exec`, also the exit status. But input from a pipe or a file "
         "is forwarded without -i, so give </dev/null in a loop that reads its own input.",
     .words = {ONE("APP", CLI_TEXT), MANY("COMMAND", CLI_TEXT, true)},
     .flags = {AT_SERVICE,
               CLI_PROJECT_FLAG,
               {'i', "interactive", NULL, "Forward standard input also if it is a terminal.", NULL,
                0},
               COMMAND_FLAGS,
               OF_INSTANCE,
               OF_CONTAINER},
     .examples = {{"app exec shop/web", "a shell"},
                  {"app exec -it -u postgres shop/db psql",
                   "a program that prompts, as another user"},
                  {"app exec --instance=3f2a91c0 shop/web env", "one command, in one instance"}},
     .passes_rest = true,
     .has_output = true,
     .runs_program = true,
     .run = cli_app_exec},
    {.name = "app run",
     .summary = "Run a one-off command in a new container of an app.",
     .help = "The command is a batch job with the app's image, variables, secrets, volumes and "
             "networks, so no instance needs to run. You get its output and its exit status, and "
             "Ctrl-C cancels it. COMMAND goes to the image's entry point. With -i or -t it runs "
             "without the entry point, and the image needs sh and sleep. Put flags before APP. "
             "Without COMMAND, a scheduled app starts a run of its own now.",
     .words = {ONE("APP", CLI_TEXT), MANY("COMMAND", CLI_TEXT, true)},
     .flags = {AT_SERVICE,
               CLI_PROJECT_FLAG,
               {'i', "interactive", NULL, "Forward standard input.", NULL, 0},
               COMMAND_FLAGS,
               {0, "cpus", "NUMBER", "Its CPUs. Default: the app's, and at least 0.5.", NULL, 0},
               {0, "mem", "SIZE", "Its memory. Default: the app's, and at least 512MB.", NULL, 0},
               {0, "entrypoint", "PROGRAM", "Replace the image's entry point.", NULL, 0},
               {0, "rm", NULL, "Remove the container afterwards. This is the default.", NULL, 0},
               {0, "no-deps", NULL, "Start no other app. This is the default.", NULL, 0}},
     .examples = {{"app run shop/web ./manage.py migrate", "a database migration"},
                  {"app run -it shop/web sh", "a shell, also while the app keeps crashing"}},
     .passes_rest = true,
     .has_output = true,
     .runs_program = true,
     .run = cli_app_run},
    {.name = "app versions",
     .summary = "List an app's definitions, and what each one changed.",
     .help = "The newest comes first. `mesos app rollback` takes any of them. With VERSION, the "
             "command shows what has changed since then. With VERSION and -o json, it prints that "
             "definition. For a stack, it lists the releases with their authors and outcomes.",
     .words = {ONE("APP", CLI_TEXT), OPTIONAL("VERSION", CLI_TEXT)},
     .flags = {AT_SERVICE, CLI_PROJECT_FLAG},
     .examples = {{"app versions shop/web", "its history"},
                  {"app versions shop/web 2026-12-01T08:00:00.000Z", "the changes since then"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_app_versions},
    {.name = "app check",
     .summary = "Check a Compose file, without a cluster.",
     .help = "FILE is a Compose file, its directory, or a dash for standard input. The command "
             "names each key that is refused or has no effect. With -o json, it prints the files "
             "as one model, like `docker compose config`. SERVICE and -f work as in `mesos app "
             "deploy`.",
     .words = {OPTIONAL("FILE", CLI_FILE), MANY("SERVICE", CLI_TEXT, true)},
     .flags = {CLI_COMPOSE_FLAGS,
               {0, "apps", NULL, "Print the apps that the file becomes, as JSON.", NULL, 0}},
     .examples = {{"app check compose.yaml", "see what must change before a deployment"},
                  {"app check . -o json", "see the merged files, with their variables"}},
     .has_output = true,
     .needs_no_master = true,
     .takes_files = true,
     .run = cli_compose_run_check},
    {.name = "app deploy",
     .summary = "Create or update apps from a file.",
     .help =
         "FILE contains JSON or YAML: an app, a pod, a list of apps, or a group with its apps. "
         "It may also be a Compose file, or its directory, which becomes a stack. The default is "
         "the current directory. With SERVICE, only those services and their dependencies change. "
         "As in Docker, `-f a.yaml -f b.yaml` merges Compose files, and does not force. Give a "
         "dash to read standard input. Omitted fields get their defaults. A group replaces the "
         "one that exists: apps that the file lacks are deleted. If they have persistent volumes, "
         "or if the file is YAML, the command asks first. It also asks about an unknown field, and "
         "a volume that keeps no data. With --wait, it prints the last lines of "
         "instances that fail. It fails if an instance of a new app has failed three times, and "
         "still fails after a minute.",
     .words = {OPTIONAL("FILE", CLI_FILE), MANY("SERVICE", CLI_TEXT, true)},
     .flags = {AT_SERVICE,
               CLI_PROJECT_FLAG,
               FORCE,
               DRY_RUN,
               {0, "pull", NULL,
                "For a stack: release the newest push of each tag, but of a database's only if you "
                "name its service.",
                NULL, 0},
               {0, "rollback-on-failure", NULL,
                "For a stack: the cluster rolls a failed release back.", NULL, 0},
               {0, "message", "TEXT", "For a stack's history. Default: the commit of a CI job.",
                NULL, 0},
               {0, "no-restart", NULL, "Refuse the change if it would restart running instances.",
                NULL, 0},
               UNTIL_DONE,
               {0, "watch", "SECONDS",
                "With --wait: how long a new app may keep failing, or a stack's service find no "
                "node. Default: 60. With 0, a new app is "
                "done once it has started.",
                NULL, 0},
               CLI_COMPOSE_FLAGS,
               YES},
     .examples = {{"app deploy web.yaml --dry-run", "check the file, and see the difference"},
                  {"app deploy web.yaml --wait", "wait until all instances are running"},
                  {"app deploy compose.yaml --stack=staging --env-file=staging.env",
                   "a second copy of a stack"},
                  {"app deploy web.json --no-restart",
                   "change labels, for example, without a restart"}},
     .has_output = true,
     .has_ids = true,
     .takes_files = true,
     .run = cli_app_deploy},
    {.name = "app continue",
     .summary = "Continue a deployment that has paused after a step.",
     .help = "The app's upgrade strategy defines the steps. `mesos app info` shows what a "
             "deployment is waiting for.",
     .words = {ONE("APP", CLI_TEXT)},
     .flags = {AT_SERVICE, CLI_PROJECT_FLAG, UNTIL_DONE},
     .examples = {{"app continue shop/web", "upgrade the next batch of instances"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_app_continue},
    {.name = "app scale",
     .summary = "Change an app's number of instances.",
     .help = "Scaling to 0 stops the app and keeps its definition. A whole stack takes only 0, "
             "which is `mesos app stop`.",
     .words = {ONE("APP", CLI_TEXT), ONE("INSTANCES", CLI_TEXT)},
     .flags = APP_CHANGE_FLAGS,
     .examples = {{"app scale shop/web 5", "five instances"}},
     .has_output = true,
     .has_ids = true,
     .run = run_app_scale},
    {.name = "app stop",
     .summary = "Stop an app or a stack, and remember its number of instances.",
     .help = "Definitions, volumes and logs stay. A service stops before those that it depends on. "
             "A stack waits for a one-time step that runs, unless you give --force.",
     .words = {ONE("APP", CLI_TEXT)},
     .flags = APP_CHANGE_FLAGS,
     .examples = {{"app stop shop --wait", "a whole stack"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_app_stop},
    {.name = "app start",
     .summary = "Start a stopped app or stack again.",
     .help = "Each service gets its number from before `mesos app stop`, in the order of the "
             "dependencies. A service that was scaled to 0 starts only if you name it, with one "
             "instance. A one-time step runs only if it has not succeeded.",
     .words = {ONE("APP", CLI_TEXT)},
     .flags = {AT_SERVICE, CLI_PROJECT_FLAG, UNTIL_DONE},
     .examples = {{"app start shop --wait", "a whole stack"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_app_start},
    {.name = "app restart",
     .summary = "Replace all instances of an app with new ones.",
     .help = "The restart follows the app's upgrade strategy, so the app can stay available. "
             "An image's tag is resolved first, and a newer push runs. At a terminal, the command "
             "asks before a newer push gets a volume. A whole stack keeps its images, restarts "
             "in the order of its dependencies, runs the one-time steps again, and starts stopped "
             "services.",
     .words = {ONE("APP", CLI_TEXT)},
     .flags = {AT_SERVICE,
               CLI_PROJECT_FLAG,
               FORCE,
               UNTIL_DONE,
               {0, "keep-image", NULL, "Keep the image's present digest.", NULL, 0},
               YES},
     .examples = {{"app restart shop/web", "replace every instance"}},
     .has_output = true,
     .has_ids = true,
     .run = run_app_restart},
    {.name = "app rollback",
     .summary = "Return an app to an earlier definition.",
     .help = "VERSION is one that `mesos app versions` lists. Default: the last definition that "
             "differs from the current one. The number of instances stays as it is. APP may be a "
             "whole stack, which returns to its last good release, or to the one with that number. "
             "Its one-time steps do not run again.",
     .words = {ONE("APP", CLI_TEXT), OPTIONAL("VERSION", CLI_TEXT)},
     .flags = {AT_SERVICE, CLI_PROJECT_FLAG, FORCE, DRY_RUN, UNTIL_DONE},
     .examples = {{"app rollback shop/web --wait", "return to the previous definition, and wait"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_app_rollback},
    {.name = "app delete",
     .summary = "Stop an app and delete its definition.",
     .help = "Its instances get their grace period. Its own persistent volumes are destroyed, and "
             "its named volumes are kept. APP may be a whole stack.",
     .words = {ONE("APP", CLI_TEXT)},
     .flags = {AT_SERVICE,
               CLI_PROJECT_FLAG,
               UNTIL_DONE,
               {'v', "volumes", NULL, "For a stack: also destroy its own volumes, with their data.",
                NULL, 0},
               YES},
     .examples = {{"app delete shop/web", "ask for confirmation first"},
                  {"app delete shop/web -y", "skip the confirmation"}},
     .has_output = true,
     .has_ids = true,
     .run = run_app_delete},
    {0},
};
