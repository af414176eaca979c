// SPDX-License-Identifier: Apache-2.0
//
// HTTP requests to peers outside the cluster: health checks of tasks, and events for subscribers.
// libcurl runs them on a thread, so name lookups, handshakes and slow peers don't block the loop.
// Each asker has its own thread and a limit of concurrent requests. Further requests wait, and
// their timeout starts when they are sent.
//
// net/http_client.h is not used here, because it is made for Mesos' own daemons. It rejects sloppy
// responses that users' servers send, such as headers with bare newlines, and it applies the
// cluster's TLS settings to every peer.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/list.h"
#include "env/env.h"

// A request and its result. The caller fills in the members up to `timeout_ns`. The strings are
// from mem_alloc, and are freed with the question.
struct question {
    struct list link;
    char *id; // the caller's key for the result
    char *url;
    char *other_url;      // is tried if the host of `url` cannot be resolved; NULL: none
    struct buf body;      // JSON, to be POSTed; empty: it is a GET
    bool is_connection;   // only connect; send no request
    bool is_ipv6;         // use IPv6 only
    bool takes_any_peer;  // don't verify the certificate
    int64_t timeout_ns;   // for the whole request
    struct instant asked; // not used by the asker
    int status;           // HTTP status; 0: no response, and `answer` says why
    char *type;           // Content-Type of `answer`, or NULL
    struct buf answer;    // the body; a long one is cut
    bool is_late;         // there was no response because of the timeout
    struct asking *under; // private to the thread
};

struct asker;

// Returns -EINVAL unless `url` is an http or https URL with a host.
int asker_check_url(const char *url, struct error *err);

// `on_answer` runs on the loop, and may take members out of the question.
struct asker *asker_new(struct env *env, size_t under_way_max,
                        void (*on_answer)(void *ctx, struct question *question), void *ctx);
void asker_ask(struct asker *asker, struct question *question); // takes `question`, from mem_zalloc
struct asker *asker_free(struct asker *asker); // drops pending questions; NULL is fine
