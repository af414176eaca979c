// SPDX-License-Identifier: Apache-2.0

#include "net/http_own_key.h"

#include <time.h>

#include "base/check.h"
#include "base/mem.h"
#include "net/http_server.h"
#include "net/pki.h"
#include "net/tls_context.h"

// Wraps the key in a certificate, as TLS demands. Clients check only the key.
static int make_certificate(const char *key, char **ret_certificate, struct error *err)
{
    enum { LIFETIME_S = 24 * 3600 };
    struct pki_order order = {
        .kind = MEMBER_KIND_AGENT, .name = "pinned", .now = time(NULL), .lifetime_s = LIFETIME_S};
    struct pki_authority authority = {0};
    AUTO_FREE char *request = NULL;
    int r = pki_make_request(key, NULL, 0, &request, err);
    order.request = request;
    if (r == 0)
        r = pki_make_authority(order.now, &authority, err);
    if (r == 0)
        r = pki_issue(authority.certificate, authority.key, &order, ret_certificate, err);
    pki_authority_free(&authority);
    return r;
}

int http_server_use_own_key(struct http_server *server, struct buf *pin, struct error *err)
{
    CHECK(server->trust == NULL && server->listener_count == 0);
    AUTO_FREE char *key = NULL, *certificate = NULL;
    int r = pki_make_key(&key, err);
    if (r == 0)
        r = make_certificate(key, &certificate, err);
    const struct tls_trust_options options = {
        .checks_nothing = true, .certificate = certificate, .key = key};
    if (r == 0)
        r = tls_trust_new(&options, &server->trust, err);
    if (r == 0)
        tls_put_pin_of(server->trust->context, pin);
    return r;
}
