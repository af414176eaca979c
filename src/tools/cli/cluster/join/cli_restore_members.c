// SPDX-License-Identifier: Apache-2.0
//
// What the restore of a secure cluster's registry means for its members. `mesos group restore` asks
// this before it changes anything.

#include <stdio.h>

#include "access/access.h"
#include "base/text.h"
#include "cli/cluster/join/cli_join.h"
#include "replica/backup.h"
#include "store/migrate.h"

int join_read_members(const struct backup *backup, struct access *access, struct error *err)
{
    int r = 0;
    for (size_t i = 0; r == 0 && i < backup->content.count; i++) {
        const struct store_item *item = &backup->content.items[i];
        if (text_starts_with(item->key, ACCESS_KEY_PREFIX))
            r = access_load(access, item->key, item->value, item->size, err);
    }
    return r;
}

static bool has_master(const struct access *access, const Meseta__Roster__Roster__Master *master)
{
    const Meseta__Access__Machine *saved =
        map_get(access_table(access, ACCESS_MACHINES), master->name);
    return saved != NULL && saved->master != NULL &&
           text_is_equal(saved->master->fingerprint, master->key);
}

// Refuses a backup that this master could not lead, whatever is done with the other masters.
static int check_own_master(const char *folder, const struct roster *roster,
                            const struct access *access, struct error *err)
{
    struct member_machine own;
    if (membership_read_machine(folder, &own, NULL) < 0)
        return 0;
    for (size_t i = 0; i < roster_message(roster)->n_masters; i++) {
        const Meseta__Roster__Roster__Master *master = roster_message(roster)->masters[i];
        if (text_is_equal(master->name, own.name) && !has_master(access, master))
            return error_set(
                err, CLI_ERROR_FAILED,
                "The backup lacks this machine's master, %s. Take a newer backup. If there is "
                "none, "
                "restore only on a master that was there before, as docs/mesos/backup.md says",
                own.name);
    }
    return 0;
}

static void add_name(struct buf *names, const char *name)
{
    buf_printf(names, "%s%s", names->size > 0 ? ", " : "", name);
}

// How the backup differs from this machine's roster.
struct changes {
    struct buf forgotten, returning; // names of masters
    bool has_former_authority;
};

static void compare(const struct roster *roster, const struct access *access, struct changes *c)
{
    const struct map *machines = access_table(access, ACCESS_MACHINES);
    for (size_t i = 0; i < roster_message(roster)->n_masters; i++) {
        const Meseta__Roster__Roster__Master *master = roster_message(roster)->masters[i];
        if (!has_master(access, master))
            add_name(&c->forgotten, master->name);
    }
    MAP_FOREACH (machines, entry) {
        const Meseta__Access__Machine *saved = entry->value;
        if (saved->master != NULL && roster_is_revoked(roster, saved->master->fingerprint))
            add_name(&c->returning, saved->name);
    }
    char signer[PKI_FINGERPRINT_SIZE];
    c->has_former_authority =
        pki_fingerprint(roster_message(roster)->authorities[0], signer, NULL) == 0 &&
        !text_is_equal(signer, access_signer(access)->fingerprint);
}

static void warn(struct cli *cli, const struct access *access, const struct changes *c)
{
    cli_print(
        "\n"
        "A restore ends all tokens. The master repeats the removals that its roster.json shows.\n"
        "Remove again the laptops that you have removed since, and repeat later grants.\n");
    if (c->returning.size > 0)
        cli_print("These removed masters are accepted again, until you remove them: %s\n",
                  cli_clean(cli->arena, c->returning.data));
    if (c->has_former_authority)
        cli_print(
            "The backup has another CA than this machine. If that was replaced since, or a master\n"
            "was removed, run `mesos cluster authority replace --now` right after the restore.\n");
    if (c->forgotten.size > 0)
        cli_print("The backup lacks these masters: %s. Take a newer one if you can.\n"
                  "Otherwise see docs/mesos/backup.md.\n",
                  cli_clean(cli->arena, c->forgotten.data));
    cli_print("\n"
              "Machines in the backup: %zu. An agent that has joined since is forgotten.\n"
              "Run `mesos cluster join --again TOKEN` on it within 15 minutes, or its jobs fail.\n"
              "If it was a login node, run `mesos machine vouch` for it too.\n",
              access_table(access, ACCESS_MACHINES)->count);
    cli_flush();
}

// A machine that only looks at a backup need not be a member.
static struct roster *read_own_roster(struct cli *cli)
{
    struct roster *roster = NULL;
    struct error why;
    if (membership_read_roster(join_folder_find(cli), &roster, &why) < 0 &&
        !cli_has_flag(cli, "check"))
        fprintf(stderr, "mesos: The backup's masters are not checked: %s\n",
                cli_clean(cli->arena, why.text));
    return roster;
}

static void put_record(void *ctx, const char *key, const void *value, size_t size)
{
    struct migrating *state = ctx;
    migrating_put(state, key, value != NULL ? arena_dup(state->arena, value, size) : NULL, size);
}

// Repeats the removals in the backup itself, since a master that an operator goes back to may not
// do that. The time is the roster's, so that all masters with that roster restore the same records.
static void repeat_removals(struct arena *arena, const Meseta__Roster__Roster *later,
                            struct access *access, struct sealed *content)
{
    int64_t now = (int64_t)(later->version / 1000);
    if (later->version < access_cluster(access)->version ||
        access_repeat_removals(access, later, now, NULL, NULL) == 0)
        return;
    struct migrating state = store_begin_changes(arena, content->items, content->count);
    (void)access_take_changes(access, now, put_record, &state);
    const struct migrated changed = store_end_changes(&state);
    content->items = changed.items;
    content->count = changed.count;
}

int join_check_restore(struct cli *cli, struct backup *backup, struct error *err)
{
    if (backup_find(backup, ACCESS_KEY_PREFIX "cluster") == NULL)
        return 0;
    struct changes c = {.forgotten = BUF_INIT, .returning = BUF_INIT};
    struct access *access = access_new();
    int r = join_read_members(backup, access, err);
    if (r == 0)
        r = access_loaded(access, err);
    if (r != 0)
        r = cli_wrap(err, CLI_ERROR_FAILED, "The backup's members cannot be read");
    struct roster *roster = r == 0 ? read_own_roster(cli) : NULL;
    if (roster != NULL)
        compare(roster, access, &c);
    bool is_at_stake = c.forgotten.size > 0 && !cli_has_flag(cli, "check");
    if (is_at_stake)
        r = check_own_master(join_folder_find(cli), roster, access, err);
    if (r == 0 && is_at_stake && !cli_has_flag(cli, "forget-masters"))
        r = error_set(err, CLI_ERROR_FAILED,
                      "The backup lacks these masters: %.100s. The group would lose them, and with "
                      "them their tasks. Take a newer backup. If there is none, or they are lost "
                      "anyway, see docs/mesos/backup.md, and add --forget-masters",
                      cli_clean(cli->arena, c.forgotten.data));
    if (r == 0 && cli->output != CLI_JSON)
        warn(cli, access, &c);
    if (r == 0 && roster != NULL && !cli_has_flag(cli, "check") &&
        backup_check_format(backup, NULL) == STORE_NEEDS_MIGRATION)
        repeat_removals(cli->arena, roster_message(roster), access, &backup->content);
    buf_free(&c.forgotten);
    buf_free(&c.returning);
    roster_free(roster);
    access_free(access);
    return r;
}
