// SPDX-License-Identifier: Apache-2.0
//
// --audit_log: who asked what of which object, and what allowed or refused it, a line of JSON each.
// A thread writes them, all of a while at a time. A slow disk holds up nobody: what goes beyond
// AUDIT_WAITING_MAX is counted, and a line in its place says how many lines are missing. The same
// goes for lines that could not be written. On SIGHUP the file is opened anew by its name.

#pragma once

#include <stdbool.h>

#include "auth/acls.h"
#include "base/error.h"
#include "env/env.h"

enum { AUDIT_WAITING_MAX = 16 << 20 }; // bytes

struct audit;

// `with_looks`: also what only reads. The file is there from now on, for its owner alone.
int audit_new(struct env *env, const char *path, bool with_looks, struct audit **ret_audit,
              struct error *err);
// Writes what waits, for five seconds at most. After the loop; NULL is fine; returns NULL.
struct audit *audit_free(struct audit *audit);

// What is told of one decision. Texts may be NULL, and are users' own.
struct audit_entry {
    const char *from;   // the peer's address
    const char *method; // of the request
    const char *path;
    const char *call;              // which of the path's calls it is
    const char *executor;          // its container: it has shown its token
    const char *refused;           // by something else than a rule: why
    bool is_change;                // whatever the action says
    struct acls_decision decision; // its action may be one that no rule is about
};
// `audit` may be NULL: nobody wants to know.
void audit_note(struct audit *audit, const struct audit_entry *entry);
// Whether it would be written, for who has to look for its texts.
bool audit_wants(const struct audit *audit, const struct audit_entry *entry);
