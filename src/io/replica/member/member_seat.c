// SPDX-License-Identifier: Apache-2.0

#include "replica/member/member_seat.h"

#include <arpa/inet.h>
#include <string.h>

#include "auth/roster_address.h"
#include "base/text.h"
#include "env/own_address.h"
#include "membership/membership.h"
#include "replica/member/member.h"

struct roster_address member_locate(const char *name)
{
    return roster_locate(membership_roster(), name);
}

// NULL: the roster has no seat for this process.
static const char *find_own_seat(enum group_kind kind)
{
    const Meseta__Roster__Roster__Master *own = membership_own_master();
    if (own == NULL)
        return NULL;
    return kind == GROUP_OF_SERVICES ? own->service : own->address;
}

// Returns the list's count if it lacks the name.
static size_t find_index(const struct member_names *list, const char *name)
{
    size_t index = 0;
    while (index < list->count && !text_is_equal(list->names[index].text, name))
        index++;
    return index;
}

// This machine's present address may be the seat of a master that was there before it.
static int name_seats(struct member_names *list, const char *own_seat, struct error *err)
{
    const struct roster *roster = membership_roster();
    bool lacks_own = own_seat != NULL && find_index(list, own_seat) == list->count;
    AUTO_BUF struct buf seats = BUF_INIT;
    for (size_t i = 0; i < list->count; i++) {
        const char *name = list->names[i].text;
        bool is_own = lacks_own && strcmp(name, roster_locate(roster, own_seat).text) == 0;
        const char *seat = roster_find_seat(roster, name) ? name : roster_seat_at(roster, name);
        buf_printf(&seats, "%s,", is_own ? own_seat : seat);
    }
    return member_names_parse(seats.data, 0, list, err);
}

static bool is_ip_elsewhere(const char *host)
{
    struct in_addr ip;
    return inet_pton(AF_INET, host, &ip) == 1 && !own_address_is_here(host);
}

static int find_by_key(struct env *env, const char *own_seat, const struct member_self *self,
                       struct member_seat *seat, struct error *err)
{
    struct member_names own = {.count = 1};
    size_t ignored;
    int r = member_name_parse(roster_locate(membership_roster(), own_seat).text, 0, own.names, err);
    if (r < 0)
        return r;
    seat->address = own.names[0];
    r = member_names_find_self(env, &own, self, &ignored, err);
    seat->is_displaced = r < 0 && is_ip_elsewhere(seat->address.host);
    return seat->is_displaced ? 0 : r;
}

int member_seat_find(struct env *env, const char *members, enum group_kind kind,
                     const struct member_self *self, struct member_names *ret_list,
                     struct member_seat *ret_seat, struct error *err)
{
    const char *own_seat = find_own_seat(kind);
    struct member_names list;
    int r = member_names_parse(members, self->port, &list, err);
    if (r == 0)
        r = name_seats(&list, own_seat, err);
    if (r < 0)
        return r;
    struct member_seat seat = {.index = find_index(&list, own_seat)};
    if (seat.index < list.count && list.names[seat.index].port == self->port)
        r = find_by_key(env, own_seat, self, &seat, err);
    else if ((r = member_names_find_self(env, &list, self, &seat.index, err)) == 0)
        seat.address = list.names[seat.index];
    if (r < 0)
        return r;
    *ret_list = list;
    *ret_seat = seat;
    return 0;
}
