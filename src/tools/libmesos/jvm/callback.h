// SPDX-License-Identifier: Apache-2.0
//
// Callbacks on their way to Java: which method, and its arguments as bytes.

#pragma once

#include <jni.h>
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/list.h"
#include "libmesos/jvm/loop.h"

enum callback_argument {
    CALLBACK_NONE,
    CALLBACK_MESSAGE, // of the class
    CALLBACK_LIST,    // of such messages: the last argument
    CALLBACK_BYTES,
    CALLBACK_TEXT,
    CALLBACK_NUMBER,
};

// A method of a framework's own object. Its first argument is the driver.
struct callback {
    const char *name;
    const char *signature;
    struct {
        enum callback_argument kind;
        const char *class;
    } arguments[3];
    bool aborts; // the driver ends before it is called, and nothing is called after it
};

struct driver;

struct letter {
    struct list link;
    // One that comes back to the loop once its method has returned: it is made and freed by one
    // thread, which costs half as much as two.
    bool comes_back;
    struct loop_task way_back;
    struct driver *driver;
    const struct callback *callback;
    int number;
    size_t count;
    struct buf parts[]; // one for each argument that is bytes, one for each message of a list
};

struct letter *letter_new(const struct callback *callback, size_t count);
struct letter *letter_free(struct letter *letter); // NULL is fine
void letter_put(struct letter *letter, size_t part, const ProtobufCMessage *message);
void letter_put_bytes(struct letter *letter, size_t part, const void *data, size_t size);
void letter_put_text(struct letter *letter, size_t part, const char *text);

// The method of `target`. NULL: an exception is pending.
jmethodID callback_find(const struct callback *callback, JNIEnv *env, jobject target);
// Calls it. False: an exception is pending.
bool letter_deliver(const struct letter *letter, JNIEnv *env, jobject driver, jobject target,
                    jmethodID method);
