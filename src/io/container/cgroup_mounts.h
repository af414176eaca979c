// SPDX-License-Identifier: Apache-2.0
//
// Private to cgroup*.c: which hierarchies are mounted, and which cgroup version to use.

#pragma once

#include "container/cgroup_driver.h"

struct cgroup_mounts {
    char *v1[CGROUP_CONTROLLER_COUNT]; // mount points; NULL: not mounted
    char *systemd; // the version 1 hierarchy without controllers in which systemd has its units
    char *v2;
    // The tree extends outside this process's cgroup namespace, and nsdelegate forbids moving
    // there.
    bool v2_is_closed;
    bool v2_has[CGROUP_CONTROLLER_COUNT];
};

// Decodes the \ooo escapes for space, tab, newline and backslash, in place.
void mountinfo_unescape(char *text);
// Reads /proc/self/mountinfo. Of several mounts, the one under `preferred` wins.
int cgroup_mounts_find(struct cgroup_mounts *mounts, const char *preferred, struct error *err);
// The same, from a text.
void cgroup_mounts_parse(struct cgroup_mounts *mounts, char *mountinfo, const char *preferred);
void cgroup_mounts_free(struct cgroup_mounts *mounts);

// For an agent without root: leaves only version 2, and the controllers that it may use in the
// cgroup `delegated`. Fails if one of `wanted` is not among them.
int cgroup_mounts_narrow(struct cgroup_mounts *mounts, const char *delegated, uint32_t wanted,
                         struct error *err);
// Adds every available controller of the version that will be used to driver->wanted.
void cgroup_mounts_take_all(const struct cgroup_mounts *mounts, struct cgroup_driver *driver);
bool cgroup_mounts_needs(const struct cgroup_driver *driver, int controller);
// Returns the version to use, 1 or 2, or an error that says what is missing.
int cgroup_mounts_choose(const struct cgroup_mounts *mounts, const struct cgroup_driver *driver,
                         struct error *err);
