// SPDX-License-Identifier: Apache-2.0
//
// A container with OciInfo starts only if nobody on this node has an id of its range. Otherwise it
// could act as that account. A thread reads the files at each launch, since accounts are added at
// any time. A directory server's accounts cannot be listed, so the default area avoids sssd's ids.

#include <errno.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "container/container.h"
#include "model/id_range.h"

enum { FILE_SIZE_MAX = 64 << 20 };

static void *find(const char *name, uint64_t first_id, struct error *err)
{
    static const struct {
        const char *path;
        enum id_file kind;
    } files[] = {
        {"/etc/passwd", ID_FILE_PASSWD},
        {"/etc/group", ID_FILE_GROUP},
        {"/etc/subuid", ID_FILE_SUBORDINATE},
        {"/etc/subgid", ID_FILE_SUBORDINATE},
    };
    static char is_free;
    (void)name;
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        AUTO_FREE char *text = NULL;
        int code = file_read(files[i].path, FILE_SIZE_MAX, &text, NULL, err);
        if (code == -ENOENT)
            continue;
        if (code < 0)
            return NULL;
        const char *holder = id_range_find_holder((uint32_t)first_id, files[i].kind, text);
        if (holder != NULL) {
            error_set(
                err, -EADDRINUSE,
                "The user's ids for containers, %u-%u, overlap those of '%.32s' in %s on this "
                "node. Change that entry, or choose free ids with `mesos cluster set "
                "oci_ids=FIRST-LAST` (the masters' --oci_ids)",
                (unsigned)first_id, (unsigned)first_id + ID_RANGE_SIZE - 1, holder, files[i].path);
            return NULL;
        }
    }
    return &is_free;
}

static void free_nothing(void *)
{
}

static const struct lookup_kind overlap_lookup = {
    .pool = ENV_POOL_USERS,
    .find = find,
    .free = free_nothing,
    .what = "The directory",
    .complaint = "does not answer. Containers with the runtime 'oci' wait for its list of accounts",
};

static void on_checked(struct lookup *lookup, const void *found, const struct error *err)
{
    struct container *container = CONTAINER_OF(lookup, struct container, lookup);
    CHECK(container->magic == CONTAINER_MAGIC && container->state == CONTAINER_QUEUED);
    if (found == NULL) {
        container_fail(container, "%s", err->text);
        return;
    }
    container->has_free_ids = true;
    container_enqueue(container);
}

bool container_has_free_ids(struct container *container)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    if (container->has_free_ids || info == NULL || info->oci == NULL ||
        !id_range_is_valid(info->oci->first_id)) // its isolator refuses that
        return true;
    container->lookup.on_found = on_checked;
    lookup_begin(container->owner->lookups, &overlap_lookup, "/etc", info->oci->first_id,
                 &container->lookup);
    return false;
}
