// SPDX-License-Identifier: Apache-2.0
//
// The troubles of batch jobs: jobs that can never start as things are, jobs that a restore holds,
// and running jobs that maintenance would kill. A job that only waits for its turn has no trouble,
// however long that takes.

#include "base/text.h"
#include "marathon/agents/closing.h"
#include "marathon/agents/nodes.h"
#include "marathon/batch/jobs/run_partition.h"
#include "marathon/batch/queue/round.h"
#include "marathon/scheduler/member.h"
#include "marathon/state/asker.h"
#include "marathon/state/findings.h"
#include "model/trouble_machine.h"

#define PATIENCE_NS (10 * NS_PER_S) // agents may be about to join

enum {
    NODE_LOOKS_MAX = 1000000, // in an inspection; then the former verdicts count
    TEXTS_MAX = 20,           // kinds of runs whose misfit is worked out
};

static bool never_fits(struct findings *f, struct run *run)
{
    struct order *order = order_of(f->marathon);
    const struct kind *kind = run->line->kind;
    bool is_current = kind->fit != FIT_UNKNOWN &&
                      kind->nodes_version == nodes_version(f->marathon) &&
                      kind->settings_version == order->settings_version;
    if (!is_current && f->spent < NODE_LOOKS_MAX) {
        size_t kept = order->verdict_looks;
        order->verdict_looks = NODE_LOOKS_MAX;
        line_find_fit(run->line);
        int64_t cost = NODE_LOOKS_MAX - (int64_t)order->verdict_looks;
        f->spent += cost;
        f->looks -= cost;
        order->verdict_looks = kept;
    }
    return kind->fit == FIT_NEVER;
}

static const char *tell_misfit(struct findings *f, struct run *run)
{
    const char *name = run->line->kind->name;
    if (!map_has(&f->texts, name) && f->texts.count < TEXTS_MAX) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        map_put(&f->texts, name, mem_strdup(run_tell_misfit(run, arena)));
        f->looks -= (int64_t)nodes_all(f->marathon)->count;
    }
    return map_has(&f->texts, name) ? map_get(&f->texts, name) : "no agents fit it";
}

// Returns false if the run can start some day, or is meant not to.
static bool find_trouble(struct findings *f, struct run *run, struct trouble *trouble)
{
    if (account_is_held(f->marathon, run->owner, run->user))
        return false; // the master reports the hold
    if (account_is_barred(f->marathon, run->owner, run->user)) {
        trouble->kind = TROUBLE_RUN_BARRED;
    } else if (run_is_let_down(run)) {
        trouble->kind = TROUBLE_RUN_DEPENDENCY_FAILED;
    } else if (run->verdict == VERDICT_NEVER) {
        return false;
    } else if (run->reservation != NULL && run_is_stranded(run)) {
        trouble->kind = TROUBLE_RUN_RESERVATION_OVER;
        trouble->values[1] = run->reservation;
    } else if (run_find_partition_bar(run) != NULL) {
        trouble->kind = TROUBLE_RUN_REFUSED_BY_PARTITION;
        trouble->values[1] = run_find_partition_bar(run)->text;
    } else if (run->line == NULL) {
        return false;
    } else if (terms_find_excess(&run->share->in_force, &(struct amounts){0}, 0,
                                 &run->line->want) != 0) {
        trouble->kind = TROUBLE_RUN_OVER_LIMIT;
    } else if (never_fits(f, run)) {
        trouble->kind = TROUBLE_RUN_NEVER_FITS;
        trouble->values[1] = tell_misfit(f, run);
    } else if (run->line->kind->fit == FIT_CLOSED) {
        trouble->kind = TROUBLE_RUN_NEVER_FITS;
        trouble->values[1] = "it needs agents that are deactivated, drained or blocked";
    } else {
        return false;
    }
    return true;
}

// Whether a restore holds an element. A hold that a user has set or confirmed does not count.
static bool is_held_by_restore(struct findings *f, struct run *run)
{
    bool has_doubts = false;
    for (uint32_t at = 0; run->has_doubts && at < run_page_count(run); at++) {
        const struct page *page = run->pages[at];
        f->looks--;
        for (uint32_t i = 0; page != NULL && i < page->count; i++) {
            const struct element *e = &page->of[i];
            if (element_is_held_by_restore(e) && !(e->flags & ELEMENT_WAS_HELD))
                return true;
            has_doubts |= (e->flags & ELEMENT_IS_DOUBTED) != 0;
        }
    }
    run->has_doubts = has_doubts;
    return false;
}

// Returns a task of the run that may still run when its node's maintenance window begins, or NULL.
// The limit counts from the launch, as in the queue's decision. Scavengers expect to be killed.
static const struct instance *find_in_window(const struct run *run, char start[TROUBLE_TIME_SIZE])
{
    if (run->app == NULL || run->is_scavenger || !closings_have_any(run->marathon))
        return NULL;
    const struct want want = {.length_ms = run_length_ms(run)};
    LIST_FOREACH (&run->app->instances, struct instance, in_app, i) {
        int64_t window = i->agent_id != NULL ? closing_window_start(i->marathon, i->agent_id) : 0;
        int64_t from = want.length_ms > 0 ? i->staged_at : marathon_now_ms(i->marathon);
        if (window != 0 && !i->is_killing && from + want_length_for_closures(&want) > window) {
            trouble_time_text(window / 1000, start);
            return i;
        }
    }
    return NULL;
}

void queue_warn_of_window(struct rest_call *c, const struct run *run)
{
    char start[TROUBLE_TIME_SIZE];
    const struct instance *i = find_in_window(run, start);
    if (i != NULL)
        rest_warn(c, "Job %llu may still run on %s when its maintenance begins at %s",
                  (unsigned long long)run->number, instance_node_name(i), start);
}

static void examine_windows(struct findings *f, const struct run *run, const char *number)
{
    char start[TROUBLE_TIME_SIZE];
    const struct instance *i = find_in_window(run, start);
    f->looks -= closings_have_any(f->marathon) ? run_running(run) : 0;
    if (i != NULL)
        findings_raise(f, &(struct trouble){.kind = TROUBLE_RUN_REACHES_MAINTENANCE,
                                            .subject = number,
                                            .user = run->user,
                                            .values = {run->user, instance_node_name(i), start}});
}

static void examine(struct findings *f, struct run *run)
{
    struct work_figures *figures = &f->figures;
    char number[24];
    struct trouble trouble = {
        .subject = number, .user = run->user, .values = {run->user}, .wait_ns = PATIENCE_NS};
    figures->elements_running += run_running(run);
    figures->elements_pending += run->counts[ELEMENT_PENDING];
    text_format(number, sizeof(number), "%llu", (unsigned long long)run->number);
    member_report_node_access(f, "job", number, run->user, run->node_access);
    examine_windows(f, run, number);
    if (run->counts[ELEMENT_PENDING] == 0)
        return;
    if (is_held_by_restore(f, run)) {
        struct trouble hold = trouble;
        hold.kind = TROUBLE_RUN_HELD_BY_RESTORE;
        hold.wait_ns = 0;
        findings_raise(f, &hold);
    }
    if (find_trouble(f, run, &trouble)) {
        findings_raise(f, &trouble);
    } else if (run->line != NULL) {
        int64_t wait_ms = marathon_now_ms(f->marathon) - run_want(run).since;
        figures->elements_queued += run->ready_count;
        if (wait_ms > figures->longest_wait_ms)
            figures->longest_wait_ms = wait_ms;
    }
}

bool runs_find_troubles(struct findings *f)
{
    struct tree_node *node = runs_seek(f->marathon->runs, true, f->number);
    for (; node != NULL && f->looks > 0; node = node->next) {
        struct run *run = CONTAINER_OF(node, struct run, in_active);
        f->number = run->number + run->indices.count;
        f->looks -= 2;
        examine(f, run);
    }
    return node == NULL;
}
