// SPDX-License-Identifier: Apache-2.0

#pragma once

#include "cli/frame/cli_commands.h"

int cli_cluster_init(struct cli *cli, struct error *err);
int cli_cluster_join(struct cli *cli, struct error *err);
int cli_cluster_start(struct cli *cli, struct error *err);
int cli_cluster_lock(struct cli *cli, struct error *err);
int cli_cluster_adopt_defaults(struct cli *cli, struct error *err);
int cli_cluster_readdress(struct cli *cli, struct error *err);
int cli_cluster_leave(struct cli *cli, struct error *err);

// clang-format off
#define CLI_MACHINE_FLAGS \
    {0, "name", "NAME", "This machine's name in the cluster. Default: its host name.", NULL, 0}, \
    {0, "address", "HOST", "The IP address or name by which the other machines reach this one. Default: its IP address, and mesos-door follows a change of it.", NULL, 0}, \
    {0, "port", "PORT", "The port of this machine's master. Default: 5050.", NULL, 0}, \
    {0, "service-port", "PORT", "The port of this machine's mesos-marathon. Default: 8080.", NULL, 0}, \
    {0, "membership", "DIR", "With --no-start: the directory for this machine's keys. Default: MESOS_MEMBERSHIP, or /var/lib/mesos-member.", NULL, CLI_FILE}

#define CLI_MEMBER_FLAGS \
    CLI_MACHINE_FLAGS, \
    {0, "in-place", NULL, "This machine is in a running cluster, which is to be locked with its " \
                          "tasks. See `mesos help cluster lock`.", NULL, 0}, \
    {0, "no-start", NULL, "Only make the directory, and start no daemon.", NULL, 0}, \
    {'y', "yes", NULL, "Take an --address that this machine does not have, without asking.", NULL, 0}

#define CLI_CLUSTER_INIT \
    {.name = "cluster init", \
     .summary = "Create a secure cluster, with this node as its first master.", \
     .help = "It makes the cluster's CA and this machine's keys, starts the daemons under systemd, and prints the tokens for further machines. Each node runs images, GPU jobs, bridge networks and DNS names if it can, and says what it lacks. On a machine that is in a cluster, it refuses and changes nothing. For an open one, give --in-place.", \
     .flags = {CLI_MEMBER_FLAGS, \
               {0, "with-defaults", NULL, "With --no-start, which switches on only images and the bridge: " \
                                          "also volumes, GPUs, DNS names and the other defaults.", NULL, 0}, \
               {0, "no-defaults", NULL, "Store no settings, so that the daemons have only their own flags.", NULL, 0}, \
               {0, "locksmith-port", "PORT", "With --in-place: where the other machines join, until " \
                                             "the lock. Default: 5052.", NULL, 0}, \
               {0, "certificate-life", "DURATION", "How long the certificates of machines last. " \
                                                   "Default: 30days; at least 1mins.", NULL, 0}, \
               {0, "authority-cert", "FILE", "The certificate of your site's own CA, as PEM.", \
                NULL, CLI_FILE}, \
               {0, "authority-key", "FILE", "The key of that CA, as PEM.", NULL, CLI_FILE}}, \
     .examples = {{"cluster init", "begin a cluster"}, \
                  {"cluster init --address=10.0.0.1", "on a machine with several networks"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "founded", \
     .run = cli_cluster_init}

#define CLI_CLUSTER_JOIN \
    {.name = "cluster join", \
     .summary = "Add this node to a secure cluster.", \
     .help = "The token says where the masters are, and whether this machine becomes a master or " \
             "an agent. The command asks for it, so that other users cannot see it in `ps`. A " \
             "refusal changes nothing. The command ends when the machine's daemons take part.", \
     .words = {OPTIONAL("TOKEN", CLI_TEXT)}, \
     .flags = {{0, "token-file", "FILE", "Read the token from this file.", NULL, CLI_FILE}, \
               {0, "again", NULL, "A restore has forgotten or missed this agent machine: join with its keys, " \
                                  "and keep its tasks.", NULL, 0}, \
               {0, "ignore-settings", NULL, "Join as a master without a check that this machine has " \
                                            "the cluster's ACLs, logins and like settings.", NULL, 0}, \
               CLI_MEMBER_FLAGS}, \
     .examples = {{"cluster join --token-file=token", "join with the token in that file"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "joined", \
     .run = cli_cluster_join}

#define CLI_CLUSTER_START \
    {.name = "cluster start", \
     .summary = "Set up and start the daemons of a member machine.", \
     .help = "It is the second half of `init` and `join`. Use it if that half has failed, or after " \
             "the package was purged and installed again. Without --alone, it restarts no daemon " \
             "that runs. Those that you have switched off stay so.", \
     .flags = {{0, "alone", NULL, "All masters were lost: begin with this one and its restored " \
                                  "backup, and remove the others.", NULL, 0}, \
               YES}, \
     .examples = {{"cluster start", "start what does not run, and wait until it takes part"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "started", \
     .run = cli_cluster_start}

#define CLI_CLUSTER_READDRESS \
    {.name = "cluster readdress", \
     .summary = "Tell this machine the masters' new addresses, or its own.", \
     .help = "Agents, a minority of the masters and a one-machine cluster follow a new address by " \
             "themselves. If most masters have moved, run this on each machine, with the masters' " \
             "new addresses. Their daemons must run: the command recognizes each master by its " \
             "key. Tasks and volumes stay. A refusal changes nothing.", \
     .words = {MANY("MASTER", CLI_TEXT, true)}, \
     .flags = {{0, "address", "HOST", "This machine's new IP address or name. It then no longer " \
                                      "moves by itself.", NULL, 0}, \
               {0, "membership", "DIR", "The directory made with --no-start. Stop mesos-door "     \
                                        "first.", NULL, CLI_FILE}, \
               {'y', "yes", NULL, "Take an --address that this machine does not have, without asking.", NULL, 0}}, \
     .examples = {{"cluster readdress 10.1.0.1 10.1.0.2 10.1.0.3", "after a move to a new subnet"}, \
                  {"cluster readdress --address=10.1.0.7", "move this machine to another network"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "readdressed", \
     .run = cli_cluster_readdress}

#define CLI_CLUSTER_LOCK \
    {.name = "cluster lock", \
     .summary = "Lock a running cluster, whose machines have joined in place.", \
     .help = "First run `init --in-place` on one master, and `join --in-place` on all other machines. " \
             "Then run this on the first. It refuses while a daemon would stay open, or a task would " \
             "be lost. Otherwise all daemons restart as a secure cluster. It fails, and names them, " \
             "if any is not locked afterwards. You can type it again at any time.", \
     .flags = {YES, \
               {0, "check", NULL, "Only say what is in the way, or what is still open.", NULL, 0}, \
               {0, "wait", "DURATION", "How long to wait for the daemons. Default: 90secs.", NULL, 0}, \
               {0, "undo", NULL, "Before the lock: take this machine's `--in-place` back.", NULL, 0}, \
               {0, "membership", "DIR", "The directory that was made with --no-start.", NULL, CLI_FILE}}, \
     .examples = {{"cluster lock --check", "see which machines have yet to join"}, \
                  {"cluster lock", "lock the cluster"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "locked", \
     .run = cli_cluster_lock}

#define CLI_CLUSTER_LEAVE \
    {.name = "cluster leave", \
     .summary = "Take this machine out of its cluster.", \
     .help = "It ends the machine's tasks, and switches its daemons off. It moves their state, the " \
             "volumes and the keys aside, and deletes none of them. A master also removes itself " \
             "from a secure cluster. After --no-start, it moves only the keys.", \
     .flags = {YES, \
               {0, "force", NULL, "Leave even if the cluster cannot remove this master now.", NULL, 0}, \
               {0, "membership", "DIR", "The directory that was made with --no-start.", NULL, CLI_FILE}}, \
     .examples = {{"cluster leave", "leave, and be free for `init` or `join`"}}, \
     .needs_no_master = true, \
     .has_output = true, \
     .done = "left", \
     .run = cli_cluster_leave}

#define CLI_CLUSTER_ADOPT_DEFAULTS \
    {.name = "cluster adopt-defaults", \
     .summary = "Switch on what a new cluster has: images, volumes, GPUs, DNS.", \
     .help = "It shows each setting with its cost, and asks. It leaves out what you have set, and " \
             "what would lift a rule of yours. The daemons restart one after another, and tasks " \
             "keep running.", \
     .flags = {YES, \
               AT_SERVICE, \
               {0, "dry-run", NULL, "Only show what would change.", NULL, 0}, \
               {0, "no-wait", NULL, "Return once the settings are stored.", NULL, 0}}, \
     .examples = {{"cluster adopt-defaults --dry-run", "see what would change"}, \
                  {"cluster adopt-defaults", "after an upgrade, or a lock in place"}}, \
     .has_output = true, \
     .done = "adopted", \
     .run = cli_cluster_adopt_defaults}
// clang-format on
