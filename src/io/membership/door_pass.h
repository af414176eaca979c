// SPDX-License-Identifier: Apache-2.0
//
// Asks mesos-door for a pass: a short-lived certificate for the user of this process.

#pragma once

#include <stdint.h>

#include "base/error.h"

struct door_pass {
    char *key, *certificate; // PEM
    int64_t expires;         // seconds since 1970
};

// It blocks for some seconds at most. The error is a sentence for the user. -EACCES: the door
// refuses her. -EAGAIN: no door runs, or it cannot get a pass now.
int door_pass_ask(const char *folder, struct door_pass *ret_pass, struct error *err);
void door_pass_free(struct door_pass *pass);

// Passes the news of a restore to the door (membership/restored.h). It blocks, and needs the
// agent's key. -EINVAL: the text is no roster.
int door_tell_masters(const char *folder, const char *roster, struct error *err);

// Connects a Unix domain socket to the folder's door.sock. It blocks, and returns 0 or -errno.
int door_connect(const char *folder, int fd);
