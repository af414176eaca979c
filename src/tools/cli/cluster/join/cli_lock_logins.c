// SPDX-License-Identifier: Apache-2.0
//
// The logins of credential files, which the lock leaves as they are. Frameworks and scripts may
// need them, so only the operator can remove them. This file tells her which there are.

#include "cli/cluster/join/cli_in_place.h"

struct sighting {
    size_t count;
    const char *first;
};

struct former_login {
    struct sighting by[LOCK_PLACE_COUNT];
};

static const struct {
    const char *noun, *before, *after;
} wording[LOCK_PLACE_COUNT] = {
    [LOCK_AT_MASTER] = {"master", "It counts at",
                        ", and can run tasks as root on every agent, unless ACLs forbid it."},
    [LOCK_AT_SERVICE] = {"service", "It counts at",
                         ", and can run apps as root on every agent, unless ACLs forbid it."},
    [LOCK_AT_AGENT] = {"agent", "It counts at",
                       ", and can run commands as root there, unless ACLs forbid it."},
    [LOCK_HELD_BY_AGENT] = {"agent", "It lies on the disk of",
                            ". Agents do not need it after the lock."},
    [LOCK_USED_BY_FRAMEWORK] = {"framework", "It is the principal of",
                                ". So do not delete it, but change its secret."},
};

void lock_logins_add(struct cli *cli, struct map *logins, const char *name, enum lock_place place,
                     const char *where)
{
    if (name == NULL || name[0] == '\0')
        return;
    struct former_login *login = map_get(logins, name);
    if (login == NULL) {
        login = arena_zalloc(cli->arena, sizeof(*login));
        map_put(logins, arena_strdup(cli->arena, name), login);
    }
    if (login->by[place].count++ == 0)
        login->by[place].first = arena_strdup(cli->arena, where);
}

void lock_logins_take(struct cli *cli, struct map *logins, const struct cli_answer *answer,
                      enum lock_place place, const char *where)
{
    struct json_tree *json;
    if (answer == NULL || answer->status != 200 ||
        json_tree_read(cli->arena, answer->body, answer->size, &json, NULL) < 0)
        return;
    JSON_TREE_FOREACH (json_tree_get(json, "logins"), name)
        lock_logins_add(cli, logins, name->text, place, where);
    lock_logins_add(cli, logins, json_tree_text(json, "own_login"), LOCK_HELD_BY_AGENT, where);
}

void lock_logins_forget(struct map *logins, enum lock_place place)
{
    MAP_FOREACH (logins, entry)
        ((struct former_login *)entry->value)->by[place].count = 0;
}

static bool counts_somewhere(const struct former_login *login)
{
    return login->by[LOCK_AT_MASTER].count > 0 || login->by[LOCK_AT_SERVICE].count > 0 ||
           login->by[LOCK_AT_AGENT].count > 0;
}

static void print_login(struct cli *cli, const char *name, const struct former_login *login)
{
    cli_print("  '%s'\n", cli_clean(cli->arena, name));
    for (size_t i = 0; i < LOCK_PLACE_COUNT; i++) {
        const struct sighting *seen = &login->by[i];
        if (seen->count == 0)
            continue;
        const char *more =
            seen->count > 1 ? arena_printf(cli->arena, " and %zu more", seen->count - 1) : "";
        cli_print("    %s the %s %s%s%s\n", wording[i].before, wording[i].noun,
                  cli_clean(cli->arena, seen->first), more, wording[i].after);
    }
}

bool lock_logins_tell(struct cli *cli, const struct map *logins)
{
    bool has_any = false;
    MAP_FOREACH (logins, entry) {
        if (!counts_somewhere(entry->value))
            continue;
        if (!has_any)
            cli_print(
                "The lock leaves these logins of credential files. They have no rank, so only "
                "ACLs can limit them:\n");
        has_any = true;
        print_login(cli, entry->key, entry->value);
    }
    if (has_any)
        cli_print(
            "Root on an agent knows the login of its --credential, also after `mesos machine "
            "remove`.\nAfter the lock, delete each login that nobody needs from --credentials, "
            "--http_credentials\nor --http_users, and reload that daemon. For the last one, "
            "take the flag out, and restart\n(docs/mesos/securing.md, \"The former logins\").\n");
    cli_flush();
    return has_any;
}
