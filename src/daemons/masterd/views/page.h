// SPDX-License-Identifier: Apache-2.0
//
// One page of a sorted JSON list, for /tasks and the dashboard's tables. Rows arrive one by one and
// in any order. Only the first offset + limit are kept, so most rows cost one comparison. The page
// is then written and freed in pieces, by functions that fit struct answer_kind (answers.h).

#pragma once

#include "api/rope.h"
#include "base/tree.h"

enum { PAGE_TEXT_COUNT = 6, PAGE_FRAMEWORK_ID = 0 };

// Everything that distinguishes one page from another.
struct page_query {
    size_t offset, limit;
    bool descends;
    // The page only stores the rest, for the code that chooses and sorts its rows.
    unsigned column;
    unsigned filter;
    const char *texts[PAGE_TEXT_COUNT]; // each may be NULL
};

// Rows sort by `text`, with numbers in it compared by value; or by `number` if `text` is NULL. Rows
// with equal keys stay in the order of their arrival.
struct page_key {
    double number;
    const char *text;
};

struct page;
struct page_kind {
    size_t size; // of the caller's struct, whose first member is the struct page
    // Writes the members that come before the rows, and last the key of their list.
    void (*put_head)(struct page *page, struct json_writer *w);
    // Writes one row from the data that page_add kept. It may write nothing.
    void (*put_row)(struct page *page, struct json_writer *w, const void *data, size_t size);
    void (*free)(struct page *page); // what the caller's struct owns; may be NULL
};

struct page {
    const struct page_kind *kind;
    struct page_query query;
    struct arena *arena; // lives as long as the page
    struct tree rows;
    size_t added;
    struct rope out;
    struct json_writer writer; // `out` is NULL until the head is written
    struct tree_node *next;    // the row to pass or write next,
    size_t position;           // and its index
};

// Encodes the query as the parameter of an answer, so that equal queries share one answer.
const char *page_parameter(struct arena *arena, const struct page_query *query);
// Returns the caller's struct, zeroed apart from its page.
void *page_new(const struct page_kind *kind, const char *parameter);
// Whether a row with this key is among the first offset + limit so far.
bool page_wants(const struct page *page, struct page_key key);
// Keeps a row for which page_wants is true. Returns `size` bytes for the caller to fill.
void *page_add(struct page *page, struct page_key key, size_t size);

// For struct answer_kind; `page` is the result of page_new.
struct http_blob *page_finish(void *page);
bool page_free_piece(void *page);
void page_free(void *page);
const char *page_framework(const void *page); // texts[PAGE_FRAMEWORK_ID]

// Writes and sends the whole page within this turn, and frees it.
void page_respond(struct page *page, struct http_request *r);
