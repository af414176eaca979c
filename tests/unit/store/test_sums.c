// SPDX-License-Identifier: Apache-2.0
//
// A store's file is read as it was written, or is refused. Earlier releases can share the file.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "store/backend.h"

#define OLD_TABLE "CREATE TABLE entries (key TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;"
#define OLD_PUT "INSERT OR REPLACE INTO entries (key, value) VALUES "
#define CONTENT "a=mark-1;b=;c=three;"

static char folder[] = "/tmp/meseta-sums-XXXXXX", path[64];
static struct store_item items[] = {{"a", "mark-1", 6}, {"b", "", 0}, {"c", "three", 5}};
static struct error why;
static char content[200];

static int begin(void **state)
{
    (void)state;
    memset(folder + strlen(folder) - 6, 'X', 6);
    snprintf(path, sizeof(path), "%s/store.db", mkdtemp(folder));
    return 0;
}

static int end(void **state)
{
    (void)state;
    return path_remove_tree(folder, NULL);
}

static void run_sql(const char *sql)
{
    sqlite3 *db;
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
    sqlite3_close(db);
}

static void on_loaded(void *ctx, int result, const struct store_item *found, size_t count,
                      const struct error *err)
{
    *(int *)ctx = result;
    if (result < 0)
        why = *err;
    content[0] = '\0';
    for (size_t i = 0; i < count; i++)
        snprintf(content + strlen(content), sizeof(content) - strlen(content), "%s=%s;",
                 found[i].key, found[i].value != NULL ? (const char *)found[i].value : "DAMAGED");
}

static int load_from(struct store *store)
{
    int r = 1;
    store_load(store, on_loaded, &r);
    store_flush(store);
    return r;
}

static struct store *open_store(void)
{
    struct store *store;
    assert_int_equal(store_sqlite_open(path, &store, NULL), 0);
    return store;
}

static int load(void)
{
    struct store *store = NULL;
    int r = store_sqlite_open(path, &store, &why);
    if (r == 0)
        r = load_from(store);
    store_free(store);
    return r;
}

// As a daemon does: it loads, and then writes.
static void put(size_t first, size_t count, bool has_rowids)
{
    struct store *store = open_store();
    if (has_rowids)
        sqlite_place_use_rowids(store_place(store, &(const struct store_backend *){NULL}));
    assert_int_equal(load_from(store), 0);
    store_apply(store, items + first, count, NULL, NULL);
    store_flush(store);
    store_free(store);
}

static char *read_file(size_t *ret_size)
{
    char *data;
    assert_int_equal(file_read(path, 1 << 20, &data, ret_size, NULL), 0);
    return data;
}

static void flip_mark(void)
{
    size_t size;
    AUTO_FREE char *data = read_file(&size);
    for (char *at; (at = memmem(data, size, "mark-1", 6)) != NULL;)
        at[5] = '3';
    assert_int_equal(file_write(path, data, size, NULL), 0);
}

static void expect_mark_is_guarded(void)
{
    flip_mark();
    assert_int_equal(load(), -EBADMSG);
    assert_non_null(strstr(why.text, "The record 'a' is damaged"));
}

// Flips each bit of each byte that is not zero, behind the first page, which has no records.
static void flip_each_bit(void)
{
    size_t size, refused = 0;
    AUTO_FREE unsigned char *data = (unsigned char *)read_file(&size);
    for (size_t bit = (size_t)4096 * 8; bit < size * 8; bit++) {
        if (data[bit / 8] == 0)
            continue;
        data[bit / 8] ^= 1u << bit % 8;
        FILE *file = fopen(path, "r+e");
        assert_int_equal(fwrite(data, 1, size, file), size);
        fclose(file);
        data[bit / 8] ^= 1u << bit % 8;
        int r = load();
        if (r == 0 ? strcmp(content, CONTENT) != 0 : r != -EBADMSG)
            fail_msg("bit %zu of byte %zu gives %d, '%s'", bit % 8, bit / 8, r, content);
        refused += r < 0;
    }
    assert_true(refused > 100);
}

static void test_no_flipped_bit_changes_the_content(void **state)
{
    (void)state;
    put(0, 3, false);
    flip_each_bit();
}

static void test_nor_in_a_table_with_rowids(void **state)
{
    (void)state;
    put(0, 2, false);
    put(2, 1, true);
    flip_each_bit();
}

static void test_an_earlier_file_gets_sums_with_its_first_change(void **state)
{
    (void)state;
    run_sql(OLD_TABLE OLD_PUT "('a', 'mark-1'), ('b', x''); PRAGMA journal_mode=WAL");
    size_t size, size_after;
    AUTO_FREE char *before = read_file(&size);
    assert_int_equal(load(), 0);
    AUTO_FREE char *after = read_file(&size_after);
    assert_int_equal(size, size_after);
    assert_memory_equal(before, after, size);

    put(2, 1, true);
    assert_int_equal(load(), 0);
    assert_string_equal(content, CONTENT);
    expect_mark_is_guarded();
}

static void test_an_earlier_release_may_write_in_between(void **state)
{
    (void)state;
    put(1, 2, false);
    run_sql(OLD_PUT "('a', 'mark-1'), ('c', 'other')");
    assert_int_equal(load(), 0);
    assert_string_equal(content, "a=mark-1;b=;c=other;");
    put(2, 1, false);
    expect_mark_is_guarded();
}

static void test_a_backup_has_sums(void **state)
{
    (void)state;
    AUTO_FREE void *data = NULL;
    size_t size;
    assert_int_equal(sqlite_pack(&(struct store_batch){items, 3}, &data, &size, NULL), 0);
    assert_int_equal(file_write(path, data, size, NULL), 0);
    expect_mark_is_guarded();
}

static void test_the_sound_records_can_be_read(void **state)
{
    (void)state;
    put(0, 3, false);
    flip_mark();
    struct store *store = open_store();
    AUTO_BUF struct buf value = BUF_INIT;
    assert_int_equal(store_read(store, "a", &value, NULL), -EBADMSG);
    assert_int_equal(store_read(store, "c", &value, NULL), 0);
    store_sqlite_bear_damage(store);
    assert_int_equal(load_from(store), 0);
    assert_string_equal(content, "a=DAMAGED;b=;c=three;");
    // A write does not make the damaged record look sound.
    store_apply(store, items + 2, 1, NULL, NULL);
    store_flush(store);
    store_free(store);
    assert_int_equal(load(), -EBADMSG);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(test_no_flipped_bit_changes_the_content),
        TEST(test_nor_in_a_table_with_rowids),
        TEST(test_an_earlier_file_gets_sums_with_its_first_change),
        TEST(test_an_earlier_release_may_write_in_between),
        TEST(test_a_backup_has_sums),
        TEST(test_the_sound_records_can_be_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
