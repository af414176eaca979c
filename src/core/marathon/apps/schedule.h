// SPDX-License-Identifier: Apache-2.0
//
// Apps with a `schedule`, such as a nightly dump. They have no standing instance. With
// `instances: 1`, each time of the schedule gets one instance, a *run*, which ends with its task.
// With `instances: 0` the schedule is suspended, and a run is killed. No other change of the app
// starts or kills a run, and no deployment waits for one.
//
// A time stays due until its run has ended. So a time that passes during another run, a release or
// an election is late, but not lost. One run makes up for all the times that have passed.
//
// A run waits while a one-time step of its stack has yet to succeed, so it never has a newer
// program than the schema. A task that may have begun is not repeated.

#pragma once

#include "marathon/instances/instance.h"
#include "marathon/state/findings.h"

struct timetable {
    int64_t due_at;        // ms: the first time without an ended run; 0: unknown; INT64_MAX: none
    char *instance_id;     // of the newest run; NULL: there was none
    char *last_run;        // the one that ended last, as JSON; NULL: none
    int64_t failure_count; // in a row
    int64_t failing_since; // ms: the end of the first of those runs
    int64_t failed_at;     // and of the last
    int64_t lookup_at;     // the `configured_at` of its own lookup (prepull.h). Not stored
};

// `is_its_turn`: no deployment has yet to come to the app.
void schedule_settle(struct app *app, bool is_its_turn);
const char *schedule_run_now(struct app *app); // returns why it cannot, or NULL
bool schedule_is_settled(const struct app *app);
// Records the end of a task, and removes its instance. Without a status, the task was lost.
void schedule_take_end(struct instance *i, const Mesos__V1__TaskStatus *status);
void schedule_find_troubles(struct findings *f, const struct app *app);
void schedule_show(const struct app *app, struct json_writer *w); // the member `scheduleState`
