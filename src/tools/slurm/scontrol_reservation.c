// SPDX-License-Identifier: Apache-2.0
//
// scontrol's reservations: show, create, update and delete. They hold whole nodes.

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/text.h"
#include "slurm/views.h"

#define KEYS "ReservationName StartTime EndTime Duration Nodes Users Accounts"
#define ROOT "/v1/queue/reservations"

static struct words words_of(struct arena *arena, const struct json_tree *object, const char *key)
{
    struct words list = {.arena = arena};
    JSON_TREE_FOREACH (json_tree_get(object, key), one)
        words_add(&list, one->text);
    return list;
}

int slurm_get_reservations(struct slurm *s, const struct json_tree **ret_all, struct error *err)
{
    struct json_tree *answer;
    int r = slurm_ask(s, ROOT, NULL, &answer, err);
    if (r == 0)
        *ret_all = json_tree_get(answer, "reservations");
    return r;
}

static const struct json_tree *find(const struct json_tree *all, const char *name)
{
    JSON_TREE_FOREACH (all, one)
        if (strcmp(json_tree_text(one, "name"), name) == 0)
            return one;
    return NULL;
}

static const char *target_of(struct arena *arena, const char *name)
{
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, ROOT "/");
    text_percent_encode(&target, name);
    return arena_strdup(arena, target.data);
}

// ---- showing ----

static void print(struct slurm *s, const struct json_tree *one, const struct slurm_node *nodes,
                  size_t count)
{
    struct arena *arena = s->arena;
    struct words pairs = {.arena = arena}, hosts = words_of(arena, one, "hosts");
    struct words users = words_of(arena, one, "users"), accounts = words_of(arena, one, "accounts");
    int64_t start = json_tree_integer(one, "start") / 1000,
            end = json_tree_integer(one, "end") / 1000;
    int64_t cpus = 0;
    for (size_t i = 0; i < count; i++)
        cpus += slurm_lists_node(&hosts, &nodes[i]) ? nodes[i].cpus : 0;
    words_addf(&pairs, "ReservationName=%s", json_tree_text(one, "name"));
    words_addf(&pairs, "StartTime=%s", slurm_text_time(arena, start, "Unknown"));
    words_addf(&pairs, "EndTime=%s", slurm_text_time(arena, end, "Unknown"));
    words_addf(&pairs, "Duration=%s", slurm_text_span(arena, end - start, true));
    words_addf(&pairs, "\nNodes=%s", slurm_hosts_fold(&hosts));
    words_addf(&pairs, "NodeCnt=%zu", hosts.count);
    words_addf(&pairs, "CoreCnt=%" PRId64, cpus);
    words_add(&pairs, "Features=");
    words_add(&pairs, "PartitionName=");
    words_add(&pairs, "Flags=SPEC_NODES");
    words_addf(&pairs, "\nTRES=cpu=%" PRId64, cpus);
    words_addf(&pairs, "\nUsers=%s", words_join(&users, ","));
    words_add(&pairs, "Groups=");
    words_addf(&pairs, "Accounts=%s", words_join(&accounts, ","));
    words_add(&pairs, "Licenses=");
    words_addf(&pairs, "State=%s", start <= s->now && s->now < end ? "ACTIVE" : "INACTIVE");
    slurm_print_record(s, &pairs);
}

int slurm_show_reservations(struct slurm *s, const char *name, struct error *err)
{
    const struct json_tree *all;
    struct slurm_node *nodes;
    size_t count;
    int r = slurm_get_reservations(s, &all, err);
    if (r != 0)
        return r;
    if (name != NULL && find(all, name) == NULL) {
        cli_print("Reservation %s not found\n", cli_clean(s->arena, name));
        return 1;
    }
    if (all->count == 0) {
        cli_print("No reservations in the system\n");
        return 0;
    }
    r = slurm_get_nodes(s, &nodes, &count, err);
    JSON_TREE_FOREACH (all, one)
        if (r == 0 && (name == NULL || strcmp(json_tree_text(one, "name"), name) == 0))
            print(s, one, nodes, count);
    return r;
}

// ---- changing ----

static int change(struct slurm *s, const char *method, const char *name,
                  const struct json_tree *body, struct error *err)
{
    return slurm_change(s, method, target_of(s->arena, name), body, NULL, err);
}

static void set_list(struct json_tree *body, const char *key, const struct words *list)
{
    struct json_tree *array = json_tree_new(list->arena, JSON_TREE_ARRAY, NULL);
    WORDS_FOREACH (list, word)
        json_tree_add(array, json_tree_new(list->arena, JSON_TREE_TEXT, word));
    json_tree_set(body, key, array);
}

int slurm_put_list(struct slurm *s, const char *text, const struct json_tree *former,
                   const char *key, struct json_tree *body, struct error *err)
{
    struct words before = words_of(s->arena, former, key), after = {.arena = s->arena}, given;
    text = text != NULL ? text : "+";
    bool adds = text[0] == '+', takes = text[0] == '-';
    int r = 0;
    if (strcmp(key, "hosts") == 0 || strcmp(key, "nodes") == 0)
        r = slurm_hosts_parse(s->arena, text + (adds || takes), &given, err);
    else
        given = words_split(s->arena, text + (adds || takes), ',');
    if (r != 0)
        return r;
    WORDS_FOREACH (&given, word)
        if (takes && !words_has(&before, word))
            return error_set(err, -EINVAL, "'%s' is not among its %s, and a list cannot exclude",
                             word, key);
    WORDS_FOREACH (&before, word)
        if ((adds || takes) && !words_has(&given, word))
            words_add(&after, word);
    WORDS_FOREACH (&given, word)
        if (!takes)
            words_add(&after, word);
    set_list(body, key, &after);
    return 0;
}

// Appends the words by which the reservation lists, or is to list, the nodes that `word` means. A
// former host may be down for maintenance.
static int spell_node(const struct slurm_node *nodes, size_t count, const struct words *before,
                      const char *word, struct words *spelled, struct error *err)
{
    struct words names = {.arena = spelled->arena};
    const char *unknown = NULL;
    words_add(&names, word);
    int r = words_has(before, word) ? 0 : slurm_resolve_nodes(nodes, count, &names, &unknown, err);
    if (r == 0 && unknown != NULL)
        return error_set(err, -EINVAL, "Invalid node name specified: %s", word);
    for (size_t at = 0; r == 0 && at < names.count; at++) {
        const char *name = names.items[at];
        for (size_t i = 0; i < count && before->count > 0 && !words_has(before, name); i++)
            if (strcmp(nodes[i].name, name) == 0 && words_has(before, nodes[i].names.hostname))
                name = nodes[i].names.hostname;
        words_add(spelled, name);
    }
    return r;
}

// Writes out ALL, resolves the words, and refuses new names that no node has.
static int check_hosts(struct slurm *s, const char **text, const struct json_tree *former,
                       struct error *err)
{
    struct words all = {.arena = s->arena}, before = words_of(s->arena, former, "hosts"), given;
    struct slurm_node *nodes;
    size_t count;
    if (*text == NULL)
        return 0;
    int r = slurm_get_nodes(s, &nodes, &count, err);
    if (r != 0)
        return r;
    if (text_is_equal_nocase(*text, "ALL")) {
        for (size_t i = 0; i < count; i++)
            if (!nodes[i].lacks_agent &&
                (all.count == 0 || strcmp(all.items[all.count - 1], nodes[i].name) != 0))
                words_add(&all, nodes[i].name);
        *text = words_join(&all, ",");
        return 0;
    }
    int sign_size = **text == '+' || **text == '-';
    r = slurm_hosts_parse(s->arena, *text + sign_size, &given, err);
    for (size_t i = 0; r == 0 && i < given.count; i++)
        r = spell_node(nodes, count, &before, given.items[i], &all, err);
    if (r == 0)
        *text = arena_printf(s->arena, "%.*s%s", sign_size, *text, words_join(&all, ","));
    return r;
}

static bool parse_duration(const char *text, int64_t *ret_seconds)
{
    enum { UNLIMITED_S = 365 * 86400 }; // as in Slurm
    if (text_is_equal_nocase(text, "UNLIMITED") || text_is_equal_nocase(text, "INFINITE")) {
        *ret_seconds = UNLIMITED_S;
        return true;
    }
    return slurm_parse_limit(text, ret_seconds) && *ret_seconds > 0;
}

// A new start keeps the duration, unless that or the end is given too.
static int put_times(struct slurm *s, const struct words *settings, const struct json_tree *former,
                     struct json_tree *body, struct error *err)
{
    const char *start_text = words_get(settings, "StartTime"),
               *end_text = words_get(settings, "EndTime");
    const char *duration_text = words_get(settings, "Duration");
    int64_t start = json_tree_integer(former, "start") / 1000, end;
    int64_t duration = json_tree_integer(former, "end") / 1000 - start;
    if (start_text != NULL && !slurm_parse_begin(start_text, s->now, &start))
        return error_set(err, -EINVAL, "Invalid StartTime value: '%s'", start_text);
    if (end_text != NULL && duration_text != NULL)
        return error_set(err, -EINVAL, "Give EndTime or Duration, not both");
    if (duration_text != NULL && !parse_duration(duration_text, &duration))
        return error_set(err, -EINVAL, "Invalid Duration value: '%s'", duration_text);
    if (start == 0 || (duration == 0 && end_text == NULL))
        return error_set(err, -EINVAL, "A reservation needs StartTime, and EndTime or Duration");
    end = start + duration;
    if (end_text != NULL && !slurm_parse_begin(end_text, s->now, &end))
        return error_set(err, -EINVAL, "Invalid EndTime value: '%s'", end_text);
    json_tree_set(body, "start", json_tree_new_integer(s->arena, start * 1000));
    json_tree_set(body, "end", json_tree_new_integer(s->arena, end * 1000));
    return 0;
}

static bool adds_names(const struct words *settings, const char *key)
{
    const char *text = words_get(settings, key);
    return text != NULL && text[0] != '\0' && text[0] != '-';
}

// Refuses both lists together: in Slurm a job must match both, and for the service either suffices.
static int check_people(const struct words *settings, const struct json_tree *body,
                        struct error *err)
{
    if (!adds_names(settings, "Users") && !adds_names(settings, "Accounts"))
        return 0;
    if (json_tree_get(body, "users")->count == 0 || json_tree_get(body, "accounts")->count == 0)
        return 0;
    return error_set(err, -EINVAL,
                     "Give Users or Accounts, not both: here either list would admit a user");
}

static int make_body(struct slurm *s, const struct words *settings, const struct json_tree *former,
                     struct json_tree *body, struct error *err)
{
    const char *hosts = words_get(settings, "Nodes");
    int r = put_times(s, settings, former, body, err);
    if (r == 0)
        r = check_hosts(s, &hosts, former, err);
    if (r == 0)
        r = slurm_put_list(s, hosts, former, "hosts", body, err);
    if (r == 0)
        r = slurm_put_list(s, words_get(settings, "Users"), former, "users", body, err);
    if (r == 0)
        r = slurm_put_list(s, words_get(settings, "Accounts"), former, "accounts", body, err);
    if (r == 0 && json_tree_get(body, "hosts")->count == 0)
        return error_set(err, -EINVAL, "A reservation needs Nodes: a list of them, or ALL");
    return r == 0 ? check_people(settings, body, err) : r;
}

// Makes a name as Slurm does: the first user or account, and a number.
static const char *make_name(struct arena *arena, const struct json_tree *all,
                             const struct json_tree *body)
{
    const struct json_tree *first = json_tree_get(body, "users")->first;
    first = first != NULL ? first : json_tree_get(body, "accounts")->first;
    for (size_t number = 1;; number++) {
        const char *name =
            arena_printf(arena, "%s_%zu", first != NULL ? first->text : "reservation", number);
        if (find(all, name) == NULL)
            return name;
    }
}

int slurm_put_reservation(struct slurm *s, const struct words *given, bool is_new,
                          struct error *err)
{
    struct json_tree *body = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
    const struct json_tree *all;
    struct words settings;
    int r = slurm_settings_parse(given, KEYS, "Nodes Users Accounts", &settings, err);
    if (r == 0)
        r = slurm_get_reservations(s, &all, err);
    if (r != 0)
        return r;
    const char *name = words_get(&settings, "ReservationName");
    const struct json_tree *former = name != NULL ? find(all, name) : NULL;
    if (is_new && former != NULL)
        return error_set(err, -EEXIST, "Duplicate reservation name: %s", name);
    if (!is_new && former == NULL)
        return error_set(err, -ENOENT, "Requested reservation is invalid: %s",
                         name != NULL ? name : "it has no name");
    r = make_body(s, &settings, is_new ? json_tree_new(s->arena, JSON_TREE_OBJECT, NULL) : former,
                  body, err);
    if (r != 0)
        return r;
    if (name == NULL || name[0] == '\0')
        name = make_name(s->arena, all, body);
    r = change(s, "PUT", name, body, err);
    if (r == 0 && is_new)
        cli_print("Reservation created: %s\n", cli_clean(s->arena, name));
    else if (r == 0)
        cli_print("Reservation updated.\n");
    return r;
}

int slurm_delete_reservation(struct slurm *s, const struct words *given, struct error *err)
{
    struct words settings;
    int r = slurm_settings_parse(given, "ReservationName", "", &settings, err);
    if (r != 0)
        return r;
    const char *name = words_get(&settings, "ReservationName");
    if (name == NULL || name[0] == '\0')
        return error_set(err, -EINVAL, "Name the reservation, as in ReservationName=course");
    r = change(s, "DELETE", name, NULL, err);
    return r == CLI_ERROR_NOT_FOUND
               ? error_set(err, r, "Requested reservation is invalid: %s", name)
               : r;
}
