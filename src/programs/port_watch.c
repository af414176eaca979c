// SPDX-License-Identifier: Apache-2.0

#include "port_watch.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "model/ready_ports.h"

#define PAUSE_MIN_NS (50 * NS_PER_MS)
#define PAUSE_MAX_NS NS_PER_S
#define OTHER_PORTS_NS (10 * NS_PER_S)

// The table has an address as words of 32 bits, each in the processor's byte order.
static bool is_loopback(const char *address)
{
    bool is_ipv4 = strlen(address) == 8 || text_starts_with(address, "0000000000000000FFFF0000");
    return is_ipv4 ? text_ends_with(address, "7F")
                   : strcmp(address, "00000000000000000000000001000000") == 0;
}

static bool has_listener(const struct port_watch *watch, const char *path, unsigned long port)
{
    const Mesos__V1__ContainerInfo *container = watch->one->task->container;
    bool has_own_network = container != NULL && container->n_network_infos > 0, is_found = false;
    char line[256], address[33];
    FILE *file = fopen(path, "re");
    if (file == NULL) // without /proc, nothing speaks against the task
        return !text_ends_with(path, "6");
    while (!is_found && fgets(line, sizeof(line), file) != NULL) {
        char own_port[5], state[3];
        is_found = sscanf(line, "%*s %32[0-9A-F]:%4s %*s %2s", address, own_port, state) == 3 &&
                   strtoul(own_port, NULL, 16) == port && strtoul(state, NULL, 16) == TCP_LISTEN &&
                   !(has_own_network && is_loopback(address));
    }
    fclose(file);
    return is_found;
}

// Once a port listens, the others get some more time. So a dead route does not take all routes
// down.
static bool listens(struct port_watch *watch, int64_t now)
{
    bool has_all = true;
    char *end;
    for (const char *at = watch->ports;; at = end) {
        unsigned long port = strtoul(at, &end, 10);
        if (end == at)
            return has_all || (watch->first_at != 0 && now - watch->first_at >= OTHER_PORTS_NS);
        if (!has_listener(watch, "/proc/self/net/tcp", port) &&
            !has_listener(watch, "/proc/self/net/tcp6", port))
            has_all = false;
        else if (watch->first_at == 0)
            watch->first_at = now;
    }
}

static void report(struct port_watch *watch, bool is_listening)
{
    Mesos__V1__Label label = MESOS__V1__LABEL__INIT;
    label.key = arena_strdup(watch->one->arena, LISTENS_LABEL);
    label.value = arena_strdup(watch->one->arena, is_listening ? "true" : "false");
    Mesos__V1__Labels labels = MESOS__V1__LABELS__INIT;
    labels.labels = (Mesos__V1__Label *[]){&label};
    labels.n_labels = 1;
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    status.state = MESOS__V1__TASK_STATE__TASK_RUNNING;
    status.labels = &labels;
    one_task_report(watch->one, &status);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct port_watch *watch = CONTAINER_OF(timer, struct port_watch, timer);
    if (watch->one->phase != TASK_RUNS || watch->one->is_killed || watch->one->is_unhealthy)
        return;
    if (listens(watch, now.mono)) {
        report(watch, true);
        return;
    }
    if (watch->pause_ns < PAUSE_MAX_NS)
        watch->pause_ns += PAUSE_MIN_NS;
    env_timer_set(watch->one->env, timer, watch->pause_ns);
}

void port_watch_report_running(struct port_watch *watch, struct one_task *one)
{
    const Mesos__V1__Labels *labels = one->task->labels;
    *watch = (struct port_watch){.one = one, .timer.run = on_timer};
    for (size_t i = 0; labels != NULL && i < labels->n_labels; i++)
        if (strcmp(labels->labels[i]->key, READY_PORTS_LABEL) == 0)
            watch->ports = labels->labels[i]->value;
    if (watch->ports == NULL) {
        one_task_report_state(one, MESOS__V1__TASK_STATE__TASK_RUNNING);
        return;
    }
    report(watch, false);
    env_timer_set(one->env, &watch->timer, PAUSE_MIN_NS);
}
