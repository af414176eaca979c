// SPDX-License-Identifier: Apache-2.0
//
// Locking a running cluster in place (docs/mesos/securing.md). No daemon is ever half secure:
//
//   waiting   The folder's roster has `is_locking`. Daemons and clients ignore the folder, and
//             work as before. The doors follow the *locksmith*, a master with a registry of its
//             own, which only admits machines and people.
//   closing   It also has `is_closing`, during the last check. The masters make no offers, so no
//             task can start that the check has not seen.
//   locked    `mesos cluster lock` has cleared `is_locking`. Each daemon starts again as a member.

#pragma once

#include "membership/membership.h"
#include "net/address.h"

// In the member's folder. It has the locksmith's address, and stays after the lock.
#define LOCKING_FILE "locksmith"
// On the first machine: the locksmith's work directory. The door runs it while this is there.
#define LOCKING_STATE "master/locksmith"
#define LOCKING_DONE LOCKING_STATE "/done"  // the real registry has all that is in there
#define LOCKING_VARIABLE "MESETA_LOCKSMITH" // the door gives the locksmith its address in this

#define LOCKING_READY_PATH "/meseta/locking" // of a waiting daemon
#define LOCKING_PATH "/meseta/lock"          // of the locksmith, and of a locked master

enum { LOCKING_PAUSE_S = 120 }; // offers come again by then, should the command be interrupted

// ---- the folder (locking.c); these functions block ----

bool locking_is_in_place(const char *folder); // it was made with --in-place
bool locking_is_waiting(const char *folder);  // and the cluster is not locked yet
int locking_read_locksmith(const char *folder, struct address *ret_address, struct error *err);
const char *locking_own_address(void); // NULL: this process is not the locksmith

// ---- a daemon that waits (locking_daemon.c) ----

// For the parser of flags. If the daemon has to wait, this takes the folder and leaves NULL.
void locking_put_off(char **membership);
const char *locking_folder(void); // NULL: this daemon does not wait

// From the start on, a thread looks for a new roster. Both do nothing unless the daemon waits.
int locking_start(struct env *env, struct error *err);
void locking_stop(void);
const struct roster *locking_roster(void); // the newest; NULL: this daemon does not wait
const char *locking_machine_name(void);    // only if it waits
bool locking_pauses_offers(void);

// The daemon's part. The functions get `ctx`, and run on the loop.
struct locking_part {
    // Appends what the lock would break here, a line for each thing.
    void (*put_obstacles)(void *ctx, struct buf *out);
    // Begins to stop the loop. False: not now, so it is called again.
    bool (*leave)(void *ctx);
    void *ctx;
    // Only of a master: why that agent could not register as `machine`; and the start of the pause.
    void (*put_refusals)(void *ctx, const char *agent_id, const char *machine, struct buf *out);
    void (*on_pause)(void *ctx);
};
void locking_take_part(const struct locking_part *part); // it is copied; call it before the loop
const struct locking_part *locking_part(void);
bool locking_has_left(void); // so the program is to start again
