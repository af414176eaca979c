// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/stored.h"

void marathon_keep(struct marathon *m, const struct stored_kind *kind, const char *id)
{
    AUTO_BUF struct buf key = BUF_INIT;
    buf_printf(&key, "%s%s%s", kind->prefix, id[0] == '/' || id[0] == '\0' ? "" : "/", id);
    map_put(&m->unwritten, key.data, (void *)(uintptr_t)kind);
}

bool stored_has_key(const struct stored_kind *kind, const char *key)
{
    if (!text_starts_with(key, kind->prefix))
        return false;
    return kind->id == STORED_ALONE || key[strlen(kind->prefix)] == '/';
}

const char *stored_id_of(const struct stored_kind *kind, const char *key)
{
    const char *rest = key + strlen(kind->prefix);
    return kind->id == STORED_BY_NAME && rest[0] == '/' ? rest + 1 : rest;
}

char *stored_write_nothing(const struct marathon *, const char *id)
{
    (void)id;
    return NULL;
}
