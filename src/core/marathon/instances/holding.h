// SPDX-License-Identifier: Apache-2.0
//
// What an app or a cron job's run holds of its user's limits. The queue keeps the sums by user.
//
// An app's *grant* is the most that it has held within those limits, or at the service's start. It
// shrinks only with the definition. The grant counts against the limits even while instances are
// missing, and the app may always fill it. So neither a lower limit nor the user's other work keeps
// a failed instance from being replaced.

#pragma once

#include "marathon/instances/amounts.h"
#include "marathon/instances/app.h"

// Returns whether partitions, her limits and her share apply to that user's apps, cron jobs and
// frameworks. They do not apply to the cluster's own services. `user` may be NULL.
bool holding_counts_user(const struct marathon *m, const char *user);
// Returns the MB that the user's apps with `autoMem` may use without reserving them. Her limit on
// memory counts only what is reserved, so with such a limit the result is 0.
double holding_find_auto_limit(const struct marathon *m, const char *user);

void holding_count_task(struct app *app, struct amounts size, int sign); // it begins, or has ended
void holding_keep_place(struct app *app); // for a stored instance that has lost its task
void holding_follow(struct app *app);     // call when its definition has changed
void holding_free(struct app *app);

bool app_is_below_grant(const struct app *app); // It has lost or stopped an instance that it needs.
// Returns how many more instances of that version its user's limits allow. SIZE_MAX: any number.
size_t app_count_allowed(const struct app *app, const struct version *version);
// The same for its current version, once the user's other apps have got `promised` more.
size_t app_count_allowed_beside(const struct app *app, struct amounts promised);
// Returns whether an update must stop an instance first, because of its user's limit on GPUs.
bool app_lacks_extra_gpus(const struct app *app);
bool app_exceeds_limits(const struct app *app); // by what it holds beyond its grant
// Sets whether an update's extra instance must stay within the limits too.
void holding_deny_extra(struct app *app, bool is_denied);
// Returns which limit the app's instances wait for, as a clause, or NULL.
const char *app_tell_limit(const struct app *app);
