// SPDX-License-Identifier: Apache-2.0

#include "tired.h"

#include "base/prng.h"
#include "stories.h"

#define PICK(prng, list) (list)[prng_below((prng), ARRAY_COUNT(list))]
#define SMALL "'cmd':'x','cpus':0.1,'mem':16,'instances':2"
#define POD "{'id':'/p','containers':[{'name':'c','exec':{'command':{'shell':'x'}}}]}"

// ---- slips ----

// As it stands, each changes nothing. The slip is in the part between the two marks.
static const struct slip {
    const char *method, *path, *body;
} slips[] = {
    {"PUT", "/v2/apps/g/a?<plan=true>", "{'cmd':'y'}"},
    {"PUT", "/v2/apps/g/a?force=true<&dryRun=true>", "{'instances':0}"},
    {"POST", "/v2/apps/g/a/restart?<plan=true>", ""},
    {"DELETE", "/v2/apps/g/a<?plan=true>", ""},
    {"DELETE", "/v2/apps/g/a/tasks?<host=elsewhere>", ""},
    {"DELETE", "/v2/apps/g/a/tasks?scale=true&<host=elsewhere>", ""},
    {"DELETE", "/v2/apps/g/a/tasks/<other>?wipe=true", ""},
    {"DELETE", "/v2/apps/g/a/<tasks/other>", ""},
    {"DELETE", "/v2/pods/p?<dryRun=true>", ""},
    {"DELETE", "/v2/pods/p<::instances/other>", ""},
    {"DELETE", "/v2/groups/<other>", ""},
    {"DELETE", "/v2/groups/g/<other>?force=true", ""},
    {"DELETE", "/v2/groups/g/<other>/inner", ""},
    {"DELETE", "/v2/groups/g?<plan=true>", ""},
    {"PUT", "/v2/groups/g?<dryRun=true>", "{'apps':[]}"},
    {"PUT", "/v2/groups/g", "{'<scaleBy>':1,'apps':[]}"},
    {"PUT", "/v2/groups/g", "{'id':'/<other>x','apps':[]}"},
    {"DELETE", "/v1/jobs/j/<schedules/other>", ""},
    {"POST", "/v1/runs/1/actions/cancel", "{'<indices>':'99'}"},
    {"POST", "/v1/runs/1_<99>/actions/cancel", ""},
};

// Returns the text with one slip between its marks, or as it is if it has none.
static const char *mistype(struct world *w, struct prng *prng, const char *text)
{
    const char *from = strchr(text, '<'), *to = strchr(text, '>');
    if (from == NULL)
        return text;
    char *part = arena_strndup(w->arena, from + 1, (size_t)(to - from) - 1);
    size_t size = strlen(part), at = prng_below(prng, size - 1);
    char letter = part[at];
    switch (prng_below(prng, 5)) {
    case 0:
        memmove(part + at, part + at + 1, size - at);
        break;
    case 1:
        part[at] = part[at + 1];
        part[at + 1] = letter;
        break;
    case 2:
        part[at] = "_-;xX1 %"[prng_below(prng, 8)];
        break;
    case 3: // a value, or the last part of a path, was an unset variable
        while (size > 0 && strchr("=/", part[size - 1]) == NULL)
            part[--size] = '\0';
        break;
    default: // the first letter is lost
        part++;
    }
    return FORMAT(w, "%.*s%s%s", (int)(from - text), text, part, to + 1);
}

// "newest" and the groups' versions move with a request that has no effect.
static char *describe_store(struct world *w)
{
    AUTO_BUF struct buf all = BUF_INIT;
    MAP_FOREACH (&w->stored, entry)
        if (strcmp(entry->key, "newest") != 0 && !text_starts_with(entry->key, "group/"))
            buf_printf(&all, "%s=%s\n", entry->key, (const char *)entry->value);
    return buf_take(&all);
}

void tired_mistype(uint64_t seed)
{
    struct world w;
    struct prng prng;
    prng_seed(&prng, seed);
    world_open(&w, 2);
    expect_answer(&w, "PUT", "/v2/apps", "[{'id':'/g/a'," SMALL "},{'id':'/g/inner/b'," SMALL "}]",
                  200, "");
    assert_int_equal(post(&w, "/v2/pods", POD), 201);
    assert_int_equal(
        post(&w, "/v1/jobs", "{'id':'j','run':{'cmd':'x','cpus':1,'mem':32,'disk':0}}"), 201);
    assert_int_equal(post(&w, "/v1/runs", "{'array':'0-3','hold':true,'run':{'cmd':'x'}}"), 201);
    world_turn(&w, 10);
    AUTO_FREE char *before = describe_store(&w);
    for (int i = 0; i < 20; i++) {
        const struct slip *slip = &PICK(&prng, slips);
        const char *path = mistype(&w, &prng, slip->path), *body = mistype(&w, &prng, slip->body);
        int status = world_ask(&w, slip->method, path, requote(&w, body));
        world_turn(&w, 1);
        AUTO_FREE char *after = describe_store(&w);
        if (strcmp(before, after) != 0)
            fail_msg("seed %llu: %s %s %s got %d, and has changed something",
                     (unsigned long long)seed, slip->method, path, body, status);
    }
    world_close(&w);
}

// ---- leaders ----

static char *describe_view(struct world *w)
{
    AUTO_BUF struct buf all = BUF_INIT;
    JSON_TREE_FOREACH (json_tree_get(world_get(w, "/v2/apps?embed=apps.readiness"), "apps"), app)
        buf_printf(&all, "%s has %lld healthy, %lld unhealthy and %zu readiness results; ",
                   json_tree_text(app, "id"), (long long)json_tree_integer(app, "tasksHealthy"),
                   (long long)json_tree_integer(app, "tasksUnhealthy"),
                   json_tree_get(app, "readinessCheckResults")->count);
    int64_t delays = 0; // the queue has no fixed order
    JSON_TREE_FOREACH (json_tree_get(world_get(w, "/v2/queue"), "queue"), one)
        delays += json_tree_integer(json_tree_get(one, "delay"), "timeLeftSeconds");
    buf_printf(&all, "the back-offs last %lld s", (long long)delays);
    return buf_take(&all);
}

void tired_change_leaders(uint64_t seed)
{
    struct world w;
    struct prng prng;
    prng_seed(&prng, seed);
    world_open(&w, 2);
    w.probe_status = 200;
    expect_answer(&w, "PUT", "/v2/apps",
                  "[{'id':'/a'," SMALL ",'portDefinitions':[{'name':'http-api'}],"
                  "'readinessChecks':[{}],'healthChecks':[{'protocol':'HTTP','path':'/up',"
                  "'intervalSeconds':2,'timeoutSeconds':1,'delaySeconds':0}]},"
                  "{'id':'/b'," SMALL ",'healthChecks':[{'protocol':'MESOS_TCP'}]}]",
                  200, "");
    for (int i = 0; i < 12; i++) {
        world_turn(&w, 1 + (unsigned)prng_below(&prng, 20));
        size_t count = world_count(&w, NULL);
        struct world_task *task = count > 0 ? world_task(&w, NULL, prng_below(&prng, count)) : NULL;
        uint64_t choice = prng_below(&prng, 4);
        if (task != NULL && choice == 0)
            world_end_task(&w, task, TASK(FAILED));
        else if (task != NULL && task->info->health_check == NULL)
            task->bad_path = choice == 1 ? "/up" : NULL;
        else if (task != NULL && task->state == TASK(RUNNING))
            world_set_health(&w, task, choice != 1);
        world_store(&w);
        AUTO_FREE char *before = describe_view(&w);
        world_crash(&w);
        AUTO_FREE char *after = describe_view(&w);
        if (strcmp(before, after) != 0)
            fail_msg("seed %llu: the old leader said: %s. The new one says: %s",
                     (unsigned long long)seed, before, after);
    }
    world_close(&w);
}
