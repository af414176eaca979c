// SPDX-License-Identifier: Apache-2.0
//
// Serves frameworks that load Apache Mesos' own libmesos. Their drivers post messages to the
// master, and the master sends events on a connection that it opens to them. The core sees ordinary
// frameworks: src/io/libprocess translates the messages.
//
//   ──SUBSCRIBE──> CONNECTING ──> SUBSCRIBED ──its connection broke──> LEAVING ──a second──> gone
//
// The subscribing request is answered once that connection is established. A driver's last calls
// come on a different connection, so they may arrive after ours has closed; LEAVING waits for them.

#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "libprocess/scheduler.h"
#include "masterd/drivers.h"
#include "model/validate.h"

#define DRIVER_MAGIC UINT32_C(0x44525652)
#define LAST_WORDS_NS NS_PER_S

static const char disconnected[] = "Framework disconnected"; // as in Mesos

struct driver {
    uint32_t magic;
    struct master_listener base;
    struct master_server *server;
    struct libprocess_scheduler wire;
    char ip[LIBPROCESS_IP_MAX + 1];      // where we connect to
    char peer_ip[LIBPROCESS_IP_MAX + 1]; // where it connects from
    struct libprocess_peer *peer;        // NULL: LEAVING
    struct http_request *request;        // while it is CONNECTING,
    struct libprocess_call call;         // and its SUBSCRIBE call
    char *framework_id;                  // once it is SUBSCRIBED
    char stream_id[UUID_TEXT_SIZE];
    struct buf registered; // the (re)registered message, to resend on a retry
    struct timer timer;    // of LEAVING
};

static void driver_free(struct driver *d)
{
    map_remove(&d->server->drivers->by_address, d->wire.route.to.text);
    env_timer_cancel(d->server->env, &d->timer);
    buf_free(&d->registered);
    mem_free(d->framework_id);
    d->magic = 0;
    mem_free(d);
}

// ---- callbacks of the core ----

static void driver_send(struct master_listener *listener, const Mesos__V1__Scheduler__Event *event)
{
    struct driver *d = CONTAINER_OF(listener, struct driver, base);
    if (d->peer == NULL)
        return;
    AUTO_BUF struct buf message = BUF_INIT;
    if (event->type == MESOS__V1__SCHEDULER__EVENT__TYPE__SUBSCRIBED) {
        mem_free(d->framework_id);
        d->framework_id = mem_strdup(event->subscribed->framework_id->value);
        d->wire.framework_id = d->framework_id;
        buf_clear(&d->registered);
        libprocess_put_event(&d->wire, event, &d->registered);
        libprocess_send(d->peer, &d->registered);
        return;
    }
    libprocess_put_event(&d->wire, event, &message);
    if (message.size > 0)
        libprocess_send(d->peer, &message);
}

static size_t driver_count_waiting(const struct master_listener *listener)
{
    const struct driver *d = CONTAINER_OF(listener, struct driver, base);
    return d->peer != NULL ? libprocess_queued(d->peer) : 0;
}

static void driver_close(struct master_listener *listener)
{
    struct driver *d = CONTAINER_OF(listener, struct driver, base);
    if (d->request != NULL) { // it was reconnecting
        http_on_abort(d->request, NULL, NULL);
        http_respond_status(d->request, 202);
    }
    libprocess_finish(d->peer);
    driver_free(d);
}

static const struct master_listener_ways driver_ways = {
    .send = driver_send,
    .count_waiting = driver_count_waiting,
    .close = driver_close,
};

// ---- addresses ----

void master_driver_self(const struct master_server *server, const struct http_request *r,
                        struct libprocess_address *ret_address)
{
    const Mesos__V1__MasterInfo *info = master_info(server->core);
    char ip[TRANSPORT_NAME_SIZE];
    http_local_ip(r, ip);
    if ((server->drivers->is_advertised || ip[0] == '\0') &&
        libprocess_address_parse(info->pid, ret_address, NULL) == 0)
        return;
    libprocess_address_make("master", ip, (uint16_t)info->port, ret_address);
}

bool master_driver_ips(const struct master_server *server, const struct http_request *r,
                       const struct libprocess_address *driver, char ret_ip[LIBPROCESS_IP_MAX + 1],
                       char ret_peer_ip[LIBPROCESS_IP_MAX + 1])
{
    char name[TRANSPORT_NAME_SIZE];
    http_peer(r, name);
    if (!libprocess_peer_ip(name, ret_peer_ip))
        return false;
    memcpy(ret_ip, server->drivers->are_trusted ? driver->ip : ret_peer_ip, LIBPROCESS_IP_MAX + 1);
    return true;
}

// ---- subscribing ----

// Whether another scheduler is connected for the framework, and this driver doesn't ask to replace
// it.
static bool is_late(const struct driver *d, const Mesos__V1__FrameworkInfo *info)
{
    const struct framework *f =
        info->id != NULL ? map_get(&d->server->core->frameworks, info->id->value) : NULL;
    if (f == NULL || f->subscriber == NULL || d->call.takes_over)
        return false;
    const struct master_listener *other = CONTAINER_OF(f->subscriber, struct master_listener, base);
    return other->ways != &driver_ways || CONTAINER_OF(other, struct driver, base)->peer != NULL;
}

// Subscribes, once the connection to the driver is established. The core may close the driver at
// once.
static void begin(struct driver *d, struct http_request *r)
{
    struct master_server *server = d->server;
    Mesos__V1__FrameworkInfo *info = d->call.call->subscribe->framework_info;
    const struct framework *f =
        info->id != NULL ? map_get(&server->core->frameworks, info->id->value) : NULL;
    d->wire.is_back = f != NULL && !f->recovered && !d->call.takes_over;
    http_keep_open(r);
    if (is_late(d, info)) {
        log_info("Refusing subscription of framework '%s' at %s: another scheduler is connected",
                 info->name, d->wire.route.to.text);
        AUTO_BUF struct buf message = BUF_INIT;
        libprocess_put_error(&d->wire.route, "Framework failed over", &message);
        libprocess_send(d->peer, &message);
        driver_close(&d->base);
    } else {
        Mesos__V1__Scheduler__Call__Subscribe *call = d->call.call->subscribe;
        d->call.call = NULL; // it is freed with the request
        master_make_stream_id(d->stream_id);
        master_subscribe(server->core, call, &d->base.base, d->stream_id, env_now(server->env));
        master_server_touch(server);
    }
    http_respond_status(r, 202);
}

static void on_connect(void *ctx)
{
    struct driver *d = CHECK_CAST(driver, DRIVER_MAGIC, ctx);
    struct http_request *r = TAKE_PTR(d->request);
    http_on_abort(r, NULL, NULL);
    log_info("The driver of framework '%s' is at %s", d->call.call->subscribe->framework_info->name,
             d->wire.route.to.text);
    master_subscriber_closed(d->server->core, &d->base.base, env_now(d->server->env));
    begin(d, r);
}

// Frees the driver, and tells the core if it was subscribed.
static void lose(struct driver *d)
{
    struct master_server *server = d->server;
    master_subscriber_closed(server->core, &d->base.base, env_now(server->env));
    driver_free(d);
    master_server_touch(server);
}

static void on_last_words_over(struct timer *timer, struct instant)
{
    struct driver *d = CONTAINER_OF(timer, struct driver, timer);
    AUTO_BUF struct buf message = BUF_INIT;
    libprocess_put_error(&d->wire.route, disconnected, &message);
    libprocess_send_once(d->server->drivers->out, d->ip, d->wire.route.to.port, &message);
    lose(d);
}

static void on_broken(void *ctx, const char *why, bool is_slow)
{
    struct driver *d = CHECK_CAST(driver, DRIVER_MAGIC, ctx);
    const struct libprocess_address *address = &d->wire.route.to;
    d->peer = NULL;
    d->server->slow_streams_closed += is_slow;
    if (d->request == NULL) {
        log_info("The connection to the driver %s of framework %s is gone: %s", address->text,
                 d->framework_id, why);
        env_timer_set(d->server->env, &d->timer, LAST_WORDS_NS);
        return;
    }
    struct http_request *r = TAKE_PTR(d->request);
    http_on_abort(r, NULL, NULL);
    const char *advice = d->server->drivers->are_trusted || strcmp(d->ip, address->ip) == 0
                             ? "LIBPROCESS_IP says where it listens"
                             : "it may have to listen there (LIBPROCESS_IP), or is behind NAT "
                               "(see --trust_driver_addresses)";
    log_warning("The driver %s cannot subscribe, because the master cannot connect to it at %s: "
                "%s; %s",
                address->text, d->ip, why, advice);
    http_respond_text(r, 504, "The master cannot connect to the driver at %s:%u: %s; %s", d->ip,
                      (unsigned)address->port, why, advice);
    lose(d);
}

static void on_abort(void *ctx, struct http_request *)
{
    struct driver *d = CHECK_CAST(driver, DRIVER_MAGIC, ctx);
    d->request = NULL;
    libprocess_finish(d->peer);
    lose(d);
}

static void connect_to(struct driver *d, struct http_request *r, const struct libprocess_call *call)
{
    static const struct libprocess_callbacks callbacks = {.on_connect = on_connect,
                                                          .on_broken = on_broken};
    struct master_server *server = d->server;
    const struct libprocess_address *address = &d->wire.route.to;
    if (!master_driver_ips(server, r, address, d->ip, d->peer_ip)) {
        http_respond_status(r, 400);
        lose(d);
        return;
    }
    master_driver_self(server, r, &d->wire.route.from);
    env_timer_cancel(server->env, &d->timer);
    d->call = *call;
    d->request = r;
    http_on_abort(r, on_abort, d);
    d->peer = libprocess_connect(server->drivers->out, d->ip, address->port,
                                 server->event_stream_size_max, &callbacks, d);
    libprocess_watch(d->peer, server->event_stream_timeout_ns);
}

static struct driver *driver_new(struct master_server *server,
                                 const struct libprocess_address *address)
{
    struct driver *d = mem_zalloc(sizeof(*d));
    d->magic = DRIVER_MAGIC;
    d->base.ways = &driver_ways;
    d->server = server;
    d->timer.run = on_last_words_over;
    d->wire.route.to = *address;
    map_put(&server->drivers->by_address, address->text, d);
    return d;
}

// Anybody can claim a driver's name, so check the source IP address too.
static bool is_from(const struct driver *d, const struct http_request *r)
{
    char name[TRANSPORT_NAME_SIZE];
    char ip[LIBPROCESS_IP_MAX + 1];
    http_peer(r, name);
    return libprocess_peer_ip(name, ip) && strcmp(ip, d->peer_ip) == 0;
}

// Rescinds a returning driver's offers, since its replies to them may have been lost.
static void rescind_offers(struct driver *d)
{
    Mesos__V1__OfferID id = MESOS__V1__OFFER_ID__INIT;
    Mesos__V1__Scheduler__Event__Rescind rescind = MESOS__V1__SCHEDULER__EVENT__RESCIND__INIT;
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    event.has_type = true;
    event.type = MESOS__V1__SCHEDULER__EVENT__TYPE__RESCIND;
    event.rescind = &rescind;
    rescind.offer_id = &id;
    LIST_FOREACH (&d->base.base.framework->offers, struct offer, by_framework, o) {
        id.value = o->id;
        driver_send(&d->base, &event);
    }
}

static void subscribe(struct master_server *server, struct http_request *r,
                      const struct libprocess_address *address, const struct libprocess_call *call)
{
    struct driver *d = map_get(&server->drivers->by_address, address->text);
    const Mesos__V1__FrameworkID *id = call->call->framework_id;
    if (d == NULL) {
        connect_to(driver_new(server, address), r, call);
    } else if (!is_from(d, r) ||
               (id != NULL && d->framework_id != NULL && strcmp(id->value, d->framework_id) != 0)) {
        log_warning("Dropping a subscription of the driver %s: it is connected already, from %s",
                    address->text, d->peer_ip);
        http_respond_status(r, 202);
    } else if (d->request != NULL) {
        http_respond_status(r, 202); // a retry, while we are still connecting
    } else if (d->peer == NULL) {
        connect_to(d, r, call); // it was LEAVING
    } else if (id == NULL) {
        libprocess_send(d->peer, &d->registered);
        http_respond_status(r, 202);
    } else {
        rescind_offers(d);
        master_subscriber_closed(server->core, &d->base.base, env_now(server->env));
        d->call = *call;
        begin(d, r);
    }
}

// ---- other calls ----

// An aborted driver ignores its offers, so decline them for it.
static int decline_offers(struct driver *d, struct http_request *r, struct error *err)
{
    const struct framework *f = d->base.base.framework;
    struct arena *arena = http_arena(r);
    Mesos__V1__Scheduler__Call *call =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Call, mesos__v1__scheduler__call);
    Mesos__V1__Scheduler__Call__Decline *decline =
        WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Decline, mesos__v1__scheduler__call__decline);
    size_t count = 0;
    for (const struct list *at = f->offers.next; at != &f->offers; at = at->next)
        count++;
    decline->offer_ids = arena_calloc(arena, count, sizeof(decline->offer_ids[0]));
    LIST_FOREACH (&f->offers, struct offer, by_framework, o) {
        Mesos__V1__OfferID *id = WIRE_NEW(arena, Mesos__V1__OfferID, mesos__v1__offer_id);
        id->value = arena_strdup(arena, o->id);
        decline->offer_ids[decline->n_offer_ids++] = id;
    }
    call->has_type = true;
    call->type = MESOS__V1__SCHEDULER__CALL__TYPE__DECLINE;
    call->framework_id = f->info->id;
    call->decline = decline;
    return master_call(d->server->core, call, d->stream_id, r, env_now(d->server->env), err);
}

// A driver may not know that its connection broke or that the master restarted. Send it an error,
// so that it gives up. This isn't needed after a failover with ZooKeeper: the driver then
// subscribes again by itself.
static void tell_stranger(struct master_server *server, struct http_request *r,
                          const struct libprocess_address *address, const char *framework_id)
{
    const struct framework *f = map_get(&server->core->frameworks, framework_id);
    struct libprocess_route route = {.to = *address};
    char ip[LIBPROCESS_IP_MAX + 1], peer_ip[LIBPROCESS_IP_MAX + 1];
    log_info("Dropping a call from the driver %s for framework %s, which it has not subscribed",
             address->text, framework_id);
    bool is_new_here = f == NULL || f->recovered;
    if ((is_new_here ? server->drivers->is_alone : f->subscriber == NULL) &&
        master_driver_ips(server, r, address, ip, peer_ip)) {
        AUTO_BUF struct buf message = BUF_INIT;
        master_driver_self(server, r, &route.from);
        libprocess_put_error(&route, disconnected, &message);
        libprocess_send_once(server->drivers->out, ip, address->port, &message);
    }
    http_respond_status(r, 202);
}

static void receive(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    struct libprocess_address address;
    struct libprocess_call call;
    struct error err;
    size_t size;
    const void *data = http_body(r, &size);
    if (!master_require_recovery(server, r))
        return;
    if (libprocess_address_of_sender(http_get_header(r, "Libprocess-From"),
                                     http_get_header(r, "User-Agent"), &address, &err) < 0 ||
        libprocess_read_call(libprocess_name(http_path(r)), http_arena(r), data, size,
                             MASTER_CALL_PINNED, &call, &err) < 0) {
        http_respond_text(r, 400, "%s", err.text);
        return;
    }
    server->drivers->deactivations += call.is_deactivated;
    if (validate_scheduler_call(call.call, &err) < 0) // drivers do not look at answers
        log_warning("Refusing a message of the driver %s: %s", address.text, err.text);
    if (!master_scheduler_check(server, r, call.call))
        return;
    if (call.call->type == MESOS__V1__SCHEDULER__CALL__TYPE__SUBSCRIBE) {
        subscribe(server, r, &address, &call);
        return;
    }
    struct driver *d = map_get(&server->drivers->by_address, address.text);
    if (d == NULL || d->base.base.framework == NULL || !is_from(d, r) ||
        strcmp(d->framework_id, call.call->framework_id->value) != 0) {
        tell_stranger(server, r, &address, call.call->framework_id->value);
        return;
    }
    int status = master_scheduler_call(server, r, call.call, d->stream_id, &err);
    if (call.is_deactivated && status != 0 && status < 400)
        status = decline_offers(d, r, &err);
    master_server_touch(server);
    if (status == 0)
        return; // the core responds later
    if (status >= 400)
        log_warning("Dropping a call from the driver %s: %s", address.text, err.text);
    http_respond_status(r, 202); // drivers take any other status for a broken connection
}

#define DRIVERS "Takes what drivers of Apache Mesos' libmesos send."
#define ROW(name) {"/mesos." name, ACTION_AS_FRAMEWORK, "POST", receive, DRIVERS}
const struct api_route master_driver_routes[] = {
    ROW("scheduler.Call"),
    ROW("internal.RegisterFrameworkMessage"),
    ROW("internal.ReregisterFrameworkMessage"),
    ROW("internal.UnregisterFrameworkMessage"),
    ROW("internal.DeactivateFrameworkMessage"),
    ROW("internal.ResourceRequestMessage"),
    ROW("internal.LaunchTasksMessage"),
    ROW("internal.ReviveOffersMessage"),
    ROW("internal.KillTaskMessage"),
    ROW("internal.StatusUpdateAcknowledgementMessage"),
    ROW("internal.FrameworkToExecutorMessage"),
    ROW("internal.ReconcileTasksMessage"),
    {0},
};

// ---- state and metrics ----

const char *master_driver_address(const struct framework *f)
{
    const struct master_listener *listener =
        f->subscriber != NULL ? CONTAINER_OF(f->subscriber, struct master_listener, base) : NULL;
    if (listener == NULL || listener->ways != &driver_ways)
        return NULL;
    return CONTAINER_OF(listener, struct driver, base)->wire.route.to.text;
}

void master_drivers_put_metrics(const struct master_server *server, struct api_metric_sink *sink)
{
    api_metric(sink, "master/messages_authenticate", (double)server->drivers->logins_asked);
    api_metric(sink, "master/messages_deactivate_framework",
               (double)server->drivers->deactivations);
}

// ---- life ----

void master_drivers_new(struct master_server *server, const struct master_server_options *options)
{
    struct master_drivers *drivers = mem_zalloc(sizeof(*drivers));
    drivers->out = libprocess_out_new(server->env);
    drivers->is_advertised = options->is_advertised;
    drivers->are_trusted = options->trusts_driver_addresses;
    drivers->is_alone = !replica_is_shared(options->replica);
    server->drivers = drivers;
}

void master_drivers_free(struct master_server *server)
{
    struct master_drivers *drivers = server->drivers;
    if (drivers == NULL)
        return;
    MAP_FOREACH (&drivers->by_address, entry) {
        struct driver *d = entry->value;
        if (d->request != NULL) {
            http_on_abort(d->request, NULL, NULL);
            http_respond_status(d->request, 503);
        }
        driver_free(d);
    }
    map_free(&drivers->by_address);
    master_driver_login_free(server);
    libprocess_out_free(drivers->out);
    mem_free(drivers);
    server->drivers = NULL;
}
