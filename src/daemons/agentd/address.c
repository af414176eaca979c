// SPDX-License-Identifier: Apache-2.0
//
// The address and host name of an agent without --ip. They are chosen when the first link to a
// master opens, and then stay. The master takes an agent that returns with others for a copy, and
// has it end its tasks. So the first of these counts:
//
//   1. the address of the Apache Mesos agent that this one has taken over
//   2. the former address, if an executor has outlived the restart
//   3. the former address, if the machine still has it and it is not loopback
//   4. our end of the link, if that is not loopback
//   5. the machine's address (env/own_address.h), if the master beside us listens there too
//   6. our end of the link: no other machine can reach this master
//
// In a secure cluster a node is its key. Its agent starts as it was known, also with other flags.
// When a link opens to a leader that allows it, the agent moves: to what its flags say, or to our
// end of the link if the machine has lost its address. If that address comes back, so does the
// agent.

#include <string.h>

#include "agentd/daemon.h"
#include "agentd/master_probe.h"
#include "base/host.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/own_address.h"
#include "membership/membership.h"
#include "replica/follow/master_list.h"
#include "replica/zookeeper/zk.h"

static void tell_core(struct agent_daemon *d)
{
    agent_link_opened(d->agent, env_now(d->env));
    agent_daemon_touch(d);
}

static bool may_move(const struct agent_daemon *d)
{
    return membership_roster() != NULL &&
           (d->agent->info->id == NULL || agent_link_connection(d->link) != 0);
}

// Rewrites the contact files, in which executors without a socket find the agent's address.
static void tell_executors(struct agent_daemon *d)
{
    MAP_FOREACH (&d->agent->containers, entry) {
        const struct agent_executor *e = entry->value;
        struct error err;
        if (e->state != EXECUTOR_TERMINATED && agent_contacts_renew(d, e, &err) < 0)
            log_warning("Executor '%s' cannot be told of the new address: %s", e->id, err.text);
    }
}

static void on_name(void *ctx, const char *name)
{
    struct agent_daemon *d = ctx;
    bool has_moved = d->agent->kept_ip != NULL && strcmp(d->agent->kept_ip, d->local_ip) != 0;
    d->name_lookup = NULL;
    d->is_address_known = true;
    agent_set_address(d->agent, d->local_ip, name != NULL ? name : d->local_ip);
    agent_keep_address(d->agent);
    agent_survivors_note_ip(d);
    if (has_moved && membership_roster() != NULL)
        tell_executors(d);
    api_router_add_name(d->router, d->agent->info->hostname);
    log_info("This agent is %s at %s", d->agent->info->hostname, d->local_ip);
    tell_core(d);
}

static void take_ip(struct agent_daemon *d, const char *ip)
{
    const struct daemon_flags *flags = &d->flags->daemon;
    d->local_ip = arena_strdup(d->arena, ip);
    if (flags->hostname != NULL ? membership_roster() != NULL && !may_move(d)
                                : text_is_equal(ip, d->agent->kept_ip))
        on_name(d, d->agent->info->hostname);
    else if (flags->hostname == NULL && flags->hostname_lookup)
        d->name_lookup = env_find_name(d->env, d->local_ip, on_name, d);
    else
        on_name(d, flags->hostname);
}

// The address under which the agent's id is known, or NULL. Earlier releases have no checkpoint of
// it. They left a note in the runtime directory, or only their host name.
static const char *find_former_ip(struct agent_daemon *d, const char *link_ip)
{
    const char *name = d->agent->info->hostname;
    if (d->agent->info->id == NULL || d->agent->kept_ip != NULL)
        return d->agent->info->id != NULL ? d->agent->kept_ip : NULL;
    AUTO_FREE char *noted = agent_survivors_read_ip(d);
    if (noted != NULL)
        return arena_strdup(d->arena, noted);
    if (d->flags->daemon.hostname != NULL)
        return link_ip;
    return strcmp(name, "localhost") == 0 || strcmp(name, "127.0.0.1") == 0 ? "127.0.0.1" : NULL;
}

static void keep_for_executors(struct agent_daemon *d, const char *ip)
{
    if (host_is_loopback(ip) || !own_address_is_here(ip)) {
        log_warning("This agent stays at %s for the sake of its running tasks, though other "
                    "machines may not reach it there. It chooses anew when it starts without "
                    "tasks: drain it and restart it",
                    ip);
    }
    take_ip(d, ip);
}

static void on_found(void *ctx, const char *ip)
{
    struct agent_daemon *d = ctx;
    d->address_search = NULL;
    take_ip(d, ip != NULL && own_address_is_served(ip, d->master_port) ? ip : d->local_ip);
}

// Lists the masters, or else the ZooKeeper servers. The caller frees the list.
static char *list_peers(const char *flag)
{
    AUTO_FREE char *copy = mem_strdup(flag);
    const char *text = text_trim(copy);
    AUTO_BUF struct buf peers = BUF_INIT;
    struct master_list masters;
    struct zk_url url;
    if (zk_url_parse(text, &url, NULL) == 0) {
        buf_puts(&peers, url.servers);
        zk_url_free(&url);
    } else if (master_list_parse(text, &masters, NULL) == 0) {
        master_list_put(&masters, &peers);
    }
    return buf_take(&peers);
}

static bool is_lost_ip_back(const struct agent_daemon *d)
{
    return d->lost_ip != NULL && strcmp(d->lost_ip, d->agent->ip) != 0 &&
           own_address_is_here(d->lost_ip);
}

// Whether some framework lacks `checkpoint`. The master ends its tasks when the link closes.
static bool has_tasks_without_checkpoint(const struct agent_daemon *d)
{
    MAP_FOREACH (&d->agent->frameworks, entry)
        if (!((const struct agent_framework *)entry->value)->info->checkpoint)
            return true;
    return false;
}

static void connect_anew(struct agent_daemon *d)
{
    d->link_ip[0] = '\0';
    agent_link_connect_anew(d->link);
}

static void on_master_reached(void *ctx)
{
    struct agent_daemon *d = ctx;
    if (!own_address_is_gone(d->link_ip))
        return;
    log_warning("This machine has lost the address %s. The agent connects anew", d->link_ip);
    connect_anew(d);
}

// Probes the masters while the link's own address is gone; otherwise only missed pings would tell.
// The link survives a short loss, and ends only once a master answers by another address.
static void look_for_loss(struct timer *timer, struct instant now)
{
    struct agent_daemon *d = CONTAINER_OF(timer, struct agent_daemon, address_timer);
    env_timer_set(d->env, timer, NS_PER_S);
    if (!own_address_is_gone(d->link_ip))
        d->link_ip_seen_at = now.mono;
    if (now.mono - d->link_ip_seen_at >= OWN_ADDRESS_PATIENCE_NS)
        master_probe_ask(d->master_probe);
    else if (d->link_ip[0] != '\0' && is_lost_ip_back(d) && may_move(d) && d->name_lookup == NULL &&
             !has_tasks_without_checkpoint(d))
        connect_anew(d);
}

// Returns the address that a member's agent should move to, or NULL if it should stay for now.
static const char *find_move(struct agent_daemon *d, const char *link_ip)
{
    const char *present = d->is_address_known ? d->agent->ip : find_former_ip(d, link_ip);
    const char *wanted = agent_setup_ip(d->flags), *name = d->flags->daemon.hostname;
    if (present == NULL)
        return NULL;
    if (wanted == NULL && is_lost_ip_back(d))
        wanted = d->lost_ip;
    if (wanted == NULL && *link_ip != '\0' && !host_is_loopback(link_ip) &&
        own_address_is_gone(present)) {
        wanted = link_ip;
        d->lost_ip = arena_strdup(d->arena, present);
    }
    if (wanted != NULL && strcmp(wanted, present) != 0)
        return wanted;
    bool is_renamed = name != NULL && !text_is_equal_nocase(name, d->agent->info->hostname);
    return d->is_address_known && is_renamed ? present : NULL;
}

void agent_address_start(struct agent_daemon *d)
{
    if (membership_roster() != NULL) {
        d->master_probe = master_probe_new(d->env, on_master_reached, d);
        d->address_timer.run = look_for_loss;
        env_timer_set(d->env, &d->address_timer, NS_PER_S);
        if (d->is_address_known && d->agent->kept_ip != NULL)
            agent_set_address(d->agent, d->agent->kept_ip, NULL);
    }
    if (d->is_address_known) {
        agent_keep_address(d->agent);
        return;
    }
    AUTO_FREE char *peers = list_peers(d->flags->master); // it may read a file
    d->peers = arena_strdup(d->arena, peers);
}

void agent_address_link_opened(struct agent_daemon *d, const char *link_ip, uint16_t master_port)
{
    const char *wanted = membership_roster() != NULL ? find_move(d, link_ip) : NULL;
    if (membership_roster() != NULL)
        text_format(d->link_ip, sizeof(d->link_ip), "%s",
                    own_address_is_gone(link_ip) ? "" : link_ip);
    if (wanted != NULL) {
        take_ip(d, wanted);
        return;
    }
    if (d->is_address_known || *link_ip == '\0') {
        tell_core(d);
        return;
    }
    const char *inherited = agent_takeover_find_ip(d, "");
    const char *former = find_former_ip(d, link_ip);
    if (*inherited != '\0') {
        take_ip(d, inherited);
    } else if (former != NULL && d->has_survivors) {
        keep_for_executors(d, former);
    } else if (former != NULL && !host_is_loopback(former) && own_address_is_here(former)) {
        take_ip(d, former);
    } else if (!host_is_loopback(link_ip)) {
        take_ip(d, link_ip);
    } else {
        d->local_ip = arena_strdup(d->arena, link_ip);
        d->master_port = master_port;
        d->address_search = own_address_search(d->env, d->peers, on_found, d);
    }
}

void agent_address_forget(struct agent_daemon *d)
{
    env_lookup_forget(TAKE_PTR(d->name_lookup));
    own_address_forget(TAKE_PTR(d->address_search));
}
