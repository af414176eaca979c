// SPDX-License-Identifier: Apache-2.0

#include "door/guard.h"

#include "base/host.h"
#include "base/text.h"
#include "net/address.h"
#include "net/errand_name.h"

// Whether the Host header is loopback. A page may point its own name at loopback (DNS rebinding).
static bool is_loopback(const char *host)
{
    struct address address;
    return address_parse(host, ADDRESS_PORT_MASTER, &address, NULL) == 0 &&
           host_is_loopback(address.host);
}

const char *guard_find_page(const struct http_request *r)
{
    // Sec-Fetch-Mode is no sign, since Node.js sends it too.
    static const char *const signs[] = {"Origin", "Referer", "Sec-Fetch-Site", "Sec-Fetch-Dest"};
    static const char *const no_browsers = "mesos-door serves no browsers. Use `mesos dashboard`";
    const char *host = http_get_header(r, "Host");
    if (host != NULL && !is_loopback(host))
        return "mesos-door serves only the names localhost, 127.0.0.1 and [::1]";
    for (size_t i = 0; i < ARRAY_COUNT(signs); i++)
        if (http_get_header(r, signs[i]) != NULL)
            return no_browsers;
    if (http_query(r, "jsonp") != NULL) // an old browser's script element shows no other sign
        return no_browsers;
    return NULL;
}

const char *guard_find_errand(const struct http_request *r)
{
    if (text_is_equal(http_get_header(r, "User-Agent"), ERRAND_USER_AGENT))
        return "The cluster sends this request for a task or an app";
    return NULL;
}
