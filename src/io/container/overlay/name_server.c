// SPDX-License-Identifier: Apache-2.0

#include "container/overlay/name_server.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/network/network.h"
#include "container/network/resolv_conf.h"
#include "container/overlay/tunnel.h"
#include "wire/shape.h"

#define CONFIG_PATH "%s/dnsmasq.conf"
#define PID_PATH "%s/dnsmasq.pid"

enum { FILE_SIZE_MAX = 1 << 20 };

// A name's address never changes, so it may be cached for long. With `domain-needed`, a query for
// the IPv6 address of "db" does not wait for an upstream server.
static const char settings[] = "listen-address=" NAME_SERVER_ADDRESS "\nport=" NAME_SERVER_PORT "\n"
                               "bind-interfaces\nno-hosts\nno-resolv\ndomain-needed\n"
                               "local-ttl=600\ncache-size=0\ndns-forward-max=1024\n";

// Returns the names' path. dnsmasq lacks root, so they cannot be in the container's directory.
static char *make_names_path(const Meseta__NetworkOrder *order)
{
    return mem_printf("%s/%s", order->names_dir, order->container_id);
}

// Returns 0 if dnsmasq does not run. Its pid may be another process's by now.
static pid_t find_process(const Meseta__NetworkOrder *order)
{
    AUTO_FREE char *option = mem_printf("--pid-file=" PID_PATH, order->folder);
    AUTO_FREE char *text = NULL;
    AUTO_FREE char *arguments = NULL;
    size_t size;
    if (file_read(strchr(option, '=') + 1, FILE_SIZE_MAX, &text, NULL, NULL) < 0)
        return 0;
    pid_t pid = (pid_t)strtol(text, NULL, 10);
    AUTO_FREE char *path = mem_printf("/proc/%d/cmdline", (int)pid);
    if (file_read(path, FILE_SIZE_MAX, &arguments, &size, NULL) < 0)
        return 0;
    return memmem(arguments, size, option, strlen(option) + 1) != NULL ? pid : 0;
}

// Copies the IPv4 name servers, except our own address, which a node in a container may name.
static void put_upstream_servers(const char *resolvers, struct buf *out)
{
    AUTO_FREE char *copy = mem_strdup(resolvers);
    char address[INET_ADDRSTRLEN];
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) != NULL;)
        if (sscanf(line, "nameserver %15s", address) == 1 &&
            inet_pton(AF_INET, address, &(struct in_addr){0}) == 1 &&
            strcmp(address, NAME_SERVER_ADDRESS) != 0)
            buf_printf(out, "server=%s\n", address);
}

int name_server_configure(const Meseta__NetworkOrder *order, struct error *err)
{
    AUTO_FREE char *config_path = mem_printf(CONFIG_PATH, order->folder);
    AUTO_FREE char *resolvers_path = mem_printf("%s/resolv.conf", order->folder);
    AUTO_FREE char *former = NULL;
    AUTO_BUF struct buf config = BUF_INIT;
    AUTO_BUF struct buf resolvers = BUF_INIT;
    int r = file_read(resolvers_path, FILE_SIZE_MAX, &former, NULL, err);
    if (r < 0)
        return r;
    buf_puts(&config, settings);
    put_upstream_servers(former, &config);
    network_put_resolvers(former, NAME_SERVER_ADDRESS, &resolvers);
    r = file_write(config_path, config.data, config.size, err);
    return r < 0 ? r : file_write(resolvers_path, resolvers.data, resolvers.size, err);
}

int name_server_set_names(const Meseta__NetworkOrder *order, const char *lines, struct error *err)
{
    AUTO_FREE char *path = make_names_path(order);
    int r = path_make_directories(order->names_dir, 0711, err);
    if (r == 0)
        r = file_replace(path, lines, strlen(lines), 0644, err);
    pid_t pid = find_process(order);
    if (r == 0 && pid > 0)
        (void)kill(pid, SIGHUP);
    return r;
}

int name_server_start(const Meseta__NetworkOrder *order, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_CLOSE int home = -1;
    const char *config = arena_printf(arena, CONFIG_PATH, order->folder);
    if (access(config, F_OK) < 0 || find_process(order) > 0)
        return 0;
    AUTO_FREE char *names = make_names_path(order);
    const char *words[] = {"dnsmasq", arena_printf(arena, "--conf-file=%s", config),
                           arena_printf(arena, "--pid-file=" PID_PATH, order->folder),
                           arena_printf(arena, "--addn-hosts=%s", names), NULL};
    WIRE_FOREACH (order, scope_files, file) // A signal to the agent's unit must not reach dnsmasq.
        (void)file_write(file, "0", 1, NULL);
    int r = network_enter_path(arena_printf(arena, "%s/ns", order->folder), &home, err);
    if (r < 0)
        return r;
    r = overlay_run(order, words, "", err);
    network_go_home(home);
    return r;
}

void name_server_remove(const Meseta__NetworkOrder *order)
{
    AUTO_FREE char *config = mem_printf(CONFIG_PATH, order->folder);
    pid_t pid = find_process(order);
    if (pid > 0)
        (void)kill(pid, SIGTERM); // It also ends its children, which serve TCP.
    if (unlink(config) == 0 && order->names_dir != NULL) {
        AUTO_FREE char *names = make_names_path(order);
        (void)unlink(names);
    }
}
