// SPDX-License-Identifier: Apache-2.0
//
// The rows of `mesos cluster init` and `join`, for the table of their group.

#pragma once

#include "cli/cli_commands.h"

int cli_cluster_init(struct cli *cli, struct error *err);
int cli_cluster_join(struct cli *cli, struct error *err);

// clang-format off
#define CLI_MEMBER_FLAGS \
    {0, "name", "NAME", "This machine's name in the cluster. Default: its host name.", NULL, 0}, \
    {0, "address", "HOST", "The IP address or name by which the other machines reach this one. " \
                           "Default: its IP address, and the door follows a change of it.", NULL, 0}, \
    {0, "port", "PORT", "The port of this machine's master. Default: 5050.", NULL, 0}, \
    {0, "service-port", "PORT", "The port of this machine's mesos-marathon. Default: 8080.", NULL, 0}, \
    {0, "membership", "DIR", "The folder for this machine's keys. Default: MESOS_MEMBERSHIP, or " \
                             "/var/lib/mesos-member.", NULL, CLI_FILE}, \
    {0, "no-start", NULL, "Only make the folder, and start no daemon.", NULL, 0}

#define CLI_CLUSTER_INIT \
    {.name = "cluster init", \
     .summary = "Make this machine the first master of a secure cluster.", \
     .help = "It makes the cluster's authority, and this machine's keys and certificates. On a " \
             "member of a cluster it refuses, and changes nothing.", \
     .flags = {CLI_MEMBER_FLAGS, \
               {0, "certificate-life", "DURATION", "How long the certificates of machines last. " \
                                                   "Default: 30days; at least 1mins.", NULL, 0}, \
               {0, "authority-cert", "FILE", "The certificate of your site's own authority, as PEM.", \
                NULL, CLI_FILE}, \
               {0, "authority-key", "FILE", "The key of that authority, as PEM.", NULL, CLI_FILE}}, \
     .examples = {{"cluster init --no-start", "make the folder of the first master"}, \
                  {"cluster init --no-start --address=10.0.0.1", "on a machine with several networks"}}, \
     .needs_no_master = true, \
     .run = cli_cluster_init}

#define CLI_CLUSTER_JOIN \
    {.name = "cluster join", \
     .summary = "Make this machine a member of a secure cluster.", \
     .help = "The token says where the masters are, and whether this machine becomes a master or " \
             "an agent. '-' reads it from standard input, where other users cannot see it. A " \
             "refusal changes nothing. If the command is interrupted, type it again.", \
     .words = {OPTIONAL("TOKEN", CLI_TEXT)}, \
     .flags = {{0, "token-file", "FILE", "Read the token from this file.", NULL, CLI_FILE}, \
               CLI_MEMBER_FLAGS}, \
     .examples = {{"cluster join --no-start --token-file=token", "make this machine's folder"}}, \
     .needs_no_master = true, \
     .run = cli_cluster_join}
// clang-format on
