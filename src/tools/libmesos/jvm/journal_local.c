// SPDX-License-Identifier: Apache-2.0
//
// A log in a local file, under the keys "log/head" and "log/<position>". Requests run synchronously
// in the calling thread.

#include <errno.h>
#include <inttypes.h>

#include "base/mem.h"
#include "libmesos/jvm/journal.h"
#include "libmesos/jvm/local.h"

#define HEAD_KEY "log/head"

struct local_journal {
    struct journal journal; // the first member
    struct local *local;
};

static char *key_of(uint64_t position)
{
    return mem_printf("log/%020" PRIu64, position);
}

static int read_head(struct local *l, struct journal_head *head, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    int r = local_read(l, HEAD_KEY, &text, err);
    if (r == 0 && !journal_read_head(&text, head))
        return error_set(err, -EBADMSG, "The log at %s is damaged", l->path);
    return r < 0 ? r : 0;
}

static int read_entries(struct local *l, struct journal_request *r, struct error *err)
{
    for (uint64_t at = r->from; at <= r->to; at++) {
        AUTO_FREE char *key = key_of(at);
        AUTO_BUF struct buf data = BUF_INIT;
        int found = local_read(l, key, &data, err);
        if (found < 0)
            return found;
        if (found != STORE_ABSENT) {
            journal_add_entry(r, at)->data = data;
            data = BUF_INIT;
        }
    }
    return 0;
}

// Writes the head and a new entry, and removes truncated entries, in one transaction.
static int write_change(struct local *l, struct journal_request *r, struct journal_head *head,
                        struct error *err)
{
    size_t removed = (size_t)(head->begin - head->kept);
    struct store_item *items = mem_calloc(removed + 2, sizeof(*items));
    size_t count = 0;
    for (; head->kept < head->begin; head->kept++)
        items[count++].key = key_of(head->kept);
    if (r->op == JOURNAL_APPEND) {
        items[count++] = (struct store_item){
            .key = key_of(head->end), .value = r->data.data, .size = r->data.size};
    }
    AUTO_BUF struct buf text = BUF_INIT;
    journal_put_head(head, &text);
    items[count] = (struct store_item){.key = HEAD_KEY, .value = text.data, .size = text.size};
    int written = local_write(l, items, count + 1, err);
    for (size_t i = 0; i < count; i++)
        mem_free((void *)items[i].key);
    mem_free(items);
    return written;
}

static int run(struct local *l, struct journal_request *r, struct error *err)
{
    struct journal_head *head = &r->head;
    int result = read_head(l, head, err);
    if (result == 0)
        result = journal_advance(r, head, err);
    if (result < 0 || r->op == JOURNAL_LOOK)
        return result;
    return r->op == JOURNAL_READ ? read_entries(l, r, err) : write_change(l, r, head, err);
}

static void ask(struct journal *journal, struct future *f)
{
    struct local *l = CONTAINER_OF(journal, struct local_journal, journal)->local;
    struct error why = {0};
    pthread_mutex_lock(&l->lock);
    int r = run(l, CONTAINER_OF(f, struct journal_request, future), &why);
    pthread_mutex_unlock(&l->lock);
    future_finish(f, r < 0 ? &why : NULL);
}

static void close_journal(struct journal *journal)
{
    struct local_journal *j = CONTAINER_OF(journal, struct local_journal, journal);
    local_close(j->local);
    mem_free(j);
}

int journal_local_open(const char *path, struct journal **ret_journal, struct error *err)
{
    struct local *local;
    int r = local_open(path, &local, err);
    if (r < 0)
        return r;
    struct local_journal *j = mem_zalloc(sizeof(*j));
    j->journal = (struct journal){.ask = ask, .close = close_journal};
    j->local = local;
    *ret_journal = &j->journal;
    return 0;
}
