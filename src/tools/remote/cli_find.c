// SPDX-License-Identifier: Apache-2.0
//
// Resolves the ids, prefixes and names that users type.

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/codes.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/node_name.h"
#include "remote/remote.h"
#include "wire/json_tree.h"

// Better matches rank higher. The steps are 2, so that callers can add 1 for a live object.
enum { RANK_PART = 2, RANK_NAME = 4, RANK_ID = 6 };

// ---- parts of ids ----

enum { UUID_SIZE = 36, UUID_PART_MIN = 8 };

#define DIGITS "0123456789"

// Returns where the id's first UUID starts, or NULL.
static const char *find_uuid(const char *id)
{
    for (const char *at = id; *at != '\0'; at++) {
        size_t i = 0;
        while (i < UUID_SIZE &&
               (i == 8 || i == 13 || i == 18 || i == 23 ? at[i] == '-'
                                                        : isxdigit((unsigned char)at[i]) != 0))
            i++;
        if (i == UUID_SIZE)
            return at;
    }
    return NULL;
}

// "web-1" is no short form of "web-10": it is the whole id of another task.
static bool cuts_number(const char *id, size_t size)
{
    const char *uuid = find_uuid(id), *rest = id + size;
    if (uuid != NULL && rest > uuid && rest < uuid + UUID_SIZE)
        return false;
    size_t digits = strspn(rest, DIGITS);
    return isdigit((unsigned char)rest[-1]) && digits > 0 && !isalpha((unsigned char)rest[digits]);
}

static bool is_last_part(const char *wanted, const char *id)
{
    size_t size = strlen(wanted), id_size = strlen(id);
    return size > 0 && size < id_size && id[id_size - size - 1] == '-' &&
           strcmp(id + id_size - size, wanted) == 0;
}

// Returns whether that part of the id cannot be the whole id or name of something that is gone.
static bool is_sure_part(const char *wanted, const char *id, bool is_task)
{
    const char *uuid = find_uuid(id);
    size_t size = strlen(wanted);
    if (!is_task && is_last_part(wanted, id))
        return true;
    if (uuid == NULL || !text_starts_with(id, wanted))
        return false;
    return uuid == id ? size >= UUID_PART_MIN : id + size > uuid;
}

static bool changes_something(const struct cli *cli)
{
    static const char *const starts[] = {
        "task kill",        "agent drain",        "agent gone",  "agent deactivate",
        "agent reactivate", "framework teardown", "image prune", "maintenance "};
    for (size_t i = 0; i < ARRAY_COUNT(starts); i++)
        if (text_starts_with(cli->name, starts[i]))
            return true;
    return false;
}

// A command that changes something must not hit "db-backup" because "db" is gone. `id` is the only
// match.
static int check_part(const struct cli *cli, const struct cli_match *match, const char *id,
                      struct error *err)
{
    if (match->rank >= RANK_NAME || !changes_something(cli))
        return 0;
    if (is_sure_part(match->wanted, id, strcmp(match->what, "task") == 0))
        return 0;
    return error_set(err, CLI_ERROR_NOT_FOUND,
                     "There is no %s '%s'. If you mean '%s', give its whole id", match->what,
                     match->wanted, id);
}

// ---- the best match ----

int cli_match_rank(const char *wanted, const char *id, const char *name)
{
    if (strcmp(wanted, id) == 0)
        return RANK_ID;
    if (name != NULL && strcmp(wanted, name) == 0)
        return RANK_NAME;
    size_t size = strlen(wanted);
    bool is_first = size > 0 && text_starts_with(id, wanted) && !cuts_number(id, size);
    return is_first || is_last_part(wanted, id) ? RANK_PART : 0;
}

void cli_match_offer(struct cli_match *match, struct arena *arena, int rank, const char *id,
                     void *value)
{
    if (rank == 0 || rank < match->rank)
        return;
    if (rank > match->rank) {
        match->rank = rank;
        match->count = 0;
    }
    if (match->count == 0)
        match->value = value;
    if (match->count < ARRAY_COUNT(match->ids))
        match->ids[match->count] = arena_strdup(arena, id);
    match->count++;
}

int cli_match_end(const struct cli_match *match, struct error *err)
{
    if (match->count == 0) {
        return error_set(err, CLI_ERROR_NOT_FOUND, "There is no %s '%s'", match->what,
                         match->wanted);
    }
    if (match->count == 1)
        return 0;
    AUTO_BUF struct buf names = BUF_INIT;
    size_t named = match->count < ARRAY_COUNT(match->ids) ? match->count : ARRAY_COUNT(match->ids);
    for (size_t i = 0; i < named; i++)
        buf_printf(&names, "%s%s", i > 0 ? ", " : "", match->ids[i]);
    if (match->count > named)
        buf_printf(&names, " and %zu more", match->count - named);
    return error_set(err, CLI_ERROR_AMBIGUOUS, "'%s' could be %zu %ss: %s", match->wanted,
                     match->count, match->what, names.data);
}

// ---- agents ----

typedef Mesos__V1__Master__Response__GetAgents__Agent agent_message;

// Returns the rows of the dashboard that may be those of unreachable agents.
static const struct json_tree *find_unreachable_rows(struct cli *cli)
{
    struct cli_answer answer;
    struct json_tree *page;
    struct error ignored;
    const char *target = "/dashboard/agents?search=unreachable&sort=host&limit=1000";
    if (cli_master_get(cli, target, &answer, &ignored) != 0 ||
        json_tree_read(cli->arena, answer.body, answer.size, &page, &ignored) < 0)
        return json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    return json_tree_get(page, "rows");
}

// The search also looks at names and attributes.
static bool is_unreachable(const struct json_tree *row)
{
    return strcmp(json_tree_text(row, "state"), "unreachable") == 0;
}

static const char *make_title(struct cli *cli, const char *id, const char *name)
{
    return cli_clean(cli->arena,
                     name[0] != '\0' ? arena_printf(cli->arena, "%s (%s)", id, name) : id);
}

size_t cli_unreachable_agents(struct cli *cli, struct cli_unreachable **ret_agents)
{
    const struct json_tree *rows = find_unreachable_rows(cli);
    struct cli_unreachable *agents = arena_calloc(cli->arena, rows->count + 1, sizeof(*agents));
    size_t count = 0;
    JSON_TREE_FOREACH (rows, row) {
        const char *id = json_tree_text(row, "id"), *host = json_tree_text(row, "host");
        if (is_unreachable(row))
            agents[count++] = (struct cli_unreachable){id, host, make_title(cli, id, host)};
    }
    *ret_agents = agents;
    return count;
}

// The value of an awaited agent is its message, and that of an unreachable agent is NULL.
static struct node_search search_absent(struct cli *cli, agent_message **awaited, size_t count,
                                        const char *wanted, bool takes_names)
{
    struct node_search search = {.word = wanted, .wants_agent = true, .takes_guesses = true};
    JSON_TREE_FOREACH (find_unreachable_rows(cli), row) {
        const char *name_key = takes_names || !json_tree_has(row, "hostname") ? "host" : "hostname";
        const struct node_names names = {
            json_tree_text(row, name_key), json_tree_get(row, "hostname")->text,
            json_tree_get(row, "pid")->text, json_tree_text(row, "id")};
        if (is_unreachable(row))
            node_search_offer(&search, &names, NULL);
    }
    for (size_t i = 0; i < count; i++) {
        struct node_names names = node_names_of_agent(awaited[i]->agent_info, NULL);
        names.name = takes_names ? names.name : names.hostname;
        node_search_offer(&search, &names, awaited[i]);
    }
    search.noun = count > 0 ? "absent agent" : "unreachable agent";
    return search;
}

static const char *advise_on_awaited(const struct cli *cli, bool needs_id)
{
    if (text_starts_with(cli->name, "maintenance "))
        return "Give its machine as HOSTNAME/IP";
    return needs_id ? "If you mean it, give its id"
                    : "Frameworks do not replace its tasks before the master's "
                      "--agent_reregister_timeout (10 minutes by default). Start it, or use `mesos "
                      "agent gone` if it is lost for good";
}

// For a word that names no registered agent. Returns CLI_ERROR_NOT_FOUND.
static int explain_absence(struct cli *cli, const struct node_search *absent, struct error *err)
{
    struct error several;
    bool needs_id = changes_something(cli) && text_starts_with(cli->name, "agent ");
    if (absent->count == 0)
        return error_tag(err, CODE_NO_SUCH_AGENT,
                         error_set(err, CLI_ERROR_NOT_FOUND,
                                   CLI_NO_AGENT " '%s'. `mesos agent list` has their ids and hosts",
                                   absent->word));
    if (node_search_end(absent, &several) != 0)
        return error_set(err, CLI_ERROR_NOT_FOUND, "%s", several.text);
    const char *title = make_title(cli, absent->candidates[0].id, absent->candidates[0].name);
    if (absent->found == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND, "Agent %s is unreachable%s", title,
                         needs_id ? ". If you mean it, give its full id" : "");
    return error_set(err, CLI_ERROR_NOT_FOUND, "Agent %s has not come back to this master. %s",
                     title, advise_on_awaited(cli, needs_id));
}

static int find_agent(struct cli *cli, const char *wanted, bool takes_awaited,
                      agent_message **ret_agent, struct error *err)
{
    agent_message **agents;
    size_t count, awaited = 0;
    int r = cli_master_known_agents(cli, &agents, &count, &awaited, err);
    if (r != 0)
        return r;
    struct node_search search = {.word = wanted, .wants_agent = true, .takes_guesses = true};
    // Scripts name agents by their host names, which count before another node's name.
    bool is_hostname = false;
    for (size_t i = 0; i < count; i++)
        is_hostname |= text_is_equal_nocase(wanted, agents[i]->agent_info->hostname);
    for (size_t i = 0; i < count + (takes_awaited ? awaited : 0); i++) {
        struct node_names names = node_names_of_agent(agents[i]->agent_info, agents[i]->pid);
        names.name = is_hostname ? names.hostname : names.name;
        // The node of an awaited agent may have a new agent by now, so only its id counts.
        enum node_fit fit = node_fit_of(wanted, &names);
        if (i < count || fit == NODE_FIT_ID || fit <= NODE_FIT_ID_PART)
            node_search_offer(&search, &names, agents[i]);
    }
    if (!is_hostname && (search.fit == NODE_FIT_NAME || search.fit == NODE_FIT_CAPITALS)) {
        const struct node_search absent =
            search_absent(cli, agents + count, awaited, wanted, false);
        if (absent.fit >= NODE_FIT_CAPITALS) {
            explain_absence(cli, &absent, err);
            return CLI_ERROR_NOT_FOUND;
        }
    }
    // "n1" must not mean n1.example.org while the node n1 is away.
    if (search.count == 0 || search.fit == NODE_FIT_SHORT) {
        const struct node_search absent = search_absent(cli, agents + count, awaited, wanted, true);
        if (search.count == 0 || absent.fit > search.fit ||
            (absent.fit == search.fit &&
             strcmp(absent.candidates[0].name, search.candidates[0].name) != 0)) {
            explain_absence(cli, &absent, err);
            return CLI_ERROR_NOT_FOUND;
        }
    }
    if ((r = node_search_end(&search, err)) != 0)
        return r;
    if (search.fit == NODE_FIT_GUESS && changes_something(cli))
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "There is no agent '%s'. If you mean '%s', give its whole id", wanted,
                         search.candidates[0].id);
    *ret_agent = search.found;
    return 0;
}

int cli_find_agent(struct cli *cli, const char *wanted,
                   Mesos__V1__Master__Response__GetAgents__Agent **ret_agent, struct error *err)
{
    return find_agent(cli, wanted, false, ret_agent, err);
}

int cli_find_known_agent(struct cli *cli, const char *wanted,
                         Mesos__V1__Master__Response__GetAgents__Agent **ret_agent,
                         struct error *err)
{
    return find_agent(cli, wanted, true, ret_agent, err);
}

int cli_find_agent_address(struct cli *cli, const char *wanted, struct address *ret_address,
                           struct error *err)
{
    Mesos__V1__Master__Response__GetAgents__Agent *agent;
    int r = cli_find_agent(cli, wanted, &agent, err);
    return r != 0 ? r : cli_agent_address(agent, ret_address, err);
}

int cli_agent_of(struct cli *cli, const char *agent_id,
                 Mesos__V1__Master__Response__GetAgents__Agent **ret_agent, struct error *err)
{
    Mesos__V1__Master__Response__GetAgents__Agent **agents;
    size_t count;
    int r = cli_master_agents(cli, &agents, &count, err);
    if (r != 0)
        return r;
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__AgentID *id = agents[i]->agent_info->id;
        if (id != NULL && strcmp(id->value, agent_id) == 0) {
            *ret_agent = agents[i];
            return 0;
        }
    }
    return error_set(err, CLI_ERROR_UNREACHABLE,
                     "The agent %s is not there: unreachable, gone, or shut down", agent_id);
}

// ---- frameworks ----

int cli_find_framework(struct cli *cli, const char *wanted,
                       Mesos__V1__Master__Response__GetFrameworks__Framework **ret_framework,
                       bool *ret_is_completed, struct error *err)
{
    Mesos__V1__Master__Response__GetFrameworks *all;
    int r = cli_master_frameworks(cli, &all, err);
    if (r != 0)
        return r;
    struct cli_match match = {.wanted = wanted, .what = "framework"};
    for (size_t i = 0; i < all->n_frameworks + all->n_completed_frameworks; i++) {
        bool is_alive = i < all->n_frameworks;
        Mesos__V1__Master__Response__GetFrameworks__Framework *framework =
            is_alive ? all->frameworks[i] : all->completed_frameworks[i - all->n_frameworks];
        const Mesos__V1__FrameworkInfo *info = framework->framework_info;
        const char *id = info->id != NULL ? info->id->value : "";
        int rank = cli_match_rank(wanted, id, info->name);
        cli_match_offer(&match, cli->arena, rank > 0 ? rank + is_alive : 0,
                        arena_printf(cli->arena, "%s (%s)", id, info->name), framework);
    }
    r = cli_match_end(&match, err);
    if (r != 0)
        return r;
    Mesos__V1__Master__Response__GetFrameworks__Framework *found = match.value;
    CHECK(found != NULL);
    if (found->framework_info->id != NULL)
        r = check_part(cli, &match, found->framework_info->id->value, err);
    if (r == 0) {
        *ret_framework = found;
        *ret_is_completed = match.rank % 2 == 0;
    }
    return r;
}

// ---- tasks ----

struct task_search {
    struct cli *cli;
    const char *framework_id; // NULL: any
    struct cli_match match;
    struct map seen; // "framework task" of candidates of the best rank -> Mesos__V1__Task
};

// Whether the best candidates have all ended, and have the very id or name that was typed.
static bool is_rerun(const struct cli_match *match)
{
    return match->rank == RANK_ID || match->rank == RANK_NAME;
}

static double last_change(const Mesos__V1__Task *task)
{
    return task->n_statuses > 0 ? task->statuses[task->n_statuses - 1]->timestamp : 0;
}

// The tasks of the app shop/web have Marathon's name web.shop, and ids that begin with shop_web.
static bool is_of_app(const char *app, const char *task_id)
{
    if (strchr(app, '/') == NULL)
        return false;
    for (app += app[0] == '/'; *app != '\0'; app++, task_id++)
        if (*task_id != (*app == '/' ? '_' : *app))
            return false;
    return text_starts_with(task_id, ".instance-");
}

static void consider(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct task_search *search = ctx;
    struct arena *arena = search->cli->arena;
    const char *framework_id = task->framework_id->value;
    if (search->framework_id != NULL && strcmp(search->framework_id, framework_id) != 0)
        return;
    int rank = cli_match_rank(search->match.wanted, task->task_id->value, task->name);
    if (rank < RANK_NAME && is_of_app(search->match.wanted, task->task_id->value))
        rank = RANK_NAME;
    rank += rank > 0 && list != CLI_TASKS_COMPLETED;
    if (rank == 0 || rank < search->match.rank)
        return;
    if (rank > search->match.rank)
        map_clear(&search->seen);
    const char *id = arena_printf(arena, "%s (framework %s)", task->task_id->value, framework_id);
    if (rank == search->match.rank && is_rerun(&search->match) &&
        last_change(task) > last_change(search->match.value)) {
        search->match.value = WIRE_COPY(arena, Mesos__V1__Task, task);
    }
    // A task id that was used twice counts once, and the later run wins.
    if (map_has(&search->seen, id)) {
        if (search->match.count == 1)
            search->match.value = WIRE_COPY(arena, Mesos__V1__Task, task);
        return;
    }
    bool is_first = rank > search->match.rank || search->match.count == 0;
    map_put(&search->seen, id, search);
    cli_match_offer(&search->match, arena, rank, id,
                    is_first ? WIRE_COPY(arena, Mesos__V1__Task, task) : NULL);
}

int cli_find_task_in(struct cli *cli, const char *wanted, const char *framework_id,
                     Mesos__V1__Task **ret_task, struct error *err)
{
    struct task_search search = {
        .cli = cli, .framework_id = framework_id, .match = {.wanted = wanted, .what = "task"}};
    int r = cli_master_walk_tasks(cli, consider, &search, err);
    if (r == 0 && search.match.count > 1 && is_rerun(&search.match)) {
        const Mesos__V1__Task *task = search.match.value;
        fprintf(stderr, "mesos: '%s' is the latest of %zu ended tasks, of framework %s\n",
                cli_clean(cli->arena, task->task_id->value), search.match.count,
                cli_clean(cli->arena, task->framework_id->value));
    } else if (r == 0) {
        r = cli_match_end(&search.match, err);
    }
    const char *first = search.match.ids[0];
    if (r == CLI_ERROR_AMBIGUOUS && first != NULL && strstr(first, ".instance-") != NULL)
        cli_wrap(err, r, "Choose a task, or use `mesos app logs` or `app exec` with the app's id");
    map_free(&search.seen);
    const Mesos__V1__Task *found = search.match.value;
    if (r == 0 && found != NULL)
        r = check_part(cli, &search.match, found->task_id->value, err);
    if (r == 0)
        *ret_task = search.match.value;
    return r;
}

const Mesos__V1__ContainerStatus *cli_task_container_status(const Mesos__V1__Task *task)
{
    for (size_t i = task->n_statuses; i > 0; i--) {
        const Mesos__V1__ContainerStatus *status = task->statuses[i - 1]->container_status;
        if (status != NULL && status->container_id != NULL)
            return status;
    }
    return NULL;
}

const Mesos__V1__ContainerID *cli_task_container(const Mesos__V1__Task *task)
{
    const Mesos__V1__ContainerStatus *status = cli_task_container_status(task);
    return status != NULL ? status->container_id : NULL;
}
