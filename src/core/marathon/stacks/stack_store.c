// SPDX-License-Identifier: Apache-2.0
//
// The stored forms. A stack is {"user", "ownVolumes"}. A release has the members of its
// struct, and its key ends with its number in ten digits, so that the oldest is loaded first.

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "marathon/definition/id.h"
#include "marathon/stacks/stack.h"

static char *write_stack(const struct marathon *m, const char *id)
{
    const struct stack *s = stack_find(m, id);
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (s == NULL)
        return NULL;
    doc_begin(&w, &text);
    DOC_KEY_OPTIONAL(&w, "user", s->user);
    DOC_KEY_RAW(&w, "ownVolumes", s->own_volumes);
    json_object_close(&w);
    return buf_take(&text);
}

static int read_stack(struct marathon *m, const struct stored_record *record, struct error *)
{
    struct stack *s = stack_open(m, record->id);
    s->user = mem_strdup(json_tree_get(record->json, "user")->text);
    if (json_tree_get(record->json, "ownVolumes")->type == JSON_TREE_ARRAY) {
        mem_free(s->own_volumes);
        s->own_volumes = doc_print(json_tree_get(record->json, "ownVolumes"));
    }
    return 0;
}

const struct stored_kind stored_stack = {
    .prefix = "stack",
    .id = STORED_BY_PATH,
    .write = write_stack,
    .read = read_stack,
};

// ---- releases ----

// Members that are 0, false, NULL or empty are left out.
#define MEMBER(key, kind, name) {key, kind, offsetof(struct release, name)}
static const struct member {
    const char *key;
    enum json_tree_type type; // an object stands for a list too
    size_t offset;
} members[] = {
    MEMBER("version", JSON_TREE_NUMBER, version),
    MEMBER("ended", JSON_TREE_NUMBER, ended_at),
    MEMBER("author", JSON_TREE_TEXT, author),
    MEMBER("user", JSON_TREE_TEXT, user),
    MEMBER("query", JSON_TREE_TEXT, query),
    MEMBER("message", JSON_TREE_TEXT, message),
    MEMBER("rollsBack", JSON_TREE_BOOL, rolls_back),
    MEMBER("restores", JSON_TREE_NUMBER, restores),
    MEMBER("automatic", JSON_TREE_BOOL, is_automatic),
    MEMBER("lookups", JSON_TREE_OBJECT, lookups),
    MEMBER("digests", JSON_TREE_OBJECT, digests),
    MEMBER("kept", JSON_TREE_OBJECT, kept),
    MEMBER("numbers", JSON_TREE_OBJECT, numbers),
    MEMBER("volumes", JSON_TREE_OBJECT, volumes),
    MEMBER("deployment", JSON_TREE_TEXT, deployment),
    MEMBER("changed", JSON_TREE_BOOL, has_changed),
    MEMBER("changes", JSON_TREE_OBJECT, changes),
    MEMBER("good", JSON_TREE_BOOL, is_good),
    MEMBER("excused", JSON_TREE_BOOL, is_excused),
    MEMBER("reason", JSON_TREE_TEXT, reason),
    MEMBER("service", JSON_TREE_TEXT, service),
    MEMBER("supersededBy", JSON_TREE_NUMBER, superseded_by),
    MEMBER("rolledBackBy", JSON_TREE_NUMBER, rolled_back_by),
    MEMBER("notes", JSON_TREE_OBJECT, notes),
    MEMBER("warnings", JSON_TREE_OBJECT, warnings),
    MEMBER("uploads", JSON_TREE_OBJECT, uploads),
};

static void put_member(const struct member *m, const void *at, struct json_writer *w)
{
    if (m->type == JSON_TREE_NUMBER && *(const int64_t *)at != 0) {
        json_key_i64(w, m->key, *(const int64_t *)at);
    } else if (m->type == JSON_TREE_BOOL && *(const bool *)at) {
        json_key_bool(w, m->key, true);
    } else if (m->type == JSON_TREE_TEXT && *(const char *const *)at != NULL) {
        json_key_string(w, m->key, *(const char *const *)at);
    } else if (m->type == JSON_TREE_OBJECT && (*(struct json_tree *const *)at)->count > 0) {
        json_key(w, m->key);
        json_tree_put(w, *(struct json_tree *const *)at);
    }
}

static void read_member(const struct member *m, const struct json_tree *json, struct arena *arena,
                        void *at)
{
    const struct json_tree *value = json_tree_get(json, m->key);
    if (m->type == JSON_TREE_NUMBER)
        *(int64_t *)at = json_tree_integer(json, m->key);
    else if (m->type == JSON_TREE_BOOL)
        *(bool *)at = json_tree_is_true(json, m->key);
    else if (m->type == JSON_TREE_TEXT)
        *(const char **)at = arena_strdup(arena, value->text);
    else if (value->type == (*(struct json_tree **)at)->type)
        *(struct json_tree **)at = json_tree_copy(arena, value);
}

void release_keep(const struct release *r)
{
    AUTO_FREE char *id = mem_printf("%s/%010" PRId64, r->stack->id, r->number);
    marathon_keep(r->stack->marathon, &stored_release, id);
}

static struct stack *find_stack(const struct marathon *m, const char *id, int64_t *ret_number)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    *ret_number = strtoll(strrchr(id, '/') + 1, NULL, 10);
    return stack_find(m, id_parent(arena, id));
}

static char *write_release(const struct marathon *m, const char *id)
{
    int64_t number;
    const struct stack *s = find_stack(m, id, &number);
    const struct release *r = s != NULL ? stack_find_release(s, number) : NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (r == NULL)
        return NULL;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "action", release_action_names[r->action]);
    JSON_KEY_STRING(&w, "state", release_state_names[r->state]);
    JSON_KEY_BOOL(&w, "byMember", r->rights == MARATHON_MEMBER);
    if (r->watch_ms != WATCH_DEFAULT)
        JSON_KEY_I64(&w, "watch", r->watch_ms);
    for (const struct member *one = members; one < members + ARRAY_COUNT(members); one++)
        put_member(one, (const char *)r + one->offset, &w);
    DOC_KEY_OPTIONAL(&w, "body", r->body);
    if (r->content != NULL)
        DOC_KEY_RAW(&w, "content", r->content);
    json_object_close(&w);
    return buf_take(&text);
}

static int find_name(const char *const *names, int count, const char *name)
{
    while (--count >= 0 && strcmp(names[count], name) != 0)
        continue;
    return count;
}

// Returns whether the state machine can go on with the release.
static bool is_whole(const struct release *r)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    JSON_TREE_FOREACH (r->volumes, name)
        if (name->text == NULL)
            return false;
    if (r->state > RELEASE_WAITING)
        return true;
    return r->action == ACTION_DEPLOY ? doc_parse(arena, r->body ?: "") != NULL
                                      : r->action != ACTION_EDIT;
}

static int read_release(struct marathon *m, const struct stored_record *record, struct error *err)
{
    const struct json_tree *json = record->json;
    int64_t number;
    struct stack *s = find_stack(m, record->id, &number);
    int action = find_name(release_action_names, ACTION_COUNT, json_tree_text(json, "action"));
    int state = find_name(release_state_names, RELEASE_STATE_COUNT, json_tree_text(json, "state"));
    if (s == NULL)
        return STORED_ORPHAN;
    if (action < 0 || state < 0 || number <= WIRE_GET(stack_newest(s), number))
        return error_set(err, -EBADMSG, "it has no valid number, action or state");
    struct release *r = release_new(s, (enum release_action)action, number);
    list_prepend(&s->releases, &r->link);
    r->state = (enum release_state)state;
    r->rights = json_tree_is_true(json, "byMember") ? MARATHON_MEMBER : MARATHON_ADMIN;
    r->watch_ms = json_tree_has(json, "watch") ? json_tree_integer(json, "watch") : WATCH_DEFAULT;
    for (const struct member *one = members; one < members + ARRAY_COUNT(members); one++)
        read_member(one, json, r->arena, (char *)r + one->offset);
    r->body = mem_strdup(json_tree_get(json, "body")->text);
    AUTO_FREE char *content = doc_print(json_tree_get(json, "content"));
    if (json_tree_get(json, "content")->type == JSON_TREE_OBJECT)
        release_set_content(r, content);
    return is_whole(r) ? 0 : error_set(err, -EBADMSG, "its request is damaged");
}

const struct stored_kind stored_release = {
    .prefix = "release",
    .id = STORED_BY_PATH,
    .write = write_release,
    .read = read_release,
};
