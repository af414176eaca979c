// SPDX-License-Identifier: Apache-2.0

#include "net/http_origin.h"

#include <sys/socket.h>

#include "base/subnets.h"
#include "net/goodbye.h"
#include "net/http_server.h"
#include "net/socket_owner.h"
#include "net/tls_trust.h"
#include "net/transport_internal.h"

const struct http_server *http_origin_server(const struct http_request *r)
{
    return r->conn != NULL ? r->conn->server : NULL;
}

void *http_origin_tag(const struct http_request *r)
{
    return r->conn != NULL ? r->conn->tag : NULL;
}

bool http_origin_user(const struct http_request *r, uid_t *ret_uid)
{
    struct ucred peer;
    socklen_t size = sizeof(peer);
    uv_os_fd_t fd;
    if (r->conn == NULL || !r->conn->server->is_local ||
        uv_fileno((const uv_handle_t *)&r->conn->transport->tcp, &fd) != 0 ||
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0)
        return false;
    *ret_uid = peer.uid;
    return true;
}

bool http_origin_tcp_user(const struct http_request *r, uid_t *ret_uid)
{
    struct socket_owner owner;
    int fd;
    if (r->conn == NULL || uv_fileno((const uv_handle_t *)&r->conn->transport->tcp, &fd) != 0 ||
        socket_owner_of_peer(fd, &owner) < 0)
        return false;
    *ret_uid = owner.uid;
    return true;
}

uint16_t http_origin_port(const struct http_request *r)
{
    union socket_end peer;
    int size = sizeof(peer);
    if (r->conn == NULL || uv_tcp_getpeername(&r->conn->transport->tcp, &peer.any, &size) != 0)
        return 0;
    return ntohs(peer.v4.sin_port); // both families have it there
}

const struct tls_session *http_origin_tls(const struct http_request *r)
{
    return r->conn != NULL ? transport_tls_session(r->conn->transport) : NULL;
}

bool http_origin_has_ended(const struct http_request *r)
{
    return r->conn != NULL && r->conn->peer_ended;
}

bool http_origin_is_local(const struct http_request *r)
{
    return r->conn != NULL && (r->conn->server->is_local || transport_is_local(r->conn->transport));
}

void http_origin_ip(const struct http_request *r, char ret_ip[TRANSPORT_NAME_SIZE])
{
    ret_ip[0] = '\0';
    if (r->conn != NULL)
        transport_peer_ip(r->conn->transport, ret_ip);
}

bool http_origin_is_behind_nat(const struct http_request *r)
{
    char own[TRANSPORT_NAME_SIZE];
    http_local_ip(r, own);
    return ip_is_private(own);
}

bool http_origin_is_hairpin(const struct http_request *r)
{
    union socket_end own, peer;
    int own_size = sizeof(own), peer_size = sizeof(peer);
    if (r->conn == NULL || uv_tcp_getsockname(&r->conn->transport->tcp, &own.any, &own_size) != 0 ||
        uv_tcp_getpeername(&r->conn->transport->tcp, &peer.any, &peer_size) != 0)
        return false;
    in_port_t port = own.v4.sin_port; // both families have it there
    own.v4.sin_port = peer.v4.sin_port;
    peer.v4.sin_port = port;
    return socket_owner_is_client(&own, &peer);
}

void http_server_close_peers(struct http_server *server,
                             bool (*choose)(void *ctx, const struct tls_peer *peer), void *ctx)
{
    LIST_FOREACH (&server->conns, struct conn, all, conn) {
        const struct tls_peer *peer = conn->transport != NULL
                                          ? tls_session_peer(transport_tls_session(conn->transport))
                                          : NULL;
        if (peer != NULL && choose(ctx, peer))
            conn_cut(conn);
    }
}

bool http_stream_was_cut(const struct http_stream *s)
{
    return s->was_cut;
}

bool http_stream_lacks_goodbye(const struct http_stream *s)
{
    const struct http_request *r = CONTAINER_OF(s, struct http_request, stream);
    return !s->has_later_input && http_get_header(r, GOODBYE_HEADER) != NULL;
}
