// SPDX-License-Identifier: Apache-2.0
//
// What the API and the status show of volumes: named ones, further copies, and apps' own volumes.

#include <stdlib.h>

#include "marathon/agents/nodes.h"
#include "marathon/state/asker.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume_parts.h"

#define STUCK_NS (60 * NS_PER_S) // a move without progress is a trouble after this long

enum { USERS_SHOWN_MAX = 20 };

// ---- rows ----

static struct volume_row row_of_copy(const struct marathon *m, struct volume_copy *copy)
{
    struct volume *v = copy_find_volume(m, copy);
    return (struct volume_row){.volume = v != NULL && v->current == copy ? v : NULL, .copy = copy};
}

static struct volume_row row_of_kept(const struct marathon *m, struct reservation *r, size_t at)
{
    struct volume *v = map_get(&m->volumes->by_name, r->volumes[at].id);
    return (struct volume_row){
        .volume = v, .copy = v != NULL ? v->current : NULL, .reservation = r, .at = at};
}

static bool has_own_row(const struct marathon *m, const struct volume_copy *copy)
{
    const struct volume *v = copy_find_volume(m, copy);
    if (v == NULL)
        return copy->state != COPY_REMOVING || copy->changed_at == 0 || copy->is_refused;
    return v->target != copy && (v->current != copy || copy->reservation == NULL);
}

static const char *id_of(const struct volume_row *row)
{
    return row->reservation != NULL ? row->reservation->volumes[row->at].id : row->copy->id;
}

static const char *name_of(const struct volume_row *row)
{
    return row->volume != NULL ? row->volume->name : id_of(row);
}

static const char *agent_of(const struct volume_row *row)
{
    return row->reservation != NULL ? row->reservation->agent_id : row->copy->agent_id;
}

static int compare_rows(const void *left, const void *right)
{
    return strcmp(name_of(left), name_of(right));
}

// Lists all volumes and copies. The caller frees the rows.
static struct volume_row *list_rows(const struct marathon *m, size_t *ret_count)
{
    const struct map *const lists[] = {reservations_all(m), reservations_strays(m)};
    size_t most = m->volumes->copies.count, count = 0;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        MAP_FOREACH (lists[i], entry)
            most += ((const struct reservation *)entry->value)->volume_count;
    struct volume_row *rows = mem_calloc(most + 1, sizeof(*rows));
    MAP_FOREACH (&m->volumes->copies, entry)
        if (has_own_row(m, entry->value))
            rows[count++] = row_of_copy(m, entry->value);
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        MAP_FOREACH (lists[i], entry) {
            struct reservation *r = entry->value;
            for (size_t at = 0; (r->app != NULL || r->is_stray) && at < r->volume_count; at++)
                rows[count++] = row_of_kept(m, r, at);
        }
    }
    *ret_count = count;
    return rows;
}

bool volume_find_row(const struct marathon *m, const char *name, struct volume_row *ret_row)
{
    size_t count;
    AUTO_FREE struct volume_row *rows = list_rows(m, &count);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(name_of(&rows[i]), name) != 0 && strcmp(id_of(&rows[i]), name) != 0)
            continue;
        *ret_row = rows[i];
        return true;
    }
    return false;
}

const char *volume_row_user(const struct marathon *m, const struct volume_row *row)
{
    if (row->reservation == NULL)
        return row->copy->user;
    const struct reservation *r = row->reservation;
    if (r->is_stray) // without a known user, it is the admins'
        return r->user != NULL && strcmp(r->user, NO_USER) != 0 ? r->user : "root";
    const char *user = app_user(r->app);
    return user != NULL ? user : m->options.user;
}

int64_t volume_row_size(const struct marathon *m, const struct volume_row *row)
{
    if (row->copy != NULL)
        return row->copy->size;
    const struct node_volume *listed = volume_row_listed(m, row);
    if (listed == NULL &&
        (row->reservation->volumes[row->at].size > 0 || row->reservation->is_stray))
        return (int64_t)row->reservation->volumes[row->at].size;
    if (listed != NULL)
        return listed->size;
    const struct spec *spec = &row->reservation->app->current.spec;
    for (size_t i = 0; i < spec->volume_count; i++)
        if (strcmp(spec->volumes[i].path, row->reservation->volumes[row->at].path) == 0)
            return (int64_t)spec->volumes[i].size;
    return 0;
}

int64_t volume_row_measure(struct rest_call *c, const struct volume_row *row)
{
    return volume_measure(c, agent_of(row), id_of(row));
}

const struct node_volume *volume_row_listed(const struct marathon *m, const struct volume_row *row)
{
    const struct node *node = nodes_find(m, agent_of(row));
    for (size_t i = 0; node != NULL && i < node->volume_count; i++)
        if (text_is_equal(node->volumes[i].id, id_of(row)))
            return &node->volumes[i];
    return NULL;
}

static const char *find_state_of(const struct reservation *r, size_t at)
{
    if (r->volumes[at].is_missing)
        return "missing";
    if (r->is_stray)
        return "unclaimed";
    if (r->is_doubted && reservations_await_choice(r->app))
        return "undecided";
    return !r->is_used ? "creating" : r->holder == NULL ? "spare" : "ready";
}

const char *volume_row_state(const struct marathon *m, const struct volume_row *row)
{
    const struct volume *v = row->volume;
    const struct volume_copy *copy = row->copy;
    if (copy != NULL && copy->state == COPY_REMOVING)
        return "removing";
    const struct volume *whole = copy != NULL ? copy_find_volume(m, copy) : NULL;
    if (whole != NULL && whole->is_undecided && (v != NULL || !copy->is_missing))
        return "undecided";
    if (v != NULL && v->target != NULL)
        return "moving";
    if (copy != NULL && copy->is_missing)
        return "missing";
    if (!copy_is_reachable(m, &(struct volume_copy){.agent_id = TEXT(agent_of(row))}))
        return "unreachable";
    if (copy == NULL)
        return find_state_of(row->reservation, row->at);
    if (v == NULL)
        return "spare";
    return copy->state == COPY_NEW ? "creating" : v->size != copy->size ? "resizing" : "ready";
}

// ---- the API ----

// `lists` has, for the name of a volume, the apps and jobs whose instances mount it.
static struct json_tree *find_users(struct rest_call *c, struct map *lists, const char *name)
{
    struct json_tree *list = map_get(lists, name);
    if (list == NULL)
        map_put(lists, name, list = doc_list(c->arena));
    return list;
}

static void note_user(struct rest_call *c, struct json_tree *list, const char *id)
{
    JSON_TREE_FOREACH (list, one)
        if (strcmp(one->text, id) == 0)
            return;
    if (list->count < USERS_SHOWN_MAX)
        json_tree_add(list, doc_text(c->arena, id));
}

static void collect_users(struct rest_call *c, struct map *lists)
{
    MAP_FOREACH (instances_all(c->marathon), entry) {
        const struct app *app = ((const struct instance *)entry->value)->app;
        for (size_t at = 0; at < app->current.spec.mount_count; at++) {
            const char *name = app->current.spec.mounts[at].name;
            const struct volume *v = map_get(&c->marathon->volumes->by_name, name);
            if (v != NULL && volume_is_mounted_by(v, entry->value))
                note_user(c, find_users(c, lists, name), app->id);
        }
    }
}

static void show_move(const struct volume *v, struct json_writer *w)
{
    DOC_OPEN_OBJECT(w, "move");
    JSON_KEY_STRING(w, "node", v->target->node);
    JSON_KEY_STRING(w, "agentId", v->target->agent_id);
    JSON_KEY_STRING(w, "id", v->target->id);
    JSON_KEY_I64(w, "bytes", v->transfer.bytes);
    JSON_KEY_I64(w, "total", v->transfer.total);
    json_object_close(w);
}

// `used` is negative if it is not known.
static void show_row(struct rest_call *c, const struct volume_row *row, int64_t used,
                     struct map *lists, struct json_writer *w)
{
    const struct marathon *m = c->marathon;
    const struct volume *v = row->volume;
    const struct reservation *r = row->reservation;
    const struct node *node = nodes_find(m, agent_of(row));
    json_object_open(w);
    JSON_KEY_STRING(w, "name", name_of(row));
    JSON_KEY_STRING(w, "id", id_of(row));
    JSON_KEY_STRING(w, "user", volume_row_user(m, row));
    JSON_KEY_STRING(w, "node",
                    node != NULL        ? node->name
                    : row->copy != NULL ? row->copy->node
                                        : r->agent_id);
    JSON_KEY_STRING(w, "agentId", agent_of(row));
    JSON_KEY_I64(w, "size", volume_row_size(m, row));
    if (used >= 0)
        JSON_KEY_I64(w, "used", used);
    JSON_KEY_STRING(w, "state", volume_row_state(m, row));
    const char *message = v != NULL ? v->message : map_get(&m->volumes->messages, id_of(row));
    DOC_KEY_OPTIONAL(w, "message", message);
    if (r != NULL) {
        JSON_KEY_STRING(w, "app", r->is_stray ? r->stray_of : r->app->id);
        JSON_KEY_STRING(w, "reservation", r->id);
    } else if (v == NULL) {
        JSON_KEY_STRING(w, "copyOf", row->copy->name);
    }
    if (v != NULL && v->target != NULL)
        show_move(v, w);
    struct json_tree *users =
        v != NULL && r == NULL ? find_users(c, lists, v->name) : doc_list(c->arena);
    if (r != NULL && r->holder != NULL && reservation_gone_volume(r->holder) == NULL)
        note_user(c, users, r->app->id);
    DOC_KEY_TREE(w, "usedBy", users);
    json_object_close(w);
}

void volume_show_row(struct rest_call *c, const struct volume_row *row, int status)
{
    struct map lists = MAP_INIT;
    struct json_writer w;
    collect_users(c, &lists);
    bool measures = rest_is_get(c) && text_is_equal(rest_query(c, "embed"), "used");
    answer_open(c->answer, status, &w);
    JSON_KEY(&w, "volume");
    show_row(c, row, measures ? volume_row_measure(c, row) : VOLUME_UNTOLD, &lists, &w);
    json_object_close(&w);
    map_free(&lists);
}

void rest_list_volumes(struct rest_call *c)
{
    size_t count;
    AUTO_FREE struct volume_row *rows = list_rows(c->marathon, &count);
    struct map lists = MAP_INIT;
    struct json_writer w;
    qsort(rows, count, sizeof(*rows), compare_rows);
    collect_users(c, &lists);
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "volumes");
    for (size_t i = 0; i < count; i++)
        if (asker_reads(c, volume_row_user(c->marathon, &rows[i])))
            show_row(c, &rows[i], VOLUME_UNTOLD, &lists, &w);
    json_array_close(&w);
    json_object_close(&w);
    map_free(&lists);
}

// ---- troubles ----

static void raise_undecided(struct findings *f, const struct volume *v)
{
    AUTO_BUF struct buf choices = BUF_INIT;
    MAP_FOREACH (&f->marathon->volumes->copies, entry) {
        const struct volume_copy *copy = entry->value;
        f->looks--;
        if (copy_find_volume(f->marathon, copy) == v && !copy->is_missing)
            buf_printf(&choices, "%s%s on %s", choices.size > 0 ? ", " : "", copy->id, copy->node);
    }
    findings_raise(f, &(struct trouble){.kind = TROUBLE_VOLUME_UNDECIDED,
                                        .subject = v->name,
                                        .user = v->user,
                                        .values = {choices.size > 0 ? choices.data : "-"}});
}

bool volumes_find_troubles(struct findings *f)
{
    const struct marathon *m = f->marathon;
    while (f->looks > 0) {
        const struct map_entry *entry = findings_next(f, &m->volumes->by_name);
        if (entry == NULL)
            return true;
        const struct volume *v = entry->value;
        findings_check_dotted_name(f, "volume", v->name, v->user);
        struct trouble trouble = {.subject = v->name, .user = v->user};
        if (v->is_undecided) {
            raise_undecided(f, v);
        } else if (v->current->is_missing) {
            trouble.kind =
                f->has_backups ? TROUBLE_VOLUME_MISSING_RESTORABLE : TROUBLE_VOLUME_MISSING;
            trouble.values[0] = v->current->node;
            findings_raise(f, &trouble);
        } else if (v->target != NULL && v->transfer.progress_at != 0 &&
                   m->now.mono - v->transfer.progress_at > STUCK_NS) {
            trouble.kind = TROUBLE_VOLUME_MOVE_STUCK;
            trouble.values[0] = v->current->node;
            trouble.values[1] = v->target->node;
            findings_raise(f, &trouble);
        }
    }
    return false;
}
