// SPDX-License-Identifier: Apache-2.0
//
// Job definitions in Metronome's format, with a few more fields for Chronos' features. The `run`
// part is converted to an app and validated as one.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/definition.h"
#include "marathon/definition_fields.h"
#include "marathon/job.h"

enum { AWAY_SECONDS = 300 };

static const char *const policies[] = {"ALLOW", "FORBID", NULL};
static const char *const restarts[] = {"NEVER", "ON_FAILURE", NULL};
static const char *const operators[] = {"IS", "EQ", "LIKE", "UNLIKE", NULL};
static const char *const kinds[] = {"docker", NULL};

// Accepts any value. It is validated later, as a field of the run's app.
static struct json_tree *read_any(struct problems *p, const struct json_tree *given,
                                  const struct place *at)
{
    (void)at;
    return json_tree_copy(p->arena, given);
}

static struct json_tree *read_any_list(struct problems *p, const struct json_tree *given,
                                       const struct place *at)
{
    return given->count == 0 ? doc_list(p->arena) : read_any(p, given, at);
}

static struct json_tree *read_schedule_text(struct problems *p, const struct json_tree *given,
                                            const struct place *at)
{
    struct cron cron;
    struct repetition repetition;
    struct error err;
    if (given->type != JSON_TREE_TEXT)
        problem_add_type(p, at, "jsstring");
    else if ((given->text[0] == 'R' ? repetition_read(given->text, &repetition, &err)
                                    : cron_read(given->text, &cron, &err)) < 0)
        problem_add(p, at, "%s", err.text);
    else
        return doc_text(p->arena, given->text);
    return NULL;
}

static const struct field schedule_fields[] = {
    ROW("id", FIELD_TEXT, .is_required = true),
    ROW("cron", FIELD_OTHER, .is_required = true, .read = read_schedule_text),
    ROW("timezone", FIELD_TEXT, .fallback = "UTC"),
    PERIOD("startingDeadlineSeconds", "900"),
    ROW("concurrencyPolicy", FIELD_TEXT, .fallback = "ALLOW", .words = policies),
    SWITCH("enabled", "true"),
    {0},
};

static const struct field constraint_fields[] = {
    ROW("attribute", FIELD_TEXT, .is_required = true),
    ROW("operator", FIELD_TEXT, .is_required = true, .words = operators),
    ROW("value", FIELD_TEXT),
    {0},
};

static const struct field placement_fields[] = {
    ROW("constraints", FIELD_OBJECTS, .fallback = "[]", .fields = constraint_fields),
    {0},
};

static const struct field restart_fields[] = {
    ROW("policy", FIELD_TEXT, .fallback = "NEVER", .words = restarts),
    PERIOD("activeDeadlineSeconds", NULL),
    ROW("retries", FIELD_INTEGER, .most = SECONDS_MAX),
    ROW("delaySeconds", FIELD_INTEGER, .most = SECONDS_MAX),
    {0},
};

static const struct field image_fields[] = {
    ROW("id", FIELD_TEXT, .is_required = true),
    ROW("kind", FIELD_TEXT, .fallback = "docker", .words = kinds),
    SWITCH("forcePull", "false"),
    {0},
};

static const struct field ucr_fields[] = {
    ROW("image", FIELD_OBJECT, .is_required = true, .fields = image_fields),
    SWITCH("privileged", "false"),
    {0},
};

static const struct field docker_fields[] = {
    ROW("image", FIELD_TEXT, .is_required = true),
    SWITCH("forcePullImage", "false"),
    SWITCH("privileged", "false"),
    ROW("parameters", FIELD_OBJECTS, .fallback = "[]", .fields = parameter_fields),
    {0},
};

static const struct field run_fields[] = {
    ROW("cpus", FIELD_NUMBER, .fallback = "1.0", .least = 0.001, .most = 1e6),
    ROW("mem", FIELD_NUMBER, .fallback = "128.0", .most = 1e12),
    ROW("disk", FIELD_NUMBER, .fallback = "0.0", .most = 1e12),
    ROW("gpus", FIELD_INTEGER, .fallback = "0", .most = 1000),
    ROW("cmd", FIELD_TEXT),
    ROW("args", FIELD_TEXTS),
    ROW("user", FIELD_TEXT),
    ROW("env", FIELD_OTHER, .fallback = "{}", .read = read_any),
    ROW("placement", FIELD_OBJECT, .fallback = "{}", .fields = placement_fields),
    ROW("artifacts", FIELD_OBJECTS, .fallback = "[]", .fields = fetch_fields),
    PERIOD("maxLaunchDelay", "3600"),
    ROW("docker", FIELD_OBJECT, .fields = docker_fields),
    ROW("ucr", FIELD_OBJECT, .fields = ucr_fields),
    ROW("volumes", FIELD_OTHER, .fallback = "[]", .read = read_any_list),
    ROW("restart", FIELD_OBJECT, .fallback = "{}", .fields = restart_fields),
    ROW("taskKillGracePeriodSeconds", FIELD_INTEGER, .most = SECONDS_MAX),
    ROW("secrets", FIELD_OTHER, .fallback = "{}", .read = read_any),
    ROW("networks", FIELD_OTHER, .fallback = "[]", .read = read_any_list),
    PERIOD("maxCompletionTime", NULL),
    {0},
};

static const struct field dependency_fields[] = {
    ROW("id", FIELD_TEXT, .is_required = true),
    {0},
};

static const struct field job_fields[] = {
    ROW("id", FIELD_TEXT, .is_required = true),
    ROW("description", FIELD_TEXT),
    ROW("dependencies", FIELD_OBJECTS, .fallback = "[]", .fields = dependency_fields),
    ROW("labels", FIELD_MAP, .fallback = "{}"),
    ROW("schedules", FIELD_OBJECTS, .fallback = "[]", .fields = schedule_fields),
    ROW("run", FIELD_OBJECT, .is_required = true, .fields = run_fields),
    // From Chronos.
    ROW("owner", FIELD_TEXT),
    ROW("ownerName", FIELD_TEXT),
    SWITCH("concurrent", NULL),
    SWITCH("disabled", NULL),
    SWITCH("softError", NULL),
    SWITCH("highPriority", NULL),
    {0},
};

// ---- the app of a run ----

static void copy_member(struct problems *p, struct json_tree *to, const char *name,
                        const struct json_tree *from, const char *from_name)
{
    const struct json_tree *value = json_tree_get(from, from_name);
    bool is_empty =
        (value->type == JSON_TREE_ARRAY || value->type == JSON_TREE_OBJECT) && value->count == 0;
    if (value->type != JSON_TREE_NULL && !is_empty)
        json_tree_set(to, name, json_tree_copy(p->arena, value));
}

// EQ is the former name of IS. Metronome ignores a constraint without a value.
static struct json_tree *make_constraints(struct problems *p, const struct json_tree *run)
{
    struct json_tree *list = doc_list(p->arena);
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(run, "placement"), "constraints"), one) {
        const char *op = json_tree_text(one, "operator");
        struct json_tree *constraint = doc_list(p->arena);
        if (json_tree_text(one, "value")[0] == '\0')
            continue;
        json_tree_add(constraint, doc_text(p->arena, json_tree_text(one, "attribute")));
        json_tree_add(constraint, doc_text(p->arena, strcmp(op, "EQ") == 0 ? "IS" : op));
        json_tree_add(constraint, doc_text(p->arena, json_tree_text(one, "value")));
        json_tree_add(list, constraint);
    }
    return list;
}

static struct json_tree *make_container(struct problems *p, const struct json_tree *run)
{
    const struct json_tree *docker = json_tree_get(run, "docker"), *ucr = json_tree_get(run, "ucr");
    const struct json_tree *image = json_tree_get(ucr, "image");
    const struct json_tree *network = json_tree_get(run, "networks")->first;
    bool is_plain = docker->type == JSON_TREE_NULL && ucr->type == JSON_TREE_NULL;
    bool is_on_host = network == NULL || doc_is(network, "mode", "host");
    if (is_plain && json_tree_get(run, "volumes")->count == 0 && is_on_host)
        return NULL;
    struct json_tree *container = doc_object(p->arena);
    bool is_docker = docker->type != JSON_TREE_NULL;
    doc_set_text(p->arena, container, "type", is_docker ? "DOCKER" : "MESOS");
    copy_member(p, container, "volumes", run, "volumes");
    if (!is_on_host)
        json_tree_set(container, "portMappings", doc_list(p->arena));
    if (is_docker) {
        copy_member(p, container, "docker", run, "docker");
    } else if (!is_plain) {
        struct json_tree *of_ucr = doc_object(p->arena);
        copy_member(p, of_ucr, "image", image, "id");
        copy_member(p, of_ucr, "forcePullImage", image, "forcePull");
        copy_member(p, of_ucr, "privileged", ucr, "privileged");
        json_tree_set(container, "docker", of_ucr);
    }
    return container;
}

// Appends the arguments to `cmd`, or else splits them at spaces and adds them to `args`.
static void add_arguments(struct problems *p, struct json_tree *app, const char *arguments)
{
    const char *cmd = json_tree_text(app, "cmd");
    if (cmd[0] != '\0') {
        doc_set_text(p->arena, app, "cmd", arena_printf(p->arena, "%s %s", cmd, arguments));
        return;
    }
    struct json_tree *args = json_tree_find(app, "args");
    if (args == NULL) {
        args = doc_list(p->arena);
        json_tree_set(app, "args", args);
    }
    for (const char *at = arguments + strspn(arguments, " "); *at != '\0'; at += strspn(at, " ")) {
        size_t size = strcspn(at, " ");
        json_tree_add(args, doc_text(p->arena, arena_strndup(p->arena, at, size)));
        at += size;
    }
}

struct json_tree *job_app_read(struct marathon *m, struct problems *p,
                               const struct json_tree *definition, const char *app_id,
                               const char *arguments)
{
    static const struct {
        const char *app, *run;
    } members[] = {
        {"cpus", "cpus"},         {"mem", "mem"},
        {"disk", "disk"},         {"gpus", "gpus"},
        {"cmd", "cmd"},           {"args", "args"},
        {"user", "user"},         {"env", "env"},
        {"fetch", "artifacts"},   {"secrets", "secrets"},
        {"networks", "networks"}, {"taskKillGracePeriodSeconds", "taskKillGracePeriodSeconds"},
    };
    struct place place = {.name = "run"};
    const struct json_tree *run = json_tree_get(definition, "run");
    const struct json_tree *delay = json_tree_get(json_tree_get(run, "restart"), "delaySeconds");
    struct json_tree *app = doc_object(p->arena), *container = make_container(p, run);
    for (size_t i = 0; i < ARRAY_COUNT(members); i++)
        copy_member(p, app, members[i].app, run, members[i].run);
    copy_member(p, app, "labels", definition, "labels");
    json_tree_set(app, "constraints", make_constraints(p, run));
    if (container != NULL)
        json_tree_set(app, "container", container);
    if (container == NULL || json_tree_find(container, "portMappings") == NULL)
        json_tree_set(app, "portDefinitions", doc_list(p->arena));
    if (delay->type != JSON_TREE_NULL) {
        json_tree_set(app, "backoffSeconds", json_tree_copy(p->arena, delay));
        json_tree_set(app, "backoffFactor", json_tree_new_double(p->arena, 1));
        json_tree_set(app, "maxLaunchDelaySeconds", json_tree_copy(p->arena, delay));
    }
    struct json_tree *away = doc_object(p->arena);
    json_tree_set(away, "inactiveAfterSeconds", json_tree_new_integer(p->arena, AWAY_SECONDS));
    json_tree_set(away, "expungeAfterSeconds", json_tree_new_integer(p->arena, 2L * AWAY_SECONDS));
    json_tree_set(app, "unreachableStrategy", away);
    if (arguments != NULL && arguments[0] != '\0')
        add_arguments(p, app, arguments);
    struct definition_order order = {.base = "/", .id = app_id};
    struct definition_rules rules = m->rules;
    rules.enforcing = NULL; // runs have the service's own role
    return definition_read(p, &rules, app, &order, &place);
}

// ---- reading a job ----

// Accepts Metronome's ids and Chronos' names: words of letters, digits, '-', '_' and '#', joined by
// dots or spaces.
static bool is_id(const char *id)
{
    char before = '.';
    for (const char *at = id; *at != '\0'; at++) {
        bool is_letter =
            (*at >= 'a' && *at <= 'z') || (*at >= 'A' && *at <= 'Z') || (*at >= '0' && *at <= '9');
        bool is_sign = *at == '-' || *at == '_' || *at == '#';
        bool is_joint = *at == '.' || *at == ' ';
        if ((!is_letter && !is_sign && !is_joint) || (is_joint && (before == '.' || before == ' ')))
            return false;
        before = *at;
    }
    return before != '.' && before != ' ' && strlen(id) <= JOB_ID_SIZE_MAX;
}

static void refuse_unknown(struct problems *p, const struct json_tree *given,
                           const struct field *fields, const struct place *at)
{
    // These only appear in responses. They are accepted so that a response can be sent back.
    static const char *const shown[] = {"activeRuns", "history", "historySummary"};
    if (given->type != JSON_TREE_OBJECT)
        return; // shape_object has reported it
    JSON_TREE_FOREACH (given, one) {
        bool is_known = one->type == JSON_TREE_NULL;
        for (const struct field *f = fields; f->name != NULL && !is_known; f++)
            is_known = strcmp(f->name, one->key) == 0;
        for (size_t i = 0; i < ARRAY_COUNT(shown) && fields == job_fields; i++)
            is_known = is_known || strcmp(shown[i], one->key) == 0;
        if (!is_known)
            problem_add_member(p, at, one->key, "is no field of a job");
    }
}

const struct json_tree *job_schedule(const struct json_tree *definition)
{
    return json_tree_get(definition, "schedules")->first;
}

static void check_schedules(struct marathon *m, struct problems *p, struct json_tree *job)
{
    struct json_tree *schedules = json_tree_find(job, "schedules");
    struct place place = {.name = "schedules"}, item = {.parent = &place};
    if (schedules->count > 1)
        problem_add(p, &place, "a job can have one schedule");
    if (schedules->count > 0 && json_tree_get(job, "dependencies")->count > 0)
        problem_add(p, &place, "a job that follows others has no schedule of its own");
    JSON_TREE_FOREACH (schedules, schedule) {
        const char *zone = json_tree_text(schedule, "timezone"),
                   *text = json_tree_text(schedule, "cron");
        const struct zone *found;
        if (!zone_find(&m->zones, zone, &found))
            problem_add_member(p, &item, "timezone",
                               "no time zone is called '%s'; names are like Europe/London", zone);
        if (text_starts_with(text, "R") && strstr(text, "//") != NULL) { // an empty start means now
            char time[TIME_TEXT_SIZE];
            int digits = (int)(strstr(text, "//") - text);
            doc_set_text(p->arena, schedule, "cron",
                         arena_printf(p->arena, "%.*s/%s/%s", digits, text,
                                      marathon_time(marathon_now_ms(m), time), text + digits + 2));
        }
        item.index++;
    }
}

// Jobs have no persistent or external volumes: the data would have no owner after the run.
static void check_volumes(struct problems *p, const struct json_tree *job)
{
    struct place run = {.name = "run"}, volumes = {.parent = &run, .name = "volumes"};
    struct place item = {.parent = &volumes};
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(job, "run"), "volumes"), volume) {
        static const char *const others[] = {"persistent", "external"};
        for (size_t i = 0; i < ARRAY_COUNT(others); i++)
            if (json_tree_has(volume, others[i]))
                problem_add_member(p, &item, others[i],
                                   "is for apps: jobs have volumes of the host");
        item.index++;
    }
}

static void check_parameters(struct problems *p, const struct json_tree *job)
{
    struct place run = {.name = "run"}, docker = {.parent = &run, .name = "docker"};
    const struct json_tree *from = json_tree_get(json_tree_get(job, "run"), "docker");
    JSON_TREE_FOREACH (json_tree_get(from, "parameters"), one)
        if (doc_is(one, "key", "name"))
            problem_add_member(p, &docker, "parameters",
                               "cannot have 'name': Mesos names containers itself");
}

struct json_tree *job_definition_read(struct marathon *m, struct problems *p,
                                      const struct json_tree *given, const char *id)
{
    struct place id_place = {.name = "id"}, run_place = {.name = "run"};
    if (!problem_expect(p, NULL, given, JSON_TREE_OBJECT))
        return NULL;
    struct json_tree *whole = json_tree_copy(p->arena, given);
    if (id != NULL)
        doc_set_text(p->arena, whole, "id", id);
    struct json_tree *job = shape_object(p, whole, job_fields, NULL);
    refuse_unknown(p, given, job_fields, NULL);
    refuse_unknown(p, json_tree_get(given, "run"), run_fields, &run_place);
    if (p->details != NULL)
        return NULL; // further checks would repeat these problems
    if (!is_id(json_tree_text(job, "id")))
        problem_add(p, &id_place,
                    "must be words of letters, digits and hyphens, joined by dots, with at most %d "
                    "characters",
                    JOB_ID_SIZE_MAX);
    check_schedules(m, p, job);
    check_volumes(p, job);
    check_parameters(p, job);
    job_app_read(m, p, job, "/job", NULL);
    return p->details == NULL ? job : NULL;
}

void schedule_read(const struct marathon *m, const struct json_tree *definition,
                   struct schedule *ret_schedule)
{
    const struct json_tree *from = job_schedule(definition);
    struct schedule s = {0};
    *ret_schedule = s;
    if (from == NULL)
        return;
    const char *text = json_tree_text(from, "cron");
    s.is_repetition = text[0] == 'R';
    s.is_there = (s.is_repetition ? repetition_read(text, &s.repetition, NULL)
                                  : cron_read(text, &s.cron, NULL)) == 0;
    s.is_enabled = json_tree_is_true(from, "enabled");
    s.is_alone = doc_is(from, "concurrencyPolicy", "FORBID");
    // With an unknown time zone the job does not run, rather than run at the wrong time.
    s.is_there = s.is_there && zone_find(&m->zones, json_tree_text(from, "timezone"), &s.zone);
    s.deadline_ms = json_tree_integer(from, "startingDeadlineSeconds") * 1000;
    *ret_schedule = s;
}
