// SPDX-License-Identifier: Apache-2.0
//
// What a daemon may ask of its clerk, and how it asks.

#pragma once

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "account.h"

enum clerk_call {
    CLERK_STAT,
    CLERK_LSTAT,
    CLERK_OPEN,
    CLERK_MKDIR,
    CLERK_UNLINK,
    CLERK_RENAME,  // to `other`
    CLERK_SYMLINK, // that points to `other`
    CLERK_CHMOD,
    CLERK_CHGRP,
};

struct clerk_request {
    enum clerk_call call;
    int flags;
    unsigned number; // a mode or a group
    char path[PATH_MAX], other[PATH_MAX];
};

struct clerk_answer {
    bool is_refused;
    int error; // the call's errno, or 0
    struct stat status;
};

// All of it comes from root, before the daemon has read anything from the network.
struct clerk_rules {
    struct account_needs needs;
    const char *log_dir, *audit_log; // NULL: none
    const char *founding;            // the one input that it may also remove; NULL: none
    char **inputs;                   // the files that it may read
    size_t input_count;
    uid_t uid;
    gid_t *groups;
    int group_count;
};

// ---- clerk_rules.c ----

bool clerk_allows(const struct clerk_rules *rules, const struct clerk_request *request);
// Whether root has named this very file. Only then may it be a link.
bool clerk_is_named(const struct clerk_rules *rules, const char *path);

// ---- clerk.c ----

// Answers requests until the daemon has ended.
_Noreturn void clerk_serve(const struct clerk_rules *rules, int socket);
// One message with at most one descriptor; -1 is none. They return 0 or a negative errno.
int clerk_send(int socket, const void *data, size_t size, int fd);
int clerk_receive(int socket, void *data, size_t size, int *ret_fd);

// ---- calls.c ----

// From now on, a call that the kernel denies goes to the clerk at this socket.
void calls_use_clerk(int socket);
