// SPDX-License-Identifier: Apache-2.0
//
// The agent link: one TCP connection, which the agent opens to the leading master with
//   GET /meseta/link HTTP/1.1 · Upgrade: meseta-link/1 · Connection: Upgrade
// Then frames go both ways: 4 bytes payload size, 4 bytes channel (both big-endian), payload.
// proto/link.proto defines the payloads. Frames sent in one turn leave in one write.
//
// Channel 0 carries only keep-alives, which are empty. Each agent on the connection has its own
// channel, from 1. An empty payload closes that channel, and the next frame opens it again.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "env/env.h"
#include "net/http.h"
#include "net/tls_trust.h"

#define LINK_PATH "/meseta/link"
#define LINK_PROTOCOL "meseta-link/1"
// Four times the largest API call, so that any message made from a call fits.
enum { LINK_FRAME_SIZE_MAX = 256 * 1024 * 1024 };

struct link;
struct shared_bytes;
struct transport;

struct link_callbacks {
    void (*on_open)(void *ctx, struct link *link); // client side only
    void (*on_frame)(void *ctx, struct link *link, uint32_t channel, const void *data, size_t size);
    // The last callback: the link broke or was refused. It is not called after link_free().
    void (*on_close)(void *ctx, struct link *link, const struct error *err);
};

// Server side: responds with 101. If the request isn't an upgrade to our protocol, responds with
// 4xx and returns NULL.
struct link *link_accept(struct env *env, struct http_request *request,
                         const struct link_callbacks *callbacks, void *ctx);
// Client side: connects. A redirect (307) is reported through on_close with code -EREMCHG and the
// text "host:port" of the leader.
struct link *link_connect(struct env *env, const char *host, uint16_t port,
                          const struct link_callbacks *callbacks, void *ctx);
// The same from a given source address. Both addresses must be IPv4 literals.
struct link *link_connect_from(struct env *env, const char *source, const char *host, uint16_t port,
                               const struct link_callbacks *callbacks, void *ctx);
// The same on an open connection, which the link takes over. `host` is for the Host header.
struct link *link_connect_over(struct env *env, struct transport *transport, const char *host,
                               const struct link_callbacks *callbacks, void *ctx);
// Adds a header to the opening request. Call it right after connecting.
void link_add_header(struct link *link, const char *name, const char *value);
// Sets the Authorization header of the opening request. Call it right after connecting.
void link_set_authorization(struct link *link, const char *value);
// In on_open: a header of the server's response, or NULL.
const char *link_header(const struct link *link, const char *name);
// Once connected: the fingerprint of the server's key in a secure cluster, else "".
void link_server_key(const struct link *link, char ret_key[TLS_FINGERPRINT_SIZE]);
// Turns TLS off for this link. Call it right after connecting.
void link_speak_plainly(struct link *link);
// Has a server that names no protocol number (net/protocol.h) asked for its release at this
// address, before the link opens. Call it right after connecting. on_close reports a release that
// is too old or too new with -EPROTONOSUPPORT.
void link_check_release(struct link *link, const char *host, uint16_t port);
// For a link between the members of a group, right after connecting or accepting. It is read in
// every turn, however far the process is behind. A client asks for `path`, which is not copied.
void link_make_vital(struct link *link, const char *path, size_t frame_size_max);
// In on_open or later: has `on_stall` called once, if the peer's machine acknowledges nothing for
// some seconds. The link stays open.
void link_watch_stall(struct link *link, void (*on_stall)(void *ctx, struct link *link));
// In on_close: the HTTP status with which the link was refused, or 0.
int link_refusal(const struct link *link);
struct link *link_free(struct link *link);
// -EMSGSIZE: more than LINK_FRAME_SIZE_MAX; nothing was sent.
int link_send(struct link *link, uint32_t channel, const void *data, size_t size);
// The same for a payload of `head`, `shared` and `tail` in a row. `shared` is not copied. The link
// must have been opened.
int link_send_shared(struct link *link, uint32_t channel, const struct buf *head,
                     struct shared_bytes *shared, const void *tail, size_t tail_size);
size_t link_queued(const struct link *link);
const char *link_peer(const struct link *link);
// The connection's local IP address, from which an agent learns its own. It is "" on the server
// side, and until connected.
const char *link_local_ip(const struct link *link);
