// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster start --alone`. A group is founded only when all its members run, and the keys of
// lost masters are gone. So this master founds a group of one, and then removes the others.
//
// Masters that joined after the backup are only in the folder's roster, which the door would
// overwrite. So the door starts after their removal, and an interrupted command can be repeated.

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include "access/access.h"
#include "auth/roster_address.h"
#include "base/fd.h"
#include "base/text.h"
#include "cli/cluster/join/cli_join.h"
#include "cli/frame/shared/cli_admin.h"
#include "remote/cli_progress.h"
#include "replica/backup.h"

enum { ANSWER_S = 5, ROSTER_S = 60, PAUSE_US = 200 * 1000 };

// ---- the other masters: beside one of them, the cluster could get two leaders ----

// Only connects, without a handshake, since our roster may be too old to have that master's key.
static bool takes_connections(struct cli *cli, const char *master)
{
    const struct timeval patience = {.tv_sec = ANSWER_S};
    struct addrinfo *all;
    struct address address;
    if (address_parse(master, ADDRESS_PORT_MASTER, &address, NULL) < 0 ||
        getaddrinfo(address.host, arena_printf(cli->arena, "%u", address.port),
                    &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all) != 0)
        return false;
    bool is_taken = false;
    for (const struct addrinfo *to = all; to != NULL && !is_taken; to = to->ai_next) {
        AUTO_CLOSE int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        is_taken = fd >= 0 &&
                   setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) == 0 &&
                   connect(fd, to->ai_addr, to->ai_addrlen) == 0;
    }
    freeaddrinfo(all);
    return is_taken;
}

int join_check_is_off(struct cli *cli, struct map *tried, const char *who, const char *address,
                      const char *advice, struct error *err)
{
    if (address[0] == '\0' || map_has(tried, address))
        return 0;
    map_put(tried, arena_strdup(cli->arena, address), tried);
    cli_progress(cli, "Looking for a daemon at %s", address);
    bool is_on = takes_connections(cli, address);
    cli_progress_end();
    return is_on ? error_set(err, CLI_ERROR_FAILED, "%s still answers at %s%s. Nothing was changed",
                             who, address, advice)
                 : 0;
}

struct others {
    const char *own_name;
    struct map tried; // addresses, as keys
    struct buf names;
};

static int check_other(struct cli *cli, struct others *others, const char *name,
                       const char *address, const char *service, struct error *err)
{
    if (text_is_equal(name, others->own_name) || map_has(&others->tried, address))
        return 0;
    buf_printf(&others->names, "%s%s", others->names.size > 0 ? ", " : "", name);
    int r = join_check_is_off(
        cli, &others->tried, arena_printf(cli->arena, "The master %s", name), address,
        ". --alone would remove all other masters: leave it out, or stop that master", err);
    if (r != 0)
        return r;
    return join_check_is_off(
        cli, &others->tried, arena_printf(cli->arena, "mesos-marathon of %s", name), service,
        ", and may have newer jobs than this machine. Run `mesos group backup --marathon FILE`, "
        "stop all services, and restore that file here",
        err);
}

static int check_folder(struct cli *cli, struct others *others, struct error *err)
{
    struct roster *roster;
    int r = membership_read_roster(MEMBERSHIP_OF_PACKAGE, &roster, err);
    if (r != 0)
        return r;
    for (size_t i = 0; r == 0 && i < roster_message(roster)->n_masters; i++) {
        const Meseta__Roster__Roster__Master *other = roster_message(roster)->masters[i];
        r = check_other(cli, others, other->name, roster_master_address(other).text,
                        roster_service_address(other).text, err);
    }
    roster_free(roster);
    return r;
}

static int check_backup(struct cli *cli, struct others *others, const char *path, struct error *err)
{
    struct backup backup;
    struct access *access = access_new();
    int r = backup_read_file(path, cli->arena, &backup, err);
    if (r == 0)
        r = join_read_members(&backup, access, err);
    if (r != 0)
        r = cli_wrap(err, CLI_ERROR_FAILED, "Cannot read the backup %s", path);
    MAP_FOREACH (access_table(access, ACCESS_MACHINES), entry) {
        const Meseta__Access__Machine *other = entry->value;
        if (r == 0 && other->address != NULL)
            r = check_other(cli, others, other->name,
                            roster_address_at(other->address, other->hosts, other->n_hosts).text,
                            roster_address_at(other->service, other->hosts, other->n_hosts).text,
                            err);
    }
    access_free(access);
    return r;
}

// The copy of the folder and the backup may be of different times.
static int confirm_others_are_lost(struct cli *cli, const struct member_machine *m,
                                   struct error *err)
{
    struct others others = {.own_name = m->name};
    const char *backup = NULL;
    int r = check_folder(cli, &others, err);
    if (r == 0)
        r = join_services_find(cli, "check-alone", m, &backup, err);
    if (r == 0)
        r = check_backup(cli, &others, backup, err);
    if (r == 0)
        r = cli_confirm(cli, err,
                        "Remove all other masters from the cluster (%s), and go on with %s?",
                        others.names.size > 0 ? others.names.data : "none is known", m->name);
    map_free(&others.tried);
    buf_free(&others.names);
    return r;
}

// ---- going on ----

static int remove_others(struct cli *cli, const struct member_machine *m, struct error *err)
{
    struct json_tree *json;
    int r = cli_access_ask(cli, "GET", "/meseta/machines", NULL, &json, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(json, "machines"), machine) {
        const char *name = json_tree_text(machine, "name");
        if (r == 0 && json_tree_has(machine, "address") && !text_is_equal(name, m->name))
            r = cli_machine_remove(cli, name, err);
    }
    return r;
}

static int remove_forgotten(struct cli *cli, const struct member_machine *m, struct error *err)
{
    struct roster *roster;
    int r = membership_read_roster(MEMBERSHIP_OF_PACKAGE, &roster, err);
    if (r != 0)
        return r;
    for (size_t i = 0; r == 0 && i < roster_message(roster)->n_masters; i++) {
        const Meseta__Roster__Roster__Master *other = roster_message(roster)->masters[i];
        if (!text_is_equal(other->name, m->name))
            r = cli_machine_remove_by_key(cli, other->name, other->key, err);
    }
    roster_free(roster);
    return r;
}

static bool is_alone_in_folder(void)
{
    struct roster *roster = NULL;
    bool is_alone = membership_read_roster(MEMBERSHIP_OF_PACKAGE, &roster, NULL) == 0 &&
                    roster_message(roster)->n_masters == 1;
    roster_free(roster);
    return is_alone;
}

// Waits until the door has written the new roster, from which the service takes its first list.
static int await_roster(const struct cli *cli, struct error *err)
{
    for (double began = cli_now(); !is_alone_in_folder(); usleep(PAUSE_US)) {
        cli_progress(cli, "Waiting for mesos-door to write the new roster");
        if (cli_now() - began > ROSTER_S)
            return error_set(err, CLI_ERROR_FAILED,
                             "mesos-door has not written the new roster. See `systemctl status "
                             "mesos-door`, and then run `mesos cluster start`");
    }
    return 0;
}

int join_go_on_alone(struct cli *cli, const struct member_machine *m, struct error *err)
{
    size_t voters;
    if (m->kind != MEMBER_KIND_MASTER)
        return error_set(err, CLI_ERROR_USAGE, "--alone is for a master, and this is an agent");
    int r = join_act_as_machine(cli, MEMBERSHIP_OF_PACKAGE, err);
    if (r == 0)
        r = confirm_others_are_lost(cli, m, err);
    if (r == 0)
        r = join_services_run(cli, "start-alone", m, err);
    if (r == 0 && (r = join_await_vote(cli, "mesos-master", m->address, m->port, &voters, err)) < 0)
        return cli_wrap(err, r,
                        "If this master has its former group.db, use `mesos group recover`, "
                        "and then `mesos cluster start`");
    if (r != 0)
        return r;
    r = remove_others(cli, m, err);
    if (r == 0)
        r = remove_forgotten(cli, m, err);
    if (r != 0)
        return cli_wrap(err, r, "Not all masters are removed, so run this command again");
    r = join_services_run(cli, "start-door", m, err);
    return r != 0 ? r : await_roster(cli, err);
}
