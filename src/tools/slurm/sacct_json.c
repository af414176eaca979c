// SPDX-License-Identifier: Apache-2.0
//
// sacct --json: those members of Slurm 22.05's answer whose values Meseta keeps.

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "slurm/views.h"

static void open_object(struct json_writer *w, const char *key)
{
    json_key(w, key);
    json_object_open(w);
}

static void put_text(struct json_writer *w, const char *key, const struct slurm_job *job,
                     enum slurm_what what)
{
    json_key_string(w, key, slurm_job_value(job, (int)what));
}

// A value such as UNLIMITED becomes null.
static void put_number(struct json_writer *w, const char *key, const struct slurm_job *job,
                       enum slurm_what what)
{
    const char *text = slurm_job_value(job, (int)what);
    char *end;
    int64_t number = strtoll(text, &end, 10);
    json_key(w, key);
    if (end == text)
        json_null(w);
    else
        json_i64(w, number);
}

static void put_exit(struct json_writer *w, const struct slurm_job *job)
{
    char *end;
    int64_t code = strtoll(slurm_job_value(job, JOB_EXIT), &end, 10);
    int64_t signal = *end == ':' ? strtoll(end + 1, NULL, 10) : 0;
    const char *status = code == 0 ? "SUCCESS" : "ERROR";
    open_object(w, "exit_code");
    json_key_string(w, "status", signal != 0 ? "SIGNALED" : status);
    json_key_i64(w, "return_code", code);
    if (signal != 0) {
        open_object(w, "signal");
        json_key_i64(w, "signal_id", signal);
        json_object_close(w);
    }
    json_object_close(w);
}

static void put_resources(struct json_writer *w, const char *key, const struct slurm_job *job,
                          int64_t nodes)
{
    static const struct {
        const char *type, *name, *member;
    } kinds[] = {
        {"cpu", NULL, "cpus"}, {"mem", NULL, "mem"}, {"node", NULL, NULL}, {"gres", "gpu", "gpus"}};
    json_key(w, key);
    json_array_open(w);
    for (size_t i = 0; nodes > 0 && i < ARRAY_COUNT(kinds); i++) {
        double each = kinds[i].member != NULL ? json_tree_number(job->run, kinds[i].member) : 1;
        if (each == 0)
            continue;
        json_object_open(w);
        json_key_string(w, "type", kinds[i].type);
        json_key(w, "name");
        if (kinds[i].name != NULL)
            json_string(w, kinds[i].name);
        else
            json_null(w);
        // A share of a GPU counts as one, since Slurm has only whole numbers.
        json_key_i64(w, "count", nodes * (int64_t)ceil(each));
        json_object_close(w);
    }
    json_array_close(w);
}

static void put_job(struct json_writer *w, const struct slurm_job *job)
{
    int64_t nodes = json_tree_integer(job->run, "nodes");
    json_object_open(w);
    put_number(w, "job_id", job, JOB_NUMBER);
    put_text(w, "name", job, JOB_NAME);
    put_text(w, "user", job, JOB_USER);
    put_text(w, "group", job, JOB_GROUP);
    put_text(w, "account", job, JOB_ACCOUNT);
    put_text(w, "cluster", job, JOB_CLUSTER);
    put_text(w, "partition", job, JOB_PARTITION);
    put_text(w, "qos", job, JOB_QOS);
    put_text(w, "nodes", job, JOB_HOSTS_ASSIGNED);
    put_text(w, "working_directory", job, JOB_WORK_DIR);
    put_exit(w, job);
    open_object(w, "array");
    json_key_i64(w, "job_id", job->index >= 0 ? job->number : 0);
    put_number(w, "task_id", job, JOB_INDEX);
    json_object_close(w);
    open_object(w, "comment");
    put_text(w, "job", job, JOB_COMMENT);
    json_object_close(w);
    open_object(w, "state");
    // Slurm's accounting has no COMPLETING, and TorchX fails on it.
    json_key_string(w, "current", strcmp(job->state, "COMPLETING") == 0 ? "RUNNING" : job->state);
    put_text(w, "reason", job, JOB_REASON);
    json_object_close(w);
    open_object(w, "time");
    json_key_i64(w, "submission", json_tree_integer(job->run, "submitted") / 1000);
    json_key_i64(w, "start", job->started);
    json_key_i64(w, "end", job->ended);
    put_number(w, "elapsed", job, JOB_USED_RAW);
    put_number(w, "limit", job, JOB_LIMIT_MINUTES);
    json_object_close(w);
    open_object(w, "tres");
    put_resources(w, "requested", job, nodes);
    put_resources(w, "allocated", job, job->started != 0 ? nodes : 0);
    json_object_close(w);
    json_object_close(w);
}

#define HEAD "{\"meta\":{\"Slurm\":{\"release\":\"" SLURM_VERSION "\"}},\"errors\":[],\"jobs\":["

static int on_job(void *ctx, const struct slurm_job *job, struct error *)
{
    bool *has_begun = ctx;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    put_job(&w, job);
    cli_print("%s\n%s", *has_begun ? "," : HEAD, text.data);
    *has_begun = true;
    return 0;
}

int slurm_print_accounting_json(struct slurm *s, const struct slurm_query *query, struct error *err)
{
    bool has_begun = false;
    int r = slurm_walk(s, query, on_job, &has_begun, err);
    if (r == 0)
        cli_print("%s]}\n", has_begun ? "\n" : HEAD);
    return r;
}
