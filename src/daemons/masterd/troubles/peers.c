// SPDX-License-Identifier: Apache-2.0
//
// The leader asks each standby for /troubles/own. The answer is a report of the troubles of that
// machine (model/trouble.h), with the master's release, settings, time and noted cluster.

#include <string.h>

#include "api/common.h"
#include "auth/acls.h"
#include "base/text.h"
#include "master/clocks.h"
#include "masterd/identity.h"
#include "masterd/troubles/shell.h"
#include "membership/membership.h"
#include "net/address.h"
#include "net/http_origin.h"
#include "replica/member/member.h"
#include "settings/compare.h"
#include "wire/json_tree.h"

#define TIMEOUT_NS (5 * NS_PER_S)
#define CONFIRMED_NS (2 * STANDBY_ASK_NS) // a second answer has come by then

enum { PEERS_MAX = 16 };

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

static bool is_of_machine(void *, const struct trouble *trouble)
{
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

// Whether the masters lack both keys and a password, and so cannot authenticate each other.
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
    if (standbys_tell_differing(&t->peers, r))
        return;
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
    json_key_string(&w, "logins", standbys_compare_logins(&t->peers, r));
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
    const struct standby *peer = ctx;
    trouble->user = NULL;
    trouble->more = 0;
    trouble_confine(trouble, peer->address, "mesos-master", "mesos-master");
    return is_of_machine(ctx, trouble);
}

static int read_answer(void *ctx, struct standby *peer, struct error *err)
{
    struct master_troubles *t = ctx;
    const struct instant now = env_now(t->server->env);
    const struct http_answer *answer = &peer->answer;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (answer->status != 200)
        return error_set(err, -1, "status %d", answer->status);
    if (answer->body.overflow || answer->body.size == 0 ||
        json_tree_read(arena, answer->body.data, answer->body.size, &json, NULL) < 0)
        return error_set(err, -1, "its answer cannot be read");
    const struct trouble_source source = {peer->address, STANDBY_REPORT_MAX, admit, peer};
    const char *report = json_tree_text(json, "report");
    int r = troubles_take_report(t->set, &source, report, strlen(report), now, err);
    if (r < 0)
        return r;
    text_format(peer->version, sizeof(peer->version), "%s", json_tree_text(json, "version"));
    settings_put_differences(make_settings(t, arena), json_tree_get(json, "settings"),
                             &peer->differing);
    standby_take_logins(peer, json_tree_text(json, "logins"), "--credentials");
    master_identity_hear_master(t->server, json_tree_text(json, "cluster"));
    int64_t took = now.mono - peer->asked_at;
    int64_t theirs = time_from_ns(json_tree_number(json, "now_ms") * (double)NS_PER_MS);
    peer->has_clock = took < TIMEOUT_NS;
    peer->apart_ns = time_add(theirs, took / 2 - now.wall);
    return 0;
}

static void list_peer(struct master_troubles *t, const char *address)
{
    if (t->peers.by_address.count < PEERS_MAX || map_has(&t->peers.by_address, address))
        standbys_poll(&t->peers, address, ADDRESS_PORT_MASTER);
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

// Lists the standbys to ask. A broken member has its trouble already, and gets no password.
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

void troubles_peers_begin(struct master_troubles *t)
{
    t->peers = (struct standbys){.env = t->server->env,
                                 .replica = t->server->replica,
                                 .router = t->server->router,
                                 .set = t->set,
                                 .timeout_ns = TIMEOUT_NS,
                                 .differing_kind = TROUBLE_MASTER_SETTINGS_DIFFER,
                                 .silent_kind = TROUBLE_MASTER_UNREPORTED,
                                 .read = read_answer,
                                 .ctx = t};
}

void troubles_peers_judge(struct master_troubles *t, struct instant now)
{
    struct master_clock clocks[PEERS_MAX];
    size_t clock_count = 0;
    list_peers(t);
    standbys_end_round(&t->peers);
    MAP_FOREACH (&t->peers.by_address, entry) {
        const struct standby *peer = entry->value;
        const struct trouble other = {TROUBLE_MASTER_VERSION_DIFFERS, peer->address,
                                      .values = {peer->version, MESETA_VERSION},
                                      .wait_ns = CONFIRMED_NS};
        if (peer->version[0] != '\0' && strcmp(peer->version, MESETA_VERSION) != 0)
            troubles_raise(t->set, &other, now);
        if (peer->has_clock)
            clocks[clock_count++] = (struct master_clock){peer->address, peer->apart_ns};
    }
    master_clocks_judge(t->server->core, t->name, clocks, clock_count, CONFIRMED_NS, now);
}
