// SPDX-License-Identifier: Apache-2.0
//
// How a client program uses the membership of its machine or laptop. It shows the master's key if
// it can read that, else a laptop's certificate, else a pass from mesos-door. Any thread may call
// these functions. Executors must not.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/error.h"
#include "net/address.h"
#include "net/tls_trust.h"

// The roster's masters or services, as a list with commas that the caller frees. It is NULL if
// there is no membership, and may be "" for the services.
int membership_find_masters(char *const environment[], char **ret_list, struct error *err);
int membership_find_services(char *const environment[], char **ret_list, struct error *err);

// For a program's table of flags: an environment in the arena whose MESOS_MASTER is the roster's
// list. NULL: there is no membership.
char *const *membership_make_defaults(struct arena *arena, char *const environment[]);

// Turns TLS on by the membership, if one of the addresses is a master or a service of its cluster.
// Without addresses, as for zk://, the variable MESOS_MEMBERSHIP must be set. A client with a login
// goes on without a pass if it gets none. Call it before tls_start_client. It waits for nobody.
// Returns 1 if these addresses are the cluster's, 0 if not.
int membership_start_client(char *const environment[], const struct address *addresses,
                            size_t count, bool has_login, struct error *err);
bool membership_is_used(void);
// The Unix account of the member who has logged in on this laptop, if one of the addresses is her
// cluster's. The caller frees it. NULL: there is none.
char *membership_find_laptops_user(char *const environment[], const struct address *addresses,
                                   size_t count);

// The trust for a new connection; release it. This may wait for a pass for some seconds.
// -EACCES: this user or laptop is refused. -EAGAIN: nobody answers, or nobody can give a pass now.
int membership_get_trust(struct tls_trust **ret_trust, struct error *err);
// The same for a program that wants to fail before its loop runs. Returns 0 without a membership.
int membership_check_client(struct error *err);
// The same after a server has refused the pass. It asks for another, and waits for no election.
int membership_check_anew(struct error *err);
