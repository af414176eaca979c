// SPDX-License-Identifier: Apache-2.0
//
// The rules of Compose that span several keys: profiles, environments, implied dependencies, and
// the references of services to each other and to networks, volumes, secrets and configs.

#include "compose/reader.h"

// ---- profiles and named services ----

// To name a service turns its profiles on.
static bool is_profile_active(struct compose *c, const struct json_tree *all, const char *name)
{
    JSON_TREE_FOREACH (c->stack->named, named)
        JSON_TREE_FOREACH (json_tree_get(json_tree_get(all, named->text), "profiles"), one)
            if (strcmp(one->text, name) == 0)
                return true;
    for (const char *const *one = c->input->profiles; one != NULL && *one != NULL; one++)
        if (strcmp(*one, name) == 0)
            return true;
    // Without any, the profile "" is on.
    const char *variable = map_get(&c->variables, "COMPOSE_PROFILES");
    AUTO_FREE char *listed = mem_strdup(variable != NULL ? variable : "");
    for (char *rest = listed; rest != NULL && c->input->profiles == NULL;)
        if (strcmp(text_trim(strsep(&rest, ",")), name) == 0)
            return true;
    return false;
}

static bool is_enabled(struct compose *c, const struct json_tree *all,
                       const struct json_tree *service)
{
    const struct json_tree *profiles = json_tree_get(service, "profiles");
    JSON_TREE_FOREACH (profiles, one)
        if (is_profile_active(c, all, one->text))
            return true;
    return profiles->count == 0 || is_profile_active(c, all, "*");
}

// Adds a service, and all that it depends on, to the set `needed`.
static void need_service(struct compose *c, const char *name, struct map *needed)
{
    struct json_tree *service = json_tree_find(c->enabled, name);
    if (service != NULL && map_put(needed, name, service) == NULL)
        JSON_TREE_FOREACH (json_tree_get(service, "depends_on"), one)
            need_service(c, one->key, needed);
}

// Returns copies of the services that the command is about, and notes the others as inactive.
static struct json_tree *select_services(struct compose *c, const struct json_tree *all)
{
    struct json_tree *services = compose_new(c, all, JSON_TREE_OBJECT, NULL);
    struct map needed = MAP_INIT;
    JSON_TREE_FOREACH (c->stack->named, name) {
        if (!json_tree_has(all, name->text))
            MISTAKE(c, all, "there is no service '%s', which the command names", name->text);
        need_service(c, name->text, &needed);
    }
    JSON_TREE_FOREACH (all, one)
        if (c->stack->named->count > 0 ? map_has(&needed, one->key)
                                       : json_tree_has(c->enabled, one->key))
            compose_set(services, one->key, compose_copy(c, json_tree_get(c->enabled, one->key)));
        else
            json_tree_add(c->stack->inactive, json_tree_new(c->arena, JSON_TREE_TEXT, one->key));
    map_free(&needed);
    return services;
}

// ---- one service ----

// Whether --env-file has taken the place of this file, for the variables in the Compose files.
static bool is_replaced(struct compose *c, const char *path)
{
    for (const char *const *one = c->input->env_files; one != NULL && *one != NULL; one++)
        if (strcmp(compose_clean_path(c->arena, c->input->directory, *one), path) == 0)
            return false;
    return c->input->env_files != NULL &&
           text_is_equal(compose_path_within(path, c->directory), ".env");
}

static void resolve_environment(struct compose *c, struct json_tree *service)
{
    compose_inherit_values(c, service);
    if (!json_tree_has(service, "env_file"))
        return;
    struct json_tree *own = compose_member(c, service, "environment", JSON_TREE_OBJECT);
    struct json_tree *all = compose_new(c, own, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (json_tree_get(service, "env_file"), file) {
        const char *path = json_tree_text(file, "path");
        if (!compose_read_env_file(c, path, json_tree_has(file, "format"), own, all) &&
            json_tree_is_true(file, "required"))
            REFUSE(c, file, "the env file %s does not exist. Create it, or remove this line", path);
        if (is_replaced(c, path))
            WARN(c, file,
                 "'%s' still gets .env, as in Docker: --env-file only sets ${NAME}. Write "
                 "${ENV_FILE:-.env} here, and set ENV_FILE",
                 service->key);
    }
    for (struct json_tree *one; (one = compose_shift(own)) != NULL;)
        compose_set(all, one->key, one);
    compose_set(service, "environment", all);
    json_tree_remove(service, "env_file");
}

// `reference` is a service's name, perhaps with a colon and more.
static void imply_dependency(struct compose *c, struct json_tree *service,
                             const struct json_tree *at, const char *reference, bool restarts)
{
    const char *name = arena_strndup(c->arena, reference, strcspn(reference, ":"));
    struct json_tree *all = compose_member(c, service, "depends_on", JSON_TREE_OBJECT);
    if (json_tree_has(all, name))
        return;
    struct json_tree *dependency = compose_new(c, at, JSON_TREE_OBJECT, NULL);
    compose_set_text(c, dependency, "condition", "service_started");
    compose_set_true(c, dependency, "required");
    if (restarts)
        compose_set_true(c, dependency, "restart");
    compose_set(all, name, dependency);
}

// A request without a count is for all devices.
static void imply_counts(struct compose *c, const struct json_tree *requests)
{
    if (requests != NULL)
        JSON_TREE_FOREACH (requests, one)
            if (!json_tree_has(one, "count") && !json_tree_has(one, "device_ids"))
                compose_set(one, "count", compose_new(c, one, JSON_TREE_NUMBER, "-1"));
}

static void add_implied(struct compose *c, struct json_tree *service)
{
    JSON_TREE_FOREACH (json_tree_get(service, "links"), link)
        imply_dependency(c, service, link, link->text, true);
    JSON_TREE_FOREACH (service, one)
        if (words_have("network_mode ipc pid", one->key) && text_starts_with(one->text, "service:"))
            imply_dependency(c, service, one, one->text + strlen("service:"), true);
    JSON_TREE_FOREACH (json_tree_get(service, "volumes_from"), one)
        if (!text_starts_with(one->text, "container:"))
            imply_dependency(c, service, one, one->text, false);
    JSON_TREE_FOREACH (json_tree_get(service, "secrets"), one)
        if (!json_tree_has(one, "target"))
            compose_set_text(
                c, one, "target",
                arena_printf(c->arena, "/run/secrets/%s", json_tree_text(one, "source")));
    imply_counts(c, compose_find(service, "gpus"));
    imply_counts(c, compose_find(service, "deploy.resources.reservations.devices"));
    const struct json_tree *mode = compose_find(service, "network_mode");
    bool has_networks = json_tree_get(service, "networks")->count > 0;
    if (mode != NULL && has_networks)
        MISTAKE(c, mode, "a service has either 'network_mode' or 'networks'");
    if (mode == NULL && !has_networks)
        compose_member(c, compose_member(c, service, "networks", JSON_TREE_OBJECT), "default",
                       JSON_TREE_OBJECT);
}

// ---- references ----

// `open` maps the name of each visited service to the service, and to NULL once it is checked.
static void check_dependencies(struct compose *c, struct json_tree *services,
                               struct json_tree *service, struct map *open)
{
    if (map_has(open, service->key))
        return;
    map_put(open, service->key, service);
    JSON_TREE_FOREACH (json_tree_get(service, "depends_on"), one) {
        struct json_tree *other = json_tree_find(services, one->key);
        if (map_get(open, one->key) != NULL)
            MISTAKE(c, one, "the dependency of '%s' on '%s' closes a cycle", service->key,
                    one->key);
        else if (other != NULL)
            check_dependencies(c, services, other, open);
        else if (json_tree_is_true(one, "required"))
            MISTAKE(c, one, "there is no service '%s'. If it has a profile, give that by --profile",
                    one->key);
    }
    map_put(open, service->key, NULL);
}

// The name would lead to both services in turn.
static void check_container_names(struct compose *c, const struct json_tree *services)
{
    struct map taken = MAP_INIT;
    JSON_TREE_FOREACH (services, service) {
        const struct json_tree *name = compose_find(service, "container_name");
        const struct json_tree *twin = name != NULL ? map_put(&taken, name->text, service) : NULL;
        if (twin != NULL)
            MISTAKE(c, name, "'%s' has the same 'container_name'. Change either", twin->key);
    }
    map_free(&taken);
}

static void check_resource(struct compose *c, const struct json_tree *resource)
{
    const struct json_tree *name = compose_find(resource, "name"),
                           *old = compose_find(resource, "external.name");
    if (name != NULL && old != NULL && strcmp(name->text, old->text) != 0)
        MISTAKE(c, old, "'%s' has two names. Write 'external: true'", resource->key);
    size_t source_count = 0;
    JSON_TREE_FOREACH (resource, one)
        source_count += words_have("file environment content", one->key);
    if (source_count > 1)
        MISTAKE(c, resource, "'%s' may have only one of 'file', 'environment' and 'content'",
                resource->key);
}

static void name_resource(struct compose *c, struct json_tree *resource)
{
    const struct json_tree *external = json_tree_get(resource, "external");
    if (json_tree_has(external, "name"))
        compose_set_text(c, resource, "name", json_tree_text(external, "name"));
    if (external->type == JSON_TREE_OBJECT)
        compose_set_true(c, resource, "external");
    if (!json_tree_has(resource, "name"))
        compose_set_text(
            c, resource, "name",
            json_tree_is_true(resource, "external")
                ? resource->key
                : arena_printf(c->arena, "%s_%s", json_tree_text(c->model, "name"), resource->key));
}

// Keeps only those networks, volumes, secrets or configs that a service uses.
static void resolve_resources(struct compose *c, const struct json_tree *services, const char *kind)
{
    struct json_tree *declared = compose_member(c, c->model, kind, JSON_TREE_OBJECT);
    struct json_tree *used = compose_new(c, declared, JSON_TREE_OBJECT, NULL);
    if (strcmp(kind, "networks") == 0)
        compose_member(c, declared, "default", JSON_TREE_OBJECT);
    JSON_TREE_FOREACH (services, service)
        JSON_TREE_FOREACH (json_tree_get(service, kind), use) {
            const char *name = use->key != NULL ? use->key : json_tree_get(use, "source")->text;
            bool is_other_mount =
                json_tree_has(use, "type") && strcmp(json_tree_text(use, "type"), "volume") != 0;
            if (name == NULL || is_other_mount || json_tree_has(used, name))
                continue;
            if (json_tree_has(declared, name))
                compose_set(used, name, compose_copy(c, json_tree_get(declared, name)));
            else
                MISTAKE(c, use, "'%s' is not declared. Add it to '%s:' at the top level", name,
                        kind);
        }
    JSON_TREE_FOREACH (used, resource) {
        check_resource(c, resource);
        name_resource(c, resource);
    }
    json_tree_remove(c->model, kind);
    if (used->count > 0)
        compose_set(c->model, kind, used);
}

void compose_resolve(struct compose *c)
{
    struct json_tree *all = compose_member(c, c->model, "services", JSON_TREE_OBJECT);
    for (const char *const *one = c->input->services; one != NULL && *one != NULL; one++)
        json_tree_add(c->stack->named, json_tree_new(c->arena, JSON_TREE_TEXT, *one));
    c->enabled = compose_new(c, all, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (all, service)
        if (is_enabled(c, all, service))
            compose_set(c->enabled, service->key, compose_copy(c, service));
    JSON_TREE_FOREACH (c->enabled, service)
        add_implied(c, service);
    struct map open = MAP_INIT;
    JSON_TREE_FOREACH (c->enabled, service)
        check_dependencies(c, c->enabled, service, &open);
    map_free(&open);
    check_container_names(c, c->enabled);
    struct json_tree *services = select_services(c, all);
    compose_set(c->model, "services", services);
    if (services->count == 0 && c->stack->named->count == 0)
        REFUSE(c, services, "there is no service. If all have profiles, choose some by --profile");
    JSON_TREE_FOREACH (services, service)
        resolve_environment(c, service);
    resolve_resources(c, services, "networks");
    resolve_resources(c, services, "volumes");
    resolve_resources(c, services, "secrets");
    resolve_resources(c, services, "configs");
}
