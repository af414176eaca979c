// SPDX-License-Identifier: Apache-2.0
//
// Replaces the authority, and removes masters. A removed master leaves the group first, since that
// may be refused.

#include "api/understood.h"
#include "masterd/access/permits.h"
#include "masterd/access/shell.h"
#include "replica/member/member.h"

_Static_assert(ACCESS_MASTERS_MAX == GROUP_MEMBERS_MAX, "each master is a member of the group");

// ---- the authority ----

struct change {
    const Meseta__Access__Replace *wish; // NULL: the cluster makes an authority, and it is no wish
    const char *removed;                 // the master's name, or the key of a forgotten one
    int64_t now;
    const char **hosts;  // that the machines need, for a site's authority
    const char **owners; // the name of each host's machine
    size_t host_count;
};

static struct change *begin_change(struct access_job *job)
{
    struct change *change = job->state = arena_zalloc(job->arena, sizeof(*change));
    change->now = access_now(job->shell);
    return change;
}

static bool is_of_site(const struct change *change)
{
    return change->wish != NULL && change->wish->key != NULL;
}

static int check_hosts(struct access_job *job)
{
    const struct change *change = job->state;
    size_t at =
        pki_find_forbidden_host(&job->authority, change->hosts, change->host_count, change->now);
    if (at == change->host_count)
        return 0;
    return error_set(&job->err, -EINVAL,
                     "the new one may not sign for the host '%.80s' of the machine '%s'. Its name "
                     "constraints must allow each machine's names and first address",
                     change->hosts[at], change->owners[at]);
}

static void make_authority(struct access_job *job)
{
    const struct change *change = job->state;
    if (is_of_site(change))
        job->result = pki_check_authority(change->wish->certificate, change->wish->key, change->now,
                                          &job->authority, &job->err);
    else
        job->result = pki_make_authority(change->now, &job->authority, &job->err);
    if (job->result == 0)
        job->result = check_hosts(job);
    if (job->result < 0)
        error_wrap(&job->err, job->result, "The CA stays as it is");
}

static Meseta__Access__Authority describe_authority(struct access_job *job)
{
    Meseta__Access__Authority next = MESETA__ACCESS__AUTHORITY__INIT;
    next.certificate = job->authority.certificate;
    next.key = job->authority.key;
    next.permit_key = access_find_permit_key(job->shell->core, job->arena);
    next.fingerprint = job->authority.fingerprint;
    next.expires = job->authority.expires;
    next.has_is_of_site = next.is_of_site = is_of_site(job->state);
    return next;
}

static int take_authority(struct access_job *job, bool is_at_once)
{
    struct master_access *s = job->shell;
    if (job->result < 0)
        return job->result;
    const Meseta__Access__Authority next = describe_authority(job);
    int r = access_replace_authority(s->core, &next, is_at_once, access_now(s), &job->err);
    if (r == 0)
        log_info("The CA %.*s signs from now on", ACCESS_ID_SIZE, next.fingerprint);
    return r;
}

static void on_wished_authority(struct access_job *job)
{
    struct master_access *s = job->shell;
    const struct change *change = job->state;
    if (take_authority(job, change->wish->now) < 0) {
        access_job_refuse(job, NULL);
        return;
    }
    api_audit(job->request, job->authority.fingerprint, NULL);
    access_commit(s);
    access_respond_settings(s, access_job_end(job));
}

static int check_wish(const struct master_access *s, const Meseta__Access__Replace *wish,
                      struct error *err)
{
    if ((wish->certificate == NULL) != (wish->key == NULL))
        return error_set(err, -EINVAL, "A site's CA needs its certificate and its key");
    if (wish->own && wish->key != NULL)
        return error_set(err, -EINVAL, "Give either --own or a site's CA");
    if (!wish->own && wish->key == NULL && access_signer(s->core)->is_of_site)
        return error_set(err, -EPERM,
                         "The site's own CA signs: bring the next with --certificate and --key, or "
                         "let the cluster make one with --own");
    return 0;
}

static void list_hosts(struct access_job *job, struct change *change)
{
    const struct map *machines = access_table(job->shell->core, ACCESS_MACHINES);
    size_t count = 0;
    MAP_FOREACH (machines, entry)
        count += ((const Meseta__Access__Machine *)entry->value)->n_hosts;
    change->hosts = arena_calloc(job->arena, count + 1, sizeof(*change->hosts));
    change->owners = arena_calloc(job->arena, count + 1, sizeof(*change->owners));
    MAP_FOREACH (machines, entry) {
        const Meseta__Access__Machine *machine = entry->value;
        const char *name = arena_strdup(job->arena, machine->name);
        for (size_t i = 0; i < machine->n_hosts; i++) {
            if (!access_is_host_needed((const char *const *)machine->hosts, i))
                continue;
            change->owners[change->host_count] = name;
            change->hosts[change->host_count++] = arena_strdup(job->arena, machine->hosts[i]);
        }
    }
}

void access_replace(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    const Meseta__Access__Replace *wish;
    struct error err;
    if (!access_require_leader(s, r) || !master_require_admin(r) ||
        !api_require_understood(r, "") ||
        !access_read_body(r, http_arena(r), &meseta__access__replace__descriptor, true, &wish))
        return;
    if (check_wish(s, wish, &err) < 0) {
        access_refuse(r, NULL, &err);
        return;
    }
    struct access_job *job = access_job_new(s, r, false);
    if (job == NULL)
        return;
    struct change *change = begin_change(job);
    change->wish = WIRE_COPY(job->arena, Meseta__Access__Replace, wish);
    if (is_of_site(change))
        list_hosts(job, change);
    access_job_run(job, make_authority, on_wished_authority);
}

static void on_due_authority(struct access_job *job)
{
    struct master_access *s = job->shell;
    s->is_making_authority = false;
    if (access_wants_authority(s->core, access_now(s)) && take_authority(job, false) < 0)
        log_error("%s", job->err.text);
    access_commit(s);
    access_job_end(job);
}

void access_tend_authority(struct master_access *s)
{
    if (s->is_making_authority || !access_wants_authority(s->core, access_now(s)))
        return;
    struct access_job *job = access_job_new(s, NULL, false);
    s->is_making_authority = true;
    begin_change(job);
    access_job_run(job, make_authority, on_due_authority);
}

// ---- removing a master ----

static void finish_removal(struct access_job *job)
{
    const Meseta__Access__Authority next = describe_authority(job);
    struct http_request *r = TAKE_PTR(job->request);
    access_finish_removal(job->shell, r, ((const struct change *)job->state)->removed, &next);
    access_job_end(job);
}

static void on_left_group(void *ctx, int result, const struct error *err)
{
    struct access_job *job = ctx;
    const char *name = ((const struct change *)job->state)->removed;
    job->shell->is_changing_group = false;
    if (result == 0) {
        finish_removal(job);
        return;
    }
    if (result == -ESTALE)
        error_set(&job->err, -EAGAIN, "The lead passes to another master: ask again");
    else
        error_set(&job->err, result == -EBUSY ? -EAGAIN : -EPERM, "'%s' cannot leave the group: %s",
                  name, err->text);
    access_job_refuse(job, name);
}

static int check_removal(struct access_job *job, const char *name,
                         const Meseta__Access__Machine **ret_machine)
{
    struct master_access *s = job->shell;
    const Meseta__Roster__Roster__Master *self = membership_own_master();
    int r = access_find_removable(s->core, name, ret_machine, &job->err);
    if (r < 0)
        return r;
    if (s->is_changing_group || (*ret_machine)->master == NULL)
        return error_set(&job->err, -EAGAIN,
                         "Another change of the masters is under way: ask again");
    // This process would store the new authority's key, which its machine must not learn.
    bool hands_over = access_has_seat(s, (*ret_machine)->address);
    if (self != NULL && strcmp(self->name, name) == 0 && !hands_over)
        return error_set(&job->err, -EPERM, "'%s' leads: stop its master, and ask the next leader",
                         name);
    return 0;
}

static void leave_group(struct access_job *job)
{
    struct master_access *s = job->shell;
    struct member *member = replica_member(s->server->replica);
    const char *name = ((const struct change *)job->state)->removed;
    const Meseta__Access__Machine *machine = NULL;
    if (job->result < 0 || check_removal(job, name, &machine) < 0) {
        access_job_refuse(job, name);
    } else if (access_has_seat(s, machine->address)) {
        s->is_changing_group = true;
        member_change(member, NULL, machine->address, on_left_group, job);
    } else {
        finish_removal(job);
    }
}

void access_remove_master(struct master_access *s, struct http_request *r, const char *name)
{
    struct access_job *job = access_job_new(s, r, false);
    if (job == NULL)
        return;
    begin_change(job)->removed = arena_strdup(job->arena, name);
    access_job_run(job, make_authority, leave_group);
}

// Revokes a master that the registry has forgotten. The group never had it, so it needs no change.
static void finish_removal_by_key(struct access_job *job)
{
    const char *key = ((const struct change *)job->state)->removed;
    if (job->result < 0) {
        access_job_refuse(job, NULL);
        return;
    }
    const Meseta__Access__Authority next = describe_authority(job);
    access_finish_removal_by_key(job->shell, TAKE_PTR(job->request), key, &next);
    access_job_end(job);
}

void access_remove_by_key(struct master_access *s, struct http_request *r, const char *key)
{
    struct access_job *job = access_job_new(s, r, false);
    if (job == NULL)
        return;
    begin_change(job)->removed = arena_strdup(job->arena, key);
    access_job_run(job, make_authority, finish_removal_by_key);
}
