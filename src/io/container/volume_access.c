// SPDX-License-Identifier: Apache-2.0

#include "container/volume_access.h"

#include <endian.h>
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/buf.h"
#include "base/mem.h"
#include "container/user.h"

#define ACL_NAME "system.posix_acl_access"

// The kernel's format: a version, and then entries in the order of their tags.
enum { ACL_VERSION = 2, ACL_SIZE_MAX = 65536 };
enum {
    TAG_OWNER = 1,
    TAG_USER = 2,
    TAG_OWN_GROUP = 4,
    TAG_GROUP = 8,
    TAG_MASK = 16,
    TAG_OTHER = 32
};

struct acl_entry {
    uint16_t tag, rights;
    uint32_t id;
};

struct acl {
    uint32_t version;
    struct acl_entry entries[];
};

static void put_entry(struct buf *acl, unsigned tag, unsigned rights, uint32_t id)
{
    const struct acl_entry entry = {htole16((uint16_t)tag), htole16(rights & 7), htole32(id)};
    buf_append(acl, &entry, sizeof(entry));
}

static bool is_operators(const char *directory)
{
    AUTO_FREE struct acl *acl = mem_alloc(ACL_SIZE_MAX);
    ssize_t size = getxattr(directory, ACL_NAME, acl, ACL_SIZE_MAX);
    for (ssize_t i = 0; i < size / (ssize_t)sizeof(acl->entries[0]); i++) {
        unsigned tag = le16toh(acl->entries[i].tag);
        if (tag == TAG_GROUP || (tag == TAG_USER && acl->entries[i].rights != 0))
            return true;
    }
    return false;
}

int volume_access_deny(const char *directory, const char *const *users, size_t count,
                       struct error *err)
{
    struct stat there;
    if (stat(directory, &there) < 0 || is_operators(directory))
        return 0;
    if (count == 0) {
        (void)removexattr(directory, ACL_NAME); // most directories have none
        return 0;
    }
    AUTO_BUF struct buf acl = BUF_INIT;
    buf_append(&acl, &(uint32_t){htole32(ACL_VERSION)}, sizeof(uint32_t));
    put_entry(&acl, TAG_OWNER, there.st_mode >> 6, UINT32_MAX);
    for (size_t i = 0; i < count; i++) {
        struct user *user = user_lookup.find(users[i], 0, err);
        if (user != NULL && user->uid != 0)
            put_entry(&acl, TAG_USER, 0, user->uid);
        user_free(user);
    }
    put_entry(&acl, TAG_OWN_GROUP, there.st_mode >> 3, UINT32_MAX);
    put_entry(&acl, TAG_MASK, there.st_mode >> 3, UINT32_MAX);
    put_entry(&acl, TAG_OTHER, there.st_mode, UINT32_MAX);
    if (setxattr(directory, ACL_NAME, acl.data, acl.size, 0) < 0)
        return error_errno(err, -errno, "Failed to set the ACL of '%s'", directory);
    return 0;
}
