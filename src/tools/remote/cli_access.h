// SPDX-License-Identifier: Apache-2.0
//
// The admin's commands of a secure cluster, and what they share.

#pragma once

#include "cli/frame/cli.h"
#include "wire/json_tree.h"

// ---- cli_access.c ----

// Asks a route below /meseta. `body` may be NULL.
int cli_access_ask(struct cli *cli, const char *method, const char *target,
                   const ProtobufCMessage *body, struct json_tree **ret_json, struct error *err);
// The same for a request with any body.
int cli_access_send(struct cli *cli, struct cli_request *request, struct json_tree **ret_json,
                    struct error *err);
// Appends "?KEY=VALUE", or "&KEY=VALUE".
const char *cli_access_query(struct cli *cli, const char *target, const char *key,
                             const char *value);
// With -o json or -q, prints the list or each item's `id_key`, and returns true.
bool cli_access_put_plainly(struct cli *cli, const struct json_tree *list, const char *id_key);
const char *cli_access_time(struct cli *cli, const struct json_tree *json, const char *key);
// How a line for `sudo` must name this program: by its path, unless a package has installed it.
const char *cli_access_name_program(struct cli *cli);
// Reads a flag such as --ttl, if it is given.
int cli_access_read_seconds(struct cli *cli, const char *flag, protobuf_c_boolean *ret_is_given,
                            int64_t *ret_seconds, struct error *err);

// ---- cli_spread.c ----

// After a change of the roster, waits some seconds until the masters and services know it. Warns of
// each that does not.
void cli_access_await_roster(struct cli *cli);
// After a master's removal: warns if the services that are left have no quorum.
void cli_access_warn_of_services(struct cli *cli);

// ---- cli_machines.c ----

// The masters' machines, as /meseta/machines lists them. Everybody may know these.
const struct json_tree *cli_machines_of_roster(struct arena *arena);
// Returns the address of the machine with that name, or NULL. Only admins learn those of agents.
const char *cli_machine_host(struct cli *cli, const char *name);
// Removes a machine without a question, and says what has come of it.
int cli_machine_remove(struct cli *cli, const char *name, struct error *err);
// The same for a master that the registry does not list. It is silent if the key was revoked
// before.
int cli_machine_remove_by_key(struct cli *cli, const char *name, const char *key,
                              struct error *err);

// ---- commands whose rows are elsewhere ----

int cli_whoami(struct cli *cli, struct error *err);
int cli_cluster_token(struct cli *cli, struct error *err);
int cli_cluster_authority(struct cli *cli, struct error *err);
int cli_user_token(struct cli *cli, struct error *err);

#define TOKEN_TTL {0, "ttl", "DURATION", "Let the token last this long. Default: 24hrs.", NULL, 0}

#define CLI_CLUSTER_TOKEN                                                                          \
    {.name = "cluster token",                                                                      \
     .summary = "Create, list or revoke join tokens.",                                             \
     .help = "A token admits machines of one KIND until it expires, and is shown only once. "      \
             "Whoever has a master's token can take the cluster over.",                            \
     .words = {{"KIND", CLI_CHOICE, true, false, "master agent"}},                                 \
     .flags = {TOKEN_TTL,                                                                          \
               {0, "uses", "NUMBER", "Admit at most this many machines.", NULL, 0},                \
               {0, "vouch", NULL, "Make the new agents login nodes.", NULL, 0},                    \
               {0, "list", NULL, "List the tokens, also those of laptops.", NULL, 0},              \
               {0, "withdraw", "ID", "End this token.", NULL, 0}},                                 \
     .examples = {{"cluster token agent", "for any number of agents, for a day"},                  \
                  {"cluster token master --uses=1 --ttl=1hrs", "for one more master"},             \
                  {"cluster token --list", "show their ids and states"}},                          \
     .has_output = true,                                                                           \
     .has_ids = true,                                                                              \
     .run = cli_cluster_token}

#define CLI_CLUSTER_AUTHORITY                                                                      \
    {.name = "cluster authority",                                                                  \
     .summary = "Show or rotate the cluster's certificate authority (CA).",                        \
     .help = "A new CA signs at once, and earlier tokens end. The old one stays trusted until "    \
             "the machines have renewed. Tasks keep running.",                                     \
     .words = {{"ACTION", CLI_CHOICE, true, false, "show replace"}},                               \
     .flags = {{0, "now", NULL, "With replace: trust no earlier CA from now on.", NULL, 0},        \
               {0, "certificate", "FILE", "With replace: the site's own CA.", NULL, CLI_FILE},     \
               {0, "key", "FILE", "Its key, without a passphrase.", NULL, CLI_FILE},               \
               {0, "own", NULL, "With replace: go from a site's CA to the cluster's own.", NULL,   \
                0},                                                                                \
               {0, "lifetime", "DURATION",                                                         \
                "Let machines' certificates last this long from now on.", NULL, 0}},               \
     .examples = {{"cluster authority", "show the trusted ones"},                                  \
                  {"cluster authority replace", "make a new one"},                                 \
                  {"cluster authority replace --now", "after its key has leaked"}},                \
     .has_output = true,                                                                           \
     .run = cli_cluster_authority}
