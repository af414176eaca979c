// SPDX-License-Identifier: Apache-2.0
//
// What an agent tells a framework about the image of a command task with ContainerInfo.oci.
//
// While the image is pulled, the agent sends TASK_STAGING with the progress as its message. These
// updates have no uuid, so they may be lost. They and all later updates have the labels below, as
// soon as the agent knows their values. A master repeats the labels in a reconciliation.
// An update with the digest has all labels, unless it is TASK_STAGING and has a message.

#pragma once

#include <stdbool.h>
#include <string.h>

#include "base/ascii.h"
#include "proto/mesos.pb-c.h"

#define IMAGE_DIGEST_LABEL "meseta_image_digest"      // NAME@DIGEST names exactly this image
#define IMAGE_CHECK_LABEL "meseta_image_health_check" // the executor runs the image's HEALTHCHECK
#define IMAGE_VOLUMES_LABEL "meseta_image_volumes"    // the path of each VOLUME, one in a line
// With this variable and value, the executor leaves the image's HEALTHCHECK out.
#define IMAGE_CHECK_VARIABLE "MESOS_IMAGE_HEALTHCHECK"
#define IMAGE_CHECK_NONE "none"
// With this variable, an image that is not `cached` may come from the node's store if its registry
// does not answer. The value is the digest to take; any other value takes the node's copy of the
// tag.
#define IMAGE_FALLBACK_VARIABLE "MESOS_IMAGE_FALLBACK"

enum { IMAGE_DIGEST_SIZE = sizeof("sha256:") + 64, IMAGE_VOLUMES_SIZE_MAX = 2048 };

// From the containerizer to the agent.
struct image_report {
    const char *digest;    // NULL: not known yet
    const char *progress;  // "" when the pull has just ended; NULL: there was no pull
    bool has_health_check; // only known at the end
    const char *volumes;   // likewise, for IMAGE_VOLUMES_LABEL; NULL: none
};

static inline bool image_is_digest(const char *text)
{
    return text != NULL && strncmp(text, "sha256:", 7) == 0 && ascii_is_hex(text + 7, 64);
}

// Returns the label's value, or NULL.
static inline const char *image_report_label(const Mesos__V1__TaskStatus *status, const char *key)
{
    for (size_t i = 0; status->labels != NULL && i < status->labels->n_labels; i++)
        if (strcmp(status->labels->labels[i]->key, key) == 0)
            return status->labels->labels[i]->value;
    return NULL;
}

// Whether the executor runs the HEALTHCHECK of this task's image, if that has one.
static inline bool image_check_is_wanted(const Mesos__V1__TaskInfo *task)
{
    const Mesos__V1__OciInfo *oci = task->container != NULL ? task->container->oci : NULL;
    const Mesos__V1__Environment *all = task->command != NULL ? task->command->environment : NULL;
    for (size_t i = 0; all != NULL && i < all->n_variables; i++) {
        const Mesos__V1__Environment__Variable *one = all->variables[i];
        if (strcmp(one->name, IMAGE_CHECK_VARIABLE) == 0 && one->value != NULL &&
            strcmp(one->value, IMAGE_CHECK_NONE) == 0)
            return false;
    }
    return task->health_check == NULL && (oci == NULL || !oci->as_owner);
}
