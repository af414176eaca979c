// SPDX-License-Identifier: Apache-2.0
//
// Pods: what is taken and refused, the task group that the master gets, and how instances of
// several containers live and end. JSON stands here with single quotes.

#include <string.h>

#include "base/prng.h"
#include "wire/wire.h"
#include "world.h"

#define TASK(NAME) MESOS__V1__TASK_STATE__TASK_##NAME

static const char *quote(struct world *w, const char *text)
{
    char *copy = arena_strdup(w->arena, text);
    for (char *at = copy; *at != '\0'; at++)
        if (*at == '\'')
            *at = '"';
    return copy;
}

static int ask(struct world *w, const char *method, const char *path, const char *body)
{
    return world_ask(w, method, path, body != NULL ? quote(w, body) : NULL);
}

static const char *as_text(struct world *w, const struct json_tree *json)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer writer;
    json_begin(&writer, &text);
    json_tree_put(&writer, json);
    return arena_strdup(w->arena, text.data);
}

static void expect(struct world *w, const struct json_tree *is, const char *expected)
{
    struct json_tree *wanted;
    const char *text = quote(w, expected);
    assert_int_equal(json_tree_read(w->arena, text, strlen(text), &wanted, NULL), 0);
    if (!json_tree_is_equal(is, wanted))
        fail_msg("%s instead of %s", as_text(w, is), text);
}

#define CONTAINER(name)                                                                            \
    "{'name':'" name "','exec':{'command':{'shell':'x'}},'resources':{'cpus':0.1,'mem':32}}"
#define TWO "{'id':'/shop/two','containers':[" CONTAINER("web") "," CONTAINER("log") "]}"

// ---- the definition ----

static void test_defaults(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(ask(&w, "POST", "/v2/pods", TWO), 201);
    assert_string_equal(w.answer.location, "/v2/pods/shop/two");
    assert_int_equal(strlen(w.answer.deployment), 36);
    struct json_tree *pod = json_tree_copy(w.arena, w.json);
    assert_string_not_equal(json_tree_text(pod, "version"), "");
    json_tree_remove(pod, "version");
    expect(&w, pod,
           "{'id':'/shop/two','containers':["
           "{'name':'web','exec':{'command':{'shell':'x'}},"
           "'resources':{'cpus':0.1,'mem':32.0,'disk':0.0,'gpus':0}},"
           "{'name':'log','exec':{'command':{'shell':'x'}},"
           "'resources':{'cpus':0.1,'mem':32.0,'disk':0.0,'gpus':0}}],"
           "'networks':[{'mode':'host'}],"
           "'executorResources':{'cpus':0.1,'mem':32.0,'disk':10.0},'role':'*',"
           "'scaling':{'kind':'fixed','instances':1},'scheduling':{"
           "'backoff':{'backoff':1.0,'backoffFactor':1.15,'maxLaunchDelay':300.0},"
           "'upgrade':{'minimumHealthCapacity':1.0,'maximumOverCapacity':1.0},"
           "'killSelection':'YOUNGEST_FIRST',"
           "'unreachableStrategy':{'inactiveAfterSeconds':0,'expungeAfterSeconds':0}}}");
    // What is shown can be given again, and changes nothing.
    world_turn(&w, 10);
    const char *shown = as_text(&w, world_get(&w, "/v2/pods/shop/two"));
    assert_int_equal(world_ask(&w, "PUT", "/v2/pods/shop/two", shown), 200);
    world_turn(&w, 10);
    assert_int_equal(w.task_count, 2);
    expect(&w, json_tree_get(world_get(&w, "/v2/pods/shop/two"), "containers"),
           as_text(&w, json_tree_get(pod, "containers")));
    world_close(&w);
}

static void test_refused(void **state)
{
    static const struct {
        const char *more;  // members of the pod
        const char *of;    // members of its first container
        const char *where; // the first place that is told
    } rows[] = {
        {"", "'name':'A'", "/containers(0)/name"},
        {"", "'exec':{'command':{}}", "/containers(0)/exec/command"},
        {"", "'exec':{'command':{'shell':'x','argv':['x']}}", "/containers(0)/exec/command"},
        {"", "'resources':{'cpus':0,'mem':0}", "/containers(0)/resources"},
        {"", "'resources':{'gpus':1}", "/containers(0)/resources/gpus"},
        {"", "'resources':{'mem':32},'resourceLimits':{'mem':16}",
         "/containers(0)/resourceLimits/mem"},
        {"", "'resourceLimits':{'mem':'much'}", "/containers(0)/resourceLimits/mem"},
        {"", "'endpoints':[{'name':'a'}]", "/containers(0)/endpoints(0)/hostPort"},
        {"", "'endpoints':[{'name':'a','hostPort':0},{'name':'a','hostPort':0}]",
         "/containers(0)/endpoints(1)/name"},
        {"", "'endpoints':[{'name':'a','hostPort':0,'protocol':['icmp']}]",
         "/containers(0)/endpoints(0)/protocol"},
        {"", "'healthCheck':{'tcp':{'endpoint':'b'}}", "/containers(0)/healthCheck/tcp/endpoint"},
        {"", "'healthCheck':{}", "/containers(0)/healthCheck"},
        {"", "'volumeMounts':[{'name':'v','mountPath':'v'}]",
         "/containers(0)/volumeMounts(0)/name"},
        {"", "'image':{'kind':'APPC','id':'x'}", "/containers(0)/image/kind"},
        {"'networks':[{'mode':'container'}]", "", "/networks(0)/name"},
        {"'networks':[{'mode':'container','name':'n'}]", "'endpoints':[{'name':'a'}]",
         "/containers(0)/endpoints(0)/containerPort"},
        {"'containers':[]", "", "/containers"},
        {"'volumes':[{'name':'v'},{'name':'v'}]", "", "/volumes(1)/name"},
        {"'scaling':{'kind':'free'}", "", "/scaling/kind"},
        {"'scaling':{'instances':-1}", "", "/scaling/instances"},
        {"'executorResources':{'mem':1}", "", "/executorResources/mem"},
        {"'executorResources':{'disk':0}", "", "/executorResources/disk"},
        {"'scheduling':{'placement':{'constraints':[{'fieldName':'a','operator':'NEAR'}]}}", "",
         "/scheduling/placement/constraints(0)"},
        {"'scheduling':{'placement':{'acceptedResourceRoles':['b']}}", "",
         "/scheduling/placement/acceptedResourceRoles(0)"},
        {"'role':'b'", "", "/role"},
        {"'environment':{'A':{'secret':'s'}}", "", "/environment/A/secret"},
        {"'volumes':[{'name':'v','secret':'s'}]", "", "/volumes(0)/secret"},
        {"'volumes':[{'name':'v','host':'/etc','persistent':{'size':1}}]", "", "/volumes(0)"},
        {"'volumes':[{'name':'v','persistent':{'size':1}}]", "", "/role"},
        {"'networks':[{'name':'a'},{'name':'b'}]",
         "'endpoints':[{'name':'e','containerPort':1,'hostPort':0}]",
         "/containers(0)/endpoints(0)/networkNames"},
        {"'id':'_'", "", "/id"},
    };
    (void)state;
    struct world w;
    world_open(&w, 1);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        // Of a member that comes twice the first one counts.
        const char *body = arena_printf(
            w.arena,
            "{%s%s'id':'a','containers':[{%s%s'name':'c','exec':{'command':{'shell':'x'}}}]}",
            rows[i].more, rows[i].more[0] != '\0' ? "," : "", rows[i].of,
            rows[i].of[0] != '\0' ? "," : "");
        int status = ask(&w, "POST", "/v2/pods", body);
        const char *where = json_tree_text(json_tree_get(w.json, "details")->first, "path");
        if (status != 422 || strcmp(where, rows[i].where) != 0)
            fail_msg("%s: %d, %s", body, status, as_text(&w, w.json));
    }
    assert_int_equal(ask(&w, "POST", "/v2/pods", "[]"), 422);
    assert_int_equal(ask(&w, "POST", "/v2/pods", "{"), 400);
    assert_int_equal(ask(&w, "POST", "/v2/pods", "{}"), 422);
    assert_int_equal(ask(&w, "PUT", "/v2/pods/other", TWO), 400);
    assert_int_equal(world_get(&w, "/v2/pods")->count, 0);
    world_close(&w);
}

// ---- the task group ----

static const char *variable(const Mesos__V1__TaskInfo *task, const char *name)
{
    const Mesos__V1__Environment *environment = task->command->environment;
    for (size_t i = 0; i < environment->n_variables; i++)
        if (strcmp(environment->variables[i]->name, name) == 0)
            return environment->variables[i]->value;
    return "";
}

static struct json_tree *as_json(struct world *w, const ProtobufCMessage *message)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_tree *json;
    wire_json_encode(message, &text);
    const char *copy = arena_strdup(w->arena, text.data);
    assert_int_equal(json_tree_read(w->arena, copy, strlen(copy), &json, NULL), 0);
    return json;
}

static void test_launch(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(
        ask(&w, "POST", "/v2/pods",
            "{'id':'/shop/p','labels':{'team':'a "
            "b'},'user':'nobody','environment':{'A':'1','B':'1'},"
            "'volumes':[{'name':'shared'},{'name':'etc','host':'/etc'}],'containers':["
            "{'name':'web','exec':{'command':{'argv':['run','it']}},'environment':{'B':'2'},"
            "'resources':{'cpus':0.5,'mem':64},'resourceLimits':{'cpus':'unlimited','mem':96},"
            "'endpoints':[{'name':'http','hostPort':0,'protocol':['tcp'],'labels':{'VIP':'x'}}],"
            "'healthCheck':{'http':{'endpoint':'http','path':'/up'},'delaySeconds':1},"
            "'volumeMounts':[{'name':'shared','mountPath':'data'},"
            "{'name':'etc','mountPath':'/conf','readOnly':true}],"
            "'lifecycle':{'killGracePeriodSeconds':2.5},'labels':{'own':'c'}},"
            "{'name':'log','image':{'kind':'DOCKER','id':'logger'},'user':'root',"
            "'resources':{'cpus':0.1,'mem':32},'endpoints':[{'name':'in-put','hostPort':31007}],"
            "'volumeMounts':[{'name':'shared','mountPath':'data'}]}]}"),
        201);
    world_turn(&w, 5);
    const Mesos__V1__TaskInfo *web = world_task(&w, NULL, 0)->info, *log = w.tasks[1].info;
    const struct json_tree *shown = as_json(&w, &web->base), *executor;
    const char *port = variable(web, "ENDPOINT_HTTP");
    executor = json_tree_get(shown, "executor");
    // The names of all.
    const char *instance =
        arena_strndup(w.arena, web->task_id->value, strlen(web->task_id->value) - strlen(".web.1"));
    assert_memory_equal(instance, "shop_p.instance-", 16);
    assert_string_equal(web->task_id->value, arena_printf(w.arena, "%s.web.1", instance));
    assert_string_equal(log->task_id->value, arena_printf(w.arena, "%s.log.1", instance));
    assert_string_equal(web->name, "web");
    assert_string_equal(web->executor->executor_id->value, log->executor->executor_id->value);
    assert_int_equal(web->executor->type, MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT);
    // The ports are the executor's.
    assert_non_null(strstr(as_text(&w, json_tree_get(executor, "resources")), "31007"));
    expect(&w, json_tree_get(executor, "labels"), "{'labels':[{'key':'team','value':'a b'}]}");
    expect(&w, json_tree_get(json_tree_get(shown, "labels"), "labels")->first,
           "{'key':'own','value':'c'}");
    expect(&w, json_tree_get(json_tree_get(shown, "command"), "arguments"), "['run','it']");
    assert_string_equal(web->command->value, "run");
    assert_string_equal(web->command->user, "nobody");
    assert_string_equal(log->command->user, "root");
    assert_null(log->command->value);
    assert_false(log->command->shell);
    assert_string_equal(log->container->mesos->image->docker->name, "logger");
    expect(&w, json_tree_get(json_tree_get(shown, "container"), "volumes"),
           "[{'container_path':'data','mode':'RW','source':{'type':'SANDBOX_PATH',"
           "'sandbox_path':{'type':'PARENT','path':'volumes/shared'}}},"
           "{'container_path':'/conf','host_path':'/etc','mode':'RO'}]");
    expect(
        &w, json_tree_get(json_tree_get(shown, "health_check"), "http"),
        arena_printf(w.arena, "{'port':%s,'scheme':'http','path':'/up','protocol':'IPv4'}", port));
    expect(&w, json_tree_get(shown, "kill_policy"), "{'grace_period':{'nanoseconds':2500000000}}");
    expect(&w, json_tree_get(json_tree_get(shown, "discovery"), "ports"),
           arena_printf(w.arena,
                        "{'ports':[{'number':%s,'name':'http','protocol':'tcp','labels':{'labels':["
                        "{'key':'VIP','value':'x'},{'key':'network-scope','value':'host'}]}}]}",
                        port));
    assert_string_equal(web->discovery->name, "p.shop");
    assert_int_equal(web->n_limits, 2);
    assert_true(web->limits[0]->value->value > 1e30);
    assert_true(web->limits[1]->value->value == 96);
    assert_false(web->container->linux_info->share_cgroups);
    // The environment, with what belongs to the other container.
    assert_string_equal(variable(web, "A"), "1");
    assert_string_equal(variable(web, "B"), "2");
    assert_string_equal(variable(log, "B"), "1");
    assert_string_equal(variable(log, "EP_HOST_HTTP"), port);
    assert_string_equal(variable(web, "ENDPOINT_IN_PUT"), "31007");
    assert_string_equal(variable(web, "MESOS_TASK_ID"), web->task_id->value);
    assert_string_equal(variable(web, "MARATHON_APP_ID"), "/shop/p");
    assert_string_equal(variable(web, "MARATHON_CONTAINER_ID"), "web");
    assert_string_equal(variable(web, "MARATHON_CONTAINER_RESOURCE_MEM"), "64.0");
    assert_string_equal(variable(web, "MARATHON_APP_LABELS"), "TEAM OWN");
    assert_string_equal(variable(web, "MARATHON_APP_LABEL_TEAM"), "a b");
    world_close(&w);
}

// In a network of its own the pod has one address, and its executor joins it.
static void test_network(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(
        ask(&w, "POST", "/v2/pods",
            "{'id':'/p','networks':[{'name':'blue'}],'containers':["
            "{'name':'c','exec':{'command':{'shell':'x'}},'endpoints':["
            "{'name':'in','containerPort':80},{'name':'out','containerPort':81,'hostPort':0,"
            "'protocol':['udp']}],'healthCheck':{'tcp':{'endpoint':'in'}}}]}"),
        201);
    world_turn(&w, 5);
    const Mesos__V1__TaskInfo *task = world_task(&w, NULL, 0)->info;
    const Mesos__V1__ContainerInfo *container = task->executor->container;
    assert_int_equal(container->n_network_infos, 1);
    assert_string_equal(container->network_infos[0]->name, "blue");
    assert_int_equal(container->network_infos[0]->n_port_mappings, 1);
    assert_int_equal(container->network_infos[0]->port_mappings[0]->container_port, 81);
    assert_string_equal(container->network_infos[0]->port_mappings[0]->protocol, "udp");
    assert_int_equal(task->container->n_network_infos, 0);
    assert_int_equal(task->health_check->tcp->port, 80);
    assert_string_equal(variable(task, "ENDPOINT_IN"), "80");
    assert_string_equal(variable(task, "EP_CONTAINER_OUT"), "81");
    world_close(&w);
}

static void test_secrets(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(
        ask(&w, "POST", "/v2/pods",
            "{'id':'/p','secrets':{'pw':{'source':'db/pw'},'hub':{'source':'hub'}},"
            "'environment':{'A':{'secret':'pw'},'B':{'secret':'pw'}},"
            "'volumes':[{'name':'v','secret':'pw'}],'containers':[{'name':'c',"
            "'image':{'kind':'DOCKER','id':'i','pullConfig':{'secret':'hub'}},"
            "'environment':{'B':'own'},'volumeMounts':[{'name':'v','mountPath':'pw'}]}]}"),
        201);
    expect(&w, json_tree_get(w.json, "environment"), "{'A':{'secret':'pw'},'B':{'secret':'pw'}}");
    world_turn(&w, 5);
    const Mesos__V1__TaskInfo *task = world_task(&w, NULL, 0)->info;
    const Mesos__V1__Environment__Variable *first = task->command->environment->variables[0];
    assert_string_equal(first->name, "A");
    assert_string_equal(first->secret->reference->name, "db/pw");
    assert_string_equal(variable(task, "B"), "own");
    assert_string_equal(task->container->volumes[0]->source->secret->reference->name, "db/pw");
    assert_string_equal(task->container->mesos->image->docker->config->reference->name, "hub");
    world_close(&w);
}

// ---- life ----

static const char *pod_state(struct world *w, const char *path)
{
    return json_tree_text(world_get(w, path), "status");
}

static const struct json_tree *first_instance(struct world *w, const char *path)
{
    return json_tree_get(world_get(w, path), "instances")->first;
}

static void test_life(void **state)
{
    (void)state;
    struct world w;
    const char *path = "/v2/pods/shop/two::status";
    world_open(&w, 2);
    assert_int_equal(ask(&w, "POST", "/v2/pods", TWO), 201);
    assert_string_equal(w.last_event, "pod_created_event");
    const char *deployment = arena_strdup(w.arena, w.answer.deployment);
    expect(&w, json_tree_get(world_get(&w, "/v2/deployments")->first, "affectedPods"),
           "['/shop/two']");
    expect(&w, json_tree_get(world_get(&w, "/v2/deployments")->first, "steps"),
           "[{'actions':[{'action':'StartApplication','pod':'/shop/two'}]},"
           "{'actions':[{'action':'ScaleApplication','pod':'/shop/two'}]}]");
    assert_string_equal(json_tree_text(world_get(&w, "/v2/deployments")->first, "id"), deployment);
    world_store(&w);
    const struct json_tree *item = json_tree_get(world_get(&w, "/v2/queue"), "queue")->first;
    assert_string_equal(json_tree_text(json_tree_get(item, "pod"), "id"), "/shop/two");
    assert_string_equal(json_tree_text(first_instance(&w, path), "status"), "PENDING");
    world_turn(&w, 10);
    assert_int_equal(world_get(&w, "/v2/deployments")->count, 0);
    assert_string_equal(pod_state(&w, path), "STABLE");
    assert_string_equal(json_tree_text(first_instance(&w, path), "status"), "STABLE");
    assert_int_equal(world_get(&w, "/v2/pods::status")->count, 1);

    // One that finishes leaves the other; then one that fails takes it along.
    world_end_task(&w, world_task(&w, "/log", 0), TASK(FINISHED));
    world_turn(&w, 5);
    assert_int_equal(w.task_count, 2);
    assert_string_equal(pod_state(&w, path), "STABLE");
    world_crash(&w);
    world_turn(&w, 5);
    assert_string_equal(pod_state(&w, path), "STABLE");
    world_end_task(&w, world_task(&w, "/web", 0), TASK(FAILED));
    world_turn(&w, 20);
    assert_int_equal(w.task_count, 4);
    assert_string_equal(pod_state(&w, path), "STABLE");
    const char *id = world_task(&w, "/web", 0)->id;
    assert_string_equal(id + strlen(id) - 6, ".web.2");
    const struct json_tree *history = json_tree_get(world_get(&w, path), "terminationHistory");
    assert_int_equal(history->count, 1);
    const struct json_tree *ends = json_tree_get(history->first, "containers");
    assert_string_equal(json_tree_text(ends->first, "lastKnownState"), "TASK_FAILED");
    assert_string_equal(json_tree_text(ends->first->next, "lastKnownState"), "TASK_FINISHED");

    world_end_task(&w, world_task(&w, "/log", 0), TASK(FAILED));
    world_turn(&w, 20);
    assert_int_equal(w.task_count, 6);
    assert_int_equal(world_count(&w, NULL), 2);
    assert_int_equal(ask(&w, "DELETE", "/v2/pods/shop/two", NULL), 202);
    assert_int_equal(w.answer.body.size, 0);
    assert_string_equal(w.last_event, "pod_deleted_event");
    world_turn(&w, 20);
    assert_int_equal(world_count(&w, NULL), 0);
    assert_int_equal(ask(&w, "GET", path, NULL), 404);
    world_close(&w);
}

static void test_instances(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 2);
    const char *body =
        "{'id':'/p','scaling':{'kind':'fixed','instances':3},'containers':[" CONTAINER(
            "a") "," CONTAINER("b") "]}";
    assert_int_equal(ask(&w, "PUT", "/v2/pods/p", body), 200);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, "/a"), 3);
    const char *first = json_tree_text(first_instance(&w, "/v2/pods/p::status"), "id");
    const char *path = arena_printf(w.arena, "/v2/pods/p::instances/%s", first);
    assert_int_equal(ask(&w, "DELETE", path, NULL), 200);
    assert_string_equal(json_tree_text(w.json, "instanceId"), first);
    world_turn(&w, 20);
    assert_int_equal(world_count(&w, NULL), 6);
    assert_int_equal(w.task_count, 8);
    const char *two = arena_printf(w.arena, "['%s','none']", first);
    assert_int_equal(ask(&w, "DELETE", "/v2/pods/p::instances", two), 200);
    assert_int_equal(w.json->count, 1);
    world_turn(&w, 20);
    assert_int_equal(w.task_count, 10);
    assert_int_equal(ask(&w, "DELETE", "/v2/pods/p::instances/none", NULL), 404);
    assert_int_equal(ask(&w, "DELETE", "/v2/pods/p::instances", "{}"), 422);
    assert_int_equal(ask(&w, "GET", "/v2/pods/p::nothing", NULL), 404);
    assert_int_equal(ask(&w, "POST", "/v2/pods/p", body), 405);

    // Another number starts nothing anew; another command replaces all.
    const char *fewer =
        "{'id':'/p','scaling':{'kind':'fixed','instances':2},'containers':[" CONTAINER(
            "a") "," CONTAINER("b") "]}";
    assert_int_equal(ask(&w, "PUT", "/v2/pods/p", fewer), 200);
    assert_string_equal(w.last_event, "pod_updated_event");
    world_turn(&w, 20);
    assert_int_equal(w.task_count, 10);
    assert_int_equal(world_count(&w, NULL), 4);
    assert_int_equal(
        ask(&w, "PUT", "/v2/pods/p",
            "{'id':'/p','scaling':{'kind':'fixed','instances':2},'containers':[" CONTAINER(
                "c") "]}"),
        200);
    world_turn(&w, 30);
    assert_int_equal(world_count(&w, NULL), 2);
    assert_int_equal(world_count(&w, "/c"), 2);
    const struct json_tree *versions = world_get(&w, "/v2/pods/p::versions");
    assert_int_equal(versions->count, 3);
    path = arena_printf(w.arena, "/v2/pods/p::versions/%s", versions->last->text);
    assert_int_equal(json_tree_get(world_get(&w, path), "containers")->count, 2);
    world_close(&w);
}

static void test_health(void **state)
{
    (void)state;
    struct world w;
    const char *path = "/v2/pods/p::status";
    world_open(&w, 1);
    assert_int_equal(
        ask(&w, "POST", "/v2/pods",
            "{'id':'/p','containers':[{'name':'a','exec':{'command':{'shell':'x'}},"
            "'healthCheck':{'exec':{'command':{'shell':'true'}}}}," CONTAINER("b") "]}"),
        201);
    world_turn(&w, 10);
    assert_string_equal(pod_state(&w, path), "STABLE");
    assert_string_equal(w.tasks[0].info->health_check->command->value, "true");
    world_set_health(&w, &w.tasks[0], false);
    assert_string_equal(json_tree_text(first_instance(&w, path), "status"), "DEGRADED");
    assert_string_equal(pod_state(&w, path), "DEGRADED");
    const struct json_tree *container =
        json_tree_get(first_instance(&w, path), "containers")->first;
    assert_string_equal(json_tree_text(json_tree_get(container, "conditions")->first, "value"),
                        "false");
    world_set_health(&w, &w.tasks[0], true);
    assert_string_equal(pod_state(&w, path), "STABLE");
    world_close(&w);
}

// ---- beside apps ----

static void test_apps_and_groups(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 2);
    assert_int_equal(ask(&w, "POST", "/v2/apps", "{'id':'/g/app','cmd':'x','cpus':0.1}"), 201);
    assert_int_equal(ask(&w, "POST", "/v2/pods", TWO), 201);
    world_turn(&w, 10);
    assert_int_equal(json_tree_get(world_get(&w, "/v2/apps"), "apps")->count, 1);
    assert_int_equal(json_tree_get(world_get(&w, "/v2/tasks"), "tasks")->count, 1);
    assert_int_equal(ask(&w, "GET", "/v2/apps/shop/two", NULL), 404);
    assert_int_equal(ask(&w, "PUT", "/v2/apps/shop/two", "{'cmd':'x'}"), 422);
    assert_int_equal(ask(&w, "POST", "/v2/apps", "{'id':'/shop/two','cmd':'x'}"), 422);
    assert_int_equal(ask(&w, "POST", "/v2/apps", "{'id':'/shop/two/a','cmd':'x'}"), 422);
    assert_int_equal(ask(&w, "POST", "/v2/pods", TWO), 409);
    assert_int_equal(ask(&w, "GET", "/v2/pods/g/app", NULL), 404);
    assert_int_equal(
        ask(&w, "POST", "/v2/pods", "{'id':'/g/app','containers':[" CONTAINER("a") "]}"), 422);

    // A group shows both, and can be put back as it is shown.
    const struct json_tree *group = world_get(&w, "/v2/groups/shop");
    const struct json_tree *pod = json_tree_get(group, "pods")->first;
    assert_string_equal(json_tree_text(pod, "status"), "STABLE");
    const char *again = arena_printf(w.arena, "{\"id\":\"/shop\",\"pods\":%s}",
                                     as_text(&w, json_tree_get(group, "pods")));
    size_t launched = w.task_count;
    assert_int_equal(world_ask(&w, "PUT", "/v2/groups/shop", again), 200);
    world_turn(&w, 10);
    assert_int_equal(w.task_count, launched);
    assert_int_equal(ask(&w, "PUT", "/v2/groups/shop", "{'scaleBy':2}"), 200);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, "/web"), 2);
    assert_int_equal(ask(&w, "PUT", "/v2/groups/shop",
                         "{'pods':[{'id':'new','containers':[" CONTAINER("n") "]}]}"),
                     200);
    world_turn(&w, 20);
    assert_int_equal(world_count(&w, "/web"), 0);
    assert_int_equal(world_count(&w, "/n"), 1);
    // A list of apps alone leaves the pods.
    assert_int_equal(ask(&w, "PUT", "/v2/groups/shop", "{'apps':[]}"), 200);
    world_turn(&w, 20);
    assert_int_equal(world_count(&w, "/n"), 1);
    assert_int_equal(ask(&w, "DELETE", "/v2/groups/shop", NULL), 200);
    world_turn(&w, 20);
    assert_int_equal(world_count(&w, NULL), 1);
    world_close(&w);
}

// ---- persistent volumes ----

static const char *volume_of(struct world *w)
{
    const struct json_tree *volumes =
        json_tree_get(first_instance(w, "/v2/pods/p::status"), "localVolumes");
    assert_int_equal(volumes->count, 1);
    return json_tree_text(volumes->first, "persistenceId");
}

static void test_volumes(void **state)
{
    (void)state;
    struct world w;
    world_open_as(&w, 3, "eng", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    assert_int_equal(
        ask(&w, "POST", "/v2/pods",
            "{'id':'/p','volumes':[{'name':'data','persistent':{'size':100}}],'containers':["
            "{'name':'a','exec':{'command':{'shell':'x'}},'endpoints':[{'name':'e','hostPort':0}],"
            "'resources':{'cpus':0.1,'mem':32,'disk':5},"
            "'volumeMounts':[{'name':'data','mountPath':'d'}]}," CONTAINER("b") "]}"),
        201);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, NULL), 2);
    const char *volume = volume_of(&w);
    assert_memory_equal(volume, "p#data#", 7); // a slash would be refused
    // The executor has it, and the container sees it there.
    const Mesos__V1__TaskInfo *task = world_task(&w, "/a", 0)->info;
    const char *resources =
        as_text(&w, json_tree_get(as_json(&w, &task->executor->base), "resources"));
    assert_non_null(strstr(resources, "\"container_path\":\"volumes/data\""));
    assert_non_null(strstr(resources, "\"ports\""));
    assert_string_equal(task->container->volumes[0]->source->sandbox_path->path, "volumes/data");
    world_end_task(&w, world_task(&w, "/b", 0), TASK(FAILED));
    world_pass(&w, 5);
    assert_int_equal(world_count(&w, NULL), 2);
    assert_string_equal(volume_of(&w), volume);
    world_crash(&w);
    world_turn(&w, 10);
    assert_string_equal(volume_of(&w), volume);
    const char *id = json_tree_text(first_instance(&w, "/v2/pods/p::status"), "id");
    assert_int_equal(
        ask(&w, "DELETE", arena_printf(w.arena, "/v2/pods/p::instances/%s?wipe=true", id), NULL),
        200);
    world_pass(&w, 10);
    assert_int_equal(world_count(&w, NULL), 2);
    assert_string_not_equal(volume_of(&w), volume);
    assert_int_equal(ask(&w, "DELETE", "/v2/pods/p", NULL), 202);
    world_pass(&w, 30);
    assert_true(world_is_free(&w));
    world_close(&w);
}

// One that is deleted and comes again at once, with another size of its volume, does not return to
// the former volume.
static void test_another_of_that_name(void **state)
{
    (void)state;
    struct world w;
    const char *pod = "{'id':'/p','volumes':[{'name':'data','persistent':{'size':%s}}],"
                      "'containers':[{'name':'a','exec':{'command':{'shell':'x'}},"
                      "'resources':{'cpus':0.5,'mem':32}}]}";
    world_open_as(&w, 1, "eng", "cpus:4;mem:4096;disk:1000;ports:[31000-31099]");
    assert_int_equal(ask(&w, "POST", "/v2/pods", arena_printf(w.arena, pod, "100")), 201);
    world_turn(&w, 10);
    const char *volume = volume_of(&w);
    assert_int_equal(ask(&w, "DELETE", "/v2/pods/p", NULL), 202);
    assert_int_equal(ask(&w, "PUT", "/v2/pods/p?force=true", arena_printf(w.arena, pod, "200")),
                     200);
    world_pass(&w, 60);
    assert_int_equal(world_count(&w, "/a"), 1);
    assert_string_not_equal(volume_of(&w), volume);
    const char *task = as_text(&w, as_json(&w, &world_task(&w, "/a", 0)->info->base));
    assert_non_null(strstr(task, "\"cpus\""));
    assert_int_equal(ask(&w, "DELETE", "/v2/pods/p", NULL), 202);
    world_pass(&w, 30);
    assert_true(world_is_free(&w));
    world_close(&w);
}

// ---- trouble ----

static void test_unreachable(void **state)
{
    (void)state;
    struct world w;
    world_open(&w, 1);
    assert_int_equal(
        ask(&w, "POST", "/v2/pods",
            "{'id':'/p','scheduling':{'unreachableStrategy':'disabled'},'containers':[" CONTAINER(
                "a") "," CONTAINER("b") "]}"),
        201);
    world_turn(&w, 10);
    world_lose_agent(&w, 0);
    world_turn(&w, 10);
    assert_string_equal(json_tree_text(first_instance(&w, "/v2/pods/p::status"), "status"),
                        "DEGRADED");
    world_return_agent(&w, 0);
    world_turn(&w, 10);
    assert_string_equal(pod_state(&w, "/v2/pods/p::status"), "STABLE");
    assert_int_equal(w.task_count, 2);
    world_close(&w);
}

static void do_something(struct world *w, struct prng *prng, unsigned *instances)
{
    static const Mesos__V1__TaskState ends[] = {TASK(FAILED), TASK(FINISHED), TASK(KILLED),
                                                TASK(GONE)};
    unsigned agent = (unsigned)prng_below(prng, w->agent_count);
    size_t count = world_count(w, NULL);
    switch (prng_below(prng, 8)) {
    case 0:
        *instances = (unsigned)prng_below(prng, 5);
        assert_int_equal(
            ask(w, "PUT", "/v2/pods/p?force=true",
                arena_printf(w->arena,
                             "{'id':'/p','labels':{'v':'%u'},'scaling':{'instances':%u},"
                             "'scheduling':{'backoff':{'backoff':0.1}},'containers':[" CONTAINER(
                                 "a") "," CONTAINER("b") "]}",
                             (unsigned)prng_below(prng, 2), *instances)),
            200);
        world_store(w);
        break;
    case 1:
    case 2:
        if (count > 0) {
            uint64_t end = prng_below(prng, ARRAY_COUNT(ends));
            world_end_task(w, world_task(w, NULL, prng_below(prng, count)), ends[end]);
        }
        break;
    case 3:
        world_crash(w);
        break;
    case 4:
        if (w->agents[agent].is_away)
            world_return_agent(w, agent);
        else
            world_lose_agent(w, agent);
        break;
    default:
        world_turn(w, (unsigned)prng_below(prng, 5));
    }
}

// Whatever happens, in the end each instance has a task for each container, or one that finished.
static void test_random(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct world w;
        struct prng prng;
        unsigned instances = 0;
        prng_seed(&prng, seed);
        world_open(&w, 3);
        for (size_t i = 0; i < 100; i++)
            do_something(&w, &prng, &instances);
        for (unsigned i = 0; i < w.agent_count; i++)
            if (w.agents[i].is_away)
                world_return_agent(&w, i);
        world_turn(&w, 400);
        size_t a = world_count(&w, "/a"), b = world_count(&w, "/b");
        if (a > instances || b > instances || a + b < instances)
            fail_msg("seed %d: %zu and %zu tasks of %u instances", (int)seed, a, b, instances);
        if (instances > 0)
            assert_string_equal(pod_state(&w, "/v2/pods/p::status"), "STABLE");
        world_close(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_launch),
        cmocka_unit_test(test_network),
        cmocka_unit_test(test_secrets),
        cmocka_unit_test(test_volumes),
        cmocka_unit_test(test_another_of_that_name),
        cmocka_unit_test(test_life),
        cmocka_unit_test(test_instances),
        cmocka_unit_test(test_health),
        cmocka_unit_test(test_apps_and_groups),
        cmocka_unit_test(test_unreachable),
        cmocka_unit_test(test_random),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
