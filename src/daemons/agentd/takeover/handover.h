// SPDX-License-Identifier: Apache-2.0
//
// Taking over from an Apache Mesos agent in place, and giving back to it. Everything here blocks,
// so it runs only before the loop does.
//
// Two things in <work_dir>/meta say whose state counts. One is the checkpoints, agent.db. The other
// is the *fence*: Mesos' link slaves/latest leads nowhere, and Mesos' agent refuses to start.
//
//   fence  agent.db   the state is
//   no     no         Mesos'
//   yes    no         Mesos', but a move was interrupted; either direction goes on from here
//   yes    yes        ours; what is left of Mesos' files is stale
//   no     yes        ours, and was never Mesos'
//
// Both directions raise the fence, write the other side's files where they disturb nobody, and then
// rename agent.db. That one rename is the move. All other steps can be repeated.
//
// Both agents use the directory <runtime_dir>/containers. While Mesos has it, our run files wait in
// <runtime_dir>/set_aside. While we have it, Mesos' folders wait elsewhere (container/inherited.h).

#pragma once

#include "agent/agent.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/map.h"
#include "proto/checkpoint.pb-c.h"
#include "proto/mesos_files.pb-c.h"

#define HANDOVER_ASIDE "set_aside"
// Follows the agent's id in the fence. It tells an operator who looks there what to do.
#define HANDOVER_FENCE " is with Meseta: run mesos-agent --give_back"
enum { HANDOVER_NO_PID = 1 << 22 }; // stands for a process that has ended; all pids are below it

// One run of either direction. All texts and messages are in the arena.
struct handover {
    struct arena *arena;
    const char *work_dir, *runtime_dir;
    bool is_strict;    // an unreadable file blocks, instead of being left out
    struct buf report; // lines of "WORD: TEXT"
    size_t block_count;
    // What mesos_files_read finds.
    Meseta__Checkpoint__Agent *self; // NULL: the agent has no id
    struct map records;              // key -> struct agent_record; it does not add "agent"
    struct map containers;           // id -> struct mesos_container; parents come first
    size_t task_count;               // those that have not ended
};
#define AUTO_HANDOVER __attribute__((cleanup(handover_free)))

// A task whose end is not acknowledged.
struct mesos_task {
    Mesos__V1__TaskID *id;
    Mesos__V1__TaskState state; // of its latest update
    size_t update_count;
    struct mesos_task *next;
};

struct mesos_container {
    const char *id;
    const char *folder;                                // its runtime directory; NULL: it has none
    const char *pid_file;                              // NULL: it has none
    const Meseta__MesosFiles__ContainerConfig *config; // or NULL
    const Meseta__Checkpoint__Executor *executor;      // NULL: it is no checkpointed executor's
    struct mesos_task *tasks;
    bool has_registered; // its executor has reached Mesos' agent
    bool has_tcp_check;
};

// ---- handover.c ----
struct handover handover_make(const char *work_dir, const char *runtime_dir, bool is_strict);
void handover_free(struct handover *h);
// Adds a line to the report. The word "blocks" forbids the move.
void handover_say(struct handover *h, const char *word, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
// Paths in the arena: HANDOVER_PATH(h, folder, "name", "name").
#define HANDOVER_PATH(h, ...) handover_join((h), (const char *const[]){__VA_ARGS__, NULL})
char *handover_join(struct handover *h, const char *const *names);
bool handover_exists(const char *path);
// The names in a directory, sorted and NULL-terminated. A missing directory has none.
char **handover_list(struct handover *h, const char *folder);
// A small file without white space around it, or "" if it cannot be read.
const char *handover_read_text(struct handover *h, const char *path);

const char *handover_store_path(struct handover *h);
bool handover_is_fenced(struct handover *h);
// The directory of Mesos' files for the agent's id, also behind the fence. NULL: it has no id.
const char *handover_find_agent(struct handover *h);
// Raises or removes the fence. `agent_id` is "" if there is none.
int handover_set_fence(struct handover *h, const char *agent_id, bool is_up, struct error *err);
// Renames a file durably.
[[nodiscard]] int handover_commit(const char *from, const char *to, struct error *err);
// Moves the containers' files to where our agent, or Mesos' agent, looks for them.
int handover_arrange(struct handover *h, bool is_for_mesos, struct error *err);
// The pid of a Mesos agent that runs in this work directory, -1 if it is unknown, or 0 for none.
pid_t handover_find_mesos(struct handover *h);
// Says why the container cannot move because of a volume, or returns NULL. `info` may be NULL.
const char *handover_find_driven_volume(const Mesos__V1__ContainerInfo *info);

// ---- mesos_read.c ----
// Reads Mesos' files into `h`. Problems go to the report.
void mesos_files_read(struct handover *h);
// Adds a record to `h`, or replaces it. The key must outlive `h`.
void mesos_files_keep(struct handover *h, const char *key, const ProtobufCMessage *message);
// Adds the record of an update that is not acknowledged. `number` counts the task's updates from 0.
void mesos_files_keep_update(struct handover *h, char *framework_id, size_t number,
                             Mesos__V1__TaskStatus *status);
// The first message of a file. NULL: it is missing or empty, or unreadable, which is reported.
void *mesos_files_read_one(struct handover *h, const char *path,
                           const ProtobufCMessageDescriptor *descriptor);

// ---- mesos_tasks.c ----
// Reports the container's tasks, and adds the end of a command that no agent has heard of.
struct run_file;
void mesos_tasks_judge(struct handover *h, const struct mesos_container *container,
                       const struct run_file *file);
// The last such end in the log of Mesos' executor, as in "Command exited with status 3"; or NULL.
const char *mesos_tasks_find_end(const char *log, struct arena *arena);

// ---- dry_run.c ----
// Blocks unless a master lets this agent in. It runs the loop.
struct agent_daemon;
void dry_run_try_master(struct agent_daemon *d, struct handover *h);

// ---- mesos_write.c ----
// Writes Mesos' files in <work_dir>/meta, except for pids. `records` has all decoded records, in
// the order of their keys. `agent` is the directory for the agent's id; NULL: it has none.
[[nodiscard]] int mesos_files_write_agent(struct handover *h, const struct map *records,
                                          const char *agent, struct error *err);
// Writes a file and makes its directory.
[[nodiscard]] int mesos_files_put_text(const char *path, const char *text, struct error *err);
[[nodiscard]] int mesos_files_put(const char *path, const ProtobufCMessage *message,
                                  struct error *err);
// The directory of an executor's run, below `agent`.
const char *mesos_files_run_path(struct handover *h, const char *agent,
                                 const Meseta__Checkpoint__Executor *executor);

// ---- keeper.c ----
// Starts the process that tells Mesos' agent how these containers end. `ids` ends with NULL.
int keeper_start(struct handover *h, const char *const *ids, struct error *err);
