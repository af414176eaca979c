// SPDX-License-Identifier: Apache-2.0
//
// The flags of mesos-local: its own, and those that it passes on to the master and to the agents.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

struct local_options {
    int64_t num_slaves;
    char *ip;
    int64_t port;
    char *work_dir; // NULL: a temporary one
    bool marathon;
    int64_t marathon_port;
    char **passed; // flags to pass on, as given ("--x=y"); owned
    size_t passed_count;
};

// Returns the same values as flags_parse.
int local_options_parse(struct local_options *options, int argc, char **argv, struct error *err);
void local_options_free(struct local_options *options);
void local_options_put_help(struct buf *out);

enum local_kind { LOCAL_MASTER, LOCAL_AGENT, LOCAL_MARATHON, LOCAL_KIND_COUNT };

// The passed flags for each program, as lists that end with NULL. A flag that master and agent know
// goes to both, and mesos-marathon gets those that only it knows. The strings belong to the
// options.
struct local_flags {
    char **of[LOCAL_KIND_COUNT];
};

// Asks the programs in `directory` which flags they have. -EINVAL for a flag that none has.
int local_flags_sort(const struct local_options *options, const char *directory,
                     struct local_flags *ret_flags, struct error *err);
void local_flags_free(struct local_flags *flags);
// Whether the word sets the flag of that name, in any of its spellings.
bool local_flag_is(const char *word, const char *name);
