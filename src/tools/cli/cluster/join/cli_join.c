// SPDX-License-Identifier: Apache-2.0
//
// `mesos cluster init`, `join` and `start`: their flags, and the order of their steps.

#include "cli/cluster/join/cli_join.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/host.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "cli/cluster/join/cli_in_place.h"
#include "cli/cluster/join/cli_join_rows.h"
#include "cli/cluster/join/defaults.h"
#include "cli/cluster/join/founding.h"
#include "cli/cluster/join/own_host.h"
#include "cli/frame/cli_story.h"
#include "cli/frame/shared/cli_parts.h"
#include "env/own_address.h"
#include "membership/membership.h"
#include "proto/access.pb-c.h"
#include "remote/cli_access.h"
#include "settings/folder.h"

enum { SERVICE_PORT = 8080, FURTHER_ADDRESSES_MAX = 8, TOKEN_SIZE_MAX = 8192 };
enum { FURTHER_MASTERS = 2 }; // for the token that `init` prints

// ---- the plan ----

static int read_port(const struct cli *cli, const char *flag, uint16_t *port, struct error *err)
{
    const char *text = cli_flag_value(cli, flag);
    uint64_t value;
    if (text == NULL)
        return 0;
    if (*port == 0)
        return error_set(err, CLI_ERROR_USAGE, "--%s is for masters, and this token admits agents",
                         flag);
    if (text_parse_u64(text, &value, NULL) < 0 || value == 0 || value > UINT16_MAX)
        return error_set(err, CLI_ERROR_USAGE, "--%s must be from 1 to 65535, not '%s'", flag,
                         text);
    *port = (uint16_t)value;
    return 0;
}

static void add_host(struct cli *cli, struct join_plan *plan, const char *host)
{
    for (size_t i = 0; i < plan->request.host_count; i++)
        if (text_is_equal_nocase(plan->request.hosts[i], host))
            return;
    if (own_host_is_valid(host) && plan->request.host_count < PKI_HOSTS_MAX)
        plan->request.hosts[plan->request.host_count++] = arena_strdup(cli->arena, host);
}

// Finds this node's IP addresses, since other nodes may be unable to resolve its name.
static int find_addresses(struct cli *cli, const char *peers, struct join_plan *plan,
                          struct error *err)
{
    char own[INET_ADDRSTRLEN];
    int r = own_host_find(peers, own, err);
    if (r < 0)
        return r;
    add_host(cli, plan, own);
    struct sockaddr_in further[FURTHER_ADDRESSES_MAX];
    size_t count = own_address_list(further, ARRAY_COUNT(further));
    for (size_t i = 0; i < count; i++) {
        char ip[INET_ADDRSTRLEN];
        add_host(cli, plan, inet_ntop(AF_INET, &further[i].sin_addr, ip, sizeof(ip)));
    }
    return 0;
}

static int find_names(struct cli *cli, const char *peers, struct join_plan *plan, struct error *err)
{
    struct member_machine *m = &plan->request.machine;
    const char *address = cli_flag_value(cli, "address"), *name = cli_flag_value(cli, "name");
    if (address != NULL && own_host_check_given(address, m->kind, err) < 0)
        return CLI_ERROR_USAGE;
    if (name != NULL && (name[0] == '\0' || strlen(name) >= sizeof(m->name)))
        return error_set(err, CLI_ERROR_USAGE, "--name must have from 1 to %zu letters",
                         sizeof(m->name) - 1);
    m->address_is_given = address != NULL;
    if (address != NULL)
        add_host(cli, plan, address);
    // Clients reach an agent by its IP address, also if it was given a name.
    bool is_name = address != NULL && address[strspn(address, "0123456789.")] != '\0';
    if ((address == NULL || is_name) && find_addresses(cli, peers, plan, err) < 0)
        return err->code;
    char own[HOST_NAME_MAX + 1] = "";
    if (name == NULL) {
        (void)gethostname(own, sizeof(own) - 1);
        add_host(cli, plan, own);
        own[strcspn(own, ".")] = '\0';
        name = own;
    }
    add_host(cli, plan, name);
    add_host(cli, plan, "localhost");
    add_host(cli, plan, "127.0.0.1");
    text_format(m->name, sizeof(m->name), "%s", name);
    text_format(m->address, sizeof(m->address), "%s", plan->request.hosts[0]);
    return 0;
}

// `token` is NULL for the first machine.
static int make_plan(struct cli *cli, const struct join_token *token, struct join_plan *plan,
                     struct error *err)
{
    struct member_machine *m = &plan->request.machine;
    plan->folder = join_folder_find(cli);
    m->kind = token != NULL ? token->kind : MEMBER_KIND_MASTER;
    if (m->kind == MEMBER_KIND_MASTER) {
        m->port = ADDRESS_PORT_MASTER;
        m->service_port = SERVICE_PORT;
    }
    int r = read_port(cli, "port", &m->port, err);
    if (r == 0)
        r = read_port(cli, "service-port", &m->service_port, err);
    if (r == 0 && m->port != 0 && m->port == m->service_port)
        r = error_set(err, CLI_ERROR_USAGE, "--port and --service-port must differ");
    if (r == 0)
        r = join_folder_check(plan->folder, token != NULL ? token->authority : NULL, err);
    if (r == 0)
        r = join_folder_check_mode(plan->folder, err);
    if (r == 0)
        r = find_names(cli, token != NULL ? token->masters : NULL, plan, err);
    return r < 0 ? r : in_place_adapt(cli, m, plan->request.hosts, &plan->request.host_count, err);
}

// Addresses of loopback and of the link do not count.
static bool has_only_ipv6(void)
{
    struct ifaddrs *all;
    struct sockaddr_in ipv4;
    bool has_ipv6 = false;
    if (own_address_list(&ipv4, 1) > 0 || getifaddrs(&all) < 0)
        return false;
    for (const struct ifaddrs *one = all; one != NULL; one = one->ifa_next) {
        if (one->ifa_addr == NULL || one->ifa_addr->sa_family != AF_INET6)
            continue;
        const struct in6_addr *ip =
            &((const struct sockaddr_in6 *)(void *)one->ifa_addr)->sin6_addr;
        has_ipv6 = has_ipv6 || (!IN6_IS_ADDR_LOOPBACK(ip) && !IN6_IS_ADDR_LINKLOCAL(ip));
    }
    freeifaddrs(all);
    return has_ipv6;
}

// Refuses a node with only IPv6. It would get 127.0.0.1, where no other node could join it.
static int check_ipv4(struct cli *cli, const struct member_machine *m, struct error *err)
{
    if (m->address_is_given || in_place_is_wanted(cli) || !has_only_ipv6())
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "This machine has only IPv6 addresses, and a master needs IPv4. Give it an "
                     "IPv4 address. For a cluster of this machine alone, add --address=127.0.0.1");
}

// ---- the daemons ----

static int require_usual_folder(const char *folder, struct error *err)
{
    if (strcmp(folder, MEMBERSHIP_OF_PACKAGE) == 0)
        return 0;
    return error_set(err, CLI_ERROR_USAGE,
                     "The services use " MEMBERSHIP_OF_PACKAGE
                     ", and not %s. Another directory needs --no-start, and units of your own",
                     folder);
}

static int check_services(struct cli *cli, const struct join_plan *plan, struct error *err)
{
    if (cli_has_flag(cli, "no-start"))
        return 0;
    int r = require_usual_folder(plan->folder, err);
    const char *step = in_place_is_wanted(cli) ? "check-in-place" : "check";
    return r != 0 ? r : join_services_run(cli, step, &plan->request.machine, err);
}

static void tell_margin(const struct cli *cli, size_t voters)
{
    if (voters > 2)
        cli_say(cli, "The cluster has %zu masters, and survives the loss of %zu.", voters,
                (voters - 1) / 2);
    else if (voters == 2)
        cli_say(cli, "The cluster has 2 masters, and stops if one fails. Add a third.");
}

static void note_machine(const struct member_machine *m)
{
    cli_story_note("name", m->name);
    cli_story_note("address", m->address);
    cli_story_note("kind", member_kind_name(m->kind));
}

// `what` goes on from the machine's name.
static int start_and_tell(struct cli *cli, const struct member_machine *m, const char *what,
                          struct error *err)
{
    size_t voters;
    int r = join_services_start(cli, m, &voters, err);
    if (membership_has_removal(MEMBERSHIP_OF_PACKAGE)) // the door has just learnt it
        return error_set(err, CLI_ERROR_FAILED, MEMBERSHIP_REMOVED_TEXT);
    if (r != 0) {
        if (r < 0)
            fprintf(stderr, "mesos: %s\n", cli_clean(cli->arena, err->text));
        return error_set(err, CLI_ERROR_FAILED,
                         "This machine is a member, but does not work yet. Mend what is named "
                         "above, and run `mesos cluster start`");
    }
    cli_say(cli, "%s, at %s, %s.", m->name, m->address, what);
    join_tell_features(cli, m);
    tell_margin(cli, voters);
    return 0;
}

static int finish(struct cli *cli, const struct join_plan *plan, const char *what,
                  struct error *err)
{
    const struct member_machine *m = &plan->request.machine;
    note_machine(m);
    cli_story_note("membership", plan->folder);
    if (!m->address_is_given && host_is_loopback(m->address))
        fputs("mesos: This machine has no network address, so no other machine can reach it\n",
              stderr);
    if (in_place_is_wanted(cli))
        return in_place_start(cli, plan->folder, m, err);
    if (!cli_has_flag(cli, "no-start"))
        return start_and_tell(cli, m, what, err);
    cli_say(cli, "%s, at %s, %s. Start mesos-door%s and mesos-agent with --membership=%s", m->name,
            m->address, what, m->kind == MEMBER_KIND_MASTER ? ", mesos-master, mesos-marathon" : "",
            plan->folder);
    return 0;
}

int cli_cluster_start(struct cli *cli, struct error *err)
{
    struct member_machine machine;
    struct roster *roster = NULL;
    int r = membership_read_roster(MEMBERSHIP_OF_PACKAGE, &roster, err);
    roster_free(roster);
    if (r == 0)
        r = membership_read_machine(MEMBERSHIP_OF_PACKAGE, &machine, err);
    if (r != 0)
        return err->code = CLI_ERROR_FAILED;
    if (membership_has_removal(MEMBERSHIP_OF_PACKAGE))
        return error_set(err, CLI_ERROR_FAILED, MEMBERSHIP_REMOVED_TEXT);
    if (access(MEMBERSHIP_OF_PACKAGE "/" JOIN_RESTORE_MARK, F_OK) == 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "A restore was interrupted here. Type that `mesos cluster restore` again");
    note_machine(&machine);
    if (locking_is_in_place(MEMBERSHIP_OF_PACKAGE) && !cli_has_flag(cli, "alone"))
        return in_place_start(cli, MEMBERSHIP_OF_PACKAGE, &machine, err);
    r = cli_has_flag(cli, "alone") ? join_go_on_alone(cli, &machine, err)
                                   : join_services_run(cli, "check", &machine, err);
    return r != 0 ? r : start_and_tell(cli, &machine, "has started its daemons", err);
}

// ---- init ----

static int read_life(const struct cli *cli, int64_t *ret_s, struct error *err)
{
    const char *text = cli_flag_value(cli, "certificate-life");
    int64_t ns = 0;
    int r = text != NULL ? cli_read_duration("certificate-life", text, &ns, err) : 0;
    if (r < 0)
        return r;
    if (text != NULL && ns < 60 * NS_PER_S)
        return error_set(err, CLI_ERROR_USAGE, "--certificate-life must be at least 1mins");
    *ret_s = ns / NS_PER_S;
    return 0;
}

static int read_pem(struct cli *cli, const char *flag, const char **ret_pem, struct error *err)
{
    const char *path = cli_flag_value(cli, flag);
    AUTO_FREE char *text = NULL;
    if (path != NULL && text_file_read_whole(path, (size_t)4 * PKI_TEXT_SIZE_MAX, &text, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "--%s", flag);
    *ret_pem = arena_strdup(cli->arena, text);
    return 0;
}

static int read_founding_flags(struct cli *cli, struct founding_options *o, struct error *err)
{
    if (cli_has_flag(cli, "authority-cert") != cli_has_flag(cli, "authority-key"))
        return error_set(err, CLI_ERROR_USAGE, "Give both --authority-cert and --authority-key");
    int r = read_life(cli, &o->lifetime_s, err);
    if (r == 0)
        r = read_pem(cli, "authority-cert", &o->authority_certificate, err);
    return r < 0 ? r : read_pem(cli, "authority-key", &o->authority_key, err);
}

// Stores the founding's settings, so that the daemons have them at their first start.
static int seed_settings(const struct join_folder *folder, const char *json, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    int r = wire_json_decode(&meseta__access__founding__descriptor, arena, json, strlen(json),
                             &message, err);
    if (r < 0)
        return r;
    const Meseta__Access__Founding *founding = (Meseta__Access__Founding *)(void *)message;
    return settings_folder_seed(folder->path, founding->settings, founding->n_settings, err);
}

static int found(const struct join_plan *plan, const struct join_folder *folder,
                 struct founding_options *options, bool *is_begun, struct error *err)
{
    options->name = plan->request.machine.name;
    options->hosts = plan->request.hosts;
    options->host_count = plan->request.host_count;
    options->port = plan->request.machine.port;
    options->service_port = plan->request.machine.service_port;
    options->master_key = folder->keys[MEMBER_KIND_MASTER];
    options->agent_key = folder->keys[MEMBER_KIND_AGENT];
    options->now = (int64_t)cli_now();
    struct founding founding;
    int r = founding_make(options, &founding, err);
    if (r < 0)
        return r;
    *is_begun = true;
    const char *const certificates[MEMBER_KIND_COUNT] = {
        [MEMBER_KIND_MASTER] = founding.master_certificate,
        [MEMBER_KIND_AGENT] = founding.agent_certificate,
    };
    r = seed_settings(folder, founding.json, err);
    if (r == 0)
        r = join_folder_fill(folder, &plan->request.machine, certificates, founding.json,
                             founding.roster, err);
    founding_free(&founding);
    return r;
}

static bool is_port_free(int type, uint16_t port)
{
    const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    AUTO_CLOSE int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
    if (fd >= 0 && type == SOCK_STREAM) // connections of an earlier cluster do not count
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    return fd >= 0 && bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
}

// Daemons that run already get no defaults, and those that somebody else starts get only a few.
static int choose_defaults(const struct cli *cli, struct founding_options *o, struct error *err)
{
    if (o->is_locking && cli_has_flag(cli, "with-defaults"))
        return error_set(err, CLI_ERROR_USAGE,
                         "--with-defaults is for a new cluster. After the lock, run `mesos cluster "
                         "adopt-defaults`");
    if (cli_has_flag(cli, "no-defaults") && cli_has_flag(cli, "with-defaults"))
        return error_set(err, CLI_ERROR_USAGE, "Give --with-defaults or --no-defaults, not both");
    o->has_defaults = !o->is_locking && !cli_has_flag(cli, "no-defaults");
    o->is_unstarted = cli_has_flag(cli, "no-start") && !cli_has_flag(cli, "with-defaults");
    if (!o->has_defaults || o->is_unstarted)
        return 0;
    o->has_dns =
        is_port_free(SOCK_DGRAM, DEFAULT_DNS_PORT) && is_port_free(SOCK_STREAM, DEFAULT_DNS_PORT);
    if (!o->has_dns)
        fprintf(stderr,
                "mesos: Another program has the port %d, so DNS names stay off. To choose a port: "
                "mesos cluster set dns_port=PORT\n",
                DEFAULT_DNS_PORT);
    return 0;
}

static int make_first_folder(struct cli *cli, const struct join_plan *plan, struct error *err)
{
    struct founding_options options = {.is_locking = in_place_is_wanted(cli)};
    int r = read_founding_flags(cli, &options, err);
    if (r == 0)
        r = choose_defaults(cli, &options, err);
    if (r < 0)
        return r;
    struct join_folder folder;
    bool is_begun = false;
    r = join_folder_open(&folder, plan->folder, MEMBER_KIND_MASTER, err);
    if (r == 0)
        r = in_place_note(cli, &folder, &plan->request.machine, NULL, err);
    if (r == 0)
        r = found(plan, &folder, &options, &is_begun, err);
    join_folder_close(&folder, !is_begun);
    return r;
}

static int tell_token(struct cli *cli, enum member_kind kind, const char *purpose,
                      struct error *err)
{
    Meseta__Access__NewToken wish = MESETA__ACCESS__NEW_TOKEN__INIT;
    struct json_tree *made;
    wish.kind = arena_strdup(cli->arena, member_kind_name(kind));
    // The token can take over the cluster. So it ends when the cluster has three masters.
    wish.has_uses = kind == MEMBER_KIND_MASTER;
    wish.uses = FURTHER_MASTERS;
    int r = cli_access_ask(cli, "POST", "/meseta/tokens", &wish.base, &made, err);
    if (r != 0)
        return cli_wrap(err, r,
                        "Make the tokens with `mesos cluster token`, since this has failed");
    cli_story_note(kind == MEMBER_KIND_MASTER ? "masterToken" : "agentToken",
                   json_tree_text(made, "token"));
    if (cli->output != CLI_JSON) // standard error often goes to a log
        cli_print("%s\n  %s\n", purpose, cli_clean(cli->arena, json_tree_text(made, "token")));
    return 0;
}

// The command is printed apart from the tokens, since other users would see its words in `ps`.
int join_tell_tokens(struct cli *cli, struct error *err)
{
    if (cli->output != CLI_JSON)
        cli_print("\nOn each other machine, one after another, run this and paste a token:\n"
                  "  sudo %s cluster join%s\n",
                  cli_access_name_program(cli), in_place_is_wanted(cli) ? " --in-place" : "");
    int r = tell_token(cli, MEMBER_KIND_MASTER,
                       "The token for two more masters. Three survive the loss of one:", err);
    if (r == 0)
        r = tell_token(cli, MEMBER_KIND_AGENT, "The token for machines that only run tasks:", err);
    if (r == 0 && cli->output != CLI_JSON)
        cli_print("Keep them secret. They last a day, and `mesos cluster token` makes more.\n");
    return r;
}

static int tell_next_steps(struct cli *cli, struct error *err)
{
    int r = join_tell_tokens(cli, err);
    if (r == 0 && cli->output != CLI_JSON)
        cli_print("\nTo let a person in:\n  sudo %s user add NAME\n", cli_access_name_program(cli));
    return r;
}

int join_plan_first_master(struct cli *cli, struct join_plan *plan, struct error *err)
{
    int r = make_plan(cli, NULL, plan, err);
    if (r == 0)
        r = check_services(cli, plan, err);
    if (r == 0)
        r = own_host_confirm(cli, &plan->request.machine, err);
    return r != 0 ? r : check_ipv4(cli, &plan->request.machine, err);
}

int cli_cluster_init(struct cli *cli, struct error *err)
{
    struct join_plan plan = {0};
    int r = join_plan_first_master(cli, &plan, err);
    if (r == 0)
        r = make_first_folder(cli, &plan, err);
    if (r == 0)
        r = finish(cli, &plan, "is the first master of a new cluster", err);
    if (r != 0 || cli_has_flag(cli, "no-start"))
        return r;
    return in_place_is_wanted(cli) ? in_place_tell_next_steps(cli, err) : tell_next_steps(cli, err);
}

// ---- join ----

int join_read_token(const struct cli *cli, bool is_for_person, struct join_token *ret_token,
                    struct error *err)
{
    const char *word = cli->word_count > 0 ? cli->words[0] : NULL;
    const char *path = cli_flag_value(cli, "token-file");
    char line[TOKEN_SIZE_MAX] = "";
    if (path == NULL && (word == NULL || text_is_equal(word, "-"))) {
        if (isatty(STDIN_FILENO))
            fputs("Token: ", stderr);
        word = fgets(line, sizeof(line), stdin) != NULL ? text_trim(line) : NULL;
    }
    if ((word == NULL) == (path == NULL))
        return error_set(err, CLI_ERROR_USAGE,
                         "Give one token: on standard input, or by --token-file. %s prints one",
                         join_name_token_maker(is_for_person));
    AUTO_FREE char *text = NULL;
    if (path != NULL && text_file_read(path, TOKEN_SIZE_MAX, &text, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "--token-file");
    int r = join_token_parse(text != NULL ? text : word, ret_token, err);
    if (r == 0 && is_for_person && ret_token->kind != MEMBER_KIND_PERSON)
        return error_set(err, CLI_ERROR_USAGE,
                         "This token admits a machine, not a person. Use `mesos cluster join` with "
                         "it, or ask an admin for `mesos user token`");
    if (r == 0 && !is_for_person && ret_token->kind == MEMBER_KIND_PERSON)
        return error_set(err, CLI_ERROR_USAGE,
                         "This token admits a person, not a machine. Use `mesos login` with it");
    return r;
}

// In place, the daemons are the cluster's already. With --no-start, no settings are known.
static int list_settings(struct cli *cli, struct join_plan *plan, struct error *err)
{
    if (plan->request.machine.kind != MEMBER_KIND_MASTER || cli_has_flag(cli, "ignore-settings") ||
        in_place_is_wanted(cli))
        return 0;
    plan->request.settings = "";
    if (cli_has_flag(cli, "no-start"))
        return 0;
    return join_services_find(cli, "list-settings", &plan->request.machine, &plan->request.settings,
                              err);
}

static int save_settings(struct cli *cli, const struct join_folder *folder,
                         const struct json_tree *all, struct error *err)
{
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT; daemon++) {
        const char *name = settings_daemon_names[daemon];
        const char *text =
            json_tree_has(all, name) ? cli_json_text(cli, json_tree_get(all, name)) : "{}";
        ProtobufCMessage *values;
        if (wire_json_decode(&meseta__settings__values__descriptor, cli->arena, text, strlen(text),
                             &values, err) < 0 ||
            settings_folder_begin(folder->path, daemon, (Meseta__Settings__Values *)(void *)values,
                                  err) < 0)
            return cli_wrap(err, CLI_ERROR_FAILED, "The cluster's settings cannot be saved");
    }
    return 0;
}

static int take_admission(struct cli *cli, const struct join_plan *plan,
                          const struct join_folder *folder, const struct json_tree *answer,
                          struct error *err)
{
    const char *certificates[MEMBER_KIND_COUNT] = {0};
    for (enum member_kind kind = 0; kind < MEMBER_KIND_PERSON; kind++) {
        struct pki_facts facts;
        certificates[kind] =
            json_tree_text(json_tree_get(answer, "certificates"), member_kind_name(kind));
        if (folder->keys[kind] != NULL && pki_read_certificate(certificates[kind], &facts, err) < 0)
            return cli_wrap(err, CLI_ERROR_FAILED, "The master has sent a bad certificate");
    }
    int r = save_settings(cli, folder, json_tree_get(answer, "settings"), err);
    if (r < 0)
        return r;
    return join_folder_fill(folder, &plan->request.machine, certificates, NULL,
                            cli_json_text(cli, json_tree_get(answer, "roster")), err);
}

static int make_further_folder(struct cli *cli, const struct join_plan *plan,
                               const struct join_token *token, struct error *err)
{
    int r = join_find_master(cli, token, NULL, err);
    if (r < 0)
        return r;
    struct join_folder folder;
    struct json_tree *answer = NULL;
    bool may_be_admitted = false;
    r = join_folder_open(&folder, plan->folder, token->kind, err);
    struct join_request request = plan->request;
    memcpy(request.keys, folder.keys, sizeof(request.keys));
    if (r == 0)
        r = join_ask_for_machine(cli, token, &request, &answer, &may_be_admitted, err);
    if (r == 0)
        r = in_place_note(cli, &folder, &plan->request.machine, token, err);
    if (r == 0)
        r = take_admission(cli, plan, &folder, answer, err);
    join_folder_close(&folder, !may_be_admitted);
    return r;
}

int cli_cluster_join(struct cli *cli, struct error *err)
{
    struct join_token token;
    struct join_plan plan = {0};
    int r = join_read_token(cli, false, &token, err);
    if (r == 0 && cli_has_flag(cli, "again"))
        return join_again(cli, &token, err);
    if (r == 0)
        r = make_plan(cli, &token, &plan, err);
    if (r == 0)
        r = check_services(cli, &plan, err);
    if (r == 0)
        r = list_settings(cli, &plan, err);
    if (r == 0)
        r = own_host_confirm(cli, &plan.request.machine, err);
    if (r == 0)
        r = make_further_folder(cli, &plan, &token, err);
    if (r != 0)
        return r;
    bool is_master = token.kind == MEMBER_KIND_MASTER;
    return finish(cli, &plan, is_master ? "has joined as a master" : "has joined as an agent", err);
}
