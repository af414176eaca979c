// SPDX-License-Identifier: Apache-2.0
//
// What member.c and member_store.c share.

#pragma once

#include "replica/member.h"

// The store that the leader uses: its batches are entries of the group's log. `group` points to the
// core, which need not exist yet. `turn` is queued after each call of the core.
struct store *member_store_new(struct env *env, struct group *const *group, struct env_hook *turn);

// The two kinds of items have the same layout, but C gives no such promise. The caller frees the
// arrays; keys and values are not copied.
struct group_item *member_items_for_group(const struct store_item *items, size_t count);
struct store_item *member_items_for_store(const struct group_item *items, size_t count);

// Until the core is linked in.
#pragma weak group_new
#pragma weak group_free
#pragma weak group_receive
#pragma weak group_written
#pragma weak group_peer_lost
#pragma weak group_flush
#pragma weak group_has_lease
#pragma weak group_apply
#pragma weak group_load
#pragma weak group_change
#pragma weak group_hand_over
#pragma weak group_status
#pragma weak group_put_obstacle
#pragma weak group_recover
