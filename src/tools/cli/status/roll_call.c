// SPDX-License-Identifier: Apache-2.0

#include "cli/status/roll_call.h"

#include <curl/curl.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/host.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "membership/membership.h"
#include "membership/membership_client.h"
#include "model/framework.h"
#include "net/libcurl.h"
#include "net/tls.h"
#include "remote/cli_access.h"
#include "remote/cli_curl.h"
#include "remote/cli_membership.h"
#include "remote/cli_race.h"
#include "replica/zookeeper/election.h"
#include "replica/zookeeper/zk.h"
#include "wire/content.h"

#define TIMEOUT_NS (3 * NS_PER_S)

enum { ANSWER_SIZE_MAX = 64 * 1024 * 1024, LIMIT_MAX = 200 };

struct asking {
    struct roll_call *roll;
    CURLM *multi;
    size_t open_count; // questions
    bool has_services; // they were given, so the master's frameworks add none
};

struct question;
typedef void take_fn(struct question *q, const struct cli_answer *answer);

struct question {
    struct asking *asking;
    struct daemon *daemon;
    const char *target;
    take_fn *take;
    CURL *curl;
    struct curl_slist *headers;
    bool is_plain; // the daemon speaks no TLS, and a downgrade is allowed
    struct buf body;
    char text[CURL_ERROR_SIZE];
};

static void add_daemon(struct asking *a, const struct address *address, bool is_service);

// ---- one question ----

static size_t take_bytes(char *data, size_t size, size_t count, void *ctx)
{
    struct buf *body = ctx;
    buf_append(body, data, size * count);
    return body->size <= ANSWER_SIZE_MAX ? size * count : 0;
}

void roll_call_log_in(const struct roll_call *roll, struct cli_request *request)
{
    request->principal = request->secret = NULL;
    if (!roll->withholds_login)
        cli_app_log_in(roll->cli, request);
}

// Starts a request. The caller may set further options.
static struct question *ask(struct asking *a, struct daemon *daemon, const char *target,
                            take_fn *take)
{
    struct cli *cli = a->roll->cli;
    struct question *q = arena_alloc(cli->arena, sizeof(*q));
    struct cli_request login = {.principal = cli->config.principal, .secret = cli->config.secret};
    *q = (struct question){.asking = a, .daemon = daemon, .target = target, .take = take};
    q->curl = curl_easy_init();
    CHECK(q->curl != NULL);
    if (daemon->is_service)
        roll_call_log_in(a->roll, &login);
    cli_curl_set_url(q->curl, &daemon->address, target);
    cli_curl_set_user(q->curl, login.principal, login.secret);
    curl_easy_setopt(q->curl, CURLOPT_PRIVATE, q);
    curl_easy_setopt(q->curl, CURLOPT_ERRORBUFFER, q->text);
    curl_easy_setopt(q->curl, CURLOPT_WRITEFUNCTION, take_bytes);
    curl_easy_setopt(q->curl, CURLOPT_WRITEDATA, &q->body);
    curl_easy_setopt(q->curl, CURLOPT_TIMEOUT_MS, (long)(a->roll->timeout_ns / NS_PER_MS));
    libcurl_abandon_lookups(q->curl);
    CHECK(curl_multi_add_handle(a->multi, q->curl) == CURLM_OK);
    a->open_count++;
    return q;
}

static bool try_plainly(struct question *q, CURLcode code)
{
    const struct tls_settings *tls = tls_client_settings();
    if (code != CURLE_SSL_CONNECT_ERROR || q->is_plain || tls == NULL || !tls->support_downgrade)
        return false;
    q->is_plain = q->daemon->address.is_plain = true;
    cli_curl_set_url(q->curl, &q->daemon->address, q->target);
    CHECK(curl_multi_add_handle(q->asking->multi, q->curl) == CURLM_OK);
    return true;
}

static void note_silence(struct question *q, CURLcode code)
{
    struct cli *cli = q->asking->roll->cli;
    struct daemon *daemon = q->daemon;
    struct error why;
    if (code == CURLE_OPERATION_TIMEDOUT)
        q->text[0] = '\0';
    if (code == CURLE_COULDNT_CONNECT)
        text_format(q->text, sizeof(q->text), "nothing takes the connection");
    cli_curl_error(code, q->text, &daemon->address, &why);
    const char *cause = strstr(why.text, ": ") + 2; // behind the address
    if (daemon->ip == NULL)
        daemon->silence = arena_strdup(cli->arena, cause);
    if (daemon->refusal.code == 0)
        error_set(&daemon->refusal, CLI_ERROR_UNREACHABLE, "%s", cause);
}

static void end_question(struct question *q, CURLcode code)
{
    struct arena *arena = q->asking->roll->cli->arena;
    curl_multi_remove_handle(q->asking->multi, q->curl);
    if (try_plainly(q, code))
        return;
    if (code == CURLE_OK) {
        char *ip = NULL, *location = NULL;
        curl_easy_getinfo(q->curl, CURLINFO_PRIMARY_IP, &ip);
        curl_easy_getinfo(q->curl, CURLINFO_REDIRECT_URL, &location);
        q->daemon->ip = arena_strdup(arena, ip != NULL ? ip : "");
        q->daemon->silence = NULL;
        q->take(q, &(struct cli_answer){.status = cli_curl_status(q->curl),
                                        .location = location,
                                        .body = q->body.size > 0 ? q->body.data : "",
                                        .size = q->body.size});
    } else {
        note_silence(q, code);
    }
    curl_easy_cleanup(q->curl);
    curl_slist_free_all(q->headers);
    buf_free(&q->body);
    q->asking->open_count--;
}

static void wait_for_answers(struct asking *a)
{
    while (a->open_count > 0) {
        int left;
        curl_multi_poll(a->multi, NULL, 0, 100, NULL);
        curl_multi_perform(a->multi, &left);
        for (const CURLMsg *done; (done = curl_multi_info_read(a->multi, &left)) != NULL;) {
            char *q;
            curl_easy_getinfo(done->easy_handle, CURLINFO_PRIVATE, &q);
            end_question((struct question *)(void *)q, done->data.result);
        }
    }
}

// ---- the answers ----

// Returns NULL unless the answer is a JSON object.
static const struct json_tree *read_object(const struct question *q,
                                           const struct cli_answer *answer)
{
    struct json_tree *json;
    if (answer->status != 200 ||
        json_tree_read(q->asking->roll->cli->arena, answer->body, answer->size, &json, NULL) != 0)
        return NULL;
    return json->type == JSON_TREE_OBJECT ? json : NULL;
}

// Adds a daemon that the asked one has named.
static void add_peer(const struct question *q, const char *name)
{
    const struct daemon *daemon = q->daemon;
    struct address peer;
    if (address_parse(name, daemon->address.port, &peer, NULL) < 0)
        return;
    peer.is_tls = daemon->address.is_tls;
    peer.is_plain = daemon->address.is_plain;
    add_daemon(q->asking, &peer, daemon->is_service);
}

static void take_troubles(struct question *q, const struct cli_answer *answer)
{
    struct daemon *daemon = q->daemon;
    const struct json_tree *json = read_object(q, answer);
    if (json != NULL && json_tree_get(json, "troubles")->type == JSON_TREE_ARRAY)
        daemon->troubles = json;
    else if (answer->status == 404 || answer->status == 307)
        error_set(&daemon->refusal, CLI_ERROR_NOT_FOUND,
                  "it keeps no list of problems, like Apache Mesos and Marathon");
    else if (answer->status == 401 && daemon->is_service && q->asking->roll->withholds_login)
        error_set(&daemon->refusal, CLI_ERROR_DENIED,
                  "it wants a login, and gets none while its framework is not active. If it is "
                  "your service, name it with --service");
    else if (cli_http_check(answer, "it refuses",
                            daemon->is_service ? CLI_SERVICE_LOGIN : CLI_MASTER_LOGIN,
                            &daemon->refusal) == 0)
        error_set(&daemon->refusal, CLI_ERROR_FAILED, "its answer is no list of problems");
    if (daemon->troubles == NULL)
        return;
    if (daemon->is_service && daemon->self == NULL && json_tree_text(json, "self")[0] != '\0')
        daemon->self = json_tree_text(json, "self");
    JSON_TREE_FOREACH (json_tree_get(json, "peers"), peer)
        if (peer->type == JSON_TREE_TEXT)
            add_peer(q, peer->text);
}

static void take_members(struct question *q, const struct cli_answer *answer)
{
    struct daemon *daemon = q->daemon;
    daemon->members = read_object(q, answer);
    daemon->is_alone = answer->status == 404;
    if (daemon->members == NULL)
        return;
    if (daemon->is_service)
        daemon->self = json_tree_text(daemon->members, "name");
    JSON_TREE_FOREACH (json_tree_get(daemon->members, "members"), one)
        if (!text_is_equal(json_tree_text(one, "name"), json_tree_text(daemon->members, "name")))
            add_peer(q, json_tree_text(one, "name"));
}

static void take_service_leader(struct question *q, const struct cli_answer *answer)
{
    q->daemon->leads = read_object(q, answer) != NULL;
}

// In a secure cluster, a member can give her framework any label. Its id then ends in her account.
static bool counts_as_service(const Mesos__V1__FrameworkInfo *info)
{
    if (membership_is_used() && info->id != NULL && strchr(info->id->value, '.') != NULL)
        return false;
    return framework_is_service(info);
}

// Picks a framework as the roster's service, which the roster does not name. Others are unasked.
static const Mesos__V1__FrameworkInfo *find_rosters_service(const struct roll_call *roll)
{
    const Mesos__V1__FrameworkInfo *found = NULL;
    for (size_t i = 0; i < roll->frameworks->n_frameworks; i++) {
        const Mesos__V1__FrameworkInfo *info = roll->frameworks->frameworks[i]->framework_info;
        if (counts_as_service(info) && (found == NULL || strcmp(info->name, "marathon") == 0))
            found = info;
    }
    return found;
}

// Asks the active framework "marathon" with the login, as the other commands do. Any framework
// chooses its own name and address. So an inactive "marathon" is asked without the login, and of
// several active ones none is asked. Returns the framework that is asked, or NULL.
static const Mesos__V1__FrameworkInfo *add_registered_service(struct asking *a)
{
    const Mesos__V1__Master__Response__GetFrameworks *all = a->roll->frameworks;
    const Mesos__V1__FrameworkInfo *found = NULL;
    size_t active = 0;
    struct address address;
    for (size_t i = 0; i < all->n_frameworks; i++) {
        const Mesos__V1__FrameworkInfo *info = all->frameworks[i]->framework_info;
        if (strcmp(info->name, "marathon") != 0 || info->webui_url == NULL)
            continue;
        if (all->frameworks[i]->active || active == 0)
            found = info;
        active += all->frameworks[i]->active ? 1 : 0;
    }
    a->roll->knows_services = found == NULL;
    if (found == NULL || active > 1 || address_parse_location(found->webui_url, &address, NULL) < 0)
        return NULL;
    a->roll->knows_services = true;
    a->roll->withholds_login = active == 0;
    add_daemon(a, &address, true);
    return found;
}

static void take_frameworks(struct question *q, const struct cli_answer *answer)
{
    struct roll_call *roll = q->asking->roll;
    ProtobufCMessage *message;
    if (answer->status != 200 ||
        wire_decode(&mesos__v1__master__response__descriptor, roll->cli->arena, answer->body,
                    answer->size, &message, NULL) < 0)
        return;
    roll->frameworks = ((Mesos__V1__Master__Response *)message)->get_frameworks;
    if (roll->frameworks == NULL || cli_has_flag(roll->cli, "service"))
        return;
    const Mesos__V1__FrameworkInfo *asked =
        q->asking->has_services ? find_rosters_service(roll) : add_registered_service(q->asking);
    for (size_t i = 0; i < roll->frameworks->n_frameworks; i++) {
        const Mesos__V1__FrameworkInfo *info = roll->frameworks->frameworks[i]->framework_info;
        if (info != asked && counts_as_service(info))
            roll->other_service = info->name;
    }
}

static void take_machines(struct question *q, const struct cli_answer *answer)
{
    const struct json_tree *json = read_object(q, answer);
    if (json != NULL)
        q->asking->roll->machines = json_tree_get(json, "machines");
}

static void note_leader(struct asking *a, struct daemon *master)
{
    AUTO_BUF struct buf call = BUF_INIT;
    master->leads = true;
    if (a->roll->leader != NULL)
        return;
    a->roll->leader = master;
    if (membership_is_used())
        ask(a, master, "/meseta/machines", take_machines);
    if (a->has_services && !cli_has_flag(a->roll->cli, "may-stop"))
        return;
    wire_encode(&MASTER_CALL(GET_FRAMEWORKS)->base, &call);
    struct question *q = ask(a, master, "/api/v1", take_frameworks);
    q->headers = cli_curl_header(NULL, "Content-Type", CONTENT_PROTOBUF_NAME);
    q->headers = cli_curl_header(q->headers, "Accept", CONTENT_PROTOBUF_NAME);
    curl_easy_setopt(q->curl, CURLOPT_HTTPHEADER, q->headers);
    curl_easy_setopt(q->curl, CURLOPT_POSTFIELDSIZE, (long)call.size);
    curl_easy_setopt(q->curl, CURLOPT_COPYPOSTFIELDS, call.data);
}

// A standby without LEADER_PATH redirects, and its leader answers or wants a login.
static void take_foreign_view(struct question *q, const struct cli_answer *answer)
{
    struct address leader;
    if (answer->status == 200 || answer->status == 401 || answer->status == 403)
        note_leader(q->asking, q->daemon);
    else if (answer->location != NULL &&
             address_parse_location(answer->location, &leader, NULL) == 0)
        add_daemon(q->asking, &leader, false);
}

static void take_view(struct question *q, const struct cli_answer *answer)
{
    struct leader_view view = {0};
    if (answer->status != 200 || leader_view_parse(answer->body, answer->size, &view, NULL) < 0) {
        ask(q->asking, q->daemon, "/maintenance/schedule", take_foreign_view);
        return;
    }
    q->daemon->self = arena_strdup(q->asking->roll->cli->arena, view.self);
    if (leader_view_leads(&view))
        note_leader(q->asking, q->daemon);
    // A single master may name itself by a public address that its own machine does not reach.
    if (view.masters.count == 1 && leader_view_leads(&view))
        return;
    for (size_t i = 0; i < view.masters.count; i++)
        add_daemon(q->asking, &view.masters.items[i], false);
}

// ---- who is asked ----

static void add_daemon(struct asking *a, const struct address *address, bool is_service)
{
    struct roll_call *roll = a->roll;
    char name[ADDRESS_TEXT_SIZE];
    for (size_t i = 0; i < roll->count; i++)
        if (roll->daemons[i].is_service == is_service &&
            address_is_equal(&roll->daemons[i].address, address))
            return;
    if (roll->count == ROLL_DAEMONS_MAX)
        return;
    struct daemon *daemon = &roll->daemons[roll->count++];
    daemon->is_service = is_service;
    daemon->address = *address;
    daemon->name = arena_strdup(roll->cli->arena, address_text(address, name));
    if (is_service)
        ask(a, daemon, "/v2/leader", take_service_leader);
    else
        ask(a, daemon, LEADER_PATH, take_view);
    ask(a, daemon, "/members", take_members);
    const char *list = is_service ? "/v1/troubles" : "/troubles";
    ask(a, daemon, arena_printf(roll->cli->arena, "%s%s", list, roll->limit_query), take_troubles);
}

static void add_candidate(void *ctx, const char *name, bool is_mesos)
{
    (void)is_mesos;
    struct address address;
    if (address_parse(name, 0, &address, NULL) == 0)
        master_list_add(ctx, &address);
}

static int find_elected(struct roll_call *roll, struct master_list *ret_list, struct error *err)
{
    struct cli *cli = roll->cli;
    struct address leader = {0};
    struct zk_url url;
    struct error why;
    if (zk_url_parse(cli->master, &url, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "The master from %s", cli->master_source);
    zk_url_free(&url);
    if (cli_membership_start(NULL, 0, err) < 0 || tls_start_client(environ, false, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "TLS");
    *ret_list = (struct master_list){0};
    if (election_find(cli->master, roll->timeout_ns, leader.host, &leader.port, &why) != 0) {
        roll->election_error = arena_strdup(cli->arena, why.text);
        return 0;
    }
    // ZooKeeper names a lost leader until its session expires, and that leader names no standbys.
    election_list(cli->master, roll->timeout_ns, add_candidate, ret_list, &why);
    ret_list->items[0] = leader; // the first candidate, by the address that other commands use
    ret_list->count = MAX(ret_list->count, 1);
    return 0;
}

// Those of --service, or else of a secure cluster's roster.
static int find_given_services(struct cli *cli, struct master_list *ret_list, struct error *err)
{
    const char *given = cli_flag_value(cli, "service");
    AUTO_FREE char *listed = NULL;
    *ret_list = (struct master_list){0};
    if (given != NULL) {
        ret_list->count = 1;
        int r = cli_app_parse_service(given, &ret_list->items[0], err);
        return r < 0 ? cli_wrap(err, CLI_ERROR_USAGE, "--service") : 0;
    }
    if (!membership_is_used() || membership_find_services(environ, &listed, NULL) < 0)
        return 0;
    if (listed != NULL && master_list_parse(listed, ret_list, NULL) < 0)
        ret_list->count = 0;
    return 0;
}

const struct json_tree *roll_call_find_machine(const struct roll_call *roll, const char *host)
{
    JSON_TREE_FOREACH (roll->machines, machine)
        if (text_is_equal_nocase(json_tree_text(machine, "name"), host))
            return machine;
    if (host_is_loopback(host))
        return NULL;
    JSON_TREE_FOREACH (roll->machines, machine)
        JSON_TREE_FOREACH (json_tree_get(machine, "hosts"), one)
            if (one->text != NULL && text_is_equal_nocase(one->text, host))
                return machine;
    return NULL;
}

static void mark_aliases(struct roll_call *roll)
{
    for (struct daemon *one = roll->daemons; one < roll->daemons + roll->count; one++)
        for (const struct daemon *other = roll->daemons; other < one; other++)
            if (one->self != NULL && other->is_service == one->is_service &&
                text_is_equal(other->self, one->self)) {
                one->is_alias = true;
                roll->leader = roll->leader == one && other->leads ? other : roll->leader;
            }
}

static int read_timeout(const struct cli *cli, int64_t *ret_ns, struct error *err)
{
    const char *text = cli_flag_value(cli, "timeout");
    *ret_ns = TIMEOUT_NS;
    int r = text != NULL ? cli_read_duration("timeout", text, ret_ns, err) : 0;
    if (r == 0 && (*ret_ns < NS_PER_MS || *ret_ns > 3600 * NS_PER_S))
        return error_set(err, CLI_ERROR_USAGE, "--timeout must be between 1ms and 1hrs");
    return r;
}

static int read_limit(struct cli *cli, const char **ret_query, struct error *err)
{
    const char *text = cli_flag_value(cli, "limit");
    uint64_t limit;
    *ret_query =
        cli_has_flag(cli, "may-stop") ? arena_printf(cli->arena, "?limit=%d", LIMIT_MAX) : "";
    if (text == NULL)
        return 0;
    if (cli_has_flag(cli, "may-stop"))
        return error_set(err, CLI_ERROR_USAGE,
                         "--may-stop lists no problems, so it takes no --limit");
    if (text_parse_u64(text, &limit, NULL) < 0 || limit == 0 || limit > LIMIT_MAX)
        return error_set(err, CLI_ERROR_USAGE, "--limit must be a number from 1 to %d", LIMIT_MAX);
    *ret_query = arena_printf(cli->arena, "?limit=%u", (unsigned)limit);
    return 0;
}

int roll_call_take(struct cli *cli, struct roll_call **ret_roll, struct error *err)
{
    struct roll_call *roll = arena_zalloc(cli->arena, sizeof(*roll));
    struct master_list masters = {0}, services = {0};
    roll->cli = cli;
    int r = read_timeout(cli, &roll->timeout_ns, err);
    if (r == 0)
        r = read_limit(cli, &roll->limit_query, err);
    if (r == 0)
        r = election_is_url(cli->master) ? find_elected(roll, &masters, err)
                                         : cli_master_list(cli, &masters, err);
    if (r == 0)
        r = find_given_services(cli, &services, err);
    if (r != 0)
        return r;
    struct asking a = {
        .roll = roll, .multi = curl_multi_init(), .has_services = services.count > 0};
    CHECK(a.multi != NULL);
    roll->knows_services = a.has_services;
    roll->machines = cli_machines_of_roster(cli->arena);
    for (size_t i = 0; i < masters.count; i++)
        add_daemon(&a, &masters.items[i], false);
    for (size_t i = 0; i < services.count; i++)
        add_daemon(&a, &services.items[i], true);
    wait_for_answers(&a);
    curl_multi_cleanup(a.multi);
    mark_aliases(roll);
    cli->has_leader = roll->leader != NULL;
    if (cli->has_leader)
        cli->leader = roll->leader->address;
    *ret_roll = roll;
    return 0;
}
