// SPDX-License-Identifier: Apache-2.0
//
// What the tests of a secure cluster's ranks share. zoe is an admin, ann and bob are members, and
// eve is a viewer. All of bob's and the admins' secrets contain the word HUSH.

#pragma once

#include "auth/roster.h"
#include "run_stories.h"

static struct roster *roster;
static const char *old_version; // of /bobs/web

static inline void set_accounts(struct world *w, const char *anns_role, const char *user_of_ci)
{
    static unsigned version;
    struct roster *parsed;
    const char *text = requote(
        w,
        FORMAT(
            w,
            "{'version':%u,'authorities':['x'],'masters':[{'name':'m','key':'k','address':'m:1'}],"
            "'accounts':[{'name':'ann','role':'%s'},{'name':'bob','role':"
            "'member'},{'name':'zoe','role':'admin'},{'name':'eve','role':'viewer','user':"
            "'bob'},{'name':'ci','role':'member','user':'%s'}]}",
            ++version, anns_role, user_of_ci));
    assert_int_equal(roster_parse(text, strlen(text), &parsed, NULL), 0);
    if (roster != NULL)
        roster_replace(roster, parsed);
    else
        roster = parsed;
}

static inline void set_roster(struct world *w, const char *anns_role)
{
    set_accounts(w, anns_role, "ann");
}

static inline void as(struct world *w, const char *login, const char *method, const char *path,
                      const char *body, int status, const char *words)
{
    w->login = login;
    expect_answer(w, method, path, body, status, words);
}

static inline void open_cluster(struct world *w, void **state)
{
    open_world(w, 4, state);
    set_roster(w, "member");
    w->options.roster = roster;
    world_crash(w);
}

static inline void close_cluster(struct world *w)
{
    world_close(w);
    roster = roster_free(roster);
}

// No agent has room for them, so each keeps its deployment.
static inline void add_large_apps(struct world *w, const char *login, int from, int to, int status,
                                  const char *words)
{
    for (int i = from; i < to; i++)
        as(w, login, "POST", "/v2/apps", FORMAT(w, "{'id':'/%s%d','cmd':'x','cpus':64}", login, i),
           status, words);
}

static inline void fail_task(struct world *w, struct world_task *task)
{
    task->message = "HUSH";
    world_end_task(w, task, TASK(FAILED));
}

#define SECRETS "'cmd':'HUSH','cpus':0.1,'env':{'HUSH':'HUSH'}"
#define LABELS "'labels':{'id':'HUSH','HUSH':'x'}"

// Each kind of work, with a failure, an old version and an unfinished deployment.
static inline void add_others_work(struct world *w)
{
    as(w, "bob", "POST", "/v1/jobs",
       "{'id':'bobs','description':'HUSH'," LABELS ",'run':{" SECRETS "}}", 201, "");
    as(w, "bob", "POST", "/v1/jobs/bobs/schedules", "{'id':'s','cron':'0 0 1 1 *'}", 201, "");
    as(w, "bob", "POST", "/v1/jobs/bobs/runs", "", 201, "");
    world_turn(w, 5);
    fail_task(w, &w->tasks[0]);
    as(w, "bob", "POST", "/v1/runs",
       "{'array':'0-1','workDir':'/HUSH','stdout':'HUSH','script':'HUSH','run':{'args':['HUSH']},"
       "'labels':{'slurm.command':'HUSH','slurm.partition':'gpu'}}",
       201, "");
    world_turn(w, 5);
    fail_task(w, &w->tasks[1]);
    as(w, "bob", "POST", "/v1/jobs/bobs/runs", "", 201, "");
    as(w, "bob", "POST", "/v2/apps",
       "{'id':'/bobs/web','HUSHED':1,'instances':2," SECRETS "," LABELS ",'fetch':[{'uri':'http://"
       "HUSH'}],'healthChecks':[{'path':'/"
       "HUSH','intervalSeconds':1}],'portDefinitions':[{'name':'http-api'," LABELS "}]}",
       201, "");
    old_version = json_tree_text(w->json, "version");
    as(w, "zoe", "POST", "/v2/pods",
       "{'id':'/pod','user':'ann'," LABELS ",'environment':{'A':'HUSH'},'containers':[{'name':'c',"
       "'resources':{'cpus':0.1},'exec':{'command':{'shell':'HUSH'}}}]}",
       201, "");
    as(w, "zoe", "POST", "/v2/apps", "{'id':'/prod/db','args':['HUSH'],'cpus':100}", 201, "");
    world_pass(w, 5);
    fail_task(w, world_task(w, "/bobs/web", 0));
    w->probe_status = 503;
    w->probe_body = "HUSH";
    as(w, "bob", "PUT", "/v2/apps/bobs/web?force=true",
       "{'readinessChecks':[{'preserveLastResponse':true}]}", 200, "");
    world_pass(w, 3);
}

static inline const char *show_state(struct world *w)
{
    AUTO_BUF struct buf text = BUF_INIT;
    world_store(w);
    MAP_FOREACH (&w->stored, entry)
        buf_printf(&text, "%s=%s\n", entry->key, (const char *)entry->value);
    return arena_strdup(w->arena, text.data);
}
