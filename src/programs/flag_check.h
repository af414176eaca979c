// SPDX-License-Identifier: Apache-2.0
//
// `mesos move` asks a daemon's program which flags of a running Apache Mesos it would refuse. It
// calls the program with FLAG_CHECK_ARGUMENT alone. Standard input is a JSON array of objects, each
// with flags as /flags shows them. Standard output is an array with the complaints about each.

#pragma once

#include "base/flags.h"

#define FLAG_CHECK_ARGUMENT "--check_mesos_flags"

// Checks a command line, and starts nothing. Returns 0 if it is acceptable.
typedef int flag_check_fn(int argc, char *const argv[], char *const environment[],
                          struct error *err);

// `required` is a NULL-terminated list of variables that stand in for required flags. Returns an
// exit status.
int flag_check_main(flag_check_fn *check, const char *const *required);
// Call when a daemon cannot start with its flags. If several are refused, prints them all.
void flag_check_tell_all(flag_check_fn *check, const char *const *required, int argc,
                         char *const argv[], char *const environment[]);
