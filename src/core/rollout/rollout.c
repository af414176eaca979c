// SPDX-License-Identifier: Apache-2.0

#include "rollout/rollout.h"

#include <string.h>

#include "base/buf.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "rollout/retired.h"
#include "wire/wire.h"

// The values of the daemons of one kind, on one node or on all others.
struct target {
    const Meseta__Settings__Values *values, *with_retired;
    uint64_t digest, digest_with_retired;
    bool has_trial;
};

struct turn {
    int64_t deadline; // monotonic
    uint64_t revision;
    bool has_trial;
};

struct kind {
    struct target common;
    struct map targets; // node -> struct target, for the nodes that have settings of their own
    struct map turns;   // node -> struct turn
    struct list open;   // the peers that may need a turn, or have a note
    struct list settled;
    size_t peer_count;
    char *forced_node; // NULL: there is none
    uint64_t forced_revision;
};

struct rollout {
    void (*store)(void *ctx, const Meseta__Settings__Stored *stored);
    void *ctx;
    struct arena *arena; // holds the record and the targets
    const Meseta__Settings__Stored *stored;
    struct kind kinds[SETTINGS_DAEMON_COUNT];
};

// ---- the record ----

static struct target make_target(struct rollout *r, enum settings_daemon daemon, const char *node)
{
    const Meseta__Settings__Values *values =
        settings_values(r->arena, r->stored, daemon, node, true);
    const Meseta__Settings__Values *with_retired = settings_add_retired(r->arena, daemon, values);
    return (struct target){values, with_retired, settings_digest(values),
                           settings_digest(with_retired),
                           settings_has_trial(r->stored, daemon, node)};
}

// Nobody restarts only to gain or lose the retired settings.
static bool has_values(const struct rollout_peer *peer, const struct target *target)
{
    return peer->digest == target->digest || peer->digest == target->digest_with_retired;
}

static const struct target *find_target(const struct kind *kind, const char *node)
{
    const struct target *own = map_get(&kind->targets, node);
    return own != NULL ? own : &kind->common;
}

static void move_peer(struct list *list, struct rollout_peer *peer)
{
    list_remove(&peer->link);
    list_append(list, &peer->link);
}

void rollout_set_stored(struct rollout *r, const Meseta__Settings__Stored *stored)
{
    struct arena *former = r->arena;
    r->arena = arena_new(0, 0);
    r->stored = WIRE_COPY(r->arena, Meseta__Settings__Stored, stored);
    arena_free(former);
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT; daemon++) {
        struct kind *kind = &r->kinds[daemon];
        kind->common = make_target(r, daemon, NULL);
        map_clear(&kind->targets);
        for (size_t i = 0; i < r->stored->n_settings; i++) {
            const Meseta__Settings__Setting *one = r->stored->settings[i];
            if (one->node == NULL || settings_find_daemon(one->daemon) != (int)daemon ||
                map_has(&kind->targets, one->node))
                continue;
            const struct target target = make_target(r, daemon, one->node);
            map_put(&kind->targets, one->node, arena_dup(r->arena, &target, sizeof(target)));
        }
        LIST_FOREACH (&kind->settled, struct rollout_peer, link, peer)
            if (!has_values(peer, find_target(kind, peer->node)))
                move_peer(&kind->open, peer);
    }
}

const Meseta__Settings__Stored *rollout_stored(const struct rollout *r)
{
    return r->stored;
}

void rollout_force_node(struct rollout *r, enum settings_daemon daemon, const char *node)
{
    struct kind *kind = &r->kinds[daemon];
    mem_free(kind->forced_node);
    kind->forced_node = mem_strdup(node);
    kind->forced_revision = kind->common.values->revision;
}

static void confirm(struct rollout *r, const struct rollout_peer *peer)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__Settings__Stored *stored = WIRE_COPY(arena, Meseta__Settings__Stored, r->stored);
    if (settings_confirm(stored, peer->daemon, peer->node,
                         peer->note != NULL ? peer->note->local : NULL))
        r->store(r->ctx, stored);
}

static void take_back(struct rollout *r, enum settings_daemon daemon, const char *node,
                      const char *why, struct instant now)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__Settings__Stored *stored = WIRE_COPY(arena, Meseta__Settings__Stored, r->stored);
    settings_take_back(arena, stored, daemon, node, why, now.wall / NS_PER_MS);
    r->store(r->ctx, stored);
}

// ---- reports ----

static enum rollout_state find_state(const struct kind *kind, const struct rollout_peer *peer)
{
    const struct target *target = find_target(kind, peer->node);
    const struct rollout_note *note = peer->note;
    if (map_has(&kind->turns, peer->node))
        return ROLLOUT_RESTARTING;
    if (peer->lacks_turn && target->has_trial)
        return ROLLOUT_PENDING;
    if (has_values(peer, target))
        return ROLLOUT_APPLIED;
    if (note == NULL || note->revision != target->values->revision)
        return ROLLOUT_PENDING;
    if (note->obstacle != NULL)
        return ROLLOUT_WAITING;
    return note->failure != NULL ? ROLLOUT_FAILED : ROLLOUT_PENDING;
}

static void drop_note(struct rollout_peer *peer)
{
    if (peer->note == NULL)
        return;
    mem_free(peer->note->local);
    mem_free(peer->note->failure);
    mem_free(peer->note->obstacle);
    mem_free(TAKE_PTR(peer->note));
}

static char *copy_cut(const char *text)
{
    if (text == NULL)
        return NULL;
    return mem_strndup(text, utf8_whole_size(text, strnlen(text, ROLLOUT_NOTE_SIZE_MAX)));
}

// Notes which settings the peer overrides. Only known names count, which bounds the list's size.
static void take_note(struct rollout_peer *peer, const Meseta__Settings__Report *report,
                      const Meseta__Settings__Values *values)
{
    AUTO_BUF struct buf local = BUF_INIT;
    for (size_t i = 0; i < values->n_values; i++) {
        size_t k = 0;
        while (k < report->n_local && strcmp(report->local[k], values->values[i]->name) != 0)
            k++;
        if (k < report->n_local)
            buf_printf(&local, "%s%s", local.size > 0 ? ", " : "", report->local[k]);
    }
    drop_note(peer);
    if (local.size == 0 && report->failure == NULL && report->obstacle == NULL)
        return;
    const struct rollout_note note = {mem_strdup(local.data), copy_cut(report->failure),
                                      copy_cut(report->obstacle), report->revision};
    peer->note = mem_dup(&note, sizeof(note));
}

void rollout_take_report(struct rollout *r, struct rollout_peer *peer, enum settings_daemon daemon,
                         const Meseta__Settings__Report *report, struct instant now)
{
    struct kind *kind = &r->kinds[daemon];
    const struct target *target = find_target(kind, peer->node);
    rollout_forget(r, peer);
    peer->daemon = daemon;
    peer->digest = report->digest;
    peer->leads = report->leads;
    take_note(peer, report, target->values);
    kind->peer_count++;
    AUTO_FREE struct turn *turn = map_remove(&kind->turns, peer->node);
    peer->lacks_turn = peer->owes_report = false;
    enum rollout_state state = find_state(kind, peer);
    // Only an agent needs a turn. A master or service is trusted, and its turn may end the leader.
    if (daemon == SETTINGS_AGENT && target->has_trial && (turn == NULL || !turn->has_trial) &&
        (state == ROLLOUT_APPLIED || state == ROLLOUT_FAILED)) {
        peer->lacks_turn = true;
        state = ROLLOUT_PENDING;
    }
    list_append(state == ROLLOUT_APPLIED && peer->note == NULL ? &kind->settled : &kind->open,
                &peer->link);
    if (target->has_trial && state == ROLLOUT_APPLIED)
        confirm(r, peer);
    else if (target->has_trial && state == ROLLOUT_FAILED)
        take_back(r, daemon, peer->node, peer->note->failure, now);
}

void rollout_forget(struct rollout *r, struct rollout_peer *peer)
{
    if (peer->link.next == NULL)
        return;
    list_remove(&peer->link);
    peer->link = (struct list){0};
    r->kinds[peer->daemon].peer_count--;
    drop_note(peer);
}

// ---- turns ----

static void end_overdue_turns(struct rollout *r, enum settings_daemon daemon, struct instant now)
{
    struct kind *kind = &r->kinds[daemon];
    MAP_FOREACH (&kind->turns, entry) {
        if (((struct turn *)entry->value)->deadline > now.mono)
            continue;
        AUTO_FREE char *node = mem_strdup(entry->key);
        AUTO_FREE struct turn *turn = map_remove(&kind->turns, node);
        const struct target *target = find_target(kind, node);
        if (target->has_trial && target->values->revision == turn->revision)
            take_back(r, daemon, node, "It has not come back within three minutes", now);
    }
}

static void begin_turn(struct kind *kind, struct rollout_peer *peer, struct instant now)
{
    const struct target *target = find_target(kind, peer->node);
    const struct turn turn = {now.mono + ROLLOUT_TURN_NS, target->values->revision,
                              target->has_trial};
    map_put(&kind->turns, peer->node, mem_dup(&turn, sizeof(turn)));
    Meseta__Settings__Values values = peer->is_older ? *target->with_retired : *target->values;
    values.has_is_confirmed = values.is_confirmed = !target->has_trial;
    if (text_is_equal(kind->forced_node, peer->node) && kind->forced_revision == values.revision)
        values.has_is_forced = values.is_forced = true;
    peer->owes_report = true;
    peer->send(peer, &values);
}

static bool has_trial_turn(const struct kind *kind)
{
    MAP_FOREACH (&kind->turns, entry)
        if (((const struct turn *)entry->value)->has_trial)
            return true;
    return false;
}

enum { RANK_ON_MASTER, RANK_PLAIN, RANK_LEADER, RANK_DOUBTFUL, RANK_COUNT };

// Ranks the peers; the lowest goes first. A daemon that has failed before goes late, since it may
// fail again for its own reasons, and would roll a good trial back.
static int rank_of(const struct rollout_peer *peer)
{
    if (peer->lacks_turn || (peer->note != NULL && peer->note->failure != NULL))
        return RANK_DOUBTFUL;
    return peer->leads ? RANK_LEADER : peer->is_on_master ? RANK_ON_MASTER : RANK_PLAIN;
}

// Returns how many daemons restart at once: a tenth of the agents, or one master or service.
static size_t find_batch_size(const struct kind *kind, enum settings_daemon daemon)
{
    size_t size = daemon == SETTINGS_AGENT ? kind->peer_count / 10 : 1;
    return size < 1 ? 1 : size > ROLLOUT_BATCH_MAX ? ROLLOUT_BATCH_MAX : size;
}

// Begins the turns of the peers of one rank. Returns whether such a peer still waits for its turn.
static bool begin_turns(struct kind *kind, size_t batch_size, int rank, struct instant now)
{
    bool is_trying = has_trial_turn(kind), is_left = false;
    LIST_FOREACH (&kind->open, struct rollout_peer, link, peer) {
        if (peer->owes_report || rank_of(peer) != rank || find_state(kind, peer) != ROLLOUT_PENDING)
            continue;
        if (kind->turns.count >= batch_size)
            return true;
        bool has_trial = find_target(kind, peer->node)->has_trial;
        if (has_trial && is_trying) {
            is_left = true;
            continue;
        }
        is_trying |= has_trial;
        begin_turn(kind, peer, now);
    }
    return is_left;
}

void rollout_step(struct rollout *r, struct instant now)
{
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT; daemon++)
        end_overdue_turns(r, daemon, now);
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT; daemon++) {
        struct kind *kind = &r->kinds[daemon];
        size_t batch_size = find_batch_size(kind, daemon);
        for (int rank = 0; rank < RANK_COUNT && !begin_turns(kind, batch_size, rank, now); rank++)
            continue;
        if (kind->turns.count > 0)
            return;
    }
}

// ---- looking ----

const char *rollout_state_name(enum rollout_state state)
{
    static const char *const names[] = {"applied", "pending", "restarting", "waiting", "failed"};
    return names[state];
}

void rollout_walk(const struct rollout *r, bool is_all,
                  void (*visit)(void *ctx, const struct rollout_status *status), void *ctx)
{
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT; daemon++) {
        const struct kind *kind = &r->kinds[daemon];
        MAP_FOREACH (&kind->turns, entry)
            visit(ctx, &(struct rollout_status){daemon, entry->key, .state = ROLLOUT_RESTARTING});
        const struct list *const lists[] = {&kind->open, &kind->settled};
        for (size_t i = 0; i < (is_all ? 2U : 1U); i++) {
            LIST_FOREACH (lists[i], struct rollout_peer, link, peer) {
                struct rollout_status status = {daemon, peer->node,
                                                .state = find_state(kind, peer)};
                if (peer->note != NULL) {
                    status.local = peer->note->local;
                    status.why = status.state == ROLLOUT_FAILED    ? peer->note->failure
                                 : status.state == ROLLOUT_WAITING ? peer->note->obstacle
                                                                   : NULL;
                }
                if (status.state != ROLLOUT_RESTARTING)
                    visit(ctx, &status);
            }
        }
    }
}

// ---- life ----

struct rollout *rollout_new(void (*store)(void *ctx, const Meseta__Settings__Stored *stored),
                            void *ctx)
{
    static const Meseta__Settings__Stored empty = MESETA__SETTINGS__STORED__INIT;
    struct rollout *r = mem_zalloc(sizeof(*r));
    r->store = store;
    r->ctx = ctx;
    for (size_t i = 0; i < SETTINGS_DAEMON_COUNT; i++) {
        list_init(&r->kinds[i].open);
        list_init(&r->kinds[i].settled);
    }
    rollout_set_stored(r, &empty);
    return r;
}

struct rollout *rollout_free(struct rollout *r)
{
    for (size_t i = 0; r != NULL && i < SETTINGS_DAEMON_COUNT; i++) {
        struct kind *kind = &r->kinds[i];
        LIST_FOREACH (&kind->open, struct rollout_peer, link, peer)
            rollout_forget(r, peer);
        LIST_FOREACH (&kind->settled, struct rollout_peer, link, peer)
            rollout_forget(r, peer);
        MAP_FOREACH (&kind->turns, entry)
            mem_free(entry->value);
        map_free(&kind->turns);
        map_free(&kind->targets);
        mem_free(kind->forced_node);
    }
    if (r != NULL)
        arena_free(r->arena);
    mem_free(r);
    return NULL;
}
