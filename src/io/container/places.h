// SPDX-License-Identifier: Apache-2.0
//
// Places of the machine that a container uses. A thread looks at them, since their file systems may
// hang, or lie on another machine that is gone: only who names one waits for it.

#pragma once

#include "container/container.h"

// What kind each is. False: the container waits for that, and then goes into the queue again, or
// has failed.
bool places_are_known(struct container *container);
// The same of the directory that is to be its sandbox. That of a nested container is made later in
// the outermost one's, which answered then.
bool places_have_sandbox(struct container *container);
