// SPDX-License-Identifier: Apache-2.0

#include "port_watch.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/text.h"
#include "model/ready_ports.h"
#include "net/errand_name.h"

#define PAUSE_MIN_NS (50 * NS_PER_MS)
#define PAUSE_MAX_NS NS_PER_S
#define OTHER_PORTS_NS (10 * NS_PER_S)
#define PAGE_TIMEOUT_NS (60 * NS_PER_S)

enum { SERVER_ERROR = 500, NO_ANSWER = 502 }; // the ingress would answer with the second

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

static bool is_running(const struct one_task *one)
{
    return one->phase == TASK_RUNS && !one->is_killed && !one->is_unhealthy;
}

// ---- the page ----

static void take_status(struct port_watch *watch, int status)
{
    watch->client = http_client_free(watch->client);
    if (!is_running(watch->one))
        return;
    if (status < SERVER_ERROR) {
        report(watch, true);
        return;
    }
    if (status != watch->logged_status)
        log_warning("This instance is not ready: a request for its first route ends with the "
                    "status %d. To test another page, add a health check",
                    status);
    watch->logged_status = status;
    env_timer_set(watch->one->env, &watch->timer, PAUSE_MAX_NS);
}

static void on_head(void *ctx, struct http_call *, int status)
{
    take_status(ctx, status);
}

// Other errors say nothing against the task. It may listen at one address only, or speak a dialect
// of HTTP that the ingress accepts.
static void on_end(void *ctx, struct http_call *call, const struct error *err)
{
    bool is_silent =
        http_call_was_sent(call) && (err->code == -ETIMEDOUT || err->code == -ECONNRESET);
    take_status(ctx, is_silent ? NO_ANSWER : 0);
}

// Returns false if the task names no page.
static bool request_page(struct port_watch *watch)
{
    static const struct http_call_callbacks callbacks = {.on_head = on_head, .on_end = on_end};
    char port[6], scheme[6], host[256], path[1024];
    if (watch->page == NULL ||
        sscanf(watch->page, "%5[0-9] %5s %255s %1023s", port, scheme, host, path) != 4)
        return false;
    const struct http_header headers[] = {
        {"User-Agent", ERRAND_USER_AGENT}, {"Accept", "*/*"}, {"X-Forwarded-Proto", scheme}};
    const struct http_call_options options = {.method = "GET",
                                              .target = path,
                                              .host = host,
                                              .headers = headers,
                                              .header_count = ARRAY_COUNT(headers),
                                              .timeout_ns = PAGE_TIMEOUT_NS};
    watch->client =
        http_client_new(watch->one->env, "127.0.0.1", (uint16_t)strtoul(port, NULL, 10));
    http_client_speak_plainly(watch->client);
    http_client_send(watch->client, &options, &callbacks, watch);
    return true;
}

// ---- the watch ----

static void on_timer(struct timer *timer, struct instant now)
{
    struct port_watch *watch = CONTAINER_OF(timer, struct port_watch, timer);
    if (!is_running(watch->one))
        return;
    if (listens(watch, now.mono)) {
        if (!request_page(watch))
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
    for (size_t i = 0; labels != NULL && i < labels->n_labels; i++) {
        if (strcmp(labels->labels[i]->key, READY_PORTS_LABEL) == 0)
            watch->ports = labels->labels[i]->value;
        if (strcmp(labels->labels[i]->key, READY_PAGE_LABEL) == 0)
            watch->page = labels->labels[i]->value;
    }
    if (watch->ports == NULL) {
        one_task_report_state(one, MESOS__V1__TASK_STATE__TASK_RUNNING);
        return;
    }
    report(watch, false);
    env_timer_set(one->env, &watch->timer, PAUSE_MIN_NS);
}

void port_watch_free(struct port_watch *watch)
{
    watch->client = http_client_free(watch->client);
}
