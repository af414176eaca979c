// SPDX-License-Identifier: Apache-2.0

#include "marathon/volumes/reservation.h"

#include <string.h>

#include "base/check.h"
#include "marathon/definition/id.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/instances/instances.h"
#include "marathon/instances/queue.h"
#include "marathon/volumes/reservation_parts.h"
#include "model/value.h"

#define ASKED_MAX_NS (20 * NS_PER_S)          // a new reservation must be offered within this
#define FREEING_MAX_NS (24 * 3600 * NS_PER_S) // then we stop trying to free it

static void on_timer(struct timer *timer, struct instant now);

// ---- life cycle ----

static struct reservation *allocate(struct marathon *m, const char *id, struct map *list)
{
    struct reservation *r = mem_zalloc(sizeof(*r));
    r->id = mem_strdup(id);
    r->marathon = m;
    r->timer.run = on_timer;
    list_init(&r->in_app);
    CHECK(map_put(list, id, r) == NULL);
    return r;
}

struct reservation *reservation_new(struct marathon *m, const char *id)
{
    reservations_watch_agents(m);
    return allocate(m, id, &m->reservations->by_id);
}

struct reservation *reservation_new_stray(struct marathon *m, const char *id)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *app_id = id_of_label(arena, id);
    struct reservation *r = allocate(m, id, &m->reservations->strays);
    r->is_stray = r->is_used = r->is_doubted = r->is_spare = true;
    r->stray_of = mem_strdup(app_id != NULL ? app_id : "");
    r->agent_id = mem_strdup("");
    r->role = mem_strdup("*");
    r->since = marathon_now_ms(m);
    return r;
}

void reservation_keep(const struct reservation *r)
{
    marathon_keep(r->marathon, r->is_stray ? &stored_stray : &stored_reservation, r->id);
}

void reservation_enlist(struct reservation *r, struct app *app)
{
    struct marathon *m = r->marathon;
    reservation_keep(r);
    map_remove(&m->reservations->strays, r->id);
    CHECK(map_put(&m->reservations->by_id, r->id, r) == NULL);
    r->is_stray = false;
    r->app = app;
    list_prepend(&app->reservations, &r->in_app);
    marathon_note_role(m, r->role); // only that role is offered the reservation
    reservations_watch_agents(m);
    reservation_keep(r);
    app_touch(app);
}

void kept_volume_clear(struct kept_volume *volume)
{
    mem_free(volume->path);
    mem_free(volume->uuid);
    mem_free(volume->id);
}

void reservation_free(struct reservation *r)
{
    struct marathon *m = r->marathon;
    if (r->holder != NULL)
        r->holder->reservation = NULL;
    m->reservations->freeing_count -= r->app == NULL && !r->is_stray;
    marathon_note_role(m, r->role);
    list_remove(&r->in_app);
    timer_cancel(&m->timers, &r->timer);
    map_remove(r->is_stray ? &m->reservations->strays : &m->reservations->by_id, r->id);
    reservation_keep(r);
    mem_free(r->stray_of);
    mem_free(r->user);
    for (size_t i = 0; i < r->volume_count; i++)
        kept_volume_clear(&r->volumes[i]);
    doc_free_texts(r->values, r->value_count);
    mem_free(r->volumes);
    mem_free(r->role);
    mem_free(r->agent_id);
    mem_free(r->id);
    mem_free(r);
}

void reservation_set_timer(struct reservation *r)
{
    struct marathon *m = r->marathon;
    int64_t limit = r->app == NULL ? FREEING_MAX_NS : ASKED_MAX_NS;
    int64_t passed = marathon_age_ms(m, &r->since) * NS_PER_MS;
    if (r->app != NULL && r->is_used)
        timer_cancel(&m->timers, &r->timer);
    else
        timer_set(&m->timers, &r->timer,
                  time_add(m->now.mono, limit > passed ? limit - passed : 0));
}

void reservation_give_up(struct reservation *r)
{
    struct marathon *m = r->marathon;
    if (r->holder != NULL)
        r->holder->reservation = NULL;
    r->holder = NULL;
    r->app = NULL;
    r->since = marathon_now_ms(m);
    list_remove(&r->in_app);
    m->reservations->freeing_count++;
    queue_want_offers(m);
    marathon_keep(m, &stored_reservation, r->id);
    reservation_set_timer(r);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct reservation *r = CONTAINER_OF(timer, struct reservation, timer);
    r->marathon->now = now;
    if (r->app == NULL) {
        freed_add(r->marathon, r->id);
        reservation_free(r); // it was freed, or its agent is gone
    } else if (r->is_loaded) {
        app_touch(r->app);
        queue_want_offers(r->marathon);
        reservation_free(r); // in an older copy of the state it may hold data by now
    } else {
        app_touch(r->app);
        reservation_give_up(r); // its instance will reserve again
    }
}

// Volumes return in the reverse of the order in which their instances were stopped.
static bool returns_before(const struct reservation *a, const struct reservation *b)
{
    if (a->is_spare != b->is_spare)
        return b->is_spare;
    if (a->is_doubted != b->is_doubted)
        return b->is_doubted;
    if (a->left_in != b->left_in)
        return a->left_in > b->left_in;
    return a->app->current.spec.kills_oldest ? a->since > b->since : a->since < b->since;
}

void reservation_take_over(struct instance *i)
{
    struct reservation *best = NULL;
    LIST_FOREACH (&i->app->reservations, struct reservation, in_app, r) {
        if (r->holder != NULL)
            break;
        best = best == NULL || returns_before(r, best) ? r : best;
    }
    if (best == NULL)
        return;
    if (!(best->is_doubted || best->is_spare) || !reservations_await_choice(i->app))
        reservation_give(best, i);
}

void reservation_add_value(struct reservation *r, const char *value)
{
    r->values = mem_realloc_array(r->values, r->value_count + 1, sizeof(*r->values));
    r->values[r->value_count++] = mem_strdup(value);
}

void reservation_use(struct reservation *r)
{
    if (r->is_used && !r->is_doubted)
        return;
    r->is_used = true;
    r->is_doubted = false;
    reservation_set_timer(r);
    marathon_keep(r->marathon, &stored_reservation, r->id);
}

void reservation_leave(struct instance *i)
{
    struct reservation *r = i->reservation;
    if (r == NULL)
        return;
    i->reservation = NULL;
    r->holder = NULL;
    r->left_in = i->app->current.time;
    // Its task may still run, or an update has ended it. Neither says anything about its data.
    r->was_live |= r->is_doubted && (i->state >= INSTANCE_UNREACHABLE || instance_is_outdated(i));
    list_remove(&r->in_app);
    list_prepend(&i->app->reservations, &r->in_app);
    if (r->is_used)
        marathon_keep(r->marathon, &stored_reservation, r->id);
    else
        reservation_give_up(r); // it holds no data
}

void reservation_wipe(struct instance *i)
{
    if (i->reservation != NULL)
        reservation_give_up(i->reservation);
}

const char *reservation_agent_with_data(const struct instance *i)
{
    return i->reservation != NULL && i->reservation->is_used ? i->reservation->agent_id : NULL;
}

bool reservation_is_missing(const struct instance *i)
{
    return i->reservation != NULL && i->reservation->is_missing;
}

void reservation_put_remaining(const struct instance *i, struct buf *out)
{
    const struct reservation *r = i->reservation;
    for (size_t at = 0; at < r->volume_count; at++)
        if (!r->volumes[at].is_missing)
            buf_printf(out, "%s%s", out->size > 0 ? ", " : "", r->volumes[at].id);
}

bool reservation_lacks_room(const struct instance *i)
{
    return i->reservation != NULL && i->reservation->lacks_room;
}

const char *reservation_must_grow(const struct instance *i, struct amounts *ret_lack)
{
    *ret_lack = reservation_lacks_room(i) ? i->reservation->lack : (struct amounts){0};
    return amounts_are_zero(*ret_lack) ? NULL : i->reservation->agent_id;
}

int64_t reservation_made_at(const struct instance *i)
{
    return i->reservation != NULL ? i->reservation->since : INT64_MAX;
}

size_t reservation_count(const struct app *app)
{
    size_t count = 0;
    for (const struct list *at = app->reservations.next; at != &app->reservations; at = at->next)
        count++;
    return count;
}

bool reservation_holds_data(const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r)
        if (r->is_used)
            return true;
    return false;
}

void reservation_wipe_all(struct app *app)
{
    LIST_FOREACH (&app->reservations, struct reservation, in_app, r)
        reservation_give_up(r);
}

// ---- all of them ----

void reservations_begin(struct marathon *m)
{
    m->reservations = arena_zalloc(m->arena, sizeof(*m->reservations));
}

void reservations_free(struct marathon *m)
{
    struct reservations *all = m->reservations;
    MAP_FOREACH (&all->by_id, entry)
        reservation_free(entry->value);
    timer_cancel(&m->timers, &all->probe);
    MAP_FOREACH (&all->strays, entry)
        reservation_free(entry->value);
    map_free(&all->by_id);
    map_free(&all->strays);
    map_free(&all->checks);
    mem_free(all->reserver);
}

const struct map *reservations_all(const struct marathon *m)
{
    return &m->reservations->by_id;
}

bool reservations_wait(const struct marathon *m)
{
    return m->reservations->freeing_count > 0;
}

bool reservations_have_label(const struct marathon *m)
{
    return m->reservations->reserver != NULL;
}

void reservations_set_label(struct marathon *m, const char *framework_id)
{
    if (reservations_have_label(m))
        return;
    m->reservations->reserver = mem_strdup(framework_id);
    marathon_keep(m, &stored_reserver, "");
}

void reservations_add_roles(const struct marathon *m, struct map *roles)
{
    MAP_FOREACH (&m->reservations->by_id, entry)
        map_put(roles, ((const struct reservation *)entry->value)->role, entry->value);
}

const struct map *reservations_strays(const struct marathon *m)
{
    return &m->reservations->strays;
}

struct reservation *reservation_lookup(const struct marathon *m, const char *id)
{
    struct reservation *r = map_get(&m->reservations->by_id, id);
    return r != NULL ? r : map_get(&m->reservations->strays, id);
}

struct kept_volume *reservation_find_volume(const struct reservation *r, const char *id)
{
    for (size_t i = 0; i < r->volume_count; i++)
        if (strcmp(r->volumes[i].id, id) == 0)
            return &r->volumes[i];
    return NULL;
}

struct reservation *reservation_lookup_volume(const struct marathon *m, const char *volume_id)
{
    const struct map *const lists[] = {&m->reservations->by_id, &m->reservations->strays};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        MAP_FOREACH (lists[i], entry)
            if (reservation_find_volume(entry->value, volume_id) != NULL)
                return entry->value;
    return NULL;
}

void reservation_give(struct reservation *r, struct instance *i)
{
    if (r->holder != NULL)
        r->holder->reservation = NULL;
    r->holder = i;
    if (r->is_spare) // It is the app's youngest now, for `killSelection`.
        LIST_FOREACH (&i->app->reservations, struct reservation, in_app, other)
            r->since = other != r && other->since >= r->since ? other->since + 1 : r->since;
    r->is_spare = false;
    i->reservation = r;
    list_remove(&r->in_app);
    list_append(&i->app->reservations, &r->in_app);
    marathon_keep(i->marathon, &stored_reservation, r->id);
}

// ---- changes of apps ----

static bool has_same_volumes(const struct spec *a, const struct spec *b)
{
    bool is_same = a->volume_count == b->volume_count;
    for (size_t i = 0; is_same && i < a->volume_count; i++)
        is_same = strcmp(a->volumes[i].path, b->volumes[i].path) == 0 &&
                  a->volumes[i].disk == b->volumes[i].disk &&
                  a->volumes[i].size == b->volumes[i].size &&
                  a->volumes[i].most == b->volumes[i].most;
    return is_same;
}

bool reservation_is_of_role(const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r)
        if (strcmp(r->role, app->current.spec.role) == 0)
            return true;
    return false;
}

// A definition may always come closer to what is reserved, as after a lost state.
static const char *find_difference(const struct app *app, const struct spec *b)
{
    const struct spec *a = &app->current.spec;
    bool has_volumes = true, has_role = true;
    LIST_FOREACH ((struct list *)&app->reservations, struct reservation, in_app, r) {
        has_volumes &= r->is_missing || reservation_has_volumes_of(r, b, true);
        has_role &= r->is_missing || strcmp(r->role, b->role) == 0;
    }
    return !has_volumes && !has_same_volumes(a, b)      ? "persistent volumes"
           : !has_role && strcmp(a->role, b->role) != 0 ? "'role'"
                                                        : NULL;
}

const char *reservation_find_difference(const struct app *app, const Marathon__App *definition)
{
    if (list_is_empty(&app->reservations))
        return NULL;
    if (reservation_changes_user(app, definition))
        return "'user'";
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct spec spec;
    spec_read(arena, definition, &spec);
    const char *what = find_difference(app, &spec);
    spec_free(&spec);
    return what;
}

void reservation_wipe_unfit(struct app *app, const Marathon__App *definition)
{
    if (reservation_find_difference(app, definition) != NULL)
        reservation_wipe_all(app);
}

// ---- storage and the API ----

static char *write_record(const struct reservation *r)
{
    if (r == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    if (r->app != NULL)
        JSON_KEY_STRING(&w, "app", r->app->id);
    if (r->holder != NULL)
        JSON_KEY_STRING(&w, "instance", r->holder->id);
    JSON_KEY_STRING(&w, "role", r->role);
    JSON_KEY_STRING(&w, "agent", r->agent_id);
    JSON_KEY_BOOL(&w, "used", r->is_used);
    JSON_KEY_I64(&w, "since", r->since);
    if (r->left_in != 0)
        JSON_KEY_I64(&w, "left", r->left_in);
    if (r->is_doubted)
        JSON_KEY_BOOL(&w, "doubted", true);
    if (r->is_doubted && r->was_live && !r->is_stray)
        JSON_KEY_BOOL(&w, "wasLive", true);
    if (r->is_spare)
        JSON_KEY_BOOL(&w, "spare", true);
    if (r->is_stray)
        DOC_KEY_OPTIONAL(&w, "user", r->user);
    doc_put_texts(&w, "values", r->values, r->value_count);
    DOC_OPEN_ARRAY(&w, "volumes");
    for (size_t i = 0; i < r->volume_count; i++) {
        json_object_open(&w);
        JSON_KEY_STRING(&w, "path", r->volumes[i].path);
        JSON_KEY_STRING(&w, "uuid", r->volumes[i].uuid);
        JSON_KEY_STRING(&w, "id", r->volumes[i].id);
        JSON_KEY_I64(&w, "thousandths", scalar_from_double(r->volumes[i].size));
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    return buf_take(&text);
}

static char *write_reservation(const struct marathon *m, const char *id)
{
    return write_record(map_get(&m->reservations->by_id, id));
}

static char *write_stray(const struct marathon *m, const char *id)
{
    return write_record(map_get(&m->reservations->strays, id));
}

static void read_record(struct reservation *r, const struct json_tree *stored)
{
    const struct json_tree *volumes = json_tree_get(stored, "volumes");
    mem_free(r->role);
    mem_free(r->agent_id);
    r->user = mem_strdup(doc_filled(json_tree_text(stored, "user")));
    r->role = mem_strdup(json_tree_text(stored, "role"));
    r->agent_id = mem_strdup(json_tree_text(stored, "agent"));
    r->is_used = json_tree_is_true(stored, "used");
    r->since = json_tree_integer(stored, "since");
    r->left_in = json_tree_integer(stored, "left");
    r->is_doubted = json_tree_is_true(stored, "doubted");
    r->was_live = json_tree_is_true(stored, "wasLive");
    r->is_spare = json_tree_is_true(stored, "spare");
    r->is_loaded = true;
    r->volumes = mem_calloc(volumes->count + 1, sizeof(*r->volumes));
    JSON_TREE_FOREACH (volumes, one)
        r->volumes[r->volume_count++] = (struct kept_volume){
            .path = mem_strdup(json_tree_text(one, "path")),
            .uuid = mem_strdup(json_tree_text(one, "uuid")),
            .id = mem_strdup(json_tree_text(one, "id")),
            .size = scalar_to_double(json_tree_integer(one, "thousandths")),
        };
    r->values = doc_copy_texts(json_tree_get(stored, "values"), &r->value_count);
}

static int read_stray(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    read_record(reservation_new_stray(m, record->id), record->json);
    return 0;
}

const struct stored_kind stored_stray = {
    .prefix = "stray", .id = STORED_BY_NAME, .write = write_stray, .read = read_stray};

void reservation_restore(struct marathon *m, const char *id, const struct json_tree *stored)
{
    struct reservation *r = reservation_new(m, id);
    read_record(r, stored);
    r->app = app_find_any(m, json_tree_text(stored, "app"));
    r->holder = map_get(&m->fleet->instances, json_tree_text(stored, "instance"));
    m->reservations->freeing_count += r->app == NULL;
    if (r->holder != NULL)
        r->holder->reservation = r;
    if (r->app != NULL && r->holder == NULL)
        list_prepend(&r->app->reservations, &r->in_app);
    else if (r->app != NULL)
        list_append(&r->app->reservations, &r->in_app);
    reservation_set_timer(r);
}

static int read_reservation(struct marathon *m, const struct stored_record *record,
                            struct error *err)
{
    (void)err;
    // A reservation without an app is destroyed. So a record whose app is missing is an orphan.
    const char *app_id = json_tree_text(record->json, "app");
    if (app_id[0] != '\0' && app_find_any(m, app_id) == NULL)
        return STORED_ORPHAN;
    reservation_restore(m, record->id, record->json);
    return 0;
}

const struct stored_kind stored_reservation = {
    .prefix = "reservation",
    .id = STORED_BY_NAME,
    .write = write_reservation,
    .read = read_reservation,
};

static char *write_reserver(const struct marathon *m, const char *id)
{
    (void)id;
    return mem_strdup(m->reservations->reserver);
}

static int read_reserver(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    m->reservations->reserver = mem_strndup(record->bytes, record->size);
    return 0;
}

const struct stored_kind stored_reserver = {
    .prefix = "reserver",
    .id = STORED_ALONE,
    .is_text = true,
    .write = write_reserver,
    .read = read_reserver,
};

void reservation_show(const struct instance *i, struct json_writer *w)
{
    const struct reservation *r = i->reservation;
    json_array_open(w);
    for (size_t at = 0; r != NULL && at < r->volume_count; at++) {
        json_object_open(w);
        JSON_KEY_STRING(w, "runSpecId", i->app->id);
        JSON_KEY_STRING(w, "containerPath", r->volumes[at].path);
        JSON_KEY_STRING(w, "uuid", r->volumes[at].uuid);
        JSON_KEY_STRING(w, "persistenceId", r->volumes[at].id);
        json_object_close(w);
    }
    json_array_close(w);
}
