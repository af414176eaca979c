// SPDX-License-Identifier: Apache-2.0
//
// Measures who has what on the disk of the work directory, and what each has added since a former
// measurement. The loop lists the executors and volumes, and a thread walks their files.

#pragma once

#include "agent/floor.h"
#include "agentd/daemon.h"
#include "agentd/floor/closed.h"

// Arrays of FLOOR_UNITS have an amount in each unit.
struct executor_files {
    const char *container_id, *directory;
    const char *folder; // `directory`, with the folders around it if they are only its own
    const char *work, *user, *task; // as people name them
    bool has_ended;
    bool is_job;
    bool has_just_ended;  // it is a job, and has ended since the baseline
    int64_t left_by_user; // then, bytes that its user's ended processes have added elsewhere
    bool has_results;     // it is a job whose task has ended
    bool is_new;          // the baseline lacks it
    bool has_volume;
    int64_t allowed;   // its resource `disk`, in bytes
    struct buf layers; // const char *: its containers' writable layers, and the Docker engine's log
    struct buf engine_volumes; // const char *: the Docker engine's own, which it mounts
    struct buf pids;           // pid_t: its containers' first processes
    struct executor_counts {
        int64_t sandbox[FLOOR_UNITS];
        int64_t transient[FLOOR_UNITS]; // layers, and deleted files that are open
        int64_t written;                // bytes, by its processes to any file
        int64_t created;                // bytes in open files elsewhere, born since `created_since`
        int64_t closed[FLOOR_UNITS];    // what it has added elsewhere near the floor
        int64_t doubted;                // bytes of that which the last resort has added
        bool is_followed;               // by its mount namespace
    } now, before;
    int64_t created_since; // wall clock: the last baseline at which it had no such file
    int64_t outside[FLOOR_UNITS], outside_growth[FLOOR_UNITS]; // in other places, such as /tmp
    int64_t volumes[FLOOR_UNITS];                              // of which it is the main writer
    // Both leave out what `allowed` and the volumes' sizes cover.
    int64_t growth[FLOOR_UNITS], excess[FLOOR_UNITS];
    int64_t volume_growth[FLOOR_UNITS]; // a part of `growth`
    bool is_in_doubt;                   // most of `growth` is by the last resort
    int64_t largest[FLOOR_UNITS];       // of one of its places
    const char *path[FLOOR_UNITS];      // of that place
};

struct measurement {
    struct arena *arena; // owns the texts, and the values of both maps
    const char *work_dir;
    struct instant started;
    struct map executors; // container id -> struct executor_files
    struct map volumes;   // path -> struct volume_files
    int64_t volume_sizes; // their sum, in bytes
    bool was_full;        // the agent took no tasks for lack of room
    bool is_exporting;    // a live export runs
    bool has_baseline;
    int64_t baseline_time; // wall clock
    int64_t baseline_used[FLOOR_UNITS];
    uint64_t ended_count; // executors, since the agent's start
    // The thread fills in the following members.
    bool has_failed;
    bool is_near_floor; // closed files count
    struct statvfs fs;  // after the walk
    int64_t promised; // the volumes' unused sizes, less what live exports may take for their copies
    struct floor_level levels[FLOOR_UNITS];
    int64_t growth[FLOOR_UNITS];         // of the disk
    int64_t allowed_growth[FLOOR_UNITS]; // of volumes within their sizes
    // Private.
    struct statx top; // the work directory
    bool is_in_memory;
    struct closed_watch *watch; // NULL far above the floor
    int64_t search_until;       // monotonic; 0: no search has begun
    const char *unsearched;     // the top of the disk, if the search has not seen all of it
    int64_t strange_growth;     // bytes, other than in volumes, sandboxes and open files
    struct map seen;            // the inodes of open files that have been counted
    struct map closed;          // sums of closed.h, since the baseline
};

// The former measurements may be the same, or NULL, and are not kept.
struct measurement *measurement_new(const struct agent_daemon *daemon,
                                    const struct measurement *baseline,
                                    const struct measurement *last);
// If the disk is near its floor, this also deletes the directories that have been fetched. It
// blocks.
void measurement_run(struct measurement *m, struct closed_watch *watch);
struct measurement *measurement_free(struct measurement *m); // NULL is fine; returns NULL
int64_t measure_volume_sizes(const struct agent *agent);     // as `volume_sizes`
// Whether a live export has begun since the measurement did.
bool measure_lacks_export(const struct measurement *m, const struct agent_daemon *daemon);
// All that the executor holds.
int64_t measure_total(const struct executor_files *files, enum floor_unit unit);
// What a directory holds on its disk, or -1 once measure_read_clock() has passed a deadline other
// than 0. It blocks.
int64_t measure_directory(const char *path, enum floor_unit unit, int64_t deadline);
int64_t measure_read_clock(void);
// Visits the regular files below a directory, but not below links or mounts. It blocks.
typedef void measure_visit_fn(void *ctx, int at, const char *name, const struct statx *file);
void measure_each_file(const char *path, measure_visit_fn *visit, void *ctx);
