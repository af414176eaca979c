// SPDX-License-Identifier: Apache-2.0
//
// Blocking HTTP requests with libcurl. Connections are kept open for the next request.

#include <curl/curl.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auth/roster.h"
#include "base/check.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership_client.h"
#include "model/job_access.h"
#include "model/sentences.h"
#include "net/libcurl.h"
#include "net/protocol.h"
#include "net/tls.h"
#include "net/tls_session.h"
#include "net/tls_trust.h"
#include "remote/cli_curl.h"
#include "remote/cli_login_token.h"
#include "remote/cli_membership.h"
#include "remote/cli_progress.h"
#include "remote/cli_warning_codes.h"
#include "remote/remote.h"

// Larger responses are refused. The tasks of a very big cluster take a tenth of this.
#define ANSWER_SIZE_MAX (4ull * 1024 * 1024 * 1024)
#define STRANGER_SIZE_MAX (2ull * ROSTER_SIZE_MAX) // of a server that a newcomer asks
#define SILENCE_S 60 // idle timeout; event streams have a heartbeat every 15 seconds
#define CONNECT_MS 5000

struct cli_http {
    CURL *curl;
    CURLSH *connections;
    struct map protocols; // "host:port" -> unsigned, of each server that has answered
};

struct cli_http *cli_http_new(void)
{
    CHECK(curl_global_init(CURL_GLOBAL_NOTHING) == CURLE_OK);
    struct cli_http *http = mem_zalloc(sizeof(*http));
    http->curl = curl_easy_init();
    http->connections = curl_share_init();
    CHECK(http->curl != NULL && http->connections != NULL);
    curl_share_setopt(http->connections, CURLSHOPT_SHARE, CURL_LOCK_DATA_CONNECT);
    curl_easy_setopt(http->curl, CURLOPT_SHARE, http->connections);
    return http;
}

struct cli_http *cli_http_free(struct cli_http *http)
{
    if (http != NULL) {
        curl_easy_cleanup(http->curl);
        curl_share_cleanup(http->connections);
        curl_global_cleanup();
        MAP_FOREACH (&http->protocols, entry)
            mem_free(entry->value);
        map_free(&http->protocols);
        mem_free(http);
    }
    return NULL;
}

// The last peer whose TLS handshake failed. If downgrades are allowed, it gets plain HTTP.
static struct address plain_one;

// For an address with https://, while the others are spoken to without TLS.
static struct tls_settings https_settings;

int cli_http_allow_https(struct error *err)
{
    return https_settings.enabled ? 0
                                  : tls_settings_read_client(&https_settings, environ, true, err);
}

static const struct tls_settings *settings_for(const struct address *address)
{
    return address->is_tls && https_settings.enabled ? &https_settings : tls_client_settings();
}

static bool is_plain(const struct address *address)
{
    const struct tls_settings *tls = settings_for(address);
    if (address->trust != NULL)
        return false;
    return tls == NULL || !tls->enabled || address->is_plain ||
           (address->port == plain_one.port && strcmp(address->host, plain_one.host) == 0);
}

static void set_tls(CURL *curl, const struct tls_settings *tls)
{
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, tls->verify_server_cert ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, tls->verify_server_cert ? 2L : 0L);
    if (tls->ca_file != NULL)
        curl_easy_setopt(curl, CURLOPT_CAINFO, tls->ca_file);
    if (tls->ca_dir != NULL)
        curl_easy_setopt(curl, CURLOPT_CAPATH, tls->ca_dir);
    if (tls->cert_file != NULL && tls->key_file != NULL) {
        curl_easy_setopt(curl, CURLOPT_SSLCERT, tls->cert_file);
        curl_easy_setopt(curl, CURLOPT_SSLKEY, tls->key_file);
    }
    if (tls->ciphers != NULL)
        curl_easy_setopt(curl, CURLOPT_SSL_CIPHER_LIST, tls->ciphers);
    curl_easy_setopt(curl, CURLOPT_SSLVERSION,
                     (long)(tls->enable_tls_v1_0   ? CURL_SSLVERSION_TLSv1_0
                            : tls->enable_tls_v1_1 ? CURL_SSLVERSION_TLSv1_1
                                                   : CURL_SSLVERSION_TLSv1_2));
}

static CURLcode on_context(CURL *, void *context, void *ctx)
{
    tls_trust_apply(&(struct tls_goal){.trust = ctx}, "", context);
    return CURLE_OK;
}

static CURLcode apply_membership(CURL *curl, void *context, bool is_agent)
{
    struct tls_goal goal = {.is_agent = is_agent};
    struct address server;
    char *url = NULL;
    curl_easy_getinfo(curl, CURLINFO_EFFECTIVE_URL, &url);
    if (url == NULL || address_parse_location(url, &server, NULL) < 0 ||
        membership_get_trust(&goal.trust, NULL) < 0)
        return CURLE_SSL_CERTPROBLEM;
    tls_trust_apply(&goal, server.host, context);
    tls_goal_free(&goal);
    return CURLE_OK;
}

static CURLcode on_master_context(CURL *curl, void *context, void *)
{
    return apply_membership(curl, context, false);
}

static CURLcode on_agent_context(CURL *curl, void *context, void *)
{
    return apply_membership(curl, context, true);
}

// A trust checks the server in place of libcurl. A libcurl that cannot call it keeps its own
// checks.
static void set_trust(CURL *curl, const struct address *address)
{
    curl_ssl_ctx_callback apply = address->is_agent ? on_agent_context : on_master_context;
    if (address->trust != NULL)
        apply = on_context;
    if (curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, apply) != CURLE_OK)
        return;
    curl_easy_setopt(curl, CURLOPT_SSL_CTX_DATA, address->trust);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_SESSIONID_CACHE, 0L);
    if (address->trust == NULL)
        return;
    curl_easy_setopt(curl, CURLOPT_PROXY, ""); // a newcomer's daemons will use none either
    // libcurl would reuse a connection that another trust has checked.
    curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, 1L);
    curl_easy_setopt(curl, CURLOPT_FORBID_REUSE, 1L);
}

void cli_curl_set_url(CURL *curl, const struct address *address, const char *target)
{
    bool is_ip6 = strchr(address->host, ':') != NULL;
    const char *scheme = is_plain(address) ? "http" : "https";
    AUTO_FREE char *url = mem_printf("%s://%s%s%s:%u%s", scheme, is_ip6 ? "[" : "", address->host,
                                     is_ip6 ? "]" : "", address->port, target);
    if (address->trust != NULL || (!is_plain(address) && settings_for(address)->is_of_member))
        set_trust(curl, address);
    else if (!is_plain(address))
        set_tls(curl, settings_for(address));
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
    libcurl_allow_protocols(curl, is_plain(address) ? CURLPROTO_HTTP : CURLPROTO_HTTPS, 0);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "mesos-cli");
}

void cli_curl_share_connections(CURL *curl, const struct cli *cli)
{
    curl_easy_setopt(curl, CURLOPT_SHARE, cli->http->connections);
}

void cli_curl_set_user(CURL *curl, const char *principal, const char *secret)
{
    if (principal != NULL) {
        curl_easy_setopt(curl, CURLOPT_HTTPAUTH, (long)CURLAUTH_BASIC);
        curl_easy_setopt(curl, CURLOPT_USERNAME, principal);
        curl_easy_setopt(curl, CURLOPT_PASSWORD, secret != NULL ? secret : "");
    }
}

struct curl_slist *cli_curl_header(struct curl_slist *list, const char *name, const char *value)
{
    AUTO_FREE char *line = mem_printf("%s: %s", name, value);
    struct curl_slist *longer = curl_slist_append(list, line);
    CHECK(longer != NULL);
    return longer;
}

int cli_curl_status(CURL *curl)
{
    long status = 0;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    return (int)status;
}

int cli_curl_error(CURLcode code, const char *text, const struct address *address,
                   struct error *err)
{
    unsigned cause;
    AUTO_FREE char *refusal = tls_trust_take_refusal(&cause);
    if (refusal != NULL)
        text = refusal;
    const char *advice = "";
    if (code == CURLE_PEER_FAILED_VERIFICATION && cli_login_token_is_applied())
        advice = ". If the cluster has a new CA, as after a master's removal, an admin replaces "
                 "$" CLI_TOKEN_VARIABLE " with `mesos logins add NAME --project=PROJECT`";
    int r = error_set(err, CLI_ERROR_UNREACHABLE, "%s:%u: %s%s", address->host, address->port,
                      text[0] != '\0' ? text : curl_easy_strerror(code), advice);
    return error_tag(err, cause, r);
}

// ---- one request ----

struct taking {
    const struct cli_request *request;
    CURL *curl;
    struct buf body;
    bool has_begun; // on_data was called
    int result;     // of on_data
    bool was_connected;
    double began; // seconds since 1970
    double noted; // seconds after that, when its progress was last noted
};

// libcurl calls this before it sends the request, also on a connection that it has kept.
// NOLINTNEXTLINE(readability-non-const-parameter)
static int on_connected(void *ctx, char *peer_ip, char *own_ip, int peer_port, int own_port)
{
    struct taking *taking = ctx;
    (void)peer_ip, (void)own_ip, (void)peer_port, (void)own_port;
    taking->was_connected = true;
    return CURL_PREREQFUNC_OK;
}

static size_t take_data(char *data, size_t size, size_t count, void *ctx)
{
    struct taking *taking = ctx;
    size *= count;
    if (taking->request->on_data != NULL && cli_curl_status(taking->curl) == 200) {
        taking->has_begun = true;
        taking->result = taking->request->on_data(taking->request->ctx, data, size);
        return taking->result < 0 ? 0 : size;
    }
    bool is_stranger = taking->request->address->trust != NULL;
    if (taking->body.size + size > (is_stranger ? STRANGER_SIZE_MAX : ANSWER_SIZE_MAX)) {
        taking->result = -EFBIG;
        return 0;
    }
    buf_append(&taking->body, data, size);
    return size;
}

static size_t give_data(char *data, size_t size, size_t count, void *ctx)
{
    const struct cli_request *request = ctx;
    ssize_t got = request->read_body(request->ctx, data, size * count);
    return got < 0 ? CURL_READFUNC_ABORT : (size_t)got;
}

static void set_body(CURL *curl, const struct cli_request *request)
{
    if (request->read_body != NULL) {
        curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
        curl_easy_setopt(curl, CURLOPT_READFUNCTION, give_data);
        curl_easy_setopt(curl, CURLOPT_READDATA, request);
        if (request->body_size > 0)
            curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)request->body_size);
        return;
    }
    if (text_is_equal(request->method, "GET")) {
        curl_easy_setopt(curl, CURLOPT_HTTPGET, 1L);
        return;
    }
    curl_easy_setopt(curl, CURLOPT_POST, 1L);
    if (request->method != NULL)
        curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body_size);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body != NULL ? request->body : "");
}

// Sets all options of a request. The caller frees the headers when it has ended.
static struct curl_slist *prepare(struct taking *taking)
{
    CURL *curl = taking->curl;
    const struct cli_request *request = taking->request;
    curl_easy_reset(curl); // keeps its connections
    struct curl_slist *headers = curl_slist_append(NULL, "Expect:");
    if (address_is_socket(request->address)) {
        static const struct address door = {.host = "localhost", .port = 80, .is_plain = true};
        cli_curl_set_url(curl, &door, request->target);
        curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, request->address->host);
        curl_easy_setopt(curl, CURLOPT_PROXY, "");
        headers = cli_curl_header(headers, JOB_HEADER, cli_membership_task());
    } else {
        cli_curl_set_url(curl, request->address, request->target);
    }
    if (request->proves_root) {
        curl_easy_setopt(curl, CURLOPT_LOCALPORT, (long)IPPORT_RESERVED * 3 / 4);
        curl_easy_setopt(curl, CURLOPT_LOCALPORTRANGE, (long)IPPORT_RESERVED / 4);
        curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, 1L);
    }
    cli_curl_set_user(curl, request->principal, request->secret);
    set_body(curl, request);
    if (request->content_type != NULL)
        headers = cli_curl_header(headers, "Content-Type", request->content_type);
    headers = cli_curl_header(headers, "Accept", request->accept != NULL ? request->accept : "*/*");
    headers = cli_curl_header(headers, PROTOCOL_HEADER, PROTOCOL_TEXT);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_data);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, taking);
    if (request->on_data == NULL)
        curl_easy_setopt(curl, CURLOPT_ACCEPT_ENCODING, "gzip");
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS,
                     (long)(request->connect_ms != 0 ? request->connect_ms : CONNECT_MS));
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)request->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME,
                     (long)(request->silence_s != 0 ? request->silence_s : SILENCE_S));
    CHECK(curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_connected) == CURLE_OK);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, taking);
    return headers;
}

static bool may_downgrade(CURLcode code, const struct address *address)
{
    return code == CURLE_SSL_CONNECT_ERROR && !is_plain(address) && address->trust == NULL &&
           settings_for(address)->support_downgrade;
}

// libcurl calls it about once a second, and whenever data have come. A stream is no wait.
static int on_progress(void *ctx, curl_off_t size, curl_off_t taken, curl_off_t body_size,
                       curl_off_t sent)
{
    (void)size, (void)body_size, (void)sent;
    struct taking *taking = ctx;
    double seconds = cli_now() - taking->began;
    if (taking->has_begun || taking->request->read_body != NULL || seconds < taking->noted + 1)
        return 0;
    taking->noted = seconds;
    const struct address *peer = taking->request->address;
    if (taken > 0)
        cli_progress_note_request(seconds, "Reading from %s:%u: %.1fMB", peer->host, peer->port,
                                  (double)taken / (1024 * 1024));
    else
        cli_progress_note_request(seconds, "Waiting for an answer of %s:%u", peer->host,
                                  peer->port);
    return 0;
}

// With `is_aside`, the status and the warning codes of the last answer stay the command's.
static int ask_once(struct cli *cli, const struct cli_request *request, bool is_aside,
                    struct cli_answer *ret_answer, struct error *err)
{
    CURL *curl = cli->http->curl;
    struct taking taking = {.request = request, .curl = curl, .began = cli_now()};
    char text[CURL_ERROR_SIZE] = "";
    struct curl_slist *headers = prepare(&taking);
    struct buf received AUTO_BUF = BUF_INIT;
    libcurl_keep_headers(curl, &received);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, text);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &taking);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    CURLcode code = curl_easy_perform(curl);
    if (may_downgrade(code, request->address)) {
        plain_one = *request->address;
        cli_curl_set_url(curl, request->address, request->target);
        code = curl_easy_perform(curl);
    }
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 1L);
    if (taking.noted > 0)
        cli_progress_end_request();
    char *location = NULL;
    curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &location);
    *ret_answer = (struct cli_answer){
        .status = cli_curl_status(curl),
        .warning = arena_strdup(cli->arena, libcurl_find_header(&received, "Warning", 0)),
        .code = code_of_name(libcurl_find_header(&received, CODE_HEADER, 0)),
        .protocol = protocol_of_header(libcurl_find_header(&received, PROTOCOL_HEADER, 0)),
        .location = arena_strdup(cli->arena, location),
        .size = taking.body.size,
        .body = arena_dup(cli->arena, taking.body.size > 0 ? taking.body.data : "",
                          taking.body.size + 1),
        .has_begun = taking.has_begun,
        .is_unsent = !taking.was_connected,
        .has_timed_out = code == CURLE_OPERATION_TIMEDOUT,
    };
    if (!is_aside) {
        cli->status = ret_answer->status;
        cli_warning_codes_note_header(cli->arena,
                                      libcurl_find_header(&received, CODE_WARNINGS_HEADER, 0));
    }
    buf_free(&taking.body);
    curl_slist_free_all(headers);
    if (taking.result < 0) {
        return taking.result == -EFBIG ? error_set(err, -EFBIG, "%s:%u: the answer is too large",
                                                   request->address->host, request->address->port)
                                       : taking.result;
    }
    int r = code == CURLE_SSL_CERTPROBLEM ? cli_membership_check(err) : 0;
    if (r < 0)
        return r;
    return code == CURLE_OK ? 0 : cli_curl_error(code, text, request->address, err);
}

// The gate has done nothing for such a request, so it may be sent again.
static bool lags_behind_authority(const struct cli_answer *answer)
{
    return answer->status == 401 && membership_is_used() && answer->code == CODE_UNKNOWN_AUTHORITY;
}

// Asks the server of `first` for its release, with the same login.
static unsigned ask_protocol(struct cli *cli, const struct cli_request *first)
{
    enum { WAIT_MS = 2000 }; // a standby passes the question on, and its leader may be dead
    struct cli_request request = {.method = "GET",
                                  .address = first->address,
                                  .target = PROTOCOL_DAEMON_PATH,
                                  .principal = first->principal,
                                  .secret = first->secret,
                                  .timeout_ms = WAIT_MS};
    struct cli_answer answer;
    struct error ignored; // a server that does not tell is used as it is
    if (text_starts_with(first->target, "/v1/") || text_starts_with(first->target, "/v2/"))
        request.target = PROTOCOL_SERVICE_PATH;
    int r = ask_once(cli, &request, true, &answer, &ignored);
    return r == 0 ? protocol_of_answer(answer.body, answer.size) : PROTOCOL_NONE;
}

// The check follows a server's first answer, so that it costs today's servers no further request.
// If that answer confirms a change, the change has happened, and the refusal is only a warning.
int cli_http_ask(struct cli *cli, const struct cli_request *request, struct cli_answer *ret_answer,
                 struct error *err)
{
    enum { TRIES_MAX = 40, PAUSE_US = 250 * 1000 };
    const struct address *address = request->address;
    AUTO_FREE char *server = mem_printf("%s:%u", address->host, address->port);
    const unsigned *known = map_get(&cli->http->protocols, server);
    *ret_answer = (struct cli_answer){.is_unsent = true};
    int r = known != NULL ? protocol_check(*known, server, "this command", err) : 0;
    for (unsigned tries = 1; r == 0; tries++) {
        r = ask_once(cli, request, false, ret_answer, err);
        if (r < 0 || tries == TRIES_MAX || request->read_body != NULL ||
            !lags_behind_authority(ret_answer))
            break;
        usleep(PAUSE_US);
    }
    // The masters check their agents, and a door's socket leads to a service on another machine.
    if (r < 0 || address->is_agent || address_is_socket(address))
        return r;
    unsigned number = known != NULL ? *known : ret_answer->protocol ?: ask_protocol(cli, request);
    ret_answer->protocol = number;
    if (known != NULL)
        return 0;
    map_put(&cli->http->protocols, server, mem_dup(&number, sizeof(number)));
    struct error refusal;
    if (protocol_check(number, server, "this command", &refusal) == 0)
        return 0;
    if (request->is_question || text_is_equal(request->method, "GET") || ret_answer->status >= 300)
        return error_set(err, refusal.code, "%s", refusal.text);
    fprintf(stderr, "Warning: %s\n", refusal.text);
    return 0;
}

// ---- many requests ----

enum { AT_ONCE_MAX = 64, ONE_OF_MANY_S = 45 };

struct slot {
    struct taking taking; // its request is NULL while the slot is free
    struct curl_slist *headers;
    size_t index;
};

static void start_slot(CURLM *multi, struct slot *slot, const struct cli_request *request)
{
    CURL *curl = slot->taking.curl != NULL ? slot->taking.curl : curl_easy_init();
    CHECK(curl != NULL);
    slot->taking = (struct taking){.request = request, .curl = curl};
    slot->headers = prepare(&slot->taking);
    curl_easy_setopt(curl, CURLOPT_PRIVATE, slot);
    curl_easy_setopt(curl, CURLOPT_FORBID_REUSE, 1L);
    if (request->timeout_ms == 0)
        curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)ONE_OF_MANY_S);
    CHECK(curl_multi_add_handle(multi, curl) == CURLM_OK);
}

// Returns false if `on_answer` wants no more requests.
static bool end_slot(CURLM *multi, struct slot *slot, CURLcode code, cli_answer_fn *on_answer,
                     void *ctx)
{
    struct taking *taking = &slot->taking;
    struct address plain = *taking->request->address;
    curl_multi_remove_handle(multi, taking->curl);
    if (may_downgrade(code, &plain)) {
        plain.is_plain = true;
        cli_curl_set_url(taking->curl, &plain, taking->request->target);
        CHECK(curl_multi_add_handle(multi, taking->curl) == CURLM_OK);
        return true;
    }
    const struct cli_answer answer = {.status = cli_curl_status(taking->curl),
                                      .body = taking->body.size > 0 ? taking->body.data : "",
                                      .size = taking->body.size};
    bool goes_on = on_answer(ctx, slot->index, code == CURLE_OK ? &answer : NULL);
    buf_free(&taking->body);
    curl_slist_free_all(slot->headers);
    taking->request = NULL;
    return goes_on;
}

void cli_http_ask_many(const struct cli_request *requests, size_t count, cli_answer_fn *on_answer,
                       void *ctx)
{
    struct slot slots[AT_ONCE_MAX] = {0};
    CURLM *multi = curl_multi_init();
    CHECK(multi != NULL);
    size_t next = 0, ended = 0;
    for (double began = cli_now(), noted = 0;;) {
        bool is_busy = false;
        for (struct slot *slot = slots; slot < slots + AT_ONCE_MAX; slot++) {
            if (slot->taking.request == NULL && next < count) {
                slot->index = next;
                start_slot(multi, slot, &requests[next++]);
            }
            is_busy |= slot->taking.request != NULL;
        }
        if (!is_busy)
            break;
        int running, queued;
        curl_multi_poll(multi, NULL, 0, 1000, NULL);
        curl_multi_perform(multi, &running);
        for (CURLMsg *done; (done = curl_multi_info_read(multi, &queued)) != NULL;) {
            char *slot;
            curl_easy_getinfo(done->easy_handle, CURLINFO_PRIVATE, &slot);
            if (!end_slot(multi, (struct slot *)(void *)slot, done->data.result, on_answer, ctx))
                count = next;
            ended += ((struct slot *)(void *)slot)->taking.request == NULL;
        }
        if (cli_now() - began >= noted + 1) {
            noted = cli_now() - began;
            cli_progress_note_request(noted, "%zu of %zu requests have ended", ended, count);
        }
    }
    cli_progress_end_request();
    for (size_t i = 0; i < AT_ONCE_MAX; i++)
        curl_easy_cleanup(slots[i].taking.curl);
    curl_multi_cleanup(multi);
}

int cli_http_check(const struct cli_answer *answer, const char *who, const char *login,
                   struct error *err)
{
    int status = answer->status;
    if (status == 200 || status == 202)
        return 0;
    AUTO_FREE char *copy = mem_strndup(answer->body, answer->size < 600 ? answer->size : 600);
    const char *text = text_trim(copy);
    int code = status == 401 || status == 403 ? CLI_ERROR_DENIED
               : status == 404                ? CLI_ERROR_NOT_FOUND
               : status == 503                ? CLI_ERROR_UNREACHABLE
                                              : CLI_ERROR_FAILED;
    AUTO_FREE char *hint = status == 401 && !membership_is_used()
                               ? mem_printf(". To log in, %s", login)
                               : mem_strdup("");
    if (text[0] == '\0')
        error_set(err, code, "%s answers with status %d%s", who, status, hint);
    else
        error_set(err, code, "%s: %s (status %d)%s", who, text, status, hint);
    enum code cause = sentence_code_unless(answer->code, SENTENCE_OF_REFUSAL, text);
    return error_tag(err, cause == CODE_OTHER && status == 403 ? CODE_FORBIDDEN : cause, code);
}
