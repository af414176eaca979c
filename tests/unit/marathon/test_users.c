// SPDX-License-Identifier: Apache-2.0
//
// Random users, drawn from seeds, against the model in promises.h. They change, scale, force, roll
// back and stop without waiting for each other. Meanwhile tasks fail and the service crashes.
// MARATHON_SEED and MARATHON_SEEDS select the seeds; `make sim` runs many.

#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "comeback.h"
#include "promises.h"
#include "tired.h"

enum { ACTIONS = 60, NUMBER_MAX = 5, GROUP_FIRST = 1 };

struct users {
    struct model *m;
    struct prng prng;
    bool had_too_large[MODEL_APPS];
};

static unsigned draw(struct users *u, unsigned count)
{
    return (unsigned)prng_below(&u->prng, count);
}

static void turn(struct users *u, unsigned count)
{
    for (; count > 0; count--) {
        world_turn(&u->m->w, 1);
        model_check_launches(u->m);
    }
    model_check_api(u->m);
}

// ---- requests ----

static void ask(struct users *u, int status, const char *method, const char *path, const char *body)
{
    struct model *m = u->m;
    buf_printf(&m->story, "%s %s %s\n", method, path, body != NULL ? body : "");
    int seen = world_ask(&m->w, method, path, body);
    buf_printf(&m->story, "  %d %.8s\n", seen, m->w.answer.deployment);
    PROMISE(m, seen == status || (seen == 201 && status == 200),
            "the status is %d instead of %d: %s", seen, status, m->w.answer.body.data);
    world_store(&m->w); // the response waits for that
    model_check_launches(m);
    model_check_api(m);
}

// The same definition resumes a stopped deployment, if instances are left to replace. Only the
// service knows whether there are any.
static void note_resumed(struct users *u, struct model_wish wishes[MODEL_APPS], const char *path,
                         const char *body)
{
    struct model *m = u->m;
    world_ask(&m->w, "PUT", arena_printf(m->w.arena, "%s?plan=true", path), body);
    JSON_TREE_FOREACH (json_tree_get(m->w.json, "steps"), step)
        JSON_TREE_FOREACH (json_tree_get(step, "actions"), action)
            for (size_t app = 0; app < MODEL_APPS; app++)
                if (m->apps[app].is_stopped && model_definer(m, app) == NULL &&
                    strcmp(json_tree_text(action, "app"), model_ids[app]) == 0 &&
                    strcmp(json_tree_text(action, "action"), "RestartApplication") == 0)
                    wishes[app].resumes = true;
}

static void change(struct users *u, struct model_wish wishes[MODEL_APPS], const char *method,
                   const char *path, const char *body, bool is_forced)
{
    if (strcmp(method, "PUT") == 0)
        note_resumed(u, wishes, path, body);
    bool is_allowed = model_change(u->m, wishes, is_forced);
    ask(u, is_allowed ? 200 : 409, method,
        arena_printf(u->m->w.arena, "%s?force=%s", path, is_forced ? "true" : "false"), body);
}

static void change_app(struct users *u, size_t app, struct model_wish wish, const char *method,
                       const char *body, bool is_forced)
{
    struct model_wish wishes[MODEL_APPS] = {0};
    const char *path = arena_printf(u->m->w.arena, "/v2/apps%s%s", model_ids[app],
                                    wish.restarts ? "/restart" : "");
    wishes[app] = wish;
    wishes[app].is_named = true;
    change(u, wishes, method, path, body, is_forced);
}

// ---- definitions ----

static unsigned add_definition(struct users *u, size_t app, struct model_definition definition)
{
    PROMISE(u->m, u->m->definition_count < MODEL_DEFINITIONS_MAX, "the apps never come to rest");
    u->had_too_large[app] = u->had_too_large[app] || definition.is_too_large;
    u->m->definitions[u->m->definition_count] = definition;
    return (unsigned)u->m->definition_count++;
}

static struct model_wish draw_wish(struct users *u, size_t app)
{
    struct model_definition definition = {.steps = draw(u, 3)};
    const struct model_app *now = &u->m->apps[app];
    definition.has_timeout = draw(u, 4) == 0;
    definition.is_too_large = draw(u, 12) == 0;
    definition.has_no_room = draw(u, 2) == 0;
    struct model_wish wish = {.is_named = true, .definition = add_definition(u, app, definition)};
    wish.number = now->definition != 0 && draw(u, 4) > 0 ? now->number : draw(u, NUMBER_MAX + 1);
    return wish;
}

static const char *write_app(struct users *u, size_t app, const struct model_wish *wish)
{
    static const char *const steps[] = {"", ",\"steps\":[{\"instances\":1}]",
                                        ",\"steps\":[{\"instances\":1},{\"share\":0.5}]"};
    const struct model_definition *d = &u->m->definitions[wish->definition];
    return arena_printf(
        u->m->w.arena,
        "{\"id\":\"%s\",\"cmd\":\"run %u\",\"instances\":%u,\"cpus\":0.1,\"mem\":%d,"
        "\"resourceLimits\":{\"cpus\":1},\"backoffSeconds\":0,\"dependencies\":[%s],"
        "\"upgradeStrategy\":{\"maximumOverCapacity\":%d%s%s}}",
        model_ids[app], wish->definition, wish->number, d->is_too_large ? 99999 : 16,
        app == 2 ? "\"/g/a\"" : "", !d->has_no_room, steps[d->steps],
        d->has_timeout ? ",\"timeoutSeconds\":2" : "");
}

static void put_app(struct users *u, size_t app, struct model_wish wish, bool is_forced)
{
    change_app(u, app, wish, "PUT", write_app(u, app, &wish), is_forced);
}

static struct model_wish as_it_is(const struct users *u, size_t app)
{
    const struct model_app *now = &u->m->apps[app];
    return (struct model_wish){
        .is_named = true, .definition = now->definition, .number = now->number};
}

// ---- what users do ----

static void scale(struct users *u, size_t app, bool is_forced)
{
    struct model_wish wish = as_it_is(u, app);
    wish.number = draw(u, NUMBER_MAX + 1);
    change_app(u, app, wish, "PUT", arena_printf(u->m->w.arena, "{\"instances\":%u}", wish.number),
               is_forced);
}

// Returns to one of the app's versions. The number stays.
static void roll_back(struct users *u, size_t app, bool is_forced)
{
    struct world *w = &u->m->w;
    struct model_wish wish = as_it_is(u, app);
    const struct json_tree *versions = json_tree_get(
        world_get(w, arena_printf(w->arena, "/v2/apps%s/versions", model_ids[app])), "versions");
    const struct json_tree *one = versions->first;
    for (unsigned skipped = draw(u, (unsigned)versions->count); skipped > 0; skipped--)
        one = one->next;
    world_get(w, arena_printf(w->arena, "/v2/apps%s/versions/%s", model_ids[app], one->text));
    wish.definition = (unsigned)strtoul(json_tree_text(w->json, "cmd") + strlen("run "), NULL, 10);
    change_app(u, app, wish, "PUT", arena_printf(w->arena, "{\"version\":\"%s\"}", one->text),
               is_forced);
}

// Most apps of the group stay as they are, and those that are left out go.
static void put_group(struct users *u, bool is_forced)
{
    struct model_wish wishes[MODEL_APPS] = {0};
    AUTO_BUF struct buf list = BUF_INIT;
    buf_puts(&list, " ");
    for (size_t app = GROUP_FIRST; app < MODEL_APPS; app++) {
        unsigned choice = draw(u, 10);
        wishes[app] = choice < 5   ? as_it_is(u, app)
                      : choice < 9 ? draw_wish(u, app)
                                   : (struct model_wish){.is_named = true};
        if (wishes[app].definition != 0)
            buf_printf(&list, "%s%s", list.size > 1 ? "," : "", write_app(u, app, &wishes[app]));
    }
    change(u, wishes, "PUT", "/v2/groups/g",
           arena_printf(u->m->w.arena, "{\"apps\":[%s]}", list.data), is_forced);
}

static void halve_group(struct users *u, bool is_forced)
{
    struct model_wish wishes[MODEL_APPS] = {0};
    for (size_t app = GROUP_FIRST; app < MODEL_APPS; app++) {
        wishes[app] = as_it_is(u, app);
        wishes[app].number = (wishes[app].number + 1) / 2;
    }
    change(u, wishes, "PUT", "/v2/groups/g", "{\"scaleBy\":0.5}", is_forced);
}

static void end_deployment(struct users *u, bool is_stop)
{
    struct model *m = u->m;
    struct model_deployment *d = NULL;
    unsigned count = 0;
    for (size_t i = 0; i < m->deployment_count; i++)
        if (m->deployments[i].is_running && draw(u, ++count) == 0)
            d = &m->deployments[i];
    if (d == NULL)
        return;
    if (is_stop)
        model_stop(d, m->apps);
    else
        model_take_back(m, d);
    ask(u, is_stop ? 202 : 200, "DELETE",
        arena_printf(m->w.arena, "/v2/deployments/%s%s", d->id, is_stop ? "?force=true" : ""),
        NULL);
}

static void go_on(struct users *u, size_t app)
{
    struct model *m = u->m;
    const struct model_deployment *d = model_definer(m, app);
    if (d == NULL)
        return;
    const char *path =
        arena_printf(m->w.arena, "/v2/deployments/%s/continue?app=%s", d->id, model_ids[app]);
    if (world_ask(&m->w, "POST", path, NULL) != 200)
        return;
    buf_printf(&m->story, "POST %s\n", path);
    m->apps[app].paused = 0;
    world_store(&m->w);
}

static void disturb(struct users *u)
{
    struct world *w = &u->m->w;
    size_t count = world_count(w, NULL);
    unsigned choice = draw(u, 6);
    if (choice == 0) {
        buf_puts(&u->m->story, "the service crashes\n");
        world_store(w);
        world_crash(w);
    } else if (choice == 1) {
        w->holds_tasks = draw(u, 3) == 0;
        buf_printf(&u->m->story, "tasks %s\n", w->holds_tasks ? "hang" : "start");
    } else if (count > 0) {
        struct world_task *task = world_task(w, NULL, draw(u, (unsigned)count));
        buf_printf(&u->m->story, "a task of '%s' fails\n", task->info->command->value);
        world_end_task(w, task, MESOS__V1__TASK_STATE__TASK_FAILED);
    }
    world_store(w);
    model_check_launches(u->m);
    model_check_api(u->m); // a new service may have rolled something back
}

static void act(struct users *u)
{
    size_t app = draw(u, MODEL_APPS);
    bool is_forced = draw(u, 3) > 0, is_there = u->m->apps[app].definition != 0;
    unsigned choice = draw(u, 24);
    struct model_wish wish = as_it_is(u, app);
    if (choice < 3)
        put_group(u, is_forced);
    else if (choice < 4)
        halve_group(u, is_forced);
    else if (choice < 8)
        end_deployment(u, choice == 7);
    else if (choice < 12)
        disturb(u);
    else if (choice < 15 || !is_there)
        put_app(u, app, draw_wish(u, app), is_forced);
    else if (choice < 18)
        scale(u, app, is_forced);
    else if (choice < 19)
        roll_back(u, app, is_forced);
    else if (choice < 20)
        put_app(u, app, wish, is_forced);
    else if (choice < 22)
        go_on(u, app);
    else if (choice < 23) {
        wish.restarts = true;
        change_app(u, app, wish, "POST", NULL, is_forced);
    } else {
        change_app(u, app, (struct model_wish){0}, "DELETE", NULL, is_forced);
    }
}

// ---- the end ----

// Users approve all canaries, resume what they stopped, and mend what cannot run. They repeat
// nothing else, so an app that a deployment has dropped is found. Returns whether all is at rest.
static bool calm_down(struct users *u, bool is_late)
{
    struct model *m = u->m;
    for (size_t app = 0; app < MODEL_APPS; app++) {
        struct model_wish wish = as_it_is(u, app);
        bool is_busy = model_definer(m, app) != NULL;
        go_on(u, app);
        if (wish.definition == 0)
            continue;
        // A canary may be stuck because the definition before it cannot run.
        if (m->definitions[wish.definition].is_too_large ||
            (is_late && is_busy && u->had_too_large[app])) {
            wish.definition = add_definition(u, app, (struct model_definition){0});
            put_app(u, app, wish, true);
        } else if (m->apps[app].is_stopped && !is_busy) {
            put_app(u, app, wish, true);
            m->apps[app].is_stopped = model_definer(m, app) != NULL;
        }
    }
    size_t count = m->deployment_count;
    bool is_idle = marathon_count(m->w.core).deployments == 0;
    turn(u, 8);
    return is_idle && count == m->deployment_count;
}

static void run(uint64_t seed, size_t *timeouts, size_t *pauses)
{
    struct users u = {.m = model_new(seed)};
    prng_seed(&u.prng, seed);
    for (size_t i = 0; i < ACTIONS; i++) {
        act(&u);
        unsigned count = draw(&u, 2) == 0 ? 0 : draw(&u, 10);
        if (count > 0) {
            buf_printf(&u.m->story, "%u turns pass\n", count);
            turn(&u, count);
        }
    }
    buf_puts(&u.m->story, "users calm down\n");
    u.m->w.holds_tasks = false;
    for (unsigned round = 1; !calm_down(&u, round % 20 == 0); round++)
        PROMISE(u.m, round < 50, "deployments do not end: %s", u.m->w.answer.body.data);
    for (size_t app = 0; app < MODEL_APPS; app++)
        model_check_tasks(u.m, app);
    *timeouts += u.m->timeouts;
    *pauses += u.m->pauses;
    model_free(u.m);
}

static void test_users(void **state)
{
    (void)state;
    const char *first = getenv("MARATHON_SEED"), *count = getenv("MARATHON_SEEDS");
    size_t timeouts = 0, pauses = 0;
    uint64_t seed = first != NULL ? strtoull(first, NULL, 10) : 1;
    for (uint64_t end = seed + (count != NULL ? strtoull(count, NULL, 10) : 50); seed < end;
         seed++) {
        run(seed, &timeouts, &pauses);
        tired_mistype(seed);
        tired_change_leaders(seed);
        comeback_play(seed);
    }
    print_message("%zu canaries waited, and %zu deployments timed out\n", pauses, timeouts);
    assert_true((timeouts > 0 && pauses > 0) || count != NULL);
}

static void test_comebacks_that_once_failed(void **state)
{
    (void)state;
    static const uint64_t seeds[] = {12559, 17971, 24811, 92488};
    for (size_t i = 0; i < ARRAY_COUNT(seeds); i++)
        comeback_play(seeds[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_users),
                                       cmocka_unit_test(test_comebacks_that_once_failed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
