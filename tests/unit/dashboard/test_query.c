// SPDX-License-Identifier: Apache-2.0
//
// A page of rows is what sorting all of them would give; and what a search finds.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/prng.h"
#include "base/text.h"
#include "dashboard/internal.h"

enum { ROWS = 2000 };

struct item {
    double number;
    char text[16];
    uint32_t at;
};

// By what compare_items sorts.
static bool by_text, descends;

static int compare_items(const void *a, const void *b)
{
    const struct item *x = a, *y = b;
    int order = by_text                 ? strverscmp(x->text, y->text)
                : x->number < y->number ? -1
                                        : x->number > y->number;
    if (order != 0)
        return descends ? -order : order;
    return x->at < y->at ? -1 : x->at > y->at;
}

// In any order: upwards, downwards, all alike, by chance.
static void make_items(struct item *items, size_t count, unsigned kind, struct prng *prng)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t value = kind == 0   ? i
                         : kind == 1 ? count - i
                         : kind == 2 ? 7
                                     : prng_u64(prng) % 500;
        items[i].number = (double)value;
        snprintf(items[i].text, sizeof(items[i].text), "task-%llu", (unsigned long long)value);
        items[i].at = (uint32_t)i;
    }
}

static void put_head(struct page *page, struct json_writer *w)
{
    (void)page;
    json_key(w, "rows");
}

static void put_row(struct page *page, struct json_writer *w, const void *data, size_t size)
{
    (void)page;
    json_string_n(w, data, size);
}

static struct page *make_page(const struct page_query *query)
{
    static const struct page_kind kind = {sizeof(struct page), put_head, put_row, NULL};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return page_new(&kind, page_parameter(arena, query));
}

static void add(struct page *page, struct page_key key, const char *row)
{
    if (page_wants(page, key))
        memcpy(page_add(page, key, strlen(row)), row, strlen(row));
}

// Outside of a loop each piece of work is as short as can be.
static void check_and_free(struct page *page, const char *wanted)
{
    struct http_blob *blob = NULL;
    while (blob == NULL)
        blob = page_finish(page);
    AUTO_FREE char *text = http_blob_copy(blob);
    assert_int_equal(http_blob_size(blob), strlen(wanted));
    assert_memory_equal(text, wanted, strlen(wanted));
    http_blob_release(blob);
    while (!page_free_piece(page)) {
    }
    page_free(page);
}

static void check_page(struct item *items, const struct page_query *q)
{
    AUTO_FREE struct item *sorted = mem_dup(items, ROWS * sizeof(*items));
    qsort(sorted, ROWS, sizeof(*sorted), compare_items);
    AUTO_BUF struct buf wanted = BUF_INIT;
    buf_puts(&wanted, "{\"rows\":[");
    for (size_t i = q->offset; i < ROWS && i - q->offset < q->limit; i++)
        buf_printf(&wanted, "%s\"%u\"", i > q->offset ? "," : "", sorted[i].at);
    buf_puts(&wanted, "]}");
    struct page *page = make_page(q);
    for (size_t i = 0; i < ROWS; i++) {
        char row[16], text[16]; // the page must copy them
        snprintf(row, sizeof(row), "%u", items[i].at);
        memcpy(text, items[i].text, sizeof(text));
        add(page, (struct page_key){items[i].number, by_text ? text : NULL}, row);
    }
    check_and_free(page, wanted.data);
}

static void test_pages(void **state)
{
    (void)state;
    static const size_t pages[][2] = {{0, 100},      {0, 0},       {50, 1},     {1950, 100},
                                      {0, ROWS},     {ROWS, 100},  {5000, 100}, {999, 1000},
                                      {7, SIZE_MAX}, {SIZE_MAX, 1}};
    struct prng prng;
    prng_seed(&prng, 11);
    struct item *items = mem_calloc(ROWS, sizeof(*items));
    for (unsigned kind = 0; kind < 4; kind++) {
        make_items(items, ROWS, kind, &prng);
        for (unsigned bits = 0; bits < 4; bits++) {
            for (size_t i = 0; i < ARRAY_COUNT(pages); i++) {
                by_text = (bits & 1) != 0;
                descends = (bits & 2) != 0;
                check_page(items, &(struct page_query){.offset = pages[i][0],
                                                       .limit = pages[i][1],
                                                       .descends = descends});
            }
        }
    }
    mem_free(items);
}

static void test_numbers_in_names_count(void **state)
{
    (void)state;
    static const char *const names[] = {"host-10", "host-9", "host-100", "host-1"};
    struct page *page = make_page(&(struct page_query){.limit = 10});
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        add(page, (struct page_key){.text = names[i]}, names[i]);
    check_and_free(page, "{\"rows\":[\"host-1\",\"host-9\",\"host-10\",\"host-100\"]}");
}

static void test_a_query_survives_its_parameter(void **state)
{
    (void)state;
    const struct page_query query = {
        .column = 3, .filter = 1u << 20, .texts = {"7 -1 x", NULL, "", " 5", NULL, "-1"}};
    struct page *page = make_page(&query);
    assert_int_equal(page->query.column, query.column);
    assert_int_equal(page->query.filter, query.filter);
    for (size_t i = 0; i < PAGE_TEXT_COUNT; i++)
        assert_true(text_is_equal(page->query.texts[i], query.texts[i]));
    page_free(page);
}

static void test_terms(void **state)
{
    (void)state;
    const struct dashboard_table q = {.terms = {"web", "7"}, .term_count = 2};
    assert_int_equal(dashboard_terms_in(&q, "WeB-7"), 3);
    assert_int_equal(dashboard_terms_in(&q, "we web"), 1);
    assert_int_equal(dashboard_terms_in(&q, "77"), 2);
    assert_int_equal(dashboard_terms_in(&q, "wewe"), 0);
    assert_int_equal(dashboard_terms_in(&q, ""), 0);
    assert_int_equal(dashboard_terms_in(&q, NULL), 0);
    assert_true(dashboard_has_all(&q, 3));
    assert_false(dashboard_has_all(&q, 1));
    // Without a search everything is found.
    const struct dashboard_table none = {0};
    assert_true(dashboard_has_all(&none, dashboard_terms_in(&none, "x")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pages),
        cmocka_unit_test(test_numbers_in_names_count),
        cmocka_unit_test(test_a_query_survives_its_parameter),
        cmocka_unit_test(test_terms),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
