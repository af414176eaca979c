// SPDX-License-Identifier: Apache-2.0
//
// Restricts a container's system calls with a profile in Docker's format, from
// --seccomp_config_dir. LinuxInfo.seccomp names the file; the default is --seccomp_profile_name.
// `unconfined` containers have none.
//
// A thread reads the file for each container. A compiled filter is cached until the text changes.

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "container/isolators/isolator.h"
#include "container/order_write.h"
#include "container/seccomp_profile.h"
#include "env/repeated_keys.h"

enum { PROFILE_SIZE_MAX = 4 << 20, KEPT_MAX = 64 };

struct seccomp_filter {
    char *text;
    struct buf data;
};

struct seccomp_filters {
    struct map known; // "CAPABILITIES NAME" -> struct seccomp_filter
};

// ---- reading ----

static void *read_profile(const char *path, uint64_t how, struct error *err)
{
    (void)how;
    AUTO_FREE char *text = NULL;
    int code = text_file_read_whole(path, PROFILE_SIZE_MAX, &text, err);
    if (code == -ENOENT)
        error_errno(err, code, "Failed to find the seccomp profile '%s'", strrchr(path, '/') + 1);
    if (code < 0)
        return NULL;
    repeated_keys_check("seccomp_config_dir", path, text);
    return TAKE_PTR(text);
}

static const struct lookup_kind profile_lookup = {
    .pool = ENV_POOL_PLACES,
    .find = read_profile,
    .free = mem_free,
    .what = "The seccomp profile",
    .complaint = "does not answer: its file system hangs. Containers that have it wait",
};

static int find_path(const struct containerizer *c, const char *name, char **ret_path,
                     struct error *err)
{
    if (!container_is_inner_path(name))
        return error_set(err, -EINVAL, "'%s' is no name of a seccomp profile", name);
    *ret_path = mem_printf("%s/%s", c->options.seccomp_config_dir, name);
    return 0;
}

static void on_profile(struct lookup *lookup, const void *text, const struct error *err)
{
    struct container *container = CONTAINER_OF(lookup, struct container, lookup);
    if (text == NULL) {
        container_fail(container, "%s", err->text);
        return;
    }
    container->seccomp_profile = mem_strdup(text);
    container_enqueue(container);
}

// ---- compiling ----

static void forget_all(struct seccomp_filters *filters)
{
    MAP_FOREACH (&filters->known, entry) {
        struct seccomp_filter *filter = entry->value;
        mem_free(filter->text);
        buf_free(&filter->data);
        mem_free(filter);
    }
    map_free(&filters->known);
    filters->known = MAP_INIT;
}

static int compile(struct containerizer *c, const char *name, const char *text,
                   uint64_t capabilities, const struct seccomp_filter **ret_filter,
                   struct error *err)
{
    AUTO_FREE char *key = mem_printf("%" PRIx64 " %s", capabilities, name);
    struct seccomp_filters *filters = c->seccomp;
    struct seccomp_filter *filter = map_get(&filters->known, key);
    if (filter == NULL || strcmp(filter->text, text) != 0) {
        if (filter != NULL || filters->known.count == KEPT_MAX)
            forget_all(filters);
        struct buf data = BUF_INIT;
        int code = seccomp_compile(text, strlen(text), capabilities, &data, err);
        if (code < 0) {
            buf_free(&data);
            return error_wrap(err, code, "The seccomp profile '%s/%s' cannot be used",
                              c->options.seccomp_config_dir, name);
        }
        filter = mem_alloc(sizeof(*filter));
        *filter = (struct seccomp_filter){.text = mem_strdup(text), .data = data};
        map_put(&filters->known, key, filter);
    }
    *ret_filter = filter;
    return 0;
}

// ---- the isolator ----

static int start(struct containerizer *c, struct error *err)
{
    c->seccomp = mem_zalloc(sizeof(*c->seccomp));
    c->seccomp->known = MAP_INIT;
    if (c->options.seccomp_config_dir == NULL) {
        return error_set(err, -EINVAL,
                         "The 'linux/seccomp' isolator requires --seccomp_config_dir");
    }
    const char *name = c->options.seccomp_profile_name;
    AUTO_FREE char *path = NULL;
    int code = name != NULL ? find_path(c, name, &path, err) : 0;
    if (path == NULL)
        return code;
    AUTO_FREE char *text = read_profile(path, 0, err);
    const struct seccomp_filter *filter;
    return text != NULL && compile(c, name, text, UINT64_MAX, &filter, err) == 0 ? 0 : -EBADMSG;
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

static int arrange(struct container *container, struct error *err)
{
    const char *name = NULL;
    AUTO_FREE char *path = NULL;
    int code = find_name(container, &name, err);
    if (code == 0 && name != NULL && container->seccomp_profile == NULL)
        code = find_path(container->owner, name, &path, err);
    if (path == NULL)
        return code;
    container->lookup.on_found = on_profile;
    lookup_begin(container->owner->lookups, &profile_lookup, path, 0, &container->lookup);
    return 1;
}

static void forget(struct container *container)
{
    mem_free(TAKE_PTR(container->seccomp_profile));
}

static int enter(struct container *container, struct buf *order, struct error *err)
{
    const char *name = NULL;
    const struct seccomp_filter *filter;
    int code = find_name(container, &name, err);
    if (code != 0 || name == NULL)
        return code;
    code = compile(container->owner, name, container->seccomp_profile,
                   container_capabilities(container), &filter, err);
    forget(container);
    if (code == 0)
        order_put_data(order, ORDER_SECCOMP, filter->data.data, filter->data.size);
    return code;
}

// Not even a session may run without its profile.
static bool is_needed(const struct container *)
{
    return true;
}

const struct isolator isolator_linux_seccomp = {
    .name = "linux/seccomp",
    .needs = ISOLATOR_NEEDS_ROOT,
    .start = start,
    .is_needed = is_needed,
    .stop = stop,
    .check = check,
    .arrange = arrange,
    .enter = enter,
    .forget = forget,
};
