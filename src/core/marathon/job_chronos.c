// SPDX-License-Identifier: Apache-2.0
//
// Converts jobs from and to Chronos' format.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/job.h"

enum {
    RETRY_SECONDS = 60,
    LATE_SECONDS = 86400, // Chronos makes up for missed runs
    RETRIES_ENDLESS = 1000000000,
};

static void copy(struct problems *p, struct json_tree *to, const char *name,
                 const struct json_tree *from, const char *from_name)
{
    const struct json_tree *value = json_tree_get(from, from_name);
    bool is_empty =
        value->type == JSON_TREE_NULL || (value->type == JSON_TREE_TEXT && value->text[0] == '\0');
    if (!is_empty)
        json_tree_set(to, name, json_tree_copy(p->arena, value));
}

static void copy_if_true(struct problems *p, struct json_tree *to, const struct json_tree *from,
                         const char *name)
{
    if (json_tree_is_true(from, name))
        json_tree_set(to, name, json_tree_new_bool(p->arena, true));
}

// Accepts a string, too: "0.5".
static double number_of(struct problems *p, const struct json_tree *given, const char *name,
                        double fallback)
{
    const struct json_tree *value = json_tree_get(given, name);
    double number = 0;
    if (value->type == JSON_TREE_NULL)
        return fallback;
    if ((value->type != JSON_TREE_NUMBER && value->type != JSON_TREE_TEXT) ||
        text_parse_double(value->text, &number, NULL) < 0)
        problem_add_member(p, NULL, name, "is no number");
    return number != 0 ? number : fallback;
}

// ---- the command ----

static void read_command(struct problems *p, const struct json_tree *given, struct json_tree *run,
                         struct json_tree *artifacts)
{
    const char *command = json_tree_text(given, "command");
    const struct json_tree *shell = json_tree_get(given, "shell");
    if (shell->type == JSON_TREE_BOOL && !json_tree_is_true(given, "shell")) {
        struct json_tree *args = doc_list(p->arena);
        if (command[0] != '\0')
            json_tree_add(args, doc_text(p->arena, command));
        JSON_TREE_FOREACH (json_tree_get(given, "arguments"), one)
            json_tree_add(args, json_tree_copy(p->arena, one));
        json_tree_set(run, "args", args);
        return;
    }
    // A command that is a URL is fetched and then run.
    if ((text_starts_with(command, "http") || text_starts_with(command, "ftp")) &&
        strstr(command, "://") != NULL && strpbrk(command, " ;|&") == NULL) {
        struct json_tree *artifact = doc_add_object(p->arena, artifacts);
        doc_set_text(p->arena, artifact, "uri", command);
        json_tree_set(artifact, "executable", json_tree_new_bool(p->arena, true));
        json_tree_set(artifact, "extract", json_tree_new_bool(p->arena, false));
        command = arena_printf(p->arena, "\".%s\"", strrchr(command, '/'));
    }
    if (command[0] != '\0')
        doc_set_text(p->arena, run, "cmd", command);
}

static bool is_fetched(const struct json_tree *artifacts, const char *uri)
{
    JSON_TREE_FOREACH (artifacts, one)
        if (doc_is(one, "uri", uri))
            return true;
    return false;
}

static struct json_tree *read_artifacts(struct problems *p, const struct json_tree *given)
{
    struct json_tree *artifacts = doc_list(p->arena);
    JSON_TREE_FOREACH (json_tree_get(given, "fetch"), one) {
        struct json_tree *artifact = doc_add_object(p->arena, artifacts);
        copy(p, artifact, "uri", one, "uri");
        copy(p, artifact, "extract", one, "extract");
        copy(p, artifact, "executable", one, "executable");
        copy(p, artifact, "cache", one, "cache");
        copy(p, artifact, "destPath", one, "output_file");
    }
    // A job that was read from the API has each URI in both `fetch` and `uris`.
    JSON_TREE_FOREACH (json_tree_get(given, "uris"), uri) {
        if (uri->type != JSON_TREE_TEXT || is_fetched(artifacts, uri->text))
            continue;
        doc_set_text(p->arena, doc_add_object(p->arena, artifacts), "uri", uri->text);
    }
    return artifacts;
}

static struct json_tree *read_placement(struct problems *p, const struct json_tree *given)
{
    struct json_tree *placement = doc_object(p->arena), *list = doc_list(p->arena);
    struct place place = {.name = "constraints"};
    JSON_TREE_FOREACH (json_tree_get(given, "constraints"), one) {
        struct json_tree *constraint = doc_object(p->arena);
        const char *words[3];
        size_t count = 0;
        JSON_TREE_FOREACH (one, word)
            if (count < ARRAY_COUNT(words) && word->type == JSON_TREE_TEXT)
                words[count++] = word->text;
        if (one->count != ARRAY_COUNT(words) || count != ARRAY_COUNT(words)) {
            problem_add(p, &place, "must be lists like [\"rack\", \"EQUALS\", \"rack-1\"]");
            continue;
        }
        bool is_equals = strcmp(words[1], "EQUALS") == 0;
        doc_set_text(p->arena, constraint, "attribute", words[0]);
        doc_set_text(p->arena, constraint, "operator", is_equals ? "IS" : words[1]);
        doc_set_text(p->arena, constraint, "value", words[2]);
        json_tree_add(list, constraint);
    }
    json_tree_set(placement, "constraints", list);
    return placement;
}

// ---- containers ----

static struct json_tree *read_networks(struct problems *p, const struct json_tree *container,
                                       const struct place *at)
{
    struct json_tree *list = doc_list(p->arena), *network = doc_object(p->arena);
    const char *mode = json_tree_text(container, "network");
    const struct json_tree *infos = json_tree_get(container, "networkInfos");
    JSON_TREE_FOREACH (infos, info) {
        struct json_tree *one = doc_add_object(p->arena, list), *labels = doc_object(p->arena);
        if (json_tree_get(info, "portMappings")->count > 0)
            problem_add_member(p, at, "networkInfos", "jobs have no ports");
        JSON_TREE_FOREACH (json_tree_get(info, "labels"), label)
            doc_set_text(p->arena, labels, json_tree_text(label, "key"),
                         json_tree_text(label, "value"));
        doc_set_text(p->arena, one, "mode", "container");
        doc_set_text(p->arena, one, "name", json_tree_text(info, "name"));
        json_tree_set(one, "labels", labels);
    }
    if (infos->count > 0 || mode[0] == '\0' || text_is_equal_nocase(mode, "HOST"))
        return list;
    bool is_bridge = text_is_equal_nocase(mode, "BRIDGE");
    if (!is_bridge && !text_is_equal_nocase(mode, "USER"))
        problem_add_member(p, at, "network", "must be HOST, BRIDGE or USER");
    doc_set_text(p->arena, network, "mode", is_bridge ? "container/bridge" : "container");
    if (!is_bridge)
        copy(p, network, "name", container, "networkName");
    json_tree_add(list, network);
    return list;
}

static void read_container(struct problems *p, const struct json_tree *given, struct json_tree *run)
{
    const struct json_tree *container = json_tree_get(given, "container");
    struct place place = {.name = "container"};
    struct json_tree *volumes = doc_list(p->arena), *image = doc_object(p->arena);
    if (container->type == JSON_TREE_NULL)
        return;
    JSON_TREE_FOREACH (json_tree_get(container, "volumes"), one) {
        struct json_tree *volume = doc_add_object(p->arena, volumes);
        if (json_tree_has(one, "external"))
            problem_add_member(p, &place, "volumes", "external volumes are not supported");
        copy(p, volume, "containerPath", one, "containerPath");
        copy(p, volume, "hostPath", one, "hostPath");
        doc_set_text(p->arena, volume, "mode",
                     text_is_equal_nocase(json_tree_text(one, "mode"), "RO") ? "RO" : "RW");
    }
    json_tree_set(run, "volumes", volumes);
    json_tree_set(run, "networks", read_networks(p, container, &place));
    if (text_is_equal_nocase(json_tree_text(container, "type"), "MESOS")) {
        struct json_tree *ucr = doc_object(p->arena);
        copy(p, image, "id", container, "image");
        copy(p, image, "forcePull", container, "forcePullImage");
        json_tree_set(ucr, "image", image);
        json_tree_set(run, "ucr", ucr);
        if (json_tree_get(container, "parameters")->count > 0)
            problem_add_member(p, &place, "parameters", "are for containers of type DOCKER");
        return;
    }
    copy(p, image, "image", container, "image");
    copy(p, image, "forcePullImage", container, "forcePullImage");
    copy(p, image, "parameters", container, "parameters");
    json_tree_set(run, "docker", image);
}

// ---- schedules ----

// Drops the UTC offset from a repetition's start, so that `scheduleTimeZone` applies instead.
static const char *drop_offset(struct problems *p, const char *text)
{
    const char *day = strchr(text, '/'), *end = day != NULL ? strchr(day + 1, '/') : NULL;
    const char *time = day != NULL ? strchr(day, 'T') : NULL;
    if (end == NULL || time == NULL || time > end)
        return text;
    size_t size = strcspn(time, "Zz+-/");
    return arena_printf(p->arena, "%.*s%s", (int)(time + size - text), text, end);
}

static int64_t read_epsilon(struct problems *p, const struct json_tree *given)
{
    const char *epsilon = json_tree_text(given, "epsilon");
    struct repetition r;
    struct error err;
    if (epsilon[0] == '\0')
        return LATE_SECONDS;
    if (repetition_read(arena_printf(p->arena, "R//%s", epsilon), &r, &err) < 0) {
        problem_add_member(p, NULL, "epsilon", "'%s' is no period like PT15M", epsilon);
        return LATE_SECONDS;
    }
    return (r.months * INT64_C(30) + r.days) * 86400 + r.seconds;
}

static void read_schedule(struct marathon *m, struct problems *p, const struct json_tree *given,
                          struct json_tree *job)
{
    struct json_tree *list = doc_list(p->arena), *schedule = doc_add_object(p->arena, list);
    const char *text = json_tree_text(given, "schedule");
    const char *zone = json_tree_text(given, "scheduleTimeZone");
    bool is_alone = !json_tree_is_true(given, "concurrent");
    char time[TIME_TEXT_SIZE];
    if (text[0] == '\0') // run once, now
        text = arena_printf(p->arena, "R1/%s/PT24H", marathon_time(marathon_now_ms(m), time));
    doc_set_text(p->arena, schedule, "id", "default");
    doc_set_text(p->arena, schedule, "cron", zone[0] != '\0' ? drop_offset(p, text) : text);
    doc_set_text(p->arena, schedule, "timezone", zone[0] != '\0' ? zone : "UTC");
    doc_set_text(p->arena, schedule, "concurrencyPolicy", is_alone ? "FORBID" : "ALLOW");
    json_tree_set(schedule, "enabled",
                  json_tree_new_bool(p->arena, !json_tree_is_true(given, "disabled")));
    json_tree_set(schedule, "startingDeadlineSeconds",
                  json_tree_new_integer(p->arena, read_epsilon(p, given)));
    json_tree_set(job, "schedules", list);
}

static void read_parents(struct problems *p, const struct json_tree *given, struct json_tree *job)
{
    struct json_tree *list = doc_list(p->arena);
    JSON_TREE_FOREACH (json_tree_get(given, "parents"), one)
        json_tree_set(doc_add_object(p->arena, list), "id", json_tree_copy(p->arena, one));
    json_tree_set(job, "dependencies", list);
    copy_if_true(p, job, given, "disabled");
    copy_if_true(p, job, given, "concurrent");
}

// ---- reading a job ----

static void refuse_unsupported(struct problems *p, const struct json_tree *given)
{
    static const char *const names[] = {"executor", "executorFlags", "taskInfoData"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (json_tree_text(given, names[i])[0] != '\0')
            problem_add_member(p, NULL, names[i], "is not supported");
    if (json_tree_is_true(given, "dataProcessingJobType"))
        problem_add_member(p, NULL, "dataProcessingJobType", "is not supported");
}

struct json_tree *chronos_read(struct marathon *m, struct problems *p,
                               const struct json_tree *given)
{
    struct json_tree *job = doc_object(p->arena), *run = doc_object(p->arena),
                     *restart = doc_object(p->arena);
    if (!problem_expect(p, NULL, given, JSON_TREE_OBJECT))
        return NULL;
    struct json_tree *artifacts = read_artifacts(p, given), *env = doc_object(p->arena);
    double retries = number_of(p, given, "retries", json_tree_has(given, "retries") ? 0 : 2);
    double most = number_of(p, given, "maxCompletionTime", 0);
    refuse_unsupported(p, given);
    copy(p, job, "id", given, "name");
    copy(p, job, "description", given, "description");
    copy(p, job, "owner", given, "owner");
    copy(p, job, "ownerName", given, "ownerName");
    copy_if_true(p, job, given, "softError");
    copy_if_true(p, job, given, "highPriority");
    if (json_tree_get(given, "parents")->count > 0)
        read_parents(p, given, job);
    else
        read_schedule(m, p, given, job);
    read_command(p, given, run, artifacts);
    json_tree_set(run, "cpus", json_tree_new_double(p->arena, number_of(p, given, "cpus", 0.1)));
    json_tree_set(run, "mem", json_tree_new_double(p->arena, number_of(p, given, "mem", 128)));
    json_tree_set(run, "disk", json_tree_new_double(p->arena, number_of(p, given, "disk", 256)));
    JSON_TREE_FOREACH (json_tree_get(given, "environmentVariables"), one)
        doc_set_text(p->arena, env, json_tree_text(one, "name"), json_tree_text(one, "value"));
    json_tree_set(run, "env", env);
    json_tree_set(run, "artifacts", artifacts);
    json_tree_set(run, "placement", read_placement(p, given));
    json_tree_set(run, "maxLaunchDelay", json_tree_new_integer(p->arena, LATE_SECONDS));
    copy(p, run, "user", given, "runAsUser");
    if (most > 0)
        json_tree_set(run, "maxCompletionTime", json_tree_new_integer(p->arena, (int64_t)most));
    doc_set_text(p->arena, restart, "policy", retries > 0 ? "ON_FAILURE" : "NEVER");
    if (retries > 0) {
        json_tree_set(restart, "retries", json_tree_new_double(p->arena, retries));
        json_tree_set(restart, "delaySeconds", json_tree_new_integer(p->arena, RETRY_SECONDS));
    }
    json_tree_set(run, "restart", restart);
    read_container(p, given, run);
    json_tree_set(job, "run", run);
    return p->details == NULL ? job_definition_read(m, p, job, NULL) : NULL;
}

// ---- showing ----

static void put_command(const struct json_tree *run, struct json_writer *w)
{
    const struct json_tree *args = json_tree_get(run, "args");
    const char *cmd = json_tree_text(run, "cmd");
    bool is_program = cmd[0] == '\0' && args->count > 0;
    JSON_KEY_STRING(w, "command", is_program ? args->first->text : cmd);
    JSON_KEY_BOOL(w, "shell", !is_program);
    DOC_OPEN_ARRAY(w, "arguments");
    for (const struct json_tree *one = is_program ? args->first->next : NULL; one != NULL;
         one = one->next)
        json_string(w, one->text);
    json_array_close(w);
}

static void put_files(const struct json_tree *run, struct json_writer *w)
{
    const struct json_tree *artifacts = json_tree_get(run, "artifacts");
    DOC_OPEN_ARRAY(w, "fetch");
    JSON_TREE_FOREACH (artifacts, one) {
        json_object_open(w);
        JSON_KEY_STRING(w, "uri", json_tree_text(one, "uri"));
        JSON_KEY_BOOL(w, "executable", json_tree_is_true(one, "executable"));
        JSON_KEY_BOOL(w, "cache", json_tree_is_true(one, "cache"));
        JSON_KEY_BOOL(w, "extract", json_tree_is_true(one, "extract"));
        DOC_KEY_OPTIONAL(w, "output_file", doc_optional(one, "destPath"));
        json_object_close(w);
    }
    json_array_close(w);
    DOC_OPEN_ARRAY(w, "uris");
    JSON_TREE_FOREACH (artifacts, artifact)
        json_string(w, json_tree_text(artifact, "uri"));
    json_array_close(w);
}

static void put_container(const struct json_tree *run, struct json_writer *w)
{
    const struct json_tree *docker = json_tree_get(run, "docker");
    const struct json_tree *image = json_tree_get(json_tree_get(run, "ucr"), "image");
    const struct json_tree *network = json_tree_get(run, "networks")->first;
    const char *mode = network != NULL ? json_tree_text(network, "mode") : "host";
    bool is_docker = docker->type != JSON_TREE_NULL;
    if (!is_docker && image->type == JSON_TREE_NULL)
        return;
    DOC_OPEN_OBJECT(w, "container");
    JSON_KEY_STRING(w, "type", is_docker ? "DOCKER" : "MESOS");
    JSON_KEY_STRING(w, "image",
                    json_tree_text(is_docker ? docker : image, is_docker ? "image" : "id"));
    JSON_KEY_STRING(w, "network",
                    strcmp(mode, "host") == 0        ? "HOST"
                    : strcmp(mode, "container") == 0 ? "USER"
                                                     : "BRIDGE");
    if (strcmp(mode, "container") == 0)
        JSON_KEY_STRING(w, "networkName", json_tree_text(network, "name"));
    DOC_KEY_RAW(w, "networkInfos", "[]");
    DOC_KEY_TREE(w, "volumes", json_tree_get(run, "volumes"));
    JSON_KEY_BOOL(
        w, "forcePullImage",
        json_tree_is_true(is_docker ? docker : image, is_docker ? "forcePullImage" : "forcePull"));
    if (is_docker)
        DOC_KEY_TREE(w, "parameters", json_tree_get(docker, "parameters"));
    else
        DOC_KEY_RAW(w, "parameters", "[]");
    json_object_close(w);
}

// Formats the rest of a repetition, from its next time on: "R3/2026-01-31T10:00:00.000Z/PT1H".
static const char *text_of_rest(const struct job *job, struct buf *out)
{
    const struct schedule *s = &job->schedule;
    const struct repetition *r = &s->repetition;
    int64_t start = r->is_local ? zone_time(s->zone, r->start) : r->start;
    int64_t next = job->due != INT64_MAX ? job->due : start * 1000;
    int64_t offset = zone_offset(s->zone, next / 1000), minutes = offset / 60;
    char time[TIME_TEXT_SIZE];
    marathon_time(next + offset * 1000, time);
    buf_puts(out, "R");
    if (job->left >= 0)
        buf_printf(out, "%lld", (long long)job->left);
    buf_printf(out, "/%.*s", (int)strlen(time) - 1, time);
    if (offset == 0)
        buf_putc(out, 'Z');
    else
        buf_printf(out, "%c%02d:%02d", minutes < 0 ? '-' : '+',
                   (int)((minutes < 0 ? -minutes : minutes) / 60),
                   (int)((minutes < 0 ? -minutes : minutes) % 60));
    buf_printf(out, "/%s", r->period);
    return out->data;
}

static void put_schedule(const struct job *job, struct json_writer *w)
{
    const struct json_tree *schedule = job_schedule(job->definition);
    const char *text = schedule != NULL ? json_tree_text(schedule, "cron") : "";
    const char *zone = schedule != NULL ? json_tree_text(schedule, "timezone") : "";
    AUTO_BUF struct buf out = BUF_INIT;
    if (job->schedule.is_there && job->schedule.is_repetition)
        text = text_of_rest(job, &out);
    JSON_KEY_STRING(w, "schedule", text);
    JSON_KEY_STRING(w, "scheduleTimeZone", strcmp(zone, "UTC") == 0 ? "" : zone);
}

static void put_time(struct json_writer *w, const char *key, int64_t ms)
{
    char time[TIME_TEXT_SIZE];
    json_key_string(w, key, ms != 0 ? marathon_time(ms, time) : "");
}

static int64_t retries_of(const struct json_tree *run)
{
    const struct json_tree *restart = json_tree_get(run, "restart");
    return !doc_is(restart, "policy", "ON_FAILURE") ? 0
           : json_tree_has(restart, "retries")      ? json_tree_integer(restart, "retries")
                                                    : RETRIES_ENDLESS;
}

bool chronos_is_disabled(const struct job *job)
{
    return job->schedule.is_there ? !job->schedule.is_enabled || job->left == 0
                                  : json_tree_is_true(job->definition, "disabled");
}

static void put_lists(const struct json_tree *run, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "environmentVariables");
    JSON_TREE_FOREACH (json_tree_get(run, "env"), one) {
        json_object_open(w);
        JSON_KEY_STRING(w, "name", one->key);
        JSON_KEY_STRING(w, "value", one->type == JSON_TREE_TEXT ? one->text : "");
        json_object_close(w);
    }
    json_array_close(w);
    DOC_OPEN_ARRAY(w, "constraints");
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(run, "placement"), "constraints"), constraint) {
        const char *op = json_tree_text(constraint, "operator");
        bool is_equals = strcmp(op, "IS") == 0 || strcmp(op, "EQ") == 0;
        json_array_open(w);
        json_string(w, json_tree_text(constraint, "attribute"));
        json_string(w, is_equals ? "EQUALS" : op);
        json_string(w, json_tree_text(constraint, "value"));
        json_array_close(w);
    }
    json_array_close(w);
}

void chronos_show_parents(const struct job *job, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "parents");
    JSON_TREE_FOREACH (json_tree_get(job->definition, "dependencies"), one)
        json_string(w, json_tree_text(one, "id"));
    json_array_close(w);
}

void chronos_show(const struct job *job, struct json_writer *w)
{
    const struct json_tree *definition = job->definition, *run = json_tree_get(definition, "run");
    json_object_open(w);
    JSON_KEY_STRING(w, "name", job->id);
    put_command(run, w);
    JSON_KEY_STRING(w, "executor", "");
    JSON_KEY_STRING(w, "executorFlags", "");
    JSON_KEY_STRING(w, "taskInfoData", "");
    JSON_KEY_I64(w, "retries", retries_of(run));
    JSON_KEY_STRING(w, "owner", json_tree_text(definition, "owner"));
    JSON_KEY_STRING(w, "ownerName", json_tree_text(definition, "ownerName"));
    JSON_KEY_STRING(w, "description", json_tree_text(definition, "description"));
    JSON_KEY_U64(w, "successCount", job->successes);
    JSON_KEY_U64(w, "errorCount", job->failures);
    put_time(w, "lastSuccess", job->last_success);
    put_time(w, "lastError", job->last_failure);
    JSON_KEY_DOUBLE(w, "cpus", json_tree_number(run, "cpus"));
    JSON_KEY_DOUBLE(w, "disk", json_tree_number(run, "disk"));
    JSON_KEY_DOUBLE(w, "mem", json_tree_number(run, "mem"));
    JSON_KEY_BOOL(w, "disabled", chronos_is_disabled(job));
    JSON_KEY_BOOL(w, "softError", json_tree_is_true(definition, "softError"));
    JSON_KEY_BOOL(w, "dataProcessingJobType", false);
    JSON_KEY_U64(w, "errorsSinceLastSuccess", job->failures_in_row);
    put_files(run, w);
    put_lists(run, w);
    JSON_KEY_BOOL(w, "highPriority", json_tree_is_true(definition, "highPriority"));
    JSON_KEY_STRING(w, "runAsUser", json_tree_text(run, "user"));
    JSON_KEY_BOOL(w, "concurrent", !job_is_alone(job));
    JSON_KEY_I64(w, "maxCompletionTime", json_tree_integer(run, "maxCompletionTime"));
    put_container(run, w);
    if (job->parent_count > 0)
        chronos_show_parents(job, w);
    else
        put_schedule(job, w);
    json_object_close(w);
}
