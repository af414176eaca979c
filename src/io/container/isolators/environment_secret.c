// SPDX-License-Identifier: Apache-2.0
//
// Variables of type SECRET. They join the container's others once they are known (secrets.c).

#include "container/isolators/isolator.h"
#include "container/secrets.h"

const struct isolator isolator_environment_secret = {
    .name = "environment_secret",
    .is_given = true,
    .check = container_list_secrets,
};
