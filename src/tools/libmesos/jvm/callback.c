// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/callback.h"

#include "base/check.h"
#include "base/mem.h"
#include "libmesos/jvm/vm.h"
#include "wire/wire.h"

struct letter *letter_new(const struct callback *callback, size_t count)
{
    struct letter *letter = mem_zalloc(sizeof(*letter) + count * sizeof(letter->parts[0]));
    list_init(&letter->link);
    letter->callback = callback;
    letter->count = count;
    return letter;
}

struct letter *letter_free(struct letter *letter)
{
    if (letter == NULL)
        return NULL;
    for (size_t i = 0; i < letter->count; i++)
        buf_free(&letter->parts[i]);
    mem_free(letter);
    return NULL;
}

void letter_put(struct letter *letter, size_t part, const ProtobufCMessage *message)
{
    CHECK(part < letter->count);
    wire_encode(message, &letter->parts[part]);
}

void letter_put_bytes(struct letter *letter, size_t part, const void *data, size_t size)
{
    CHECK(part < letter->count);
    buf_reserve(&letter->parts[part], size);
    buf_append(&letter->parts[part], data, size);
}

void letter_put_text(struct letter *letter, size_t part, const char *text)
{
    CHECK(part < letter->count);
    buf_puts(&letter->parts[part], text);
}

// Makes an ArrayList of messages from the parts, starting at `first`.
static jobject new_list(const struct letter *letter, JNIEnv *env, size_t first, const char *class)
{
    jclass list_class = (*env)->FindClass(env, "java/util/ArrayList");
    jmethodID init = (*env)->GetMethodID(env, list_class, "<init>", "(I)V");
    jmethodID add = (*env)->GetMethodID(env, list_class, "add", "(Ljava/lang/Object;)Z");
    jobject list = (*env)->NewObject(env, list_class, init, (jint)(letter->count - first));
    for (size_t i = first; i < letter->count && !(*env)->ExceptionCheck(env); i++) {
        const struct buf *part = &letter->parts[i];
        jobject message = vm_new_message(env, class, part->data, part->size);
        if (message != NULL)
            (*env)->CallBooleanMethod(env, list, add, message);
        (*env)->DeleteLocalRef(env, message);
    }
    return list;
}

static jvalue new_argument(const struct letter *letter, JNIEnv *env, size_t i, size_t *part)
{
    const char *class = letter->callback->arguments[i].class;
    static const struct buf none;
    const struct buf *bytes = *part < letter->count ? &letter->parts[*part] : &none;
    jvalue value = {0};
    switch (letter->callback->arguments[i].kind) {
    case CALLBACK_NONE:
        break;
    case CALLBACK_MESSAGE:
        value.l = vm_new_message(env, class, bytes->data, bytes->size);
        ++*part;
        break;
    case CALLBACK_LIST:
        value.l = new_list(letter, env, *part, class);
        break;
    case CALLBACK_BYTES:
        value.l = vm_new_bytes(env, bytes->data, bytes->size);
        ++*part;
        break;
    case CALLBACK_TEXT:
        value.l = vm_new_text(env, bytes->data, bytes->size);
        ++*part;
        break;
    case CALLBACK_NUMBER:
        value.i = letter->number;
        break;
    }
    return value;
}

jmethodID callback_find(const struct callback *callback, JNIEnv *env, jobject target)
{
    jclass class = (*env)->GetObjectClass(env, target);
    return (*env)->GetMethodID(env, class, callback->name, callback->signature);
}

bool letter_deliver(const struct letter *letter, JNIEnv *env, jobject driver, jobject target,
                    jmethodID method)
{
    jvalue arguments[1 + ARRAY_COUNT(letter->callback->arguments)] = {{.l = driver}};
    size_t part = 0;
    for (size_t i = 0; i < ARRAY_COUNT(letter->callback->arguments); i++) {
        arguments[1 + i] = new_argument(letter, env, i, &part);
        if ((*env)->ExceptionCheck(env))
            return false;
    }
    (*env)->CallVoidMethodA(env, target, method, arguments);
    return !(*env)->ExceptionCheck(env);
}
