// SPDX-License-Identifier: Apache-2.0

#include "libprocess/message.h"

#include <string.h>

#include "wire/wire.h"

// These are exactly the headers of libprocess. Some drivers insist on each of them.
void libprocess_put(const struct libprocess_route *route, const ProtobufCMessage *message,
                    struct buf *out)
{
    const void *body;
    size_t size = wire_pack(message, &body);
    const struct libprocess_address *to = &route->to;
    buf_printf(out,
               "POST /%s/%s HTTP/1.1\r\n"
               "User-Agent: libprocess/%s\r\n"
               "Libprocess-From: %s\r\n"
               "Connection: Keep-Alive\r\n"
               "Host: %s\r\n"
               "Content-Length: %zu\r\n\r\n",
               to->name, message->descriptor->name, route->from.text, route->from.text,
               strchr(to->text, '@') + 1, size);
    buf_append(out, body, size);
}

const char *libprocess_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : "";
}
