// SPDX-License-Identifier: Apache-2.0
//
// Shared by the files of the HTTP server. Fuzz targets and unit tests use it to feed requests
// without a socket.

#pragma once

#include <llhttp.h>

#include "net/http.h"
#include "net/transport.h"

#define REQUEST_MAGIC UINT32_C(0x48545251)
#define STREAM_MAGIC UINT32_C(0x48545354)

struct conn;
struct file_sender;
struct blob_sender;

// ---- the request as it is read (request_read.c) ----

// Reading goes METHOD -> HEAD -> BODY -> WHOLE, or to BAD from any of the first three.
enum request_stage {
    REQUEST_METHOD,
    REQUEST_HEAD,
    REQUEST_BODY,
    REQUEST_WHOLE,
    REQUEST_BAD,
};

struct http_stream {
    uint32_t magic;
    bool chunked; // false for HTTP/1.0, where closing ends the response
    bool overflowed;
    bool was_cut;
    bool has_later_input;  // the client sent more after its request; set when the connection ends
    size_t queue_size_max; // 0: the server's default
    bool is_sized;
    uint64_t left; // bytes still to send, if is_sized
    void (*on_close)(void *ctx, struct http_stream *s);
    void (*on_drained)(void *ctx, struct http_stream *s);
    void *ctx;
};

struct http_request {
    uint32_t magic;
    enum request_stage stage;
    llhttp_t parser;
    const struct http_options *limits;
    // "method\0target\0" and then "name\0value\0" for each header.
    struct buf head;
    uint32_t target_at; // offsets into `head`
    uint32_t headers_at;
    uint32_t header_count;
    // Offset in `head` of each common header's value. 0: not looked up yet; 1: absent.
    uint32_t common_at[HTTP_COMMON_COUNT];
    struct http_memo memo;
    uint32_t head_raw_size; // bytes received while the head is incomplete
    uint32_t trailer_size;
    uint64_t framing_size; // bytes of chunk framing
    struct buf body;
    char *path;          // decoded
    const char *query;   // raw, within `head`; NULL: none
    struct arena *arena; // created on first use
    // The response for a bad request.
    int bad_status;
    char bad_text[96];
    bool line_ended;   // the last byte of the head so far was a line's end
    bool head_scanned; // the empty line after the head has begun
    bool keep_alive;
    bool is_head; // HEAD
    bool is_http_1_0;
    bool is_of_known_head; // from known_head_take
    bool is_guarded;       // http_guard
    bool is_packed;        // the body has Content-Encoding: gzip
    bool is_still_packed;  // and is so large that a thread must decompress it
    bool expects_continue; // and hasn't been sent the 100 yet
    // For a body that is delivered in parts (http_on_part()).
    bool in_parts;
    bool parts_paused;
    bool keeps_alive_whole; // keep_alive, once the last part has come
    uint64_t parts_size;    // bytes already delivered and removed from `body`
    void (*on_part)(void *ctx, const void *data, size_t size, bool is_last);
    void *on_part_ctx;
    // Used while the handler has the request.
    struct conn *conn; // NULL: it has closed, and the response is discarded
    struct env *env;
    void (*on_abort)(void *ctx, struct http_request *r);
    void *on_abort_ctx;
    struct http_stream stream;
    struct http_header answer_headers[HTTP_ANSWER_HEADERS_MAX];
    size_t answer_header_count;
    struct env_hook hook; // calls on_close if the connection closed before the stream began
};

// Replaces zeros by the defaults (server.c).
void http_options_fill(struct http_options *options);

struct http_request *request_new(const struct http_options *limits);
struct http_request *request_free(struct http_request *r);

enum request_result { REQUEST_NEEDS_MORE, REQUEST_IS_WHOLE, REQUEST_IS_BAD };
// Feeds received bytes. The first `ret_used` belong to this request, the rest to the next one.
enum request_result request_feed(struct http_request *r, const char *data, size_t size,
                                 size_t *ret_used);

// The error text and status for a failure of gzip_decompress().
const char *request_unpack_failure(int code, int *ret_status);

// ---- the connection, for responses (conn.c) ----

struct transport *conn_transport(struct conn *conn);
// The value of the Date header at this turn.
const char *conn_date(struct conn *conn);
size_t conn_queue_size_max(const struct conn *conn);
// Call this when the whole response is queued. It frees the request.
void conn_answered(struct conn *conn, bool keep_alive);
// Closes the connection at the end of the turn, and then notifies its stream or request.
void conn_break_later(struct conn *conn);
void conn_cut(struct conn *conn); // the same, because its client has lost a right
// Turns the idle timeout off.
void conn_keep_open(struct conn *conn);
// Resumes delivering parts of the body.
void conn_resume_parts(struct conn *conn);
bool conn_may_send_file(const struct conn *conn); // whether a descriptor is free for that
// Registers the sender of http_respond_file(). It runs until it calls conn_answered().
void conn_set_file(struct conn *conn, struct file_sender *file);
// The same for a blob, sent as a response or on a stream.
void conn_set_blob(struct conn *conn, struct blob_sender *sender);
bool conn_has_blob(const struct conn *conn);
void conn_upgrade(struct conn *conn,
                  void (*on_upgraded)(void *ctx, struct transport *transport, const void *extra,
                                      size_t size),
                  void *ctx);

// ---- file answers (file_sender.c) ----

// Sends part of a file. A thread reads each piece when the one before it has been sent.
struct file_sender *file_sender_new(struct env *env, struct conn *conn, int fd, uint64_t offset,
                                    uint64_t size, bool keep_alive);
void file_sender_drained(struct file_sender *file);
void file_sender_cancel(struct file_sender *file); // the connection has gone

// ---- blobs (blob.c) ----

// Sends the blob. Then it calls on_sent, or ends the response if that is NULL.
void blob_sender_new(struct env *env, struct conn *conn, struct http_blob *blob, bool keep_alive,
                     bool chunked, void (*on_sent)(void *ctx), void *ctx);
void blob_sender_drained(struct blob_sender *sender);
void blob_sender_cancel(struct blob_sender *sender); // NULL is fine

// ---- helpers ----

// Does Accept-Encoding allow gzip? (gzip.c)
bool gzip_is_accepted(const char *accept_encoding);
// Compresses into a new buffer (mem_free()). Returns false if that saves nothing.
bool gzip_compress(const void *data, size_t size, char **ret_data, size_t *ret_size);
// Decompresses and appends to `out`. -EFBIG: the result exceeds `size_max`. -EINVAL: the input
// isn't exactly one complete gzip stream.
int gzip_decompress(const void *data, size_t size, size_t size_max, struct buf *out);
