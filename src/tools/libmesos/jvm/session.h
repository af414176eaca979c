// SPDX-License-Identifier: Apache-2.0
//
// A framework's driver and its master. Java's threads hand over calls; the loop sends them, and
// tells what comes back. On it stand MesosSchedulerDriver, V0Mesos and V1Mesos.

#pragma once

#include "base/buf.h"
#include "client/scheduler.h"
#include "env/env.h"
#include "libmesos/jvm/driver.h"

struct session;

// All on the loop.
struct session_kind {
    struct driver_kind driver;
    // There is a master, and the framework subscribes with a call of its own. NULL: the session
    // subscribes, and keeps in mind what the framework changes.
    void (*on_ready)(struct session *session);
    void (*on_event)(struct session *session, const Mesos__V1__Scheduler__Event *event);
    // The same with its bytes. False: on_event is to have it.
    bool (*on_packed)(struct session *session, uint64_t type, const struct buf *event);
    void (*on_disconnected)(struct session *session); // after SUBSCRIBED or on_ready
    // The master will not have the framework, or an event says so.
    void (*on_error)(struct session *session, const char *text);
    // There is no master, and the call is dropped.
    void (*on_dropped)(struct session *session, const Mesos__V1__Scheduler__Call *call);
};

struct session {
    struct driver driver; // the first member
    const struct session_kind *kind;
    char *master;
    struct buf subscribe;  // a message Call.Subscribe; empty: the framework's own call has it
    struct buf credential; // a message Credential; empty: none
    // From here on the loop's.
    struct env *env;
    struct arena *arena; // of `wanted`
    Mesos__V1__Scheduler__Call__Subscribe *wanted;
    struct scheduler *client; // NULL before the framework subscribes, and at the end
    bool is_ready;            // the framework was told so
    bool is_connected;
    bool has_failed; // the master was told to be done with
    bool is_closing;
    bool wants_teardown; // that was not sent yet
    bool is_aborting;
    bool is_flushing;
    bool is_impatient;
    struct env_hook quiet; // looks whether all calls are answered
    struct timer patience; // until that is not waited for any more
};

void session_init(struct session *session, const struct session_kind *kind, JNIEnv *env);
void session_clear(struct session *session); // for the kind's free()

// Fills in what a FrameworkInfo lacks, as Mesos does: who runs this, and where. In Java's threads.
void session_complete_framework(struct buf *framework);
// driver_kind's. DRIVER_CALL: a message Call without its framework_id; empty: connect anew.
int session_run(struct driver *driver, struct env *env, enum driver_order order, struct buf *call,
                struct error *err);

// On the loop: the framework's own FrameworkInfo, with its id once it has one.
const Mesos__V1__FrameworkInfo *session_framework(const struct session *session);
