// SPDX-License-Identifier: Apache-2.0
//
// What all daemons know of the hold on logins after a restore (core/access/hold.c).

#pragma once

// Stands before a held service account's `secret_hash` in the roster, so that no secret matches.
#define HOLD_HASH_PREFIX "held:"

#define HOLD_REFUSAL                                                                               \
    "The cluster was restored, and does not know yet who was removed since its backup: ask an "    \
    "admin for `mesos user confirm`"
