// SPDX-License-Identifier: Apache-2.0
//
// Watches the mounts that --required_mounts names. Each second a thread checks that each path is a
// mount point. Less often it also asks the file system for its size, which reaches a file server.

#pragma once

#include "env/env.h"

enum { REQUIRED_MOUNTS_MAX = 64 };

// Checks the flag's value: absolute paths, separated by commas. NULL is fine.
int required_mounts_check_flag(const char *text, struct error *err);

struct required_mounts;
// Runs on the loop after each check. `failure` is NULL if all mounts work.
typedef void required_mounts_fn(void *ctx, const char *failure);
// `text` has passed required_mounts_check_flag. File servers are asked every `ask_interval_ns`.
struct required_mounts *required_mounts_new(struct env *env, const char *text,
                                            int64_t ask_interval_ns, required_mounts_fn *on_result,
                                            void *ctx);
// Takes NULL. The loop must not run afterwards.
void required_mounts_free(struct required_mounts *mounts);
