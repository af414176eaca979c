// SPDX-License-Identifier: Apache-2.0
//
// The troubles of agents, frameworks and maintenance, in `master.troubles` (model/trouble.h). The
// shell begins and ends each survey, and adds those of the masters. The core decides nothing by
// them.

#pragma once

#include "base/map.h"
#include "master/master.h"
#include "model/trouble.h"

// Where a survey of the records stands. It begins zeroed, apart from its first two members.
struct master_survey {
    // Whether an admin has removed that machine from a secure cluster. May be NULL.
    bool (*is_removed)(const void *ctx, const char *machine);
    // The node's name in a secure cluster, or NULL. May be NULL.
    const char *(*name_machine)(const void *ctx, const Mesos__V1__MachineID *id);
    const void *ctx;
    unsigned stage;
    size_t position, moves; // in the stage's map
    const void *map;        // the map that `position` is in
    size_t active, unreported, services;
    bool is_any_starving;                // a framework wants offers, and gets none
    char example[TROUBLE_TEXT_SIZE_MAX]; // an agent that does not report
};

// Judges up to MASTER_SURVEY_STEP records of a leader. Returns true when it has seen them all.
enum { MASTER_SURVEY_STEP = 256 };
bool master_survey_step(struct master *m, struct master_survey *survey, struct instant now);

// Ends a survey in a secure cluster: names the nodes that have joined, and have no agent.
// `machines` maps their names to Meseta__Access__Machine.
void master_judge_joined(struct master *m, const struct map *machines, struct instant now);

// The agent has been sent new settings. Its restart for them is no sign of a bad network.
void master_troubles_expect_restart(struct agent *a);

// Takes a report of the service that holds this subscription. Returns the HTTP status, with a text
// in `err` unless it is 202.
int master_take_report(struct master *m, const char *framework_id, const char *stream_id,
                       const char *report, size_t size, struct instant now, struct error *err);

// What a schedule of backups says after each round. Each master has one schedule of the cluster.
enum master_backup_kind {
    MASTER_BACKUP_REGISTRY,
    MASTER_BACKUP_SERVICE,
    MASTER_BACKUP_CLUSTER,
    MASTER_BACKUP_KIND_COUNT
};
extern const char *const master_backup_kinds[MASTER_BACKUP_KIND_COUNT];
struct master_backup {
    enum master_backup_kind kind;
    int64_t age_ns;            // of its last backup
    const char *host, *folder; // NULL: it was saved by hand, and all schedules of its kind count
                               // as new
    const char *failure;       // NULL: it was saved
    int64_t every_ns;          // 0: not known
    uint64_t keep;             // with `every_ns`, it tells the schedules of one folder apart
};
void master_note_backup(struct master *m, const struct master_backup *backup, struct instant now);
