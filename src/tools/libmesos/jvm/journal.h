// SPDX-License-Identifier: Apache-2.0
//
// Mesos' replicated log, without the replicas. Entries have consecutive positions. One writer at a
// time appends and truncates; anybody may read. As in Mesos, position 0 is empty, and a truncation
// uses up a position.
//
// A new writer puts its uuid into the log's head. Each write changes the head and the entries
// atomically, and only if that uuid is still there. This fences off a writer that was replaced.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/uuid.h"
#include "libmesos/jvm/future.h"

struct journal_head {
    struct uuid writer;
    uint64_t begin; // the first position that may be read
    uint64_t end;   // the last one
    uint64_t kept;  // truncated entries from here to `begin` may still be stored
};

// The head is stored as a protobuf message. Reading returns false if it is malformed.
bool journal_read_head(const struct buf *text, struct journal_head *head);
void journal_put_head(const struct journal_head *head, struct buf *out);

enum journal_op { JOURNAL_START, JOURNAL_APPEND, JOURNAL_TRUNCATE, JOURNAL_READ, JOURNAL_LOOK };

struct journal_entry {
    uint64_t position;
    struct buf data;
};

struct journal_request {
    struct future future; // the first member
    enum journal_op op;
    struct uuid writer; // START, APPEND, TRUNCATE
    uint64_t from, to;  // READ: inclusive; TRUNCATE: `to` is the first to keep
    struct buf data;    // APPEND
    // The result. `head.end` is the position that was written.
    struct journal_head head;
    struct journal_entry *entries; // READ: the entries, in order
    size_t count;
    // For the backend.
    uint64_t written; // the position of a write whose answer may be lost; 0: none
    bool has_gaps;    // READ: some of the entries were missing
};

struct journal_request *journal_request_new(enum journal_op op);
// Appends an empty entry to the result.
struct journal_entry *journal_add_entry(struct journal_request *request, uint64_t position);
// Applies the request to the head. Fails with Mesos' error text if the request is not allowed.
int journal_advance(const struct journal_request *request, struct journal_head *head,
                    struct error *err);

// A log's backend. Any thread may call these functions.
struct journal {
    // takes a reference to the request
    void (*ask)(struct journal *journal, struct future *request);
    void (*close)(struct journal *journal); // pending requests fail
};

int journal_local_open(const char *path, struct journal **ret_journal, struct error *err);
// The arguments are as for storage_zookeeper_open.
int journal_zookeeper_open(const char *servers, const char *path, const char *credentials,
                           int64_t session_timeout_ns, struct journal **ret_journal,
                           struct error *err);
