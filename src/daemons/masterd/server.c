// SPDX-License-Identifier: Apache-2.0
//
// The frame of the master's shell. It creates the parts, steps the core at the end of each turn,
// writes the registry, follows the election, and serves a few small endpoints.

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "api/understood.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/codes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "master/migrations.h"
#include "masterd/access/permits.h"
#include "masterd/access/secret_routes.h"
#include "masterd/access/secure.h"
#include "masterd/guarded_ports.h"
#include "masterd/identity.h"
#include "masterd/internal.h"
#include "masterd/move/move.h"
#include "masterd/move/old_agents.h"
#include "masterd/public_agents.h"
#include "masterd/troubles/troubles.h"
#include "masterd/usage/ended.h"
#include "masterd/v1.h"
#include "masterd/views/answers.h"
#include "membership/locking.h"

enum { REQUESTS_AT_AGENT_MAX = 50 }; // forwarded to one agent at a time
enum {
    MEMBERS_CONNECTIONS_MAX = 40000
}; // each machine has one for its agent, and two for its door

// ---- the turn ----

#define HOLD_MAX_NS NS_PER_S // on the listening clock: all input is read about ten times
#define HOLD_CHECK_NS (10 * NS_PER_MS)

// A master that is behind finishes the work that it has, and makes no offers. An occasional round
// still runs, since the load may have another cause. Returns whether offers are held.
static bool pace_offers(struct master_server *server, struct instant now)
{
    bool is_held = env_is_behind(server->env) && time_listened(now) - server->unheld < HOLD_MAX_NS;
    if (!is_held)
        server->unheld = time_listened(now);
    is_held = is_held || locking_pauses_offers();
    master_hold_offers(server->core, is_held);
    return is_held;
}

// Runs what is due in the core, and sets the timer for the next step. Most turns leave the timer as
// it is.
static void step_core(struct master_server *server, struct instant now)
{
    bool is_held = pace_offers(server, now);
    int64_t next = master_next(server->core);
    if (next <= now.mono) {
        master_step(server->core, now);
        next = master_next(server->core);
    }
    if (is_held && next > now.mono + HOLD_CHECK_NS)
        next = now.mono + HOLD_CHECK_NS;
    if (next == INT64_MAX)
        env_timer_cancel(server->env, &server->timer);
    else if (!timer_is_set(&server->timer) || server->timer.deadline != next)
        timer_set(env_timers(server->env), &server->timer, next);
}

static void end_turn(struct env_hook *hook, struct instant now)
{
    struct master_server *server = CONTAINER_OF(hook, struct master_server, turn);
    CHECK(server->magic == MASTER_SERVER_MAGIC);
    if (server->failed)
        return;
    if (server->recovered && !replica_must_wait(server->replica))
        step_core(server, now);
    // A write that becomes durable here may give the core more work; its callback schedules a step.
    store_flush(server->store);
    if (!server->failed && store_is_pending(server->store))
        master_server_touch(server);
}

void master_server_touch(struct master_server *server)
{
    env_at_turn_end(server->env, &server->turn);
}

static void on_timer_due(struct timer *timer, struct instant now)
{
    (void)now;
    master_server_touch(CONTAINER_OF(timer, struct master_server, timer));
}

// Reads the real clock, since env_now() stands still during a turn.
static int64_t clock_ns(void)
{
    return (int64_t)uv_hrtime();
}

// Times a round of the allocator, and how long after the turn's start it began.
static void note_round(void *ctx, bool begins)
{
    struct master_server *server = ctx;
    int64_t now = clock_ns();
    if (begins) {
        server->round_began = now;
        timing_add(&server->round_waits, now, now - env_now(server->env).mono);
    } else {
        timing_add(&server->rounds, now, now - server->round_began);
    }
}

// ---- the registry ----

// Ends the program after this turn. The core is not stepped again.
static void stop(struct master_server *server)
{
    server->failed = true;
    env_stop(server->env, EXIT_FAILURE);
}

// Also answers the calls that wait, so that the responses go out with this turn.
static void give_up(struct master_server *server)
{
    if (server->core != NULL)
        master_refuse_held_calls(server->core);
    stop(server);
}

static void core_gives_up(void *ctx, const char *why)
{
    struct master_server *server = ctx;
    if (!server->failed)
        log_error("%s", why);
    stop(server);
}

#define DURABLE_NS (10 * NS_PER_MS) // later in a turn, durable writes are deferred

struct pending_write {
    struct list link;
    struct master_server *server;
    uint64_t token;
    int64_t began;
};

static void note_size(struct master_server *server, const char *key, bool is_there, size_t size)
{
    uintptr_t now = is_there ? strlen(key) + size : 0;
    uintptr_t before = is_there ? (uintptr_t)map_put(&server->registry_sizes, key, (void *)now)
                                : (uintptr_t)map_remove(&server->registry_sizes, key);
    server->registry_size += now - before;
}

static void go_on_with(struct pending_write *write)
{
    struct master_server *server = write->server;
    list_remove(&write->link);
    server->write_count--;
    master_applied(server->core, write->token, 0, env_now(server->env));
    mem_free(write);
    master_server_touch(server);
}

// Reports durable writes to the core in order, over several turns. One transaction may admit
// hundreds of agents, each with thousands of tasks.
static void go_on(struct env_hook *hook, struct instant now)
{
    (void)now;
    struct master_server *server = CONTAINER_OF(hook, struct master_server, go_on);
    if (server->failed)
        return; // nothing more is decided
    do
        go_on_with(LIST_ENTRY(server->durable.next, struct pending_write, link));
    while (!list_is_empty(&server->durable) && !env_piece_is_over());
    if (!list_is_empty(&server->durable))
        env_in_background(server->env, hook);
}

static void on_write_durable(void *ctx, int result, const struct error *err)
{
    struct pending_write *write = ctx;
    struct master_server *server = write->server;
    list_remove(&write->link);
    if (result < 0) {
        server->write_count--;
        // The stored state is unknown, so the master must not decide anything more.
        if (!server->failed)
            log_error("Failed to write the registry: %s", err->text);
        mem_free(write);
        give_up(server);
        return;
    }
    int64_t now = clock_ns();
    timing_add(&server->writes_took, now, now - write->began);
    bool is_next = list_is_empty(&server->durable);
    list_append(&server->durable, &write->link);
    if (is_next && env_turn_ns(server->env) < DURABLE_NS)
        go_on_with(write);
    else if (is_next)
        env_in_background(server->env, &server->go_on);
}

// A registry without agents may be one that a start on an empty disk has made. Its id must not keep
// the backup of the true one out.
static void note_cluster(struct master_server *server, const char *key)
{
    char claim[CLUSTER_CLAIM_SIZE];
    if (server->has_noted_cluster || server->claim.id[0] == '\0' ||
        !text_starts_with(key, "agents/"))
        return;
    server->has_noted_cluster = true;
    replica_note_cluster(server->replica, cluster_claim_text(&server->claim, claim));
}

void master_server_apply(void *ctx, const struct master_item *items, size_t count, uint64_t token)
{
    struct master_server *server = ctx;
    struct pending_write *write = mem_zalloc(sizeof(*write));
    write->server = server;
    write->token = token;
    write->began = clock_ns();
    list_append(&server->writes, &write->link);
    server->write_count++;
    struct store_item *copy = mem_calloc(count, sizeof(*copy));
    for (size_t i = 0; i < count; i++) {
        copy[i] = (struct store_item){
            .key = items[i].key, .value = items[i].value, .size = items[i].size};
        note_size(server, items[i].key, items[i].value != NULL, items[i].size);
        note_cluster(server, items[i].key);
    }
    store_apply(server->store, copy, count, on_write_durable, write);
    mem_free(copy);
    master_server_touch(server);
}

static void begin_serving(struct master_server *server)
{
    log_info("The cluster's id is %s", server->claim.id);
    server->recovered = true;
    if (server->claim.lost_at != 0)
        master_identity_log_loss(server);
    master_identity_look_soon(server);
    master_access_begin(server);
    master_troubles_look_soon(server);
    master_leader_update(server);
    master_server_touch(server);
}

static void on_cluster_stored(void *ctx, int result, const struct error *err)
{
    struct master_server *server = ctx;
    if (server->failed)
        return;
    if (result == 0) {
        begin_serving(server);
        return;
    }
    log_error("Failed to write the registry: %s", err->text);
    give_up(server);
}

static void store_cluster(struct master_server *server)
{
    AUTO_BUF struct buf value = BUF_INIT;
    master_identity_put_entry(server, &value);
    const struct store_item item = {CLUSTER_KEY, value.data, value.size};
    note_size(server, item.key, true, item.size);
    store_apply(server->store, &item, 1, on_cluster_stored, server);
    master_server_touch(server);
}

static void on_migration_stored(void *ctx, int result, const struct error *err)
{
    if (result < 0)
        on_cluster_stored(ctx, result, err);
}

static void on_registry_migrated(void *ctx, int result, const struct migrated *migrated,
                                 const struct error *err)
{
    struct master_server *server = ctx;
    struct error own = {0};
    if (server->failed)
        return;
    if (result == 0) {
        const struct store_item *items = migrated->items;
        size_t count = migrated->count;
        if (migrated->change_count > 0)
            store_apply(server->store, migrated->changes, migrated->change_count,
                        on_migration_stored, server);
        struct master_item *copy = mem_calloc(count + 1, sizeof(*copy));
        for (size_t i = 0; i < count; i++) {
            copy[i] = (struct master_item){
                .key = items[i].key, .value = items[i].value, .size = items[i].size};
            note_size(server, items[i].key, true, items[i].size);
            if (strcmp(items[i].key, CLUSTER_KEY) == 0)
                master_identity_load_alerts(server, &items[i]);
        }
        server->load_took_ms = (double)(clock_ns() - server->load_began) / (double)NS_PER_MS;
        server->identity.noted = master_identity_noted(server);
        server->identity.now_s = env_now(server->env).wall / NS_PER_S;
        result = master_access_recover(server, copy, count, &own);
        if (result == 0)
            result = master_move_recover(server, copy, count, &own);
        if (result == 0)
            result = master_cluster_settle(copy, count, &server->identity, &server->claim, &own);
        for (size_t i = 0; result >= 0 && i < count; i++)
            note_cluster(server, items[i].key);
        mem_free(copy);
        err = &own;
    }
    if (result < 0) {
        log_error("Failed to recover the registry: %s", err->text);
        give_up(server);
    } else if (result == MASTER_CLUSTER_IS_NEW) {
        store_cluster(server);
    } else {
        begin_serving(server);
    }
}

static void on_registry_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                               const struct error *err)
{
    struct master_server *server = ctx;
    if (result < 0)
        on_registry_migrated(server, result, NULL, err);
    else
        replica_migrate(server->replica, &master_format, items, count, on_registry_migrated,
                        server);
}

// ---- who leads ----

static void on_leader_changed(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    struct master_server *server = ctx;
    server->leader = leader;
    if (server->failed)
        return;
    if (server->leads && !is_self) {
        if (leader != NULL)
            log_error("Lost leadership to the master at %s; ending", leader->pid);
        else
            log_error("Lost leadership: %s; ending", replica_loss(server->replica));
        give_up(server);
    } else if (server->leads) {
        log_info("Elected again");
    } else if (is_self) {
        log_info("Elected as the leading master");
        server->leads = true;
        server->elected = env_now(server->env);
        server->load_began = clock_ns();
        replica_load(server->replica, on_registry_loaded, server);
        master_server_touch(server);
        master_server_yield_to_mesos(server);
    } else if (leader != NULL) {
        log_info("The leading master is %s with id %s", leader->pid, leader->id);
    } else {
        log_info("No master leads");
    }
    master_standby_update(server->move->standby);
    master_identity_look_soon(server);
    master_troubles_look_soon(server);
    master_leader_update(server);
}

// A master of Apache Mesos cannot serve our agents. Without those, it has the better registry,
// unless ours has come from theirs.
void master_server_yield_to_mesos(void *ctx)
{
    struct master_server *server = ctx;
    const struct election *election = replica_election(server->replica);
    const char *other = election != NULL ? election_mesos_master(election) : NULL;
    if (other == NULL || !server->leads || server->failed)
        return;
    bool has_own_agents = false;
    MAP_FOREACH (&server->core->agents, entry)
        has_own_agents |= !((const struct agent *)entry->value)->is_mesos;
    if (has_own_agents || server->move->imported_id != NULL) {
        log_warning("This master goes on leading, since the cluster is Meseta's. If it fails, a "
                    "master of Apache Mesos takes over: stop the one at %s",
                    other);
        return;
    }
    log_error("Leaving the lead to the master of Apache Mesos at %s; ending", other);
    give_up(server);
}

static void on_election_failed(void *ctx, const struct error *why)
{
    struct master_server *server = ctx;
    if (!server->failed)
        log_error("%s; ending", why->text);
    give_up(server);
}

static bool respond_redirect(struct master_server *server, struct http_request *r,
                             const char *target)
{
    const Mesos__V1__MasterInfo *info = server->leader;
    if (info == NULL) {
        AUTO_BUF struct buf text = BUF_INIT;
        buf_puts(&text, "No leader elected: ");
        replica_put_obstacle(server->replica, &text);
        http_respond_text(r, 503, "%s", text.data);
        return false;
    }
    char address[256];
    uint16_t port;
    const char *host = info->hostname;
    if ((host == NULL || host[0] == '\0') && election_address(info, address, &port))
        host = address;
    char *location = arena_printf(http_arena(r), "//%s:%u%s", host != NULL ? host : "",
                                  (unsigned)info->port, target);
    struct http_header header = {"Location", location};
    http_respond(r, 307, NULL, NULL, 0, &header, 1);
    return false;
}

bool master_require_leader(struct master_server *server, struct http_request *r)
{
    if (server->leads && !server->failed)
        return true;
    if (server->failed) {
        http_respond_text(r, 503, "No leader elected");
        return false;
    }
    return respond_redirect(server, r, http_raw_target(r));
}

bool master_require_recovery(struct master_server *server, struct http_request *r)
{
    if (!master_require_leader(server, r))
        return false;
    if (server->recovered)
        return true;
    http_respond_text(r, 503, "Master has not finished recovery");
    return false;
}

// ---- small endpoints ----

static void redirect(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    const char *path = http_path(r);
    if (strcmp(path, "/redirect") != 0 && strcmp(path, "/master/redirect") != 0) {
        http_respond_text(r, 404, "Not Found");
        return;
    }
    respond_redirect(server, r, "");
}

static void teardown(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_recovery(server, r) || !api_require_method(r, "POST"))
        return;
    const char *id = http_form(r, "frameworkId");
    if (id == NULL) {
        http_respond_text(r, 400, "Missing 'frameworkId' query parameter in the request body");
        return;
    }
    if (api_require_understood_form(r, "frameworkId"))
        master_teardown_for(server, r, id);
}

void master_teardown_for(struct master_server *server, struct http_request *r, const char *id)
{
    const struct framework *f = map_get(&server->core->frameworks, id);
    if (f == NULL) {
        http_respond_text(r, 400, "No framework found with specified ID");
        return;
    }
    if (!api_pass_on(r, ACTION_TEARDOWN_FRAMEWORK, (const char *[]){f->info->principal}, 1))
        return;
    struct error err;
    int status = master_teardown(server->core, id, r, env_now(server->env), &err);
    master_v1_finish(server, r, status, &err);
}

static const struct api_route routes[] = {
    {"/redirect", ACTION_ANYBODY, NULL, redirect, "Redirects to the leading master."},
    {"/teardown", ACTION_TEARDOWN_FRAMEWORK, NULL, teardown,
     "Ends a framework and all that it runs."},
    {0},
};

static bool is_healthy(void *ctx)
{
    struct master_server *server = ctx;
    return !server->leads || server->recovered;
}

// ---- life ----

static void notice(void *ctx, const struct master_notice *what)
{
    struct master_server *server = ctx;
    if (server->page != NULL)
        server->page->notice(server, what);
    if (what->kind == NOTICE_AGENT_REMOVED)
        master_recall_forget(server, what->agent->id);
    master_v1_notice(ctx, what);
}

static void send_event(void *ctx, struct master_subscriber *subscriber,
                       const Mesos__V1__Scheduler__Event *event)
{
    (void)ctx;
    struct master_listener *listener = CONTAINER_OF(subscriber, struct master_listener, base);
    listener->ways->send(listener, event);
}

static size_t count_waiting(void *ctx, const struct master_subscriber *subscriber)
{
    (void)ctx;
    const struct master_listener *listener = CONTAINER_OF(subscriber, struct master_listener, base);
    return listener->ways->count_waiting(listener);
}

static void close_subscriber(void *ctx, struct master_subscriber *subscriber)
{
    (void)ctx;
    struct master_listener *listener = CONTAINER_OF(subscriber, struct master_listener, base);
    listener->ways->close(listener);
}

static void on_decided(void *ctx, const struct acls_decision *decision)
{
    const struct master_server *server = ctx;
    api_audit_decision(server->router, decision);
}

static void name_refusal(void *ctx, void *waiter, unsigned code, const char *roles)
{
    (void)ctx;
    http_add_answer_header(waiter, CODE_HEADER, code_name(code));
    if (roles != NULL)
        http_add_answer_header(waiter, CODE_ROLES_HEADER, arena_strdup(http_arena(waiter), roles));
}

static void count_peer(void *ctx, const char *address)
{
    (void)address;
    ++*(size_t *)ctx;
}

// A group of two has no quorum without either member. ZooKeeper needs only one other candidate.
static bool has_standbys(void *ctx)
{
    const struct replica *replica = ((struct master_server *)ctx)->replica;
    size_t count = 0;
    replica_walk_peers(replica, count_peer, &count);
    return count >= (replica_member(replica) != NULL ? 3 : 2);
}

static const struct master_ops ops = {
    .send_event = send_event,
    .count_waiting = count_waiting,
    .has_standbys = has_standbys,
    .close_subscriber = close_subscriber,
    .send_agent = master_link_send,
    .close_agent = master_link_close,
    .apply = master_server_apply,
    .give_up = core_gives_up,
    .answer = master_v1_answer,
    .name_refusal = name_refusal,
    .notice = notice,
    .task_ended = master_ended_add,
    .find_secret = master_access_find_secret,
    .sign = master_access_sign,
    .before_change = master_answers_before_change,
    .round = note_round,
    .decided = on_decided,
};

static void make_router(struct master_server *server, const struct master_server_options *options)
{
    static const struct api_route *const tables[] = {
        routes,
        master_scheduler_routes,
        master_driver_routes,
        master_driver_login_routes,
        master_leader_routes,
        master_link_routes,
        master_old_agent_routes,
        master_move_routes,
        master_state_routes,
        master_summary_routes,
        master_targets_routes,
        master_tasks_routes,
        master_roles_routes,
        master_allocator_routes,
        master_proxy_routes,
        master_labels_routes,
        master_quota_routes,
        master_registry_routes,
        master_maintenance_routes,
        master_operations_routes,
        master_usage_routes,
    };
    server->router = api_router_new("master");
    struct api_common_options common = {
        .env = options->env,
        .flags = options->flags,
        .flag_table_count = options->flag_table_count,
        .flag_values = options->flag_values,
        .answer_metrics = master_metrics_answer,
        .is_healthy = is_healthy,
        .ctx = server,
    };
    server->common = api_common_new(&common);
    api_common_add_routes(server->common, server->router);
    for (size_t i = 0; i < ARRAY_COUNT(tables); i++)
        api_router_add(server->router, tables[i], server);
    master_registry_add_members(server);
    api_router_add_calls(server->router, "/api/v1/scheduler", api_list_enum,
                         &mesos__v1__scheduler__call__type__descriptor);
    if (server->page != NULL)
        server->page->open(server);
    master_v1_add_routes(server);
}

static void attach_log(struct master_server *server, const struct master_server_options *options)
{
    AUTO_FREE char *own =
        options->log_dir != NULL ? mem_printf("%s/mesos-master.INFO", options->log_dir) : NULL;
    const char *path = options->external_log_file != NULL ? options->external_log_file : own;
    struct error err;
    if (path != NULL && api_files_attach(server->common, "/master/log", path, &err) < 0)
        log_error("Failed to attach the log file: %s", err.text);
}

int master_server_new(const struct master_server_options *options,
                      struct master_server **ret_server, struct error *err)
{
    struct master_server *server = mem_zalloc(sizeof(*server));
    server->magic = MASTER_SERVER_MAGIC;
    server->env = options->env;
    server->replica = options->replica;
    server->store = replica_store(options->replica);
    server->identity = options->identity;
    if (options->move.work_dir != NULL && options->move.work_dir[0] != '\0')
        server->work_dir = mem_strdup(options->move.work_dir);
    server->identity.is_in_memory = options->move.is_in_memory;
    server->identity.seed = env_random_u64();
    master_identity_new(server, options->note);
    server->cluster = mem_strdup(options->cluster);
    server->log_dir = mem_strdup(options->log_dir);
    server->external_log_file = mem_strdup(options->external_log_file);
    server->page = options->page;
    server->webui_dir = mem_strdup(options->webui_dir);
    server->turn.run = end_turn;
    server->timer.run = on_timer_due;
    list_init(&server->turn.link);
    list_init(&server->streams);
    master_drivers_new(server, options);
    server->move = mem_zalloc(sizeof(*server->move));
    server->old_agents = mem_zalloc(sizeof(*server->old_agents));
    list_init(&server->watchers);
    server->relays.env = server->env;
    server->relays.peer_max = REQUESTS_AT_AGENT_MAX;
    server->watcher_count_max =
        options->event_stream_count_max > 0 ? options->event_stream_count_max : 1000;
    server->answers_size_max =
        options->answers_size_max > 0 ? options->answers_size_max : (size_t)1 << 30;
    master_answers_init(server);
    master_ended_new(server, options);
    list_init(&server->links);
    list_init(&server->held_frames);
    master_leader_new(server);
    server->frame_arena = arena_new(0, 0);
    list_init(&server->writes);
    list_init(&server->durable);
    list_init(&server->go_on.link);
    server->go_on.run = go_on;
    server->started = env_now(server->env);
    make_router(server, options);
    attach_log(server, options);
    server->launch_ports = options->launch_ports;
    server->event_stream_size_max = options->event_stream_size_max > 0
                                        ? options->event_stream_size_max
                                        : (size_t)64 * 1024 * 1024;
    server->event_stream_timeout_ns =
        options->event_stream_timeout_ns > 0 ? options->event_stream_timeout_ns : 60 * NS_PER_S;
    struct http_options http = {.queue_size_max = server->event_stream_size_max,
                                .stream_timeout_ns = server->event_stream_timeout_ns};
    if (membership_roster() != NULL)
        http.connection_count_max = MEMBERS_CONNECTIONS_MAX;
    api_router_add_name(server->router, options->master.hostname);
    int r = api_router_set_firewall(server->router, options->firewall_rules, err);
    if (r == 0)
        r = api_router_allow_origins(server->router, options->allowed_origins, err);
    if (r == 0)
        r = master_move_open(server, &options->move, err);
    if (r == 0)
        r = master_access_open(server, err);
    struct api_gate_options gate = options->gate;
    gate.env = options->env;
    gate.find_principal = master_driver_principal;
    gate.ctx = server;
    master_public_agents_set_trust(server, &gate.trust);
    server->knows_agents = gate.is_closed[API_REALM_AGENT];
    if (r == 0)
        r = api_router_set_gate(server->router, &gate, err);
    if (r == 0)
        r = http_server_new(options->env, &http, api_router_dispatch, server->router, &server->http,
                            err);
    if (r == 0)
        api_router_watch(server->router, server->http);
    if (r == 0)
        r = http_server_listen(server->http, options->listen_ip, options->listen_port, err);
    if (r < 0) {
        master_server_free(server);
        return r;
    }
    struct master_options master = options->master;
    master.acls = api_router_acls(server->router);
    master.is_audited = api_router_is_audited(server->router);
    api_router_add_master(server->router, NULL, http_server_port(server->http));
    master.port =
        options->advertise_port != 0 ? options->advertise_port : http_server_port(server->http);
    server->core = master_new(&master, &ops, server, env_now(server->env));
    master_notify_tasks(server->core, false);
    master_troubles_new(server, options);
    server->load_took_ms = -1;
    static const struct election_callbacks callbacks = {.on_leader = on_leader_changed,
                                                        .on_failed = on_election_failed};
    struct election_options election = {.candidate = master_info(server->core),
                                        .on_mesos_master = master_server_yield_to_mesos,
                                        .joins_mesos = options->move.joins};
    r = replica_start(server->replica, &election, &callbacks, server, err);
    if (r < 0) {
        master_server_free(server);
        return r;
    }
    master_standby_update(server->move->standby);
    *ret_server = server;
    return 0;
}

struct master_server *master_server_free(struct master_server *server)
{
    if (server == NULL)
        return NULL;
    CHECK(server->magic == MASTER_SERVER_MAGIC);
    replica_stop(server->replica);
    master_troubles_free(server);
    master_identity_free(server);
    api_members_free(server->members);
    master_access_free(server);
    env_timer_cancel(server->env, &server->timer);
    if (server->core != NULL)
        master_refuse_held_calls(server->core);
    env_hook_cancel(&server->turn);
    env_hook_cancel(&server->go_on);
    master_answers_free(server);
    server->core = master_free(server->core);
    master_ended_free(server);
    master_scheduler_free_all(server);
    master_move_free(server);
    master_old_agents_free(server);
    master_guarded_ports_free(server);
    master_drivers_free(server);
    master_v1_free_watchers(server);
    if (server->page != NULL)
        server->page->close(server);
    master_link_free_all(server);
    arena_free(server->frame_arena);
    LIST_FOREACH (&server->durable, struct pending_write, link, durable)
        mem_free(durable);
    LIST_FOREACH (&server->writes, struct pending_write, link, write)
        mem_free(write);
    http_server_free(server->http);
    master_leader_free(server);
    CHECK(server->relays.count == 0);
    api_router_free(server->router);
    api_common_free(server->common);
    timing_free(&server->rounds);
    timing_free(&server->round_waits);
    timing_free(&server->writes_took);
    map_free(&server->registry_sizes);
    mem_free(server->work_dir);
    mem_free(server->cluster);
    mem_free(server->log_dir);
    mem_free(server->external_log_file);
    mem_free(server->webui_dir);
    server->magic = 0;
    mem_free(server);
    return NULL;
}

struct master *master_server_core(struct master_server *server)
{
    return server->core;
}

uint16_t master_server_port(const struct master_server *server)
{
    return http_server_port(server->http);
}

void master_server_set_whitelist(struct master_server *server, const char *const *hosts,
                                 size_t count)
{
    master_set_whitelist(server->core, hosts, count);
    master_server_touch(server);
}

enum service_state master_server_describe(void *ctx, struct buf *out)
{
    const struct master_server *server = ctx;
    if (server->leads) {
        buf_puts(out, server->recovered ? "Leading" : "Reading the registry");
        return server->recovered ? SERVICE_SERVES : SERVICE_PREPARES;
    }
    if (server->leader == NULL) {
        buf_puts(out, "Waiting for a leader: ");
        replica_put_obstacle(server->replica, out);
        return SERVICE_WAITS;
    }
    buf_printf(out, "Standing by for %s", server->leader->pid);
    return SERVICE_SERVES;
}
