// SPDX-License-Identifier: Apache-2.0
//
// A plan caches the facts about a message type that encoders and decoders need. It is built from
// protobuf-c's descriptor on first use, and freed by wire_end_thread. Each thread has its own
// plans, so no lock is needed. The number of message types bounds their memory.

#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "wire/field.h"

// Makes a thread-local variable accessible without a function call.
#define WIRE_TLS __attribute__((tls_model("initial-exec")))

// Fields with numbers up to 31 are looked up directly by their tag.
enum { PLAN_DIRECT_TAGS = 32 * 8, TAG_SIZE_MAX = 5, PLAN_ROW = 4 };

struct wire_plan;

// How to test whether a field is set.
enum field_probe {
    PROBE_ASK, // a oneof, or a field without presence: field_is_set
    PROBE_ALWAYS,
    PROBE_POINTER,
    PROBE_COUNT,
    PROBE_FLAG,
};

struct field_plan {
    const ProtobufCFieldDescriptor *field;
    struct wire_plan *child; // of a message; NULL until it is needed
    uint32_t offset;
    uint32_t quantifier_offset;
    uint32_t probe_offset;
    uint64_t probe_mask; // for the 8 bytes at probe_offset; if no bit is set, it is unset
    uint8_t probe;       // enum field_probe
    uint8_t type;        // ProtobufCType
    uint8_t label;       // ProtobufCLabel
    bool is_oneof;
    bool is_map;
    bool is_id;         // its message type is laid out as struct wire_id
    bool is_packed;     // as it is written
    bool ends_row;      // it is the last of PLAN_ROW adjacent pointer fields
    uint8_t wire_type;  // of one value
    uint8_t value_size; // in memory
    uint8_t tag_size;
    uint8_t tag[TAG_SIZE_MAX]; // as it is written
    uint8_t json_key_size;
    char *json_key;           // `,"name":`
    const void *json_default; // the JSON value while it is unset; NULL: left out
    uint64_t bit;             // its bit in a set of the message's fields
    int quantifier_value; // marks it as set: 1 for has_x, its number in a oneof; 0: it has no mark
    int32_t enum_first;   // an enum's first range of consecutive values
    uint32_t enum_count;
};

// The layout of a message whose only field is a required string with number 1. Most nested messages
// are like that: FrameworkID, TaskID and so on.
struct wire_id {
    ProtobufCMessage base;
    char *text;
};
enum { WIRE_ID_TAG = 1 << 3 | PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED };

struct wire_plan {
    const ProtobufCMessageDescriptor *descriptor;
    ProtobufCMessageInit message_init; // copied from the descriptor
    size_t message_size;               // likewise
    uint32_t field_count;
    uint64_t required, repeated, maps;           // sets of fields
    struct field_plan *by_tag[PLAN_DIRECT_TAGS]; // indexed by the tag of an unpacked value
    struct field_plan fields[];
};

// An open-addressing table from descriptor to plan. It has room for twice the number of types in
// all our protocols.
enum { PLAN_SLOT_BITS = 10, PLAN_SLOTS = 1 << PLAN_SLOT_BITS };
struct wire_plans {
    struct wire_plan *slots[PLAN_SLOTS];
    unsigned count;
};

// Private to plan.c. It is only a pointer, because a shared library has little thread-local space.
extern _Thread_local struct wire_plans *wire_plans WIRE_TLS;
struct wire_plan *wire_plan_search(const ProtobufCMessageDescriptor *descriptor, size_t slot);

static inline struct wire_plan *wire_plan_get(const ProtobufCMessageDescriptor *descriptor)
{
    size_t slot =
        ((uintptr_t)descriptor >> 4) * UINT64_C(0x9e3779b97f4a7c15) >> (64 - PLAN_SLOT_BITS);
    if (__builtin_expect(wire_plans != NULL, 1)) {
        struct wire_plan *plan = wire_plans->slots[slot];
        if (plan != NULL && plan->descriptor == descriptor)
            return plan;
    }
    return wire_plan_search(descriptor, slot);
}

// The plan of a message field's type.
static inline struct wire_plan *wire_plan_child(struct field_plan *f)
{
    if (__builtin_expect(f->child == NULL, 0))
        f->child = wire_plan_get(f->field->descriptor);
    return f->child;
}

// Frees the plans of the calling thread.
void wire_plans_free(void);

// The index of the field with that number, or -1.
int wire_plan_find(const struct wire_plan *plan, uint32_t id);

// A quick test: true means unset, false means it may be set.
static inline bool wire_plan_is_unset(const struct field_plan *f, const ProtobufCMessage *m)
{
    uint64_t word;
    memcpy(&word, (const char *)m + f->probe_offset, sizeof(word));
    return (word & f->probe_mask) == 0;
}

// Whether the field has a value, or values. Most fields are unset, and one load decides that.
static inline bool wire_plan_has(const struct field_plan *f, const ProtobufCMessage *m)
{
    const char *at = (const char *)m + f->probe_offset;
    uint64_t word;
    memcpy(&word, at, sizeof(word));
    if ((word & f->probe_mask) == 0)
        return false;
    if (f->probe == PROBE_POINTER)
        return f->field->default_value == NULL ||
               *(const void *const *)(const void *)at != f->field->default_value;
    return f->probe != PROBE_ASK || field_is_set(m, f->field);
}

// Whether this field and the PLAN_ROW - 1 before it are all unset. Messages like Call have long
// rows of pointers, of which only one is set.
static inline bool wire_plan_row_is_unset(const struct field_plan *f, const ProtobufCMessage *m)
{
    const void *const *row = (const void *const *)(const void *)((const char *)m + f->offset);
    return row[0] == NULL && row[-1] == NULL && row[-2] == NULL && row[-3] == NULL;
}
