// SPDX-License-Identifier: Apache-2.0
//
// The protobuf decoder on input that is cut off, damaged, or only unusual.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "proto/link.pb-c.h"
#include "proto/scheduler.pb-c.h"
#include "wire/wire.h"

#define CALL &mesos__v1__scheduler__call__descriptor
#define TASK &mesos__v1__task_info__descriptor
#define STATUS &mesos__v1__task_status__descriptor
#define RESOURCE &mesos__v1__resource__descriptor
#define HTTP_CHECK &mesos__v1__health_check__httpcheck_info__descriptor
#define FRAMEWORK_ON_AGENT &meseta__link__framework_on_agent__descriptor
#define SELECTOR &mesos__v1__scheduler__attribute_constraint__selector__descriptor

#define BYTES(literal) (literal), sizeof(literal) - 1

// Decodes the bytes, and returns the result. A decoded message must survive being encoded and
// decoded again, with its pinned bytes and without them.
static int read_checked(const ProtobufCMessageDescriptor *kind, const void *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *m, *again;
    struct error err = {0};
    int r = wire_decode_pinned(kind, arena, data, size, TASK, &m, &err);
    assert_int_equal(err.code, r);
    if (r != 0)
        return r;
    const ProtobufCMessage *forms[] = {m, wire_copy(arena, m)};
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        const void *bytes;
        size_t packed = wire_pack(forms[i], &bytes);
        assert_int_equal(wire_decode(kind, arena, packed > 0 ? bytes : "", packed, &again, NULL),
                         0);
        assert_true(wire_is_equal(m, again));
    }
    return 0;
}

// A call with much of what there is: nested ids, lists, ranges, sets, a map, bytes, numbers of each
// kind, enums with gaps, texts of all lengths up to 40.
static const char accept[] =
    "{\"framework_id\":{\"value\":\"0123456789-framework\"},\"type\":\"ACCEPT\",\"accept\":{"
    "\"offer_ids\":[{\"value\":\"o1\"},{\"value\":\"o2\"}],\"filters\":{\"refuse_seconds\":1.5},"
    "\"operations\":[{\"type\":\"LAUNCH\",\"id\":{\"value\":\"\"},\"launch\":{\"task_infos\":[{"
    "\"name\":\"a task with a name of forty characters.\",\"task_id\":{\"value\":\"t1\"},"
    "\"agent_id\":{\"value\":\"0123456789012345-S1\"},\"resources\":["
    "{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":0.5},"
    "\"allocation_info\":{\"role\":\"*\"}},"
    "{\"name\":\"ports\",\"type\":\"RANGES\",\"ranges\":{\"range\":[{\"begin\":31000,\"end\":32000}"
    ","
    "{\"begin\":1,\"end\":2}]}},"
    "{\"name\":\"zones\",\"type\":\"SET\",\"set\":{\"item\":[\"a\",\"b\",\"\"]},"
    "\"reservations\":[{\"type\":\"DYNAMIC\",\"role\":\"r/s\",\"principal\":\"p\"}]}],"
    "\"command\":{\"value\":\"sleep 1000 && \\u00e4\\u20ac\",\"shell\":false,"
    "\"arguments\":[\"x\",\"1234567\",\"12345678\",\"123456789012345\",\"1234567890123456\"],"
    "\"environment\":{\"variables\":[{\"name\":\"N\",\"value\":\"V\"}]},"
    "\"uris\":[{\"value\":\"http://x/y\",\"extract\":true}]},"
    "\"data\":\"AAEC\",\"limits\":{\"cpus\":{\"value\":1.0},\"mem\":{\"value\":32.0}},"
    "\"health_check\":{\"type\":\"HTTP\",\"consecutive_failures\":3,"
    "\"http\":{\"port\":80,\"path\":\"/health\"}},"
    "\"labels\":{\"labels\":[{\"key\":\"k\",\"value\":\"v\"},{\"key\":\"l\"}]}}]}},"
    "{\"type\":\"DESTROY_DISK\",\"destroy_disk\":{\"source\":{\"name\":\"disk\","
    "\"type\":\"SCALAR\",\"scalar\":{\"value\":1024.0}}}}]}}";

static void make_accept(struct arena *arena, struct buf *out)
{
    ProtobufCMessage *m;
    struct error err = {0};
    if (wire_json_decode(CALL, arena, accept, sizeof(accept) - 1, &m, &err) != 0)
        fail_msg("%s", err.text);
    wire_encode(m, out);
}

static void test_cut_off(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf bytes = BUF_INIT;
    make_accept(arena, &bytes);
    assert_int_equal(read_checked(CALL, bytes.data, bytes.size), 0);
    size_t taken = 0;
    for (size_t size = 0; size < bytes.size; size++) {
        // In a block of its own, so that the address sanitizer sees what is read beyond the end.
        AUTO_FREE char *cut = mem_dup(bytes.data, size);
        taken += read_checked(CALL, cut, size) == 0;
    }
    // Nothing; the framework's id; the type.
    assert_int_equal(taken, 3);
}

static void test_changed_bytes(void **state)
{
    (void)state;
    static const uint8_t patterns[] = {0x01, 0x02, 0x04, 0x08, 0x10, 0x20, 0x40, 0x80, 0xff, 0x03};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf bytes = BUF_INIT;
    make_accept(arena, &bytes);
    unsigned taken = 0, refused = 0;
    for (size_t i = 0; i < bytes.size; i++) {
        char was = bytes.data[i];
        for (size_t k = 0; k <= ARRAY_COUNT(patterns); k++) {
            bytes.data[i] = k < ARRAY_COUNT(patterns) ? (char)(was ^ patterns[k]) : 0;
            if (read_checked(CALL, bytes.data, bytes.size) == 0)
                taken++;
            else
                refused++;
        }
        bytes.data[i] = was;
    }
    // Both happen often, or this would show little.
    assert_true(taken > 1000 && refused > 1000);
}

// Two messages one behind the other are one that comes in parts: lists go on, messages are merged.
static void test_in_parts(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf bytes = BUF_INIT;
    make_accept(arena, &bytes);
    size_t size = bytes.size;
    buf_reserve(&bytes, size);
    buf_append(&bytes, bytes.data, size);
    assert_int_equal(read_checked(CALL, bytes.data, bytes.size), 0);
    ProtobufCMessage *m;
    assert_int_equal(wire_decode(CALL, arena, bytes.data, bytes.size, &m, NULL), 0);
    const Mesos__V1__Scheduler__Call__Accept *merged = ((Mesos__V1__Scheduler__Call *)m)->accept;
    assert_int_equal(merged->n_offer_ids, 4);
    assert_int_equal(merged->n_operations, 4);
    assert_true(wire_is_equal(&merged->operations[0]->base, &merged->operations[2]->base));
}

static void test_odd(void **state)
{
    (void)state;
    static const struct {
        const ProtobufCMessageDescriptor *kind;
        const char *bytes;
        size_t size;
        const char *result; // as JSON, or the error
    } rows[] = {
        {CALL, BYTES(""), "{}"},
        {CALL, BYTES("\x0a\x03\x0a\x01x\x10\x04"),
         "{\"framework_id\":{\"value\":\"x\"},\"type\":\"DECLINE\"}"},
        // Unknown fields of each kind, at the end, in between, in a list's middle; a group.
        {CALL,
         BYTES("\xf8\x3f\x01\xf9\x3f"
               "12345678"
               "\xfa\x3f\x03"
               "abc"
               "\xfd\x3f"
               "1234"),
         "{}"},
        {CALL, BYTES("\x0a\x06\x0a\x01x\x48\x80\x01\x10\x04"),
         "{\"framework_id\":{\"value\":\"x\"},\"type\":\"DECLINE\"}"},
        {CALL, BYTES("\x22\x0c\x0a\x03\x0a\x01x\x78\x01\x0a\x03\x0a\x01y"),
         "{\"accept\":{\"offer_ids\":[{\"value\":\"x\"},{\"value\":\"y\"}]}}"},
        {CALL, BYTES("\xfb\x3f\xfc\x3f"), "malformed protobuf: unsupported wire type"},
        {CALL,
         BYTES("\xfa\x3f\x04"
               "abc"),
         "malformed protobuf: cut off or bad value"},
        {CALL, BYTES("\xf8\x3f\xff"), "malformed protobuf: cut off or bad value"},
        {CALL, BYTES("\x80\x80\x80\x80\x80\x01\x00"), "malformed protobuf: bad field tag"},
        // An id with more, less, or something else in it than its text.
        {CALL, BYTES("\x0a\x05\x0a\x01x\x10\x01"), "{\"framework_id\":{\"value\":\"x\"}}"},
        {CALL, BYTES("\x0a\x06\x0a\x01x\x0a\x01y"), "{\"framework_id\":{\"value\":\"y\"}}"},
        {CALL, BYTES("\x0a\x02\x0a\x01x"), "malformed protobuf: cut off or bad value"},
        {CALL, BYTES("\x0a\x03\x0a\x02x"), "malformed protobuf: cut off or bad value"},
        {CALL, BYTES("\x0a\x01\x0a"), "malformed protobuf: cut off or bad value"},
        {CALL, BYTES("\x0a\x00"), "Missing required fields: framework_id.value"},
        {CALL, BYTES("\x0a\x03\x0a\x01\x80"), "field 'framework_id.value' is not valid UTF-8"},
        {CALL, BYTES("\x0a\x04\x0a\x02\xc3\xa4"), "{\"framework_id\":{\"value\":\"\\u00e4\"}}"},
        {CALL, BYTES("\x0a\x03\x0a\x01\0"), "field 'framework_id.value' holds a NUL character"},
        // A message that comes twice; a number that comes twice; one of another wire type.
        {CALL, BYTES("\x0a\x03\x0a\x01x\x0a\x03\x0a\x01y"), "{\"framework_id\":{\"value\":\"y\"}}"},
        {CALL, BYTES("\x10\x04\x10\x05"), "{\"type\":\"REVIVE\"}"},
        {CALL, BYTES("\x12\x01x\x10\x04"), "{\"type\":\"DECLINE\"}"},
        {CALL, BYTES("\x08\x01"), "{}"},
        // Enums: unknown where it may be left out, and where it may not.
        {CALL, BYTES("\x10\x63"), "{}"},
        {RESOURCE, BYTES("\x0a\x01n\x10\x63"), "field 'type' has an unknown value"},
        {RESOURCE, BYTES("\x0a\x01n\x10\x00"), "{\"name\":\"n\",\"type\":\"SCALAR\"}"},
        // Numbers in lists: one behind the other, in two places, packed, cut off.
        {HTTP_CHECK, BYTES("\x08\x50\x20\xc8\x01"),
         "{\"port\":80,\"statuses\":[200],\"protocol\":\"IPv4\"}"},
        {HTTP_CHECK, BYTES("\x08\x50\x20\xc8\x01\x20\x01\x20\xff\xff\xff\xff\x0f"),
         "{\"port\":80,\"statuses\":[200,1,4294967295],\"protocol\":\"IPv4\"}"},
        {HTTP_CHECK, BYTES("\x20\xc8\x01\x08\x50\x20\x01"),
         "{\"port\":80,\"statuses\":[200,1],\"protocol\":\"IPv4\"}"},
        {HTTP_CHECK, BYTES("\x08\x50\x22\x02\xc8\x01"),
         "{\"port\":80,\"statuses\":[200],\"protocol\":\"IPv4\"}"},
        {HTTP_CHECK, BYTES("\x08\x50\x20\xc8\x01\x20\xff"),
         "malformed protobuf: cut off or bad value"},
        {FRAMEWORK_ON_AGENT,
         BYTES("\x0a\x06\x0a\x01u\x12\x01n"
               "\x21"
               "12345678"
               "\x21"
               "abcdefgh"),
         "{\"info\":{\"user\":\"u\",\"name\":\"n\",\"failover_timeout\":0.0,\"checkpoint\":false},"
         "\"executor_instances\":[4050765991979987505,7523094288207667809]}"},
        {FRAMEWORK_ON_AGENT,
         BYTES("\x0a\x06\x0a\x01u\x12\x01n"
               "\x21"
               "12345678"
               "\x21"
               "abcdefg"),
         "malformed protobuf: cut off or bad value"},
        // Members of a oneof.
        {SELECTOR, BYTES("\x08\x03"), "{\"pseudoattribute_type\":\"ZONE\"}"},
        {SELECTOR, BYTES("\x12\x01x"), "{\"attribute_name\":\"x\"}"},
        // A map's entry without its key or its value, and keys that come twice.
        {TASK, BYTES("\x0a\x01n\x12\x02\x0a\x00\x1a\x02\x0a\x00\x7a\x00"),
         "Missing required fields: limits[0].value.value"},
        {TASK,
         BYTES("\x0a\x01n\x12\x02\x0a\x00\x1a\x02\x0a\x00"
               "\x7a\x0e\x0a\x01k\x12\x09\x09\0\0\0\0\0\0\xf0\x3f"
               "\x7a\x0e\x0a\x01k\x12\x09\x09\0\0\0\0\0\0\0\x40"),
         "{\"name\":\"n\",\"task_id\":{\"value\":\"\"},\"agent_id\":{\"value\":\"\"},\"limits\":{"
         "\"k\":{\"value\":2.0}}}"},
        // Required fields: the last one comes last, or not at all.
        {STATUS, BYTES("\x10\x01\x0a\x02\x0a\x00"),
         "{\"task_id\":{\"value\":\"\"},\"state\":\"TASK_RUNNING\"}"},
        {STATUS, BYTES("\x0a\x02\x0a\x00"), "Missing required fields: state"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        AUTO_BUF struct buf json = BUF_INIT;
        ProtobufCMessage *m;
        struct error err;
        read_checked(rows[i].kind, rows[i].bytes, rows[i].size);
        int r = wire_decode(rows[i].kind, arena, rows[i].bytes, rows[i].size, &m, &err);
        if (r == 0)
            wire_json_encode(m, &json);
        assert_string_equal(r == 0 ? json.data : err.text, rows[i].result);
    }
}

// Two bytes can mean a message of two hundred, so memory has a budget.
static void test_memory(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    enum { COUNT = 40000 };
    AUTO_BUF struct buf body = BUF_INIT;
    for (unsigned i = 0; i < COUNT; i++)
        buf_append(&body, "\x12\x00", 2); // an operation that says nothing
    char head[] = {0x22, (char)(0x80 | (body.size & 0x7f)), (char)(0x80 | (body.size >> 7 & 0x7f)),
                   (char)(body.size >> 14)};
    AUTO_BUF struct buf bytes = BUF_INIT;
    buf_append(&bytes, head, sizeof(head));
    buf_append(&bytes, body.data, body.size);
    ProtobufCMessage *m;
    size_t before = arena_size(arena);
    assert_int_equal(wire_decode(CALL, arena, bytes.data, bytes.size, &m, NULL), -EFBIG);
    assert_true(arena_size(arena) - before < 256 * 1024 + 32 * bytes.size);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_cut_off),  cmocka_unit_test(test_changed_bytes),
        cmocka_unit_test(test_in_parts), cmocka_unit_test(test_odd),
        cmocka_unit_test(test_memory),
    };
    return cmocka_run_group_tests_name("decode", tests, NULL, NULL);
}
