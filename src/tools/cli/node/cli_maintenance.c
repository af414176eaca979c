// SPDX-License-Identifier: Apache-2.0
//
// The `mesos maintenance` commands.

#include <math.h>
#include <netdb.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/node/cli_drain.h"
#include "cli/node/cli_node.h"
#include "model/schedule_tag.h"
#include "wire/content.h"

typedef Mesos__V1__Maintenance__Schedule schedule_message;
typedef Mesos__V1__Maintenance__Window window_message;

enum { TRIES_MAX = 100 }; // of a change that others keep overtaking
enum { NAMED_MAX = 10 };  // machines in a message

struct machines {
    Mesos__V1__MachineID **items;
    size_t count;
};

static bool is_same(const Mesos__V1__MachineID *a, const Mesos__V1__MachineID *b)
{
    return text_is_equal_nocase(a->hostname != NULL ? a->hostname : "",
                                b->hostname != NULL ? b->hostname : "") &&
           text_is_equal(a->ip != NULL ? a->ip : "", b->ip != NULL ? b->ip : "");
}

static bool holds(const struct machines *machines, const Mesos__V1__MachineID *machine)
{
    for (size_t i = 0; i < machines->count; i++)
        if (is_same(machines->items[i], machine))
            return true;
    return false;
}

static const char *name_of(struct arena *arena, const Mesos__V1__MachineID *machine)
{
    const char *host = machine->hostname != NULL ? machine->hostname : "";
    const char *ip = machine->ip != NULL ? machine->ip : "";
    return arena_printf(arena, "%s%s%s", host, host[0] != '\0' && ip[0] != '\0' ? "/" : "", ip);
}

static const char *key_of(struct arena *arena, const Mesos__V1__MachineID *machine)
{
    return text_lower(arena_strdup(arena, name_of(arena, machine)));
}

// Returns the names of the scheduled machines' nodes by key_of(), where those are not their host
// names. The caller frees the map.
static struct map get_node_names(struct cli *cli)
{
    struct map names = MAP_INIT;
    struct cli_answer answer;
    struct json_tree *json;
    struct error ignored; // The host names are shown then.
    if (cli->output == CLI_JSON || cli->ids_only ||
        cli_master_get(cli, "/maintenance/status?nodes=true", &answer, &ignored) != 0 ||
        json_tree_read(cli->arena, answer.body, answer.size, &json, NULL) != 0)
        return names;
    JSON_TREE_FOREACH (json_tree_get(json, "nodes"), node) {
        Mesos__V1__MachineID id = MESOS__V1__MACHINE_ID__INIT;
        id.hostname = arena_strdup(cli->arena, json_tree_text(node, "hostname"));
        id.ip = arena_strdup(cli->arena, json_tree_text(node, "ip"));
        const char *name = cli_clean(cli->arena, json_tree_text(node, "name"));
        if (!text_is_equal_nocase(name, id.hostname) && strcmp(name, id.ip) != 0)
            map_put(&names, key_of(cli->arena, &id), (void *)name);
    }
    return names;
}

static int get_schedule(struct cli *cli, schedule_message **ret, struct error *err)
{
    Mesos__V1__Master__Response *response;
    int r = cli_master_call(cli, MASTER_CALL(GET_MAINTENANCE_SCHEDULE), &response, err);
    if (r == 0 && response->get_maintenance_schedule == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The master's answer holds no schedule");
    if (r == 0)
        *ret = response->get_maintenance_schedule->schedule;
    return r;
}

// ---- showing ----

static const char *answers_of(struct arena *arena,
                              const Mesos__V1__Maintenance__ClusterStatus__DrainingMachine *machine)
{
    size_t accepted = 0, declined = 0;
    for (size_t i = 0; machine != NULL && i < machine->n_statuses; i++) {
        Mesos__V1__Allocator__InverseOfferStatus__Status status = machine->statuses[i]->status;
        accepted += status == MESOS__V1__ALLOCATOR__INVERSE_OFFER_STATUS__STATUS__ACCEPT;
        declined += status == MESOS__V1__ALLOCATOR__INVERSE_OFFER_STATUS__STATUS__DECLINE;
    }
    return accepted + declined == 0
               ? "-"
               : arena_printf(arena, "%zu accept, %zu decline", accepted, declined);
}

static const char *mode_of(const Mesos__V1__Maintenance__ClusterStatus *status,
                           const Mesos__V1__MachineID *machine,
                           const Mesos__V1__Maintenance__ClusterStatus__DrainingMachine **ret)
{
    *ret = NULL;
    for (size_t i = 0; i < status->n_down_machines; i++)
        if (is_same(status->down_machines[i], machine))
            return "down";
    for (size_t i = 0; i < status->n_draining_machines; i++) {
        if (is_same(status->draining_machines[i]->id, machine)) {
            *ret = status->draining_machines[i];
            return "draining";
        }
    }
    return "up";
}

static void add_machine(struct cli *cli, struct cli_table *table, const window_message *window,
                        const Mesos__V1__MachineID *machine,
                        const Mesos__V1__Maintenance__ClusterStatus *status,
                        const struct map *names)
{
    struct arena *arena = cli->arena;
    const Mesos__V1__Maintenance__ClusterStatus__DrainingMachine *draining;
    const char *mode = mode_of(status, machine, &draining);
    const Mesos__V1__DurationInfo *duration = window->unavailability->duration;
    cli_table_add(table, name_of(arena, machine));
    cli_table_add(table, mode);
    cli_table_add(table, cli_text_time(arena, cli_seconds(window->unavailability->start)));
    cli_table_add(table, duration != NULL ? cli_text_age(arena, (double)duration->nanoseconds / 1e9)
                                          : "without end");
    cli_table_add(table, answers_of(arena, draining));
    if (names->count > 0)
        cli_table_add(table, map_get(names, key_of(arena, machine)));
}

// The table is the same for both commands. As JSON, `is_status` picks status or schedule.
static int show(struct cli *cli, bool is_status, struct error *err)
{
    static const struct cli_column columns[] = {
        {"MACHINE", CLI_COLUMN_TEXT}, {"MODE", CLI_COLUMN_STATE},   {"START", CLI_COLUMN_TEXT},
        {"FOR", CLI_COLUMN_NUMBER},   {"ANSWERS", CLI_COLUMN_TEXT}, {"NODE", CLI_COLUMN_TEXT}};
    schedule_message *schedule = NULL;
    Mesos__V1__Master__Response *response;
    int r = get_schedule(cli, &schedule, err);
    if (r == 0)
        r = cli_master_call(cli, MASTER_CALL(GET_MAINTENANCE_STATUS), &response, err);
    if (r != 0)
        return r;
    if (response->get_maintenance_status == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The master's answer holds no status");
    const Mesos__V1__Maintenance__ClusterStatus *status = response->get_maintenance_status->status;
    if (cli->output == CLI_JSON) {
        cli_json_put(is_status ? &status->base : &schedule->base);
        return 0;
    }
    // Scripts count the columns before NODE.
    struct map names = get_node_names(cli);
    struct cli_table *table =
        cli_table_new(cli, columns, ARRAY_COUNT(columns) - (names.count == 0));
    for (size_t i = 0; i < schedule->n_windows; i++) {
        const window_message *window = schedule->windows[i];
        for (size_t j = 0; j < window->n_machine_ids; j++)
            if (cli->ids_only)
                cli_print("%s\n", name_of(cli->arena, window->machine_ids[j]));
            else
                add_machine(cli, table, window, window->machine_ids[j], status, &names);
    }
    map_free(&names);
    if (!cli->ids_only)
        cli_table_print_or(table, "No maintenance is scheduled.");
    return 0;
}

static int run_maintenance_status(struct cli *cli, struct error *err)
{
    return show(cli, true, err);
}

// ---- which machines ----

static bool has_address(const struct addrinfo *addresses, const char *ip)
{
    char text[NI_MAXHOST];
    for (const struct addrinfo *at = addresses; at != NULL; at = at->ai_next)
        if (getnameinfo(at->ai_addr, at->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST) ==
                0 &&
            text_is_equal(text, ip))
            return true;
    return false;
}

// An IP, or a part of one. It is no name, though the resolver would read 10.0.7 as 10.0.0.7.
static bool is_numeric(const char *text)
{
    return text[strspn(text, "0123456789.")] == '\0';
}

static bool is_short_name(const char *text, const char *hostname)
{
    return node_fit_of(text, &(struct node_names){.hostname = hostname}) == NODE_FIT_SHORT;
}

// "S3", or an id that ends so.
static bool looks_like_agent(const char *text)
{
    const char *dash = strrchr(text, '-'), *last = dash != NULL ? dash + 1 : text;
    return last[0] == 'S' && last[1] != '\0' && last[1 + strspn(last + 1, "0123456789")] == '\0';
}

// For a word that names no agent, as `err` says: the master forgets the agents of a machine that is
// down.
static int find_down_machine(struct cli *cli, const char *text, Mesos__V1__MachineID *ret,
                             struct error *err)
{
    Mesos__V1__Master__Response *response;
    struct error ignored;
    if (cli_master_call(cli, MASTER_CALL(GET_MAINTENANCE_STATUS), &response, &ignored) != 0 ||
        response->get_maintenance_status == NULL ||
        response->get_maintenance_status->status->n_down_machines == 0)
        return CLI_ERROR_NOT_FOUND;
    const struct cli_node *node;
    if (cli_node_find(cli, text, &node, &ignored) == 0 && node->down != NULL) {
        ret->hostname = arena_strdup(cli->arena, json_tree_get(node->down, "hostname")->text);
        ret->ip = arena_strdup(cli->arena, json_tree_get(node->down, "ip")->text);
        return 0;
    }
    const Mesos__V1__Maintenance__ClusterStatus *status = response->get_maintenance_status->status;
    struct cli_match match = {.wanted = text, .what = "machine"};
    struct addrinfo *addresses = NULL;
    AUTO_BUF struct buf names = BUF_INIT;
    bool is_named = false;
    for (size_t i = 0; i < status->n_down_machines; i++)
        is_named = is_named || is_short_name(text, status->down_machines[i]->hostname);
    if (is_named || is_numeric(text) || looks_like_agent(text) ||
        getaddrinfo(text, NULL, NULL, &addresses) != 0)
        addresses = NULL;
    for (size_t i = 0; i < status->n_down_machines; i++) {
        Mesos__V1__MachineID *machine = status->down_machines[i];
        const char *name = name_of(cli->arena, machine);
        bool fits = is_short_name(text, machine->hostname) || has_address(addresses, machine->ip);
        cli_match_offer(&match, cli->arena, fits, name, machine);
        if (i < NAMED_MAX)
            buf_printf(&names, "%s%s", i > 0 ? ", " : "", name);
    }
    if (addresses != NULL)
        freeaddrinfo(addresses);
    if (status->n_down_machines > NAMED_MAX)
        buf_puts(&names, ", and more in `mesos maintenance status`");
    if (match.count == 0 && err->cause != CODE_NO_SUCH_AGENT)
        return error_set(err, CLI_ERROR_NOT_FOUND, "%s. Down: %s",
                         arena_strdup(cli->arena, err->text), names.data);
    if (match.count == 0)
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         CLI_NO_AGENT
                         " '%s'. A machine that is down has no agent, so give its name. Down: %s",
                         text, names.data);
    int r = cli_match_end(&match, err);
    if (r == 0)
        *ret = *(Mesos__V1__MachineID *)match.value;
    return r;
}

// Resolves a word to a machine: a literal HOSTNAME/IP, else a scheduled machine, else an agent,
// else another name of a machine that is down.
static int read_machine(struct cli *cli, const char *text, const schedule_message *schedule,
                        Mesos__V1__MachineID *ret, struct error *err)
{
    struct arena *arena = cli->arena;
    const char *slash = strchr(text, '/');
    if (slash != NULL) {
        ret->hostname = slash > text ? arena_strndup(arena, text, (size_t)(slash - text)) : NULL;
        ret->ip = slash[1] != '\0' ? arena_strdup(arena, slash + 1) : NULL;
        return ret->hostname != NULL || ret->ip != NULL
                   ? 0
                   : error_set(err, CLI_ERROR_USAGE, "'%s' names no machine", text);
    }
    struct cli_match match = {.wanted = text, .what = "machine"};
    for (size_t i = 0; i < schedule->n_windows; i++) {
        for (size_t j = 0; j < schedule->windows[i]->n_machine_ids; j++) {
            Mesos__V1__MachineID *machine = schedule->windows[i]->machine_ids[j];
            bool fits =
                text_is_equal_nocase(machine->hostname, text) || text_is_equal(machine->ip, text);
            cli_match_offer(&match, arena, fits, name_of(arena, machine), machine);
        }
    }
    if (match.count > 0) {
        int r = cli_match_end(&match, err);
        if (r == 0)
            *ret = *(Mesos__V1__MachineID *)match.value;
        return r;
    }
    Mesos__V1__Master__Response__GetAgents__Agent *agent;
    struct address address;
    int r = cli_find_agent(cli, text, &agent, err);
    if (r == CLI_ERROR_NOT_FOUND)
        return find_down_machine(cli, text, ret, err);
    if (r == 0)
        r = cli_agent_address(agent, &address, err);
    if (r == 0) {
        ret->hostname = agent->agent_info->hostname;
        ret->ip = arena_strdup(arena, address.host);
    }
    return r;
}

// Fetches the schedule, and resolves the command's words to machines.
static int read_machines(struct cli *cli, schedule_message **ret_schedule,
                         struct machines *ret_machines, struct error *err)
{
    int r = get_schedule(cli, ret_schedule, err);
    if (r != 0)
        return r;
    struct machines machines = {
        arena_calloc(cli->arena, cli->word_count + 1, sizeof(machines.items[0])), 0};
    for (size_t i = 0; i < cli->word_count; i++) {
        Mesos__V1__MachineID *machine =
            WIRE_NEW(cli->arena, Mesos__V1__MachineID, mesos__v1__machine_id);
        r = read_machine(cli, cli->words[i], *ret_schedule, machine, err);
        if (r != 0)
            return r;
        if (!holds(&machines, machine))
            machines.items[machines.count++] = machine;
    }
    *ret_machines = machines;
    return 0;
}

// `names` are those of get_node_names().
static void report(struct cli *cli, const struct machines *machines, const struct map *names,
                   const char *verb, const char *text)
{
    for (size_t i = 0; i < machines->count; i++) {
        const char *name = name_of(cli->arena, machines->items[i]);
        const char *node = map_get(names, key_of(cli->arena, machines->items[i]));
        if (node != NULL)
            cli_done(cli, "machine", name, verb, "Machine %s (%s) %s", node, name, text);
        else
            cli_done(cli, "machine", name, verb, "Machine %s %s", name, text);
    }
}

// Sends a call about these machines, and reports it for each.
static int send_call(struct cli *cli, const Mesos__V1__Master__Call *call,
                     const struct machines *machines, const char *verb, const char *text,
                     struct error *err)
{
    struct map names = get_node_names(cli);
    int r = cli_master_call(cli, call, NULL, err);
    if (r == 0)
        report(cli, machines, &names, verb, text);
    map_free(&names);
    return r;
}

// ---- schedule ----

// Removes these machines from the schedule, and any windows that become empty.
static void take_out(struct arena *arena, schedule_message *schedule,
                     const struct machines *machines)
{
    size_t kept = 0;
    for (size_t i = 0; i < schedule->n_windows; i++) {
        window_message *window = schedule->windows[i];
        size_t count = 0;
        for (size_t j = 0; j < window->n_machine_ids; j++)
            if (!holds(machines, window->machine_ids[j]))
                window->machine_ids[count++] = window->machine_ids[j];
        window->n_machine_ids = count;
        if (count > 0)
            schedule->windows[kept++] = window;
    }
    schedule->n_windows = kept;
    // Leave room for the caller to add a window.
    window_message **windows = arena_calloc(arena, kept + 1, sizeof(windows[0]));
    for (size_t i = 0; i < kept; i++)
        windows[i] = schedule->windows[i];
    schedule->windows = windows;
}

static int check_scheduled(struct cli *cli, const schedule_message *schedule,
                           const struct machines *machines, struct error *err)
{
    struct machines all = {NULL, 0};
    for (size_t m = 0; m < machines->count; m++) {
        bool is_there = false;
        for (size_t i = 0; i < schedule->n_windows; i++) {
            all.items = schedule->windows[i]->machine_ids;
            all.count = schedule->windows[i]->n_machine_ids;
            is_there = is_there || holds(&all, machines->items[m]);
        }
        if (!is_there) {
            return error_set(err, CLI_ERROR_NOT_FOUND, "The machine %s is not scheduled",
                             name_of(cli->arena, machines->items[m]));
        }
    }
    return 0;
}

static window_message *make_window(struct arena *arena, const struct machines *machines,
                                   int64_t start_ns, const int64_t *duration_ns)
{
    window_message *window =
        WIRE_NEW(arena, Mesos__V1__Maintenance__Window, mesos__v1__maintenance__window);
    window->machine_ids = machines->items;
    window->n_machine_ids = machines->count;
    window->unavailability = WIRE_NEW(arena, Mesos__V1__Unavailability, mesos__v1__unavailability);
    window->unavailability->start = WIRE_NEW(arena, Mesos__V1__TimeInfo, mesos__v1__time_info);
    window->unavailability->start->nanoseconds = start_ns;
    if (duration_ns != NULL) {
        window->unavailability->duration =
            WIRE_NEW(arena, Mesos__V1__DurationInfo, mesos__v1__duration_info);
        window->unavailability->duration->nanoseconds = *duration_ns;
    }
    return window;
}

// Mesos' call replaces the whole schedule. The master answers 409 if that has changed since it was
// read here.
static int change_schedule(struct cli *cli, int64_t start_ns, const int64_t *duration_ns,
                           struct cli_answer *ret_answer, struct error *err)
{
    bool removes = cli_has_flag(cli, "remove");
    schedule_message *schedule = NULL;
    struct machines machines;
    int r = read_machines(cli, &schedule, &machines, err);
    if (r == 0 && removes)
        r = check_scheduled(cli, schedule, &machines, err);
    if (r != 0)
        return r;
    const char *former = schedule_tag(schedule, cli->arena);
    take_out(cli->arena, schedule, &machines);
    if (!removes)
        schedule->windows[schedule->n_windows++] =
            make_window(cli->arena, &machines, start_ns, duration_ns);
    Mesos__V1__Master__Call__UpdateMaintenanceSchedule update =
        MESOS__V1__MASTER__CALL__UPDATE_MAINTENANCE_SCHEDULE__INIT;
    update.schedule = schedule;
    const Mesos__V1__Master__Call *call =
        MASTER_CALL(UPDATE_MAINTENANCE_SCHEDULE, .update_maintenance_schedule = &update);
    AUTO_BUF struct buf body = BUF_INIT;
    wire_encode(&call->base, &body);
    struct cli_request request = {
        .target = arena_printf(cli->arena, "/api/v1?former=%s", former),
        .content_type = CONTENT_PROTOBUF_NAME,
        .accept = CONTENT_PROTOBUF_NAME,
        .body = body.data,
        .body_size = body.size,
    };
    struct map names = removes ? get_node_names(cli) : MAP_INIT;
    r = cli_master_ask(cli, &request, ret_answer, err);
    if (r == 0 && !removes)
        names = get_node_names(cli);
    if (r == 0)
        report(cli, &machines, &names, removes ? "unschedule" : "schedule",
               removes ? "is out of the schedule" : "is scheduled");
    map_free(&names);
    return r;
}

static int run_maintenance_schedule(struct cli *cli, struct error *err)
{
    const char *start = cli_flag_value(cli, "start");
    const char *duration = cli_flag_value(cli, "duration");
    bool removes = cli_has_flag(cli, "remove");
    if (cli->word_count == 0) {
        return start != NULL || duration != NULL || removes
                   ? error_set(err, CLI_ERROR_USAGE, "No MACHINE is named")
                   : show(cli, false, err);
    }
    if (removes && (start != NULL || duration != NULL))
        return error_set(err, CLI_ERROR_USAGE, "--remove takes no --start and no --duration");
    int64_t start_ns = 0, duration_ns = 0;
    int r = cli_read_time("start", start, &start_ns, err);
    if (r == 0 && duration != NULL)
        r = cli_read_duration("duration", duration, &duration_ns, err);
    if (r != 0)
        return r;
    for (int tries = 1;; tries++) {
        struct cli_answer answer = {0};
        r = change_schedule(cli, start_ns, duration != NULL ? &duration_ns : NULL, &answer, err);
        if (answer.status != 409 || tries == TRIES_MAX)
            return r;
        nanosleep(&(struct timespec){.tv_nsec = tries * 2 * NS_PER_MS}, NULL);
    }
}

// ---- start, stop ----

static int find_agents(struct cli *cli, const struct machines *machines, struct cli_drain *drain,
                       struct error *err)
{
    Mesos__V1__Master__Response__GetAgents__Agent **agents;
    size_t count;
    int r = cli_master_agents(cli, &agents, &count, err);
    if (r != 0)
        return r;
    drain->agents = arena_calloc(cli->arena, count + 1, sizeof(*drain->agents));
    for (size_t i = 0; i < count; i++) {
        Mesos__V1__MachineID machine = MESOS__V1__MACHINE_ID__INIT;
        struct address address;
        struct error ignored;
        if (agents[i]->agent_info->id == NULL ||
            cli_agent_address(agents[i], &address, &ignored) != 0)
            continue;
        machine.hostname = agents[i]->agent_info->hostname;
        machine.ip = address.host;
        if (holds(machines, &machine))
            drain->agents[drain->count++] = agents[i]->agent_info->id->value;
    }
    return 0;
}

static int run_maintenance_start(struct cli *cli, struct error *err)
{
    schedule_message *schedule = NULL;
    struct machines machines;
    struct cli_drain moves = {0};
    int r = cli_check_cluster(cli, err);
    if (r == 0)
        r = read_machines(cli, &schedule, &machines, err);
    if (r == 0)
        r = check_scheduled(cli, schedule, &machines, err);
    if (r == 0)
        r = find_agents(cli, &machines, &moves, err);
    if (r == 0) {
        r = cli_confirm(
            cli, err,
            "Take down %zu machine%s at the master %s? There, %zu agent%s and %s will end.",
            machines.count, machines.count == 1 ? "" : "s", cli_leader_text(cli), moves.count,
            moves.count == 1 ? "" : "s", cli_tasks_at_stake(cli, NULL, moves.agents, moves.count));
    }
    if (r != 0)
        return r;
    Mesos__V1__Master__Call__StartMaintenance body =
        MESOS__V1__MASTER__CALL__START_MAINTENANCE__INIT;
    body.machines = machines.items;
    body.n_machines = machines.count;
    moves.count = 0; // an agent may have come while the question waited
    r = find_agents(cli, &machines, &moves, err);
    if (r == 0)
        r = cli_drain_move(cli, &moves, err);
    if (r == 0)
        r = send_call(cli, MASTER_CALL(START_MAINTENANCE, .start_maintenance = &body), &machines,
                      "start", "is down", err);
    cli_drain_end(cli, &moves);
    return r;
}

static int run_maintenance_stop(struct cli *cli, struct error *err)
{
    schedule_message *schedule = NULL;
    struct machines machines;
    int r = read_machines(cli, &schedule, &machines, err);
    if (r != 0)
        return r;
    Mesos__V1__Master__Call__StopMaintenance body = MESOS__V1__MASTER__CALL__STOP_MAINTENANCE__INIT;
    body.machines = machines.items;
    body.n_machines = machines.count;
    return send_call(cli, MASTER_CALL(STOP_MAINTENANCE, .stop_maintenance = &body), &machines,
                     "stop", "may come back", err);
}

// ---- the commands ----

const struct cli_command cli_maintenance_commands[] = {
    {.name = "maintenance status",
     .summary = "Show which machines are scheduled, draining, or down.",
     .help =
         "The output includes the frameworks' responses to the inverse offers for these machines.",
     .examples = {{"maintenance status", "all machines with a schedule"}},
     .has_output = true,
     .has_ids = true,
     .run = run_maintenance_status},
    {.name = "maintenance schedule",
     .summary = "Show or change the maintenance schedule.",
     .help =
         "Without MACHINE, the command shows the schedule. With machines, it adds a maintenance "
         "window for them, and moves them there if they were already scheduled. The master then "
         "sends inverse offers that ask frameworks to move their tasks. MACHINE is an agent's id, "
         "part of its id, or its node's name. For a machine without an agent, give HOSTNAME/IP.",
     .words = {MANY("MACHINE", CLI_AGENT, true)},
     .flags = {{'s', "start", "TIME",
                "The start of the window: now, a duration from now (2hrs), or a local time "
                "(2026-12-01T08:00:00). Default: now.",
                NULL, 0},
               {'d', "duration", "DURATION", "The length of the window. Default: unlimited.", NULL,
                0},
               {0, "remove", NULL, "Take the machines out of the schedule.", NULL, 0}},
     .examples = {{"maintenance schedule", "show the schedule"},
                  {"maintenance schedule S3 S4 --start=2hrs --duration=1hrs",
                   "schedule two machines"},
                  {"maintenance schedule --remove S3", "cancel the maintenance of S3"}},
     .has_output = true,
     .has_ids = true,
     .run = run_maintenance_schedule},
    {.name = "maintenance start",
     .summary = "Take machines down.",
     .help = "The machines must be in the schedule. First services move away, as with `agent "
             "drain`. Then the master shuts down their agents and all tasks "
             "on them. The agents cannot register again until you run `mesos maintenance stop`.",
     .words = {MANY("MACHINE", CLI_AGENT, false)},
     .flags = {YES, IN_CLUSTER, DRAIN_FLAGS, AT_SERVICE},
     .examples = {{"maintenance start S3", "ask for confirmation first"}},
     .has_output = true,
     .has_ids = true,
     .run = run_maintenance_start},
    {.name = "maintenance stop",
     .summary = "Bring machines back.",
     .help = "The machines are removed from the schedule, and their agents may register again. The "
             "master forgets the agents of a machine that is down, so give its name or IP, not "
             "an agent's id.",
     .words = {MANY("MACHINE", CLI_AGENT, false)},
     .examples = {{"maintenance stop node7.example.org/10.0.0.7",
                   "a machine without a running agent"}},
     .has_output = true,
     .has_ids = true,
     .run = run_maintenance_stop},
    {0},
};
