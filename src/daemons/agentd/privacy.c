// SPDX-License-Identifier: Apache-2.0
//
// In a secure cluster, a launch closes the parents of its sandbox and its volumes
// (container/parent_acl.h). At each start, a thread closes those that are still open, as after an
// upgrade or a lock in place, and admits the users of the containers that run. It also takes the
// search right for a role's volumes from users who need it no more.
//
// Volumes also get the mode 700, which counts on a MOUNT disk, and among the users of one parent.
// That happens once, as the file <work_dir>/meta/closed records, so an owner may open hers again.
// After a failure the next start tries anew. A start in an open cluster deletes the file.
// Until <work_dir>/meta/parents_closed exists, running tasks may rely on a parent that was open.

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/disk_marks.h"
#include "container/parent_acl.h"

enum { CGROUPS_SIZE_MAX = 1 << 20 };

struct running {
    struct container_spec *spec;
    bool is_on_host;  // it has no image, so it follows links to its volumes
    bool is_root;     // and may go on as another user
    struct buf users; // those that it needs admitted
};

struct closing {
    struct env_work work;
    struct arena *arena;
    const char *work_dir;
    bool is_secure;
    struct agent_place *places;
    size_t place_count;
    struct map running; // sandbox -> struct running
    int64_t listed_at;  // wall clock
    bool sets_modes;    // of volumes
    bool was_open;      // the parents may have been, though a launch has closed one just now
    struct map spared;  // paths of volumes, as keys
    struct buf users;   // for the parent that is being closed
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

static void close_volume(struct closing *c, const char *path)
{
    if (!c->sets_modes || map_has(&c->spared, path))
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
    AUTO_DIR DIR *stream = opendir(folder);
    if (stream == NULL) {
        fail(c, folder);
        return;
    }
    DIRECTORY_FOREACH (stream, entry) {
        AUTO_FREE char *path =
            mem_printf("%s/%s%s", folder, entry->d_name, steps[0] != NULL ? steps[0] : "");
        if (steps[0] != NULL)
            walk(c, path, steps + 1, visit);
        else
            visit(c, path);
    }
}

static void add_owner(struct buf *users, const char *path)
{
    struct stat there;
    if (stat(path, &there) == 0)
        parent_acl_add_user(users, there.st_uid);
}

// Lists the users of each container. Those of root's include whoever its processes have become.
static void find_users(struct closing *c)
{
    AUTO_BUF struct buf system = BUF_INIT;
    parent_acl_add_system_users(&system);
    struct map roots = MAP_INIT;
    MAP_FOREACH (&c->running, entry) {
        struct running *one = entry->value;
        add_owner(&one->users, one->spec->sandbox);
        if (one->is_root && one->is_on_host) {
            buf_append(&one->users, system.data, system.size);
            map_put(&roots, one->spec->id, one);
        }
    }
    glob_t found = {0};
    if (roots.count > 0)
        (void)glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        AUTO_FREE char *path = mem_printf("%s/cgroup", found.gl_pathv[i]);
        AUTO_FREE char *cgroups = NULL;
        if (file_read(path, CGROUPS_SIZE_MAX, &cgroups, NULL, NULL) < 0)
            continue;
        MAP_FOREACH (&roots, entry)
            if (strstr(cgroups, entry->key) != NULL)
                add_owner(&((struct running *)entry->value)->users, found.gl_pathv[i]);
    }
    globfree(&found);
    map_free(&roots);
}

// Adds the sandbox's users to those of its parent. As these may be several, it closes one that has
// ended. The core does not know standalone containers, and root's may run as another user.
static void visit_sandbox(struct closing *c, const char *path)
{
    const struct running *one = map_get(&c->running, path);
    struct stat there;
    if (one != NULL) {
        buf_append(&c->users, one->users.data, one->users.size);
    } else if (lstat(path, &there) == 0 && S_ISDIR(there.st_mode)) {
        parent_acl_add_user(&c->users, there.st_uid);
        if (there.st_uid == 0 && text_starts_with(path + strlen(c->work_dir), "/containers/"))
            parent_acl_add_system_users(&c->users);
        else if (chmod(path, 0700) < 0)
            fail(c, path);
    }
}

static void close_parent(struct closing *c, const char *parent, int64_t listed_at)
{
    struct error err;
    int code = parent_acl_keep_only(parent, &c->users, listed_at, &err);
    if (code < 0 && code != -ENOENT) {
        c->failures++;
        c->err = err;
    }
    buf_clear(&c->users);
}

static void close_sandboxes(struct closing *c, const char *parent)
{
    if (parent_acl_is_closed(parent))
        return;
    walk(c, parent, (const char *[]){NULL}, visit_sandbox);
    close_parent(c, parent, 0);
}

static void close_executor(struct closing *c, const char *folder)
{
    AUTO_FREE char *runs = mem_printf("%s/runs", folder);
    close_sandboxes(c, runs);
}

// Closes all volumes of a role, also those that the checkpoints have lost.
static void close_role(struct closing *c, const char *parent)
{
    AUTO_FREE char *prefix = mem_printf("%s/", parent);
    MAP_FOREACH (&c->running, entry) {
        const struct running *one = entry->value;
        for (size_t i = 0; one->is_on_host && i < one->spec->volume_count; i++) {
            if (!text_starts_with(one->spec->volumes[i].source, prefix))
                continue;
            buf_append(&c->users, one->users.data, one->users.size);
            if (one->is_root)
                add_owner(&c->users, one->spec->volumes[i].source);
        }
    }
    close_parent(c, parent, c->was_open ? 0 : c->listed_at);
    walk(c, parent, (const char *[]){NULL}, close_volume);
}

static void close_trash(struct closing *c, const char *path)
{
    if (text_starts_with(strrchr(path, '/'), "/doomed-") && chmod(path, 0700) < 0)
        fail(c, path);
}

static void close_disk(struct closing *c, const char *disk)
{
    walk(c, arena_printf(c->arena, "%s/roles", disk), (const char *[]){NULL}, close_role);
    walk(c, disk, (const char *[]){NULL}, close_trash);
}

static void close_place(struct closing *c, const struct agent_place *place)
{
    if (!place->is_volume) {
        if (!place->is_mount)
            close_disk(c, place->path);
        return;
    }
    if (!c->sets_modes)
        return;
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
    const char *parents_done = arena_printf(c->arena, "%s/meta/parents_closed", c->work_dir);
    if (!c->is_secure) {
        (void)unlink(done);
        (void)unlink(parents_done);
        return;
    }
    c->sets_modes = access(done, F_OK) < 0;
    c->was_open = access(parents_done, F_OK) < 0;
    find_users(c);
    close_disk(c, arena_printf(c->arena, "%s/volumes", c->work_dir));
    walk(c, arena_printf(c->arena, "%s/slaves", c->work_dir),
         (const char *[]){"/frameworks", "/executors", NULL}, close_executor);
    close_sandboxes(c, arena_printf(c->arena, "%s/containers", c->work_dir));
    for (size_t i = 0; i < c->place_count; i++)
        close_place(c, &c->places[i]);
    if (c->sets_modes && c->failures == 0)
        (void)file_write(done, "", 0, NULL); // without it, the next start repeats the work
    if (c->was_open && c->failures == 0)
        (void)file_write(parents_done, "", 0, NULL);
}

// ---- on the loop ----

static void closing_free(struct env_work *work)
{
    struct closing *c = CONTAINER_OF(work, struct closing, work);
    MAP_FOREACH (&c->running, entry) {
        struct running *one = entry->value;
        container_spec_free(one->spec);
        buf_free(&one->users);
    }
    map_free(&c->running);
    map_free(&c->spared);
    buf_free(&c->users);
    arena_free(c->arena);
    mem_free(c);
}

static void on_closed(struct env_work *work)
{
    const struct closing *c = CONTAINER_OF(work, struct closing, work);
    if (c->failures > 0)
        log_error("Other users may still read older sandboxes or volumes. The agent's next start "
                  "tries again. The last of %zu errors: %s",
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

// Also spares the volumes in containers of root or of Docker, where any users may be working.
static void list_running(struct closing *c, const struct agent *agent)
{
    MAP_FOREACH (&agent->containers, entry) {
        const struct agent_executor *executor = entry->value;
        struct running *one = arena_zalloc(c->arena, sizeof(*one));
        struct container_spec *spec = one->spec = agent_executor_describe(executor);
        one->is_on_host = !spec->is_docker && container_image_of(executor->info->container) == NULL;
        one->is_root = spec->user == NULL || text_is_equal(spec->user, "root");
        map_put(&c->running, spec->sandbox, one);
        for (size_t i = 0; (one->is_root || spec->is_docker) && i < spec->volume_count; i++)
            map_put(&c->spared, spec->volumes[i].source, c);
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
        list_running(c, d->agent);
        c->listed_at = env_now(d->env).wall - 10 * NS_PER_MS; // files' times lag by a tick
    }
    env_work_start(d->env, ENV_POOL_PLACES, &c->work);
}
