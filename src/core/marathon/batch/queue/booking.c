// SPDX-License-Identifier: Apache-2.0
//
// Named reservations: hosts that belong to some users for a time. Only runs that name a reservation
// start in it, and other runs keep out of its way. A reservation ends no task.
//
//   queue-reservation/NAME  {"start", "end", "hosts", "users", "accounts"}

#include <errno.h>

#include "marathon/batch/queue/accounts.h"
#include "marathon/batch/queue/queue_parts.h"

static void forget_hosts(struct order *order)
{
    MAP_FOREACH (&order->booked_hosts, entry) {
        buf_free(entry->value);
        mem_free(entry->value);
    }
    map_free(&order->booked_hosts);
}

static void add_hosts(struct order *order, struct booking *booking)
{
    WIRE_FOREACH (booking->given, hosts, host) {
        struct buf *list = map_get(&order->booked_hosts, host);
        if (list == NULL) {
            list = mem_zalloc(sizeof(*list));
            map_put(&order->booked_hosts, host, list);
        }
        buf_append(list, &booking, sizeof(booking));
    }
}

static void free_booking(struct order *order, struct booking *booking)
{
    map_remove(&order->bookings, booking->name);
    map_free(&booking->users);
    arena_free(booking->arena);
}

void bookings_free(struct order *order)
{
    forget_hosts(order);
    MAP_FOREACH (&order->bookings, entry)
        free_booking(order, entry->value);
    map_free(&order->bookings);
}

void booking_define(struct marathon *m, const char *name, const Marathon__QueueReservation *given)
{
    struct order *order = order_of(m);
    struct booking *booking = map_get(&order->bookings, name);
    marathon_keep(m, &stored_booking, name);
    order_note_settings(m);
    if (booking != NULL) {
        free_booking(order, booking);
        forget_hosts(order);
        MAP_FOREACH (&order->bookings, entry)
            add_hosts(order, entry->value);
    }
    if (given == NULL)
        return;
    struct arena *arena = arena_new(0, 0);
    booking = arena_zalloc(arena, sizeof(*booking));
    booking->arena = arena;
    booking->name = arena_strdup(arena, name);
    booking->given = WIRE_COPY(arena, Marathon__QueueReservation, given);
    map_add_borrowed(&order->bookings, booking->name, booking);
    add_hosts(order, booking);
}

// ---- questions ----

struct booking *const *bookings_of_host(const struct order *order, const char *host,
                                        size_t *ret_count)
{
    const struct buf *list = map_get(&order->booked_hosts, host);
    *ret_count = list != NULL ? list->size / sizeof(struct booking *) : 0;
    return list != NULL ? (struct booking *const *)(void *)list->data : NULL;
}

bool booking_has_host(const struct order *order, const char *name, const char *host)
{
    size_t count;
    struct booking *const *list = bookings_of_host(order, host, &count);
    for (size_t i = 0; i < count; i++)
        if (strcmp(list[i]->name, name) == 0)
            return true;
    return false;
}

struct booking *const *bookings_of_node(const struct order *order, const struct node *node,
                                        struct arena *arena, size_t *ret_count)
{
    size_t more_count = 0;
    struct booking *const *list = bookings_of_host(order, node->host, ret_count);
    struct booking *const *more = bookings_of_host(order, node->name, &more_count);
    if (more == NULL || more == list)
        return list;
    struct booking **both = arena_calloc(arena, *ret_count + more_count, sizeof(struct booking *));
    for (size_t i = 0; i < *ret_count; i++)
        both[i] = list[i];
    for (size_t i = 0; i < more_count; i++)
        both[(*ret_count)++] = more[i];
    return both;
}

bool booking_has_node(const struct order *order, const char *name, const struct node *node)
{
    return booking_has_host(order, name, node->host) || booking_has_host(order, name, node->name);
}

bool booking_admits(const struct order *order, const struct booking *booking, const char *user)
{
    if (map_has(&booking->users, user))
        return true;
    WIRE_FOREACH (booking->given, accounts, name) {
        const struct account *account = map_get(&order->accounts, name);
        if (account != NULL && account_lists(account, user))
            return true;
    }
    return false;
}

const struct booking *booking_of_scope(struct scope *scope)
{
    const struct order *order = scope->order;
    if (scope->reservation == NULL)
        return NULL;
    if (scope->booking == NULL || scope->settings_version != order->settings_version)
        scope->booking = map_get(&order->bookings, scope->reservation);
    scope->settings_version = order->settings_version;
    return scope->booking;
}

// Caches booking_admits: a round asks for each of a user's lines, and the accounts may be many.
static bool admits_share(const struct order *order, const struct booking *booking,
                         struct share *share)
{
    if (share->admitted_version != order->settings_version || share->asked_for != booking) {
        share->asked_for = booking;
        share->admitted_version = order->settings_version;
        share->is_admitted = booking_admits(order, booking, share->name);
    }
    return share->is_admitted;
}

static bool has_time(const struct booking *booking, int64_t at, int64_t length_ms)
{
    if (booking == NULL || at < booking->given->start || at >= booking->given->end)
        return false;
    return at + length_ms <= booking->given->end;
}

bool booking_lets_start(const struct run *run, int64_t at)
{
    const struct order *order = order_of(run->marathon);
    const struct booking *booking = map_get(&order->bookings, run->reservation);
    if (!has_time(booking, at, run_want(run).length_ms))
        return false;
    if (run->share == NULL)
        return booking_admits(order, booking, run->user);
    return admits_share(order, booking, run->share);
}

bool booking_lets_line_start(struct line *line, int64_t at)
{
    const struct order *order = line->scope->order;
    const struct booking *booking = booking_of_scope(line->scope);
    if (!has_time(booking, at, line->want.length_ms))
        return false;
    if (line->admitted_version == order->settings_version + 1)
        return true;
    if (!admits_share(order, booking, line->share))
        return false;
    line->admitted_version = order->settings_version + 1;
    return true;
}

int64_t bookings_find_edge(const struct order *order, int64_t now)
{
    int64_t next = NO_END;
    MAP_FOREACH (&order->bookings, entry) {
        const Marathon__QueueReservation *given = ((struct booking *)entry->value)->given;
        int64_t edge = given->start > now ? given->start : given->end;
        if (edge > now && edge < next)
            next = edge;
    }
    return next;
}

// ---- the stored form ----

static char *write_booking(const struct marathon *m, const char *id)
{
    const struct booking *booking = map_get(&order_of(m)->bookings, id);
    if (booking == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    shape_put(&w, &shape_queue_reservation, booking->given, SHAPE_STORED);
    return buf_take(&text);
}

static int read_booking(struct marathon *m, const struct stored_record *record, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Marathon__QueueReservation *given = shape_load(arena, &shape_queue_reservation, record->json);
    if (given == NULL)
        return error_set(err, -EBADMSG, "it is damaged");
    shape_complete(arena, &shape_queue_reservation, given);
    booking_define(m, record->id, given);
    return 0;
}

const struct stored_kind stored_booking = {
    .prefix = "queue-reservation",
    .id = STORED_BY_NAME,
    .write = write_booking,
    .read = read_booking,
};
