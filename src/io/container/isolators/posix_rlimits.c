// SPDX-License-Identifier: Apache-2.0
//
// Sets the rlimits of ContainerInfo.rlimit_info.

#include <errno.h>
#include <sys/resource.h>

#include "base/mem.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"

#define LIMIT(name) [MESOS__V1__RLIMIT_INFO__RLIMIT__TYPE__RLMT_##name] = RLIMIT_##name + 1

// With a NULL `order`, this only validates.
static int put_limit(const Mesos__V1__RLimitInfo__RLimit *limit, struct buf *order,
                     struct error *err)
{
    static const int resources[] = {
        LIMIT(AS),       LIMIT(CORE),   LIMIT(CPU),     LIMIT(DATA),
        LIMIT(FSIZE),    LIMIT(LOCKS),  LIMIT(MEMLOCK), LIMIT(NICE),
        LIMIT(MSGQUEUE), LIMIT(NOFILE), LIMIT(NPROC),   LIMIT(RSS),
        LIMIT(RTTIME),   LIMIT(RTPRIO), LIMIT(STACK),   LIMIT(SIGPENDING),
    };
    if (!limit->has_type || (size_t)limit->type >= ARRAY_COUNT(resources) ||
        resources[limit->type] == 0) {
        return error_set(err, -EINVAL, "Unknown rlimit type");
    }
    if (limit->has_soft != limit->has_hard) {
        return error_set(err, -EINVAL,
                         "Expecting both or neither of an rlimit's 'soft' and 'hard' to be set");
    }
    if (limit->has_soft && limit->soft > limit->hard)
        return error_set(err, -EINVAL, "An rlimit's 'soft' is above its 'hard'");
    int64_t numbers[] = {
        resources[limit->type] - 1,
        (int64_t)(limit->has_soft ? limit->soft : RLIM_INFINITY),
        (int64_t)(limit->has_hard ? limit->hard : RLIM_INFINITY),
    };
    if (order != NULL)
        order_put_numbers(order, ORDER_RLIMIT, numbers, ARRAY_COUNT(numbers));
    return 0;
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    const Mesos__V1__ContainerInfo *container_info = container->spec->info;
    const Mesos__V1__RLimitInfo *info = container_info != NULL ? container_info->rlimit_info : NULL;
    int code = 0;
    for (size_t i = 0; code == 0 && info != NULL && i < info->n_rlimits; i++)
        code = put_limit(info->rlimits[i], order, err);
    return code;
}

static int check(struct container *container, struct error *err)
{
    return enter(container, NULL, err);
}

const struct isolator isolator_posix_rlimits = {
    .name = "posix/rlimits",
    .is_given = true,
    .check = check,
    .enter = enter,
};
