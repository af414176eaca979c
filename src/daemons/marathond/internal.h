// SPDX-License-Identifier: Apache-2.0
//
// What the files of this folder share.

#pragma once

#include "api/api.h"
#include "api/relay.h"
#include "base/list.h"
#include "base/log.h"
#include "base/map.h"
#include "client/scheduler.h"
#include "election/election.h"
#include "marathon/doc.h"
#include "marathon/marathon.h"
#include "marathond/pieces.h"
#include "marathond/server.h"
#include "store/store.h"

#define MARATHON_SERVER_MAGIC UINT32_C(0x4d524453)
#define MARATHON_VERSION "1.11.24" // clients compare it

enum { HOST_SIZE = 256 };

struct marathon_server {
    uint32_t magic;
    struct env *env;
    const struct marathon_flags *flags;
    struct store *store;
    struct marathon *core;
    struct scheduler *scheduler; // NULL: we do not lead, or the state is not read
    struct api_router *router;
    struct http_server *http;  // NULL: HTTPS alone
    struct http_server *https; // with --ssl_keystore_path, beside it; NULL: none
    struct election *election;
    const Mesos__V1__MasterInfo *leader; // NULL: none is known
    struct env_hook turn;
    struct timer timer;       // the core's next deadline
    struct timer late;        // looks for writes that take too long
    struct list effects;      // struct effect: since the core's last write
    struct list batches;      // struct batch: what waits for writes, in their order
    struct pieces pieces;     // of the store, if it is ZooKeeper
    struct list streams;      // struct event_listener
    struct timer beat;        // keeps those alive
    struct timer abdicate;    // ends the program, as DELETE /v2/leader asks
    struct timer logging;     // ends what POST /logging has set for a time
    enum log_level log_level; // which is the least again then
    struct list forwards;     // struct forward: requests that are with the leader
    struct asker *prober;     // asks tasks how they are; NULL: none was asked yet
    struct asker *patient;    // likewise those that were silent when they were asked last
    struct map silent;        // the ids of their questions
    struct asker *caller;     // sends events to those who subscribed; NULL: none was sent yet
    struct map subscribers;   // URL -> struct subscriber, with what waits for it
    struct list shells;       // struct shell: those that are open
    struct relays relays;     // requests about sandboxes, which are with the master
    struct look *look;        // asks what the master owes to roles; NULL: nobody asked
    bool is_blind;            // it does not say, and the log has said so
    struct map refused_roles; // names that the present master does not let this framework have
    bool leads, recovered;
    bool is_lost;           // the master is, and the log has said so
    bool failed;            // the program ends with this turn
    bool is_refused;        // the master refused the subscription: it gets another one
    struct instant started; // for metrics
    char hostname[HOST_SIZE];
    char ip[64];
    char *credentials; // of --http_credentials, as a file would have them
};

// After every input to the core.
void server_touch(struct marathon_server *server);
void server_give_up(struct marathon_server *server);
bool server_can_write(const struct marathon_server *server); // false: it has tried for a while
// Of the port that others are told: "http" or "https".
const char *server_scheme(const struct marathon_server *server);
// Our own address, or that of the leader: "host:port". False: nobody leads.
bool server_leader(const struct marathon_server *server, char *ret_address, size_t size);

// ---- http.c ----
extern const struct api_route marathon_routes[];
// The answer goes out when what the core has written so far is durable.
struct held_answer {
    struct http_request *request;
    struct marathon_answer answer;
};
void http_serve(void *ctx, struct http_request *r);                                 // by the core
void http_send_answer(struct marathon_server *server, struct held_answer *held);    // and frees it
void http_drop_answer(struct held_answer *held);                                    // 503
void http_put_off_answer(struct marathon_server *server, struct held_answer *held); // likewise
void server_answer_later(struct marathon_server *server, struct held_answer *held);
// 503, since too much waits to be read; who has stopped to read is cut off.
void http_refuse_more(struct marathon_server *server, struct http_request *r);
// {"message": "..."}
void http_respond_error(struct marathon_server *server, struct http_request *r, int status,
                        const char *message);

// ---- events.c ----
void events_subscribe(void *ctx, struct http_request *r);
void events_publish(struct marathon_server *server, const char *type, const char *json,
                    size_t size);
void events_free(struct marathon_server *server);

// ---- probe.c ----
void probe_send(void *ctx, const struct marathon_probe *order); // of struct marathon_effects
void probe_free(struct marathon_server *server);

// ---- look.c ----
void look_ask(void *ctx); // of struct marathon_effects
void look_free(struct marathon_server *server);

// ---- callbacks.c ----
void callbacks_serve(void *ctx, struct http_request *r);      // /v2/eventSubscriptions
void callbacks_add_endpoints(struct marathon_server *server); // of --http_endpoints
void callbacks_publish(struct marathon_server *server, const char *json, size_t size);
void callbacks_free(struct marathon_server *server);

// ---- sandbox.c ----
void sandbox_look(void *ctx, struct http_request *r); // GET /agent/AGENT/files/...
// What the service says to the master who it is: a header's value, in the arena; NULL: nothing.
const char *sandbox_login(const struct marathon_server *server, struct arena *arena);

// The path at the master for the task that the request names with ?task=.
const char *sandbox_task_target(const struct marathon_server *server, struct http_request *r);

// ---- shell.c ----
void shell_serve(void *ctx, struct http_request *r); // POST /shell

// ---- forward.c ----
// Hands a request on to the leader, and its answer back. False: nobody leads.
void forward_request(struct marathon_server *server, struct http_request *r);
void forward_free_all(struct marathon_server *server);

// ---- zones.c ----
void zones_load(struct marathon *core);
