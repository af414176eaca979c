// SPDX-License-Identifier: Apache-2.0
//
// An admin's change of the cluster's settings. Only each daemon's own program has its flags and
// their checks, so the leader runs all three with --check-settings. It stores the change only if
// every name is known, no daemon refuses, and the change locks nobody out.

#include "auth/acls.h"
#include "base/fd.h"
#include "env/program.h"
#include "master/records.h"
#include "masterd/access/settings_service.h"
#include "masterd/access/shell.h"
#include "settings/check.h"
#include "wire/json_tree.h"

#define CHECK_NS (20 * NS_PER_S)

enum { CHANGES_MAX = 200, VERDICT_SIZE_MAX = 4 << 20 };

struct check {
    struct settings_change *change;
    struct program *program; // NULL: it has ended
    const Meseta__Settings__Verdict *verdict;
};

// It lives in its request's arena. One change is checked at a time.
struct settings_change {
    struct master_access *shell;
    struct http_request *request;
    const Meseta__Access__Settings *wish;
    struct check checks[SETTINGS_DAEMON_COUNT];
    struct error err;      // why a program has given no verdict
    bool may_quote_secret; // `err` is a parser's text
};

// ---- what no parser can know ----

static bool is_admin_allowed(const struct acls *acls, const char *principal, bool is_at_master)
{
    static const enum action everywhere[] = {ACTION_VIEW_FRAMEWORK, ACTION_VIEW_TASK};
    static const enum action at_master[] = {ACTION_VIEW_ROLE, ACTION_REGISTER_FRAMEWORK,
                                            ACTION_RUN_TASK};
    bool is_allowed = true;
    for (size_t i = 0; i < ARRAY_COUNT(everywhere); i++)
        is_allowed &= acls_allow_any(acls, principal, everywhere[i]);
    for (size_t i = 0; is_at_master && i < ARRAY_COUNT(at_master); i++)
        is_allowed &= acls_allow_any(acls, principal, at_master[i]);
    return is_allowed;
}

static int check_rules(const struct master_access *s, const struct acls *acls, bool is_at_master,
                       struct error *err)
{
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    char principal[PKI_NAME_SIZE + 16];
    bool has_admin = false;
    if (acls_unknown_key(acls) != NULL)
        return error_set(err, -EINVAL,
                         "'%.80s' in the ACLs is neither a kind of rules nor a part "
                         "of a rule",
                         acls_unknown_key(acls));
    for (size_t i = 0; i < roster->n_masters; i++) {
        text_format(principal, sizeof(principal), PRINCIPAL_MASTER_PREFIX "%s",
                    roster->masters[i]->name);
        has_admin |= is_admin_allowed(acls, principal, is_at_master);
    }
    for (size_t i = 0; i < roster->n_accounts; i++)
        has_admin |= rank_from_role(roster->accounts[i]->role) == RANK_ADMIN &&
                     is_admin_allowed(acls, roster->accounts[i]->name, is_at_master);
    if (!has_admin)
        return error_set(err, -EINVAL,
                         "These ACLs would lock out every admin. Give an admin, such as '%s', "
                         "view_frameworks and view_tasks%s",
                         principal,
                         is_at_master ? ", view_roles, register_frameworks and run_tasks" : "");
    MAP_FOREACH (access_table(s->core, ACCESS_MACHINES), entry) {
        text_format(principal, sizeof(principal), PRINCIPAL_AGENT_PREFIX "%s", entry->key);
        if (is_at_master && !acls_allow(acls, principal, ACTION_REGISTER_AGENT, NULL, NULL))
            return error_set(err, -EINVAL,
                             "These ACLs would lock out the node %s, and its tasks would be lost. "
                             "Allow '%s' in register_agents",
                             entry->key, principal);
    }
    return 0;
}

// Refuses @GROUP in ACLs. It has no effect there, but people expect it from `mesos user add`.
static int refuse_groups(const char *acls, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    int r = json_tree_read(arena, acls, strlen(acls), &json, err);
    if (r < 0)
        return error_wrap(err, r, "The ACLs");
    JSON_TREE_FOREACH (json, rules)
        JSON_TREE_FOREACH (rules, rule)
            JSON_TREE_FOREACH (json_tree_get(json_tree_get(rule, "principals"), "values"), name)
                if (name->text != NULL && name->text[0] == '@')
                    return error_set(err, -EINVAL,
                                     "ACLs know no Unix groups, so '%.80s' would match nobody. "
                                     "Name each user",
                                     name->text);
    return 0;
}

static int check_setting(const struct master_access *s, const Meseta__Settings__Setting *one,
                         struct error *err)
{
    int daemon = settings_find_daemon(one->daemon);
    const Meseta__Access__Machine *machine =
        one->node != NULL ? map_get(access_table(s->core, ACCESS_MACHINES), one->node) : NULL;
    if (one->value == NULL)
        return 0;
    if (machine != NULL && machine->master == NULL && daemon != SETTINGS_AGENT)
        return error_set(err, -EINVAL, "'%s.%s' is for masters, and %s is none", one->daemon,
                         one->name, one->node);
    if (strcmp(one->name, "firewall_rules") == 0 && daemon == SETTINGS_MASTER &&
        strstr(one->value, "meseta") != NULL)
        return error_set(err, -EINVAL,
                         "'firewall_rules' must leave the paths below /meseta open: nodes connect "
                         "there, and settings are changed there");
    if (strcmp(one->name, "docker_registry") == 0 && strstr(one->value, "://") != NULL &&
        !text_starts_with(one->value, "http://") && !text_starts_with(one->value, "https://"))
        return error_set(err, -EINVAL,
                         "The URL in 'docker_registry' must begin with http:// or https://");
    if (strcmp(one->name, "acls") != 0)
        return 0;
    struct acls *acls;
    if (acls_parse(one->value, strlen(one->value), &acls, err) < 0)
        return error_wrap(err, -EINVAL, "The ACLs");
    acls_set_roster(acls, membership_roster());
    int r = check_rules(s, acls, daemon == SETTINGS_MASTER, err);
    acls_free(acls);
    return r < 0 ? r : refuse_groups(one->value, err);
}

// ---- the verdicts ----

static int check_name(const struct settings_change *c, uint32_t index, struct error *err)
{
    const char *name = c->wish->changes[index]->name, *hindrance = NULL;
    for (size_t d = 0; d < SETTINGS_DAEMON_COUNT; d++) {
        const Meseta__Settings__Verdict *verdict = c->checks[d].verdict;
        for (size_t i = 0; i < verdict->n_known; i++)
            if (verdict->known[i] == index)
                return 0;
        for (size_t i = 0; i < verdict->n_passed_over; i++)
            if (strcmp(verdict->passed_over[i]->name, name) == 0)
                hindrance = verdict->passed_over[i]->value;
    }
    if (hindrance != NULL)
        return error_set(err, -EINVAL, "%s", hindrance);
    return error_set(err, -EINVAL,
                     "There is no setting '%.80s'. A setting is a flag of mesos-master, "
                     "mesos-marathon or mesos-agent, as their --help lists it",
                     name);
}

// Makes the change in `stored`.
static int apply_verdicts(struct settings_change *c, Meseta__Settings__Stored *stored,
                          struct error *err)
{
    struct arena *arena = http_arena(c->request);
    int r = 0;
    for (uint32_t i = 0; i < c->wish->n_changes && r == 0; i++)
        r = check_name(c, i, err);
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT && r == 0; daemon++) {
        const Meseta__Settings__Verdict *verdict = c->checks[daemon].verdict;
        c->may_quote_secret = verdict->refusal != NULL;
        if (verdict->refusal != NULL)
            return error_set(err, -EINVAL, "mesos-%s would not start: %s",
                             settings_daemon_names[daemon], verdict->refusal);
        for (size_t i = 0; i < verdict->n_settings && r == 0; i++) {
            r = check_setting(c->shell, verdict->settings[i], err);
            settings_change(arena, stored, verdict->settings[i]);
        }
        if (verdict->n_settings == 0)
            continue;
        Meseta__Settings__Revision *revision =
            settings_revise(arena, stored, daemon, access_now(c->shell) * 1000);
        revision->has_is_forced = revision->is_forced = c->wish->force && c->wish->node == NULL;
    }
    if (r == 0)
        r = access_check_services(c->shell, stored, err);
    return r < 0 ? r : settings_check_size(stored, err);
}

// The tasks that the restart of their agents would kill.
static size_t count_tasks_at_risk(const struct settings_change *c)
{
    size_t count = 0;
    MAP_FOREACH (&c->shell->server->core->frameworks, entry) {
        const struct framework *framework = entry->value;
        if (framework->info->checkpoint || c->checks[SETTINGS_AGENT].verdict->n_settings == 0)
            continue;
        MAP_FOREACH (&framework->tasks, one) {
            const struct task *task = one->value;
            count += task->agent != NULL &&
                     (c->wish->node == NULL || text_is_equal(task->agent->key_name, c->wish->node));
        }
    }
    return count;
}

static void respond(const struct settings_change *c)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key(&w, "changed");
    json_array_open(&w);
    for (size_t d = 0; d < SETTINGS_DAEMON_COUNT; d++) {
        for (size_t i = 0; i < c->checks[d].verdict->n_settings; i++) {
            json_object_open(&w);
            access_settings_put_one(&w, c->checks[d].verdict->settings[i]);
            json_object_close(&w);
        }
    }
    json_array_close(&w);
    json_key_u64(&w, "tasks_at_risk", count_tasks_at_risk(c));
    access_put_cluster_settings(c->shell, &w);
    json_object_close(&w);
    access_respond(c->shell, c->request, &out);
}

static void refuse(const struct settings_change *c, const char *what)
{
    if (!c->may_quote_secret) {
        access_refuse(c->request, what, &c->err);
        return;
    }
    api_audit(c->request, what, "a daemon would not start with these values");
    http_respond_text(c->request, 400, "%s", c->err.text);
}

static void finish(struct settings_change *c)
{
    struct master_access *s = c->shell;
    struct http_request *r = c->request;
    const Meseta__Access__Settings *wish = c->wish;
    AUTO_BUF struct buf what = BUF_INIT;
    s->change = NULL;
    http_on_abort(r, NULL, NULL);
    if (!access_require_leader(s, r))
        return;
    for (size_t i = 0; i < wish->n_changes; i++) // a value may be a secret
        buf_printf(&what, "%s%s %.80s", i > 0 ? ", " : "",
                   wish->changes[i]->value != NULL ? "set" : "unset", wish->changes[i]->name);
    if (wish->node != NULL)
        buf_printf(&what, " for %s", wish->node);
    Meseta__Settings__Stored *stored =
        WIRE_COPY(http_arena(r), Meseta__Settings__Stored, rollout_stored(s->rollout));
    if (c->err.code != 0 || apply_verdicts(c, stored, &c->err) < 0 ||
        (wish->has_lifetime_seconds && !wish->dry_run &&
         access_change_settings(s->core, wish, &c->err) < 0)) {
        refuse(c, what.data);
        return;
    }
    if (!wish->dry_run) {
        log_info("%s has asked to %s", api_principal(r)->name, what.data);
        api_audit(r, what.data, NULL);
        access_settings_store(s, stored);
        for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT; daemon++)
            if (wish->force && wish->node != NULL && c->checks[daemon].verdict->n_settings > 0)
                rollout_force_node(s->rollout, daemon, wish->node);
    }
    respond(c);
}

// ---- the programs ----

static void finish_if_checked(struct settings_change *c)
{
    for (size_t d = 0; d < SETTINGS_DAEMON_COUNT; d++)
        if (c->checks[d].program != NULL)
            return;
    finish(c);
}

static void on_checked(void *ctx, struct program_result *result)
{
    struct check *check = ctx;
    struct settings_change *c = check->change;
    ProtobufCMessage *message;
    check->program = NULL;
    if (result->end == PROGRAM_SUCCEEDED &&
        wire_json_decode(&meseta__settings__verdict__descriptor, http_arena(c->request),
                         result->output, result->output_size, &message, NULL) == 0)
        check->verdict = (Meseta__Settings__Verdict *)(void *)message;
    else
        error_set(&c->err, -EPERM,
                  "mesos-%s on the leading master has failed to check the settings: %s",
                  settings_daemon_names[check - c->checks],
                  result->end == PROGRAM_TIMED_OUT ? "it has not ended in time"
                                                   : text_trim(result->errors));
    finish_if_checked(c);
}

static void start_checks(struct settings_change *c)
{
    struct master_access *s = c->shell;
    AUTO_BUF struct buf input = BUF_INIT;
    AUTO_FREE char *directory = path_own_directory();
    Meseta__Settings__Question question = MESETA__SETTINGS__QUESTION__INIT;
    question.changes = c->wish->changes;
    question.n_changes = c->wish->n_changes;
    question.node = c->wish->node;
    question.stored = (Meseta__Settings__Stored *)rollout_stored(s->rollout);
    wire_json_encode(&question.base, &input);
    for (size_t d = 0; d < SETTINGS_DAEMON_COUNT; d++) {
        AUTO_FREE char *path = mem_printf("%s/mesos-%s", directory, settings_daemon_names[d]);
        const struct program_order order = {
            .arguments = (const char *[]){path, SETTINGS_CHECK_ARGUMENT, NULL},
            .input = input.data,
            .input_size = input.size,
            .timeout_ns = CHECK_NS,
            .output_size_max = VERDICT_SIZE_MAX,
        };
        struct error err;
        c->checks[d].change = c;
        if (program_start(s->server->env, &order, on_checked, &c->checks[d], &c->checks[d].program,
                          &err) < 0)
            error_set(&c->err, -EPERM, "The leading master cannot check the settings: %s",
                      err.text);
    }
}

static void drop_change(void *ctx, struct http_request *)
{
    struct settings_change *c = ctx;
    for (size_t d = 0; d < SETTINGS_DAEMON_COUNT; d++)
        program_cancel(c->checks[d].program);
    c->shell->change = NULL;
}

void access_cancel_change(struct master_access *s)
{
    if (s->change == NULL)
        return;
    struct http_request *r = s->change->request;
    drop_change(s->change, r);
    http_on_abort(r, NULL, NULL);
    http_respond_text(r, 503, "This master has stopped leading, and has changed nothing");
}

static int check_wish(const struct master_access *s, const Meseta__Access__Settings *wish,
                      struct error *err)
{
    if (wish->n_changes == 0 || wish->n_changes > CHANGES_MAX || wish->has_is_locking ||
        wish->has_is_closing)
        return error_set(err, -EINVAL, "Give 1 to %d 'changes', and nothing about a lock",
                         CHANGES_MAX);
    if (wish->node != NULL && master_access_lacks_machine(s->server, wish->node))
        return error_set(err, -ENOENT,
                         "There is no node '%.80s'. `mesos machine list` has their "
                         "names",
                         wish->node);
    if (access_cluster(s->core)->is_locking)
        return error_set(err, -EPERM,
                         "The cluster stores settings only after `mesos cluster lock`");
    if (s->change != NULL)
        return error_set(err, -EAGAIN, "Another change of the settings is being checked");
    return wish->has_lifetime_seconds ? access_check_lifetime(wish->lifetime_seconds, err) : 0;
}

void access_begin_change(struct master_access *s, struct http_request *r,
                         const Meseta__Access__Settings *wish)
{
    struct error err;
    if (check_wish(s, wish, &err) < 0) {
        access_refuse(r, "change the settings", &err);
        return;
    }
    struct settings_change *c = s->change = arena_alloc(http_arena(r), sizeof(*c));
    *c = (struct settings_change){.shell = s, .request = r, .wish = wish};
    http_on_abort(r, drop_change, c);
    start_checks(c);
    finish_if_checked(c);
}
