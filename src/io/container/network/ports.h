// SPDX-License-Identifier: Apache-2.0
//
// Who listens on ports that he does not have (--isolation=network/ports). A thread looks through
// the machine's sockets and the containers' open files. A container with a network of its own may
// listen there as it likes: its sockets are not among the machine's.

#pragma once

#include "base/error.h"

struct containerizer;
struct ports_watch;

// -EINVAL: the flags make no sense. -ENOTSUP: without cgroups it is not known whose a process is.
int ports_watch_new(struct containerizer *c, struct ports_watch **ret_watch, struct error *err);
struct ports_watch *ports_watch_free(struct ports_watch *watch); // NULL is fine

// Ports as text: "[31000-31009, 8080-8080]", with blanks or without. -EINVAL: it is none.
enum { PORT_COUNT = 65536 };
struct port_set {
    unsigned char bits[PORT_COUNT / 8];
};
int port_set_read(const char *text, struct port_set *ret_set, struct error *err);
