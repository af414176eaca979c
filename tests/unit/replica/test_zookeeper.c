// SPDX-License-Identifier: Apache-2.0
//
// The store in a real ZooKeeper, whose URL is the only argument;
// tests/system/test_registry_zookeeper.py starts one. Batches of every size, with empty ones
// between them, are there when they are called durable.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "replica/zookeeper/store_zookeeper.h"

static const char *url;

struct scene {
    struct env *env;
    struct store *store;
    size_t durable; // batches
    size_t loaded;  // entries
};

static void on_durable(void *ctx, int result, const struct error *err)
{
    struct scene *s = ctx;
    assert_int_equal(result, 0);
    assert_null(err);
    s->durable++;
}

static void on_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                      const struct error *err)
{
    (void)items;
    struct scene *s = ctx;
    if (err != NULL)
        fail_msg("%s", err->text);
    assert_int_equal(result, 0);
    s->loaded = count;
    env_stop(s->env, 0);
}

static void load(struct scene *s)
{
    store_load(s->store, on_loaded, s);
    store_flush(s->store);
    assert_int_equal(env_run(s->env), 0);
}

static void apply(struct scene *s, const char *name, size_t count)
{
    struct store_item *items = mem_calloc(count + 1, sizeof(*items));
    for (size_t i = 0; i < count; i++)
        items[i] =
            (struct store_item){.key = mem_printf("%s/%zu", name, i), .value = "x", .size = 1};
    store_apply(s->store, items, count, on_durable, s);
    for (size_t i = 0; i < count; i++)
        mem_free((void *)items[i].key);
    mem_free(items);
}

static void open_store(struct scene *s)
{
    const struct store_zookeeper_options options = {.url = url,
                                                    .session_timeout_ns = 10 * NS_PER_S,
                                                    .fetch_timeout_ns = 60 * NS_PER_S,
                                                    .store_timeout_ns = 60 * NS_PER_S};
    assert_int_equal(env_new(&s->env, NULL), 0);
    assert_int_equal(store_zookeeper_new(s->env, &options, &s->store, NULL), 0);
    store_set_leader(s->store, "/zookeeper"); // is always there
}

static void test_empty_batches_between_large_ones(void **state)
{
    (void)state;
    struct scene s = {0};
    open_store(&s);
    load(&s);
    assert_int_equal(s.loaded, 0);
    apply(&s, "barrier", 0);
    apply(&s, "large", 300);
    apply(&s, "barrier", 0);
    apply(&s, "small", 1);
    apply(&s, "larger", 600);
    apply(&s, "barrier", 0);
    load(&s);
    assert_int_equal(s.durable, 6);
    assert_int_equal(s.loaded, 901);
    store_free(s.store);
    env_free(s.env);
}

int main(int argc, char **argv)
{
    if (argc != 2) {
        fprintf(stderr, "usage: %s zk://HOST:PORT/PATH\n", argv[0]);
        return 2;
    }
    url = argv[1];
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_empty_batches_between_large_ones)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
