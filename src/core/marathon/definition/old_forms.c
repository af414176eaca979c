// SPDX-License-Identifier: Apache-2.0
//
// Definitions in the formats of earlier Marathon releases.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/definition/definition.h"

// Removes the member. Returns it, unless it was null or an empty array or object.
static struct json_tree *take(struct json_tree *object, const char *key)
{
    struct json_tree *value = json_tree_find(object, key);
    if (value == NULL)
        return NULL;
    json_tree_remove(object, key);
    bool is_list = value->type == JSON_TREE_ARRAY || value->type == JSON_TREE_OBJECT;
    return value->type == JSON_TREE_NULL || (is_list && value->count == 0) ? NULL : value;
}

static bool is_there(const struct json_tree *object, const char *key)
{
    const struct json_tree *value = json_tree_get(object, key);
    return value->type != JSON_TREE_NULL && !(value->type == JSON_TREE_ARRAY && value->count == 0);
}

static bool is_packed(const char *uri)
{
    static const char *const ends[] = {".tar", ".tar.gz", ".tar.bz2", ".tar.xz", ".gz",
                                       ".tgz", ".tbz2",   ".txz",     ".zip"};
    // A link may end with a query, such as a signature. A local path has none.
    AUTO_FREE char *path =
        mem_strndup(uri, strstr(uri, "://") != NULL ? strcspn(uri, "?#") : strlen(uri));
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++)
        if (text_ends_with(uri, ends[i]) || text_ends_with(path, ends[i]))
            return true;
    return false;
}

// Exports of Marathon up to 1.4 have each URI in both `uris` and `fetch`.
static void replace_uris(struct problems *p, struct json_tree *app, const struct place *at)
{
    struct json_tree *uris = take(app, "uris");
    if (uris == NULL)
        return;
    const struct json_tree *twin = json_tree_get(app, "fetch")->first;
    bool has_fetch = is_there(app, "fetch");
    struct place place = {.parent = at, .name = "uris"}, item = {.parent = &place};
    if (!problem_expect(p, &place, uris, JSON_TREE_ARRAY))
        return;
    struct json_tree *fetch = doc_list(p->arena);
    JSON_TREE_FOREACH (uris, uri) {
        struct json_tree *one = doc_add_object(p->arena, fetch);
        if (!problem_expect(p, &item, uri, JSON_TREE_TEXT))
            return;
        if (has_fetch && (twin == NULL || !doc_is(twin, "uri", uri->text))) {
            problem_add(p, &place, "differs from 'fetch': give one of them");
            return;
        }
        twin = twin != NULL ? twin->next : NULL;
        doc_set_text(p->arena, one, "uri", uri->text);
        json_tree_set(one, "extract", json_tree_new_bool(p->arena, is_packed(uri->text)));
        item.index++;
    }
    if (!has_fetch)
        json_tree_set(app, "fetch", fetch);
}

// Marathon 1.2 and 1.3 say `outputFile` for `destPath`.
static void replace_output_files(struct json_tree *app)
{
    JSON_TREE_FOREACH (json_tree_get(app, "fetch"), one) {
        struct json_tree *file = one->type == JSON_TREE_OBJECT ? take(one, "outputFile") : NULL;
        if (file != NULL && !json_tree_has(one, "destPath"))
            json_tree_set(one, "destPath", file);
    }
}

static void set_network(struct problems *p, struct json_tree *app, const char *mode,
                        const struct json_tree *from)
{
    struct json_tree *networks = doc_list(p->arena), *network = doc_add_object(p->arena, networks);
    doc_set_text(p->arena, network, "mode", mode);
    if (from != NULL && json_tree_text(from, "networkName")[0] != '\0' &&
        strcmp(mode, "container") == 0)
        doc_set_text(p->arena, network, "name", json_tree_text(from, "networkName"));
    if (from != NULL && json_tree_has(from, "labels")) {
        const struct json_tree *labels = json_tree_get(from, "labels");
        json_tree_set(network, "labels", json_tree_copy(p->arena, labels));
    }
    json_tree_set(app, "networks", networks);
}

static void replace_docker(struct problems *p, struct json_tree *app, struct json_tree *container,
                           const struct json_tree *address, const struct place *at)
{
    struct place in_container = {.parent = at, .name = "container"};
    struct place in_docker = {.parent = &in_container, .name = "docker"};
    struct json_tree *docker = json_tree_find(container, "docker");
    struct json_tree *network = docker != NULL ? take(docker, "network") : NULL;
    struct json_tree *mappings = docker != NULL ? take(docker, "portMappings") : NULL;
    if (mappings != NULL && is_there(container, "portMappings"))
        problem_add_member(p, &in_docker, "portMappings",
                           "cannot be given together with container.portMappings");
    else if (mappings != NULL)
        json_tree_set(container, "portMappings", mappings);
    if (network == NULL)
        return;
    const char *name = network->type == JSON_TREE_TEXT ? network->text : "";
    const char *mode = text_is_equal_nocase(name, "HOST")     ? "host"
                       : text_is_equal_nocase(name, "BRIDGE") ? "container/bridge"
                       : text_is_equal_nocase(name, "USER")   ? "container"
                                                              : NULL;
    if (mode == NULL)
        problem_add_member(p, &in_docker, "network", "is none of: HOST, BRIDGE, USER");
    else if (is_there(app, "networks"))
        problem_add_member(p, &in_docker, "network", "cannot be given together with 'networks'");
    else
        set_network(p, app, mode, address);
}

// Converts {"discovery": {"ports": [{"number", "name", "protocol"}]}} to port mappings.
static void take_discovery(struct problems *p, struct json_tree *container,
                           const struct json_tree *address)
{
    const struct json_tree *ports = json_tree_get(json_tree_get(address, "discovery"), "ports");
    if (ports->count == 0 || is_there(container, "portMappings"))
        return;
    struct json_tree *mappings = doc_list(p->arena);
    JSON_TREE_FOREACH (ports, port) {
        struct json_tree *mapping = json_tree_copy(p->arena, port);
        struct json_tree *number = json_tree_find(mapping, "number");
        if (number != NULL)
            number->key = "containerPort";
        mapping->key = NULL;
        json_tree_add(mappings, mapping);
    }
    json_tree_set(container, "portMappings", mappings);
}

void old_forms_replace(struct problems *p, struct json_tree *app, const struct place *at)
{
    replace_uris(p, app, at);
    replace_output_files(app);
    // Marathon 1.4.0 shows the times of an unreachable strategy for apps with persistent volumes,
    // too. Later releases turn them into "disabled".
    bool is_export = json_tree_has(app, "residency") && json_tree_has(app, "version");
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(app, "container"), "volumes"), one)
        if (is_export && json_tree_has(one, "persistent"))
            doc_set_text(p->arena, app, "unreachableStrategy", "disabled");
    struct json_tree *address = take(app, "ipAddress");
    struct place place = {.parent = at, .name = "ipAddress"};
    if (address != NULL && !problem_expect(p, &place, address, JSON_TREE_OBJECT))
        address = NULL;
    struct json_tree *container = json_tree_find(app, "container");
    bool is_object = container != NULL && container->type == JSON_TREE_OBJECT;
    if (address != NULL && !is_object) {
        container = doc_object(p->arena);
        json_tree_set(app, "container", container);
        is_object = true;
    }
    if (is_object)
        replace_docker(p, app, container, address, at);
    if (address == NULL)
        return;
    if (!is_there(app, "networks"))
        set_network(p, app,
                    doc_is(address, "networkName", "mesos-bridge") ? "container/bridge"
                                                                   : "container",
                    address);
    take_discovery(p, container, address);
}
