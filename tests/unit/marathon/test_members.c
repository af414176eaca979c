// SPDX-License-Identifier: Apache-2.0
//
// What members and viewers of a secure cluster may do (docs/admin/users.md). test_rights.c has the
// table of all requests.

#include "member_stories.h"

// ---- reading ----

static void test_others_see_outlines(void **state)
{
    struct world w;
    open_cluster(&w, state);
    add_others_work(&w);
    // The path, and what everybody sees there.
    const char *const rows[][2] = {
        {"/v2/apps?embed=apps.tasks&embed=apps.failures&embed=apps.readiness", "'user':'bob'"},
        {"/v2/apps/bobs/web?embed=app.earlierTaskFailures", "'state':'TASK_FAILED'"},
        {"/v2/apps/bobs/*", "'instances':2"},
        {FORMAT(&w, "/v2/apps/bobs/web/versions/%s", old_version), "'cpus':0.1"},
        {"/v2/groups", "'id':'/pod'"},
        {"/v2/groups/bobs/apps", "'id':'/bobs/web'"},
        {FORMAT(&w, "/v2/groups/bobs/versions/%s", old_version), "'id':'/bobs/web'"},
        {"/v2/pods", "'id':'/pod'"},
        {"/v2/pods/pod", "'name':'c'"},
        {"/v2/pods::status", "'status':'STABLE'"},
        {"/v2/pods/pod::status", "'agentHostname':'a"},
        {"/v2/queue?embed=lastUnusedOffers", "'id':'/prod/db'"},
        {"/v2/deployments", "'affectedApps':['/bobs/web']"},
        {"/v1/jobs?embed=history,activeRuns", "'failureCount':1"},
        {"/v1/jobs/bobs?embed=history", "'cron':'0 0 1 1 *'"},
        {"/v0/scheduled-jobs", "'user':'bob'"},
        {"/v1/scheduler/jobs", "'runAsUser':'bob'"},
        {"/scheduler/job/bobs", "'name':'bobs'"},
        {"/v1/runs?embed=elements,definition", "'labels':{'slurm.partition':'gpu'}"},
        {"/v1/runs/1?embed=elements", "'hosts':['a"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        as(&w, "zoe", "GET", rows[i][0], "", 200, "HUSH");
        for (int who = 0; who < 2; who++) {
            as(&w, who == 0 ? "ann" : "eve", "GET", rows[i][0], "", 200, requote(&w, rows[i][1]));
            if (strstr(w.answer.body.data, "HUSH") != NULL)
                fail_msg("%s: %s", rows[i][0], w.answer.body.data);
            assert_true(w.answer.warning == NULL || strstr(w.answer.warning, "HUSH") == NULL);
        }
    }
    as(&w, "bob", "GET", "/v2/apps/bobs/web", "", 200, "\"cmd\":\"HUSH\"");
    as(&w, "bob", "GET", "/v2/deployments", "", 200, "\"body\":\"HUSH\"");
    as(&w, "bob", "GET", "/v1/jobs/bobs", "", 200, "\"cmd\":\"HUSH\"");
    as(&w, "bob", "GET", "/v1/runs/1?embed=definition", "", 200, "\"script\":\"HUSH\"");
    // A search tells nothing either.
    static const char *const searches[] = {"/v2/apps?cmd=HUS", "/v2/apps?label=HUSH",
                                           "/v1/scheduler/jobs/search?command=HUS",
                                           "/v1/scheduler/jobs/search?any=HUS"};
    for (size_t i = 0; i < ARRAY_COUNT(searches); i++) {
        as(&w, "bob", "GET", searches[i], "", 200, "bobs");
        as(&w, "ann", "GET", searches[i], "", 200, "[]");
        assert_null(strstr(w.answer.body.data, "bobs"));
    }
    as(&w, "ann", "GET", "/v2/eventSubscriptions", "", 403, "An admin may");
    close_cluster(&w);
}

static size_t secret_events;

static void check_event(struct world *w, const struct json_tree *event)
{
    AUTO_FREE char *text = doc_print(event);
    AUTO_BUF struct buf outline = BUF_INIT;
    marathon_outline_event(text, strlen(text), &outline);
    secret_events += strstr(text, "HUSH") != NULL;
    assert_null(strstr(outline.data, "HUSH"));
    assert_true(
        doc_is(doc_parse(w->arena, outline.data), "eventType", json_tree_text(event, "eventType")));
}

static void test_outlines_of_events(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.on_event = check_event;
    add_others_work(&w);
    as(&w, "zoe", "POST", "/v2/eventSubscriptions?callbackUrl=http://a:HUSH@b", "", 200, "");
    assert_true(secret_events >= 8);
    close_cluster(&w);
}

// ---- changing ----

static void test_others_work_stays(void **state)
{
    struct world w;
    open_cluster(&w, state);
    add_others_work(&w);
    const char *task = world_task(&w, "/bobs/web", 0)->id;
    const char *run = json_tree_text(world_get(&w, "/v1/jobs/bobs/runs")->first, "id");
    const char *deployment = NULL;
    JSON_TREE_FOREACH (world_get(&w, "/v2/deployments"), one)
        if (text_is_equal(WIRE_GET(json_tree_get(one, "affectedApps")->first, text), "/bobs/web"))
            deployment = json_tree_text(one, "id");
    assert_non_null(deployment);
    const char *version = FORMAT(&w, "{'version':'%s'}", old_version);
    const char *const rows[][3] = {
        {"PUT", "/v2/apps/bobs/web?force=true", "{'user':'ann'}"},
        {"PUT", "/v2/apps/bobs/web?plan=true", "{'cmd':'x'}"},
        {"PUT", "/v2/apps/bobs/web?plan=true&embed=plan.changes", "{'cmd':'x'}"},
        {"PUT", "/v2/groups?plan=true&embed=plan.changes", "{'groups':[]}"},
        {"PUT", "/v2/apps/bobs/web?partialUpdate=false&force=true", "{'cmd':'x'}"},
        {"PUT", "/v2/apps/bobs/web?force=true", version},
        {"PATCH", "/v2/apps/bobs/web?force=true", "{'instances':0}"},
        {"PUT", "/v2/apps?force=true",
         "[{'id':'/new','cmd':'x'},{'id':'/bobs/web','instances':0}]"},
        {"POST", "/v2/apps", "{'id':'/bobs/more','cmd':'x'}"},
        {"POST", "/v2/apps", "{'id':'/prod/cache','cmd':'x'}"},
        {"POST", "/v2/apps/bobs/web/restart?force=true", ""},
        {"DELETE", "/v2/apps/bobs/web", ""},
        {"DELETE", "/v2/apps/bobs/web/tasks", ""},
        {"DELETE", FORMAT(&w, "/v2/apps/bobs/web/tasks/%s?scale=true", task), ""},
        {"POST", "/v2/tasks/delete", FORMAT(&w, "{'ids':['%s']}", task)},
        {"DELETE", "/v2/queue/prod/db/delay", ""},
        {"DELETE", FORMAT(&w, "/v2/deployments/%s", deployment), ""},
        {"DELETE", FORMAT(&w, "/v2/deployments/%s?force=true", deployment), ""},
        {"POST", FORMAT(&w, "/v2/deployments/%s/continue", deployment), ""},
        {"PUT", "/v2/groups?force=true", "{'groups':[]}"},
        {"PUT", "/v2/groups?force=true", "{'id':'/bobs','apps':[]}"},
        {"PUT", "/v2/groups/bobs?force=true", "{'scaleBy':0}"},
        {"PUT", "/v2/groups/bobs?force=true", version},
        {"PUT", "/v2/groups/bobs", "{'dependencies':['/prod']}"},
        {"POST", "/v2/groups/prod", "{'id':'sub'}"},
        {"POST", "/v2/groups", "{'id':'/new','enforceRole':true}"},
        {"PATCH", "/v2/groups/bobs", "{'enforceRole':true}"},
        {"DELETE", "/v2/groups/bobs?force=true", ""},
        {"DELETE", "/v2/groups/?force=true", ""},
        {"PUT", "/v2/pods/pod",
         "{'user':'ann','containers':[{'name':'c','exec':{'command':{'shell':'x'}}}]}"},
        {"DELETE", "/v2/pods/pod", ""},
        {"DELETE", "/v2/pods/pod::instances", "[]"},
        {"PUT", "/v2/drains/a0", ""},
        {"DELETE", "/v2/rests/a0", ""},
        {"DELETE", "/v2/loss", ""},
        {"POST", "/v2/eventSubscriptions?callbackUrl=http://b", ""},
        {"PUT", "/v1/jobs/bobs", "{'run':{'cmd':'x'}}"},
        {"PUT", "/v0/scheduled-jobs/bobs", "{'run':{'cmd':'x'}}"},
        {"DELETE", "/v1/jobs/bobs?stopCurrentJobRuns=true", ""},
        {"POST", "/v1/jobs/bobs/runs", ""},
        {"POST", FORMAT(&w, "/v1/jobs/bobs/runs/%s/actions/stop", run), ""},
        {"DELETE", "/v1/jobs/bobs/schedules/s", ""},
        {"POST", "/v1/jobs", "{'id':'new','dependencies':[{'id':'bobs'}],'run':{'cmd':'x'}}"},
        {"POST", "/v1/scheduler/iso8601", "{'name':'bobs','command':'x','schedule':'R//PT1H'}"},
        {"PUT", "/v1/scheduler/job/bobs?arguments=x", ""},
        {"PUT", "/scheduler/job/success/bobs", ""},
        {"DELETE", "/v1/scheduler/task/kill/bobs", ""},
        {"DELETE", "/v1/scheduler/job/bobs", ""},
        {"POST", "/v1/runs/1/actions/cancel", ""},
        {"POST", "/v1/runs/1_0/actions/requeue", ""},
        {"POST", "/v1/runs/2/actions/signal", "{'signal':'KILL'}"},
    };
    const char *before = show_state(&w);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        as(&w, "ann", rows[i][0], rows[i][1], rows[i][2], 403, "");
        as(&w, "eve", rows[i][0], rows[i][1], rows[i][2], 403, "The viewer 'eve' may not");
        assert_int_equal(w.call_count, 0);
        assert_string_equal(show_state(&w), before);
    }
    as(&w, "bob", "POST", "/v2/tasks/delete", FORMAT(&w, "{'ids':['%s']}", task), 200, task);
    as(&w, "bob", "DELETE", FORMAT(&w, "/v2/deployments/%s", deployment), "", 200, "");
    as(&w, "bob", "PUT", "/v2/groups/bobs?force=true", "{'scaleBy':2}", 200, "");
    as(&w, "bob", "PUT", "/v2/groups/bobs?force=true", version, 200, "");
    as(&w, "bob", "POST", "/v1/runs/1/actions/cancel", "", 200, "\"changed\":1");
    as(&w, "bob", "DELETE", "/v1/scheduler/job/bobs", "", 204, "");
    as(&w, "bob", "DELETE", "/v2/groups/bobs?force=true", "", 200, "");
    close_cluster(&w);
}

static void test_members_work_runs_as_her(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/a','cmd':'x','healthChecks':[{'portIndex':0}]}", 201,
       "");
    as(&w, "ci", "PUT", "/v2/groups/g", "{'apps':[{'id':'b','cmd':'x','user':''}]}", 200, "");
    as(&w, "ci", "PUT", "/v2/apps/a?force=true", "{'user':null,'mem':64}", 200, "");
    as(&w, "ann", "POST", "/v2/apps",
       "{'id':'/g/image','container':{'type':'MESOS','docker':{'image':'i'}}}", 201, "");
    as(&w, "ann", "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x'}}", 201, "");
    as(&w, "ann", "POST", "/v1/jobs/j/runs", "", 201, "");
    as(&w, "ann", "POST", "/scheduler/iso8601", "{'name':'c','command':'x','schedule':'R//PT1H'}",
       204, "");
    as(&w, "zoe:member", "POST", "/v1/runs", "{'run':{'cmd':'x','user':'root'}}", 403, "account");
    as(&w, "ci", "POST", "/v1/runs", "{'run':{'ucr':{'image':{'id':'i'}}}}", 201, "");
    world_pass(&w, 2);
    assert_int_equal(world_count(&w, NULL), 6);
    for (size_t i = 0; i < w.task_count; i++)
        assert_string_equal(w.tasks[i].info->command->user, "ann");
    close_cluster(&w);
}

static void test_nothing_gives_her_more(void **state)
{
    static const char *const apps[][2] = {
        {"'user':'root'", "another user"},
        {"'container':{'docker':{'image':'i'}}", "Docker engine"},
        {"'container':{'volumes':[{'hostPath':'/etc','containerPath':'e'}]}", "host's path"},
        {"'container':{'volumes':[{'containerPath':'d','persistent':{'size':1}}]}", "persistent"},
        {"'container':{'linuxInfo':{'seccomp':{'unconfined':true}}}", "seccomp"},
        {"'networks':[{'mode':'container/bridge'}]", "may not ask for"},
        {"'networks':[{'name':'n'}]", "network"},
        {"'secrets':{'s':{'source':'db'}},'env':{'A':{'secret':'s'}}", "secret"},
        {"'secrets':{'s':{'source':'db'}},'container':{'volumes':[{'containerPath':'s','secret':'s'"
         "}]}",
         "secret"},
        {"'healthChecks':[{'port':22}]", "portIndex"},
        {"'labels':{'HAPROXY_0_VHOST':'shop'}", "load balancer"},
        {"'labels':{'mesos.package.group':'/'}", "package"},
        {"'env':{'MARATHON_APP_LABEL_MESOS_PACKAGE_GROUP':'/?'}", "package"},
        {"'autoscale':{'app':'/db','values':['v'],'maxInstances':2}", "scale by"},
    };
    static const char *const runs[][2] = {
        {"'user':'bob'", "another user"},
        {"'docker':{'image':'i'}", "Docker engine"},
        {"'volumes':[{'hostPath':'/etc','containerPath':'e','mode':'RO'}]", "host's path"},
        {"'secrets':{'s':{'source':'db'}},'env':{'A':{'secret':'s'}}", "secret"},
    };
    struct world w;
    restarts = *state != NULL;
    world_open_as(&w, 1, "apps", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    set_roster(&w, "member");
    w.options.roster = roster;
    world_crash(&w);
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/db','cmd':'x'}", 201, "");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/own','cmd':'x'}", 201, "");
    as(&w, "ann", "POST", "/v1/jobs", "{'id':'own','run':{'cmd':'x'}}", 201, "");
    for (size_t i = 0; i < ARRAY_COUNT(apps); i++) {
        const char *app = FORMAT(&w, "{'id':'/g/a','cmd':'x',%s}", apps[i][0]);
        as(&w, "ann", "POST", "/v2/apps", app, 403, apps[i][1]);
        as(&w, "ann", "PUT", "/v2/apps", FORMAT(&w, "[%s]", app), 403, apps[i][1]);
        as(&w, "ann", "PUT", "/v2/groups/g", FORMAT(&w, "{'apps':[%s]}", app), 403, apps[i][1]);
        as(&w, "ann", "PUT", "/v2/apps/own?force=true&partialUpdate=false",
           FORMAT(&w, "{'cmd':'x',%s}", apps[i][0]), 403, apps[i][1]);
    }
    for (size_t i = 0; i < ARRAY_COUNT(runs); i++) {
        const char *run = FORMAT(&w, "'run':{'cmd':'x',%s}", runs[i][0]);
        as(&w, "ann", "POST", "/v1/runs", FORMAT(&w, "{%s}", run), 403, runs[i][1]);
        as(&w, "ann", "POST", "/v1/jobs", FORMAT(&w, "{'id':'j',%s}", run), 403, runs[i][1]);
        as(&w, "ann", "PUT", "/v1/jobs/own", FORMAT(&w, "{%s}", run), 403, runs[i][1]);
    }
    as(&w, "zoe", "PUT", "/v2/groups/other", "{'enforceRole':true}", 200, "");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/other/a','cmd':'x'}", 403, "enforces a role");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/g/a','cmd':'x','role':'g'}", 403, "another role");
    as(&w, "ann", "POST", "/v1/runs", "{'role':'r','run':{'cmd':'x'}}", 403, "role");
    as(&w, "ann", "POST", "/scheduler/iso8601",
       "{'name':'c','command':'x','schedule':'R//PT1H','runAsUser':'root'}", 403, "another user");
    as(&w, "ann", "POST", "/v2/pods",
       "{'id':'/p','user':'ann','containers':[{'name':'c','exec':{'command':{'shell':'x'}}}]}", 403,
       "a pod");
    close_cluster(&w);
}

// What an admin has given or taken away is no way to more.
static void test_what_an_admin_has_made(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/g/a','cmd':'HUSH'}", 201, "");
    const char *first = json_tree_text(w.json, "version");
    const char *rollback = FORMAT(&w, "{'version':'%s'}", first);
    world_pass(&w, 5);
    w.holds_tasks = true;
    as(&w, "zoe", "PUT", "/v2/apps/g/a", "{'user':'ann','cmd':'x'}", 200, "");
    as(&w, "ann", "DELETE", FORMAT(&w, "/v2/deployments/%s", w.answer.deployment), "", 403, "");
    as(&w, "ann", "GET", FORMAT(&w, "/v2/apps/g/a/versions/%s", first), "", 200, "");
    assert_null(strstr(w.answer.body.data, "HUSH"));
    as(&w, "ann", "PUT", "/v2/apps/g/a?force=true", rollback, 403, "another user");
    as(&w, "ann", "PUT", "/v2/groups/g?force=true", rollback, 403, "another user");
    as(&w, "zoe", "PUT", "/v2/apps/b", "{'user':'ann','container':{'docker':{'image':'i'}}}", 201,
       "");
    as(&w, "ann", "PUT", "/v2/apps/b?force=true", "{'cmd':'x'}", 403, "Docker engine");
    as(&w, "zoe", "PUT", "/v2/apps/b?force=true&partialUpdate=false", "{'user':'ann','cmd':'x'}",
       200, "");
    as(&w, "ann", "DELETE", FORMAT(&w, "/v2/deployments/%s", w.answer.deployment), "", 403,
       "Docker");
    as(&w, "zoe", "POST", "/v1/jobs",
       "{'id':'j','run':{'user':'ann','cmd':'x','docker':{'image':'i'}}}", 201, "");
    as(&w, "ann", "PUT", "/scheduler/job/j?arguments=more", "", 403, "Docker engine");
    as(&w, "ann", "POST", "/v1/jobs/j/schedules", "{'id':'s','cron':'* * * * *'}", 403, "Docker");
    as(&w, "zoe", "POST", "/v1/jobs", "{'id':'k','dependencies':[{'id':'j'}],'run':{'cmd':'x'}}",
       201, "");
    as(&w, "ann", "DELETE", "/scheduler/job/j", "", 403, "'k'");
    // Nor does her app wait for an admin who takes its id for unused.
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/c','cmd':'x','env':{'LD_PRELOAD':'/tmp/x'}}", 201,
       "");
    as(&w, "zoe", "PUT", "/v2/apps/c?force=true", "{'cmd':'y','user':'root'}", 409,
       "partialUpdate");
    as(&w, "zoe", "PUT", "/v2/apps/c?force=true", "{'cmd':'y','env':{'A':'HUSH'}}", 409,
       "partialUpdate");
    as(&w, "zoe", "PUT", "/v2/apps?force=true", "[{'id':'/c','cmd':'HUSH'}]", 409, "partialUpdate");
    as(&w, "zoe", "PUT", "/v2/apps/c?force=true", "{'instances':2}", 200, "");
    as(&w, "zoe", "PUT", "/v2/apps/c?force=true", "{'user':'ann','labels':{'a':'b'}}", 200, "");
    expect_at(&w, "/v2/apps/c", "{'app':{'labels':{'MESOS_MEMBER':'ann','a':'b'}}}");
    close_cluster(&w);
}

// Her file has no `user`, so from an admin's hands it would run as root.
static void test_her_app_keeps_its_user(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/g/a','cmd':'x'}", 201, "");
    world_pass(&w, 5);
    const char *const refused[][2] = {
        {"/v2/apps/g/a?partialUpdate=false&force=true", "{'cmd':'x'}"},
        {"/v2/apps/g/a?partialUpdate=false", "{'cmd':'x','user':'bob'}"},
        {"/v2/apps?partialUpdate=false&force=true", "[{'id':'/g/a','cmd':'x'}]"},
        {"/v2/groups?force=true", "{'id':'/g','apps':[{'id':'a','cmd':'x'}]}"},
        {"/v2/groups?dryRun=true", "{'id':'/g','apps':[{'id':'a','cmd':'x'}]}"},
    };
    for (int has_label = 1; has_label >= 0; has_label--) {
        for (size_t i = 0; i < ARRAY_COUNT(refused); i++)
            as(&w, "zoe", "PUT", refused[i][0], refused[i][1], 409, "/g/a of 'ann' is replaced");
        as(&w, "zoe", "PUT", refused[1][0], "{'cmd':'y','user':'ann'}", 200,
           has_label ? "the admins take it over" : "");
        world_pass(&w, 30);
    }
    as(&w, "zoe", "PUT", refused[0][0], "{'cmd':'y','user':'www'}", 200, "");
    world_pass(&w, 30);
    as(&w, "zoe", "PUT", refused[0][0], "{'cmd':'y'}", 409, "runs as 'www'"); // or has been one
    as(&w, "zoe", "PUT", refused[1][0], "{'cmd':'y','user':'root'}", 200, "");
    as(&w, "zoe", "PUT", refused[0][0], "{'cmd':'y'}", 200, "");
    close_cluster(&w);
}

static void test_force_gives_her_app_to_another(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "master:m", "POST", "/v2/apps", "{'id':'/g/a','cmd':'x'}", 201, "");
    const char *first = json_tree_text(w.json, "version");
    const char *rollback = FORMAT(&w, "{'version':'%s'}", first);
    const char *const rows[][3] = {
        {"/v2/apps/g/a?", rollback, "'root'"},
        {"/v2/groups/g?", rollback, "'root'"},
        {"/v2/apps?partialUpdate=false&",
         FORMAT(&w, "[{'id':'/g/a','cmd':'y','version':'%s'}]", first), "'root'"},
        {"/v2/apps/g/a?partialUpdate=false&",
         "{'cmd':'y','user':'bob','labels':{'MESOS_MEMBER':'ann'}}", "'bob'"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        world_pass(&w, 30);
        as(&w, "zoe", "PUT", "/v2/apps/g/a", "{'user':'ann'}", 200, "");
        as(&w, "ann", "PUT", "/v2/apps/g/a?force=true", "{'cmd':'hers'}", 200, "");
        world_pass(&w, 30);
        if (i + 1 == ARRAY_COUNT(rows))
            set_accounts(&w, "viewer", "ci"); // only the label tells of her now
        as(&w, "zoe", "PUT", FORMAT(&w, "%sforce=false", rows[i][0]), rows[i][1], 409, "'ann'");
        as(&w, "zoe", "PUT", FORMAT(&w, "%sforce=true", rows[i][0]), rows[i][1], 200, "");
        assert_non_null(w.answer.warning);
        assert_non_null(
            strstr(w.answer.warning, FORMAT(&w, "'ann' is replaced, and runs as %s", rows[i][2])));
        as(&w, "zoe", "GET", "/v2/apps/g/a", "", 200, "");
        assert_null(strstr(w.answer.body.data, "MESOS_MEMBER"));
    }
    close_cluster(&w);
}

static void test_an_admins_group_deletes_no_members_app_unawares(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v2/groups", "{'id':'/g','apps':[{'id':'a','cmd':'x'}]}", 201, "");
    as(&w, "bob", "POST", "/v2/apps", "{'id':'/b','cmd':'x'}", 201, "");
    as(&w, "bob", "POST", "/v2/apps", "{'id':'/c','cmd':'x'}", 201, "");
    world_pass(&w, 30);
    const char *root = "{'apps':[{'id':'b','cmd':'y','user':'ann'}],'groups':[]}";
    as(&w, "zoe", "PUT", "/v2/groups", root, 409, "/g/a of 'ann' is deleted");
    as(&w, "zoe", "PUT", "/v2/groups", root, 409, "/b of 'bob' is replaced, and runs as 'ann'");
    as(&w, "zoe", "DELETE", "/v2/apps/c", "", 200, "");
    as(&w, "ann", "PUT", "/v2/groups/g?dryRun=true", "{'apps':[]}", 200, "");
    as(&w, "zoe", "POST", "/v2/apps",
       "{'id':'/p/a','cmd':'x','user':'ann','labels':{'MESOS_PACKAGE':'p'}}", 201, "");
    as(&w, "zoe", "PUT", "/v2/groups/p?dryRun=true", "{'apps':[]}", 200, "");
    as(&w, "zoe", "PUT", "/v2/groups?force=true", root, 200, "/g/a of 'ann' is deleted");
    close_cluster(&w);
}

static void test_nothing_new_runs_as_root_unawares(void **state)
{
    struct world w;
    const char *as_root = "without a `user`, this runs as 'root'";
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/g/a','cmd':'x'}", 201, "");
    world_pass(&w, 30);
    as(&w, "zoe", "PUT", "/v2/groups/g",
       "{'apps':[{'id':'a','cmd':'x','user':'ann'},{'id':'b','cmd':'x'}]}", 409,
       "'/g/b' is in a group of 'ann'");
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/g/b','cmd':'x','user':'root'}", 201, "");
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/c','cmd':'x','labels':{'MESOS_MEMBER':'ann'}}", 409,
       "has the label of 'ann'");
    as(&w, "zoe", "POST", "/v1/jobs",
       "{'id':'j','labels':{'MESOS_MEMBER':'ann'},'run':{'cmd':'x'}}", 409,
       "has the label of 'ann'");
    as(&w, "master:m", "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x'}}", 201, as_root);
    as(&w, "master:m", "PUT", "/v2/apps?plan=true", "[{'id':'/c','cmd':'x'}]", 200, as_root);
    as(&w, "master:m", "PUT", "/v2/apps?plan=true&partialUpdate=false",
       "[{'id':'/c','cmd':'x'},{'id':'/g/c','cmd':'x','version':'2020-01-01T00:00:00.000Z'}]", 200,
       "/c, /g/c: without a `user`");
    as(&w, "master:m", "POST", "/v2/apps",
       "{'id':'/g/p','cmd':'x','labels':{'MESOS_PACKAGE_PROBE':'p'}}", 201, "");
    as(&w, "master:m", "POST", "/v2/apps", "{'id':'/c','cmd':'x'}", 201, as_root);
    const char *rollback = FORMAT(&w, "{'version':'%s'}", json_tree_text(w.json, "version"));
    world_pass(&w, 30);
    as(&w, "master:m", "PUT", "/v2/apps/c", "{'cmd':'y'}", 200, "");
    assert_null(w.answer.warning); // once is enough
    as(&w, "master:m", "PUT", "/v2/apps/c?force=true", "{'user':'nobody'}", 200, "");
    as(&w, "master:m", "PUT", "/v2/apps/c?force=true", rollback, 200, as_root);
    close_cluster(&w);
}

static void expect_user(struct world *w, const char *id, const char *user)
{
    world_pass(w, 30);
    assert_string_equal(
        json_tree_text(json_tree_get(world_get(w, FORMAT(w, "/v2/apps%s", id)), "app"), "user"),
        user);
}

static void test_an_admins_new_work_runs_as_herself(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/a','cmd':'x'}", 201, "");
    assert_null(w.answer.warning);
    expect_user(&w, "/a", "zoe");
    as(&w, "zoe", "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x'}}", 201, "\"user\":\"zoe\"");
    as(&w, "zoe", "POST", "/v1/scheduler/iso8601",
       "{'name':'k','command':'x','schedule':'R//PT1H'}", 204, "");
    as(&w, "zoe", "GET", "/v1/jobs/k", "", 200, "\"user\":\"zoe\"");
    as(&w, "zoe", "POST", "/v1/runs", "{'run':{'cmd':'x'}}", 201, "\"user\":\"zoe\"");
    // Whichever admin deploys the same file again, the user stays.
    static const char *const admins[] = {"zoe", "master:m"};
    for (size_t i = 0; i < ARRAY_COUNT(admins); i++) {
        as(&w, admins[i], "PUT", "/v2/apps/a?partialUpdate=false", "{'cmd':'y'}", 200, "");
        expect_user(&w, "/a", "zoe");
        as(&w, admins[i], "PUT", "/v1/jobs/j", "{'run':{'cmd':'y'}}", 200, "\"user\":\"zoe\"");
    }
    close_cluster(&w);
}

static void test_work_that_needs_root_keeps_it(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "master:m", "POST", "/v2/apps", "{'id':'/old/db','cmd':'x'}", 201, "");
    as(&w, "master:m", "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x'}}", 201, "");
    expect_user(&w, "/old/db", "");
    const char *const rows[][2] = {
        {"/old/db", "{'id':'/old/db','cmd':'y'}"},
        {"/old/web", "{'id':'/old/web','cmd':'x'}"},
        {"/p", "{'id':'/p','cmd':'x','labels':{'MESOS_PACKAGE':'p'}}"},
        {"/saved", "{'id':'/saved','cmd':'x','version':'2020-01-01T00:00:00.000Z'}"},
        {"/d/web", "{'id':'/d/web','cmd':'x'},"
                   "{'id':'/d/db','container':{'type':'DOCKER','docker':{'image':'i'}}}"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        as(&w, "zoe", "PUT", "/v2/apps?partialUpdate=false", FORMAT(&w, "[%s]", rows[i][1]), 200,
           "");
        expect_user(&w, rows[i][0], "");
    }
    as(&w, "zoe", "PUT", "/v1/jobs/j", "{'run':{'cmd':'y'}}", 200, "");
    assert_null(strstr(w.answer.body.data, "zoe"));
    as(&w, "zoe", "POST", "/v1/runs", "{'name':'/old/db','run':{'cmd':'x'}}", 201,
       "\"user\":\"root\"");
    close_cluster(&w);
}

static void test_her_job_keeps_its_user(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x'}}", 201, "");
    const char *const refused[][3] = {
        {"PUT", "/v1/jobs/j", "{'run':{'cmd':'x'}}"},
        {"PUT", "/v1/scheduled-jobs/j", "{'run':{'cmd':'x','user':'bob'}}"},
        {"POST", "/v1/scheduler/iso8601", "{'name':'j','command':'x','schedule':'R//PT1H'}"},
    };
    for (int has_label = 1; has_label >= 0; has_label--) {
        for (size_t i = 0; i < ARRAY_COUNT(refused); i++)
            as(&w, "zoe", refused[i][0], refused[i][1], refused[i][2], 409,
               "belongs to the member 'ann'");
        for (size_t i = 0; i < ARRAY_COUNT(refused); i++)
            as(&w, "bob", refused[i][0], refused[i][1], refused[i][2], 403, "'j'");
        as(&w, "zoe", "PUT", "/v1/jobs/j", "{'run':{'cmd':'y','user':'ann'}}", 200,
           has_label ? "the admins take it over" : "");
    }
    as(&w, "zoe", "DELETE", "/v1/jobs/j", "", 200, "");
    world_pass(&w, 5);
    as(&w, "zoe", "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x','user':'www'}}", 201, "");
    as(&w, "zoe", "PUT", "/v1/jobs/j", "{'run':{'cmd':'x','user':'www2'}}", 200, "");
    as(&w, "zoe", "PUT", "/v1/jobs/j", "{'run':{'cmd':'x'}}", 409, "runs as 'www2'");
    as(&w, "zoe", "PUT", "/v1/jobs/j", "{'run':{'cmd':'x','user':'root'}}", 200, "");
    as(&w, "zoe", "PUT", "/v1/jobs/j", "{'run':{'cmd':'x'}}", 200, "");
    close_cluster(&w);
}

static void test_what_she_starts_again_is_hers(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "zoe", "POST", "/v1/runs", "{'run':{'user':'ann','docker':{'image':'i'}}}", 201, "");
    as(&w, "ann", "POST", "/v1/runs/1/actions/cancel", "", 200, "");
    as(&w, "ann", "POST", "/v1/runs/1/actions/requeue", "", 403, "Docker engine");
    as(&w, "ann", "POST", "/v1/runs", "{'labels':{'MESOS_MEMBER':'bob'},'run':{'cmd':'x'}}", 403,
       "MESOS_MEMBER");
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/a','cmd':'x','user':'ann'}", 201, "");
    const char *rollback = FORMAT(&w, "{'version':'%s'}", json_tree_text(w.json, "version"));
    world_pass(&w, 5);
    as(&w, "ann", "PUT", "/v2/apps/a?force=true", "{'cmd':'y'}", 200, "");
    as(&w, "ann", "PUT", "/v2/apps/a?force=true", rollback, 200, "");
    expect_at(&w, "/v2/apps/a", "{'app':{'cmd':'x','labels':{'MESOS_MEMBER':'ann'}}}");
    close_cluster(&w);
}

static void test_her_run_outlasts_a_change_of_the_services_role(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x','cpus':64}}", 201, "");
    as(&w, "zoe", "POST", "/v1/runs", "{'role':'fast','run':{'user':'ann','cmd':'x','cpus':64}}",
       201, "");
    world_pass(&w, 5);
    w.options.role = "services";
    world_crash(&w);
    as(&w, "ann", "POST", "/v1/runs/1/actions/update", "{'name':'later'}", 200, "");
    as(&w, "ann", "POST", "/v1/runs/1/actions/cancel", "", 200, "");
    as(&w, "ann", "POST", "/v1/runs/1/actions/requeue", "", 200, "");
    as(&w, "ann", "POST", "/v1/runs/2/actions/cancel", "", 200, "");
    as(&w, "ann", "POST", "/v1/runs/2/actions/requeue", "", 403, "another role");
    as(&w, "ann", "POST", "/v1/runs", "{'role':'*','run':{'cmd':'x'}}", 403, "another role");
    close_cluster(&w);
}

static void test_only_a_change_makes_an_admins_app_hers(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/g/a','cmd':'x','user':'ann'}", 201, "");
    const char *rollback = FORMAT(&w, "{'version':'%s'}", json_tree_text(w.json, "version"));
    const char *const rows[][3] = {
        {"POST", "/v2/apps/g/a/restart?force=true", ""},
        {"PUT", "/v2/apps/g/a?force=true", rollback},
        {"PUT", "/v2/groups/g?force=true", rollback},
        {"PUT", "/v2/groups/g?force=true", "{'scaleBy':2}"},
        {"PUT", "/v2/apps/g/a?force=true", "{'cmd':'x','instances':1}"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        world_pass(&w, 5);
        as(&w, "ann", rows[i][0], rows[i][1], rows[i][2], 200, "");
        as(&w, "zoe", "GET", "/v2/apps/g/a", "", 200, "");
        if (strstr(w.answer.body.data, "MESOS_MEMBER") != NULL)
            fail_msg("%s %s has signed it", rows[i][1], rows[i][2]);
    }
    as(&w, "ann", "PUT", "/v2/apps/g/a?force=true", "{'cmd':'y'}", 200, "");
    // She cannot take the label off, and sending her definition again restarts nothing.
    world_pass(&w, 5);
    size_t launched = w.task_count;
    as(&w, "ann", "PUT", "/v2/apps/g/a?force=true&partialUpdate=false", "{'cmd':'y'}", 200, "");
    expect_at(&w, "/v2/apps/g/a", "{'app':{'labels':{'MESOS_MEMBER':'ann'}}}");
    world_pass(&w, 5);
    assert_int_equal(w.task_count, launched);
    close_cluster(&w);
}

static void test_she_stops_and_starts_what_an_admin_gave(void **state)
{
    (void)state;
    // What the app has, and how many instances she may start after a stop.
    static const struct {
        const char *more;
        int most;
    } rows[] = {
        {"'container':{'volumes':[{'containerPath':'d','persistent':{'size':1}}]}", 2},
        {"'container':{'volumes':[{'containerPath':'d','hostPath':'/etc'}]}", 0},
        {"'container':{'volumes':[{'containerPath':'d','persistent':{'size':1}},"
         "{'containerPath':'e','hostPath':'/etc','mode':'RO'}]}",
         0},
        {"'container':{'docker':{'image':'i'}}", 0},
        {"'labels':{'HAPROXY_GROUP':'x'}", 0},
    };
    static const char path[] = "/v2/apps/g/a?force=true";
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        world_open_as(&w, 4, "apps", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
        set_roster(&w, "member");
        w.options.roster = roster;
        world_crash(&w);
        const char *whole = FORMAT(
            &w,
            "{'id':'/g/a','user':'ann','cmd':'x','cpus':0.1,'instances':2,'portDefinitions':[],%s}",
            rows[i].more);
        as(&w, "zoe", "POST", "/v2/apps", whole, 201, "");
        world_pass(&w, 10);
        as(&w, "ann", "PUT", "/v2/apps/g/a?force=true&partialUpdate=false", whole, 200, "");
        as(&w, "ann", "POST", "/v2/apps/g/a/restart?force=true", "", 200, "");
        as(&w, "ann", "DELETE", FORMAT(&w, "/v2/deployments/%s", w.answer.deployment), "", 200, "");
        as(&w, "ann", "PUT", path, "{'cmd':'y'}", 403, "may not ask for");
        as(&w, "ann", "PUT", path, "{'instances':1,'env':{'A':'a'}}", 403, "may not ask for");
        as(&w, "ann", "PUT", path, "{'instances':3}", 403, "above 2");
        as(&w, "ann", "PUT", "/v2/groups/g?force=true", "{'scaleBy':2}", 403, "above 2");
        as(&w, "bob", "PUT", path, "{'instances':0}", 403, "belongs to 'ann'");
        world_pass(&w, 10);
        as(&w, "ann", "PUT", path, "{'instances':0}", 200, "");
        world_pass(&w, 10);
        assert_int_equal(world_count(&w, NULL), 0);
        as(&w, "ann", "PUT", path, FORMAT(&w, "{'instances':%d}", rows[i].most + 1), 403, "above");
        as(&w, "ann", "PUT", path, FORMAT(&w, "{'instances':%d}", rows[i].most), 200, "");
        world_pass(&w, 10);
        assert_int_equal(world_count(&w, NULL), rows[i].most);
        // What an admin has deleted does not come back while its tasks end.
        w.ends_slowly = true;
        as(&w, "zoe", "DELETE", path, "", 200, "");
        as(&w, "ann", "PUT", path, whole, 403, "may not ask for");
        close_cluster(&w);
    }
}

static void test_ids_and_names(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "bob", "POST", "/v2/apps", "{'id':'/shop/web','cmd':'HUSH'}", 201, "");
    const char *first = json_tree_text(w.json, "version");
    world_pass(&w, 5);
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/web-shop','cmd':'x'}", 409, "DNS");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/web.shop','cmd':'x'}", 409,
       "DNS as '/shop/web', which belongs to 'bob'. Choose another id");
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/web-shop','cmd':'x','labels':{'MESOS_PACKAGE':'p'}}",
       409, "belongs to 'bob'. Have that app renamed or deleted");
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/web-shop','cmd':'x'}", 409, "DNS");
    w.ends_slowly = true;
    as(&w, "bob", "DELETE", "/v2/apps/shop/web", "", 200, "");
    world_turn(&w, 3);
    as(&w, "ann", "PUT", "/v2/apps/shop/web?force=true", "{'cmd':'x'}", 403, "belongs to 'bob'");
    world_end_task(&w, &w.tasks[0], TASK(KILLED));
    world_turn(&w, 3);
    // The id is free now, but its past is not hers.
    as(&w, "ann", "PUT", "/v2/apps/shop/web", "{'cmd':'x'}", 201, "");
    as(&w, "zoe", "GET", FORMAT(&w, "/v2/groups/shop/versions/%s", first), "", 200, "HUSH");
    as(&w, "ann", "GET", FORMAT(&w, "/v2/groups/shop/versions/%s", first), "", 200, "");
    assert_null(strstr(w.answer.body.data, "HUSH"));
    as(&w, "ann", "PUT", "/v2/groups/shop?force=true", FORMAT(&w, "{'version':'%s'}", first), 403,
       "");
    close_cluster(&w);
}

static void test_nothing_starts_for_a_removed_member(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v2/apps",
       "{'id':'/a','cmd':'x','instances':2,'labels':{'MESOS_MEMBER':'zoe'}}", 201, "");
    as(&w, "ann", "POST", "/v1/runs", "{'array':'0-2','maxRunning':1,'run':{'cmd':'x'}}", 201, "");
    as(&w, "ann", "POST", "/v0/scheduled-jobs",
       "{'id':'j','schedules':[{'id':'s','cron':'0 0 1 1 *'}],'run':{'cmd':'x'}}", 201, "");
    world_pass(&w, 5);
    as(&w, "ann", "PUT", "/v1/jobs/j/schedules/s", "{'cron':'* * * * *'}", 200, "");
    as(&w, "ann", "POST", "/v1/runs", "{'run':{'cmd':'x'}}", 201, "");
    size_t launched = w.task_count;
    assert_int_equal(launched, 3);
    set_roster(&w, "none");
    world_store(&w);
    w.login = "zoe";
    fail_task(&w, world_task(&w, "/a", 0));
    skip_time(&w, 120);
    if (restarts)
        world_crash(&w);
    world_pass(&w, 5);
    assert_int_equal(w.task_count, launched);
    assert_int_equal(world_count(&w, NULL), 2);
    expect_at(&w, "/v1/runs/4?embed=elements", "{'elements':[{'reason':'InvalidAccount'}]}");
    as(&w, "zoe", "GET", "/v2/apps/a", "", 200, "'ann' is no member any more");
    as(&w, "zoe", "POST", "/v1/jobs/j/runs", "", 403, "MESOS_MEMBER");
    // Work behind hers starts, and so does the admins' under her Unix account.
    as(&w, "bob", "POST", "/v1/runs", "{'run':{'cmd':'x'}}", 201, "");
    as(&w, "zoe", "POST", "/v2/apps", "{'id':'/b','cmd':'x','user':'ann'}", 201, "");
    world_pass(&w, 1);
    assert_int_equal(w.task_count, launched + 2);
    set_roster(&w, "member");
    world_pass(&w, 1);
    assert_int_equal(w.task_count, launched + 4);
    close_cluster(&w);
}

static void test_nothing_starts_as_a_logins_former_user(void **state)
{
    struct world w;
    open_cluster(&w, state);
    as(&w, "ci", "POST", "/v2/apps", "{'id':'/a','cmd':'x'}", 201, "");
    as(&w, "ci", "POST", "/v1/runs", "{'run':{'cmd':'x'}}", 201, "");
    as(&w, "ci", "POST", "/v1/jobs", "{'id':'j','run':{'cmd':'x'}}", 201, "");
    set_accounts(&w, "member", "other");
    world_pass(&w, 5);
    assert_int_equal(w.task_count, 0);
    as(&w, "zoe", "GET", "/v2/apps/a", "", 200, "has another user");
    as(&w, "zoe", "POST", "/v1/jobs/j/runs", "", 403, "has another user");
    expect_at(&w, "/v1/runs/1?embed=elements", "{'elements':[{'reason':'InvalidAccount'}]}");
    set_accounts(&w, "member", "ann");
    world_pass(&w, 5);
    assert_int_equal(w.task_count, 2);
    close_cluster(&w);
}

static void test_no_run_keeps_a_password(void **state)
{
    static const char run[] =
        "{'run':{'cmd':'x','env':{'MARATHON_HTTP_CREDENTIALS':'%s','Z':'z'}}}";
    struct world w;
    open_cluster(&w, state);
    as(&w, "ci", "POST", "/v1/runs", FORMAT(&w, run, "ci:HUSH"), 201, "");
    assert_non_null(w.answer.warning);
    as(&w, "zoe", "POST", "/v1/runs", FORMAT(&w, run, "zoe:HUSH"), 201, "");
    as(&w, "ci", "POST", "/v1/runs", FORMAT(&w, run, "file:///login"), 201, "");
    assert_null(strstr(show_state(&w), "HUSH"));
    assert_non_null(strstr(show_state(&w), "file:///login"));
    world_pass(&w, 1);
    assert_string_equal(world_variable(&w.tasks[0], "Z"), "z");
    close_cluster(&w);
}

static void test_a_login_travels_as_a_secret(void **state)
{
    struct world w;
    size_t count = 0;
    open_world(&w, 1, state);
    as(&w, "ann", "POST", "/v1/runs",
       "{'run':{'cmd':'x','env':{'A':'a','MARATHON_HTTP_CREDENTIALS':'HUSH','MESOS_SLURM_ORDER_0':'"
       "HUSH'}}}",
       201, "");
    world_pass(&w, 1);
    WIRE_FOREACH (w.tasks[0].info->command->environment, variables, one) {
        assert_false(text_is_equal(one->value, "HUSH"));
        count += one->secret != NULL && one->secret->value->data.len == strlen("HUSH");
    }
    assert_int_equal(count, 2);
    assert_string_equal(world_variable(&w.tasks[0], "A"), "a");
    world_close(&w);
}

// ---- after a restore of the registry ----

static void set_forgotten(struct world *w, bool is_forgotten)
{
    for (size_t i = 0; i < w->agent_count; i++)
        w->agents[i].is_forgotten = w->agents[i].is_inactive = is_forgotten;
    world_crash(w);
}

static void test_a_job_waits_for_a_forgotten_agent(void **state)
{
    struct world w;
    open_cluster(&w, state);
    unsigned kept = submit(&w, "", ""), cancelled = submit(&w, "", "");
    world_pass(&w, 2);
    set_forgotten(&w, true);
    world_pass(&w, 5);
    w.loses_calls = true; // the kill reaches nobody
    act(&w, arena_printf(w.arena, "%u", cancelled), "cancel", "");
    world_turn(&w, 2);
    w.loses_calls = false;
    world_pass(&w, 120);
    EXPECT(&w, cancelled, "X");
    world_pass(&w, 720);
    EXPECT(&w, kept, "R");
    set_forgotten(&w, false);
    world_pass(&w, 120);
    EXPECT(&w, kept, "R");
    assert_false(task_of(&w, kept, 0)->is_killed);

    set_forgotten(&w, true);
    world_pass(&w, 930);
    EXPECT(&w, kept, "N");
    close_cluster(&w);
}

static void test_a_member_without_a_place_can_give_resources_back(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.options.owner_limits = "none"; // or an owner takes only half of what the others leave
    world_crash(&w);
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/web','cmd':'x','cpus':0.1,'instances':3}", 201, "");
    as(&w, "bob", "POST", "/v2/apps", "{'id':'/shop','cmd':'x','cpus':0.1}", 201, "");
    world_turn(&w, 50);
    add_large_apps(&w, "bob", 0, 50, 201, "");
    add_large_apps(&w, "zoe", 0, 40, 201, "");
    as(&w, "ann", "PUT", "/v2/apps/web", "{'instances':4}", 403, "kept for admins");
    as(&w, "ann", "PUT", "/v2/apps/web", "{'instances':2,'cmd':'y'}", 403, "kept for admins");
    as(&w, "ann", "PUT", "/v2/apps/web", "{'instances':2}", 200, "");
    as(&w, "bob", "DELETE", "/v2/apps/shop", "", 200, ""); // beyond his half
    world_turn(&w, 50);
    add_large_apps(&w, "zoe", 40, 45, 201, "");
    as(&w, "ann", "DELETE", "/v2/apps/web", "", 403, "kept for admins");
    as(&w, "zoe", "DELETE", "/v2/apps/zoe0?force=true", "", 200, "");
    world_turn(&w, 50);
    as(&w, "ann", "DELETE", "/v2/apps/web", "", 200, "");
    close_cluster(&w);
}

static void test_one_of_few_places_is_kept_for_admins(void **state)
{
    struct world w;
    open_cluster(&w, state);
    w.options.deployments_max = 8;
    w.options.owner_limits = "none";
    world_crash(&w);
    add_large_apps(&w, "bob", 0, 4, 201, "");
    add_large_apps(&w, "ann", 0, 3, 201, "");
    add_large_apps(&w, "ann", 3, 4, 403, "kept for admins");
    add_large_apps(&w, "zoe", 0, 1, 201, "");
    close_cluster(&w);
}

static void test_a_member_is_not_sent_for_a_role_that_would_not_help(void **state)
{
    struct world w;
    const char *app = "{'id':'/db','cmd':'x','container':{'type':'MESOS','volumes':["
                      "{'containerPath':'d','mode':'RW','persistent':{'size':10}}]}}";
    open_cluster(&w, state);
    as(&w, "ann", "POST", "/v2/apps", app, 403, "may not ask for a persistent volume");
    as(&w, "zoe", "POST", "/v2/apps", app, 422, "--mesos_role");
    as(&w, "ann", "POST", "/v2/apps", "{'id':'/db','cmd':'x','cpus':-1}", 422, "cpus");
    close_cluster(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_others_see_outlines),
        cmocka_unit_test(test_outlines_of_events),
        cmocka_unit_test(test_others_work_stays),
        cmocka_unit_test(test_members_work_runs_as_her),
        cmocka_unit_test(test_nothing_gives_her_more),
        cmocka_unit_test(test_what_an_admin_has_made),
        cmocka_unit_test(test_her_app_keeps_its_user),
        cmocka_unit_test(test_force_gives_her_app_to_another),
        cmocka_unit_test(test_an_admins_group_deletes_no_members_app_unawares),
        cmocka_unit_test(test_nothing_new_runs_as_root_unawares),
        cmocka_unit_test(test_an_admins_new_work_runs_as_herself),
        cmocka_unit_test(test_work_that_needs_root_keeps_it),
        cmocka_unit_test(test_her_job_keeps_its_user),
        cmocka_unit_test(test_what_she_starts_again_is_hers),
        cmocka_unit_test(test_her_run_outlasts_a_change_of_the_services_role),
        cmocka_unit_test(test_only_a_change_makes_an_admins_app_hers),
        cmocka_unit_test(test_she_stops_and_starts_what_an_admin_gave),
        cmocka_unit_test(test_ids_and_names),
        cmocka_unit_test(test_nothing_starts_as_a_logins_former_user),
        cmocka_unit_test(test_no_run_keeps_a_password),
        cmocka_unit_test(test_a_login_travels_as_a_secret),
        TWICE(test_nothing_starts_for_a_removed_member),
        cmocka_unit_test(test_a_job_waits_for_a_forgotten_agent),
        cmocka_unit_test(test_a_member_without_a_place_can_give_resources_back),
        cmocka_unit_test(test_one_of_few_places_is_kept_for_admins),
        cmocka_unit_test(test_a_member_is_not_sent_for_a_role_that_would_not_help),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
