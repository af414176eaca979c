// SPDX-License-Identifier: Apache-2.0

#include "masterd/identity.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/http_ask.h"
#include "proto/registry.pb-c.h"
#include "replica/follow/master_list.h"
#include "wire/json_tree.h"
#include "wire/wire.h"

#define LOOK_NS (3 * NS_PER_S)
#define TIMEOUT_NS (10 * NS_PER_S)

struct master_identity {
    struct master_server *server;
    struct cluster_note *note;
    struct timer look;
    // A standby's question to the leader.
    struct http_client *client; // NULL: none was asked
    struct http_answer answer;
    int64_t asked_at; // monotonic; 0: it has been answered
    // The leader's change of the claim, which counts once it is durable.
    bool is_storing;
    struct cluster_claim next;
    struct http_request *request; // that waits for the change; may be NULL
    char *alerts; // the state of the alerts, which shares the claim's entry; or NULL
};

static int64_t now_s(const struct master_server *server)
{
    return env_now(server->env).wall / NS_PER_S;
}

const char *master_identity_noted(const struct master_server *server)
{
    return cluster_note_id(server->keeper->note);
}

bool master_identity_is_provisional(const struct master_server *server)
{
    return server->recovered && server->identity.is_in_zookeeper &&
           server->identity.given == NULL &&
           master_cluster_is_provisional(&server->claim, now_s(server));
}

// ---- the registry's entry ----

void master_identity_load_alerts(struct master_server *server, const struct store_item *item)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    if (wire_decode_own(&meseta__registry__minimum_capability__descriptor, arena, item->value,
                        item->size, NULL, &message, NULL) < 0)
        return; // master_cluster_settle() reports that
    const char *alerts = ((Meseta__Registry__MinimumCapability *)message)->alerts;
    server->keeper->alerts = alerts != NULL ? mem_strdup(alerts) : NULL;
}

const char *master_identity_alerts(const struct master_server *server)
{
    return server->keeper->alerts;
}

void master_identity_put_entry(const struct master_server *server, struct buf *out)
{
    const struct master_identity *k = server->keeper;
    char name[] = CLUSTER_CAPABILITY;
    Meseta__Registry__MinimumCapability rest = MESETA__REGISTRY__MINIMUM_CAPABILITY__INIT;
    rest.name = name;
    rest.alerts = k->alerts;
    cluster_entry_encode(k->is_storing ? &k->next : &server->claim, out);
    if (k->alerts != NULL)
        wire_encode(&rest.base, out); // protobuf merges the two messages
}

static void store_entry(struct master_server *server)
{
    AUTO_BUF struct buf value = BUF_INIT;
    master_identity_put_entry(server, &value);
    master_server_apply(server, &(struct master_item){CLUSTER_KEY, value.data, value.size}, 1, 0);
}

void master_identity_store_alerts(struct master_server *server, const char *state)
{
    mem_free(server->keeper->alerts);
    server->keeper->alerts = mem_strdup(state);
    store_entry(server);
}

// ---- changing the claim ----

void master_identity_log_loss(const struct master_server *server)
{
    log_error(
        "ZooKeeper has lost the registry. The cluster %s goes on with its agents, tasks and "
        "volumes, but without its quotas, weights, maintenance and drains. See `mesos status`",
        server->claim.id);
}

// After a failure the server ends: see master_server_apply.
static void on_stored(void *ctx, int result, const struct error *)
{
    struct master_identity *k = ctx;
    struct master_server *server = k->server;
    if (result < 0)
        return;
    k->is_storing = false;
    server->claim = k->next;
    if (k->request != NULL)
        http_respond_status(TAKE_PTR(k->request), 200);
    else
        master_identity_log_loss(server);
    master_leader_update(server);
    master_identity_look_soon(server);
}

static void store_next(struct master_identity *k)
{
    k->is_storing = true;
    store_entry(k->server);
    store_apply(k->server->store, NULL, 0, on_stored, k);
}

void master_identity_hear_master(struct master_server *server, const char *id)
{
    struct master_identity *k = server->keeper;
    if (k->is_storing || server->failed || !master_identity_is_provisional(server) ||
        !cluster_id_is_valid(id) || !cluster_is_foreign(id, &server->claim))
        return;
    k->next = master_cluster_resume(&server->claim, id, now_s(server));
    store_next(k);
}

void master_identity_hear_agent(struct master_server *server, const char *id)
{
    if (cluster_note_is_missing(server->keeper->note))
        master_identity_hear_master(server, id);
}

void master_identity_accept_loss(struct master_server *server, struct http_request *r)
{
    struct master_identity *k = server->keeper;
    if (k->is_storing) {
        http_respond_text(r, 503, "The cluster's id is being stored: ask again");
    } else if (server->claim.lost_at == 0) {
        http_respond_text(r, 404, "The masters have no loss to accept");
    } else {
        k->next = server->claim;
        k->next.lost_at = 0;
        k->request = r;
        store_next(k);
    }
}

// ---- the note ----

// Notes the cluster's id. A provisional id must not replace an id from before a loss.
static void note_id(struct master_identity *k, const char *id, bool is_provisional)
{
    bool knows_more = cluster_note_is_missing(k->note) || cluster_note_id(k->note)[0] != '\0';
    if (cluster_id_is_valid(id) && !(is_provisional && knows_more))
        cluster_note_write(k->note, id);
}

static void on_answered(void *ctx, const struct error *err)
{
    struct master_identity *k = ctx;
    const struct buf *body = &k->answer.body;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *view;
    k->asked_at = 0;
    if (err != NULL || k->answer.status != 200 || body->overflow || body->size == 0 ||
        json_tree_read(arena, body->data, body->size, &view, NULL) < 0)
        return;
    // Another cluster's master may have got the address of a leader that has just ended.
    const Mesos__V1__MasterInfo *leader = k->server->leader;
    if (leader != NULL && text_is_equal(leader->id, json_tree_text(view, "self")))
        note_id(k, json_tree_text(view, "cluster"), json_tree_is_true(view, "provisional"));
}

static void ask_leader(struct master_identity *k, struct instant now)
{
    const struct http_call_options options = {
        .method = "GET", .target = LEADER_PATH, .timeout_ns = TIMEOUT_NS};
    struct address leader = {0};
    if (k->asked_at != 0 && now.mono - k->asked_at < TIMEOUT_NS)
        return;
    if (!election_address(k->server->leader, leader.host, &leader.port))
        return;
    http_client_free(k->client);
    k->client = address_new_client(k->server->env, &leader);
    k->asked_at = now.mono;
    http_client_ask(k->client, &options, &k->answer, on_answered, k);
}

static void on_look_due(struct timer *timer, struct instant now)
{
    struct master_identity *k = CONTAINER_OF(timer, struct master_identity, look);
    struct master_server *server = k->server;
    if (server->failed)
        return;
    env_timer_set(server->env, timer, LOOK_NS);
    if (server->recovered) {
        master_identity_hear_master(server, cluster_note_id(k->note));
        note_id(k, server->claim.id, master_identity_is_provisional(server));
    } else if (!server->leads && server->leader != NULL &&
               !election_leader_is_mesos(replica_election(server->replica))) {
        ask_leader(k, now);
    }
}

// ---- life ----

void master_identity_look_soon(struct master_server *server)
{
    if (server->keeper->note != NULL)
        env_timer_set(server->env, &server->keeper->look, 0);
}

void master_identity_new(struct master_server *server, struct cluster_note *note)
{
    struct master_identity *k = server->keeper = mem_zalloc(sizeof(*k));
    k->server = server;
    k->note = note;
    k->look.run = on_look_due;
    buf_init(&k->answer.body, LEADER_VIEW_SIZE_MAX);
}

void master_identity_free(struct master_server *server)
{
    struct master_identity *k = TAKE_PTR(server->keeper);
    if (k->request != NULL)
        http_respond_text(k->request, 503, "This master has stopped leading: ask again");
    env_timer_cancel(server->env, &k->look);
    http_client_free(k->client);
    buf_free(&k->answer.body);
    mem_free(k->alerts);
    mem_free(k);
}
