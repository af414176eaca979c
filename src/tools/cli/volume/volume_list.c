// SPDX-License-Identifier: Apache-2.0
//
// `mesos volume list` and `info`.

#include <stdio.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/volume/cli_volume.h"

static const char *tell_size(struct cli *cli, const struct json_tree *row)
{
    return cli_text_megabytes(cli->arena, json_tree_number(row, "size"));
}

static const char *tell_used(struct cli *cli, const struct json_tree *row)
{
    if (!json_tree_has(row, "used"))
        return "-";
    return cli_text_bytes(cli->arena, (uint64_t)json_tree_integer(row, "used"));
}

static void warn(struct cli *cli, const struct json_tree *row)
{
    const char *name = cli_clean(cli->arena, json_tree_text(row, "name"));
    if (json_tree_has(row, "message"))
        fprintf(stderr, "Warning: %s: %s\n", name,
                cli_clean(cli->arena, json_tree_text(row, "message")));
    if (json_tree_number(row, "used") > json_tree_number(row, "size") * 1024 * 1024)
        fprintf(stderr, "Warning: %s: It holds more than its size. See `mesos volume resize`\n",
                name);
}

int cli_volume_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"NAME", CLI_COLUMN_TEXT},      {"USER", CLI_COLUMN_TEXT},   {"NODE", CLI_COLUMN_TEXT},
        {"SIZE", CLI_COLUMN_NUMBER},    {"USED", CLI_COLUMN_NUMBER}, {"STATE", CLI_COLUMN_STATE},
        {"MOUNTED BY", CLI_COLUMN_TEXT}};
    const struct json_tree *rows;
    int r = cli_volume_read_rows(cli, &rows, err);
    if (r != 0)
        return r;
    if (cli->ids_only) {
        JSON_TREE_FOREACH (rows, row)
            cli_print("%s\n", cli_clean(cli->arena, json_tree_text(row, "name")));
        return 0;
    }
    cli_volume_measure(cli, rows);
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, rows);
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (rows, row) {
        const char *users = cli_volume_users(cli, row);
        cli_table_add(table, json_tree_text(row, "name"));
        cli_table_add(table, json_tree_text(row, "user"));
        cli_table_add(table, json_tree_text(row, "node"));
        cli_table_add(table, tell_size(cli, row));
        cli_table_add(table, tell_used(cli, row));
        cli_table_add(table, json_tree_text(row, "state"));
        cli_table_add(table, users != NULL ? users : "-");
    }
    cli_table_print_or(table, "There are no volumes");
    JSON_TREE_FOREACH (rows, row)
        warn(cli, row);
    return 0;
}

int cli_volume_info(struct cli *cli, struct error *err)
{
    const struct json_tree *rows, *found;
    int r = cli_volume_read_rows(cli, &rows, err);
    if (r == 0)
        r = cli_volume_match(cli, rows, &found, err);
    if (r != 0)
        return r;
    struct json_tree *one = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    struct json_tree *row = json_tree_copy(cli->arena, found);
    json_tree_add(one, row);
    cli_volume_measure(cli, one);
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, row);
        return 0;
    }
    cli_field(cli, "Name", json_tree_text(row, "name"));
    cli_field(cli, "Id", json_tree_text(row, "id"));
    cli_field(cli, "Copy of", json_tree_text(row, "copyOf"));
    cli_field(cli, "App", json_tree_text(row, "app"));
    cli_field(cli, "User", json_tree_text(row, "user"));
    cli_field(cli, "Node", json_tree_text(row, "node"));
    cli_field(cli, "Path", json_tree_text(row, "path"));
    cli_field(cli, "Size", tell_size(cli, row));
    cli_field(cli, "Used", tell_used(cli, row));
    cli_field(cli, "State", json_tree_text(row, "state"));
    cli_field(cli, "Moving to", json_tree_text(json_tree_get(row, "move"), "node"));
    cli_field(cli, "Mounted by", cli_volume_users(cli, row));
    cli_field(cli, "Message", json_tree_text(row, "message"));
    JSON_TREE_FOREACH (rows, other)
        if (text_is_equal(json_tree_text(other, "copyOf"), json_tree_text(row, "name")))
            cli_fieldf(cli, "Other copy", "%s on %s", json_tree_text(other, "id"),
                       json_tree_text(other, "node"));
    return 0;
}
