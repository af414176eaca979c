// SPDX-License-Identifier: Apache-2.0

#include "marathon/inspection.h"

#include "base/mem.h"
#include "marathon/agents/quarantine.h"
#include "marathon/apps/apps.h"
#include "marathon/batch/queue/order.h"
#include "marathon/cron/jobs.h"
#include "marathon/ingress/ingress.h"
#include "marathon/recovery/inherit.h"
#include "marathon/recovery/loss.h"
#include "marathon/scheduler/status.h"
#include "marathon/stacks/stacks.h"
#include "marathon/state/asker.h"
#include "marathon/volumes/reservation.h"
#include "marathon/volumes/volume.h"
#include "model/trouble_machine.h"

enum { LOOKS_PER_SLICE = 2000 };

// The backups come before the volumes, which read `has_backups`.
static findings_fn *const parts[] = {
    apps_find_troubles,       jobs_find_troubles,         runs_find_troubles,
    quarantine_find_troubles, status_find_troubles,       inherit_find_troubles,
    inherit_find_down_apps,   loss_find_trouble,          backups_find_troubles,
    volumes_find_troubles,    reservations_find_troubles, ingress_find_troubles,
    stacks_find_troubles};

struct inspection {
    struct findings findings;
    size_t part; // the part that is being inspected
    struct work_figures figures;
};

static void begin_part(struct inspection *inspection, size_t part)
{
    struct findings *f = &inspection->findings;
    MAP_FOREACH (&f->texts, entry)
        mem_free(entry->value);
    map_free(&f->texts);
    *f = (struct findings){.marathon = f->marathon,
                           .troubles = f->troubles,
                           .figures = f->figures,
                           .before = f->figures,
                           .looks = f->looks,
                           .has_backups = f->has_backups};
    inspection->part = part;
}

struct inspection *inspection_new(struct marathon *m)
{
    struct inspection *inspection = mem_zalloc(sizeof(*inspection));
    inspection->findings = (struct findings){.marathon = m, .troubles = troubles_new()};
    return inspection;
}

struct inspection *inspection_free(struct inspection *inspection)
{
    if (inspection == NULL)
        return NULL;
    begin_part(inspection, 0);
    troubles_free(inspection->findings.troubles);
    mem_free(inspection);
    return NULL;
}

struct troubles *inspection_troubles(const struct inspection *inspection)
{
    return inspection->findings.troubles;
}

const struct work_figures *inspection_figures(const struct inspection *inspection)
{
    return &inspection->figures;
}

void inspection_begin(struct inspection *inspection)
{
    inspection->findings.figures = (struct work_figures){0};
    begin_part(inspection, inspection->findings.marathon->is_recovered ? 0 : ARRAY_COUNT(parts));
    troubles_begin_survey(inspection->findings.troubles);
}

bool inspection_go_on(struct inspection *inspection, struct instant now)
{
    struct findings *f = &inspection->findings;
    f->marathon->now = now;
    f->looks = LOOKS_PER_SLICE;
    while (inspection->part < ARRAY_COUNT(parts)) {
        if (!parts[inspection->part](f))
            return false;
        begin_part(inspection, inspection->part + 1);
    }
    troubles_end_survey(f->troubles);
    inspection->figures = f->figures;
    return true;
}

struct reader {
    const struct marathon *marathon;
    const struct marathon_request *request;
};

static bool is_hers(void *ctx, const struct trouble *trouble)
{
    const struct reader *reader = ctx;
    if (trouble->user != NULL)
        return request_is_by_owner(reader->marathon, reader->request, trouble->user);
    return !trouble_is_of_any_work(trouble->kind);
}

void inspection_put_json(const struct inspection *inspection, const struct marathon_request *asker,
                         size_t listed_max, struct buf *out)
{
    struct reader member = {inspection->findings.marathon, asker};
    bool is_member = asker->rights == MARATHON_MEMBER;
    const struct trouble_view view = {.is_visible = is_member ? is_hers : NULL,
                                      .ctx = &member,
                                      .listed_max = listed_max,
                                      .hides_work = is_member};
    troubles_put_json(inspection->findings.troubles, &view, out);
}
