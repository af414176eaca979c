// SPDX-License-Identifier: Apache-2.0
//
// `mesos app port-forward`. Each connection gets a child process, which is `mesos app exec` with
// the connection as its input and output. The program in the container is built into the agent's
// helper (container/connect_program.h). So the agent checks the caller as for any exec, and no port
// opens on the node.
//
//   client -> loopback port, for this user -> session at the agent -> port in the container

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "cli/app/cli_app.h"
#include "cli/app/forward_port.h"
#include "cli/frame/shared/browser_users.h"
#include "container/connect_program.h"
#include "net/socket_owner.h"

enum { CONNECTIONS_MAX = 100, REAP_MS = 1000 };

struct forward {
    struct cli *cli;
    const char *id; // of the app
    struct app_places places;
    struct forward_port *ports;
    struct pollfd *listeners; // one for each port
    size_t count;
    struct browser_users users;
    unsigned connections;
};

// ---- the ports ----

// Returns the port's number in that instance, or NULL if it has no such port.
static char *find_remote(struct arena *arena, const struct forward_port *port,
                         const struct app_task *task)
{
    if (!port->is_assigned)
        return arena_printf(arena, "%u", port->remote);
    const struct json_tree *one = task->ports != NULL ? task->ports->first : NULL;
    for (unsigned i = 0; i < port->remote && one != NULL; i++)
        one = one->next;
    return one != NULL ? arena_strdup(arena, one->text) : NULL;
}

static int open_ports(struct forward *f, struct error *err)
{
    for (size_t i = 0; i < f->count; i++) {
        struct forward_port *port = &f->ports[i];
        int fd = browser_users_listen(&port->local);
        if (fd < 0)
            return error_set(err, CLI_ERROR_FAILED,
                             "Cannot listen on 127.0.0.1:%u: %s. For any free port, give :%s",
                             port->local, strerror(-fd), port->shown);
        f->listeners[i] = (struct pollfd){.fd = fd, .events = POLLIN};
    }
    for (const struct forward_port *port = f->ports; port < f->ports + f->count; port++)
        if (f->cli->output == CLI_JSON)
            cli_print("{\"localPort\":%u,\"port\":\"%s\"}\n", port->local, port->shown);
        else
            cli_print("Forwarding 127.0.0.1:%u to %s of %s\n", port->local, port->shown, f->id);
    cli_flush();
    return 0;
}

// ---- sessions ----

// Connects standard input and output to the port in an instance. With NULL, only tries whether the
// agent would allow that.
static int run_session(struct forward *f, const struct app_view *view,
                       const struct forward_port *port, struct error *err)
{
    static char program[] = CONNECT_PROGRAM;
    struct cli *cli = f->cli;
    const struct app_task *task = NULL;
    struct app_place place;
    int r = cli_app_choose_task(cli, view, &f->places, &task, &place, err);
    if (r != 0)
        return r;
    if (!place.agent->sandbox.has_address)
        return error_set(err, CLI_ERROR_UNREACHABLE, "The master knows no address of %s",
                         task->node);
    char *words[] = {program, port != NULL ? find_remote(cli->arena, port, task) : NULL, NULL};
    for (const struct forward_port *one = f->ports; one < f->ports + f->count; one++)
        if (find_remote(cli->arena, one, task) == NULL)
            return error_set(err, CLI_ERROR_NOT_FOUND, "%s has no %s. Give the port's number",
                             f->id, one->shown);
    const struct cli_exec exec = {.words = words, .is_interactive = port != NULL};
    r = cli_task_exec_in(cli, &place.agent->sandbox.agent, place.container, &exec, err);
    if (r == CLI_ERROR_FAILED)
        return cli_wrap(err, r, "Cannot forward on %s", task->node);
    return r;
}

// Runs in the child. It asks for the instances anew, so the port outlasts restarts and updates.
static _Noreturn void serve_connection(struct forward *f, const struct forward_port *port, int fd,
                                       pid_t parent)
{
    struct app_view view;
    struct error err;
    if (prctl(PR_SET_PDEATHSIG, SIGTERM + 0UL) < 0 || getppid() != parent ||
        dup2(fd, STDIN_FILENO) < 0 || dup2(fd, STDOUT_FILENO) < 0)
        _exit(CLI_FAILED);
    close(fd);
    for (size_t i = 0; i < f->count; i++)
        close(f->listeners[i].fd);
    f->cli->http = cli_http_new(); // the open connections are the parent's
    f->cli->output = CLI_TABLE;    // which leaves the bytes as they are
    int r = cli_app_view(f->cli, f->id, &view, &err);
    if (r == 0)
        r = run_session(f, &view, port, &err);
    if (r < 0)
        fprintf(stderr, "mesos: %s\n", cli_clean(f->cli->arena, err.text));
    _exit(r == 0 ? CLI_DONE : CLI_FAILED);
}

// The port has no password, so a connection whose user is unknown is refused too.
static bool is_admitted(const struct forward *f, int fd)
{
    struct socket_owner owner;
    int r = socket_owner_of_peer(fd, &owner);
    if (r == 0 && browser_users_have(&f->users, owner.uid))
        return true;
    if (r == 0)
        fprintf(stderr, "mesos: A connection of the uid %u was refused\n", (unsigned)owner.uid);
    else if (r == -EOPNOTSUPP)
        fputs("mesos: A connection was refused: this kernel does not tell whose it is\n", stderr);
    return false;
}

static void accept_connection(struct forward *f, size_t index)
{
    AUTO_CLOSE int fd = accept4(f->listeners[index].fd, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0 || !is_admitted(f, fd))
        return;
    pid_t parent = getpid(), child = fork();
    if (child == 0)
        serve_connection(f, &f->ports[index], fd, parent);
    if (child < 0)
        fprintf(stderr, "mesos: Cannot serve a connection: %s\n", strerror(errno));
    f->connections += child > 0;
}

// Runs until a signal ends the process. Connections beyond the limit wait in the kernel's queue.
static _Noreturn void serve(struct forward *f)
{
    for (;;) {
        while (f->connections > 0 &&
               waitpid(-1, NULL, f->connections < CONNECTIONS_MAX ? WNOHANG : 0) > 0)
            f->connections--;
        if (poll(f->listeners, f->count, f->connections > 0 ? REAP_MS : -1) <= 0)
            continue;
        for (size_t i = 0; i < f->count; i++)
            if (f->listeners[i].revents != 0)
                accept_connection(f, i);
    }
}

// ---- the command ----

static int check_app(const struct app_view *view, struct error *err)
{
    const struct json_tree *container = json_tree_get(view->definition, "container");
    if (view->is_outline)
        return error_set(err, CLI_ERROR_DENIED,
                         "%s is another user's, so you may not forward its ports", view->id);
    if (strcmp(json_tree_text(container, "type"), "DOCKER") == 0 &&
        !cli_app_is_oci(view->definition))
        return error_set(err, CLI_ERROR_FAILED,
                         "%s runs in the Docker engine, whose ports cannot be forwarded", view->id);
    return 0;
}

int cli_app_forward(struct cli *cli, struct error *err)
{
    struct forward f = {.cli = cli, .count = cli->word_count - 1, .users = browser_users_find()};
    struct app_view view;
    f.ports = arena_calloc(cli->arena, f.count, sizeof(*f.ports));
    f.listeners = arena_calloc(cli->arena, f.count, sizeof(*f.listeners));
    for (size_t i = 0; i < f.count; i++)
        if (!forward_port_parse(cli->arena, cli->words[i + 1], &f.ports[i]))
            return error_set(err, CLI_ERROR_USAGE,
                             "'%s' is no port such as 5432, 15432:5432 or 8000:PORT0",
                             cli->words[i + 1]);
    int r = cli_app_view_named(cli, &view, err);
    if (r == 0)
        r = check_app(&view, err);
    if (r != 0)
        return r;
    f.id = view.id;
    r = run_session(&f, &view, NULL, err);
    if (r == 0)
        r = open_ports(&f, err);
    if (r == 0)
        serve(&f);
    cli_app_places_free(&f.places);
    return r;
}
