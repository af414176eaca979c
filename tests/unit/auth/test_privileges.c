// SPDX-License-Identifier: Apache-2.0
//
// What a member's task may ask for.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "auth/privileges.h"
#include "base/arena.h"
#include "base/mem.h"
#include "wire/wire.h"

#define MESOS(more) "'container':{'type':'MESOS'," more "}"
#define IMAGE "'mesos':{'image':{'type':'DOCKER','docker':{'name':'debian'}}}"
#define VOLUME(path, more) "'volumes':[{'mode':'RW','container_path':'" path "'," more "}]"
#define REFERENCE "{'type':'REFERENCE','reference':{'name':'db'}}"
#define VALUE "{'type':'VALUE','value':{'data':'eA=='}}"
#define VARIABLE(more) "'command':{'environment':{'variables':[{" more "}]}}"
#define RLIMIT(more) MESOS("'rlimit_info':{'rlimits':[{" more "}]}")
#define NETWORK(more) MESOS(IMAGE ",'oci':{},'network_infos':[{" more "}]")
#define BRIDGE(more) NETWORK("'name':'mesos-bridge'" more)
#define MAPPING(more) BRIDGE(",'port_mappings':[{'container_port':80," more "}]")
#define RANGE(name, type)                                                                          \
    "'resources':[{'name':'" name "','type':'" type                                                \
    "','ranges':{'range':[{'begin':31000,'end':31001}]}}],"

static const struct {
    const char *fields;
    const char *found; // a part of the phrase; NULL: harmless
} rows[] = {
    {"'command':{'user':'ann','uris':[{'value':'/etc/shadow','cache':true}]}", NULL},
    {"'command':{'user':'root'}", "account"},
    {"'executor':{'executor_id':{'value':'e'},'command':{'user':'bob'}}", "account"},
    {"'executor':{'executor_id':{'value':'e'},'container':{'type':'DOCKER'}}", "Docker"},
    {"'health_check':{'command':{'user':'root'}}", "account"},
    {"'check':{'command':{'command':{'user':'root'}}}", "account"},
    {VARIABLE("'name':'LD_PRELOAD','value':'x'"), NULL},
    {VARIABLE("'name':'MESOS_EXECUTOR_SSL_CA_DIR','value':'/root'"), "variable"},
    {VARIABLE("'name':'X','type':'SECRET','secret':" VALUE), NULL},
    {VARIABLE("'name':'X','type':'SECRET','secret':" REFERENCE), "reference"},
    {"'container':{'type':'DOCKER','docker':{'image':'debian'}}", "Docker"},
    {MESOS(IMAGE ",'hostname':'x','tty_info':{}"), NULL},
    {MESOS("'mesos':{'image':{'type':'DOCKER','docker':{'name':'x','config':" REFERENCE "}}}"),
     "reference"},
    {MESOS(IMAGE "," VOLUME("/x", "'host_path':'x'")), NULL},
    {MESOS(VOLUME("/etc", "'host_path':'x'")), "absolute"},
    {MESOS(IMAGE "," VOLUME("/x", "'host_path':'/x'")), "host's path"},
    {MESOS(VOLUME("x", "'source':{'type':'HOST_PATH','host_path':{'path':'/x'}}")), "host's path"},
    {MESOS(IMAGE ",'oci':{}," VOLUME("/x", "'host_path':'/x'")), NULL},
    {MESOS("'oci':{}," VOLUME("x", "'host_path':'/x'")), "host's path"},
    {MESOS(IMAGE ",'oci':{}," VOLUME("x", "'source':{'type':'HOST_PATH','host_path':{'path':'/"
                                          "x','mount_propagation':{'mode':'BIDIRECTIONAL'}}}")),
     "propagation"},
    {MESOS(VOLUME("x", "'source':{'type':'DOCKER_VOLUME','docker_volume':{'name':'x'}}")),
     "external"},
    {MESOS(VOLUME("x", "'source':{'type':'NAMED_VOLUME','named_volume':{'persistence_id':'v'}}")),
     NULL},
    {MESOS(VOLUME("x", "'source':{'type':'SECRET','secret':" VALUE "}")), NULL},
    {MESOS(VOLUME("x", "'source':{'type':'SECRET','secret':" REFERENCE "}")), "reference"},
    {MESOS(VOLUME("x", "'source':{'type':'SANDBOX_PATH',"
                       "'sandbox_path':{'type':'PARENT','path':'x'}}")),
     NULL},
    {MESOS("'network_infos':[{}]"), NULL},
    {MESOS("'network_infos':[{'name':'n'}]"), "network"},
    {MESOS("'network_infos':[{'port_mappings':[{'host_port':22,'container_port':1}]}]"), "port"},
    {MESOS(IMAGE ",'network_infos':[{'name':'mesos-bridge'}]"), "runtime oci"},
    {"'executor':{'executor_id':{'value':'e'}," BRIDGE("") "}", "for a task"},
    {BRIDGE(",'labels':{}"), NULL},
    {NETWORK("'name':'n'"), "another network"},
    {BRIDGE(",'labels':{'labels':[{'key':'k'}]}"), "labels"},
    {BRIDGE(",'groups':['g']"), "groups"},
    {BRIDGE(",'groups':['private:shop:db,sql','private:jobs:','ingress:backend:80']"), NULL},
    {BRIDGE(",'groups':['ingress:backend:80 }']"), "groups"},
    {BRIDGE(",'groups':['ingress:proxy:']"), "ingress"},
    {BRIDGE(",'ip_addresses':[{'ip_address':'10.213.0.9'}]"), "addresses"},
    {RANGE("ports", "RANGES") MAPPING("'host_port':31001,'protocol':'UDP'"), NULL},
    {RANGE("ports", "RANGES") MAPPING("'host_port':31001,'protocol':'all'"), "protocol"},
    {RANGE("ports", "RANGES") MAPPING("'host_port':31002"), "resources"},
    {RANGE("ports", "SCALAR") MAPPING("'host_port':31001"), "resources"},
    {RANGE("other", "RANGES") MAPPING("'host_port':31001"), "resources"},
    {MESOS("'linux_info':{'share_cgroups':false,'ipc_mode':'PRIVATE','shm_size':1}"), NULL},
    {MESOS("'linux_info':{'effective_capabilities':{'capabilities':['SETUID']}}"), "capab"},
    {MESOS("'linux_info':{'capability_info':{'capabilities':['SETUID']}}"), "capab"},
    {MESOS("'linux_info':{'seccomp':{'unconfined':true}}"), "seccomp"},
    {MESOS("'linux_info':{'seccomp':{'profile_name':'lax'}}"), "seccomp"},
    {MESOS("'oci':{'user':'0:0','first_id':0}"), NULL},
    {RLIMIT("'type':'RLMT_NOFILE','soft':4096,'hard':4096"), NULL},
    {RLIMIT("'type':'RLMT_NOFILE'"), "rlimit"},
    {RLIMIT("'type':'RLMT_RTPRIO','soft':99,'hard':99"), "rlimit"},
};

static void test_tasks(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        char *text =
            arena_printf(arena, "{'name':'t','task_id':{'value':'t'},'agent_id':{'value':'a'},%s}",
                         rows[i].fields);
        for (char *at = text; (at = strchr(at, '\'')) != NULL;)
            *at = '"';
        ProtobufCMessage *task;
        struct error err;
        assert_int_equal(wire_json_decode(&mesos__v1__task_info__descriptor, arena, text,
                                          strlen(text), &task, &err),
                         0);
        const char *found = privileges_find_in_task((const void *)task, "ann");
        if (found == NULL ? rows[i].found != NULL
                          : rows[i].found == NULL || strstr(found, rows[i].found) == NULL)
            fail_msg("%s: %s", text, found != NULL ? found : "passes");
    }
}

// If this fails, decide in privileges.c whether a member may use the new field.
static void test_every_field_was_judged(void **state)
{
    (void)state;
    static const struct {
        const ProtobufCMessageDescriptor *message;
        unsigned field_count;
    } judged[] = {
        {&mesos__v1__task_info__descriptor, 16},
        {&mesos__v1__executor_info__descriptor, 12},
        {&mesos__v1__command_info__descriptor, 6},
        {&mesos__v1__command_info__uri__descriptor, 5},
        {&mesos__v1__environment__variable__descriptor, 4},
        {&mesos__v1__health_check__descriptor, 10},
        {&mesos__v1__check_info__descriptor, 7},
        {&mesos__v1__container_info__descriptor, 10},
        {&mesos__v1__container_info__mesos_info__descriptor, 1},
        {&mesos__v1__image__descriptor, 4},
        {&mesos__v1__image__docker__descriptor, 3},
        {&mesos__v1__volume__descriptor, 5},
        {&mesos__v1__volume__source__descriptor, 7},
        {&mesos__v1__network_info__descriptor, 5},
        {&mesos__v1__linux_info__descriptor, 8},
    };
    for (size_t i = 0; i < ARRAY_COUNT(judged); i++)
        if (judged[i].message->n_fields != judged[i].field_count)
            fail_msg("%s has %u fields", judged[i].message->name, judged[i].message->n_fields);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tasks),
        cmocka_unit_test(test_every_field_was_judged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
