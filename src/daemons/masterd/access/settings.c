// SPDX-License-Identifier: Apache-2.0
//
// The shell of src/core/rollout: takes the daemons' reports, sends them their settings, and tells
// how far a change has come.

#include "masterd/access/shell.h"
#include "masterd/server.h"
#include "model/trouble.h"
#include "net/protocol.h"
#include "rollout/retired.h"
#include "settings/ask.h"
#include "settings/follow.h"

#define STEP_NS (50 * NS_PER_MS)
#define WAIT_NS (30 * NS_PER_S)
// A new leader waits this long for the masters' reports, since its predecessor may be restarting.
#define SETTLE_NS NS_PER_S
#define REJECTION_SHOWN_MS UINT64_C(3600000)

enum { REPORT_SIZE_MAX = 16 * 1024, LISTED_MAX = 200, OFFLINE = ROLLOUT_FAILED + 1 };

// ---- the record ----

void access_settings_store(void *ctx, const Meseta__Settings__Stored *stored)
{
    struct master_access *s = ctx;
    access_put_settings(s->core, stored);
    access_settings_load(s);
    access_commit(s);
}

static void step_soon(struct master_access *s)
{
    if (!timer_is_set(&s->rollout_timer))
        env_timer_set(s->server->env, &s->rollout_timer, STEP_NS);
}

void access_settings_load(struct master_access *s)
{
    if (access_settings(s->core) != NULL)
        rollout_set_stored(s->rollout, access_settings(s->core));
    step_soon(s);
}

static void step(struct timer *timer, struct instant now)
{
    struct master_access *s = CONTAINER_OF(timer, struct master_access, rollout_timer);
    if (s->server->failed || !s->server->recovered)
        return;
    if (replica_must_wait(s->server->replica) || !list_is_empty(&s->commits) ||
        now.mono - s->server->elected.mono < SETTLE_NS)
        step_soon(s);
    else
        rollout_step(s->rollout, now);
}

void access_settings_tend(struct master_access *s)
{
    const Meseta__Settings__Stored *stored = rollout_stored(s->rollout);
    step_soon(s);
    for (size_t i = 0; i < stored->n_settings; i++) {
        const char *node = stored->settings[i]->node;
        if (node == NULL || !master_access_lacks_machine(s->server, node))
            continue;
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        Meseta__Settings__Stored *copy = WIRE_COPY(arena, Meseta__Settings__Stored, stored);
        log_info("Dropping the settings of %s, which was removed", node);
        settings_drop_node(copy, node);
        access_settings_store(s, copy);
        return;
    }
}

void access_settings_put_first(struct master_access *s, struct json_writer *w, const char *node,
                               bool is_master, bool is_older)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Meseta__Settings__Stored *stored = rollout_stored(s->rollout);
    json_object_open(w);
    for (enum settings_daemon daemon = is_master ? 0 : SETTINGS_AGENT;
         daemon < SETTINGS_DAEMON_COUNT; daemon++) {
        Meseta__Settings__Values *values = settings_values(arena, stored, daemon, node, false);
        if (is_older)
            values = settings_add_retired(arena, daemon, values);
        // A failure with these values says nothing about a trial that they lack.
        values->has_revision &= !settings_has_trial(stored, daemon, node);
        json_key(w, settings_daemon_names[daemon]);
        wire_json_put(w, &values->base);
    }
    json_object_close(w);
}

// ---- reports ----

static const Meseta__Settings__Report *read_report(struct arena *arena, const char *text,
                                                   size_t size)
{
    ProtobufCMessage *message;
    if (text == NULL || size > REPORT_SIZE_MAX ||
        wire_json_decode(&meseta__settings__report__descriptor, arena, text, size, &message, NULL) <
            0)
        return NULL;
    return (Meseta__Settings__Report *)(void *)message;
}

static void take_report(struct master_access *s, struct rollout_peer *peer,
                        enum settings_daemon daemon, const Meseta__Settings__Report *report)
{
    if (s->server->failed || access_cluster(s->core) == NULL)
        return;
    rollout_take_report(s->rollout, peer, daemon, report, env_now(s->server->env));
    step_soon(s);
}

void master_settings_take_report(struct master_server *server, struct rollout_peer *peer,
                                 const char *text, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Meseta__Settings__Report *report = read_report(arena, text, size);
    const Meseta__Access__Machine *machine =
        map_get(access_table(server->access->core, ACCESS_MACHINES), peer->node);
    peer->is_on_master = machine != NULL && machine->master != NULL;
    if (report != NULL)
        take_report(server->access, peer, SETTINGS_AGENT, report);
}

void master_settings_forget(struct master_server *server, struct rollout_peer *peer)
{
    if (server->access != NULL)
        rollout_forget(server->access->rollout, peer);
}

struct waiter { // a master or service; it lives in its request's arena
    struct rollout_peer peer;
    struct list link;
    struct master_access *shell;
    struct http_request *request;
    struct timer timer;
};

static void forget(void *ctx, struct http_request *r)
{
    (void)r;
    struct waiter *w = ctx;
    rollout_forget(w->shell->rollout, &w->peer);
    list_remove(&w->link);
    env_timer_cancel(w->shell->server->env, &w->timer);
}

static struct http_request *take_request(struct waiter *w)
{
    forget(w, w->request);
    http_on_abort(w->request, NULL, NULL);
    return w->request;
}

static void send_values(struct rollout_peer *peer, const Meseta__Settings__Values *values)
{
    AUTO_BUF struct buf out = BUF_INIT;
    wire_json_encode(&values->base, &out);
    api_respond_json(take_request(CONTAINER_OF(peer, struct waiter, peer)), &out);
}

static void on_wait_over(struct timer *timer, struct instant now)
{
    (void)now;
    http_respond_status(take_request(CONTAINER_OF(timer, struct waiter, timer)), 204);
}

static void serve_report(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    const Meseta__Roster__Roster__Master *master =
        roster_find_master(membership_roster(), access_client_key(r));
    if (master == NULL) {
        api_audit(r, NULL, "it has no master's key");
        http_respond_text(r, 403, "Only a master or its mesos-marathon reports its settings here");
        return;
    }
    if (!access_require_leader(s, r))
        return;
    const char *text = http_query(r, "report");
    const Meseta__Settings__Report *report =
        read_report(http_arena(r), text, text != NULL ? strlen(text) : 0);
    int daemon = report != NULL ? settings_find_daemon(report->daemon) : -1;
    if (daemon != SETTINGS_MASTER && daemon != SETTINGS_MARATHON) {
        http_respond_text(r, 400, "Parameter 'report' must be the report of a master or service");
        return;
    }
    struct waiter *w = arena_alloc(http_arena(r), sizeof(*w));
    *w = (struct waiter){
        .peer = {.node = arena_strdup(http_arena(r), master->name),
                 .is_older = http_get_header(r, PROTOCOL_HEADER) == NULL,
                 .send = send_values},
        .shell = s,
        .request = r,
        .timer.run = on_wait_over,
    };
    list_append(&s->reporters, &w->link);
    env_timer_set(s->server->env, &w->timer, WAIT_NS);
    http_on_abort(r, forget, w);
    take_report(s, &w->peer, (enum settings_daemon)daemon, report);
}

const struct api_route access_settings_routes[] = {
    {SETTINGS_REPORT_PATH, ACTION_ANY_RANK, "GET", serve_report,
     "Where a master or mesos-marathon reports its settings, and waits for new ones."},
    {0},
};

// ---- the list ----

struct listing {
    struct json_writer *w;
    struct map seen[SETTINGS_DAEMON_COUNT]; // nodes
    size_t counts[SETTINGS_DAEMON_COUNT][OFFLINE + 1], listed[OFFLINE + 1];
};

static const char *name_state(int state)
{
    return state == OFFLINE ? "offline" : rollout_state_name((enum rollout_state)state);
}

static void list_daemon(struct listing *l, const struct rollout_status *status, int state)
{
    l->counts[status->daemon][state]++;
    if ((state == ROLLOUT_APPLIED && status->local == NULL) || l->listed[state]++ >= LISTED_MAX)
        return;
    json_object_open(l->w);
    json_key_string(l->w, "daemon", settings_daemon_names[status->daemon]);
    json_key_string(l->w, "node", status->node);
    json_key_string(l->w, "state", name_state(state));
    if (status->why != NULL)
        json_key_string(l->w, "why", status->why);
    json_key(l->w, "local");
    json_array_open(l->w);
    AUTO_FREE char *names = mem_strdup(status->local != NULL ? status->local : "");
    for (char *rest, *name = strtok_r(names, ", ", &rest); name != NULL;
         name = strtok_r(NULL, ", ", &rest))
        json_string(l->w, name);
    json_array_close(l->w);
    json_object_close(l->w);
}

static void list_connected(void *ctx, const struct rollout_status *status)
{
    struct listing *l = ctx;
    map_put(&l->seen[status->daemon], status->node, l);
    list_daemon(l, status, (int)status->state);
}

static void put_daemons(struct master_access *s, struct json_writer *w)
{
    struct listing l = {.w = w};
    json_key(w, "daemons");
    json_array_open(w);
    rollout_walk(s->rollout, true, list_connected, &l);
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT; daemon++) {
        MAP_FOREACH (access_table(s->core, ACCESS_MACHINES), entry) {
            const Meseta__Access__Machine *machine = entry->value;
            bool has_daemon =
                daemon == SETTINGS_AGENT ||
                (daemon == SETTINGS_MASTER ? machine->master != NULL : machine->service != NULL);
            if (has_daemon && !map_has(&l.seen[daemon], machine->name))
                list_daemon(&l, &(struct rollout_status){daemon, .node = machine->name}, OFFLINE);
        }
        map_free(&l.seen[daemon]);
    }
    json_array_close(w);
    json_key(w, "counts");
    json_object_open(w);
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT; daemon++) {
        json_key(w, settings_daemon_names[daemon]);
        json_object_open(w);
        for (int state = 0; state <= OFFLINE; state++)
            json_key_u64(w, name_state(state), l.counts[daemon][state]);
        json_object_close(w);
    }
    json_object_close(w);
}

void access_settings_put_one(struct json_writer *w, const Meseta__Settings__Setting *one)
{
    json_key_string(w, "daemon", one->daemon);
    json_key_string(w, "name", one->name);
    if (one->value != NULL)
        json_key_string(w, "value", one->is_secret ? "***" : one->value);
    if (one->node != NULL)
        json_key_string(w, "node", one->node);
}

void access_settings_put(struct master_access *s, struct json_writer *w)
{
    const Meseta__Settings__Stored *stored = rollout_stored(s->rollout);
    json_key(w, "settings");
    json_array_open(w);
    for (size_t i = 0; i < stored->n_settings; i++) {
        if (stored->settings[i]->value == NULL)
            continue;
        json_object_open(w);
        access_settings_put_one(w, stored->settings[i]);
        json_key_string(w, "state", stored->settings[i]->is_trial ? "trial" : "applied");
        json_object_close(w);
    }
    json_array_close(w);
    json_key(w, "rejected");
    json_array_open(w);
    for (size_t i = 0; i < stored->n_revisions; i++) {
        const Meseta__Settings__Revision *revision = stored->revisions[i];
        if (revision->rejection == NULL)
            continue;
        json_object_open(w);
        json_key_string(w, "daemon", revision->daemon);
        json_key_string(w, "names", revision->rejection->names);
        json_key_string(w, "node", revision->rejection->node);
        json_key_string(w, "why", revision->rejection->why);
        json_key_u64(w, "time", revision->number / 1000);
        json_object_close(w);
    }
    json_array_close(w);
    put_daemons(s, w);
}

// ---- troubles ----

struct judging {
    struct troubles *set;
    struct instant now;
};

static void judge_daemon(void *ctx, const struct rollout_status *status)
{
    const struct judging *j = ctx;
    const char *daemon = settings_daemon_names[status->daemon];
    char key[PKI_NAME_SIZE + 16];
    text_format(key, sizeof(key), "%s %s", daemon, status->node);
    struct trouble trouble = {TROUBLE_SETTING_OVERRIDDEN, status->node, key,
                              .values = {daemon, status->local}};
    if (status->local != NULL)
        troubles_raise(j->set, &trouble, j->now);
    trouble.kind = TROUBLE_SETTINGS_NOT_APPLIED;
    trouble.values[1] = status->why;
    if (status->why != NULL)
        troubles_raise(j->set, &trouble, j->now);
}

void access_settings_judge(const struct master_access *s, struct instant now)
{
    struct judging j = {s->server->core->troubles, now};
    const Meseta__Settings__Stored *stored = rollout_stored(s->rollout);
    rollout_walk(s->rollout, false, judge_daemon, &j);
    for (size_t i = 0; i < stored->n_revisions; i++) {
        const Meseta__Settings__Revision *revision = stored->revisions[i];
        const Meseta__Settings__Revision__Rejection *rejection = revision->rejection;
        if (rejection == NULL ||
            revision->number + REJECTION_SHOWN_MS < (uint64_t)now.wall / NS_PER_MS)
            continue;
        const struct trouble trouble = {
            TROUBLE_SETTING_TAKEN_BACK, rejection->node, revision->daemon,
            .values = {revision->daemon, rejection->names, rejection->why}};
        troubles_raise(j.set, &trouble, now);
    }
}

// ---- this master's own settings ----

static void leave(void *ctx)
{
    replica_leave(((struct master_server *)ctx)->replica, false);
}

static void put_obstacle(void *ctx, bool is_forced, struct buf *out)
{
    (void)is_forced;
    if (((struct master_server *)ctx)->identity.is_in_memory)
        buf_puts(out, "With --registry=in_memory, a restart would lose the settings");
}

static bool leads(void *ctx)
{
    return ((struct master_server *)ctx)->leads;
}

void master_server_follow_settings(struct master_server *server)
{
    const struct settings_part part = {master_server_describe, leave, put_obstacle, .leads = leads,
                                       .ctx = server};
    settings_follow_start(server->env, &part);
}

// ---- life ----

void access_settings_open(struct master_access *s)
{
    s->rollout = rollout_new(access_settings_store, s);
    s->rollout_timer.run = step;
    list_init(&s->reporters);
}

void access_settings_free(struct master_access *s)
{
    access_cancel_change(s);
    LIST_FOREACH (&s->reporters, struct waiter, link, w)
        http_respond_text(take_request(w), 503, "This process is ending");
    env_timer_cancel(s->server->env, &s->rollout_timer);
    s->rollout = rollout_free(s->rollout);
}
