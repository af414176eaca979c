// SPDX-License-Identifier: Apache-2.0
//
// What the files of this directory share. daemon.h has the functions for the rest of the agent.

#pragma once

#include "agentd/daemon.h"
#include "container/volume_record.h"

#define VOLUME_TICKET_HEADER "Meseta-Ticket"
#define VOLUME_RUN_HEADER "Meseta-Run" // differs after the source agent has restarted

struct agent_contents {
    struct list transfers;    // struct transfer
    struct list jobs;         // the requests that wait for a thread (routes.c)
    struct map copy_failures; // path -> struct copy_failure of either end of a move (copy.c)
    struct map records;       // path -> the text that was last written (records.c)
    struct env_work *recording;
    bool records_are_stale;
    char run[VOLUME_WORD_SIZE]; // for VOLUME_RUN_HEADER
};

// ---- transfer.c ----

enum { ARCHIVES_MAX = 32 }; // exports and imports at a time; moves do not count

enum transfer_kind { TRANSFER_EXPORT, TRANSFER_IMPORT, TRANSFER_SEND, TRANSFER_RECEIVE };

// Embed it at the start of a struct from mem_alloc. It is freed after on_end.
struct transfer {
    struct list link;
    struct agent_daemon *daemon;
    enum transfer_kind kind;
    char *path;
    bool is_members;
    bool is_of_job;      // for ../uploads/; `path` is then empty
    char *owner;         // of the volume, or NULL
    bool must_be_unused; // an export that fails if a task gets the volume
    bool is_live;        // an export whose helper may hold a copy of the volume
    // For the helper's output.
    void (*on_output)(struct transfer *t, const void *data, size_t size);
    // For its input: all that transfer_write has queued is written.
    void (*on_drained)(struct transfer *t);
    // The helper has ended. `status` is that of HTTP, and `text` is the cause unless it is 200.
    void (*on_end)(struct transfer *t, int status, const char *text);
    uint64_t sent; // bytes of the helper's output
    // For moment.c, until a live export has its moment.
    struct moment *moment;
    int moment_fd;
    int64_t said; // the helper's last message
    // Private.
    struct program *program;
    int fd;
    uv_poll_t *poll;
    struct buf queued;
    size_t written; // of `queued`
    bool is_input_over;
    int status;
    struct error err;
};

struct transfer_order {
    const struct agent_volume *volume;
    uint64_t length; // of the input; 0: unknown
    bool is_members, replaces;
    size_t moment_total; // of a live export: how many share its moment; else 0
    const char *moment;  // the name that they all give; NULL for a single one
    // For ../uploads/, in place of all the above.
    const char *const *arguments; // of its own helper
    const char *owner;
    const char *reply; // the body of the response to an import, in the request's arena
};
// After a failure, the caller frees `t`.
int transfer_start(struct agent_daemon *daemon, struct transfer *t,
                   const struct transfer_order *order, struct error *err);
void transfer_pause_output(struct transfer *t, bool is_paused);
// Returns true if the caller should wait for on_drained.
[[nodiscard]] bool transfer_write(struct transfer *t, const void *data, size_t size);
void transfer_end_input(struct transfer *t); // the helper then commits or cleans up
// Kills the helper, and calls on_end.
void transfer_abort(struct transfer *t, int status, const char *text);
struct transfer *transfer_find(const struct agent_daemon *daemon, const char *path,
                               enum transfer_kind kind);

// ---- archive.c; both respond ----

void archive_export(struct agent_daemon *daemon, struct http_request *r, enum transfer_kind kind,
                    const struct transfer_order *order, bool must_be_unused);
void archive_import(struct agent_daemon *daemon, struct http_request *r,
                    const struct transfer_order *order);

// ---- moment.c ----

// Takes `fd`, the agent's end of the socket to the helper.
void moment_join(struct transfer *t, const struct transfer_order *order, int fd);
void moment_leave(struct transfer *t); // accepts any transfer
// Whether an export has kept the task paused at some time within the last `ms`.
bool moment_has_paused(const struct agent_daemon *daemon, const char *task_id, int64_t ms);

// ---- copy.c ----

struct copy_source {
    const char *host, *id, *ticket;
    uint16_t port;
};
// A response that has begun cannot tell why it breaks off. So the source keeps the cause of a
// failure that no repeat can cure, and copy_report gives it to the next pull.
void copy_keep_cause(struct agent_daemon *daemon, const char *path, const char *text);
void copy_forget(struct agent_daemon *daemon, const char *path); // its failures
// Responds, and returns true, if a copy to that path is running, or a copy has just failed there.
bool copy_report(struct agent_daemon *daemon, struct http_request *r, const char *path);
void copy_start(struct agent_daemon *daemon, struct http_request *r,
                const struct agent_volume *volume, const struct copy_source *source); // responds

// ---- routes.c ----

bool routes_are_served(const struct agent_daemon *daemon, struct http_request *r); // or responds
bool routes_are_sealing(const struct agent_daemon *daemon, const char *path);

// ---- records.c ----

// Describes a volume's place. The texts are copied into the arena.
struct volume_place records_place(const struct agent_daemon *daemon,
                                  const struct agent_volume *volume, struct arena *arena);
