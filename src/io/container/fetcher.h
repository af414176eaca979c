// SPDX-License-Identifier: Apache-2.0
//
// Fetches a command's URIs into a sandbox before it starts. The transfers happen in a child,
// mesos-fetcher, as the container's user; the agent keeps the books of the cache: who may write
// which cache file, how much space is left, who waits for whose download.
//
// The cache lies in <cache_dir>/<user>/ and belongs to that user, so that no one reads another's
// files. An entry is pending while one fetch downloads it; others that want it wait, and get it or,
// when it failed, fetch for themselves. An entry's space is reserved when the child has learned the
// size; what does not fit goes into the sandbox directly. Its disk may hang: who wants something by
// the cache waits until a thread has seen that it answers.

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

// Empties what an earlier agent left in the cache directory. The options must stay.
struct fetcher *fetcher_new(struct env *env, const struct containerizer_options *options,
                            struct lookups *lookups);
// Cancels what still runs.
struct fetcher *fetcher_free(struct fetcher *fetcher);
void fetcher_get_metrics(const struct fetcher *fetcher, struct containerizer_metrics *metrics);

// Into the container's sandbox, what its command names, as `user` (NULL: the agent's own). Both,
// and its two output files, must stay until it is done or cancelled. `on_done` is called once,
// never from within a call: with NULL, or with what went wrong. A negative code: refused (a
// malformed URI or output file), and on_done is not called.
int fetcher_fetch(struct fetcher *fetcher, const struct container_spec *spec,
                  const struct user *user, const int output_fds[2],
                  void (*on_done)(void *ctx, const char *failure), void *ctx,
                  struct fetch **ret_fetch, struct error *err);
// Kills the child; on_done will not be called.
void fetch_cancel(struct fetch *fetch);
