// SPDX-License-Identifier: Apache-2.0
//
// A system of the catalogue: a folder with package.json (what it is, its options) and group.json
// (its apps, as mesos-marathon takes them). Here the two become one group: options are read,
// checked and written into it. catalogue/README.md has the form. Errors name file and option; their
// code is -EINVAL, or -ENOENT where there is no such package.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "wire/json_tree.h"

enum { PACKAGE_FILE_SIZE_MAX = 1024 * 1024, PACKAGE_GROUP_SIZE_MAX = 8 * 1024 * 1024 };

// Labels by which the apps of a package are known.
#define PACKAGE_LABEL "MESOS_PACKAGE"
#define PACKAGE_GROUP_LABEL "MESOS_PACKAGE_GROUP"
#define PACKAGE_OPTIONS_LABEL "MESOS_PACKAGE_OPTIONS" // what was set, as JSON

struct package {
    const char *name;
    const char *folder;     // NULL: it has no files
    struct json_tree *json; // package.json, with the options that every package has
};

// Of the folder `name` in `catalogue`.
int package_read(struct arena *arena, const char *catalogue, const char *name,
                 struct package *ret_package, struct error *err);
// Names and titles of all in the catalogue, as an object, in order. Of one that is broken the title
// says why.
int package_list(struct arena *arena, const char *catalogue, struct json_tree **ret_names,
                 struct error *err);
// package.json from a text.
int package_parse(struct arena *arena, const char *name, const char *folder, const char *text,
                  struct package *ret_package, struct error *err);

// An option's row; NULL: there is none.
const struct json_tree *package_option(const struct package *package, const char *name);

// Reads "option=value" by the option's type into `given`, an object with a member for each option
// that somebody set.
int package_set(struct arena *arena, const struct package *package, const char *assignment,
                struct json_tree *given, struct error *err);
// Gives each option that is `random`, and that nobody set, a value that nobody can guess.
int package_add_random(struct arena *arena, const struct package *package, struct json_tree *given,
                       struct error *err);
// Whether group.json has the option in it.
bool package_uses(struct arena *arena, const struct package *package, const char *name);
// The group of group.json, or of `text`, with the options' values in it: those of `given`, then the
// defaults.
int package_make_group(struct arena *arena, const struct package *package,
                       const struct json_tree *given, const char *text,
                       struct json_tree **ret_group, struct error *err);
// The notes, likewise. `${address:APP}` in them is left for who knows where apps run.
int package_make_notes(struct arena *arena, const struct package *package,
                       const struct json_tree *given, const char **ret_notes, struct error *err);

// The name in the object that is most like `word`; NULL: none is.
const char *package_find_like(const struct json_tree *names, const char *word);
