// SPDX-License-Identifier: Apache-2.0
//
// The words for runs and their elements. They are clean, and "" if there is nothing to say.

#pragma once

#include "cli/frame/shared/cli_parts.h"

// What "failed" stands for, in each list, filter and action.
#define CLI_FAILED_STATES "FAILED,TIMEOUT,OUT_OF_MEMORY,NODE_FAIL"

const char *cli_run_text(struct cli *cli, const struct json_tree *json, const char *key);
const char *cli_run_id(struct cli *cli, const struct json_tree *run,
                       const struct json_tree *element);
const char *cli_run_state(struct cli *cli, const struct json_tree *json); // of a run or an element
int64_t cli_run_count_failed(const struct json_tree *run);
int64_t cli_run_count_active(const struct json_tree *run);
const char *cli_run_counts(struct cli *cli,
                           const struct json_tree *run); // "990 completed, 10 failed"
const char *cli_run_duration(struct cli *cli, const struct json_tree *json); // so far, if it runs
// Why it waits, in words.
const char *cli_run_reason(struct cli *cli, const struct json_tree *element);
bool cli_run_is_doubted(const struct json_tree *element); // it may have run after a restored backup
// Why the element waits, or has not completed.
const char *cli_run_why(struct cli *cli, const struct json_tree *run,
                        const struct json_tree *element);
const char *cli_run_join(struct cli *cli, const struct json_tree *list, bool are_words);
// Whether `id` names one element of this array.
bool cli_run_is_part(const struct json_tree *run, const char *id);
