// SPDX-License-Identifier: Apache-2.0
//
// The part that all drivers share: a status, a thread that calls the framework's methods in order,
// and reference counting.
//
//   NOT_STARTED ──start──> RUNNING ──abort, an exception, an error──> ABORTED
//                             └────────────────stop──────────────────────┴──> STOPPED
//
// A driver has three holders: its Java object (until it is finalized), its callback thread, and the
// loop. The thread refers to the Java object only weakly. So a driver that the program drops is
// garbage-collected, which closes its connection.

#pragma once

#include <jni.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "env/env.h"
#include "libmesos/jvm/callback.h"

enum driver_status { DRIVER_NOT_STARTED = 1, DRIVER_RUNNING, DRIVER_ABORTED, DRIVER_STOPPED };

// The orders that other threads send to the loop.
enum driver_order {
    DRIVER_OPEN,
    DRIVER_CALL,
    DRIVER_FLUSH, // this and the orders below end with driver_settle
    DRIVER_ABORT,
    DRIVER_STOP,  // also calls driver_release, to match DRIVER_OPEN
    DRIVER_LEAVE, // like DRIVER_STOP, but allows a failover
};

struct driver;

struct driver_kind {
    const char *self;             // the Java field that holds the struct driver
    const char *target;           // the Java field that holds the Scheduler or Executor
    const char *target_signature; // its type
    const char *thread_name;      // of the callback thread
    bool dies_of_exceptions;      // an exception from a callback aborts the process
    // Runs an order on the loop. Only DRIVER_OPEN may fail. `bytes` is for DRIVER_CALL.
    int (*run)(struct driver *driver, struct env *env, enum driver_order order, struct buf *bytes,
               struct error *err);
    // Called on the loop for a letter with `comes_back`. NULL if there are none.
    void (*on_returned)(struct driver *driver, const struct letter *letter);
    void (*free)(struct driver *driver); // frees the kind's members and the struct itself
};

enum { DRIVER_METHODS_MAX = 12 }; // no kind has more

struct driver {
    const struct driver_kind *kind;
    JavaVM *vm;
    pthread_mutex_t lock; // guards what follows
    pthread_cond_t changed;
    unsigned holders;
    enum driver_status status;
    bool is_opening;     // DRIVER_OPEN is pending
    bool was_opened;     // DRIVER_OPEN succeeded
    struct error why;    // why DRIVER_OPEN failed
    bool is_settled;     // the loop has finished the last flush, abort or stop
    bool is_collected;   // the Java object was finalized
    struct list letters; // of struct letter
    // Used only by the callback thread.
    jweak self, target;
    struct {
        const struct callback *callback;
        jmethodID method;
    } methods[DRIVER_METHODS_MAX]; // cache of `target`'s methods
};

void driver_init(struct driver *driver, const struct driver_kind *kind, JNIEnv *env);
void driver_hold(struct driver *driver);
void driver_release(struct driver *driver);

// ---- Java's threads ----
// Each returns the resulting status, as the jar's documentation specifies.

// The driver of a Java object. NULL: it was finalized, and a Java exception is pending.
struct driver *driver_of(JNIEnv *env, jobject self, const struct driver_kind *kind);
void driver_finalize(JNIEnv *env, jobject self, const struct driver_kind *kind);
enum driver_status driver_get_status(struct driver *driver);
// Opens the driver and starts its thread. If opening fails, the status is ABORTED, and the error
// goes to `on_error`, or is thrown if that is NULL. Returns 0 if a Java exception is pending.
int driver_start(struct driver *driver, JNIEnv *env, jobject self, const struct callback *on_error);
enum driver_status driver_call(struct driver *driver, struct buf *bytes); // takes the bytes
// Waits until all calls are answered, or a timeout passes.
void driver_flush(struct driver *driver);
enum driver_status driver_abort(struct driver *driver);
// `order` is DRIVER_STOP or DRIVER_LEAVE; returns when that is done.
enum driver_status driver_stop(struct driver *driver, enum driver_order order);
enum driver_status driver_join(struct driver *driver); // waits for the end

// ---- the loop ----

// Queues a callback and takes the letter. It is dropped unless the driver is running.
void driver_tell(struct driver *driver, struct letter *letter);
// Wakes the threads that wait in flush, stop or join.
void driver_settle(struct driver *driver);
