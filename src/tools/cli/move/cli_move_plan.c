// SPDX-License-Identifier: Apache-2.0
//
// `mesos move` judges the agents and frameworks, and chooses the next step. Mesos' masters cannot
// serve Meseta's agents, so the order is:
//
//   to Meseta:  join, line up, switch, (restore), masters, agents
//   back:       agents, join, line up, switch, (restore), masters

#include <string.h>

#include "base/text.h"
#include "cli/move/cli_move.h"

// ---- agents and frameworks ----

static bool has_capability(const struct move_agent *agent, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(agent->json, "capabilities"), one)
        if (text_is_equal(one->text, name))
            return true;
    return false;
}

static bool has_provided(const struct json_tree *resources)
{
    JSON_TREE_FOREACH (resources, resource)
        if (json_tree_has(resource, "provider_id"))
            return true;
    return false;
}

// Why Meseta's masters would refuse the agent, or NULL.
static const char *find_refusal(const struct move_agent *agent)
{
    if (!has_capability(agent, "RESOURCE_PROVIDER"))
        return "Meseta's masters serve agents of Mesos 1.6 or later. Upgrade it first";
    if (has_provided(json_tree_get(agent->json, "used_resources_full")))
        return "Meseta's masters do not serve it while tasks use its resource providers";
    return NULL;
}

static void check_mesos_agent(struct move *m, struct move_agent *agent)
{
    const char *version = json_tree_text(agent->json, "version");
    const char *refusal = find_refusal(agent);
    bool has_provider = has_provided(json_tree_get(agent->json, "unreserved_resources_full"));
    JSON_TREE_FOREACH (json_tree_get(agent->json, "reserved_resources_full"), role)
        has_provider |= has_provided(role);
    if (refusal != NULL) {
        m->is_switch_blocked = agent->is_blocked = true;
        move_find(m, MOVE_BLOCKS, agent->name, "%s", refusal);
    } else if (has_provider) {
        agent->is_blocked = true;
        move_find(m, MOVE_BLOCKS, agent->name,
                  "has resource providers, so it cannot move. Meseta's masters do not offer their "
                  "resources");
    } else if (agent->is_chosen && !text_starts_with(version, "1.11.")) {
        move_find(m, MOVE_NOTE, agent->name, "runs Mesos %s. The move is tested with 1.11%s",
                  version, has_capability(agent, "AGENT_DRAINING") ? "" : ", and drains need 1.9");
    }
    const char *drain = json_tree_text(json_tree_get(agent->json, "drain_info"), "state");
    if (m->leader_kind == MOVE_MESOS && strcmp(drain, "DRAINING") == 0) {
        move_find(m, MOVE_NOTE, agent->name,
                  "drains. Let that end first, or Mesos' masters drain it again on the way back");
    }
}

// Each agent that was connected at the last look must be connected again, with the same id.
static void compare_agents(struct move *m)
{
    struct map recorded = MAP_INIT, newcomers = MAP_INIT;
    JSON_TREE_FOREACH (move_recorded(m, "agents"), row)
        map_put(&recorded, move_cell(row, 0), row);
    MAP_FOREACH (&m->agents, entry) {
        struct move_agent *agent = entry->value;
        if (map_has(&recorded, agent->id))
            continue;
        map_put(&newcomers, agent->name, agent);
        if (!agent->is_connected)
            move_find(m, MOVE_NOTE, agent->name, "is not connected");
    }
    MAP_FOREACH (&m->awaited, entry) {
        bool is_first_look = !m->accepts && !json_tree_has(m->record, "agents");
        if (!map_has(&recorded, entry->key)) {
            move_find(m, is_first_look ? MOVE_WAITS : MOVE_NOTE, entry->value,
                      "has not registered with this leader");
        }
    }
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(m->registry, "gone"), "slaves"), gone)
        map_remove(&recorded, json_tree_text(json_tree_get(gone, "id"), "value"));
    MAP_FOREACH (&recorded, entry) {
        const struct move_agent *agent = map_get(&m->agents, entry->key);
        const char *name = move_cell(entry->value, 1);
        if (agent != NULL && agent->is_connected)
            continue;
        if (map_has(&newcomers, name))
            move_find(m, MOVE_LOST, name, "has registered with a new id, without its tasks");
        else
            move_find(m, MOVE_WAITS, name, "the agent has not come back");
    }
    map_free(&recorded);
    map_free(&newcomers);
}

// On the way back: the agents that have joined since Mesos' masters last led.
static void find_newcomers(struct move *m)
{
    struct map known = MAP_INIT;
    JSON_TREE_FOREACH (json_tree_get(m->record, "mesos_agents"), id)
        map_put(&known, id->text != NULL ? id->text : "", id);
    MAP_FOREACH (&m->agents, entry) {
        if (!map_has(&known, entry->key)) {
            move_find(m, MOVE_NOTE, ((const struct move_agent *)entry->value)->name,
                      "may be missing in Mesos' registry. Until it has registered there, a "
                      "framework that asks for its tasks hears that they are unknown");
        }
    }
    map_free(&known);
}

static void check_agents(struct move *m)
{
    compare_agents(m);
    if (m->to == MOVE_MESOS && m->leader_kind == MOVE_MESETA)
        find_newcomers(m);
    MAP_FOREACH (&m->agents, entry) {
        struct move_agent *agent = entry->value;
        if (m->to == MOVE_MESETA && agent->kind == MOVE_MESOS)
            check_mesos_agent(m, agent);
    }
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(m->registry, "unreachable"), "slaves"), one)
        move_find(m, MOVE_NOTE, json_tree_text(json_tree_get(one, "id"), "value"),
                  m->to == MOVE_MESETA
                      ? "the agent is unreachable. If it returns, move it then"
                      : "the agent is unreachable. If it is Meseta's, it cannot return to Mesos");
    JSON_TREE_FOREACH (json_tree_get(m->leader_status, "refused"), one)
        move_find(m, MOVE_NOTE, json_tree_text(one, "hostname"),
                  "the leader refuses this agent: %s", json_tree_text(one, "reason"));
}

static void compare_frameworks(struct move *m)
{
    bool is_same_leader = strcmp(json_tree_text(m->record, "leader_id"), m->leader_id) == 0;
    JSON_TREE_FOREACH (move_recorded(m, "frameworks"), row) {
        const Mesos__V1__Master__Response__GetFrameworks__Framework *framework =
            map_get(&m->frameworks, move_cell(row, 0));
        const char *name = arena_printf(m->cli->arena, "framework '%s'", move_cell(row, 1));
        if (is_same_leader || strcmp(move_cell(row, 3), "true") != 0)
            continue;
        // Without tasks it is not known to a new leader, and it may have left on its own.
        if (framework == NULL)
            move_find(m, MOVE_NOTE, name, "has no tasks, and has not subscribed to this leader");
        else if (!framework->connected)
            move_find(m, MOVE_WAITS, name, "has not subscribed to this leader");
    }
}

// ---- the step ----

size_t move_count_masters(const struct move *m, enum move_kind kind)
{
    size_t count = 0;
    for (size_t i = 0; i < m->master_count; i++)
        count += m->masters[i].stands && m->masters[i].kind == kind;
    return count;
}

// A master that nobody meant to start may stand in the election, as on an agent's machine.
static void find_new_masters(struct move *m)
{
    const struct json_tree *recorded = move_recorded(m, "masters");
    for (size_t i = 0; recorded->count > 0 && i < m->master_count; i++) {
        bool is_known = false;
        JSON_TREE_FOREACH (recorded, row)
            is_known |= strcmp(move_cell(row, 0), m->masters[i].name) == 0;
        if (!is_known)
            move_find(m, MOVE_NOTE, m->masters[i].name, "is a new master since the last look");
    }
}

// The targets are the old standbys: all of them, or those that stand before any new master.
static size_t target_standbys(struct move *m, bool only_ahead)
{
    for (size_t i = 1; i < m->master_count && m->masters[i].stands; i++)
        if (m->masters[i].kind == m->from)
            json_tree_add(m->targets, move_text(m, m->masters[i].name));
        else if (only_ahead)
            break;
    return m->targets->count;
}

static bool plan_agents(struct move *m)
{
    size_t left = 0;
    MAP_FOREACH (&m->agents, entry) {
        const struct move_agent *agent = entry->value;
        left += agent->kind == m->from;
        if (agent->kind == m->from && agent->is_chosen && !agent->is_blocked)
            json_tree_add(m->targets, move_text(m, agent->name));
    }
    m->step = MOVE_AGENTS;
    m->left = left;
    m->advice = m->to == MOVE_MESETA
                    ? "Replace the agents. On each, `mesos-agent --dry_run` with its flags says "
                      "what can be taken over. Stop Mesos' agent, and start Meseta's with the "
                      "same flags. With the packages, `mesos-switch-agent meseta` does that."
                    : "Give the agents back. On each, stop Meseta's agent, run `mesos-agent "
                      "--give_back` with its flags, and start Mesos' agent with the same flags and "
                      "--executor_reregistration_timeout=15secs. With the packages, "
                      "`mesos-switch-agent apache` does that.";
    return left > 0;
}

static void plan_lone_switch(struct move *m)
{
    m->advice = m->to == MOVE_MESETA
                    ? "Run `mesos move --save-registry=FILE`. Stop Mesos' master, and start "
                      "Meseta's at its address with --mesos_registry=FILE."
                    : "Stop Meseta's master, and start Mesos' at its address with its old "
                      "work_dir. Its agents may take 75 seconds to notice.";
    move_find(m, MOVE_NOTE, "frameworks on Apache's libmesos",
              "need a restart after the switch, since no ZooKeeper tells them of it");
}

static void plan_join(struct move *m)
{
    m->step = MOVE_JOIN;
    m->left =
        MOVE_MASTERS_MAX - move_count_masters(m, m->to); // the first of Mesos' tells the quorum
    if (m->to == MOVE_MESOS) {
        target_standbys(m, false);
        m->advice = "Start a quorum of Mesos' masters with their old flags and work_dir. They may "
                    "take the places of Meseta's standbys.";
    } else if (move_count_masters(m, MOVE_MESOS) > m->quorum && m->master_count > 1) {
        json_tree_add(m->targets,
                      move_text(m, m->masters[move_count_masters(m, MOVE_MESOS) - 1].name));
        m->advice = "Stop one standby of Mesos. Start Meseta's master there with the same flags "
                    "and --join_mesos.";
    } else {
        m->advice = "Start a master of Meseta on another machine or port, with the flags of "
                    "Mesos' masters, a work_dir of its own, and --join_mesos. Mesos has no "
                    "standby to spare.";
    }
}

static void plan_switch(struct move *m)
{
    size_t wanted = m->to == MOVE_MESOS && m->quorum > 1 ? m->quorum : 1;
    if (m->to == MOVE_MESOS && json_tree_has(m->leader_flags, "masters")) {
        m->is_switch_blocked = true;
        move_find(m, MOVE_BLOCKS, m->leader_name,
                  "the masters are a group. Move their registry out of it first "
                  "(docs/admin/high-availability.md)");
    } else if (m->to == MOVE_MESOS && m->has_election &&
               strcmp(json_tree_text(m->leader_flags, "join_mesos"), "true") != 0) {
        m->is_switch_blocked = true;
        move_find(m, MOVE_BLOCKS, m->leader_name,
                  "restart Meseta's masters with --join_mesos, so that they bear Mesos' masters");
    }
    if (m->has_election && move_count_masters(m, m->to) < wanted) {
        plan_join(m);
    } else if (m->has_election && (m->left = target_standbys(m, true)) > 0) {
        m->step = MOVE_LINE_UP;
        m->advice = m->to == MOVE_MESETA
                        ? "Restart these standbys of Mesos, one at a time. They then stand behind "
                          "Meseta's master."
                        : "Stop these standbys of Meseta, which stand before Mesos' masters.";
    } else {
        m->step = MOVE_SWITCH;
        m->left = 1;
        json_tree_add(m->targets, move_text(m, m->leader_name));
        m->advice = m->to == MOVE_MESETA
                        ? "Stop Mesos' leader. Meseta's master then leads."
                        : "Stop Meseta's leader. One of Mesos' masters then leads.";
        if (!m->has_election)
            plan_lone_switch(m);
    }
}

static void choose_step(struct move *m)
{
    if (m->findings[MOVE_DIFFERS].count > 0) {
        m->step = MOVE_RESTORE;
        m->advice = m->to == MOVE_MESETA
                        ? "Run `mesos move --restore` to send the leader what it lacks."
                        : "Run `mesos move --back --restore` to send the leader what it lacks.";
    } else if (m->leader_kind == m->from) {
        if (m->to == MOVE_MESETA || !plan_agents(m))
            plan_switch(m);
    } else if ((m->left = target_standbys(m, false)) > 0) {
        m->step = MOVE_MASTERS;
        m->advice = m->to == MOVE_MESETA
                        ? "Replace the other masters of Mesos by Meseta's, with --join_mesos. Keep "
                          "their work_dir for the way back."
                        : "Replace the other masters of Meseta by Mesos'.";
    } else if (!plan_agents(m)) {
        m->step = MOVE_DONE;
        m->advice = m->to == MOVE_MESETA ? "All masters and agents are Meseta's."
                                         : "All masters and agents are Mesos'.";
    }
}

void move_plan(struct move *m)
{
    m->targets = json_tree_new(m->cli->arena, JSON_TREE_ARRAY, NULL);
    check_agents(m);
    compare_frameworks(m);
    find_new_masters(m);
    move_check_guards(m);
    if (m->to == MOVE_MESOS && m->leader_kind == MOVE_MESETA)
        move_check_way_back(m);
    size_t count = move_count_masters(m, MOVE_MESOS);
    if (m->leader_kind == MOVE_MESOS && m->has_election && count < m->quorum) {
        bool has_successor = m->to == MOVE_MESETA && move_count_masters(m, MOVE_MESETA) > 0;
        move_find(
            m, MOVE_WAITS, m->leader_name,
            "Mesos' replicated log needs %zu masters, and has %zu. Start another master of Mesos%s",
            m->quorum, count, has_successor ? ". If none is left, replace this leader now" : "");
    }
    choose_step(m);
    if (m->has_election && m->leader_kind == m->to && move_count_masters(m, m->to) == 1 &&
        !json_tree_has(m->leader_flags, "masters"))
        move_find(m, MOVE_NOTE, m->leader_name, "has no standby of its own kind");
}
