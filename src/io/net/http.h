// SPDX-License-Identifier: Apache-2.0
//
// An HTTP/1.1 server on libuv and llhttp. It adds what llhttp lacks: size limits and timeouts, a
// bounded write queue, 100-continue, and responses to pipelined requests in order. It requires
// exactly one Host, refuses obs-fold and Content-Length beside Transfer-Encoding, and ignores
// trailers. A bad request gets a 4xx with one line of text, and its connection is closed. Each
// connection gets one write per turn.
//
// The handler gets a request when its body is complete (but see http_options.wants_parts). It gets
// the connection's next request only after the response; up to 64 KiB of pipelined input is
// buffered meanwhile. The handler responds exactly once, now or later, with http_respond(),
// http_respond_stream() or http_upgrade(). The request, its strings and its body are valid until
// then (for a stream: until it is closed), or until on_abort.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "env/env.h"
#include "net/transport.h"

struct http_server;
struct http_request;
struct http_stream;
struct http_blob;
struct http_packing;

struct http_header {
    const char *name;
    const char *value;
};

struct http_options {
    // Called with the server's ctx once the head is complete. Returns whether the handler takes the
    // body in parts, as it arrives (http_on_part()). NULL: never.
    bool (*wants_parts)(void *ctx, const struct http_request *request);
    // Both or neither. on_open gets each new connection's socket, and returns its tag
    // (http_origin_tag()), or NULL to close it. on_closed follows its last on_abort or on_close.
    void *(*on_open)(void *ctx, int fd);
    void (*on_closed)(void *ctx, void *tag);
    bool is_plain;               // no TLS, whatever the process's settings say
    size_t head_size_max;        // 0: 64 KiB
    size_t header_count_max;     // 0: 100
    size_t body_size_max;        // 0: 64 MiB
    size_t queue_size_max;       // queued for a stream that isn't read; 0: 64 MiB
    size_t connection_count_max; // 0: 19,000; above it the longest idle is closed
    int64_t idle_timeout_ns;     // between requests; 0: 10 minutes
    int64_t head_timeout_ns;     // from first byte to whole head; 0: 30 s
    int64_t body_timeout_ns;     // without progress of a body; 0: 60 s
    int64_t stream_timeout_ns;   // without a sign of life from a stream's machine; 0: 60 s
};

typedef void http_handler_fn(void *ctx, struct http_request *request);

int http_server_new(struct env *env, const struct http_options *options, http_handler_fn *handler,
                    void *ctx, struct http_server **ret_server, struct error *err);
// ip as text ("0.0.0.0", "::"); port 0 picks one. May be called for several addresses.
int http_server_listen(struct http_server *server, const char *ip, uint16_t port,
                       struct error *err);
// The same for a TCP socket that is already bound. The server takes `fd` over.
int http_server_adopt(struct http_server *server, int fd, struct error *err);
// The same for a Unix domain socket.
int http_server_listen_local(struct http_server *server, int fd, struct error *err);
uint16_t http_server_port(const struct http_server *server); // of the first address
// Stops listening and closes all connections. Open requests and streams get on_abort or on_close
// before this returns; the memory is freed in later turns. NULL is fine; returns NULL.
struct http_server *http_server_free(struct http_server *server);
// Closes connections whose peer has read nothing of a finished response for ten seconds.
void http_server_close_unread(struct http_server *server); // NULL is fine
// Closes the connection of each open request or stream that `choose` picks, at the end of the turn.
void http_server_close_some(struct http_server *server, bool (*choose)(struct http_request *r));

// ---- the request ----
const char *http_method(const struct http_request *r);     // "GET"
const char *http_path(const struct http_request *r);       // decoded, without the query
const char *http_raw_target(const struct http_request *r); // as it came
const char *http_query(const struct http_request *r, const char *name); // decoded, or NULL
// A header's value, or NULL. The name is case-insensitive. If it comes twice, the last one counts.
const char *http_get_header(const struct http_request *r, const char *name);
// The same for headers that every API call needs. The lookup is cached with the head.
enum http_common_header { HTTP_CONTENT_TYPE, HTTP_MESOS_STREAM_ID, HTTP_COMMON_COUNT };
const char *http_get_common_header(struct http_request *r, enum http_common_header header);
// The router's results for this head. They must not point into the request. If the next request on
// the connection has the same head (apart from Content-Length), it may inherit them. Otherwise they
// start as zeros.
struct http_memo {
    const void *route;
    const void *principal; // the authenticated caller
    unsigned kind;         // the content type plus 1; 0: not parsed yet
    bool is_once;          // the next request doesn't inherit it
    const char *call;      // the API call's name, a constant; for this request only
};
struct http_memo *http_memo(struct http_request *r);
// A guarded request can only be refused or redirected. Any other response is replaced by a 403, and
// logged.
void http_guard(struct http_request *r, bool is_guarded);
const void *http_body(const struct http_request *r, size_t *ret_size);
// A field of a form body ("a=1&b=2"), or NULL. Content-Type is ignored.
const char *http_form(struct http_request *r, const char *name);
// Adds a header to whichever response this request gets, up to HTTP_ANSWER_HEADERS_MAX. Both
// strings must outlive the request.
enum { HTTP_ANSWER_HEADERS_MAX = 9 };
void http_add_answer_header(struct http_request *r, const char *name, const char *value);
bool http_accepts_gzip(const struct http_request *r); // by its Accept-Encoding
// "127.0.0.1:40312"; "" when the connection has gone.
void http_peer(const struct http_request *r, char ret_name[TRANSPORT_NAME_SIZE]);
// The local IP address of the request's connection; "" when that is gone.
void http_local_ip(const struct http_request *r, char ret_ip[TRANSPORT_NAME_SIZE]);
// Turns the idle timeout off, for peers that take a closed connection as our death.
void http_keep_open(struct http_request *r);
// Closes the connection after this request's response.
void http_close_after(struct http_request *r);
// Names the call, for the log of slow turns (env_step_detail()).
void http_tell_step(const struct http_request *r, const char *detail);
struct arena *http_arena(struct http_request *r); // lives as long as the request
// For a request that comes in parts; call it from the handler. `on_part` gets the body as it
// arrives, never from inside the handler. The last part may be empty. Responding before the last
// part closes the connection.
void http_on_part(struct http_request *r,
                  void (*on_part)(void *ctx, const void *data, size_t size, bool is_last),
                  void *ctx);
bool http_is_in_parts(const struct http_request *r);
// Pauses or resumes the parts. While paused, TCP flow control holds the peer back.
void http_pause_parts(struct http_request *r, bool is_paused);
// `on_abort` is called if the connection closes before the response, also by http_server_free().
// The request is freed afterwards. Without a callback the request stays valid, and its response is
// discarded.
void http_on_abort(struct http_request *r, void (*on_abort)(void *ctx, struct http_request *r),
                   void *ctx);

// ---- the response ----
// Sends a response, adding Content-Length and Date. `content_type` may be NULL if there is no body.
// The body is copied; from 1024 bytes on it is compressed if the client accepts gzip. A HEAD
// request gets no body.
void http_respond(struct http_request *r, int status, const char *content_type, const void *body,
                  size_t body_size, const struct http_header *headers, size_t header_count);
// Closes the connection without a response, at the end of the turn. on_abort must be set; it
// follows.
void http_hang_up(struct http_request *r);
// Responds with a status and no body.
void http_respond_status(struct http_request *r, int status);
// Takes the body out of `body`, which is left empty. A large one is not copied.
void http_respond_buf(struct http_request *r, int status, const char *content_type,
                      struct buf *body, const struct http_header *headers, size_t header_count);
// Responds with one line of text/plain. Control and invisible characters are escaped.
void http_respond_text(struct http_request *r, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
// A range of a file, sent without reading it whole (/files/download). `fd` is taken over.
void http_respond_file(struct http_request *r, int status, const char *content_type, int fd,
                       uint64_t offset, uint64_t size, const struct http_header *headers,
                       size_t header_count);

// ---- large bodies ----
// A blob is a large body, built block by block and immutable once it is shared. Several responses
// can share one. They send it piece by piece, in the background (env_in_background()).
struct http_blob *http_blob_new(void); // the caller holds one reference
// `data` is from mem_alloc, with room for `capacity`, and now belongs to the blob.
void http_blob_add(struct http_blob *b, char *data, size_t size, size_t capacity);
// Allocates a block for a blob. Freed blocks of this size are pooled, because new memory costs a
// page fault for each page. Not thread-safe.
enum { HTTP_BLOCK_SIZE = 36 * 1024 };
char *http_block_new(void);
// Sets the pool's size in bytes. It starts at 0.
void http_blocks_keep(size_t size_max);
// Frees up to `count` pooled blocks. Returns true if more are left.
bool http_blocks_drop(size_t count);
// Appends the blocks of `other`, and frees it. The caller must hold the only reference.
void http_blob_join(struct http_blob *b, struct http_blob *other);
size_t http_blob_size(const struct http_blob *b);
char *http_blob_copy(const struct http_blob *b); // NUL-terminated; free it with mem_free()
struct http_blob *http_blob_hold(struct http_blob *b);
struct http_blob *http_blob_release(struct http_blob *b); // NULL is fine; returns NULL
// `on_gone` is called when the last reference is released, before the blob is freed. May be NULL.
void http_blob_watch(struct http_blob *b, void (*on_gone)(void *ctx, struct http_blob *b),
                     void *ctx);
// Closes the connections that are sending this blob. Returns their number.
size_t http_blob_cut(struct http_blob *b);
// Compresses the blob with gzip on a thread. on_packed gets the result and must release it.
struct http_packing *http_blob_pack(struct env *env, struct http_blob *blob,
                                    void (*on_packed)(void *ctx, struct http_blob *packed),
                                    void *ctx);
void http_packing_forget(struct http_packing *p); // on_packed is not called. NULL is fine
// Responds with a blob, and holds a reference until it is sent.
void http_respond_blob(struct http_request *r, int status, const char *content_type,
                       struct http_blob *blob, bool is_packed);
// Sends `prefix` and the blob as one chunk. Send nothing else on the stream until on_sent.
void http_stream_send_blob(struct http_stream *s, const void *prefix, size_t prefix_size,
                           struct http_blob *blob, void (*on_sent)(void *ctx), void *ctx);

// Starts a chunked response that stays open. `on_close` is called once if the peer goes, the queue
// overflows or the server is freed; the stream is freed afterwards. It is never called after
// http_stream_close(), or from inside another call on the stream.
struct http_stream *http_respond_stream(struct http_request *r, const char *content_type,
                                        const struct http_header *headers, size_t header_count,
                                        void (*on_close)(void *ctx, struct http_stream *s),
                                        void *ctx);
// The same with a Content-Length: the pieces must add up to `size`. If the stream is closed early,
// so is the connection, which tells the peer.
struct http_stream *http_respond_sized_stream(struct http_request *r, const char *content_type,
                                              uint64_t size, const struct http_header *headers,
                                              size_t header_count,
                                              void (*on_close)(void *ctx, struct http_stream *s),
                                              void *ctx);
// `on_drained` is called whenever the kernel has taken all queued bytes. It gets on_close's ctx.
void http_stream_on_drained(struct http_stream *s,
                            void (*on_drained)(void *ctx, struct http_stream *s));
// Aborts the response. The connection is closed at the end of the turn, without on_close.
void http_stream_break(struct http_stream *s);
// Sends one chunk; it is dropped if the stream is broken. The stream is closed if more than
// queue_size_max is queued and the peer is stuck (transport_is_stuck()).
void http_stream_send(struct http_stream *s, const void *data, size_t size);
// The same for a chunk made of two buffers.
void http_stream_send_behind(struct http_stream *s, const void *prefix, size_t prefix_size,
                             const void *data, size_t size);
// Overrides the server's queue_size_max for this stream.
void http_stream_set_queue_max(struct http_stream *s, size_t size);
// Whether the stream ends because too much was queued.
bool http_stream_overflowed(const struct http_stream *s);
size_t http_stream_queued(const struct http_stream *s); // bytes not yet written
void http_stream_close(struct http_stream *s);          // ends the response normally

// Responds with 101 Switching Protocols, and frees the request. Call it from the handler, while the
// connection is still there. Once the head is sent, the callback takes over the transport, with any
// bytes that followed the request; `transport` is NULL if the connection broke first. The transport
// may be reading, so the callback must set its owner or close it.
void http_upgrade(struct http_request *r, const char *protocol,
                  void (*on_upgraded)(void *ctx, struct transport *transport, const void *extra,
                                      size_t size),
                  void *ctx);

const char *http_reason(int status);
