// SPDX-License-Identifier: Apache-2.0
//
// Reads the Compose file of a command, and prints the findings. Also has `mesos app check`.

#include "cli/app/cli_compose.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "document/document.h"

// Returns NULL if the flag was not given.
static const char *const *collect_flag(struct cli *cli, const char *name)
{
    const char **values = arena_calloc(cli->arena, cli->many_count + 1, sizeof(*values));
    size_t count = 0;
    for (size_t i = 0; i < cli->many_count; i++)
        if (strcmp(cli->many_flags[i], name) == 0)
            values[count++] = cli->many[i];
    return count > 0 ? values : NULL;
}

bool cli_compose_find_file(struct cli *cli)
{
    const char *const *files = collect_flag(cli, "file");
    for (size_t i = 0; files != NULL && i < cli->many_count; i++)
        if (strcmp(cli->many_flags[i], "file") == 0 && cli->many[i] != files[0])
            cli->many_flags[i] = "override";
    if (files != NULL || cli->word_count == 0) {
        memmove(cli->words + 1, cli->words, cli->word_count++ * sizeof(*cli->words));
        cli->words[0] = arena_strdup(cli->arena, files != NULL ? files[0] : ".");
    }
    return files != NULL;
}

static int read_stack(struct cli *cli, const char *text, struct compose_stack **ret_stack,
                      struct error *err)
{
    char directory[PATH_MAX];
    if (getcwd(directory, sizeof(directory)) == NULL)
        return error_errno(err, -errno, "Cannot find the current directory");
    const struct compose_input input = {
        .disk = &compose_local_disk,
        .directory = directory,
        .path = cli->words[0],
        .text = text,
        .overrides = collect_flag(cli, "override"),
        .env_files = collect_flag(cli, "env-file"),
        .profiles = collect_flag(cli, "profile"),
        .services = (const char *const *)cli->words + 1,
        .name = cli_flag_value(cli, "stack"),
        .environment = environ,
    };
    *ret_stack = compose_read(cli->arena, &input);
    return 0;
}

static size_t print_findings(struct cli *cli, const struct compose_stack *stack, bool wants_errors)
{
    size_t count = 0;
    for (const struct compose_finding *one = stack->findings; one != NULL; one = one->next) {
        if ((one->level != COMPOSE_WARNING) != wants_errors)
            continue;
        fprintf(stderr, "%s: %s%s: %s\n", wants_errors ? "Error" : "Warning",
                cli_clean(cli->arena, one->file),
                one->line > 0 ? arena_printf(cli->arena, ":%u", one->line) : "",
                cli_clean(cli->arena, one->text));
        count++;
    }
    return count;
}

// The errors come last, where the user looks.
static int report(struct cli *cli, const struct compose_stack *stack, struct error *err)
{
    print_findings(cli, stack, false);
    size_t count = print_findings(cli, stack, true);
    if (stack->group != NULL)
        return 0;
    return error_set(err, CLI_ERROR_USAGE,
                     "The stack has %zu %s, and cannot be deployed. See docs/reference/compose.md",
                     count, count == 1 ? "error" : "errors");
}

int cli_compose_read(struct cli *cli, const char *text, struct compose_stack **ret_stack,
                     struct error *err)
{
    struct compose_stack *stack = NULL;
    int r = read_stack(cli, text, &stack, err);
    if (r == 0)
        r = report(cli, stack, err);
    if (r == 0)
        *ret_stack = stack;
    return r;
}

// ---- mesos app check ----

static void put_indented(struct buf *out, const struct json_tree *value, int indent)
{
    struct json_writer w;
    json_begin(&w, out);
    if (indent > 0 && value->key != NULL) {
        json_key(&w, value->key);
        buf_putc(out, ' ');
    }
    if (value->count == 0) {
        json_tree_put(&w, value);
        return;
    }
    buf_putc(out, value->type == JSON_TREE_ARRAY ? '[' : '{');
    JSON_TREE_FOREACH (value, one) {
        buf_printf(out, "%s\n%*s", one != value->first ? "," : "", indent + 2, "");
        put_indented(out, one, indent + 2);
    }
    buf_printf(out, "\n%*s%c", indent, "", value->type == JSON_TREE_ARRAY ? ']' : '}');
}

int cli_compose_run_check(struct cli *cli, struct error *err)
{
    AUTO_FREE char *text = NULL;
    AUTO_BUF struct buf out = BUF_INIT;
    struct compose_stack *stack = NULL;
    cli_compose_find_file(cli);
    if (strcmp(cli->words[0], "-") == 0 &&
        text_file_read_whole("/dev/stdin", DOCUMENT_YAML_SIZE_MAX, &text, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "Cannot read standard input");
    int r = read_stack(cli, text, &stack, err);
    if (r != 0)
        return r;
    const struct json_tree *shown = cli_has_flag(cli, "apps") ? stack->group
                                    : cli->output == CLI_JSON ? stack->model
                                                              : NULL;
    if (shown != NULL) {
        put_indented(&out, shown, 0);
        cli_print("%s\n", out.data);
        cli_flush();
    }
    r = report(cli, stack, err);
    if (r < 0 || shown != NULL)
        return r;
    JSON_TREE_FOREACH (json_tree_get(stack->group, "apps"), app)
        buf_printf(&out, "%s%s", out.size > 0 ? ", " : "", json_tree_text(app, "id"));
    cli_say(cli, "The stack %s is valid. Its apps: %s", stack->name, out.data);
    return 0;
}
