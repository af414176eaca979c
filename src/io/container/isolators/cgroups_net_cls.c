// SPDX-License-Identifier: Apache-2.0
//
// Tags a container's outgoing packets with a class id, for the operator's tc or iptables rules. The
// id is 0xAAAABBBB: AAAA is --cgroups_net_cls_primary_handle, and BBBB is the first free one of
// --cgroups_net_cls_secondary_handles. Without the first flag, containers get a cgroup but no id.

#include <errno.h>
#include <stdlib.h>

#include "base/mem.h"
#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"
#include "wire/wire.h"

enum { HANDLES = 0x10000 };

struct net_classes {
    uint32_t primary;     // 0: there are no classes
    uint32_t first, last; // secondary handles
    bool is_taken[HANDLES];
};

// Parses a handle like "0xAAAA"; *ret_end points behind it.
static int read_handle(const char *text, char **ret_end, uint32_t *ret_handle)
{
    unsigned long number = strtoul(text, ret_end, 0);
    if (*ret_end == text || text[0] == '-' || number == 0 || number >= HANDLES)
        return -EINVAL;
    *ret_handle = (uint32_t)number;
    return 0;
}

static int start(struct containerizer *c, struct error *err)
{
    const char *primary = c->options.cgroups_net_cls_primary_handle;
    const char *secondary = c->options.cgroups_net_cls_secondary_handles;
    struct net_classes *classes = c->net_classes = mem_zalloc(sizeof(*classes));
    char *end;
    classes->first = 1;
    classes->last = HANDLES - 1;
    if (primary == NULL)
        return 0;
    if (read_handle(primary, &end, &classes->primary) < 0 || *end != '\0') {
        return error_set(err, -EINVAL,
                         "Flag 'cgroups_net_cls_primary_handle' must be like 0xAAAA, not '%s'",
                         primary);
    }
    if (secondary == NULL)
        return 0;
    if (read_handle(secondary, &end, &classes->first) < 0 || *end != ',' ||
        read_handle(end + 1, &end, &classes->last) < 0 || *end != '\0' ||
        classes->first > classes->last) {
        return error_set(err, -EINVAL,
                         "Flag 'cgroups_net_cls_secondary_handles' must be a range like "
                         "0xAAAA,0xBBBB, not '%s'",
                         secondary);
    }
    return 0;
}

static void stop(struct containerizer *c)
{
    mem_free(c->net_classes);
    c->net_classes = NULL;
}

static bool has_class(const struct container *container)
{
    const struct cgroup *cgroup = container_own_cgroup(container);
    return cgroup != NULL && cgroup_driver_has(cgroup->driver, CGROUP_NET_CLS) &&
           container->owner->net_classes->primary != 0;
}

static int enter(struct container *container, struct buf *, struct error *err)
{
    struct net_classes *classes = container->owner->net_classes;
    if (!has_class(container))
        return 0;
    uint32_t handle = classes->first;
    while (handle <= classes->last && classes->is_taken[handle])
        handle++;
    if (handle > classes->last) {
        return error_set(err, -ENOSPC,
                         "All of --cgroups_net_cls_secondary_handles are in use by containers");
    }
    int code = cgroup_write_number(container->cgroup, CGROUP_NET_CLS, "net_cls.classid",
                                   (int64_t)classes->primary << 16 | handle, err);
    if (code == 0) {
        classes->is_taken[handle] = true;
        container->net_class = classes->primary << 16 | handle;
    }
    return code;
}

static int recover(struct container *container, struct error *)
{
    if (!has_class(container))
        return 0;
    uint64_t id = cgroup_read_number(container->cgroup, CGROUP_NET_CLS, "net_cls.classid", 0);
    container->net_class = (uint32_t)id;
    if (id >> 16 == container->owner->net_classes->primary)
        container->owner->net_classes->is_taken[id & (HANDLES - 1)] = true;
    return 0;
}

static void status(struct container *container, struct arena *arena,
                   Mesos__V1__ContainerStatus *status)
{
    if (container->net_class == 0)
        return;
    if (status->cgroup_info == NULL)
        status->cgroup_info = WIRE_NEW(arena, Mesos__V1__CgroupInfo, mesos__v1__cgroup_info);
    status->cgroup_info->net_cls =
        WIRE_NEW(arena, Mesos__V1__CgroupInfo__NetCls, mesos__v1__cgroup_info__net_cls);
    status->cgroup_info->net_cls->has_classid = true;
    status->cgroup_info->net_cls->classid = container->net_class;
}

static void forget(struct container *container)
{
    struct net_classes *classes = container->owner->net_classes;
    if (container->net_class >> 16 == classes->primary)
        classes->is_taken[container->net_class & (HANDLES - 1)] = false;
    container->net_class = 0;
}

const struct isolator isolator_cgroups_net_cls = {
    .name = "cgroups/net_cls",
    .controllers = CGROUP_BIT(NET_CLS),
    .start = start,
    .stop = stop,
    .enter = enter,
    .status = status,
    .recover = recover,
    .forget = forget,
};
