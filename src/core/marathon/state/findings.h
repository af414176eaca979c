// SPDX-License-Identifier: Apache-2.0
//
// The results of an inspection (inspection.h). Each directory goes through its work in slices,
// raises what is wrong now, and adds to the figures. A trouble's texts quote nothing from a user's
// program or definition, since they go to the master and into logs.

#pragma once

#include "marathon/state/state.h"
#include "model/trouble.h"

struct work_figures {
    uint64_t instances_wanted, instances_missing; // of apps and pods; missing: not ready
    uint64_t apps_short;                          // that miss an instance
    uint64_t jobs, job_runs_waiting;              // defined jobs, and their runs without a task
    uint64_t elements_pending, elements_running;  // of submitted runs
    uint64_t elements_queued;                     // pending ones that wait only for their turn
    int64_t longest_wait_ms;                      // of a run with such elements
};

struct findings {
    struct marathon *marathon;
    struct troubles *troubles;
    struct work_figures figures;
    struct work_figures before; // as they were before this directory's turn
    int64_t looks;              // left in this slice
    bool has_backups;           // the package `backup` is installed
    // The cursor of the directory that is being inspected. It begins as zeros.
    size_t position, moves; // in a map
    uint64_t number;        // of a run
    int64_t spent;          // looks at nodes
    struct map texts;       // for the directory's own use; the values are from mem_alloc
};

// Inspects one directory's work. Returns true when it is done, and false if the slice is used up.
typedef bool findings_fn(struct findings *f);

// Returns the next entry of a map that may change between slices, or NULL at its end. After the map
// has moved its entries, it begins anew.
struct map_entry *findings_next(struct findings *f, const struct map *map);
void findings_raise(struct findings *f, const struct trouble *trouble);
// Raises a trouble if `holder`, the owner of the namespace that a member's work is in, is somebody
// else. `holder` may be NULL.
void findings_check_name(struct findings *f, const char *noun, const char *id, const char *owner,
                         const char *holder);
// The same for a name such as "ann.backup", whose first part is the namespace.
void findings_check_dotted_name(struct findings *f, const char *noun, const char *name,
                                const char *owner);
// Returns the `user` for a trouble. Work that names no user belongs to the service's user.
const char *findings_user(const struct findings *f, const char *user);
