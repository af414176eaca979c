// SPDX-License-Identifier: Apache-2.0

#include "model/published_port.h"

#include "base/text.h"
#include "wire/shape.h"
#include "wire/wire.h"

void published_mark_local(Mesos__V1__NetworkInfo *network, uint32_t host_port, struct arena *arena)
{
    Mesos__V1__Label *label = WIRE_NEW(arena, Mesos__V1__Label, mesos__v1__label);
    label->key = arena_strdup(arena, PUBLISHED_LABEL_LOCAL);
    label->value = arena_printf(arena, "%u", host_port);
    WIRE_RESERVE(arena, network->labels, labels, 1);
    WIRE_PUSH(network->labels, labels, label);
}

bool published_is_local(const Mesos__V1__NetworkInfo *network, uint32_t host_port)
{
    char number[16];
    text_format(number, sizeof(number), "%u", host_port);
    WIRE_FOREACH (network->labels, labels, one)
        if (strcmp(one->key, PUBLISHED_LABEL_LOCAL) == 0 && text_is_equal(one->value, number))
            return true;
    return false;
}
