// SPDX-License-Identifier: Apache-2.0
//
// Library loading and JNI lookups. The jar's classes are loaded through the class loader that
// loaded this library. In our own threads FindClass knows only the system loader, which doesn't see
// the jar of Spark or of an application server.

#include "libmesos/jvm/vm.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "env/env.h"

#define VERSION_MAJOR 1
#define VERSION_MINOR 11
#define VERSION_PATCH 0

static jweak class_loader; // NULL: the system's

// A cached static factory method of the jar. Looking one up is slower than calling it. The class is
// held weakly, which is enough because a live driver keeps its jar loaded.
struct maker {
    struct maker *next;
    const char *class; // the caller's string, compared by address
    jweak found;
    jmethodID method;
};

static _Atomic(struct maker *) makers;

// ---- loading ----

// Finds the jar's class loader: that of MesosNativeLibrary if it is visible, else the thread's
// context loader. The second case is a program that calls System.load itself.
static jobject find_loader(JNIEnv *env)
{
    jclass class_class = (*env)->FindClass(env, "java/lang/Class");
    jclass own = (*env)->FindClass(env, "org/apache/mesos/MesosNativeLibrary");
    if (own != NULL) {
        jmethodID get =
            (*env)->GetMethodID(env, class_class, "getClassLoader", "()Ljava/lang/ClassLoader;");
        return (*env)->CallObjectMethod(env, own, get);
    }
    (*env)->ExceptionClear(env);
    jclass thread_class = (*env)->FindClass(env, "java/lang/Thread");
    jmethodID current =
        (*env)->GetStaticMethodID(env, thread_class, "currentThread", "()Ljava/lang/Thread;");
    jobject thread = (*env)->CallStaticObjectMethod(env, thread_class, current);
    if ((*env)->ExceptionCheck(env))
        return NULL;
    jmethodID get = (*env)->GetMethodID(env, thread_class, "getContextClassLoader",
                                        "()Ljava/lang/ClassLoader;");
    return (*env)->CallObjectMethod(env, thread, get);
}

JNIEXPORT jint JNICALL JNI_OnLoad(JavaVM *vm, void *)
{
    JNIEnv *env;
    if ((*vm)->GetEnv(vm, (void **)&env, JNI_VERSION_1_6) != JNI_OK)
        return JNI_ERR;
    jobject loader = find_loader(env);
    if ((*env)->ExceptionCheck(env))
        return JNI_ERR;
    class_loader = loader != NULL ? (*env)->NewWeakGlobalRef(env, loader) : NULL;
    // Set the jar's `loaded` field, or it would load the library again.
    jclass own = vm_find_class(env, "org/apache/mesos/MesosNativeLibrary");
    jfieldID loaded = own != NULL ? (*env)->GetStaticFieldID(env, own, "loaded", "Z") : NULL;
    if (loaded != NULL)
        (*env)->SetStaticBooleanField(env, own, loaded, JNI_TRUE);
    // A program without Mesos' jar, or with one that has no such field, may load us all the same.
    (*env)->ExceptionClear(env);
    return JNI_VERSION_1_6;
}

JNIEXPORT void JNICALL JNI_OnUnload(JavaVM *vm, void *)
{
    JNIEnv *env;
    if (class_loader == NULL || (*vm)->GetEnv(vm, (void **)&env, JNI_VERSION_1_6) != JNI_OK)
        return;
    (*env)->DeleteWeakGlobalRef(env, class_loader);
    class_loader = NULL;
    struct maker *next;
    for (struct maker *m = atomic_exchange(&makers, NULL); m != NULL; m = next) {
        next = m->next;
        (*env)->DeleteWeakGlobalRef(env, m->found);
        mem_free(m);
    }
}

// Mesos exports this misspelled name. No JVM calls it.
JNIEXPORT void JNICALL JNI_OnUnLoad(JavaVM *vm, void *reserved);
JNIEXPORT void JNICALL JNI_OnUnLoad(JavaVM *vm, void *reserved)
{
    JNI_OnUnload(vm, reserved);
}

VM_NATIVE(jobject, MesosNativeLibrary__1version)
{
    (void)self;
    jclass version = vm_find_class(env, "org/apache/mesos/MesosNativeLibrary$Version");
    jmethodID init = version != NULL ? (*env)->GetMethodID(env, version, "<init>", "(JJJ)V") : NULL;
    if (init == NULL)
        return NULL;
    return (*env)->NewObject(env, version, init, (jlong)VERSION_MAJOR, (jlong)VERSION_MINOR,
                             (jlong)VERSION_PATCH);
}

// ---- threads and exceptions ----

JNIEnv *vm_attach(JavaVM *vm, const char *thread_name)
{
    JNIEnv *env = NULL;
    char name[64];
    snprintf(name, sizeof(name), "%s", thread_name);
    JavaVMAttachArgs arguments = {.version = JNI_VERSION_1_6, .name = name};
    // Attach as a daemon thread, so that the JVM doesn't wait for it at exit.
    if ((*vm)->AttachCurrentThreadAsDaemon(vm, (void **)&env, &arguments) != JNI_OK)
        return NULL;
    return env;
}

void vm_detach(JavaVM *vm)
{
    (*vm)->DetachCurrentThread(vm);
}

static void throw_text(JNIEnv *env, jclass class, const char *format, va_list args)
{
    char text[1024];
    vsnprintf(text, sizeof(text), format, args);
    if (class != NULL)
        (*env)->ThrowNew(env, class, text);
}

void vm_throw(JNIEnv *env, const char *class, const char *format, ...)
{
    if ((*env)->ExceptionCheck(env))
        return;
    va_list args;
    va_start(args, format);
    throw_text(env, (*env)->FindClass(env, class), format, args);
    va_end(args);
}

void vm_throw_own(JNIEnv *env, const char *class, const char *format, ...)
{
    if ((*env)->ExceptionCheck(env))
        return;
    va_list args;
    va_start(args, format);
    throw_text(env, vm_find_class(env, class), format, args);
    va_end(args);
}

struct uuid vm_new_uuid(void)
{
    struct prng prng;
    prng_seed(&prng, env_random_u64());
    return uuid_random(&prng);
}

// ---- classes and fields ----

jclass vm_find_class(JNIEnv *env, const char *name)
{
    jobject loader = class_loader != NULL ? (*env)->NewLocalRef(env, class_loader) : NULL;
    if (loader == NULL)
        return (*env)->FindClass(env, name);
    char dotted[256];
    snprintf(dotted, sizeof(dotted), "%s", name);
    for (char *at = dotted; *at != '\0'; at++)
        if (*at == '/')
            *at = '.';
    jclass found = NULL;
    jclass class = (*env)->FindClass(env, "java/lang/ClassLoader");
    jmethodID load =
        (*env)->GetMethodID(env, class, "loadClass", "(Ljava/lang/String;)Ljava/lang/Class;");
    jstring text = (*env)->NewStringUTF(env, dotted);
    if (text != NULL)
        found = (*env)->CallObjectMethod(env, loader, load, text);
    bool is_bad = (*env)->ExceptionCheck(env);
    (*env)->DeleteLocalRef(env, text);
    (*env)->DeleteLocalRef(env, class);
    (*env)->DeleteLocalRef(env, loader);
    return is_bad ? NULL : found;
}

static jfieldID find_field(JNIEnv *env, jobject object, const char *name, const char *signature)
{
    jclass class = (*env)->GetObjectClass(env, object);
    jfieldID field = (*env)->GetFieldID(env, class, name, signature);
    (*env)->DeleteLocalRef(env, class);
    return field;
}

bool vm_has_field(JNIEnv *env, jobject object, const char *name, const char *signature)
{
    bool has = find_field(env, object, name, signature) != NULL;
    (*env)->ExceptionClear(env);
    return has;
}

jobject vm_get_object(JNIEnv *env, jobject object, const char *name, const char *signature)
{
    jfieldID field = find_field(env, object, name, signature);
    return field != NULL ? (*env)->GetObjectField(env, object, field) : NULL;
}

jboolean vm_get_boolean(JNIEnv *env, jobject object, const char *name)
{
    jfieldID field = find_field(env, object, name, "Z");
    return field != NULL ? (*env)->GetBooleanField(env, object, field) : JNI_FALSE;
}

jlong vm_get_number(JNIEnv *env, jobject object, const char *name)
{
    jfieldID field = find_field(env, object, name, "J");
    return field != NULL ? (*env)->GetLongField(env, object, field) : 0;
}

void *vm_get_pointer(JNIEnv *env, jobject object, const char *name)
{
    return (void *)(intptr_t)vm_get_number(env, object, name);
}

void vm_set_pointer(JNIEnv *env, jobject object, const char *name, const void *value)
{
    jfieldID field = find_field(env, object, name, "J");
    if (field != NULL)
        (*env)->SetLongField(env, object, field, (jlong)(intptr_t)value);
}

// ---- from Java ----

static bool is_there(JNIEnv *env, jobject object, const char *what)
{
    if (object == NULL)
        vm_throw(env, "java/lang/NullPointerException", "Not expecting a null %s", what);
    return object != NULL;
}

bool vm_read_bytes(JNIEnv *env, jbyteArray array, const char *what, struct buf *out)
{
    if (!is_there(env, array, what))
        return false;
    jsize size = (*env)->GetArrayLength(env, array);
    buf_reserve(out, (size_t)size);
    CHECK(out->data != NULL);
    (*env)->GetByteArrayRegion(env, array, 0, size, (jbyte *)out->data + out->size);
    out->size += (size_t)size;
    out->data[out->size] = '\0';
    return true;
}

bool vm_read_message_by(JNIEnv *env, jobject message, const char *what, struct buf *out,
                        struct vm_packer *packer)
{
    if (!is_there(env, message, what))
        return false;
    jclass class = (*env)->GetObjectClass(env, message);
    if (packer->class == NULL || !(*env)->IsSameObject(env, class, packer->class)) {
        (*env)->DeleteLocalRef(env, packer->class);
        packer->class = class;
        packer->method = (*env)->GetMethodID(env, class, "toByteArray", "()[B");
        if (packer->method == NULL)
            return false;
    } else {
        (*env)->DeleteLocalRef(env, class);
    }
    jbyteArray bytes = (*env)->CallObjectMethod(env, message, packer->method);
    bool is_read = !(*env)->ExceptionCheck(env) && vm_read_bytes(env, bytes, what, out);
    (*env)->DeleteLocalRef(env, bytes);
    return is_read;
}

bool vm_read_message(JNIEnv *env, jobject message, const char *what, struct buf *out)
{
    struct vm_packer packer = {0};
    bool is_read = vm_read_message_by(env, message, what, out, &packer);
    (*env)->DeleteLocalRef(env, packer.class);
    return is_read;
}

bool vm_read_text(JNIEnv *env, jstring text, const char *what, struct buf *out)
{
    if (!is_there(env, text, what))
        return false;
    // GetStringUTFChars would return Java's modified UTF-8, so call getBytes.
    jclass class = (*env)->GetObjectClass(env, text);
    jmethodID id = (*env)->GetMethodID(env, class, "getBytes", "(Ljava/lang/String;)[B");
    jstring charset = (*env)->NewStringUTF(env, "UTF-8");
    jbyteArray bytes = NULL;
    if (id != NULL && charset != NULL)
        bytes = (*env)->CallObjectMethod(env, text, id, charset);
    bool is_read = !(*env)->ExceptionCheck(env) && vm_read_bytes(env, bytes, what, out);
    (*env)->DeleteLocalRef(env, bytes);
    (*env)->DeleteLocalRef(env, charset);
    (*env)->DeleteLocalRef(env, class);
    return is_read;
}

bool vm_read_each(JNIEnv *env, jobject iterable, const char *what, vm_take_fn *take, void *ctx)
{
    if (!is_there(env, iterable, what))
        return false;
    jclass iterable_class = (*env)->FindClass(env, "java/lang/Iterable");
    jclass class = (*env)->FindClass(env, "java/util/Iterator");
    jmethodID get = (*env)->GetMethodID(env, iterable_class, "iterator", "()Ljava/util/Iterator;");
    jmethodID has_next = (*env)->GetMethodID(env, class, "hasNext", "()Z");
    jmethodID next = (*env)->GetMethodID(env, class, "next", "()Ljava/lang/Object;");
    jobject iterator = (*env)->CallObjectMethod(env, iterable, get);
    while (!(*env)->ExceptionCheck(env)) {
        jboolean has = (*env)->CallBooleanMethod(env, iterator, has_next);
        if ((*env)->ExceptionCheck(env) || !has)
            break;
        jobject member = (*env)->CallObjectMethod(env, iterator, next);
        if ((*env)->ExceptionCheck(env) || !take(env, member, ctx))
            break;
        (*env)->DeleteLocalRef(env, member);
    }
    (*env)->DeleteLocalRef(env, iterator);
    (*env)->DeleteLocalRef(env, class);
    (*env)->DeleteLocalRef(env, iterable_class);
    return !(*env)->ExceptionCheck(env);
}

int64_t vm_read_ms(JNIEnv *env, jlong time, jobject unit)
{
    if (!is_there(env, unit, "TimeUnit"))
        return 0;
    jclass class = (*env)->GetObjectClass(env, unit);
    jmethodID id = (*env)->GetMethodID(env, class, "toMillis", "(J)J");
    jlong ms = (*env)->CallLongMethod(env, unit, id, time);
    return ms > 0 ? ms : 0;
}

bool vm_read_zookeeper(JNIEnv *env, jstring servers, jlong time, jobject unit, jstring znode,
                       jstring scheme, jbyteArray credentials, struct vm_zookeeper *place)
{
    AUTO_BUF struct buf name = BUF_INIT;
    place->timeout_ms = vm_read_ms(env, time, unit);
    if ((*env)->ExceptionCheck(env) || !vm_read_text(env, servers, "servers", &place->servers) ||
        !vm_read_text(env, znode, "znode", &place->znode))
        return false;
    if (scheme == NULL || credentials == NULL)
        return true;
    if (!vm_read_text(env, scheme, "scheme", &name) ||
        !vm_read_bytes(env, credentials, "credentials", &place->credentials))
        return false;
    if (strcmp(name.data, "digest") == 0)
        return true;
    vm_throw(env, "java/lang/IllegalArgumentException",
             "Only the scheme 'digest' is there for ZooKeeper, not '%s'", name.data);
    return false;
}

void vm_enter_znode(struct vm_zookeeper *place, const char *child)
{
    while (place->znode.size > 0 && place->znode.data[place->znode.size - 1] == '/')
        place->znode.size--;
    buf_printf(&place->znode, "/%s", child);
}

void vm_free_zookeeper(struct vm_zookeeper *place)
{
    buf_free(&place->servers);
    buf_free(&place->znode);
    buf_free(&place->credentials);
}

// ---- to Java ----

jbyteArray vm_new_bytes(JNIEnv *env, const void *data, size_t size)
{
    jbyteArray array = (*env)->NewByteArray(env, (jsize)size);
    if (array != NULL)
        (*env)->SetByteArrayRegion(env, array, 0, (jsize)size, data);
    return array;
}

// Two threads may add the same class. That is harmless: lookups find the later entry.
static jmethodID add_maker(JNIEnv *env, const char *name, jclass class, const char *method,
                           const char *argument)
{
    char signature[256];
    snprintf(signature, sizeof(signature), "(%s)L%s;", argument, name);
    jmethodID id = (*env)->GetStaticMethodID(env, class, method, signature);
    if (id == NULL)
        return NULL;
    struct maker *m = mem_zalloc(sizeof(*m));
    m->class = name;
    m->found = (*env)->NewWeakGlobalRef(env, class);
    m->method = id;
    m->next = atomic_load(&makers);
    while (!atomic_compare_exchange_weak(&makers, &m->next, m))
        continue;
    return id;
}

// Returns the class and its static method that takes `argument`, or NULL with an exception.
static jclass find_maker(JNIEnv *env, const char *name, const char *method, const char *argument,
                         jmethodID *ret_method)
{
    for (const struct maker *m = atomic_load(&makers); m != NULL; m = m->next) {
        jclass class = m->class == name ? (*env)->NewLocalRef(env, m->found) : NULL;
        if (class != NULL) {
            *ret_method = m->method;
            return class;
        }
    }
    jclass class = vm_find_class(env, name);
    *ret_method = class != NULL ? add_maker(env, name, class, method, argument) : NULL;
    return *ret_method != NULL ? class : NULL;
}

jobject vm_new_message(JNIEnv *env, const char *class, const void *data, size_t size)
{
    jmethodID parse;
    jclass found = find_maker(env, class, "parseFrom", "[B", &parse);
    jbyteArray bytes = found != NULL ? vm_new_bytes(env, data, size) : NULL;
    jobject message = NULL;
    if (bytes != NULL)
        message = (*env)->CallStaticObjectMethod(env, found, parse, bytes);
    bool is_bad = (*env)->ExceptionCheck(env);
    (*env)->DeleteLocalRef(env, bytes);
    (*env)->DeleteLocalRef(env, found);
    return is_bad ? NULL : message;
}

jobject vm_new_status(JNIEnv *env, int status)
{
    jmethodID get;
    jclass found = (*env)->ExceptionCheck(env)
                       ? NULL
                       : find_maker(env, VM_PROTOS "Status", "valueOf", "I", &get);
    return found != NULL ? (*env)->CallStaticObjectMethod(env, found, get, (jint)status) : NULL;
}

jstring vm_new_text(JNIEnv *env, const char *text, size_t size)
{
    jclass class = (*env)->FindClass(env, "java/lang/String");
    jmethodID init = (*env)->GetMethodID(env, class, "<init>", "([BLjava/lang/String;)V");
    jbyteArray bytes = vm_new_bytes(env, text, size);
    jstring charset = bytes != NULL ? (*env)->NewStringUTF(env, "UTF-8") : NULL;
    return charset != NULL ? (*env)->NewObject(env, class, init, bytes, charset) : NULL;
}
