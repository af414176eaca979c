// SPDX-License-Identifier: Apache-2.0
//
// mesos-network joins a container to its networks ("attach") or takes it out ("detach"). The agent
// starts one per container, so that it never waits for a plugin. It reads a NetworkOrder as JSON
// from standard input, and prints the container's status. Each line on standard error starts with
// the letter of its log level; after a failure, the last line says why.
//
// "hold DIRECTORY" is for the unit mesos-ports (container/network/port_set.h).
// "remount PID SOURCE TARGET ..." restores files in /etc (container/network/remount.h).
// "repair" restores the rules of all containers (container/network/repair.h).
// "update" gives a container its present peers in private networks (container/overlay).
// "guard" writes the rules for ports without a login (container/network/guard.h).
// "probe" and "beacons" try the node's network, and print what they find (container/probe).

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/network/guard.h"
#include "container/network/network.h"
#include "container/network/port_set.h"
#include "container/network/remount.h"
#include "container/network/repair.h"
#include "container/probe/probe.h"
#include "env/program.h"
#include "wire/wire.h"

enum { ORDER_SIZE_MAX = 64 << 20 };

static void say(void *, enum log_level level, const char *file, int line, const char *text,
                size_t size)
{
    AUTO_BUF struct buf visible = BUF_INIT;
    (void)file;
    (void)line;
    (void)size;
    text_put_visible(&visible, text);
    fprintf(stderr, "%c%s\n", "DIWE"[level], visible.data != NULL ? visible.data : "");
}

static void on_end(int signal)
{
    (void)signal;
    program_kill_running();
    _exit(EXIT_FAILURE);
}

static int read_order(struct arena *arena, Meseta__NetworkOrder **ret_order, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    char data[16 * 1024];
    ssize_t n;
    buf_init(&text, ORDER_SIZE_MAX);
    while ((n = read(STDIN_FILENO, data, sizeof(data))) > 0)
        buf_append(&text, data, (size_t)n);
    ProtobufCMessage *message;
    int r = wire_json_decode(&meseta__network_order__descriptor, arena,
                             text.data != NULL ? text.data : "", text.size, &message, err);
    if (r != 0)
        return error_wrap(err, r, "mesos-network is started by mesos-agent only");
    *ret_order = (Meseta__NetworkOrder *)message;
    return 0;
}

static void print_message(const ProtobufCMessage *message)
{
    AUTO_BUF struct buf text = BUF_INIT;
    wire_json_encode(message, &text);
    puts(text.data);
}

static int run(const char *verb, const Meseta__NetworkOrder *order, struct arena *arena,
               struct error *err)
{
    Mesos__V1__ContainerStatus *status = NULL;
    Meseta__Overlay__Probe found = MESETA__OVERLAY__PROBE__INIT;
    if (strcmp(verb, "detach") == 0)
        return order->is_probe ? probe_leave(order, err) : network_detach(order, err);
    if (strcmp(verb, "update") == 0)
        return network_update(order, err);
    if (strcmp(verb, "repair") == 0)
        return network_repair(order, err);
    if (strcmp(verb, "guard") == 0)
        return network_guard(order, err);
    if (order->is_probe) // the next agent removes its namespace, which it must not make again
        (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    int r = strcmp(verb, "attach") == 0  ? network_attach(order, arena, &status, err)
            : strcmp(verb, "probe") == 0 ? probe_bridge(order, arena, &found, err)
                                         : probe_exchange_beacons(order, arena, &found, err);
    if (r == 0)
        print_message(status != NULL ? &status->base : &found.base);
    return r;
}

int main(int argc, char **argv)
{
    static const char *const verbs[] = {"attach", "detach", "update", "repair",
                                        "guard",  "probe",  "beacons"};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct error err = {0};
    Meseta__NetworkOrder *order;
    if (argc == 3 && strcmp(argv[1], "hold") == 0) {
        fprintf(stderr, "Failed to hold the ports: %s\n", strerror(-port_set_serve(argv[2])));
        return EXIT_FAILURE;
    }
    if (argc > 2 && strcmp(argv[1], "remount") == 0) {
        log_set_sink(say, NULL);
        return network_remount(argv + 2, (size_t)argc - 2) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
    }
    bool is_known = false;
    for (size_t i = 0; i < ARRAY_COUNT(verbs) && argc == 2; i++)
        is_known = is_known || strcmp(argv[1], verbs[i]) == 0;
    if (!is_known) {
        fputs("mesos-network is started by mesos-agent only\n", stderr);
        return 2;
    }
    signal(SIGHUP, SIG_IGN); // a reload may signal the agent's whole systemd unit
    log_set_sink(say, NULL);
    umask(022); // every user must be able to read the files for /etc
    signal(SIGTERM, on_end);
    int r = read_order(arena, &order, &err);
    if (r == 0)
        r = run(argv[1], order, arena, &err);
    if (r != 0)
        log_error("%s", err.text);
    return r != 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
