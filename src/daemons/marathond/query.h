// SPDX-License-Identifier: Apache-2.0
//
// A query to the master: requests, one after the other, whose long responses a worker thread
// parses. Its owner embeds it, zeroed but for `server` and `kind`.

#pragma once

#include "marathond/internal.h"
#include "net/http_ask.h"

struct query;

struct query_kind {
    int64_t patience_ns; // the timeout of one request
    // Runs on the thread. It sets `err` if the text is bad.
    void (*parse)(struct query *q, const char *text, size_t size, struct error *err);
    // `why` is NULL after a parsed response, "" if there is no master, and otherwise the error.
    // The callback sends the next request, or calls query_end.
    void (*on_answer)(struct query *q, const char *why);
    void (*free)(struct query *q); // frees the owner
};

struct query {
    struct marathon_server *server;
    const struct query_kind *kind;
    // Private.
    const char *name;
    struct http_client *client;
    struct timer timer;
    struct http_answer answer;
    struct env_work work;
    bool is_parsing;
    struct error err;
};

// Sends a GET, or a POST if there is a `json`. `name` is for errors, and is not copied.
void query_send(struct query *q, const char *name, const char *target, const char *json);
void query_end(struct query *q); // at any time; frees its owner once the thread is done
