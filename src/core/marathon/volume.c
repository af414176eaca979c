// SPDX-License-Identifier: Apache-2.0

#include "marathon/volume.h"

#include <string.h>

#include "base/text.h"
#include "marathon/constraint.h"
#include "marathon/definition_fields.h"
#include "marathon/secret.h"
#include "wire/wire.h"

#define SOURCE(NAME) MESOS__V1__VOLUME__SOURCE__TYPE__##NAME

enum { SIZE_MAX_MB = 1000000000, VOLUMES_MAX = 100 };

// ---- the tables ----

static const char *const modes[] = {"RO", "RW", NULL};
static const char *const disk_types[] = {"root", "path", "mount", NULL};
static const char *const providers[] = {"dvdi", NULL};

const struct field persistent_fields[] = {
    ROW("constraints", FIELD_OTHER, .read = definition_read_constraints),
    ROW("maxSize", FIELD_INTEGER, .least = 1, .most = SIZE_MAX_MB),
    ROW("profileName", FIELD_NOT_YET,
        .why = "is for disks of storage plugins (CSI), which agents do not have"),
    ROW("size", FIELD_INTEGER, .is_required = true, .least = 1, .most = SIZE_MAX_MB),
    ROW("type", FIELD_TEXT, .fallback = "root", .words = disk_types),
    {0},
};

static const struct field external_fields[] = {
    ROW("name", FIELD_TEXT, .is_required = true),
    ROW("options", FIELD_MAP, .fallback = "{}"),
    ROW("provider", FIELD_TEXT, .is_required = true, .words = providers),
    ROW("shared", FIELD_BOOL, .fallback = "false"),
    ROW("size", FIELD_INTEGER, .least = 1, .most = SIZE_MAX_MB),
    {0},
};

static const struct field volume_fields[] = {
    ROW("containerPath", FIELD_TEXT, .is_required = true),
    ROW("hostPath", FIELD_TEXT),
    ROW("mode", FIELD_TEXT, .fallback = "RW", .words = modes),
    ROW("persistent", FIELD_OBJECT, .fields = persistent_fields),
    ROW("external", FIELD_OBJECT, .fields = external_fields),
    {0},
};

static const struct field secret_volume_fields[] = {
    ROW("containerPath", FIELD_TEXT, .is_required = true),
    ROW("secret", FIELD_TEXT, .is_required = true),
    {0},
};

struct json_tree *volumes_read(struct problems *p, const struct json_tree *given,
                               const struct place *at)
{
    struct json_tree *list = doc_list(p->arena);
    struct place item = {.parent = at};
    if (given->type != JSON_TREE_ARRAY && given->count > 0)
        problem_add_type(p, at, "jsarray");
    JSON_TREE_FOREACH (given, one) {
        const struct field *fields =
            json_tree_has(one, "secret") ? secret_volume_fields : volume_fields;
        if (problem_expect(p, &item, one, JSON_TREE_OBJECT))
            json_tree_add(list, shape_object(p, one, fields, &item));
        item.index++;
    }
    return list;
}

static const struct json_tree *list_of(const struct json_tree *app)
{
    return json_tree_get(json_tree_get(app, "container"), "volumes");
}

bool volumes_have(const struct json_tree *app, const char *kind)
{
    bool is_found = false;
    JSON_TREE_FOREACH (list_of(app), one)
        is_found = is_found || json_tree_has(one, kind);
    return is_found;
}

// ---- defaults ----

// Instances return to their volumes. So the old one must end before the new one starts, and an
// unreachable one is not replaced.
void volumes_set_defaults(struct problems *p, struct json_tree *holder, const char *upgrade_key,
                          bool is_persistent)
{
    struct json_tree *upgrade = doc_default(holder, upgrade_key, doc_object(p->arena));
    if (upgrade->type == JSON_TREE_OBJECT) {
        doc_default(upgrade, "minimumHealthCapacity", json_tree_new_double(p->arena, 0.5));
        doc_default(upgrade, "maximumOverCapacity", json_tree_new_double(p->arena, 0));
    }
    if (is_persistent)
        doc_default(holder, "unreachableStrategy", doc_text(p->arena, "disabled"));
}

// ---- checks ----

void volume_check_persistent(struct problems *p, const struct json_tree *volume,
                             const struct place *at)
{
    const struct json_tree *persistent = json_tree_get(volume, "persistent");
    const char *path = json_tree_text(volume, "containerPath");
    const char *type = json_tree_text(persistent, "type");
    struct place place = {.parent = at, .name = "persistent"};
    struct place list = {.parent = &place, .name = "constraints"}, item = {.parent = &list};
    if (strchr(path, '/') != NULL || path[0] == '\0' || strcmp(path, ".") == 0 ||
        strcmp(path, "..") == 0)
        problem_add_member(p, at, "containerPath",
                           "of a persistent volume is a name without '/': the directory is in the "
                           "sandbox");
    if (!doc_is(volume, "mode", "RW"))
        problem_add_member(p, at, "mode", "must be RW for a persistent volume");
    if (json_tree_has(persistent, "maxSize") && strcmp(type, "mount") != 0)
        problem_add_member(p, &place, "maxSize",
                           "is for disks of type mount, which are used whole");
    if (json_tree_has(persistent, "maxSize") &&
        json_tree_number(persistent, "maxSize") < json_tree_number(persistent, "size"))
        problem_add_member(p, &place, "maxSize", "must not be less than 'size'");
    if (json_tree_has(persistent, "constraints") && strcmp(type, "root") == 0)
        problem_add(p, &list, "are for disks of type path and mount");
    JSON_TREE_FOREACH (json_tree_get(persistent, "constraints"), one) {
        struct constraint c;
        if (constraint_read(one, &c, NULL) == 0 &&
            (strcmp(c.field, "path") != 0 ||
             (c.op != CONSTRAINT_LIKE && c.op != CONSTRAINT_UNLIKE && c.op != CONSTRAINT_IS)))
            problem_add(p, &item, "must be [\"path\", \"LIKE\", ...], or with UNLIKE or IS");
        item.index++;
    }
}

static void check_external(struct problems *p, const struct json_tree *app,
                           const struct json_tree *volume, const struct place *at)
{
    const struct json_tree *external = json_tree_get(volume, "external");
    struct place place = {.parent = at, .name = "external"};
    if (json_tree_text(json_tree_get(external, "options"), "dvdi/driver")[0] == '\0')
        problem_add_member(p, &place, "options", "must name the driver, as \"dvdi/driver\"");
    if (!json_tree_is_true(external, "shared") && json_tree_number(app, "instances") > 1)
        problem_add(p, &place,
                    "is for one instance, unless the volume is 'shared': %s are asked for",
                    json_tree_text(app, "instances"));
}

static void check_volume(struct problems *p, const struct json_tree *app,
                         const struct json_tree *volume, const struct place *at)
{
    bool is_docker = doc_is(json_tree_get(app, "container"), "type", "DOCKER");
    int count = json_tree_has(volume, "hostPath") + json_tree_has(volume, "persistent") +
                json_tree_has(volume, "external");
    secret_check(p, app, volume, at);
    if (json_tree_has(volume, "secret")) {
        if (is_docker)
            problem_add_member(p, at, "secret",
                               "as a file is for containers of type MESOS; variables of the "
                               "environment can have secrets in both");
        return;
    }
    if (count == 0)
        problem_add_member(p, at, "hostPath", "error.path.missing");
    if (count > 1)
        problem_add(p, at, "must have one of 'hostPath', 'persistent' and 'external'");
    if (json_tree_has(volume, "persistent"))
        volume_check_persistent(p, volume, at);
    if (json_tree_has(volume, "external"))
        check_external(p, app, volume, at);
}

void volumes_check_residence(struct problems *p, const struct residence *r)
{
    const struct json_tree *roles = json_tree_get(r->placement, "acceptedResourceRoles");
    bool takes_unreserved = roles->count == 0;
    JSON_TREE_FOREACH (roles, one)
        takes_unreserved = takes_unreserved || strcmp(one->text, "*") == 0;
    if (strcmp(r->role, "*") == 0)
        problem_add_member(p, r->at, "role",
                           "must not be '*' with persistent volumes, which are reserved for it: "
                           "start the service with --mesos_role");
    if (!takes_unreserved)
        problem_add_member(p, r->placement_at, "acceptedResourceRoles",
                           "must have '*' with persistent volumes, for which unreserved resources "
                           "are reserved");
    if (json_tree_get(r->scheduling, "unreachableStrategy")->type != JSON_TREE_TEXT)
        problem_add_member(p, r->scheduling_at, "unreachableStrategy",
                           "must be \"disabled\" with persistent volumes");
    if (json_tree_number(json_tree_get(r->scheduling, r->upgrade), "maximumOverCapacity") != 0)
        problem_add_member(p, r->scheduling_at, r->upgrade,
                           "must have a maximumOverCapacity of 0 with persistent volumes");
}

void volumes_check(struct problems *p, const struct json_tree *app, const struct place *at)
{
    const struct json_tree *list = list_of(app);
    struct place container = {.parent = at, .name = "container"};
    struct place volumes = {.parent = &container, .name = "volumes"}, item = {.parent = &volumes};
    if (list->count > VOLUMES_MAX) {
        problem_add(p, &volumes, "must not have more than %d volumes", VOLUMES_MAX);
        return;
    }
    JSON_TREE_FOREACH (list, one) {
        const char *path = json_tree_text(one, "containerPath");
        check_volume(p, app, one, &item);
        for (const struct json_tree *other = list->first; other != one; other = other->next)
            if (doc_is(other, "containerPath", path))
                problem_add_member(p, &item, "containerPath", "'%s' is there twice", path);
        item.index++;
    }
    struct residence residence = {
        .role = json_tree_text(app, "role"),
        .placement = app,
        .scheduling = app,
        .at = at,
        .placement_at = at,
        .scheduling_at = at,
        .upgrade = "upgradeStrategy",
    };
    if (volumes_have(app, "persistent"))
        volumes_check_residence(p, &residence);
}

// ---- messages ----

// The option "dvdi/driver" names the driver. All other options go to the driver, without "dvdi/".
static Mesos__V1__Volume__Source *make_external(const struct json_tree *external,
                                                struct arena *arena)
{
    static const char prefix[] = "dvdi/";
    const struct json_tree *options = json_tree_get(external, "options");
    Mesos__V1__Volume__Source *source =
        WIRE_NEW(arena, Mesos__V1__Volume__Source, mesos__v1__volume__source);
    Mesos__V1__Volume__Source__DockerVolume *volume = WIRE_NEW(
        arena, Mesos__V1__Volume__Source__DockerVolume, mesos__v1__volume__source__docker_volume);
    source->has_type = true;
    source->type = SOURCE(DOCKER_VOLUME);
    source->docker_volume = volume;
    volume->name = TEXT(json_tree_text(external, "name"));
    volume->driver = TEXT(json_tree_text(options, "dvdi/driver"));
    volume->driver_options = WIRE_NEW(arena, Mesos__V1__Parameters, mesos__v1__parameters);
    volume->driver_options->parameter =
        arena_calloc(arena, options->count + 1, sizeof(*volume->driver_options->parameter));
    struct json_tree size = {.key = "size", .text = json_tree_text(external, "size")};
    size.next = options->first;
    for (const struct json_tree *one = size.text[0] != '\0' ? &size : options->first; one != NULL;
         one = one->next) {
        if (strcmp(one->key, "dvdi/driver") == 0)
            continue;
        Mesos__V1__Parameter *option = WIRE_NEW(arena, Mesos__V1__Parameter, mesos__v1__parameter);
        option->key = TEXT(one->key + (text_starts_with(one->key, prefix) ? strlen(prefix) : 0));
        option->value = TEXT(one->text);
        volume->driver_options->parameter[volume->driver_options->n_parameter++] = option;
    }
    return source;
}

static Mesos__V1__Volume *make_volume(const struct json_tree *holder, const struct json_tree *one,
                                      struct arena *arena)
{
    Mesos__V1__Volume *volume = WIRE_NEW(arena, Mesos__V1__Volume, mesos__v1__volume);
    volume->container_path = TEXT(json_tree_text(one, "containerPath"));
    volume->mode =
        doc_is(one, "mode", "RW") ? MESOS__V1__VOLUME__MODE__RW : MESOS__V1__VOLUME__MODE__RO;
    if (json_tree_has(one, "secret")) {
        volume->source = WIRE_NEW(arena, Mesos__V1__Volume__Source, mesos__v1__volume__source);
        volume->source->has_type = true;
        volume->source->type = SOURCE(SECRET);
        volume->source->secret = secret_make(holder, json_tree_text(one, "secret"), arena);
    } else if (json_tree_has(one, "external")) {
        volume->source = make_external(json_tree_get(one, "external"), arena);
    } else {
        volume->host_path = TEXT(json_tree_text(one, "hostPath"));
    }
    return volume;
}

void volumes_add(Mesos__V1__ContainerInfo *container, const struct json_tree *holder,
                 const struct json_tree *list, struct arena *arena)
{
    container->volumes = arena_calloc(arena, list->count + 1, sizeof(*container->volumes));
    JSON_TREE_FOREACH (list, one)
        if (!json_tree_has(one, "persistent"))
            container->volumes[container->n_volumes++] = make_volume(holder, one, arena);
}
