// SPDX-License-Identifier: Apache-2.0
//
// Looks up the Unix groups of users: for a request, and regularly for all whom a group has
// admitted. The leader asks its own name service, so a login node cannot make up a user or her
// groups.

#include "env/users.h"
#include "masterd/access/shell.h"

#define LOGINS_POLL_NS (20 * NS_PER_MS)

// ---- one lookup ----

// It lives in its job's arena.
struct group_lookup {
    const char *user;
    const char **groups; // the cluster's groups, and then those that list the user
    size_t count;
    access_step_fn *then;  // of an enrollment
    uint64_t logins_round; // for which the enrollment waits
};

static void keep_groups(struct access_job *job)
{
    struct group_lookup *l = job->lookup;
    job->result = users_keep_groups(l->user, l->groups, &l->count, &job->err);
}

static void look_up(struct access_job *job, const char *user, access_step_fn *then)
{
    const struct map *groups = access_table(job->shell->core, ACCESS_GROUPS);
    struct group_lookup *l = job->lookup = arena_zalloc(job->arena, sizeof(*l));
    l->user = arena_strdup(job->arena, user);
    l->groups = arena_calloc(job->arena, groups->count + 1, sizeof(*l->groups));
    MAP_FOREACH (groups, entry)
        l->groups[l->count++] = arena_strdup(job->arena, entry->key);
    access_job_look_up(job, keep_groups, then);
}

// ---- enrolling ----

static void enroll(struct access_job *job)
{
    const struct group_lookup *l = job->lookup;
    if (job->result == 0)
        job->result = access_enroll(job->shell->core, l->user, l->groups, l->count, &job->err);
    if (job->result > 0) {
        const char *what =
            arena_printf(job->arena, "user %s by the group %s", l->user, l->groups[0]);
        log_info("Admitted the %s", what);
        api_audit(job->request, what, NULL);
    }
    l->then(job);
}

static void await_logins(struct access_job *job)
{
    const struct group_lookup *l = job->lookup;
    if (!access_logins_are_in(job->shell, l->logins_round)) {
        access_job_pause(job, LOGINS_POLL_NS, await_logins);
        return;
    }
    job->result = access_logins_check(job->shell, l->user, &job->err);
    enroll(job);
}

// Asks for the logins of files before a first enrollment: a new account disables its namesake.
static void check_name(struct access_job *job)
{
    struct group_lookup *l = job->lookup;
    bool is_new = !map_has(access_table(job->shell->core, ACCESS_ACCOUNTS), l->user);
    if (job->result == 0 && l->count > 0 && is_new) {
        l->logins_round = access_logins_ask(job->shell);
        await_logins(job);
    } else {
        enroll(job);
    }
}

void access_job_enroll(struct access_job *job, const char *user, access_step_fn *then)
{
    look_up(job, user, check_name);
    job->lookup->then = then;
}

// ---- the review ----

// It looks up one user at a time, so that it takes only one of the threads. A lookup that takes too
// long is *stalled*: the review misses that user, and goes on. A thread cannot be stopped, so the
// job stays in `stalled_lookups` until the name service responds.
struct group_review {
    struct arena *arena;
    const char **users;
    size_t count, next;
    struct access_job *job; // the present lookup
    int64_t deadline;       // of that job; monotonic
};

static void take_finding(struct master_access *s, const char *user, const char *const *groups,
                         size_t count)
{
    if (!access_review(s->core, user, groups, count, access_now(s)))
        return;
    const Meseta__Roster__Roster__Account *account =
        map_get(access_table(s->core, ACCESS_ACCOUNTS), user);
    log_info("The user %s has the role %s now, since %s", user, account->role,
             count > 0 ? "her groups have changed" : "the name service lists her in no group");
}

static void review_next(struct master_access *s);

static void on_reviewed(struct access_job *job)
{
    struct master_access *s = job->shell;
    for (size_t i = 0; i < s->stalled_count; i++) {
        if (s->stalled_lookups[i] == job) { // Its finding may be hours old.
            s->stalled_lookups[i] = s->stalled_lookups[--s->stalled_count];
            access_job_end(job);
            return;
        }
    }
    const struct group_lookup *l = job->lookup;
    take_finding(s, l->user, l->groups, job->result == 0 ? l->count : 0);
    access_job_end(job);
    review_next(s);
}

// One user whose lookups always stall must leave a thread for the others.
static bool may_look_up(const struct master_access *s, const char *user)
{
    size_t own = 0;
    for (size_t i = 0; i < s->stalled_count; i++)
        own += strcmp(s->stalled_lookups[i]->lookup->user, user) == 0;
    return s->stalled_count < STALLED_LOOKUPS_MAX && own < STALLED_LOOKUPS_MAX - 1;
}

static void review_next(struct master_access *s)
{
    struct group_review *review = s->review;
    while (review->next < review->count && !may_look_up(s, review->users[review->next]))
        take_finding(s, review->users[review->next++], NULL, 0);
    if (review->next == review->count) {
        access_groups_free(s);
        return;
    }
    review->job = access_job_new(s, NULL, false);
    review->deadline =
        env_now(s->server->env).mono + time_from_s(access_review_interval(s->core)) / 5;
    look_up(review->job, review->users[review->next++], on_reviewed);
}

static void give_up_lookup(struct master_access *s)
{
    const char *user = s->review->job->lookup->user;
    log_warning("The name service does not respond for the user %s", user);
    s->stalled_lookups[s->stalled_count++] = s->review->job;
    take_finding(s, user, NULL, 0);
    review_next(s);
}

static const char **list_enrolled(const struct master_access *s, struct arena *arena,
                                  size_t *ret_count)
{
    const struct map *enrolled = access_table(s->core, ACCESS_ENROLLED);
    const char **users = arena_calloc(arena, enrolled->count + 1, sizeof(*users));
    *ret_count = 0;
    MAP_FOREACH (enrolled, entry)
        users[(*ret_count)++] = arena_strdup(arena, entry->key);
    return users;
}

static void begin_review(struct master_access *s)
{
    if (s->stalled_count == STALLED_LOOKUPS_MAX)
        log_warning("The name service hangs, so it confirms no user of a Unix group. If it works "
                    "again and this warning stays, restart this master");
    struct arena *arena = arena_new(0, 0);
    s->review = arena_zalloc(arena, sizeof(*s->review));
    s->review->arena = arena;
    s->review->users = list_enrolled(s, arena, &s->review->count);
    review_next(s);
}

void access_tend_groups(struct master_access *s)
{
    int64_t now = env_now(s->server->env).mono;
    int64_t interval = time_from_s(access_review_interval(s->core));
    if (s->next_review == 0) // After a boot, the name service may need a while.
        s->next_review = now + interval / 5;
    if (s->review != NULL && now >= s->review->deadline)
        give_up_lookup(s);
    bool is_due = now >= s->next_review || s->wants_review;
    if (!is_due || s->review != NULL || access_table(s->core, ACCESS_GROUPS)->count == 0)
        return;
    s->next_review = now + interval;
    s->wants_review = false;
    begin_review(s);
}

void access_groups_free(struct master_access *s)
{
    struct group_review *review = TAKE_PTR(s->review);
    if (review != NULL)
        arena_free(review->arena);
}
