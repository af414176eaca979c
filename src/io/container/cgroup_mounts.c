// SPDX-License-Identifier: Apache-2.0
//
// Parses the mount table. A line is "id parent dev root mountpoint options [tags] - type source
// superoptions". A version 1 hierarchy lists its controllers in the super options.

#include "container/cgroup_mounts.h"

#include <errno.h>
#include <string.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"

enum { MOUNTINFO_SIZE_MAX = 16 * 1024 * 1024 };

void mountinfo_unescape(char *text)
{
    char *out = text;
    for (const char *in = text; *in != '\0';) {
        if (in[0] == '\\' && in[1] >= '0' && in[1] <= '3' && in[2] >= '0' && in[2] <= '7' &&
            in[3] >= '0' && in[3] <= '7') {
            *out++ = (char)(((in[1] - '0') << 6) | ((in[2] - '0') << 3) | (in[3] - '0'));
            in += 4;
        } else {
            *out++ = *in++;
        }
    }
    *out = '\0';
}

static bool is_under(const char *path, const char *directory)
{
    size_t size = strlen(directory);
    while (size > 1 && directory[size - 1] == '/')
        size--;
    return strncmp(path, directory, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

// Stores `mount` if it is the first one, or the first under `preferred`. Returns whether it did.
static bool offer(char **place, const char *mount, const char *preferred)
{
    if (*place != NULL && (is_under(*place, preferred) || !is_under(mount, preferred)))
        return false;
    mem_free(*place);
    *place = mem_strdup(mount);
    return true;
}

static void take_line(struct cgroup_mounts *mounts, char *line, const char *preferred)
{
    char *tail = strstr(line, " - ");
    if (tail == NULL)
        return;
    *tail = '\0';
    char *save = NULL;
    const char *type = strtok_r(tail + 3, " ", &save);
    (void)strtok_r(NULL, " ", &save);
    const char *options = strtok_r(NULL, " ", &save);
    char *mount = strtok_r(line, " ", &save);
    const char *root = NULL;
    for (int i = 0; i < 4 && mount != NULL; i++) {
        root = mount;
        mount = strtok_r(NULL, " ", &save);
    }
    if (type == NULL || options == NULL || mount == NULL)
        return;
    mountinfo_unescape(mount);
    if (strcmp(type, "cgroup2") == 0) {
        if (offer(&mounts->v2, mount, preferred)) {
            mounts->v2_is_closed =
                text_starts_with(root, "/..") && words_have_between(options, ",", "nsdelegate");
        }
    } else if (strcmp(type, "cgroup") == 0) {
        if (words_have_between(options, ",", "name=systemd"))
            offer(&mounts->systemd, mount, preferred);
        for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++)
            if (words_have_between(options, ",", cgroup_controller_names[i]))
                offer(&mounts->v1[i], mount, preferred);
    }
}

void cgroup_mounts_parse(struct cgroup_mounts *mounts, char *mountinfo, const char *preferred)
{
    char *save = NULL;
    for (char *line = strtok_r(mountinfo, "\n", &save); line != NULL;
         line = strtok_r(NULL, "\n", &save)) {
        take_line(mounts, line, preferred);
    }
}

// Sets v2_has to what the cgroup `directory` offers.
static int read_controllers(struct cgroup_mounts *mounts, const char *directory, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/cgroup.controllers", directory);
    AUTO_FREE char *controllers = NULL;
    int code = file_read(path, MOUNTINFO_SIZE_MAX, &controllers, NULL, err);
    if (code < 0)
        return code;
    for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++)
        mounts->v2_has[i] = words_have_between(controllers, " \n", cgroup_controller_names[i]);
    mounts->v2_has[CGROUP_BLKIO] = words_have_between(controllers, " \n", "io");
    // Version 2 has these functions built in, without a controller.
    static const int others[] = {CGROUP_FREEZER, CGROUP_CPUACCT, CGROUP_DEVICES, CGROUP_PERF_EVENT};
    for (size_t i = 0; i < ARRAY_COUNT(others); i++)
        mounts->v2_has[others[i]] = true;
    return 0;
}

int cgroup_mounts_find(struct cgroup_mounts *mounts, const char *preferred, struct error *err)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    int code = file_read("/proc/self/mountinfo", MOUNTINFO_SIZE_MAX, &text, &size, err);
    if (code < 0)
        return code;
    cgroup_mounts_parse(mounts, text, preferred);
    return mounts->v2 != NULL ? read_controllers(mounts, mounts->v2, err) : 0;
}

int cgroup_mounts_narrow(struct cgroup_mounts *mounts, const char *delegated, uint32_t wanted,
                         struct error *err)
{
    for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++)
        mem_free(TAKE_PTR(mounts->v1[i]));
    if (mounts->v2 == NULL)
        return 0;
    AUTO_FREE char *directory = mem_printf("%s%s", mounts->v2, delegated);
    int code = read_controllers(mounts, directory, err);
    mounts->v2_has[CGROUP_DEVICES] = mounts->v2_has[CGROUP_PERF_EVENT] = false;
    const uint32_t of_root =
        CGROUP_BIT(DEVICES) | CGROUP_BIT(PERF_EVENT) | CGROUP_BIT(NET_CLS) | CGROUP_BIT(NET_PRIO);
    for (int i = 0; code == 0 && i < CGROUP_CONTROLLER_COUNT; i++) {
        const char *name = cgroup_controller_names[i];
        if ((wanted >> i & 1) == 0 || mounts->v2_has[i])
            continue;
        if ((of_root >> i & 1) != 0)
            return error_set(err, -EPERM, "The 'cgroups/%s' isolator requires root permissions",
                             name);
        return error_set(err, -EPERM,
                         "The controller '%s' is not delegated to the cgroup '%s'. Root can add it "
                         "to Delegate= of the agent's unit, or of user@.service",
                         i == CGROUP_BLKIO ? "io" : name, directory);
    }
    return code;
}

void cgroup_mounts_free(struct cgroup_mounts *mounts)
{
    for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++)
        mem_free(mounts->v1[i]);
    mem_free(mounts->systemd);
    mem_free(mounts->v2);
    *mounts = (struct cgroup_mounts){0};
}

bool cgroup_mounts_needs(const struct cgroup_driver *driver, int controller)
{
    return controller == CGROUP_FREEZER || (driver->wanted >> controller & 1) != 0;
}

void cgroup_mounts_take_all(const struct cgroup_mounts *mounts, struct cgroup_driver *driver)
{
    for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++)
        if (mounts->v1[CGROUP_FREEZER] != NULL ? mounts->v1[i] != NULL : mounts->v2_has[i])
            driver->wanted |= UINT32_C(1) << i;
}

int cgroup_mounts_choose(const struct cgroup_mounts *mounts, const struct cgroup_driver *driver,
                         struct error *err)
{
    const char *missing_v1 = NULL, *missing_v2 = NULL;
    for (int i = 0; i < CGROUP_CONTROLLER_COUNT; i++) {
        if (!cgroup_mounts_needs(driver, i))
            continue;
        if (mounts->v1[i] == NULL && missing_v1 == NULL)
            missing_v1 = cgroup_controller_names[i];
        if (!mounts->v2_has[i] && missing_v2 == NULL)
            missing_v2 = cgroup_controller_names[i];
    }
    if (missing_v1 == NULL)
        return 1;
    if (mounts->v2_is_closed) {
        return error_set(err, -EPERM,
                         "This agent has a cgroup namespace of its own, but the host's cgroups at "
                         "'%s': start its container in the host's namespace (docker run "
                         "--cgroupns=host)",
                         mounts->v2);
    }
    if (mounts->v2 != NULL && missing_v2 == NULL)
        return 2;
    if (mounts->v2 == NULL)
        return error_set(err, -ENOENT, "The cgroup controller '%s' is not mounted", missing_v1);
    return error_set(err, -ENOENT,
                     "The cgroup controller '%s' is not mounted, and the cgroup2 tree at '%s' does "
                     "not offer '%s'",
                     missing_v1, mounts->v2, missing_v2);
}
