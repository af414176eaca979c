// SPDX-License-Identifier: Apache-2.0
//
// What the binding needs of the JVM: classes of the jar, fields, messages as bytes, exceptions.
//
// Functions that call into Java return NULL or false with a Java exception pending; the caller
// returns to Java then, which throws it.

#pragma once

#include <jni.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/uuid.h"

#define VM_PROTOS "org/apache/mesos/Protos$"

// For a thread of ours; detached again by vm_detach. NULL: the JVM takes no more threads.
JNIEnv *vm_attach(JavaVM *vm, const char *thread_name);
void vm_detach(JavaVM *vm);

// "java.lang.X: text" from the next return to Java on. An exception that is pending stays.
void vm_throw(JNIEnv *env, const char *class, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
// The same, of a class of the jar.
void vm_throw_own(JNIEnv *env, const char *class, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// A class of the jar, by the jar's own class loader, from any thread.
jclass vm_find_class(JNIEnv *env, const char *name);

// Fields of an object. `signature` of an object's field is "Lpackage/Class;". A field that this
// version of the jar lacks: vm_has_field is false, and nothing is pending.
bool vm_has_field(JNIEnv *env, jobject object, const char *name, const char *signature);
jobject vm_get_object(JNIEnv *env, jobject object, const char *name, const char *signature);
jboolean vm_get_boolean(JNIEnv *env, jobject object, const char *name);
jlong vm_get_number(JNIEnv *env, jobject object, const char *name);
void *vm_get_pointer(JNIEnv *env, jobject object, const char *name);
void vm_set_pointer(JNIEnv *env, jobject object, const char *name, const void *value);

// Appends a protobuf message's bytes; `what` names it where it is null.
bool vm_read_message(JNIEnv *env, jobject message, const char *what, struct buf *out);
// The same for one of many: the method is looked for once, as long as they are of one class.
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

int64_t vm_read_ms(JNIEnv *env, jlong time, jobject unit); // of a TimeUnit; not below 0

// Where Java's constructors say that something is in ZooKeeper.
struct vm_zookeeper {
    struct buf servers, znode;
    struct buf credentials; // "user:password", or no data
    int64_t timeout_ms;
};
// Free it in any case. `scheme` and `credentials` may be NULL.
bool vm_read_zookeeper(JNIEnv *env, jstring servers, jlong time, jobject unit, jstring znode,
                       jstring scheme, jbyteArray credentials, struct vm_zookeeper *place);
void vm_enter_znode(struct vm_zookeeper *place, const char *child);
void vm_free_zookeeper(struct vm_zookeeper *place);

// A message of the class, or the enumeration's value with that number. The class's name is a
// literal: it is looked for once.
jobject vm_new_message(JNIEnv *env, const char *class, const void *data, size_t size);
jobject vm_new_enum(JNIEnv *env, const char *class, int number);
jobject vm_new_status(JNIEnv *env, int status); // Protos.Status; NULL while an exception is pending
jbyteArray vm_new_bytes(JNIEnv *env, const void *data, size_t size);
jstring vm_new_text(JNIEnv *env, const char *text, size_t size); // any bytes; bad UTF-8 is replaced
