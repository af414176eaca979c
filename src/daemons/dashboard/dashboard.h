// SPDX-License-Identifier: Apache-2.0
//
// The dashboard: the files of the web page, and the endpoints that supply its data.

#pragma once

#include "masterd/server.h"

extern const struct master_page dashboard;
