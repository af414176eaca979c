// SPDX-License-Identifier: Apache-2.0
//
// A machine of a running cluster joins in place. Its daemons keep their settings and their state,
// and get only --membership.

#include "cli/cluster/join/cli_in_place.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"
#include "net/tls_context.h"
#include "proto/access.pb-c.h"
#include "remote/cli_access.h"
#include "replica/follow/master_list.h"

enum { LOCKSMITH_PORT = 5052, ANSWER_MS = 10000 };

bool in_place_is_wanted(const struct cli *cli)
{
    return cli_flag_if_taken(cli, "in-place") != NULL;
}

// ---- asking ----

int in_place_ask_open(struct cli *cli, const struct address *address, const char *target,
                      struct cli_answer *ret_answer, struct error *err)
{
    struct address at = *address;
    const struct cli_request request = {
        .method = "GET", .address = &at, .target = target, .timeout_ms = ANSWER_MS};
    if (tls_start_client(environ, false, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "TLS");
    int r = cli_http_ask(cli, &request, ret_answer, err);
    // A service may be plain beside masters with TLS.
    at.is_plain = true;
    struct error ignored;
    if (r < 0 && tls_is_on() && cli_http_ask(cli, &request, ret_answer, &ignored) == 0 &&
        ret_answer->status != 426)
        return 0;
    if (r == 0 && ret_answer->status == 426)
        return error_set(err, CLI_ERROR_DENIED,
                         "%s:%u speaks only TLS. Give this command the cluster's present TLS "
                         "settings (docs/admin/security.md)",
                         at.host, at.port);
    return r;
}

// ---- the plan ----

// Asks at each address of the machine, since the daemon may listen on only one.
static int ask_here(struct cli *cli, const char *const *hosts, size_t count, uint16_t port,
                    const char *target, struct cli_answer *ret_answer, struct error *err)
{
    int r = CLI_ERROR_UNREACHABLE;
    for (size_t i = 0; i < count && r == CLI_ERROR_UNREACHABLE; i++) {
        struct address address = {.port = port};
        struct error why;
        text_format(address.host, sizeof(address.host), "%s", hosts[i]);
        r = in_place_ask_open(cli, &address, target, ret_answer, &why);
        if (r < 0 && (i == 0 || r != CLI_ERROR_UNREACHABLE))
            *err = why;
    }
    return r;
}

// A name may lack its domain.
static bool is_same_host(const char *own, const char *listed)
{
    bool is_short_name = strchr(own, '.') == NULL;
    size_t size = strlen(own);
    return text_is_equal_nocase(own, listed) ||
           (is_short_name && strncasecmp(own, listed, size) == 0 && listed[size] == '.');
}

static const char *find_own_entry(const struct master_list *list, const char *const *hosts,
                                  size_t count, uint16_t port)
{
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < list->count; k++)
            if (list->items[k].port == port && is_same_host(hosts[i], list->items[k].host))
                return list->items[k].host;
    return NULL;
}

static void put_first(struct cli *cli, const char *host, const char **hosts, size_t *count)
{
    size_t at = 0;
    while (at < *count && !text_is_equal_nocase(hosts[at], host))
        at++;
    if (at == *count && *count < PKI_HOSTS_MAX)
        ++*count;
    memmove(hosts + 1, hosts, (at < *count ? at : at - 1) * sizeof(*hosts));
    hosts[0] = arena_strdup(cli->arena, host);
}

// The roster must have the name by which the other masters know this one.
static int take_masters_name(struct cli *cli, struct member_machine *m, const char **hosts,
                             size_t *count, struct error *err)
{
    struct cli_answer answer;
    struct leader_view view;
    int r = ask_here(cli, hosts, *count, m->port, LEADER_PATH, &answer, err);
    if (r == CLI_ERROR_UNREACHABLE)
        return cli_wrap(err, r,
                        "No master runs on this machine. Start it, or name its --port. A machine "
                        "without one joins with a token for agents");
    if (r < 0)
        return r;
    if (answer.status != 200 || leader_view_parse(answer.body, answer.size, &view, NULL) < 0 ||
        view.masters.count == 0)
        return 0; // it runs alone
    const char *name = find_own_entry(&view.masters, hosts, *count, m->port);
    if (name == NULL) {
        AUTO_BUF struct buf list = BUF_INIT;
        master_list_put(&view.masters, &list);
        return error_set(err, CLI_ERROR_USAGE,
                         "The masters are %s. Say with --address which one this is", list.data);
    }
    put_first(cli, name, hosts, count);
    m->address_is_given = m->address_is_given || !text_is_equal(m->address, name);
    text_format(m->address, sizeof(m->address), "%s", name);
    return 0;
}

// Leaves the service out unless it runs. Its peers would wait for ever for a listed service.
static int find_service(struct cli *cli, struct member_machine *m, const char *const *hosts,
                        size_t count, struct error *err)
{
    struct cli_answer answer;
    int r = ask_here(cli, hosts, count, m->service_port, "/ping", &answer, err);
    if (r < 0 && r != CLI_ERROR_UNREACHABLE)
        return r;
    if (r == 0 && (answer.status == 401 || text_starts_with(answer.body, "pong")))
        return 0;
    if (cli_has_flag(cli, "service-port"))
        return error_set(err, CLI_ERROR_FAILED,
                         "No mesos-marathon answers on the port %u. Start it, or leave "
                         "--service-port out",
                         (unsigned)m->service_port);
    m->service_port = 0;
    return 0;
}

static int read_lock_port(const struct cli *cli, uint16_t *ret_port, struct error *err)
{
    const char *text = cli_flag_if_taken(cli, "locksmith-port");
    uint64_t value = LOCKSMITH_PORT;
    if (text != NULL && !in_place_is_wanted(cli))
        return error_set(err, CLI_ERROR_USAGE, "--locksmith-port is only for --in-place");
    if (text != NULL && (text_parse_u64(text, &value, NULL) < 0 || value - 1 >= UINT16_MAX))
        return error_set(err, CLI_ERROR_USAGE, "--locksmith-port must be from 1 to 65535, not '%s'",
                         text);
    *ret_port = (uint16_t)value;
    return 0;
}

static int check_lock_port(uint16_t port, struct error *err)
{
    const struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(port)};
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (fd >= 0 && bind(fd, (const struct sockaddr *)&any, sizeof(any)) < 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "The locksmith cannot have the port %u: %s. Give --locksmith-port",
                         (unsigned)port, strerror(errno));
    return 0;
}

int in_place_adapt(struct cli *cli, struct member_machine *machine, const char **hosts,
                   size_t *host_count, struct error *err)
{
    uint16_t port;
    int r = read_lock_port(cli, &port, err);
    if (r < 0 || !in_place_is_wanted(cli) || machine->kind != MEMBER_KIND_MASTER)
        return r;
    if (text_is_equal(cli->command->name, "cluster init"))
        r = check_lock_port(port, err);
    if (r == 0)
        r = take_masters_name(cli, machine, hosts, host_count, err);
    return r < 0 ? r : find_service(cli, machine, hosts, *host_count, err);
}

int in_place_check_cluster(const struct cli *cli, const struct json_tree *answer, struct error *err)
{
    if (json_tree_is_true(answer, "is_locking") && !in_place_is_wanted(cli))
        return error_set(err, CLI_ERROR_USAGE,
                         "That cluster is not locked yet. Its own machines join with --in-place. "
                         "Laptops and new machines come after `mesos cluster lock`");
    if (!json_tree_has(answer, "is_locking") && in_place_is_wanted(cli))
        return error_set(err, CLI_ERROR_USAGE,
                         "That cluster was not made by `init --in-place`, so this machine's tasks "
                         "are not its own. Leave --in-place out");
    return 0;
}

// ---- the folder ----

int in_place_note(struct cli *cli, const struct join_folder *folder,
                  const struct member_machine *machine, const struct join_token *token,
                  struct error *err)
{
    const char *path = arena_printf(cli->arena, "%s/" LOCKING_FILE, folder->path);
    const char *state = arena_printf(cli->arena, "%s/" LOCKING_STATE, folder->path);
    // An interrupted command of another kind may have left these.
    (void)unlink(path);
    (void)rmdir(state);
    uint16_t port;
    int r = read_lock_port(cli, &port, err);
    if (r < 0 || !in_place_is_wanted(cli))
        return r;
    const char *text =
        token != NULL
            ? arena_printf(cli->arena, "%.*s\n", (int)strcspn(token->masters, ","), token->masters)
            : arena_printf(cli->arena, "%s:%u\n", machine->address, (unsigned)port);
    if (token == NULL)
        r = path_make_directories(state, 0700, err);
    return r < 0 ? r : file_replace(path, text, strlen(text), 0644, err);
}

// ---- the daemons ----

int in_place_start(struct cli *cli, const char *folder, const struct member_machine *m,
                   struct error *err)
{
    bool is_by_hand = cli_flag_if_taken(cli, "no-start") != NULL;
    int r = is_by_hand ? 0 : join_services_run(cli, "in-place", m, err);
    if (r < 0)
        return r;
    if (r > 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "This machine has joined, but its daemons do not know yet. Mend what is "
                         "named above, and run `mesos cluster start`");
    cli_say(cli, "%s, at %s, has joined %s.", m->name, m->address,
            m->kind != MEMBER_KIND_MASTER ? "as an agent"
            : m->service_port != 0        ? "as a master, with its service"
                                          : "as a master, without a service");
    if (is_by_hand)
        cli_say(cli,
                "Start mesos-door with --membership=%s, and restart the other daemons here with "
                "that flag added. An agent's restart ends the tasks of frameworks without "
                "`checkpoint`.",
                folder);
    if (locking_is_waiting(folder))
        cli_say(cli, "It is as open as before, until `mesos cluster lock`.");
    return 0;
}

int in_place_tell_next_steps(struct cli *cli, struct error *err)
{
    const char *program = cli_access_name_program(cli);
    int r = join_tell_tokens(cli, err);
    if (r == 0 && cli->output != CLI_JSON)
        cli_print("\nThen, on this machine, let the people in and lock the cluster:\n"
                  "  sudo %s user add NAME\n  sudo %s cluster lock\n",
                  program, program);
    return r;
}
