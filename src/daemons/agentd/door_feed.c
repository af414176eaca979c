// SPDX-License-Identifier: Apache-2.0
//
// Tells the node's door who leads, and passes the leader's roster on (membership/roster_feed.h).
// The door then needs no connection to a master. A thread connects, since the directory's disk may
// hang. If the door is down, that thread saves the roster in its place, so that a revoked login
// ends at all daemons of the node.

#include <string.h>
#include <sys/socket.h>

#include "agentd/daemon.h"
#include "base/fd.h"
#include "base/mem.h"
#include "membership/door_pass.h"
#include "membership/membership.h"
#include "membership/roster_feed.h"
#include "net/link.h"
#include "net/transport.h"

#define RETRY_NS NS_PER_S
// The door of a master refuses the feed.
#define REFUSED_RETRY_NS (10 * NS_PER_S)

struct attempt {
    struct env_work work;
    struct door_feed *feed;
    char *directory;
    char *roster; // the leader's, unless an earlier attempt has saved it; else NULL
    uint64_t serial;
    bool has_saved;
    char proof[PKI_FINGERPRINT_SIZE];
    int fd; // -1: the attempt has failed
};

struct door_feed {
    struct env *env;
    const struct agent_link *source;
    struct attempt *attempt; // NULL: no thread is connecting
    struct link *link;
    bool is_open;
    uint64_t sent_serial; // The door has got this roster.
    uint64_t done_serial; // This roster needs no saving.
    struct timer timer;   // It sends the status, or connects.
};

void door_feed_update(struct door_feed *feed)
{
    if (feed == NULL || !feed->is_open)
        return;
    env_timer_set(feed->env, &feed->timer, FEED_STATUS_NS);
    uint64_t serial;
    const char *roster = agent_link_roster(feed->source, &serial);
    if (roster != NULL && serial != feed->sent_serial) {
        link_send(feed->link, ROSTER_CHANNEL, roster, strlen(roster));
        feed->sent_serial = serial;
    }
    AUTO_BUF struct buf status = BUF_INIT;
    agent_link_put_status(feed->source, &status);
    link_send(feed->link, FEED_STATUS_CHANNEL, status.data, status.size);
}

static void on_open(void *ctx, struct link *)
{
    struct door_feed *feed = ctx;
    feed->is_open = true;
    feed->sent_serial = 0;
    door_feed_update(feed);
}

static void on_close(void *ctx, struct link *link, const struct error *)
{
    struct door_feed *feed = ctx;
    env_timer_set(feed->env, &feed->timer, link_refusal(link) != 0 ? REFUSED_RETRY_NS : RETRY_NS);
    feed->link = link_free(link);
    feed->is_open = false;
}

// Leaves a change of the masters to the door, since `mesos cluster` may have stopped it for that.
// Returns whether the roster needs no further attempt.
static bool save_roster(const char *directory, const char *text)
{
    struct roster *own = NULL, *leaders = NULL;
    AUTO_CLOSE int lock = -1;
    bool is_done = false;
    if (roster_parse(text, strlen(text), &leaders, NULL) == 0 &&
        membership_lock(directory, &lock, NULL) == 0 &&
        membership_read_roster(directory, &own, NULL) == 0) {
        AUTO_FREE char *own_masters = membership_list_masters(own);
        AUTO_FREE char *masters = membership_list_masters(leaders);
        is_done = roster_message(leaders)->version <= roster_message(own)->version ||
                  strcmp(masters, own_masters) != 0 ||
                  membership_write_roster(directory, leaders, NULL) == 0;
    }
    roster_free(own);
    roster_free(leaders);
    return is_done;
}

static void run_attempt(struct env_work *work)
{
    struct attempt *attempt = CONTAINER_OF(work, struct attempt, work);
    AUTO_FREE char *key = NULL;
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || door_connect(attempt->directory, fd) < 0) {
        attempt->has_saved =
            attempt->roster != NULL && save_roster(attempt->directory, attempt->roster);
        return;
    }
    if (membership_read_pem(attempt->directory, MEMBER_KIND_AGENT, MEMBERSHIP_KEY, &key, NULL) < 0)
        return;
    pki_hash_secret(key, attempt->proof);
    attempt->fd = TAKE_FD(fd);
}

static void drop_attempt(struct env_work *work)
{
    struct attempt *attempt = CONTAINER_OF(work, struct attempt, work);
    fd_close_at(&attempt->fd);
    mem_free(attempt->directory);
    mem_free(attempt->roster);
    mem_free(attempt);
}

static void on_attempted(struct env_work *work)
{
    static const struct link_callbacks callbacks = {.on_open = on_open, .on_close = on_close};
    struct attempt *attempt = CONTAINER_OF(work, struct attempt, work);
    struct door_feed *feed = attempt->feed;
    struct transport *transport =
        attempt->fd >= 0 ? transport_adopt(feed->env, TAKE_FD(attempt->fd)) : NULL;
    feed->attempt = NULL;
    if (attempt->has_saved)
        feed->done_serial = attempt->serial;
    if (transport != NULL) {
        feed->link = link_connect_over(feed->env, transport, "localhost", &callbacks, feed);
        link_add_header(feed->link, FEED_PROOF_HEADER, attempt->proof);
    } else {
        env_timer_set(feed->env, &feed->timer, RETRY_NS);
    }
    drop_attempt(work);
}

static void on_timer(struct timer *timer, struct instant)
{
    struct door_feed *feed = CONTAINER_OF(timer, struct door_feed, timer);
    if (feed->is_open) {
        door_feed_update(feed);
        return;
    }
    uint64_t serial;
    const char *roster = agent_link_roster(feed->source, &serial);
    feed->attempt = mem_alloc(sizeof(*feed->attempt));
    *feed->attempt = (struct attempt){
        .work = {.run = run_attempt, .done = on_attempted, .drop = drop_attempt},
        .feed = feed,
        .directory = mem_strdup(membership_folder()),
        .roster = serial != feed->done_serial ? mem_strdup(roster) : NULL,
        .serial = serial,
        .fd = -1,
    };
    env_work_start(feed->env, ENV_POOL_FILES, &feed->attempt->work);
}

struct door_feed *door_feed_new(struct env *env, const struct agent_link *link)
{
    if (membership_folder() == NULL)
        return NULL;
    struct door_feed *feed = mem_zalloc(sizeof(*feed));
    feed->env = env;
    feed->source = link;
    feed->timer.run = on_timer;
    env_timer_set(env, &feed->timer, 0);
    return feed;
}

void door_feed_free(struct door_feed *feed)
{
    if (feed == NULL)
        return;
    env_timer_cancel(feed->env, &feed->timer);
    if (feed->attempt != NULL)
        env_work_forget(&feed->attempt->work);
    link_free(feed->link);
    mem_free(feed);
}
