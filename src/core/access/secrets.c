// SPDX-License-Identifier: Apache-2.0

#include "access/secrets.h"

#include "access/internal.h"
#include "model/id_range.h"
#include "model/stored_secret.h"

// Returns "OWNER/NAME". The key is unique, since no stored owner or name has a slash.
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

// Checks that the owner may have `count` more secrets, and `size` more bytes.
static int check_room(const struct access *a, const char *owner, int64_t count, int64_t size,
                      struct error *err)
{
    int64_t count_left = CLUSTER_SECRETS_MAX, size_left = (int64_t)CLUSTER_SECRETS_MIB_MAX << 20;
    int64_t own_count = 0, own_size = 0;
    MAP_FOREACH (&a->tables[ACCESS_SECRETS], entry) {
        const Meseta__Access__Secret *one = entry->value;
        if (strcmp(one->owner, owner) == 0) {
            own_count++;
            own_size += (int64_t)one->value.len;
        } else {
            count_left--;
            size_left -= (int64_t)one->value.len;
        }
    }
    int count_max = (int)(count_left / SECRETS_COUNT_SHARES);
    int size_max = (int)(size_left / SECRETS_SIZE_SHARES);
    if ((count == 0 || own_count + count <= count_max) &&
        (size <= 0 || own_size + size <= size_max))
        return 0;
    return error_set(err, -EPERM,
                     "'%s' may have %d secrets, with %d KiB in all: that is its share of the "
                     "cluster's free room. Make room with `mesos secret remove`",
                     owner, count_max, size_max / 1024);
}

static bool has_value(const Meseta__Access__Secret *secret, ProtobufCBinaryData value)
{
    return secret->value.len == value.len &&
           (value.len == 0 || memcmp(secret->value.data, value.data, value.len) == 0);
}

const Meseta__Access__Secret *access_match_secret(const struct access *a, const char *owner,
                                                  const char *stem, ProtobufCBinaryData value)
{
    MAP_FOREACH (&a->tables[ACCESS_SECRETS], entry) {
        const Meseta__Access__Secret *one = entry->value;
        if (strcmp(one->owner, owner) == 0 && text_starts_with(one->name, stem) &&
            strchr(one->name + strlen(stem), '.') == NULL && has_value(one, value))
            return one;
    }
    return NULL;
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
    bool is_same = former != NULL && has_value(former, secret->value);
    int64_t growth = (int64_t)size - (former != NULL ? (int64_t)former->value.len : 0);
    int r = check_room(a, secret->owner, former == NULL, growth, err);
    if (r < 0)
        return r;
    if (!is_same)
        access_put(a, ACCESS_SECRETS, key, &secret->base);
    access_note_secret(a, secret->owner, secret->name, false);
    return is_same;
}

int access_remove_secret(struct access *a, const char *owner, const char *name, struct error *err)
{
    AUTO_FREE char *key = make_key(owner, name);
    if (access_get(a, ACCESS_SECRETS, key) == NULL)
        return error_set(err, -ENOENT, "'%s' has no secret '%s'. See `mesos secret list`", owner,
                         name);
    access_delete(a, ACCESS_SECRETS, key);
    access_note_secret(a, owner, name, true);
    return 0;
}
