// SPDX-License-Identifier: Apache-2.0
//
// An HTTP and HTTPS probe within this process, for places where mesos-http-check cannot run, such
// as inside an image. It reads only the status line, so a redirect counts by its own status. Like
// mesos-http-check, it does not verify certificates.

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "check/internal.h"
#include "net/errand_name.h"

enum { STATUS_LINE_SIZE = 13 }; // "HTTP/1.1 200" and a NUL

// Outlives the checker's interest in it, until the handle is closed.
struct http_probe {
    uv_tcp_t handle;
    uv_connect_t connect;
    uv_write_t write;
    struct checker *checker; // NULL: stopped
    char *request;
    char line[STATUS_LINE_SIZE];
    size_t size;
    // For HTTPS.
    SSL *ssl;      // NULL: HTTP
    BIO *in, *out; // encrypted bytes; `ssl` owns both
    bool is_asked; // the request has been passed to SSL_write
    char sealed[16 * 1024];
};

static void on_closed(uv_handle_t *handle)
{
    struct http_probe *probe = CONTAINER_OF((uv_tcp_t *)handle, struct http_probe, handle);
    SSL_free(probe->ssl);
    mem_free(probe->request);
    mem_free(probe);
}

// `code` is the HTTP status, or -errno if there was no response.
static void finish(struct http_probe *probe, int code)
{
    struct checker *checker = probe->checker;
    if (checker == NULL)
        return; // it is being closed
    CHECK(checker->magic == CHECKER_MAGIC && checker->connection == probe);
    struct probe_result result = {.outcome = PROBE_FAILED};
    if (code < 0) {
        snprintf(result.text, sizeof(result.text), "%s", uv_strerror(code));
    } else {
        result.outcome = PROBE_SUCCEEDED;
        result.value = code;
    }
    probe_http_here_stop(checker);
    checker_finish(checker, &result);
}

static void take_status(struct http_probe *probe)
{
    if (probe->size < STATUS_LINE_SIZE - 1)
        return;
    int status = strncmp(probe->line, "HTTP/1.", 7) == 0 ? atoi(probe->line + 9) : 0;
    finish(probe, status >= 100 ? status : -EPROTO);
}

// ---- HTTPS ----

static void start_tls(struct http_probe *probe)
{
    static SSL_CTX *context; // shared by all probes
    if (context == NULL)
        context = SSL_CTX_new(TLS_client_method());
    CHECK(context != NULL);
    probe->ssl = SSL_new(context);
    probe->in = BIO_new(BIO_s_mem());
    probe->out = BIO_new(BIO_s_mem());
    CHECK(probe->ssl != NULL && probe->in != NULL && probe->out != NULL);
    SSL_set_bio(probe->ssl, probe->in, probe->out);
    SSL_set_connect_state(probe->ssl);
}

// Sends the pending encrypted bytes. They are few enough to fit into the socket's buffer.
static int send_sealed(struct http_probe *probe)
{
    char *data;
    long size = BIO_get_mem_data(probe->out, &data);
    if (size <= 0)
        return 0;
    uv_buf_t bytes = uv_buf_init(data, (unsigned)size);
    int r = uv_try_write((uv_stream_t *)&probe->handle, &bytes, 1);
    (void)BIO_reset(probe->out);
    return r < 0 ? r : r < size ? -EIO : 0;
}

// Advances the handshake, the request and the response as far as the received bytes allow.
static void go_on_by_tls(struct http_probe *probe)
{
    size_t size = 0;
    ERR_clear_error();
    int r = SSL_do_handshake(probe->ssl);
    if (r == 1 && !probe->is_asked) {
        probe->is_asked = true;
        r = SSL_write_ex(probe->ssl, probe->request, strlen(probe->request), &size);
    }
    while (r == 1 && probe->size < STATUS_LINE_SIZE - 1) {
        r = SSL_read_ex(probe->ssl, probe->line + probe->size, STATUS_LINE_SIZE - 1 - probe->size,
                        &size);
        probe->size += r == 1 ? size : 0;
    }
    bool waits = r != 1 && SSL_get_error(probe->ssl, r) == SSL_ERROR_WANT_READ;
    int code = send_sealed(probe);
    if (code < 0 || (r != 1 && !waits))
        finish(probe, code < 0 ? code : -EPROTO);
    else
        take_status(probe);
}

// ---- HTTP and HTTPS ----

static void give_room(uv_handle_t *handle, size_t suggested, uv_buf_t *ret_room)
{
    struct http_probe *probe = CONTAINER_OF((uv_tcp_t *)handle, struct http_probe, handle);
    (void)suggested;
    *ret_room = probe->ssl != NULL ? uv_buf_init(probe->sealed, sizeof(probe->sealed))
                                   : uv_buf_init(probe->line + probe->size,
                                                 (unsigned)(STATUS_LINE_SIZE - 1 - probe->size));
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *room)
{
    struct http_probe *probe = CONTAINER_OF((uv_tcp_t *)stream, struct http_probe, handle);
    if (size < 0) {
        finish(probe, size == UV_EOF ? -ECONNRESET : (int)size);
    } else if (probe->ssl != NULL) {
        BIO_write(probe->in, room->base, (int)size);
        go_on_by_tls(probe);
    } else {
        probe->size += (size_t)size;
        take_status(probe);
    }
}

static void on_connected(uv_connect_t *connect, int code)
{
    struct http_probe *probe = CONTAINER_OF(connect, struct http_probe, connect);
    uv_stream_t *stream = (uv_stream_t *)&probe->handle;
    if (probe->checker == NULL)
        return;
    uv_buf_t request = uv_buf_init(probe->request, (unsigned)strlen(probe->request));
    if (code == 0 && probe->ssl == NULL)
        code = uv_write(&probe->write, stream, &request, 1, NULL);
    if (code == 0)
        code = uv_read_start(stream, give_room, on_read);
    if (code < 0)
        finish(probe, code);
    else if (probe->ssl != NULL)
        go_on_by_tls(probe);
}

int probe_http_here_start(struct checker *checker, struct error *err)
{
    const char *host = strstr(checker->url, "://") + strlen("://");
    size_t host_size = strcspn(host, "/");
    struct http_probe *probe = mem_zalloc(sizeof(*probe));
    probe->request =
        mem_printf("GET %s%s HTTP/1.1\r\nHost: %.*s\r\nConnection: close\r\nAccept: */*\r\n"
                   "User-Agent: " ERRAND_USER_AGENT "\r\n\r\n",
                   host[host_size] == '/' ? "" : "/", host + host_size, (int)host_size, host);
    if (strncmp(checker->url, "https:", 6) == 0)
        start_tls(probe);
    CHECK(uv_tcp_init(env_loop(checker->place.env), &probe->handle) == 0);
    int r = uv_tcp_connect(&probe->connect, &probe->handle,
                           (const struct sockaddr *)&checker->address, on_connected);
    if (r < 0) {
        uv_close((uv_handle_t *)&probe->handle, on_closed);
        return error_set(err, r, "Failed to begin a connection: %s", uv_strerror(r));
    }
    probe->checker = checker;
    checker->connection = probe;
    return 0;
}

void probe_http_here_stop(struct checker *checker)
{
    struct http_probe *probe = TAKE_PTR(checker->connection);
    if (probe != NULL) {
        probe->checker = NULL;
        uv_close((uv_handle_t *)&probe->handle, on_closed);
    }
}
