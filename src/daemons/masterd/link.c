// SPDX-License-Identifier: Apache-2.0
//
// The master's end of the agent link. One connection may carry many agents, each on a channel of
// its own; the record of a channel is made when an agent registers on it.
//
// A frame without a payload closes its channel, in either direction. When the core drops an agent,
// its connection is closed if no other agent uses it. Otherwise such a frame tells the agent to
// register again. Its other pending messages are dropped.
//
// The acknowledgement of an end lets an agent forget the task. So it is held until the task's row
// would outlast a kill (usage/ended.h), and the channel's later messages wait behind it.

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/shared_bytes.h"
#include "base/text.h"
#include "master/labels.h"
#include "master/troubles.h"
#include "masterd/access/secure.h"
#include "masterd/guarded_ports.h"
#include "masterd/move/old_agents.h"
#include "masterd/troubles/troubles.h"
#include "masterd/usage/ended.h"
#include "membership/membership.h"
#include "membership/roster_feed.h"
#include "net/http_origin.h"
#include "net/link.h"
#include "net/protocol.h"
#include "replica/follow/master_list.h"
#include "rollout/rollout.h"
#include "wire/raw.h"
#include "wire/wire.h"

// Far more agents than any machine puts behind one connection.
enum { CHANNEL_COUNT_MAX = 256 * 1024 };

// Channels below this number, normally all, are kept in an array. The others are in a map.
enum { NEAR_MAX = 4096 };

// A FrameworkInfo of this size or more is not copied into each message that has it.
enum { SHARED_SIZE_MIN = 16 * 1024 };

struct agent_link {
    struct master_server *server;
    struct link *net;
    struct list link; // server->links
    uint64_t age;     // master_number_link
    const struct principal *who;
    const char *machine; // in a secure cluster: that of its certificate; else NULL
    bool is_too_old;     // its agents are refused
    struct membership_follower follower;
    struct roster_subscriber subscriber;
    struct rollout_peer settings;
    struct timer cut;            // once its machine is removed
    struct agent_channel **near; // by number
    uint32_t near_size;
    uint32_t channel_count; // all
    struct map far;         // channel_key -> struct agent_channel
};

struct agent_channel {
    struct master_channel base;
    struct agent_link *owner;
    uint32_t number;
    struct list held; // held_frame.in_channel
};

// Its payload is `head`, `shared` and `tail` in a row.
struct held_frame {
    struct list in_server, in_channel;
    struct agent_channel *channel;
    uint64_t row_count; // it waits until so many rows are kept
    struct buf head;
    struct shared_bytes *shared; // NULL: it has only the tail
    size_t tail_size;
    char tail[];
};

// Encodes the number as a map key, six bits per character.
static const char *channel_key(char text[16], uint32_t number)
{
    size_t size = 0;
    do {
        text[size++] = (char)('0' + (number & 63));
        number >>= 6;
    } while (number != 0);
    text[size] = '\0';
    return text;
}

static struct agent_channel *channel_find(const struct agent_link *l, uint32_t number)
{
    if (number < NEAR_MAX)
        return number < l->near_size ? l->near[number] : NULL;
    char key[16];
    return map_get(&l->far, channel_key(key, number));
}

static void channel_put(struct agent_link *l, struct agent_channel *c)
{
    l->channel_count++;
    if (c->number >= NEAR_MAX) {
        char key[16];
        map_put(&l->far, channel_key(key, c->number), c);
        return;
    }
    if (c->number >= l->near_size) {
        uint32_t size = c->number < 2 ? 2 : 2 * c->number;
        l->near = mem_realloc_array(l->near, size, sizeof(l->near[0]));
        memset(l->near + l->near_size, 0, (size - l->near_size) * sizeof(l->near[0]));
        l->near_size = size;
    }
    l->near[c->number] = c;
}

// Calls `visit` with each channel that there is.
static void visit_channels(struct agent_link *l, void (*visit)(struct agent_channel *c))
{
    for (uint32_t i = 0; i < l->near_size; i++)
        if (l->near[i] != NULL)
            visit(l->near[i]);
    MAP_FOREACH (&l->far, entry)
        visit(entry->value);
}

// ---- frames that are held ----

static void frame_free(struct held_frame *f)
{
    list_remove(&f->in_server);
    list_remove(&f->in_channel);
    buf_free(&f->head);
    if (f->shared != NULL)
        shared_bytes_drop(f->shared);
    mem_free(f);
}

static void frame_release(struct held_frame *f)
{
    const struct agent_channel *c = f->channel;
    if (f->shared != NULL)
        link_send_shared(c->owner->net, c->number, &f->head, f->shared, f->tail, f->tail_size);
    else
        link_send(c->owner->net, c->number, f->tail, f->tail_size);
    frame_free(f);
}

// `head` and `shared` are both NULL, or neither is.
static int frame_hold(struct agent_channel *c, const struct buf *head, struct shared_bytes *shared,
                      const void *tail, size_t tail_size)
{
    struct master_server *server = c->owner->server;
    if (tail_size + (shared != NULL ? head->size + shared->size : 0) > LINK_FRAME_SIZE_MAX)
        return -EMSGSIZE;
    struct held_frame *f = mem_alloc(sizeof(*f) + tail_size);
    *f = (struct held_frame){
        .channel = c, .row_count = master_ended_count_added(server), .tail_size = tail_size};
    memcpy(f->tail, tail, tail_size);
    if (shared != NULL) {
        buf_append(&f->head, head->data, head->size);
        f->shared = shared_bytes_hold(shared);
    }
    list_append(&server->held_frames, &f->in_server);
    list_append(&c->held, &f->in_channel);
    return 0;
}

void master_link_release(void *ctx)
{
    struct master_server *server = ctx;
    uint64_t kept = master_ended_count_kept(server);
    LIST_FOREACH (&server->held_frames, struct held_frame, in_server, f) {
        if (f->row_count > kept)
            break;
        frame_release(f);
    }
}

static bool must_hold(const struct agent_channel *c, const Meseta__Link__ToAgent *message)
{
    const struct master_server *server = c->owner->server;
    if (!list_is_empty(&c->held))
        return true;
    if (message->acknowledge == NULL)
        return false;
    if (master_ended_count_kept(server) == master_ended_count_added(server))
        return false;
    // The core has let go of a task before it acknowledges its end.
    const struct framework *f =
        map_get(&server->core->frameworks, message->acknowledge->framework_id->value);
    return f == NULL || !map_has(&f->tasks, message->acknowledge->task_id->value);
}

// ---- channels ----

static void channel_free(struct agent_channel *c)
{
    LIST_FOREACH (&c->held, struct held_frame, in_channel, f)
        frame_free(f);
    mem_free(c);
}

static void link_drop(struct agent_link *l)
{
    membership_unfollow(&l->follower);
    list_remove(&l->subscriber.link);
    master_settings_forget(l->server, &l->settings);
    env_timer_cancel(l->server->env, &l->cut);
    visit_channels(l, channel_free);
    mem_free(l->near);
    map_free(&l->far);
    list_remove(&l->link);
    mem_free(l);
}

// The message's FrameworkInfo, or NULL. It is the first field of each body that has one.
static Mesos__V1__FrameworkInfo *find_framework_info(const Meseta__Link__ToAgent *m)
{
    return m->run_task != NULL           ? m->run_task->framework_info
           : m->run_task_group != NULL   ? m->run_task_group->framework_info
           : m->update_framework != NULL ? m->update_framework->framework_info
                                         : NULL;
}

// Encodes the message with an empty FrameworkInfo, and sends the shared bytes in its place. Without
// this, each queued launch would hold a copy of up to 4 MiB.
static int send_sharing(struct agent_channel *c, const Meseta__Link__ToAgent *message,
                        Mesos__V1__FrameworkInfo *info, struct shared_bytes *packed)
{
    enum { BYTES = PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED, INFO_TAG = 1 << 3 | BYTES };
    ProtobufCMessageUnknownField *pin = info->base.unknown_fields, empty;
    wire_pin_with(&info->base, &empty, "", 0, 0);
    const void *data;
    size_t size = wire_pack(&message->base, &data);
    info->base.unknown_fields = pin;

    const uint8_t *at = data, *end = at + size;
    struct wire_field type, body;
    CHECK(wire_take_field(&at, end, &type) == NULL);
    AUTO_BUF struct buf head = BUF_INIT;
    buf_append(&head, data, (size_t)(at - (const uint8_t *)data));
    CHECK(wire_take_field(&at, end, &body) == NULL);
    CHECK(body.size >= 2 && body.data[0] == INFO_TAG && body.data[1] == 0);
    const uint8_t *tail = body.data + 2;
    AUTO_BUF struct buf info_head = BUF_INIT;
    buf_putc(&info_head, INFO_TAG);
    wire_append_varint(&info_head, packed->size);
    wire_append_varint(&head, body.id << 3 | BYTES);
    wire_append_varint(&head, info_head.size + packed->size + body.size - 2);
    buf_append(&head, info_head.data, info_head.size);
    if (must_hold(c, message))
        return frame_hold(c, &head, packed, tail, (size_t)(end - tail));
    return link_send_shared(c->owner->net, c->number, &head, packed, tail, (size_t)(end - tail));
}

static int send_message(struct agent_channel *c, const Meseta__Link__ToAgent *message)
{
    Mesos__V1__FrameworkInfo *info = find_framework_info(message);
    size_t size = 0;
    if (info != NULL && wire_is_pinned(&info->base))
        wire_pinned_bytes(&info->base, &size);
    const struct framework *f = size >= SHARED_SIZE_MIN
                                    ? map_get(&c->owner->server->core->frameworks, info->id->value)
                                    : NULL;
    if (f != NULL && f->info == info)
        return send_sharing(c, message, info, f->packed_info);
    const void *data;
    size = wire_pack(&message->base, &data);
    if (must_hold(c, message))
        return frame_hold(c, NULL, NULL, data, size);
    return link_send(c->owner->net, c->number, data, size);
}

void master_link_send(void *ctx, struct master_channel *channel,
                      const Meseta__Link__ToAgent *message)
{
    if (channel->is_mesos) {
        master_old_agent_send(channel, message);
        return;
    }
    if (message->registered != NULL) {
        master_recall_forget(ctx, message->registered->agent_id->value);
        master_guarded_ports_resend(ctx);
    }
    struct agent_channel *c = CONTAINER_OF(channel, struct agent_channel, base);
    if (send_message(c, message) < 0)
        log_error("Dropping a message (%s) to agent %s: it is too large",
                  wire_enum_name(&meseta__link__to_agent__type__descriptor, (int)message->type),
                  link_peer(c->owner->net));
}

void master_link_send_to_all(struct master_server *server, const void *message, size_t size)
{
    struct shared_bytes *shared = shared_bytes_new(message, size);
    MAP_FOREACH (&server->core->agents, entry) {
        struct master_channel *channel = ((struct agent *)entry->value)->channel;
        if (channel == NULL || channel->is_mesos)
            continue;
        const struct agent_channel *c = CONTAINER_OF(channel, struct agent_channel, base);
        link_send_shared(c->owner->net, c->number, &(struct buf){.data = (char *)""}, shared, "",
                         0);
    }
    shared_bytes_drop(shared);
}

static void channel_drop(struct agent_channel *c)
{
    struct agent_link *l = c->owner;
    char key[16];
    l->channel_count--;
    if (c->number < NEAR_MAX)
        l->near[c->number] = NULL;
    else
        map_remove(&l->far, channel_key(key, c->number));
    channel_free(c);
}

void master_link_close(void *ctx, struct master_channel *channel)
{
    (void)ctx;
    if (channel->is_mesos) {
        master_old_agent_close(channel);
        return;
    }
    struct agent_channel *c = CONTAINER_OF(channel, struct agent_channel, base);
    struct agent_link *l = c->owner;
    uint32_t number = c->number;
    LIST_FOREACH (&c->held, struct held_frame, in_channel, f)
        frame_release(f); // one of them may say why it is closed
    channel_drop(c);
    if (l->channel_count > 0) {
        link_send(l->net, number, NULL, 0);
        return;
    }
    link_free(l->net);
    link_drop(l);
}

// Finds the channel, or creates it if the message is a registration. NULL: the channel is closed.
static struct agent_channel *channel_get(struct agent_link *l, uint32_t number,
                                         const Meseta__Link__ToMaster *message)
{
    struct agent_channel *c = channel_find(l, number);
    bool is_registration = message->type == MESETA__LINK__TO_MASTER__TYPE__REGISTER ||
                           message->type == MESETA__LINK__TO_MASTER__TYPE__REREGISTER;
    if (c != NULL || !is_registration || l->channel_count >= CHANNEL_COUNT_MAX)
        return c;
    c = mem_zalloc(sizeof(*c));
    c->owner = l;
    list_init(&c->held);
    c->number = number;
    c->base.number = l->age;
    c->base.principal = l->who->name;
    c->base.machine = l->machine;
    channel_put(l, c);
    return c;
}

// Labels from before a lock in place are stored under the host name.
static void hand_over_labels(struct master_server *server, const char *machine,
                             const Meseta__Link__ToMaster *message)
{
    if (machine == NULL || message->type != MESETA__LINK__TO_MASTER__TYPE__REGISTER ||
        message->register_ == NULL)
        return;
    const char *host = message->register_->agent->info->hostname;
    if (master_access_lacks_machine(server, host))
        master_labels_hand_over_host(server->core, host, machine, env_now(server->env));
}

// An agent logs the text of this message, but not that of a refused link.
static void refuse_release(const struct agent_link *l, uint32_t number)
{
    struct error err;
    protocol_check(PROTOCOL_TOO_OLD, "the agent", "the master", &err);
    log_warning("Refusing the agent at %s: %s", link_peer(l->net), err.text);
    Meseta__Link__ToAgent__Refused refused = MESETA__LINK__TO_AGENT__REFUSED__INIT;
    Meseta__Link__ToAgent message = MESETA__LINK__TO_AGENT__INIT;
    refused.message = err.text;
    message.type = MESETA__LINK__TO_AGENT__TYPE__REFUSED;
    message.refused = &refused;
    const void *data;
    size_t size = wire_pack(&message.base, &data);
    link_send(l->net, number, data, size);
}

static void on_frame(void *ctx, struct link *net, uint32_t number, const void *data, size_t size)
{
    struct agent_link *l = ctx;
    struct master_server *server = l->server;
    if (timer_is_set(&l->cut))
        return;
    if (l->is_too_old) {
        if (number != SETTINGS_CHANNEL && size > 0)
            refuse_release(l, number);
        return;
    }
    if (number == SETTINGS_CHANNEL && l->machine != NULL) {
        master_settings_take_report(server, &l->settings, data, size);
        return;
    }
    if (size == 0) {
        struct agent_channel *closed = channel_find(l, number);
        if (closed != NULL) {
            master_channel_closed(server->core, &closed->base, env_now(server->env));
            channel_drop(closed);
            master_server_touch(server);
        }
        return;
    }
    ProtobufCMessage *message;
    struct error err;
    arena_reset(server->frame_arena);
    if (wire_decode_own(&meseta__link__to_master__descriptor, server->frame_arena, data, size,
                        MASTER_AGENT_MESSAGE_PINNED, &message, &err) < 0) {
        log_warning("Dropping a frame of %zu bytes from agent link %s: %s", size, link_peer(net),
                    err.text);
        return;
    }
    env_step_detail(server->env, wire_enum_name(&meseta__link__to_master__type__descriptor,
                                                (int)((Meseta__Link__ToMaster *)message)->type));
    struct agent_channel *c = channel_get(l, number, (Meseta__Link__ToMaster *)message);
    if (c == NULL) {
        log_debug("Dropping a message on the closed channel %u of agent link %s", (unsigned)number,
                  link_peer(net));
        return;
    }
    const Meseta__Link__ToMaster__Usage *usage = ((Meseta__Link__ToMaster *)message)->usage;
    if (usage != NULL) { // the core decides nothing by it
        if (server->page != NULL && c->base.agent != NULL)
            server->page->usage(server, c->base.agent, usage);
        return;
    }
    const Meseta__PortGuard__Node *guarded = ((Meseta__Link__ToMaster *)message)->guarded;
    if (guarded != NULL) { // nor by this
        if (c->base.agent != NULL)
            master_guarded_ports_take(server, c->base.agent, guarded);
        return;
    }
    hand_over_labels(server, c->base.machine, (Meseta__Link__ToMaster *)message);
    server->frame_arena =
        master_agent_message_in(server->core, &c->base, (Meseta__Link__ToMaster *)message,
                                server->frame_arena, env_now(server->env));
    if (server->frame_arena == NULL)
        server->frame_arena = arena_new(0, 0);
    master_server_touch(server);
}

static void channel_is_closed(struct agent_channel *c)
{
    struct master_server *server = c->owner->server;
    master_channel_closed(server->core, &c->base, env_now(server->env));
}

static void on_close(void *ctx, struct link *net, const struct error *err)
{
    struct agent_link *l = ctx;
    struct master_server *server = l->server;
    log_info("Agent link %s is closed: %s", link_peer(net), err != NULL ? err->text : "");
    visit_channels(l, channel_is_closed);
    link_free(net);
    link_drop(l);
    master_server_touch(server);
}

static void channel_is_revoked(struct agent_channel *c)
{
    struct master_server *server = c->owner->server;
    master_channel_revoke(server->core, &c->base, env_now(server->env));
}

static void cut(struct timer *timer, struct instant now)
{
    (void)now;
    struct agent_link *l = CONTAINER_OF(timer, struct agent_link, cut);
    struct error why;
    error_set(&why, -EACCES, "its machine %s was removed from the cluster", l->machine);
    visit_channels(l, channel_is_revoked);
    on_close(l, l->net, &why);
}

// The gate has followed the roster first. The core may be at work, so the link ends a little later.
static void on_roster(struct membership_follower *follower)
{
    struct agent_link *l = CONTAINER_OF(follower, struct agent_link, follower);
    if (l->who->is_gone)
        env_timer_set(l->server->env, &l->cut, 0);
}

static void send_roster(struct roster_subscriber *subscriber, const char *text, size_t size)
{
    struct agent_link *l = CONTAINER_OF(subscriber, struct agent_link, subscriber);
    if (!l->who->is_gone)
        link_send(l->net, ROSTER_CHANNEL, text, size);
}

static void expect_restart(struct agent_channel *c)
{
    if (c->base.agent != NULL)
        master_troubles_expect_restart(c->base.agent);
}

static void send_settings(struct rollout_peer *peer, const Meseta__Settings__Values *values)
{
    struct agent_link *l = CONTAINER_OF(peer, struct agent_link, settings);
    AUTO_BUF struct buf text = BUF_INIT;
    wire_json_encode(&values->base, &text);
    visit_channels(l, expect_restart);
    if (!l->who->is_gone)
        link_send(l->net, SETTINGS_CHANNEL, text.data, text.size);
}

// The name in the agent's certificate with which the client has logged in, or NULL.
static const char *find_machine(const struct http_request *r)
{
    const struct tls_peer *peer = tls_session_peer(http_origin_tls(r));
    const char *name = api_principal(r)->name;
    if (peer == NULL || strcmp(peer->kind, TLS_KIND_AGENT) != 0 ||
        !text_starts_with(name, PRINCIPAL_AGENT_PREFIX))
        return NULL;
    return name + strlen(PRINCIPAL_AGENT_PREFIX);
}

void master_link_free_all(struct master_server *server)
{
    LIST_FOREACH (&server->held_frames, struct held_frame, in_server, f)
        frame_release(f); // the rows are written by now
    LIST_FOREACH (&server->links, struct agent_link, link, l) {
        link_free(l->net);
        link_drop(l);
    }
}

static void accept_link(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    const char *machine = find_machine(r);
    if (machine == NULL && api_router_roster(server->router) != NULL) {
        api_audit(r, NULL, "it has no agent's certificate");
        http_respond_text(r, 403,
                          "An agent of this cluster needs an agent's certificate: run `mesos "
                          "cluster join` on its machine");
        return;
    }
    if (!master_require_recovery(server, r) || !master_require_listed_agent(server, r))
        return;
    master_troubles_meet_agent(server, r);
    static const struct link_callbacks callbacks = {.on_frame = on_frame, .on_close = on_close};
    struct agent_link *l = mem_zalloc(sizeof(*l));
    l->age = master_number_link(server->core);
    l->server = server;
    l->who = api_principal(r);
    l->machine = machine;
    // An agent of 0.6.0 has no protocol number, but is the first that names itself.
    l->is_too_old =
        http_get_header(r, PROTOCOL_HEADER) == NULL && http_get_header(r, AGENT_HEADER) == NULL;
    l->cut.run = cut;
    l->follower.run = on_roster;
    membership_follow(&l->follower);
    list_append(&server->links, &l->link);
    master_leader_add_header(server, r);
    l->subscriber.send = send_roster;
    list_init(&l->subscriber.link);
    master_roster_subscribe(server, r, &l->subscriber);
    l->settings = (struct rollout_peer){.node = machine,
                                        .is_older = http_get_header(r, PROTOCOL_HEADER) == NULL,
                                        .send = send_settings};
    if (machine != NULL)
        http_add_answer_header(r, SETTINGS_HEADER, SETTINGS_AND_MOVES);
    l->net = link_accept(server->env, r, &callbacks, l);
    if (l->net == NULL)
        link_drop(l);
}

const struct api_route master_link_routes[] = {
    {LINK_PATH, ACTION_REGISTER_AGENT, NULL, accept_link, "Where agents connect."},
    {0},
};
