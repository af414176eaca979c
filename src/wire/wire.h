// SPDX-License-Identifier: Apache-2.0
//
// Messages in and out: protobuf and Mesos' JSON dialect, over protobuf-c's descriptors.
//
// Decoders check size, depth, UTF-8 and required fields. So the required fields of a decoded
// message are never NULL, at any depth. The result lives in the caller's arena. Error texts name
// fields by their proto names ("framework_info.user").

#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "wire/json.h"

// Limits that hold for every input, whatever its encoding.
enum {
    WIRE_DEPTH_MAX = 64,               // nested messages, objects and arrays
    WIRE_SIZE_MAX = 256 * 1024 * 1024, // bytes of one message; HTTP takes less, see http_options
};

// Decodes protobuf. Fails with -EFBIG, or with -EBADMSG and a text that says what is wrong, such as
// the path of a missing required field. An unknown enum value is an error in a required field;
// otherwise it is left out.
int wire_decode(const ProtobufCMessageDescriptor *descriptor, struct arena *arena, const void *data,
                size_t size, ProtobufCMessage **ret_message, struct error *err);

// The same, but nested messages of the type `pinned` keep a copy of their bytes, and are later
// encoded as those bytes (see wire_pin()).
int wire_decode_pinned(const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                       const void *data, size_t size, const ProtobufCMessageDescriptor *pinned,
                       ProtobufCMessage **ret_message, struct error *err);

// The same for bytes that this project encoded: from a store, the agent link or memory. `pinned`
// may be NULL. Anything that was once accepted must load again, so the memory budget is that of the
// largest message. Invalid UTF-8 becomes question marks, since earlier releases could cut a string
// inside a character.
int wire_decode_own(const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                    const void *data, size_t size, const ProtobufCMessageDescriptor *pinned,
                    ProtobufCMessage **ret_message, struct error *err);

// Pins a message that is passed on unchanged: its protobuf encoding is then these bytes, followed
// by the current values of the repeated field with number `live` (0: none). Unpin it before
// changing any other field. A shallow copy stays pinned; a wire_copy() doesn't. `data` must outlive
// the message.
void wire_pin(ProtobufCMessage *m, struct arena *arena, const void *data, size_t size,
              uint32_t live);
// The same; `pin` is memory that lives as long as the message.
static inline void wire_pin_with(ProtobufCMessage *m, ProtobufCMessageUnknownField *pin,
                                 const void *data, size_t size, uint32_t live)
{
    *pin = (ProtobufCMessageUnknownField){.tag = live, .len = size, .data = (uint8_t *)data};
    m->n_unknown_fields = 1;
    m->unknown_fields = pin;
}
static inline bool wire_is_pinned(const ProtobufCMessage *m)
{
    return m->n_unknown_fields > 0;
}
static inline void wire_unpin(ProtobufCMessage *m)
{
    m->n_unknown_fields = 0;
}
// The bytes of a pinned message.
static inline const void *wire_pinned_bytes(const ProtobufCMessage *m, size_t *ret_size)
{
    *ret_size = m->unknown_fields->len;
    return m->unknown_fields->data;
}
// Copies an encoded message without the fields in `left_out` (bit N is field number N, below 64).
// Returns the new size. `out` must hold `size` bytes, and the input must be well-formed.
size_t wire_filter_fields(const void *data, size_t size, uint64_t left_out, void *out);

// Appends the message's protobuf bytes.
void wire_encode(const ProtobufCMessage *message, struct buf *out);
// The same without a copy. The bytes are valid until this thread encodes another message.
size_t wire_pack(const ProtobufCMessage *message, const void **ret_data);

// Frees the caches that encoding and decoding have made for the calling thread. A thread calls it
// before it ends; env_thread_new does that for its threads.
void wire_end_thread(void);

// Decodes JSON in Mesos' dialect. Unknown keys are ignored, and null means unset. Numbers and
// booleans may be strings. A single value may stand for a list of one, but not the reverse. Enums
// go by name (an unknown name leaves an optional field unset), bytes are base64, 64-bit integers
// are numbers, and maps are objects. Keys are the exact proto names; if one comes twice, the last
// counts. Text after the value is an error. -EBADMSG: not JSON; the error gives the position.
// -EINVAL: the JSON doesn't fit the message (wrong type, missing required field). -EFBIG: too
// large.
int wire_json_decode(const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                     const char *text, size_t size, ProtobufCMessage **ret_message,
                     struct error *err);

// A JSON array of messages (`--resources` as JSON, /reserve, ...).
int wire_json_decode_list(const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                          const char *text, size_t size, ProtobufCMessage ***ret_messages,
                          size_t *ret_count, struct error *err);

// Appends the message as JSON in Mesos' dialect: one line of plain ASCII (\u escapes) without white
// space. Empty repeated fields are left out. Unset fields with a declared default are written,
// unless deprecated. Enums go by name, bytes are base64, and whole doubles end in ".0".
void wire_json_encode(const ProtobufCMessage *message, struct buf *out);

// The same, written as the next value of a JSON writer.
void wire_json_put(struct json_writer *w, const ProtobufCMessage *message);

// A deep copy in `arena`.
ProtobufCMessage *wire_copy(struct arena *arena, const ProtobufCMessage *message);

// True when both encode to the same protobuf bytes.
int wire_is_equal(const ProtobufCMessage *a, const ProtobufCMessage *b);

// The name of an enum value, or NULL; the value by name, or -1 when unknown.
const char *wire_enum_name(const ProtobufCEnumDescriptor *descriptor, int value);
int wire_enum_value(const ProtobufCEnumDescriptor *descriptor, const char *name);

// Typed shorthand: WIRE_NEW(arena, Mesos__V1__TaskStatus, mesos__v1__task_status) gives an
// initialised message in the arena. WIRE_COPY(arena, Type, message) copies deeply.
#define WIRE_NEW(arena, type, prefix)                                                              \
    ({                                                                                             \
        type *new_ = arena_alloc((arena), sizeof(type));                                           \
        prefix##__init(new_);                                                                      \
        new_;                                                                                      \
    })
#define WIRE_COPY(arena, type, message) ((type *)wire_copy((arena), &(message)->base))
