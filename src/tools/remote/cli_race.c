// SPDX-License-Identifier: Apache-2.0
//
// Finds the leader among several masters by asking all of them at once, so that a dead or paused
// one delays nothing. This is the one-shot form of replica/follow/list_watch.c, on libcurl.
// The leading mesos-marathon of a secure cluster is found in the same way.

#include "remote/cli_race.h"

#include <curl/curl.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "base/mem.h"
#include "net/libcurl.h"
#include "net/tls.h"
#include "remote/cli_curl.h"
#include "remote/cli_progress.h"
#include "remote/remote.h"
#include "wire/json_tree.h"

#define AGAIN_NS (100 * NS_PER_MS) // between two requests to one master
// For masters without LEADER_PATH. A standby redirects it, so a leader is recognized under any
// name.
#define FOREIGN_PATH "/maintenance/schedule"

#define SERVICE_PATH "/v2/leader"
// For this long, only the first service and the leader that it names are asked. That saves the
// other handshakes.
#define HEAD_START_NS (250 * NS_PER_MS)
#define SERVICE_ELECTION_NS (20 * NS_PER_S) // the wait for the successor of a leader that was named
#define LEADERLESS_NS (2 * NS_PER_S)        // the wait if services answer, but name no leader

enum { SERVICE_ANSWER_MS = 5000 };

struct runner {
    CURL *curl;
    const char *target;
    int64_t not_before; // of its first request
    bool is_running;
    bool has_answered;
    bool has_failed; // its last request got no master's answer
    bool is_plain;   // it speaks no TLS, and a downgrade is allowed
    int64_t ended_at;
    struct buf body;
    char text[CURL_ERROR_SIZE];
    struct error trouble;
};

struct race {
    CURLM *multi;
    struct cli *cli;       // only in a race of services
    bool has_named_leader; // some service has
    // Takes a finished request. Returns true if that daemon leads.
    bool (*finish)(struct race *race, size_t i, CURLcode code);
    struct master_list masters; // grows as masters name others
    struct runner runners[MASTER_LIST_MAX];
};

static size_t take_body(char *data, size_t size, size_t count, void *ctx)
{
    struct buf *body = ctx;
    buf_append(body, data, size * count);
    return body->size <= LEADER_VIEW_SIZE_MAX ? size * count : 0;
}

static void start(struct race *race, size_t i)
{
    struct runner *runner = &race->runners[i];
    struct address address = race->masters.items[i];
    if (runner->curl == NULL) {
        runner->curl = curl_easy_init();
        runner->target = race->cli != NULL ? SERVICE_PATH : LEADER_PATH;
        CHECK(runner->curl != NULL);
        if (race->cli != NULL) {
            cli_curl_share_connections(runner->curl, race->cli);
            curl_easy_setopt(runner->curl, CURLOPT_TIMEOUT_MS, (long)SERVICE_ANSWER_MS);
        }
        error_set(&runner->trouble, CLI_ERROR_UNREACHABLE, "%s:%u: no answer in time", address.host,
                  address.port);
    }
    address.is_plain = runner->is_plain;
    cli_curl_set_url(runner->curl, &address, runner->target);
    curl_easy_setopt(runner->curl, CURLOPT_ERRORBUFFER, runner->text);
    curl_easy_setopt(runner->curl, CURLOPT_WRITEFUNCTION, take_body);
    curl_easy_setopt(runner->curl, CURLOPT_WRITEDATA, &runner->body);
    libcurl_abandon_lookups(runner->curl);
    buf_clear(&runner->body);
    runner->is_running = true;
    curl_multi_add_handle(race->multi, runner->curl);
}

static bool finish_master(struct race *race, size_t i, CURLcode code)
{
    struct runner *runner = &race->runners[i];
    const struct address *address = &race->masters.items[i];
    bool is_foreign = strcmp(runner->target, LEADER_PATH) != 0;
    int status = cli_curl_status(runner->curl);
    struct leader_view view = {0};
    char *location = NULL;
    curl_easy_getinfo(runner->curl, CURLINFO_REDIRECT_URL, &location);
    if (code == CURLE_SSL_CONNECT_ERROR && !runner->is_plain &&
        tls_client_settings()->support_downgrade) {
        runner->is_plain = true;
        return false;
    }
    if (code == CURLE_OK && !is_foreign && (status == 401 || status == 403 || status == 404)) {
        runner->target = FOREIGN_PATH;
        return false;
    }
    // The body may be too long for take_body. One that wants a login redirects the real request.
    if (is_foreign && (status == 200 || status == 401 || status == 403))
        return true;
    if (code == CURLE_OK && is_foreign && (status == 307 || status == 503))
        leader_view_from_redirect(address, location, &view);
    else if (code == CURLE_OK && status == 200)
        leader_view_parse(runner->body.data, runner->body.size, &view, NULL);
    runner->ended_at = (int64_t)uv_hrtime();
    runner->has_failed = view.self[0] == '\0';
    runner->has_answered = !runner->has_failed;
    if (code != CURLE_OK)
        cli_curl_error(code, runner->text, address, &runner->trouble);
    else
        error_set(&runner->trouble, CLI_ERROR_UNREACHABLE, "%s:%u %s", address->host, address->port,
                  status == 426            ? "speaks TLS only"
                  : runner->has_failed     ? "does not answer like a master"
                  : view.leader[0] == '\0' ? "knows no leader"
                                           : "names a leader that does not answer");
    for (size_t k = 0; k < view.masters.count; k++)
        master_list_add(&race->masters, &view.masters.items[k]);
    return !is_foreign && leader_view_leads(&view);
}

// Runs the requests for a moment. Returns the leader's index, or -1.
static int step(struct race *race)
{
    int left;
    for (size_t i = 0; i < race->masters.count; i++)
        if (!race->runners[i].is_running && (int64_t)uv_hrtime() >= race->runners[i].not_before &&
            (int64_t)uv_hrtime() - race->runners[i].ended_at >= AGAIN_NS)
            start(race, i);
    curl_multi_poll(race->multi, NULL, 0, (int)(AGAIN_NS / NS_PER_MS), NULL);
    curl_multi_perform(race->multi, &left);
    for (const CURLMsg *done; (done = curl_multi_info_read(race->multi, &left)) != NULL;) {
        size_t i = 0;
        while (race->runners[i].curl != done->easy_handle)
            i++;
        bool leads = race->finish(race, i, done->data.result);
        curl_multi_remove_handle(race->multi, race->runners[i].curl);
        race->runners[i].is_running = false;
        if (leads)
            return (int)i;
    }
    return -1;
}

static bool have_all_failed(const struct race *race)
{
    for (size_t i = 0; i < race->masters.count; i++)
        if (!race->runners[i].has_failed)
            return false;
    return true;
}

// Frees the requests. `leader` is an index, or -1.
static int end_race(struct race *race, int leader, struct address *ret_leader, struct error *err)
{
    AUTO_BUF struct buf why = BUF_INIT;
    cli_progress_end_request();
    *ret_leader = (struct address){0};
    for (size_t i = 0; i < race->masters.count; i++) {
        struct runner *runner = &race->runners[i];
        if (runner->curl == NULL)
            continue;
        buf_printf(&why, "%s%s", i > 0 ? "; " : "", runner->trouble.text);
        if (runner->has_answered && ret_leader->port == 0)
            *ret_leader = race->masters.items[i];
        curl_multi_remove_handle(race->multi, runner->curl);
        curl_easy_cleanup(runner->curl);
        buf_free(&runner->body);
    }
    curl_multi_cleanup(race->multi);
    if (leader < 0)
        return error_set(err, CLI_ERROR_UNREACHABLE, "%s", why.data);
    *ret_leader = race->masters.items[leader];
    return 0;
}

int cli_race(const struct master_list *masters, int64_t wait_ns, struct address *ret_leader,
             struct error *err)
{
    AUTO_FREE struct race *race = mem_zalloc(sizeof(*race));
    race->multi = curl_multi_init();
    race->masters = *masters;
    race->finish = finish_master;
    CHECK(race->multi != NULL);
    int64_t deadline = (int64_t)uv_hrtime() + wait_ns;
    int leader = -1;
    while (leader < 0 && !have_all_failed(race) && (int64_t)uv_hrtime() < deadline) {
        int64_t waited_ns = (int64_t)uv_hrtime() - (deadline - wait_ns);
        cli_progress_note_request((double)waited_ns / NS_PER_S, "Waiting for a leader");
        leader = step(race);
    }
    return end_race(race, leader, ret_leader, err);
}

// ---- services ----

static bool read_leader(const struct buf *body, struct address *ret_leader)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    return body->size > 0 && json_tree_read(arena, body->data, body->size, &json, NULL) == 0 &&
           address_parse(json_tree_text(json, "leader"), 0, ret_leader, NULL) == 0;
}

// A standby names a dead leader until the election, so only a service's own word counts.
static bool finish_service(struct race *race, size_t i, CURLcode code)
{
    struct runner *runner = &race->runners[i];
    int status = cli_curl_status(runner->curl);
    struct address leader;
    runner->ended_at = (int64_t)uv_hrtime();
    runner->has_answered = code == CURLE_OK;
    runner->has_failed = code != CURLE_OK || (status != 200 && status != 404);
    if (code != CURLE_OK)
        cli_curl_error(code, runner->text, &race->masters.items[i], &runner->trouble);
    bool is_named = !runner->has_failed && read_leader(&runner->body, &leader);
    if (is_named)
        master_list_add(&race->masters, &leader);
    race->has_named_leader |= is_named;
    for (size_t k = 0; k < race->masters.count; k++)
        if (!is_named || address_is_equal(&race->masters.items[k], &leader))
            race->runners[k].not_before = 0;
    if (runner->has_answered && runner->has_failed)
        runner->not_before = INT64_MAX; // It would refuse again.
    return is_named && address_is_equal(&race->masters.items[i], &leader);
}

static int64_t find_patience(const struct race *race)
{
    for (size_t i = 0; i < race->masters.count && !race->has_named_leader; i++)
        if (race->runners[i].has_answered)
            return LEADERLESS_NS;
    return SERVICE_ELECTION_NS;
}

int cli_race_services(struct cli *cli, const struct master_list *services,
                      struct address *ret_service, struct error *err)
{
    AUTO_FREE struct race *race = mem_zalloc(sizeof(*race));
    int64_t began = (int64_t)uv_hrtime(), waited_ns = 0;
    int leader = -1;
    race->multi = curl_multi_init();
    race->masters = *services;
    race->cli = cli;
    race->finish = finish_service;
    CHECK(race->multi != NULL);
    for (size_t i = 1; i < services->count; i++)
        race->runners[i].not_before = began + HEAD_START_NS;
    while (leader < 0 && !have_all_failed(race) && waited_ns < find_patience(race)) {
        cli_progress_note_request((double)waited_ns / NS_PER_S, "Waiting for a leading service");
        leader = step(race);
        waited_ns = (int64_t)uv_hrtime() - began;
    }
    int r = end_race(race, leader, ret_service, err);
    return ret_service->port != 0 ? 0 : r;
}
