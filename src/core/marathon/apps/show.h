// SPDX-License-Identifier: Apache-2.0
//
// Apps, pods, tasks, deployments and the queue as the API and its events show them.

#pragma once

#include "marathon/apps/deployment.h"

// ---- show.c ----
enum {
    SHOW_TASKS = 1,
    SHOW_FAILURE = 2,
    SHOW_READINESS = 4,
    SHOW_STATS = 8,
    SHOW_EARLIER = 16,
    SHOW_ENDED = 32,
    SHOW_STOP = 64,
};
void show_definition(const struct app *app, struct json_writer *w); // of an app or a pod
// Shows the definition of an app or pod, from the form that app_store writes. `app` has the digest
// of its image, and may be NULL.
void show_stored(const struct app *app, const struct json_tree *stored, struct arena *arena,
                 struct json_writer *w);
void show_app(const struct app *app, unsigned what, struct json_writer *w);
// `skips_unfinished` leaves out the releases that were given up.
void show_app_versions(const struct app *app, bool skips_unfinished,
                       struct json_writer *w); // a list, the newest first
void show_task(const struct instance *i, bool with_service_ports, struct json_writer *w);
void show_deployment(const struct marathon *m, const struct deployment *d, bool with_created,
                     struct json_writer *w);
void deployment_answer(const struct deployment *d, struct marathon_answer *answer); // id, version
void show_steps(const struct deployment *d, struct json_writer *w);
void show_step(const struct step *step, struct json_writer *w);
void show_queue_item(const struct app *app, bool with_offers, struct json_writer *w);

// ---- show_pods.c ----
void show_pod_status(const struct app *pod, struct json_writer *w);
void show_pod_instance(const struct instance *i, struct json_writer *w); // the response to a DELETE

// ---- events.c ----
void event_deployment(struct marathon *m, const char *type, const struct deployment *d);
void event_group_change(struct marathon *m);
void event_api_post(struct marathon *m, const struct marathon_request *r, const struct app *app);
