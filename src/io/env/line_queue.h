// SPDX-License-Identifier: Apache-2.0
//
// A bounded queue of lines, and a thread that writes them. Adding a line never waits for the
// destination. Lines that find the queue full are dropped and counted.
//
// The thread has its own table of descriptors, with only 0, 1 and 2 in it. A child process closes
// the descriptors that it inherits while the loop waits, and on NFS or FUSE that waits for the
// server. So the callbacks must open their files themselves, and can use no other descriptors.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { LINE_QUEUE_KINDS = 3 };

// All callbacks run on the thread.
struct line_queue_ops {
    void (*open)(void *ctx); // runs first, and again after line_queue_reopen; may be NULL
    void (*write)(void *ctx, unsigned kind, const char *line, size_t size);
    // Runs in the place of the dropped lines, with their number for each kind.
    void (*on_dropped)(void *ctx, const unsigned counts[LINE_QUEUE_KINDS]);
    void (*close)(void *ctx); // may be NULL
};

struct line_queue;

// The threads of all queues keep this descriptor too. Call it before the first one starts.
void line_queue_keep_fd(int fd);
// Up to `capacity` bytes wait while as many are being written. NULL: no thread can be started.
struct line_queue *line_queue_new(const struct line_queue_ops *ops, void *ctx, size_t capacity);
// Any thread may call these two.
void line_queue_add(struct line_queue *queue, unsigned kind, const char *line, size_t size);
void line_queue_reopen(struct line_queue *queue);
// Blocks until everything asked so far is done. False: the thread made no progress for three
// seconds, or needs more than ten. A signal handler may call it. Accepts NULL.
bool line_queue_flush(struct line_queue *queue);
// Flushes, closes and frees. False: the thread hangs, and keeps the queue and `ctx`. Accepts NULL.
bool line_queue_end(struct line_queue *queue);
