// SPDX-License-Identifier: Apache-2.0

#include "mpirun/serve.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "net/http.h"
#include "net/http_own_key.h"

#define SERVE_MAGIC UINT32_C(0x4d505356)
#define TEXT_TYPE "text/plain; charset=utf-8"

// A fetcher gives up on a download that stalls for a minute. So a waiting agent gets a shell
// comment every 15 seconds.
#define NEWS_NS (15 * NS_PER_S)
#define NEWS "# The ranks begin when all agents are there, and have their files.\n"

enum { KEY_SIZE = 16, URI_IP_SIZE = 64 };

struct waiting {
    struct http_stream *script;  // the agent's open request for its script, or NULL
    struct http_request *launch; // the launcher's open request, or NULL
    bool has_come;               // the agent has made some request
};

struct serve {
    uint32_t magic;
    struct env *env;
    struct serve_callbacks callbacks;
    void *ctx;
    struct http_server *agents;
    struct http_server *launchers;
    char base[URI_IP_SIZE + 8 + 2 * KEY_SIZE + 16]; // "http://127.0.0.1:4711/KEY"
    char key[2 * KEY_SIZE + 1];
    struct buf fragment; // "#PIN" with TLS
    const struct mpirun_files *files;
    size_t place_count;
    struct waiting *places;
    struct timer news_timer;
};

// ---- agents ----

static void on_script_closed(void *ctx, struct http_stream *stream)
{
    struct serve *s = CHECK_CAST(serve, SERVE_MAGIC, ctx);
    for (size_t i = 0; i < s->place_count; i++) {
        if (s->places[i].script == stream) {
            s->places[i].script = NULL;
            s->callbacks.on_place_gone(s->ctx, i);
        }
    }
}

static void run_news(struct timer *timer, struct instant)
{
    struct serve *s = CONTAINER_OF(timer, struct serve, news_timer);
    for (size_t i = 0; i < s->place_count; i++)
        if (s->places[i].script != NULL)
            http_stream_send(s->places[i].script, NEWS, strlen(NEWS));
    env_timer_set(s->env, &s->news_timer, NEWS_NS);
}

static void answer_script(struct serve *s, struct http_request *r, size_t place)
{
    if (s->places[place].script != NULL) { // a duplicate request
        http_respond_text(r, 409, "Somebody waits for it already");
        return;
    }
    s->places[place].script = http_respond_stream(r, TEXT_TYPE, NULL, 0, on_script_closed, s);
    s->callbacks.on_place(s->ctx, place);
}

static void answer_file(struct http_request *r, const struct mpirun_file *file)
{
    AUTO_CLOSE int fd = open(file->path, O_RDONLY | O_CLOEXEC);
    struct stat info; // it may have grown while the job waited for room
    if (fd < 0 || fstat(fd, &info) < 0)
        http_respond_text(r, 404, "'%s' is not there any more: %s", file->path, strerror(errno));
    else
        http_respond_file(r, 200, "application/octet-stream", TAKE_FD(fd), 0,
                          (uint64_t)info.st_size, NULL, 0);
}

// /KEY/PLACE/order, /KEY/PLACE/file/0/name
static void handle_agent(void *ctx, struct http_request *r)
{
    struct serve *s = CHECK_CAST(serve, SERVE_MAGIC, ctx);
    const char *path = http_path(r) + 1;
    size_t key_size = strlen(s->key);
    unsigned place = 0, file = 0;
    int end = 0;
    if (strcmp(http_method(r), "GET") != 0 || strncmp(path, s->key, key_size) != 0 ||
        sscanf(path + key_size, "/%u/%n", &place, &end) != 1 || end == 0 ||
        place >= s->place_count) {
        http_respond_status(r, 404);
        return;
    }
    path += key_size + (size_t)end;
    s->places[place].has_come = true;
    if (strcmp(path, "order") == 0)
        answer_script(s, r, place);
    else if (sscanf(path, "file/%u/", &file) == 1 && file < s->files->count)
        answer_file(r, &s->files->items[file]);
    else
        http_respond_status(r, 404);
}

static const char *fragment_of(const struct serve *s)
{
    return s->fragment.size > 0 ? s->fragment.data : "";
}

void serve_put_script_uri(const struct serve *s, size_t place, struct buf *out)
{
    buf_printf(out, "%s/%zu/order%s", s->base, place, fragment_of(s));
}

void serve_put_file_uri(const struct serve *s, size_t place, size_t file, struct buf *out)
{
    buf_printf(out, "%s/%zu/file/%zu/content%s", s->base, place, file, fragment_of(s));
}

bool serve_has_come(const struct serve *s, size_t place)
{
    CHECK(place < s->place_count);
    return s->places[place].has_come;
}

void serve_give_script(struct serve *s, size_t place, const char *script)
{
    CHECK(place < s->place_count);
    struct http_stream *stream = TAKE_PTR(s->places[place].script);
    if (stream == NULL)
        return;
    http_stream_send(stream, script, strlen(script));
    http_stream_close(stream);
}

// ---- launchers ----

static void on_launch_abort(void *ctx, struct http_request *r)
{
    struct serve *s = CHECK_CAST(serve, SERVE_MAGIC, ctx);
    for (size_t i = 0; i < s->place_count; i++)
        if (s->places[i].launch == r)
            s->places[i].launch = NULL;
}

static void handle_launcher(void *ctx, struct http_request *r)
{
    struct serve *s = CHECK_CAST(serve, SERVE_MAGIC, ctx);
    size_t size = 0;
    const char *body = http_body(r, &size);
    char *label = arena_alloc(http_arena(r), size + 1);
    memcpy(label, body, size);
    label[size] = '\0';
    char *command = strchr(label, '\n');
    if (command == NULL) {
        http_respond_status(r, 400);
        return;
    }
    *command++ = '\0';
    const char *why = "";
    int place = s->callbacks.on_launch(s->ctx, label, command, &why);
    if (place < 0) {
        http_respond_text(r, 409, "%s", why);
        return;
    }
    s->places[place].launch = r;
    http_on_abort(r, on_launch_abort, s);
}

void serve_end_launch(struct serve *s, size_t place, int status)
{
    CHECK(place < s->place_count);
    struct http_request *r = TAKE_PTR(s->places[place].launch);
    char text[16];
    snprintf(text, sizeof(text), "%d", status);
    if (r != NULL)
        http_respond(r, 200, TEXT_TYPE, text, strlen(text), NULL, 0);
}

// ---- the two sockets ----

static int listen_for_launchers(struct serve *s, const char *path, struct error *err)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(address.sun_path))
        return error_set(err, -ENAMETOOLONG, "The path of the socket is too long: %s", path);
    memcpy(address.sun_path, path, strlen(path));
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
        return error_errno(err, -errno, "Cannot listen on %s", path);
    return http_server_listen_local(s->launchers, TAKE_FD(fd), err);
}

struct listening {
    struct http_server *server;
    const char *ip;
};

static int listen_for_agents(void *ctx, uint16_t port, struct error *err)
{
    const struct listening *l = ctx;
    return http_server_listen(l->server, l->ip, port, err);
}

uint16_t serve_port(const struct serve *s)
{
    return http_server_port(s->agents);
}

int serve_new(struct env *env, const struct serve_options *options,
              const struct serve_callbacks *callbacks, void *ctx, struct serve **ret_serve,
              struct error *err)
{
    // Our TLS settings are for the master. Fetchers know nothing of them.
    static const struct http_options http = {.is_plain = true};
    struct serve *s = mem_zalloc(sizeof(*s));
    s->magic = SERVE_MAGIC;
    s->env = env;
    s->callbacks = *callbacks;
    s->ctx = ctx;
    s->files = options->files;
    s->place_count = options->place_count;
    s->news_timer.run = run_news;
    env_timer_set(env, &s->news_timer, NEWS_NS);
    s->places = mem_calloc(s->place_count, sizeof(*s->places));
    unsigned char key[KEY_SIZE];
    env_random(key, sizeof(key));
    for (size_t i = 0; i < sizeof(key); i++)
        snprintf(s->key + 2 * i, 3, "%02x", key[i]);
    int r = http_server_new(env, &http, handle_agent, s, &s->agents, err);
    if (r == 0 && options->has_tls) {
        buf_putc(&s->fragment, '#');
        r = http_server_use_own_key(s->agents, &s->fragment, err);
    }
    if (r == 0)
        r = http_server_new(env, &http, handle_launcher, s, &s->launchers, err);
    if (r == 0)
        r = launch_ports_listen(options->ports, (unsigned)env_random_u64(), listen_for_agents,
                                &(struct listening){s->agents, options->ip}, err);
    if (r == 0)
        r = listen_for_launchers(s, options->socket_path, err);
    if (r < 0) {
        serve_free(s);
        return r;
    }
    const char *form = strchr(options->ip, ':') == NULL ? "%s://%s:%u/%s" : "%s://[%s]:%u/%s";
    snprintf(s->base, sizeof(s->base), form, options->has_tls ? "https" : "http", options->ip,
             http_server_port(s->agents), s->key);
    *ret_serve = s;
    return 0;
}

struct serve *serve_free(struct serve *s)
{
    if (s == NULL)
        return NULL;
    env_timer_cancel(s->env, &s->news_timer);
    s->place_count = 0; // no callbacks for the connections closed below
    s->agents = http_server_free(s->agents);
    s->launchers = http_server_free(s->launchers);
    mem_free(s->places);
    buf_free(&s->fragment);
    s->magic = 0;
    mem_free(s);
    return NULL;
}
