// SPDX-License-Identifier: Apache-2.0
//
// What a release consists of: definitions, digests, files and volumes; and which one a rollback
// returns to.

#include "marathon/definition/id.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/secret.h"
#include "marathon/instances/digests.h"
#include "marathon/stacks/stack.h"
#include "marathon/volumes/volume.h"
#include "model/stack_label.h"

enum { UPLOADS_KEPT = 11 }; // for so many releases before the current one

const char *service_digest(const struct app *app)
{
    return runtime_has_tag(app->current.definition->container)
               ? app_digest(app, app->current.configured_at)
               : NULL;
}

bool service_differs(const struct app *app, const Marathon__App *definition, const char *digest)
{
    return !plan_is_scaling_only(app->current.definition, definition) ||
           (digest != NULL && !text_is_equal(digest, service_digest(app)));
}

char *content_capture(const struct stack *s, struct arena *arena)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    SERVICES_FOREACH (s, app) {
        json_key(&w, app->id);
        json_object_open(&w);
        DOC_KEY_RAW(&w, "definition", app->current.stored);
        JSON_KEY_I64(&w, "version", app->current.time);
        JSON_KEY_I64(&w, "configured", app->current.configured_at);
        DOC_KEY_OPTIONAL(&w, "digest", service_digest(app));
        if (deployed(app)->instances_before_stop > 0)
            JSON_KEY_I64(&w, "beforeStop", deployed(app)->instances_before_stop);
        if (once_state(app) == ONCE_SUCCEEDED)
            JSON_KEY_BOOL(&w, "stepDone", true);
        json_object_close(&w);
    }
    json_object_close(&w);
    return arena_strdup(arena, text.data);
}

void stacks_list_versions(const struct marathon *m, const char *id, int64_t before,
                          struct json_tree *versions, struct arena *arena)
{
    const struct stack *s = stack_find(m, id);
    if (s == NULL)
        return;
    RELEASES_FOREACH (s, r)
        if (release_has_content(r) && r->version < before)
            json_tree_add(versions, json_tree_new_integer(arena, r->version));
}

const char *stacks_find_content(const struct marathon *m, const char *id, int64_t version,
                                struct arena *arena)
{
    const struct stack *s = stack_find(m, id);
    if (s != NULL)
        RELEASES_FOREACH (s, r)
            if (release_has_content(r) && r->version == version)
                return r->content ?: content_capture(s, arena);
    return NULL;
}

// ---- files ----

struct listing {
    struct arena *arena;
    struct json_tree *names;
};

static void add_upload(void *ctx, const char *name, const char *, const struct place *)
{
    struct listing *l = ctx;
    if (text_starts_with(name, STACK_UPLOAD_PREFIX))
        json_tree_set(l->names, arena_strdup(l->arena, name), json_tree_new_bool(l->arena, true));
}

void content_add_uploads(const Marathon__App *definition, struct arena *arena,
                         struct json_tree *uploads)
{
    secret_visit_stored(definition, NULL, add_upload, &(struct listing){arena, uploads});
}

void release_set_content(struct release *r, const char *content)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    r->content = arena_strdup(r->arena, content);
    JSON_TREE_FOREACH (doc_parse(arena, content), one) {
        const Marathon__App *app = definition_load(arena, json_tree_get(one, "definition"));
        if (app == NULL)
            continue;
        content_add_uploads(app, r->arena, r->uploads);
        if (json_tree_has(one, "digest") && runtime_has_tag(app->container))
            doc_set_text(r->arena, r->images, arena_strdup(r->arena, app->container->docker->image),
                         arena_strdup(r->arena, json_tree_text(one, "digest")));
    }
}

// Instances may still start with the files of any release back to the last good one.
struct json_tree *stack_list_uploads(const struct stack *s, struct arena *arena)
{
    struct json_tree *names = doc_object(arena);
    const struct release *good = stack_last_good(s);
    size_t count = 0;
    SERVICES_FOREACH (s, app)
        content_add_uploads(app->current.definition, arena, names);
    RELEASES_FOREACH (s, r) {
        count += r->content != NULL;
        if (count > UPLOADS_KEPT && (good == NULL || r->number < good->number))
            break;
        if (r->content != NULL || r == stack_pending(s))
            JSON_TREE_FOREACH (r->uploads, one)
                json_tree_set(names, one->key, json_tree_new_bool(arena, true));
    }
    return names;
}

// ---- volumes ----

static void add_once(struct json_tree *names, const char *name, struct arena *arena)
{
    if (!doc_has_text(names, name))
        json_tree_add(names, doc_text(arena, arena_strdup(arena, name)));
}

void stack_claim_volumes(const struct release *r, const struct json_tree *request)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct stack *s = r->stack;
    const struct json_tree *former = doc_parse(arena, s->own_volumes);
    struct json_tree *own = doc_list(arena);
    SERVICES_FOREACH (s, app) {
        WIRE_FOREACH (app->current.definition->container, volumes, one)
            if (one->volume != NULL &&
                !doc_has_text(json_tree_get(request, "externalVolumes"), one->volume) &&
                (!doc_has_text(r->kept, app->id) || doc_has_text(former, one->volume)))
                add_once(own, one->volume, arena);
    }
    mem_free(s->own_volumes);
    s->own_volumes = doc_print(own);
    marathon_keep(s->marathon, &stored_stack, s->id);
}

// The volumes of /ann/shop are named ann.shop_NAME, and those of /shop are named shop_NAME.
struct json_tree *stack_list_volumes(const struct stack *s, bool are_own, struct arena *arena)
{
    const char *prefix = arena_printf(arena, "%s_", id_join(arena, s->id, '.'));
    const struct json_tree *own = doc_parse(arena, s->own_volumes);
    struct json_tree *names = doc_list(arena);
    SERVICES_FOREACH (s, app) {
        WIRE_FOREACH (app->current.definition->container, volumes, one) {
            const char *name = one->volume;
            if (name != NULL && map_has(volumes_all(s->marathon), name) &&
                are_own ==
                    (one->of_image || (text_starts_with(name, prefix) && doc_has_text(own, name))))
                add_once(names, name, arena);
        }
    }
    return names;
}

// ---- rollbacks ----

struct release *stack_last_good(const struct stack *s)
{
    RELEASES_FOREACH (s, r)
        if (r->is_good)
            return r;
    return NULL;
}

bool content_has(const struct json_tree *content, const struct app *app)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *one = json_tree_get(content, app->id);
    const Marathon__App *had = definition_load(arena, json_tree_get(one, "definition"));
    return had != NULL && !service_differs(app, had, json_tree_get(one, "digest")->text);
}

static bool is_deployed(const struct release *r)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *content = doc_parse(arena, r->content);
    size_t count = 0;
    SERVICES_FOREACH (r->stack, app) {
        if (!content_has(content, app))
            return false;
        count++;
    }
    return count == content->count;
}

// An unfinished rollback is repeated, or the command would undo it.
struct release *stack_find_rollback(const struct stack *s)
{
    const struct release *current = stack_current(s);
    struct release *target = stack_find_release(s, WIRE_GET(current, restores));
    if (target != NULL && target->is_good && !current->is_good)
        return target;
    RELEASES_FOREACH (s, r)
        if (r->is_good && r->content != NULL && !is_deployed(r))
            return r;
    return NULL;
}
