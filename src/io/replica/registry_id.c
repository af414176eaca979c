// SPDX-License-Identifier: Apache-2.0

#include "replica/registry_id.h"

#include <string.h>
#include <unistd.h>

#include "model/migration.h"

bool registry_is_blank(const struct store_item *items, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(items[i].key, CLUSTER_KEY) != 0 &&
            strcmp(items[i].key, REGISTRY_FORMAT_KEY) != 0)
            return false;
    return true;
}

struct cluster_claim registry_read_cluster(const char *path)
{
    struct cluster_claim claim = {0};
    struct store *store;
    struct error err;
    if (access(path, F_OK) != 0 || store_sqlite_open(path, &store, &err) != 0)
        return claim;
    AUTO_BUF struct buf value = BUF_INIT;
    if (store_read(store, CLUSTER_KEY, &value, &err) == 0)
        cluster_entry_decode(value.data, value.size, &claim, NULL);
    store_free(store);
    return claim;
}
