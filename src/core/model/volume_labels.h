// SPDX-License-Identifier: Apache-2.0
//
// The labels by which a persistent volume's reservation tells the agent what the volume is.

#pragma once

#include <stdbool.h>
#include <string.h>

#include "proto/mesos.pb-c.h"

#define VOLUME_LABEL_NAME "meseta_volume" // only a named volume has it
#define VOLUME_LABEL_USER "meseta_user"   // the owner; "-": only admins
#define VOLUME_LABEL_COPY "meseta_copy"   // the volume is the target of a move

// The label's value in a resource of the new form, or NULL. `volume` may be NULL.
static inline const char *volume_find_label(const Mesos__V1__Resource *volume, const char *key)
{
    for (size_t i = volume != NULL ? volume->n_reservations : 0; i-- > 0;) {
        const Mesos__V1__Labels *labels = volume->reservations[i]->labels;
        for (size_t k = 0; labels != NULL && k < labels->n_labels; k++)
            if (strcmp(labels->labels[k]->key, key) == 0)
                return labels->labels[k]->value != NULL ? labels->labels[k]->value : "";
    }
    return NULL;
}

// The Unix user who owns the volume, or NULL.
static inline const char *volume_find_owner(const Mesos__V1__Resource *volume)
{
    const char *user = volume_find_label(volume, VOLUME_LABEL_USER);
    return user != NULL && user[0] != '\0' && strcmp(user, "-") != 0 ? user : NULL;
}

// The persistence id that a container's volume of the type NAMED_VOLUME has, or else NULL.
static inline const char *volume_find_named_id(const Mesos__V1__Volume *volume)
{
    const Mesos__V1__Volume__Source *source = volume->source;
    bool is_named = source != NULL && source->named_volume != NULL &&
                    source->type == MESOS__V1__VOLUME__SOURCE__TYPE__NAMED_VOLUME;
    return is_named ? source->named_volume->persistence_id : NULL;
}
