// SPDX-License-Identifier: Apache-2.0
//
// Keeps the master informed of a framework's troubles. It has a connection of its own, so a report
// delays no call, and a failed report costs no subscription.

#pragma once

#include "base/buf.h"
#include "client/poster.h"

struct reporter;

struct reporter *reporter_new(struct env *env);
struct reporter *reporter_free(struct reporter *reporter); // NULL is fine; returns NULL
// Copies the report. It is sent if it differs from the last one.
void reporter_set(struct reporter *reporter, const struct buf *report);
// A subscription has begun. `order` is that of its calls; its target and content are ignored.
void reporter_connect(struct reporter *reporter, const struct poster_order *order,
                      const char *framework_id);
void reporter_disconnect(struct reporter *reporter);
