// SPDX-License-Identifier: Apache-2.0

#include "masterd/views/page.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "masterd/views/answers.h"

enum { CLOCK_EVERY = 64 }; // rows that are passed or freed between two looks at the clock

struct row {
    struct tree_node node;
    struct page_key key;
    size_t number; // in the order of arrival
    size_t size;
    bool descends;
    _Alignas(void *) char data[]; // `size` bytes, then the key's text
};

// ---- the query ----

// "offset limit descends column filter", then " size text" for each text; size -1 means NULL.
const char *page_parameter(struct arena *arena, const struct page_query *q)
{
    AUTO_BUF struct buf out = BUF_INIT;
    buf_printf(&out, "%zu %zu %d %u %u", q->offset, q->limit, q->descends, q->column, q->filter);
    for (size_t i = 0; i < PAGE_TEXT_COUNT; i++) {
        const char *text = q->texts[i];
        buf_printf(&out, " %zd %s", text != NULL ? (ssize_t)strlen(text) : -1,
                   text != NULL ? text : "");
    }
    return arena_strdup(arena, out.data);
}

static void read_parameter(const char *parameter, struct arena *arena, struct page_query *q)
{
    char *at;
    q->offset = strtoull(parameter, &at, 10);
    q->limit = strtoull(at, &at, 10);
    q->descends = strtoul(at, &at, 10) != 0;
    q->column = (unsigned)strtoul(at, &at, 10);
    q->filter = (unsigned)strtoul(at, &at, 10);
    for (size_t i = 0; i < PAGE_TEXT_COUNT; i++) {
        long size = strtol(at, &at, 10);
        if (size < 0)
            continue;
        q->texts[i] = arena_strndup(arena, at + 1, (size_t)size);
        at += 1 + size;
    }
}

const char *page_framework(const void *page)
{
    return ((const struct page *)page)->query.texts[PAGE_FRAMEWORK_ID];
}

// ---- keeping rows ----

static int compare_keys(struct page_key a, struct page_key b, bool descends)
{
    int order = a.text != NULL        ? strverscmp(a.text, b.text)
                : a.number < b.number ? -1
                                      : a.number > b.number;
    return descends ? -order : order;
}

static int compare_rows(const struct tree_node *x, const struct tree_node *y)
{
    const struct row *a = CONTAINER_OF(x, const struct row, node);
    const struct row *b = CONTAINER_OF(y, const struct row, node);
    int order = compare_keys(a->key, b->key, a->descends);
    return order != 0 ? order : a->number < b->number ? -1 : 1;
}

void *page_new(const struct page_kind *kind, const char *parameter)
{
    struct page *page = mem_zalloc(kind->size);
    page->kind = kind;
    page->arena = arena_new(0, 0);
    page->rows = TREE_INIT(compare_rows);
    read_parameter(parameter, page->arena, &page->query);
    return page;
}

// Written so, since offset + limit may overflow.
static bool is_full(const struct page *page)
{
    size_t count = page->rows.count;
    return count >= page->query.offset && count - page->query.offset >= page->query.limit;
}

bool page_wants(const struct page *page, struct page_key key)
{
    if (!is_full(page))
        return true;
    return page->rows.last != NULL &&
           compare_keys(key, CONTAINER_OF(page->rows.last, const struct row, node)->key,
                        page->query.descends) < 0;
}

static void drop_last(struct page *page)
{
    struct row *row = CONTAINER_OF(page->rows.last, struct row, node);
    tree_remove(&page->rows, &row->node);
    mem_free(row);
}

void *page_add(struct page *page, struct page_key key, size_t size)
{
    if (is_full(page))
        drop_last(page);
    size_t key_size = key.text != NULL ? strlen(key.text) + 1 : 0;
    struct row *row = mem_alloc(sizeof(*row) + size + key_size);
    *row = (struct row){
        .key = key, .number = page->added++, .size = size, .descends = page->query.descends};
    if (key.text != NULL)
        row->key.text = memcpy(row->data + size, key.text, key_size);
    tree_insert(&page->rows, &row->node);
    return row->data;
}

// ---- writing and freeing ----

struct http_blob *page_finish(void *made)
{
    struct page *page = made;
    struct json_writer *w = &page->writer;
    if (w->out == NULL) {
        json_begin(w, &page->out.buf);
        json_object_open(w);
        page->kind->put_head(page, w);
        json_array_open(w);
        page->next = page->rows.first;
    }
    while (page->next != NULL) {
        const struct row *row = CONTAINER_OF(page->next, const struct row, node);
        page->next = page->next->next;
        bool is_shown = page->position++ >= page->query.offset;
        if (is_shown) {
            page->kind->put_row(page, w, row->data, row->size);
            rope_put_end(&page->out);
        }
        if ((is_shown || page->position % CLOCK_EVERY == 0) && env_piece_is_over())
            return NULL;
    }
    buf_puts(w->out, "]}");
    return rope_take(&page->out);
}

bool page_free_piece(void *made)
{
    struct page *page = made;
    while (page->rows.count > 0) {
        drop_last(page);
        if (page->rows.count % CLOCK_EVERY == 0 && env_piece_is_over())
            return false;
    }
    return true;
}

void page_free(void *made)
{
    struct page *page = made;
    while (page->rows.count > 0)
        drop_last(page);
    if (page->kind->free != NULL)
        page->kind->free(page);
    rope_free(&page->out);
    arena_free(page->arena);
    mem_free(page);
}

void page_respond(struct page *page, struct http_request *r)
{
    struct http_blob *blob = NULL;
    while (blob == NULL)
        blob = page_finish(page);
    master_respond_json(r, blob);
    http_blob_release(blob);
    page_free(page);
}
