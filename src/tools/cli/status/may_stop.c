// SPDX-License-Identifier: Apache-2.0
//
// `mesos status --may-stop`: what would be lost if some machines stopped now. The answer is yes
// only if nothing is in the way, and nothing is unknown.

#include <stdarg.h>
#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_parts.h"
#include "cli/status/roll_call.h"
#include "replica/zookeeper/zk.h"

typedef Mesos__V1__Master__Response__GetAgents__Agent agent_record;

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
    if (daemon->members != NULL)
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

// A host's name counts before a part of an agent's id.
static int add_machine(struct inquiry *q, const char *word, struct error *err)
{
    struct cli_match match = {.wanted = word, .what = "agent"};
    bool is_host = false;
    for (size_t i = 0; i < q->roll->count; i++)
        is_host |= add_names_with(q, name_daemon(q, &q->roll->daemons[i]), word);
    for (const char **host = list_zookeepers(q); *host != NULL; host++)
        is_host |= add_names_with(q, (struct names){{*host}}, word);
    for (agent_record **agent = q->agents; *agent != NULL; agent++) {
        const char *id = (*agent)->agent_info->id->value;
        is_host |= add_names_with(q, name_agent(q, *agent), word);
        cli_match_offer(&match, q->cli->arena, cli_match_rank(word, id, NULL), id, *agent);
    }
    if (is_host)
        return 0;
    if (match.count == 0)
        return error_set(err, CLI_ERROR_NOT_FOUND,
                         "No master, service or agent is known on '%s'. `mesos agent list` and "
                         "`mesos group status` have their names",
                         word);
    int r = cli_match_end(&match, err);
    if (r == 0)
        add_names(q, name_agent(q, match.value));
    return r;
}

static void sort_agents(struct inquiry *q)
{
    for (agent_record **at = q->agents; *at != NULL; at++) {
        agent_record *agent = *at;
        bool is_out = (agent->has_deactivated && agent->deactivated) || agent->drain_info != NULL;
        if (names_stop(q, name_agent(q, agent)))
            map_put(&q->stopping, agent->agent_info->id->value, agent);
        else if (agent->active && !is_out)
            map_put(&q->serving, agent->agent_info->id->value, agent);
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
        } else if (json_tree_is_true(one, "reachable") && !json_tree_has(one, "problem")) {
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
    DAEMONS_FOREACH(q->roll, is_service, one)
    {
        bool is_here = names_stop(q, name_daemon(q, one));
        if (is_here && !one->is_alone)
            find(q, WEIGHT_UNKNOWN, "quorum", NULL, "The %s %s has not named its group.", what,
                 one->name);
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

static void check_zookeeper(struct inquiry *q)
{
    size_t count = 0, left = 0;
    for (const char **host = list_zookeepers(q); *host != NULL; host++, count++)
        left += !is_stopping(q, *host);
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
    if (!q->roll->knows_services)
        find(q, WEIGHT_UNKNOWN, "service", NULL,
             "The master has not said where the service is. Name it with --service.");
}

// ---- the service's work ----

static const char *command_for(const struct inquiry *q, const char *verb, const char *agent_id)
{
    return arena_printf(q->cli->arena, "mesos agent %s %s", verb, agent_id);
}

// The service hears of a disconnected agent only after a minute, so the master's word counts.
static int64_t count_left(const struct inquiry *q, const struct json_tree *app)
{
    int64_t left = json_tree_integer(app, "readyElsewhere");
    JSON_TREE_FOREACH (json_tree_get(app, "readyOn"), agent)
        left -= agent->text == NULL || !map_has(&q->serving, agent->text);
    return left;
}

static void check_app(struct inquiry *q, const struct json_tree *app)
{
    const char *id = json_tree_text(app, "id");
    const char *drain = command_for(q, "drain", json_tree_text(app, "agentId"));
    long long here = json_tree_integer(app, "instances"), left = count_left(q, app);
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
             "%s has no ready instance elsewhere. A drain moves it first.", id);
    else if (has_volumes)
        find(q, WEIGHT_NOTE, "volume", NULL,
             "%s keeps %lld of %lld instances. The rest wait for the machine, since their volumes "
             "are there.",
             id, left, left + here);
    else
        find(q, WEIGHT_NOTE, "instances", drain,
             "%s keeps %lld of %lld instances. A drain would move the rest first.", id, left,
             left + here);
}

static void check_jobs(struct inquiry *q, const struct json_tree *agent)
{
    long long count = json_tree_integer(agent, "jobs");
    if (count > 0)
        find(q, WEIGHT_NO, "jobs", command_for(q, "deactivate", json_tree_text(agent, "id")),
             "%lld running job%s would be lost. Let the agent take no more, and wait.", count,
             count == 1 ? "" : "s");
}

// Any service that knows a leader passes the question on. Without an answer, its tasks count like
// those of any framework.
static void check_service(struct inquiry *q)
{
    struct cli *cli = q->cli;
    AUTO_BUF struct buf target = BUF_INIT;
    MAP_FOREACH (&q->stopping, entry) {
        buf_puts(&target, target.size == 0 ? "/v1/stakes?agent=" : "&agent=");
        text_percent_encode(&target, entry->key);
    }
    DAEMONS_FOREACH(q->roll, true, one)
    {
        struct cli_request request = {.method = "GET",
                                      .address = &one->address,
                                      .target = target.data,
                                      .timeout_ms = q->roll->timeout_ns / NS_PER_MS};
        struct cli_answer answer;
        struct json_tree *json;
        cli_app_log_in(cli, &request);
        if (!one->leads || cli_http_ask(cli, &request, &answer, NULL) != 0 || answer.status != 200)
            continue;
        if (json_tree_read(cli->arena, answer.body, answer.size, &json, NULL) != 0)
            continue;
        q->service_id = json_tree_text(json, "frameworkId");
        JSON_TREE_FOREACH (json_tree_get(json, "apps"), app)
            check_app(q, app);
        JSON_TREE_FOREACH (json_tree_get(json, "agents"), agent)
            check_jobs(q, agent);
        return;
    }
}

// ---- other frameworks ----

struct tally {
    size_t count;
    const char *agent_id; // of the first
};

struct task_count {
    struct inquiry *inquiry;
    struct map frameworks; // id -> struct tally
    struct map busy;       // ids of the agents that have a task
};

static void count_task(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task)
{
    struct task_count *c = ctx;
    struct arena *arena = c->inquiry->cli->arena;
    if (list != CLI_TASKS_ACTIVE || !map_has(&c->inquiry->stopping, task->agent_id->value))
        return;
    map_put(&c->busy, task->agent_id->value, c);
    if (text_is_equal(task->framework_id->value, c->inquiry->service_id))
        return;
    struct tally *tally = map_get(&c->frameworks, task->framework_id->value);
    if (tally == NULL) {
        tally = arena_zalloc(arena, sizeof(*tally));
        tally->agent_id = arena_strdup(arena, task->agent_id->value);
        map_put(&c->frameworks, task->framework_id->value, tally);
    }
    tally->count++;
}

static const char *name_framework(const struct inquiry *q, const char *id)
{
    const Mesos__V1__Master__Response__GetFrameworks *all = q->roll->frameworks;
    for (size_t i = 0; all != NULL && i < all->n_frameworks; i++) {
        const Mesos__V1__FrameworkInfo *info = all->frameworks[i]->framework_info;
        if (info->id != NULL && strcmp(info->id->value, id) == 0)
            return info->name;
    }
    return id;
}

static void check_agent(struct inquiry *q, const agent_record *agent, bool has_tasks)
{
    const char *id = agent->agent_info->id->value, *host = agent->agent_info->hostname;
    size_t volumes = 0;
    for (size_t i = 0; i < agent->n_total_resources; i++) {
        const Mesos__V1__Resource *one = agent->total_resources[i];
        volumes += one->disk != NULL && one->disk->persistence != NULL;
    }
    if (volumes > 0)
        find(q, WEIGHT_NOTE, "volume", command_for(q, "info", id),
             "%s holds %zu persistent volume%s. That data is out of reach until it is back.", host,
             volumes, volumes == 1 ? "" : "s");
    if (agent->pid == NULL)
        find(q, WEIGHT_UNKNOWN, "tasks", NULL,
             "The agent on %s has not come back to this master, so its tasks are not known.", host);
    else if (agent->n_allocated_resources > 0 && !has_tasks)
        find(q, WEIGHT_UNKNOWN, "tasks", command_for(q, "info", id),
             "Something holds resources on %s, but the master shows you no task there.", host);
}

static int check_tasks(struct inquiry *q, struct error *err)
{
    struct task_count c = {.inquiry = q};
    int r = cli_master_walk_tasks(q->cli, count_task, &c, err);
    MAP_FOREACH (&c.frameworks, entry) {
        const struct tally *tally = entry->value;
        find(q, WEIGHT_NO, "tasks", command_for(q, "drain", tally->agent_id),
             "%zu task%s of the framework %s would be lost. A drain ends tasks in good order.",
             tally->count, tally->count == 1 ? "" : "s", name_framework(q, entry->key));
    }
    MAP_FOREACH (&q->stopping, entry)
        check_agent(q, entry->value, map_has(&c.busy, entry->key));
    map_free(&c.frameworks);
    map_free(&c.busy);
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
    check_service(q);
    return check_tasks(q, err);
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
    return r != 0 ? r : statuses[q.worst];
}
