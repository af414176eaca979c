// SPDX-License-Identifier: Apache-2.0
//
// For a program that shares its standard error with its children, and must log elsewhere.

#pragma once

// Log lines for standard error go to `fd`, which stays open. Call it before env_log_open.
void env_log_redirect(int fd);
