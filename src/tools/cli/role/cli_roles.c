// SPDX-License-Identifier: Apache-2.0
//
// The `mesos role`, `mesos quota` and `mesos weight` commands.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/shared/cli_parts.h"
#include "model/resources.h"

typedef Mesos__V1__Quota__QuotaConfig quota_message;

// ---- quotas ----

static int get_quotas(struct cli *cli, Mesos__V1__Quota__QuotaStatus **ret, struct error *err)
{
    Mesos__V1__Master__Response *response;
    int r = cli_master_call(cli, MASTER_CALL(GET_QUOTA), &response, err);
    if (r == 0 && response->get_quota == NULL)
        return error_set(err, CLI_ERROR_FAILED, "The master's answer holds no quotas");
    if (r == 0)
        *ret = response->get_quota->status;
    return r;
}

static const quota_message *quota_of(const Mesos__V1__Quota__QuotaStatus *status, const char *role)
{
    for (size_t i = 0; i < status->n_configs; i++)
        if (strcmp(status->configs[i]->role, role) == 0)
            return status->configs[i];
    return NULL;
}

static void put_amount(struct arena *arena, const char *name, double value, struct buf *out)
{
    bool is_size = strcmp(name, "mem") == 0 || strcmp(name, "disk") == 0;
    buf_printf(out, "%s%s:%s", out->size > 0 ? " " : "", name,
               is_size ? cli_text_megabytes(arena, value) : cli_text_amount(arena, value));
}

// Adds the cells GUARANTEE and LIMIT. `config` may be NULL.
static void add_quota(struct arena *arena, struct cli_table *table, const quota_message *config)
{
    AUTO_BUF struct buf low = BUF_INIT, high = BUF_INIT;
    for (size_t i = 0; config != NULL && i < config->n_guarantees; i++)
        put_amount(arena, config->guarantees[i]->key, config->guarantees[i]->value->value, &low);
    for (size_t i = 0; config != NULL && i < config->n_limits; i++)
        put_amount(arena, config->limits[i]->key, config->limits[i]->value->value, &high);
    cli_table_add(table, low.data);
    cli_table_add(table, high.data);
}

static int run_quota_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"ROLE", CLI_COLUMN_TEXT}, {"GUARANTEE", CLI_COLUMN_TEXT}, {"LIMIT", CLI_COLUMN_TEXT}};
    Mesos__V1__Quota__QuotaStatus *status = NULL;
    int r = get_quotas(cli, &status, err);
    if (r != 0)
        return r;
    struct cli_list list;
    cli_list_open(&list, cli, columns, ARRAY_COUNT(columns));
    for (size_t i = 0; i < status->n_configs; i++) {
        const quota_message *config = status->configs[i];
        if (cli_list_put(&list, config->role, &config->base)) {
            cli_table_add(list.table, config->role);
            add_quota(cli->arena, list.table, config);
        }
    }
    cli_list_close(&list, "There are no quotas.");
    return 0;
}

// Parses "cpus:4;mem:1024". The error names the flag.
static int read_amounts(struct cli *cli, const char *flag, Mesos__V1__Resource ***ret_resources,
                        size_t *ret_count, struct error *err)
{
    AUTO_RESOURCES struct resources *resources = NULL;
    *ret_count = 0;
    if (!cli_has_flag(cli, flag))
        return 0;
    if (resources_parse(cli_flag_value(cli, flag), "*", &resources, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "--%s", flag);
    *ret_count =
        resources_to_proto(resources, cli->arena, RESOURCES_OLD_FORM, false, ret_resources);
    for (size_t i = 0; i < *ret_count; i++)
        if ((*ret_resources)[i]->scalar == NULL)
            return error_set(err, CLI_ERROR_USAGE, "--%s: '%s' is no amount, such as cpus:4", flag,
                             (*ret_resources)[i]->name);
    return 0;
}

static int update_quota(struct cli *cli, quota_message *config, bool is_forced, struct error *err)
{
    Mesos__V1__Master__Call__UpdateQuota body = MESOS__V1__MASTER__CALL__UPDATE_QUOTA__INIT;
    body.quota_configs = &config;
    body.n_quota_configs = 1;
    body.has_force = body.force = is_forced;
    return cli_master_call(cli, MASTER_CALL(UPDATE_QUOTA, .update_quota = &body), NULL, err);
}

static int run_quota_set(struct cli *cli, struct error *err)
{
    struct arena *arena = cli->arena;
    Mesos__V1__Resource **guarantees, **limits;
    size_t guarantee_count, limit_count;
    quota_message config = MESOS__V1__QUOTA__QUOTA_CONFIG__INIT;
    config.role = cli->words[0];
    if (!cli_has_flag(cli, "guarantee") && !cli_has_flag(cli, "limit"))
        return error_set(err, CLI_ERROR_USAGE, "Neither --guarantee nor --limit is given");
    int r = read_amounts(cli, "guarantee", &guarantees, &guarantee_count, err);
    if (r == 0)
        r = read_amounts(cli, "limit", &limits, &limit_count, err);
    if (r != 0)
        return r;
    config.n_guarantees = guarantee_count;
    config.guarantees = arena_calloc(arena, guarantee_count + 1, sizeof(config.guarantees[0]));
    for (size_t i = 0; i < guarantee_count; i++) {
        config.guarantees[i] = WIRE_NEW(arena, Mesos__V1__Quota__QuotaConfig__GuaranteesEntry,
                                        mesos__v1__quota__quota_config__guarantees_entry);
        config.guarantees[i]->key = guarantees[i]->name;
        config.guarantees[i]->value = guarantees[i]->scalar;
    }
    config.n_limits = limit_count;
    config.limits = arena_calloc(arena, limit_count + 1, sizeof(config.limits[0]));
    for (size_t i = 0; i < limit_count; i++) {
        config.limits[i] = WIRE_NEW(arena, Mesos__V1__Quota__QuotaConfig__LimitsEntry,
                                    mesos__v1__quota__quota_config__limits_entry);
        config.limits[i]->key = limits[i]->name;
        config.limits[i]->value = limits[i]->scalar;
    }
    r = update_quota(cli, &config, cli_has_flag(cli, "force"), err);
    if (r == 0)
        cli_done(cli, "role", config.role, "quota-set", "Set the quota of role %s", config.role);
    return r;
}

static int run_quota_remove(struct cli *cli, struct error *err)
{
    Mesos__V1__Quota__QuotaStatus *status = NULL;
    quota_message config = MESOS__V1__QUOTA__QUOTA_CONFIG__INIT;
    config.role = cli->words[0];
    int r = get_quotas(cli, &status, err);
    if (r != 0)
        return r;
    if (quota_of(status, config.role) == NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND, "The role '%s' has no quota", config.role);
    r = update_quota(cli, &config, false, err);
    if (r == 0)
        cli_done(cli, "role", config.role, "quota-remove", "Removed the quota of role %s",
                 config.role);
    return r;
}

// ---- weights ----

static int run_weight_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {{"ROLE", CLI_COLUMN_TEXT},
                                                {"WEIGHT", CLI_COLUMN_NUMBER}};
    Mesos__V1__Master__Response *response;
    int r = cli_master_call(cli, MASTER_CALL(GET_WEIGHTS), &response, err);
    if (r != 0)
        return r;
    const Mesos__V1__Master__Response__GetWeights *weights = response->get_weights;
    struct cli_list list;
    cli_list_open(&list, cli, columns, ARRAY_COUNT(columns));
    for (size_t i = 0; weights != NULL && i < weights->n_weight_infos; i++) {
        const Mesos__V1__WeightInfo *weight = weights->weight_infos[i];
        if (cli_list_put(&list, weight->role != NULL ? weight->role : "*", &weight->base)) {
            cli_table_add(list.table, weight->role);
            cli_table_add(list.table, cli_text_amount(cli->arena, weight->weight));
        }
    }
    cli_list_close(&list, "No weight was set: every role weighs 1.");
    return 0;
}

static int run_weight_set(struct cli *cli, struct error *err)
{
    Mesos__V1__WeightInfo weight = MESOS__V1__WEIGHT_INFO__INIT;
    Mesos__V1__WeightInfo *weights = &weight;
    Mesos__V1__Master__Call__UpdateWeights body = MESOS__V1__MASTER__CALL__UPDATE_WEIGHTS__INIT;
    weight.role = cli->words[0];
    if (text_parse_double(cli->words[1], &weight.weight, NULL) < 0 || !(weight.weight > 0)) {
        return error_set(err, CLI_ERROR_USAGE, "WEIGHT must be a number above 0, not '%s'",
                         cli->words[1]);
    }
    body.weight_infos = &weights;
    body.n_weight_infos = 1;
    int r = cli_master_call(cli, MASTER_CALL(UPDATE_WEIGHTS, .update_weights = &body), NULL, err);
    if (r == 0)
        cli_done(cli, "role", weight.role, "weight-set", "Set the weight of role %s", weight.role);
    return r;
}

// ---- roles ----

static void add_role(struct cli *cli, struct cli_table *table, const Mesos__V1__Role *role,
                     const Mesos__V1__Quota__QuotaStatus *quotas)
{
    struct arena *arena = cli->arena;
    cli_table_add(table, role->name);
    cli_table_add(table, cli_text_amount(arena, role->weight));
    cli_table_addf(table, "%zu", role->n_frameworks);
    cli_table_add(table,
                  cli_text_amount(arena, cli_scalar(role->resources, role->n_resources, "cpus")));
    cli_table_add(table,
                  cli_text_megabytes(arena, cli_scalar(role->resources, role->n_resources, "mem")));
    add_quota(arena, table, quota_of(quotas, role->name));
}

static int run_role_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"ROLE", CLI_COLUMN_TEXT},         {"WEIGHT", CLI_COLUMN_NUMBER},
        {"FRAMEWORKS", CLI_COLUMN_NUMBER}, {"CPUS", CLI_COLUMN_NUMBER},
        {"MEM", CLI_COLUMN_NUMBER},        {"GUARANTEE", CLI_COLUMN_TEXT},
        {"LIMIT", CLI_COLUMN_TEXT}};
    Mesos__V1__Master__Response *response;
    Mesos__V1__Quota__QuotaStatus *quotas = NULL;
    int r = cli_master_call(cli, MASTER_CALL(GET_ROLES), &response, err);
    if (r == 0)
        r = get_quotas(cli, &quotas, err);
    if (r != 0)
        return r;
    const Mesos__V1__Master__Response__GetRoles *roles = response->get_roles;
    struct cli_list list;
    cli_list_open(&list, cli, columns, ARRAY_COUNT(columns));
    for (size_t i = 0; roles != NULL && i < roles->n_roles; i++) {
        const Mesos__V1__Role *role = roles->roles[i];
        if (cli_list_put(&list, role->name, &role->base))
            add_role(cli, list.table, role, quotas);
    }
    cli_list_close(&list, "There are no roles.");
    return 0;
}

// ---- the commands ----

const struct cli_command cli_role_commands[] = {
    {.name = "role list",
     .summary = "List the roles with their weights, frameworks, usage and quotas.",
     .help = "A role is listed if it has a subscribed framework, resources in use, a weight or a "
             "quota.",
     .examples = {{"role list", "as a table"}, {"role list -o json", "for a script"}},
     .has_output = true,
     .has_ids = true,
     .run = run_role_list},
    {0},
};

const struct cli_command cli_quota_commands[] = {
    {.name = "quota list",
     .summary = "List the quotas.",
     .help = "A guarantee is the amount kept available for a role. A limit is the most that the "
             "role can get.",
     .examples = {{"quota list", "as a table"}},
     .has_output = true,
     .has_ids = true,
     .run = run_quota_list},
    {.name = "quota set",
     .summary = "Set a role's quota.",
     .help = "The new quota replaces the role's old one. The master refuses a guarantee that "
             "exceeds the cluster's capacity, unless you give --force.",
     .words = {ONE("ROLE", CLI_ROLE)},
     .flags = {{'g', "guarantee", "RESOURCES", "Keep these resources available for the role.", NULL,
                0},
               {'l', "limit", "RESOURCES", "Give the role at most these resources.", NULL, 0},
               {0, "force", NULL, "Do not check the guarantee against the cluster's capacity.",
                NULL, 0}},
     .examples = {{"quota set prod --guarantee='cpus:20;mem:65536'", "20 cpus, 64 GB"},
                  {"quota set dev --limit='cpus:8'", "no more than 8 cpus"}},
     .has_output = true,
     .has_ids = true,
     .run = run_quota_set},
    {.name = "quota remove",
     .summary = "Remove a role's quota.",
     .help = "The command removes both the guarantee and the limit.",
     .words = {ONE("ROLE", CLI_ROLE)},
     .examples = {{"quota remove dev", "remove the quota of the role dev"}},
     .has_output = true,
     .has_ids = true,
     .run = run_quota_remove},
    {0},
};

const struct cli_command cli_weight_commands[] = {
    {.name = "weight list",
     .summary = "List the weights that were set.",
     .help = "All other roles have weight 1.",
     .examples = {{"weight list", "as a table"}},
     .has_output = true,
     .has_ids = true,
     .run = run_weight_list},
    {.name = "weight set",
     .summary = "Set a role's weight.",
     .help = "When roles compete for resources, a role with weight 2 gets twice the share of a "
             "role with weight 1.",
     .words = {ONE("ROLE", CLI_ROLE), ONE("WEIGHT", CLI_TEXT)},
     .examples = {{"weight set prod 3", "three times the share"}},
     .has_output = true,
     .has_ids = true,
     .run = run_weight_set},
    {0},
};
