// SPDX-License-Identifier: Apache-2.0

#include "wire/json_repeats.h"

#include <errno.h>
#include <string.h>

#include "base/map.h"
#include "base/text.h"
#include "base/utf8.h"
#include "base/words.h"
#include "wire/json_scan.h"
#include "wire/wire.h"

enum { KEY_SHOWN_MAX = 80 };

struct check {
    struct json_scan scan;
    struct arena *arena;
    struct error *err;
};

// A member of an object, as it is written.
struct member {
    struct json_slice key, value;
};

static size_t find_line(const struct check *c, const struct member *member)
{
    size_t line = 1;
    for (const char *at = c->scan.start; at < member->key.data; at++)
        line += *at == '\n';
    return line;
}

// Adds the member to `seen`, or compares it with the earlier member of its name.
static int add_member(struct check *c, struct map *seen, const struct member *member)
{
    char *name = arena_zalloc(c->arena, member->key.size + 1);
    json_unescape(&member->key, name);
    const struct member *first = map_get(seen, name);
    if (first == NULL) {
        map_add_borrowed(seen, name, arena_dup(c->arena, member, sizeof(*member)));
        return 0;
    }
    if (words_have("// # _comment", name) ||
        (first->value.size == member->value.size &&
         memcmp(first->value.data, member->value.data, first->value.size) == 0))
        return 0;
    AUTO_BUF struct buf shown = BUF_INIT;
    buf_putc(&shown, '\'');
    text_put_visible(&shown, name);
    size_t size = utf8_whole_size(shown.data, strnlen(shown.data, KEY_SHOWN_MAX));
    return error_set(c->err, -EINVAL, "line %zu: %.*s' is given in line %zu already",
                     find_line(c, member), (int)size, shown.data, find_line(c, first));
}

static int check_value(struct check *c, unsigned depth);

static int check_member(struct check *c, struct map *seen, unsigned depth)
{
    struct member member;
    int r = json_scan_key(&c->scan, &member.key);
    if (r < 0)
        return r;
    json_scan_peek(&c->scan);
    member.value.data = c->scan.at;
    r = check_value(c, depth);
    member.value.size = (size_t)(c->scan.at - member.value.data);
    return r < 0 ? r : add_member(c, seen, &member);
}

static int check_value(struct check *c, unsigned depth)
{
    char open = json_scan_peek(&c->scan), close = open == '{' ? '}' : ']';
    if (open != '{' && open != '[')
        return json_scan_skip(&c->scan, 1);
    if (depth == WIRE_DEPTH_MAX)
        return -EBADMSG;
    struct map seen = MAP_INIT;
    int r = 0;
    do {
        c->scan.at++; // the opening bracket, or a comma
        if (json_scan_peek(&c->scan) != close)
            r = open == '{' ? check_member(c, &seen, depth + 1) : check_value(c, depth + 1);
    } while (r == 0 && json_scan_peek(&c->scan) == ',');
    map_free(&seen);
    return r < 0 ? r : json_scan_char(&c->scan, close);
}

int json_check_repeats(const char *text, size_t size, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct check c = {.arena = arena, .err = err};
    json_scan_init(&c.scan, text, size);
    return check_value(&c, 0) == -EINVAL ? -EINVAL : 0;
}
