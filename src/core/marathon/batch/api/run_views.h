// SPDX-License-Identifier: Apache-2.0
//
// Private to this directory: what its files call in each other. A summary, a picture or a search is
// a pass over a run's elements that reads no whole text, and its answer has a bounded size.

#pragma once

#include "base/codes.h"
#include "marathon/batch/api/runs_api.h"
#include "marathon/batch/queue/order.h"
#include "model/task_start.h"

// The elements that an id names.
struct span {
    struct run *run;
    uint32_t begin, end; // positions; `end` is not included
};

// Whether it has failed before its program began.
static inline bool element_has_not_started(const struct element *e)
{
    if (e->state != ELEMENT_FAILED || e->message == NULL)
        return false;
    return e->message->code == CODE_NOT_STARTED || e->message->code == CODE_LAUNCH_FAILED;
}

// How an element has ended. Elements with equal causes are shown together.
struct cause_key {
    uint64_t shape; // of its message; 0: it has none, or it does not count
    uint8_t state, exit_code, signal;
    bool has_not_started;
};

// Returns how an element has ended. The message counts only if the asker may read it.
static inline struct cause_key cause_of(const struct element *e, bool with_message)
{
    struct cause_key cause = {.state = e->state};
    if (e->state != ELEMENT_FAILED && e->state != ELEMENT_CANCELLED)
        return cause; // the state says all, and the rest depends on how the kill went
    if (e->state == ELEMENT_CANCELLED && !(e->flags & ELEMENT_WAS_KILLED))
        cause.shape = (uintptr_t)e->message; // a user's name, in which digits count
    else if (with_message && e->message != NULL)
        cause.shape = e->message->shape;
    if (e->state == ELEMENT_FAILED) {
        cause.exit_code = e->exit_code;
        cause.signal = e->signal;
        cause.has_not_started = element_has_not_started(e);
    }
    return cause;
}

static inline bool cause_is_equal(struct cause_key a, struct cause_key b)
{
    return a.shape == b.shape && a.state == b.state && a.exit_code == b.exit_code &&
           a.signal == b.signal && a.has_not_started == b.has_not_started;
}

// ---- run_summary.c: each writes one member into an open object ----
void show_summary(const struct span *span, bool with_messages, struct json_writer *w);
void show_picture(const struct span *span, struct json_writer *w);

// ---- run_search.c ----
void run_search(struct rest_call *c, const struct span *span); // GET /v1/runs/ID/elements

// ---- rest_runs.c: each returns false after it has answered 400 ----
// Leaves `value` as it is without that parameter.
bool runs_read_number(struct rest_call *c, const char *name, uint64_t *value);
bool runs_read_states(struct rest_call *c, unsigned *ret_states); // a bit for each; all by default

// ---- run_update.c ----
void run_update(struct rest_call *c, struct run *run); // for one who may change the run

// ---- run_submit.c: false means that it has answered with an error ----
void run_submit(struct rest_call *c);
bool run_may_ask_for(struct rest_call *c, const Marathon__Submission *given); // it has its user
// The same for a stored run that is requeued or updated.
bool run_may_ask_again(struct rest_call *c, const struct run *run,
                       const Marathon__Submission *given);
bool run_may_have_priority(struct rest_call *c, int64_t priority, int32_t priority_max);
bool run_fits_definition(struct rest_call *c, size_t size);

// ---- run_show.c ----
// Writes the members into an open object.
void show_run(const struct run *run, bool with_definition, struct json_writer *w);
void show_element(const struct run *run, uint32_t position, struct json_writer *w);
void show_first_waiting(const struct run *run, struct json_writer *w); // "firstWaiting", if any
