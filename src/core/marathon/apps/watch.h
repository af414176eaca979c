// SPDX-License-Identifier: Apache-2.0
//
// What is known of an app that is not well, or is being deployed. Its troubles follow from that.
// Nothing of it is stored. Times are monotonic.

#pragma once

#include "marathon/instances/instance.h"

// Tasks of one configuration that have failed soon after their start, or for their health.
struct mishaps {
    unsigned count;
    int64_t configured_at;
    int64_t first_at, last_at;
    int64_t longest_ms; // the longest life among those that crashed
    bool is_health;     // the last one was killed for it
    bool is_image;      // the last one could not get it
    bool has_finished;  // the last one has exited with 0
    char how[40];       // it has ended otherwise
};

// A number that should grow, and when it last did.
struct headway {
    int64_t since; // 0: nothing is awaited
    int64_t best;
};

struct watch {
    bool is_well;     // and has not been settled since, so an inspection passes it over
    bool is_known;    // this leader has seen it whole, or has seen it change
    bool has_served;  // this leader has seen an instance ready, and the app was not stopped since
    int64_t pile_due; // a well app with a pile is examined again then; 0: it has none
    struct mishaps mishaps;
    int64_t
        failed_release;   // a configuration whose first task has crashed, and none has lasted; or 0
    int64_t short_since;  // 0: it has its number
    struct headway ready; // towards its number
    struct headway renewed;  // in a deployment, while it is below its number
    struct headway replaced; // in a deployment
    int64_t deployment;      // the version of that
    int64_t hindered_since;  // ms: since when a release has seen an obstacle (stacks/); 0: none
    size_t hindered_ready;   // its ready instances at that time
};

// Call for an end that counts against the app, before its back-off grows.
void watch_note_failure(const struct instance *i, const Mesos__V1__TaskStatus *status);
bool watch_is_looping(const struct app *app); // its current definition keeps failing
// Returns whether a stack's service has only crashed since its definition was released. Its
// deployment may have finished all the same, in the seconds before the first crash.
bool watch_has_failed_release(const struct app *app);
// Returns why the app waits in the queue, or NULL if the counts of its declined offers must tell.
const char *watch_tell_wait(const struct app *app);
