// SPDX-License-Identifier: Apache-2.0
//
// Finds the cgroups of a container that an agent with another --cgroups_root, --launcher or
// --isolation started. The container stays where it is, so it needs a driver for those places.
// /proc/PID/cgroup of its supervisor names them, in lines of "NUMBER:CONTROLLERS:PATH".

#include <stdio.h>
#include <string.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/cgroup_driver.h"

struct former {
    struct containerizer_options options; // the agent's, but with the former root
    char *root;
    struct cgroup_driver *driver;
};

struct place {
    const char *root;     // NULL: no line names the container
    uint32_t controllers; // of version 1
    bool has_other;       // it is in a hierarchy that the present driver does not use
};

static uint32_t parse_controllers(char *names)
{
    uint32_t all = 0;
    for (const char *name; (name = strsep(&names, ",")) != NULL;)
        for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++)
            if (strcmp(name, cgroup_controller_names[i]) == 0)
                all |= UINT32_C(1) << i;
    return all;
}

// The result points into `lines`.
static struct place parse_place(char *lines, const char *id, uint32_t used)
{
    struct place place = {0};
    AUTO_FREE char *name = mem_printf("/%s", id);
    for (char *path; (path = strsep(&lines, "\n")) != NULL;) {
        (void)strsep(&path, ":");
        char *names = strsep(&path, ":");
        char *end = path != NULL && path[0] == '/' ? strstr(path + 1, name) : NULL;
        if (end == NULL)
            continue;
        *end = '\0';
        uint32_t controllers = parse_controllers(names);
        place.root = path + 1;
        place.controllers |= controllers;
        place.has_other |= controllers != 0 && (controllers & used) == 0;
    }
    return place;
}

static bool has_container(struct cgroup_driver *driver, const char *id)
{
    struct cgroup *cgroup = cgroup_adopt(driver, id);
    bool exists = cgroup_exists(cgroup);
    cgroup_free(cgroup);
    return exists;
}

static struct cgroup_driver *get_former(struct map *formers,
                                        const struct containerizer_options *options,
                                        const char *root, uint32_t wanted)
{
    AUTO_FREE char *key = mem_printf("%x:%s", wanted, root);
    struct former *former = map_get(formers, key);
    if (former != NULL)
        return former->driver;
    former = mem_zalloc(sizeof(*former));
    former->options = *options;
    former->options.cgroups_root = former->root = mem_strdup(root);
    map_put(formers, key, former);
    struct error err;
    if (cgroup_driver_open(&former->options, wanted, &former->driver, &err) < 0)
        log_warning("The cgroups in '%s' cannot be taken over: %s", root, err.text);
    return former->driver;
}

struct cgroup_driver *cgroup_driver_find(struct map *formers, struct cgroup_driver *present,
                                         const struct containerizer_options *options,
                                         const char *id, pid_t pid)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)pid);
    AUTO_FREE char *lines = NULL;
    if (pid <= 0 || file_read(path, CGROUP_STAT_SIZE, &lines, NULL, NULL) < 0)
        return present;
    uint32_t used = 0;
    for (int i = 0; present != NULL && i < CGROUP_CONTROLLER_COUNT; i++)
        used |= cgroup_driver_has(present, i) ? UINT32_C(1) << i : 0;
    struct place place = parse_place(lines, id, used);
    bool has_same_root = present != NULL && has_container(present, id);
    bool is_v2 = place.controllers == 0;
    if (place.root == NULL ||
        (has_same_root && (is_v2 || (!place.has_other && (used & ~place.controllers) == 0))))
        return present;
    // In a cgroup namespace the path may differ from the root's name, so the flag goes first.
    struct cgroup_driver *former =
        get_former(formers, options, has_same_root ? options->cgroups_root : place.root,
                   is_v2 ? used : place.controllers);
    return former != NULL ? former : present;
}

void cgroup_driver_free_formers(struct map *formers)
{
    MAP_FOREACH (formers, entry) {
        struct former *former = entry->value;
        cgroup_driver_free(former->driver);
        mem_free(former->root);
        mem_free(former);
    }
    map_free(formers);
}
