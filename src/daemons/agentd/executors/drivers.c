// SPDX-License-Identifier: Apache-2.0
//
// Serves executors that load Apache Mesos' own libmesos. Their drivers post messages to the agent,
// and the agent sends events on a connection that it opens to them. The core sees ordinary
// executors: src/io/libprocess translates the messages.
//
//   ──RegisterExecutor──> CONNECTING ──> OPEN ──its connection broke, or the core lets go──> gone
//
// The registering request is answered once that connection is established. A driver registers once,
// and again only when asked. The agent checkpoints the drivers' addresses, so that it can ask them
// after a restart.

#include <string.h>

#include "agentd/executors/stream.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "libprocess/executor.h"
#include "libprocess/out.h"
#include "proto/checkpoint.pb-c.h"
#include "wire/wire.h"

#define DRIVER_MAGIC UINT32_C(0x44525645)
#define KEY_PREFIX "driver/"

struct agent_drivers {
    struct libprocess_out *out;
    struct map by_address; // driver_key() -> struct driver
    struct map kept;       // ids of containers with a checkpointed driver -> its driver_key()
    struct map foreign;    // those of these ids whose container Apache Mesos started
    struct list former;    // former_driver.link, from the recovery until they are asked
};

// A driver that an earlier agent process checkpointed.
struct former_driver {
    struct list link;
    struct libprocess_route route;
    char ip[LIBPROCESS_IP_MAX + 1];
    char container_id[UUID_TEXT_SIZE];
};

struct driver {
    struct executor_stream base;
    uint32_t magic;
    struct libprocess_executor wire;
    char ip[LIBPROCESS_IP_MAX + 1]; // where it is reached
    struct libprocess_peer *peer;   // NULL: it has ended
    struct http_request *request;   // while it is CONNECTING,
    const Mesos__V1__Executor__Call *call;
};

// A driver names its own address, and drivers in different networks may name the same. The caller
// frees the key.
static char *driver_key(const struct libprocess_address *address, const char *ip)
{
    return mem_printf("%s@%s:%u", address->name, ip, (unsigned)address->port);
}

// ---- callbacks of the core ----

static struct driver *driver_of(struct executor_stream *s)
{
    struct driver *e = CONTAINER_OF(s, struct driver, base);
    CHECK(e->magic == DRIVER_MAGIC);
    return e;
}

static void driver_encode(struct executor_stream *s, const Mesos__V1__Executor__Event *event,
                          struct buf *out)
{
    libprocess_put_executor_event(&driver_of(s)->wire, event, out);
}

static void driver_send(struct executor_stream *s, const struct buf *bytes)
{
    libprocess_send(driver_of(s)->peer, bytes);
}

static void leave_map(struct driver *e)
{
    struct agent_drivers *drivers = e->base.daemon->drivers;
    AUTO_FREE char *key = driver_key(&e->wire.route.to, e->ip);
    if (drivers != NULL && map_get(&drivers->by_address, key) == e)
        map_remove(&drivers->by_address, key);
}

static void driver_close(struct executor_stream *s)
{
    struct driver *e = driver_of(s);
    e->peer = libprocess_finish(e->peer);
    leave_map(e);
}

static void driver_free(struct executor_stream *s)
{
    struct driver *e = driver_of(s);
    CHECK(e->peer == NULL && e->request == NULL);
    leave_map(e);
    arena_free(e->wire.arena);
    e->magic = 0;
    mem_free(e);
}

static const struct executor_stream_ways driver_ways = {
    .encode = driver_encode,
    .send = driver_send,
    .close = driver_close,
    .free = driver_free,
};

// ---- checkpoints ----

static const struct agent_executor *find_executor(const struct agent_daemon *d,
                                                  const struct executor_stream *s)
{
    const struct agent_framework *framework = map_get(&d->agent->frameworks, s->framework_id);
    return framework != NULL ? map_get(&framework->executors, s->executor_id) : NULL;
}

static void keep(struct agent_daemon *d, const char *container_id, const ProtobufCMessage *message)
{
    AUTO_FREE char *key = mem_printf(KEY_PREFIX "%s", container_id);
    agent_effects_keep(d, key, message);
}

static void keep_driver(struct agent_daemon *d, const struct driver *e)
{
    const struct agent_executor *executor = find_executor(d, &e->base);
    if (executor == NULL || !executor->framework->info->has_checkpoint ||
        !executor->framework->info->checkpoint)
        return;
    Meseta__Checkpoint__Driver message = MESETA__CHECKPOINT__DRIVER__INIT;
    message.address = (char *)(uintptr_t)e->wire.route.to.text;
    message.ip = (char *)(uintptr_t)e->ip;
    message.agent = (char *)(uintptr_t)e->wire.route.from.text;
    mem_free(
        map_put(&d->drivers->kept, executor->container_id, driver_key(&e->wire.route.to, e->ip)));
    keep(d, executor->container_id, &message.base);
}

bool agent_drivers_has(const struct agent_daemon *d, const char *container_id)
{
    return map_has(&d->drivers->kept, container_id);
}

bool agent_drivers_is_foreign(const struct agent_daemon *d, const char *container_id)
{
    return map_has(&d->drivers->foreign, container_id);
}

void agent_drivers_forget(struct agent_daemon *d, const char *container_id)
{
    AUTO_FREE char *key = map_remove(&d->drivers->kept, container_id);
    map_remove(&d->drivers->foreign, container_id);
    if (key != NULL)
        keep(d, container_id, NULL);
}

bool agent_drivers_recover(struct agent_daemon *d, const struct agent_record *record)
{
    if (!text_starts_with(record->key, KEY_PREFIX))
        return false;
    struct former_driver *former = mem_zalloc(sizeof(*former));
    struct arena *arena AUTO_ARENA = arena_new(512, 0);
    ProtobufCMessage *message;
    struct error err;
    text_format(former->container_id, sizeof(former->container_id), "%s",
                record->key + strlen(KEY_PREFIX));
    list_append(&d->drivers->former, &former->link);
    int r = wire_decode_own(&meseta__checkpoint__driver__descriptor, arena, record->value,
                            record->size, NULL, &message, &err);
    const Meseta__Checkpoint__Driver *driver = (const void *)message;
    if (r == 0)
        r = libprocess_address_parse(driver->address, &former->route.to, &err);
    if (r == 0)
        r = libprocess_address_parse(driver->agent, &former->route.from, &err);
    if (r == 0)
        text_format(former->ip, sizeof(former->ip), "%s", driver->ip);
    else
        log_warning("Leaving out the record '%s': %s", record->key, err.text);
    mem_free(map_put(&d->drivers->kept, former->container_id,
                     driver_key(&former->route.to, former->ip)));
    if (containerizer_is_foreign(d->containerizer, former->container_id))
        map_put(&d->drivers->foreign, former->container_id, d);
    return true;
}

static void ask_again(struct agent_daemon *d, const struct libprocess_route *route, const char *ip)
{
    AUTO_BUF struct buf message = BUF_INIT;
    const Mesos__V1__AgentID *id = d->agent->info->id;
    libprocess_put_reconnect(route, id != NULL ? id->value : "", &message);
    libprocess_send_once(d->drivers->out, ip, route->to.port, &message);
}

void agent_drivers_reconnect(struct agent_daemon *d)
{
    LIST_FOREACH (&d->drivers->former, struct former_driver, link, former) {
        if (!map_has(&d->agent->containers, former->container_id)) {
            agent_drivers_forget(d, former->container_id);
        } else if (former->ip[0] != '\0') {
            // This process may listen on another port.
            struct libprocess_address *self = &former->route.from;
            const struct libprocess_address then = *self;
            libprocess_address_make(then.name, then.ip, http_server_port(d->server), self);
            ask_again(d, &former->route, former->ip);
        }
        list_remove(&former->link);
        mem_free(former);
    }
}

// ---- registering ----

// The agent's address as the executor knows it. If no flag sets it, it comes from the connection.
static void find_own_address(const struct agent_daemon *d, const struct http_request *r,
                             struct libprocess_address *ret_address)
{
    char ip[TRANSPORT_NAME_SIZE];
    http_local_ip(r, ip);
    if (libprocess_address_parse(d->agent->pid, ret_address, NULL) < 0)
        libprocess_address_make("slave(1)", ip, http_server_port(d->server), ret_address);
}

static bool is_for(const struct driver *e, const Mesos__V1__Executor__Call *call)
{
    return strcmp(e->base.framework_id, call->framework_id->value) == 0 &&
           strcmp(e->base.executor_id, call->executor_id->value) == 0;
}

// Whether the driver belongs to another executor than the call's. After a restart, that executor
// may not have registered again yet.
static bool is_anothers(const struct agent_daemon *d, const char *key,
                        const Mesos__V1__Executor__Call *call)
{
    const struct driver *e = map_get(&d->drivers->by_address, key);
    if (e != NULL)
        return !is_for(e, call);
    const struct agent_executor *own =
        agent_find_executor(d->agent, call->framework_id->value, call->executor_id->value);
    MAP_FOREACH (&d->drivers->kept, entry) {
        if (strcmp(entry->value, key) == 0 && map_get(&d->agent->containers, entry->key) != own)
            return true;
    }
    return false;
}

// The connection to the driver is established.
static void on_connect(void *ctx)
{
    struct driver *e = driver_of(ctx);
    struct agent_daemon *d = e->base.daemon;
    struct http_request *r = TAKE_PTR(e->request);
    http_on_abort(r, NULL, NULL);
    if (!executor_api_check(d, r, e->call)) { // its container may have ended meanwhile
        e->peer = libprocess_finish(e->peer);
        executor_stream_end(&e->base);
        return;
    }
    log_info("The driver of executor '%s' of framework %s is at %s", e->base.executor_id,
             e->base.framework_id, e->wire.route.to.text);
    http_keep_open(r);
    keep_driver(d, e);
    agent_subscribe(d->agent, e->call, &e->base, env_now(d->env));
    e->call = NULL;
    executor_api_answer(d, r);
    agent_daemon_touch(d);
}

static void on_broken(void *ctx, const char *why, bool is_slow)
{
    struct driver *e = driver_of(ctx);
    struct agent_daemon *d = e->base.daemon;
    struct http_request *r = TAKE_PTR(e->request);
    const struct libprocess_route route = e->wire.route;
    char ip[LIBPROCESS_IP_MAX + 1];
    memcpy(ip, e->ip, sizeof(ip));
    e->peer = NULL;
    d->slow_streams_closed += is_slow;
    if (r != NULL) {
        http_on_abort(r, NULL, NULL);
        log_warning("Executor '%s' of framework %s cannot register, because the agent cannot "
                    "connect to its driver %s at %s: %s",
                    e->base.executor_id, e->base.framework_id, route.to.text, ip, why);
        http_respond_text(r, 504, "The agent cannot connect to the driver at %s:%u: %s", ip,
                          (unsigned)route.to.port, why);
    } else {
        log_info("The connection to the driver %s of executor '%s' of framework %s is gone: %s",
                 route.to.text, e->base.executor_id, e->base.framework_id, why);
        ask_again(d, &route, ip); // a live driver hasn't noticed, and must register again
    }
    executor_stream_end(&e->base);
}

static void on_abort(void *ctx, struct http_request *)
{
    struct driver *e = driver_of(ctx);
    e->request = NULL;
    e->peer = libprocess_finish(e->peer);
    executor_stream_end(&e->base);
}

static void begin(struct agent_daemon *d, struct http_request *r,
                  const struct libprocess_address *address, const char *ip,
                  const Mesos__V1__Executor__Call *call, bool is_back)
{
    static const struct libprocess_callbacks callbacks = {.on_connect = on_connect,
                                                          .on_broken = on_broken};
    AUTO_FREE char *key = driver_key(address, ip);
    if (is_anothers(d, key, call)) {
        log_warning("Executor '%s' of framework %s cannot register: the driver %s is another "
                    "executor's",
                    call->executor_id->value, call->framework_id->value, address->text);
        http_respond_text(r, 409, "The driver %s is another executor's", address->text);
        return;
    }
    struct driver *former = map_get(&d->drivers->by_address, key);
    if (former != NULL && former->request != NULL) {
        http_respond_status(r, 202); // a retry, while we are still connecting
        return;
    }
    if (former != NULL) {
        former->peer = libprocess_finish(former->peer);
        executor_stream_end(&former->base);
    }
    struct driver *e = mem_zalloc(sizeof(*e));
    e->magic = DRIVER_MAGIC;
    executor_stream_init(&e->base, d, &driver_ways, call);
    e->wire.arena = arena_new(1024, 0);
    e->wire.is_back = is_back;
    e->wire.route.to = *address;
    text_format(e->ip, sizeof(e->ip), "%s", ip);
    find_own_address(d, r, &e->wire.route.from);
    e->request = r;
    e->call = call;
    map_put(&d->drivers->by_address, key, e);
    http_on_abort(r, on_abort, &e->base);
    e->peer = libprocess_connect(d->drivers->out, e->ip, address->port,
                                 d->flags->max_event_stream_size, &callbacks, &e->base);
}

// ---- messages ----

// caller.c refuses the request unless it comes from such a driver.
bool agent_drivers_may_be_foreign(void *ctx, const struct http_request *r)
{
    const struct agent_daemon *d = ctx;
    return d->drivers->foreign.count > 0 && strstr(http_path(r), "/mesos.internal.") != NULL;
}

const char *agent_driver_principal(void *, const struct http_request *r)
{
    struct libprocess_address address;
    if (libprocess_address_of_sender(http_get_header(r, "Libprocess-From"),
                                     http_get_header(r, "User-Agent"), &address, NULL) == 0)
        log_warning("Refused the driver %s: with --authenticate_http_executors executors have to "
                    "show a token, and those that load Apache Mesos' libmesos do not",
                    address.text);
    return NULL;
}

static void receive(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    struct libprocess_address address;
    Mesos__V1__Executor__Call *call;
    bool is_back;
    struct error err;
    size_t size;
    const void *data = http_body(r, &size);
    if (libprocess_address_of_sender(http_get_header(r, "Libprocess-From"),
                                     http_get_header(r, "User-Agent"), &address, &err) < 0 ||
        libprocess_read_executor_call(libprocess_name(http_path(r)), http_arena(r), data, size,
                                      &call, &is_back, &err) < 0) {
        http_respond_text(r, 400, "%s", err.text);
        return;
    }
    if (agent_check_call(d->agent, call, &err) != 0) // drivers do not look at answers
        log_warning("Refusing a message of the driver %s: %s", address.text, err.text);
    if (!executor_api_check(d, r, call))
        return;
    char name[TRANSPORT_NAME_SIZE];
    char ip[LIBPROCESS_IP_MAX + 1];
    http_peer(r, name);
    if (!libprocess_peer_ip(name, ip)) {
        http_respond_status(r, 400);
        return;
    }
    if (call->type == MESOS__V1__EXECUTOR__CALL__TYPE__SUBSCRIBE) {
        begin(d, r, &address, ip, call, is_back);
        return;
    }
    AUTO_FREE char *key = driver_key(&address, ip);
    const struct driver *e = map_get(&d->drivers->by_address, key);
    if (e == NULL || e->request != NULL || !is_for(e, call)) {
        log_warning("Dropping a message of the driver %s for executor '%s' of framework %s, which "
                    "it has not registered",
                    address.text, call->executor_id->value, call->framework_id->value);
        http_respond_status(r, 202);
        return;
    }
    agent_call(d->agent, call, env_now(d->env));
    executor_api_answer(d, r);
    agent_daemon_touch(d);
}

#define DRIVERS "Takes what executors send that load Apache Mesos' libmesos."
#define ROW(name) {"/mesos.internal." name, ACTION_AS_EXECUTOR, "POST", receive, DRIVERS}
static const struct api_route routes[] = {
    ROW("RegisterExecutorMessage"),
    ROW("ReregisterExecutorMessage"),
    ROW("StatusUpdateMessage"),
    ROW("ExecutorToFrameworkMessage"),
    {0},
};

// ---- life ----

void agent_drivers_new(struct agent_daemon *d)
{
    d->drivers = mem_zalloc(sizeof(*d->drivers));
    d->drivers->out = libprocess_out_new(d->env);
    list_init(&d->drivers->former);
}

void agent_drivers_add_routes(struct agent_daemon *d)
{
    api_router_add(d->router, routes, d);
}

void agent_drivers_free(struct agent_daemon *d)
{
    struct agent_drivers *drivers = TAKE_PTR(d->drivers);
    if (drivers == NULL)
        return;
    libprocess_out_free(drivers->out);
    MAP_FOREACH (&drivers->by_address, entry) {
        struct driver *e = entry->value;
        e->peer = NULL;
        executor_stream_end(&e->base);
    }
    LIST_FOREACH (&drivers->former, struct former_driver, link, former)
        mem_free(former);
    MAP_FOREACH (&drivers->kept, entry) {
        mem_free(entry->value);
    }
    map_free(&drivers->by_address);
    map_free(&drivers->kept);
    map_free(&drivers->foreign);
    mem_free(drivers);
}
