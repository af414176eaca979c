// SPDX-License-Identifier: Apache-2.0
//
// The connection between srun and a node. A frame is its type, a task's number and its size, as
// three big-endian words, and then its data.
//
// Each end begins with a plain HELLO, whose data begin with TLS_MARK. All else goes by TLS, with
// the job's key.

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "net/tls_shared_key.h"
#include "slurm/step.h"

#define TLS_MARK "TLS1.3"

enum { HEAD_SIZE = 12, READ_SIZE = 65536, CONNECT_S = 10 };
// Ten minutes in all. That is longer than the service waits for a node.
enum { PROBE_AFTER_S = 60, PROBE_PAUSE_S = 30, PROBE_COUNT = 18 };

static void put_frame(struct buf *out, enum slurm_frame_type type, uint32_t task, const void *data,
                      size_t size)
{
    uint32_t head[] = {htonl(type), htonl(task), htonl((uint32_t)size)};
    buf_append(out, head, sizeof(head));
    if (size > 0)
        buf_append(out, data, size);
}

// TCP_USER_TIMEOUT would also break the link to an srun that is stopped, or waits for its pager.
void slurm_link_limit_silence(const struct slurm_link *link)
{
    int fd = link->fd;
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){PROBE_AFTER_S}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &(int){PROBE_PAUSE_S}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &(int){PROBE_COUNT}, sizeof(int));
}

void slurm_link_open(struct slurm_link *link, int fd, const struct slurm_terms *terms)
{
    *link = (struct slurm_link){.fd = fd, .terms = *terms};
    fcntl(fd, F_SETFL, O_NONBLOCK);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
    put_frame(&link->out, SLURM_HELLO, 0, (char[SLURM_HELLO_SIZE]){TLS_MARK}, SLURM_HELLO_SIZE);
}

void slurm_link_close(struct slurm_link *link)
{
    fd_close_at(&link->fd);
    link->fd = -1;
    link->tls = tls_session_free(link->tls);
    buf_free(&link->sealed);
    buf_free(&link->in);
    buf_free(&link->out);
    buf_free(&link->held);
    link->taken = 0;
}

static void release_held(struct slurm_link *link)
{
    if (!link->is_trusted || link->held.size == 0)
        return;
    if (link->tls != NULL)
        tls_session_seal(link->tls, link->held.data, link->held.size, &link->out);
    else
        buf_append(&link->out, link->held.data, link->held.size);
    buf_clear(&link->held);
}

void slurm_link_send(struct slurm_link *link, enum slurm_frame_type type, uint32_t task,
                     const void *data, size_t size)
{
    if (link->fd < 0)
        return;
    put_frame(&link->held, type, task, data, size);
    release_held(link);
}

void slurm_link_send_words(struct slurm_link *link, enum slurm_frame_type type, uint32_t task,
                           const struct words *words)
{
    AUTO_BUF struct buf packed = BUF_INIT;
    words_pack(words, &packed);
    slurm_link_send(link, type, task, packed.data, packed.size);
}

short slurm_link_events(const struct slurm_link *link)
{
    return link->out.size > 0 ? POLLIN | POLLOUT : POLLIN;
}

// EPIPE follows the peer's close.
static void note_loss(struct slurm_link *link, ssize_t result)
{
    if (result < 0 && errno != EAGAIN && errno != EINTR && errno != EPIPE)
        link->is_lost = true;
}

void slurm_link_flush(struct slurm_link *link)
{
    if (link->out.size == 0)
        return;
    ssize_t sent = send(link->fd, link->out.data, link->out.size, MSG_NOSIGNAL);
    note_loss(link, sent);
    if (sent > 0)
        buf_consume(&link->out, (size_t)sent);
}

bool slurm_link_pump(struct slurm_link *link)
{
    slurm_link_flush(link);
    if (link->taken > 0)
        buf_consume(&link->in, link->taken);
    link->taken = 0;
    char data[READ_SIZE];
    ssize_t size = recv(link->fd, data, sizeof(data), 0);
    note_loss(link, size);
    if (size > 0)
        buf_append(link->tls != NULL ? &link->sealed : &link->in, data, (size_t)size);
    return size > 0 || (size < 0 && (errno == EAGAIN || errno == EINTR));
}

// ---- TLS ----

// Goes on with the handshake, and then decrypts all that has come.
static int run_tls(struct slurm_link *link)
{
    struct error *err = &link->cause;
    struct buf *sealed = &link->sealed;
    if (!link->is_trusted) {
        size_t used;
        int r = tls_session_shake(link->tls, sealed->data, sealed->size, &used, &link->out, err);
        if (r < 0) {
            slurm_link_flush(link); // the alert tells the other end why
            return -EACCES;
        }
        if (used > 0)
            buf_consume(sealed, used);
        link->is_trusted = r == TLS_DONE;
        release_held(link);
    }
    if (!link->is_trusted || sealed->size == 0)
        return 0;
    size_t size, room = sealed->size + TLS_RECORD_SIZE_MAX;
    AUTO_FREE char *plain = mem_alloc(room);
    if (tls_session_open(link->tls, sealed->data, sealed->size, plain, room, &size, &link->out,
                         err) != TLS_DONE)
        return -EACCES;
    buf_clear(sealed);
    buf_append(&link->in, plain, size);
    return 0;
}

// What has come behind the hello belongs to TLS, and must never pass for a frame.
static int begin_tls(struct slurm_link *link)
{
    buf_append(&link->sealed, link->in.data + link->taken, link->in.size - link->taken);
    buf_clear(&link->in);
    link->taken = 0;
    link->tls = tls_shared_key_session(link->terms.is_node, link->terms.key, link->terms.context,
                                       &link->cause);
    return link->tls != NULL ? run_tls(link) : -EACCES;
}

// ---- frames ----

static int take_hello(struct slurm_link *link, const struct slurm_frame *frame)
{
    if (frame->type != SLURM_HELLO || frame->size != SLURM_HELLO_SIZE)
        return -EACCES;
    if (memcmp(frame->data, TLS_MARK, sizeof(TLS_MARK) - 1) != 0)
        return error_set(&link->cause, -EACCES, "the other side lacks TLS. Submit the job again");
    return begin_tls(link);
}

int slurm_link_next(struct slurm_link *link, struct slurm_frame *ret_frame)
{
    if (link->sealed.size > 0 && run_tls(link) < 0)
        return -EACCES;
    while (link->in.size - link->taken >= HEAD_SIZE) {
        uint32_t head[3];
        memcpy(head, link->in.data + link->taken, sizeof(head));
        struct slurm_frame frame = {.type = ntohl(head[0]),
                                    .task = ntohl(head[1]),
                                    .data = link->in.data + link->taken + HEAD_SIZE,
                                    .size = ntohl(head[2])};
        if (frame.size > (link->is_trusted ? SLURM_FRAME_SIZE_MAX : SLURM_HELLO_SIZE))
            return -EACCES;
        if (link->in.size - link->taken < HEAD_SIZE + frame.size)
            break;
        link->taken += HEAD_SIZE + frame.size;
        if (link->is_trusted) {
            *ret_frame = frame;
            return 1;
        }
        int r = take_hello(link, &frame);
        if (r < 0)
            return r;
    }
    return 0;
}

const char *slurm_link_explain(const struct slurm_link *link, struct arena *arena)
{
    if (link->cause.code == 0)
        return link->is_trusted ? "The job has ended, or the connection is lost"
                                : "Access/permission denied, or the job is ending";
    return arena_printf(arena, "%s: %s",
                        link->is_trusted ? "The connection is damaged" : "Access/permission denied",
                        link->cause.text);
}

// ---- sockets ----

static socklen_t parse_address(const char *text, struct sockaddr_storage *ret_address)
{
    *ret_address = (struct sockaddr_storage){0};
    struct sockaddr_un *local = (struct sockaddr_un *)ret_address;
    if (text[0] == '@' && strlen(text) <= sizeof(local->sun_path)) {
        local->sun_family = AF_UNIX;
        memcpy(local->sun_path + 1, text + 1, strlen(text) - 1);
        return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(text));
    }
    size_t size = strcspn(text, " ");
    AUTO_FREE char *ip = mem_strndup(text, size);
    struct addrinfo *found, hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    if (text[size] == '\0' || getaddrinfo(ip, text + size + 1, &hints, &found) != 0)
        return 0;
    socklen_t length = found->ai_addrlen;
    memcpy(ret_address, found->ai_addr, length);
    freeaddrinfo(found);
    return length;
}

const char *slurm_text_address(struct arena *arena, const char *address)
{
    const char *space = strchr(address, ' ');
    if (space == NULL)
        return address;
    return arena_printf(arena, "%.*s port%s", (int)(space - address), address, space);
}

int slurm_connect(const char *address, struct error *err)
{
    struct sockaddr_storage peer;
    socklen_t size = parse_address(address, &peer);
    AUTO_CLOSE int fd = socket(peer.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct timeval timeout = {.tv_sec = CONNECT_S};
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0 ||
        connect(fd, (struct sockaddr *)&peer, size) < 0)
        return error_errno(err, errno == EINPROGRESS ? -ETIMEDOUT : -errno, "Cannot connect to %s",
                           address);
    return TAKE_FD(fd);
}

int slurm_begin_connect(const char *address, struct error *err)
{
    struct sockaddr_storage peer;
    socklen_t size = parse_address(address, &peer);
    AUTO_CLOSE int fd = socket(peer.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || (connect(fd, (struct sockaddr *)&peer, size) < 0 && errno != EINPROGRESS))
        return error_errno(err, -errno, "Cannot connect to %s", address);
    return TAKE_FD(fd);
}

int slurm_listen(const char *address, struct error *err)
{
    struct sockaddr_storage own;
    socklen_t size = parse_address(address, &own);
    AUTO_CLOSE int fd = socket(own.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) < 0 ||
        bind(fd, (struct sockaddr *)&own, size) < 0 || listen(fd, SOMAXCONN) < 0)
        return error_errno(err, -errno, "Cannot listen on %s", address);
    return TAKE_FD(fd);
}

const char *slurm_random_text(struct arena *arena)
{
    unsigned long long bits[2];
    CHECK(getrandom(bits, sizeof(bits), 0) == sizeof(bits));
    return arena_printf(arena, "%016llx%016llx", bits[0], bits[1]);
}

// ---- asking for a call ----

enum { CHECK_BITS = 14 };

static uint32_t check_of(uint32_t ip)
{
    return ip * 2654435761U >> (32 - CHECK_BITS);
}

bool slurm_call_pack(const char *address, int32_t ret_values[2])
{
    struct sockaddr_storage storage;
    const struct sockaddr_in *own = (const struct sockaddr_in *)&storage;
    if (parse_address(address, &storage) == 0 || storage.ss_family != AF_INET)
        return false;
    uint32_t ip = ntohl(own->sin_addr.s_addr);
    ret_values[0] = (int32_t)(ip >> 1);
    ret_values[1] = (int32_t)(check_of(ip) << 17 | (ip & 1) << 16 | ntohs(own->sin_port));
    return true;
}

const char *slurm_call_unpack(struct arena *arena, const int32_t values[2])
{
    uint32_t rest = (uint32_t)values[1], ip = (uint32_t)values[0] << 1 | (rest >> 16 & 1);
    if (ip == 0 || rest >> 17 != check_of(ip))
        return NULL;
    return arena_printf(arena, "%u.%u.%u.%u %u", ip >> 24, ip >> 16 & 255, ip >> 8 & 255, ip & 255,
                        rest & 65535);
}
