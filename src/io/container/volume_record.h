// SPDX-License-Identifier: Apache-2.0
//
// What the agent keeps beside a persistent volume's data, in a directory that only it can enter:
//
//   volume.json    id, name, owner and size, for people; no program reads it
//   state          a symbolic link to "open", "sealed" or "empty"
//   ticket, used   links too, of a sealed volume
//   staging/       new content on its way in (volume_staging.h)
//
// The data in DISK/roles/ROLE/ID or DISK/named/ROLE/ID has its record in DISK/records/ROLE/ID. A
// MOUNT disk has no room beside the data, so its record is in <work_dir>/meta/mounts. A link needs
// no block, so a volume on a full disk can still be sealed and moved.
//
// All functions may block, and are safe on any thread.

#pragma once

#include <stdbool.h>

#include "base/error.h"

// A MOUNT disk has this extended attribute while it is a volume, in case its record gets lost.
#define VOLUME_ATTRIBUTE "trusted.mesos.volume"

struct volume_place {
    const char *work_dir;
    const char *path; // of the data
    bool is_mount;    // a MOUNT disk
    bool is_copy;     // the target of a move, so it begins as VOLUME_EMPTY
};

//   EMPTY ──a copy──> OPEN <──seal, unseal──> SEALED
enum volume_state { VOLUME_OPEN, VOLUME_SEALED, VOLUME_EMPTY };
const char *volume_state_name(enum volume_state state);

enum { VOLUME_WORD_SIZE = 64 };

char *volume_record_path(const struct volume_place *place); // the caller frees it
// Creates the record's directory if it is missing, and opens it.
int volume_record_open(const struct volume_place *place, int *ret_fd, struct error *err);
// Reads or durably replaces one of the links. -ENOENT: there is none.
int volume_record_get(const struct volume_place *place, const char *name,
                      char ret_word[VOLUME_WORD_SIZE], struct error *err);
int volume_record_set(const struct volume_place *place, const char *name, const char *word,
                      struct error *err);

// Checks the mark of the volume's disk. Call it before the functions above.
int volume_check_disk(const struct volume_place *place, struct error *err);
// Checks the disk too.
int volume_read_state(const struct volume_place *place, enum volume_state *ret_state,
                      struct error *err);
// -EBUSY, with a text for users, unless the state is VOLUME_OPEN.
int volume_require_open(const struct volume_place *place, struct error *err);

// Creates the volume's directory, unless it exists. A record of an earlier volume goes.
int volume_make_directory(const struct volume_place *place, struct error *err);
// Whether a name at the top of a volume is the agent's or the file system's, and not the owner's.
bool volume_is_foreign_name(const char *name);
int volume_has_content(const char *path, bool *ret_has_content, struct error *err);
