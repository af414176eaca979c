// SPDX-License-Identifier: Apache-2.0
//
// The rows of one page of a dashboard's table, while they come one by one. Most come in vain: they
// are compared with the last that is kept, and no more.

#include <string.h>

#include "base/mem.h"
#include "dashboard/internal.h"
#include "masterd/answers.h"

struct page_row {
    struct tree_node node;
    const struct dashboard_page *page;
    struct dashboard_row row;
    struct dashboard_name name;
    char texts[]; // of the key and the name
};

static int compare_nodes(const struct tree_node *x, const struct tree_node *y)
{
    const struct page_row *a = CONTAINER_OF(x, const struct page_row, node);
    const struct page_row *b = CONTAINER_OF(y, const struct page_row, node);
    return dashboard_rows_compare(&a->row, &b->row, a->page->query);
}

void dashboard_page_init(struct dashboard_page *page, const struct dashboard_query *query)
{
    *page = (struct dashboard_page){.query = query, .rows = TREE_INIT(compare_nodes)};
}

static void remove_row(struct dashboard_page *page, struct tree_node *node)
{
    tree_remove(&page->rows, node);
    mem_free(CONTAINER_OF(node, struct page_row, node));
}

// Copies the text to *at, and moves that on.
static const char *keep(char **at, const char *text, size_t size)
{
    char *kept = memcpy(*at, text, size);
    *at += size;
    return kept;
}

void dashboard_page_add(struct dashboard_page *page, union dashboard_key key,
                        const struct dashboard_name *name)
{
    const struct dashboard_query *q = page->query;
    const struct page_row row = {.page = page, .row = {.key = key, .at = page->added++}};
    size_t wanted = q->offset + q->limit;
    bool is_full = page->rows.count >= wanted;
    if (wanted == 0 || (is_full && compare_nodes(&row.node, page->rows.last) > 0))
        return;
    size_t key_size = q->is_text ? strlen(key.text) + 1 : 0;
    size_t id_size = strlen(name->id) + 1, framework_size = strlen(name->framework_id) + 1;
    struct page_row *kept = mem_alloc(sizeof(*kept) + key_size + id_size + framework_size);
    *kept = row;
    char *at = kept->texts;
    if (q->is_text)
        kept->row.key.text = keep(&at, key.text, key_size);
    kept->name.id = keep(&at, name->id, id_size);
    kept->name.framework_id = keep(&at, name->framework_id, framework_size);
    kept->name.place = name->place;
    if (is_full)
        remove_row(page, page->rows.last);
    tree_insert(&page->rows, &kept->node);
}

bool dashboard_page_find(struct dashboard_page *page)
{
    enum { CLOCK_EVERY = 64 };
    if (page->skipped == 0)
        page->at = page->rows.first;
    while (page->skipped < page->query->offset && page->at != NULL) {
        page->at = page->at->next;
        if (++page->skipped % CLOCK_EVERY == 0 && env_piece_is_over())
            return false;
    }
    return true;
}

const struct dashboard_name *dashboard_page_next(struct dashboard_page *page)
{
    if (page->at == NULL)
        return NULL;
    const struct page_row *row = CONTAINER_OF(page->at, const struct page_row, node);
    page->at = page->at->next;
    return &row->name;
}

bool dashboard_page_free(struct dashboard_page *page)
{
    while (page->rows.count > 0) {
        remove_row(page, page->rows.last);
        if (env_piece_is_over())
            return false;
    }
    return true;
}
