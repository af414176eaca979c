// SPDX-License-Identifier: Apache-2.0
//
// Refuses a definition that names a stored secret which is not set. Only the master knows the
// secrets. So the first answer asks the shell for their names, and the shell repeats the request.

#pragma once

#include "marathon/state/rest.h"

// Names all missing secrets at once. A preview only warns. Returns false after it has answered.
bool secrets_check_use(struct rest_call *c, const Marathon__App *const *definitions, size_t count);
bool secrets_check_run(struct rest_call *c, const Marathon__Run *run); // the same for a job
