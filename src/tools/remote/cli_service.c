// SPDX-License-Identifier: Apache-2.0
//
// Finds mesos-marathon (or Marathon), logs in there, and sends it requests, also across a change of
// its leader.

#include "remote/cli_service.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/codes.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "membership/membership_client.h"
#include "net/protocol.h"
#include "net/tls.h"
#include "remote/cli_login_token.h"
#include "remote/cli_membership.h"
#include "remote/cli_warning_codes.h"

enum { PORT_DEFAULT = 8080, PORT_HTTPS = 8443 };

// ---- the service ----

static struct address service; // cached until a request to it fails
static bool was_found;

static int parse_service(const char *text, struct address *ret_service, struct error *err)
{
    bool is_tls = text_starts_with(text, "https://");
    if (!is_tls && !text_starts_with(text, "http://"))
        return address_parse(text, PORT_DEFAULT, ret_service, err);
    const char *host = strstr(text, "//") + 2;
    AUTO_FREE char *rest = mem_strndup(host, strlen(host) - text_ends_with(host, "/"));
    int r = address_parse(rest, is_tls ? PORT_HTTPS : PORT_DEFAULT, ret_service, err);
    if (r < 0)
        return r;
    ret_service->is_tls = is_tls;
    ret_service->is_plain = !is_tls;
    return 0;
}

int cli_app_parse_service(const char *text, struct address *ret_service, struct error *err)
{
    int r = parse_service(text, ret_service, err);
    if (r == 0)
        r = cli_membership_start(ret_service, 1, err);
    if (r > 0)
        ret_service->is_tls = ret_service->is_plain = false; // the membership decides
    if (r != 0)
        return r < 0 ? r : 0;
    return ret_service->is_tls ? cli_http_allow_https(err) : 0;
}

// Uses --service, or else the roster's, or else the web URL of the newest active framework called
// "marathon".
static int find_service(struct cli *cli, struct address *ret_service, struct error *err)
{
    if (cli->service != NULL)
        return cli_app_parse_service(cli->service, ret_service, err) < 0
                   ? cli_wrap(err, CLI_ERROR_USAGE, "--service")
                   : 0;
    Mesos__V1__Master__Response__GetFrameworks *frameworks;
    int r = cli_membership_find_service(cli, ret_service, err);
    if (r != 0)
        return r < 0 ? r : 0;
    r = cli_master_frameworks(cli, &frameworks, err);
    if (r != 0)
        return r;
    for (size_t i = frameworks->n_frameworks; i > 0; i--) {
        const Mesos__V1__Master__Response__GetFrameworks__Framework *one =
            frameworks->frameworks[i - 1];
        const Mesos__V1__FrameworkInfo *info = one->framework_info;
        if (strcmp(info->name, "marathon") == 0 && info->webui_url != NULL && one->active &&
            address_parse_location(info->webui_url, ret_service, NULL) == 0)
            return 0;
    }
    return error_tag(
        err, CODE_NO_SUCH_FRAMEWORK,
        error_set(err, CLI_ERROR_NOT_FOUND,
                  "No framework called 'marathon' is active: start mesos-marathon, or say where "
                  "it is by --service. If it runs, its log says why it has not subscribed"));
}

// Turns an error response, {"message", "details": [{"path", "errors"}]}, into a sentence.
static void put_trouble(struct cli *cli, const struct cli_answer *answer, bool has_body,
                        struct buf *out)
{
    struct json_tree *json;
    if (json_tree_read(cli->arena, answer->body, answer->size, &json, NULL) < 0 ||
        json_tree_text(json, "message")[0] == '\0') {
        if ((answer->status == 401 && membership_is_used()) || address_is_socket(&service))
            buf_printf(out, "%.600s", answer->body); // the gate's sentence, or the door's
        else
            buf_printf(out, "it answers with status %d", answer->status);
        return;
    }
    if (answer->status == 409 && json_tree_get(json, "deployments")->count > 0) {
        buf_puts(out, "another change is under way; `mesos app list` shows where");
        if (cli->takes_force)
            buf_puts(out, ", and --force makes this one anyway");
        return;
    }
    const struct json_tree *details = json_tree_get(json, "details");
    bool is_of_file = has_body && cli->file != NULL && details->count > 0;
    // "Invalid JSON" stands for a wrong type, also in a YAML file.
    buf_puts(out, is_of_file ? "the definition is not valid" : json_tree_text(json, "message"));
    if (details->type == JSON_TREE_TEXT)
        buf_printf(out, ": %s", details->text);
    cli_app_put_details(cli, details, is_of_file, out);
}

int cli_app_service(struct cli *cli, const struct address **ret_service, struct error *err)
{
    *ret_service = &service;
    int r = service.host[0] == '\0' ? find_service(cli, &service, err) : 0;
    // Callers would mistake "not found" for a 404 from the service.
    if (r == CLI_ERROR_NOT_FOUND && was_found)
        r = cli_wrap(err, CLI_ERROR_UNREACHABLE, "mesos-marathon does not answer");
    was_found = was_found || r == 0;
    return r;
}

// The same variable configures the service's login. With file://PATH, a job inherits only the path.
static const char *find_login(struct cli *cli)
{
    enum { FILE_SIZE_MAX = 4096 };
    const char *value = getenv(CLI_SERVICE_VARIABLE);
    AUTO_FREE char *text = NULL;
    struct error err;
    if (value == NULL || !text_starts_with(value, "file://"))
        return value;
    if (text_file_read(value + strlen("file://"), FILE_SIZE_MAX, &text, &err) < 0)
        fprintf(stderr, "Warning: " CLI_SERVICE_VARIABLE ": %s\n", err.text);
    return arena_strdup(cli->arena, text);
}

void cli_app_log_in(struct cli *cli, struct cli_request *request)
{
    const char *login = find_login(cli);
    const char *colon = login != NULL ? strchr(login, ':') : NULL;
    request->principal = colon != NULL ? arena_strndup(cli->arena, login, (size_t)(colon - login))
                                       : cli->config.service_principal;
    request->secret = colon != NULL ? colon + 1 : cli->config.service_secret;
}

bool cli_app_has_feature(const struct json_tree *info, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(info, "marathon_config"), "features"), feature)
        if (feature->type == JSON_TREE_TEXT && strcmp(feature->text, name) == 0)
            return true;
    return false;
}

bool cli_app_withholds(struct cli *cli, const char *pair)
{
    const struct address *address;
    struct error ignored; // the submission reports it
    if (!text_starts_with(pair, CLI_SERVICE_VARIABLE "="))
        return false;
    if (text_starts_with(pair, CLI_SERVICE_VARIABLE "=file://"))
        return false;
    int r = cli_app_service(cli, &address, &ignored); // which finds the membership
    if (membership_is_used())
        return true;
    const struct tls_settings *tls = tls_client_settings();
    if (!address->is_tls && (tls == NULL || !tls->enabled))
        return false; // a secure service takes only TLS
    struct json_tree *info;
    if (r == 0 && cli_app_ask(cli, "GET", "/v2/info", NULL, &info, &ignored) == 0)
        return cli_app_has_feature(info, "secure_cluster");
    fputs("Warning: The job does not get " CLI_SERVICE_VARIABLE
          ", since mesos-marathon has not said whether the cluster is a secure one\n",
          stderr);
    return true;
}

// ---- a change of the leader ----

enum {
    FIRST_SILENCE_S = 7, // the service answers within five seconds, even if it cannot store
    ELECTION_WAIT_S = 30,
    PROBE_MS = 2000,
    PROBE_PAUSE_US = 500000,
};

// Whether the service names a leader. A standby names the lost leader, and then none for a moment.
static bool knows_leader(struct cli *cli, const struct address *address)
{
    struct cli_request request = {
        .method = "GET", .address = address, .target = "/v2/leader", .timeout_ms = PROBE_MS};
    struct cli_answer answer;
    struct error ignored;
    cli_app_log_in(cli, &request);
    return cli_http_ask(cli, &request, &answer, &ignored) == 0 && answer.status == 200;
}

// Replaces `service`, which has not answered. Returns false, and keeps it, if no other is found.
static bool find_successor(struct cli *cli)
{
    double deadline = cli_now() + ELECTION_WAIT_S;
    struct address found;
    struct error ignored;
    for (;; usleep(PROBE_PAUSE_US)) {
        cli->has_leader = false; // the master may have been on the same machine
        if (find_service(cli, &found, &ignored) != 0)
            return false;
        bool is_other = found.port != service.port || strcmp(found.host, service.host) != 0;
        if (membership_is_used() ? knows_leader(cli, &found) : is_other)
            break;
        if (!membership_is_used() || cli_now() >= deadline)
            return false;
    }
    service = found;
    return true;
}

// Sends the request to `service`, and perhaps once more to its successor. A change is repeated only
// if nothing of it was sent.
static int ask_leader(struct cli *cli, struct cli_request *request, struct cli_answer *ret_answer,
                      struct error *err)
{
    if (cli->service != NULL || address_is_socket(&service))
        return cli_http_ask(cli, request, ret_answer, err);
    bool is_question = text_is_equal(request->method, "GET");
    request->silence_s = is_question ? FIRST_SILENCE_S : 0;
    int r = cli_http_ask(cli, request, ret_answer, err);
    if (r != CLI_ERROR_UNREACHABLE)
        return r;
    if (!is_question && !ret_answer->is_unsent)
        return r;
    bool may_be_busy = ret_answer->has_timed_out && !ret_answer->is_unsent;
    if (!find_successor(cli) && !may_be_busy) {
        cli->status = ret_answer->status;
        return r;
    }
    request->silence_s = 0;
    return cli_http_ask(cli, request, ret_answer, err);
}

// ---- requests ----

// Whether Marathon or Metronome has routes below the target's first two parts.
static bool is_known_to_marathon(const char *target)
{
    static const char *const roots[] = {
        "/v2/apps", "/v2/deployments", "/v2/groups", "/v2/info", "/v2/leader",
        "/v2/pods", "/v2/queue",       "/v2/tasks",  "/v1/jobs", "/v1/scheduled-jobs"};
    for (size_t i = 0; i < ARRAY_COUNT(roots); i++)
        if (text_starts_with(target, roots[i]))
            return true;
    return false;
}

int cli_app_ask(struct cli *cli, const char *method, const char *target, const char *body,
                struct json_tree **ret_json, struct error *err)
{
    const struct address *address;
    struct cli_answer answer;
    int r = cli_app_service(cli, &address, err);
    if (r != 0)
        return r;
    struct cli_request request = {
        .method = method,
        .address = address,
        .target = target,
        .content_type = "application/json",
        .accept = "application/json",
        .body = body,
        .body_size = body != NULL ? strlen(body) : 0,
    };
    cli_app_log_in(cli, &request);
    r = ask_leader(cli, &request, &answer, err);
    if (r == -EPROTONOSUPPORT)
        return r;
    if (r < 0) {
        service = (struct address){0}; // it may have moved to another machine
        bool is_preview =
            strstr(target, "plan=true") != NULL || strstr(target, "dryRun=true") != NULL;
        bool is_change = !text_is_equal(method, "GET") && !is_preview;
        if (r == CLI_ERROR_UNREACHABLE && is_change && !answer.is_unsent)
            return cli_wrap(
                err, r, "Cannot reach mesos-marathon, and it is not known whether this was done");
        return cli_wrap(err, r, "Cannot reach mesos-marathon");
    }
    // A refusal has its warnings only in the header, as `299 - "text"`. So may a job.
    const char *quote = answer.warning != NULL ? strchr(answer.warning, '"') : NULL;
    if (quote != NULL && (answer.status >= 300 || text_starts_with(target, "/v1/")))
        cli_app_print_warning(cli, arena_strndup(cli->arena, quote + 1, strcspn(quote + 1, "\"")));
    bool is_marathon = answer.protocol == PROTOCOL_NONE && !address_is_socket(address);
    if (answer.status == 404 && is_marathon && !is_known_to_marathon(target))
        return error_set(
            err, CLI_ERROR_NOT_FOUND,
            "The service at %s:%u has no %.*s. This command needs Meseta's mesos-marathon",
            address->host, address->port, (int)strcspn(target, "?"), target);
    if (answer.status >= 300) {
        AUTO_BUF struct buf text = BUF_INIT;
        put_trouble(cli, &answer, body != NULL, &text);
        bool has_token = text_is_equal(cli->master_source, "$" CLI_TOKEN_VARIABLE);
        if (answer.status == 401 && has_token)
            return error_set(err, CLI_ERROR_DENIED,
                             "mesos-marathon refuses $" CLI_TOKEN_VARIABLE
                             ": its service account '%s' was removed, or has a new token. Ask an "
                             "admin for the current token",
                             request.principal);
        if (answer.status == 401 && request.principal != NULL)
            buf_printf(&text, ". It does not take the login of '%s'", request.principal);
        if (answer.status == 401 && request.principal != NULL && membership_is_used())
            buf_puts(&text, ". To use your certificate, unset marathon.principal with `mesos "
                            "config`, and " CLI_SERVICE_VARIABLE);
        if (answer.status == 401 && !membership_is_used())
            buf_puts(&text, ". To log in, " CLI_SERVICE_LOGIN);
        r = error_set(err,
                      answer.status == 404                           ? CLI_ERROR_NOT_FOUND
                      : answer.status == 401 || answer.status == 403 ? CLI_ERROR_DENIED
                                                                     : CLI_ERROR_FAILED,
                      "mesos-marathon refuses: %s", cli_clean(cli->arena, text.data));
        return error_tag(err, answer.code, r);
    }
    if (ret_json != NULL && json_tree_read(cli->arena, answer.body, answer.size, ret_json, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "mesos-marathon's answer cannot be read");
    if (ret_json != NULL)
        cli_warning_codes_note_body(*ret_json);
    return 0;
}

const char *cli_app_path(struct cli *cli, const char *root, const char *id, const char *rest)
{
    AUTO_BUF struct buf path = BUF_INIT;
    buf_puts(&path, root);
    for (const char *at = id; *at != '\0';) {
        size_t size = strcspn(at, "/");
        AUTO_FREE char *part = mem_strndup(at, size);
        if (size > 0) {
            buf_putc(&path, '/');
            text_percent_encode(&path, part);
        }
        at += size + (at[size] == '/');
    }
    buf_puts(&path, rest);
    return arena_strdup(cli->arena, path.data);
}
