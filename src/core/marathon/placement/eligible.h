// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a task may run on a node, however much is free there. Only ports and disks need
// an offer as well (fit.c).

#pragma once

#include "marathon/agents/node_list.h"
#include "marathon/instances/app.h"

// The task that is asked about.
struct applicant {
    const struct marathon *marathon;
    const struct spec *spec;
    const struct version *version; // of that spec; NULL: no limit on new volumes is checked
    struct tally *tallies;         // of its other instances, for each constraint; NULL: none count
    bool is_job;                   // a submitted run
    bool ignores_closing;          // the caller asks about a later time
};

struct applicant applicant_of(const struct app *app); // its current version, without tallies

// Returns why the task may not run there, or WHY_NOT. The node may be that of an offer.
enum why node_eligible(const struct applicant *a, const struct node *node);
// Returns whether the master can offer the node now.
bool node_takes_tasks(const struct marathon *m, const struct node *node);
// Whether blocked traffic keeps the spec's instances off the node. It does not for a daemon, or if
// a named volume or a constraint binds them to one node.
bool node_is_avoided(const struct marathon *m, const struct node *node, const struct spec *spec);
