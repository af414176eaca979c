// SPDX-License-Identifier: Apache-2.0
//
// The routes that every master answers from its roster: the roster itself, the authorities, and who
// the client is. Doors wait here, and agent links subscribe. They get a new roster in slices.

#include "auth/roster_address.h"
#include "masterd/access/shell.h"
#include "membership/roster_feed.h"

#define WAIT_NS (30 * NS_PER_S)
#define LEADERLESS_WAIT_NS (3 * NS_PER_S) // then the door asks again, and may find a leader

enum { SUBSCRIBERS_PER_SLICE = 64 };

struct waiter { // in its request's arena
    struct list link;
    struct master_access *shell;
    struct http_request *request;
    struct timer timer;
};

static void forget(void *ctx, struct http_request *)
{
    struct waiter *w = ctx;
    list_remove(&w->link);
    env_timer_cancel(w->shell->server->env, &w->timer);
}

static struct http_request *take_request(struct waiter *w)
{
    forget(w, w->request);
    http_on_abort(w->request, NULL, NULL);
    return w->request;
}

static void encode_roster(struct master_access *s)
{
    if (s->roster != NULL)
        return;
    s->roster_text = roster_encode(membership_roster());
    pki_hash_secret(s->roster_text, s->roster_digest);
    size_t size = strlen(s->roster_text);
    s->roster = http_blob_new();
    http_blob_add(s->roster, mem_strdup(s->roster_text), size, size);
}

static bool client_has_roster(struct master_access *s, const struct http_request *r)
{
    encode_roster(s);
    return text_is_equal(http_get_header(r, ROSTER_DIGEST_HEADER), s->roster_digest);
}

static void send_roster(struct master_access *s, struct http_request *r)
{
    if (client_has_roster(s, r))
        http_respond(r, 304, NULL, "", 0, NULL, 0);
    else
        http_respond_blob(r, 200, "application/json", s->roster, false);
}

static void mark_stale(struct master_access *s, struct roster_subscriber *subscriber)
{
    list_remove(&subscriber->link);
    list_append(&s->stale_subscribers, &subscriber->link);
    env_in_background(s->server->env, &s->wake);
}

void master_roster_subscribe(struct master_server *server, struct http_request *r,
                             struct roster_subscriber *subscriber)
{
    struct master_access *s = server->access;
    if (membership_roster() == NULL || http_get_header(r, ROSTER_DIGEST_HEADER) == NULL)
        return;
    if (client_has_roster(s, r))
        list_append(&s->subscribers, &subscriber->link);
    else
        mark_stale(s, subscriber);
    http_add_answer_header(r, ROSTER_DIGEST_HEADER, arena_strdup(http_arena(r), s->roster_digest));
}

// The frames are encrypted and written only at the end of the turn, so their number is the limit.
static void update_subscribers(struct master_access *s)
{
    unsigned count = 0;
    LIST_FOREACH (&s->stale_subscribers, struct roster_subscriber, link, subscriber) {
        encode_roster(s);
        list_remove(&subscriber->link);
        list_append(&s->subscribers, &subscriber->link);
        subscriber->send(subscriber, s->roster_text, strlen(s->roster_text));
        if (++count == SUBSCRIBERS_PER_SLICE || env_piece_is_over())
            break;
    }
}

static void answer_woken(struct env_hook *hook, struct instant)
{
    struct master_access *s = CONTAINER_OF(hook, struct master_access, wake);
    LIST_FOREACH (&s->woken, struct waiter, link, w) {
        send_roster(s, take_request(w));
        if (env_piece_is_over())
            break;
    }
    update_subscribers(s);
    if (!list_is_empty(&s->woken) || !list_is_empty(&s->stale_subscribers))
        env_in_background(s->server->env, hook);
}

static void wake(struct waiter *w)
{
    list_remove(&w->link);
    list_append(&w->shell->woken, &w->link);
    env_in_background(w->shell->server->env, &w->shell->wake);
}

static void on_wait_over(struct timer *timer, struct instant)
{
    wake(CONTAINER_OF(timer, struct waiter, timer));
}

static void on_new_roster(struct membership_follower *follower)
{
    struct master_access *s = CONTAINER_OF(follower, struct master_access, follower);
    s->roster = http_blob_release(s->roster);
    mem_free(TAKE_PTR(s->roster_text));
    LIST_FOREACH (&s->subscribers, struct roster_subscriber, link, subscriber)
        mark_stale(s, subscriber);
    LIST_FOREACH (&s->waiting, struct waiter, link, w)
        wake(w);
}

static void wait_for_change(struct master_access *s, struct http_request *r, int64_t wait_ns)
{
    struct waiter *w = arena_zalloc(http_arena(r), sizeof(*w));
    w->shell = s;
    w->request = r;
    w->timer.run = on_wait_over;
    list_append(&s->waiting, &w->link);
    env_timer_set(s->server->env, &w->timer, wait_ns);
    http_on_abort(r, forget, w);
}

// A standby has its roster from its own door, so it may lag. It still hands out a newer one, since
// the client may not know the leader's key yet.
static void serve_roster(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    const struct master_server *server = s->server;
    const char *text = http_query(r, "seen");
    uint64_t seen = 0;
    if (text != NULL && text_parse_u64(text, &seen, NULL) < 0) {
        http_respond_text(r, 400, "Parameter 'seen' must be the version of a roster");
        return;
    }
    if (server->recovered && !master_require_listed_agent(s->server, r))
        return;
    uint64_t version = roster_message(membership_roster())->version;
    if (version > seen || (server->recovered && version != seen))
        send_roster(s, r);
    else if (server->recovered)
        wait_for_change(s, r, WAIT_NS);
    else if (server->leader == NULL && version == seen)
        wait_for_change(s, r, LEADERLESS_WAIT_NS);
    else
        master_require_recovery(s->server, r);
}

static void put_masters(struct json_writer *w, const Meseta__Roster__Roster *roster)
{
    json_key(w, "masters");
    json_array_open(w);
    for (size_t i = 0; i < roster->n_masters; i++) {
        json_object_open(w);
        json_key_string(w, "name", roster->masters[i]->name);
        json_key_string(w, "key", roster->masters[i]->key);
        json_key_string(w, "address", roster_master_address(roster->masters[i]).text);
        json_object_close(w);
    }
    json_array_close(w);
}

// A laptop reads this as a roster without accounts (membership/laptop.c).
static void serve_authorities(void *ctx, struct http_request *r)
{
    const struct master_access *s = ctx;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    json_begin(&w, &out);
    json_object_open(&w);
    json_key(&w, "authorities");
    json_array_open(&w);
    for (size_t i = 0; i < roster->n_authorities; i++)
        json_string(&w, roster->authorities[i]);
    json_array_close(&w);
    json_key_i64(&w, "time", access_now(s));
    json_key_u64(&w, "version", roster->version);
    if (s->is_in_place)
        json_key_bool(&w, "is_locking", roster->is_locking);
    if (roster->is_closing)
        json_key_bool(&w, "is_closing", true);
    json_key_bool(&w, "leads", s->server->recovered);
    if (membership_own_master() != NULL)
        json_key_string(&w, "self", membership_own_master()->name);
    // By these two, a master's machine tells a port forward to itself from its clone.
    char ip[TRANSPORT_NAME_SIZE];
    http_local_ip(r, ip);
    json_key_string(&w, "reached_at", ip);
    json_key_string(&w, "process", master_info(s->server->core)->id);
    const char *key = http_query(r, "key");
    if (key != NULL)
        json_key_bool(&w, "is_revoked", roster_is_revoked(membership_roster(), key));
    put_masters(&w, roster);
    json_object_close(&w);
    api_respond_json(r, &out);
}

static void serve_whoami(void *, struct http_request *r)
{
    static const char *const roles[] = {[RANK_UNLISTED] = "unlisted", [RANK_NONE] = "none",
                                        [RANK_AGENT] = "agent",       [RANK_VIEWER] = "viewer",
                                        [RANK_MEMBER] = "member",     [RANK_ADMIN] = "admin"};
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    const char *principal = api_principal(r)->name;
    const struct standing standing = roster_find_standing(membership_roster(), principal);
    json_begin(&w, &out);
    json_object_open(&w);
    if (principal != NULL)
        json_key_string(&w, "principal", principal);
    json_key_string(&w, "role", roles[standing.rank]);
    if (standing.user != NULL)
        json_key_string(&w, "user", standing.user);
    json_object_close(&w);
    api_respond_json(r, &out);
}

const struct api_route access_roster_routes[] = {
    {"/meseta/authority", ACTION_ANYBODY, "GET", serve_authorities,
     "The CAs and masters of a secure cluster, and this master's clock."},
    {"/meseta/roster", ACTION_ANY_RANK, "GET", serve_roster,
     "The masters and accounts of a secure cluster; with seen=VERSION, waits for a change."},
    {"/meseta/whoami", ACTION_ANY_RANK, "GET", serve_whoami, "The client's principal and role."},
    {0},
};

void access_roster_open(struct master_access *s)
{
    list_init(&s->waiting);
    list_init(&s->woken);
    list_init(&s->subscribers);
    list_init(&s->stale_subscribers);
    list_init(&s->wake.link);
    s->wake.run = answer_woken;
    s->follower.run = on_new_roster;
    membership_follow(&s->follower);
}

void access_roster_free(struct master_access *s)
{
    membership_unfollow(&s->follower);
    on_new_roster(&s->follower);
    env_hook_cancel(&s->wake);
    LIST_FOREACH (&s->stale_subscribers, struct roster_subscriber, link, subscriber)
        list_remove(&subscriber->link);
    LIST_FOREACH (&s->woken, struct waiter, link, w)
        http_respond_text(take_request(w), 503, "This process is ending");
}
