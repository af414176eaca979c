// SPDX-License-Identifier: Apache-2.0

#include "access/secrets.h"

#include "access/internal.h"
#include "model/id_range.h"
#include "model/stored_secret.h"

// No stored owner or name has a slash, so only its own pair finds a secret.
static char *make_key(const char *owner, const char *name)
{
    return mem_printf("%s/%s", owner, name);
}

const Meseta__Access__Secret *access_find_secret(const struct access *a, const char *owner,
                                                 const char *name)
{
    AUTO_FREE char *key = make_key(owner, name);
    return access_get(a, ACCESS_SECRETS, key);
}

struct secrets_use {
    size_t count, size;
};

// Adds up the secrets of `owner`, or of everybody for NULL, without `except`.
static struct secrets_use measure(const struct access *a, const char *owner,
                                  const Meseta__Access__Secret *except)
{
    struct secrets_use use = {0};
    MAP_FOREACH (&a->tables[ACCESS_SECRETS], entry) {
        const Meseta__Access__Secret *one = entry->value;
        if (one != except && (owner == NULL || strcmp(one->owner, owner) == 0)) {
            use.count++;
            use.size += one->value.len;
        }
    }
    return use;
}

static int check_room(struct secrets_use use, size_t size, const char *who, size_t count_max,
                      size_t mib_max, struct error *err)
{
    if (use.count < count_max && use.size + size <= mib_max << 20)
        return 0;
    return error_set(err, -EPERM,
                     "%s may have %zu secrets, with %zu MiB in all. Make room with `mesos secret "
                     "remove`",
                     who, count_max, mib_max);
}

static bool is_owner(const char *owner)
{
    for (const char *at = owner; *at != '\0'; at++)
        if ((unsigned char)*at < ' ' || *at == '/')
            return false;
    return owner[0] != '\0' && strlen(owner) <= ID_OWNER_SIZE_MAX;
}

int access_put_secret(struct access *a, const Meseta__Access__Secret *secret, struct error *err)
{
    size_t size = secret->value.len;
    if (!is_owner(secret->owner))
        return error_set(err, -EINVAL, "The owner of a secret is a user or a project");
    if (!stored_secret_is_name(secret->name) && !stored_login_is_name(secret->name))
        return error_set(err, -EINVAL, "A secret's name has " STORED_SECRET_NAME_RULE);
    if (size > STORED_SECRET_SIZE_MAX)
        return error_set(err, -EINVAL, "A secret has at most %d KiB", STORED_SECRET_SIZE_MAX >> 10);
    AUTO_FREE char *key = make_key(secret->owner, secret->name);
    const Meseta__Access__Secret *former = access_get(a, ACCESS_SECRETS, key);
    if (former != NULL && former->value.len == size &&
        (size == 0 || memcmp(former->value.data, secret->value.data, size) == 0))
        return 1;
    int r = check_room(measure(a, secret->owner, former), size, "A user or project",
                       OWNER_SECRETS_MAX, OWNER_SECRETS_MIB_MAX, err);
    if (r == 0)
        r = check_room(measure(a, NULL, former), size, "The cluster", CLUSTER_SECRETS_MAX,
                       CLUSTER_SECRETS_MIB_MAX, err);
    if (r == 0)
        access_put(a, ACCESS_SECRETS, key, &secret->base);
    return r;
}

int access_remove_secret(struct access *a, const char *owner, const char *name, struct error *err)
{
    AUTO_FREE char *key = make_key(owner, name);
    if (access_get(a, ACCESS_SECRETS, key) == NULL)
        return error_set(err, -ENOENT, "'%s' has no secret '%s'. See `mesos secret list`", owner,
                         name);
    access_delete(a, ACCESS_SECRETS, key);
    return 0;
}
