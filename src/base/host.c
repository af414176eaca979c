// SPDX-License-Identifier: Apache-2.0

#include "base/host.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/text.h"

bool host_is_loopback(const char *host)
{
    static const unsigned char own_v6[16] = {[15] = 1};
    static const unsigned char mapped_v4[13] = {[10] = 0xff, [11] = 0xff, [12] = IN_LOOPBACKNET};
    unsigned char ip[16];
    if (inet_pton(AF_INET, host, ip) == 1)
        return ip[0] == IN_LOOPBACKNET;
    if (inet_pton(AF_INET6, host, ip) != 1)
        return text_is_equal_nocase(host, "localhost");
    return memcmp(ip, own_v6, sizeof(own_v6)) == 0 || memcmp(ip, mapped_v4, sizeof(mapped_v4)) == 0;
}
