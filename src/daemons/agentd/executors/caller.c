// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a call of the executor API comes from the executor that it names.
//
//   - An agent that asks for no passwords takes every call, unless it has --serve_only_executors.
//   - With --authenticate_http_executors, and on the token socket, only the executor's token
//     counts. Drivers that were taken over from Apache Mesos have none, and are judged as below.
//   - Any other agent also takes calls without a token, since pymesos, libmesos' drivers and
//     executors of earlier releases may send none. It judges such a call by its socket. Such a
//     call never replaces a connected executor, and never speaks for one that uses its token.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "agentd/executors/stream.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "net/http_origin.h"
#include "net/socket_owner.h"

enum {
    PROCESSES_MAX = 64, // of an executor that are searched for a user
    PROC_FILE_SIZE_MAX = 64 * 1024,
};

struct endpoint {
    char ip[TRANSPORT_NAME_SIZE];
    uint16_t port;
};

// Of "127.0.0.1:40312" or "[::1]:40312". A domain socket's "" gives an empty address.
static struct endpoint endpoint_parse(const char *name)
{
    struct endpoint end = {0};
    const char *colon = strrchr(name, ':');
    if (colon != NULL) {
        int bracket = name[0] == '[';
        text_format(end.ip, sizeof(end.ip), "%.*s", (int)(colon - name) - 2 * bracket,
                    name + bracket);
        end.port = (uint16_t)strtoul(colon + 1, NULL, 10);
    }
    return end;
}

static bool make_end(const struct endpoint *end, bool is_v6, union socket_end *ret_end)
{
    return (is_v6 ? uv_ip6_addr(end->ip, end->port, &ret_end->v6)
                  : uv_ip4_addr(end->ip, end->port, &ret_end->v4)) == 0;
}

// False: no process in this network namespace has the TCP socket from `from` to `to` open.
static bool find_owner(const struct endpoint *from, const struct endpoint *to, uid_t *ret_uid)
{
    bool is_v6 = strchr(from->ip, ':') != NULL;
    union socket_end near, far;
    struct socket_owner owner;
    if (!make_end(from, is_v6, &near) || !make_end(to, is_v6, &far) ||
        socket_owner_find(&near, &far, &owner) < 0)
        return false;
    *ret_uid = owner.uid;
    return true;
}

// Whether the process or one of its descendants runs as `uid`. Looks at `*budget` of them at most.
static bool tree_has_user(long pid, uid_t uid, int *budget)
{
    AUTO_FREE char *status_path = mem_printf("/proc/%ld/status", pid);
    AUTO_FREE char *children_path = mem_printf("/proc/%ld/task/%ld/children", pid, pid);
    AUTO_FREE char *status = NULL;
    AUTO_FREE char *children = NULL;
    size_t size;
    unsigned effective;
    if ((*budget)-- <= 0 || file_read(status_path, PROC_FILE_SIZE_MAX, &status, &size, NULL) < 0)
        return false;
    const char *line = strstr(status, "\nUid:");
    if (line != NULL && sscanf(line, " Uid: %*u %u", &effective) == 1 && effective == uid)
        return true;
    if (file_read(children_path, PROC_FILE_SIZE_MAX, &children, &size, NULL) < 0)
        return false;
    for (char *at = children; (pid = strtol(at, &at, 10)) > 0;)
        if (tree_has_user(pid, uid, budget))
            return true;
    return false;
}

static bool container_has_ip(const struct agent_daemon *d, const char *container_id, const char *ip)
{
    Mesos__V1__NetworkInfo *const *networks;
    size_t count;
    containerizer_find_networks(d->containerizer, container_id, &networks, &count);
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < networks[i]->n_ip_addresses; k++)
            if (text_is_equal(networks[i]->ip_addresses[k]->ip_address, ip))
                return true;
    return false;
}

enum origin { ORIGIN_EXECUTOR, ORIGIN_STRANGER, ORIGIN_UNKNOWN };

static enum origin find_origin(const struct agent_daemon *d, const struct http_request *r,
                               const struct agent_executor *e, const struct endpoint *peer)
{
    struct endpoint own = {.port = http_server_port(d->server)};
    http_local_ip(r, own.ip);
    // The engine starts such an executor, so its user and its address are not known here.
    const Mesos__V1__ContainerInfo *container = e->is_generated ? NULL : e->info->container;
    bool is_in_docker =
        container != NULL && container->type == MESOS__V1__CONTAINER_INFO__TYPE__DOCKER;
    uid_t uid;
    bool is_on_socket = peer->ip[0] == '\0';
    if (is_on_socket ? http_origin_user(r, &uid) : find_owner(peer, &own, &uid)) {
        // These users can read the executor's token in /proc anyway.
        int budget = PROCESSES_MAX;
        if (uid == 0 || uid == geteuid() ||
            tree_has_user(containerizer_pid(d->containerizer, e->container_id), uid, &budget))
            return ORIGIN_EXECUTOR;
        return is_in_docker ? ORIGIN_UNKNOWN : ORIGIN_STRANGER;
    }
    if (is_on_socket)
        return ORIGIN_STRANGER;
    if (container_has_ip(d, e->container_id, peer->ip))
        return ORIGIN_EXECUTOR;
    // Executors call the advertised address, so NAT on the way there hides where they come from.
    const struct daemon_flags *f = &d->flags->daemon;
    bool is_translated = (f->advertise_ip != NULL && strcmp(f->advertise_ip, own.ip) != 0) ||
                         (f->advertise_port != 0 && f->advertise_port != own.port);
    bool has_docker_network =
        is_in_docker && container->docker != NULL &&
        container->docker->network != MESOS__V1__CONTAINER_INFO__DOCKER_INFO__NETWORK__HOST;
    // A kernel that does not find even our own end has no socket diagnostics.
    return is_translated || has_docker_network || !find_owner(&own, peer, &uid) ? ORIGIN_UNKNOWN
                                                                                : ORIGIN_STRANGER;
}

// `name`: the caller's address, as http_peer gives it.
static bool passes_without_token(const struct agent_daemon *d, const struct http_request *r,
                                 const struct agent_executor *e, const char *name, bool subscribes)
{
    if (e->caller.uses_token)
        return false;
    // A driver keeps its connection, and may have closed it by the time its last update is read.
    if (!subscribes && name[0] != '\0' && strcmp(name, e->caller.address) == 0)
        return true;
    struct endpoint peer = endpoint_parse(name), subscriber = endpoint_parse(e->caller.address);
    enum origin origin = find_origin(d, r, e, &peer);
    return origin == ORIGIN_EXECUTOR ||
           (origin == ORIGIN_UNKNOWN && (subscribes || strcmp(peer.ip, subscriber.ip) == 0));
}

// NULL: the request has no valid token of that executor.
static const char *find_token(const struct agent_daemon *d, struct http_request *r,
                              const struct agent_executor *e)
{
    const char *value = http_get_header(r, "Authorization");
    return e != NULL && value != NULL && strncasecmp(value, "Bearer ", 7) == 0 &&
                   agent_tokens_is_of(d, value + 7, e)
               ? value + 7
               : NULL;
}

bool agent_is_stranger(const struct agent_daemon *d, struct http_request *r,
                       const struct agent_executor *e)
{
    if (find_token(d, r, e) != NULL)
        return false;
    char name[TRANSPORT_NAME_SIZE];
    http_peer(r, name);
    struct endpoint peer = endpoint_parse(name);
    enum origin origin = find_origin(d, r, e, &peer);
    return origin == ORIGIN_STRANGER || (origin == ORIGIN_UNKNOWN && e->caller.uses_token);
}

// False: the request was refused, and has been answered.
static bool check_without_token(const struct agent_daemon *d, struct http_request *r,
                                const struct agent_executor *e, const char *name, bool subscribes)
{
    if (!passes_without_token(d, r, e, name, subscribes)) {
        log_warning("Refused a call from '%s' for executor '%s' of framework %s: it has no valid "
                    "token, and does not come from that executor",
                    name[0] != '\0' ? name : "the domain socket", e->id, e->framework->id);
        api_audit(r, e->id, "it does not come from that executor");
        http_respond_text(r, 403,
                          "Only executor '%s' itself may make this call. It can prove that "
                          "with MESOS_EXECUTOR_AUTHENTICATION_TOKEN",
                          e->id);
        return false;
    }
    if (subscribes && e->stream != NULL) {
        // Not 403: an executor whose old connection has only just closed is to try again.
        http_respond_text(r, 503, "Executor '%s' is connected already", e->id);
        return false;
    }
    return true;
}

bool executor_caller_check(struct agent_daemon *d, struct http_request *r,
                           const Mesos__V1__Executor__Call *call)
{
    const struct daemon_flags *f = &d->flags->daemon;
    bool needs_token = d->flags->authenticate_http_executors || api_principal(r)->executor != NULL;
    bool is_locked = (f->authenticate_http_readonly || f->authenticate_http_readwrite ||
                      d->flags->serve_only_executors || api_router_roster(d->router) != NULL) &&
                     call->type != MESOS__V1__EXECUTOR__CALL__TYPE__HEARTBEAT; // it has no effect
    bool subscribes = call->type == MESOS__V1__EXECUTOR__CALL__TYPE__SUBSCRIBE;
    if (!needs_token && !is_locked && !subscribes)
        return true;
    const char *framework_id = call->framework_id->value, *id = call->executor_id->value;
    struct agent_executor *e = agent_find_executor(d->agent, framework_id, id);
    const char *token = find_token(d, r, e);
    if (token == NULL && e != NULL && api_principal(r)->executor == NULL && needs_token &&
        agent_drivers_is_foreign(d, e->container_id)) {
        needs_token = false;
        is_locked = true;
    }
    if (token == NULL && needs_token) {
        http_respond_text(r, 403, "The token is another executor's than '%s' of framework %s", id,
                          framework_id);
        return false;
    }
    char name[TRANSPORT_NAME_SIZE];
    http_peer(r, name);
    if (token == NULL && is_locked && !check_without_token(d, r, e, name, subscribes))
        return false;
    if (subscribes && e != NULL) {
        e->caller.uses_token = token != NULL;
        text_format(e->caller.address, sizeof(e->caller.address), "%s", name);
        agent_survivors_note(d, r, e, token);
    }
    return true;
}
