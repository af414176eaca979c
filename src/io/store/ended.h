// SPDX-License-Identifier: Apache-2.0
//
// The file of ended tasks: a SQLite database whose view `tasks` has one row for each task
// (docs/admin/accounting.md). Each function opens the file and closes it again, so anybody may
// read, move or remove it in between. The functions block, and are safe on any thread.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/error.h"
#include "proto/usage.pb-c.h"

// The texts that many tasks share. The file has each of them once.
enum ended_text {
    ENDED_ROLE,
    ENDED_USER,
    ENDED_FRAMEWORK,
    ENDED_FRAMEWORK_ID,
    ENDED_NODE,
    ENDED_AGENT_ID,
    ENDED_STATE,
    ENDED_REASON,
    ENDED_MESSAGE,
    ENDED_ACCOUNT, // most rows lack it; may be NULL
    ENDED_TEXT_COUNT,
};

// These numbers are stored. A lost task may return, and its later row then replaces the first.
// ENDED_NOT is only for sums: such a task has run until `ended_ms`, and goes on.
enum ended_outcome : uint32_t { ENDED_WELL = 0, ENDED_FAILED = 1, ENDED_LOST = 2, ENDED_NOT = 3 };

struct ended_task {
    const char *id, *name;
    const char *texts[ENDED_TEXT_COUNT];
    enum ended_outcome outcome;
    int64_t started_ms, ended_ms;      // since 1970
    int64_t cpus, mem, gpus;           // thousandths; `mem` of megabytes
    int64_t used_cpu_ms, used_mem_kib; // negative: not measured
    uint16_t gpu_busy; // 1 + the thousandths of the time that its GPUs were busy; 0: not measured
};

static inline bool ended_has_account(const struct ended_task *task)
{
    return task->texts[ENDED_ACCOUNT] != NULL && task->texts[ENDED_ACCOUNT][0] != '\0';
}

struct ended_limits {
    uint64_t size_max;
    int64_t age_max_ms;
};

// Adds the tasks in one transaction, and removes the oldest ones beyond the limits. A task that is
// there already is left out. Without tasks, no file is made. -EBADMSG: the file is damaged.
// -EAGAIN: a reader keeps the file's log from being emptied, and nothing was added.
int ended_add(const char *path, const struct ended_task *tasks, size_t count,
              const struct ended_limits *limits, int64_t now_ms, struct error *err);

// A *term* is the time for which a master leads. If it fails before an agent has the
// acknowledgement of a task's end, the next leader records that task too. Such a task is at the
// *edge* of a term in both files: among its last rows in one, and among its first in the other.
// Call this before a term's first tasks are added.
int ended_begin_term(const char *path, struct error *err);

// Opens a consistent copy, which has no name. -ENODATA: no task has been recorded.
int ended_copy(const char *path, int *ret_fd, struct error *err);
// Adds the tasks of another such file. Nobody else may have either file open.
int ended_merge(const char *path, const char *other, struct error *err);

enum { ENDED_BY_MAX = 3, ENDED_ROWS_MAX = 50000 };
#define ENDED_BY_CHOICES "role user account framework name node state day"

struct ended_query {
    const char *by[ENDED_BY_MAX]; // of ENDED_BY_CHOICES
    size_t by_count;
    bool adds_owners;        // each row gets two more keys: its user and its role
    bool names_edges;        // tasks at edges get their own rows, with a last key that names them
    const char *role, *user; // only tasks of these; NULL: all
    int64_t since_ms, until_ms;
};

// Sums the tasks that ran in the period. Sets `rows`, in no order, and `oldest`. A missing file has
// no rows. -EINVAL: `by` has an unknown word. -E2BIG: there are more than ENDED_ROWS_MAX rows.
int ended_sum(const char *path, const struct ended_query *query, struct arena *arena,
              Meseta__Usage__Report *report, struct error *err);

// The same in steps, with tasks that the caller has in memory. Such a task counts once, also if it
// is added again or is in the file by then. Only the last step blocks.
struct ended_summing;
// The query and the arena must outlive it.
int ended_summing_new(const struct ended_query *query, struct arena *arena,
                      struct ended_summing **ret_summing, struct error *err);
void ended_summing_free(struct ended_summing *s); // NULL is fine
void ended_summing_add(struct ended_summing *s, const struct ended_task *task);
int ended_summing_finish(struct ended_summing *s, const char *path, Meseta__Usage__Report *report,
                         struct error *err);
