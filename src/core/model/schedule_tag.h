// SPDX-License-Identifier: Apache-2.0
//
// A tag is a hash of a maintenance schedule. A client sends the tag of the schedule that it has
// read along with its change, so that the master can detect a concurrent change.

#pragma once

#include "base/arena.h"
#include "proto/maintenance.pb-c.h"
#include "wire/wire.h"

// The tag is the 64-bit FNV-1a hash of the schedule in protobuf, in hexadecimal.
static inline const char *schedule_tag(const Mesos__V1__Maintenance__Schedule *schedule,
                                       struct arena *arena)
{
    const void *data;
    size_t size = wire_pack(&schedule->base, &data);
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (size_t i = 0; i < size; i++)
        hash = (hash ^ ((const uint8_t *)data)[i]) * UINT64_C(0x100000001b3);
    return arena_printf(arena, "%016llx", (unsigned long long)hash);
}
