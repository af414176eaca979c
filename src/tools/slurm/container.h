// SPDX-License-Identifier: Apache-2.0
//
// Jobs and steps in images, with the options of NVIDIA's pyxis. Each task starts as
//
//     mesos-slurm-container NAME=VALUE ... -- PROGRAM [ARGUMENT ...]
//
// which joins the step's container on its node, and executes the program there. So a task keeps its
// pid, streams and cgroup. All of this runs as the job's user, and root takes no part.
// README.md lists the words of that *request*.

#pragma once

#include <sys/types.h>

#include "slurm/options.h"

#define SLURM_CONTAINER_PROGRAM "mesos-slurm-container"
// For the commands in an image: the directory of our programs on the node.
#define CONTAINER_OUTSIDE "MESOS_SLURM_OUTSIDE"

// ---- options (container_options.c) ----

// Takes the defaults that the variables PYXIS_CONTAINER_… give, and checks the options.
// `ret_request` is empty if the job or the step runs in no container.
int slurm_container_read_options(struct slurm_options *o, const struct words *environment,
                                 struct words *ret_request, struct error *err);
// Returns the options as those variables, for the sruns of a job.
struct words slurm_container_variables(const struct slurm_options *o);
// Returns the options that have come from variables, as arguments.
struct words slurm_container_defaults(const struct slurm_options *o);

// ---- texts (container_texts.c); nothing here does I/O ----

struct container_source {
    const char *path;      // of a squashfs file; NULL: the image is in a registry
    const char *reference; // [REGISTRY/]IMAGE[:TAG][@DIGEST]
    const char *login;     // the USER of USER@…, or NULL
};
int container_parse_image(struct arena *arena, const char *text,
                          struct container_source *ret_source, struct error *err);

struct container_mount {
    const char *source;  // NULL: a new tmpfs
    const char *target;  // absolute, without empty parts
    unsigned attributes; // MOUNT_ATTR_…
    bool is_flat;        // without the mounts below the source
    bool is_private;     // later mounts on the node do not appear in it
};
int container_parse_mount(struct arena *arena, const char *text, struct container_mount *ret_mount,
                          struct error *err);

// Adds `env=` and `workdir=` to `config` from the files /etc/environment and /etc/rc, in which
// enroot keeps an image's configuration. Either text may be NULL.
void container_parse_config(const char *environment, const char *rc, struct words *config);
// Turns enroot's credentials, which are in netrc's format, into Docker's configuration. With
// `login`, only that user's entries count. Each password goes through `expand`. Returns NULL if
// there is no entry.
typedef const char *container_expand_fn(const void *ctx, const char *machine, const char *password);
const char *container_parse_credentials(struct arena *arena, const char *text, const char *login,
                                        container_expand_fn *expand, const void *ctx);
// Returns the text of /etc/passwd or /etc/group with `entry` instead of the entries that have its
// name or its id.
const char *container_put_account(struct arena *arena, const char *text, const char *entry);
// The variables of a task: the job's, and on top of them the image's.
struct words container_make_environment(const struct words *request, const struct words *config,
                                        const struct words *of_job);

// ---- making a container ----

// It exists only in the process that makes a container. A descriptor is -1 until it is open.
struct container_build {
    struct arena *arena;
    const struct words *request;
    const char *sandbox;
    const char *image; // as the user has named it
    struct container_source source;
    struct words layers; // directories, the top first
    // What the tasks have to know: `image`, `env` (repeats), `workdir`, `entrypoint` (repeats), and
    // `rc`, `driver`, `compat` and `root`, which are there or not.
    struct words config;
    int place;      // the container's directory in the sandbox
    int store_lock; // keeps the layers from a prune
    int fuse;       // /dev/fuse
    int fuse_start; // a byte lets squashfuse start
};

// container_image.c. A registry's image is pulled, and a file is checked.
int container_image_fetch(struct container_build *b, struct error *err);
// Adds to a tag the digest that its registry has now. A file or a digest stays as it is.
int container_image_pin(struct arena *arena, const char *image, const char **ret_pinned,
                        struct error *err);
// For a file, the first call comes before the new mount namespace, in which squashfuse must not
// stay. The second comes after it, with the container's directory as the working directory.
int container_image_start_fuse(struct container_build *b, struct error *err);
int container_image_mount_fuse(struct container_build *b, struct error *err);

// container_commands.c. The first call finds what the image needs of the node for Slurm's commands.
// The second writes them into the image, once that is the root.
struct container_commands {
    struct words sources, targets; // read-only mounts
    const char *script;            // starts the command that its name says
};
struct container_commands container_commands_find(struct arena *arena);
void container_commands_install(const struct container_commands *commands);

// container_root.c. Moves this process into new namespaces, with the image as their root.
int container_root_enter(struct container_build *b, struct error *err);
// Makes changes of a file's owner and of a process's ids succeed without effect, since the
// namespace has only one id. Package managers need that.
int container_fake_ids(struct error *err);

// container_task.c
int slurm_container_main(int argc, char **argv);
