// SPDX-License-Identifier: Apache-2.0

#include "cli/frame/cli_commands.h"
#include "cli/node/cli_drain.h"
#include "cli/node/cli_node.h"

const struct cli_command cli_node_commands[] = {
    {.name = "node list",
     .summary = "List the nodes, with their state, use and labels.",
     .help =
         "The list also has the nodes that are unreachable or down for maintenance. In a secure "
         "cluster, admins see nodes that run no agent, too.",
     .flags = {{0, "gpus", NULL, "List each NVIDIA GPU, with its use, model and health.", NULL, 0},
               {0, "releases", NULL, "Also ask each node's agent for its release.", NULL, 0}},
     .examples = {{"node list", "all nodes"},
                  {"node list -q", "only their names"},
                  {"node list -o json", "for a script"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_node_list},
    {.name = "node info",
     .summary = "Show one node, with its volumes and tasks.",
     .help = "NODE is a name, a host name or its short form, an IP address, an agent's id, or the "
             "last part of that id (S3). An exact name wins, and an ambiguous word is refused.",
     .words = {ONE("NODE", CLI_AGENT)},
     .examples = {{"node info gpu1", "by its name"}, {"node info 10.0.0.7", "by its address"}},
     .has_output = true,
     .run = cli_node_info},
    {.name = "node label",
     .summary = "Show, set or remove a node's labels.",
     .help =
         "KEY=VALUE sets a label, and KEY- removes it. Constraints and frameworks see labels as "
         "attributes, and a label overrides the same key in the agent's --attributes. The "
         "change takes effect at once, and running tasks stay where they are.",
     .words = {ONE("NODE", CLI_AGENT), MANY("LABEL", CLI_TEXT, true)},
     .examples = {{"node label gpu1 rack=r7", "for the constraint rack IS r7"},
                  {"node label gpu1 features=avx512,ib", "for sbatch -C avx512"},
                  {"node label gpu1 rack-", "remove a label"},
                  {"node label gpu1", "show the labels"}},
     .has_output = true,
     .run = cli_node_label},
    {.name = "node drain",
     .summary = "Move services off a node, and kill its other tasks.",
     .help = "First mesos-marathon starts replacements for the instances of its apps, and the "
             "command waits for them. It refuses if an app would have too few instances. Then the "
             "master kills the remaining tasks, including running jobs. The node takes no tasks "
             "until `mesos node resume`, even after a reboot.",
     .words = {ONE("NODE", CLI_AGENT)},
     .flags = {{0, "keep-tasks", NULL, "Only keep new tasks off the node, and kill no task.", NULL,
                0},
               {'g', "grace", "DURATION", "Limit each task's grace period to this duration.", NULL,
                0},
               IN_CLUSTER,
               DRAIN_FLAGS,
               AT_SERVICE},
     .examples = {{"node drain gpu1", "empty the node"},
                  {"node drain gpu1 --keep-tasks", "let its jobs finish"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_node_drain},
    {.name = "node resume",
     .summary = "Let a drained or quarantined node take tasks again.",
     .help = "A node that is away takes tasks once it is back.",
     .words = {ONE("NODE", CLI_AGENT)},
     .flags = {AT_SERVICE},
     .examples = {{"node resume gpu1", "put the node back into service"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_node_resume},
    {.name = "node remove",
     .summary = "Remove a node from the cluster for good.",
     .help = "The command says first what the removal costs in tasks, volumes and quorum. It then "
             "moves the node's services, marks its agent gone, and drops its labels. In a secure "
             "cluster it also revokes the node's keys, and takes its master out of the quorum. It "
             "deletes no data on the node. You cannot undo it, but the machine can join again.",
     .words = {ONE("NODE", CLI_AGENT)},
     .flags = {YES,
               {0, "abandon-volumes", NULL,
                "With --yes: go on although the node has, or may have, persistent volumes.", NULL,
                0},
               IN_CLUSTER,
               DRAIN_FLAGS,
               AT_SERVICE},
     .examples = {{"node remove gpu1", "show the cost, and ask"},
                  {"node remove gpu1 --yes --abandon-volumes", "for a node that is lost"}},
     .has_output = true,
     .has_ids = true,
     .run = cli_node_remove},
    {0},
};
