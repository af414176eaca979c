// SPDX-License-Identifier: Apache-2.0
//
// `mesos status --may-stop`: what would be lost if some machines stopped now. The answer is yes
// only if nothing is in the way, and nothing is unknown.

#include <stdarg.h>
#include <string.h>

#include "base/host.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_parts.h"
#include "cli/status/roll_call.h"
#include "model/framework.h"
#include "model/task_state.h"
#include "replica/zookeeper/zk.h"

typedef Mesos__V1__Master__Response__GetAgents__Agent agent_record;

enum { TARGET_SIZE_MAX = 6000 }; // of one question to the service; proxies take that

#define LET_IT_EMPTY                                                                               \
    "Let the agent take no more, and wait. It stays out until `mesos agent reactivate`."

enum weight { WEIGHT_NOTE, WEIGHT_UNKNOWN, WEIGHT_NO };

struct inquiry {
    const struct roll_call *roll;
    struct cli *cli;
    struct map hosts;      // the machines' names and addresses
    struct map stopping;   // id -> agent_record, of the machines' agents
    struct map serving;    // likewise, of the agents that are connected and in service
    agent_record **agents; // all; ends with NULL
    const Mesos__V1__MasterInfo *leader; // NULL: not known
    const char *service_id;              // the framework whose tasks the service has told; or NULL
    struct map told;                     // agent id -> its json_tree in the service's answer
    struct map apps;                     // id -> struct app_stake
    bool has_other_work;                 // than apps, or may have: a drain would end it
    struct json_tree *findings;
    enum weight worst;
};

static const char *const weight_names[] = {"note", "unknown", "no"};

static void set_text(struct arena *arena, struct json_tree *object, const char *key,
                     const char *text)
{
    json_tree_set(object, key, json_tree_new(arena, JSON_TREE_TEXT, text));
}

// `command` may be NULL.
__attribute__((format(printf, 5, 6))) static void find(struct inquiry *q, enum weight weight,
                                                       const char *kind, const char *command,
                                                       const char *format, ...)
{
    struct arena *arena = q->cli->arena;
    struct json_tree *one = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    set_text(arena, one, "kind", kind);
    set_text(arena, one, "weight", weight_names[weight]);
    set_text(arena, one, "text", arena_strdup(arena, text.data));
    if (command != NULL)
        set_text(arena, one, "command", command);
    json_tree_add(q->findings, one);
    q->worst = weight > q->worst ? weight : q->worst;
}

// ---- which machines are meant ----

// "m1" is also "m1.example.org".
static bool is_same_host(const char *a, const char *b)
{
    if (a == NULL || b == NULL)
        return false;
    if (text_is_equal_nocase(a, b))
        return true;
    const char *brief = strlen(a) < strlen(b) ? a : b, *whole = brief == a ? b : a;
    size_t size = strlen(brief);
    if (strchr(brief, '.') != NULL || strspn(brief, "0123456789") == size)
        return false;
    return whole[size] == '.' && strncasecmp(brief, whole, size) == 0;
}

static bool is_stopping(const struct inquiry *q, const char *host)
{
    MAP_FOREACH (&q->hosts, entry)
        if (is_same_host(entry->key, host))
            return true;
    return false;
}

// Returns NULL if that is no "host:port".
static const char *host_of(const struct inquiry *q, const char *name)
{
    struct address address;
    return address_parse(name, 1, &address, NULL) == 0 ? arena_strdup(q->cli->arena, address.host)
                                                       : NULL;
}

// The names of one daemon's machine. Any of them may be NULL.
struct names {
    const char *of[5];
};

static struct names name_agent(const struct inquiry *q, const agent_record *agent)
{
    const char *at = agent->pid != NULL ? strchr(agent->pid, '@') : NULL;
    return (struct names){{agent->agent_info->hostname, at != NULL ? host_of(q, at + 1) : NULL}};
}

static struct names name_daemon(const struct inquiry *q, const struct daemon *daemon)
{
    struct names names = {{daemon->address.host, daemon->ip}};
    if (daemon->is_service && daemon->self != NULL) // it may have answered through a proxy
        names.of[2] = host_of(q, daemon->self);
    else if (daemon->members != NULL)
        names.of[2] = host_of(q, json_tree_text(daemon->members, "name"));
    if (daemon == q->roll->leader && q->leader != NULL) {
        names.of[3] = q->leader->hostname;
        names.of[4] = q->leader->address != NULL ? q->leader->address->ip : NULL;
    }
    return names;
}

static bool names_stop(const struct inquiry *q, struct names names)
{
    for (size_t i = 0; i < ARRAY_COUNT(names.of); i++)
        if (is_stopping(q, names.of[i]))
            return true;
    return false;
}

static void add_names(struct inquiry *q, struct names names)
{
    for (size_t i = 0; i < ARRAY_COUNT(names.of); i++)
        if (names.of[i] != NULL && names.of[i][0] != '\0')
            map_put(&q->hosts, names.of[i], q);
}

static bool add_names_with(struct inquiry *q, struct names names, const char *word)
{
    for (size_t i = 0; i < ARRAY_COUNT(names.of); i++) {
        if (is_same_host(names.of[i], word)) {
            add_names(q, names);
            return true;
        }
    }
    return false;
}

// Returns the hosts of ZooKeeper's servers, and then NULL. Without ZooKeeper there are none.
static const char **list_zookeepers(const struct inquiry *q)
{
    struct zk_url url;
    if (zk_url_parse(q->cli->master, &url, NULL) < 0)
        return arena_calloc(q->cli->arena, 1, sizeof(char *));
    const char **hosts = arena_calloc(q->cli->arena, strlen(url.servers) + 1, sizeof(char *));
    size_t count = 0;
    for (char *rest = NULL, *one = strtok_r(url.servers, ",", &rest); one != NULL;
         one = strtok_r(NULL, ",", &rest))
        if ((hosts[count] = host_of(q, one)) != NULL)
            count++;
    zk_url_free(&url);
    return hosts;
}

// Returns whether anything runs on that host.
static bool add_host(struct inquiry *q, const char *word)
{
    bool is_host = false;
    for (size_t i = 0; i < q->roll->count; i++)
        is_host |= add_names_with(q, name_daemon(q, &q->roll->daemons[i]), word);
    for (const char **host = list_zookeepers(q); *host != NULL; host++)
        is_host |= add_names_with(q, (struct names){{*host}}, word);
    for (agent_record **agent = q->agents; *agent != NULL; agent++)
        is_host |= add_names_with(q, name_agent(q, *agent), word);
    return is_host;
}

// The first host is the machine's address. A further one may be a loopback, which all have.
static bool add_hosts_of(struct inquiry *q, const struct json_tree *machine)
{
    const struct json_tree *hosts = json_tree_get(machine, "hosts");
    bool is_host = false;
    JSON_TREE_FOREACH (hosts, one)
        if (one->text != NULL && (one == hosts->first || !host_is_loopback(one->text)))
            is_host |= add_host(q, one->text);
    return is_host;
}

// A host's name counts before a part of an agent's id.
static int add_machine(struct inquiry *q, const char *word, struct error *err)
{
    struct cli_match match = {.wanted = word, .what = "agent"};
    const struct json_tree *machine = roll_call_find_machine(q->roll, word);
    bool is_host = add_host(q, word);
    if (machine != NULL)
        is_host |= add_hosts_of(q, machine);
    for (agent_record **agent = q->agents; *agent != NULL; agent++) {
        const char *id = (*agent)->agent_info->id->value;
        cli_match_offer(&match, q->cli->arena, cli_match_rank(word, id, NULL), id, *agent);
    }
    if (is_host)
        return 0;
    if (match.count == 0 || machine != NULL)
        return error_set(
            err, CLI_ERROR_NOT_FOUND,
            "No master, service or agent is known on '%s'. `mesos agent list` and "
            "`mesos group status` have their names. An unreachable agent does not count",
            word);
    int r = cli_match_end(&match, err);
    if (r == 0)
        add_names(q, name_agent(q, match.value));
    return r;
}

static bool is_out(const agent_record *agent)
{
    return (agent->has_deactivated && agent->deactivated) || agent->drain_info != NULL;
}

static void sort_agents(struct inquiry *q)
{
    for (agent_record **at = q->agents; *at != NULL; at++) {
        agent_record *agent = *at;
        if (names_stop(q, name_agent(q, agent)))
            map_put(&q->stopping, agent->agent_info->id->value, agent);
        else if (agent->active && !is_out(agent))
            map_put(&q->serving, agent->agent_info->id->value, agent);
    }
}

// ---- what the daemons' troubles tell ----

static const struct json_tree *troubles_of(const struct daemon *daemon)
{
    static const struct json_tree none = {.type = JSON_TREE_ARRAY};
    return daemon->troubles != NULL ? json_tree_get(daemon->troubles, "troubles") : &none;
}

static bool has(const struct json_tree *trouble, const char *key, const char *value)
{
    return strcmp(json_tree_text(trouble, key), value) == 0;
}

// An agent that has lost its power stays active until the master gives it up.
static void drop_silent_agents(struct inquiry *q)
{
    const struct daemon *leader = q->roll->leader;
    int64_t listed = 0;
    JSON_TREE_FOREACH (troubles_of(leader), one) {
        const struct json_tree *id = json_tree_get(one, "values")->first;
        if (!has(one, "kind", "agent_disconnected") || id == NULL || id->text == NULL)
            continue;
        map_remove(&q->serving, id->text);
        listed++;
    }
    if (leader->troubles == NULL ||
        listed < json_tree_integer(json_tree_get(leader->troubles, "counts"), "agent_disconnected"))
        find(q, WEIGHT_UNKNOWN, "instances", "mesos status",
             "The master has not named all agents that do not answer.");
}

// `name` is the daemon's in its group.
static bool has_broken_machine(const struct daemon *daemon, const char *name)
{
    JSON_TREE_FOREACH (troubles_of(daemon), one)
        if (has(one, "part", "machine") && has(one, "severity", "critical") &&
            has(one, "subject", name))
            return true;
    return false;
}

// An open connection outlasts its certificate.
static void check_certificates(struct inquiry *q)
{
    if (!names_stop(q, name_daemon(q, q->roll->leader)))
        return;
    JSON_TREE_FOREACH (troubles_of(q->roll->leader), one) {
        const char *subject = json_tree_text(one, "subject");
        bool has_ended =
            has(one, "kind", "certificate_lapsed") || has(one, "kind", "certificate_ended");
        if (has_ended && !is_stopping(q, host_of(q, subject)))
            find(q, WEIGHT_NO, "certificate", "mesos status",
                 "The certificate of %s has ended, so a new leader may refuse it. Renew it first.",
                 subject);
    }
}

// ---- quorums ----

// Returns the process that calls itself so in its group, or NULL.
static const struct daemon *find_member(const struct inquiry *q, bool is_service, const char *name)
{
    DAEMONS_FOREACH(q->roll, is_service, one)
    if (one->members != NULL && strcmp(json_tree_text(one->members, "name"), name) == 0)
        return one;
    return NULL;
}

// The leader hears from everybody. Returns NULL if nobody is in a group.
static const struct json_tree *find_view(const struct inquiry *q, bool is_service)
{
    const struct json_tree *found = NULL;
    DAEMONS_FOREACH(q->roll, is_service, one)
    {
        const struct json_tree *view = one->members;
        if (view == NULL)
            continue;
        if (found == NULL || !strcmp(json_tree_text(view, "leader"), json_tree_text(view, "name")))
            found = view;
    }
    return found;
}

static void check_group(struct inquiry *q, bool is_service, const struct json_tree *view)
{
    const char *what = is_service ? "services" : "masters";
    const char *command = is_service ? "mesos group status --marathon" : "mesos group status";
    size_t voters = 0, here = 0, left = 0;
    bool has_leader_here = false;
    JSON_TREE_FOREACH (json_tree_get(view, "members"), one) {
        const char *name = json_tree_text(one, "name"), *role = json_tree_text(one, "role");
        const struct daemon *daemon = find_member(q, is_service, name);
        if (strcmp(role, "joining") == 0)
            continue;
        voters++;
        bool is_here = is_stopping(q, host_of(q, name)) ||
                       (daemon != NULL && names_stop(q, name_daemon(q, daemon)));
        if (daemon == NULL && !(is_here && json_tree_is_true(one, "reachable")))
            continue; // it is down already, or has just gone
        if (is_here) {
            here++;
            has_leader_here |= strcmp(role, "leader") == 0;
        } else if (json_tree_is_true(one, "reachable") && !json_tree_has(one, "problem") &&
                   !has_broken_machine(daemon, name)) {
            left++;
        }
    }
    if (here == 0)
        return;
    if (left <= voters / 2)
        find(q, WEIGHT_NO, "quorum", command,
             "The %s would have no majority: %zu of %zu would be left and sound, and %zu must be.",
             what, left, voters, voters / 2 + 1);
    else
        find(q, WEIGHT_NOTE, "quorum", NULL, "%zu of %zu %s stay, which is a majority.%s", left,
             voters, what, has_leader_here ? " One of them will take the lead." : "");
}

// For those that run alone, or elect their leader in ZooKeeper.
static void check_standbys(struct inquiry *q, bool is_service)
{
    const char *what = is_service ? "service" : "master";
    size_t here = 0, left = 0;
    bool is_no_group = false;
    DAEMONS_FOREACH(q->roll, is_service, one)
    is_no_group |= one->is_alone;
    DAEMONS_FOREACH(q->roll, is_service, one)
    {
        bool is_here = names_stop(q, name_daemon(q, one));
        const char *why = one->refusal.code != 0 ? one->refusal.text : "it has not answered that";
        if (!one->is_alone && (is_here || !is_no_group)) // a member may be on any machine
            find(q, WEIGHT_UNKNOWN, "quorum", NULL, "The %s %s has not named its group: %s.", what,
                 one->name, why);
        here += is_here && one->is_alone;
        left += !is_here && one->is_alone;
    }
    if (here > 0 && left == 0)
        find(q, WEIGHT_NO, "quorum", NULL,
             "No other %s is known that could lead. Tasks would run on, but none would start.",
             what);
    else if (here > 0)
        find(q, WEIGHT_NOTE, "quorum", NULL, "%zu other %s%s can lead.", left, what,
             left == 1 ? "" : "s");
}

// A reader may not be allowed to see the flags.
static bool has_master_zk_flag(struct inquiry *q)
{
    Mesos__V1__Master__Response *response;
    if (cli_master_call(q->cli, MASTER_CALL(GET_FLAGS), &response, &(struct error){0}) != 0)
        return false;
    for (size_t i = 0; response->get_flags != NULL && i < response->get_flags->n_flags; i++) {
        const Mesos__V1__Flag *flag = response->get_flags->flags[i];
        if (strcmp(flag->name, "zk") == 0)
            return flag->value != NULL && flag->value[0] != '\0';
    }
    return false;
}

// Daemons that have peers, but no group, elect their leader there.
static bool uses_zookeeper(struct inquiry *q)
{
    size_t masters = 0;
    DAEMONS_FOREACH(q->roll, true, one)
    if (one->is_alone && one->troubles != NULL && json_tree_get(one->troubles, "peers")->count > 0)
        return true;
    DAEMONS_FOREACH(q->roll, false, one)
    masters++;
    return q->roll->leader->is_alone && (masters > 1 || has_master_zk_flag(q));
}

static void check_zookeeper(struct inquiry *q)
{
    size_t count = 0, left = 0;
    for (const char **host = list_zookeepers(q); *host != NULL; host++, count++)
        left += !is_stopping(q, *host);
    if (count == 0 && uses_zookeeper(q))
        find(q, WEIGHT_UNKNOWN, "quorum", NULL,
             "The cluster uses ZooKeeper, whose machines are not known. Name the master by its "
             "zk:// address, or check them yourself.");
    if (left == count)
        return;
    if (left <= count / 2)
        find(q, WEIGHT_NO, "quorum", NULL,
             "ZooKeeper would have no majority: %zu of the %zu servers in the URL would be left.",
             left, count);
    else
        find(q, WEIGHT_UNKNOWN, "quorum", NULL,
             "A server of ZooKeeper runs there. Check that %zu of the other %zu serve.",
             count / 2 + 1, left);
}

static void check_quorums(struct inquiry *q)
{
    for (int is_service = 0; is_service <= 1; is_service++) {
        const struct json_tree *view = find_view(q, is_service);
        if (view != NULL)
            check_group(q, is_service, view);
        else
            check_standbys(q, is_service);
    }
    check_zookeeper(q);
    check_certificates(q);
    bool may_have_others = q->roll->frameworks == NULL && !cli_has_flag(q->cli, "service");
    if (!q->roll->knows_services || may_have_others)
        find(q, WEIGHT_UNKNOWN, "service", NULL,
             "The master has not said where the service is. Name it with --service.");
    if (q->roll->other_service != NULL)
        find(q, WEIGHT_UNKNOWN, "service", NULL,
             "The machines of the service %s are not known. Ask once for each service, with "
             "--service.",
             q->roll->other_service);
}

// ---- the service's work ----

// An agent chooses its own id.
static const char *command_for(const struct inquiry *q, const char *verb, const char *agent_id)
{
    bool names_service = strcmp(verb, "drain") == 0 && cli_flag_value(q->cli, "service") != NULL;
    const char *pattern = arena_printf(q->cli->arena, "mesos agent %s%s {0}", verb,
                                       names_service ? " --service={1}" : "");
    return status_fill(q->cli, pattern, agent_id);
}

struct app_stake {
    const struct json_tree *json; // of the first answer that names it
    long long here;               // instances, by all answers
};

// The service hears of a disconnected agent only after a minute, so the master's word counts. It
// names only the first agents. The others count if all of those serve.
static int64_t count_left(const struct inquiry *q, const struct json_tree *app)
{
    const struct json_tree *named = json_tree_get(app, "readyOn");
    size_t left = 0;
    JSON_TREE_FOREACH (named, agent)
        left += agent->text != NULL && map_has(&q->serving, agent->text);
    return left > 0 && left == named->count ? json_tree_integer(app, "readyElsewhere")
                                            : (int64_t)left;
}

// Call it last: a drain is printed only if it would end nothing.
static void check_app(struct inquiry *q, const struct app_stake *stake)
{
    const struct json_tree *app = stake->json;
    const char *id = json_tree_text(app, "id");
    const char *drain =
        q->has_other_work ? NULL : command_for(q, "drain", json_tree_text(app, "agentId"));
    const char *but = q->has_other_work ? ", but ends the other work there" : "";
    long long here = stake->here, left = count_left(q, app);
    bool is_low = left < json_tree_integer(app, "readyNeeded");
    const char *low = is_low ? ", which is below its minimumHealthCapacity" : "";
    bool has_volumes = json_tree_is_true(app, "hasVolumes");
    if (json_tree_is_true(app, "isDaemon"))
        return;
    if (left <= 0 && has_volumes)
        find(q, WEIGHT_NO, "volume", NULL,
             "%s has its volumes there, and no ready instance elsewhere. It would be down until "
             "the machine is back.",
             id);
    else if (left <= 0)
        find(q, WEIGHT_NO, "only_instance", drain,
             "%s has no ready instance elsewhere. A drain moves it first%s.", id, but);
    else if (has_volumes)
        find(q, WEIGHT_NOTE, "volume", NULL,
             "%s keeps %lld of %lld instances%s. The rest wait for the machine, since their "
             "volumes are there.",
             id, left, left + here, low);
    else
        find(q, WEIGHT_NOTE, "instances", drain,
             "%s keeps %lld of %lld instances%s. A drain moves the rest first%s.", id, left,
             left + here, low, but);
}

static void check_jobs(struct inquiry *q)
{
    MAP_FOREACH (&q->told, entry) {
        long long count = json_tree_integer(entry->value, "jobs");
        if (count <= 0)
            continue;
        q->has_other_work = true;
        find(q, WEIGHT_NO, "jobs", command_for(q, "deactivate", entry->key),
             "%lld running job%s would be lost. " LET_IT_EMPTY, count, count == 1 ? "" : "s");
    }
}

static void take_stakes(struct inquiry *q, const struct json_tree *json)
{
    q->service_id = json_tree_text(json, "frameworkId");
    JSON_TREE_FOREACH (json_tree_get(json, "agents"), agent)
        map_put(&q->told, json_tree_text(agent, "id"), (void *)agent);
    JSON_TREE_FOREACH (json_tree_get(json, "apps"), app) {
        struct app_stake *stake = map_get(&q->apps, json_tree_text(app, "id"));
        if (stake == NULL) {
            stake = arena_zalloc(q->cli->arena, sizeof(*stake));
            stake->json = app;
            map_put(&q->apps, json_tree_text(app, "id"), stake);
        }
        stake->here += json_tree_integer(app, "instances");
    }
}

// Any service that knows a leader passes the question on. Returns whether one has answered.
static bool ask_for_stakes(struct inquiry *q, const char *target)
{
    struct cli *cli = q->cli;
    DAEMONS_FOREACH(q->roll, true, one)
    {
        struct cli_request request = {.method = "GET",
                                      .address = &one->address,
                                      .target = target,
                                      .timeout_ms = q->roll->timeout_ns / NS_PER_MS};
        struct cli_answer answer;
        struct json_tree *json;
        roll_call_log_in(q->roll, &request);
        if (!one->leads || cli_http_ask(cli, &request, &answer, NULL) != 0 || answer.status != 200)
            continue;
        if (json_tree_read(cli->arena, answer.body, answer.size, &json, NULL) != 0)
            continue;
        take_stakes(q, json);
        return true;
    }
    return false;
}

// On an agent without an answer, the service's tasks count like those of any framework.
static void ask_service(struct inquiry *q)
{
    AUTO_BUF struct buf target = BUF_INIT;
    size_t left = q->stopping.count;
    MAP_FOREACH (&q->stopping, entry) {
        buf_puts(&target, target.size == 0 ? "/v1/stakes?agent=" : "&agent=");
        text_percent_encode(&target, entry->key);
        if (--left > 0 && target.size < TARGET_SIZE_MAX)
            continue;
        if (!ask_for_stakes(q, target.data))
            return;
        buf_clear(&target);
    }
}

// ---- the master's tasks ----

struct tally {
    size_t count;
    const char *agent_id; // of the first
};

// What the master shows of one agent.
struct sight {
    bool has_tasks;
    int64_t instances; // of the service
    int64_t amount;    // of all tasks and executors; see sum_up()
};

struct task_count {
    struct inquiry *inquiry;
    struct map frameworks; // id -> struct tally
    struct map sights;     // agent id -> struct sight
    struct map executors;  // of the service, by agent and id
};

// Adds thousandths of all kinds. The sum only tells whether a part is missing.
static int64_t sum_up(Mesos__V1__Resource *const *resources, size_t count)
{
    int64_t sum = 0;
    for (size_t i = 0; i < count; i++)
        if (resources[i]->scalar != NULL && resources[i]->scalar->value < 1e12)
            sum += (int64_t)(resources[i]->scalar->value * 1000 + 0.5);
    return sum;
}

// The tasks of a pod's instance share their executor.
static bool is_new_instance(struct task_count *c, const Mesos__V1__Task *task)
{
    if (task->executor_id == NULL)
        return true;
    AUTO_FREE char *key = mem_printf("%s/%s", task->agent_id->value, task->executor_id->value);
    return map_put(&c->executors, key, c) == NULL;
}

static void count_task(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct task_count *c = ctx;
    const struct inquiry *q = c->inquiry;
    struct sight *sight = map_get(&c->sights, task->agent_id->value);
    if (list != CLI_TASKS_ACTIVE || sight == NULL)
        return;
    sight->has_tasks = true;
    if (task_state_is_terminal(task->state))
        return;
    sight->amount += sum_up(task->resources, task->n_resources);
    if (text_is_equal(task->framework_id->value, q->service_id) &&
        map_has(&q->told, task->agent_id->value)) {
        sight->instances += is_new_instance(c, task);
        return;
    }
    struct tally *tally = map_get(&c->frameworks, task->framework_id->value);
    if (tally == NULL) {
        tally = arena_zalloc(q->cli->arena, sizeof(*tally));
        tally->agent_id = arena_strdup(q->cli->arena, task->agent_id->value);
        map_put(&c->frameworks, task->framework_id->value, tally);
    }
    tally->count++;
}

// The master hides the tasks of others from some readers, but not what they hold.
static bool hides_some(const agent_record *agent, const struct sight *sight)
{
    if (agent->n_allocated_resources > 0 && !sight->has_tasks)
        return true;
    return sum_up(agent->allocated_resources, agent->n_allocated_resources) > sight->amount;
}

// The list may be long, so it is fetched only if the tasks do not explain all.
static int count_executors(struct task_count *c, struct error *err)
{
    Mesos__V1__Master__Response *response;
    bool is_needed = false;
    MAP_FOREACH (&c->inquiry->stopping, entry)
        is_needed |= hides_some(entry->value, map_get(&c->sights, entry->key));
    if (!is_needed)
        return 0;
    int r = cli_master_call(c->inquiry->cli, MASTER_CALL(GET_EXECUTORS), &response, err);
    if (r != 0 || response->get_executors == NULL)
        return r;
    for (size_t i = 0; i < response->get_executors->n_executors; i++) {
        const Mesos__V1__ExecutorInfo *info = response->get_executors->executors[i]->executor_info;
        struct sight *sight =
            map_get(&c->sights, response->get_executors->executors[i]->agent_id->value);
        if (sight != NULL)
            sight->amount += sum_up(info->resources, info->n_resources);
    }
    return 0;
}

static void check_framework(struct inquiry *q, const char *id, const struct tally *tally)
{
    const Mesos__V1__Master__Response__GetFrameworks *all = q->roll->frameworks;
    const Mesos__V1__FrameworkInfo *found = NULL;
    const char *plural = tally->count == 1 ? "" : "s";
    for (size_t i = 0; all != NULL && i < all->n_frameworks; i++) {
        const Mesos__V1__FrameworkInfo *info = all->frameworks[i]->framework_info;
        if (info->id != NULL && strcmp(info->id->value, id) == 0)
            found = info;
    }
    q->has_other_work = true;
    if (found != NULL && framework_is_service(found))
        find(q, WEIGHT_NO, "tasks", "mesos status",
             "%zu task%s of the service %s would be lost, and it has not told whether they are "
             "apps or jobs. Ask again when it answers you.",
             tally->count, plural, found->name);
    else
        find(q, WEIGHT_NO, "tasks", command_for(q, "deactivate", tally->agent_id),
             "%zu task%s of the framework %s would be lost. " LET_IT_EMPTY
             " `mesos agent drain` would end all tasks there in good order.",
             tally->count, plural, found != NULL ? found->name : id);
}

static void check_volumes(struct inquiry *q, const agent_record *agent)
{
    size_t volumes = 0;
    for (size_t i = 0; i < agent->n_total_resources; i++) {
        const Mesos__V1__Resource *one = agent->total_resources[i];
        volumes += one->disk != NULL && one->disk->persistence != NULL;
    }
    if (volumes > 0)
        find(q, WEIGHT_NOTE, "volume", command_for(q, "info", agent->agent_info->id->value),
             "%s holds %zu persistent volume%s. That data is out of reach until it is back.",
             agent->agent_info->hostname, volumes, volumes == 1 ? "" : "s");
}

static void check_agent(struct inquiry *q, const agent_record *agent, const struct sight *sight)
{
    const char *id = agent->agent_info->id->value, *host = agent->agent_info->hostname;
    const struct json_tree *told = map_get(&q->told, id);
    long long untold = told != NULL ? sight->instances - json_tree_integer(told, "instances") : 0;
    check_volumes(q, agent);
    if (is_out(agent))
        find(q, WEIGHT_NOTE, "deactivated", NULL,
             "The agent on %s takes no tasks, even after a reboot, until `mesos agent reactivate`.",
             host);
    if (untold > 0)
        find(q, WEIGHT_NO, "tasks", command_for(q, "info", id),
             "%lld of the service's tasks on %s %s still ending, or not in its state. Wait until "
             "they have ended.",
             untold, host, untold == 1 ? "is" : "are");
    else if (agent->pid == NULL)
        find(q, WEIGHT_UNKNOWN, "tasks", NULL,
             "The agent on %s has not come back to this master, so its tasks are not known.", host);
    else if (hides_some(agent, sight))
        find(q, WEIGHT_UNKNOWN, "tasks", command_for(q, "info", id),
             "More is in use on %s than by the tasks that the master shows you.", host);
    else
        return;
    q->has_other_work = true;
}

static int check_tasks(struct inquiry *q, struct error *err)
{
    struct task_count c = {.inquiry = q};
    MAP_FOREACH (&q->stopping, entry)
        map_put(&c.sights, entry->key, arena_zalloc(q->cli->arena, sizeof(struct sight)));
    int r = cli_master_walk_tasks(q->cli, count_task, &c, err);
    if (r == 0)
        r = count_executors(&c, err);
    MAP_FOREACH (&c.frameworks, entry)
        check_framework(q, entry->key, entry->value);
    MAP_FOREACH (&q->stopping, entry)
        check_agent(q, entry->value, map_get(&c.sights, entry->key));
    map_free(&c.frameworks);
    map_free(&c.sights);
    map_free(&c.executors);
    return r;
}

// ---- the answer ----

static void put_text(const struct inquiry *q)
{
    static const char *const verdicts[] = {"Yes: %s may be stopped now.",
                                           "It is not known whether %s may be stopped now.",
                                           "No: %s should not be stopped now."};
    static const char *const colours[] = {NULL, "33", "31"};
    struct cli *cli = q->cli;
    AUTO_BUF struct buf names = BUF_INIT;
    for (size_t i = 0; i < cli->many_count; i++)
        buf_printf(&names, "%s%s", i > 0 ? " and " : "", cli->many[i]);
    const char *verdict = verdicts[q->worst], *gap = strstr(verdict, "%s");
    cli_say(cli, "%.*s%s%s", (int)(gap - verdict), verdict, names.data, gap + 2);
    for (int weight = WEIGHT_NO; weight >= WEIGHT_NOTE; weight--) {
        JSON_TREE_FOREACH (q->findings, one) {
            if (strcmp(json_tree_text(one, "weight"), weight_names[weight]) != 0)
                continue;
            cli_print("\n");
            status_put_line(cli, weight_names[weight], colours[weight],
                            json_tree_text(one, "text"));
            status_put_command(cli, json_tree_text(one, "command"));
        }
    }
}

static void put_json(const struct inquiry *q)
{
    static const char *const verdicts[] = {"yes", "unknown", "no"};
    struct arena *arena = q->cli->arena;
    struct json_tree *all = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    struct json_tree *agents = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    MAP_FOREACH (&q->stopping, entry)
        json_tree_add(agents, json_tree_new(arena, JSON_TREE_TEXT, entry->key));
    set_text(arena, all, "may_stop", verdicts[q->worst]);
    json_tree_set(all, "agents", agents);
    json_tree_set(all, "findings", q->findings);
    cli_app_put_json(q->cli, all);
}

static int inquire(struct inquiry *q, struct error *err)
{
    struct cli *cli = q->cli;
    Mesos__V1__Master__Response *response;
    size_t count, awaited;
    int r = cli_master_call(cli, MASTER_CALL(GET_MASTER), &response, err);
    if (r == 0 && response->get_master != NULL)
        q->leader = response->get_master->master_info;
    if (r == 0)
        r = cli_master_known_agents(cli, &q->agents, &count, &awaited, err);
    for (size_t i = 0; r == 0 && i < cli->many_count; i++)
        r = add_machine(q, cli->many[i], err);
    if (r != 0)
        return r;
    sort_agents(q);
    check_quorums(q);
    if (q->stopping.count == 0)
        return 0;
    ask_service(q);
    check_jobs(q);
    r = check_tasks(q, err);
    if (q->apps.count > 0)
        drop_silent_agents(q);
    MAP_FOREACH (&q->apps, entry)
        check_app(q, entry->value);
    return r;
}

int status_may_stop(const struct roll_call *roll, struct error *err)
{
    static const int statuses[] = {CLI_DONE, CLI_DOUBTFUL, CLI_FAILED};
    struct cli *cli = roll->cli;
    struct inquiry q = {
        .roll = roll, .cli = cli, .findings = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL)};
    if (roll->leader == NULL)
        return error_set(err, CLI_ERROR_UNREACHABLE,
                         "No master leads, so stop nothing now. `mesos status` says what is wrong");
    int r = inquire(&q, err);
    if (r == 0 && cli->output == CLI_JSON)
        put_json(&q);
    else if (r == 0)
        put_text(&q);
    map_free(&q.hosts);
    map_free(&q.stopping);
    map_free(&q.serving);
    map_free(&q.told);
    map_free(&q.apps);
    return r != 0 ? r : statuses[q.worst];
}
