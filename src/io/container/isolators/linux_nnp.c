// SPDX-License-Identifier: Apache-2.0
//
// Sets no_new_privs in every container, so setuid bits and file capabilities have no effect.

#include <sys/prctl.h>

#include "base/mem.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"

static int enter(struct container *, struct buf *order, struct error *)
{
    static const int64_t numbers[] = {PR_SET_NO_NEW_PRIVS, 1};
    order_put_numbers(order, ORDER_PRCTL, numbers, ARRAY_COUNT(numbers));
    return 0;
}

const struct isolator isolator_linux_nnp = {.name = "linux/nnp", .enter = enter};
