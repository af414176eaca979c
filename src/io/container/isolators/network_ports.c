// SPDX-License-Identifier: Apache-2.0
//
// Finds containers that listen on ports they were not given. Each scan lists the containers on the
// loop, reads their sockets on a thread, and compares on the loop again. A task may give back its
// ports just before it closes its sockets, so a container must fail two scans in a row. A container
// with its own network may listen on any port there: its sockets are not among the machine's.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"
#include "container/network/ports.h"

enum {
    LISTEN_STATE = 10, // in /proc/net/tcp
    TOLD_MAX = 16,     // port ranges listed in a message
};

#define AGAIN_NS NS_PER_S // until the second scan after a violation

struct ports_watch {
    struct containerizer *owner;
    struct timer timer;
    struct ports_look *look; // the running scan, or NULL
    struct port_set range;   // only these ports are checked
    bool has_range;
};

// ---- sets of ports ----

static bool has_port(const struct port_set *set, unsigned port)
{
    return (set->bits[port / 8] >> (port % 8) & 1) != 0;
}

static void add_port(struct port_set *set, unsigned port)
{
    set->bits[port / 8] |= (unsigned char)(1u << (port % 8));
}

int port_set_read(const char *text, struct port_set *ret_set, struct error *err)
{
    struct port_set set = {0};
    const char *at = text + strspn(text, " ");
    bool is_sound = *at == '[';
    at += is_sound;
    while (is_sound && *(at += strspn(at, ", ")) != ']') {
        unsigned first, last;
        int size = 0;
        is_sound = sscanf(at, "%5u - %5u%n", &first, &last, &size) == 2 && first <= last &&
                   last < PORT_COUNT;
        for (unsigned port = first; is_sound && port <= last; port++)
            add_port(&set, port);
        at += size;
    }
    if (!is_sound || at[1 + strspn(at + 1, " ")] != '\0')
        return error_set(err, -EINVAL, "'%s' is no list of ports like [31000-32000]", text);
    *ret_set = set;
    return 0;
}

// ---- on a thread ----

struct listener {
    unsigned long inode;
    unsigned port;
};

struct looked_at {
    char *id;
    char *cgroup;
    struct port_set *ports; // the ports it listens on, or NULL
};

struct ports_look {
    struct env_work work;
    struct ports_watch *watch;
    int cgroups_fd; // the root of the containers' cgroups
    struct looked_at *containers;
    size_t count;
    struct listener *listeners;
    size_t listener_count;
    struct looked_at *at; // the container being scanned
};

static int compare_listeners(const void *a, const void *b)
{
    const struct listener *one = a, *other = b;
    return (one->inode > other->inode) - (one->inode < other->inode);
}

// "sl local_address rem_address st tx_queue:rx_queue tr:tm->when retrnsmt uid timeout inode"
static void list_listeners(struct ports_look *look, const char *path)
{
    FILE *file = fopen(path, "re");
    char line[512];
    size_t capacity = look->listener_count;
    while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
        struct listener one;
        unsigned state;
        if (sscanf(line, " %*u: %*[0-9A-Fa-f]:%x %*[0-9A-Fa-f]:%*x %x %*s %*s %*s %*u %*u %lu",
                   &one.port, &state, &one.inode) != 3 ||
            state != LISTEN_STATE || one.port >= PORT_COUNT)
            continue;
        if (look->listener_count == capacity) {
            capacity = capacity * 2 + 64;
            look->listeners = mem_realloc_array(look->listeners, capacity, sizeof(one));
        }
        look->listeners[look->listener_count++] = one;
    }
    if (file != NULL)
        fclose(file);
}

static void look_at_process(void *ctx, pid_t pid)
{
    struct ports_look *look = ctx;
    char path[64], target[64];
    snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
    AUTO_DIR DIR *dir = opendir(path);
    DIRECTORY_FOREACH (dir, entry) {
        ssize_t size = readlinkat(dirfd(dir), entry->d_name, target, sizeof(target) - 1);
        target[size > 0 ? size : 0] = '\0';
        struct listener key = {0};
        if (sscanf(target, "socket:[%lu]", &key.inode) != 1)
            continue;
        const struct listener *found =
            bsearch(&key, look->listeners, look->listener_count, sizeof(key), compare_listeners);
        if (found == NULL)
            continue;
        if (look->at->ports == NULL)
            look->at->ports = mem_zalloc(sizeof(*look->at->ports));
        add_port(look->at->ports, found->port);
    }
}

static void run(struct env_work *work)
{
    struct ports_look *look = CONTAINER_OF(work, struct ports_look, work);
    list_listeners(look, "/proc/self/net/tcp");
    list_listeners(look, "/proc/self/net/tcp6");
    if (look->listener_count == 0)
        return;
    qsort(look->listeners, look->listener_count, sizeof(*look->listeners), compare_listeners);
    for (size_t i = 0; i < look->count; i++) {
        look->at = &look->containers[i];
        cgroup_visit_tree(look->cgroups_fd, look->at->cgroup, look_at_process, look);
    }
}

static void drop(struct env_work *work)
{
    struct ports_look *look = CONTAINER_OF(work, struct ports_look, work);
    for (size_t i = 0; i < look->count; i++) {
        mem_free(look->containers[i].id);
        mem_free(look->containers[i].cgroup);
        mem_free(look->containers[i].ports);
    }
    mem_free(look->containers);
    mem_free(look->listeners);
    fd_close_at(&look->cgroups_fd);
    mem_free(look);
}

// ---- on the loop ----

// Reads the ports that container `id` holds, or the agent for NULL. False: it is no executor's.
static bool read_ports(const struct containerizer *c, const char *id, struct port_set *ret_set)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const struct resources *resources =
        c->callbacks.find_resources != NULL ? c->callbacks.find_resources(c->ctx, id) : NULL;
    *ret_set = (struct port_set){0};
    if (resources != NULL && resources_put_ranges_text(resources, "ports", &text))
        (void)port_set_read(text.data, ret_set, NULL);
    return resources != NULL;
}

// Appends the used ports that are not held, like "[8080-8080, 9000-9001]". False: there are none.
static bool put_foreign_ports(const struct port_set *used, const struct port_set *own,
                              const struct port_set *range, struct buf *out)
{
    size_t told = 0;
    for (unsigned port = 0; port < PORT_COUNT; port++) {
        unsigned first = port;
        while (port < PORT_COUNT && has_port(used, port) && !has_port(own, port) &&
               (range == NULL || has_port(range, port)))
            port++;
        if (port > first && told++ < TOLD_MAX)
            buf_printf(out, "%s%u-%u", told == 1 ? "[" : ", ", first, port - 1);
    }
    if (told > 0)
        buf_putc(out, ']');
    return told > 0;
}

static void judge(struct container *container, const char *ports)
{
    struct containerizer *c = container->owner;
    if (!text_is_equal(container->foreign_ports, ports)) {
        log_warning("Container %s is listening on unallocated port(s): %s", container->id, ports);
        mem_free(container->foreign_ports);
        container->foreign_ports = mem_strdup(ports);
        return;
    }
    if (!c->options.enforce_container_ports)
        return;
    AUTO_FREE char *limited = mem_printf("ports:%s", ports);
    AUTO_FREE char *text =
        mem_printf("Container %s is listening on unallocated port(s): %s", container->id, ports);
    container_exceed(container, MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LIMITATION,
                     limited, text);
    container_begin_destroy(container);
}

static void done(struct env_work *work)
{
    struct ports_look *look = CONTAINER_OF(work, struct ports_look, work);
    struct ports_watch *watch = look->watch;
    struct containerizer *c = watch->owner;
    int64_t pause = c->options.container_ports_watch_interval_ns;
    struct port_set agent;
    watch->look = NULL;
    if (c->options.check_agent_port_range_only)
        (void)read_ports(c, NULL, &agent);
    const struct port_set *range = c->options.check_agent_port_range_only ? &agent
                                   : watch->has_range                     ? &watch->range
                                                                          : NULL;
    for (size_t i = 0; i < look->count; i++) {
        struct container *container = map_get(&c->containers, look->containers[i].id);
        const struct port_set *used = look->containers[i].ports;
        AUTO_BUF struct buf ports = BUF_INIT;
        struct port_set own;
        if (container == NULL || container->state != CONTAINER_RUNNING)
            continue;
        if (used != NULL && read_ports(c, container->id, &own) &&
            put_foreign_ports(used, &own, range, &ports)) {
            bool is_new = !text_is_equal(container->foreign_ports, ports.data);
            judge(container, ports.data);
            pause = is_new && pause > AGAIN_NS ? AGAIN_NS : pause;
        } else {
            mem_free(TAKE_PTR(container->foreign_ports));
        }
    }
    env_timer_set(c->env, &watch->timer, pause);
    drop(work);
}

static void on_due(struct timer *timer, struct instant)
{
    struct ports_watch *watch = CONTAINER_OF(timer, struct ports_watch, timer);
    struct containerizer *c = watch->owner;
    struct ports_look *look = mem_zalloc(sizeof(*look));
    look->work = (struct env_work){.run = run, .done = done, .drop = drop};
    look->watch = watch;
    look->cgroups_fd = fcntl(c->driver->bases[0].fd, F_DUPFD_CLOEXEC, 3);
    look->containers = mem_calloc(c->containers.count + 1, sizeof(*look->containers));
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        // Nested containers are inside the outermost one's cgroup.
        if (container->parent == NULL && container->cgroup != NULL &&
            container->state == CONTAINER_RUNNING) {
            look->containers[look->count++] = (struct looked_at){
                .id = mem_strdup(container->id), .cgroup = mem_strdup(container->cgroup->id)};
        }
    }
    watch->look = look;
    env_work_start(c->env, ENV_POOL_PORTS, &look->work);
}

static int start(struct containerizer *c, struct error *err)
{
    const struct containerizer_options *o = &c->options;
    struct port_set range = {0};
    if (c->driver == NULL) {
        return error_set(err, -ENOTSUP,
                         "The 'network/ports' isolator requires the 'linux' launcher");
    }
    if (o->check_agent_port_range_only && o->container_ports_isolated_range != NULL) {
        return error_set(err, -EINVAL,
                         "Only one of '--check_agent_port_range_only' or "
                         "'--container_ports_isolated_range' should be specified");
    }
    int r = o->container_ports_isolated_range != NULL
                ? port_set_read(o->container_ports_isolated_range, &range, err)
                : 0;
    if (r < 0)
        return error_wrap(err, r, "Flag 'container_ports_isolated_range'");
    struct ports_watch *watch = c->ports = mem_zalloc(sizeof(*watch));
    watch->owner = c;
    watch->range = range;
    watch->has_range = o->container_ports_isolated_range != NULL;
    watch->timer.run = on_due;
    env_timer_set(c->env, &watch->timer, o->container_ports_watch_interval_ns);
    return 0;
}

static void stop(struct containerizer *c)
{
    if (c->ports == NULL)
        return;
    env_timer_cancel(c->env, &c->ports->timer);
    if (c->ports->look != NULL)
        env_work_forget(&c->ports->look->work);
    mem_free(TAKE_PTR(c->ports));
}

const struct isolator isolator_network_ports = {
    .name = "network/ports", .start = start, .stop = stop};
