// SPDX-License-Identifier: Apache-2.0

#include "master/gpu_shares.h"

#include "allocator/withheld.h"
#include "master/gpus.h"
#include "model/broken_parts.h"
#include "model/gpu_share.h"
#include "model/resource_entry.h"

struct split_gpu {
    struct split_gpu *next; // of its agent_use
    int64_t id;
    struct resource_entry entry; // its reservation and role; the amount does not count
    int64_t taken;               // by tasks, in thousandths
    int64_t rest;                // counted as used beside the tasks
};

// Returns NULL unless there is one entry of `gpus`, and that is a share.
static const struct resource_entry *find_share(const struct resources *r)
{
    int64_t share = resources_scalar(r, "gpus");
    for (uint32_t i = 0; gpu_is_share(share) && i < r->count; i++) {
        const struct resource_entry *e = &r->entries[i];
        if (e->kind->plain && !e->kind->revocable && strcmp(e->kind->name, "gpus") == 0)
            return e->scalar == share ? e : NULL;
    }
    return NULL;
}

static struct resources *make_part(struct resource_entry entry, int64_t amount)
{
    struct resources *part = resources_new();
    entry.scalar = amount;
    if (amount > 0)
        resources_add_entry(part, &entry);
    return part;
}

static struct split_gpu *find_gpu(const struct agent_use *use, int64_t id)
{
    struct split_gpu *gpu = use != NULL ? use->shared_gpus : NULL;
    while (gpu != NULL && gpu->id != id)
        gpu = gpu->next;
    return gpu;
}

static void remove_gpu(struct agent_use *use, struct split_gpu *gpu)
{
    struct split_gpu **at = &use->shared_gpus;
    while (*at != gpu)
        at = &(*at)->next;
    *at = gpu->next;
    resource_entry_drop(&gpu->entry);
    mem_free(gpu);
}

void master_gpu_free_all(struct agent_use *use)
{
    while (use->shared_gpus != NULL)
        remove_gpu(use, use->shared_gpus);
}

// A failed GPU is withheld once no task holds it.
bool master_gpu_fails_in_use(const struct agent *a, struct arena *arena)
{
    bool has_shares = false;
    int64_t failed = 0;
    MAP_FOREACH (&a->uses, entry)
        has_shares |= ((const struct agent_use *)entry->value)->shared_gpus != NULL;
    const Meseta__Link__Gpus *report = has_shares ? master_gpus_of(a, arena) : NULL;
    for (size_t i = 0; report != NULL && i < report->n_gpus; i++)
        failed += report->gpus[i]->failure != NULL;
    return failed > 0 &&
           failed > broken_parts_gpu_count(allocator_withheld(a->master->allocator, a->id));
}

// ---- tasks ----

void master_gpu_add_task(struct task *t)
{
    const struct resource_entry *share = t->agent->shares_gpus ? find_share(t->resources) : NULL;
    if (share == NULL || t->details == NULL)
        return;
    Mesos__V1__Task task = MESOS__V1__TASK__INIT;
    (void)task_details_put(&task, t->agent->master->scratch, t->details, t->details_size, NULL);
    int64_t id = gpu_share_read_label(task.labels).id;
    struct split_gpu *gpu = find_gpu(t->use, id);
    if (gpu == NULL) {
        gpu = mem_alloc(sizeof(*gpu));
        *gpu = (struct split_gpu){.next = t->use->shared_gpus, .id = id, .entry = *share};
        resource_entry_hold(share);
        t->use->shared_gpus = gpu;
    }
    if (gpu->entry.kind != share->kind || gpu->entry.role != share->role)
        return; // no master has launched what this agent reports
    gpu->taken += share->scalar;
    t->shared_gpu = gpu;
}

struct resources *master_gpu_remove_task(struct task *t)
{
    struct split_gpu *gpu = TAKE_PTR(t->shared_gpu);
    int64_t share = resources_scalar(t->resources, "gpus");
    struct resources *freed = resources_copy(t->resources);
    gpu->taken -= share;
    AUTO_RESOURCES struct resources *part =
        make_part(gpu->entry, gpu->taken > 0 ? share : gpu->rest);
    if (gpu->taken > 0) {
        resources_subtract(freed, part);
        gpu->rest += share;
    } else {
        resources_add(freed, part);
        remove_gpu(t->use, gpu);
    }
    return freed;
}

static void recover_rest(struct agent_use *use, struct split_gpu *gpu)
{
    struct agent *a = use->agent;
    int64_t lack = GPU_WHOLE - gpu->taken - gpu->rest;
    AUTO_RESOURCES struct resources *rest = make_part(gpu->entry, lack);
    AUTO_RESOURCES struct resources *used = resources_unallocated(a->used);
    resources_add_unallocated(used, rest);
    if (lack <= 0 || !resources_covers(a->total, used))
        return;
    gpu->rest += lack;
    master_agent_use_add(use, rest);
    allocator_track(a->master->allocator, use->framework->id, a->id, rest);
}

void master_gpu_recover_rests(struct agent *a)
{
    MAP_FOREACH (&a->uses, entry) {
        struct agent_use *use = entry->value;
        for (struct split_gpu *gpu = use->shared_gpus; gpu != NULL; gpu = gpu->next)
            if (!use->framework->completed)
                recover_rest(use, gpu);
    }
}

// ---- launching ----

// Returns why the task is invalid, or NULL.
static const char *check_share(const struct accepting *c, const struct resource_entry *share,
                               bool is_first, const struct split_gpu *gpu)
{
    if (!c->agent->shares_gpus)
        return "A share of a GPU needs an offer with the attribute " GPU_SHARES_ATTRIBUTE;
    if (share == NULL)
        return "A share of a GPU must be one resource that is not revocable";
    if (!is_first)
        return gpu != NULL && gpu->entry.role != share->role ? "The GPU is shared in another role"
                                                             : NULL;
    if (gpu != NULL)
        return "The id of the shared GPU is in use";
    AUTO_RESOURCES struct resources *whole = make_part(*share, GPU_WHOLE);
    return resources_contains(c->remaining, whole)
               ? NULL
               : "The first task on a shared GPU needs a whole GPU in its offer";
}

// Gives the share the reservation of its GPU. Offers do not show a shared GPU to the framework.
static void take_reservation(const struct accepting *c, const struct split_gpu *gpu,
                             struct resource_entry share, Mesos__V1__TaskInfo *info,
                             struct resources *wanted)
{
    AUTO_RESOURCES struct resources *given = make_part(share, share.scalar);
    AUTO_RESOURCES struct resources *meant = make_part(gpu->entry, share.scalar);
    resources_subtract(wanted, given);
    resources_add(wanted, meant);
    info->n_resources = resources_to_proto(wanted, c->agent->master->scratch, RESOURCES_NEW_FORM,
                                           true, &info->resources);
    wire_unpin(&info->base);
}

bool master_gpu_lend_rest(struct accepting *c, Mesos__V1__TaskInfo *info, struct resources *wanted)
{
    struct framework *f = c->framework;
    const struct gpu_share_label label = gpu_share_read_label(info->labels);
    if (label.id == 0)
        return true; // validation refuses it, with Mesos' text
    const struct resource_entry *share = find_share(wanted);
    struct agent_use *use = map_get(&c->agent->uses, f->id);
    struct split_gpu *gpu = find_gpu(use, label.id);
    const char *why = check_share(c, share, label.is_first, gpu);
    if (why != NULL)
        master_refuse_task(f, info, STATE(ERROR), REASON(TASK_INVALID), why);
    if (why != NULL || label.is_first)
        return why == NULL;
    // The framework may not have heard yet that the GPU's last task has ended.
    if (gpu == NULL || gpu->rest < share->scalar || gpu->taken + gpu->rest != GPU_WHOLE) {
        bool is_aware = FRAMEWORK_HAS(f->capabilities, PARTITION_AWARE);
        master_refuse_task(f, info, is_aware ? STATE(DROPPED) : STATE(LOST), REASON(INVALID_OFFERS),
                           "The GPU is no longer shared, or too little of it is free");
        return false;
    }
    if (share->kind != gpu->entry.kind)
        take_reservation(c, gpu, *share, info, wanted);
    AUTO_RESOURCES struct resources *rest = make_part(gpu->entry, gpu->rest);
    master_agent_use_remove(use, rest);
    resources_add(c->remaining, rest);
    gpu->rest = 0;
    return true;
}

void master_gpu_keep_rest(struct accepting *c, const Mesos__V1__TaskInfo *info)
{
    struct agent_use *use = map_get(&c->agent->uses, c->framework->id);
    int64_t id = gpu_share_read_label(info->labels).id;
    struct split_gpu *gpu = id != 0 ? find_gpu(use, id) : NULL;
    if (gpu == NULL)
        return; // its first task was refused
    gpu->rest = GPU_WHOLE - gpu->taken;
    AUTO_RESOURCES struct resources *rest = make_part(gpu->entry, gpu->rest);
    resources_subtract(c->remaining, rest);
    master_agent_use_add(use, rest);
}
