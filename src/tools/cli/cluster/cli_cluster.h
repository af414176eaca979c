// SPDX-License-Identifier: Apache-2.0
//
// Rows of `mesos cluster`. Its table is in cli_authority.c.

#pragma once

#include "cli/frame/shared/cli_admin.h"

int cli_cluster_token(struct cli *cli, struct error *err);
int cli_cluster_authority(struct cli *cli, struct error *err);
int cli_cluster_test_alert(struct cli *cli, struct error *err);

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

#define CLI_CLUSTER_TEST_ALERT                                                                     \
    {.name = "cluster test-alert",                                                                 \
     .summary = "Send a test message to the cluster's alert program or webhook.",                  \
     .help = "The leading master sends it as it sends an alert. The command fails unless the "     \
             "message is delivered.",                                                              \
     .examples = {{"cluster test-alert", "after `mesos cluster set alert=URL`"}},                  \
     .has_output = true,                                                                           \
     .run = cli_cluster_test_alert}
