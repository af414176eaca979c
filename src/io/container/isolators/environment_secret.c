// SPDX-License-Identifier: Apache-2.0
//
// Variables of type SECRET. secrets.c adds them to the environment once they are resolved.

#include "container/isolators/isolator.h"
#include "container/secrets.h"

const struct isolator isolator_environment_secret = {
    .name = "environment_secret",
    .is_given = true,
    .check = container_list_secrets,
};
