// SPDX-License-Identifier: Apache-2.0
//
// One exit code may hide several errors. So this reads the last lines of some failed elements, and
// groups those that tell of the same error. web/assets/services/run_causes.js has the same rules.

#include <ctype.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_app_view.h"
#include "cli/job/cli_runs.h"
#include "remote/cli_log.h"
#include "remote/cli_notes.h"
#include "remote/cli_progress.h"

enum {
    READS_MAX = 128, // for all causes together
    PATIENCE_S = 10, // after that, only one example of each cause is read
    ANSWER_MS = 3000,
    LINES_MAX = 8,
    LINES_SEARCHED = 200, // for one that names an error
    LINE_SIZE_MAX = 500,
    TAIL_SIZE = 8192, // of a file on this machine
};

// ---- which lines tell the same ----

static bool tells_of_error(const char *line)
{
    static const char *const words[] = {"error", "exception", "fatal", "fail", "panic"};
    size_t indent = strspn(line, " \t?"); // a tab may have become a question mark
    if (indent > 0 && text_starts_with(line + indent, "at "))
        return false; // a frame of a trace, such as "at ErrorHandler.run"
    for (size_t i = 0; i < ARRAY_COUNT(words); i++)
        if (strcasestr(line, words[i]) != NULL)
            return true;
    return false;
}

// Returns the last line that names an error, or NULL.
static const char *find_error(const struct json_tree *lines)
{
    const char *line = NULL;
    JSON_TREE_FOREACH (lines, one)
        if (tells_of_error(one->text))
            line = one->text;
    return line;
}

static const char *find_telling_line(const struct json_tree *lines)
{
    const char *line = find_error(lines);
    if (line != NULL)
        return line;
    return lines->last != NULL ? lines->last->text : "";
}

// Makes a line's key, without quotations and words with digits, which often name the task's input.
static void put_key(const char *line, struct buf *out)
{
    buf_putc(out, '=');
    for (const char *at = line; *at != '\0';) {
        bool opens = strchr("'\"", *at) != NULL && (at == line || !isalnum((unsigned char)at[-1]));
        const char *close = opens ? strchr(at + 1, *at) : NULL;
        if (close != NULL) {
            at = close + 1;
            continue;
        }
        size_t size = strcspn(at + 1, " \t/:'\"") + 1;
        if (strcspn(at, "0123456789") >= size)
            buf_append(out, at, size);
        at += size;
    }
}

void cli_run_put_error_key(const struct json_tree *lines, struct buf *out)
{
    put_key(find_telling_line(lines), out);
}

// ---- reading ----

struct reading {
    struct cli *cli;
    const struct json_tree *run;
    struct app_places *places;
    struct map failures; // an agent's id -> struct error, if it cannot be asked
    double deadline;
};

// Appends the last lines of a file on this machine.
static int read_here(const struct reading *r, const struct json_tree *element, const char *path,
                     struct buf *out, struct error *err)
{
    bool is_stdout = text_is_equal(path, cli_run_output_path(r->cli, r->run, element, false));
    const char *fetch =
        arena_printf(r->cli->arena, "mesos job logs %s%s", cli_run_id(r->cli, r->run, element),
                     is_stdout ? "" : " --stderr");
    AUTO_CLOSE int fd = cli_run_open_output(r->run, element, path, fetch, err);
    char tail[TAIL_SIZE];
    if (fd < 0)
        return fd;
    off_t end = lseek(fd, 0, SEEK_END), begin = end > TAIL_SIZE ? end - TAIL_SIZE : 0;
    ssize_t size = pread(fd, tail, sizeof(tail), begin);
    for (ssize_t at = 0, next; at < size; at = next + 1) {
        const char *stop = memchr(tail + at, '\n', (size_t)(size - at));
        next = stop != NULL ? stop - tail : size;
        if (at == 0 && begin > 0 && next + 1 < size)
            continue; // the first line is not whole
        cli_notes_put_harmless(tail + at, (size_t)MIN(next - at, LINE_SIZE_MAX), false, out);
        buf_putc(out, '\n');
    }
    return 0;
}

static int ask_agent(struct reading *r, const struct json_tree *element, const char *file,
                     struct buf *out, struct error *err)
{
    struct app_task task = {.id = json_tree_text(element, "taskId"),
                            .agent_id = json_tree_text(element, "agentId"),
                            .framework = cli_run_framework(element, NULL)};
    struct app_place place;
    int code = cli_app_find_place_soon(r->cli, r->places, &task, &place, err);
    if (code != 0)
        return code;
    place.agent->sandbox.path = place.path;
    code = cli_log_put_tail(&place.agent->sandbox, file, LINES_SEARCHED, "", out, NULL, err);
    if (code == CLI_ERROR_NOT_FOUND)
        return error_set(err, code, "it is gone, or was never written");
    if (code == CLI_ERROR_UNREACHABLE)
        return error_set(err, code, "the agent on %s does not answer",
                         cli_run_join(r->cli, cli_run_node_names(element), false));
    return code;
}

// Reads from a sandbox, and skips an agent that has failed before. Each read has its own arena.
static int read_sandbox(struct reading *r, const struct json_tree *element, const char *file,
                        struct buf *out, struct error *err)
{
    struct cli *cli = r->cli;
    const char *agent = json_tree_text(element, "agentId");
    const struct error *failure = map_get(&r->failures, agent);
    if (failure != NULL) {
        *err = *failure;
        return err->code;
    }
    struct arena *arena = TAKE_PTR(cli->arena);
    cli->arena = arena_new(0, 0);
    int code = ask_agent(r, element, file, out, err);
    arena_free(cli->arena);
    cli->arena = arena;
    if (code != 0 && code != CLI_ERROR_NOT_FOUND)
        map_put(&r->failures, agent, arena_dup(arena, err, sizeof(*err)));
    return code;
}

static int read_stream(struct reading *r, const struct json_tree *element, bool is_stderr,
                       struct buf *out, struct error *err)
{
    const char *path = cli_run_output_path(r->cli, r->run, element, is_stderr);
    if (path == NULL)
        return read_sandbox(r, element, is_stderr ? "stderr" : "stdout", out, err);
    if (path[0] != '/')
        return read_sandbox(r, element, path, out, err);
    if (cli_run_shares_output(r->run, is_stderr))
        return error_set(err, CLI_ERROR_FAILED, "several array tasks may write to %s", path);
    return read_here(r, element, path, out, err);
}

// Returns the lines that are not empty. NULL if they cannot be read.
static struct json_tree *read_lines(struct reading *r, const struct json_tree *element,
                                    bool is_stderr, struct error *err)
{
    struct arena *arena = r->cli->arena;
    AUTO_BUF struct buf text = BUF_INIT;
    if (read_stream(r, element, is_stderr, &text, err) != 0)
        return NULL;
    struct json_tree *lines = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    for (char *rest = arena_strdup(arena, text.data), *line; (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] != '\0')
            json_tree_add(lines, json_tree_new(arena, JSON_TREE_TEXT, line));
    return lines;
}

struct tail {
    struct json_tree *lines; // to show
    const char *last;        // the stream's last line, if the error's line is from elsewhere
    bool uses_stdout;
};

static void add_line(struct cli *cli, struct tail *tail, const char *text)
{
    json_tree_add(tail->lines, json_tree_new(cli->arena, JSON_TREE_TEXT, text));
}

// Takes the last lines. If they name no error, the last earlier line that does goes before them.
static void take_last_lines(struct cli *cli, const struct json_tree *all, struct tail *tail)
{
    const char *error = find_error(all);
    size_t left = all->count;
    JSON_TREE_FOREACH (all, line) {
        if (left <= LINES_MAX) {
            add_line(cli, tail, line->text);
        } else if (line->text == error) {
            add_line(cli, tail, error);
            if (left > LINES_MAX + 1)
                add_line(cli, tail, "...");
            tail->last = all->last->text;
        }
        left--;
    }
}

// Reads its errors, or else its output. Errors that name no error may be mere warnings, so the
// output is searched too. Returns false if they cannot be read.
static bool read_tail(struct reading *r, const struct json_tree *element, struct tail *ret_tail,
                      struct error *err)
{
    struct cli *cli = r->cli;
    const struct json_tree *errors = read_lines(r, element, true, err);
    *ret_tail = (struct tail){.lines = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL)};
    if (errors == NULL)
        return false;
    take_last_lines(cli, errors, ret_tail);
    if (find_error(errors) != NULL)
        return true;
    const struct json_tree *output = read_lines(r, element, false, err);
    if (output == NULL)
        return errors->count > 0;
    const char *error = find_error(output);
    if (errors->count == 0) {
        take_last_lines(cli, output, ret_tail);
        ret_tail->uses_stdout = output->count > 0;
    } else if (error != NULL) {
        add_line(cli, ret_tail, arena_printf(cli->arena, "(stdout) %s", error));
        ret_tail->last = errors->last->text;
        ret_tail->uses_stdout = true;
    }
    return true;
}

// ---- grouping ----

// Lines with one key may still differ in what matters. So an ending counts its `texts`, and keeps
// the second one as `other`.
static void count_text(struct cli *cli, struct json_tree *ending, const struct json_tree *element,
                       const char *line)
{
    int64_t texts = json_tree_integer(ending, "texts") + 1;
    json_tree_set(ending, "texts", json_tree_new_integer(cli->arena, texts));
    if (texts != 2)
        return;
    struct json_tree *other = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(other, "index", json_tree_copy(cli->arena, json_tree_get(element, "index")));
    json_tree_set(other, "line", json_tree_new(cli->arena, JSON_TREE_TEXT, line));
    json_tree_set(ending, "other", other);
}

// `texts` has the keys with the lines that were seen for them.
static void add_ending(struct cli *cli, struct map *endings, struct map *texts,
                       const struct json_tree *element, const struct tail *tail)
{
    AUTO_BUF struct buf key = BUF_INIT;
    const char *indices = cli_run_text(cli, element, "index");
    const char *line = find_telling_line(tail->lines);
    cli_run_put_error_key(tail->lines, &key);
    if (tail->last != NULL) // a line from elsewhere may be harmless, so it does not decide alone
        put_key(tail->last, &key);
    struct json_tree *ending = map_get(endings, key.data);
    if (ending == NULL) {
        ending = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(ending, "index", json_tree_copy(cli->arena, json_tree_get(element, "index")));
        json_tree_set(ending, "lines", tail->lines);
        json_tree_set(ending, "usesStdout", json_tree_new_bool(cli->arena, tail->uses_stdout));
        map_put(endings, key.data, ending);
    } else {
        indices = arena_printf(cli->arena, "%s,%s", json_tree_text(ending, "indices"), indices);
    }
    json_tree_set(ending, "count",
                  json_tree_new_integer(cli->arena, json_tree_integer(ending, "count") + 1));
    json_tree_set(ending, "indices", json_tree_new(cli->arena, JSON_TREE_TEXT, indices));
    buf_printf(&key, "\n%s", line);
    if (map_has(texts, key.data))
        return;
    map_put(texts, key.data, NULL);
    count_text(cli, ending, element, line);
}

static bool goes_before(const struct json_tree *a, const struct json_tree *b)
{
    if (json_tree_integer(a, "count") != json_tree_integer(b, "count"))
        return json_tree_integer(a, "count") > json_tree_integer(b, "count");
    return json_tree_integer(a, "index") < json_tree_integer(b, "index");
}

// Empties the map into a list, the most frequent first.
static struct json_tree *sort_endings(struct cli *cli, struct map *endings)
{
    struct json_tree *list = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    while (endings->count > 0) {
        const struct map_entry *first = NULL;
        MAP_FOREACH (endings, entry)
            if (first == NULL || goes_before(entry->value, first->value))
                first = entry;
        json_tree_add(list, map_remove(endings, arena_strdup(cli->arena, first->key)));
    }
    map_free(endings);
    return list;
}

// Reads `wanted` of the examples, evenly spread.
static void read_cause(struct reading *r, struct json_tree *cause, size_t wanted)
{
    struct cli *cli = r->cli;
    const struct json_tree *examples = json_tree_get(cause, "examples");
    struct map endings = MAP_INIT, texts = MAP_INIT;
    size_t at = 0, tried = 0, read = 0;
    JSON_TREE_FOREACH (examples, element) {
        struct error err;
        if (at++ * wanted < tried * examples->count || !json_tree_has(element, "started"))
            continue;
        if (tried == wanted || (tried > 0 && cli_now() > r->deadline))
            break;
        tried++;
        cli_progress(cli, "Reading the last lines of %s", cli_run_id(cli, r->run, element));
        struct tail tail;
        bool is_read = read_tail(r, element, &tail, &err);
        if (is_read)
            add_ending(cli, &endings, &texts, element, &tail);
        else
            json_tree_set(
                cause, "unread",
                json_tree_new(cli->arena, JSON_TREE_TEXT, cli_clean(cli->arena, err.text)));
        read += is_read;
    }
    map_free(&texts);
    json_tree_set(cause, "read", json_tree_new_integer(cli->arena, (int64_t)read));
    json_tree_set(cause, "endings", sort_endings(cli, &endings));
}

// Returns how many examples of each cause may be read. Small causes leave their part to the others.
static size_t share_reads(const struct json_tree *causes)
{
    for (size_t share = READS_MAX; share > 1; share--) {
        size_t sum = 0;
        JSON_TREE_FOREACH (causes, cause)
            if (strcmp(json_tree_text(cause, "state"), "FAILED") == 0)
                sum += MIN(json_tree_get(cause, "examples")->count, share);
        if (sum <= READS_MAX)
            return share;
    }
    return 1;
}

void cli_run_read_endings(struct cli *cli, struct app_places *places, struct json_tree *run)
{
    const struct json_tree *causes = json_tree_get(json_tree_get(run, "summary"), "causes");
    struct reading r = {
        .cli = cli, .run = run, .places = places, .deadline = cli_now() + PATIENCE_S};
    if (json_tree_is_true(json_tree_get(run, "summary"), "outline"))
        return;
    places->timeout_ms = ANSWER_MS;
    JSON_TREE_FOREACH (causes, cause) {
        const char *state = json_tree_text(cause, "state");
        if (strcmp(state, "FAILED") == 0)
            read_cause(&r, cause, share_reads(causes));
        else if (strcmp(state, "TIMEOUT") == 0 || strcmp(state, "OUT_OF_MEMORY") == 0)
            read_cause(&r, cause, 1); // one shows how far they had come
    }
    cli_progress_end();
    map_free(&r.failures);
}
