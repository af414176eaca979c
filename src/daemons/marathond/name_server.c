// SPDX-License-Identifier: Apache-2.0
//
// Answers DNS queries (--dns_port). The leader asks its core. A standby has no state, so it POSTs
// each query to the leader's /dns-query, and remembers the response. While no leader answers, it
// repeats what it remembers: tasks run on during an election, so their addresses still hold. A
// group's leader remembers its own responses, and keeps them when it starts again as a standby.
//
// A standby may know no user's password. It shows a random key from the leader's znode instead.
//
// A service that cannot have the port runs without it, and keeps trying. As the leader it still
// answers its standbys.

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "auth/credentials.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/names/dns_kept.h"
#include "marathon/names/names.h"
#include "marathond/dns_socket.h"
#include "marathond/internal.h"
#include "net/http_ask.h"

#define MESSAGE_TYPE "application/dns-message"
#define KEY_HEADER "X-Marathon-Key"
#define PATIENCE_NS NS_PER_S       // for the leader's response; clients wait two to five seconds
#define PAUSE_NS NS_PER_S          // after a failure, the leader is not asked for this long
#define STALE_NS (3600 * NS_PER_S) // how long a response is remembered
#define RETRY_NS NS_PER_S          // between two tries to open the port

enum { RELAYS_MAX = 1000, MEMORY_MAX = 16 * 1024 * 1024 };

struct name_server {
    struct marathon_server *server;
    struct dns_socket *socket; // NULL: the port is not open, and `failure` says why
    struct error failure;
    struct timer retry;
    char *key;
    char *master_ip; // of the last subscription; NULL: there was none yet
    uint16_t master_port;
    struct http_client *client; // to the leader; NULL until first used
    struct list relays;
    size_t relay_count;
    int64_t paused_until; // monotonic
    bool is_failing;      // the leader does not answer, which has been logged
    struct map memories;  // dns_kept_key -> struct memory; the oldest first
    size_t memory_size;
};

// A query that waits for the leader.
struct name_relay {
    struct list link;
    struct name_server *names;
    struct dns_request *request;
    struct dns_query query;
    struct http_answer answer;
};

struct memory {
    int64_t since; // monotonic
    size_t size, cost;
    char bytes[];
};

// ---- remembered responses ----

static void forget(struct name_server *names, const char *key)
{
    struct memory *memory = map_remove(&names->memories, key);
    names->memory_size -= memory != NULL ? memory->cost : 0;
    mem_free(memory);
}

static void add_memory(struct name_server *names, const char *key, const char *response,
                       size_t size, int64_t age_ns)
{
    struct memory *memory = mem_alloc(sizeof(*memory) + size);
    memory->since = env_now(names->server->env).mono - age_ns;
    memory->size = size;
    memory->cost = sizeof(*memory) + sizeof(struct map_entry) + strlen(key) + size;
    memcpy(memory->bytes, response, size);
    forget(names, key);
    map_put(&names->memories, key, memory);
    names->memory_size += memory->cost;
    for (size_t at = 0; names->memory_size > MEMORY_MAX; at = 0)
        forget(names, map_next(&names->memories, &at)->key);
}

static void remember(struct name_server *names, const struct dns_query *query,
                     const struct buf *response)
{
    AUTO_FREE char *key = dns_kept_key(query);
    add_memory(names, key, response->data, response->size, 0);
}

void marathon_server_put_names(const struct marathon_server *server, struct buf *out)
{
    if (server->names == NULL)
        return;
    MAP_FOREACH (&server->names->memories, entry) {
        const struct memory *memory = entry->value;
        int64_t age_ns = env_now(server->env).mono - memory->since;
        dns_kept_put(out, &(struct dns_kept){entry->key, memory->bytes, memory->size, age_ns});
    }
}

void marathon_server_take_names(struct marathon_server *server, const struct buf *bytes)
{
    struct dns_kept kept;
    for (size_t at = 0; server->names != NULL && dns_kept_next(bytes, &at, &kept);)
        if (kept.age_ns < STALE_NS)
            add_memory(server->names, kept.key, kept.response, kept.size, kept.age_ns);
}

static void reply_from_memory(struct name_server *names, struct dns_request *request,
                              const struct dns_query *query)
{
    AUTO_BUF struct buf response = BUF_INIT;
    AUTO_FREE char *key = dns_kept_key(query);
    const struct memory *memory = map_get(&names->memories, key);
    if (memory != NULL && env_now(names->server->env).mono - memory->since < STALE_NS) {
        buf_append(&response, memory->bytes, memory->size);
        dns_readdress(query, &response);
    } else {
        dns_respond_empty(query, DNS_SERVFAIL, &response);
    }
    dns_reply(request, &response);
}

// ---- asking the leader ----

static void end_relay(struct name_relay *relay, bool is_answered)
{
    if (is_answered)
        dns_reply(relay->request, &relay->answer.body);
    else
        reply_from_memory(relay->names, relay->request, &relay->query);
    list_remove(&relay->link);
    relay->names->relay_count--;
    buf_free(&relay->answer.body);
    mem_free(relay);
}

static void on_end(void *ctx, const struct error *err)
{
    struct name_relay *relay = ctx;
    struct name_server *names = relay->names;
    const struct buf *response = &relay->answer.body;
    bool has_failed = err != NULL || relay->answer.status != 200;
    if (has_failed && !names->is_failing)
        log_warning("The leading service does not answer DNS queries, so earlier answers are "
                    "repeated: %s",
                    err != NULL                   ? err->text
                    : relay->answer.status == 404 ? "it runs without --dns_port"
                                                  : http_reason(relay->answer.status));
    if (has_failed)
        names->paused_until = env_now(names->server->env).mono + PAUSE_NS;
    names->is_failing = has_failed;
    bool is_answered = !has_failed && !response->overflow && dns_is_answer(response) &&
                       response->size >= DNS_HEADER_SIZE + relay->query.question_size;
    if (is_answered)
        remember(names, &relay->query, response);
    end_relay(relay, is_answered);
}

// Returns false if there is no leader to ask.
static bool ask_leader(struct name_server *names, struct dns_request *request,
                       const struct dns_query *query, const void *data, size_t size)
{
    struct marathon_server *server = names->server;
    if (server->leads || names->relay_count == RELAYS_MAX ||
        env_now(server->env).mono < names->paused_until)
        return false;
    if (names->client == NULL && (names->client = forward_connect(server)) != NULL)
        http_client_pipeline(names->client, 64);
    if (names->client == NULL)
        return false;
    const char *key = server->leader->version != NULL ? server->leader->version : "";
    const struct http_header headers[] = {{"Content-Type", MESSAGE_TYPE}, {KEY_HEADER, key}};
    struct http_call_options options = {.method = "POST",
                                        .target = query->is_udp ? "/dns-query?udp=1" : "/dns-query",
                                        .headers = headers,
                                        .header_count = ARRAY_COUNT(headers),
                                        .body = data,
                                        .body_size = size,
                                        .timeout_ns = PATIENCE_NS};
    struct name_relay *relay = mem_zalloc(sizeof(*relay));
    *relay = (struct name_relay){.names = names, .request = request, .query = *query};
    buf_init(&relay->answer.body, query->size_max);
    list_append(&names->relays, &relay->link);
    names->relay_count++;
    http_client_ask(names->client, &options, &relay->answer, on_end, relay);
    return true;
}

void name_server_forget_leader(struct marathon_server *server)
{
    struct name_server *names = server->names;
    if (names == NULL)
        return;
    names->client = http_client_free(names->client);
    names->paused_until = 0;
    LIST_FOREACH (&names->relays, struct name_relay, link, relay)
        end_relay(relay, false);
}

// ---- answering ----

// Returns false if this service has no current state to answer from.
static bool answer(struct marathon_server *server, const struct dns_query *query, struct buf *out)
{
    struct names_hosts hosts = {.service_ip = server->ip,
                                .service_port = marathon_server_port(server),
                                .master_ip = server->names->master_ip,
                                .master_port = server->names->master_port};
    if (query->code != DNS_NOERROR)
        dns_respond_empty(query, query->code, out);
    else if (server->leads && server->recovered && !server->failed && !server->is_displaced)
        names_answer(server->core, &hosts, query, out);
    return out->size > 0;
}

// The same for a client's query. Only a group's leader ever becomes a standby.
static bool answer_client(struct marathon_server *server, const struct dns_query *query,
                          struct buf *out)
{
    if (!answer(server, query, out))
        return false;
    if (server->flags->peers != NULL && query->code == DNS_NOERROR && dns_is_answer(out))
        remember(server->names, query, out);
    return true;
}

static void on_request(void *ctx, struct dns_request *request, const void *data, size_t size,
                       bool is_udp)
{
    struct marathon_server *server = ctx;
    AUTO_BUF struct buf response = BUF_INIT;
    struct dns_query query;
    if (!dns_read(data, size, is_udp, server->flags->dns_domain, &query)) {
        dns_reply(request, NULL);
        return;
    }
    // A new leader does not know the master yet, but may remember it from its time as a standby.
    if (answer_client(server, &query, &response) &&
        (query.code != DNS_NOERROR || dns_is_answer(&response)))
        dns_reply(request, &response);
    else if (!ask_leader(server->names, request, &query, data, size))
        reply_from_memory(server->names, request, &query);
}

void name_server_serve(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    AUTO_BUF struct buf response = BUF_INIT;
    struct dns_query query;
    size_t size;
    const void *data = http_body(r, &size);
    const char *key = http_get_header(r, KEY_HEADER);
    if (server->names == NULL)
        http_respond_error(server, r, 404, "This service runs without --dns_port");
    else if (key == NULL || !credential_is_secret(server->names->key, key))
        http_respond_error(server, r, 403, "This is only for standby services");
    else if (!dns_read(data, size, http_query(r, "udp") != NULL, server->flags->dns_domain, &query))
        http_respond_error(server, r, 400, "The body is not a DNS query");
    else if (!answer_client(server, &query, &response))
        http_respond_error(server, r, 503, "This service does not lead, or is starting");
    else
        http_respond_buf(r, 200, MESSAGE_TYPE, &response, NULL, 0);
}

// `dcos marathon` finds the leading service and the masters here.
void name_server_show_hosts(void *ctx, struct http_request *r)
{
    enum { A_RECORD_SIZE = 16 }; // it ends with the address
    struct marathon_server *server = ctx;
    AUTO_BUF struct buf response = BUF_INIT, body = BUF_INIT;
    struct dns_query query = {.type = DNS_A, .size_max = UINT16_MAX};
    const char *name = strrchr(http_path(r), '/') + 1;
    if (!http_is_ready(server, r))
        return;
    if (server->names == NULL) {
        http_respond_error(server, r, 404, "This service runs without --dns_port");
        return;
    }
    text_format(query.name, sizeof(query.name), "%.*s",
                (int)strlen(name) - text_ends_with(name, "."), name);
    if (dns_is_in(text_lower(query.name), server->flags->dns_domain))
        answer(server, &query, &response);
    struct json_writer w;
    json_begin(&w, &body);
    json_array_open(&w);
    for (size_t n = 1; response.data != NULL && n <= dns_count_answers(&response); n++) {
        char ip[INET_ADDRSTRLEN];
        inet_ntop(AF_INET, response.data + DNS_HEADER_SIZE + n * A_RECORD_SIZE - 4, ip, sizeof(ip));
        json_object_open(&w);
        json_key_string(&w, "host", arena_printf(http_arena(r), "%s.", query.name));
        json_key_string(&w, "ip", ip);
        json_object_close(&w);
    }
    json_array_close(&w);
    api_respond_json(r, &body);
}

// ---- life cycle ----

char *name_server_key(const struct marathon_server *server)
{
    return server->names != NULL ? server->names->key : NULL;
}

void name_server_note_master(struct marathon_server *server, const Mesos__V1__MasterInfo *master)
{
    if (server->names == NULL || master == NULL || master->address == NULL)
        return;
    mem_free(server->names->master_ip);
    server->names->master_ip = mem_strdup(master->address->ip);
    server->names->master_port = (uint16_t)master->address->port;
}

const char *name_server_failure(const struct marathon_server *server)
{
    const struct name_server *names = server->names;
    return names != NULL && names->socket == NULL ? names->failure.text : NULL;
}

static int open_port(struct name_server *names)
{
    struct marathon_server *server = names->server;
    const struct marathon_flags *flags = server->flags;
    const char *ip = flags->dns_address != NULL ? flags->dns_address : flags->http_address;
    int r = dns_socket_new(server->env, ip, (uint16_t)flags->dns_port, on_request, server,
                           &names->socket, &names->failure);
    if (r < 0)
        env_timer_set(server->env, &names->retry, RETRY_NS);
    else
        log_info("Answering DNS queries for '%s' at %s:%u", flags->dns_domain, ip,
                 (unsigned)flags->dns_port);
    return r;
}

static void on_retry_due(struct timer *timer, struct instant)
{
    (void)open_port(CONTAINER_OF(timer, struct name_server, retry));
}

int name_server_begin(struct marathon_server *server, struct error *err)
{
    const struct marathon_flags *flags = server->flags;
    if (flags->dns_port == 0)
        return 0;
    int r = marathon_begin_names(server->core, flags->dns_domain, flags->framework_name,
                                 (uint32_t)flags->dns_ttl, err);
    if (r < 0)
        return error_wrap(err, r, "--dns_domain and --framework_name");
    struct name_server *names = server->names = mem_zalloc(sizeof(*names));
    names->server = server;
    names->key = mem_printf("%016" PRIx64 "%016" PRIx64, env_random_u64(), env_random_u64());
    list_init(&names->relays);
    names->retry.run = on_retry_due;
    r = open_port(names);
    if (r == -EINVAL) // no later try would take that address
        return error_set(err, r, "--dns_address and --dns_port: %s", names->failure.text);
    if (r < 0)
        log_warning("Running without DNS until its port can be opened: %s", names->failure.text);
    return 0;
}

void name_server_free(struct marathon_server *server)
{
    struct name_server *names = server->names;
    if (names == NULL)
        return;
    name_server_forget_leader(server);
    env_timer_cancel(server->env, &names->retry);
    dns_socket_free(names->socket);
    MAP_FOREACH (&names->memories, entry)
        mem_free(entry->value);
    map_free(&names->memories);
    mem_free(names->key);
    mem_free(names->master_ip);
    mem_free(TAKE_PTR(server->names));
}
