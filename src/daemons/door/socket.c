// SPDX-License-Identifier: Apache-2.0
//
// door.sock, where a client of ours gets a pass, and where a job without a pass reaches the queue
// (model/job_access.h). The kernel says who has connected.

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"
#include "door/caller.h"
#include "door/internal.h"
#include "membership/membership.h"
#include "membership/restored.h"
#include "model/job_access.h"
#include "net/http_origin.h"
#include "net/link.h"
#include "net/member_relay.h"
#include "wire/json.h"

#define TIMEOUT_NS (10 * NS_PER_S)

enum { HEAD_SIZE_MAX = 16 * 1024, BODY_SIZE_MAX = 1024 * 1024 }; // a submission fits

struct task_check {
    struct env_work work;
    struct visitor *visitor; // not for the thread
    pid_t pid;
    bool is_task;
};

struct visitor {
    struct door *door;
    uid_t uid;
    pid_t pid;
    struct task_check *check; // NULL: none is under way
    struct relay *relay;      // NULL until it asks for a job
    struct pass_waiter waiter;
    struct http_request *request;
};

static void *on_open(void *ctx, int fd)
{
    struct ucred peer;
    socklen_t size = sizeof(peer);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0)
        return NULL;
    if (!door_count_connection(ctx, peer.uid))
        return NULL;
    struct visitor *visitor = mem_zalloc(sizeof(*visitor));
    visitor->door = ctx;
    visitor->uid = peer.uid;
    visitor->pid = peer.pid;
    list_init(&visitor->waiter.link);
    return visitor;
}

static void on_closed(void *ctx, void *tag)
{
    struct visitor *visitor = tag;
    door_uncount_connection(ctx, visitor->uid);
    if (visitor->relay != NULL)
        member_relay_free(visitor->relay);
    mem_free(visitor);
}

static void on_abort(void *ctx, struct http_request *)
{
    struct visitor *visitor = ctx;
    list_remove(&visitor->waiter.link);
    if (visitor->check != NULL)
        env_work_forget(&TAKE_PTR(visitor->check)->work);
}

static void on_pass(struct pass_waiter *waiter, const struct pass *pass, int status,
                    const char *why)
{
    struct http_request *r = CONTAINER_OF(waiter, struct visitor, waiter)->request;
    if (pass == NULL) {
        http_respond_text(r, status, "%s\n", why);
        return;
    }
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &body);
    json_object_open(&w);
    json_key_string(&w, "key", pass->key);
    json_key_string(&w, "certificate", pass->certificate);
    json_key_i64(&w, "expires", pass->expires);
    json_object_close(&w);
    http_respond_buf(r, 200, "application/json", &body, NULL, 0);
}

static void check_task(struct env_work *work)
{
    struct task_check *check = CONTAINER_OF(work, struct task_check, work);
    check->is_task = caller_is_task(check->pid);
}

static void drop_check(struct env_work *work)
{
    mem_free(CONTAINER_OF(work, struct task_check, work));
}

static void on_task_checked(struct env_work *work)
{
    struct task_check *check = CONTAINER_OF(work, struct task_check, work);
    struct visitor *visitor = check->visitor;
    visitor->check = NULL;
    visitor->waiter.is_for_task = check->is_task;
    drop_check(work);
    passes_get(visitor->door->passes, visitor->uid, &visitor->waiter);
}

// Only a master's door can vouch for an admin, so only that asks whether the caller is a task.
static void serve_pass(struct visitor *visitor)
{
    struct door *door = visitor->door;
    visitor->waiter.on_pass = on_pass;
    http_on_abort(visitor->request, on_abort, visitor);
    if (door->machine.kind != MEMBER_KIND_MASTER) {
        passes_get(door->passes, visitor->uid, &visitor->waiter);
        return;
    }
    visitor->check = mem_alloc(sizeof(*visitor->check));
    *visitor->check = (struct task_check){
        .work = {.run = check_task, .done = on_task_checked, .drop = drop_check},
        .visitor = visitor,
        .pid = visitor->pid,
    };
    env_work_start(door->env, ENV_POOL_LISTINGS, &visitor->check->work);
}

// Returns false if the caller's name is not known.
static bool relay_for_job(struct visitor *visitor)
{
    struct door *door = visitor->door;
    struct http_request *r = visitor->request;
    const char *user = passes_find_name(door->passes, visitor->uid);
    if (user == NULL)
        return false;
    const struct http_header job = {
        JOB_HEADER, arena_printf(http_arena(r), "%s %s", http_get_header(r, JOB_HEADER), user)};
    if (visitor->relay == NULL)
        visitor->relay = relay_ports_make_relay(door->ports);
    member_relay_send_for(visitor->relay, r, door->own_trust, http_raw_target(r), job);
    return true;
}

static void on_name(struct pass_waiter *waiter, const struct pass *, int status, const char *why)
{
    struct visitor *visitor = CONTAINER_OF(waiter, struct visitor, waiter);
    if (!relay_for_job(visitor))
        http_respond_text(visitor->request, why != NULL ? status : 503, "%s\n",
                          why != NULL ? why : "Cannot find the name of your Unix account");
}

// Relays a job's request. A master's door refuses, since its key would make the job an admin.
static void serve_job(struct visitor *visitor, struct http_request *r)
{
    struct door *door = visitor->door;
    const char *path = http_path(r);
    if (door->is_removed) {
        http_respond_text(r, 403, MEMBERSHIP_REMOVED_TEXT "\n");
    } else if (door->machine.kind != MEMBER_KIND_AGENT) {
        http_respond_text(r, 403, "On a master, a job uses its user's pass\n");
    } else if (!text_starts_with(path, "/v1/") && !text_starts_with(path, "/v2/")) {
        http_respond_text(r, 403, "A job may use only the queue\n");
    } else if (strchr(http_get_header(r, JOB_HEADER), ' ') != NULL) {
        http_respond_text(r, 400, JOB_HEADER " must be the id of a task\n");
    } else if (!relay_for_job(visitor)) {
        visitor->waiter.on_pass = on_name;
        http_on_abort(r, on_abort, visitor);
        passes_get(door->passes, visitor->uid, &visitor->waiter);
    }
}

static void on_request(void *ctx, struct http_request *r)
{
    struct door *door = ctx;
    struct visitor *visitor = http_origin_tag(r);
    visitor->request = r;
    if (http_get_header(r, JOB_HEADER) != NULL) {
        serve_job(visitor, r);
        return;
    }
    if (strcmp(http_path(r), LINK_PATH) == 0) {
        agent_feed_accept(door, r, visitor->uid);
        return;
    }
    if (strcmp(http_path(r), RESTORED_PATH) == 0 && agent_feed_is_agent(door, r, visitor->uid)) {
        announcer_take_news(door, r);
        return;
    }
    if (strcmp(http_path(r), "/pass") != 0 || strcmp(http_method(r), "GET") != 0) {
        http_respond_text(r, 404, "mesos-door's socket serves only GET /pass\n");
        return;
    }
    serve_pass(visitor);
}

int door_socket_open(struct door *door, struct error *err)
{
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = MEMBERSHIP_DOOR};
    (void)unlink(MEMBERSHIP_DOOR); // the folder's lock shows that no door serves it
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
        chmod(MEMBERSHIP_DOOR, 0666) < 0)
        return error_errno(err, -errno, "Failed to make %s/" MEMBERSHIP_DOOR,
                           door->options->membership);
    const struct http_options options = {.on_open = on_open,
                                         .on_closed = on_closed,
                                         .head_size_max = HEAD_SIZE_MAX,
                                         .body_size_max = BODY_SIZE_MAX,
                                         .idle_timeout_ns = TIMEOUT_NS,
                                         .head_timeout_ns = TIMEOUT_NS,
                                         .body_timeout_ns = TIMEOUT_NS};
    int r = http_server_new(door->env, &options, on_request, door, &door->socket, err);
    return r < 0 ? r : http_server_listen_local(door->socket, TAKE_FD(fd), err);
}

void door_socket_close(struct door *door)
{
    if (door->socket != NULL)
        (void)unlink(MEMBERSHIP_DOOR);
    door->socket = http_server_free(door->socket);
}
