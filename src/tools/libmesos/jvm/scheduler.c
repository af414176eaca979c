// SPDX-License-Identifier: Apache-2.0
//
// The life cycle of org.apache.mesos.MesosSchedulerDriver, and the callbacks of
// org.apache.mesos.Scheduler. It works with the jars of Mesos 0.21 to 1.11.

#include "libmesos/jvm/scheduler.h"
#include "base/mem.h"
#include "libmesos/jvm/raw.h"
#include "libmesos/jvm/vm.h"
#include "wire/wire.h"

#define DRIVER "Lorg/apache/mesos/SchedulerDriver;"

struct scheduler_driver {
    struct session session; // the first member
    bool has_implicit_acknowledgements;
    // Used only on the loop.
    bool was_registered; // by this driver
    struct buf acknowledgement;
};

bool scheduler_acknowledges_itself(const struct driver *driver)
{
    const struct session *s = CONTAINER_OF(driver, struct session, driver);
    return CONTAINER_OF(s, struct scheduler_driver, session)->has_implicit_acknowledgements;
}

// ---- callbacks ----

static const struct callback on_registered = {
    .name = "registered",
    .signature = "(" DRIVER PROTO("FrameworkID") PROTO("MasterInfo") ")V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "FrameworkID"},
                  {CALLBACK_MESSAGE, VM_PROTOS "MasterInfo"}},
};
static const struct callback on_reregistered = {
    .name = "reregistered",
    .signature = "(" DRIVER PROTO("MasterInfo") ")V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "MasterInfo"}},
};
static const struct callback on_disconnected = {
    .name = "disconnected",
    .signature = "(" DRIVER ")V",
};
static const struct callback on_offers = {
    .name = "resourceOffers",
    .signature = "(" DRIVER "Ljava/util/List;)V",
    .arguments = {{CALLBACK_LIST, VM_PROTOS "Offer"}},
};
static const struct callback on_rescinded = {
    .name = "offerRescinded",
    .signature = "(" DRIVER PROTO("OfferID") ")V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "OfferID"}},
};
static const struct callback on_status = {
    .name = "statusUpdate",
    .signature = "(" DRIVER PROTO("TaskStatus") ")V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "TaskStatus"}},
};
static const struct callback on_message = {
    .name = "frameworkMessage",
    .signature = "(" DRIVER PROTO("ExecutorID") PROTO("SlaveID") "[B)V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "ExecutorID"},
                  {CALLBACK_MESSAGE, VM_PROTOS "SlaveID"},
                  {CALLBACK_BYTES, NULL}},
};
static const struct callback on_agent_lost = {
    .name = "slaveLost",
    .signature = "(" DRIVER PROTO("SlaveID") ")V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "SlaveID"}},
};
static const struct callback on_executor_lost = {
    .name = "executorLost",
    .signature = "(" DRIVER PROTO("ExecutorID") PROTO("SlaveID") "I)V",
    .arguments = {{CALLBACK_MESSAGE, VM_PROTOS "ExecutorID"},
                  {CALLBACK_MESSAGE, VM_PROTOS "SlaveID"},
                  {CALLBACK_NUMBER, NULL}},
};
static const struct callback on_error = {
    .name = "error",
    .signature = "(" DRIVER "Ljava/lang/String;)V",
    .arguments = {{CALLBACK_TEXT, NULL}},
    .aborts = true,
};

// ---- events, on the loop ----

static void tell_messages(struct session *s, const struct callback *callback,
                          const ProtobufCMessage *first, const ProtobufCMessage *second)
{
    struct letter *letter = letter_new(callback, second != NULL ? 2 : 1);
    letter_put(letter, 0, first);
    if (second != NULL)
        letter_put(letter, 1, second);
    driver_tell(&s->driver, letter);
}

static void tell_subscribed(struct session *s,
                            const Mesos__V1__Scheduler__Event__Subscribed *subscribed)
{
    struct scheduler_driver *d = CONTAINER_OF(s, struct scheduler_driver, session);
    // Masters before Mesos 1.2 send no MasterInfo. The jar needs one with its required fields.
    Mesos__V1__MasterInfo unknown = MESOS__V1__MASTER_INFO__INIT;
    unknown.id = (char *)(uintptr_t)"";
    const Mesos__V1__MasterInfo *master =
        subscribed->master_info != NULL ? subscribed->master_info : &unknown;
    if (d->was_registered)
        tell_messages(s, &on_reregistered, &master->base, NULL);
    else
        tell_messages(s, &on_registered, &subscribed->framework_id->base, &master->base);
    d->was_registered = true;
}

static void tell_offers(struct session *s, const Mesos__V1__Scheduler__Event__Offers *offers)
{
    if (offers->n_offers == 0)
        return;
    struct letter *letter = letter_new(&on_offers, offers->n_offers);
    for (size_t i = 0; i < offers->n_offers; i++)
        letter_put(letter, i, &offers->offers[i]->base);
    driver_tell(&s->driver, letter);
}

// Updates that the master generates have no agent id or uuid, and need no acknowledgement.
bool scheduler_put_acknowledge(struct buf *call, const struct buf *status)
{
    enum { STATUS_TASK_ID = 1, STATUS_AGENT_ID = 5, STATUS_UUID = 11, USUAL_SIZE = 255 };
    static const unsigned fields[] = {STATUS_AGENT_ID, STATUS_TASK_ID, STATUS_UUID};
    const void *data[ARRAY_COUNT(fields)];
    size_t sizes[ARRAY_COUNT(fields)];
    for (unsigned i = 0; i < ARRAY_COUNT(fields); i++)
        if (!raw_get(status, fields[i], &data[i], &sizes[i]))
            return false;
    buf_reserve(call, USUAL_SIZE);
    raw_put_number(call, CALL_TYPE, CALL(ACKNOWLEDGE));
    size_t body = raw_begin(call, CALL_ACKNOWLEDGE);
    for (unsigned i = 0; i < ARRAY_COUNT(fields); i++)
        raw_put(call, i + 1, data[i], sizes[i]);
    raw_end(call, body);
    return true;
}

// Most events are updates, so they go to Java as the master encoded them.
static bool tell_packed(struct session *s, uint64_t type, const struct buf *event)
{
    enum { EVENT_UPDATE = 5, UPDATE_STATUS = 1 };
    const struct scheduler_driver *d = CONTAINER_OF(s, struct scheduler_driver, session);
    const void *update, *data;
    size_t update_size, size;
    if (type != MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE ||
        !raw_get(event, EVENT_UPDATE, &update, &update_size))
        return false;
    struct buf whole = {.data = (char *)(uintptr_t)update, .size = update_size};
    if (!raw_get(&whole, UPDATE_STATUS, &data, &size))
        return false;
    struct letter *letter = letter_new(&on_status, 1);
    letter_put_bytes(letter, 0, data, size);
    letter->comes_back = d->has_implicit_acknowledgements;
    driver_tell(&s->driver, letter);
    return true;
}

static void tell_message(struct session *s, const Mesos__V1__Scheduler__Event__Message *message)
{
    struct letter *letter = letter_new(&on_message, 3);
    letter_put(letter, 0, &message->executor_id->base);
    letter_put(letter, 1, &message->agent_id->base);
    buf_append(&letter->parts[2], message->data.data, message->data.len);
    driver_tell(&s->driver, letter);
}

static void tell_failure(struct session *s, const Mesos__V1__Scheduler__Event__Failure *failure)
{
    if (failure->agent_id == NULL)
        return;
    if (failure->executor_id == NULL) {
        tell_messages(s, &on_agent_lost, &failure->agent_id->base, NULL);
        return;
    }
    struct letter *letter = letter_new(&on_executor_lost, 2);
    letter_put(letter, 0, &failure->executor_id->base);
    letter_put(letter, 1, &failure->agent_id->base);
    letter->number = failure->has_status ? failure->status : 0;
    driver_tell(&s->driver, letter);
}

static void tell_event(struct session *s, const Mesos__V1__Scheduler__Event *event)
{
    if (event->subscribed != NULL)
        tell_subscribed(s, event->subscribed);
    else if (event->offers != NULL)
        tell_offers(s, event->offers);
    else if (event->rescind != NULL)
        tell_messages(s, &on_rescinded, &event->rescind->offer_id->base, NULL);
    else if (event->message != NULL)
        tell_message(s, event->message);
    else if (event->failure != NULL)
        tell_failure(s, event->failure);
}

static void tell_disconnected(struct session *s)
{
    driver_tell(&s->driver, letter_new(&on_disconnected, 0));
}

static void tell_error(struct session *s, const char *text)
{
    struct letter *letter = letter_new(&on_error, 1);
    letter_put_text(letter, 0, text);
    driver_tell(&s->driver, letter);
}

// Reports tasks as lost (or dropped) at once if they were launched while disconnected.
static void tell_dropped(struct session *s, const Mesos__V1__Scheduler__Call *call)
{
    const Mesos__V1__FrameworkInfo *info = s->wanted->framework_info;
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    status.state = MESOS__V1__TASK_STATE__TASK_LOST;
    for (size_t i = 0; i < info->n_capabilities; i++)
        if (info->capabilities[i]->type ==
            MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__PARTITION_AWARE)
            status.state = MESOS__V1__TASK_STATE__TASK_DROPPED;
    status.has_source = true;
    status.source = MESOS__V1__TASK_STATUS__SOURCE__SOURCE_MASTER;
    status.has_reason = true;
    status.reason = MESOS__V1__TASK_STATUS__REASON__REASON_MASTER_DISCONNECTED;
    status.message = (char *)(uintptr_t)"Master disconnected";
    status.has_timestamp = true;
    status.timestamp = (double)env_now(s->env).wall / (double)NS_PER_S;
    for (size_t i = 0; call->accept != NULL && i < call->accept->n_operations; i++) {
        const Mesos__V1__Offer__Operation__Launch *launch = call->accept->operations[i]->launch;
        for (size_t j = 0; launch != NULL && j < launch->n_task_infos; j++) {
            status.task_id = launch->task_infos[j]->task_id;
            tell_messages(s, &on_status, &status.base, NULL);
        }
    }
}

static void acknowledge(struct driver *driver, const struct letter *letter)
{
    struct session *s = CONTAINER_OF(driver, struct session, driver);
    struct buf *call = &CONTAINER_OF(s, struct scheduler_driver, session)->acknowledgement;
    buf_clear(call);
    if (scheduler_put_acknowledge(call, &letter->parts[0]))
        session_run(driver, s->env, DRIVER_CALL, call, NULL);
}

static void free_driver(struct driver *driver)
{
    struct session *s = CONTAINER_OF(driver, struct session, driver);
    struct scheduler_driver *d = CONTAINER_OF(s, struct scheduler_driver, session);
    session_clear(s);
    buf_free(&d->acknowledgement);
    mem_free(d);
}

const struct session_kind scheduler_kind = {
    .driver = {.self = "__driver",
               .target = "scheduler",
               .target_signature = "Lorg/apache/mesos/Scheduler;",
               .thread_name = "mesos-scheduler",
               .run = session_run,
               .on_returned = acknowledge,
               .free = free_driver},
    .on_event = tell_event,
    .on_packed = tell_packed,
    .on_disconnected = tell_disconnected,
    .on_error = tell_error,
    .on_dropped = tell_dropped,
};

// ---- life ----

static bool take_role(JNIEnv *env, jobject role, void *ctx)
{
    enum { SUPPRESSED_ROLES = 2 };
    AUTO_BUF struct buf text = BUF_INIT;
    if (!vm_read_text(env, role, "role", &text))
        return false;
    raw_put(ctx, SUPPRESSED_ROLES, text.data, text.size);
    return true;
}

// Old jars lack some fields: credential before 0.15, implicitAcknowledgements before 0.22,
// suppressedRoles before 1.9.
static bool read_fields(struct scheduler_driver *d, JNIEnv *env, jobject self)
{
    struct session *s = &d->session;
    bool has_credential = vm_has_field(env, self, "credential", PROTO("Credential"));
    if (!session_read_fields(s, env, self, PROTO("FrameworkInfo"),
                             has_credential ? PROTO("Credential") : NULL))
        return false;
    d->has_implicit_acknowledgements = !vm_has_field(env, self, "implicitAcknowledgements", "Z") ||
                                       vm_get_boolean(env, self, "implicitAcknowledgements");
    if (vm_has_field(env, self, "suppressedRoles", "Ljava/util/Collection;")) {
        jobject roles = vm_get_object(env, self, "suppressedRoles", "Ljava/util/Collection;");
        if (roles != NULL && !vm_read_each(env, roles, "suppressedRoles", take_role, &s->subscribe))
            return false;
    }
    return true;
}

NATIVE(void, initialize)
{
    struct scheduler_driver *d = mem_zalloc(sizeof(*d));
    session_init(&d->session, &scheduler_kind, env);
    if (read_fields(d, env, self))
        vm_set_pointer(env, self, scheduler_kind.driver.self, d);
    else
        driver_release(&d->session.driver);
}

NATIVE(void, finalize)
{
    driver_finalize(env, self, &scheduler_kind.driver);
}

NATIVE(jobject, start)
{
    struct driver *d = driver_of(env, self, &scheduler_kind.driver);
    return d != NULL ? vm_new_status(env, driver_start(d, env, self, &on_error)) : NULL;
}

NATIVE(jobject, stop, jboolean failover)
{
    struct driver *d = driver_of(env, self, &scheduler_kind.driver);
    return d != NULL
               ? vm_new_status(env, (int)driver_stop(d, failover ? DRIVER_LEAVE : DRIVER_STOP))
               : NULL;
}

NATIVE(jobject, abort)
{
    struct driver *d = driver_of(env, self, &scheduler_kind.driver);
    return d != NULL ? vm_new_status(env, (int)driver_abort(d)) : NULL;
}

NATIVE(jobject, join)
{
    struct driver *d = driver_of(env, self, &scheduler_kind.driver);
    return d != NULL ? vm_new_status(env, (int)driver_join(d)) : NULL;
}
