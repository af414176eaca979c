// SPDX-License-Identifier: Apache-2.0
//
// Makes an app of each service: its program, environment, resources and restrictions. Then it runs
// mesos-marathon's own checks of a definition, so that no rule is written twice.

#include "compose/apps.h"

#include <stdlib.h>

#include "marathon/definition/definition.h"

enum { SERVICES_MAX = 500, OPEN_FILES_MAX = 524288 }; // the latter is the limit for members

#define DEFAULT_CPUS 0.1

void compose_set_copy(struct compose *c, struct json_tree *object, const char *key,
                      const struct json_tree *value)
{
    if (value != NULL)
        compose_set(object, key, compose_copy(c, value));
}

static struct json_tree *new_integer(struct compose *c, const struct json_tree *at, int64_t value)
{
    return compose_new(c, at, JSON_TREE_NUMBER, arena_printf(c->arena, "%lld", (long long)value));
}

void compose_set_integer(struct compose *c, struct json_tree *object, const char *key,
                         int64_t value)
{
    compose_set(object, key, new_integer(c, object, value));
}

void compose_set_megabytes(struct compose *c, struct json_tree *object, const char *key,
                           const struct json_tree *size)
{
    int64_t bytes;
    if (size != NULL && compose_parse_bytes(size->text, &bytes) && bytes > 0)
        compose_set(object, key, new_integer(c, size, (bytes + MIB - 1) / MIB));
}

struct json_tree *compose_add_object(struct compose *c, struct json_tree *object, const char *key,
                                     const struct json_tree *at)
{
    struct json_tree *item = compose_new(c, at, JSON_TREE_OBJECT, NULL);
    json_tree_add(compose_member(c, object, key, JSON_TREE_ARRAY), item);
    return item;
}

char *compose_make_id(struct arena *arena, const char *name)
{
    char *id = text_lower(arena_strdup(arena, name)), *end = id;
    for (const char *at = id; *at != '\0'; at++)
        if (strchr(SMALL_LETTERS DIGITS, *at) != NULL)
            *end++ = *at;
        else if (end > id)
            *end++ = '-';
    while (end > id && end[-1] == '-')
        end--;
    *end = '\0';
    return id;
}

const struct json_tree *compose_declared(const struct compose *c, const char *kind,
                                         const char *name)
{
    return json_tree_get(json_tree_get(c->model, kind), name);
}

// ---- the program ----

static void add_image(const struct translation *t)
{
    struct compose *c = t->c;
    const struct json_tree *image = compose_find(t->service, "image"),
                           *build = compose_find(t->service, "build");
    const struct json_tree *policy = compose_find(t->service, "pull_policy");
    struct json_tree *docker = compose_member(c, t->container, "docker", JSON_TREE_OBJECT);
    compose_set_copy(c, docker, "image", image);
    if (image == NULL && build == NULL)
        MISTAKE(c, t->service, "the service '%s' needs an 'image'", t->service->key);
    else if (image == NULL)
        REFUSE(c, build,
               "'build' is not supported. Add an 'image' in a registry, and run `docker compose "
               "build --push` first");
    else if (strchr(":/", image->text[0]) != NULL || text_ends_with(image->text, ":") ||
             strpbrk(image->text, " $") != NULL)
        REFUSE(c, image, "'%s' is no image. Check its variables", image->text);
    else if (build != NULL)
        WARN(c, build, "'build' has no effect: the nodes pull %s, so push it first", image->text);
    if (build != NULL)
        json_tree_add(c->stack->built, json_tree_new(c->arena, JSON_TREE_TEXT, t->service->key));
    if (policy == NULL || words_have("missing if_not_present", policy->text))
        return;
    if (strcmp(policy->text, "always") == 0)
        compose_set_true(c, docker, "forcePullImage");
    else if (words_have("never build", policy->text))
        REFUSE(c, policy,
               "'pull_policy: %s' is not supported. Push the image to a registry, and remove this "
               "line",
               policy->text);
    else
        WARN(c, policy, "'pull_policy' has no effect: `mesos app restart` runs a newer push");
}

static void add_program(const struct translation *t)
{
    static const struct {
        const char *key, *field;
    } same[] = {
        {"entrypoint", "entrypoint"},  {"user", "user"},          {"working_dir", "workingDir"},
        {"hostname", "hostname"},      {"read_only", "readOnly"}, {"init", "init"},
        {"stop_signal", "stopSignal"}, {"cap_drop", "capDrop"},   {"cap_add", "capAdd"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(same); i++)
        compose_set_copy(t->c, t->container, same[i].field, compose_find(t->service, same[i].key));
    compose_set_copy(t->c, t->app, "args", compose_find(t->service, "command"));
    compose_set_copy(t->c, t->app, "tty", compose_find(t->service, "tty"));
}

static void add_environment(const struct translation *t)
{
    struct compose *c = t->c;
    struct json_tree *env = compose_member(c, t->app, "env", JSON_TREE_OBJECT);
    JSON_TREE_FOREACH (json_tree_get(t->service, "environment"), one)
        if (one->text != NULL)
            compose_set_copy(c, env, one->key, one);
        else
            json_tree_add(compose_member(c, t->container, "unsetEnv", JSON_TREE_ARRAY),
                          compose_new(c, one, JSON_TREE_TEXT, one->key));
    JSON_TREE_FOREACH (json_tree_get(t->service, "x-secrets"), one) {
        struct json_tree *reference = compose_new(c, one, JSON_TREE_OBJECT, NULL);
        const char *name = one->text != NULL ? one->text : one->key;
        compose_set_text(c, reference, "secret", name);
        compose_set(env, one->key, reference);
        compose_need_secret(c, name);
    }
}

static void add_labels(const struct translation *t, const struct json_tree *labels)
{
    JSON_TREE_FOREACH (labels, one)
        if (text_starts_with(text_lower(arena_strdup(t->c->arena, one->key)), "traefik."))
            WARN(t->c, labels,
                 "Traefik's labels have no effect. Name the service's host by 'x-ingress: "
                 "shop.example.com'");
        else if (text_starts_with(one->key, "HAPROXY_") || text_starts_with(one->key, "MESOS_"))
            REFUSE(t->c, one, "the label %s is reserved for the cluster. Remove it", one->key);
        else
            compose_set_text(t->c, compose_member(t->c, t->app, "labels", JSON_TREE_OBJECT),
                             one->key, one->text != NULL ? one->text : "");
}

// ---- resources and restrictions ----

static double amount_of(const struct json_tree *value)
{
    return value != NULL ? strtod(value->text, NULL) : 0;
}

// Compose has an older key for most amounts. Returns NULL unless the amount is above 0.
static const struct json_tree *find_amount(const struct translation *t, const char *path,
                                           const char *old_key)
{
    const struct json_tree *value = compose_find(t->service, path),
                           *old = compose_find(t->service, old_key);
    if (amount_of(value) > 0 && amount_of(old) > 0 && strcmp(value->text, old->text) != 0)
        MISTAKE(t->c, old, "'%s' contradicts '%s'. Remove either", old_key, path);
    return amount_of(value) > 0 ? value : amount_of(old) > 0 ? old : NULL;
}

static void add_cpus(const struct translation *t)
{
    const struct json_tree *limit = find_amount(t, "deploy.resources.limits.cpus", "cpus");
    const struct json_tree *reserved =
        compose_find(t->service, "deploy.resources.reservations.cpus");
    if (amount_of(reserved) <= 0)
        reserved = limit != NULL && amount_of(limit) < DEFAULT_CPUS
                       ? limit
                       : compose_new(t->c, t->app, JSON_TREE_NUMBER,
                                     json_tree_new_double(t->c->arena, DEFAULT_CPUS)->text);
    compose_set_copy(t->c, t->app, "cpus", reserved);
    struct json_tree *limits = compose_member(t->c, t->app, "resourceLimits", JSON_TREE_OBJECT);
    compose_set_text(t->c, limits, "cpus", "unlimited");
    compose_set_copy(t->c, limits, "cpus", limit);
}

static void add_memory(const struct translation *t)
{
    struct compose *c = t->c;
    const struct json_tree *limit = find_amount(t, "deploy.resources.limits.memory", "mem_limit");
    const struct json_tree *reserved =
        find_amount(t, "deploy.resources.reservations.memory", "mem_reservation");
    compose_set_megabytes(c, t->app, "mem", limit != NULL ? limit : reserved);
    if (limit == NULL)
        compose_set_true(c, t->app, "autoMem");
    else if (amount_of(limit) < 6 * MIB)
        REFUSE(c, limit, "a memory limit must be at least 6m. Give it a unit, as in 512m");
    else if (reserved != NULL && amount_of(reserved) != amount_of(limit))
        WARN(c, reserved, "'%s' has no effect beside a limit: the service reserves its whole limit",
             reserved->key);
    if (!json_tree_has(t->service, "shm_size"))
        return;
    struct json_tree *info = compose_member(c, t->container, "linuxInfo", JSON_TREE_OBJECT);
    compose_set_megabytes(c, compose_member(c, info, "ipcInfo", JSON_TREE_OBJECT), "shmSize",
                          compose_find(t->service, "shm_size"));
}

static void add_gpus(const struct translation *t, const struct json_tree *requests)
{
    if (requests == NULL)
        return;
    JSON_TREE_FOREACH (requests, one) {
        int64_t count = json_tree_integer(one, "count");
        JSON_TREE_FOREACH (json_tree_get(one, "capabilities"), name)
            if (!words_have("gpu nvidia all compat32 compute display graphics utility video",
                            name->text))
                REFUSE(t->c, name,
                       "the capability '%s' is not supported. Only GPUs can be reserved",
                       name->text);
        if (count > 0 && count <= INT32_MAX)
            compose_set(t->app, "gpus",
                        new_integer(t->c, one, json_tree_integer(t->app, "gpus") + count));
        else if (!json_tree_has(one, "device_ids"))
            REFUSE(t->c, one, "a service cannot ask for all GPUs. Give a number, as in 'count: 1'");
    }
}

static void add_ulimits(const struct translation *t)
{
    JSON_TREE_FOREACH (json_tree_get(t->service, "ulimits"), one) {
        double count = amount_of(one->text != NULL ? one : compose_find(one, "hard"));
        bool is_too_high = count < 0 || count > OPEN_FILES_MAX;
        if (strcmp(one->key, "nofile") == 0) {
            if (is_too_high)
                WARN(t->c, one, "'nofile' is lowered to %d", OPEN_FILES_MAX);
            compose_set(t->container, "openFiles",
                        new_integer(t->c, one, is_too_high ? OPEN_FILES_MAX : (int64_t)count));
        } else if (words_have("nproc core", one->key)) {
            WARN(t->c, one, "'%s' has no effect: the node decides", one->key);
        } else {
            REFUSE(t->c, one,
                   "the limit '%s' is not supported. Remove it, and any setting that needs it",
                   one->key);
        }
    }
}

static void check_security_options(const struct translation *t)
{
    JSON_TREE_FOREACH (json_tree_get(t->service, "security_opt"), one)
        if (words_have("label:disable label=disable apparmor:unconfined apparmor=unconfined",
                       one->text))
            WARN(t->c, one, "'%s' has no effect: containers get no such profile", one->text);
        else if (words_have("no-new-privileges no-new-privileges:true no-new-privileges=true",
                            one->text))
            WARN(t->c, one,
                 "'no-new-privileges' has no effect: setuid programs can become the container's "
                 "root, though not the node's");
        else if (!words_have("no-new-privileges:false no-new-privileges=false", one->text))
            REFUSE(t->c, one,
                   "'%s' is not supported. All containers have the same restrictions. Remove it",
                   one->text);
}

// ---- mesos-marathon's checks ----

// Returns the innermost value that exists on a path such as "/container/volumes(2)/mode".
static const struct json_tree *locate(struct compose *c, struct json_tree *value, const char *path)
{
    for (char *rest = arena_strdup(c->arena, path); rest != NULL;) {
        const char *step = strsep(&rest, "/()");
        if (step[0] == '\0')
            continue;
        bool is_list = value->type == JSON_TREE_ARRAY;
        struct json_tree *inner = is_list ? value->first : json_tree_find(value, step);
        for (long i = is_list ? strtol(step, NULL, 10) : 0; i > 0 && inner != NULL; i--)
            inner = inner->next;
        if (inner == NULL)
            break;
        value = inner;
    }
    return value;
}

static void check_app(const struct translation *t)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct map none = MAP_INIT;
    const struct definition_rules rules = {
        .role = "services", .has_gpus = true, .has_stored_secrets = true, .enforcing = &none};
    struct problems problems = {.arena = arena};
    definition_read(&problems, &rules, json_tree_copy(arena, t->app),
                    &(struct definition_order){.base = "/"}, NULL);
    if (problems.details == NULL)
        return;
    JSON_TREE_FOREACH (problems.details, one) {
        const char *path = json_tree_text(one, "path");
        JSON_TREE_FOREACH (json_tree_get(one, "errors"), error)
            REFUSE(t->c, locate(t->c, t->app, path), "the app's field %s %s",
                   path + (path[0] == '/'), error->text);
    }
}

// ---- the group ----

static void translate_service(struct compose *c, const struct json_tree *service,
                              struct json_tree *app)
{
    const struct translation t = {c, service, app,
                                  compose_member(c, app, "container", JSON_TREE_OBJECT)};
    compose_set_text(c, t.container, "runtime", "oci");
    add_image(&t);
    add_program(&t);
    add_environment(&t);
    add_labels(&t, json_tree_get(service, "labels"));
    add_labels(&t, json_tree_get(json_tree_get(service, "deploy"), "labels"));
    const struct json_tree *backup = compose_find(service, "x-backup");
    if (backup != NULL && (backup->text == NULL || words_have("true false", backup->text)))
        WARN(c, backup, "'x-backup' has no effect unless it is a command, as one text");
    else if (backup != NULL)
        compose_set_text(c, compose_member(c, t.app, "labels", JSON_TREE_OBJECT), "BACKUP_COMMAND",
                         backup->text);
    add_cpus(&t);
    add_memory(&t);
    add_gpus(&t, compose_find(service, "gpus"));
    add_gpus(&t, compose_find(service, "deploy.resources.reservations.devices"));
    add_ulimits(&t);
    check_security_options(&t);
    compose_add_network(&t);
    compose_add_lifecycle(&t);
    compose_add_mounts(&t);
    // The missing image has been reported. Any name lets the checks find the other problems.
    if (!json_tree_has(service, "image"))
        compose_set_text(c, compose_member(c, t.container, "docker", JSON_TREE_OBJECT), "image",
                         "missing");
    check_app(&t);
}

struct json_tree *compose_translate(struct compose *c)
{
    const struct json_tree *services = json_tree_get(c->model, "services");
    struct json_tree *group = compose_new(c, c->model, JSON_TREE_OBJECT, NULL);
    struct map ids = MAP_INIT;
    c->stack->name = compose_make_id(c->arena, json_tree_text(c->model, "name"));
    compose_set_text(c, group, "id", arena_printf(c->arena, "/%s", c->stack->name));
    if (services->count > SERVICES_MAX) {
        REFUSE(c, services, "a stack may have at most %d services. Split it", SERVICES_MAX);
        return group;
    }
    compose_note_binds(c);
    JSON_TREE_FOREACH (services, service) {
        const char *id = compose_make_id(c->arena, service->key);
        const struct json_tree *twin = map_put(&ids, id, service);
        if (id[0] == '\0' || service->key[strspn(service->key, LETTERS DIGITS "._-")] != '\0')
            MISTAKE(c, service, "a service's name consists of letters, digits, '.', '_' and '-'");
        if (twin != NULL)
            REFUSE(c, service, "'%s' and '%s' would both be the app '%s'. Rename either", twin->key,
                   service->key, id);
        struct json_tree *app = compose_add_object(c, group, "apps", service);
        compose_set_text(c, app, "id", id);
        if (!compose_is_exhausted(c, service))
            translate_service(c, service, app);
    }
    map_free(&ids);
    return group;
}
