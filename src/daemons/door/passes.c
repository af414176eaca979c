// SPDX-License-Identifier: Apache-2.0
//
// Gets passes from the leader, and keeps a pass for each user. All callers of a user share one
// attempt, and attempts are rate-limited. So nobody can flood the name service or the leader.
// On a master, a user's tasks count as a second user, since they get another pass.
//
//   look up the name, and make a key and a request (on a thread) -> ask the leader

#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/text.h"
#include "door/internal.h"
#include "env/users.h"
#include "wire/json_tree.h"

#define LOOKUP_NS (10 * NS_PER_S)
#define ELECTION_NS (20 * NS_PER_S)
#define DISTANCE_NS (200 * NS_PER_MS)
#define SWEEP_NS (600 * NS_PER_S) // longer than a pass lasts

struct preparing {
    struct env_work work;
    struct user *user;
    uid_t uid;
    char *name, *key, *request;
    int result;
    struct error err;
};

struct user {
    struct passes *passes;
    uid_t uid;
    bool is_for_task;
    char *name;       // by the last lookup; NULL: it has found no person
    struct pass pass; // its key is NULL while there is none
    // These two are on the wall clock, which also counts while the machine sleeps.
    int64_t got_at, life_ns;
    bool is_used; // since the last sweep
    struct list waiters;
    // The attempt.
    struct timer start, lookup_limit;
    int64_t ended_at;
    struct preparing *preparing;
    char *next_key;
    struct errand *errand;
};

struct passes {
    struct door *door;
    struct map users; // by uid
    struct timer sweep;
};

static void drop_pass(struct user *user)
{
    mem_free(user->pass.key);
    mem_free(user->pass.certificate);
    tls_trust_release(user->pass.trust);
    user->pass = (struct pass){0};
}

// Returns the elapsed fraction of the pass's life, or 1 without a pass.
static double find_age(const struct user *user)
{
    int64_t age = env_now(user->passes->door->env).wall - user->got_at;
    return user->pass.key == NULL || age < 0 ? 1 : (double)age / (double)user->life_ns;
}

static void answer_all(struct user *user, int status, const char *why)
{
    while (!list_is_empty(&user->waiters)) {
        struct pass_waiter *waiter = LIST_ENTRY(user->waiters.next, struct pass_waiter, link);
        list_remove(&waiter->link);
        waiter->on_pass(waiter, status == 200 ? &user->pass : NULL, status, why);
    }
}

static void end_attempt(struct user *user, int status, const char *why)
{
    user->ended_at = env_now(user->passes->door->env).mono;
    mem_free(TAKE_PTR(user->next_key));
    if (status == 403)
        drop_pass(user);
    answer_all(user, status, why);
}

static int make_trust(const struct door *door, const char *certificate, const char *key,
                      struct tls_trust **ret_trust, struct error *err)
{
    const struct tls_trust_options options = {
        .roster = door->roster, .certificate = certificate, .key = key};
    return tls_trust_new(&options, ret_trust, err);
}

static int take_pass(struct user *user, const char *text, struct arena *arena, struct error *err)
{
    const struct door *door = user->passes->door;
    struct json_tree *answer;
    int r = json_tree_read(arena, text, strlen(text), &answer, err);
    if (r < 0)
        return r;
    const char *certificate = json_tree_text(answer, "certificate");
    struct pki_facts facts;
    struct tls_trust *trust = NULL;
    r = pki_read_certificate(certificate, &facts, err);
    if (r == 0)
        r = make_trust(door, certificate, user->next_key, &trust, err);
    if (r < 0)
        return r;
    drop_pass(user);
    user->pass = (struct pass){
        .key = TAKE_PTR(user->next_key), .certificate = mem_strdup(certificate), .trust = trust};
    // Its end is told on this machine's clock, which may differ from the leader's.
    int64_t life = facts.expires > facts.issued ? facts.expires - facts.issued : 1;
    user->got_at = env_now(door->env).wall;
    user->life_ns = time_from_s(life);
    user->pass.expires = user->got_at / NS_PER_S + life;
    return 0;
}

static void on_result(void *ctx, const struct errand_result *result)
{
    struct user *user = ctx;
    struct door *door = user->passes->door;
    struct error err;
    user->errand = NULL;
    if (result->status == 0) {
        error_set(&err, -1, "mesos-door gets no certificate from a leading master: %s",
                  result->text);
        end_attempt(user, 503, err.text);
    } else if (result->status == 401) {
        renewer_on_refusal(door->renewer);
        error_set(&err, -1, "The leading master refuses this machine: %s", result->text);
        end_attempt(user, 503, err.text);
    } else if (result->status != 200) {
        end_attempt(user, 403, result->text);
    } else {
        struct arena *arena = arena_new(0, 0);
        int r = take_pass(user, result->text, arena, &err);
        arena_free(arena);
        if (r < 0)
            error_wrap(&err, r, "The leading master has sent a bad pass");
        end_attempt(user, r < 0 ? 503 : 200, r < 0 ? err.text : NULL);
    }
}

static void prepare(struct env_work *work)
{
    struct preparing *p = CONTAINER_OF(work, struct preparing, work);
    p->result = users_find_person(p->uid, &p->name, &p->err);
    if (p->result == 0)
        p->result = pki_make_key(&p->key, &p->err);
    if (p->result == 0)
        p->result = pki_make_request(p->key, NULL, 0, &p->request, &p->err);
}

static void drop_preparing(struct env_work *work)
{
    struct preparing *p = CONTAINER_OF(work, struct preparing, work);
    mem_free(p->name);
    mem_free(p->key);
    mem_free(p->request);
    mem_free(p);
}

static void ask_leader(struct user *user, const char *name, const char *request)
{
    struct door *door = user->passes->door;
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &body);
    json_object_open(&w);
    json_key_string(&w, "user", name);
    json_key_string(&w, "request", request);
    json_key_bool(&w, "is_for_task", user->is_for_task);
    json_object_close(&w);
    const struct errand_order order = {.target = "/meseta/pass",
                                       .body = body.data,
                                       .trust = door->own_trust,
                                       .patience_ns = ELECTION_NS,
                                       .on_result = on_result,
                                       .ctx = user};
    user->errand = errand_start(door, &order);
}

static void on_prepared(struct env_work *work)
{
    struct preparing *p = CONTAINER_OF(work, struct preparing, work);
    struct user *user = p->user;
    user->preparing = NULL;
    env_timer_cancel(user->passes->door->env, &user->lookup_limit);
    mem_free(user->name);
    user->name = mem_strdup(p->name);
    if (p->result < 0) {
        end_attempt(user, p->result == -EPERM ? 403 : 503, p->err.text);
    } else {
        user->next_key = TAKE_PTR(p->key);
        ask_leader(user, p->name, p->request);
    }
    drop_preparing(work);
}

// Fails the waiters, but lets the lookup go on, so a hanging lookup never takes a second thread.
static void on_lookup_limit(struct timer *timer, struct instant)
{
    struct user *user = CONTAINER_OF(timer, struct user, lookup_limit);
    answer_all(
        user, 503,
        "This machine's name service does not answer, so mesos-door cannot tell who you are");
    env_timer_set(user->passes->door->env, timer, LOOKUP_NS);
}

static void on_start(struct timer *timer, struct instant)
{
    struct user *user = CONTAINER_OF(timer, struct user, start);
    struct env *env = user->passes->door->env;
    struct preparing *p = mem_zalloc(sizeof(*p));
    p->work = (struct env_work){.run = prepare, .done = on_prepared, .drop = drop_preparing};
    p->user = user;
    p->uid = user->uid;
    user->preparing = p;
    env_work_start(env, ENV_POOL_USERS, &p->work);
    env_timer_set(env, &user->lookup_limit, LOOKUP_NS);
}

static bool is_busy(const struct user *user)
{
    return timer_is_set(&user->start) || user->preparing != NULL || user->errand != NULL;
}

static struct user *find_user(struct passes *passes, uid_t uid, bool is_for_task)
{
    char key[TEXT_U64_SIZE + 1];
    text_format(key, sizeof(key), "%u%s", (unsigned)uid, is_for_task ? " task" : "");
    struct user *user = map_get(&passes->users, key);
    if (user != NULL)
        return user;
    user = mem_zalloc(sizeof(*user));
    user->passes = passes;
    user->uid = uid;
    user->is_for_task = is_for_task;
    user->start.run = on_start;
    user->lookup_limit.run = on_lookup_limit;
    list_init(&user->waiters);
    map_put(&passes->users, key, user);
    return user;
}

// A pass is replaced after a third of its life. Until two thirds it is still handed out, so an
// election delays nobody who has one.
void passes_get(struct passes *passes, uid_t uid, struct pass_waiter *waiter)
{
    struct door *door = passes->door;
    if (door->is_removed) {
        waiter->on_pass(waiter, NULL, 403, MEMBERSHIP_REMOVED_TEXT);
        return;
    }
    struct user *user = find_user(passes, uid, waiter->is_for_task);
    double age = find_age(user);
    user->is_used = true;
    if (age > 1.0 / 3 && !is_busy(user)) {
        int64_t rest = user->ended_at + DISTANCE_NS - env_now(door->env).mono;
        env_timer_set(door->env, &user->start, rest > 0 ? rest : 0);
    }
    if (age < 2.0 / 3)
        waiter->on_pass(waiter, &user->pass, 200, NULL);
    else
        list_append(&user->waiters, &waiter->link);
}

const char *passes_find_name(struct passes *passes, uid_t uid)
{
    return uid == 0 ? "root" : find_user(passes, uid, false)->name;
}

// Drops all passes, since accounts, masters or CAs may have changed.
void passes_on_roster(struct passes *passes)
{
    MAP_FOREACH (&passes->users, entry)
        drop_pass(entry->value);
}

static void user_free(struct user *user)
{
    struct env *env = user->passes->door->env;
    env_timer_cancel(env, &user->start);
    env_timer_cancel(env, &user->lookup_limit);
    env_work_forget(user->preparing != NULL ? &user->preparing->work : NULL);
    errand_cancel(user->errand);
    drop_pass(user);
    mem_free(user->next_key);
    mem_free(user->name);
    mem_free(user);
}

static void on_sweep(struct timer *timer, struct instant)
{
    struct passes *passes = CONTAINER_OF(timer, struct passes, sweep);
    MAP_FOREACH (&passes->users, entry) {
        struct user *user = entry->value;
        if (user->is_used || is_busy(user))
            user->is_used = false;
        else
            user_free(map_remove(&passes->users, entry->key));
    }
    env_timer_set(passes->door->env, timer, SWEEP_NS);
}

struct passes *passes_new(struct door *door)
{
    struct passes *passes = mem_zalloc(sizeof(*passes));
    passes->door = door;
    passes->sweep.run = on_sweep;
    env_timer_set(door->env, &passes->sweep, SWEEP_NS);
    return passes;
}

void passes_free(struct passes *passes)
{
    env_timer_cancel(passes->door->env, &passes->sweep);
    MAP_FOREACH (&passes->users, entry)
        user_free(entry->value);
    map_free(&passes->users);
    mem_free(passes);
}
