// SPDX-License-Identifier: Apache-2.0

#include "replica/zookeeper/zk_servers.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"

#define URGENT_NS (3 * NS_PER_S)
#define ROUTINE_NS (60 * NS_PER_S)
#define GRACE_NS (1 * NS_PER_S) // how long to wait for slower lookups

enum { PORT_DEFAULT = 2181, SERVERS_MAX = 64 };

struct server {
    struct zk_servers *all;
    char *host;
    uint16_t port;
    bool is_literal;           // an address already
    struct env_lookup *lookup; // while its addresses are asked for
    char *addresses;           // "ip:port,ip:port"; NULL: not known
    unsigned failures;         // in a row
};

struct zk_servers {
    struct env *env;
    struct server servers[SERVERS_MAX];
    size_t count;
    char *addresses; // of all servers, as last reported
    void (*on_change)(void *ctx);
    void *ctx;
    bool is_urgent;
    struct timer again;
    struct timer grace; // runs from the first result until the last
};

// Rebuilds the list of all addresses. Returns true if it has changed.
static bool join_addresses(struct zk_servers *s)
{
    AUTO_BUF struct buf all = BUF_INIT;
    for (size_t i = 0; i < s->count; i++)
        if (s->servers[i].addresses != NULL)
            buf_printf(&all, "%s%s", all.size > 0 ? "," : "", s->servers[i].addresses);
    if (all.size == 0 || text_is_equal(all.data, s->addresses))
        return false;
    mem_free(s->addresses);
    s->addresses = mem_strdup(all.data);
    return true;
}

static void hand_out(struct zk_servers *s)
{
    if (join_addresses(s))
        s->on_change(s->ctx);
}

static void on_grace_over(struct timer *timer, struct instant)
{
    hand_out(CONTAINER_OF(timer, struct zk_servers, grace));
}

static bool is_asking(const struct zk_servers *s)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->servers[i].lookup != NULL)
            return true;
    return false;
}

// Sorted, since name servers like to shuffle them.
static char *write_addresses(const struct server *server, const struct addrinfo *found)
{
    enum { ADDRESSES_MAX = 64 };
    char *texts[ADDRESSES_MAX];
    size_t count = 0;
    for (; found != NULL && count < ADDRESSES_MAX; found = found->ai_next) {
        char ip[NI_MAXHOST];
        if (getnameinfo(found->ai_addr, found->ai_addrlen, ip, sizeof(ip), NULL, 0,
                        NI_NUMERICHOST) == 0)
            texts[count++] = mem_printf("%s:%u", ip, (unsigned)server->port);
    }
    AUTO_BUF struct buf all = BUF_INIT;
    qsort(texts, count, sizeof(texts[0]), words_compare);
    for (size_t i = 0; i < count; i++) {
        buf_printf(&all, "%s%s", i > 0 ? "," : "", texts[i]);
        mem_free(texts[i]);
    }
    return count > 0 ? buf_take(&all) : NULL;
}

static void on_found(void *ctx, struct addrinfo *found, const struct error *err)
{
    struct server *server = ctx;
    struct zk_servers *s = server->all;
    server->lookup = NULL;
    if (found != NULL) {
        mem_free(server->addresses);
        server->addresses = write_addresses(server, found);
        server->failures = 0;
        freeaddrinfo(found);
    } else {
        // Log the first, second, fourth, eighth ... failure.
        if ((server->failures & (server->failures + 1)) == 0)
            log_warning(
                "Cannot find the address of ZooKeeper's host '%s': %s; %s", server->host, err->text,
                server->addresses != NULL ? "keeping the one that is known" : "trying again");
        server->failures++;
    }
    if (!is_asking(s)) {
        env_timer_cancel(s->env, &s->grace);
        hand_out(s);
    } else if (found != NULL && !timer_is_set(&s->grace)) {
        env_timer_set(s->env, &s->grace, GRACE_NS);
    }
}

static void ask(struct zk_servers *s)
{
    for (size_t i = 0; i < s->count; i++) {
        struct server *server = &s->servers[i];
        if (server->lookup == NULL && !server->is_literal)
            server->lookup =
                env_find_addresses(s->env, server->host, server->port, on_found, server);
    }
    if (is_asking(s))
        env_timer_set(s->env, &s->again, s->is_urgent ? URGENT_NS : ROUTINE_NS);
}

static void ask_again(struct timer *timer, struct instant)
{
    ask(CONTAINER_OF(timer, struct zk_servers, again));
}

void zk_servers_look(struct zk_servers *s, bool is_urgent)
{
    s->is_urgent = is_urgent;
    env_timer_set(s->env, &s->again, is_urgent ? 0 : ROUTINE_NS);
}

const char *zk_servers_addresses(const struct zk_servers *s)
{
    return s->addresses;
}

// "host", "host:port", "[ip]:port"
static void read_server(struct server *server, char *text)
{
    char *colon = strrchr(text, ':');
    uint64_t port = PORT_DEFAULT;
    if (colon != NULL && strchr(colon, ']') == NULL &&
        text_parse_u64(colon + 1, &port, NULL) == 0 && port > 0 && port <= UINT16_MAX)
        *colon = '\0';
    size_t size = strlen(text);
    bool has_brackets = size > 2 && text[0] == '[' && text[size - 1] == ']';
    server->host = has_brackets ? mem_strndup(text + 1, size - 2) : mem_strdup(text);
    server->port = (uint16_t)port;
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    server->is_literal = getaddrinfo(server->host, NULL, &hints, &found) == 0;
    if (server->is_literal) {
        server->addresses = write_addresses(server, found);
        freeaddrinfo(found);
    }
}

struct zk_servers *zk_servers_new(struct env *env, const char *servers,
                                  void (*on_change)(void *ctx), void *ctx)
{
    struct zk_servers *s = mem_zalloc(sizeof(*s));
    s->env = env;
    s->on_change = on_change;
    s->ctx = ctx;
    s->again.run = ask_again;
    s->grace.run = on_grace_over;
    AUTO_FREE char *copy = mem_strdup(servers);
    char *rest = copy;
    bool has_names = false, has_literals = false;
    for (char *part; (part = strsep(&rest, ",")) != NULL && s->count < SERVERS_MAX;) {
        part = text_trim(part);
        if (*part == '\0')
            continue;
        struct server *server = &s->servers[s->count++];
        server->all = s;
        read_server(server, part);
        has_names = has_names || !server->is_literal;
        has_literals = has_literals || server->is_literal;
    }
    if (!has_names)
        join_addresses(s);
    else if (has_literals)
        env_timer_set(env, &s->grace, GRACE_NS);
    return s;
}

void zk_servers_free(struct zk_servers *s)
{
    if (s == NULL)
        return;
    env_timer_cancel(s->env, &s->again);
    env_timer_cancel(s->env, &s->grace);
    for (size_t i = 0; i < s->count; i++) {
        env_lookup_forget(s->servers[i].lookup);
        mem_free(s->servers[i].host);
        mem_free(s->servers[i].addresses);
    }
    mem_free(s->addresses);
    mem_free(s);
}
