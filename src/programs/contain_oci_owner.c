// SPDX-License-Identifier: Apache-2.0
//
// What an OCI container gets of its owner's account: the host's paths that she may open, and for a
// job her name, ids and groups. Such a job enters no user namespace. It has her plain uid and no
// capabilities, and the image's root files are hers through the idmapped layers.

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/mount.h>

#include "contain_oci.h"

void contain_owner_take_record(const struct order_record *record)
{
    struct contain_oci *c = &contain_oci;
    int64_t number = 0;
    if (record->tag == ORDER_OCI_ACCOUNT)
        c->account = record->data;
    if (record->tag == ORDER_MOUNT && order_number(record, 0, &number) == 0)
        c->has_host_paths |= (number & ORDER_MOUNT_OF_OWNER) != 0;
    if (record->tag != ORDER_OCI_GROUPS)
        return;
    c->owner_group_count = record->size / sizeof(int64_t);
    c->owner_groups = contain_allocate(c->owner_group_count + 1, sizeof(*c->owner_groups));
    if (c->owner_groups == NULL)
        contain_fail("Failed to read the order", NULL);
    for (size_t i = 0; order_number(record, i, &number) == 0; i++)
        c->owner_groups[i] = (gid_t)number;
}

// ---- paths of the host ----

// Opens a path with the owner's file system ids, which drops root's capabilities for files. Links
// in /proc are refused, since the remaining capabilities would follow them into any process.
static int open_as_owner(const char *path)
{
    const struct contain_oci *c = &contain_oci;
    struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_NO_MAGICLINKS};
    errno = EPERM;
    if (c->owner_group_count == 0 || setgroups(c->owner_group_count, c->owner_groups) < 0)
        contain_fail("Failed to take the groups of the task's user", NULL);
    (void)setfsgid(c->owner_groups[0]);
    (void)setfsuid(c->owner);
    if ((gid_t)setfsgid((gid_t)-1) != c->owner_groups[0] || (uid_t)setfsuid((uid_t)-1) != c->owner)
        contain_fail("Failed to take the ids of the task's user", NULL);
    // Asking for a directory lets an automounter mount it.
    struct open_how of_directory = {.flags = how.flags | O_DIRECTORY, .resolve = how.resolve};
    int fd = (int)syscall(SYS_openat2, AT_FDCWD, path, &of_directory, sizeof(how));
    if (fd < 0 && errno == ENOTDIR)
        fd = (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof(how));
    bool is_open = false;
    for (int right = X_OK; fd >= 0 && right <= R_OK && !is_open; right <<= 1)
        is_open = syscall(SYS_faccessat2, fd, "", right, AT_EMPTY_PATH | AT_EACCESS) == 0;
    int code = errno;
    (void)setfsuid(0);
    (void)setfsgid(0);
    if (setgroups(0, NULL) < 0)
        contain_fail("Failed to set the supplementary groups", NULL);
    if (fd >= 0 && !is_open)
        close(fd);
    errno = code;
    return is_open ? fd : -1;
}

int contain_owner_copy_mounts(const char *path, bool is_optional)
{
    int source = open_as_owner(path);
    if (source < 0 && is_optional)
        return -1;
    if (source < 0)
        contain_fail("The task's user cannot open the host's path", path);
    int tree = contain_copy_mounts(source, path);
    close(source);
    // The host's setuid programs would trust the image's /etc.
    struct mount_attr nosuid = {.attr_set = MOUNT_ATTR_NOSUID};
    if (syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &nosuid,
                sizeof(nosuid)) < 0)
        contain_fail("Failed to take rights from the programs in", path);
    return tree;
}

// ---- a job's account ----

// The first entry for a name or an id counts, so the owner's entries come before the image's.
// Nothing is mounted in the image yet, and no other process can change it.
static void prepend(int root, int etc, const char *path, const char *entries)
{
    const char *name = strrchr(path, '/') + 1;
    struct oci_text former = contain_oci_read_accounts(root, path);
    (void)unlinkat(etc, name, 0);
    int fd = openat(etc, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd < 0 || dprintf(fd, "%s%.*s", entries, (int)former.size, former.data) < 0)
        contain_fail("Failed to write the image's", path);
    close(fd);
    free((void *)former.data);
    contain_give_to_root(etc, name);
}

// Lists the owner's groups. Only those of /etc/group get a name: this program has no name service.
static char *list_groups(void)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size), *in = fopen("/etc/group", "re");
    if (out == NULL)
        contain_fail("Failed to list the groups", NULL);
    for (const struct group *one; in != NULL && (one = fgetgrent(in)) != NULL;) {
        size_t i = 0;
        while (i < contain_oci.owner_group_count && contain_oci.owner_groups[i] != one->gr_gid)
            i++;
        if (i < contain_oci.owner_group_count)
            fprintf(out, "%s:x:%u:\n", one->gr_name, one->gr_gid);
    }
    if (in != NULL)
        fclose(in);
    fclose(out);
    return text;
}

void contain_owner_add_account(int root)
{
    int etc = contain_place(root, "/etc", true);
    char *groups = list_groups();
    prepend(root, etc, "/etc/passwd", contain_oci.account);
    prepend(root, etc, "/etc/group", groups);
    free(groups);
    close(etc);
}

void contain_owner_become(void)
{
    const struct contain_oci *c = &contain_oci;
    if (prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) < 0)
        contain_fail("Failed to give up new privileges", NULL);
    contain_become_user(&(struct contain_user){.has_user = true,
                                               .uid = c->owner,
                                               .gid = c->owner_groups[0],
                                               .groups = c->owner_groups,
                                               .group_count = c->owner_group_count,
                                               .has_bounding = true});
    contain_oci.is_outside = false;
}
