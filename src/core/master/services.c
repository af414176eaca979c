// SPDX-License-Identifier: Apache-2.0

#include "master/services.h"

#include <string.h>

#include "base/text.h"
#include "master/internal.h"
#include "model/framework.h"

bool master_is_operators_framework(const struct framework *f)
{
    const struct acls *acls = f->master->options.acls;
    if (!acls_has_roster(acls))
        return true;
    if (strchr(f->id, '.') != NULL)
        return false; // the id ends in the account of a member
    enum rank rank = acls_find_standing(acls, f->info->principal).rank;
    return rank == RANK_ADMIN || rank == RANK_UNLISTED;
}

bool master_is_service(const struct framework *f)
{
    return framework_is_service(f->info) && master_is_operators_framework(f);
}

bool master_may_order_upload(const struct framework *f, const Mesos__V1__TaskInfo *task)
{
    if (!master_is_operators_framework(f))
        return false;
    if (acls_find_standing(f->master->options.acls, f->info->principal).rank == RANK_ADMIN ||
        master_vouches_for_framework(f))
        return true;
    // The ACLs may confine a login of a credentials file to its own account.
    const char *user = task->command != NULL ? task->command->user : NULL;
    return !text_is_equal(f->info->principal, user != NULL ? user : f->info->user);
}

bool master_counts_as_service(const struct framework *f)
{
    if (!framework_is_service(f->info) && strcmp(f->info->name, "marathon") != 0)
        return false;
    return master_is_operators_framework(f);
}

bool master_vouches_for_framework(const struct framework *f)
{
    return acls_allow_all(f->master->options.acls, f->info->principal, ACTION_RUN_TASK);
}
