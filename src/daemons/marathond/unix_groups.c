// SPDX-License-Identifier: Apache-2.0

#include "marathond/unix_groups.h"

#include "base/mem.h"
#include "env/users.h"
#include "wire/json_tree.h"

struct group_lookup {
    struct env_work work;
    struct marathon_server *server; // not for the thread
    struct arena *arena;
    struct json_tree *found; // see marathon_take_groups
};

static void add_member(struct arena *arena, struct json_tree *group, const char *user,
                       bool is_listed)
{
    struct json_tree *one = json_tree_new_bool(arena, is_listed);
    json_tree_add(group, one);
    one->key = arena_strdup(arena, user);
}

// `of_users` has an item for each name of the lookup. A later member replaces one of the same name.
static void look_up_group(struct group_lookup *l, struct json_tree *group,
                          const struct user_groups *of_users)
{
    gid_t id;
    const char **listed = users_list_group(l->arena, group->key + 1, &id);
    if (listed == NULL)
        return;
    group->type = JSON_TREE_OBJECT;
    JSON_TREE_FOREACH (l->found, user)
        if (users_has_group(of_users++, id))
            add_member(l->arena, group, user->key, false);
    for (; *listed != NULL; listed++)
        add_member(l->arena, group, *listed, true);
}

static void run(struct env_work *work)
{
    struct group_lookup *l = CONTAINER_OF(work, struct group_lookup, work);
    struct user_groups *all = arena_calloc(l->arena, l->found->count, sizeof(*all)), *next = all;
    for (struct json_tree *one = l->found->first; one != NULL; one = one->next, next++) {
        if (one->key[0] != '@')
            *next = users_find_groups(l->arena, one->key);
        if (next->ids == NULL)
            one->type = JSON_TREE_NULL;
    }
    for (struct json_tree *one = l->found->first; one != NULL; one = one->next)
        if (one->key[0] == '@')
            look_up_group(l, one, all);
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
    marathon_take_groups(server->core, l->found, env_now(server->env));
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
                               .found = json_tree_new(arena, JSON_TREE_OBJECT, NULL)};
    MAP_FOREACH (names, entry)
        add_member(arena, l->found, entry->key, true);
    env_work_start(server->env, ENV_POOL_USERS, &l->work);
}

void unix_groups_free(struct marathon_server *server)
{
    if (server->group_lookup != NULL)
        env_work_forget(&TAKE_PTR(server->group_lookup)->work);
}
