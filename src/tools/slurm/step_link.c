// SPDX-License-Identifier: Apache-2.0
//
// The connection between srun and a node. A frame is its type, a task's number and its size, as
// three big-endian words, and then its data.

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <poll.h>
#include <string.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "slurm/step.h"

enum { HEAD_SIZE = 12, PROOF_SIZE = 32, READ_SIZE = 65536, CONNECT_S = 10 };

static void put_frame(struct buf *out, enum slurm_frame_type type, uint32_t task, const void *data,
                      size_t size)
{
    uint32_t head[] = {htonl(type), htonl(task), htonl((uint32_t)size)};
    buf_append(out, head, sizeof(head));
    if (size > 0)
        buf_append(out, data, size);
}

void slurm_link_open(struct slurm_link *link, int fd, bool is_node, const char *key,
                     const char *context)
{
    *link = (struct slurm_link){.fd = fd, .is_node = is_node, .key = key, .context = context};
    fcntl(fd, F_SETFL, O_NONBLOCK);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
    CHECK(getrandom(link->nonces[is_node], SLURM_NONCE_SIZE, 0) == SLURM_NONCE_SIZE);
    put_frame(&link->out, SLURM_HELLO, 0, link->nonces[is_node], SLURM_NONCE_SIZE);
}

void slurm_link_close(struct slurm_link *link)
{
    fd_close_at(&link->fd);
    link->fd = -1;
    buf_free(&link->in);
    buf_free(&link->out);
    buf_free(&link->held);
    link->taken = 0;
}

void slurm_link_send(struct slurm_link *link, enum slurm_frame_type type, uint32_t task,
                     const void *data, size_t size)
{
    if (link->fd >= 0)
        put_frame(link->is_trusted ? &link->out : &link->held, type, task, data, size);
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

bool slurm_link_pump(struct slurm_link *link)
{
    if (link->out.size > 0) {
        ssize_t sent = send(link->fd, link->out.data, link->out.size, MSG_NOSIGNAL);
        if (sent > 0)
            buf_consume(&link->out, (size_t)sent);
    }
    if (link->taken > 0)
        buf_consume(&link->in, link->taken);
    link->taken = 0;
    char data[READ_SIZE];
    ssize_t size = recv(link->fd, data, sizeof(data), 0);
    if (size > 0)
        buf_append(&link->in, data, (size_t)size);
    return size > 0 || (size < 0 && (errno == EAGAIN || errno == EINTR));
}

static void make_proof(const struct slurm_link *link, bool of_node,
                       unsigned char ret_proof[PROOF_SIZE])
{
    AUTO_BUF struct buf text = BUF_INIT;
    buf_append(&text, link->nonces, sizeof(link->nonces));
    buf_printf(&text, "%s %s", of_node ? "node" : "srun", link->context);
    CHECK(HMAC(EVP_sha256(), link->key, (int)strlen(link->key), (unsigned char *)text.data,
               text.size, ret_proof, NULL) != NULL);
}

static bool shake_hands(struct slurm_link *link, const struct slurm_frame *frame)
{
    unsigned char proof[PROOF_SIZE];
    if (!link->has_hello) {
        if (frame->type != SLURM_HELLO || frame->size != SLURM_NONCE_SIZE)
            return false;
        link->has_hello = true;
        memcpy(link->nonces[!link->is_node], frame->data, SLURM_NONCE_SIZE);
        make_proof(link, link->is_node, proof);
        put_frame(&link->out, SLURM_PROOF, 0, proof, sizeof(proof));
        return true;
    }
    make_proof(link, !link->is_node, proof);
    link->is_trusted = frame->type == SLURM_PROOF && frame->size == sizeof(proof) &&
                       CRYPTO_memcmp(proof, frame->data, sizeof(proof)) == 0;
    if (link->is_trusted && link->held.size > 0)
        buf_append(&link->out, link->held.data, link->held.size);
    return link->is_trusted;
}

int slurm_link_next(struct slurm_link *link, struct slurm_frame *ret_frame)
{
    while (link->in.size - link->taken >= HEAD_SIZE) {
        uint32_t head[3];
        memcpy(head, link->in.data + link->taken, sizeof(head));
        struct slurm_frame frame = {.type = ntohl(head[0]),
                                    .task = ntohl(head[1]),
                                    .data = link->in.data + link->taken + HEAD_SIZE,
                                    .size = ntohl(head[2])};
        if (frame.size > (link->is_trusted ? SLURM_FRAME_SIZE_MAX : PROOF_SIZE))
            return -EACCES;
        if (link->in.size - link->taken < HEAD_SIZE + frame.size)
            break;
        link->taken += HEAD_SIZE + frame.size;
        if (link->is_trusted) {
            *ret_frame = frame;
            return 1;
        }
        if (!shake_hands(link, &frame))
            return -EACCES;
    }
    return 0;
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

void slurm_allow_many_files(bool is_wanted)
{
    static struct rlimit usual;
    if (usual.rlim_max != 0 || getrlimit(RLIMIT_NOFILE, &usual) == 0)
        setrlimit(RLIMIT_NOFILE,
                  &(struct rlimit){is_wanted ? usual.rlim_max : usual.rlim_cur, usual.rlim_max});
}
