// SPDX-License-Identifier: Apache-2.0
//
// Keeps the open orders, by agent. An order that is still open after WRITE_DELAY_NS goes into the
// registry, under "orders/NUMBER". Such writes are batched and only one is under way at a time, so
// killing many tasks does not hold up other writes.

#include "master/order_book.h"

#include <inttypes.h>
#include <string.h>

#define WRITE_DELAY_NS (100 * NS_PER_MS)
enum { BATCH_COUNT = 256 }; // an order takes less than 1 KiB

// ---- in memory ----

static const char *name_of(struct master *m, const Meseta__Registry__Order *what)
{
    size_t first = strlen(what->framework_id), second = strlen(what->target);
    char *name = arena_alloc(m->scratch, first + second + 3);
    name[0] = (char)('0' + what->kind);
    memcpy(name + 1, what->framework_id, first);
    name[first + 1] = '/'; // no id has one
    memcpy(name + first + 2, what->target, second + 1);
    return name;
}

struct order *order_find(struct master *m, const Meseta__Registry__Order *what)
{
    // The common case. This function runs whenever a task starts or ends.
    if (m->orders.by_agent.count == 0)
        return NULL;
    const struct map *book = map_get(&m->orders.by_agent, what->agent_id);
    return book != NULL ? map_get(book, name_of(m, what)) : NULL;
}

struct order_walk order_walk(struct master *m, const char *agent_id)
{
    struct order_walk walk = {0};
    const struct map *book = map_get(&m->orders.by_agent, agent_id);
    if (book == NULL)
        return walk;
    walk.orders = arena_calloc(m->scratch, book->count, sizeof(struct order *));
    MAP_FOREACH (book, entry)
        walk.orders[walk.count++] = entry->value;
    return walk;
}

static void count_teardown(struct master *m, const struct order *o, int change)
{
    if (o->what.kind != ORDER(TEARDOWN))
        return;
    struct map *counts = &m->orders.teardowns;
    uintptr_t count = (uintptr_t)map_get(counts, o->what.framework_id) + (uintptr_t)change;
    if (count == 0)
        map_remove(counts, o->what.framework_id);
    else
        map_put(counts, o->what.framework_id, (void *)count);
}

static struct order *add(struct master *m, const Meseta__Registry__Order *what)
{
    Meseta__Registry__Order copy = *what;
    char *name = (char *)(uintptr_t)name_of(m, what);
    char **texts[] = {&name, &copy.agent_id, &copy.framework_id, &copy.target, &copy.container_id};
    size_t count = ARRAY_COUNT(texts) - (copy.container_id == NULL), size = 0;
    for (size_t i = 0; i < count; i++)
        size += strlen(*texts[i]) + 1;
    struct order *o = mem_alloc(sizeof(*o) + size);
    char *at = (char *)(o + 1);
    for (size_t i = 0; i < count; i++) {
        size = strlen(*texts[i]) + 1;
        *texts[i] = memcpy(at, *texts[i], size);
        at += size;
    }
    *o = (struct order){.what = copy, .name = name};
    list_init(&o->unwritten);
    struct map *book = map_get(&m->orders.by_agent, copy.agent_id);
    if (book == NULL) {
        book = mem_zalloc(sizeof(*book));
        map_put(&m->orders.by_agent, copy.agent_id, book);
    }
    map_add_borrowed(book, o->name, o);
    count_teardown(m, o, 1);
    return o;
}

static const char *key_of(struct master *m, uint64_t number)
{
    return arena_printf(m->scratch, "orders/%" PRIu64, number);
}

static void delete_entry(struct master *m, uint64_t number)
{
    struct master_item item = {.key = key_of(m, number)};
    m->ops->apply(m->ctx, &item, 1, 0);
}

void order_end(struct master *m, struct order *o)
{
    if (o->number != 0) {
        delete_entry(m, o->number);
        m->orders.stored_count--;
    }
    count_teardown(m, o, -1);
    list_remove(&o->unwritten);
    struct map *book = map_get(&m->orders.by_agent, o->what.agent_id);
    map_remove(book, o->name);
    if (book->count == 0) {
        map_remove(&m->orders.by_agent, o->what.agent_id);
        map_free(book);
        mem_free(book);
    }
    mem_free(o);
}

// ---- writing ----

const char *order_container_of(const struct task *t)
{
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    master_task_copy_condition(t, t->framework->master->scratch, &status);
    const Mesos__V1__ContainerID *id =
        status.container_status != NULL ? status.container_status->container_id : NULL;
    while (id != NULL && id->parent != NULL)
        id = id->parent;
    return id != NULL && validate_id(id->value, NULL) == 0 ? id->value : NULL;
}

// The entry names the task's container. If a master fails before it has deleted the entry, the next
// one then spares a new task with the same id.
static struct master_item take_item(struct master *m, struct order *o)
{
    list_remove(&o->unwritten);
    if (o->number == 0) {
        o->number = ++m->orders.last_number;
        m->orders.stored_count++;
    }
    Meseta__Registry__Order what = o->what;
    const struct framework *f = master_framework(m, what.framework_id);
    const struct task *t = f != NULL ? map_get(&f->tasks, what.target) : NULL;
    if (t != NULL && strcmp(t->agent_id, what.agent_id) == 0)
        what.container_id = (char *)(uintptr_t)order_container_of(t);
    return master_item_put(m, key_of(m, o->number), &what.base);
}

static void write_soon(struct master *m)
{
    struct orders *orders = &m->orders;
    if (!list_is_empty(&orders->unwritten) && !orders->is_batch_open &&
        !timer_is_set(&orders->write_turn))
        timer_set(&m->timers, &orders->write_turn, time_add(m->now.mono, WRITE_DELAY_NS));
}

struct order_change {
    struct write write;
    int status; // for the waiter
    bool is_batch;
};

static void on_durable(struct write *write)
{
    struct order_change *change = CONTAINER_OF(write, struct order_change, write);
    struct master *m = write->master;
    m->orders.write_count--;
    if (change->is_batch)
        m->orders.is_batch_open = false;
    write_soon(m);
    master_answer(m, write->waiter, change->status, NULL);
}

static void free_change(struct write *write)
{
    mem_free(CONTAINER_OF(write, struct order_change, write));
}

static void write_items(struct master *m, struct order_change change,
                        const struct master_item *items, size_t count)
{
    struct order_change *own = mem_alloc(sizeof(*own));
    *own = change;
    own->write.on_durable = on_durable;
    own->write.release = free_change;
    m->orders.write_count++;
    master_write(m, &own->write, items, count);
}

static void on_write_turn(struct timer *timer, struct instant now)
{
    struct master *m = CONTAINER_OF(timer, struct master, orders.write_turn);
    struct master_item *items = arena_calloc(m->scratch, BATCH_COUNT, sizeof(*items));
    size_t count = 0;
    LIST_FOREACH (&m->orders.unwritten, struct order, unwritten, o) {
        if (count == BATCH_COUNT || o->due > now.mono ||
            m->orders.stored_count >= m->options.max_orders)
            break;
        items[count++] = take_item(m, o);
    }
    m->orders.is_batch_open = count > 0;
    if (count > 0)
        write_items(m, (struct order_change){.is_batch = true}, items, count);
    write_soon(m);
}

int order_write(struct master *m, struct order *o, void *waiter, int status)
{
    if (list_is_empty(&o->unwritten) && m->orders.write_count == 0)
        return status;
    struct master_item item = take_item(m, o);
    write_items(m, (struct order_change){.write.waiter = waiter, .status = status}, &item, 1);
    return waiter != NULL ? 0 : status;
}

// Applies a repeated order to the first one. Returns whether that has changed.
static bool merge(Meseta__Registry__Order *known, const Meseta__Registry__Order *what)
{
    bool is_shorter =
        what->has_grace_ns && (!known->has_grace_ns || what->grace_ns < known->grace_ns);
    if (is_shorter) {
        known->has_grace_ns = true;
        known->grace_ns = what->grace_ns;
    }
    // The new order means whatever has the id at present.
    bool may_be_other = known->container_id != NULL || known->instance != what->instance;
    known->container_id = NULL;
    known->has_instance = what->has_instance;
    known->instance = what->instance;
    return is_shorter || may_be_other;
}

struct order *order_give(struct master *m, const Meseta__Registry__Order *what)
{
    struct order *o = order_find(m, what);
    if (o == NULL) {
        o = add(m, what);
        o->what.given_ns = m->now.wall;
    } else if (!merge(&o->what, what) || !list_is_empty(&o->unwritten)) {
        return o;
    }
    o->due = time_add(m->now.mono, WRITE_DELAY_NS);
    list_append(&m->orders.unwritten, &o->unwritten);
    write_soon(m);
    return o;
}

// ---- life ----

int master_order_load(struct master *m, const char *number_text, ProtobufCMessage *message,
                      struct error *err)
{
    const Meseta__Registry__Order *what = (const Meseta__Registry__Order *)message;
    uint64_t number;
    if (text_parse_u64(number_text, &number, NULL) < 0 || number == 0 || number > INT64_MAX)
        return error_set(err, -EBADMSG, "its key has no number");
    if (order_find(m, what) != NULL)
        return error_set(err, -EBADMSG, "another entry has the same order");
    add(m, what)->number = number;
    m->orders.stored_count++;
    if (m->orders.last_number < number)
        m->orders.last_number = number;
    if (what->kind == ORDER(TEARDOWN))
        map_put(&m->removed_ids, what->framework_id, m);
    master_orders_review_soon(m);
    return 0;
}

void master_orders_init(struct master *m)
{
    list_init(&m->orders.unwritten);
    m->orders.write_turn.run = on_write_turn;
    m->orders.review.run = master_orders_review;
}

void master_orders_free(struct master *m)
{
    MAP_FOREACH (&m->orders.by_agent, entry)
        master_map_free_all(entry->value);
    master_map_free_all(&m->orders.by_agent);
    map_free(&m->orders.teardowns);
    map_free(&m->orders.disconnected);
}
