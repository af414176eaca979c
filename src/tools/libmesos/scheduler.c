// SPDX-License-Identifier: Apache-2.0
//
// The public scheduler API, built on client/scheduler.h. Options and calls are assembled as JSON,
// so that users can add fields, and are then decoded as a master would. Events are dispatched to
// the user's callbacks.

#include <mesos/scheduler.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/calls.h"
#include "env/machine.h"
#include "libmesos/host.h"
#include "wire/content.h"

#define MAGIC 0x6c736368u
#define CALL(NAME) MESOS__V1__SCHEDULER__CALL__TYPE__##NAME

struct mesos_scheduler {
    uint32_t magic;
    struct host host;
    struct scheduler *scheduler;
    struct mesos_scheduler_callbacks callbacks;
    void *ctx;
    bool explicit_acknowledgements;
    bool is_stopping;
    bool has_warned; // of a lost connection, since the last event
    int status;
    struct env_hook stop; // checks whether all calls are answered
};

// ---- events ----

static void on_offers(struct mesos_scheduler *s, const Mesos__V1__Scheduler__Event__Offers *offers)
{
    for (size_t i = 0; i < offers->n_offers; i++)
        if (s->callbacks.offer != NULL)
            s->callbacks.offer(s->ctx, s, host_message(offers->offers[i]));
        else
            mesos_decline(s, host_message(offers->offers[i]), -1, NULL);
}

static void on_event(void *ctx, const Mesos__V1__Scheduler__Event *event)
{
    struct mesos_scheduler *s = CHECK_CAST(mesos_scheduler, MAGIC, ctx);
    s->has_warned = false;
    if (s->callbacks.event != NULL)
        s->callbacks.event(s->ctx, s, host_message(event));
    if (event->subscribed != NULL && s->callbacks.subscribed != NULL)
        s->callbacks.subscribed(s->ctx, s, event->subscribed->framework_id->value);
    if (event->offers != NULL)
        on_offers(s, event->offers);
    if (event->rescind != NULL && s->callbacks.rescinded != NULL)
        s->callbacks.rescinded(s->ctx, s, event->rescind->offer_id->value);
    if (event->update != NULL && s->callbacks.update != NULL)
        s->callbacks.update(s->ctx, s, host_message(event->update->status));
    if (event->update != NULL && !s->explicit_acknowledgements)
        mesos_acknowledge(s, host_message(event->update->status), NULL);
    if (event->message != NULL && s->callbacks.message != NULL)
        s->callbacks.message(s->ctx, s, event->message->agent_id->value,
                             event->message->executor_id->value, event->message->data.data,
                             event->message->data.len);
    const Mesos__V1__Scheduler__Event__Failure *failure = event->failure;
    if (failure != NULL && s->callbacks.failure != NULL)
        s->callbacks.failure(s->ctx, s, failure->agent_id != NULL ? failure->agent_id->value : NULL,
                             failure->executor_id != NULL ? failure->executor_id->value : NULL,
                             failure->has_status ? failure->status : 0);
}

static void look_whether_done(struct mesos_scheduler *s)
{
    if (s->is_stopping)
        env_at_turn_end(s->host.env, &s->stop);
}

static void on_stop_due(struct env_hook *hook, struct instant)
{
    struct mesos_scheduler *s = CONTAINER_OF(hook, struct mesos_scheduler, stop);
    if (scheduler_pending(s->scheduler) == 0)
        env_stop(s->host.env, s->status);
}

static void on_disconnected(void *ctx, const struct error *why)
{
    struct mesos_scheduler *s = CHECK_CAST(mesos_scheduler, MAGIC, ctx);
    if (s->callbacks.disconnected != NULL)
        s->callbacks.disconnected(s->ctx, s, why->text);
    else if (!s->has_warned && !s->is_stopping)
        log_warning("Not connected to the master, still trying: %s", why->text);
    s->has_warned = true;
    look_whether_done(s);
}

static void on_refused(void *ctx, const struct error *why)
{
    struct mesos_scheduler *s = CHECK_CAST(mesos_scheduler, MAGIC, ctx);
    if (s->callbacks.refused != NULL)
        s->callbacks.refused(s->ctx, s, why->text);
    env_stop(s->host.env, s->is_stopping ? s->status : -EPERM);
}

static void on_call_refused(void *ctx, Mesos__V1__Scheduler__Call__Type type, int status,
                            const char *text)
{
    struct mesos_scheduler *s = CHECK_CAST(mesos_scheduler, MAGIC, ctx);
    const char *name = wire_enum_name(&mesos__v1__scheduler__call__type__descriptor, (int)type);
    if (s->callbacks.call_refused != NULL)
        s->callbacks.call_refused(s->ctx, s, name != NULL ? name : "", status, text);
}

static void on_calls_answered(void *ctx)
{
    look_whether_done(CHECK_CAST(mesos_scheduler, MAGIC, ctx));
}

static void on_woken(void *ctx)
{
    struct mesos_scheduler *s = CHECK_CAST(mesos_scheduler, MAGIC, ctx);
    if (s->callbacks.woken != NULL)
        s->callbacks.woken(s->ctx, s);
}

// ---- life ----

// Refuses an unknown name, which the decoder would drop silently.
static int put_capability(struct json_writer *w, const char *name, struct error *err)
{
    if (wire_enum_value(&mesos__v1__framework_info__capability__type__descriptor, name) <= 0)
        return error_set(err, -EINVAL, "Unknown capability '%s'", name);
    json_object_open(w);
    json_key_string(w, "type", name);
    json_object_close(w);
    return 0;
}

static int make_framework(const struct mesos_scheduler_options *o, struct arena *arena,
                          Mesos__V1__FrameworkInfo **ret_info, struct error *err)
{
    static const char *const any_role[] = {"*", NULL};
    if (o->master == NULL || o->name == NULL)
        return error_set(err, -EINVAL, "A scheduler needs a master and a name");
    AUTO_FREE char *user = o->user != NULL ? mem_strdup(o->user) : machine_user_name();
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key_string(&w, "name", o->name);
    json_key_string(&w, "user", user);
    json_key(&w, "roles");
    json_array_open(&w);
    for (const char *const *role = o->roles != NULL ? o->roles : any_role; *role != NULL; role++)
        json_string(&w, *role);
    json_array_close(&w);
    json_key(&w, "capabilities");
    json_array_open(&w);
    int r = put_capability(&w, "MULTI_ROLE", err);
    for (size_t i = 0; r == 0 && o->capabilities != NULL && o->capabilities[i] != NULL; i++)
        r = put_capability(&w, o->capabilities[i], err);
    if (r < 0)
        return r;
    json_array_close(&w);
    json_key_double(&w, "failover_timeout", o->failover_timeout);
    json_key_bool(&w, "checkpoint", o->checkpoint);
    if (o->principal != NULL)
        json_key_string(&w, "principal", o->principal);
    if (o->framework_id != NULL)
        host_put_value(&w, "id", o->framework_id);
    r = host_put_more(&w, o->framework_info, "FrameworkInfo", err);
    if (r < 0)
        return r;
    json_object_close(&w);
    ProtobufCMessage *message;
    r = wire_json_decode(&mesos__v1__framework_info__descriptor, arena, text.data, text.size,
                         &message, err);
    if (r < 0)
        return error_wrap(err, -EINVAL, "FrameworkInfo");
    *ret_info = (Mesos__V1__FrameworkInfo *)message;
    return 0;
}

static int begin(struct mesos_scheduler *s, const struct mesos_scheduler_options *o,
                 struct error *err)
{
    static const struct scheduler_callbacks callbacks = {
        .on_event = on_event,
        .on_disconnected = on_disconnected,
        .on_refused = on_refused,
        .on_call_refused = on_call_refused,
        .on_calls_answered = on_calls_answered,
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__FrameworkInfo *info = NULL;
    host_print_warnings();
    int r = make_framework(o, arena, &info, err);
    if (r == 0)
        r = host_open(&s->host, on_woken, s, err);
    if (r < 0)
        return r;
    struct scheduler_options options = {
        .master = o->master,
        .content = o->json ? CONTENT_JSON : CONTENT_PROTOBUF,
        .framework_info = info,
        .principal = o->principal,
        .secret = o->secret,
    };
    return scheduler_new(s->host.env, &options, &callbacks, s, &s->scheduler, err);
}

int mesos_scheduler_new(const struct mesos_scheduler_options *options,
                        const struct mesos_scheduler_callbacks *callbacks, void *ctx,
                        struct mesos_scheduler **ret_scheduler, struct mesos_error *err)
{
    struct mesos_scheduler_options own;
    host_copy(&own, sizeof(own), options);
    struct mesos_scheduler *s = mem_zalloc(sizeof(*s));
    s->magic = MAGIC;
    s->ctx = ctx;
    host_copy(&s->callbacks, sizeof(s->callbacks), callbacks);
    s->explicit_acknowledgements = own.explicit_acknowledgements;
    s->stop.run = on_stop_due;
    list_init(&s->stop.link);
    struct error why = {0};
    int r = begin(s, &own, &why);
    if (r < 0) {
        mesos_scheduler_free(s);
        return host_fail(err, r, &why);
    }
    *ret_scheduler = s;
    return 0;
}

void mesos_scheduler_free(struct mesos_scheduler *s)
{
    if (s == NULL)
        return;
    CHECK(s->magic == MAGIC);
    scheduler_free(s->scheduler);
    env_hook_cancel(&s->stop);
    host_close(&s->host);
    s->magic = 0;
    mem_free(s);
}

int mesos_scheduler_run(struct mesos_scheduler *s)
{
    CHECK(s->magic == MAGIC);
    s->is_stopping = false;
    return env_run(s->host.env);
}

void mesos_scheduler_stop(struct mesos_scheduler *s, int status)
{
    CHECK(s->magic == MAGIC);
    s->is_stopping = true;
    s->status = status;
    look_whether_done(s);
}

void mesos_scheduler_wake(struct mesos_scheduler *s)
{
    host_wake(&s->host);
}

bool mesos_scheduler_is_subscribed(const struct mesos_scheduler *s)
{
    return scheduler_get_state(s->scheduler) == SCHEDULER_SUBSCRIBED &&
           scheduler_framework_id(s->scheduler)[0] != '\0';
}

const char *mesos_scheduler_framework_id(const struct mesos_scheduler *s)
{
    return scheduler_framework_id(s->scheduler);
}

// ---- calls ----

static int send_call(struct mesos_scheduler *s, const Mesos__V1__Scheduler__Call *call,
                     struct mesos_error *err)
{
    CHECK(s->magic == MAGIC);
    struct error why = {0};
    int r = scheduler_send(s->scheduler, call, &why);
    return r < 0 ? host_fail(err, r, &why) : 0;
}

// Decodes a call, which checks it, and sends it.
static int send_encoded(struct mesos_scheduler *s, enum content_type content, const void *data,
                        size_t size, struct mesos_error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const ProtobufCMessageDescriptor *descriptor = &mesos__v1__scheduler__call__descriptor;
    ProtobufCMessage *message = NULL;
    struct error why = {0};
    int r = content == CONTENT_JSON
                ? wire_json_decode(descriptor, arena, data, size, &message, &why)
                : wire_decode(descriptor, arena, data, size, &message, &why);
    if (r < 0) {
        error_wrap(&why, -EINVAL, "Not a call of a scheduler");
        return host_fail(err, -EINVAL, &why);
    }
    const Mesos__V1__Scheduler__Call *call = (const Mesos__V1__Scheduler__Call *)message;
    if (!call->has_type || call->type == CALL(UNKNOWN) || call->type == CALL(SUBSCRIBE)) {
        error_set(&why, -EINVAL, "A call needs a type other than SUBSCRIBE");
        return host_fail(err, -EINVAL, &why);
    }
    return send_call(s, call, err);
}

int mesos_call(struct mesos_scheduler *s, const char *json, struct mesos_error *err)
{
    return send_encoded(s, CONTENT_JSON, json, strlen(json), err);
}

int mesos_call_protobuf(struct mesos_scheduler *s, const void *data, size_t size,
                        struct mesos_error *err)
{
    return send_encoded(s, CONTENT_PROTOBUF, data, size, err);
}

static const Mesos__V1__Offer *offer_of(const struct mesos_message *message)
{
    const Mesos__V1__Offer *offer = (const Mesos__V1__Offer *)(const void *)message;
    CHECK(offer != NULL && offer->base.descriptor == &mesos__v1__offer__descriptor);
    return offer;
}

static void put_resource(struct json_writer *w, const char *name, double amount)
{
    if (amount <= 0)
        return;
    json_object_open(w);
    json_key_string(w, "name", name);
    json_key_string(w, "type", "SCALAR");
    json_key(w, "scalar");
    json_object_open(w);
    json_key_double(w, "value", amount);
    json_object_close(w);
    json_object_close(w);
}

static int put_task(struct json_writer *w, const struct mesos_task *t, const char *agent_id,
                    struct error *err)
{
    if (t->task_id == NULL)
        return error_set(err, -EINVAL, "A task needs an id");
    json_object_open(w);
    host_put_value(w, "task_id", t->task_id);
    json_key_string(w, "name", t->name != NULL ? t->name : t->task_id);
    host_put_value(w, "agent_id", agent_id);
    json_key(w, "resources");
    json_array_open(w);
    put_resource(w, "cpus", t->cpus);
    put_resource(w, "mem", t->mem);
    put_resource(w, "disk", t->disk);
    json_array_close(w);
    if (t->command != NULL)
        host_put_value(w, "command", t->command);
    int r = host_put_more(w, t->more, "TaskInfo", err);
    json_object_close(w);
    return r;
}

static void open_call(struct json_writer *w, struct buf *out, const char *type, const char *member)
{
    json_begin(w, out);
    json_object_open(w);
    json_key_string(w, "type", type);
    json_key(w, member);
    json_object_open(w);
}

static int close_call(struct mesos_scheduler *s, struct json_writer *w, struct mesos_error *err)
{
    json_object_close(w);
    json_object_close(w);
    return send_encoded(s, CONTENT_JSON, w->out->data, w->out->size, err);
}

static void put_filters(struct json_writer *w, double refuse_seconds)
{
    if (refuse_seconds < 0)
        return;
    json_key(w, "filters");
    json_object_open(w);
    json_key_double(w, "refuse_seconds", refuse_seconds);
    json_object_close(w);
}

int mesos_launch(struct mesos_scheduler *s, const struct mesos_message *message,
                 const struct mesos_task *tasks, size_t count, double refuse_seconds,
                 struct mesos_error *err)
{
    const Mesos__V1__Offer *offer = offer_of(message);
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    open_call(&w, &text, "ACCEPT", "accept");
    host_put_value(&w, "offer_ids", offer->id->value);
    json_key(&w, "operations");
    json_object_open(&w);
    json_key_string(&w, "type", "LAUNCH");
    json_key(&w, "launch");
    json_object_open(&w);
    json_key(&w, "task_infos");
    json_array_open(&w);
    const char *at = (const char *)tasks;
    for (size_t i = 0; i < count; i++) {
        struct mesos_task task;
        struct error why = {0};
        size_t size;
        memcpy(&size, at, sizeof(size));
        host_copy(&task, sizeof(task), at);
        at += size;
        int r = put_task(&w, &task, offer->agent_id->value, &why);
        if (r < 0)
            return host_fail(err, r, &why);
    }
    json_array_close(&w);
    json_object_close(&w);
    json_object_close(&w);
    put_filters(&w, refuse_seconds);
    return close_call(s, &w, err);
}

int mesos_decline(struct mesos_scheduler *s, const struct mesos_message *message,
                  double refuse_seconds, struct mesos_error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    open_call(&w, &text, "DECLINE", "decline");
    host_put_value(&w, "offer_ids", offer_of(message)->id->value);
    put_filters(&w, refuse_seconds);
    return close_call(s, &w, err);
}

int mesos_kill(struct mesos_scheduler *s, const char *task_id, const char *agent_id,
               struct mesos_error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    open_call(&w, &text, "KILL", "kill");
    host_put_value(&w, "task_id", task_id);
    if (agent_id != NULL)
        host_put_value(&w, "agent_id", agent_id);
    return close_call(s, &w, err);
}

int mesos_reconcile(struct mesos_scheduler *s, const char *const *task_ids, struct mesos_error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    open_call(&w, &text, "RECONCILE", "reconcile");
    json_key(&w, "tasks");
    json_array_open(&w);
    for (size_t i = 0; task_ids != NULL && task_ids[i] != NULL; i++) {
        json_object_open(&w);
        host_put_value(&w, "task_id", task_ids[i]);
        json_object_close(&w);
    }
    json_array_close(&w);
    return close_call(s, &w, err);
}

int mesos_acknowledge(struct mesos_scheduler *s, const struct mesos_message *message,
                      struct mesos_error *err)
{
    const Mesos__V1__TaskStatus *status = (const Mesos__V1__TaskStatus *)(const void *)message;
    CHECK(status != NULL && status->base.descriptor == &mesos__v1__task_status__descriptor);
    if (!status->has_uuid || status->agent_id == NULL)
        return 0;
    Mesos__V1__Scheduler__Call__Acknowledge acknowledge =
        MESOS__V1__SCHEDULER__CALL__ACKNOWLEDGE__INIT;
    acknowledge.agent_id = status->agent_id;
    acknowledge.task_id = status->task_id;
    acknowledge.uuid = status->uuid;
    return send_call(s, SCHEDULER_CALL(ACKNOWLEDGE, .acknowledge = &acknowledge), err);
}

int mesos_suppress(struct mesos_scheduler *s, struct mesos_error *err)
{
    return send_call(s, SCHEDULER_CALL(SUPPRESS), err);
}

int mesos_revive(struct mesos_scheduler *s, struct mesos_error *err)
{
    return send_call(s, SCHEDULER_CALL(REVIVE), err);
}

int mesos_teardown(struct mesos_scheduler *s, struct mesos_error *err)
{
    return send_call(s, SCHEDULER_CALL(TEARDOWN), err);
}

int mesos_send(struct mesos_scheduler *s, const char *agent_id, const char *executor_id,
               const void *data, size_t size, struct mesos_error *err)
{
    Mesos__V1__AgentID agent = MESOS__V1__AGENT_ID__INIT;
    Mesos__V1__ExecutorID executor = MESOS__V1__EXECUTOR_ID__INIT;
    Mesos__V1__Scheduler__Call__Message message = MESOS__V1__SCHEDULER__CALL__MESSAGE__INIT;
    // The casts are safe: the message is only read.
    agent.value = (char *)(uintptr_t)agent_id;
    executor.value = (char *)(uintptr_t)executor_id;
    message.agent_id = &agent;
    message.executor_id = &executor;
    message.data = (ProtobufCBinaryData){.len = size, .data = (uint8_t *)(uintptr_t)data};
    return send_call(s, SCHEDULER_CALL(MESSAGE, .message = &message), err);
}
