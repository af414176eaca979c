// SPDX-License-Identifier: Apache-2.0
//
// `mesos move` checks the flags of Mesos' daemons. Meseta's own daemons are the judges: their
// programs on this machine say what they would refuse (programs/flag_check.h). Agents with equal
// flags are checked once.
//
// A running daemon shows the flags that it was started with, not those in its files. So only the
// operator can say that a need is met, with --accept. An agent must be named for that.

#include <arpa/inet.h>
#include <string.h>

#include "base/mem.h"
#include "base/subnets.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/move/cli_move.h"
#include "env/machine.h"
#include "env/program.h"

struct sets {
    struct move *m;
    struct map subjects; // by a set of flags as JSON: an array of the daemons that have it
    struct map agents;   // by name: struct move_agent; empty while the leader is judged
};

// Returns whether the need is still open.
static bool add_need(struct move *m, const char *subject, const char *text, bool is_meant)
{
    const char *key = arena_printf(m->cli->arena, "%s %s", subject, text);
    if (m->accepts_needs && is_meant)
        map_put(&m->accepted, key, m);
    bool is_open = !map_has(&m->accepted, key);
    move_find(m, is_open ? MOVE_NEEDS : MOVE_NOTE, subject, "%s%s",
              is_open ? "" : "accepted: ", text);
    return is_open;
}

void move_need_of_leader(struct move *m, const char *text)
{
    // A master of Meseta that stands has got past its flags, and speaks for its own ACLs.
    if (move_count_masters(m, MOVE_MESETA) == 0)
        m->is_switch_blocked |= add_need(m, m->leader_name, text, true);
}

static void complain(struct sets *sets, const char *subject, const char *complaint)
{
    const char *text = arena_printf(sets->m->cli->arena, "other flags: %s", complaint);
    struct move_agent *agent = map_get(&sets->agents, subject);
    if (agent != NULL)
        agent->is_blocked |= add_need(sets->m, subject, text, sets->m->cli->word_count > 0);
    else
        move_need_of_leader(sets->m, text);
}

static bool is_on(const struct json_tree *flags, const char *name)
{
    return strcmp(json_tree_text(flags, name), "true") == 0;
}

static void add_set(struct sets *sets, const char *subject, const struct json_tree *flags)
{
    // These mean the same to both, and differ between machines or are not shown as they were given.
    static const char *const own[] = {
        "advertise_ip", "advertise_port", "attributes", "domain",        "hostname",
        "ip",           "log_dir",        "master",     "port",          "resources",
        "runtime_dir",  "work_dir",       "acls",       "docker_config", "image_gc_config"};
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    JSON_TREE_FOREACH (flags, flag) {
        bool is_left_out = flags->type != JSON_TREE_OBJECT || flag->type != JSON_TREE_TEXT;
        for (size_t i = 0; i < ARRAY_COUNT(own) && !is_left_out; i++)
            is_left_out = strcmp(flag->key, own[i]) == 0;
        if (!is_left_out)
            json_key_string(&w, flag->key, flag->text);
    }
    json_object_close(&w);
    struct json_tree *subjects = map_get(&sets->subjects, text.data);
    if (subjects == NULL) {
        subjects = json_tree_new(sets->m->cli->arena, JSON_TREE_ARRAY, NULL);
        map_put(&sets->subjects, text.data, subjects);
    }
    json_tree_add(subjects, move_text(sets->m, subject));
}

static int ask_program(const struct sets *sets, const char *name, struct json_tree **ret_json,
                       struct error *err)
{
    struct arena *arena = sets->m->cli->arena;
    AUTO_BUF struct buf input = BUF_INIT;
    MAP_FOREACH (&sets->subjects, entry)
        buf_printf(&input, "%s%s", input.size == 0 ? "[" : ",", entry->key);
    buf_puts(&input, "]");
    AUTO_FREE char *folder = machine_find_folder("sbin", name);
    const char *path = arena_printf(arena, "%s/%s", folder, name);
    // Without an environment and its MESOS_WORK_DIR, no daemon of another release can start.
    const struct program_order order = {
        .arguments = (const char *const[]){path, "--check_mesos_flags", NULL},
        .environment = (char *const[]){NULL},
        .input = input.data,
        .input_size = input.size,
        .timeout_ns = 600 * NS_PER_S,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    int r = program_run(&order, &result, err);
    if (r != 0)
        return r;
    const char *output = arena_strdup(arena, result.output);
    if (result.end != PROGRAM_SUCCEEDED ||
        json_tree_read(arena, output, strlen(output), ret_json, NULL) < 0 ||
        (*ret_json)->count != sets->subjects.count)
        return error_set(err, CLI_ERROR_FAILED, "%s fails: %s", path, text_trim(result.errors));
    return 0;
}

static void judge(struct sets *sets, const char *program)
{
    struct json_tree *verdicts = NULL;
    struct error err;
    if (sets->subjects.count > 0 && ask_program(sets, program, &verdicts, &err) != 0)
        verdicts = NULL;
    const struct json_tree *verdict = verdicts != NULL ? verdicts->first : NULL;
    MAP_FOREACH (&sets->subjects, entry) {
        JSON_TREE_FOREACH ((const struct json_tree *)entry->value, subject) {
            if (verdict == NULL) {
                move_find(sets->m, MOVE_NOTE, subject->text, "flags not checked: %s", err.text);
                continue;
            }
            JSON_TREE_FOREACH (verdict, complaint)
                complain(sets, subject->text, complaint->text);
        }
        verdict = verdict != NULL ? verdict->next : NULL;
    }
    map_free(&sets->subjects);
}

static void on_agent_flags(void *ctx, struct move_agent *agent, const struct json_tree *json,
                           const char *why)
{
    struct sets *sets = ctx;
    if (json == NULL) {
        move_find(sets->m, MOVE_NOTE, agent->name, "flags not checked: %s", why);
        return;
    }
    const struct json_tree *flags = json_tree_get(json, "flags");
    add_set(sets, agent->name, flags);
    map_put(&sets->agents, agent->name, agent);
    if (strcmp(json_tree_text(flags, "launcher_dir"), "/usr/libexec/mesos") != 0) {
        move_find(sets->m, MOVE_NOTE, agent->name,
                  "leave out --launcher_dir, if it is set. It names Mesos' helpers");
    }
    if (is_on(flags, "authenticate_http_executors")) {
        move_find(sets->m, MOVE_NOTE, agent->name,
                  "running executors go on under --authenticate_http_executors. But new custom "
                  "executors on Apache's libmesos will be refused, since they send no token");
    }
}

static void drop_blocked_targets(struct move *m, const struct map *agents)
{
    const struct json_tree *before = m->targets;
    m->targets = json_tree_new(m->cli->arena, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (before, target) {
        const struct move_agent *agent = map_get(agents, target->text);
        if (agent == NULL || !agent->is_blocked)
            json_tree_add(m->targets, move_text(m, target->text));
    }
}

// The IP address in "name@ip:port", or the text itself if it is one. Otherwise NULL.
static const char *find_ip(struct arena *arena, const char *text)
{
    const char *start = strchr(text, '@') != NULL ? strchr(text, '@') + 1 : text;
    const char *ip = arena_strndup(arena, start, strcspn(start, ":"));
    return inet_pton(AF_INET, ip, &(struct in_addr){0}) == 1 ? ip : NULL;
}

// Meseta's masters refuse a public address that they do not know (api/strangers.h). Of frameworks,
// only a driver shows its address. Any other shows at most a host name.
static void check_public_addresses(struct move *m)
{
    struct arena *arena = m->cli->arena;
    struct cli_answer answer;
    struct json_tree *summary;
    struct error ignored;
    if (cli_master_get(m->cli, "/state-summary", &answer, &ignored) != 0 ||
        json_tree_read(arena, answer.body, answer.size, &summary, NULL) < 0) {
        move_find(m, MOVE_NOTE, m->leader_name, "its frameworks' addresses were not checked");
        return;
    }
    bool has_public_agent = false;
    MAP_FOREACH (&m->agents, entry) {
        const struct move_agent *agent = entry->value;
        const char *ip = find_ip(arena, json_tree_text(agent->json, "pid"));
        has_public_agent |= ip != NULL && !ip_is_private(ip);
    }
    if (has_public_agent)
        move_need_of_leader(m, "has agents at public addresses. Give each daemon of Meseta their "
                               "networks in --trusted_networks");
    JSON_TREE_FOREACH (json_tree_get(summary, "frameworks"), framework) {
        bool is_driver = json_tree_text(framework, "pid")[0] != '\0';
        const char *ip = find_ip(arena, json_tree_text(framework, is_driver ? "pid" : "hostname"));
        if (ip == NULL || ip_is_private(ip) ||
            (!is_driver && is_on(m->leader_flags, "authenticate_http_frameworks")))
            continue;
        const char *text = arena_printf(arena,
                                        "is at the public address %s, which Meseta's masters need "
                                        "in --trusted_networks",
                                        ip);
        m->is_switch_blocked |= add_need(
            m, arena_printf(arena, "framework %s", json_tree_text(framework, "name")), text, true);
    }
}

void move_check_flags(struct move *m)
{
    struct sets sets = {.m = m};
    if (m->to != MOVE_MESETA)
        return;
    if (m->leader_kind == MOVE_MESOS) {
        add_set(&sets, m->leader_name, m->leader_flags);
        judge(&sets, "mesos-master");
        move_check_mesos_acls(m);
        check_public_addresses(m);
        if (m->step == MOVE_JOIN && is_on(m->leader_flags, "authenticate_http_readonly")) {
            move_find(m, MOVE_NOTE, m->leader_name,
                      "its registry has a password. Give Meseta's masters --mesos_credential");
        }
    }
    struct map agents = MAP_INIT;
    MAP_FOREACH (&m->agents, entry) {
        const struct move_agent *agent = entry->value;
        if (agent->kind == MOVE_MESOS && agent->is_chosen && agent->is_connected)
            map_put(&agents, entry->key, entry->value);
    }
    move_ask_agents(m, &agents, "/flags", on_agent_flags, &sets);
    judge(&sets, "mesos-agent");
    if (m->step == MOVE_AGENTS)
        drop_blocked_targets(m, &sets.agents);
    map_free(&sets.agents);
    map_free(&agents);
}
