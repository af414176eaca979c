// SPDX-License-Identifier: Apache-2.0
//
// `mesos move`: from Apache Mesos to Meseta and back (docs/mesos/migration.md). A *look* reads the
// cluster, compares it with the *record* of the last look, collects *findings*, and chooses the
// next step. A look changes nothing in the cluster.

#pragma once

#include "base/map.h"
#include "cli/frame/cli.h"
#include "wire/json_tree.h"

enum move_kind { MOVE_MESOS, MOVE_MESETA };
extern const char *const move_kind_names[2];

// Findings are printed in this order.
enum move_level {
    MOVE_LOST,    // since the last look; stops the move
    MOVE_WAITS,   // the cluster has not settled; stops the move for now
    MOVE_DIFFERS, // a setting of the former leader that this one lacks
    MOVE_BLOCKS,  // stops the masters' steps, or keeps an agent from moving
    MOVE_ENDS,
    MOVE_NEEDS, // like MOVE_BLOCKS, until --accept says that the settings were changed
    MOVE_NOTE,
    MOVE_LEVEL_COUNT
};

enum move_step {
    MOVE_JOIN,    // new masters become standbys
    MOVE_LINE_UP, // old standbys go behind them
    MOVE_SWITCH,  // the old leader stops
    MOVE_RESTORE, // the new leader is told what it lacks
    MOVE_MASTERS, // the other old masters are replaced
    MOVE_AGENTS,
    MOVE_DONE,
};

struct move_master {
    const char *name; // "host:port"
    enum move_kind kind;
    bool stands;                   // in the election
    const struct json_tree *flags; // NULL: it has not shown them
};

struct move_agent {
    const char *id, *hostname;
    const char *name; // "host:port"
    struct address address;
    const struct json_tree *json; // from /slaves
    enum move_kind kind;
    bool is_connected;
    bool is_chosen; // the command line names it, or names no agent
    bool is_blocked;
};

enum { MOVE_MASTERS_MAX = 16 };

// One look. Everything is in cli->arena, except for the maps themselves.
struct move {
    struct cli *cli;
    enum move_kind from, to;
    const struct json_tree *record; // a null value if there is none
    bool accepts;                   // do not compare with the record

    // ---- the cluster ----
    const char *leader_id, *leader_name;
    enum move_kind leader_kind;
    const struct json_tree *leader_flags;
    const struct json_tree *leader_status; // /move of a leader of Meseta
    bool has_election;
    struct move_master masters[MOVE_MASTERS_MAX]; // those that stand are first, in their order
    size_t master_count;
    size_t quorum;           // of Mesos' replicated log
    struct map agents;       // by id: struct move_agent
    struct map awaited;      // by id: the name of an agent that has not returned to this leader
    struct map frameworks;   // by id: GetFrameworks.Framework
    struct map tasks;        // by "framework task": see cli_move_tasks.c
    size_t task_count;       // that have not ended
    size_t kept_count;       // recorded tasks that still run
    size_t ended_count;      // recorded tasks that ended in an ordinary way
    struct cli_answer saved; // the registry as the leader sent it
    const struct json_tree *registry;
    struct json_tree *settings; // see cli_move_settings.c

    // ---- the result ----
    struct map findings[MOVE_LEVEL_COUNT]; // by text: an array of its subjects
    bool is_switch_blocked;
    bool is_stopped; // no step is safe
    bool accepts_needs;
    struct map accepted;      // the needs that --accept has settled: "subject text"
    struct json_tree *guards; // the names of the flags that each new master must have
    enum move_step step;
    struct json_tree *targets; // "host:port" of what the step concerns
    size_t left;               // falls as the step proceeds
    const char *advice;
};

// ---- cli_move.c ----
// Adds a finding about `subject`. Findings with the same text are joined.
void move_find(struct move *m, enum move_level level, const char *subject, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
struct json_tree *move_text(const struct move *m, const char *text); // the text is not copied
// The text at `index` of a row of the record, or "".
const char *move_cell(const struct json_tree *row, size_t index);
// A list of the record; empty with --accept.
const struct json_tree *move_recorded(const struct move *m, const char *key);

// ---- cli_move_look.c ----
int move_read_masters(struct move *m, struct error *err);
int move_read_agents(struct move *m, struct error *err); // and frameworks, and the registry
// CLI_ERROR_UNREACHABLE if another master has become the leader since move_read_masters.
int move_check_leader(struct move *m, struct error *err);
// Sends GET `target` to many agents at once. `on_json` gets NULL and a reason for one that fails.
typedef void move_json_fn(void *ctx, struct move_agent *agent, const struct json_tree *json,
                          const char *why);
void move_ask_agents(struct move *m, const struct map *agents, const char *target,
                     move_json_fn *on_json, void *ctx);

// ---- cli_move_tasks.c ----
int move_read_tasks(struct move *m, struct error *err);
void move_compare_tasks(struct move *m);
void move_put_tasks(const struct move *m, struct json_writer *w);

// ---- cli_move_settings.c ----
void move_read_settings(struct move *m);
void move_compare_settings(struct move *m);
// On the way back: the kinds of rules that --restore will need at Mesos' leader, as keys.
struct map move_find_restore_kinds(const struct move *m);
// Sends the leader the calls that undo the differences.
int move_restore_settings(struct move *m, struct error *err);

// ---- cli_move_flags.c ----
// Call it after move_plan. It may block the step, or take agents out of it.
void move_check_flags(struct move *m);
// Reports a setting of Mesos' leader that must change before a master of Meseta starts with it.
void move_need_of_leader(struct move *m, const char *text);

// ---- cli_move_rights.c ----
// The rule of --acls that gives `principal` all objects of `kind`. NULL or "": it has no name.
const char *move_rule(const struct move *m, const char *principal, const char *kind);
void move_check_denials(struct move *m, const char *name, const struct json_tree *status); // /move
void move_check_mesos_acls(struct move *m);
void move_check_way_back(struct move *m); // the ACLs of Mesos' standbys
void move_check_guards(struct move *m);

// ---- cli_move_plan.c ----
void move_plan(struct move *m);
size_t move_count_masters(const struct move *m, enum move_kind kind); // that stand

int cli_move(struct cli *cli, struct error *err);
