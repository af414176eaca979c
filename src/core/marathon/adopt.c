// SPDX-License-Identifier: Apache-2.0
//
// The definitions go through the API, so that all its rules apply. Instances and reservations are
// built in their stored form, and read from that.

#include "marathon/adopt.h"

#include <stdarg.h>

#include "base/log.h"
#include "base/shell_word.h"
#include "base/uuid.h"
#include "marathon/apps/apps.h"
#include "marathon/batch/jobs/runs.h"
#include "marathon/cron/jobs.h"
#include "marathon/instances/instances.h"
#include "marathon/recovery/loss.h"
#include "marathon/recovery/stamp.h"
#include "marathon/restore.h"
#include "marathon/store.h"
#include "marathon/volumes/reservation.h"
#include "model/value.h"

struct adopting {
    struct marathon *m;
    struct adoption *adoption;
    struct arena *arena;
    const struct json_tree *framework; // in the master's answer
    struct map agents, tasks;          // by id, from the master's answer
    struct map listed;                 // id of an app or a pod -> Marathon's list of its instances
    struct map holders;                // "<app> <uuid>" -> struct instance
    size_t task_count, running_count;  // that were adopted; that Marathon took for running
};

static void complain(struct adopting *a, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void complain(struct adopting *a, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    buf_vprintf(&a->adoption->problems, format, args);
    va_end(args);
    buf_putc(&a->adoption->problems, '\n');
}

// ---- ids ----

// Returns the size of the instance's id in "<instance>.<name>.<incarnation>", or 0 for other ids.
static size_t split_task_id(const char *task_id, const char *name, uint32_t *ret_incarnation)
{
    const char *last = strrchr(task_id, '.');
    size_t size = last != NULL ? (size_t)(last - task_id) : 0, name_size = strlen(name);
    uint64_t number;
    if (size <= name_size + 1 || task_id[size - name_size - 1] != '.' ||
        strncmp(last - name_size, name, name_size) != 0 ||
        text_parse_u64(last + 1, &number, NULL) < 0 || number == 0 || number >= UINT32_MAX)
        return 0;
    *ret_incarnation = (uint32_t)number;
    return size - name_size - 1;
}

// Returns "APP UUID". All forms of an instance's id and labels have the app's id, then that UUID.
static const char *make_key(struct adopting *a, const struct app *app, const char *id)
{
    struct uuid uuid;
    for (size_t at = strlen(app->id); at + UUID_TEXT_SIZE - 1 <= strlen(id); at++) {
        const char *text = arena_strndup(a->arena, id + at, UUID_TEXT_SIZE - 1);
        if (uuid_parse(text, &uuid))
            return arena_printf(a->arena, "%s %s", app->id, text);
    }
    return id;
}

// ---- the framework ----

static void find_framework(struct adopting *a)
{
    const struct adoption *adoption = a->adoption;
    size_t count = 0;
    JSON_TREE_FOREACH (json_tree_get(adoption->state, "frameworks"), one) {
        if (doc_is(one, "name", adoption->name) &&
            (adoption->framework_id == NULL || doc_is(one, "id", adoption->framework_id))) {
            a->framework = one;
            count++;
        }
    }
    if (count == 0)
        complain(a,
                 "state.json has no framework '%s'. Give Marathon's --framework_name, and save "
                 "that file from the leading master, as a user who sees all",
                 adoption->name);
    if (count > 1)
        complain(a, "%zu frameworks are called '%s'. Choose one with --take_over_framework=ID",
                 count, adoption->name);
}

static void check_framework(struct adopting *a)
{
    const struct marathon_options *options = &a->m->options;
    const char *principal = json_tree_text(a->framework, "principal");
    if (json_tree_is_true(a->framework, "connected") || json_tree_is_true(a->framework, "active"))
        complain(a, "Marathon was still connected when state.json was saved. Stop all its copies, "
                    "and save that file again");
    if (strcmp(principal, options->principal != NULL ? options->principal : "") != 0)
        complain(a, "Give Marathon's principal: --mesos_authentication_principal=%s", principal);
    AUTO_FREE char *user = shell_word(json_tree_text(a->framework, "user"));
    if (!doc_is(a->framework, "user", options->user))
        complain(a, "Give Marathon's user: --mesos_user=%s", user);
    if (json_tree_is_true(a->framework, "checkpoint") != a->adoption->has_checkpoint)
        complain(a, "Give Marathon's --%s",
                 a->adoption->has_checkpoint ? "disable_checkpoint" : "checkpoint");
    JSON_TREE_FOREACH (json_tree_get(a->adoption->state, "slaves"), agent)
        map_put(&a->agents, json_tree_text(agent, "id"), agent);
    JSON_TREE_FOREACH (json_tree_get(a->framework, "unreachable_tasks"), task)
        map_put(&a->tasks, json_tree_text(task, "id"), task);
    JSON_TREE_FOREACH (json_tree_get(a->framework, "tasks"), task)
        map_put(&a->tasks, json_tree_text(task, "id"), task);
    if (json_tree_get(a->adoption->state, "recovered_slaves")->count > 0)
        complain(a,
                 "Some agents had not returned to a new master yet. Save state.json again later");
}

// ---- definitions ----

// Moves the lists of instances out of the definitions.
static void take_lists(struct adopting *a, struct json_tree *group)
{
    JSON_TREE_FOREACH (json_tree_get(group, "apps"), app) {
        const char *id = json_tree_text(app, "id");
        if (!json_tree_has(app, "tasks") && !json_tree_has(app, "deployments"))
            complain(a, "'%s' has no list of tasks. Save groups.json with embed=group.apps.tasks",
                     id);
        if (json_tree_get(app, "deployments")->count > 0)
            complain(a,
                     "'%s' is being deployed. Let Marathon finish that, and save both files again",
                     id);
        map_put(&a->listed, id, json_tree_copy(a->arena, json_tree_get(app, "tasks")));
        json_tree_remove(app, "tasks");
        json_tree_remove(app, "deployments");
    }
    JSON_TREE_FOREACH (json_tree_get(group, "pods"), pod)
        map_put(&a->listed, json_tree_text(pod, "id"),
                json_tree_copy(a->arena, json_tree_get(pod, "instances")));
    JSON_TREE_FOREACH (json_tree_get(group, "groups"), inner)
        take_lists(a, inner);
}

// Creates the apps and pods. It leaves no deployment, whose rollback would delete them all.
static void define(struct adopting *a)
{
    struct marathon *m = a->m;
    AUTO_FREE char *body = doc_print(a->adoption->groups);
    struct marathon_answer answer;
    marathon_request(m,
                     &(struct marathon_request){.method = "PUT",
                                                .path = "/v2/groups",
                                                .body = body,
                                                .size = strlen(body),
                                                .client = "Marathon"},
                     &answer, m->now);
    if (answer.status / 100 != 2)
        complain(a, "groups.json is refused: %s", answer.body.size > 0 ? answer.body.data : "");
    else if (answer.warning != NULL)
        log_warning("About Marathon's definitions: %s", answer.warning);
    deployments_cancel(m, answer.deployment);
    marathon_answer_free(&answer);
}

// ---- agents ----

static const char *find_domain(const struct json_tree *agent, const char *part)
{
    const struct json_tree *domain = json_tree_get(json_tree_get(agent, "domain"), "fault_domain");
    return doc_filled(json_tree_text(json_tree_get(domain, part), "name"));
}

// Returns the value of a constraint's field, as an offer of that agent would give it.
static const char *find_value(struct adopting *a, const struct json_tree *agent, const char *field)
{
    if (strcmp(field, "@hostname") == 0)
        return doc_filled(json_tree_text(agent, "hostname"));
    if (strcmp(field, "@region") == 0 || strcmp(field, "@zone") == 0)
        return find_domain(agent, field + 1);
    const struct json_tree *attributes = json_tree_get(agent, "attributes");
    const struct json_tree *value = json_tree_get(attributes, field);
    AUTO_BUF struct buf text = BUF_INIT;
    if (value->type == JSON_TREE_NUMBER)
        scalar_put_text(scalar_from_double(json_tree_number(attributes, field)), &text);
    else if (value->text == NULL || (value->text[0] != '[' && value->text[0] != '{'))
        return value->text;
    else
        for (const char *at = value->text; *at != '\0'; at++)
            if (*at != ' ')
                buf_putc(&text, *at);
    return arena_strdup(a->arena, text.data);
}

static void put_values(struct adopting *a, const struct spec *spec, const struct json_tree *agent,
                       struct json_writer *w)
{
    char **values = arena_calloc(a->arena, spec->constraint_count + 1, sizeof(*values));
    for (size_t i = 0; i < spec->constraint_count; i++)
        values[i] = TEXT(find_value(a, agent, spec->constraints[i].field));
    doc_put_texts(w, "values", values, spec->constraint_count);
}

// ---- instances ----

static const struct json_tree *find_named(const struct json_tree *list, const char *name)
{
    JSON_TREE_FOREACH (list, one)
        if (doc_is(one, "name", name))
            return one;
    return json_tree_get(list, "");
}

// Returns when the master first saw the task in that state, in ms; or `fallback`.
static int64_t find_time(const struct json_tree *task, const char *state, int64_t fallback)
{
    JSON_TREE_FOREACH (json_tree_get(task, "statuses"), status) {
        double seconds = json_tree_number(status, "timestamp");
        if (doc_is(status, "state", state) && seconds > 0 && seconds < 1e12)
            return (int64_t)(seconds * 1000);
    }
    return fallback;
}

// Writes an instance's ports. Marathon's list has only the host ports.
static void put_app_ports(struct adopting *a, const struct app *app, const struct json_tree *listed,
                          struct json_writer *w)
{
    const struct json_tree *port = json_tree_get(listed, "ports")->first;
    bool is_short = false;
    for (size_t i = 0; i < app->current.spec.port_count; i++) {
        int64_t number = 0;
        if (app->current.spec.ports[i].host_port >= 0) {
            is_short |=
                port == NULL || port->text == NULL || text_parse_i64(port->text, &number, NULL) < 0;
            port = port != NULL ? port->next : NULL;
        }
        json_i64(w, number);
    }
    if (is_short || port != NULL)
        complain(a, "Task %s has other ports than its app. Restart '%s' under Marathon first",
                 json_tree_text(listed, "id"), app->id);
}

static void put_pod_ports(const struct app *pod, const struct json_tree *listed,
                          struct json_writer *w)
{
    WIRE_FOREACH (pod->current.definition, containers, container) {
        const struct json_tree *shown =
            find_named(json_tree_get(listed, "containers"), container->name);
        WIRE_FOREACH (container, endpoints, one)
            json_i64(w, json_tree_integer(find_named(json_tree_get(shown, "endpoints"), one->name),
                                          "allocatedHostPort"));
    }
}

// Writes a pod's tasks. The first reconciliation corrects their states, unless they have finished.
static void put_pod_tasks(struct adopting *a, const struct app *pod, const struct json_tree *listed,
                          int64_t since, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "tasks");
    WIRE_FOREACH (pod->current.definition, containers, container) {
        const struct json_tree *shown =
            find_named(json_tree_get(listed, "containers"), container->name);
        const struct json_tree *task = map_get(&a->tasks, json_tree_text(shown, "containerId"));
        if (shown->type == JSON_TREE_NULL)
            complain(a, "Instance %s lacks the container '%s'. Restart '%s' under Marathon first",
                     json_tree_text(listed, "id"), container->name, pod->id);
        json_object_open(w);
        JSON_KEY_STRING(w, "name", container->name);
        JSON_KEY_STRING(w, "state",
                        task != NULL                               ? json_tree_text(task, "state")
                        : doc_is(shown, "status", "TASK_FINISHED") ? "TASK_FINISHED"
                                                                   : "TASK_RUNNING");
        JSON_KEY_BOOL(w, "check", container->health_check != NULL);
        JSON_KEY_I64(w, "since", since);
        JSON_KEY_I64(w, "started", since);
        json_object_close(w);
    }
    json_array_close(w);
}

// `task` is the master's view of one of the instance's tasks.
static void put_task(struct adopting *a, const struct app *app, const struct json_tree *listed,
                     const struct json_tree *task, struct json_writer *w)
{
    const char *agent_id = json_tree_text(task, "slave_id"), *role = json_tree_text(task, "role");
    const struct json_tree *agent = map_get(&a->agents, agent_id);
    agent = agent != NULL ? agent : json_tree_get(task, "");
    int64_t now = marathon_now_ms(a->m), started = find_time(task, "TASK_RUNNING", 0);
    enum instance_state state = doc_is(task, "state", "TASK_UNREACHABLE") ? INSTANCE_UNREACHABLE
                                : doc_is(task, "state", "TASK_STAGING")   ? INSTANCE_STAGING
                                : doc_is(task, "state", "TASK_STARTING")  ? INSTANCE_STARTING
                                                                          : INSTANCE_RUNNING;
    if (role[0] != '\0' && strcmp(role, app->current.spec.role) != 0)
        complain(a, "Task %s has the role '%s', and its app '%s'. Give Marathon's --mesos_role",
                 json_tree_text(task, "id"), role, app->current.spec.role);
    JSON_KEY_I64(w, "state", state);
    JSON_KEY_I64(w, "version", app->current.time);
    JSON_KEY_I64(w, "configured", app->current.configured_at);
    JSON_KEY_I64(w, "staged", find_time(task, "TASK_STARTING", started != 0 ? started : now));
    JSON_KEY_I64(w, "started", started);
    JSON_KEY_I64(w, "unreachable",
                 state == INSTANCE_UNREACHABLE ? find_time(task, "TASK_UNREACHABLE", now) : 0);
    JSON_KEY_BOOL(w, "check", app->current.health != NULL);
    JSON_KEY_STRING(w, "agent", agent_id);
    JSON_KEY_STRING(w, "host",
                    json_tree_text(listed, app->current.spec.is_pod ? "agentHostname" : "host"));
    const char *at = strchr(json_tree_text(agent, "pid"), '@');
    if (at != NULL)
        JSON_KEY_STRING(w, "ip", arena_strndup(a->arena, at + 1, strcspn(at + 1, ":")));
    DOC_KEY_OPTIONAL(w, "region", find_domain(agent, "region"));
    DOC_KEY_OPTIONAL(w, "zone", find_domain(agent, "zone"));
    put_values(a, &app->current.spec, agent, w);
    DOC_OPEN_ARRAY(w, "ports");
    if (app->current.spec.is_pod)
        put_pod_ports(app, listed, w);
    else
        put_app_ports(a, app, listed, w);
    json_array_close(w);
    if (app->current.spec.is_pod)
        put_pod_tasks(a, app, listed, started, w);
}

// Lists a task as Marathon would. Its discovery has a port once for each protocol.
static const struct json_tree *list_task(struct adopting *a, const struct json_tree *task,
                                         const struct json_tree *agent)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    int64_t last = 0;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "host", json_tree_text(agent, "hostname"));
    DOC_OPEN_ARRAY(&w, "ports");
    const struct json_tree *ports = json_tree_get(json_tree_get(task, "discovery"), "ports");
    JSON_TREE_FOREACH (json_tree_get(ports, "ports"), port) {
        int64_t number = json_tree_integer(port, "number");
        bool is_on_host = false;
        JSON_TREE_FOREACH (json_tree_get(json_tree_get(port, "labels"), "labels"), label)
            is_on_host |= doc_is(label, "key", "network-scope") && doc_is(label, "value", "host");
        if (!is_on_host || number == last)
            continue;
        json_i64(&w, number);
        last = number;
    }
    json_array_close(&w);
    json_object_close(&w);
    return doc_parse(a->arena, arena_strdup(a->arena, text.data));
}

const struct json_tree *adopt_describe(struct app *app, const struct json_tree *task,
                                       const struct json_tree *agent, struct arena *arena)
{
    struct adoption adoption = {0};
    struct adopting a = {.m = app->marathon, .adoption = &adoption, .arena = arena};
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    uint32_t incarnation;
    const char *agent_id = json_tree_text(task, "slave_id");
    if (app->current.spec.is_pod || agent == NULL || agent_id[0] == '\0' ||
        split_task_id(json_tree_text(task, "id"), "_app", &incarnation) == 0)
        return NULL;
    map_put(&a.agents, agent_id, (void *)(uintptr_t)agent);
    doc_begin(&w, &text);
    JSON_KEY_I64(&w, "incarnation", incarnation);
    put_task(&a, app, list_task(&a, task, agent), task, &w);
    json_object_close(&w);
    bool fits = adoption.problems.size == 0;
    buf_free(&adoption.problems);
    map_free(&a.agents);
    return fits ? doc_parse(arena, arena_strdup(arena, text.data)) : NULL;
}

// An instance as Marathon lists it, and what the master knows of it.
struct found {
    const char *id;
    uint32_t incarnation;
    bool was_running;             // or starting, for Marathon
    const struct json_tree *task; // NULL: the master has none
};

// Whether a task runs or starts. Marathon also says TASK_STAGING for an instance without a task.
static bool is_active(const char *state)
{
    return strcmp(state, "TASK_RUNNING") == 0 || strcmp(state, "TASK_STARTING") == 0;
}

static struct found find_instance(struct adopting *a, const struct json_tree *listed, bool is_pod)
{
    struct found found = {.id = json_tree_text(listed, "id")};
    if (!is_pod) {
        size_t size = split_task_id(found.id, "_app", &found.incarnation);
        found.task = map_get(&a->tasks, found.id);
        found.was_running = is_active(json_tree_text(listed, "state"));
        found.id = size > 0 ? arena_strndup(a->arena, found.id, size) : found.id;
        return found;
    }
    JSON_TREE_FOREACH (json_tree_get(listed, "containers"), one) {
        const char *task_id = json_tree_text(one, "containerId");
        split_task_id(task_id, json_tree_text(one, "name"), &found.incarnation);
        found.task = found.task != NULL ? found.task : map_get(&a->tasks, task_id);
        found.was_running |= is_active(json_tree_text(one, "status"));
    }
    return found;
}

// Adopts an instance that has a task, or whose task has just ended and has left its own volumes.
static void adopt_instance(struct adopting *a, struct app *app, const struct json_tree *listed)
{
    struct found found = find_instance(a, listed, app->current.spec.is_pod);
    a->running_count += found.was_running;
    if (found.task == NULL && (!found.was_running || app->current.spec.volume_count == 0))
        return;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_I64(&w, "incarnation", found.incarnation);
    if (found.task != NULL)
        put_task(a, app, listed, found.task, &w);
    json_object_close(&w);
    struct instance *i =
        found.id[0] != '\0' && !map_has(instances_all(a->m), found.id)
            ? instance_read(app, found.id, doc_parse(a->arena, arena_strdup(a->arena, text.data)))
            : NULL;
    if (i == NULL) {
        complain(a, "The instance '%s' of '%s' is listed twice, or has no agent", found.id,
                 app->id);
        return;
    }
    instance_keep(i);
    map_put(&a->holders, make_key(a, app, i->id), i);
    a->task_count += found.task != NULL;
}

// ---- reservations ----

static const char *find_label(const struct json_tree *resource, const char *key)
{
    const struct json_tree *info = json_tree_get(resource, "reservations")->last;
    info = info != NULL ? info : json_tree_get(resource, "reservation");
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(info, "labels"), "labels"), label)
        if (doc_is(label, "key", key))
            return json_tree_text(label, "value");
    return "";
}

// The volume for `path` among the ids of one reservation's volumes: "<app>#<name>#<uuid>".
static const char *find_volume(const struct json_tree *ids, const char *path, struct arena *arena)
{
    const char *slash = strrchr(path, '/');
    const char *middle = arena_printf(arena, "#%s#", slash != NULL ? slash + 1 : path);
    JSON_TREE_FOREACH (ids, id)
        if (strstr(id->text, middle) != NULL)
            return id->text;
    return NULL;
}

// Skips a reservation that fits no app. It stays on its agent, like any unknown reservation.
static void adopt_reservation(struct adopting *a, const struct json_tree *agent, const char *role,
                              const char *label, const struct json_tree *ids)
{
    char *app_id =
        arena_printf(a->arena, "/%.*s", (int)strcspn(ids->first->text, "#"), ids->first->text);
    for (char *at = app_id; *at != '\0'; at++)
        *at = *at == '_' ? '/' : *at;
    const struct app *app = app_find(a->m, app_id);
    if (app == NULL || app->current.spec.volume_count != ids->count ||
        strcmp(role, app->current.spec.role) != 0 || map_has(reservations_all(a->m), label))
        return;
    const struct instance *holder = map_get(&a->holders, make_key(a, app, label));
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "app", app->id);
    if (holder != NULL && holder->reservation == NULL)
        JSON_KEY_STRING(&w, "instance", holder->id);
    JSON_KEY_STRING(&w, "role", role);
    JSON_KEY_STRING(&w, "agent", json_tree_text(agent, "id"));
    JSON_KEY_BOOL(&w, "used", true);
    JSON_KEY_I64(&w, "since", marathon_now_ms(a->m));
    put_values(a, &app->current.spec, agent, &w);
    DOC_OPEN_ARRAY(&w, "volumes");
    for (size_t i = 0; i < app->current.spec.volume_count; i++) {
        const char *id = find_volume(ids, app->current.spec.volumes[i].path, a->arena);
        if (id == NULL)
            return;
        json_object_open(&w);
        JSON_KEY_STRING(&w, "path", app->current.spec.volumes[i].path);
        JSON_KEY_STRING(&w, "uuid", strrchr(id, '#') + 1);
        JSON_KEY_STRING(&w, "id", id);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    reservation_restore(a->m, label, doc_parse(a->arena, arena_strdup(a->arena, text.data)));
    marathon_keep(a->m, &stored_reservation, label);
}

static void adopt_reservations(struct adopting *a, const struct json_tree *agent)
{
    JSON_TREE_FOREACH (json_tree_get(agent, "reserved_resources_full"), role) {
        struct map labels = MAP_INIT; // -> a list of the ids of its volumes
        JSON_TREE_FOREACH (role, resource) {
            const char *id =
                json_tree_text(json_tree_get(json_tree_get(resource, "disk"), "persistence"), "id");
            const char *label = find_label(resource, "marathon_task_id");
            if (id[0] == '\0' || label[0] == '\0' ||
                strcmp(find_label(resource, "marathon_framework_id"), a->m->framework_id) != 0)
                continue;
            if (!map_has(&labels, label))
                map_put(&labels, label, doc_list(a->arena));
            json_tree_add(map_get(&labels, label), doc_text(a->arena, id));
        }
        MAP_FOREACH (&labels, entry)
            adopt_reservation(a, agent, role->key != NULL ? role->key : "", entry->key,
                              entry->value);
        map_free(&labels);
    }
}

// Reports each instance whose reservation is missing, since it would get new, empty volumes.
static void check_holders(struct adopting *a)
{
    MAP_FOREACH (instances_all(a->m), entry) {
        const struct instance *i = entry->value;
        if (i->app->current.spec.volume_count > 0 && i->reservation == NULL)
            complain(a,
                     "state.json lacks the volumes of %s. Let its agent return, and save that "
                     "file as a user who sees the role '%s'",
                     i->id, i->app->current.spec.role);
    }
    if (a->running_count > 0 && a->task_count == 0)
        complain(a,
                 "state.json has none of Marathon's tasks. Save it as a user who sees all tasks");
}

// ---- the service's own framework ----

bool marathon_lacks_framework(const struct marathon *m)
{
    if (m->framework_id[0] != '\0')
        return false;
    // A framework that a master has removed leaves only scheduled, inactive and marked instances.
    MAP_FOREACH (instances_all(m), entry) {
        const struct instance *i = entry->value;
        if (i->state != INSTANCE_SCHEDULED && i->state != INSTANCE_INACTIVE && !i->is_torn_down)
            return true;
    }
    return false;
}

void marathon_restore_framework(struct marathon *m, const char *framework_id)
{
    mem_free(m->framework_id);
    m->framework_id = mem_strdup(framework_id);
    restore_ask_first(m); // it had no framework to ask about
}

const char *marathon_confirm_framework(struct marathon *m, const struct json_tree *tasks)
{
    uint32_t incarnation;
    if (tasks != NULL)
        JSON_TREE_FOREACH (tasks, task)
            if (!doc_is(task, "framework_id", m->framework_id) &&
                doc_is(task, "state", "TASK_RUNNING") &&
                instance_of_task(m, json_tree_text(task, "id"), &incarnation) != NULL)
                return json_tree_text(task, "framework_id");
    marathon_keep(m, &stored_framework, "");
    return NULL;
}

void marathon_note_loss(struct marathon *m)
{
    if (m->epochs->restored_at != 0)
        return; // a backup has met the framework that the service had meanwhile
    loss_note(m);
    runs_skip_lost_numbers(m);
}

void marathon_note_predecessor(struct marathon *m, const char *framework_id, bool has_tasks)
{
    m->predecessor_has_tasks = has_tasks;
    mem_free(m->predecessor_id);
    m->predecessor_id = framework_id != NULL ? mem_strdup(framework_id) : NULL;
}

// ---- all of it ----

bool marathon_has_content(const struct marathon *m)
{
    return apps_all(m)->count > 0 || jobs_exist(m) || instances_all(m)->count > 0 ||
           reservations_have_label(m);
}

static void adopt(struct adopting *a, struct instant now)
{
    const struct buf *problems = &a->adoption->problems;
    if (!doc_is(a->adoption->groups, "id", "/") || !json_tree_has(a->adoption->groups, "groups"))
        complain(a, "groups.json is not Marathon's answer to /v2/groups, with all groups");
    take_lists(a, a->adoption->groups);
    find_framework(a);
    if (a->framework != NULL)
        check_framework(a);
    if (problems->size > 0)
        return;
    marathon_take_over(a->m, json_tree_text(a->framework, "id"), now);
    a->m->epochs->awaits_nodes = false; // Marathon's lists have all tasks and volumes
    define(a);
    if (problems->size > 0)
        return;
    MAP_FOREACH (&a->listed, entry) {
        struct app *app = app_find(a->m, entry->key);
        JSON_TREE_FOREACH ((const struct json_tree *)entry->value, listed)
            if (app != NULL)
                adopt_instance(a, app, listed);
    }
    MAP_FOREACH (&a->agents, entry)
        adopt_reservations(a, entry->value);
    check_holders(a);
}

bool marathon_adopt(struct marathon *m, struct adoption *adoption, struct instant now)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct adopting a = {.m = m, .adoption = adoption, .arena = arena};
    adopt(&a, now);
    if (adoption->problems.size == 0) {
        marathon_keep(m, &stored_framework, "");
        log_info("Took over from Marathon, framework %s: %zu apps and pods, %zu instances that go "
                 "on running, %zu reservations with volumes",
                 m->framework_id, apps_all(m)->count, a.task_count, reservations_all(m)->count);
    }
    map_free(&a.agents);
    map_free(&a.tasks);
    map_free(&a.listed);
    map_free(&a.holders);
    return adoption->problems.size == 0;
}
