// SPDX-License-Identifier: Apache-2.0
//
// Private to this folder: the server's state, and the functions that its files share.

#pragma once

#include "api/api.h"
#include "api/members.h"
#include "api/relay.h"
#include "auth/roster.h"
#include "base/list.h"
#include "base/log.h"
#include "base/map.h"
#include "client/scheduler.h"
#include "marathon/api/routes.h"
#include "marathon/definition/doc.h"
#include "marathon/marathon.h"
#include "marathond/pieces.h"
#include "marathond/server.h"
#include "membership/membership.h"

#define MARATHON_SERVER_MAGIC UINT32_C(0x4d524453)
#define MARATHON_VERSION "1.11.24" // clients compare it

enum { HOST_SIZE = 256 };

// What waits to be sent again, after the master has refused it.
struct repeat {
    struct timer timer;
    int64_t pause_ns; // the last one; 0: there was none
    int64_t done_at;  // monotonic
    bool has_update, has_reconcile, has_teardown;
};

struct marathon_server {
    uint32_t magic;
    struct env *env;
    const struct marathon_flags *flags;
    char user[256];        // of apps that name none; set with `core`
    struct mailer *mailer; // NULL before the first mail
    struct replica *replica;
    struct store *store; // the replica's
    struct marathon *core;
    struct scheduler *scheduler; // NULL until we lead and the state is loaded
    struct api_router *router;
    struct api_route *routes;  // the router's table, in the order of /help
    struct http_server *http;  // NULL: HTTPS alone
    struct http_server *https; // the extra port for --ssl_keystore_path; or NULL
    struct api_members *members;
    const Mesos__V1__MasterInfo *leader; // NULL: none is known
    struct env_hook turn;
    enum { STEP_AT_ONCE, STEP_PUT_OFF, STEP_OVERDUE } pace; // see put_step_off
    struct membership_follower roster_follower;             // steps the core
    struct timer timer;                                     // the core's next deadline
    struct timer late;                                      // looks for writes that take too long
    struct list effects;               // struct effect: collected since the core's last write
    struct list batches;               // struct batch: writes in flight, in order
    size_t unconfirmed_count;          // users' changes among them
    size_t held_size;                  // bytes of the reads that wait for those
    struct repeats *repeats;           // repeats.c; NULL: none yet
    struct pieces pieces;              // splits large writes for ZooKeeper
    struct list streams;               // struct event_listener
    struct timer beat;                 // keeps the streams alive
    struct timer abdicate;             // ends the program, as DELETE /v2/leader asks
    struct timer logging;              // ends a temporary level set by POST /logging
    enum log_level log_level;          // the level to restore then
    struct list forwards;              // struct forward: requests proxied to the leader
    struct asker *prober;              // probes tasks; NULL until first used
    struct asker *patient;             // probes the tasks whose last probe timed out
    struct map agent_requests;         // by their ids (agents.c)
    struct map silent;                 // the ids of those probes
    struct asker *caller;              // POSTs events to subscribers; NULL until first used
    struct map subscribers;            // URL -> struct subscriber, with its queue
    struct list shells;                // struct shell: the open ones
    struct group_lookup *group_lookup; // of unix_groups.c; NULL: none is under way
    struct list awaiting;              // of again.c
    struct list secret_queries;        // of secret_names.c
    struct relays relays;              // sandbox requests that are relayed to the master
    struct look *look;                 // the query about guarantees, while it is in flight
    struct task_list *task_list;       // the query about tasks, while it is in flight
    bool lacks_task_list;              // that query fails, which has been logged
    bool doubts_framework;             // its id is from a flag, and that query has to confirm it
    struct look *listing;              // likewise, the query about agents
    struct node_query *node_query;     // likewise, the query about all nodes
    struct node_holds *node_holds;     // the requests that wait for it; NULL until first used
    bool lacks_nodes;                  // that query fails, which has been logged
    struct former_marathon *former;    // --from_marathon, until the state is loaded; or NULL
    struct search *search;             // for the framework of a lost state; NULL: it is over
    struct name_server *names;         // NULL: DNS is off
    struct service_troubles *troubles;
    bool lacks_listing;         // the query about agents fails, which has been logged
    bool is_blind;              // the query about guarantees fails, which has been logged
    struct map refused_roles;   // roles that the current master refuses to this framework
    bool has_new_refused_roles; // from the ERROR event until the refusal that follows it
    struct repeat repeat;       // calls that the master has refused
    char *removed_id; // the framework id that a master has last refused as removed; may be NULL
    bool leads, recovered;
    bool is_lost;           // the master is unreachable, which has been logged
    bool is_displaced;      // another service has our framework id
    bool failed;            // the program ends with this turn
    bool uses_key;          // the master has refused the login, so the machine's key counts
    bool is_refused;        // the master refused the subscription; subscribe again
    struct instant started; // for metrics
    char hostname[HOST_SIZE];
    char ip[64];
    char master_name[HOST_SIZE + 8]; // "host:port" of the master that we last subscribed at
    struct buf package_key;          // signs the tokens of packages
    char *credentials;               // --http_credentials, in the format of a credentials file
};

// Call after every input to the core. It schedules a step for the end of the turn.
void server_touch(struct marathon_server *server);
void server_give_up(struct marathon_server *server);
void server_resign(
    struct marathon_server *server); // the same, but a member comes back as a standby
bool server_can_write(const struct marathon_server *server); // false: a write has hung for too long
// Returns "http" or "https", for the advertised port.
const char *server_scheme(const struct marathon_server *server);
// The same for links in a response. A port that speaks both answers in the request's scheme.
const char *server_scheme_for(const struct marathon_server *server, const struct http_request *r);
// Formats the leader's "host:port", which may be our own. Returns false if there is no leader.
bool server_leader(const struct marathon_server *server, char *ret_address, size_t size);
// Sends a call to the master, once the core's writes so far are durable.
void server_call(void *ctx, const Mesos__V1__Scheduler__Call *call);

// ---- framework.c ----
const char *framework_user(const struct marathon_flags *flags); // valid until the next call
int framework_connect(struct marathon_server *server, struct error *err); // makes the scheduler
void framework_set_roles(void *ctx, char **roles, size_t count); // for struct marathon_effects
void framework_update(void *ctx);                                // sends the FrameworkInfo again

// ---- http.c ----
extern const struct route http_routes[];              // those that the shell answers; ends with {0}
void http_add_routes(struct marathon_server *server); // adds these and the core's to the router
// A response that is held until the core's writes so far are durable.
struct held_answer {
    struct http_request *request;
    struct marathon_answer answer;
    bool is_counted; // a preview or a repeat: it counts towards --max_answers_size, as a read does
    uint64_t repeated_run; // the run of the first request, which alone confirms or cancels it
};
// Returns false if the request has been answered, or forwarded to the leader.
bool http_is_ready(struct marathon_server *server, struct http_request *r);
// Returns the path without the prefix "/marathon", which the router accepts as well.
const char *http_own_path(const struct http_request *r);
void http_serve(void *ctx, struct http_request *r); // passes the request to the core
void http_serve_now(struct marathon_server *server, struct http_request *r); // one that was held
// The same. `waited_ns` and `secrets` are as in struct marathon_request.
void http_ask_core(struct marathon_server *server, struct http_request *r, int64_t waited_ns,
                   const struct map *secrets);
void http_send_answer(struct marathon_server *server, struct held_answer *held); // and frees it
void http_drop_answer(struct held_answer *held); // 503: the service is ending
void http_put_off_answer(struct marathon_server *server, struct held_answer *held); // 503, too
void http_refuse_run(struct marathon_server *server, struct held_answer *held, uint64_t run);
void server_answer_later(struct marathon_server *server, struct held_answer *held);
// Sends the answer to a read, once the changes that it may show are durable.
void server_answer_read(struct marathon_server *server, struct held_answer *held);
// Answers 503 because too many responses are unread, and closes the connections of stalled readers.
void http_refuse_more(struct marathon_server *server, struct http_request *r);
void http_send_backup(void *ctx, struct http_request *r); // GET /members/backup
// Responds with {"message": "..."}.
enum { HTTP_OWN_HEADERS_MAX = 16 };
// Writes the headers that each answer of the API has, and returns their number.
size_t http_put_headers(struct marathon_server *server, struct http_request *r,
                        struct http_header headers[HTTP_OWN_HEADERS_MAX]);
// Audits a change or a refusal. Call it before responding. `object` may be NULL.
void http_audit(struct marathon_server *server, struct http_request *r, int status,
                const char *object);
void http_respond_error(struct marathon_server *server, struct http_request *r, int status,
                        const char *message);

// ---- repeats.c ----
// Returns what a request has in common with its repeats. NULL: it has no Idempotency-Key.
const char *repeats_name(struct http_request *r);
bool repeats_find(struct marathon_server *server, const char *login, const char *name,
                  struct held_answer *held); // fills it
void repeats_keep(struct marathon_server *server, const char *login, const char *name,
                  const struct marathon_answer *answer);               // unless it is a refusal
void repeats_forget_run(struct marathon_server *server, uint64_t run); // it was refused after all
void repeats_free(struct marathon_server *server);

// ---- events.c ----
void events_subscribe(void *ctx, struct http_request *r);
void events_subscribe_bare(struct marathon_server *server, struct http_request *r); // no data
void events_publish(struct marathon_server *server, const char *type, const char *json,
                    size_t size);
void events_free(struct marathon_server *server);

// ---- agents.c ----
void agents_ask(void *ctx, const struct marathon_agent_request *order); // for marathon_effects
void agents_free(struct marathon_server *server);

// ---- probe.c ----
void probe_send(void *ctx, const struct marathon_probe *order); // for struct marathon_effects
void probe_free(struct marathon_server *server);

// ---- look.c ----
void look_ask(void *ctx);         // for struct marathon_effects
void look_list_agents(void *ctx); // likewise
void look_free(struct marathon_server *server);

// ---- again.c ----
// Has the request go to http_ask_core again, if its answer is provisional or awaits news. Returns
// false if that answer is to be sent.
bool again_later(struct marathon_server *server, struct http_request *r,
                 const struct marathon_answer *answer, int64_t waited_ns);
void again_wake(void *ctx, const char *key); // the effect `wake`

// ---- nodes.c ----
void node_query_ask(void *ctx); // for struct marathon_effects
// Returns true if the request waits for a newer list. It then goes to http_serve_now.
bool node_query_hold(struct marathon_server *server, struct http_request *r);
void node_query_free(struct marathon_server *server);

// ---- task_list.c ----
void task_list_ask(void *ctx, bool is_whole); // for struct marathon_effects
void task_list_free(struct marathon_server *server);

// ---- former.c ----
void former_read(struct marathon_server *server); // call before the loop runs
int former_adopt(struct marathon_server *server,
                 struct error *err); // call when the state is loaded
void former_free(struct marathon_server *server);

// ---- predecessor.c ----
// A successor recognizes the framework by this label, which says where its state is kept.
char *predecessor_name_state(const struct marathon_server *server, struct arena *arena);
void predecessor_begin(struct marathon_server *server); // call once the state is read
void predecessor_ask(struct marathon_server *server);   // call after each subscription
// Call when the master has removed the framework. Returns false if there is none to take over.
bool predecessor_take_over(struct marathon_server *server);
void predecessor_repeat_teardown(struct marathon_server *server); // if the master has refused it
// While the search lasts: the id of a namesake with tasks that is not taken over. Otherwise NULL.
const char *predecessor_find_stranded(const struct marathon_server *server);
void predecessor_free(struct marathon_server *server);

// ---- packages.c ----
// Reads the key of the tokens from the stored items. Returns false if it has made one instead,
// which the caller must store.
bool packages_find_key(struct marathon_server *server, const struct marathon_item *items,
                       size_t count, struct marathon_item *ret_new);
char *packages_contact(const struct marathon_server *server, struct arena *arena);
// For struct marathon_effects.
void packages_add_variables(void *ctx, Mesos__V1__Environment *environment, struct arena *arena);
void packages_serve(void *ctx, struct http_request *r); // GET /package/...

// ---- callbacks.c ----
void callbacks_serve(void *ctx, struct http_request *r);      // /v2/eventSubscriptions
void callbacks_add_endpoints(struct marathon_server *server); // subscribes --http_endpoints
void callbacks_publish(struct marathon_server *server, const char *json, size_t size);
void callbacks_free(struct marathon_server *server);

// ---- sandbox.c ----
void sandbox_look(void *ctx, struct http_request *r); // GET /agent/AGENT/files/...
// Returns the Authorization header's value for the master, in the arena. NULL if there is no
// secret.
const char *sandbox_login(const struct marathon_server *server, struct arena *arena);

// Relays a GET of `target` to the master. `target` lives as long as the request.
// `rewrite` may be NULL; see struct relay_order.
void sandbox_ask_master(struct marathon_server *server, struct http_request *r, const char *target,
                        void (*rewrite)(void *ctx, struct http_request *r, const struct buf *body));
// The path at the master for the task that the request names with ?task=.
const char *sandbox_task_target(const struct marathon_server *server, struct http_request *r);

// ---- page.c ----
void page_serve(void *ctx, struct http_request *r); // GET /page/...
void page_sign_out(void *ctx, struct http_request *r);

// ---- ranks.c ----
struct standing ranks_find(const struct marathon_server *server, const char *principal);
// Whether the principal, which may be NULL, has a rank in the roster that is not the admins'.
bool ranks_is_limited(const struct marathon_server *server, const char *principal);
// Fills in who asks.
void ranks_describe(const struct marathon_server *server, struct http_request *r,
                    struct marathon_request *request);
// Returns false after it has answered 403. Leaves the logins of files to users_check.
bool ranks_check(struct marathon_server *server, struct http_request *r);
// Whether a job sends the request (model/job_access.h). An api_exempt_fn.
bool ranks_is_of_job(void *ctx, const struct http_request *r);
// Returns false after it has refused or forwarded the request of a job.
bool ranks_admit_job(struct marathon_server *server, struct http_request *r);
// Responds with 403 and returns false if a job may not send it. Any other request passes.
bool ranks_check_job(struct marathon_server *server, struct http_request *r);
void ranks_note_refused_job(struct http_request *r, const char *why);

// ---- users.c ----
bool users_may_write(const struct marathon_server *server, const struct http_request *r);
bool users_is_writer(const void *server, const char *name); // an api_login_test_fn
// For the leader, and a path in a sandbox without "..". Returns false after it has responded.
bool users_check_file(struct marathon_server *server, struct http_request *r, const char *path);
// Returns the user who must own that sandbox, which only its agent can check; or NULL.
const char *users_required_owner(const struct marathon_server *server, struct http_request *r,
                                 const char *path);
bool users_check(void *ctx, struct http_request *r); // an api_check_fn

// ---- shell.c ----
void shell_serve(void *ctx, struct http_request *r); // POST /shell

// ---- forward.c ----
// Proxies a request to the leader. Answers 502 if there is none.
void forward_request(struct marathon_server *server, struct http_request *r);
void forward_free_all(struct marathon_server *server);
struct http_client *forward_connect(const struct marathon_server *server); // NULL: no leader

// ---- name_server.c: all of these also work while DNS is off ----
int name_server_begin(struct marathon_server *server, struct error *err);
void name_server_serve(void *ctx, struct http_request *r);      // POST /dns-query
void name_server_show_hosts(void *ctx, struct http_request *r); // GET /mesos_dns/v1/hosts/NAME
void name_server_forget_leader(struct marathon_server *server); // call when the leader changes
char *name_server_key(const struct marathon_server *server);    // for its znode; NULL: DNS is off
void name_server_note_master(struct marathon_server *server, const Mesos__V1__MasterInfo *master);
// Why the port for DNS is not open. NULL: it is, or DNS is off.
const char *name_server_failure(const struct marathon_server *server);
void name_server_free(struct marathon_server *server);

// ---- zones.c ----
void zones_load(struct marathon *core);

// ---- locking.c ----

void server_add_locking(struct marathon_server *server); // for `mesos cluster lock`
