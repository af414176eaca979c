// SPDX-License-Identifier: Apache-2.0
//
// Gives a new master its seat in the group. It has no vote there until it has caught up.
//
// A standby knows only the keys in its membership directory, as does the leader after a restart. If
// it refused a voter's key, the group might never elect a leader again, and only a leader brings a
// newer roster. So the newcomer waits until each running member has stored its key.
//
// A master keeps its seat when it moves. The others send to it only at the roster's address, so of
// two machines with its key only one can take part.

#include "env/own_address.h"
#include "masterd/access/shell.h"
#include "net/http_ask.h"
#include "replica/member/member.h"

#define ANSWER_NS (5 * NS_PER_S)

enum { PATIENCE_S = 5, ANSWER_SIZE_MAX = 1 << 20 };

// ---- what the standbys know ----

struct standby {
    struct http_client *client;
    struct http_answer answer;
    bool is_asked;
    struct roster *roster; // its last answer, or NULL
};

static void on_answered(void *ctx, const struct error *err)
{
    struct standby *standby = ctx;
    const struct buf *body = &standby->answer.body;
    standby->is_asked = false;
    standby->roster = roster_free(standby->roster);
    if (err == NULL && standby->answer.status == 200 && body->size > 0)
        (void)roster_parse(body->data, body->size, &standby->roster, NULL);
}

static struct standby *find_standby(struct master_access *s, const char *address)
{
    struct standby *standby = map_get(&s->standbys, address);
    struct member_name name;
    if (standby != NULL || member_name_parse(address, 0, &name, NULL) < 0)
        return standby;
    standby = mem_zalloc(sizeof(*standby));
    standby->client = http_client_new(s->server->env, name.host, name.port);
    buf_init(&standby->answer.body, ANSWER_SIZE_MAX);
    map_put(&s->standbys, address, standby);
    return standby;
}

// Whether the standby's roster has the key. If its last answer lacks the key, it is asked again.
static bool standby_knows(struct master_access *s, const char *address, const char *key)
{
    static const struct http_call_options call = {
        .method = "GET", .target = "/meseta/authority", .timeout_ns = ANSWER_NS};
    struct standby *standby = find_standby(s, address);
    if (standby == NULL)
        return false;
    if (standby->roster != NULL && roster_find_master(standby->roster, key) != NULL)
        return true;
    if (!standby->is_asked) {
        standby->is_asked = true;
        http_client_ask(standby->client, &call, &standby->answer, on_answered, standby);
    }
    return false;
}

void access_seats_free(struct master_access *s)
{
    MAP_FOREACH (&s->standbys, entry) {
        struct standby *standby = entry->value;
        http_client_free(standby->client);
        buf_free(&standby->answer.body);
        roster_free(standby->roster);
        mem_free(standby);
    }
    map_free(&s->standbys);
}

// ---- the group ----

bool access_takes_masters(const struct master_access *s)
{
    const struct master_server *server = s->server;
    return replica_member(server->replica) != NULL || replica_election(server->replica) != NULL ||
           locking_own_address() != NULL;
}

// Returns false if no member has that address.
static bool find_seat(const struct master_access *s, const char *address,
                      struct group_member *ret_seat)
{
    const struct member *member = replica_member(s->server->replica);
    struct group_status status = {0};
    if (member != NULL)
        member_status(member, &status);
    for (size_t i = 0; i < status.member_count; i++) {
        *ret_seat = status.members[i];
        if (strcmp(ret_seat->address, address) == 0)
            return true;
    }
    return false;
}

bool access_has_seat(const struct master_access *s, const char *address)
{
    struct group_member seat;
    return find_seat(s, address, &seat);
}

// Returns the name of a master whose stored roster lacks the key, or NULL. A master that is off
// does not count: it learns the key from the others when it returns.
static const char *find_laggard(struct master_access *s, const char *key)
{
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    const char *found = NULL;
    for (size_t i = 0; i < roster->n_masters; i++) {
        struct group_member seat;
        if (!find_seat(s, roster->masters[i]->address, &seat))
            continue;
        if (seat.is_self && !membership_folder_lists_master(key))
            found = roster->masters[i]->name;
        if (!seat.is_self && seat.is_reachable &&
            !standby_knows(s, member_locate(seat.address).text, key))
            found = roster->masters[i]->name;
    }
    return found;
}

static void on_added(void *ctx, int result, const struct error *err)
{
    struct master_access *s = ctx;
    s->is_changing_group = false;
    if (result < 0 && result != s->last_group_error)
        log_warning("Cannot add a new master to the group yet: %s", err->text);
    s->last_group_error = result;
}

static void give_seat(struct master_access *s, const Meseta__Access__Machine *machine)
{
    const char *laggard = find_laggard(s, machine->master->fingerprint);
    if (laggard == NULL) {
        s->lag_s = 0;
        s->is_changing_group = true;
        member_change(replica_member(s->server->replica), machine->address, NULL, on_added, s);
    } else if (++s->lag_s == PATIENCE_S) {
        log_warning("The master '%s' gets no seat in the group until the others have its key in "
                    "their " MEMBERSHIP_ROSTER ": see whether mesos-door runs on %s",
                    machine->name, laggard);
    }
}

void access_tend_seats(struct master_access *s)
{
    const Meseta__Roster__Roster *durable = roster_message(membership_roster());
    bool is_awaited = false;
    for (size_t i = 0; i < durable->n_masters; i++) {
        const Meseta__Access__Machine *machine =
            map_get(access_table(s->core, ACCESS_MACHINES), durable->masters[i]->name);
        if (machine == NULL || !machine->awaits_group)
            continue;
        is_awaited = true;
        if (s->is_changing_group)
            break;
        if (replica_member(s->server->replica) == NULL || access_has_seat(s, machine->address))
            access_note_in_group(s->core, machine->name);
        else
            give_seat(s, machine);
    }
    if (!is_awaited) {
        s->lag_s = 0;
        access_seats_free(s);
    }
}

// ---- masters that move ----

// Whether the master answers at the address that this process' roster has.
static bool is_at_listed_address(const struct master_access *s,
                                 const Meseta__Roster__Roster__Master *master)
{
    struct member *member = replica_member(s->server->replica);
    if (master == membership_own_master())
        return own_address_is_here(roster_master_host(master).text);
    return member != NULL &&
           member_links_reaches(member_links_of(member), master->address, master->key);
}

// Whether a port forward leads from the listed address to that host.
static bool is_forwarded_to(const struct master_access *s,
                            const Meseta__Roster__Roster__Master *master, const char *host)
{
    struct member *member = replica_member(s->server->replica);
    return member != NULL && member_links_ends_at(member_links_of(member), master->address, host);
}

int access_check_move(const struct master_access *s, const char *key, const struct pki_hosts *hosts,
                      struct error *err)
{
    const Meseta__Roster__Roster__Master *master = roster_find_master(membership_roster(), key);
    if (master == NULL || hosts->count == 0)
        return 0;
    const struct roster_address listed = roster_master_host(master);
    for (size_t i = 0; i < hosts->count; i++)
        if (text_is_equal_nocase(hosts->names[i], listed.text))
            return 0;
    if (!is_at_listed_address(s, master) || is_forwarded_to(s, master, hosts->names[0]))
        return 0;
    return error_set(
        err, -EEXIST,
        "The master %s still answers at %s. If this machine is its clone, switch it off",
        master->name, listed.text);
}

void access_note_addresses(struct master_access *s)
{
    const Meseta__Roster__Roster *folder = roster_message(membership_roster());
    if (replica_member(s->server->replica) == NULL)
        return;
    for (size_t i = 0; i < folder->n_masters; i++) {
        const Meseta__Roster__Roster__Master *master = folder->masters[i];
        const struct roster_address host = roster_master_host(master);
        const Meseta__Access__Machine *stored =
            map_get(access_table(s->core, ACCESS_MACHINES), master->name);
        if (stored == NULL || is_forwarded_to(s, master, stored->hosts[0]))
            continue;
        if ((master == membership_own_master() || is_at_listed_address(s, master)) &&
            access_move_master(s->core, master->key, host.text, NULL) > 0)
            log_info("The master %s has moved to %s", master->name, host.text);
    }
}
