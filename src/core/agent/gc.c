// SPDX-License-Identifier: Apache-2.0
//
// Schedules the removal of sandboxes. Every path gets the same --gc_delay, so the schedule is a
// list ordered by time. When the disk fills, paths above the allowed age are removed early, in
// growing batches and the oldest first. Each batch frees space, which raises the allowed age. At
// most REMOVING_MAX removals run at a time.

#include <string.h>

#include "agent/internal.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

#define RETRY_NS (60 * NS_PER_S) // least delay of a retry, since --gc_delay may be 0

enum { REMOVING_MAX = 32, BATCH_MIN = 4, BATCH_MAX = 1024 };

struct gc_entry {
    struct list link;
    int64_t deadline;
    char path[]; // also its key in `by_path`
};

static void gc_drop(struct agent *agent, struct gc_entry *entry)
{
    list_remove(&entry->link);
    map_remove(&agent->gc.by_path, entry->path);
    mem_free(entry);
}

static void gc_arm(struct agent *agent)
{
    struct agent_gc *gc = &agent->gc;
    if (list_is_empty(&gc->entries) || gc->removing >= REMOVING_MAX) {
        timer_cancel(&agent->timers, &gc->timer);
    } else {
        timer_set(&agent->timers, &gc->timer,
                  LIST_ENTRY(gc->entries.next, struct gc_entry, link)->deadline);
    }
}

// Adds the path in front of `next`. With the list's head as `next` it becomes the last one.
static void gc_insert(struct agent *agent, struct list *next, const char *path, int64_t deadline)
{
    size_t size = strlen(path) + 1;
    struct gc_entry *entry = mem_zalloc(sizeof(*entry) + size);
    memcpy(entry->path, path, size);
    entry->deadline = deadline;
    list_append(next, &entry->link);
    map_add_borrowed(&agent->gc.by_path, entry->path, entry);
}

static void gc_remove_due(struct agent *agent, struct instant now)
{
    LIST_FOREACH (&agent->gc.entries, struct gc_entry, link, entry) {
        if (entry->deadline > now.mono || agent->gc.removing >= REMOVING_MAX)
            break;
        log_info("Deleting %s", entry->path);
        AUTO_FREE char *path = mem_strdup(entry->path);
        gc_drop(agent, entry);
        agent->gc.removing++;
        if (agent->ops.remove_path(agent->ctx, path) < 0)
            agent_path_stays(agent, path, now);
    }
    gc_arm(agent);
}

static void on_gc_due(struct timer *timer, struct instant now)
{
    gc_remove_due(CONTAINER_OF(timer, struct agent, gc.timer), now);
}

void agent_gc_init(struct agent *agent)
{
    list_init(&agent->gc.entries);
    agent->gc.timer.run = on_gc_due;
    agent->gc.age_max_ns = agent->options.gc_delay_ns;
}

void agent_gc_free(struct agent *agent)
{
    LIST_FOREACH (&agent->gc.entries, struct gc_entry, link, entry) {
        gc_drop(agent, entry);
    }
    map_free(&agent->gc.by_path);
    timer_cancel(&agent->timers, &agent->gc.timer);
}

void agent_gc_schedule(struct agent *agent, const char *path, struct instant now)
{
    agent_gc_unschedule(agent, path);
    bool is_first = list_is_empty(&agent->gc.entries);
    gc_insert(agent, &agent->gc.entries, path, time_add(now.mono, agent->options.gc_delay_ns));
    if (is_first)
        gc_arm(agent);
    log_debug("Scheduled '%s' for gc", path);
}

void agent_leftover_found(struct agent *agent, const char *path, int64_t age_ns, struct instant now)
{
    if (map_has(&agent->gc.by_path, path))
        return;
    int64_t age = age_ns < 0 ? 0 : age_ns;
    int64_t deadline = time_add(now.mono, agent->options.gc_delay_ns - age);
    // Search from the front: it is usually older than all scheduled paths.
    struct list *next = agent->gc.entries.next;
    while (next != &agent->gc.entries &&
           LIST_ENTRY(next, struct gc_entry, link)->deadline < deadline)
        next = next->next;
    gc_insert(agent, next, path, deadline);
    gc_arm(agent);
}

void agent_gc_unschedule(struct agent *agent, const char *path)
{
    struct gc_entry *entry = map_get(&agent->gc.by_path, path);
    if (entry != NULL) {
        gc_drop(agent, entry);
        gc_arm(agent);
    }
}

void agent_disk_usage(struct agent *agent, double usage, struct instant now)
{
    double part = 1.0 - agent->options.gc_disk_headroom - usage;
    agent->gc.age_max_ns = part > 0 ? time_from_ns((double)agent->options.gc_delay_ns * part) : 0;
    struct buf age AUTO_BUF = BUF_INIT;
    text_put_duration(&age, agent->gc.age_max_ns);
    log_info("Current disk usage %.2f%%. Max allowed age: %s", 100 * usage, age.data);
    int64_t until = time_add(now.mono, agent->options.gc_delay_ns - agent->gc.age_max_ns);
    struct agent_gc *gc = &agent->gc;
    size_t room = gc->has_more ? 2 * gc->batch : BATCH_MIN;
    gc->batch = 0;
    gc->has_more = false;
    LIST_FOREACH (&gc->entries, struct gc_entry, link, entry) {
        if (entry->deadline > until)
            break;
        if (entry->deadline <= now.mono)
            continue;
        if (gc->batch == room || gc->batch == BATCH_MAX) {
            gc->has_more = true;
            break;
        }
        entry->deadline = now.mono;
        gc->batch++;
    }
    gc_remove_due(agent, now);
}

void agent_path_removed(struct agent *agent, bool succeeded)
{
    CHECK(agent->gc.removing > 0);
    agent->gc.removing--;
    if (succeeded)
        agent->metrics.removals_succeeded++;
    else
        agent->metrics.removals_failed++;
    gc_arm(agent);
}

void agent_path_stays(struct agent *agent, const char *path, struct instant now)
{
    int64_t delay = agent->options.gc_delay_ns;
    agent->gc.has_more = false; // or a broken disk would be tried without a pause
    // Put it at the end, unless it was scheduled again meanwhile.
    if (!map_has(&agent->gc.by_path, path))
        gc_insert(agent, &agent->gc.entries, path,
                  time_add(now.mono, delay > RETRY_NS ? delay : RETRY_NS));
    agent_path_removed(agent, false);
}
