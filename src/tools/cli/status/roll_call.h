// SPDX-License-Identifier: Apache-2.0
//
// A roll call asks all masters and services at once, and also those that their answers name. A
// daemon that is silent delays it by one timeout.

#pragma once

#include "cli/frame/cli.h"
#include "replica/follow/master_list.h"
#include "wire/json_tree.h"

enum { ROLL_DAEMONS_MAX = 3 * MASTER_LIST_MAX };

// One process. Its texts are in the command's arena.
struct daemon {
    bool is_service;
    struct address address;
    const char *name;                 // "host:port"
    const char *ip;                   // at which it has answered; NULL: it has not
    const char *self;                 // its name for itself; NULL: not known
    const char *silence;              // why it has not answered; NULL: it has
    bool leads;                       // a master that serves, or a service that knows a leader
    bool is_alias;                    // another entry is the same process
    const struct json_tree *members;  // its view of its group; NULL: none
    bool is_alone;                    // it has said that it is in no group
    const struct json_tree *troubles; // NULL: it has given no list
    struct error refusal;             // why not, if it has answered
};

struct roll_call {
    struct cli *cli;
    int64_t timeout_ns;
    struct daemon daemons[ROLL_DAEMONS_MAX];
    size_t count;
    const struct daemon *leader; // the master; NULL: none
    const char *election_error;  // why ZooKeeper names no leader; NULL: it does, or is not used
    bool knows_services;         // false: there may be one that was not found
    bool withholds_login;        // from the services: no other command would go to them
    const char *other_service;   // the name of a further one, which was not asked; or NULL
    const char *limit_query;     // "?limit=N", or ""
    Mesos__V1__Master__Response__GetFrameworks *frameworks; // NULL: not known
    // Of a secure cluster, each with its `name` and `hosts`. Only an admin gets those of agents.
    const struct json_tree *machines;
};

// Fails only for the command's settings, or without a pass. Sets the leader of `cli`.
int roll_call_take(struct cli *cli, struct roll_call **ret_roll, struct error *err);

// Sets the login for a question to one of its services, which may be none.
void roll_call_log_in(const struct roll_call *roll, struct cli_request *request);

// Returns the item of `machines` with that name or address, or NULL.
const struct json_tree *roll_call_find_machine(const struct roll_call *roll, const char *host);

// Iterates over the masters or the services, each process once.
#define DAEMONS_FOREACH(roll, of_services, one)                                                    \
    for (const struct daemon *one = (roll)->daemons; one < (roll)->daemons + (roll)->count; one++) \
        if (one->is_service == (of_services) && !one->is_alias)

// ---- service_list.c ----
// Returns the service's list of troubles, with the remedies and commands of this program's table.
struct json_tree *status_remake_list(const struct roll_call *roll, const struct daemon *service);

// ---- may_stop.c ----
int status_may_stop(const struct roll_call *roll, struct error *err); // returns the exit status

// ---- cli_status.c ----
// Prints the text behind a label, wrapped to the terminal. `colour` may be NULL.
void status_put_line(struct cli *cli, const char *label, const char *colour, const char *text);
void status_put_command(struct cli *cli, const char *command); // on one line; "" prints nothing
// Makes a command as a trouble does. {0} stands for `word`, and {1} for the value of --service.
const char *status_fill(struct cli *cli, const char *pattern, const char *word);
