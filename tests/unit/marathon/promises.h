// SPDX-License-Identifier: Apache-2.0
//
// A model of what Marathon's documents and docs/services/deploy.md promise about deployments. It
// predicts each response, and knows which deployment holds each app's definition and number. It
// learns from events when a deployment ends, and from the API when a canary pauses.

#pragma once

#include "world.h"

enum { MODEL_APPS = 4, MODEL_DEFINITIONS_MAX = 1000, MODEL_DEPLOYMENTS_MAX = 1000 };

extern const char *const model_ids[MODEL_APPS];

// Its index is in its command: "run 7".
struct model_definition {
    unsigned steps; // 0; 1: one instance first; 2: then half of them
    bool has_timeout;
    bool is_too_large; // no agent has room for it
    bool has_no_room;  // maximumOverCapacity is 0
    bool is_abandoned; // it was a waiting canary, and was then replaced
};

struct model_app {
    unsigned definition; // 0: the app does not exist
    unsigned number;
    bool may_hold;      // its definition differs from the one that its other instances keep
    unsigned paused;    // the step, from 1, at which it was seen waiting; 0: none
    bool is_stopped;    // a deployment was stopped, so instances of other definitions may remain
    bool is_unfinished; // no deployment of its definition has succeeded
};

struct model_deployment {
    char id[40]; // "": not known yet
    bool is_running, is_return;
    struct {
        bool defines, counts;
        struct model_app before;
    } apps[MODEL_APPS];
};

// What a request asks of one app.
struct model_wish {
    bool is_named;
    unsigned definition, number;
    bool restarts; // also with the same definition
    bool resumes;  // the same definition finishes what a stopped deployment began
};

struct model {
    struct world w;
    uint64_t seed;
    struct buf story; // printed if a promise is broken
    struct model_app apps[MODEL_APPS];
    size_t since[MODEL_APPS]; // the first task that was launched after the app's last definition
    size_t checked;           // tasks
    struct model_definition definitions[MODEL_DEFINITIONS_MAX];
    struct model_deployment deployments[MODEL_DEPLOYMENTS_MAX];
    size_t definition_count, deployment_count;
    struct buf log;                 // the core's warnings
    const char *undone[MODEL_APPS]; // a deployment that has just timed out; NULL: none
    bool may_pass_over[MODEL_APPS]; // that time-out may have gone further back
    size_t timeouts, pauses;        // how many were seen
};

#define PROMISE(model, condition, ...) ((condition) ? (void)0 : model_fail((model), __VA_ARGS__))
void model_fail(struct model *m, const char *format, ...) __attribute__((format(printf, 2, 3)));

struct model *model_new(uint64_t seed);
void model_free(struct model *m);

// Call these just before the request. Returns false if a lock must refuse the change.
bool model_change(struct model *m, const struct model_wish wishes[MODEL_APPS], bool is_forced);
void model_take_back(struct model *m, struct model_deployment *d);
void model_stop(struct model_deployment *d, struct model_app apps[MODEL_APPS]);

// Returns the deployment that holds the app's definition, or NULL.
struct model_deployment *model_definer(struct model *m, size_t app);
// Compares the model with what the API shows.
void model_check_api(struct model *m);
// Checks the tasks that were launched since the last call.
void model_check_launches(struct model *m);
// Checks that the app runs its definition and number, and nothing else.
void model_check_tasks(struct model *m, size_t app);
