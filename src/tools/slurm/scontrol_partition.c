// SPDX-License-Identifier: Apache-2.0
//
// scontrol create, update and delete for partitions. AllowUsers is ours. A partition admits those
// users, and the members of AllowGroups.

#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "slurm/views.h"

#define KEYS "PartitionName Nodes AllowUsers AllowGroups Default DefaultTime MaxTime PreemptMode"

static int put_time(struct slurm *s, const struct words *settings, const char *key,
                    const char *member, struct json_tree *body, struct error *err)
{
    const char *text = words_get(settings, key);
    int64_t seconds = 0;
    if (text == NULL)
        return 0;
    if (!text_is_equal_nocase(text, "NONE") && !slurm_parse_limit(text, &seconds))
        return error_set(err, -EINVAL, "Invalid %s value: '%s'", key, text);
    if (seconds > 0)
        json_tree_set(body, member, json_tree_new_integer(s->arena, seconds));
    else
        json_tree_remove(body, member);
    return 0;
}

static int put_switches(struct slurm *s, const struct words *settings, struct json_tree *body,
                        struct error *err)
{
    static const struct {
        const char *key, *member, *on, *off;
    } rows[] = {{"Default", "default", "YES", "NO"},
                {"PreemptMode", "preemptible", "REQUEUE", "OFF"}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *text = words_get(settings, rows[i].key);
        if (text == NULL)
            continue;
        bool is_on = text_is_equal_nocase(text, rows[i].on);
        if (!is_on && !text_is_equal_nocase(text, rows[i].off))
            return error_set(err, -EINVAL, "Invalid %s value: '%s'. It takes %s or %s", rows[i].key,
                             text, rows[i].on, rows[i].off);
        json_tree_set(body, rows[i].member, json_tree_new_bool(s->arena, is_on));
    }
    return 0;
}

// Replaces the groups among the users.
static void put_groups(struct slurm *s, const char *text, struct json_tree *body)
{
    struct json_tree *list = json_tree_new(s->arena, JSON_TREE_ARRAY, NULL);
    struct words groups = words_split(s->arena, text_is_equal_nocase(text, "ALL") ? "" : text, ',');
    JSON_TREE_FOREACH (json_tree_get(body, "users"), one)
        if (one->text != NULL && one->text[0] != '@')
            json_tree_add(list, json_tree_new(s->arena, JSON_TREE_TEXT, one->text));
    WORDS_FOREACH (&groups, name)
        json_tree_add(list,
                      json_tree_new(s->arena, JSON_TREE_TEXT, arena_printf(s->arena, "@%s", name)));
    json_tree_set(body, "users", list);
}

static int put_lists(struct slurm *s, const struct words *settings, struct json_tree *body,
                     struct error *err)
{
    const char *nodes = words_get(settings, "Nodes"), *users = words_get(settings, "AllowUsers");
    int r = slurm_put_list(s, text_is_equal_nocase(nodes, "ALL") ? "ALL" : nodes, body, "nodes",
                           body, err);
    if (r == 0)
        r = slurm_put_list(s, text_is_equal_nocase(users, "ALL") ? "" : users, body, "users", body,
                           err);
    if (r == 0 && words_get(settings, "AllowGroups") != NULL)
        put_groups(s, words_get(settings, "AllowGroups"), body);
    if (r == 0 && users != NULL && users[0] == '-' && json_tree_get(body, "users")->count == 0)
        return error_set(err, -EINVAL,
                         "Without its last user, the partition would be open to all. "
                         "AllowUsers=ALL does that");
    return r;
}

static int put(struct slurm *s, const char *target, const struct words *settings, bool is_new,
               struct error *err)
{
    const char *name = words_get(settings, "PartitionName");
    struct json_tree *body = NULL;
    int r = slurm_ask(s, target, NULL, &body, err);
    if (r != 0 && r != CLI_ERROR_NOT_FOUND)
        return r;
    if (r != 0 && !is_new)
        return error_set(err, r, "Invalid partition name specified: %s", name);
    if (r != 0 || body->type != JSON_TREE_OBJECT)
        body = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
    if (is_new && json_tree_is_true(body, "defined"))
        return error_set(err, -EEXIST, "Duplicate partition name: %s", name);
    r = put_lists(s, settings, body, err);
    if (r == 0)
        r = put_time(s, settings, "DefaultTime", "defaultTime", body, err);
    if (r == 0)
        r = put_time(s, settings, "MaxTime", "maxTime", body, err);
    if (r == 0)
        r = put_switches(s, settings, body, err);
    return r == 0 ? slurm_change(s, "PUT", target, body, NULL, err) : r;
}

int slurm_edit_partition(struct slurm *s, const char *verb, const struct words *given,
                         struct error *err)
{
    bool deletes = slurm_is(verb, "delete");
    struct words settings;
    int r = slurm_settings_parse(given, deletes ? "PartitionName" : KEYS, "Nodes AllowUsers",
                                 &settings, err);
    if (r != 0)
        return r;
    const char *name = words_get(&settings, "PartitionName");
    if (name == NULL || name[0] == '\0' || name[0] == '.' || strchr(name, '/') != NULL)
        return error_set(err, -EINVAL, "Name the partition, as in PartitionName=gpu");
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/v1/queue/partitions/");
    text_percent_encode(&target, name);
    return deletes ? slurm_change(s, "DELETE", target.data, NULL, NULL, err)
                   : put(s, target.data, &settings, slurm_is(verb, "create"), err);
}
