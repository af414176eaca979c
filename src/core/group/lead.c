// SPDX-License-Identifier: Apache-2.0
//
// Who leads, and when. Members exchange hellos. A member that gets the leader's hello promises to
// help elect nobody else for a while, and replies. The replies of a majority give the leader its
// lease, which ends before their promises do.

#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "group/internal.h"

#define STUCK_DISK_TIMEOUTS 5 // a leader whose write takes this many election timeouts hands over

static int64_t draw_ns(struct group *g, int64_t below_ns)
{
    return (int64_t)prng_below(&g->prng, (uint64_t)below_ns);
}

static bool holds_lease(const struct group *g, int64_t now)
{
    if (!g->is_elected || g->is_leaving || now < g->now)
        return false;
    size_t voters = 0, promises = 0;
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct seat *seat = &g->roster.seats[i];
        if (seat->role != GROUP_VOTER)
            continue;
        const struct peer *peer = group_seat_peer(g, seat);
        voters++;
        promises +=
            seat->id == g->id || (peer != NULL && now < peer->promised_at + group_lease_ns(g));
    }
    return promises > voters / 2;
}

bool group_has_lease(const struct group *g, int64_t now)
{
    return g->reign != 0 && holds_lease(g, now);
}

static void send_hello(struct group *g, const struct peer *peer, const struct message *asked)
{
    bool leads = g->is_elected && !g->is_leaving;
    struct message message = {
        .type = MESSAGE_HELLO,
        .hello = {.flags = (asked != NULL ? HELLO_IS_REPLY : 0) | (leads ? HELLO_LEADS : 0) |
                           (g->reign != 0 ? HELLO_REIGNS : 0) |
                           (g->has_founding ? HELLO_HAS_FOUNDING : 0),
                  .nonce = asked != NULL ? asked->hello.nonce : g->nonce,
                  .stamp = asked != NULL ? asked->hello.stamp : (uint64_t)g->now,
                  .list_hash = g->list_hash,
                  .last_index = group_log_last(g),
                  .last_term = group_log_term(g, group_log_last(g)),
                  .match = leads ? peer->match : 0,
                  .match_term = leads ? group_log_term(g, peer->match) : 0},
        .data = g->info.data,
        .size = g->reign != 0 ? g->info.size : 0,
    };
    group_trust_describe(g, peer, &message.hello);
    // A reply without the asker's nonce is no promise.
    if (g->aside != GROUP_SOUND || peer->is_other_kind)
        message.hello.nonce = 0;
    group_send(g, peer->address, &message, g->vote_write);
}

static void greet_all(struct group *g)
{
    for (size_t i = 0; i < g->peer_count; i++) {
        const struct peer *peer = g->peers[i];
        if (peer->seat_id != 0 || (!g->is_elected && group_seat_at(&g->listed, peer->address)))
            send_hello(g, peer, NULL);
    }
    // Followers greet each other only to know who is there.
    bool is_led = !g->is_elected && g->leader.address[0] != '\0';
    g->hello_at = g->clock + (is_led ? g->tuning.election_timeout_ns / 3 : g->beat_ns);
}

// Stands as soon as the promise allows, at a random moment so that two members seldom collide.
static void suspect_leader(struct group *g)
{
    int64_t from = g->promise_end > g->clock ? g->promise_end : g->clock;
    int64_t at = from + draw_ns(g, g->beat_ns);
    g->stand_at = at < g->stand_at ? at : g->stand_at;
    g->leader.until = from < g->leader.until ? from : g->leader.until;
}

void group_peer_lost(struct group *g, const char *address, int64_t now)
{
    group_set_time(g, now);
    if (strcmp(address, g->leader.address) == 0)
        suspect_leader(g);
}

// Returns for how long the leader may be silent after the hello that has just come. A leader that
// still sends hellos an election timeout after its first one has read its state.
static int64_t note_leaders_hello(struct group *g)
{
    const struct group_tuning *t = &g->tuning;
    if (g->promise_term != g->term)
        g->followed_since = g->clock;
    bool is_starting = g->clock - g->followed_since < t->election_timeout_ns;
    return is_starting && t->start_timeout_ns > t->election_timeout_ns ? t->start_timeout_ns
                                                                       : t->election_timeout_ns;
}

static void follow(struct group *g, const struct message *message)
{
    int64_t timeout_ns = note_leaders_hello(g);
    g->promise_end = g->clock + g->tuning.promise_ns;
    g->promise_term = g->term;
    g->stand_at = g->clock + timeout_ns + draw_ns(g, timeout_ns / 2);
    g->patience_ns = 0;
    g->has_yielded = false;
    g->is_removed = message->to_id == 0;
    group_trust_follow(g, &message->hello);
    if (!(message->hello.flags & HELLO_REIGNS))
        return;
    g->leader.until = g->clock + timeout_ns;
    if (g->leader.term == g->term && g->leader.address[0] != '\0')
        return;
    snprintf(g->leader.address, sizeof(g->leader.address), "%s", message->from);
    g->leader.term = g->term;
    buf_clear(&g->leader.info);
    buf_append(&g->leader.info, message->data, message->size);
}

static bool has_forgotten(const struct group *g, const struct message *message)
{
    uint64_t match = message->hello.match, term = message->hello.match_term;
    return match > group_log_last(g) ||
           (match > g->commit && term != 0 && group_log_term(g, match) != term);
}

// The disk is older than what this member has acknowledged, so it may have lost votes too. Under a
// new id it has no vote until it has caught up.
static void start_over(struct group *g)
{
    log_warning("This member's disk has lost entries that it had acknowledged. It gives up its "
                "vote, and joins the group anew");
    g->id = group_draw_id(g);
    g->match = 0;
    group_log_save_vote(g);
    group_engine_restart(g);
}

// The leader of another group lists this address, so the group was probably recovered without this
// member. A voter keeps its disk for the operator, but does not stand, so that former members elect
// no second leader. A member without a vote or a leader holds nothing of value, and moves over.
static void meet_other_group(struct group *g, const struct peer *peer,
                             const struct message *message)
{
    if (g->group_id == 0 || message->group_id == g->group_id || message->to_id == 0 ||
        !(message->hello.flags & HELLO_REIGNS) || group_peer_is_ancestor(g, peer))
        return;
    g->claimed_until = g->clock + g->tuning.election_timeout_ns;
    if (group_is_voter(g) || g->told_term != 0 || g->leader.address[0] != '\0' ||
        g->clock < g->tuning.election_timeout_ns)
        return;
    log_warning("This member has no vote in its group, and joins the group of %s", peer->address);
    group_engine_close(g);
    group_fetch_stop(g);
    g->claimed_until = 0;
    g->id = group_draw_id(g);
    g->group_id = g->term = g->vote = g->match = g->superseded_by = 0;
    g->aside = GROUP_SOUND;
    g->was_founded_alone = false;
    g->descent = (struct descent){0};
    g->anchor = (struct point){0};
    group_log_reset(g, group_state_new(++g->generation), 0, 0, &(struct roster){0});
    group_log_save_vote(g);
}

static void note_reply(struct group *g, struct peer *peer, const struct message *message)
{
    int64_t asked_at = (int64_t)message->hello.stamp;
    if (message->hello.nonce != g->nonce || asked_at > g->now || asked_at < peer->reply.asked_at)
        return;
    peer->reply.asked_at = asked_at;
    peer->reply.id = message->from_id;
    peer->reply.group_id = message->group_id;
    peer->reply.list_hash = message->hello.list_hash;
    peer->reply.flags = message->hello.flags;
    peer->reply.founding_hash = message->hello.founding_hash;
    peer->reply.took_ns = g->now - asked_at;
    peer->reply.came_at = g->clock;
    if (peer->reply.took_ns < group_lease_ns(g) - g->beat_ns)
        peer->reply.slow_since = NEVER;
    else if (peer->reply.slow_since == NEVER)
        peer->reply.slow_since = g->clock;
    // The nonce changes with the role, so the hello that this answers has asked for a promise.
    if (g->is_elected && message->group_id == g->group_id && message->term == g->term &&
        message->from_id == peer->seat_id) {
        peer->promised_at = asked_at;
        group_engine_touch(g, peer);
    }
}

// Answers a hello that trust.c has not admitted, so that its sender learns why.
void group_lead_decline(struct group *g, struct peer *peer, const struct message *message)
{
    if (!peer->is_other_kind)
        meet_other_group(g, peer, message);
    if (!(message->hello.flags & HELLO_IS_REPLY))
        send_hello(g, peer, message);
}

void group_lead_hello(struct group *g, struct peer *peer, const struct message *message)
{
    meet_other_group(g, peer, message);
    if (g->group_id == 0 && message->group_id != 0 && message->to_id == g->id &&
        message->hello.aside == GROUP_SOUND && !group_has_left(g, message->group_id))
        group_fetch_start(g, message);
    if (g->group_id != 0 && message->group_id == g->group_id && message->term == g->term &&
        !g->is_elected && (message->hello.flags & HELLO_LEADS)) {
        follow(g, message);
        if (message->to_id == g->id && has_forgotten(g, message))
            start_over(g);
    } else if (!(message->hello.flags & HELLO_LEADS) &&
               strcmp(message->from, g->leader.address) == 0) {
        suspect_leader(g);
    }
    if (message->hello.flags & HELLO_IS_REPLY)
        note_reply(g, peer, message);
    else
        send_hello(g, peer, message);
}

// Keeps the promise: it allows no vote for another member, and no progress of an own election. A
// leader that hands over has given up its lease, and with it the promises.
bool group_lead_admits(struct group *g, const struct message *message)
{
    if (g->clock >= g->promise_end)
        return true;
    if (message->type == MESSAGE_TAKE_OVER ||
        (message->type == MESSAGE_VOTE && message->vote.is_handed && g->term > g->promise_term))
        g->promise_end = g->clock;
    return g->clock >= g->promise_end ||
           (message->type != MESSAGE_VOTE && message->type != MESSAGE_VOTED);
}

void group_lead_adopt_term(struct group *g, uint64_t term)
{
    g->term = term;
    g->vote = g->match = 0;
    group_log_save_vote(g);
    group_engine_restart(g);
    suspect_leader(g);
    g->stand_at += 2 * g->beat_ns; // whoever has raised the term goes first
}

// An election needs time for two writes and a round trip. Each failed one doubles that time.
void group_lead_on_vote(struct group *g, bool is_trial)
{
    if (is_trial) {
        if (!g->has_yielded && g->stand_at < g->clock + g->beat_ns)
            g->stand_at = g->clock + g->beat_ns + draw_ns(g, g->beat_ns);
        g->has_yielded = true;
        return;
    }
    g->patience_ns = g->patience_ns == 0 ? 2 * g->beat_ns : 2 * g->patience_ns;
    if (g->patience_ns > g->tuning.election_timeout_ns)
        g->patience_ns = g->tuning.election_timeout_ns;
    g->stand_at = g->clock + g->patience_ns + draw_ns(g, g->patience_ns);
}

static void end_reign(struct group *g)
{
    g->reign = 0;
    group_requests_fail(g);
}

void group_lead_on_role(struct group *g, bool is_elected)
{
    end_reign(g);
    g->is_elected = is_elected;
    g->is_leaving = false;
    g->nonce = group_draw_id(g);
    g->first_index = group_log_last(g) + 1;
    g->roster_changed_at = g->now;
    g->leader.address[0] = '\0';
    g->patience_ns = 0;
    g->hello_at = g->clock;
    g->stand_at = g->clock + g->tuning.election_timeout_ns;
    for (size_t i = 0; i < g->peer_count; i++) {
        g->peers[i]->match = g->peers[i]->cut = g->peers[i]->sent_index = 0;
        g->peers[i]->promised_at = NEVER;
    }
    g->old_commits[0] = g->old_commits[1] = 0;
    if (is_elected) {
        g->is_removed = false;
        g->wanted_index = 0;
        group_fetch_stop(g);
    }
}

void group_lead_leave(struct group *g)
{
    if (!g->is_elected || g->is_leaving || group_count_voters(g, NULL, NULL) == 1)
        return;
    end_reign(g);
    g->is_leaving = true;
    g->leave_until = g->clock + g->tuning.election_timeout_ns;
    g->hand_at = g->clock;
}

// Whether members of the previous release must not get the lead. Once a majority was upgraded, the
// state may be migrated, and they would exit. Until then they have to lead.
static bool skips_older_heirs(const struct group *g)
{
    size_t upgraded = 0;
    bool has_heir = false;
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct peer *peer = group_seat_peer(g, &g->roster.seats[i]);
        bool is_upgraded =
            peer != NULL ? peer->said.protocol >= g->protocol : g->roster.seats[i].id == g->id;
        if (g->roster.seats[i].role != GROUP_VOTER || !is_upgraded)
            continue;
        upgraded++;
        has_heir |= peer != NULL && group_peer_is_near(g, peer);
    }
    return has_heir && upgraded > group_count_voters(g, NULL, NULL) / 2;
}

// Asks the voter that has the whole log, and has answered last, to take over.
static void hand_over(struct group *g)
{
    const struct peer *heir = NULL;
    uint64_t protocol_min = skips_older_heirs(g) ? g->protocol : 0;
    for (size_t i = 0; i < g->roster.count; i++) {
        const struct peer *peer = group_seat_peer(g, &g->roster.seats[i]);
        if (peer != NULL && g->roster.seats[i].role == GROUP_VOTER &&
            peer->match == group_log_last(g) && peer->said.protocol >= protocol_min &&
            (heir == NULL || peer->promised_at > heir->promised_at))
            heir = peer;
    }
    if (heir == NULL)
        return;
    struct message message = {.type = MESSAGE_TAKE_OVER,
                              .vote = {.last_index = group_log_last(g), .last_term = g->term}};
    group_send(g, heir->address, &message, 0);
    g->hand_at = g->clock + g->beat_ns;
}

static void run_leader(struct group *g, bool is_beat)
{
    if (g->writes_done < g->writes_started && !g->is_leaving &&
        g->clock - g->write_started_at > STUCK_DISK_TIMEOUTS * g->tuning.election_timeout_ns)
        group_lead_leave(g);
    if (g->is_leaving && g->clock >= g->leave_until)
        group_engine_restart(g);
    else if (g->is_leaving && g->clock >= g->hand_at)
        hand_over(g);
    if (is_beat && g->is_elected)
        group_engine_beat(g);
}

static void stand(struct group *g)
{
    g->stand_at = g->clock + g->beat_ns + draw_ns(g, g->beat_ns);
    g->has_yielded = false;
    size_t near, voters = group_count_voters(g, NULL, &near);
    // A member whose disk hangs would be of no use, and an election waits for its own vote.
    if (group_is_voter(g) && near > voters / 2 && g->writes_done >= g->vote_write &&
        g->writes_done >= g->log_write && g->clock >= g->promise_end &&
        g->clock >= g->claimed_until && group_trust_prepare_election(g))
        group_engine_stand(g);
}

int64_t group_lead_run(struct group *g)
{
    bool is_beat = g->clock >= g->beat_at;
    if (is_beat)
        g->beat_at = g->clock + g->beat_ns;
    if (g->leader.address[0] != '\0' && (g->clock >= g->leader.until || g->leader.term < g->term)) {
        g->leader.address[0] = '\0';
        g->hello_at = g->clock;
    }
    if (g->is_elected)
        run_leader(g, is_beat);
    else if (g->group_id == 0)
        group_members_found(g);
    else if (g->clock >= g->stand_at)
        stand(g);
    if (g->clock >= g->hello_at || (is_beat && g->is_elected))
        greet_all(g);
    bool may_stand = !g->is_elected && g->group_id != 0;
    return may_stand && g->stand_at < g->beat_at ? g->stand_at : g->beat_at;
}

// Calls on_leader. One reign never follows another of this member without a call between them.
void group_lead_tell(struct group *g)
{
    if (g->is_told_self && g->reign == 0) {
        g->is_told_self = false;
        g->told_term = 0;
        g->effects.on_leader(g->ctx, NULL);
    }
    if (g->reign == 0 && g->applied >= g->first_index && g->doubt_index == 0 &&
        holds_lease(g, g->now)) {
        g->is_cold = false;
        g->reign = g->told_term = g->term;
        g->is_told_self = true;
        greet_all(g);
        g->effects.on_leader(
            g->ctx, &(struct group_leader){g->address, g->info.data, g->info.size, g->term, true});
    }
    uint64_t term = g->leader.address[0] != '\0' ? g->leader.term : 0;
    if (g->is_told_self || term == g->told_term)
        return;
    g->told_term = term;
    struct group_leader leader = {g->leader.address, g->leader.info.data, g->leader.info.size, term,
                                  false};
    g->effects.on_leader(g->ctx, term != 0 ? &leader : NULL);
}
