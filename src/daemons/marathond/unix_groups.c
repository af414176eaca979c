// SPDX-License-Identifier: Apache-2.0

#include "marathond/unix_groups.h"

#include "base/log.h"
#include "base/mem.h"
#include "env/users.h"
#include "wire/json_tree.h"

struct group_lookup {
    struct env_work work;
    struct marathon_server *server; // not for the thread
    struct arena *arena;
    struct json_tree *found; // see marathon_take_groups
    const char **users;
    size_t user_count;
    int result;
    struct error err;
};

static void run(struct env_work *work)
{
    struct group_lookup *l = CONTAINER_OF(work, struct group_lookup, work);
    struct user_groups *users = users_find_groups(l->arena, l->users, l->user_count);
    for (struct json_tree *one = l->found->first; one != NULL && l->result == 0; one = one->next) {
        const char **members = NULL;
        if (one->key[0] == '@')
            l->result = users_list_group(one->key + 1, users, l->arena, &members, &l->err);
        if (members != NULL)
            one->type = JSON_TREE_ARRAY;
        for (; members != NULL && *members != NULL; members++)
            json_tree_add(one, json_tree_new(l->arena, JSON_TREE_TEXT, *members));
    }
}

static void drop(struct env_work *work)
{
    arena_free(CONTAINER_OF(work, struct group_lookup, work)->arena);
}

static void on_done(struct env_work *work)
{
    struct group_lookup *l = CONTAINER_OF(work, struct group_lookup, work);
    struct marathon_server *server = l->server;
    server->group_lookup = NULL;
    if (l->result < 0)
        log_warning("The queue's groups keep their members: %s", l->err.text);
    marathon_take_groups(server->core, l->result == 0 ? l->found : NULL, env_now(server->env));
    server_touch(server);
    drop(work);
}

void unix_groups_look_up(void *ctx, const struct map *names)
{
    struct marathon_server *server = ctx;
    struct arena *arena = arena_new(0, 0);
    struct group_lookup *l = server->group_lookup = arena_alloc(arena, sizeof(*l));
    *l = (struct group_lookup){.work = {.run = run, .done = on_done, .drop = drop},
                               .server = server,
                               .arena = arena,
                               .found = json_tree_new(arena, JSON_TREE_OBJECT, NULL),
                               .users = arena_calloc(arena, names->count + 1, sizeof(*l->users))};
    MAP_FOREACH (names, entry) {
        struct json_tree *one = entry->key[0] == '@' ? json_tree_new(arena, JSON_TREE_NULL, NULL)
                                                     : json_tree_new_bool(arena, true);
        json_tree_add(l->found, one);
        one->key = arena_strdup(arena, entry->key);
        if (one->key[0] != '@')
            l->users[l->user_count++] = one->key;
    }
    env_work_start(server->env, ENV_POOL_USERS, &l->work);
}

void unix_groups_free(struct marathon_server *server)
{
    if (server->group_lookup != NULL)
        env_work_forget(&TAKE_PTR(server->group_lookup)->work);
}
