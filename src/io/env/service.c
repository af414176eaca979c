// SPDX-License-Identifier: Apache-2.0
//
// Messages to systemd are datagrams that are sent without waiting. One that finds no room is sent
// again at the next look.

#include "env/service.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

#define WAIT_NS (5 * NS_PER_S)
#define PREPARE_NS (30 * NS_PER_S)
#define LOOK_EARLY_NS (20 * NS_PER_MS) // until it is ready
#define LOOK_NS NS_PER_S

// ---- variables ----

enum { NOTIFY_SOCKET, JOURNAL_STREAM, LOG_PRIORITIES };

static const char *const names[] = {
    [NOTIFY_SOCKET] = "NOTIFY_SOCKET",
    [JOURNAL_STREAM] = "JOURNAL_STREAM",
    [LOG_PRIORITIES] = "MESETA_LOG_PRIORITIES",
    "INVOCATION_ID",
    "SYSTEMD_EXEC_PID",
    "WATCHDOG_PID",
    "WATCHDOG_USEC",
    "LISTEN_PID",
    "LISTEN_FDS",
    "LISTEN_FDNAMES",
    "MEMORY_PRESSURE_WATCH",
    "MEMORY_PRESSURE_WRITE",
};
static char *values[ARRAY_COUNT(names)]; // kept until the end; NULL: it was not set
static bool wants_priorities;

// Whether `fd` leads to the journal. JOURNAL_STREAM may be inherited, so it compares the inode.
static bool is_journal(int fd)
{
    struct stat file;
    if (values[JOURNAL_STREAM] == NULL || fstat(fd, &file) < 0)
        return false;
    char own[48];
    snprintf(own, sizeof(own), "%ju:%ju", (uintmax_t)file.st_dev, (uintmax_t)file.st_ino);
    return strcmp(own, values[JOURNAL_STREAM]) == 0;
}

void service_take_variables(void)
{
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        values[i] = mem_strdup(getenv(names[i]));
        unsetenv(names[i]);
    }
    wants_priorities = values[LOG_PRIORITIES] != NULL || is_journal(STDERR_FILENO);
}

const char *service_variable(const char *name)
{
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (strcmp(names[i], name) == 0)
            return values[i];
    return NULL;
}

void service_restore_variables(void)
{
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (values[i] != NULL)
            setenv(names[i], values[i], 1);
}

bool service_wants_priorities(void)
{
    return wants_priorities;
}

// ---- notifying ----

struct reporter {
    struct env *env;
    service_describe_fn *describe;
    void *ctx;
    int fd;
    struct timer look;
    int64_t began;
    bool is_ready;   // it stays so
    bool has_failed; // which has been logged
    char *told;      // the last message that was sent
};

// Sends a datagram to NOTIFY_SOCKET. A name that begins with "@" is an abstract socket.
static int send_message(int fd, const struct buf *message)
{
    const char *name = values[NOTIFY_SOCKET];
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t size = strlen(name);
    if ((name[0] != '/' && name[0] != '@') || size >= sizeof(address.sun_path))
        return -EAFNOSUPPORT;
    memcpy(address.sun_path, name, size + 1);
    if (name[0] == '@')
        address.sun_path[0] = '\0';
    ssize_t sent = sendto(fd, message->data, message->size, MSG_DONTWAIT | MSG_NOSIGNAL,
                          (const struct sockaddr *)&address,
                          (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size));
    return sent < 0 ? -errno : 0;
}

static void tell(struct reporter *r, const char *status)
{
    AUTO_BUF struct buf message = BUF_INIT;
    buf_puts(&message, r->is_ready ? "READY=1\nSTATUS=" : "STATUS=");
    text_put_visible(&message, status); // a peer's name must not add a line
    if (text_is_equal(message.data, r->told))
        return;
    int result = send_message(r->fd, &message);
    if (result == 0) {
        mem_free(r->told);
        r->told = buf_take(&message);
    } else if (result != -EAGAIN && !r->has_failed) {
        r->has_failed = true;
        log_warning("Cannot notify systemd at '%s': %s", values[NOTIFY_SOCKET], strerror(-result));
    }
}

void service_tell_failure(const struct error *err, const char *unit)
{
    if (values[NOTIFY_SOCKET] == NULL)
        return;
    // Every user can read the status, and other errors may quote a setting with a secret.
    bool is_public = err->code == -EADDRNOTAVAIL || err->code == -EADDRINUSE ||
                     err->code == -ENOSPC || err->code == -EROFS;
    AUTO_BUF struct buf message = BUF_INIT;
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    buf_puts(&message, "STATUS=Failed: ");
    if (is_public)
        text_put_visible(&message, err->text);
    else
        buf_printf(&message, "`journalctl -u %s -p warning` shows why", unit);
    (void)send_message(fd, &message);
}

static struct {
    unsigned begun, ended, parts;
    const char *failing, *failed; // in the reload under way, and in the last one that ended
    struct reporter *reporter;    // NULL: nobody is told
} reloads;

void service_reload_begin(void)
{
    reloads.begun++;
    reloads.failing = NULL;
    service_reload_add_part();
}

void service_reload_add_part(void)
{
    reloads.parts++;
}

void service_reload_fail(const char *what)
{
    reloads.failing = what;
}

void service_reload_end_part(void)
{
    if (--reloads.parts > 0)
        return;
    reloads.ended = reloads.begun;
    reloads.failed = reloads.failing;
    if (reloads.reporter != NULL)
        env_timer_set(reloads.reporter->env, &reloads.reporter->look, 0);
}

static void put_reload(struct buf *out)
{
    if (reloads.failed != NULL)
        buf_printf(out, "; reload %u failed at %s", reloads.ended, reloads.failed);
    else if (reloads.ended > 0)
        buf_printf(out, "; reload %u has read its files, but no new settings", reloads.ended);
}

static void on_look_due(struct timer *timer, struct instant now)
{
    struct reporter *r = CONTAINER_OF(timer, struct reporter, look);
    AUTO_BUF struct buf status = BUF_INIT;
    enum service_state state = r->describe(r->ctx, &status);
    int64_t patience = state == SERVICE_WAITS ? WAIT_NS : PREPARE_NS;
    r->is_ready |= state == SERVICE_SERVES || now.mono - r->began >= patience;
    put_reload(&status);
    tell(r, status.data);
    env_timer_set(r->env, timer, r->is_ready ? LOOK_NS : LOOK_EARLY_NS);
}

int service_run(struct env *env, service_describe_fn *describe, void *ctx)
{
    if (values[NOTIFY_SOCKET] == NULL)
        return env_run(env);
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct reporter r = {.env = env, .describe = describe, .ctx = ctx, .fd = fd};
    r.began = env_refresh_now(env).mono;
    r.look.run = on_look_due;
    env_timer_set(env, &r.look, 0);
    reloads.reporter = &r;
    int status = env_run(env);
    reloads.reporter = NULL;
    env_timer_cancel(env, &r.look);
    mem_free(r.told);
    return status;
}
