// SPDX-License-Identifier: Apache-2.0
//
// The processors that an agent may use, and the order in which a task gets them. This makes no
// system call; isolators/linux_affinity.c does.

#pragma once

#include <stdbool.h>
#include <stddef.h>

struct container;

struct processor {
    int number;                     // the kernel's
    int package, core;              // threads of one core have the same two
    const struct container *holder; // NULL: none of this agent
    bool is_out;                    // another agent of the machine has just been found to hold it
    int lock_fd;                    // while it has a holder; -1: none
};

// Returns the free processor that `taker` should get next, or NULL. A core of its own counts most,
// because two threads of one core are little faster than one. Then comes the package that the taker
// is in, or else the one with the most room.
struct processor *processors_choose(struct processor *all, size_t count,
                                    const struct container *taker);
// Sorts them by package and core, as processors_choose needs it.
void processors_sort(struct processor *all, size_t count);
