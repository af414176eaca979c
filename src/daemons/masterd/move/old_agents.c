// SPDX-License-Identifier: Apache-2.0
//
// Serves agents of Apache Mesos. They post messages to the master, and the master sends its own on
// a connection that it opens to them. The core sees a channel: src/io/libprocess translates.
//
//   ──registers──> CONNECTING ──> ASKING ──the core admits it──> ANSWERED
//                                   ^                               │ UpdateSlaveMessage
//                                   │                               v
//                                SETTLING <────registers again─── RUNNING
//
// Such an agent repeats its registration until it has the answer, and confirms the answer with an
// UpdateSlaveMessage. So a registration before that is a retry. A later one is new: the agent has
// lost sight of its master, and may have ignored messages. For the same reason, the core's messages
// wait while the agent is ANSWERED.
//
// A new registration must cover every launch and operation that was sent. The agent is SETTLING
// until it has answered a ping that went out behind them, and its next retry counts.

#include "masterd/move/old_agents.h"

#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "libprocess/agent.h"
#include "masterd/drivers.h"

#define OLD_AGENT_MAGIC UINT32_C(0x4f414754)
#define TO_MASTER(name) MESETA__LINK__TO_MASTER__TYPE__##name
#define TO_AGENT(name) MESETA__LINK__TO_AGENT__TYPE__##name

enum { REFUSED_COUNT_MAX = 1024 };

enum phase { CONNECTING, ASKING, ANSWERED, RUNNING, SETTLING, ENDING };

struct old_agent {
    uint32_t magic;
    struct master_channel channel;
    struct master_server *server;
    enum phase phase;
    struct libprocess_agent wire;
    char peer_ip[LIBPROCESS_IP_MAX + 1]; // where it connects from
    struct libprocess_peer *peer;        // NULL: broken
    char *id;                            // once it is admitted
    char *hostname;
    struct arena *arena;             // while it is CONNECTING,
    Meseta__Link__ToMaster *request; // with its latest registration
    struct buf answer;               // while it is ANSWERED, for retries
    struct buf held;                 // the messages that wait meanwhile
    uint64_t pings, pongs;
    uint64_t pongs_needed; // with so many, it has all launches and operations
    bool is_stale;         // the core has missed news since the registration
    struct timer end;      // of ENDING
};

// ---- refusals ----

static void refusal_free(struct master_refusal *refusal)
{
    if (refusal != NULL) {
        mem_free(refusal->hostname);
        mem_free(refusal->reason);
        mem_free(refusal);
    }
}

static void forget_refusals(struct map *refused)
{
    MAP_FOREACH (refused, entry)
        refusal_free(entry->value);
    map_free(refused);
}

// Keeps the reason for /move. Returns true for an agent's first, second, fourth ... refusal.
static bool note_refusal(struct master_server *server, const char *pid, const char *hostname,
                         const char *reason)
{
    struct map *refused = &server->old_agents->refused;
    struct master_refusal *former = map_remove(refused, pid);
    if (refused->count >= REFUSED_COUNT_MAX)
        forget_refusals(refused);
    struct master_refusal *refusal = mem_zalloc(sizeof(*refusal));
    refusal->hostname = mem_printf("%.255s", hostname);
    refusal->reason = mem_printf("%.1000s", reason);
    refusal->count = former != NULL ? former->count + 1 : 1;
    refusal->last_ns = env_now(server->env).mono;
    refusal_free(former);
    map_put(refused, pid, refusal);
    return (refusal->count & (refusal->count - 1)) == 0;
}

// The agent reads no response and tries for ever, so the log says what helps.
static void refuse(struct master_server *server, const char *pid, const char *hostname,
                   const char *reason)
{
    if (note_refusal(server, pid, hostname, reason))
        log_warning("Refusing the agent of Apache Mesos at %s (%.255s): %s", pid, hostname, reason);
}

// ---- life of one ----

static void old_agent_free(struct old_agent *o)
{
    map_remove(&o->server->old_agents->by_address, o->wire.route.to.text);
    env_timer_cancel(o->server->env, &o->end);
    libprocess_finish(o->peer);
    arena_free(o->arena);
    buf_free(&o->answer);
    buf_free(&o->held);
    mem_free(o->hostname);
    mem_free(o->id);
    o->magic = 0;
    mem_free(o);
}

// Tells the core that the channel is closed, and frees it.
static void lose(struct old_agent *o)
{
    struct master_server *server = o->server;
    if (o->channel.agent != NULL)
        master_recall_begin(server, o->id);
    master_channel_closed(server->core, &o->channel, env_now(server->env));
    old_agent_free(o);
    master_server_touch(server);
}

static void on_end_due(struct timer *timer, struct instant)
{
    lose(CONTAINER_OF(timer, struct old_agent, end));
}

// For the core's ops, which may not call the core.
static void lose_soon(struct old_agent *o)
{
    o->phase = ENDING;
    env_timer_set(o->server->env, &o->end, 0);
}

// Without `is_connected`, the agent registers again.
static void ping(struct old_agent *o, bool is_connected)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    libprocess_put_ping(&o->wire.route, is_connected, &bytes);
    libprocess_send(o->peer, &bytes);
    o->pings++;
}

// ---- from the core ----

static void admit(struct old_agent *o, const Meseta__Link__ToAgent *message)
{
    mem_free(o->id);
    o->wire.id = o->id = mem_strdup(message->registered->agent_id->value);
    o->wire.ping_timeout_total_ns = message->registered->ping_timeout_total_ns;
    o->phase = ANSWERED;
    buf_clear(&o->answer);
    libprocess_put_order(&o->wire, message, &o->answer);
    libprocess_send(o->peer, &o->answer);
    refusal_free(map_remove(&o->server->old_agents->refused, o->wire.route.to.text));
    master_recall_note(o->server, o->id, &o->wire.route.to);
}

static void send_now(struct old_agent *o, const Meseta__Link__ToAgent *message)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    libprocess_put_order(&o->wire, message, &bytes);
    libprocess_send(o->peer, &bytes);
}

// An operation's acknowledgement is dropped instead. The agent is about to report the operation, so
// the core needs it a second time.
static void hold(struct old_agent *o, const Meseta__Link__ToAgent *message)
{
    if (message->type != TO_AGENT(ACKNOWLEDGE_OPERATION))
        libprocess_put_order(&o->wire, message, &o->held);
    if (o->held.size > o->server->event_stream_size_max) {
        log_warning("Agent %s does not confirm its registration, and too much waits for it", o->id);
        lose_soon(o);
    }
}

// While the agent registers anew, messages are lost as on a broken link. The core makes up for
// them.
void master_old_agent_send(struct master_channel *channel, const Meseta__Link__ToAgent *message)
{
    struct old_agent *o = CONTAINER_OF(channel, struct old_agent, channel);
    CHECK(o->magic == OLD_AGENT_MAGIC);
    Meseta__Link__ToAgent__Type type = message->type;
    if (o->peer == NULL || o->phase == ENDING)
        return;
    if (type == TO_AGENT(REGISTERED) || type == TO_AGENT(REREGISTERED)) {
        admit(o, message);
    } else if (type == TO_AGENT(REFUSED)) {
        note_refusal(o->server, o->wire.route.to.text, o->hostname, message->refused->message);
        lose_soon(o);
    } else if (type == TO_AGENT(SHUTDOWN)) {
        send_now(o, message);
        lose_soon(o);
    } else if (type == TO_AGENT(PING)) {
        ping(o, true);
    } else if (o->phase == ANSWERED) {
        hold(o, message);
    } else if (o->phase == RUNNING) {
        send_now(o, message);
        if (type == TO_AGENT(RUN_TASK) || type == TO_AGENT(RUN_TASK_GROUP) ||
            type == TO_AGENT(APPLY_OPERATION))
            o->pongs_needed = o->pings + 1;
    }
}

void master_old_agent_close(struct master_channel *channel)
{
    struct old_agent *o = CONTAINER_OF(channel, struct old_agent, channel);
    CHECK(o->magic == OLD_AGENT_MAGIC);
    if (o->peer != NULL)
        ping(o, false);
    old_agent_free(o);
}

// ---- registration ----

// The core may free `o`.
static void tell_core(struct old_agent *o, Meseta__Link__ToMaster *message)
{
    struct master_server *server = o->server;
    master_agent_message(server->core, &o->channel, message, env_now(server->env));
    master_server_touch(server);
}

static void ask(struct old_agent *o, Meseta__Link__ToMaster *message)
{
    o->phase = ASKING;
    o->channel.awaits_operations = true;
    tell_core(o, message);
}

static void on_connect(void *ctx)
{
    struct old_agent *o = CHECK_CAST(old_agent, OLD_AGENT_MAGIC, ctx);
    struct arena *arena = TAKE_PTR(o->arena);
    if (!o->server->failed)
        ask(o, TAKE_PTR(o->request));
    arena_free(arena);
}

static void on_broken(void *ctx, const char *why, bool is_slow)
{
    (void)is_slow;
    struct old_agent *o = CHECK_CAST(old_agent, OLD_AGENT_MAGIC, ctx);
    const char *pid = o->wire.route.to.text;
    o->peer = NULL;
    if (o->phase == CONNECTING) {
        AUTO_FREE char *reason = mem_printf("the master cannot connect to it: %s", why);
        refuse(o->server, pid, o->hostname, reason);
    } else {
        log_info("The connection to the agent of Apache Mesos at %s is gone: %s", pid, why);
    }
    lose(o);
}

static struct old_agent *connect_to(struct master_server *server, struct http_request *r,
                                    const struct libprocess_address *address, const char *peer_ip,
                                    const struct libprocess_report *report)
{
    static const struct libprocess_callbacks callbacks = {.on_connect = on_connect,
                                                          .on_broken = on_broken};
    struct old_agent *o = mem_zalloc(sizeof(*o));
    o->magic = OLD_AGENT_MAGIC;
    o->server = server;
    o->channel.is_mesos = true;
    o->channel.number = master_number_link(server->core);
    o->channel.principal = api_principal(r)->name;
    o->wire.route.to = *address;
    master_driver_self(server, r, &o->wire.route.from);
    memcpy(o->wire.version, report->version, UUID_SIZE);
    text_format(o->peer_ip, sizeof(o->peer_ip), "%s", peer_ip);
    o->hostname = mem_strdup(report->info->hostname);
    o->end.run = on_end_due;
    o->peer = libprocess_connect(server->drivers->out, address->ip, address->port,
                                 server->event_stream_size_max, &callbacks, o);
    map_put(&server->old_agents->by_address, address->text, o);
    return o;
}

// `o` is NULL if nobody is connected at that address. Keeps `*arena` while it connects.
static void take_registration(struct master_server *server, struct http_request *r,
                              struct old_agent *o, const struct libprocess_address *address,
                              const char *peer_ip, const struct libprocess_report *report,
                              struct arena **arena)
{
    if (o != NULL &&
        (o->phase == ENDING || memcmp(o->wire.version, report->version, UUID_SIZE) != 0))
        lose(TAKE_PTR(o)); // the agent has restarted, and we have not noticed
    if (o == NULL)
        o = connect_to(server, r, address, peer_ip, report);
    if (o->phase == CONNECTING) {
        arena_free(o->arena);
        o->arena = TAKE_PTR(*arena);
        o->request = report->message;
        o->is_stale = false;
    } else if (o->phase == ANSWERED) {
        libprocess_send(o->peer, &o->answer);
    } else if (o->phase == ASKING || report->message->type == TO_MASTER(REGISTER)) {
        log_debug("Ignoring a retry of the agent at %s", address->text);
    } else if (o->pongs < o->pongs_needed) {
        o->phase = SETTLING;
        o->pongs_needed = o->pings + 1;
        ping(o, true);
    } else {
        o->is_stale = false;
        ask(o, report->message);
    }
}

static void confirm(struct old_agent *o, const struct libprocess_report *report)
{
    struct master_server *server = o->server;
    o->phase = RUNNING;
    if (o->held.size > 0) {
        libprocess_send(o->peer, &o->held);
        o->pongs_needed = o->pings + 1;
        ping(o, true);
    }
    buf_free(&o->held);
    buf_free(&o->answer);
    master_agent_operations(server->core, &o->channel, report->operations, report->operation_count,
                            env_now(server->env));
    master_server_touch(server);
    if (o->is_stale)
        ping(o, false);
}

// ---- messages ----

static void take_report(struct old_agent *o, const struct libprocess_report *report)
{
    Meseta__Link__ToMaster *message = report->message;
    if (message != NULL && message->type == TO_MASTER(PONG) && o->pongs < o->pings)
        o->pongs++;
    if (o->channel.agent == NULL) {
        // The agent sends everything else again by itself.
        o->is_stale |= message != NULL && message->type == TO_MASTER(EXECUTOR_EXITED);
        return;
    }
    if (report->agent_id != NULL && strcmp(report->agent_id, o->id) != 0) {
        log_warning("Dropping a message of agent %s in the name of agent %.255s", o->id,
                    report->agent_id);
        return;
    }
    if (report->has_providers)
        log_warning("Agent %s (%s) has resource providers, and their resources are not offered",
                    o->id, o->hostname);
    if (report->is_update && o->phase == ANSWERED)
        confirm(o, report);
    else if (report->is_update && o->phase == SETTLING)
        ping(o, false); // it took a RECONCILE for the answer, and has stopped retrying
    if (message != NULL)
        tell_core(o, message);
}

// Anybody can claim an agent's name, and a wrong answer would end that agent and its tasks. So a
// message counts only from the IP address in the name. With --trust_driver_addresses, it counts
// from the address that has registered.
static bool is_from_agent(const struct master_server *server, const struct old_agent *o,
                          const struct libprocess_address *address, const char *peer_ip)
{
    if (o != NULL)
        return strcmp(o->peer_ip, peer_ip) == 0;
    return server->drivers->are_trusted || strcmp(address->ip, peer_ip) == 0;
}

static void receive(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (api_router_roster(server->router) != NULL) {
        http_respond_text(r, 403, "A secure cluster takes no agents of Apache Mesos");
        return;
    }
    if (!master_require_recovery(server, r))
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct libprocess_address address;
    struct libprocess_report report;
    struct error err;
    char ip[LIBPROCESS_IP_MAX + 1], peer_ip[LIBPROCESS_IP_MAX + 1] = "";
    size_t size;
    const void *data = http_body(r, &size);
    if (libprocess_address_of_sender(http_get_header(r, "Libprocess-From"),
                                     http_get_header(r, "User-Agent"), &address, &err) < 0 ||
        libprocess_read_report(libprocess_name(http_path(r)), address.text, arena, data, size,
                               &report, &err) < 0) {
        log_warning("Dropping a message of an agent of Apache Mesos: %s", err.text);
        http_respond_text(r, 400, "%s", err.text);
        return;
    }
    struct old_agent *o = map_get(&server->old_agents->by_address, address.text);
    bool is_own = master_driver_ips(server, r, &address, ip, peer_ip) &&
                  is_from_agent(server, o, &address, peer_ip);
    if (!is_own)
        report.refusal = arena_printf(arena,
                                      "its message comes from %s. If that is the agent's machine, "
                                      "start the master with --trust_driver_addresses",
                                      peer_ip);
    if (report.refusal != NULL) {
        if (report.info != NULL && (o == NULL || is_own))
            refuse(server, address.text, report.info->hostname, report.refusal);
        http_respond_text(r, is_own ? 501 : 400, "The agent at %s is refused: %s", address.text,
                          report.refusal);
        return;
    }
    if (report.info != NULL)
        take_registration(server, r, o, &address, peer_ip, &report, &arena);
    else if (o != NULL)
        take_report(o, &report);
    else if (report.message == NULL || report.message->type != TO_MASTER(PONG))
        master_recall_send(server, address.name, address.ip, address.port);
    if (map_has(&server->old_agents->by_address, address.text))
        http_keep_open(r);
    http_respond_status(r, 202);
}

// A registration passes the gate as a link does. The other messages count only from an agent that
// has registered, as the frames of a link do.
#define ROW(name, action)                                                                          \
    {"/mesos.internal." name "Message", action, "POST", receive,                                   \
     "Takes what agents of Apache Mesos send."}
const struct api_route master_old_agent_routes[] = {
    ROW("RegisterSlave", ACTION_REGISTER_AGENT),
    ROW("ReregisterSlave", ACTION_REGISTER_AGENT),
    ROW("UpdateSlave", ACTION_ANYBODY),
    ROW("UnregisterSlave", ACTION_ANYBODY),
    ROW("PongSlave", ACTION_ANYBODY),
    ROW("StatusUpdate", ACTION_ANYBODY),
    ROW("UpdateOperationStatus", ACTION_ANYBODY),
    ROW("ExitedExecutor", ACTION_ANYBODY),
    ROW("ExecutorToFramework", ACTION_ANYBODY),
    {0},
};

void master_old_agents_free(struct master_server *server)
{
    MAP_FOREACH (&server->old_agents->by_address, entry)
        old_agent_free(entry->value);
    map_free(&server->old_agents->by_address);
    forget_refusals(&server->old_agents->refused);
    master_recall_free(server);
    mem_free(TAKE_PTR(server->old_agents));
}
