// SPDX-License-Identifier: Apache-2.0
//
// Fetches a command's URIs into the sandbox before the container starts. A child, mesos-fetcher,
// transfers them as the container's user. The agent manages the cache: which fetch writes which
// file, how much space is left, and which fetches wait.
//
// Each user has a private cache directory, <cache_dir>/<user>/. An entry is pending while one fetch
// downloads it. Other fetches wait for it, and download it themselves if that fails. Space is
// reserved once the child knows the size; a file that does not fit goes straight to the sandbox.
// The cache's disk may hang, so a thread checks it before a fetch uses it.

#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "container/containerizer.h"
#include "container/lookup.h"
#include "container/user.h"
#include "env/env.h"

struct fetcher;
struct fetch;

// Empties the cache directory. The options must outlive the fetcher.
struct fetcher *fetcher_new(struct env *env, const struct containerizer_options *options,
                            struct lookups *lookups);
// Cancels all fetches.
struct fetcher *fetcher_free(struct fetcher *fetcher);
void fetcher_get_metrics(const struct fetcher *fetcher, struct containerizer_metrics *metrics);

// Fetches the URIs of the spec's command into its sandbox, as `user` (NULL: the agent's own). The
// spec, the user and the output files must live until it is done or cancelled. `on_done` runs once,
// from the loop, with NULL or an error text. If a URI or output file is malformed, this fails and
// `on_done` does not run.
int fetcher_fetch(struct fetcher *fetcher, const struct container_spec *spec,
                  const struct user *user, const int output_fds[2],
                  void (*on_done)(void *ctx, const char *failure), void *ctx,
                  struct fetch **ret_fetch, struct error *err);
// Kills the child; on_done will not be called.
void fetch_cancel(struct fetch *fetch);
