// SPDX-License-Identifier: Apache-2.0
//
// A configuration is passed on to its plugin as it came, except for a few members.

#include "container/network/cni_config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/published_port.h"
#include "wire/wire.h"

#define MESOS_KEY "org.apache.mesos"

// The version for the `portmap` that replaces Mesos' port mapper; it needs `prevResult` (0.3).
#define PORTMAP_VERSION "0.4.0"

// A saved configuration has the plugin directories under this key.
#define PATH_KEY "org.apache.mesos.path"

enum { VERSION_MAX = CNI_VERSION(1, 1) }; // the newest supported version

// Limits of an object. A saved configuration has our additions, and must still be readable.
struct room {
    size_t members;
    int depth; // of a member's value
};
static const struct room room_for_users = {256, 32}, room_for_kept = {264, 36};

// ---- objects ----

static int depth_of(const struct json_tree *json)
{
    int depth = 0;
    JSON_TREE_FOREACH (json, item) {
        int inner = depth_of(item);
        depth = inner > depth ? inner : depth;
    }
    return depth + (json->type == JSON_TREE_OBJECT || json->type == JSON_TREE_ARRAY);
}

// Checks the limits, and leaves only the last value of a repeated key, as plugins would read it.
// `what` names the object in an error.
static int take_object(struct json_tree *object, const char *what, const struct room *room,
                       struct error *err)
{
    if (object->type != JSON_TREE_OBJECT)
        return error_set(err, -EINVAL, "%s is not a JSON object", what);
    if (depth_of(object) > room->depth + 1)
        return error_set(err, -EINVAL, "It has more than %d objects in each other", room->depth);
    if (object->count > room->members)
        return error_set(err, -E2BIG, "%s has more than %zu members", what, room->members);
    struct json_tree *member = object->first;
    object->first = object->last = NULL;
    object->count = 0;
    for (struct json_tree *next; member != NULL; member = next) {
        next = member->next;
        json_tree_set(object, member->key, member);
    }
    return 0;
}

// Returns NULL if the member is missing or is not a string.
static const char *find_text(const struct json_tree *object, const char *key)
{
    const struct json_tree *value = json_tree_get(object, key);
    return value->type == JSON_TREE_TEXT ? value->text : NULL;
}

// A missing member is fine.
static int check_list(struct json_tree *object, const char *key, struct error *err)
{
    const struct json_tree *list = json_tree_find(object, key);
    return list == NULL || list->type == JSON_TREE_ARRAY
               ? 0
               : error_set(err, -EINVAL, "'%s' is not a list", key);
}

// Parses a text that this file has made.
static struct json_tree *parse(const char *text, struct arena *arena)
{
    struct json_tree *json = NULL;
    CHECK(json_tree_read(arena, text, strlen(text), &json, NULL) == 0);
    return json;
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

// Returns the newest supported version that a configuration offers ("cniVersions", since 1.1).
static const char *choose_version(const struct json_tree *object)
{
    const char *chosen = find_text(object, "cniVersion");
    JSON_TREE_FOREACH (json_tree_get(object, "cniVersions"), item) {
        if (item->type != JSON_TREE_TEXT)
            continue;
        int number = cni_version_number(item->text), best = cni_version_number(chosen);
        if (number <= VERSION_MAX && (number > best || best > VERSION_MAX))
            chosen = item->text;
    }
    return chosen;
}

// ---- plugins ----

static int add_plugin(struct cni_network *network, struct json_tree *object, const char *version,
                      struct error *err)
{
    const char *type = find_text(object, "type");
    if (type == NULL || type[0] == '\0')
        return error_set(err, -EINVAL, "A plugin has no 'type'");
    if (strchr(type, '/') != NULL)
        return error_set(err, -EINVAL, "The type '%s' of a plugin is a path", type);
    if (network->count == CNI_PLUGINS_MAX)
        return error_set(err, -E2BIG, "It has more than %d plugins", CNI_PLUGINS_MAX);
    network->plugins[network->count++] =
        (struct cni_plugin){.type = type, .version = version, .object = object};
    return 0;
}

static bool is_port_mapper(const struct json_tree *object)
{
    return text_is_equal(find_text(object, "type"), "mesos-cni-port-mapper");
}

// Mesos' port mapper becomes two plugins: its delegate, and then `portmap`. Its "chain" is ignored,
// because `portmap` has its own. Only the last of its "excludeDevices" is excluded.
static int add_port_mapper(struct cni_network *network, struct json_tree *object,
                           const char *version, struct arena *arena, struct error *err)
{
    struct json_tree *delegate = json_tree_find(object, "delegate");
    if (delegate == NULL)
        return error_set(err, -EINVAL, "Its port mapper has no 'delegate'");
    int r = take_object(delegate, "'delegate'", &room_for_users, err);
    if (r < 0)
        return r;
    if (is_port_mapper(delegate))
        return error_set(err, -EINVAL, "Its port mapper delegates to another one");
    const char *own_version = find_text(delegate, "cniVersion");
    r = add_plugin(network, delegate, own_version != NULL ? own_version : version, err);
    if (r < 0 || (r = check_list(object, "excludeDevices", err)) < 0)
        return r;
    struct json_tree *portmap =
        parse("{\"type\":\"portmap\",\"capabilities\":{\"portMappings\":true}}", arena);
    const struct json_tree *device = json_tree_get(object, "excludeDevices")->last;
    if (device != NULL) {
        struct json_tree *conditions = parse("[\"!\",\"-i\"]", arena);
        json_tree_add(conditions, json_tree_copy(arena, device));
        json_tree_set(portmap, "conditionsV4", conditions);
    }
    r = add_plugin(network, portmap, PORTMAP_VERSION, err);
    if (r == 0)
        network->plugins[network->count - 1].is_translated = true;
    return r;
}

// `version` is that of the whole list; NULL: the plugin names its own.
static int take_plugin(struct cni_network *network, struct json_tree *object, const char *version,
                       struct arena *arena, struct error *err)
{
    const struct room *room = network->path != NULL ? &room_for_kept : &room_for_users;
    int r = take_object(object, "A plugin", room, err);
    if (r < 0)
        return r;
    version = version != NULL ? version : find_text(object, "cniVersion");
    return is_port_mapper(object) ? add_port_mapper(network, object, version, arena, err)
                                  : add_plugin(network, object, version, err);
}

// A network's name becomes a directory next to our own files, so it must not clash with them.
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
    struct json_tree *object;
    int r = json_tree_read(arena, text, size, &object, err);
    if (r < 0 || (r = take_object(object, "It", &room_for_kept, err)) < 0)
        return r;
    struct cni_network *network = arena_zalloc(arena, sizeof(*network));
    network->name = find_text(object, "name");
    if (network->name == NULL)
        return error_set(err, -EINVAL, "It has no 'name'");
    if (!is_name(network->name))
        return error_set(err, -EINVAL, "'%s' is no name for a network", network->name);
    if ((r = check_list(object, "cniVersions", err)) < 0 ||
        (r = check_list(object, "plugins", err)) < 0)
        return r;
    network->path = find_text(object, PATH_KEY);
    const char *version = choose_version(object);
    const struct json_tree *plugins = json_tree_find(object, "plugins");
    if (plugins == NULL)
        r = take_plugin(network, object, version, arena, err);
    else if (version == NULL && network->path == NULL)
        version = "0.3.1"; // a plugin gets the result of the one before it only since 0.3
    for (struct json_tree *at = plugins != NULL ? plugins->first : NULL; at != NULL && r == 0;
         at = at->next)
        r = take_plugin(network, at, version, arena, err);
    if (r == 0 && network->count == 0)
        r = error_set(err, -EINVAL, "It has no plugins");
    if (r == 0)
        *ret_network = network;
    return r;
}

// ---- adding a container's request ----

static struct json_tree *make_mappings(const Mesos__V1__NetworkInfo *info, struct arena *arena)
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
        if (published_is_local(info, mapping->host_port))
            json_key_string(&w, "hostIP", "127.0.0.1");
        json_key_string(&w, "protocol", text_lower(protocol));
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    return parse(text.data, arena);
}

static int set_args(struct json_tree *object, const Mesos__V1__NetworkInfo *info,
                    struct arena *arena, struct error *err)
{
    if (!json_tree_has(object, "args"))
        json_tree_set(object, "args", json_tree_new(arena, JSON_TREE_OBJECT, NULL));
    struct json_tree *args = json_tree_find(object, "args");
    int r = take_object(args, "'args'", &room_for_users, err);
    if (r < 0)
        return r;
    if (json_tree_find(args, MESOS_KEY) != NULL) {
        return error_set(err, -EINVAL,
                         "'" MESOS_KEY "' in 'args' is reserved: the agent itself sets it");
    }
    AUTO_BUF struct buf value = BUF_INIT;
    buf_puts(&value, "{\"network_info\":");
    wire_json_encode(&info->base, &value);
    buf_puts(&value, "}");
    json_tree_set(args, MESOS_KEY, parse(value.data, arena));
    return 0;
}

int cni_config_complete(struct cni_network *network, const Mesos__V1__NetworkInfo *info,
                        struct arena *arena, bool *ret_maps_ports, struct error *err)
{
    bool maps_ports = info->n_port_mappings == 0;
    size_t kept = 0;
    for (size_t i = 0; i < network->count; i++) {
        struct cni_plugin *plugin = &network->plugins[i];
        struct json_tree *object = plugin->object;
        bool can_map = json_tree_is_true(json_tree_get(object, "capabilities"), "portMappings");
        if (plugin->is_translated && info->n_port_mappings == 0)
            continue; // without port mappings, portmap need not be installed
        int r = set_args(object, info, arena, err);
        if (r < 0)
            return error_wrap(err, r, "The plugin '%s'", plugin->type);
        json_tree_remove(object, "capabilities");
        json_tree_remove(object, "runtimeConfig");
        json_tree_remove(object, "cniVersion");
        json_tree_set(object, "name", json_tree_new(arena, JSON_TREE_TEXT, network->name));
        if (plugin->version != NULL)
            json_tree_set(object, "cniVersion",
                          json_tree_new(arena, JSON_TREE_TEXT, plugin->version));
        if (can_map && info->n_port_mappings > 0)
            json_tree_set(object, "runtimeConfig", make_mappings(info, arena));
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
    JSON_TREE_FOREACH (plugin->object, member) {
        json_key(&w, member->key);
        json_tree_put(&w, member);
    }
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
    for (size_t i = 0; i < network->count; i++)
        json_tree_put(&w, network->plugins[i].object);
    json_array_close(&w);
    json_object_close(&w);
}
