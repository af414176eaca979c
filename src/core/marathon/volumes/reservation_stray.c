// SPDX-License-Identifier: Apache-2.0
//
// A stray is a reservation of this service that the master has and no app holds, usually since the
// state was lost or restored. It is stored and never destroyed. An app claims it if it has the id
// in its label, its user, and exactly its volumes' paths.

#include <string.h>

#include "base/log.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/freed.h"
#include "marathon/state/listing.h"
#include "marathon/volumes/reservation_parts.h"

#define LOOK_AGAIN_NS (60 * NS_PER_S) // the least time between two questions about strays

enum { NAMED_MAX = 5 }; // strays in one warning

// ---- what the master shows ----

static bool set_text(char **text, const char *value)
{
    if (value == NULL || text_is_equal(*text, value))
        return false;
    mem_free(*text);
    *text = mem_strdup(value);
    return true;
}

static void add_volume(struct reservation *r, const Mesos__V1__Resource *volume)
{
    const char *id = volume->disk->persistence->id, *mark = strrchr(id, '#');
    r->volumes = mem_realloc_array(r->volumes, r->volume_count + 1, sizeof(*r->volumes));
    r->volumes[r->volume_count++] =
        (struct kept_volume){.path = mem_strdup(volume->disk->volume->container_path),
                             .uuid = mem_strdup(mark != NULL ? mark + 1 : id),
                             .id = mem_strdup(id)};
}

struct reservation *reservation_note(struct marathon *m, const Mesos__V1__Resource *resource,
                                     const char *agent_id)
{
    const char *label = reservation_of_volume(m, resource);
    if (label == NULL || resource->disk->volume == NULL || resource->scalar == NULL)
        return NULL;
    struct reservation *r = reservation_lookup(m, label);
    if (r == NULL && freed_has(m, label))
        return NULL;
    if (r == NULL) {
        log_warning("The reservation %s on the agent %s may hold data, and the state lacks it. It "
                    "is kept for an app that is defined with its volumes",
                    label, agent_id);
        reservations_set_label(m, m->framework_id); // so it stays ours under a later framework id
        r = reservation_new_stray(m, label);
    }
    const char *id = resource->disk->persistence->id;
    bool has_changed = false;
    if (r->is_stray) {
        has_changed |= set_text(&r->agent_id, agent_id);
        has_changed |= set_text(&r->role, reservation_role_of(resource));
        has_changed |= set_text(&r->user, reservation_find_label(resource, USER_LABEL));
        if (reservation_find_volume(r, id) == NULL)
            add_volume(r, resource);
    }
    struct kept_volume *volume = reservation_find_volume(r, id);
    if (volume != NULL && volume->size != resource->scalar->value) {
        volume->size = resource->scalar->value;
        has_changed = true;
    }
    if (has_changed)
        reservation_keep(r);
    if (volume != NULL)
        volume->is_missing = false;
    r->is_missing = false;
    for (size_t i = 0; i < r->volume_count; i++)
        r->is_missing |= r->volumes[i].is_missing;
    return r;
}

// Drops a stray's volumes that are gone, since a stray is only what the master shows.
static void drop_missing_volumes(struct reservation *r)
{
    size_t count = 0;
    for (size_t i = 0; i < r->volume_count; i++)
        if (r->volumes[i].is_missing)
            kept_volume_clear(&r->volumes[i]);
        else
            r->volumes[count++] = r->volumes[i];
    r->volume_count = count;
    r->is_missing = false;
    if (count > 0)
        reservation_keep(r);
    else
        reservation_free(r);
}

static void note_listed(struct marathon *m, const struct json_tree *list, const char *agent_id)
{
    JSON_TREE_FOREACH (list, one) {
        if (!json_tree_has(json_tree_get(one, "disk"), "persistence"))
            continue;
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        AUTO_FREE char *text = doc_print(one);
        ProtobufCMessage *message;
        if (wire_json_decode(&mesos__v1__resource__descriptor, arena, text, strlen(text), &message,
                             NULL) < 0)
            continue;
        const Mesos__V1__Resource *volume = (const void *)message;
        struct reservation *r = reservation_note(m, volume, agent_id);
        // The list may be older than a launch, so only volumes without a task follow it.
        if (r != NULL && r->app != NULL &&
            (r->holder == NULL || r->holder->state == INSTANCE_SCHEDULED) &&
            reservation_find_volume(r, volume->disk->persistence->id) != NULL)
            reservation_follow(r, agent_id);
    }
}

void reservations_take_agents(struct marathon *m, const struct map *agents)
{
    struct map *const lists[] = {&m->reservations->by_id, &m->reservations->strays};
    m->reservations->looked_at = m->now.mono;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        MAP_FOREACH (lists[i], entry) {
            struct reservation *r = entry->value;
            const struct json_tree *agent = map_get(agents, r->agent_id);
            r->is_live = false;
            bool is_awaited =
                r->is_used && r->holder != NULL && r->holder->state == INSTANCE_SCHEDULED;
            r->is_missing = (r->is_doubted || r->is_spare || is_awaited) && agent != NULL &&
                            json_tree_has(agent, "reserved_resources_full");
            r->is_missing |= r->is_gone;
            for (size_t at = 0; at < r->volume_count; at++)
                r->volumes[at].is_missing = r->is_missing;
        }
    }
    MAP_FOREACH (agents, agent)
        JSON_TREE_FOREACH (json_tree_get(agent->value, "reserved_resources_full"), role)
            note_listed(m, role, agent->key);
    MAP_FOREACH (&m->reservations->strays, entry)
        if (((struct reservation *)entry->value)->is_missing)
            drop_missing_volumes(entry->value);
}

void reservations_look_again(struct marathon *m)
{
    struct reservations *all = m->reservations;
    if (all->looked_at != 0 && m->now.mono - all->looked_at < LOOK_AGAIN_NS)
        return;
    all->looked_at = m->now.mono;
    listing_want(m, true);
}

// ---- claims ----

// Finds a volume by its path, or by its bare name, as Marathon has a pod's volumes.
static struct kept_volume *find_at(const struct reservation *r, const char *path)
{
    const char *slash = strrchr(path, '/');
    for (size_t i = 0; i < r->volume_count; i++)
        if (strcmp(r->volumes[i].path, path) == 0 ||
            (slash != NULL && strcmp(r->volumes[i].path, slash + 1) == 0))
            return &r->volumes[i];
    return NULL;
}

bool reservation_has_volumes_of(const struct reservation *r, const struct spec *spec,
                                bool with_sizes)
{
    for (size_t i = 0; i < spec->volume_count; i++) {
        const struct spec_volume *wanted = &spec->volumes[i];
        const struct kept_volume *volume = find_at(r, wanted->path);
        if (volume == NULL)
            return false;
        if (with_sizes && (wanted->disk == DISK_MOUNT ? volume->size < wanted->size
                                                      : volume->size != wanted->size))
            return false;
    }
    return r->volume_count == spec->volume_count && r->volume_count > 0;
}

void reservation_claim(struct reservation *r)
{
    struct marathon *m = r->marathon;
    struct app *app = app_find_any(m, r->stray_of);
    if (app == NULL || app->is_removed || reservation_is_withheld(r, app) ||
        !reservation_has_volumes_of(r, &app->current.spec, false))
        return;
    for (size_t i = 0; i < r->volume_count; i++)
        set_text(&find_at(r, app->current.spec.volumes[i].path)->path,
                 app->current.spec.volumes[i].path);
    reservation_enlist(r, app);
    if (m->inheritance != NULL && app->owner->note_inherited != NULL)
        app->owner->note_inherited(app);
    log_info("'%s' has its volumes on the agent %s back", app->id, r->agent_id);
}

void reservations_claim(struct marathon *m, const struct app *app)
{
    MAP_FOREACH (&m->reservations->strays, entry) {
        struct reservation *r = entry->value;
        if (app == NULL || strcmp(r->stray_of, app->id) == 0)
            reservation_claim(r);
    }
}

size_t reservations_put_strays(const struct marathon *m, const struct app *app, bool are_withheld,
                               struct buf *out)
{
    size_t count = 0;
    MAP_FOREACH (&m->reservations->strays, entry) {
        const struct reservation *r = entry->value;
        if (r->volume_count == 0 || app_find_any(m, r->stray_of) != app)
            continue;
        if (app != NULL && reservation_is_withheld(r, app) != are_withheld)
            continue;
        if (app != NULL && !are_withheld && !app->is_removed &&
            reservation_has_volumes_of(r, &app->current.spec, false))
            continue; // the app claims it in this step
        if (++count > NAMED_MAX || out == NULL)
            continue;
        buf_printf(out, "%s%s (", count > 1 ? ", " : "", r->id);
        if (are_withheld && r->user == NULL)
            buf_puts(out, "user unknown");
        else if (are_withheld && strcmp(r->user, NO_USER) == 0)
            buf_puts(out, "of an app without a 'user'");
        else if (are_withheld)
            buf_printf(out, "of '%s'", r->user);
        for (size_t i = 0; !are_withheld && i < r->volume_count; i++)
            buf_printf(out, "%s'%s'", i > 0 ? ", " : "at ", r->volumes[i].path);
        buf_putc(out, ')');
    }
    return count;
}
