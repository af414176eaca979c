// SPDX-License-Identifier: Apache-2.0

#include "marathon/recovery/stamp.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/ascii.h"
#include "marathon/instances/fleet.h"
#include "marathon/recovery/inherit_parts.h"
#include "marathon/volumes/reservation_parts.h"
#include "wire/wire.h"

struct epoch {
    uint64_t launched; // its last serial number
    bool is_closed;
};

// ---- epochs ----

static struct epoch *get_epoch(struct marathon *m, const char *id)
{
    struct epoch *epoch = map_get(&m->epochs->by_id, id);
    if (epoch == NULL) {
        epoch = arena_zalloc(m->arena, sizeof(*epoch));
        map_put(&m->epochs->by_id, id, epoch);
    }
    return epoch;
}

static struct epoch *change_epoch(struct marathon *m, const char *id)
{
    marathon_keep(m, &stored_epoch, id);
    return get_epoch(m, id);
}

void epochs_begin(struct marathon *m)
{
    m->epochs = arena_zalloc(m->arena, sizeof(*m->epochs));
}

void epochs_free(struct marathon *m)
{
    map_free(&m->epochs->by_id);
}

void epochs_resume(struct marathon *m)
{
    struct epochs *all = m->epochs;
    struct prng prng;
    prng_seed(&prng, ~m->options.seed);
    do
        snprintf(all->current, sizeof(all->current), "%016" PRIx64, prng_u64(&prng));
    while (map_has(&all->by_id, all->current));
    all->loaded_version = m->last_version;
    if (m->framework_id[0] == '\0')
        epochs_keep_current(m); // so that epochs_are_new does not hold for it
}

void epochs_keep_current(struct marathon *m)
{
    change_epoch(m, m->epochs->current);
}

bool epochs_are_new(const struct marathon *m)
{
    return m->epochs->by_id.count == 0;
}

void epochs_note_restore(struct marathon *m)
{
    struct epochs *all = m->epochs;
    MAP_FOREACH (&all->by_id, entry)
        if (!((struct epoch *)entry->value)->is_closed && strcmp(entry->key, all->current) != 0)
            change_epoch(m, entry->key)->is_closed = true;
    epochs_keep_current(m);
    all->restored_at = marathon_now_ms(m);
    all->restored_version = all->loaded_version;
    all->restored_number = all->loaded_number;
    all->has_restored = all->awaits_agents = all->awaits_nodes = true;
    all->backup_at = 0;
    marathon_keep(m, &stored_restored, "");
    marathon_keep(m, &stored_backup, "");
}

void epochs_disown(struct marathon *m)
{
    MAP_FOREACH (&m->epochs->by_id, entry)
        *change_epoch(m, entry->key) = (struct epoch){.is_closed = true};
}

// ---- stamps ----

void stamp_task(const struct instance *i, const struct version *version, Mesos__V1__TaskInfo *task,
                struct arena *arena)
{
    const char *epoch = i->marathon->epochs->current, *user = WIRE_GET(task->command, user);
    const char *text =
        arena_printf(arena, "%s:%" PRIu64 ":%016" PRIx64 ":%s:%s", epoch,
                     ++change_epoch(i->marathon, epoch)->launched, version->hash,
                     i->reservation != NULL ? i->reservation->id : "", user != NULL ? user : "");
    Mesos__V1__Labels *labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    WIRE_RESERVE(arena, labels, labels, WIRE_GET(task->labels, n_labels) + 1);
    WIRE_FOREACH (task->labels, labels, one)
        if (strcmp(one->key, STAMP_LABEL) != 0)
            WIRE_PUSH(labels, labels, one);
    task_add_label(labels, STAMP_LABEL, text, arena);
    task->labels = labels;
}

// The step comes from the random epoch, so that two restores of one backup skip differently.
uint32_t stamp_skip_ids(struct marathon *m, uint32_t incarnation)
{
    enum { STEP_MIN = 10000, STEP_RANGE = 990000, SKIPPED_MAX = 2000000000 };
    if (incarnation >= SKIPPED_MAX)
        return incarnation + 1;
    return incarnation + STEP_MIN + (uint32_t)(strtoull(m->epochs->current, NULL, 16) % STEP_RANGE);
}

bool stamp_parse(const char *text, struct arena *arena, struct stamp *ret_stamp)
{
    char *fields[5] = {arena_strndup(arena, text, strlen(text))};
    for (size_t i = 1; i < ARRAY_COUNT(fields); i++) {
        if ((fields[i] = strchr(fields[i - 1], ':')) == NULL)
            return false;
        *fields[i]++ = '\0';
    }
    struct stamp stamp = {.hash = strtoull(fields[2], NULL, 16),
                          .reservation = doc_filled(fields[3]),
                          .user = doc_filled(fields[4])};
    if (!ascii_is_hex(fields[0], EPOCH_TEXT_SIZE - 1) ||
        text_parse_u64(fields[1], &stamp.serial, NULL) < 0 || stamp.serial == 0)
        return false;
    memcpy(stamp.epoch, fields[0], EPOCH_TEXT_SIZE);
    *ret_stamp = stamp;
    return true;
}

enum task_origin stamp_origin(const struct marathon *m, const struct stamp *stamp)
{
    const struct epoch *epoch = map_get(&m->epochs->by_id, stamp->epoch);
    return epoch != NULL && stamp->serial <= epoch->launched ? ORIGIN_OWN : ORIGIN_LOST;
}

void stamp_dismiss(struct marathon *m, const struct stamp *stamp)
{
    if (!map_has(&m->epochs->by_id, stamp->epoch))
        change_epoch(m, stamp->epoch)->is_closed = true;
}

bool stamp_is_proof(struct marathon *m, const struct stamp *stamp)
{
    const struct epochs *all = m->epochs;
    const struct epoch *epoch = map_get(&all->by_id, stamp->epoch);
    if (epoch != NULL)
        return stamp->serial > epoch->launched && !epoch->is_closed;
    if (!all->has_restored && !all->has_taken_over)
        return true;
    stamp_dismiss(m, stamp);
    return false;
}

// A state has the epoch of each task that it has stamped. It forgets ended tasks, so all of those
// are suspect right after an upgrade.
bool stamp_is_suspect(const struct marathon *m, const struct stamp *stamp, const char *task_id,
                      bool is_live)
{
    return !map_has(&m->epochs->by_id, stamp->epoch) &&
           (inherit_has_launched(m, task_id) || (!is_live && epochs_are_new(m)));
}

// ---- storage ----

static char *write_epoch(const struct marathon *m, const char *id)
{
    const struct epoch *epoch = map_get(&m->epochs->by_id, id);
    return mem_printf("{\"launched\":%" PRIu64 "%s}", epoch->launched,
                      epoch->is_closed ? ",\"closed\":true" : "");
}

static int read_epoch(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    *get_epoch(m, record->id) =
        (struct epoch){.launched = (uint64_t)json_tree_integer(record->json, "launched"),
                       .is_closed = json_tree_is_true(record->json, "closed")};
    return 0;
}

const struct stored_kind stored_epoch = {
    .prefix = "epoch", .id = STORED_BY_NAME, .write = write_epoch, .read = read_epoch};

static char *write_restored(const struct marathon *m, const char *id)
{
    (void)id;
    const struct epochs *all = m->epochs;
    return mem_printf("{\"at\":%" PRId64 ",\"version\":%" PRId64 ",\"lastRun\":%" PRIu64
                      ",\"awaitsAgents\":%s,\"awaitsNodes\":%s}",
                      all->restored_at, all->restored_version, all->restored_number,
                      all->awaits_agents ? "true" : "false", all->awaits_nodes ? "true" : "false");
}

static int read_restored(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    struct epochs *all = m->epochs;
    all->restored_at = json_tree_integer(record->json, "at");
    all->restored_version = json_tree_integer(record->json, "version");
    all->restored_number = (uint64_t)json_tree_integer(record->json, "lastRun");
    all->awaits_agents = json_tree_is_true(record->json, "awaitsAgents");
    all->awaits_nodes |= json_tree_is_true(record->json, "awaitsNodes");
    return 0;
}

const struct stored_kind stored_restored = {
    .prefix = "restored", .id = STORED_ALONE, .write = write_restored, .read = read_restored};

// The shell adds this key when it opens a backup. The first write removes it.
static int read_backup(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    int64_t at = json_tree_integer(record->json, "at");
    m->epochs->backup_at = at > 0 ? at : 1;
    return 0;
}

const struct stored_kind stored_backup = {
    .prefix = "backup", .id = STORED_ALONE, .write = stored_write_nothing, .read = read_backup};
