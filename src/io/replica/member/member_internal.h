// SPDX-License-Identifier: Apache-2.0
//
// What member.c and member_store.c share.

#pragma once

#include "replica/member/member.h"

// The store that the leader uses: its batches are entries of the group's log. `group` points to the
// core, which need not exist yet. `turn` is queued after each call of the core.
struct store *member_store_new(struct env *env, struct group *const *group, struct env_hook *turn);

// The two kinds of items have the same layout, but C gives no such promise. The caller frees the
// arrays; keys and values are not copied.
struct group_item *member_items_for_group(const struct store_item *items, size_t count);
struct store_item *member_items_for_store(const struct group_item *items, size_t count);
