// SPDX-License-Identifier: Apache-2.0
//
// The records of volumes and copies, and their stored form.

#include <stdarg.h>

#include "base/check.h"
#include "base/uuid.h"
#include "marathon/agents/nodes.h"

#include "marathon/volumes/volume_parts.h"

// ---- volumes ----

void volume_keep(struct marathon *m, const struct volume *v)
{
    marathon_keep(m, &stored_volume, v->name);
    m->volumes->is_touched = true;
}

struct volume *volume_new(struct marathon *m, const char *name, const char *user, int64_t size)
{
    struct volume *v = mem_zalloc(sizeof(*v));
    *v = (struct volume){.name = mem_strdup(name), .user = mem_strdup(user), .size = size};
    CHECK(map_put(&m->volumes->by_name, name, v) == NULL);
    return v;
}

void volume_free(struct marathon *m, struct volume *v)
{
    volume_keep(m, v);
    map_remove(&m->volumes->by_name, v->name);
    mem_free(v->transfer.ticket);
    mem_free(v->message);
    mem_free(v->name);
    mem_free(v->user);
    mem_free(v);
}

void volume_note(struct marathon *m, struct volume *v, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    if (text_is_equal(v->message, text.data))
        return;
    mem_free(v->message);
    v->message = buf_take(&text);
    volume_keep(m, v);
}

// Only the owner may, and not even root: a member could take a name first, and read root's data.
bool volume_allows_user(const struct marathon *m, const struct volume *v, const char *user)
{
    user = doc_filled(user) != NULL ? user : m->options.user;
    return strcmp(user, v->user) == 0;
}

bool volume_is_mounted_by(const struct volume *v, const struct instance *i)
{
    const struct spec *spec = &i->app->current.spec;
    for (size_t at = 0; at < spec->mount_count; at++)
        if (strcmp(spec->mounts[at].name, v->name) == 0)
            return volume_allows_user(i->marathon, v, app_user(i->app));
    return false;
}

// ---- copies ----

void copy_keep(struct marathon *m, const struct volume_copy *copy)
{
    marathon_keep(m, &stored_volume_copy, copy->id);
    m->volumes->is_touched = true;
}

static void count_reservation(struct volumes *all, const char *id, int change)
{
    if (id == NULL)
        return;
    intptr_t count = (intptr_t)map_remove(&all->reservations, id) + change;
    if (count > 0)
        map_put(&all->reservations, id, (void *)count);
}

bool volumes_hold_reservation(const struct marathon *m, const char *id)
{
    return map_has(&m->volumes->reservations, id);
}

struct volume_copy *copy_add(struct marathon *m, const struct volume_copy *given)
{
    struct volume_copy *copy = mem_alloc(sizeof(*copy));
    *copy = *given;
    char **const texts[] = {&copy->id,       &copy->name, &copy->user,        &copy->role,
                            &copy->agent_id, &copy->node, &copy->reservation, &copy->path};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        *texts[i] = mem_strdup(*texts[i]);
    CHECK(map_put(&m->volumes->copies, copy->id, copy) == NULL);
    count_reservation(m->volumes, copy->reservation, 1);
    m->volumes->new_count += copy->state == COPY_NEW;
    marathon_note_role(m, copy->role);
    return copy;
}

// Draws a copy's id. An app's own volume keeps the form of Marathon's ids, "APP#PATH#UUID".
static char *draw_id(struct marathon *m, const struct volume *v, bool is_named)
{
    struct uuid uuid = uuid_random(&m->prng);
    char text[UUID_TEXT_SIZE];
    uuid_text(&uuid, text);
    const char *mark = strrchr(v->name, '#');
    if (is_named)
        return mem_printf("%s@%s", v->name, strrchr(text, '-') + 1);
    return mem_printf("%.*s%s", mark != NULL ? (int)(mark + 1 - v->name) : 0, v->name, text);
}

struct volume_copy *copy_plan(struct marathon *m, const struct volume *v, const char *agent_id,
                              const char *node, const char *reservation)
{
    AUTO_FREE char *id = draw_id(m, v, reservation == NULL);
    bool is_named = reservation == NULL;
    struct volume_copy *copy =
        copy_add(m, &(struct volume_copy){
                        .id = id,
                        .name = v->name,
                        .user = v->user,
                        .role = is_named ? TEXT(m->options.role) : v->current->role,
                        .agent_id = TEXT(agent_id),
                        .node = TEXT(node),
                        .reservation = TEXT(reservation),
                        .path = is_named ? NULL : v->current->path,
                        .size = v->size,
                    });
    copy_keep(m, copy);
    return copy;
}

void copy_free(struct marathon *m, struct volume_copy *copy)
{
    copy_keep(m, copy);
    marathon_note_role(m, copy->role);
    count_reservation(m->volumes, copy->reservation, -1);
    map_remove(&m->volumes->copies, copy->id);
    char *const texts[] = {copy->id,       copy->name, copy->user,        copy->role,
                           copy->agent_id, copy->node, copy->reservation, copy->path};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        mem_free(texts[i]);
    mem_free(copy);
}

void copy_remove(struct marathon *m, struct volume_copy *copy)
{
    copy->state = COPY_REMOVING;
    copy->is_unsettled = copy->has_old_order = false;
    copy_keep(m, copy);
}

struct volume *copy_find_volume(const struct marathon *m, const struct volume_copy *copy)
{
    struct volume *v = map_get(&m->volumes->by_name, copy->name);
    if (v == NULL || copy->state == COPY_REMOVING)
        return NULL;
    return strcmp(v->user, copy->user) == 0 ? v : NULL;
}

bool copy_is_in_use(const struct marathon *m, const struct volume_copy *copy)
{
    const struct volume *v = copy_find_volume(m, copy);
    return v != NULL && (v->current == copy || v->target == copy);
}

bool copy_is_lagging(const struct marathon *m, const struct volume_copy *copy)
{
    return copy->changed_at != 0 && m->now.mono - copy->changed_at < VOLUME_LAG_NS;
}

bool copy_is_reachable(const struct marathon *m, const struct volume_copy *copy)
{
    const struct node *node = nodes_find(m, copy->agent_id);
    if (node == NULL)
        return !nodes_are_known(m);
    return node->state != NODE_UNREACHABLE && !node->is_disconnected;
}

// ---- all of them ----

static void on_timer(struct timer *timer, struct instant)
{
    CONTAINER_OF(timer, struct volumes, timer)->is_touched = true;
}

void volumes_wake_at(struct marathon *m, int64_t deadline)
{
    struct timer *timer = &m->volumes->timer;
    if (!timer_is_set(timer) || deadline < timer->deadline)
        timer_set(&m->timers, timer, deadline);
}

void volumes_begin(struct marathon *m)
{
    m->volumes = arena_zalloc(m->arena, sizeof(*m->volumes));
    *m->volumes = (struct volumes){.marathon = m, .is_touched = true, .timer.run = on_timer};
}

void volumes_free(struct marathon *m)
{
    struct volumes *all = m->volumes;
    MAP_FOREACH (&all->by_name, entry)
        volume_free(m, entry->value);
    MAP_FOREACH (&all->copies, entry)
        copy_free(m, entry->value);
    MAP_FOREACH (&all->messages, entry)
        mem_free(entry->value);
    map_free(&all->messages);
    MAP_FOREACH (&all->measurements, entry)
        mem_free(entry->value);
    map_free(&all->measurements);
    map_free(&all->by_name);
    map_free(&all->copies);
    map_free(&all->reservations);
    timer_cancel(&m->timers, &all->timer);
}

bool volumes_need_step(const struct marathon *m)
{
    return m->volumes->is_touched;
}

bool volumes_wait(const struct marathon *m)
{
    return m->volumes->wants_offers;
}

void volumes_add_roles(const struct marathon *m, struct map *roles)
{
    MAP_FOREACH (&m->volumes->copies, entry)
        map_put(roles, ((const struct volume_copy *)entry->value)->role, entry->value);
}

// ---- storage ----

static const char *const state_names[] = {"new", "made", "removing"};

static char *write_copy(const struct marathon *m, const char *id)
{
    const struct volume_copy *copy = map_get(&m->volumes->copies, id);
    if (copy == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "name", copy->name);
    JSON_KEY_STRING(&w, "user", copy->user);
    JSON_KEY_STRING(&w, "role", copy->role);
    JSON_KEY_STRING(&w, "agent", copy->agent_id);
    JSON_KEY_STRING(&w, "node", copy->node);
    DOC_KEY_OPTIONAL(&w, "reservation", copy->reservation);
    DOC_KEY_OPTIONAL(&w, "path", copy->path);
    JSON_KEY_I64(&w, "size", copy->size);
    JSON_KEY_STRING(&w, "state", state_names[copy->state]);
    JSON_KEY_BOOL(&w, "unsettled", copy->is_unsettled);
    if (copy->is_unconfirmed)
        JSON_KEY_BOOL(&w, "unconfirmed", true);
    json_object_close(&w);
    return buf_take(&text);
}

static int read_copy(struct marathon *m, const struct stored_record *record, struct error *)
{
    const struct json_tree *json = record->json;
    copy_add(m,
             &(struct volume_copy){
                 .id = TEXT(record->id),
                 .name = TEXT(json_tree_text(json, "name")),
                 .user = TEXT(json_tree_text(json, "user")),
                 .role = TEXT(json_tree_text(json, "role")),
                 .agent_id = TEXT(json_tree_text(json, "agent")),
                 .node = TEXT(json_tree_text(json, "node")),
                 .reservation = doc_filled(json_tree_text(json, "reservation")),
                 .path = doc_filled(json_tree_text(json, "path")),
                 .size = json_tree_integer(json, "size"),
                 .state = doc_is(json, "state", "removing") ? COPY_REMOVING
                          : doc_is(json, "state", "new")    ? COPY_NEW
                                                            : COPY_MADE,
                 .is_unsettled = json_tree_is_true(json, "unsettled"),
                 .is_unconfirmed = json_tree_is_true(json, "unconfirmed"),
                 .has_old_order = doc_is(json, "state", "removing") || doc_is(json, "state", "new"),
             });
    return 0;
}

const struct stored_kind stored_volume_copy = {
    .prefix = "volume-copy",
    .id = STORED_BY_NAME,
    .write = write_copy,
    .read = read_copy,
};

static char *write_volume(const struct marathon *m, const char *name)
{
    const struct volume *v = map_get(&m->volumes->by_name, name);
    if (v == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "user", v->user);
    JSON_KEY_I64(&w, "size", v->size);
    JSON_KEY_STRING(&w, "current", v->current->id);
    if (v->target != NULL)
        JSON_KEY_STRING(&w, "target", v->target->id);
    JSON_KEY_BOOL(&w, "undecided", v->is_undecided);
    DOC_KEY_OPTIONAL(&w, "message", v->message);
    json_object_close(&w);
    return buf_take(&text);
}

static int read_volume(struct marathon *m, const struct stored_record *record, struct error *)
{
    const struct json_tree *json = record->json;
    struct volume_copy *current = map_get(&m->volumes->copies, json_tree_text(json, "current"));
    if (current == NULL)
        return STORED_ORPHAN;
    struct volume *v =
        volume_new(m, record->id, json_tree_text(json, "user"), json_tree_integer(json, "size"));
    v->current = current;
    v->target = map_get(&m->volumes->copies, json_tree_text(json, "target"));
    v->transfer.is_loaded = v->target != NULL;
    v->is_undecided = json_tree_is_true(json, "undecided");
    v->message = mem_strdup(doc_filled(json_tree_text(json, "message")));
    return 0;
}

const struct stored_kind stored_volume = {
    .prefix = "volume",
    .id = STORED_BY_NAME,
    .write = write_volume,
    .read = read_volume,
};
