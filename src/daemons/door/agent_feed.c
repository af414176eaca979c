// SPDX-License-Identifier: Apache-2.0
//
// Takes the leader and the roster from the node's agent (membership/roster_feed.h). Meanwhile the
// door has no connection to a master. It asks the masters by itself whenever the agent is absent or
// silent, says that it cannot help, or has a roster that the door does not take.
//
// The agent's word may be stale. So the door takes only a newer roster from it, and only from a
// leader that the door's own roster lists.

#include <openssl/crypto.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "door/internal.h"
#include "membership/roster_feed.h"
#include "net/link.h"
#include "wire/json_tree.h"
#include "wire/wire.h"

#define SILENCE_NS (3 * FEED_STATUS_NS)

struct agent_feed {
    struct door *door;
    struct link *link;
    struct roster *roster; // The agent has sent this roster last. It may be NULL.
    struct timer silence;
};

// Returns true if the door has the agent's roster afterwards.
static bool adopt_roster(struct agent_feed *feed, const char *leader_key)
{
    struct door *door = feed->door;
    if (feed->roster == NULL || roster_find_master(door->roster, leader_key) == NULL)
        return false;
    const Meseta__Roster__Roster *got = roster_message(feed->roster);
    const Meseta__Roster__Roster *own = roster_message(door->roster);
    if (got->version <= own->version)
        return wire_is_equal(&got->base, &own->base);
    AUTO_FREE char *text = roster_encode(feed->roster);
    struct roster *copy;
    return roster_parse(text, strlen(text), &copy, NULL) == 0 &&
           door_take_roster(door, copy, text, NULL) == 0;
}

static void take_status(struct agent_feed *feed, const char *text, size_t size)
{
    struct door *door = feed->door;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *status = NULL;
    struct address leader;
    bool is_valid = !door->is_removed && json_tree_read(arena, text, size, &status, NULL) == 0;
    env_timeout_set(door->env, &feed->silence, SILENCE_NS);
    if (is_valid && json_tree_has(status, "obstacle")) {
        door_rely_on_agent(door, true);
        follower_note_failure(door->follower, json_tree_text(status, "obstacle"));
    } else if (is_valid && adopt_roster(feed, json_tree_text(status, "key")) &&
               address_parse(json_tree_text(status, "leader"), ADDRESS_PORT_MASTER, &leader,
                             NULL) == 0) {
        door_rely_on_agent(door, true);
        door_note_leader(door, &leader);
        follower_note_success(door->follower);
    } else {
        door_rely_on_agent(door, false);
    }
}

static void on_frame(void *ctx, struct link *, uint32_t channel, const void *data, size_t size)
{
    struct agent_feed *feed = ctx;
    if (channel == FEED_STATUS_CHANNEL) {
        take_status(feed, data, size);
    } else if (channel == ROSTER_CHANNEL) {
        feed->roster = roster_free(feed->roster);
        (void)roster_parse(data, size, &feed->roster, NULL);
    }
}

static void on_silence(struct timer *timer, struct instant)
{
    door_rely_on_agent(CONTAINER_OF(timer, struct agent_feed, silence)->door, false);
}

static void on_close(void *ctx, struct link *, const struct error *)
{
    struct door *door = ((struct agent_feed *)ctx)->door;
    agent_feed_free(TAKE_PTR(door->feed));
    door_rely_on_agent(door, false);
}

// Whether the caller is the node's agent. It must show a hash of the node's key, which root in a
// container with only the socket cannot. Such a caller could also write the roster's file.
bool agent_feed_is_agent(const struct door *door, const struct http_request *r, uid_t uid)
{
    char proof[PKI_FINGERPRINT_SIZE];
    const char *shown = http_get_header(r, FEED_PROOF_HEADER);
    pki_hash_secret(door->keys[MEMBER_KIND_AGENT], proof);
    return (uid == 0 || uid == geteuid()) && shown != NULL && strlen(shown) == strlen(proof) &&
           CRYPTO_memcmp(shown, proof, strlen(proof)) == 0;
}

void agent_feed_accept(struct door *door, struct http_request *r, uid_t uid)
{
    static const struct link_callbacks callbacks = {.on_frame = on_frame, .on_close = on_close};
    if (!agent_feed_is_agent(door, r, uid)) {
        http_respond_text(r, 403, "Only this node's agent may open a link to mesos-door\n");
        return;
    }
    // A standby gets its roster from its door, which therefore depends on no agent.
    if (door->machine.kind == MEMBER_KIND_MASTER || door->feed != NULL) {
        http_respond_text(r, 409, "This mesos-door belongs to a master, or has a link already\n");
        return;
    }
    AUTO_FREE struct agent_feed *feed = mem_zalloc(sizeof(*feed));
    feed->door = door;
    feed->silence.run = on_silence;
    feed->link = link_accept(door->env, r, &callbacks, feed);
    if (feed->link != NULL)
        door->feed = TAKE_PTR(feed);
}

void agent_feed_free(struct agent_feed *feed)
{
    if (feed == NULL)
        return;
    env_timer_cancel(feed->door->env, &feed->silence);
    link_free(feed->link);
    roster_free(feed->roster);
    mem_free(feed);
}
