// SPDX-License-Identifier: Apache-2.0
//
// Finds out whether the lock would reach every daemon, and lose no task. The open leader says who
// belongs to the cluster, and each daemon says what would break there.

#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/join/cli_in_place.h"
#include "model/framework.h"
#include "remote/cli_progress.h"

enum { DOORS_S = 10, PAUSE_US = 300 * 1000 };

typedef Mesos__V1__Master__Response__GetAgents__Agent agent_record;

struct check {
    struct cli *cli;
    const Meseta__Roster__Roster *roster;
    struct buf *obstacles;
    struct map *logins;
    bool has_laggard; // a door may yet bring the roster
    agent_record **agents;
    const char **machines; // of the agents
    size_t agent_count;
};

static int ask_locksmith(struct cli *cli, const char *folder, const char *target, const char *body,
                         struct cli_answer *ret_answer, struct error *err)
{
    struct cli_request request = {.method = body != NULL ? "POST" : "GET",
                                  .target = target,
                                  .body = body,
                                  .body_size = body != NULL ? strlen(body) : 0};
    return in_place_ask_locksmith(cli, folder, &request, ret_answer, err);
}

int lock_fetch_roster(struct cli *cli, const char *folder, struct roster **ret_roster,
                      struct error *err)
{
    struct cli_answer answer;
    int r = ask_locksmith(cli, folder, "/meseta/roster", NULL, &answer, err);
    return r != 0 ? r : roster_parse(answer.body, answer.size, ret_roster, err);
}

// ---- the daemons ----

// `answer` is NULL if none came; `why` may then say more. Returns the daemon's machine, or NULL.
static const char *judge(struct check *c, const char *who, const struct cli_answer *answer,
                         const char *why)
{
    struct arena *arena = c->cli->arena;
    struct json_tree *json;
    if (answer == NULL) {
        buf_printf(c->obstacles, "%s does not answer%s%s\n", who, why != NULL ? ": " : "",
                   why != NULL ? why : "");
        return NULL;
    }
    if (answer->status != 200 ||
        json_tree_read(arena, answer->body, answer->size, &json, NULL) < 0 ||
        !json_tree_has(json, "version")) {
        buf_printf(c->obstacles,
                   "%s would stay open. Run `mesos cluster join --in-place` there, or restart it "
                   "with --membership\n",
                   who);
        return NULL;
    }
    if (json_tree_integer(json, "version") < (int64_t)c->roster->version) {
        buf_printf(c->obstacles,
                   "%s would not hear of the lock. Its mesos-door must run, and reach the "
                   "locksmith. After a crash of this machine, that takes a minute\n",
                   who);
        c->has_laggard = true;
        return NULL;
    }
    char *rest, *lines = arena_strdup(arena, json_tree_text(json, "obstacles"));
    for (char *line = strtok_r(lines, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest))
        buf_printf(c->obstacles, "%s: %s\n", who, line);
    return arena_strdup(arena, json_tree_text(json, "machine"));
}

static void check_daemon(struct check *c, enum lock_place place, const char *listed)
{
    struct address address;
    struct cli_answer answer;
    struct error why;
    if (listed == NULL)
        return;
    int r = address_parse(listed, 0, &address, &why);
    if (r == 0)
        r = in_place_ask_open(c->cli, &address, LOCKING_READY_PATH, &answer, &why);
    if (r == 0)
        lock_logins_take(c->cli, c->logins, &answer, place, listed);
    const char *what = place == LOCK_AT_MASTER ? "master" : "service";
    judge(c, arena_printf(c->cli->arena, "The %s %s", what, listed), r == 0 ? &answer : NULL,
          r == 0 ? NULL : why.text);
}

static const char *name_agent(struct cli *cli, const agent_record *agent)
{
    const Mesos__V1__AgentInfo *info = agent->agent_info;
    return arena_printf(cli->arena, "The agent %s:%d (%s)", info->hostname, info->port,
                        info->id->value);
}

static bool on_agent(void *ctx, size_t index, const struct cli_answer *answer)
{
    struct check *c = ctx;
    c->machines[index] = judge(c, name_agent(c->cli, c->agents[index]), answer, NULL);
    lock_logins_take(c->cli, c->logins, answer, LOCK_AT_AGENT,
                     c->agents[index]->agent_info->hostname);
    return true;
}

static int check_agents(struct check *c, struct error *err)
{
    struct cli *cli = c->cli;
    size_t count, awaited;
    int r = cli_master_known_agents(cli, &c->agents, &count, &awaited, err);
    if (r != 0)
        return r;
    c->agent_count = count;
    c->machines = arena_calloc(cli->arena, count + 1, sizeof(*c->machines));
    struct cli_request *requests = arena_calloc(cli->arena, count + 1, sizeof(*requests));
    struct address *addresses = arena_calloc(cli->arena, count + 1, sizeof(*addresses));
    for (size_t i = 0; i < count && r == 0; i++) {
        r = cli_agent_address(c->agents[i], &addresses[i], err);
        requests[i] = (struct cli_request){
            .method = "GET", .address = &addresses[i], .target = LOCKING_READY_PATH};
    }
    if (r != 0)
        return r;
    cli_http_ask_many(requests, count, on_agent, c);
    for (size_t i = count; i < count + awaited; i++)
        buf_printf(c->obstacles,
                   "%s has not come back to the leader. Start it, or run `mesos agent gone`\n",
                   name_agent(cli, c->agents[i]));
    c->has_laggard = c->has_laggard || awaited > 0;
    return 0;
}

// ---- the rules ----

static bool on_rules(void *ctx, size_t index, const struct cli_answer *answer)
{
    (void)index;
    return judge(ctx, "The leader", answer, NULL) != NULL;
}

// Checks the ACLs for each agent, whose principal will be its node's name after the lock.
static void check_rules(struct check *c)
{
    struct cli *cli = c->cli;
    struct cli_request *requests = arena_calloc(cli->arena, c->agent_count + 1, sizeof(*requests));
    for (size_t i = 0; i < c->agent_count; i++) {
        AUTO_BUF struct buf target = BUF_INIT;
        buf_puts(&target, LOCKING_READY_PATH "?agent=");
        text_percent_encode(&target, c->agents[i]->agent_info->id->value);
        buf_puts(&target, "&machine=");
        text_percent_encode(&target, c->machines[i]);
        requests[i] = (struct cli_request){.method = "GET",
                                           .address = &cli->leader,
                                           .target = arena_strdup(cli->arena, target.data)};
    }
    cli_http_ask_many(requests, c->agent_count, on_rules, c);
}

// ---- the frameworks ----

static int note_frameworks(struct check *c, struct buf *notes, struct error *err)
{
    Mesos__V1__Master__Response__GetFrameworks *all;
    int r = cli_master_frameworks(c->cli, &all, err);
    for (size_t i = 0; r == 0 && i < all->n_frameworks; i++) {
        const Mesos__V1__FrameworkInfo *info = all->frameworks[i]->framework_info;
        lock_logins_add(c->cli, c->logins, info->principal, LOCK_USED_BY_FRAMEWORK, info->name);
        if (!framework_is_service(info))
            buf_printf(notes, "%s (%s)\n", info->name, info->id->value);
    }
    return r;
}

// ---- all of it ----

// The masters come first: once they have paused, the agents know of every task.
static int check_cluster(struct check *c, struct buf *notes, struct error *err)
{
    for (size_t i = 0; i < c->roster->n_masters; i++) {
        check_daemon(c, LOCK_AT_MASTER, c->roster->masters[i]->address);
        check_daemon(c, LOCK_AT_SERVICE, c->roster->masters[i]->service);
    }
    int r = check_agents(c, err);
    if (r == 0)
        r = note_frameworks(c, notes, err);
    if (r != 0)
        return cli_wrap(err, r, "The cluster does not say who belongs to it");
    if (c->obstacles->size == 0)
        check_rules(c);
    return 0;
}

int lock_set_closing(struct cli *cli, const char *folder, bool is_closing, struct error *err)
{
    struct cli_answer answer;
    return ask_locksmith(cli, folder, "/meseta/settings",
                         is_closing ? "{\"is_closing\":true}" : "{}", &answer, err);
}

int lock_check(struct cli *cli, const char *folder, bool is_closing, struct buf *obstacles,
               struct buf *notes, struct map *logins, struct error *err)
{
    struct roster *roster;
    // This gives the roster a new version. It goes the same way as the lock will.
    int r = lock_set_closing(cli, folder, is_closing, err);
    if (r == 0)
        r = lock_fetch_roster(cli, folder, &roster, err);
    if (r != 0)
        return r;
    AUTO_FREE char *masters = membership_list_masters(roster);
    cli->master = arena_strdup(cli->arena, masters);
    cli->master_source = "the locksmith";
    struct check c = {
        .cli = cli, .roster = roster_message(roster), .obstacles = obstacles, .logins = logins};
    double began = cli_now();
    do {
        cli_progress(cli, "Checking that each daemon is ready for the lock");
        usleep(PAUSE_US);
        buf_clear(obstacles);
        buf_clear(notes);
        for (int place = 0; place < LOCK_PLACE_COUNT; place++)
            lock_logins_forget(logins, (enum lock_place)place);
        c.has_laggard = false;
        r = check_cluster(&c, notes, err);
    } while (r == 0 && c.has_laggard && cli_now() - began < DOORS_S);
    cli_progress_end();
    roster_free(roster);
    return r;
}
