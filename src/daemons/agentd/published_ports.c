// SPDX-License-Identifier: Apache-2.0

#include "agentd/published_ports.h"

#include <errno.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "auth/roster.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/network/port_aliases.h"
#include "container/network/port_set.h"
#include "container/network/repair.h"
#include "membership/membership.h"
#include "model/published_port.h"
#include "model/value.h"
#include "model/volume_labels.h"
#include "net/address.h"
#include "wire/shape.h"

#define RETRY_NS NS_PER_S

enum { FILE_SIZE_MAX = 4 << 20 };

struct published_ports {
    const struct agent_flags *flags;
    struct port_aliases *aliases;
    struct repair_timer *repair;
    struct env *env;
    char *path;
    struct resources *total; // as last seen
    char *list;              // its published ports
    char *saved;             // the list in the file; NULL: not known
    struct env_work *saving;
    bool has_warned; // of a failed save
    struct port_set held;
    struct timer retry;
};

// ---- the file ----

struct saving {
    struct env_work work;
    struct published_ports *ports;
    char *path, *list;
    int result;
    struct error err;
};

static void save(struct published_ports *ports);

static void save_on_thread(struct env_work *work)
{
    struct saving *s = CONTAINER_OF(work, struct saving, work);
    if (s->list[0] != '\0' || access(s->path, F_OK) == 0)
        s->result = file_replace(s->path, s->list, strlen(s->list), 0600, &s->err);
}

static void saving_free(struct env_work *work)
{
    struct saving *s = CONTAINER_OF(work, struct saving, work);
    mem_free(s->path);
    mem_free(s->list);
    mem_free(s);
}

static void on_saved(struct env_work *work)
{
    struct saving *s = CONTAINER_OF(work, struct saving, work);
    struct published_ports *ports = s->ports;
    ports->saving = NULL;
    mem_free(TAKE_PTR(ports->saved));
    if (s->result < 0 && !ports->has_warned)
        log_warning("Failed to save the published ports: %s", s->err.text);
    ports->has_warned = s->result < 0;
    if (s->result < 0) {
        env_timer_set(ports->env, &ports->retry, RETRY_NS);
    } else {
        ports->saved = TAKE_PTR(s->list);
        save(ports);
    }
    saving_free(work);
}

static void save(struct published_ports *ports)
{
    if (ports->saving != NULL || text_is_equal(ports->saved, ports->list))
        return;
    struct saving *s = mem_zalloc(sizeof(*s));
    s->work = (struct env_work){.run = save_on_thread, .done = on_saved, .drop = saving_free};
    s->ports = ports;
    s->path = mem_strdup(ports->path);
    s->list = mem_strdup(ports->list);
    ports->saving = &s->work;
    env_work_start(ports->env, ENV_POOL_SANDBOXES, &s->work);
}

// ---- which aliases are allowed ----

static const Mesos__V1__Value__Ranges *parse_ranges(const char *text, struct arena *arena)
{
    Mesos__V1__Value *value;
    return text != NULL && value_parse(text, arena, &value, NULL) == 0 ? value->ranges : NULL;
}

int published_ports_check_flag(const char *publishable_ports, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    if (publishable_ports == NULL || parse_ranges(publishable_ports, arena) != NULL)
        return 0;
    return error_set(err, -EINVAL,
                     "Flag 'publishable_ports' must be ranges such as [80-80,1024-9999], not '%s'",
                     publishable_ports);
}

static bool is_in(const char *ranges_text, uint64_t port, struct arena *arena)
{
    const Mesos__V1__Value__Ranges *ranges = parse_ranges(ranges_text, arena);
    WIRE_FOREACH (ranges, range, one)
        if (one->begin <= port && port <= one->end)
            return true;
    return false;
}

static bool has_port(const char *text, uint64_t port)
{
    struct address address;
    return text != NULL && address_parse(text, 1, &address, NULL) == 0 && address.port == port;
}

// Whether a daemon may need the port. It may only be stopped, and any node may become a master.
static bool is_for_daemons(const struct published_ports *ports, uint64_t port, struct arena *arena)
{
    // Private networks; master, agent and lock; DNS; mesos-marathon.
    static const char usual[] = "[789-789,5050-5052,8053-8053,8080-8080]";
    const struct roster *roster = membership_roster();
    if (roster != NULL)
        WIRE_FOREACH (roster_message(roster), masters, one)
            if (has_port(one->address, port) || has_port(one->service, port))
                return true;
    return is_in(usual, port, arena) || port == (uint64_t)ports->flags->container.dns_port;
}

// Returns the alias that a reservation asks for, or 0 if it has none that is allowed.
static uint16_t find_alias(const struct published_ports *ports, const Mesos__V1__Resource *reserved,
                           struct arena *arena)
{
    const char *text = volume_find_label(reserved, PUBLISHED_LABEL_ALIAS);
    AUTO_BUF struct buf offered = BUF_INIT;
    uint64_t port;
    if (text == NULL || text_parse_u64(text, &port, NULL) < 0 || port > UINT16_MAX)
        return 0;
    resources_put_ranges_text(ports->total, "ports", &offered);
    bool is_allowed = is_in(ports->flags->publishable_ports, port, arena) &&
                      !is_in(offered.data, port, arena) && !is_for_daemons(ports, port, arena);
    return is_allowed ? (uint16_t)port : 0;
}

// ---- following the resources ----

// Decides new aliases, and returns the text for the file.
static char *list_ports(struct published_ports *ports)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf list = BUF_INIT;
    AUTO_FREE struct port_alias *aliases = NULL;
    Mesos__V1__Resource **all;
    size_t count = resources_to_proto(ports->total, arena, RESOURCES_NEW_FORM, false, &all);
    size_t alias_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (strcmp(all[i]->name, "ports") != 0 ||
            volume_find_label(all[i], PUBLISHED_LABEL_APP) == NULL)
            continue;
        uint16_t alias = find_alias(ports, all[i], arena);
        WIRE_FOREACH (all[i]->ranges, range, range) {
            for (uint64_t port = range->begin; port <= range->end && port <= UINT16_MAX; port++) {
                buf_printf(&list, "%u\n", (unsigned)port);
                if (alias == 0)
                    continue;
                aliases = mem_realloc_array(aliases, alias_count + 1, sizeof(*aliases));
                aliases[alias_count++] =
                    (struct port_alias){.host_port = (uint16_t)port, .port = alias};
            }
        }
    }
    port_aliases_set(ports->aliases, aliases, alias_count);
    port_aliases_put(ports->aliases, &list);
    return mem_strdup(list.size > 0 ? list.data : "");
}

static void apply(struct published_ports *ports)
{
    if (!port_set_hold(&ports->held, ports->list))
        env_timer_set(ports->env, &ports->retry, RETRY_NS);
    save(ports);
}

static void on_retry(struct timer *timer, struct instant)
{
    apply(CONTAINER_OF(timer, struct published_ports, retry));
}

void published_ports_follow(struct published_ports *ports, const struct resources *total)
{
    if (resources_is_same(ports->total, total))
        return;
    resources_free(ports->total);
    ports->total = resources_copy(total);
    mem_free(ports->list);
    ports->list = list_ports(ports);
    apply(ports);
}

struct published_ports *published_ports_new(struct agent_daemon *d)
{
    struct published_ports *ports = mem_zalloc(sizeof(*ports));
    AUTO_FREE char *saved = NULL;
    ports->env = d->env;
    ports->flags = d->flags;
    ports->path = mem_printf("%s/meta/" PORT_SET_FILE, d->work_dir);
    (void)file_read(ports->path, FILE_SIZE_MAX, &saved, NULL, NULL);
    ports->aliases = port_aliases_new(d->containerizer, saved);
    if (containerizer_has_bridge(d->containerizer))
        ports->repair = repair_timer_new(d->containerizer);
    ports->total = resources_new();
    ports->retry.run = on_retry;
    return ports;
}

void published_ports_free(struct published_ports *ports)
{
    if (ports == NULL)
        return;
    env_timer_cancel(ports->env, &ports->retry);
    env_work_forget(ports->saving);
    repair_timer_free(ports->repair);
    port_aliases_free(ports->aliases);
    (void)port_set_hold(&ports->held, "");
    resources_free(ports->total);
    mem_free(ports->path);
    mem_free(ports->list);
    mem_free(ports->saved);
    mem_free(ports);
}
