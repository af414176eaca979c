// SPDX-License-Identifier: Apache-2.0
//
// --audit_log: one line of JSON per decision, with the principal, the action, the object and the
// deciding rule. A thread writes the lines, so a slow disk blocks nothing. Lines beyond
// AUDIT_WAITING_MAX, and lines that could not be written, are replaced by one line with their
// count. SIGHUP reopens the file.

#pragma once

#include <stdbool.h>

#include "auth/acls.h"
#include "base/error.h"
#include "env/env.h"

enum { AUDIT_WAITING_MAX = 16 << 20 }; // bytes

struct audit;

// Opens the file, and creates it for its owner only. `with_looks`: also log requests that only
// read. `rotates`: a file of 256 MiB replaces PATH.old, and a new one begins.
int audit_new(struct env *env, const char *path, bool with_looks, bool rotates,
              struct audit **ret_audit, struct error *err);
// Writes the waiting lines, unless the disk hangs. Call it after the loop has ended. NULL
// is fine; returns NULL.
struct audit *audit_free(struct audit *audit);

// One decision. Its texts may be NULL, and come from clients.
struct audit_entry {
    const char *from;   // the peer's address
    const char *method; // of the request
    const char *path;
    const char *call;              // which of the path's calls it is
    const char *executor;          // the container of an executor that showed a token
    const char *refused;           // the reason, if no ACL refused it
    int status;                    // of the response; 0: not known yet
    bool is_change;                // log it even if the action only reads
    struct acls_decision decision; // its action may be one that no rule is about
};
// Does nothing if `audit` is NULL.
void audit_note(struct audit *audit, const struct audit_entry *entry);
// Whether audit_note would write the entry, so that a caller can skip collecting its texts.
bool audit_wants(const struct audit *audit, const struct audit_entry *entry);
