// SPDX-License-Identifier: Apache-2.0
//
// Control groups of containers, version 1 and version 2 behind one interface. Which of them serves
// is found at start from the mount table: version 1 when every controller that is needed is mounted
// there, else the unified tree. Nothing here blocks or waits: taking a container down is a step
// that is repeated until it says done.
//
// Version 1 (cgroup_v1.c): one directory <hierarchy>/<root>/<id> in the hierarchies of freezer,
// cpu, cpuacct, memory and others, where several may share one. Version 2 (cgroup_v2.c):
// <tree>/<root>/<id> holds the limits and <id>/leaf the processes. A nested container's directory
// is <parent's>/mesos/<name>, everywhere when it has limits of its own; else only where processes
// are told apart: in the freezer's hierarchy, and in version 2 without controllers.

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
struct cgroup; // a container's

// Finds the hierarchies and makes the root in each, to limit and measure what is wanted: bits of
// controllers (CGROUP_BIT), and with `takes_all` what else this machine has of them. Texts say what
// is not mounted. The options must stay.
int cgroup_driver_new(const struct containerizer_options *options, uint32_t wanted, bool takes_all,
                      struct cgroup_driver **ret_driver, struct error *err);
// Also removes the root when an agent made it and nothing is left in it.
struct cgroup_driver *cgroup_driver_free(struct cgroup_driver *driver);
// Lets other agents use this root; call it after cgroup_driver_list.
void cgroup_driver_share(struct cgroup_driver *driver);
// Ids of all containers under the root, or, while another agent uses it, of those whose sandboxes
// are this agent's; keys of `ret_ids`, values are not NULL. Returns how many
// cgroups are there that no agent made.
size_t cgroup_driver_list(const struct cgroup_driver *driver, struct map *ret_ids);

// Makes the container's directories. -EEXIST when they are there.
int cgroup_new(struct cgroup_driver *driver, const char *id, const char *sandbox,
               struct cgroup **ret_cgroup, struct error *err);
// For one that is there already, to take it down.
struct cgroup *cgroup_adopt(struct cgroup_driver *driver, const char *id);
// The same for a container inside another: `name` is the last part of its id. With `owns_limits`
// limits can be set for it; without, those of `parent` hold for both together.
int cgroup_new_nested(const struct cgroup *parent, const char *name, bool owns_limits,
                      struct cgroup **ret_cgroup, struct error *err);
struct cgroup *cgroup_adopt_nested(const struct cgroup *parent, const char *name, bool owns_limits);
// Whether it is there: an agent without cgroups made none.
bool cgroup_exists(const struct cgroup *cgroup);
// An agent that died while it took the container down may have left it frozen, where no signal ends
// it.
void cgroup_thaw(const struct cgroup *cgroup);
struct cgroup *cgroup_free(struct cgroup *cgroup); // frees the object, not the directories

// A descriptor of the directory that a child may begin in (struct env_spawn), or -1 where it has to
// enter by itself.
int cgroup_open_directory(const struct cgroup *cgroup, int *ret_fd, struct error *err);
// Else: the files that the container's first process writes "0" into while it has one thread;
// absolute, in the arena.
size_t cgroup_enter_paths(const struct cgroup *cgroup, struct arena *arena,
                          const char ***ret_paths);

enum cgroup_step { CGROUP_GONE = 0, CGROUP_AGAIN = 1, CGROUP_MORE = 2 };
// One step towards no process and no directory: freezes and kills, or uses cgroup.kill, then
// removes. CGROUP_AGAIN: call it again a little later; CGROUP_MORE: at once. Negative: it cannot be
// removed now, with the reason; calling again is allowed.
int cgroup_take_down(struct cgroup *cgroup, struct error *err);

// All processes of the container, and of those nested in it.
void cgroup_visit_processes(const struct cgroup *cgroup, void (*visit)(void *ctx, pid_t pid),
                            void *ctx);
