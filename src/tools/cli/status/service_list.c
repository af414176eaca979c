// SPDX-License-Identifier: Apache-2.0
//
// Any framework may answer as the service. So the command takes only the facts of its troubles, as
// the master does, and makes the texts and commands from its own table.

#include <string.h>

#include "base/text.h"
#include "cli/status/roll_call.h"
#include "model/trouble_machine.h"

#define PROGRAM "mesos-marathon"

static bool find_kind(const char *name, enum trouble_kind *ret_kind)
{
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        if (strcmp(trouble_row(kind)->name, name) == 0) {
            *ret_kind = kind;
            return trouble_is_of_service(kind) || trouble_is_of_machine(kind);
        }
    }
    return false;
}

static struct trouble read_facts(const struct json_tree *item, const struct daemon *service)
{
    struct trouble trouble = {.subject = json_tree_text(item, "subject")};
    size_t count = 0;
    if (find_kind(json_tree_text(item, "kind"), &trouble.kind)) {
        JSON_TREE_FOREACH (json_tree_get(item, "values"), value)
            if (count < TROUBLE_VALUES_MAX)
                trouble.values[count++] = value->type == JSON_TREE_TEXT ? value->text : "";
    } else {
        const char *severity = json_tree_text(item, "severity");
        trouble.kind = strcmp(severity, "critical") == 0  ? TROUBLE_OTHER_CRITICAL
                       : strcmp(severity, "unknown") == 0 ? TROUBLE_OTHER_UNKNOWN
                                                          : TROUBLE_OTHER_WARNING;
        trouble.values[0] = json_tree_text(item, "text");
    }
    trouble_confine(&trouble, service->name, PROGRAM, PROGRAM);
    return trouble;
}

// The address at which the roll call has reached `subject`, or else that of the list's service.
static const char *find_address(const struct roll_call *roll, const struct daemon *service,
                                const char *subject)
{
    DAEMONS_FOREACH(roll, true, one)
    if (one->troubles != NULL && text_is_equal(one->self, subject))
        service = one;
    return arena_printf(roll->cli->arena, "%s%s", service->address.is_tls ? "https://" : "",
                        service->name);
}

// A command sends the login, so it goes only where the roll call has sent that.
static void put_command(struct buf *out, const struct roll_call *roll, const struct daemon *service,
                        struct trouble trouble)
{
    trouble.service = trouble.service_address = cli_flag_value(roll->cli, "service");
    if (roll->withholds_login)
        trouble.service = service->name; // without an address, there is no command
    if (trouble_asks_subject(trouble.kind))
        trouble.subject = find_address(roll, service, trouble.subject);
    trouble_put_command(out, &trouble);
}

static void set_text(struct arena *arena, struct json_tree *item, const char *key, const char *text)
{
    json_tree_set(item, key, json_tree_new(arena, JSON_TREE_TEXT, arena_strdup(arena, text)));
}

static struct json_tree *remake_item(const struct roll_call *roll, const struct daemon *service,
                                     const struct json_tree *item)
{
    static const char *const kept[] = {"kind", "subject", "id", "since", "values", "user"};
    struct arena *arena = roll->cli->arena;
    struct json_tree *made = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    const struct trouble trouble = read_facts(item, service);
    const struct trouble_row *row = trouble_row(trouble.kind);
    AUTO_BUF struct buf text = BUF_INIT, remedy = BUF_INIT, command = BUF_INIT;
    for (size_t i = 0; i < ARRAY_COUNT(kept); i++)
        if (json_tree_has(item, kept[i]))
            json_tree_set(made, kept[i], json_tree_copy(arena, json_tree_get(item, kept[i])));
    trouble_put_text(&text, row->text, &trouble);
    trouble_put_text(&remedy, row->remedy, &trouble);
    put_command(&command, roll, service, trouble);
    set_text(arena, made, "severity", trouble_severity_name(row->severity));
    set_text(arena, made, "part", row->part);
    set_text(arena, made, "text", text.data);
    set_text(arena, made, "remedy", remedy.data);
    set_text(arena, made, "command", command.data);
    return made;
}

struct json_tree *status_remake_list(const struct roll_call *roll, const struct daemon *service)
{
    static const char *const keys[] = {"troubles", "unknown", "notes"};
    struct arena *arena = roll->cli->arena;
    struct json_tree *list = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        struct json_tree *items = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
        JSON_TREE_FOREACH (json_tree_get(service->troubles, keys[i]), item)
            json_tree_add(items, remake_item(roll, service, item));
        json_tree_set(list, keys[i], items);
    }
    json_tree_set(list, "counts",
                  json_tree_copy(arena, json_tree_get(service->troubles, "counts")));
    int64_t omitted_notes = json_tree_integer(service->troubles, "omitted_notes");
    json_tree_set(list, "omitted_notes", json_tree_new_integer(arena, omitted_notes));
    return list;
}
