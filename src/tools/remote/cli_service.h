// SPDX-License-Identifier: Apache-2.0
//
// Requests to mesos-marathon.

#pragma once

#include "remote/remote.h"

// ---- cli_service.c ----

int cli_app_service(struct cli *cli, const struct address **ret_service, struct error *err);
// HOST[:PORT], perhaps after http:// or https://.
int cli_app_parse_service(const char *text, struct address *ret_service, struct error *err);
#define CLI_SERVICE_VARIABLE "MARATHON_HTTP_CREDENTIALS"
// Returns whether NAME=VALUE is the service's password, and the cluster is a secure one. A job does
// not inherit it then, since its machine's door speaks for its user.
bool cli_app_withholds(struct cli *cli, const char *pair);
void cli_app_log_in(struct cli *cli, struct cli_request *request); // sets its principal and secret
// Sends one request to mesos-marathon. `ret_json` may be NULL. An error carries the service's text;
// 404 becomes CLI_ERROR_NOT_FOUND.
int cli_app_ask(struct cli *cli, const char *method, const char *target, const char *body,
                struct json_tree **ret_json, struct error *err);
// Joins "/v2/apps", "shop/web" and "?force=true" to "/v2/apps/shop/web?force=true".
const char *cli_app_path(struct cli *cli, const char *root, const char *id, const char *rest);
bool cli_app_has_feature(const struct json_tree *info, const char *name); // by /v2/info

// ---- refusals and warnings (cli_refusal.c) ----

// The service names a mistake by its path, and these find its line, or return 0.
struct cli_file {
    bool is_yaml;
    unsigned (*find_line)(const char *path);
    unsigned (*find_field)(const char *id, const char *path); // in that app; `id` may be NULL
};
// Turns the `details` of a refusal into "; line 4, /cpus: must be ...".
void cli_app_put_details(const struct cli *cli, const struct json_tree *details, bool was_sent,
                         struct buf *out);
// Prints a warning of the service. An unknown field of the file gets its line. A text is printed
// only once.
void cli_app_print_warning(struct cli *cli, const char *text);
// Prints the warnings in an answer of the service, to standard error.
void cli_app_warn(struct cli *cli, const struct json_tree *answer);

// ---- what several commands look up (cli_lookup.c) ----

int cli_pod_list(struct cli *cli, struct json_tree **ret_pods, struct error *err);
int cli_pod_find(struct cli *cli, const char *id, struct json_tree **ret_pod,
                 struct error *err); // NULL if there is no such pod
int cli_run_get(struct cli *cli, const char *id, const char *query, struct json_tree **ret_run,
                struct error *err);
int cli_volume_read_rows(struct cli *cli, const struct json_tree **ret_rows, struct error *err);

enum { CLI_INGRESS_PATIENCE_S = 200, CLI_INGRESS_PAUSE_US = 500000 }; // lego gets 180 seconds
#define CLI_INGRESS_PATH "/v2/ingress"
#define CLI_DASHBOARD_OWNER "(dashboard)"
int cli_ingress_read_hosts(struct cli *cli, const struct json_tree **ret_hosts, struct error *err);
// Finds a host name in use whose member `key` has that value. `*ret_host` is NULL if none has.
int cli_ingress_find_host(struct cli *cli, const char *key, const char *value,
                          const struct json_tree **ret_host, struct error *err);
