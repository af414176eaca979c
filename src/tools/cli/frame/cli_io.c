// SPDX-License-Identifier: Apache-2.0
//
// Connects a container's input and output to this program's, with two concurrent requests. The
// output request's response is a stream of records. Once it starts, the input request streams
// standard input as records. On a terminal, keys are sent unprocessed (raw mode), and so are window
// size changes. The terminal's mode is always restored.
//
// Output is queued while our reader is slow, so that signals and heartbeats are not held up.

#include <curl/curl.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/timer.h"
#include "cli/frame/cli.h"
#include "cli/frame/cli_lines.h"
#include "env/clock.h"
#include "remote/cli_curl.h"
#include "remote/cli_login_token.h"
#include "remote/cli_membership.h"
#include "remote/cli_progress.h"
#include "wire/content.h"
#include "wire/recordio.h"

enum {
    RECORD_SIZE_MAX = 4 * 1024 * 1024,
    QUEUE_MAX = 256 * 1024, // each direction pauses while this much is queued
    HEARTBEAT_MS = 15000,   // agents drop an input that is silent for a minute
    PATIENCE_MS = 3000,     // after the input broke, wait this long for the output to end
    ANSWER_MS = 60000,      // timeout for the output request's status line
    TURN_MS = 1000,
    END_PAUSE_MS = 500,
    KEY_CTRL_D = 0x04,
    KEY_CTRL_P = 0x10,
    KEY_CTRL_Q = 0x11,
};

// A header in the output queue. `size` bytes for `fd` follow it.
struct piece {
    int fd;
    size_t size;
};

struct io {
    struct cli *cli;
    const struct cli_io_options *options;
    CURLM *multi;
    CURL *output, *input; // input: NULL until it is wanted
    int input_fd;         // the input request's socket, or -1
    struct curl_slist *output_headers, *input_headers;
    char output_error[CURL_ERROR_SIZE], input_error[CURL_ERROR_SIZE];
    struct buf call; // the body of the output's request
    struct recordio_reader records;
    struct buf refusal;    // the output response's body, if it is an error
    struct buf to_write;   // output that is not written yet, as pieces
    struct piece piece;    // what is left of the first piece; its header is consumed
    struct buf to_send;    // input records that libcurl has not taken yet
    bool input_is_paused;  // libcurl waits for to_send
    bool input_has_ended;  // nothing will be added to to_send
    bool output_is_paused; // libcurl waits for to_write to become shorter
    bool output_has_ended;
    bool is_given_up; // stop now, and drop the queued output
    bool saw_ctrl_p;
    int64_t sent_at_ms; // when the last input record was queued
    int64_t began_at_ms;
    int64_t end_again_at_ms; // when to send ctrl-d again; 0 while standard input is open
    int64_t end_pause_ms;
    int64_t broken_at_ms; // when the input's connection broke, or 0
    bool is_json;
    struct cli_lines lines[2]; // with is_json: of standard output, and of standard error
    bool is_raw;
    struct termios before;
    sigset_t signals_before;
    int signals;
    enum cli_io_end end;
    int signal;
    struct error err;
};

static int fail(struct io *io, int code, const char *text)
{
    return error_set(&io->err, code, "%s", text);
}

// ---- output ----

static void end_by_signal(struct io *io, int number)
{
    io->end = CLI_IO_SIGNALLED;
    io->signal = number;
    io->is_given_up = true;
}

// Writes as much of the first piece as possible without blocking. Returns the size written.
static size_t write_some(struct io *io, const char *data)
{
    struct pollfd room = {.fd = io->piece.fd, .events = POLLOUT};
    // A writable pipe takes at least PIPE_BUF bytes without blocking.
    size_t size = io->piece.size < PIPE_BUF ? io->piece.size : PIPE_BUF;
    ssize_t written = poll(&room, 1, 0) > 0 ? write(io->piece.fd, data, size) : 0;
    if (written >= 0)
        return (size_t)written;
    if (errno == EPIPE)
        end_by_signal(io, SIGPIPE); // end as if SIGPIPE had killed us
    else if (errno != EINTR && errno != EAGAIN)
        error_set(&io->err, CLI_ERROR_FAILED, "The output cannot be written: %s", strerror(errno));
    return 0;
}

static void write_output(struct io *io)
{
    size_t at = 0;
    while (at < io->to_write.size) {
        if (io->piece.size == 0) {
            memcpy(&io->piece, io->to_write.data + at, sizeof(io->piece));
            at += sizeof(io->piece);
        }
        size_t size = write_some(io, io->to_write.data + at);
        if (size == 0)
            break;
        at += size;
        io->piece.size -= size;
    }
    buf_consume(&io->to_write, at);
    if (io->output_is_paused && io->to_write.size < QUEUE_MAX) {
        io->output_is_paused = false;
        curl_easy_pause(io->output, CURLPAUSE_CONT);
    }
}

static void queue_output(struct io *io, int fd, const void *data, size_t size)
{
    struct piece header = {fd, size};
    if (size == 0)
        return;
    buf_append(&io->to_write, &header, sizeof(header));
    buf_append(&io->to_write, data, size);
}

static int on_record(void *ctx, const void *record, size_t size)
{
    struct io *io = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    struct error err;
    int r =
        wire_decode(&mesos__v1__agent__process_io__descriptor, arena, record, size, &message, &err);
    if (r < 0)
        return fail(io, CLI_ERROR_FAILED, err.text);
    const Mesos__V1__Agent__ProcessIO *piece = (const Mesos__V1__Agent__ProcessIO *)message;
    if (piece->data != NULL && piece->data->data.len > 0) {
        bool is_error = piece->data->type == MESOS__V1__AGENT__PROCESS_IO__DATA__TYPE__STDERR;
        const ProtobufCBinaryData *data = &piece->data->data;
        AUTO_BUF struct buf json = BUF_INIT;
        if (io->is_json)
            cli_lines_put(&io->lines[is_error], (const char *)data->data, data->len, &json);
        else
            queue_output(io, is_error ? STDERR_FILENO : STDOUT_FILENO, data->data, data->len);
        queue_output(io, STDOUT_FILENO, json.data, json.size);
    }
    return 0;
}

static size_t take_output(char *data, size_t size, size_t count, void *ctx)
{
    struct io *io = ctx;
    size *= count;
    if (io->to_write.size >= QUEUE_MAX) {
        io->output_is_paused = true;
        return CURL_WRITEFUNC_PAUSE;
    }
    if (cli_curl_status(io->output) != 200) {
        buf_append(&io->refusal, data, io->refusal.size < 4096 ? size : 0);
        return size;
    }
    int r = recordio_feed(&io->records, data, size, on_record, io, &io->err);
    return r < 0 ? 0 : size;
}

// ---- input ----

static void resume_input(struct io *io)
{
    if (io->input_is_paused && (io->to_send.size > 0 || io->input_has_ended)) {
        io->input_is_paused = false;
        curl_easy_pause(io->input, CURLPAUSE_CONT);
    }
}

static size_t give_input(char *data, size_t size, size_t count, void *ctx)
{
    struct io *io = ctx;
    size_t room = size * count;
    if (io->to_send.size == 0) {
        io->input_is_paused = !io->input_has_ended;
        return io->input_has_ended ? 0 : CURL_READFUNC_PAUSE;
    }
    size_t now = io->to_send.size < room ? io->to_send.size : room;
    memcpy(data, io->to_send.data, now);
    buf_consume(&io->to_send, now);
    return now;
}

static void send_input(struct io *io, Mesos__V1__Agent__Call__AttachContainerInput *body)
{
    const void *packed;
    size_t size = wire_pack(
        &AGENT_CALL(ATTACH_CONTAINER_INPUT, .attach_container_input = body)->base, &packed);
    recordio_put(&io->to_send, packed, size);
    io->sent_at_ms = env_read_ms();
    resume_input(io);
}

static void send_process_io(struct io *io, Mesos__V1__Agent__ProcessIO *piece)
{
    Mesos__V1__Agent__Call__AttachContainerInput body =
        MESOS__V1__AGENT__CALL__ATTACH_CONTAINER_INPUT__INIT;
    body.has_type = true;
    body.type = MESOS__V1__AGENT__CALL__ATTACH_CONTAINER_INPUT__TYPE__PROCESS_IO;
    body.process_io = piece;
    send_input(io, &body);
}

// A size of 0 means end of input.
static void send_data(struct io *io, const void *data, size_t size)
{
    Mesos__V1__Agent__ProcessIO__Data body = MESOS__V1__AGENT__PROCESS_IO__DATA__INIT;
    Mesos__V1__Agent__ProcessIO piece = MESOS__V1__AGENT__PROCESS_IO__INIT;
    body.has_type = body.has_data = true;
    body.type = MESOS__V1__AGENT__PROCESS_IO__DATA__TYPE__STDIN;
    body.data.data = (uint8_t *)(uintptr_t)data;
    body.data.len = size;
    piece.has_type = true;
    piece.type = MESOS__V1__AGENT__PROCESS_IO__TYPE__DATA;
    piece.data = &body;
    send_process_io(io, &piece);
}

static void send_control(struct io *io, Mesos__V1__Agent__ProcessIO__Control *control)
{
    Mesos__V1__Agent__ProcessIO piece = MESOS__V1__AGENT__PROCESS_IO__INIT;
    piece.has_type = true;
    piece.type = MESOS__V1__AGENT__PROCESS_IO__TYPE__CONTROL;
    piece.control = control;
    send_process_io(io, &piece);
}

static void send_window_size(struct io *io)
{
    Mesos__V1__TTYInfo__WindowSize size = MESOS__V1__TTYINFO__WINDOW_SIZE__INIT;
    Mesos__V1__TTYInfo tty = MESOS__V1__TTYINFO__INIT;
    Mesos__V1__Agent__ProcessIO__Control control = MESOS__V1__AGENT__PROCESS_IO__CONTROL__INIT;
    if (!cli_io_window_size(&size.rows, &size.columns))
        return;
    tty.window_size = &size;
    control.has_type = true;
    control.type = MESOS__V1__AGENT__PROCESS_IO__CONTROL__TYPE__TTY_INFO;
    control.tty_info = &tty;
    send_control(io, &control);
}

static void send_heartbeat(struct io *io)
{
    Mesos__V1__DurationInfo interval = MESOS__V1__DURATION_INFO__INIT;
    Mesos__V1__Agent__ProcessIO__Control__Heartbeat heartbeat =
        MESOS__V1__AGENT__PROCESS_IO__CONTROL__HEARTBEAT__INIT;
    Mesos__V1__Agent__ProcessIO__Control control = MESOS__V1__AGENT__PROCESS_IO__CONTROL__INIT;
    interval.nanoseconds = HEARTBEAT_MS * NS_PER_MS;
    heartbeat.interval = &interval;
    control.has_type = true;
    control.type = MESOS__V1__AGENT__PROCESS_IO__CONTROL__TYPE__HEARTBEAT;
    control.heartbeat = &heartbeat;
    send_control(io, &control);
}

// On a terminal, only ctrl-d ends the input. After a partial line it takes two. Shells with line
// editing notice it only at their prompt, so it is repeated at growing intervals. The request stays
// open for window size changes.
static void end_terminal(struct io *io)
{
    static const char keys[] = {KEY_CTRL_D, KEY_CTRL_D};
    send_data(io, keys, sizeof(keys));
    io->end_pause_ms = io->end_pause_ms > 0 ? 2 * io->end_pause_ms : END_PAUSE_MS;
    io->end_again_at_ms = env_read_ms() + io->end_pause_ms;
}

static void end_input(struct io *io)
{
    if (io->options->is_terminal) {
        end_terminal(io);
        return;
    }
    send_data(io, "", 0);
    io->input_has_ended = true;
    resume_input(io);
}

// Returns true for ctrl-p ctrl-q. A ctrl-p is held back, and is sent with any other next key.
static bool detaches(struct io *io, char key, struct buf *keys)
{
    if (io->saw_ctrl_p) {
        io->saw_ctrl_p = false;
        if (key == KEY_CTRL_Q)
            return true;
        buf_putc(keys, KEY_CTRL_P);
    }
    if (key == KEY_CTRL_P)
        io->saw_ctrl_p = true;
    else
        buf_putc(keys, key);
    return false;
}

static void read_input(struct io *io)
{
    char data[16 * 1024];
    ssize_t size = read(STDIN_FILENO, data, sizeof(data));
    if (size < 0 && (errno == EINTR || errno == EAGAIN))
        return;
    if (size <= 0 && io->is_raw) { // in raw mode, end of file means the terminal hung up
        end_by_signal(io, SIGHUP);
        return;
    }
    if (size <= 0) {
        end_input(io);
        return;
    }
    if (!io->is_raw || !io->options->may_detach) {
        send_data(io, data, (size_t)size);
        return;
    }
    AUTO_BUF struct buf keys = BUF_INIT;
    for (ssize_t i = 0; i < size; i++) {
        if (detaches(io, data[i], &keys)) {
            io->end = CLI_IO_DETACHED;
            io->is_given_up = true;
            break;
        }
    }
    if (keys.size > 0)
        send_data(io, keys.data, keys.size);
}

// ---- the requests ----

static CURL *make_request(struct io *io, char *error_text)
{
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL);
    cli_curl_set_url(curl, io->options->agent, "/api/v1");
    cli_curl_set_user(curl, io->cli->config.agent_principal, io->cli->config.agent_secret);
    curl_easy_setopt(curl, CURLOPT_POST, 1L);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error_text);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)io->cli->config.agent_timeout_s);
    return curl;
}

static void begin_output(struct io *io)
{
    wire_encode(&io->options->call->base, &io->call);
    io->output = make_request(io, io->output_error);
    struct curl_slist *headers = curl_slist_append(NULL, "Expect:");
    headers = cli_curl_header(headers, "Content-Type", CONTENT_PROTOBUF_NAME);
    headers = cli_curl_header(headers, "Accept", CONTENT_RECORDIO_NAME);
    io->output_headers = cli_curl_header(headers, "Message-Accept", CONTENT_PROTOBUF_NAME);
    curl_easy_setopt(io->output, CURLOPT_HTTPHEADER, io->output_headers);
    curl_easy_setopt(io->output, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)io->call.size);
    curl_easy_setopt(io->output, CURLOPT_POSTFIELDS, io->call.data);
    curl_easy_setopt(io->output, CURLOPT_WRITEFUNCTION, take_output);
    curl_easy_setopt(io->output, CURLOPT_WRITEDATA, io);
    curl_multi_add_handle(io->multi, io->output);
}

static int note_input_fd(void *ctx, curl_socket_t fd, curlsocktype purpose)
{
    struct io *io = ctx;
    (void)purpose;
    io->input_fd = fd;
    return CURL_SOCKOPT_OK;
}

static int close_input_fd(void *ctx, curl_socket_t fd)
{
    struct io *io = ctx;
    if (io->input_fd == fd)
        io->input_fd = -1;
    return close(fd);
}

static size_t drop_answer(char *data, size_t size, size_t count, void *)
{
    (void)data;
    return size * count;
}

static void begin_input(struct io *io)
{
    io->input = make_request(io, io->input_error);
    struct curl_slist *headers = curl_slist_append(NULL, "Expect:");
    headers = cli_curl_header(headers, "Transfer-Encoding", "chunked");
    headers = cli_curl_header(headers, "Content-Type", CONTENT_RECORDIO_NAME);
    headers = cli_curl_header(headers, "Accept", CONTENT_PROTOBUF_NAME);
    io->input_headers = cli_curl_header(headers, "Message-Content-Type", CONTENT_PROTOBUF_NAME);
    curl_easy_setopt(io->input, CURLOPT_HTTPHEADER, io->input_headers);
    curl_easy_setopt(io->input, CURLOPT_READFUNCTION, give_input);
    curl_easy_setopt(io->input, CURLOPT_READDATA, io);
    curl_easy_setopt(io->input, CURLOPT_WRITEFUNCTION, drop_answer);
    curl_easy_setopt(io->input, CURLOPT_SOCKOPTFUNCTION, note_input_fd);
    curl_easy_setopt(io->input, CURLOPT_SOCKOPTDATA, io);
    curl_easy_setopt(io->input, CURLOPT_CLOSESOCKETFUNCTION, close_input_fd);
    curl_easy_setopt(io->input, CURLOPT_CLOSESOCKETDATA, io);
    // The input needs its own connection, because the output's is busy.
    curl_easy_setopt(io->input, CURLOPT_FRESH_CONNECT, 1L);
    Mesos__V1__Agent__Call__AttachContainerInput first =
        MESOS__V1__AGENT__CALL__ATTACH_CONTAINER_INPUT__INIT;
    first.has_type = true;
    first.type = MESOS__V1__AGENT__CALL__ATTACH_CONTAINER_INPUT__TYPE__CONTAINER_ID;
    first.container_id = (Mesos__V1__ContainerID *)(uintptr_t)io->options->container_id;
    send_input(io, &first);
    if (io->options->is_terminal)
        send_window_size(io);
    if (!io->options->takes_input)
        end_input(io);
    curl_multi_add_handle(io->multi, io->input);
}

static void finish_output(struct io *io, CURLcode code)
{
    io->output_has_ended = true;
    for (size_t i = 0; i < ARRAY_COUNT(io->lines); i++) {
        AUTO_BUF struct buf json = BUF_INIT;
        cli_lines_end(&io->lines[i], &json);
        queue_output(io, STDOUT_FILENO, json.data, json.size);
    }
    int status = cli_curl_status(io->output);
    if (io->err.code != 0)
        return;
    if (status != 0 && status != 200) {
        struct cli_answer answer = {.status = status,
                                    .body = io->refusal.size > 0 ? io->refusal.data : "",
                                    .size = io->refusal.size};
        cli_agent_check(io->cli, &answer, &io->err);
    } else if (code != CURLE_OK && !cli_membership_explain_cut(&io->err)) {
        cli_curl_error(code, io->output_error, io->options->agent, &io->err);
        cli_wrap(&io->err, CLI_ERROR_UNREACHABLE, "Cannot reach the agent");
    }
}

// Handles an input request that ends before the output. It was refused, the container ended or
// stopped reading, or the connection broke. In the last case the command would wait for more input
// forever.
static void finish_input(struct io *io)
{
    int status = cli_curl_status(io->input);
    io->input_has_ended = true;
    io->input_is_paused = false;
    if (status == 409)
        fail(io, CLI_ERROR_FAILED, "Somebody else's input is attached to the container");
    else if (status == 401 || status == 403)
        fail(io, CLI_ERROR_DENIED, "The agent takes no input for the container from this user");
    else if (status == 0)
        io->broken_at_ms = env_read_ms();
}

// libcurl doesn't report an error status or a closed connection while the upload is paused, so
// check for them here. `was_closed` is sampled before libcurl reads, so that a response just before
// the close is not missed.
static void look_for_refusal(struct io *io, bool was_closed)
{
    if (io->input == NULL || io->input_has_ended)
        return;
    int status = cli_curl_status(io->input);
    if (status >= 400 || (status == 0 && was_closed))
        finish_input(io);
}

static void look_at_requests(struct io *io, bool input_was_closed)
{
    CURLMsg *message;
    int left;
    while ((message = curl_multi_info_read(io->multi, &left)) != NULL) {
        if (message->msg != CURLMSG_DONE)
            continue;
        if (message->easy_handle == io->output)
            finish_output(io, message->data.result);
        else
            finish_input(io);
    }
    look_for_refusal(io, input_was_closed);
    bool wants_input =
        io->options->takes_input || io->options->ends_input || io->options->is_terminal;
    if (cli_curl_status(io->output) == 200 && io->input == NULL && wants_input &&
        !io->output_has_ended)
        begin_input(io);
}

// ---- the terminal and signals ----

bool cli_io_window_size(uint32_t *ret_rows, uint32_t *ret_columns)
{
    struct winsize size;
    if (ioctl(STDIN_FILENO, TIOCGWINSZ, &size) < 0 || size.ws_row == 0 || size.ws_col == 0)
        return false;
    *ret_rows = size.ws_row;
    *ret_columns = size.ws_col;
    return true;
}

static void enter(struct io *io)
{
    sigset_t signals;
    sigemptyset(&signals);
    const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGWINCH, SIGPIPE};
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        sigaddset(&signals, numbers[i]);
    sigprocmask(SIG_BLOCK, &signals, &io->signals_before);
    io->signals = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
    CHECK(io->signals >= 0);
    if (io->options->is_terminal && io->options->takes_input && isatty(STDIN_FILENO) &&
        tcgetattr(STDIN_FILENO, &io->before) == 0) {
        struct termios raw = io->before;
        cfmakeraw(&raw);
        io->is_raw = tcsetattr(STDIN_FILENO, TCSANOW, &raw) == 0;
    }
}

static void leave(struct io *io)
{
    if (io->is_raw)
        tcsetattr(STDIN_FILENO, TCSADRAIN, &io->before);
    close(io->signals);
    // Discard pending SIGPIPEs. They would kill us before the container is removed.
    sigset_t pipe;
    sigemptyset(&pipe);
    sigaddset(&pipe, SIGPIPE);
    while (sigtimedwait(&pipe, NULL, &(struct timespec){0}) == SIGPIPE) {
    }
    sigprocmask(SIG_SETMASK, &io->signals_before, NULL);
}

static void take_signals(struct io *io)
{
    struct signalfd_siginfo info;
    while (read(io->signals, &info, sizeof(info)) == sizeof(info)) {
        if (info.ssi_signo == SIGWINCH) {
            if (io->options->is_terminal && io->input != NULL && !io->input_has_ended)
                send_window_size(io);
        } else if (info.ssi_signo != SIGPIPE) {
            end_by_signal(io, (int)info.ssi_signo);
        }
    }
}

// ---- the run ----

// Checks the timeouts: no response from the agent, or a broken input connection.
static void look_at_clock(struct io *io)
{
    int64_t now = env_read_ms();
    if (io->output_has_ended || io->err.code != 0)
        return;
    if (cli_curl_status(io->output) == 0 && now - io->began_at_ms >= ANSWER_MS)
        fail(io, CLI_ERROR_UNREACHABLE, "The agent does not answer");
    else if (io->broken_at_ms != 0 && now - io->broken_at_ms >= PATIENCE_MS)
        fail(io, CLI_ERROR_FAILED, "The connection for the container's input broke");
}

static bool is_over(const struct io *io)
{
    return io->is_given_up || io->err.code != 0 || (io->output_has_ended && io->to_write.size == 0);
}

// Does pending work before polling, because libcurl doesn't wake for data that it has buffered.
static void turn(struct io *io)
{
    int running;
    struct pollfd end = {.fd = io->input_fd, .events = POLLRDHUP};
    bool input_was_closed = io->input_fd >= 0 && poll(&end, 1, 0) > 0;
    curl_multi_perform(io->multi, &running);
    look_at_requests(io, input_was_closed);
    write_output(io);
    if (is_over(io))
        return;
    bool reads = io->options->takes_input && io->input != NULL && !io->input_has_ended &&
                 io->end_again_at_ms == 0 && !io->output_has_ended && io->to_send.size < QUEUE_MAX;
    struct curl_waitfd wait[3] = {{.fd = io->signals, .events = CURL_WAIT_POLLIN}};
    unsigned count = 1;
    if (io->to_write.size > 0)
        wait[count++] = (struct curl_waitfd){.fd = io->piece.fd, .events = CURL_WAIT_POLLOUT};
    if (reads)
        wait[count++] = (struct curl_waitfd){.fd = STDIN_FILENO, .events = CURL_WAIT_POLLIN};
    curl_multi_poll(io->multi, wait, count, TURN_MS, NULL);
    if (io->input != NULL && !io->input_has_ended && env_read_ms() - io->sent_at_ms >= HEARTBEAT_MS)
        send_heartbeat(io);
    if (io->end_again_at_ms != 0 && !io->input_has_ended && env_read_ms() >= io->end_again_at_ms)
        end_terminal(io);
    take_signals(io);
    if (reads && wait[count - 1].revents != 0 && !io->is_given_up)
        read_input(io);
    look_at_clock(io);
}

static void free_request(struct io *io, CURL *curl, struct curl_slist *headers)
{
    if (curl != NULL) {
        curl_multi_remove_handle(io->multi, curl);
        curl_easy_cleanup(curl);
    }
    curl_slist_free_all(headers);
}

int cli_io_run(struct cli *cli, const struct cli_io_options *options, enum cli_io_end *ret_end,
               int *ret_signal, struct error *err)
{
    struct io io = {.cli = cli, .options = options, .input_fd = -1, .end = CLI_IO_ENDED};
    io.is_json = cli->output == CLI_JSON;
    io.lines[0] = options->lines != NULL ? *options->lines : (struct cli_lines){.file = "stdout"};
    io.lines[1].file = "stderr";
    cli_progress_end();
    cli_flush();
    io.multi = curl_multi_init();
    CHECK(io.multi != NULL);
    recordio_reader_init(&io.records, RECORD_SIZE_MAX);
    enter(&io);
    io.began_at_ms = env_read_ms();
    begin_output(&io);
    while (!is_over(&io))
        turn(&io);
    leave(&io);
    free_request(&io, io.input, io.input_headers);
    free_request(&io, io.output, io.output_headers);
    curl_multi_cleanup(io.multi);
    recordio_reader_free(&io.records);
    buf_free(&io.lines[0].held);
    buf_free(&io.lines[1].held);
    buf_free(&io.call);
    buf_free(&io.refusal);
    buf_free(&io.to_write);
    buf_free(&io.to_send);
    if (io.err.code != 0)
        return error_set(err, io.err.code, "%s", io.err.text);
    *ret_end = io.end;
    *ret_signal = io.signal;
    return 0;
}
