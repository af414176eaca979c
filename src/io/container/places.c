// SPDX-License-Identifier: Apache-2.0

#include "container/places.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/mem.h"
#include "container/parent_acl.h"

enum {
    MOUNTINFO_SIZE_MAX = 16 << 20,
    PLACE_IS_MADE = 1, // create it as a directory if it is missing
    PLACE_IS_SHARED = 2,
    // It only has to respond. Root may be denied on NFS, and must not tell a user what exists.
    PLACE_IS_OF_OWNER = 4,
};

// The details of a sandbox's lookup: whom its parent admits, or "" to leave that parent alone.
enum { DETAIL_USER, DETAIL_IS_AMONG_STRANGERS };

// ---- on a thread ----

// Bidirectional propagation works only if the path is on a shared mount of the host.
static int check_shared(const char *path, struct error *err)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    struct statx there;
    if (statx(AT_FDCWD, path, 0, STATX_MNT_ID, &there) < 0)
        return error_errno(err, -errno, "Failed to look at '%s'", path);
    int code = file_read("/proc/self/mountinfo", MOUNTINFO_SIZE_MAX, &text, &size, err);
    if (code < 0)
        return code;
    char *save = NULL;
    for (char *line = strtok_r(text, "\n", &save); line != NULL;
         line = strtok_r(NULL, "\n", &save)) {
        const char *end = strstr(line, " - ");
        const char *shared = strstr(line, " shared:");
        if (strtoull(line, NULL, 10) == there.stx_mnt_id && shared != NULL && shared < end)
            return 0;
    }
    return error_set(err, -EINVAL,
                     "Path '%s' lies on no shared mount, as a volume with bidirectional mount "
                     "propagation needs it (mount --make-shared)",
                     path);
}

int places_admit(const char *parent, const char *user, bool is_among_strangers, struct error *err)
{
    // A cluster that is open again still has closed parents.
    if (*user == '\0' || (!is_among_strangers && !parent_acl_is_closed(parent)))
        return 0;
    AUTO_BUF struct buf users = BUF_INIT;
    if (strcmp(user, PLACES_ROOT_ON_HOST) == 0)
        parent_acl_add_system_users(&users);
    else
        parent_acl_add_user(&users, (uid_t)strtoul(user, NULL, 10));
    return parent_acl_admit(parent, &users, err);
}

// Closes the ended runs of an executor, whose id may now go to another user.
static int close_earlier_runs(const char *runs, const char *own, struct error *err)
{
    AUTO_DIR DIR *dir = opendir(runs);
    if (dir == NULL)
        return error_errno(err, -errno, "Failed to open '%s'", runs);
    int code = 0;
    for (const struct dirent *entry; code == 0 && (entry = readdir(dir)) != NULL;) {
        const char *name = entry->d_name;
        struct stat there;
        if (name[0] != '.' && strcmp(name, own) != 0 &&
            fstatat(dirfd(dir), name, &there, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(there.st_mode) &&
            (there.st_mode & 077) != 0 && fchmodat(dirfd(dir), name, 0700, 0) < 0)
            code = error_errno(err, -errno, "Failed to close '%s/%s'", runs, name);
    }
    return code;
}

// The lowest bit of `how` is for an executor's sandbox, which gets the link "latest".
static void *make_sandbox(const char *path, uint64_t how, struct error *err)
{
    const char *name = strrchr(path, '/') + 1;
    AUTO_FREE char *parent = mem_strndup(path, (size_t)(name - 1 - path));
    AUTO_FREE char *latest = mem_printf("%s/latest", parent);
    bool is_among_strangers = *lookup_detail(path, DETAIL_IS_AMONG_STRANGERS) != '\0';
    if (path_make_directories(path, 0755, err) < 0 ||
        (is_among_strangers && (how & 1) != 0 && close_earlier_runs(parent, name, err) < 0) ||
        places_admit(parent, lookup_detail(path, DETAIL_USER), is_among_strangers, err) < 0) {
        error_wrap(err, err->code, "Failed to create the sandbox");
        return NULL;
    }
    if ((how & 1) != 0 && ((unlink(latest) < 0 && errno != ENOENT) || symlink(path, latest) < 0)) {
        error_errno(err, -errno, "Failed to make the link '%s'", latest);
        return NULL;
    }
    return mem_zalloc(1);
}

static const struct lookup_kind sandbox_lookup = {
    .pool = ENV_POOL_SANDBOXES,
    .find = make_sandbox,
    .free = mem_free,
    .tries_own_directories = true,
    .what = "The sandbox",
    .complaint = "cannot be made yet: the disk of the work directory does not answer",
};

static void *find(const char *path, uint64_t how, struct error *err)
{
    struct stat *there = mem_zalloc(sizeof(*there));
    int code = 0;
    if ((how & PLACE_IS_OF_OWNER) != 0) {
        if (stat(path, there) < 0)
            there->st_mode = S_IFDIR;
        return there;
    }
    if ((how & PLACE_IS_MADE) != 0 && access(path, F_OK) < 0)
        code = path_make_directories(path, 0755, err);
    if (code == 0 && (how & PLACE_IS_SHARED) != 0)
        code = check_shared(path, err);
    if (code == 0 && stat(path, there) < 0)
        code = error_errno(err, -errno, "Path '%s' in HOST_PATH volume does not exist", path);
    if (code == 0)
        return there;
    mem_free(there);
    return NULL;
}

static const struct lookup_kind place_lookup = {
    .pool = ENV_POOL_PLACES,
    .find = find,
    .free = mem_free,
    .what = "The place",
    .complaint = "does not answer: its file system hangs. Containers with a volume there wait",
};

// ---- on the loop ----

// Whether the directory is one of --host_path_volume_force_creation, or beneath one.
static bool may_create(const struct container *container, const char *path)
{
    const char *list = container->owner->options.host_path_volume_force_creation;
    if (strstr(path, "/..") != NULL)
        return false;
    for (const char *at = list; at != NULL && *at != '\0'; at += *at == ':') {
        size_t size = strcspn(at, ":");
        size_t end = size;
        while (end > 1 && at[end - 1] == '/')
            end--;
        if (end > 0 && strncmp(path, at, end) == 0 &&
            (path[end] == '/' || path[end] == '\0' || end == 1))
            return true;
        at += size;
    }
    return false;
}

// Returns the first mount whose host path has not been checked yet, or NULL.
static struct container_mount *find_unknown(const struct container *container)
{
    for (size_t i = 0; i < container->mount_count; i++)
        if (container->mounts[i].from == CONTAINER_MOUNT_HOST && container->mounts[i].kind == 0)
            return &container->mounts[i];
    return NULL;
}

// Queues the container again and returns it; after an error it fails it and returns NULL.
static struct container *go_on(struct lookup *lookup, const void *found, const struct error *err)
{
    struct container *container = CONTAINER_OF(lookup, struct container, lookup);
    if (found == NULL) {
        container_fail(container, "%s", err->text);
        return NULL;
    }
    container_enqueue(container);
    return container;
}

static void on_place(struct lookup *lookup, const void *found, const struct error *err)
{
    const struct stat *there = found;
    const struct container *container = go_on(lookup, found, err);
    if (container != NULL)
        find_unknown(container)->kind = there->st_mode & S_IFMT;
}

static void on_sandbox(struct lookup *lookup, const void *found, const struct error *err)
{
    struct container *container = go_on(lookup, found, err);
    if (container != NULL)
        container->has_sandbox = true;
}

bool places_is_of_owner(const struct container *container, const struct container_mount *mount)
{
    return mount->is_of_oci && container->user != NULL && container->user->uid != 0;
}

bool places_are_known(struct container *container)
{
    const struct container_mount *mount = find_unknown(container);
    if (mount == NULL)
        return true;
    uint64_t how = (may_create(container, mount->source) ? PLACE_IS_MADE : 0) |
                   (mount->is_shared ? PLACE_IS_SHARED : 0) |
                   (places_is_of_owner(container, mount) ? PLACE_IS_OF_OWNER : 0);
    container->lookup.on_found = on_place;
    lookup_begin(container->owner->lookups, &place_lookup, mount->source, how, &container->lookup);
    return false;
}

const char *places_name_user(const struct container *container, uid_t uid)
{
    bool is_on_host = container_wants_image(container) == NULL && !container->spec->is_docker;
    return uid == 0 && is_on_host ? PLACES_ROOT_ON_HOST
                                  : arena_printf(container->spec->arena, "%u", uid);
}

bool places_have_sandbox(struct container *container)
{
    const struct container *root = container_root(container);
    if (container->has_sandbox || root->spec->sandbox == NULL)
        return true; // if the path is unknown, the step that needs it fails
    container->lookup.on_found = on_sandbox;
    // The count keeps it from sharing a lookup that is ahead of the removal of an old run file.
    uint64_t how = container->owner->forget_count << 1 |
                   (root == container && container->spec->has_latest ? 1 : 0);
    const struct container_spec *spec = container->spec;
    uid_t uid = container->user != NULL ? container->user->uid : geteuid();
    bool admits = root == container && (spec->has_latest || spec->is_standalone); // not the probe
    const char *const details[] = {admits ? places_name_user(container, uid) : "",
                                   spec->is_among_strangers ? "yes" : "", NULL};
    lookup_begin_with(container->owner->lookups, &sandbox_lookup, root->spec->sandbox, details, how,
                      &container->lookup);
    return false;
}
