// SPDX-License-Identifier: Apache-2.0
//
// mesos-resolve MASTER: prints the address of the leading master, for scripts. Flags, lines and
// exit statuses are those of Mesos' program of that name.

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/api.h"
#include "base/flags.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership_client.h"
#include "net/address.h"
#include "net/tls.h"
#include "replica/follow/leader_watch.h"
#include "replica/follow/master_list.h"
#include "replica/zookeeper/election.h"

enum { EXIT_NOT_WITHIN_TIME = 255 };

struct options {
    int64_t timeout;
    bool verbose;
};

static const struct flag rows[] = {
    FLAG_ROW(struct options, timeout, "timeout", NULL, FLAG_DURATION, "5secs", 0,
             "How long to wait for a leading master."),
    FLAG_ROW(struct options, verbose, "verbose", NULL, FLAG_BOOL, "false", 0,
             "Print each step, not only what stands in the way."),
};
static const struct flag_table table = {rows, sizeof(rows) / sizeof(rows[0])};

static void print_help(FILE *out)
{
    AUTO_BUF struct buf help = BUF_INIT;
    flags_put_help(&table, 1, "mesos-resolve", &help);
    const char *end = strchr(help.data, '\n'); // skip the usage line
    fprintf(out,
            "Usage: mesos-resolve [flags] MASTER\n\n"
            "Prints the address of the leading master. MASTER is zk://host1:port1,.../path, "
            "host:port,\na list of those with commas, or file:///path of a file with one of these "
            "in it.\n%s",
            end != NULL ? end + 1 : "");
}

// Returns the only word that is not a flag; NULL if there is none, or several.
static char *find_master(int argc, char **argv)
{
    char *master = NULL;
    for (int i = 1; i < argc; i++) {
        if (text_starts_with(argv[i], "--"))
            continue;
        if (master != NULL)
            return NULL;
        master = text_trim(argv[i]);
    }
    return master;
}

// As in Mesos, a single address is taken for the leader's, and a host name is resolved to its first
// IPv4 address.
static int look_up(const char *master, int64_t wait_ns, char ret_host[256], uint16_t *ret_port,
                   struct error *err)
{
    struct master_list list;
    int r = master_list_parse(master, &list, err);
    if (r < 0)
        return r;
    struct address address = list.items[0];
    if (list.count > 1) // anybody may ask who leads, so a pass is not needed
        r = membership_start_client(environ, list.items, list.count, true, err);
    if (list.count > 1 && r >= 0)
        r = tls_start_client(environ, master_list_has_tls(&list), err);
    if (list.count > 1 && r == 0)
        r = leader_watch_find(&list, wait_ns, &address, err);
    if (r < 0)
        return r;
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int code = getaddrinfo(address.host, NULL, &hints, &found);
    if (code != 0)
        return error_set(err, -ENOENT, "%s: %s", address.host, gai_strerror(code));
    getnameinfo(found->ai_addr, found->ai_addrlen, ret_host, 256, NULL, 0, NI_NUMERICHOST);
    freeaddrinfo(found);
    *ret_port = address.port;
    return 0;
}

int main(int argc, char **argv)
{
    struct options options = {0};
    struct error err = {0};
    int r = flags_parse(&table, 1, &options, argc, argv, NULL, "MESOS_", NULL, &err);
    if (r == FLAGS_HELP) {
        print_help(stdout);
        return EXIT_SUCCESS;
    }
    if (r == FLAGS_VERSION) {
        fputs(VERSION_LINE, stdout);
        return EXIT_SUCCESS;
    }
    char *shown = find_master(argc, argv); // appears in messages and in ps
    if (r < 0 || shown == NULL) {
        fprintf(stderr, "%s\n\n", r < 0 ? err.text : "There must be only one argument: <master>");
        print_help(stderr);
        return EXIT_FAILURE;
    }
    AUTO_FREE char *master = mem_strdup(shown);
    flags_hide_password(shown);
    env_log_print_warnings();
    if (options.verbose)
        log_set_level(LOG_LEVEL_INFO);
    char host[256];
    uint16_t port;
    r = election_is_url(master) ? election_find(master, options.timeout, host, &port, &err)
                                : look_up(master, options.timeout, host, &port, &err);
    if (r == 0) {
        printf("%s:%u\n", host, (unsigned)port);
        if (fflush(stdout) == 0)
            return EXIT_SUCCESS;
        fprintf(stderr, "Failed to write: %s\n", strerror(errno));
        return EXIT_FAILURE;
    }
    AUTO_BUF struct buf timeout = BUF_INIT;
    text_put_duration(&timeout, options.timeout);
    fprintf(stderr, "Failed to detect master from '%s'%s%s: %s\n", shown,
            r == -ETIMEDOUT ? " within " : "", r == -ETIMEDOUT ? timeout.data : "", err.text);
    return r == -ETIMEDOUT ? EXIT_NOT_WITHIN_TIME : EXIT_FAILURE;
}
