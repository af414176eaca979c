// SPDX-License-Identifier: Apache-2.0
//
// The steps of `mesos cluster init`, `join`, `start` and `leave`.

#pragma once

#include <sys/types.h>

#include "base/map.h"
#include "cli/frame/cli.h"
#include "membership/membership.h"
#include "wire/json_tree.h"

// ---- the folder (cli_join_folder.c) ----

#define JOIN_RESTORE_MARK "restoring" // is there until `mesos cluster restore` has finished

struct join_folder {
    const char *path;
    int fd, lock_fd; // -1: not open
    bool is_lock_new;
    bool is_new;                   // this attempt has made it
    bool acts_as_owner;            // root has taken the ids of the folder's owner
    char *keys[MEMBER_KIND_COUNT]; // those of the machine's kinds
    bool is_key_new[MEMBER_KIND_COUNT];
};

const char *join_folder_find(const struct cli *cli); // by --membership, or else the usual one
// Refuses if the folder is a member's. `authority` is the fingerprint in a token, or NULL.
int join_folder_check(const char *path, const char *authority, struct error *err);
// Refuses a folder that exists, and whose mode does not suit a machine.
int join_folder_check_mode(const char *path, struct error *err);
// Makes and locks the folder, and acts as its owner. Close it also after an error.
int join_folder_lock(struct join_folder *folder, const char *path, struct error *err);
// Makes and locks the folder, and makes the keys that it lacks. Close it also after an error.
int join_folder_open(struct join_folder *folder, const char *path, enum member_kind kind,
                     struct error *err);
// Makes the machine a member. `founding` is the text of MEMBERSHIP_FOUNDING, or NULL.
int join_folder_fill(const struct join_folder *folder, const struct member_machine *machine,
                     const char *const certificates[MEMBER_KIND_COUNT], const char *founding,
                     const char *roster_json, struct error *err);
// With `undo`, it removes what join_folder_open has made.
void join_folder_close(struct join_folder *folder, bool undo);

// Renames the folder, and says so (cli_leave.c).
int join_set_folder_aside(struct cli *cli, const char *folder, struct error *err);
// Lists what it has renamed so far, oldest first, and then the folder itself. NULL ends the list.
const char **join_list_former_folders(struct cli *cli);

// ---- the token (cli_join.c) ----

// Takes it from the command's word, from standard input or from --token-file.
int join_read_token(const struct cli *cli, bool is_for_person, struct join_token *ret_token,
                    struct error *err);

static inline const char *join_name_token_maker(bool is_for_person)
{
    return is_for_person ? "`mesos user token` of an admin" : "`mesos cluster token` on a master";
}

// ---- the daemons (cli_join_services.c) ----

// Runs a step of packaging/cluster-services. `machine` is NULL for those of leaving. Returns the
// exit status CLI_FAILED if the script has printed why it fails.
int join_services_run(struct cli *cli, const char *step, const struct member_machine *machine,
                      struct error *err);
// The same for a step that prints a path, or another text of that size.
int join_services_find(struct cli *cli, const char *step, const struct member_machine *machine,
                       const char **ret_path, struct error *err);
bool join_has_services(const char *folder); // whether that script has set its daemons up
// Likewise, and waits until the agent is registered, and a master and its service have their votes.
// It skips those that are switched off. `ret_voters` is of the smaller group, and 0 without one.
int join_services_start(struct cli *cli, const struct member_machine *machine, size_t *ret_voters,
                        struct error *err);
// Prints what the running agent has found for its --node_features, and what its node lacks.
void join_tell_features(struct cli *cli, const struct member_machine *machine);
// Waits until the member of a group at that port has its vote.
int join_await_vote(struct cli *cli, const char *program, const char *host, uint16_t port,
                    size_t *ret_voters, struct error *err);
// Further requests go to the folder's cluster, with its master's key, whatever else is configured.
int join_act_as_machine(struct cli *cli, const char *folder, struct error *err);

// ---- after the loss of all masters (cli_join_alone.c) ----

// Refuses if anything listens at HOST:PORT, and adds `advice` to the message. It waits for some
// seconds at most. `tried` collects the addresses, so that each is tried once.
int join_check_is_off(struct cli *cli, struct map *tried, const char *who, const char *address,
                      const char *advice, struct error *err);
// Has this master lead alone, and removes the others. join_services_start does the rest.
int join_go_on_alone(struct cli *cli, const struct member_machine *machine, struct error *err);

// ---- a restore of the registry (cli_restore_members.c, cli_join_again.c) ----

struct access;
struct backup;
int join_read_members(const struct backup *backup, struct access *access, struct error *err);
// Refuses a backup that lacks a master of this machine's roster. Says what else the restore undoes.
// A backup of an earlier format loses the rights that this machine's roster shows as removed.
int join_check_restore(struct cli *cli, struct backup *backup, struct error *err);
// Has the cluster list this agent machine again. It changes nothing on the machine.
int join_again(struct cli *cli, const struct join_token *token, struct error *err);

// ---- the masters (cli_join_ask.c) ----

// Finds a master that fits the token, and checks the clock and the token's end. It sends nothing.
// `ret_cluster` gets its /meseta/authority, as told before any check. It may be NULL.
int join_find_master(struct cli *cli, const struct join_token *token,
                     struct json_tree **ret_cluster, struct error *err);
// Sends `body` to /meseta/join of the leader. `may_be_admitted` is set even after an error: a
// master may have got the request, and its answer is lost. With `agent_key`, which is NULL for a
// laptop, the leader also gets this machine's former rosters.
int join_ask(struct cli *cli, const struct join_token *token, const char *body,
             const char *agent_key, struct json_tree **ret_answer, bool *may_be_admitted,
             struct error *err);

struct join_request {
    struct member_machine machine;
    const char *hosts[PKI_HOSTS_MAX]; // for its certificates; the first is machine.address
    size_t host_count;
    const char *settings;                // of a new master, for the leader to check; NULL: no check
    const char *keys[MEMBER_KIND_COUNT]; // those of the machine's kinds
};
// The same as join_ask, with the body for a machine.
int join_ask_for_machine(struct cli *cli, const struct join_token *token,
                         const struct join_request *request, struct json_tree **ret_answer,
                         bool *may_be_admitted, struct error *err);

// ---- the first master (cli_join.c) ----

// What the flags and the machine say, before anything is changed.
struct join_plan {
    const char *folder;
    struct join_request request; // without the keys
};
// Makes the plan, and refuses a machine that cannot become the only master of a cluster.
int join_plan_first_master(struct cli *cli, struct join_plan *plan, struct error *err);
int join_tell_tokens(struct cli *cli,
                     struct error *err); // prints the commands for further machines
