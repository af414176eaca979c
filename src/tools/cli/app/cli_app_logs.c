// SPDX-License-Identifier: Apache-2.0
//
// `mesos app logs`: the output of all instances of an app, a pod or a stack, line by line. A round
// reads each file to its present end, and merges the lines by their times where that is wanted.
// With --follow the command asks the service for new tasks in each round, and reads each task that
// has ended to its end.

#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/app/cli_app.h"
#include "cli/app/log_moment.h"
#include "cli/app/stack/cli_stack.h"
#include "container/output_times.h"
#include "model/task_wishes.h"
#include "remote/cli_notes.h"
#include "remote/cli_timed_log.h"
#include "remote/cli_times.h"

#define ALL_LINES TIMED_LOG_ALL_LINES
#define ASK_EVERY_S 1.0 // the service, for the list of tasks
#define GIVE_UP_S 60.0  // on the rest of a task that has ended

enum {
    POLL_MS = 500,
    TIMEOUT_MS = 2000,   // of a read with --follow, where one agent must not hold up the others
    REST_FACTOR = 5,     // an agent that has failed is left alone for that many times what it cost
    FOLLOW_LINES = 10,   // the default of --lines with --follow
    PIECES_IN_TURN = 16, // so that one busy file does not starve the others
};

// One file of a task.
struct stream {
    struct stream *next; // of the same task
    struct source *source;
    const char *name; // "stdout", also for stdout.1
    struct timed_log log;
    uint64_t lines; // to begin with
    bool has_begun, is_rotated, is_missing;
};

// One task.
struct source {
    struct arena *arena; // has this struct, its streams and its texts
    struct app_task task;
    struct app_place place;    // `agent` is NULL until it is found
    struct stream *streams;    // older files come first
    struct error err;          // of this round
    const char *why_unstarted; // NULL: it has started
    unsigned colour;
    bool is_listed;  // in the service's last answer
    bool is_past;    // it is one of the app's ended tasks, so its files may be gone
    double ended_at; // 0: it has not
    bool is_troubled, lacks_times;
};

struct reader {
    struct cli *cli;
    const char *id;
    bool follows, is_terminal, is_stack;
    bool shows_times, is_ordered;
    bool wants_past;            // ended tasks and rotated files count too
    int64_t since_us, until_us; // 0: not given
    struct app_places places;
    struct map sources; // task id -> struct source; NULL once it is through
    size_t name_width;
    bool has_backlog; // some file had more than its turn took
    bool is_service_away, has_printed;
};

static void note(const struct reader *r, const struct source *s, const char *text)
{
    cli_flush();
    fprintf(stderr, "mesos: %s: %s\n", s->task.name, cli_clean(r->cli->arena, text));
}

// ---- lines ----

static void put_time(int64_t time_us, struct buf *out)
{
    char text[32];
    struct tm parts;
    time_t seconds = time_us / 1000000;
    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &parts));
    buf_printf(out, "%s.%06dZ", text, (int)(time_us % 1000000));
}

// `time` is NULL if none is shown.
static void put_json_line(const struct stream *stream, const char *time, struct buf *out)
{
    const struct app_task *task = &stream->source->task;
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    json_key_string(&w, "instance", task->name);
    json_key_string(&w, "taskId", task->id);
    json_key_string(&w, "host", task->host);
    json_key_string(&w, "file", stream->name);
    if (time != NULL)
        json_key_string(&w, "time", time);
    json_key(&w, "line");
    json_string_n(&w, stream->log.line.data, stream->log.line.size);
    if (stream->log.continues)
        json_key_bool(&w, "continues", true);
    json_object_close(&w);
}

static void put_plain_line(const struct reader *r, const struct stream *stream, const char *time,
                           struct buf *out)
{
    const struct buf *line = &stream->log.line;
    if (r->cli->has_colours)
        buf_printf(out, "\033[%um", stream->source->colour);
    buf_printf(out, "%-*s |%s ", (int)r->name_width, stream->source->task.name,
               r->cli->has_colours ? "\033[0m" : "");
    if (r->shows_times)
        buf_printf(out, "%s ", time != NULL ? time : "-");
    if (r->is_terminal)
        cli_notes_put_harmless(line->data, line->size, r->cli->has_colours, out);
    else
        buf_append(out, line->data, line->size);
}

// A line without a time passes --since and --until, since it may be one of those that are wanted.
static void print_line(struct reader *r, const struct stream *stream)
{
    AUTO_BUF struct buf out = BUF_INIT, time = BUF_INIT;
    struct source *s = stream->source;
    int64_t time_us = stream->log.time_us;
    if (time_us != 0 && (time_us < r->since_us || (r->until_us != 0 && time_us > r->until_us)))
        return;
    if (time_us == 0 && !s->lacks_times &&
        (r->shows_times || r->since_us != 0 || r->until_us != 0)) {
        note(r, s,
             "its lines have no times, so all are shown. Instances get times if they start while "
             "the setting app_log_size is on");
        s->lacks_times = true;
    }
    if (time_us != 0 && r->shows_times)
        put_time(time_us, &time);
    if (r->cli->output == CLI_JSON)
        put_json_line(stream, time.data, &out);
    else
        put_plain_line(r, stream, time.data, &out);
    buf_putc(&out, '\n');
    cli_write(out.data, out.size);
    r->has_printed = true;
}

// ---- one task ----

// Inserts the stream at `place`. `number` is that of a rotated file, or 0.
static void add_stream(const struct reader *r, struct source *s, struct stream **place,
                       const char *name, int number, uint64_t lines)
{
    const char *file = number > 0 ? arena_printf(s->arena, "%s.%d", name, number) : name;
    struct stream *stream = arena_alloc(s->arena, sizeof(*stream));
    *stream = (struct stream){
        .next = *place,
        .source = s,
        .name = name,
        .log = {.log.file = file, .hides_notes = strcmp(name, "stderr") == 0},
        .lines = lines,
        .is_rotated = number > 0,
    };
    if (r->is_ordered)
        stream->log.index_file = arena_printf(s->arena, OUTPUT_TIMES_NAME_FORMAT, file);
    *place = stream;
}

static struct source *add_source(struct reader *r, const struct app_task *task, uint64_t lines)
{
    static const char *const files[] = {"stderr", "stdout"}; // each is put first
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
    if (task->never_started)
        s->why_unstarted = arena_strdup(arena, cli_app_gist(r->cli->arena, task->message));
    s->colour = colours[r->sources.count % ARRAY_COUNT(colours)];
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        // Each flag has the name of its file. Without either, both files are read.
        if (cli_has_flag(r->cli, files[i]) || !cli_has_flag(r->cli, files[1 - i]))
            add_stream(r, s, &s->streams, files[i], 0, lines);
    }
    if (strlen(s->task.name) > r->name_width)
        r->name_width = strlen(s->task.name);
    map_put(&r->sources, task->id, s);
    return s;
}

static void print_rests(struct reader *r, const struct source *s)
{
    for (struct stream *stream = s->streams; stream != NULL; stream = stream->next)
        if (timed_log_take_rest(&stream->log))
            print_line(r, stream);
}

static void end_source(struct reader *r, struct map_entry *entry)
{
    struct source *s = TAKE_PTR(entry->value);
    print_rests(r, s);
    for (struct stream *stream = s->streams; stream != NULL; stream = stream->next)
        timed_log_free(&stream->log);
    arena_free(s->arena);
}

// All tasks of an agent share one struct cli_sandbox.
static struct cli_sandbox *enter_sandbox(const struct source *s)
{
    s->place.agent->sandbox.path = s->place.path;
    return &s->place.agent->sandbox;
}

// Puts the rotated files before each log that is read from its start.
static void add_rotated(const struct reader *r, struct source *s)
{
    for (struct stream **place = &s->streams, *log; (log = *place) != NULL; place = &log->next) {
        for (int number = 1; number <= TASK_LOG_FILES_MAX && log->lines == ALL_LINES; number++) {
            struct cli_log file = {.sandbox = enter_sandbox(s)};
            struct error ignored; // reading the log itself tells of a fault
            file.file = arena_printf(r->cli->arena, "%s.%d", log->name, number);
            if (cli_log_seek_lines(&file, 0, &ignored) != 0)
                break;
            add_stream(r, s, place, log->name, number, ALL_LINES);
        }
    }
}

static void begin_source(struct reader *r, struct source *s)
{
    bool is_new = s->place.agent == NULL;
    s->err = (struct error){0};
    if (is_new) {
        struct error err;
        int code = cli_app_find_place(r->cli, &r->places, &s->task, false, &s->place, &err);
        if (code != 0) {
            error_set(&s->err, code, "%s", err.text);
            return;
        }
        CHECK(s->place.agent != NULL);
        s->place.path = arena_strdup(s->arena, s->place.path);
    }
    if (cli_now() < s->place.agent->rests_until)
        error_set(&s->err, CLI_ERROR_UNREACHABLE, "Its agent does not answer");
    else if (is_new && r->wants_past)
        add_rotated(r, s);
}

static int seek_start(const struct reader *r, struct stream *stream, struct error *err)
{
    int code = timed_log_seek(&stream->log, stream->lines, r->since_us, err);
    stream->has_begun = code == 0 || code == CLI_ERROR_NOT_FOUND;
    return code;
}

// Returns whether the stream has another line in this round. A fault ends the round of its task.
static bool read_line(struct reader *r, struct stream *stream)
{
    struct source *s = stream->source;
    struct error err;
    if (s->err.code != 0)
        return false;
    double began = cli_now();
    stream->log.log.sandbox = enter_sandbox(s);
    int code = stream->has_begun ? 0 : seek_start(r, stream, &err);
    if (code == 0)
        code = timed_log_next(&stream->log, &err);
    if (code == 0)
        return true;
    r->has_backlog |= code == TIMED_LOG_HAS_MORE;
    stream->is_missing = code == CLI_ERROR_NOT_FOUND;
    bool has_other_file = false;
    for (const struct stream *other = s->streams; other != NULL; other = other->next)
        has_other_file |= !other->is_missing;
    if (code < 0 && !(stream->is_missing && has_other_file))
        error_set(&s->err, code, "%s", err.text);
    if (code == CLI_ERROR_UNREACHABLE)
        s->place.agent->rests_until =
            r->follows ? cli_now() + REST_FACTOR * (cli_now() - began) : INFINITY;
    // An unfinished line waits for its end, or lines of several instances would mix.
    if (r->follows && !stream->is_rotated)
        return false;
    if (timed_log_take_rest(&stream->log))
        return true;
    timed_log_free(&stream->log);
    return false;
}

// ---- a round ----

// Prints the streams' lines, always the oldest first. Each stream has a line to begin with.
static void merge(struct reader *r, struct stream **streams, size_t count)
{
    while (count > 0) {
        size_t oldest = 0;
        for (size_t i = 1; i < count; i++)
            if (streams[i]->log.time_us < streams[oldest]->log.time_us)
                oldest = i;
        print_line(r, streams[oldest]);
        if (read_line(r, streams[oldest]))
            continue;
        count--;
        memmove(streams + oldest, streams + oldest + 1, (count - oldest) * sizeof(*streams));
    }
}

static void read_round(struct reader *r)
{
    AUTO_BUF struct buf waiting = BUF_INIT; // pointers to the streams that are merged
    MAP_FOREACH (&r->sources, entry) {
        struct source *s = entry->value;
        if (s == NULL)
            continue;
        begin_source(r, s);
        for (struct stream *stream = s->streams; stream != NULL; stream = stream->next) {
            if (stream->is_rotated && stream->has_begun)
                continue; // the next rotation gives its name to other lines
            // The first turn of a merge takes all, or old lines would follow newer ones.
            bool takes_all =
                !r->follows || s->ended_at != 0 || (r->is_ordered && !stream->has_begun);
            timed_log_begin_turn(&stream->log, takes_all ? UINT_MAX : PIECES_IN_TURN);
            if (!read_line(r, stream))
                continue;
            if (r->is_ordered)
                buf_append(&waiting, &stream, sizeof(stream));
            else
                merge(r, (struct stream *[]){stream}, 1);
        }
    }
    merge(r, (void *)waiting.data, waiting.size / sizeof(struct stream *));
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

// The tasks that have ended count if they are asked for, and for a stopped app.
static void add_ended(struct reader *r, const struct app_view *view, uint64_t lines)
{
    bool is_named = cli_has_flag(r->cli, "instance") && r->sources.count == 0;
    for (size_t i = view->ended_count; i > 0; i--) {
        const struct app_task *task = &view->ended[i - 1];
        int64_t ended_us = INT64_MAX;
        (void)cli_times_parse_moment(task->ended, 0, &ended_us);
        if (!(r->wants_past || is_named || task->is_of_stopped) || ended_us < r->since_us ||
            !cli_app_selects(r->cli, task) || map_has(&r->sources, task->id))
            continue;
        struct source *s = add_source(r, task, lines);
        s->is_past = true;
        if (task->hides_earlier && r->wants_past && !is_named)
            note(r, s,
                 arena_printf(r->cli->arena,
                              "some instances that ended before this instance, at %s, are left "
                              "out. `mesos task list --all` may show their tasks",
                              task->ended));
    }
}

static void skip_past(struct reader *r, const struct app_task *tasks, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!map_has(&r->sources, tasks[i].id))
            map_put(&r->sources, tasks[i].id, NULL);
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
    if (view->finished != NULL && view->finished->id[0] != '\0' && !wants_failure)
        add_source(r, view->finished, lines);
    if (!wants_failure)
        add_ended(r, view, lines);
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
    if (r->sources.count == 0 && !may_come && view->ended_count > 0 && r->since_us != 0 &&
        !cli_has_flag(cli, "instance"))
        return 0; // all have ended before that time
    if (r->sources.count == 0 && !may_come)
        return cli_app_refuse_selection(cli, view, err);
    if (r->sources.count == 0)
        fprintf(stderr, "mesos: no instance runs; waiting for one\n");
    skip_past(r, view->failures, view->failure_count);
    skip_past(r, view->ended, view->ended_count);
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

// Takes tasks that have ended, the newest first. They may have come and gone since the last list.
static void note_ends(struct reader *r, const struct app_task *tasks, size_t count)
{
    for (size_t i = count; i-- > 0;) {
        add_if_new(r, &tasks[i]);
        struct source *s = map_get(&r->sources, tasks[i].id);
        if (s != NULL && s->task.message == NULL)
            s->task.message = arena_strdup(s->arena, tasks[i].message);
    }
}

// Takes the service's new list. It shows a deleted app no more, but the app's tasks write on during
// their grace period. So the master is asked about a task that has vanished.
static void update_sources(struct reader *r, const struct app_view *view)
{
    note_ends(r, view->failures, view->failure_count);
    note_ends(r, view->ended, view->ended_count);
    for (size_t i = 0; i < view->task_count; i++) {
        add_if_new(r, &view->tasks[i]);
        struct source *s = map_get(&r->sources, view->tasks[i].id);
        if (s != NULL) // a stack lists the last failure of a service that is down
            s->is_listed = view->tasks[i].ended[0] == '\0';
    }
    MAP_FOREACH (&r->sources, entry) {
        struct source *s = entry->value;
        if (s == NULL)
            continue;
        if (!s->is_listed && s->ended_at == 0 &&
            (s->task.message != NULL || !cli_app_task_runs(r->cli, &r->places, &s->task)))
            s->ended_at = cli_now();
        s->is_listed = false;
    }
}

// ---- once ----

// One instance's missing file does not hide the output of the others.
static int read_once(struct reader *r, struct error *err)
{
    enum { TROUBLES_SHOWN = 10 };
    size_t count = 0, failures = 0, gone = 0;
    int last = 0;
    read_round(r);
    MAP_FOREACH (&r->sources, entry)
        count += entry->value != NULL;
    MAP_FOREACH (&r->sources, entry) {
        struct source *s = entry->value;
        int code = s != NULL ? s->err.code : 0;
        if (code == 0)
            continue;
        if (s->why_unstarted != NULL && (code == CLI_ERROR_NOT_FOUND || code == CLI_ERROR_DENIED))
            cli_sandbox_explain_unstarted(s->why_unstarted, code, &s->err);
        else if (code == CLI_ERROR_NOT_FOUND && s->place.agent != NULL)
            cli_sandbox_explain_absence(enter_sandbox(s), &s->err);
        // For a member, a sandbox that was removed is one that is not hers.
        if ((code == CLI_ERROR_DENIED && !s->is_past) || count == 1)
            return error_set(err, code, "%s", s->err.text);
        if (++failures <= TROUBLES_SHOWN)
            note(r, s, s->err.text);
        gone += s->is_past;
        last = code;
    }
    if (failures == 0 && !r->has_printed && r->is_terminal && isatty(STDERR_FILENO))
        fprintf(stderr, "mesos: there is no output. A program may hold it back in a buffer\n");
    if (failures == 0 || (failures == gone && gone < count)) // old sandboxes get removed
        return 0;
    return error_set(err, failures == count ? last : CLI_ERROR_FAILED,
                     "The output of %zu of %zu tasks is missing", failures, count);
}

// ---- following ----

static int follow_source(struct reader *r, struct map_entry *entry, struct error *err)
{
    struct source *s = entry->value;
    int code = s->err.code;
    if (code == CLI_ERROR_DENIED && !s->is_past)
        return error_set(err, code, "%s", s->err.text);
    if (s->is_past) {
        if (code != 0)
            note(r, s, s->err.text);
        end_source(r, entry);
        return 0;
    }
    bool is_troubled = code != 0 && code != CLI_ERROR_NOT_FOUND;
    if (is_troubled && !s->is_troubled)
        note(r, s, arena_printf(r->cli->arena, "%s; still trying", s->err.text));
    s->is_troubled = is_troubled;
    if (s->ended_at == 0 || (is_troubled && cli_now() - s->ended_at < GIVE_UP_S))
        return 0;
    print_rests(r, s);
    const char *why = s->task.message != NULL ? s->task.message : "";
    note(r, s,
         arena_printf(r->cli->arena, "ended%s%.*s%s", why[0] != '\0' ? ": " : "",
                      (int)strcspn(why, "\n"), why,
                      is_troubled ? "; its last lines are missing" : ""));
    end_source(r, entry);
    return 0;
}

static bool has_running_source(const struct reader *r)
{
    MAP_FOREACH (&r->sources, entry)
        if (entry->value != NULL && ((const struct source *)entry->value)->ended_at == 0)
            return true;
    return false;
}

// Sets `ret_is_gone` if the app was deleted, and its tasks have ended. The known tasks are followed
// while the service is away.
static int ask_service(struct reader *r, bool *ret_is_gone, struct error *err)
{
    struct app_view view;
    int code = (r->is_stack ? cli_stack_view : cli_app_view)(r->cli, r->id, &view, err);
    if (code == CLI_ERROR_DENIED)
        return code;
    if (code == 0 || code == CLI_ERROR_NOT_FOUND)
        update_sources(r, code == 0 ? &view : &(struct app_view){0});
    *ret_is_gone = code == CLI_ERROR_NOT_FOUND && !has_running_source(r);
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
        if (code == 0)
            read_round(r);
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

static int read_moment(const struct cli *cli, const char *flag, int64_t *ret_us, struct error *err)
{
    const char *text = cli_flag_value(cli, flag);
    if (text == NULL || cli_times_parse_moment(text, (int64_t)(cli_now() * 1e6), ret_us))
        return 0;
    return error_set(err, CLI_ERROR_USAGE,
                     "--%s: '%s' is neither an age such as 10m or 1h30m, nor a time such as "
                     "2026-12-01T08:00:00",
                     flag, text);
}

static int read_flags(struct reader *r, uint64_t *ret_lines, struct error *err)
{
    const struct cli *cli = r->cli;
    const char *lines = cli_flag_value(cli, cli_has_flag(cli, "lines") ? "lines" : "tail");
    bool has_span = cli_has_flag(cli, "since") || cli_has_flag(cli, "until");
    r->follows = cli_has_flag(cli, "follow");
    r->shows_times = cli_has_flag(cli, "timestamps");
    r->wants_past = has_span || cli_has_flag(cli, "all");
    *ret_lines = r->follows && !r->wants_past ? FOLLOW_LINES : ALL_LINES;
    if (text_is_equal(lines, "all"))
        *ret_lines = ALL_LINES;
    else if (lines != NULL && text_parse_u64(lines, ret_lines, NULL) < 0)
        return error_set(err, CLI_ERROR_USAGE, "--lines: '%s' is no number of lines", lines);
    if (r->follows && cli_has_flag(cli, "failed"))
        return error_set(err, CLI_ERROR_USAGE,
                         "--failed shows a task that has ended, so leave --follow out");
    if (r->follows && cli_has_flag(cli, "until"))
        return error_set(err, CLI_ERROR_USAGE, "--until and --follow exclude each other");
    int code = read_moment(cli, "since", &r->since_us, err);
    return code != 0 ? code : read_moment(cli, "until", &r->until_us, err);
}

int cli_app_logs(struct cli *cli, struct error *err)
{
    struct reader r = {.cli = cli, .is_terminal = isatty(STDOUT_FILENO)};
    uint64_t lines;
    struct app_view view;
    int code = read_flags(&r, &lines, err);
    if (code == 0)
        code = cli_stack_view_named(cli, &view, err);
    if (code != 0)
        return code;
    if (view.is_outline)
        return error_set(err, CLI_ERROR_DENIED,
                         "%s is another user's, so you may not read its output", view.id);
    r.id = view.id;
    r.is_stack = view.is_stack;
    r.is_ordered = r.shows_times || r.wants_past || r.is_stack || cli_stack_has_app(view.shown);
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
