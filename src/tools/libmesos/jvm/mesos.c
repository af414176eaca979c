// SPDX-License-Identifier: Apache-2.0
//
// The native methods of org.apache.mesos.v1.scheduler.V1Mesos and V0Mesos. They pass calls and
// events of the v1 API unchanged. The framework sends SUBSCRIBE itself after `connected`. V0Mesos
// helps frameworks migrate from the old driver; it subscribes with the FrameworkInfo from its
// constructor.

#include "base/log.h"
#include "base/mem.h"
#include "libmesos/jvm/raw.h"
#include "libmesos/jvm/session.h"
#include "libmesos/jvm/vm.h"

#define PACKAGE "org/apache/mesos/v1/"
#define MESOS "L" PACKAGE "scheduler/Mesos;"
#define EVENT PACKAGE "scheduler/Protos$Event"
#define NATIVE(type, name, ...) VM_NATIVE(type, v1_scheduler_##name, ##__VA_ARGS__)

static const struct callback on_connected = {.name = "connected", .signature = "(" MESOS ")V"};
static const struct callback on_disconnected = {.name = "disconnected",
                                                .signature = "(" MESOS ")V"};
static const struct callback on_received = {
    .name = "received",
    .signature = "(" MESOS "L" EVENT ";)V",
    .arguments = {{CALLBACK_MESSAGE, EVENT}},
};

// ---- on the loop ----

static void tell_ready(struct session *s)
{
    driver_tell(&s->driver, letter_new(&on_connected, 0));
}

static void tell_disconnected(struct session *s)
{
    driver_tell(&s->driver, letter_new(&on_disconnected, 0));
}

static void tell_event(struct session *s, const Mesos__V1__Scheduler__Event *event)
{
    struct letter *letter = letter_new(&on_received, 1);
    letter_put(letter, 0, &event->base);
    driver_tell(&s->driver, letter);
}

static bool tell_packed(struct session *s, uint64_t type, const struct buf *event)
{
    (void)type;
    struct letter *letter = letter_new(&on_received, 1);
    letter_put_bytes(letter, 0, event->data, event->size);
    driver_tell(&s->driver, letter);
    return true;
}

static void tell_error(struct session *s, const char *text)
{
    Mesos__V1__Scheduler__Event event = MESOS__V1__SCHEDULER__EVENT__INIT;
    Mesos__V1__Scheduler__Event__Error error = MESOS__V1__SCHEDULER__EVENT__ERROR__INIT;
    error.message = (char *)(uintptr_t)text;
    event.has_type = true;
    event.type = MESOS__V1__SCHEDULER__EVENT__TYPE__ERROR;
    event.error = &error;
    tell_event(s, &event);
}

static void drop(struct session *, const Mesos__V1__Scheduler__Call *call)
{
    const char *name =
        wire_enum_name(&mesos__v1__scheduler__call__type__descriptor, (int)call->type);
    log_warning("Not subscribed: dropping a call %s", name != NULL ? name : "without a type");
}

static void free_mesos(struct driver *driver)
{
    struct session *s = CONTAINER_OF(driver, struct session, driver);
    session_clear(s);
    mem_free(s);
}

static const struct session_kind kind = {
    .driver = {.self = "__mesos",
               .target = "scheduler",
               .target_signature = "L" PACKAGE "scheduler/Scheduler;",
               .thread_name = "mesos-scheduler",
               .dies_of_exceptions = true,
               .run = session_run,
               .free = free_mesos},
    .on_ready = tell_ready,
    .on_event = tell_event,
    .on_packed = tell_packed,
    .on_disconnected = tell_disconnected,
    .on_error = tell_error,
    .on_dropped = drop,
};

// ---- Java ----

static void initialize(JNIEnv *env, jobject self, bool has_framework)
{
    struct session *s = mem_zalloc(sizeof(*s));
    session_init(s, &kind, env);
    if (!session_read_fields(s, env, self,
                             has_framework ? "L" PACKAGE "Protos$FrameworkInfo;" : NULL,
                             "L" PACKAGE "Protos$Credential;")) {
        driver_release(&s->driver);
        return;
    }
    // Set the field before starting: the first callback may already send a call.
    vm_set_pointer(env, self, kind.driver.self, s);
    driver_start(&s->driver, env, self, NULL);
}

static void send_call(JNIEnv *env, jobject self, jobject call)
{
    enum { CALL_TYPE = 2 };
    AUTO_BUF struct buf bytes = BUF_INIT;
    struct driver *d = driver_of(env, self, &kind.driver);
    if (d == NULL || !vm_read_message(env, call, "Call", &bytes))
        return;
    uint64_t type = 0;
    raw_get_number(&bytes, CALL_TYPE, &type);
    driver_call(d, &bytes);
    // Wait for TEARDOWN, because programs exit or drop the object right after it.
    if (type == MESOS__V1__SCHEDULER__CALL__TYPE__TEARDOWN)
        driver_flush(d);
}

NATIVE(void, V1Mesos_initialize)
{
    initialize(env, self, false);
}

NATIVE(void, V1Mesos_finalize)
{
    driver_finalize(env, self, &kind.driver);
}

NATIVE(void, V1Mesos_send, jobject call)
{
    send_call(env, self, call);
}

NATIVE(void, V1Mesos_reconnect)
{
    struct driver *d = driver_of(env, self, &kind.driver);
    struct buf none = BUF_INIT;
    if (d != NULL)
        driver_call(d, &none);
}

NATIVE(void, V0Mesos_initialize)
{
    initialize(env, self, true);
}

NATIVE(void, V0Mesos_finalize)
{
    driver_finalize(env, self, &kind.driver);
}

NATIVE(void, V0Mesos_send, jobject call)
{
    send_call(env, self, call);
}
