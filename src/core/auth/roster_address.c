// SPDX-License-Identifier: Apache-2.0

#include "auth/roster_address.h"

#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/wire.h"

struct roster_address roster_address_at(const char *seat, char *const *hosts, size_t host_count)
{
    struct roster_address address = {0};
    const char *port = seat != NULL ? strrchr(seat, ':') : NULL;
    if (port != NULL && host_count > 0)
        text_format(address.text, sizeof(address.text), "%s%s", hosts[0], port);
    else if (seat != NULL)
        text_format(address.text, sizeof(address.text), "%s", seat);
    return address;
}

struct roster_address roster_master_address(const Meseta__Roster__Roster__Master *master)
{
    return roster_address_at(master->address, master->hosts, master->n_hosts);
}

struct roster_address roster_service_address(const Meseta__Roster__Roster__Master *master)
{
    return roster_address_at(master->service, master->hosts, master->n_hosts);
}

struct roster_address roster_master_host(const Meseta__Roster__Roster__Master *master)
{
    struct roster_address host = roster_master_address(master);
    host.text[strcspn(host.text, ":")] = '\0';
    return host;
}

const Meseta__Roster__Roster__Master *roster_find_seat(const struct roster *roster,
                                                       const char *seat)
{
    for (size_t i = 0; roster != NULL && i < roster_message(roster)->n_masters; i++) {
        const Meseta__Roster__Roster__Master *master = roster_message(roster)->masters[i];
        if (text_is_equal(master->address, seat) || text_is_equal(master->service, seat))
            return master;
    }
    return NULL;
}

struct roster_address roster_locate(const struct roster *roster, const char *seat)
{
    const Meseta__Roster__Roster__Master *master = roster_find_seat(roster, seat);
    return master != NULL ? roster_address_at(seat, master->hosts, master->n_hosts)
                          : roster_address_at(seat, NULL, 0);
}

const char *roster_seat_at(const struct roster *roster, const char *name)
{
    for (size_t i = 0; roster != NULL && i < roster_message(roster)->n_masters; i++) {
        const Meseta__Roster__Roster__Master *master = roster_message(roster)->masters[i];
        if (strcmp(roster_master_address(master).text, name) == 0)
            return master->address;
        if (master->service != NULL && strcmp(roster_service_address(master).text, name) == 0)
            return master->service;
    }
    return roster_find_seat(roster, name) == NULL ? name : NULL;
}

char *roster_list_seats(const struct roster *roster, bool of_services)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    AUTO_BUF struct buf list = BUF_INIT;
    for (size_t i = 0; i < message->n_masters; i++) {
        const char *one = of_services ? message->masters[i]->service : message->masters[i]->address;
        if (one != NULL)
            buf_printf(&list, "%s%s", list.size > 0 ? "," : "", one);
    }
    return mem_strdup(list.size > 0 ? list.data : "");
}

static void put_host_first(struct arena *arena, Meseta__Roster__Roster__Master *master,
                           const char *host)
{
    char **hosts = arena_calloc(arena, master->n_hosts + 1, sizeof(*hosts));
    size_t count = 0;
    hosts[count++] = text_lower(arena_strdup(arena, host));
    for (size_t i = 1; i < master->n_hosts; i++)
        if (strcmp(master->hosts[i], hosts[0]) != 0)
            hosts[count++] = master->hosts[i];
    master->hosts = hosts;
    master->n_hosts = count;
}

int roster_move_master(struct roster *roster, const char *key, const char *host, struct error *err)
{
    if (roster_find_master(roster, key) == NULL)
        return error_set(err, -ENOENT, "The roster lists no master with the key %.12s", key);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf text = BUF_INIT;
    Meseta__Roster__Roster *copy = WIRE_COPY(arena, Meseta__Roster__Roster, roster_message(roster));
    for (size_t i = 0; i < copy->n_masters; i++)
        if (strcmp(copy->masters[i]->key, key) == 0)
            put_host_first(arena, copy->masters[i], host);
    wire_json_encode(&copy->base, &text);
    struct roster *moved;
    int r = roster_parse(text.data, text.size, &moved, err);
    if (r == 0)
        roster_replace(roster, moved);
    return r;
}
