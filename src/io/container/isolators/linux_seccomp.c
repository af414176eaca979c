// SPDX-License-Identifier: Apache-2.0
//
// Restricts a container's system calls with a profile in Docker's format, from
// --seccomp_config_dir. LinuxInfo.seccomp names the file; the default is --seccomp_profile_name.
// `unconfined` containers have none.
//
// A compiled filter is cached until its file changes.

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"
#include "container/seccomp_profile.h"

enum { PROFILE_SIZE_MAX = 4 << 20, KEPT_MAX = 64 };

struct seccomp_filter {
    struct timespec changed;
    off_t file_size;
    struct buf data;
};

struct seccomp_filters {
    struct map known; // "CAPABILITIES NAME" -> struct seccomp_filter
};

static void forget_all(struct seccomp_filters *filters)
{
    MAP_FOREACH (&filters->known, entry) {
        struct seccomp_filter *filter = entry->value;
        buf_free(&filter->data);
        mem_free(filter);
    }
    map_free(&filters->known);
    filters->known = MAP_INIT;
}

static int compile(const char *path, const struct stat *file, uint64_t capabilities,
                   struct seccomp_filter **ret_filter, struct error *err)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    int code = file_read(path, PROFILE_SIZE_MAX, &text, &size, err);
    if (code < 0)
        return code;
    struct seccomp_filter *filter = mem_zalloc(sizeof(*filter));
    *filter = (struct seccomp_filter){
        .changed = file->st_mtim, .file_size = file->st_size, .data = BUF_INIT};
    code = seccomp_compile(text, size, capabilities, &filter->data, err);
    if (code < 0) {
        buf_free(&filter->data);
        mem_free(filter);
        return error_wrap(err, code, "The seccomp profile '%s' cannot be used", path);
    }
    *ret_filter = filter;
    return 0;
}

static int find(struct containerizer *c, const char *name, uint64_t capabilities,
                const struct seccomp_filter **ret_filter, struct error *err)
{
    if (!container_is_inner_path(name))
        return error_set(err, -EINVAL, "'%s' is no name of a seccomp profile", name);
    AUTO_FREE char *path = mem_printf("%s/%s", c->options.seccomp_config_dir, name);
    AUTO_FREE char *key = mem_printf("%" PRIx64 " %s", capabilities, name);
    struct stat file;
    if (stat(path, &file) < 0)
        return error_errno(err, -errno, "Failed to find the seccomp profile '%s'", name);
    struct seccomp_filters *filters = c->seccomp;
    struct seccomp_filter *filter = map_get(&filters->known, key);
    if (filter == NULL || filter->file_size != file.st_size ||
        filter->changed.tv_sec != file.st_mtim.tv_sec ||
        filter->changed.tv_nsec != file.st_mtim.tv_nsec) {
        if (filter != NULL || filters->known.count == KEPT_MAX)
            forget_all(filters);
        int code = compile(path, &file, capabilities, &filter, err);
        if (code < 0)
            return code;
        map_put(&filters->known, key, filter);
    }
    *ret_filter = filter;
    return 0;
}

static int start(struct containerizer *c, struct error *err)
{
    c->seccomp = mem_zalloc(sizeof(*c->seccomp));
    c->seccomp->known = MAP_INIT;
    if (c->options.seccomp_config_dir == NULL) {
        return error_set(err, -EINVAL,
                         "The 'linux/seccomp' isolator requires --seccomp_config_dir");
    }
    const struct seccomp_filter *filter;
    return c->options.seccomp_profile_name == NULL
               ? 0
               : find(c, c->options.seccomp_profile_name, UINT64_MAX, &filter, err);
}

static void stop(struct containerizer *c)
{
    if (c->seccomp != NULL)
        forget_all(c->seccomp);
    mem_free(c->seccomp);
    c->seccomp = NULL;
}

// A session gets the profile of the container that it is in.
static int find_name(const struct container *container, const char **ret_name, struct error *err)
{
    const struct container *asked = container;
    while (asked->spec->is_session && asked->parent != NULL)
        asked = asked->parent;
    if (asked->seccomp_name != NULL) {
        *ret_name = asked->seccomp_name[0] != '\0' ? asked->seccomp_name : NULL;
        return 0;
    }
    const Mesos__V1__ContainerInfo *info = asked->spec->info;
    const Mesos__V1__SeccompInfo *seccomp =
        info != NULL && info->linux_info != NULL ? info->linux_info->seccomp : NULL;
    if (seccomp != NULL && seccomp->unconfined && seccomp->profile_name != NULL) {
        return error_set(err, -EINVAL,
                         "'profile_name' given even though 'unconfined' is set to 'true'");
    }
    *ret_name = seccomp != NULL && seccomp->unconfined ? NULL
                : seccomp != NULL && seccomp->profile_name != NULL
                    ? seccomp->profile_name
                    : container->owner->options.seccomp_profile_name;
    return 0;
}

static int check(struct container *container, struct error *err)
{
    const char *name = NULL;
    int code = find_name(container, &name, err);
    if (code < 0)
        return code;
    // The name becomes a line of the run file.
    if (name != NULL && (name[0] == '\0' || strchr(name, '\n') != NULL ||
                         strlen(name) > CONTAINER_SECCOMP_NAME_MAX)) {
        return error_set(err, -EINVAL,
                         "'%.60s' is no name of a seccomp profile: one line of 1 to %d bytes", name,
                         CONTAINER_SECCOMP_NAME_MAX);
    }
    container->seccomp_name = name != NULL ? name : "";
    return 0;
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    const char *name = NULL;
    const struct seccomp_filter *filter;
    int code = find_name(container, &name, err);
    if (code != 0 || name == NULL)
        return code;
    code = find(container->owner, name, container_capabilities(container), &filter, err);
    if (code == 0)
        order_put_data(order, ORDER_SECCOMP, filter->data.data, filter->data.size);
    return code;
}

const struct isolator isolator_linux_seccomp = {
    .name = "linux/seccomp",
    .needs = ISOLATOR_NEEDS_ROOT,
    .start = start,
    .stop = stop,
    .check = check,
    .enter = enter,
};
