// SPDX-License-Identifier: Apache-2.0
//
// JNI helpers: the jar's classes, fields, messages as bytes, exceptions.
//
// Functions that call into Java return NULL or false when a Java exception is pending. The caller
// then returns to Java, which throws it.

#pragma once

#include <jni.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/uuid.h"

#define VM_PROTOS "org/apache/mesos/Protos$"
// Declares a native method of a class in org.apache.mesos, and starts its definition.
#define VM_NATIVE(type, name, ...)                                                                 \
    JNIEXPORT type JNICALL Java_org_apache_mesos_##name(JNIEnv *env, jobject self, ##__VA_ARGS__); \
    JNIEXPORT type JNICALL Java_org_apache_mesos_##name(JNIEnv *env, jobject self, ##__VA_ARGS__)

// Attaches one of our threads to the JVM, until vm_detach. Returns NULL if the JVM refuses.
JNIEnv *vm_attach(JavaVM *vm, const char *thread_name);
void vm_detach(JavaVM *vm);

// Throws an exception of a JDK class when we return to Java. A pending exception is kept instead.
void vm_throw(JNIEnv *env, const char *class, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
// The same for an exception class in the jar.
void vm_throw_own(JNIEnv *env, const char *class, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// Finds a class with the jar's class loader. Works in any thread.
jclass vm_find_class(JNIEnv *env, const char *name);

// These access an object's fields. The `signature` of an object field is "Lpackage/Class;".
// vm_has_field returns false, without an exception, if this version of the jar lacks the field.
bool vm_has_field(JNIEnv *env, jobject object, const char *name, const char *signature);
jobject vm_get_object(JNIEnv *env, jobject object, const char *name, const char *signature);
jboolean vm_get_boolean(JNIEnv *env, jobject object, const char *name);
jlong vm_get_number(JNIEnv *env, jobject object, const char *name);
void *vm_get_pointer(JNIEnv *env, jobject object, const char *name);
void vm_set_pointer(JNIEnv *env, jobject object, const char *name, const void *value);

// Appends a Java message's bytes. If it is null, the exception calls it `what`.
bool vm_read_message(JNIEnv *env, jobject message, const char *what, struct buf *out);
// The same for a series of messages. `packer` caches the method while the class stays the same.
struct vm_packer {
    jclass class; // a local reference
    jmethodID method;
};
bool vm_read_message_by(JNIEnv *env, jobject message, const char *what, struct buf *out,
                        struct vm_packer *packer);
bool vm_read_bytes(JNIEnv *env, jbyteArray array, const char *what, struct buf *out);
bool vm_read_text(JNIEnv *env, jstring text, const char *what, struct buf *out); // UTF-8
struct uuid vm_new_uuid(void);                                                   // random
// Calls `take` for each member of a java.lang.Iterable until it returns false.
typedef bool vm_take_fn(JNIEnv *env, jobject member, void *ctx);
bool vm_read_each(JNIEnv *env, jobject iterable, const char *what, vm_take_fn *take, void *ctx);

int64_t vm_read_ms(JNIEnv *env, jlong time, jobject unit); // `unit` is a TimeUnit; never negative

// The ZooKeeper arguments of the Java constructors.
struct vm_zookeeper {
    struct buf servers, znode;
    struct buf credentials; // "user:password", or no data
    int64_t timeout_ms;
};
// Call vm_free_zookeeper even after a failure. `scheme` and `credentials` may be NULL.
bool vm_read_zookeeper(JNIEnv *env, jstring servers, jlong time, jobject unit, jstring znode,
                       jstring scheme, jbyteArray credentials, struct vm_zookeeper *place);
void vm_enter_znode(struct vm_zookeeper *place, const char *child);
void vm_free_zookeeper(struct vm_zookeeper *place);

// Parses bytes into a Java message. `class` must be a string literal: its address is a cache key.
jobject vm_new_message(JNIEnv *env, const char *class, const void *data, size_t size);
jobject vm_new_status(JNIEnv *env, int status); // Protos.Status; NULL while an exception is pending
jbyteArray vm_new_bytes(JNIEnv *env, const void *data, size_t size);
jstring vm_new_text(JNIEnv *env, const char *text, size_t size); // any bytes; bad UTF-8 is replaced
