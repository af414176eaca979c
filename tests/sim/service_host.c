// SPDX-License-Identifier: Apache-2.0
//
// The shell of a simulated mesos-marathon, which does what src/daemons/marathond/server.c does:
// calls and answers are held until what the core wrote before them is durable, and a process that
// leads no more ends. Its state is in the simulated ZooKeeper, or on a disk that loses its tail in
// a crash. Processes are killed, stopped, paused and cut off at any moment, and come back.

#include "sim/services.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "replica/zookeeper/election.h"
#include "replica/zookeeper/store_zookeeper.h"
#include "sim/ledger.h"
#include "sim/process.h"
#include "sim/restores.h"
#include "sim/shop.h"

// What the core asked for: a call, or the answer to a user.
struct service_effect {
    struct list link;
    service_told_fn *told; // NULL: it is a call
    uint64_t number;       // of an answer
    Mesos__V1__Scheduler__Call__Type call;
    struct buf bytes;
};

struct service_batch {
    struct list link;
    struct service_host *host;
    uint64_t token; // of the disk
    struct list effects;
};

struct service_probe {
    struct list link;
    struct timer timer;
    struct service_host *host;
    char *instance_id;
};

static size_t number_of(const struct service_host *host)
{
    return HOSTS_MAX - SERVICE_HOSTS_MAX + host->index;
}

struct instant service_now(const struct services *s)
{
    return sim_skewed_now(s->sim, s->skew_ns);
}

// ---- chance ----

uint64_t service_draw(struct services *s, uint64_t bound)
{
    return prng_below(&s->prng, bound);
}

bool service_chance(struct services *s, double probability)
{
    return prng_unit(&s->prng) < probability;
}

int64_t service_spread(struct services *s, int64_t least, int64_t most)
{
    unsigned bits = 0;
    while (bits < 62 && (INT64_C(1) << bits) < most / least)
        bits++;
    int64_t top = least << service_draw(s, bits + 1);
    top = top < most ? top : most;
    return least + (int64_t)service_draw(s, (uint64_t)(top - least) + 1);
}

// ---- effects ----

static void free_effect(struct service_effect *e)
{
    list_remove(&e->link);
    buf_free(&e->bytes);
    mem_free(e);
}

static void free_batch(struct service_batch *batch)
{
    LIST_FOREACH (&batch->effects, struct service_effect, link, e)
        free_effect(e);
    list_remove(&batch->link);
    mem_free(batch);
}

static void let_go(struct service_host *host, struct list *effects)
{
    LIST_FOREACH (effects, struct service_effect, link, e) {
        if (e->told != NULL)
            e->told(host, e->number);
        else
            service_link_send(host, e->call, &e->bytes);
        free_effect(e);
    }
}

static void move_effects(struct list *from, struct list *to)
{
    LIST_FOREACH (from, struct service_effect, link, e) {
        list_remove(&e->link);
        list_append(to, &e->link);
    }
}

static void on_call(void *ctx, const Mesos__V1__Scheduler__Call *call)
{
    struct service_host *host = ctx;
    struct service_effect *e = mem_zalloc(sizeof(*e));
    e->call = call->type;
    wire_encode(&call->base, &e->bytes);
    list_append(&host->effects, &e->link);
    if (host->all->restores != NULL)
        restore_books_call(host->all->restores, call);
    else if (host->all->shop != NULL)
        shop_note_call(host->all->shop, call);
    else if (!host->all->sim->config.is_scripted)
        service_books_call(host, call);
    if (host->all->sim->config.has_scavengers)
        work_preempt_call(host, call);
}

void service_answer_later(struct service_host *host, service_told_fn *told, uint64_t number)
{
    struct service_effect *e = mem_zalloc(sizeof(*e));
    e->told = told;
    e->number = number;
    list_append(&host->effects, &e->link);
    service_host_touch(host);
}

static bool is_heard(void *ctx)
{
    (void)ctx;
    return false;
}

static void on_publish(void *ctx, const char *type, const struct buf *json)
{
    (void)ctx;
    (void)type;
    (void)json;
}

// ---- readiness checks ----

static void free_probe(struct service_probe *p)
{
    env_timer_cancel(p->host->env, &p->timer);
    list_remove(&p->link);
    mem_free(p->instance_id);
    mem_free(p);
}

static void on_probed(struct timer *timer, struct instant now)
{
    (void)now;
    struct service_probe *p = CONTAINER_OF(timer, struct service_probe, timer);
    struct service_host *host = p->host;
    bool is_ready = host->all->sim->calm || service_chance(host->all, 0.5);
    struct belief *belief = map_get(&host->beliefs, p->instance_id);
    if (belief != NULL && is_ready && belief->is_there)
        belief->is_ready = true;
    marathon_take_probe(host->core, p->instance_id, is_ready ? 200 : 503, "text/plain", "",
                        service_now(host->all));
    free_probe(p);
    service_host_touch(host);
}

static void on_probe(void *ctx, const struct marathon_probe *order)
{
    struct service_host *host = ctx;
    struct service_probe *p = mem_zalloc(sizeof(*p));
    struct belief *belief = map_get(&host->beliefs, order->id);
    if (belief != NULL)
        belief->is_ready = false; // not before it answers
    p->host = host;
    p->instance_id = mem_strdup(order->id);
    p->timer.run = on_probed;
    list_append(&host->probes, &p->link);
    env_timer_set(host->env, &p->timer, service_spread(host->all, NS_PER_MS, NS_PER_S));
}

// ---- writes ----

static void batch_is_durable(struct service_batch *batch)
{
    struct service_host *host = batch->host;
    list_remove(&batch->link);
    let_go(host, &batch->effects);
    service_host_touch(host);
    free_batch(batch);
}

static bool was_lost(const struct service_host *host, int result)
{
    return result == -ENOENT && host->env->number <= host->all->sim->registry.forgot_at;
}

static void on_store_answered(void *ctx, int result, const struct error *err)
{
    struct service_batch *batch = ctx;
    struct service_host *host = batch->host;
    if (result == 0) {
        batch_is_durable(batch);
        return;
    }
    if (result != -ESTALE && result != -ETIMEDOUT && !was_lost(host, result))
        sim_fail(host->all->sim, "service %zu cannot write its state: %s", host->index, err->text);
    free_batch(batch);
    service_host_give_up(host, err->text);
}

static void on_disk_applied(struct sim *sim, uint64_t token)
{
    struct service_host *host = &sim->services->hosts[0];
    LIST_FOREACH (&host->batches, struct service_batch, link, batch) {
        if (batch->token == token) {
            batch_is_durable(batch);
            break;
        }
    }
}

static const struct disk_ops disk_ops = {.name = "services' disk", .applied = on_disk_applied};

static void on_apply(void *ctx, const struct marathon_item *items, size_t count)
{
    struct service_host *host = ctx;
    struct services *s = host->all;
    struct service_batch *batch = mem_zalloc(sizeof(*batch));
    batch->host = host;
    batch->token = ++s->next_token;
    list_init(&batch->effects);
    list_append(&host->batches, &batch->link);
    move_effects(&host->effects, &batch->effects);
    for (size_t i = 0; i < count && s->restores == NULL; i++)
        service_restore_check_write(host, items[i].key);
    for (size_t i = 0; i < count && s->shop != NULL; i++)
        shop_note_write(s->shop, items[i].key);
    if (host->store != NULL) {
        struct store_item *copy = mem_calloc(count + 1, sizeof(*copy));
        for (size_t i = 0; i < count; i++)
            copy[i] = (struct store_item){
                .key = items[i].key, .value = items[i].value, .size = items[i].size};
        store_apply(host->store, copy, count, on_store_answered, batch);
        mem_free(copy);
    } else {
        struct master_item *copy = mem_calloc(count + 1, sizeof(*copy));
        for (size_t i = 0; i < count; i++)
            copy[i] = (struct master_item){
                .key = items[i].key, .value = items[i].value, .size = items[i].size};
        disk_apply(&s->disk, copy, count, batch->token);
        mem_free(copy);
    }
}

// ---- the turn ----

static void step(struct service_host *host, struct instant now)
{
    if (marathon_next(host->core) <= now.mono)
        marathon_step(host->core, now);
    if (host->all->shop != NULL)
        shop_follow_step(host->all->shop);
    pool_check_table(host->all->sim, host->core);
    if (list_is_empty(&host->batches))
        let_go(host, &host->effects);
    else
        move_effects(&host->effects,
                     &LIST_ENTRY(host->batches.previous, struct service_batch, link)->effects);
    int64_t next = marathon_next(host->core);
    if (next <= now.mono)
        service_host_touch(host);
    else if (next == INT64_MAX)
        env_timer_cancel(host->env, &host->step);
    else
        env_timer_set(host->env, &host->step, next - now.mono);
}

static void end_turn(struct env_hook *hook, struct instant now)
{
    struct service_host *host = CONTAINER_OF(hook, struct service_host, turn);
    if (host->failed)
        return;
    (void)now;
    if (host->recovered)
        step(host, service_now(host->all));
    if (host->store != NULL)
        store_flush(host->store);
    if (host->failed)
        return;
    if (host->is_forgotten && list_is_empty(&host->batches)) {
        host->is_forgotten = false;
        service_link_begin(host);
    }
    if (host->store != NULL && store_is_pending(host->store))
        service_host_touch(host);
}

void service_host_touch(struct service_host *host)
{
    if (host->core != NULL && !host->failed)
        env_at_turn_end(host->env, &host->turn);
}

static void on_step(struct timer *timer, struct instant now)
{
    (void)now;
    service_host_touch(CONTAINER_OF(timer, struct service_host, step));
}

// ---- leading ----

static void recover(struct service_host *host, const struct marathon_item *items, size_t count)
{
    struct services *s = host->all;
    struct error err;
    if (marathon_recover(host->core, items, count, service_now(s), &err) < 0)
        sim_fail(s->sim, "the services' state cannot be read: %s", err.text);
    TRACE(s->sim, "service %zu leads", host->index);
    mark(s->sim, MARK_SERVICE_LED);
    host->recovered = true;
    service_restore_resume(host);
    if (s->sim->config.is_scripted) {
        s->owner = host->env->number;
    } else {
        users_look_at_read(host);
        service_books_begin(host);
    }
    if (s->restores != NULL)
        restores_resume(s->restores);
    if (s->shop != NULL)
        shop_resume(s->shop);
    work_queue_read(host);
    service_link_begin(host);
    service_host_touch(host);
}

static void on_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                      const struct error *err)
{
    struct service_host *host = ctx;
    struct sim *sim = host->all->sim;
    if (result < 0) {
        if (result != -ESTALE && result != -ETIMEDOUT && !was_lost(host, result))
            sim_fail(sim, "service %zu cannot read its state: %s", host->index, err->text);
        service_host_give_up(host, err->text);
        return;
    }
    struct marathon_item *copy = arena_calloc(sim->scratch, count + 1, sizeof(*copy));
    for (size_t i = 0; i < count; i++)
        copy[i] = (struct marathon_item){
            .key = items[i].key, .value = items[i].value, .size = items[i].size};
    recover(host, copy, count);
}

static void begin_leading(struct service_host *host)
{
    struct sim *sim = host->all->sim;
    host->leads = true;
    if (host->store == NULL) {
        struct master_item *items;
        size_t count = disk_load(&host->all->disk, sim->scratch, &items);
        struct marathon_item *copy = arena_calloc(sim->scratch, count + 1, sizeof(*copy));
        for (size_t i = 0; i < count; i++)
            copy[i] = (struct marathon_item){
                .key = items[i].key, .value = items[i].value, .size = items[i].size};
        recover(host, copy, count);
        return;
    }
    AUTO_BUF struct buf znode = BUF_INIT;
    CHECK(election_put_znode(host->election, &znode));
    store_set_leader(host->store, znode.data);
    store_load(host->store, on_loaded, host);
    service_host_touch(host);
}

static void on_leader_changed(void *ctx, const Mesos__V1__MasterInfo *leader, bool is_self)
{
    struct service_host *host = ctx;
    (void)leader;
    if (host->failed)
        return;
    if (host->leads && !is_self)
        service_host_give_up(host, "it leads no more");
    else if (!host->leads && is_self)
        begin_leading(host);
}

static void on_election_failed(void *ctx, const struct error *why)
{
    struct service_host *host = ctx;
    sim_fail(host->all->sim, "service %zu cannot contend: %s", host->index, why->text);
}

// ---- the life of a process ----

static void make_core(struct service_host *host)
{
    struct marathon_effects effects = {.apply = on_apply,
                                       .call = on_call,
                                       .probe = on_probe,
                                       .list_tasks = service_tasks_ask,
                                       .list_nodes = service_nodes_ask,
                                       .publish = on_publish,
                                       .is_heard = is_heard};
    if (host->all->sim->config.has_restores) {
        effects.list_agents = service_nodes_ask_presence;
        effects.ask_agent = restore_copies_ask;
    }
    if (host->all->shop != NULL)
        effects.list_agents = service_nodes_ask_presence;
    struct marathon_options options;
    marathon_options_init(&options);
    options.role = host->all->role;
    options.versions_max = 5;
    options.heeds_maintenance = host->all->has_moves;
    options.headroom = host->all->sim->config.is_pool || host->all->sim->seed % 3 == 0 ? 0.2 : 0;
    options.seed = prng_u64(&host->all->prng);
    host->core = marathon_new(&options, &effects, host);
}

static void start(struct timer *timer, struct instant now)
{
    static const struct election_callbacks callbacks = {.on_leader = on_leader_changed,
                                                        .on_failed = on_election_failed};
    (void)now;
    struct service_host *host = CONTAINER_OF(timer, struct service_host, start);
    struct sim *sim = host->all->sim;
    char id[32], hostname[32];
    snprintf(id, sizeof(id), "service-%zu:8080", host->index);
    snprintf(hostname, sizeof(hostname), "service-%zu", host->index);
    host->env = process_new(sim, number_of(host));
    host->leads = host->recovered = host->failed = host->is_forgotten = false;
    TRACE(sim, "service %zu begins as process %llu", host->index,
          (unsigned long long)host->env->number);
    make_core(host);
    Mesos__V1__MasterInfo info = MESOS__V1__MASTER_INFO__INIT;
    info.id = id;
    info.ip = 0x0a000200u + (uint32_t)host->index;
    info.port = 8080;
    info.hostname = hostname;
    struct election_options election = {.session_timeout_ns = sim->config.session_timeout_ns,
                                        .candidate = &info};
    if (host->all->is_in_zoo) {
        election.url = "zk://zoo:2181/marathon";
        struct store_zookeeper_options store = {
            .url = election.url,
            .session_timeout_ns = sim->config.session_timeout_ns,
            .fetch_timeout_ns = 10 * NS_PER_S,
            .store_timeout_ns = 10 * NS_PER_S,
        };
        CHECK(store_zookeeper_new(host->env, &store, &host->store, NULL) == 0);
    }
    CHECK(election_new(host->env, &election, &callbacks, host, &host->election, NULL) == 0);
}

static void forget(struct service_host *host, bool is_crash)
{
    LIST_FOREACH (&host->probes, struct service_probe, link, probe)
        free_probe(probe);
    service_link_end(host, is_crash);
    service_tasks_end(host);
    service_nodes_end(host);
    host->election = election_free(host->election);
    host->store = store_free(host->store);
    restores_forget_process(host->all->restores);
    host->core = marathon_free(host->core);
    env_timer_cancel(host->env, &host->step);
    env_hook_cancel(&host->turn);
    host->env = process_free(host->env);
    LIST_FOREACH (&host->effects, struct service_effect, link, e)
        free_effect(e);
    LIST_FOREACH (&host->batches, struct service_batch, link, batch)
        free_batch(batch);
    service_books_free(host);
    host->leads = host->recovered = false;
}

static void start_later(struct service_host *host, int64_t delay_ns)
{
    host->start.run = start;
    if (!host->all->is_gone)
        after(host->all->sim, &host->start, delay_ns);
}

static void on_ended(struct timer *timer, struct instant now)
{
    struct service_host *host = CONTAINER_OF(timer, struct service_host, start);
    struct sim *sim = host->all->sim;
    int64_t paused = sim->net.paused_until[number_of(host)];
    if (paused > now.mono) {
        timer_set(&sim->timers, timer, paused);
        return;
    }
    TRACE(sim, "service %zu ends", host->index);
    forget(host, false);
    if (!host->all->is_in_zoo)
        disk_crash(&host->all->disk);
    net_leave_host(sim, number_of(host));
    start_later(host, service_spread(host->all, 100 * NS_PER_MS, 60 * NS_PER_S));
}

void service_host_give_up(struct service_host *host, const char *why)
{
    if (host->failed)
        return;
    TRACE(host->all->sim, "service %zu gives up: %s", host->index, why);
    host->failed = true;
    host->start.run = on_ended;
    after(host->all->sim, &host->start, 0);
}

void service_host_crash(struct service_host *host)
{
    struct sim *sim = host->all->sim;
    if (host->core == NULL)
        return;
    TRACE(sim, "service %zu crashes", host->index);
    mark(sim, MARK_SERVICE_CRASHED);
    timer_cancel(&sim->timers, &host->start);
    host->env->is_crashed = true;
    forget(host, true);
    net_crash_host(sim, number_of(host), service_chance(host->all, 0.2));
    if (!host->all->is_in_zoo)
        disk_crash(&host->all->disk);
    start_later(host, service_spread(host->all, 10 * NS_PER_MS, 120 * NS_PER_S));
}

struct service_host *service_leading(const struct services *s)
{
    size_t first = s->last_number % s->host_count;
    for (size_t i = 0; i < s->host_count; i++) {
        const struct service_host *host = &s->hosts[(first + i) % s->host_count];
        if (host->recovered && !host->failed &&
            s->sim->net.paused_until[number_of(host)] <= s->sim->now.mono)
            return (struct service_host *)(uintptr_t)host;
    }
    return NULL;
}

// ---- what goes wrong ----

static void trouble(struct timer *timer, struct instant now)
{
    struct services *s = CONTAINER_OF(timer, struct services, trouble);
    struct sim *sim = s->sim;
    struct service_host *host = &s->hosts[service_draw(s, s->host_count)];
    struct master_host *master = master_leading(sim);
    int64_t length = service_spread(s, 100 * NS_PER_MS, 3 * NS_PER_MIN);
    switch (service_draw(s, 8)) {
    case 0:
    case 1:
    case 2:
        service_host_crash(host);
        break;
    case 3:
        if (host->core != NULL)
            service_host_give_up(host, "it is stopped");
        break;
    case 4:
        net_pause(sim, number_of(host), now.mono + length);
        break;
    case 5:
        faults_cut_off(sim, number_of(host), 0, sim->config.master_count, length);
        break;
    case 6:
        if (sim->config.has_zoo)
            faults_cut_off(sim, number_of(host), HOST_ZOO, ZOO_SERVERS, length);
        break;
    default:
        if (service_chance(s, 0.1) && master != NULL && s->framework_id[0] != '\0' &&
            !sim->config.is_scripted && master_has_framework(sim, s->framework_id))
            master_host_teardown(master, s->framework_id);
        break;
    }
    after(sim, timer, service_spread(s, NS_PER_S, 10 * NS_PER_MIN));
}

// ---- all of them ----

static void init_host(struct services *s, size_t index)
{
    struct service_host *host = &s->hosts[index];
    host->all = s;
    host->index = index;
    host->step.run = on_step;
    host->turn.run = end_turn;
    list_init(&host->turn.link);
    list_init(&host->effects);
    list_init(&host->batches);
    list_init(&host->probes);
    start_later(host, service_spread(s, NS_PER_MS, 5 * NS_PER_S));
}

void services_begin(struct sim *sim, bool has_work)
{
    static const double timeouts[] = {604800, 604800, 60};
    struct services *s = mem_zalloc(sizeof(*s));
    sim->services = s;
    s->sim = sim;
    prng_seed(&s->prng, ~sim->seed);
    mark(sim, MARK_WORLD_WITH_SERVICES);
    s->is_in_zoo = sim->config.has_zoo && !sim->config.has_restores && !sim->config.has_stack;
    s->host_count = s->is_in_zoo ? 1 + (size_t)service_draw(s, SERVICE_HOSTS_MAX) : 1;
    s->failover_timeout = timeouts[service_draw(s, ARRAY_COUNT(timeouts))];
    s->haste_ns = service_spread(s, 100 * NS_PER_MS, NS_PER_MIN);
    s->role = service_chance(s, 0.5) ? "*" : "services";
    disk_init(&s->disk, sim, &disk_ops);
    users_init(s);
    s->trouble.run = trouble;
    if (sim->config.is_scripted) {
        s->role = "services";
        s->failover_timeout = timeouts[0];
        prng_seed(&s->nodes_prng, sim->seed);
        prng_seed(&s->restore_prng, sim->seed + 1);
        init_host(s, 0);
        if (sim->config.has_restores) {
            restores_begin(s);
            after(sim, &s->trouble, service_spread(s, 10 * NS_PER_S, 10 * NS_PER_MIN));
        }
        if (sim->config.has_stack)
            shop_begin(s);
        return;
    }
    service_moves_begin(s);
    service_restore_begin(s);
    for (size_t i = 0; i < s->host_count; i++)
        init_host(s, i);
    s->act.run = users_act;
    after(sim, &s->act, service_spread(s, NS_PER_S, 20 * NS_PER_S));
    after(sim, &s->trouble, service_spread(s, 10 * NS_PER_S, 10 * NS_PER_MIN));
    s->has_work = has_work;
    s->has_queue = has_work && (sim->seed % 3 != 0 || sim->config.has_scavengers);
    prng_seed(&s->nodes_prng, sim->seed ^ UINT64_C(0x6e6f646573));
    s->work.run = work_act;
    if (has_work)
        after(sim, &s->work, service_spread(s, NS_PER_S, 20 * NS_PER_S));
}

void services_free(struct sim *sim)
{
    struct services *s = sim->services;
    if (s == NULL)
        return;
    for (size_t i = 0; i < s->host_count; i++) {
        struct service_host *host = &s->hosts[i];
        timer_cancel(&sim->timers, &host->start);
        if (host->core == NULL)
            continue;
        host->env->is_crashed = true;
        forget(host, true);
        net_crash_host(sim, number_of(host), true);
    }
    timer_cancel(&sim->timers, &s->act);
    timer_cancel(&sim->timers, &s->work);
    timer_cancel(&sim->timers, &s->trouble);
    timer_cancel(&sim->timers, &s->drainer);
    service_restore_free(s);
    s->restores = restores_free(s->restores);
    s->shop = shop_free(s->shop);
    work_queue_free(s);
    work_preempt_free(s);
    users_free(s);
    disk_free(&s->disk);
    mem_free(s);
    sim->services = NULL;
}

void services_calm(struct sim *sim)
{
    struct services *s = sim->services;
    if (s == NULL)
        return;
    timer_cancel(&sim->timers, &s->trouble);
    for (size_t i = 0; i < s->host_count; i++)
        if (s->hosts[i].core == NULL)
            after(sim, &s->hosts[i].start, service_spread(s, NS_PER_MS, NS_PER_S));
}

void services_drain(struct sim *sim)
{
    if (sim->services != NULL)
        sim->services->is_draining = true;
}

void services_leave(struct sim *sim)
{
    struct services *s = sim->services;
    if (s == NULL)
        return;
    if (s->has_work)
        work_check_history(service_leading(s));
    s->is_gone = true;
    timer_cancel(&sim->timers, &s->work);
    timer_cancel(&sim->timers, &s->act);
    for (size_t i = 0; i < s->host_count; i++)
        if (s->hosts[i].core != NULL)
            service_host_give_up(&s->hosts[i], "it is stopped for good");
}

// Its framework is an operator's to remove: the service has no way to do that.
void services_tidy(struct sim *sim)
{
    struct services *s = sim->services;
    struct master_host *master = master_leading(sim);
    if (s == NULL || !s->is_gone || master == NULL || s->framework_id[0] == '\0' ||
        !master_has_framework(sim, s->framework_id))
        return;
    ledger_framework_died(sim->ledger, s->framework_id);
    master_host_teardown(master, s->framework_id);
}

void services_forget(struct sim *sim)
{
    if (sim->services != NULL)
        users_forget(sim->services);
}

// Who writes there owns the state, or takes it over.
void services_zoo_changes(struct sim *sim, const struct zoo_txn *txn, uint64_t process)
{
    for (size_t i = 0; i < txn->count && sim->services != NULL; i++)
        if (strcmp(txn->changes[i].path, "/marathon/log_replicas/meseta/epoch") == 0)
            sim->services->taker = process;
}

bool services_are(const struct sim *sim, const char *framework_id)
{
    return sim->services != NULL && !sim->services->is_gone &&
           strcmp(sim->services->framework_id, framework_id) == 0;
}
