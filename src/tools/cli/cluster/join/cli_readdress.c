// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster readdress`. It writes new addresses into this machine's folder, and the daemons
// follow that. It needs no leader. The next leader records where it has reached the masters, and
// its roster then replaces the folder's.

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/access.h"
#include "auth/roster_address.h"
#include "base/host.h"
#include "base/text.h"
#include "cli/cluster/join/cli_join.h"
#include "cli/cluster/join/cli_join_rows.h"
#include "cli/cluster/join/own_host.h"
#include "cli/frame/cli_story.h"
#include "env/own_address.h"
#include "membership/locking.h"

// A master restarts a moment after this command has run on its machine.
enum { ANSWER_MS = 4000, RESTART_S = 4, PAUSE_US = 250 * 1000 };

struct found_master {
    const char *name, *key;
    const char *former;
    const char *host; // NULL: no word has named it
    uint16_t port;
    const struct json_tree *answer; // its last one
};

struct readdress {
    struct cli *cli;
    const char *folder;
    bool has_services;
    struct member_machine former, machine;
    struct tls_trust *trust; // in the roster's masters
    struct found_master masters[ACCESS_MASTERS_MAX];
    size_t count;
    struct found_master *own; // NULL on an agent
};

// ---- the folder as it is ----

static int check_folder(struct readdress *a, struct error *err)
{
    struct stat status;
    if (membership_read_machine(a->folder, &a->machine, err) < 0 || stat(a->folder, &status) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "This machine is no member of a secure cluster");
    if (geteuid() != 0 && geteuid() != status.st_uid)
        return error_set(err, CLI_ERROR_DENIED, "Only root can do this. Run the command with sudo");
    if (membership_has_removal(a->folder))
        return error_set(err, CLI_ERROR_FAILED, MEMBERSHIP_REMOVED_TEXT);
    if (locking_is_waiting(a->folder))
        return error_set(err, CLI_ERROR_FAILED,
                         "This cluster is not locked yet. Run `mesos cluster lock --undo`, and "
                         "join again");
    a->former = a->machine;
    a->has_services =
        text_is_equal(a->folder, MEMBERSHIP_OF_PACKAGE) && join_has_services(a->folder);
    return 0;
}

static int read_masters(struct readdress *a, struct error *err)
{
    struct arena *arena = a->cli->arena;
    struct roster *roster;
    if (membership_read_roster(a->folder, &roster, err) < 0)
        return err->code = CLI_ERROR_FAILED;
    const Meseta__Roster__Roster *message = roster_message(roster);
    for (size_t i = 0; i < message->n_masters && i < ACCESS_MASTERS_MAX; i++) {
        const Meseta__Roster__Roster__Master *master = message->masters[i];
        struct found_master *one = &a->masters[a->count++];
        struct address address = {0};
        (void)address_parse(master->address, ADDRESS_PORT_MASTER, &address, NULL);
        *one = (struct found_master){.name = arena_strdup(arena, master->name),
                                     .key = arena_strdup(arena, master->key),
                                     .former = arena_strdup(arena, roster_master_host(master).text),
                                     .port = address.port};
        if (a->machine.kind == MEMBER_KIND_MASTER && strcmp(master->name, a->machine.name) == 0)
            a->own = one;
    }
    int r = tls_trust_new(&(struct tls_trust_options){.roster = roster}, &a->trust, err);
    roster_free(roster);
    return r < 0 ? err->code = CLI_ERROR_FAILED : 0;
}

// ---- who is where ----

// Returns the master that answers there with its key, or NULL with the reason.
static struct found_master *identify(struct readdress *a, const char *host, uint16_t port,
                                     struct error *why)
{
    struct address server = {.port = port, .trust = a->trust};
    const struct cli_request request = {.method = "GET",
                                        .address = &server,
                                        .target = "/meseta/authority",
                                        .timeout_ms = ANSWER_MS};
    struct cli_answer answer;
    struct json_tree *json;
    text_format(server.host, sizeof(server.host), "%s", host);
    if (cli_http_ask(a->cli, &request, &answer, why) != 0 ||
        cli_http_check(&answer, "It", CLI_MASTER_LOGIN, why) != 0 ||
        json_tree_read(a->cli->arena, answer.body, answer.size, &json, why) != 0)
        return NULL;
    for (struct found_master *one = a->masters; one < a->masters + a->count; one++) {
        if (strcmp(json_tree_text(json, "self"), one->name) == 0) {
            one->answer = json;
            return one;
        }
    }
    error_set(why, CLI_ERROR_FAILED, "it is no master of this machine's roster");
    return NULL;
}

static bool is_first_with_port(const struct readdress *a, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (a->masters[i].port == a->masters[index].port)
            return false;
    return true;
}

static int place(struct found_master *master, const char *host, struct error *err)
{
    if (master->host != NULL && strcmp(master->host, host) != 0)
        return error_set(err, CLI_ERROR_USAGE,
                         "The master %s would be both at %s and at %s. Give one address. If these "
                         "are two machines, one is a clone: switch it off. Nothing was changed",
                         master->name, master->host, host);
    master->host = host;
    return 0;
}

// Masters with different ports may share a host.
static int take_host(struct readdress *a, const char *host, struct error *err)
{
    struct error why = {0};
    bool is_found = false;
    if (!own_host_is_valid(host) || strchr(host, ':') != NULL)
        return error_set(err, CLI_ERROR_USAGE,
                         "A master's address is an IPv4 address or a host name without a port, "
                         "not '%s'",
                         host);
    for (double began = cli_now(); cli_now() - began < RESTART_S; usleep(PAUSE_US)) {
        for (size_t i = 0; i < a->count; i++) {
            struct found_master *one =
                is_first_with_port(a, i) ? identify(a, host, a->masters[i].port, &why) : NULL;
            if (one != NULL && place(one, host, err) < 0)
                return err->code;
            is_found = is_found || one != NULL;
        }
        if (is_found)
            return 0;
    }
    return error_set(err, CLI_ERROR_UNREACHABLE,
                     "No master of this cluster answers at %s: %.500s. Correct the address, "
                     "start that master, or leave it out. Nothing was changed",
                     host, why.text);
}

static int find_masters(struct readdress *a, struct error *err)
{
    int r = 0;
    for (size_t i = 0; r == 0 && i < a->cli->word_count; i++) {
        char *rest = text_lower(arena_strdup(a->cli->arena, a->cli->words[i]));
        for (char *host; r == 0 && (host = strsep(&rest, ",")) != NULL;)
            r = take_host(a, host, err);
    }
    return r;
}

// ---- this machine ----

static void set_address(struct readdress *a, const char *address)
{
    text_format(a->machine.address, sizeof(a->machine.address), "%s", address);
    text_lower(a->machine.address);
}

static int take_given_address(struct readdress *a, const char *address, struct error *err)
{
    int r = own_host_check_given(address, a->machine.kind, err);
    if (r != 0)
        return r;
    set_address(a, address);
    a->machine.address_is_given = true;
    return 0;
}

static int take_route(struct readdress *a, struct error *err)
{
    AUTO_BUF struct buf masters = BUF_INIT;
    char ip[INET_ADDRSTRLEN];
    if (a->machine.address_is_given)
        return error_set(err, CLI_ERROR_USAGE,
                         "This machine was given the address %s, which it does not have. Add "
                         "--address with its new one; behind NAT, with the one that leads here. "
                         "Nothing was changed",
                         a->machine.address);
    for (size_t i = 0; i < a->count; i++)
        if (a->masters[i].host != NULL)
            buf_printf(&masters, "%s,", a->masters[i].host);
    int r = own_host_find(masters.data, ip, err);
    if (r == 0)
        set_address(a, ip);
    return r;
}

static int choose_address(struct readdress *a, struct error *err)
{
    const char *named = a->own != NULL ? a->own->host : NULL;
    if (cli_has_flag(a->cli, "address"))
        return own_host_confirm(a->cli, &a->machine, err);
    if (named == NULL)
        return own_host_is_here(a->machine.address) ? 0 : take_route(a, err);
    bool is_known = a->machine.address_is_given && text_is_equal_nocase(named, a->machine.address);
    if (!is_known && !own_host_is_here(named))
        return error_set(err, CLI_ERROR_FAILED,
                         "This master's key answers at %s, which is no address of this machine. If "
                         "this one is a clone, switch it off. Behind NAT, add --address=%s. "
                         "Nothing was changed",
                         named, named);
    set_address(a, named);
    // The door follows only IP addresses.
    a->machine.address_is_given |= named[strspn(named, "0123456789.")] != '\0';
    return 0;
}

// A port forward may lead from the former address to this machine. Behind NAT, a clone may have
// the original's private address, so the process there must be the same too.
static bool is_original_running(struct readdress *a)
{
    struct found_master *own = a->own;
    struct error ignored;
    if (own_host_is_here(own->former) || identify(a, own->former, own->port, &ignored) != own)
        return false;
    const char *ip = json_tree_text(own->answer, "reached_at");
    const char *process = json_tree_text(own->answer, "process");
    return !own_address_is_here(ip) || identify(a, ip, own->port, &ignored) != own ||
           strcmp(json_tree_text(own->answer, "process"), process) != 0;
}

static int move_own_master(struct readdress *a, struct error *err)
{
    struct found_master *own = a->own;
    int r = place(own, text_lower(arena_strdup(a->cli->arena, a->machine.address)), err);
    if (r != 0 || strcmp(own->host, own->former) == 0)
        return r;
    if (is_original_running(a))
        return error_set(err, CLI_ERROR_FAILED,
                         "The master %s still answers at %s, so this machine is its clone. Switch "
                         "one of the two off. Nothing was changed",
                         own->name, own->former);
    return 0;
}

// Refuses a move to loopback, where no other node could reach the master.
static int check_loopback(const struct readdress *a, struct error *err)
{
    for (const struct found_master *one = a->masters; one < a->masters + a->count; one++)
        if (one->host != NULL && host_is_loopback(one->host) && !host_is_loopback(one->former))
            return error_set(err, CLI_ERROR_USAGE,
                             "No other machine could reach %s at %s. Nothing was changed",
                             one->name, one->host);
    if (host_is_loopback(a->machine.address) && !host_is_loopback(a->former.address))
        return error_set(err, CLI_ERROR_USAGE,
                         "No other machine could reach this one at %s. Nothing was changed",
                         a->machine.address);
    return 0;
}

// ---- the change ----

// Applies the moves to a roster that is read anew, since the door may have written a newer one.
static int write_files(const struct readdress *a, struct error *err)
{
    struct roster *roster = NULL;
    int r = membership_read_roster(a->folder, &roster, err);
    for (size_t i = 0; r == 0 && i < a->count; i++)
        if (a->masters[i].host != NULL)
            r = roster_move_master(roster, a->masters[i].key, a->masters[i].host, err);
    if (r == 0)
        r = membership_write_machine(a->folder, &a->machine, err);
    if (r == 0)
        r = membership_write_roster(a->folder, roster, err);
    roster_free(roster);
    (void)unlink(arena_printf(a->cli->arena, "%s/" ROSTER_DUPLICATE_FILE, a->folder));
    (void)unlink(arena_printf(a->cli->arena, "%s/" ROSTER_MOVES_FILE, a->folder));
    return r < 0 ? cli_wrap(err, CLI_ERROR_FAILED, "Mend this, and type the command again") : 0;
}

static int write_folder(const struct readdress *a, struct error *err)
{
    struct join_folder folder;
    int r = join_folder_lock(&folder, a->folder, err);
    if (r == 0)
        r = write_files(a, err);
    join_folder_close(&folder, false);
    return r;
}

static int change(struct readdress *a, struct error *err)
{
    struct cli *cli = a->cli;
    struct error ignored;
    if (!a->has_services)
        return write_folder(a, err);
    int r = join_services_run(cli, "check-readdress", &a->machine, err);
    bool runs_door = r == 0 && join_services_run(cli, "runs-door", NULL, err) == 0;
    if (runs_door)
        r = join_services_run(cli, "stop-door", NULL, err);
    if (r == 0)
        r = write_folder(a, err);
    int started = runs_door ? join_services_run(cli, "start-door", NULL, r ? &ignored : err) : 0;
    if (r == 0)
        r = started;
    return r != 0 ? r : join_services_run(cli, "readdress", &a->machine, err);
}

static void tell(const struct readdress *a)
{
    const struct member_machine *m = &a->machine;
    for (const struct found_master *one = a->masters; one < a->masters + a->count; one++)
        if (one->host != NULL && strcmp(one->host, one->former) != 0)
            cli_say(a->cli, "The master %s has moved from %s to %s.", one->name, one->former,
                    one->host);
        else
            cli_say(a->cli, "The master %s stays at %s.", one->name, one->former);
    cli_say(a->cli, "%s, at %s, looks for the masters there.%s", m->name, m->address,
            a->cli->word_count > 0
                ? " Run the same command on each machine that `mesos status` misses."
                : "");
    if (!a->has_services)
        cli_say(a->cli, "Start mesos-door. Restart each daemon whose flags name a former address.");
    cli_story_note("name", m->name);
    cli_story_note("address", m->address);
}

static int readdress(struct readdress *a, struct error *err)
{
    const char *address = cli_flag_value(a->cli, "address");
    if (a->cli->word_count == 0 && address == NULL)
        return error_set(err, CLI_ERROR_USAGE,
                         "Give the masters' new addresses, or this machine's with --address");
    int r = check_folder(a, err);
    if (r == 0 && address != NULL)
        r = take_given_address(a, address, err);
    if (r == 0)
        r = read_masters(a, err);
    if (r == 0)
        r = find_masters(a, err);
    if (r == 0)
        r = choose_address(a, err);
    if (r == 0 && a->own != NULL)
        r = move_own_master(a, err);
    if (r == 0)
        r = check_loopback(a, err);
    if (r == 0)
        r = change(a, err);
    if (r == 0)
        tell(a);
    return r;
}

int cli_cluster_readdress(struct cli *cli, struct error *err)
{
    struct readdress a = {.cli = cli, .folder = join_folder_find(cli)};
    setenv("no_proxy", "*", 1); // the daemons use none either
    int r = readdress(&a, err);
    tls_trust_release(a.trust);
    return r;
}
