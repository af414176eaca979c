// SPDX-License-Identifier: Apache-2.0
//
// Each load of the state draws a random epoch, and numbers its launches. The last number is stored
// in the write that precedes the launch, and the task carries both in a label. So a state has
// launched a task exactly if it has that epoch, with at least that number.
//
// A restore closes all epochs but the current one: it accounts for whatever else they launched. A
// task beyond an open epoch, or of an unknown one, proves that the state is an older copy.
//
// Only the process that has restored takes an unknown epoch for one from before that. So an agent
// that returns to a later process causes a second restore. That only holds work, whereas an older
// copy that went unnoticed would kill or repeat work.

#pragma once

#include "marathon/instances/instance.h"
#include "marathon/recovery/verdict.h"
#include "marathon/state/stored.h"

#define STAMP_LABEL "meseta_stamp" // EPOCH:SERIAL:HASH:RESERVATION:USER

enum { EPOCH_TEXT_SIZE = 17 };

struct stamp {
    char epoch[EPOCH_TEXT_SIZE];
    uint64_t serial;
    uint64_t hash;           // as in struct version
    const char *reservation; // NULL: it has no persistent volumes
    const char *user;        // NULL: the framework's
};

struct epochs {
    struct map by_id; // struct epoch
    char current[EPOCH_TEXT_SIZE];
    int64_t loaded_version;   // the last version of any app in the loaded state
    uint64_t loaded_number;   // likewise, the last number of a run
    int64_t backup_at;        // ms, of the backup that is being loaded; 1: unknown; 0: it is none
    int64_t restored_at;      // ms, for people: the last restore; 0: there was none
    int64_t restored_version; // later versions are changes since that restore
    uint64_t restored_number; // runs up to this number are from before that restore
    bool has_restored;        // that was in this process
    bool has_taken_over;      // this process is the first to see the tasks of a lost state
    bool has_listed_loss;     // some process has seen them
    bool awaits_agents;       // they may still return with tasks from before that restore
    bool awaits_nodes;        // see inherit_awaits_nodes
};

void epochs_begin(struct marathon *m);
void epochs_free(struct marathon *m);
void epochs_resume(struct marathon *m);        // draws the current one; call after the load
void epochs_keep_current(struct marathon *m);  // stores it before its first launch
bool epochs_are_new(const struct marathon *m); // a state from before the stamps has none yet
void epochs_note_restore(struct marathon *m);
// After a damaged record was deleted, no stamp proves that its task was given up.
void epochs_disown(struct marathon *m);

// Adds the stamp, in place of any label of that name from the definition.
void stamp_task(const struct instance *i, const struct version *version, Mesos__V1__TaskInfo *task,
                struct arena *arena);
// Returns the number for a successor's task id, beyond those that a lost state may have given.
uint32_t stamp_skip_ids(struct marathon *m, uint32_t incarnation);
// Returns false for a text that is no stamp. The strings are in the arena.
bool stamp_parse(const char *text, struct arena *arena, struct stamp *ret_stamp);
enum task_origin stamp_origin(const struct marathon *m, const struct stamp *stamp);
// Returns whether no restore or loss accounts for a task that the state has not launched. If one
// does, an unknown epoch is closed.
bool stamp_is_proof(struct marathon *m, const struct stamp *stamp);
// Returns whether the label may be a user's, from a release without stamps.
bool stamp_is_suspect(const struct marathon *m, const struct stamp *stamp, const char *task_id,
                      bool is_live);
void stamp_dismiss(struct marathon *m, const struct stamp *stamp); // it never proves anything

extern const struct stored_kind stored_epoch, stored_restored, stored_backup;
