// SPDX-License-Identifier: Apache-2.0
//
// sacctmgr: lists the users and accounts of the queue, with their weights and limits.

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/map.h"
#include "base/text.h"
#include "model/preemption.h"
#include "slurm/views.h"

// Each association holds in all partitions.
#define KEYS "Names Users Accounts Clusters Partitions QOSLevel Format"
#define LISTS_NOT_KEPT                                                                             \
    "configuration events federations problems reservations resources runawayjobs stats "          \
    "transactions tres wckeys"

enum { ACCOUNT, USER, WEIGHT, LIMITS, MAX_CPUS, MAX_MEMORY, MAX_JOBS, QOS_NAME };

#define EMPTY(name_, width_) {name_, .width = (width_), .fixed = ""}
static const struct slurm_field fields[] = {
    {"Account", .width = 10, .what = ACCOUNT},
    {"Cluster", .width = 10, .fixed = SLURM_CLUSTER},
    {"Name", .width = 10, .what = QOS_NAME},
    {"QOS", .width = 20, .fixed = "normal"},
    {"User", .width = 10, .what = USER},
    {"Share", .width = 9, .what = WEIGHT},
    {"FairShare", .title = "Share", .width = 9, .what = WEIGHT},
    {"GrpTRES", .width = 13, .what = LIMITS},
    {"GrpCPUs", .width = 8, .what = MAX_CPUS},
    {"GrpMemory", .title = "GrpMem", .width = 7, .what = MAX_MEMORY},
    {"MaxJobs", .width = 7, .what = MAX_JOBS},
    {"MaxTRES", .width = 13, .fixed = ""},
    {"MaxTRESPU", .width = 13, .what = LIMITS},
    {"MaxTRESPerUser", .title = "MaxTRESPU", .width = 13, .what = LIMITS},
    {"MaxJobsPU", .width = 9, .what = MAX_JOBS},
    {"MaxJobsPerUser", .title = "MaxJobsPU", .width = 9, .what = MAX_JOBS},
    {"MaxCPUsPU", .width = 9, .what = MAX_CPUS},
    {"MaxCPUsPerUser", .title = "MaxCPUsPU", .width = 9, .what = MAX_CPUS},
    // Meseta has none of these.
    {"AdminLevel", .title = "Admin", .width = 9, .fixed = ""},
    {"DefaultAccount", .title = "Def Acct", .width = 10, .fixed = ""},
    {"DefaultQOS", .title = "Def QOS", .width = 9, .fixed = ""},
    {"Description", .title = "Descr", .width = 20, .fixed = ""},
    {"Organization", .title = "Org", .width = 20, .fixed = ""},
    {"MaxWallDurationPerJob", .title = "MaxWall", .width = 11, .fixed = ""},
    {"MaxSubmitJobs", .title = "MaxSubmit", .width = 9, .fixed = ""},
    {"GrpSubmitJobs", .title = "GrpSubmit", .width = 9, .fixed = ""},
    EMPTY("ControlHost", 15),
    EMPTY("ControlPort", 12),
    EMPTY("Flags", 20),
    EMPTY("GraceTime", 10),
    EMPTY("GrpCPUMins", 11),
    EMPTY("GrpJobs", 7),
    EMPTY("GrpNodes", 8),
    EMPTY("GrpTRESMins", 13),
    EMPTY("GrpTRESRunMins", 13),
    EMPTY("GrpWall", 11),
    EMPTY("ID", 6),
    EMPTY("MaxCPUs", 8),
    EMPTY("MaxCPUMins", 11),
    EMPTY("MaxJobsPA", 9),
    EMPTY("MaxNodes", 8),
    EMPTY("MaxSubmitPA", 11),
    EMPTY("MaxSubmitPU", 11),
    EMPTY("MaxTRESMins", 13),
    EMPTY("MaxTRESPA", 13),
    EMPTY("MaxTRESPerJob", 13),
    EMPTY("MaxTRESPerNode", 14),
    EMPTY("MinTRES", 13),
    EMPTY("ParentName", 10),
    EMPTY("Partition", 10),
    EMPTY("Preempt", 10),
    EMPTY("PreemptMode", 11),
    EMPTY("Priority", 10),
    EMPTY("RPC", 5),
    EMPTY("UsageFactor", 11),
    // These come last, so that a name that is cut short means one of the above.
    EMPTY("Classification", 14),
    EMPTY("Coordinators", 12),
    EMPTY("DefaultWCKey", 12),
    EMPTY("Features", 8),
    EMPTY("Federation", 10),
    EMPTY("FedState", 8),
    EMPTY("FedStateRaw", 11),
    EMPTY("GrpJobsAccrue", 13),
    EMPTY("LFT", 6),
    EMPTY("LimitFactor", 11),
    EMPTY("MaxJobsAccrue", 13),
    EMPTY("MaxJobsAccruePA", 15),
    EMPTY("MaxJobsAccruePerAccount", 23),
    EMPTY("MaxJobsAccruePerUser", 20),
    EMPTY("MaxJobsAccruePU", 15),
    EMPTY("MaxJobsPerAccount", 17),
    EMPTY("MaxNodesPerJob", 14),
    EMPTY("MaxNodesPerUser", 15),
    EMPTY("MaxNodesPU", 10),
    EMPTY("MaxSubmitJobsPA", 15),
    EMPTY("MaxSubmitJobsPerAccount", 23),
    EMPTY("MaxSubmitJobsPerUser", 20),
    EMPTY("MaxSubmitJobsPU", 15),
    EMPTY("MaxTRESMinsPerJob", 17),
    EMPTY("MaxTRESPerAccount", 17),
    EMPTY("MinCPUs", 7),
    EMPTY("MinNodes", 8),
    EMPTY("MinPrioThreshold", 16),
    EMPTY("MinTRESPerJob", 13),
    EMPTY("NodeCount", 9),
    EMPTY("NodeNames", 9),
    EMPTY("ParentID", 8),
    EMPTY("PluginIDSelect", 14),
    EMPTY("PreemptExemptTime", 17),
    EMPTY("QOSRaw", 6),
    EMPTY("RGT", 6),
    EMPTY("TRES", 6),
    EMPTY("UsageThreshold", 14),
    {0},
};

enum entity { ASSOCIATIONS, USERS, ACCOUNTS, QOS, CLUSTERS, ENTITIES };

static const struct {
    const char *name, *format, *format_with_associations;
} entities[ENTITIES] = {
    [ASSOCIATIONS] = {"associations", .format =
                                          "Cluster,Account,User,Partition,Share,Priority,GrpJobs,"
                                          "GrpTRES,GrpSubmit,GrpWall,GrpTRESMins,"
                                          "MaxJobs,MaxTRES,MaxTRESPerNode,MaxSubmitJobs,MaxWall,"
                                          "MaxTRESMins,QOS,DefaultQOS,GrpTRESRunMins"},
    [USERS] = {"users", "User,DefaultAccount,AdminLevel",
               .format_with_associations =
                   "User,DefaultAccount,AdminLevel,Cluster,Account,Partition,Share,Priority,"
                   "MaxJobs,MaxNodes,"
                   "MaxCPUs,MaxSubmitJobs,MaxWall,MaxCPUMins,QOS,DefaultQOS"},
    [ACCOUNTS] = {"accounts", "Account,Description,Organization",
                  .format_with_associations = "Account,Description,Organization,Cluster,ParentName,"
                                              "User,Share,Priority,GrpJobs,GrpNodes,"
                                              "GrpCPUs,GrpMemory,GrpSubmit,GrpWall,GrpCPUMins,"
                                              "MaxJobs,MaxNodes,MaxCPUs,MaxSubmitJobs,"
                                              "MaxWall,"
                                              "MaxCPUMins,QOS,DefaultQOS"},
    [QOS] =
        {"qos",
         .format =
             "Name,Priority,GrpTRESMins,GrpJobs,MaxTRES,MaxWall,MaxTRESPU,MaxJobsPU,MaxSubmitPU"},
    [CLUSTERS] = {"clusters",
                  .format =
                      "Cluster,ControlHost,ControlPort,RPC,Share,GrpJobs,GrpTRES,GrpSubmit,MaxJobs,"
                      "MaxTRES,MaxSubmitJobs,MaxWall,QOS,DefaultQOS"},
};

static const char *amount_of(const struct slurm_association *one, const struct json_tree *object,
                             const char *key)
{
    return json_tree_has(object, key)
               ? arena_printf(one->arena, "%.10g", json_tree_number(object, key))
               : "";
}

static const char *limits_of(const struct slurm_association *one, const struct json_tree *limits)
{
    struct words parts = {.arena = one->arena};
    if (json_tree_has(limits, "maxCpus"))
        words_addf(&parts, "cpu=%s", amount_of(one, limits, "maxCpus"));
    if (json_tree_has(limits, "maxGpus"))
        words_addf(&parts, "gres/gpu=%s", amount_of(one, limits, "maxGpus"));
    if (json_tree_has(limits, "maxMem"))
        words_addf(&parts, "mem=%s",
                   slurm_text_memory(one->arena, (int64_t)json_tree_number(limits, "maxMem")));
    return words_join(&parts, ",");
}

static const char *value_of(const void *ctx, int what)
{
    const struct slurm_association *one = ctx;
    bool is_account = json_tree_has(one->entry, "account");
    const struct json_tree *limits = is_account ? one->entry : json_tree_get(one->entry, "limits");
    switch (what) {
    case QOS_NAME:
        return json_tree_has(one->entry, "qos") ? json_tree_text(one->entry, "qos") : "normal";
    case ACCOUNT:
        return one->account;
    case USER:
        return one->user;
    case WEIGHT:
        return amount_of(one, one->entry, "weight");
    case LIMITS:
        return limits_of(one, limits);
    case MAX_CPUS:
        return amount_of(one, limits, "maxCpus");
    case MAX_MEMORY:
        return amount_of(one, limits, "maxMem");
    default:
        return amount_of(one, limits, "maxRunning");
    }
}

struct request {
    enum entity entity;
    bool has_associations;
    struct words settings;
};

static bool is_among(struct arena *arena, const char *word, const char *names)
{
    struct words list = words_split(arena, names, ' ');
    WORDS_FOREACH (&list, name)
        if (slurm_is(word, name))
            return true;
    return false;
}

// The entity is ENTITIES for a list that is not kept.
static int read_request(struct slurm *s, struct request *q, struct error *err)
{
    const struct words *words = &s->options.words;
    if (words->count < 2 ||
        (!slurm_is(words->items[0], "list") && !slurm_is(words->items[0], "show")))
        return error_set(err, -EINVAL,
                         "Only 'list' and 'show' work, as in `sacctmgr show assoc`. An admin sets "
                         "weights, limits and accounts with `mesos queue`");
    while (q->entity < ENTITIES && !slurm_is(words->items[1], entities[q->entity].name))
        q->entity++;
    if (q->entity == ENTITIES && is_among(s->arena, words->items[1], LISTS_NOT_KEPT))
        return 0;
    if (q->entity == ENTITIES)
        return error_set(
            err, -EINVAL,
            "There is no list of '%s', only of associations, users, accounts, qos and clusters",
            words->items[1]);
    struct words given = {.arena = s->arena}, names = {.arena = s->arena};
    // Nothing was deleted or inherited, and the list is in the order of its tree anyway.
    struct words fillers =
        words_split(s->arena, "where tree withdeleted withcoord wopinfo woplimits", ' ');
    q->has_associations = slurm_has(&s->options, "associations");
    for (size_t i = 2; i < words->count; i++) {
        const char *word = words->items[i];
        if (strlen(word) >= strlen("witha") && slurm_is(word, "withassociations"))
            q->has_associations = true;
        else if (!words_has(&fillers, text_lower(arena_strdup(s->arena, word))))
            words_add(strchr(word, '=') != NULL ? &given : &names, word);
    }
    if (names.count > 0)
        words_addf(&given, "Names=%s", words_join(&names, ","));
    return slurm_settings_parse(&given, KEYS, "", &q->settings, err);
}

// An empty list selects nothing.
static bool allows(const struct request *q, const char *key, const char *name)
{
    const char *text = words_get(&q->settings, key);
    struct words list = words_split(q->settings.arena, text, ',');
    return text == NULL || words_has(&list, name);
}

static bool is_wanted(const struct request *q, const struct slurm_association *one)
{
    if (q->entity == USERS && one->user[0] == '\0')
        return false;
    if (q->entity == ACCOUNTS && one->account[0] == '\0')
        return false;
    if (q->entity == ACCOUNTS && !q->has_associations && !words_get(&q->settings, "Users") &&
        one->user[0] != '\0')
        return false;
    return allows(q, "Names", q->entity == ACCOUNTS ? one->account : one->user) &&
           allows(q, "Users", one->user) && allows(q, "Accounts", one->account);
}

static void print_associations(struct slurm *s, const struct request *q,
                               const struct json_tree *shares, struct slurm_table *table)
{
    struct slurm_association *list;
    struct map shown = MAP_INIT;
    size_t count = slurm_list_associations(s->arena, shares, &list);
    bool is_once = q->entity != ASSOCIATIONS && !q->has_associations;
    for (struct slurm_association *one = list; one < list + count; one++) {
        if (!is_wanted(q, one))
            continue;
        if (is_once && map_put(&shown, q->entity == USERS ? one->user : one->account, one) != NULL)
            continue;
        slurm_print_association(table, value_of, one);
    }
    map_free(&shown);
}

static int run(struct slurm *s, struct error *err)
{
    struct request q = {0};
    int r = read_request(s, &q, err);
    if (r == 0 && q.entity == ENTITIES && !slurm_has(&s->options, "noheader"))
        slurm_say(s, "Meseta keeps no such list, so it is empty");
    if (r != 0 || q.entity == ENTITIES)
        return r;
    const char *format = words_get(&q.settings, "Format");
    if (format == NULL && q.has_associations)
        format = entities[q.entity].format_with_associations;
    struct slurm_table table;
    struct json_tree *shares;
    r = slurm_table_open(s, format != NULL ? format : entities[q.entity].format, fields, &table,
                         err);
    if (r == 0)
        r = slurm_get_shares(s, &shares, err);
    if (r != 0)
        return r;
    slurm_table_print_header(&table);
    if (!allows(&q, "Clusters", SLURM_CLUSTER) || !allows(&q, "QOSLevel", "normal"))
        return 0;
    // The default limits stand for those of the cluster, and of the quality `normal`.
    struct json_tree *defaults = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(defaults, "limits", json_tree_copy(s->arena, json_tree_get(shares, "defaults")));
    struct slurm_association all = {s->arena, "", "", defaults};
    if (q.entity != QOS && q.entity != CLUSTERS)
        print_associations(s, &q, shares, &table);
    else if (allows(&q, "Names", q.entity == QOS ? "normal" : SLURM_CLUSTER))
        slurm_table_print(&table, value_of, &all);
    json_tree_remove(defaults, "limits");
    json_tree_set(defaults, "qos", json_tree_new(s->arena, JSON_TREE_TEXT, QOS_SCAVENGER));
    if (q.entity == QOS && allows(&q, "Names", QOS_SCAVENGER))
        slurm_table_print(&table, value_of, &all);
    return 0;
}

static const struct slurm_option options[] = {
    {"associations", 's', SLURM_SWITCH, .help = "a line for each user in each account"},
    {"immediate", 'i', SLURM_SWITCH, .help = "ask no questions, as always"},
    {"noheader", 'n', SLURM_SWITCH, .help = "no header"},
    {"parsable", 'p', SLURM_SWITCH, .help = "put | after each column"},
    {"parsable2", 'P', SLURM_SWITCH, .help = "put | between columns"},
    {"readonly", 'r', SLURM_SWITCH, .help = "change nothing, as always"},
    {0},
};
const struct slurm_command slurm_sacctmgr = {
    "sacctmgr",
    "show association | user | account | qos | cluster\n"
    "  [NAME ...] [withassoc] [where] [user=LIST] [account=LIST] [format=LIST]",
    options, .if_away = "sacctmgr: error", .run = run};
