// SPDX-License-Identifier: Apache-2.0
//
// What the files of this directory share.

#pragma once

#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "compose/compose.h"
#include "document/document_parts.h"

#define DIGITS "0123456789"
#define SMALL_LETTERS "abcdefghijklmnopqrstuvwxyz"
#define LETTERS SMALL_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum {
    MIB = 1024 * 1024,
    ENTRIES_MAX = 2000, // of a list or map
    NESTING_MAX = 20,   // of variables, `extends` and `include`
};

struct compose {
    struct arena *arena;
    const struct compose_input *input;
    struct compose_stack *stack;
    struct json_tree *model;
    // All services whose profiles are on. The model has only the named ones, but an app must be the
    // same whichever are named.
    struct json_tree *enabled;
    const char *directory; // of the first Compose file
    const char *base;      // for the relative paths of the file that is being read
    struct map variables;  // name -> value
    struct map spellings;  // the absolute path of a bind mount -> the path from `directory` or "~"
    struct map binds;      // path -> struct bind of app_mounts.c
    enum compose_level worst;
    size_t finding_count;
    size_t arena_size_max;
    bool is_exhausted;
};

// ---- nodes.c ----
// Every value of the model knows its file and line. A new value gets those of `at`.

struct json_tree *compose_new(struct compose *c, const struct json_tree *at,
                              enum json_tree_type type, const char *text);
struct json_tree *compose_place(struct compose *c, const char *file, unsigned line);
struct json_tree *compose_copy(struct compose *c, const struct json_tree *value);
void compose_set(struct json_tree *object, const char *key, struct json_tree *value);
void compose_set_text(struct compose *c, struct json_tree *object, const char *key,
                      const char *text);
void compose_set_true(struct compose *c, struct json_tree *object, const char *key);
void compose_add_text(struct compose *c, struct json_tree *list, const char *text);
// Returns a member, which is added if it is missing or null.
struct json_tree *compose_member(struct compose *c, struct json_tree *object, const char *key,
                                 enum json_tree_type type);
// Takes a path such as "deploy.replicas". Returns NULL if there is no such value.
struct json_tree *compose_find(const struct json_tree *object, const char *path);
// Removes the first item or member, and returns it, or NULL.
struct json_tree *compose_shift(struct json_tree *parent);

void compose_report(struct compose *c, enum compose_level level, const struct json_tree *at,
                    const char *format, ...) __attribute__((format(printf, 4, 5)));
#define WARN(c, ...) compose_report(c, COMPOSE_WARNING, __VA_ARGS__)
#define REFUSE(c, ...) compose_report(c, COMPOSE_REFUSAL, __VA_ARGS__)
#define MISTAKE(c, ...) compose_report(c, COMPOSE_MISTAKE, __VA_ARGS__)
// Whatever can multiply its input asks this first. It reports the mistake.
bool compose_is_exhausted(struct compose *c, const struct json_tree *at);

// ---- values.c ----

char *compose_clean_path(struct arena *arena, const char *base, const char *path);
char *compose_local_path(struct compose *c, const char *path); // from `c->base` or "~"
// Returns the rest of `path`, which is "" for the directory itself, or NULL for a path outside.
const char *compose_path_within(const char *path, const char *directory);
bool compose_parse_duration(const char *text, int64_t *ret_ns);
const char *compose_format_duration(struct arena *arena, int64_t ns);
bool compose_parse_bytes(const char *text, int64_t *ret_bytes);
bool compose_parse_integer(const char *text, int64_t *ret_value); // also 0x1f, 010 and 1_000
// Returns what Docker makes of a word without quotes, where it wants a text: "1.1" for 1.10.
const char *compose_respell(struct arena *arena, const char *word);

// ---- variables.c ----

// Replaces the variables in all values of a tree.
void compose_interpolate(struct compose *c, struct json_tree *value);
// Adds the variables of an env file to the object `into`. The file may refer to its members, and
// to those of `own`, which win. Returns false if the file does not exist.
bool compose_read_env_file(struct compose *c, const char *path, bool is_raw,
                           const struct json_tree *own, struct json_tree *into);
// Gives a service's variables without a value that of the environment or of .env.
void compose_inherit_values(struct compose *c, const struct json_tree *service);

// ---- model.c ----

// Selects the services, reads each `env_file`, adds what is implied, and checks all references.
void compose_resolve(struct compose *c);

// ---- apps.c ----

struct json_tree *compose_translate(struct compose *c); // returns the group
