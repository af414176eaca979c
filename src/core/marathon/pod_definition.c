// SPDX-License-Identifier: Apache-2.0
//
// Converts a pod between the API's form and the stored form.

#include <string.h>

#include "base/mem.h"
#include "marathon/check.h"
#include "marathon/constraint.h"
#include "marathon/definition_fields.h"
#include "marathon/pod.h"
#include "marathon/secret.h"
#include "marathon/volume.h"

#define LATER(name) ROW(name, FIELD_NOT_YET)

enum { NAME_SIZE_MAX = 63 };

// ---- fields that are neither text nor number ----

// Reads the name of a container, an endpoint or a volume.
static struct json_tree *read_name(struct problems *p, const struct json_tree *given,
                                   const struct place *at)
{
    static const char signs[] = "abcdefghijklmnopqrstuvwxyz0123456789-";
    size_t size = given->type == JSON_TREE_TEXT ? strlen(given->text) : 0;
    if (!problem_expect(p, at, given, JSON_TREE_TEXT))
        return NULL;
    if (size == 0 || size > NAME_SIZE_MAX || strspn(given->text, signs) != size ||
        given->text[0] == '-' || given->text[size - 1] == '-') {
        problem_add(p, at,
                    "must be made of at most %d small letters, digits and hyphens, and neither "
                    "begin nor end with a hyphen",
                    NAME_SIZE_MAX);
        return NULL;
    }
    return doc_text(p->arena, given->text);
}

struct json_tree *pod_read_command(struct problems *p, const struct json_tree *given,
                                   const struct place *at)
{
    static const struct field fields[] = {
        ROW("shell", FIELD_TEXT),
        ROW("argv", FIELD_TEXTS),
        {0},
    };
    if (!problem_expect(p, at, given, JSON_TREE_OBJECT))
        return NULL;
    struct json_tree *shaped = shape_object(p, given, fields, at);
    bool has_shell = json_tree_text(shaped, "shell")[0] != '\0';
    if (has_shell == (json_tree_get(shaped, "argv")->count > 0))
        problem_add(p, at, "needs one of 'shell' and 'argv', which is not empty");
    return shaped;
}

// Converts [{"fieldName", "operator", "value"}] to an app's form of constraints.
static struct json_tree *read_constraints(struct problems *p, const struct json_tree *given,
                                          const struct place *at)
{
    static const struct field fields[] = {
        ROW("fieldName", FIELD_TEXT, .is_required = true),
        ROW("operator", FIELD_TEXT, .is_required = true),
        ROW("value", FIELD_TEXT),
        {0},
    };
    if (!problem_expect(p, at, given, JSON_TREE_ARRAY))
        return NULL;
    struct json_tree *list = doc_list(p->arena);
    struct place item = {.parent = at};
    JSON_TREE_FOREACH (given, one) {
        struct constraint constraint;
        struct error err;
        struct json_tree *words = doc_list(p->arena);
        if (one->type != JSON_TREE_OBJECT) {
            problem_add_type(p, &item, "jsobject");
        } else {
            struct json_tree *shaped = shape_object(p, one, fields, &item);
            JSON_TREE_FOREACH (shaped, word)
                json_tree_add(words, doc_text(p->arena, word->text));
            if (words->count >= 2 && constraint_read(words, &constraint, &err) < 0)
                problem_add(p, &item, "%s", err.text);
        }
        json_tree_add(list, words);
        item.index++;
    }
    return list;
}

// ---- the tables ----

static const char *const image_kinds[] = {"DOCKER", NULL};
static const char *const scalings[] = {"fixed", NULL};

static const struct field exec_fields[] = {
    ROW("command", FIELD_OTHER, .is_required = true, .read = pod_read_command),
    ROW("overrideEntrypoint", FIELD_BOOL),
    {0},
};

static const struct field resource_fields[] = {
    ROW("cpus", FIELD_NUMBER, .fallback = "1.0", .most = 1e6),
    ROW("mem", FIELD_NUMBER, .fallback = "128.0", .most = 1e12),
    ROW("disk", FIELD_NUMBER, .fallback = "0.0", .most = 1e12),
    WHOLE("gpus", "0", 1000),
    {0},
};

static const struct field endpoint_fields[] = {
    ROW("name", FIELD_OTHER, .is_required = true, .read = read_name),
    ROW("containerPort", FIELD_INTEGER, .least = 1, .most = PORT_MAX),
    WHOLE("hostPort", NULL, PORT_MAX),
    ROW("protocol", FIELD_TEXTS),
    ROW("labels", FIELD_MAP),
    ROW("networkNames", FIELD_TEXTS),
    {0},
};

static const struct field image_fields[] = {
    ROW("kind", FIELD_TEXT, .is_required = true, .words = image_kinds),
    ROW("id", FIELD_TEXT, .is_required = true),
    ROW("forcePull", FIELD_BOOL),
    ROW("pullConfig", FIELD_OBJECT, .fields = secret_reference_fields),
    LATER("labels"),
    {0},
};

static const struct field mount_fields[] = {
    ROW("name", FIELD_TEXT, .is_required = true),
    ROW("mountPath", FIELD_TEXT, .is_required = true),
    ROW("readOnly", FIELD_BOOL),
    {0},
};

static const struct field lifecycle_fields[] = {
    ROW("killGracePeriodSeconds", FIELD_NUMBER, .most = SECONDS_MAX),
    {0},
};

static const struct field container_fields[] = {
    ROW("name", FIELD_OTHER, .is_required = true, .read = read_name),
    ROW("exec", FIELD_OBJECT, .fields = exec_fields),
    ROW("resources", FIELD_OBJECT, .fallback = "{}", .fields = resource_fields),
    ROW("resourceLimits", FIELD_OTHER, .read = read_limits),
    ROW("endpoints", FIELD_OBJECTS, .fields = endpoint_fields),
    ROW("image", FIELD_OBJECT, .fields = image_fields),
    ROW("environment", FIELD_MAP, .fields = secret_reference_fields),
    ROW("user", FIELD_TEXT),
    ROW("healthCheck", FIELD_OTHER, .read = pod_health_read),
    ROW("volumeMounts", FIELD_OBJECTS, .fields = mount_fields),
    ROW("artifacts", FIELD_OBJECTS, .fields = fetch_fields),
    ROW("labels", FIELD_MAP),
    ROW("lifecycle", FIELD_OBJECT, .fields = lifecycle_fields),
    ROW("tty", FIELD_BOOL),
    ROW("linuxInfo", FIELD_OBJECT, .fields = linux_fields),
    {0},
};

static const struct field volume_fields[] = {
    ROW("name", FIELD_OTHER, .is_required = true, .read = read_name),
    ROW("host", FIELD_TEXT),
    ROW("persistent", FIELD_OBJECT, .fields = persistent_fields),
    ROW("secret", FIELD_TEXT),
    {0},
};

static const struct field scaling_fields[] = {
    ROW("kind", FIELD_TEXT, .fallback = "fixed", .words = scalings),
    WHOLE("instances", "1", INSTANCES_MAX),
    {0},
};

static const struct field backoff_fields[] = {
    ROW("backoff", FIELD_NUMBER, .fallback = "1.0", .most = SECONDS_MAX),
    ROW("backoffFactor", FIELD_NUMBER, .fallback = "1.15", .least = 1, .most = 1000),
    ROW("maxLaunchDelay", FIELD_NUMBER, .fallback = "300.0", .most = SECONDS_MAX),
    {0},
};

static const struct field upgrade_fields[] = {
    ROW("minimumHealthCapacity", FIELD_NUMBER, .fallback = "1.0", .most = 1),
    ROW("maximumOverCapacity", FIELD_NUMBER, .fallback = "1.0", .most = 1),
    {0},
};

static const struct field placement_fields[] = {
    ROW("constraints", FIELD_OTHER, .read = read_constraints),
    ROW("acceptedResourceRoles", FIELD_TEXTS),
    {0},
};

static const struct field scheduling_fields[] = {
    ROW("backoff", FIELD_OBJECT, .fallback = "{}", .fields = backoff_fields),
    ROW("upgrade", FIELD_OBJECT, .fallback = "{}", .fields = upgrade_fields),
    ROW("placement", FIELD_OBJECT, .fallback = "{}", .fields = placement_fields),
    WORD("killSelection", "YOUNGEST_FIRST", kill_selections),
    ROW("unreachableStrategy", FIELD_OTHER, .fallback = "{}", .read = read_unreachable),
    {0},
};

// The lower limits are the master's minimums for an executor.
static const struct field executor_fields[] = {
    ROW("cpus", FIELD_NUMBER, .fallback = "0.1", .least = 0.01, .most = 1e6),
    ROW("mem", FIELD_NUMBER, .fallback = "32.0", .least = 32, .most = 1e12),
    ROW("disk", FIELD_NUMBER, .fallback = "10.0", .least = 0.001, .most = 1e12),
    {0},
};

static const struct field pod_fields[] = {
    ROW("id", FIELD_TEXT, .is_required = true),
    ROW("labels", FIELD_MAP, .fallback = "{}"),
    ROW("user", FIELD_TEXT),
    ROW("environment", FIELD_MAP, .fallback = "{}", .fields = secret_reference_fields),
    ROW("containers", FIELD_OBJECTS, .fallback = "[]", .fields = container_fields),
    ROW("secrets", FIELD_NAMED, .fields = secret_fields),
    ROW("volumes", FIELD_OBJECTS, .fallback = "[]", .fields = volume_fields),
    ROW("networks", FIELD_OBJECTS, .fallback = "[]", .fields = network_fields),
    ROW("scaling", FIELD_OBJECT, .fallback = "{}", .fields = scaling_fields),
    ROW("scheduling", FIELD_OBJECT, .fallback = "{}", .fields = scheduling_fields),
    ROW("executorResources", FIELD_OBJECT, .fallback = "{}", .fields = executor_fields),
    ROW("role", FIELD_TEXT),
    ROW("legacySharedCgroups", FIELD_BOOL),
    ROW("linuxInfo", FIELD_OBJECT, .fields = linux_fields),
    {0},
};

// ---- the stored form ----

// Maps the fields of a pod to their names in the stored form, which are an app's.
static const struct {
    const char *part; // the object in `scheduling`; "": `scheduling` itself; NULL: the pod
    const char *name;
    const char *kept;
} shared[] = {
    {NULL, "id", "id"},
    {NULL, "labels", "labels"},
    {NULL, "user", "user"},
    {NULL, "environment", "env"},
    {NULL, "containers", "containers"},
    {NULL, "secrets", "secrets"},
    {NULL, "volumes", "volumes"},
    {NULL, "networks", "networks"},
    {NULL, "executorResources", "executorResources"},
    {NULL, "role", "role"},
    {NULL, "legacySharedCgroups", "legacySharedCgroups"},
    {NULL, "linuxInfo", "linuxInfo"},
    {"backoff", "backoff", "backoffSeconds"},
    {"backoff", "backoffFactor", "backoffFactor"},
    {"backoff", "maxLaunchDelay", "maxLaunchDelaySeconds"},
    {"placement", "constraints", "constraints"},
    {"placement", "acceptedResourceRoles", "acceptedResourceRoles"},
    {"", "upgrade", "upgradeStrategy"},
    {"", "killSelection", "killSelection"},
    {"", "unreachableStrategy", "unreachableStrategy"},
};

static struct json_tree *keep(struct arena *arena, const struct json_tree *pod)
{
    const struct json_tree *scheduling = json_tree_get(pod, "scheduling");
    struct json_tree *kept = doc_object(arena);
    for (size_t i = 0; i < ARRAY_COUNT(shared); i++) {
        const struct json_tree *from = pod;
        if (shared[i].part != NULL)
            from =
                shared[i].part[0] != '\0' ? json_tree_get(scheduling, shared[i].part) : scheduling;
        const struct json_tree *value = json_tree_get(from, shared[i].name);
        if (value->type != JSON_TREE_NULL)
            json_tree_set(kept, shared[i].kept, json_tree_copy(arena, value));
    }
    json_tree_set(kept, "instances",
                  json_tree_new_integer(
                      arena, json_tree_integer(json_tree_get(pod, "scaling"), "instances")));
    return kept;
}

static struct json_tree *show_constraints(struct arena *arena, const struct json_tree *kept)
{
    static const char *const names[] = {"fieldName", "operator", "value"};
    struct json_tree *list = doc_list(arena);
    JSON_TREE_FOREACH (kept, one) {
        struct json_tree *object = doc_add_object(arena, list);
        size_t at = 0;
        JSON_TREE_FOREACH (one, word)
            if (at < ARRAY_COUNT(names))
                doc_set_text(arena, object, names[at++], word->text);
    }
    return list;
}

struct json_tree *pod_show(struct arena *arena, const struct json_tree *definition)
{
    struct json_tree *pod = doc_object(arena);
    struct json_tree *scaling = doc_object(arena);
    struct json_tree *scheduling = doc_object(arena);
    json_tree_set(scheduling, "backoff", doc_object(arena));
    json_tree_set(scheduling, "placement", doc_object(arena));
    for (size_t i = 0; i < ARRAY_COUNT(shared); i++) {
        const struct json_tree *value = json_tree_get(definition, shared[i].kept);
        struct json_tree *to = pod;
        if (shared[i].part != NULL)
            to =
                shared[i].part[0] != '\0' ? json_tree_find(scheduling, shared[i].part) : scheduling;
        if (strcmp(shared[i].name, "constraints") == 0)
            json_tree_set(to, "constraints", show_constraints(arena, value));
        else if (value->type != JSON_TREE_NULL)
            json_tree_set(to, shared[i].name, json_tree_copy(arena, value));
        else if (strcmp(shared[i].name, "acceptedResourceRoles") == 0)
            json_tree_set(to, shared[i].name, doc_list(arena));
    }
    doc_set_text(arena, scaling, "kind", "fixed");
    json_tree_set(scaling, "instances",
                  json_tree_new_integer(arena, json_tree_integer(definition, "instances")));
    json_tree_set(pod, "scaling", scaling);
    json_tree_set(pod, "scheduling", scheduling);
    return pod;
}

// ---- reading a pod ----

// Persistent volumes bring the same defaults as in an app.
static void fit_scheduling(struct problems *p, struct json_tree *given)
{
    bool is_persistent = false;
    JSON_TREE_FOREACH (json_tree_get(given, "volumes"), one)
        is_persistent = is_persistent || json_tree_has(one, "persistent");
    if (!is_persistent)
        return;
    struct json_tree *scheduling = doc_default(given, "scheduling", doc_object(p->arena));
    if (scheduling->type == JSON_TREE_OBJECT) // otherwise the table of fields reports it
        volumes_set_defaults(p, scheduling, "upgrade", true);
}

// Defaults to the host's network, and gives an unnamed container network the default name.
static void fit_networks(struct problems *p, const struct definition_rules *rules,
                         struct json_tree *pod)
{
    struct json_tree *networks = json_tree_find(pod, "networks");
    if (networks->count == 0)
        doc_set_text(p->arena, doc_add_object(p->arena, networks), "mode", "host");
    JSON_TREE_FOREACH (networks, one)
        if (doc_is(one, "mode", "container") && json_tree_text(one, "name")[0] == '\0' &&
            rules->default_network != NULL)
            doc_set_text(p->arena, one, "name", rules->default_network);
}

struct json_tree *pod_read(struct problems *p, const struct definition_rules *rules,
                           const struct json_tree *given, const struct definition_order *order,
                           const struct place *at)
{
    if (!problem_expect(p, at, given, JSON_TREE_OBJECT))
        return NULL;
    const char *id = definition_id(p, given, order, at);
    if (id == NULL)
        return NULL;
    struct json_tree *whole = json_tree_copy(p->arena, given);
    doc_set_text(p->arena, whole, "id", id);
    fit_scheduling(p, whole);
    struct json_tree *pod = shape_object(p, whole, pod_fields, at);
    if (p->details != NULL)
        return NULL; // further checks would repeat these problems
    fit_networks(p, rules, pod);
    definition_check_role(p, rules, pod, at);
    pod_check(p, rules, pod, at);
    return p->details == NULL ? keep(p->arena, pod) : NULL;
}
