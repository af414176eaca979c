// SPDX-License-Identifier: Apache-2.0
//
// Finds out what the tags of a deploy stand for, before it changes anything. All services that name
// an image then get its digest.
//
// A node asks the registry, in a task of one of the stack's services (apps/prepull.h). A service
// makes one lookup at a time. A first deploy has no such service, and needs none: it stops nothing,
// and its first task resolves the tag. Lookups are not stored, so a new leader repeats them.

#include "base/codes.h"
#include "marathon/apps/prepull.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/digests.h"
#include "marathon/stacks/stack.h"

enum {
    CHECK_PATIENCE_MS = 10000,  // for a new name
    WANTED_PATIENCE_MS = 30000, // for a tag that nobody has asked to pull, and in a preview
    STALE_MS = 60000,           // then the lookups of a preview that was given up are repeated
    SHORT_DIGEST_SIZE = sizeof("sha256:") - 1 + 12,
};

struct lookup {
    const char *service;   // that makes it; NULL: none yet
    int64_t configured_at; // as in its struct tag_lookup
    bool has_ended;
    const char *digest, *failure; // with neither, no service could ask
    bool is_missing, was_rolled_back;
};

struct lookups {
    struct arena *arena;
    struct map by_image; // struct lookup
    int64_t begun_at;    // monotonic
};

void images_forget(struct stack *s)
{
    struct lookups *all = TAKE_PTR(s->lookups);
    if (all == NULL)
        return;
    map_free(&all->by_image);
    arena_free(all->arena);
}

static const char *image_of(const Marathon__App *app)
{
    return runtime_has_tag(WIRE_GET(app, container)) ? app->container->docker->image : NULL;
}

// Returns a service that has resolved the image, or NULL.
static const struct app *find_holder(const struct stack *s, const char *image)
{
    SERVICES_FOREACH (s, app)
        if (service_digest(app) != NULL && text_is_equal(image_of(app->current.definition), image))
            return app;
    return NULL;
}

// ---- which tags ----

static bool is_database(const Marathon__App *app)
{
    bool has_volume = false;
    WIRE_FOREACH (app->container, volumes, one)
        has_volume |= one->volume != NULL && !text_is_equal(one->mode, "RO");
    return has_volume && app->n_ingress == 0 && app->run_once == NULL && app->schedule == NULL;
}

static bool is_named_by_database(const struct change_set *set, const char *image)
{
    for (const struct change *one = set->changes; one < set->changes + set->count; one++)
        if (one->definition != NULL && is_database(one->definition) &&
            text_is_equal(image_of(one->definition), image))
            return true;
    return false;
}

// Whether only databases and their scheduled dumps name the image, while the stack has others. A
// newer push may convert their data, which no rollback undoes.
static bool holds_data(const struct change_set *set, const char *image)
{
    bool has_other = false;
    for (const struct change *one = set->changes; one < set->changes + set->count; one++) {
        if (one->definition == NULL || is_database(one->definition) ||
            (one->definition->schedule != NULL && is_named_by_database(set, image)))
            continue;
        if (text_is_equal(image_of(one->definition), image))
            return false;
        has_other = true;
    }
    return has_other;
}

static void need(struct release *r, const char *image, enum image_need need)
{
    if (!json_tree_has(r->lookups, image) || json_tree_integer(r->lookups, image) < need)
        json_tree_set(r->lookups, arena_strdup(r->arena, image),
                      json_tree_new_integer(r->arena, need));
}

void images_choose(struct release *r, const struct json_tree *request, const struct change_set *set)
{
    bool pulls = json_tree_is_true(request, "pull");
    bool may_lack = json_tree_is_true(request, "allowMissingImages");
    for (const struct change *one = set->changes; one < set->changes + set->count; one++) {
        const Marathon__App *app = one->definition;
        const char *image = image_of(app);
        if (image == NULL || (set->keeps_tasks && !pulls) || !stack_has_services(r->stack))
            continue;
        if (find_holder(r->stack, image) == NULL) {
            if (app->instances > 0 || app->run_once != NULL)
                need(r, image, may_lack ? IMAGE_PERMITTED : IMAGE_CHECKED);
        } else if (app->container->docker->force_pull_image ||
                   doc_has_text(json_tree_get(request, "pullServices"), one->id)) {
            need(r, image, IMAGE_REQUIRED);
        } else if (!holds_data(set, image)) {
            if (pulls || one->type == PLAN_START || one->type == PLAN_RESTART)
                need(r, image, pulls ? IMAGE_REQUIRED : IMAGE_WANTED);
        } else if (pulls) {
            const char *name = strrchr(one->id, '/') + 1;
            json_tree_add(
                r->notes,
                doc_text(r->arena, arena_printf(r->arena,
                                                "%s has data, so it keeps its digest of %s unless "
                                                "you name it: deploy FILE %s --pull",
                                                name, image, name)));
        }
    }
}

// ---- asking ----

static bool is_asking(const struct lookups *all, const struct app *app)
{
    MAP_FOREACH (&all->by_image, entry) {
        const struct lookup *l = entry->value;
        if (!l->has_ended && text_is_equal(l->service, app->id))
            return true;
    }
    return false;
}

// Prefers a service with that image, which has its login. A step cannot ask while it runs.
static void ask(const struct stack *s, const char *image, struct lookup *l)
{
    struct app *chosen = NULL;
    bool may_come = false;
    SERVICES_FOREACH (s, app) {
        if (service_digest(app) == NULL)
            continue;
        may_come = true;
        if (is_asking(s->lookups, app) || (app_runs_once(app) && app->instance_count > 0))
            continue;
        if (chosen == NULL || text_is_equal(image_of(app->current.definition), image))
            chosen = app;
    }
    l->has_ended = !may_come;
    if (chosen == NULL)
        return;
    deployed(chosen)->lookup.configured_at = 0; // one that is under way may miss a newer push
    prepull_look_up(chosen,
                    text_is_equal(image_of(chosen->current.definition), image) ? NULL : image);
    l->service = arena_strdup(s->lookups->arena, chosen->id);
    l->configured_at = deployed(chosen)->lookup.configured_at;
}

static void follow(const struct stack *s, const char *image, struct lookup *l)
{
    const struct app *app = l->service != NULL ? app_find(s->marathon, l->service) : NULL;
    const struct tag_lookup *own = app != NULL ? &deployed(app)->lookup : NULL;
    if (own == NULL || own->configured_at != l->configured_at ||
        own->configured_at < app->current.configured_at) {
        l->service = NULL; // another lookup or a change has replaced it
        ask(s, image, l);
        return;
    }
    l->digest = arena_strdup(s->lookups->arena, app_digest(app, own->configured_at));
    l->has_ended = l->digest != NULL || own->failure != NULL;
    if (l->digest != NULL) {
        const struct app *holder = find_holder(s, image);
        l->was_rolled_back = holder != NULL && app_has_left_digest(holder, l->digest);
    } else if (own->failure != NULL) {
        l->failure = arena_strdup(s->lookups->arena, own->failure);
        l->is_missing = own->cause == CODE_NO_SUCH_IMAGE;
    }
}

bool images_look_up(const struct release *r)
{
    struct stack *s = r->stack;
    int64_t now = s->marathon->now.mono;
    bool is_preview = list_is_empty(&r->link), is_done = true;
    if (s->lookups != NULL && stack_pending(s) == NULL &&
        now - s->lookups->begun_at > STALE_MS * NS_PER_MS)
        images_forget(s);
    if (s->lookups == NULL) {
        struct arena *arena = arena_new(0, 0);
        s->lookups = arena_dup(arena, &(struct lookups){.arena = arena, .begun_at = now},
                               sizeof(struct lookups));
    }
    JSON_TREE_FOREACH (r->lookups, one) {
        if (!map_has(&s->lookups->by_image, one->key))
            map_put(&s->lookups->by_image, one->key,
                    arena_zalloc(s->lookups->arena, sizeof(struct lookup)));
        struct lookup *l = map_get(&s->lookups->by_image, one->key);
        int64_t need = json_tree_integer(r->lookups, one->key);
        int64_t patience_ms = need < IMAGE_WANTED ? CHECK_PATIENCE_MS : WANTED_PATIENCE_MS;
        if (!l->has_ended)
            follow(s, one->key, l);
        is_done &= l->has_ended || ((need != IMAGE_REQUIRED || is_preview) &&
                                    now - s->lookups->begun_at >= patience_ms * NS_PER_MS);
    }
    return is_done;
}

// ---- the results ----

static void take_digest(struct release *r, const char *image, const char *digest)
{
    const struct app *holder = find_holder(r->stack, image);
    doc_set_text(r->arena, r->digests, image, arena_strdup(r->arena, digest));
    if (holder != NULL && strcmp(service_digest(holder), digest) != 0)
        json_tree_add(
            r->notes,
            doc_text(r->arena, arena_printf(r->arena, "%s has a new digest: %.*s in place of %.*s",
                                            image, SHORT_DIGEST_SIZE, digest, SHORT_DIGEST_SIZE,
                                            service_digest(holder))));
}

bool images_conclude(struct rest_call *c, struct release *r)
{
    JSON_TREE_FOREACH (r->lookups, one) {
        const struct lookup *l = map_get(&r->stack->lookups->by_image, one->key);
        const char *image = one->key, *why = l->failure ?: "Its registry has not answered";
        int64_t need = json_tree_integer(r->lookups, image);
        if (l->was_rolled_back && need == IMAGE_WANTED) {
            rest_warn(c,
                      "%s keeps its digest, since its newest push was rolled back. --pull releases "
                      "that push again",
                      image);
        } else if (l->digest != NULL) {
            take_digest(r, image, l->digest);
        } else if (need == IMAGE_REQUIRED) {
            marathon_answer_error(c->answer, 422,
                                  "Nothing was changed, since %s cannot be pulled: %s", image, why);
            return false;
        } else if (need == IMAGE_WANTED) {
            rest_warn(c, "%s cannot be pulled now, and keeps its digest: %s", image, why);
        } else if (l->is_missing && need == IMAGE_PERMITTED) {
            rest_warn(c, "The registry does not have %s, so its services cannot start yet", image);
        } else if (l->is_missing) {
            marathon_answer_error(c->answer, 422,
                                  "Nothing was changed, since the registry does not have %s. "
                                  "Correct the name, or add --force if that image will come",
                                  image);
            return false;
        }
    }
    return true;
}
