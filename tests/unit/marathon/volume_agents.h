// SPDX-License-Identifier: Apache-2.0
//
// The agents' side of volumes: a table of directories, which fails the test if a task gets a sealed
// or empty directory.

#pragma once

#include "member_stories.h"
#include "world_master.h"

#define AGENT "cpus:4;mem:4096;disk:1000;ports:[31000-31099]"
#define MOUNT(name) "{'volume':'" name "','containerPath':'data','size':100}"
#define APP(id, more, mounts)                                                                      \
    "{'id':'" id "','cmd':'x','cpus':1," more "'container':{'volumes':[" mounts "]}}"
#define DB APP("/db", "", MOUNT("data"))
#define OWN_VOLUMES                                                                                \
    "{'containerPath':'a','persistent':{'size':100}},{'containerPath':'b','persistent':{'size':"   \
    "50}}"

struct directory {
    bool is_sealed, is_empty;
    int writes; // one by each task that has mounted it
    int polls;  // of its copy
};

struct cluster {
    struct world w;         // first, since the core's effects get its address
    struct map directories; // by persistence id
    size_t judged;          // tasks
    const char *asked[8][3];
    size_t asked_count;
    bool cleans_up_slowly;   // a container has its volume after its task has ended
    int measure_status;      // that each question what a volume holds gets; 0: 200, with 3 MB
    int copy_status;         // that each copy gets; 0: it goes well
    const char *slow_prefix; // of the ids whose copies do not end; may be NULL
};

static inline struct directory *directory(struct cluster *c, const char *id)
{
    struct directory *d = map_get(&c->directories, id);
    if (d == NULL)
        map_put(&c->directories, id, d = arena_zalloc(c->w.arena, sizeof(*d)));
    return d;
}

static inline const char *volume_of(const struct world_task *task)
{
    WIRE_FOREACH (task->info->container, volumes, one)
        if (WIRE_GET(one->source, named_volume) != NULL)
            return one->source->named_volume->persistence_id;
    WIRE_FOREACH (task->info, resources, one)
        if (one->disk != NULL && strcmp(one->disk->volume->container_path, "a") == 0)
            return one->disk->persistence->id;
    return "";
}

static inline bool is_mounted(const struct world *w, const char *id)
{
    for (size_t i = 0; i < w->task_count; i++)
        if (!w->tasks[i].is_over && strcmp(volume_of(&w->tasks[i]), id) == 0)
            return true;
    return false;
}

static inline void on_ask_agent(void *ctx, const struct marathon_agent_request *request)
{
    struct cluster *c = ctx;
    const char **row = c->asked[c->asked_count++];
    row[0] = arena_strdup(c->w.arena, request->id);
    row[1] = arena_strdup(c->w.arena, request->path);
    row[2] = arena_strdup(c->w.arena, request->body ?: "{}");
}

static inline int answer(struct cluster *c, const char *path, const struct json_tree *body)
{
    if (text_starts_with(path, "/volumes?id="))
        return c->measure_status ?: 200;
    struct directory *d = directory(c, json_tree_text(body, "id"));
    if (strcmp(path, "/volumes/seal") == 0 &&
        (c->cleans_up_slowly || is_mounted(&c->w, json_tree_text(body, "id"))))
        return 409;
    if (strcmp(path, "/volumes/unseal") == 0 && d->is_empty)
        return 409;
    if (strcmp(path, "/volumes/copy") != 0) {
        d->is_sealed = strcmp(path, "/volumes/seal") == 0;
        return 200;
    }
    const struct directory *from = directory(c, json_tree_text(json_tree_get(body, "from"), "id"));
    assert_true(from->is_sealed);
    assert_string_equal(json_tree_text(json_tree_get(body, "from"), "ticket"), "T");
    d->is_empty |= d->polls == 0;
    if (c->copy_status != 0)
        return c->copy_status;
    bool is_slow =
        c->slow_prefix != NULL && text_starts_with(json_tree_text(body, "id"), c->slow_prefix);
    if (++d->polls < 3 || is_slow)
        return 202;
    d->writes = d->is_empty ? from->writes : d->writes;
    d->is_empty = false;
    return 200;
}

static inline void pass(struct cluster *c, unsigned count)
{
    struct world *w = &c->w;
    for (; count > 0; count--) {
        world_turn(w, 1);
        for (; c->judged < w->task_count; c->judged++) {
            struct directory *d = directory(c, volume_of(&w->tasks[c->judged]));
            assert_false(d->is_sealed || d->is_empty);
            d->writes++;
        }
        for (size_t i = 0; i < c->asked_count; i++)
            marathon_take_agent_answer(
                w->core, c->asked[i][0],
                answer(c, c->asked[i][1], doc_parse(w->arena, c->asked[i][2])),
                "{\"ticket\":\"T\",\"used\":9,\"bytes\":4,\"volumes\":[{\"used\":3145728}]}",
                w->now);
        c->asked_count = 0;
    }
}

static inline void restart(struct cluster *c)
{
    c->asked_count = 0;
    world_crash(&c->w);
}

static inline struct world *begin(struct cluster *c)
{
    *c = (struct cluster){0};
    world_open_as(&c->w, 3, "services", AGENT);
    c->w.on_ask_agent = on_ask_agent;
    restart(c);
    return &c->w;
}

static inline void finish(struct cluster *c)
{
    map_free(&c->directories);
    close_cluster(&c->w);
}

// The shell holds a request until the master has listed its nodes.
static inline void send(struct cluster *c, const char *method, const char *path, const char *body,
                        int status, const char *words)
{
    while (marathon_awaits_nodes(
        c->w.core, &(struct marathon_request){.method = method, .path = path}, c->w.now))
        master_tell_nodes(&c->w);
    world_store(&c->w);
    expect_answer(&c->w, method, path, body, status, words);
    world_store(&c->w);
}

// Returns "NAME NODE SIZE STATE" of each, with the random part of a name left out.
static inline const char *list(struct cluster *c)
{
    AUTO_BUF struct buf text = BUF_INIT;
    send(c, "GET", "/v2/volumes", "", 200, "");
    JSON_TREE_FOREACH (json_tree_get(c->w.json, "volumes"), one) {
        const char *name = json_tree_text(one, "name"), *mark = strrchr(name, '#');
        mark = mark != NULL ? mark : strchr(name, '@');
        buf_printf(&text, "%s%.*s %s %s %s", text.size > 0 ? ", " : "",
                   mark != NULL ? (int)(mark + 1 - name) : 100, name, json_tree_text(one, "node"),
                   json_tree_text(one, "size"), json_tree_text(one, "state"));
    }
    return arena_strdup(c->w.arena, text.size > 0 ? text.data : "");
}

static inline const char *path_of(struct cluster *c, const char *node, const char *more)
{
    list(c);
    JSON_TREE_FOREACH (json_tree_get(c->w.json, "volumes"), one)
        if (doc_is(one, "node", node))
            return FORMAT(&c->w, "/v2/volumes/%s%s", json_tree_text(one, "id"), more);
    fail_msg("No volume is on %s", node);
    return NULL;
}

static inline void expect_db(struct cluster *c, unsigned agent, int writes)
{
    assert_int_equal(world_count(&c->w, "/db"), 1);
    const struct world_task *task = world_task(&c->w, "/db", 0);
    assert_int_equal(task->agent, agent);
    assert_int_equal(directory(c, volume_of(task))->writes, writes);
}

static inline struct world *begin_with_db(struct cluster *c)
{
    struct world *w = begin(c);
    send(c, "POST", "/v2/volumes", "{'name':'data','size':100,'node':'a1'}", 201, "creating");
    send(c, "POST", "/v2/apps", DB, 201, "");
    pass(c, 20);
    expect_db(c, 1, 1);
    return w;
}

static inline void move_to(struct cluster *c, const char *node)
{
    send(c, "POST", "/v2/volumes/data/move", FORMAT(&c->w, "{'node':'%s'}", node), 202, "moving");
}
