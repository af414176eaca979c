// SPDX-License-Identifier: Apache-2.0

#include "api/understood.h"

#include <string.h>

#include "api/router.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "wire/parameters.h"

#define HARMLESS "jsonp _" // browsers' scripts add these to any request

// Returns true after it has added a warning. `text` is as the client has sent it.
static bool ignore(struct http_request *r, const char *kind, const char *text, const char *names)
{
    AUTO_FREE char *decoded = NULL;
    if (text_percent_decode(text, strlen(text), true, &decoded) != 0 ||
        parameter_resembles(decoded, names))
        return false;
    AUTO_BUF struct buf shown = BUF_INIT;
    decoded[strcspn(decoded, "=")] = '\0';
    text_percent_encode(&shown, decoded);
    http_add_answer_header(r, "Warning",
                           arena_printf(http_arena(r), "299 - \"Unknown %s '%.60s' was ignored\"",
                                        kind, shown.size > 0 ? shown.data : ""));
    return true;
}

// `text` is "a=1&b=2". With `repeats_form`, its values must be those of the body.
static bool check_fields(struct http_request *r, char *text, const char *names, bool repeats_form,
                         bool is_strict)
{
    enum { FIELDS_MAX = 20 };
    size_t count = 0;
    for (char *one; (one = strsep(&text, "&")) != NULL;) {
        AUTO_FREE char *name = NULL;
        if (one[0] == '\0')
            continue;
        size_t size = strcspn(one, "=");
        bool is_decoded = text_percent_decode(one, size, true, &name) == 0;
        bool is_known = is_decoded && words_have(names, name);
        const char *why = NULL;
        if (++count > FIELDS_MAX)
            why = "is one too many";
        else if (is_decoded && words_have(HARMLESS, name))
            continue;
        else if (!is_known && (is_strict || !ignore(r, "parameter", one, names)))
            why = arena_printf(http_arena(r), "is not for this request, which takes%s%s",
                               names[0] != '\0' ? ": " : " none", names);
        else if (is_known && repeats_form &&
                 !text_is_equal(http_query(r, name), http_form(r, name)))
            why = "belongs into the body, and differs from it";
        if (why == NULL)
            continue;
        http_respond_text(r, 400, "The parameter '%.*s' %s. Nothing was changed",
                          size < 100 ? (int)size : 100, one, why);
        return false;
    }
    return true;
}

static bool check_query(struct http_request *r, const char *names, bool repeats_form,
                        bool is_strict)
{
    const char *mark = strchr(http_raw_target(r), '?');
    return mark == NULL ||
           check_fields(r, arena_strndup(http_arena(r), mark + 1, strcspn(mark + 1, "#")), names,
                        repeats_form, is_strict);
}

static bool check_path(struct http_request *r, bool is_strict)
{
    const struct entry *entry = http_memo(r)->route;
    const char *path = http_path(r), *route = entry->route->path;
    const char *rest = strstr(path, route);
    CHECK(rest != NULL);
    rest += strlen(route);
    rest += text_starts_with(rest, ".json") ? strlen(".json") : 0;
    const char *extra = rest + strspn(rest, "/");
    if (extra[0] == '\0' || (!is_strict && ignore(r, "path", extra, "")))
        return true;
    http_respond_text(r, 400, "The path must end with '%s', without '%.100s'. Nothing was changed",
                      route, rest);
    return false;
}

bool api_require_known_query(struct http_request *r, const char *names)
{
    return check_query(r, names, false, true);
}

bool api_require_understood(struct http_request *r, const char *names)
{
    return check_path(r, true) && check_query(r, names, false, true);
}

bool api_require_exact_path(struct http_request *r)
{
    return check_path(r, true);
}

bool api_require_no_typo(struct http_request *r, const char *names)
{
    return check_path(r, false) && check_query(r, names, false, false);
}

static bool check_form(struct http_request *r, const char *names, bool is_strict)
{
    size_t size;
    const char *body = http_body(r, &size);
    char *form = text_trim(arena_strndup(http_arena(r), body, size));
    form += text_starts_with(form, "\xef\xbb\xbf") ? 3 : 0; // as http_form allows
    return check_path(r, is_strict) && check_query(r, names, true, is_strict) &&
           check_fields(r, form, names, false, is_strict);
}

bool api_require_understood_form(struct http_request *r, const char *names)
{
    return check_form(r, names, true);
}

bool api_require_no_typo_in_form(struct http_request *r, const char *names)
{
    return check_form(r, names, false);
}
