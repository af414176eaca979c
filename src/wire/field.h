// SPDX-License-Identifier: Apache-2.0
//
// Private to src/wire: the layout of a protobuf-c message's fields, and the state of a decoder.
//
//   required, proto3  the value at `offset`; no quantifier
//   optional scalar   the value at `offset`, has_x at `quantifier_offset`
//   optional pointer  (string, message) unset if NULL or the descriptor's own default pointer
//   oneof member      the union at `offset`, the set member's number at `quantifier_offset`
//   repeated          a pointer to the values at `offset`, n_x at `quantifier_offset`
//
// A map is a repeated message whose type is called ...Entry and has exactly the fields key and
// value.

#pragma once

#include <errno.h>
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stdckdint.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"

// The most fields that a message type may have: a set of fields is a uint64_t, bit N for index N.
enum { WIRE_FIELDS_MAX = 64 };

static inline void *field_at(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f)
{
    return (char *)m + f->offset;
}

static inline protobuf_c_boolean *field_has(const ProtobufCMessage *m,
                                            const ProtobufCFieldDescriptor *f)
{
    return (protobuf_c_boolean *)((char *)m + f->quantifier_offset);
}

static inline size_t *field_count(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f)
{
    return (size_t *)((char *)m + f->quantifier_offset);
}

static inline bool field_is_oneof(const ProtobufCFieldDescriptor *f)
{
    return (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
}

static inline int *field_case(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f)
{
    return (int *)((char *)m + f->quantifier_offset);
}

// The size of one value of the field in memory.
size_t field_value_size(const ProtobufCFieldDescriptor *f);

// Whether a non-repeated field is set. Required scalars always are.
bool field_is_set(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f);

// Marks the field as set, after its value was written.
void field_mark_set(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f);

// Makes the field unset again (required scalars: the default).
void field_clear(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f);

bool field_is_map(const ProtobufCFieldDescriptor *f);

// The field of that name, or NULL. `hint` is the index that is tried first.
const ProtobufCFieldDescriptor *field_by_name(const ProtobufCMessageDescriptor *d, unsigned hint,
                                              const char *name, size_t size);

// ---- state of a decoder ----

// The decoder's position, for error texts: a chain of fields on the stack.
struct wire_path {
    const struct wire_path *parent;        // NULL: the outermost message
    const ProtobufCFieldDescriptor *field; // through which this message is reached
    size_t index;                          // in a repeated field
    bool is_merged;                        // this is a later part of a message that came before
};

// "subscribe.framework_info.user", "tasks[2].name"; `leaf` may be NULL.
void wire_path_text(const struct wire_path *path, const ProtobufCFieldDescriptor *leaf, char *out,
                    size_t size);

// The state that the protobuf and the JSON decoder share. `budget` limits how much memory a small
// input can expand to.
struct wire_build {
    struct arena *arena;
    size_t budget;
    struct error *err;
    char missing[ERROR_TEXT_SIZE]; // paths of missing required fields, joined by ", "
    size_t missing_size;
};

void wire_build_init(struct wire_build *b, struct arena *arena, size_t input_size,
                     struct error *err);

static inline size_t wire_build_cost(size_t size)
{
    return (size | 15) + 1;
}

// Charges an allocation to the budget. If that is used up, sets -EFBIG and returns false.
static inline bool wire_build_charge(struct wire_build *b, size_t size)
{
    if (!ckd_sub(&b->budget, b->budget, wire_build_cost(size)))
        return true;
    b->budget = 0;
    error_set(b->err, -EFBIG, "the message would take too much memory");
    return false;
}

// Returns NULL if the budget is used up.
static inline void *wire_build_alloc(struct wire_build *b, size_t size)
{
    return wire_build_charge(b, size) ? arena_alloc(b->arena, size) : NULL;
}

ProtobufCMessage *wire_build_message(struct wire_build *b, const ProtobufCMessageDescriptor *d);

// Records the required fields that aren't in `seen`. Returns -EBADMSG once the error text is full,
// so that hopeless input fails early.
int wire_build_require(struct wire_build *b, const ProtobufCMessageDescriptor *d, uint64_t seen,
                       const struct wire_path *path);

// Call this last. Returns 0, or -EBADMSG with "Missing required fields: ...".
int wire_build_finish(struct wire_build *b);

// Fills in a map entry's missing key or value with an empty string or message, so that users
// needn't check for NULL. Fails like wire_build_require().
int wire_build_complete_entry(struct wire_build *b, ProtobufCMessage *entry,
                              const struct wire_path *path);

// Removes duplicate keys from a map field's array. The last entry wins, at the position of the
// first.
void wire_build_unique_entries(ProtobufCMessage **values, size_t *count);
