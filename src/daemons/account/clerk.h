// SPDX-License-Identifier: Apache-2.0
//
// The requests that a daemon may send to its clerk. Both processes run the same program.

#pragma once

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "account.h"

// A file or folder that root has named.
struct clerk_place {
    enum clerk_kind {
        CLERK_INPUT,    // is only read
        CLERK_FOUNDING, // is read and removed
        CLERK_AUDIT_LOG,
        CLERK_WORK_DIR,
        CLERK_LOG_DIR,
    } kind;
    char *path;
};

// All of it comes from root, before the daemon has read anything from the network.
struct clerk_rules {
    const char *program;            // as in struct account_needs
    const char *const *state_names; // the same
    struct clerk_place *places;
    size_t place_count;
    uid_t uid;
    gid_t *groups;
    int group_count;
};

enum clerk_call {
    CLERK_STAT,
    CLERK_OPEN,
    CLERK_MKDIR, // with its parents
    CLERK_UNLINK,
    CLERK_RENAME,  // to `other`
    CLERK_SYMLINK, // that points to `other`
    CLERK_CHMOD,
};

struct clerk_request {
    enum clerk_call call;
    unsigned place;          // its index
    char name[NAME_MAX + 1]; // of a file in that folder; "": the place itself
    char other[NAME_MAX + 1];
    int flags;
    mode_t mode;
};

struct clerk_answer {
    int error; // the call's errno, CLERK_REFUSED, or 0
    struct stat status;
};
enum { CLERK_REFUSED = 4096 }; // above each errno

// ---- clerk_rules.c ----

bool clerk_allows(const struct clerk_rules *rules, const struct clerk_request *request);

// Whether CLERK_CHMOD gives this file the mode and group of its database, whatever is asked for.
bool clerk_follows_database(const char *name);

// ---- clerk_walk.c ----

// Follows the path up to its last part, which is then no link. Returns a descriptor (O_PATH) of the
// folder with that part, or a negative errno. -CLERK_REFUSED: the user could redirect the path.
// With `makes`, missing folders on the way are made.
int clerk_walk(const struct clerk_rules *rules, const char *path, bool makes,
               char ret_name[NAME_MAX + 1]);
// Whether the folder is in /proc. Its links lead to open files, and the walk leaves a last one.
bool clerk_is_in_proc(int folder);

// ---- clerk.c ----

// Judges the request, and makes its call. Returns the descriptor of CLERK_OPEN, or -1.
int clerk_carry_out(const struct clerk_rules *rules, const struct clerk_request *request,
                    struct clerk_answer *ret_answer);
// Answers the requests at the socket on threads. The rules must stay. Returns 0 or -errno.
int clerk_start(const struct clerk_rules *rules, int socket);
// One message with at most one descriptor; -1 is none. They return 0 or a negative errno.
int clerk_send(int socket, const void *data, size_t size, int fd);
int clerk_receive(int socket, void *data, size_t size, int *ret_fd);

// ---- calls.c ----

// From now on, a call that the kernel denies goes to the clerk at this socket. The rules must stay.
void calls_use_clerk(const struct clerk_rules *rules, int socket);
