// SPDX-License-Identifier: Apache-2.0

#include "net/browser_request.h"

#include <string.h>

#include "base/text.h"

// A sibling host can set a cookie whose name or value contains `name`, so only a whole name counts.
const char *browser_find_cookie(struct arena *arena, const char *header, const char *name)
{
    for (const char *at = header; at != NULL; at = strchr(at, ';')) {
        at += strspn(at, "; ");
        if (!text_starts_with(at, name))
            continue;
        at += strlen(name);
        return arena_strndup(arena, at, strcspn(at, ";"));
    }
    return NULL;
}

const char *browser_find_foreign_cause(const struct http_request *r)
{
    const char *site = http_get_header(r, "Sec-Fetch-Site");
    if (site == NULL)
        return "This port serves only browsers that say which page asks (Sec-Fetch-Site)";
    if (strcmp(site, "same-origin") == 0 || strcmp(site, "none") == 0)
        return NULL;
    return "A page of another site may neither read nor change anything here";
}
