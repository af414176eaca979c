// SPDX-License-Identifier: Apache-2.0
//
// A scheduler driver's connection to its master. Java's threads hand over calls. The loop sends
// them and reports the events. MesosSchedulerDriver, V0Mesos and V1Mesos are built on it.

#pragma once

#include "base/buf.h"
#include "client/scheduler.h"
#include "env/env.h"
#include "libmesos/jvm/driver.h"

struct session;

// These callbacks run on the loop.
struct session_kind {
    struct driver_kind driver;
    // A master was found, and the framework may send SUBSCRIBE. If this is NULL, the session
    // subscribes by itself, and remembers the framework's changes for the next subscription.
    void (*on_ready)(struct session *session);
    void (*on_event)(struct session *session, const Mesos__V1__Scheduler__Event *event);
    // Gets an event before it is decoded. Returns false to pass it on to on_event.
    bool (*on_packed)(struct session *session, uint64_t type, const struct buf *event);
    void (*on_disconnected)(struct session *session); // after SUBSCRIBED or on_ready
    // The master refused the framework, or sent an ERROR event.
    void (*on_error)(struct session *session, const char *text);
    // A call was dropped because no master is connected.
    void (*on_dropped)(struct session *session, const Mesos__V1__Scheduler__Call *call);
};

struct session {
    struct driver driver; // the first member
    const struct session_kind *kind;
    char *master;
    struct buf subscribe;  // an encoded Call.Subscribe; empty for V1Mesos
    struct buf credential; // an encoded Credential; may be empty
    // The rest is used only on the loop.
    struct env *env;
    struct arena *arena; // of `wanted`
    Mesos__V1__Scheduler__Call__Subscribe *wanted;
    struct scheduler *client; // NULL before the framework subscribes, and at the end
    bool is_ready;            // on_ready was called
    bool is_connected;
    bool has_failed; // the master refused the framework
    bool is_closing;
    bool wants_teardown; // TEARDOWN is still to be sent
    bool is_aborting;
    bool is_flushing;
    bool is_impatient;
    struct env_hook quiet; // checks whether all calls are answered
    struct timer patience; // timeout for those answers
};

void session_init(struct session *session, const struct session_kind *kind, JNIEnv *env);
void session_clear(struct session *session); // for the kind's free()

// Reads the Java object's fields `framework`, `master` and `credential`. The first and last have
// these signatures, and are skipped if theirs is NULL. Returns false if an exception is pending.
bool session_read_fields(struct session *session, JNIEnv *env, jobject self,
                         const char *framework_type, const char *credential_type);

// Adds the user and hostname to an encoded FrameworkInfo that lacks them, as Mesos does. It may
// block, so call it in Java's threads.
void session_complete_framework(struct buf *framework);
// Implements driver_kind.run. DRIVER_CALL takes an encoded Call without framework_id; an empty one
// means reconnect.
int session_run(struct driver *driver, struct env *env, enum driver_order order, struct buf *call,
                struct error *err);
