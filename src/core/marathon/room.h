// SPDX-License-Identifier: Apache-2.0
//
// What the master tells of guarantees and of room, read from its answers: to `GET /roles` first,
// then, while a guarantee is not met, to `GET /metrics/snapshot` and the operator call GET_AGENTS.
// All of these Mesos has, too. For yield.c, which decides what comes of it.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/error.h"
#include "base/map.h"

enum room_kind { ROOM_CPUS, ROOM_MEM, ROOM_DISK, ROOM_GPUS, ROOM_KINDS };
struct amounts {
    int64_t of[ROOM_KINDS]; // thousandths
};

// One with a guarantee. Those beneath it count as it.
struct room_role {
    const char *name;
    struct amounts guarantee, held;
    bool is_asking; // a framework wants offers in it
};

struct room_share {
    const char *role;
    struct amounts amounts;
};

// One that takes tasks. Of what is reserved nothing counts.
struct room_agent {
    const char *id;
    struct amounts free; // or offered
    struct amounts most; // that could be free: yield.c's
    size_t share_count;
    struct room_share *shares; // what is in use
};

struct room {
    struct arena *arena;
    size_t role_count;
    struct room_role *roles;
    size_t agent_count;
    struct room_agent *agents;
};

struct room *room_new(void);
struct room *room_free(struct room *room); // NULL is fine; returns NULL

// Each after the one before. -EINVAL: it is no such answer.
int room_read_roles(struct room *room, const char *text, struct error *err);
// `own_id` is the framework that asks in all its roles as soon as it needs anything: it does not
// count. "": none.
int room_read_metrics(struct room *room, const char *text, const char *own_id, struct error *err);
int room_read_agents(struct room *room, const char *text, size_t size, struct error *err);

// Somebody asks in that role.
void room_note_asking(struct room *room, const char *role);
// Whether a guarantee is not met; with `is_asking`, one that somebody asks for.
bool room_is_owed(const struct room *room, bool is_asking);
// What it lacks.
struct amounts room_lack(const struct room_role *role);
// Whether it is that role, or lies beneath it.
bool room_is_in(const char *role, const char *parent);
