// SPDX-License-Identifier: Apache-2.0
//
// Locking a running cluster in place (membership/locking.h): what `init --in-place` and `join
// --in-place` do otherwise, and `mesos cluster lock`.

#pragma once

#include "base/map.h"
#include "cli/cluster/join/cli_join.h"
#include "membership/locking.h"
#include "remote/cli_access.h"

// ---- a machine joins (cli_in_place.c) ----

bool in_place_is_wanted(const struct cli *cli); // false for a command without that flag

// Fits a master's plan to the daemons that run here. `hosts` has room for PKI_HOSTS_MAX.
int in_place_adapt(struct cli *cli, struct member_machine *machine, const char **hosts,
                   size_t *host_count, struct error *err);
// Refuses a master's /meseta/authority if its cluster does not suit the command's flags.
int in_place_check_cluster(const struct cli *cli, const struct json_tree *answer,
                           struct error *err);
// Writes or removes LOCKING_FILE, before the folder is filled. `token` is NULL for `init`.
int in_place_note(struct cli *cli, const struct join_folder *folder,
                  const struct member_machine *machine, const struct join_token *token,
                  struct error *err);
// Starts the door, and restarts the daemons that run, unless the command has --no-start.
int in_place_start(struct cli *cli, const char *folder, const struct member_machine *machine,
                   struct error *err);
int in_place_tell_next_steps(struct cli *cli, struct error *err);

// A GET to a daemon that may still be open, with the TLS that it had before.
int in_place_ask_open(struct cli *cli, const struct address *address, const char *target,
                      struct cli_answer *ret_answer, struct error *err);

// ---- the way back (cli_lock_undo.c) ----

int lock_undo(struct cli *cli, const char *folder, struct error *err);

// ---- the logins that stay (cli_lock_logins.c); `logins` has their names as keys ----

enum lock_place {
    LOCK_AT_MASTER,
    LOCK_AT_SERVICE,
    LOCK_AT_AGENT,
    LOCK_HELD_BY_AGENT,
    LOCK_USED_BY_FRAMEWORK,
    LOCK_PLACE_COUNT,
};
void lock_logins_add(struct cli *cli, struct map *logins, const char *name, enum lock_place place,
                     const char *where);
// Adds those that a daemon has named. `answer` may be NULL.
void lock_logins_take(struct cli *cli, struct map *logins, const struct cli_answer *answer,
                      enum lock_place place, const char *where);
void lock_logins_forget(struct map *logins, enum lock_place place);
bool lock_logins_tell(struct cli *cli, const struct map *logins); // false: none counts anywhere

// ---- before the lock (cli_lock_check.c) ----

// Appends a line to `obstacles` for each thing that the lock would miss or break, and one to
// `notes` for each that it would shut out without a loss. It asks the locksmith and all daemons.
// With `is_closing`, the masters first pause their offers. `logins` is filled anew.
int lock_check(struct cli *cli, const char *folder, bool is_closing, struct buf *obstacles,
               struct buf *notes, struct map *logins, struct error *err);
int lock_set_closing(struct cli *cli, const char *folder, bool is_closing, struct error *err);
// The locksmith's newest roster.
int lock_fetch_roster(struct cli *cli, const char *folder, struct roster **ret_roster,
                      struct error *err);
