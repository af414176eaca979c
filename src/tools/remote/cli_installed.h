// SPDX-License-Identifier: Apache-2.0
//
// Finds the masters in the files that the installed daemons get their flags from. The manual page
// of mesos-init-wrapper describes these files.

#pragma once

#include <stdbool.h>

#include "base/arena.h"

// Looks in the folder `etc`. Gives the masters' address as --master takes it, and the path of the
// file that has it. Returns false if no file names a master.
bool cli_installed_master(struct arena *arena, const char *etc, const char **ret_master,
                          const char **ret_path);

// Whether a program listens at the masters' default port on this machine's loopback address.
bool cli_default_port_is_open(void);
