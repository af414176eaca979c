// SPDX-License-Identifier: Apache-2.0
//
// The routes that issue certificates: join, renew and pass. Each takes the same four steps:
//
//   thread: verify the requests -> loop: the core decides -> thread: sign -> loop: respond

#include "auth/roster_address.h"
#include "base/codes.h"
#include "masterd/access/shell.h"
#include "net/protocol.h"

#define ROSTER_SPREAD_NS (2 * NS_PER_S) // until the daemons of all nodes know a new account

// Its lists have a place for each kind of a newcomer. The other routes use only the first.
struct issue {
    struct access_job *job;
    const void *body;
    int (*decide)(struct access_job *job, struct access_grant *ret_grants);
    const char *object; // for the audit log
    const char *requests[MEMBER_KIND_COUNT];
    char keys[MEMBER_KIND_COUNT][PKI_FINGERPRINT_SIZE];
    struct pki_hosts *hosts; // that the request claims; only for a renewal
    struct pki_order orders[MEMBER_KIND_COUNT];
    const char *certificates[MEMBER_KIND_COUNT];
    int64_t began;
    bool is_join, shows_roster, is_older;
};

// ---- the steps ----

static void verify_requests(struct access_job *job)
{
    struct issue *issue = job->state;
    for (size_t i = 0; i < MEMBER_KIND_COUNT && job->result == 0; i++)
        if (issue->requests[i] != NULL)
            job->result =
                pki_verify_request(issue->requests[i], issue->keys[i], issue->hosts, &job->err);
    if (job->result < 0)
        error_wrap(&job->err, job->result, "The signing request is of no use");
}

static void sign(struct access_job *job)
{
    struct issue *issue = job->state;
    for (size_t i = 0; i < MEMBER_KIND_COUNT && job->result == 0; i++) {
        AUTO_FREE char *certificate = NULL;
        if (issue->requests[i] != NULL)
            job->result = pki_issue(job->authority.certificate, job->authority.key,
                                    &issue->orders[i], &certificate, &job->err);
        issue->certificates[i] = arena_strdup(job->arena, certificate);
    }
}

static void put_certificates(struct json_writer *w, const struct issue *issue)
{
    json_key(w, "certificates");
    json_object_open(w);
    for (int i = 0; i < MEMBER_KIND_COUNT; i++)
        if (issue->certificates[i] != NULL)
            json_key_string(w, member_kind_name((enum member_kind)i), issue->certificates[i]);
    json_object_close(w);
}

static void respond(struct access_job *job)
{
    struct master_access *s = job->shell;
    const struct issue *issue = job->state;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    if (job->result < 0) {
        access_job_refuse(job, issue->object);
        return;
    }
    json_begin(&w, &out);
    json_object_open(&w);
    if (issue->is_join) {
        put_certificates(&w, issue);
        json_key_string(&w, "cluster", s->server->claim.id);
        if (issue->certificates[MEMBER_KIND_AGENT] != NULL) {
            json_key(&w, "settings");
            access_settings_put_first(s, &w, issue->orders[MEMBER_KIND_AGENT].name,
                                      issue->certificates[MEMBER_KIND_MASTER] != NULL,
                                      issue->is_older);
        }
    } else {
        json_key_string(&w, "certificate", issue->certificates[0]);
    }
    if (issue->shows_roster) {
        const struct buf *roster = access_newest_roster(s);
        json_key(&w, "roster");
        json_raw(&w, roster->data, roster->size);
    }
    json_object_close(&w);
    access_respond(s, access_job_end(job), &out);
}

static struct pki_order make_order(struct access_job *job, const struct access_grant *grant,
                                   const char *request)
{
    const char **hosts = arena_calloc(job->arena, grant->host_count + 1, sizeof(*hosts));
    for (size_t i = 0; i < grant->host_count; i++)
        hosts[i] = arena_strdup(job->arena, grant->hosts[i]);
    return (struct pki_order){.request = request,
                              .kind = grant->kind,
                              .name = arena_strdup(job->arena, grant->name),
                              .voucher = arena_strdup(job->arena, grant->voucher),
                              .hosts = hosts,
                              .host_count = grant->host_count,
                              .now = access_now(job->shell),
                              .lifetime_s = grant->lifetime_s};
}

static void copy_signer(struct access_job *job)
{
    const Meseta__Access__Authority *signer = access_signer(job->shell->core);
    pki_authority_free(&job->authority);
    job->authority.certificate = mem_strdup(signer->certificate);
    job->authority.key = mem_strdup(signer->key);
}

static void decide(struct access_job *job)
{
    struct master_access *s = job->shell;
    struct issue *issue = job->state;
    struct access_grant grants[MEMBER_KIND_COUNT] = {0};
    const Meseta__Access__Authority *signer = access_signer(s->core);
    if (job->result == 0 && signer->expires <= access_now(s))
        job->result = error_set(
            &job->err, -EKEYEXPIRED,
            "The cluster's CA has expired: run 'sudo mesos cluster authority replace' on a master");
    if (job->result < 0 || issue->decide(job, grants) < 0) {
        access_job_refuse(job, issue->object);
        return;
    }
    for (size_t i = 0; i < MEMBER_KIND_COUNT; i++)
        if (issue->requests[i] != NULL)
            issue->orders[i] = make_order(job, &grants[i], issue->requests[i]);
    copy_signer(job);
    access_commit(s);
    access_job_run(job, sign, respond);
}

static struct issue *begin_issue(struct master_access *s, struct http_request *r, bool is_anonymous,
                                 const ProtobufCMessage *body)
{
    struct access_job *job = access_job_new(s, r, is_anonymous);
    if (job == NULL)
        return NULL;
    struct issue *issue = job->state = arena_zalloc(job->arena, sizeof(*issue));
    issue->body = wire_copy(job->arena, body);
    issue->job = job;
    issue->began = access_now(s);
    access_job_follow_client(job);
    return issue;
}

// ---- joining ----

static int decide_join(struct access_job *job, struct access_grant *ret_grants)
{
    struct master_access *s = job->shell;
    struct issue *issue = job->state;
    const Meseta__Access__Join *join = issue->body;
    char hash[PKI_FINGERPRINT_SIZE];
    pki_hash_secret(join->secret, hash);
    struct access_newcomer newcomer = {.token_hash = hash,
                                       .name = join->name,
                                       .hosts = (const char *const *)join->hosts,
                                       .host_count = join->n_hosts,
                                       .port = join->port,
                                       .service_port = join->service_port};
    for (size_t i = 0; i < MEMBER_KIND_COUNT; i++)
        newcomer.keys[i] = issue->requests[i] != NULL ? issue->keys[i] : NULL;
    if (join->requests->master != NULL && !access_takes_masters(s))
        return error_set(&job->err, -EPERM,
                         "The leading master runs without --masters, so no other can join it: "
                         "start it with --masters=ITS_ADDRESS first");
    int r = access_join(s->core, &newcomer, access_now(s), ret_grants, &job->err);
    if (r < 0)
        return r;
    enum member_kind kind = join->requests->master != NULL  ? MEMBER_KIND_MASTER
                            : join->requests->agent != NULL ? MEMBER_KIND_AGENT
                                                            : MEMBER_KIND_PERSON;
    const char *what = arena_printf(job->arena, "%s %s with token %.*s", member_kind_name(kind),
                                    ret_grants[kind].name, ACCESS_ID_SIZE, hash);
    log_info("Admitted the %s", what);
    api_audit(job->request, what, NULL);
    return 0;
}

// Verifies a join, and that a site's CA allows its hosts, before anything is stored.
static void verify_newcomer(struct access_job *job)
{
    const struct issue *issue = job->state;
    const Meseta__Access__Join *join = issue->body;
    const char *needed[PKI_HOSTS_MAX] = {0};
    size_t count = 0;
    verify_requests(job);
    if (job->result < 0 || job->authority.key == NULL)
        return;
    for (size_t i = 0; i < join->n_hosts && i < PKI_HOSTS_MAX; i++)
        if (access_is_host_needed((const char *const *)join->hosts, i))
            needed[count++] = join->hosts[i];
    size_t at = pki_find_forbidden_host(&job->authority, needed, count, issue->began);
    if (at < count)
        job->result = error_set(
            &job->err, -EINVAL,
            "The site's CA may not sign for the host '%.80s': join with another --address or "
            "--name, or let an admin bring a CA whose name constraints allow it",
            needed[at]);
}

// Handles a join. The token is checked first, so a wrong secret costs only one hash.
static void serve_join(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    const Meseta__Access__Join *join;
    const Meseta__Access__Token *token;
    char hash[PKI_FINGERPRINT_SIZE];
    struct error err;
    if (!access_require_leader(s, r) ||
        !access_read_body(r, http_arena(r), &meseta__access__join__descriptor, false, &join))
        return;
    pki_hash_secret(join->secret, hash);
    if (access_find_token(s->core, hash, &token, &err) < 0) {
        access_refuse(r, NULL, &err);
        return;
    }
    bool is_valid = strcmp(access_token_state(s->core, token, access_now(s)), "valid") == 0;
    if (is_valid && text_is_equal(token->kind, "master") && !access_require_settings(s, r))
        return;
    struct issue *issue = begin_issue(s, r, !is_valid, &join->base);
    if (issue == NULL)
        return;
    join = issue->body;
    issue->decide = decide_join;
    issue->object = join->name;
    issue->requests[MEMBER_KIND_MASTER] = join->requests->master;
    issue->requests[MEMBER_KIND_AGENT] = join->requests->agent;
    issue->requests[MEMBER_KIND_PERSON] = join->requests->person;
    issue->is_join = issue->shows_roster = true;
    issue->is_older = http_get_header(r, PROTOCOL_HEADER) == NULL;
    if (is_valid && join->requests->agent != NULL)
        copy_signer(issue->job);
    access_job_run(issue->job, verify_newcomer, decide);
}

// ---- renewing ----

static int decide_renewal(struct access_job *job, struct access_grant *ret_grants)
{
    struct master_access *s = job->shell;
    struct issue *issue = job->state;
    const char *hosts[PKI_HOSTS_MAX] = {0};
    for (size_t i = 0; i < issue->hosts->count; i++)
        hosts[i] = issue->hosts->names[i];
    issue->object = issue->keys[0];
    // The core may hold a removal that is not durable. The published roster never does.
    if (roster_is_revoked(membership_roster(), issue->keys[0]))
        return error_tag(&job->err, CODE_KEY_REVOKED,
                         error_set(&job->err, -EACCES,
                                   "The cluster has revoked this key, since its machine or laptop "
                                   "was removed: join again, with a new token from an admin"));
    if (access_check_move(s, issue->keys[0], issue->hosts, &job->err) < 0)
        return job->err.code;
    // A laptop has no door that follows the roster.
    issue->shows_roster = map_has(access_table(s->core, ACCESS_LAPTOPS), issue->keys[0]);
    return access_renew(s->core, issue->keys[0], hosts, issue->hosts->count, access_now(s),
                        ret_grants, &job->err);
}

static void serve_renewal(void *ctx, struct http_request *r)
{
    const Meseta__Access__Renew *renew;
    if (!access_require_leader(ctx, r) ||
        !access_read_body(r, http_arena(r), &meseta__access__renew__descriptor, false, &renew))
        return;
    struct issue *issue = begin_issue(ctx, r, true, &renew->base);
    if (issue == NULL)
        return;
    renew = issue->body;
    issue->decide = decide_renewal;
    issue->requests[0] = renew->request;
    issue->hosts = arena_alloc(issue->job->arena, sizeof(*issue->hosts));
    access_job_run(issue->job, verify_requests, decide);
}

// ---- passes ----

static struct access_pass_wish make_wish(struct http_request *r, const Meseta__Access__Pass *pass,
                                         const char *pass_key)
{
    const char *principal = api_principal(r)->name;
    return (struct access_pass_wish){.principal = principal != NULL ? principal : "",
                                     .key = access_client_key(r),
                                     .user = pass->user,
                                     .pass_key = pass_key,
                                     .is_for_task = pass->is_for_task};
}

static int decide_pass(struct access_job *job, struct access_grant *ret_grants)
{
    const struct issue *issue = job->state;
    const struct access_pass_wish wish = make_wish(job->request, issue->body, issue->keys[0]);
    return access_grant_pass(job->shell->core, &wish, ret_grants, &job->err);
}

static void issue_pass(struct access_job *job)
{
    access_job_run(job, verify_requests, decide);
}

static void on_enrolled(struct access_job *job)
{
    const struct issue *issue = job->state;
    if (job->result < 0) {
        access_job_refuse(job, issue->object);
        return;
    }
    bool has_new_role = job->result > 0;
    job->result = 0;
    access_commit(job->shell);
    if (has_new_role)
        access_job_pause(job, ROSTER_SPREAD_NS, issue_pass);
    else
        issue_pass(job);
}

static void serve_pass(void *ctx, struct http_request *r)
{
    const Meseta__Access__Pass *pass;
    struct access_grant grant;
    struct error err;
    if (!access_require_leader(ctx, r) ||
        !access_read_body(r, http_arena(r), &meseta__access__pass__descriptor, false, &pass))
        return;
    struct master_access *s = ctx;
    const struct access_pass_wish wish = make_wish(r, pass, NULL);
    bool needs_groups = access_needs_groups(s->core, &wish);
    if (!needs_groups && access_grant_pass(s->core, &wish, &grant, &err) < 0) {
        access_refuse(r, pass->user, &err);
        return;
    }
    // One agent must not fill the queue, so it has the limits of a stranger.
    bool is_agent = text_starts_with(api_principal(r)->name, PRINCIPAL_AGENT_PREFIX);
    struct issue *issue = begin_issue(ctx, r, is_agent, &pass->base);
    if (issue == NULL)
        return;
    pass = issue->body;
    issue->decide = decide_pass;
    issue->object = pass->user;
    issue->requests[0] = pass->request;
    if (needs_groups)
        access_job_enroll(issue->job, pass->user, on_enrolled);
    else
        issue_pass(issue->job);
}

const struct api_route access_issue_routes[] = {
    {"/meseta/join", ACTION_ANYBODY, "POST", serve_join,
     "Admits a machine or laptop to a secure cluster, by the secret of a token."},
    {"/meseta/renew", ACTION_ANYBODY, "POST", serve_renewal,
     "Issues a new certificate for the key of a member."},
    {"/meseta/pass", ACTION_ANY_RANK, "POST", serve_pass,
     "Issues a person's short-lived certificate, to a login node."},
    {0},
};
