// SPDX-License-Identifier: Apache-2.0
//
// The commands on a member machine or laptop of a secure cluster (membership/membership_client.h).
// Errors are CLI_ERROR_...

#pragma once

#include "remote/remote.h"

// Values of cli.master_source.
#define CLI_FROM_ROSTER "the cluster's roster"
#define CLI_FROM_DEFAULT "the default"

// Takes the roster's masters as the default. False: there is no membership.
bool cli_membership_choose_master(struct cli *cli);
// A user who has set a login needs no pass.
void cli_membership_note_login(const struct cli *cli);
// For a command that must act by the user's pass, whatever login she has set.
void cli_membership_drop_login(struct cli *cli);
// Call it before tls_start_client. Returns 1 if these addresses are the cluster's, 0 if not.
int cli_membership_start(const struct address *addresses, size_t count, struct error *err);
// Fails with the door's sentence if the membership is used, and there is no pass.
int cli_membership_check(struct error *err);
// Asks anew for a pass. Returns true if the door or the cluster refuses it.
bool cli_membership_is_refused(void);
// The Unix account for new work, and for --me: a laptop's member, or else this process's user.
const char *cli_membership_user(struct cli *cli);
const char *cli_membership_task(void); // of the job that runs this command, or NULL
// Returns 1 with the leading service, or one that answers. 0: the roster has none for this master.
// A job that gets no pass gets the address of its node's door.sock (model/job_access.h).
int cli_membership_find_service(struct cli *cli, struct address *ret_service, struct error *err);
// After a connection has broken: whether this user gets no pass any more. `err` then says why.
bool cli_membership_explain_cut(struct error *err);
