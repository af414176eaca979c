// SPDX-License-Identifier: Apache-2.0
//
// The master's shell in the simulated world. A connection's first frame says what it is: the link
// of an agent ('A' before each message), a framework's stream of events ('S', once), or its calls
// ('C' before each, or 'B': it has a broken text). The stream's id, which the framework chooses
// here, follows both. To agents and on streams the master sends bare messages; a call is answered
// by its HTTP status as text.

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "master/records.h"
#include "model/validate.h"
#include "net/link.h"
#include "replica/zookeeper/election.h"
#include "replica/zookeeper/store_zookeeper.h"
#include "sim/ledger.h"
#include "sim/other_cluster.h"
#include "sim/process.h"
#include "unit/master/invariants.h"

// One connection.
struct door {
    struct list link;
    struct sim *sim;
    struct master_host *host;
    struct end *end;
    struct master_subscriber subscriber;
    struct master_channel channel;
    bool is_stream, is_link, is_admitted;
    char framework_id[128]; // of a stream, once SUBSCRIBED
    char agent_id[128];     // of a link, once admitted
    struct arena *arena;    // owns:
    Meseta__Link__ToMaster *registration;
};

void master_host_touch(struct master_host *host)
{
    if (host->core != NULL)
        env_at_turn_end(host->env, &host->turn);
}

static void check(struct master_host *host)
{
    struct sim *sim = host->sim;
    books_check_offers(host->books);
    promises_check(host);
    // Walking all the books after each event would be most of the work.
    if (++sim->check_count % (sim->config.is_large ? 4096 : 16) == 0)
        master_check(host->core);
}

extern uint64_t steps_taken;

// What one call may walk over does not depend on how much the master has, but for that an agent may
// go with all its tasks. Counted only with -Dsteps=true.
enum { CALL_STEPS_MAX = 1000, TEARDOWN_STEPS_MAX = 2500, STEPS_MAX = 20000, BYTES_PER_STEP = 16 };

static void begin_call(struct master_host *host)
{
    host->steps = steps_taken;
}

static void end_call(struct master_host *host, size_t size, const char *what)
{
    uint64_t steps = steps_taken - host->steps;
    uint64_t most = host->call_size == 0            ? STEPS_MAX
                    : strcmp(what, "TEARDOWN") == 0 ? TEARDOWN_STEPS_MAX
                                                    : CALL_STEPS_MAX;
    most += size / BYTES_PER_STEP;
    REQUIRE(host->sim, steps <= most, "%s of %zu bytes makes the master walk over %llu records",
            what, size, (unsigned long long)steps);
}

static void end_turn(struct env_hook *hook, struct instant now)
{
    struct master_host *host = CONTAINER_OF(hook, struct master_host, turn);
    if (host->failed)
        return;
    begin_call(host);
    if (host->recovered && master_next(host->core) <= now.mono)
        master_step(host->core, now);
    end_call(host, 0, "a turn");
    if (host->store != NULL)
        store_flush(host->store);
    if (host->failed || !host->recovered)
        return;
    int64_t next = master_next(host->core);
    if (next <= now.mono || (host->store != NULL && store_is_pending(host->store)))
        master_host_touch(host);
    if (next == INT64_MAX)
        env_timer_cancel(host->env, &host->step);
    else
        env_timer_set(host->env, &host->step, next > now.mono ? next - now.mono : 0);
    check(host);
}

static void step(struct timer *timer, struct instant now)
{
    (void)now;
    master_host_touch(CONTAINER_OF(timer, struct master_host, step));
}

// ---- effects ----

static void free_door(struct door *door)
{
    list_remove(&door->link);
    arena_free(door->arena);
    mem_free(door);
}

static void send_message(struct door *door, const ProtobufCMessage *message)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    wire_encode(message, &bytes);
    REQUIRE(door->sim, !door->is_link || bytes.size <= LINK_FRAME_SIZE_MAX,
            "the master sends %zu bytes at once to an agent", bytes.size);
    net_send(door->end, bytes.data != NULL ? bytes.data : "", bytes.size);
}

static void mark_event(struct sim *sim, const Mesos__V1__Scheduler__Event *event)
{
    static const enum mark of_state[] = {
        [MESOS__V1__TASK_STATE__TASK_FINISHED] = MARK_TASK_FINISHED,
        [MESOS__V1__TASK_STATE__TASK_FAILED] = MARK_TASK_FAILED,
        [MESOS__V1__TASK_STATE__TASK_KILLED] = MARK_TASK_KILLED,
        [MESOS__V1__TASK_STATE__TASK_LOST] = MARK_TASK_LOST,
        [MESOS__V1__TASK_STATE__TASK_ERROR] = MARK_TASK_INVALID,
        [MESOS__V1__TASK_STATE__TASK_DROPPED] = MARK_TASK_DROPPED,
        [MESOS__V1__TASK_STATE__TASK_UNREACHABLE] = MARK_TASK_UNREACHABLE,
        [MESOS__V1__TASK_STATE__TASK_GONE] = MARK_TASK_GONE,
        [MESOS__V1__TASK_STATE__TASK_UNKNOWN] = MARK_TASK_UNKNOWN,
    };
    if (event->failure != NULL)
        mark(sim, MARK_FAILURE_EVENT);
    if (event->update == NULL)
        return;
    const Mesos__V1__TaskStatus *status = event->update->status;
    if ((size_t)status->state < ARRAY_COUNT(of_state) && of_state[status->state] != 0)
        mark(sim, of_state[status->state]);
    if (!status->has_reason)
        return;
    if (status->reason == MESOS__V1__TASK_STATUS__REASON__REASON_TASK_UNAUTHORIZED ||
        status->reason == MESOS__V1__TASK_STATUS__REASON__REASON_TASK_GROUP_UNAUTHORIZED)
        mark(sim, MARK_TASK_UNAUTHORIZED);
    if (status->reason == MESOS__V1__TASK_STATUS__REASON__REASON_INVALID_OFFERS)
        mark(sim, MARK_OFFER_INVALID);
    if (status->reason == MESOS__V1__TASK_STATUS__REASON__REASON_AGENT_REREGISTERED)
        mark(sim, MARK_UNREACHABLE_TASK_CAME_BACK);
    if (status->reason == MESOS__V1__TASK_STATUS__REASON__REASON_TASK_KILLED_DURING_LAUNCH)
        mark(sim, MARK_TASK_KILLED_QUEUED);
}

enum { UNREAD_SIZE_MAX = 1024 * 1024 };

// There may be any number of answers to a RECONCILE: they wait for a framework that does not read.
static void check_reader(const struct door *door, const Mesos__V1__Scheduler__Event *event)
{
    struct sim *sim = door->sim;
    if (!sim->config.is_large || event->update == NULL ||
        event->update->status->reason != MESOS__V1__TASK_STATUS__REASON__REASON_RECONCILIATION)
        return;
    size_t unread = net_waiting(door->end);
    REQUIRE(sim, unread < UNREAD_SIZE_MAX,
            "framework %s is told of more tasks, and has not read the last %zu bytes",
            door->framework_id, unread);
}

static void send_event(void *ctx, struct master_subscriber *subscriber,
                       const Mesos__V1__Scheduler__Event *event)
{
    struct master_host *host = ctx;
    struct sim *sim = host->sim;
    struct door *door = CONTAINER_OF(subscriber, struct door, subscriber);
    if (event->subscribed != NULL) {
        snprintf(door->framework_id, sizeof(door->framework_id), "%s",
                 event->subscribed->framework_id->value);
        books_offers_end(door->host->books, door->framework_id);
        promises_framework_subscribed(host, door->framework_id);
    }
    check_reader(door, event);
    books_event(host->books, door->framework_id, event);
    mark_event(sim, event);
    send_message(door, &event->base);
}

static size_t count_waiting(void *ctx, const struct master_subscriber *subscriber)
{
    (void)ctx;
    return net_waiting(CONTAINER_OF(subscriber, struct door, subscriber)->end);
}

static void close_subscriber(void *ctx, struct master_subscriber *subscriber)
{
    struct master_host *host = ctx;
    struct sim *sim = host->sim;
    struct door *door = CONTAINER_OF(subscriber, struct door, subscriber);
    REQUIRE(sim, subscriber->framework == NULL, "a stream is closed and still used");
    if (door->framework_id[0] != '\0')
        books_offers_end(door->host->books, door->framework_id);
    net_close(door->end);
    free_door(door);
}

static void note_to_agent(struct sim *sim, struct door *door, const Meseta__Link__ToAgent *message)
{
    if (message->registered != NULL) {
        snprintf(door->agent_id, sizeof(door->agent_id), "%s",
                 message->registered->agent_id->value);
        REQUIRE(sim, door->registration != NULL, "agent %s is admitted and never asked",
                door->agent_id);
        if (!door->is_admitted)
            books_agent_admitted(door->host->books, door->agent_id, door->registration);
        if (!door->is_admitted && door->registration->reregister != NULL)
            promises_agent_admitted(door->host, door->registration->reregister);
        door->is_admitted = true;
        if (message->type == MESETA__LINK__TO_AGENT__TYPE__REREGISTERED)
            mark(sim, MARK_AGENT_REREGISTERED);
    }
    if (message->run_task != NULL)
        books_run_task(door->host->books, door->agent_id, message->run_task);
    if (message->run_task_group != NULL)
        books_run_group(door->host->books, door->agent_id, message->run_task_group);
    if (message->apply_operation != NULL) {
        operations_begin(ledger_operations(sim->ledger), door->agent_id, message->apply_operation);
        books_operation(door->host->books, door->agent_id, message->apply_operation);
    }
    if (message->shutdown_framework != NULL)
        ledger_framework_shut_down(sim->ledger, message->shutdown_framework->framework_id->value,
                                   door->agent_id);
    if (message->refused != NULL)
        mark(sim, MARK_AGENT_REFUSED);
    if (message->reconcile != NULL)
        mark(sim, MARK_AGENT_RECONCILED);
    if (message->type == MESETA__LINK__TO_AGENT__TYPE__SHUTDOWN) {
        mark(sim, MARK_AGENT_TOLD_TO_SHUT_DOWN);
        door->is_admitted = false; // it may come again, over this link
        books_agent_disconnected(door->host->books, door->agent_id); // it is removed
    }
}

// What comes once in a call is not copied for each of its tasks: a small call would become a
// message that no link takes.
static void check_growth(const struct master_host *host, const Meseta__Link__ToAgent *message)
{
    AUTO_BUF struct buf whole = BUF_INIT, framework = BUF_INIT;
    wire_encode(&message->base, &whole);
    wire_encode(&message->run_task_group->framework_info->base, &framework);
    REQUIRE(host->sim, whole.size - framework.size <= host->call_size * 3 / 2 + 2000,
            "a call of %zu bytes becomes a message of %zu to an agent", host->call_size,
            whole.size);
}

static void send_agent(void *ctx, struct master_channel *channel,
                       const Meseta__Link__ToAgent *message)
{
    struct master_host *host = ctx;
    struct sim *sim = host->sim;
    struct door *door = CONTAINER_OF(channel, struct door, channel);
    note_to_agent(sim, door, message);
    promises_to_agent(host, message);
    if (message->run_task_group != NULL)
        check_growth(host, message);
    if (sim->trace && message->type != MESETA__LINK__TO_AGENT__TYPE__PING)
        sim_trace(sim, "master -> agent %s: %s", door->agent_id,
                  wire_enum_name(&meseta__link__to_agent__type__descriptor, (int)message->type));
    send_message(door, &message->base);
}

static void close_agent(void *ctx, struct master_channel *channel)
{
    struct master_host *host = ctx;
    struct sim *sim = host->sim;
    struct door *door = CONTAINER_OF(channel, struct door, channel);
    REQUIRE(sim, channel->agent == NULL, "a link is closed and still used");
    books_agent_disconnected(door->host->books, door->agent_id);
    net_close(door->end);
    REQUIRE(sim, channel->admission == NULL, "a link is closed while it waits to be admitted");
    free_door(door);
}

// ---- inputs ----

static ProtobufCMessage *decode(struct sim *sim, const ProtobufCMessageDescriptor *descriptor,
                                const ProtobufCMessageDescriptor *pinned, const void *data,
                                size_t size)
{
    ProtobufCMessage *message;
    struct error err;
    if (wire_decode_pinned(descriptor, sim->scratch, data, size, pinned, &message, &err) < 0)
        sim_fail(sim, "what was sent cannot be read: %s", err.text);
    return message;
}

static void take_agent_message(struct door *door, const void *data, size_t size)
{
    struct sim *sim = door->sim;
    Meseta__Link__ToMaster *message = (void *)decode(sim, &meseta__link__to_master__descriptor,
                                                     MASTER_AGENT_MESSAGE_PINNED, data, size);
    door->is_link = true;
    const char *type =
        wire_enum_name(&meseta__link__to_master__type__descriptor, (int)message->type);
    if (sim->trace && message->type != MESETA__LINK__TO_MASTER__TYPE__PONG)
        sim_trace(sim, "agent %s -> master: %s", door->agent_id, type);
    if ((message->register_ != NULL || message->reregister != NULL) &&
        door->channel.admission == NULL) {
        struct arena *old = door->arena;
        door->arena = arena_new(0, 0);
        door->registration = WIRE_COPY(door->arena, Meseta__Link__ToMaster, message);
        arena_free(old);
    }
    if (message->reregister != NULL)
        promises_agent_reports(door->host, message->reregister);
    if (door->channel.agent != NULL)
        books_from_agent(door->host->books, door->agent_id, message);
    struct master_host *host = door->host;
    begin_call(host);
    master_agent_message(host->core, &door->channel, message, sim->now);
    end_call(host, size, type);
}

static Mesos__V1__Scheduler__Call *decode_call(struct sim *sim, const char *data, size_t size)
{
    size_t id_size = strnlen(data, size);
    CHECK(id_size < size);
    return (void *)decode(sim, &mesos__v1__scheduler__call__descriptor, MASTER_CALL_PINNED,
                          data + id_size + 1, size - id_size - 1);
}

static void take_subscribe(struct door *door, const char *data, size_t size)
{
    struct sim *sim = door->sim;
    Mesos__V1__Scheduler__Call *call = decode_call(sim, data, size);
    struct error err;
    if (validate_scheduler_call(call, &err) < 0)
        sim_fail(sim, "a SUBSCRIBE is not sound: %s", err.text);
    door->is_stream = true;
    door->subscriber.takes_use = sim->config.silence_timeout_ns > 0;
    master_subscribe(door->host->core, call->subscribe, &door->subscriber, data, sim->now);
}

static void take_call(struct door *door, const char *data, size_t size)
{
    struct sim *sim = door->sim;
    Mesos__V1__Scheduler__Call *call = decode_call(sim, data, size);
    struct error err;
    const char *framework_id = call->framework_id->value;
    char *id = arena_strdup(sim->scratch, framework_id);
    if (validate_scheduler_call(call, &err) < 0)
        sim_fail(sim, "a call is not sound: %s", err.text);
    const char *type =
        wire_enum_name(&mesos__v1__scheduler__call__type__descriptor, (int)call->type);
    TRACE(sim, "framework %s -> master: %s", framework_id, type);
    books_call_begins(door->host->books, id, call);
    const char *promise = promises_of_call(door->host, call);
    door->host->call_size = size;
    begin_call(door->host);
    int status = master_call(door->host->core, call, data, NULL, sim->now, &err);
    end_call(door->host, size, type);
    door->host->call_size = 0;
    books_call_ends(door->host->books, id, call, status);
    if (promise != NULL && status == 202)
        promises_give(door->host, promise);
    if (status >= 400) {
        TRACE(sim, "call of framework %s: %d %s", id, status, err.text);
        if (strstr(err.text, "stream ID") != NULL)
            mark(sim, MARK_CALL_OF_OLD_STREAM);
    }
    char answer[16];
    int answer_size = snprintf(answer, sizeof(answer), "%d", status);
    net_send(door->end, answer, (size_t)answer_size + 1);
}

// Never comes to the core, which would pass the text on to who cannot read it.
static void refuse_broken(struct door *door, const char *data, size_t size)
{
    struct sim *sim = door->sim;
    size_t head = strlen(data) + 1;
    ProtobufCMessage *message;
    REQUIRE(sim,
            wire_decode_pinned(&mesos__v1__scheduler__call__descriptor, sim->scratch, data + head,
                               size - head, MASTER_CALL_PINNED, &message, NULL) < 0,
            "a call with a text that is not UTF-8 can be read");
    mark(sim, MARK_CALL_BROKEN);
    net_send(door->end, "400", sizeof("400"));
}

static void on_frame(void *ctx, const void *data, size_t size)
{
    struct door *door = ctx;
    struct master_host *host = door->host;
    const char *bytes = data;
    CHECK(size > 0 && host->core != NULL);
    // The door may be gone afterwards.
    if (bytes[0] == 'A')
        take_agent_message(door, bytes + 1, size - 1);
    else if (bytes[0] == 'S')
        take_subscribe(door, bytes + 1, size - 1);
    else if (bytes[0] == 'B')
        refuse_broken(door, bytes + 1, size - 1);
    else
        take_call(door, bytes + 1, size - 1);
    check(host);
    master_host_touch(host);
}

static void on_closed(void *ctx)
{
    struct door *door = ctx;
    struct sim *sim = door->sim;
    struct master_host *host = door->host;
    begin_call(host);
    if (door->is_stream) {
        if (door->subscriber.framework != NULL)
            books_offers_end(door->host->books, door->framework_id);
        master_subscriber_closed(door->host->core, &door->subscriber, sim->now);
    }
    if (door->is_link) {
        bool was_used = door->channel.agent != NULL;
        master_channel_closed(door->host->core, &door->channel, sim->now);
        if (was_used)
            books_agent_disconnected(door->host->books, door->agent_id);
    }
    end_call(host, 0, "the end of a connection");
    free_door(door);
    check(host);
    master_host_touch(host);
}

static void accept_master(struct sim *sim, size_t index, struct end *end)
{
    static const struct end_ops ops = {.frame = on_frame, .closed = on_closed};
    struct master_host *host = &sim->masters[index];
    CHECK(host->core != NULL);
    struct door *door = mem_zalloc(sizeof(*door));
    door->sim = sim;
    door->host = host;
    door->end = end;
    door->channel.number = master_number_link(host->core);
    list_append(&host->doors, &door->link);
    end->ops = &ops;
    end->ctx = door;
}

void net_accept(struct sim *sim, size_t host, struct end *end)
{
    if (host >= HOST_ZOO)
        zoo_accept(sim, host - HOST_ZOO, end);
    else if (!other_cluster_accept(sim, host, end))
        accept_master(sim, host, end);
}

void master_host_teardown(struct master_host *host, const char *framework_id)
{
    struct sim *sim = host->sim;
    TRACE(sim, "an operator removes framework %s", framework_id);
    char *id = arena_strdup(sim->scratch, framework_id);
    books_offers_end(host->books, id);
    master_host_touches(host);
    master_teardown(host->core, id, NULL, sim->now, NULL);
    master_host_touched(host, "TEARDOWN by an operator");
}

// ---- leading ----

void master_host_recover(struct master_host *host, const struct master_item *items, size_t count)
{
    struct sim *sim = host->sim;
    struct error err;
    if (master_recover(host->core, items, count, sim->now, &err) < 0)
        sim_fail(sim, "the registry cannot be read: %s", err.text);
    TRACE(sim, "master %zu leads", host->index);
    host->recovered = true;
    sim->net.has_listener[host_of_master(host->index)] = other_cluster_settle(host, items, count);
    check(host);
    master_host_touch(host);
}

static void on_registry_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                               const struct error *err)
{
    struct master_host *host = ctx;
    struct sim *sim = host->sim;
    if (result < 0) {
        if (result != -ESTALE && result != -ETIMEDOUT && !registry_was_lost(host, result))
            sim_fail(sim, "master %zu cannot read the registry: %s", host->index, err->text);
        REQUIRE(sim, result != -ETIMEDOUT || !host->leads_calmly,
                "master %zu has waited in vain: %s", host->index, err->text);
        mark(sim, result == -ETIMEDOUT ? MARK_LOAD_TIMED_OUT : MARK_TAKEOVER_REFUSED);
        master_host_give_up(host, err->text);
        return;
    }
    struct master_item *copy = arena_calloc(sim->scratch, count + 1, sizeof(*copy));
    for (size_t i = 0; i < count; i++)
        copy[i] = (struct master_item){
            .key = items[i].key, .value = items[i].value, .size = items[i].size};
    registry_read(sim, host->env->number, copy, count);
    master_host_recover(host, copy, master_host_own_items(copy, count));
}

static void begin_leading(struct master_host *host)
{
    struct sim *sim = host->sim;
    TRACE(sim, "master %zu is elected", host->index);
    host->leads = true;
    host->leads_calmly = sim->calm;
    if (host->store == NULL) {
        struct master_item *items;
        size_t count = disk_load(&sim->disk, sim->scratch, &items);
        master_host_recover(host, items, count);
        return;
    }
    AUTO_BUF struct buf znode = BUF_INIT;
    CHECK(election_put_znode(host->election, &znode));
    store_set_leader(host->store, znode.data);
    store_load(host->store, on_registry_loaded, host);
    master_host_touch(host);
}

static void on_leader_changed(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    struct master_host *host = ctx;
    (void)leader;
    if (host->failed)
        return;
    if (host->leads && !is_self) {
        mark(host->sim, MARK_LEADERSHIP_LOST);
        master_host_give_up(host, "it leads no more");
    } else if (!host->leads && is_self) {
        begin_leading(host);
    }
}

static void on_election_failed(void *ctx, const struct error *why)
{
    struct master_host *host = ctx;
    sim_fail(host->sim, "master %zu cannot contend: %s", host->index, why->text);
}

// ---- life ----

static void answer(void *ctx, void *waiter, int status, const char *text)
{
    (void)text;
    operator_answered(ctx, waiter, status);
}

void master_host_touches(struct master_host *host)
{
    begin_call(host);
}

void master_host_touched(struct master_host *host, const char *what)
{
    end_call(host, 0, what);
    check(host);
    master_host_touch(host);
}

// The master acknowledges for a framework that it removes what that was not told. Another master
// may let it come back.
static void notice(void *ctx, const struct master_notice *notice)
{
    struct master_host *host = ctx;
    if (notice->kind == NOTICE_FRAMEWORK_REMOVED)
        map_put(&host->removed, notice->framework->id, host);
    if (notice->kind == NOTICE_FRAMEWORK_REMOVED)
        operations_excuse(ledger_operations(host->sim->ledger), NULL, notice->framework->id);
}

static void task_ended(void *ctx, const struct task *t, const char *hostname)
{
    (void)hostname;
    const struct master_host *host = ctx;
    ledger_task_recorded(host->sim->ledger, t->framework->id, t->id, t->resources);
}

static const struct master_ops ops = {
    .task_ended = task_ended,
    .answer = answer,
    .send_event = send_event,
    .count_waiting = count_waiting,
    .close_subscriber = close_subscriber,
    .send_agent = send_agent,
    .close_agent = close_agent,
    .apply = master_host_apply,
    .notice = notice,
};

static void make_core(struct master_host *host, struct instant now)
{
    struct sim *sim = host->sim;
    struct master_options options;
    char id[32], ip[32], hostname[32];
    master_options_init(&options);
    snprintf(id, sizeof(id), "M%u", ++sim->generation);
    snprintf(ip, sizeof(ip), "10.0.0.%zu", host->index + 1);
    snprintf(hostname, sizeof(hostname), "master-%zu", host->index);
    options.id = id;
    options.ip = ip;
    options.port = (uint16_t)(5050 + host->index);
    options.hostname = hostname;
    options.allocation_interval_ns = sim->config.allocation_interval_ns;
    options.offer_timeout_ns = sim->config.offer_timeout_ns;
    options.agent_ping_timeout_ns = sim->config.ping_timeout_ns;
    options.agent_silence_timeout_ns = sim->config.silence_timeout_ns;
    options.max_agent_ping_timeouts = sim->config.max_ping_timeouts;
    options.agent_reregister_timeout_ns = sim->config.reregister_timeout_ns;
    options.max_completed_frameworks = sim->config.max_completed_frameworks;
    options.max_completed_tasks_per_framework = sim->config.max_completed_tasks;
    options.max_unreachable_tasks_per_framework = sim->config.max_unreachable_tasks;
    options.acls = sim->config.acls == ACLS_AT_MASTERS ? sim->acls : NULL;
    options.seed = prng_u64(&sim->prng);
    TRACE(sim, "master %zu begins as %s, process %llu", host->index, id,
          (unsigned long long)host->env->number);
    host->core = master_new(&options, &ops, host, now);
}

static void start(struct timer *timer, struct instant now)
{
    static const struct election_callbacks callbacks = {.on_leader = on_leader_changed,
                                                        .on_failed = on_election_failed};
    struct master_host *host = CONTAINER_OF(timer, struct master_host, start);
    struct sim *sim = host->sim;
    host->env = process_new(sim, host_of_master(host->index));
    host->leads = host->recovered = host->failed = false;
    host->books = books_new(host);
    make_core(host, now);
    if (sim->group != NULL) {
        master_group_start(host);
        return;
    }
    struct election_options election = {.session_timeout_ns = sim->config.session_timeout_ns,
                                        .candidate = master_info(host->core)};
    if (sim->config.has_zoo) {
        election.url = "zk://zoo:2181/mesos";
        struct store_zookeeper_options store = {
            .url = election.url,
            .session_timeout_ns = sim->config.session_timeout_ns,
            .fetch_timeout_ns = 60 * NS_PER_S,
            .store_timeout_ns = 20 * NS_PER_S,
        };
        CHECK(store_zookeeper_new(host->env, &store, &host->store, NULL) == 0);
    }
    CHECK(election_new(host->env, &election, &callbacks, host, &host->election, NULL) == 0);
}

// The process is gone; its connections are the caller's matter.
static void forget(struct master_host *host)
{
    struct sim *sim = host->sim;
    if (host->recovered)
        master_count_marks(host);
    sim->net.has_listener[host_of_master(host->index)] = false;
    if (sim->group != NULL)
        master_group_end(host);
    host->election = election_free(host->election);
    host->store = store_free(host->store);
    host->core = master_free(host->core);
    env_timer_cancel(host->env, &host->step);
    env_hook_cancel(&host->turn);
    host->env = process_free(host->env);
    host->books = books_free(host->books);
    map_free(&host->removed);
    promises_forget_master(host);
    LIST_FOREACH (&host->doors, struct door, link, door)
        free_door(door);
    master_host_forget_writes(host);
    operator_forget(host);
    host->leads = host->recovered = false;
}

static void on_ended(struct timer *timer, struct instant now)
{
    (void)now;
    struct master_host *host = CONTAINER_OF(timer, struct master_host, start);
    size_t number = host_of_master(host->index);
    if (host->sim->net.paused_until[number] > host->sim->now.mono) {
        timer_set(&host->sim->timers, timer, host->sim->net.paused_until[number]);
        return;
    }
    TRACE(host->sim, "master %zu ends", host->index);
    forget(host);
    net_leave_host(host->sim, number);
    host->start.run = start;
    after(host->sim, &host->start, draw_spread(host->sim, 100 * NS_PER_MS, 20 * NS_PER_S));
}

void master_host_give_up(struct master_host *host, const char *why)
{
    if (host->failed)
        return;
    TRACE(host->sim, "master %zu gives up: %s", host->index, why);
    host->failed = true;
    host->start.run = on_ended;
    after(host->sim, &host->start, 0);
}

void master_host_init(struct sim *sim, size_t index)
{
    struct master_host *host = &sim->masters[index];
    host->sim = sim;
    host->index = index;
    host->step.run = step;
    host->start.run = start;
    host->turn.run = end_turn;
    list_init(&host->turn.link);
    list_init(&host->doors);
    list_init(&host->writes);
    list_init(&host->waiters);
}

void master_host_start(struct master_host *host)
{
    if (host->core == NULL && !timer_is_set(&host->start))
        after(host->sim, &host->start, draw_spread(host->sim, NS_PER_MS, NS_PER_S));
}

void master_host_stop(struct master_host *host)
{
    if (host->core != NULL)
        master_host_give_up(host, "it is stopped");
}

void master_host_crash(struct master_host *host)
{
    struct sim *sim = host->sim;
    if (host->core == NULL)
        return;
    TRACE(sim, "master %zu crashes", host->index);
    mark(sim, MARK_MASTER_CRASHED);
    master_host_free(host);
    net_crash_host(sim, host_of_master(host->index), chance(sim, 0.2));
    if (!sim->config.has_zoo)
        disk_crash(&sim->disk);
    host->start.run = start;
}

void master_host_free(struct master_host *host)
{
    timer_cancel(&host->sim->timers, &host->start);
    if (host->core == NULL)
        return;
    host->env->is_crashed = true;
    forget(host);
}

struct master_host *master_leading(const struct sim *sim)
{
    const struct master_host *found = NULL;
    for (size_t i = 0; i < sim->config.master_count; i++) {
        const struct master_host *host = &sim->masters[i];
        if (host->core == NULL || !host->recovered || host->failed)
            continue;
        if (found != NULL)
            return NULL;
        found = host;
    }
    return (struct master_host *)(uintptr_t)found;
}
