// SPDX-License-Identifier: Apache-2.0
//
// Finds volumes at the service, sends it changes, and asks the agents what the volumes hold.

#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/volume/cli_volume.h"
#include "marathon/definition/volume.h"
#include "remote/cli_progress.h"

enum {
    ELECTION_WAIT_S = 30,
    RETRY_PAUSE_US = 500000,
    AGENT_WAIT_MS = 4000, // an agent measures for two seconds at most
};

// ---- rows ----

const struct json_tree *cli_volume_row_with(const struct json_tree *rows, const char *key,
                                            const char *value)
{
    JSON_TREE_FOREACH (rows, row)
        if (strcmp(json_tree_text(row, key), value) == 0)
            return row;
    return NULL;
}

static int rank_row(const struct json_tree *row, const char *word)
{
    const char *id = json_tree_text(row, "id"), *app = json_tree_text(row, "app");
    if (strcmp(json_tree_text(row, "name"), word) == 0 || strcmp(id, word) == 0)
        return 3;
    if (app[0] == '/' && strcmp(app + 1, word + (word[0] == '/')) == 0)
        return 2;
    return !volume_name_is_valid(word) && text_starts_with(id, word) ? 1 : 0;
}

int cli_volume_match(struct cli *cli, const struct json_tree *rows,
                     const struct json_tree **ret_row, struct error *err)
{
    const char *word = cli->words[0];
    struct cli_match match = {.wanted = word, .what = "volume"};
    JSON_TREE_FOREACH (rows, row)
        cli_match_offer(&match, cli->arena, rank_row(row, word), json_tree_text(row, "id"), row);
    JSON_TREE_FOREACH (rows, row) { // a stack's volume has its owner before Docker's name
        const char *name = json_tree_text(row, "name");
        if (match.count == 0 && text_ends_with(name, arena_printf(cli->arena, ".%s", word)))
            return error_set(err, CLI_ERROR_NOT_FOUND, "There is no volume '%s'; is '%s' meant?",
                             word, name);
    }
    if (match.count == 0)
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "There is no volume '%s'. `mesos volume list` shows the volumes that you "
                         "may use",
                         word);
    int r = cli_match_end(&match, err);
    if (r == 0)
        *ret_row = match.value;
    return r;
}

int cli_volume_find(struct cli *cli, const struct json_tree **ret_row, struct error *err)
{
    const struct json_tree *rows;
    int r = cli_volume_read_rows(cli, &rows, err);
    return r != 0 ? r : cli_volume_match(cli, rows, ret_row, err);
}

bool cli_volume_is(const struct json_tree *row, const char *state)
{
    return strcmp(json_tree_text(row, "state"), state) == 0;
}

const char *cli_volume_users(struct cli *cli, const struct json_tree *row)
{
    const char *text = NULL;
    JSON_TREE_FOREACH (json_tree_get(row, "usedBy"), one)
        if (one->type == JSON_TREE_TEXT)
            text = text == NULL ? one->text : arena_printf(cli->arena, "%s, %s", text, one->text);
    return text;
}

// ---- changes ----

int cli_volume_change(struct cli *cli, const struct volume_change *change,
                      const struct json_tree **ret_row, struct error *err)
{
    const char *target = cli_app_path(cli, "/v2/volumes", change->name != NULL ? change->name : "",
                                      change->verb != NULL ? change->verb : "");
    const char *body = change->body != NULL ? cli_json_text(cli, change->body) : NULL;
    struct json_tree *json = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    double deadline = cli_now() + ELECTION_WAIT_S;
    int r;
    for (bool is_repeated = false;; is_repeated = true) {
        r = cli_app_ask(cli, change->method, target, body, ret_row != NULL ? &json : NULL, err);
        if (r != 0 && is_repeated && cli->status != 0 && cli->status == change->status_if_done)
            r = 0;
        bool may_pass = r == CLI_ERROR_UNREACHABLE || (r != 0 && cli->status == 503);
        if (!may_pass || cli_now() > deadline)
            break;
        cli_progress(cli, "%s", err->text);
        usleep(RETRY_PAUSE_US);
    }
    if (r == 0 && ret_row != NULL)
        *ret_row = json_tree_get(json, "volume");
    return r;
}

// ---- the agents ----

int cli_volume_find_agent(struct cli *cli, const struct json_tree *row, struct address *ret_agent,
                          struct error *err)
{
    Mesos__V1__Master__Response__GetAgents__Agent *agent;
    int r = cli_agent_of(cli, json_tree_text(row, "agentId"), &agent, err);
    if (r != 0)
        return cli_wrap(err, r, "The volume is on %s", json_tree_text(row, "node"));
    return cli_agent_address(agent, ret_agent, err);
}

int cli_volume_ask_agent(struct cli *cli, const struct json_tree *row,
                         const struct json_tree **ret_entry, struct error *err)
{
    const char *id = json_tree_text(row, "id");
    struct address agent;
    struct cli_answer answer;
    struct json_tree *json;
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/volumes?id=");
    text_percent_encode(&target, id);
    struct cli_request request = {
        .method = "GET", .address = &agent, .target = target.data, .timeout_ms = AGENT_WAIT_MS};
    int r = cli_volume_find_agent(cli, row, &agent, err);
    if (r == 0)
        r = cli_agent_ask(cli, &request, &answer, err);
    if (r != 0)
        return r;
    if (json_tree_read(cli->arena, answer.body, answer.size, &json, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The agent's answer cannot be read");
    *ret_entry = cli_volume_row_with(json_tree_get(json, "volumes"), "id", id);
    return 0;
}

struct survey {
    struct cli *cli;
    struct map rows; // by id
    double deadline;
};

static bool on_answer(void *ctx, size_t index, const struct cli_answer *answer)
{
    static const char *const keys[] = {"used", "path"};
    struct survey *s = ctx;
    struct json_tree *json;
    (void)index;
    if (answer == NULL || answer->status != 200 ||
        json_tree_read(s->cli->arena, arena_strndup(s->cli->arena, answer->body, answer->size),
                       answer->size, &json, NULL) < 0)
        return cli_now() < s->deadline;
    JSON_TREE_FOREACH (json_tree_get(json, "volumes"), entry) {
        struct json_tree *row = map_get(&s->rows, json_tree_text(entry, "id"));
        for (size_t i = 0; row != NULL && i < ARRAY_COUNT(keys); i++)
            if (json_tree_has(entry, keys[i]))
                json_tree_set(row, keys[i],
                              json_tree_copy(s->cli->arena, json_tree_get(entry, keys[i])));
    }
    return cli_now() < s->deadline;
}

void cli_volume_measure(struct cli *cli, const struct json_tree *rows)
{
    Mesos__V1__Master__Response__GetAgents__Agent **agents;
    size_t agent_count, count = 0;
    struct error ignored;
    if (rows->count == 0 || !cli_knows_master(cli) ||
        cli_master_agents(cli, &agents, &agent_count, &ignored) != 0)
        return;
    struct survey survey = {.cli = cli, .deadline = cli_now() + AGENT_WAIT_MS / 1000.0};
    struct map wanted = MAP_INIT;
    JSON_TREE_FOREACH (rows, row) {
        map_put(&survey.rows, json_tree_text(row, "id"), row);
        if (!cli_volume_is(row, "unreachable"))
            map_put(&wanted, json_tree_text(row, "agentId"), row);
    }
    struct cli_request *requests = arena_calloc(cli->arena, wanted.count + 1, sizeof(*requests));
    struct address *addresses = arena_calloc(cli->arena, wanted.count + 1, sizeof(*addresses));
    for (size_t i = 0; i < agent_count; i++) {
        const char *id = WIRE_GET(agents[i]->agent_info->id, value);
        if (id == NULL || map_remove(&wanted, id) == NULL ||
            cli_agent_address(agents[i], &addresses[count], &ignored) != 0)
            continue;
        requests[count] = (struct cli_request){.method = "GET",
                                               .address = &addresses[count],
                                               .target = "/volumes",
                                               .principal = cli->config.agent_principal,
                                               .secret = cli->config.agent_secret,
                                               .timeout_ms = AGENT_WAIT_MS};
        count++;
    }
    cli_http_ask_many(requests, count, on_answer, &survey);
    map_free(&wanted);
    map_free(&survey.rows);
}
