// SPDX-License-Identifier: Apache-2.0
//
// Encodes and decodes items, rosters, entries and messages. Numbers are little-endian. The decoders
// accept only what the rest of the folder can take without further checks.

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "group/internal.h"

#define WIRE_FORMAT 1
#define NUMBER_MAX (UINT64_C(1) << 62)
#define DELETED UINT32_MAX

static const char *take(struct reader *in, size_t size)
{
    if (in->is_bad || size > in->left) {
        in->is_bad = true;
        return NULL;
    }
    in->left -= size;
    in->at += size;
    return in->at - size;
}

static void put_u32(struct buf *out, uint32_t value)
{
    value = htole32(value);
    buf_append(out, &value, sizeof(value));
}

static uint32_t get_u32(struct reader *in)
{
    uint32_t value = 0;
    const char *at = take(in, sizeof(value));
    if (at != NULL)
        memcpy(&value, at, sizeof(value));
    return le32toh(value);
}

void group_put_u64(struct buf *out, uint64_t value)
{
    value = htole64(value);
    buf_append(out, &value, sizeof(value));
}

uint64_t group_get_u64(struct reader *in)
{
    uint64_t value = 0;
    const char *at = take(in, sizeof(value));
    if (at != NULL)
        memcpy(&value, at, sizeof(value));
    in->is_bad |= le64toh(value) >= NUMBER_MAX;
    return le64toh(value);
}

void group_put_bytes(struct buf *out, const void *data, size_t size)
{
    put_u32(out, (uint32_t)size);
    if (size > 0)
        buf_append(out, data, size);
}

const char *group_get_bytes(struct reader *in, size_t *ret_size)
{
    *ret_size = get_u32(in);
    return take(in, *ret_size);
}

// A text that is not empty, with its NUL.
static const char *get_text(struct reader *in)
{
    size_t size;
    const char *text = group_get_bytes(in, &size);
    if (text != NULL && size > 1 && strnlen(text, size) == size - 1)
        return text;
    in->is_bad = true;
    return NULL;
}

bool group_is_address(const char *text)
{
    size_t size = 0;
    while (text[size] > ' ' && text[size] < 127)
        size++;
    return text[size] == '\0' && size > 0 && size <= GROUP_ADDRESS_MAX;
}

const char *group_get_address(struct reader *in)
{
    const char *text = get_text(in);
    if (text != NULL && group_is_address(text))
        return text;
    in->is_bad = true;
    return "";
}

void group_put_item(struct buf *out, const struct group_item *item)
{
    group_put_bytes(out, item->key, strlen(item->key) + 1);
    if (item->value == NULL)
        put_u32(out, DELETED);
    else
        group_put_bytes(out, item->value, item->size);
}

// False at the end, and for an incomplete item. The reader then stays where it is.
bool group_get_item(struct reader *in, struct group_item *ret_item)
{
    struct reader rest = *in;
    struct group_item item = {.key = get_text(&rest)};
    uint32_t size = get_u32(&rest);
    if (size != DELETED) {
        item.value = take(&rest, size);
        item.size = size;
    }
    if (rest.is_bad)
        return false;
    *in = rest;
    *ret_item = item;
    return true;
}

void group_put_roster(struct buf *out, const struct roster *roster)
{
    group_put_u64(out, roster->count);
    for (size_t i = 0; i < roster->count; i++) {
        const struct seat *seat = &roster->seats[i];
        group_put_u64(out, seat->id);
        group_put_u64(out, seat->role);
        group_put_bytes(out, seat->address, strlen(seat->address) + 1);
    }
}

// A roster has distinct ids and at least one voter.
bool group_get_roster(struct reader *in, struct roster *ret_roster)
{
    uint64_t count = group_get_u64(in);
    bool has_voter = false;
    ret_roster->count = 0;
    while (ret_roster->count < count && count <= ROSTER_MAX) {
        uint64_t id = group_get_u64(in);
        uint64_t role = group_get_u64(in);
        const char *address = group_get_address(in);
        if (in->is_bad || id == 0 || role > GROUP_AWAITED || group_seat_of(ret_roster, id) != NULL)
            return false;
        struct seat *seat = &ret_roster->seats[ret_roster->count++];
        seat->id = id;
        seat->role = (enum group_role)role;
        memcpy(seat->address, address, strlen(address) + 1);
        has_voter |= role == GROUP_VOTER;
    }
    return has_voter;
}

struct shared_bytes *group_entry_new(uint64_t term, enum entry_kind kind, const void *payload,
                                     size_t size)
{
    struct shared_bytes *entry = mem_alloc(sizeof(*entry) + ENTRY_HEAD + size);
    *entry = (struct shared_bytes){.holders = 1, .size = ENTRY_HEAD + size};
    term = htole64(term);
    memcpy(entry->data, &term, sizeof(term));
    entry->data[ENTRY_HEAD - 1] = (char)kind;
    if (size > 0)
        memcpy(entry->data + ENTRY_HEAD, payload, size);
    return entry;
}

struct shared_bytes *group_entry_of_roster(uint64_t term, const struct roster *roster)
{
    AUTO_BUF struct buf payload = BUF_INIT;
    group_put_roster(&payload, roster);
    return group_entry_new(term, ENTRY_ROSTER, payload.data, payload.size);
}

uint64_t group_entry_term(const char *data)
{
    return group_get_u64(&(struct reader){data, ENTRY_HEAD, false});
}

bool group_entry_is_valid(const char *data, size_t size)
{
    struct reader in = {data, size, false};
    uint64_t term = group_get_u64(&in);
    const char *kind = take(&in, 1);
    if (kind == NULL || term == 0 || (uint8_t)*kind > ENTRY_ROSTER || in.left > PART_SIZE_MAX)
        return false;
    struct roster roster;
    return *kind != ENTRY_ROSTER || group_get_roster(&in, &roster);
}

// The count of numbers is on the wire, so that a later release can add some.
void group_put_message(struct buf *out, const struct message *message)
{
    // An initializer sets only its own member of the union.
    static const size_t sizes[] = {
        [MESSAGE_HELLO] = sizeof(message->hello),       [MESSAGE_APPEND] = sizeof(message->append),
        [MESSAGE_APPENDED] = sizeof(message->appended), [MESSAGE_VOTE] = sizeof(message->vote),
        [MESSAGE_VOTED] = sizeof(message->vote),        [MESSAGE_TAKE_OVER] = sizeof(message->vote),
        [MESSAGE_FETCH] = sizeof(message->part),        [MESSAGE_PART] = sizeof(message->part),
    };
    size_t count = sizes[message->type] / sizeof(message->numbers[0]);
    while (count > 0 && message->numbers[count - 1] == 0)
        count--;
    uint64_t words[4 + ARRAY_COUNT(message->numbers)] = {message->group_id, message->from_id,
                                                         message->to_id, message->term};
    memcpy(words + 4, message->numbers, sizeof(message->numbers));
    for (size_t i = 0; i < 4 + count; i++)
        words[i] = htole64(words[i]);
    size_t from_size = strlen(message->from) + 1;
    buf_reserve(out, 7 + sizeof(words) + from_size + message->size);
    buf_append(out, (char[]){WIRE_FORMAT, (char)message->type, (char)count}, 3);
    buf_append(out, words, (4 + count) * sizeof(words[0]));
    group_put_bytes(out, message->from, from_size);
    if (message->size > 0)
        buf_append(out, message->data, message->size);
}

// The terms of entries never fall, and none is later than the sender's.
static bool are_entries_valid(const struct message *message)
{
    struct reader in = {message->data, message->size, false};
    uint64_t term = message->append.previous_term;
    while (in.left > 0) {
        size_t size;
        const char *entry = group_get_bytes(&in, &size);
        if (entry == NULL || !group_entry_is_valid(entry, size) || group_entry_term(entry) < term)
            return false;
        term = group_entry_term(entry);
    }
    return message->append.previous_index > 0 && message->append.previous_term > 0 &&
           term <= message->term;
}

int group_get_message(const void *data, size_t size, struct message *ret_message, struct error *err)
{
    struct reader in = {data, size, size > GROUP_MESSAGE_MAX};
    const uint8_t *head = (const uint8_t *)take(&in, 3);
    if (head == NULL)
        return error_set(err, -EBADMSG, "A message of the group has a size of %zu bytes", size);
    if (head[0] != WIRE_FORMAT || head[1] < MESSAGE_HELLO || head[1] > MESSAGE_PART)
        return error_set(err, -EBADMSG, "A message of the group has the unknown format %d.%d",
                         head[0], head[1]);
    struct message message = {.type = head[1]};
    message.group_id = group_get_u64(&in);
    message.from_id = group_get_u64(&in);
    message.to_id = group_get_u64(&in);
    message.term = group_get_u64(&in);
    for (size_t i = 0; i < head[2]; i++) {
        uint64_t number = group_get_u64(&in);
        if (i < ARRAY_COUNT(message.numbers))
            message.numbers[i] = number;
    }
    message.from = group_get_address(&in);
    message.data = in.at;
    message.size = in.left;
    if (in.is_bad || message.from_id == 0 || message.term > NUMBER_MAX / 2 ||
        (message.type == MESSAGE_HELLO && message.size > GROUP_INFO_MAX) ||
        (message.type == MESSAGE_APPEND && !are_entries_valid(&message)))
        return error_set(err, -EBADMSG, "A message of the group (type %d) is malformed", head[1]);
    *ret_message = message;
    return 0;
}
