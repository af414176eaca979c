// SPDX-License-Identifier: Apache-2.0
//
// A store in one SQLite file: one table of keys and values, write-ahead log, synced at each commit
// unless the owner says otherwise. The file belongs to one process at a time; a second one is
// refused.
//
// With synchronous=NORMAL, SQLite syncs the log only before a checkpoint. We sync it ourselves
// after each commit that must be durable, which covers all earlier commits too. synchronous=FULL
// would do the same, but this way it can be chosen per commit without a statement.
//
// Each record has a checksum of its key and value in the column `sum`. A file gets its missing sums
// before the first commit, and reading alone changes nothing.

#include <errno.h>
#include <sqlite3.h>
#include <string.h>
#include <sys/statvfs.h>
#include <zlib.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "store/backend.h"
#include "store/sqlite_file.h"

// The number of the table's layout, kept in the file's user_version.
enum { FORMAT = SQLITE_STORE_FORMAT };

enum { ROOM_FACTOR = 4 }; // room is renewed only while the disk has so many times as much
enum { COPY_PAGES = 16 }; // pages per piece of a copy; commits wait for one piece at most

#define CREATE_TABLE                                                                               \
    "CREATE TABLE IF NOT EXISTS entries (key TEXT PRIMARY KEY, value BLOB NOT NULL, sum INT) "     \
    "WITHOUT ROWID"
#define PUT "INSERT OR REPLACE INTO entries (key, value, sum) VALUES (?, ?, ?)"
#define PUT_WITHOUT_SUM "INSERT OR REPLACE INTO entries (key, value) VALUES (?, ?)"

enum { LARGE_VALUE_SIZE = 64 << 10 };

enum { KEY, VALUE, SUM }; // the columns

struct place {
    sqlite3 *db;
    sqlite3_stmt *begin;
    sqlite3_stmt *commit;
    sqlite3_stmt *put;
    sqlite3_stmt *delete;
    sqlite3_stmt *all;
    sqlite3_stmt *one;
    bool is_synced;    // commits are durable
    bool has_sums;     // the table has that column
    bool owes_sums;    // the next commit first adds those that are missing
    bool bears_damage; // a walk gives a damaged record with a NULL value
    sqlite3 *copy;     // in memory, while one is made; NULL otherwise
    sqlite3_backup *copying;
    int64_t room;      // that each fold renews; 0: none
    bool wants_rowids; // The first large value converts the table.
};

static int code_of(int result)
{
    switch (result) {
    case SQLITE_FULL:
        return -ENOSPC;
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
        return -EBUSY;
    case SQLITE_READONLY:
        return -EROFS;
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
        return -EBADMSG;
    case SQLITE_CANTOPEN:
        return -ENOENT;
    default:
        return -EIO;
    }
}

static int fail(const struct place *place, int result, const char *what, struct error *err)
{
    return error_set(err, code_of(result & 0xff), "Failed to %s: %s", what,
                     place->db != NULL ? sqlite3_errmsg(place->db) : sqlite3_errstr(result));
}

static int execute(struct place *place, const char *sql, const char *what, struct error *err)
{
    int result = sqlite3_exec(place->db, sql, NULL, NULL, NULL);
    return result == SQLITE_OK ? 0 : fail(place, result, what, err);
}

// Runs a statement that has no parameters and returns no rows.
static int run(struct place *place, sqlite3_stmt *statement, const char *what, struct error *err)
{
    int result = sqlite3_step(statement);
    int r = result == SQLITE_DONE ? 0 : fail(place, result, what, err);
    sqlite3_reset(statement);
    return r;
}

static int prepare(struct place *place, const char *sql, sqlite3_stmt **statement,
                   struct error *err)
{
    int result = sqlite3_prepare_v2(place->db, sql, -1, statement, NULL);
    return result == SQLITE_OK ? 0 : fail(place, result, "prepare the store", err);
}

int64_t sqlite_sum_of(const struct store_item *item)
{
    uLong sum = crc32_z(0, (const Bytef *)item->key, strlen(item->key) + 1);
    return (sqlite3_int64)(item->size > 0 ? crc32_z(sum, item->value, item->size) : sum);
}

static int write_item(struct place *place, const struct store_item *item, struct error *err)
{
    sqlite3_stmt *statement = item->value != NULL ? place->put : place->delete;
    sqlite3_bind_text(statement, 1, item->key, -1, SQLITE_STATIC);
    if (item->value != NULL)
        sqlite3_bind_blob64(statement, 2, item->value, item->size, SQLITE_STATIC);
    if (item->value != NULL && place->has_sums)
        sqlite3_bind_int64(statement, 3, sqlite_sum_of(item));
    int result = sqlite3_step(statement);
    int r = result == SQLITE_DONE ? 0 : fail(place, result, "write to the store", err);
    sqlite3_reset(statement);
    sqlite3_clear_bindings(statement);
    return r;
}

// Makes all that was committed durable.
static int sync_log(struct place *place, struct error *err)
{
    sqlite3_file *log = NULL;
    int result = sqlite3_file_control(place->db, "main", SQLITE_FCNTL_JOURNAL_POINTER, &log);
    if (result == SQLITE_OK) {
        CHECK(log != NULL && log->pMethods != NULL); // the preceding commit has opened it
        result = log->pMethods->xSync(log, SQLITE_SYNC_NORMAL);
    }
    return result == SQLITE_OK
               ? 0
               : error_set(err, code_of(result & 0xff), "Failed to commit to the store: %s",
                           sqlite3_errstr(result));
}

static void compute_sum(sqlite3_context *context, int count, sqlite3_value **columns)
{
    (void)count;
    struct store_item item = {.key = (const char *)sqlite3_value_text(columns[KEY]),
                              .value = sqlite3_value_blob(columns[VALUE])};
    item.size = (size_t)sqlite3_value_bytes(columns[VALUE]);
    if (item.key != NULL)
        sqlite3_result_int64(context, sqlite_sum_of(&item));
}

// A disk without room for the sums is no reason to stop. The next process tries again.
static int add_sums(struct place *place, struct error *err)
{
    place->owes_sums = false;
    sqlite3_create_function(place->db, "sum_of", 2, SQLITE_UTF8, NULL, compute_sum, NULL, NULL);
    AUTO_FREE char *sql =
        mem_printf("BEGIN IMMEDIATE; %s "
                   "UPDATE entries SET sum = sum_of(key, value) WHERE sum IS NULL; COMMIT",
                   place->has_sums ? "" : "ALTER TABLE entries ADD COLUMN sum INT;");
    if (sqlite3_exec(place->db, sql, NULL, NULL, NULL) != SQLITE_OK) {
        sqlite3_exec(place->db, "ROLLBACK", NULL, NULL, NULL);
        return 0;
    }
    place->has_sums = true;
    sqlite3_finalize(TAKE_PTR(place->put));
    int r = prepare(place, PUT, &place->put, err);
    return r == 0 && place->is_synced ? sync_log(place, err) : r;
}

static bool has_large_value(const struct store_batch *batches, size_t count)
{
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < batches[i].count; k++)
            if (batches[i].items[k].size > LARGE_VALUE_SIZE)
                return true;
    return false;
}

static int commit(void *place_, const struct store_batch *batches, size_t count, struct error *err)
{
    struct place *place = place_;
    int r = place->owes_sums ? add_sums(place, err) : 0;
    if (r == 0 && place->wants_rowids && has_large_value(batches, count)) {
        place->wants_rowids = false;
        sqlite_place_use_rowids(place);
    }
    if (r == 0)
        r = run(place, place->begin, "begin a transaction of the store", err);
    if (r < 0)
        return r;
    for (size_t i = 0; i < count && r == 0; i++)
        for (size_t k = 0; k < batches[i].count && r == 0; k++)
            r = write_item(place, &batches[i].items[k], err);
    if (r == 0)
        r = run(place, place->commit, "commit to the store", err);
    if (r < 0) {
        sqlite3_exec(place->db, "ROLLBACK", NULL, NULL, NULL);
        return r;
    }
    return place->is_synced ? sync_log(place, err) : 0;
}

// Reads the current row of a query for all columns. Returns whether its record is sound.
static bool read_row(struct place *place, sqlite3_stmt *row, struct store_item *ret_item)
{
    bool has_text_key = sqlite3_column_type(row, KEY) == SQLITE_TEXT;
    const char *key = (const char *)sqlite3_column_text(row, KEY);
    const void *value = sqlite3_column_blob(row, VALUE);
    *ret_item = (struct store_item){
        .key = key != NULL && key[0] != '\0' ? key : "?",
        .value = value != NULL ? value : "",
        .size = (size_t)sqlite3_column_bytes(row, VALUE),
    };
    if (!has_text_key || ret_item->key != key)
        return false;
    if (place->has_sums && sqlite3_column_type(row, SUM) != SQLITE_NULL)
        return sqlite3_column_int64(row, SUM) == sqlite_sum_of(ret_item);
    place->owes_sums = true;
    return true;
}

static int fail_record(const struct place *place, const char *key, struct error *err)
{
    return error_set(err, -EBADMSG,
                     "The record '%.60s' is damaged in %s: it does not match its checksum. "
                     "See docs/troubleshooting/corruption.md",
                     key, sqlite3_db_filename(place->db, "main"));
}

// A checksum cannot tell of a record that a damaged page hides.
static int check_pages(struct place *place, struct error *err)
{
    sqlite3_stmt *check = NULL;
    int r = prepare(place, "PRAGMA quick_check(1)", &check, err);
    if (r < 0)
        return r;
    int result = sqlite3_step(check);
    if (result != SQLITE_ROW)
        r = fail(place, result, "read the store", err);
    else if (strcmp((const char *)sqlite3_column_text(check, 0), "ok") != 0)
        r = error_set(err, -EBADMSG,
                      "%s is damaged: a page is malformed. See docs/troubleshooting/corruption.md",
                      sqlite3_db_filename(place->db, "main"));
    sqlite3_finalize(check);
    return r;
}

static int walk(void *place_, void (*report)(void *ctx, const struct store_item *item), void *ctx,
                struct error *err)
{
    struct place *place = place_;
    int r = check_pages(place, err), result = SQLITE_DONE;
    while (r == 0 && (result = sqlite3_step(place->all)) == SQLITE_ROW) {
        struct store_item item;
        if (read_row(place, place->all, &item))
            report(ctx, &item);
        else if (place->bears_damage)
            report(ctx, &(struct store_item){.key = item.key});
        else
            r = fail_record(place, item.key, err);
    }
    if (r == 0 && result != SQLITE_DONE)
        r = fail(place, result, "read the store", err);
    sqlite3_reset(place->all);
    return r;
}

static int read_one(void *place_, const char *key, struct buf *out, struct error *err)
{
    struct place *place = place_;
    sqlite3_bind_text(place->one, 1, key, -1, SQLITE_STATIC);
    int result = sqlite3_step(place->one), r = 0;
    struct store_item item;
    if (result == SQLITE_DONE)
        r = STORE_ABSENT;
    else if (result != SQLITE_ROW)
        r = fail(place, result, "read the store", err);
    else if (!read_row(place, place->one, &item))
        r = fail_record(place, key, err);
    else
        buf_append(out, item.value, item.size);
    sqlite3_reset(place->one);
    sqlite3_clear_bindings(place->one);
    return r;
}

static void set_synced(void *place_, bool is_synced)
{
    struct place *place = place_;
    place->is_synced = is_synced;
}

static bool may_shorten_log(struct place *place);
static void renew_room(struct place *place);

static int fold(void *place_, struct error *err)
{
    struct place *place = place_;
    int mode = may_shorten_log(place) ? SQLITE_CHECKPOINT_TRUNCATE : SQLITE_CHECKPOINT_PASSIVE;
    int result = sqlite3_wal_checkpoint_v2(place->db, NULL, mode, NULL, NULL);
    if (result != SQLITE_OK)
        return fail(place, result, "fold the store's log in", err);
    renew_room(place);
    return 0;
}

static int fail_copy(const struct place *place, int result, struct error *err)
{
    return error_set(err, code_of(result & 0xff), "Failed to copy the store: %s",
                     sqlite3_errmsg(place->copy));
}

static int begin_copy(struct place *place, struct error *err)
{
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    int result = sqlite3_open_v2(":memory:", &place->copy, flags, NULL);
    if (result == SQLITE_OK)
        place->copying = sqlite3_backup_init(place->copy, "main", place->db, "main");
    return place->copying != NULL ? 0 : fail_copy(place, sqlite3_errcode(place->copy), err);
}

static int take_copy(sqlite3 *db, void **ret_data, size_t *ret_size, struct error *err)
{
    sqlite3_int64 size = 0;
    unsigned char *data = sqlite3_serialize(db, "main", &size, 0);
    if (data == NULL)
        return error_set(err, -ENOMEM, "Failed to copy the store: %s", sqlite3_errmsg(db));
    *ret_size = (size_t)size;
    *ret_data = mem_alloc(*ret_size);
    memcpy(*ret_data, data, *ret_size);
    sqlite3_free(data);
    return 0;
}

static void end_copy(struct place *place)
{
    sqlite3_backup_finish(place->copying);
    sqlite3_close(place->copy);
    place->copying = NULL;
    place->copy = NULL;
}

// SQLite itself adds to the copy what is committed between two pieces.
static int copy(void *place_, void **ret_data, size_t *ret_size, struct error *err)
{
    struct place *place = place_;
    int r = place->copying == NULL ? begin_copy(place, err) : 0;
    int result = r == 0 ? sqlite3_backup_step(place->copying, COPY_PAGES) : SQLITE_OK;
    if (r == 0 && result == SQLITE_OK)
        return STORE_COPY_GOES_ON;
    if (r == 0) {
        int end = sqlite3_backup_finish(TAKE_PTR(place->copying));
        result = result == SQLITE_DONE ? end : result;
        r = result == SQLITE_OK ? take_copy(place->copy, ret_data, ret_size, err)
                                : fail_copy(place, result, err);
    }
    end_copy(place);
    return r;
}

static void free_place(void *place_)
{
    struct place *place = place_;
    end_copy(place);
    sqlite3_finalize(place->begin);
    sqlite3_finalize(place->commit);
    sqlite3_finalize(place->put);
    sqlite3_finalize(place->delete);
    sqlite3_finalize(place->all);
    sqlite3_finalize(place->one);
    sqlite3_close(place->db);
    mem_free(place);
}

// Runs a query whose result is one number.
static int ask(struct place *place, const char *sql, int *ret_value, struct error *err)
{
    sqlite3_stmt *statement = NULL;
    int r = prepare(place, sql, &statement, err);
    int result = r < 0 ? SQLITE_OK : sqlite3_step(statement);
    if (result == SQLITE_ROW)
        *ret_value = sqlite3_column_int(statement, 0);
    else if (r == 0)
        r = fail(place, result, "read the store", err);
    sqlite3_finalize(statement);
    return r;
}

// Refuses two kinds of files that SQLite would accept: one from a newer release, and one whose
// content was all in a log that is missing.
static int check_content(struct place *place, struct error *err)
{
    int pages = 0, format = 0, tables = 0;
    int r = ask(place, "PRAGMA page_count", &pages, err);
    if (r == 0)
        r = ask(place, "PRAGMA user_version", &format, err);
    if (r == 0)
        r = ask(place, "SELECT count(*) FROM sqlite_master WHERE name = 'entries'", &tables, err);
    if (r < 0)
        return r;
    if (format > FORMAT)
        return error_set(err, -ENOTSUP,
                         "A newer release wrote it, in format %d; this one reads format %d", format,
                         FORMAT);
    if (pages > 0 && tables == 0)
        return error_set(err, -EBADMSG,
                         "It holds nothing: its content was in the file with '-wal' at the end of "
                         "its name, which is missing. Bring that back, or restore a backup; remove "
                         "this file to begin anew");
    return 0;
}

static int check_log(const char *path, bool is_synced, struct error *err)
{
    struct sqlite_loss loss;
    int r = sqlite_file_find_loss(path, &loss, err);
    if (r < 0 || loss.transactions == 0 ||
        (is_synced && loss.transactions == 1)) // a power loss cut it; never acknowledged
        return r;
    if (is_synced)
        return error_set(err, -EBADMSG,
                         "%s-wal is damaged, and %zu changes in it cannot be read. Restore a "
                         "backup, or go on without them: truncate -s %zu %s-wal",
                         path, loss.transactions, loss.sound_size, path);
    log_warning("%s-wal is damaged, and %zu changes in it are lost. A loss of power does that; "
                "without one, look after the disk",
                path, loss.transactions);
    return 0;
}

static int open_place(struct place *place, const char *path, bool is_synced, struct error *err)
{
    int r = sqlite_file_keep_private(path, err);
    if (r == 0)
        r = check_log(path, is_synced, err);
    if (r < 0)
        return r;
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    int result = sqlite3_open_v2(path, &place->db, flags, NULL);
    if (result != SQLITE_OK)
        return fail(place, result, "open the store", err);
    r = execute(place, "PRAGMA locking_mode=EXCLUSIVE", "set up the store", err);
    if (r == 0)
        r = check_content(place, err);
    // Create the table before switching to WAL, so that every database file contains it.
    if (r == 0)
        r = execute(place,
                    CREATE_TABLE "; PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL; "
                                 "BEGIN IMMEDIATE; COMMIT",
                    "set up the store", err);
    if (r == -EBUSY)
        return error_set(err, r, "Another process has it open");
    if (r == 0)
        r = prepare(place, "BEGIN IMMEDIATE", &place->begin, err);
    if (r == 0)
        r = prepare(place, "COMMIT", &place->commit, err);
    int sums = 0;
    if (r == 0)
        r = ask(place, "SELECT count(*) FROM pragma_table_info('entries') WHERE name = 'sum'",
                &sums, err);
    place->has_sums = sums > 0;
    place->owes_sums = sums == 0;
    if (r == 0)
        r = prepare(place, place->has_sums ? PUT : PUT_WITHOUT_SUM, &place->put, err);
    if (r == 0)
        r = prepare(place, "DELETE FROM entries WHERE key = ?", &place->delete, err);
    if (r == 0)
        r = prepare(place, "SELECT * FROM entries ORDER BY key", &place->all, err);
    if (r == 0)
        r = prepare(place, "SELECT * FROM entries WHERE key = ?", &place->one, err);
    return r;
}

int sqlite_place_open(const char *path, bool is_synced, void **ret_place,
                      const struct store_backend **ret_backend, struct error *err)
{
    static const struct store_backend backend = {.commit = commit,
                                                 .walk = walk,
                                                 .read = read_one,
                                                 .set_synced = set_synced,
                                                 .fold = fold,
                                                 .copy = copy,
                                                 .free = free_place};
    struct place *place = mem_zalloc(sizeof(*place));
    place->is_synced = true;
    struct error why = {0};
    int r = open_place(place, path, is_synced, &why);
    if (r < 0) {
        free_place(place);
        return error_set(err, r, "%s: %s", path, why.text);
    }
    *ret_place = place;
    *ret_backend = &backend;
    return 0;
}

void sqlite_place_use_rowids(void *opened)
{
    struct place *place = opened;
    struct error err;
    int count = 0;
    int r = ask(
        place,
        "SELECT count(*) FROM sqlite_master WHERE name = 'entries' AND sql LIKE '%WITHOUT ROWID'",
        &count, &err);
    AUTO_FREE char *sql =
        mem_printf("BEGIN IMMEDIATE; "
                   "CREATE TABLE converted (key TEXT PRIMARY KEY NOT NULL, value BLOB NOT NULL%s); "
                   "INSERT INTO converted SELECT * FROM entries; "
                   "DROP TABLE entries; ALTER TABLE converted RENAME TO entries; COMMIT",
                   place->has_sums ? ", sum INT" : "");
    if (r == 0 && count > 0)
        r = execute(place, sql, "convert the store", &err);
    if (r < 0) {
        sqlite3_exec(place->db, "ROLLBACK", NULL, NULL, NULL);
        log_warning("%s; large changes stay slow", err.text);
    }
}

int sqlite_pack(const struct store_batch *batch, void **ret_data, size_t *ret_size,
                struct error *err)
{
    struct place *place = mem_zalloc(sizeof(*place));
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    int result = sqlite3_open_v2(":memory:", &place->db, flags, NULL);
    int r = result == SQLITE_OK ? execute(place, CREATE_TABLE "; BEGIN", "copy the store", err)
                                : fail(place, result, "copy the store", err);
    place->has_sums = true;
    if (r == 0)
        r = prepare(place, PUT, &place->put, err);
    for (size_t i = 0; i < batch->count && r == 0; i++)
        r = write_item(place, &batch->items[i], err);
    if (r == 0)
        r = execute(place, "COMMIT", "copy the store", err);
    if (r == 0)
        r = take_copy(place->db, ret_data, ret_size, err);
    free_place(place);
    return r;
}

int store_sqlite_open(const char *path, struct store **ret_store, struct error *err)
{
    void *place;
    const struct store_backend *backend;
    int r = sqlite_place_open(path, false, &place, &backend, err);
    if (r == 0)
        *ret_store = store_new(backend, place);
    return r;
}

void store_sqlite_bear_damage(struct store *store)
{
    const struct store_backend *backend;
    struct place *place = store_place(store, &backend);
    CHECK(backend->walk == walk);
    place->bears_damage = true;
}

// ---- room that is set aside ----

static int64_t log_size(struct place *place)
{
    sqlite3_file *log = NULL;
    sqlite3_int64 size = 0;
    int result = sqlite3_file_control(place->db, "main", SQLITE_FCNTL_JOURNAL_POINTER, &log);
    if (result == SQLITE_OK && log != NULL && log->pMethods != NULL)
        log->pMethods->xFileSize(log, &size);
    return size;
}

// Writes a filler, checkpoints it into the database, and drops it. The database then has free
// pages, and the log keeps its length. Later writes reuse both, so they need no new disk space.
static int set_aside(struct place *place, int64_t size, struct error *err)
{
    AUTO_FREE char *sql = mem_printf("CREATE TABLE IF NOT EXISTS filler (bytes BLOB); "
                                     "INSERT INTO filler VALUES (zeroblob(%lld)); "
                                     "PRAGMA wal_checkpoint(PASSIVE)",
                                     (long long)size);
    int r = execute(place, sql, "set room aside", err);
    int dropped =
        execute(place, "DROP TABLE IF EXISTS filler", "set room aside", r < 0 ? NULL : err);
    return r < 0 ? r : dropped;
}

static int read_page_size(struct place *place)
{
    int size = 4096; // if it cannot be read
    ask(place, "PRAGMA page_size", &size, NULL);
    return size;
}

// The log restarts when half of its room is used, and its file is kept when the process ends.
static void keep_log(struct place *place, int64_t room)
{
    int keeps_log = 1;
    sqlite3_file_control(place->db, "main", SQLITE_FCNTL_PERSIST_WAL, &keeps_log);
    int64_t pages = room / read_page_size(place) / 2;
    sqlite3_wal_autocheckpoint(place->db, pages > 1000 ? 1000 : (int)pages + 1);
}

static bool has_room(struct place *place, int64_t room)
{
    int free_pages = 0;
    ask(place, "PRAGMA freelist_count", &free_pages, NULL);
    return free_pages >= room / read_page_size(place) / 2 && log_size(place) >= room;
}

static bool has_spare_disk(const struct place *place)
{
    struct statvfs fs;
    return statvfs(sqlite3_db_filename(place->db, "main"), &fs) == 0 &&
           (uint64_t)fs.f_bavail * fs.f_frsize >= (uint64_t)place->room * ROOM_FACTOR;
}

static bool may_shorten_log(struct place *place)
{
    return place->room == 0 ||
           (log_size(place) > place->room * ROOM_FACTOR && has_spare_disk(place));
}

// On a full disk, the filler would use up the room that is left.
static void renew_room(struct place *place)
{
    struct error err;
    if (place->room == 0 || has_room(place, place->room) || !has_spare_disk(place))
        return;
    if (set_aside(place, place->room, &err) < 0)
        log_warning("%s: %s", sqlite3_db_filename(place->db, "main"), err.text);
}

void sqlite_place_keep_room(void *opened, size_t room)
{
    struct place *place = opened;
    place->room = (int64_t)room;
    keep_log(place, place->room);
    renew_room(place);
}

int store_sqlite_open_with_room(const char *path, size_t room, struct store **ret_store,
                                struct error *err)
{
    void *opened;
    const struct store_backend *backend;
    int r = sqlite_file_make(path, err);
    if (r != 0)
        return r;
    r = sqlite_place_open(path, false, &opened, &backend, err);
    if (r < 0)
        return r;
    struct place *place = opened;
    *ret_store = store_new(backend, place);
    place->wants_rowids = true; // Small values are cheaper to write without rowids.
    // Debian's SQLite would overwrite each deleted value, in the log and again in the database.
    // That erases no secret for sure here, because the log keeps old pages.
    sqlite3_exec(place->db, "PRAGMA secure_delete=FAST", NULL, NULL, NULL);
    keep_log(place, (int64_t)room);
    bool is_there = has_room(place, (int64_t)room);
    return is_there || set_aside(place, (int64_t)room, err) == 0 ? 0 : STORE_NO_ROOM;
}
