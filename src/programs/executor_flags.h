// SPDX-License-Identifier: Apache-2.0
//
// The flags of mesos-executor and mesos-default-executor.

#pragma once

#include "base/flags.h"

// Parses the flags. Unless it returns FLAGS_DONE, it has printed help, version or an error, and the
// caller exits with *ret_status. *ret_launcher_dir is NULL if not given; the caller frees it.
int executor_flags_read(const char *program, int argc, char **argv, char **ret_launcher_dir,
                        int *ret_status);
