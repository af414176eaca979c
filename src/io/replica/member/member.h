// SPDX-License-Identifier: Apache-2.0
//
// A member of a group: the shell of src/core/group. It gives the core a clock, a log on disk and
// links to the other members, and gives the daemon a store. Daemons use it through replica.h. The
// second half of this file is for the HTTP calls of a group.

#pragma once

#include "auth/roster_address.h"
#include "group/group.h"
#include "replica/member/member_links.h"
#include "replica/member/member_names.h"
#include "replica/replica.h"

struct member;

// ---- for replica.c: each does what its namesake in replica.h says ----

// `log` is the member's local store. The member owns it, even after an error. The caller owns
// `ret_store`, and frees it before the member. The texts of the options must outlive the member.
int member_open(struct env *env, const struct replica_options *options, struct store *log,
                struct member **ret_member, struct store **ret_store, struct error *err);
// Adds what an operator can do, if `err` says that the log at `path` is damaged or another's.
void member_name_way_out(const char *path, struct error *err);
// Before member_start: see struct group_options. The items must stay until a leader is known.
void member_set_founding(struct member *member, const struct store_item *items, size_t count,
                         uint64_t left_id);
void member_start(struct member *member, const Mesos__V1__MasterInfo *candidate,
                  const struct election_callbacks *callbacks, void *ctx);
void member_stop(struct member *member);
struct member *member_free(struct member *member);
bool member_must_wait(struct member *member);
void member_leave(struct member *member, bool comes_back);
int member_exit_status(const struct member *member, int status);
const char *member_loss(const struct member *member);
void member_put_obstacle(const struct member *member, struct buf *out);
unsigned member_obstacle_code(const struct member *member); // of base/codes.h
void member_walk_metrics(const struct member *member, replica_metric_fn *visit, void *ctx);

// ---- for the HTTP calls ----

// The names of members, here and in the status, are seats (auth/roster_address.h). This returns the
// address to connect to, and to show.
struct roster_address member_locate(const char *name);
const struct member_name *member_own_name(const struct member *member);
const struct member_name *member_own_address(const struct member *member); // at its start
// The list that the flag has, sorted and with ports: "m1:5050,m2:5050,m3:5050".
const char *member_first_list(const struct member *member);
// The name of the leader, or NULL. It is valid during this turn.
const char *member_leader(const struct member *member);
bool member_leads(const struct member *member);
// Whether it has led and does so no longer. Its program ends with this turn.
bool member_has_led(const struct member *member);
// All zeros while the log is being read.
void member_status(const struct member *member, struct group_status *ret_status);
// Why that member is of no use now, or NULL. The text is valid during this turn.
const char *member_problem(const struct member *member, const struct group_member *one);
// Whether its process seems not to run. A broken link tells that before the group's timeouts do.
bool member_is_down(const struct member *member, const struct group_member *one);
// Whether only a request to add it vouches for this address, which may be a typo. Nobody sends a
// password there, until the newcomer has called with the group's.
bool member_is_stranger(const struct member *member, const struct group_member *one);
// The name of the file that this process has brought, if the group was there before it. Else NULL.
const char *member_unused_file(const struct member *member);
// The id of the cluster whose state the group keeps; "" while that is not known.
const char *member_cluster_id(const struct member *member);
// See group_put_conflict.
bool member_put_conflict(const struct member *member, struct buf *out);
struct member_links *member_links_of(struct member *member);
// `on_change` runs when the leader has changed, or when the wait after member_must_wait is over.
void member_watch(struct member *member, void (*on_change)(void *ctx), void *ctx);
// See group_change. Only for the leader.
void member_change(struct member *member, const char *added, const char *removed,
                   group_done_fn *done, void *ctx);
// See group_recover. Also -EBUSY while a majority runs that this member does not hear.
int member_recover(struct member *member, struct error *err);
