// SPDX-License-Identifier: Apache-2.0
//
// `mesos dashboard`. Only links go to standard output.

#include "cli/dashboard/cli_dashboard.h"

#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/dashboard/browser.h"
#include "membership/membership_client.h"
#include "net/tls.h"
#include "remote/cli_access.h"
#include "remote/cli_membership.h"

struct dashboard {
    struct relay_map map;
    struct browser_ports *ports;
    bool is_json;
    struct error *err;
};

// ---- what it prints ----

static void print_url(bool is_json, const char *url)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key_string(&w, "url", url);
    json_object_close(&w);
    cli_print("%s\n", is_json ? text.data : url);
    cli_flush();
}

static void print_link(const struct dashboard *d)
{
    AUTO_FREE char *link = browser_ports_make_link(d->ports);
    print_url(d->is_json, link);
}

// Prints a tunnel's command, by SSH_CONNECTION. Behind a gateway, the server has another name.
static void tell_tunnel(const struct dashboard *d)
{
    const char *connection = getenv("SSH_CONNECTION");
    const struct passwd *user = getpwuid(getuid());
    char server[64];
    if (connection == NULL || sscanf(connection, "%*s %*s %63s", server) != 1)
        return;
    unsigned master = browser_ports_number(d->ports, RELAY_MASTER);
    unsigned service = browser_ports_number(d->ports, RELAY_SERVICE);
    fprintf(stderr,
            "You are here by ssh. So first run this on the browser's machine:\n"
            "  ssh -N -L %u:127.0.0.1:%u -L %u:127.0.0.1:%u %s%s%s\n",
            master, master, service, service, user != NULL ? user->pw_name : "",
            user != NULL ? "@" : "", server);
}

static void on_signed_in(void *)
{
    fputs("A browser has used the link. Ctrl-C shuts it out\n", stderr);
}

static void on_signed_out(void *ctx)
{
    fputs("The browser has signed out. This link lets it in again:\n", stderr);
    print_link(ctx);
}

// ---- the loop ----

static void on_leader(void *ctx)
{
    browser_ports_on_leader(((struct dashboard *)ctx)->ports);
}

static void on_lost_service(void *ctx, const struct address *service)
{
    browser_ports_on_lost_service(((struct dashboard *)ctx)->ports, service);
}

static void on_refused(void *ctx, const struct error *why)
{
    struct dashboard *d = ctx;
    env_stop(d->map.env, error_set(d->err, CLI_ERROR_DENIED, "%s", why->text));
}

static void on_end_signal(void *ctx, int number)
{
    (void)number;
    env_stop(ctx, 0);
}

static int run(struct cli *cli, struct dashboard *d, uint16_t port, const char *who,
               const struct cli_answer *roster_answer)
{
    const struct browser_callbacks callbacks = {on_signed_in, on_signed_out, d};
    const struct browser_watch_callbacks watch_callbacks = {on_leader, on_lost_service, on_refused,
                                                            d};
    struct roster *roster;
    if (roster_parse(roster_answer->body, roster_answer->size, &roster, d->err) < 0)
        return cli_wrap(d->err, CLI_ERROR_FAILED, "The cluster's roster cannot be read");
    struct browser_watch *watch = browser_watch_new(&d->map, roster, &watch_callbacks);
    int r = browser_ports_new(&d->map, port, &callbacks, &d->ports, d->err);
    if (r == 0) {
        env_on_end_signal(d->map.env, SIGINT, on_end_signal, d->map.env);
        env_on_end_signal(d->map.env, SIGTERM, on_end_signal, d->map.env);
        tell_tunnel(d);
        fprintf(stderr, "This link works once. That browser acts as %s while this command runs:\n",
                cli_clean(cli->arena, who));
        print_link(d);
        r = env_run(d->map.env);
    } else {
        r = cli_wrap(d->err, CLI_ERROR_FAILED, "Choose another --port");
    }
    browser_ports_free(d->ports);
    browser_watch_free(watch);
    return r;
}

static int serve(struct cli *cli, uint16_t port, struct error *err)
{
    struct dashboard d = {.map = {.name = "`mesos dashboard`", .is_for_browsers = true},
                          .is_json = cli->output == CLI_JSON,
                          .err = err};
    struct json_tree *who;
    struct cli_answer roster;
    int r = cli_access_ask(cli, "GET", "/meseta/whoami", NULL, &who, err);
    if (r == 0)
        r = cli_master_get(cli, "/meseta/roster", &roster, err);
    if (r == 0)
        r = env_new(&d.map.env, err);
    if (r != 0)
        return r;
    r = run(cli, &d, port, json_tree_text(who, "principal"), &roster);
    env_free(d.map.env);
    return r;
}

// ---- the command ----

static int read_port(const struct cli *cli, uint16_t *ret_port, struct error *err)
{
    const char *text = cli_flag_value(cli, "port");
    uint64_t value = 0;
    if (text != NULL &&
        (text_parse_u64(text, &value, NULL) < 0 || value == 0 || value >= UINT16_MAX))
        return error_set(err, CLI_ERROR_USAGE, "--port must be from 1 to 65534, not '%s'", text);
    *ret_port = (uint16_t)value;
    return 0;
}

// Prints a master's address. Any master will do, since a standby redirects the browser.
static int print_address(struct cli *cli, struct error *err)
{
    char name[ADDRESS_TEXT_SIZE];
    const struct tls_settings *tls = tls_client_settings();
    if (cli_has_flag(cli, "port"))
        return error_set(err, CLI_ERROR_USAGE,
                         "--port is for a secure cluster. This master serves its pages itself");
    bool is_tls = cli->leader.is_tls || (tls != NULL && tls->enabled);
    print_url(cli->output == CLI_JSON,
              arena_printf(cli->arena, "%s://%s/", is_tls ? "https" : "http",
                           address_text(&cli->leader, name)));
    return 0;
}

int cli_dashboard(struct cli *cli, struct error *err)
{
    struct cli_answer answer;
    uint16_t port = 0;
    int r = read_port(cli, &port, err);
    if (r < 0)
        return r;
    cli_membership_drop_login(cli);
    r = cli_master_get(cli, "/health", &answer, err);
    if (r != 0)
        return r;
    return membership_is_used() ? serve(cli, port, err) : print_address(cli, err);
}
