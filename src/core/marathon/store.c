// SPDX-License-Identifier: Apache-2.0
//
// The table of all kinds of stored keys, and the two loops that write and load them.

#include "marathon/store.h"

#include <errno.h>

#include "base/log.h"
#include "marathon/agents/closing.h"
#include "marathon/agents/partitions.h"
#include "marathon/agents/quarantine.h"
#include "marathon/apps/apps.h"
#include "marathon/batch/jobs/run_upload.h"
#include "marathon/batch/jobs/runs.h"
#include "marathon/batch/queue/order.h"
#include "marathon/cron/jobs.h"
#include "marathon/ingress/ingress.h"
#include "marathon/instances/digests.h"
#include "marathon/instances/instances.h"
#include "marathon/recovery/inherit.h"
#include "marathon/recovery/stamp.h"
#include "marathon/stacks/stacks.h"
#include "marathon/state/former.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"
#include "model/cluster_id.h"

// ---- the core's own kinds ----

static char *write_framework(const struct marathon *m, const char *id)
{
    (void)id;
    return m->framework_id[0] != '\0' ? mem_strdup(m->framework_id) : NULL;
}

static int read_framework(struct marathon *m, const struct stored_record *record, struct error *err)
{
    (void)err;
    mem_free(m->framework_id);
    m->framework_id = mem_strndup(record->bytes, record->size);
    return 0;
}

const struct stored_kind stored_framework = {
    .prefix = "framework",
    .id = STORED_ALONE,
    .is_text = true,
    .write = write_framework,
    .read = read_framework,
};

static char *write_cluster(const struct marathon *m, const char *id)
{
    (void)id;
    return mem_strdup(m->cluster_id);
}

static int read_cluster(struct marathon *m, const struct stored_record *record, struct error *err)
{
    mem_free(m->cluster_id);
    m->cluster_id = mem_strndup(record->bytes, record->size);
    return cluster_id_is_valid(m->cluster_id) ? 0 : error_set(err, -EBADMSG, "it is no UUID");
}

const struct stored_kind stored_cluster = {
    .prefix = "cluster",
    .id = STORED_ALONE,
    .is_text = true,
    .write = write_cluster,
    .read = read_cluster,
};

// ---- all kinds ----

// In the order of loading: an object comes before those that refer to it.
static const struct stored_kind *const kinds[] = {
    &stored_framework,   // framework: its id
    &stored_formers,     // former: its earlier ids
    &stored_cluster,     // cluster: the id of the cluster that the framework is in
    &stored_principal,   // principal: the framework's, in a secure cluster
    &stored_share,       // queue-user/SERIAL: a user's weight, limits and recent use
    &stored_partition,   // queue-partition/NAME
    &stored_app,         // app/ID: an app or a pod
    &stored_version,     // version/ID/MILLISECONDS: the app as it was then
    &stored_failure,     // failure/ID: the app's last failure, as the API shows it
    &stored_group,       // group/ID
    &stored_job,         // job/ID
    &stored_job_run,     // run/JOB/ID
    &stored_instance,    // instance/ID: of an app, a pod or a job's run
    &stored_reservation, // reservation/ID: an instance's resources and persistent volumes
    &stored_reserver,    // reserver: the framework id in the labels of reservations
    &stored_volume_copy, // volume-copy/ID: a directory with the data of a volume
    &stored_volume,      // volume/NAME: a named volume, or an app's own while it changes
    &stored_stray,       // stray/ID: a reservation that no app holds
    &stored_deployment,  // deployment/ID
    &stored_past,        // past/MILLISECONDS: what a change replaced
    &stored_stack,       // stack/ID
    &stored_release,     // release/ID/NUMBER: of that stack
    &stored_newest,      // newest: no new version is this one, or an earlier one
    &stored_closing,     // closing/AGENT: its drain, or its maintenance window
    &stored_subscribers, // subscribers: the URLs that events are sent to
    &stored_inheritance, // inheritance: the framework was taken over after a loss of the state
    &stored_earlier,     // earlier/ID: the app's failures before the last one
    &stored_ended_tasks, // ended-tasks/ID: the app's last tasks, for their logs
    &stored_delay,       // delay/ID: the back-off of an app, a pod or a job's run
    &stored_digests,     // digests/ID: the images of an app or a job's run
    &stored_last_number, // batches: the last number of a submitted run
    &stored_account,     // queue-account/NAME
    &stored_unix_group,  // queue-group/@NAME: the members of a Unix group
    &stored_booking,     // queue-reservation/NAME: a named reservation of nodes
    &stored_run,         // batch/NUMBER
    &stored_page,        // batch-page/NUMBER/PAGE: 64 of its elements
    &stored_run_task,    // batch-task/ID: an instance of it
    &stored_run_copy,    // batch-copy/NUMBER/POSITION.RANK: the node with a task's files
    &stored_rests,       // rests: the agents that work is kept away from
    &stored_freed,       // freed/ID: that reservation was given up, and may be destroyed
    &stored_given_up,    // given-up/ID: that task was given up, and may be killed
    &stored_epoch,       // epoch/ID: the number of its last launch
    &stored_restored,    // restored: when the state was last found to be an older copy
    &stored_backup,      // backup: the state comes from a backup, and has not been used since

    &stored_ingress_host,    // ingress-host/NAME: its owner and its certificate
    &stored_ingress_account, // ingress-account: the key of the ACME account
};

void marathon_write(struct marathon *m)
{
    if (m->unwritten.count == 0)
        return;
    struct marathon_item *items = mem_calloc(m->unwritten.count, sizeof(*items));
    size_t count = 0;
    MAP_FOREACH (&m->unwritten, entry) {
        const struct stored_kind *kind = entry->value;
        char *value = kind->write(m, stored_id_of(kind, entry->key));
        items[count++] = (struct marathon_item){
            .key = entry->key, .value = value, .size = value != NULL ? strlen(value) : 0};
    }
    m->effects.apply(m->ctx, items, count);
    for (size_t i = 0; i < count; i++)
        mem_free((void *)(uintptr_t)items[i].value);
    mem_free(items);
    map_clear(&m->unwritten);
}

static int load(struct marathon *m, const struct stored_kind *kind,
                const struct marathon_item *item, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json = NULL;
    int r = kind->is_text ? 0 : json_tree_read(arena, item->value, item->size, &json, err);
    if (r != 0)
        return r;
    const struct stored_record record = {.id = stored_id_of(kind, item->key),
                                         .bytes = item->value,
                                         .size = item->size,
                                         .json = json};
    return kind->read(m, &record, err);
}

// An operator has deleted a damaged record, and those in `orphans` (key -> kind) belonged to it.
static void drop_orphans(struct marathon *m, const struct map *orphans)
{
    MAP_FOREACH (orphans, entry) {
        log_warning("Leaving out the record '%s': its app, job or run is not stored. Tasks and "
                    "volumes are kept",
                    entry->key);
        marathon_keep(m, entry->value, stored_id_of(entry->value, entry->key));
    }
    if (orphans->count > 0)
        epochs_disown(m);
}

int marathon_load(struct marathon *m, const struct marathon_item *items, size_t count,
                  struct error *err)
{
    struct map orphans = MAP_INIT;
    for (size_t kind = 0; kind < ARRAY_COUNT(kinds); kind++) {
        for (size_t i = 0; i < count; i++) {
            if (!stored_has_key(kinds[kind], items[i].key))
                continue;
            int r = load(m, kinds[kind], &items[i], err);
            if (r == STORED_ORPHAN) {
                map_put(&orphans, items[i].key, (void *)(uintptr_t)kinds[kind]);
            } else if (r != 0) {
                map_free(&orphans);
                return error_wrap(err, -EBADMSG,
                                  "Failed to read '%s' (see docs/troubleshooting/corruption.md)",
                                  items[i].key);
            }
        }
    }
    map_clear(&m->unwritten); // what was just loaded need not be written
    drop_orphans(m, &orphans);
    map_free(&orphans);
    return 0;
}
