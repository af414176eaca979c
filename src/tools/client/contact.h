// SPDX-License-Identifier: Apache-2.0
//
// Where an executor finds its agent at this moment, and the token to show there. Both come from the
// contact file (model/contact.h), or else from the environment. Read them anew for each connection.

#pragma once

#include "client/executor.h"

struct executor_contact {
    struct address address;
    char *authorization; // the header's value, or NULL
};

void executor_contact_read(const struct executor_environment *environment,
                           struct executor_contact *ret_contact);
void executor_contact_free(struct executor_contact *contact);
// Whether the agent has changed the token since `contact` was read. A call that was refused is then
// worth another try: it may have been sent while the agent was starting.
bool executor_contact_is_stale(const struct executor_environment *environment,
                               const struct executor_contact *contact);
// Whether this process will be able to read a contact file. It can't after a change of its user or
// of its root directory.
bool executor_contact_is_readable(const struct executor_environment *environment);
