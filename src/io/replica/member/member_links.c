// SPDX-License-Identifier: Apache-2.0
//
// Messages are frames on channel 1. The receiver answers them with an empty frame, at most every
// half second. A sender that gets no such receipt gives the link up, since TCP alone takes minutes
// to notice a machine that is gone or has moved.

#include "replica/member/member_links.h"

#include <errno.h>
#include <string.h>

#include "auth/credentials.h"
#include "auth/roster_address.h"
#include "base/arena.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "net/http_origin.h"
#include "net/link.h"
#include "replica/member/member_names.h"
#include "replica/own_login.h"

#define RECEIPT_NS (500 * NS_PER_MS)
#define SILENCE_NS (4 * NS_PER_S)
#define PAUSE_MIN_NS (50 * NS_PER_MS) // before the next try; it doubles
#define PAUSE_MAX_NS (500 * NS_PER_MS)
#define VERDICT_NS (2 * NS_PER_S) // a member that runs has refused a link by then
#define UNUSED_NS (30 * NS_PER_S) // a member that got no message for so long is forgotten
// The key of the master that a link is meant for. Another master may have got its address.
#define RECEIVER_HEADER "Meseta-Receiver"
// The receiver's end of the link. Behind a port forward, it is not the address that was dialed.
#define REACHED_HEADER "Meseta-Reached-At"

enum {
    CHANNEL = 1,
    QUEUE_SIZE_MAX = 8 << 20,
    LINK_COUNT_MAX = 64, // in each direction
};

struct member_links {
    struct env *env;
    struct member_links_callbacks callbacks;
    void *ctx;
    bool is_plain;
    struct own_login *login;
    char *authorization; // NULL: the group has no password
    struct map peers;    // name -> struct peer
    struct list callers; // the oldest first
    size_t caller_count;
    uint64_t dropped;
};

// A member to which we send.
struct peer {
    struct member_links *links;
    struct member_name name;
    struct member_name address; // of the last try
    struct link *link;          // NULL during a pause
    struct timer timer;         // ends the pause, or looks after the link
    int64_t pause_ns;
    int64_t used_at;
    int64_t asked_at; // the first message since the last receipt, on the listening clock; 0: none
    int64_t connected_at; // when the last try began
    bool is_open;
    char key[TLS_FINGERPRINT_SIZE];       // in a secure cluster, while it is open
    char reached_ip[TRANSPORT_NAME_SIZE]; // likewise
    bool refuses; // the last try has failed at the login, TLS or the release
    char *problem;
};

// An accepted link.
struct caller {
    struct list place;
    struct member_links *links;
    struct link *link;
    struct timer receipt;
    int64_t answered_at;
    char key[TLS_FINGERPRINT_SIZE]; // in a secure cluster
};

// ---- sending ----

static void peer_free(struct peer *peer)
{
    env_timer_cancel(peer->links->env, &peer->timer);
    link_free(peer->link);
    mem_free(peer->problem);
    mem_free(peer);
}

// Silence says nothing of whether the member's process has ended. The election timeout judges it.
static void peer_fail(struct peer *peer, const char *why, bool is_silent)
{
    struct member_links *links = peer->links;
    if (!text_is_equal(peer->problem, why)) {
        log_warning("No connection to the member %s: %s", peer->address.text, why);
        mem_free(peer->problem);
        peer->problem = mem_strdup(why);
    }
    peer->link = link_free(peer->link);
    peer->is_open = false;
    env_timer_set(links->env, &peer->timer, peer->pause_ns);
    peer->pause_ns = peer->pause_ns < PAUSE_MAX_NS / 2 ? 2 * peer->pause_ns : PAUSE_MAX_NS;
    if (!is_silent)
        links->callbacks.on_lost(links->ctx, peer->name.text);
}

static void on_open(void *ctx, struct link *link)
{
    struct peer *peer = ctx;
    const char *reached = link_header(link, REACHED_HEADER);
    text_format(peer->reached_ip, sizeof(peer->reached_ip), "%s", reached != NULL ? reached : "");
    link_server_key(link, peer->key);
    peer->is_open = true;
    peer->refuses = false;
    peer->asked_at = 0;
}

static void on_receipt(void *ctx, struct link *, uint32_t channel, const void *data, size_t size)
{
    (void)channel;
    (void)data;
    (void)size;
    struct peer *peer = ctx;
    if (peer->problem != NULL)
        log_info("Connected to the member %s", peer->address.text);
    mem_free(TAKE_PTR(peer->problem));
    peer->pause_ns = PAUSE_MIN_NS;
    peer->asked_at = 0;
}

static void on_peer_closed(void *ctx, struct link *link, const struct error *err)
{
    struct peer *peer = ctx;
    int status = link_refusal(link);
    peer->refuses =
        status == 401 || status == 426 || err->code == -EPROTO || err->code == -EPROTONOSUPPORT;
    peer_fail(peer,
              status == 401 && membership_roster() != NULL && peer->links->authorization == NULL
                  ? "its roster does not list this machine, or it needs --group_credential"
              : status == 401 ? "it needs another --group_credential than this member has"
              : status == 403
                  ? "it forbids this member (its --firewall_rules or --trusted_networks)"
              : status == 404 ? "it does not run as a member of a group"
              : status == 421 ? "another master answers at its address"
              : status == 426 ? "it speaks TLS only (--ssl_enabled)"
                              : err->text,
              err->code == -ETIMEDOUT);
}

// A member that the roster lists no longer stays where it was last.
static struct member_name find_address(const struct peer *peer)
{
    struct member_name address = peer->address;
    const struct roster *roster = membership_roster();
    if (roster_find_seat(roster, peer->name.text) != NULL)
        (void)member_name_parse(roster_locate(roster, peer->name.text).text, 0, &address, NULL);
    return address;
}

static void peer_connect(struct peer *peer)
{
    static const struct link_callbacks callbacks = {on_open, on_receipt, on_peer_closed};
    struct member_links *links = peer->links;
    const Meseta__Roster__Roster__Master *master =
        roster_find_seat(membership_roster(), peer->name.text);
    peer->address = find_address(peer);
    peer->link = link_connect(links->env, peer->address.host, peer->address.port, &callbacks, peer);
    if (master != NULL)
        link_add_header(peer->link, RECEIVER_HEADER, master->key);
    peer->connected_at = env_now(links->env).mono;
    link_make_vital(peer->link, MEMBER_LINK_PATH, 0);
    link_check_release(peer->link, peer->address.host, peer->address.port);
    if (links->is_plain)
        link_speak_plainly(peer->link);
    if (links->authorization != NULL)
        link_set_authorization(peer->link, links->authorization);
    env_timer_set(links->env, &peer->timer, RECEIPT_NS);
}

static void on_peer_timer(struct timer *timer, struct instant now)
{
    struct peer *peer = CONTAINER_OF(timer, struct peer, timer);
    if (now.mono - peer->used_at > UNUSED_NS)
        peer_free(map_remove(&peer->links->peers, peer->name.text));
    else if (peer->link == NULL)
        peer_connect(peer);
    else if (strcmp(find_address(peer).text, peer->address.text) != 0)
        peer_fail(peer, "it has moved", true);
    else if (peer->is_open && peer->asked_at != 0 &&
             time_listened(now) - peer->asked_at > SILENCE_NS)
        peer_fail(peer, "it does not answer", true);
    else
        env_timer_set(peer->links->env, timer, RECEIPT_NS);
}

static struct peer *find_peer(struct member_links *links, const char *name)
{
    struct peer *peer = map_get(&links->peers, name);
    struct member_name parsed;
    if (peer != NULL || links->peers.count >= LINK_COUNT_MAX ||
        member_name_parse(name, 0, &parsed, NULL) < 0 || strcmp(parsed.text, name) != 0)
        return peer;
    peer = mem_alloc(sizeof(*peer));
    *peer = (struct peer){.links = links,
                          .name = parsed,
                          .address = parsed,
                          .timer.run = on_peer_timer,
                          .pause_ns = PAUSE_MIN_NS};
    map_put(&links->peers, name, peer);
    peer_connect(peer);
    return peer;
}

void member_links_send(struct member_links *links, const char *name, const void *data, size_t size)
{
    struct peer *peer = find_peer(links, name);
    struct instant now = env_now(links->env);
    if (peer != NULL)
        peer->used_at = now.mono;
    if (peer == NULL || peer->link == NULL || link_queued(peer->link) > QUEUE_SIZE_MAX) {
        links->dropped++;
        return;
    }
    link_send(peer->link, CHANNEL, data, size);
    if (peer->asked_at == 0)
        peer->asked_at = time_listened(now);
}

bool member_links_has(const struct member_links *links, const char *name)
{
    return map_has(&links->peers, name);
}

const char *member_links_problem(const struct member_links *links, const char *name)
{
    const struct peer *peer = map_get(&links->peers, name);
    return peer != NULL ? peer->problem : NULL;
}

enum member_presence member_links_presence(const struct member_links *links, const char *name)
{
    const struct peer *peer = map_get(&links->peers, name);
    struct instant now = env_now(links->env);
    if (peer == NULL)
        return MEMBER_ABSENT;
    if (peer->refuses)
        return MEMBER_PRESENT;
    if (peer->is_open) {
        bool is_late = peer->asked_at != 0 && time_listened(now) - peer->asked_at > 2 * RECEIPT_NS;
        return is_late ? MEMBER_ABSENT : MEMBER_PRESENT;
    }
    bool is_first_try = peer->problem == NULL && now.mono - peer->connected_at < VERDICT_NS;
    return is_first_try ? MEMBER_AWAITED : MEMBER_ABSENT;
}

bool member_links_reaches(const struct member_links *links, const char *name, const char *key)
{
    const struct peer *peer = map_get(&links->peers, name);
    return peer != NULL && peer->is_open && strcmp(peer->key, key) == 0 &&
           strcmp(find_address(peer).text, peer->address.text) == 0 &&
           member_links_presence(links, name) == MEMBER_PRESENT;
}

bool member_links_ends_at(const struct member_links *links, const char *name, const char *ip)
{
    const struct peer *peer = map_get(&links->peers, name);
    return peer != NULL && peer->is_open && strcmp(peer->reached_ip, ip) == 0;
}

uint64_t member_links_dropped(const struct member_links *links)
{
    return links->dropped;
}

// ---- receiving ----

static void caller_free(struct caller *caller)
{
    caller->links->caller_count--;
    list_remove(&caller->place);
    env_timer_cancel(caller->links->env, &caller->receipt);
    link_free(caller->link);
    mem_free(caller);
}

static void send_receipt(struct timer *timer, struct instant now)
{
    struct caller *caller = CONTAINER_OF(timer, struct caller, receipt);
    caller->answered_at = now.mono;
    link_send(caller->link, CHANNEL, NULL, 0);
}

static void on_message(void *ctx, struct link *link, uint32_t channel, const void *data,
                       size_t size)
{
    (void)channel;
    struct caller *caller = ctx;
    struct member_links *links = caller->links;
    struct error err;
    if (links->callbacks.on_message(links->ctx, data, size, &err) < 0) {
        log_warning("Closing the member's link from %s: %s", link_peer(link), err.text);
        caller_free(caller);
    } else if (!timer_is_set(&caller->receipt)) {
        timer_set(env_timers(links->env), &caller->receipt, caller->answered_at + RECEIPT_NS);
    }
}

static void on_caller_closed(void *ctx, struct link *, const struct error *)
{
    caller_free(ctx);
}

static bool is_master(const char *key)
{
    return roster_find_master(membership_roster(), key) != NULL;
}

const char *member_links_authorization(const struct member_links *links)
{
    return links->authorization;
}

const char *member_links_find_lack(const struct member_links *links, const struct http_request *r)
{
    const struct tls_peer *peer = tls_session_peer(http_origin_tls(r));
    const char *given = http_get_header(r, "Authorization");
    if (membership_roster() != NULL && (peer == NULL || !is_master(peer->key)))
        return "it has the key of no master in the roster";
    if (links->authorization != NULL &&
        (given == NULL || !credential_is_secret(links->authorization, given)))
        return "it lacks the login of --group_credential";
    return NULL;
}

void member_links_cut_removed(struct member_links *links)
{
    LIST_FOREACH (&links->callers, struct caller, place, caller)
        if (!is_master(caller->key))
            caller_free(caller);
    MAP_FOREACH (&links->peers, entry) {
        struct peer *peer = entry->value;
        if (peer->is_open && !is_master(peer->key))
            peer_fail(peer, "it was removed from the cluster", false);
    }
}

void member_links_accept(struct member_links *links, struct http_request *r)
{
    static const struct link_callbacks callbacks = {.on_frame = on_message,
                                                    .on_close = on_caller_closed};
    const char *receiver = http_get_header(r, RECEIVER_HEADER);
    const Meseta__Roster__Roster__Master *own = membership_own_master();
    if (receiver != NULL && own != NULL && strcmp(receiver, own->key) != 0) {
        http_respond_text(r, 421, "This is %s, and the link is meant for another master",
                          own->name);
        return;
    }
    char ip[TRANSPORT_NAME_SIZE];
    http_local_ip(r, ip);
    http_add_answer_header(r, REACHED_HEADER, arena_strdup(http_arena(r), ip));
    struct caller *caller = mem_alloc(sizeof(*caller));
    *caller = (struct caller){.links = links, .receipt.run = send_receipt};
    const struct tls_peer *client = tls_session_peer(http_origin_tls(r));
    if (client != NULL)
        memcpy(caller->key, client->key, sizeof(caller->key));
    list_append(&links->callers, &caller->place);
    links->caller_count++;
    caller->link = link_accept(links->env, r, &callbacks, caller);
    if (caller->link == NULL) {
        caller_free(caller);
        return;
    }
    link_make_vital(caller->link, NULL, GROUP_MESSAGE_MAX);
    if (links->caller_count > LINK_COUNT_MAX)
        caller_free(LIST_ENTRY(links->callers.next, struct caller, place));
    // A member may have come back. The answer to its first message should find a link.
    MAP_FOREACH (&links->peers, entry) {
        struct peer *peer = entry->value;
        if (peer->link == NULL)
            peer_connect(peer);
    }
}

// ---- life ----

// With another password, all links log in again. A member that has only the former one is out.
static void take_login(void *ctx, const char *header)
{
    struct member_links *links = ctx;
    if (text_is_equal(header, links->authorization))
        return;
    mem_free(links->authorization);
    links->authorization = mem_strdup(header);
    LIST_FOREACH (&links->callers, struct caller, place, caller)
        caller_free(caller);
    MAP_FOREACH (&links->peers, entry) {
        struct peer *peer = entry->value;
        link_free(peer->link);
        peer->is_open = false;
        peer_connect(peer);
    }
}

int member_links_new(struct env *env, const char *credential, bool is_plain,
                     const struct member_links_callbacks *callbacks, void *ctx,
                     struct member_links **ret_links, struct error *err)
{
    struct member_links *links = mem_alloc(sizeof(*links));
    *links = (struct member_links){
        .env = env, .callbacks = *callbacks, .ctx = ctx, .is_plain = is_plain};
    list_init(&links->callers);
    int r =
        own_login_new(env, "group_credential", credential, take_login, links, &links->login, err);
    if (r < 0)
        member_links_free(links);
    else
        *ret_links = links;
    return r;
}

struct member_links *member_links_free(struct member_links *links)
{
    if (links == NULL)
        return NULL;
    MAP_FOREACH (&links->peers, entry)
        peer_free(entry->value);
    map_free(&links->peers);
    LIST_FOREACH (&links->callers, struct caller, place, caller)
        caller_free(caller);
    own_login_free(links->login);
    mem_free(links->authorization);
    mem_free(links);
    return NULL;
}
