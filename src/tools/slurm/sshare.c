// SPDX-License-Identifier: Apache-2.0
//
// sshare: what is due to each user and account, and what they have used lately.

#include <errno.h>
#include <math.h>
#include <string.h>

#include "base/map.h"
#include "slurm/views.h"

#define FORMAT "Account,User,%sRawShares,NormShares,RawUsage,%sEffectvUsage,FairShare%s"

// ---- shares ----

int slurm_get_shares(struct slurm *s, struct json_tree **ret_shares, struct error *err)
{
    return slurm_ask(s, "/v1/queue/shares", NULL, ret_shares, err);
}

// This is Slurm's classic formula.
double slurm_fair_share(const struct json_tree *entry)
{
    double usage = json_tree_number(entry, "usage"), share = json_tree_number(entry, "share");
    if (usage <= 0)
        return 1;
    return share > 0 ? exp2(-usage / share) : 0;
}

size_t slurm_list_associations(struct arena *arena, const struct json_tree *shares,
                               struct slurm_association **ret_list)
{
    const struct json_tree *users = json_tree_get(shares, "users");
    const struct json_tree *accounts = json_tree_get(shares, "accounts");
    struct map entries = MAP_INIT, listed = MAP_INIT;
    size_t count = 0, room = users->count + 1;
    JSON_TREE_FOREACH (accounts, account)
        room += 1 + slurm_list_users(arena, account).count;
    struct slurm_association *list = arena_calloc(arena, room, sizeof(*list));
    JSON_TREE_FOREACH (users, user)
        map_put(&entries, json_tree_text(user, "user"), user);
    struct json_tree *unknown = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (accounts, account) {
        const char *name = json_tree_text(account, "account");
        list[count++] = (struct slurm_association){arena, name, "", account};
        const struct words members = slurm_list_users(arena, account);
        WORDS_FOREACH (&members, user) {
            const struct json_tree *entry = map_get(&entries, user);
            list[count++] =
                (struct slurm_association){arena, name, user, entry != NULL ? entry : unknown};
            map_put(&listed, user, account);
        }
    }
    JSON_TREE_FOREACH (users, user)
        if (!map_has(&listed, json_tree_text(user, "user")) &&
            json_tree_text(user, "user")[0] != '@')
            list[count++] =
                (struct slurm_association){arena, "", json_tree_text(user, "user"), user};
    map_free(&entries);
    map_free(&listed);
    *ret_list = list;
    return count;
}

void slurm_print_association(struct slurm_table *table, slurm_value_fn *value,
                             const struct slurm_association *one)
{
    for (size_t i = 0; i < table->columns.count; i++) {
        const struct slurm_field *field = table->columns.items[i].field;
        const char *text = field->fixed != NULL ? field->fixed : value(one, field->what);
        if (text[strspn(text, " ")] != '\0') {
            slurm_table_print(table, value, one);
            return;
        }
    }
}

// ---- the command ----

enum { ACCOUNT, USER, WEIGHT, SHARE, USAGE, FAIR_SHARE, LEVEL };

static const struct slurm_field fields[] = {
    {"Account", .width = -20, .what = ACCOUNT},
    {"Cluster", .width = 10, .fixed = SLURM_CLUSTER},
    {"EffectvUsage", .width = 13, .what = USAGE},
    {"FairShare", .width = 10, .what = FAIR_SHARE},
    {"GrpTRESMins", .width = 30, .fixed = ""},
    {"GrpTRESRaw", .width = 30, .fixed = ""},
    {"ID", .width = 6, .fixed = ""},
    {"LevelFS", .width = 10, .what = LEVEL},
    {"NormShares", .width = 11, .what = SHARE},
    {"NormUsage", .width = 11, .what = USAGE},
    {"Partition", .width = 12, .fixed = ""},
    {"RawShares", .width = 10, .what = WEIGHT},
    {"RawUsage", .width = 11, .fixed = ""},
    {"TRESRunMins", .width = 30, .fixed = ""},
    {"User", .width = 10, .what = USER},
    {0},
};

static const char *value_of(const void *ctx, int what)
{
    const struct slurm_association *one = ctx;
    double share = json_tree_number(one->entry, "share"),
           usage = json_tree_number(one->entry, "usage");
    switch (what) {
    case ACCOUNT:
        return one->account;
    case USER:
        return one->user;
    case WEIGHT:
        return json_tree_has(one->entry, "weight")
                   ? arena_printf(one->arena, "%.10g", json_tree_number(one->entry, "weight"))
                   : "";
    case SHARE:
    case USAGE:
        return arena_printf(one->arena, "%f", what == SHARE ? share : usage);
    case FAIR_SHARE:
        return one->user[0] != '\0' ? arena_printf(one->arena, "%f", slurm_fair_share(one->entry))
                                    : "";
    default:
        return usage > 0
                   ? arena_printf(one->arena, share / usage < 1000 ? "%f" : "%.4e", share / usage)
                   : "inf";
    }
}

static bool is_wanted(const struct slurm *s, const struct words *users,
                      const struct words *accounts, const struct slurm_association *one)
{
    if (accounts->count > 0 && !words_has(accounts, one->account))
        return false;
    if (one->user[0] == '\0')
        return !slurm_has(&s->options, "Users");
    return users->count == 0 || words_has(users, one->user);
}

static int run(struct slurm *s, struct error *err)
{
    const struct slurm_options *o = &s->options;
    if (o->words.count > 0)
        return error_set(err, -EINVAL, "Unknown argument: %s", o->words.items[0]);
    if (slurm_has(o, "helpformat"))
        return slurm_print_fields(fields);
    bool is_long = slurm_has(o, "long");
    const char *format = arena_printf(
        s->arena, FORMAT, slurm_has(o, "partition") ? "Partition," : "",
        is_long ? "NormUsage," : "", is_long ? ",LevelFS,GrpTRESMins,TRESRunMins" : "");
    struct slurm_table table;
    struct json_tree *shares;
    int r = slurm_table_open(s, format, fields, &table, err);
    if (r == 0)
        r = slurm_get_shares(s, &shares, err);
    if (r != 0)
        return r;
    struct words users = slurm_option_users(s, "users"),
                 accounts = slurm_option_list(o, "accounts");
    if (users.count == 0 && !slurm_has(o, "all"))
        words_add(&users, s->user);
    struct slurm_association *list;
    size_t count = slurm_list_associations(s->arena, shares, &list);
    slurm_table_print_header(&table);
    for (struct slurm_association *one = list; one < list + count; one++) {
        if (!is_wanted(s, &users, &accounts, one))
            continue;
        if (one->user[0] != '\0' && one->account[0] != '\0' && !slurm_has(o, "Users"))
            one->account = arena_printf(s->arena, " %s", one->account); // below its account
        slurm_print_association(&table, value_of, one);
    }
    return 0;
}

static const struct slurm_option options[] = {
    {"accounts", 'A', SLURM_LIST, .help = "only these accounts"},
    {"all", 'a', SLURM_SWITCH, .help = "all users, not only you"},
    {"clusters", 'M', SLURM_LIST, .help = "all, or " SLURM_CLUSTER, .variable = "SLURM_CLUSTERS"},
    {"format", 'o', SLURM_LIST, .help = "the columns, as in User,FairShare"},
    {"helpformat", 'e', SLURM_SWITCH, .help = "list the names for --format"},
    {"long", 'l', SLURM_SWITCH, .help = "more columns"},
    {"noheader", 'n', SLURM_SWITCH, .help = "no header"},
    {"parsable", 'p', SLURM_SWITCH, .help = "put | after each column"},
    {"parsable2", 'P', SLURM_SWITCH, .help = "put | between columns"},
    {"partition", 'm', SLURM_SWITCH, .help = "an empty column: shares hold in all partitions"},
    {"users", 'u', SLURM_LIST, .help = "these users"},
    {"Users", 'U', SLURM_SWITCH, .help = "no lines for the accounts themselves"},
    {0},
};
const struct slurm_command slurm_sshare = {"sshare", "", options, .if_away = "sshare: error",
                                           .run = run};
