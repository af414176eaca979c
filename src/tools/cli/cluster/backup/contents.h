// SPDX-License-Identifier: Apache-2.0
//
// What a backup of a whole cluster holds, after all checks. It is a file of `mesos cluster backup`,
// or a directory with what earlier releases have saved by three commands.

#pragma once

#include "cli/cluster/backup/archive.h"
#include "replica/backup.h"

enum { CONTENTS_FORMAT = 1 };

struct contents {
    struct archive archive; // without parts for a directory
    struct backup registry, service;
    bool has_service;
    struct access *access;         // the registry's members and settings
    struct roster *roster;         // of the saved master; it may be newer than the registry
    const char *key, *certificate; // of the saved master
    const char *master;            // its name
};

// The records are in the arena. Free the contents also after an error, whose text begins with "it".
int contents_read(const char *path, struct arena *arena, struct contents *c, struct error *err);
// The same for an open file, which it takes over.
int contents_read_file(int fd, struct arena *arena, struct contents *c, struct error *err);
void contents_free(struct contents *c);
#define AUTO_CONTENTS __attribute__((cleanup(contents_free)))
#define CONTENTS_INIT ((struct contents){.archive.fd = -1})
