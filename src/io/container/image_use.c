// SPDX-License-Identifier: Apache-2.0

#include "container/image_use.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/map.h"
#include "base/mem.h"

#define ROOT_LINK "image0"

struct image_mark image_use_read_mark(const char *store)
{
    AUTO_FREE char *path = mem_printf("%s/" IMAGE_USE_MARK, store);
    struct stat there;
    if (stat(path, &there) < 0)
        return (struct image_mark){0};
    return (struct image_mark){
        .file = there.st_ino,
        .time_ns = there.st_ctim.tv_sec * INT64_C(1000000000) + there.st_ctim.tv_nsec,
    };
}

bool image_use_is_same(struct image_mark a, struct image_mark b)
{
    return a.file == b.file && a.time_ns == b.time_ns;
}

static int put_link(const char *target, const char *link, struct error *err)
{
    if (symlink(target, link) == 0)
        return 0;
    // The link exists if the image was noted before and has been pulled again.
    if (errno != EEXIST || unlink(link) < 0 || symlink(target, link) < 0)
        return error_errno(err, -errno, "Failed to create '%s'", link);
    return 0;
}

int image_use_note(const char *place, size_t index, const char *id, const char *name,
                   struct error *err)
{
    AUTO_FREE char *link = mem_printf("%s/image%zu", place, index);
    AUTO_FREE char *target = mem_printf("%s/%s", id, name);
    if (mkdir(place, 0755) < 0 && errno != EEXIST)
        return error_errno(err, -errno, "Failed to create '%s'", place);
    // What is made here must get the agent's own group: a user namespace knows no other.
    struct stat there;
    if (stat(place, &there) == 0 && (there.st_mode & S_ISGID) != 0)
        (void)chmod(place, there.st_mode & 0777);
    return put_link(target, link, err);
}

bool image_use_has_root(const char *place)
{
    AUTO_FREE char *link = mem_printf("%s/" ROOT_LINK, place);
    struct stat there;
    return lstat(link, &there) == 0;
}

static void list_place(const char *places, const char *container_id, image_use_fn *found, void *ctx)
{
    AUTO_FREE char *place = mem_printf("%s/%s", places, container_id);
    AUTO_DIR DIR *dir = opendir(place);
    DIRECTORY_FOREACH (dir, entry) {
        char target[PATH_MAX];
        ssize_t size = readlinkat(dirfd(dir), entry->d_name, target, sizeof(target) - 1);
        target[size > 0 ? size : 0] = '\0';
        char *slash = strchr(target, '/');
        if (slash != NULL) {
            AUTO_FREE char *use = mem_printf("%s/%s", container_id, entry->d_name);
            *slash = '\0';
            found(ctx, use, target, slash + 1);
        }
    }
}

int image_use_list(const char *places, image_use_fn *found, void *ctx)
{
    AUTO_DIR DIR *dir = opendir(places);
    if (dir == NULL)
        return -errno;
    DIRECTORY_FOREACH (dir, entry)
        if (entry->d_name[0] != '.')
            list_place(places, entry->d_name, found, ctx);
    return 0;
}

// ---- copies in the store ----

// Opens the store, and returns a path through that descriptor to the agent's copies. NULL: there is
// no store, or it is not one that mesos-image has accepted and closed to other users.
static char *open_copies(const char *store, const char *agent_id, int *ret_fd)
{
    struct stat there;
    *ret_fd = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*ret_fd < 0 || fstat(*ret_fd, &there) < 0 || there.st_uid != geteuid() ||
        (there.st_mode & 077) != 0 || faccessat(*ret_fd, "agents", F_OK, 0) < 0)
        return NULL;
    return mem_printf("/proc/self/fd/%d/agents/%s", *ret_fd, agent_id);
}

struct copying {
    const char *copies;
    struct map kept; // the containers that have links
    int result;
    struct error *err;
};

static void copy_link(void *ctx, const char *use, const char *id, const char *name)
{
    struct copying *copying = ctx;
    AUTO_FREE char *container_id = mem_strndup(use, strcspn(use, "/"));
    AUTO_FREE char *place = mem_printf("%s/%s", copying->copies, container_id);
    AUTO_FREE char *link = mem_printf("%s/%s", copying->copies, use);
    AUTO_FREE char *target = mem_printf("%s/%s", id, name);
    char old[PATH_MAX];
    map_put(&copying->kept, container_id, copying);
    ssize_t size = readlink(link, old, sizeof(old) - 1);
    old[size > 0 ? size : 0] = '\0';
    if (strcmp(old, target) == 0) // a prune must not find it missing, even for a moment
        return;
    int r = path_make_directories(place, 0755, copying->err);
    if (r == 0)
        r = put_link(target, link, copying->err);
    if (r < 0)
        copying->result = r;
}

static void drop_unless_kept(const struct copying *copying, const char *container_id)
{
    AUTO_FREE char *place = mem_printf("%s/%s", copying->copies, container_id);
    if (container_id[0] != '.' && !map_has(&copying->kept, container_id))
        (void)path_remove_tree(place, NULL);
}

int image_use_copy(const char *places, const char *container_id, const char *store,
                   const char *agent_id, struct error *err)
{
    AUTO_CLOSE int fd = -1;
    AUTO_FREE char *copies = open_copies(store, agent_id, &fd);
    if (copies == NULL)
        return 0;
    struct copying copying = {.copies = copies, .kept = MAP_INIT, .err = err};
    if (container_id[0] != '\0') {
        list_place(places, container_id, copy_link, &copying);
        drop_unless_kept(&copying, container_id);
    } else {
        (void)image_use_list(places, copy_link, &copying);
        DIR *dir = opendir(copies);
        for (struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;)
            drop_unless_kept(&copying, entry->d_name);
        if (dir != NULL)
            closedir(dir);
    }
    map_free(&copying.kept);
    return copying.result;
}

void image_use_drop_agent(const char *store, const char *agent_id)
{
    AUTO_CLOSE int fd = -1;
    AUTO_FREE char *copies = open_copies(store, agent_id, &fd);
    if (copies != NULL)
        (void)path_remove_tree(copies, NULL);
}
