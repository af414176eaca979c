// SPDX-License-Identifier: Apache-2.0
//
// Mesos' log, without its replicas: entries at positions that follow one another, which one writer
// at a time appends and truncates, and which anybody reads. As in Mesos position 0 is empty, and a
// truncation takes a position itself.
//
// Who starts to write puts his uuid into the log's head. Each write changes the head together with
// the entries, and only where that uuid is still there: so a writer that was replaced writes
// nothing, wherever it is.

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
    uint64_t kept;  // entries from here to `begin` may still be stored
};

// A message of three numbers and bytes. False: it is something else.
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
    uint64_t from, to;  // READ: both are read; TRUNCATE: `to` is the first that stays
    struct buf data;    // APPEND
    // What came of it. `head.end` is the position of what was written.
    struct journal_head head;
    struct journal_entry *entries; // READ: what was appended, in order
    size_t count;
    // For the place that answers.
    uint64_t written; // the position of a write whose answer may be lost; 0: none
    bool has_gaps;    // READ: all entries were asked for, and some are not there
};

struct journal_request *journal_request_new(enum journal_op op);
// An empty one, behind the others.
struct journal_entry *journal_add_entry(struct journal_request *request, uint64_t position);
// Changes the head as the request does. Negative, with Mesos' text: it may not.
int journal_advance(const struct journal_request *request, struct journal_head *head,
                    struct error *err);

// Where a log is. The functions are for any thread.
struct journal {
    void (*ask)(struct journal *journal, struct future *request); // takes a hold of it
    void (*close)(struct journal *journal);                       // what is not done fails
};

int journal_local_open(const char *path, struct journal **ret_journal, struct error *err);
// As storage_zookeeper_open.
int journal_zookeeper_open(const char *servers, const char *path, const char *credentials,
                           int64_t session_timeout_ns, struct journal **ret_journal,
                           struct error *err);
