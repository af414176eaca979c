// SPDX-License-Identifier: Apache-2.0
//
// A package is a folder with package.json (description and options) and group.json (its apps, for
// mesos-marathon). This module checks the options and substitutes them into the group.
// catalogue/README.md describes the format. Errors name the file and the option. Their code is
// -EINVAL, or -ENOENT for an unknown package.

#pragma once

#include "base/arena.h"
#include "base/error.h"
#include "wire/json_tree.h"

enum { PACKAGE_FILE_SIZE_MAX = 1024 * 1024, PACKAGE_GROUP_SIZE_MAX = 8 * 1024 * 1024 };
enum { PACKAGE_FILE_DEPTH_MAX = 2 }; // of files within files

// The labels that identify a package's apps.
#define PACKAGE_LABEL "MESOS_PACKAGE"
#define PACKAGE_GROUP_LABEL "MESOS_PACKAGE_GROUP"
#define PACKAGE_OPTIONS_LABEL "MESOS_PACKAGE_OPTIONS"   // the options that were set, as JSON
#define PACKAGE_REVISION_LABEL "MESOS_PACKAGE_REVISION" // the options with the highest one count
// group.json sets these: the name of an app's framework, and where that stores its state.
#define PACKAGE_FRAMEWORK_LABEL "MESOS_PACKAGE_FRAMEWORK"
#define PACKAGE_FRAMEWORK_STATE_LABEL "MESOS_PACKAGE_FRAMEWORK_STATE"
// And these: the app's tasks may warn; the option that picks the machines on which it leaves data.
#define PACKAGE_WARNS_LABEL "MESOS_PACKAGE_WARNS"
#define PACKAGE_HOSTS_LABEL "MESOS_PACKAGE_HOSTS"

struct package {
    const char *name;
    const char *folder;     // NULL: it has no files
    struct json_tree *json; // package.json, with the options that every package has
};

// Reads the package in the folder `name` of `catalogue`.
int package_read(struct arena *arena, const char *catalogue, const char *name,
                 struct package *ret_package, struct error *err);
// Lists the catalogue as a sorted object of names and titles. A broken package's title is its
// error.
int package_list(struct arena *arena, const char *catalogue, struct json_tree **ret_names,
                 struct error *err);
// Parses the text of a package.json.
int package_parse(struct arena *arena, const char *name, const char *folder, const char *text,
                  struct package *ret_package, struct error *err);

// Returns an option's definition, or NULL.
const struct json_tree *package_option(const struct package *package, const char *name);

// Parses "option=value" according to the option's type, and stores it in the object `given`.
int package_set(struct arena *arena, const struct package *package, const char *assignment,
                struct json_tree *given, struct error *err);
// Gives each unset `random` option an unguessable value.
int package_add_random(struct arena *arena, const struct package *package, struct json_tree *given,
                       struct error *err);
// Returns true if group.json refers to the option.
bool package_uses(struct arena *arena, const struct package *package, const char *name);
// Parses group.json, without substitutions.
int package_read_group(struct arena *arena, const struct package *package,
                       struct json_tree **ret_json, struct error *err);
// Builds the group from `text`, or from group.json if that is NULL. Options take their values from
// `given`, else their defaults.
int package_make_group(struct arena *arena, const struct package *package,
                       const struct json_tree *given, const char *text,
                       struct json_tree **ret_group, struct error *err);
// Expands the notes in the same way. `${address:APP}` is left for the caller.
int package_make_notes(struct arena *arena, const struct package *package,
                       const struct json_tree *given, const char **ret_notes, struct error *err);
// The same for what users must know before the apps start. It may be "".
int package_make_warning(struct arena *arena, const struct package *package,
                         const struct json_tree *given, const char **ret_text, struct error *err);

// ---- checks.json (package_checks.c) ----

// Reads the package's checks, with the options filled in. Without that file they are empty.
int package_make_checks(struct arena *arena, const struct package *package,
                        const struct json_tree *given, struct json_tree **ret_checks,
                        struct error *err);
// Returns a list of {"text", "options"}: what is wrong, and the names of the options that cause it.
// An unsupported version also has "mayWork". `agents` is an object of host names and IP addresses.
struct json_tree *package_find_faults(struct arena *arena, const struct package *package,
                                      const struct json_tree *checks, const struct json_tree *given,
                                      const struct json_tree *agents);
// Returns true if a version such as "1.34.3" lies between the check's "from" and "to".
bool package_supports(const struct json_tree *check, const char *version);
// Returns an option's value: the given one, or else its default.
const struct json_tree *package_value(const struct json_tree *given,
                                      const struct json_tree *option);
