// SPDX-License-Identifier: Apache-2.0
//
// The leader asks each standby for /troubles/own. The answer is a report of the troubles of that
// machine (model/trouble.h), with the master's release, settings, time and noted cluster.

#include <string.h>

#include "api/common.h"
#include "auth/acls.h"
#include "base/mem.h"
#include "base/text.h"
#include "master/clocks.h"
#include "masterd/identity.h"
#include "masterd/troubles/shell.h"
#include "net/address.h"
#include "net/http_ask.h"
#include "net/http_origin.h"
#include "net/membership.h"
#include "replica/member/member.h"
#include "settings/compare.h"
#include "wire/json_tree.h"

#define ASK_NS (3 * NS_PER_S)
#define TIMEOUT_NS (5 * NS_PER_S)
#define CONFIRMED_NS (2 * ASK_NS)       // a second answer has come by then
#define SILENCE_WAIT_NS (20 * NS_PER_S) // before that, it may just be down

enum { PEERS_MAX = 16, PEER_REPORT_MAX = 16, ANSWER_SIZE_MAX = 128 * 1024 };

struct peer {
    struct master_troubles *troubles;
    char *address;
    struct http_client *client;
    struct http_answer answer;
    uint64_t round; // in which it was last listed
    bool is_asked;
    struct instant asked;
    // From the last answer.
    struct error silence; // why there was none
    char version[64];     // "": not known
    struct buf differing; // "--acls, --roles"
    bool has_clock;
    int64_t apart_ns;
};

// ---- settings ----

// The settings that an election should not change.
static struct json_tree *make_settings(struct master_troubles *t, struct arena *arena)
{
    const struct api_common_options *daemon = &t->server->common->options;
    struct json_tree *settings =
        settings_describe(arena, daemon->flags, daemon->flag_table_count, daemon->flag_values);
    AUTO_BUF struct buf rules = BUF_INIT;
    acls_put_rules(api_router_acls(t->server->router), &rules);
    settings_describe_content(arena, settings, "acls", rules.data);
    return settings;
}

// ---- answering ----

static bool is_of_machine(void *ctx, const struct trouble *trouble)
{
    (void)ctx;
    return trouble_is_of_machine(trouble->kind);
}

static const char *find_refusal(const struct master_troubles *t, const struct http_request *r)
{
    struct member *member = replica_member(t->server->replica);
    if (t->server->leads)
        return "this master leads";
    if (member != NULL)
        return member_links_find_lack(member_links_of(member), r);
    if (membership_roster() == NULL)
        return NULL;
    const struct tls_peer *client = tls_session_peer(http_origin_tls(r));
    if (client == NULL || roster_find_master(membership_roster(), client->key) == NULL)
        return "it has the key of no master in the roster";
    return NULL;
}

// Masters that share neither keys nor a password cannot prove to each other who they are.
bool troubles_peers_must_hide(const struct master_troubles *t)
{
    struct member *member = replica_member(t->server->replica);
    if (membership_roster() != NULL || !replica_is_shared(t->server->replica))
        return false;
    if (member != NULL && member_links_authorization(member_links_of(member)) != NULL)
        return false;
    return !checkup_are_flags_open(t->server->router);
}

void troubles_peers_answer(void *ctx, struct http_request *r)
{
    struct master_troubles *t = ctx;
    const char *refusal = find_refusal(t, r);
    if (refusal != NULL) {
        http_respond_text(r, 403, "Only a leader asks this of a standby, and %s", refusal);
        return;
    }
    bool must_hide = troubles_peers_must_hide(t);
    if (must_hide && !t->hides_paths) {
        http_respond_text(r, 503, "The rules have just changed. Ask again in a second");
        return;
    }
    AUTO_BUF struct buf report = BUF_INIT, out = BUF_INIT;
    troubles_put_some(t->set, &(struct trouble_view){.is_visible = is_of_machine}, &report);
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_string(&w, "version", MESETA_VERSION);
    json_key_i64(&w, "now_ms", env_now(t->server->env).wall / NS_PER_MS);
    json_key_string(&w, "report", report.data);
    if (master_identity_noted(t->server)[0] != '\0')
        json_key_string(&w, "cluster", master_identity_noted(t->server));
    if (!must_hide) {
        json_key(&w, "settings");
        json_tree_put(&w, make_settings(t, http_arena(r)));
    }
    json_object_close(&w);
    api_respond_json(r, &out);
}

// ---- asking ----

static bool admit(void *ctx, struct trouble *trouble)
{
    const struct peer *peer = ctx;
    trouble->user = NULL;
    trouble->more = 0;
    trouble_confine(trouble, peer->address, "mesos-master", "mesos-master");
    return is_of_machine(ctx, trouble);
}

static int read_answer(struct peer *peer, struct instant now, struct error *err)
{
    const struct http_answer *answer = &peer->answer;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (answer->status == 404) {
        text_format(peer->version, sizeof(peer->version), "< %s", MESETA_VERSION);
        troubles_drop_source(peer->troubles->set, peer->address);
        return 0;
    }
    if (answer->status != 200)
        return error_set(err, -1, "status %d", answer->status);
    if (answer->body.overflow || answer->body.size == 0 ||
        json_tree_read(arena, answer->body.data, answer->body.size, &json, NULL) < 0)
        return error_set(err, -1, "its answer cannot be read");
    const struct trouble_source source = {peer->address, PEER_REPORT_MAX, admit, peer};
    const char *report = json_tree_text(json, "report");
    int r = troubles_take_report(peer->troubles->set, &source, report, strlen(report), now, err);
    if (r < 0)
        return r;
    text_format(peer->version, sizeof(peer->version), "%s", json_tree_text(json, "version"));
    settings_put_differences(make_settings(peer->troubles, arena), json_tree_get(json, "settings"),
                             &peer->differing);
    master_identity_hear_master(peer->troubles->server, json_tree_text(json, "cluster"));
    int64_t took = now.mono - peer->asked.mono;
    int64_t theirs = time_from_ns(json_tree_number(json, "now_ms") * (double)NS_PER_MS);
    peer->has_clock = took < TIMEOUT_NS;
    peer->apart_ns = time_add(theirs, took / 2 - now.wall);
    return 0;
}

static void on_answered(void *ctx, const struct error *err)
{
    struct peer *peer = ctx;
    peer->is_asked = false;
    peer->silence = err != NULL ? *err : (struct error){0};
    peer->version[0] = '\0';
    peer->has_clock = false;
    buf_clear(&peer->differing);
    if (err != NULL || read_answer(peer, env_now(peer->troubles->server->env), &peer->silence) < 0)
        troubles_drop_source(peer->troubles->set, peer->address);
}

static void ask(struct peer *peer, struct instant now)
{
    struct member *member = replica_member(peer->troubles->server->replica);
    const struct http_header login = {
        "Authorization",
        member != NULL ? member_links_authorization(member_links_of(member)) : NULL};
    const struct http_call_options options = {.method = "GET",
                                              .target = "/troubles/own",
                                              .headers = &login,
                                              .header_count = login.value != NULL ? 1 : 0,
                                              .timeout_ns = TIMEOUT_NS};
    peer->is_asked = true;
    peer->asked = now;
    http_client_ask(peer->client, &options, &peer->answer, on_answered, peer);
}

static void peer_free(struct peer *peer)
{
    http_client_free(peer->client);
    buf_free(&peer->answer.body);
    buf_free(&peer->differing);
    mem_free(peer->address);
    mem_free(peer);
}

static void list_peer(struct master_troubles *t, const char *text)
{
    struct peer *peer = map_get(&t->peers, text);
    struct address address;
    if (peer == NULL) {
        if (t->peers.count >= PEERS_MAX ||
            address_parse(text, ADDRESS_PORT_MASTER, &address, NULL) < 0)
            return;
        peer = mem_zalloc(sizeof(*peer));
        peer->troubles = t;
        peer->address = mem_strdup(text);
        peer->client = address_new_client(t->server->env, &address);
        peer->asked.mono = env_now(t->server->env).mono - ASK_NS;
        buf_init(&peer->answer.body, ANSWER_SIZE_MAX);
        map_put(&t->peers, text, peer);
    }
    peer->round = t->round;
}

struct candidates {
    struct master_troubles *troubles;
    size_t seen;
};

// The first candidate is the leader, which is this master.
static void list_candidate(void *ctx, const char *address, bool is_mesos)
{
    struct candidates *c = ctx;
    if (c->seen++ > 0 && !is_mesos && strcmp(address, c->troubles->name) != 0)
        list_peer(c->troubles, address);
}

// A member that is of no use has its trouble already. Only one that works gets the password.
static void list_peers(struct master_troubles *t)
{
    const struct member *member = replica_member(t->server->replica);
    const struct election *election = replica_election(t->server->replica);
    struct group_status status = {0};
    if (member != NULL)
        member_status(member, &status);
    for (size_t i = 0; i < status.member_count; i++) {
        const struct group_member *one = &status.members[i];
        if (!one->is_self && one->is_reachable && member_problem(member, one) == NULL)
            list_peer(t, member_locate(one->address).text);
    }
    if (election != NULL)
        election_walk_candidates(election, list_candidate, &(struct candidates){.troubles = t});
}

static void judge_peer(const struct peer *peer, struct instant now)
{
    struct troubles *set = peer->troubles->set;
    struct trouble trouble = {.subject = peer->address, .wait_ns = CONFIRMED_NS};
    if (peer->version[0] != '\0' && strcmp(peer->version, MESETA_VERSION) != 0) {
        trouble.kind = TROUBLE_MASTER_VERSION_DIFFERS;
        trouble.values[0] = peer->version;
        trouble.values[1] = MESETA_VERSION;
        troubles_raise(set, &trouble, now);
        trouble.values[1] = NULL;
    }
    if (peer->differing.size > 0) {
        trouble.kind = TROUBLE_MASTER_SETTINGS_DIFFER;
        trouble.values[0] = peer->differing.data;
        troubles_raise(set, &trouble, now);
    }
    if (peer->silence.code != 0) {
        trouble.kind = TROUBLE_MASTER_UNREPORTED;
        trouble.values[0] = peer->silence.text;
        trouble.wait_ns = SILENCE_WAIT_NS;
        troubles_raise(set, &trouble, now);
    }
}

void troubles_peers_judge(struct master_troubles *t, struct instant now)
{
    struct master_clock clocks[PEERS_MAX];
    size_t clock_count = 0;
    t->round++;
    list_peers(t);
    MAP_FOREACH (&t->peers, entry) {
        struct peer *peer = entry->value;
        // The client's timeout ends with the head of an answer.
        bool is_stuck = peer->is_asked && now.mono - peer->asked.mono > 4 * TIMEOUT_NS;
        if (peer->round != t->round || is_stuck) {
            troubles_drop_source(t->set, peer->address);
            map_remove(&t->peers, peer->address);
            peer_free(peer);
            continue;
        }
        if (!peer->is_asked && now.mono - peer->asked.mono >= ASK_NS)
            ask(peer, now);
        judge_peer(peer, now);
        if (peer->has_clock)
            clocks[clock_count++] = (struct master_clock){peer->address, peer->apart_ns};
    }
    master_clocks_judge(t->server->core, t->name, clocks, clock_count, CONFIRMED_NS, now);
}

void troubles_peers_free(struct master_troubles *t)
{
    MAP_FOREACH (&t->peers, entry)
        peer_free(entry->value);
    map_free(&t->peers);
}
