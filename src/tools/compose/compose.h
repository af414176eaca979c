// SPDX-License-Identifier: Apache-2.0
//
// Reads Compose files into a normalized model, and translates the model into a group of ordinary
// apps. It asks no cluster, and reads files only through `struct compose_disk`. It goes on after a
// mistake, so that one run reports all of them. All results are in the arena.

#pragma once

#include "wire/json_tree.h"

enum compose_file_type { COMPOSE_MISSING, COMPOSE_FILE, COMPOSE_DIRECTORY, COMPOSE_SPECIAL };

struct compose_file {
    enum compose_file_type type; // of a symbolic link's target
    bool is_executable, is_link;
    const char *const *names; // in a directory, sorted
    size_t name_count;
};

struct compose_disk {
    // A missing file is no error.
    int (*stat)(struct arena *arena, const char *path, struct compose_file *ret_file,
                struct error *err);
    // Without `ret_size`, the file must be a text, and is converted to UTF-8 with "\n".
    int (*read)(struct arena *arena, const char *path, size_t size_max, const char **ret_data,
                size_t *ret_size, struct error *err);
};

extern const struct compose_disk compose_local_disk;

// The lists end with NULL, and may be NULL. Paths may be relative to `directory`.
struct compose_input {
    const struct compose_disk *disk;
    const char *directory;        // the current directory, as an absolute path
    const char *path;             // a Compose file, its directory, or "-"
    const char *text;             // of `path`, if that has been read already
    const char *const *overrides; // further Compose files
    const char *const *env_files; // in place of .env
    const char *const *profiles;
    const char *const *services; // only these and what they depend on; NULL: all
    const char *name;            // of the stack; NULL: as the files say
    char *const *environment;
};

enum compose_level {
    COMPOSE_WARNING,
    COMPOSE_REFUSAL, // valid Compose that the cluster cannot run
    COMPOSE_MISTAKE, // invalid Compose
};

struct compose_finding {
    enum compose_level level;
    const char *file;
    unsigned line; // 0: the text has it, or the finding is about the whole file
    const char *text;
    struct compose_finding *next;
};

// A secret that the apps refer to. An upload has a provisional name: its stem and a number.
struct compose_secret {
    const char *name;
    const char *stem; // of an upload: "compose.STACK.FILE."
    const char *data; // to be uploaded; NULL: the owner sets it by `mesos secret set`
    size_t size;
    struct compose_secret *next;
};

struct compose_stack {
    const char *name;        // fit for an app's id
    struct json_tree *model; // as by `docker compose config`; NULL after a mistake
    struct json_tree *group; // {"id": "/NAME", "apps": [{"id": "web", ...}]}; NULL unless accepted
    struct compose_secret *secrets;
    struct json_tree *external_volumes; // a list of the names of volumes that must exist
    // Lists of services, by their names in the files.
    struct json_tree *inactive;       // left out: their profiles are off, or only others were named
    struct json_tree *named;          // those of `compose_input.services`
    struct json_tree *built;          // those of the model that have `build`
    bool rolls_back;                  // a service of the model has `failure_action: rollback`
    struct compose_finding *findings; // by file and line
};

char *compose_make_id(struct arena *arena, const char *name); // "my-db" for "My_DB"
// Whether a text is meant as a Compose file, rather than as definitions of apps.
bool compose_recognizes(const char *path, const char *text);
struct compose_stack *compose_read(struct arena *arena, const struct compose_input *input);
