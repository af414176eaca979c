// SPDX-License-Identifier: Apache-2.0

#include "model/secrets.h"

#include <errno.h>

#include "wire/wire.h"

// Returns whether the message has secret values. With `is_hiding` it also empties them.
static bool walk(ProtobufCMessage *message, bool is_hiding);

static bool walk_field(ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
                       bool is_hiding)
{
    void *value = (char *)message + field->offset;
    if (field->type != PROTOBUF_C_TYPE_MESSAGE)
        return false;
    if (field->label != PROTOBUF_C_LABEL_REPEATED)
        return walk(*(ProtobufCMessage **)value, is_hiding);
    size_t count = *(size_t *)((char *)message + field->quantifier_offset);
    ProtobufCMessage **items = *(ProtobufCMessage ***)value;
    bool is_found = false;
    for (size_t i = 0; i < count && (is_hiding || !is_found); i++)
        is_found = walk(items[i], is_hiding) || is_found;
    return is_found;
}

static bool walk(ProtobufCMessage *message, bool is_hiding)
{
    if (message == NULL)
        return false;
    if (message->descriptor == &mesos__v1__secret__value__descriptor) {
        ProtobufCBinaryData *data = &((Mesos__V1__Secret__Value *)message)->data;
        bool is_found = data->len > 0;
        if (is_hiding)
            data->len = 0;
        return is_found;
    }
    bool is_found = false;
    for (unsigned i = 0; i < message->descriptor->n_fields && (is_hiding || !is_found); i++)
        is_found = walk_field(message, &message->descriptor->fields[i], is_hiding) || is_found;
    return is_found;
}

const ProtobufCMessage *secrets_hide(const ProtobufCMessage *message, struct arena *arena)
{
    if (!walk((ProtobufCMessage *)(uintptr_t)message, false))
        return message;
    ProtobufCMessage *copy = wire_copy(arena, message);
    walk(copy, true);
    return copy;
}

#define SECRET(NAME) MESOS__V1__SECRET__TYPE__##NAME

int secret_validate(const Mesos__V1__Secret *secret, struct error *err)
{
    if (secret->has_type && secret->type == SECRET(REFERENCE)) {
        if (secret->reference == NULL) {
            return error_set(err, -EINVAL,
                             "Secret of type REFERENCE must have the 'reference' field set");
        }
        if (secret->value != NULL) {
            return error_set(err, -EINVAL,
                             "Secret '%s' of type REFERENCE must not have the 'value' field set",
                             secret->reference->name);
        }
    } else if (secret->has_type && secret->type == SECRET(VALUE)) {
        if (secret->value == NULL)
            return error_set(err, -EINVAL, "Secret of type VALUE must have the 'value' field set");
        if (secret->reference != NULL) {
            return error_set(err, -EINVAL,
                             "Secret of type VALUE must not have the 'reference' field set");
        }
    } else {
        return error_set(err, -EINVAL, "Secret must be of type REFERENCE or VALUE");
    }
    return 0;
}
