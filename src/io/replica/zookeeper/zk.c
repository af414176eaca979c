// SPDX-License-Identifier: Apache-2.0
//
// libzookeeper on the loop. The library owns the socket, and zookeeper_interest says what it waits
// for. The poll and the timer are set again after each call into the library. It may close the
// socket inside zookeeper_interest, zookeeper_process and zookeeper_close, so the poll is stopped
// first.
//
//   (new) ──> CONNECTING ──> CONNECTED ──broken──> CONNECTING (the same session)
//                 ^              │                     │ the session's time is over, here or there
//                 └── EXPIRED <──┴─────────────────────┘
//
// The library would resolve host names inside each of these calls, and block on the name server. So
// zk_servers.h resolves them on threads. New addresses are passed on only while we are
// disconnected.
//
// We also expire a session ourselves once its timeout has passed without a connection, since
// another master may lead by then.

#include "replica/zookeeper/zk.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "replica/zookeeper/zk_audit.h"
#include "replica/zookeeper/zk_servers.h"

#define ZK_MAGIC 0x7a6b7a6bu
#define RETRY_NS (1 * NS_PER_S)
#define PAUSE_MIN_NS (10 * NS_PER_MS)
// The first warning about a missing connection comes when each server has failed once, or after
// this time. Then the interval doubles.
#define COMPLAINT_NS (3 * NS_PER_S)

struct zk {
    uint32_t magic;
    struct env *env;
    const char *user;
    struct zk_servers *servers;
    bool has_new_servers; // not yet passed to the library
    char *credentials;
    int64_t session_timeout_ns;
    zk_event_fn *on_event;
    void *ctx;
    zhandle_t *handle; // NULL while it waits to try again
    uv_poll_t *poll;   // of poll_fd; NULL: none
    int poll_fd;
    bool is_connected;
    int64_t heard;    // when the server was last heard of (monotonic)
    bool has_expired; // seen by the watcher; handled after the library returned
    bool was_refused;
    bool is_inside;        // the library is on the stack
    struct timer timer;    // what the library waits for, or the next try
    struct timer patience; // expires the session while we are disconnected
    struct timer complaint;
    int64_t complaint_ns;
    size_t failures; // library calls that logged an error since the last connection
    struct env_hook hook;
    struct zk_audit audit;
};

static char last_trouble[256];
static _Thread_local bool has_new_trouble;

// Lines look like "2026-01-01 00:00:00,000:1:ZOO_ERROR@function@123: text".
static void note_trouble(const char *message)
{
    const char *at = strstr(message, "ZOO_");
    const char *text = at != NULL ? strstr(at, ": ") : NULL;
    text = text != NULL ? text + 2 : message;
    if (strstr(text, strerror(ECONNREFUSED)) != NULL)
        text = "Connection refused (is ZooKeeper running there?)";
    snprintf(last_trouble, sizeof(last_trouble), "%s", text);
    has_new_trouble = true;
    last_trouble[strcspn(last_trouble, "\n")] = '\0';
}

const char *zk_last_trouble(void)
{
    return last_trouble;
}

static void open_session(struct zk *zk);
static void update(struct zk *zk);

static size_t count_addresses(const struct zk *zk)
{
    size_t count = 1;
    for (const char *at = zk_servers_addresses(zk->servers); at != NULL && *at != '\0'; at++)
        count += *at == ',';
    return count;
}

// The library goes two addresses on after each failure, so it would never try half of an even
// number. It then gets the first one twice. The caller frees the list.
static char *list_addresses(const struct zk *zk)
{
    const char *all = zk_servers_addresses(zk->servers);
    return count_addresses(zk) % 2 == 1 ? mem_strdup(all)
                                        : mem_printf("%s,%.*s", all, (int)strcspn(all, ","), all);
}

// The library takes "A,B,C" for the same list as "A,B,A", so it gets "A" in between.
static void pass_addresses(struct zk *zk)
{
    AUTO_FREE char *all = list_addresses(zk);
    AUTO_FREE char *first = mem_strndup(all, strcspn(all, ","));
    zk->is_inside = true;
    zoo_set_servers(zk->handle, first);
    zoo_set_servers(zk->handle, all);
    zk->is_inside = false;
}

// Call it after a library call that may connect, with has_new_trouble cleared before.
static void count_failure(struct zk *zk)
{
    if (!has_new_trouble || zk->is_connected)
        return;
    if (++zk->failures == (count_addresses(zk) | 1)) // see list_addresses
        env_timer_set(zk->env, &zk->complaint, 0);
}

// ---- the poll ----

static void on_poll_closed(uv_handle_t *handle)
{
    mem_free(handle);
}

static void stop_poll(struct zk *zk)
{
    if (zk->poll != NULL)
        uv_poll_stop(zk->poll);
}

static void drop_poll(struct zk *zk)
{
    if (zk->poll == NULL)
        return;
    uv_close((uv_handle_t *)zk->poll, on_poll_closed);
    zk->poll = NULL;
    zk->poll_fd = -1;
}

static void process(struct zk *zk, int events)
{
    struct env *env = zk->env;
    env_step(env, ENV_STEP_RESULT, "ZooKeeper");
    stop_poll(zk);
    bool was_connected = zk->is_connected;
    has_new_trouble = false;
    zk->is_inside = true;
    zookeeper_process(zk->handle, events);
    zk->is_inside = false;
    if (!was_connected)
        count_failure(zk);
    update(zk);
    env_step(env, ENV_STEP_OTHER, "");
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct zk *zk = CHECK_CAST(zk, ZK_MAGIC, poll->data);
    int wanted = 0;
    if (status >= 0 && (events & UV_READABLE) != 0)
        zk->heard = env_now(zk->env).mono;
    if (status < 0 || (events & UV_READABLE) != 0)
        wanted |= ZOOKEEPER_READ; // an error is found by reading
    if (status < 0 || (events & UV_WRITABLE) != 0)
        wanted |= ZOOKEEPER_WRITE;
    process(zk, wanted);
}

static void start_poll(struct zk *zk, int fd, int interest)
{
    if (zk->poll_fd != fd)
        drop_poll(zk);
    int events = ((interest & ZOOKEEPER_READ) != 0 ? UV_READABLE : 0) |
                 ((interest & ZOOKEEPER_WRITE) != 0 ? UV_WRITABLE : 0);
    if (fd < 0 || events == 0)
        return;
    if (zk->poll == NULL) {
        zk->poll = mem_zalloc(sizeof(*zk->poll));
        CHECK(uv_poll_init(env_loop(zk->env), zk->poll, fd) == 0);
        zk->poll->data = zk;
        zk->poll_fd = fd;
    }
    CHECK(uv_poll_start(zk->poll, events, on_poll) == 0);
}

// ---- the session ----

static void close_session(struct zk *zk)
{
    drop_poll(zk);
    env_timer_cancel(zk->env, &zk->timer);
    env_timer_cancel(zk->env, &zk->patience);
    if (zk->handle != NULL) {
        zk->is_inside = true;
        zookeeper_close(zk->handle);
        zk->is_inside = false;
    }
    zk->handle = NULL;
    zk->is_connected = false;
    zk->has_expired = false;
}

static void on_servers(void *ctx)
{
    struct zk *zk = CHECK_CAST(zk, ZK_MAGIC, ctx);
    zk->has_new_servers = true;
    if (zk->handle != NULL)
        zk_touch(zk);
    else if (!zk->was_refused)
        env_timer_set(zk->env, &zk->timer, 0);
}

static void complain_later(struct zk *zk, int64_t delay_ns)
{
    zk->complaint_ns = delay_ns;
    env_timer_set(zk->env, &zk->complaint, delay_ns);
}

void zk_put_obstacle(const struct zk *zk, struct buf *out)
{
    const char *addresses = zk_servers_addresses(zk->servers);
    if (addresses == NULL)
        buf_puts(out, "no connection to ZooKeeper: the address of none of its hosts is known");
    else
        buf_printf(out, "no connection to ZooKeeper at %s%s%s", addresses,
                   last_trouble[0] != '\0' ? ": " : "", last_trouble);
}

static void complain(struct timer *timer, struct instant)
{
    struct zk *zk = CONTAINER_OF(timer, struct zk, complaint);
    AUTO_BUF struct buf why = BUF_INIT;
    zk_put_obstacle(zk, &why);
    log_warning("The %s has %s; trying on", zk->user, why.data);
    complain_later(zk, 2 * zk->complaint_ns);
}

static void expire(struct zk *zk)
{
    log_warning("The %s's session with ZooKeeper has expired", zk->user);
    close_session(zk);
    zk_servers_look(zk->servers, true);
    if (!timer_is_set(&zk->complaint))
        complain_later(zk, COMPLAINT_NS);
    env_timer_set(zk->env, &zk->timer, 0);
    zk->on_event(zk->ctx, ZK_EXPIRED);
}

static void on_patience_over(struct timer *timer, struct instant)
{
    struct zk *zk = CONTAINER_OF(timer, struct zk, patience);
    log_warning("No connection to ZooKeeper for as long as the %s's session lasts", zk->user);
    expire(zk);
}

static void on_session_event(zhandle_t *handle, int type, int state, const char *path, void *ctx)
{
    (void)path;
    struct zk *zk = CHECK_CAST(zk, ZK_MAGIC, ctx);
    if (type != ZOO_SESSION_EVENT || (zk->handle != NULL && handle != zk->handle))
        return;
    if (state == ZOO_CONNECTED_STATE) {
        zk->is_connected = true;
        zk->failures = 0;
        env_timer_cancel(zk->env, &zk->patience);
        env_timer_cancel(zk->env, &zk->complaint);
        zk_servers_look(zk->servers, false);
        log_info("The %s is connected to ZooKeeper at %s, session 0x%llx", zk->user,
                 zoo_get_current_server(handle),
                 (unsigned long long)zoo_client_id(handle)->client_id);
        zk_audit_plan(&zk->audit);
        zk->on_event(zk->ctx, ZK_CONNECTED);
    } else if (state == ZOO_EXPIRED_SESSION_STATE) {
        zk->has_expired = true;
    } else if (state == ZOO_AUTH_FAILED_STATE) {
        zk->was_refused = true;
        zk->on_event(zk->ctx, ZK_REFUSED);
    } else if (zk->is_connected) {
        zk->is_connected = false;
        log_warning("The %s has lost the connection to ZooKeeper: %s", zk->user, last_trouble);
        int64_t left = zk->heard + zoo_recv_timeout(handle) * NS_PER_MS - env_now(zk->env).mono;
        env_timer_set(zk->env, &zk->patience, left > 0 ? left : 0);
        complain_later(zk, COMPLAINT_NS);
        zk_servers_look(zk->servers, true);
        zk->on_event(zk->ctx, ZK_DISCONNECTED);
    }
}

// Asks the library what it waits for. Call it after each call into the library.
static void update(struct zk *zk)
{
    if (zk->handle == NULL)
        return;
    if (!zk->has_expired && !zk->was_refused) {
        stop_poll(zk);
        if (zk->has_new_servers && !zk->is_connected) {
            zk->has_new_servers = false;
            pass_addresses(zk);
        }
        int fd = -1, interest = 0;
        struct timeval wait = {0};
        has_new_trouble = false;
        zk->is_inside = true;
        int rc = zookeeper_interest(zk->handle, &fd, &interest, &wait);
        zk->is_inside = false;
        count_failure(zk);
        int64_t pause = wait.tv_sec * NS_PER_S + wait.tv_usec * NS_PER_US;
        start_poll(zk, rc == ZOK ? fd : -1, interest);
        env_timer_set(zk->env, &zk->timer, pause > PAUSE_MIN_NS ? pause : PAUSE_MIN_NS);
    }
    if (zk->has_expired)
        expire(zk);
    else if (zk->was_refused) {
        env_timer_cancel(zk->env, &zk->complaint);
        close_session(zk);
    }
}

static void on_timer_due(struct timer *timer, struct instant)
{
    struct zk *zk = CONTAINER_OF(timer, struct zk, timer);
    if (zk->handle == NULL)
        open_session(zk);
    else
        process(zk, 0);
}

static void on_hook_due(struct env_hook *hook, struct instant)
{
    update(CONTAINER_OF(hook, struct zk, hook));
}

static void auth_is_done(int rc, const void *data)
{
    (void)data;
    if (rc != ZOK && rc != ZCLOSING)
        log_warning("ZooKeeper did not take the credentials: %s", zerror(rc));
}

static void open_session(struct zk *zk)
{
    int timeout_ms = (int)(zk->session_timeout_ns / NS_PER_MS);
    AUTO_FREE char *addresses = list_addresses(zk);
    if (addresses == NULL)
        return; // until on_servers
    // Without ZOO_NO_LOG_CLIENTENV the library would look up our user, which may block.
    zk->handle = zookeeper_init2(addresses, on_session_event, timeout_ms, NULL, zk,
                                 ZOO_NO_LOG_CLIENTENV, note_trouble);
    if (zk->handle == NULL) {
        log_warning("Cannot begin the %s's session with ZooKeeper at %s: %s; trying again",
                    zk->user, addresses, strerror(errno));
        env_timer_set(zk->env, &zk->timer, RETRY_NS);
        return;
    }
    zk->has_new_servers = false;
    zoo_set_servers_resolution_delay(zk->handle, -1);
    if (zk->credentials != NULL)
        zoo_add_auth(zk->handle, "digest", zk->credentials, (int)strlen(zk->credentials),
                     auth_is_done, NULL);
    zk_touch(zk);
}

static void tell_misled(struct zk *zk)
{
    zk->on_event(zk->ctx, ZK_MISLED);
}

// The library finds the connection broken, and takes the session to the next server.
static void leave_server(struct zk *zk, const char *path)
{
    log_error("The ZooKeeper server at %s has missed a change of %s, or the ensemble's leader has. "
              "The %s tries another server. See 'A ZooKeeper server that has missed a change' in "
              "docs/mesos/backup.md",
              zoo_get_current_server(zk->handle), path, zk->user);
    shutdown(zk->poll_fd, SHUT_RDWR);
}

// ---- for users ----

struct zk *zk_new(struct env *env, const char *user, const struct zk_url *url,
                  int64_t session_timeout_ns, zk_event_fn *on_event, void *ctx)
{
    zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
    struct zk *zk = mem_zalloc(sizeof(*zk));
    zk->magic = ZK_MAGIC;
    zk->env = env;
    zk->user = user;
    zk->servers = zk_servers_new(env, url->servers, on_servers, zk);
    zk->credentials = mem_strdup(url->credentials);
    zk->session_timeout_ns = session_timeout_ns;
    zk->on_event = on_event;
    zk->ctx = ctx;
    zk->poll_fd = -1;
    zk->audit = (struct zk_audit){
        .env = env, .zk = zk, .on_missed = leave_server, .on_misled = tell_misled};
    zk->timer.run = on_timer_due;
    zk->patience.run = on_patience_over;
    zk->complaint.run = complain;
    zk->hook.run = on_hook_due;
    list_init(&zk->hook.link);
    zk_servers_look(zk->servers, true);
    complain_later(zk, COMPLAINT_NS);
    env_timer_set(env, &zk->timer, 0);
    return zk;
}

struct zk *zk_free(struct zk *zk)
{
    if (zk == NULL)
        return NULL;
    CHECK(zk->magic == ZK_MAGIC && !zk->is_inside);
    close_session(zk);
    zk_audit_end(&zk->audit);
    env_hook_cancel(&zk->hook);
    env_timer_cancel(zk->env, &zk->complaint);
    zk_servers_free(zk->servers);
    mem_free(zk->credentials);
    zk->magic = 0;
    mem_free(zk);
    return NULL;
}

zhandle_t *zk_handle(struct zk *zk)
{
    return zk->handle;
}

void zk_touch(struct zk *zk)
{
    env_at_turn_end(zk->env, &zk->hook);
}

void zk_doubt(struct zk *zk, const char *path)
{
    zk_audit_choose(&zk->audit, path);
}

bool zk_is_connected(const struct zk *zk)
{
    return zk->is_connected && !zk->has_expired && !zk->was_refused;
}

int64_t zk_session_id(const struct zk *zk)
{
    return zk->is_connected ? zoo_client_id(zk->handle)->client_id : 0;
}

const struct ACL_vector *zk_acl(const struct zk *zk)
{
    static struct ACL own[2];
    static struct ACL_vector own_or_read = {.count = 2, .data = own};
    if (zk->credentials == NULL)
        return &ZOO_OPEN_ACL_UNSAFE;
    own[0] = (struct ACL){.perms = ZOO_PERM_READ, .id = ZOO_ANYONE_ID_UNSAFE};
    own[1] = (struct ACL){.perms = ZOO_PERM_ALL, .id = ZOO_AUTH_IDS};
    return &own_or_read;
}

int zk_fail(int rc, const char *what, struct error *err)
{
    int code = rc == ZNOAUTH || rc == ZAUTHFAILED ? -EACCES : rc == ZNONODE ? -ENOENT : -EIO;
    if (rc == ZNOAUTH)
        return error_set(err, code,
                         "Failed to %s: ZooKeeper does not allow it with the "
                         "credentials of the URL",
                         what);
    return error_set(err, code, "Failed to %s: %s", what, zerror(rc));
}
