// SPDX-License-Identifier: Apache-2.0
//
// Queued calls of a framework's Java methods. A `letter` holds the method and its arguments as
// bytes.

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
    CALLBACK_MESSAGE, // a message of the argument's `class`
    CALLBACK_LIST,    // a list of such messages; must be the last argument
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
    bool aborts; // abort the driver before this call; no callback follows
};

struct driver;

struct letter {
    struct list link;
    // Return the letter to the loop after the call. Allocating and freeing it on one thread costs
    // half as much as on two.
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

// Looks up the method in `target`. Returns NULL with a pending exception on failure.
jmethodID callback_find(const struct callback *callback, JNIEnv *env, jobject target);
// Calls the method. Returns false if an exception is pending.
bool letter_deliver(const struct letter *letter, JNIEnv *env, jobject driver, jobject target,
                    jmethodID method);
