// SPDX-License-Identifier: Apache-2.0
//
// Runs the surveys, and serves /troubles and the routes below it.

#include <string.h>
#include <time.h>

#include "api/locking.h"
#include "api/router.h"
#include "api/understood.h"
#include "base/host.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/clock.h"
#include "masterd/access/secure.h"
#include "masterd/flags.h"
#include "masterd/identity.h"
#include "masterd/troubles/shell.h"
#include "membership/membership.h"
#include "replica/member/member.h"

#define PAUSE_NS NS_PER_S
#define OVERLOAD_WAIT_NS (60 * NS_PER_S)

enum { PAUSE_PER_WORK = 50 };

// ---- surveys ----

static void judge_leader(struct master_troubles *t, struct instant now)
{
    struct master_server *server = t->server;
    if (env_is_behind(server->env)) {
        const struct trouble trouble = {TROUBLE_MASTER_OVERLOADED, t->name,
                                        .wait_ns = OVERLOAD_WAIT_NS};
        troubles_raise(t->set, &trouble, now);
    }
    master_access_judge(server, now);
    troubles_cluster_judge(t, now);
    troubles_peers_judge(t, now);
    troubles_alerts_judge(t, now);
    troubles_agent_ports_try(t, now);
}

// Names the node of a master or service: by the roster, or else by the agent at that address.
static const char *name_node(void *ctx, const char *host)
{
    const struct master_server *server = ctx;
    AUTO_FREE char *place = mem_printf("@%s:", host);
    if (membership_roster() != NULL)
        return master_access_name_machine(server, &(Mesos__V1__MachineID){.ip = (char *)host});
    if (host_is_loopback(host))
        return NULL;
    MAP_FOREACH (&server->core->agents, entry) {
        const struct agent *a = entry->value;
        if (a->pid != NULL && strstr(a->pid, place) != NULL)
            return a->info->hostname;
    }
    MAP_FOREACH (&server->core->unreachable, entry) {
        const struct unreachable_agent *u = entry->value;
        if (u->pid != NULL && strstr(u->pid, place) != NULL)
            return u->hostname;
    }
    return NULL;
}

static bool may_be_root(const void *acls, const char *login)
{
    return acls_allow(acls, login, ACTION_RUN_TASK, "root", NULL);
}

static void go_on(struct env_hook *hook, struct instant now)
{
    struct master_troubles *t = CONTAINER_OF(hook, struct master_troubles, step);
    struct master_server *server = t->server;
    if (server->failed)
        return;
    // This thread's CPU time counts, so that a busy node does not make a survey look costly.
    int64_t began = env_read_clock(CLOCK_THREAD_CPUTIME_ID);
    bool is_done = !server->recovered;
    for (bool goes_on = !is_done; goes_on; goes_on = !is_done && !env_piece_is_over())
        is_done = master_survey_step(server->core, &t->survey, now);
    if (is_done) {
        t->hides_paths = troubles_peers_must_hide(t);
        checkup_hide_paths(t->checkup, t->hides_paths);
        checkup_raise(t->checkup, t->set, t->name, false);
        api_locking_judge_logins(server->router, may_be_root, server->router->acls, t->set, t->name,
                                 "mesos-master");
        troubles_masters_judge(t, now);
        if (server->recovered)
            judge_leader(t, now);
        troubles_end_survey(t->set);
    }
    if (is_done && server->recovered) {
        troubles_find_causes(t->set, name_node, server);
        troubles_alerts_review(t, now);
    }
    t->spent_ns += env_read_clock(CLOCK_THREAD_CPUTIME_ID) - began;
    if (!is_done) {
        env_in_background(server->env, hook);
        return;
    }
    int64_t pause = PAUSE_PER_WORK * t->spent_ns;
    env_timer_set(server->env, &t->timer, pause > PAUSE_NS ? pause : PAUSE_NS);
}

// Registers the schedule of backups, so that they become overdue even if it never runs.
static void expect_backups(struct master_troubles *t, struct instant now)
{
    const struct master_flags *flags = t->backup_flags;
    if (flags == NULL || !t->server->recovered || membership_own_master() == NULL)
        return;
    const struct master_backup backup = {.kind = MASTER_BACKUP_CLUSTER,
                                         .host = membership_own_master()->name,
                                         .folder = flags->backup_dir,
                                         .every_ns = flags->backup_interval};
    master_note_backup(t->server->core, &backup, now);
    t->backup_flags = NULL;
}

static void on_survey_due(struct timer *timer, struct instant now)
{
    struct master_troubles *t = CONTAINER_OF(timer, struct master_troubles, timer);
    t->survey = (struct master_survey){.is_removed = master_access_lacks_machine,
                                       .name_machine = master_access_name_machine,
                                       .ctx = t->server};
    t->spent_ns = 0;
    expect_backups(t, now);
    troubles_begin_survey(t->set);
    go_on(&t->step, now);
}

void master_troubles_look_soon(struct master_server *server)
{
    struct master_troubles *t = server->troubles;
    if (timer_is_set(&t->timer))
        env_timer_set(server->env, &t->timer, 0);
}

// ---- routes ----

static void list_troubles(void *ctx, struct http_request *r)
{
    checkup_respond(r, ((struct master_troubles *)ctx)->set);
}

static void take_report(void *ctx, struct http_request *r)
{
    struct master_server *server = ((struct master_troubles *)ctx)->server;
    if (!master_require_recovery(server, r))
        return;
    size_t size;
    const char *body = http_body(r, &size), *id = http_query(r, "framework_id");
    const struct framework *f = id != NULL ? map_get(&server->core->frameworks, id) : NULL;
    const char *name = api_principal(r)->name;
    enum rank rank = acls_find_standing(api_router_acls(server->router), name).rank;
    if (f != NULL && name != NULL && rank != RANK_ADMIN &&
        !text_is_equal(name, f->info->principal)) {
        http_respond_text(r, 403, "The framework belongs to another principal");
        return;
    }
    struct error err;
    int status = master_take_report(server->core, id != NULL ? id : "",
                                    http_get_header(r, "Mesos-Stream-Id"), body, size,
                                    env_now(server->env), &err);
    if (status == 202)
        http_respond_status(r, status);
    else
        http_respond_text(r, status, "%s", err.text);
}

static const char *read_backup(struct http_request *r, struct master_backup *ret_backup)
{
    const char *kind = http_form(r, "kind"), *every = http_form(r, "every");
    const char *keep = http_form(r, "keep"), *age = http_form(r, "age");
    struct master_backup backup = {.host = http_form(r, "host"),
                                   .folder = http_form(r, "folder"),
                                   .failure = http_form(r, "failure")};
    while (backup.kind < MASTER_BACKUP_KIND_COUNT &&
           !text_is_equal(kind, master_backup_kinds[backup.kind]))
        backup.kind++;
    if (backup.kind == MASTER_BACKUP_KIND_COUNT)
        return "Parameter 'kind' must be 'registry' or 'service', or 'cluster' for both";
    if (age != NULL && (text_parse_duration(age, &backup.age_ns, NULL) < 0 || backup.age_ns < 0 ||
                        backup.age_ns > INT64_MAX / 4))
        return "Parameter 'age' must be a duration, such as 1hrs";
    if ((backup.host == NULL) != (backup.folder == NULL))
        return "Give both 'host' and 'folder', or neither";
    if (backup.folder == NULL && (backup.failure != NULL || every != NULL || keep != NULL))
        return "'failure', 'every' and 'keep' need 'host' and 'folder'";
    if (text_is_equal(backup.failure, ""))
        return "Parameter 'failure' must say what has failed";
    if (every != NULL &&
        (text_parse_duration(every, &backup.every_ns, NULL) < 0 || backup.every_ns <= 0))
        return "Parameter 'every' must be a duration, such as 1hrs";
    if (keep != NULL && text_parse_u64(keep, &backup.keep, NULL) < 0)
        return "Parameter 'keep' must be a number";
    *ret_backup = backup;
    return NULL;
}

// Takes a report of a backup. The client needs the rights to make a backup and to see its troubles.
static void take_backup(void *ctx, struct http_request *r)
{
    struct master_server *server = ((struct master_troubles *)ctx)->server;
    if (!master_require_recovery(server, r) || !master_require_admin(r) ||
        !api_pass(r, ACTION_VIEW_FLAGS) ||
        !api_require_understood_form(r, "kind host folder failure every keep age"))
        return;
    struct master_backup backup;
    const char *fault = read_backup(r, &backup);
    if (fault != NULL) {
        http_respond_text(r, 400, "%s", fault);
        return;
    }
    expect_backups(ctx, env_now(server->env)); // or the next survey would replace this report
    master_note_backup(server->core, &backup, env_now(server->env));
    http_respond_status(r, 202);
}

// Accepts the loss of the registry. The client needs the same rights as for take_backup.
static void accept_loss(void *ctx, struct http_request *r)
{
    struct master_server *server = ((struct master_troubles *)ctx)->server;
    if (master_require_recovery(server, r) && master_require_admin(r) &&
        api_pass(r, ACTION_VIEW_FLAGS))
        master_identity_accept_loss(server, r);
}

static const struct api_route routes[] = {
    {"/troubles", ACTION_LOOK, "GET,HEAD", list_troubles,
     "What is wrong, and what helps. Only the leader has the whole list."},
    {"/troubles/own", ACTION_ANYBODY, "GET", troubles_peers_answer,
     "Where the leader asks a standby for the problems of its machine."},
    {"/troubles/report", ACTION_AS_FRAMEWORK, "POST", take_report,
     "Where mesos-marathon reports its problems."},
    {0},
};

static const struct api_route changing_routes[] = {
    {"/troubles/alert", ACTION_VIEW_ROLE, "POST", troubles_alerts_test,
     "Sends a test message to the program or webhook of --alert."},
    {"/troubles/backup", ACTION_VIEW_ROLE, "POST", take_backup,
     "Where a schedule of backups says how a round went."},
    {"/troubles/loss", ACTION_VIEW_ROLE, "DELETE", accept_loss,
     "Accepts that ZooKeeper has lost the registry, which clears that problem."},
    {0},
};

// ---- life ----

void master_troubles_new(struct master_server *server, const struct master_server_options *options)
{
    struct master_troubles *t = mem_zalloc(sizeof(*t));
    const struct member *member = replica_member(server->replica);
    const Mesos__V1__MasterInfo *info = master_info(server->core);
    t->server = server;
    t->set = server->core->troubles;
    t->name = member != NULL ? mem_strdup(member_own_address(member)->text)
                             : mem_printf("%s:%u", info->hostname, info->port);
    t->checkup = checkup_new(&(struct checkup_options){.env = server->env,
                                                       .program = "mesos-master",
                                                       .unit = "mesos-master",
                                                       .work_dir = options->move.work_dir});
    const struct master_flags *flags = options->flag_values;
    if (flags != NULL && flags->backup_dir[0] != '\0')
        t->backup_flags = flags;
    troubles_alerts_new(t, flags);
    troubles_peers_begin(t);
    t->timer.run = on_survey_due;
    t->step.run = go_on;
    list_init(&t->step.link);
    server->troubles = t;
    api_router_add(server->router, routes, t);
    api_router_add_changing(server->router, changing_routes, t);
    env_timer_set(server->env, &t->timer, 0);
}

void master_troubles_free(struct master_server *server)
{
    struct master_troubles *t = TAKE_PTR(server->troubles);
    if (t == NULL)
        return;
    env_timer_cancel(server->env, &t->timer);
    env_hook_cancel(&t->step);
    troubles_alerts_free(t);
    troubles_agent_ports_free(t);
    troubles_masters_close(t);
    troubles_cluster_free(t);
    standbys_free(&t->peers);
    checkup_free(t->checkup);
    mem_free(t->name);
    mem_free(t);
}

void master_troubles_put_metrics(const struct master_server *server, struct api_metric_sink *sink)
{
    checkup_put_metrics(server->troubles->checkup, server->troubles->set, sink);
}
