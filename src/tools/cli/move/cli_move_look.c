// SPDX-License-Identifier: Apache-2.0
//
// `mesos move` reads masters, agents and frameworks. It asks only what Apache Mesos answers too,
// apart from /move on the masters of Meseta.

#include <string.h>

#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/move/cli_move.h"
#include "replica/zookeeper/election.h"

#define ZOOKEEPER_WAIT_NS (10 * NS_PER_S)
// If so many agents in a row do not answer, a firewall is likely, and the rest are not asked.
enum { SILENT_MAX = 250 };

static int read_json(struct move *m, const struct cli_answer *answer, const char *target,
                     const struct json_tree **ret_json, struct error *err)
{
    struct json_tree *json;
    if (json_tree_read(m->cli->arena, answer->body, answer->size, &json, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The answer to %s cannot be read", target);
    *ret_json = json;
    return 0;
}

static int get_json(struct move *m, const char *target, const struct json_tree **ret_json,
                    struct error *err)
{
    struct cli_answer answer;
    int r = cli_master_get(m->cli, target, &answer, err);
    return r != 0 ? cli_wrap(err, r, "%s", target) : read_json(m, &answer, target, ret_json, err);
}

// ---- masters ----

static int get_leader(struct move *m, const Mesos__V1__MasterInfo **ret_info, struct error *err)
{
    Mesos__V1__Master__Response *response;
    int r = cli_master_call(m->cli, MASTER_CALL(GET_MASTER), &response, err);
    if (r != 0)
        return r;
    if (response->get_master == NULL || response->get_master->master_info == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The master does not say who it is");
    *ret_info = response->get_master->master_info;
    return 0;
}

// A step may stop the very master that --master names. Then the recorded masters are asked.
static int find_leader(struct move *m, const Mesos__V1__MasterInfo **ret_info, struct error *err)
{
    struct cli *cli = m->cli;
    const char *given = cli->master;
    cli->has_leader = false;
    int r = get_leader(m, ret_info, err);
    if (election_is_url(given) || strcmp(json_tree_text(m->record, "given"), given) != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(m->record, "masters"), row) {
        struct error ignored;
        if (r != CLI_ERROR_UNREACHABLE)
            break;
        cli->has_leader = false;
        cli->master = move_cell(row, 0);
        if (get_leader(m, ret_info, &ignored) == 0)
            r = 0;
        cli->master = given;
    }
    return r;
}

int move_check_leader(struct move *m, struct error *err)
{
    const Mesos__V1__MasterInfo *info;
    int r = get_leader(m, &info, err);
    if (r == 0 && strcmp(info->id, m->leader_id) != 0)
        r = error_set(err, CLI_ERROR_UNREACHABLE, "Another master has just become the leader");
    return r;
}

static bool has_master(const struct move *m, const char *name)
{
    for (size_t i = 0; i < m->master_count; i++)
        if (strcmp(m->masters[i].name, name) == 0)
            return true;
    return false;
}

static void add_candidate(void *ctx, const char *address, bool is_mesos)
{
    struct move *m = ctx;
    address = arena_strdup(m->cli->arena, address);
    if (has_master(m, address))
        move_find(m, MOVE_WAITS, address, "ZooKeeper still has the entry of its former process");
    if (m->master_count < MOVE_MASTERS_MAX) {
        m->masters[m->master_count++] =
            (struct move_master){address, is_mesos ? MOVE_MESOS : MOVE_MESETA, true, NULL};
    }
}

// Asks one master, whether it leads or not.
static int ask_master(struct move *m, const char *name, const char *target,
                      const struct json_tree **ret_json, struct error *err)
{
    struct address address;
    struct cli_answer answer;
    struct cli_request request = {.method = "GET",
                                  .address = &address,
                                  .target = target,
                                  .principal = m->cli->config.principal,
                                  .secret = m->cli->config.secret};
    int r = address_parse(name, ADDRESS_PORT_MASTER, &address, err);
    if (r == 0)
        r = cli_http_ask(m->cli, &request, &answer, err);
    if (r == 0)
        r = cli_http_check(&answer, "It", CLI_MASTER_LOGIN, err);
    return r != 0 ? r : read_json(m, &answer, target, ret_json, err);
}

static void take_quorum(struct move *m, const struct json_tree *flags)
{
    uint64_t quorum;
    if (text_parse_u64(json_tree_text(flags, "quorum"), &quorum, NULL) == 0 && quorum > m->quorum)
        m->quorum = quorum;
}

static const char *advise_rule(const struct move *m, const char *kind)
{
    return arena_printf(m->cli->arena, "Its --acls need the rule %s",
                        move_rule(m, m->cli->config.principal, kind));
}

static bool is_forbidden(int r, const struct error *err)
{
    return r == CLI_ERROR_DENIED && err->cause == CODE_FORBIDDEN;
}

// Returns NULL after a finding. `kind` is the kind of rules that allows the request.
static const struct json_tree *ask_standby(struct move *m, const char *name, const char *target,
                                           const char *kind)
{
    const struct json_tree *json;
    struct error err;
    int r = ask_master(m, name, target, &json, &err);
    if (r == 0)
        return json;
    if (kind != NULL && is_forbidden(r, &err)) {
        m->is_stopped = true;
        move_find(m, MOVE_BLOCKS, name, "refuses %s. %s", target, advise_rule(m, kind));
    } else {
        move_find(m, MOVE_WAITS, name, "stands in the election, but fails: %s", err.text);
    }
    return NULL;
}

static bool read_standby_flags(struct move *m, struct move_master *master)
{
    const struct json_tree *json = ask_standby(m, master->name, "/flags", "view_flags");
    master->flags = json != NULL ? json_tree_get(json, "flags") : NULL;
    return json != NULL;
}

static void check_mesos_standby(struct move *m, struct move_master *master)
{
    const char *name = master->name;
    if (!read_standby_flags(m, master))
        return;
    take_quorum(m, master->flags);
    const struct json_tree *metrics =
        m->to == MOVE_MESOS
            ? ask_standby(m, name, "/metrics/snapshot?timeout=2secs", "get_endpoints")
            : NULL;
    if (metrics != NULL && json_tree_has(metrics, "registrar/log/recovered") &&
        json_tree_number(metrics, "registrar/log/recovered") < 1) {
        move_find(m, MOVE_WAITS, name,
                  "has not recovered Mesos' replicated log. With empty work directories, that "
                  "needs all of Mesos' masters");
    }
}

static void check_meseta_standby(struct move *m, struct move_master *master)
{
    const struct json_tree *status = ask_standby(m, master->name, "/move", NULL);
    if (status == NULL)
        return;
    if (m->to == MOVE_MESETA)
        move_check_denials(m, master->name, status);
    if (m->to == MOVE_MESETA && json_tree_get(status, "denied")->count == 0)
        read_standby_flags(m, master);
    if (m->leader_kind == MOVE_MESOS && m->to == MOVE_MESETA) {
        const char *obstacle = json_tree_text(status, "obstacle");
        if (obstacle[0] != '\0')
            move_find(m, MOVE_WAITS, master->name, "%s", obstacle);
        else if (strcmp(json_tree_text(json_tree_get(status, "copy"), "master_id"), m->leader_id) !=
                 0)
            move_find(m, MOVE_WAITS, master->name, "has no copy of the leader's registry yet");
    }
}

// A master of Meseta that cannot stand is not in ZooKeeper, but it knows the reason.
static void check_outsider(struct move *m, const char *name)
{
    const struct json_tree *status;
    struct error err;
    if (has_master(m, name) || m->master_count == MOVE_MASTERS_MAX)
        return;
    // It is remembered, since one of the other kind may take its address.
    struct move_master *master = &m->masters[m->master_count++];
    *master = (struct move_master){name, MOVE_MESOS, false, NULL};
    if (ask_master(m, name, "/move", &status, &err) != 0 || json_tree_is_true(status, "stands"))
        return;
    master->kind = MOVE_MESETA;
    move_find(m, m->to == MOVE_MESETA ? MOVE_WAITS : MOVE_NOTE, name,
              "does not stand for election: %s",
              json_tree_has(status, "obstacle") ? json_tree_text(status, "obstacle")
                                                : "start it with --join_mesos");
}

static int read_election(struct move *m, struct error *err)
{
    const char *url = m->cli->master;
    if (!election_is_url(url)) {
        url = json_tree_text(m->leader_flags, "zk");
        if (!text_starts_with(url, "zk://")) {
            return error_set(err, CLI_ERROR_USAGE,
                             "The masters have ZooKeeper's address in a file. Give it here, as "
                             "--master=zk://...");
        }
    }
    if (election_list(url, ZOOKEEPER_WAIT_NS, add_candidate, m, err) < 0)
        return cli_wrap(err, CLI_ERROR_UNREACHABLE, "Cannot list the masters");
    if (m->master_count == 0 || strcmp(m->masters[0].name, m->leader_name) != 0 ||
        m->masters[0].kind != m->leader_kind)
        return error_set(err, CLI_ERROR_UNREACHABLE, "The masters are electing a leader");
    m->masters[0].flags = m->leader_flags;
    for (size_t i = 1; i < m->master_count; i++)
        if (m->masters[i].kind == MOVE_MESOS)
            check_mesos_standby(m, &m->masters[i]);
        else
            check_meseta_standby(m, &m->masters[i]);
    if (m->leader_kind == MOVE_MESOS)
        JSON_TREE_FOREACH (move_recorded(m, "masters"), row)
            check_outsider(m, move_cell(row, 0));
    return 0;
}

static int refuse_partial_view(const struct move *m, struct error *err)
{
    AUTO_BUF struct buf kinds = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(m->leader_status, "denied"), kind)
        buf_printf(&kinds, "%s%s", kinds.size > 0 ? ", " : "",
                   kind->text != NULL ? kind->text : "");
    return error_set(err, CLI_ERROR_DENIED,
                     "The leader hides a part of the cluster. Its --acls must give you ANY object "
                     "in %s",
                     kinds.data);
}

int move_read_masters(struct move *m, struct error *err)
{
    const Mesos__V1__MasterInfo *info;
    const struct json_tree *flags;
    int r = find_leader(m, &info, err);
    if (r != 0)
        return r;
    r = get_json(m, "/flags", &flags, err);
    if (is_forbidden(r, err))
        return error_set(err, r, "The leader refuses /flags. %s", advise_rule(m, "view_flags"));
    if (r != 0)
        return r;
    m->leader_id = info->id;
    m->leader_name =
        arena_printf(m->cli->arena, "%s:%u",
                     info->hostname != NULL ? info->hostname : m->cli->leader.host, info->port);
    m->leader_flags = json_tree_get(flags, "flags");
    m->leader_status = json_tree_get(flags, "");
    r = get_json(m, "/move", &m->leader_status, err);
    if (r != 0 && r != CLI_ERROR_NOT_FOUND)
        return r;
    if (json_tree_get(m->leader_status, "denied")->count > 0)
        return refuse_partial_view(m, err);
    // Only Meseta has this flag.
    m->leader_kind = json_tree_has(m->leader_flags, "log_format") ? MOVE_MESETA : MOVE_MESOS;
    if (m->leader_kind == MOVE_MESOS)
        take_quorum(m, m->leader_flags);
    m->has_election = json_tree_has(m->leader_flags, "zk");
    if (m->has_election)
        return read_election(m, err);
    m->masters[m->master_count++] =
        (struct move_master){m->leader_name, m->leader_kind, true, m->leader_flags};
    return 0;
}

// ---- agents and frameworks ----

static const char *name_of(struct move *m, const struct json_tree *agent)
{
    return arena_printf(m->cli->arena, "%s:%d", json_tree_text(agent, "hostname"),
                        (int)json_tree_integer(agent, "port"));
}

static void add_agent(struct move *m, const struct json_tree *json)
{
    struct move_agent *agent = arena_zalloc(m->cli->arena, sizeof(*agent));
    bool is_mesos =
        m->leader_kind == MOVE_MESOS || strcmp(json_tree_text(json, "kind"), "mesos") == 0;
    *agent = (struct move_agent){
        .id = json_tree_text(json, "id"),
        .hostname = json_tree_text(json, "hostname"),
        .name = name_of(m, json),
        .json = json,
        .kind = is_mesos ? MOVE_MESOS : MOVE_MESETA,
        // A master shows a deactivated agent as inactive, whether it is connected or not.
        .is_connected = json_tree_is_true(json, "active") || json_tree_is_true(json, "deactivated"),
        .is_chosen = m->cli->word_count == 0,
    };
    Mesos__V1__AgentInfo info = {.hostname = (char *)(uintptr_t)agent->hostname,
                                 .port = (int32_t)json_tree_integer(json, "port")};
    const Mesos__V1__Master__Response__GetAgents__Agent entry = {
        .agent_info = &info, .pid = (char *)(uintptr_t)json_tree_text(json, "pid")};
    struct error ignored; // a request to the empty address fails
    cli_agent_address(&entry, &agent->address, &ignored);
    map_put(&m->agents, agent->id, agent);
}

// A word is an agent's id, its "host:port", or a host name, which stands for all agents there.
static void choose_agents(struct move *m)
{
    struct map unused = map_of_texts((const char *const *)m->cli->words, m->cli->word_count);
    struct map words = map_of_texts((const char *const *)m->cli->words, m->cli->word_count);
    MAP_FOREACH (&m->agents, entry) {
        struct move_agent *agent = entry->value;
        const char *const names[] = {agent->id, agent->name, agent->hostname};
        for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
            agent->is_chosen |= map_has(&words, names[i]);
            map_remove(&unused, names[i]);
        }
    }
    MAP_FOREACH (&unused, entry)
        move_find(m, MOVE_WAITS, entry->value, "no such agent is registered");
    map_free(&unused);
    map_free(&words);
}

int move_read_agents(struct move *m, struct error *err)
{
    static const char registry[] = "/registrar(1)/registry";
    const struct json_tree *json;
    Mesos__V1__Master__Response__GetFrameworks *frameworks;
    int r = get_json(m, "/slaves", &json, err);
    if (r == 0)
        r = cli_master_frameworks(m->cli, &frameworks, err);
    if (r == 0 && (r = cli_master_get(m->cli, registry, &m->saved, err)) != 0)
        return cli_wrap(err, r, "%s", registry);
    if (r == 0)
        r = read_json(m, &m->saved, registry, &m->registry, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(json, "slaves"), agent)
        add_agent(m, agent);
    JSON_TREE_FOREACH (json_tree_get(json, "recovered_slaves"), agent)
        map_put(&m->awaited, json_tree_text(agent, "id"), (void *)(uintptr_t)name_of(m, agent));
    choose_agents(m);
    for (size_t i = 0; i < frameworks->n_frameworks; i++) {
        const Mesos__V1__FrameworkID *id = frameworks->frameworks[i]->framework_info->id;
        if (id != NULL)
            map_put(&m->frameworks, id->value, frameworks->frameworks[i]);
    }
    return 0;
}

// ---- asking agents ----

struct asking {
    struct move_agent **agents; // an entry becomes NULL with its answer
    move_json_fn *on_json;
    void *ctx;
    size_t silent_count;
};

static bool on_answer(void *ctx, size_t index, const struct cli_answer *answer)
{
    struct asking *asking = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json = NULL;
    const char *why = NULL;
    if (answer == NULL)
        why = "no answer from there";
    else if (answer->status == 401 || answer->status == 403)
        why = "access is denied; see agent.principal in `mesos config`";
    else if (answer->status != 200)
        why = arena_printf(arena, "status %d", answer->status);
    else if (json_tree_read(arena, answer->body, answer->size, &json, NULL) < 0)
        why = "the answer is no JSON";
    asking->on_json(asking->ctx, TAKE_PTR(asking->agents[index]), json, why);
    asking->silent_count = answer == NULL ? asking->silent_count + 1 : 0;
    return asking->silent_count < SILENT_MAX;
}

void move_ask_agents(struct move *m, const struct map *agents, const char *target,
                     move_json_fn *on_json, void *ctx)
{
    struct cli *cli = m->cli;
    struct asking asking = {.on_json = on_json, .ctx = ctx};
    AUTO_FREE struct cli_request *requests = mem_calloc(agents->count + 1, sizeof(*requests));
    asking.agents = arena_calloc(cli->arena, agents->count + 1, sizeof(asking.agents[0]));
    size_t count = 0;
    // The time to connect is three times the usual, since a TLS handshake waits for the others.
    MAP_FOREACH (agents, entry) {
        asking.agents[count] = entry->value;
        requests[count] = (struct cli_request){.method = "GET",
                                               .address = &asking.agents[count]->address,
                                               .target = target,
                                               .principal = cli->config.agent_principal,
                                               .secret = cli->config.agent_secret,
                                               .connect_ms = cli->config.agent_timeout_s * 3000};
        count++;
    }
    cli_http_ask_many(requests, count, on_answer, &asking);
    for (size_t i = 0; i < count; i++)
        if (asking.agents[i] != NULL)
            on_json(ctx, asking.agents[i], NULL, "not asked, since so many others did not answer");
}
