// SPDX-License-Identifier: Apache-2.0
//
// scontrol update: changes jobs that wait or run. The service decides who may change what.

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "slurm/views.h"

#define KEYS                                                                                       \
    "JobId JobName Name Account ArrayTaskThrottle Comment Dependency EligibleTime Nice Priority "  \
    "Partition Requeue ReservationName StartTime TimeLimit WCKey"

struct update {
    struct slurm *s;
    const struct json_tree *run;
    struct json_tree *body;
    bool holds;
};

static void set_number(struct update *u, const char *field, int64_t number)
{
    json_tree_set(u->body, field, json_tree_new_integer(u->s->arena, number));
}

static struct json_tree *clean_text(struct arena *arena, const char *text)
{
    return json_tree_new(arena, JSON_TREE_TEXT, cli_clean(arena, text));
}

// Each of these returns -EINVAL without a text for a malformed value. 0 and "" remove a setting.
typedef int setter_fn(struct update *u, const char *field, const char *value, struct error *err);

static int set_text(struct update *u, const char *field, const char *value, struct error *)
{
    json_tree_set(u->body, field, clean_text(u->s->arena, value));
    return 0;
}

static int set_label(struct update *u, const char *name, const char *value, struct error *)
{
    struct arena *arena = u->s->arena;
    if (!json_tree_has(u->body, "labels"))
        json_tree_set(u->body, "labels", json_tree_new(arena, JSON_TREE_OBJECT, NULL));
    struct json_tree *labels = json_tree_find(u->body, "labels");
    const char *key = arena_printf(arena, "slurm.%s", name);
    json_tree_set(labels, key, clean_text(arena, value));
    return 0;
}

static int set_account(struct update *u, const char *field, const char *value, struct error *err)
{
    if (slurm_label(u->run, field)[0] != '\0')
        set_label(u, field, value, err);
    return set_text(u, field, value, err);
}

static int set_count(struct update *u, const char *field, const char *value, struct error *)
{
    int64_t count;
    if (!slurm_parse_number(value, &count))
        return -EINVAL;
    set_number(u, field, count);
    return 0;
}

// As in Slurm, it also says whether `scontrol requeue` works.
static int set_requeue(struct update *u, const char *field, const char *value, struct error *err)
{
    bool is_on = strcmp(value, "1") == 0;
    if (!is_on && strcmp(value, "0") != 0)
        return -EINVAL;
    if (is_on && slurm_label(u->run, "tasks")[0] != '\0' &&
        slurm_label(u->run, "stdout")[0] == '\0')
        return error_set(err, -EINVAL, "Only a job of sbatch can start again");
    json_tree_set(u->body, field, json_tree_new_bool(u->s->arena, is_on));
    return set_label(u, "no-requeue", is_on ? "" : "1", err);
}

static int set_nice(struct update *u, const char *field, const char *value, struct error *)
{
    int64_t size;
    if (!slurm_parse_number(value + (value[0] == '-' || value[0] == '+'), &size))
        return -EINVAL;
    set_number(u, field, value[0] == '-' ? size : -size);
    return 0;
}

// As in Slurm, the priority 0 holds a job. The others that squeue shows follow from its place.
static int set_priority(struct update *u, const char *field, const char *value, struct error *err)
{
    (void)field;
    int64_t priority;
    if (!slurm_parse_number(value, &priority))
        return -EINVAL;
    if (priority > 0)
        return error_set(err, -EINVAL,
                         "Priority takes only 0, which holds the job. Use `scontrol release`, "
                         "Nice=N to put it back, or as an admin Nice=-N to put it first");
    u->holds = true;
    return 0;
}

static int set_begin(struct update *u, const char *field, const char *value, struct error *)
{
    int64_t time;
    if (!slurm_parse_begin(value, u->s->now, &time))
        return -EINVAL;
    set_number(u, field, time > u->s->now ? time * 1000 : 0);
    return 0;
}

static int set_limit(struct update *u, const char *field, const char *value, struct error *err)
{
    int64_t seconds, former = json_tree_integer(u->run, field);
    bool is_step = value[0] == '+' || value[0] == '-';
    if (!slurm_parse_limit(value + is_step, &seconds) || (is_step && seconds == 0))
        return -EINVAL;
    if (is_step && former == 0)
        return error_set(err, -EINVAL, "It has no time limit to add to or take from");
    if (is_step)
        seconds = value[0] == '+' ? former + seconds : former - seconds;
    if (is_step && seconds <= 0)
        return error_set(err, -EINVAL, "Its time limit is only %s",
                         slurm_text_span(u->s->arena, former, true));
    set_number(u, field, seconds);
    return 0;
}

static int set_dependency(struct update *u, const char *field, const char *value, struct error *err)
{
    value = strcmp(value, "0") == 0 ? "" : value;
    if (json_tree_is_true(u->run, "singleton"))
        json_tree_set(u->body, "singleton", json_tree_new_bool(u->s->arena, false));
    int r = slurm_parse_dependency(u->s->arena, value, u->body, err);
    if (r == 0)
        r = slurm_resolve_conditions(u->s, u->body, err);
    return r == 0 ? set_label(u, field, value, err) : r;
}

static int make_body(struct update *u, const struct words *settings, struct error *err)
{
    static const struct {
        const char *key, *field;
        setter_fn *set;
    } rows[] = {
        {"Account", "account", set_account},  {"ArrayTaskThrottle", "maxRunning", set_count},
        {"Comment", "comment", set_label},    {"Dependency", "dependency", set_dependency},
        {"EligibleTime", "begin", set_begin}, {"JobName", "name", set_text},
        {"Name", "name", set_text},           {"Nice", "priority", set_nice},
        {"Partition", "partition", set_text}, {"Priority", "priority", set_priority},
        {"Requeue", "requeue", set_requeue},  {"ReservationName", "reservation", set_text},
        {"StartTime", "begin", set_begin},    {"TimeLimit", "timeLimit", set_limit},
        {"WCKey", "wckey", set_label},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *value = words_get(settings, rows[i].key);
        err->text[0] = '\0';
        int r = value != NULL ? rows[i].set(u, rows[i].field, value, err) : 0;
        if (r != 0 && err->text[0] == '\0')
            return error_set(err, r, "Invalid %s value: '%s'", rows[i].key, value);
        if (r != 0)
            return r;
    }
    return 0;
}

static int update_job(struct slurm *s, const char *word, const struct words *settings,
                      struct error *err)
{
    struct slurm_id id;
    struct json_tree *run;
    if (!slurm_parse_id(s->arena, word, &id) || id.step != NULL)
        return error_set(err, -EINVAL, "Invalid job id specified");
    int r = slurm_get_run(s, id.number, &run, err);
    if (r != 0)
        return r;
    int64_t number = json_tree_integer(run, "number");
    if (id.indices != NULL || id.number != number)
        return error_set(err, -EINVAL, "Only a whole array can be updated: give JobId=%" PRId64,
                         number);
    if (!slurm_is_active(json_tree_text(run, "state")))
        return error_set(err, -EALREADY, "Job has already finished");
    struct update u = {.s = s, .run = run, .body = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL)};
    r = make_body(&u, settings, err);
    if (r == 0 && u.holds) // first, since the update may let the job start
        r = slurm_act(s, &id, "hold", NULL, err);
    if (r < 0 || u.body->count == 0)
        return r < 0 ? r : 0;
    bool has_held = r > 0;
    r = slurm_act(s, &id, "update", u.body, err);
    if (r < 0 && has_held)
        return error_wrap(err, r, "It is held, but not changed");
    return r < 0 ? r : 0;
}

int slurm_update_jobs(struct slurm *s, const struct words *given, struct error *err)
{
    struct words settings;
    int r = slurm_settings_parse(given, KEYS, "TimeLimit", &settings, err);
    if (r != 0)
        return r;
    struct words ids = words_split(s->arena, words_get(&settings, "JobId"), ',');
    if (ids.count == 0)
        return error_set(err, -EINVAL, "Name the jobs to update, as in JobId=17");
    if (settings.count == 1)
        return error_set(err, -EINVAL, "No changes specified");
    int status = 0;
    WORDS_FOREACH (&ids, id) {
        r = update_job(s, id, &settings, err);
        if (r == CLI_ERROR_UNREACHABLE)
            return r;
        if (r < 0) {
            slurm_say(s, "error: update of job %s: %s", id, err->text);
            status = 1;
        }
    }
    return status;
}
