// SPDX-License-Identifier: Apache-2.0
//
// The loopback ports for old clients. This file decides as whom a request goes on;
// net/member_relay.h sends it.
//
//   a page's?  -> refused
//   own login? -> sent without a certificate
//   else: the caller's uid -> her cgroup (on a thread) -> the machine's key for root, or her pass

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/text.h"
#include "door/caller.h"
#include "door/guard.h"
#include "door/internal.h"
#include "env/service.h"
#include "net/http_origin.h"
#include "net/member_relay.h"
#include "net/socket_owner.h"
#include "replica/follow/master_list.h"

#define LISTEN_AGAIN_NS (2 * NS_PER_S)
#define UNKNOWN_UID ((uid_t) - 1)

enum { GOOD_CGROUPS_MAX = 4096, FIRST_PASSED_FD = 3, PASSED_FDS_MAX = 16 };

struct port {
    struct relay_ports *ports;
    enum relay_target target;
    uint16_t number; // 0: closed
    struct http_server *server;
    bool has_v4, has_v6; // it listens there, or the machine has no such address
};

struct relay_ports {
    struct door *door;
    struct port ports[RELAY_TARGET_COUNT];
    struct relay_map map;
    struct list guests;
    struct map good_cgroups; // by id, which the kernel never uses twice
    struct timer listen;
    struct error trouble;
};

struct cgroup_check {
    struct env_work work;
    struct guest *guest;
    uint64_t cgroup;
    int result;
    struct error err;
};

// One connection.
struct guest {
    struct list link;
    struct port *port;
    struct caller caller;
    char *why_unknown; // NULL: `caller` counts
    struct relay *relay;
    // While a request waits to be sent.
    struct http_request *request;
    struct cgroup_check *check;
    struct pass_waiter waiter;
};

// ---- as whom ----

static void refuse_caller(struct guest *guest, const char *why)
{
    http_respond_text(guest->request, 403,
                      "%s, so it gets no certificate. Send a login from `mesos logins add`\n", why);
}

static void on_pass(struct pass_waiter *waiter, const struct pass *pass, int status,
                    const char *why)
{
    struct guest *guest = CONTAINER_OF(waiter, struct guest, waiter);
    if (pass != NULL)
        member_relay_send(guest->relay, guest->request, pass->trust);
    else
        http_respond_text(guest->request, status, "%s\n", why);
}

static void send_as_caller(struct guest *guest)
{
    struct door *door = guest->port->ports->door;
    if (guest->caller.uid != 0 || door->machine.kind != MEMBER_KIND_MASTER)
        passes_get(door->passes, guest->caller.uid, &guest->waiter);
    else if (!door->options->admit_root)
        refuse_caller(guest, "The caller is root, and mesos-door has --no-admit_root");
    else
        member_relay_send(guest->relay, guest->request, door->own_trust);
}

static void check_cgroup(struct env_work *work)
{
    struct cgroup_check *check = CONTAINER_OF(work, struct cgroup_check, work);
    check->result = caller_check_cgroup(check->cgroup, &check->err);
}

static void drop_check(struct env_work *work)
{
    mem_free(CONTAINER_OF(work, struct cgroup_check, work));
}

static void on_cgroup_checked(struct env_work *work)
{
    struct cgroup_check *check = CONTAINER_OF(work, struct cgroup_check, work);
    struct guest *guest = check->guest;
    struct map *good = &guest->port->ports->good_cgroups;
    guest->check = NULL;
    if (check->result < 0) {
        guest->why_unknown = mem_strdup(check->err.text);
        refuse_caller(guest, guest->why_unknown);
    } else {
        AUTO_FREE char *key = mem_printf("%" PRIu64, check->cgroup);
        if (good->count >= GOOD_CGROUPS_MAX)
            map_clear(good);
        map_put(good, key, good);
        send_as_caller(guest);
    }
    drop_check(work);
}

static void identify(struct guest *guest)
{
    struct relay_ports *ports = guest->port->ports;
    const char *why = guest->why_unknown;
    if (why == NULL)
        why = guard_find_errand(guest->request);
    if (why != NULL) {
        refuse_caller(guest, why);
        return;
    }
    AUTO_FREE char *key = mem_printf("%" PRIu64, guest->caller.cgroup);
    if (map_has(&ports->good_cgroups, key)) {
        send_as_caller(guest);
        return;
    }
    struct cgroup_check *check = mem_zalloc(sizeof(*check));
    check->work =
        (struct env_work){.run = check_cgroup, .done = on_cgroup_checked, .drop = drop_check};
    check->guest = guest;
    check->cgroup = guest->caller.cgroup;
    guest->check = check;
    env_work_start(ports->door->env, ENV_POOL_LISTINGS, &check->work);
}

// ---- requests ----

static void on_abort(void *ctx, struct http_request *)
{
    struct guest *guest = ctx;
    list_remove(&guest->waiter.link);
    if (guest->check != NULL)
        env_work_forget(&TAKE_PTR(guest->check)->work);
}

// Answers the questions about masters itself: to its clients, the door is a lone leading master.
static bool answers_for_master(struct http_request *r)
{
    const char *path = http_path(r), *host = http_get_header(r, "Host");
    const char *program = http_get_header(r, "User-Agent");
    bool is_drivers = http_get_header(r, "Libprocess-From") != NULL ||
                      (program != NULL && text_starts_with(program, "libprocess/"));
    if (is_drivers) {
        http_respond_text(r, 501,
                          "mesos-door does not relay the messages of Apache's libmesos. Use "
                          "Meseta's libmesos, or the HTTP API\n");
    } else if (strcmp(path, LEADER_PATH) == 0) {
        http_respond_text(r, 404, "mesos-door finds the leader by itself\n");
    } else if (strcmp(path, "/redirect") == 0 || strcmp(path, "/master/redirect") == 0) {
        const struct http_header header = {
            "Location", host != NULL ? arena_printf(http_arena(r), "//%s", host) : "/"};
        http_respond(r, 307, NULL, NULL, 0, &header, 1);
    } else {
        return false;
    }
    return true;
}

static void on_request(void *ctx, struct http_request *r)
{
    const struct port *port = ctx;
    struct door *door = port->ports->door;
    struct guest *guest = http_origin_tag(r);
    if (port->target == RELAY_MASTER && answers_for_master(r))
        return;
    const char *refusal = door->is_removed ? MEMBERSHIP_REMOVED_TEXT : guard_find_page(r);
    if (refusal != NULL) {
        http_respond_text(r, 403, "%s\n", refusal);
        return;
    }
    if (http_get_header(r, "Mesos-Stream-Id") != NULL)
        http_keep_open(r); // a framework takes the end of this connection as the master's
    if (http_get_header(r, "Authorization") != NULL) {
        member_relay_send(guest->relay, r, door->bare_trust);
        return;
    }
    guest->request = r;
    http_on_abort(r, on_abort, guest);
    identify(guest);
}

// ---- connections ----

static void *on_open(void *ctx, int fd)
{
    struct port *port = ctx;
    struct relay_ports *ports = port->ports;
    struct caller caller = {.uid = UNKNOWN_UID};
    struct error err;
    int r = caller_find(fd, &caller, &err);
    if (!door_count_connection(ports->door, caller.uid))
        return NULL;
    struct guest *guest = mem_zalloc(sizeof(*guest));
    guest->port = port;
    guest->caller = caller;
    guest->why_unknown = r < 0 ? mem_strdup(err.text) : NULL;
    guest->relay = member_relay_new(&ports->map, port->target);
    guest->waiter.on_pass = on_pass;
    list_init(&guest->waiter.link);
    list_append(&ports->guests, &guest->link);
    return guest;
}

static void on_closed(void *ctx, void *tag)
{
    const struct port *port = ctx;
    struct guest *guest = tag;
    door_uncount_connection(port->ports->door, guest->caller.uid);
    list_remove(&guest->link);
    member_relay_free(guest->relay);
    mem_free(guest->why_unknown);
    mem_free(guest);
}

void relay_ports_on_leader(struct relay_ports *ports)
{
    ports->map.has_leader = ports->door->has_leader;
    ports->map.leader = ports->door->leader;
    LIST_FOREACH (&ports->guests, struct guest, link, guest)
        member_relay_on_leader(guest->relay);
}

// ---- listening ----

static bool listen_at(struct port *port, const char *ip, struct error *trouble)
{
    struct error err;
    int r = http_server_listen(port->server, ip, port->number, &err);
    if (r == 0 || r == -EADDRNOTAVAIL || r == -EAFNOSUPPORT)
        return true;
    error_set(trouble, r,
              "Old clients do not reach mesos-door: %s. Stop what listens there, or set --%s",
              err.text, port->target == RELAY_MASTER ? "master_port" : "service_port");
    return false;
}

static void adopt_socket(struct relay_ports *ports, int fd, const union socket_end *address)
{
    for (struct port *port = ports->ports; port < ports->ports + RELAY_TARGET_COUNT; port++) {
        bool *has = address->any.sa_family == AF_INET ? &port->has_v4 : &port->has_v6;
        if (port->number == ntohs(address->v4.sin_port) && !*has) {
            *has = http_server_adopt(port->server, fd, NULL) == 0;
            return;
        }
    }
    (void)shutdown(fd, SHUT_RD); // or systemd's copy would go on listening
    close(fd);
}

// Takes the sockets of mesos-door.socket, which keeps users off the ports while the door is down.
static void adopt_sockets(struct relay_ports *ports)
{
    const char *text = service_variable("LISTEN_FDS");
    uint64_t count;
    if (text == NULL || text_parse_u64(text, &count, NULL) < 0 || count > PASSED_FDS_MAX)
        return;
    for (int fd = FIRST_PASSED_FD; fd < FIRST_PASSED_FD + (int)count; fd++) {
        union socket_end address = {0};
        if (getsockname(fd, &address.any, &(socklen_t){sizeof(address)}) == 0 &&
            (address.any.sa_family == AF_INET || address.any.sa_family == AF_INET6) &&
            fcntl(fd, F_SETFD, FD_CLOEXEC) == 0)
            adopt_socket(ports, fd, &address);
    }
}

// Listens on all ports that are free. Any user can take a port, which must not stop the door.
static void listen_all(struct relay_ports *ports)
{
    bool had_trouble = ports->trouble.code != 0;
    ports->trouble.code = 0;
    for (struct port *port = ports->ports; port < ports->ports + RELAY_TARGET_COUNT; port++) {
        if (port->number == 0)
            continue;
        port->has_v4 = port->has_v4 || listen_at(port, "127.0.0.1", &ports->trouble);
        port->has_v6 = port->has_v6 || listen_at(port, "::1", &ports->trouble);
    }
    if (ports->trouble.code != 0)
        env_timer_set(ports->door->env, &ports->listen, LISTEN_AGAIN_NS);
    if (ports->trouble.code != 0 && !had_trouble)
        log_error("%s", ports->trouble.text);
    if (ports->trouble.code == 0 && had_trouble)
        log_info("mesos-door now has its ports");
}

static void on_listen_due(struct timer *timer, struct instant)
{
    listen_all(CONTAINER_OF(timer, struct relay_ports, listen));
}

struct relay *relay_ports_make_relay(struct relay_ports *ports)
{
    return member_relay_new(&ports->map, RELAY_SERVICE);
}

const char *relay_ports_trouble(const struct relay_ports *ports)
{
    return ports->trouble.code != 0 ? ports->trouble.text : NULL;
}

struct relay_ports *relay_ports_new(struct door *door)
{
    const struct http_options options = {
        .is_plain = true, .on_open = on_open, .on_closed = on_closed};
    struct relay_ports *ports = mem_zalloc(sizeof(*ports));
    ports->door = door;
    ports->map = (struct relay_map){
        .env = door->env, .name = "mesos-door", .roster = door->roster, .says_goodbye = true};
    ports->listen.run = on_listen_due;
    list_init(&ports->guests);
    ports->ports[RELAY_MASTER].number = (uint16_t)door->options->master_port;
    ports->ports[RELAY_SERVICE].number = (uint16_t)door->options->service_port;
    for (enum relay_target target = 0; target < RELAY_TARGET_COUNT; target++) {
        struct port *port = &ports->ports[target];
        port->ports = ports;
        port->target = target;
        (void)http_server_new(door->env, &options, on_request, port, &port->server, NULL);
    }
    adopt_sockets(ports);
    listen_all(ports);
    return ports;
}

void relay_ports_free(struct relay_ports *ports)
{
    ports->map.says_goodbye = false; // so the masters wait for the frameworks
    env_timer_cancel(ports->door->env, &ports->listen);
    for (enum relay_target target = 0; target < RELAY_TARGET_COUNT; target++)
        http_server_free(ports->ports[target].server);
    map_free(&ports->good_cgroups);
    mem_free(ports);
}
