// SPDX-License-Identifier: Apache-2.0
//
// The table `ended` is ordered by the time of the end. So a report reads one range of it, and old
// rows go from its start. Apart from id and name, its columns are small integers.

#include "store/ended.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <pthread.h>
#include <sqlite3.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/map.h"
#include "base/mem.h"
#include "store/sqlite_file.h"

#define DAY_MS INT64_C(86400000)
#define HOUR_MS 3600000.0

enum { FORMAT = 1, BUSY_MS = 5000, KEY_COUNT_MAX = ENDED_BY_MAX + 2 };
enum { LOG_PART = 16 }; // the log may take this part of the file's limit

static const char schema[] =
    "PRAGMA auto_vacuum = FULL; PRAGMA journal_mode = WAL; BEGIN IMMEDIATE;"
    // `last`: no row that ended later refers to the text.
    "CREATE TABLE texts(id INTEGER PRIMARY KEY, text TEXT NOT NULL UNIQUE, last INT);"
    "CREATE TABLE ended(ended_ms INT, id TEXT, framework_id INT, took_ms INT, outcome INT,"
    " cpus INT, mem INT, gpus INT, used_cpu_ms INT, used_mem_kib INT, role INT, user INT,"
    " framework INT, node INT, state INT, agent_id INT, reason INT, message INT, name TEXT,"
    " PRIMARY KEY(ended_ms, id, framework_id)) WITHOUT ROWID;"
    "CREATE INDEX lost ON ended(id) WHERE outcome = 2;"
    "CREATE VIEW tasks AS SELECT id, name,"
    " (SELECT text FROM texts WHERE id = e.role) AS role,"
    " (SELECT text FROM texts WHERE id = e.user) AS user,"
    " (SELECT text FROM texts WHERE id = e.framework) AS framework,"
    " (SELECT text FROM texts WHERE id = e.framework_id) AS framework_id,"
    " (SELECT text FROM texts WHERE id = e.node) AS node,"
    " (SELECT text FROM texts WHERE id = e.agent_id) AS agent_id,"
    " (SELECT text FROM texts WHERE id = e.state) AS state,"
    " (SELECT text FROM texts WHERE id = e.reason) AS reason,"
    " (SELECT text FROM texts WHERE id = e.message) AS message,"
    " (ended_ms - took_ms) / 1e3 AS started, ended_ms / 1e3 AS ended, took_ms / 1e3 AS seconds,"
    " cpus / 1e3 AS cpus, mem / 1e3 AS mem, gpus / 1e3 AS gpus,"
    " used_cpu_ms / 1e3 AS used_cpu_seconds, used_mem_kib / 1024.0 AS used_mem FROM ended e;"
    "PRAGMA user_version = 1; COMMIT";

// ---- SQLite; after the first error, all of these do nothing ----

struct file {
    sqlite3 *db;
    int code;
    struct error *err;
};

// Returns whether the result is a row.
static bool note(struct file *f, int result)
{
    if (f->code == 0 && result != SQLITE_OK && result != SQLITE_ROW && result != SQLITE_DONE) {
        bool is_damaged = result == SQLITE_CORRUPT || result == SQLITE_NOTADB;
        f->code = error_set(f->err, is_damaged ? -EBADMSG : -EIO, "%s", sqlite3_errmsg(f->db));
    }
    return f->code == 0 && result == SQLITE_ROW;
}

static sqlite3_stmt *prepare(struct file *f, const char *sql)
{
    sqlite3_stmt *statement = NULL;
    if (f->code == 0)
        note(f, sqlite3_prepare_v2(f->db, sql, -1, &statement, NULL));
    return statement;
}

static bool step(struct file *f, sqlite3_stmt *statement)
{
    return f->code == 0 && note(f, sqlite3_step(statement));
}

// Runs the statement, and returns the first number of its result, or 0.
static int64_t run(struct file *f, sqlite3_stmt *statement)
{
    int64_t number = step(f, statement) ? sqlite3_column_int64(statement, 0) : 0;
    sqlite3_reset(statement);
    return number;
}

// The same for a text with at most one parameter.
static int64_t ask(struct file *f, const char *sql, int64_t parameter)
{
    sqlite3_stmt *statement = prepare(f, sql);
    if (sqlite3_bind_parameter_count(statement) > 0)
        sqlite3_bind_int64(statement, 1, parameter);
    int64_t number = run(f, statement);
    sqlite3_finalize(statement);
    return number;
}

// Returns whether the file has its tables.
static bool open_file(struct file *f, const char *path)
{
    note(f, sqlite3_open_v2(path, &f->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL));
    sqlite3_busy_timeout(f->db, BUSY_MS);
    // The log and its index stay, since a reader who may not write cannot make them.
    if (f->code == 0)
        sqlite3_file_control(f->db, "main", SQLITE_FCNTL_PERSIST_WAL, &(int){1});
    ask(f, "PRAGMA journal_size_limit = 0", 0);
    int64_t format = ask(f, "PRAGMA user_version", 0);
    if (format > FORMAT)
        f->code = error_set(f->err, -ENOTSUP, "a later release has written it");
    return format == FORMAT;
}

static int close_file(struct file *f, const char *path)
{
    while (f->db != NULL && sqlite3_next_stmt(f->db, NULL) != NULL)
        sqlite3_finalize(sqlite3_next_stmt(f->db, NULL));
    sqlite3_close(f->db);
    return f->code < 0 && f->code != -E2BIG ? error_wrap(f->err, f->code, "%s", path) : f->code;
}

// These columns come with the first task that has a value for them.
#define GPU_COLUMN "gpu_busy_permille"
#define ACCOUNT_COLUMN "account"

static bool has_column(struct file *f, const char *database, const char *name)
{
    AUTO_FREE char *sql = mem_printf(
        "SELECT 1 FROM pragma_table_info('ended', '%s') WHERE name = '%s'", database, name);
    return ask(f, sql, 0) != 0;
}

// A merge goes by the order of the columns, so that of the GPUs comes first.
static void add_columns(struct file *f, bool adds_account)
{
    if (!has_column(f, "main", GPU_COLUMN))
        ask(f, "ALTER TABLE main.ended ADD COLUMN " GPU_COLUMN " INT", 0);
    if (adds_account && !has_column(f, "main", ACCOUNT_COLUMN))
        ask(f, "ALTER TABLE main.ended ADD COLUMN " ACCOUNT_COLUMN " TEXT", 0);
}

// ---- adding ----

// Gives texts their ids, for rows that end at `last` or before.
struct interning {
    struct map known; // text -> its id
    int64_t last;
    sqlite3_stmt *find, *add, *renew;
};

static int64_t intern(struct file *f, struct interning *in, const char *text)
{
    int64_t id = (intptr_t)map_get(&in->known, text);
    if (id != 0)
        return id;
    sqlite3_bind_text(in->find, 1, text, -1, SQLITE_STATIC);
    id = step(f, in->find) ? sqlite3_column_int64(in->find, 0) : 0;
    bool is_stale = id != 0 && sqlite3_column_int64(in->find, 1) < in->last;
    sqlite3_reset(in->find);
    if (id == 0) {
        sqlite3_bind_text(in->add, 1, text, -1, SQLITE_STATIC);
        sqlite3_bind_int64(in->add, 2, in->last);
        run(f, in->add);
        id = sqlite3_last_insert_rowid(f->db);
    } else if (is_stale) {
        // An hour ahead, so that the next batches need not write it again.
        sqlite3_bind_int64(in->renew, 1, in->last + (int64_t)HOUR_MS);
        sqlite3_bind_int64(in->renew, 2, id);
        run(f, in->renew);
    }
    map_put(&in->known, text, (void *)(intptr_t)id);
    return id;
}

static void insert(struct file *f, const struct ended_task *tasks, size_t count)
{
    struct interning in = {.find = prepare(f, "SELECT id, last FROM texts WHERE text = ?"),
                           .add = prepare(f, "INSERT INTO texts(text, last) VALUES(?, ?)"),
                           .renew = prepare(f, "UPDATE texts SET last = ? WHERE id = ?")};
    sqlite3_stmt *revive = prepare(f, "DELETE FROM ended INDEXED BY lost WHERE outcome = 2 AND"
                                      " id = ? AND framework_id = ? AND agent_id = ? AND"
                                      " ended_ms >= ?");
    sqlite3_stmt *add = prepare(
        f, "INSERT OR IGNORE INTO ended(role, user, framework, framework_id, node, agent_id, state,"
           " reason, message, ended_ms, took_ms, outcome, cpus, mem, gpus, used_cpu_ms,"
           " used_mem_kib, id, name) VALUES(?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)");
    for (size_t i = 0; i < count; i++)
        in.last = tasks[i].ended_ms > in.last ? tasks[i].ended_ms : in.last;
    bool has_lost = ask(f, "SELECT 1 FROM ended INDEXED BY lost WHERE outcome = 2", 0);
    int64_t ids[ENDED_TEXT_COUNT] = {0};
    for (size_t i = 0; i < count && f->code == 0; i++) {
        const struct ended_task *t = &tasks[i];
        int at = 1;
        for (size_t k = 0; k < ENDED_ACCOUNT; k++) {
            if (i == 0 || t->texts[k] != tasks[i - 1].texts[k])
                ids[k] = intern(f, &in, t->texts[k]);
            sqlite3_bind_int64(add, at++, ids[k]);
        }
        const int64_t numbers[] = {t->ended_ms,    t->ended_ms - t->started_ms,
                                   t->outcome,     t->cpus,
                                   t->mem,         t->gpus,
                                   t->used_cpu_ms, t->used_mem_kib};
        for (size_t k = 0; k < ARRAY_COUNT(numbers); k++, at++)
            (void)(numbers[k] >= 0 ? sqlite3_bind_int64(add, at, numbers[k])
                                   : sqlite3_bind_null(add, at));
        sqlite3_bind_text(add, at++, t->id, -1, SQLITE_STATIC);
        sqlite3_bind_text(add, at, t->name, -1, SQLITE_STATIC);
        sqlite3_bind_text(revive, 1, t->id, -1, SQLITE_STATIC);
        sqlite3_bind_int64(revive, 2, ids[ENDED_FRAMEWORK_ID]);
        sqlite3_bind_int64(revive, 3, ids[ENDED_AGENT_ID]);
        sqlite3_bind_int64(revive, 4, t->started_ms);
        if (has_lost)
            run(f, revive);
        run(f, add);
        has_lost |= t->outcome == ENDED_LOST;
    }
    map_free(&in.known);
}

static void add_gpu_use(struct file *f, const struct ended_task *tasks, size_t count)
{
    sqlite3_stmt *set = NULL;
    for (size_t i = 0; i < count && f->code == 0; i++) {
        if (tasks[i].gpu_busy == 0)
            continue;
        if (set == NULL) {
            add_columns(f, false);
            set = prepare(f, "UPDATE ended SET gpu_busy_permille = ? WHERE ended_ms = ? AND id = ? "
                             "AND framework_id = (SELECT id FROM texts WHERE text = ?)");
        }
        sqlite3_bind_int(set, 1, tasks[i].gpu_busy - 1);
        sqlite3_bind_int64(set, 2, tasks[i].ended_ms);
        sqlite3_bind_text(set, 3, tasks[i].id, -1, SQLITE_STATIC);
        sqlite3_bind_text(set, 4, tasks[i].texts[ENDED_FRAMEWORK_ID], -1, SQLITE_STATIC);
        run(f, set);
    }
}

static void add_accounts(struct file *f, const struct ended_task *tasks, size_t count)
{
    sqlite3_stmt *set = NULL;
    for (size_t i = 0; i < count && f->code == 0; i++) {
        if (!ended_has_account(&tasks[i]))
            continue;
        if (set == NULL) {
            add_columns(f, true);
            set =
                prepare(f, "UPDATE ended SET " ACCOUNT_COLUMN " = ? WHERE ended_ms = ? AND id = ?");
        }
        sqlite3_bind_text(set, 1, tasks[i].texts[ENDED_ACCOUNT], -1, SQLITE_STATIC);
        sqlite3_bind_int64(set, 2, tasks[i].ended_ms);
        sqlite3_bind_text(set, 3, tasks[i].id, -1, SQLITE_STATIC);
        run(f, set);
    }
}

static uint64_t used_size(struct file *f)
{
    return (uint64_t)ask(f,
                         "SELECT (page_count - freelist_count) * page_size FROM pragma_page_count,"
                         " pragma_freelist_count, pragma_page_size",
                         0);
}

static void drop_unused_texts(struct file *f)
{
    ask(f, "DELETE FROM texts WHERE last < ifnull((SELECT min(ended_ms) FROM ended), ?)",
        INT64_MAX);
}

// Finding unused texts reads them all. So each pruning makes room for many batches.
static void prune(struct file *f, const struct ended_limits *limits, int64_t now_ms)
{
    int64_t cut = now_ms - limits->age_max_ms;
    if (ask(f, "SELECT min(ended_ms) < ? FROM ended", cut - limits->age_max_ms / 1000)) {
        ask(f, "DELETE FROM ended WHERE ended_ms < ?", cut);
        drop_unused_texts(f);
    }
    int64_t step_count = (int64_t)(limits->size_max / 4096); // about a fortieth of the rows
    for (int dropped = 1; dropped > 0 && used_size(f) > limits->size_max;) {
        ask(f,
            "DELETE FROM ended WHERE (ended_ms, id, framework_id) IN (SELECT ended_ms, id,"
            " framework_id FROM ended ORDER BY ended_ms LIMIT ?)",
            step_count + 1);
        dropped = sqlite3_changes(f->db);
        drop_unused_texts(f);
    }
}

// SQLite cannot empty the log while somebody reads an earlier state.
static void bound_log(struct file *f, const char *path, uint64_t size_max)
{
    AUTO_FREE char *log = mem_printf("%s-wal", path);
    struct stat info;
    if (f->code < 0 || stat(log, &info) < 0 || (uint64_t)info.st_size <= size_max)
        return;
    sqlite3_busy_timeout(f->db, 0);
    if (ask(f, "PRAGMA wal_checkpoint(TRUNCATE)", 0) != 0)
        f->code = error_set(f->err, -EAGAIN, "its log is full");
    sqlite3_busy_timeout(f->db, BUSY_MS);
}

int ended_add(const char *path, const struct ended_task *tasks, size_t count,
              const struct ended_limits *limits, int64_t now_ms, struct error *err)
{
    bool is_there = access(path, F_OK) == 0;
    if (!is_there && count == 0)
        return 0;
    // An existing file keeps the access rights that its owner gave it.
    struct file f = {.err = err, .code = is_there ? 0 : sqlite_file_keep_private(path, err)};
    if (f.code < 0)
        return f.code;
    if (!open_file(&f, path) && f.code == 0)
        note(&f, sqlite3_exec(f.db, schema, NULL, NULL, NULL));
    sqlite_file_spread_rights(path);
    bound_log(&f, path, limits->size_max / LOG_PART);
    ask(&f, "PRAGMA synchronous = FULL", 0);
    ask(&f, "PRAGMA temp_store = MEMORY", 0);
    ask(&f, "BEGIN IMMEDIATE", 0);
    insert(&f, tasks, count);
    add_gpu_use(&f, tasks, count);
    add_accounts(&f, tasks, count);
    prune(&f, limits, now_ms);
    ask(&f, "COMMIT", 0);
    return close_file(&f, path);
}

int ended_begin_term(const char *path, struct error *err)
{
    struct file f = {.err = err};
    if (access(path, F_OK) == 0 && open_file(&f, path)) {
        ask(&f, "CREATE TABLE IF NOT EXISTS terms(after_ms INTEGER PRIMARY KEY)", 0);
        ask(&f, "INSERT OR IGNORE INTO terms SELECT ifnull(max(ended_ms), 0) FROM ended", 0);
    }
    return close_file(&f, path);
}

// ---- backups ----

static int copy_pages(const char *path, const char *copy, struct error *err)
{
    struct file from = {.err = err}, to = {.err = err};
    if (!open_file(&from, path) && from.code == 0)
        from.code = error_set(err, -ENODATA, "it has no tasks");
    to.code = from.code < 0 ? from.code : sqlite_file_keep_private(copy, err);
    if (to.code == 0)
        note(&to, sqlite3_open_v2(copy, &to.db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL));
    ask(&to, "PRAGMA journal_mode = OFF", 0);
    ask(&to, "PRAGMA synchronous = OFF", 0);
    if (to.code == 0) {
        sqlite3_backup *backup = sqlite3_backup_init(to.db, "main", from.db, "main");
        int result = backup != NULL ? sqlite3_backup_step(backup, -1) : SQLITE_ERROR;
        sqlite3_backup_finish(backup);
        note(&to, result);
    }
    int r = from.code < 0 ? 0 : close_file(&to, copy);
    return close_file(&from, path) < 0 ? from.code : r;
}

// All copies have one name while they are made, so a crash leaves one behind at most.
int ended_copy(const char *path, int *ret_fd, struct error *err)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    AUTO_FREE char *copy = mem_printf("%s.copy", path);
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return error_set(err, -ENODATA, "There is no %s", path);
    pthread_mutex_lock(&lock);
    (void)unlink(copy);
    int r = copy_pages(path, copy, err);
    if (r == 0 && (*ret_fd = open(copy, O_RDONLY | O_CLOEXEC)) < 0)
        r = error_errno(err, -errno, "Cannot read %s", copy);
    (void)unlink(copy);
    pthread_mutex_unlock(&lock);
    return r;
}

#define NEW_ID(column) "(SELECT new FROM ids WHERE old = e." column ")"

int ended_merge(const char *path, const char *other, struct error *err)
{
    static const char
        merge[] =
            "BEGIN; INSERT INTO main.texts(text, last) SELECT text, last FROM other.texts WHERE "
            "true"
            " ON CONFLICT(text) DO UPDATE SET last = max(last, excluded.last);"
            "CREATE TEMP TABLE ids(old INTEGER PRIMARY KEY, new INT);"
            "INSERT INTO ids SELECT o.id, m.id FROM other.texts o JOIN main.texts m USING(text);"
            // clang-format off
        "INSERT OR IGNORE INTO main.ended SELECT ended_ms, id, " NEW_ID("framework_id") ", took_ms,"
        " outcome, cpus, mem, gpus, used_cpu_ms, used_mem_kib, " NEW_ID("role") "," NEW_ID("user") ","
        NEW_ID("framework") "," NEW_ID("node") "," NEW_ID("state") "," NEW_ID("agent_id") ","
        NEW_ID("reason") "," NEW_ID("message") ", name";
    // clang-format on
    struct file f = {.err = err};
    note(&f, sqlite3_open_v2(path, &f.db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL));
    sqlite3_stmt *attach = prepare(&f, "ATTACH ? AS other");
    sqlite3_bind_text(attach, 1, other, -1, SQLITE_STATIC);
    run(&f, attach);
    bool has_gpus = has_column(&f, "other", GPU_COLUMN);
    bool has_accounts = has_column(&f, "other", ACCOUNT_COLUMN);
    if (has_gpus)
        add_columns(&f, has_accounts);
    const char *gpus = has_column(&f, "main", GPU_COLUMN) ? ", NULL" : "";
    const char *accounts = has_column(&f, "main", ACCOUNT_COLUMN) ? ", NULL" : "";
    AUTO_FREE char *sql =
        mem_printf("%s%s%s FROM other.ended e; COMMIT", merge, has_gpus ? ", " GPU_COLUMN : gpus,
                   has_accounts ? ", " ACCOUNT_COLUMN : accounts);
    if (f.code == 0)
        note(&f, sqlite3_exec(f.db, sql, NULL, NULL, NULL));
    return close_file(&f, other);
}

// ---- sums ----

// The first columns of the query. One for each key follows.
enum { BUSY, ENDED_AT, TOOK, OUTCOME, CPUS, MEM, GPUS, USED_CPU, USED_MEM, ID, FRAMEWORK_ID, KEYS };

// What a key may be beside an `enum ended_text`.
enum { KEY_NAME = ENDED_TEXT_COUNT, KEY_DAY };

// Whether the table has the key's text, and not its id.
static bool is_text(int kind)
{
    return kind == KEY_NAME || kind == ENDED_ACCOUNT;
}

enum { CLOCKS_DIFFER_MS = 60 * 1000 }; // the end of a task is in its agent's time

enum { EDGE_TASKS = 200, TERMS_MAX = 50 }; // on each side of an edge; the newest terms

// A set of hashes, with open addressing. 0 marks a free slot.
struct hashes {
    uint64_t *slots;
    size_t count, capacity;
};

struct ended_summing {
    struct file file;
    const struct ended_query *query;
    int kinds[KEY_COUNT_MAX];
    size_t by_count;
    bool has_days;
    struct arena *arena;
    struct buf sql, key;
    struct map rows;    // the keys' texts -> Meseta__Usage__Report__Row
    struct map by_ids;  // the keys as the file has them -> the same
    struct hashes seen; // the tasks from memory
    int64_t seen_from;  // ms: the earliest end that the file may have of these, unless it is a loss
    struct hashes edges; // 1 + the ends of the tasks at edges
    char *name;          // of the task that is being added, if it gets its own rows; else NULL
    size_t named_count;  // such rows
    sqlite3_stmt *text_of;
    int64_t text_id; // of the row at which `text_of` stands; 0: none
};

static const char *find_text(struct ended_summing *s, int64_t id)
{
    if (id != s->text_id || id == 0) {
        sqlite3_reset(s->text_of);
        sqlite3_bind_int64(s->text_of, 1, id);
        s->text_id = step(&s->file, s->text_of) ? id : 0;
    }
    const char *text = s->text_id != 0 ? (const char *)sqlite3_column_text(s->text_of, 0) : NULL;
    return text != NULL ? text : "";
}

// ---- the tasks that are counted already ----

static uint64_t *find_slot(const struct hashes *set, uint64_t hash)
{
    size_t at = hash % set->capacity;
    while (set->slots[at] != 0 && set->slots[at] != hash)
        at = (at + 1) % set->capacity;
    return &set->slots[at];
}

// Returns whether the hash is new.
static bool add_hash(struct hashes *set, uint64_t hash)
{
    if (2 * set->count >= set->capacity) {
        struct hashes old = *set;
        set->capacity = 2 * old.capacity + 1023;
        set->slots = mem_calloc(set->capacity, sizeof(*set->slots));
        for (size_t i = 0; i < old.capacity; i++)
            if (old.slots[i] != 0)
                *find_slot(set, old.slots[i]) = old.slots[i];
        mem_free(old.slots);
    }
    uint64_t *slot = find_slot(set, hash);
    bool is_new = *slot == 0;
    set->count += is_new;
    *slot = hash;
    return is_new;
}

// The start tells a task from an earlier one with the same id.
static uint64_t hash_task(struct ended_summing *s, const char *framework_id, const char *id,
                          int64_t started_ms)
{
    buf_clear(&s->key);
    buf_putc(&s->key, '=');
    buf_append(&s->key, &started_ms, sizeof(started_ms));
    buf_append(&s->key, framework_id, strlen(framework_id) + 1);
    buf_puts(&s->key, id);
    uint64_t high = map_hash(s->key.data, s->key.size);
    return high << 32 | map_hash(s->key.data + 1, s->key.size - 1) | 1;
}

static bool is_seen(struct ended_summing *s, const struct ended_task *t, sqlite3_value **v)
{
    if (s->seen.count == 0 || (t->ended_ms < s->seen_from && t->outcome != ENDED_LOST))
        return false;
    const char *framework_id = find_text(s, sqlite3_value_int64(v[FRAMEWORK_ID]));
    const char *id = (const char *)sqlite3_value_text(v[ID]);
    return *find_slot(&s->seen, hash_task(s, framework_id, id != NULL ? id : "", t->started_ms)) !=
           0;
}

// ---- rows of the report ----

// A task's keys come from `keys` if it is in the file, and else from its texts.
static const char *key_text(struct ended_summing *s, size_t i, const struct ended_task *t,
                            sqlite3_value **keys)
{
    if (keys == NULL && s->kinds[i] == ENDED_ACCOUNT && !ended_has_account(t))
        return "";
    if (keys == NULL)
        return s->kinds[i] == KEY_NAME ? t->name : t->texts[s->kinds[i]];
    if (!is_text(s->kinds[i]))
        return find_text(s, sqlite3_value_int64(keys[i]));
    const char *name = (const char *)sqlite3_value_text(keys[i]);
    return name != NULL ? name : "";
}

static Meseta__Usage__Report__Row *get_row(struct ended_summing *s, const struct ended_task *t,
                                           sqlite3_value **keys, int64_t day)
{
    AUTO_BUF struct buf key = BUF_INIT;
    size_t starts[KEY_COUNT_MAX + 1] = {0};
    char date[16] = "";
    time_t time = (time_t)(day * (DAY_MS / 1000));
    if (s->has_days)
        strftime(date, sizeof(date), "%Y-%m-%d", gmtime_r(&time, &(struct tm){0}));
    for (size_t i = 0; i < s->by_count; i++) {
        buf_puts(&key, s->kinds[i] == KEY_DAY ? date : key_text(s, i, t, keys));
        starts[i + 1] = key.size;
    }
    for (size_t i = 0; i <= s->by_count; i++)
        buf_printf(&key, " %zu", starts[i]);
    if (s->name != NULL)
        buf_printf(&key, "/%s", s->name);
    Meseta__Usage__Report__Row *row = map_get(&s->rows, key.data);
    if (row != NULL)
        return row;
    row = arena_alloc(s->arena, sizeof(*row));
    meseta__usage__report__row__init(row);
    row->has_running = true;
    row->n_keys = s->by_count;
    row->keys = arena_calloc(s->arena, s->by_count + 1, sizeof(*row->keys));
    for (size_t i = 0; i < s->by_count; i++)
        row->keys[i] = arena_strndup(s->arena, key.data + starts[i], starts[i + 1] - starts[i]);
    if (s->name != NULL) {
        row->keys[row->n_keys++] = arena_strdup(s->arena, s->name);
        s->named_count++;
    }
    map_put(&s->rows, key.data, row);
    return row;
}

// For a task in the file, this needs no text but the name and the account.
static Meseta__Usage__Report__Row *find_row(struct ended_summing *s, const struct ended_task *t,
                                            sqlite3_value **keys, int64_t day)
{
    if (keys == NULL || s->name != NULL)
        return get_row(s, t, keys, day);
    // Each number takes five bytes, none of them NUL, and a text follows its size. So no two keys
    // give the same bytes.
    buf_clear(&s->key);
    buf_puts(&s->key, "=");
    for (size_t i = 0; i < s->by_count; i++) {
        const char *text = is_text(s->kinds[i]) ? key_text(s, i, t, keys) : "";
        uint64_t n = s->kinds[i] == KEY_DAY ? (uint64_t)day
                     : is_text(s->kinds[i]) ? strlen(text)
                                            : (uint64_t)sqlite3_value_int64(keys[i]);
        char bytes[6] = "";
        for (size_t k = 0; k < 5; k++)
            bytes[k] = (char)(n >> (7 * k) | 0x80);
        buf_puts(&s->key, bytes);
        buf_puts(&s->key, text);
    }
    Meseta__Usage__Report__Row *row = map_get_n(&s->by_ids, s->key.data, s->key.size);
    if (row == NULL) {
        row = get_row(s, t, keys, day);
        map_put(&s->by_ids, s->key.data, row);
    }
    return row;
}

// Adds so much of a task's time. Its measured use is spread evenly over its life.
static void add_time(Meseta__Usage__Report__Row *row, const struct ended_task *t, int64_t ms)
{
    double hours = (double)ms / HOUR_MS, took = (double)(t->ended_ms - t->started_ms);
    double cpu_hours = (double)t->cpus / 1000 * hours;
    row->cpu_hours += cpu_hours;
    row->gpu_hours += (double)t->gpus / 1000 * hours;
    row->mem_gb_hours += (double)t->mem / 1000 / 1024 * hours;
    row->peak_mem_mb = fmax(row->peak_mem_mb, (double)t->used_mem_kib / 1024);
    if (t->gpu_busy != 0) {
        row->has_used_gpu_hours = row->has_measured_gpu_hours = true;
        row->measured_gpu_hours += (double)t->gpus / 1000 * hours;
        row->used_gpu_hours += (double)t->gpus / 1000 * hours * (t->gpu_busy - 1) / 1000;
    }
    if (t->used_cpu_ms < 0)
        return;
    row->measured_cpu_hours += cpu_hours;
    row->used_cpu_hours += (double)t->used_cpu_ms * (took > 0 ? hours / took : 1 / HOUR_MS);
}

static void add_task(struct ended_summing *s, const struct ended_task *t, sqlite3_value **keys)
{
    const struct ended_query *q = s->query;
    if (t->started_ms >= q->until_ms || t->ended_ms < q->since_ms)
        return;
    int64_t from = t->started_ms > q->since_ms ? t->started_ms : q->since_ms;
    int64_t to = t->ended_ms < q->until_ms ? t->ended_ms : q->until_ms;
    for (; s->has_days && from / DAY_MS < (to - 1) / DAY_MS; from += DAY_MS - from % DAY_MS)
        add_time(find_row(s, t, keys, from / DAY_MS), t, DAY_MS - from % DAY_MS);
    Meseta__Usage__Report__Row *row = find_row(s, t, keys, from / DAY_MS);
    add_time(row, t, to - from);
    if (t->outcome == ENDED_NOT) {
        row->running++;
    } else if (t->ended_ms < q->until_ms) {
        row->tasks++;
        row->failed += t->outcome != ENDED_WELL;
    }
}

static void add_named_task(struct ended_summing *s, const struct ended_task *t,
                           sqlite3_value **keys, const char *framework_id, const char *id)
{
    s->name = mem_printf("%lld %s %s", (long long)t->ended_ms, framework_id, id != NULL ? id : "");
    add_task(s, t, keys);
    mem_free(TAKE_PTR(s->name));
}

static bool has_too_many_rows(const struct ended_summing *s)
{
    return s->rows.count - s->named_count > ENDED_ROWS_MAX;
}

void ended_summing_add(struct ended_summing *s, const struct ended_task *t)
{
    const struct ended_query *q = s->query;
    if (has_too_many_rows(s))
        return;
    if (q->role != NULL && strcmp(q->role, t->texts[ENDED_ROLE]) != 0)
        return;
    if (q->user != NULL && strcmp(q->user, t->texts[ENDED_USER]) != 0)
        return;
    if (!add_hash(&s->seen, hash_task(s, t->texts[ENDED_FRAMEWORK_ID], t->id, t->started_ms)))
        return;
    if (t->ended_ms - CLOCKS_DIFFER_MS < s->seen_from)
        s->seen_from = t->ended_ms - CLOCKS_DIFFER_MS;
    if (q->names_edges && t->outcome != ENDED_NOT && s->named_count < EDGE_TASKS)
        add_named_task(s, t, NULL, t->texts[ENDED_FRAMEWORK_ID], t->id);
    else
        add_task(s, t, NULL);
}

static void check_row_count(struct ended_summing *s)
{
    if (has_too_many_rows(s) && s->file.code == 0)
        s->file.code = error_set(s->file.err, -E2BIG,
                                 "The report has more than %d rows: choose a shorter period, or "
                                 "fewer things to group by",
                                 ENDED_ROWS_MAX);
}

// An SQL function, since that gets a task's columns at a fraction of the cost of a result row.
static void add_stored_task(sqlite3_context *context, int count, sqlite3_value **v)
{
    (void)count;
    struct ended_summing *s = sqlite3_user_data(context);
    int64_t end = sqlite3_value_int64(v[ENDED_AT]);
    bool is_measured = sqlite3_value_type(v[USED_CPU]) != SQLITE_NULL;
    const struct ended_task t = {
        .outcome = (enum ended_outcome)sqlite3_value_int(v[OUTCOME]),
        .started_ms = end - sqlite3_value_int64(v[TOOK]),
        .ended_ms = end,
        .cpus = sqlite3_value_int64(v[CPUS]),
        .mem = sqlite3_value_int64(v[MEM]),
        .gpus = sqlite3_value_int64(v[GPUS]),
        .used_cpu_ms = is_measured ? sqlite3_value_int64(v[USED_CPU]) : -1,
        .used_mem_kib = sqlite3_value_int64(v[USED_MEM]),
        .gpu_busy = (uint16_t)sqlite3_value_int(v[BUSY]),
    };
    if (is_seen(s, &t, v))
        return;
    if (s->edges.count > 0 && *find_slot(&s->edges, (uint64_t)end + 1) != 0)
        add_named_task(s, &t, v + KEYS, find_text(s, sqlite3_value_int64(v[FRAMEWORK_ID])),
                       (const char *)sqlite3_value_text(v[ID]));
    else
        add_task(s, &t, v + KEYS);
    check_row_count(s);
    if (s->file.code < 0)
        sqlite3_result_error(context, "", 0);
}

// ---- the query ----

// Appends the keys' columns. Only known words get into the SQL text.
static int put_keys(struct ended_summing *s, struct error *err)
{
    static const struct {
        const char *word;
        int kind;
    } choices[] = {{"role", ENDED_ROLE}, {"user", ENDED_USER},      {"framework", ENDED_FRAMEWORK},
                   {"name", KEY_NAME},   {"state", ENDED_STATE},    {"node", ENDED_NODE},
                   {"day", KEY_DAY},     {"account", ENDED_ACCOUNT}};
    const struct ended_query *q = s->query;
    for (size_t i = 0; i < q->by_count + (q->adds_owners ? 2 : 0); i++) {
        const char *word = i < q->by_count ? q->by[i] : i == q->by_count ? "user" : "role";
        size_t at = 0;
        while (at < ARRAY_COUNT(choices) && strcmp(word, choices[at].word) != 0)
            at++;
        if (at == ARRAY_COUNT(choices))
            return error_set(err, -EINVAL, "Cannot group by '%s', only by: " ENDED_BY_CHOICES,
                             word);
        s->kinds[s->by_count++] = choices[at].kind;
        s->has_days |= choices[at].kind == KEY_DAY;
        buf_printf(&s->sql, ", %s", choices[at].kind == KEY_DAY ? "0" : word);
    }
    return 0;
}

int ended_summing_new(const struct ended_query *query, struct arena *arena,
                      struct ended_summing **ret_summing, struct error *err)
{
    struct ended_summing *s = mem_alloc(sizeof(*s));
    *s = (struct ended_summing){.query = query, .arena = arena, .seen_from = INT64_MAX};
    buf_puts(&s->sql, "ended_ms, took_ms, outcome, cpus, mem, gpus,"
                      " used_cpu_ms, used_mem_kib, id, framework_id");
    int r = put_keys(s, err);
    if (r < 0) {
        ended_summing_free(s);
        return r;
    }
    buf_printf(&s->sql, ")) FROM source WHERE ended_ms >= ?1%s%s",
               query->role != NULL ? " AND role = (SELECT id FROM texts WHERE text = ?2)" : "",
               query->user != NULL ? " AND user = (SELECT id FROM texts WHERE text = ?3)" : "");
    *ret_summing = s;
    return 0;
}

void ended_summing_free(struct ended_summing *s)
{
    if (s == NULL)
        return;
    map_free(&s->rows);
    map_free(&s->by_ids);
    buf_free(&s->sql);
    buf_free(&s->key);
    mem_free(s->seen.slots);
    mem_free(s->edges.slots);
    mem_free(s);
}

static void add_edge(struct ended_summing *s, int64_t at_ms)
{
    sqlite3_stmt *ends = prepare(
        &s->file,
        "SELECT * FROM (SELECT ended_ms FROM ended WHERE ended_ms <= ?1 ORDER BY 1 DESC LIMIT ?2)"
        " UNION SELECT * FROM (SELECT ended_ms FROM ended WHERE ended_ms > ?1 ORDER BY 1 LIMIT "
        "?2)");
    sqlite3_bind_int64(ends, 1, at_ms);
    sqlite3_bind_int(ends, 2, EDGE_TASKS);
    while (step(&s->file, ends))
        add_hash(&s->edges, (uint64_t)sqlite3_column_int64(ends, 0) + 1);
}

static void find_edges(struct ended_summing *s)
{
    add_edge(s, 0);
    add_edge(s, INT64_MAX);
    if (ask(&s->file, "SELECT 1 FROM sqlite_master WHERE name = 'terms'", 0) == 0)
        return;
    sqlite3_stmt *terms = prepare(&s->file, "SELECT after_ms FROM terms ORDER BY 1 DESC");
    for (size_t i = 0; i < TERMS_MAX && step(&s->file, terms); i++)
        add_edge(s, sqlite3_column_int64(terms, 0));
}

static void scan(struct ended_summing *s, Meseta__Usage__Report *report)
{
    struct file *f = &s->file;
    note(f, sqlite3_create_function(f->db, "add_task", -1, SQLITE_UTF8, s, add_stored_task, NULL,
                                    NULL));
    ask(f, "BEGIN", 0);
    report->oldest = (double)ask(f, "SELECT min(ended_ms) FROM ended", 0) / 1000;
    report->has_oldest = report->oldest > 0;
    if (s->query->names_edges)
        find_edges(s);
    s->text_of = prepare(f, "SELECT text FROM texts WHERE id = ?");
    AUTO_FREE char *sql =
        mem_printf("WITH source AS (SELECT *%s FROM ended) SELECT count(add_task(%s, %s",
                   has_column(f, "main", ACCOUNT_COLUMN) ? "" : ", NULL AS " ACCOUNT_COLUMN,
                   has_column(f, "main", GPU_COLUMN) ? "gpu_busy_permille + 1" : "0", s->sql.data);
    sqlite3_stmt *all = prepare(f, sql);
    sqlite3_bind_int64(all, 1, s->query->since_ms);
    sqlite3_bind_text(all, 2, s->query->role, -1, SQLITE_STATIC);
    sqlite3_bind_text(all, 3, s->query->user, -1, SQLITE_STATIC);
    run(f, all);
}

int ended_summing_finish(struct ended_summing *s, const char *path, Meseta__Usage__Report *report,
                         struct error *err)
{
    s->file.err = err;
    check_row_count(s);
    bool is_missing = access(path, F_OK) != 0 && errno == ENOENT;
    if (s->file.code == 0 && !is_missing && open_file(&s->file, path))
        scan(s, report);
    report->rows = arena_calloc(s->arena, s->rows.count + 1, sizeof(*report->rows));
    MAP_FOREACH (&s->rows, entry)
        report->rows[report->n_rows++] = entry->value;
    return close_file(&s->file, path);
}

int ended_sum(const char *path, const struct ended_query *query, struct arena *arena,
              Meseta__Usage__Report *report, struct error *err)
{
    struct ended_summing *s = NULL;
    int r = ended_summing_new(query, arena, &s, err);
    if (r == 0)
        r = ended_summing_finish(s, path, report, err);
    ended_summing_free(s);
    return r;
}
