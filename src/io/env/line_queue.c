// SPDX-License-Identifier: Apache-2.0
//
// Callers fill one of two buffers while the thread writes the other. The lock is never held during
// a write or an allocation.

#include "env/line_queue.h"

#include <stdatomic.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "env/thread.h"

enum { STALL_MS = 3000, FLUSH_MS = 10000 };

struct record_head {
    uint32_t size;
    uint32_t kind;
};

// What the thread takes over at once.
struct batch {
    char *records; // a struct record_head before each line
    size_t size;
    unsigned dropped[LINE_QUEUE_KINDS]; // lines after the last record
    bool is_full;
    bool opens, closes;
};

struct line_queue {
    const struct line_queue_ops *ops;
    void *ctx;
    size_t capacity;
    pthread_t thread;
    pthread_mutex_t lock; // guards `filling`
    pthread_cond_t is_asked;
    struct batch filling;
    char *spare; // the thread's buffer
    // For line_queue_flush, which takes no lock.
    atomic_uint asked, done; // requests
    atomic_uint steps;       // grows with each line that is written
    atomic_uint stalled_at;  // `steps` when a flush last gave up
};

static void write_batch(struct line_queue *q, const struct batch *batch)
{
    if (batch->opens && q->ops->open != NULL)
        q->ops->open(q->ctx);
    for (size_t at = 0; at < batch->size;) {
        struct record_head head;
        memcpy(&head, batch->records + at, sizeof(head));
        q->ops->write(q->ctx, head.kind, batch->records + at + sizeof(head), head.size);
        at += sizeof(head) + head.size;
        q->steps++;
    }
    if (batch->is_full)
        q->ops->on_dropped(q->ctx, batch->dropped);
    if (batch->closes && q->ops->close != NULL)
        q->ops->close(q->ctx);
    q->steps++;
}

static int kept_fd = STDERR_FILENO;

void line_queue_keep_fd(int fd)
{
    kept_fd = fd;
}

static void *run(void *ctx)
{
    struct line_queue *q = ctx;
    if (close_range((unsigned)kept_fd + 1, ~0U, CLOSE_RANGE_UNSHARE) == 0)
        for (int fd = STDERR_FILENO + 1; fd < kept_fd; fd++)
            close(fd);
    for (bool is_closed = false; !is_closed;) {
        pthread_mutex_lock(&q->lock);
        while (q->asked == q->done)
            pthread_cond_wait(&q->is_asked, &q->lock);
        const struct batch batch = q->filling;
        unsigned asked = q->asked;
        q->filling = (struct batch){.records = q->spare};
        q->spare = batch.records;
        pthread_mutex_unlock(&q->lock);
        write_batch(q, &batch);
        is_closed = batch.closes;
        q->done = asked;
    }
    return NULL;
}

static void queue_free(struct line_queue *q)
{
    pthread_cond_destroy(&q->is_asked);
    pthread_mutex_destroy(&q->lock);
    mem_free(q->filling.records);
    mem_free(q->spare);
    mem_free(q);
}

struct line_queue *line_queue_new(const struct line_queue_ops *ops, void *ctx, size_t capacity)
{
    struct line_queue *q = mem_zalloc(sizeof(*q));
    q->ops = ops;
    q->ctx = ctx;
    q->capacity = capacity;
    q->filling = (struct batch){.records = mem_alloc(capacity), .opens = true};
    q->spare = mem_alloc(capacity);
    q->asked = 1;
    q->steps = 1;
    CHECK(pthread_mutex_init(&q->lock, NULL) == 0 && pthread_cond_init(&q->is_asked, NULL) == 0);
    if (env_thread_new(&q->thread, run, q) != 0) {
        queue_free(q);
        return NULL;
    }
    (void)pthread_setname_np(q->thread, "log");
    return q;
}

// Call it with the lock held; it unlocks.
static void ask(struct line_queue *q)
{
    q->asked++;
    pthread_mutex_unlock(&q->lock);
    pthread_cond_signal(&q->is_asked);
}

void line_queue_add(struct line_queue *q, unsigned kind, const char *line, size_t size)
{
    const struct record_head head = {.size = (uint32_t)size, .kind = kind};
    struct batch *batch = &q->filling;
    pthread_mutex_lock(&q->lock);
    // A full batch takes no shorter line either, so that the gap is in one place.
    batch->is_full |= sizeof(head) + size > q->capacity - batch->size;
    if (batch->is_full) {
        batch->dropped[kind]++;
    } else {
        memcpy(batch->records + batch->size, &head, sizeof(head));
        memcpy(batch->records + batch->size + sizeof(head), line, size);
        batch->size += sizeof(head) + size;
    }
    ask(q);
}

void line_queue_reopen(struct line_queue *q)
{
    pthread_mutex_lock(&q->lock);
    q->filling.opens = true;
    ask(q);
}

bool line_queue_flush(struct line_queue *q)
{
    if (q == NULL)
        return true;
    unsigned asked = q->asked, steps = q->steps;
    for (int waited = 0, stalled = 0; (int)(asked - q->done) > 0; waited++, stalled++) {
        if (steps != q->steps) {
            steps = q->steps;
            stalled = 0;
        }
        if (stalled == STALL_MS || waited == FLUSH_MS || steps == q->stalled_at) {
            q->stalled_at = steps;
            return false;
        }
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
    }
    return true;
}

bool line_queue_end(struct line_queue *q)
{
    if (q == NULL)
        return true;
    pthread_mutex_lock(&q->lock);
    q->filling.closes = true;
    ask(q);
    if (!line_queue_flush(q)) {
        pthread_detach(q->thread);
        return false;
    }
    pthread_join(q->thread, NULL);
    queue_free(q);
    return true;
}
