// SPDX-License-Identifier: Apache-2.0
//
// `mesos status`: joins the daemons' lists of troubles into one. The leading master has nearly all
// of them. The others add what only they know, and what matters when none leads.

#include "cli/status/cli_status.h"

#include <string.h>
#include <sys/param.h>

#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/status/roll_call.h"
#include "membership/membership_client.h"
#include "model/trouble.h"
#include "net/tls.h"

#define STANDBY_KIND "master_stands_by" // it sends the reader to this command

enum { LABEL_WIDTH = 17, BRIEF_MAX = 10, BRIEF_MS = 3000 };

struct report {
    struct cli *cli;
    struct buf items;              // pointers to the troubles, and to what is not known
    struct json_tree *counts;      // kind -> the highest number that a daemon has named
    const struct json_tree *notes; // the list with the most notes; NULL: no list has any
};

static const struct json_tree **items_of(const struct report *report)
{
    return (const struct json_tree **)(void *)report->items.data;
}

static size_t count_items(const struct report *report)
{
    return report->items.size / sizeof(struct json_tree *);
}

static bool has(const struct json_tree *item, const char *key, const char *value)
{
    return strcmp(json_tree_text(item, key), value) == 0;
}

// Returns an item's severity. A severity of a later release counts as a warning.
static enum trouble_severity severity_of(const struct json_tree *item)
{
    if (has(item, "severity", "critical"))
        return TROUBLE_IS_CRITICAL;
    return has(item, "severity", "unknown") ? TROUBLE_IS_UNKNOWN : TROUBLE_IS_WARNING;
}

// ---- joining the lists ----

// A master adds "@SOURCE" to the id of a trouble that was reported to it.
static bool is_reported_as(const char *own, const char *id)
{
    return text_starts_with(id, own) && (id[strlen(own)] == '\0' || id[strlen(own)] == '@');
}

static bool is_same(const struct json_tree *a, const struct json_tree *b)
{
    const char *x = json_tree_text(a, "id"), *y = json_tree_text(b, "id");
    return has(a, "subject", json_tree_text(b, "subject")) &&
           (is_reported_as(x, y) || is_reported_as(y, x));
}

// Sorts as a daemon's list does. Equal items keep their order.
static bool goes_before(const struct json_tree *a, const struct json_tree *b)
{
    int x = trouble_rank_part(json_tree_text(a, "part"));
    int y = trouble_rank_part(json_tree_text(b, "part"));
    if (severity_of(a) != severity_of(b))
        return severity_of(a) < severity_of(b);
    return x != y ? x < y : json_tree_integer(a, "since") < json_tree_integer(b, "since");
}

// Whether a service itself says it has no leader. A master's copy may be of another group.
static bool is_lack_of_leader(const struct json_tree *item)
{
    return has(item, "kind", "service_no_leader") &&
           strchr(json_tree_text(item, "id"), '@') == NULL;
}

static void add_item(struct report *report, const struct json_tree *item)
{
    for (size_t i = 0; i < count_items(report); i++) {
        const struct json_tree *known = items_of(report)[i];
        if (is_same(known, item) || (is_lack_of_leader(known) && is_lack_of_leader(item)))
            return;
    }
    buf_append(&report->items, (const void *)&item, sizeof(struct json_tree *));
    const struct json_tree **items = items_of(report);
    size_t at = count_items(report) - 1;
    for (; at > 0 && goes_before(item, items[at - 1]); at--)
        items[at] = items[at - 1];
    items[at] = item;
}

static const struct json_tree *notes_of(const struct json_tree *list)
{
    return json_tree_get(list, "notes");
}

static void add_list(struct report *report, const struct json_tree *list)
{
    struct arena *arena = report->cli->arena;
    if (notes_of(list)->count > 0 &&
        (report->notes == NULL || notes_of(list)->count >= notes_of(report->notes)->count))
        report->notes = list;
    JSON_TREE_FOREACH (json_tree_get(list, "troubles"), item)
        add_item(report, item);
    JSON_TREE_FOREACH (json_tree_get(list, "unknown"), item)
        if (!has(item, "kind", STANDBY_KIND))
            add_item(report, item);
    const struct json_tree *counts = json_tree_get(list, "counts");
    JSON_TREE_FOREACH (counts, one) {
        int64_t count = one->key != NULL ? json_tree_integer(counts, one->key) : 0;
        if (count <= 0 || strcmp(one->key, STANDBY_KIND) == 0)
            continue;
        if (count > json_tree_integer(report->counts, one->key))
            json_tree_set(report->counts, one->key, json_tree_new_integer(arena, count));
    }
}

static size_t count_listed(const struct report *report, const char *kind)
{
    size_t count = 0;
    for (size_t i = 0; i < count_items(report); i++)
        count += has(items_of(report)[i], "kind", kind);
    return count;
}

static bool is_last_of_kind(const struct report *report, size_t at)
{
    for (size_t i = at + 1; i < count_items(report); i++)
        if (has(items_of(report)[i], "kind", json_tree_text(items_of(report)[at], "kind")))
            return false;
    return true;
}

// Returns how many further troubles the item stands for: the last of its kind has them all.
static size_t count_omitted(const struct report *report, size_t at)
{
    const char *kind = json_tree_text(items_of(report)[at], "kind");
    size_t all = (size_t)json_tree_integer(report->counts, kind);
    if (!is_last_of_kind(report, at))
        return 0;
    return all > count_listed(report, kind) ? all - count_listed(report, kind) : 0;
}

// Returns the listed item that causes this one, or NULL.
static const struct json_tree *find_cause(const struct report *report, const struct json_tree *item)
{
    for (size_t i = 0; i < count_items(report) && json_tree_has(item, "cause"); i++)
        if (has(items_of(report)[i], "id", json_tree_text(item, "cause")))
            return items_of(report)[i];
    return NULL;
}

// Returns the worst severity of an item and its effects. The items are sorted by severity.
static enum trouble_severity weigh(const struct report *report, const struct json_tree *item)
{
    for (size_t i = 0; i < count_items(report) && json_tree_is_true(item, "outage"); i++)
        if (has(items_of(report)[i], "cause", json_tree_text(item, "id")))
            return MIN(severity_of(item), severity_of(items_of(report)[i]));
    return severity_of(item);
}

// Counts the troubles as people see them: an effect is a part of its cause.
static size_t count_of(const struct report *report, enum trouble_severity severity)
{
    size_t count = 0;
    for (size_t i = 0; i < count_items(report); i++) {
        const struct json_tree *item = items_of(report)[i];
        count += find_cause(report, item) == NULL && weigh(report, item) == severity;
        count += severity_of(item) == severity ? count_omitted(report, i) : 0;
    }
    return count;
}

// ---- what only the command sees ----

static bool names(const struct report *report, const char *subject)
{
    for (size_t i = 0; i < count_items(report); i++)
        if (has(items_of(report)[i], "subject", subject))
            return true;
    return false;
}

static bool has_critical(const struct report *report, const char *part)
{
    for (size_t i = 0; i < count_items(report); i++)
        if (has(items_of(report)[i], "part", part) &&
            has(items_of(report)[i], "severity", "critical"))
            return true;
    return false;
}

struct attendance {
    size_t count, answering;
    bool has_leader;
    bool is_locked; // one has refused the login
};

static struct attendance count_daemons(const struct roll_call *roll, bool of_services)
{
    struct attendance a = {0};
    DAEMONS_FOREACH(roll, of_services, one)
    {
        a.count++;
        a.answering += one->silence == NULL;
        a.has_leader |= one->leads;
        a.is_locked |= one->refusal.code == CLI_ERROR_DENIED;
    }
    return a;
}

static void raise_own(struct troubles *own, struct trouble trouble)
{
    troubles_raise(own, &trouble, (struct instant){.wall = (int64_t)(cli_now() * NS_PER_S)});
}

static const char *describe_source(const struct cli *cli)
{
    if (!membership_is_used())
        return cli->master_source;
    return arena_printf(cli->arena,
                        "%s. If most masters have new addresses, run `mesos cluster readdress` on "
                        "each machine",
                        cli->master_source);
}

static void find_gaps(const struct report *report, const struct roll_call *roll,
                      struct troubles *own)
{
    const struct attendance services = count_daemons(roll, true);
    const char *masters = cli_master_shown(report->cli);
    for (const struct daemon *one = roll->daemons; one < roll->daemons + roll->count; one++) {
        if (one->is_alias || one->troubles != NULL)
            continue;
        if (one->silence != NULL && names(report, one->name))
            continue;
        raise_own(own, (struct trouble){.kind = one->is_service ? TROUBLE_SERVICE_NOT_HEARD
                                                                : TROUBLE_MASTER_NOT_HEARD,
                                        .subject = one->name,
                                        .values = {one->refusal.text}});
    }
    if (roll->election_error != NULL)
        raise_own(own, (struct trouble){.kind = TROUBLE_NO_MASTER_ELECTED,
                                        .subject = masters,
                                        .values = {roll->election_error}});
    else if (roll->leader == NULL && !has_critical(report, "master"))
        raise_own(own, (struct trouble){.kind = TROUBLE_NO_MASTER_FOUND,
                                        .subject = masters,
                                        .values = {describe_source(report->cli)}});
    if (!roll->knows_services)
        raise_own(own, (struct trouble){.kind = TROUBLE_SERVICE_NOT_FOUND, .subject = "marathon"});
    else if (services.answering > 0 && !services.has_leader && !services.is_locked &&
             !has_critical(report, "service"))
        raise_own(
            own, (struct trouble){.kind = TROUBLE_SERVICE_NOT_SEEN_LEADING, .subject = "marathon"});
}

static void add_gaps(struct report *report, const struct roll_call *roll)
{
    struct troubles *own = troubles_new();
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_tree *list;
    find_gaps(report, roll, own);
    troubles_put_json(own, NULL, &text);
    if (json_tree_read(report->cli->arena, text.data, text.size, &list, NULL) == 0)
        add_list(report, list);
    troubles_free(own);
}

const char *status_fill(struct cli *cli, const char *pattern, const char *word)
{
    const struct trouble values = {.subject = word, .values = {cli_flag_value(cli, "service")}};
    AUTO_BUF struct buf command = BUF_INIT;
    trouble_put_command_of(&command, pattern, &values);
    return arena_strdup(cli->arena, command.data);
}

// Copies the command from the service's own list, since the master's has none if it would need a
// framework's address. It does not if the master lists the same trouble of several services.
static void lend_command(const struct report *report, const struct json_tree *own)
{
    struct json_tree *command = NULL;
    size_t count = 0;
    for (size_t i = 0; i < count_items(report); i++) {
        if (!is_same(items_of(report)[i], own))
            continue;
        JSON_TREE_FOREACH (items_of(report)[i], member)
            command = text_is_equal(member->key, "command") ? member : command;
        count++;
    }
    if (count == 1 && command != NULL && text_is_equal(command->text, ""))
        command->text = json_tree_text(own, "command");
}

static void add_services_list(struct report *report, const struct json_tree *list)
{
    JSON_TREE_FOREACH (json_tree_get(list, "troubles"), item)
        lend_command(report, item);
    JSON_TREE_FOREACH (json_tree_get(list, "unknown"), item)
        lend_command(report, item);
    add_list(report, list);
}

static void join_lists(struct report *report, const struct roll_call *roll)
{
    if (roll->leader != NULL && roll->leader->troubles != NULL)
        add_list(report, roll->leader->troubles);
    for (const struct daemon *one = roll->daemons; one < roll->daemons + roll->count; one++) {
        if (one == roll->leader || one->troubles == NULL)
            continue;
        if (one->is_service)
            add_services_list(report, status_remake_list(roll, one));
        else
            add_list(report, one->troubles);
    }
    add_gaps(report, roll);
}

// ---- for people ----

void status_put_line(struct cli *cli, const char *label, const char *colour, const char *text)
{
    enum { TEXT_WIDTH_MIN = 30 };
    size_t width = cli->width > LABEL_WIDTH + TEXT_WIDTH_MIN ? cli->width - LABEL_WIDTH : SIZE_MAX;
    size_t column = 0;
    char *words = arena_strdup(cli->arena, cli_clean(cli->arena, text));
    if (colour != NULL && cli->has_colours)
        cli_print("\033[%sm%-*s\033[0m", colour, LABEL_WIDTH, label);
    else
        cli_print("%-*s", LABEL_WIDTH, label);
    for (char *rest = NULL, *word = strtok_r(words, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        size_t size = cli_text_width(word);
        // A line that begins with `$` is our command, and never somebody's text.
        if (column > 0 && column + 1 + size >= width && word[0] != '$') {
            cli_print("\n%*s", LABEL_WIDTH, "");
            column = 0;
        }
        cli_print("%s%s", column > 0 ? " " : "", word);
        column += size + (column > 0);
    }
    cli_print("\n");
}

void status_put_command(struct cli *cli, const char *command)
{
    if (command[0] != '\0')
        cli_print("%*s$ %s\n", LABEL_WIDTH, "", cli_clean(cli->arena, command));
}

// Says where a command of the system belongs. Pasted elsewhere, it does nothing, or misleads.
static void put_place(const struct roll_call *roll, const struct json_tree *item)
{
    struct cli *cli = roll->cli;
    const char *command = json_tree_text(item, "command"),
               *subject = json_tree_text(item, "subject");
    struct address address;
    if (command[0] == '\0' || text_starts_with(command, "mesos "))
        return;
    bool names_framework = has(item, "part", "service") && strchr(subject, ':') == NULL;
    if (names_framework || address_parse(subject, 1, &address, NULL) < 0) {
        status_put_line(cli, "", NULL, "On its machine:");
        return;
    }
    const struct json_tree *machine = roll_call_find_machine(roll, address.host);
    const char *name = machine != NULL ? json_tree_text(machine, "name") : address.host;
    if (machine != NULL && has(item, "part", "agent") && has(machine, "certificate", "expired"))
        status_put_line(
            cli, "", NULL,
            "Its certificate has expired, so a master refuses it until mesos-door runs there.");
    if (machine != NULL && has(item, "part", "agent") && has(machine, "certificate", "future"))
        status_put_line(cli, "", NULL,
                        "Its certificate is not valid yet, since a master's clock is or was wrong. "
                        "A master refuses it until mesos-door has renewed it there.");
    if (strcmp(name, address.host) != 0)
        name = arena_printf(cli->arena, "%s (%s)", name, address.host);
    status_put_line(cli, "", NULL, arena_printf(cli->arena, "On %s:", name));
}

// Returns the leader, or else any master that answers, or else NULL.
static const struct daemon *find_manual_server(const struct roll_call *roll)
{
    if (roll->leader != NULL)
        return roll->leader;
    DAEMONS_FOREACH(roll, false, one)
    {
        if (one->silence == NULL)
            return one;
    }
    return NULL;
}

// Links to the manual's section on this kind of problem.
static void put_manual_link(const struct roll_call *roll, const char *kind)
{
    struct cli *cli = roll->cli;
    const struct daemon *master = find_manual_server(roll);
    const struct tls_settings *tls = tls_client_settings();
    if (master == NULL || kind[strspn(kind, "abcdefghijklmnopqrstuvwxyz_")] != '\0')
        return;
    bool is_tls = master->address.is_tls || (tls != NULL && tls->enabled);
    char *anchor = arena_strdup(cli->arena, kind);
    for (char *at = strchr(anchor, '_'); at != NULL; at = strchr(at, '_'))
        *at = '-';
    status_put_line(cli, "", NULL,
                    arena_printf(cli->arena, "%s://%s/docs/reference/problems.html#%s",
                                 is_tls ? "https" : "http", master->name, anchor));
}

static void put_omitted(const struct report *report, size_t at)
{
    size_t omitted = count_omitted(report, at);
    if (omitted > 0)
        status_put_line(report->cli, "", NULL,
                        arena_printf(report->cli->arena,
                                     "There are %zu more of this kind (%s); see --limit.", omitted,
                                     json_tree_text(items_of(report)[at], "kind")));
}

// Returns the item's text. A daemon that does not answer stands under the name of its node.
static const char *tell(struct cli *cli, const struct json_tree *item)
{
    const char *node = json_tree_text(item, "node"), *text = json_tree_text(item, "text");
    bool lacks_name =
        json_tree_is_true(item, "outage") && node[0] != '\0' && !has(item, "subject", node);
    return lacks_name ? arena_printf(cli->arena, "Node %s: %s", node, text) : text;
}

// Prints an item with its effects. An item that is an effect prints nothing.
static void put_item(const struct report *report, const struct roll_call *roll, size_t at)
{
    static const char *const colours[] = {"1;31", "33", "33"};
    struct cli *cli = roll->cli;
    const struct json_tree *item = items_of(report)[at];
    if (find_cause(report, item) != NULL)
        return;
    double since = json_tree_number(item, "since") / 1000;
    const char *age = since > 0 && cli_now() - since >= 1 ? cli_text_since(cli->arena, since) : "";
    enum trouble_severity severity = weigh(report, item);
    cli_print("\n");
    status_put_line(cli,
                    arena_printf(cli->arena, "%-8s %7s ", trouble_severity_name(severity), age),
                    colours[severity], tell(cli, item));
    bool may_cause = json_tree_is_true(item, "outage") || has(item, "kind", "agent_port_closed");
    for (size_t i = 0; i < count_items(report) && may_cause; i++) {
        if (!has(items_of(report)[i], "cause", json_tree_text(item, "id")))
            continue;
        status_put_line(cli, "  effect", NULL, json_tree_text(items_of(report)[i], "text"));
        put_omitted(report, i);
    }
    if (!has(item, "remedy", ""))
        status_put_line(cli, "", NULL, json_tree_text(item, "remedy"));
    put_place(roll, item);
    status_put_command(cli, json_tree_text(item, "command"));
    put_omitted(report, at);
    if (is_last_of_kind(report, at))
        put_manual_link(roll, json_tree_text(item, "kind"));
}

static const char *tell_counts(const struct report *report)
{
    size_t critical = count_of(report, TROUBLE_IS_CRITICAL);
    size_t warnings = count_of(report, TROUBLE_IS_WARNING);
    size_t unknown = count_of(report, TROUBLE_IS_UNKNOWN);
    AUTO_BUF struct buf text = BUF_INIT;
    if (critical > 0)
        buf_printf(&text, ", %zu critical", critical);
    if (warnings > 0)
        buf_printf(&text, ", %zu warning%s", warnings, warnings == 1 ? "" : "s");
    if (unknown > 0)
        buf_printf(&text, ", %zu unknown", unknown);
    return arena_strdup(report->cli->arena, text.size > 0 ? text.data + 2 : "none");
}

static void put_attendance(const struct roll_call *roll, bool of_services)
{
    const struct attendance a = count_daemons(roll, of_services);
    const char *leader = a.has_leader ? "one" : "none";
    if (!of_services && roll->leader != NULL)
        leader = roll->leader->name;
    if (of_services && a.is_locked && !a.has_leader)
        cli_field(roll->cli, "Marathon", "not known without their login");
    else if (a.count > 0)
        cli_fieldf(roll->cli, of_services ? "Marathon" : "Masters",
                   "%zu of %zu answer%s, and %s leads", a.answering, a.count,
                   a.answering == 1 ? "s" : "", leader);
}

// Whether the list leaves out the troubles of work that the reader may not see.
static bool hides_work(const struct roll_call *roll)
{
    return roll->leader != NULL && roll->leader->troubles != NULL &&
           json_tree_has(roll->leader->troubles, "hides_work");
}

// Returns whether the item says that a node does not answer.
static bool is_outage(const struct json_tree *item)
{
    return json_tree_is_true(item, "outage");
}

static bool is_of_work(const struct json_tree *item)
{
    return has(item, "part", "app") || has(item, "part", "job") || has(item, "part", "run");
}

// A lost node comes before the troubles of work, which may be its effects, even if those are worse.
// Programs get the worst item first.
static void put_causes_first(const struct report *report, const struct roll_call *roll)
{
    const struct json_tree **items = items_of(report);
    size_t count = count_items(report), first = 0;
    for (; first < count && !is_of_work(items[first]); first++)
        put_item(report, roll, first);
    for (size_t i = first; i < count; i++)
        if (is_outage(items[i]))
            put_item(report, roll, i);
    for (size_t i = first; i < count; i++)
        if (!is_outage(items[i]))
            put_item(report, roll, i);
}

static void put_notes(const struct report *report)
{
    struct cli *cli = report->cli;
    int64_t omitted = json_tree_integer(report->notes, "omitted_notes");
    cli_print("\n");
    JSON_TREE_FOREACH (notes_of(report->notes), note)
        status_put_line(cli, "note", NULL, json_tree_text(note, "text"));
    if (omitted > 0)
        status_put_line(
            cli, "", NULL,
            arena_printf(cli->arena, "There are %lld more; see --limit.", (long long)omitted));
}

static void put_text(const struct report *report, const struct roll_call *roll)
{
    struct cli *cli = report->cli;
    put_attendance(roll, false);
    put_attendance(roll, true);
    if (hides_work(roll))
        cli_fieldf(cli, "Problems", "%s in the cluster and your work; that of others is not shown",
                   tell_counts(report));
    else if (count_items(report) > 0 || report->notes != NULL)
        cli_field(cli, "Problems", tell_counts(report));
    else
        cli_field(cli, "Problems", "none; all is well");
    put_causes_first(report, roll);
    if (report->notes != NULL)
        put_notes(report);
}

// ---- for programs ----

static const char *name_state(const struct report *report)
{
    if (count_items(report) == 0)
        return "well";
    return trouble_severity_name(severity_of(items_of(report)[0]));
}

static void put_daemons(const struct roll_call *roll, bool of_services, struct json_writer *w)
{
    json_key(w, of_services ? "services" : "masters");
    json_array_open(w);
    DAEMONS_FOREACH(roll, of_services, one)
    {
        json_object_open(w);
        JSON_KEY_STRING(w, "address", one->name);
        JSON_KEY_BOOL(w, "answers", one->silence == NULL);
        json_object_close(w);
    }
    json_array_close(w);
}

static void put_items(const struct report *report, bool are_unknown, struct json_writer *w)
{
    json_key(w, are_unknown ? "unknown" : "troubles");
    json_array_open(w);
    for (size_t i = 0; i < count_items(report); i++)
        if ((severity_of(items_of(report)[i]) == TROUBLE_IS_UNKNOWN) == are_unknown)
            json_tree_put(w, items_of(report)[i]);
    json_array_close(w);
}

static void put_json(const struct report *report, const struct roll_call *roll)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    size_t omitted = 0;
    json_begin(&w, &out);
    json_object_open(&w);
    JSON_KEY_STRING(&w, "state", name_state(report));
    if (hides_work(roll))
        JSON_KEY_BOOL(&w, "hides_work", true);
    JSON_KEY(&w, "leader");
    if (roll->leader != NULL)
        json_string(&w, roll->leader->name);
    else
        json_null(&w);
    put_daemons(roll, false, &w);
    put_daemons(roll, true, &w);
    put_items(report, false, &w);
    put_items(report, true, &w);
    if (report->notes != NULL) {
        JSON_KEY(&w, "notes");
        json_tree_put(&w, notes_of(report->notes));
        JSON_KEY_I64(&w, "omitted_notes", json_tree_integer(report->notes, "omitted_notes"));
    }
    JSON_KEY(&w, "counts");
    json_object_open(&w);
    JSON_TREE_FOREACH (report->counts, one) {
        size_t all = (size_t)json_tree_integer(report->counts, one->key);
        size_t listed = count_listed(report, one->key);
        json_key_u64(&w, one->key, all > listed ? all : listed);
        omitted += all > listed ? all - listed : 0;
    }
    json_object_close(&w);
    JSON_KEY_U64(&w, "omitted", omitted);
    json_object_close(&w);
    cli_print("%s\n", out.data);
}

// ---- the commands ----

static int find_exit_status(const struct report *report, const struct roll_call *roll)
{
    if (roll->leader == NULL)
        return CLI_UNREACHABLE;
    if (count_items(report) == 0)
        return CLI_DONE;
    return count_of(report, TROUBLE_IS_CRITICAL) > 0 ? CLI_FAILED : CLI_DOUBTFUL;
}

int cli_status(struct cli *cli, struct error *err)
{
    struct roll_call *roll;
    int r = roll_call_take(cli, &roll, err);
    if (r == CLI_ERROR_UNREACHABLE)
        return cli_wrap(err, r,
                        "Run `sudo mesos status` on a master machine, which needs no certificate");
    if (r != 0)
        return r;
    if (cli_has_flag(cli, "may-stop"))
        return status_may_stop(roll, err);
    if (roll->leader != NULL && roll->leader->refusal.code == CLI_ERROR_DENIED)
        return error_set(err, CLI_ERROR_DENIED, "The master %s: %s", roll->leader->name,
                         roll->leader->refusal.text);
    struct report report = {.cli = cli,
                            .counts = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL)};
    join_lists(&report, roll);
    if (cli->output == CLI_JSON)
        put_json(&report, roll);
    else
        put_text(&report, roll);
    r = find_exit_status(&report, roll);
    buf_free(&report.items);
    return r;
}

void cli_status_put_brief(struct cli *cli)
{
    struct cli_request request = {.method = "GET", .target = "/troubles", .timeout_ms = BRIEF_MS};
    struct report report = {.cli = cli,
                            .counts = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL)};
    struct cli_answer answer;
    struct json_tree *list;
    struct error why;
    if (cli_master_ask(cli, &request, &answer, &why) != 0 ||
        json_tree_read(cli->arena, answer.body, answer.size, &list, NULL) != 0) {
        cli_field(cli, "Problems", "not known; `mesos status` says why");
        return;
    }
    add_list(&report, list);
    size_t count = count_items(&report);
    cli_fieldf(cli, "Problems", "%s%s%s", tell_counts(&report),
               json_tree_has(list, "hides_work") ? " in the cluster and your work" : "",
               count > 0 ? "; `mesos status` says what to do" : "");
    for (size_t i = 0, shown = 0; i < count && shown < BRIEF_MAX; i++) {
        const struct json_tree *item = items_of(&report)[i];
        if (find_cause(&report, item) != NULL)
            continue;
        const char *severity = trouble_severity_name(weigh(&report, item));
        status_put_line(cli, arena_printf(cli->arena, "  %s", severity), NULL, tell(cli, item));
        shown++;
    }
    buf_free(&report.items);
}
