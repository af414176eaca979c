// SPDX-License-Identifier: Apache-2.0
//
// All work on the disk happens in *rounds*, one at a time on a thread. A round deletes what the
// loop has ordered, and then measures. A look starts one when the disk has changed by a step since
// the *baseline*, the last measurement that saw such a change. The new one is judged against it:
//
//   who took most of the room         below the floor    on an exhausted disk, also
//   tasks beyond their resources      they are stopped
//   other tasks, or volumes                              results are deleted
//   anything else                     nothing happens, but see measure.c for doubt
//
// A stopped job loses only its newest files, down to the floor. Work that was stopped cannot start
// here again until the room is back, or each of its tasks would take a further part.
// Short jobs end before they have taken much. So what they leave outside their sandboxes is added
// up for each user. That, or a stopped job whose files stay, has all her jobs refused.
//
// A writer can take the whole floor between two looks, and its files may have to stay. So a disk
// with volumes also has a *ballast*, a file without a name. It is given up when the disk is
// exhausted and no task is left to stop, and comes back once there is plenty of room. Meanwhile its
// room counts as used when tasks are judged, so that a slow writer does not get it.

#include "agentd/floor/defence.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "agentd/floor/holders.h"
#include "agentd/floor/results.h"
#include "agentd/troubles.h"
#include "api/checkup.h"
#include "base/codes.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"

#define LOOK_MIN_NS (100 * NS_PER_MS)
#define LOOK_MAX_NS NS_PER_S
#define REPEAT_NS (5 * NS_PER_S)      // least time between measurements of an unchanged disk
#define COLLECTION_NS (5 * NS_PER_S)  // so long a stop waits for the removal of old sandboxes
#define ENDING_NS (5 * NS_PER_S)      // so long a round waits for a stopped task's end
#define REPORTED_NS (3600 * NS_PER_S) // so long a stop or a deletion is a trouble

enum {
    PAUSE_FACTOR = 10,       // the pause after a measurement is this many times its duration
    BALLAST_MAX = 512 << 20, // bytes; a small disk's ballast has the size of its reserve
    BALLAST_ROOM = 3,        // so many reserves must be free for a new one
};

// A task that has filled the disk.
struct stop {
    struct arena *arena; // has this struct, too
    const char *sandbox; // NULL: it stays, since the task's files are elsewhere
    bool is_done;        // the task has ended, and a round has got its sandbox
    int64_t since;       // monotonic
    enum floor_unit unit;
    int64_t loss_max; // of a job's files: it does not pay for what others took before it
    bool is_job;
    bool is_of_user;     // it stands for all jobs of its user
    bool has_results;    // it had ended by itself
    int64_t needed_free; // its work is refused below the floor, until so much is free. 0: no more
    struct trouble trouble;
};

// What a round needs of a stop.
struct cleaning {
    const char *sandbox;
    enum floor_unit unit;
    bool is_job, has_results;
    int64_t loss_max;
};

struct round {
    struct env_work work;
    struct agent_defence *owner;     // not for the thread
    struct measurement *measurement; // its arena has the paths below
    struct buf cleanings;            // struct cleaning
    int64_t lack[FLOOR_UNITS];       // what they are to free
    struct results_order results;
    size_t deleted_count;
    struct closed_watch *watch; // NULL at first
    int ballast_fd;             // or -1
    int64_t ballast_size;       // 0: give it up
};

struct agent_defence {
    struct agent_daemon *daemon;
    struct round *running;
    struct closed_watch *watch; // NULL while a round has it
    int ballast_fd;             // -1: there is none, or the round has it
    int64_t given_size;         // of a ballast that was given up, until there is room for another
    bool has_ordered_ballast;   // in the last round, which may have failed to make it
    struct measurement *last, *baseline; // they may be the same
    bool is_due;                         // whatever the next look shows
    int64_t pause_until, repeat_at;      // monotonic
    int64_t below_since;                 // monotonic; 0: the disk is above its floor
    struct map stops;                    // container id -> struct stop
    // How much more volumes and sandboxes have lately taken than other files, up to a reserve.
    int64_t lead[FLOOR_UNITS];
    // What all results must hold before some are deleted. 0: none may be.
    int64_t held_min[FLOOR_UNITS];
    struct map left; // user -> int64_t: bytes that her ended jobs have left near the floor
    int64_t lack[FLOOR_UNITS]; // what stopped jobs must give back, as of the last look
    size_t deleted_count;      // tasks whose results were deleted, for the trouble
    int64_t deleted_until;     // monotonic
};

// ---- stopping tasks ----

static struct stop *stop_task(struct agent_defence *f, const struct executor_files *e,
                              enum floor_unit unit, const struct floor_level *level,
                              struct instant now)
{
    struct arena *arena = arena_new(0, 0);
    struct stop *stop = arena_zalloc(arena, sizeof(*stop));
    *stop =
        (struct stop){.arena = arena,
                      .since = now.mono,
                      .unit = unit,
                      .loss_max = 2 * (e->growth[unit] + level->reserve),
                      .is_job = e->is_job,
                      .has_results = e->has_results,
                      .needed_free = e->has_results ? 0 : level->free + e->excess[unit] / 2 + 1};
    if (2 * (e->now.sandbox[unit] - e->before.sandbox[unit]) >= e->growth[unit])
        stop->sandbox = arena_strdup(arena, e->directory);
    stop->is_of_user = e->is_job && stop->sandbox == NULL; // she would submit it again
    AUTO_FREE char *amount = holders_tell_amount(measure_total(e, unit), unit);
    stop->trouble = (struct trouble){
        .kind = TROUBLE_AGENT_STOPPED_FILLER,
        .key = arena_printf(arena, "%s %s", e->user, e->work),
        .user = arena_strdup(arena, e->user),
        .values = {arena_printf(arena, "%s (task %s)", e->work, e->task),
                   arena_strdup(arena, e->user), arena_strdup(arena, amount),
                   arena_strdup(arena, e->path[unit])},
    };
    map_put(&f->stops, e->container_id, stop);
    const char *fate = e->is_job ? "its newest files are deleted" : "its sandbox is emptied";
    AUTO_FREE char *message = mem_printf(
        "Stopped because it was filling the disk of its node: it had %s, such as in %s, and %s",
        amount, e->path[unit],
        stop->sandbox != NULL ? fate : "its sandbox and persistent volumes are kept");
    agent_stop_for_disk(f->daemon->agent, e->container_id, message);
    return stop;
}

int agent_defence_check_launch(const struct agent_defence *f, const char *container_id,
                               struct error *err)
{
    if (f == NULL || f->stops.count == 0)
        return 0;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct agent_executor *e = map_get(&f->daemon->agent->containers, container_id);
    const char *work, *user;
    if (e == NULL || !agent_name_work(e, arena, &work, &user))
        return 0;
    const char *key = arena_printf(arena, "%s %s", user, work);
    MAP_FOREACH (&f->stops, entry) {
        const struct stop *stop = entry->value;
        bool is_meant = stop->is_of_user ? agent_job_name_size(e->id) > 0 &&
                                               text_is_equal(stop->trouble.user, user)
                                         : text_is_equal(stop->trouble.key, key);
        if (stop->needed_free > 0 && is_meant)
            return error_set(err, -ENOSPC,
                             "Earlier tasks were filling the disk of this node. Free that room "
                             "first: see `mesos status`");
    }
    return 0;
}

static void note_level(struct agent_defence *f, const struct floor_level *level,
                       enum floor_unit unit)
{
    f->lack[unit] = (unit == FLOOR_FILES ? level->reserve : 0) - level->headroom;
    int64_t given = unit == FLOOR_BYTES ? f->given_size : 0;
    MAP_FOREACH (&f->stops, entry) {
        struct stop *stop = entry->value;
        if (stop->unit == unit && (level->headroom >= given || level->free >= stop->needed_free))
            stop->needed_free = 0;
    }
}

static bool has_ended(const struct agent_defence *f, const char *container_id)
{
    return !map_has(&f->daemon->agent->containers, container_id);
}

// Makes a round due for the stopped tasks that have ended, and forgets old stops. Returns the time
// of the newest stop that is not done, or 0.
static int64_t advance_stops(struct agent_defence *f, struct instant now)
{
    int64_t newest = 0;
    MAP_FOREACH (&f->stops, entry) {
        struct stop *stop = entry->value;
        if (!stop->is_done && has_ended(f, entry->key)) {
            f->is_due = true;
        } else if (!stop->is_done) {
            newest = MAX(newest, stop->since);
        } else if (now.mono >= stop->since + REPORTED_NS && stop->needed_free == 0) {
            map_remove(&f->stops, entry->key);
            arena_free(stop->arena);
        }
    }
    return newest;
}

// ---- judging a measurement ----

// A job that has ended loses its results only if it has exhausted the disk all by itself.
static bool may_be_stopped(const struct executor_files *e, const struct floor_level *level,
                           enum floor_unit unit)
{
    return !e->has_results || (level->is_exhausted && e->growth[unit] >= level->reserve);
}

static struct floor_level leave_ballast_out(const struct agent_defence *f, struct floor_level level,
                                            enum floor_unit unit)
{
    int64_t given = unit == FLOOR_BYTES ? f->given_size : 0;
    level.free = MAX(level.free - given, 0);
    level.headroom -= given;
    return level;
}

// Returns whether it has stopped a task.
static bool stop_fillers(struct agent_defence *f, const struct measurement *m, enum floor_unit unit,
                         struct instant now)
{
    struct floor_level level = m->levels[unit];
    if (!m->has_baseline && !level.is_exhausted)
        return false; // all that a task has would count as its growth
    AUTO_FREE struct floor_writer *writers = mem_calloc(m->executors.count + 1, sizeof(*writers));
    size_t count = 0;
    MAP_FOREACH (&m->executors, entry) {
        const struct executor_files *e = entry->value;
        const struct stop *stop = map_get(&f->stops, entry->key);
        if (stop != NULL) // this is about to be free
            level.headroom += e->now.transient[unit] +
                              (stop->sandbox != NULL && !stop->is_done ? e->now.sandbox[unit] : 0);
        else if (may_be_stopped(e, &level, unit))
            writers[count++] = (struct floor_writer){
                e->growth[unit], e->excess[unit],
                2 * e->volume_growth[unit] > e->growth[unit] || e->is_in_doubt, entry->value};
    }
    const struct floor_level judged = leave_ballast_out(f, level, unit);
    count = floor_choose(&judged, m->growth[unit], writers, count);
    for (size_t i = 0; i < count; i++)
        stop_task(f, writers[i].task, unit, &level, now);
    // No result pays for what a stopped task has taken.
    for (enum floor_unit one = 0; count > 0 && one < FLOOR_UNITS; one++) {
        f->lead[one] = -m->levels[one].reserve;
        f->held_min[one] = 0;
    }
    return count > 0;
}

static void forget_left(struct agent_defence *f)
{
    MAP_FOREACH (&f->left, entry)
        mem_free(entry->value);
    map_free(&f->left);
}

// Adds up what ended jobs have left, and refuses the jobs of a user who has had her allowance.
static void judge_ended_jobs(struct agent_defence *f, const struct measurement *m,
                             struct instant now)
{
    const struct floor_level *level = &m->levels[FLOOR_BYTES];
    const struct floor_level judged = leave_ballast_out(f, *level, FLOOR_BYTES);
    if (!m->is_near_floor || m->growth[FLOOR_BYTES] <= -level->step) {
        forget_left(f);
        return;
    }
    [[gnu::cleanup(map_free)]] struct map counted = MAP_INIT; // users
    MAP_FOREACH (&m->executors, entry) {
        struct executor_files e = *(const struct executor_files *)entry->value;
        if (!e.has_just_ended || map_has(&f->stops, entry->key))
            continue;
        if (!map_has(&f->left, e.user))
            map_put(&f->left, e.user, mem_zalloc(sizeof(int64_t)));
        int64_t *left = map_get(&f->left, e.user);
        *left += e.before.closed[FLOOR_BYTES];
        if (map_put(&counted, e.user, f) == NULL)
            *left += MIN(e.left_by_user, MAX(m->growth[FLOOR_BYTES], 0));
        if (judged.headroom >= 0 || *left < floor_find_allowance(&judged) ||
            (e.left_by_user == 0 && e.before.closed[FLOOR_BYTES] == 0))
            continue;
        if (e.left_by_user == 0) // only the baseline knows where its files are
            memcpy(e.path,
                   ((struct executor_files *)map_get(&f->baseline->executors, entry->key))->path,
                   sizeof(e.path));
        e.has_results = false;
        e.before = e.now; // so that its sandbox stays
        e.outside[FLOOR_BYTES] = e.growth[FLOOR_BYTES] = e.excess[FLOOR_BYTES] = *left;
        stop_task(f, &e, FLOOR_BYTES, level, now);
        *left = 0;
    }
}

// What sandboxes have gained, except those of stopped tasks. The core forgets all but the last
// tasks that have ended, so these stand for the others.
static int64_t growth_of_sandboxes(const struct agent_defence *f, const struct measurement *m,
                                   enum floor_unit unit)
{
    int64_t of_running = 0, of_ended = 0, known = 0;
    MAP_FOREACH (&m->executors, entry) {
        const struct executor_files *e = entry->value;
        const struct executor_files *former = map_get(&f->baseline->executors, entry->key);
        if (map_has(&f->stops, entry->key) || (former != NULL && former->has_ended))
            continue;
        *(e->has_ended ? &of_ended : &of_running) += e->now.sandbox[unit] - e->before.sandbox[unit];
        known += e->has_ended;
    }
    int64_t all = (int64_t)(m->ended_count - f->baseline->ended_count);
    return of_running + (known > 0 ? of_ended / known * MAX(all, known) : 0);
}

// Results are deleted only for volumes and for newer results, and only if they hold a real share.
static void judge_results(struct agent_defence *f, const struct measurement *m,
                          enum floor_unit unit)
{
    const struct floor_level *level = &m->levels[unit];
    if (!m->has_baseline) {
        f->held_min[unit] = level->is_exhausted ? level->used / 2 : 0;
        return;
    }
    int64_t taken = m->allowed_growth[unit] + growth_of_sandboxes(f, m, unit);
    int64_t lead = f->lead[unit] + 2 * MAX(taken, 0) - MAX(m->growth[unit], 0);
    f->lead[unit] = MAX(MIN(lead, level->reserve), -level->reserve);
    f->held_min[unit] = lead > 0 ? 2 * level->reserve : 0;
}

static bool has_stepped(const struct measurement *m, enum floor_unit unit)
{
    int64_t growth = 0;
    MAP_FOREACH (&m->executors, entry)
        growth += ((const struct executor_files *)entry->value)->growth[unit];
    return !m->has_baseline || MAX(growth, llabs(m->growth[unit])) >= m->levels[unit].step;
}

// Has old sandboxes and images removed near the floor. Returns whether a stop should wait for that.
static bool awaits_collection(struct agent_defence *f, const struct measurement *m,
                              struct instant now)
{
    const struct floor_level *bytes = &m->levels[FLOOR_BYTES], *files = &m->levels[FLOOR_FILES];
    bool is_below = bytes->headroom < 0 || files->headroom < 0;
    f->below_since = !is_below ? 0 : f->below_since != 0 ? f->below_since : now.mono;
    if (bytes->headroom >= bytes->reserve && files->headroom >= files->reserve)
        return false;
    agent_images_look_soon(f->daemon);
    return agent_disk_collect(f->daemon, &m->fs) && is_below && !bytes->is_exhausted &&
           !files->is_exhausted && now.mono < f->below_since + COLLECTION_NS;
}

// Returns whether the measurement is the new baseline.
static bool judge(struct agent_defence *f, const struct measurement *m, struct instant now)
{
    if (awaits_collection(f, m, now)) {
        f->is_due = true;
        return !m->has_baseline;
    }
    bool is_baseline = false, has_stopped = false;
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS && !has_stopped; unit++) {
        if (!has_stepped(m, unit))
            continue;
        is_baseline = true;
        judge_results(f, m, unit);
        has_stopped = stop_fillers(f, m, unit, now);
        if (unit == FLOOR_BYTES)
            judge_ended_jobs(f, m, now);
        // What a task wrote during the walk shows only in the next measurement.
        f->is_due |= m->levels[unit].headroom < 0;
    }
    return is_baseline;
}

// ---- rounds ----

static void set_ballast(struct round *round)
{
    if (round->ballast_size == 0)
        fd_close_at(&round->ballast_fd);
    if (round->ballast_size == 0 || round->ballast_fd >= 0)
        return;
    round->ballast_fd = open(round->measurement->work_dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (fallocate(round->ballast_fd, 0, 0, round->ballast_size) < 0)
        fd_close_at(&round->ballast_fd);
}

static void clean(struct round *round, const struct cleaning *c)
{
    if (!c->is_job) {
        results_empty(c->sandbox);
        return;
    }
    int64_t freed =
        results_trim(c->sandbox, c->unit, MIN(round->lack[c->unit], c->loss_max), c->has_results);
    round->lack[c->unit] -= freed;
    round->deleted_count += c->has_results && freed > 0;
}

static void run_round(struct env_work *work)
{
    struct round *round = CONTAINER_OF(work, struct round, work);
    const struct cleaning *all = (const void *)round->cleanings.data;
    for (size_t i = 0; i < round->cleanings.size / sizeof(*all); i++)
        clean(round, &all[i]);
    set_ballast(round);
    round->deleted_count += results_delete(&round->results);
    if (round->watch == NULL)
        round->watch = closed_watch_new(round->measurement->work_dir);
    measurement_run(round->measurement, round->watch);
}

static void round_free(struct env_work *work)
{
    struct round *round = CONTAINER_OF(work, struct round, work);
    measurement_free(round->measurement);
    buf_free(&round->cleanings);
    closed_watch_free(round->watch);
    fd_close_at(&round->ballast_fd);
    mem_free(round);
}

static void on_round_done(struct env_work *work)
{
    struct round *round = CONTAINER_OF(work, struct round, work);
    struct agent_defence *f = round->owner;
    struct measurement *m = TAKE_PTR(round->measurement);
    struct instant now = env_now(f->daemon->env);
    f->watch = TAKE_PTR(round->watch);
    f->ballast_fd = TAKE_FD(round->ballast_fd);
    f->deleted_count += round->deleted_count;
    if (round->deleted_count > 0)
        f->deleted_until = now.mono + REPORTED_NS;
    round_free(&TAKE_PTR(f->running)->work);
    m->has_failed |= measure_lacks_export(m, f->daemon); // its floor is too high
    int64_t pause = PAUSE_FACTOR * (now.mono - m->started.mono);
    f->pause_until = now.mono + (m->has_failed ? REPEAT_NS : pause);
    f->repeat_at = now.mono + MAX(pause, REPEAT_NS);
    if (m->has_failed) {
        measurement_free(m);
        return;
    }
    if (f->last != f->baseline)
        measurement_free(f->last);
    f->last = m;
    if (judge(f, m, now)) {
        measurement_free(f->baseline);
        f->baseline = m;
    }
    agent_troubles_look_soon(f->daemon);
    agent_daemon_touch(f->daemon);
}

// `results` lacks its paths, and wants 0 if none are to be deleted.
static void start_round(struct agent_defence *f, const struct results_order *results,
                        int64_t ballast_size)
{
    struct agent_daemon *d = f->daemon;
    struct round *round = f->running = mem_alloc(sizeof(*round));
    *round = (struct round){.work = {.run = run_round, .done = on_round_done, .drop = round_free},
                            .owner = f,
                            .measurement = measurement_new(d, f->baseline, f->last),
                            .results = *results,
                            .watch = TAKE_PTR(f->watch),
                            .ballast_fd = TAKE_FD(f->ballast_fd),
                            .ballast_size = ballast_size};
    f->has_ordered_ballast = ballast_size > 0;
    memcpy(round->lack, f->lack, sizeof(f->lack));
    struct arena *arena = round->measurement->arena;
    if (results->wanted > 0) {
        round->results.count = agent_gc_list_results(d->agent, arena, &round->results.paths);
        f->held_min[results->unit] = 0;
    }
    MAP_FOREACH (&f->stops, entry) {
        struct stop *stop = entry->value;
        if (stop->is_done || !has_ended(f, entry->key))
            continue;
        stop->is_done = true;
        const struct cleaning one = {arena_strdup(arena, stop->sandbox), stop->unit, stop->is_job,
                                     stop->has_results, stop->loss_max};
        if (one.sandbox != NULL)
            buf_append(&round->cleanings, &one, sizeof(one));
    }
    f->is_due = false;
    env_work_start(d->env, ENV_POOL_PLACES, &round->work);
}

// ---- looking ----

// Other sandboxes go first.
static bool may_delete_results(const struct agent_defence *f, enum floor_unit unit)
{
    const struct agent_daemon *d = f->daemon;
    return f->held_min[unit] > 0 && d->has_leftovers_listed && !d->is_collecting &&
           d->agent->gc.removing == 0;
}

static bool needs_measurement(const struct agent_defence *f, const struct floor_level *level,
                              enum floor_unit unit, struct instant now)
{
    if (f->baseline == NULL || llabs(level->used - f->baseline->levels[unit].used) >= level->step)
        return now.mono >= f->pause_until || (f->baseline != NULL && level->headroom < 0);
    return level->free < level->reserve && now.mono >= f->repeat_at;
}

int64_t agent_defence_look(struct agent_defence *f, const struct statvfs *fs)
{
    struct agent_daemon *d = f->daemon;
    struct instant now = env_now(d->env);
    const struct disk_room room = checkup_room_of(fs);
    bool was_full = d->agent->obstacle != NULL && d->agent->obstacle_cause == CODE_DISK_FULL;
    int64_t promised = f->last != NULL ? f->last->promised : 0;
    int64_t stopped_at = advance_stops(f, now), delay = LOOK_MAX_NS;
    int64_t sizes = measure_volume_sizes(d->agent);
    bool is_due = f->is_due ||
                  (f->last != NULL && f->last->volume_sizes != sizes && now.mono >= f->pause_until);
    struct results_order results = {0};
    for (enum floor_unit unit = 0; unit < FLOOR_UNITS; unit++) {
        const struct floor_level level = floor_level_of(&room, unit, promised, was_full);
        note_level(f, &level, unit);
        is_due |= needs_measurement(f, &level, unit, now);
        if (level.is_exhausted && may_delete_results(f, unit))
            results = (struct results_order){unit, MAX(level.reserve, 2 * level.least) - level.free,
                                             .held_min = f->held_min[unit]};
        // A fast disk takes a byte in a nanosecond, and a file in ten microseconds.
        int64_t ns = MIN(level.headroom, LOOK_MAX_NS) * (unit == FLOOR_BYTES ? 1 : 10000);
        delay = MIN(delay, MAX(ns, LOOK_MIN_NS));
    }
    if (f->running != NULL || (stopped_at != 0 && now.mono < stopped_at + ENDING_NS))
        return delay;
    const struct floor_level bytes = floor_level_of(&room, FLOOR_BYTES, promised, was_full);
    bool has_ballast = f->ballast_fd >= 0, is_quiet = !is_due;
    bool wants_ballast = sizes > 0 && (has_ballast || bytes.free >= BALLAST_ROOM * bytes.reserve);
    if (bytes.free >= BALLAST_ROOM * bytes.reserve)
        f->given_size = 0;
    if (is_quiet && has_ballast && bytes.is_exhausted) {
        f->given_size = MIN(bytes.reserve, BALLAST_MAX);
        start_round(f, &(struct results_order){0}, 0);
    } else if (is_due || results.wanted > 0 || (wants_ballast && !f->has_ordered_ballast)) {
        start_round(f, is_quiet ? &results : &(struct results_order){0},
                    wants_ballast ? MIN(bytes.reserve, BALLAST_MAX) : 0);
    }
    return delay;
}

void agent_defence_judge(struct agent_defence *f, struct troubles *set, const char *host,
                         struct instant now)
{
    if (f->last != NULL && (troubles_is_shown(set, TROUBLE_DISK_NEARLY_FULL, host) ||
                            troubles_is_shown(set, TROUBLE_AGENT_DISK_FULL, host)))
        holders_raise(f->last, set, host, now);
    MAP_FOREACH (&f->stops, entry) {
        const struct stop *stop = entry->value;
        struct trouble trouble = stop->trouble;
        trouble.subject = host;
        if (!stop->has_results || stop->sandbox == NULL) // or it counts as deleted results
            troubles_raise(set, &trouble, now);
    }
    if (now.mono >= f->deleted_until) {
        f->deleted_count = 0;
        return;
    }
    AUTO_FREE char *count = mem_printf("%zu", f->deleted_count);
    troubles_raise(set, &(struct trouble){TROUBLE_AGENT_DELETED_RESULTS, host, .values = {count}},
                   now);
}

struct agent_defence *agent_defence_new(struct agent_daemon *d)
{
    struct agent_defence *f = mem_zalloc(sizeof(*f));
    f->daemon = d;
    f->ballast_fd = -1;
    return f;
}

void agent_defence_free(struct agent_defence *f)
{
    if (f == NULL)
        return;
    if (f->running != NULL)
        env_work_forget(&f->running->work);
    if (f->last != f->baseline)
        measurement_free(f->last);
    measurement_free(f->baseline);
    MAP_FOREACH (&f->stops, entry)
        arena_free(((struct stop *)entry->value)->arena);
    map_free(&f->stops);
    forget_left(f);
    closed_watch_free(f->watch);
    fd_close_at(&f->ballast_fd);
    mem_free(f);
}
