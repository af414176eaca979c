// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/rest_group_guards.h"

#include <string.h>

#include "base/codes.h"
#include "marathon/apps/group.h"
#include "marathon/definition/id.h"
#include "marathon/volumes/reservation.h"
#include "proto/marathon_requests.shape.h"

// ---- what a request would take away ----

// Returns whether a member of the wrong type asks for something that is not done.
static bool is_lost(const struct json_tree *member, const ProtobufCFieldDescriptor *field)
{
    if (field->type == PROTOBUF_C_TYPE_STRING && field->label != PROTOBUF_C_LABEL_REPEATED)
        return member->text == NULL; // a number counts as its text
    return member->count > 0 || (member->text != NULL && member->text[0] != '\0');
}

// Such a group is refused only if it takes something away.
static void note_type(struct group_wish *wish, const char *id, const struct json_tree *member,
                      const ProtobufCFieldDescriptor *field)
{
    const char *wanted = NULL;
    if (strcmp(member->key, "imageDigests") == 0)
        wanted = member->type != JSON_TREE_OBJECT ? "an object" : NULL;
    else if (field->label == PROTOBUF_C_LABEL_REPEATED)
        wanted = member->type != JSON_TREE_ARRAY ? "a list" : NULL;
    else if (field->type == PROTOBUF_C_TYPE_BOOL)
        wanted = member->type != JSON_TREE_BOOL ? "true or false" : NULL;
    else if (field->type == PROTOBUF_C_TYPE_STRING)
        wanted = member->type != JSON_TREE_TEXT ? "a text" : NULL;
    if (wanted == NULL)
        return;
    rest_warn(wish->call, "%.300s: '%s' should be %s, and may not have its effect", id, member->key,
              wanted);
    if (is_lost(member, field))
        wish->mistyped = member->key;
}

static const ProtobufCFieldDescriptor *find_field(const char *key)
{
    for (size_t i = 0; i < shape_group.type->n_fields; i++)
        if (strcmp(key, shape_group.fields[i].key) == 0)
            return &shape_group.type->fields[i];
    return NULL;
}

void guard_note_unknown(struct group_wish *wish, const char *id, const struct json_tree *given)
{
    for (const struct json_tree *one = given->first; one != NULL && one->key != NULL;
         one = one->next) {
        if (one->type == JSON_TREE_NULL)
            continue;
        const ProtobufCFieldDescriptor *field = find_field(one->key);
        // A group within another one cannot be scaled.
        bool is_misplaced = strcmp(one->key, "scaleBy") == 0 && strcmp(id, wish->call->id) != 0;
        if (field != NULL && !is_misplaced) {
            note_type(wish, id, one, field);
            continue;
        }
        rest_warn_of(wish->call, CODE_UNKNOWN_FIELD, "%.300s: an unknown field is ignored: %.100s",
                     id, one->key);
        wish->unknown = one->key;
    }
}

// Returns an app that would be deleted with the data in its volumes; or NULL.
static const struct app *find_destroyed(const struct group_wish *wish)
{
    for (size_t i = 0; i < wish->count; i++) {
        const struct app *app = app_find(wish->call->marathon, wish->changes[i].id);
        if (wish->changes[i].definition == NULL && app != NULL && reservation_holds_data(app))
            return app;
    }
    return NULL;
}

// An earlier version of a group lacks later apps. A rollback must not destroy their volumes.
bool guard_volumes(const struct group_wish *wish)
{
    const struct app *app = find_destroyed(wish);
    if (app != NULL)
        marathon_answer_error(wish->call->answer, 422,
                              "That version of the group lacks '%s', whose persistent volumes "
                              "would be destroyed. Delete it first, or send a group that has it",
                              app->id);
    return app == NULL;
}

// Returns an app that would be deleted, or lose instances to `scaleBy`; or NULL.
static const char *find_loser(const struct group_wish *wish)
{
    for (const struct change *one = wish->changes; one < wish->changes + wish->count; one++) {
        const struct app *app = app_find(wish->call->marathon, one->id);
        if (one->definition == NULL)
            return one->id;
        if (one->is_scaling && one->definition->instances < (int64_t)app->current.spec.instances)
            return one->id;
    }
    return NULL;
}

// Returns whether an empty part makes the path unsafe. Clients write the root group as "//", and
// end ids with a slash, so both pass unless data would be destroyed. `own_id` is the body's.
static bool has_empty_part(const struct group_wish *wish, const char *own_id)
{
    if (!rest_has_empty_part(wish->call))
        return false;
    if (own_id[0] == '\0')
        return strcmp(wish->call->request->path, "/v2/groups//") != 0 ||
               find_destroyed(wish) != NULL;
    bool lacks_it_too = text_ends_with(own_id + 1, "/") || strstr(own_id, "//") != NULL;
    return lacks_it_too && find_destroyed(wish) != NULL;
}

static bool refuse_other_id(const struct group_wish *wish, const char *own_id)
{
    marathon_answer_error(wish->call->answer, 422,
                          "The path names the group '%s', and the body '%.300s'. Make them agree, "
                          "or leave the id out. Nothing was changed",
                          wish->call->id, own_id);
    return false;
}

bool guard_losses(const struct group_wish *wish, const char *own_id)
{
    bool lacks_part = has_empty_part(wish, own_id);
    const char *loser = wish->count > 0 ? find_loser(wish) : NULL;
    bool is_partial = rest_is_set(wish->call, "partialUpdate", false);
    bool is_understood = wish->unknown == NULL && wish->mistyped == NULL;
    if (loser != NULL && wish->call->ignored != NULL) {
        marathon_answer_error(
            wish->call->answer, 400,
            "The parameter '%s' is not for this request, and '%s' would be "
            "deleted or scaled down. Leave the parameter out. Nothing was changed",
            wish->call->ignored, loser);
        return false;
    }
    if (loser != NULL && wish->has_other_id)
        return refuse_other_id(wish, own_id);
    if (loser == NULL || (is_understood && !lacks_part && !is_partial))
        return true;
    if (is_partial)
        marathon_answer_error(
            wish->call->answer, 422,
            "A group takes no partialUpdate, and '%s' would be deleted or scaled "
            "down. Send the apps to /v2/apps, or leave the parameter out. Nothing "
            "was changed",
            loser);
    else if (lacks_part)
        marathon_answer_error(wish->call->answer, 422,
                              "The path has an empty part, as from an unset variable, and '%s' "
                              "would be deleted or scaled down. Leave the extra slash out, or name "
                              "the whole id in the body. Nothing was changed",
                              loser);
    else if (wish->mistyped != NULL)
        marathon_answer_error(
            wish->call->answer, 422,
            "A group's '%s' has the wrong type, and '%s' would be deleted or "
            "scaled down. Correct the field, or leave it out. Nothing was changed",
            wish->mistyped, loser);
    else
        marathon_answer_error(wish->call->answer, 422,
                              "A group has no field '%.100s', and '%s' would be deleted or scaled "
                              "down. Correct the field, or leave it out. Nothing was changed",
                              wish->unknown, loser);
    return false;
}

// ---- the id in the body ----

// Returns whether `text` is the absolute id of a group inside the one that the path names.
static bool is_inside(const struct rest_call *c, const char *text)
{
    const char *own;
    if (text[0] != '/' || id_resolve(c->arena, "/", text, &own, NULL) < 0)
        return false;
    return id_is_in(own, c->id) && strcmp(own, c->id) != 0;
}

// Returns whether `text` is the path's id, whole or as seen from a group above.
static bool is_named(const struct rest_call *c, const char *text)
{
    const char *own;
    if (id_resolve(c->arena, c->id, text, &own, NULL) == 0 && strcmp(own, c->id) == 0)
        return true;
    return id_resolve(c->arena, "/", text, &own, NULL) == 0 && text_ends_with(c->id, own);
}

bool guard_own_id(struct group_wish *wish, const char *text, bool is_new)
{
    struct rest_call *c = wish->call;
    if (is_inside(c, text)) {
        marathon_answer_error(c->answer, 422,
                              "The path names the group '%s', and the body only '%s': send it to "
                              "/v2/groups%s",
                              c->id, text, text);
        return false;
    }
    if (is_new || text[0] == '\0' || is_named(c, text))
        return true;
    const char *other;
    if (group_exists(c->marathon, c->id) && id_resolve(c->arena, "/", text, &other, NULL) == 0 &&
        group_exists(c->marathon, other))
        return refuse_other_id(wish, text);
    rest_warn(c, "%s: the path's id counts, and the id '%.300s' in the body does not", c->id, text);
    wish->has_other_id = true;
    return true;
}
