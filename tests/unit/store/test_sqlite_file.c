// SPDX-License-Identifier: Apache-2.0
//
// What SQLite would pass over: files that others may read, a log that is damaged or missing, a
// newer release's file. The files are made as the first release did, with the log never folded in.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "store/store_threaded.h"

enum { CHANGES = 9, FRAME = 24 + 4096, LOG_HEADER = 32 };

static char directory[] = "/tmp/meseta-sqlite-file-XXXXXX";
static struct env *env;

static int make_directory(void **state)
{
    (void)state;
    umask(022);
    return mkdtemp(directory) != NULL && env_new(&env, NULL) == 0 ? 0 : -1;
}

static int remove_directory(void **state)
{
    (void)state;
    env_free(env);
    return path_remove_tree(directory, NULL);
}

static const char *path_of(const char *name)
{
    static char path[200];
    snprintf(path, sizeof(path), "%s/%s", directory, name);
    return path;
}

static void copy_file(const char *from, const char *to)
{
    char *data;
    size_t size;
    assert_int_equal(file_read(path_of(from), 1 << 24, &data, &size, NULL), 0);
    assert_int_equal(file_write(path_of(to), data, size, NULL), 0);
    mem_free(data);
}

static void run_sql(sqlite3 *db, const char *sql)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK)
        fail_msg("%s: %s", sql, sqlite3_errmsg(db));
}

// "NAME" and "NAME-wal" as a killed process leaves them: a table and CHANGES keys, each in a
// transaction of one page.
static void make_files(const char *name)
{
    sqlite3 *db;
    (void)unlink(path_of("made"));
    assert_int_equal(sqlite3_open(path_of("made"), &db), SQLITE_OK);
    run_sql(db, "PRAGMA journal_mode=WAL; PRAGMA wal_autocheckpoint=0; CREATE TABLE entries "
                "(key TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID");
    for (int i = 0; i < CHANGES; i++) {
        char sql[80];
        snprintf(sql, sizeof(sql), "INSERT INTO entries VALUES ('%d', 'x')", i);
        run_sql(db, sql);
    }
    char log[40];
    snprintf(log, sizeof(log), "%s-wal", name);
    copy_file("made", name);
    copy_file("made-wal", log);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

// Of the log's frame, counted from its end.
static void damage(const char *log, int frame)
{
    FILE *file = fopen(path_of(log), "r+");
    assert_non_null(file);
    assert_int_equal(fseek(file, -(long)frame * FRAME + 100, SEEK_END), 0);
    assert_int_equal(fputc('!', file), '!');
    assert_int_equal(fclose(file), 0);
}

static void note_count(void *ctx, int result, const struct store_item *items, size_t count,
                       const struct error *err)
{
    (void)items;
    (void)err;
    assert_int_equal(result, 0);
    *(size_t *)ctx = count;
}

static void on_count(void *ctx, int result, const struct store_item *items, size_t count,
                     const struct error *err)
{
    note_count(ctx, result, items, count, err);
    env_stop(env, 0);
}

static int open_registry(const char *name, struct store **ret_store, struct error *err)
{
    const struct store_threaded_options options = {.path = path_of(name),
                                                   .fetch_timeout_ns = 20 * NS_PER_S,
                                                   .store_timeout_ns = 20 * NS_PER_S};
    return store_threaded_open(env, &options, ret_store, err);
}

static size_t count_registry(const char *name)
{
    struct store *store;
    struct error err = {0};
    if (open_registry(name, &store, &err) != 0)
        fail_msg("%s", err.text);
    size_t count;
    store_load(store, on_count, &count);
    store_flush(store);
    assert_int_equal(env_run(env), 0);
    store_free(store);
    return count;
}

static void expect_refused(const char *name, int code, const char *text)
{
    struct store *store;
    struct error err = {0};
    assert_int_equal(open_registry(name, &store, &err), code);
    if (strstr(err.text, text) == NULL)
        fail_msg("%s", err.text);
}

// ----

// An empty file would be refused at the next start.
static void test_a_full_disk_leaves_no_empty_file(void **state)
{
    (void)state;
    struct store *store;
    struct rlimit former;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &former), 0);
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){0, former.rlim_max}), 0);
    int r = store_sqlite_open_with_room(path_of("first"), 4096, &store, NULL);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &former), 0);
    assert_true(r < 0);
    assert_int_equal(access(path_of("first"), F_OK), -1);
    assert_int_equal(store_sqlite_open_with_room(path_of("first"), 4096, &store, NULL), 0);
    store_free(store);
}

static void test_others_may_not_read(void **state)
{
    (void)state;
    make_files("readable");
    static const char *const names[] = {"readable", "readable-wal"};
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(chmod(path_of(names[i]), 0644), 0);
    struct store *store;
    assert_int_equal(store_sqlite_open(path_of("readable"), &store, NULL), 0);
    struct stat info;
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(stat(path_of(names[i]), &info), 0);
        assert_int_equal(info.st_mode & 0777, 0600);
    }
    store_free(store);
    assert_int_equal(store_sqlite_open(path_of("new"), &store, NULL), 0);
    assert_int_equal(stat(path_of("new"), &info), 0);
    assert_int_equal(info.st_mode & 0777, 0600);
    store_free(store);
}

static void test_a_log_that_is_whole(void **state)
{
    (void)state;
    make_files("whole");
    assert_int_equal(count_registry("whole"), CHANGES);
    assert_int_equal(count_registry("whole"), CHANGES);
}

static void test_a_missing_log(void **state)
{
    (void)state;
    make_files("alone");
    assert_int_equal(unlink(path_of("alone-wal")), 0);
    expect_refused("alone", -EBADMSG, "its content was in the file with '-wal'");
}

static void test_a_damaged_log(void **state)
{
    (void)state;
    make_files("damaged");
    damage("damaged-wal", 4);
    expect_refused("damaged", -EBADMSG,
                   "damaged-wal is damaged, and 4 changes in it cannot be read");
    // As the text says.
    make_files("shortened");
    damage("shortened-wal", 4);
    struct stat info;
    assert_int_equal(stat(path_of("shortened-wal"), &info), 0);
    char advice[80];
    off_t sound = info.st_size - (off_t)4 * FRAME;
    snprintf(advice, sizeof(advice), "truncate -s %lld ", (long long)sound);
    expect_refused("shortened", -EBADMSG, advice);
    assert_int_equal(truncate(path_of("shortened-wal"), sound), 0);
    assert_int_equal(count_registry("shortened"), CHANGES - 4);
    // An agent's log may be so after a loss of power.
    struct store *store;
    size_t count = 0;
    assert_int_equal(store_sqlite_open(path_of("damaged"), &store, NULL), 0);
    store_load(store, note_count, &count);
    store_flush(store);
    assert_int_equal(count, CHANGES - 4);
    store_free(store);
    make_files("headless");
    FILE *file = fopen(path_of("headless-wal"), "r+");
    assert_int_equal(fputc('!', file), '!');
    assert_int_equal(fclose(file), 0);
    expect_refused("headless", -EBADMSG, "headless-wal is damaged");
}

// It was not synced yet, so nobody was told of it.
static void test_a_torn_last_change(void **state)
{
    (void)state;
    make_files("torn");
    damage("torn-wal", 1);
    assert_int_equal(count_registry("torn"), CHANGES - 1);
    make_files("cut");
    struct stat info;
    assert_int_equal(stat(path_of("cut-wal"), &info), 0);
    assert_int_equal(truncate(path_of("cut-wal"), info.st_size - 1000), 0);
    assert_int_equal(count_registry("cut"), CHANGES - 1);
}

static void test_a_newer_release(void **state)
{
    (void)state;
    assert_int_equal(count_registry("future"), 0);
    sqlite3 *db;
    assert_int_equal(sqlite3_open(path_of("future"), &db), SQLITE_OK);
    run_sql(db, "PRAGMA user_version=2");
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
    expect_refused("future", -ENOTSUP, "A newer release wrote it, in format 2");
    struct store *store;
    assert_int_equal(store_sqlite_open(path_of("future"), &store, NULL), -ENOTSUP);
}

// ---- one file holds all ----

static void on_copied(void *ctx, int result, void *data, size_t size, const struct error *err)
{
    (void)err;
    assert_int_equal(result, 0);
    assert_int_equal(file_write(path_of(ctx), data, size, NULL), 0);
    mem_free(data);
    env_stop(env, 0);
}

static void look(struct timer *timer, struct instant now)
{
    (void)now;
    struct stat info;
    if (stat(path_of("folded-wal"), &info) < 0 || info.st_size == 0)
        env_stop(env, 0);
    else
        env_timer_set(env, timer, 50 * NS_PER_MS);
}

static void test_one_file_holds_all(void **state)
{
    (void)state;
    struct store *store;
    assert_int_equal(open_registry("folded", &store, NULL), 0);
    const struct store_item items[] = {{"a", "1", 1}, {"b", "2", 1}};
    store_apply(store, items, 2, NULL, NULL);
    store_copy(store, on_copied, (void *)(uintptr_t)"backup");
    store_flush(store);
    assert_int_equal(env_run(env), 0);
    struct timer timer = {.run = look};
    env_timer_set(env, &timer, 0);
    assert_int_equal(env_run(env), 0);
    copy_file("folded", "copied");
    store_free(store);
    assert_int_equal(count_registry("copied"), 2);
    assert_int_equal(count_registry("backup"), 2);
}

static void on_no_copy(void *ctx, int result, void *data, size_t size, const struct error *err)
{
    assert_null(data);
    (void)size;
    assert_int_equal(result, -ENOTSUP);
    assert_non_null(err);
    ++*(int *)ctx;
}

static void test_memory_has_no_copy(void **state)
{
    (void)state;
    struct store *store = store_memory_new();
    int count = 0;
    store_copy(store, on_no_copy, &count);
    store_copy(store, on_no_copy, &count);
    store_flush(store);
    assert_int_equal(count, 2);
    size_t found = 1;
    store_load(store, note_count, &found); // it goes on
    store_flush(store);
    assert_int_equal(found, 0);
    store_free(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_others_may_not_read),
        cmocka_unit_test(test_a_log_that_is_whole),
        cmocka_unit_test(test_a_missing_log),
        cmocka_unit_test(test_a_damaged_log),
        cmocka_unit_test(test_a_torn_last_change),
        cmocka_unit_test(test_a_newer_release),
        cmocka_unit_test(test_one_file_holds_all),
        cmocka_unit_test(test_memory_has_no_copy),
        cmocka_unit_test(test_a_full_disk_leaves_no_empty_file),
    };
    return cmocka_run_group_tests(tests, make_directory, remove_directory);
}
