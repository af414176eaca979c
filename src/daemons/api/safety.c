// SPDX-License-Identifier: Apache-2.0

#include "api/safety.h"

#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/text.h"

void api_warn_open(const char *ip, uint16_t port)
{
    if (text_starts_with(ip, "127.") || strcmp(ip, "::1") == 0)
        return;
    bool is_any = strcmp(ip, "0.0.0.0") == 0 || strcmp(ip, "::") == 0;
    log_warning("Nobody is asked for a password: whoever reaches port %u of %s%s can run programs "
                "in this cluster%s. Demand one, or let only its machines and operators get there, "
                "by --ip or a firewall (docs/security.md)",
                (unsigned)port, is_any ? "any address of this machine" : "", is_any ? "" : ip,
                geteuid() == 0 ? ", as root too" : "");
}
