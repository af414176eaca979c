// SPDX-License-Identifier: Apache-2.0
//
// Sets the bounding and effective capabilities from LinuxInfo. The defaults are
// --bounding_capabilities and --effective_capabilities, which need linux/capabilities in
// --isolation. Without any of these, a container has the capabilities of its user.

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "container/isolators/isolator.h"
#include "container/oci/oci.h"
#include "container/order_write.h"
#include "wire/wire.h"

#define CAPABILITY_FIRST MESOS__V1__CAPABILITY_INFO__CAPABILITY__CHOWN // capability 0 in Linux

static int read_set(const Mesos__V1__CapabilityInfo *info, struct capability_set *ret_set,
                    struct error *err)
{
    struct capability_set set = {.is_given = true};
    for (size_t i = 0; i < info->n_capabilities; i++) {
        int number = (int)info->capabilities[i] - (int)CAPABILITY_FIRST;
        if (number < 0 || number >= 64)
            return error_set(err, -EINVAL, "Unknown capability");
        set.bits |= UINT64_C(1) << number;
    }
    *ret_set = set;
    return 0;
}

static int read_flag(const char *name, const char *text, struct capability_set *ret_set,
                     struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    if (text == NULL)
        return 0;
    int code = wire_json_decode(&mesos__v1__capability_info__descriptor, arena, text, strlen(text),
                                &message, err);
    if (code == 0)
        code = read_set((const void *)message, ret_set, err);
    return code < 0 ? error_wrap(err, code, "Flag '%s'", name) : 0;
}

static int start(struct containerizer *c, struct error *err)
{
    const struct containerizer_options *options = &c->options;
    if (options->effective_capabilities == NULL && options->bounding_capabilities == NULL)
        return 0;
    int code =
        read_flag("effective_capabilities", options->effective_capabilities, &c->effective, err);
    if (code == 0)
        code =
            read_flag("bounding_capabilities", options->bounding_capabilities, &c->bounding, err);
    if (code < 0)
        return code;
    return c->bounding.is_given && (c->effective.bits & ~c->bounding.bits) != 0
               ? error_set(err, -EINVAL,
                           "Flag 'effective_capabilities' has some that 'bounding_capabilities' "
                           "does not allow")
               : 0;
}

// Follows Mesos' rules: without a bounding set, the effective set is also the bound.
static int choose(const struct container *container, struct capability_set *ret_effective,
                  struct capability_set *ret_bounding, struct error *err)
{
    const struct containerizer *owner = container->owner;
    const Mesos__V1__ContainerInfo *container_info = container->spec->info;
    const Mesos__V1__LinuxInfo *info = container_info != NULL ? container_info->linux_info : NULL;
    struct capability_set effective = owner->effective, bounding = {.is_given = false};
    int code = 0;
    if (info != NULL && info->effective_capabilities != NULL && info->capability_info != NULL) {
        return error_set(err, -EINVAL,
                         "Only one of 'capability_info' or 'effective_capabilities' is allowed");
    }
    if (info != NULL && info->effective_capabilities != NULL)
        code = read_set(info->effective_capabilities, &effective, err);
    else if (info != NULL && info->capability_info != NULL)
        code = read_set(info->capability_info, &effective, err);
    if (code == 0 && info != NULL && info->bounding_capabilities != NULL)
        code = read_set(info->bounding_capabilities, &bounding, err);
    if (code < 0)
        return code;
    if (bounding.is_given && owner->bounding.is_given &&
        (bounding.bits & ~owner->bounding.bits) != 0) {
        return error_set(err, -EINVAL,
                         "Requested bounding capabilities are not all within those that this agent "
                         "allows");
    }
    if (!bounding.is_given)
        bounding = owner->bounding.is_given ? owner->bounding : effective;
    if (effective.is_given && (effective.bits & ~bounding.bits) != 0) {
        return error_set(err, -EINVAL,
                         "Requested capabilities are not all within the bounding capabilities");
    }
    if (bounding.is_given && geteuid() != 0)
        return error_set(err, -EPERM, "Only an agent of root can set capabilities");
    *ret_effective = effective;
    *ret_bounding = bounding;
    return 0;
}

uint64_t container_capabilities(const struct container *container)
{
    struct capability_set effective, bounding;
    if (choose(container, &effective, &bounding, NULL) != 0)
        return 0;
    if (container->is_oci) {
        const Mesos__V1__ContainerInfo *info = container->spec->info;
        const Mesos__V1__LinuxInfo *own = info != NULL ? info->linux_info : NULL;
        if (own != NULL && own->bounding_capabilities != NULL)
            return bounding.bits;
        return (OCI_CAPABILITIES | effective.bits) &
               (bounding.is_given ? bounding.bits : UINT64_MAX);
    }
    bool is_root = container->user != NULL ? container->user->uid == 0 : geteuid() == 0;
    return effective.is_given  ? effective.bits
           : !is_root          ? 0
           : bounding.is_given ? bounding.bits
                               : UINT64_MAX;
}

static int check(struct container *container, struct error *err)
{
    struct capability_set effective, bounding;
    return choose(container, &effective, &bounding, err);
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    struct capability_set effective, bounding;
    int code = choose(container, &effective, &bounding, err);
    if (code != 0)
        return code;
    if (bounding.is_given)
        order_put_number(order, ORDER_BOUNDING, (int64_t)bounding.bits);
    if (effective.is_given)
        order_put_number(order, ORDER_EFFECTIVE, (int64_t)effective.bits);
    return 0;
}

const struct isolator isolator_linux_capabilities = {
    .name = "linux/capabilities",
    .is_given = true,
    .start = start,
    .check = check,
    .enter = enter,
};
