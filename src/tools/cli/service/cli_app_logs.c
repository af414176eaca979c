// SPDX-License-Identifier: Apache-2.0
//
// `mesos app logs`: the output of all instances of an app or a pod, line by line. With --follow it
// asks the service for new tasks in each round, and reads each task that has ended to its end.

#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/cli_log.h"
#include "cli/cli_notes.h"
#include "cli/service/cli_app.h"
#include "cli/stack/cli_stack.h"

#define ALL_LINES UINT64_MAX
#define ASK_EVERY_S 1.0 // the service, for the list of tasks
#define GIVE_UP_S 60.0  // on the rest of a task that has ended

enum {
    POLL_MS = 500,
    TIMEOUT_MS = 2000,   // of a read with --follow, where one agent must not hold up the others
    REST_FACTOR = 5,     // an agent that has failed is left alone for that many times what it cost
    FOLLOW_LINES = 10,   // the default of --lines with --follow
    PIECES_IN_TURN = 16, // so that one busy file does not starve the others
    LINE_SIZE_MAX = 64 * 1024, // a longer line is printed in parts
};

struct stream {
    struct cli_log log;
    struct buf line; // an unfinished one
    uint64_t lines;  // to begin with; ALL_LINES once it has begun
};

struct source {
    struct arena *arena; // has this struct and its texts
    struct app_task task;
    struct app_place place; // `agent` is NULL until it is found
    struct stream streams[2];
    size_t stream_count;
    unsigned colour;
    bool is_listed;  // in the service's last answer
    double ended_at; // 0: it has not
    bool is_troubled;
};

struct reader {
    struct cli *cli;
    const char *id;
    bool follows, is_terminal, is_stack;
    struct app_places places;
    struct map sources; // task id -> struct source; NULL once it is through
    size_t name_width;
    bool has_backlog; // some file had more than its turn took
    bool is_service_away, has_printed;
};

// ---- lines ----

static void print_line(struct reader *r, const struct source *s, const char *file, const char *line,
                       size_t size, bool continues)
{
    AUTO_BUF struct buf out = BUF_INIT;
    if (r->cli->output == CLI_JSON) {
        struct json_writer w;
        json_begin(&w, &out);
        json_object_open(&w);
        json_key_string(&w, "instance", s->task.name);
        json_key_string(&w, "taskId", s->task.id);
        json_key_string(&w, "host", s->task.host);
        json_key_string(&w, "file", file);
        json_key(&w, "line");
        json_string_n(&w, line, size);
        if (continues)
            json_key_bool(&w, "continues", true);
        json_object_close(&w);
    } else {
        if (r->cli->has_colours)
            buf_printf(&out, "\033[%um", s->colour);
        buf_printf(&out, "%-*s |%s ", (int)r->name_width, s->task.name,
                   r->cli->has_colours ? "\033[0m" : "");
        if (r->is_terminal)
            cli_notes_put_harmless(line, size, r->cli->has_colours, &out);
        else
            buf_append(&out, line, size);
    }
    buf_putc(&out, '\n');
    cli_write(out.data, out.size);
    r->has_printed = true;
}

// An unfinished line waits for its end, or lines of several instances would mix.
static void print_lines(struct reader *r, const struct source *s, struct stream *stream,
                        bool is_last)
{
    struct buf *text = &stream->line;
    size_t at = 0;
    while (at < text->size) {
        const char *line = text->data + at, *end = memchr(line, '\n', text->size - at);
        size_t size = end != NULL ? (size_t)(end - line) : text->size - at;
        if (end == NULL && !is_last && size < LINE_SIZE_MAX)
            break;
        print_line(r, s, stream->log.file, line, size, end == NULL && !is_last);
        at += size + (end != NULL);
    }
    if (at > 0)
        buf_consume(text, at);
}

static void note(const struct reader *r, const struct source *s, const char *text)
{
    cli_flush();
    fprintf(stderr, "mesos: %s: %s\n", s->task.name, cli_clean(r->cli->arena, text));
}

// ---- one task ----

static void add_source(struct reader *r, const struct app_task *task, uint64_t lines)
{
    static const char *const files[] = {"stdout", "stderr"};
    static const unsigned colours[] = {36, 33, 32, 35, 34};
    struct arena *arena = arena_new(0, 0);
    struct source *s = arena_zalloc(arena, sizeof(*s));
    s->arena = arena;
    s->task = (struct app_task){
        .id = arena_strdup(arena, task->id),
        .name = cli_clean(arena, task->name),
        .container = arena_strdup(arena, task->container),
        .agent_id = arena_strdup(arena, task->agent_id),
        .host = arena_strdup(arena, task->host),
        .node = arena_strdup(arena, task->node),
    };
    s->colour = colours[r->sources.count % ARRAY_COUNT(colours)];
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        // Each flag has the name of its file. Without either, both files are read.
        if (cli_has_flag(r->cli, files[i]) || !cli_has_flag(r->cli, files[1 - i]))
            s->streams[s->stream_count++] = (struct stream){
                .log = {.file = files[i], .hides_notes = strcmp(files[i], "stderr") == 0},
                .lines = lines};
    }
    if (strlen(s->task.name) > r->name_width)
        r->name_width = strlen(s->task.name);
    map_put(&r->sources, task->id, s);
}

static void end_stream(struct reader *r, const struct source *s, struct stream *stream)
{
    cli_log_end(&stream->log, &stream->line);
    print_lines(r, s, stream, true);
    buf_free(&stream->line);
}

static void end_source(struct reader *r, struct map_entry *entry)
{
    struct source *s = TAKE_PTR(entry->value);
    for (size_t i = 0; i < s->stream_count; i++)
        end_stream(r, s, &s->streams[i]);
    arena_free(s->arena);
}

// Prints up to the file's present size, and no further: the file may grow without end.
static int read_stream(struct reader *r, struct source *s, struct stream *stream, struct error *err)
{
    struct cli_log *log = &stream->log;
    uint64_t end = UINT64_MAX;
    log->sandbox = &s->place.agent->sandbox;
    log->sandbox->path = s->place.path;
    int code = stream->lines != ALL_LINES ? cli_log_seek_lines(log, stream->lines, err) : 0;
    if (code == 0 || code == CLI_ERROR_NOT_FOUND)
        stream->lines = ALL_LINES;
    for (unsigned pieces = 0; code == 0 && log->at < end; pieces++) {
        uint64_t before = log->at;
        if (pieces == PIECES_IN_TURN && r->follows && s->ended_at == 0) {
            r->has_backlog = true;
            break;
        }
        code = cli_log_read(log, &stream->line, err);
        print_lines(r, s, stream, false);
        if (log->at == before)
            break;
        end = log->size < end ? log->size : end;
    }
    if (code == CLI_ERROR_NOT_FOUND)
        log->at = 0; // it is yet to be made, or is being rotated
    if (!r->follows)
        end_stream(r, s, stream);
    return code;
}

static int read_source(struct reader *r, struct source *s, struct error *err)
{
    int code = 0;
    if (s->place.agent == NULL) {
        code = cli_app_find_place(r->cli, &r->places, &s->task, false, &s->place, err);
        s->place.path = arena_strdup(s->arena, s->place.path);
    }
    struct app_agent *agent = s->place.agent;
    if (agent == NULL)
        return code;
    double began = cli_now();
    if (began < agent->rests_until)
        return error_set(err, CLI_ERROR_UNREACHABLE, "Its agent does not answer");
    size_t missing = 0;
    for (size_t i = 0; code == 0 && i < s->stream_count; i++) {
        code = read_stream(r, s, &s->streams[i], err);
        if (code == CLI_ERROR_NOT_FOUND && ++missing < s->stream_count)
            code = 0; // the other file may be there
    }
    if (code == CLI_ERROR_NOT_FOUND && !r->follows)
        cli_sandbox_explain_absence(&agent->sandbox, err);
    if (code == CLI_ERROR_UNREACHABLE)
        agent->rests_until = r->follows ? cli_now() + REST_FACTOR * (cli_now() - began) : INFINITY;
    return code;
}

// ---- the tasks ----

static bool has_started(const struct app_task *task)
{
    return !words_have("TASK_STAGING TASK_STARTING", task->state);
}

// Returns the newest failure that the flags select, or NULL.
static const struct app_task *find_failure(const struct cli *cli, const struct app_view *view)
{
    for (size_t i = 0; i < view->failure_count; i++)
        if (cli_app_selects(cli, &view->failures[i]))
            return &view->failures[i];
    return NULL;
}

static bool has_container(const struct app_view *view, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(view->definition, "containers"), one)
        if (strcmp(json_tree_text(one, "name"), name) == 0)
            return true;
    return false;
}

static int add_first(struct reader *r, const struct app_view *view, uint64_t lines,
                     struct error *err)
{
    struct cli *cli = r->cli;
    const struct app_task *failure = find_failure(cli, view);
    const char *container = cli_flag_value(cli, "container");
    bool wants_failure = cli_has_flag(cli, "failed");
    for (size_t i = 0; i < view->task_count && !wants_failure; i++)
        if (has_started(&view->tasks[i]) && cli_app_selects(cli, &view->tasks[i]))
            add_source(r, &view->tasks[i], lines);
    if (view->finished != NULL && !wants_failure)
        add_source(r, view->finished, lines);
    if (r->sources.count == 0 && failure != NULL) {
        add_source(r, failure, lines);
        fprintf(stderr, "mesos: %s%s failed at %s\n", wants_failure ? "" : "no instance runs; ",
                cli_clean(cli->arena, failure->name), cli_clean(cli->arena, failure->ended));
    }
    if (r->sources.count == 0 && wants_failure)
        return error_set(err, CLI_ERROR_NOT_FOUND, "mesos-marathon knows no such failure of %s",
                         view->id);
    bool may_come = r->follows && !cli_has_flag(cli, "instance") &&
                    (container == NULL || has_container(view, container));
    if (r->sources.count == 0 && !may_come)
        return cli_app_refuse_selection(cli, view, err);
    if (r->sources.count == 0)
        fprintf(stderr, "mesos: no instance runs; waiting for one\n");
    for (size_t i = 0; i < view->failure_count; i++) // these are of the past
        if (!map_has(&r->sources, view->failures[i].id))
            map_put(&r->sources, view->failures[i].id, NULL);
    return 0;
}

static void add_if_new(struct reader *r, const struct app_task *task)
{
    if (map_has(&r->sources, task->id) || !has_started(task) || !cli_app_selects(r->cli, task))
        return;
    add_source(r, task, ALL_LINES);
    note(r, map_get(&r->sources, task->id),
         arena_printf(r->cli->arena, "started%s%s", task->node[0] != '\0' ? " on " : "",
                      task->node));
}

// Takes the service's new list. A task that has come and gone since the last one is a failure.
static void update_sources(struct reader *r, const struct app_view *view)
{
    for (size_t i = view->failure_count; i > 0; i--)
        add_if_new(r, &view->failures[i - 1]);
    for (size_t i = 0; i < view->task_count; i++) {
        add_if_new(r, &view->tasks[i]);
        struct source *s = map_get(&r->sources, view->tasks[i].id);
        if (s != NULL)
            s->is_listed = true;
    }
    for (size_t i = 0; i < view->failure_count; i++) {
        struct source *s = map_get(&r->sources, view->failures[i].id);
        if (s != NULL && s->task.message == NULL)
            s->task.message = arena_strdup(s->arena, view->failures[i].message);
    }
    MAP_FOREACH (&r->sources, entry) {
        struct source *s = entry->value;
        if (s == NULL)
            continue;
        if (!s->is_listed && s->ended_at == 0)
            s->ended_at = cli_now();
        s->is_listed = false;
    }
}

// ---- once ----

// One instance's missing file does not hide the output of the others.
static int read_once(struct reader *r, struct error *err)
{
    enum { TROUBLES_SHOWN = 10 };
    size_t count = 0, failures = 0;
    int last = 0;
    MAP_FOREACH (&r->sources, entry)
        count += entry->value != NULL;
    MAP_FOREACH (&r->sources, entry) {
        int code = entry->value != NULL ? read_source(r, entry->value, err) : 0;
        if (code == CLI_ERROR_DENIED || (code != 0 && count == 1))
            return code;
        if (code != 0 && ++failures <= TROUBLES_SHOWN)
            note(r, entry->value, err->text);
        last = code != 0 ? code : last;
    }
    if (failures == 0 && !r->has_printed && r->is_terminal && isatty(STDERR_FILENO))
        fprintf(stderr, "mesos: there is no output. A program may hold it back in a buffer\n");
    if (failures == 0)
        return 0;
    return error_set(err, failures == count ? last : CLI_ERROR_FAILED,
                     "The output of %zu of %zu tasks is missing", failures, count);
}

// ---- following ----

static int follow_source(struct reader *r, struct map_entry *entry, struct error *err)
{
    struct source *s = entry->value;
    int code = read_source(r, s, err);
    if (code == CLI_ERROR_DENIED)
        return code;
    bool is_troubled = code != 0 && code != CLI_ERROR_NOT_FOUND;
    if (is_troubled && !s->is_troubled)
        note(r, s, arena_printf(r->cli->arena, "%s; still trying", err->text));
    s->is_troubled = is_troubled;
    if (s->ended_at == 0 || (is_troubled && cli_now() - s->ended_at < GIVE_UP_S))
        return 0;
    for (size_t i = 0; i < s->stream_count; i++)
        end_stream(r, s, &s->streams[i]);
    const char *why = s->task.message != NULL ? s->task.message : "";
    note(r, s,
         arena_printf(r->cli->arena, "ended%s%.*s%s", why[0] != '\0' ? ": " : "",
                      (int)strcspn(why, "\n"), why,
                      is_troubled ? "; its last lines are missing" : ""));
    end_source(r, entry);
    return 0;
}

// The service shows a deleted app no more, but its tasks write on during their grace period.
static bool is_ending(const struct reader *r)
{
    static const char *const lists[] = {"affectedApps", "affectedPods"};
    struct json_tree *deployments;
    struct error ignored; // the next round tells
    if (cli_app_ask(r->cli, "GET", "/v2/deployments", NULL, &deployments, &ignored) != 0)
        return true;
    JSON_TREE_FOREACH (deployments, deployment)
        for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
            JSON_TREE_FOREACH (json_tree_get(deployment, lists[i]), id)
                if (text_is_equal(id->text, r->id))
                    return true;
    return false;
}

// Sets `ret_is_gone` if the app was deleted. The known tasks are followed while the service is
// away.
static int ask_service(struct reader *r, bool *ret_is_gone, struct error *err)
{
    struct app_view view;
    int code = (r->is_stack ? cli_stack_view : cli_app_view)(r->cli, r->id, &view, err);
    *ret_is_gone = code == CLI_ERROR_NOT_FOUND && !is_ending(r);
    if (code == CLI_ERROR_DENIED)
        return code;
    if (code == 0)
        update_sources(r, &view);
    bool is_away = code != 0 && code != CLI_ERROR_NOT_FOUND;
    if (is_away && !r->is_service_away)
        fprintf(stderr, "mesos: %s; still trying\n", cli_clean(r->cli->arena, err->text));
    r->is_service_away = is_away;
    return 0;
}

static int follow(struct reader *r, struct error *err)
{
    struct cli *cli = r->cli;
    double asked_at = cli_now();
    bool is_gone = false;
    int code = 0;
    while (code == 0 && !is_gone) {
        // This may run for days, so each round gets its own arena.
        struct arena *arena = TAKE_PTR(cli->arena);
        cli->arena = arena_new(0, 0);
        if (cli_now() - asked_at >= ASK_EVERY_S || cli_now() < asked_at) {
            code = ask_service(r, &is_gone, err);
            asked_at = cli_now();
        }
        r->has_backlog = false;
        MAP_FOREACH (&r->sources, entry)
            if (code == 0 && entry->value != NULL)
                code = follow_source(r, entry, err);
        arena_free(cli->arena);
        cli->arena = arena;
        cli_flush();
        if (code == 0 && !is_gone && !r->has_backlog)
            nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
    }
    if (code == 0)
        fprintf(stderr, "mesos: %s was deleted\n", cli_clean(cli->arena, r->id));
    return code;
}

// ---- the command ----

int cli_app_logs(struct cli *cli, struct error *err)
{
    struct reader r = {
        .cli = cli, .follows = cli_has_flag(cli, "follow"), .is_terminal = isatty(STDOUT_FILENO)};
    const char *given = cli_flag_value(cli, cli_has_flag(cli, "lines") ? "lines" : "tail");
    uint64_t lines = r.follows ? FOLLOW_LINES : ALL_LINES;
    struct app_view view;
    if (given != NULL && text_parse_u64(given, &lines, NULL) < 0)
        return error_set(err, CLI_ERROR_USAGE, "--lines: '%s' is no number of lines", given);
    if (r.follows && cli_has_flag(cli, "failed"))
        return error_set(err, CLI_ERROR_USAGE,
                         "--failed shows a task that has ended, so leave --follow out");
    struct cli_stack stack;
    int code = cli_stack_resolve(cli, &stack, err);
    if (code != 0)
        return code;
    r.is_stack = stack.id != NULL;
    code = r.is_stack ? cli_stack_view(cli, stack.id, &view, err)
                      : cli_app_suggest(cli, cli_app_view(cli, cli->words[0], &view, err), err);
    if (code != 0)
        return code;
    if (view.is_outline)
        return error_set(err, CLI_ERROR_DENIED,
                         "%s is another user's, so you may not read its output", view.id);
    r.id = view.id;
    r.places.timeout_ms = r.follows ? TIMEOUT_MS : 0;
    code = add_first(&r, &view, lines, err);
    if (code == 0)
        code = r.follows ? follow(&r, err) : read_once(&r, err);
    MAP_FOREACH (&r.sources, entry)
        if (entry->value != NULL)
            end_source(&r, entry);
    map_free(&r.sources);
    cli_app_places_free(&r.places);
    return code;
}
