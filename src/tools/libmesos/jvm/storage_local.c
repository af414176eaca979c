// SPDX-License-Identifier: Apache-2.0
//
// The backend of LevelDBState: variables in a local file. Each is stored as Mesos' message Entry
// under the key "variables/<name>". Requests run synchronously in the calling thread.

#include <string.h>

#include "base/mem.h"
#include "libmesos/jvm/local.h"
#include "libmesos/jvm/state.h"

#define PREFIX "variables/"

struct local_storage {
    struct storage storage; // the first member
    struct local *local;
};

static void take_names(void *ctx, int result, const struct store_item *items, size_t count,
                       const struct error *)
{
    (void)result;
    size_t skip = strlen(PREFIX);
    for (size_t i = 0; i < count; i++)
        if (strncmp(items[i].key, PREFIX, skip) == 0)
            buf_append(ctx, items[i].key + skip, strlen(items[i].key + skip) + 1);
}

static int run(struct local *l, struct state_request *r, struct error *err)
{
    if (r->op == STATE_NAMES)
        return local_walk(l, take_names, &r->names, err);
    AUTO_FREE char *key = mem_printf(PREFIX "%s", r->variable->name);
    AUTO_BUF struct buf entry = BUF_INIT;
    int found = local_read(l, key, &entry, err);
    if (found >= 0)
        found = state_find(r, found == STORE_ABSENT ? NULL : &entry, err);
    if (found != STATE_CHANGE)
        return found;
    buf_clear(&entry);
    variable_put_entry(r->variable, &entry);
    struct store_item item = {.key = key, .value = entry.data, .size = entry.size};
    if (r->op == STATE_EXPUNGE)
        item.value = NULL;
    int written = local_write(l, &item, 1, err);
    r->is_true = written == 0;
    return written;
}

static void ask(struct storage *storage, struct future *f)
{
    struct local *l = CONTAINER_OF(storage, struct local_storage, storage)->local;
    struct error why = {0};
    pthread_mutex_lock(&l->lock);
    int r = run(l, CONTAINER_OF(f, struct state_request, future), &why);
    pthread_mutex_unlock(&l->lock);
    future_finish(f, r < 0 ? &why : NULL);
}

static void close_storage(struct storage *storage)
{
    struct local_storage *s = CONTAINER_OF(storage, struct local_storage, storage);
    local_close(s->local);
    mem_free(s);
}

int storage_local_open(const char *path, struct storage **ret_storage, struct error *err)
{
    struct local *local;
    int r = local_open(path, &local, err);
    if (r < 0)
        return r;
    struct local_storage *s = mem_zalloc(sizeof(*s));
    s->storage = (struct storage){.ask = ask, .close = close_storage};
    s->local = local;
    *ret_storage = &s->storage;
    return 0;
}
