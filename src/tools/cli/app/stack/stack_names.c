// SPDX-License-Identifier: Apache-2.0
//
// All owners share the ids of apps and the names of volumes. So a stack's ids and names begin with
// its owner's namespace.

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "cli/app/stack/cli_stack.h"
#include "model/project.h"
#include "model/stack_label.h"

static const struct json_tree *volumes_of(const struct json_tree *app)
{
    return json_tree_get(json_tree_get(app, "container"), "volumes");
}

static bool has_text(const struct json_tree *list, const char *text)
{
    JSON_TREE_FOREACH (list, one)
        if (text_is_equal(one->text, text))
            return true;
    return false;
}

static void set_text(struct arena *arena, struct json_tree *object, const char *key,
                     const char *text)
{
    json_tree_set(object, key, json_tree_new(arena, JSON_TREE_TEXT, text));
}

// ---- volumes that need one node ----

static bool mounts_any(const struct json_tree *app, const struct json_tree *names)
{
    JSON_TREE_FOREACH (volumes_of(app), one)
        if (has_text(names, json_tree_text(one, "volume")))
            return true;
    return false;
}

static void add_names(struct arena *arena, const struct json_tree *app, struct json_tree *names)
{
    JSON_TREE_FOREACH (volumes_of(app), one)
        if (json_tree_has(one, "volume") && !has_text(names, json_tree_text(one, "volume")))
            json_tree_add(names,
                          json_tree_new(arena, JSON_TREE_TEXT, json_tree_text(one, "volume")));
}

// A task has all its volumes on one node. If A mounts x, B mounts y and C mounts both, then A and B
// must not create their volumes on two nodes. `beside` also lets a read-only mount create a volume.
static void keep_together(struct arena *arena, const struct json_tree *apps,
                          const struct json_tree *app)
{
    struct json_tree *names = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    add_names(arena, app, names);
    size_t own_count = names->count;
    for (size_t known = 0; known < names->count;) {
        known = names->count;
        JSON_TREE_FOREACH (apps, other)
            if (mounts_any(other, names))
                add_names(arena, other, names);
    }
    JSON_TREE_FOREACH (volumes_of(app), one)
        if (json_tree_has(one, "volume") &&
            (names->count > own_count || strcmp(json_tree_text(one, "mode"), "RO") == 0))
            json_tree_set(one, "beside", json_tree_copy(arena, names));
}

// ---- names ----

void cli_stack_qualify(struct arena *arena, const struct compose_stack *file, const char *owner,
                       struct cli_stack *ret_stack)
{
    const struct json_tree *apps = json_tree_get(file->group, "apps");
    const char *space = owner != NULL ? owner_namespace(arena, owner) : NULL;
    const char *id = space != NULL ? arena_printf(arena, "/%s/%s", space, file->name)
                                   : arena_printf(arena, "/%s", file->name);
    set_text(arena, file->group, "id", id);
    JSON_TREE_FOREACH (apps, app) {
        set_text(arena, app, "id", arena_printf(arena, "%s/%s", id, json_tree_text(app, "id")));
        if (!json_tree_has(app, "labels"))
            json_tree_set(app, "labels", json_tree_new(arena, JSON_TREE_OBJECT, NULL));
        set_text(arena, json_tree_find(app, "labels"), STACK_LABEL, file->name);
        if (space == NULL)
            continue;
        set_text(arena, app, "user", owner);
        JSON_TREE_FOREACH (volumes_of(app), one) {
            const char *name = json_tree_text(one, "volume");
            if (name[0] != '\0' && !has_text(file->external_volumes, name))
                set_text(arena, one, "volume", arena_printf(arena, "%s.%s", space, name));
        }
    }
    JSON_TREE_FOREACH (apps, app)
        keep_together(arena, apps, app);
    *ret_stack = (struct cli_stack){.id = id, .name = file->name, .owner = owner};
}
