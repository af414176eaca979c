// SPDX-License-Identifier: Apache-2.0
//
// Orders the moves of apps by their `dependencies`. An app's replacements start when those of its
// dependencies are ready. Its old instances end when the apps that depend on it have left. A move
// that is stuck holds up no other.

#include "marathon/apps/group.h"
#include "marathon/apps/move.h"
#include "marathon/definition/id.h"

#define PAUSE_NS (100 * NS_PER_MS) // so that one pass serves many changes

struct moves {
    struct marathon *marathon;
    struct map apps; // id -> struct app, of those that have a move
    struct timer timer;
};

// ---- dependencies ----

// The apps that one app depends on, directly or not, in the order of their discovery.
// Entries are only added.
struct search {
    const struct marathon *marathon;
    struct arena *arena;
    struct map seen; // ids of apps and groups
    const struct app **found;
    size_t count;
};

static void add_app(struct search *s, const struct app *app)
{
    if (map_put(&s->seen, app->id, s) == NULL)
        s->found[s->count++] = app;
}

// `id` is an app, or a group that stands for all its apps. A group around the asker does not count.
static void add_dependency(struct search *s, const char *id, const char *asker)
{
    const struct app *app = app_find(s->marathon, id);
    if (app != NULL) {
        add_app(s, app);
        return;
    }
    if (id_is_in(asker, id) || map_put(&s->seen, id, s) != NULL)
        return;
    MAP_FOREACH (&s->marathon->apps->by_id, entry)
        if (id_is_in(entry->key, id))
            add_app(s, entry->value);
}

static void add_dependencies(struct search *s, const struct app *app)
{
    WIRE_FOREACH (app->current.definition, dependencies, one)
        add_dependency(s, one, app->id);
    for (const char *id = id_parent(s->arena, app->id); strcmp(id, "/") != 0;
         id = id_parent(s->arena, id)) {
        const struct app_group *group = map_get(&s->marathon->apps->groups, id);
        const struct json_tree *list =
            group != NULL ? doc_parse(s->arena, group->dependencies) : NULL;
        for (const struct json_tree *one = WIRE_GET(list, first); one != NULL; one = one->next)
            add_dependency(s, one->text, id);
    }
}

// The app itself comes first.
static void search(struct search *s, const struct app *app)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    s->arena = arena;
    s->count = 0;
    map_clear(&s->seen);
    add_app(s, app);
    for (size_t at = 0; at < s->count; at++)
        add_dependencies(s, s->found[at]);
    s->arena = NULL;
}

// ---- a pass ----

struct turn {
    enum move_state state;
    bool may_start, may_end;
};

static void on_timer(struct timer *timer, struct instant now)
{
    struct moves *all = CONTAINER_OF(timer, struct moves, timer);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct search s = {.marathon = all->marathon};
    struct map turns = MAP_INIT; // id -> struct turn
    all->marathon->now = now;
    s.found = arena_calloc(arena, all->marathon->apps->by_id.count + 1, sizeof(*s.found));
    MAP_FOREACH (&all->apps, entry) {
        const char *why;
        struct turn *turn = arena_zalloc(arena, sizeof(*turn));
        *turn = (struct turn){move_state_of(entry->value, &why), true, true};
        map_put(&turns, entry->key, turn);
    }
    MAP_FOREACH (&all->apps, entry) {
        struct turn *turn = map_get(&turns, entry->key);
        search(&s, entry->value);
        for (size_t at = 1; at < s.count; at++) {
            struct turn *needed = map_get(&turns, s.found[at]->id);
            if (needed == NULL)
                continue;
            if (needed->state == MOVE_STARTS)
                turn->may_start = false;
            if (turn->state != MOVE_STUCK)
                needed->may_end = false;
        }
    }
    MAP_FOREACH (&all->apps, entry) {
        const struct turn *turn = map_get(&turns, entry->key);
        struct move *move = deployed(entry->value)->move;
        if (move->may_start != turn->may_start || move->may_end != turn->may_end)
            app_touch(entry->value);
        move->may_start = turn->may_start;
        move->may_end = turn->may_end;
    }
    map_free(&turns);
    map_free(&s.seen);
}

void moves_reorder(struct app *app)
{
    struct marathon *m = app->marathon;
    struct moves *all = m->apps->moves;
    if (deployed(app)->move != NULL)
        map_put(&all->apps, app->id, app);
    else
        map_remove(&all->apps, app->id);
    if (!timer_is_set(&all->timer))
        timer_set(&m->timers, &all->timer, m->now.mono + PAUSE_NS);
}

// ---- life cycle ----

void moves_begin(struct marathon *m)
{
    m->apps->moves = arena_zalloc(m->arena, sizeof(*m->apps->moves));
    *m->apps->moves = (struct moves){.marathon = m, .timer.run = on_timer};
}

void moves_free(struct marathon *m)
{
    map_free(&m->apps->moves->apps);
}
