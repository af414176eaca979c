// SPDX-License-Identifier: Apache-2.0
//
// The server: creates its parts, steps the core at the end of each turn, and writes the core's
// state. The core's other effects (calls, events, answers) are held, in order, until that write is
// durable.

#include "marathond/server.h"
#include "marathon/migrations.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/daemon_flags.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathond/asker.h"
#include "marathond/internal.h"
#include "marathond/mailer.h"
#include "marathond/secret_names.h"
#include "marathond/troubles.h"
#include "marathond/unix_groups.h"
#include "model/job_access.h"
#include "net/http_origin.h"
#include "wire/wire.h"

#define LONG_TURN_NS (20 * NS_PER_MS)
#define WRITE_PATIENCE_NS (5 * NS_PER_S) // after this, waiting clients get 503

// ---- effects ----

struct effect {
    struct list link;
    struct marathon_server *server;
    size_t read_size; // of a read's answer
    enum { EFFECT_CALL, EFFECT_EVENT, EFFECT_ANSWER, EFFECT_READ, EFFECT_MAIL } kind;
    Mesos__V1__Scheduler__Call__Type call;
    char *name; // of an event
    struct buf bytes;
    struct held_answer *answer;
    struct mail *mail; // the mailer owns it
};

struct batch {
    struct list link;
    struct marathon_server *server;
    struct list effects;
    int64_t since; // monotonic
    bool is_late;
};

static void free_effect(struct effect *e)
{
    list_remove(&e->link);
    e->server->unconfirmed_count -= e->kind == EFFECT_ANSWER;
    e->server->held_size -= e->read_size;
    if (e->answer != NULL)
        http_drop_answer(e->answer);
    buf_free(&e->bytes);
    mem_free(e->name);
    mem_free(e);
}

static void let_go(struct marathon_server *server, struct effect *e)
{
    struct error err;
    switch (e->kind) {
    case EFFECT_CALL:
        // A call is dropped while disconnected. The core reconciles after the next subscription.
        if (server->scheduler != NULL)
            scheduler_send_packed(server->scheduler, e->call, &e->bytes, &err);
        break;
    case EFFECT_EVENT:
        events_publish(server, e->name, e->bytes.data, e->bytes.size);
        break;
    case EFFECT_MAIL:
        mailer_release(e->mail);
        break;
    case EFFECT_ANSWER:
    case EFFECT_READ:
        if (e->answer != NULL)
            http_send_answer(server, TAKE_PTR(e->answer));
        break;
    }
    free_effect(e);
}

static void let_all_go(struct marathon_server *server, struct list *effects)
{
    LIST_FOREACH (effects, struct effect, link, e)
        let_go(server, e);
}

static struct effect *add_effect(struct marathon_server *server, int kind)
{
    struct effect *e = mem_zalloc(sizeof(*e));
    e->kind = kind;
    e->server = server;
    list_append(&server->effects, &e->link);
    return e;
}

void server_call(void *ctx, const Mesos__V1__Scheduler__Call *call)
{
    struct effect *e = add_effect(ctx, EFFECT_CALL);
    e->call = call->type;
    wire_encode(&call->base, &e->bytes);
}

// A later listener gets only later events, so none need to be kept.
static bool is_heard(void *ctx)
{
    const struct marathon_server *server = ctx;
    return !list_is_empty(&server->streams) || marathon_subscribers(server->core)->count > 0;
}

static void on_publish(void *ctx, const char *type, const struct buf *json)
{
    struct marathon_server *server = ctx;
    struct effect *e = add_effect(server, EFFECT_EVENT);
    e->name = mem_strdup(type);
    buf_append(&e->bytes, json->data, json->size);
}

static void on_mail(void *ctx, const struct job_mail *facts)
{
    struct marathon_server *server = ctx;
    if (server->mailer == NULL)
        server->mailer = mailer_new(server->env, server->flags->mail_program);
    struct mail *mail = mailer_add(server->mailer, facts);
    if (mail != NULL)
        add_effect(server, EFFECT_MAIL)->mail = mail;
}

void server_answer_later(struct marathon_server *server, struct held_answer *held)
{
    struct effect *e = add_effect(server, EFFECT_ANSWER);
    e->answer = held;
    e->read_size = held->is_counted ? held->answer.body.size : 0;
    server->held_size += e->read_size;
    server->unconfirmed_count++;
    server_touch(server);
}

static void refuse_read(struct marathon_server *server, struct held_answer *held)
{
    http_respond_error(server, held->request, 503,
                       "mesos-marathon cannot write its state, and its log says why. It shows no "
                       "change that a restart could undo, so until then it lists only tasks");
    marathon_answer_free(&held->answer);
    mem_free(held);
}

// Load balancers read these. They show what runs, which no lost write undoes.
static bool lists_tasks(const struct http_request *r)
{
    return text_starts_with(http_own_path(r), "/v2/") && text_ends_with(http_path(r), "/tasks");
}

void server_answer_read(struct marathon_server *server, struct held_answer *held)
{
    if (server->unconfirmed_count == 0 || lists_tasks(held->request)) {
        http_send_answer(server, held);
    } else if (!server_can_write(server)) {
        refuse_read(server, held);
    } else {
        struct effect *e = add_effect(server, EFFECT_READ);
        e->answer = held;
        e->read_size = held->answer.body.size;
        server->held_size += e->read_size;
        server_touch(server);
    }
}

static void move_effects(struct list *from, struct list *to)
{
    LIST_FOREACH (from, struct effect, link, e) {
        list_remove(&e->link);
        list_append(to, &e->link);
    }
}

// ---- writes ----

void server_resign(struct marathon_server *server)
{
    server->failed = true;
    replica_leave(server->replica, true);
}

void server_give_up(struct marathon_server *server)
{
    server->failed = true;
    env_stop(server->env, EXIT_FAILURE);
}

static void on_durable(void *ctx, int result, const struct error *err)
{
    struct batch *batch = ctx;
    struct marathon_server *server = batch->server;
    list_remove(&batch->link);
    if (result < 0) {
        if (!server->failed)
            log_error("Failed to write the state: %s", err->text);
        server_give_up(server);
    } else {
        let_all_go(server, &batch->effects);
        server_touch(server); // a new subscription may have waited for this
    }
    LIST_FOREACH (&batch->effects, struct effect, link, e)
        free_effect(e);
    mem_free(batch);
}

static void refuse_repeats(struct marathon_server *server, struct list *effects, uint64_t run)
{
    LIST_FOREACH (effects, struct effect, link, e)
        if (e->answer != NULL && e->answer->repeated_run == run)
            http_refuse_run(server, TAKE_PTR(e->answer), run);
}

// Refuses the request that made a run, and its repeats, wherever they wait.
static void cancel_late_run(struct marathon_server *server, struct held_answer *held)
{
    uint64_t run = held->answer.run;
    marathon_confirm_run(server->core, run, false, env_now(server->env));
    repeats_forget_run(server, run);
    server_touch(server);
    http_refuse_run(server, held, run);
    LIST_FOREACH (&server->batches, struct batch, link, batch)
        refuse_repeats(server, &batch->effects, run);
    refuse_repeats(server, &server->effects, run);
}

// A write is slow: the disk may be full, or ZooKeeper down. The write goes on, but the clients that
// wait for it get 503.
static void on_late(struct timer *timer, struct instant now)
{
    struct marathon_server *server = CONTAINER_OF(timer, struct marathon_server, late);
    LIST_FOREACH (&server->batches, struct batch, link, batch) {
        if (now.mono - batch->since < WRITE_PATIENCE_NS) {
            env_timer_set(server->env, timer, batch->since + WRITE_PATIENCE_NS - now.mono);
            return;
        }
        if (!batch->is_late && server->batches.next == &batch->link)
            log_warning("A write of the state to %s has taken more than 5 s. Changes get 503 until "
                        "it is done",
                        replica_place_name(server->replica));
        batch->is_late = true;
        LIST_FOREACH (&batch->effects, struct effect, link, e) {
            if (e->kind == EFFECT_READ) {
                refuse_read(server, TAKE_PTR(e->answer));
                free_effect(e);
            } else if (e->answer != NULL && e->answer->answer.run != 0) {
                cancel_late_run(server, TAKE_PTR(e->answer));
            } else if (e->answer != NULL) { // the change stays unconfirmed
                http_put_off_answer(server, TAKE_PTR(e->answer));
            }
        }
    }
}

bool server_can_write(const struct marathon_server *server)
{
    const struct list *first = server->batches.next;
    return first == &server->batches ||
           env_now(server->env).mono - LIST_ENTRY(first, struct batch, link)->since <
               WRITE_PATIENCE_NS;
}

static void on_apply(void *ctx, const struct marathon_item *items, size_t count)
{
    struct marathon_server *server = ctx;
    struct batch *batch = mem_zalloc(sizeof(*batch));
    batch->server = server;
    batch->since = env_refresh_now(server->env).mono; // a long turn is no slow write
    if (!timer_is_set(&server->late))
        env_timer_set(server->env, &server->late, WRITE_PATIENCE_NS);
    list_init(&batch->effects);
    list_append(&server->batches, &batch->link);
    move_effects(&server->effects, &batch->effects);
    if (replica_needs_small_writes(server->replica)) {
        pieces_apply(&server->pieces, items, count, on_durable, batch);
        return;
    }
    struct store_item *copy = mem_calloc(count + 1, sizeof(*copy));
    for (size_t i = 0; i < count; i++)
        copy[i] = (struct store_item){
            .key = items[i].key, .value = items[i].value, .size = items[i].size};
    store_apply(server->store, copy, count, on_durable, batch);
    mem_free(copy);
}

// ---- the turn ----

static void step(struct marathon_server *server, struct instant now)
{
    if (marathon_next(server->core) <= now.mono)
        marathon_step(server->core, now);
    // Effects without a write go out at once, but never ahead of those that wait for one.
    if (list_is_empty(&server->batches))
        let_all_go(server, &server->effects);
    else
        move_effects(&server->effects,
                     &LIST_ENTRY(server->batches.previous, struct batch, link)->effects);
    // A further step waits for the next turn, so that input is read in between.
    int64_t next = marathon_next(server->core);
    if (next <= now.mono)
        timer_set(env_timers(server->env), &server->timer, 0);
    else if (next == INT64_MAX)
        env_timer_cancel(server->env, &server->timer);
    else if (!timer_is_set(&server->timer) || server->timer.deadline != next)
        timer_set(env_timers(server->env), &server->timer, next);
}

// A large change makes both its request and the next step long. So a turn that is long already
// leaves the step to the next turn, once, and other input is read in between.
static bool put_step_off(struct marathon_server *server, struct instant now)
{
    if (server->pace == STEP_AT_ONCE && marathon_next(server->core) <= now.mono &&
        env_turn_ns(server->env) > LONG_TURN_NS) {
        server->pace = STEP_PUT_OFF;
        env_timer_set(server->env, &server->timer, 0);
    } else if (server->pace == STEP_OVERDUE) {
        server->pace = STEP_AT_ONCE;
    }
    return server->pace == STEP_PUT_OFF;
}

static void end_turn(struct env_hook *hook, struct instant now)
{
    struct marathon_server *server = CONTAINER_OF(hook, struct marathon_server, turn);
    CHECK(server->magic == MARATHON_SERVER_MAGIC);
    if (server->failed)
        return;
    bool must_wait = replica_must_wait(server->replica);
    if (server->recovered && !must_wait && !put_step_off(server, now))
        step(server, now);
    store_flush(server->store);
    if (server->is_refused && !must_wait && list_is_empty(&server->batches)) {
        struct error err;
        server->is_refused = false;
        server->scheduler = scheduler_free(server->scheduler);
        if (framework_connect(server, &err) < 0) {
            log_error("%s", err.text);
            server_give_up(server);
        }
    }
    if (!server->failed && store_is_pending(server->store))
        server_touch(server);
}

void server_touch(struct marathon_server *server)
{
    env_at_turn_end(server->env, &server->turn);
}

static void on_timer(struct timer *timer, struct instant now)
{
    (void)now;
    struct marathon_server *server = CONTAINER_OF(timer, struct marathon_server, timer);
    if (server->pace == STEP_PUT_OFF)
        server->pace = STEP_OVERDUE;
    server_touch(server);
}

// ---- leadership ----

static struct marathon_item *make_core_items(struct arena *arena, const struct store_item *items,
                                             size_t count)
{
    struct marathon_item *copy = arena_calloc(arena, count + 1, sizeof(*copy));
    for (size_t i = 0; i < count; i++)
        copy[i] = (struct marathon_item){items[i].key, items[i].value, items[i].size};
    return copy;
}

static void on_migrated(void *ctx, int result, const struct migrated *migrated,
                        const struct error *err)
{
    struct marathon_server *server = ctx;
    struct error own = {0};
    if (server->failed)
        return;
    if (result == 0) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        size_t count = migrated->count;
        const struct marathon_item *whole = make_core_items(arena, migrated->items, count);
        if (migrated->change_count > 0)
            on_apply(server, make_core_items(arena, migrated->changes, migrated->change_count),
                     migrated->change_count);
        result = marathon_recover(server->core, whole, count, env_now(server->env), &own);
        if (result == 0 && former_adopt(server, &own) < 0) {
            log_error("%s", own.text);
            server_give_up(server);
            return;
        }
        struct marathon_item key;
        if (result == 0 && !packages_find_key(server, whole, count, &key))
            on_apply(server, &key, 1);
        if (result == 0)
            result = framework_connect(server, &own);
        err = &own;
    }
    if (result < 0) {
        log_error("Failed to read the state: %s", err->text);
        server_give_up(server);
        return;
    }
    server->recovered = true;
    callbacks_add_endpoints(server);
    struct marathon_counts counts = marathon_count(server->core);
    log_info("Read %zu apps with %zu instances", counts.apps, counts.instances);
    predecessor_begin(server);
    service_troubles_renew(server);
    server_touch(server);
}

static void on_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                      const struct error *err)
{
    struct marathon_server *server = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct store_item *whole;
    struct error own;
    if (result < 0)
        on_migrated(server, result, NULL, err);
    else if ((result = pieces_read(&server->pieces, arena, items, count, &whole, &count, &own)) < 0)
        on_migrated(server, result, NULL, &own);
    else
        replica_migrate(server->replica, &marathon_format, whole, count, on_migrated, server);
}

static void on_leader(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    struct marathon_server *server = ctx;
    server->leader = leader;
    name_server_forget_leader(server);
    if (server->failed)
        return;
    service_troubles_renew(server);
    if (server->leads && !is_self) {
        log_error("Lost leadership: %s; ending",
                  leader != NULL ? "another service leads" : replica_loss(server->replica));
        server_give_up(server);
    } else if (is_self && !server->leads) {
        log_info("Elected as the leading mesos-marathon");
        server->leads = true;
        server->pieces.store = server->store;
        replica_load(server->replica, on_loaded, server);
        server_touch(server);
    } else if (leader != NULL && !is_self) {
        log_info("The leading service is %s:%u", leader->hostname, (unsigned)leader->port);
    }
}

static void on_election_failed(void *ctx, const struct error *why)
{
    struct marathon_server *server = ctx;
    log_error("%s; ending", why->text);
    server_give_up(server);
}

const char *server_scheme(const struct marathon_server *server)
{
    return server->http == NULL || server->flags->serves_tls ? "https" : "http";
}

const char *server_scheme_for(const struct marathon_server *server, const struct http_request *r)
{
    bool is_plain = server->flags->daemon.tls.serves_plain_too && http_origin_tls(r) == NULL;
    return is_plain ? "http" : server_scheme(server);
}

bool server_leader(const struct marathon_server *server, char *ret_address, size_t size)
{
    if (!server->leads && (server->leader == NULL || server->leader->hostname == NULL))
        return false;
    snprintf(ret_address, size, "%s:%u",
             server->leads ? server->hostname : server->leader->hostname,
             (unsigned)(server->leads ? marathon_server_port(server) : server->leader->port));
    return true;
}

// A service describes itself as a master does.
static int join_election(struct marathon_server *server, struct error *err)
{
    static const struct election_callbacks callbacks = {.on_leader = on_leader,
                                                        .on_failed = on_election_failed};
    Mesos__V1__MasterInfo info = MESOS__V1__MASTER_INFO__INIT;
    Mesos__V1__Address address = MESOS__V1__ADDRESS__INIT;
    uint16_t port = marathon_server_port(server);
    AUTO_FREE char *id = mem_printf("%s:%u", server->hostname, (unsigned)port);
    AUTO_FREE char *pid = mem_printf("marathon@%s:%u", server->ip, (unsigned)port);
    struct in_addr number = {0};
    inet_pton(AF_INET, server->ip, &number);
    info.id = id;
    info.pid = pid;
    info.ip = number.s_addr;
    info.port = port;
    info.version = name_server_key(server); // a service has no other use for this field
    info.hostname = server->hostname;
    address.hostname = server->hostname;
    address.ip = server->ip;
    address.port = port;
    info.address = &address;
    const struct election_options options = {.candidate = &info, .lists_peers = true};
    return replica_start(server->replica, &options, &callbacks, server, err);
}

// ---- life cycle ----

static void find_names(struct marathon_server *server)
{
    const struct marathon_flags *flags = server->flags;
    bool has_address = strcmp(flags->http_address, "0.0.0.0") != 0;
    if (flags->hostname != NULL)
        snprintf(server->hostname, sizeof(server->hostname), "%s", flags->hostname);
    else if (replica_own_host(server->replica) != NULL)
        snprintf(server->hostname, sizeof(server->hostname), "%s",
                 replica_own_host(server->replica));
    // Prefer the address: Debian maps the machine's name to 127.0.1.1, where we would not listen.
    // With TLS use the name, because the certificate may have only that.
    else if (has_address && !flags->serves_tls && flags->ssl_keystore_path == NULL)
        snprintf(server->hostname, sizeof(server->hostname), "%s", flags->http_address);
    else if (gethostname(server->hostname, sizeof(server->hostname) - 1) != 0)
        snprintf(server->hostname, sizeof(server->hostname), "localhost");
    if (has_address) {
        snprintf(server->ip, sizeof(server->ip), "%s", flags->http_address);
        return;
    }
    const struct own_address address = replica_find_address(server->replica, server->hostname);
    snprintf(server->ip, sizeof(server->ip), "%s", address.ip);
}

// Converts "user:password" to the format of a credentials file.
static char *make_credentials(const char *text)
{
    const char *colon = strchr(text, ':');
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &out);
    DOC_OPEN_ARRAY(&w, "credentials");
    json_object_open(&w);
    JSON_KEY(&w, "principal");
    json_string_n(&w, text, (size_t)(colon - text));
    JSON_KEY_STRING(&w, "secret", colon + 1);
    json_object_close(&w);
    json_array_close(&w);
    json_object_close(&w);
    return buf_take(&out);
}

static int listen_at(struct marathon_server *server, const char *address, int64_t port,
                     bool is_plain, struct http_server **ret_server, struct error *err)
{
    struct http_options options = {.body_size_max = 16 * 1024 * 1024, .is_plain = is_plain};
    int r = http_server_new(server->env, &options, api_router_dispatch, server->router, ret_server,
                            err);
    if (r != 0)
        return r;
    api_router_watch(server->router, *ret_server);
    return http_server_listen(*ret_server, address, (uint16_t)port, err);
}

static void touch(void *ctx)
{
    server_touch(ctx);
}

static bool check_request(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    return ranks_check(server, r) && api_members_admit(server->members, r) &&
           ranks_admit_job(server, r);
}

static void walk_peers(void *ctx, void (*visit)(void *ctx, const char *address), void *visit_ctx)
{
    replica_walk_peers(((const struct marathon_server *)ctx)->replica, visit, visit_ctx);
}

// The routes for anybody ask for a key or a token.
static enum api_admission admit_stranger(void *ctx, struct http_request *r)
{
    (void)ctx;
    return api_route_of(r)->action == ACTION_ANYBODY ? API_ADMIT_ANY : API_ADMIT_READS;
}

static int listen_for_requests(struct marathon_server *server, struct error *err)
{
    const struct marathon_flags *flags = server->flags;
    struct api_gate_options gate = {.env = server->env, .credentials_flag = "http_users"};
    const char *https_address =
        flags->https_address != NULL ? flags->https_address : flags->http_address;
    bool has_https = flags->ssl_keystore_path != NULL;
    server->router = api_router_new("marathon");
    http_add_routes(server);
    api_router_add_name(server->router, server->hostname);
    if (flags->http_credentials != NULL) {
        server->credentials = make_credentials(flags->http_credentials);
        gate.credentials_text = server->credentials;
    }
    bool has_login = flags->http_credentials != NULL || flags->http_users != NULL ||
                     flags->daemon.membership != NULL;
    gate.is_closed[API_REALM_READONLY] = gate.is_closed[API_REALM_READWRITE] = has_login;
    gate.credentials = flags->http_users;
    gate.audit_log = flags->daemon.audit_log;
    gate.audit_rotates = flags->daemon.audit_rotates;
    gate.trust = (struct api_trust){.networks = flags->daemon.trusted_networks,
                                    .nodes = {flags->master, flags->peers},
                                    .requires_certificates = flags->daemon.tls.require_client_cert,
                                    .walk_peers = walk_peers,
                                    .admit = admit_stranger,
                                    .ctx = server};
    server->members =
        api_members_new(&(struct api_members_options){.env = server->env,
                                                      .router = server->router,
                                                      .replica = server->replica,
                                                      .flag = "--peers",
                                                      .file_name = "marathon.db",
                                                      .has_services = flags->has_peers_of_roster,
                                                      .touch = touch,
                                                      .ctx = server});
    api_router_set_check(server->router, check_request, server);
    api_router_set_exempt(server->router, ranks_is_of_job);
    server_add_locking(server);
    int r = api_router_allow_origins(server->router, flags->allowed_origins, err);
    if (r == 0)
        r = api_router_set_gate(server->router, &gate, err);
    if (r == 0 && !flags->disable_http)
        r = listen_at(server, flags->http_address, flags->http_port, !flags->serves_tls,
                      &server->http, err);
    if (r == 0 && has_https)
        r = listen_at(server, https_address, flags->https_port, false, &server->https, err);
    if (r == 0 && flags->daemon.tls.enabled && !flags->serves_tls && !has_https)
        log_warning("Requests are taken without TLS: that needs a certificate, by "
                    "--ssl_keystore_path");
    if (r == 0 && flags->serves_tls && !flags->daemon.tls.support_downgrade &&
        flags->http_tls == NULL && flags->daemon.membership == NULL)
        log_warning("The port speaks TLS, and %s",
                    flags->daemon.tls.serves_plain_too
                        ? "takes plain requests too. --http_tls=required refuses those"
                        : "refuses plain requests. --http_tls=optional takes those too");
    if (r == 0 && flags->members_queue_only && membership_roster() == NULL)
        log_warning("--members_queue_only has no effect, since only a secure cluster has members. "
                    "--http_writers and --http_submitters keep other users to the queue");
    if (r == 0 && !has_login)
        api_warn_open(flags->http_address, marathon_server_port(server));
    return r;
}

static struct marathon *make_core(struct marathon_server *server)
{
    static const struct marathon_effects effects = {.apply = on_apply,
                                                    .call = server_call,
                                                    .publish = on_publish,
                                                    .set_roles = framework_set_roles,
                                                    .add_variables = packages_add_variables,
                                                    .is_heard = is_heard,
                                                    .wake = again_wake,
                                                    .probe = probe_send,
                                                    .ask_agent = agents_ask,
                                                    .list_tasks = task_list_ask,
                                                    .list_agents = look_list_agents,
                                                    .list_nodes = node_query_ask,
                                                    .look_up_groups = unix_groups_look_up,
                                                    .look = look_ask};
    const struct marathon_flags *flags = server->flags;
    struct marathon_options options;
    marathon_options_init(&options);
    options.role = flags->mesos_role;
    options.principal = flags->principal;
    options.default_network = flags->default_network_name;
    options.env_prefix = flags->env_vars_prefix;
    options.has_gpus = flags->has_gpus;
    options.prefers_oci = strcmp(flags->default_runtime, "oci") == 0;
    options.port_min = (int32_t)flags->local_port_min;
    options.port_max = (int32_t)flags->local_port_max;
    options.launch_timeout_ns = flags->task_launch_timeout * NS_PER_MS;
    options.trial_ns = flags->min_ready_time;
    options.heeds_maintenance = flags->maintenance_mode && !flags->disable_maintenance_mode;
    options.draining_ns = flags->draining_seconds * NS_PER_S;
    options.decline_ns = flags->decline_offer_duration * NS_PER_MS;
    options.reconcile_ns = flags->reconciliation_interval * NS_PER_MS;
    options.deployments_max = (size_t)flags->max_running_deployments;
    options.versions_max = (size_t)flags->zk_max_versions;
    options.user = framework_user(flags);
    text_format(server->user, sizeof(server->user), "%s", options.user);
    options.keeps_members_to_queue = flags->members_queue_only;
    options.lets_jobs_use_queue = strcmp(flags->job_access, JOB_ACCESS_QUEUE) == 0;
    options.requeues_sbatch_jobs = flags->job_requeue;
    options.headroom = flags->headroom;
    options.owner_limits = flags->owner_limits;
    options.auto_mem_limit = flags->auto_mem_limit;
    options.app_log_size = flags->app_log_size;
    options.serves_names = flags->dns_port != 0;
    options.keeps_arrival_order = strcmp(flags->run_order, "arrival") == 0;
    options.history_age_ns = flags->run_history_age;
    options.history_size = flags->run_history_size;
    options.roster = membership_roster();
    options.seed = env_random_u64();
    struct marathon_effects chosen = effects;
    chosen.send_mail = flags->mail_program != NULL ? on_mail : NULL;
    return marathon_new(&options, &chosen, server);
}

static void on_roster(struct membership_follower *follower)
{
    server_touch(CONTAINER_OF(follower, struct marathon_server, roster_follower));
}

int marathon_server_new(struct env *env, const struct marathon_flags *flags,
                        struct replica *replica, struct marathon_server **ret_server,
                        struct error *err)
{
    struct marathon_server *server = mem_zalloc(sizeof(*server));
    server->magic = MARATHON_SERVER_MAGIC;
    server->env = env;
    server->flags = flags;
    server->replica = replica;
    server->store = replica_store(replica);
    server->turn.run = end_turn;
    server->timer.run = on_timer;
    server->late.run = on_late;
    server->started = env_now(env);
    list_init(&server->turn.link);
    list_init(&server->effects);
    list_init(&server->batches);
    list_init(&server->streams);
    list_init(&server->forwards);
    list_init(&server->shells);
    list_init(&server->awaiting);
    list_init(&server->secret_queries);
    server->relays.env = env;
    find_names(server);
    server->core = make_core(server);
    server->roster_follower.run = on_roster;
    membership_follow(&server->roster_follower);
    zones_load(server->core);
    former_read(server);
    tls_on_reloaded(framework_update, server); // a label names the certificate
    int r = listen_for_requests(server, err);
    if (r == 0)
        service_troubles_begin(server);
    if (r == 0)
        r = name_server_begin(server, err);
    if (r == 0)
        r = join_election(server, err);
    if (r < 0)
        marathon_server_free(server);
    else
        *ret_server = server;
    return r;
}

struct marathon_server *marathon_server_free(struct marathon_server *server)
{
    if (server == NULL)
        return NULL;
    CHECK(server->magic == MARATHON_SERVER_MAGIC);
    tls_on_reloaded(NULL, NULL);
    membership_unfollow(&server->roster_follower);
    replica_stop(server->replica);
    api_members_free(server->members);
    scheduler_free(server->scheduler);
    env_timer_cancel(server->env, &server->timer);
    env_timer_cancel(server->env, &server->late);
    env_timer_cancel(server->env, &server->abdicate);
    env_timer_cancel(server->env, &server->logging);
    env_timer_cancel(server->env, &server->repeat.timer);
    env_hook_cancel(&server->turn);
    // Pending batches will never be durable. Their clients get 503.
    LIST_FOREACH (&server->batches, struct batch, link, batch) {
        LIST_FOREACH (&batch->effects, struct effect, link, e)
            free_effect(e);
        mem_free(batch);
    }
    LIST_FOREACH (&server->effects, struct effect, link, effect)
        free_effect(effect);
    service_troubles_free(server);
    forward_free_all(server);
    name_server_free(server);
    look_free(server);
    node_query_free(server);
    secret_names_free(server);
    unix_groups_free(server);
    task_list_free(server);
    predecessor_free(server);
    former_free(server);
    probe_free(server);
    agents_free(server);
    events_free(server);
    repeats_free(server);
    callbacks_free(server);
    mailer_free(server->mailer);
    http_server_free(server->http);
    http_server_free(server->https);
    api_router_free(server->router);
    mem_free(server->routes);
    marathon_free(server->core);
    map_free(&server->refused_roles);
    mem_free(server->removed_id);
    pieces_free(&server->pieces);
    mem_free(server->credentials);
    buf_free(&server->package_key);
    server->magic = 0;
    mem_free(server);
    return NULL;
}

uint16_t marathon_server_port(const struct marathon_server *server)
{
    return http_server_port(server->http != NULL ? server->http : server->https);
}

enum service_state marathon_server_describe(void *ctx, struct buf *out)
{
    const struct marathon_server *server = ctx;
    if (!server->leads && server->leader == NULL) {
        buf_puts(out, "Waiting for a leader: ");
        replica_put_obstacle(server->replica, out);
        return SERVICE_WAITS;
    }
    if (!server->leads) {
        buf_printf(out, "Standing by for %s", server->leader->id);
        return SERVICE_SERVES;
    }
    if (!server->recovered) {
        buf_puts(out, "Reading the state");
        return SERVICE_PREPARES;
    }
    if (server->is_lost || server->master_name[0] == '\0') {
        buf_puts(out, "Leading, and waiting for a master");
        return SERVICE_WAITS;
    }
    buf_puts(out, "Leading");
    return SERVICE_SERVES;
}
