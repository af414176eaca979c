// SPDX-License-Identifier: Apache-2.0
//
// In a secure cluster, a launch closes its sandbox and its volumes to other users. This file closes
// older sandboxes and volumes, on a thread, when the agent first starts in such a cluster.
//
// The file <work_dir>/meta/closed says that this is done. So an owner may open hers again. After a
// failure the next start tries anew. A start in an open cluster deletes the file.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/disk_marks.h"

struct closing {
    struct env_work work;
    struct arena *arena;
    const char *work_dir;
    bool is_secure;
    struct agent_place *places;
    size_t place_count;
    struct map spared; // paths of volumes, as keys
    size_t open_count; // root's sandboxes that all users can enter
    const char *first_open;
    size_t failures;
    struct error err; // the last one
};

// ---- on a thread ----

static void fail(struct closing *c, const char *path)
{
    if (errno == ENOENT || errno == ENOTDIR || errno == ELOOP)
        return; // it was removed, or is a link such as `latest`
    c->failures++;
    error_errno(&c->err, -errno, "Failed to close '%s'", path);
}

static void close_sandbox(struct closing *c, const char *path)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct stat there;
    if (fd < 0 || fstat(fd, &there) < 0) {
        fail(c, path);
        return;
    }
    if (there.st_uid == 0) {
        if ((there.st_mode & S_IXOTH) != 0 && c->open_count++ == 0)
            c->first_open = arena_strdup(c->arena, path);
        return; // its task may go on as another user
    }
    if (fchmod(fd, 0700) < 0)
        fail(c, path);
}

static void close_volume(struct closing *c, const char *path)
{
    if (map_has(&c->spared, path))
        return;
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat there;
    if (fd < 0 || fstat(fd, &there) < 0) {
        fail(c, path);
        return;
    }
    if (there.st_uid == geteuid())
        return; // a launch leaves it open too
    if ((there.st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return; // no agent gives that mode, so its owner shares it on purpose
    if (fchmod(fd, 0700) < 0)
        fail(c, path);
}

// Visits the entries of `folder`. With further `steps`, it goes on at ENTRY + steps[0] instead.
static void walk(struct closing *c, const char *folder, const char *const *steps,
                 void (*visit)(struct closing *c, const char *path))
{
    DIR *stream = opendir(folder);
    if (stream == NULL) {
        fail(c, folder);
        return;
    }
    for (const struct dirent *entry; (entry = readdir(stream)) != NULL;) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        AUTO_FREE char *path =
            mem_printf("%s/%s%s", folder, entry->d_name, steps[0] != NULL ? steps[0] : "");
        if (steps[0] != NULL)
            walk(c, path, steps + 1, visit);
        else
            visit(c, path);
    }
    closedir(stream);
}

// Closes all volumes on a disk, also those that the checkpoints have lost.
static void close_disk(struct closing *c, const char *disk)
{
    walk(c, arena_printf(c->arena, "%s/roles", disk), (const char *[]){"", NULL}, close_volume);
}

static void close_place(struct closing *c, const struct agent_place *place)
{
    if (!place->is_volume) {
        if (!place->is_mount)
            close_disk(c, place->path);
        return;
    }
    // A disk that is away looks empty, and must get its turn later.
    AUTO_FREE char *disk = disk_of_volume(place->path, place->is_mount);
    unsigned flags = DISK_HAS_VOLUMES | (place->is_mount ? DISK_IS_MOUNT : 0);
    if (disk_mark_check(c->work_dir, disk, flags, &c->err) < 0)
        c->failures++;
    else
        close_volume(c, place->path);
}

static void close_all(struct env_work *work)
{
    struct closing *c = CONTAINER_OF(work, struct closing, work);
    const char *done = arena_printf(c->arena, "%s/meta/closed", c->work_dir);
    if (!c->is_secure) {
        (void)unlink(done);
        return;
    }
    if (access(done, F_OK) == 0)
        return;
    close_disk(c, arena_printf(c->arena, "%s/volumes", c->work_dir));
    walk(c, arena_printf(c->arena, "%s/slaves", c->work_dir),
         (const char *[]){"/frameworks", "/executors", "/runs", NULL}, close_sandbox);
    walk(c, arena_printf(c->arena, "%s/containers", c->work_dir), (const char *[]){NULL},
         close_sandbox);
    for (size_t i = 0; i < c->place_count; i++)
        close_place(c, &c->places[i]);
    if (c->failures == 0)
        (void)file_write(done, "", 0, NULL); // without it, the next start repeats the work
}

// ---- on the loop ----

static void closing_free(struct env_work *work)
{
    struct closing *c = CONTAINER_OF(work, struct closing, work);
    map_free(&c->spared);
    arena_free(c->arena);
    mem_free(c);
}

static void on_closed(struct env_work *work)
{
    const struct closing *c = CONTAINER_OF(work, struct closing, work);
    if (c->open_count > 0)
        log_warning("All users can enter %zu of root's sandboxes, such as '%s'. Close them with "
                    "`chmod o-rx`, unless their tasks go on as another user",
                    c->open_count, c->first_open);
    if (c->failures > 0)
        log_error("Other users may still read sandboxes or volumes from before this cluster was "
                  "secure. The agent's next start tries again. The last of %zu errors: %s",
                  c->failures, c->err.text);
    closing_free(work);
}

static void spare_shared(struct closing *c, const struct agent *agent)
{
    Mesos__V1__Resource **all;
    size_t count = resources_to_proto(agent->total, c->arena, RESOURCES_NEW_FORM, false, &all);
    for (size_t i = 0; i < count; i++) {
        bool is_mount;
        if (all[i]->shared != NULL)
            map_put(&c->spared, agent_volume_path_in(c->work_dir, all[i], c->arena, &is_mount), c);
    }
}

// Spares the volumes in containers of root or of Docker, where any users may be working on them.
static void spare_used(struct closing *c, const struct agent *agent)
{
    MAP_FOREACH (&agent->containers, entry) {
        struct container_spec *spec = agent_executor_describe(entry->value);
        bool is_spared = spec->is_docker || spec->user == NULL || text_is_equal(spec->user, "root");
        for (size_t i = 0; is_spared && i < spec->volume_count; i++)
            map_put(&c->spared, spec->volumes[i].source, c);
        container_spec_free(spec);
    }
}

void agent_privacy_start(struct agent_daemon *d)
{
    struct closing *c = mem_zalloc(sizeof(*c));
    c->work = (struct env_work){.run = close_all, .done = on_closed, .drop = closing_free};
    c->arena = arena_new(0, 0);
    c->work_dir = arena_strdup(c->arena, d->work_dir);
    c->is_secure = acls_has_roster(d->agent->options.acls);
    if (c->is_secure) {
        c->place_count = agent_list_places(d->agent, c->arena, &c->places);
        for (size_t i = 0; i < c->place_count; i++)
            c->places[i].path = arena_strdup(c->arena, c->places[i].path);
        spare_shared(c, d->agent);
        spare_used(c, d->agent);
    }
    env_work_start(d->env, ENV_POOL_PLACES, &c->work);
}
