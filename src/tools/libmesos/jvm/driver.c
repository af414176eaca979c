// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/driver.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "libmesos/jvm/loop.h"
#include "libmesos/jvm/vm.h"
#include "wire/wire.h"

void driver_init(struct driver *d, const struct driver_kind *kind, JNIEnv *env)
{
    d->kind = kind;
    d->holders = 1;
    d->status = DRIVER_NOT_STARTED;
    list_init(&d->letters);
    pthread_mutex_init(&d->lock, NULL);
    pthread_cond_init(&d->changed, NULL);
    CHECK((*env)->GetJavaVM(env, &d->vm) == JNI_OK);
}

void driver_hold(struct driver *d)
{
    pthread_mutex_lock(&d->lock);
    d->holders++;
    pthread_mutex_unlock(&d->lock);
}

void driver_release(struct driver *d)
{
    pthread_mutex_lock(&d->lock);
    bool is_last = --d->holders == 0;
    pthread_mutex_unlock(&d->lock);
    if (!is_last)
        return;
    LIST_FOREACH (&d->letters, struct letter, link, letter) {
        list_remove(&letter->link);
        letter_free(letter);
    }
    pthread_cond_destroy(&d->changed);
    pthread_mutex_destroy(&d->lock);
    d->kind->free(d);
}

enum driver_status driver_get_status(struct driver *d)
{
    pthread_mutex_lock(&d->lock);
    enum driver_status status = d->status;
    pthread_mutex_unlock(&d->lock);
    return status;
}

// ---- the thread ----

// Waits for the next letter. Returns NULL when the driver has ended.
static struct letter *take_letter(struct driver *d)
{
    struct letter *letter = NULL;
    pthread_mutex_lock(&d->lock);
    while (d->status == DRIVER_RUNNING && !d->is_collected && list_is_empty(&d->letters))
        pthread_cond_wait(&d->changed, &d->lock);
    if (d->status == DRIVER_RUNNING && !d->is_collected) {
        letter = LIST_ENTRY(d->letters.next, struct letter, link);
        list_remove(&letter->link);
    }
    pthread_mutex_unlock(&d->lock);
    return letter;
}

static void take_back(struct loop_task *task, struct env *)
{
    struct letter *letter = CONTAINER_OF(task, struct letter, way_back);
    struct driver *d = letter->driver;
    d->kind->on_returned(d, letter);
    letter_free(letter);
    driver_release(d);
}

// Returns NULL if an exception is pending.
static jmethodID find_method(struct driver *d, JNIEnv *env, jobject target,
                             const struct callback *callback)
{
    size_t i = 0;
    while (d->methods[i].callback != NULL && d->methods[i].callback != callback)
        CHECK(++i < DRIVER_METHODS_MAX);
    if (d->methods[i].callback == NULL) {
        d->methods[i].method = callback_find(callback, env, target);
        d->methods[i].callback = d->methods[i].method != NULL ? callback : NULL;
    }
    return d->methods[i].method;
}

// Frees a delivered letter, or sends it back to the loop.
static void dismiss(struct driver *d, struct letter *letter)
{
    pthread_mutex_lock(&d->lock);
    bool comes_back = letter->comes_back && d->status == DRIVER_RUNNING;
    if (comes_back) {
        letter->way_back.run = take_back;
        letter->driver = d;
        d->holders++;
        loop_post(&letter->way_back);
    }
    pthread_mutex_unlock(&d->lock);
    if (!comes_back)
        letter_free(letter);
}

static void deliver(struct driver *d, JNIEnv *env, struct letter *letter)
{
    if ((*env)->PushLocalFrame(env, 32) != 0) {
        (*env)->ExceptionClear(env);
        return;
    }
    jobject self = (*env)->NewLocalRef(env, d->self);
    jobject target = (*env)->NewLocalRef(env, d->target); // lives as long as `self`
    if (self != NULL && target != NULL) {
        if (letter->callback->aborts)
            driver_abort(d);
        jmethodID method = find_method(d, env, target, letter->callback);
        if (method == NULL || !letter_deliver(letter, env, self, target, method)) {
            (*env)->ExceptionDescribe(env);
            (*env)->ExceptionClear(env);
            if (d->kind->dies_of_exceptions) {
                log_error("An exception came out of the method '%s'", letter->callback->name);
                abort();
            }
            driver_abort(d);
        }
    }
    (*env)->PopLocalFrame(env, NULL);
}

static void forget_objects(struct driver *d, JNIEnv *env)
{
    (*env)->DeleteWeakGlobalRef(env, d->self);
    (*env)->DeleteWeakGlobalRef(env, d->target);
}

static void *run(void *ctx)
{
    struct driver *d = ctx;
    JavaVM *vm = d->vm;
    pthread_setname_np(pthread_self(), d->kind->thread_name);
    JNIEnv *env = vm_attach(vm, d->kind->thread_name);
    if (env != NULL) {
        for (struct letter *letter; (letter = take_letter(d)) != NULL; dismiss(d, letter))
            deliver(d, env, letter);
        forget_objects(d, env);
    }
    driver_release(d);
    if (env != NULL)
        vm_detach(vm);
    wire_end_thread();
    return NULL;
}

static bool start_thread(struct driver *d, JNIEnv *env, jobject self)
{
    jobject target = vm_get_object(env, self, d->kind->target, d->kind->target_signature);
    if (target == NULL) {
        vm_throw(env, "java/lang/NullPointerException", "Not expecting a null %s", d->kind->target);
        return false;
    }
    d->self = (*env)->NewWeakGlobalRef(env, self);
    d->target = (*env)->NewWeakGlobalRef(env, target);
    driver_hold(d);
    pthread_t thread;
    int r = pthread_create(&thread, NULL, run, d);
    if (r == 0) {
        pthread_detach(thread);
        return true;
    }
    driver_release(d);
    forget_objects(d, env);
    vm_throw(env, "java/lang/OutOfMemoryError", "No thread for a driver: %s", strerror(r));
    return false;
}

// ---- for the loop ----

void driver_tell(struct driver *d, struct letter *letter)
{
    pthread_mutex_lock(&d->lock);
    bool is_wanted = d->status == DRIVER_RUNNING && !d->is_collected;
    if (is_wanted) {
        list_append(&d->letters, &letter->link);
        pthread_cond_broadcast(&d->changed);
    }
    pthread_mutex_unlock(&d->lock);
    if (!is_wanted)
        letter_free(letter);
}

void driver_settle(struct driver *d)
{
    pthread_mutex_lock(&d->lock);
    d->is_settled = true;
    pthread_cond_broadcast(&d->changed);
    pthread_mutex_unlock(&d->lock);
}

// ---- Java's threads ----

struct order {
    struct loop_task task;
    struct driver *driver;
    enum driver_order order;
    struct buf bytes;
};

static void run_order(struct loop_task *task, struct env *env)
{
    struct order *order = CONTAINER_OF(task, struct order, task);
    struct driver *d = order->driver;
    struct error why; // not zeroed, because the text is long and this is a hot path
    why.code = 0;
    int r = d->kind->run(d, env, order->order, &order->bytes, &why);
    if (order->order == DRIVER_OPEN) {
        pthread_mutex_lock(&d->lock);
        d->is_opening = false;
        d->was_opened = r == 0;
        d->status = r == 0 ? DRIVER_RUNNING : DRIVER_ABORTED;
        if (r == 0)
            d->holders++;
        else
            d->why = why;
        pthread_cond_broadcast(&d->changed);
        pthread_mutex_unlock(&d->lock);
    }
    buf_free(&order->bytes);
    mem_free(order);
    driver_release(d);
}

// Sends an order to the loop and takes the bytes. Call it with the lock held, so that the orders
// match the sequence of status changes.
static void post(struct driver *d, enum driver_order what, struct buf *bytes)
{
    struct order *order = mem_zalloc(sizeof(*order));
    order->task.run = run_order;
    order->driver = d;
    order->order = what;
    if (bytes != NULL) {
        order->bytes = *bytes;
        *bytes = BUF_INIT;
    }
    d->holders++;
    loop_post(&order->task);
}

static void tell_error(JNIEnv *env, jobject self, const struct driver *d,
                       const struct callback *on_error)
{
    jobject target = vm_get_object(env, self, d->kind->target, d->kind->target_signature);
    struct letter *letter = letter_new(on_error, 1);
    letter_put_text(letter, 0, d->why.text);
    jmethodID method = target != NULL ? callback_find(on_error, env, target) : NULL;
    if (method == NULL || !letter_deliver(letter, env, self, target, method)) {
        (*env)->ExceptionDescribe(env);
        (*env)->ExceptionClear(env);
    }
    letter_free(letter);
}

int driver_start(struct driver *d, JNIEnv *env, jobject self, const struct callback *on_error)
{
    pthread_mutex_lock(&d->lock);
    if (d->status != DRIVER_NOT_STARTED || d->is_opening) {
        enum driver_status status = d->status;
        pthread_mutex_unlock(&d->lock);
        return (int)status;
    }
    if (loop_start(&d->why) == 0) {
        d->is_opening = true;
        post(d, DRIVER_OPEN, NULL);
        while (d->is_opening)
            pthread_cond_wait(&d->changed, &d->lock);
    } else {
        d->status = DRIVER_ABORTED;
    }
    bool was_opened = d->was_opened;
    pthread_mutex_unlock(&d->lock);
    if (!was_opened) {
        if (on_error != NULL)
            tell_error(env, self, d, on_error);
        else
            vm_throw(env, "java/lang/IllegalArgumentException", "%s", d->why.text);
        return DRIVER_ABORTED;
    }
    if (start_thread(d, env, self))
        return DRIVER_RUNNING;
    driver_stop(d, DRIVER_LEAVE);
    return 0;
}

enum driver_status driver_call(struct driver *d, struct buf *bytes)
{
    pthread_mutex_lock(&d->lock);
    enum driver_status status = d->status;
    if (status == DRIVER_RUNNING)
        post(d, DRIVER_CALL, bytes);
    pthread_mutex_unlock(&d->lock);
    buf_free(bytes);
    return status;
}

void driver_flush(struct driver *d)
{
    pthread_mutex_lock(&d->lock);
    if (d->status == DRIVER_RUNNING) {
        d->is_settled = false;
        post(d, DRIVER_FLUSH, NULL);
        while (!d->is_settled)
            pthread_cond_wait(&d->changed, &d->lock);
    }
    pthread_mutex_unlock(&d->lock);
}

enum driver_status driver_abort(struct driver *d)
{
    pthread_mutex_lock(&d->lock);
    if (d->status == DRIVER_RUNNING) {
        post(d, DRIVER_ABORT, NULL);
        d->status = DRIVER_ABORTED;
        pthread_cond_broadcast(&d->changed);
    }
    enum driver_status status = d->status;
    pthread_mutex_unlock(&d->lock);
    return status;
}

enum driver_status driver_stop(struct driver *d, enum driver_order order)
{
    pthread_mutex_lock(&d->lock);
    enum driver_status before = d->status;
    if (before == DRIVER_RUNNING || before == DRIVER_ABORTED) {
        d->is_settled = !d->was_opened;
        if (d->was_opened)
            post(d, order, NULL);
        d->status = DRIVER_STOPPED;
        pthread_cond_broadcast(&d->changed);
        while (!d->is_settled)
            pthread_cond_wait(&d->changed, &d->lock);
    }
    enum driver_status status = before == DRIVER_ABORTED ? before : d->status;
    pthread_mutex_unlock(&d->lock);
    return status;
}

enum driver_status driver_join(struct driver *d)
{
    pthread_mutex_lock(&d->lock);
    while (d->was_opened && (d->status == DRIVER_RUNNING || !d->is_settled))
        pthread_cond_wait(&d->changed, &d->lock);
    enum driver_status status = d->status;
    pthread_mutex_unlock(&d->lock);
    return status;
}

struct driver *driver_of(JNIEnv *env, jobject self, const struct driver_kind *kind)
{
    struct driver *d = vm_get_pointer(env, self, kind->self);
    if (d == NULL)
        vm_throw(env, "java/lang/IllegalStateException", "The driver was finalized");
    return d;
}

void driver_finalize(JNIEnv *env, jobject self, const struct driver_kind *kind)
{
    struct driver *d = vm_get_pointer(env, self, kind->self);
    if (d == NULL)
        return;
    vm_set_pointer(env, self, kind->self, NULL);
    pthread_mutex_lock(&d->lock);
    d->is_collected = true;
    if (d->was_opened && d->status != DRIVER_STOPPED)
        post(d, DRIVER_LEAVE, NULL);
    d->status = DRIVER_STOPPED;
    pthread_cond_broadcast(&d->changed);
    pthread_mutex_unlock(&d->lock);
    driver_release(d);
}
