// SPDX-License-Identifier: Apache-2.0
//
// The User-Agent of requests to an address that a task or an app has named: downloads, images,
// checks and callbacks. Their sender may be root, so the door recognizes them and gives them no
// pass.

#pragma once

#define ERRAND_USER_AGENT "meseta"
