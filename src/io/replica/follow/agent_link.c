// SPDX-License-Identifier: Apache-2.0
//
// The agent's end of the link: finds the leading master and stays connected to it. A master that
// does not lead redirects the agent to the leader. When the connection breaks, the agent tries
// again, with back-off. It moves when its watch (replica/follow/leader_watch.h) reports another
// leader.
//
// After a network split, TCP's retransmissions may be half a minute apart. So the agent also
// connects anew when its connection stalls. It leaves that connection open until it has registered
// again, since a master that sees it close ends the tasks of frameworks without checkpoints.
//
// In a secure cluster the link takes over the connection on which the leader has answered the
// watch. So a restart of the leader costs it one handshake for each node, and a failover costs
// none.

#include "replica/follow/agent_link.h"

#include <errno.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/prng.h"
#include "base/text.h"
#include "membership/membership.h"
#include "membership/roster_feed.h"
#include "net/link.h"
#include "net/tls_session.h"
#include "replica/follow/leader_watch.h"
#include "replica/follow/list_watch.h"
#include "wire/json.h"
#include "wire/wire.h"

#define RETRY_MIN_NS (50 * NS_PER_MS)
#define RETRY_MAX_NS (1 * NS_PER_S)
#define OTHER_CLUSTER_RETRY_NS (4 * NS_PER_S)

enum { CHANNEL = 1, REDIRECTS_MAX = 4 };

struct agent_link {
    struct env *env;
    struct agent_link_callbacks callbacks;
    void *ctx;
    struct leader_watch *watch;
    struct address address; // of the latest attempt
    char *authorization;    // the header's value; NULL: none
    char *leader;           // "host:port" to go to next, or NULL
    size_t redirects;       // in a row
    struct link *link;      // NULL while waiting for the next try
    struct link *stalled;   // a former link, whose frames are ignored; or NULL
    bool is_open;
    uint64_t connection; // number of the last connection that opened
    bool is_stopping;    // no more tries
    int refusal;         // the HTTP status that ended the last try; 0: none
    bool met_other;      // the last try led to another cluster
    bool met_release;    // or to a release that this one does not work with
    unsigned failures;   // since the last open connection
    struct timer retry;
    struct membership_follower follower;
    struct env_hook dropped; // on_close after agent_link_reconnect
    int64_t delay_ns;
    struct prng prng;
    struct buf frame;

    // The rest is for a secure cluster.
    const struct roster *own_roster;
    struct list_watch *list; // It supplies the connections. NULL: the link makes them.
    bool has_retried_login;  // A refusal of the certificate was passed over since the last opening.
    bool leader_sends_roster, leader_has_settings;
    char *roster_text;      // The link has announced this roster, or has got it from the leader.
    bool is_leaders_roster; // The connected leader has that roster.
    uint64_t roster_version, roster_serial;
};

static void connect_now(struct agent_link *l);

// Retries after a random time between half of the delay and all of it.
static void retry_later(struct agent_link *l)
{
    if (l->is_stopping)
        return;
    int64_t half = l->delay_ns / 2;
    env_timer_set(l->env, &l->retry, half + (int64_t)(prng_unit(&l->prng) * (double)half));
    l->delay_ns = l->delay_ns * 2 < RETRY_MAX_NS ? l->delay_ns * 2 : RETRY_MAX_NS;
}

static void tell_status(const struct agent_link *l)
{
    if (l->callbacks.on_status != NULL)
        l->callbacks.on_status(l->ctx);
}

static void set_roster(struct agent_link *l, const struct roster *roster)
{
    mem_free(l->roster_text);
    l->roster_text = roster_encode(roster);
    l->roster_version = roster_message(roster)->version;
    l->roster_serial++;
}

static void announce_roster(struct agent_link *l)
{
    char digest[PKI_FINGERPRINT_SIZE];
    set_roster(l, l->own_roster);
    pki_hash_secret(l->roster_text, digest);
    link_add_header(l->link, ROSTER_DIGEST_HEADER, digest);
}

static void compare_rosters(struct agent_link *l, const char *leaders_digest)
{
    char digest[PKI_FINGERPRINT_SIZE];
    pki_hash_secret(l->roster_text, digest);
    l->leader_sends_roster = leaders_digest != NULL;
    l->is_leaders_roster = text_is_equal(leaders_digest, digest);
    tell_status(l);
}

static void take_roster(struct agent_link *l, const char *text, size_t size)
{
    struct roster *roster = NULL;
    struct error err;
    l->is_leaders_roster = l->leader_sends_roster = roster_parse(text, size, &roster, &err) == 0;
    if (l->is_leaders_roster)
        set_roster(l, roster);
    else
        log_error("Dropping a roster of the master %s: %s", link_peer(l->link), err.text);
    roster_free(roster);
    tell_status(l);
}

static void leave_other_cluster(struct agent_link *l, const struct cluster_claim *claim)
{
    leader_watch_met_other(l->watch, &l->address, claim);
    l->link = link_free(l->link);
    l->refusal = 0;
    l->redirects = 0;
    l->delay_ns = OTHER_CLUSTER_RETRY_NS;
    retry_later(l);
}

static void on_stall(void *ctx, struct link *link)
{
    struct agent_link *l = ctx;
    if (l->is_stopping)
        return;
    log_warning("The machine of the master at %s acknowledges nothing: connecting anew",
                link_peer(link));
    link_free(l->stalled);
    l->stalled = TAKE_PTR(l->link);
    agent_link_reconnect(l);
    tell_status(l);
}

static void on_open(void *ctx, struct link *link)
{
    struct agent_link *l = ctx;
    const struct cluster_claim claim = cluster_claim_parse(link_header(link, CLUSTER_HEADER));
    l->met_release = false;
    l->met_other = l->callbacks.accepts != NULL && !l->callbacks.accepts(l->ctx, &claim);
    if (l->met_other) {
        leave_other_cluster(l, &claim);
        return;
    }
    link_watch_stall(link, on_stall);
    l->is_open = true;
    l->connection++;
    l->has_retried_login = false;
    l->refusal = 0;
    l->failures = 0;
    l->redirects = 0;
    l->delay_ns = RETRY_MIN_NS;
    log_info("Connected to the master at %s", link_peer(link));
    leader_watch_connected(l->watch, &l->address, link_header(link, MASTERS_HEADER), &claim);
    if (l->own_roster != NULL)
        compare_rosters(l, link_header(link, ROSTER_DIGEST_HEADER));
    l->leader_has_settings = link_header(link, SETTINGS_HEADER) != NULL;
    struct address peer = l->address;
    address_parse(link_peer(link), peer.port, &peer, NULL);
    l->callbacks.on_open(l->ctx, link_local_ip(link), peer.host, peer.port);
}

static void on_frame(void *ctx, struct link *link, uint32_t channel, const void *data, size_t size)
{
    struct agent_link *l = ctx;
    if (link == l->stalled)
        return;
    if (channel == ROSTER_CHANNEL && l->own_roster != NULL)
        take_roster(l, data, size);
    if (channel == SETTINGS_CHANNEL && l->callbacks.on_settings != NULL)
        l->callbacks.on_settings(data, size);
    if (channel != CHANNEL)
        return;
    if (size == 0) {
        log_warning("The master at %s has let go of this agent: connecting anew", link_peer(link));
        agent_link_reconnect(l);
        return;
    }
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    ProtobufCMessage *message;
    struct error err;
    if (wire_decode_own(&meseta__link__to_agent__descriptor, arena, data, size, NULL, &message,
                        &err) < 0) {
        log_error("Dropping a message of the master %s: %s", link_peer(link), err.text);
        return;
    }
    const Meseta__Link__ToAgent *told = (Meseta__Link__ToAgent *)(void *)message;
    if (told->registered != NULL)
        l->stalled = link_free(l->stalled);
    env_step_detail(l->env,
                    wire_enum_name(&meseta__link__to_agent__type__descriptor, (int)told->type));
    l->callbacks.on_message(l->ctx, told);
}

static void on_close(void *ctx, struct link *link, const struct error *err)
{
    struct agent_link *l = ctx;
    bool was_open = l->is_open;
    if (link == l->stalled) {
        l->stalled = link_free(link);
        return;
    }
    // The watch's connection may be older than the node's certificate.
    if (l->list != NULL && link_refusal(link) == 401 && !l->has_retried_login) {
        l->has_retried_login = true;
        agent_link_reconnect(l);
        return;
    }
    if (err == NULL || err->code != -EREMCHG) {
        l->refusal = link_refusal(link);
        l->met_other = false;
        l->met_release = err != NULL && err->code == -EPROTONOSUPPORT;
    }
    link_free(link);
    l->link = NULL;
    l->is_open = false;
    if (err != NULL && err->code == -EREMCHG && l->list == NULL &&
        leader_watch_follows_redirects(l->watch) && l->redirects < REDIRECTS_MAX) {
        l->redirects++;
        mem_free(l->leader);
        l->leader = mem_strdup(err->text);
        log_info("The leading master is %s", l->leader);
        env_timer_set(l->env, &l->retry, 0);
        return;
    }
    l->redirects = 0;
    // Log only when the count of failures is 0 or a power of two.
    if ((l->failures & (l->failures - 1)) == 0) {
        log_warning("No connection to the master: %s%s",
                    err != NULL && err->code == -EREMCHG ? "it takes for the leader " : "",
                    err != NULL ? err->text : "it was closed");
    }
    l->failures++;
    if (was_open)
        l->callbacks.on_close(l->ctx);
    tell_status(l);
    retry_later(l);
}

static const struct link_callbacks link_callbacks = {
    .on_open = on_open,
    .on_frame = on_frame,
    .on_close = on_close,
};

static void add_headers(struct agent_link *l)
{
    link_set_authorization(l->link, l->authorization);
    link_check_release(l->link, l->address.host, l->address.port);
    leader_watch_introduce(l->watch, l->link);
    if (l->own_roster != NULL)
        announce_roster(l);
}

static void connect_now(struct agent_link *l)
{
    if (leader_watch_address(l->watch) == NULL)
        return; // until one is elected
    if (membership_is_removed())
        return; // only a removed master would take it
    if (l->list != NULL) {
        list_watch_ask_leader(l->list);
        return;
    }
    l->address = *leader_watch_address(l->watch);
    if (l->leader != NULL && address_parse(l->leader, ADDRESS_PORT_MASTER, &l->address, NULL) < 0)
        log_error("Ignoring the redirection to '%s'", l->leader);
    mem_free(l->leader);
    l->leader = NULL;
    l->link = link_connect(l->env, l->address.host, l->address.port, &link_callbacks, l);
    add_headers(l);
}

// Returns false if the watch has no connection to a master of the present roster.
static bool take_over_connection(struct agent_link *l)
{
    char host[ADDRESS_TEXT_SIZE], key[TLS_FINGERPRINT_SIZE];
    struct transport *transport = list_watch_take_connection(l->list);
    if (transport == NULL)
        return false;
    l->address = *leader_watch_address(l->watch);
    l->link =
        link_connect_over(l->env, transport, address_text(&l->address, host), &link_callbacks, l);
    // The master may have been removed since the handshake.
    link_server_key(l->link, key);
    if (roster_find_master(l->own_roster, key) == NULL) {
        l->link = link_free(l->link);
        return false;
    }
    add_headers(l);
    return true;
}

static void drop_link(struct agent_link *l)
{
    l->link = link_free(l->link);
    if (l->is_open) {
        l->is_open = false;
        env_at_turn_end(l->env, &l->dropped);
    }
}

static void on_retry_due(struct timer *timer, struct instant)
{
    connect_now(CONTAINER_OF(timer, struct agent_link, retry));
}

static void on_dropped_due(struct env_hook *hook, struct instant)
{
    struct agent_link *l = CONTAINER_OF(hook, struct agent_link, dropped);
    l->callbacks.on_close(l->ctx);
}

static void on_leader_changed(void *ctx)
{
    struct agent_link *l = ctx;
    char text[ADDRESS_TEXT_SIZE];
    const struct address *leader = leader_watch_address(l->watch);
    // A watch that supplies the connections reports the same leader at each attempt.
    if (l->list == NULL || l->failures <= 1 || !address_is_equal(leader, &l->address)) {
        log_info("Connecting to the master at %s", address_text(leader, text));
        l->delay_ns = RETRY_MIN_NS;
    }
    mem_free(TAKE_PTR(l->leader));
    drop_link(l);
    env_timer_cancel(l->env, &l->retry);
    if (l->is_stopping || membership_is_removed())
        return;
    if (l->list == NULL)
        env_timer_set(l->env, &l->retry, 0);
    else if (!take_over_connection(l))
        retry_later(l);
}

static void on_membership(struct membership_follower *follower)
{
    struct agent_link *l = CONTAINER_OF(follower, struct agent_link, follower);
    if (membership_is_removed())
        agent_link_reconnect(l);
    else if (l->list != NULL)
        list_watch_review(l->list);
}

static void on_watch_failed(void *, const struct error *why)
{
    log_error("Cannot look for the leading master: %s", why->text);
}

static int find_master(struct agent_link *l, const char *master, int64_t zk_session_timeout_ns,
                       struct error *err)
{
    static const struct leader_watch_callbacks callbacks = {
        .on_leader = on_leader_changed,
        .on_failed = on_watch_failed,
    };
    int r = leader_watch_new(l->env, master, zk_session_timeout_ns, &callbacks, l, &l->watch, err);
    if (r == 0 && leader_watch_wants_tls(l->watch) && !tls_is_on())
        r = error_set(err, -EINVAL, "https:// needs --ssl_enabled");
    return r < 0 ? error_wrap(err, r, "--master") : 0;
}

int agent_link_new(struct env *env, const char *master, int64_t zk_session_timeout_ns,
                   const struct agent_link_callbacks *callbacks, void *ctx,
                   struct agent_link **ret_link, struct error *err)
{
    struct agent_link *l = mem_zalloc(sizeof(*l));
    l->env = env;
    l->callbacks = *callbacks;
    l->ctx = ctx;
    l->delay_ns = RETRY_MIN_NS;
    l->retry.run = on_retry_due;
    l->dropped.run = on_dropped_due;
    l->follower.run = on_membership;
    membership_follow(&l->follower);
    list_init(&l->dropped.link);
    prng_seed(&l->prng, env_random_u64());
    int r = find_master(l, master, zk_session_timeout_ns, err);
    if (r < 0) {
        agent_link_free(l);
        return r;
    }
    if (membership_roster() != NULL)
        agent_link_use_node(l, membership_roster(), NULL);
    *ret_link = l;
    return 0;
}

struct agent_link *agent_link_free(struct agent_link *l)
{
    if (l == NULL)
        return NULL;
    membership_unfollow(&l->follower);
    leader_watch_free(l->watch);
    env_timer_cancel(l->env, &l->retry);
    env_hook_cancel(&l->dropped);
    if (l->link != NULL)
        link_free(l->link);
    link_free(l->stalled);
    buf_free(&l->frame);
    mem_free(l->roster_text);
    mem_free(l->leader);
    mem_free(l->authorization);
    mem_free(l);
    return NULL;
}

void agent_link_stay_with(struct agent_link *l, const char *cluster, const char *host)
{
    leader_watch_name_agent(l->watch, host);
    leader_watch_stay_with(l->watch, cluster, "agent",
                           "drain the agent and restart it with --cluster_id=");
}

void agent_link_set_authorization(void *link, const char *value)
{
    struct agent_link *l = link;
    mem_free(l->authorization);
    l->authorization = mem_strdup(value);
}

void agent_link_send(struct agent_link *l, const Meseta__Link__ToMaster *message)
{
    if (!l->is_open)
        return;
    buf_clear(&l->frame);
    wire_encode(&message->base, &l->frame);
    agent_link_send_bytes(l, l->connection, &l->frame);
}

void agent_link_send_bytes(struct agent_link *l, uint64_t connection, const struct buf *message)
{
    if (!l->is_open || connection != l->connection)
        return;
    if (link_send(l->link, CHANNEL, message->data, message->size) < 0)
        log_error("Dropping a message of %zu bytes to the master: it is too large", message->size);
}

uint64_t agent_link_connection(const struct agent_link *l)
{
    return l->is_open ? l->connection : 0;
}

const char *agent_link_refusal(const struct agent_link *l)
{
    if (membership_is_removed())
        return "it has removed this machine; see the log of mesos-door";
    if (l->met_other)
        return "it leads another cluster; the agent's log has the ways out";
    if (l->met_release)
        return "its release is too far from this agent's; see docs/admin/upgrading.md";
    switch (l->refusal) {
    case 401:
        if (membership_roster() != NULL)
            return "it refuses this machine's certificate; see the log of mesos-door";
        return "it wants another login (--credential)";
    case 403:
        if (membership_roster() != NULL)
            return "it does not list this machine, or its --acls forbid it; see the log of "
                   "mesos-door";
        return "it forbids this agent (its --acls, --firewall_rules or --trusted_networks)";
    case 404:
        return "it is no master of Meseta";
    case 426:
        return "it speaks TLS only (--ssl_enabled)";
    default:
        return NULL;
    }
}

void agent_link_stop(struct agent_link *l)
{
    l->is_stopping = true;
    env_timer_cancel(l->env, &l->retry);
}

void agent_link_reconnect(struct agent_link *l)
{
    drop_link(l);
    l->delay_ns = RETRY_MIN_NS;
    retry_later(l);
}

size_t agent_link_queued(const struct agent_link *l)
{
    return l->link != NULL ? link_queued(l->link) : 0;
}

// ---- in a secure cluster ----

void agent_link_use_node(struct agent_link *l, const struct roster *roster, struct tls_trust *trust)
{
    l->own_roster = roster;
    l->list = leader_watch_use_list(l->watch);
    if (l->list != NULL)
        list_watch_share_leader(l->list, trust);
}

const char *agent_link_roster(const struct agent_link *l, uint64_t *ret_serial)
{
    *ret_serial = l->roster_serial;
    return l->is_open && l->is_leaders_roster ? l->roster_text : NULL;
}

bool agent_link_needs_door(const struct agent_link *l)
{
    uint64_t version = l->is_open ? l->roster_version : roster_message(l->own_roster)->version;
    if (l->list != NULL && list_watch_doubts_roster(l->list, version))
        return true;
    if (l->is_open)
        return !l->leader_sends_roster;
    return l->list == NULL || l->is_stopping || agent_link_refusal(l) != NULL;
}

void agent_link_put_status(const struct agent_link *l, struct buf *out)
{
    struct json_writer w;
    bool needs_door = agent_link_needs_door(l);
    json_begin(&w, out);
    json_object_open(&w);
    if (!needs_door && l->is_open && l->is_leaders_roster) {
        char address[ADDRESS_TEXT_SIZE], key[TLS_FINGERPRINT_SIZE];
        link_server_key(l->link, key);
        json_key_string(&w, "leader", address_text(&l->address, address));
        json_key_string(&w, "key", key);
    } else if (!needs_door) {
        AUTO_BUF struct buf obstacle = BUF_INIT;
        if (l->link != NULL)
            buf_puts(&obstacle, "the leader has not answered yet");
        else
            list_watch_put_obstacle(l->list, &obstacle);
        json_key_string(&w, "obstacle", obstacle.data);
    }
    json_object_close(&w);
}

void agent_link_connect_anew(struct agent_link *l)
{
    if (l->list != NULL)
        list_watch_connect_anew(l->list);
    agent_link_reconnect(l);
}

void agent_link_send_settings(struct agent_link *l, const char *report)
{
    if (l->is_open && l->leader_has_settings)
        link_send(l->link, SETTINGS_CHANNEL, report, strlen(report));
}
