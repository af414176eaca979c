// SPDX-License-Identifier: Apache-2.0

#include "cli/frame/cli_story.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "remote/cli_progress.h"

// Both are NULL unless such a command runs with -o json.
static struct arena *arena;
static struct json_tree *facts;

static struct json_tree *make_text(const char *text)
{
    return json_tree_new(arena, JSON_TREE_TEXT, arena_strdup(arena, text));
}

void cli_story_note(const char *key, const char *text)
{
    if (facts != NULL)
        json_tree_set(facts, arena_strdup(arena, key), make_text(text));
}

void cli_story_note_lines(const char *key, const struct buf *lines)
{
    if (facts == NULL)
        return;
    struct json_tree *list = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    char *rest = lines->size > 0 ? arena_strdup(arena, lines->data) : NULL;
    for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] != '\0')
            json_tree_add(list, make_text(line));
    json_tree_set(facts, arena_strdup(arena, key), list);
}

int cli_story_run(struct cli *cli, struct error *err)
{
    if (cli->output != CLI_JSON || cli->command->done == NULL)
        return cli->command->run(cli, err);
    AUTO_CLOSE int output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (output < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return error_errno(err, -errno, "Cannot set the output aside");
    arena = cli->arena;
    facts = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    int r = cli->command->run(cli, err);
    cli_progress_end();
    cli_flush();
    dup2(output, STDOUT_FILENO);
    if (r != 0)
        json_tree_remove(facts, "done");
    else if (!json_tree_has(facts, "done"))
        cli_story_note("done", cli->command->done);
    if (facts->count > 0)
        cli_app_put_json(cli, facts);
    facts = NULL;
    arena = NULL;
    return r;
}
