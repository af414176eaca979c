// SPDX-License-Identifier: Apache-2.0
//
// Random changes of groups, apps and pods, with crashes between them: whatever is accepted, each
// app lies in groups that are there, and none is where a group is.

#include "marathon/apps/apps.h"
#include "marathon/apps/deployed.h"
#include "marathon/definition/id.h"
#include "world.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"

enum { SEEDS = 60, CHANGES = 60 };

static const char *const names[] = {"a", "b", "c"};

static const char *draw_name(struct prng *prng)
{
    return names[prng_below(prng, ARRAY_COUNT(names))];
}

// "/a", or "/a/b", or "/a/b/c".
static char *draw_id(struct prng *prng, struct arena *arena)
{
    char *id = arena_printf(arena, "/%s", draw_name(prng));
    while (strlen(id) < 6 && prng_below(prng, 2) == 0)
        id = arena_printf(arena, "%s/%s", id, draw_name(prng));
    return id;
}

static void put_app(struct prng *prng, const char *id, struct buf *out)
{
    unsigned instances = (unsigned)prng_below(prng, 3);
    buf_printf(out, "{\"id\":\"%s\",\"cmd\":\"%u\",\"cpus\":0.1,\"mem\":10,\"instances\":%u}", id,
               (unsigned)prng_below(prng, 3), instances);
}

static void put_group(struct prng *prng, const char *id, unsigned depth, struct buf *out)
{
    buf_printf(out, "{\"id\":\"%s\"", id);
    if (prng_below(prng, 3) > 0) {
        buf_puts(out, ",\"apps\":[");
        if (prng_below(prng, 2) == 0)
            put_app(prng, draw_name(prng), out);
        buf_putc(out, ']');
    }
    if (depth < 2 && prng_below(prng, 2) == 0) {
        buf_puts(out, ",\"groups\":[");
        if (prng_below(prng, 3) > 0)
            put_group(prng, draw_name(prng), depth + 1, out);
        buf_putc(out, ']');
    }
    buf_putc(out, '}');
}

static void check(const struct world *w, struct arena *arena)
{
    MAP_FOREACH (apps_all(w->core), entry) {
        if (app_find(w->core, entry->key) == NULL)
            continue;
        assert_false(map_has(&w->core->apps->groups, entry->key));
        for (const char *at = id_parent(arena, entry->key); strcmp(at, "/") != 0;
             at = id_parent(arena, at)) {
            assert_true(map_has(&w->core->apps->groups, at));
            assert_null(app_find(w->core, at));
        }
    }
}

static void change(struct world *w, struct prng *prng, struct arena *arena)
{
    AUTO_BUF struct buf body = BUF_INIT;
    const char *id = draw_id(prng, arena), *method = "PUT", *path = "/v2/apps";
    const struct json_tree *version = world_get(w, "/v2/groups//versions")->first;
    switch (prng_below(prng, 6)) {
    case 0:
        path = arena_printf(arena, "/v2/groups%s", id);
        put_group(prng, id, 0, &body);
        break;
    case 1: // what it was once
        path = "/v2/groups";
        while (version->next != NULL && prng_below(prng, 4) > 0)
            version = version->next;
        buf_printf(&body, "{\"version\":\"%s\"}", version->text);
        break;
    case 2:
        method = "DELETE";
        path = arena_printf(arena, prng_below(prng, 2) == 0 ? "/v2/apps%s" : "/v2/groups%s", id);
        break;
    default:
        buf_putc(&body, '[');
        put_app(prng, id, &body);
        buf_putc(&body, ',');
        put_app(prng, draw_id(prng, arena), &body);
        buf_putc(&body, ']');
    }
    int status = world_ask(w, method, arena_printf(arena, "%s?force=true", path), body.data);
    assert_in_range(status, 200, 422);
}

static void test_random_changes(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct world w;
        struct prng prng;
        prng_seed(&prng, seed);
        world_open(&w, 2);
        for (int i = 0; i < CHANGES; i++) {
            change(&w, &prng, arena);
            check(&w, arena);
            world_turn(&w, (unsigned)prng_below(&prng, 5));
            if (prng_below(&prng, 10) == 0)
                world_crash(&w);
            check(&w, arena);
        }
        world_close(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_changes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
