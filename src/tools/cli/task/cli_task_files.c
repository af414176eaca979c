// SPDX-License-Identifier: Apache-2.0
//
// mesos task files.

#include "base/mem.h"
#include "base/path.h"
#include "cli/task/cli_task.h"

static void put_files(struct cli *cli, const struct json_tree *files)
{
    static const struct cli_column columns[] = {{"MODE", CLI_COLUMN_TEXT},
                                                {"USER", CLI_COLUMN_TEXT},
                                                {"SIZE", CLI_COLUMN_NUMBER},
                                                {"CHANGED", CLI_COLUMN_TEXT},
                                                {"NAME", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (files, file) {
        const char *mode = json_tree_text(file, "mode");
        const char *name = path_last_part(json_tree_text(file, "path"));
        cli_table_add(table, mode);
        cli_table_add(table, json_tree_text(file, "uid"));
        cli_table_add(table, cli_text_bytes(cli->arena, (uint64_t)json_tree_number(file, "size")));
        cli_table_add(table, cli_text_time(cli->arena, json_tree_number(file, "mtime")));
        cli_table_addf(table, "%s%s", name, mode[0] == 'd' ? "/" : "");
    }
    cli_table_print_or(table, "The directory is empty, or no directory.");
}

int cli_task_files(struct cli *cli, struct error *err)
{
    const char *path = cli->words[1] != NULL ? cli->words[1] : "";
    struct cli_sandbox sandbox;
    struct cli_answer answer;
    struct json_tree *files;
    if (cli_has_flag(cli, "get") && path[0] == '\0')
        return error_set(err, CLI_ERROR_USAGE, "--get wants the PATH of a file");
    int r = cli_task_check_path(path, err);
    if (r == 0)
        r = cli_task_open_sandbox(cli, &sandbox, err);
    if (r != 0)
        return r;
    bool gets = cli_has_flag(cli, "get");
    r = gets ? cli_sandbox_get(&sandbox, "download", path, "", cli_write_body, NULL, &answer, err)
             : cli_sandbox_get(&sandbox, "browse", path, "", NULL, NULL, &answer, err);
    if (r == CLI_ERROR_NOT_FOUND)
        cli_sandbox_explain_absence(&sandbox, err);
    if (r != 0 || gets)
        return r;
    if (cli->output == CLI_JSON) {
        cli_print("%s\n", answer.body);
        return 0;
    }
    r = json_tree_read(cli->arena, answer.body, answer.size, &files, err);
    if (r < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The answer cannot be read");
    if (!cli->ids_only) {
        put_files(cli, files);
        return 0;
    }
    JSON_TREE_FOREACH (files, file) {
        cli_print("%s\n", path_last_part(json_tree_text(file, "path")));
    }
    return 0;
}
