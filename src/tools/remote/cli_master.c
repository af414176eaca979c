// SPDX-License-Identifier: Apache-2.0
//
// Finds the leading master, and sends requests to it and to agents. The addresses of --master are
// asked at once, and redirects are followed. With zk://, ZooKeeper names the leader.

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/flags.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "net/protocol.h"
#include "net/tls.h"
#include "remote/cli_installed.h"
#include "remote/cli_login_token.h"
#include "remote/cli_master.h"
#include "remote/cli_membership.h"
#include "remote/cli_race.h"
#include "remote/cli_walk.h"
#include "remote/remote.h"
#include "replica/zookeeper/election.h"
#include "replica/zookeeper/zk.h"
#include "wire/content.h"

#define ELECTION_WAIT_NS (10 * NS_PER_S)
#define API "/api/v1"

enum { REDIRECTS_MAX = 5 };

static int64_t usual_timeout_ms;

void cli_master_set_timeout(int64_t timeout_ms)
{
    usual_timeout_ms = timeout_ms;
}

const char *cli_master_shown(struct cli *cli)
{
    char *shown = arena_strdup(cli->arena, cli->master);
    flags_hide_password(shown);
    return shown;
}

static void choose_master(struct cli *cli)
{
    const char *environment = getenv("MESOS_MASTER");
    if (cli->master != NULL) {
        cli->master_source = "--master";
    } else if (environment != NULL && environment[0] != '\0') {
        cli->master = environment;
        cli->master_source = "$MESOS_MASTER";
    } else if (cli->config.master != NULL) {
        cli->master = cli->config.master;
        if (cli->master_source == NULL) // else a token has named the masters
            cli->master_source = cli->config.path;
    } else if (cli_membership_choose_master(cli)) {
        return;
    } else if (!cli_installed_master(cli->arena, "/etc", &cli->master, &cli->master_source) ||
               cli_default_port_is_open()) {
        // A master that runs here, such as that of mesos-local, wins over the package's settings.
        cli->master = "localhost:5050";
        cli->master_source = CLI_FROM_DEFAULT;
    }
}

void cli_apply_config(struct cli *cli)
{
    choose_master(cli);
    cli_membership_note_login(cli);
    cli_config_apply_tls(&cli->config);
}

bool cli_knows_master(const struct cli *cli)
{
    return cli->service == NULL || !text_is_equal(cli->master_source, CLI_FROM_DEFAULT);
}

// ---- the election ----

static int find_elected(struct cli *cli, struct error *err)
{
    struct error why;
    struct zk_url url;
    if (zk_url_parse(cli->master, &url, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "The master from %s", cli->master_source);
    zk_url_free(&url);
    env_log_print_warnings(); // says why it waits
    int r = election_find(cli->master, ELECTION_WAIT_NS, cli->leader.host, &cli->leader.port, &why);
    log_set_sink(NULL, NULL);
    if (r == -ETIMEDOUT) {
        return error_set(err, CLI_ERROR_UNREACHABLE,
                         "No leading master was found at %s within %d seconds: %s",
                         cli_master_shown(cli), (int)(ELECTION_WAIT_NS / NS_PER_S), why.text);
    }
    if (r < 0)
        return error_set(err, CLI_ERROR_UNREACHABLE, "%s: %s", cli_master_shown(cli), why.text);
    cli->has_leader = true;
    return 0;
}

// ---- the leader ----

// Sends the request to `address` and follows redirects. Returns 1 if that master knows no leader.
static int ask_at(struct cli *cli, const struct address *address, struct cli_request *request,
                  struct cli_answer *ret_answer, struct error *err)
{
    struct address at = *address;
    for (int i = 0; i <= REDIRECTS_MAX; i++) {
        request->address = &at;
        int r = cli_http_ask(cli, request, ret_answer, err);
        if (r != 0)
            return r;
        if (ret_answer->status == 503) {
            cli_http_check(ret_answer, arena_printf(cli->arena, "%s:%u", at.host, at.port),
                           CLI_MASTER_LOGIN, err);
            return 1;
        }
        if (ret_answer->status != 307 && ret_answer->status != 308) {
            cli->leader = at;
            cli->has_leader = true;
            return 0;
        }
        if (ret_answer->location == NULL ||
            address_parse_location(ret_answer->location, &at, NULL) < 0) {
            return error_set(err, CLI_ERROR_UNREACHABLE, "%s:%u redirects to nowhere", at.host,
                             at.port);
        }
    }
    return error_set(err, CLI_ERROR_UNREACHABLE, "%s:%u: redirected %d times in a row",
                     address->host, address->port, REDIRECTS_MAX);
}

int cli_master_list(struct cli *cli, struct master_list *ret_list, struct error *err)
{
    if (master_list_parse(cli->master, ret_list, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "The master from %s", cli->master_source);
    if (cli_membership_start(ret_list->items, ret_list->count, err) < 0)
        return CLI_ERROR_USAGE;
    if (tls_start_client(environ, master_list_has_tls(ret_list), err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "TLS");
    return cli_membership_check(err);
}

// Sends the request to the leader among the addresses of --master.
static int ask_around(struct cli *cli, struct cli_request *request, struct cli_answer *ret_answer,
                      struct error *err)
{
    struct master_list list;
    struct error why;
    int r = cli_master_list(cli, &list, err);
    if (r != 0)
        return r;
    struct address first = list.items[0];
    if (list.count > 1)
        r = cli_race(&list, ELECTION_WAIT_NS, &first, &why);
    if (r == 0)
        r = ask_at(cli, &first, request, ret_answer, &why);
    if (r == 0)
        return 0;
    if (r < 0 && (r != CLI_ERROR_UNREACHABLE || ret_answer->has_begun))
        return error_set(err, r, "%s", why.text);
    return error_set(err, CLI_ERROR_UNREACHABLE, "Cannot reach a leading master (%s, from %s): %s",
                     cli->master, cli->master_source, why.text);
}

int cli_master_ask(struct cli *cli, struct cli_request *request, struct cli_answer *ret_answer,
                   struct error *err)
{
    *ret_answer = (struct cli_answer){0};
    request->principal = cli->config.principal;
    request->secret = cli->config.secret;
    if (request->timeout_ms == 0)
        request->timeout_ms = usual_timeout_ms;
    int r;
    if (!cli->has_leader && election_is_url(cli->master)) {
        if (cli_membership_start(NULL, 0, err) < 0 || tls_start_client(environ, false, err) < 0)
            return cli_wrap(err, CLI_ERROR_USAGE, "TLS");
        r = find_elected(cli, err);
        if (r < 0)
            return r == -EINVAL
                       ? cli_wrap(err, CLI_ERROR_USAGE, "The master from %s", cli->master_source)
                       : r;
    }
    if (cli->has_leader) {
        struct address leader = cli->leader;
        r = ask_at(cli, &leader, request, ret_answer, err);
        if (r > 0 || r == CLI_ERROR_UNREACHABLE) {
            cli->has_leader = false; // the next request looks for its successor
            return cli_wrap(err, CLI_ERROR_UNREACHABLE, "Cannot reach the leading master");
        }
    } else {
        r = ask_around(cli, request, ret_answer, err);
    }
    // Apache's master explains a 404 unless it lacks the route.
    if (r == 0 && ret_answer->status == 404 && ret_answer->size == 0 &&
        ret_answer->protocol == PROTOCOL_NONE && !address_is_socket(&cli->leader))
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "The master at %s:%u has no %.*s. This command needs Meseta's master",
                         cli->leader.host, cli->leader.port, (int)strcspn(request->target, "?"),
                         request->target);
    return r != 0 ? r : cli_http_check(ret_answer, "The master", CLI_MASTER_LOGIN, err);
}

int cli_master_get(struct cli *cli, const char *target, struct cli_answer *ret_answer,
                   struct error *err)
{
    struct cli_request request = {.method = "GET", .target = target};
    return cli_master_ask(cli, &request, ret_answer, err);
}

// ---- calls ----

static int decode(struct cli *cli, const ProtobufCMessageDescriptor *descriptor,
                  const struct cli_answer *answer, ProtobufCMessage **ret_message,
                  struct error *err)
{
    if (ret_message == NULL)
        return 0;
    int r = wire_decode(descriptor, cli->arena, answer->body, answer->size, ret_message, err);
    return r < 0 ? cli_wrap(err, CLI_ERROR_FAILED, "The answer cannot be read") : 0;
}

// Sends a call, and returns the response undecoded.
static int call_master(struct cli *cli, const Mesos__V1__Master__Call *call,
                       struct cli_answer *ret_answer, struct error *err)
{
    AUTO_BUF struct buf body = BUF_INIT;
    wire_encode(&call->base, &body);
    struct cli_request request = {
        .target = API,
        .content_type = CONTENT_PROTOBUF_NAME,
        .accept = CONTENT_PROTOBUF_NAME,
        .body = body.data,
        .body_size = body.size,
        .is_question = text_starts_with(
            wire_enum_name(&mesos__v1__master__call__type__descriptor, (int)call->type), "GET_"),
    };
    return cli_master_ask(cli, &request, ret_answer, err);
}

int cli_master_call(struct cli *cli, const Mesos__V1__Master__Call *call,
                    Mesos__V1__Master__Response **ret_response, struct error *err)
{
    struct cli_answer answer;
    int r = call_master(cli, call, &answer, err);
    return r != 0 ? r
                  : decode(cli, &mesos__v1__master__response__descriptor, &answer,
                           (ProtobufCMessage **)ret_response, err);
}

int cli_agent_ask(struct cli *cli, struct cli_request *request, struct cli_answer *ret_answer,
                  struct error *err)
{
    request->connect_ms = cli->config.agent_timeout_s * 1000;
    request->principal = cli->config.agent_principal;
    request->secret = cli->config.agent_secret;
    int r = cli_http_ask(cli, request, ret_answer, err);
    return r < 0 ? cli_wrap(err, r, "Cannot reach the agent")
                 : cli_agent_check(cli, ret_answer, err);
}

int cli_agent_call(struct cli *cli, const struct address *address,
                   const Mesos__V1__Agent__Call *call, Mesos__V1__Agent__Response **ret_response,
                   struct error *err)
{
    return cli_agent_call_within(cli, address, call, 0, ret_response, err);
}

int cli_agent_call_within(struct cli *cli, const struct address *address,
                          const Mesos__V1__Agent__Call *call, int64_t timeout_ms,
                          Mesos__V1__Agent__Response **ret_response, struct error *err)
{
    AUTO_BUF struct buf body = BUF_INIT;
    wire_encode(&call->base, &body);
    struct cli_request request = {
        .address = address,
        .target = API,
        .content_type = CONTENT_PROTOBUF_NAME,
        .accept = CONTENT_PROTOBUF_NAME,
        .body = body.data,
        .body_size = body.size,
        .timeout_ms = timeout_ms,
    };
    struct cli_answer answer;
    int r = cli_agent_ask(cli, &request, &answer, err);
    return r != 0 ? r
                  : decode(cli, &mesos__v1__agent__response__descriptor, &answer,
                           (ProtobufCMessage **)ret_response, err);
}

int cli_agent_address(const Mesos__V1__Master__Response__GetAgents__Agent *agent,
                      struct address *ret_address, struct error *err)
{
    // The pid looks like "slave(1)@10.0.0.7:5051". Use the hostname instead if certificates are
    // checked by name.
    const struct tls_settings *tls = tls_client_settings();
    bool needs_name = tls != NULL && tls->verify_server_cert && !tls->verify_ipadd;
    const char *at = agent->pid != NULL && !needs_name ? strchr(agent->pid, '@') : NULL;
    if (at != NULL && address_parse(at + 1, ADDRESS_PORT_AGENT, ret_address, NULL) == 0) {
        ret_address->is_agent = true;
        return 0;
    }
    int r = address_parse(agent->agent_info->hostname, (uint16_t)agent->agent_info->port,
                          ret_address, err);
    ret_address->is_agent = true;
    return r < 0 ? cli_wrap(err, CLI_ERROR_FAILED, "The agent has no address") : 0;
}

// ---- lists ----

struct task_walk {
    cli_task_fn *on_task;
    void *ctx;
};

static void on_task_message(void *ctx, unsigned number, const ProtobufCMessage *message)
{
    struct task_walk *walk = ctx;
    walk->on_task(walk->ctx, (enum cli_task_list)number, (const Mesos__V1__Task *)message);
}

int cli_master_walk_tasks(struct cli *cli, cli_task_fn *on_task, void *ctx, struct error *err)
{
    static const unsigned path[] = {13, 0}; // get_tasks
    static const struct cli_walk_list lists[] = {
        {CLI_TASKS_ACTIVE, &mesos__v1__task__descriptor},
        {CLI_TASKS_UNREACHABLE, &mesos__v1__task__descriptor},
        {CLI_TASKS_COMPLETED, &mesos__v1__task__descriptor},
    };
    struct cli_answer answer;
    int r = call_master(cli, MASTER_CALL(GET_TASKS), &answer, err);
    if (r != 0)
        return r;
    struct task_walk walk = {on_task, ctx};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return cli_walk(answer.body, answer.size, path, lists, ARRAY_COUNT(lists), arena,
                    on_task_message, &walk, err);
}

struct agents {
    struct arena *arena;
    Mesos__V1__Master__Response__GetAgents__Agent **items;
    size_t count;
};

static void on_agent_message(void *ctx, unsigned number, const ProtobufCMessage *message)
{
    (void)number;
    struct agents *agents = ctx;
    agents->items[agents->count++] = (void *)wire_copy(agents->arena, message);
}

static void on_awaited_message(void *ctx, unsigned number, const ProtobufCMessage *message)
{
    (void)number;
    struct agents *agents = ctx;
    Mesos__V1__Master__Response__GetAgents__Agent *agent =
        arena_alloc(agents->arena, sizeof(*agent));
    *agent = (Mesos__V1__Master__Response__GetAgents__Agent)
        MESOS__V1__MASTER__RESPONSE__GET_AGENTS__AGENT__INIT;
    agent->agent_info = (void *)wire_copy(agents->arena, message);
    agents->items[agents->count++] = agent;
}

int cli_master_known_agents(struct cli *cli,
                            Mesos__V1__Master__Response__GetAgents__Agent ***ret_agents,
                            size_t *ret_count, size_t *ret_awaited_count, struct error *err)
{
    static const unsigned path[] = {10, 0}; // get_agents
    static const struct cli_walk_list registered = {
        1, &mesos__v1__master__response__get_agents__agent__descriptor};
    static const struct cli_walk_list awaited = {2, &mesos__v1__agent_info__descriptor};
    struct cli_answer answer;
    int r = call_master(cli, MASTER_CALL(GET_AGENTS), &answer, err);
    if (r != 0)
        return r;
    struct agents agents = {.arena = cli->arena};
    size_t count = cli_walk_count(answer.body, answer.size, path, registered.number) +
                   cli_walk_count(answer.body, answer.size, path, awaited.number);
    agents.items = arena_calloc(cli->arena, count + 1, sizeof(agents.items[0]));
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    r = cli_walk(answer.body, answer.size, path, &registered, 1, arena, on_agent_message, &agents,
                 err);
    *ret_count = agents.count;
    if (r == 0 && ret_awaited_count != NULL) {
        r = cli_walk(answer.body, answer.size, path, &awaited, 1, arena, on_awaited_message,
                     &agents, err);
        *ret_awaited_count = agents.count - *ret_count;
    }
    *ret_agents = agents.items;
    return r;
}

int cli_master_agents(struct cli *cli, Mesos__V1__Master__Response__GetAgents__Agent ***ret_agents,
                      size_t *ret_count, struct error *err)
{
    return cli_master_known_agents(cli, ret_agents, ret_count, NULL, err);
}

int cli_master_frameworks(struct cli *cli, Mesos__V1__Master__Response__GetFrameworks **ret,
                          struct error *err)
{
    Mesos__V1__Master__Response *response;
    int r = cli_master_call(cli, MASTER_CALL(GET_FRAMEWORKS), &response, err);
    if (r == 0 && response->get_frameworks == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The master's answer holds no frameworks");
    if (r == 0)
        *ret = response->get_frameworks;
    return r;
}

int cli_find_cluster_id(struct cli *cli, const char **ret_id, struct error *err)
{
    struct cli_answer answer;
    struct leader_view view = {0};
    // A standby redirects this call, so the next request goes to the leader.
    int r = cli_master_call(cli, MASTER_CALL(GET_HEALTH), NULL, err);
    if (r != 0)
        return r;
    r = cli_master_get(cli, LEADER_PATH, &answer, err);
    if (r != 0 && answer.status != 404)
        return r;
    if (r == 0 && leader_view_parse(answer.body, answer.size, &view, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The master");
    if (r == 0 && !leader_view_leads(&view))
        return error_set(err, CLI_ERROR_UNREACHABLE, "No master serves as the leader: try again");
    if (view.cluster.id[0] == '\0')
        return error_set(err, CLI_ERROR_FAILED,
                         "The leading master names no id: it is of Apache Mesos");
    *ret_id = arena_strdup(cli->arena, view.cluster.id);
    return 0;
}
