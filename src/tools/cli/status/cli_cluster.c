// SPDX-License-Identifier: Apache-2.0
//
// mesos state, cluster-id, flags, log-level: the cluster as a whole, and single daemons.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/status/cli_status.h"
#include "replica/follow/master_list.h"
#include "wire/content.h"

#define LEVEL_DURATION_NS (INT64_C(600) * NS_PER_S)

// ---- state ----

static int put_whole_state(struct cli *cli, struct error *err)
{
    static const char body[] = "{\"type\":\"GET_STATE\"}";
    struct cli_request request = {
        .target = "/api/v1",
        .content_type = CONTENT_JSON_NAME,
        .accept = CONTENT_JSON_NAME,
        .body = body,
        .body_size = sizeof(body) - 1,
        .on_data = cli_write_body,
    };
    struct cli_answer answer;
    int r = cli_master_ask(cli, &request, &answer, err);
    if (r == 0)
        cli_print("\n");
    return r;
}

typedef Mesos__V1__Master__Response__GetMetrics metrics_message;

static double metric(const metrics_message *metrics, const char *name)
{
    for (size_t i = 0; i < metrics->n_metrics; i++) {
        const Mesos__V1__Metric *one = metrics->metrics[i];
        if (strcmp(one->name, name) == 0)
            return one->has_value ? one->value : 0;
    }
    return 0;
}

// Prints a field like "3 active, 1 inactive". Metrics that are 0 are left out, except the first.
static void put_counts(struct cli *cli, const metrics_message *metrics, const char *title,
                       const char *const (*names)[2], size_t count)
{
    AUTO_BUF struct buf out = BUF_INIT;
    for (size_t i = 0; i < count; i++) {
        double value = metric(metrics, names[i][0]);
        if (value > 0 || i == 0)
            buf_printf(&out, "%s%.0f %s", out.size > 0 ? ", " : "", value, names[i][1]);
    }
    cli_field(cli, title, out.data);
}

static void put_use(struct cli *cli, const metrics_message *metrics, const char *title,
                    const char *name, const char *(*text)(struct arena *arena, double value))
{
    struct arena *arena = cli->arena;
    double used = metric(metrics, arena_printf(arena, "master/%s_used", name));
    double total = metric(metrics, arena_printf(arena, "master/%s_total", name));
    if (total <= 0) {
        cli_field(cli, title, strcmp(name, "gpus") == 0 ? NULL : "none");
        return;
    }
    cli_fieldf(cli, title, "%s of %s used (%.0f%%)", text(arena, used), text(arena, total),
               100 * used / total);
}

static void put_summary(struct cli *cli, const Mesos__V1__Master__Response__GetMaster *master,
                        const metrics_message *metrics)
{
    static const char *const agents[][2] = {
        {"master/slaves_active", "active"},
        {"master/slaves_inactive", "inactive"},
        {"master/slaves_disconnected", "disconnected"},
        {"master/slaves_unreachable", "unreachable"},
    };
    static const char *const frameworks[][2] = {
        {"master/frameworks_active", "active"},
        {"master/frameworks_inactive", "inactive"},
        {"master/frameworks_disconnected", "disconnected"},
    };
    static const char *const tasks[][2] = {
        {"master/tasks_running", "running"},         {"master/tasks_staging", "staging"},
        {"master/tasks_starting", "starting"},       {"master/tasks_killing", "being killed"},
        {"master/tasks_unreachable", "unreachable"},
    };
    static const char *const ended[][2] = {
        {"master/tasks_finished", "finished"}, {"master/tasks_failed", "failed"},
        {"master/tasks_killed", "killed"},     {"master/tasks_error", "with an error"},
        {"master/tasks_lost", "lost"},         {"master/tasks_dropped", "dropped"},
        {"master/tasks_gone", "gone"},
    };
    const Mesos__V1__MasterInfo *info = master->master_info;
    if (info != NULL) {
        cli_fieldf(cli, "Leader", "%s:%u",
                   info->hostname != NULL ? info->hostname : cli->leader.host, info->port);
        cli_field(cli, "Version", info->version);
    }
    cli_field(cli, "Started",
              master->has_start_time ? cli_text_time(cli->arena, master->start_time) : NULL);
    cli_field(cli, "Elected",
              master->has_elected_time ? cli_text_time(cli->arena, master->elected_time) : NULL);
    put_counts(cli, metrics, "Agents", agents, ARRAY_COUNT(agents));
    put_counts(cli, metrics, "Frameworks", frameworks, ARRAY_COUNT(frameworks));
    put_counts(cli, metrics, "Tasks", tasks, ARRAY_COUNT(tasks));
    put_counts(cli, metrics, "Ended", ended, ARRAY_COUNT(ended));
    put_use(cli, metrics, "Cpus", "cpus", cli_text_amount);
    put_use(cli, metrics, "Memory", "mem", cli_text_megabytes);
    put_use(cli, metrics, "Disk", "disk", cli_text_megabytes);
    put_use(cli, metrics, "Gpus", "gpus", cli_text_amount);
    cli_fieldf(cli, "Offers", "%.0f out", metric(metrics, "master/outstanding_offers"));
}

int cli_state(struct cli *cli, struct error *err)
{
    if (cli->output == CLI_JSON)
        return put_whole_state(cli, err);
    Mesos__V1__Master__Response *master, *metrics;
    int r = cli_master_call(cli, MASTER_CALL(GET_MASTER), &master, err);
    Mesos__V1__Master__Call__GetMetrics body = MESOS__V1__MASTER__CALL__GET_METRICS__INIT;
    if (r == 0)
        r = cli_master_call(cli, MASTER_CALL(GET_METRICS, .get_metrics = &body), &metrics, err);
    if (r != 0)
        return r;
    if (master->get_master == NULL || metrics->get_metrics == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The master's answer lacks what was asked for");
    put_summary(cli, master->get_master, metrics->get_metrics);
    cli_status_put_brief(cli);
    return 0;
}

// ---- one daemon: the master, or the agent that --agent names ----

static int get_flags(struct cli *cli, Mesos__V1__Flag ***ret_flags, size_t *ret_count,
                     struct error *err)
{
    const char *name = cli_flag_value(cli, "agent");
    if (name == NULL) {
        Mesos__V1__Master__Response *response;
        int r = cli_master_call(cli, MASTER_CALL(GET_FLAGS), &response, err);
        if (r == 0 && response->get_flags != NULL) {
            *ret_flags = response->get_flags->flags;
            *ret_count = response->get_flags->n_flags;
        }
        return r;
    }
    struct address agent;
    Mesos__V1__Agent__Response *response;
    int r = cli_find_agent_address(cli, name, &agent, err);
    if (r == 0)
        r = cli_agent_call(cli, &agent, AGENT_CALL(GET_FLAGS), &response, err);
    if (r == 0 && response->get_flags != NULL) {
        *ret_flags = response->get_flags->flags;
        *ret_count = response->get_flags->n_flags;
    }
    return r;
}

int cli_flags(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {{"FLAG", CLI_COLUMN_TEXT},
                                                {"VALUE", CLI_COLUMN_TEXT}};
    Mesos__V1__Flag **flags = NULL;
    size_t count = 0;
    int r = get_flags(cli, &flags, &count, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_TABLE) {
        struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
        for (size_t i = 0; i < count; i++) {
            cli_table_add(table, flags[i]->name);
            cli_table_add(table, flags[i]->value);
        }
        cli_table_print(table);
        return 0;
    }
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    for (size_t i = 0; i < count; i++)
        json_key_string(&w, flags[i]->name, flags[i]->value);
    json_object_close(&w);
    cli_print("%s\n", out.data);
    return 0;
}

// ---- the cluster's id ----

int cli_cluster_id(struct cli *cli, struct error *err)
{
    const char *id = "";
    int r = cli_find_cluster_id(cli, &id, err);
    if (r == 0)
        cli_print(cli->output == CLI_JSON ? "{\"id\":\"%s\"}\n" : "%s\n", id);
    return r;
}

// ---- log level ----

// These two set the level unless `duration` is NULL, and then read it back.
static int agent_level(struct cli *cli, const char *name, Mesos__V1__DurationInfo *duration,
                       uint32_t *level, struct error *err)
{
    Mesos__V1__Agent__Call__SetLoggingLevel body = MESOS__V1__AGENT__CALL__SET_LOGGING_LEVEL__INIT;
    Mesos__V1__Agent__Response *response;
    struct address agent;
    body.level = *level;
    body.duration = duration;
    int r = cli_find_agent_address(cli, name, &agent, err);
    if (r == 0 && duration != NULL)
        r = cli_agent_call(cli, &agent, AGENT_CALL(SET_LOGGING_LEVEL, .set_logging_level = &body),
                           NULL, err);
    if (r == 0)
        r = cli_agent_call(cli, &agent, AGENT_CALL(GET_LOGGING_LEVEL), &response, err);
    *level = r == 0 && response->get_logging_level != NULL ? response->get_logging_level->level : 0;
    return r;
}

static int master_level(struct cli *cli, Mesos__V1__DurationInfo *duration, uint32_t *level,
                        struct error *err)
{
    Mesos__V1__Master__Call__SetLoggingLevel body =
        MESOS__V1__MASTER__CALL__SET_LOGGING_LEVEL__INIT;
    Mesos__V1__Master__Response *response;
    int r = 0;
    body.level = *level;
    body.duration = duration;
    if (duration != NULL)
        r = cli_master_call(cli, MASTER_CALL(SET_LOGGING_LEVEL, .set_logging_level = &body), NULL,
                            err);
    if (r == 0)
        r = cli_master_call(cli, MASTER_CALL(GET_LOGGING_LEVEL), &response, err);
    *level = r == 0 && response->get_logging_level != NULL ? response->get_logging_level->level : 0;
    return r;
}

int cli_log_level(struct cli *cli, struct error *err)
{
    const char *duration = cli_flag_value(cli, "duration");
    const char *word = cli->words[0];
    const char *agent = cli_flag_value(cli, "agent");
    uint64_t number = 0;
    Mesos__V1__DurationInfo info = MESOS__V1__DURATION_INFO__INIT;
    info.nanoseconds = LEVEL_DURATION_NS;
    if (word != NULL && (text_parse_u64(word, &number, NULL) < 0 || number > INT32_MAX))
        return error_set(err, CLI_ERROR_USAGE, "LEVEL must be a number from 0 up, not '%s'", word);
    if (duration != NULL && word == NULL)
        return error_set(err, CLI_ERROR_USAGE, "--duration wants a LEVEL");
    int r = duration != NULL ? cli_read_duration("duration", duration, &info.nanoseconds, err) : 0;
    uint32_t level = (uint32_t)number;
    if (r == 0 && agent != NULL)
        r = agent_level(cli, agent, word != NULL ? &info : NULL, &level, err);
    else if (r == 0)
        r = master_level(cli, word != NULL ? &info : NULL, &level, err);
    if (r == 0)
        cli_print(cli->output == CLI_JSON ? "{\"level\":%u}\n" : "%u\n", level);
    return r;
}
