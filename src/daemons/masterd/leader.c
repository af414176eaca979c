// SPDX-License-Identifier: Apache-2.0
//
// Tells clients who leads, and which masters there are (replica/follow/master_list.h). A client's
// request waits here until that changes. Waiting requests are answered a few per turn, so the
// agents of a new leader arrive no faster than its loop turns.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "base/mem.h"
#include "base/text.h"
#include "masterd/identity.h"
#include "masterd/troubles/troubles.h"
#include "membership/membership.h"
#include "membership/roster_feed.h"
#include "replica/follow/master_list.h"

#define CHECK_NS NS_PER_S // how often the masters are listed, and old requests answered
// The loss of a leader is told only after this time. A successor usually comes first, and each
// client then needs one answer in place of two.
#define QUIET_NS (3 * NS_PER_S)

// Anybody may ask, so waiting requests must leave room for other connections. Clients above the
// limit get their answer at once, and poll.
enum { WAITING_MAX = 15000, ANSWERS_PER_TURN = 64 };

struct waiter {
    struct list link;
    struct leader_board *board;
    struct http_request *request;
    int64_t since;
    uint64_t version; // of the answer that it has
};

struct leader_board {
    struct master_server *server;
    uint64_t version; // counts the answer's changes
    int64_t quiet_until;
    char tag[40];
    char *state;                   // the id of the leader and the masters, to notice a change
    char cluster[CLUSTER_ID_SIZE]; // likewise, and the next
    bool is_provisional;
    char *answer;        // JSON
    char *header;        // the value of MASTERS_HEADER; NULL: this master has no peers
    struct list waiters; // oldest first
    size_t waiter_count, waiter_max;
    struct timer check;
    struct env_hook release;
};

static void add_peer(void *ctx, const char *text)
{
    struct address address;
    if (strchr(text, ',') == NULL && address_parse(text, ADDRESS_PORT_MASTER, &address, NULL) == 0)
        master_list_add(ctx, &address);
}

static void write_answer(struct leader_board *b, const char *self, const char *leader,
                         const struct master_list *masters)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    // The start of our id keeps a restarted master from repeating a tag.
    snprintf(b->tag, sizeof(b->tag), "%.8s-%" PRIu64, self, ++b->version);
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_string(&w, "self", self);
    json_key_string(&w, "leader", leader);
    json_key(&w, "masters");
    json_array_open(&w);
    for (size_t i = 0; i < masters->count; i++) {
        char text[ADDRESS_TEXT_SIZE];
        json_string(&w, address_text(&masters->items[i], text));
    }
    json_array_close(&w);
    json_key_string(&w, "tag", b->tag);
    if (strcmp(self, leader) == 0) {
        const struct cluster_claim *claim = &b->server->claim;
        json_key_string(&w, "cluster", claim->id);
        if (claim->former[0] != '\0')
            json_key_string(&w, "former_cluster", claim->former);
        if (b->is_provisional)
            json_key_bool(&w, "provisional", true);
    }
    json_object_close(&w);
    mem_free(b->answer);
    b->answer = buf_take(&out);
}

void master_leader_update(struct master_server *server)
{
    struct leader_board *b = server->board;
    const char *self = master_info(server->core)->id, *leader = "";
    if (server->leads)
        leader = server->recovered && !server->failed ? self : "";
    else if (server->leader != NULL)
        leader = server->leader->id;
    struct master_list masters = {0};
    replica_walk_peers(server->replica, add_peer, &masters);
    AUTO_BUF struct buf state = BUF_INIT;
    buf_printf(&state, "%s ", leader);
    master_list_put(&masters, &state);
    bool is_provisional = master_identity_is_provisional(server);
    if (text_is_equal(state.data, b->state) && strcmp(b->cluster, server->claim.id) == 0 &&
        b->is_provisional == is_provisional)
        return;
    memcpy(b->cluster, server->claim.id, sizeof(b->cluster));
    b->is_provisional = is_provisional;
    mem_free(b->state);
    b->state = buf_take(&state);
    b->header = masters.count > 0 && leader == self ? b->state : NULL;
    b->quiet_until = leader[0] == '\0' ? env_now(server->env).mono + QUIET_NS : 0;
    write_answer(b, self, leader, &masters);
    env_in_background(server->env, &b->release);
}

static void add_claim(const struct master_server *server, struct http_request *r)
{
    char claim[CLUSTER_CLAIM_SIZE];
    http_add_answer_header(r, CLUSTER_HEADER,
                           arena_strdup(http_arena(r), cluster_claim_text(&server->claim, claim)));
}

void master_leader_add_header(struct master_server *server, struct http_request *r)
{
    master_leader_update(server);
    add_claim(server, r);
    if (server->board->header != NULL)
        http_add_answer_header(r, MASTERS_HEADER,
                               arena_strdup(http_arena(r), server->board->header));
}

// The status makes a client try again, and so find its own leader.
bool master_require_own_cluster(struct master_server *server, struct http_request *r)
{
    const struct cluster_claim own = cluster_claim_parse(http_get_header(r, CLUSTER_HEADER));
    if (!cluster_is_foreign(own.id, &server->claim))
        return true;
    add_claim(server, r);
    http_respond_text(r, 503, "This master leads the cluster %s, but the framework belongs to %s",
                      server->claim.id, own.id);
    return false;
}

static void respond(const struct leader_board *b, struct http_request *r)
{
    const struct roster *roster = membership_roster();
    char version[TEXT_U64_SIZE + 1] = "";
    const struct http_header header = {ROSTER_VERSION_HEADER, version};
    if (roster != NULL)
        snprintf(version, sizeof(version), "%" PRIu64, roster_message(roster)->version);
    http_respond(r, 200, "application/json", b->answer, strlen(b->answer), &header,
                 roster != NULL ? 1 : 0);
}

static void forget(void *ctx, struct http_request *)
{
    struct waiter *waiter = ctx;
    list_remove(&waiter->link);
    waiter->board->waiter_count--;
}

static void release(struct env_hook *hook, struct instant now)
{
    struct leader_board *b = CONTAINER_OF(hook, struct leader_board, release);
    for (unsigned i = 0; !list_is_empty(&b->waiters); i++) {
        struct waiter *waiter = LIST_ENTRY(b->waiters.next, struct waiter, link);
        bool has_news = waiter->version != b->version && now.mono >= b->quiet_until;
        if (!has_news && now.mono - waiter->since < LEADER_HOLD_NS)
            return;
        if (i == ANSWERS_PER_TURN) {
            env_in_background(b->server->env, hook);
            return;
        }
        forget(waiter, NULL);
        respond(b, waiter->request);
    }
}

static void on_check_due(struct timer *timer, struct instant)
{
    struct leader_board *b = CONTAINER_OF(timer, struct leader_board, check);
    if (list_is_empty(&b->waiters))
        return;
    master_leader_update(b->server);
    env_in_background(b->server->env, &b->release);
    env_timer_set(b->server->env, timer, CHECK_NS);
}

static void leader_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    struct leader_board *b = server->board;
    master_leader_update(server);
    if (!server->knows_agents && !api_principal(r)->is_stranger) // this request has no login
        master_troubles_meet_agent(server, r);
    if (!text_is_equal(http_query(r, "seen"), b->tag) || b->waiter_count >= b->waiter_max) {
        respond(b, r);
        return;
    }
    struct waiter *waiter = arena_alloc(http_arena(r), sizeof(*waiter));
    *waiter = (struct waiter){
        .board = b, .request = r, .since = env_now(server->env).mono, .version = b->version};
    list_append(&b->waiters, &waiter->link);
    b->waiter_count++;
    http_on_abort(r, forget, waiter);
    if (!timer_is_set(&b->check))
        env_timer_set(server->env, &b->check, CHECK_NS);
}

const struct api_route master_leader_routes[] = {
    {LEADER_PATH, ACTION_ANYBODY, "GET", leader_endpoint,
     "Who leads, and which masters there are."},
    {0},
};

void master_leader_new(struct master_server *server)
{
    struct leader_board *b = mem_zalloc(sizeof(*b));
    struct rlimit files;
    b->server = server;
    b->waiter_max = WAITING_MAX;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < (rlim_t)2 * WAITING_MAX)
        b->waiter_max = files.rlim_cur / 2;
    b->check.run = on_check_due;
    b->release.run = release;
    list_init(&b->release.link);
    list_init(&b->waiters);
    server->board = b;
}

// The HTTP server has aborted the waiting requests.
void master_leader_free(struct master_server *server)
{
    struct leader_board *b = server->board;
    env_timer_cancel(server->env, &b->check);
    env_hook_cancel(&b->release);
    mem_free(b->state);
    mem_free(b->answer);
    mem_free(b);
}
