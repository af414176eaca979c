// SPDX-License-Identifier: Apache-2.0
//
// The native methods of org.apache.mesos.state: futures, variables, and the three kinds of State.

#include "libmesos/jvm/state.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/timer.h"
#include "libmesos/jvm/local.h"
#include "libmesos/jvm/raw.h"
#include "libmesos/jvm/vm.h"

#define PACKAGE "org/apache/mesos/state/"
#define NATIVE(type, name, ...) VM_NATIVE(type, state_##name, ##__VA_ARGS__)
#define CONCURRENT "java/util/concurrent/"

// ---- variables ----

struct variable *variable_new(const char *name, const struct uuid *uuid, const void *value,
                              size_t size)
{
    struct variable *v = mem_zalloc(sizeof(*v));
    v->name = mem_strdup(name);
    v->uuid = *uuid;
    buf_append(&v->value, value, size);
    return v;
}

struct variable *variable_free(struct variable *v)
{
    if (v == NULL)
        return NULL;
    mem_free(v->name);
    buf_free(&v->value);
    mem_free(v);
    return NULL;
}

enum { ENTRY_NAME = 1, ENTRY_UUID = 2, ENTRY_VALUE = 3 };

void variable_put_entry(const struct variable *v, struct buf *out)
{
    raw_put_text(out, ENTRY_NAME, v->name);
    raw_put(out, ENTRY_UUID, v->uuid.bytes, UUID_SIZE);
    raw_put(out, ENTRY_VALUE, v->value.data, v->value.size);
}

int state_find(struct state_request *r, const struct buf *entry, struct error *err)
{
    if (entry == NULL) {
        r->is_true = r->op == STATE_FETCH; // fetching an unknown variable gives an empty one
        return r->op == STATE_STORE ? STATE_CHANGE : STATE_ANSWERED;
    }
    const void *uuid, *value = "";
    size_t size, value_size = 0;
    if (!raw_get(entry, ENTRY_UUID, &uuid, &size) || size != UUID_SIZE)
        return error_set(err, -EBADMSG, "There is something else than a variable at '%s'",
                         r->variable->name);
    if (r->op == STATE_FETCH) {
        raw_get(entry, ENTRY_VALUE, &value, &value_size);
        memcpy(r->variable->uuid.bytes, uuid, UUID_SIZE);
        buf_clear(&r->variable->value);
        buf_append(&r->variable->value, value, value_size);
        r->is_true = true;
        return STATE_ANSWERED;
    }
    // If our new uuid is there, an earlier attempt succeeded and its response was lost.
    r->is_true = r->op == STATE_STORE && memcmp(uuid, r->variable->uuid.bytes, UUID_SIZE) == 0;
    bool is_expected = memcmp(uuid, r->before.bytes, UUID_SIZE) == 0;
    return r->is_true || !is_expected ? STATE_ANSWERED : STATE_CHANGE;
}

// Makes a Java Variable that owns a copy of `v`, with this value.
static jobject new_variable(JNIEnv *env, const struct variable *v, const struct buf *value)
{
    jclass class = vm_find_class(env, PACKAGE "Variable");
    jmethodID init = class != NULL ? (*env)->GetMethodID(env, class, "<init>", "()V") : NULL;
    jobject object = init != NULL ? (*env)->NewObject(env, class, init) : NULL;
    if (object != NULL)
        vm_set_pointer(env, object, "__variable",
                       variable_new(v->name, &v->uuid, value->data, value->size));
    return object;
}

static struct variable *variable_of(JNIEnv *env, jobject self)
{
    struct variable *v = self != NULL ? vm_get_pointer(env, self, "__variable") : NULL;
    if (v == NULL)
        vm_throw(env, "java/lang/NullPointerException", "Not expecting a null Variable");
    return v;
}

NATIVE(jbyteArray, Variable_value)
{
    const struct variable *v = variable_of(env, self);
    return v != NULL ? vm_new_bytes(env, v->value.data, v->value.size) : NULL;
}

NATIVE(jobject, Variable_mutate, jbyteArray value)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    const struct variable *v = variable_of(env, self);
    if (v == NULL || !vm_read_bytes(env, value, "value", &bytes))
        return NULL;
    return new_variable(env, v, &bytes);
}

NATIVE(void, Variable_finalize)
{
    variable_free(vm_get_pointer(env, self, "__variable"));
    vm_set_pointer(env, self, "__variable", NULL);
}

// ---- futures ----

static void free_request(struct future *f)
{
    struct state_request *r = CONTAINER_OF(f, struct state_request, future);
    variable_free(r->variable);
    buf_free(&r->names);
    mem_free(r);
}

static jlong ask(JNIEnv *env, jobject self, enum state_op op, struct variable *variable)
{
    struct storage *storage = vm_get_pointer(env, self, "__storage");
    if (storage == NULL) {
        vm_throw(env, "java/lang/IllegalStateException", "The state was not opened, or finalized");
        variable_free(variable);
        return 0;
    }
    struct state_request *r = mem_zalloc(sizeof(*r));
    future_init(&r->future, free_request);
    r->op = op;
    r->variable = variable;
    if (variable != NULL)
        r->before = variable->uuid;
    if (op == STATE_STORE)
        variable->uuid = vm_new_uuid();
    storage->ask(storage, &r->future);
    return (jlong)(intptr_t)&r->future;
}

static jobject new_iterator(JNIEnv *env, const struct buf *names)
{
    jclass class = (*env)->FindClass(env, "java/util/ArrayList");
    jmethodID init = (*env)->GetMethodID(env, class, "<init>", "()V");
    jmethodID add = (*env)->GetMethodID(env, class, "add", "(Ljava/lang/Object;)Z");
    jmethodID iterator = (*env)->GetMethodID(env, class, "iterator", "()Ljava/util/Iterator;");
    jobject list = (*env)->NewObject(env, class, init);
    for (size_t at = 0; at < names->size; at += strlen(names->data + at) + 1) {
        jstring name = vm_new_text(env, names->data + at, strlen(names->data + at));
        if (name != NULL)
            (*env)->CallBooleanMethod(env, list, add, name);
        if ((*env)->ExceptionCheck(env))
            return NULL;
        (*env)->DeleteLocalRef(env, name);
    }
    return (*env)->CallObjectMethod(env, list, iterator);
}

static jobject get(JNIEnv *env, struct future *f, int64_t timeout_ms)
{
    const struct state_request *r = CONTAINER_OF(f, struct state_request, future);
    if (!future_await(f, timeout_ms)) {
        vm_throw(env, CONCURRENT "TimeoutException", "Failed to wait for future within timeout");
        return NULL;
    }
    if (f->why.code != 0) {
        vm_throw(env, CONCURRENT "ExecutionException", "%s", f->why.text);
        return NULL;
    }
    if (r->op == STATE_NAMES)
        return new_iterator(env, &r->names);
    if (r->op == STATE_EXPUNGE) {
        jclass class = (*env)->FindClass(env, "java/lang/Boolean");
        jmethodID of = (*env)->GetStaticMethodID(env, class, "valueOf", "(Z)Ljava/lang/Boolean;");
        return (*env)->CallStaticObjectMethod(env, class, of, (jboolean)r->is_true);
    }
    return r->is_true ? new_variable(env, r->variable, &r->variable->value) : NULL;
}

static jobject get_within(JNIEnv *env, struct future *f, jlong time, jobject unit)
{
    int64_t timeout_ms = vm_read_ms(env, time, unit);
    return (*env)->ExceptionCheck(env) ? NULL : get(env, f, timeout_ms);
}

#define FUTURE(handle) ((struct future *)(intptr_t)(handle))
#define UNUSED (void)env, (void)self

// Defines the native methods of one kind of future, in two forms. Jars before 0.22.1 call methods
// of AbstractState, and pass the future as a number. Later ones use the inner class `Name`Future,
// which has it in its field `future`. As in Mesos, nothing can be cancelled.
#define FUTURE_NATIVES(name, Name)                                                                 \
    NATIVE(jboolean, AbstractState__1_1##name##_1cancel, jlong future)                             \
    {                                                                                              \
        UNUSED, (void)future;                                                                      \
        return JNI_FALSE;                                                                          \
    }                                                                                              \
    NATIVE(jboolean, AbstractState__1_1##name##_1is_1cancelled, jlong future)                      \
    {                                                                                              \
        UNUSED, (void)future;                                                                      \
        return JNI_FALSE;                                                                          \
    }                                                                                              \
    NATIVE(jboolean, AbstractState__1_1##name##_1is_1done, jlong future)                           \
    {                                                                                              \
        UNUSED;                                                                                    \
        return future_is_done(FUTURE(future));                                                     \
    }                                                                                              \
    NATIVE(jobject, AbstractState__1_1##name##_1get, jlong future)                                 \
    {                                                                                              \
        UNUSED;                                                                                    \
        return get(env, FUTURE(future), -1);                                                       \
    }                                                                                              \
    NATIVE(jobject, AbstractState__1_1##name##_1get_1timeout, jlong future, jlong time,            \
           jobject unit)                                                                           \
    {                                                                                              \
        UNUSED;                                                                                    \
        return get_within(env, FUTURE(future), time, unit);                                        \
    }                                                                                              \
    NATIVE(void, AbstractState__1_1##name##_1finalize, jlong future)                               \
    {                                                                                              \
        UNUSED;                                                                                    \
        future_release(FUTURE(future));                                                            \
    }                                                                                              \
    NATIVE(jboolean, AbstractState_00024##Name##Future_cancel, jboolean may_interrupt)             \
    {                                                                                              \
        UNUSED, (void)may_interrupt;                                                               \
        return JNI_FALSE;                                                                          \
    }                                                                                              \
    NATIVE(jboolean, AbstractState_00024##Name##Future_isCancelled)                                \
    {                                                                                              \
        UNUSED;                                                                                    \
        return JNI_FALSE;                                                                          \
    }                                                                                              \
    NATIVE(jboolean, AbstractState_00024##Name##Future_isDone)                                     \
    {                                                                                              \
        return future_is_done(vm_get_pointer(env, self, "future"));                                \
    }                                                                                              \
    NATIVE(jobject, AbstractState_00024##Name##Future_get__)                                       \
    {                                                                                              \
        return get(env, vm_get_pointer(env, self, "future"), -1);                                  \
    }                                                                                              \
    NATIVE(jobject, AbstractState_00024##Name##Future_get__JLjava_util_concurrent_TimeUnit_2,      \
           jlong time, jobject unit)                                                               \
    {                                                                                              \
        return get_within(env, vm_get_pointer(env, self, "future"), time, unit);                   \
    }                                                                                              \
    NATIVE(void, AbstractState_00024##Name##Future_finalize)                                       \
    {                                                                                              \
        struct future *f = vm_get_pointer(env, self, "future");                                    \
        if (f != NULL)                                                                             \
            future_release(f);                                                                     \
    }

FUTURE_NATIVES(fetch, Fetch)
FUTURE_NATIVES(store, Store)
FUTURE_NATIVES(expunge, Expunge)
FUTURE_NATIVES(names, Names)

// ---- requests ----

NATIVE(jlong, AbstractState__1_1fetch, jstring name)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (!vm_read_text(env, name, "name", &text))
        return 0;
    struct uuid uuid = vm_new_uuid();
    return ask(env, self, STATE_FETCH,
               variable_new(text.data != NULL ? text.data : "", &uuid, NULL, 0));
}

static jlong ask_with(JNIEnv *env, jobject self, enum state_op op, jobject variable)
{
    const struct variable *v = variable_of(env, variable);
    if (v == NULL)
        return 0;
    return ask(env, self, op, variable_new(v->name, &v->uuid, v->value.data, v->value.size));
}

NATIVE(jlong, AbstractState__1_1store, jobject variable)
{
    return ask_with(env, self, STATE_STORE, variable);
}

NATIVE(jlong, AbstractState__1_1expunge, jobject variable)
{
    return ask_with(env, self, STATE_EXPUNGE, variable);
}

NATIVE(jlong, AbstractState__1_1names)
{
    return ask(env, self, STATE_NAMES, NULL);
}

static void finalize(JNIEnv *env, jobject self)
{
    struct storage *storage = vm_get_pointer(env, self, "__storage");
    vm_set_pointer(env, self, "__storage", NULL);
    if (storage != NULL)
        storage->close(storage);
}

NATIVE(void, AbstractState_finalize)
{
    finalize(env, self);
}

// ---- kinds of State ----

static void take_storage(JNIEnv *env, jobject self, int r, struct storage *storage,
                         const struct error *why)
{
    if (r < 0)
        vm_throw(env, "java/lang/IllegalArgumentException", "%s", why->text);
    else
        vm_set_pointer(env, self, "__storage", storage);
}

static void open_in_zookeeper(JNIEnv *env, jobject self, const struct vm_zookeeper *place)
{
    struct storage *storage = NULL;
    struct error why = {0};
    int r = storage_zookeeper_open(place->servers.data, place->znode.data, place->credentials.data,
                                   place->timeout_ms * NS_PER_MS, &storage, &why);
    take_storage(env, self, r, storage, &why);
}

static void open_zookeeper_state(JNIEnv *env, jobject self, jstring servers, jlong time,
                                 jobject unit, jstring znode, jstring scheme,
                                 jbyteArray credentials)
{
    struct vm_zookeeper place = {0};
    if (vm_read_zookeeper(env, servers, time, unit, znode, scheme, credentials, &place))
        open_in_zookeeper(env, self, &place);
    vm_free_zookeeper(&place);
}

NATIVE(
    void,
    ZooKeeperState_initialize__Ljava_lang_String_2JLjava_util_concurrent_TimeUnit_2Ljava_lang_String_2,
    jstring servers, jlong time, jobject unit, jstring znode)
{
    open_zookeeper_state(env, self, servers, time, unit, znode, NULL, NULL);
}

NATIVE(
    void,
    ZooKeeperState_initialize__Ljava_lang_String_2JLjava_util_concurrent_TimeUnit_2Ljava_lang_String_2Ljava_lang_String_2_3B,
    jstring servers, jlong time, jobject unit, jstring znode, jstring scheme,
    jbyteArray credentials)
{
    open_zookeeper_state(env, self, servers, time, unit, znode, scheme, credentials);
}

// ZooKeeper replaces the log's replicas. The variables go to <znode>/variables, beside <znode>/log.
NATIVE(void, LogState_initialize, jstring servers, jlong time, jobject unit, jstring znode,
       jlong quorum, jstring path, jint diffs_between_snapshots)
{
    (void)quorum, (void)diffs_between_snapshots;
    struct vm_zookeeper place = {0};
    AUTO_BUF struct buf directory = BUF_INIT;
    struct error why = {0};
    if (vm_read_zookeeper(env, servers, time, unit, znode, NULL, NULL, &place) &&
        vm_read_text(env, path, "path", &directory)) {
        vm_enter_znode(&place, "variables");
        if (local_check(directory.data, &why) < 0)
            vm_throw(env, "java/lang/IllegalArgumentException", "%s", why.text);
        else
            open_in_zookeeper(env, self, &place);
    }
    vm_free_zookeeper(&place);
}

NATIVE(void, LogState_finalize)
{
    finalize(env, self);
}

NATIVE(void, LevelDBState_initialize, jstring path)
{
    AUTO_BUF struct buf directory = BUF_INIT;
    struct storage *storage = NULL;
    struct error why = {0};
    if (!vm_read_text(env, path, "path", &directory))
        return;
    int r = storage_local_open(directory.data, &storage, &why);
    take_storage(env, self, r, storage, &why);
}
