// SPDX-License-Identifier: Apache-2.0
//
// The table `ended` is ordered by the time of the end. So a report reads one range of it, and old
// rows go from its start. Apart from id and name, its columns are small integers.

#include "store/ended.h"

#include <errno.h>
#include <math.h>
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
        for (size_t k = 0; k < ENDED_TEXT_COUNT; k++) {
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
    ask(&f, "PRAGMA synchronous = NORMAL", 0);
    ask(&f, "PRAGMA temp_store = MEMORY", 0);
    ask(&f, "BEGIN IMMEDIATE", 0);
    insert(&f, tasks, count);
    prune(&f, limits, now_ms);
    ask(&f, "COMMIT", 0);
    return close_file(&f, path);
}

// ---- sums ----

// The first columns of the query. One for each key follows.
enum { ENDED_AT, TOOK, OUTCOME, CPUS, MEM, GPUS, USED_CPU, USED_MEM, KEYS };

struct summing {
    struct file file;
    const struct ended_query *query;
    enum { KEY_TEXT, KEY_NAME, KEY_DAY } kinds[KEY_COUNT_MAX];
    size_t by_count;
    bool has_days;
    struct arena *arena;
    sqlite3_stmt *text_of;
    struct buf key;
    struct map rows; // key -> Meseta__Usage__Report__Row
};

static char *key_text(struct summing *s, size_t i, sqlite3_value *value, int64_t day)
{
    char date[16] = "";
    const char *text = date;
    time_t time = (time_t)(day * (DAY_MS / 1000));
    if (s->kinds[i] == KEY_DAY) {
        strftime(date, sizeof(date), "%Y-%m-%d", gmtime_r(&time, &(struct tm){0}));
    } else if (s->kinds[i] == KEY_NAME) {
        text = (const char *)sqlite3_value_text(value);
    } else {
        sqlite3_reset(s->text_of);
        sqlite3_bind_value(s->text_of, 1, value);
        if (step(&s->file, s->text_of))
            text = (const char *)sqlite3_column_text(s->text_of, 0);
    }
    return arena_strdup(s->arena, text != NULL ? text : "");
}

static Meseta__Usage__Report__Row *find_row(struct summing *s, sqlite3_value **keys, int64_t day)
{
    // Each number takes five bytes, none of them NUL. The only text is the name, so no two keys
    // give the same bytes.
    buf_clear(&s->key);
    buf_puts(&s->key, "=");
    for (size_t i = 0; i < s->by_count; i++) {
        const unsigned char *name = s->kinds[i] == KEY_NAME ? sqlite3_value_text(keys[i]) : NULL;
        uint64_t n = (uint64_t)(s->kinds[i] == KEY_TEXT ? sqlite3_value_int64(keys[i]) : day);
        char bytes[6] = "";
        for (size_t k = 0; k < 5; k++)
            bytes[k] = (char)(n >> (7 * k) | 0x80);
        buf_puts(&s->key, name != NULL ? (const char *)name : bytes);
    }
    Meseta__Usage__Report__Row *row = map_get_n(&s->rows, s->key.data, s->key.size);
    if (row != NULL)
        return row;
    row = arena_alloc(s->arena, sizeof(*row));
    meseta__usage__report__row__init(row);
    row->keys = arena_calloc(s->arena, s->by_count + 1, sizeof(*row->keys));
    for (; row->n_keys < s->by_count; row->n_keys++)
        row->keys[row->n_keys] = key_text(s, row->n_keys, keys[row->n_keys], day);
    map_put(&s->rows, s->key.data, row);
    return row;
}

// Adds the part of a task from `from` to `to`. Its measured use is spread evenly over its life.
static void add_part(struct summing *s, sqlite3_value **v, int64_t from, int64_t to, bool is_end)
{
    Meseta__Usage__Report__Row *row = find_row(s, v + KEYS, from / DAY_MS);
    double hours = (double)(to - from) / HOUR_MS, took = sqlite3_value_double(v[TOOK]);
    double cpu_hours = sqlite3_value_double(v[CPUS]) / 1000 * hours;
    row->tasks += is_end;
    row->failed += is_end && sqlite3_value_int(v[OUTCOME]) != ENDED_WELL;
    row->cpu_hours += cpu_hours;
    row->gpu_hours += sqlite3_value_double(v[GPUS]) / 1000 * hours;
    row->mem_gb_hours += sqlite3_value_double(v[MEM]) / 1000 / 1024 * hours;
    row->peak_mem_mb = fmax(row->peak_mem_mb, sqlite3_value_double(v[USED_MEM]) / 1024);
    if (sqlite3_value_type(v[USED_CPU]) == SQLITE_NULL)
        return;
    row->measured_cpu_hours += cpu_hours;
    row->used_cpu_hours +=
        sqlite3_value_double(v[USED_CPU]) * (took > 0 ? hours / took : 1 / HOUR_MS);
}

// An SQL function, since that gets a task's columns at a fraction of the cost of a result row.
static void add_task(sqlite3_context *context, int count, sqlite3_value **v)
{
    (void)count;
    struct summing *s = sqlite3_user_data(context);
    const struct ended_query *q = s->query;
    int64_t end = sqlite3_value_int64(v[ENDED_AT]), from = end - sqlite3_value_int64(v[TOOK]);
    if (from >= q->until_ms)
        return;
    int64_t to = end < q->until_ms ? end : q->until_ms;
    from = from > q->since_ms ? from : q->since_ms;
    for (; s->has_days && from / DAY_MS < (to - 1) / DAY_MS; from += DAY_MS - from % DAY_MS)
        add_part(s, v, from, from + DAY_MS - from % DAY_MS, false);
    add_part(s, v, from, to, end < q->until_ms);
    if (s->rows.count > ENDED_ROWS_MAX && s->file.code == 0)
        s->file.code = error_set(s->file.err, -E2BIG,
                                 "The report has more than %d rows: choose a shorter period, or "
                                 "fewer things to group by",
                                 ENDED_ROWS_MAX);
    if (s->file.code < 0)
        sqlite3_result_error(context, "", 0);
}

// Appends the keys' columns. Only known words get into the SQL text.
static int put_keys(struct summing *s, struct buf *sql, struct error *err)
{
    const struct ended_query *q = s->query;
    for (size_t i = 0; i < q->by_count + (q->adds_owners ? 2 : 0); i++) {
        const char *word = i < q->by_count ? q->by[i] : i == q->by_count ? "user" : "role";
        AUTO_FREE char *spaced = mem_printf(" %s ", word);
        if (strchr(word, ' ') != NULL || strstr(" " ENDED_BY_CHOICES " ", spaced) == NULL)
            return error_set(err, -EINVAL, "Cannot group by '%s', only by: " ENDED_BY_CHOICES,
                             word);
        bool is_day = strcmp(word, "day") == 0;
        s->kinds[s->by_count++] = is_day                      ? KEY_DAY
                                  : strcmp(word, "name") == 0 ? KEY_NAME
                                                              : KEY_TEXT;
        s->has_days |= is_day;
        buf_printf(sql, ", %s", is_day ? "0" : word);
    }
    return 0;
}

static void scan(struct summing *s, const char *sql, Meseta__Usage__Report *report)
{
    struct file *f = &s->file;
    note(f, sqlite3_create_function(f->db, "add_task", -1, SQLITE_UTF8, s, add_task, NULL, NULL));
    ask(f, "BEGIN", 0);
    report->oldest = (double)ask(f, "SELECT min(ended_ms) FROM ended", 0) / 1000;
    report->has_oldest = report->oldest > 0;
    s->text_of = prepare(f, "SELECT text FROM texts WHERE id = ?");
    sqlite3_stmt *all = prepare(f, sql);
    sqlite3_bind_int64(all, 1, s->query->since_ms);
    sqlite3_bind_text(all, 2, s->query->role, -1, SQLITE_STATIC);
    sqlite3_bind_text(all, 3, s->query->user, -1, SQLITE_STATIC);
    run(f, all);
}

int ended_sum(const char *path, const struct ended_query *query, struct arena *arena,
              Meseta__Usage__Report *report, struct error *err)
{
    struct summing s = {.file.err = err, .query = query, .arena = arena};
    AUTO_BUF struct buf sql = BUF_INIT;
    buf_puts(&sql, "SELECT count(add_task(ended_ms, took_ms, outcome, cpus, mem, gpus,"
                   " used_cpu_ms, used_mem_kib");
    int r = put_keys(&s, &sql, err);
    if (r < 0 || (access(path, F_OK) != 0 && errno == ENOENT))
        return r;
    buf_printf(&sql, ")) FROM ended WHERE ended_ms >= ?1%s%s",
               query->role != NULL ? " AND role = (SELECT id FROM texts WHERE text = ?2)" : "",
               query->user != NULL ? " AND user = (SELECT id FROM texts WHERE text = ?3)" : "");
    if (open_file(&s.file, path))
        scan(&s, sql.data, report);
    report->rows = arena_calloc(arena, s.rows.count + 1, sizeof(*report->rows));
    MAP_FOREACH (&s.rows, entry)
        report->rows[report->n_rows++] = entry->value;
    map_free(&s.rows);
    buf_free(&s.key);
    return close_file(&s.file, path);
}
