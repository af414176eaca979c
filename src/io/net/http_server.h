// SPDX-License-Identifier: Apache-2.0
//
// Shared by server.c (listening, timeouts) and conn.c (one connection).

#pragma once

#include "net/http_internal.h"

#define SERVER_MAGIC UINT32_C(0x48545356)
#define CONN_MAGIC UINT32_C(0x4854434e)

// What a connection waits for. The server has one queue for each phase with a timeout, in order of
// arrival. All entries of a queue have the same timeout, so only the first needs a timer.
//
//   IDLE -> HEAD -> BODY -> ANSWERING -> IDLE      one request after another
//   any  -> CLOSING -> LINGER -> gone              the last response is queued, then sent
//   ANSWERING -> UPGRADING -> gone                 the transport gets another owner
enum conn_phase {
    CONN_IDLE,    // waits for a request
    CONN_HEAD,    // waits for the rest of a head
    CONN_BODY,    // waits for more of a body
    CONN_CLOSING, // waits for the last answer to leave
    CONN_LINGER,  // waits for the peer's FIN: closing with unread input would reset the response
    CONN_TIMED_COUNT,
    CONN_ANSWERING = CONN_TIMED_COUNT, // waits for the handler
    CONN_UPGRADING,
    CONN_DEAD, // waits for its memory to go at the turn's end
};

struct conn {
    uint32_t magic;
    enum conn_phase phase;
    bool feeding;    // conn_feed is on the stack
    bool peer_ended; // the peer sent its FIN
    bool broken;     // conn_break_later
    bool kept_open;  // conn_keep_open
    struct http_server *server;
    struct transport *transport;
    void *tag;                    // from options.on_open
    struct http_request *request; // being read, or with the handler
    struct file_sender *file;
    struct blob_sender *blob;
    struct known_head *known; // the cached head of an earlier request, or NULL
    unsigned head_misses;     // requests in a row that didn't match it
    struct buf waiting;       // input that follows the current request
    struct list all;          // in server->conns
    struct list timed;        // in server->phases[phase]
    int64_t since;            // when it entered the phase (time_listened)
    size_t queued_then;       // bytes queued at that moment, to see progress
    struct env_hook hook;
    void (*on_upgraded)(void *ctx, struct transport *transport, const void *extra, size_t size);
    void *upgrade_ctx;
};

enum { LISTENER_COUNT_MAX = 16 };

struct http_server {
    uint32_t magic;
    bool closing;
    bool is_local; // it listens on a Unix domain socket
    struct env *env;
    struct http_options options;
    struct tls_trust *trust; // of http_own_key.h, or NULL
    http_handler_fn *handler;
    void *ctx;
    uv_tcp_t *listeners[LISTENER_COUNT_MAX];
    size_t listener_count;
    size_t holders; // reference count: listeners and connections
    size_t conn_count;
    size_t file_count;     // files being sent
    uint64_t fd_limit;     // RLIMIT_NOFILE, as it was at the beginning
    int64_t all_read_at;   // when a search for stalled readers last failed
    size_t refused_count;  // connections refused since the last warning
    int64_t refusals_told; // time of that warning (monotonic); 0: never
    struct list conns;
    struct list phases[CONN_TIMED_COUNT];
    struct timer timer; // the earliest timeout
    int64_t date_second;
    char date[32];
};

// server.c
void server_release(struct http_server *server);
// Whether another file may stay open. With no descriptor left, nobody could connect to make room.
bool server_may_send_file(const struct http_server *server);
const char *server_date(struct http_server *server);
int64_t server_phase_limit(const struct http_server *server, enum conn_phase phase);
void server_watch_phase(struct http_server *server, enum conn_phase phase);

// conn.c
void conn_new(struct http_server *server, struct transport *transport, void *tag);
// Closes at once, and notifies the request, stream or upgrade.
void conn_destroy(struct conn *conn);
// Closes the oldest connection whose peer has stopped reading a large response. Returns false if
// there is none.
bool conn_close_unread(struct http_server *server);
// Called when the current phase has timed out.
void conn_time_out(struct conn *conn);
