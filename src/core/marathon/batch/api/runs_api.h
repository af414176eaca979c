// SPDX-License-Identifier: Apache-2.0
//
// The API of batch jobs (docs/reference/runs-api.md). This is the directory's only public header.

#pragma once

#include "marathon/state/rest.h"

void rest_runs(struct rest_call *c);
