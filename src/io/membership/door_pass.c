// SPDX-License-Identifier: Apache-2.0

#include "membership/door_pass.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "membership/restored.h"
#include "membership/roster_feed.h"
#include "net/answer.h"
#include "wire/json_tree.h"

#define REQUEST_HEAD " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"

// The door may wait 10 s for its name service, and then 20 s for an election.
enum { PATIENCE_S = 35, BODY_SIZE_MAX = 64 * 1024 };

int door_connect(const char *folder, int fd)
{
    static const struct timeval patience = {.tv_sec = PATIENCE_S};
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    AUTO_CLOSE int place = -1;
    if (strlen(folder) + sizeof("/" MEMBERSHIP_DOOR) <= sizeof(address.sun_path)) {
        text_format(address.sun_path, sizeof(address.sun_path), "%s/" MEMBERSHIP_DOOR, folder);
    } else { // too long for a socket's address
        place = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
        text_format(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/" MEMBERSHIP_DOOR,
                    place);
    }
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    return connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 ? 0 : -errno;
}

static void on_head(void *, int status)
{
    (void)status;
}

static void on_data(void *ctx, const void *data, size_t size)
{
    buf_append(ctx, data, size);
}

// Returns the response's status, or 0 if it did not come whole.
static int exchange(int fd, const char *request, struct buf *body)
{
    static const struct answer_callbacks callbacks = {.on_head = on_head, .on_data = on_data};
    if (send(fd, request, strlen(request), MSG_NOSIGNAL) < 0)
        return 0;
    struct answer_reader answer = {0};
    answer_start(&answer, false, &callbacks, body);
    enum answer_result result = ANSWER_NEEDS_MORE;
    while (result == ANSWER_NEEDS_MORE && !body->overflow) {
        char piece[4096];
        size_t used;
        ssize_t size = read(fd, piece, sizeof(piece));
        if (size < 0 && errno == EINTR)
            continue;
        if (size <= 0)
            break;
        result = answer_feed(&answer, piece, (size_t)size, &used);
    }
    int status = result == ANSWER_IS_WHOLE && !body->overflow ? answer.parser.status_code : 0;
    answer_free(&answer);
    return status;
}

static int read_pass(const struct buf *body, struct door_pass *ret_pass, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (json_tree_read(arena, body->data, body->size, &json, NULL) < 0 ||
        json_tree_text(json, "key")[0] == '\0' || json_tree_text(json, "certificate")[0] == '\0')
        return error_set(err, -EAGAIN, "The answer of mesos-door holds no certificate");
    double expires = json_tree_number(json, "expires");
    *ret_pass = (struct door_pass){
        .key = mem_strdup(json_tree_text(json, "key")),
        .certificate = mem_strdup(json_tree_text(json, "certificate")),
        .expires = expires > 0 && expires < 1e15 ? (int64_t)expires : 0,
    };
    return 0;
}

int door_pass_ask(const char *folder, struct door_pass *ret_pass, struct error *err)
{
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int r = fd >= 0 ? door_connect(folder, fd) : -errno;
    if (r == -ENOENT || r == -ECONNREFUSED)
        return error_set(err, -EAGAIN,
                         "No mesos-door runs for %s, so nobody can say who you are: ask an admin "
                         "for `systemctl start mesos-door`",
                         folder);
    if (r < 0)
        return error_set(err, -EAGAIN, "Cannot reach mesos-door at %s/" MEMBERSHIP_DOOR ": %s",
                         folder, strerror(-r));
    AUTO_BUF struct buf body = BUF_INIT;
    buf_init(&body, BODY_SIZE_MAX);
    int status = exchange(fd, "GET /pass" REQUEST_HEAD "\r\n", &body);
    if (status == 0 || body.size == 0)
        return error_set(err, -EAGAIN, "mesos-door does not answer at %s/" MEMBERSHIP_DOOR, folder);
    if (status == 200)
        return read_pass(&body, ret_pass, err);
    return error_set(err, status == 403 ? -EACCES : -EAGAIN, "%s", text_trim(body.data));
}

void door_pass_free(struct door_pass *pass)
{
    if (pass->key != NULL)
        explicit_bzero(pass->key, strlen(pass->key));
    mem_free(TAKE_PTR(pass->key));
    mem_free(TAKE_PTR(pass->certificate));
}

int door_tell_masters(const char *folder, const char *roster, struct error *err)
{
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    AUTO_FREE char *key = NULL;
    AUTO_BUF struct buf body = BUF_INIT;
    char proof[PKI_FINGERPRINT_SIZE];
    int r = membership_read_pem(folder, MEMBER_KIND_AGENT, MEMBERSHIP_KEY, &key, err);
    if (r < 0)
        return r;
    pki_hash_secret(key, proof);
    AUTO_FREE char *request = mem_printf("POST " RESTORED_PATH REQUEST_HEAD FEED_PROOF_HEADER
                                         ": %s\r\nContent-Length: %zu\r\n\r\n%s",
                                         proof, strlen(roster), roster);
    buf_init(&body, BODY_SIZE_MAX);
    int status = fd >= 0 && door_connect(folder, fd) == 0 ? exchange(fd, request, &body) : 0;
    if (status == 200)
        return 0;
    return error_set(err, status == 400 ? -EINVAL : -EAGAIN,
                     "mesos-door has not taken the masters: %s",
                     body.size > 0 ? text_trim(body.data) : "it does not answer");
}
