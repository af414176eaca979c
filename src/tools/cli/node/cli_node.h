// SPDX-License-Identifier: Apache-2.0
//
// What the files of `mesos node` and `mesos agent` share.

#pragma once

#include "cli/frame/cli.h"
#include "remote/node_survey.h"

// ---- node_show.c ----
int cli_node_list(struct cli *cli, struct error *err);
int cli_node_info(struct cli *cli, struct error *err);
// Its labels, as an object of texts. They include the attributes of its agents.
struct json_tree *cli_node_labels(struct cli *cli, const struct cli_node *node);
// Joins an array of texts, or an object of texts as KEY=VALUE. Returns "" for an empty one.
const char *cli_node_join(struct cli *cli, const struct json_tree *texts, const char *separator);

// ---- node_gpus.c ----
int cli_node_list_gpus(struct cli *cli, const struct cli_nodes *nodes, struct error *err);
// Adds the node's GPUs to the array `gpus`.
int cli_node_get_gpus(struct cli *cli, const struct cli_node *node, struct json_tree *gpus,
                      struct error *err);
void cli_node_print_gpus(struct cli *cli, const struct json_tree *gpus); // a field for each

// ---- node_change.c, node_remove.c ----
int cli_node_label(struct cli *cli, struct error *err);
int cli_node_drain(struct cli *cli, struct error *err);
int cli_node_resume(struct cli *cli, struct error *err);
int cli_node_remove(struct cli *cli, struct error *err);

// ---- cli_rests.c ----
int cli_agent_rests(struct cli *cli, struct error *err);
int cli_agent_wake(struct cli *cli, struct error *err);
