// SPDX-License-Identifier: Apache-2.0
//
// How a simulated mesos-marathon speaks with the master: as src/tools/client/scheduler.c does. A
// call that was not answered, or a stream that ended, costs the subscription, and the next one is
// tried until it works. What is said meanwhile is lost.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "model/framework.h"
#include "model/task_state.h"
#include "sim/ledger.h"
#include "sim/other_cluster.h"
#include "sim/process.h"
#include "sim/restores.h"
#include "sim/shop.h"

#define STREAM_SILENCE_NS (75 * NS_PER_S)
#define TYPE(NAME) MESOS__V1__SCHEDULER__CALL__TYPE__##NAME

static size_t number_of(const struct service_host *host)
{
    return HOSTS_MAX - SERVICE_HOSTS_MAX + host->index;
}

static void drop(struct service_host *host)
{
    if (host->stream != NULL)
        net_close(host->stream);
    if (host->calls != NULL)
        net_close(host->calls);
    host->stream = host->calls = NULL;
    host->is_subscribed = false;
    host->unanswered = 0;
}

static void try_later(struct service_host *host, int64_t delay_ns)
{
    if (host->env != NULL && host->wants_link)
        env_timer_set(host->env, &host->retry, delay_ns);
}

static void lose(struct service_host *host)
{
    drop(host);
    marathon_disconnected(host->core, service_now(host->all));
    service_host_touch(host);
    try_later(host, service_spread(host->all, 100 * NS_PER_MS, 5 * NS_PER_S));
}

// ---- calls ----

static void on_calls_opened(void *ctx)
{
    (void)ctx;
}

static void on_calls_frame(void *ctx, const void *data, size_t size)
{
    struct service_host *host = ctx;
    CHECK(size > 0 && ((const char *)data)[size - 1] == '\0' && host->unanswered > 0);
    host->unanswered--;
    if (strtol(data, NULL, 10) >= 400)
        TRACE(host->all->sim, "service %zu: the master refuses a call: %s", host->index,
              (const char *)data);
}

static void on_calls_closed(void *ctx)
{
    struct service_host *host = ctx;
    bool is_lost = host->unanswered > 0;
    host->calls = NULL;
    if (is_lost)
        lose(host);
}

// What the ledgers want to know of a call that goes out.
static void note_call(struct service_host *host, const struct buf *bytes)
{
    struct sim *sim = host->all->sim;
    ProtobufCMessage *message;
    CHECK(wire_decode(&mesos__v1__scheduler__call__descriptor, sim->scratch, bytes->data,
                      bytes->size, &message, NULL) == 0);
    const Mesos__V1__Scheduler__Call *call = (const void *)message;
    const Mesos__V1__Scheduler__Call__Acknowledge *body = call->acknowledge;
    if (sim->config.has_restores)
        restore_books_sent(host->all->restores, call);
    else if (!sim->config.is_scripted)
        service_books_sent(host, call);
    if (body != NULL)
        ledger_update_acknowledged(sim->ledger, marathon_framework_id(host->core),
                                   body->agent_id->value, body->task_id->value, body->uuid.data);
}

void service_link_send(struct service_host *host, Mesos__V1__Scheduler__Call__Type type,
                       struct buf *call)
{
    static const struct end_ops ops = {
        .opened = on_calls_opened, .frame = on_calls_frame, .closed = on_calls_closed};
    struct sim *sim = host->all->sim;
    if (!host->is_subscribed)
        return;
    if (type == TYPE(ACKNOWLEDGE) || type == TYPE(ACCEPT))
        note_call(host, call);
    Mesos__V1__FrameworkID id = MESOS__V1__FRAMEWORK_ID__INIT;
    Mesos__V1__Scheduler__Call rest = MESOS__V1__SCHEDULER__CALL__INIT;
    id.value = arena_strdup(sim->scratch, marathon_framework_id(host->core));
    rest.framework_id = &id;
    if (host->calls == NULL)
        host->calls = net_connect(sim, number_of(host), host_of_master(host->detector.leader),
                                  STREAM_SILENCE_NS, &ops, host);
    host->unanswered++;
    AUTO_BUF struct buf bytes = BUF_INIT;
    buf_putc(&bytes, 'C');
    buf_append(&bytes, host->stream_id, strlen(host->stream_id) + 1);
    buf_append(&bytes, call->data, call->size);
    wire_encode(&rest.base, &bytes);
    net_send(host->calls, bytes.data, bytes.size);
}

// ---- events ----

static void take_subscribed(struct service_host *host, const char *id)
{
    struct services *s = host->all;
    const char *own = marathon_framework_id(host->core);
    REQUIRE(s->sim, own[0] == '\0' || strcmp(own, id) == 0, "service %s is subscribed as %s", own,
            id);
    if (host->env->number == s->owner) {
        if (s->framework_id[0] != '\0' && strcmp(s->framework_id, id) != 0)
            ledger_framework_died(s->sim->ledger, s->framework_id);
        snprintf(s->framework_id, sizeof(s->framework_id), "%s", id);
    }
    host->is_subscribed = true;
    marathon_join_cluster(host->core, other_cluster_claim(s->sim, host->stream_master)->id);
    TRACE(s->sim, "service %zu is subscribed as %s", host->index, id);
}

// As the real shell does: a framework that was removed begins anew, any other refusal ends it.
static void take_error(struct service_host *host, const char *text)
{
    struct services *s = host->all;
    TRACE(s->sim, "service %zu: error: %s", host->index, text);
    drop(host);
    host->wants_link = false;
    if (strstr(text, "has been removed") == NULL || marathon_framework_id(host->core)[0] == '\0') {
        service_host_give_up(host, text);
        return;
    }
    mark(s->sim, MARK_SERVICE_REMOVED);
    ledger_framework_died(s->sim->ledger, marathon_framework_id(host->core));
    marathon_disconnected(host->core, service_now(s));
    marathon_forget_framework(host->core, service_now(s));
    service_books_clear(host);
    work_preempt_excuse(s, 0);
    host->is_forgotten = true;
    service_host_touch(host);
}

static void take_update(struct service_host *host, const Mesos__V1__TaskStatus *status)
{
    struct sim *sim = host->all->sim;
    TRACE(sim, "service %zu hears that %s is %s%s", host->index, status->task_id->value,
          task_state_name(status->state), status->has_uuid ? "" : " from the master");
    // What comes late to one that was followed by another has no place in the order.
    if (host->env->number == host->all->owner)
        ledger_update_received(sim->ledger, marathon_framework_id(host->core), status);
    if (sim->config.has_restores)
        restore_books_update(host->all->restores, status);
    else if (!sim->config.is_scripted)
        service_books_update(host, status);
    work_preempt_update(host->all, status);
}

static void on_frame(void *ctx, const void *data, size_t size)
{
    struct service_host *host = ctx;
    struct sim *sim = host->all->sim;
    ProtobufCMessage *message;
    struct error err;
    if (wire_decode(&mesos__v1__scheduler__event__descriptor, sim->scratch, data, size, &message,
                    &err) < 0)
        sim_fail(sim, "an event cannot be read: %s", err.text);
    const Mesos__V1__Scheduler__Event *event = (const void *)message;
    if (event->error != NULL) {
        take_error(host, event->error->message);
        return;
    }
    if (event->subscribed != NULL)
        take_subscribed(host, event->subscribed->framework_id->value);
    else if (event->update != NULL)
        take_update(host, event->update->status);
    else if (event->update_operation_status != NULL)
        operations_told(ledger_operations(sim->ledger), marathon_framework_id(host->core),
                        event->update_operation_status->status);
    else if (event->offers != NULL)
        service_moves_offers(host, event->offers);
    else if (event->silent_agents != NULL)
        service_books_silence(host, event->silent_agents);
    if (sim->config.has_stack)
        shop_note_event(host->all->shop, event);
    marathon_take_event(host->core, event, service_now(host->all));
    service_host_touch(host);
}

static void on_closed(void *ctx)
{
    struct service_host *host = ctx;
    host->stream = NULL;
    lose(host);
}

// ---- the subscription ----

static Mesos__V1__FrameworkInfo *make_framework(const struct service_host *host)
{
    static const Mesos__V1__FrameworkInfo__Capability__Type types[] = {
        MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__PARTITION_AWARE,
        MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__REGION_AWARE,
        MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__MULTI_ROLE,
    };
    const struct services *s = host->all;
    struct arena *arena = s->sim->scratch;
    const char *id = marathon_framework_id(host->core);
    Mesos__V1__FrameworkInfo *info =
        WIRE_NEW(arena, Mesos__V1__FrameworkInfo, mesos__v1__framework_info);
    info->user = arena_strdup(arena, "joe");
    info->name = arena_strdup(arena, "marathon");
    info->has_failover_timeout = info->has_checkpoint = info->checkpoint = true;
    info->failover_timeout = s->failover_timeout;
    info->roles = arena_calloc(arena, 2, sizeof(*info->roles));
    info->roles[info->n_roles++] = arena_strdup(arena, s->role);
    if (s->sim->config.has_scavengers)
        info->roles[info->n_roles++] = arena_strdup(arena, "batch");
    info->capabilities = arena_calloc(arena, ARRAY_COUNT(types), sizeof(*info->capabilities));
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        Mesos__V1__FrameworkInfo__Capability *capability = WIRE_NEW(
            arena, Mesos__V1__FrameworkInfo__Capability, mesos__v1__framework_info__capability);
        capability->has_type = true;
        capability->type = types[i];
        info->capabilities[info->n_capabilities++] = capability;
    }
    // Without this label, a master refuses to mark an agent gone that only the service knows.
    if (s->sim->config.silence_timeout_ns > 0 || s->has_work || s->restores != NULL ||
        s->shop != NULL) {
        Mesos__V1__Label *label = WIRE_NEW(arena, Mesos__V1__Label, mesos__v1__label);
        label->key = arena_strdup(arena, FRAMEWORK_SERVICE_LABEL);
        info->labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
        info->labels->labels = arena_calloc(arena, 1, sizeof(*info->labels->labels));
        info->labels->labels[info->labels->n_labels++] = label;
    }
    if (id[0] != '\0') {
        info->id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
        info->id->value = arena_strdup(arena, id);
    }
    return info;
}

static void on_opened(void *ctx)
{
    struct service_host *host = ctx;
    struct services *s = host->all;
    Mesos__V1__Scheduler__Call__Subscribe body = MESOS__V1__SCHEDULER__CALL__SUBSCRIBE__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    // The master answers such a SUBSCRIBE with 503, before its core sees it.
    if (cluster_is_foreign(marathon_cluster_id(host->core),
                           other_cluster_claim(s->sim, host->stream_master))) {
        lose(host);
        return;
    }
    snprintf(host->stream_id, sizeof(host->stream_id), "service-%llu",
             (unsigned long long)++s->next_stream);
    body.framework_info = make_framework(host);
    call.has_type = true;
    call.type = TYPE(SUBSCRIBE);
    call.framework_id = body.framework_info->id;
    call.subscribe = &body;
    AUTO_BUF struct buf bytes = BUF_INIT;
    buf_putc(&bytes, 'S');
    buf_append(&bytes, host->stream_id, strlen(host->stream_id) + 1);
    wire_encode(&call.base, &bytes);
    net_send(host->stream, bytes.data, bytes.size);
}

static void on_retry(struct timer *timer, struct instant now)
{
    static const struct end_ops ops = {.opened = on_opened, .frame = on_frame, .closed = on_closed};
    (void)now;
    struct service_host *host = CONTAINER_OF(timer, struct service_host, retry);
    struct sim *sim = host->all->sim;
    if (host->stream != NULL || !host->wants_link || !host->detector.knows)
        return;
    bool has_joined = marathon_cluster_id(host->core)[0] != '\0';
    host->stream_master = other_cluster_mislead(sim, host->detector.leader, has_joined);
    host->stream = net_connect(sim, number_of(host), host_of_master(host->stream_master),
                               STREAM_SILENCE_NS, &ops, host);
}

static void on_leader_changed(void *ctx)
{
    struct service_host *host = ctx;
    if (!host->detector.knows || !host->wants_link || host->failed)
        return;
    if (host->stream != NULL)
        lose(host);
    try_later(host, 0);
}

void service_link_begin(struct service_host *host)
{
    host->retry.run = on_retry;
    host->wants_link = true;
    if (host->detector.env == NULL && !host->detector.knows) {
        host->detector.on_change = on_leader_changed;
        host->detector.ctx = host;
        detector_start(&host->detector, host->all->sim, number_of(host));
    }
    try_later(host, 0);
}

void service_link_end(struct service_host *host, bool is_crash)
{
    host->wants_link = false;
    if (!is_crash)
        drop(host); // else the caller lets the connections go
    host->stream = host->calls = NULL;
    host->is_subscribed = false;
    env_timer_cancel(host->env, &host->retry);
    detector_end(&host->detector, is_crash);
    host->detector = (struct detector){0};
}
