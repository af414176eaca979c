// SPDX-License-Identifier: Apache-2.0
//
// Translates the registry of Apache Mesos to the entries of ours (proto/registry.proto).

#pragma once

#include "base/arena.h"
#include "master/master.h"

enum { MASTER_IMPORT_SIZE_MAX = 128 * 1024 * 1024 }; // of the JSON

struct master_import {
    struct arena *arena;   // of all this
    const char *master_id; // of the master that has shown it
    struct master_item *items;
    size_t count;
    size_t agents, unreachable, gone, drains, quotas, weights, machines;
};

// Reads the response to GET /registrar(1)/registry. A core has loaded the entries for a trial, so a
// leader can.
int master_import_read(const char *json, size_t size, struct master_import **ret_import,
                       struct error *err);
struct master_import *master_import_free(struct master_import *import); // NULL is fine
