// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/former.h"

#include "marathon/definition/rollout.h"

static void free_former(struct former *former)
{
    version_clear(&former->version);
    mem_free(former->text);
    mem_free(former->role);
    mem_free(former);
}

static struct former *new_former(const char *text, const struct json_tree *stored)
{
    struct former *former = mem_zalloc(sizeof(*former));
    former->text = mem_strdup(text);
    former->version.time = json_tree_integer(stored, "version");
    former->version.configured_at = json_tree_integer(stored, "configured");
    former->role = mem_strdup(json_tree_text(json_tree_get(stored, "definition"), "role"));
    return former;
}

void steps_set_former(struct app *app, const char *text, size_t part)
{
    struct deployed *own = deployed(app);
    if (text == NULL && own->former == NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *stored = text != NULL ? doc_parse(arena, text) : NULL;
    if (own->former != NULL) {
        marathon_note_role(app->marathon, own->former->role);
        free_former(TAKE_PTR(own->former));
    }
    if (stored != NULL && json_tree_get(stored, "definition")->type == JSON_TREE_OBJECT) {
        own->former = new_former(text, stored);
        own->former->part = part;
        marathon_note_role(app->marathon, own->former->role);
    }
    marathon_keep(app->marathon, &stored_app, app->id);
}

void steps_read_former(struct app *app, const struct json_tree *stored)
{
    AUTO_FREE char *text = doc_print(json_tree_get(stored, "former"));
    steps_set_former(app, text, (size_t)json_tree_integer(stored, "part"));
}

const struct version *steps_former_version(struct app *app)
{
    struct former *former = deployed(app)->former;
    if (former->version.definition == NULL) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        version_define(&former->version, app_parse(former->text, arena));
    }
    former->version.spec.instances = app->current.spec.instances;
    return &former->version;
}

size_t steps_target(const struct app *app, size_t instances)
{
    const struct deployed *own = deployed(app);
    if (own->former == NULL)
        return instances;
    if (own->change != NULL && own->plan == PLAN_NONE)
        return 0;
    return rollout_target(app->current.definition, own->former->part, instances);
}

size_t steps_room(const struct app *app)
{
    size_t launched = 0, target = steps_target(app, app->current.spec.instances);
    if (deployed(app)->former == NULL)
        return SIZE_MAX;
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        launched +=
            i->state != INSTANCE_SCHEDULED && instance_is_alive(i) && !instance_is_outdated(i);
    return target > launched ? target - launched : 0;
}
