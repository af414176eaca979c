// SPDX-License-Identifier: Apache-2.0
//
// Schedules the removal of sandboxes. Every path gets the same --gc_delay, so the schedule is a
// list ordered by time. When the disk fills, paths above the allowed age are removed early, in
// growing batches and the oldest first. Each batch frees space, which raises the allowed age. At
// most REMOVING_MAX removals run at a time.
//
// The sandboxes of jobs hold results, so they are in a second list, and wait for their whole delay.
// So do the folders around them. Only the defence of the disk's floor (floor.h) takes them sooner.
//
// Each ended task leaves two long paths here for a week: its sandbox, and its executor's folder.
// They share one entry, which holds only their last names.

#include <string.h>

#include "agent/internal.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/text.h"
#include "model/account_label.h"

#define EXECUTORS "/executors/"
#define RUNS "/runs/"            // between an executor's folder and a sandbox
#define RETRY_NS (60 * NS_PER_S) // least delay of a retry, since --gc_delay may be 0

enum { REMOVING_MAX = 32, BATCH_MIN = 4, BATCH_MAX = 1024 };

// The paths in one folder share its text.
struct gc_folder {
    struct map entries; // name -> struct gc_entry
    char path[];        // with its last slash; also its key in `folders`
};

struct gc_entry {
    struct list link;
    int64_t deadline;
    struct gc_folder *folder;
    // Its name, which is its key in the folder. Then the name of a run, or "": the entry also
    // stands for the path NAME/runs/RUN, which comes right before it in the schedule.
    char names[];
};

// ---- results ----

size_t agent_job_name_size(const char *executor_id)
{
    enum { TIME_SIZE = 14, RUN_SIZE = 19 }; // the id of a cron job's run begins with its time
    size_t prefix = strlen(ACCOUNT_TASK_PREFIX), size = strcspn(executor_id, "./");
    if (text_starts_with(executor_id, ACCOUNT_TASK_PREFIX))
        return prefix + strcspn(executor_id + prefix, "./");
    if (text_starts_with(executor_id, "mpi-") && executor_id[size] != '.' &&
        strspn(executor_id, "mpi-0123456789") == size) // the ranks of mesos-mpirun on one node
        return size;
    if (size <= RUN_SIZE || !text_starts_with(executor_id + size, ".instance-"))
        return 0;
    const char *run = executor_id + size - RUN_SIZE;
    return run[-1] == '_' && strspn(run, "0123456789") == TIME_SIZE ? size - RUN_SIZE : 0;
}

// Returns the list for the path. For a job's, it also notes the folders of its framework and agent.
static struct list *choose_list(struct agent_gc *gc, const char *path)
{
    const char *at = path;
    while ((at = strstr(at, EXECUTORS)) != NULL && agent_job_name_size(at + strlen(EXECUTORS)) == 0)
        at++;
    if (at == NULL)
        return &gc->entries;
    AUTO_FREE char *folder = mem_strndup(path, (size_t)(at - path));
    for (int up = 0; up < 3 && strrchr(folder, '/') != NULL; up++) {
        map_put(&gc->around_results, folder, gc);
        *strrchr(folder, '/') = '\0';
    }
    return &gc->results;
}

size_t agent_gc_list_results(const struct agent *agent, struct arena *arena,
                             const char ***ret_paths)
{
    const char **paths = *ret_paths = arena_calloc(arena, agent->gc.count + 1, sizeof(*paths));
    size_t count = 0;
    LIST_FOREACH (&agent->gc.results, struct gc_entry, link, entry)
        if (text_ends_with(entry->folder->path, EXECUTORS))
            paths[count++] = arena_printf(arena, "%s%s", entry->folder->path, entry->names);
    return count;
}

// ---- entries ----

static char *entry_run(struct gc_entry *entry)
{
    return entry->names + strlen(entry->names) + 1;
}

static struct gc_entry *gc_find(const struct agent_gc *gc, const char *path)
{
    const char *name = path_last_part(path);
    const struct gc_folder *folder = map_get_n(&gc->folders, path, (size_t)(name - path));
    return folder != NULL ? map_get(&folder->entries, name) : NULL;
}

static void gc_drop(struct agent_gc *gc, struct gc_entry *entry)
{
    struct gc_folder *folder = entry->folder;
    gc->count -= *entry_run(entry) != '\0' ? 2 : 1;
    if (gc->newest == entry)
        gc->newest = NULL;
    list_remove(&entry->link);
    map_remove(&folder->entries, entry->names);
    mem_free(entry);
    if (folder->entries.count > 0)
        return;
    map_remove(&gc->folders, folder->path);
    map_free(&folder->entries);
    mem_free(folder);
}

// Adds the path in front of `next`. With the list's head as `next` it becomes the last one.
static struct gc_entry *gc_add(struct agent_gc *gc, struct list *next, const char *path,
                               const char *run, int64_t deadline)
{
    const char *name = path_last_part(path);
    size_t folder_size = (size_t)(name - path), name_size = strlen(name) + 1;
    struct gc_folder *folder = map_get_n(&gc->folders, path, folder_size);
    if (folder == NULL) {
        folder = mem_zalloc(sizeof(*folder) + folder_size + 1);
        memcpy(folder->path, path, folder_size);
        map_add_borrowed(&gc->folders, folder->path, folder);
    }
    struct gc_entry *entry = mem_zalloc(sizeof(*entry) + name_size + strlen(run) + 1);
    memcpy(entry->names, name, name_size);
    memcpy(entry->names + name_size, run, strlen(run) + 1);
    entry->deadline = deadline;
    entry->folder = folder;
    list_append(next, &entry->link);
    map_add_borrowed(&folder->entries, entry->names, entry);
    gc->count += *run != '\0' ? 2 : 1;
    return entry;
}

// Whether the newest entry is a run in that executor's folder, and is due at about the same time.
static bool follows_its_run(const struct agent_gc *gc, const char *path, int64_t deadline)
{
    struct gc_entry *run = gc->newest;
    if (run == NULL || *entry_run(run) != '\0' || !text_starts_with(run->folder->path, path))
        return false;
    if (strcmp(run->folder->path + strlen(path), RUNS) != 0)
        return false;
    return run->deadline <= time_add(deadline, NS_PER_S) &&
           deadline <= time_add(run->deadline, NS_PER_S);
}

static void gc_insert(struct agent_gc *gc, struct list *next, const char *path, int64_t deadline)
{
    struct gc_entry *run = follows_its_run(gc, path, deadline) ? gc->newest : NULL;
    gc->newest = gc_add(gc, next, path, run != NULL ? run->names : "", deadline);
    if (run != NULL)
        gc_drop(gc, run);
}

// Gives the entry's run an entry of its own. Returns that one, or `entry` if it has no run.
static struct gc_entry *gc_split(struct agent_gc *gc, struct gc_entry *entry)
{
    char *run = entry_run(entry);
    if (*run == '\0')
        return entry;
    AUTO_FREE char *path = mem_printf("%s%s" RUNS "%s", entry->folder->path, entry->names, run);
    *run = '\0';
    gc->count--;
    return gc_add(gc, &entry->link, path, "", entry->deadline);
}

// Returns the entry that stands for the path as its run, or NULL.
static struct gc_entry *gc_find_holder(const struct agent_gc *gc, const char *path)
{
    const char *name = path_last_part(path);
    size_t size = (size_t)(name - path);
    if (*name == '\0' || size < strlen(RUNS) || !text_starts_with(name - strlen(RUNS), RUNS))
        return NULL;
    AUTO_FREE char *executor = mem_strndup(path, size - strlen(RUNS));
    struct gc_entry *entry = gc_find(gc, executor);
    return entry != NULL && strcmp(entry_run(entry), name) == 0 ? entry : NULL;
}

static bool gc_has(const struct agent_gc *gc, const char *path)
{
    return gc_find(gc, path) != NULL || gc_find_holder(gc, path) != NULL;
}

// ---- the schedule ----

static struct gc_entry *first_of(struct list *list)
{
    return list_is_empty(list) ? NULL : LIST_ENTRY(list->next, struct gc_entry, link);
}

// Returns the entry that is due first, or NULL.
static struct gc_entry *gc_first(struct agent_gc *gc)
{
    struct gc_entry *other = first_of(&gc->entries), *result = first_of(&gc->results);
    return other == NULL || (result != NULL && result->deadline <= other->deadline) ? result
                                                                                    : other;
}

static void gc_arm(struct agent *agent)
{
    struct agent_gc *gc = &agent->gc;
    const struct gc_entry *first = gc_first(gc);
    if (first == NULL || gc->removing >= REMOVING_MAX)
        timer_cancel(&agent->timers, &gc->timer);
    else
        timer_set(&agent->timers, &gc->timer, first->deadline);
}

static void gc_remove_due(struct agent *agent, struct instant now)
{
    struct agent_gc *gc = &agent->gc;
    for (struct gc_entry *entry; (entry = gc_first(gc)) != NULL && gc->removing < REMOVING_MAX;) {
        if (entry->deadline > now.mono)
            break;
        entry = gc_split(gc, entry);
        AUTO_FREE char *path = mem_printf("%s%s", entry->folder->path, entry->names);
        log_info("Deleting %s", path);
        gc_drop(gc, entry);
        map_remove(&gc->around_results, path);
        gc->removing++;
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
    list_init(&agent->gc.results);
    agent->gc.timer.run = on_gc_due;
    agent->gc.age_max_ns = agent->options.gc_delay_ns;
}

void agent_gc_free(struct agent *agent)
{
    for (struct gc_entry *entry; (entry = gc_first(&agent->gc)) != NULL;)
        gc_drop(&agent->gc, entry);
    map_free(&agent->gc.around_results);
    map_free(&agent->gc.folders);
    timer_cancel(&agent->timers, &agent->gc.timer);
}

void agent_gc_schedule(struct agent *agent, const char *path, struct instant now)
{
    agent_gc_unschedule(agent, path);
    struct list *list = choose_list(&agent->gc, path);
    bool is_first = list_is_empty(list);
    gc_insert(&agent->gc, list, path, time_add(now.mono, agent->options.gc_delay_ns));
    if (is_first)
        gc_arm(agent);
    log_debug("Scheduled '%s' for gc", path);
}

void agent_leftover_found(struct agent *agent, const char *path, int64_t age_ns, struct instant now)
{
    if (gc_has(&agent->gc, path))
        return;
    int64_t age = age_ns < 0 ? 0 : age_ns;
    int64_t deadline = time_add(now.mono, agent->options.gc_delay_ns - age);
    // Search from the front: it is usually older than all scheduled paths.
    struct list *list = choose_list(&agent->gc, path), *next = list->next;
    while (next != list && LIST_ENTRY(next, struct gc_entry, link)->deadline < deadline)
        next = next->next;
    gc_insert(&agent->gc, next, path, deadline);
    gc_arm(agent);
}

void agent_gc_unschedule(struct agent *agent, const char *path)
{
    struct gc_entry *holder = gc_find_holder(&agent->gc, path);
    if (holder != NULL)
        gc_split(&agent->gc, holder);
    struct gc_entry *entry = gc_find(&agent->gc, path);
    if (entry != NULL) {
        gc_split(&agent->gc, entry); // its former run is still removed
        gc_drop(&agent->gc, entry);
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
    struct list *skipped = NULL; // the first entry that stays
    LIST_FOREACH (&gc->entries, struct gc_entry, link, entry) {
        if (entry->deadline > until)
            break;
        if (entry->deadline <= now.mono)
            continue;
        AUTO_FREE char *path = mem_printf("%s%s", entry->folder->path, entry->names);
        if (map_has(&gc->around_results, path)) {
            skipped = skipped != NULL ? skipped : &entry->link;
            continue;
        }
        if (gc->batch >= room || gc->batch >= BATCH_MAX) {
            gc->has_more = true;
            break;
        }
        entry->deadline = now.mono;
        if (skipped != NULL) {
            list_remove(&entry->link);
            list_append(skipped, &entry->link);
        }
        gc->batch += *entry_run(entry) != '\0' ? 2 : 1;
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
    if (!gc_has(&agent->gc, path))
        gc_insert(&agent->gc, choose_list(&agent->gc, path), path,
                  time_add(now.mono, delay > RETRY_NS ? delay : RETRY_NS));
    agent_path_removed(agent, false);
}
