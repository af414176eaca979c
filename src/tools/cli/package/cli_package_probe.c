// SPDX-License-Identifier: Apache-2.0
//
// Looks for a package's programs on the agents. Only a task sees what the package's tasks will see,
// so a small app runs beside the package's group for some seconds. Each instance writes a file,
// with a line for each program: "-" if it is missing, or else "+" and what --version prints.
//
// The probe is an extra. If it cannot run, the command says so and goes on.

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/package/cli_packages.h"
#include "model/node_name.h"
#include "remote/cli_progress.h"

#define PROBE_LABEL "MESOS_PACKAGE_PROBE"
#define PATIENCE_S 15.0 // for all answers
#define PLACING_S 4.0   // for all instances to find room

enum { HOSTS_MAX = 50, HOSTS_NAMED = 5, READ_MS = 2000 };

struct probe {
    const struct json_tree *programs; // the checks
    const struct json_tree *group;    // the package's
    package_agent **agents;
    const char *id;     // of the probe's app
    const char *file;   // that its tasks write; an earlier probe's has another name
    size_t host_count;  // how many it asks
    struct map answers; // host -> its file's text
    struct app_places places;
};

// Returns the definition of an app that a check names, or NULL if the options leave it out.
static const struct json_tree *find_app(const struct probe *p, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(p->group, "apps"), app)
        if (strcmp(json_tree_text(app, "id"), name) == 0)
            return app;
    return NULL;
}

// ---- the app ----

static const char script_head[] =
    "look() {\n"
    "    name=$1 asks=$2\n"
    "    shift 2\n"
    "    for folder; do\n"
    "        found=$folder/$name\n"
    "        [ \"$folder\" != '$PATH' ] || found=$(command -v \"$name\")\n"
    "        [ -n \"$folder\" ] && [ -f \"$found\" ] && [ -x \"$found\" ] || continue\n"
    "        printf '+%s\\n' \"$($asks && timeout 8 \"$found\" --version | head -n 1)\"\n"
    "        return\n"
    "    done\n"
    "    echo -\n"
    "}\n";

static const char *make_script(struct cli *cli, const struct probe *p)
{
    AUTO_BUF struct buf out = BUF_INIT;
    buf_printf(&out, "%s{\n", script_head);
    JSON_TREE_FOREACH (p->programs, check) {
        JSON_TREE_FOREACH (json_tree_get(check, "names"), name) {
            buf_puts(&out, "look ");
            text_put_word(&out, name->text);
            buf_puts(&out, json_tree_has(check, "from") ? " true" : " false");
            JSON_TREE_FOREACH (json_tree_get(check, "folders"), folder) {
                buf_putc(&out, ' ');
                text_put_word(&out, folder->text);
            }
            buf_puts(&out, json_tree_has(check, "folders") ? "\n" : " '$PATH'\n");
        }
    }
    buf_printf(&out, "echo end\n} >%s\nexec sleep 3600\n", p->file);
    return arena_strdup(cli->arena, out.data);
}

// The probe has the role and the user of the apps that it asks for.
static const char *make_app(struct cli *cli, const struct probe *p)
{
    static const char text[] = "{\"cpus\":0.1,\"mem\":128,\"portDefinitions\":[],"
                               "\"constraints\":[[\"hostname\",\"UNIQUE\"]],"
                               "\"upgradeStrategy\":{\"minimumHealthCapacity\":0},"
                               "\"labels\":{\"" PROBE_LABEL "\":\"true\"}}";
    static const char *const shared[] = {"role", "user"};
    struct json_tree *json = NULL;
    CHECK(json_tree_read(cli->arena, text, strlen(text), &json, NULL) == 0);
    json_tree_set(json, "cmd", cli_text_tree(cli, make_script(cli, p)));
    json_tree_set(json, "instances", json_tree_new_integer(cli->arena, (int64_t)p->host_count));
    JSON_TREE_FOREACH (p->programs, check) {
        JSON_TREE_FOREACH (json_tree_get(check, "apps"), name) {
            const struct json_tree *app = find_app(p, name->text);
            for (size_t i = 0; app != NULL && i < ARRAY_COUNT(shared); i++)
                if (json_tree_has(app, shared[i]))
                    json_tree_set(json, shared[i],
                                  cli_text_tree(cli, json_tree_text(app, shared[i])));
        }
    }
    return cli_json_text(cli, json);
}

// Replaces a probe that a killed command has left, but no other app.
static int start(struct cli *cli, const struct probe *p, struct error *err)
{
    struct json_tree *json;
    int r = cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/apps", p->id, ""), NULL, &json, err);
    if (r != 0 && r != CLI_ERROR_NOT_FOUND)
        return r;
    if (r == 0 && cli_package_label(json_tree_get(json, "app"), PROBE_LABEL)[0] == '\0')
        return error_set(err, CLI_ERROR_FAILED, "Another app has the id %s", p->id);
    // `force` is also for a probe that is deleted, and still ends.
    const char *target = cli_app_path(cli, "/v2/apps", p->id, "?force=true&partialUpdate=false");
    r = cli_app_ask(cli, "PUT", target, make_app(cli, p), NULL, err);
    return r == CLI_ERROR_UNREACHABLE ? cli_wrap(err, r, "If the app %s exists, delete it", p->id)
                                      : r;
}

// ---- its answers ----

static void read_answer(struct cli *cli, struct probe *p, const struct app_task *task)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct app_place place = {0};
    struct error ignored;
    uint64_t next, size;
    if (cli_app_find_place_soon(cli, &p->places, task, &place, &ignored) != 0)
        return;
    place.agent->sandbox.path = place.path;
    if (cli_sandbox_read(&place.agent->sandbox, p->file, 0, &text, &next, &size, &ignored) != 0)
        return;
    if (text.size > 0 && text_ends_with(text.data, "\nend\n"))
        map_put(&p->answers, task->host, arena_strdup(cli->arena, text.data));
}

static bool is_interrupted(void)
{
    sigset_t pending;
    sigpending(&pending);
    return sigismember(&pending, SIGINT) || sigismember(&pending, SIGTERM) ||
           sigismember(&pending, SIGHUP);
}

static void collect(struct cli *cli, struct probe *p)
{
    double began = cli_now();
    while (p->answers.count < p->host_count && !is_interrupted()) {
        struct app_view view = {0};
        struct error ignored;
        nanosleep(&(struct timespec){.tv_nsec = 200 * 1000 * 1000}, NULL);
        cli_progress(cli, "Looking for the package's programs on the agents");
        if (cli_app_view(cli, p->id, &view, &ignored) != 0)
            return;
        for (size_t i = 0; i < view.task_count && cli_now() - began < PATIENCE_S; i++)
            if (view.tasks[i].is_ready && !map_has(&p->answers, view.tasks[i].host))
                read_answer(cli, p, &view.tasks[i]);
        double limit = p->answers.count < view.task_count ? PATIENCE_S : PLACING_S;
        if (cli_now() - began >= limit)
            return;
    }
}

// Runs the probe, with signals blocked until its app is deleted again.
static int run(struct cli *cli, struct probe *p, struct error *err)
{
    sigset_t held, former;
    struct error trouble;
    sigemptyset(&held);
    sigaddset(&held, SIGINT);
    sigaddset(&held, SIGTERM);
    sigaddset(&held, SIGHUP);
    sigaddset(&held, SIGPIPE);
    sigprocmask(SIG_BLOCK, &held, &former);
    int r = start(cli, p, err);
    if (r == 0) {
        collect(cli, p);
        const char *target = cli_app_path(cli, "/v2/apps", p->id, "?force=true");
        if (cli_app_ask(cli, "DELETE", target, NULL, NULL, &trouble) != 0)
            fprintf(stderr, "Warning: remove the app %s yourself. %s\n", p->id,
                    cli_clean(cli->arena, trouble.text));
    }
    cli_progress_end();
    sigprocmask(SIG_SETMASK, &former, NULL);
    return r;
}

// ---- the verdict ----

// Returns the first word like "1.34.3" in a line, or NULL.
static const char *find_version(struct cli *cli, const char *line)
{
    for (const char *at = line; *at != '\0';) {
        at += strcspn(at, "0123456789");
        size_t size = strspn(at, "0123456789.");
        if (size > 0 && memchr(at, '.', size - 1) != NULL)
            return arena_strndup(cli->arena, at, size - (at[size - 1] == '.'));
        at += size;
    }
    return NULL;
}

// Returns what an answer lacks for one check, or NULL. A version that is unknown passes.
static const char *find_lack(struct cli *cli, const struct probe *p, const struct json_tree *wanted,
                             const char *answer, bool minds_versions)
{
    AUTO_BUF struct buf out = BUF_INIT;
    JSON_TREE_FOREACH (p->programs, check) {
        JSON_TREE_FOREACH (json_tree_get(check, "names"), name) {
            size_t size = strcspn(answer, "\n");
            const char *line = arena_strndup(cli->arena, answer, size);
            const char *version = find_version(cli, line), *between = out.size > 0 ? ", " : "";
            answer += size + (answer[size] == '\n');
            if (check != wanted)
                continue;
            if (line[0] == '-')
                buf_printf(&out, "%sno %s", between, name->text);
            else if (minds_versions && version != NULL && !package_supports(check, version))
                buf_printf(&out, "%s%s %s (the package supports %s to %s)", between, name->text,
                           version, json_tree_text(check, "from"), json_tree_text(check, "to"));
        }
    }
    return out.size > 0 ? arena_strdup(cli->arena, out.data) : NULL;
}

// Returns true if the check is for that app, or with NULL for any, and the agent could get it.
static bool concerns(const struct probe *p, const struct json_tree *check,
                     const struct json_tree *app, const package_agent *agent)
{
    JSON_TREE_FOREACH (json_tree_get(check, "apps"), name) {
        const struct json_tree *one = find_app(p, name->text);
        if (one != NULL && (app == NULL || one == app) && cli_package_fits(one, agent))
            return true;
    }
    return false;
}

static void tell_lacks(struct cli *cli, const struct probe *p, const struct json_tree *check)
{
    struct map told = MAP_INIT;
    for (package_agent **at = p->agents; *at != NULL; at++) {
        const char *host = (*at)->agent_info->hostname, *answer = map_get(&p->answers, host);
        if (answer == NULL || map_has(&told, host) || !concerns(p, check, NULL, *at))
            continue;
        const char *lack = find_lack(cli, p, check, answer, true);
        if (lack == NULL)
            continue;
        map_put(&told, host, *at);
        if (told.count <= HOSTS_NAMED)
            fprintf(stderr, "Warning: the agent %s has %s\n",
                    cli_clean(cli->arena, node_name_of_agent((*at)->agent_info)),
                    cli_clean(cli->arena, lack));
    }
    if (told.count > HOSTS_NAMED)
        fprintf(stderr, "  More agents lack such programs: %zu.\n", told.count - HOSTS_NAMED);
    if (told.count > 0 && json_tree_has(check, "advice"))
        fprintf(stderr, "  %s\n", cli_clean(cli->arena, json_tree_text(check, "advice")));
    map_free(&told);
}

// Returns true if there are agents for the app, and each one is known to lack a program.
static bool is_homeless(struct cli *cli, const struct probe *p, const struct json_tree *app)
{
    bool has_agent = false;
    for (package_agent **at = p->agents; *at != NULL; at++) {
        const char *answer = map_get(&p->answers, (*at)->agent_info->hostname);
        bool lacks = false;
        if (!cli_package_fits(app, *at))
            continue;
        if (answer == NULL)
            return false;
        JSON_TREE_FOREACH (p->programs, check)
            if (concerns(p, check, app, *at) && find_lack(cli, p, check, answer, false) != NULL)
                lacks = true;
        if (!lacks)
            return false;
        has_agent = true;
    }
    return has_agent;
}

static size_t count_hosts(package_agent **agents)
{
    struct map hosts = MAP_INIT;
    for (package_agent **at = agents; *at != NULL; at++)
        if (cli_package_takes_tasks(*at))
            map_put(&hosts, (*at)->agent_info->hostname, *at);
    size_t count = hosts.count;
    map_free(&hosts);
    return count;
}

const char *cli_package_probe(struct cli *cli, const struct json_tree *programs,
                              const struct json_tree *group)
{
    struct probe p = {
        .programs = programs,
        .group = group,
        .agents = programs->count > 0 ? cli_package_agents(cli) : NULL,
        .id = arena_printf(cli->arena, "%s-probe", json_tree_text(group, "id")),
        .file = arena_printf(cli->arena, "found-%.0f-%d", cli_now(), (int)getpid()),
        .places = {.timeout_ms = READ_MS},
    };
    struct error err;
    const char *homeless = NULL;
    size_t hosts = p.agents != NULL ? count_hosts(p.agents) : 0;
    if (programs->count > 0 && p.agents == NULL)
        fputs("Warning: the agents' programs were not checked. The master is not known, or does "
              "not answer\n",
              stderr);
    if (hosts == 0)
        return NULL;
    p.host_count = hosts < HOSTS_MAX ? hosts : HOSTS_MAX;
    if (run(cli, &p, &err) != 0)
        fprintf(stderr, "Warning: the agents' programs were not checked. %s\n",
                cli_clean(cli->arena, err.text));
    else if (p.answers.count < hosts)
        fprintf(stderr, "Warning: the programs were checked on only %zu of %zu machines\n",
                p.answers.count, hosts);
    JSON_TREE_FOREACH (programs, check)
        tell_lacks(cli, &p, check);
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app)
        if (homeless == NULL && cli_package_least_count(app) > 0 && is_homeless(cli, &p, app))
            homeless = json_tree_text(app, "id");
    map_free(&p.answers);
    cli_app_places_free(&p.places);
    return homeless;
}
