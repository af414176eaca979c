// SPDX-License-Identifier: Apache-2.0
//
// The formats of stored states. The registry, the service's store and an agent's checkpoints each
// have a number, which one record holds. A core reads only its newest format, and its migrations.c
// brings the records of every earlier one there. store/migrate.h runs the migrations.
//
// A migration is a function of the records alone, and may run on any thread. It leaves a record
// that it cannot read as it is, so that the core names the damage.

#pragma once

#include <protobuf-c/protobuf-c.h>

#include "base/arena.h"
#include "base/map.h"

// A state without a number has the first format. The others are the newest ones.
enum { FORMAT_FIRST = 1, REGISTRY_FORMAT = 2, SERVICE_FORMAT = 3, AGENT_FORMAT = 2 };

// The key of the record with the number. By its key, a backup's kind is told.
#define REGISTRY_FORMAT_KEY "schema"
#define FORMAT_KEY "format"

struct record_value {
    const void *bytes; // NULL: the record is deleted, or damaged
    size_t size;
};

// A state while it is migrated. Both maps: key -> struct record_value.
struct migrating {
    struct arena *arena; // for the new values
    struct map records;
    struct map changes;
};

struct format {
    const char *key;
    unsigned newest;
    // In order. The first one makes format FORMAT_FIRST + 1, and each further one the next.
    void (*const *migrations)(struct migrating *state);
};

// Sets a record, or deletes it if `bytes` is NULL. They are not copied. A loop over the records
// may change and delete any of them, but must add none.
void migrating_put(struct migrating *state, const char *key, const void *bytes, size_t size);
void migrating_put_message(struct migrating *state, const char *key,
                           const ProtobufCMessage *message);
// Decodes a record into the arena. NULL: it is absent, or cannot be read.
void *migrating_get_message(struct migrating *state, const char *key,
                            const ProtobufCMessageDescriptor *descriptor);
