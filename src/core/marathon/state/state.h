// SPDX-License-Identifier: Apache-2.0
//
// The root of the core's state. It holds what all directories need, and pointers to their parts.
// Only the named file or directory knows what is behind such a pointer.

#pragma once

#include "base/arena.h"
#include "base/list.h"
#include "base/map.h"
#include "base/prng.h"
#include "marathon/definition/definition.h"
#include "marathon/marathon.h"

#define MARATHON_MAGIC UINT32_C(0x4d524148)

struct marathon {
    uint32_t magic;
    struct marathon_effects effects;
    void *ctx;
    struct arena *arena; // of the options and the parts
    struct marathon_options options;
    struct definition_rules rules;
    struct map zones;                  // name -> struct zone
    const struct owner_limits *limits; // the parsed option
    struct prng prng;
    struct instant now;
    struct timers timers;
    int64_t last_version;
    int64_t loaded_at;       // ms
    uint64_t roster_version; // that the last step has followed
    // The store.
    bool is_recovered;    // the stored state has been loaded
    struct map unwritten; // key -> struct stored_kind: to be written at the end of the step
    // The master.
    char *framework_id;   // "" while there is none
    char *cluster_id;     // of the cluster that it subscribes in; NULL: none yet
    char *region;         // the master's; NULL: it has none
    char *predecessor_id; // a former framework that was not taken over; NULL: none is known
    bool predecessor_has_tasks;
    bool is_subscribed;
    bool may_have_other_roles;
    // The parts.
    struct fleet *fleet;               // instances/
    struct queue *queue;               // instances/queue.c
    struct offers *offers;             // placement/offers.c
    struct refusals *refusals;         // placement/refusal.c
    struct reconciler *reconciler;     // scheduler/status.c
    struct reservations *reservations; // volumes/reservation*.c
    struct volumes *volumes;           // volumes/volume*.c
    struct inheritance *inheritance;   // recovery/inherit.c; NULL: no framework was taken over
    struct quarantine *quarantine;     // agents/quarantine*.c
    struct unlisted *unlisted;         // recovery/inherit.c
    struct epochs *epochs;             // recovery/stamp.c
    struct listing *listing;           // state/listing.c
    struct yielding *yielding;         // placement/yield.c
    struct headroom *headroom;         // placement/headroom.c
    struct holds *holds;               // placement/holds.c
    struct quotas *quotas;             // placement/quotas.c; NULL: the master has not been asked
    struct reclaim *reclaim;           // batch/queue/reclaim.c
    struct closings *closings;         // agents/closing.c
    struct presence *presence;         // agents/presence.c
    struct nodes *nodes;               // agents/nodes.c
    struct partitions *partitions;     // agents/partitions.c
    struct names *names;               // names/names.c; NULL: DNS is off
    struct ingress *ingress;           // ingress/
    struct apps *apps;                 // apps/
    struct stacks *stacks;             // stacks/
    struct backups *backups;           // apps/backups.c
    struct history *history;           // apps/history.c
    struct jobs *jobs;                 // cron/
    struct runs *runs;                 // batch/jobs/
    struct order *order;               // batch/queue/
    struct formers *formers;           // state/former.c; NULL: there are none
    struct roles *roles;               // roles.c
};

int64_t marathon_now_ms(const struct marathon *m);
// Returns the time since `*since`. If that lies in the future, the clock was set back, and `*since`
// is reset to now.
int64_t marathon_age_ms(const struct marathon *m, int64_t *since);
// Returns a version that is later than all earlier ones.
int64_t marathon_next_version(struct marathon *m);
void marathon_note_version(struct marathon *m, int64_t version); // one that was stored
// Call when an object gains or loses that role, which may be NULL.
void marathon_note_role(struct marathon *m, const char *role);
void marathon_call(struct marathon *m, Mesos__V1__Scheduler__Call *call,
                   Mesos__V1__Scheduler__Call__Type type);
