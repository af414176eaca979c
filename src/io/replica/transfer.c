// SPDX-License-Identifier: Apache-2.0
//
// Moves between ZooKeeper and a group. A new leader does this before the daemon gets its load.
// MARK_KEY in ZooKeeper says that the entries beside it must not be served:
//
//   into a group:  mark LEAVING ─> one batch to the group ─> mark GONE
//   back:          mark GONE ─> delete and write the entries ─> remove the mark
//
// Each step may be repeated after a crash. The group's leader loads from ZooKeeper like any leader
// there: only with the lowest znode, and fencing its predecessor. So it waits for the masters that
// still run there, and misses none of their writes.

#include "replica/transfer.h"

#include <errno.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "replica/places/place.h"
#include "replica/registry_id.h"
#include "replica/zookeeper/store_zookeeper.h"

#define MARK_KEY "moved_to_group"
#define LEAVING "leaving"
#define GONE "gone"
#define COMPLAINT_NS (5 * NS_PER_S)

enum { LARGE_SIZE = 128 * 1024 };

struct transfer {
    struct env *env;
    const struct replica_options *options;
    struct store *store;
    struct store *source; // ZooKeeper, while a group takes its entries
    bool is_source_done;
    struct transfer_items items; // on their way
    bool has_file;               // that they came from, and it is not yet set aside
    bool has_followed;           // another process has led
    bool awaits_znode;
    char *znode;          // by which we lead in ZooKeeper; NULL: none yet
    struct error refusal; // by ZooKeeper, for good
    store_loaded_fn *loaded;
    void *ctx;
    struct env_hook flush;
    struct timer complaint;
};

static void flush(struct env_hook *hook, struct instant)
{
    struct transfer *t = CONTAINER_OF(hook, struct transfer, flush);
    if (t->is_source_done)
        t->source = store_free(t->source);
    if (t->source != NULL)
        store_flush(t->source);
    store_flush(t->store);
}

static void touch(struct transfer *t)
{
    env_at_turn_end(t->env, &t->flush);
}

static void fail(struct transfer *t, int result, const struct error *why)
{
    t->loaded(t->ctx, result, NULL, 0, why);
}

static const struct store_item *find_item(const struct store_item *items, size_t count,
                                          const char *key)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(items[i].key, key) == 0)
            return &items[i];
    return NULL;
}

// NULL removes the mark.
static void set_mark(struct transfer *t, struct store *store, const char *value,
                     store_durable_fn *durable)
{
    const struct store_item mark = {MARK_KEY, value, value != NULL ? strlen(value) : 0};
    store_apply(store, &mark, 1, durable, t);
    touch(t);
}

static void load_for_daemon(struct transfer *t)
{
    transfer_items_free(&t->items);
    store_load(t->store, t->loaded, t->ctx);
    touch(t);
}

// ---- from ZooKeeper into a group ----

// The mark LEAVING keeps masters off the entries too, so a failure here does no harm.
static void on_marked_gone(void *ctx, int result, const struct error *)
{
    (void)result;
    struct transfer *t = ctx;
    t->is_source_done = true;
    touch(t);
}

static void on_taken(void *ctx, int result, const struct error *err)
{
    struct transfer *t = ctx;
    if (result < 0) {
        fail(t, result, err);
        return;
    }
    log_info("Moved the %s from ZooKeeper into the group: %zu entries", t->options->content,
             t->items.count);
    set_mark(t, t->source, GONE, on_marked_gone);
    load_for_daemon(t);
}

static void on_marked_leaving(void *ctx, int result, const struct error *err)
{
    struct transfer *t = ctx;
    if (result < 0) {
        fail(t, result, err);
        return;
    }
    // A blank registry has a format, which is not that of entries without one.
    size_t count = t->items.count;
    if (find_item(t->items.items, count, REGISTRY_FORMAT_KEY) == NULL)
        t->items.items[count++] = (struct store_item){.key = REGISTRY_FORMAT_KEY};
    store_apply(t->store, t->items.items, count, on_taken, t);
    touch(t);
}

static void on_source_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                             const struct error *err)
{
    struct transfer *t = ctx;
    if (result < 0 && result != -ENOENT) {
        fail(t, result, err);
        return;
    }
    const struct store_item *mark = find_item(items, count, MARK_KEY);
    bool is_gone = mark != NULL &&
                   (mark->size != strlen(LEAVING) || memcmp(mark->value, LEAVING, mark->size) != 0);
    if (is_gone)
        log_warning("This group begins with an empty %s. The one in ZooKeeper is stale: it was "
                    "moved into a group before",
                    t->options->content);
    if (is_gone || count == 0) {
        t->is_source_done = true;
        load_for_daemon(t);
        return;
    }
    transfer_items_copy(items, count, &t->items);
    if (mark != NULL)
        t->items.items[mark - items] = t->items.items[--t->items.count];
    set_mark(t, t->source, LEAVING, on_marked_leaving);
}

static void take_from_zookeeper(struct transfer *t)
{
    const struct replica_options *o = t->options;
    const struct store_zookeeper_options options = {
        .url = o->zk,
        .session_timeout_ns = o->zk_session_timeout_ns,
        .fetch_timeout_ns = 60 * NS_PER_S,
        .store_timeout_ns = 60 * NS_PER_S,
        .must_exist = true,
    };
    struct error err = t->refusal;
    t->awaits_znode = false;
    env_timer_cancel(t->env, &t->complaint);
    if (err.code != 0 || store_zookeeper_new(t->env, &options, &t->source, &err) < 0) {
        fail(t, err.code, &err);
        return;
    }
    store_set_leader(t->source, t->znode);
    store_load(t->source, on_source_loaded, t);
    touch(t);
}

void transfer_note_announced(struct transfer *t, const char *znode, const struct error *why)
{
    mem_free(t->znode);
    t->znode = mem_strdup(znode);
    if (why != NULL)
        t->refusal = *why;
    if (t->awaits_znode)
        take_from_zookeeper(t);
}

static void complain(struct timer *timer, struct instant)
{
    struct transfer *t = CONTAINER_OF(timer, struct transfer, complaint);
    log_warning("The group's %s is empty, so it waits to take over what --zk holds. ZooKeeper must "
                "be up, and whoever leads there must be stopped",
                t->options->content);
    env_timer_set(t->env, timer, 12 * COMPLAINT_NS);
}

static void set_file_aside(struct transfer *t, bool was_taken)
{
    const struct replica_options *o = t->options;
    const char *name = o->members != NULL ? o->file_name : o->log_name;
    const char *place = o->members != NULL ? "the group" : "ZooKeeper";
    if (!t->has_file)
        return;
    if (was_taken)
        log_info("Moved the %s from %s into %s: %zu entries. That file is renamed to %s.old",
                 o->content, name, place, t->items.count, name);
    else
        log_warning("%s/%s is not used, because %s has its %s from elsewhere. It is renamed to "
                    "%s.old",
                    o->work_dir, name, place, o->content, name);
    t->has_file = false;
    transfer_set_aside_later(t->env, o, name);
}

static void on_group_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                            const struct error *err)
{
    struct transfer *t = ctx;
    if (result < 0 || !registry_is_blank(items, count) || t->options->zk == NULL) {
        t->loaded(t->ctx, result, items, count, err);
    } else if (t->znode != NULL || t->refusal.code != 0) {
        take_from_zookeeper(t);
    } else {
        t->awaits_znode = true;
        env_timer_set(t->env, &t->complaint, COMPLAINT_NS);
    }
}

// ---- from a group into ZooKeeper ----

static void on_returned(void *ctx, int result, const struct error *err)
{
    struct transfer *t = ctx;
    if (result < 0) {
        fail(t, result, err);
        return;
    }
    set_file_aside(t, true);
    load_for_daemon(t);
}

// ZooKeeper takes only small batches. If one fails, all later ones do, and the mark stays.
static void write_to_zookeeper(struct transfer *t, const struct store_item *stale, size_t count)
{
    set_mark(t, t->store, GONE, NULL);
    for (size_t i = 0; i < count; i++)
        if (strcmp(stale[i].key, MARK_KEY) != 0)
            store_apply(t->store, &(struct store_item){.key = stale[i].key}, 1, NULL, NULL);
    for (const struct store_item *item = t->items.items; item < t->items.items + t->items.count;
         item++) {
        if (item->size > LARGE_SIZE && t->options->apply_large != NULL)
            t->options->apply_large(t->store, item);
        else
            store_apply(t->store, item, 1, NULL, NULL);
    }
    set_mark(t, t->store, NULL, on_returned);
}

static void on_zookeeper_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                                const struct error *err)
{
    struct transfer *t = ctx;
    const struct replica_options *o = t->options;
    bool is_marked = find_item(items, count, MARK_KEY) != NULL, has_items = t->items.arena != NULL;
    struct error why;
    if (result == 0 && has_items && (is_marked || registry_is_blank(items, count))) {
        write_to_zookeeper(t, items, count);
    } else if (is_marked) {
        error_set(&why, -ESTALE,
                  "The %s in ZooKeeper is stale: it was moved into a group. Start with --%s, or "
                  "move it back with --leave_group on a member",
                  o->content, o->members_flag);
        fail(t, why.code, &why);
    } else if (result == 0 && has_items && !t->has_followed) {
        error_set(&why, -EEXIST,
                  "ZooKeeper holds a %s already, which --leave_group does not overwrite. Give --zk "
                  "another path, or delete %s/%s to use the one that is there",
                  o->content, o->work_dir, o->log_name);
        fail(t, why.code, &why);
    } else {
        transfer_items_free(&t->items);
        t->loaded(t->ctx, result, items, count, err);
    }
}

// ---- alone ----

static void on_file_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                           const struct error *err)
{
    struct transfer *t = ctx;
    struct error why;
    if (result == 0 && transfer_check_kind(t->options, items, count, &why) < 0)
        fail(t, transfer_refuse_file(t->options, &why), &why);
    else
        t->loaded(t->ctx, result, items, count, err);
}

// ---- life ----

const struct transfer_items *transfer_founding(const struct transfer *t)
{
    return &t->items;
}

void transfer_note_leader(struct transfer *t, bool is_self, bool has_founded)
{
    if (t->options->members != NULL) {
        set_file_aside(t, has_founded);
        if (t->loaded == NULL)
            transfer_items_free(&t->items);
    } else if (!is_self && t->loaded == NULL) {
        // The items stay, because that leader may lack them, and end.
        t->has_followed = true;
        set_file_aside(t, false);
    }
}

void transfer_load(struct transfer *t, store_loaded_fn *loaded, void *ctx)
{
    const struct replica_options *o = t->options;
    t->loaded = loaded;
    t->ctx = ctx;
    if (o->members != NULL)
        store_load(t->store, on_group_loaded, t);
    else if (place_of(o) == &place_zookeeper)
        store_load(t->store, on_zookeeper_loaded, t);
    else if (place_of(o) == &place_alone)
        store_load(t->store, on_file_loaded, t);
    else
        store_load(t->store, loaded, ctx);
}

struct transfer *transfer_new(struct env *env, const struct replica_options *options,
                              struct store *store, struct transfer_items *items)
{
    struct transfer *t = mem_zalloc(sizeof(*t));
    t->env = env;
    t->options = options;
    t->store = store;
    t->items = *items;
    t->has_file = items->arena != NULL;
    *items = (struct transfer_items){0};
    t->flush.run = flush;
    list_init(&t->flush.link);
    t->complaint.run = complain;
    return t;
}

struct transfer *transfer_end(struct transfer *t)
{
    if (t == NULL)
        return NULL;
    store_free(t->source);
    env_hook_cancel(&t->flush);
    env_timer_cancel(t->env, &t->complaint);
    transfer_items_free(&t->items);
    mem_free(t->znode);
    mem_free(t);
    return NULL;
}
