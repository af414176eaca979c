// SPDX-License-Identifier: Apache-2.0
//
// A configuration is passed on as it came, but for a few members: so objects are kept as names and
// the text of their values.

#include "container/network/cni_config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/json.h"
#include "wire/wire.h"

#define MESOS_KEY "org.apache.mesos"

// Of what stands for Mesos' port mapper: `prevResult` is told since 0.3.
#define PORTMAP_VERSION "0.4.0"

// In what is kept of a network: where its plugins were.
#define PATH_KEY "org.apache.mesos.path"

enum { VERSION_MAX = CNI_VERSION(1, 1) }; // the newest that is spoken here

// What an object may have. What is kept has some more: it must be read again in any case.
struct room {
    size_t members;
    int depth; // of a value
};
static const struct room room_for_users = {256, 32}, room_for_kept = {264, 36};
enum { MEMBERS_MAX = 272 };

// ---- objects ----

// Writes the value that begins with `token`.
static int copy_value(struct json_reader *reader, enum json_token token, int depth_max,
                      struct json_writer *w, struct error *err)
{
    for (int depth = 0;; token = json_next(reader)) {
        if (depth > depth_max)
            return error_set(err, -EINVAL, "It has more than %d objects in each other", depth_max);
        size_t size = 0;
        const char *text = token == JSON_KEY || token == JSON_STRING || token == JSON_NUMBER
                               ? json_text(reader, &size)
                               : NULL;
        if (token == JSON_OBJECT_OPEN) {
            json_object_open(w);
            depth++;
        } else if (token == JSON_ARRAY_OPEN) {
            json_array_open(w);
            depth++;
        } else if (token == JSON_OBJECT_CLOSE) {
            json_object_close(w);
            depth--;
        } else if (token == JSON_ARRAY_CLOSE) {
            json_array_close(w);
            depth--;
        } else if (token == JSON_KEY) {
            json_key(w, text);
            continue;
        } else if (token == JSON_STRING) {
            json_string_n(w, text, size);
        } else if (token == JSON_NUMBER) {
            json_raw(w, text, size);
        } else if (token == JSON_TRUE || token == JSON_FALSE) {
            json_bool(w, token == JSON_TRUE);
        } else if (token == JSON_NULL) {
            json_null(w);
        } else {
            return json_reader_error(reader, err);
        }
        if (depth == 0)
            return 0;
    }
}

static const char *find(const struct cni_object *object, const char *name)
{
    for (size_t i = 0; i < object->count; i++)
        if (strcmp(object->members[i].name, name) == 0)
            return object->members[i].value;
    return NULL;
}

// Of a name that comes twice the last value counts.
static void set(struct cni_object *object, const char *name, const char *value)
{
    size_t i = 0;
    while (i < object->count && !text_is_equal(object->members[i].name, name))
        i++;
    object->members[i] = (struct cni_member){name, value};
    object->count += i == object->count;
}

static void drop(struct cni_object *object, const char *name)
{
    size_t kept = 0;
    for (size_t i = 0; i < object->count; i++)
        if (strcmp(object->members[i].name, name) != 0)
            object->members[kept++] = object->members[i];
    object->count = kept;
}

// `what` is for an error. There is room for a few more members.
static int read_object(const char *text, size_t size, const char *what, const struct room *room,
                       struct arena *arena, struct cni_object *ret_object, struct error *err)
{
    struct json_reader *reader = json_reader_new(arena, text, size);
    enum json_token token = json_next(reader);
    if (token != JSON_OBJECT_OPEN) {
        return token == JSON_ERROR ? json_reader_error(reader, err)
                                   : error_set(err, -EINVAL, "%s is not a JSON object", what);
    }
    struct cni_object object = {.members =
                                    arena_calloc(arena, MEMBERS_MAX, sizeof(*object.members))};
    AUTO_BUF struct buf value = BUF_INIT;
    while ((token = json_next(reader)) == JSON_KEY) {
        const char *name = arena_strdup(arena, json_text(reader, NULL));
        struct json_writer w;
        buf_clear(&value);
        json_begin(&w, &value);
        int r = copy_value(reader, json_next(reader), room->depth, &w, err);
        if (r < 0)
            return r;
        if (object.count == room->members)
            return error_set(err, -E2BIG, "%s has more than %zu members", what, room->members);
        set(&object, name, arena_strdup(arena, value.data));
    }
    if (token != JSON_OBJECT_CLOSE || json_next(reader) != JSON_END)
        return json_reader_error(reader, err);
    *ret_object = object;
    return 0;
}

static void put_members(const struct cni_object *object, struct json_writer *w)
{
    for (size_t i = 0; i < object->count; i++) {
        json_key(w, object->members[i].name);
        json_raw(w, object->members[i].value, strlen(object->members[i].value));
    }
}

static const char *object_text(const struct cni_object *object, struct arena *arena)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    put_members(object, &w);
    json_object_close(&w);
    return arena_strdup(arena, text.data);
}

static const char *quote(const char *text, struct arena *arena)
{
    AUTO_BUF struct buf quoted = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &quoted);
    json_string(&w, text);
    return arena_strdup(arena, quoted.data);
}

// A member that is text; NULL when it is not there, or is something else.
static const char *find_text(const struct cni_object *object, const char *name, struct arena *arena)
{
    const char *value = find(object, name);
    if (value == NULL || value[0] != '"')
        return NULL;
    struct json_reader *reader = json_reader_new(arena, value, strlen(value));
    return json_next(reader) == JSON_STRING ? arena_strdup(arena, json_text(reader, NULL)) : NULL;
}

// Calls for each item of an array, as JSON.
static int read_array(const char *text, const char *name, struct arena *arena,
                      int (*take)(void *ctx, const char *item, struct error *err), void *ctx,
                      struct error *err)
{
    struct json_reader *reader = json_reader_new(arena, text, strlen(text));
    enum json_token token = json_next(reader);
    if (token != JSON_ARRAY_OPEN)
        return error_set(err, -EINVAL, "'%s' is not a list", name);
    AUTO_BUF struct buf item = BUF_INIT;
    while ((token = json_next(reader)) != JSON_ARRAY_CLOSE) {
        struct json_writer w;
        buf_clear(&item);
        json_begin(&w, &item);
        int r = copy_value(reader, token, room_for_kept.depth, &w, err);
        if (r == 0)
            r = take(ctx, arena_strdup(arena, item.data), err);
        if (r < 0)
            return r;
    }
    return 0;
}

// ---- versions ----

int cni_version_number(const char *version)
{
    int major, minor, patch;
    char rest;
    if (version == NULL)
        return CNI_VERSION(0, 1);
    int count = sscanf(version, "%5d.%3d.%5d%c", &major, &minor, &patch, &rest);
    return count == 3 && major >= 0 && minor >= 0 ? CNI_VERSION(major, minor) : 0;
}

struct versions {
    struct arena *arena;
    const char *best;
};

static int take_version(void *ctx, const char *item, struct error *err)
{
    (void)err;
    struct versions *v = ctx;
    struct json_reader *reader = json_reader_new(v->arena, item, strlen(item));
    if (json_next(reader) != JSON_STRING)
        return 0;
    const char *version = arena_strdup(v->arena, json_text(reader, NULL));
    int number = cni_version_number(version), best = cni_version_number(v->best);
    if (number <= VERSION_MAX && (number > best || best > VERSION_MAX))
        v->best = version;
    return 0;
}

// The newest of those that a configuration offers ("cniVersions", since 1.1).
static int choose_version(const struct cni_object *object, struct arena *arena,
                          const char **ret_version, struct error *err)
{
    struct versions v = {arena, find_text(object, "cniVersion", arena)};
    const char *list = find(object, "cniVersions");
    int r = list != NULL ? read_array(list, "cniVersions", arena, take_version, &v, err) : 0;
    if (r == 0)
        *ret_version = v.best;
    return r;
}

// ---- plugins ----

struct reading {
    struct arena *arena;
    struct cni_network *network;
    const char *version; // of the whole list; NULL: each plugin says its own
};

static int add_plugin(struct reading *reading, const struct cni_object *object, const char *version,
                      struct error *err)
{
    struct cni_network *network = reading->network;
    const char *type = find_text(object, "type", reading->arena);
    if (type == NULL || type[0] == '\0')
        return error_set(err, -EINVAL, "A plugin has no 'type'");
    if (strchr(type, '/') != NULL)
        return error_set(err, -EINVAL, "The type '%s' of a plugin is a path", type);
    if (network->count == CNI_PLUGINS_MAX)
        return error_set(err, -E2BIG, "It has more than %d plugins", CNI_PLUGINS_MAX);
    network->plugins[network->count++] =
        (struct cni_plugin){.type = type, .version = version, .object = *object};
    return 0;
}

static int take_device(void *ctx, const char *item, struct error *err)
{
    (void)err;
    *(const char **)ctx = item;
    return 0;
}

static bool is_port_mapper(const struct cni_object *object, struct arena *arena)
{
    return text_is_equal(find_text(object, "type", arena), "mesos-cni-port-mapper");
}

// Mesos' own plugin sends ports on after it called the one that it delegates to. Its chain of rules
// has no counterpart: `portmap` has its own. Of several devices it leaves out the last one.
static int add_port_mapper(struct reading *reading, const struct cni_object *object,
                           const char *version, struct error *err)
{
    struct arena *arena = reading->arena;
    const char *text = find(object, "delegate");
    const char *devices = find(object, "excludeDevices");
    const char *device = NULL;
    struct cni_object delegate, portmap;
    if (text == NULL)
        return error_set(err, -EINVAL, "Its port mapper has no 'delegate'");
    int r = read_object(text, strlen(text), "'delegate'", &room_for_users, arena, &delegate, err);
    if (r < 0)
        return r;
    if (is_port_mapper(&delegate, arena))
        return error_set(err, -EINVAL, "Its port mapper delegates to another one");
    const char *own_version = find_text(&delegate, "cniVersion", arena);
    r = add_plugin(reading, &delegate, own_version != NULL ? own_version : version, err);
    if (r == 0 && devices != NULL)
        r = read_array(devices, "excludeDevices", arena, take_device, &device, err);
    if (r < 0)
        return r;
    text = "{\"type\":\"portmap\",\"capabilities\":{\"portMappings\":true}}";
    r = read_object(text, strlen(text), "", &room_for_users, arena, &portmap, err);
    if (r == 0 && device != NULL)
        set(&portmap, "conditionsV4", arena_printf(arena, "[\"!\",\"-i\",%s]", device));
    if (r == 0)
        r = add_plugin(reading, &portmap, PORTMAP_VERSION, err);
    if (r == 0)
        reading->network->plugins[reading->network->count - 1].is_translated = true;
    return r;
}

static int take_plugin(void *ctx, const char *item, struct error *err)
{
    struct reading *reading = ctx;
    const struct room *room = reading->network->path != NULL ? &room_for_kept : &room_for_users;
    struct cni_object object;
    int r = read_object(item, strlen(item), "A plugin", room, reading->arena, &object, err);
    if (r < 0)
        return r;
    const char *version = reading->version != NULL
                              ? reading->version
                              : find_text(&object, "cniVersion", reading->arena);
    return is_port_mapper(&object, reading->arena) ? add_port_mapper(reading, &object, version, err)
                                                   : add_plugin(reading, &object, version, err);
}

// It names a folder, beside files of ours.
static bool is_name(const char *name)
{
    static const char *const taken[] = {"",      ".",        "..",          "ns",
                                        "hosts", "hostname", "resolv.conf", "status"};
    for (size_t i = 0; i < ARRAY_COUNT(taken); i++)
        if (strcmp(name, taken[i]) == 0)
            return false;
    for (const char *at = name; *at != '\0'; at++)
        if (*at == '/' || (unsigned char)*at < ' ' || *at == 0x7f)
            return false;
    return strlen(name) < 256;
}

int cni_config_read(const char *text, size_t size, struct arena *arena,
                    struct cni_network **ret_network, struct error *err)
{
    struct cni_object object;
    struct reading reading = {arena, arena_zalloc(arena, sizeof(*reading.network)), NULL};
    int r = read_object(text, size, "It", &room_for_kept, arena, &object, err);
    if (r < 0)
        return r;
    struct cni_network *network = reading.network;
    network->name = find_text(&object, "name", arena);
    if (network->name == NULL)
        return error_set(err, -EINVAL, "It has no 'name'");
    if (!is_name(network->name))
        return error_set(err, -EINVAL, "'%s' is no name for a network", network->name);
    network->path = find_text(&object, PATH_KEY, arena);
    const char *plugins = find(&object, "plugins");
    r = choose_version(&object, arena, &reading.version, err);
    // The results of earlier plugins are known to them since 0.3.
    if (r == 0 && plugins != NULL && reading.version == NULL && network->path == NULL)
        reading.version = "0.3.1";
    if (r == 0) {
        r = plugins != NULL ? read_array(plugins, "plugins", arena, take_plugin, &reading, err)
                            : take_plugin(&reading, arena_strndup(arena, text, size), err);
    }
    if (r == 0 && network->count == 0)
        r = error_set(err, -EINVAL, "It has no plugins");
    if (r == 0)
        *ret_network = network;
    return r;
}

// ---- what a container adds ----

static const char *mappings_text(const Mesos__V1__NetworkInfo *info, struct arena *arena)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key(&w, "portMappings");
    json_array_open(&w);
    for (size_t i = 0; i < info->n_port_mappings; i++) {
        const Mesos__V1__NetworkInfo__PortMapping *mapping = info->port_mappings[i];
        char *protocol = arena_strdup(arena, mapping->protocol != NULL ? mapping->protocol : "tcp");
        json_object_open(&w);
        json_key_u64(&w, "hostPort", mapping->host_port);
        json_key_u64(&w, "containerPort", mapping->container_port);
        json_key_string(&w, "protocol", text_lower(protocol));
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    return arena_strdup(arena, text.data);
}

static int set_args(struct cni_object *object, const Mesos__V1__NetworkInfo *info,
                    struct arena *arena, struct error *err)
{
    const char *text = find(object, "args");
    struct cni_object args;
    text = text != NULL && strcmp(text, "null") != 0 ? text : "{}";
    int r = read_object(text, strlen(text), "'args'", &room_for_users, arena, &args, err);
    if (r < 0)
        return r;
    if (find(&args, MESOS_KEY) != NULL) {
        return error_set(err, -EINVAL,
                         "'" MESOS_KEY "' in 'args' is reserved: the agent itself sets it");
    }
    AUTO_BUF struct buf value = BUF_INIT;
    buf_puts(&value, "{\"network_info\":");
    wire_json_encode(&info->base, &value);
    buf_puts(&value, "}");
    set(&args, MESOS_KEY, arena_strdup(arena, value.data));
    set(object, "args", object_text(&args, arena));
    return 0;
}

static bool can_map_ports(const struct cni_plugin *plugin, struct arena *arena)
{
    const char *text = find(&plugin->object, "capabilities");
    struct cni_object capabilities;
    return text != NULL &&
           read_object(text, strlen(text), "'capabilities'", &room_for_users, arena, &capabilities,
                       NULL) == 0 &&
           text_is_equal(find(&capabilities, "portMappings"), "true");
}

int cni_config_complete(struct cni_network *network, const Mesos__V1__NetworkInfo *info,
                        struct arena *arena, bool *ret_maps_ports, struct error *err)
{
    bool maps_ports = info->n_port_mappings == 0;
    size_t kept = 0;
    for (size_t i = 0; i < network->count; i++) {
        struct cni_plugin *plugin = &network->plugins[i];
        bool can_map = can_map_ports(plugin, arena);
        if (plugin->is_translated && info->n_port_mappings == 0)
            continue; // without ports that plugin need not even be there
        int r = set_args(&plugin->object, info, arena, err);
        if (r < 0)
            return error_wrap(err, r, "The plugin '%s'", plugin->type);
        drop(&plugin->object, "capabilities");
        drop(&plugin->object, "runtimeConfig");
        drop(&plugin->object, "cniVersion");
        set(&plugin->object, "name", quote(network->name, arena));
        if (plugin->version != NULL)
            set(&plugin->object, "cniVersion", quote(plugin->version, arena));
        if (can_map && info->n_port_mappings > 0)
            set(&plugin->object, "runtimeConfig", mappings_text(info, arena));
        maps_ports |= can_map;
        network->plugins[kept++] = *plugin;
    }
    network->count = kept;
    if (ret_maps_ports != NULL)
        *ret_maps_ports = maps_ports;
    return 0;
}

// ---- writing ----

void cni_plugin_put(const struct cni_plugin *plugin, const char *previous, struct buf *out)
{
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    put_members(&plugin->object, &w);
    if (previous != NULL) {
        json_key(&w, "prevResult");
        json_raw(&w, previous, strlen(previous));
    }
    json_object_close(&w);
}

void cni_config_put(const struct cni_network *network, const char *path, struct buf *out)
{
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    json_key_string(&w, "name", network->name);
    json_key_string(&w, PATH_KEY, path);
    json_key(&w, "plugins");
    json_array_open(&w);
    for (size_t i = 0; i < network->count; i++) {
        json_object_open(&w);
        put_members(&network->plugins[i].object, &w);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
}
