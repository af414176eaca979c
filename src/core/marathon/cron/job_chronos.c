// SPDX-License-Identifier: Apache-2.0
//
// Converts jobs from and to Chronos' format.

#include <math.h>
#include <string.h>

#include "marathon/cron/job.h"

enum {
    RETRY_SECONDS = 60,
    LATE_SECONDS = 86400, // Chronos makes up for missed runs
    RETRIES_ENDLESS = 1000000000,
};

// ---- the command ----

static Marathon__Artifact *add_artifact(struct arena *arena, Marathon__Run *run, char *uri)
{
    WIRE_PUSH(run, artifacts, WIRE_NEW(arena, Marathon__Artifact, marathon__artifact))->uri = uri;
    return run->artifacts[run->n_artifacts - 1];
}

static void read_artifacts(struct arena *arena, const Marathon__ChronosJob *given,
                           Marathon__Run *run)
{
    struct map seen = MAP_INIT;
    WIRE_RESERVE(arena, run, artifacts, given->n_fetch + given->n_uris + 1); // and the command
    WIRE_FOREACH (given, fetch, one) {
        Marathon__Artifact *artifact = add_artifact(arena, run, one->uri);
        WIRE_SET(artifact, extract, one->extract);
        WIRE_SET(artifact, executable, one->executable);
        WIRE_SET(artifact, cache, one->cache);
        artifact->dest_path = one->output_file;
        if (one->uri != NULL)
            map_put(&seen, one->uri, run);
    }
    // A job that was read from the API has each URI in both `fetch` and `uris`.
    WIRE_FOREACH (given, uris, uri)
        if (map_put(&seen, uri, run) == NULL)
            add_artifact(arena, run, uri);
    map_free(&seen);
}

static void read_command(struct arena *arena, const Marathon__ChronosJob *given, Marathon__Run *run)
{
    char *command = given->command;
    if (!given->shell) {
        WIRE_RESERVE(arena, run, args, given->n_arguments + 1);
        if (command != NULL)
            WIRE_PUSH(run, args, command);
        WIRE_FOREACH (given, arguments, one)
            WIRE_PUSH(run, args, one);
        return;
    }
    run->cmd = command;
    // A command that is a URL is fetched and then run.
    if (command != NULL &&
        (text_starts_with(command, "http") || text_starts_with(command, "ftp")) &&
        strstr(command, "://") != NULL && strpbrk(command, " ;|&") == NULL) {
        Marathon__Artifact *artifact = add_artifact(arena, run, command);
        WIRE_SET(artifact, executable, true);
        WIRE_SET(artifact, extract, false);
        run->cmd = arena_printf(arena, "\".%s\"", strrchr(command, '/'));
    }
}

static void read_lists(struct problems *p, const Marathon__ChronosJob *given, Marathon__Run *run)
{
    WIRE_RESERVE(p->arena, run, env, given->n_environment_variables);
    WIRE_FOREACH (given, environment_variables, one) {
        Marathon__VariableEntry *entry = WIRE_PUSH(
            run, env, WIRE_NEW(p->arena, Marathon__VariableEntry, marathon__variable_entry));
        entry->key = one->name;
        entry->value = WIRE_NEW(p->arena, Marathon__Variable, marathon__variable);
        entry->value->text = one->value;
    }
    run->placement = WIRE_NEW(p->arena, Marathon__JobPlacement, marathon__job_placement);
    WIRE_RESERVE(p->arena, run->placement, constraints, given->n_constraints);
    WIRE_FOREACH (given, constraints, one) {
        if (one->n_words != 3) {
            problem_add_member(p, NULL, "constraints",
                               "must be lists like [\"rack\", \"EQUALS\", \"rack-1\"]");
            continue;
        }
        Marathon__JobConstraint *made =
            WIRE_PUSH(run->placement, constraints,
                      WIRE_NEW(p->arena, Marathon__JobConstraint, marathon__job_constraint));
        made->attribute = one->words[0];
        made->op = text_is_equal_nocase(one->words[1], "EQUALS") ? TEXT("IS") : one->words[1];
        made->value = one->words[2];
    }
}

// ---- containers ----

static Marathon__Network *add_network(struct arena *arena, Marathon__Run *run, const char *mode,
                                      char *name)
{
    Marathon__Network *network = WIRE_NEW(arena, Marathon__Network, marathon__network);
    network->mode = TEXT(mode);
    network->name = name;
    return WIRE_PUSH(run, networks, network);
}

static void read_networks(struct problems *p, const Marathon__ChronosContainer *from,
                          Marathon__Run *run)
{
    WIRE_RESERVE(p->arena, run, networks, from->n_network_infos + 1);
    WIRE_FOREACH (from, network_infos, info) {
        Marathon__Network *network = add_network(p->arena, run, "container", info->name);
        if (info->n_port_mappings > 0)
            problem_add_member(p, NULL, "container/networkInfos", "jobs have no ports");
        WIRE_RESERVE(p->arena, network, labels, info->n_labels);
        WIRE_FOREACH (info, labels, label) {
            Marathon__TextEntry *entry = WIRE_PUSH(
                network, labels, WIRE_NEW(p->arena, Marathon__TextEntry, marathon__text_entry));
            entry->key = label->key;
            entry->value = label->value;
        }
    }
    if (from->n_network_infos > 0 || text_is_equal_nocase(from->network, "HOST"))
        return;
    if (text_is_equal_nocase(from->network, "BRIDGE"))
        add_network(p->arena, run, "container/bridge", NULL);
    else if (text_is_equal_nocase(from->network, "USER"))
        add_network(p->arena, run, "container", from->network_name);
    else
        problem_add_member(p, NULL, "container/network", "must be HOST, BRIDGE or USER");
}

static void read_container(struct problems *p, const Marathon__ChronosContainer *from,
                           Marathon__Run *run)
{
    WIRE_RESERVE(p->arena, run, volumes, from->n_volumes);
    WIRE_FOREACH (from, volumes, one) {
        Marathon__Volume *volume =
            WIRE_PUSH(run, volumes, WIRE_NEW(p->arena, Marathon__Volume, marathon__volume));
        if (one->external != NULL)
            problem_add_member(p, NULL, "container/volumes", "external volumes are not supported");
        volume->container_path = one->container_path;
        volume->host_path = one->host_path;
        volume->mode = TEXT(text_is_equal_nocase(one->mode, "RO") ? "RO" : "RW");
    }
    read_networks(p, from, run);
    if (text_is_equal_nocase(from->type, "MESOS")) {
        run->ucr = WIRE_NEW(p->arena, Marathon__Ucr, marathon__ucr);
        run->ucr->image = WIRE_NEW(p->arena, Marathon__JobImage, marathon__job_image);
        run->ucr->image->id = from->image;
        WIRE_SET(run->ucr->image, force_pull, from->force_pull_image);
        if (from->n_parameters > 0)
            problem_add_member(p, NULL, "container/parameters",
                               "are for containers of type DOCKER");
        return;
    }
    run->docker = WIRE_NEW(p->arena, Marathon__JobDocker, marathon__job_docker);
    run->docker->image = from->image;
    WIRE_SET(run->docker, force_pull_image, from->force_pull_image);
    WIRE_SHARE(run->docker, parameters, from, parameters);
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

static int64_t read_epsilon(struct problems *p, const char *epsilon)
{
    struct repetition r;
    struct error err;
    if (epsilon == NULL)
        return LATE_SECONDS;
    if (repetition_read(arena_printf(p->arena, "R//%s", epsilon), &r, &err) < 0) {
        problem_add_member(p, NULL, "epsilon", "'%s' is no period like PT15M", epsilon);
        return LATE_SECONDS;
    }
    return (r.months * INT64_C(30) + r.days) * 86400 + r.seconds;
}

static void read_schedule(struct marathon *m, struct problems *p, const Marathon__ChronosJob *given,
                          Marathon__Job *job)
{
    Marathon__Schedule *schedule = WIRE_NEW(p->arena, Marathon__Schedule, marathon__schedule);
    char time[TIME_TEXT_SIZE];
    schedule->id = TEXT("default");
    schedule->cron = given->schedule;
    if (schedule->cron == NULL) // run once, now
        schedule->cron =
            arena_printf(p->arena, "R1/%s/PT24H", marathon_time(marathon_now_ms(m), time));
    if (given->schedule_time_zone != NULL) {
        schedule->cron = TEXT(drop_offset(p, schedule->cron));
        schedule->timezone = given->schedule_time_zone;
    }
    schedule->concurrency_policy = TEXT(given->concurrent ? "ALLOW" : "FORBID");
    WIRE_SET(schedule, enabled, !given->disabled);
    WIRE_SET(schedule, starting_deadline_seconds, read_epsilon(p, given->epsilon));
    WIRE_RESERVE(p->arena, job, schedules, 1);
    WIRE_PUSH(job, schedules, schedule);
}

static void read_parents(struct arena *arena, const Marathon__ChronosJob *given, Marathon__Job *job)
{
    WIRE_RESERVE(arena, job, dependencies, given->n_parents);
    WIRE_FOREACH (given, parents, one)
        WIRE_PUSH(job, dependencies, WIRE_NEW(arena, Marathon__Dependency, marathon__dependency))
            ->id = one;
    job->has_disabled = job->disabled = given->disabled;
    job->has_concurrent = job->concurrent = given->concurrent;
}

// ---- reading a job ----

static Marathon__Run *read_run(struct problems *p, const Marathon__ChronosJob *given)
{
    Marathon__Run *run = WIRE_NEW(p->arena, Marathon__Run, marathon__run);
    read_artifacts(p->arena, given, run);
    read_command(p->arena, given, run);
    read_lists(p, given, run);
    WIRE_SET(run, cpus, given->cpus != 0 ? given->cpus : 0.1);
    WIRE_SET(run, mem, given->mem != 0 ? given->mem : 128);
    WIRE_SET(run, disk, given->disk != 0 ? given->disk : 256);
    WIRE_SET(run, max_launch_delay, LATE_SECONDS);
    run->user = given->run_as_user;
    if (given->max_completion_time > 0)
        WIRE_SET(run, max_completion_time, (int64_t)fmin(given->max_completion_time, 1e15));
    if (given->retries > 0) {
        run->restart = WIRE_NEW(p->arena, Marathon__Restart, marathon__restart);
        run->restart->policy = TEXT("ON_FAILURE");
        WIRE_SET(run->restart, retries, given->retries);
        WIRE_SET(run->restart, delay_seconds, RETRY_SECONDS);
    }
    if (given->container != NULL)
        read_container(p, given->container, run);
    return run;
}

Marathon__Job *chronos_read(struct marathon *m, struct problems *p, const struct json_tree *given)
{
    const Marathon__ChronosJob *from = shape_read_loosely(p, &shape_chronos_job, given);
    if (p->details != NULL)
        return NULL;
    Marathon__Job *job = WIRE_NEW(p->arena, Marathon__Job, marathon__job);
    job->id = from->name;
    job->description = from->description;
    job->owner = from->owner;
    job->owner_name = from->owner_name;
    job->has_soft_error = job->soft_error = from->soft_error;
    job->has_high_priority = job->high_priority = from->high_priority;
    if (from->n_parents > 0)
        read_parents(p->arena, from, job);
    else
        read_schedule(m, p, from, job);
    job->run = read_run(p, from);
    if (p->details != NULL)
        return NULL;
    // Reading its JSON checks the limits of the single values.
    job = job_definition_read(p, doc_parse(p->arena, doc_print_message(p->arena, &shape_job, job)),
                              NULL);
    return job != NULL && job_definition_normalize(m, p, job) ? job : NULL;
}

// ---- showing ----

static void put_command(const Marathon__Run *run, struct json_writer *w)
{
    bool is_program = doc_filled(run->cmd) == NULL && run->n_args > 0;
    JSON_KEY_STRING(w, "command", is_program ? run->args[0] : run->cmd);
    JSON_KEY_BOOL(w, "shell", !is_program);
    doc_put_texts(w, "arguments", is_program ? run->args + 1 : NULL,
                  is_program ? run->n_args - 1 : 0);
}

static void put_files(const Marathon__Run *run, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "fetch");
    WIRE_FOREACH (run, artifacts, one) {
        json_object_open(w);
        JSON_KEY_STRING(w, "uri", one->uri);
        JSON_KEY_BOOL(w, "executable", one->executable);
        JSON_KEY_BOOL(w, "cache", one->cache);
        JSON_KEY_BOOL(w, "extract", one->extract);
        DOC_KEY_OPTIONAL(w, "output_file", doc_filled(one->dest_path));
        json_object_close(w);
    }
    json_array_close(w);
    DOC_OPEN_ARRAY(w, "uris");
    WIRE_FOREACH (run, artifacts, one)
        json_string(w, one->uri);
    json_array_close(w);
}

static void put_container(const Marathon__Run *run, struct json_writer *w)
{
    const Marathon__JobDocker *docker = run->docker;
    const char *mode = run->n_networks > 0 ? run->networks[0]->mode : "host";
    const Marathon__Docker *own = WIRE_GET(run->container, docker);
    if (docker == NULL && run->ucr == NULL && own == NULL)
        return;
    DOC_OPEN_OBJECT(w, "container");
    JSON_KEY_STRING(w, "type", docker != NULL ? "DOCKER" : "MESOS");
    JSON_KEY_STRING(w, "image",
                    docker != NULL ? docker->image
                    : own != NULL  ? own->image
                                   : run->ucr->image->id);
    JSON_KEY_STRING(w, "network",
                    strcmp(mode, "host") == 0        ? "HOST"
                    : strcmp(mode, "container") == 0 ? "USER"
                                                     : "BRIDGE");
    if (strcmp(mode, "container") == 0)
        JSON_KEY_STRING(w, "networkName", run->networks[0]->name);
    DOC_KEY_RAW(w, "networkInfos", "[]");
    DOC_OPEN_ARRAY(w, "volumes");
    WIRE_FOREACH (run, volumes, one)
        shape_put(w, &shape_volume, one, SHAPE_SHOWN);
    json_array_close(w);
    JSON_KEY_BOOL(w, "forcePullImage",
                  docker != NULL ? docker->force_pull_image
                  : own != NULL  ? own->force_pull_image
                                 : run->ucr->image->force_pull);
    DOC_OPEN_ARRAY(w, "parameters");
    WIRE_FOREACH (docker, parameters, one)
        shape_put(w, &shape_parameter, one, SHAPE_SHOWN);
    json_array_close(w);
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
    const Marathon__Schedule *schedule = job_schedule(job->definition);
    const char *text = schedule != NULL ? schedule->cron : "";
    const char *zone = schedule != NULL ? schedule->timezone : "";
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

static int64_t retries_of(const Marathon__Restart *restart)
{
    return strcmp(restart->policy, "ON_FAILURE") != 0 ? 0
           : restart->has_retries                     ? restart->retries
                                                      : RETRIES_ENDLESS;
}

bool chronos_is_disabled(const struct job *job)
{
    return job->schedule.is_there ? !job->schedule.is_enabled || job->left == 0
                                  : job->definition->disabled;
}

static void put_lists(const Marathon__Run *run, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "environmentVariables");
    WIRE_FOREACH (run, env, one) {
        json_object_open(w);
        JSON_KEY_STRING(w, "name", one->key);
        JSON_KEY_STRING(w, "value", one->value->text);
        json_object_close(w);
    }
    json_array_close(w);
    DOC_OPEN_ARRAY(w, "constraints");
    WIRE_FOREACH (run->placement, constraints, constraint) {
        const char *op = constraint->op;
        bool is_equals = strcmp(op, "IS") == 0 || strcmp(op, "EQ") == 0;
        json_array_open(w);
        json_string(w, constraint->attribute);
        json_string(w, is_equals ? "EQUALS" : op);
        json_string(w, constraint->value);
        json_array_close(w);
    }
    json_array_close(w);
}

void chronos_show_parents(const struct job *job, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "parents");
    WIRE_FOREACH (job->definition, dependencies, one)
        json_string(w, one->id);
    json_array_close(w);
}

void chronos_show(const struct job *job, struct json_writer *w)
{
    const Marathon__Job *definition = job->definition;
    const Marathon__Run *run = definition->run;
    json_object_open(w);
    JSON_KEY_STRING(w, "name", job->id);
    put_command(run, w);
    JSON_KEY_STRING(w, "executor", "");
    JSON_KEY_STRING(w, "executorFlags", "");
    JSON_KEY_STRING(w, "taskInfoData", "");
    JSON_KEY_I64(w, "retries", retries_of(run->restart));
    JSON_KEY_STRING(w, "owner", definition->owner);
    JSON_KEY_STRING(w, "ownerName", definition->owner_name);
    JSON_KEY_STRING(w, "description", definition->description);
    JSON_KEY_U64(w, "successCount", job->successes);
    JSON_KEY_U64(w, "errorCount", job->failures);
    put_time(w, "lastSuccess", job->last_success);
    put_time(w, "lastError", job->last_failure);
    JSON_KEY_DOUBLE(w, "cpus", run->cpus);
    JSON_KEY_DOUBLE(w, "disk", run->disk);
    JSON_KEY_DOUBLE(w, "mem", run->mem);
    JSON_KEY_BOOL(w, "disabled", chronos_is_disabled(job));
    JSON_KEY_BOOL(w, "softError", definition->soft_error);
    JSON_KEY_BOOL(w, "dataProcessingJobType", false);
    JSON_KEY_U64(w, "errorsSinceLastSuccess", job->failures_in_row);
    put_files(run, w);
    put_lists(run, w);
    JSON_KEY_BOOL(w, "highPriority", definition->high_priority);
    JSON_KEY_STRING(w, "runAsUser", run->user);
    JSON_KEY_BOOL(w, "concurrent", !job_is_alone(job));
    JSON_KEY_I64(w, "maxCompletionTime", run->max_completion_time);
    put_container(run, w);
    if (job->parent_count > 0)
        chronos_show_parents(job, w);
    else
        put_schedule(job, w);
    json_object_close(w);
}
