// SPDX-License-Identifier: Apache-2.0
//
// Questions over HTTP, asked by libcurl on a thread: names, handshakes and slow peers are no matter
// of the loop. So many are under way at a time; the others wait, and their time begins when they
// are asked. Each asker has a thread of its own, so that who waits for one holds up no other.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/list.h"
#include "env/env.h"

// Whoever asks fills in the first part, of which all texts are from mem_alloc and go with it.
struct question {
    struct list link;
    char *id; // by which the answer is known
    char *url;
    struct buf body;      // JSON, to be POSTed; empty: it is a GET
    bool is_connection;   // which is all that is wanted
    bool is_ipv6;         // by that only
    bool takes_any_peer;  // certificates are not looked at
    int64_t timeout_ns;   // for all of it
    int status;           // the answer's; 0: there was none, and `answer` says why
    char *type;           // of `answer`; NULL: not known
    struct buf answer;    // the beginning of a long one
    bool is_late;         // likewise, since its time was over
    struct asking *under; // the thread's own
};

struct asker;

// Of http or https, with a host. -EINVAL: it is none.
int asker_check_url(const char *url, struct error *err);

// `on_answer` is called on the loop, and may take what it wants out of the question.
struct asker *asker_new(struct env *env, size_t under_way_max,
                        void (*on_answer)(void *ctx, struct question *question), void *ctx);
void asker_ask(struct asker *asker, struct question *question); // from mem_zalloc; it is taken
struct asker *asker_free(struct asker *asker); // what was not answered goes; NULL is fine
