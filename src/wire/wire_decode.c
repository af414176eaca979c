// SPDX-License-Identifier: Apache-2.0
//
// Decodes protobuf bytes to messages, straight into the arena. At the first value of a repeated
// field, the rest of that message is scanned (not its nested messages), so each array is allocated
// once, at its final size. WIRE_DEPTH_MAX bounds recursion, the budget of wire_build bounds memory,
// and time is linear in the input.
//
// The rules are those of protobuf's own decoder. Unknown fields and fields with the wrong wire type
// are skipped. If a scalar or string comes twice, the last one counts. If a message comes twice,
// the two are merged. Lists may be packed or not.
//
// Decoding is the largest part of the master's work for a task. So the common path is inlined into
// the loop of read_fields(), and rare cases are kept out of it.

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/copy.h"
#include "base/utf8.h"
#include "wire/plan.h"
#include "wire/raw.h"
#include "wire/wire.h"

#define HOT static inline __attribute__((always_inline))
#define APART static __attribute__((noinline))

struct decoder {
    struct wire_build build;
    const ProtobufCMessageDescriptor *pinned; // messages of this type keep their bytes; or NULL
    bool repairs_text;                        // wire_decode_own
    size_t repaired;                          // number of strings repaired so far
    unsigned depth;                           // of the message being read
};

// One field of the input.
struct item {
    struct field_plan *f; // NULL: skip it
    const uint8_t *next;  // the byte after it; NULL: it is malformed, and the error is set
    uint64_t number;      // its value, or the size of the data that ends at `next`
    bool is_packed;
};

// ---- errors ----

static int malformed(struct decoder *d, const char *what)
{
    return error_set(d->build.err, -EBADMSG, "malformed protobuf: %s", what);
}

APART int bad_field(struct decoder *d, const struct wire_path *path, const struct field_plan *f,
                    const char *what)
{
    char name[ERROR_TEXT_SIZE];
    wire_path_text(path, f->field, name, sizeof(name));
    return error_set(d->build.err, -EBADMSG, "field '%s' %s", name, what);
}

// ---- fields of the input ----

// Takes a value that has no tag. Returns the byte after it, or NULL if it is cut off.
HOT const uint8_t *take_value(unsigned wire_type, const uint8_t *at, const uint8_t *end,
                              uint64_t *ret_number)
{
    if (__builtin_expect(wire_type == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED, 1)) {
        at = wire_take_varint(at, end, ret_number);
        return at != NULL && *ret_number <= (uint64_t)(end - at) ? at + *ret_number : NULL;
    }
    if (wire_type == PROTOBUF_C_WIRE_TYPE_VARINT)
        return wire_take_varint(at, end, ret_number);
    *ret_number = 0;
    if (wire_type == PROTOBUF_C_WIRE_TYPE_64BIT) // protobuf is little-endian, as the machine is
        return end - at >= 8 ? (memcpy(ret_number, at, 8), at + 8) : NULL;
    return end - at >= 4 ? (memcpy(ret_number, at, 4), at + 4) : NULL;
}

// Takes a field that the plan's table of tags doesn't cover: one that is malformed, unknown or
// packed, or has a high number or the wrong wire type.
APART struct item take_rare_item(struct decoder *d, struct wire_plan *plan, const uint8_t *at,
                                 const uint8_t *end)
{
    struct wire_field field;
    const char *fault = wire_take_field(&at, end, &field);
    if (fault != NULL) {
        malformed(d, fault);
        return (struct item){0};
    }
    bool has_size = field.type == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED;
    struct item item = {.next = at, .number = has_size ? field.size : field.number};
    int i = wire_plan_find(plan, field.id);
    if (i < 0)
        return item;
    struct field_plan *f = &plan->fields[i];
    item.is_packed =
        has_size && f->wire_type != field.type && f->label == PROTOBUF_C_LABEL_REPEATED;
    item.f = item.is_packed || f->wire_type == field.type ? f : NULL;
    return item;
}

HOT struct item take_item(struct decoder *d, struct wire_plan *plan, const uint8_t *at,
                          const uint8_t *end)
{
    const uint8_t *next = at + 1;
    unsigned tag = *at;
    if (__builtin_expect(tag >= 0x80, 0)) // if its second byte is 1, a tag equals its first byte
        tag = next < end && *next++ == 1 ? tag : 0;
    struct field_plan *f = plan->by_tag[tag];
    if (__builtin_expect(f != NULL, 1)) {
        uint64_t number;
        next = take_value(f->wire_type, next, end, &number);
        if (__builtin_expect(next != NULL, 1))
            return (struct item){f, next, number, false};
    }
    struct item rare = take_rare_item(d, plan, at, end);
    return (struct item){rare.f, rare.next, rare.number, rare.is_packed}; // keeps it in registers
}

// ---- numbers, strings, bytes ----

HOT bool is_unknown_enum(const struct field_plan *f, uint64_t number)
{
    return f->type == PROTOBUF_C_TYPE_ENUM &&
           (uint32_t)number - (uint32_t)f->enum_first >= f->enum_count &&
           protobuf_c_enum_descriptor_get_value(f->field->descriptor, (int)number) == NULL;
}

HOT void store_number(const struct field_plan *f, void *slot, uint64_t number)
{
    if (f->type == PROTOBUF_C_TYPE_BOOL)
        number = number != 0;
    else if (f->type == PROTOBUF_C_TYPE_SINT32)
        number = (uint32_t)number >> 1 ^ (0 - (number & 1));
    else if (f->type == PROTOBUF_C_TYPE_SINT64)
        number = number >> 1 ^ (0 - (number & 1));
    if (f->value_size == 4)
        *(uint32_t *)slot = (uint32_t)number;
    else
        *(uint64_t *)slot = number;
}

// Returns 0 if all bytes of the word are from 1 to 127.
#define WORD_OF(byte) (UINT64_C(0x0101010101010101) * (byte))
HOT uint64_t odd_in_word(uint64_t word)
{
    return ((word - WORD_OF(1)) | word) & WORD_OF(0x80);
}

// Copies a string and appends a NUL. Returns whether it is ASCII without NUL, as nearly all are.
// It copies in blocks; the last block may overlap the one before it.
HOT bool copy_plain(char *to, const uint8_t *from, size_t size)
{
    to[size] = '\0';
    if (size >= 16) {
        copy_block16 odd = {0};
        for (size_t i = 0; i < size - 16; i += 16) {
            copy_block16 block = COPY_BLOCK(copy_block16, to + i, from + i);
            odd |= block | (block == 0);
        }
        copy_block16 block = COPY_BLOCK(copy_block16, to + size - 16, from + size - 16);
        odd |= block | (block == 0);
        uint64_t words[2];
        memcpy(words, &odd, sizeof(words));
        return ((words[0] | words[1]) & WORD_OF(0x80)) == 0;
    }
    if (size >= 8) {
        uint64_t first = COPY_BLOCK(uint64_t, to, from);
        uint64_t last = COPY_BLOCK(uint64_t, to + size - 8, from + size - 8);
        return (odd_in_word(first) | odd_in_word(last)) == 0;
    }
    if (size >= 4) {
        uint64_t first = COPY_BLOCK(uint32_t, to, from);
        uint64_t last = COPY_BLOCK(uint32_t, to + size - 4, from + size - 4);
        return odd_in_word(first | last << 32) == 0;
    }
    uint8_t odd = 0;
    for (size_t i = 0; i < size; i++) {
        to[i] = (char)from[i];
        odd |= from[i] | (from[i] - 1);
    }
    return odd < 0x80;
}

// Checks a string that is not plain ASCII.
APART int check_text(struct decoder *d, const struct wire_path *path, const struct field_plan *f,
                     char *text, size_t size)
{
    if (memchr(text, '\0', size) != NULL)
        return bad_field(d, path, f, "holds a NUL character");
    if (utf8_is_valid(text, size))
        return 0;
    if (!d->repairs_text)
        return bad_field(d, path, f, "is not valid UTF-8");
    utf8_repair(text, size);
    d->repaired++;
    return 0;
}

// ---- nested messages ----

// A shortcut for ids, which most nested messages are: one allocation holds the message and its
// string. Returns false if the bytes hold anything but one short ASCII string.
HOT bool store_id(struct decoder *d, const struct field_plan *f, void **slot, const uint8_t *data,
                  size_t size)
{
    const ProtobufCMessageDescriptor *descriptor = f->field->descriptor;
    if (size < 2 || data[0] != WIRE_ID_TAG || data[1] != size - 2 || data[1] >= 0x80 ||
        descriptor == d->pinned || d->build.budget < wire_build_cost(sizeof(struct wire_id)))
        return false;
    struct wire_id *id =
        arena_alloc_aligned(d->build.arena, sizeof(*id) + size - 1, ARENA_SMALL_ALIGNMENT);
    *id = (struct wire_id){{.descriptor = descriptor}, (char *)(id + 1)};
    if (!copy_plain(id->text, data + 2, size - 2))
        return false;
    d->build.budget -= wire_build_cost(sizeof(*id));
    *slot = id;
    return true;
}

static int read_fields(struct decoder *d, struct wire_plan *plan, ProtobufCMessage *m,
                       const uint8_t *at, const uint8_t *end, const struct wire_path *path);

// A message of the pinned type keeps its bytes, unless it came in parts or had a string repaired.
APART int read_pinned(struct decoder *d, struct wire_plan *plan, ProtobufCMessage *m,
                      const uint8_t *data, size_t size, const struct wire_path *path)
{
    size_t repaired = d->repaired;
    int r = read_fields(d, plan, m, data, data + size, path);
    wire_unpin(m);
    if (r < 0 || path->is_merged || d->repaired > repaired)
        return r;
    if (!wire_build_charge(&d->build, size))
        return -EFBIG;
    ProtobufCMessageUnknownField *pin =
        arena_alloc_aligned(d->build.arena, sizeof(*pin) + size, ARENA_SMALL_ALIGNMENT);
    wire_pin_with(m, pin, memcpy(pin + 1, data, size), size, 0);
    return 0;
}

// Reads into the message that `*slot` points to, or into a new one if that is NULL.
HOT int store_message(struct decoder *d, const struct wire_path *path, struct field_plan *f,
                      void **slot, size_t index, const uint8_t *data, size_t size)
{
    if (d->depth == WIRE_DEPTH_MAX)
        return malformed(d, "nested too deeply");
    ProtobufCMessage *m = *slot;
    if (f->is_id && m == NULL && store_id(d, f, slot, data, size))
        return 0;
    struct wire_plan *plan = wire_plan_child(f);
    struct wire_path below = {path, f->field, index, m != NULL};
    if (m == NULL) {
        if (!wire_build_charge(&d->build, plan->message_size))
            return -EFBIG;
        *slot = m = arena_alloc_aligned(d->build.arena, plan->message_size, ARENA_SMALL_ALIGNMENT);
        plan->message_init(m);
    }
    d->depth++;
    int r = plan->descriptor == d->pinned ? read_pinned(d, plan, m, data, size, &below)
                                          : read_fields(d, plan, m, data, data + size, &below);
    d->depth--;
    return r;
}

// ---- fields of the message ----

HOT int store_value(struct decoder *d, const struct wire_path *path, struct item item, void *slot,
                    size_t index)
{
    struct field_plan *f = item.f;
    size_t size = (size_t)item.number;
    if (f->type == PROTOBUF_C_TYPE_MESSAGE)
        return store_message(d, path, f, slot, index, item.next - size, size);
    if (f->wire_type != PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED) {
        store_number(f, slot, item.number);
        return 0;
    }
    // This isn't charged to the budget: the copy is no larger than the field in the input.
    char *copy = arena_alloc_aligned(d->build.arena, size + 1, 1);
    if (f->type == PROTOBUF_C_TYPE_STRING) {
        *(char **)slot = copy;
        return copy_plain(copy, item.next - size, size) ? 0 : check_text(d, path, f, copy, size);
    }
    copy_short(copy, item.next - size, size);
    copy[size] = '\0';
    *(ProtobufCBinaryData *)slot = (ProtobufCBinaryData){size, (uint8_t *)copy};
    return 0;
}

static size_t count_packed(struct item item)
{
    if (item.f->wire_type != PROTOBUF_C_WIRE_TYPE_VARINT)
        return item.number / item.f->value_size;
    size_t count = 0;
    for (const uint8_t *at = item.next - item.number; at < item.next; at++)
        count += *at < 0x80;
    return count;
}

// Counts the values of all repeated fields from `at` on, and allocates their arrays.
APART int make_room(struct decoder *d, struct wire_plan *plan, ProtobufCMessage *m,
                    const uint8_t *at, const uint8_t *end)
{
    size_t counts[WIRE_FIELDS_MAX]; // valid for the fields in `found`
    uint64_t found = 0;
    while (at < end) {
        struct item item = take_item(d, plan, at, end);
        at = item.next;
        if (at == NULL)
            return -EBADMSG;
        if (item.f == NULL || item.f->label != PROTOBUF_C_LABEL_REPEATED)
            continue;
        unsigned i = (unsigned)__builtin_ctzll(item.f->bit);
        size_t before = (found & item.f->bit) != 0 ? counts[i] : 0;
        counts[i] = before + (item.is_packed ? count_packed(item) : 1);
        found |= item.f->bit;
    }
    for (; found != 0; found &= found - 1) {
        unsigned i = (unsigned)__builtin_ctzll(found);
        const struct field_plan *f = &plan->fields[i];
        if (counts[i] == 0)
            continue;
        size_t before = *field_count(m, f->field); // values from an earlier part of the message
        void *values = wire_build_alloc(&d->build, (before + counts[i]) * f->value_size);
        if (values == NULL)
            return -EFBIG;
        if (before > 0)
            memcpy(values, *(void **)field_at(m, f->field), before * f->value_size);
        *(void **)field_at(m, f->field) = values;
    }
    return 0;
}

APART int store_packed(struct decoder *d, ProtobufCMessage *m, const struct field_plan *f,
                       const uint8_t *at, const uint8_t *end)
{
    size_t *count = field_count(m, f->field);
    char *values = *(char **)field_at(m, f->field);
    while (at < end) {
        uint64_t number;
        at = take_value(f->wire_type, at, end, &number);
        if (at == NULL)
            return malformed(d, "cut off or bad packed value");
        if (!is_unknown_enum(f, number))
            store_number(f, values + (*count)++ * f->value_size, number);
    }
    return 0;
}

HOT int store_repeated(struct decoder *d, const struct wire_path *path, struct item item,
                       ProtobufCMessage *m)
{
    const struct field_plan *f = item.f;
    if (item.is_packed)
        return store_packed(d, m, f, item.next - item.number, item.next);
    if (is_unknown_enum(f, item.number))
        return 0;
    size_t *count = (size_t *)(void *)((char *)m + f->quantifier_offset);
    void **slot = (void *)(*(char **)(void *)((char *)m + f->offset) + *count * f->value_size);
    if (f->type == PROTOBUF_C_TYPE_MESSAGE)
        *slot = NULL;
    int r = store_value(d, path, item, slot, *count);
    if (r == 0 && f->is_map)
        r = wire_build_complete_entry(&d->build, *slot,
                                      &(struct wire_path){path, f->field, *count, false});
    ++*count;
    return r;
}

HOT int store_single(struct decoder *d, const struct wire_path *path, struct item item,
                     ProtobufCMessage *m)
{
    const struct field_plan *f = item.f;
    void **slot = (void *)((char *)m + f->offset);
    if (is_unknown_enum(f, item.number))
        return f->label == PROTOBUF_C_LABEL_REQUIRED ? bad_field(d, path, f, "has an unknown value")
                                                     : 0;
    if (f->quantifier_value != 0) {
        int *quantifier = field_case(m, f->field);
        if (f->type == PROTOBUF_C_TYPE_MESSAGE && *quantifier != f->quantifier_value)
            *slot = NULL; // the oneof held another member
        *quantifier = f->quantifier_value;
    }
    return store_value(d, path, item, slot, 0);
}

static int read_fields(struct decoder *d, struct wire_plan *plan, ProtobufCMessage *m,
                       const uint8_t *at, const uint8_t *end, const struct wire_path *path)
{
    uint64_t seen = 0;
    while (at < end) {
        struct item item = take_item(d, plan, at, end);
        if (item.next == NULL)
            return -EBADMSG;
        if (item.f != NULL) {
            int r;
            if (item.f->label != PROTOBUF_C_LABEL_REPEATED) {
                r = store_single(d, path, item, m);
            } else {
                r = (seen & plan->repeated) != 0 ? 0 : make_room(d, plan, m, at, end);
                r = r < 0 ? r : store_repeated(d, path, item, m);
            }
            if (r < 0)
                return r;
            seen |= item.f->bit;
        }
        at = item.next;
    }
    if (((plan->required & ~seen) | (plan->maps & seen)) == 0)
        return 0;
    for (uint64_t maps = seen & plan->maps; maps != 0; maps &= maps - 1) {
        const ProtobufCFieldDescriptor *f = plan->fields[__builtin_ctzll(maps)].field;
        wire_build_unique_entries(*(ProtobufCMessage ***)field_at(m, f), field_count(m, f));
    }
    // The required fields of a merged message were checked with its first part.
    if (path != NULL && path->is_merged)
        return 0;
    return wire_build_require(&d->build, plan->descriptor, seen, path);
}

// ---- entry points ----

static int decode(const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                  const uint8_t *data, size_t size, const ProtobufCMessageDescriptor *pinned,
                  bool is_own, ProtobufCMessage **ret_message, struct error *err)
{
    if (size > WIRE_SIZE_MAX)
        return error_set(err, -EFBIG, "message of %zu bytes is over the limit of %d", size,
                         (int)WIRE_SIZE_MAX);
    struct decoder d; // no initializer: that would clear a kilobyte of error text
    wire_build_init(&d.build, arena, is_own ? WIRE_SIZE_MAX : size, err);
    d.pinned = pinned;
    d.repairs_text = is_own;
    d.repaired = 0;
    d.depth = 1;
    ProtobufCMessage *m = wire_build_message(&d.build, descriptor);
    CHECK(m != NULL);
    int r = read_fields(&d, wire_plan_get(descriptor), m, data, data + size, NULL);
    if (r == 0)
        r = wire_build_finish(&d.build);
    if (r == 0)
        *ret_message = m;
    return r;
}

int wire_decode(const ProtobufCMessageDescriptor *descriptor, struct arena *arena, const void *data,
                size_t size, ProtobufCMessage **ret_message, struct error *err)
{
    return decode(descriptor, arena, data, size, NULL, false, ret_message, err);
}

int wire_decode_pinned(const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                       const void *data, size_t size, const ProtobufCMessageDescriptor *pinned,
                       ProtobufCMessage **ret_message, struct error *err)
{
    return decode(descriptor, arena, data, size, pinned, false, ret_message, err);
}

int wire_decode_own(const ProtobufCMessageDescriptor *descriptor, struct arena *arena,
                    const void *data, size_t size, const ProtobufCMessageDescriptor *pinned,
                    ProtobufCMessage **ret_message, struct error *err)
{
    return decode(descriptor, arena, data, size, pinned, true, ret_message, err);
}
