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

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/network/network.h"
#include "container/network/port_set.h"
#include "container/network/remount.h"
#include "container/network/repair.h"
#include "env/program.h"
#include "wire/wire.h"

enum { ORDER_SIZE_MAX = 64 << 20 };

static void say(void *ctx, enum log_level level, const char *file, int line, const char *text,
                size_t size)
{
    AUTO_BUF struct buf visible = BUF_INIT;
    (void)ctx;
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

int main(int argc, char **argv)
{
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
    bool attaches = argc == 2 && strcmp(argv[1], "attach") == 0;
    bool repairs = argc == 2 && strcmp(argv[1], "repair") == 0;
    bool updates = argc == 2 && strcmp(argv[1], "update") == 0;
    if (!attaches && !repairs && !updates && (argc != 2 || strcmp(argv[1], "detach") != 0)) {
        fputs("mesos-network is started by mesos-agent only\n", stderr);
        return 2;
    }
    signal(SIGHUP, SIG_IGN); // a reload may signal the agent's whole systemd unit
    log_set_sink(say, NULL);
    umask(022); // every user must be able to read the files for /etc
    signal(SIGTERM, on_end);
    int r = read_order(arena, &order, &err);
    if (r == 0 && attaches) {
        AUTO_BUF struct buf text = BUF_INIT;
        Mesos__V1__ContainerStatus *status;
        r = network_attach(order, arena, &status, &err);
        if (r == 0) {
            wire_json_encode(&status->base, &text);
            puts(text.data);
        }
    } else if (r == 0 && updates) {
        r = network_update(order, &err);
    } else if (r == 0) {
        r = repairs ? network_repair(order, &err) : network_detach(order, &err);
    }
    if (r != 0)
        log_error("%s", err.text);
    return r != 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
