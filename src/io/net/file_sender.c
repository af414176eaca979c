// SPDX-License-Identifier: Apache-2.0
//
// Sends a range of a file. A thread reads one piece; the next is read when that has been sent. So a
// slow reader holds only one piece in memory, and a slow disk doesn't block the loop.

#include <errno.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "net/http_internal.h"

#define FILE_SENDER_MAGIC UINT32_C(0x46534e44)

enum { PIECE_SIZE = 256 * 1024 };

struct file_sender {
    uint32_t magic;
    bool keep_alive;
    bool reading; // a read is under way
    bool failed;
    struct env_work work;
    struct env *env;
    struct conn *conn;
    int fd;
    uint64_t offset;
    uint64_t left; // bytes still to be read
    char *piece;
    size_t piece_size;
    ssize_t piece_read;
};

static void file_sender_free(struct file_sender *file)
{
    close(file->fd);
    mem_free(file->piece);
    file->magic = 0;
    mem_free(file);
}

static void drop(struct env_work *work)
{
    file_sender_free(CONTAINER_OF(work, struct file_sender, work));
}

static void run(struct env_work *work)
{
    struct file_sender *file = CONTAINER_OF(work, struct file_sender, work);
    do {
        file->piece_read = pread(file->fd, file->piece, file->piece_size, (off_t)file->offset);
    } while (file->piece_read < 0 && errno == EINTR);
}

static void on_piece(struct env_work *work)
{
    struct file_sender *file = CONTAINER_OF(work, struct file_sender, work);
    CHECK(file->magic == FILE_SENDER_MAGIC);
    ssize_t n = file->piece_read;
    file->reading = false;
    if (n <= 0) {
        // Content-Length promised more. Closing the connection is the only way to tell the peer.
        file->failed = true;
        conn_break_later(file->conn);
        return;
    }
    file->offset += (uint64_t)n;
    file->left -= (uint64_t)n;
    transport_write_owned(conn_transport(file->conn), TAKE_PTR(file->piece), (size_t)n);
    if (file->left == 0) {
        struct conn *conn = file->conn;
        bool keep_alive = file->keep_alive;
        conn_set_file(conn, NULL);
        file_sender_free(file);
        conn_answered(conn, keep_alive);
    }
}

static void read_piece(struct file_sender *file)
{
    file->piece_size = file->left < PIECE_SIZE ? (size_t)file->left : PIECE_SIZE;
    file->piece = mem_alloc(file->piece_size);
    file->reading = true;
    file->work = (struct env_work){.run = run, .done = on_piece, .drop = drop};
    env_work_start(file->env, ENV_POOL_FILES, &file->work);
}

struct file_sender *file_sender_new(struct env *env, struct conn *conn, int fd, uint64_t offset,
                                    uint64_t size, bool keep_alive)
{
    struct file_sender *file = mem_zalloc(sizeof(*file));
    file->magic = FILE_SENDER_MAGIC;
    file->env = env;
    file->conn = conn;
    file->fd = fd;
    file->offset = offset;
    file->left = size;
    file->keep_alive = keep_alive;
    read_piece(file);
    return file;
}

void file_sender_drained(struct file_sender *file)
{
    CHECK(file->magic == FILE_SENDER_MAGIC);
    if (!file->reading && !file->failed)
        read_piece(file);
}

void file_sender_cancel(struct file_sender *file)
{
    if (file == NULL)
        return;
    CHECK(file->magic == FILE_SENDER_MAGIC);
    if (file->reading)
        env_work_forget(&file->work);
    else
        file_sender_free(file);
}
