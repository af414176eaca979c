// SPDX-License-Identifier: Apache-2.0
//
// Writes the log to standard error and, given a directory, to files. Lines have glog's format, or
// are JSON objects. Files have glog's names,
// <program>.<host>.<user>.log.<SEVERITY>.<date>-<time>.<pid>, with a link <program>.<SEVERITY> to
// the newest. A file holds its severity and all higher ones, and can be reopened for logrotate. A
// line that cannot be written is lost; when writing works again, a line says how many were. Clients
// can cause floods, so each place in the code writes at most LINES_A_SECOND.
//
// In a daemon, standard error and the files each have a queue and a thread (line_queue.h). So one
// that hangs holds up neither the loop nor the other. For the journal and the system log, a line
// on standard error begins with its priority, which they take off.

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/text.h"
#include "env/env.h"
#include "env/line_queue.h"
#include "env/log_redirect.h"
#include "env/service.h"

// Each start makes new files; the newest LOGS_KEPT of each severity are kept.
enum { SEVERITY_COUNT = 3, LOG_LINE_SIZE = 8192, LOG_NAME_SIZE = 256, LOGS_KEPT = 100 };
enum { PRIORITY_SIZE = 3 }; // of "<6>"
enum { LINES_A_SECOND = 1000, PLACES_COUNTED = 256, QUEUE_SIZE = 1 << 20 };

static const char *const severity_names[SEVERITY_COUNT] = {"INFO", "WARNING", "ERROR"};

// Lines lost for one destination. Atomic, because threads log too.
struct loss {
    atomic_uint line_count;
    atomic_int error;   // of the last write that failed; 0: the queue was full
    atomic_bool is_cut; // the last line was written only in part
};

static struct {
    bool quiet;
    bool is_json;
    int fds[SEVERITY_COUNT];
    char *paths[SEVERITY_COUNT];
    bool has_files;
    bool uses_threads;
    struct line_queue *to_stderr, *to_files; // NULL: the caller writes
    char *program, *directory, *user;
    struct error open_error; // of the first attempt
    atomic_bool was_opened;  // that attempt is over, or nobody waits for it
    struct loss lost[SEVERITY_COUNT], lost_to_stderr;
} log_file = {.fds = {-1, -1, -1}};

static int severity_of(enum log_level level)
{
    return level >= LOG_LEVEL_ERROR ? 2 : level == LOG_LEVEL_WARNING ? 1 : 0;
}

// As in syslog(3).
static const char *priority_of(enum log_level level)
{
    static const char *const priorities[] = {"<7>", "<6>", "<4>", "<3>"};
    return priorities[level];
}

// Returns false if the write failed. A full disk or a closed pipe must not stop the daemon.
static bool write_whole(int fd, const char *data, size_t size, struct loss *loss)
{
    while (size > 0) {
        ssize_t n = write(fd, data, size);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            atomic_store(&loss->error, n < 0 ? errno : ENOSPC);
            return false;
        }
        atomic_store(&loss->is_cut, size > (size_t)n);
        data += n;
        size -= (size_t)n;
    }
    return true;
}

static char *put_digits(char *at, unsigned value, unsigned count)
{
    for (unsigned i = count; i-- > 0; value /= 10)
        at[i] = (char)('0' + value % 10);
    return at + count;
}

// Writes "1123 11:58:31.123456 <thread id> ". The date and time are formatted only once a second,
// because a master may log thousands of lines in one.
static char *put_stamp(char *at)
{
    static _Thread_local struct {
        time_t second;
        int size;
        char text[24];
        int thread_size;
        char thread[16];
    } last;
    struct timespec ts;
    clock_gettime(CLOCK_REALTIME, &ts);
    if (ts.tv_sec != last.second || last.size == 0) {
        struct tm tm;
        localtime_r(&ts.tv_sec, &tm);
        last.second = ts.tv_sec;
        last.size = snprintf(last.text, sizeof(last.text), "%02u%02u %02u:%02u:%02u.",
                             (unsigned)(tm.tm_mon + 1) % 100, (unsigned)tm.tm_mday % 100,
                             (unsigned)tm.tm_hour % 100, (unsigned)tm.tm_min % 100,
                             (unsigned)tm.tm_sec % 100);
        last.thread_size = snprintf(last.thread, sizeof(last.thread), " %5d ", (int)gettid());
    }
    memcpy(at, last.text, (size_t)last.size);
    at = put_digits(at + last.size, (unsigned)(ts.tv_nsec / 1000), 6);
    memcpy(at, last.thread, (size_t)last.thread_size);
    return at + last.thread_size;
}

// Writes "accept.c:248] ".
static char *put_place(char *at, const char *file, int line)
{
    return at +
           snprintf(at, LOG_NAME_SIZE + 16, "%.*s:%d] ", LOG_NAME_SIZE, path_last_part(file), line);
}

// Appends a JSON string. Bytes that are not UTF-8 become U+FFFD.
static void put_json_text(struct buf *out, const char *text)
{
    const char *s = text;
    buf_putc(out, '"');
    for (size_t left = LOG_LINE_SIZE; *s != '\0' && left > 0; left--) {
        uint32_t code;
        size_t size = text_take_character(s, &code);
        if (size == 0) {
            buf_puts(out, "\xef\xbf\xbd");
            size = 1;
        } else if (*s == '"' || *s == '\\') {
            buf_printf(out, "\\%c", *s);
        } else if (text_is_hidden(code)) {
            buf_printf(out, "\\u%04x", (unsigned)code);
        } else {
            buf_append(out, s, size);
        }
        s += size;
    }
    buf_putc(out, '"');
}

// {"time":"2026-11-28T11:58:31.123456Z","level":"INFO","thread":1,"file":..,"line":..,"message":..}
static void put_json(struct buf *out, enum log_level level, const char *file, int line,
                     const char *text)
{
    static const char *const levels[] = {"DEBUG", "INFO", "WARNING", "ERROR"};
    struct timespec ts;
    clock_gettime(CLOCK_REALTIME, &ts);
    struct tm tm;
    gmtime_r(&ts.tv_sec, &tm);
    char second[24];
    strftime(second, sizeof(second), "%Y-%m-%dT%H:%M:%S", &tm);
    buf_printf(out, "{\"time\":\"%s.%06ldZ\",\"level\":\"%s\",\"thread\":%d,\"file\":", second,
               ts.tv_nsec / 1000, levels[level], (int)gettid());
    put_json_text(out, file);
    buf_printf(out, ",\"line\":%d,\"message\":", line);
    put_json_text(out, text);
    buf_puts(out, "}\n");
}

static bool is_plain(const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (text[i] < ' ' || text[i] > '~')
            return false;
    return true;
}

// Formats a glog line into LOG_LINE_SIZE bytes and returns its size. Control characters are
// escaped, so a framework's name cannot forge a second line.
static size_t put_text(char *out, enum log_level level, const char *file, int line,
                       const char *text, size_t size)
{
    char *at = out;
    *at++ = severity_names[severity_of(level)][0];
    at = put_stamp(at);
    at = put_place(at, file, line);
    size_t room = LOG_LINE_SIZE - (size_t)(at - out) - 1;
    struct buf visible AUTO_BUF = BUF_INIT;
    if (!is_plain(text, size)) {
        text_put_visible(&visible, text);
        text = visible.data;
        size = visible.size;
    }
    size = size < room ? size : room;
    memcpy(at, text, size);
    at += size;
    *at++ = '\n';
    return (size_t)(at - out);
}

// Writes a line that says how many lines were lost. False: that write failed too.
static bool tell_loss(int fd, int severity, struct loss *loss)
{
    enum log_level level = severity == 2 ? LOG_LEVEL_ERROR : LOG_LEVEL_WARNING;
    unsigned count = atomic_exchange(&loss->line_count, 0);
    int error = atomic_load(&loss->error);
    char text[160], line[LOG_LINE_SIZE];
    snprintf(text, sizeof(text), "%u log line%s could not be written here: %s", count,
             count == 1 ? "" : "s",
             error != 0 ? strerrordesc_np(error) : "The log hung, and its queue was full");
    struct buf json AUTO_BUF = BUF_INIT;
    size_t size = 0;
    if (log_file.is_json)
        put_json(&json, level, "log_file.c", __LINE__, text);
    else
        size = put_text(line, level, "log_file.c", __LINE__, text, strlen(text));
    bool is_told =
        (!atomic_load(&loss->is_cut) || write_whole(fd, "\n", 1, loss)) &&
        (fd != STDERR_FILENO || !service_wants_priorities() ||
         write_whole(fd, priority_of(level), PRIORITY_SIZE, loss)) &&
        write_whole(fd, json.size > 0 ? json.data : line, json.size > 0 ? json.size : size, loss);
    if (!is_told)
        atomic_fetch_add(&loss->line_count, count);
    return is_told;
}

static void write_to(int fd, int severity, struct loss *loss, const char *line, size_t size)
{
    bool is_whole = atomic_load(&loss->line_count) == 0 || tell_loss(fd, severity, loss);
    if (!is_whole || !write_whole(fd, line, size, loss))
        atomic_fetch_add(&loss->line_count, 1);
}

// Reports the dropped lines of that severity and all higher ones.
static void tell_dropped(int fd, int severity, struct loss *loss, const unsigned counts[])
{
    unsigned count = 0;
    for (int i = severity; i < SEVERITY_COUNT; i++)
        count += counts[i];
    if (count == 0)
        return;
    atomic_store(&loss->error, 0);
    atomic_fetch_add(&loss->line_count, count);
    (void)tell_loss(fd, severity, loss);
}

static int stderr_fd = STDERR_FILENO;

void env_log_redirect(int fd)
{
    stderr_fd = fd;
}

static void write_to_stderr(void *, unsigned severity, const char *line, size_t size)
{
    (void)severity;
    write_to(stderr_fd, 0, &log_file.lost_to_stderr, line, size);
}

static void on_stderr_dropped(void *, const unsigned counts[LINE_QUEUE_KINDS])
{
    tell_dropped(stderr_fd, 0, &log_file.lost_to_stderr, counts);
}

static void write_to_files(void *, unsigned severity, const char *line, size_t size)
{
    for (int i = 0; i <= (int)severity; i++)
        write_to(log_file.fds[i], i, &log_file.lost[i], line, size);
}

static void on_files_dropped(void *, const unsigned counts[LINE_QUEUE_KINDS])
{
    for (int i = 0; i < SEVERITY_COUNT; i++)
        tell_dropped(log_file.fds[i], i, &log_file.lost[i], counts);
}

// `line` begins with its priority.
static void write_line(int severity, const char *line, size_t size)
{
    size_t cut = service_wants_priorities() ? 0 : PRIORITY_SIZE;
    if (log_file.to_stderr != NULL)
        line_queue_add(log_file.to_stderr, (unsigned)severity, line + cut, size - cut);
    else if (!log_file.quiet)
        write_to_stderr(NULL, (unsigned)severity, line + cut, size - cut);
    line += PRIORITY_SIZE;
    size -= PRIORITY_SIZE;
    if (log_file.to_files != NULL)
        line_queue_add(log_file.to_files, (unsigned)severity, line, size);
    else if (log_file.has_files)
        write_to_files(NULL, (unsigned)severity, line, size);
}

// Counts the lines from that place in the current second, including this one. The table is shared:
// with this much thread-local memory, a JVM could not load libmesos.
static unsigned count_line(const char *file, int line)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct {
        const char *file; // a string literal
        int line;
        time_t second;
        unsigned count;
    } places[PLACES_COUNTED];
    struct timespec ts;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &ts);
    size_t i = ((uintptr_t)file + (unsigned)line) % PLACES_COUNTED;
    pthread_mutex_lock(&lock);
    if (places[i].file != file || places[i].line != line || places[i].second != ts.tv_sec) {
        places[i].file = file;
        places[i].line = line;
        places[i].second = ts.tv_sec;
        places[i].count = 0;
    }
    unsigned count = ++places[i].count;
    pthread_mutex_unlock(&lock);
    return count;
}

static void sink(void *, enum log_level level, const char *file, int line, const char *text,
                 size_t size)
{
    unsigned count = count_line(file, line);
    if (count > LINES_A_SECOND)
        return;
    if (count == LINES_A_SECOND) {
        text = "Too many lines like the last ones: the others of this second are left out";
        size = strlen(text);
    }
    if (log_file.is_json) {
        struct buf out AUTO_BUF = BUF_INIT;
        buf_puts(&out, priority_of(level));
        put_json(&out, level, path_last_part(file), line, text);
        write_line(severity_of(level), out.data, out.size);
        return;
    }
    char out[PRIORITY_SIZE + LOG_LINE_SIZE];
    memcpy(out, priority_of(level), PRIORITY_SIZE);
    size = put_text(out + PRIORITY_SIZE, level, file, line, text, size);
    write_line(severity_of(level), out, PRIORITY_SIZE + size);
}

static int open_path(const char *path)
{
    return open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
}

static bool is_log(const char *name, const char *program, int severity)
{
    char mark[16];
    snprintf(mark, sizeof(mark), ".log.%s.", severity_names[severity]);
    size_t size = strlen(program);
    return strncmp(name, program, size) == 0 && name[size] == '.' && strstr(name, mark) != NULL;
}

// Sorts by start time, which follows the severity in the name; all names have the same severity.
static int compare_starts(const void *a, const void *b)
{
    const char *one = *(char *const *)a, *other = *(char *const *)b;
    return strcmp(strstr(one, ".log."), strstr(other, ".log."));
}

// Several agents may share the directory. A log's name ends with the pid of its writer.
static bool is_in_use(const char *name)
{
    int pid = atoi(strrchr(name, '.') + 1);
    return pid > 0 && (kill(pid, 0) == 0 || errno == EPERM);
}

// Removes the oldest logs of earlier starts: a service that cannot start makes thousands a day.
static void remove_oldest(const char *program, const char *directory, int severity)
{
    AUTO_DIR DIR *dir = opendir(directory);
    char **names = NULL;
    size_t count = 0;
    DIRECTORY_FOREACH (dir, e) {
        if (is_log(e->d_name, program, severity)) {
            names = mem_realloc(names, (count + 1) * sizeof(names[0]));
            names[count++] = mem_strdup(e->d_name);
        }
    }
    if (count > 0)
        qsort(names, count, sizeof(names[0]), compare_starts);
    for (size_t i = 0; i < count; i++) {
        char *path AUTO_FREE = mem_printf("%s/%s", directory, names[i]);
        if (i + LOGS_KEPT < count && !is_in_use(names[i]))
            unlink(path);
        mem_free(names[i]);
    }
    mem_free(names);
}

static int open_file(int severity, struct error *err)
{
    const char *program = log_file.program, *directory = log_file.directory;
    char host[256] = "unknown";
    gethostname(host, sizeof(host) - 1);
    time_t now = time(NULL);
    struct tm tm;
    localtime_r(&now, &tm);
    char when[32];
    strftime(when, sizeof(when), "%Y%m%d-%H%M%S", &tm);
    char *name AUTO_FREE = mem_printf("%s.%s.%s.log.%s.%s.%d", program, host, log_file.user,
                                      severity_names[severity], when, (int)getpid());
    char *path AUTO_FREE = mem_printf("%s/%s", directory, name);
    char *link_path AUTO_FREE =
        mem_printf("%s/%s.%s", directory, program, severity_names[severity]);
    int fd = open_path(path);
    if (fd < 0)
        return error_errno(err, -errno, "cannot open the log file %s", path);
    unlink(link_path);
    if (symlink(name, link_path) < 0)
        log_warning("cannot link %s: %s", link_path, strerror(errno));
    log_file.fds[severity] = fd;
    log_file.paths[severity] = TAKE_PTR(path);
    remove_oldest(program, directory, severity);
    return 0;
}

int env_log_set_format(const char *format, struct error *err)
{
    bool is_json = format != NULL && strcmp(format, "json") == 0;
    if (format != NULL && !is_json && strcmp(format, "text") != 0)
        return error_set(err, -EINVAL, "'%s' is not a log format (text, json)", format);
    log_file.is_json = is_json;
    return 0;
}

static int reopen_file(int severity, struct error *err)
{
    int fd = open_path(log_file.paths[severity]);
    if (fd < 0) {
        return error_set(err, -errno,
                         "cannot open the log file %s again: %s; going on with the old one",
                         log_file.paths[severity], strerror(errno));
    }
    close(log_file.fds[severity]);
    log_file.fds[severity] = fd;
    return 0;
}

// Opens the files, or reopens them by name.
static void open_files(void *)
{
    for (int i = 0; i < SEVERITY_COUNT; i++) {
        struct error err = {0};
        int r = log_file.paths[i] != NULL                                   ? reopen_file(i, &err)
                : path_make_directories(log_file.directory, 0755, &err) < 0 ? -1
                                                                            : open_file(i, &err);
        if (r < 0 && log_file.was_opened)
            log_error("%s", err.text);
        else if (r < 0 && log_file.open_error.code == 0)
            log_file.open_error = err;
    }
    log_file.was_opened = true;
}

static void close_files(void)
{
    for (int i = 0; i < SEVERITY_COUNT; i++) {
        fd_close_at(&log_file.fds[i]);
        log_file.fds[i] = -1;
        mem_free(TAKE_PTR(log_file.paths[i]));
        log_file.lost[i] = (struct loss){0};
    }
    mem_free(TAKE_PTR(log_file.program));
    mem_free(TAKE_PTR(log_file.directory));
    mem_free(TAKE_PTR(log_file.user));
    log_file.has_files = false;
}

void env_log_reopen(void)
{
    if (log_file.to_files != NULL)
        line_queue_reopen(log_file.to_files);
    else if (log_file.has_files)
        open_files(NULL);
}

// 1: the directory does not answer, and its thread keeps waiting.
static int begin_files(const char *program, const char *directory, struct error *err)
{
    static const struct line_queue_ops ops = {
        .open = open_files, .write = write_to_files, .on_dropped = on_files_dropped};
    const struct passwd *user = getpwuid(geteuid());
    log_file.user = mem_strdup(user != NULL ? user->pw_name : "unknown");
    log_file.program = mem_strdup(program);
    log_file.directory = mem_strdup(directory);
    log_file.open_error = (struct error){0};
    log_file.was_opened = false;
    log_file.has_files = true;
    log_file.to_files = log_file.uses_threads ? line_queue_new(&ops, NULL, QUEUE_SIZE) : NULL;
    if (log_file.to_files == NULL)
        open_files(NULL);
    if (!line_queue_flush(log_file.to_files)) {
        log_file.was_opened = true;
        return 1;
    }
    const struct error *why = &log_file.open_error;
    return why->code < 0 ? error_set(err, why->code, "%s", why->text) : 0;
}

void env_log_use_threads(void)
{
    log_file.uses_threads = true;
}

int env_log_open(const char *program, const char *directory, bool quiet, const char *level,
                 struct error *err)
{
    enum log_level least = LOG_LEVEL_INFO;
    if (level != NULL) {
        int i = 0;
        while (i < SEVERITY_COUNT && !text_is_equal(level, severity_names[i]))
            i++;
        if (i == SEVERITY_COUNT)
            return error_set(err, -EINVAL, "'%s' is not a log level (INFO, WARNING, ERROR)", level);
        least = (enum log_level)(LOG_LEVEL_INFO + i);
    }
    env_log_close();
    log_file.quiet = quiet;
    int r = directory != NULL ? begin_files(program, directory, err) : 0;
    if (r < 0) {
        env_log_close();
        return r;
    }
    static const struct line_queue_ops ops = {.write = write_to_stderr,
                                              .on_dropped = on_stderr_dropped};
    if (log_file.uses_threads && !quiet)
        log_file.to_stderr = line_queue_new(&ops, NULL, QUEUE_SIZE);
    log_set_level(least);
    log_set_sink(sink, NULL);
    if (r > 0)
        log_warning("The log directory %s does not answer: its files begin when it does",
                    directory);
    return 0;
}

bool env_log_flush(void)
{
    (void)line_queue_flush(log_file.to_files);
    return line_queue_flush(log_file.to_stderr);
}

void env_log_close(void)
{
    if (log_file.uses_threads) {
        // The sink and the queues stay, because a worker thread may be adding a line.
        (void)env_log_flush();
        return;
    }
    log_set_sink(NULL, NULL);
    close_files();
}

static void print(void *, enum log_level, const char *file, int line, const char *text, size_t size)
{
    (void)file;
    (void)line;
    fprintf(stderr, "%.*s\n", (int)size, text);
}

void env_log_print_warnings(void)
{
    log_set_level(LOG_LEVEL_WARNING);
    log_set_sink(print, NULL);
}
