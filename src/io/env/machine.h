// SPDX-License-Identifier: Apache-2.0
//
// What differs from one machine to the next: where Meseta and the CA certificates are installed,
// and what the own user is called. These functions may block.

#pragma once

#include <stdbool.h>

// Returns the folder in which Meseta's file `name` is: the program's own if the file is there, as
// in a build directory, and otherwise PREFIX/`place`. PREFIX is the parent of the program's folder,
// so an installation can be moved. The caller frees the result.
char *machine_find_folder(const char *place, const char *name);

// Returns the file with the distribution's CA certificates, or NULL.
const char *machine_find_authorities(void);

// Returns the name of the effective user. One without an entry in the user database is "root",
// $USER, or its number. The caller frees the result.
char *machine_user_name(void);

// Whether root has started this process, which then became another user.
bool machine_has_left_root(void);
void machine_note_left_root(void);
