// SPDX-License-Identifier: Apache-2.0
//
// Parses the results of CNI plugins, in all versions.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"
#include "proto/network.pb-c.h"

enum { CNI_ANSWER_SIZE_MAX = 1 << 20 }; // bytes

// Parses the result of an ADD. -EBADMSG: it is malformed, or has an invalid address.
int cni_result_read(const char *text, size_t size, struct arena *arena,
                    Meseta__CniResult **ret_result, struct error *err);
// Replaces the addresses that `info` asked for with those of the result.
void cni_result_take_addresses(const Meseta__CniResult *result, Mesos__V1__NetworkInfo *info,
                               struct arena *arena);
// Writes the result in version 0.4.0, for a plugin whose version differs from the previous one's.
void cni_result_put(const Meseta__CniResult *result, const char *interface, const char *ns,
                    struct buf *out);
// Appends a plugin's error as "MESSAGE; DETAILS (code 11)". False: the text is no error object.
bool cni_error_put(const char *text, size_t size, struct buf *out);
