// SPDX-License-Identifier: Apache-2.0

#include "api/understood.h"

#include <string.h>

#include "api/router.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"

#define HARMLESS "jsonp _" // browsers' scripts add these to any request

// `text` is "a=1&b=2". With `repeats_form`, its values must be those of the body.
static bool check_fields(struct http_request *r, char *text, const char *names, bool repeats_form)
{
    enum { FIELDS_MAX = 20 };
    size_t count = 0;
    for (char *one; (one = strsep(&text, "&")) != NULL;) {
        AUTO_FREE char *name = NULL;
        if (one[0] == '\0')
            continue;
        size_t size = strcspn(one, "=");
        bool is_decoded = text_percent_decode(one, size, true, &name) == 0;
        const char *why = NULL;
        if (++count > FIELDS_MAX)
            why = "is one too many";
        else if (is_decoded && words_have(HARMLESS, name))
            continue;
        else if (!is_decoded || !words_have(names, name))
            why = arena_printf(http_arena(r), "is not for this request, which takes%s%s",
                               names[0] != '\0' ? ": " : " none", names);
        else if (repeats_form && !text_is_equal(http_query(r, name), http_form(r, name)))
            why = "belongs into the body, and differs from it";
        if (why == NULL)
            continue;
        http_respond_text(r, 400, "The parameter '%.*s' %s. Nothing was changed",
                          size < 100 ? (int)size : 100, one, why);
        return false;
    }
    return true;
}

static bool check_query(struct http_request *r, const char *names, bool repeats_form)
{
    const char *mark = strchr(http_raw_target(r), '?');
    return mark == NULL ||
           check_fields(r, arena_strndup(http_arena(r), mark + 1, strcspn(mark + 1, "#")), names,
                        repeats_form);
}

static bool check_path(struct http_request *r)
{
    const struct entry *entry = http_memo(r)->route;
    const char *path = http_path(r), *route = entry->route->path;
    const char *rest = strstr(path, route);
    CHECK(rest != NULL);
    rest += strlen(route);
    rest += text_starts_with(rest, ".json") ? strlen(".json") : 0;
    if (rest[strspn(rest, "/")] == '\0')
        return true;
    http_respond_text(r, 400, "The path must end with '%s', without '%.100s'. Nothing was changed",
                      route, rest);
    return false;
}

bool api_require_known_query(struct http_request *r, const char *names)
{
    return check_query(r, names, false);
}

bool api_require_understood(struct http_request *r, const char *names)
{
    return check_path(r) && check_query(r, names, false);
}

bool api_require_understood_form(struct http_request *r, const char *names)
{
    size_t size;
    const char *body = http_body(r, &size);
    char *form = text_trim(arena_strndup(http_arena(r), body, size));
    form += text_starts_with(form, "\xef\xbb\xbf") ? 3 : 0; // as http_form allows
    return check_path(r) && check_query(r, names, true) && check_fields(r, form, names, false);
}
