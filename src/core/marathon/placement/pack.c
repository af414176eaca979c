// SPDX-License-Identifier: Apache-2.0

#include "marathon/placement/pack.h"

#include "marathon/agents/nodes.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/shared_gpus.h"
#include "model/gpu_share.h"

#define KEPT_CPUS_LABEL "cpus_per_gpu" // of a node; it replaces the next two

enum {
    KEPT_CPUS_MAX = 4, // for each free GPU
    KEPT_PART = 4,     // all GPUs together keep at most a quarter of the node's CPUs
};

// ---- an offer as a bin ----

// Both arrays have BIN_SHARED_MAX items. With a `user`, only the GPUs that she shares count.
static struct bin make_bin(const struct marathon *m, const struct offer *o, const char *user,
                           int16_t *rests, int64_t *ids)
{
    struct bin bin = {.has_gpus = o->has_gpus, .rests = rests};
    const char *agent_id = o->offer->agent_id->value,
               *role = WIRE_GET(o->offer->allocation_info, role);
    for (size_t i = 0; i < ROOM_KINDS; i++)
        bin.free.of[i] = amount_bound(resources_scalar_of(o->left, room_names[i], false));
    bin.free.of[ROOM_GPUS] -= bin.free.of[ROOM_GPUS] % GPU_WHOLE; // a quota may cut a GPU
    if (user != NULL)
        bin.free.of[ROOM_GPUS] = 0;
    const struct node *node = o->has_gpus ? nodes_find(m, agent_id) : NULL;
    bin.is_idle = node != NULL && bin.free.of[ROOM_GPUS] >= node->total.of[ROOM_GPUS];
    const struct shared_gpu *gpu = o->has_gpus ? tenancy_shared_gpus(m, agent_id) : NULL;
    if (gpu == NULL ||
        text_is_equal(node_value_of(o->node, GPU_SHARES_ATTRIBUTE), GPU_SHARES_CLOSED))
        return bin;
    for (; gpu != NULL && bin.shared_count < BIN_SHARED_MAX; gpu = gpu->next) {
        if (gpu->taken >= GPU_WHOLE || (role != NULL && strcmp(role, gpu->role) != 0))
            continue;
        if (user != NULL && !tenancy_user_is_on(m, user, gpu))
            continue;
        ids[bin.shared_count] = gpu->id;
        rests[bin.shared_count++] = (int16_t)(GPU_WHOLE - gpu->taken);
    }
    return bin;
}

static void measure(const struct marathon *m, struct offer *o)
{
    int16_t rests[BIN_SHARED_MAX];
    int64_t ids[BIN_SHARED_MAX];
    o->bin = make_bin(m, o, NULL, rests, ids);
    size_t size = o->bin.shared_count * sizeof(*rests);
    o->bin.rests = size > 0 ? arena_dup(o->arena, rests, size) : NULL;
    o->is_measured = true;
}

int64_t pack_count_gpus(const struct marathon *m, struct offer *o)
{
    measure(m, o);
    return o->bin.free.of[ROOM_GPUS] + bin_largest_rest(&o->bin);
}

bool pack_may_fit(const struct placing *p, struct offer *o)
{
    if (!o->is_measured)
        measure(p->marathon, o);
    return bin_holds(&o->bin, &p->size);
}

// ---- shares ----

bool pack_may_add_gpu(const struct placing *p)
{
    const struct marathon *m = p->marathon;
    const char *user = p->version->spec.user;
    if (user == NULL || instance_is_scavenger(&(struct instance){.app = p->app}))
        return true;
    // Limits are whole numbers, so only claimed shares, which have no GPU yet, leave a fraction.
    return m->fleet->listener->find_allowance(m, user).of[ROOM_GPUS] > 0;
}

// The agent may have a second offer in this round, so the offer's own bin may be outdated.
int64_t pack_choose_gpu(const struct placing *p, const struct offer *o)
{
    int16_t rests[BIN_SHARED_MAX];
    int64_t ids[BIN_SHARED_MAX];
    const char *user = pack_may_add_gpu(p) ? NULL : p->version->spec.user;
    const struct bin bin = make_bin(p->marathon, o, user, rests, ids);
    int gpu = packer_choose_gpu(offers_packer(p->marathon), &bin);
    return gpu >= 0 ? ids[gpu] : 0;
}

void pack_label_task(const struct instance *i, Mesos__V1__TaskInfo *task, struct arena *arena)
{
    const struct shared_gpu *gpu = tenancy_shared_gpus(i->marathon, i->agent_id);
    while (gpu != NULL && gpu->id != i->shared_gpu)
        gpu = gpu->next;
    Mesos__V1__Labels *labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    WIRE_RESERVE(arena, labels, labels, WIRE_GET(task->labels, n_labels) + 1);
    WIRE_FOREACH (task->labels, labels, one)
        if (strcmp(one->key, GPU_SHARE_LABEL) != 0) // a user must not choose another job's GPU
            WIRE_PUSH(labels, labels, one);
    task_add_label(
        labels, GPU_SHARE_LABEL,
        arena_printf(arena, "%lld%s", (long long)i->shared_gpu, gpu == NULL ? GPU_SHARE_FIRST : ""),
        arena);
    task->labels = labels;
}

// ---- room for GPU jobs ----

// Returns whole CPUs for each GPU.
static int64_t count_kept_cpus(const struct node *node, const struct amounts *most)
{
    const char *label = node_value_of(node, KEPT_CPUS_LABEL);
    int64_t each = most->of[ROOM_CPUS] / most->of[ROOM_GPUS];
    uint64_t given;
    if (label != NULL && text_parse_u64(label, &given, NULL) == 0)
        return given < (uint64_t)each ? (int64_t)given : each;
    return each / KEPT_PART < KEPT_CPUS_MAX ? each / KEPT_PART : KEPT_CPUS_MAX;
}

// The need is never more than the empty node has, or a large task could not start at all.
struct amounts pack_find_need(const struct node *node, const struct amounts *most,
                              int64_t free_gpus, const struct amounts *size)
{
    struct amounts kept = {0};
    if (size->of[ROOM_GPUS] > 0 || free_gpus < GPU_WHOLE || free_gpus > most->of[ROOM_GPUS] ||
        most->of[ROOM_CPUS] == 0)
        return *size;
    kept.of[ROOM_CPUS] = count_kept_cpus(node, most) * (free_gpus / GPU_WHOLE) * 1000;
    kept.of[ROOM_MEM] = (int64_t)((double)most->of[ROOM_MEM] * (double)kept.of[ROOM_CPUS] /
                                  (double)most->of[ROOM_CPUS]);
    for (size_t i = 0; i < ROOM_KINDS; i++)
        if (size->of[i] + kept.of[i] > most->of[i])
            return *size;
    return amounts_sum(*size, kept);
}
