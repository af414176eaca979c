// SPDX-License-Identifier: Apache-2.0
//
// The rules of the checks that a task's executor runs. Definitions have them in three forms: an
// app's `check`, some of an app's `healthChecks`, and the `healthCheck` of a pod's container. The
// kinds are in model/check_kind.h. The result of a `check` is only shown with the task; it has no
// effect.

#pragma once

#include "marathon/definition/definition.h"
#include "model/check_kind.h"

// ---- an app's `check` ----
void task_check_verify(struct problems *p, const Marathon__App *app, const struct place *at);

// ---- an app's `healthChecks` ----
void app_health_put_protocols(struct buf *words); // joined by "|"
// Returns NULL for HTTP, HTTPS and TCP: the service runs those checks itself (health.c).
const struct check_kind *app_health_kind(const Marathon__HealthCheck *check);
bool app_health_is_command(const Marathon__HealthCheck *check);
void app_health_verify(struct problems *p, const Marathon__App *app, const struct place *at);

// ---- the `healthCheck` of a pod's container ----
void pod_health_verify(struct problems *p, const Marathon__PodContainer *container,
                       const struct place *at);
const char *pod_health_endpoint(const Marathon__PodContainer *container); // "": none is checked

// Returns when the extra checks of a starting instance begin, for a health check with this
// `delaySeconds`. Stored definitions have the default, so only a longer delay postpones them.
static inline int64_t health_start_delay_seconds(int64_t delay_seconds)
{
    const Marathon__HealthCheck defaults = MARATHON__HEALTH_CHECK__INIT;
    return delay_seconds > defaults.delay_seconds ? delay_seconds : 0;
}
