// SPDX-License-Identifier: Apache-2.0
//
// Works out what a member would be offered from an agent, or why it gets nothing. As in Mesos, one
// offer has all free resources that the member's role, capabilities and quotas allow.
//
// Quotas restrict only firm scalars. Reserved, revocable and non-scalar resources are always
// offered. An indivisible resource that exceeds the quota is left out.

#include "allocator/constraints.h"
#include "allocator/state.h"
#include "base/mem.h"
#include "model/framework.h"

// ---- resources that the member may use ----

struct fitness {
    const struct alloc_member *member;
    bool may_share;   // shared resources are included
    bool has_foreign; // an entry was left out: it is reserved for another role
    bool has_unfit;   // or for a missing capability
    bool has_shared;  // or because it was already offered in this run
};

static bool is_fit(const struct resource_entry *entry, struct fitness *fitness)
{
    const struct resource_kind *kind = entry->kind;
    if (kind->simple)
        return true;
    const struct intern *role = fitness->member->role->name;
    if (kind->role != NULL && kind->role != role && !role_is_below(role->text, kind->role->text)) {
        fitness->has_foreign = true;
        return false;
    }
    unsigned capabilities = fitness->member->framework->capabilities;
    if ((kind->shared && !FRAMEWORK_HAS(capabilities, SHARED_RESOURCES)) ||
        (kind->revocable && !FRAMEWORK_HAS(capabilities, REVOCABLE_RESOURCES)) ||
        (kind->reservation_count > 1 && !FRAMEWORK_HAS(capabilities, RESERVATION_REFINEMENT))) {
        fitness->has_unfit = true;
        return false;
    }
    if (kind->shared && !fitness->may_share) {
        fitness->has_shared = true;
        return false;
    }
    return true;
}

// ---- quotas ----

// Cuts `offer` down to what quotas allow the role. Returns whether it cut anything.
static bool chop(struct allocator *a, const struct alloc_role *role, struct resources **offer,
                 enum offer_obstacle *ret_obstacle)
{
    struct resources *kept = resources_new();
    bool is_chopped = false;
    amounts_clear(&a->delta); // sums `kept` by name
    for (uint32_t i = 0; i < (*offer)->count; i++) {
        struct resource_entry entry = (*offer)->entries[i];
        if (!entry_is_firm(&entry)) {
            resources_add_entry(kept, &entry);
            continue;
        }
        size_t number = name_number(a, entry.kind->interned_name);
        int64_t budget = quota_budget(a, role, number);
        int64_t left = budget == AMOUNT_UNLIMITED ? budget : budget - amount_of(&a->delta, number);
        bool is_whole_only = entry.kind->exclusive || entry.kind->shared;
        int64_t size =
            is_whole_only ? (int64_t)((uint64_t)entry.scalar * entry.count) : entry.scalar;
        if (size > left) {
            is_chopped = true;
            int64_t limit = quota_remaining(role, number);
            *ret_obstacle = limit <= budget ? OBSTACLE_LIMIT : OBSTACLE_HEADROOM;
            if (is_whole_only || left <= 0)
                continue;
            entry.scalar = left;
            size = left;
        }
        amount_add(&a->delta, number, size);
        resources_add_entry(kept, &entry);
    }
    resources_free(*offer);
    *offer = kept;
    return is_chopped;
}

// ---- the offer ----

static bool is_excluded(struct alloc_agent *agent, const struct alloc_member *member)
{
    if (!member->framework->is_constrained || agent->info == NULL)
        return false;
    const struct constraints *constraints = member->framework->constraints;
    if (!bits_has(&agent->judged, member->number)) {
        bits_set(&agent->judged, member->number);
        if (constraints_exclude(constraints, member->role->name->text, agent->info,
                                &member->framework->allocator->judging_cost))
            bits_set(&agent->excluded, member->number);
        else
            bits_clear(&agent->excluded, member->number);
    }
    return bits_has(&agent->excluded, member->number);
}

static enum offer_obstacle agent_obstacle(const struct allocator *a, struct alloc_agent *agent,
                                          const struct alloc_member *member)
{
    unsigned capabilities = member->framework->capabilities;
    if (agent->is_remote && !FRAMEWORK_HAS(capabilities, REGION_AWARE))
        return OBSTACLE_REGION;
    if (a->filter_gpu_resources && agent->has_gpus && !FRAMEWORK_HAS(capabilities, GPU_RESOURCES))
        return OBSTACLE_GPUS;
    return is_excluded(agent, member) ? OBSTACLE_CONSTRAINTS : OBSTACLE_NONE;
}

bool offer_is_whole(struct allocator *a, struct alloc_agent *agent, struct alloc_member *member)
{
    // Without per-member minimums, the caller has already checked the size.
    if (!agent->is_plain || a->quota_count > 0 || a->peculiar_count > 0 ||
        agent_obstacle(a, agent, member) != OBSTACLE_NONE) {
        return false;
    }
    const struct alloc_bond *bond = bond_find(agent, member);
    return bond == NULL || !bond_is_filtered(bond, agent->available);
}

// Explains why `fit`, the part of the free resources that the member may use, is too small.
static enum offer_obstacle unfit_obstacle(const struct allocator *a,
                                          const struct alloc_agent *agent,
                                          const struct fitness *fitness,
                                          const struct resources *fit)
{
    if (fitness->has_shared)
        return OBSTACLE_SHARED;
    if (!resources_is_empty(fit) && !minimums_are_met_for(a, fitness->member, agent->available))
        return OBSTACLE_MINIMUM;
    return fitness->has_unfit     ? OBSTACLE_CAPABILITY
           : fitness->has_foreign ? OBSTACLE_RESERVED
                                  : OBSTACLE_NOTHING_FREE;
}

static enum offer_obstacle draft(struct allocator *a, struct alloc_agent *agent,
                                 struct alloc_member *member, struct resources **ret_offer)
{
    enum offer_obstacle obstacle = agent_obstacle(a, agent, member);
    if (obstacle != OBSTACLE_NONE)
        return obstacle;
    struct fitness fitness = {.member = member,
                              .may_share = !a->is_running || agent->shared_run != a->runs};
    *ret_offer = resources_new();
    for (uint32_t i = 0; i < agent->available->count; i++)
        if (is_fit(&agent->available->entries[i], &fitness))
            resources_add_entry(*ret_offer, &agent->available->entries[i]);
    if (!minimums_are_met_for(a, member, *ret_offer))
        return unfit_obstacle(a, agent, &fitness, *ret_offer);
    const struct alloc_bond *bond = bond_find(agent, member);
    if (bond != NULL && bond_is_filtered(bond, *ret_offer))
        return fitness.has_shared ? OBSTACLE_SHARED : OBSTACLE_FILTER;
    if (a->quota_count == 0 || !chop(a, member->role, ret_offer, &obstacle))
        return OBSTACLE_NONE;
    if (!minimums_are_met_for(a, member, *ret_offer))
        return obstacle;
    return bond != NULL && bond_is_filtered(bond, *ret_offer) ? OBSTACLE_REST_FILTER
                                                              : OBSTACLE_NONE;
}

struct resources *offer_draft(struct allocator *a, struct alloc_agent *agent,
                              struct alloc_member *member, enum offer_obstacle *ret_obstacle,
                              int64_t *ret_until)
{
    AUTO_RESOURCES struct resources *offer = NULL;
    *ret_obstacle = draft(a, agent, member, &offer);
    if (ret_until != NULL) {
        bool is_filter = *ret_obstacle == OBSTACLE_FILTER || *ret_obstacle == OBSTACLE_REST_FILTER;
        *ret_until = is_filter ? bond_filtered_until(bond_find(agent, member), offer) : 0;
    }
    return *ret_obstacle == OBSTACLE_NONE ? TAKE_PTR(offer) : NULL;
}
