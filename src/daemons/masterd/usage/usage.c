// SPDX-License-Identifier: Apache-2.0
//
// GET /usage. Each master has the tasks that ended while it led. So the one that is asked sums its
// own file on a thread, asks the other masters for theirs with the client's login, and adds up.
// Tasks that two masters may have come by name (store/ended.h), and count once.
//
// A task moves from its agent to a batch, and from there to the file. A master's part is read in
// that order, so it misses no task that ends meanwhile. The loop only copies what is in memory,
// a slice per turn, and the thread sums each slice before the next is taken.

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "masterd/usage/ended.h"
#include "model/figures.h"
#include "net/http_ask.h"
#include "store/ended.h"
#include "wire/wire.h"

#define PEER_TIMEOUT_NS (10 * NS_PER_S)

enum { REPORTS_MAX = 32, PEERS_MAX = 16, PEER_BODY_MAX = 64 << 20, TASKS_PER_TURN = 2000 };

typedef Meseta__Usage__Report__Row report_row;

// The thread's input and result.
struct own_part {
    struct env_work work;
    struct report *report; // not for the thread
    struct arena *arena;
    const char *path;
    struct ended_query query;
    struct ended_summing *summing;
    struct ended_slice slice;
    bool is_last; // the file follows this slice
    Meseta__Usage__Report sums;
    int result;
    struct error err;
};

struct peer {
    struct report *report;
    const char *address;
    struct http_client *client;
    bool is_done;
    struct http_answer answer;
};

// Lives in the request's arena.
struct report {
    struct master_server *server;
    struct http_request *http;
    struct own_part *own;   // NULL once it is done
    const char **agent_ids; // those whose tasks are still to be added to it
    size_t agent_count;
    uint64_t waiting_until;  // after the agents: see master_ended_copy_waiting
    struct timer walk_timer; // it is set while the loop has the part
    struct peer peers[PEERS_MAX];
    size_t peer_count;
    struct timer timer; // ends the wait for peers
    Meseta__Usage__Report all;
    char *missing[PEERS_MAX];
    struct map rows;  // keys -> report_row
    struct map named; // the keys of the named tasks that were added
    bool keeps_names; // it is a part for a master that asks for them
};

static void drop_own(struct env_work *work)
{
    struct own_part *own = CONTAINER_OF(work, struct own_part, work);
    ended_summing_free(own->summing);
    buf_free(&own->slice.rows);
    arena_free(own->slice.arena);
    arena_free(own->arena);
}

static void end_report(void *ctx, struct http_request *)
{
    struct report *report = ctx;
    if (timer_is_set(&report->walk_timer))
        drop_own(&report->own->work);
    else if (report->own != NULL)
        env_work_forget(&report->own->work);
    env_timer_cancel(report->server->env, &report->walk_timer);
    for (size_t i = 0; i < report->peer_count; i++) {
        http_client_free(report->peers[i].client);
        buf_free(&report->peers[i].answer.body);
    }
    env_timer_cancel(report->server->env, &report->timer);
    map_free(&report->rows);
    map_free(&report->named);
    report->server->usage_report_count--;
}

// ---- adding up ----

// `name` is NULL for a row of several tasks.
static void add_row(struct report *report, const report_row *from, const char *name)
{
    struct arena *arena = http_arena(report->http);
    size_t count = report->all.n_by;
    AUTO_BUF struct buf key = BUF_INIT;
    buf_puts(&key, "=");
    for (size_t i = 0; i < count; i++)
        buf_printf(&key, "%zu:%s", strlen(from->keys[i]), from->keys[i]);
    AUTO_FREE char *whole = name != NULL ? mem_printf("%s/%s", key.data, name) : NULL;
    if (name != NULL && map_put(&report->named, whole, report) != NULL)
        return;
    bool is_apart = name != NULL && report->keeps_names;
    report_row *row = is_apart ? NULL : map_get(&report->rows, key.data);
    if (row == NULL) {
        row = WIRE_NEW(arena, report_row, meseta__usage__report__row);
        row->keys = arena_calloc(arena, count + 1, sizeof(*row->keys));
        for (; row->n_keys < count; row->n_keys++)
            row->keys[row->n_keys] = arena_strdup(arena, from->keys[row->n_keys]);
        if (is_apart)
            row->keys[row->n_keys++] = arena_strdup(arena, name);
        map_put(&report->rows, is_apart ? whole : key.data, row);
    }
    figures_add(row, from);
}

// A row that has the keys of its owners counts only if the client may see these.
static void add_part(struct report *report, const Meseta__Usage__Report *part)
{
    const struct principal *who = api_principal(report->http);
    Meseta__Usage__Report *all = &report->all;
    for (size_t i = 0; i < part->n_rows; i++) {
        const report_row *row = part->rows[i];
        bool is_named = row->n_keys == all->n_by + 1 || row->n_keys == all->n_by + 3;
        if (row->n_keys - is_named == all->n_by ||
            (row->n_keys - is_named == all->n_by + 2 &&
             principal_sees(who, ACTION_VIEW_FRAMEWORK, row->keys[all->n_by]) &&
             principal_sees(who, ACTION_VIEW_TASK, row->keys[all->n_by]) &&
             principal_sees(who, ACTION_VIEW_ROLE, row->keys[all->n_by + 1])))
            add_row(report, row, is_named ? row->keys[row->n_keys - 1] : NULL);
    }
    if (part->has_oldest && (!all->has_oldest || part->oldest < all->oldest)) {
        all->has_oldest = true;
        all->oldest = part->oldest;
    }
}

static int compare_rows(const void *left, const void *right)
{
    const report_row *a = *(report_row *const *)left, *b = *(report_row *const *)right;
    int order = 0;
    for (size_t i = 0; i < a->n_keys && order == 0; i++)
        order = strcmp(a->keys[i], b->keys[i]);
    return order;
}

static void respond_if_done(struct report *report)
{
    for (size_t i = 0; i < report->peer_count; i++)
        if (!report->peers[i].is_done)
            return;
    if (report->own != NULL)
        return;
    Meseta__Usage__Report *all = &report->all;
    all->rows = arena_calloc(http_arena(report->http), report->rows.count + 1, sizeof(*all->rows));
    MAP_FOREACH (&report->rows, entry)
        all->rows[all->n_rows++] = entry->value;
    if (!report->keeps_names)
        qsort(all->rows, all->n_rows, sizeof(*all->rows), compare_rows);
    end_report(report, report->http);
    api_respond_json_message(report->http, &all->base);
}

// ---- this master's part ----

static void sum_own(struct env_work *work)
{
    struct own_part *own = CONTAINER_OF(work, struct own_part, work);
    for (size_t at = 0; at < own->slice.rows.size; at += sizeof(struct ended_task)) {
        struct ended_task row;
        memcpy(&row, own->slice.rows.data + at, sizeof(row));
        ended_summing_add(own->summing, &row);
    }
    buf_clear(&own->slice.rows);
    arena_reset(own->slice.arena);
    if (own->is_last)
        own->result = ended_summing_finish(own->summing, own->path, &own->sums, &own->err);
}

static void on_own_summed(struct env_work *work)
{
    struct own_part *own = CONTAINER_OF(work, struct own_part, work);
    struct report *report = own->report;
    if (!own->is_last) {
        env_timer_set(report->server->env, &report->walk_timer, NS_PER_MS);
        return;
    }
    report->own = NULL;
    if (own->result < 0) {
        end_report(report, report->http);
        http_respond_text(report->http, own->result == -E2BIG ? 400 : 500, "%s", own->err.text);
    } else {
        add_part(report, &own->sums);
        respond_if_done(report);
    }
    drop_own(work);
}

static void take_slice(struct timer *timer, struct instant)
{
    struct report *report = CONTAINER_OF(timer, struct report, walk_timer);
    struct master_server *server = report->server;
    struct own_part *own = report->own;
    size_t count = 0;
    for (; report->agent_count > 0 && count < TASKS_PER_TURN; count++) {
        const char *id = report->agent_ids[--report->agent_count];
        count += master_ended_copy_agent(server, id, &own->slice);
        report->waiting_until = master_ended_count_added(server);
    }
    if (count < TASKS_PER_TURN)
        own->is_last = master_ended_copy_waiting(server, &report->waiting_until,
                                                 TASKS_PER_TURN - count, &own->slice);
    env_work_start(server->env, ENV_POOL_ANSWERS, &own->work);
}

static void start_walk(struct report *report)
{
    struct arena *arena = http_arena(report->http);
    const struct master *m = report->server->core;
    report->agent_ids =
        arena_calloc(arena, m->agents.count + m->unreachable.count + 1, sizeof(*report->agent_ids));
    MAP_FOREACH (&m->agents, entry)
        report->agent_ids[report->agent_count++] = arena_strdup(arena, entry->key);
    MAP_FOREACH (&m->unreachable, entry)
        if (!list_is_empty(&((const struct unreachable_agent *)entry->value)->tasks))
            report->agent_ids[report->agent_count++] = arena_strdup(arena, entry->key);
    report->waiting_until = master_ended_count_added(report->server);
    report->walk_timer.run = take_slice;
    env_timer_set(report->server->env, &report->walk_timer, 0);
}

// ---- the other masters' parts ----

static void miss(struct peer *peer, const char *why)
{
    struct report *report = peer->report;
    report->missing[report->all.n_missing++] =
        arena_printf(http_arena(report->http), "%s: %.200s", peer->address, why);
    peer->is_done = true;
}

static void on_peer_end(void *ctx, const struct error *err)
{
    struct peer *peer = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *part;
    struct error own;
    if (peer->is_done)
        return;
    const struct buf *body = &peer->answer.body;
    const char *text = body->size > 0 ? body->data : "";
    if (err != NULL)
        miss(peer, err->text);
    else if (peer->answer.status != 200)
        miss(peer, arena_printf(arena, "status %d %s", peer->answer.status, text));
    else if (body->overflow)
        miss(peer, "its answer is too long");
    else if (wire_json_decode(&meseta__usage__report__descriptor, arena, text, body->size, &part,
                              &own) < 0)
        miss(peer, own.text);
    else
        add_part(peer->report, (const void *)part);
    peer->is_done = true;
    respond_if_done(peer->report);
}

static void on_peers_late(struct timer *timer, struct instant)
{
    struct report *report = CONTAINER_OF(timer, struct report, timer);
    for (size_t i = 0; i < report->peer_count; i++)
        if (!report->peers[i].is_done)
            miss(&report->peers[i], "no answer in time");
    respond_if_done(report);
}

static void ask_peer(void *ctx, const char *address)
{
    struct report *report = ctx;
    struct http_request *r = report->http;
    const char *colon = strrchr(address, ':');
    if (colon == NULL || report->peer_count == PEERS_MAX)
        return;
    struct peer *peer = &report->peers[report->peer_count++];
    peer->report = report;
    buf_init(&peer->answer.body, PEER_BODY_MAX);
    peer->address = arena_strdup(http_arena(r), address);
    peer->client = http_client_new(report->server->env,
                                   arena_strndup(http_arena(r), address, (size_t)(colon - address)),
                                   (uint16_t)strtoul(colon + 1, NULL, 10));
    AUTO_BUF struct buf target = BUF_INIT;
    buf_printf(&target, "/usage?since=%.3f&until=%.3f&names=true&asker=%s", report->all.since,
               report->all.until, master_info(report->server->core)->id);
    static const char *const texts[] = {"by", "role", "user"};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        if (http_query(r, texts[i]) == NULL)
            continue;
        buf_printf(&target, "&%s=", texts[i]);
        text_percent_encode(&target, http_query(r, texts[i]));
    }
    struct http_header login = {"Authorization", http_get_header(r, "Authorization")};
    if (api_speak_for(r) != NULL)
        login = (struct http_header){API_FOR_HEADER, api_speak_for(r)};
    struct http_call_options call = {
        .method = "GET",
        .target = target.data,
        .headers = &login,
        .header_count = login.value != NULL,
    };
    http_client_ask(peer->client, &call, &peer->answer, on_peer_end, peer);
}

// ---- the request ----

// Reads seconds since 1970, or a duration before now.
static bool read_time(struct http_request *r, const char *name, const char *otherwise, double now,
                      double *ret_seconds)
{
    const char *text = http_query(r, name) != NULL ? http_query(r, name) : otherwise;
    int64_t ns;
    if (text_parse_double(text, ret_seconds, NULL) == 0 && *ret_seconds >= 0 && *ret_seconds < 1e11)
        return true;
    if (text_parse_duration(text, &ns, NULL) == 0 && ns >= 0) {
        *ret_seconds = fmax(0, now - (double)ns / NS_PER_S);
        return true;
    }
    http_respond_text(r, 400,
                      "'%s' must be seconds since 1970, or a duration such as 30days: '%.100s'",
                      name, text);
    return false;
}

static bool read_request(struct report *report)
{
    struct http_request *r = report->http;
    Meseta__Usage__Report *all = &report->all;
    double now = ceil((double)env_now(report->server->env).wall / NS_PER_S);
    if (!read_time(r, "since", "30days", now, &all->since) ||
        !read_time(r, "until", "0secs", now, &all->until))
        return false;
    const char *by = http_query(r, "by");
    char *rest = arena_strdup(http_arena(r), by != NULL ? by : "role");
    all->by = arena_calloc(http_arena(r), ENDED_BY_MAX + 1, sizeof(*all->by));
    while (all->n_by <= ENDED_BY_MAX && (all->by[all->n_by] = strtok_r(rest, ",", &rest)) != NULL)
        all->n_by++;
    if (all->n_by > ENDED_BY_MAX)
        http_respond_text(r, 400, "'by' takes at most %d words", ENDED_BY_MAX);
    else if (all->since >= all->until)
        http_respond_text(r, 400, "'since' must be earlier than 'until'");
    else
        return true;
    return false;
}

// Returns false after it has responded.
static bool start_own(struct report *report, const char *path)
{
    struct http_request *r = report->http;
    struct arena *arena = arena_new(0, 0);
    struct own_part *own = report->own = arena_zalloc(arena, sizeof(*own));
    const char *role = http_query(r, "role"), *user = http_query(r, "user");
    *own = (struct own_part){
        .work = {.run = sum_own, .done = on_own_summed, .drop = drop_own},
        .report = report,
        .arena = arena,
        .slice = {.arena = arena_new(0, 0), .rows = BUF_INIT},
        .path = arena_strdup(arena, path),
        .query = {.adds_owners = api_router_acls(report->server->router) != NULL,
                  .role = role != NULL ? arena_strdup(arena, role) : NULL,
                  .user = user != NULL ? arena_strdup(arena, user) : NULL,
                  .since_ms = llround(report->all.since * 1000),
                  .until_ms = llround(report->all.until * 1000)},
    };
    for (struct ended_query *q = &own->query; q->by_count < report->all.n_by; q->by_count++)
        q->by[q->by_count] = arena_strdup(arena, report->all.by[q->by_count]);
    if (ended_summing_new(&own->query, arena, &own->summing, &own->err) < 0) {
        http_respond_text(r, 400, "%s", own->err.text);
        drop_own(&own->work);
        return false;
    }
    start_walk(report);
    return true;
}

static void usage_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    const char *path = master_ended_path(server), *asker = http_query(r, "asker");
    struct report *report = arena_zalloc(http_arena(r), sizeof(*report));
    *report = (struct report){.server = server, .http = r, .timer.run = on_peers_late};
    meseta__usage__report__init(&report->all);
    report->all.missing = report->missing;
    if (!read_request(report))
        return;
    if (path == NULL) {
        http_respond_text(r, 404,
                          "This master records no tasks: that needs --work_dir, and "
                          "--usage_max_size above 0");
    } else if (text_is_equal(asker, master_info(server->core)->id)) {
        api_respond_json_message(r, &report->all.base); // it has asked itself, under some name
    } else if (server->usage_report_count >= REPORTS_MAX) {
        http_respond_text(r, 503, "Too many reports are being made: ask again in a minute");
    } else if (start_own(report, path)) {
        server->usage_report_count++;
        http_on_abort(r, end_report, report);
        if (asker == NULL)
            replica_walk_peers(server->replica, ask_peer, report);
        report->keeps_names = asker != NULL && http_query(r, "names") != NULL;
        report->own->query.names_edges = report->keeps_names || report->peer_count > 0;
        env_timer_set(server->env, &report->timer, PEER_TIMEOUT_NS);
    }
}

const struct api_route master_usage_routes[] = {
    {"/usage", ACTION_LOOK, "GET", usage_endpoint,
     "Sums over running and ended tasks: by role, user, framework, name, node, state or day."},
    {0},
};
