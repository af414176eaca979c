// SPDX-License-Identifier: Apache-2.0
//
// `mesos move`: the record, the report, and waiting for a step. See cli_move.h.

#include "cli/move/cli_move.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/frame/shared/cli_parts.h"
#include "remote/cli_progress.h"

#define RECORD_SIZE_MAX ((size_t)1 << 30)
#define TIMEOUT_DEFAULT "10mins"
#define PAUSE_S 0.3
enum { RECORD_FORMAT = 1, SUBJECTS_SHOWN = 5, FINDINGS_SHOWN = 30, RESTORE_ROUNDS = 3 };

const char *const move_kind_names[2] = {"mesos", "meseta"};
static const char *const kind_titles[] = {"Mesos", "Meseta"};
static const char *const level_names[] = {"lost", "waits", "differs", "blocks",
                                          "ends", "needs", "note"};
static const char *const step_names[] = {"join",    "line_up", "switch", "restore",
                                         "masters", "agents",  "done"};

struct json_tree *move_text(const struct move *m, const char *text)
{
    return json_tree_new(m->cli->arena, JSON_TREE_TEXT, text);
}

void move_find(struct move *m, enum move_level level, const char *subject, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    struct json_tree *subjects = map_get(&m->findings[level], text.data);
    if (subjects == NULL) {
        subjects = json_tree_new(m->cli->arena, JSON_TREE_ARRAY, NULL);
        map_put(&m->findings[level], text.data, subjects);
    }
    json_tree_add(subjects, move_text(m, subject));
}

static bool has(const struct move *m, enum move_level level)
{
    return m->findings[level].count > 0;
}

static bool is_blocked(const struct move *m)
{
    if (m->step == MOVE_AGENTS && m->targets->count == 0) {
        MAP_FOREACH (&m->agents, entry) {
            const struct move_agent *agent = entry->value;
            if (agent->is_chosen && agent->is_blocked)
                return true;
        }
    }
    return m->is_stopped || (m->step <= MOVE_SWITCH && m->is_switch_blocked);
}

static bool is_safe(const struct move *m)
{
    return !has(m, MOVE_LOST) && !has(m, MOVE_WAITS) && !is_blocked(m);
}

// ---- the record ----

const char *move_cell(const struct json_tree *row, size_t index)
{
    const struct json_tree *cell = row->first;
    for (; cell != NULL && index > 0; index--)
        cell = cell->next;
    return cell != NULL && cell->text != NULL ? cell->text : "";
}

const struct json_tree *move_recorded(const struct move *m, const char *key)
{
    return json_tree_get(m->record, m->accepts ? "" : key);
}

static int find_record(struct cli *cli, const char **ret_path, struct error *err)
{
    const char *config = cli->config.path;
    *ret_path = cli_flag_value(cli, "record");
    if (*ret_path != NULL)
        return 0;
    if (config == NULL)
        return error_set(err, CLI_ERROR_USAGE, "There is no home directory. Use --record");
    const char *slash = strrchr(config, '/');
    const char *folder = slash != NULL ? arena_strndup(cli->arena, config, slash - config) : ".";
    *ret_path = arena_printf(cli->arena, "%s/move.json", folder);
    return folder[0] == '\0' || path_make_directories(folder, 0700, err) == 0
               ? 0
               : cli_wrap(err, CLI_ERROR_FAILED, "The record cannot be kept. Use --record");
}

static int read_record(struct move *m, const char *path, struct error *err)
{
    struct arena *arena = m->cli->arena;
    AUTO_FREE char *text = NULL;
    struct json_tree *json = json_tree_new(arena, JSON_TREE_NULL, NULL);
    size_t size;
    m->record = json;
    int r = file_read(path, RECORD_SIZE_MAX, &text, &size, err);
    if (r == -ENOENT || (r == 0 && size == 0))
        return 0;
    if (r < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The record");
    if (json_tree_read(arena, arena_dup(arena, text, size + 1), size, &json, NULL) < 0 ||
        json_tree_integer(json, "move_record") != RECORD_FORMAT) {
        return error_set(err, CLI_ERROR_USAGE,
                         "%s is no record of `mesos move`. Remove it, or use --record", path);
    }
    m->record = json;
    return 0;
}

static bool is_same_cluster(const struct move *m)
{
    JSON_TREE_FOREACH (json_tree_get(m->record, "masters"), row)
        for (size_t i = 0; i < m->master_count && m->masters[i].stands; i++)
            if (strcmp(move_cell(row, 0), m->masters[i].name) == 0)
                return true;
    JSON_TREE_FOREACH (json_tree_get(m->record, "agents"), row)
        if (map_has(&m->agents, move_cell(row, 0)) || map_has(&m->awaited, move_cell(row, 0)))
            return true;
    return m->record->type == JSON_TREE_NULL ||
           strcmp(json_tree_text(m->record, "given"), cli_master_shown(m->cli)) == 0;
}

static void put_row(struct json_writer *w, const char *const *cells)
{
    json_array_open(w);
    for (; *cells != NULL; cells++)
        json_string(w, *cells);
    json_array_close(w);
}

#define PUT_ROW(w, ...) put_row((w), (const char *const[]){__VA_ARGS__, NULL})

static void open_list(struct json_writer *w, const char *key)
{
    json_key(w, key);
    json_array_open(w);
}

static void put_agent_ids(const struct move *m, struct json_writer *w)
{
    json_array_open(w);
    MAP_FOREACH (&m->agents, entry)
        json_string(w, entry->key);
    json_array_close(w);
}

static void put_members(const struct move *m, struct json_writer *w)
{
    open_list(w, "masters");
    for (size_t i = 0; i < m->master_count; i++)
        PUT_ROW(w, m->masters[i].name);
    json_array_close(w);
    open_list(w, "agents");
    MAP_FOREACH (&m->agents, entry) {
        const struct move_agent *agent = entry->value;
        if (agent->is_connected)
            PUT_ROW(w, agent->id, agent->name, move_kind_names[agent->kind]);
    }
    json_array_close(w);
    open_list(w, "frameworks");
    MAP_FOREACH (&m->frameworks, entry) {
        const Mesos__V1__Master__Response__GetFrameworks__Framework *framework = entry->value;
        const Mesos__V1__FrameworkInfo *info = framework->framework_info;
        PUT_ROW(w, entry->key, info->name, info->checkpoint ? "true" : "false",
                framework->connected ? "true" : "false");
    }
    json_array_close(w);
    open_list(w, "tasks");
    move_put_tasks(m, w);
    json_array_close(w);
}

static int write_record(const struct move *m, const char *path, struct error *err)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    bool differs = has(m, MOVE_DIFFERS); // the former leader's settings are still wanted
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_i64(&w, "move_record", RECORD_FORMAT);
    json_key_string(&w, "given", cli_master_shown(m->cli));
    json_key_string(&w, "leader_id", m->leader_id);
    json_key_string(&w, "to", move_kind_names[m->to]);
    json_key_string(&w, "step", step_names[m->step]);
    json_key_u64(&w, "left", m->left);
    json_key_string(&w, "settings_of",
                    differs ? json_tree_text(m->record, "settings_of")
                            : move_kind_names[m->leader_kind]);
    json_key(&w, "settings");
    json_tree_put(&w, differs ? json_tree_get(m->record, "settings") : m->settings);
    json_key(&w, "mesos_settings");
    json_tree_put(&w, m->leader_kind == MOVE_MESOS ? m->settings
                                                   : json_tree_get(m->record, "mesos_settings"));
    json_key(&w, "mesos_agents");
    if (m->leader_kind == MOVE_MESOS)
        put_agent_ids(m, &w);
    else
        json_tree_put(&w, json_tree_get(m->record, "mesos_agents"));
    json_key(&w, "guards");
    json_tree_put(&w, m->guards);
    open_list(&w, "accepted");
    MAP_FOREACH (&m->accepted, entry)
        json_string(&w, entry->key);
    json_array_close(&w);
    put_members(m, &w);
    json_object_close(&w);
    return file_replace(path, out.data, out.size, 0600, err) == 0
               ? 0
               : cli_wrap(err, CLI_ERROR_FAILED, "The record cannot be kept");
}

// ---- a look ----

static void forget(struct move *m)
{
    map_free(&m->agents);
    map_free(&m->awaited);
    map_free(&m->frameworks);
    map_free(&m->tasks);
    map_free(&m->accepted);
    for (size_t i = 0; i < MOVE_LEVEL_COUNT; i++)
        map_free(&m->findings[i]);
    arena_reset(m->cli->arena);
    *m = (struct move){.cli = m->cli, .from = m->from, .to = m->to, .accepts = m->accepts};
}

// The record follows only a settled cluster without losses. So a loss is reported until --accept.
static int keep_record(const struct move *m, const char *path, struct error *err)
{
    return has(m, MOVE_LOST) || has(m, MOVE_WAITS) ? 0 : write_record(m, path, err);
}

static int look(struct move *m, const char *path, struct error *err)
{
    forget(m);
    int r = read_record(m, path, err);
    if (r == 0)
        r = move_read_masters(m, err);
    if (r == 0)
        r = move_read_agents(m, err);
    if (r == 0)
        r = move_read_tasks(m, err);
    if (r == 0)
        r = move_check_leader(m, err);
    if (r != 0)
        return r;
    if (!is_same_cluster(m)) {
        return error_set(err, CLI_ERROR_USAGE,
                         "%s is the record of another cluster, %s. Remove it, or use --record",
                         path, json_tree_text(m->record, "given"));
    }
    JSON_TREE_FOREACH (json_tree_get(m->record, "accepted"), need)
        map_put(&m->accepted, need->text != NULL ? need->text : "", need);
    move_read_settings(m);
    move_compare_settings(m);
    move_compare_tasks(m);
    move_plan(m);
    return keep_record(m, path, err);
}

// ---- the report ----

static const char *join(struct arena *arena, const struct json_tree *subjects)
{
    AUTO_BUF struct buf text = BUF_INIT;
    size_t count = 0;
    JSON_TREE_FOREACH (subjects, subject) {
        if (count++ == SUBJECTS_SHOWN) {
            buf_printf(&text, " and %zu more", subjects->count - SUBJECTS_SHOWN);
            break;
        }
        buf_printf(&text, "%s%s", count > 1 ? ", " : "", subject->text);
    }
    return arena_strdup(arena, count > 0 ? text.data : "");
}

static size_t count_agents(const struct move *m, enum move_kind kind)
{
    size_t count = 0;
    MAP_FOREACH (&m->agents, entry)
        count += ((const struct move_agent *)entry->value)->kind == kind;
    return count;
}

static const char *verdict_of(const struct move *m)
{
    if (has(m, MOVE_WAITS))
        return "Do not go on yet. Watch with --wait, or give up on what is missing with --accept.";
    if (has(m, MOVE_LOST))
        return "Do not go on. Find the cause of the loss, then use --accept.";
    if (is_blocked(m) && !has(m, MOVE_BLOCKS))
        return "Do not go on. Change the settings that Meseta will start with. Then use --accept, "
               "for an agent with its host name.";
    if (is_blocked(m))
        return "Do not go on. Remove what blocks the step first.";
    return m->step == MOVE_DONE ? "The move is complete." : "It is safe to go on.";
}

static void print_text(const struct move *m)
{
    struct cli *cli = m->cli;
    AUTO_BUF struct buf masters = BUF_INIT;
    for (size_t i = 0; i < m->master_count && m->masters[i].stands; i++)
        buf_printf(&masters, "%s%s (%s%s)", i > 0 ? ", " : "", m->masters[i].name,
                   kind_titles[m->masters[i].kind], i == 0 ? ", leads" : "");
    cli_field(cli, "Masters", masters.data);
    cli_fieldf(cli, "Agents", "%zu of Mesos, %zu of Meseta", count_agents(m, MOVE_MESOS),
               count_agents(m, MOVE_MESETA));
    size_t before = move_recorded(m, "tasks")->count;
    if (before == 0)
        cli_fieldf(cli, "Tasks", "%zu", m->task_count);
    else
        cli_fieldf(cli, "Tasks", "%zu. Of %zu at the last look, %zu still run and %zu have ended",
                   m->task_count, before, m->kept_count, m->ended_count);
    const char *gap = "\n";
    for (size_t level = 0; level < MOVE_LEVEL_COUNT; level++) {
        size_t count = 0;
        MAP_FOREACH (&m->findings[level], entry) {
            cli_print("%s", gap);
            gap = "";
            if (count++ == FINDINGS_SHOWN) {
                cli_say(cli, "%s: %zu more; -o json shows all", level_names[level],
                        m->findings[level].count - FINDINGS_SHOWN);
                break;
            }
            cli_say(cli, "%s: %s: %s", level_names[level], join(cli->arena, entry->value),
                    entry->key);
        }
    }
    cli_print("\n");
    if (!has(m, MOVE_WAITS) && !m->is_stopped) {
        cli_field(cli, m->step == MOVE_DONE ? "Done" : "Next step", m->advice);
        cli_field(cli, "Where", join(cli->arena, m->targets));
    }
    cli_say(cli, "%s", verdict_of(m));
}

static void print_json(const struct move *m)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_bool(&w, "safe", is_safe(m));
    json_key_string(&w, "step", step_names[m->step]);
    json_key_string(&w, "advice", m->advice);
    json_key(&w, "targets");
    json_tree_put(&w, m->targets);
    open_list(&w, "masters");
    for (size_t i = 0; i < m->master_count && m->masters[i].stands; i++) {
        json_object_open(&w);
        json_key_string(&w, "address", m->masters[i].name);
        json_key_string(&w, "kind", move_kind_names[m->masters[i].kind]);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_key_u64(&w, "mesos_agents", count_agents(m, MOVE_MESOS));
    json_key_u64(&w, "meseta_agents", count_agents(m, MOVE_MESETA));
    json_key_u64(&w, "tasks", m->task_count);
    json_key_u64(&w, "kept_tasks", m->kept_count);
    json_key_u64(&w, "ended_tasks", m->ended_count);
    open_list(&w, "findings");
    for (size_t level = 0; level < MOVE_LEVEL_COUNT; level++) {
        MAP_FOREACH (&m->findings[level], entry) {
            json_object_open(&w);
            json_key_string(&w, "level", level_names[level]);
            json_key_string(&w, "text", entry->key);
            json_key(&w, "subjects");
            json_tree_put(&w, entry->value);
            json_object_close(&w);
        }
    }
    json_array_close(&w);
    json_object_close(&w);
    cli_print("%s\n", out.data);
}

// The hosts of the next step, each once. Nothing is printed unless the step is safe.
static void print_hosts(const struct move *m)
{
    struct map hosts = MAP_INIT;
    if (!is_safe(m)) {
        fprintf(stderr, "mesos: %s\n", verdict_of(m));
        return;
    }
    for (size_t level = MOVE_BLOCKS; m->step == MOVE_AGENTS && level < MOVE_NOTE; level++)
        MAP_FOREACH (&m->findings[level], entry)
            fprintf(stderr, "mesos: %s: %s: %s\n", level_names[level],
                    cli_clean(m->cli->arena, join(m->cli->arena, entry->value)),
                    cli_clean(m->cli->arena, entry->key));
    JSON_TREE_FOREACH (m->targets, target) {
        size_t size = (size_t)(strrchr(target->text, ':') - target->text);
        const char *host = arena_strndup(m->cli->arena, target->text, size);
        // A shell gets these, and an agent chooses its own name.
        bool is_plain = host[0] != '-' && strspn(host, "abcdefghijklmnopqrstuvwxyz0123456789"
                                                       "ABCDEFGHIJKLMNOPQRSTUVWXYZ.-_:") == size;
        if (!is_plain)
            fprintf(stderr, "mesos: '%s' is no host name\n", cli_clean(m->cli->arena, host));
        else if (map_put(&hosts, host, target) == NULL)
            cli_print("%s\n", host);
    }
    map_free(&hosts);
}

// ---- waiting ----

// The place in the move at which --wait began.
struct start {
    char step[16]; // "": not known yet
    size_t left;
};

static bool has_proceeded(const struct move *m, struct start *start)
{
    if (start->step[0] == '\0') {
        bool is_recorded = strcmp(json_tree_text(m->record, "to"), move_kind_names[m->to]) == 0;
        text_format(start->step, sizeof(start->step), "%s",
                    is_recorded ? json_tree_text(m->record, "step") : step_names[m->step]);
        start->left = is_recorded ? (size_t)json_tree_integer(m->record, "left") : m->left;
    }
    if (m->cli->word_count > 0 && m->step == MOVE_AGENTS)
        return m->targets->count == 0;
    return m->cli->word_count > 0 || m->step == MOVE_DONE || m->step == MOVE_RESTORE ||
           strcmp(start->step, step_names[m->step]) != 0 || m->left < start->left;
}

// Says on standard error what is awaited, whenever that changes.
static void tell_progress(const struct move *m, const struct error *failure)
{
    const char *text = failure != NULL ? failure->text : m->advice;
    size_t position = 0;
    const struct map_entry *first = map_next(&m->findings[MOVE_WAITS], &position);
    if (failure == NULL && first != NULL)
        text = arena_printf(m->cli->arena, "%s: %s", join(m->cli->arena, first->value), first->key);
    cli_progress_tell(m->cli, arena_printf(m->cli->arena, "Waiting: %s", text));
}

// Looks until the recorded step is done and the cluster has settled. Returns 1 at the deadline.
static int wait_for_step(struct move *m, const char *path, double deadline, struct error *err)
{
    struct start start = {0};
    for (;;) {
        double began = cli_now();
        int r = look(m, path, err);
        // A master of Mesos answers 404 while it starts.
        if (r != 0 && r != CLI_ERROR_UNREACHABLE && r != CLI_ERROR_NOT_FOUND)
            return r;
        bool is_over = r == 0 && (has_proceeded(m, &start) || !is_safe(m)) && !has(m, MOVE_WAITS);
        if (is_over || cli_now() >= deadline)
            return is_over ? 0 : r != 0 ? r : 1;
        m->accepts &= r != 0;
        tell_progress(m, r != 0 ? err : NULL);
        // A large cluster's master is busy with us for at most half of the time.
        double pause = PAUSE_S + (r == 0 ? cli_now() - began : 0);
        nanosleep(&(struct timespec){(time_t)pause, (long)(pause * 1e9) % NS_PER_S}, NULL);
    }
}

// ---- the command ----

static int run(struct move *m, const char *path, struct error *err)
{
    struct cli *cli = m->cli;
    const char *timeout = cli_flag_value(cli, "timeout");
    const char *save = cli_flag_value(cli, "save-registry");
    int64_t timeout_ns;
    int r = cli_read_duration("--timeout", timeout != NULL ? timeout : TIMEOUT_DEFAULT, &timeout_ns,
                              err);
    if (r != 0)
        return r;
    r = cli_has_flag(cli, "wait")
            ? wait_for_step(m, path, cli_now() + (double)timeout_ns / NS_PER_S, err)
            : look(m, path, err);
    bool is_late = r > 0;
    // One call can undo another: the end of a machine's maintenance changes the schedule.
    for (int i = 0; i < RESTORE_ROUNDS && r == 0 && cli_has_flag(cli, "restore"); i++)
        if (has(m, MOVE_DIFFERS) && (r = move_restore_settings(m, err)) == 0)
            r = look(m, path, err);
    if (r < 0)
        return r;
    if (save != NULL && file_replace(save, m->saved.body, m->saved.size, 0600, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "--save-registry");
    if (is_late && !has(m, MOVE_WAITS))
        move_find(m, MOVE_WAITS, "the step", "was not done in time: %s", m->advice);
    m->accepts_needs = cli_has_flag(cli, "accept");
    move_check_flags(m);
    if (m->accepts_needs && (r = keep_record(m, path, err)) < 0)
        return r;
    if (cli_has_flag(cli, "agents") && m->step != MOVE_AGENTS && m->step != MOVE_DONE)
        return error_set(err, CLI_ERROR_FAILED, "It is not the agents' turn. %s", m->advice);
    (cli->ids_only ? print_hosts : cli->output == CLI_JSON ? print_json : print_text)(m);
    return is_safe(m) ? CLI_DONE : CLI_FAILED;
}

int cli_move(struct cli *cli, struct error *err)
{
    const char *path;
    if (cli_has_flag(cli, "accept") && cli_has_flag(cli, "restore"))
        return error_set(err, CLI_ERROR_USAGE, "--accept drops what --restore would send");
    if (cli_has_flag(cli, "timeout") && !cli_has_flag(cli, "wait"))
        return error_set(err, CLI_ERROR_USAGE, "--timeout needs --wait");
    int r = find_record(cli, &path, err);
    if (r != 0)
        return r;
    bool is_back = cli_has_flag(cli, "back");
    struct move m = {.cli = cli,
                     .from = is_back ? MOVE_MESETA : MOVE_MESOS,
                     .to = is_back ? MOVE_MESOS : MOVE_MESETA,
                     .accepts = cli_has_flag(cli, "accept")};
    // Each look starts with an empty arena, so the command line must stay in another.
    struct arena *lasting = cli->arena;
    cli->arena = arena_new(0, 0);
    r = run(&m, path, err);
    forget(&m);
    arena_free(cli->arena);
    cli->arena = lasting;
    return r;
}
