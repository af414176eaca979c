// SPDX-License-Identifier: Apache-2.0
//
// The app /shop/web has two names, "web.shop" and "web-shop". The index has the second one as its
// key, because that can be computed from the first. Apps with the same key form a chain.

#include "marathon/names/names.h"

#include <errno.h>
#include <string.h>

#include "marathon/definition/id.h"
#include "marathon/instances/pod_tasks.h"
#include "marathon/names/names_text.h"
#include "marathon/scheduler/silent.h"

enum {
    SUFFIX_MAX = 150, // of "marathon.mesos", so that a task's name always fits before it
    AGENT_MAX = 20,   // of the agent's part of a task's name
    LAYOUTS_MAX = 16, // that are cached for an app
};

struct layout_port {
    const char *name; // as a label; "": none
    bool is_tcp, is_udp;
    int32_t container_port;
};

// The network of one configuration of an app. During an upgrade, tasks have different ones.
struct layout {
    struct layout *next;
    int64_t configured_at;
    enum network_mode mode;
    size_t port_count;
    struct layout_port *ports;
};

struct named_app {
    struct named_app *next;
    struct app *app;
    struct arena *arena; // of the layouts; NULL: none were needed yet
    struct layout *layouts;
    size_t layout_count;
};

struct names {
    char *domain, *framework;
    uint32_t ttl;
    struct map apps;    // "web-shop" -> struct named_app
    struct map parents; // "shop" -> size_t: how many apps have a name below it
    struct prng prng;
};

// ---- the index ----

char *names_key(struct arena *arena, const char *app_id)
{
    return names_label(arena, id_reverse(arena, app_id));
}

static void count_parents(struct names *names, const char *name, bool is_added)
{
    for (const char *dot = strchr(name, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        size_t *count = map_get(&names->parents, dot + 1);
        if (count == NULL) {
            count = mem_zalloc(sizeof(*count));
            map_put(&names->parents, dot + 1, count);
        }
        *count = is_added ? *count + 1 : *count - 1;
        if (*count == 0)
            mem_free(map_remove(&names->parents, dot + 1));
    }
}

void names_add(struct app *app)
{
    struct names *names = app->marathon->names;
    if (names == NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *name = id_reverse(arena, app->id);
    struct named_app *named = mem_zalloc(sizeof(*named));
    named->app = app;
    named->next = map_put(&names->apps, names_label(arena, name), named);
    count_parents(names, name, true);
}

void names_remove(struct app *app)
{
    struct names *names = app->marathon->names;
    if (names == NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *name = id_reverse(arena, app->id), *key = names_label(arena, name);
    struct named_app *first = map_remove(&names->apps, key), **at = &first;
    while ((*at)->app != app)
        at = &(*at)->next;
    struct named_app *named = *at;
    *at = named->next;
    if (first != NULL)
        map_put(&names->apps, key, first);
    arena_free(named->arena);
    mem_free(named);
    count_parents(names, name, false);
}

int names_begin(struct marathon *m, const char *domain, const char *framework, uint32_t ttl,
                struct error *err)
{
    AUTO_BUF struct buf labels = BUF_INIT;
    char *parts = arena_strdup(m->arena, framework);
    for (const char *part; (part = strsep(&parts, ".")) != NULL;) {
        const char *label = names_label(m->arena, part);
        buf_printf(&labels, "%s%s", labels.size > 0 && label[0] != '\0' ? "." : "", label);
    }
    if (!dns_is_name(domain) || domain[strspn(domain, "abcdefghijklmnopqrstuvwxyz0123456789-.")])
        return error_set(err, -EINVAL,
                         "'%s' is not a domain of small letters, digits and hyphens, with dots "
                         "between its labels",
                         domain);
    if (labels.size == 0)
        return error_set(err, -EINVAL, "The framework's name has no letter or digit");
    if (labels.size + 1 + strlen(domain) > SUFFIX_MAX)
        return error_set(err, -EINVAL,
                         "The framework's name and the domain together have more than %d letters",
                         SUFFIX_MAX);
    m->names = arena_zalloc(m->arena, sizeof(*m->names));
    m->names->domain = arena_strdup(m->arena, domain);
    m->names->framework = arena_strdup(m->arena, labels.data);
    m->names->ttl = ttl;
    prng_seed(&m->names->prng, ~m->options.seed);
    return 0;
}

void names_free(struct marathon *m)
{
    if (m->names == NULL)
        return;
    map_free(&m->names->apps);
    map_free(&m->names->parents);
}

// ---- the ports of a task ----

static struct layout *layout_new(const struct spec *spec, struct arena *arena)
{
    struct layout *layout = arena_zalloc(arena, sizeof(*layout));
    layout->mode = spec->mode;
    layout->port_count = spec->port_count;
    layout->ports = arena_calloc(arena, spec->port_count + 1, sizeof(*layout->ports));
    for (size_t at = 0; at < spec->port_count; at++) {
        const struct spec_port *port = &spec->ports[at];
        layout->ports[at] = (struct layout_port){
            .name = names_label(arena, port->name != NULL ? port->name : ""),
            .is_tcp = strstr(port->protocol, "tcp") != NULL,
            .is_udp = strstr(port->protocol, "udp") != NULL,
            .container_port = port->container_port,
        };
    }
    return layout;
}

// Uses the current definition if the task's own has expired.
static struct layout *layout_read(const struct instance *i, struct arena *arena)
{
    const struct kept_version *kept =
        instance_is_outdated(i) ? app_version_at(i->app, i->version) : NULL;
    AUTO_ARENA struct arena *scratch = kept != NULL ? arena_new(0, 0) : NULL;
    const Marathon__App *definition = app_parse(WIRE_GET(kept, text), scratch);
    if (definition == NULL)
        return layout_new(&i->app->current.spec, arena);
    struct spec spec;
    spec_read(scratch, definition, &spec);
    struct layout *layout = layout_new(&spec, arena);
    spec_free(&spec);
    return layout;
}

// The result is valid until the next call.
static const struct layout *layout_of(struct named_app *named, const struct instance *i)
{
    for (const struct layout *layout = named->layouts; layout != NULL; layout = layout->next)
        if (layout->configured_at == i->configured_at)
            return layout;
    if (named->arena == NULL || named->layout_count == LAYOUTS_MAX) {
        arena_free(named->arena);
        *named = (struct named_app){named->next, named->app, .arena = arena_new(256, 0)};
    }
    struct layout *layout = layout_read(i, named->arena);
    layout->configured_at = i->configured_at;
    layout->next = named->layouts;
    named->layout_count++;
    return named->layouts = layout;
}

// ---- one query ----

struct found {
    struct named_app *named;
    const struct instance *instance;
};

struct glue {
    struct list link;
    size_t name_at;
    const char *ip;
};

struct lookup {
    struct names *names;
    struct arena *arena;
    struct dns_response response;
    bool exists;
    bool is_slave; // the name is below "slave": it stands for agents' addresses and ports
    struct found *found;
    size_t found_count, found_capacity;
    struct list glue;
};

// Returns the agent's part of a task's name: "s3" for the id "...-S3".
static const char *agent_part(struct arena *arena, const struct instance *i)
{
    const char *dash = strrchr(i->agent_id, '-');
    return arena_printf(arena, "%.*s", AGENT_MAX,
                        names_label(arena, dash != NULL ? dash + 1 : i->agent_id));
}

// Returns the hash for the instance's task, or for a pod's container at that index.
static const char *hash_of(struct arena *arena, const struct instance *i, size_t container)
{
    AUTO_BUF struct buf id = BUF_INIT;
    if (i->task_count > 0)
        pod_put_task_id(i, &i->tasks[container], &id);
    else
        instance_put_task_id(i, &id);
    return names_hash(arena, id.data);
}

// `task` is "HASH-AGENT".
static bool has_task(struct arena *arena, const struct instance *i, const char *task)
{
    const char *dash = strchr(task, '-');
    if (dash - task != 5 || strcmp(dash + 1, agent_part(arena, i)) != 0)
        return false;
    for (size_t at = 0; at == 0 || at < i->task_count; at++)
        if (text_starts_with(task, hash_of(arena, i, at)))
            return true;
    return false;
}

// Collects the running instances of the apps with that name, or only those with `task`. An instance
// that is being killed keeps just its own name, which clients may still have from an SRV record.
static void find(struct lookup *l, const char *name, const char *task)
{
    const char *key = names_label(l->arena, name);
    for (struct named_app *named = map_get(&l->names->apps, key); named != NULL;
         named = named->next) {
        if (strcmp(name, key) != 0 && strcmp(name, id_reverse(l->arena, named->app->id)) != 0)
            continue;
        l->exists = l->exists || task == NULL;
        l->found_capacity += named->app->instance_count;
        l->found = mem_realloc_array(l->found, l->found_capacity + 1, sizeof(*l->found));
        bool takes_silent = task != NULL || silent_are_last_resort(named->app);
        LIST_FOREACH (&named->app->instances, struct instance, in_app, i)
            if ((i->state == INSTANCE_RUNNING || (takes_silent && silent_may_serve(i))) &&
                (task != NULL ? has_task(l->arena, i, task) : !i->is_killing))
                l->found[l->found_count++] = (struct found){named, i};
    }
    l->exists = l->exists || l->found_count > 0;
}

// Takes the collected instances in a random order, until the response is full.
static bool take_found(struct lookup *l, struct found *ret_found)
{
    if (l->found_count == 0 || l->response.is_full)
        return false;
    size_t at = prng_below(&l->names->prng, l->found_count);
    *ret_found = l->found[at];
    l->found[at] = l->found[--l->found_count];
    return true;
}

// Returns the addresses of the task's agent, or those of its container. Only a container network
// has addresses that other machines can reach; a bridge's are private to its agent.
static size_t addresses_of(const struct found *f, bool is_agent, char *const **ret_addresses)
{
    const struct instance *i = f->instance;
    enum network_mode mode = layout_of(f->named, i)->mode;
    // If the agent's address is not stored, a task on its network reports it.
    if (i->address_count > 0 &&
        (mode == NETWORK_CONTAINER ? !is_agent : mode == NETWORK_HOST && i->agent_ip == NULL)) {
        *ret_addresses = i->addresses;
        return i->address_count;
    }
    *ret_addresses = i->agent_ip != NULL ? &i->agent_ip : &i->host;
    return 1;
}

// `name` is "APP", "APP-HASH-AGENT" or "HASH-AGENT.APP".
static void answer_addresses(struct lookup *l, const char *name)
{
    const char *agent = strrchr(name, '-'), *dot = strchr(name, '.');
    const char *task = agent != NULL ? memrchr(name, '-', (size_t)(agent - name)) : NULL;
    find(l, name, NULL);
    if (l->found_count == 0 && task != NULL)
        find(l, arena_strndup(l->arena, name, (size_t)(task - name)), task + 1);
    if (l->found_count == 0 && dot != NULL && memchr(name, '-', (size_t)(dot - name)) != NULL)
        find(l, dot + 1, arena_strndup(l->arena, name, (size_t)(dot - name)));
    struct map seen = MAP_INIT;
    for (struct found f; take_found(l, &f);) {
        char *const *addresses;
        size_t count = addresses_of(&f, l->is_slave, &addresses);
        for (size_t at = 0; at < count; at++)
            if (map_put(&seen, addresses[at], l) == NULL)
                dns_add_address(&l->response, addresses[at]);
    }
    map_free(&seen);
}

static void note_glue(struct lookup *l, size_t name_at, const char *ip)
{
    struct glue *glue = arena_alloc(l->arena, sizeof(*glue));
    *glue = (struct glue){.name_at = name_at, .ip = ip};
    list_append(&l->glue, &glue->link);
}

// Returns the task's own name. The containers of a pod share their addresses, so the first one
// stands for all. A name that would be too long gets a label of its own for the task.
static const char *target_of(struct lookup *l, const struct instance *i, const char *name,
                             bool is_slave)
{
    const char *hash = hash_of(l->arena, i, 0), *agent = agent_part(l->arena, i);
    const char *suffix = arena_printf(l->arena, "%s%s.%s", l->names->framework,
                                      is_slave ? ".slave" : "", l->names->domain);
    const char *target = arena_printf(l->arena, "%s-%s-%s.%s", name, hash, agent, suffix);
    return dns_is_name(target) ? target
                               : arena_printf(l->arena, "%s-%s.%s.%s", hash, agent,
                                              names_label(l->arena, name), suffix);
}

// Adds the task's ports of that protocol, or only the one named `port_name`.
static void add_ports(struct lookup *l, const struct found *f, const char *name,
                      const char *port_name, bool is_tcp)
{
    const struct instance *i = f->instance;
    const struct layout *layout = layout_of(f->named, i);
    bool has_glue[2] = {false, false};
    for (size_t at = 0; at < layout->port_count && at < i->port_count; at++) {
        const struct layout_port *port = &layout->ports[at];
        bool is_mapped = i->ports[at] > 0;
        if ((port_name != NULL && strcmp(port_name, port->name) != 0) || !(l->is_slave ? is_mapped
                                                                           : is_tcp ? port->is_tcp
                                                                                    : port->is_udp))
            continue;
        // A host port is reached at the agent's address, even if the container has its own.
        bool is_slave = l->is_slave || (is_mapped && layout->mode == NETWORK_CONTAINER);
        size_t name_at =
            dns_add_srv(&l->response, (uint16_t)(is_mapped ? i->ports[at] : port->container_port),
                        target_of(l, i, name, is_slave));
        char *const *addresses;
        size_t count = has_glue[is_slave] ? 0 : addresses_of(f, is_slave, &addresses);
        for (size_t n = 0; n < count; n++)
            note_glue(l, name_at, addresses[n]);
        has_glue[is_slave] = l->exists = true;
    }
}

// `name` is "_APP" or "_PORT._APP".
static void answer_ports(struct lookup *l, char *name, bool is_tcp)
{
    char *dot = strchr(name, '.');
    const char *port_name = NULL;
    if (name[0] != '_')
        return;
    if (dot != NULL && dot[1] == '_' && dot > name + 1) {
        *dot = '\0';
        port_name = name + 1;
        name = dot + 1;
    }
    find(l, name + 1, NULL);
    l->exists = l->exists && port_name == NULL;
    for (struct found f; take_found(l, &f);)
        add_ports(l, &f, name + 1, port_name, is_tcp);
}

// Cuts ".suffix" off the name. Returns false if the name does not lie below `suffix`.
static bool cut(char *name, const char *suffix)
{
    if (strlen(name) == strlen(suffix) || !dns_is_in(name, suffix))
        return false;
    name[strlen(name) - strlen(suffix) - 1] = '\0';
    return true;
}

// The task's name "web.shop-HASH-AGENT" has the parent "shop-HASH-AGENT".
static bool is_above_task(const struct lookup *l, const char *name)
{
    const char *agent = strrchr(name, '-');
    const char *task = agent != NULL ? memrchr(name, '-', (size_t)(agent - name)) : NULL;
    return task != NULL && agent - task == 1 + 5 &&
           map_get_n(&l->names->parents, name, (size_t)(task - name)) != NULL;
}

static void answer_app(struct lookup *l, char *name)
{
    l->is_slave = cut(name, arena_printf(l->arena, "%s.slave", l->names->framework));
    if (!l->is_slave && !cut(name, l->names->framework))
        return;
    bool is_tcp = cut(name, "_tcp"), is_srv = is_tcp || cut(name, "_udp");
    bool is_parent = map_has(&l->names->parents, name) || (!is_srv && is_above_task(l, name)) ||
                     (!is_srv && (strcmp(name, "_tcp") == 0 || strcmp(name, "_udp") == 0));
    if (is_srv)
        answer_ports(l, name, is_tcp);
    else
        answer_addresses(l, name);
    l->exists = l->exists || is_parent;
}

// Answers for the master and the service. Returns false if the answer is not known.
static bool answer_host(struct lookup *l, const struct names_hosts *hosts, const char *name)
{
    const char *framework = l->names->framework;
    const struct {
        const char *name, *target; // the latter for an SRV record
        bool is_master;
    } rows[] = {
        {"leader", NULL, true},
        {"master", NULL, true},
        {"_leader._tcp", "leader", true},
        {"_leader._udp", "leader", true},
        {"ns1", NULL, false},
        {framework, NULL, false},
        {arena_printf(l->arena, "_framework._tcp.%s", framework), framework, false},
    };
    // A resolver may conclude from NXDOMAIN that no name below exists either (RFC 8020).
    l->exists = dns_is_in(arena_printf(l->arena, "%s.slave", framework), name);
    for (size_t n = 0; n < ARRAY_COUNT(rows); n++) {
        const char *ip = rows[n].is_master ? hosts->master_ip : hosts->service_ip;
        uint16_t port = rows[n].is_master ? hosts->master_port : hosts->service_port;
        l->exists = l->exists || dns_is_in(rows[n].name, name);
        if (strcmp(rows[n].name, name) != 0)
            continue;
        if (ip == NULL)
            return false;
        if (rows[n].target == NULL) {
            dns_add_address(&l->response, ip);
        } else {
            const char *target = arena_printf(l->arena, "%s.%s", rows[n].target, l->names->domain);
            note_glue(l, dns_add_srv(&l->response, port, target), ip);
        }
    }
    return true;
}

void names_answer(struct marathon *m, const struct names_hosts *hosts,
                  const struct dns_query *query, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct names *names = m->names;
    struct lookup l = {.names = names, .arena = arena};
    char *name = arena_strdup(arena, query->name);
    list_init(&l.glue);
    l.response = dns_begin(query, names->ttl, out);
    if (!cut(name, names->domain)) {
        l.exists = true;
        if (query->type == DNS_SOA || query->type == DNS_NS || query->type == DNS_ANY)
            dns_add_zone(&l.response, DNS_ANSWER, query->type == DNS_NS ? DNS_NS : DNS_SOA,
                         names->domain);
    } else if (!answer_host(&l, hosts, name)) {
        dns_respond_empty(query, DNS_SERVFAIL, out);
        return;
    } else {
        bool is_host = l.exists;
        answer_app(&l, name);
        l.exists = l.exists || is_host;
    }
    if (l.response.counts[DNS_ANSWER] == 0)
        dns_add_zone(&l.response, DNS_AUTHORITY, DNS_SOA, names->domain);
    LIST_FOREACH (&l.glue, struct glue, link, glue)
        dns_add_glue(&l.response, glue->name_at, glue->ip);
    dns_finish(&l.response, l.exists ? DNS_NOERROR : DNS_NXDOMAIN);
    mem_free(l.found);
}
