// SPDX-License-Identifier: Apache-2.0
//
// The cgroups of containers: one interface for versions 1 and 2. The mount table decides at start:
// version 1 if it has every needed controller, else version 2. Nothing here blocks. Removing a
// cgroup is a step that the caller repeats until it is done.
//
// Version 1 (cgroup_v1.c) has a directory <hierarchy>/<root>/<id> in each hierarchy. In version 2
// (cgroup_v2.c), <tree>/<root>/<id> holds the limits and <id>/leaf the processes. A nested
// container's directory is <parent's>/mesos/<name>. If it shares its parent's limits, it has one
// only in the freezer hierarchy (version 1), or one without controllers (version 2).

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "base/map.h"
#include "proto/mesos.pb-c.h"

struct containerizer_options;
struct cgroup_driver;
struct cgroup; // of one container

// Finds the hierarchies and makes the root in each. `wanted` has a CGROUP_BIT for each required
// controller; `takes_all` adds all others that the machine has. The options must outlive the
// driver.
int cgroup_driver_new(const struct containerizer_options *options, uint32_t wanted, bool takes_all,
                      struct cgroup_driver **ret_driver, struct error *err);
// Also removes the root when an agent made it and nothing is left in it.
struct cgroup_driver *cgroup_driver_free(struct cgroup_driver *driver);
// Returns the driver for the running container `id`, of which `pid` is a process. That is `present`
// (which may be NULL), unless an agent with other flags put the container elsewhere. Drivers for
// such places are kept in `formers`. Free them after `present`.
struct cgroup_driver *cgroup_driver_find(struct map *formers, struct cgroup_driver *present,
                                         const struct containerizer_options *options,
                                         const char *id, pid_t pid);
void cgroup_driver_free_formers(struct map *formers);
// Lets other agents use this root; call it after cgroup_driver_list.
void cgroup_driver_share(struct cgroup_driver *driver);
// Adds the ids of the containers under the root as keys to `ret_ids`. If another agent shares the
// root, it adds only those with a sandbox of this agent. Returns the number of other cgroups.
// It skips the keys of `known`.
size_t cgroup_driver_list(const struct cgroup_driver *driver, const struct map *known,
                          struct map *ret_ids);

// Makes the container's directories. -EEXIST: they exist already.
int cgroup_new(struct cgroup_driver *driver, const char *id, const char *sandbox,
               struct cgroup **ret_cgroup, struct error *err);
// Returns an object for an existing cgroup.
struct cgroup *cgroup_adopt(struct cgroup_driver *driver, const char *id);
// The same two for a nested container; `name` is the last part of its id. Without `owns_limits`,
// the limits of `parent` cover both containers together.
int cgroup_new_nested(const struct cgroup *parent, const char *name, bool owns_limits,
                      struct cgroup **ret_cgroup, struct error *err);
struct cgroup *cgroup_adopt_nested(const struct cgroup *parent, const char *name, bool owns_limits);
// False for a container that was launched by an agent without cgroups.
bool cgroup_exists(const struct cgroup *cgroup);
// An agent that died while destroying the container may have left it frozen. Signals do not kill
// frozen processes.
void cgroup_thaw(const struct cgroup *cgroup);
// Moves the container's processes back into the version 1 cgroups that systemd has taken them
// from, and returns whether there were any. With `remakes_cpu` it also makes missing cgroups for
// CPUs; the caller then sets their limits. It makes no others, since the container may never have
// had them, and a new limit on memory could kill it.
bool cgroup_rejoin(const struct cgroup *cgroup, const char *sandbox, bool remakes_cpu);
struct cgroup *cgroup_free(struct cgroup *cgroup); // frees the object, not the directories

// Most programs read only the limits of the cgroup that they are in. With version 2, this copies
// the limits on memory and CPUs from `holder`, whose limits apply, to the leaf of `cgroup`. They
// may be the same. Call it after each change, since the copies are limits too.
int cgroup_show_limits(const struct cgroup *cgroup, const struct cgroup *holder, struct error *err);

// Opens the directory for env_spawn.cgroup_fd. Gives -1 if the child must enter the cgroup itself.
int cgroup_open_directory(const struct cgroup *cgroup, int *ret_fd, struct error *err);
// Lists the files that the child then writes "0" to, while it has only one thread. The paths are
// absolute, and in the arena.
size_t cgroup_enter_paths(const struct cgroup *cgroup, struct arena *arena,
                          const char ***ret_paths);

enum cgroup_step { CGROUP_GONE = 0, CGROUP_AGAIN = 1, CGROUP_MORE = 2 };
// Does one step of killing all processes and removing the directories. CGROUP_AGAIN: call it again
// a little later. CGROUP_MORE: call it again at once. After an error it may be called again too.
int cgroup_take_down(struct cgroup *cgroup, struct error *err);

// Calls `visit` for each process of the container and of its nested containers.
void cgroup_visit_processes(const struct cgroup *cgroup, void (*visit)(void *ctx, pid_t pid),
                            void *ctx);
