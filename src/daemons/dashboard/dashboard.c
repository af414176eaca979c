// SPDX-License-Identifier: Apache-2.0
//
// The dashboard's data: /dashboard/overview (the cluster in figures), /dashboard/stream (the same
// whenever it changed, as server-sent events), and the routes of its tables.
//
// The stream drives the page. It carries the figures and a version of each table, so the page
// reloads only tables that it shows and that changed. While there are listeners, a timer builds the
// overview and sends it if it differs from the last one. So a quiet cluster sends nothing, and a
// busy one at most one event per TICK_NS. The timer slows down if building takes long. Listeners
// that may see the same form an audience, which shares one overview.

#include "dashboard/dashboard.h"
#include "dashboard/history.h"
#include "dashboard/internal.h"
#include "dashboard/portal/portal.h"

#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "masterd/views/sight.h"
#include "membership/membership.h"

#define TICK_NS (NS_PER_S / 2)
#define TICK_MAX_NS (10 * NS_PER_S)
#define BEAT_NS (15 * NS_PER_S)
// Building overviews may take at most 1 / TICK_SHARE of the time.
enum { TICK_SHARE = 300 };
enum { LISTENERS_MAX = 1000, WAITING_SIZE_MAX = 256 * 1024 };

static const char *const resource_names[] = {"cpus", "mem", "disk", "gpus"};

struct audience {
    struct list link;            // dashboard->audiences
    unsigned view;               // of struct principal
    const struct principal *who; // one of them
    size_t count;
    struct buf last;   // the overview that was sent last
    int64_t last_sent; // monotonic
};

struct listener {
    struct list link; // dashboard->listeners, the oldest first
    struct master_dashboard *dashboard;
    struct audience *audience;
    const struct principal *who;
    struct http_stream *http;
};

struct master_dashboard {
    struct portal *portal; // NULL outside a secure cluster
    struct master_server *server;
    struct list listeners;
    size_t listener_count;
    struct list audiences;
    struct timer tick; // set while there are listeners
    struct timer sampling;
    struct dashboard_history *history;
    struct dashboard_measured *usage;
    uint64_t agent_notices, framework_notices;
};

// ---- figures ----

// Sums up what is unused on agents that make no offers.
static void add_withheld(const struct master *m, int64_t withheld[])
{
    MAP_FOREACH (&m->agents, entry) {
        const struct agent *a = entry->value;
        bool offers = a->active && (m->deactivations.count == 0 || !master_agent_is_deactivated(a));
        for (size_t i = 0; !offers && i < ARRAY_COUNT(resource_names); i++)
            withheld[i] += resources_scalar(a->total, resource_names[i]) -
                           resources_scalar(a->used, resource_names[i]);
    }
}

static void put_resources(struct json_writer *w, const struct master *m, size_t active)
{
    int64_t withheld[ARRAY_COUNT(resource_names)] = {0};
    if (active < m->agents.count || m->deactivations.count > 0)
        add_withheld(m, withheld);
    int64_t used[ARRAY_COUNT(resource_names)] = {0}, offered[ARRAY_COUNT(resource_names)] = {0};
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        for (size_t i = 0; i < ARRAY_COUNT(resource_names); i++) {
            used[i] += resources_scalar(f->used, resource_names[i]);
            offered[i] += resources_scalar(f->offered, resource_names[i]);
        }
    }
    json_key(w, "resources");
    json_object_open(w);
    for (size_t i = 0; i < ARRAY_COUNT(resource_names); i++) {
        int64_t total, held;
        allocator_get_amounts(m->allocator, resource_names[i], &total, &held);
        json_key(w, resource_names[i]);
        json_object_open(w);
        json_key_double(w, "total", (double)total / 1000);
        json_key_double(w, "used", (double)used[i] / 1000);
        json_key_double(w, "offered", (double)offered[i] / 1000);
        json_key_double(w, "withheld", (double)withheld[i] / 1000);
        json_key_double(w, "reserved",
                        (double)allocator_get_reserved(m->allocator, resource_names[i]) / 1000);
        json_object_close(w);
    }
    json_object_close(w);
}

// The parts of "inactive" that no operator has asked for.
static void put_unplanned(struct json_writer *w, const struct master *m, size_t active)
{
    static const char *const states[] = {"disconnected", "disk_full", "blocked"};
    size_t counts[ARRAY_COUNT(states)] = {0}, position = 0;
    const struct map_entry *entry;
    while (active < m->agents.count && (entry = map_next(&m->agents, &position)) != NULL) {
        const struct agent *a = entry->value;
        for (size_t i = 0; !a->active && i < ARRAY_COUNT(states); i++)
            if (strcmp(dashboard_agent_state(a), states[i]) == 0)
                counts[i]++;
    }
    for (size_t i = 0; i < ARRAY_COUNT(states); i++)
        json_key_u64(w, states[i], counts[i]);
}

static void put_agents(struct json_writer *w, const struct master *m, size_t active)
{
    size_t draining = 0;
    MAP_FOREACH (&m->deactivations, entry)
        draining += ((const struct deactivation *)entry->value)->now.is_draining;
    json_key(w, "agents");
    json_object_open(w);
    json_key_u64(w, "total", m->agents.count);
    json_key_u64(w, "active", active);
    json_key_u64(w, "inactive", m->agents.count - active);
    put_unplanned(w, m, active);
    json_key_u64(w, "draining", draining);
    json_key_u64(w, "unreachable", m->unreachable.count);
    json_key_u64(w, "awaited", m->recovered.count);
    json_key_u64(w, "gone", m->gone.count);
    json_object_close(w);
}

static void put_frameworks(struct json_writer *w, const struct master *m,
                           const struct principal *who)
{
    size_t total = 0, active = 0, disconnected = 0, completed = 0;
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        if (!master_sees(who, RECORD_FRAMEWORK, f))
            continue;
        total++;
        active += f->active;
        disconnected += f->subscriber == NULL;
    }
    LIST_FOREACH ((struct list *)(uintptr_t)&m->completed, struct framework, in_completed, ended)
        completed += master_sees(who, RECORD_FRAMEWORK, ended);
    json_key(w, "frameworks");
    json_object_open(w);
    json_key_u64(w, "total", total);
    json_key_u64(w, "active", active);
    json_key_u64(w, "disconnected", disconnected);
    json_key_u64(w, "completed", completed);
    json_object_close(w);
}

// Checks the ACLs once, with the framework's user, since tasks are only counted here. Every rank
// sees totals.
static void add_tasks(const struct principal *who, const struct framework *f, uint64_t now[],
                      uint64_t ended[], size_t kept[3])
{
    if (!master_sees(who, RECORD_FRAMEWORK, f) ||
        !acls_rules_allow(who->acls, who->name, ACTION_VIEW_TASK, f->info->user, NULL))
        return;
    for (size_t i = 0; i < TASK_STATE_COUNT; i++) {
        now[i] += f->states[i];
        ended[i] += f->terminal[i];
    }
    kept[0] += f->tasks.count;
    kept[1] += f->unreachable.count;
    kept[2] += f->completed_count;
}

static void put_tasks(struct json_writer *w, const struct master *m, const struct principal *who)
{
    uint64_t now[TASK_STATE_COUNT] = {0}, ended[TASK_STATE_COUNT] = {0};
    size_t kept[3] = {0};
    MAP_FOREACH (&m->frameworks, entry)
        add_tasks(who, entry->value, now, ended, kept);
    LIST_FOREACH ((struct list *)(uintptr_t)&m->completed, struct framework, in_completed, f)
        add_tasks(who, f, now, ended, kept);
    json_key(w, "tasks");
    json_object_open(w);
    json_key_u64(w, "active", kept[0]);
    json_key_u64(w, "unreachable", kept[1]);
    json_key_u64(w, "completed", kept[2]);
    dashboard_put_states(w, "states", now);
    dashboard_put_states(w, "ended", ended);
    json_object_close(w);
}

// ---- versions ----

static uint64_t mix(uint64_t hash, uint64_t value)
{
    return (hash ^ value) * UINT64_C(0x100000001b3);
}

static uint64_t mix_double(uint64_t hash, double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    return mix(hash, bits);
}

static uint64_t agents_version(const struct master *m, size_t active)
{
    uint64_t hash = mix(mix(m->agents.count, active), m->unreachable.count);
    hash = mix(mix(hash, m->gone.count), m->recovered.count);
    MAP_FOREACH (&m->deactivations, entry) {
        const struct deactivation *d = entry->value;
        hash = mix(mix(hash, entry->hash), (uint64_t)d->now.state << 2 |
                                               (uint64_t)d->now.is_deactivated << 1 |
                                               (uint64_t)d->now.is_draining);
    }
    return hash;
}

static uint64_t roles_version(const struct master *m)
{
    uint64_t hash = mix(m->weights.count, m->quotas.count);
    MAP_FOREACH (&m->weights, weight)
        hash = mix_double(mix(hash, weight->hash), *(const double *)weight->value);
    MAP_FOREACH (&m->quotas, entry) {
        const Mesos__V1__Quota__QuotaConfig *config = ((const struct quota *)entry->value)->config;
        hash = mix(mix(hash, entry->hash), config->n_limits);
        for (size_t i = 0; i < config->n_limits; i++)
            hash = mix_double(
                mix(hash, map_hash(config->limits[i]->key, strlen(config->limits[i]->key))),
                config->limits[i]->value->value);
        for (size_t i = 0; i < config->n_guarantees; i++)
            hash = mix_double(
                mix(hash, map_hash(config->guarantees[i]->key, strlen(config->guarantees[i]->key))),
                config->guarantees[i]->value->value);
    }
    return hash;
}

static uint64_t maintenance_version(const struct master *m)
{
    uint64_t hash = mix((uintptr_t)m->maintenance, m->inverse_offers.count);
    size_t down = 0;
    MAP_FOREACH (&m->maintenance->machines, entry)
        down += ((const struct machine *)entry->value)->is_down;
    return mix(mix(hash, m->maintenance->machines.count), down);
}

static void put_version(struct json_writer *w, const char *key, uint64_t a, uint64_t b)
{
    char text[64];
    snprintf(text, sizeof(text), "%llx.%llx", (unsigned long long)a, (unsigned long long)b);
    json_key_string(w, key, text);
}

static void put_versions(struct json_writer *w, const struct master_dashboard *d, size_t active)
{
    const struct master *m = d->server->core;
    json_key(w, "versions");
    json_object_open(w);
    put_version(w, "tasks", m->task_changes, 0);
    put_version(w, "agents", d->agent_notices, agents_version(m, active));
    put_version(w, "frameworks", d->framework_notices, 0);
    put_version(w, "offers", m->next_offer, m->offers.count);
    put_version(w, "roles", roles_version(m), d->framework_notices);
    put_version(w, "maintenance", maintenance_version(m), 0);
    json_object_close(w);
}

// ---- the overview ----

static void put_self(struct json_writer *w, const struct master_server *server)
{
    const struct master *m = server->core;
    json_key_string(w, "cluster", server->cluster);
    json_key_string(w, "version", MESOS_VERSION);
    json_key_string(w, "build", MESETA_VERSION);
    json_key_string(w, "id", m->info->id);
    json_key_string(w, "hostname", m->info->hostname);
    json_key_u64(w, "port", m->info->port);
    json_key_double(w, "start_time", master_v0_seconds(server->started.wall));
    json_key_double(w, "elected_time", master_v0_seconds(server->elected.wall));
}

static void put_master(void *ctx, const char *address)
{
    json_string(ctx, address);
}

static void put_overview(struct buf *out, const struct master_dashboard *d,
                         const struct principal *who)
{
    const struct master *m = d->server->core;
    size_t active = 0;
    MAP_FOREACH (&m->agents, entry)
        active += ((const struct agent *)entry->value)->active;
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    put_self(&w, d->server);
    // The page does not read this any more, but a release had it.
    json_key_bool(&w, "guarded",
                  api_router_is_closed(d->server->router, API_REALM_READWRITE) &&
                      api_router_is_closed(d->server->router, API_REALM_SCHEDULER));
    // List all masters, so that a page whose master has died knows where to ask.
    json_key(&w, "masters");
    json_array_open(&w);
    replica_walk_peers(d->server->replica, put_master, &w);
    json_array_close(&w);
    put_resources(&w, m, active);
    put_agents(&w, m, active);
    put_frameworks(&w, m, who);
    dashboard_put_services(&w, m, who);
    put_tasks(&w, m, who);
    put_versions(&w, d, active);
    json_object_close(&w);
}

bool dashboard_begin(struct master_server *server, struct http_request *r)
{
    return master_require_recovery(server, r) && api_require_method(r, "GET");
}

static void overview(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!dashboard_begin(server, r))
        return;
    AUTO_BUF struct buf out = BUF_INIT;
    put_overview(&out, server->dashboard, api_principal(r));
    api_respond_json(r, &out);
}

const char *dashboard_agent_set(const struct master_server *server, struct arena *arena)
{
    return arena_printf(arena, "%llx.%zx", (unsigned long long)server->dashboard->agent_notices,
                        server->core->agents.count);
}

struct dashboard_measured *dashboard_measured(const struct master_server *server)
{
    return server->dashboard->usage;
}

// ---- the last hour ----

static void sample(struct timer *timer, struct instant now)
{
    struct master_dashboard *d = CONTAINER_OF(timer, struct master_dashboard, sampling);
    struct master_server *server = d->server;
    if (server->leads && server->recovered && !server->failed)
        dashboard_history_take(d->history, server->core, now.wall);
    env_timer_set(server->env, timer, DASHBOARD_HISTORY_INTERVAL_NS);
}

static void history(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!dashboard_begin(server, r))
        return;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    dashboard_history_put(server->dashboard->history, api_principal(r), &w);
    api_respond_json(r, &out);
}

// ---- who leads ----

// Every master answers this, also to pages of other masters, so that an open page finds the leader.
static void leader(void *ctx, struct http_request *r)
{
    static const struct http_header headers[] = {{"Access-Control-Allow-Origin", "*"},
                                                 {"Cache-Control", "no-store"}};
    struct master_server *server = ctx;
    if (!api_require_method(r, "GET"))
        return;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_bool(&w, "leads", server->leads && !server->failed);
    json_key_bool(&w, "ready", server->leads && !server->failed && server->recovered);
    json_key(&w, "leader");
    if (server->leader == NULL) {
        json_null(&w);
    } else {
        const char *host = server->leader->hostname;
        char address[256];
        uint16_t port;
        if ((host == NULL || host[0] == '\0') && election_address(server->leader, address, &port))
            host = address;
        json_object_open(&w);
        json_key_string(&w, "id", server->leader->id);
        json_key_string(&w, "hostname", host);
        json_key_u64(&w, "port", server->leader->port);
        json_object_close(&w);
    }
    json_object_close(&w);
    http_respond_buf(r, 200, "application/json", &out, headers, ARRAY_COUNT(headers));
}

// ---- the stream ----

static struct audience *find_audience(struct master_dashboard *d, const struct principal *who)
{
    LIST_FOREACH (&d->audiences, struct audience, link, one)
        if (one->view == who->view)
            return one;
    struct audience *audience = mem_zalloc(sizeof(*audience));
    audience->view = who->view;
    audience->who = who;
    list_append(&d->audiences, &audience->link);
    return audience;
}

static void leave_audience(struct listener *l)
{
    struct audience *audience = l->audience;
    if (--audience->count > 0)
        return;
    list_remove(&audience->link);
    buf_free(&audience->last);
    mem_free(audience);
}

static void join_audience(struct listener *l)
{
    l->audience = find_audience(l->dashboard, l->who);
    l->audience->count++;
}

static void listener_free(struct listener *l)
{
    struct master_dashboard *d = l->dashboard;
    leave_audience(l);
    list_remove(&l->link);
    d->listener_count--;
    if (d->listener_count == 0)
        env_timer_cancel(d->server->env, &d->tick);
    mem_free(l);
}

static void on_stream_closed(void *ctx, struct http_stream *)
{
    listener_free(ctx);
}

static void send_event(struct listener *l, const char *name, const struct buf *data)
{
    AUTO_BUF struct buf event = BUF_INIT;
    buf_printf(&event, "event: %s\ndata: ", name);
    buf_append(&event, data->data, data->size);
    buf_puts(&event, "\n\n");
    http_stream_send(l->http, event.data, event.size);
}

// Sends the listener's principal and what it may do, so that the page offers nothing else.
static void send_reader(struct listener *l)
{
    static const enum action actions[] = {
        ACTION_DRAIN_AGENT,           ACTION_DEACTIVATE_AGENT,
        ACTION_REACTIVATE_AGENT,      ACTION_TEARDOWN_FRAMEWORK,
        ACTION_UPDATE_QUOTA,          ACTION_UPDATE_WEIGHT,
        ACTION_KILL_NESTED_CONTAINER, ACTION_KILL_STANDALONE_CONTAINER,
    };
    const struct api_router *router = l->dashboard->server->router;
    // Changes are anonymous unless their realm asks for a login. If only that realm asks, it is not
    // known yet who will make them.
    bool asks = api_router_is_closed(router, API_REALM_READWRITE);
    const char *name = asks ? l->who->name : NULL;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    if (l->who->name != NULL)
        json_key_string(&w, "principal", l->who->name);
    enum rank rank = roster_find_standing(membership_roster(), l->who->name).rank;
    json_key_bool(&w, "is_secure", membership_roster() != NULL);
    json_key_bool(&w, "is_admin", rank == RANK_ADMIN);
    json_key_bool(&w, "changes_ask", asks);
    json_key_bool(&w, "frameworks_ask", api_router_is_closed(router, API_REALM_SCHEDULER));
    json_key(&w, "forbidden");
    json_array_open(&w);
    for (size_t i = 0; (!asks || name != NULL) && i < ARRAY_COUNT(actions); i++)
        if (!acls_allow_any(api_router_acls(router), name, actions[i]))
            json_string(&w, action_name(actions[i]));
    json_array_close(&w);
    json_object_close(&w);
    send_event(l, "reader", &out);
}

// The beat carries the overview too, so a listener that skipped an event catches up.
static void look_for(struct master_dashboard *d, struct audience *audience, struct instant now)
{
    struct buf body = BUF_INIT;
    put_overview(&body, d, audience->who);
    bool is_changed = !text_is_equal(body.data, audience->last.data);
    if (is_changed || now.mono - audience->last_sent >= BEAT_NS) {
        // A slow listener skips events, and gets a newer one when it has caught up.
        LIST_FOREACH (&d->listeners, struct listener, link, l)
            if (l->audience == audience && http_stream_queued(l->http) == 0)
                send_event(l, is_changed ? "overview" : "beat", &body);
        audience->last_sent = now.mono;
    }
    buf_free(&audience->last);
    audience->last = body;
}

// Regroups the listeners, since ACLs and credentials may have been reloaded.
static void sort_listeners(struct master_dashboard *d)
{
    LIST_FOREACH (&d->listeners, struct listener, link, l) {
        if (l->who->is_gone) {
            http_stream_close(l->http);
            listener_free(l);
            continue;
        }
        if (l->audience->view != l->who->view) {
            leave_audience(l);
            join_audience(l);
        }
        l->audience->who = l->who;
    }
}

static void look(struct timer *timer, struct instant now)
{
    struct master_dashboard *d = CONTAINER_OF(timer, struct master_dashboard, tick);
    int64_t began = dashboard_cpu_ns();
    sort_listeners(d);
    if (d->listener_count == 0)
        return;
    LIST_FOREACH (&d->audiences, struct audience, link, audience)
        look_for(d, audience, now);
    int64_t delay = TICK_SHARE * (dashboard_cpu_ns() - began);
    delay = delay < TICK_NS ? TICK_NS : delay > TICK_MAX_NS ? TICK_MAX_NS : delay;
    env_timer_set(d->server->env, &d->tick, delay);
}

static void stream(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    struct master_dashboard *d = server->dashboard;
    if (!dashboard_begin(server, r))
        return;
    if (d->listener_count >= LISTENERS_MAX) {
        struct listener *oldest = LIST_ENTRY(d->listeners.next, struct listener, link);
        log_info("More than %d pages listen to the dashboard's stream; the oldest is closed",
                 LISTENERS_MAX);
        http_stream_close(oldest->http);
        listener_free(oldest);
    }
    static const struct http_header headers[] = {{"Cache-Control", "no-store"}};
    struct listener *l = mem_zalloc(sizeof(*l));
    l->dashboard = d;
    l->who = api_principal(r);
    join_audience(l);
    list_append(&d->listeners, &l->link);
    d->listener_count++;
    l->http = http_respond_stream(r, "text/event-stream", headers, ARRAY_COUNT(headers),
                                  on_stream_closed, l);
    http_stream_set_queue_max(l->http, WAITING_SIZE_MAX);
    send_reader(l);
    struct buf body = BUF_INIT;
    put_overview(&body, d, l->who);
    send_event(l, "overview", &body);
    if (l->audience->count == 1) {
        l->audience->last_sent = env_now(server->env).mono;
        l->audience->last = body;
    } else {
        buf_free(&body);
    }
    if (!timer_is_set(&d->tick))
        env_timer_set(server->env, &d->tick, TICK_NS);
}

// ---- signing out ----

static void sign_out(void *, struct http_request *r)
{
    const char *realm = http_query(r, "realm");
    if (realm == NULL || (strcmp(realm, "readonly") != 0 && strcmp(realm, "readwrite") != 0)) {
        http_respond_text(r, 400, "Expecting 'realm' in query: readonly or readwrite");
        return;
    }
    api_sign_out(r, arena_printf(http_arena(r), "mesos-master-%s", realm));
}

// ---- life ----

static void notice(struct master_server *server, const struct master_notice *what)
{
    struct master_dashboard *d = server->dashboard;
    switch (what->kind) {
    case NOTICE_TASK_ADDED:
    case NOTICE_TASK_UPDATED:
        break; // the core counts them
    case NOTICE_AGENT_ADDED:
    case NOTICE_AGENT_REMOVED:
        dashboard_measured_take(d->usage, what->agent, NULL);
        d->agent_notices++;
        break;
    case NOTICE_FRAMEWORK_ADDED:
    case NOTICE_FRAMEWORK_UPDATED:
    case NOTICE_FRAMEWORK_REMOVED:
        d->framework_notices++;
        break;
    }
}

static void take_usage(struct master_server *server, const struct agent *agent,
                       const Meseta__Link__ToMaster__Usage *usage)
{
    dashboard_measured_take(server->dashboard->usage, agent, usage);
}

static const struct api_route routes[] = {
    {"/dashboard/leader", ACTION_ANYBODY, NULL, leader,
     "Which master leads, for an open dashboard."},
    {"/dashboard/sign-out", ACTION_ANYBODY, "GET", sign_out,
     "Where a browser forgets who its user is: ?realm=readonly, and ?realm=readwrite."},
    {"/dashboard/overview", ACTION_LOOK, NULL, overview,
     "The cluster in figures, for the dashboard."},
    {"/dashboard/stream", ACTION_LOOK, NULL, stream,
     "The same whenever it changes, as server-sent events; with a version of each table."},
    {"/dashboard/history", ACTION_LOOK, NULL, history,
     "Use of the cluster over the last hour, in total and by role, for the dashboard."},
    {"/dashboard/agents", ACTION_LOOK, NULL, dashboard_agents,
     "Agents, for the dashboard: ?search=, ?sort=, ?order=, ?offset=, ?limit=."},
    {"/dashboard/agent", ACTION_LOOK, NULL, dashboard_agent,
     "One agent (?id=), for the dashboard."},
    {"/dashboard/heat", ACTION_LOOK, NULL, dashboard_heat,
     "How full each agent is, in 63 steps, for the dashboard; ?known= leaves names out."},
    {"/dashboard/frameworks", ACTION_LOOK, NULL, dashboard_frameworks,
     "Frameworks, for the dashboard: ?state=running|completed, ?role=, ?search=, ?sort=, ?order=, "
     "?offset=, ?limit=."},
    {"/dashboard/framework", ACTION_LOOK, NULL, dashboard_framework,
     "One framework (?id=), for the dashboard."},
    {"/dashboard/roles", ACTION_LOOK, NULL, dashboard_roles,
     "Roles and what each has, for the dashboard."},
    {"/dashboard/tasks", ACTION_LOOK, NULL, dashboard_tasks,
     "Tasks, for the dashboard: ?search=, ?place=, ?state=, ?framework=, ?agent=, ?executor=, "
     "?role=, ?id=, ?sort=, ?order=, ?offset=, ?limit=."},
    {"/dashboard/task", ACTION_LOOK, NULL, dashboard_task,
     "All that is known of one task, for the dashboard: ?framework=, ?id=."},
    {"/dashboard/usage", ACTION_LOOK, NULL, dashboard_sums,
     "Measured use in sums, for the web pages: ?measure=true, ?framework=, ?prefix=, ?until=."},
    {"/dashboard/offers", ACTION_LOOK, NULL, dashboard_offers,
     "Offers, for the dashboard: ?search=, ?sort=, ?order=, ?offset=, ?limit=."},
    {0},
};

static void open_page(struct master_server *server)
{
    struct master_dashboard *d = mem_zalloc(sizeof(*d));
    d->server = server;
    d->tick.run = look;
    d->sampling.run = sample;
    d->history = dashboard_history_new();
    d->usage = dashboard_measured_new(server);
    list_init(&d->listeners);
    list_init(&d->audiences);
    env_timer_set(server->env, &d->sampling, NS_PER_S);
    server->dashboard = d;
    d->portal = portal_new(server);
    dashboard_add_files(server);
    api_router_add(server->router, routes, server);
}

static void close_page(struct master_server *server)
{
    struct master_dashboard *d = server->dashboard;
    LIST_FOREACH (&d->listeners, struct listener, link, l) {
        http_stream_close(l->http);
        listener_free(l);
    }
    CHECK(d->listener_count == 0);
    env_timer_cancel(server->env, &d->tick);
    env_timer_cancel(server->env, &d->sampling);
    portal_free(d->portal);
    dashboard_history_free(d->history);
    dashboard_measured_free(d->usage);
    mem_free(d);
    server->dashboard = NULL;
}

const struct master_page dashboard = {open_page, close_page, notice, take_usage};
