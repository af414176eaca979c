// SPDX-License-Identifier: Apache-2.0
//
// `mesos move` checks the masters' access control. Each new master must keep out whom the former
// masters kept out, and must show the whole cluster to whoever runs the move.

#include <string.h>

#include "auth/acls.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/move/cli_move.h"

// ---- what the masters must show ----

static const char *const views[] = {
    "view_flags",
    "view_frameworks",
    "view_tasks",
    "view_executors",
    "view_roles",
    "view_containers",
    "view_standalone_containers",
    "get_quotas",
    "get_maintenance_schedules",
    "get_maintenance_statuses",
};

const char *move_rule(const struct move *m, const char *principal, const char *kind)
{
    struct arena *arena = m->cli->arena;
    const char *object = acls_object_key(acls_find_kind(kind));
    const char *who = "\"type\": \"ANY\"";
    if (principal != NULL && principal[0] != '\0')
        who =
            arena_printf(arena, "\"values\": [%s]", cli_json_text(m->cli, move_text(m, principal)));
    return arena_printf(arena, "\"%s\": [{\"principals\": {%s}, \"%s\": {\"type\": \"ANY\"}}]",
                        kind, who, object);
}

static const char *ask_for_rule(const struct move *m, const char *principal, const char *kind)
{
    return arena_printf(m->cli->arena,
                        "its --acls hide a part of the cluster from this command. Add the rule %s",
                        move_rule(m, principal, kind));
}

void move_check_denials(struct move *m, const char *name, const struct json_tree *status)
{
    JSON_TREE_FOREACH (json_tree_get(status, "denied"), kind) {
        m->is_stopped = true;
        move_find(m, MOVE_BLOCKS, name, "%s",
                  ask_for_rule(m, json_tree_text(status, "principal"),
                               kind->text != NULL ? kind->text : ""));
    }
}

// Returns NULL after a finding. `*ret_principal` is NULL if that master does not ask who is there.
static struct acls *read_mesos_acls(struct move *m, const struct move_master *master,
                                    const char **ret_principal)
{
    static const char *const realms[] = {"authenticate_http_readonly",
                                         "authenticate_http_readwrite"};
    struct acls *acls;
    *ret_principal = m->cli->config.principal;
    for (size_t i = 0; i < ARRAY_COUNT(realms); i++) // the command uses both
        if (strcmp(json_tree_text(master->flags, realms[i]), "true") != 0)
            *ret_principal = NULL;
    if (acls_parse_shown(json_tree_text(master->flags, "acls"), &acls, NULL) == 0)
        return acls;
    move_find(m, MOVE_NOTE, master->name, "its --acls were not checked: they cannot be read");
    return NULL;
}

void move_check_mesos_acls(struct move *m)
{
    const char *principal;
    struct acls *acls = read_mesos_acls(m, &m->masters[0], &principal);
    for (size_t i = 0; i < ARRAY_COUNT(views); i++)
        if (!acls_allow_all(acls, principal, acls_find_kind(views[i])))
            move_need_of_leader(m, ask_for_rule(m, principal, views[i]));
    acls_free(acls);
}

static void check_successor(struct move *m, const struct move_master *master,
                            const struct map *kinds)
{
    const char *principal;
    struct acls *acls = read_mesos_acls(m, master, &principal);
    if (acls == NULL)
        return;
    for (size_t i = 0; i < ARRAY_COUNT(views); i++) {
        if (acls_allow_all(acls, principal, acls_find_kind(views[i])))
            continue;
        m->is_switch_blocked = true;
        move_find(m, MOVE_BLOCKS, master->name, "%s", ask_for_rule(m, principal, views[i]));
    }
    // Changes go through the realm for writing alone.
    if (strcmp(json_tree_text(master->flags, "authenticate_http_readwrite"), "true") == 0)
        principal = m->cli->config.principal;
    MAP_FOREACH (kinds, entry) {
        if (acls_allow_any(acls, principal, acls_find_kind(entry->key)))
            continue;
        m->is_switch_blocked = true;
        move_find(m, MOVE_BLOCKS, master->name,
                  "its --acls would refuse --restore. Add the rule %s",
                  move_rule(m, principal, entry->key));
    }
    acls_free(acls);
}

void move_check_way_back(struct move *m)
{
    struct map kinds = move_find_restore_kinds(m);
    for (size_t i = 1; i < m->master_count; i++)
        if (m->masters[i].kind == MOVE_MESOS && m->masters[i].flags != NULL)
            check_successor(m, &m->masters[i], &kinds);
    map_free(&kinds);
}

// ---- whom the masters keep out ----

static const struct {
    const char *flag, *alias; // Mesos shows a flag under the name that was given
    const char *off;          // the value that keeps nobody out, besides ""
} guards[] = {
    {"authenticate_agents", "authenticate_slaves", "false"},
    {"authenticate_frameworks", "authenticate", "false"},
    {"authenticate_http_frameworks", NULL, "false"},
    {"authenticate_http_readonly", NULL, "false"},
    {"authenticate_http_readwrite", "authenticate_http", "false"},
    {"acls", NULL, "permissive: true\n"},
    {"firewall_rules", NULL, NULL},
    {"whitelist", NULL, "*"},
};

static bool has_guard(const struct json_tree *flags, size_t index)
{
    const char *value = json_tree_text(flags, guards[index].flag);
    if (value[0] == '\0' && guards[index].alias != NULL)
        value = json_tree_text(flags, guards[index].alias);
    return value[0] != '\0' && strcmp(value, "{}") != 0 && !text_is_equal(value, guards[index].off);
}

static bool is_wanted(const struct move *m, size_t index)
{
    JSON_TREE_FOREACH (move_recorded(m, "guards"), name)
        if (text_is_equal(name->text, guards[index].flag))
            return true;
    for (size_t i = 0; i < m->master_count; i++)
        if (m->masters[i].flags != NULL && has_guard(m->masters[i].flags, index))
            return true;
    return false;
}

void move_check_guards(struct move *m)
{
    m->guards = json_tree_new(m->cli->arena, JSON_TREE_ARRAY, NULL);
    for (size_t k = 0; k < ARRAY_COUNT(guards); k++) {
        if (!is_wanted(m, k))
            continue;
        json_tree_add(m->guards, move_text(m, guards[k].flag));
        for (size_t i = 0; i < m->master_count; i++) {
            const struct move_master *master = &m->masters[i];
            if (master->kind != m->to || master->flags == NULL || has_guard(master->flags, k))
                continue;
            m->is_stopped = true;
            move_find(m, MOVE_BLOCKS, master->name,
                      "lacks --%s, which other masters have or had. So the cluster is open %s. "
                      "Stop that master, or give it the flag",
                      guards[k].flag, i == 0 ? "now" : "once it leads");
        }
    }
}
