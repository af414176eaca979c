// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/journal.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "libmesos/jvm/raw.h"

enum { HEAD_WRITER = 1, HEAD_BEGIN = 2, HEAD_END = 3, HEAD_KEPT = 4 };

bool journal_read_head(const struct buf *text, struct journal_head *head)
{
    const void *writer;
    size_t size;
    if (!raw_get(text, HEAD_WRITER, &writer, &size) || size != UUID_SIZE ||
        !raw_get_number(text, HEAD_BEGIN, &head->begin) ||
        !raw_get_number(text, HEAD_END, &head->end) ||
        !raw_get_number(text, HEAD_KEPT, &head->kept))
        return false;
    memcpy(head->writer.bytes, writer, UUID_SIZE);
    return true;
}

void journal_put_head(const struct journal_head *head, struct buf *out)
{
    raw_put(out, HEAD_WRITER, head->writer.bytes, UUID_SIZE);
    raw_put_number(out, HEAD_BEGIN, head->begin);
    raw_put_number(out, HEAD_END, head->end);
    raw_put_number(out, HEAD_KEPT, head->kept);
}

static void free_request(struct future *f)
{
    struct journal_request *r = CONTAINER_OF(f, struct journal_request, future);
    for (size_t i = 0; i < r->count; i++)
        buf_free(&r->entries[i].data);
    mem_free(r->entries);
    buf_free(&r->data);
    mem_free(r);
}

struct journal_request *journal_request_new(enum journal_op op)
{
    struct journal_request *r = mem_zalloc(sizeof(*r));
    future_init(&r->future, free_request);
    r->op = op;
    return r;
}

struct journal_entry *journal_add_entry(struct journal_request *r, uint64_t position)
{
    r->entries = mem_realloc_array(r->entries, r->count + 1, sizeof(*r->entries));
    r->entries[r->count] = (struct journal_entry){.position = position};
    return &r->entries[r->count++];
}

static int check_range(const struct journal_request *r, const struct journal_head *head,
                       struct error *err)
{
    const char *why = r->to < r->from         ? "to < from"
                      : r->from < head->begin ? "truncated position"
                      : head->end < r->to     ? "past end of log"
                                              : NULL;
    return why == NULL ? 0 : error_set(err, -EINVAL, "Bad read range (%s)", why);
}

int journal_advance(const struct journal_request *r, struct journal_head *head, struct error *err)
{
    if (r->op == JOURNAL_LOOK)
        return 0;
    if (r->op == JOURNAL_READ)
        return check_range(r, head, err);
    if (r->op == JOURNAL_START) {
        head->writer = r->writer;
        return 0;
    }
    if (memcmp(head->writer.bytes, r->writer.bytes, UUID_SIZE) != 0)
        return error_set(err, -ESTALE, "Exclusive write promise lost");
    if (r->op == JOURNAL_TRUNCATE && r->to > head->end + 1)
        return error_set(err, -EINVAL, "Bad truncation (past end of log)");
    head->end++;
    if (r->op == JOURNAL_TRUNCATE && r->to > head->begin)
        head->begin = r->to;
    return 0;
}
