// SPDX-License-Identifier: Apache-2.0
//
// A services core with a store in memory.

#pragma once

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/map.h"
#include "base/mem.h"
#include "marathon/marathon.h"

static const struct instant now = {.mono = NS_PER_S, .wall = INT64_C(1700000000) * NS_PER_S};

static void apply(void *ctx, const struct marathon_item *items, size_t count)
{
    struct map *stored = ctx;
    for (size_t i = 0; i < count; i++)
        mem_free(
            map_put(stored, items[i].key,
                    items[i].value != NULL ? mem_strndup(items[i].value, items[i].size) : NULL));
}

static void call(void *ctx, const Mesos__V1__Scheduler__Call *one)
{
    (void)ctx;
    (void)one;
}

static bool is_heard(void *ctx)
{
    (void)ctx;
    return false;
}

static void publish(void *ctx, const char *type, const struct buf *json)
{
    (void)ctx;
    (void)type;
    (void)json;
}

// Returns NULL if the core refuses the records.
static struct marathon *try_start(struct map *stored)
{
    static const struct marathon_effects effects = {
        .apply = apply, .call = call, .is_heard = is_heard, .publish = publish};
    struct marathon_options options;
    marathon_options_init(&options);
    struct marathon *core = marathon_new(&options, &effects, stored);
    struct marathon_item *items = mem_calloc(stored->count + 1, sizeof(*items));
    size_t count = 0;
    MAP_FOREACH (stored, entry)
        if (entry->value != NULL)
            items[count++] = (struct marathon_item){
                .key = entry->key, .value = entry->value, .size = strlen(entry->value)};
    int result = marathon_recover(core, items, count, now, NULL);
    mem_free(items);
    return result == 0 ? core : marathon_free(core);
}

static struct marathon *start(struct map *stored)
{
    struct marathon *core = try_start(stored);
    CHECK(core != NULL);
    return core;
}

// Returns the status; `ret_body` may be NULL.
static int ask(struct marathon *core, const char *method, const char *path, const char *body,
               size_t size, struct buf *ret_body)
{
    struct marathon_answer answer;
    struct marathon_request request = {
        .method = method, .path = path, .body = body, .size = size, .client = "127.0.0.1"};
    marathon_request(core, &request, &answer, now);
    int status = answer.status;
    if (ret_body != NULL)
        buf_append(ret_body, answer.body.data, answer.body.size);
    marathon_answer_free(&answer);
    marathon_step(core, now);
    return status;
}

static void stop(struct marathon *core, struct map *stored)
{
    marathon_free(core);
    MAP_FOREACH (stored, entry)
        mem_free(entry->value);
    map_free(stored);
}
