// SPDX-License-Identifier: Apache-2.0
//
// --acls: who may do what, by the rules of Mesos' own authorizer. Each action has a list of rules
// (a kind). The first whose principals and whose objects both match decides; where none does,
// `permissive` does.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "auth/action.h"
#include "base/error.h"

struct acls;

// From JSON. -EBADMSG or -EINVAL with a text that names the kind and the rule.
int acls_parse(const char *text, size_t size, struct acls **ret_acls, struct error *err);
struct acls *acls_free(struct acls *acls); // NULL is fine; returns NULL
// A key beside the kinds, which has no effect, as in Mesos; NULL: there is none.
const char *acls_unknown_key(const struct acls *acls);

// Which rule decided.
struct acls_reason {
    const char *kind; // "run_tasks"; NULL: there are no rules for the action
    size_t rule;      // from 1 on; 0: none matched, and `permissive` decided
};

// Whether `principal` (NULL: nobody has said who he is) may do that to `object`: a role, the user
// or the principal that it belongs to, a path. NULL: to none in particular, which only ANY allows.
// Without ACLs everybody may do everything. `ret_reason` may be NULL.
bool acls_allow(const struct acls *acls, const char *principal, enum action action,
                const char *object, struct acls_reason *ret_reason);

// What somebody was allowed, or refused: for an audit log. Texts may be NULL.
struct acls_decision {
    const char *principal;
    enum action action;
    const char *object;
    const char *about; // what else it is about: a task's id
    bool is_allowed;
    struct acls_reason reason;
};

// Whether `principal` may do that to every object there can be.
bool acls_allow_all(const struct acls *acls, const char *principal, enum action action);
// Whether the action's rules tell objects apart: who does it names them, one after the other.
bool acls_has_objects(enum action action);
// The action that the rules of that kind ("run_tasks") are about; ACTION_MISSING: there is no such.
enum action acls_find_kind(const char *kind);
// "RUN_TASK"; NULL for those that no rule is about.
const char *action_name(enum action action);
// "run_tasks"; likewise.
const char *action_kind(enum action action);
// Whether it changes nothing.
bool action_is_look(enum action action);
// What holds `acls` has the rules of `with` from now on, which is taken.
void acls_replace(struct acls *acls, struct acls *with);
