// SPDX-License-Identifier: Apache-2.0

#include "store/seal.h"

#include <errno.h>
#include <sqlite3.h>
#include <string.h>
#include <time.h>
#include <zlib.h>

#include "base/mem.h"
#include "base/text.h"
#include "store/backend.h"

#define MAGIC "SQLite format 3"

// Offsets in the header (https://www.sqlite.org/fileformat2.html#the_database_header).
enum {
    PAGE_SIZE_AT = 16,
    WRITE_MODE_AT = 18,
    READ_MODE_AT = 19,
    PAGE_COUNT_AT = 28,
    FORMAT_AT = 60
};
enum { MODE_WITHOUT_LOG = 1, SEAL_ROOM = 1 << 20 };

// ---- the header ----

static uint64_t read_number(const uint8_t *at, size_t size)
{
    uint64_t number = 0;
    for (size_t i = 0; i < size; i++)
        number = number << 8 | at[i];
    return number;
}

static bool has_header(const void *header, size_t file_size)
{
    return file_size >= SEAL_HEADER_SIZE && memcmp(header, MAGIC, sizeof(MAGIC)) == 0;
}

int seal_check_size(const void *header, size_t file_size, struct error *err)
{
    const uint8_t *bytes = header;
    if (file_size == 0)
        return error_set(err, -EBADMSG, "it has 0 bytes, as a failed copy leaves it");
    if (file_size < SEAL_HEADER_SIZE)
        return error_set(err, -EBADMSG, "it is cut: it has only %zu bytes", file_size);
    if (!has_header(header, file_size))
        return 0;
    uint64_t page_size = read_number(bytes + PAGE_SIZE_AT, 2);
    uint64_t whole = (page_size == 1 ? 65536 : page_size) * read_number(bytes + PAGE_COUNT_AT, 4);
    if (file_size < whole)
        return error_set(err, -EBADMSG, "it is cut: it has %zu bytes of %llu", file_size,
                         (unsigned long long)whole);
    return 0;
}

bool seal_is_possible(const void *header, size_t file_size)
{
    return has_header(header, file_size) &&
           ((const uint8_t *)header)[WRITE_MODE_AT] == MODE_WITHOUT_LOG;
}

// ---- a database in memory ----

static void close_db(sqlite3 **db)
{
    sqlite3_close(*db);
}

static void finalize(sqlite3_stmt **statement)
{
    sqlite3_finalize(*statement);
}

#define AUTO_DB __attribute__((cleanup(close_db)))
#define AUTO_STATEMENT __attribute__((cleanup(finalize)))

static int fail(sqlite3 *db, struct error *err)
{
    return error_set(err, -EBADMSG, "it is damaged, or no store: %s", sqlite3_errmsg(db));
}

static int open_bytes(const void *data, size_t size, sqlite3 **db, struct error *err)
{
    if (!has_header(data, size))
        return error_set(err, -EBADMSG, "it is no SQLite file");
    if (sqlite3_open(":memory:", db) != SQLITE_OK)
        return fail(*db, err);
    uint8_t *copy = sqlite3_malloc64(size);
    if (copy == NULL)
        return error_set(err, -ENOMEM, "it is too large");
    memcpy(copy, data, size);
    copy[WRITE_MODE_AT] = copy[READ_MODE_AT] = MODE_WITHOUT_LOG;
    int result =
        sqlite3_deserialize(*db, "main", copy, (sqlite3_int64)size, (sqlite3_int64)size,
                            SQLITE_DESERIALIZE_FREEONCLOSE | SQLITE_DESERIALIZE_RESIZEABLE);
    // By default a database in memory does not grow beyond 1 GiB.
    sqlite3_int64 limit = (sqlite3_int64)size + SEAL_ROOM;
    sqlite3_file_control(*db, "main", SQLITE_FCNTL_SIZE_LIMIT, &limit);
    sqlite3_db_config(*db, SQLITE_DBCONFIG_ENABLE_VIEW, 0, NULL); // a view could run for ever
    return result == SQLITE_OK ? 0 : fail(*db, err);
}

// Checks each record, and sums them all up. `items` gets their copies in the arena, or is NULL.
static int walk(sqlite3 *db, struct arena *arena, struct buf *items, int64_t *ret_sum,
                struct error *err)
{
    AUTO_STATEMENT sqlite3_stmt *row = NULL;
    AUTO_BUF struct buf former = BUF_INIT; // key
    uLong all = 0;
    int result = sqlite3_prepare_v2(db, "SELECT * FROM entries ORDER BY key", -1, &row, NULL);
    if (row != NULL && sqlite3_column_count(row) < 2)
        return error_set(err, -EBADMSG, "it is damaged, or no store: its records have no values");
    while (row != NULL && (result = sqlite3_step(row)) == SQLITE_ROW) {
        const void *value = sqlite3_column_blob(row, 1);
        struct store_item item = {.key = (const char *)sqlite3_column_text(row, 0),
                                  .value = value != NULL ? value : "",
                                  .size = (size_t)sqlite3_column_bytes(row, 1)};
        if (item.key == NULL || item.key[0] == '\0')
            return error_set(err, -EBADMSG, "it is damaged: a record has no key");
        if (former.size > 0 && strcmp(former.data, item.key) >= 0)
            return error_set(err, -EBADMSG, "it is damaged: its keys are out of order");
        buf_clear(&former);
        buf_puts(&former, item.key);
        int64_t sum = sqlite_sum_of(&item);
        bool has_sum = sqlite3_column_count(row) > 2 && sqlite3_column_type(row, 2) != SQLITE_NULL;
        if (has_sum && sqlite3_column_int64(row, 2) != sum)
            return error_set(err, -EBADMSG, "it is damaged: a record does not match its checksum");
        const uint8_t bytes[] = {(uint8_t)(sum >> 24), (uint8_t)(sum >> 16), (uint8_t)(sum >> 8),
                                 (uint8_t)sum};
        all = crc32_z(all, bytes, sizeof(bytes));
        if (items == NULL)
            continue;
        item.key = arena_strdup(arena, item.key);
        item.value = item.size > 0 ? arena_dup(arena, item.value, item.size) : "";
        buf_append(items, &item, sizeof(item));
    }
    *ret_sum = (int64_t)all;
    return result == SQLITE_DONE ? 0 : fail(db, err);
}

// ---- sealing ----

// The time is part of the sum, so that damage to it shows too.
static int64_t sum_with_time(int64_t sum, int64_t taken_at)
{
    return sum ^ taken_at;
}

int seal_add(void **data, size_t *size, int64_t taken_at, struct error *err)
{
    AUTO_DB sqlite3 *db = NULL;
    int64_t sum = 0;
    int r = open_bytes(*data, *size, &db, err);
    if (r == 0)
        r = walk(db, NULL, NULL, &sum, err);
    if (r != 0)
        return error_wrap(err, r, "Failed to make a backup of the store");
    AUTO_FREE char *sql =
        mem_printf("DROP TABLE IF EXISTS backup; CREATE TABLE backup (taken_at INT, sum INT); "
                   "INSERT INTO backup VALUES (%lld, %lld)",
                   (long long)taken_at, (long long)sum_with_time(sum, taken_at));
    sqlite3_int64 new_size = 0;
    const void *bytes = sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK
                            ? sqlite3_serialize(db, "main", &new_size, SQLITE_SERIALIZE_NOCOPY)
                            : NULL;
    if (bytes == NULL)
        return error_set(err, -EIO, "Failed to seal the backup: %s", sqlite3_errmsg(db));
    mem_free(*data);
    *size = (size_t)new_size;
    *data = mem_alloc(*size);
    memcpy(*data, bytes, *size);
    return 0;
}

int seal_add_now(void **data, size_t *size, struct error *err)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return seal_add(data, size, (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000, err);
}

// ---- reading ----

static int check_pages(sqlite3 *db, struct error *err)
{
    AUTO_STATEMENT sqlite3_stmt *check = NULL;
    if (sqlite3_prepare_v2(db, "PRAGMA integrity_check(1)", -1, &check, NULL) != SQLITE_OK ||
        sqlite3_step(check) != SQLITE_ROW)
        return fail(db, err);
    if (!text_is_equal((const char *)sqlite3_column_text(check, 0), "ok"))
        return error_set(err, -EBADMSG, "it is damaged: a page is malformed");
    return 0;
}

static int read_seal(sqlite3 *db, int64_t sum, int64_t *ret_taken_at, struct error *err)
{
    AUTO_STATEMENT sqlite3_stmt *others = NULL, *seal = NULL;
    const char *sql = "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name != 'entries'";
    if (sqlite3_prepare_v2(db, sql, -1, &others, NULL) != SQLITE_OK)
        return fail(db, err);
    if (sqlite3_step(others) == SQLITE_DONE)
        return 0;
    if (sqlite3_prepare_v2(db, "SELECT taken_at, sum FROM backup", -1, &seal, NULL) != SQLITE_OK)
        return fail(db, err);
    int64_t taken_at = sqlite3_step(seal) == SQLITE_ROW ? sqlite3_column_int64(seal, 0) : 0;
    if (taken_at <= 0 || sqlite3_column_int64(seal, 1) != sum_with_time(sum, taken_at))
        return error_set(err, -EBADMSG, "it is damaged: its records are not those that were saved");
    *ret_taken_at = taken_at;
    return 0;
}

int seal_read(const void *data, size_t size, struct arena *arena, struct sealed *ret_sealed,
              struct error *err)
{
    AUTO_DB sqlite3 *db = NULL;
    AUTO_BUF struct buf items = BUF_INIT;
    int64_t sum = 0, taken_at = 0;
    int r = seal_check_size(data, size, err);
    if (r == 0)
        r = open_bytes(data, size, &db, err);
    if (r == 0 && read_number((const uint8_t *)data + FORMAT_AT, 4) > SQLITE_STORE_FORMAT)
        r = error_set(err, -EBADMSG, "a newer release wrote it");
    if (r == 0)
        r = check_pages(db, err);
    if (r == 0)
        r = walk(db, arena, &items, &sum, err);
    if (r == 0 && seal_is_possible(data, size))
        r = read_seal(db, sum, &taken_at, err);
    if (r != 0)
        return r;
    *ret_sealed = (struct sealed){
        .taken_at = taken_at,
        .items = items.size > 0 ? arena_dup(arena, items.data, items.size) : NULL,
        .count = items.size / sizeof(struct store_item),
    };
    return 0;
}
