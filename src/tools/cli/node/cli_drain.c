// SPDX-License-Identifier: Apache-2.0

#include "cli/node/cli_drain.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "base/words.h"
#include "cli/frame/shared/cli_parts.h"
#include "model/task_state.h"
#include "remote/cli_access.h"
#include "remote/cli_progress.h"
#include "remote/node_survey.h"

#define WAY_OUT "--now ends all tasks at once"
#define BLOCKED_NS (300 * NS_PER_S) // without --timeout, an app may be blocked for this long
#define LOOKUPS_NS (20 * NS_PER_S)  // for all host names of the ingress

// ---- which frameworks are services ----

struct survey {
    const struct cli_drain *drain;
    struct map with_tasks, with_instances; // ids of frameworks
};

static void on_task(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct survey *s = ctx;
    if (list != CLI_TASKS_ACTIVE || task_state_is_terminal(task->state))
        return;
    for (size_t at = 0; at < s->drain->count; at++) {
        if (strcmp(task->agent_id->value, s->drain->agents[at]) != 0)
            continue;
        map_put(&s->with_tasks, task->framework_id->value, s);
        if (strstr(task->task_id->value, ".instance-") != NULL)
            map_put(&s->with_instances, task->framework_id->value, s);
    }
}

// Finds a service other than `known` that has tasks on the agents. A service is recognized by its
// name, or by the ids of its tasks. *ret_info is NULL if there is none.
static int find_other_service(struct cli *cli, const struct cli_drain *drain, const char *known,
                              const Mesos__V1__FrameworkInfo **ret_info, struct error *err)
{
    struct survey s = {.drain = drain};
    Mesos__V1__Master__Response__GetFrameworks *all = NULL;
    int r = cli_master_walk_tasks(cli, on_task, &s, err);
    if (r == 0 && s.with_tasks.count > 0)
        r = cli_master_frameworks(cli, &all, err);
    *ret_info = NULL;
    for (size_t at = 0; r == 0 && all != NULL && at < all->n_frameworks; at++) {
        const Mesos__V1__FrameworkInfo *info = all->frameworks[at]->framework_info;
        if (info->id == NULL || text_is_equal(info->id->value, known))
            continue;
        if (map_has(strcmp(info->name, "marathon") == 0 ? &s.with_tasks : &s.with_instances,
                    info->id->value))
            *ret_info = info;
    }
    map_free(&s.with_tasks);
    map_free(&s.with_instances);
    return r;
}

// ---- waiting ----

struct waiting {
    const struct cli_drain *drain;
    int64_t deadline;      // monotonic, as the next two; 0: there is no --timeout
    int64_t blocked_since; // 0: no app is blocked
    int64_t ending_since;  // when all that was left to wait for was first ending; 0: not yet
    char *framework_id;    // of the service
};

// What one look has found, as lines.
struct findings {
    struct buf waits, blocked, bound, unreplaced;
    bool is_moving; // of the apps in `waits`, some lack their replacements
};

static const char *path_of(struct cli *cli, const char *agent_id)
{
    return cli_app_path(cli, "/v2/drains", agent_id, "");
}

static void add_app(struct cli *cli, const struct cli_drain *drain, const struct json_tree *app,
                    struct findings *f)
{
    const char *state = json_tree_text(app, "state");
    bool is_bound = strcmp(state, "bound") == 0;
    bool is_short = is_bound || strcmp(state, "blocked") == 0;
    struct buf *out = &f->waits;
    if (strcmp(state, "spare") == 0 || (is_short && cli_has_flag(cli, "allow-downtime")) ||
        (is_bound && drain->abandons_volumes))
        out = &f->unreplaced;
    else if (is_short)
        out = is_bound ? &f->bound : &f->blocked;
    else if (strcmp(state, "ending") != 0)
        f->is_moving = true;
    const char *line = arena_printf(cli->arena, "%s: %s", json_tree_text(app, "id"),
                                    json_tree_text(app, "reason"));
    buf_printf(out, "%s%s", out->size > 0 ? "; " : "", cli_clean(cli->arena, line));
    if (out != &f->waits && json_tree_number(app, "readyNeeded") > 0)
        buf_printf(out, " (ready on other agents: %.0f; needed: %.0f)",
                   json_tree_number(app, "readyElsewhere"), json_tree_number(app, "readyNeeded"));
}

// Each request also extends the drain at the service.
static int ask(struct cli *cli, struct waiting *w, struct findings *f, struct error *err)
{
    for (size_t at = 0; at < w->drain->count; at++) {
        struct json_tree *json;
        int r = cli_app_ask(cli, "PUT", path_of(cli, w->drain->agents[at]), NULL, &json, err);
        if (r != 0)
            return r;
        if (json_tree_get(json, "apps")->type != JSON_TREE_ARRAY)
            return error_set(err, CLI_ERROR_FAILED, "mesos-marathon's answer holds no apps");
        mem_free(w->framework_id);
        w->framework_id = mem_strdup(json_tree_text(json, "frameworkId"));
        JSON_TREE_FOREACH (json_tree_get(json, "apps"), app)
            add_app(cli, w->drain, app, f);
    }
    return 0;
}

static int64_t read_clock(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * NS_PER_S + now.tv_nsec;
}

static int refuse(const struct buf *apps, struct error *err)
{
    return error_set(err, CLI_ERROR_FAILED,
                     "Not drained, since an app would have too few instances; --allow-downtime "
                     "accepts that. %s",
                     apps->data);
}

// With --grace, old instances are waited for only that long. The master's call then ends them.
static bool has_all_moved(struct waiting *w, const struct findings *f, int64_t now)
{
    if (f->blocked.size > 0 || f->is_moving)
        return false;
    if (f->waits.size == 0)
        return true;
    if (w->ending_since == 0)
        w->ending_since = now;
    return w->drain->grace_ns != NULL && now - w->ending_since >= *w->drain->grace_ns;
}

static bool is_out_of_time(struct waiting *w, const struct findings *f, int64_t now)
{
    if (w->deadline != 0)
        return now >= w->deadline;
    if (f->blocked.size == 0 || w->blocked_since == 0)
        w->blocked_since = f->blocked.size > 0 ? now : 0;
    return f->blocked.size > 0 && now - w->blocked_since >= BLOCKED_NS;
}

static int decide(struct cli *cli, struct waiting *w, const struct findings *f, bool *ret_is_over,
                  struct error *err)
{
    int64_t now = read_clock();
    *ret_is_over = true;
    if (f->bound.size > 0)
        return refuse(&f->bound, err);
    if (has_all_moved(w, f, now)) {
        if (f->unreplaced.size > 0)
            cli_progress_tell(cli, arena_printf(cli->arena, "Ending without a replacement: %s",
                                                f->unreplaced.data));
        return 0;
    }
    *ret_is_over = is_out_of_time(w, f, now);
    if (*ret_is_over && f->blocked.size > 0)
        return refuse(&f->blocked, err);
    if (*ret_is_over)
        return error_set(err, CLI_ERROR_FAILED,
                         "Not drained, since --timeout has passed; give a longer one. %s",
                         f->waits.data);
    if (f->blocked.size > 0)
        cli_progress_tell(cli, arena_printf(cli->arena,
                                            "Waiting for %s. To go on anyway, use --allow-downtime",
                                            f->blocked.data));
    else
        cli_progress_tell(cli, arena_printf(cli->arena, "Waiting for %s", f->waits.data));
    return 0;
}

static int look(struct cli *cli, void *ctx, bool *ret_is_over, struct error *err)
{
    struct findings f = {0};
    int r = ask(cli, ctx, &f, err);
    if (r == 0)
        r = decide(cli, ctx, &f, ret_is_over, err);
    buf_free(&f.waits);
    buf_free(&f.blocked);
    buf_free(&f.bound);
    buf_free(&f.unreplaced);
    return r;
}

// ---- the ingress' host names ----

// Adds the host's IPv4 addresses to the keys of `ips`.
static void resolve(const char *host, struct map *ips)
{
    char ip[NI_MAXHOST];
    struct addrinfo *all;
    if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_family = AF_INET}, &all) != 0)
        return;
    for (const struct addrinfo *one = all; one != NULL; one = one->ai_next)
        if (getnameinfo(one->ai_addr, one->ai_addrlen, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST) ==
            0)
            map_put(ips, ip, ips);
    freeaddrinfo(all);
}

static bool resolves_only_to(const char *host, const struct map *nodes)
{
    struct map ips = MAP_INIT;
    resolve(host, &ips);
    bool is_within = ips.count > 0;
    MAP_FOREACH (&ips, entry)
        is_within = is_within && map_has(nodes, entry->key);
    map_free(&ips);
    return is_within;
}

// Returns a host name that resolves to these nodes, or NULL. DNS does not follow a balancer's move.
static const char *find_bound_host(struct cli *cli, const struct cli_drain *drain,
                                   const struct json_tree *json)
{
    struct error ignored;
    struct map nodes = MAP_INIT;
    for (size_t at = 0; at < drain->count; at++) {
        Mesos__V1__Master__Response__GetAgents__Agent *agent;
        struct address address;
        if (cli_agent_of(cli, drain->agents[at], &agent, &ignored) == 0 &&
            agent->drain_info == NULL && cli_agent_address(agent, &address, &ignored) == 0)
            resolve(address.host, &nodes);
    }
    const char *found = NULL;
    int64_t deadline = read_clock() + LOOKUPS_NS;
    JSON_TREE_FOREACH (json_tree_get(json, "hosts"), host)
        if (found == NULL && read_clock() < deadline &&
            words_have("ready pending", json_tree_text(host, "state")) &&
            resolves_only_to(json_tree_text(host, "host"), &nodes))
            found = json_tree_text(host, "host");
    map_free(&nodes);
    return found;
}

static bool ends_balancer(const struct cli_drain *drain, const struct json_tree *ingress)
{
    JSON_TREE_FOREACH (json_tree_get(ingress, "balancers"), agent)
        for (size_t at = 0; at < drain->count; at++)
            if (text_is_equal(agent->text, drain->agents[at]))
                return true;
    return false;
}

// Refuses if a site would be down. DNS does not show where NAT or a floating IP leads, so the sites
// of a balancer that ends are named in any case.
static int check_sites(struct cli *cli, const struct cli_drain *drain, struct error *err)
{
    struct json_tree *json;
    struct error ignored;
    AUTO_BUF struct buf sites = BUF_INIT;
    bool accepts_downtime = drain->abandons_volumes || cli_has_flag(cli, "allow-downtime");
    if (cli_app_ask(cli, "GET", "/v2/ingress", NULL, &json, &ignored) != 0 ||
        json_tree_get(json, "hosts")->count == 0)
        return 0;
    const char *host = accepts_downtime ? NULL : find_bound_host(cli, drain, json);
    if (host != NULL)
        return error_set(
            err, CLI_ERROR_FAILED,
            "Not drained, since %s resolves to no other node, so its site would be "
            "down; --allow-downtime accepts that. First point the name at another node "
            "of the ingress",
            cli_clean(cli->arena, host));
    JSON_TREE_FOREACH (json_tree_get(json, "hosts"), one)
        if (words_have("ready pending", json_tree_text(one, "state")))
            buf_printf(&sites, "%s%s", sites.size > 0 ? ", " : "", json_tree_text(one, "host"));
    if (sites.size == 0 || !ends_balancer(drain, json))
        return 0;
    fprintf(stderr,
            "Warning: a balancer of the ingress ends. If NAT or a floating IP leads only to its "
            "node, these sites will be down: %s\n",
            cli_clean(cli->arena, sites.data));
    bool can_ask = isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
    return can_ask && !accepts_downtime ? cli_confirm(cli, err, "Go on?") : 0;
}

// ---- the whole ----

// The service could not be asked, with the error `code`. That matters only if it has tasks there.
static int do_without(struct cli *cli, const struct cli_drain *drain, int code, struct error *err)
{
    const Mesos__V1__FrameworkInfo *other;
    struct error own = *err;
    bool lacks_route = code == CLI_ERROR_NOT_FOUND && cli->status == 404;
    int r = find_other_service(cli, drain, NULL, &other, err);
    if (r != 0 || (other == NULL && !cli_has_flag(cli, "service")))
        return r;
    *err = own;
    if (lacks_route && cli_has_flag(cli, "service"))
        return error_set(err, CLI_ERROR_FAILED,
                         "Not drained, since --service cannot move instances: it is Marathon, or "
                         "no service. " WAY_OUT);
    if (lacks_route) { // no drain could be better, and scripts rely on the command
        fprintf(stderr, "Warning: The service is Marathon, and cannot start "
                        "replacements first. Its instances there end now\n");
        return 0;
    }
    return cli_wrap(err, code == CLI_ERROR_NOT_FOUND ? CLI_ERROR_UNREACHABLE : code,
                    "Not drained, since no service moves the instances there (" WAY_OUT ")");
}

static int move(struct cli *cli, struct cli_drain *drain, struct waiting *w, struct error *err)
{
    const Mesos__V1__FrameworkInfo *other;
    bool is_over = false;
    int r = check_sites(cli, drain, err);
    if (r != 0)
        return r;
    r = look(cli, w, &is_over, err);
    drain->is_begun = w->framework_id != NULL;
    if (r != 0 && !drain->is_begun)
        return do_without(cli, drain, r, err);
    if (!is_over)
        r = cli_app_look_on(cli, look, w, err);
    if (r == 0)
        r = find_other_service(cli, drain, w->framework_id, &other, err);
    if (r != 0 || other == NULL)
        return r;
    return error_set(err, CLI_ERROR_FAILED,
                     "Not drained, since the framework '%s' has instances there, too. Give its "
                     "address as --service to move them; " WAY_OUT,
                     cli_clean(cli->arena, other->name));
}

int cli_drain_refuse_windows(struct cli *cli, const struct cli_drain *drain, struct error *err)
{
    for (size_t at = 0; at < drain->count; at++) {
        struct json_tree *json;
        struct error ignored; // the master's refusal still follows
        const char *target = cli_access_query(cli, "/slaves", "slave_id", drain->agents[at]);
        if (cli_node_get_json(cli, target, &json, &ignored) != 0)
            continue;
        JSON_TREE_FOREACH (json_tree_get(json, "slaves"), agent)
            if (json_tree_has(agent, "unavailability"))
                return error_set(err, CLI_ERROR_FAILED,
                                 "Not drained, since the node has a maintenance window. Use `mesos "
                                 "maintenance start`, or cancel the window");
    }
    return 0;
}

int cli_drain_move(struct cli *cli, struct cli_drain *drain, struct error *err)
{
    struct waiting w = {.drain = drain};
    int64_t timeout_ns = 0;
    const char *timeout = cli_flag_value(cli, "timeout");
    if (timeout != NULL && cli_has_flag(cli, "now"))
        return error_set(err, CLI_ERROR_USAGE, "--now does not wait, so it takes no --timeout");
    int r = timeout != NULL ? cli_read_duration("timeout", timeout, &timeout_ns, err) : 0;
    if (r != 0 || cli_has_flag(cli, "now") || drain->count == 0)
        return r;
    if (timeout != NULL)
        w.deadline = time_add(read_clock(), timeout_ns);
    r = move(cli, drain, &w, err);
    cli_progress_end();
    mem_free(w.framework_id);
    return r;
}

// A failure does no harm, because the service forgets a drain after a minute.
void cli_drain_end(struct cli *cli, const struct cli_drain *drain)
{
    struct error ignored;
    int r = 0;
    for (size_t at = 0; r == 0 && drain->is_begun && at < drain->count; at++)
        r = cli_app_ask(cli, "DELETE", path_of(cli, drain->agents[at]), NULL, NULL, &ignored);
}
