// SPDX-License-Identifier: Apache-2.0
//
// Rewrites Compose's short forms, such as "8080:80", as the long forms that a file could have in
// their place. Anything else passes unchanged, and normalize.c checks it.

#include <arpa/inet.h>
#include <stdlib.h>

#include "compose/keys.h"

// Adds the long forms of a text to the list.
typedef void item_fn(struct compose *c, const struct json_tree *item, struct json_tree *list);

static struct json_tree *expand_items(struct compose *c, struct json_tree *value, item_fn *expand)
{
    if (value->type != JSON_TREE_ARRAY)
        return value;
    struct json_tree *list = compose_new(c, value, JSON_TREE_ARRAY, NULL);
    for (struct json_tree *item;
         list->count <= ENTRIES_MAX && (item = compose_shift(value)) != NULL;)
        if (item->type == JSON_TREE_TEXT)
            expand(c, item, list);
        else
            json_tree_add(list, item);
    return list;
}

static struct json_tree *object_with(struct compose *c, const struct json_tree *at, const char *key,
                                     const char *text)
{
    struct json_tree *object = compose_new(c, at, JSON_TREE_OBJECT, NULL);
    compose_set_text(c, object, key, text);
    return object;
}

// ---- a text in place of a list or an object ----

struct json_tree *compose_expand_list(struct compose *c, struct json_tree *value)
{
    if (value->type == JSON_TREE_ARRAY)
        return value;
    struct json_tree *list = compose_new(c, value, JSON_TREE_ARRAY, NULL);
    if (!text_is_equal(value->text, ""))
        json_tree_add(list, compose_copy(c, value));
    return list;
}

struct json_tree *compose_expand_build(struct compose *c, struct json_tree *value)
{
    return value->text != NULL ? object_with(c, value, "context", value->text) : value;
}

struct json_tree *compose_expand_extends(struct compose *c, struct json_tree *value)
{
    return value->text != NULL ? object_with(c, value, "service", value->text) : value;
}

struct json_tree *compose_expand_count(struct compose *c, struct json_tree *value)
{
    return text_is_equal(value->text, "all") ? compose_new(c, value, JSON_TREE_TEXT, "-1") : value;
}

struct json_tree *compose_expand_gpus(struct compose *c, struct json_tree *value)
{
    return value->text != NULL ? compose_expand_list(c, object_with(c, value, "count", value->text))
                               : value;
}

struct json_tree *compose_expand_test(struct compose *c, struct json_tree *value)
{
    if (value->text == NULL)
        return value;
    struct json_tree *list = compose_new(c, value, JSON_TREE_ARRAY, NULL);
    compose_add_text(c, list, "CMD-SHELL");
    compose_add_text(c, list, value->text);
    return list;
}

static void add_path(struct compose *c, const struct json_tree *item, struct json_tree *list)
{
    json_tree_add(list, object_with(c, item, "path", item->text));
}

struct json_tree *compose_expand_paths(struct compose *c, struct json_tree *value)
{
    return expand_items(c, compose_expand_list(c, value), add_path);
}

static void add_grant(struct compose *c, const struct json_tree *item, struct json_tree *list)
{
    json_tree_add(list, object_with(c, item, "source", item->text));
}

struct json_tree *compose_expand_grants(struct compose *c, struct json_tree *value)
{
    return expand_items(c, value, add_grant);
}

// HOST[:PORT][/PATH]
static void add_route(struct compose *c, const struct json_tree *item, struct json_tree *list)
{
    const char *path = item->text + strcspn(item->text, "/");
    char *port = arena_strndup(c->arena, item->text, (size_t)(path - item->text));
    struct json_tree *route = object_with(c, item, "host", strsep(&port, ":"));
    if (strstr(item->text, "://") != NULL)
        MISTAKE(c, item, "x-ingress takes a host name, without http:// or https://");
    if (port != NULL)
        compose_set_text(c, route, "port", port);
    compose_set_text(c, route, "path", path);
    json_tree_add(list, route);
}

struct json_tree *compose_expand_routes(struct compose *c, struct json_tree *value)
{
    return expand_items(c, compose_expand_list(c, value), add_route);
}

static void add_device(struct compose *c, const struct json_tree *item, struct json_tree *list)
{
    char *rest = arena_strdup(c->arena, item->text);
    const char *source = strsep(&rest, ":"), *target = strsep(&rest, ":");
    struct json_tree *device = object_with(c, item, "source", source);
    compose_set_text(c, device, "target", target != NULL ? target : source);
    compose_set_text(c, device, "permissions", rest != NULL ? rest : "rwm");
    json_tree_add(list, device);
}

struct json_tree *compose_expand_devices(struct compose *c, struct json_tree *value)
{
    return expand_items(c, value, add_device);
}

// ---- a list in place of a map, and the reverse ----

struct json_tree *compose_expand_pairs(struct compose *c, struct json_tree *value)
{
    if (value->type != JSON_TREE_ARRAY)
        return value;
    struct json_tree *map = compose_new(c, value, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (value, item) {
        char *rest = arena_strdup(c->arena, item->text);
        const char *name = strsep(&rest, "=");
        if (name == NULL)
            MISTAKE(
                c, item,
                "an item of '%s' must be a text. Remove the dashes, or quote a text that has ': '",
                value->key);
        else if (text_is_equal(value->key, "environment") &&
                 (text_ends_with(name, " ") || text_ends_with(name, "\t")))
            MISTAKE(c, item, "the name '%.100s' ends with a space. Write NAME=value", name);
        else if (map->count <= ENTRIES_MAX && item->text[0] != '\0')
            compose_set(map, name,
                        compose_new(c, item, rest != NULL ? JSON_TREE_TEXT : JSON_TREE_NULL, rest));
    }
    return map;
}

struct json_tree *compose_expand_dependencies(struct compose *c, struct json_tree *value)
{
    struct json_tree *map = compose_expand_pairs(c, value);
    JSON_TREE_FOREACH (map, one)
        if (one->type == JSON_TREE_NULL) {
            one->type = JSON_TREE_OBJECT;
            compose_set_text(c, one, "condition", "service_started");
        }
    return map;
}

static char *strip_brackets(char *address)
{
    if (address[0] != '[' || !text_ends_with(address, "]"))
        return address;
    address[strlen(address) - 1] = '\0';
    return address + 1;
}

static void add_host(struct compose *c, const struct json_tree *item, struct json_tree *list)
{
    char *address = arena_strdup(c->arena, item->text);
    const char *name = strsep(&address, strchr(item->text, '=') != NULL ? "=" : ":");
    if (address == NULL)
        MISTAKE(c, item, "an item of 'extra_hosts' must be NAME=ADDRESS");
    else
        json_tree_add(list,
                      compose_new(c, item, JSON_TREE_TEXT,
                                  arena_printf(c->arena, "%s=%s", name, strip_brackets(address))));
}

struct json_tree *compose_expand_hosts(struct compose *c, struct json_tree *value)
{
    if (value->type != JSON_TREE_OBJECT)
        return expand_items(c, value, add_host);
    struct json_tree *list = compose_new(c, value, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (value, host)
        JSON_TREE_FOREACH (compose_expand_list(c, host), address)
            compose_add_text(c, list,
                             address->text != NULL
                                 ? arena_printf(c->arena, "%.255s=%s", host->key, address->text)
                                 : "");
    return expand_items(c, list, add_host);
}

// ---- commands ----

#define SPACES " \t\r\n"
#define OPERATORS ";&|<>"

// Reads a word with its quotes and backslashes. `...` and $(...) stay in one word, as they are.
// Returns the text behind the word, or NULL if a quote is not closed.
static const char *take_word(const char *at, struct buf *word)
{
    char quote = '\0', closer = '\0';
    for (; *at != '\0'; at++) {
        if (*at == '\\' && quote != '\'' && at[1] != '\0') {
            at++;
            buf_append(word, *at == 'n' ? "\n" : *at == 't' ? "\t" : at, 1);
        } else if (*at == quote) {
            quote = '\0';
        } else if (quote != '\0' || closer != '\0') {
            buf_putc(word, *at);
            if (*at == closer)
                closer = '\0';
        } else if (*at == '"' || *at == '\'') {
            quote = *at;
        } else if (strchr(SPACES OPERATORS, *at) != NULL) {
            break;
        } else {
            buf_putc(word, *at);
            if (*at == '`' || text_starts_with(at, "$("))
                closer = *at == '`' ? '`' : ')';
        }
    }
    return quote == '\0' && closer == '\0' ? at : NULL;
}

struct json_tree *compose_expand_command(struct compose *c, struct json_tree *value)
{
    if (value->text == NULL)
        return value;
    struct json_tree *list = compose_new(c, value, JSON_TREE_ARRAY, NULL);
    const char *at = value->text + strspn(value->text, SPACES);
    for (; strchr(OPERATORS, *at) == NULL && list->count <= ENTRIES_MAX; at += strspn(at, SPACES)) {
        AUTO_BUF struct buf word = BUF_INIT;
        at = take_word(at, &word);
        if (at == NULL) {
            MISTAKE(c, value, "'%s' lacks a closing quote", value->key);
            return list;
        }
        const char *text = word.size > 0 ? arena_strdup(c->arena, word.data) : "";
        if (*at != '>' || strspn(text, DIGITS) == 0) // not the 2 of 2>file
            compose_add_text(c, list, text);
    }
    if (strspn(at, OPERATORS) > 0)
        WARN(c, value,
             "'%s' ends before its '%c', as in Docker, because no shell reads it. Write: sh -c "
             "'...'",
             value->key, *at);
    return list;
}

// ---- ports ----

struct port_range {
    long first, last;
};

static bool parse_range(const char *text, struct port_range *ret_range)
{
    char *end;
    long first = strtol(text, &end, 10), last = *end == '-' ? strtol(end + 1, &end, 10) : first;
    *ret_range = (struct port_range){first, last};
    return strspn(text, DIGITS) > 0 && *end == '\0' && first <= last && last <= UINT16_MAX;
}

// Removes the last field from a text with colons, and returns that field.
static const char *cut_last_field(struct arena *arena, char *text)
{
    char *colon = strrchr(text, ':');
    const char *field = arena_strdup(arena, colon != NULL ? colon + 1 : text);
    *(colon != NULL ? colon : text) = '\0';
    return field;
}

// [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL], in which the ports may be ranges.
static void add_ports(struct compose *c, const struct json_tree *item, struct json_tree *list)
{
    char *protocol = text_lower(arena_strdup(c->arena, item->text)), *rest = strsep(&protocol, "/");
    const char *target = cut_last_field(c->arena, rest),
               *published = cut_last_field(c->arena, rest);
    const char *address = strip_brackets(rest);
    struct port_range inner, outer = {0};
    struct in6_addr binary;
    if (!parse_range(target, &inner) || (*published != '\0' && !parse_range(published, &outer)) ||
        (*address != '\0' &&
         inet_pton(strchr(address, ':') != NULL ? AF_INET6 : AF_INET, address, &binary) != 1)) {
        MISTAKE(c, item, "'%.100s' is no port. Write it as 8080:80 or 53:53/udp", item->text);
        return;
    }
    long span = inner.last - inner.first;
    bool is_paired = *published != '\0' && outer.last - outer.first == span;
    if (span > 0 && *published != '\0' && !is_paired)
        MISTAKE(c, item, "the two ranges of ports must have the same length");
    for (long i = 0; i <= span && i <= ENTRIES_MAX; i++) {
        struct json_tree *port =
            object_with(c, item, "target", arena_printf(c->arena, "%ld", inner.first + i));
        compose_set_text(c, port, "published",
                         is_paired ? arena_printf(c->arena, "%ld", outer.first + i) : published);
        compose_set_text(c, port, "host_ip", address);
        compose_set_text(c, port, "protocol", protocol != NULL ? protocol : "");
        json_tree_add(list, port);
    }
}

struct json_tree *compose_expand_ports(struct compose *c, struct json_tree *value)
{
    return expand_items(c, value, add_ports);
}

// ---- volumes ----

static void set_mount_option(struct compose *c, struct json_tree *mount, const char *option)
{
    if (strcmp(option, "ro") == 0)
        compose_set_text(c, mount, "read_only", "true");
    else if (strcmp(option, "nocopy") == 0)
        compose_set_text(c, compose_member(c, mount, "volume", JSON_TREE_OBJECT), "nocopy", "true");
    else if (words_have("z Z", option))
        compose_set_text(c, compose_member(c, mount, "bind", JSON_TREE_OBJECT), "selinux", option);
    else if (words_have("private rprivate shared rshared slave rslave", option))
        compose_set_text(c, compose_member(c, mount, "bind", JSON_TREE_OBJECT), "propagation",
                         option);
    else if (!words_have("rw cached delegated consistent", option))
        WARN(c, mount, "the unknown option '%.100s' has no effect, as in Docker", option);
}

// [SOURCE:]TARGET[:OPTIONS]
static void add_mount(struct compose *c, const struct json_tree *item, struct json_tree *list)
{
    char *rest = arena_strdup(c->arena, item->text);
    const char *source = strchr(rest, ':') != NULL ? strsep(&rest, ":") : NULL;
    const char *target = strsep(&rest, ":");
    if (text_is_equal(source, "") || text_is_equal(target, "") ||
        (rest != NULL && strpbrk(rest, ":/") != NULL)) {
        MISTAKE(c, item, "'%.200s' is no mount. Write it as data:/var/lib/data or ./site:/srv:ro",
                item->text);
        return;
    }
    bool is_path = source != NULL && strchr("./~", source[0]) != NULL;
    struct json_tree *mount = object_with(c, item, "type", is_path ? "bind" : "volume");
    if (source != NULL)
        compose_set_text(c, mount, "source", source);
    compose_set_text(c, mount, "target", target);
    while (rest != NULL)
        set_mount_option(c, mount, strsep(&rest, ","));
    json_tree_add(list, mount);
}

// A volume is named after the result, so two directories must never get the same.
static char *spell_path(struct compose *c, const char *path, const char *given)
{
    if (given[0] == '~')
        return arena_strndup(c->arena, given, strlen(given) - text_ends_with(given, "/"));
    const char *up = "", *rest;
    while ((rest = compose_path_within(path, compose_clean_path(c->arena, c->directory, up))) ==
           NULL)
        up = arena_printf(c->arena, "../%s", up);
    return arena_printf(c->arena, "%s%s", up[0] != '\0' ? up : "./", rest);
}

struct json_tree *compose_expand_volumes(struct compose *c, struct json_tree *value)
{
    struct json_tree *list = expand_items(c, value, add_mount);
    JSON_TREE_FOREACH (list, mount) {
        const char *source = json_tree_text(mount, "source"),
                   *target = json_tree_text(mount, "target");
        if (strcmp(json_tree_text(mount, "type"), "bind") == 0 && strchr("/", *source) == NULL) {
            const char *path = compose_local_path(c, source);
            map_put(&c->spellings, path, spell_path(c, path, source));
            compose_set_text(c, mount, "source", path);
        }
        if (*target == '/')
            compose_set_text(c, mount, "target", compose_clean_path(c->arena, "/", target));
    }
    return list;
}
