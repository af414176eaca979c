// SPDX-License-Identifier: Apache-2.0
//
// What all drivers have in common: a status, a thread that calls the framework's methods one after
// the other, and their life between Java's collector, that thread and the loop's.
//
//   NOT_STARTED ──start──> RUNNING ──abort, an exception, an error──> ABORTED
//                             └────────────────stop──────────────────────┴──> STOPPED
//
// Each of these three holds the driver: its Java object (until it is finalized), its thread, and
// the loop. The thread has a weak reference only, so a driver that was dropped is collected, and
// with it goes its connection.

#pragma once

#include <jni.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "env/env.h"
#include "libmesos/jvm/callback.h"

enum driver_status { DRIVER_NOT_STARTED = 1, DRIVER_RUNNING, DRIVER_ABORTED, DRIVER_STOPPED };

// What the drivers' threads ask of the loop, in this order.
enum driver_order {
    DRIVER_OPEN,
    DRIVER_CALL,
    DRIVER_FLUSH, // ends with driver_settle, as all that follow
    DRIVER_ABORT,
    DRIVER_STOP,  // ends with driver_release too, for DRIVER_OPEN
    DRIVER_LEAVE, // to be there again later, by failover
};

struct driver;

struct driver_kind {
    const char *self;             // the Java object's field with the driver
    const char *target;           // the field with the framework's own object
    const char *target_signature; // its type
    bool dies_of_exceptions;      // the process, of those that come out of a callback
    // On the loop. DRIVER_OPEN alone may fail; `bytes` are DRIVER_CALL's.
    int (*run)(struct driver *driver, struct env *env, enum driver_order order, struct buf *bytes,
               struct error *err);
    // On the loop: a letter comes back. NULL: none does.
    void (*on_returned)(struct driver *driver, const struct letter *letter);
    void (*free)(struct driver *driver); // all but the members of struct driver, and the memory
};

enum { DRIVER_METHODS_MAX = 12 }; // no kind has more

struct driver {
    const struct driver_kind *kind;
    JavaVM *vm;
    pthread_mutex_t lock; // guards what follows
    pthread_cond_t changed;
    unsigned holders;
    enum driver_status status;
    bool is_opening;     // DRIVER_OPEN is on its way
    bool was_opened;     // and was done
    struct error why;    // or was not
    bool is_settled;     // what there was to say at the end was said
    bool is_collected;   // by Java
    struct list letters; // of struct letter
    // The thread's.
    jweak self, target;
    struct {
        const struct callback *callback;
        jmethodID method;
    } methods[DRIVER_METHODS_MAX]; // of `target`, as far as they were called
};

void driver_init(struct driver *driver, const struct driver_kind *kind, JNIEnv *env);
void driver_hold(struct driver *driver);
void driver_release(struct driver *driver);

// ---- Java's threads ----
// Each returns the status that it leaves, as the jar's documentation has it.

// The driver of a Java object. NULL: it was finalized, and a Java exception is pending.
struct driver *driver_of(JNIEnv *env, jobject self, const struct driver_kind *kind);
void driver_finalize(JNIEnv *env, jobject self, const struct driver_kind *kind);
enum driver_status driver_get_status(struct driver *driver);
// Opens, and starts the thread. What cannot be opened is ABORTED, and told by the method `error`,
// or thrown where `on_error` is NULL. 0: a Java exception is pending.
int driver_start(struct driver *driver, JNIEnv *env, jobject self, const char *thread_name,
                 const struct callback *on_error);
enum driver_status driver_call(struct driver *driver, struct buf *bytes); // which are taken
// Returns when all calls are answered, or were not for a while.
void driver_flush(struct driver *driver);
enum driver_status driver_abort(struct driver *driver);
// `order` is DRIVER_STOP or DRIVER_LEAVE; returns when that is done.
enum driver_status driver_stop(struct driver *driver, enum driver_order order);
enum driver_status driver_join(struct driver *driver); // waits for the end

// ---- the loop ----

// From the loop: it is called when those before it have returned, if the driver runs then.
void driver_tell(struct driver *driver, struct letter *letter);
// From the loop: join may return.
void driver_settle(struct driver *driver);
