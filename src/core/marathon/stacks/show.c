// SPDX-License-Identifier: Apache-2.0
//
// Stacks and releases as the API shows them (proto/marathon_answers.proto).

#include "marathon/stacks/stack.h"
#include "marathon/state/asker.h"
#include "marathon/state/event.h"

static void put_number(struct json_writer *w, const char *key, int64_t number)
{
    if (number != 0)
        json_key_i64(w, key, number);
}

static void put_images(const struct release *r, struct json_writer *w)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *images = r->images;
    if (r == stack_current(r->stack)) {
        images = doc_object(arena);
        SERVICES_FOREACH (r->stack, app)
            if (service_digest(app) != NULL)
                doc_set_text(arena, images, app->current.definition->container->docker->image,
                             service_digest(app));
    }
    DOC_KEY_TREE(w, "images", images);
}

static void put_members(const struct release *r, bool is_whole, struct json_writer *w)
{
    JSON_KEY_I64(w, "number", r->number);
    JSON_KEY_STRING(w, "action", release_action_names[r->action]);
    JSON_KEY_STRING(w, "state", release_state_names[r->state]);
    DOC_KEY_TIME(w, "version", r->version);
    if (!is_whole)
        return;
    show_time(w, "endedAt", r->ended_at);
    DOC_KEY_OPTIONAL(w, "author", r->author);
    DOC_KEY_OPTIONAL(w, "message", r->message);
    DOC_KEY_OPTIONAL(w, "reason", r->reason);
    DOC_KEY_OPTIONAL(w, "service", r->service);
    DOC_KEY_OPTIONAL(w, "deploymentId", doc_filled(r->deployment));
    JSON_KEY_BOOL(w, "isCurrent", r == stack_current(r->stack));
    JSON_KEY_BOOL(w, "isGood", r->is_good);
    put_number(w, "restores", r->restores);
    put_number(w, "supersededBy", r->superseded_by);
    put_number(w, "rolledBackBy", r->rolled_back_by);
    DOC_KEY_TREE(w, "changes", r->changes);
    put_images(r, w);
    DOC_KEY_TREE(w, "notes", r->notes);
    DOC_KEY_TREE(w, "warnings", r->warnings);
}

void show_release(const struct release *r, bool is_whole, struct json_writer *w)
{
    json_object_open(w);
    put_members(r, is_whole, w);
    json_object_close(w);
}

static bool is_stopped(const struct stack *s)
{
    bool has_stopped = false;
    SERVICES_FOREACH (s, app) {
        if (service_has_number(app) && app->current.spec.instances > 0)
            return false;
        has_stopped |= deployed(app)->instances_before_stop > 0;
    }
    return has_stopped;
}

static bool has_files(const struct release *r, const struct json_tree *uploads)
{
    JSON_TREE_FOREACH (r->uploads, one)
        if (!json_tree_has(uploads, one->key))
            return false;
    return true;
}

void show_stack(struct rest_call *c, const struct stack *s, size_t releases_max,
                struct json_writer *w)
{
    bool is_whole = asker_reads(c, s->user);
    const struct json_tree *uploads = stack_list_uploads(s, c->arena);
    json_object_open(w);
    JSON_KEY_STRING(w, "id", s->id);
    DOC_KEY_OPTIONAL(w, "user", s->user);
    DOC_OPEN_ARRAY(w, "services");
    SERVICES_FOREACH (s, app)
        json_string(w, app->id);
    json_array_close(w);
    JSON_KEY_BOOL(w, "isStopped", is_stopped(s));
    if (is_whole) {
        DOC_KEY_TREE(w, "volumes", stack_list_volumes(s, true, c->arena));
        DOC_KEY_TREE(w, "otherVolumes", stack_list_volumes(s, false, c->arena));
        const struct release *target = stack_find_rollback(s);
        put_number(w, "rollbackTo", WIRE_GET(target, number));
        DOC_OPEN_ARRAY(w, "uploads");
        JSON_TREE_FOREACH (uploads, one)
            json_string(w, one->key);
        json_array_close(w);
    }
    DOC_OPEN_ARRAY(w, "releases");
    RELEASES_FOREACH (s, r) {
        if (releases_max-- == 0)
            break;
        json_object_open(w);
        put_members(r, is_whole, w);
        JSON_KEY_BOOL(w, "canRollBack", is_whole && r->content != NULL && has_files(r, uploads));
        json_object_close(w);
    }
    json_array_close(w);
    json_object_close(w);
}

void event_release(const struct release *r)
{
    struct event e;
    event_open(r->stack->marathon, &e, "release_changed_event");
    JSON_KEY_STRING(&e.w, "stackId", r->stack->id);
    JSON_KEY_I64(&e.w, "number", r->number);
    JSON_KEY_STRING(&e.w, "state", release_state_names[r->state]);
    event_close(&e);
}
