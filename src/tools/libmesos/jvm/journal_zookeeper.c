// SPDX-License-Identifier: Apache-2.0
//
// A log in ZooKeeper. The head is the znode's data, and each entry is a child named after its
// position. Every request reads the head first. A write is a multi-operation that requires the
// version that was read, which fences off a replaced writer.
//
//   head ──> START, APPEND, TRUNCATE: the multi ──> another version: head again
//     └────> READ: the entries ──> some are not there: head again, as they may have been truncated
//
// Truncated entries are deleted in the background. Sequential reads, as Aurora makes them, trigger
// read-ahead to save round trips. Entries never change, so the read-ahead cache answers without
// reading the head.

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "libmesos/jvm/journal.h"
#include "libmesos/jvm/zk_queue.h"

enum {
    READS_MAX = 64, // reads in flight
    REMOVALS_MAX = 256,
    AHEAD_MAX = 64,
    AHEAD_SIZE_MAX = 1024 * 1024, // read-ahead stops at this many bytes
};

struct zk_journal {
    struct journal journal; // the first member
    struct zk_queue queue;
    zoo_op_result_t results[2]; // of the multi that is under way
    struct Stat written;
    // For READ. ZooKeeper answers in request order.
    uint64_t next;     // the next position to request
    uint64_t answered; // the position of the next answer
    size_t reading;
    int read_rc;                     // the first error of this read
    struct journal_request *filling; // the next `ahead`; NULL without read-ahead
    size_t filling_size;
    uint64_t last;                 // the last position that was read
    pthread_mutex_t lock;          // guards what follows
    struct journal_request *ahead; // the read-ahead cache, `from` to `to`; may be NULL
    // For deleting truncated entries.
    uint64_t begin, kept; // as in the head, but this `kept` may be newer
    uint64_t removed;     // the next `kept`, once the pending deletes succeed
    size_t removing;
    bool has_removed;
};

static struct journal_request *first(const struct zk_queue *q)
{
    return CONTAINER_OF(LIST_ENTRY(q->futures.next, struct future, link), struct journal_request,
                        future);
}

static char *path_of(const struct zk_journal *j, uint64_t position)
{
    return mem_printf("%s/%020" PRIu64, j->queue.url.path, position);
}

// ---- deleting truncated entries ----

static void remove_some(struct zk_journal *j);

static void on_removed(int rc, const void *data)
{
    struct zk_journal *j = (struct zk_journal *)(uintptr_t)data;
    j->removing--;
    j->has_removed &= rc == ZOK || rc == ZNONODE;
    if (j->queue.is_closing || j->removing > 0 || !j->has_removed)
        return; // the next write tries again
    j->kept = j->removed;
    remove_some(j);
}

static void remove_some(struct zk_journal *j)
{
    if (j->removing > 0)
        return;
    j->has_removed = true;
    for (j->removed = j->kept; j->removed < j->begin && j->removing < REMOVALS_MAX; j->removed++) {
        AUTO_FREE char *path = path_of(j, j->removed);
        if (zoo_adelete(zk_handle(j->queue.zk), path, -1, on_removed, j) != ZOK)
            break;
        j->removing++;
    }
    zk_touch(j->queue.zk);
}

// ---- read-ahead ----

static void set_ahead(struct zk_journal *j, struct journal_request *ahead)
{
    pthread_mutex_lock(&j->lock);
    struct journal_request *former = j->ahead;
    j->ahead = ahead;
    pthread_mutex_unlock(&j->lock);
    if (former != NULL)
        future_release(&former->future);
}

// ---- writing ----

static void on_written(int rc, const void *data)
{
    struct zk_journal *j = (struct zk_journal *)(uintptr_t)data;
    struct zk_queue *q = &j->queue;
    if (!zk_queue_take(q, rc))
        return;
    if (rc == ZBADVERSION) {
        zk_queue_again(q);
    } else if (rc != ZOK) {
        zk_queue_fail(q, rc, "write to the log");
    } else {
        j->begin = first(q)->head.begin;
        if (first(q)->op == JOURNAL_TRUNCATE)
            set_ahead(j, NULL);
        zk_queue_finish(q, NULL);
        remove_some(j);
    }
}

static void write_change(struct zk_journal *j, struct journal_request *r, int32_t version)
{
    zoo_op_t ops[2];
    int count = 0;
    AUTO_BUF struct buf head = BUF_INIT;
    AUTO_FREE char *path = path_of(j, r->head.end);
    if (r->head.kept < j->kept)
        r->head.kept = j->kept;
    j->kept = r->head.kept;
    journal_put_head(&r->head, &head);
    zoo_set_op_init(&ops[count++], j->queue.url.path, head.data, (int)head.size, version,
                    &j->written);
    if (r->op == JOURNAL_APPEND) {
        zoo_create_op_init(&ops[count++], path, r->data.data, (int)r->data.size,
                           zk_acl(j->queue.zk), 0, NULL, 0);
    }
    if (r->op != JOURNAL_START)
        r->written = r->head.end;
    zk_queue_asked(&j->queue,
                   zoo_amulti(zk_handle(j->queue.zk), count, ops, j->results, on_written, j));
}

// ---- reading ----

static void on_entry(int rc, const char *value, int size, const struct Stat *stat,
                     const void *data);

static void ask_for_entries(struct zk_journal *j)
{
    struct zk_queue *q = &j->queue;
    if (j->filling != NULL && j->filling_size > AHEAD_SIZE_MAX && j->next > first(q)->to)
        j->filling->to = j->next - 1;
    uint64_t to = j->filling != NULL ? j->filling->to : first(q)->to;
    while (j->read_rc == ZOK && j->next <= to && j->reading < READS_MAX) {
        AUTO_FREE char *path = path_of(j, j->next);
        j->read_rc = zoo_aget(zk_handle(q->zk), path, 0, on_entry, j);
        if (j->read_rc == ZOK) {
            j->next++;
            j->reading++;
        }
    }
    if (j->reading > 0 || j->read_rc != ZOK)
        zk_queue_asked(q, j->reading > 0 ? ZOK : j->read_rc);
}

// Answers from the read-ahead cache, or returns false. Any thread may call it.
static bool answer_from_ahead(struct zk_journal *j, struct journal_request *r)
{
    pthread_mutex_lock(&j->lock);
    const struct journal_request *ahead = j->ahead;
    bool is_there =
        ahead != NULL && r->from == r->to && r->from >= ahead->from && r->from <= ahead->to;
    for (size_t i = 0; is_there && i < ahead->count; i++) {
        const struct journal_entry *entry = &ahead->entries[i];
        if (entry->position == r->from)
            buf_append(&journal_add_entry(r, r->from)->data, entry->data.data, entry->data.size);
    }
    pthread_mutex_unlock(&j->lock);
    return is_there;
}

static void drop_filling(struct zk_journal *j)
{
    if (j->filling != NULL)
        future_release(&j->filling->future);
    j->filling = NULL;
}

static void finish_read(struct zk_journal *j)
{
    struct journal_request *r = first(&j->queue);
    j->last = r->to;
    if (j->filling != NULL) {
        j->last = j->filling->to;
        set_ahead(j, TAKE_PTR(j->filling));
        answer_from_ahead(j, r);
    }
    zk_queue_finish(&j->queue, NULL);
}

static void on_entry(int rc, const char *value, int size, const struct Stat *, const void *data)
{
    struct zk_journal *j = (struct zk_journal *)(uintptr_t)data;
    struct zk_queue *q = &j->queue;
    j->reading--;
    if (q->is_closing)
        return;
    struct journal_request *r = first(q);
    uint64_t position = j->answered++;
    if (rc == ZOK) {
        struct journal_request *to = j->filling != NULL ? j->filling : r;
        buf_append(&journal_add_entry(to, position)->data, value, size > 0 ? (size_t)size : 0);
        j->filling_size += size > 0 ? (size_t)size : 0;
    } else if (rc == ZNONODE)
        r->has_gaps = true;
    else if (j->read_rc == ZOK)
        j->read_rc = rc;
    ask_for_entries(j);
    if (j->reading > 0 || !zk_queue_take(q, j->read_rc))
        return;
    if (j->read_rc != ZOK)
        zk_queue_fail(q, j->read_rc, "read the log");
    else if (r->has_gaps)
        zk_queue_again(q);
    else
        finish_read(j);
}

static void read_entries(struct zk_journal *j, struct journal_request *r)
{
    while (r->count > 0) // left from an attempt that lost its connection
        buf_free(&r->entries[--r->count].data);
    drop_filling(j);
    if (r->from == r->to && r->from == j->last + 1) {
        j->filling = journal_request_new(JOURNAL_READ);
        j->filling->from = r->from;
        j->filling->to = r->head.end - r->from < AHEAD_MAX ? r->head.end : r->from + AHEAD_MAX - 1;
        j->filling_size = 0;
    }
    j->next = j->answered = r->from;
    j->read_rc = ZOK;
    ask_for_entries(j);
}

// ---- the head ----

static void take_head(struct zk_journal *j, int rc, int32_t version)
{
    struct zk_queue *q = &j->queue;
    struct journal_request *r = first(q);
    bool is_own = memcmp(r->head.writer.bytes, r->writer.bytes, UUID_SIZE) == 0;
    bool is_written = r->op == JOURNAL_START || (r->written != 0 && r->head.end >= r->written);
    if (r->op <= JOURNAL_TRUNCATE && is_own && is_written) {
        zk_queue_finish(q, NULL); // our write succeeded, but its response was lost
        return;
    }
    struct error why = {0};
    int result = journal_advance(r, &r->head, &why);
    if (result < 0 || r->op == JOURNAL_LOOK)
        zk_queue_finish(q, result < 0 ? &why : NULL);
    else if (r->op == JOURNAL_READ && r->has_gaps)
        finish_read(j);
    else if (r->op == JOURNAL_READ)
        read_entries(j, r);
    else if (rc == ZNONODE)
        zk_queue_make_path(q, "make the log's znode");
    else
        write_change(j, r, version);
}

static void on_head(int rc, const char *value, int size, const struct Stat *stat, const void *data)
{
    struct zk_journal *j = (struct zk_journal *)(uintptr_t)data;
    struct zk_queue *q = &j->queue;
    if (!zk_queue_take(q, rc))
        return;
    if (rc != ZOK && rc != ZNONODE) {
        zk_queue_fail(q, rc, "read the log's head");
        return;
    }
    struct buf text = {.data = (char *)(uintptr_t)value, .size = size > 0 ? (size_t)size : 0};
    struct journal_request *r = first(q);
    r->head = (struct journal_head){0}; // an empty log
    if (rc == ZOK && text.size > 0 && !journal_read_head(&text, &r->head)) {
        struct error why;
        error_set(&why, -EBADMSG, "The znode %s has something else than a log", q->url.path);
        zk_queue_finish(q, &why);
        return;
    }
    take_head(j, rc, rc == ZOK ? stat->version : 0);
}

static void ignore_sync(int rc, const char *value, const void *data)
{
    (void)rc;
    (void)value;
    (void)data;
}

static void begin(struct zk_queue *q, struct future *)
{
    struct zk_journal *j = CONTAINER_OF(q, struct zk_journal, queue);
    // Sync first, because our server may lag behind the leader.
    int rc = zoo_async(zk_handle(q->zk), q->url.path, ignore_sync, NULL);
    if (rc == ZOK)
        rc = zoo_aget(zk_handle(q->zk), q->url.path, 0, on_head, j);
    zk_queue_asked(q, rc);
}

// ---- any thread ----

static void ask(struct journal *journal, struct future *f)
{
    struct zk_journal *j = CONTAINER_OF(journal, struct zk_journal, journal);
    struct journal_request *r = CONTAINER_OF(f, struct journal_request, future);
    if (r->op == JOURNAL_READ && answer_from_ahead(j, r)) {
        future_finish(f, NULL);
        return;
    }
    if (r->data.size > ZK_QUEUE_DATA_MAX) {
        struct error why;
        error_set(&why, -EFBIG, "An entry of %zu bytes is more than ZooKeeper takes (1 MB)",
                  r->data.size);
        future_finish(f, &why);
        return;
    }
    zk_queue_ask(&j->queue, f);
}

static void close_journal(struct journal *journal)
{
    zk_queue_close(&CONTAINER_OF(journal, struct zk_journal, journal)->queue);
}

static void free_journal(struct zk_queue *q)
{
    struct zk_journal *j = CONTAINER_OF(q, struct zk_journal, queue);
    drop_filling(j);
    set_ahead(j, NULL);
    pthread_mutex_destroy(&j->lock);
    mem_free(j);
}

int journal_zookeeper_open(const char *servers, const char *path, const char *credentials,
                           int64_t session_timeout_ns, struct journal **ret_journal,
                           struct error *err)
{
    struct zk_journal *j = mem_zalloc(sizeof(*j));
    j->journal = (struct journal){.ask = ask, .close = close_journal};
    j->queue.begin = begin;
    j->queue.free = free_journal;
    pthread_mutex_init(&j->lock, NULL);
    int r = zk_queue_open(&j->queue, servers, path, credentials, session_timeout_ns, err);
    if (r < 0)
        mem_free(j);
    else
        *ret_journal = &j->journal;
    return r;
}
