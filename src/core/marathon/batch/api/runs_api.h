// SPDX-License-Identifier: Apache-2.0
//
// The API of submitted runs (docs/reference/runs-api.md). This is all that others see of it.

#pragma once

#include "marathon/state/rest.h"

void rest_runs(struct rest_call *c);
