// SPDX-License-Identifier: Apache-2.0
//
// A client for the v1 scheduler API. It subscribes, follows redirects to the leading master,
// detects a silent master, resubscribes with back-off, and sends calls. The framework itself must
// acknowledge updates and answer offers.
//
//                 new                    200                  stream lost, call unanswered
//   (start) ──> SUBSCRIBING ─────────> SUBSCRIBED ──────────────────────┐
//                 ^  │ 307: at once      │ ERROR event                  │
//        back-off │  │ refused for good  v                              │
//              WAITING │             CLOSED <── scheduler_close         │
//                 ^    └───────────────^                                │
//                 └─────────────────────────────────────────────────────┘
//
// A framework with on_ready subscribes by itself. It is READY between WAITING and SUBSCRIBING, and
// is never CLOSED.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "env/env.h"
#include "net/address.h"
#include "proto/scheduler.pb-c.h"
#include "wire/content.h"

struct scheduler;

enum scheduler_state {
    SCHEDULER_WAITING,     // for the back-off to pass
    SCHEDULER_READY,       // waiting for scheduler_subscribe
    SCHEDULER_SUBSCRIBING, // SUBSCRIBE was sent
    SCHEDULER_SUBSCRIBED,  // the stream of events is open
    SCHEDULER_CLOSED,      // for good
};

struct scheduler_options {
    const char
        *master; // an address, a list of them, or a ZooKeeper URL (replica/follow/leader_watch.h)
    enum content_type content;
    // Copied. If it has an `id`, that id is used. NULL with on_ready.
    const Mesos__V1__FrameworkInfo *framework_info;
    const char *principal; // with secret: HTTP Basic; NULL: none
    const char *secret;
    // Copied. It subscribes only in this cluster. NULL or "": in the first one that it finds.
    const char *cluster_id;
    const char *to_move;    // a constant for struct foreign_warning, if `cluster_id` is ever given
    int64_t backoff_min_ns; // 0: 100 ms; doubles at each failure
    int64_t backoff_max_ns; // 0: 5 s
};

struct scheduler_callbacks {
    // One event, in order; SUBSCRIBED included. The message lives until the callback returns.
    void (*on_event)(void *ctx, const Mesos__V1__Scheduler__Event *event);
    // Gets an event before it is decoded. Returning true skips on_event; never do that for
    // SUBSCRIBED or ERROR. May be NULL.
    bool (*on_packed)(void *ctx, const void *event, size_t size);
    // The stream was lost, or a try to subscribe failed; it will be tried again.
    void (*on_disconnected)(void *ctx, const struct error *why);
    // The master refused this framework, with a 4xx to SUBSCRIBE or an ERROR event. There is no
    // retry.
    void (*on_refused)(void *ctx, const struct error *why);
    // A call was answered with something else than 200 or 202. May be NULL.
    void (*on_call_refused)(void *ctx, Mesos__V1__Scheduler__Call__Type type, int status,
                            const char *text);
    // Every call that was sent has been answered. May be NULL.
    void (*on_calls_answered)(void *ctx);
    // A master was found, so the framework may call scheduler_subscribe. It comes at the start and
    // after each on_disconnected. If it is NULL, the client subscribes by itself.
    void (*on_ready)(void *ctx);
};

// Starts at once; callbacks come from the loop, never from within a call here. scheduler_free may
// not be called from a callback.
int scheduler_new(struct env *env, const struct scheduler_options *options,
                  const struct scheduler_callbacks *callbacks, void *ctx,
                  struct scheduler **ret_scheduler, struct error *err);
struct scheduler *scheduler_free(struct scheduler *scheduler);

// Sets the content of future SUBSCRIBE calls, and copies it. An existing framework id is kept.
void scheduler_set_subscribe(struct scheduler *scheduler,
                             const Mesos__V1__Scheduler__Call__Subscribe *subscribe);
// With on_ready: subscribes under the id in `subscribe`, or a new one. -EALREADY unless READY.
int scheduler_subscribe(struct scheduler *scheduler,
                        const Mesos__V1__Scheduler__Call__Subscribe *subscribe, struct error *err);
// Ends the subscription, if there is one, and subscribes again. Offers that were not answered are
// void then, and their resources free. May be called from a callback.
void scheduler_reconnect(struct scheduler *scheduler);

// Sends a call, with `framework_id` filled in. While not subscribed it returns -ENOTCONN and drops
// the call, because its offers or tasks may be gone by the next subscription.
int scheduler_send(struct scheduler *scheduler, const Mesos__V1__Scheduler__Call *call,
                   struct error *err);
// The same for an encoded call, if `content` is protobuf. Appends `framework_id` to `call`.
int scheduler_send_packed(struct scheduler *scheduler, Mesos__V1__Scheduler__Call__Type type,
                          struct buf *call, struct error *err);

// Tells the master this framework's troubles, as written by troubles_put_report(). Call it at the
// start, also without troubles, and whenever they change. The client repeats the last report at
// each subscription and every ten seconds.
void scheduler_report_troubles(struct scheduler *scheduler, const struct buf *report);

enum scheduler_state scheduler_get_state(const struct scheduler *scheduler);
const char *scheduler_framework_id(const struct scheduler *scheduler); // "" before the first one
// The cluster that it stays with, known by the time of SUBSCRIBED. "": none, as under a master of
// Apache Mesos or one whose registry is in memory.
const char *scheduler_cluster_id(const struct scheduler *scheduler);
// Whether its master leads that cluster, perhaps under a new id. Ask from SUBSCRIBED on.
bool scheduler_is_in_cluster(const struct scheduler *scheduler, const char *cluster_id);
// The master's --launch_ports. NULL if it has none, and while not subscribed.
const char *scheduler_launch_ports(const struct scheduler *scheduler);
// Gets the current master's address. Returns false while not subscribed.
bool scheduler_master(const struct scheduler *scheduler, struct address *ret_address);
// Appends the masters that the leader has named, with commas. With ZooKeeper there are none.
void scheduler_put_masters(const struct scheduler *scheduler, struct buf *out);
// Calls that were sent and not answered yet.
unsigned scheduler_pending(const struct scheduler *scheduler);

// During on_call_refused: the roles that the master has refused in an UPDATE_FRAMEWORK, with spaces
// between. NULL: the refusal has no code, so only its text can tell.
const char *scheduler_refused_roles(const struct scheduler *scheduler);
