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

// A new account would lock out a login of that name.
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

// It looks up one user at a time, so that it takes only one of the threads.
struct group_review {
    struct arena *arena;
    const char **users;
    size_t count, next;
    bool has_advanced; // since the last review was due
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
    const struct group_lookup *l = job->lookup;
    take_finding(s, l->user, l->groups, job->result == 0 ? l->count : 0);
    access_job_end(job);
    s->review->has_advanced = true;
    review_next(s);
}

static void review_next(struct master_access *s)
{
    struct group_review *review = s->review;
    if (review->next < review->count)
        look_up(access_job_new(s, NULL, false), review->users[review->next++], on_reviewed);
    else
        access_groups_free(s);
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
    struct arena *arena = arena_new(0, 0);
    s->review = arena_zalloc(arena, sizeof(*s->review));
    s->review->arena = arena;
    s->review->users = list_enrolled(s, arena, &s->review->count);
    review_next(s);
}

static void miss_all(struct master_access *s)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    size_t count;
    const char **users = list_enrolled(s, arena, &count);
    log_warning("The name service hangs, so it confirms no user of a Unix group");
    for (size_t i = 0; i < count; i++)
        take_finding(s, users[i], NULL, 0);
}

void access_tend_groups(struct master_access *s)
{
    int64_t now = env_now(s->server->env).mono;
    int64_t interval = time_from_s(access_review_interval(s->core));
    if (s->next_review == 0) // After a boot, the name service may need a while.
        s->next_review = now + interval / 5;
    bool is_wanted = s->wants_review && s->review == NULL;
    if ((now < s->next_review && !is_wanted) || access_table(s->core, ACCESS_GROUPS)->count == 0)
        return;
    s->next_review = now + interval;
    if (s->review == NULL) {
        s->wants_review = false;
        begin_review(s);
    } else if (s->review->has_advanced) {
        s->review->has_advanced = false;
    } else {
        miss_all(s);
    }
}

void access_groups_free(struct master_access *s)
{
    struct group_review *review = TAKE_PTR(s->review);
    if (review != NULL)
        arena_free(review->arena);
}
