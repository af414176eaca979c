// SPDX-License-Identifier: Apache-2.0

#include "container/docker/inspect.h"

#include <errno.h>
#include <mntent.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "container/docker/places.h"
#include "wire/wire.h"

int docker_inspect_read(const char *text, size_t size, struct arena *arena,
                        const Meseta__DockerContainer **ret_container, struct error *err)
{
    ProtobufCMessage **messages;
    size_t count;
    int r = wire_json_decode_list(&meseta__docker_container__descriptor, arena, text, size,
                                  &messages, &count, err);
    if (r != 0) {
        error_wrap(err, r, "'docker inspect' printed what cannot be read");
        return -EBADMSG;
    }
    if (count != 1)
        return error_set(err, -EBADMSG, "'docker inspect' told of %zu containers", count);
    *ret_container = (const Meseta__DockerContainer *)(const void *)messages[0];
    return 0;
}

bool docker_inspect_has_started(const Meseta__DockerContainer *container)
{
    const Meseta__DockerState *state = container->state;
    return state->pid > 0 || (state->startedat != NULL && state->startedat[0] != '\0' &&
                              !text_starts_with(state->startedat, "0001-"));
}

static const char *address_in(const Meseta__DockerNetwork *network, bool is_ip6)
{
    const char *address = network == NULL ? NULL
                          : is_ip6        ? network->globalipv6address
                                          : network->ipaddress;
    return address != NULL && address[0] != '\0' ? address : NULL;
}

const char *docker_inspect_address(const Meseta__DockerContainer *container, const char *network,
                                   bool is_ip6)
{
    const Meseta__DockerNetworkSettings *settings = container->networksettings;
    if (settings == NULL)
        return NULL;
    const char *first = is_ip6 ? settings->globalipv6address : settings->ipaddress;
    first = first != NULL && first[0] != '\0' ? first : NULL;
    for (size_t i = 0; i < settings->n_networks; i++) {
        const char *address = address_in(settings->networks[i]->value, is_ip6);
        if (address != NULL && text_is_equal(settings->networks[i]->key, network))
            return address;
        first = first != NULL ? first : address;
    }
    return first;
}

// Asks the kernel, since not every engine tells. Without overlayfs, the root is a copy of the
// image.
static void put_layer(int pid, struct buf *lines)
{
    enum { MOUNT_SIZE_MAX = 64 * 1024 }; // the root's line names each layer of the image
    AUTO_FREE char *path = mem_printf("/proc/%d/mounts", pid), *line = mem_alloc(MOUNT_SIZE_MAX);
    FILE *table = setmntent(path, "re");
    if (table == NULL)
        return;
    const char *option = NULL;
    for (struct mntent row;
         option == NULL && getmntent_r(table, &row, line, MOUNT_SIZE_MAX) != NULL;)
        option = strcmp(row.mnt_dir, "/") == 0 ? hasmntopt(&row, "upperdir") : NULL;
    endmntent(table);
    const char *upper = option != NULL ? option + strlen("upperdir=") : "";
    if (upper[0] == '/')
        buf_printf(lines, "%c%.*s\n", DOCKER_PLACE_OWN, (int)strcspn(upper, ","), upper);
    else
        buf_printf(lines, "%c/proc/%d/root/.\n", DOCKER_PLACE_OWN, pid);
}

void docker_put_places(const Meseta__DockerContainer *container, struct buf *lines)
{
    put_layer((int)container->state->pid, lines);
    if (container->logpath != NULL)
        buf_printf(lines, "%c%s\n", DOCKER_PLACE_OWN, container->logpath);
    for (size_t i = 0; i < container->n_mounts; i++) {
        const Meseta__DockerMount *mount = container->mounts[i];
        if (text_is_equal(mount->type, "volume") && mount->source != NULL)
            buf_printf(lines, "%c%s\n", DOCKER_PLACE_VOLUME, mount->source);
    }
}
