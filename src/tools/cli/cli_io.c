// SPDX-License-Identifier: Apache-2.0
//
// A container's input and output at this program's own: two requests at once. The output's answer
// is a stream of records; once it has begun, the input's request is one, which ends with standard
// input. On a terminal, keys go through as they are (raw mode), and a new size of the window is
// told to the container. The terminal is put back whatever happens.
//
// What comes out waits in a queue until somebody reads it here, so that signals and heartbeats need
// not wait, too.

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
#include "base/fd.h"
#include "base/mem.h"
#include "base/timer.h"
#include "cli/cli.h"
#include "cli/cli_curl.h"
#include "wire/content.h"
#include "wire/recordio.h"

enum {
    RECORD_SIZE_MAX = 4 * 1024 * 1024,
    QUEUE_MAX = 256 * 1024, // with more than this unsent, standard input waits; likewise the output
    HEARTBEAT_MS = 15000,   // agents drop an input that is silent for a minute
    PATIENCE_MS = 3000,     // with a container that may have ended, once its input broke
    ANSWER_MS = 60000,      // until the agent says whether there is an output
    TURN_MS = 1000,
    END_PAUSE_MS = 500,
    KEY_CTRL_D = 0x04,
    KEY_CTRL_P = 0x10,
    KEY_CTRL_Q = 0x11,
};

// Stands before its bytes in the queue.
struct piece {
    int fd;
    size_t size;
};

struct io {
    struct cli *cli;
    const struct cli_io_options *options;
    CURLM *multi;
    CURL *output, *input; // input: NULL until it is wanted
    int input_fd;         // its connection, or -1
    struct curl_slist *output_headers, *input_headers;
    char output_error[CURL_ERROR_SIZE], input_error[CURL_ERROR_SIZE];
    struct buf call; // the body of the output's request
    struct recordio_reader records;
    struct buf refusal;    // the body of an output's answer that is no stream
    struct buf to_write;   // pieces of output that nobody has read here yet
    struct piece piece;    // the first of them, without what was written; its header is gone
    struct buf to_send;    // input that was framed and not taken yet
    bool input_is_paused;  // libcurl waits for to_send
    bool input_has_ended;  // nothing will be added to to_send
    bool output_is_paused; // libcurl waits for to_write to become shorter
    bool output_has_ended;
    bool is_given_up; // what is still to be written does not matter any more
    bool saw_ctrl_p;
    int64_t sent_at_ms; // the last record of input
    int64_t began_at_ms;
    int64_t end_again_at_ms; // to tell the container's terminal of its end; 0: it has not ended
    int64_t end_pause_ms;
    int64_t broken_at_ms; // the input's connection; 0: it did not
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

// ---- what comes out ----

static void end_by_signal(struct io *io, int number)
{
    io->end = CLI_IO_SIGNALLED;
    io->signal = number;
    io->is_given_up = true;
}

// So much of the first piece as can be written without a wait. Returns that size; 0: no more now.
static size_t write_some(struct io *io, const char *data)
{
    struct pollfd room = {.fd = io->piece.fd, .events = POLLOUT};
    // A pipe that has room has it for so many bytes.
    size_t size = io->piece.size < PIPE_BUF ? io->piece.size : PIPE_BUF;
    ssize_t written = poll(&room, 1, 0) > 0 ? write(io->piece.fd, data, size) : 0;
    if (written >= 0)
        return (size_t)written;
    if (errno == EPIPE)
        end_by_signal(io, SIGPIPE); // as programs that know nothing of it end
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
        struct piece header = {is_error ? STDERR_FILENO : STDOUT_FILENO, piece->data->data.len};
        buf_append(&io->to_write, &header, sizeof(header));
        buf_append(&io->to_write, piece->data->data.data, header.size);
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

// ---- what goes in ----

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

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void send_input(struct io *io, Mesos__V1__Agent__Call__AttachContainerInput *body)
{
    const void *packed;
    size_t size = wire_pack(
        &AGENT_CALL(ATTACH_CONTAINER_INPUT, .attach_container_input = body)->base, &packed);
    recordio_put(&io->to_send, packed, size);
    io->sent_at_ms = now_ms();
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

// No bytes: the input's end.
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

// A terminal has no other end of its input than this key. It takes a second one where a line has
// begun; and shells that edit lines hear only of what is pressed while they wait for one. So it is
// pressed again, ever more seldom. The request stays: new sizes of the window may come.
static void end_terminal(struct io *io)
{
    static const char keys[] = {KEY_CTRL_D, KEY_CTRL_D};
    send_data(io, keys, sizeof(keys));
    io->end_pause_ms = io->end_pause_ms > 0 ? 2 * io->end_pause_ms : END_PAUSE_MS;
    io->end_again_at_ms = now_ms() + io->end_pause_ms;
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

// ctrl-p ctrl-q detaches; ctrl-p alone waits for the next key and goes before it.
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
    if (size <= 0 && io->is_raw) { // no key does that: the terminal has hung up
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

static size_t drop_answer(char *data, size_t size, size_t count, void *ctx)
{
    (void)data;
    (void)ctx;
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
    // A connection of its own: the other one is busy as long as there is output.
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
    int status = cli_curl_status(io->output);
    if (io->err.code != 0)
        return;
    if (status != 0 && status != 200) {
        struct cli_answer answer = {.status = status,
                                    .body = io->refusal.size > 0 ? io->refusal.data : "",
                                    .size = io->refusal.size};
        cli_http_check(&answer, "The agent", &io->err);
    } else if (code != CURLE_OK) {
        cli_curl_error(code, io->output_error, io->options->agent, &io->err);
        cli_wrap(&io->err, CLI_ERROR_UNREACHABLE, "Cannot reach the agent");
    }
}

// An input that ends before the output does was refused, the container has ended or reads no more,
// or the connection broke. Then the command would wait for the rest for ever.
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
        io->broken_at_ms = now_ms();
}

// A refusal, or the connection's end, may come while libcurl waits for more to send: then it does
// not say so. `was_closed`: before libcurl read what there was, so that no answer is overlooked.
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
    // One that waits would end this program before the container is cleared away.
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

// What does not come, though nobody says so.
static void look_at_clock(struct io *io)
{
    int64_t now = now_ms();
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

// What is ready is done first: libcurl does not wake for what it knows already.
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
    if (io->input != NULL && !io->input_has_ended && now_ms() - io->sent_at_ms >= HEARTBEAT_MS)
        send_heartbeat(io);
    if (io->end_again_at_ms != 0 && !io->input_has_ended && now_ms() >= io->end_again_at_ms)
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
    cli_flush();
    io.multi = curl_multi_init();
    CHECK(io.multi != NULL);
    recordio_reader_init(&io.records, RECORD_SIZE_MAX);
    enter(&io);
    io.began_at_ms = now_ms();
    begin_output(&io);
    while (!is_over(&io))
        turn(&io);
    leave(&io);
    free_request(&io, io.input, io.input_headers);
    free_request(&io, io.output, io.output_headers);
    curl_multi_cleanup(io.multi);
    recordio_reader_free(&io.records);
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
