// SPDX-License-Identifier: Apache-2.0
//
// The blocking client of masters and agents. A program has one `struct cli`, and allocates from its
// arena. A failing function returns a negative errno code and an error text.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "net/address.h"
#include "proto/agent.pb-c.h"
#include "proto/master.pb-c.h"
#include "remote/cli_config.h"
#include "wire/json_tree.h"
#include "wire/wire.h"

// Exit statuses. Scripts rely on them; docs/reference/cli.md lists them.
enum cli_exit {
    CLI_DONE = 0,
    CLI_FAILED = 1,      // the master or agent refused the request, or failed
    CLI_USAGE = 2,       // the command line or the configuration is wrong
    CLI_UNREACHABLE = 3, // the master or the agent cannot be reached
    CLI_NOT_FOUND = 4,
    CLI_AMBIGUOUS = 5, // an id matches several things
    CLI_DENIED = 6,    // 401 and 403
    CLI_DOUBTFUL = 7,  // `status` has only warnings, or does not know
    CLI_NOT_RUN = 125, // `task exec` itself failed, not the command it ran
};

// The error codes that map to the exit statuses above. Any other code maps to CLI_FAILED.
#define CLI_ERROR_USAGE (-EINVAL)
#define CLI_ERROR_UNREACHABLE (-EHOSTUNREACH)
#define CLI_ERROR_NOT_FOUND (-ENOENT)
#define CLI_ERROR_AMBIGUOUS (-ENOTUNIQ)
#define CLI_ERROR_DENIED (-EACCES)
#define CLI_ERROR_FAILED (-EREMOTEIO)
// Prefixes the error's text with `<formatted>: `, sets its code, and returns that code.
int cli_wrap(struct error *err, int code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
#ifdef __clang_analyzer__
#define cli_wrap(err, code, ...) ERROR_RETURNED(cli_wrap(err, code_, __VA_ARGS__), code)
#endif

enum cli_output { CLI_TABLE, CLI_JSON };

struct cli {
    struct arena *arena; // lives as long as the command runs
    const char *master;  // as given
    const char *master_source;
    const char *service; // as given; NULL: the cluster names it
    struct cli_config config;
    struct cli_http *http;
    int status; // of the last HTTP response; 0 if none came
    bool has_leader;
    struct address leader; // valid if has_leader

    // These shape the messages. Slurm's commands leave them empty.
    const char *name;            // of the command: "agent drain"
    bool takes_force;            // it has the flag --force
    const struct cli_file *file; // that it sends to the service; may be NULL
    bool ids_only;

    // The rest of a command line of `mesos`. Only tools/cli uses it.
    const struct cli_command *command;
    char **words; // NULL-terminated
    size_t word_count;
    const char **flags;      // by index in the command's flags; NULL if not given
    const char **many;       // all values of the repeatable flags
    const char **many_flags; // the flag's name for each of them
    size_t many_count;
    enum cli_output output;
    bool has_colours;
    unsigned width; // of the terminal; 0: unlimited
};

// ---- HTTP (cli_http.c) ----

struct cli_http;
struct cli_http *cli_http_new(void);
struct cli_http *cli_http_free(struct cli_http *http);

struct cli_request {
    const char *method; // NULL: POST
    const struct address *address;
    const char *target;       // "/api/v1"
    const char *content_type; // of the body
    const char *accept;       // NULL: anything
    const char *principal, *secret;
    const void *body;
    size_t body_size;
    int64_t connect_ms; // connect timeout; 0: 5 seconds
    int64_t timeout_ms; // for the whole request; 0: none
    int64_t silence_s;  // for which the server may send nothing; 0: a minute
    bool is_question;   // it changes nothing, although it is no GET
    bool proves_root;   // by a new connection from a port below 1024
    // If set, receives the body of a 200 response as it arrives, in place of cli_answer.body. A
    // negative result aborts the request.
    int (*on_data)(void *ctx, const void *data, size_t size);
    // If set, reads the body of a PUT like read(2), in place of `body`. `body_size` is then 0 if it
    // is unknown. Such a request is never repeated.
    ssize_t (*read_body)(void *ctx, void *data, size_t size);
    void *ctx;
};

struct cli_answer {
    int status;
    char *location;    // the redirect's target, in the arena; may be NULL
    char *warning;     // the header Warning, likewise
    unsigned code;     // of a refusal, from base/codes.h; 0: the server has given none
    unsigned protocol; // of the server (net/protocol.h); Mesos and Marathon have 0
    const char *body;
    size_t size;    // `body` is followed by a NUL
    bool has_begun; // on_data was called, so a retry would repeat data
    // These are also set after an error.
    bool is_unsent; // no connection came about, so the server has got nothing
    bool has_timed_out;
};

// Sends one request. The response is in the arena. CLI_ERROR_UNREACHABLE if none came.
// -EPROTONOSUPPORT: this release does not work with that of the server.
int cli_http_ask(struct cli *cli, const struct cli_request *request, struct cli_answer *ret_answer,
                 struct error *err);
// Reads the TLS settings for addresses with `is_tls`, and changes nothing for the others.
int cli_http_allow_https(struct error *err);
// Sends requests, 64 at a time, and gives each 45 seconds. `answer` is NULL if none came, and is
// valid only during the call. Once `on_answer` returns false, no further request is started.
typedef bool cli_answer_fn(void *ctx, size_t index, const struct cli_answer *answer);
void cli_http_ask_many(const struct cli_request *requests, size_t count, cli_answer_fn *on_answer,
                       void *ctx);
// Turns a response's status into an error, or 0 for 200 and 202. The text starts with `who`.
// After a 401 it ends with `login`, which is one of these.
#define CLI_MASTER_LOGIN "set master.principal and master.secret with `mesos config KEY VALUE`"
#define CLI_AGENT_LOGIN                                                                            \
    "set agent.principal and agent.secret with `mesos config KEY VALUE`. But in a secure "         \
    "cluster, give an agent no service account except a viewer's. Use a person's account, or "     \
    "read sandboxes at the master, below /agent/AGENT_ID/"
#define CLI_SERVICE_LOGIN                                                                          \
    "set marathon.principal and marathon.secret with `mesos config`, or "                          \
    "MARATHON_HTTP_CREDENTIALS=user:password"
int cli_http_check(const struct cli_answer *answer, const char *who, const char *login,
                   struct error *err);

// ---- masters and agents (cli_master.c) ----

// Chooses the master and the TLS settings, once `config` has been read.
void cli_apply_config(struct cli *cli);
// With --service, the default may be no master of that service's cluster.
bool cli_knows_master(const struct cli *cli);
// cli->master with its password hidden, for display.
const char *cli_master_shown(struct cli *cli);

// Sends one request to the leading master. Fills in `address` and follows redirects. Any status but
// 200 and 202 is an error with the master's text.
int cli_master_ask(struct cli *cli, struct cli_request *request, struct cli_answer *ret_answer,
                   struct error *err);
int cli_master_get(struct cli *cli, const char *target, struct cli_answer *ret_answer,
                   struct error *err);
// A call of the operator API, as in MASTER_CALL(TEARDOWN, .teardown = &body). It is valid until the
// end of the enclosing block.
#define MASTER_CALL(name, ...)                                                                     \
    (&(Mesos__V1__Master__Call){PROTOBUF_C_MESSAGE_INIT(&mesos__v1__master__call__descriptor),     \
                                .has_type = true, .type = MESOS__V1__MASTER__CALL__TYPE__##name,   \
                                __VA_ARGS__})
#define AGENT_CALL(name, ...)                                                                      \
    (&(Mesos__V1__Agent__Call){PROTOBUF_C_MESSAGE_INIT(&mesos__v1__agent__call__descriptor),       \
                               .has_type = true, .type = MESOS__V1__AGENT__CALL__TYPE__##name,     \
                               __VA_ARGS__})
// Sends a call as protobuf. `ret_response` may be NULL where there is none.
int cli_master_call(struct cli *cli, const Mesos__V1__Master__Call *call,
                    Mesos__V1__Master__Response **ret_response, struct error *err);

int cli_find_cluster_id(struct cli *cli, const char **ret_id, struct error *err);

// Gets an agent's address from the master's record of it.
int cli_agent_address(const Mesos__V1__Master__Response__GetAgents__Agent *agent,
                      struct address *ret_address, struct error *err);
// One request to an agent, with the configured login. Any status but 200 and 202 is an error.
int cli_agent_ask(struct cli *cli, struct cli_request *request, struct cli_answer *ret_answer,
                  struct error *err);
// `timeout_ms` is for the whole request.
int cli_agent_call_within(struct cli *cli, const struct address *address,
                          const Mesos__V1__Agent__Call *call, int64_t timeout_ms,
                          Mesos__V1__Agent__Response **ret_response, struct error *err);
int cli_agent_call(struct cli *cli, const struct address *address,
                   const Mesos__V1__Agent__Call *call, Mesos__V1__Agent__Response **ret_response,
                   struct error *err);

// Lists of a GET_TASKS response, by their field numbers.
enum cli_task_list { CLI_TASKS_ACTIVE = 2, CLI_TASKS_UNREACHABLE = 5, CLI_TASKS_COMPLETED = 3 };
// Calls `on_task` for every task that the master knows. Tasks are decoded one at a time, to save
// memory in a big cluster. The message is valid until the callback returns.
typedef void cli_task_fn(void *ctx, enum cli_task_list list, const Mesos__V1__Task *task);
int cli_master_walk_tasks(struct cli *cli, cli_task_fn *on_task, void *ctx, struct error *err);
// All agents, in the arena; the array is NULL-terminated.
int cli_master_agents(struct cli *cli, Mesos__V1__Master__Response__GetAgents__Agent ***ret_agents,
                      size_t *ret_count, struct error *err);
// The same, followed by the agents that a new leader still awaits. Those have only their
// agent_info.
int cli_master_known_agents(struct cli *cli,
                            Mesos__V1__Master__Response__GetAgents__Agent ***ret_agents,
                            size_t *ret_count, size_t *ret_awaited_count, struct error *err);
int cli_master_frameworks(struct cli *cli, Mesos__V1__Master__Response__GetFrameworks **ret,
                          struct error *err);

// ---- ids (cli_find.c) ----

// Resolves an id that a user typed. It may be the whole id, a name, a prefix of the id, or its last
// part ("S3" of an agent, "0007" of a framework). The best match wins; a tie is an error.
struct cli_match {
    const char *wanted;
    const char *what; // "agent"
    int rank;         // of the best candidates so far
    size_t count;
    void *value;         // of the first candidate
    const char *ids[10]; // of the first ten, for the error text
};
// Higher is better; 0 is no match.
int cli_match_rank(const char *wanted, const char *id, const char *name);
void cli_match_offer(struct cli_match *match, struct arena *arena, int rank, const char *id,
                     void *value);
// Returns 0 for exactly one best match, else CLI_ERROR_NOT_FOUND or CLI_ERROR_AMBIGUOUS.
int cli_match_end(const struct cli_match *match, struct error *err);

#define CLI_NO_AGENT "There is no agent" // begins the error, unless an absent agent fits
int cli_find_agent(struct cli *cli, const char *wanted,
                   Mesos__V1__Master__Response__GetAgents__Agent **ret_agent, struct error *err);
// Also takes the id of an awaited agent, or a part of it.
int cli_find_known_agent(struct cli *cli, const char *wanted,
                         Mesos__V1__Master__Response__GetAgents__Agent **ret_agent,
                         struct error *err);
int cli_find_agent_address(struct cli *cli, const char *wanted, struct address *ret_address,
                           struct error *err);
int cli_find_framework(struct cli *cli, const char *wanted,
                       Mesos__V1__Master__Response__GetFrameworks__Framework **ret_framework,
                       bool *ret_is_completed, struct error *err);
// `framework_id` may be NULL.
int cli_find_task_in(struct cli *cli, const char *wanted, const char *framework_id,
                     Mesos__V1__Task **ret_task, struct error *err);
// Returns the newest container status that has a container id, or NULL.
const Mesos__V1__ContainerStatus *cli_task_container_status(const Mesos__V1__Task *task);
// The task's container according to its status updates, or NULL if they name none.
const Mesos__V1__ContainerID *cli_task_container(const Mesos__V1__Task *task);
struct cli_unreachable {
    const char *id, *host; // the host is "" if the master does not know it
    const char *title;     // both, fit for a terminal
};
// Returns how many agents are unreachable, or 0 if the master does not tell. It finds 1,000 at
// most.
size_t cli_unreachable_agents(struct cli *cli, struct cli_unreachable **ret_agents);
// Finds the agent with exactly this id. CLI_ERROR_UNREACHABLE if the master doesn't list it.
int cli_agent_of(struct cli *cli, const char *agent_id,
                 Mesos__V1__Master__Response__GetAgents__Agent **ret_agent, struct error *err);

// ---- standard output (cli_stdout.c) ----

// These write to standard output. They exit quietly if the pipe was closed.
void cli_write(const void *data, size_t size);
void cli_print(const char *format, ...) __attribute__((format(printf, 1, 2)));
int cli_write_body(void *ctx, const void *data, size_t size); // for cli_request.on_data
void cli_flush(void);

// ---- formatting (cli_text.c); results are in the arena ----

// Control characters, which a framework could have put into a name, become '?'.
const char *cli_clean(struct arena *arena, const char *text);
const char *cli_text_amount(struct arena *arena, double value); // "0.1", "12"
const char *cli_text_megabytes(struct arena *arena, double megabytes);
const char *cli_text_bytes(struct arena *arena, uint64_t bytes);
const char *cli_text_age(struct arena *arena, double seconds);  // "3m12s"
const char *cli_text_time(struct arena *arena, double seconds); // "2026-11-28 20:18:12 (3m12s ago)"
const char *cli_text_since(struct arena *arena, double seconds); // the age of a timestamp
const char *cli_text_resources(struct arena *arena, Mesos__V1__Resource *const *resources,
                               size_t count);
double cli_scalar(Mesos__V1__Resource *const *resources, size_t count, const char *name);
// How much an agent has of a scalar resource, in all roles together.
double cli_agent_total(const Mesos__V1__Master__Response__GetAgents__Agent *agent,
                       const char *name);
double cli_now(void); // seconds since 1970
double cli_seconds(const Mesos__V1__TimeInfo *time);
// "TASK_RUNNING" as "running".
const char *cli_text_state(struct arena *arena, Mesos__V1__TaskState state);
const char *cli_text_state_name(struct arena *arena, const char *name); // the same from a string
const char *cli_text_container_id(struct arena *arena, const Mesos__V1__ContainerID *id);
const char *cli_json_text(struct cli *cli, const struct json_tree *json);
size_t cli_text_width(const char *text); // in terminal columns
// Parses a flag's value like "1mins". The CLI_ERROR_USAGE text names the flag.
int cli_read_duration(const char *flag, const char *text, int64_t *ret_ns, struct error *err);
bool cli_parse_size(const char *text, double *ret_megabytes); // with a unit: "4G" or "4GB"
// Parses "now" or NULL, a duration from now like "2hrs", or a local time. The result is since 1970.
int cli_read_time(const char *flag, const char *text, int64_t *ret_ns, struct error *err);

// ---- sandboxes (cli_sandbox.c) ----

struct cli_sandbox {
    struct cli *cli;
    const Mesos__V1__Task *task;
    struct address agent;
    bool has_address;
    bool is_by_master;   // the agent is unreachable, so go through the master
    struct error direct; // why the agent is unreachable
    int64_t timeout_ms;  // for each request; 0: none
    char *path;          // the sandbox's virtual path in the agent's /files API
};
// Returns enough of a task to open its sandbox. The master keeps only the newest ended tasks, and a
// new master keeps none.
Mesos__V1__Task *cli_run_make_task(struct cli *cli, const char *framework, const char *id,
                                   const char *agent);
int cli_sandbox_open(struct cli *cli, const Mesos__V1__Task *task, struct cli_sandbox *ret_sandbox,
                     struct error *err);
// GET of any target at the sandbox's agent, or through the master if that is unreachable.
int cli_sandbox_ask(struct cli_sandbox *sandbox, const char *target,
                    int (*on_data)(void *ctx, const void *data, size_t size), void *ctx,
                    struct cli_answer *ret_answer, struct error *err);
// GET /files/ENDPOINT of a path within the sandbox. `more` is the rest of the query, or "". With
// `on_data` the answer's body goes there.
int cli_sandbox_get(struct cli_sandbox *sandbox, const char *endpoint, const char *file,
                    const char *more, int (*on_data)(void *ctx, const void *data, size_t size),
                    void *ctx, struct cli_answer *ret_answer, struct error *err);
// For CLI_ERROR_NOT_FOUND of a file: rewrites the error and returns true if all the sandbox is
// gone.
bool cli_sandbox_explain_absence(struct cli_sandbox *sandbox, struct error *err);
void cli_sandbox_explain_unstarted(const char *why, int code, struct error *err);
// Appends one piece of a file from `offset` to `out`, and returns the next offset and the file's
// size. Appends nothing at the end of the file.
int cli_sandbox_read(struct cli_sandbox *sandbox, const char *file, uint64_t offset,
                     struct buf *out, uint64_t *ret_next, uint64_t *ret_size, struct error *err);
