// SPDX-License-Identifier: Apache-2.0
//
// The options, messages and disks that a member refuses.

#include "stories.h"

static void options_have_limits(void **state)
{
    (void)state;
    static const struct group_tuning wrong[] = {
        {.promise_ns = 30 * NS_PER_MS - 1},           {.election_timeout_ns = 600 * NS_PER_MS - 1},
        {.election_timeout_ns = 3600 * NS_PER_S + 1}, {.part_size = PART_SIZE_MAX + 1},
        {.compact_entries = (1 << 20) + 1},
    };
    const char *members[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"};
    struct group_options options = {.address = "a", .members = members, .member_count = 10};
    site_init(site, 1, 1, &result);
    assert_refused(&options, -EINVAL, "at most 9");
    options.member_count = 9;
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        options.tuning = wrong[i];
        assert_refused(&options, -EINVAL, i < 3 ? "election timeout" : "too large");
    }
    options.tuning = (struct group_tuning){.election_timeout_ns = 3600 * NS_PER_S,
                                           .promise_ns = 30 * NS_PER_MS,
                                           .compact_entries = 1 << 20,
                                           .part_size = PART_SIZE_MAX};
    struct group *group;
    assert_int_equal(group_new(&options, &(struct group_effects){0}, NULL, 0, &group, NULL), 0);
    group_free(group);
    options.info_size = GROUP_INFO_MAX + 1;
    assert_refused(&options, -EINVAL, "too large");
    options.info_size = 0;
    members[1] = "b c";
    assert_refused(&options, -EINVAL, "not a member's address");
    char longest[GROUP_ADDRESS_MAX + 2] = "";
    memset(longest, 'a', GROUP_ADDRESS_MAX + 1);
    assert_true(group_is_address(longest + 1));
    assert_false(group_is_address(longest) || group_is_address("") || group_is_address("a\x7f"));
}

static uint64_t hash_of(const char *second, const char *third)
{
    const char *members[] = {second, "a", third};
    struct group_options options = {.address = "a", .members = members, .member_count = 3};
    struct group *group;
    assert_int_equal(group_new(&options, &(struct group_effects){0}, NULL, 0, &group, NULL), 0);
    uint64_t hash = group->list_hash;
    group_free(group);
    return hash;
}

static void the_order_of_a_list_does_not_count(void **state)
{
    (void)state;
    site_init(site, 1, 1, &result);
    assert_int_equal(hash_of("b", "cd"), hash_of("cd", "b"));
    assert_int_not_equal(hash_of("b", "cd"), hash_of("bc", "d"));
}

// ---- messages ----

static int decode(const struct message *message)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    struct message read;
    group_put_message(&bytes, message);
    return group_get_message(bytes.data, bytes.size, &read, NULL);
}

static void malformed_messages_are_refused(void **state)
{
    (void)state;
    static char large[GROUP_MESSAGE_MAX];
    const struct message wrong[] = {
        {.type = MESSAGE_HELLO, .from = "a"},
        {.type = MESSAGE_HELLO, .from = "a b", .from_id = 1},
        {.type = MESSAGE_HELLO, .from = "", .from_id = 1},
        {.type = MESSAGE_HELLO, .from = "a", .from_id = UINT64_C(1) << 62},
        {.type = MESSAGE_HELLO, .from = "a", .from_id = 1, .term = (UINT64_C(1) << 61) + 1},
        {.type = MESSAGE_HELLO,
         .from = "a",
         .from_id = 1,
         .data = large,
         .size = GROUP_INFO_MAX + 1},
        {.type = MESSAGE_PART, .from = "a", .from_id = 1, .data = large, .size = sizeof(large)},
        {.type = MESSAGE_APPEND,
         .from = "a",
         .from_id = 1,
         .term = 1,
         .append = {.previous_term = 1}},
        {.type = MESSAGE_APPEND,
         .from = "a",
         .from_id = 1,
         .term = 1,
         .append = {.previous_index = 1}},
        {.type = MESSAGE_APPEND,
         .from = "a",
         .from_id = 1,
         .term = 1,
         .append = {.previous_index = 1, .previous_term = 2}},
    };
    site_init(site, 1, 1, &result);
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++)
        assert_int_equal(decode(&wrong[i]), -EBADMSG);
    struct message good = {
        .type = MESSAGE_HELLO, .from = "a", .from_id = 1, .data = large, .size = GROUP_INFO_MAX};
    assert_int_equal(decode(&good), 0);
    static const char heads[][2] = {{2, MESSAGE_HELLO}, {1, 0}, {1, MESSAGE_PART + 1}};
    for (size_t i = 0; i < ARRAY_COUNT(heads); i++) {
        AUTO_BUF struct buf bytes = BUF_INIT;
        struct message read;
        group_put_message(&bytes, &good);
        memcpy(bytes.data, heads[i], 2);
        assert_int_equal(group_get_message(bytes.data, bytes.size, &read, NULL), -EBADMSG);
        assert_int_equal(group_get_message(bytes.data, i, &read, NULL), -EBADMSG);
    }
}

static void a_later_release_may_send_more_numbers(void **state)
{
    (void)state;
    AUTO_BUF struct buf bytes = BUF_INIT;
    struct message read;
    site_init(site, 1, 1, &result);
    buf_append(&bytes, (char[]){1, MESSAGE_HELLO, 20}, 3);
    for (uint64_t number = 1; number <= 24; number++)
        group_put_u64(&bytes, number);
    group_put_bytes(&bytes, "a", 2);
    assert_int_equal(group_get_message(bytes.data, bytes.size, &read, NULL), 0);
    assert_true(read.term == 4 && read.hello.match_term == 12 && read.size == 0);
}

// Decodes a message of term 3 with an entry of term 2, and this one after it.
static int decode_entry(struct shared_bytes *entry)
{
    AUTO_BUF struct buf entries = BUF_INIT;
    struct shared_bytes *both[] = {group_entry_new(2, ENTRY_WHOLE, NULL, 0), entry};
    for (size_t i = 0; i < 2; i++) {
        group_put_bytes(&entries, both[i]->data, both[i]->size);
        shared_bytes_drop(both[i]);
    }
    return decode(&(struct message){.type = MESSAGE_APPEND,
                                    .from = "a",
                                    .from_id = 1,
                                    .term = 3,
                                    .append = {.previous_index = 1, .previous_term = 1},
                                    .data = entries.data,
                                    .size = entries.size});
}

static void malformed_entries_are_refused(void **state)
{
    (void)state;
    static char large[PART_SIZE_MAX + 1];
    static const struct roster rosters[] = {
        {2, {{1, GROUP_VOTER, "a"}, {2, GROUP_AWAITED, "a"}}}, // the only good one
        {2, {{1, GROUP_VOTER, "a"}, {1, GROUP_VOTER, "b"}}},
        {2, {{1, GROUP_VOTER, "a"}, {0, GROUP_VOTER, "b"}}},
        {2, {{1, GROUP_VOTER, "a"}, {2, GROUP_VOTER, "b c"}}},
        {1, {{1, GROUP_LEARNER, "a"}}},
    };
    site_init(site, 1, 1, &result);
    for (uint64_t term = 0; term <= 4; term++)
        assert_int_equal(decode_entry(group_entry_new(term, ENTRY_WHOLE, NULL, 0)),
                         term == 2 || term == 3 ? 0 : -EBADMSG);
    assert_int_equal(decode_entry(group_entry_new(2, ENTRY_LAST, large, PART_SIZE_MAX)), 0);
    assert_int_equal(decode_entry(group_entry_new(2, ENTRY_LAST, large, sizeof(large))), -EBADMSG);
    assert_false(group_entry_is_valid("\1\0\0\0\0\0\0\0\5", ENTRY_HEAD));
    assert_false(group_entry_is_valid("\1\0\0\0\0\0\0\0", ENTRY_HEAD - 1));
    for (size_t i = 0; i < ARRAY_COUNT(rosters); i++)
        assert_int_equal(decode_entry(group_entry_of_roster(2, &rosters[i])),
                         i == 0 ? 0 : -EBADMSG);
}

// ---- disks ----

static void damaged_disks_are_refused(void **state)
{
    (void)state;
    // In `meta`: the id, the term, the index and the term of the log's start, the count of seats.
    static const struct {
        size_t offset;
        char value;
    } changes[] = {{8, 0}, {24, 1}, {48, 0}, {56, 0}, {56, 99}, {79, 0}};
    found(1, 1);
    AUTO_FREE struct group_item *disk = NULL;
    size_t count = machine_list_disk(&m[0], &disk);
    struct group_item *meta = &disk[count - 1], *entry = &disk[count - 2], kept = *meta;
    struct group_options options = {.address = "m0",
                                    .members = (const char *[]){"m0"},
                                    .member_count = 1,
                                    .disk = disk,
                                    .disk_count = count};
    assert_string_equal(meta->key, "meta");
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++) {
        AUTO_FREE char *copy = mem_dup(kept.value, kept.size);
        memset(copy + changes[i].offset, 0, 8);
        copy[changes[i].offset] = changes[i].value;
        meta->value = copy;
        assert_refused(&options, -EBADMSG, "damaged");
        *meta = kept;
    }
    meta->size--;
    assert_refused(&options, -EBADMSG, "damaged at the key 'meta'");
    *meta = kept;
    const struct group_item wrong[] = {
        {entry->key, "\1\0\0\0\0\0\0\0", ENTRY_HEAD}, // an earlier term than the entry before
        {entry->key, "\2\0\0\0\0\0\0\0\7", ENTRY_HEAD},
        {"log/1", entry->value, entry->size},
        {"state/0000000000000001/", "", 0},
        {"other", "", 0},
    };
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        *entry = wrong[i];
        assert_refused(&options, -EBADMSG, wrong[i].key);
    }
}

// Machines are often copies of one image.
static void the_copy_of_a_new_disk_gets_another_id(void **state)
{
    (void)state;
    site_init(site, 1, 2, &result);
    machine_start(&m[0]);
    run_s(1);
    AUTO_FREE struct group_item *disk = NULL;
    size_t count = machine_list_disk(&m[0], &disk);
    assert_int_equal(group_unpack(disk, count, on_loaded, NULL, NULL), -ENOENT);
    group_state_set(m[1].disk, disk);
    machine_start(&m[1]);
    site_settle(site);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(options_have_limits),
        STORY(the_order_of_a_list_does_not_count),
        STORY(malformed_messages_are_refused),
        STORY(a_later_release_may_send_more_numbers),
        STORY(malformed_entries_are_refused),
        STORY(damaged_disks_are_refused),
        STORY(the_copy_of_a_new_disk_gets_another_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
