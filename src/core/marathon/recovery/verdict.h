// SPDX-License-Identifier: Apache-2.0
//
// Decides what becomes of a live task that belongs to no instance. No other place decides that.

#pragma once

#include <stdbool.h>

// Who has launched a task, by its stamp (stamp.h).
enum task_origin {
    ORIGIN_UNKNOWN, // it has no stamp, or the master has not shown that
    ORIGIN_OWN,     // this state
    ORIGIN_LOST,    // a state that was lost, or replaced by an older copy
};

struct task_facts {
    enum task_origin origin;
    bool is_known;    // an instance has the task
    bool is_given_up; // `given-up/` lists it
    bool has_work;    // its app, job or run is stored
    bool is_foreign;  // in a secure cluster: it is not known to be of that work's user
    bool risks_data;  // a successor might not get its volumes
    bool is_ordered;  // a person has defined, changed or deleted the app since the task was lost
    bool fits;        // it has the work's role, ports and volumes, and is no pod's
    bool has_place;   // the work lacks an instance, or has only a stand-in for it
};

enum task_verdict {
    VERDICT_KNOWN,
    VERDICT_GIVEN_UP, // kill it now
    VERDICT_ADOPT,    // make an instance of it
    VERDICT_REPLACE,  // kill it at the pace of a deployment, before its successor starts
    VERDICT_LEAVE,    // it runs on until a person acts, and no successor starts
};

enum task_verdict verdict_of(const struct task_facts *facts);
