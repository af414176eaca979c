// SPDX-License-Identifier: Apache-2.0
//
// The native methods of org.apache.mesos.Log, its Reader and its Writer. A log for one machine is
// in a file. A shared log is in ZooKeeper, which replaces Mesos' replicas.

#include <stdatomic.h>

#include "base/mem.h"
#include "base/timer.h"
#include "libmesos/jvm/journal.h"
#include "libmesos/jvm/local.h"
#include "libmesos/jvm/vm.h"

#define LOG "org/apache/mesos/Log"
#define POSITION LOG "$Position"
#define TIMEOUT "java/util/concurrent/TimeoutException"

// Reference-counted, because Java may finalize a Log before its readers and writers.
struct shared_log {
    struct journal *journal;
    atomic_uint holders;
};

struct writer {
    struct shared_log *log;
    struct uuid id;
    bool is_started;
    bool is_over; // a write timed out with an unknown outcome, so refuse more
};

static void release(struct shared_log *log)
{
    if (atomic_fetch_sub(&log->holders, 1) > 1)
        return;
    log->journal->close(log->journal);
    mem_free(log);
}

static struct shared_log *hold(JNIEnv *env, jobject java_log)
{
    struct shared_log *log = java_log != NULL ? vm_get_pointer(env, java_log, "__log") : NULL;
    if (log == NULL)
        vm_throw(env, "java/lang/NullPointerException", "Not expecting a null Log");
    else
        atomic_fetch_add(&log->holders, 1);
    return log;
}

// ---- positions and entries ----

static jobject new_position(JNIEnv *env, uint64_t position)
{
    jclass class = vm_find_class(env, POSITION);
    jmethodID init = class != NULL ? (*env)->GetMethodID(env, class, "<init>", "(J)V") : NULL;
    return init != NULL ? (*env)->NewObject(env, class, init, (jlong)position) : NULL;
}

static bool read_position(JNIEnv *env, jobject position, uint64_t *ret_value)
{
    if (position == NULL) {
        vm_throw(env, "java/lang/NullPointerException", "Not expecting a null Position");
        return false;
    }
    *ret_value = (uint64_t)vm_get_number(env, position, "value");
    return !(*env)->ExceptionCheck(env);
}

static jobject new_entries(JNIEnv *env, const struct journal_request *r)
{
    jclass list_class = (*env)->FindClass(env, "java/util/ArrayList");
    jmethodID list_init = (*env)->GetMethodID(env, list_class, "<init>", "(I)V");
    jmethodID add = (*env)->GetMethodID(env, list_class, "add", "(Ljava/lang/Object;)Z");
    jobject list = (*env)->NewObject(env, list_class, list_init, (jint)r->count);
    jclass class = (*env)->ExceptionCheck(env) ? NULL : vm_find_class(env, LOG "$Entry");
    jmethodID init =
        class != NULL ? (*env)->GetMethodID(env, class, "<init>", "(L" POSITION ";[B)V") : NULL;
    for (size_t i = 0; i < r->count && !(*env)->ExceptionCheck(env); i++) {
        const struct buf *bytes = &r->entries[i].data;
        jobject position = new_position(env, r->entries[i].position);
        jbyteArray data = position != NULL ? vm_new_bytes(env, bytes->data, bytes->size) : NULL;
        jobject entry = data != NULL ? (*env)->NewObject(env, class, init, position, data) : NULL;
        if (entry != NULL)
            (*env)->CallBooleanMethod(env, list, add, entry);
        (*env)->DeleteLocalRef(env, entry);
        (*env)->DeleteLocalRef(env, data);
        (*env)->DeleteLocalRef(env, position);
    }
    return list;
}

// ---- requests ----

// Runs a request and waits for it. A failure throws `class` and returns false. A negative
// `timeout_ms` means no timeout.
static bool ask(JNIEnv *env, const struct shared_log *log, struct journal_request *r,
                int64_t timeout_ms, const char *what, const char *class)
{
    log->journal->ask(log->journal, &r->future);
    if (!future_await(&r->future, timeout_ms))
        vm_throw(env, TIMEOUT, "Timed out while attempting to %s", what);
    else if (r->future.why.code != 0)
        vm_throw_own(env, class, "%s", r->future.why.text);
    return !(*env)->ExceptionCheck(env);
}

// ---- Log ----

static void take_journal(JNIEnv *env, jobject self, int r, struct journal *journal,
                         const struct error *why)
{
    if (r < 0) {
        vm_throw(env, "java/lang/IllegalArgumentException", "%s", why->text);
        return;
    }
    struct shared_log *log = mem_zalloc(sizeof(*log));
    log->journal = journal;
    atomic_init(&log->holders, 1);
    vm_set_pointer(env, self, "__log", log);
}

static bool count(JNIEnv *, jobject, void *ctx)
{
    ++*(size_t *)ctx;
    return true;
}

VM_NATIVE(void, Log_initialize__ILjava_lang_String_2Ljava_util_Set_2, jint quorum, jstring path,
          jobject pids)
{
    AUTO_BUF struct buf directory = BUF_INIT;
    struct journal *journal = NULL;
    struct error why = {0};
    size_t others = 0;
    if (!vm_read_text(env, path, "path", &directory) ||
        !vm_read_each(env, pids, "pids", count, &others))
        return;
    if (quorum > 1 || others > 0) {
        vm_throw(env, "java/lang/UnsupportedOperationException",
                 "libmesos does not speak with replicas of a log. Several processes share one in "
                 "ZooKeeper: use the constructor that takes its servers");
        return;
    }
    int r = journal_local_open(directory.data, &journal, &why);
    take_journal(env, self, r, journal, &why);
}

// Opens a log in ZooKeeper, whose own quorum replaces Mesos'. Nothing is stored below `path`.
static void open_shared(JNIEnv *env, jobject self, jstring path, jstring servers, jlong time,
                        jobject unit, jstring znode, jstring scheme, jbyteArray credentials)
{
    AUTO_BUF struct buf directory = BUF_INIT;
    struct vm_zookeeper place = {0};
    struct journal *journal = NULL;
    struct error why = {0};
    if (vm_read_zookeeper(env, servers, time, unit, znode, scheme, credentials, &place) &&
        vm_read_text(env, path, "path", &directory)) {
        int r = local_check(directory.data, &why);
        vm_enter_znode(&place, "log");
        if (r == 0)
            r = journal_zookeeper_open(place.servers.data, place.znode.data, place.credentials.data,
                                       place.timeout_ms * NS_PER_MS, &journal, &why);
        take_journal(env, self, r, journal, &why);
    }
    vm_free_zookeeper(&place);
}

VM_NATIVE(
    void,
    Log_initialize__ILjava_lang_String_2Ljava_lang_String_2JLjava_util_concurrent_TimeUnit_2Ljava_lang_String_2Ljava_lang_String_2_3B,
    jint quorum, jstring path, jstring servers, jlong time, jobject unit, jstring znode,
    jstring scheme, jbyteArray credentials)
{
    (void)quorum;
    open_shared(env, self, path, servers, time, unit, znode, scheme, credentials);
}

VM_NATIVE(
    void,
    Log_initialize__ILjava_lang_String_2Ljava_lang_String_2JLjava_util_concurrent_TimeUnit_2Ljava_lang_String_2,
    jint quorum, jstring path, jstring servers, jlong time, jobject unit, jstring znode)
{
    (void)quorum;
    open_shared(env, self, path, servers, time, unit, znode, NULL, NULL);
}

static void finalize(JNIEnv *env, jobject self, const char *field)
{
    struct shared_log *log = vm_get_pointer(env, self, field);
    vm_set_pointer(env, self, field, NULL);
    if (log != NULL)
        release(log);
}

VM_NATIVE(void, Log_finalize)
{
    finalize(env, self, "__log");
}

// ---- Reader ----

static const struct shared_log *log_of_reader(JNIEnv *env, jobject self)
{
    const struct shared_log *log = vm_get_pointer(env, self, "__reader");
    if (log == NULL)
        vm_throw(env, "java/lang/IllegalStateException", "The reader was finalized");
    return log;
}

VM_NATIVE(void, Log_00024Reader_initialize, jobject java_log)
{
    struct shared_log *log = hold(env, java_log);
    if (log != NULL)
        vm_set_pointer(env, self, "__reader", log);
}

VM_NATIVE(void, Log_00024Reader_finalize)
{
    finalize(env, self, "__reader");
}

VM_NATIVE(jobject, Log_00024Reader_read, jobject from, jobject to, jlong time, jobject unit)
{
    const struct shared_log *log = log_of_reader(env, self);
    int64_t timeout_ms = log != NULL ? vm_read_ms(env, time, unit) : 0;
    struct journal_request *r = journal_request_new(JOURNAL_READ);
    jobject entries = NULL;
    if (!(*env)->ExceptionCheck(env) && read_position(env, from, &r->from) &&
        read_position(env, to, &r->to) &&
        ask(env, log, r, timeout_ms, "read", LOG "$OperationFailedException"))
        entries = new_entries(env, r);
    future_release(&r->future);
    return entries;
}

// Returns the log's first or last position.
static jobject look(JNIEnv *env, jobject self, int64_t timeout_ms, const char *what,
                    const char *class, bool is_first)
{
    const struct shared_log *log = log_of_reader(env, self);
    if (log == NULL)
        return NULL;
    struct journal_request *r = journal_request_new(JOURNAL_LOOK);
    jobject position = NULL;
    if (ask(env, log, r, timeout_ms, what, class))
        position = new_position(env, is_first ? r->head.begin : r->head.end);
    future_release(&r->future);
    return position;
}

VM_NATIVE(jobject, Log_00024Reader_beginning)
{
    return look(env, self, -1, "read", "java/lang/IllegalStateException", true);
}

VM_NATIVE(jobject, Log_00024Reader_ending)
{
    return look(env, self, -1, "read", "java/lang/IllegalStateException", false);
}

// Every reader sees the whole log, so there is nothing to catch up on.
VM_NATIVE(jobject, Log_00024Reader_catchup, jlong time, jobject unit)
{
    int64_t timeout_ms = vm_read_ms(env, time, unit);
    if ((*env)->ExceptionCheck(env))
        return NULL;
    return look(env, self, timeout_ms, "catchup", LOG "$OperationFailedException", false);
}

// ---- Writer ----

// As in Mesos, the constructor succeeds even if the election times out. The first write then fails.
VM_NATIVE(void, Log_00024Writer_initialize, jobject java_log, jlong time, jobject unit,
          jint retries)
{
    int64_t timeout_ms = vm_read_ms(env, time, unit);
    struct shared_log *log = (*env)->ExceptionCheck(env) ? NULL : hold(env, java_log);
    if (log == NULL)
        return;
    struct writer *w = mem_zalloc(sizeof(*w));
    w->log = log;
    for (; retries > 0 && !w->is_started; retries--) {
        struct journal_request *r = journal_request_new(JOURNAL_START);
        w->id = r->writer = vm_new_uuid();
        log->journal->ask(log->journal, &r->future);
        w->is_started = future_await(&r->future, timeout_ms) && r->future.why.code == 0;
        future_release(&r->future);
    }
    vm_set_pointer(env, self, "__writer", w);
}

VM_NATIVE(void, Log_00024Writer_finalize)
{
    struct writer *w = vm_get_pointer(env, self, "__writer");
    vm_set_pointer(env, self, "__writer", NULL);
    if (w == NULL)
        return;
    release(w->log);
    mem_free(w);
}

// Runs and releases a write request. Returns its position, or NULL with a pending exception.
static jobject write_by(JNIEnv *env, jobject self, struct journal_request *r, jlong time,
                        jobject unit, const char *what)
{
    const char *failed = LOG "$WriterFailedException";
    int64_t timeout_ms = (*env)->ExceptionCheck(env) ? 0 : vm_read_ms(env, time, unit);
    struct writer *w = (*env)->ExceptionCheck(env) ? NULL : vm_get_pointer(env, self, "__writer");
    jobject position = NULL;
    if (w == NULL) {
        vm_throw(env, "java/lang/IllegalStateException", "The writer was finalized");
    } else if (!w->is_started) {
        vm_throw_own(env, failed, "No election has been performed");
    } else if (w->is_over) {
        vm_throw_own(env, failed, "Exclusive write promise lost");
    } else {
        r->writer = w->id;
        if (ask(env, w->log, r, timeout_ms, what, failed))
            position = new_position(env, r->head.end);
        else
            w->is_over = !future_is_done(&r->future);
    }
    future_release(&r->future);
    return position;
}

VM_NATIVE(jobject, Log_00024Writer_append, jbyteArray data, jlong time, jobject unit)
{
    struct journal_request *r = journal_request_new(JOURNAL_APPEND);
    vm_read_bytes(env, data, "data", &r->data);
    return write_by(env, self, r, time, unit, "append");
}

VM_NATIVE(jobject, Log_00024Writer_truncate, jobject to, jlong time, jobject unit)
{
    struct journal_request *r = journal_request_new(JOURNAL_TRUNCATE);
    read_position(env, to, &r->to);
    return write_by(env, self, r, time, unit, "truncate");
}
