// SPDX-License-Identifier: Apache-2.0
//
// What the tests of volumes after a lost or restored state share. Their app is /db.

#pragma once

#include "copies.h"
#include "marathon/inspection.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME
#define DB_WITH(cpus, size)                                                                        \
    "{'id':'/db','cmd':'x','cpus':" #cpus ",'container':{'type':'MESOS',"                          \
    "'volumes':[{'containerPath':'data','mode':'RW','persistent':{'size':" #size "}}]}}"
#define DB DB_WITH(1, 100)

// JSON is written with single quotes here.
static inline void change(struct story *s, const char *method, const char *path, const char *body,
                          int status)
{
    char *text = arena_strdup(s->w.arena, body);
    for (char *at = text; at != NULL && *at != '\0'; at++)
        *at = *at == '\'' ? '"' : *at;
    if (world_ask(&s->w, method, path, text) != status)
        fail_msg("%s %s: %d %s", method, path, s->w.answer.status, s->w.answer.body.data);
    story_pass(s, 40);
}

static inline const char *live_volume(struct world *w)
{
    assert_int_equal(world_count(w, "/db"), 1);
    const Mesos__V1__TaskInfo *info = world_task(w, "/db", 0)->info;
    for (size_t i = 0; i < info->n_resources; i++)
        if (info->resources[i]->disk != NULL)
            return info->resources[i]->disk->persistence->id;
    return "";
}

static inline const char *show_troubles(struct world *w)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct inspection *inspection = inspection_new(w->core);
    for (int round = 0; round < 2; round++) {
        world_pass(w, 11);
        inspection_begin(inspection);
        while (!inspection_go_on(inspection, w->now))
            continue;
    }
    inspection_put_json(inspection, &(struct marathon_request){0}, 0, &text);
    inspection_free(inspection);
    return arena_strdup(w->arena, text.data);
}

static inline void define_and_expect(struct story *s, const char *volume)
{
    change(s, "PUT", "/v2/apps/db?force=true", DB, 201);
    assert_string_equal(live_volume(&s->w), volume);
}
