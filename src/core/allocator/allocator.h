// SPDX-License-Identifier: Apache-2.0
//
// The allocator decides which framework is offered which resources. The master reports changes,
// starts a round with allocator_run(), and receives offers through one callback. The allocator
// reads no clock and calls back only from allocator_run().
//
// Resources and ids belong to the caller and are copied. Filters, shares and sorting follow Mesos'
// hierarchical allocator (src/master/allocator/mesos/hierarchical.cpp). Roles are ordered by
// weighted dominant share, and the frameworks in a role by dominant share. Ties are broken by the
// number of allocations, then by name.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/timer.h"
#include "model/resources.h"

struct allocator;

// Mesos' default of --min_allocatable_resources.
#define ALLOCATOR_MIN_ALLOCATABLE "cpus:0.01|mem:32"
// Without an offer interval, declined resources are not offered to the same framework for at least
// this long. That matches Mesos, whose next round comes a second later.
#define ALLOCATOR_REFUSE_MIN_NS NS_PER_S

struct allocator_options {
    // --allocation_interval. With 0, freed resources are offered at the end of the same turn.
    int64_t offer_interval_ns;
    // Must pass allocator_check_min_allocatable(). NULL means the default, "" no minimum.
    const char *min_allocatable_resources;
    const char *fair_sharing_excluded; // names, comma separated; NULL: none
    bool filter_gpu_resources;
    // The master's region, or NULL. Only REGION_AWARE frameworks get agents of other regions.
    const char *region;
    bool is_role_random;      // --role_sorter=random: a weighted random order
    bool is_framework_random; // --framework_sorter=random
    // Not in Mesos: a framework that declined three offers in a row goes last, until it accepts
    // something or revives.
    bool is_demand_aware;
    // Not in Mesos: fuller agents are offered first, which keeps room for large tasks.
    bool is_packing;
    uint64_t seed;
};

struct allocator_callbacks {
    // `offered` is allocated to `role` and counts as the framework's until allocator_recover()
    // returns it. The pointer is valid only during the call.
    void (*offer)(void *ctx, const char *framework_id, const char *role, const char *agent_id,
                  const struct resources *offered);
};

// Validates --min_allocatable_resources. Returns -EINVAL with Mesos' text.
int allocator_check_min_allocatable(const char *text, struct error *err);

struct allocator *allocator_new(const struct allocator_options *options,
                                const struct allocator_callbacks *callbacks, void *ctx);
struct allocator *allocator_free(struct allocator *a);

// Frameworks. `capabilities` are bits as in model/framework.h. `suppressed` roles get no offers.
void allocator_add_framework(struct allocator *a, const char *framework_id,
                             const char *const *roles, size_t role_count,
                             const char *const *suppressed, size_t suppressed_count,
                             unsigned capabilities, bool active);
void allocator_update_framework(struct allocator *a, const char *framework_id,
                                const char *const *roles, size_t role_count,
                                const char *const *suppressed, size_t suppressed_count,
                                unsigned capabilities);
// Sets the minimum offer size for each role from FrameworkInfo.offer_filters.
void allocator_set_offer_filters(struct allocator *a, const char *framework_id,
                                 const Mesos__V1__FrameworkInfo *info);
struct constraints;
// Sets the offer constraints, or none with NULL. Takes ownership of them.
void allocator_set_constraints(struct allocator *a, const char *framework_id,
                               struct constraints *constraints);
void allocator_remove_framework(struct allocator *a, const char *framework_id);
void allocator_activate_framework(struct allocator *a, const char *framework_id);
void allocator_deactivate_framework(struct allocator *a, const char *framework_id);

// Agents. `used` is what tasks already hold, allocated to roles, per framework.
struct allocator_use {
    const char *framework_id;
    const struct resources *used;
};
void allocator_add_agent(struct allocator *a, const char *agent_id, const struct resources *total,
                         const struct allocator_use *uses, size_t use_count);
void allocator_update_agent(struct allocator *a, const char *agent_id,
                            const struct resources *total);
// Sets the host name, attributes and domain. `info` is not copied: it must live until it is
// replaced or the agent is removed.
void allocator_set_agent_info(struct allocator *a, const char *agent_id,
                              const Mesos__V1__AgentInfo *info);
// Clears all filters for the agent. Call it when its attributes change.
void allocator_forget_filters(struct allocator *a, const char *agent_id);
// Only agents on these hosts are offered. NULL: all.
void allocator_set_whitelist(struct allocator *a, const char *const *hosts, size_t count);
void allocator_remove_agent(struct allocator *a, const char *agent_id);
void allocator_activate_agent(struct allocator *a, const char *agent_id);
void allocator_deactivate_agent(struct allocator *a, const char *agent_id);

// Returns allocated resources: a declined or rescinded offer, the rest of an ACCEPT, an ended task.
// They must have been offered or tracked (CHECKed). Does nothing if the framework or agent was
// removed, since that returned everything. If refuse_ns >= 0, a filter keeps these resources, or a
// subset, from being offered to the framework in this role for that long. Without an offer interval
// the filter lasts at least ALLOCATOR_REFUSE_MIN_NS; with one, 0 sets no filter.
void allocator_recover(struct allocator *a, const char *framework_id, const char *agent_id,
                       const struct resources *amount, int64_t refuse_ns, struct instant now);
// Call this when an agent refuses a launch. The framework is not offered the agent in the roles of
// `amount` for ALLOCATOR_REFUSE_MIN_NS, or until it revives. This prevents a tight loop of launches
// and refusals.
void allocator_avoid(struct allocator *a, const char *framework_id, const char *agent_id,
                     const struct resources *amount, struct instant now);
// Records resources that are in use without an offer, such as a task found at reregistration.
void allocator_track(struct allocator *a, const char *framework_id, const char *agent_id,
                     const struct resources *amount);

// Reports that an offer was made (1) or has ended (-1). Reservations in open offers do not count
// when their role is compared with its siblings, which could not have had them. It may be called
// from the offer callback.
void allocator_note_open_offer(struct allocator *a, const struct resources *offered, int sign);

// Converts resources that a framework holds from `from` to `to`, and the agent's total with them:
// for a reservation or a volume. Both have the same role, and `from` must be held (CHECKed). If
// `from` is empty, `to` adds copies of a shared resource and the total stays. If `to` is empty, the
// resources disappear.
void allocator_transform(struct allocator *a, const char *framework_id, const char *agent_id,
                         const struct resources *from, const struct resources *to);

// role_count 0: all roles of the framework. Reviving clears its filters in those roles.
void allocator_suppress(struct allocator *a, const char *framework_id, const char *const *roles,
                        size_t role_count);
void allocator_revive(struct allocator *a, const char *framework_id, const char *const *roles,
                      size_t role_count);

void allocator_set_weight(struct allocator *a, const char *role, double weight);

// A role's guarantees and limits, for scalars. A name that is missing has no guarantee or no limit.
// A limit of 0 allows nothing.
struct allocator_quantity {
    const char *name;
    int64_t amount; // thousandths
};
struct allocator_quota {
    const struct allocator_quantity *guarantees;
    size_t guarantee_count;
    const struct allocator_quantity *limits;
    size_t limit_count;
};
bool allocator_has_quotas(const struct allocator *a);
// NULL removes the quota. Nested roles (a/b) may have quotas too.
void allocator_set_quota(struct allocator *a, const char *role,
                         const struct allocator_quota *quota);

// Pauses rounds until that many agents are known or the monotonic deadline has passed. After a
// failover this keeps quotas from being filled from the first few agents.
void allocator_pause(struct allocator *a, size_t agents, int64_t deadline);

// allocator_run() makes offers for the agents that changed and returns their number. Call it at the
// monotonic time that allocator_next() returns; INT64_MAX means there is nothing to do.
size_t allocator_run(struct allocator *a, struct instant now);
int64_t allocator_next(const struct allocator *a);

// For the endpoints and metrics.
struct allocator_statistics {
    uint64_t runs;
    int64_t agents, frameworks, filters;
};
void allocator_get_statistics(const struct allocator *a, struct allocator_statistics *ret);
// The cluster's total of a scalar, and how much is offered or used, in thousandths.
void allocator_get_amounts(const struct allocator *a, const char *name, int64_t *ret_total,
                           int64_t *ret_held);
// The sum of all reservations of a scalar, in use or not, in thousandths.
int64_t allocator_get_reserved(const struct allocator *a, const char *name);
// Visits each role that has a framework, with the role's number of filters.
void allocator_walk_filters(const struct allocator *a,
                            void (*visit)(void *ctx, const char *role, int64_t filters), void *ctx);
// Returns false for an unknown framework or role.
bool allocator_is_suppressed(const struct allocator *a, const char *framework_id, const char *role);
// The share that determines the order. A role's share is divided by its weight.
double allocator_dominant_share(const struct allocator *a, const char *role,
                                const char *framework_id /* NULL: of the role */);

// Why a framework is not offered an agent in a role, in the order of the checks.
enum allocator_reason {
    ALLOCATOR_DEACTIVATED,     // the agent is deactivated, drained or not connected
    ALLOCATOR_NOT_WHITELISTED, // its host is not in the whitelist
    ALLOCATOR_NOTHING_FREE,    // all of it is used or in offers
    ALLOCATOR_REGION,          // another region, and the framework is not REGION_AWARE
    ALLOCATOR_GPUS,            // it has GPUs, and the framework lacks GPU_RESOURCES
    ALLOCATOR_CONSTRAINTS,     // the framework's offer constraints
    ALLOCATOR_RESERVED,        // the free resources are reserved for other roles
    ALLOCATOR_CAPABILITY,      // the free resources need a framework capability
    ALLOCATOR_MINIMUM,         // too little is free
    ALLOCATOR_FILTERED,        // the framework declined this or more
    ALLOCATOR_SHARED,          // only a shared resource is free, and it was just offered to another
    ALLOCATOR_LIMIT,           // a quota's limit
    ALLOCATOR_HEADROOM,        // kept for guarantees of other roles
    ALLOCATOR_NEXT,            // no obstacle: it will be offered in the next round
};
struct allocator_why {
    enum allocator_reason reason;
    char detail[200]; // an explanation for the user; may be empty
    int64_t until_ns; // FILTERED: when the filter expires, on the monotonic clock; else 0
    const struct resources *free; // the agent's free resources
};
// Reports why the agent is not offered, for each of the framework's roles. A NULL `agent_id` means
// all agents, which is slow. Returns false if the framework is unknown.
bool allocator_explain(struct allocator *a, const char *framework_id, const char *agent_id,
                       void (*visit)(void *ctx, const char *role, const char *agent_id,
                                     const struct allocator_why *why),
                       void *ctx);
// A framework's position in one of its roles.
struct allocator_standing {
    bool is_active, is_suppressed;
    bool is_sated;        // demand-aware: it declines everything
    double share;         // among the frameworks of the role
    double role_share;    // of the role and its descendants, divided by its weight
    int64_t filters;      // agents that it has filters for
    size_t before, after; // competitors that come before and after it
    bool is_by_chance;    // the order is random; all competitors count as `after`
    int64_t paused_until; // see allocator_pause(); 0: not paused
};
bool allocator_get_standing(const struct allocator *a, const char *framework_id, const char *role,
                            struct allocator_standing *ret);
// Visits the framework's last few offers, newest first. Returns the total number ever made.
uint64_t allocator_walk_offers(const struct allocator *a, const char *framework_id,
                               void (*visit)(void *ctx, const char *role, const char *agent_id,
                                             int64_t wall_ns, const struct resources *offered),
                               void *ctx);
